"""Leaderless replication with quorum reads and writes, in the style of Dynamo.

Any server can coordinate a request. Each key has N replicas, a write waits for W of them, and a
read waits for R. If R + W > N, every read quorum overlaps every write quorum. The code calls the N
replicas of a key its *home* replicas; Dynamo calls them the preference list.

Sources: Gifford, "Weighted Voting for Replicated Data", 1979; Attiya, Bar-Noy and Dolev, "Sharing
Memory Robustly in Message-Passing Systems", 1995; DeCandia et al., "Dynamo: Amazon's Highly
Available Key-value Store", 2007, section 4.

| Module | Contents |
|---|---|
| `versions` | Versioning by timestamp, counter or version vector, and conflict resolution |
| `messages` | The messages between coordinators and replicas |
| `replica` | Storage and hinted handoff |
| `store` | Strict and sloppy quorums, read repair and anti-entropy |
| `coordinator` | A coordinator with one small method for each quorum decision |
| `contexts` | Causal contexts, and a shopping cart client that uses them |
| `tombstones` | Deletes and the grace period for tombstones |
| `merkle` | Anti-entropy with Merkle trees |
"""

from typing import TYPE_CHECKING

from clusterlab.core.naming.lazy import lazy_exports
from clusterlab.protocols.dynamo.store import AtomicStore, QuorumStore
from clusterlab.protocols.dynamo.versions import Siblings, Version, descends

if TYPE_CHECKING:
    from clusterlab.protocols.dynamo.contexts import ContextStore, Found, PutAfter, Shopper
    from clusterlab.protocols.dynamo.coordinator import Coordinator, ReadRepair
    from clusterlab.protocols.dynamo.merkle import CompareHashes, ExchangeLeaves, TreeStore
    from clusterlab.protocols.dynamo.messages import (
        Abandon,
        FallBack,
        Fetch,
        Fetched,
        HandedOff,
        HandOff,
        HintsDue,
        ReplicaWrite,
        ReplicaWriteAck,
        Synchronize,
        SynchronizeDue,
    )
    from clusterlab.protocols.dynamo.replica import Replica
    from clusterlab.protocols.dynamo.tombstones import DeletingStore, PurgeDue
else:
    __getattr__ = lazy_exports(
        __name__, "contexts", "coordinator", "messages", "replica", "tombstones", "merkle"
    )

__all__ = [
    "Abandon",
    "AtomicStore",
    "CompareHashes",
    "ContextStore",
    "Coordinator",
    "DeletingStore",
    "ExchangeLeaves",
    "FallBack",
    "Fetch",
    "Fetched",
    "Found",
    "HandOff",
    "HandedOff",
    "HintsDue",
    "PurgeDue",
    "PutAfter",
    "QuorumStore",
    "ReadRepair",
    "Replica",
    "ReplicaWrite",
    "ReplicaWriteAck",
    "Shopper",
    "Siblings",
    "Synchronize",
    "SynchronizeDue",
    "TreeStore",
    "Version",
    "descends",
]
