"""The benchmarks compare equal work, and report their results correctly."""

import importlib
import json
import os
import pkgutil
import subprocess
import sys
from io import StringIO
from pathlib import Path
from types import SimpleNamespace

import pytest
from rich.console import Console

import tools.bench
from tools.bench import design, heartbeats, release, requests
from tools.bench.failover import QUIET_S, gap_after
from tools.bench.machine import ROOT
from tools.bench.results import Comparison, Section, table

BEATS = 7


@pytest.mark.extra
def test_both_simulators_do_the_same_work() -> None:
    pytest.importorskip("simpy", reason="the peers of the benchmark are an extra of their own")
    traced, bare = heartbeats.ours(BEATS, record=True), heartbeats.ours(BEATS, record=False)
    simpy = heartbeats.simpy(BEATS)
    assert traced.done == bare.done == simpy.done == heartbeats.expected(BEATS)
    assert heartbeats.expected(BEATS) == 7 * 5 * 4 * 2
    assert requests.ours(300, record=True).done == requests.simpy(300).done == 300


@pytest.mark.parametrize("replication", design.TARGETS)
@pytest.mark.extra
def test_the_simpy_model_of_a_design_agrees_only_with_that_design(replication) -> None:
    pytest.importorskip("simpy", reason="the peers of the benchmark are an extra of their own")
    service = design.service(replication)
    ours = design.with_scorecard(service)
    assert design.disagreements(ours, design.simpy(service)) == []
    other = service.replace("users", requests_per_s=100).replace("cache", capacity=10)
    assert design.disagreements(ours, design.simpy(other)) == ["throughput", "hit_rate", "p50_ms"]


def test_a_ratio_compares_adjacent_samples() -> None:
    # The machine was three times as slow in the last two rounds, for both.
    assert Comparison("x", "1/s", (60.0, 20.0, 22.0), "peer", (30.0, 10.0, 10.0)).ratio == 2.0


@pytest.mark.parametrize(
    ("target", "peer", "met"),
    [("≤ 10x", (1,), True), ("≥ 10x", (1,), False), ("≤ 10x", (), None), ("≥ 8", (), True)],
)
def test_a_target_applies_to_our_metric_or_to_the_ratio(target, peer, met) -> None:
    assert Comparison("x", "ms", (8,), "peer", peer, target).met is met


def test_the_table_lists_each_metric_once_with_missed_targets_and_skipped_parts() -> None:
    section = Section("Part", notes=["so"])
    for label, ms, peer in (("a", 11, "x"), ("a", 11, "y"), ("b", 12, "x"), ("a", 13, "x")):
        section.add(label, "ms", ms, peer, [1.0])
    section.add("speed", "1/s", 5, target="≥ 9,000")
    assert section.skip_if_missing("pytest", "no_such_module", label="the peer")
    console = Console(file=StringIO(), width=120)
    console.print(table(section))
    shown = console.file.getvalue()  # type: ignore[attr-defined]
    assert [shown.count(f" {ms} ") for ms in (11, 12, 13)] == [1, 1, 1]
    assert "≥ 9,000 MISSED" in shown
    assert "Left out: the peer: no_such_module is not installed" in shown
    assert json.loads(json.dumps(section.as_json()))["lines"][-1]["met"] is False


@pytest.mark.long
def test_a_release_replaces_the_package_but_not_the_measuring_code(tmp_path) -> None:
    (tmp_path / "probe.py").write_text(
        "from importlib.util import find_spec\n"
        "def files(*names): return [find_spec(name).origin for name in names]"
    )
    probe = SimpleNamespace(__module__="probe", __name__="files")
    section = Section("Part")
    with release.versions(section, "HEAD") as paths:
        for name, path in paths.items():
            with_probe = f"{path}{os.pathsep}{tmp_path}"
            package, bench = release.call(with_probe, probe, "clusterlab", "tools.bench")
            assert (Path(package).parents[1] == ROOT) is (name == release.OURS)
            assert Path(bench).parents[2] == ROOT
    with release.versions(section, "no-such-release") as paths:
        assert list(paths) == [release.OURS]
    assert "Not compared with no-such-release" in section.notes[-1]


def test_the_outage_is_the_longest_gap_that_ends_after_the_kill() -> None:
    before, during, after = [0.0, 3.0], [3.4], [3.5, 3.6]
    assert gap_after(before + during + after, killed_s=3.05) == 0.4
    assert gap_after(before, killed_s=3.05) == QUIET_S


@pytest.mark.extra
def test_importing_the_benchmark_has_no_side_effects_or_optional_dependencies() -> None:
    names = [f"tools.bench.{m.name}" for m in pkgutil.iter_modules(tools.bench.__path__)]
    assert "tools.bench.heartbeats" in names
    for name in names:
        importlib.import_module(name)
    heavy = {"ray", "simpy", "pysyncobj", "playwright"}
    code = f"import sys, {', '.join(names)}; print({heavy} & set(sys.modules))"
    done = subprocess.run(
        [sys.executable, "-c", code], cwd=ROOT, capture_output=True, text=True, check=True
    )
    assert (done.stdout.strip(), done.stderr) == ("set()", "")
