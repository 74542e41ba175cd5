"""Computing clusters, in which many machines work on one job.

A leader splits the job into pieces, workers process them, and the leader combines the results, as
in MapReduce (Dean and Ghemawat, "MapReduce: Simplified Data Processing on Large Clusters", 2004).
The example job is a word count, and the workers actually count the words.

| Module | Contents |
|---|---|
| `word_count` | Splitting text and counting words |
| `worker` | A worker that processes pieces, stores the results and sends heartbeats |
| `leader` | Task assignment, re-execution after failures, and backup tasks |
| `client` | A client that submits a job |
| `checkpoints` | Checkpointing for tightly coupled jobs |
| `all_reduce` | All-reduce over a star, a tree or a ring |
| `batch` | A batch scheduler for jobs that need several machines at once |
| `policies` | Scheduling policies: first come first served, backfill and fair share |

>>> from clusterlab.sim import Simulation
>>> cluster = Simulation(computing_cluster(3, pieces=4, word_ms=10))
>>> cluster.add_client(JobClient("user", job="to be or not to be"))
>>> cluster.run(1_000)
>>> cluster.history.ok()[0].value
(('be', 2), ('to', 2), ('not', 1), ('or', 1))
"""

import lazy_loader

__getattr__, __dir__, __all__ = lazy_loader.attach_stub(__name__, __file__)
