"""The machines that run a cluster's processes: the local machine or the machines in a Ray cluster.

The driver manages local files and processes directly. To manage a remote machine, the driver passes
the same functions to a Ray actor on that machine. Remote journals are copied to the driver's
machine as they grow, so that all journals can be read from one directory. If a machine fails, any
records that haven't been copied yet are lost.
"""

import contextlib
import math
import os
import threading
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any, NamedTuple

from clusterlab._runtime import temporary
from clusterlab._runtime.version import source_digest
from clusterlab.core.errors import EngineUnavailable, ScenarioError
from clusterlab.live import records as r
from clusterlab.live.hosted import Address
from clusterlab.live.machine import is_alive
from clusterlab.live.ray_start import Connection, load_ray
from clusterlab.live.replies import NoReplyError, Reply, pending, reply_to, result_of
from clusterlab.live.session import PREFIX

CALL_LIMIT_S = 5.0
"""The timeout for a call to another machine."""
UNRESPONSIVE_S = 1.0
"""If a machine is unresponsive for this long, readers of the trace stop waiting for the machine."""
START_LIMIT_S = 60.0
ORPHANED_S, WATCHDOG_S = 60.0, 5.0
"""An agent exits if it hasn't been polled for ORPHANED_S seconds.

It checks for this condition every WATCHDOG_S seconds.
"""
POLL_INTERVAL_S = 0.1
"""The interval at which journals are copied when the trace isn't being read."""
ROUND_TRIPS = 5
"""The number of round trips made to compare clocks. Only the fastest round trip is used."""


class PollResult(NamedTuple):
    """The changes on a machine since the driver last polled it."""

    written: dict[Path, bytes]
    """The bytes that were added to each journal."""
    called: list[Path]
    """The journals whose writers have requested an immediate read."""
    dead: list[int]
    """The IDs of processes that have exited."""


def poll(journals: dict[Path, int], pids: list[int]) -> PollResult:
    """Read each journal from the given position, and check which processes have exited."""
    written = {}
    for path, position in journals.items():
        if path.exists():
            with path.open("rb") as file:
                file.seek(position)
                written[path] = file.read(r.READ_BYTES)
    called = [path for path in journals if r.take_read_request(path)]
    return PollResult(written, called, [pid for pid in pids if not is_alive(pid)])


class MachineAgent:
    """A Ray actor that manages files and processes on its machine on behalf of the driver.

    If Ray declares a partitioned machine dead, the machine may find out late or not at all. An
    agent therefore exits if it hasn't been polled for a long time. Exiting also removes the
    agent's directory and kills the processes that run in that directory.
    """

    def __init__(self) -> None:
        self._folder = temporary.TemporaryFolder(PREFIX)
        # Infinite until the first poll, which comes after all nodes start.
        self._requested_s = math.inf
        threading.Thread(target=self._watch, name="clusterlab-watch", daemon=True).start()

    def _watch(self) -> None:
        while (left_s := self._requested_s + ORPHANED_S - time.monotonic()) > 0:
            time.sleep(min(left_s, WATCHDOG_S))
        os._exit(1)

    def set_up(self) -> tuple[Path, str]:
        """Return the cluster's directory on this machine and a digest of the local source code."""
        return self._folder.path, source_digest()

    def call[T](self, function: Callable[..., T], *args: Any) -> T:
        """Call the function on this machine."""
        if function is poll:
            self._requested_s = time.monotonic()
        return function(*args)

    def remove(self) -> None:
        """Remove the directory and kill the processes that run in it."""
        self._folder.remove()


class Machine:
    """The driver's own machine. This class also defines the interface for remote machines."""

    gone = False
    """Whether Ray has declared the machine dead."""
    unresponsive_s = 0.0
    """How long the oldest unanswered request has been waiting, in seconds."""
    home: Path | None = None
    """A temporary directory whose removal also kills the machine's processes."""
    ahead_s = 0.0
    """How far the machine's monotonic clock is ahead of the driver's, in seconds."""

    def __init__(self, name: str, node_id: str, folder: Path, sockets: Path | None) -> None:
        self.name = name
        self.node_id = node_id
        self.folder = folder
        self._sockets = sockets

    @property
    def is_responsive(self) -> bool:
        """Whether the machine is up and responsive enough to wait for."""
        return not self.gone and self.unresponsive_s < UNRESPONSIVE_S

    def address(self, incarnation: int) -> Address:
        """Return a process's listening address.

        This is a TCP address if the cluster spans several machines, and a Unix socket otherwise.
        """
        return (self.name, 0) if self._sockets is None else str(self._sockets / str(incarnation))

    def call[T](self, function: Callable[..., T], *args: Any) -> T:
        """Call the function on this machine."""
        return function(*args)

    def is_alive(self, pid: int) -> bool:
        """Return whether any thread of the process is still running."""
        return is_alive(pid)

    def watch(self, journal: Path, copy: Path) -> None:
        """Start copying a journal to the driver's machine. Local journals need no copy."""

    def unwatch(self, journal: Path) -> None:
        """Stop copying a journal."""

    def fetch(self, everything: bool) -> None:
        """Update the local copies of the journals.

        If `everything` is true, wait until the copies are complete. Otherwise, don't block.
        """

    def leave(self) -> None:
        """Remove the cluster's files from the machine."""


class RemoteMachine(Machine):
    """A remote machine in the Ray cluster, accessed through its `MachineAgent`."""

    def __init__(self, name: str, node_id: str, agent: Any) -> None:
        self._ray = load_ray()
        self._connection = Connection(self._ray)
        self._agent = agent
        self._journals: dict[Path, Path] = {}
        self._request: Reply | None = None
        self._requested_s = 0.0
        self._unanswered_since_s: float | None = None  # when the oldest unanswered request was sent
        self._pids: set[int] = set()
        self._dead: set[int] = set()
        super().__init__(name, node_id, self._set_up_agent(name), None)
        self.home = self.folder
        self.ahead_s = min(self._measure_offset() for _ in range(ROUND_TRIPS))[1]

    def _set_up_agent(self, name: str) -> Path:
        try:
            folder, remote_digest = result_of(self._agent.set_up.remote(), START_LIMIT_S)
        except NoReplyError as error:
            raise EngineUnavailable(
                f"Couldn't start a process on {name} within {START_LIMIT_S:.0f} s. Check that "
                "machine with `ray status`, or omit the address to run locally."
            ) from error
        except self._ray.exceptions.RayError as error:
            missing = "No module named 'clusterlab" in str(error)
            reason = "isn't installed" if missing else f"can't run ({_last_line(error)})"
            raise EngineUnavailable(f"clusterlab {reason} on {name}. {_INSTALL}") from error
        if remote_digest != (local_digest := source_digest()):
            raise EngineUnavailable(
                f"{name} has a different version of clusterlab (source digest "
                f"{remote_digest[:12]}, but {local_digest[:12]} on this machine). {_INSTALL}"
            )
        return Path(folder)

    def _measure_offset(self) -> tuple[float, float]:
        """Return the round-trip time and how far the remote clock is ahead, both in seconds."""
        start_s = time.monotonic()
        remote_s = self.call(time.monotonic)
        end_s = time.monotonic()
        return end_s - start_s, remote_s - (start_s + end_s) / 2

    def call[T](self, function: Callable[..., T], *args: Any) -> T:
        """Call the function on the remote machine.

        Raises:
            ScenarioError: If the machine is gone or doesn't respond.
        """
        reason = "is gone"
        if not self.gone and self._connection.is_open:
            try:
                result: T = result_of(self._agent.call.remote(function, *args), CALL_LIMIT_S)
            except self._ray.exceptions.RayActorError, NoReplyError:
                reason = "is not responding"
            else:
                return result
        raise ScenarioError(
            f"The machine {self.name} {reason}, so its nodes can't be controlled. Continue with "
            "the other nodes, or create a new cluster."
        )

    def is_alive(self, pid: int) -> bool:
        """Return whether the process was alive when the machine last responded."""
        self._pids.add(pid)
        return not self.gone and pid not in self._dead

    def watch(self, journal: Path, copy: Path) -> None:
        """Start copying a journal to the driver's machine as it grows."""
        copy.touch(mode=0o600)
        self._journals[journal] = copy

    def unwatch(self, journal: Path) -> None:
        """Stop copying a journal."""
        self._journals.pop(journal, None)

    def fetch(self, everything: bool) -> None:
        """Update the local copies of the journals.

        If `everything` is true, wait until the copies are complete. Otherwise, don't block.
        """
        if not self._connection.is_open:
            return
        if not everything:
            if (
                self._receive_poll(0.0) is not None
                and time.monotonic() - self._requested_s > POLL_INTERVAL_S
            ):
                self._send_poll()
            return
        # This may be the reply to an earlier request.
        more = self._receive_poll(self._timeout_s) is not None
        while more:
            self._send_poll()
            more = bool(self._receive_poll(self._timeout_s))

    @property
    def _timeout_s(self) -> float:
        return UNRESPONSIVE_S if self.is_responsive else 0.0

    @property
    def unresponsive_s(self) -> float:  # type: ignore[override]
        """How long the oldest unanswered request has been waiting, in seconds."""
        return (
            0.0 if self._unanswered_since_s is None else time.monotonic() - self._unanswered_since_s
        )

    def _send_poll(self) -> None:
        if not self.gone:
            journals = self._journals.copy()  # a concurrent restart may add a journal
            positions = {path: copy.stat().st_size for path, copy in journals.items()}
            call = self._agent.call.remote(poll, positions, [*self._pids - self._dead])
            self._request = reply_to(call)
            self._requested_s = time.monotonic()
            self._unanswered_since_s = self._unanswered_since_s or self._requested_s

    def _receive_poll(self, timeout_s: float) -> bool | None:
        """Store the reply to the last poll, and return whether there is more data to fetch.

        Return None if no reply has arrived.
        """
        if self._request is None:
            return False
        if pending([self._request], timeout_s):
            return None
        request, self._request = self._request, None
        try:
            reply: PollResult = request.result()
        except self._ray.exceptions.RayActorError as error:
            self.gone = not isinstance(error, self._ray.exceptions.ActorUnavailableError)
            return None if self.gone else False
        self._unanswered_since_s = None
        for path in self._journals.keys() & reply.written:
            with self._journals[path].open("ab") as copy:
                copy.write(reply.written[path])
        for path in self._journals.keys() & reply.called:
            r.request_read(self._journals[path])
        self._dead.update(reply.dead)
        return any(len(data) == r.READ_BYTES for data in reply.written.values())

    def leave(self) -> None:
        """Remove the cluster's remote directory, and kill the processes that run in it."""
        if not self._connection.is_open:
            return  # the agent exited when the connection closed, which removed its directory
        with contextlib.suppress(Exception):
            if self.is_responsive:
                pending([reply_to(self._agent.remove.remote())], CALL_LIMIT_S)
            self._ray.kill(self._agent, no_restart=True)


_INSTALL = (
    "Install the same clusterlab release and Python version on every machine in the Ray cluster "
    "(from the same wheel or commit), then restart Ray there."
)


def _last_line(error: Exception) -> str:
    return str(error).strip().splitlines()[-1].strip()[:200]


class Machines(NamedTuple):
    """The machines that run a cluster's processes."""

    local: Machine
    """The driver's machine, which runs the clients."""
    for_servers: list[Machine]
    """The machines that the servers are spread over."""

    def fetch(self, everything: bool) -> None:
        """Bring the copies of all journals up to date."""
        for machine in self.for_servers:
            machine.fetch(everything)

    @classmethod
    def find(cls, address: str | None, folder: Path, sockets: Path, wanted: int) -> Machines:
        """Find the machines to run on.

        If a Ray cluster's address is given, use up to `wanted` machines from that cluster.
        Otherwise, use this machine.

        Raises:
            EngineUnavailable: If one of the machines can't run clusterlab.
        """
        ray = load_ray()
        own = ray.get_runtime_context().get_node_id()
        nodes = [node for node in ray.nodes() if node["Alive"]]
        if address in (None, "local"):
            nodes = [node for node in nodes if node["NodeID"] == own]
        # A head node is often configured with zero CPUs to reserve it for Ray's own work.
        nodes = [node for node in nodes if node["Resources"].get("CPU")] or nodes
        nodes.sort(key=lambda node: (node["NodeManagerAddress"], node["NodeID"]))
        nodes.sort(key=lambda node: node["NodeID"] != own)  # this machine comes first
        found = [(node["NodeManagerAddress"], node["NodeID"]) for node in nodes[:wanted]]
        alone = [node_id for _, node_id in found] == [own]
        local = Machine(ray.util.get_node_ip_address(), own, folder, sockets if alone else None)
        others = {node_id: _start_agent(ray, node_id) for _, node_id in found if node_id != own}
        try:
            for_servers = [
                local if node_id == own else RemoteMachine(name, node_id, others[node_id])
                for name, node_id in found
            ]
        except BaseException:
            for agent in others.values():
                ray.kill(agent)
            raise
        return cls(local, for_servers)


def _start_agent(ray: Any, node_id: str) -> Any:
    on = ray.util.scheduling_strategies.NodeAffinitySchedulingStrategy(node_id, soft=False)
    actor = ray.remote(num_cpus=0, max_restarts=0, max_task_retries=0)(MachineAgent)
    return actor.options(scheduling_strategy=on).remote()
