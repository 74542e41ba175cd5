"""What nodes declare with `drawing` is computed from a trace, and stored with it."""

import json
from collections import deque
from dataclasses import dataclass

import pytest

from clusterlab import Message, Node, ReplicaState, Timer, draw, durable, volatile
from clusterlab.check.explore import explore
from clusterlab.check.properties import always
from clusterlab.core.trace import Trace
from clusterlab.fuzz.targets import TARGETS
from clusterlab.replay import drawings as module
from clusterlab.replay.divergence import known_cells
from clusterlab.replay.drawings import Drawings
from clusterlab.replay.figures import is_figure, to_json
from clusterlab.replay.replay import replay
from clusterlab.sim import Simulation
from clusterlab.views.palette import CELL_STYLES
from tests.views import scenes


@dataclass
class Line:
    command: str
    term: int


class Rewrite(Message):
    keep: int
    terms: tuple[int, ...]


class Tick(Timer):
    pass


class Keeper(Node):
    """A learner's class: its log is a list of dataclasses, and it only defines `marks`."""

    entries: list[Line] = durable([])
    done: int = volatile(0)

    def on_rewrite(self, src, m):
        self.entries[m.keep :] = [Line("add", term) for term in m.terms]
        self.done = m.keep

    def marks(self):
        return {"entries": {"commit_index": self.done}}


class Writer(Node):
    script: tuple[Rewrite, ...]

    def on_start(self):
        for message in self.script:
            self.send("n1", message)


def run(*script, keeper=Keeper):
    cluster = Simulation([keeper("n1"), Writer("w", script=script)])
    cluster.run(100)
    return cluster


def figure(trace, node="n1"):
    return Drawings(trace).latest()[node][0]


def test_a_field_that_marks_names_is_drawn_as_a_log():
    log = figure(run(Rewrite(0, (1, 1)), Rewrite(2, (2,))).trace)
    assert log["cells"] == [[1, "add"], [1, "add"], [2, "add"]]
    assert (log["first"], log["committed"], log["lost"]) == (1, 2, [])


def test_the_log_of_replica_state_is_drawn_and_saved():
    class Replica(Node):
        def on_rewrite(self, src, m):
            pass

        def replica_state(self):
            return ReplicaState("leader", 1, [(1, "add")], 1)

    trace = run(Rewrite(0, ()), keeper=Replica).trace
    assert (figure(trace)["cells"], figure(trace)["committed"]) == ([[1, "add"]], 1)
    assert module.for_file(trace)["peers"] == ["n1"]
    Replica.is_drawn_in_views = False
    assert module.for_file(trace) is None


@pytest.mark.parametrize(
    "entries",
    [
        pytest.param([(3, "add")], id="list of tuples"),
        pytest.param(([3, "add"],), id="tuple of lists"),
        pytest.param(deque([Line("add", 3)]), id="deque of dataclasses"),
        pytest.param([{"op": "add", "epoch": 3}], id="list of dicts"),
        pytest.param({1: ((3, "n1"), "add")}, id="dict of ballots"),
    ],
)
def test_a_log_can_have_any_common_shape(entries):
    assert to_json(draw.Log(entries))["cells"][0][0] == 3
    assert to_json(draw.Log(entries))["cells"][0][1] == "add"


def test_a_long_log_keeps_its_newest_entries_and_their_indexes():
    log = to_json(draw.Log([(1, n) for n in range(101, 1001)], start=100))
    assert (log["first"], log["cells"][0], len(log["cells"])) == (977, [1, "977"], 24)


def test_overwritten_and_removed_entries_are_remembered():
    log = figure(run(Rewrite(0, (1, 1, 1)), Rewrite(1, (2,))).trace)
    assert log["lost"] == [[2, 1, "add"], [3, 1, "add"]]


def test_an_entry_that_comes_back_is_no_longer_lost():
    assert figure(run(Rewrite(0, (1, 1)), Rewrite(1, ()), Rewrite(1, (1,))).trace)["lost"] == []


def test_a_crashed_node_shows_what_is_on_its_disk():
    cluster = run(Rewrite(0, (1,)), Rewrite(1, (1,)))
    cluster.kill("n1")
    log = figure(cluster.trace)
    assert (len(log["cells"]), log["committed"]) == (2, 0)


def test_items_that_a_crash_destroys_are_shown_as_lost():
    (pod,) = figure(scenes.kubernetes(), "n2")["items"]
    assert (pod["label"], pod["note"]) == ("web-2", "lost")


def test_engines_never_call_drawing():
    calls = []

    class Counted(Keeper):
        def drawing(self):
            calls.append(self.id)
            return []

    trace = run(Rewrite(0, (1,)), keeper=Counted).trace
    explore([Counted("n1"), Writer("w", script=(Rewrite(0, (1,)),))], properties=[])
    assert trace.events
    assert calls == []
    Drawings(trace).latest()
    assert calls


def test_a_counterexample_has_figures():
    empty = always("the log stays empty", lambda state: not state["n1"].entries)
    report = explore([Keeper("n1"), Writer("w", script=(Rewrite(0, (7,)),))], properties=[empty])
    assert figure(report.trace)["cells"] == [[7, "add"]]


@pytest.mark.parametrize(
    ("declared", "words"),
    [
        (lambda: ["text"], "is not a figure"),
        (lambda: [draw.Ranges("slots", [12], size=12)], "between 0 and size=12"),
        (lambda: [draw.Items("pods", [draw.Item("a", "gone")])], "must be one of"),
        (lambda: 1 / 0, "ZeroDivisionError"),
    ],
)
def test_a_mistake_in_drawing_is_shown_instead_of_raised(declared, words):
    class Wrong(Keeper):
        def drawing(self):
            return declared()

    shown = figure(run(keeper=Wrong).trace)
    assert shown["kind"] == "error"
    assert words in shown["text"]


def test_a_lease_expires_by_the_clock_of_its_node():
    class Holder(Node):
        until_ms: int = volatile(0)

        def on_start(self):
            self.set_timer(Tick(), 100)

        def on_tick(self, t):
            self.until_ms = self.now_ms + 400

        def drawing(self):
            return draw.Lease("lease", "n1", 1, self.until_ms)

    cluster = Simulation([Holder("n1")])
    cluster.skew("n1", offset_ms=5_000, rate=2)
    cluster.run(150)
    start, end = figure(cluster.trace)["period"]
    assert end - start == pytest.approx(200)
    cluster.trace.meta["by_hand"] = True  # such times only space out the events
    assert not figure(cluster.trace).get("period")


@pytest.mark.long
@pytest.mark.extra(except_for=["paxos", "sharding", "election", "kubernetes"])
@pytest.mark.parametrize("scene", scenes.SCENES)
def test_a_saved_trace_has_its_figures_without_the_classes(scene, tmp_path):
    trace = scene()
    loaded = Trace.load(trace.save(tmp_path / "run.jsonl"))
    expected = Drawings(trace).latest()
    assert expected
    assert all(
        is_figure(item) and item["kind"] != "error" for own in expected.values() for item in own
    )
    assert Drawings(loaded).latest() == expected
    assert Drawings(Trace.parse(loaded.lines())).peers == Drawings(trace).peers
    assert loaded.digest() == trace.digest()


@pytest.mark.parametrize(
    "stored",
    [None, 7, {"changes": []}, {"peers": [], "reached": 99, "changes": [[0, "n1", [{"kind": 1}]]]}],
)
def test_a_file_without_usable_figures_still_loads_and_replays(stored):
    trace = run(Rewrite(0, (1,))).trace
    header, *events = trace.lines()
    loaded = Trace.parse([json.dumps({**json.loads(header), "drawings": stored}), *events])
    assert Drawings(loaded).latest() == {}
    assert replay(loaded, trace.nodes).disagreements == []
    loaded.nodes = trace.nodes
    assert figure(loaded)["cells"] == [[1, "add"]]


def test_figures_beyond_the_limit_are_left_out_rather_than_stale(monkeypatch):
    trace = run(Rewrite(0, (1,)), Rewrite(1, (1,))).trace
    monkeypatch.setattr(module, "SAVED_MAX", 2)
    stored = Drawings(Trace.parse(trace.lines()))
    assert len(stored.changes) == 2
    assert stored.latest() == {}


@pytest.mark.parametrize("name", TARGETS)
def test_every_protocol_of_the_kit_draws_without_an_error(name):
    cluster = Simulation(TARGETS[name].models()[0].servers())
    cluster.run(500)
    for server in cluster.servers[:1]:
        cluster.kill(server)
        cluster.restart(server)
    cluster.run(500)
    drawings = Drawings(cluster.trace)
    drawings.latest()
    figures = [item for change in drawings.changes for item in change.figures]
    assert [item for item in figures if item["kind"] == "error" or not is_figure(item)] == []


def test_a_trace_without_steps_has_no_figures():
    cluster = Simulation([Keeper("n1"), Writer("w", script=(Rewrite(0, (1,)),))], record=False)
    cluster.run(100)
    drawings = Drawings(cluster.trace)
    assert (drawings.latest(), drawings.peers) == ({}, [])


def test_figures_end_where_a_full_trace_stops_recording():
    trace = run(Rewrite(0, (1,))).trace
    full = trace.append(200, None, "note", {"name": "trace is full", "data": None})
    drawings = Drawings(trace)
    assert (drawings.latest(), drawings.reached) == ({}, full)


def pair(first, second):
    """The newest figures of two logs, after each has received its script."""

    class Writers(Node):
        def on_start(self):
            self.set_timer(Tick(), 1)

        def on_tick(self, t):
            if scripts:
                self.send(*scripts.pop(0))
                self.set_timer(Tick(), 50)

    scripts = [*(("n1", message) for message in first), *(("n2", message) for message in second)]
    cluster = Simulation([Keeper("n1"), Keeper("n2"), Writers("w")])
    cluster.run(1_000)
    latest = Drawings(cluster.trace).latest()
    return latest["n1"][0], latest["n2"][0]


def test_the_entries_at_a_conflict_are_kept_however_long_the_logs_grow():
    grows = [Rewrite(0, (1, 1, 1, 2)), Rewrite(4, (2,) * 100), Rewrite(104, (2,) * 100)]
    short, long = pair([Rewrite(0, (1, 1, 1, 1))], grows)
    assert long["pin"][1] == 4
    assert long["first"] > 100
    assert (known_cells(short)[4], known_cells(long)[4]) == ([1, "add"], [2, "add"])


def test_a_conflict_that_was_repaired_long_ago_still_shows_what_was_overwritten():
    repaired = [Rewrite(0, (1, 1, 1)), Rewrite(2, (2,) * 100)]
    _, log = pair([Rewrite(0, (1, 1)), Rewrite(2, (2,) * 100)], repaired)
    assert log["pin"][1] == 3
    assert (known_cells(log)[3], log["lost"]) == ([2, "add"], [[3, 1, "add"]])


def test_every_entry_on_display_is_marked_when_a_long_suffix_is_overwritten():
    diverged = [Rewrite(0, (1, 1, 1)), Rewrite(3, (1,) * 59)]
    _, log = pair([Rewrite(0, (1, 1, 2))], [*diverged, Rewrite(2, (2,) * 60)])
    overwritten = {index for index in known_cells(log) if index > 2}
    assert {3, 62} <= overwritten
    assert {index for index, *_ in log["lost"]} == overwritten


def test_logs_that_agree_have_no_pin_unless_one_falls_behind():
    assert pair([Rewrite(0, (1,) * 49)], [Rewrite(0, (1,) * 50)])[1]["pin"][1] is None
    assert pair([Rewrite(0, (1,) * 9)], [Rewrite(0, (1,) * 50)])[1]["pin"][1] == 9


def test_any_leader_can_declare_the_indexes_of_its_followers():
    class Leader(Keeper):
        sent_up_to: dict[str, int] = volatile({})

        def on_rewrite(self, src, m):
            self.sent_up_to[src] = m.keep

        def drawing(self):
            return [draw.Log(self.entries, next_index=self.sent_up_to, match_index={"n9": 0})]

    log = figure(run(Rewrite(1, ()), Rewrite(2, ()), keeper=Leader).trace)
    assert log["peers"] == [["w", 2, None], ["n9", None, 0]]


def test_values_that_differ_only_far_from_their_start_stay_different():
    values = [to_json(draw.Value("x", [*range(50), last])) for last in (1, 2)]
    assert values[0]["text"] != values[1]["text"]


def test_a_new_value_never_gets_the_color_of_one_that_is_still_shown():
    class Counter(Keeper):
        def drawing(self):
            return [draw.Value("x", "stale"), draw.Value("y", self.done)]

    trace = run(*(Rewrite(keep, ()) for keep in range(1, 20)), keeper=Counter).trace
    drawings = Drawings(trace)
    drawings.latest()
    assert len(drawings.changes) == 20
    assert all(x["shade"] != y["shade"] for _, _, (x, y) in drawings.changes)
    assert len(CELL_STYLES) == module.SHADES
