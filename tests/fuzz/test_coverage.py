"""Pairs of features and faults: counted, and looked for where they were not seen."""

import sys
import time
from collections import Counter
from functools import partial, wraps
from inspect import getsourcelines
from itertools import count
from pathlib import Path
from types import SimpleNamespace

import pytest

from clusterlab.fuzz.fuzzer import CoverageSeeds, fuzz, fuzz_model
from clusterlab.fuzz.line_coverage import LineCoverage
from clusterlab.fuzz.nemesis import fault_name
from clusterlab.fuzz.report import pairs_of
from clusterlab.fuzz.run import runner_for
from clusterlab.fuzz.targets import TARGETS
from clusterlab.protocols.membership import Swim
from clusterlab.protocols.membership.swim import PeriodDue

MODELS = TARGETS["paxos"].models()


def planned(seed: int) -> set[str]:
    """The faults in the schedule of a seed."""
    model = MODELS[seed % len(MODELS)]
    _, schedule = runner_for(model).fault_schedule(seed, [node.id for node in model.servers()], [])
    return {name for _, fault in schedule if (name := fault_name(fault.kind, fault.data()))}


@pytest.mark.long
def test_a_report_counts_pairwise_coverage() -> None:
    report = fuzz_model(MODELS, range(12))
    runs = [runner_for(MODELS[seed % len(MODELS)]).run(seed) for seed in range(12)]
    both = sum({"kill", "isolate"} <= run.fault_counts.keys() for run in runs)
    assert 0 < both == report.pair_counts["isolate", "kill"] < 12
    assert report.as_json()["pair_counts"].count(["isolate", "kill", both]) == 1
    assert ("isolate", "kill") not in report.uncovered_pairs
    column, row = (report.faults_and_features.index(name) for name in ("isolate", "kill"))
    assert report.coverage_table().splitlines()[1 + row].split()[column - row] == str(both)


@pytest.mark.long
def test_selected_seeds_favor_uncovered_pairs() -> None:
    """For as many runs, fewer pairs are uncovered, and the rarest pair is more frequent."""

    def counted(seeds: list[int]) -> Counter[tuple[str, str]]:
        return Counter(pair for seed in seeds for pair in pairs_of(planned(seed)))

    coverage_seeds = CoverageSeeds(MODELS, 0, 0.0, seeds_min=24)
    chosen = []
    for seed in coverage_seeds:
        chosen.append(seed)
        run = runner_for(MODELS[seed % len(MODELS)]).run(seed)
        run.faults_and_features = tuple(planned(seed))
        coverage_seeds.record_result(run)
    assert [seed % len(MODELS) for seed in chosen] == [0, 1] * 12
    assert len(set(chosen)) == 24
    plain, better = counted(list(range(24))), counted(chosen)
    names = {name for pair in (*plain, *better) for name in pair}
    rarest = [min(found[pair] for pair in pairs_of(names)) for found in (plain, better)]
    assert rarest[0] < rarest[1]


@pytest.mark.long
def test_a_timed_run_stops_and_its_seeds_can_be_rerun(monkeypatch) -> None:
    clock = SimpleNamespace(monotonic=count().__next__, perf_counter=time.perf_counter)
    monkeypatch.setattr("clusterlab.fuzz.fuzzer.time", clock)  # each seed takes a second
    report = fuzz_model(MODELS, seconds=3.5, first_seed=101)
    assert (report.seeds_max, report.seeds) == (None, 3)


def test_the_minimum_number_of_seeds_overrides_the_time_limit():
    assert len(list(CoverageSeeds(MODELS, 0, 0.0, seeds_min=5))) == 5
    assert list(CoverageSeeds(MODELS, 0, 0.0)) == []


class RareBranch(Swim):
    """A SWIM member with a bug that needs a thousand members."""

    def on_period_due(self, t: PeriodDue) -> None:
        if len(self.members) > 1_000:
            self.number = 0
        super().on_period_due(t)


def test_lines_that_never_ran_are_reported() -> None:
    report = fuzz(partial(RareBranch.group, 3), seeds=[9], fault_phase_ms=500)
    unreached = getsourcelines(RareBranch.on_period_due)[1] + 2
    assert f"fuzz/test_coverage.py {unreached}" in report.unexecuted_lines
    assert "Lines never executed" in str(report)


def decorated(method):
    @wraps(method)
    def wrapper(*arguments):
        return method(*arguments)

    return wrapper


class DecoratedBranch(Swim):
    @decorated
    def on_period_due(self, t):
        if len(self.members) > 1_000:
            self.number = 0
        super().on_period_due(t)

    def drawing(self):
        return []


def test_the_body_of_a_decorated_method_is_covered_and_a_drawing_is_not():
    report = fuzz(partial(DecoratedBranch.group, 3), seeds=[9], fault_phase_ms=500)
    unreached = getsourcelines(DecoratedBranch.on_period_due)[1] + 3
    ours = [lines for lines in report.unexecuted_lines if "test_coverage" in lines]
    assert ours == [f"fuzz/test_coverage.py {unreached}"]


def test_the_coverage_of_a_protocol_has_no_generated_code_or_wrappers():
    nodes = [node for target in TARGETS.values() for node in target.models()[0].servers()]
    files = {Path(file) for file, _ in LineCoverage(nodes).executed()}
    assert len(files) > 50
    assert [file for file in files if not file.is_file() or "core" in file.parts[-3:]] == []
    assert [file for file in files if "clusterlab" not in file.parts[-5:]] == []


@pytest.mark.long
def test_coverage_is_measured_again_and_leaves_a_debugger_alone():
    def debugger(*_):
        return None

    previous = sys.gettrace()
    sys.settrace(debugger)
    try:
        first, second = (
            fuzz(partial(RareBranch.group, 3), seeds=[9], fault_phase_ms=100) for _ in range(2)
        )
        assert sys.gettrace() is debugger
    finally:
        sys.settrace(previous)
    assert first.unexecuted_lines == second.unexecuted_lines != ()
