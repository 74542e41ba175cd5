"""A worker, which processes one piece at a time and keeps the results in memory.

A result can be as large as its input, so the worker keeps the result until the leader needs it
(MapReduce, section 3.1, step 4; Ray stores task results the same way). A crash therefore also loses
the worker's finished pieces. Results from old jobs are never garbage collected.
"""

from typing import Any, Self

from clusterlab.core.node import NodeId, Timer, volatile
from clusterlab.protocols.computing.messages import Alive, Fetch, Fetched
from clusterlab.protocols.computing.word_count import Counts, count_words
from clusterlab.protocols.load_balancing.messages import Done, Work
from clusterlab.protocols.load_balancing.server import Server


class HeartbeatDue(Timer):
    """Fires when the next heartbeat is due."""


class Worker(Server):
    """A server that processes pieces of a job. Its `service_ms` is the time per word.

    Args:
        leader: The ID of the leader, which receives this worker's heartbeats.
        heartbeat_ms: The interval between heartbeats.
    """

    leader: NodeId = "leader"
    heartbeat_ms: int = 250

    results: dict[int, Counts] = volatile({})
    """The word counts of each finished piece."""

    def on_start(self) -> None:
        """Start sending heartbeats."""
        self.set_timer(HeartbeatDue(), self.heartbeat_ms)

    def on_heartbeat_due(self, t: HeartbeatDue) -> None:
        """Send the leader a heartbeat."""
        self.send(self.leader, Alive(idle=not self.working))
        self.set_timer(t, self.heartbeat_ms)

    def on_work(self, src: NodeId, m: Work) -> None:
        """Start a piece, unless the request is a retry and the piece is running or finished."""
        if m.number in self.results:
            self.report_done(src, m)
        elif all(m.number != running.number for _, running in self.working.values()):
            super().on_work(src, m)

    def begin(self, src: NodeId, m: Work) -> None:
        """Start a piece, and note that in the trace for the task chart."""
        self.note("task begins", m.number)
        super().begin(src, m)

    def finish(self, src: NodeId, m: Work) -> None:
        """Count the words, store the result, and notify the leader."""
        self.results[m.number] = count_words(m.key)  # type: ignore[arg-type]  # key is the text
        self.note("task ends", m.number)
        self.report_done(src, m)

    def report_done(self, leader: NodeId, m: Work) -> None:
        """Notify the leader that a piece is done, without sending the text back."""
        self.send(leader, Done(Work(m.number, m.user)))

    def on_fetch(self, src: NodeId, m: Fetch) -> None:
        """Send a piece's counts, or None if this worker doesn't have them."""
        self.send(src, Fetched(m.piece, self.results.get(m.piece)))

    def describe_change(self, name: str, before: Self) -> str:
        if name == "results" and (new := self.results.keys() - before.results.keys()):
            return f"has finished piece {' and '.join(map(str, sorted(new)))}"
        return ""

    def gauges(self) -> dict[str, Any]:
        pieces = [f"piece {work.number}" for _, work in self.working.values()]
        return {"role": "worker", "label": ", ".join(pieces)}
