"""The last states of a stopped cluster's nodes, whose processes and files are gone."""

import sqlite3
import threading
from contextlib import suppress
from typing import Any, TypeAlias

from clusterlab.core.errors import ScenarioError
from clusterlab.core.node import NodeId, Timer
from clusterlab.live.disk import Row, read_rows, values_of
from clusterlab.live.processes import Processes
from clusterlab.live.wire import Wire

Memory: TypeAlias = tuple[dict[str, Any], list[tuple[Timer, float]]]
"""A node's fields, and its pending timers with their due times."""
STOP_LIMIT_S = 30.0
"""How long a reader waits for a cluster that another thread is stopping."""


class Remains:
    """Keeps the states as pickles, so that each reader gets its own copy."""

    def __init__(self) -> None:
        self._memories: dict[NodeId, bytes | None] = {}
        self._disks: dict[NodeId, list[Row]] = {}
        self._closed = threading.Event()

    def keep(self, memories: dict[NodeId, bytes | None], processes: Processes) -> None:
        """Keep what the stopped processes reported, and the disks of all other nodes."""
        self._memories = memories
        for node in processes.where.keys() - memories.keys():
            process = processes.of(node)
            with suppress(ScenarioError, sqlite3.Error):  # its machine or its file is gone
                if process.machine.is_responsive:
                    self._disks[node] = process.machine.call(read_rows, process.disk, node)

    def close(self) -> None:
        """Let readers proceed, because nothing more will be kept."""
        self._closed.set()

    def memory(self, node: NodeId, wire: Wire) -> Memory | None:
        """Return a node's last fields and timers, or None if its process didn't report them."""
        self._closed.wait(STOP_LIMIT_S)
        pickled = self._memories.get(node)
        return None if pickled is None else wire.loads(pickled)

    def disk(self, node: NodeId, wire: Wire) -> dict[str, Any]:
        """Return the saved fields of a node that `memory` doesn't know.

        Raises:
            ScenarioError: They weren't kept either.
        """
        self._closed.wait(STOP_LIMIT_S)
        if node not in self._disks:
            raise ScenarioError(
                f"The state of {node} couldn't be read when the cluster stopped, because its "
                "machine didn't respond or a field couldn't be pickled. Look at the cluster's "
                "trace instead."
            )
        return values_of(self._disks[node], wire)
