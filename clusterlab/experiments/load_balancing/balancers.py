"""Load balancer failures, and the difference between layer 4 and layer 7 balancing."""

from collections.abc import Iterable, Sequence
from typing import Any

from clusterlab.core.cluster import BaseCluster
from clusterlab.core.delays import Exponential
from clusterlab.core.display.tables import Metrics
from clusterlab.core.faults import Kill, Restart
from clusterlab.core.node import Node
from clusterlab.experiments.base import Check, Comparison, RunContext
from clusterlab.experiments.load_balancing.balancing import SERVICE_MS, users
from clusterlab.experiments.load_balancing.service import ServiceRun
from clusterlab.protocols.load_balancing import Users, behind_balancer
from clusterlab.protocols.load_balancing.policies import TwoChoices

CRASH_MS = 2_000
TIMEOUT_MS = 500
"""The timeout after which a user retries."""
OUTAGE_SHARE = 0.4
"""The share of the time after the crash that passes before the standby takes over."""


class BalancerCrashRun(ServiceRun):
    """Measure the requests that are sent after a load balancer has crashed."""

    def inject_faults(self, cluster: BaseCluster, context: RunContext) -> None:
        """Inject the faults. If a live restart prolongs the outage, prolong the load too."""
        super().inject_faults(cluster, context)
        outage_ms = cluster.now_ms - self.begin_ms - CRASH_MS
        if cluster.engine == "live":
            self.ms = max(self.ms, CRASH_MS + outage_ms / OUTAGE_SHARE)

    def figures(self, cluster: BaseCluster) -> Metrics:
        overall, first_attempt = self.stats(CRASH_MS), self.stats(CRASH_MS, within_ms=TIMEOUT_MS)
        return {
            "failed (%)": round(100 * (1 - overall.share)),
            "succeeded on retry (%)": round(100 * (overall.share - first_attempt.share)),
        }


class BalancerDies(Comparison):
    """Crash a load balancer in three setups: alone, with a standby, and as one of four."""

    name = "balancer-dies"

    def parts(self) -> Sequence[ServiceRun]:
        def run(name: str, balancers: int, *faults: Any) -> ServiceRun:
            _, *servers = behind_balancer(service_ms=Exponential(SERVICE_MS))
            names = tuple(f"lb{number}" for number in range(1, balancers + 1))
            server_ids = tuple(node.id for node in servers)
            nodes: list[Node] = [
                *(TwoChoices(name, servers=server_ids) for name in names),
                *servers,
            ]
            retrying_users = Users(
                "users", to=names, requests_per_s=100, timeout_ms=TIMEOUT_MS, attempts=2
            )
            return BalancerCrashRun(
                name, nodes, retrying_users, 7_000, [(CRASH_MS, Kill("lb1")), *faults]
            )

        return [
            run("one balancer", 1),
            # The balancer is stateless, so a standby that takes over its address is equivalent to a
            # restart.
            run("one balancer, failover after 2 s", 1, (CRASH_MS + 2_000, Restart("lb1"))),
            run("four balancers", 4),
        ]

    def compare(self) -> Iterable[Check]:
        single, standby, four = (run.stats(run.fault_ms["kill"]).share for run in self.runs)
        yield Check("with one balancer, all requests fail", single == 0, f"{single:.0%} succeed")
        yield Check(
            "with a standby balancer, some requests fail",
            0.4 < standby < 0.9,
            f"{standby:.0%} succeed",
        )
        yield Check("with four balancers, no requests fail", four > 0.99, f"{four:.0%} succeed")


class ConnectionsOrRequests(Comparison):
    """Compare balancing per connection (layer 4) with balancing per request (layer 7)."""

    name = "connections-or-requests"

    def parts(self) -> Sequence[ServiceRun]:
        workload, service_ms = users(150, keys=10, hot_key_fraction=0.4), Exponential(SERVICE_MS)
        policies = {
            "layer 4: by connection": "sticky sessions",
            "layer 7: by request": "two choices",
        }
        return [
            ServiceRun(
                name,
                behind_balancer(policy, service_ms=service_ms),
                workload,
                8_000,
                rest_ms=20_000,
            )
            for name, policy in policies.items()
        ]

    def compare(self) -> Iterable[Check]:
        four, seven = (
            max(len(state["queue"]) for name, state in run.states.items() if name[0] == "n")
            for run in self.runs
        )
        detail = f"{four} requests are queued at the busiest server"
        yield Check("balancing per connection overloads one server", four > 50, detail)
        yield Check(
            "balancing per request doesn't overload any server",
            seven < 20,
            f"the longest queue has {seven} requests",
        )
