"""Raft: a consensus algorithm that manages a replicated log through a strong leader.

Sources: Diego Ongaro and John Ousterhout, "In Search of an Understandable Consensus Algorithm
(Extended Version)", 2014 ("the paper"), and Diego Ongaro, "Consensus: Bridging Theory and
Practice", 2014 ("the dissertation").

Start with `server`, where the class `Raft` implements all of the paper's Figure 2.

| module | contents |
|---|---|
| `server` | state, elections, replication, commitment and clients (paper §5, §8) |
| `messages` | messages, log entries and timers |
| `batching`, `flow_control` | when the leader sends entries, and how many |
| `lost_entries` | restoring the log of a follower that has lost its disk |
| `display` | labels and descriptions for views and traces |
| `interface` | the type that the four modules above use to refer to a server |
| `given` | reading a log that a server starts with |

Each production feature is a subclass of `Raft`, and you can combine features by inheriting from
several. The section numbers below refer to the dissertation.

| module | feature |
|---|---|
| `prevote` | Pre-Vote: don't start an election that can't be won (§9.6) |
| `check_quorum` | CheckQuorum: a leader steps down when it can't reach a majority (§6.2) |
| `leader_contact` | tracking whether the leader was heard from recently (§4.2.3) |
| `transfer` | leadership transfer (§3.10) |
| `reads` | reads that bypass the log: ReadIndex (§6.4) and leases (§6.4.1) |
| `configuration`, `membership` | cluster membership changes (chapter 4) |
| `administration` | administrative requests, such as adding a server |
| `snapshots` | log compaction and InstallSnapshot (chapter 5) |
| `sessions` | client sessions that expire (§6.3) |
| `async_disk`, `disk_queue` | writing to disk in parallel with replication (§10.2.1) |
| `recovery` | recovery from disk corruption (Alagappan et al. 2018) |
| `production` | ready-made combinations, with a table of which class overrides which method |

A server that loses its disk and rejoins under its old ID gets its log back, but it has forgotten
its votes. It may then help elect a second leader in the same term, or a leader that lacks committed
entries. The safe procedure is to remove the server and add an empty one with a new ID (see
`membership`).
"""

import lazy_loader

# Importing the package makes basic Raft's messages known to `Trace.load`.
import clusterlab.protocols.raft.server  # noqa: F401

__getattr__, __dir__, __all__ = lazy_loader.attach_stub(__name__, __file__)
