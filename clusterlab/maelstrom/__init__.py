"""Test programs in any language that speak the protocol of Jepsen's Maelstrom.

`ProgramCluster` runs a program as a cluster that you can watch and break. `run_test` runs one of
Maelstrom's workloads from start to finish, and `check_history` checks a recorded history.

The strict verdict also rejects invented values, failed requests that had an effect, and nodes whose
final states still differ after the recovery time. To read those states, it sends requests of its
own, which are marked `:probe?` in the history.

A trace records up to 600,000 events or 150 MB, and its replay shows about 12,000 events. The tester
differs from Maelstrom in these ways:

- The isolation checker infers more dependencies between registers' versions, so it may find a
  violation of a real-time or session level that Maelstrom misses.
- In the `kafka` workload, one operation in 8 assigns new keys to a client, as in Maelstrom 0.2.3,
  which Gossip Glomers uses. In Maelstrom 0.2.4 it is one in 64, so the message counts differ.
- With a random `--latency-dist`, a slow message doesn't delay later ones, so latencies are lower.
- Partitions drop more messages, because a link is checked both when a message is sent and when it
  arrives. Every partition blocks at least one link, even in a small cluster.
- Messages from peers are held back until every node has replied to `init`.
- A flag with a Unicode dash is refused. The published command for challenge 6c has such a dash, so
  it injects no partitions in Maelstrom.
- `--no-ssh`, `--leave-db-running` and `--logging-json` are ignored, and other SSH flags are
  refused.
- results.edn has only the common keys. There are no charts, and no `demo` or `doc` commands.
"""

import lazy_loader

__getattr__, __dir__, __all__ = lazy_loader.attach_stub(__name__, __file__)
