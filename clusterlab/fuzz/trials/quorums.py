"""Fuzz targets for leaderless quorum stores.

Retrying a write on another coordinator could apply it twice, so these clients don't retry. They
record a timeout as an unknown outcome. `EveryClientIsAnswered` is checked only after the faults
stop.
"""

from collections.abc import Callable
from functools import partial
from typing import Any

from clusterlab.check.global_state import GlobalState
from clusterlab.check.invariants import crdt
from clusterlab.check.invariants.clients import HISTORY, Kept, acknowledged_is_kept, deleted_stays
from clusterlab.check.invariants.quorums import (
    REGULARITY,
    VECTORS_DIFFER,
    in_read_quorums,
    values_of,
)
from clusterlab.check.preconditions import AN_OPERATION
from clusterlab.check.properties import Answer, eventually
from clusterlab.core.message import Message
from clusterlab.core.node import Node, NodeId
from clusterlab.core.spec import Get, KeyValue, Put
from clusterlab.fuzz.trial import Trial
from clusterlab.fuzz.trials import Trials, target
from clusterlab.fuzz.trials.workloads import ANSWERED
from clusterlab.protocols.client import Client, scramble
from clusterlab.protocols.convergent import ConvergentStore
from clusterlab.protocols.dynamo import AtomicStore, QuorumStore
from clusterlab.protocols.dynamo.coordinator import ReadRepair
from clusterlab.protocols.dynamo.merkle import TreeStore
from clusterlab.protocols.dynamo.tombstones import DeletingStore
from clusterlab.protocols.systems.cassandra import CassandraNode

CLIENTS, OPERATIONS = 4, 25
GIVE_UP_MS = 600
KEYS = ("x", "y")


def gets_and_puts(client: NodeId, seed: int, serial: int) -> Message:
    """Return a read or write of one of a few keys, determined by the serial number."""
    draw = scramble(scramble(seed) + serial)
    key = KEYS[draw % len(KEYS)]
    return Get(key) if draw // 10 % 2 else Put(key, f"{client}:{serial}")


def with_deletes(client: NodeId, seed: int, serial: int) -> Message:
    """Like `gets_and_puts`, but about a third of the writes delete the key."""
    operation = gets_and_puts(client, seed, serial)
    deletes = isinstance(operation, Put) and scramble(seed + serial) % 3 == 0
    return Put(operation.key, None) if deletes else operation  # type: ignore[attr-defined]


def once_clients(
    servers: tuple[NodeId, ...],
    seed: int,
    work: Callable[[NodeId, int, int], Message] = gets_and_puts,
) -> list[Node]:
    """Create four clients that each use one coordinator, and don't retry after a timeout."""
    return [
        Client(
            f"c{n}",
            servers=(servers[(n + seed) % len(servers)],),
            workload=partial(work, f"c{n}", seed * CLIENTS + n),
            every_ms=(0, 60),
            retry_ms=100 * GIVE_UP_MS,
            give_up_ms=GIVE_UP_MS,
            operations=OPERATIONS,
        )
        for n in range(1, CLIENTS + 1)
    ]


@target("quorum", AtomicStore, AtomicStore, ReadRepair, sizes=(3, 5))
def quorum(node: type[Any], size: int) -> Trial:
    """Quorum store: each key is a linearizable register."""
    nodes = partial(node.group, size)
    return Trial(nodes, clients=once_clients, spec=KeyValue(), determinism_ignore=("restart",))


@eventually("Regularity", ghost=HISTORY, stays=True, needs=(AN_OPERATION,))
def READS_ARE_NEW(world: GlobalState) -> Answer:
    """The same as REGULARITY, but checked only at the end because it reads the whole history."""
    return REGULARITY.predicate(world)


@target("cassandra", CassandraNode, sizes=(3, 5))
def levels(node: type[Any], size: int) -> Trial:
    """QUORUM reads see acknowledged writes. Assumes synchronized clocks."""
    times = {"hint_ms": 100, "write_timeout_ms": 100, "fall_back_ms": 100}
    return Trial(
        partial(node.group, size, write="QUORUM", read="QUORUM", **times),
        clients=once_clients,
        properties=(READS_ARE_NEW, acknowledged_is_kept(in_read_quorums), ANSWERED),
        clock_ratio=1.0,
        determinism_ignore=("restart",),
    )


# --- deletes -------------------------------------------------------------------------------------

GRACE_MS = 2_500
"""How long tombstones are kept. This outlasts a short fault phase and the repair after it."""


@eventually("TombstonesGo", within_ms=6 * GRACE_MS)
def TOMBSTONES_GO(world: GlobalState) -> Answer:
    """All tombstones are eventually garbage-collected."""
    for server in world.having("versions", "grace_ms"):
        for key, versions in server.versions.items():
            if all(version.value is None for version in versions):
                return f"{server.id} still keeps a tombstone of {key!r}"
    return True


DELETED_STAYS = deleted_stays(in_read_quorums)


@target("deletes", DeletingStore)
def deletes(node: type[Any], size: int) -> Trial:
    """Deleted keys stay deleted. Assumes tombstones outlast every outage."""
    return Trial(
        partial(node.group, size, grace_ms=GRACE_MS, synchronize_ms=100),
        clients=partial(once_clients, work=with_deletes),
        properties=(DELETED_STAYS, TOMBSTONES_GO, ANSWERED),
        spec=KeyValue(),
        fault_phase_ms=1_000,
        clock_ratio=1.0,
        determinism_ignore=("restart",),
    )


# --- stores that keep siblings -------------------------------------------------------------------


def _somewhere(world: GlobalState) -> list[dict[str, list[Any]]]:
    """The values of each key across all servers, including hints."""
    servers = world.having("versions", "hints")
    keys = {key for server in servers for key in server.versions}
    keys |= {key for server in servers for _, key in server.hints}
    return [
        {
            key: values_of(
                servers[0],
                (
                    kept
                    for server in servers
                    for kept in (
                        server.versions.get(key, ()),
                        *(some for (_, hinted), some in server.hints.items() if hinted == key),
                    )
                ),
            )
        }
        for key in sorted(keys)
    ]


@target("dynamo", QuorumStore, QuorumStore, TreeStore, sizes=(None,))
def siblings(node: type[Any], size: int | None) -> Trials:
    """No acknowledged write is lost. After disk loss, assumes no clock goes back.

    The trials use strict quorums, sloppy quorums, and strict quorums with one server that loses its
    disk. In the last case, each acknowledged write is restored from another replica.
    """

    def trial(servers: int, kept: Kept, **options: Any) -> Trial:
        return Trial(
            partial(node.group, size or servers, order="vector", **options),
            clients=once_clients,
            properties=(acknowledged_is_kept(kept, stays=True), VECTORS_DIFFER, ANSWERED),
            features=(("hinted hand-off", "HandOff"),) if "sloppy" in options else (),
            clock_ratio=1.0 if "synchronize_ms" in options else None,
            lost=int("synchronize_ms" in options),
            determinism_ignore=("restart",),
        )

    return (
        trial(3, in_read_quorums),
        trial(5, _somewhere, sloppy=True),
        trial(3, _somewhere, synchronize_ms=300),
    )


def _everywhere(world: GlobalState) -> list[dict[str, list[Any]]]:
    """The values of each key at each replica."""
    return [
        {key: [version.value for version in versions] for key, versions in replica.payload}
        for replica in world.having("payload")
    ]


@target("convergent", ConvergentStore, sizes=(None,))
def convergent(node: type[Any], size: int | None) -> Trials:
    """Replicas reply on their own and converge. Same clock assumption as dynamo.

    If a replica loses its disk before it has shared an acknowledged write, that write is lost. The
    other properties still hold.
    """
    laws = (
        *(crdt.MERGE_COMMUTATIVE, crdt.MERGE_IDEMPOTENT, crdt.INFLATES, VECTORS_DIFFER),
        crdt.EVENTUAL_CONVERGENCE,
    )
    whole = Trial(
        partial(node.group, size or 3),
        clients=once_clients,
        properties=(*laws, acknowledged_is_kept(_everywhere), ANSWERED),
    )
    losing = Trial(
        partial(node.group, size or 5),
        clients=once_clients,
        properties=(*laws, ANSWERED),
        clock_ratio=1.0,
        lost=2,
    )
    return whole, losing
