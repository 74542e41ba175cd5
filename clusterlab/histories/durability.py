"""Find lost writes in a log: writes that were acknowledged to a client but aren't in it.

`writes` finds them in a key's value instead, and `logs` follows the logs of a whole trace.
"""

from collections import Counter
from collections.abc import Callable, Hashable, Iterable, Iterator
from typing import Any

from clusterlab.core.cluster import BaseCluster
from clusterlab.core.errors import ScenarioError
from clusterlab.core.faults import Restart
from clusterlab.core.history import History, Operation
from clusterlab.core.node import NodeId
from clusterlab.core.roles import LEADER_ROLES
from clusterlab.core.trace import Trace
from clusterlab.core.trace_events import fault_of
from clusterlab.histories.logs import OBSERVED_KINDS, Logs, holds_write
from clusterlab.histories.writes import Register, has_written, kind_of

_NO_LOG = (
    "lost_writes looks for the writes in a durable field named `log`, which these servers don't "
    "have. For another kind of store, read each key, and call check_linearizability on the history."
)


def lost_writes(
    cluster: BaseCluster | History,
    kept: Callable[[], Iterable[Any]] | Iterable[Any] | None = None,
    *,
    certain: bool = False,
) -> list[Operation]:
    """Return the acknowledged writes that are missing from the newest leader's log.

    This works for clusters whose servers keep every client command in a field named `log` and take
    no snapshots. For other clusters, set `kept` to a function that reads the field in which the
    writes should be stored. If there is no leader, the call waits for one. For a stopped
    cluster, it uses the last leader.

    With `certain=True`, a write counts only once no other server has a copy that may survive. That
    is the number that a view shows, and the call doesn't wait for a leader.

    You can also pass a history and a log, provided that the log was read after the history was
    recorded.

    Raises:
        ScenarioError: If the servers have no log in which to look for the writes.
    """
    if isinstance(cluster, Trace):
        raise ScenarioError("Pass the cluster instead of its trace, as in lost_writes(cluster).")
    if certain and (kept is not None or isinstance(cluster, History)):
        raise ScenarioError("Pass only a cluster, as in lost_writes(cluster, certain=True).")
    if isinstance(cluster, History):
        if kept is None:
            raise ScenarioError("Call lost_writes(cluster) or lost_writes(history, log).")
        return missing_from_log(kept() if callable(kept) else kept, cluster)
    history = cluster.history  # read this first, or writes acknowledged in between would look lost
    if kept is not None:
        return missing_from_log(kept() if callable(kept) else kept, history)
    if certain and cluster.trace.of("save"):  # an unrecorded run has no saves to follow
        return _discarded(cluster.trace, history)
    if cluster.trace.nodes and not any("log" in node.state() for node in cluster.trace.nodes):
        raise ScenarioError(_NO_LOG)
    last_leader = None if cluster.is_running else cluster.leader() or newest_leader(cluster)
    leader = last_leader or cluster.run_until_leader()
    leader = newest_leader(cluster) or leader
    state = cluster.state(leader)
    is_unwritten = cluster.health(leader) == "dead" and "log" not in state
    log = () if is_unwritten else state["log"]
    if any(map(holds_write, log)) and not any(list(_commands(item)) for item in log):
        raise ScenarioError(
            "The entries in `log` don't say which client sent them. Pass `kept`, a function that "
            "returns the stored writes as objects with the attributes `client` and `operation`."
        )
    return missing_from_log(log, history)


def newest_leader(cluster: BaseCluster) -> NodeId | None:
    """Return the server that has led in the highest epoch, even if it is down now.

    A server that still claims to lead in an older epoch lacks the writes of its successors.
    """
    epochs = {
        event.node: epoch
        for event in cluster.trace.of("state")
        if event.data.get("role") in LEADER_ROLES and (epoch := event.data.get("epoch"))
    }
    leader = cluster.leader()
    newest = max(epochs, key=lambda node: epochs[node], default=leader)
    # After the loss of a disk, epochs may start over.
    is_erased = any(
        fault_of(event, Restart).disk == "lose" for event in cluster.trace.of("restart")
    )
    if leader is not None and (is_erased or epochs.get(leader) == epochs.get(newest)):
        return leader
    return newest


def _discarded(trace: Trace, history: History) -> list[Operation]:
    """Return the acknowledged writes that have no copy left in the logs of a trace."""
    logs = Logs()
    logs.servers = tuple(trace.meta["servers"])
    invoked = {op.invoke_seq: op for op in history}
    acknowledged = {op.return_seq: op for op in history.ok() if has_written(op)}
    lost: dict[int, Operation] = {}
    for event in trace.events[:]:
        damage = None
        if event.kind == "deliver":
            logs.contacts.add((event.data["src"], event.node))
        elif event.seq in invoked:
            logs.invoked(invoked[event.seq], None)
        elif event.seq in acknowledged:
            damage = logs.acknowledged(acknowledged[event.seq], None)
        elif event.kind in OBSERVED_KINDS and (event.node in logs.servers or event.kind == "note"):
            damage = logs.observe(event)
        if damage is not None:
            lost |= {op.invoke_seq: op for op in damage.lost}
            for op in damage.recovered:
                lost.pop(op.invoke_seq, None)
    names = {name.rpartition(".")[2] for node in trace.nodes for name in node._durable}
    if acknowledged and not logs.log_names and "log" not in names:
        raise ScenarioError(_NO_LOG)
    return [lost[seq] for seq in sorted(lost)]


def missing_from_log(log: Iterable[Any], acknowledged: History) -> list[Operation]:
    """Return the acknowledged writes that aren't in a log. For a cluster, use `lost_writes`."""
    commands = ((c.client, c.operation) for item in log for c in _commands(item))
    writes = [op for op in acknowledged.ok() if has_written(op)]
    identifiers = _identifiers((op.client, op.call) for op in writes)
    return unlogged(zip(identifiers, writes, strict=True), _identifiers(commands))


def unlogged[T](acknowledged: Iterable[tuple[Hashable, T]], logged: Iterable[Hashable]) -> list[T]:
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
