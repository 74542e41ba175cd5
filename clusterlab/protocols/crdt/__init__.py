"""Conflict-free replicated data types (CRDTs).

Each replica accepts updates without coordinating with the others. Replicas that have received the
same updates converge to the same state.

Sources: Shapiro, Preguiça, Baquero and Zawirski, "A Comprehensive Study of Convergent and
Commutative Replicated Data Types" and "Conflict-free Replicated Data Types", 2011.

| Module | Contents |
|---|---|
| `replica` | The base class, which applies updates locally, gossips its state and merges |
| `counters` | A plain number (which doesn't work), the G-counter and the PN-counter |
| `sets` | Two-phase, last-write-wins and observed-remove sets |
| `operations` | Operation-based counters, which send updates instead of state |
| `inventory` | An inventory that must not go below zero |

Registers that keep concurrent writes are in `clusterlab.protocols.convergent`.
"""

from typing import TYPE_CHECKING

from clusterlab.core.naming.lazy import lazy_exports

if TYPE_CHECKING:
    from clusterlab.protocols.crdt.counters import Add, Counter, GrowOnlyCounter, PlainNumber
    from clusterlab.protocols.crdt.inventory import DividedStock, Stock
    from clusterlab.protocols.crdt.operations import (
        NumberedOperationCounter,
        OperationCounter,
        Operations,
        OperationsAck,
    )
    from clusterlab.protocols.crdt.replica import GossipDue, Merge, Replica
    from clusterlab.protocols.crdt.sets import (
        LastWriterSet,
        ObservedRemoveSet,
        RemoveItem,
        SharedSet,
        TwoPhaseSet,
        VectorSet,
    )
else:
    __getattr__ = lazy_exports(__name__, "counters", "operations", "replica", "sets", "inventory")

__all__ = [
    "Add",
    "Counter",
    "DividedStock",
    "GossipDue",
    "GrowOnlyCounter",
    "LastWriterSet",
    "Merge",
    "NumberedOperationCounter",
    "ObservedRemoveSet",
    "OperationCounter",
    "Operations",
    "OperationsAck",
    "PlainNumber",
    "RemoveItem",
    "Replica",
    "SharedSet",
    "Stock",
    "TwoPhaseSet",
    "VectorSet",
]
