"""Observations for the prediction questions in lab 16.

Each public function returns the name of the option that matches a run. A result of None means that
the run doesn't answer the question.
"""

from collections.abc import Collection, Mapping

from clusterlab.core.cluster import BaseCluster
from clusterlab.core.node import NodeId
from clusterlab.notebook.network_game import NetworkGame


def _count_writes(cluster: BaseCluster) -> dict[NodeId, int]:
    """Count the writes of the first client, which is the old leader's, in each log."""
    logs = {node: cluster.state(node)["log"] for node in cluster.servers}
    return {
        node: sum(getattr(entry.command, "client", None) in cluster.clients[:1] for entry in log)
        for node, log in logs.items()
    }


def minority_leader(
    run: tuple[Mapping[NodeId, int], Mapping[NodeId, int]] | BaseCluster,
) -> str | None:
    """Report which logs contain the writes after the partition has healed."""
    if isinstance(run, BaseCluster):
        is_ready, after = bool(run.history.operations and run.trace.of("heal")), _count_writes(run)
    else:
        is_ready, after = any(run[0].values()), dict(run[1])
    if not is_ready:
        return None
    if not any(after.values()):
        return "no-log"
    if all(after.values()):
        return "all-logs"
    return "two-logs"


def catch_up(run: tuple[int, int]) -> str:
    """Report how the number of rejections compares with the number of missed entries."""
    refusals, missed = run
    if refusals <= 2:
        return "once-or-twice"
    if refusals >= missed:
        return "once-per-entry"
    return "binary-search"


def without_no_op(run: tuple[Collection[Mapping[str, int]], Collection[int]] | BaseCluster) -> str:
    """Report whether the write is committed, uncommitted or lost on the running servers."""
    if isinstance(run, BaseCluster):
        states = [run.state(node) for node in run.servers if run.health(node) == "up"]
        run = [state["machine"] for state in states], [len(state["log"]) for state in states]
    stores, logs = run
    return "committed" if any(stores) else "uncommitted" if all(logs) else "lost"


def figure_8(game: NetworkGame) -> str | None:
    return "overwritten" if game.reached else None
