"""Observations for the prediction questions in lab 17.

Each public function returns the name of the option that matches a run. A result of None means that
the run doesn't answer the question.
"""

from collections import Counter
from collections.abc import Callable, Mapping

from clusterlab.core.cluster import BaseCluster
from clusterlab.core.display.plot import Plot
from clusterlab.notebook.network_game import NetworkGame


def lagging_follower(cluster: BaseCluster) -> str | None:
    """Report whether the restarted server was sent a snapshot."""
    back = cluster.trace.of("restart")
    if not back:
        return None
    sent = Counter(
        type(event.data["msg"]).__name__
        for event in cluster.trace.of("send")
        if event.seq > back[-1].seq and event.data["dst"] == back[-1].node
    )
    return "snapshot" if sent["InstallSnapshot"] else "all-entries"


def leadership_transfer(pauses_ms: Mapping[str, float]) -> str | None:
    """Compare the longest pause in writes after a leadership transfer and after a leader crash."""
    killed, handed = pauses_ms["killed"], pauses_ms["handed over"]
    return "shorter" if handed < killed / 2 else "same" if handed < 2 * killed else "longer"


def lease(reads: Callable[[float], Plot]) -> str:
    """Report whether the simulation has stale reads with an accurate clock and with a slow one."""
    accurate, slow = (reads(slowdown).dots["Stale read"] for slowdown in (1, 5))
    return "always" if accurate else "slow-clock" if slow else "never"


def three_to_five(game: NetworkGame) -> str | None:
    return "two-leaders" if game.reached else None
