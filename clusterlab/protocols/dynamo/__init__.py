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

import lazy_loader

__getattr__, __dir__, __all__ = lazy_loader.attach_stub(__name__, __file__)
