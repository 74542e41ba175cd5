"""Run a service under load for a few seconds, and measure its success rate and latency."""

import math
from collections import Counter
from collections.abc import Mapping, Sequence
from typing import Any

from clusterlab.core.cluster import BaseCluster
from clusterlab.core.display.tables import Metrics
from clusterlab.core.faults import Fault
from clusterlab.core.network import Network
from clusterlab.core.node import Node, NodeId
from clusterlab.core.trace import FAULT_KINDS
from clusterlab.experiments.base import Check, Experiment, RunContext, play
from clusterlab.histories.load import ServiceStats

NEAR = Network(delay_ms=(0.5, 1.5))
"""A network with the latency of a single data center."""


class ServiceRun(Experiment):
    """One run of a service under load, with optional faults.

    Args:
        name: The run's name in tables and progress lines.
        nodes: The nodes that make up the service.
        users: The client that generates the load.
        ms: The length of the load period.
        faults: Pairs of a time (ms after the load starts) and a fault to inject.
        before: Faults to inject before the load starts.
        rest_ms: How long to wait for outstanding responses after the load period. Without the
            slowest responses, a latency chart would show a misleading drop at the end.
    """

    network = NEAR
    record_last = True

    def __init__(
        self,
        name: str,
        nodes: Sequence[Node],
        users: Node,
        ms: float,
        faults: Sequence[tuple[float, Fault]] = (),
        before: Sequence[tuple[float, Fault]] = (),
        rest_ms: float = 1_000,
    ) -> None:
        self.name, self.users, self.ms, self.rest_ms = name, users, ms, rest_ms
        self.record = False
        self._faults = list(faults)
        self._before = list(before)
        self.group = nodes

    def script(self, cluster: BaseCluster, context: RunContext) -> None:
        """Generate load while injecting the faults, and save the history and the nodes' states."""
        if self._before:
            play(cluster, self._before)
            cluster.run(1_500)
        cluster.add_client(self.users)
        if cluster.engine == "live":  # the client process takes a moment to start
            cluster.run_until(lambda: bool(cluster.trace.of("invoke")), what="the first request")
        self.begin_ms = cluster.now_ms
        self.inject_faults(cluster, context)
        cluster.run(max(0.0, self.begin_ms + self.ms - cluster.now_ms))
        self.states: dict[NodeId, Mapping[str, Any]] = {
            name: cluster.state(name) for name in (*cluster.servers, *cluster.clients)
        }
        cluster.run(self.rest_ms)
        self.history = cluster.history
        self.fault_ms = {
            event.kind: event.at_ms - self.begin_ms
            for event in cluster.trace
            if event.kind in FAULT_KINDS
        }
        """When each kind of fault last occurred. On a busy machine, faults can be delayed."""
        arrived = [event.node for event in cluster.trace.of("deliver") if event.cause is not None]
        self.messages = len(arrived)
        self.calls = Counter(arrived)
        context.say(str(self.stats()))

    def inject_faults(self, cluster: BaseCluster, context: RunContext) -> None:
        """Inject the faults. Subclasses override this to do something else under load."""
        play(cluster, self._faults)

    def figures(self, cluster: BaseCluster) -> Metrics:
        served = self.stats()
        return {
            "requests": served.offered,
            "success rate": served.share,
            "p50 (ms)": served.median_ms if served.answered else None,
            "p95 (ms)": served.p95_ms if served.answered else None,
            "p99 (ms)": served.p99_ms if served.answered else None,
        }

    def stats(
        self, since_ms: float = 0.0, until_ms: float = math.inf, within_ms: float = math.inf
    ) -> ServiceStats:
        """Summarize the requests sent in a time range. Time 0 is the start of the load."""
        until_ms = min(until_ms, self.ms)
        return ServiceStats.of(
            self.history,
            since_ms=self.begin_ms + since_ms,
            until_ms=self.begin_ms + until_ms,
            within_ms=within_ms,
        )

    @property
    def failed_requests(self) -> int:
        """The number of requests that failed or got no response."""
        served = self.stats()
        return served.offered - served.answered


def check_with_values(name: str, holds: bool, **values: object) -> Check:
    """Build a check whose explanation lists `values`, with spaces in place of underscores.

    >>> check_with_values("faster", True, random=5.1, two_choices=1.9).explanation
    'random 5.1, two choices 1.9'
    >>> check_with_values("flaps", True, promotions=20).explanation
    '20 promotions'
    """
    pairs = [(key.replace("_", " "), _format(value)) for key, value in values.items()]
    if len(pairs) == 1:
        pairs = [(number, noun) for noun, number in pairs]
    return Check(name, bool(holds), ", ".join(map(" ".join, pairs)))


def _format(value: object) -> str:
    if not isinstance(value, float):
        return str(value)
    return f"{value:,.0f}" if abs(value) >= 100 else f"{value:.3g}"
