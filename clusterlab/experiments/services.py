"""Plots and measurements of a service, for notebooks that set up their own experiments.

The functions whose names end in `_plot` return a `Plot`, which `explorable` can draw.
"""

from collections.abc import Sequence

from clusterlab.core.cluster import BaseCluster
from clusterlab.core.display.plot import Plot
from clusterlab.core.errors import ScenarioError
from clusterlab.core.node import NodeId
from clusterlab.experiments.failover.recovery import first_note, measure_failover
from clusterlab.experiments.question import START_OVER
from clusterlab.histories.durability import lost_writes
from clusterlab.histories.load import ServiceStats, _omitted

__all__ = [
    "describe_failover",
    "failovers",
    "mean_latency_ms",
    "queue_plot",
    "writes_plot",
]

SAMPLES = 100
"""The number of times that `queue_plot` samples each queue."""


def mean_latency_ms(cluster: BaseCluster) -> float:
    """Return the mean latency of the requests that have been answered."""
    return ServiceStats.of(cluster.history).mean_ms


def failovers(cluster: BaseCluster) -> int:
    """Count the failover manager's promotions, apart from that of the initial primary."""
    return max(0, len(cluster.trace.notes("names")) - 1)


def describe_failover(cluster: BaseCluster, crash_ms: float) -> str:
    """List the phases of the failover that followed a crash, and the number of lost writes.

    The total isn't called downtime if requests succeeded during the failover, as they do when the
    old primary is only partitioned from the manager.

    Raises:
        ScenarioError: No new primary has acknowledged a write since `crash_ms`.
    """
    ready_ms = first_note(cluster.trace, "leader", crash_ms, float("inf"))
    if not any((op.returned_ms or 0) > ready_ms for op in cluster.history.ok()):
        raise ScenarioError(
            "No new primary has acknowledged a write since the crash. Crash only the primary, and "
            f"keep the backup, the manager and the client running and connected. {START_OVER}"
        )
    recovery = measure_failover(cluster, "", crash_ms)
    is_serving = any(
        crash_ms < op.invoked_ms and (op.returned_ms or 0) < ready_ms for op in cluster.history.ok()
    )
    total = "total (not downtime: requests still succeeded)" if is_serving else "total downtime"
    phases = {
        "detect the crash": recovery.notice_ms,
        "decide on a new primary": recovery.decide_ms,
        "warm it up": recovery.warm_up_ms,
        "redirect the client": recovery.redirect_ms,
        total: recovery.downtime_ms,
    }
    lines = [f"{ms:6,.0f} ms  {phase}" for phase, ms in phases.items()]
    lost = lost_writes(cluster, certain=True)
    return "\n".join([*lines, f"Acknowledged writes lost: {len(lost)}"])


def writes_plot(cluster: BaseCluster) -> Plot:
    """Plot the acknowledged writes of a primary-backup store, and mark those that were lost."""
    lost = lost_writes(cluster)
    writes = cluster.history.ok()
    dots: dict[str, list[tuple[float, float]]] = {"Kept": [], "Lost": []}
    for number, write in enumerate(writes, 1):
        dots["Lost" if write in lost else "Kept"].append(((write.returned_ms or 0) / 1000, number))
    return Plot(
        dots=dots,
        x_label="Time (s)",
        y_label="Acknowledged writes",
        caption=(
            f"Failovers: {failovers(cluster)}. Acknowledged writes: {len(writes)}, "
            f"of which {len(lost)} were lost."
        ),
    )


def queue_plot(cluster: BaseCluster, ms: float, servers: Sequence[NodeId] = ()) -> Plot:
    """Run the cluster for `ms` milliseconds, and plot the queue lengths of up to four servers.

    Without `servers`, the plot shows the longest queue in the cluster at each moment.
    """
    groups = {server: [server] for server in servers} or {"Longest queue": [*cluster.servers]}
    lines: dict[str, list[tuple[float, float]]] = {name: [] for name in groups}
    for _ in range(SAMPLES):
        cluster.run(ms / SAMPLES)
        for name, group in groups.items():
            longest = max(len(cluster.state(server).get("queue", ())) for server in group)
            lines[name].append((cluster.now_ms / 1000, longest))
    served = ServiceStats.of(cluster.history)
    peak = max(length for points in lines.values() for _, length in points)
    return Plot(
        lines,
        x_label="Time (s)",
        y_label="Requests waiting",
        caption=(
            f"The longest queue shown peaks at {peak:.0f}. The mean latency is "
            f"{served.mean_ms:,.0f} ms{_omitted(served)}."
        ),
        y_max=60,
    )
