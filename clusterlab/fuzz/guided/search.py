"""Chooses the seeds of a guided search, using what earlier runs reached.

The search counts how many runs have reached each abstract state and each path through a handler. It
then returns to a rare one and continues differently from there, as in Go-Explore (Ecoffet et al.,
"First Return, Then Explore", 2021). It also keeps starting new runs, with and without
event-triggered faults, because each kind of run finds bugs that the others miss.
"""

import time
from collections import Counter, deque
from collections.abc import Callable, Hashable, Iterator, Sequence
from functools import partial
from itertools import count
from random import Random

from clusterlab.check.model.model import Model
from clusterlab.check.replica_notes import has_replica_state
from clusterlab.core.detectors import can_be_wrong
from clusterlab.core.faults import HoldMessage, Link, ReleaseMessage, Restart
from clusterlab.fuzz.guided.bare_majorities import changes_membership
from clusterlab.fuzz.guided.seeds import (
    BRANCH_BASE,
    POSITIONS,
    VARIANTS,
    Branch,
    branched,
    branches_of,
    broadcast_seed,
    chain_seed,
    crash_seed,
    delay_seed,
    handover_seed,
    lasting_seed,
    majority_seed,
    quiet_seed,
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


def may_hand_over(model: Model) -> bool:
    """Whether a model has a replicated log with clients, and allows cutting off a minority."""
    servers, clients = runner_for(model).cluster(0)
    has_log = len(servers) > 2 and bool(clients) and all(map(has_replica_state, servers))
    return has_log and model.faults.loses_messages and may_stall_broadcasts(model)


def handover_seeds(
    models: Sequence[Model], runs: int | None, seconds: float, first_seed: int = 0
) -> Iterator[int]:
    """Yield the seeds of runs with handovers. The limits are those of `GuidedSeeds`."""
    first_root = Random(f"handovers {first_seed}").randrange(BRANCH_BASE)
    seeds = map(handover_seed, count(first_root))
    return _suitable_seeds(seeds, models, may_hand_over, _run_numbers(runs, seconds))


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
    seeds, chains = map(crash_seed, count(first_root)), map(chain_seed, count(first_root))
    return _taking_turns(
        _run_numbers(runs, seconds),
        _suitable_seeds(seeds, models, may_crash_in_steps, count()),
        _suitable_seeds(chains, models, _may_crash_in_chain, count()),
    )


def _may_crash_in_chain(model: Model) -> bool:
    """Whether a model allows two crashes, and its algorithm runs once instead of for clients."""
    if not may_crash_in_steps(model):
        return False
    runner = runner_for(model)
    servers, clients = runner.cluster(0)
    crashable = runner.crashable_nodes(0, [server.id for server in servers])
    return not clients and len(servers) > 3 and len(crashable) > 1


def may_stall(model: Model) -> bool:
    """Whether a model requires progress, and allows a quiet run or a lasting fault."""
    return _may_stall_quietly(model) or _has_lasting_faults(model)


def _requires_progress(model: Model) -> bool:
    is_plain = not (isinstance(model, CustomRunModel) or runs_programs(model))
    return is_plain and any(prop.kind == "eventually" for prop in model.properties)


def _may_stall_quietly(model: Model) -> bool:
    has_faults = model.faults.loses_messages or model.faults.allows(Restart)
    return has_faults and _requires_progress(model) and len(model.cluster(0)[0]) > 1


def _has_lasting_faults(model: Model) -> bool:
    return bool(model.faults.lasting) and _requires_progress(model)


def progress_seeds(
    models: Sequence[Model], runs: int | None, seconds: float, first_seed: int = 0
) -> Iterator[int]:
    """Yield the seeds of quiet runs and of lasting faults. The limits are `GuidedSeeds`'s."""
    quiet, lasting = _quiet_seeds(models, first_seed), _lasting_seeds(models, first_seed)
    has_several = any(len(model.faults.lasting) > 1 for model in models)
    turns = (quiet, lasting, quiet) if has_several else (quiet, quiet, quiet, lasting, *[quiet] * 4)
    return _taking_turns(_run_numbers(runs, seconds), *turns)


def _quiet_seeds(models: Sequence[Model], first_seed: int) -> Iterator[int]:
    random = Random(f"quiet {first_seed}")
    suitable = [index for index, model in enumerate(models) if _may_stall_quietly(model)]
    for case in count() if suitable else ():
        yield _seed_for(
            random.choice(suitable), len(models), partial(quiet_seed, case=case), random
        )


def _lasting_seeds(models: Sequence[Model], first_seed: int) -> Iterator[int]:
    """Start with the model that claims most and is largest, since it has the most ways to split."""
    random = Random(f"lasting {first_seed}")
    claims = {
        index: (len(model.faults.lasting), len(model.servers()))
        for index, model in enumerate(models)
        if _has_lasting_faults(model)
    }
    for case in count() if claims else ():
        index = max(claims, key=lambda each: claims[each])
        if case >= 2 * claims[index][0]:
            index = random.choice(list(claims))
        yield _seed_for(index, len(models), partial(lasting_seed, case=case), random)


def may_lose_minority(model: Model) -> bool:
    """Whether a model allows partitions, and requires progress while some servers stay down."""
    faults = model.faults
    has_spares = faults.tolerated_failures > 0 or changes_membership(model)
    has_faults = faults.loses_messages and faults.allows(Link, Restart)
    return has_spares and has_faults and _requires_progress(model) and len(model.servers()) > 2


def majority_seeds(
    models: Sequence[Model], runs: int | None, seconds: float, first_seed: int = 0
) -> Iterator[int]:
    """Yield the seeds of runs that leave a bare majority. The limits are those of `GuidedSeeds`."""
    first_root = Random(f"majorities {first_seed}").randrange(BRANCH_BASE)
    seeds = map(majority_seed, count(first_root))
    return _suitable_seeds(seeds, models, may_lose_minority, _run_numbers(runs, seconds))


def may_misjudge(model: Model) -> bool:
    """Whether a model's failure detector makes mistakes."""
    return can_be_wrong(model.faults.detector)


def mistake_seeds(
    models: Sequence[Model], runs: int | None, seconds: float, first_seed: int = 0
) -> Iterator[int]:
    """Yield more random seeds for a detector that errs. The limits are those of `GuidedSeeds`."""
    seeds = count(Random(f"mistakes {first_seed}").randrange(BRANCH_BASE))
    return _suitable_seeds(seeds, models, may_misjudge, _run_numbers(runs, seconds))


def _seed_for(index: int, model_count: int, seed_of: Callable[[int], int], random: Random) -> int:
    """Return a seed with a random root that selects the model at `index`."""
    seeds = map(seed_of, count(random.randrange(BRANCH_BASE)))
    return next(seed for seed in seeds if seed % model_count == index)


def _taking_turns(run_numbers: Iterator[int], *sources: Iterator[int]) -> Iterator[int]:
    """For each run, yield a seed from the next source. Each source is either empty or endless."""
    turns = deque(sources)
    for _ in run_numbers:
        while turns and (seed := next(turns[0], None)) is None:
            turns.popleft()
        if not turns or seed is None:
            return
        turns.rotate(-1)
        yield seed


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
