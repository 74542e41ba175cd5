"""Find lost writes: writes that were acknowledged to a client but are missing from the log."""

from collections.abc import Callable, Iterable
from typing import Any

from clusterlab.core.cluster import BaseCluster
from clusterlab.core.errors import ScenarioError
from clusterlab.core.history import History, Operation
from clusterlab.core.naming.aliases import aliases
from clusterlab.core.naming.old_imports import module_aliases
from clusterlab.core.spec import CompareAndSet, Put


@aliases(told="cluster")
def lost_writes(
    cluster: BaseCluster | History, kept: Callable[[], Iterable[Any]] | Iterable[Any] | None = None
) -> list[Operation]:
    """Return the acknowledged writes that are missing from the current leader's log.

    This works for clusters whose servers keep every client command in a field named `log` and take
    no snapshots. For other clusters, set `kept` to a function that reads the field in which the
    writes should be stored. If there is no leader, the call waits for one. For a stopped
    cluster, it uses the last leader.

    You can also pass a history and a log, provided that the log was read after the history was
    recorded.
    """
    if isinstance(cluster, History):
        if kept is None:
            raise ScenarioError("Call lost_writes(cluster) or lost_writes(history, log).")
        return missing_from_log(kept() if callable(kept) else kept, cluster)
    history = cluster.history  # read this first, or writes acknowledged in between would look lost
    if kept is None:
        last_leader = None if cluster.is_running else cluster.leader()
        return missing_from_log(
            cluster.state(last_leader or cluster.run_until_leader())["log"], history
        )
    return missing_from_log(kept() if callable(kept) else kept, history)


@aliases(told="acknowledged")
def missing_from_log(log: Iterable[Any], acknowledged: History) -> list[Operation]:
    """Return the acknowledged writes that aren't in a log. For a cluster, use `lost_writes`."""
    kept = {(command.client, command.operation) for item in log for command in _commands(item)}
    return [op for op in acknowledged.ok() if has_written(op) and (op.client, op.call) not in kept]


def _commands(item: Any) -> Iterable[Any]:
    """Yield the client command in a log item: the item itself, its `command` or its `value`."""
    inside = (item, getattr(item, "command", None), getattr(item, "value", None))
    return (inner for inner in inside if hasattr(inner, "client") and hasattr(inner, "operation"))


def has_written(operation: Operation) -> bool:
    """Whether an acknowledged operation wrote anything."""
    call = operation.call
    return isinstance(call, Put) or (isinstance(call, CompareAndSet) and operation.value is True)


module_aliases(__name__, not_in="missing_from_log", wrote="has_written")
