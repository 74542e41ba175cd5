"""The amount of work in a default check, which depends on the models but not on the machine.

A run of Raft costs as much as a hundred runs of a small election, so one number of runs can't suit
both. A few trial runs count the simulated events instead, which are the same everywhere. They
also count the objects that are copied for the properties, which cost more if a node keeps growing.

A bug is usually a race between two kinds of steps, so the work grows with the square of the number
of **behaviors** in the trial runs: their handler paths and abstract states (see `guided/run.py`).
"""

from collections.abc import Callable, Sequence
from typing import NamedTuple

from clusterlab.check.model.model import Model
from clusterlab.fuzz.parallel import run_and_measure
from clusterlab.fuzz.programs import runs_programs
from clusterlab.fuzz.run import SeedResult

EVENTS_MIN, EVENTS_MAX = 64_000, 800_000
"""The events in the first phase of a deep search. All phases take about four times as long."""
BEHAVIORS_MAX = 50
"""A model with this many behaviors gets `EVENTS_MAX`. Raft has about 60, and Paxos about 20."""
EVENTS_PER_RUN = 300
"""What a run costs apart from its events: its set-up, and its share of the model checking."""
COPIED_OBJECTS = 5_000_000
"""The most objects to copy in the first phase. They take about as long as `EVENTS_MAX` events."""
TRIAL_SEEDS = range(0, -6, -1)
"""As in a deep search, most runs are guided."""
RUNS_MIN, RUNS_MAX = 50, 500
PROGRAM_RUNS = 50
"""A program's runs start processes, so their events say little about their cost."""
SHORT_SHARE = 0.15
"""A search with less than this share of the greatest effort gains little from worker processes."""


class Effort(NamedTuple):
    """The size of a deep search."""

    runs: int
    is_short: bool
    """Whether starting worker processes would cost about as much as the runs."""


def default_effort(models: Sequence[Model], variants: Sequence[Model] = ()) -> Effort:
    """Return the effort for the deep search of some models, and for that of their variants.

    Variants exist because some mistakes are rare, so a protocol that has them gets `EVENTS_MAX`.
    """
    if any(map(runs_programs, (*models, *variants))):
        return Effort(PROGRAM_RUNS, is_short=False)
    usual = [run_and_measure(models, seed) for seed in TRIAL_SEEDS]
    varied = [run_and_measure(variants, seed) for seed in TRIAL_SEEDS if variants]
    budget = EVENTS_MAX if variants else _events_for(usual)

    def per_run(cost: Callable[[SeedResult], int]) -> float:
        return sum(map(cost, (*usual, *varied))) / len(TRIAL_SEEDS)

    events = per_run(lambda trial: trial.events) + EVENTS_PER_RUN
    copies = per_run(lambda trial: trial.copied_objects)
    runs = max(RUNS_MIN, min(RUNS_MAX, round(budget / events / 10) * 10))
    runs = max(1, min(runs, int(COPIED_OBJECTS / max(copies, 1))))
    return Effort(runs, runs * (events / EVENTS_MAX + copies / COPIED_OBJECTS) < SHORT_SHARE)


def _events_for(trials: Sequence[SeedResult]) -> int:
    behaviors = len({state for trial in trials for state in trial.abstract_states})
    if not behaviors:  # the runs weren't guided, so the model's size is unknown
        return EVENTS_MAX
    return max(EVENTS_MIN, round(EVENTS_MAX * min(1, behaviors / BEHAVIORS_MAX) ** 2))
