"""Fuzz targets for concurrency control, transactions across shards, and sagas."""

from functools import partial
from typing import Any

from clusterlab.check.global_state import GlobalState
from clusterlab.check.invariants.clients import isolated
from clusterlab.check.invariants.transactions import SAGA_IS_ATOMIC, SALES_MATCH_BOOKINGS
from clusterlab.check.model.faults import Faults
from clusterlab.check.model.model import Model
from clusterlab.check.properties import PredicateResult, eventually
from clusterlab.core.node import Node, NodeId
from clusterlab.core.spec import Txn
from clusterlab.fuzz.builtin_models import Models, target
from clusterlab.fuzz.builtin_models.workloads import ANSWERED, CONVERGENCE_MS, client
from clusterlab.protocols.transactions import (
    LockingStore,
    OptimisticStore,
    ReadCommittedStore,
    SagaService,
    Shard,
    ShardCoordinator,
    SnapshotStore,
    transaction_workload,
)
from clusterlab.protocols.two_phase_commit import Book

TRANSACTIONS = 12
"""The number of transactions per client."""
ACCOUNTS = ("ada", "alice", "bob")
"""Keys that are spread over two shards."""
UNCERTAINTY_MS = 100


def _client(servers: tuple[NodeId, ...], number: int, workload: Any) -> Node:
    template = client(servers, number, workload, every_ms=(0, 150))
    return type(template)(**{**template.configuration(), "operations": TRANSACTIONS})


def _store_clients(servers: tuple[NodeId, ...], seed: int) -> list[Node]:
    return [_client(servers, n, transaction_workload(f"c{n}", 3 * seed + n)) for n in (1, 2, 3)]


def _store_model(node: type[Any], **options: Any) -> Model:
    return Model(
        partial(node.group, 1, statement_ms=(5, 60), **options),
        clients=_store_clients,
        properties=(isolated(node.level), ANSWERED),
    )


@target("read-committed", ReadCommittedStore, sizes=())
def read_committed_models(node: type[Any], _: None) -> Models:
    """Transactions see only committed writes, and deadlocks are resolved."""
    return _store_model(node), _store_model(node, deadlocks="wait-die")


@target("two-phase-locking", LockingStore, sizes=())
def two_phase_locking_models(node: type[Any], _: None) -> Models:
    """Transactions are strictly serializable, and deadlocks are resolved."""
    return _store_model(node), _store_model(node, deadlocks="wait-die")


@target("snapshot-isolation", SnapshotStore, sizes=())
def snapshot_isolation_models(node: type[Any], _: None) -> Models:
    """Transactions have snapshot isolation, with or without write locks."""
    return _store_model(node), _store_model(node, lock_writes=True)


@target("optimistic", OptimisticStore, sizes=())
def optimistic_models(node: type[Any], _: None) -> Models:
    """Transactions that pass validation are serializable."""
    return _store_model(node), _store_model(node, lock_writes=True)


@eventually("LocksAreReleased", within_ms=2 * CONVERGENCE_MS, stays=True)
def LOCKS_ARE_RELEASED(state: GlobalState) -> PredicateResult:
    """After the faults stop and the clients finish, no shard holds any locks."""
    for node in state.having("operation", "begun"):
        if node.operation or node.begun < TRANSACTIONS:
            return f"{node.id} hasn't finished its transactions"
    for shard in state.having("prepared"):
        if shard.prepared and shard.id in state.up:
            return f"{shard.id} still holds locks for {sorted(shard.prepared)}"
    return True


def _read_all_accounts(_: int) -> Txn:
    return Txn(tuple(("r", key, None) for key in ACCOUNTS))


def _sharded_clients(servers: tuple[NodeId, ...], seed: int) -> list[Node]:
    """Create two writers, and a reader at each coordinator, so that reads use all the clocks."""
    coordinators = tuple(name for name in servers if name.startswith("n"))
    writers = [
        _client(coordinators, n, transaction_workload(f"c{n}", 2 * seed + n, ACCOUNTS))
        for n in (1, 2)
    ]
    return [
        *writers,
        *(
            _client((coordinator,), n, _read_all_accounts)
            for n, coordinator in enumerate(coordinators, 3)
        ),
    ]


def _sharded_model(coordinator: type[Any], size: int, **options: Any) -> Model:
    return Model(
        partial(coordinator.group, size, uncertainty_ms=UNCERTAINTY_MS, **options),
        clients=_sharded_clients,
        properties=(isolated("strict-serializable"), ANSWERED, LOCKS_ARE_RELEASED),
        faults=Faults(clock_error_ms=UNCERTAINTY_MS),
    )


@target("sharded-transactions", ShardCoordinator)
def sharded_transaction_model(node: type[Any], size: int) -> Model:
    """Transactions across shards are strictly serializable. Assumes bounded clock error."""
    return _sharded_model(node, size, replicas=1)


@target("transaction-shards", Shard)
def replicated_shard_model(node: type[Any], size: int) -> Model:
    """The same guarantee, with replicated shards. Assumes bounded clock error."""
    return _sharded_model(ShardCoordinator, 1, replicas=size, shard=node)


@eventually("SagasEnd", within_ms=CONVERGENCE_MS)
def SAGAS_END(global_state: GlobalState) -> PredicateResult:
    """Every saga is eventually completed or compensated."""
    for orchestrator in global_state.having("sagas"):
        for trip, state in orchestrator.sagas.items():
            if state not in ("booked", "canceled"):
                return f"{orchestrator.id} is still {state} the trip {trip}"
    return True


@target("saga", SagaService)
def saga_model(node: type[Any], size: int) -> Model:
    """Every saga is eventually completed everywhere or compensated everywhere."""
    return Model(
        partial(node.group, size, capacity=4),
        invoke=tuple(("desk", Book(f"trip{number}")) for number in range(1, 9)),
        properties=(SAGA_IS_ATOMIC, SALES_MATCH_BOOKINGS, SAGAS_END),
    )
