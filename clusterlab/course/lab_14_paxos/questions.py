"""Observations for the prediction questions in lab 14.

Each public function returns the name of the option that matches a run. If the run doesn't answer
the question, it returns None or raises `NoResult`.
"""

from collections import Counter
from collections.abc import Iterable, Mapping
from typing import Any

from clusterlab.check.search.report import Report
from clusterlab.core.cluster import BaseCluster
from clusterlab.core.trace import Trace
from clusterlab.core.trace_events import SendEvent
from clusterlab.course.described_run import (
    latest,
    require_intact_disks,
    require_lasting,
    require_only,
    require_time,
)
from clusterlab.experiments.question import OtherRun, Waiting
from clusterlab.notebook.playing.network_game import NetworkGame
from clusterlab.protocols.paxos import Accepted

OPTIONS = {"Ada": "red", "Bob": "green", "red": "red", "green": "green"}
"""The option for each value. The ready-made puzzles propose the two colors."""
IN_FLIGHT_MS = 150
"""By this time, an `Accept` and the votes that it causes have arrived."""
GO_BACK = "Go back with ‹ until only one acceptor has voted, and click p1 there."


def _votes_for_p1(trace: Trace) -> list[SendEvent]:
    """Return the events in which an acceptor tells p1 that it has accepted p1's proposal."""
    sends = (event for event in trace.of("send") if event.data["dst"] == "p1")
    votes = (event for event in sends if isinstance(event.data["msg"], Accepted))
    return [event for event in votes if event.data["msg"].ballot.proposer == "p1"]


def _chosen(votes: Iterable[SendEvent]) -> Accepted | None:
    """Return the vote that two of the three acceptors have cast, if there is one."""
    counts = Counter(vote for vote, _ in {(event.data["msg"], event.node) for event in votes})
    return next((vote for vote, count in counts.items() if count >= 2), None)


def proposer_crashes(cluster: BaseCluster) -> str | None:
    """Report whether a value was chosen and learned after p1 crashed with one vote."""
    trace, awaited = cluster.trace, "you to press Request, and to crash p1 after the first vote"
    crash = latest(trace, "kill", awaited, lambda event: event.node == "p1")
    votes = _votes_for_p1(trace)
    if (count := len({vote.node for vote in votes if vote.seq < crash.seq})) != 1:
        if count:
            raise OtherRun(f"p1 crashed too late, after {count} votes", GO_BACK)
        raise OtherRun("p1 crashed too early, before the first vote")
    until_ms = crash.at_ms + IN_FLIGHT_MS
    require_only(trace, crash, until_ms=until_ms, allow=lambda event: event.node == "p2")
    require_lasting(trace, crash, until_ms)
    require_time(cluster, crash, IN_FLIGHT_MS)
    if any(note.at_ms < until_ms for note in trace.notes("chosen")):
        raise OtherRun("p2 wasn't cut off, so it heard the votes")
    return "chosen-unknown" if _chosen(votes) else "not-chosen"


def second_proposal(run: BaseCluster | str) -> str | None:
    """Report which value p2 returned. `run` may be just that value."""
    if isinstance(run, BaseCluster):
        done = run.history.ok()
        if (second := next((op for op in reversed(done) if op.client == "p2"), None)) is None:
            raise Waiting("p2's result")
        chosen = _chosen(vote for vote in _votes_for_p1(run.trace) if vote.seq < second.invoke_seq)
        if chosen is None:
            raise OtherRun("p1's value hadn't been chosen yet")
        if second.value == chosen.value:
            return "red"
        require_intact_disks(run.trace)
        return "green"
    return OPTIONS.get(run)


def ask_first(game: NetworkGame) -> str | None:
    return "answers-go-stale" if game.reached else None


def volatile(found: Report | NetworkGame) -> str | None:
    if isinstance(found, NetworkGame):
        return "breaks-promise" if found.reached else None
    return "breaks-promise" if found.verdict == "violated" else "safe-on-disk"


def duel(chosen: Mapping[Any, int] | NetworkGame) -> str | None:
    """Report whether a livelock occurred.

    `chosen` is the duel puzzle, or the number of successful runs for each backoff policy.
    """
    if isinstance(chosen, NetworkGame):
        return "livelock" if chosen.reached else None
    return "livelock" if min(chosen.values()) == 0 else "higher-ballot-wins"


def half_accepted(game: NetworkGame) -> str | None:
    """Report the value that p2 proposed after promises from a1 and a2."""
    proposed = game.state("p2")["proposed"]
    return OPTIONS.get(proposed.value) if game.reached and proposed else None
