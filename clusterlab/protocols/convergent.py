"""An always-available, eventually consistent key-value store.

Sources: Shapiro, Preguiça, Baquero and Zawirski, "Conflict-free Replicated Data Types", 2011
(states that form a join semilattice), and Demers et al., "Epidemic Algorithms for Replicated
Database Maintenance", 1987 (direct mail, with anti-entropy to deliver any updates that were
missed).

Each replica answers requests on its own, and the replicas converge whenever they can communicate.
The state is a map of multi-value registers: a key holds every value that no later write has
superseded. Concurrent writes on two sides of a partition are both kept, as siblings.

The store assumes that when a replica restarts with an empty disk, its clock hasn't been set back
(see `dynamo.store`). Any writes that the replica hadn't yet sent to others are lost with the disk.
"""

from typing import Any, ClassVar, Self, TypeAlias

from clusterlab.core.display import draw
from clusterlab.core.display.words import pluralize
from clusterlab.core.message import Tag
from clusterlab.core.node import Message, Node, NodeId, Timer, durable
from clusterlab.core.spec import Get, Put
from clusterlab.protocols.client import Refused, Reply, Request
from clusterlab.protocols.dynamo.store import value_of
from clusterlab.protocols.dynamo.versions import (
    Version,
    latest_versions,
    name_registers,
    next_vector,
)

__all__ = ["Compare", "ConvergentStore", "GossipDue", "Rumor"]

Registers: TypeAlias = tuple[tuple[str, tuple[Version, ...]], ...]
"""Pairs of a key and its versions, sorted by key."""


class Rumor(Message, says=lambda m: f"Here is an update: {name_registers(m.registers)}"):
    """Replica to replica: updates that the receiver may not have yet."""

    registers: Registers

    def tag_in_views(self) -> Tag:
        return Tag("Update", [name_registers([register]) for register in self.registers])


class Compare(
    Message, says=lambda m: f"Compare your data with mine: {name_registers(m.registers)}"
):
    """Replica to replica: the sender's full state, sent periodically for anti-entropy."""

    registers: Registers


class GossipDue(Timer, says="Compare data with another replica"):
    """Fires when it is time for the next round of anti-entropy."""


class ConvergentStore(Node):
    """A replica that serves reads and writes without coordinating with other replicas.

    It sends each write straight to every other replica, so a write spreads in one message delay,
    whatever `gossip_ms` is. Gossip only repairs what was lost. To measure gossip alone, isolate the
    replica while it writes, or use a `crdt` replica.

    Args:
        gossip_ms: How often to compare the full state with a randomly chosen peer.
    """

    members: tuple[NodeId, ...]
    gossip_ms: int = 200

    payload: Registers = durable(())
    written: int = durable(0)  # a counter that gives each local write a unique number

    # client -> serial of its latest write here. Durable, because a retry may arrive after a crash.
    sessions: dict[NodeId, int] = durable({})

    why_phrases: ClassVar = {
        "on_gossip_due": "{node} compares its data with a random replica's every "
        "{self.gossip_ms} ms, in case an update was lost",
        "self.payload != m.registers": "{node} has updates that {src} lacked",
        "Rumor": "{node} has accepted a write, and updates the other replicas in the background",
        "write": "{node} accepted a write from {src}",
        "on_rumor": "{node} merged an update from {src}, and a merge keeps both of two writes if "
        "neither knew of the other",
        "on_compare": "{node} merged {src}'s data, and a merge keeps both of two writes if neither "
        "knew of the other",
        "on_request": "{node} answers from its own replica, without asking the others",
    }

    @classmethod
    def group(cls, size: int = 3, **options: Any) -> list[Self]:
        """Create `size` replicas named n1, n2, ..."""
        members = tuple(f"n{i}" for i in range(1, size + 1))
        return [cls(name, members=members, **options) for name in members]

    @staticmethod
    def merge(mine: Registers, theirs: Registers) -> Registers:
        """Return the join of two states: for each key, the versions that aren't superseded."""
        both = dict(mine)
        for key, versions in theirs:
            both[key] = latest_versions((*both.get(key, ()), *versions), "vector")
        return tuple(sorted(both.items()))

    @property
    def peers(self) -> tuple[NodeId, ...]:
        """The IDs of the other replicas."""
        return tuple(member for member in self.members if member != self.id)

    def on_start(self) -> None:
        """Initialize the write counter and start gossiping.

        A replica that has lost its disk must not restart its counter at zero, or its new writes
        would look older than its earlier ones. The counter starts at the current time instead,
        which is higher than any value used before.
        """
        if not self.written:
            self.written = self.now_ms
        if self.peers:
            self.set_timer(GossipDue(), self.gossip_ms)

    def on_request(self, src: NodeId, m: Request) -> None:
        """Answer the request from local state, without contacting other replicas."""
        operation = m.operation
        known = dict(self.payload)
        if isinstance(operation, Get):
            self.send(src, Reply(m.serial, value_of(known.get(operation.key, ()))))
        elif isinstance(operation, Put):
            if m.serial > self.sessions.get(src, 0):
                self.sessions[src] = m.serial
                self.write(operation, known.get(operation.key, ()), (src, m.serial))
            self.send(src, Reply(m.serial, None))
        else:
            self.send(src, Refused(m.serial, f"a store without agreement cannot do {operation!r}"))

    def write(self, operation: Put, seen: tuple[Version, ...], request: tuple[NodeId, int]) -> None:
        """Overwrite the locally known versions of a key, and broadcast the new version."""
        self.written += 1
        vector = next_vector(seen, self.id, self.written)
        tag = (sum(count for _, count in vector), *request)
        rumor = ((operation.key, (Version(operation.value, tag, vector),)),)
        self.payload = self.merge(self.payload, rumor)
        self.broadcast(Rumor(rumor), self.peers)

    def on_rumor(self, src: NodeId, m: Rumor) -> None:
        """Merge an update. Duplicate and delayed updates are harmless."""
        self.payload = self.merge(self.payload, m.registers)

    def on_gossip_due(self, t: GossipDue) -> None:
        """Send the full state to a random peer for comparison."""
        self.send(self.choose(self.peers), Compare(self.payload))
        self.set_timer(GossipDue(), self.gossip_ms)

    def on_compare(self, src: NodeId, m: Compare) -> None:
        """Merge the peer's state, and send back the result if the peer is missing anything."""
        self.payload = self.merge(self.payload, m.registers)
        if self.payload != m.registers:
            self.send(src, Rumor(self.payload))

    def status(self) -> dict[str, Any]:
        conflicts = sum(len(versions) > 1 for _, versions in self.payload)
        keys = pluralize(len(self.payload), "key")
        label = keys + (f" · {conflicts} with siblings" if conflicts else "")
        return {"role": "replica", "epoch": 0, "label": label}

    def describe_change(self, name: str, before: Self) -> str | None:
        if name == "payload" and self.payload != before.payload:
            held = (
                f"{key}={' | '.join(repr(version.value) for version in versions)}"
                for key, versions in self.payload
            )
            return f"now holds {', '.join(held) or 'nothing'}"
        return ""

    def drawing(self) -> list[draw.Figure]:
        return [
            draw.Value(key, version.value) for key, versions in self.payload for version in versions
        ]
