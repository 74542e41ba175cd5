"""The workloads and lists of properties that `clusterlab.fuzz` offered before release b263d25."""

from dataclasses import dataclass
from typing import Any

from clusterlab.check.invariants import multi_paxos, raft_snapshots
from clusterlab.core.node import Message, Node, NodeId
from clusterlab.core.spec import Add, Read
from clusterlab.fuzz.builtin_models import TARGETS, paxos, quorums, raft, workloads
from clusterlab.fuzz.trial import Trial
from clusterlab.protocols.client import scramble

RAFT_PROPERTIES = raft.PROPERTIES
SNAPSHOT_PROPERTIES = (
    *raft_snapshots.SAFETY,
    raft_snapshots.SNAPSHOT_TAKEN,
    raft_snapshots.SNAPSHOT_SENT,
)
MULTI_PAXOS_PROPERTIES = (
    *multi_paxos.SAFETY,
    multi_paxos.LEADER_ELECTED,
    multi_paxos.SLOT_EXECUTED,
    paxos.CAUGHT_UP,
    workloads.ANSWERED,
)
HURRIED = 6


@dataclass(frozen=True)
class StoreClients:
    """Clients of a replicated key-value store."""

    def __call__(self, servers: tuple[NodeId, ...], seed: int) -> list[Node]:
        """Create the clients for one seed."""
        return workloads.store_clients(servers, seed)


@dataclass(frozen=True)
class HurriedClients:
    """Clients of a replicated key-value store that don't pause between operations."""

    def __call__(self, servers: tuple[NodeId, ...], seed: int) -> list[Node]:
        """Create the clients for one seed."""
        return workloads.store_clients(servers, seed, count=HURRIED, every_ms=0)


@dataclass(frozen=True)
class CounterClients:
    """Clients of a replicated counter."""

    def __call__(self, servers: tuple[NodeId, ...], seed: int) -> list[Node]:
        """Create the clients for one seed."""
        return workloads.counter_clients(servers, seed)


@dataclass(frozen=True)
class OnceClients:
    """Clients of a quorum store that send each request once, to one coordinator."""

    def __call__(self, servers: tuple[NodeId, ...], seed: int) -> list[Node]:
        """Create the clients for one seed."""
        return quorums.non_retrying_clients(servers, seed)


@dataclass(frozen=True)
class Counting:
    """A workload that sends twice as many increments as reads to a counter."""

    seed: int

    def __call__(self, serial: int) -> Message:
        """Return the operation with this serial number."""
        return Read() if scramble(scramble(self.seed) + serial) % 3 == 0 else Add(1)


@dataclass(frozen=True)
class GetsAndPuts:
    """A workload that reads and writes a few keys."""

    client: NodeId
    seed: int

    def __call__(self, serial: int) -> Message:
        """Return the operation with this serial number."""
        return quorums.gets_and_puts(self.client, self.seed, serial)


def quorum_trials(node: type[Any], size: int | None) -> tuple[Trial, ...]:
    """Return the trials of a quorum store."""
    return TARGETS["quorum"].trials(node, size)
