"""Create the nodes of a computing cluster."""

from collections.abc import Sequence
from typing import Any

from clusterlab.core.delays import Delay
from clusterlab.core.errors import ScenarioError
from clusterlab.core.node import Node
from clusterlab.protocols.computing.leader import JobLeader
from clusterlab.protocols.computing.worker import Worker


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
