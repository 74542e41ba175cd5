"""Run a view's commands without making them wait for slow commands on other nodes.

One thread handles the messages of all widgets in a notebook. If that thread restarted a node's
process itself, every other click would wait, even the answer to a question.
"""

import threading
import time
from collections.abc import Callable

from clusterlab._runtime.locks import RLock
from clusterlab.core.cluster import BaseCluster, control_of
from clusterlab.core.node import NodeId

WAIT_S = 0.2
"""How long the caller waits for a command. Quick commands therefore take effect in click order."""
POLL_S = 0.02


class CommandQueues:
    """Runs the commands for each node in order, and those for different nodes concurrently."""

    def __init__(self, cluster: BaseCluster) -> None:
        self._cluster, self._control = cluster, control_of(cluster)
        self._lock = RLock()
        self._latest: dict[NodeId | None, threading.Thread] = {}

    def is_busy(self, node: NodeId | None) -> bool:
        """Whether a command for this node, or with None for the network, is still running."""
        return node in self._latest and self._latest[node].is_alive()

    def run(self, node: NodeId | None, work: Callable[[], bool]) -> bool | None:
        """Return the result of `work`, or None if it is slow and continues in the background.

        `node` is None for a command that concerns the network. `work` must not raise.
        """
        if not self._control.has_processes:  # every fault is instant, and a browser has no threads
            return work()
        results: list[bool] = []

        def in_turn(before: threading.Thread | None) -> None:
            if before is not None:
                before.join()
            while node in self._control.starting_nodes and self._cluster.health(node) == "dead":
                time.sleep(POLL_S)  # a cell is restarting the node
            results.append(work())

        with self._lock:
            before = self._latest.get(node)
            thread = threading.Thread(
                target=in_turn, args=(before,), name="clusterlab-command", daemon=True
            )
            thread.start()
            self._latest[node] = thread
        thread.join(WAIT_S)
        return results[0] if results else None
