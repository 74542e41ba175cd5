"""Trace events, causality, saving and loading."""

import gc
import json
import sys
from bisect import bisect_left
from collections import defaultdict
from pathlib import Path
from typing import Any

import pytest

from clusterlab import show
from clusterlab.core.errors import TraceError
from clusterlab.core.node import Message
from clusterlab.core.trace import Trace, TraceEvent, no_garbage_collection
from clusterlab.protocols.paxos import Ballot, Prepare, Promise, Proposal
from clusterlab.protocols.raft import Command, Entry


class Hello(Message):
    words: Any


def conversation() -> Trace:
    """A trace in which n1 greets n2 and gets an answer, and a message to n3 is lost."""
    trace = Trace(engine="sim", seed=1)
    trace.append(0, "n1", "start", {})  # 0
    trace.append(0, "n2", "start", {})  # 1
    trace.append(0, "n3", "start", {})  # 2
    trace.append(1, "n1", "send", {"dst": "n2", "msg": Hello("hi"), "delay_ms": 5.0}, 0)  # 3
    trace.append(1, "n1", "send", {"dst": "n3", "msg": Hello("hi"), "delay_ms": None}, 0)  # 4
    trace.append(1, "n3", "drop", {"src": "n1", "msg": Hello("hi"), "why": "lost"}, 4)  # 5
    trace.append(3, "n3", "note", {"name": "alone", "data": None}, 2)  # 6
    trace.append(6, "n2", "deliver", {"src": "n1", "msg": Hello("hi")}, 3)  # 7
    trace.append(6, "n2", "send", {"dst": "n1", "msg": Hello(("a", 1)), "delay_ms": 5.0}, 7)  # 8
    trace.append(7, "n1", "note", {"name": "before", "data": 1}, 0)  # 9
    trace.append(11, "n1", "deliver", {"src": "n2", "msg": Hello(("a", 1))}, 8)  # 10
    return trace


def seqs(events: list[TraceEvent]) -> list[int]:
    return [event.seq for event in events]


def test_events_are_numbered_and_found_by_kind_and_node() -> None:
    trace = conversation()
    assert len(trace) == 11
    assert [event.seq for event in trace] == list(range(11))
    assert trace[3].kind == "send"
    assert seqs(trace.of("send")) == [3, 4, 8]
    assert seqs(trace.of("send", "deliver", node="n2")) == [7, 8]
    assert seqs(trace.of(node="n3")) == [2, 5, 6]
    assert seqs(trace.notes("before")) == [9]
    assert repr(trace) == "<Trace: 11 events, 11 ms>"
    with pytest.raises(TraceError, match=r"no event kind 'sned'.* start"):
        trace.of("sned")


@pytest.mark.parametrize(
    ("seq", "past"),
    [
        (3, [0]),
        (7, [0, 1, 3]),
        # The events of n1 up to its send happened before n2's answer; later ones did not.
        (8, [0, 1, 3, 7]),
        (10, [0, 1, 3, 4, 7, 8, 9]),
        # The loss of a message to n3 is not in the causal past of n3.
        (6, [2]),
        (5, [0, 3, 4]),
    ],
)
def test_the_causal_past(seq: int, past: list[int]) -> None:
    assert seqs(conversation().causes(seq)) == past


def test_past_and_future_are_two_sides_of_one_relation() -> None:
    trace = conversation()
    for a in range(len(trace)):
        for b in range(len(trace)):
            before = a in seqs(trace.causes(b))
            assert before == (b in seqs(trace.consequences(a))), (a, b)


def test_faults_that_took_effect_are_counted() -> None:
    trace = conversation()
    trace.append(20, "n1", "kill", {"effects": None})
    trace.append(20, None, "partition", {"groups": (("n1",), ("n2", "n3"))})
    copy = {"dst": "n2", "msg": Hello("x"), "delay_ms": 1}
    first = trace.append(21, "n1", "send", copy)
    second = trace.append(21, "n1", "duplicate", copy, first)
    trace.append(22, "n2", "deliver", {"src": "n1", "msg": Hello("x")}, second)
    trace.append(23, "n2", "deliver", {"src": "n1", "msg": Hello("x")}, first)
    assert trace.fault_counts() == {
        "message lost": 1,
        "kill": 1,
        "partition": 1,
        "message duplicated": 1,
        "message reordered": 1,
    }


def test_events_have_readable_descriptions() -> None:
    lines = [str(event) for event in conversation()]
    assert lines[3] == "    3       1.0 ms  n1   send n1 -> n2 Hello(words='hi')"
    assert lines[5] == "    5       1.0 ms  n3   drop n1 -> n3 Hello(words='hi') (lost)"
    assert lines[7] == "    7       6.0 ms  n2   deliver n1 -> n2 Hello(words='hi')"
    assert lines[9] == "    9       7.0 ms  n1   note name='before', data=1"
    assert lines[0] == "    0       0.0 ms  n1   start"


def test_a_trace_round_trips_with_one_line_per_event(tmp_path: Path) -> None:
    trace = conversation()
    path = trace.save(tmp_path / "run.jsonl")
    back = Trace.load(path)
    assert back.events == trace.events
    assert back.meta == {"engine": "sim", "seed": 1}
    assert back.digest() == trace.digest()
    others: Any = {"at_ms": 2.0, "node": "n2", "kind": "duplicate", "cause": None, "data": {}}
    for field, value in others.items():
        back.events[3] = trace[3]._replace(**{field: value})
        assert back.digest() != trace.digest()
    assert list(tmp_path.iterdir()) == [path]
    lines = path.read_text(encoding="utf-8").split("\n")
    assert len(lines) == 13
    assert json.loads(lines[0]) == {
        "clusterlab_trace": 2,
        "events": 11,
        "has_choices": False,
        "meta": {"engine": "sim", "seed": 1},
        "origins": {"Hello": f"{__name__}:Hello"},
    }
    data = {"dst": "n2", "msg": {"$": "Hello", "words": "hi"}, "delay_ms": 5.0}
    about = {"seq": 3, "at_ms": 1, "node": "n1", "kind": "send", "cause": 0}
    assert json.loads(lines[4]) == {**about, "data": data}


@pytest.mark.parametrize("text", ["a\u2028b", "a\x85b", "a\nb\r\nc", "é ☃ \U0001f600", "\x0b\x1c"])
def test_unusual_strings_survive_a_round_trip(text: str, tmp_path: Path) -> None:
    trace = Trace()
    trace.append(0, "n1", "note", {"name": text, "data": {text: (text,)}})
    assert Trace.load(trace.save(tmp_path / "run.jsonl")).events == trace.events


def test_named_tuples_are_loaded_with_their_original_class(tmp_path: Path) -> None:
    """Handlers compare ballots and read entries, so replay can't use a placeholder class."""
    trace = Trace()
    message = Promise(Ballot(1, "p1"), Proposal(Ballot(0, "p2"), "x"))
    trace.append(0, "n1", "deliver", {"src": "a1", "msg": message})
    entries = (Entry(1), Entry(2, Command("c1", 1, Prepare(Ballot(1, "p1")))))
    trace.append(0, "n1", "note", {"name": "log", "data": entries})
    back = Trace.load(trace.save(tmp_path / "run.jsonl"))
    assert back.events == trace.events
    assert type(back[0].data["msg"].accepted) is Proposal
    assert back[0].data["msg"].ballot < Ballot(2, "a")
    assert back[1].data["data"][1].command.client == "c1"


def test_a_trace_can_be_read_without_the_protocol_that_wrote_it() -> None:
    back = Trace.parse(conversation().lines(), vocabulary={})
    assert repr(back[3].data["msg"]) == "Hello(words='hi')"
    assert back.digest() == conversation().digest()


LINES = list(conversation().lines())


@pytest.mark.parametrize(
    ("lines", "message"),
    [
        ([*LINES[:5], LINES[5][:20]], "Line 6 of FILE is not a trace record ("),
        ([LINES[0], "not json"], "Line 2 of FILE is not a trace record ("),
        ([LINES[0], "[]"], "Line 2 of FILE is not a trace record ("),
        ([LINES[0], '{"seq": 0}'], "Line 2 of FILE is not a trace record ("),
        ([LINES[0], '{"seq": 0, "data": []}'], "Line 2 of FILE is not a trace record ("),
        ([LINES[0], LINES[1][:-1] + ', "x": 1}'], "Line 2 of FILE is not a trace record ("),
        (LINES[:3] + LINES[4:], "Line 4 of FILE is not a trace record (expected event 2"),
        (LINES[1:], "Line 1 of FILE is not a trace record ('clusterlab_trace')"),
        ([], "Cannot read FILE, because it is empty"),
        (['{"clusterlab_trace": 99, "meta": {}}'], "Cannot read FILE, because it uses format 99"),
    ],
)
def test_a_damaged_file_error_names_the_line(
    lines: list[str], message: str, tmp_path: Path
) -> None:
    path = tmp_path / "run.jsonl"
    path.write_text("\n".join(lines), encoding="utf-8")
    with pytest.raises(TraceError) as error:
        Trace.load(path)
    assert str(error.value).replace(str(path), "FILE").startswith(message)


def test_a_file_that_is_cut_between_lines_is_refused(tmp_path: Path) -> None:
    path = conversation().save(tmp_path / "run.jsonl")
    path.write_bytes(b"".join(path.read_bytes().splitlines(keepends=True)[:6]))
    with pytest.raises(TraceError, match="truncated: it has 5 of its 11 events"):
        Trace.load(path)
    path.write_bytes(path.read_bytes().replace(b'"events": 11, ', b""))
    assert len(Trace.load(path)) == 5


def test_a_name_with_gz_gives_a_compressed_file_that_loads(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    path = conversation().save(tmp_path / "run.jsonl.gz")
    assert path.read_bytes().startswith(b"\x1f\x8b")
    with monkeypatch.context() as patch:
        patch.setattr("clusterlab.core.files.text.MAX_FILE_MB", 0)
        with pytest.raises(TraceError, match="Choose a name without"):
            Trace().save(path)
    assert Trace.load(path).events == conversation().events


@pytest.mark.parametrize(("name", "attribute"), [("list", "x"), ("global", "x"), ("Box", "$x")])
def test_a_reserved_name_is_not_saved(name: str, attribute: str, tmp_path: Path) -> None:
    trace, value = Trace(), type(name, (), {})()
    setattr(value, attribute, 1)
    trace.append(0, "n1", "note", {"name": "value", "data": value})
    with pytest.raises(TraceError, match="reserves the name"):
        trace.save(tmp_path / "run.jsonl")


def test_a_path_may_start_at_the_home_folder(tmp_path, monkeypatch):
    monkeypatch.setenv("HOME", str(tmp_path))
    monkeypatch.setenv("USERPROFILE", str(tmp_path))
    assert Trace(engine="sim").save("~/run.jsonl") == tmp_path / "run.jsonl"
    assert len(Trace.load("~/run.jsonl")) == 0


def test_showing_a_file_name_points_to_load():
    with pytest.raises(TraceError, match=r"Trace.load\('run.jsonl'\)"):
        show("run.jsonl")


def test_an_empty_trace_loads(tmp_path: Path) -> None:
    assert Trace.load(Trace().save(tmp_path / "run.jsonl")).events == []


@pytest.mark.parametrize(
    "wrap", [lambda x: (x,), lambda x: [x], lambda x: {1: x}, lambda x: defaultdict(int, {1: x})]
)
def test_the_deepest_value_that_can_be_saved_loads(wrap: Any, tmp_path: Path) -> None:
    values, path = [None], tmp_path / "run.jsonl"
    for _ in range(1_100):
        values.append(wrap(values[-1]))

    def is_refused(value: object) -> bool:
        trace = Trace(engine="sim")
        trace.append(0, "n1", "send", {"dst": "n2", "msg": value})
        try:
            trace.save(path)
        except TraceError as error:
            return "nested too deeply" in str(error)
        assert len(Trace.load(path)) == 1
        return False

    assert 100 < bisect_left(values, True, key=is_refused) < len(values)


def test_read_and_write_failures_raise_clear_errors(tmp_path: Path) -> None:
    (tmp_path / "x").write_bytes(b"\xff\xfe\x00")
    for name in ("none", "x"):
        with pytest.raises(TraceError, match=r"^Cannot read .*`trace.save`"):
            Trace.load(tmp_path / name)
    with pytest.raises(TraceError, match=r"No such file.* choose a file in a folder"):
        conversation().save(tmp_path / "no" / "run.jsonl")


def test_a_failed_save_leaves_the_old_file_intact(tmp_path: Path) -> None:
    path = conversation().save(tmp_path / "run.jsonl")
    before = path.read_text(encoding="utf-8")
    broken = conversation()
    broken.append(0, "n1", "note", {"name": "x", "data": (n for n in ())})
    with pytest.raises(Exception, match="generator can't be copied or saved"):
        broken.save(path)
    assert path.read_text(encoding="utf-8") == before


def test_two_classes_with_the_same_name_stay_distinct_in_a_file() -> None:
    from clusterlab.protocols.membership.heartbeat import HeartbeatDue
    from clusterlab.protocols.raft import messages

    trace = Trace(engine="sim")
    for timer in (HeartbeatDue(), messages.HeartbeatDue(), {frozenset({1}): HeartbeatDue()}):
        trace.append(0, "n1", "note", {"name": "timer", "data": timer})
    assert Trace.parse(trace.lines()).events == trace.events


@pytest.mark.parametrize("origin", ["os:system", "subprocess:Popen", "this:s", "builtins:eval"])
def test_loading_a_trace_calls_and_imports_only_what_it_may(origin: str, tmp_path: Path) -> None:
    call = {"$": "global", "name": "run", "$origin": origin}
    data = {"$": "Decimal", "_reduced": [call, [f"touch {tmp_path}/ran"], None, [], []]}
    header = {"clusterlab_trace": 1, "meta": {}, "origins": {"Decimal": "decimal:Decimal"}}
    event = {"seq": 0, "at_ms": 0, "node": None, "kind": "note", "data": {"x": data}, "cause": None}
    loaded = Trace.parse(map(json.dumps, (header, event)))[0].data["x"]
    assert "_origin" in vars(type(loaded)), "it is a placeholder"
    assert not (tmp_path / "ran").exists()
    assert "this" not in sys.modules


def test_frozen_objects_stay_frozen_and_are_counted_only_once(monkeypatch):
    """A live cluster enters this block for every poll, and counting visits each frozen object."""
    calls = []
    monkeypatch.setattr("clusterlab.core.trace._frozen_counts", [0])
    monkeypatch.setattr("gc.get_freeze_count", lambda: calls.append("count") or 7)
    monkeypatch.setattr("gc.unfreeze", lambda: calls.append("unfreeze"))
    for _ in range(3):
        with no_garbage_collection(long_lived=True):
            pass
    assert calls == ["count"]


def test_garbage_collection_resumes_if_one_threads_block_ends_as_another_begins(monkeypatch):
    def end_the_other_block():
        gc.enable()
        return False

    with monkeypatch.context() as patch:
        patch.setattr("gc.isenabled", end_the_other_block)
        with no_garbage_collection():
            pass
    assert gc.isenabled()
