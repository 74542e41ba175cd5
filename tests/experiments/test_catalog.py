"""Requirements that apply to every experiment."""

import inspect
from pathlib import Path
from typing import Any

import pytest

from clusterlab.core.cluster import BaseCluster
from clusterlab.core.errors import ScenarioError
from clusterlab.experiments import known, run_experiment
from clusterlab.experiments.base import Check, Comparison, Experiment, RunContext
from clusterlab.experiments.cap.comparison import CapComparison
from tests.effort import THOROUGH, sample
from tools.labs.notebooks import experiments_of_labs

SEED = 1
"""Notebooks run with seed 0, and `make release-check` with fifty."""
IN_LABS = set() if THOROUGH else experiments_of_labs()
LONGEST_ON_RAY_MS = 5 * 60_000


def test_every_experiment_has_a_well_formed_question() -> None:
    for name, experiment in known().items():
        guess = experiment.prediction
        assert experiment.question.endswith("?"), name
        assert guess.question.endswith("?"), name
        assert 1 < len(set(guess.options)) == len(guess.options) < 10, name
        assert guess.options[guess.answer], name
        assert guess.because.endswith("."), name
        assert experiment.source, name


def test_every_experiment_can_be_found_without_importing_the_others() -> None:
    for name, experiment in known().items():
        assert f'name = "{name}"' in Path(inspect.getfile(experiment)).read_text("utf-8"), name


def test_runs_do_not_share_nodes() -> None:
    for name, experiment in known("sim").items():
        if experiment.group:
            first, second = experiment().nodes(), experiment().nodes()
            assert not {*map(id, first)} & {*map(id, second)}, name


def duration_on_ray_ms(experiment: Experiment) -> float:
    """Simulate an experiment at the size that it has on Ray, and return its cluster time."""
    if not isinstance(experiment, Comparison):
        return experiment.run(engine="sim").duration_ms
    experiment.live = True
    return sum(map(duration_on_ray_ms, experiment.parts()))


@pytest.mark.extra
@pytest.mark.parametrize("name", sample(name for name in known("sim") if name not in IN_LABS))
def test_every_experiment_passes_its_checks(name: str) -> None:
    outcome = known("sim")[name]().run(seed=SEED)
    assert outcome.checks
    assert outcome.ok, outcome.failures()
    if name in known("live") and outcome.duration_ms > LONGEST_ON_RAY_MS:
        assert duration_on_ray_ms(known("sim")[name]()) <= LONGEST_ON_RAY_MS, (
            'Cluster time is real time on Ray. Shorten the live run, or set engine = "sim".'
        )


@pytest.mark.parametrize(
    ("name", "options", "expected"),
    [
        ("last-tickets", {"east": -3}, "east must be at least 0"),
        ("last-tickets", {"weest": 3}, "no option 'weest'.* Did you mean west"),
        ("raft-stale-read", {"times": 3}, "raft-stale-read has no options. Remove times"),
        ("speed-up", {"processes": 0}, r"between \d+ and \d+"),
        ("killed-process", {"processes": 100_000}, r"between \d+ and \d+"),
        ("all-reduce", {"members": 1}, r"between \d+ and \d+"),
        ("all-reduce", {"members": 100_000}, r"between \d+ and \d+"),
        ("checkpoints-at-scale", {"machines": (10, 0)}, r"at least \d"),
    ],
)
def test_an_invalid_option_gets_a_clear_error(
    name: str, options: dict[str, Any], expected: str
) -> None:
    with pytest.raises(ScenarioError, match=expected):
        run_experiment(name, engine="sim", quiet=True, **options)


def test_a_clock_may_be_behind() -> None:
    assert run_experiment("hybrid-clock", engine="sim", quiet=True, ahead_ms=-500).ok


def test_a_quiet_run_shows_the_elapsed_time(
    capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("clusterlab._runtime.waiting.ipython_shell", object)
    monkeypatch.setattr("clusterlab._runtime.waiting.QUIET_S", -1.0)
    run_experiment("delivery-timeout", engine="sim", quiet=True)
    *expected, last = capsys.readouterr().out.split("\r")
    assert "Running delivery-timeout: 0 s so far." in expected
    assert not last, "nothing stays of it"


@pytest.mark.long
def test_a_subclass_can_extend_an_experiments_results() -> None:
    class CountedTwice(known("sim")["commit-in-doubt"]):  # type: ignore[misc]  # a script that yields
        def script(self, cluster: BaseCluster, context: RunContext) -> None:
            super().script(cluster, context)
            self.calls = len(cluster.history)

        def checks(self, cluster: BaseCluster) -> list[Check]:
            return [Check("there were calls", self.calls > 0, f"{self.calls} calls")]

    class Widened(known("sim")["hot-key"]):  # type: ignore[misc]  # a comparison that yields
        def compare(self) -> list[Check]:
            return super().compare() + [Check("all ran", len(self.runs) == 3, "")]  # noqa: RUF005 - a list

    assert [check.name for check in CountedTwice().run().checks] == ["there were calls"]
    assert Widened().run().findings.endswith("all ran")


def test_a_comparison_without_parts_gets_a_clear_error() -> None:
    class Empty(Comparison):
        name = "empty"

    with pytest.raises(ScenarioError, match="experiments in `compared`"):
        Empty().run()


def test_a_store_has_measured_nothing_before_it_ran() -> None:
    assert CapComparison().parts()[0].measures is None
