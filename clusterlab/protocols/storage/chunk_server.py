"""A chunk server, which stores replicas and orders the writes to chunks that it has a lease on.

Source: Ghemawat, Gobioff and Leung, "The Google File System" (2003), sections 3.1 and 4.5.

Unlike in the paper, a write replaces a whole chunk, its data travels through the primary, and the
primary detects duplicates. There are no record appends and no checksums. A server ignores a request
that it can't serve, and the client asks the metadata server again after a timeout.
"""

from typing import Any, NamedTuple

from clusterlab.core.display import draw
from clusterlab.core.node import Node, NodeId, Timer, durable, volatile
from clusterlab.protocols.storage.messages import (
    Chunk,
    ChunkData,
    ChunkWritten,
    CopyChunk,
    DeleteChunk,
    Heartbeat,
    NewVersion,
    ReadChunk,
    Replica,
    Replicate,
    Replicated,
    WriteChunk,
)


class HeartbeatDue(Timer):
    """Fires when it is time to report to the metadata server."""


class LeaseExpired(Timer):
    """Fires when the lease on a chunk ends."""

    chunk: Chunk


class PendingWrite(NamedTuple):
    """A write that the primary has ordered, but that some secondaries haven't confirmed yet."""

    serial: int
    version: int
    position: int
    missing: frozenset[NodeId]


class ChunkServer(Node):
    """A server that stores replicas of chunks. `MetadataServer.group` creates a whole cluster.

    Args:
        metadata_server: The ID of the metadata server.
        rack: The name of this server's rack.
        heartbeat_ms: How often to report to the metadata server.
        lease_ms: How long a lease lasts.
    """

    metadata_server: NodeId = "meta"
    rack: str = "a"
    heartbeat_ms: int = 200
    lease_ms: int = 1000

    chunks: dict[Chunk, Replica] = durable({})
    changes: int = durable(0)

    secondaries: dict[Chunk, tuple[NodeId, ...]] = volatile({})  # for each lease that it holds
    pending: dict[tuple[Chunk, NodeId], PendingWrite] = volatile({})  # by chunk and client

    def version_of(self, chunk: Chunk) -> int:
        """Return the version of this server's replica, or 0 if it has none."""
        return self.chunks[chunk].version if chunk in self.chunks else 0

    # --- Heartbeats ---

    def on_start(self) -> None:
        """Tell the metadata server what is on the disk."""
        self.on_heartbeat_due(HeartbeatDue())

    def on_heartbeat_due(self, t: HeartbeatDue) -> None:
        """Report the version of every replica."""
        versions = {chunk: self.version_of(chunk) for chunk in sorted(self.chunks)}
        self.send(self.metadata_server, Heartbeat(self.changes, versions))
        self.set_timer(HeartbeatDue(), self.heartbeat_ms)

    def report_change(self) -> None:
        """Send a heartbeat early, because a replica was added, advanced or deleted."""
        self.changes += 1
        self.on_heartbeat_due(HeartbeatDue())

    # --- Reads and writes ---

    def on_read_chunk(self, src: NodeId, m: ReadChunk) -> None:
        """Send the chunk's data, unless this replica is stale."""
        if self.version_of(m.chunk) >= m.version:
            self.send(src, ChunkData(m.serial, m.chunk, self.chunks[m.chunk].data))

    def on_write_chunk(self, src: NodeId, m: WriteChunk) -> None:
        """As the primary, give the write the next position and pass it on to the secondaries."""
        if m.chunk not in self.secondaries or self.version_of(m.chunk) != m.version:
            return
        replica = self.chunks[m.chunk] = self.after_write(self.chunks[m.chunk], src, m)
        secondaries = self.secondaries[m.chunk]
        self.broadcast(Replicate(m.chunk, replica), secondaries)
        write = PendingWrite(m.serial, m.version, replica.writes, frozenset(secondaries))
        self.track(m.chunk, src, write)

    def after_write(self, replica: Replica, client: NodeId, m: WriteChunk) -> Replica:
        """Return the replica after a write. A duplicate takes a position but changes no data."""
        serials = dict(replica.serials)
        if m.serial > serials.get(client, 0):
            serials[client] = m.serial
            replica = replica._replace(data=m.data, serials=tuple(sorted(serials.items())))
        return replica._replace(writes=replica.writes + 1)

    def on_replicate(self, src: NodeId, m: Replicate) -> None:
        """As a secondary, store the write, unless it comes from the primary of another version."""
        if self.version_of(m.chunk) != m.replica.version:
            return
        if m.replica.writes > self.chunks[m.chunk].writes:
            self.chunks[m.chunk] = m.replica
        self.send(src, Replicated(m.chunk, m.replica.version, m.replica.writes))

    def on_replicated(self, src: NodeId, m: Replicated) -> None:
        """Count a secondary's confirmation toward every write that it covers."""
        for (chunk, client), write in sorted(self.pending.items()):
            if (chunk, write.version) == (m.chunk, m.version) and write.position <= m.writes:
                self.track(chunk, client, write._replace(missing=write.missing - {src}))

    def track(self, chunk: Chunk, client: NodeId, write: PendingWrite) -> None:
        """Acknowledge a write if every replica has it, and otherwise keep waiting."""
        if write.missing:
            self.pending[chunk, client] = write
        else:
            self.pending.pop((chunk, client), None)
            self.send(client, ChunkWritten(write.serial, chunk))

    # --- Instructions from the metadata server ---

    def on_new_version(self, src: NodeId, m: NewVersion) -> None:
        """Advance an up-to-date replica, which fences off the previous primary."""
        if not m.current <= self.version_of(m.chunk) < m.version:
            return
        replica = self.chunks.get(m.chunk, Replica())._replace(version=m.version, writes=0)
        self.chunks[m.chunk] = replica
        self.secondaries.pop(m.chunk, None)
        if self.id == m.servers[0]:
            self.secondaries[m.chunk] = m.servers[1:]
            self.set_timer(LeaseExpired(m.chunk), self.lease_ms)
            self.broadcast(CopyChunk(m.chunk, replica), m.copy_to)
        self.report_change()

    def on_lease_expired(self, t: LeaseExpired) -> None:
        """Stop accepting writes to the chunk."""
        self.secondaries.pop(t.chunk, None)

    def on_copy_chunk(self, src: NodeId, m: CopyChunk) -> None:
        """Store a new replica, or replace an older one."""
        if self.version_of(m.chunk) < m.replica.version:
            self.chunks[m.chunk] = m.replica
            self.secondaries.pop(m.chunk, None)
            self.report_change()

    def on_delete_chunk(self, src: NodeId, m: DeleteChunk) -> None:
        """Delete a stale replica, unless a newer one has replaced it in the meantime."""
        if self.version_of(m.chunk) == m.version:
            del self.chunks[m.chunk]
            self.secondaries.pop(m.chunk, None)
            self.report_change()

    # --- Views ---

    def status(self) -> dict[str, Any]:
        return {"role": "chunk server", "epoch": 0, "label": f"rack {self.rack}"}

    def drawing(self) -> list[draw.Figure]:
        items = []
        for chunk, replica in sorted(self.chunks.items()):
            star = " ★" if chunk in self.secondaries else ""
            items.append(draw.Item(chunk, group=chunk, note=f"v{replica.version}{star}"))
        return [draw.Items("chunks", items)]
