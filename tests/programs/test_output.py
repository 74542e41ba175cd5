"""What a program prints becomes a note. Of long output, the parts that explain an error stay."""

import faulthandler
import os
import sys
import traceback
from pathlib import Path

import pytest

from clusterlab.core.trace import Trace
from clusterlab.replay.replay import replay
from tests.programs.harness import Nodes

HEADER = "Traceback (most recent call last):"


def printed_by(function, *arguments):
    nodes = Nodes(__name__)
    nodes.call("n1", function, *arguments)
    (note,) = nodes.cluster.trace.of("note")
    assert note.data["name"] == "printed"
    return note.data["data"]


def print_in_every_way():
    print("één")
    os.write(1, b"two\n")
    print("three", file=sys.__stderr__)
    sys.stdout.buffer.write(b"fo")
    Path("/dev/stderr").write_text("ur\n")
    faulthandler.dump_traceback(all_threads=False)


def test_both_streams_and_their_descriptors_are_captured_in_order():
    assert printed_by(print_in_every_way).startswith("één\ntwo\nthree\nfour\nStack (most recent")


def fail(depth):
    return again(depth - 1) if depth else {}["missing"]


def again(depth):
    return fail(depth)


def print_a_traceback(before, after, is_group):
    print("first", "chatter\n" * before)
    try:
        fail(40)
    except KeyError as error:
        caught = error
    try:
        raise ExceptionGroup("several", [caught]) if is_group else caught  # noqa: TRY301
    except Exception:  # noqa: BLE001
        traceback.print_exc()
    print("chatter\n" * after, "last")


@pytest.mark.parametrize("is_group", [False, True])
@pytest.mark.parametrize(("before", "after"), [(0, 0), (248, 1_000), (1_000, 1_000), (1_000, 0)])
def test_long_output_keeps_its_ends_and_each_tracebacks_exception(before, after, is_group):
    text = printed_by(print_a_traceback, before, after, is_group)
    assert (text[:5], text[-4:]) == ("first", "last")
    assert text.index(HEADER) < text.index("KeyError: 'missing'\n")
    assert ("ExceptionGroup: several" in text) == is_group
    assert "bytes left out ...]\n" in text
    assert len(text) < 6_000


def print_one_line(size):
    print("<" + "x" * size + ">", end="")


def test_a_single_line_is_cut_only_if_it_is_too_long():
    assert printed_by(print_one_line, 3_998) == f"<{'x' * 3_998}>"
    kept = "x" * 1_999
    assert (
        printed_by(print_one_line, 9_998) == f"<{kept}\n  [... 6,000 bytes left out ...]\n{kept}>"
    )


def test_a_replay_ignores_the_output_because_a_traceback_names_files(tmp_path):
    nodes, path = Nodes(__name__), tmp_path / "trace.jsonl"
    nodes.call("n1", print_one_line, 3)
    nodes.cluster.trace.save(path)
    assert "<xxx>" in path.read_text()
    path.write_text(path.read_text().replace("<xxx>", "elsewhere"))
    assert replay(Trace.load(path), nodes.cluster.trace.nodes).ok
