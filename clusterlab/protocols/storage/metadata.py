"""The metadata server of a file system, which knows where each chunk is but never sees its data.

Source: Ghemawat, Gobioff and Leung, "The Google File System" (2003), sections 2.6, 3.1, 4.3 and
4.5. The paper calls this server the master, and HDFS calls it the NameNode.

Only the chunk versions are on disk. The locations come from the chunk servers' heartbeats.

One mechanism creates chunks, grants leases and replaces lost replicas. The server picks a new
version and a set of servers, and waits until all of them report that version. From then on, every
other replica is stale. A write needs all replicas of its version, so a primary can't complete a
write once any of its secondaries has advanced. Safety therefore doesn't depend on clocks.

Unlike in the paper, re-replication also advances the version, leases are neither extended nor
revoked, and the metadata server isn't replicated. There are no directories, and files can't be
deleted.
"""

from string import ascii_lowercase
from typing import Any, NamedTuple
from zlib import crc32

from clusterlab.core.display import draw
from clusterlab.core.errors import BadValue
from clusterlab.core.node import Node, NodeId, Timer, durable, volatile
from clusterlab.protocols.storage.chunk_server import ChunkServer, LeaseExpired
from clusterlab.protocols.storage.messages import (
    Chunk,
    DeleteChunk,
    Heartbeat,
    Locate,
    Location,
    NewVersion,
)
from clusterlab.protocols.storage.placement import across_racks


class ServerTimeout(Timer):
    """Fires when a chunk server has sent no heartbeat for too long."""

    server: NodeId


class ProposalOverdue(Timer):
    """Fires when some servers haven't confirmed a chunk's new version in time."""

    chunk: Chunk


class RepairDue(Timer):
    """Fires when it is time to look for a chunk that needs another replica."""


class Proposal(NamedTuple):
    """A new version of a chunk, and the servers that will store it. The first is the primary."""

    version: int
    servers: tuple[NodeId, ...]


class MetadataServer(Node):
    """The server that tracks chunks, grants leases and replaces lost replicas.

    Args:
        racks: The rack of each chunk server.
        replicas: How many replicas each chunk should have.
        timeout_ms: How long to wait for a heartbeat before declaring a chunk server dead.
        lease_ms: How long a lease lasts.
        repair_ms: The pause between repairs, which limits the load that they cause.
    """

    racks: dict[NodeId, str]
    replicas: int = 3
    timeout_ms: int = 700
    lease_ms: int = 1000
    repair_ms: int = 200

    versions: dict[Chunk, int] = durable({})  # the current version of each chunk
    proposed: dict[Chunk, int] = durable({})  # the highest proposed version, which is never reused

    reports: dict[NodeId, dict[Chunk, int]] = volatile({})  # the replicas of each live server
    changes: dict[NodeId, int] = volatile({})  # from each live server's latest heartbeat
    unheard: set[NodeId] = volatile(set())  # neither reported nor timed out since the last restart
    proposals: dict[Chunk, Proposal] = volatile({})
    leases: dict[Chunk, tuple[NodeId, ...]] = volatile({})  # the primary, then the secondaries
    writers: dict[NodeId, Locate] = volatile({})  # the clients that are waiting for a lease

    @classmethod
    def group(
        cls,
        size: int = 6,
        racks: int = 2,
        chunk_server: type[ChunkServer] = ChunkServer,
        **options: Any,
    ) -> list[Node]:
        """Create the metadata server `meta` and `size` chunk servers, named a1, a2, ..., b1, ...

        Args:
            size: The number of chunk servers.
            racks: The number of racks, which are named a, b, c and so on.
            chunk_server: The class of the chunk servers.
            **options: Settings for the metadata server.
        """
        if size < 1 or not 1 <= racks <= len(ascii_lowercase) or options.get("replicas", 1) < 1:
            raise BadValue("A file system needs 1 to 26 racks, and at least 1 server and replica.")
        places = sorted((ascii_lowercase[n % racks], n // racks + 1) for n in range(size))
        meta = cls("meta", racks={f"{rack}{n}": rack for rack, n in places}, **options)
        servers = (chunk_server(s, rack=r, lease_ms=meta.lease_ms) for s, r in meta.racks.items())
        return [meta, *servers]

    # --- Which replicas exist ---

    def on_start(self) -> None:
        """Wait for the chunk servers to report their replicas."""
        self.unheard = set(self.racks)
        for server in sorted(self.racks):
            self.set_timer(ServerTimeout(server), self.timeout_ms)
        self.set_timer(RepairDue(), self.repair_ms)

    def on_heartbeat(self, src: NodeId, m: Heartbeat) -> None:
        """Record a chunk server's replicas, and act on what has changed."""
        if m.changes < self.changes.get(src, 0):
            return  # It was delayed. If the server has lost its disk instead, it will time out.
        self.reports[src], self.changes[src] = dict(m.versions), m.changes
        self.unheard.discard(src)
        self.set_timer(ServerTimeout(src), self.timeout_ms)
        for chunk, version in sorted(m.versions.items()):
            current = self.holders_of(chunk)
            if chunk in self.proposals:
                self.grant_if_confirmed(chunk)
            elif src not in current and len(current) >= self.replicas:
                self.send(src, DeleteChunk(chunk, version))
        self.answer_writers()

    def on_server_timeout(self, t: ServerTimeout) -> None:
        """Declare a chunk server dead, so that its replicas no longer count."""
        self.reports.pop(t.server, None)
        self.changes.pop(t.server, None)
        self.unheard.discard(t.server)

    def up_to_date_servers(self, chunk: Chunk) -> set[NodeId]:
        """Return the live servers whose replica of an existing chunk isn't stale."""
        # §4.5: a higher version belongs to a proposal that was interrupted, and is up to date too.
        current = self.versions[chunk]
        return {name for name, report in self.reports.items() if report.get(chunk, 0) >= current}

    def holders_of(self, chunk: Chunk) -> set[NodeId]:
        """Return the servers that clients may use. A chunk that doesn't exist yet has none."""
        return set(self.up_to_date_servers(chunk)) if chunk in self.versions else set()

    # --- Clients ---

    def on_locate(self, src: NodeId, m: Locate) -> None:
        """Tell a reader where the chunk is. A writer has to wait until there is a lease."""
        version = self.versions.get(m.chunk, 0)
        servers = tuple(sorted(self.holders_of(m.chunk)))
        if m.for_write:
            self.writers[src] = m
            self.answer_writers()
        elif servers or version == 0:
            self.send(src, Location(m.serial, m.chunk, version, servers))

    def answer_writers(self) -> None:
        """Send each waiting client to its chunk's primary, or start to appoint one."""
        for client, m in sorted(self.writers.items()):
            if m.chunk in self.leases:
                version = self.versions[m.chunk]
                self.send(client, Location(m.serial, m.chunk, version, self.leases[m.chunk]))
                del self.writers[client]
            elif self.may_propose(m.chunk):
                self.propose(m.chunk)

    # --- New versions and leases ---

    def may_propose(self, chunk: Chunk) -> bool:
        """Return whether the chunk can get a new version now."""
        # After a restart, a server that merely hasn't reported yet must not be left out.
        if self.unheard or chunk in self.leases or chunk in self.proposals:
            return False
        return bool(self.holders_of(chunk) if chunk in self.versions else self.reports)

    def propose(self, chunk: Chunk) -> None:
        """Ask the up-to-date replicas to advance to a new version, and add any that are missing."""
        holders = self.emptiest_first(chunk, self.holders_of(chunk))[: self.replicas]
        if len(holders) == self.replicas and self.is_in_one_rack(set(holders)):
            holders.pop()  # to make room for a replica in another rack
        candidates = self.emptiest_first(chunk, self.reports.keys() - holders)
        count = min(self.replicas - len(holders), len(candidates))
        added = tuple(self.place_replicas(list(holders), candidates, count))
        servers = (*holders, *added)

        current = self.versions.get(chunk, 0)
        version = self.proposed[chunk] = self.proposed.get(chunk, 0) + 1
        self.proposals[chunk] = Proposal(version, servers)
        self.set_timer(ProposalOverdue(chunk), self.timeout_ms)
        if current == 0:  # a new chunk is empty, so there is nothing to copy
            self.broadcast(NewVersion(chunk, current, version, servers, copy_to=()), servers)
        else:
            self.broadcast(NewVersion(chunk, current, version, servers, copy_to=added), holders)

    def grant_if_confirmed(self, chunk: Chunk) -> None:
        """Make the proposed version current once all of its servers have it."""
        version, servers = self.proposals[chunk]
        if all(self.reports.get(server, {}).get(chunk) == version for server in servers):
            del self.proposals[chunk]
            self.cancel_timer(ProposalOverdue(chunk))
            self.versions[chunk] = version
            self.leases[chunk] = servers
            self.set_timer(LeaseExpired(chunk), self.lease_ms)

    def on_proposal_overdue(self, t: ProposalOverdue) -> None:
        """Abandon a proposal. The next write or repair makes a new one."""
        self.proposals.pop(t.chunk, None)

    def on_lease_expired(self, t: LeaseExpired) -> None:
        """Allow the chunk to get a new primary."""
        self.leases.pop(t.chunk, None)

    # --- Placement and re-replication ---

    def place_replicas(
        self, holders: list[NodeId], candidates: list[NodeId], count: int
    ) -> list[NodeId]:
        """Choose `count` of the candidates to store a chunk that `holders` already have."""
        return across_racks(holders, candidates, count, self.racks)

    def emptiest_first(self, chunk: Chunk, servers: set[NodeId]) -> list[NodeId]:
        """Sort servers by their number of replicas. Each chunk breaks ties differently."""
        return sorted(
            servers, key=lambda s: (len(self.reports[s]), crc32(f"{s} {chunk}".encode()) % 251, s)
        )

    def is_in_one_rack(self, servers: set[NodeId]) -> bool:
        """Return whether several servers all share a rack, although another rack is available."""
        used, live = ({self.racks[server] for server in group} for group in (servers, self.reports))
        return len(servers) > 1 and len(used) == 1 < len(live)

    def needs_repair(self, chunk: Chunk) -> bool:
        """Return whether the live servers could protect the chunk better than they do."""
        servers = self.holders_of(chunk)
        return len(servers) < min(self.replicas, len(self.reports)) or self.is_in_one_rack(servers)

    def on_repair_due(self, t: RepairDue) -> None:
        """Re-replicate one chunk. As in §4.3, the chunk with the fewest replicas goes first."""
        due = [c for c in sorted(self.versions) if self.needs_repair(c) and self.may_propose(c)]
        if due:
            self.propose(min(due, key=lambda chunk: len(self.holders_of(chunk))))
        self.set_timer(RepairDue(), self.repair_ms)

    # --- Views ---

    def status(self) -> dict[str, Any]:
        label = f"{len(self.reports)} of {len(self.racks)} servers"
        return {"role": "metadata", "epoch": 0, "label": label}

    def drawing(self) -> list[draw.Figure]:
        items = []
        for chunk, version in sorted(self.versions.items()):
            count = len(self.holders_of(chunk))
            state: draw.ItemState = "active" if count >= self.replicas else "pending"
            note = f"v{version} ×{count}"
            items.append(draw.Item(chunk, state if count else "stopping", chunk, note))
        return [draw.Items("known replicas", items)]
