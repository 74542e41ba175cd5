"""Observations for the prediction questions in lab 25.

Each public function returns the name of the option that matches a run. A result of None means that
the run doesn't answer the question.
"""

from clusterlab.core.cluster import BaseCluster


def dead_member(cluster: BaseCluster) -> str | None:
    """Report whether new rounds finished while a member was down."""
    crashes = cluster.trace.of("kill")
    if not crashes:
        return None
    crash = crashes[-1]
    back = next((event.seq for event in cluster.trace.of("restart") if event.seq > crash.seq), None)
    end = len(cluster.trace) if back is None else back
    if cluster.trace[end - 1].at_ms < crash.at_ms + 2_000:
        return None  # too soon after the crash to tell
    ended = [event for event in cluster.trace.notes("task counts") if crash.seq < event.seq < end]
    rounds = {event.data["data"][0] for event in ended}
    return "all-wait" if len(rounds) < 2 else "slower"


def partial_gangs(cluster: BaseCluster) -> str | None:
    """Report whether the two jobs behind the first one finished."""
    return {1: "deadlock", 3: "in-turn"}.get(len(cluster.history.ok()))
