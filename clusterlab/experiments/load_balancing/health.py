"""Three causes of a total outage: deep health checks, no spare capacity and poison requests."""

from collections.abc import Callable, Iterable, Sequence
from typing import Any

from clusterlab.core.faults import Kill, Pause, Resume
from clusterlab.experiments.base import Check, Comparison
from clusterlab.experiments.load_balancing.balancing import users
from clusterlab.experiments.load_balancing.service import ServiceRun
from clusterlab.protocols.load_balancing import Server, behind_balancer
from clusterlab.protocols.load_balancing.server import Crashes

DETECTION_MS = 1_400
"""Enough time for four health checks at 200 ms intervals, with slack for a busy CPU."""


class HealthChecksEjectAll(Comparison):
    """Compare deep health checks, shallow checks and a panic threshold during a database outage."""

    name = "health-checks-eject-all"

    def parts(self) -> Sequence[ServiceRun]:

        def run(name: str, **balancer: Any) -> ServiceRun:
            nodes = behind_balancer(
                service_ms=(5, 15), dependency="db", balancer={"health_check_ms": 200, **balancer}
            )
            outage = ((1_500, Pause("db")), (4_500, Resume("db")))
            workload = users(100, timeout_ms=1_000)
            return ServiceRun(name, [*nodes, Server("db")], workload, 7_000, outage)

        return [
            run("deep checks", deep=True),
            run("shallow checks"),
            run("deep checks and a panic threshold", deep=True, panic=0.5),
        ]

    def compare(self) -> Iterable[Check]:
        deep, shallow, panic = (
            run.stats(run.fault_ms["pause"] + DETECTION_MS, run.fault_ms["resume"] - 100).share
            for run in self.runs
        )
        after = self.runs[0].stats(self.runs[0].fault_ms["resume"] + 1_000).share
        yield Check(
            "with deep checks, the whole service goes down",
            deep < 0.1,
            f"{deep:.0%} of requests succeed during the outage",
        )
        yield Check(
            "the service recovers when the database does", after > 0.95, f"{after:.0%} succeed"
        )
        yield Check(
            "with shallow checks, the service stays up", shallow > 0.95, f"{shallow:.0%} succeed"
        )
        yield Check(
            "with a panic threshold, the service stays up", panic > 0.95, f"{panic:.0%} succeed"
        )


class ActiveActiveNoSpare(Comparison):
    """Crash one of two active servers, at 30% and at 60% utilization."""

    name = "active-active-no-spare"

    def parts(self) -> Sequence[ServiceRun]:

        def run(share: float) -> ServiceRun:
            nodes = behind_balancer(
                servers=2, service_ms=(10, 30), balancer={"health_check_ms": 200}
            )
            retrying_users = users(2 * share * 50, timeout_ms=500, attempts=3)
            return ServiceRun(
                f"{share:.0%} utilization", nodes, retrying_users, 16_000, [(2_000, Kill("n1"))]
            )

        return [run(0.3), run(0.6)]

    def compare(self) -> Iterable[Check]:
        spare, no_spare = (run.stats(13_000).share for run in self.runs)
        before = self.runs[1].stats(0, 1_400).share
        yield Check("requests succeed before the crash", before > 0.95, f"{before:.0%} succeed")
        yield Check(
            "at 60% utilization, the remaining server is overloaded",
            no_spare < 0.4,
            f"{no_spare:.0%} succeed",
        )
        yield Check(
            "at 30% utilization, the remaining server keeps up",
            spare > 0.95,
            f"{spare:.0%} succeed",
        )


class PoisonRequest(Comparison):
    """Compare random routing with shuffle sharding when one customer's requests crash servers."""

    name = "poison-request"

    def parts(self) -> Sequence[ServiceRun]:
        servers = 5 if self.live else 8

        def run(name: str, policy: str) -> ServiceRun:
            nodes = behind_balancer(policy, servers=servers, server=Crashes, service_ms=(5, 10))
            customers = users(150, keys=50, timeout_ms=200, attempts=4)
            return ServiceRun(name, nodes, customers, 8_000)

        return [run("random routing", "random"), run("shuffle sharding", "shuffle sharding")]

    def compare(self) -> Iterable[Check]:
        anywhere, own = (
            success_rate(run, lambda key: key != Crashes.poison, since_ms=3_000)
            for run in self.runs
        )
        yield Check(
            "with random routing, retries spread the crash to all servers",
            anywhere < 0.5,
            f"{anywhere:.0%} of other customers' requests succeed",
        )
        detail = f"{own:.0%} of other customers' requests succeed"
        yield Check("shuffle sharding limits the blast radius", own > anywhere + 0.3, detail)


def success_rate(run: ServiceRun, whose: Callable[[Any], bool], since_ms: float) -> float:
    """Return the success rate of the requests whose key satisfies `whose`."""
    successes = [
        operation.outcome == "ok"
        for operation in run.history
        if operation.invoked_ms > run.begin_ms + since_ms
        and whose(getattr(operation.call, "key", None))
    ]
    return sum(successes) / max(1, len(successes))
