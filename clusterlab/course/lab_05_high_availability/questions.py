"""Observations for the prediction questions in lab 05.

Each public function returns the name of the option that matches a run. A result of None means that
the run doesn't answer the question.
"""

from clusterlab.core.cluster import BaseCluster
from clusterlab.experiments.failover.recovery import first_note
from clusterlab.experiments.services import failovers
from clusterlab.histories.durability import lost_writes


def how_long(cluster: BaseCluster) -> str | None:
    """Report how long the service was unavailable after the first primary crashed."""
    killed_ms = next((event.at_ms for event in cluster.trace.of("kill")), None)
    if killed_ms is None:
        return None
    serves_ms = first_note(cluster.trace, "leader", killed_ms, float("inf"))
    answers = (op.returned_ms or 0.0 for op in cluster.history.ok())
    pause_ms = min((at for at in answers if at > serves_ms), default=serves_ms) - killed_ms
    if pause_ms == float("inf"):
        return None
    if pause_ms < 550:
        return "detection-time"
    if pause_ms < 830:
        return "promotion-time"
    return "client-time-too"


def comes_back(cluster: BaseCluster) -> str | None:
    """Report whether a restarted server discarded any writes."""
    back = [event.at_ms for event in cluster.trace.of("restart")]
    if not back:
        return None
    return "discarded" if first_note(cluster.trace, "given up", back[-1], -1.0) > 0 else "diverge"


def short_timeout(run: BaseCluster | tuple[int, int]) -> str:
    """Classify a run, given as a cluster or as its numbers of promotions and lost writes."""
    promotions, lost = run if isinstance(run, tuple) else (failovers(run), len(lost_writes(run)))
    return "no-effect" if not promotions else "writes-lost" if lost else "failovers-only"
