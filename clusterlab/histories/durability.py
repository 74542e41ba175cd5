"""Find lost writes in a log: writes that were acknowledged to a client but aren't in it.

`writes` finds them in a key's value instead, and `logs` follows the logs of a whole trace.
"""

from collections import Counter
from collections.abc import Callable, Hashable, Iterable, Iterator
from typing import Any, TypeVar

from clusterlab.core.cluster import BaseCluster
from clusterlab.core.errors import ScenarioError
from clusterlab.core.history import History, Operation
from clusterlab.core.naming.aliases import aliases
from clusterlab.core.naming.old_imports import module_aliases
from clusterlab.histories.writes import Register, kind_of
from clusterlab.histories.writes import has_written as has_written  # noqa: PLC0414 - released here

T = TypeVar("T")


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
    commands = ((c.client, c.operation) for item in log for c in _commands(item))
    writes = [op for op in acknowledged.ok() if has_written(op)]
    identifiers = _identifiers((op.client, op.call) for op in writes)
    return unlogged(zip(identifiers, writes, strict=True), _identifiers(commands))


def unlogged(acknowledged: Iterable[tuple[Hashable, T]], logged: Iterable[Hashable]) -> list[T]:
    """Return the writes that are lost, given each write's identifier and those that a log holds."""
    kept = set(logged)
    return [write for identifier, write in acknowledged if identifier not in kept]


def _identifiers(commands: Iterable[tuple[Any, Any]]) -> Iterator[Hashable]:
    """Number a client's equal increments or appends, since each of them needs its own entry."""
    counts: Counter[Hashable] = Counter()
    for command in commands:
        counts[command] += kind_of(command[1]) is not Register
        yield command, counts[command]


def _commands(item: Any) -> Iterable[Any]:
    """Yield the client command in a log item: the item itself, its `command` or its `value`."""
    inside = (item, getattr(item, "command", None), getattr(item, "value", None))
    return (inner for inner in inside if hasattr(inner, "client") and hasattr(inner, "operation"))


module_aliases(__name__, not_in="missing_from_log", wrote="has_written")
