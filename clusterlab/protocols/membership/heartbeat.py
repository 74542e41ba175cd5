"""A heartbeat failure detector, which suspects any node whose heartbeats time out.

Source: Chandra and Toueg, "Unreliable Failure Detectors for Reliable Distributed Systems" (1996),
Figure 10.

A failure detector has two goals. Completeness means that every crashed node is eventually
suspected, permanently, by all healthy nodes. This is easy to achieve. Accuracy means that no
healthy node is suspected. This is impossible if messages can be delayed indefinitely (Fischer,
Lynch and Paterson 1985), because a slow node looks exactly like a crashed one.

Eventual accuracy is possible, though. Whenever a suspected node turns out to be up, the detector
increases its timeout for that node. If delays have an upper bound, even an unknown bound, the
timeout exceeds that bound after a finite number of false positives.
"""

from typing import Any, Self

from clusterlab.core.node import Message, Node, NodeId, Timer, volatile


class Heartbeat(Message):
    """Sent periodically to all other nodes to show that the sender is up."""


class HeartbeatDue(Timer):
    """Fires when it is time to send the next heartbeat."""


class HeartbeatTimeout(Timer):
    """Fires when no heartbeat has arrived from `node` within its timeout."""

    node: NodeId


class HeartbeatDetector(Node):
    """A node that sends heartbeats to all other nodes and monitors their heartbeats.

    Args:
        heartbeat_ms: The interval between heartbeats.
        timeout_ms: How long to wait for a node's next heartbeat before suspecting it.
        timeout_increment_ms: How much to increase a node's timeout after each false positive. If 0,
            the timeout is fixed.
    """

    members: tuple[NodeId, ...]
    heartbeat_ms: int = 100
    timeout_ms: int = 350
    timeout_increment_ms: int = 50

    suspected: set[NodeId] = volatile(set())
    timeouts_ms: dict[NodeId, int] = volatile({})  # node -> its current timeout

    @classmethod
    def group(cls, size: int = 5, **options: Any) -> list[Self]:
        """Create `size` nodes named n1, n2, ..., which all monitor each other."""
        members = tuple(f"n{number}" for number in range(1, size + 1))
        return [cls(name, members=members, **options) for name in members]

    @property
    def others(self) -> tuple[NodeId, ...]:
        """The IDs of the other members."""
        return tuple(node for node in self.members if node != self.id)

    def on_start(self) -> None:
        """Send the first heartbeat, and start a timeout for each of the other nodes."""
        self.timeouts_ms = dict.fromkeys(self.others, self.timeout_ms)
        for node in self.others:
            self.set_timer(HeartbeatTimeout(node), self.timeout_ms)
        self.broadcast_heartbeat()

    def broadcast_heartbeat(self) -> None:
        """Broadcast a heartbeat, and schedule the next one."""
        self.broadcast(Heartbeat(), self.others)
        self.set_timer(HeartbeatDue(), self.heartbeat_ms)

    def on_heartbeat_due(self, t: HeartbeatDue) -> None:
        """Send the next heartbeat."""
        self.broadcast_heartbeat()

    def on_heartbeat(self, src: NodeId, m: Heartbeat) -> None:
        """Reset the sender's timeout. If the sender was wrongly suspected, lengthen its timeout."""
        if src in self.suspected:
            self.suspected.discard(src)
            self.timeouts_ms[src] += self.timeout_increment_ms
        self.set_timer(HeartbeatTimeout(src), self.timeouts_ms[src])

    def on_heartbeat_timeout(self, t: HeartbeatTimeout) -> None:
        """Suspect a node that has timed out, although it may only be slow or unreachable."""
        self.suspected.add(t.node)

    def status(self) -> dict[str, Any]:
        suspects = tuple(sorted(self.suspected))
        label = f"suspects {', '.join(suspects)}" if suspects else "no suspects"
        role = "suspicious" if suspects else "calm"
        return {"role": role, "epoch": 0, "label": label, "suspects": suspects}
