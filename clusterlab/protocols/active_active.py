"""Active-active (multi-leader) replication: two servers accept writes and merge their state.

Sources: Shapiro, Preguiça, Baquero and Zawirski, "Conflict-Free Replicated Data Types" (2011),
describes state that can be merged. Kingsbury's analysis of Hazelcast 3.8.3 (Jepsen, 2017) shows the
alternative, in which the later value completely overwrites the earlier value.

A server acknowledges each write immediately and replicates it in the background. Both servers
therefore stay available during a partition, and `merge` decides what survives when the partition
heals. The state here is a grow-only set: a shopping basket that supports adding items but not
removing them. Merging takes the union, which loses nothing and gives the same result in any order.
"""

from typing import Any, Self

from clusterlab.core.display import draw
from clusterlab.core.node import Message, Node, NodeId, Timer, durable
from clusterlab.protocols.client import Refused, Reply, Request

__all__ = ["ActiveActive", "AddItem", "Basket", "ShareDue"]


class AddItem(Message):
    """A client operation that adds an item to the basket and returns None."""

    item: str


class Basket(Message):
    """Server to server: the sender's whole basket, and the logical timestamp of its last write."""

    stamp: int
    items: tuple[str, ...]


class ShareDue(Timer):
    """Fires when it is time to send the basket to the partner."""


class ActiveActive(Node):
    """A server in a pair where both servers accept writes.

    Args:
        share_ms: How often to send the basket to the partner.
    """

    partner: NodeId
    share_ms: int = 50

    items: tuple[str, ...] = durable(())  # sorted by name
    stamp: int = durable(0)

    @classmethod
    def pair(cls, **options: Any) -> list[Self]:
        """Create servers n1 and n2 as each other's partners."""
        return [cls("n1", partner="n2", **options), cls("n2", partner="n1", **options)]

    def on_start(self) -> None:
        """Schedule the first message to the partner."""
        self.set_timer(ShareDue(), self.share_ms)

    def on_request(self, src: NodeId, m: Request) -> None:
        """Add the item and reply immediately. The basket is a set, so retries are harmless."""
        if not isinstance(m.operation, AddItem):
            self.send(src, Refused(m.serial, "a basket only takes AddItem"))
            return
        self.items = tuple(sorted({*self.items, m.operation.item}))
        self.stamp += 1
        self.send(src, Reply(m.serial, None))

    def on_share_due(self, t: ShareDue) -> None:
        """Send the whole basket, because the partner may have missed earlier messages."""
        self.send(self.partner, Basket(self.stamp, self.items))
        self.set_timer(ShareDue(), self.share_ms)

    def on_basket(self, src: NodeId, m: Basket) -> None:
        """Merge the partner's basket into this server's basket."""
        self.items = self.merge(src, m)
        self.stamp = max(self.stamp, m.stamp)

    def merge(self, src: NodeId, m: Basket) -> tuple[str, ...]:
        """Return the union of both baskets. Union is commutative, associative and idempotent."""
        return tuple(sorted({*self.items, *m.items}))

    def status(self) -> dict[str, Any]:
        return {
            "role": "leader",
            "title": "active",
            "epoch": self.stamp,
            "label": f"{len(self.items)} items",
        }

    def drawing(self) -> list[draw.Figure]:
        return [draw.Value("items", self.items, version=self.stamp)]
