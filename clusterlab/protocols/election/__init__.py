"""Standalone leader election algorithms, which don't need a replicated log.

| Module | Algorithm |
|---|---|
| `bully` | The highest-ranked server that responds becomes leader (Garcia-Molina 1982) |
| `ring` | Numbers circulate around a ring, and the highest one wins (Chang and Roberts 1979) |
| `lease` | The leader is the holder of a lease in a shared store (Kubernetes) |

The bully and ring algorithms don't require a majority, so each side of a network partition elects
its own leader. For election by majority vote, see `protocols.raft.server`.
"""

from clusterlab.protocols.election.bully import (
    Alive,
    AnswerOverdue,
    Bully,
    Coordinator,
    CoordinatorDue,
    CoordinatorOverdue,
    Election,
)
from clusterlab.protocols.election.lease import (
    DeadlineOver,
    LeaseCandidate,
    LeaseIs,
    LeaseStore,
    ReadLease,
    TryDue,
    WorkDue,
    Worker,
    WriteLease,
)
from clusterlab.protocols.election.ring import (
    Elected,
    HeartbeatDue,
    LeaderSilent,
    Passed,
    PassOverdue,
    Ring,
    Stand,
)

__all__ = [
    "Alive",
    "AnswerOverdue",
    "Bully",
    "Coordinator",
    "CoordinatorDue",
    "CoordinatorOverdue",
    "DeadlineOver",
    "Elected",
    "Election",
    "HeartbeatDue",
    "LeaderSilent",
    "LeaseCandidate",
    "LeaseIs",
    "LeaseStore",
    "PassOverdue",
    "Passed",
    "ReadLease",
    "Ring",
    "Stand",
    "TryDue",
    "WorkDue",
    "Worker",
    "WriteLease",
]
