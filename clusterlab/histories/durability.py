"""Find lost writes: writes that were acknowledged to a client but are missing from the log."""

from collections.abc import Callable, Iterable
from typing import Any

from clusterlab.core.cluster import BaseCluster
from clusterlab.core.errors import ScenarioError
from clusterlab.core.history import History, Operation
from clusterlab.core.spec import CompareAndSet, Put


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
        return not_in(kept() if callable(kept) else kept, cluster)
    told = cluster.history  # read this first, or writes acknowledged in between would look lost
    if kept is None:
        last_leader = None if cluster.is_running else cluster.leader()
        return not_in(cluster.state(last_leader or cluster.run_until_leader())["log"], told)
    return not_in(kept() if callable(kept) else kept, told)


def not_in(log: Iterable[Any], told: History) -> list[Operation]:
    """Return the acknowledged writes that aren't in a log. For a cluster, use `lost_writes`."""
    kept = {(one.client, one.operation) for item in log for one in _commands(item)}
    return [op for op in told.ok() if wrote(op) and (op.client, op.call) not in kept]


def _commands(item: Any) -> Iterable[Any]:
    """Yield the client command in a log item: the item itself, its `command` or its `value`."""
    inside = (item, getattr(item, "command", None), getattr(item, "value", None))
    return (one for one in inside if hasattr(one, "client") and hasattr(one, "operation"))


def wrote(operation: Operation) -> bool:
    """Whether an acknowledged operation wrote anything."""
    call = operation.call
    return isinstance(call, Put) or (isinstance(call, CompareAndSet) and operation.value is True)
