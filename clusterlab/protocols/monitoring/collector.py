"""A log collector that orders lines by causality instead of by timestamp.

Only two things are known about the order of events: each machine's own events happen in sequence,
and a message is sent before it is received. Any order that respects both is valid (Lamport, "Time,
Clocks, and the Ordering of Events in a Distributed System", 1978).

Lost lines aren't handled. Any line that depends on a lost line would wait forever.
"""

from clusterlab.core.logs import Line
from clusterlab.core.node import Node, NodeId, volatile


class Collector(Node):
    """Receives log lines from all machines in any order, and merges them into one log."""

    merged: list[Line] = volatile([])
    """The merged log so far."""
    waiting: list[Line] = volatile([])
    """The lines that arrived before one of their causal predecessors."""

    def on_line(self, src: NodeId, m: Line) -> None:
        """Buffer the line, then merge every buffered line whose predecessors are merged."""
        self.waiting.append(m)
        index = 0
        while index < len(self.waiting):
            if self.is_ready(self.waiting[index]):
                self.merged.append(self.waiting.pop(index))
                index = 0
            else:
                index += 1

    def is_ready(self, line: Line) -> bool:
        """Whether every line that happened before `line` has been merged."""
        same_node = [other for other in self.merged if other.node == line.node]
        sent = [other.sent for other in self.merged]
        return len(same_node) == line.number - 1 and (
            line.received is None or line.received in sent
        )
