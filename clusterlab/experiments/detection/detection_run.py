"""Run a group of failure detectors, and measure their detection time and false positives."""

from collections.abc import Callable, Mapping, Sequence
from typing import Any, NamedTuple

from clusterlab.core.cluster import BaseCluster
from clusterlab.core.display.tables import Metrics
from clusterlab.core.faults import Fault
from clusterlab.core.network import Network
from clusterlab.core.node import Node, NodeId
from clusterlab.core.trace import Trace
from clusterlab.experiments.base import Experiment, RunContext, play

SUSPECTS, DEAD = "suspects", "dead"
"""The keys in `status()` that list the suspected members and the members declared dead."""
MINUTE_MS = 60_000


class SuspicionEvent(NamedTuple):
    """An event in which one node starts to suspect another node or declares it dead."""

    at_ms: float
    by: NodeId
    of: NodeId
    since_ms: float | None
    """How many milliseconds the suspected node had been down, or None for a false positive."""


def suspicion_events(trace: Trace, what: str = SUSPECTS) -> list[SuspicionEvent]:
    """List the events in which a node added another node to a list in its `status()`.

    `what` is the key of that list.
    """
    crashed_ms: dict[NodeId, float] = {}
    suspected: dict[NodeId, set[NodeId]] = {}
    found = []
    # A live cluster may record a crash after the first suspicions, although it happened earlier.
    for event in sorted(trace.of("kill", "restart", "state"), key=lambda event: event.at_ms):
        if event.node is None:
            continue
        if event.kind == "kill":
            crashed_ms[event.node] = event.at_ms
        elif event.kind == "restart":
            crashed_ms.pop(event.node, None)
            suspected.pop(event.node, None)
        elif event.kind == "state":
            status: Mapping[str, Any] = event.data  # the detectors have keys of their own
            now = set(status.get(what, ()))
            for node in sorted(now - suspected.get(event.node, set())):
                since_ms = event.at_ms - crashed_ms[node] if node in crashed_ms else None
                found.append(SuspicionEvent(event.at_ms, event.node, node, since_ms))
            suspected[event.node] = now
    return found


class DetectionRun(Experiment):
    """Run a group of failure detectors under faults and crashes, and record their suspicions.

    Args:
        name: The run's name in tables and progress lines.
        nodes: A function that creates the nodes.
        ms: How long to measure false positives. The default is one minute.
        faults: Pairs of a time (ms) and a fault to inject during that period.
        deaths: The number of nodes to crash and restart afterward, one at a time.
        network: The network's delays and loss rate.
        record: Whether a simulation keeps its full trace.
        columns: Extra columns for this run's row in the results table.
    """

    def __init__(
        self,
        name: str,
        nodes: Callable[[], Sequence[Node]],
        *,
        ms: float = MINUTE_MS,
        faults: Sequence[tuple[float, Fault]] = (),
        crashes: int = 0,
        network: Network | None = None,
        record: bool = False,
        columns: Metrics | None = None,
    ) -> None:
        self.name = name
        self.network = network or Network()
        self.record = record
        self._columns = columns or {}
        self._ms = ms
        self._faults = list(faults)
        self._crashes = crashes
        self.group = nodes()

    def script(self, cluster: BaseCluster, context: RunContext) -> None:
        cluster.run(1_000)
        begin_ms = cluster.now_ms
        play(cluster, self._faults)
        cluster.run(max(0.0, begin_ms + self._ms - cluster.now_ms))
        self.minutes = (cluster.now_ms - begin_ms) / MINUTE_MS
        end_ms = cluster.now_ms
        for victim in cluster.servers[: self._crashes]:
            cluster.kill(victim)
            cluster.run(2_000 + context.random.randrange(100))
            cluster.restart(victim)
            cluster.run(1_000)
        self.all = suspicion_events(cluster.trace)
        self.wrong = [a for a in self.all if a.since_ms is None and begin_ms < a.at_ms <= end_ms]
        """The false positives that occurred before the first crash."""
        self.declared_dead = [
            a for a in suspicion_events(cluster.trace, DEAD) if a.since_ms is None
        ]
        """The cases in which a healthy node was declared dead."""
        context.say(f"false positives: {len(self.wrong)}")

    @property
    def detection_ms(self) -> float:
        """The mean time (ms) from a crash until another member suspects the crashed node."""
        took = [suspicion.since_ms for suspicion in self.all if suspicion.since_ms is not None]
        return sum(took) / len(took) if took else float("inf")

    @property
    def false_positives_per_minute(self) -> float:
        """The number of false positives per minute."""
        return len(self.wrong) / self.minutes

    def figures(self, cluster: BaseCluster) -> Metrics:
        after_ms = self.detection_ms if self.detection_ms < float("inf") else None
        found = {"detection time (ms)": after_ms} if self._crashes else {}
        return {
            **self._columns,
            **found,
            "false positives/min": self.false_positives_per_minute,
        }
