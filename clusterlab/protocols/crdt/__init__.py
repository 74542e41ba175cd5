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

import lazy_loader

__getattr__, __dir__, __all__ = lazy_loader.attach_stub(__name__, __file__)
