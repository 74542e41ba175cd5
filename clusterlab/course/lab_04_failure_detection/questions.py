"""Observations for the prediction questions in lab 04.

Each public function returns the name of the option that matches a run. If the run doesn't answer
the question, it returns None or raises `NoResult`.
"""

from clusterlab.core.cluster import BaseCluster
from clusterlab.course.described_run import (
    latest_crash,
    require_only,
)
from clusterlab.course.lab_04_failure_detection.games import NightGame
from clusterlab.experiments.detection.detection_run import suspicion_events
from clusterlab.experiments.question import Waiting
from clusterlab.protocols.membership import Swim


def gossip(cluster: BaseCluster) -> str | None:
    """Report how many protocol periods it took for every node to learn of a crash."""
    require_only(cluster.trace, latest_crash(cluster.trace), since_ms=0)
    dead = [node for node in cluster.servers if cluster.health(node) == "dead"]
    known = [
        event
        for event in suspicion_events(cluster.trace)
        if event.of in dead[:1] and event.since_ms
    ]
    if not known or len({event.by for event in known}) < len(cluster.servers) - len(dead):
        raise Waiting("every member to learn of the crash")
    periods = (known[-1].at_ms - known[0].at_ms) / Swim.period_ms
    return "4-periods" if periods < 12 else "25-periods" if periods < 37 else "49-periods"


def long_pause(game: NightGame) -> str | None:
    """Report whether the learner has won by replacing a healthy primary."""
    return "fails-over" if game.reached and game.false_positives else None


def fast_failover(game: NightGame) -> str | None:
    """Report whether the learner has won without waiting out the usual pauses."""
    return "shorter" if game.reached and game.false_positives > 1 else None
