"""Observations for the prediction questions in lab 15.

Each public function returns the name of the option that matches a run. A result of None means that
the run doesn't answer the question.
"""

from collections.abc import Sequence

from clusterlab.check.search.report import Report
from clusterlab.core.cluster import BaseCluster
from clusterlab.notebook.playing.network_game import NetworkGame
from clusterlab.protocols.raft import VoteReply


def next_leader(cluster: BaseCluster) -> str | None:
    """Report whether the current leader won a majority of the votes in a later term."""
    leader = cluster.leader()
    if leader is None:
        return None
    term = cluster.status(leader)["epoch"]
    replies = [event.data["msg"] for event in cluster.trace.of("deliver") if event.node == leader]
    granted = sum(getattr(reply, "granted", False) and reply.term == term for reply in replies)
    return "same-term" if term == 1 else "majority-later-term" if 1 + granted >= 3 else None


def same_timeout(cluster: BaseCluster) -> str:
    return "never" if cluster.leader() is None else "first-timeout"


def stale_log(run: tuple[Sequence[int], bool] | NetworkGame) -> str | None:
    """Report whether the candidate got the vote, and whether the voter adopted its term."""
    if isinstance(run, NetworkGame):
        if not run.reached:
            return None
        reply = next(
            event.data["msg"]
            for event in run.trace.of("deliver")
            if event.node == "n3" and isinstance(event.data["msg"], VoteReply)
        )
        return "wins" if reply.granted else "term-adopted" if reply.term > 1 else "term-ignored"
    terms, granted = run
    return "wins" if granted else "term-adopted" if len({*terms}) == 1 else "term-ignored"


def comes_back(terms: tuple[int, int]) -> str:
    """Report whether the leader stepped down, by comparing its term before and after healing."""
    return "leader-steps-down" if terms[1] > terms[0] else "leader-stays"


def no_restriction(found: Report | NetworkGame) -> str | None:
    if isinstance(found, NetworkGame):
        return "overwritten" if found.reached else None
    return "overwritten" if found.verdict == "violated" else "safe"
