"""A run that is loaded in batches or read from checkpoints equals one that is computed at once."""

import json
import threading
from functools import cache

import pytest

from clusterlab import Trace, show
from clusterlab.fuzz import run_seed
from clusterlab.fuzz.targets import TARGETS
from clusterlab.replay.checkpoints import Checkpoints
from clusterlab.replay.reconstruct import Reconstruction
from clusterlab.views.cluster_view import ClusterView
from clusterlab.views.page import replay_message
from clusterlab.views.values import CELLS_MAX, FieldHistory, _Reader
from tests.replay.runs import Ledger, Writer, compacting_raft, failover, large_ledger


def beginning(trace, events, nodes=None):
    part = Trace(**trace.meta)
    part.events, part.nodes = trace.events[:events], trace.nodes if nodes is None else nodes
    return part


class Forgetful(Ledger):
    def on_write(self, src, m):
        super().on_write(src, m)
        self.balances.pop(m.key - 60, None)


def fuzzed(name):
    return lambda: beginning(run_seed(TARGETS[name].models()[0], seed=1).trace, 1_200)


RUNS = {
    "raft": lambda: failover().trace,
    "snapshots": lambda: compacting_raft().trace,
    "large": lambda: large_ledger().trace,
    "diverging": lambda: beginning(
        large_ledger().trace, 440, (Forgetful("ledger"), Writer("writer"))
    ),
    "from a file": lambda: Trace.parse(failover().trace.lines()),
    **{name: fuzzed(name) for name in ("multipaxos", "quorum", "swim")},
}


@cache
def trace_of(name):
    return RUNS[name]()


@pytest.fixture(autouse=True)
def small_batches(monkeypatch):
    for name, value in {
        "views.page.FIRST_EVENTS": 100,
        "views.cluster_view.FIRST_EVENTS": 100,
        "views.page.FIGURES_WITH_EVENTS_S": 0,
        "views.loading.FIGURES_WITH_EVENTS_S": 0,
        "views.loading.BATCH_EVENTS": 300,
        "views.loading.BATCH_MIN_S": 0,
        "views.loading.BATCH_MAX_S": 0,
        "replay.in_place.SIZE_CHECK_STEPS": 8,
        "replay.checkpoints.SPACING": 20,
        "replay.checkpoints.CHECKPOINTS_MAX": 16,
    }.items():
        monkeypatch.setattr(f"clusterlab.{name}", value)


# ---- the state table -----------------------------------------------------------------------------


def apply(table, change):
    """Apply a change to the state table, as the browser does. Logs keep their newest cells."""
    node = table.setdefault(change.node, {"marks": {}})
    node |= {
        "state": change.state,
        "marks": node["marks"] if change.marks is None else change.marks,
    }
    for name, value in change.fields.items():
        if isinstance(value, dict):
            kept = node[".", name][1][: value["keep"]] if value["keep"] else []
            node[".", name] = (
                value["start"],
                kept + [None] * value.get("hidden", 0) + value["cells"],
            )
        elif value is None:
            del node[".", name]
        else:
            node[".", name] = value


def visible(table):
    return [
        {
            key: (v[0], len(v[1]), v[1][-CELLS_MAX:]) if type(v) is tuple else v
            for key, v in node.items()
        }
        | {"name": name}
        for name, node in table.items()
    ]


def check_against_one_pass(trace, every):
    """Compare windows that start at checkpoints with a single pass that copies at every step."""
    changes = _Reader(Reconstruction(trace)).read(len(trace), None)
    lazy, table, applied = FieldHistory(trace), {}, 0
    while not lazy.prepare(len(trace), 0):
        pass
    for start in range(0, len(trace) + 1, every):
        while applied < len(changes) and changes[applied].seq < start:
            apply(table, changes[applied])
            applied += 1
        window, found = lazy.window(start, start + 5, None), {}
        for change in window["base"]:
            apply(found, change)
        assert visible(found) == visible(table), start
        assert window["changes"] == [c for c in changes[applied : applied + 5] if c.seq < start + 5]
    return changes


@pytest.mark.long
@pytest.mark.extra(except_for=["raft", "swim", "from a file"])
@pytest.mark.parametrize("name", RUNS)
def test_the_state_table_is_the_same_from_a_checkpoint(name):
    changes = check_against_one_pass(trace_of(name), len(trace_of(name)) // 23)
    assert len(changes) > 20
    if name == "diverging":
        assert [c.state for c in changes if c.node == "ledger"][-1] == "disk"


@pytest.mark.extra(release_only=True)
@pytest.mark.parametrize("name", RUNS)
def test_the_state_table_is_the_same_at_every_event(name):
    check_against_one_pass(trace_of(name), 1)


def test_a_jump_executes_few_steps_and_checkpoints_stay_few(monkeypatch):
    trace = trace_of("raft")
    checkpoints, applied = Checkpoints(trace), []
    checkpoints.follow(len(trace))
    assert len(checkpoints._kept) <= 16
    monkeypatch.setattr(Reconstruction, "_apply_event", lambda _, event, __: applied.append(event))
    for count in (len(trace) - 1, 7, len(trace) // 2):
        applied.clear()
        assert checkpoints.at(count).count == count
        assert len(applied) <= len(trace) / 8


# ---- batches -------------------------------------------------------------------------------------


class Kernel:
    """The kernel's side of a view. It returns its answers as the browser would receive them."""

    def __init__(self, view):
        self.view, self._sent = view, []
        view.send = lambda content: self._sent.append(json.loads(json.dumps(content)))

    def ask(self, request):
        self.view._handle_custom_msg({"view": "v", **request}, [])
        return self._sent.pop()

    def load(self):
        """Ask for all batches, and return the first message, all records and all figures."""
        past = answer = self.ask({"do": "ready"})
        records, figures = json.loads(past["records"]), list(past["drawings"]["changes"])
        request = {"do": "batch", "number": 1, "start": past["left_out"], **past["rest"]}
        while not answer.get("prepared"):
            answer = self.ask({**request, "figures": answer["drawings"]["reached"]})
            request["events"] = answer["events"]
            records += json.loads(answer["records"])
            figures += answer["drawings"]["changes"]
        return past | answer["captions"], records, figures


@pytest.mark.long
@pytest.mark.extra(except_for=["raft", "diverging"])
@pytest.mark.parametrize("name", RUNS)
def test_the_batches_add_up_to_the_whole_run_without_a_thread(name, monkeypatch):
    trace = trace_of(name)
    whole = json.loads(json.dumps(replay_message(trace)))
    monkeypatch.delattr(threading.Thread, "start")
    past, records, figures = Kernel(show(trace)).load()
    assert len(past["records"]) < len(whole["records"]) / 2
    assert records == json.loads(whole.pop("records"))
    assert figures == whole.pop("drawings")["changes"]
    assert {key: past[key] for key in whole} == whole


def test_a_run_that_is_too_long_has_the_figures_from_before_its_first_event(monkeypatch):
    trace = trace_of("raft")
    monkeypatch.setattr(replay_message, "__defaults__", (500, *replay_message.__defaults__[1:]))
    whole = json.loads(json.dumps(replay_message(trace)))
    past, records, figures = Kernel(show(trace)).load()
    assert past["left_out"] == len(trace) - 500
    assert records == json.loads(whole["records"])
    assert figures[-len(whole["drawings"]["changes"]) :] == whole["drawings"]["changes"]


@pytest.mark.parametrize("is_attended", [True, False])
def test_only_a_notebook_that_nobody_watches_waits_for_the_static_figures(is_attended, monkeypatch):
    monkeypatch.setattr("clusterlab.views.cluster_view.is_attended", lambda: is_attended)
    view = ClusterView(beginning(trace_of("raft"), 400))
    budgets = []
    monkeypatch.setattr(view._drawings, "latest", lambda budget_s: budgets.append(budget_s) or {})
    view._static_html()
    assert budgets == [0 if is_attended else 1]


# ---- in a browser --------------------------------------------------------------------------------


def serve(screen, kernel, batches=1_000):
    """Answer the page's requests until it has no more, or for this many batches."""
    for _ in range(batches):
        if not (requests := screen.sent):
            break
        for request in requests:
            screen.send_to_page(kernel.ask(request))
    screen.wait(100)


def opened(show_page, trace, **options):
    kernel = Kernel(show(trace, **options))
    message = kernel.ask({"do": "ready"})
    return show_page(trace, message=message, start="chapter", unfold=[]), kernel


@pytest.mark.browser
@pytest.mark.extra
def test_a_jump_ahead_of_the_batches_ends_in_the_same_frame_as_in_a_saved_page(show_page):
    trace = trace_of("raft")
    screen, kernel = opened(show_page, trace, chapters=[])
    saved = show_page(trace, start="chapter", unfold=[])
    assert saved.sent == [], "a saved page needs no kernel"
    for each in (screen, saved):
        each.js("view.seek(0.8)")
        each.wait(100)
    loading = screen.page.locator(".cl-loading")
    assert loading.inner_text().startswith("Loading this moment: ")
    serve(screen, kernel)
    assert loading.is_hidden()
    frame = """[view.cursor.seq, view.clock.shown, view.clock.to, [...view.model.flying.keys()],
        [...view.model.nodes.values()], [...view.stage.data.figures],
        view.history.messages.length]"""
    assert screen.js(frame) == saved.js(frame)
    screen.wait(20_000)
    assert screen.sent == []


@pytest.mark.long
@pytest.mark.browser
def test_a_chapter_opens_once_it_has_arrived_and_a_closed_view_asks_for_nothing(show_page):
    trace = trace_of("raft")
    chapters = [("send", "It starts."), ("heal", "It heals.")]
    screen, kernel = opened(show_page, trace, chapters=chapters)
    screen.button("next-chapter").click()
    (lost,) = screen.sent
    screen.wait(6_000)
    (repeated,) = screen.js("window.clusterlab.channel.sent.filter((m) => m.do === 'batch')")
    assert repeated == lost
    assert "It heals" not in screen.page.locator(".cl-chaptertext").inner_text()
    serve(screen, kernel, len(trace) // 300)
    assert screen.page.locator(".cl-chaptertext").inner_text() == "It heals."
    (pending,) = screen.sent
    screen.js("window.clusterlab.close()")
    screen.send_to_page(kernel.ask(pending))
    screen.wait(20_000)
    assert screen.sent == []
