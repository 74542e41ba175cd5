"""Where session state is stored, and how many sessions are lost when the servers change."""

from collections.abc import Iterable, Sequence
from typing import Any

from clusterlab.core.cluster import BaseCluster
from clusterlab.core.display.tables import Metrics
from clusterlab.core.faults import Fault, Kill, Restart
from clusterlab.core.node import Node
from clusterlab.experiments.base import Check, Comparison
from clusterlab.experiments.load_balancing.balancing import users
from clusterlab.experiments.load_balancing.service import ServiceRun
from clusterlab.protocols.load_balancing import behind_balancer
from clusterlab.protocols.load_balancing.sessions import (
    MemberServer,
    SessionServer,
    StatelessServer,
)

EVENT_MS = 4_000
"""The time at which a server crashes or joins."""
KEYS = 250


def lost_session_fraction(run: ServiceRun) -> float:
    """Return the fraction of returning users whose session was lost when the servers changed."""
    event_ms = run.begin_ms + max(run.fault_ms.values())
    known, logged_out, seen = set[Any](), 0, set[Any]()
    for operation in run.history.ok():
        key = getattr(operation.call, "key", None)
        if operation.invoked_ms < event_ms - 100:
            known.add(key)
        elif operation.invoked_ms > event_ms and key in known and key not in seen:
            seen.add(key)
            logged_out += operation.value == 1
    return logged_out / max(1, len(seen))


class SessionRun(ServiceRun):
    """A run that measures how many users lose their session."""

    def figures(self, cluster: BaseCluster) -> Metrics:
        return {"sessions lost (%)": round(100 * lost_session_fraction(self))}


class SessionCostRun(SessionRun):
    """A run that also measures messages per request, which requires a full trace."""

    def figures(self, cluster: BaseCluster) -> Metrics:
        per_request = round(self.messages / len(self.history), 1)
        return {**super().figures(cluster), "messages per request": per_request}


def session_run(
    name: str,
    nodes: list[Node],
    fault: Fault,
    before: Sequence[tuple[float, Fault]] = (),
    kind: type[ServiceRun] = SessionRun,
) -> ServiceRun:
    """Create a run with sessions and a single fault."""
    return kind(
        name, nodes, users(150, keys=KEYS, timeout_ms=900), 10_000, [(EVENT_MS, fault)], before
    )


class StickySessions(Comparison):
    """Compare ways to store sessions and to assign users to servers."""

    name = "sticky-sessions"

    def parts(self) -> Sequence[ServiceRun]:
        checked = {"health_check_ms": 200}
        options: dict[str, Any] = {"service_ms": (5, 10), "server": SessionServer}
        in_memory = behind_balancer("sticky sessions", balancer=checked, **options)
        outside = behind_balancer(
            "two choices", balancer=checked, service_ms=(5, 10), server=StatelessServer, store="db"
        )
        store = SessionServer("db", service_ms=1, slots=10)
        six: dict[str, Any] = {"servers": 6, "balancer": checked, **options}
        not_joined = [(0, Kill("n6"))]
        grown = [
            session_run(
                f"add a server, {policy}", behind_balancer(policy, **six), Restart("n6"), not_joined
            )
            for policy in ("hash modulo", "consistent hashing")
        ]
        return [
            session_run("crash, in-memory sessions", in_memory, Kill("n1")),
            session_run("crash, external session store", [*outside, store], Kill("n1")),
            *grown,
        ]

    def compare(self) -> Iterable[Check]:
        memory, outside, modulo, ring = map(lost_session_fraction, self.runs)
        for name, holds, lost in (
            ("a crash logs out about a fifth of the users", 0.08 < memory < 0.35, memory),
            (
                "with an external session store, a crash doesn't log out any users",
                outside == 0,
                outside,
            ),
            ("with hash % n, adding a server moves most users", modulo > 0.7, modulo),
            (
                "with consistent hashing, adding a server moves only a few users",
                0.05 < ring < 0.3,
                ring,
            ),
        ):
            yield Check(name, holds, f"{lost:.0%} of sessions lost")


class ClusteringOrBalancing(Comparison):
    """Compare independent servers with servers that replicate their sessions."""

    name = "clustering-or-balancing"

    def parts(self) -> Sequence[ServiceRun]:
        names = tuple(f"n{i}" for i in range(1, 6))
        options: dict[str, Any] = {"service_ms": (5, 10), "balancer": {"health_check_ms": 200}}
        independent = behind_balancer("sticky sessions", server=SessionServer, **options)
        members = behind_balancer("sticky sessions", server=MemberServer, members=names, **options)
        runs = [
            session_run("independent servers", independent, Kill("n1"), kind=SessionCostRun),
            session_run("replicated sessions", members, Kill("n1"), kind=SessionCostRun),
        ]
        runs[0].record = True  # the trace is needed to count its messages
        return runs

    def compare(self) -> Iterable[Check]:
        alone, together = self.runs
        lost, kept = lost_session_fraction(alone), lost_session_fraction(together)
        after = [run.stats(EVENT_MS + 1_000).share for run in self.runs]
        cost = [run.messages / len(run.history) for run in self.runs]
        yield Check("independent servers lose sessions", lost > 0.08, f"{lost:.0%} lost")
        yield Check("the cluster keeps every session", kept == 0, f"{kept:.0%} lost")
        yield Check(
            "both setups keep serving requests with four servers",
            min(after) > 0.95,
            f"{min(after):.0%} of requests succeed",
        )
        detail = (
            f"{cost[1]:.1f} messages per request, compared with {cost[0]:.1f} for "
            "independent servers"
        )
        yield Check("replication costs extra messages", cost[1] > cost[0] + 4, detail)
