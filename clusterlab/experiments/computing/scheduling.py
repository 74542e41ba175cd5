"""Batch scheduling policies: gang scheduling, backfill and fair share."""

from collections.abc import Callable, Iterable, Sequence
from random import Random
from statistics import fmean
from typing import TypeAlias

from clusterlab.core.cluster import BaseCluster
from clusterlab.core.display.tables import Metrics
from clusterlab.experiments.base import Check, Comparison, Experiment, RunContext
from clusterlab.experiments.computing.coupled_models import NO_DEADLOCK, gangs
from clusterlab.experiments.load_balancing.service import NEAR
from clusterlab.protocols.computing import policies
from clusterlab.protocols.computing.batch import Job, Scheduler, Submitter

Jobs: TypeAlias = tuple[tuple[int, Job], ...]
"""Pairs of a submission time (ms) and a job."""


class SchedulerRun(Experiment):
    """Run one scheduler on a stream of jobs.

    Args:
        name: The run's name in tables and progress lines.
        scheduler: The scheduler's class.
        machines: The number of machines.
        jobs: A function that generates the jobs. Every scheduler in a comparison gets the same
            jobs.
        limit_ms: How long to wait for the jobs to finish.
    """

    network = NEAR

    def __init__(
        self,
        name: str,
        scheduler: type[Scheduler],
        machines: int,
        jobs: Callable[[Random], Jobs],
        limit_ms: float = 60_000,
    ) -> None:
        self.name, self.machines = name, machines
        self.jobs, self.limit_ms = jobs, limit_ms
        self.group = policies.batch_cluster(machines, scheduler)

    def script(self, cluster: BaseCluster, context: RunContext) -> None:
        jobs = self.jobs(context.random)
        cluster.add_client(Submitter("users", jobs=jobs))
        begun_ms = cluster.now_ms
        while len(cluster.history.ok()) < len(jobs) and cluster.now_ms < begun_ms + self.limit_ms:
            cluster.run(100)
        done = cluster.history.ok()
        self.done = len(done)
        worked = sum(op.call.machines * op.call.for_ms for op in done)  # type: ignore[attr-defined]
        first = min((op.invoked_ms for op in cluster.history), default=0.0)
        last = max((op.returned_ms or 0.0 for op in done), default=cluster.now_ms)
        last = last if self.done == len(jobs) else cluster.now_ms
        self.busy = worked / self.machines / max(1.0, last - first)
        self.waits_s = {
            op.call.number: ((op.latency_ms or 0.0) - op.call.for_ms) / 1000  # type: ignore[attr-defined]
            for op in done
        }
        self.wait_s = fmean(self.waits_s.values()) if done else 0.0
        context.say(f"{self.done} of {len(jobs)} jobs finished, at {self.busy:.0%} utilization")

    def figures(self, cluster: BaseCluster) -> Metrics:
        return {
            "jobs done": self.done,
            "utilization (%)": round(100 * self.busy),
            "mean wait (s)": round(self.wait_s, 2) if self.done else None,
        }


class GangScheduling(Comparison):
    """Compare incremental and all-or-nothing allocation when two jobs each need 3 of 4 machines."""

    name = "gang-scheduling"
    models = (gangs(policies.FirstCome), gangs(policies.OneByOne, breaks=NO_DEADLOCK))

    def parts(self) -> Sequence[SchedulerRun]:
        ms = 1_000 if self.live else 400
        jobs = ((0, Job(1, 4, ms)), (100, Job(2, 3, ms)), (150, Job(3, 3, ms)))
        return [
            SchedulerRun(name, kind, 4, lambda _: jobs, limit_ms=10 * ms)
            for name, kind in (
                ("one machine at a time", policies.OneByOne),
                ("gang scheduling", policies.FirstCome),
            )
        ]

    def compare(self) -> Iterable[Check]:
        single, whole = self.runs
        yield Check(
            "partial allocations deadlock", single.done == 1, f"{single.done} of 3 jobs finished"
        )
        yield Check(
            "gang scheduling avoids the deadlock",
            whole.done == 3,
            f"{whole.done} of 3 jobs finished",
        )


def mixed_jobs(random: Random) -> Jobs:
    """Generate many small jobs and a few wide jobs. Most jobs overestimate their running time."""
    jobs = []
    at_ms = 0.0
    for number in range(1, 81):
        machines = random.choice((1, 1, 2, 2, 4, 4, 10, 14))
        for_ms = random.randint(100, 1_000)
        limit_ms = round(for_ms * random.choice((1, 1.2, 2)))
        jobs.append((round(at_ms), Job(number, machines, for_ms, limit_ms)))
        at_ms += random.expovariate(1 / 130)
    return tuple(jobs)


def few_jobs(_: Random) -> Jobs:
    """Return jobs for a live four-machine run, in which small jobs can overtake a wide job."""
    sizes = ((3, 2_000), (4, 1_000), (1, 800), (1, 800))
    return tuple((100 * n, Job(n, size, ms)) for n, (size, ms) in enumerate(sizes, 1))


class WaitTimeRun(SchedulerRun):
    """A run that measures wait times separately for small jobs and wide jobs.

    A job is wide if it needs at least half of the machines.
    """

    def script(self, cluster: BaseCluster, context: RunContext) -> None:
        super().script(cluster, context)
        waits: dict[bool, list[float]] = {True: [], False: []}
        for op in cluster.history.ok():
            is_wide = 2 * op.call.machines >= self.machines  # type: ignore[attr-defined]
            waits[is_wide].append(self.waits_s[op.call.number])  # type: ignore[attr-defined]
        self.small_s, self.wide_s = fmean(waits[False]), fmean(waits[True])

    def figures(self, cluster: BaseCluster) -> Metrics:
        return {
            "utilization (%)": round(100 * self.busy),
            "mean wait, small jobs (s)": round(self.small_s, 2),
            "mean wait, wide jobs (s)": round(self.wide_s, 2),
        }


class BackfillScheduling(Comparison):
    """Schedule 80 jobs on 16 machines, in arrival order and with backfill."""

    name = "backfill"

    def parts(self) -> Sequence[WaitTimeRun]:
        size, jobs = (4, few_jobs) if self.live else (16, mixed_jobs)
        return [
            WaitTimeRun("first come, first served", policies.FirstCome, size, jobs),
            WaitTimeRun("with backfill", policies.Backfill, size, jobs),
        ]

    def compare(self) -> Iterable[Check]:
        plain, filled = self.runs
        detail = (
            f"{plain.small_s:.2f} s on average without backfill, {filled.small_s:.2f} s with it"
        )
        yield Check("small jobs wait less", filled.small_s < 0.6 * plain.small_s, detail)
        detail = f"{plain.wide_s:.2f} s on average without backfill, {filled.wide_s:.2f} s with it"
        yield Check(
            "wide jobs wait about as long as without backfill",
            filled.wide_s < 1.4 * plain.wide_s,
            detail,
        )
        detail = f"{plain.busy:.0%} without backfill, {filled.busy:.0%} with it"
        yield Check("utilization doesn't drop", filled.busy > 0.95 * plain.busy, detail)


LATE = 99
"""The number of Bob's job, which is submitted last."""


def unequal_users_jobs(random: Random) -> Jobs:
    """Generate forty jobs from Ann, followed a moment later by one from Bob."""
    anns_jobs = ((n, Job(n, 1, random.randint(200, 400), 400, "ann")) for n in range(1, 41))
    return (*anns_jobs, (100, Job(LATE, 1, 200, 200, "bob")))


class FairShareScheduling(Comparison):
    """Compare arrival order with fair-share scheduling when one user submits forty jobs."""

    name = "fair-share"
    compared = (
        SchedulerRun("arrival order", policies.Backfill, 4, unequal_users_jobs),
        SchedulerRun("fair share", policies.FairShare, 4, unequal_users_jobs),
    )

    def compare(self) -> Iterable[Check]:
        plain, fair = (run.waits_s.get(LATE, 60.0) for run in self.runs)
        detail = f"Bob waits {plain:.2f} s in arrival order and {fair:.2f} s with fair share"
        yield Check(
            "with fair share, Bob waits for one job instead of forty", fair < 0.6 < plain, detail
        )
