"""Collective communication: all-reduce algorithms, and the cost of synchronizing every step."""

from collections import Counter
from collections.abc import Iterable, Sequence
from typing import Any

from clusterlab.core.cluster import BaseCluster
from clusterlab.core.delays import Sometimes
from clusterlab.core.display.tables import Metrics
from clusterlab.core.display.words import pluralize
from clusterlab.core.errors import LimitReached, ScenarioError
from clusterlab.core.network import Network
from clusterlab.experiments.base import Check, Comparison, Experiment, RunContext
from clusterlab.experiments.computing.coupled_models import AsTheyCome, ring
from clusterlab.experiments.load_balancing.service import NEAR
from clusterlab.fuzz.builtin_models.computing import SUMS_ARE_CORRECT
from clusterlab.protocols.computing.all_reduce import Member, Part, Ring, Star, Tree
from clusterlab.sim import Simulation

LIMIT_MS = 120_000
MEMBERS_MAX = 200
POLL_MS = 20


class CollectiveRun(Experiment):
    """Run a group of members through rounds of computation, each followed by an all-reduce.

    Args:
        name: The run's name in tables and progress lines.
        kind: The members' class, which determines the all-reduce algorithm.
        size: The number of members.
        options: Arguments for `Member.group`, such as `rounds`.
    """

    network = NEAR

    def __init__(self, name: str, kind: type[Member], size: int, **options: Any) -> None:
        self.name, self.kind, self.size = name, kind, size
        self.rounds = options.get("rounds", 1)
        self.options: dict[str, Any] = {"timeout_ms": None, **options}
        self.group = kind.group(size, **self.options)

    def script(self, cluster: BaseCluster, context: RunContext) -> None:
        while any(cluster.state(name)["round"] <= self.rounds for name in cluster.servers[::-1]):
            if cluster.now_ms > LIMIT_MS:
                raise LimitReached(f"{self.rounds} rounds didn't finish within {LIMIT_MS:,} ms.")
            cluster.run(POLL_MS)
        begun = [event.at_ms for event in cluster.trace.notes("task begins")]
        ended = [event.at_ms for event in cluster.trace.notes("task counts")]
        self.took_ms = max(ended) - min(begun)
        self.sums = {cluster.state(name)["sums"] for name in cluster.servers}
        context.say(f"{self.took_ms:,.0f} ms")


class AllReduceRun(CollectiveRun):
    """A run that measures the duration and network traffic of one all-reduce."""

    def figures(self, cluster: BaseCluster) -> Metrics:
        numbers: Counter[str | None] = Counter()
        for event in cluster.trace:
            if event.kind in ("send", "deliver") and isinstance(event.data["msg"], Part):
                numbers[event.node] += len(event.data["msg"].numbers)
        return {
            "time (ms)": round(self.took_ms, 1),
            "sequential messages": count_sequential_messages(self.kind, self.size),
            "values through busiest NIC": max(numbers.values()),
        }


def count_sequential_messages(kind: type[Member], size: int) -> int:
    """Count the sequential messages in an all-reduce by simulating it with a 1 ms message delay."""
    cluster = Simulation(kind.group(size, vector_size=size), network=Network(delay_ms=(1, 1)))
    cluster.run(2 * size)
    return round(max(event.at_ms for event in cluster.trace.notes("task counts")))


class AllReduce(Comparison):
    """Compare star, tree and ring all-reduce on a large vector and a small vector.

    Args:
        members: The number of members. A live run uses at most five.
    """

    name = "all-reduce"
    models = (ring(Ring), ring(AsTheyCome, breaks=str(SUMS_ARE_CORRECT)))

    def __init__(self, members: int = 16) -> None:
        if not 2 <= members <= MEMBERS_MAX:
            raise ScenarioError(f"members must be between 2 and {MEMBERS_MAX}, but got {members}.")
        self.members = members

    def parts(self) -> Sequence[AllReduceRun]:
        size = min(self.members, 5) if self.live else self.members
        algorithms = {"star": Star, "tree": Tree, "ring": Ring}
        amounts, each_ms = ((1_600,), 0.1) if self.live else ((1_600, 16), 0.01)
        return [
            AllReduceRun(
                f"{name}, {numbers:,} values", kind, size, vector_size=numbers, ms_per_value=each_ms
            )
            for numbers in amounts
            for name, kind in algorithms.items()
        ]

    def compare(self) -> list[Check]:
        star, tree, round_, *small = (run.took_ms for run in self.runs)
        detail = f"star {star:,.0f} ms, tree {tree:,.0f} ms, ring {round_:,.0f} ms"
        checks = [
            Check(
                "all members get the same sums", all(len(run.sums) == 1 for run in self.runs), ""
            ),
            Check("the ring is fastest for a large vector", round_ < min(star, tree), detail),
        ]
        if small:
            detail = f"star {small[0]:.1f} ms, tree {small[1]:.1f} ms, ring {small[2]:.1f} ms"
            checks.append(
                Check(
                    "the ring is slowest for a small vector",
                    small[2] > max(small[:2]),
                    detail,
                )
            )
        return checks


class Coupling(Comparison):
    """Run the same job on 1, 8 and 64 machines, with either one all-reduce or 100 of them."""

    name = "coupling"

    def parts(self) -> Sequence[CollectiveRun]:
        sizes, sums = ((1, 4), (1, 100)) if self.live else ((1, 8, 64), (1, 100))
        return [
            CoupledJobRun(f"{pluralize(size, 'machine')}, {pluralize(count, 'sum')}", size, count)
            for count in sums
            for size in sizes
        ]

    def compare(self) -> Iterable[Check]:
        half = len(self.runs) // 2
        loose, tight = self.runs[half - 1], self.runs[-1]
        ok = loose.times > 0.4 * loose.size
        detail = f"{loose.times:.3g}x speedup on {loose.size} machines"
        yield Check("a loosely coupled job scales well", ok, detail)
        detail = f"{tight.times:.3g}x speedup on {tight.size} machines"
        yield Check("a tightly coupled job scales poorly", tight.times < 0.4 * loose.times, detail)


WORK_MS = 1_000
"""The time that one machine needs for the whole job."""


class CoupledJobRun(CollectiveRun):
    """A job that is split evenly across machines. `sums` is the number of all-reduces."""

    def __init__(self, name: str, size: int, sums: int) -> None:
        each_ms = WORK_MS / size / sums
        super().__init__(name, Tree, size, vector_size=1, rounds=sums, compute_ms=each_ms)

    def figures(self, cluster: BaseCluster) -> Metrics:
        self.times = WORK_MS / self.took_ms
        return {"time (s)": round(self.took_ms / 1000, 3), "speedup": round(self.times, 2)}


class SlowSteps(Comparison):
    """Measure the cost of synchronizing after every step when machines are occasionally slow.

    Each machine is slow in one out of every 500 steps.
    """

    name = "slow-steps"

    def parts(self) -> Sequence[CollectiveRun]:
        step = Sometimes(50, 500, 0.05) if self.live else Sometimes(10, 110, 0.002)
        options = {
            "vector_size": 1,
            "fan_out": 32,
            "rounds": 20 if self.live else 10,
            "compute_ms": step,
        }
        sizes = (1, 6) if self.live else (1, 30, 1_000)
        return [
            StepTimeRun(pluralize(size, "machine", commas=True), Tree, size, **options)
            for size in sizes
        ]

    def compare(self) -> Iterable[Check]:
        alone, *_, together = self.runs
        detail = (
            f"a step takes {alone.each_ms:.0f} ms on one machine and {together.each_ms:.0f} "
            f"ms on {together.size:,}"
        )
        yield Check(
            "one slow machine delays all the others", together.each_ms > 1.5 * alone.each_ms, detail
        )


class StepTimeRun(CollectiveRun):
    """A run that measures the mean step time. Each step waits for the slowest machine."""

    record = False  # a full trace of a thousand machines would be huge

    def figures(self, cluster: BaseCluster) -> Metrics:
        self.each_ms = self.took_ms / self.rounds
        return {"step time (ms)": round(self.each_ms, 1)}
