"""Multi-Paxos: a stable leader runs one Paxos instance for each slot of a replicated log.

Sources: Lamport 2001, "Paxos Made Simple", §3, which the comments quote; Chandra, Griesemer and
Redstone 2007, "Paxos Made Live"; van Renesse and Altinbuken 2015, "Paxos Made Moderately Complex";
Howard and Mortier 2020, "Paxos vs Raft"; and, for the quorums, Howard, Malkhi and Spiegelman 2016,
"Flexible Paxos".

| Module | Contents |
|---|---|
| `messages` | Messages, timers and the contents of a slot |
| `replica` | In-order execution, snapshots and catch-up |
| `acceptor` | One promise that covers all slots, and leader leases |
| `leader` | Phase 1 once per leader, and phase 2 once per batch of commands |
| `server` | Client requests |

From `replica` on, each module defines a class that extends the class in the previous module.
`MultiPaxos` is the complete server.

Differences from Lamport's §3:

- Acceptors reply only to the leader. The leader's next message reports how many slots are chosen,
  and a replica that is missing some of those slots asks to catch up.
- As in Raft, a rejected proposer becomes a follower, and tries a higher ballot only after an
  election timeout. The replica whose timer fires first usually becomes the leader.
- The leader retransmits unacknowledged proposals along with its heartbeats.

Membership changes aren't supported. A replica that has lost its disk must not rejoin under the same
ID, because it has forgotten its promises.
"""

import lazy_loader

__getattr__, __dir__, __all__ = lazy_loader.attach_stub(__name__, __file__)
