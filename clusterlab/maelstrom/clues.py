"""The lines of an explanation, and the recorded messages and faults that they describe."""

import json
from collections.abc import Collection, Iterator, Mapping, Sequence
from typing import Any, NamedTuple

from clusterlab.core.faults import Link, Partition
from clusterlab.core.trace import Trace
from clusterlab.core.trace_events import AnyEvent, DeliverEvent, DropEvent, endpoints
from clusterlab.maelstrom.wire import printable, to_json

_DROPPED = {
    "partition": "dropped by a partition",
    "blocked": "dropped by a partition",
    "isolated": "dropped by a partition",
    "dead": "dropped because the receiver was down",
    "lost": "lost",
}


class Evidence(NamedTuple):
    """One line of an explanation. `seq` is the event that it describes, if there is only one."""

    seq: int | None
    text: str


class RecordedRun:
    """A finished trace, and the text of its messages, keyed by the `seq` of their send events."""

    def __init__(self, trace: Trace, lines: Mapping[int, bytes]) -> None:
        self.events, self._lines = trace.events, lines
        classes = trace.meta["classes"].items()
        self.clients = {name for name, kind in classes if kind == "Client"}
        self.services = {name for name, kind in classes if kind == "Service"}

    def line(self, event: AnyEvent) -> bytes:
        """Return the message that an event sent, delivered or dropped."""
        return self._lines[(event.seq if event.kind == "send" else event.cause) or 0]

    def body(self, event: AnyEvent) -> Any:
        """Return the body of that message."""
        return json.loads(self.line(event))["body"]

    def between_servers(self, start: int, end: int) -> Iterator[DeliverEvent | DropEvent]:
        """Yield the deliveries and drops of messages among nodes and services."""
        return (
            event
            for event in self.events[start:end]
            if event.kind in ("deliver", "drop")
            and event.node not in self.clients
            and event.data["src"] not in self.clients
        )

    def message(self, event: AnyEvent) -> Evidence:
        """Describe a message, and why it was dropped if it was."""
        src, dest = endpoints(event)
        text = f"{src} -> {dest} {printable(to_json(self.body(event)), 110)}"
        suffix = f", {_DROPPED[event.data['why']]}" if event.kind == "drop" else ""
        return Evidence(event.seq, text + suffix)

    def drops(self, events: Sequence[DropEvent]) -> Iterator[Evidence]:
        """Describe dropped messages, and the partition that dropped the first one."""
        first = events[0]
        why, src, dst = first.data["why"], first.data["src"], first.node
        for event in reversed(self.events[: first.seq]):
            match event.fault:
                case Partition(groups=groups) if why == "partition":
                    sides = printable(" | ".join(" ".join(group) for group in groups), 110)
                    yield Evidence(event.seq, f"the network was partitioned: {sides}")
                    break
                case Link() as link if why == "blocked" and (link.src, link.dst) == (src, dst):
                    yield Evidence(event.seq, f"a partition blocked the link from {src} to {dst}")
                    break
        yield from map(self.message, events)

    def crashes(self, start: int, end: int, nodes: Collection[str]) -> list[Evidence]:
        """Describe the first crashes of some nodes."""
        events = (e for e in self.events[start:end] if e.kind == "kill" and e.node in nodes)
        return [Evidence(event.seq, f"{event.node} was killed") for event in events][:2]
