"""Observations for the prediction questions in lab 23.

Each public function returns the name of the option that matches a run. A result of None means that
the run doesn't answer the question.
"""

from clusterlab.core.cluster import BaseCluster
from clusterlab.histories.load import ServiceStats

SETTLED_MS = 1_000
"""How long to wait after the restart before measuring."""
FULL_MS = 5_000
"""By this time, the overloaded server's queueing delay exceeds the client timeout."""


def after_restart(cluster: BaseCluster) -> str | None:
    """Report whether the success rate recovered after the crashed server restarted."""
    back = cluster.trace.of("restart")
    if not back:
        return None
    later = ServiceStats.of(cluster.history, since_ms=back[-1].at_ms + SETTLED_MS)
    if not later.offered:
        return None
    if later.share > 0.9:
        return "recovers"
    if later.share < 0.5:
        return "stays-down"
    return "partly-recovers"


def overload(cluster: BaseCluster) -> str | None:
    """Report what fraction of the requests succeeded once the queue had built up."""
    later = ServiceStats.of(cluster.history, since_ms=FULL_MS)
    if not later.offered:
        return None
    if later.share > 0.6:
        return "two-thirds"
    if later.share > 0.2:
        return "one-third"
    return "almost-none"
