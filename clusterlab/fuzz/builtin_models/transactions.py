"""The checks of concurrency control, transactions across shards, and sagas."""

from collections.abc import Iterator
from contextlib import suppress
from functools import partial
from itertools import product
from typing import Any

from clusterlab.check.global_state import GlobalState, NodeView, node_of
from clusterlab.check.invariants.clients import isolated
from clusterlab.check.invariants.transactions import (
    NO_OVERBOOKING,
    OUTCOME_IS_TRUE,
    SAGA_IS_ATOMIC,
    SALES_MATCH_BOOKINGS,
)
from clusterlab.check.model.faults import Faults
from clusterlab.check.model.model import Model
from clusterlab.check.properties import PredicateResult, Property, always_step, eventually
from clusterlab.core.errors import NodeError
from clusterlab.core.node import Deliver, Node, NodeId
from clusterlab.core.spec import Txn
from clusterlab.fuzz.builtin_models import Models, rule, rule_for, target
from clusterlab.fuzz.builtin_models.raft import RAFT_RULES
from clusterlab.fuzz.builtin_models.staging import LATER, Script, scratch_copy, scripted
from clusterlab.fuzz.builtin_models.workloads import ANSWERED, CONVERGENCE_MS, client
from clusterlab.protocols.client import Reply, Request
from clusterlab.protocols.transactions import (
    LockingStore,
    OptimisticStore,
    Orchestrator,
    ReadCommittedStore,
    SagaService,
    Shard,
    ShardCoordinator,
    SnapshotStore,
    transaction_workload,
)
from clusterlab.protocols.transactions.saga import Cancel, Reserve
from clusterlab.protocols.transactions.sharded import Prepare
from clusterlab.protocols.transactions.statements import Begin, Commit, Select, Upsert, Where
from clusterlab.protocols.two_phase_commit import Book

TRANSACTIONS = 12
"""The number of transactions per client."""


ACCOUNTS = ("ada", "alice", "bob")
"""Keys that are spread over two shards."""

UNCERTAINTY_MS = 100


def _client(servers: tuple[NodeId, ...], number: int, workload: Any) -> Node:
    template = client(servers, number, workload, every_ms=(0, 150))
    return type(template)(**{**template.configuration(), "operations": TRANSACTIONS})


# --- one store -----------------------------------------------------------------------------------


@always_step("NoPhantoms")
def NO_PHANTOMS(before: NodeView, after: NodeView) -> PredicateResult:
    """A serializable store protects the condition of a query, and not only the rows it found."""
    if not isinstance(node_of(after), ReadCommittedStore) or before.commits or not after.commits:
        return True
    with suppress(NodeError):
        store, replies = Script(node_of(after)), []
        for serial, name in product((1, 2, 3, 4), ("ann", "bob")):
            script = Begin(), Select(Where(equals=7)), Upsert(name, 7), Commit()
            replies.append(store.send(name, Request(serial, script[serial - 1])))
        if all(isinstance(reply, Reply) for reply in replies):
            return (
                f"{after.id} would commit two transactions that each find no row with the value 7 "
                "and then insert one. No serial order allows that, so a read must also conflict "
                "with the insertion of a row that it would have found"
            )
    return True


@rule_for(ReadCommittedStore)
def _phantom_rule(store: ReadCommittedStore, _: Model) -> Iterator[Property]:
    if store.level.endswith("serializable"):
        yield NO_PHANTOMS


def _store_clients(servers: tuple[NodeId, ...], seed: int) -> list[Node]:
    return [_client(servers, n, transaction_workload(f"c{n}", 3 * seed + n)) for n in (1, 2, 3)]


def _store_model(node: type[Any], **options: Any) -> Model:
    return Model(
        partial(node.group, 1, statement_ms=(5, 60), **options),
        clients=_store_clients,
        properties=(isolated(node.level), ANSWERED),
    )


@target("read-committed", ReadCommittedStore, sizes=(), rules=(_phantom_rule,))
def read_committed_models(node: type[Any], _: None) -> Models:
    """Transactions see only committed writes, and deadlocks are resolved."""
    return _store_model(node), _store_model(node, deadlocks="wait-die")


@target("two-phase-locking", LockingStore, sizes=(), rules=(_phantom_rule,))
def two_phase_locking_models(node: type[Any], _: None) -> Models:
    """Transactions are strictly serializable, and deadlocks are resolved."""
    return _store_model(node), _store_model(node, deadlocks="wait-die")


@target("snapshot-isolation", SnapshotStore, sizes=(), rules=(_phantom_rule,))
def snapshot_isolation_models(node: type[Any], _: None) -> Models:
    """Transactions have snapshot isolation, with or without write locks."""
    return _store_model(node), _store_model(node, lock_writes=True)


@target("optimistic", OptimisticStore, sizes=(), rules=(_phantom_rule,))
def optimistic_models(node: type[Any], _: None) -> Models:
    """Transactions that pass validation are serializable."""
    return _store_model(node), _store_model(node, lock_writes=True)


# --- transactions across shards ------------------------------------------------------------------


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


@always_step("ReadsAreLocked")
def READS_ARE_LOCKED(before: NodeView, after: NodeView) -> PredicateResult:
    """Until a prepared transaction ends, no other one may change what it has read."""
    if not isinstance(node_of(after), Shard) or before.ballots or not after.ballots:
        return True
    with suppress(NodeError, AssertionError):
        shard = scratch_copy(node_of(after))
        reader = shard.prepare(Prepare(("ann", 1), (("r", "x", None), ("w", "y", 1))))
        writer = shard.prepare(Prepare(("bob", 1), (("w", "x", 1),)))
        if reader.results is not None and writer.results is not None:
            return (
                f"{after.id} would prepare a write of a key that another prepared transaction has "
                "read. Reads need locks too, or two shards can order the transactions differently"
            )
    return True


_SHARD_RULES = (*RAFT_RULES, rule(ShardCoordinator, READS_ARE_LOCKED))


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


@target("sharded-transactions", ShardCoordinator, rules=_SHARD_RULES)
def sharded_transaction_model(node: type[Any], size: int) -> Model:
    """Transactions across shards are strictly serializable. Assumes bounded clock error."""
    return _sharded_model(node, size, replicas=1)


@target("transaction-shards", Shard, rules=_SHARD_RULES)
def replicated_shard_model(node: type[Any], size: int) -> Model:
    """The same guarantee, with replicated shards. Assumes bounded clock error."""
    return _sharded_model(ShardCoordinator, 1, replicas=size, shard=node)


# --- sagas ---------------------------------------------------------------------------------------


@eventually("SagasEnd", within_ms=CONVERGENCE_MS)
def SAGAS_END(global_state: GlobalState) -> PredicateResult:
    """Every saga is eventually completed or compensated."""
    for orchestrator in global_state.having("sagas"):
        for trip, state in orchestrator.sagas.items():
            if state not in ("booked", "canceled"):
                return f"{orchestrator.id} is still {state} the trip {trip}"
    return True


def _cancellation_is_remembered(script: Script) -> PredicateResult:
    script.send("desk", Cancel("trip1"))
    script.repeat_later(
        lambda n: [Deliver("desk", Cancel(f"trip{n}"))], Deliver("desk", Reserve("trip1"))
    )
    return "trip1" not in script.node.booked or (
        f"{script.node.id} would book a canceled trip if its Reserve arrived {LATER} and a "
        "restart. Nobody would cancel that booking again"
    )


_SAGA_RULES = (
    scripted("CancellationIsRemembered", SagaService, "booked", _cancellation_is_remembered),
    rule(Orchestrator, OUTCOME_IS_TRUE, NO_OVERBOOKING),
)


@target("saga", SagaService, rules=_SAGA_RULES, roles=(Orchestrator,))
def saga_model(node: type[Any], size: int) -> Model:
    """Every saga is eventually completed everywhere or compensated everywhere."""
    return Model(
        partial(node.group, size, capacity=4),
        invoke=tuple(("desk", Book(f"trip{number}")) for number in range(1, 9)),
        invoke_again=True,
        properties=(SAGA_IS_ATOMIC, SALES_MATCH_BOOKINGS, SAGAS_END),
    )
