"""Batch scheduling policies, which decide which queued job starts next.

| Class | Policy |
|---|---|
| `FirstCome` | Start the first job in the queue when it fits. All other jobs wait. |
| `Backfill` | Also let later jobs start early, if they don't delay the first job. |
| `FairShare` | Backfill, with the queue sorted by each owner's past usage. |
| `OneByOne` | Allocate machines one at a time, which can deadlock gang jobs. |

`Backfill` is EASY backfilling (Lifka, "The ANL/IBM SP Scheduling System", 1995). Slurm also
backfills by default. Backfilling relies on the declared time limits, so a job with an inflated
limit waits longer.

>>> from clusterlab.sim import Simulation
>>> cluster = Simulation(batch_cluster(3, Backfill))
>>> long, wide, short = Job(1, 2, 300), Job(2, 3, 100), Job(3, 1, 200)
>>> cluster.add_client(Submitter("users", jobs=((0, long), (10, wide), (20, short))))
>>> cluster.run(1_000)
>>> [job.call.number for job in sorted(cluster.history.ok(), key=lambda job: job.returned_ms)]
[3, 1, 2]
"""

import math
from typing import Any

from clusterlab.core.node import Node, NodeId, durable
from clusterlab.protocols.computing.batch import Job, Machine, MachineReport, Scheduler, Submitter

__all__ = ["Backfill", "FairShare", "FirstCome", "Job", "OneByOne", "Submitter", "batch_cluster"]


class FirstCome(Scheduler):
    """First come, first served."""

    def pick(self) -> Job | None:
        """Pick the first job in the queue if enough machines are free."""
        first = next(iter(self.job_queue()), None)
        return first if first and first.machines <= len(self.free_machines()) else None


class Backfill(Scheduler):
    """Uses small jobs to fill the gaps while the first job in the queue waits for machines."""

    def pick(self) -> Job | None:
        """Pick the first job in the queue if enough machines are free.

        Otherwise, pick the next job that fits and won't delay the first job.
        """
        queue, free = self.job_queue(), len(self.free_machines())
        if not queue or queue[0].machines <= free:
            return queue[0] if queue else None
        start_ms, spare = self.reservation_for(queue[0])
        for job in queue[1:]:
            ends_in_time = self.now_ms + job.time_limit_ms <= start_ms
            if job.machines <= free and (ends_in_time or job.machines <= spare):
                return job
        return None

    def reservation_for(self, job: Job) -> tuple[float, int]:
        """Return the job's latest start time, and the number of machines to spare at that time."""
        free, start_ms = len(self.free_machines()), math.inf
        for number, run in sorted(self.runs.items(), key=lambda item: item[1].until_ms):
            if free < job.machines:
                free, start_ms = free + [*self.busy.values()].count(number), run.until_ms
        return (start_ms, free - job.machines) if free >= job.machines else (math.inf, 0)


class FairShare(Backfill):
    """Backfill scheduling that favors the users who have used the cluster least."""

    used: dict[str, int] = durable({})
    """Each owner's usage, in machine-milliseconds."""

    def job_queue(self) -> list[Job]:
        """Return the waiting jobs, sorted by their owners' usage, lowest first."""
        return sorted(self.waiting, key=lambda job: self.used.get(job.owner, 0))

    def start_run(self, job: Job, *machines: NodeId) -> int:
        """Start a job, and add it to its owner's usage immediately.

        Counting the usage in advance keeps one owner from taking every machine at once.
        """
        self.used[job.owner] = self.used.get(job.owner, 0) + job.machines * job.time_limit_ms
        return super().start_run(job, *machines)


class OneByOne(FirstCome):
    """Incremental allocation, a broken policy: two partial gangs can deadlock."""

    lacking: list[int] = durable([])
    """The runs that don't have all of their machines yet."""

    def start_jobs(self) -> None:
        """Give each free machine to the incomplete gang that has the fewest machines."""
        while self.waiting:
            self.lacking.append(self.start_run(self.waiting[0]))
        for machine in self.free_machines():
            if not self.lacking:
                break
            run = self._smallest_gang()
            gang = self.runs[run]
            self.runs[run] = gang._replace(machines=(*gang.machines, machine))
            self.busy[machine] = run
            if len(self.runs[run].machines) == gang.job.machines:
                self.lacking.remove(run)
            for member in self.runs[run].machines:
                self.send_assignment(member)

    def _smallest_gang(self) -> int:
        return min(self.lacking, key=lambda number: len(self.runs[number].machines))

    def on_machine_report(self, src: NodeId, m: MachineReport) -> None:
        """Renumber the run that a free machine will join, if it has finished a later one.

        The machine would take the lower number for a late message, and ignore it.
        """
        is_free = src not in self.busy or self.busy[src] == m.over
        if is_free and self.lacking and (run := self._smallest_gang()) < m.over:
            self.numbered += 1
            self.lacking[self.lacking.index(run)] = self.numbered
            self.runs[self.numbered] = gang = self.runs.pop(run)
            self.busy.update(dict.fromkeys(gang.machines, self.numbered))
        super().on_machine_report(src, m)

    def _requeue(self, run: int) -> None:
        if run in self.lacking:
            self.lacking.remove(run)
        super()._requeue(run)

    def run_duration_ms(self, run: int) -> int | None:
        """Return None while the gang is incomplete, because a partial gang can't start."""
        return None if run in self.lacking else super().run_duration_ms(run)


def batch_cluster(
    machines: int = 4, scheduler: type[Scheduler] = FirstCome, **options: Any
) -> list[Node]:
    """Create a scheduler and its machines.

    Args:
        machines: The number of machines.
        scheduler: The scheduler's class, which determines the policy.
        **options: Options for the scheduler.

    Returns:
        The node `scheduler`, followed by the machines `n1`, `n2`, ...
    """
    names = tuple(f"n{number}" for number in range(1, machines + 1))
    scheduler_node = scheduler("scheduler", machines=names, **options)
    return [scheduler_node, *(Machine(name) for name in names)]
