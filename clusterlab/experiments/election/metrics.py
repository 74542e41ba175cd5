"""Measurements of a leader election, taken from the cluster's trace."""

from clusterlab.core.errors import ScenarioError
from clusterlab.core.node import NodeId
from clusterlab.core.trace import Trace
from clusterlab.protocols.election import Stand

__all__ = ["failover_ms", "hops_traveled", "stale_actions"]


def hops_traveled(trace: Trace) -> dict[int, int]:
    """Return how far each number traveled in a ring election."""
    hops: dict[int, int] = {}
    for event in trace.of("send"):
        if isinstance(message := event.data["msg"], Stand):
            hops[message.number] = max(message.hops, hops.get(message.number, 0))
    return dict(sorted(hops.items()))


def failover_ms(trace: Trace) -> int:
    """Return the time from the latest crash that caused a failover until there was a new leader.

    Raises:
        ScenarioError: No server became the leader after a crash.
    """
    for elected in reversed(trace.notes("leader")):
        if crashes := [crash for crash in trace.of("kill") if crash.seq < elected.seq]:
            return round(float(elected.at_ms - crashes[-1].at_ms))
    raise ScenarioError(
        "No server became the leader after a crash. Run the cell that creates the cluster again, "
        "and crash the server with the crown."
    )


def stale_actions(trace: Trace) -> list[NodeId | None]:
    """Return the `Worker` of each task that ran after a newer leader had already run one."""
    stale, newest = [], 0
    for note in trace.notes("acts"):
        epoch = note.data["data"]
        if epoch < newest:
            stale.append(note.node)
        newest = max(newest, epoch)
    return stale
