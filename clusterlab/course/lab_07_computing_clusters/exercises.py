"""Exercises for lab 07: reassigning a failed worker's tasks, and running backup tasks."""

from collections.abc import Callable, Iterator, Mapping
from itertools import product
from typing import Any

from clusterlab.core.network import Network
from clusterlab.core.node import Deliver, Fire
from clusterlab.exercises.assertions import has, same
from clusterlab.exercises.demo import Demo
from clusterlab.exercises.exercise import Answer, Exercise
from clusterlab.exercises.searches import ModelCheck
from clusterlab.exercises.unit_tests import (
    GeneratedTests,
    MethodTest,
    UnitTest,
    after_searches,
    in_every_case,
    in_every_order,
    prepared_node,
)
from clusterlab.experiments.computing.models import job_model, small_job
from clusterlab.protocols.computing import JobClient, JobLeader, computing_cluster
from clusterlab.protocols.computing.leader import Silence
from clusterlab.protocols.computing.messages import Fetched
from clusterlab.protocols.load_balancing import Work

WORKERS = ("n2", "n10", "n1", "n3")
"""The workers, deliberately out of order, to catch answers that assume they are sorted."""
COUNTS = {6: (("be", 2), ("to", 1)), 7: (("to", 1),), 8: (("be", 1), ("or", 1)), 9: ()}
"""The word counts for each piece of a second job.

The piece numbers are chosen so that a `set` of them doesn't iterate in sorted order. The last
piece has no words.
"""
MODEL_DESCRIPTION = (
    "every interleaving of two workers and two pieces, with one crash and one slow worker"
)


def _results(*pieces: int) -> tuple[Deliver, ...]:
    return tuple(
        Deliver("n1", Fetched(piece, COUNTS.get(piece, (("old", 9),)))) for piece in pieces
    )


def _leader(
    doing: Mapping[str, int],
    kept: Mapping[int, str],
    missing: set[int] | None = None,
    total: Mapping[str, int] | None = None,
) -> Callable[[Answer], Any]:
    """Return a factory for a leader in the middle of its second job, which has pieces 6 to 9."""
    jobs = [Deliver("c1", Work(n, "c1", ("text",) * pieces)) for n, pieces in ((1, 5), (2, 4))]
    return prepared_node(
        lambda answer: answer("leader", workers=WORKERS, backup_tasks=1),
        [jobs[0], *_results(1, 2, 3, 4, 5), jobs[1]],
        missing=set(COUNTS) if missing is None else missing,
        doing=doing,
        kept=kept,
        total=total or {},
    )


EVENT_LABELS = {
    Fetched: "the counts for piece {m.piece} from {src}",
    Silence: "a timeout for {m.worker}",
}

# --- lost tasks and duplicate results ------------------------------------------------------------


def _every_loss() -> Iterator[UnitTest]:
    """Yield tests in which a worker times out, with various running and completed tasks."""
    doing = dict(zip(WORKERS, (9, 9, 5, 9), strict=True))
    for finished in product((None, *WORKERS[:3]), repeat=3):
        kept = {piece: owner for piece, owner in zip((6, 7, 8), finished, strict=True) if owner}
        for worker in WORKERS[:3]:
            node, events = _leader(doing, kept), (Fire(Silence(worker)),)
            explanation = "The other workers' tasks and results are not affected."
            yield UnitTest(
                REASSIGNMENT_RULE, node, events, same("kept", "doing"), explanation, EVENT_LABELS
            )


REASSIGNMENT_RULE = "only the failed worker's tasks and results are discarded"


def _endless_jobs() -> JobClient:
    return JobClient("user", job="to be or not to be " * 10, repeat=True, timeout_ms=10_000)


def _retry_demo(answer: Answer) -> Demo:
    return Demo(
        computing_cluster(4, word_ms=(80, 120), pieces=12, leader=answer),
        [_endless_jobs()],
        network=Network(delay_ms=(10, 20)),
        invitation="Crash a worker halfway through a job. Does the leader's count of finished "
        "tasks drop a second later? Does the job still finish with only one worker left?",
    )


RETRY = Exercise(
    name="07/retry",
    base=JobLeader,
    methods=("reassign_work", "add_counts"),
    demo=_retry_demo,
    source="Dean and Ghemawat 2004, section 3.3",
    tests=(
        UnitTest(
            "a failed worker's task becomes available to other workers",
            _leader({"n1": 8, "n2": 9, "n3": 7, "n10": 6}, {}),
            (Fire(Silence("n1")),),
            (has(doing={"n2": 9, "n3": 7, "n10": 6}),),
            "A piece can be reassigned only after it is removed from `self.doing`.",
            EVENT_LABELS,
        ),
    ),
    checks=(
        ModelCheck(
            MODEL_DESCRIPTION,
            lambda answer: job_model(small_job(answer)),
            no_progress_hint="A piece is done only when its counts have been added to the total.",
        ),
        after_searches(
            UnitTest(
                "a piece's counts are added to the total",
                _leader({}, {6: "n1", 7: "n2"}, {6, 7}, {"be": 1}),
                _results(6),
                same("total", "missing"),
                "Add the counts to `self.total` and remove the piece from `self.missing`.",
                EVENT_LABELS,
            )
        ),
        in_every_case(
            "each piece is counted once, even if its result arrives several times",
            _leader({}, {}),
            lambda: in_every_order(_results(6, 8, 7, 4), 3, same("total", "missing")),
            "A slow worker may still send its result after another worker has finished the same "
            "piece.",
            EVENT_LABELS,
        ),
        after_searches(
            UnitTest(
                "a piece without words is finished like any other",
                _leader({}, {}),
                _results(9),
                same("total", "missing"),
                event_descriptions=EVENT_LABELS,
            )
        ),
        GeneratedTests(REASSIGNMENT_RULE, _every_loss),
    ),
)

# --- backup tasks --------------------------------------------------------------------------------

PICK_RULE = "an idle worker gets an unassigned piece, or a backup task if all pieces are assigned"


def _pick_test(doing: Mapping[str, int], kept: Mapping[int, str]) -> MethodTest:
    """Return a test of `pick` with these running and completed tasks."""
    explanation = (
        "Pick the lowest-numbered unassigned piece. If there is none, pick the lowest-numbered "
        "piece that only one worker is running. Skip pieces that have two workers, are finished "
        "or belong to an earlier job."
    )
    return MethodTest(PICK_RULE, _leader(doing, kept), "pick", (), explanation)


def _pick_tests() -> Iterator[MethodTest]:
    """Yield a test for each state of three workers and four pieces."""
    for finished in product((False, True), repeat=4):
        kept = {piece: "n3" for piece, is_done in zip(COUNTS, finished, strict=True) if is_done}
        for pieces in product((None, 5, 6, 7), repeat=3):
            doing = {owner: piece for owner, piece in zip(WORKERS, pieces, strict=False) if piece}
            yield _pick_test(doing, kept)


def _backup_demo(answer: Answer) -> Demo:
    return Demo(
        computing_cluster(4, word_ms=(80, 120), pieces=6, speeds=(0.1,), leader=answer),
        [_endless_jobs()],
        network=Network(delay_ms=(10, 20)),
        invitation="n1 is ten times slower than the other workers. Watch an idle worker back up "
        "its task near the end of the job. Then crash n1. Do the jobs get any slower?",
    )


BACKUP_TASKS = Exercise(
    name="07/copies",
    base=JobLeader,
    methods=("pick",),
    demo=_backup_demo,
    source="Dean and Ghemawat 2004, section 3.6",
    tests=(
        _pick_test({"n1": 6}, {}),
        _pick_test({"n1": 8, "n2": 9}, {6: "n3", 7: "n1"}),
        _pick_test(
            {"n1": 5, "n2": 6}, {7: "n3", 8: "n3", 9: "n3"}
        ),  # piece 5 is from the first job
    ),
    checks=(
        ModelCheck(
            MODEL_DESCRIPTION,
            lambda answer: job_model(small_job(answer)),
            no_progress_hint="Every unfinished piece must eventually be assigned to a worker.",
        ),
        GeneratedTests(PICK_RULE, _pick_tests),
    ),
)

EXERCISES = (RETRY, BACKUP_TASKS)
