"""Observations for the prediction questions in lab 27.

Each public function returns the name of the option that matches a run. If the run doesn't answer
the question, it returns None or raises `NoResult`.
"""

from clusterlab.core.cluster import BaseCluster
from clusterlab.core.display.plot import Plot
from clusterlab.course.described_run import latest_crash, require_only
from clusterlab.course.lab_27_storage.games import AttackGame, Place, PlacementGame
from clusterlab.experiments.question import Waiting
from clusterlab.experiments.storage.durability import REPORTED
from clusterlab.experiments.storage.files import READER


def four_crashes(cluster: BaseCluster | AttackGame) -> str | None:
    """Report whether the whole file outlasted a puzzle, or was returned by the latest read."""
    if isinstance(cluster, AttackGame):
        return "some" if cluster.reached else "all" if cluster.failure else None
    reads = [op for op in cluster.history if op.client == READER]
    latest_crash(cluster.trace)
    if not reads:
        raise Waiting("a read")
    require_only(cluster.trace, allow=lambda e: e.kind == "kill" and e.node in cluster.servers[1:])
    if reads[-1].outcome == "ok":
        return "all" if reads[-1].value else None
    is_any_up = any(cluster.health(name) == "up" for name in cluster.servers[1:])
    return "some" if is_any_up and cluster.health("meta") == "up" else None


def safest_placement(game: PlacementGame) -> str | None:
    """Report whether the winning placement gave every chunk its own group of servers."""
    if not game.reached:
        return None
    copysets = {move.servers for move in game.moves if isinstance(move, Place)}
    return "spread" if len(copysets) == len(game.moves) else "shared"


def stale_replica(cluster: BaseCluster) -> str | None:
    """Report what the first read returned."""
    read = next((op for op in cluster.history if op.client == READER), None)
    if read is None:
        return None
    return {"soup": "old"}.get(read.value) if read.outcome == "ok" else "nothing"


def power_outage(plot: Plot) -> str | None:
    """Report the measured probability of data loss with six failed servers."""
    percent = dict(plot.dots["Measured"])[REPORTED]
    if percent > 95:
        return "certain"
    return "tiny" if percent < 0.5 else "small" if 5 < percent < 20 else None
