"""The Ray actor that wraps a `Host`. Each actor is one operating system process.

Ray creates, locates and terminates the process. It also delivers calls from the driver (the user's
program). Ray's retries and restarts are turned off, because a retried call would run an operation
that the user never requested. Messages between nodes bypass Ray; see `transport.py`.

`__init__.py` follows a node from `Cluster(...)` to this actor, and a message on to the next actor.
"""

import os
import pickle
from collections.abc import Mapping
from importlib import import_module
from typing import Any

import ray

from clusterlab._runtime.cleanup_process import claim
from clusterlab._runtime.context import Context
from clusterlab._runtime.debugging import skip_breakpoints
from clusterlab.core.node import NodeId
from clusterlab.live import log_records
from clusterlab.live.host import Agenda, Host
from clusterlab.live.hosted import Address, HostName, ProcessConfig
from clusterlab.live.printing import forward_output
from clusterlab.live.ray_start import shared_secret
from clusterlab.live.transport import Transport
from clusterlab.live.wire import Wire

INVOCATIONS = 32
"""The maximum number of operations that can wait for a result in one process at the same time."""


class NodeProcess:
    """The Ray actor class. Its methods are the calls that the driver makes to a node's process."""

    def __init__(self) -> None:
        self._open: list[tuple[Wire, Transport, Host]] = []
        """The host with its connections. During a rewind, the old and the new one both exist."""

    def preload(self, modules: list[str]) -> int:
        """Import modules that a cluster will probably need, and return the process ID."""
        for name in modules:
            import_module(name)
        return os.getpid()

    def set_up(
        self, context: Context, config: ProcessConfig, shipped: bytes
    ) -> tuple[int, Address]:
        """Set up this process's files, message socket and host for a cluster.

        Returns:
            The process ID and the address on which the process listens for messages.
        """
        if config.home:
            claim(config.home)
            os.chdir(config.home)  # in case the user's directory doesn't exist here
        skip_breakpoints()
        self._logs = log_records.forwarder()
        context.adopt()
        wire = Wire(pickle.loads(shipped))  # noqa: S301 - the driver of this cluster wrote it
        secret = b"" if isinstance(config.socket, str) else shared_secret(ray, config.key)
        transport = Transport(config.socket, secret)
        self._open = [one for one in self._open if one[-1].is_open]
        self._open.append((wire, transport, Host(config, wire, transport)))
        self._serve(*self._open[-1])
        return os.getpid(), transport.address

    def keep_only(self, incarnation: int) -> None:
        """End a rewind: continue with either the old or the new host, and close the other."""
        for wire, transport, host in self._open:
            if host.config.incarnation == incarnation:
                self._serve(wire, transport, host)
            else:
                host.close()

    def _serve(self, wire: Wire, transport: Transport, host: Host) -> None:
        self._wire, self._transport, self._host = wire, transport, host
        forward_output(host.record_output)
        self._logs.is_in_step, self._logs.record = host.is_in_step, host.record_output

    def begin(
        self,
        where: Mapping[NodeId, HostName],
        peers: Mapping[HostName, tuple[Address | None, int]],
        starts: bytes,
    ) -> None:
        """Start the nodes, given the addresses of all processes."""
        self._transport.update_peers(peers)
        self._host.begin(where, self._wire.loads(starts))

    @ray.method(concurrency_group="control")
    def control(self, request: bytes) -> bytes:
        """Run a function on the host between event loop turns, and return its pickled result."""
        function, args = self._wire.loads(request)
        return self._wire.dumps(self._host.control(function, *args))

    @ray.method(concurrency_group="clock")
    def catch_up(self) -> Agenda | None:
        """Run the steps that are due, and say when the next ones are. See `Host.catch_up`."""
        return self._host.catch_up()

    @ray.method(concurrency_group="invoke")
    def invoke(self, node: NodeId, operation: bytes, until_ms: float) -> bytes | None:
        """Invoke an operation and return its pickled result.

        Return None if there is no result by the cluster time `until_ms`.
        """
        result = self._host.invoke(node, self._wire.loads(operation), until_ms)
        return None if result is None else self._wire.dumps(result)

    @ray.method(concurrency_group="control")
    def submit(self, node: NodeId, operation: bytes) -> None:
        """Submit an operation to a node without waiting for the result."""
        self._host.submit(node, self._wire.loads(operation))


def actor_class() -> Any:
    """Return `NodeProcess` as a configured Ray actor class."""
    options: dict[str, Any] = {
        "num_cpus": 0,
        "max_restarts": 0,
        "max_task_retries": 0,
        "concurrency_groups": {"control": 2, "clock": 1, "invoke": INVOCATIONS},
    }
    return ray.remote(**options)(NodeProcess)
