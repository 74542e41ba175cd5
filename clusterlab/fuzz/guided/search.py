"""Chooses the seeds of a guided search, using what earlier runs reached.

The search counts how many runs have reached each abstract state and each path through a handler. It
then returns to a rare one and continues differently from there, as in Go-Explore (Ecoffet et al.,
"First Return, Then Explore", 2021). It also keeps starting new runs, with and without
event-triggered faults, because each kind of run finds bugs that the others miss.
"""

import time
from collections import Counter, deque
from collections.abc import Callable, Hashable, Iterator, Sequence
from itertools import count
from random import Random

from clusterlab.check.model.model import Model
from clusterlab.core.faults import HoldMessage, Link, ReleaseMessage, Restart
from clusterlab.fuzz.guided.seeds import (
    BRANCH_BASE,
    POSITIONS,
    VARIANTS,
    Branch,
    branched,
    branches_of,
    broadcast_seed,
    crash_seed,
    delay_seed,
    restart_seed,
    situation_seed,
)
from clusterlab.fuzz.programs import runs_programs
from clusterlab.fuzz.run import CustomRunModel, SeedResult, runner_for

FEEDBACK_LAG = 16
"""A seed doesn't depend on the latest runs, so that the number of workers doesn't affect it."""
RUN_ROTATION = "gggbrggb"
"""The rotation of runs: guided (g), branched from an earlier run (b), and random faults (r)."""
RELIABLE_ROTATION = "rd"
"""The rotation on reliable links that may reorder: random faults (r) and uneven delays (d)."""
BRANCH_POSITION_MAX = POSITIONS * 4 // 5
"""The latest position at which a branch still has enough time to do something."""
BRANCHES_MAX = 4


class GuidedSeeds:
    """Yields seeds until `runs` have been yielded or, if `runs` is None, `seconds` have passed.

    `first_seed` selects one of many searches.
    """

    def __init__(
        self, models: Sequence[Model], runs: int | None, seconds: float, first_seed: int = 0
    ) -> None:
        self._model_count = len(models)
        # Nearly every event-triggered fault loses a message, which a reliable network rules out.
        self._rotation = (
            RUN_ROTATION if any(model.faults.loses_messages for model in models) else "r"
        )
        if self._rotation == "r" and any(map(may_stall_broadcasts, models)):
            self._rotation = RELIABLE_ROTATION
        self._runs = runs
        self._deadline_s = time.monotonic() + seconds
        self._first_seed = abs(first_seed)
        self._random = Random(f"search {first_seed}")
        self._finished: deque[SeedResult] = deque()
        self._visits: Counter[Hashable] = Counter()
        self._branch_points: dict[
            Hashable, tuple[int, int]
        ] = {}  # state -> a seed and its position

    def record_result(self, result: SeedResult) -> None:
        """Record the result of the oldest unfinished run."""
        self._finished.append(result)

    def __iter__(self) -> Iterator[int]:
        random_seeds, roots = count(self._first_seed), count(self._first_seed)
        for run_number in count() if self._runs is None else range(self._runs):
            if self._runs is None and run_number and time.monotonic() > self._deadline_s:
                return
            if run_number >= FEEDBACK_LAG:
                self._count_states(self._finished.popleft())
            kind = self._rotation[run_number % len(self._rotation)]
            if kind == "r":
                yield next(random_seeds)
            elif kind == "d":
                yield delay_seed(next(roots))
            elif kind == "b" and self._branch_points:
                yield self._branch()
            else:
                yield -(next(roots) % (BRANCH_BASE - 1) + 1)

    def _count_states(self, result: SeedResult) -> None:
        branches = branches_of(result.seed)
        for state, position in result.abstract_states.items():
            self._visits[state] += 1
            is_earlier = position < self._branch_points.get(state, (0, BRANCH_POSITION_MAX))[1]
            if is_earlier and sum(old.position < position for old in branches) < BRANCHES_MAX:
                self._branch_points[state] = result.seed, position

    def _branch(self) -> int:
        states = list(self._branch_points)
        (state,) = self._random.choices(states, [self._visits[state] ** -2 for state in states])
        self._visits[state] += 1
        seed, position = self._branch_points[state]
        # The variant is chosen so that `seed % models`, which selects the model, stays the same.
        variants = range(-position * VARIANTS % self._model_count, VARIANTS, self._model_count)
        return branched(seed, Branch(position, self._random.choice(variants or [0])))


def situation_seeds(
    models: Sequence[Model], runs: int | None, seconds: float, first_seed: int = 0
) -> Iterator[int]:
    """Yield the seeds of runs with one precise fault. The limits are those of `GuidedSeeds`."""
    if not any(model.faults.loses_messages for model in models):
        return
    for number in _run_numbers(runs, seconds):
        # With a random root, each case meets each model, since `seed % models` selects the model.
        root = Random(f"situation {first_seed} {number}").randrange(BRANCH_BASE)
        yield situation_seed(root, number)


def may_stall_broadcasts(model: Model) -> bool:
    """Whether a model has several servers, and allows holding back the messages to them."""
    runner = runner_for(model)
    return len(runner.cluster(0)[0]) > 1 and runner.allows(Link, HoldMessage, ReleaseMessage)


def broadcast_seeds(
    models: Sequence[Model], runs: int | None, seconds: float, first_seed: int = 0
) -> Iterator[int]:
    """Yield the seeds of runs with partial broadcasts. The limits are those of `GuidedSeeds`."""
    first_root = Random(f"broadcasts {first_seed}").randrange(BRANCH_BASE)
    seeds = map(broadcast_seed, count(first_root))
    return _suitable_seeds(seeds, models, may_stall_broadcasts, _run_numbers(runs, seconds))


def may_outlast_restart(model: Model) -> bool:
    """Whether a model allows a message between its servers to be held back across a restart."""
    may_restart = runner_for(model).allows(Restart)
    return may_restart and may_stall_broadcasts(model)


def restart_seeds(
    models: Sequence[Model], runs: int | None, seconds: float, first_seed: int = 0
) -> Iterator[int]:
    """Yield the seeds of runs with stale replies. The limits are those of `GuidedSeeds`."""
    first_root = Random(f"restarts {first_seed}").randrange(BRANCH_BASE)
    seeds = map(restart_seed, count(first_root))
    return _suitable_seeds(seeds, models, may_outlast_restart, _run_numbers(runs, seconds))


def may_crash_in_steps(model: Model) -> bool:
    """Whether a model allows crashes, and its runs are cheap and plain enough to rehearse."""
    is_plain = not (isinstance(model, CustomRunModel) or runs_programs(model))
    return is_plain and model.faults.failures != "none" and model.faults.fault_phase_ms > 0


def crash_seeds(
    models: Sequence[Model], runs: int | None, seconds: float, first_seed: int = 0
) -> Iterator[int]:
    """Yield the seeds of runs with crashes in steps. The limits are those of `GuidedSeeds`."""
    first_root = Random(f"crashes {first_seed}").randrange(BRANCH_BASE)
    seeds = map(crash_seed, count(first_root))
    return _suitable_seeds(seeds, models, may_crash_in_steps, _run_numbers(runs, seconds))


def _suitable_seeds(
    seeds: Iterator[int],
    models: Sequence[Model],
    suits: Callable[[Model], bool],
    run_numbers: Iterator[int],
) -> Iterator[int]:
    """For each run, yield the next of the seeds that selects a suitable model."""
    is_suitable = [suits(model) for model in models]
    for _ in run_numbers if any(is_suitable) else ():
        yield next(seed for seed in seeds if is_suitable[seed % len(models)])


def _run_numbers(runs: int | None, seconds: float) -> Iterator[int]:
    deadline_s = time.monotonic() + seconds
    for number in count() if runs is None else range(runs):
        if runs is None and time.monotonic() > deadline_s:
            return
        yield number
