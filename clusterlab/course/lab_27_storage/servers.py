"""The servers in lab 27's puzzles, which store a file that never changes.

They do only the re-replication of `clusterlab.protocols.storage`. Without writes, they need neither
leases nor versions, and a chunk's name stands for its data.
"""
# ruff: noqa: ARG002, D102 - handlers have fixed signatures, and `Node` documents the hooks

from typing import Any

from clusterlab.core.display import draw
from clusterlab.core.history import Invoke, Returned
from clusterlab.core.node import WORLD, Message, Node, NodeId, Timer, durable, volatile

META = "meta"
REPLICAS = 3
HEARTBEAT_MS, TIMEOUT_MS = 400, 500


class Heartbeat(Message, says="I am up, and these are my chunks"):
    """A chunk server's report to the metadata server."""

    chunks: frozenset[str]


class Copy(Message, says="Copy {chunk} to {target}"):
    """The metadata server's instruction to replace a lost replica."""

    chunk: str
    target: NodeId
    value_field_in_views = "chunk"


class Replica(Message, says="Store {chunk}"):
    """A chunk on its way to a disk."""

    chunk: str
    value_field_in_views = "chunk"


class HeartbeatDue(Timer, says="Send a heartbeat"):
    """Fires when it is time to report to the metadata server."""


class ServerTimeout(Timer, says="Declare {server} dead"):
    """Fires when a chunk server has sent no heartbeat for too long."""

    server: NodeId


class RepairDue(Timer, says="Replace the missing replicas"):
    """Fires when it is time to look for chunks that need another replica."""


class Storage(Node):
    """A chunk server in `rack`."""

    rack: str

    chunks: frozenset[str] = durable(frozenset())

    def on_start(self) -> None:
        self.on_heartbeat_due(HeartbeatDue())

    def on_heartbeat_due(self, t: HeartbeatDue) -> None:
        self.send(META, Heartbeat(self.chunks))
        self.set_timer(HeartbeatDue(), HEARTBEAT_MS)

    def on_invoke(self, src: NodeId, m: Invoke) -> None:
        """Store a chunk that the game has placed here."""
        assert isinstance(m.operation, Replica)
        self.on_replica(src, m.operation)
        self.send(WORLD, Returned("ok", None))

    def on_copy(self, src: NodeId, m: Copy) -> None:
        self.send(m.target, Replica(m.chunk))

    def on_replica(self, src: NodeId, m: Replica) -> None:
        self.chunks |= {m.chunk}
        self.on_heartbeat_due(HeartbeatDue())

    def status(self) -> dict[str, Any]:
        return {"role": "server", "epoch": 0, "label": ""}

    def drawing(self) -> list[draw.Figure]:
        return [draw.Items("chunks", [draw.Item(c, group=c) for c in sorted(self.chunks)])]


class Metadata(Node):
    """The metadata server, which replaces missing replicas every `repair_ms`."""

    repair_ms: int

    chunks: frozenset[str] = durable(frozenset())
    reports: dict[NodeId, frozenset[str]] = volatile({})  # the replicas of each live server

    def on_start(self) -> None:
        self.set_timer(RepairDue(), self.repair_ms)

    def on_heartbeat(self, src: NodeId, m: Heartbeat) -> None:
        self.chunks |= m.chunks
        self.reports[src] = m.chunks
        self.set_timer(ServerTimeout(src), TIMEOUT_MS)

    def on_server_timeout(self, t: ServerTimeout) -> None:
        del self.reports[t.server]

    def holders_of(self, chunk: str) -> list[NodeId]:
        """Return the live servers that have reported the chunk."""
        return sorted(server for server, chunks in self.reports.items() if chunk in chunks)

    def on_repair_due(self, t: RepairDue) -> None:
        loads = {server: len(chunks) for server, chunks in sorted(self.reports.items())}
        for chunk in sorted(self.chunks):
            holders = self.holders_of(chunk)
            candidates = [server for server in loads if server not in holders]
            if 0 < len(holders) < REPLICAS and candidates:
                emptiest = min(candidates, key=lambda server: loads[server])
                loads[emptiest] += 1
                self.send(holders[0], Copy(chunk, emptiest))
        self.set_timer(RepairDue(), self.repair_ms)

    def status(self) -> dict[str, Any]:
        return {"role": "metadata", "epoch": 0, "label": ""}

    def drawing(self) -> list[draw.Figure]:
        items = []
        for chunk in sorted(self.chunks):
            count = len(self.holders_of(chunk))
            state: draw.ItemState = "active" if count >= REPLICAS else "pending"
            note = f"×{count}" if count else "lost"
            items.append(draw.Item(chunk, state if count else "lost", chunk, note))
        return [draw.Items("replicas", items)]
