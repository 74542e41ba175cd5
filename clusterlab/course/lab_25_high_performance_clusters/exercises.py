"""Exercises for lab 25: a ring all-reduce that tolerates a straggler, and backfill scheduling."""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from functools import partial
from itertools import cycle, product
from random import Random
from typing import Any

from clusterlab.check.model.faults import Faults
from clusterlab.check.model.model import Model
from clusterlab.check.properties import always_step
from clusterlab.core.network import Network
from clusterlab.core.node import Deliver, Fire, NodeId, Start
from clusterlab.exercises.assertions import has, sends
from clusterlab.exercises.demo import Demo
from clusterlab.exercises.exercise import Answer, Exercise
from clusterlab.exercises.searches import FuzzCheck, ModelCheck
from clusterlab.exercises.unit_tests import GeneratedTests, MethodTest, UnitTest, prepared_node
from clusterlab.experiments.computing.coupled_models import ROUNDS, ring_model, small_ring
from clusterlab.fuzz.builtin_models.computing import ALL_JOBS_FINISH, JOBS, all_reduce_models
from clusterlab.protocols.computing.all_reduce import Computed, Part, Ring
from clusterlab.protocols.computing.batch import Job, Run, Submitter
from clusterlab.protocols.computing.policies import Backfill, batch_cluster

# --- ring all-reduce -----------------------------------------------------------------------------


def _member_n2(members: int = 4, numbers: int = 4) -> Any:
    """Return a factory for member n2 of a ring, just after it has computed its numbers."""
    return prepared_node(
        lambda answer: answer.group(members, vector_size=numbers, rounds=2)[1],
        [Start(), Fire(Computed())],
    )


def _ring_demo(answer: Answer) -> Demo:
    return Demo(
        answer.group(4, compute_ms=(200, 600), timeout_ms=3_000, rounds=None),
        network=Network(delay_ms=(400, 600)),
        speed=1,
        invitation="Watch the chunks fill up. Then right-click a member and pause it. How many "
        "more steps can each of the others take? Resume it, or crash and restart a member, and "
        "check that the round still finishes.",
    )


LAST_STEP = 4
"""The last step of a round with three members."""


def _ring_of_three(answer: Answer) -> Model:
    model = ring_model(small_ring(answer))
    bounds = replace(
        model.bounds,
        constraint=lambda member: member.step <= LAST_STEP and member.round <= ROUNDS + 1,
        states_max=20_000,
    )
    return replace(model, bounds=bounds)


RING = Exercise(
    name="25/ring",
    base=Ring,
    methods=("process_buffer", "process_chunk"),
    demo=_ring_demo,
    source="Patarasuk and Yuan 2009, section 4",
    tests=(
        UnitTest(
            "a received chunk is added to the member's own chunk, and the sum is sent to the "
            "next member in the ring",
            _member_n2(),
            (Deliver("n1", Part(1, 0, (1,))),),
            (sends("n3", Part(1, 1, (3,))),),
            "In step 0, n1 sends chunk 0, and n2's value for that chunk is 2.",
        ),
        UnitTest(
            "a chunk that arrives early is processed when its step comes",
            _member_n2(),
            (Deliver("n1", Part(1, 1, (10,))), Deliver("n1", Part(1, 0, (1,)))),
            (sends("n3", Part(1, 1, (3,))), sends("n3", Part(1, 2, (18,)))),
            "In step 1, n1 sends chunk 3, and n2's value for that chunk is 8.",
        ),
        UnitTest(
            "a chunk can be empty",
            _member_n2(numbers=2),
            (Deliver("n1", Part(1, 0, ())),),
            (sends("n3", Part(1, 1, ())),),
            "Splitting two numbers into four chunks leaves two chunks empty.",
        ),
        UnitTest(
            "a sum can be zero",
            _member_n2(members=2, numbers=2),
            (Deliver("n1", Part(1, 0, (-2,))), Deliver("n1", Part(1, 1, (0,)))),
            (has(sums=(0, 0)),),
            "n2's value for chunk 0 is 2.",
        ),
        UnitTest(
            "a chunk for the next round is kept until that round starts",
            _member_n2(members=2, numbers=2),
            (
                *(Deliver("n1", Part(2, 0, (2,))), Deliver("n1", Part(1, 0, (1,)))),
                *(Deliver("n1", Part(1, 1, (6,))), Fire(Computed())),
            ),
            (sends("n1", Part(2, 1, (6,))),),
            "n1 is faster and has already started round 2.",
        ),
    ),
    checks=(
        ModelCheck(
            "every interleaving of three members over two rounds",
            _ring_of_three,
            no_progress_hint="A round is over after 2 × (members - 1) steps. Then call "
            "`self.finish_round` with all the numbers.",
            # Without this bound, an answer that never ends a round would run forever.
        ),
        FuzzCheck(
            "random faults with five members that crash and restart",
            lambda answer: all_reduce_models(answer, 5)[0],
            range(4),
        ),
    ),
)

# --- backfill scheduling -------------------------------------------------------------------------

MACHINES = tuple(f"n{number}" for number in range(1, 7))
NOW_MS = 100
BACKFILL_RULE = (
    "a job starts only if it is first in the queue or doesn't delay the job that is first"
)


def _pick_test(
    running: Sequence[tuple[int, int]], waiting: Sequence[tuple[int, int]]
) -> MethodTest:
    """Build a test of which job starts next. Each job is a (machine count, duration in ms) pair."""
    runs, busy = {}, dict[NodeId, int]()
    for number, (count, until_ms) in enumerate(running, 1):
        assigned = [machine for machine in MACHINES if machine not in busy][:count]
        busy |= dict.fromkeys(assigned, number)
        runs[number] = Run(Job(90 + number, count, until_ms), tuple(assigned), NOW_MS + until_ms)
    # Users request more time than their jobs need, but the third job sets no limit.
    line = [
        Job(number, count, ms) if number == 3 else Job(number, count, ms // 3, ms)
        for number, (count, ms) in enumerate(waiting, 1)
    ]
    fields: dict[str, Any] = {"runs": runs, "busy": busy, "waiting": line, "numbered": len(runs)}
    make = prepared_node(
        lambda answer: answer("scheduler", machines=MACHINES), (), NOW_MS, **fields
    )
    explanation = (
        "Start the first job in the queue if it fits. Otherwise, start the next job that fits "
        "without delaying the first job. Such a job either ends before the first job's reserved "
        "start time or leaves enough machines free for the first job."
    )
    free = len(MACHINES) - len(busy)
    facts = [f"at {NOW_MS} ms, {free} of 6 machines {'is' if free == 1 else 'are'} free"]
    facts += [f"{count} more will be free at {NOW_MS + until_ms} ms" for count, until_ms in running]
    facts += [f"job {n} needs {size} for up to {ms} ms" for n, (size, ms) in enumerate(waiting, 1)]
    return MethodTest(BACKFILL_RULE, make, "pick", (), explanation, "; ".join(facts), at_ms=NOW_MS)


def _pick_tests() -> Iterator[MethodTest]:
    """Yield tests for several combinations of running jobs and three queued jobs.

    The last tests range from an idle cluster to a full one, and from an empty queue to a long one.
    """
    runs: tuple[tuple[tuple[int, int], ...], ...]
    runs = (((4, 100),), ((3, 100), (2, 200)), ((2, 200), (2, 100)), ((1, 100), (4, 300)))
    jobs = ((1, 50), (1, 100), (1, 250), (2, 100), (2, 250), (3, 100))
    for running, first, others in product(runs, (1, 3, 4, 5, 6), product(jobs, repeat=2)):
        yield _pick_test(running, ((first, 100), *others))
    for running in ((), ((6, 100),), *runs):
        for length in range(7):
            yield _pick_test(running, [(6, 100)] * length)
            yield _pick_test(running, [*[(6, 100)] * length, (1, 50)])


def _reserved_ms(scheduler: Any) -> float:
    """Return the earliest time (ms) at which enough machines are free for the first queued job."""
    free = [machine for machine in scheduler.machines if machine not in scheduler.busy]
    left = len(free) - scheduler.waiting[0].machines
    if left >= 0:
        return 0.0
    for number, run in sorted(scheduler.runs.items(), key=lambda item: item[1].until_ms):
        left += [*scheduler.busy.values()].count(number)
        if left >= 0:
            return float(run.until_ms)
    return float("inf")


def _keeps_reservation(before: Any, after: Any) -> bool | str:
    if after.id != "scheduler" or not before.waiting or not after.waiting:
        return True
    first = after.waiting[0]
    if first != before.waiting[0] or _reserved_ms(after) <= _reserved_ms(before):
        return True
    return (
        f"Job {first.number} is first in the queue and could have started at "
        f"{_reserved_ms(before):.0f} ms, but now it has to wait until {_reserved_ms(after):.0f} ms"
    )


RESERVATION_IS_KEPT = always_step("TheFirstIsNotDelayed", _keeps_reservation)


def _users(_: tuple[NodeId, ...], seed: int) -> list[Any]:
    """Create a client that submits six fixed jobs and twenty random ones."""
    random = Random(seed)
    jobs = [(random.randint(0, 500), job) for job in JOBS]
    for number in range(10, 30):
        for_ms = random.choice((50, 100, 300))
        job = Job(number, random.choice((1, 1, 2, 3, 4)), for_ms, for_ms * random.choice((1, 2)))
        jobs.append((random.randint(0, 2_000), job))
    return [Submitter("users", jobs=tuple(jobs))]


def _queue_model(answer: Answer) -> Model:
    return Model(
        partial(batch_cluster, 4, answer, failure_timeout_ms=None),
        clients=_users,
        properties=(RESERVATION_IS_KEPT, ALL_JOBS_FINISH),
        faults=Faults(links="reliable", failures="none", clock_ratio=1.0),
    )


def _backfill_demo(answer: Answer) -> Demo:
    sizes = cycle(((3, 4_000), (4, 1_500), (1, 1_500), (1, 5_000)))
    jobs = tuple(
        (3_000 * (n // 4 * 4) + 200 * (n % 4), Job(n + 1, *next(sizes))) for n in range(100)
    )
    return Demo(
        batch_cluster(4, answer),
        [Submitter("users", jobs=jobs)],
        speed=1,
        invitation="Four jobs arrive every 12 seconds, for five minutes. On the scheduler's "
        "card, watch the third job start before the second, while the fourth waits although a "
        "machine is free. Then crash a machine. What happens to the jobs that need all four?",
    )


BACKFILL = Exercise(
    name="25/backfill",
    base=Backfill,
    methods=("pick",),
    demo=_backfill_demo,
    source="Lifka 1995, The ANL/IBM SP Scheduling System",
    tests=(
        _pick_test([(4, 100)], [(2, 100), (1, 50)]),
        _pick_test([(4, 100)], [(5, 100), (1, 100)]),
        _pick_test([(4, 100)], [(5, 100), (2, 400), (2, 80)]),
        _pick_test([(4, 100)], [(5, 100), (2, 250)]),
    ),
    checks=(
        GeneratedTests(BACKFILL_RULE, _pick_tests),
        FuzzCheck("queues of 26 jobs on a reliable network", _queue_model, range(6)),
    ),
)

EXERCISES = (RING, BACKFILL)
