"""Exports, read by parsers that share nothing with their writers."""

import json
import re
from collections import Counter, defaultdict
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from clusterlab import WORLD, CompareAndSet, Get, Put, Trace
from clusterlab.cli import main
from clusterlab.core.errors import ScenarioError
from clusterlab.exports import FORMATS, chrome, elle, jepsen, knossos, mermaid, shiviz
from clusterlab.histories.checks import check_file
from clusterlab.histories.models import AppendText
from clusterlab.histories.recorded.edn import read_edn
from tests.replay.runs import failover

SHIVIZ = r"(?<event>.*)\n(?<host>\S*) (?<clock>{.*})"
"""The pattern that ShiViz has in its field (`defaultParser` in its js/shiviz.js)."""
MERMAID_MAX = 50_000
"""`maxTextSize` of Mermaid."""


@pytest.fixture(scope="module")
def trace() -> Trace:
    found = failover().trace
    assert {"kill", "partition", "drop", "duplicate", "return"} <= {event.kind for event in found}
    return found


# --- ShiViz ---


def _parsed(log: str) -> list[tuple[str, dict[str, int], str]]:
    """Parse a log as ShiViz does, both pasted text and a chosen file."""
    pattern, delimiter, rest = log.split("\n", 2)
    assert not pattern.strip(), "what stands there becomes the pattern"
    assert not delimiter.strip(), "what stands there separates runs"
    ways = []
    for text in (log.strip(), rest):
        matches = list(re.finditer(SHIVIZ.replace("(?<", "(?P<"), text))
        assert len(matches) * 2 == len(rest.splitlines()), "every line belongs to an event"
        ways.append([(m["host"], json.loads(m["clock"]), m["event"]) for m in matches])
    assert ways[0] == ways[1]
    return ways[0]


def test_a_hosts_own_clock_entry_increments_and_clocks_refer_to_existing_events(
    trace: Trace,
) -> None:
    counts: Counter[str] = Counter()
    for host, clock, _ in _parsed(shiviz(trace)):
        counts[host] += 1
        assert clock[host] == counts[host]
        assert all(1 <= count <= counts[other] for other, count in clock.items())
    assert {"n1", "n2", "n3", "ann", "bob", "the-network"} == set(counts)


def test_vector_clocks_encode_happens_before(trace: Trace) -> None:
    events = _parsed(shiviz(trace))
    shown = [e for e in trace if e.kind not in ("save", "set_timer", "cancel_timer", "duplicate")]
    shown = [e for e in shown if e.kind != "drop"]
    shown = [e for e in shown if WORLD not in (e.data.get("src"), e.data.get("dst"))]
    assert len(shown) == len(events)
    clocks = {event.seq: clock for event, (_, clock, _) in zip(shown, events, strict=True)}
    last = next(e for e in reversed(shown) if e.kind == "deliver")
    past = {e.seq for e in trace.causes(last.seq)}
    mine = clocks[last.seq]
    for event, (host, clock, _) in zip(shown, events, strict=True):
        before = event.seq != last.seq and clock[host] <= mine.get(host, 0)
        assert before == (event.seq in past), event


def test_names_with_spaces_become_one_word() -> None:
    trace = Trace()
    trace.append(0, "a node", "note", {"name": "two\nlines"})
    assert _parsed(shiviz(trace)) == [
        ("a_node", {"a_node": 1}, "0.0 ms note name='two\\nlines'"),
    ]


# --- Chrome ---


def _timeline(trace: Trace) -> tuple[list[dict[str, Any]], dict[int, str]]:
    events = json.loads(chrome(trace))["traceEvents"]
    names = {e["pid"]: e["args"]["name"] for e in events if e["name"] == "process_name"}
    return [e for e in events if e["ph"] != "M"], names


def test_a_timeline_conforms_to_its_format(trace: Trace) -> None:
    events, names = _timeline(trace)
    for event in events:
        assert event["ph"] in "Xisf"
        assert event["pid"] in names
        assert isinstance(event["tid"], int)
        assert event["ts"] >= 0
        if event["ph"] == "X":
            assert event["dur"] >= 0
        if event["ph"] == "i":
            assert event["s"] in "gp"
    assert set(names.values()) == {"the network", "n1", "n2", "n3", "ann", "bob"}


def test_each_arrow_ends_exactly_once_inside_a_step(trace: Trace) -> None:
    events, _ = _timeline(trace)
    starts = Counter(e["id"] for e in events if e["ph"] == "s")
    ends = Counter(e["id"] for e in events if e["ph"] == "f")
    assert set(starts.values()) == set(ends.values()) == {1}
    assert set(ends) <= set(starts)
    delivered = sum(e.kind == "deliver" and e.data["src"] != WORLD for e in trace)
    assert len(ends) == delivered
    slices = defaultdict(list)
    for e in events:
        if e["ph"] == "X":
            slices[e["pid"], e["tid"]].append((e["ts"], e["ts"] + e["dur"]))
    for arrow in (e for e in events if e["ph"] in "sf"):
        row = slices[arrow["pid"], arrow["tid"]]
        assert any(begin <= arrow["ts"] <= end for begin, end in row), arrow


def test_downtime_and_operations_keep_their_durations(trace: Trace) -> None:
    events, names = _timeline(trace)
    down = [e for e in events if e["name"] in ("crashed", "paused")]
    assert {e["name"] for e in down} == {"crashed", "paused"}
    (kill,), (restart,) = trace.of("kill"), trace.of("restart")
    (dead,) = [e for e in down if e["name"] == "crashed"]
    assert names[dead["pid"]] == kill.node
    assert dead["dur"] == pytest.approx((restart.at_ms - kill.at_ms) * 1000)
    returned = [e for e in events if "outcome" in e["args"]]
    assert len(returned) == len(trace.of("return"))


# --- Mermaid ---


def test_a_diagram_has_an_arrow_for_each_message_up_to_its_limit(trace: Trace) -> None:
    lines = mermaid(trace, arrows_max=50).splitlines()
    assert lines[0] == "sequenceDiagram"
    arrow = re.compile(r"    (\w+)(->>|-x)(\w+): (.+)")
    arrows = [m for m in map(arrow.fullmatch, lines) if m]
    assert len(arrows) == 50
    everything = sum(e.kind in ("deliver", "drop") and e.data["src"] != WORLD for e in trace)
    assert f"{everything - 50:,} more messages" in lines[-1]
    whole = mermaid(trace, arrows_max=everything)
    assert "more follow" not in whole
    assert whole.count("-x") == sum(e.kind == "drop" for e in trace)


def test_a_diagram_never_exceeds_mermaids_size_limit(trace: Trace) -> None:
    assert len(mermaid(trace)) < MERMAID_MAX
    asked = Trace()
    for number in range(3_000):  # as in traces of real servers: operations without messages
        asked.append(number, "a client", "invoke", {"operation": Put("#" * 50, number)})
    diagram = mermaid(asked)
    assert 0.9 * MERMAID_MAX < len(diagram) < MERMAID_MAX
    assert diagram.endswith("more events follow\n")


def test_mermaid_syntax_in_text_is_escaped() -> None:
    trace = Trace()
    sent = trace.append(0, "end", "send", {"dst": "x; y", "msg": "<b>#1;"})
    trace.append(1, "x; y", "deliver", {"src": "end", "msg": "<b>#1;"}, cause=sent)
    assert mermaid(trace).splitlines()[1:] == [
        "    participant node_1 as end",
        "    participant node_2 as x#59; y",
        "    node_1->>node_2: '#60;b#62;#35;1#59;'",
    ]
    assert mermaid(Trace()) == "sequenceDiagram\n"


# --- Jepsen ---


def test_an_exported_history_gets_the_same_verdict_as_its_trace(
    trace: Trace, tmp_path: Path
) -> None:
    file = tmp_path / "history.edn"
    file.write_text(jepsen(trace), encoding="utf-8")
    assert check_file(file, "kv").ok
    a_read = r"(:ok, :f :read, :value \[\"\w+\" )\S+\]"
    spoiled = re.sub(a_read, r"\g<1>987]", jepsen(trace), count=1)
    assert spoiled != jepsen(trace)
    file.write_text(spoiled, encoding="utf-8")
    assert check_file(file, "kv").violation


def _knossos(f: str, register: Any, value: Any) -> Any:
    """The value of a Knossos register after an operation; see its model.clj."""
    if f == "cas":
        assert register == value[0], "can't CAS"
        return value[1]
    assert f == "write" or value in (None, register), "can't read"
    return value if f == "write" else register


def test_knossos_and_elle_exports_use_their_formats(trace: Trace) -> None:
    item = Trace()
    for number, (call, recorded) in enumerate(
        [(Put("x", 1), None), (CompareAndSet("x", 1, 2), True), (Get("x"), 2), (Get("y"), None)]
    ):
        item.append(number, "c", "invoke", {"operation": call})
        item.append(number, "c", "return", {"outcome": "ok", "value": recorded})
    assert knossos(item).startswith("; Only x: Knossos has one register. Try --key y\n")
    register = None
    for entry in read_edn(knossos(item)):
        if entry["type"] == "ok":
            register = _knossos(entry["f"], register, entry["value"])
    assert register == 2
    done = [entry["value"] for entry in read_edn(elle(item)) if entry["type"] == "ok"]
    assert done == [
        (("w", "x", 1),), (("r", "x", 1), ("w", "x", 2)), (("r", "x", 2),), (("r", "y", None),),
    ]  # fmt: skip
    assert {entry["f"] for entry in read_edn(elle(trace))} == {"txn"}


@pytest.mark.parametrize("write", [knossos, elle])
def test_operations_on_other_objects_than_registers_are_refused(
    write: Callable[[Trace], str],
) -> None:
    of_texts = Trace()
    of_texts.append(1, "c", "invoke", {"operation": AppendText("x", "a")})
    with pytest.raises(
        ScenarioError, match="only checks reads and writes, but c invoked AppendText"
    ):
        write(of_texts)


def test_a_process_is_sequential_and_is_retired_after_an_unknown_outcome() -> None:
    trace = Trace()
    for number in (1, 2):
        trace.append(number, "d", "invoke", {"operation": Put("x", number)})
    for number in (1, 2):
        recorded = {"outcome": "ok", "value": None, "operation": Put("x", number)}
        trace.append(2 + number, "d", "return", recorded)
    assert re.findall(r":process (\d+)", jepsen(trace)) == ["0", "1", "0", "1"]
    trace = Trace()
    for number, outcome in enumerate(("ok", "info", "fail"), 1):
        call = {"operation": Put("x", number)}
        trace.append(number, "c", "invoke", call)
        trace.append(number, "c", "return", {"outcome": outcome, "value": None})
    processes = re.findall(r":process (\d+), :type :(\w+)", jepsen(trace))
    assert processes == [
        *(("0", "invoke"), ("0", "ok"), ("0", "invoke"), ("0", "info")),
        *(("1", "invoke"), ("1", "fail")),
    ]


# --- the command ---


@pytest.mark.long
def test_the_command_writes_every_format(
    trace: Trace, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    saved = trace.save(tmp_path / "run.jsonl")
    for name, write in FORMATS.items():
        assert main(["export", str(saved), "--to", name]) == 0
        assert capsys.readouterr().out == write(Trace.load(saved))
    assert main(["export", str(saved), "--to", "chrome", "-o", str(tmp_path / "x.json")]) == 0
    assert json.loads((tmp_path / "x.json").read_text())["traceEvents"]


def test_an_invalid_format_or_file_gives_a_clear_error(
    trace: Trace, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    saved = trace.save(tmp_path / "run.jsonl")
    assert main(["export", str(saved), "--to", "pdf"]) == 2
    assert "Choose one of shiviz, chrome" in capsys.readouterr().err.replace("\n", " ")
    assert main(["export", str(tmp_path / "no.jsonl"), "--to", "chrome"]) == 2
    assert "cannot read" in capsys.readouterr().err.lower()
    assert main(["export", str(saved), "--to", "chrome", "-o", str(tmp_path / "no" / "x")]) == 2
    assert "cannot write" in capsys.readouterr().err.lower()
