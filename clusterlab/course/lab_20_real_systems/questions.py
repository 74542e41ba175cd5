"""Observations for the prediction questions in lab 20.

Each public function returns the name of the option that matches a run. A result of None means that
the run doesn't answer the question.
"""

from itertools import pairwise

from clusterlab.core.cluster import BaseCluster
from clusterlab.core.display.tables import Table
from clusterlab.experiments.systems.comparison import SERVED

DETECTION_MS = 200
SHORT_PAUSE_MS, LONG_PAUSE_MS = 500, 10_000


def leader_dies(cluster: BaseCluster) -> str | None:
    """Report how long the cluster was unavailable after the first crash."""
    killed_ms = next((event.at_ms for event in cluster.trace.of("kill")), None)
    if killed_ms is None:
        return None
    served = [op.returned_ms or 0.0 for op in cluster.history.ok()]
    moments = [killed_ms, *sorted(at_ms for at_ms in served if at_ms > killed_ms)]
    pauses = (after - before for before, after in pairwise(moments))
    # Replies that were in flight can still arrive after the crash, so skip short gaps.
    pause_ms = next((ms for ms in pauses if ms > DETECTION_MS), 0.0)
    if len(moments) == 1:
        return None
    if pause_ms > LONG_PAUSE_MS:
        return "over-ten-seconds"
    return "a-few-seconds" if pause_ms > SHORT_PAUSE_MS else "under-a-second"


def comparison(table: Table) -> str | None:
    """Report whether every non-linearizable store kept serving the minority side."""
    alone = [row[SERVED] for row in table.rows.values() if row["linearizable"] is False]
    return "keeps-answering" if alone and all(alone) else None


def cassandra(cluster: BaseCluster) -> str | None:
    """Report which clients had writes acknowledged during the partition."""
    partitions = cluster.trace.of("partition")
    if not partitions:
        return None
    counts = cluster.history.acknowledged(partitions[-1].at_ms)
    served = tuple(client for client, count in counts.items() if count)
    return {("ann", "bob"): "both", ("bob",): "majority", (): "neither"}.get(served)
