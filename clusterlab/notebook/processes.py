"""`show_process`, which points the learner to a node's process and to its files."""

import shlex
import sys
from collections.abc import Iterator, Mapping
from typing import Any

from clusterlab.core.cluster import BaseCluster, control_of
from clusterlab.core.display.reprs import brief
from clusterlab.core.errors import ScenarioError
from clusterlab.core.naming.lookup import check_name
from clusterlab.core.node import NodeId
from clusterlab.replay.figures import label_of

ENTRIES_SHOWN = 3


def show_process(cluster: BaseCluster, *nodes: NodeId) -> None:
    """Print how to kill servers from a terminal or, if they have crashed, what is on their disks.

    A simulated server has no process and no files, so the text then says what would happen on Ray.

    Args:
        cluster: A cluster that is live or simulated.
        *nodes: The servers. The default is the leader.

    Raises:
        ClusterStopped: The cluster has been stopped, so its processes and files are gone.
        UnknownName: The cluster has no such server.
    """
    cluster.run(0)  # raises if the cluster has stopped
    if cluster.trace.meta.get("engine") not in ("live", "sim"):
        raise ScenarioError(
            "show_process needs nodes on Ray or in the simulator, not real servers."
        )
    nodes = nodes or (cluster.run_until_leader(),)
    for node in nodes:
        check_name(node, cluster.servers, "server")
    crashed = [node for node in nodes if cluster.health(node) == "dead"]
    running = [node for node in nodes if node not in crashed]
    paragraphs = [_how_to_kill(cluster, running)] if running else []
    paragraphs += ("\n".join(_disk_of(cluster, node)) for node in crashed)
    sys.stdout.write("\n\n".join(paragraphs) + "\n")


def _process_of(cluster: BaseCluster, node: NodeId) -> Any:
    """Return the process of a live node, or None in the simulator."""
    if cluster.engine != "live":
        return None
    return control_of(cluster).ask(lambda engine: engine.processes.of(node))


def _how_to_kill(cluster: BaseCluster, nodes: list[NodeId]) -> str:
    processes = {node: _process_of(cluster, node) for node in nodes}
    if not all(processes.values()):
        return (
            "This cluster is simulated, so there is no process to kill.\n"
            "On Ray, `kill -9` with a node's PID would end it at once.\n"
            f"The next cell simulates that crash for {', '.join(nodes)}."
        )
    lines = [f"{node} is the Ray actor in process {one.pid}." for node, one in processes.items()]
    for machine in dict.fromkeys(process.machine for process in processes.values()):
        pids = (str(one.pid) for one in processes.values() if one.machine is machine)
        lines += [
            "",
            f"In a terminal{_on(cluster, machine)}, run:",
            "",
            f"    kill -9 {' '.join(pids)}",
        ]
    return "\n".join(lines)


def _on(cluster: BaseCluster, machine: Any) -> str:
    """Name a machine, unless it is this one."""
    local = control_of(cluster).ask(lambda engine: engine.machines.local)
    return "" if machine is local else f" on {machine.name}"


def _disk_of(cluster: BaseCluster, node: NodeId) -> Iterator[str]:
    if process := _process_of(cluster, node):
        yield f"Process {process.pid} is gone, and so is the memory of {node}."
        yield f"To list its files{_on(cluster, process.machine)}, run:\n"
        yield f"    ls -l {shlex.quote(str(process.disk))}*\n"
        yield "They hold this data:"
    else:
        yield f"{node} has crashed, and its memory is gone."
        yield "Its simulated disk holds this data. On Ray, that is a file."
    yield from _fields(cluster.state(node))


def _fields(saved: Mapping[str, Any]) -> Iterator[str]:
    for name, value in saved.items():
        if isinstance(value, tuple | list) and len(value) > ENTRIES_SHOWN:
            latest = ", ".join(map(label_of, value[-ENTRIES_SHOWN:]))
            yield f"    {name}: {len(value):,} entries, ending with {latest}"
        else:
            yield f"    {name}: {brief(value)}"
