"""The values that the state panel shows: short texts, cells of logs, and only what changed."""

import json
from typing import Any, NamedTuple

import pytest

from clusterlab import Client, Message, Node, Trace, counting_writes, durable, volatile
from clusterlab.protocols.primary_backup import PrimaryBackup
from clusterlab.sim import Simulation
from clusterlab.views.values import CELLS_MAX, FieldHistory, as_log, format_value
from tests.replay.runs import failover


class Item(NamedTuple):
    epoch: int
    what: str = "x"


class Write(Message):
    items: tuple[Any, ...] = ()


class LogNode(Node):
    """A node that stores the pages it receives."""

    pages: tuple[Any, ...] = durable(())
    written: int = volatile(0)

    def on_write(self, src: str, m: Write) -> None:
        self.pages = m.items
        self.written += 1

    def marks(self) -> dict[str, dict[str, int]]:
        return {"pages": {"read": self.written}}


def log_trace(*contents: tuple[Any, ...]) -> Trace:
    """The trace of a node that receives these pages one after another."""
    trace = Trace()
    trace.append(0, "b", "start", {})
    for items in contents:
        trace.append(0, "b", "deliver", {"src": "w", "msg": Write(items)})
    trace.nodes = (LogNode("b"),)
    return trace


def folded(window: dict[str, Any], until: int) -> dict[str, dict[str, Any]]:
    """The fields of all nodes before `until`, as a browser computes them from a window."""
    nodes: dict[str, dict[str, Any]] = {}
    decoded = json.loads(json.dumps([*window["base"], *window["changes"]]))
    for seq, node, fields, _, _ in decoded:
        for name, value in fields.items() if seq < until else ():
            old = nodes.setdefault(node, {}).get(name)
            if value is None:
                nodes[node].pop(name, None)
            elif isinstance(value, dict):
                kept = old[: value["keep"]] if value["keep"] else []
                nodes[node][name] = [*kept, *value["cells"]]
            else:
                nodes[node][name] = value if isinstance(value, str) else value[1]
    return nodes


@pytest.fixture(scope="module")
def run() -> Trace:
    return failover().trace


# ---- what a value looks like ---------------------------------------------------------------------


def test_a_log_is_recognized_by_its_shape() -> None:
    assert as_log((Item(1), Item(2))) is not None
    assert as_log(((1, "x"),)) is not None
    assert as_log({1: (Item(3), "x"), 2: (4, "y")}) is not None, "a ballot begins with its round"
    assert as_log((None, Item(2))) is not None, "a hole"
    assert as_log((None, None)) is None
    others = (), (1, 2), ("a", "b"), ((True, 1),), {"n1": (1, 2)}, {1: "x"}, {1: (1,), 99: (2,)}
    assert [as_log(other) for other in others] == [None] * len(others)


def test_a_long_value_has_a_short_and_a_full_form() -> None:
    assert format_value(7) == "7"
    short, whole = format_value("word " * 20)
    assert short.endswith("…")
    assert "word " * 20 in whole
    assert len(format_value(list(range(10_000)))[1]) <= 600


def test_a_growing_log_sends_only_new_cells() -> None:
    trace = log_trace((Item(1),), (Item(1), Item(2)), (Item(1), Item(3), Item(3)))
    trace.append(0, "b", "note", {"name": "of what stays the same", "data": None})
    changes = FieldHistory(trace).window(0, 99)["changes"]
    updates = [change.fields["pages"] for change in changes[1:]]
    new_cells = [(update["keep"], [cell[0] for cell in update["cells"]]) for update in updates]
    assert new_cells == [(0, [1]), (1, [2]), (1, [3, 3])]
    assert [change.marks for change in changes] == [{"pages": {"read": n}} for n in range(4)]


def test_each_entry_of_a_growing_log_is_examined_only_when_it_is_added(monkeypatch):
    examined = []
    monkeypatch.setattr(
        "clusterlab.views.values.number_of", lambda entry: examined.append(entry) or entry.epoch
    )
    pages = tuple(Item(number) for number in range(300))
    trace = log_trace(*(pages[:length] for length in range(1, 301)))
    window = FieldHistory(trace).window(0, len(trace), None)
    assert [cell[0] for cell in folded(window, len(trace))["b"]["pages"]] == list(range(300))
    assert len(examined) <= 2 * len(pages)


def test_a_field_can_stop_being_a_log_and_become_one_again():
    trace = log_trace((Item(1),), (Item(1), "torn"), (Item(1), Item(2)), (Item(1),))
    window = FieldHistory(trace).window(0, len(trace), None)
    shown = [folded(window, until)["b"]["pages"] for until in range(2, 6)]
    first, second = [1, repr(Item(1))], [2, repr(Item(2))]
    assert shown == [[first], repr((Item(1), "torn")), [first, second], [first]]


# ---- windows -------------------------------------------------------------------------------------


def test_every_window_gives_the_same_values(run: Trace) -> None:
    end = len(run)
    whole = FieldHistory(run).window(0, end, None)
    for start in range(0, end, end // 7):
        part = FieldHistory(run).window(start, end, None)
        assert folded(part, end) == folded(whole, end)
        before = {**part, "changes": []}
        assert folded(before, end) == folded(whole, start)


def test_a_crashed_node_shows_only_its_disk(run: Trace) -> None:
    (crash,) = run.of("kill")
    (change,) = [
        c for c in FieldHistory(run).window(0, len(run), None)["changes"] if c.state == "dead"
    ]
    assert (change.seq, change.node) == (crash.seq, crash.node)
    cleared = {name for name, value in change.fields.items() if value is None}
    assert "commit_index" in cleared
    assert "log" not in cleared
    kinds = FieldHistory(run).window(0, 1)["kinds"]
    assert (kinds["log"], kinds["commit_index"]) == ("disk", "memory")


def test_a_long_log_begins_with_its_newest_cells() -> None:
    pages = tuple(Item(i) for i in range(CELLS_MAX + 50))
    (change,) = FieldHistory(log_trace(pages)).window(2, 3)["base"]
    log = change.fields["pages"]
    assert (log["hidden"], len(log["cells"])) == (50, CELLS_MAX)
    assert log["cells"][-1][0] == CELLS_MAX + 49


def test_a_long_run_is_processed_over_several_requests(
    run: Trace, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("clusterlab.views.values.CHUNK", 20)
    values, end, answers = FieldHistory(run), len(run), list[dict[str, Any]]()
    while not answers or answers[-1]["reached"] < end:
        answers.append(values.window(end - 10, end, 0.0))
    assert len(answers) > 1
    assert answers[0]["changes"] == answers[0]["base"] == []
    assert folded(answers[-1], end) == folded(FieldHistory(run).window(0, end, None), end)


@pytest.mark.parametrize("start", [0, 101])
def test_a_saved_page_processes_little_more_than_it_stores(run, monkeypatch, start):
    monkeypatch.setattr("clusterlab.views.values.SAVED_MAX", 10)
    saved = FieldHistory(run).saved(start)
    whole = FieldHistory(run).window(start, len(run), None)
    assert (saved["base"], saved["changes"]) == (whole["base"], whole["changes"][:10])
    assert saved["until"] == whole["changes"][9].seq + 1
    assert saved["reached"] <= whole["changes"][10].seq + 10 < len(run)


def test_a_server_pair_marks_what_is_committed() -> None:
    cluster = Simulation(PrimaryBackup.pair(), seed=1)
    client = Client("c1", servers=cluster.servers, workload=counting_writes(), every_ms=20)
    cluster.add_client(client)
    cluster.run(1000)
    marks = [
        c.marks for c in FieldHistory(cluster.trace).window(0, 9**9, None)["changes"] if c.marks
    ]
    assert marks[-1]["log"]["committed"] > 3
