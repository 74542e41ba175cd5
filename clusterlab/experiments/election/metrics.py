"""Measurements of a leader election, taken from the cluster's trace."""

from clusterlab.core.errors import ScenarioError
from clusterlab.core.trace import Trace

__all__ = ["failover_ms"]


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
