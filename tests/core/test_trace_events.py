"""The declared types of trace events, and what the type checker makes of them."""

import ast
import re
import subprocess
import sys
from pathlib import Path
from typing import get_args, get_type_hints

import pytest

import clusterlab
from clusterlab.core import trace_events
from clusterlab.core.errors import TraceError
from clusterlab.core.faults import Kill, Restart
from clusterlab.core.trace import Trace, TraceEvent
from clusterlab.core.trace_events import EVENT_KINDS, EventData, endpoints, fault_of, is_external
from tests.event_types import DATA_TYPES, type_errors

ROOT = Path(clusterlab.__file__).parents[1]


def event(kind, node="n1", **data):
    return TraceEvent(0, 0.0, node, kind, data, None)


def test_the_unions_list_the_same_kinds_and_data():
    assert sorted(EVENT_KINDS) == sorted(DATA_TYPES)
    assert set(get_args(EventData)) == set(DATA_TYPES.values())


def test_an_event_is_a_named_tuple_with_a_dict():
    made = TraceEvent(seq=3, at_ms=1.5, node="a", kind="fire", data={"timer": "t"}, cause=1)
    seq, at_ms, node, kind, data, cause = made
    assert made == (seq, at_ms, node, kind, data, cause) == (3, 1.5, "a", "fire", {"timer": "t"}, 1)
    assert made._replace(seq=4).data["timer"] == "t"
    assert made.describe() == "fire timer='t'"


def test_a_fault_is_read_through_its_class():
    assert fault_of(event("kill", effects=2), Kill) == Kill("n1", 2)
    with pytest.raises(TraceError, match=r"Event 0 \(kill effects=2\) is not a Restart"):
        fault_of(event("kill", effects=2), Restart)
    with pytest.raises(TraceError, match="Event 0 is not a valid kill event"):
        fault_of(event("kill", efects=2), Kill)


def test_the_endpoints_of_an_event():
    assert endpoints(event("send", dst="n2", msg=1)) == ("n1", "n2")
    assert endpoints(event("drop", src="n2", msg=1, why="lost")) == ("n2", "n1")
    assert endpoints(event("link", None, src="n2", dst="n3")) == ("n2", "n3")
    assert endpoints(event("start")) == ("n1", "n1")
    assert is_external(event("deliver", src="world", msg=1))
    assert not is_external(event("state", src="world"))


def test_the_run_time_check_finds_each_kind_of_mistake():
    mistakes = [
        event("sned"),
        event("deliver", scr="n2", msg=1),
        event("return", outcome="good", value=1),
        event("skew", rate="fast"),
    ]
    assert type_errors(mistakes) == [
        "deliver: missing key src",
        "deliver: undeclared key scr",
        "return: outcome has the type str",
        "skew: rate has the type str",
        "sned: undeclared kind",
    ]


@pytest.mark.long
def test_the_traces_of_earlier_releases_have_the_declared_types():
    files = ROOT.glob("tests/releases/*/**/*.jsonl")
    traces = [path for path in files if path.read_bytes().startswith(b'{"clusterlab_trace"')]
    assert traces
    for path in traces:
        assert type_errors(Trace.load(path)) == [], path


def optional_reads(source):
    """Yield the keys in `x.data.get("key")` and `"key" in x.data`, which mypy doesn't check."""
    for node in ast.walk(ast.parse(source)):
        match node:
            case ast.Call(
                ast.Attribute(ast.Attribute(attr="data"), "get"), [ast.Constant(key), *_]
            ):
                yield key
            case ast.Compare(ast.Constant(key), _, [ast.Attribute(attr="data")]):
                yield key


@pytest.mark.long
def test_the_package_tests_only_for_declared_keys():
    assert set(optional_reads("e.data.get('rol') or 'lable' in e.data")) == {"rol", "lable"}
    declared = {key for data in DATA_TYPES.values() for key in get_type_hints(data)}
    for path in (ROOT / "clusterlab").rglob("*.py"):
        source = path.read_text("utf-8")
        if re.search(r'\.data\.get\(|" (not )?in [\w.]+\.data\b', source):
            assert set(optional_reads(source)) <= declared, path


PROGRAM = """
from clusterlab.core.faults import Restart
from clusterlab.core.trace import Trace
from clusterlab.core.trace_events import fault_of

def read(trace: Trace) -> None:
    print(trace.of("send")[0].data["dst"], trace.notes("x")[0].data["data"])
    print(trace.of("send")[0].data["dts"])  # wrong
    print(trace.of("sned"))  # wrong
    for event in trace:
        print(event.data["msg"])  # wrong
        if event.kind == "delivered":  # wrong
            pass
        if event.kind in ("send", "deliver"):
            print(event.data["msg"])
            print(event.data["mgs"])  # wrong
            print(event.data["src"])  # wrong
        match event.kind:
            case "fire":
                print(event.data["timer"])
                print(event.data["after_ms"])  # wrong
            case "restart":
                print(fault_of(event, Restart).disk)
                print(fault_of(event, Restart).disc)  # wrong
                print(event.data["disc"])  # wrong

def write(trace: Trace) -> None:
    trace.append(0, "a", "deliver", {"src": "b", "msg": 1})
    trace.append(0, "a", "deliver", {"scr": "b", "msg": 1})  # wrong
    trace.append(0, "a", "send", {"dst": "b", "msg": 1, "reorderd": True})  # wrong
    trace.append(0, "a", "delivered", {"src": "b", "msg": 1})  # wrong
"""


@pytest.mark.extra
def test_mypy_rejects_misspelled_kinds_and_keys(tmp_path):
    pytest.importorskip("mypy")
    # Without the package's own __init__.py, mypy needs to read only `core`.
    (tmp_path / "clusterlab").mkdir()
    (tmp_path / "clusterlab" / "__init__.py").touch()
    (tmp_path / "clusterlab" / "core").symlink_to(Path(trace_events.__file__).parent)
    (tmp_path / "program.py").write_text(PROGRAM, "utf-8")
    command = [sys.executable, "-m", "mypy", "--strict", "--follow-imports=silent", "program.py"]
    result = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=False)
    rejected = {int(line) for line in re.findall(r"program.py:(\d+): error", result.stdout)}
    wrong = {number for number, line in enumerate(PROGRAM.split("\n"), 1) if "# wrong" in line}
    assert rejected == wrong, result.stdout + result.stderr
