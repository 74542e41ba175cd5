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

from collections.abc import Sequence
from typing import TYPE_CHECKING, Any

from clusterlab.core.delays import Delay
from clusterlab.core.errors import ScenarioError
from clusterlab.core.naming.lazy import lazy_exports
from clusterlab.core.node import Node
from clusterlab.protocols.computing.client import JobClient
from clusterlab.protocols.computing.leader import JobLeader, Prepared
from clusterlab.protocols.computing.worker import HeartbeatDue, Worker

if TYPE_CHECKING:
    from clusterlab.protocols.computing.all_reduce import (
        Computed,
        Member,
        Part,
        PartMissing,
        Passed,
        Ring,
        Star,
        Tree,
        vector_sum,
    )
    from clusterlab.protocols.computing.batch import (
        BeginJob,
        JobOver,
        Machine,
        MachineReport,
        ReportDue,
        RetryDue,
        RunOver,
        Scheduler,
        SilentFor,
        StopJob,
        SubmitDue,
    )
    from clusterlab.protocols.computing.checkpoints import Checkpointed, SaveDone, SaveDue
    from clusterlab.protocols.computing.messages import Alive, Fetch, Fetched
    from clusterlab.protocols.computing.policies import (
        Backfill,
        FairShare,
        FirstCome,
        Job,
        OneByOne,
        Submitter,
        batch_cluster,
    )
else:
    __getattr__ = lazy_exports(
        __name__, "all_reduce", "batch", "checkpoints", "messages", "policies"
    )

__all__ = [
    "Alive",
    "Backfill",
    "BeginJob",
    "Checkpointed",
    "Computed",
    "FairShare",
    "Fetch",
    "Fetched",
    "FirstCome",
    "HeartbeatDue",
    "Job",
    "JobClient",
    "JobLeader",
    "JobOver",
    "Machine",
    "MachineReport",
    "Member",
    "OneByOne",
    "Part",
    "PartMissing",
    "Passed",
    "Prepared",
    "ReportDue",
    "RetryDue",
    "Ring",
    "RunOver",
    "SaveDone",
    "SaveDue",
    "Scheduler",
    "SilentFor",
    "Star",
    "StopJob",
    "SubmitDue",
    "Submitter",
    "Tree",
    "Worker",
    "batch_cluster",
    "computing_cluster",
    "vector_sum",
]


def computing_cluster(
    workers: int = 5,
    *,
    word_ms: Delay = 10,
    speeds: Sequence[float] = (),
    leader: type[JobLeader] = JobLeader,
    **options: Any,
) -> list[Node]:
    """Create a `leader` and workers `n1`, `n2`, ... for word-count jobs.

    Args:
        workers: The number of workers.
        word_ms: A worker's processing time per word.
        speeds: The relative speeds of the first few workers. The rest run at 1.0.
        leader: The leader's class.
        **options: Options for the leader, such as `pieces=20` or `backup_tasks=True`.

    Returns:
        The leader, followed by the workers.

    Raises:
        ScenarioError: `workers` is less than 1.
    """
    if workers < 1:
        raise ScenarioError(f"A job needs at least one worker, but workers={workers}.")
    names = tuple(f"n{i}" for i in range(1, workers + 1))
    all_speeds = [*speeds, *[1.0] * (workers - len(speeds))]
    return [
        leader("leader", workers=names, **options),
        *(
            Worker(name, service_ms=word_ms, speed=speed)
            for name, speed in zip(names, all_speeds, strict=False)
        ),
    ]
