"""The log files that a run's servers would have written, timestamped by their own clocks.

A trace records everything, but the operator of a real cluster sees only what the servers logged. A
`Log` is that limited view: the messages that each server sent and received, and its role changes.
Each message has an ID that appears in both the sender's and the receiver's log, as in distributed
tracing (Sigelman et al. 2010, "Dapper").

>>> from clusterlab.core.node import Message
>>> class Ping(Message):
...     number: int
>>> trace = Trace(servers=["a", "b"])
>>> _ = trace.append(0, "b", "skew", {"offset_ms": -300, "rate": 1.0})
>>> sent = trace.append(1000, "a", "send", {"dst": "b", "msg": Ping(7)})
>>> _ = trace.append(1010, "b", "deliver", {"src": "a", "msg": Ping(7)}, cause=sent)
>>> Log.of(trace)
09:00:00.710  b    gets Ping 7 from a
09:00:01.000  a    sends Ping 7 to b
"""

import dataclasses
import re
from collections import Counter
from collections.abc import Iterable, Iterator
from typing import Any

from clusterlab.core.display.tables import Table
from clusterlab.core.effects import ACCURATE_CLOCK, Clock, local_time
from clusterlab.core.errors import ScenarioError
from clusterlab.core.faults import Skew
from clusterlab.core.node import Deliver, Env, Message, Node, NodeId, run_in_place
from clusterlab.core.trace import Trace
from clusterlab.core.trace_events import AnyEvent, fault_of

LINES_MAX = 30
"""The maximum number of lines to display."""
START_TIME_OF_DAY_MS = 9 * 3_600_000
"""The time of day at which runs begin (9:00), in ms."""


class Line(Message):
    """A line in one server's log."""

    node: NodeId
    """The server that wrote the line."""
    number: int
    """The line number in that server's log, starting at 1."""
    clock_ms: int
    """The timestamp, according to that server's clock."""
    text: str
    sent: int | None = None
    """The message's ID, if this line records sending a message."""
    received: int | None = None
    """The message's ID, if this line records receiving a message."""

    def __str__(self) -> str:
        seconds, ms = divmod(START_TIME_OF_DAY_MS + self.clock_ms, 1000)
        minutes, seconds = divmod(seconds, 60)
        hours, minutes = divmod(minutes, 60)
        time = f"{hours % 24:02}:{minutes:02}:{seconds:02}.{ms:03}"
        return f"{time}  {self.node:<3}  {self.text}"


class Log:
    """Log lines from several servers, sorted by timestamp or merged by a collector."""

    def __init__(self, lines: Iterable[Line], held_back: int = 0) -> None:
        self.lines = tuple(lines)
        self.held_back = held_back
        """The number of lines that the collector hasn't merged yet."""

    @classmethod
    def of(cls, trace: Trace) -> Log:
        """Build the combined log of a run's servers, sorted by timestamp.

        Raises:
            ScenarioError: The trace was recorded with `record=False`, so it has no messages.
        """
        if not trace.meta.get("record", True):
            raise ScenarioError(
                "This run was recorded without its messages. Run it again without record=False."
            )
        return cls(sorted(_log_lines(trace), key=lambda line: line.clock_ms))

    def grep(self, pattern: str) -> Log:
        """Return the lines that match a regular expression, such as `"Work 7 |Done 7 "`.

        Raises:
            ScenarioError: The pattern is not a valid regular expression.
        """
        try:
            regex = re.compile(pattern)
        except re.error as error:
            raise ScenarioError(
                f"{pattern!r} is not a valid regular expression ({error}). Escape special "
                "characters with a backslash to search for them."
            ) from None
        return Log((line for line in self.lines if regex.search(str(line))), self.held_back)

    def counts(self) -> Table:
        """Return a table of how many lines of each kind each server wrote."""
        totals = Counter((" ".join(line.text.split()[:2]), line.node) for line in self.lines)
        kinds = sorted({kind for kind, _ in totals})
        nodes = sorted({node for _, node in totals})
        return Table({kind: {node: totals[kind, node] for node in nodes} for kind in kinds})

    def merged_by(self, collector: type[Node]) -> Log:
        """Feed the lines in order to a new `collector` node, and return the merged log."""
        node = collector("logs")
        for line in self.lines:
            run_in_place(node, Deliver(line.node, line), Env())
        state = node.state()
        return Log(state["merged"], len(state["waiting"]))

    def __len__(self) -> int:
        return len(self.lines)

    def __iter__(self) -> Iterator[Line]:
        return iter(self.lines)

    def __repr__(self) -> str:
        rows = [str(line) for line in self.lines[:LINES_MAX]]
        more = len(self.lines) - len(rows)
        if more:
            rows.append(f"... and {more:,} more lines. Use .grep(...) to filter them.")
        if self.held_back:
            rows.append(
                f"({self.held_back:,} lines are still waiting because `is_ready` is false for them)"
            )
        return "\n".join(rows) or "no lines"


def _log_lines(trace: Trace) -> Iterator[Line]:
    """Yield the log lines of all servers, in trace order."""
    clocks: dict[NodeId | None, Clock] = {}
    numbers: Counter[NodeId] = Counter()
    last_statuses: dict[NodeId, str] = {}
    servers = frozenset(trace.meta.get("servers", ()))
    for event in trace:
        if event.kind == "skew":
            clocks[event.node] = fault_of(event, Skew).clock(event.at_ms)
        if event.node not in servers or event.node is None:
            continue
        text = _line_text(event, last_statuses)
        if not text:
            continue
        clock_ms = local_time(event.at_ms, clocks.get(event.node, ACCURATE_CLOCK))
        numbers[event.node] += 1
        sent = event.seq if event.kind == "send" else None
        is_from_server = event.kind == "deliver" and event.data["src"] in servers
        received = _message_id(trace, event) if is_from_server else None
        yield Line(event.node, numbers[event.node], clock_ms, text, sent, received)


def _line_text(event: AnyEvent, last_statuses: dict[NodeId, str]) -> str:
    """Return the log line for an event, or "" if the event isn't logged."""
    if event.kind == "start":
        return "starts"
    if event.kind == "send":
        return f"sends {_abbreviate(event.data['msg'])} to {event.data['dst']}"
    if event.kind == "deliver":
        return f"gets {_abbreviate(event.data['msg'])} from {event.data['src']}"
    if event.kind == "error":
        return f"fails: {event.data['error']}"
    if event.kind == "state" and event.node is not None:
        status = " ".join(map(str, filter(None, (event.data.get("role"), event.data.get("label")))))
        before = last_statuses.get(event.node, status)
        last_statuses[event.node] = status
        return "" if status == before else f"is now {status}"
    return ""


def _message_id(trace: Trace, event: AnyEvent) -> int | None:
    """Return a delivered message's ID: the seq of the original send, even for a duplicate."""
    cause = event.cause
    if event.kind == "deliver" and cause is not None and trace[cause].kind == "duplicate":
        return trace[cause].cause
    return cause if event.kind == "deliver" else None


def _abbreviate(value: Any) -> str:
    """Abbreviate a message to its class name and first field, such as `Work 7`."""
    if not isinstance(value, Message):
        return str(value)
    first = next((getattr(value, f.name) for f in dataclasses.fields(value)), "")  # type: ignore[arg-type]
    detail = _abbreviate(first).rpartition(" ")[2] if isinstance(first, Message) else first
    return f"{type(value).__name__} {detail}".rstrip()
