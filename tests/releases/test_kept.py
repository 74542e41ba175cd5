"""The traces, scenarios and progress files that the first releases saved still open.

The files in the release directories must never be updated to match today's package.
"""

import json
import re
import runpy
import shutil
from pathlib import Path

import pytest
from IPython.core.interactiveshell import InteractiveShell

from clusterlab.check.invariants import raft
from clusterlab.core.trace import Trace
from clusterlab.core.trace_format import FORMAT_VERSION
from clusterlab.core.values.former_names import FORMER_NAMES
from clusterlab.experiments import known
from clusterlab.fuzz.scenario import play_scenario
from clusterlab.notebook.overview import progress as course_map
from clusterlab.replay.replay import replay
from clusterlab.runner.codec import ClassInfo, placeholder
from clusterlab.workspace import progress

HERE = Path(__file__).parent


def kept(pattern):
    """Parametrize a test with the files of all releases that match a pattern."""
    found = sorted(HERE.glob(f"*/{pattern}"))
    assert found, f"no release has {pattern}"
    return pytest.mark.parametrize("path", found, ids=lambda path: str(path.relative_to(HERE)))


def without_renamed_classes(text):
    """Blank out the names of renamed classes, which a trace is saved with under today's names."""
    names = [*FORMER_NAMES.values(), *(origin.partition(":")[2] for origin in FORMER_NAMES)]
    return re.sub(rf'"\$": "({"|".join(names)})"', "", text)


@kept("*-*.jsonl")
def test_a_trace_round_trips_and_replays(path, tmp_path):
    # The grader makes such a class for each one that a student's process describes.
    placeholder(ClassInfo("clusterlab.core.spec", "Put", "message", ("key", "value")))
    trace = Trace.load(path)
    header, events = trace.save(tmp_path / "again.jsonl").read_text().split("\n", 1)
    old_header, old_events = path.read_text().split("\n", 1)
    assert without_renamed_classes(events) == without_renamed_classes(old_events)
    kept_fields = json.loads(old_header) | {"clusterlab_trace": FORMAT_VERSION}
    assert json.loads(header).items() >= kept_fields.items()
    assert replay(trace, known("sim")[path.stem]().nodes()).ok


@kept("*.txt")
def test_a_scenario_reproduces_its_violation(path):
    server = runpy.run_path(str(path.with_suffix(".py")))[path.stem.title()]
    lines = path.read_text("utf-8").splitlines()
    (nodes,) = (line.split()[1:] for line in lines if line.startswith("nodes "))
    played = play_scenario(path, server.group(len(nodes)), raft.SAFETY)
    assert lines[0].startswith(f"# {played.violation.property}:")


def test_a_tampered_trace_of_an_older_protocol_version_is_still_rejected(tmp_path):
    recorded = (HERE / "213a389" / "split-brain-naive.jsonl").read_text("utf-8")
    tampered = tmp_path / "tampered.jsonl"
    tampered.write_text(recorded.replace('"after_ms": 150', '"after_ms": 151', 1), "utf-8")
    assert replay(Trace.load(tampered), known("sim")["split-brain-naive"]().nodes()).violation


@kept("progress.jsonl")
def test_progress_is_counted(path, tmp_path, monkeypatch):
    monkeypatch.setenv(progress.VARIABLE, str(shutil.copy(path, tmp_path)))
    row = course_map().rows["lab 14"]
    assert row["predictions"].startswith("2 of ")
    assert row["exercises passed"].startswith("1 of ")


def test_a_notebook_without_observe_shows_the_explanation_after_the_run(tmp_path, monkeypatch):
    monkeypatch.setenv(progress.VARIABLE, str(tmp_path / "progress.jsonl"))
    shell = InteractiveShell.instance()
    try:
        for cell in ("from clusterlab import predict", "asked = predict('14/duel')"):
            assert shell.run_cell(cell, store_history=True).success
        asked = shell.user_ns["asked"]
        asked.choose(0)
        assert "Follow the steps below" in asked.said
        shell.run_cell("1 + 1", store_history=True)
        assert "keep interrupting the other" in asked.said
        assert "dueling proposers" in asked.said
    finally:
        InteractiveShell.clear_instance()
