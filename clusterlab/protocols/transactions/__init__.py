"""Transactions: concurrency control on one server, and atomic commit across several.

| subject | module |
|---|---|
| Statements and predicates | `statements` |
| Versions, write locks, deadlocks and read committed | `store` |
| Two-phase locking | `locking` |
| Snapshot isolation and optimistic validation | `snapshots` |
| Two-phase commit over Raft groups, and commit wait | `sharded` |
| Sagas with an outbox | `saga` |
"""

from clusterlab.protocols.transactions.locking import LockingStore
from clusterlab.protocols.transactions.saga import (
    Cancel,
    Canceled,
    Orchestrator,
    Reserve,
    Reserved,
    SagaService,
)
from clusterlab.protocols.transactions.sharded import Shard, ShardCoordinator
from clusterlab.protocols.transactions.snapshots import OptimisticStore, SnapshotStore
from clusterlab.protocols.transactions.store import ReadCommittedStore, Transaction
from clusterlab.protocols.transactions.workloads import transaction_workload

__all__ = [
    "Cancel",
    "Canceled",
    "LockingStore",
    "OptimisticStore",
    "Orchestrator",
    "ReadCommittedStore",
    "Reserve",
    "Reserved",
    "SagaService",
    "Shard",
    "ShardCoordinator",
    "SnapshotStore",
    "Transaction",
    "transaction_workload",
]
