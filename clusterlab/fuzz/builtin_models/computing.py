"""The checks of computing clusters: all-reduce, checkpoints, batch scheduling and word counts."""

from functools import partial
from typing import Any

from clusterlab.check.global_state import GlobalState
from clusterlab.check.invariants.clients import HISTORY, history
from clusterlab.check.model.model import Model
from clusterlab.check.preconditions import HAS_SUCCESSFUL_OPERATION
from clusterlab.check.properties import PredicateResult, always, always_step, eventually
from clusterlab.core.node import Message, Node, NodeId
from clusterlab.fuzz.builtin_models import Models, target
from clusterlab.fuzz.builtin_models.variations import also
from clusterlab.fuzz.builtin_models.workloads import CONVERGENCE_MS, SERVICE_RECOVERS
from clusterlab.protocols.computing import JobClient, JobLeader, computing_cluster
from clusterlab.protocols.computing.all_reduce import Member, Ring, Star, Tree
from clusterlab.protocols.computing.batch import Job, Machine, Scheduler
from clusterlab.protocols.computing.checkpoints import Checkpointed
from clusterlab.protocols.computing.policies import (
    Backfill,
    FairShare,
    FirstCome,
    Submitter,
    batch_cluster,
)
from clusterlab.protocols.computing.word_count import count_words
from clusterlab.protocols.computing.worker import Worker
from clusterlab.protocols.load_balancing import Visit

ROUNDS = 20


@always("RightSums", reads=("sums", "round"))
def SUMS_ARE_CORRECT(state: GlobalState) -> PredicateResult:
    members = state.having("sums", "vector")
    for member in members:
        completed_rounds = member.round - 1  # each round adds every member's numbers once more
        sums = tuple(
            completed_rounds * sum(column)
            for column in zip(*(m.vector for m in members), strict=True)
        )
        if member.sums and member.sums != sums:
            return (
                f"{member.id} computed {member.sums} in round {completed_rounds}, but the correct "
                f"sums are {sums}"
            )
    return True


@eventually("EveryRoundEnds", within_ms=4 * CONVERGENCE_MS)
def ALL_ROUNDS_FINISH(state: GlobalState) -> PredicateResult:
    rounds = {member.id: member.round for member in state.having("sums", "vector")}
    behind = [name for name, number in rounds.items() if number <= ROUNDS]
    return (
        (
            f"these members have not finished: {', '.join(behind)} (the slowest is in round "
            f"{min(rounds.values())})"
        )
        if behind
        else True
    )


@target("all-reduce", Member, Ring, Tree, Star, sizes=(4,))
def all_reduce_models(node: type[Any], size: int) -> Models:
    """Every member computes the correct sums. Assumes restarts keep the disk."""
    options: dict[str, Any] = {"rounds": ROUNDS, "compute_ms": (20, 100), "timeout_ms": 100}
    return tuple(
        Model(
            partial(node.group, size, ms_per_value=ms_per_value, **options),
            properties=(SUMS_ARE_CORRECT, ALL_ROUNDS_FINISH),
        )
        for ms_per_value in (0, 0.5)  # a fast and a slow network card
    )


# --- jobs that save their state ------------------------------------------------------------------

CHECKPOINTS_ARE_KEPT = always_step(
    "WhatIsSavedStays", lambda before, after: after.saved_ms >= before.saved_ms, across_crashes=True
)


@eventually("JobsGetOn", within_ms=CONVERGENCE_MS)
def JOBS_MAKE_PROGRESS(state: GlobalState) -> PredicateResult:
    return all(job.saved_ms >= CONVERGENCE_MS / 5 for job in state.having("saved_ms"))


def _checkpointed_jobs(node: type[Any], count: int) -> list[Node]:
    return [node(f"job{number}", every_ms=100, save_ms=50) for number in range(1, count + 1)]


@target("checkpoints", Checkpointed)
def checkpoint_model(node: type[Any], size: int) -> Model:
    """A job never loses checkpointed progress."""
    return Model(
        partial(_checkpointed_jobs, node, size),
        properties=(CHECKPOINTS_ARE_KEPT, JOBS_MAKE_PROGRESS),
    )


# --- a queue of jobs -----------------------------------------------------------------------------

JOBS = (
    *(Job(1, 3, 200, 300, "ann"), Job(2, 3, 200, 200, "bob"), Job(3, 1, 400, 800, "ann")),
    *(Job(4, 2, 100, 100, "ann"), Job(5, 4, 100, 150, "bob"), Job(6, 1, 50, 50, "eve")),
)


@eventually("EveryJobEnds", within_ms=2 * CONVERGENCE_MS)
def ALL_JOBS_FINISH(state: GlobalState) -> PredicateResult:
    for scheduler in state.having("ended", "runs"):
        unfinished = {job.number for job in JOBS} - scheduler.ended.keys()
        if unfinished:
            return f"these jobs have not finished: {', '.join(map(str, sorted(unfinished)))}"
    return True


@always("NoJobAfterItsEnd", reads=("ended", "runs"))
def NO_JOB_RUNS_AGAIN(state: GlobalState) -> PredicateResult:
    for scheduler in state.having("ended", "runs"):
        rerun = {run.job.number for run in scheduler.runs.values()} & scheduler.ended.keys()
        if rerun:
            return f"job {min(rerun)} has finished, but was assigned machines again"
    return True


@target("batch", Scheduler, FirstCome, Backfill, FairShare, sizes=(4,), roles=(Machine, Submitter))
def batch_model(node: type[Any], size: int) -> Model:
    """Every job eventually finishes, even one that needs all machines."""
    submissions: tuple[tuple[NodeId, Message], ...] = tuple(("users", job) for job in JOBS)
    nodes = partial(batch_cluster, size, node, failure_timeout_ms=600)
    return Model(
        nodes,
        clients=(Submitter("users", retry_ms=200),),
        invoke=submissions,
        invoke_again=True,
        properties=(NO_JOB_RUNS_AGAIN, ALL_JOBS_FINISH),
    )


# --- jobs that are split into tasks --------------------------------------------------------------

TEXTS = ("to be or not to be", "a rose is a rose is a rose", "no news is good news")


@always("RightCounts", ghost=HISTORY, reads=(), preconditions=(HAS_SUCCESSFUL_OPERATION,))
def COUNTS_ARE_CORRECT(state: GlobalState) -> PredicateResult:
    """Every word count that a client receives is correct."""
    for op in history(state.ghost).ok():
        if op.value != count_words(op.call.key):  # type: ignore[attr-defined]
            return f"{op.client}'s {op.call!r} returned the wrong counts: {op.value}"
    return True


@target("jobs", JobLeader, variants=also(prepare_ms=20), roles=(Worker, JobClient))
def word_count_models(node: type[Any], size: int) -> Models:
    """Every word-count job returns the correct result."""
    visits = tuple((f"c{n}", Visit(text)) for n, text in enumerate(TEXTS, 1))
    return tuple(
        Model(
            partial(
                computing_cluster,
                size,
                word_ms=(5, 40),
                leader=node,
                pieces=4,
                backup_tasks=backup_tasks,
                failure_timeout_ms=400,
            ),
            clients=[JobClient(f"c{n}", timeout_ms=1_000, attempts=9) for n in (1, 2, 3)],
            invoke=visits,
            invoke_again=True,
            properties=(COUNTS_ARE_CORRECT, SERVICE_RECOVERS),
        )
        for backup_tasks in (False, True)
    )
