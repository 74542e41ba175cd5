"""The live cluster, in which each server is a separate process and faults are real.

| fault | implementation |
|---|---|
| kill | The process is killed. Its file on disk is kept. |
| pause, resume | The process receives SIGSTOP or SIGCONT. |
| restart | A new process starts and reads the old disk (or an empty one). |
| partition, isolate, link, heal | Every process updates its switch. In-flight messages obey it. |
| skew | The node's clock is adjusted. |
| lying disk | Saved values are kept only in the process's memory. |
| corrupt disk | A bit is flipped in the file. |
| hold, release, drop, duplicate a message | The receiving process changes its message queue. |

All clients share one extra process, which starts when the first client is added, so that 64 clients
don't need 64 processes. A fault injected into a client affects only that client, not the process.
"""

from __future__ import annotations

import contextlib
import itertools
import shutil
import sys
import tempfile
import threading
import time
import weakref
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping
from functools import partial
from pathlib import Path
from typing import Any, ClassVar, cast

from clusterlab._runtime import temporary
from clusterlab._runtime.context import Context
from clusterlab._runtime.starting import shown_as_starting
from clusterlab._runtime.waiting import Wait, bind, ipython_shell, waiting_for
from clusterlab.core import errors
from clusterlab.core.cluster import BaseCluster, ClientFactory, Condition, Health
from clusterlab.core.effects import ACCURATE_CLOCK, Clock
from clusterlab.core.errors import ClusterlabError, ClusterStopped, EngineUnavailable, ScenarioError
from clusterlab.core.faults import (
    DiskFault,
    Fault,
    Heal,
    Kill,
    LinkFault,
    MessageFault,
    Pause,
    ProcessFault,
    Restart,
    Resume,
    Skew,
    has_effect,
)
from clusterlab.core.history import Returned
from clusterlab.core.naming.aliases import with_old_keys
from clusterlab.core.naming.lookup import check_name
from clusterlab.core.network import Network
from clusterlab.core.node import Message, Node, NodeId, restart
from clusterlab.core.snapshot import ClusterSnapshot, InFlight, PendingTimer
from clusterlab.core.trace import Trace
from clusterlab.core.trace_events import AnyEvent, StateData
from clusterlab.live import records as r
from clusterlab.live.clocks import ClusterClock
from clusterlab.live.collect import Collector
from clusterlab.live.disk import change_disk, delete_disk, newest_frame, read_disk
from clusterlab.live.hosted import HostName, NodeStart, ProcessConfig, disk_path, file_stem
from clusterlab.live.merge import DRIVER, Crash
from clusterlab.live.processes import CLIENTS, Process, Processes
from clusterlab.live.remains import Memory, Remains
from clusterlab.live.remote import Machines
from clusterlab.live.session import PREFIX, Progress, session
from clusterlab.live.wire import Wire, vocabulary

TICK_S = 1 / 30
TICK_WORK_S = 0.010
"""How long the collector may work per tick. Unread records stay in the journals."""
UNRESPONSIVE_S = 3.0
"""If a machine is unresponsive for this long, the trace stops waiting for its records."""
TRACE_LIMIT = 1_000_000
"""Once the trace has this many events, further messages, timers and saves are left out."""


def _sent(events: Iterable[AnyEvent]) -> Iterator[InFlight]:
    """Yield the messages that these events put on the network."""
    for event in events:
        if event.kind == "send" and (delay_ms := event.data.get("delay_ms")) is not None:
            dst, msg = event.data["dst"], event.data["msg"]
            yield InFlight(cast("NodeId", event.node), dst, msg, event.at_ms + delay_ms, event.seq)


class LiveCluster(BaseCluster):
    """A cluster whose servers run as real processes.

    It takes the arguments of `Cluster` as well as those listed here.

    Args:
        speed: How fast cluster time runs. 1.0 is real time. At 0.05, each message takes twenty
            times as long, so that you can watch it. Only delays and timers are scaled.
        address: The address of a running Ray cluster, such as "auto" or "host:6379". clusterlab
            never shuts that Ray cluster down. By default, Ray is started on this machine.
        directory: A directory for the disks and journals. It is kept after the cluster stops. The
            default is a temporary directory that `stop` removes.
        progress: Called with a short message at each stage of startup. By default, the messages are
            printed if the output is a notebook or a terminal.
        record: If False, messages, timers and saves are left out of the trace, which is faster.
            Operations, notes and faults are always recorded.

    Raises:
        EngineUnavailable: If Ray can't start.
    """

    engine: ClassVar[str] = "live"

    def __init__(
        self,
        nodes: Iterable[Node],
        *,
        speed: float = 1.0,
        address: str | None = None,
        network: Network | None = None,
        client: ClientFactory | None = None,
        seed: int = 0,
        directory: str | Path | None = None,
        progress: Progress | None = None,
        record: bool = True,
    ) -> None:
        nodes = list(nodes)
        self._stopped = True  # so that `stop` does nothing if the constructor fails early
        self._ended_by_shutdown = False
        if str(address).startswith("ray://"):
            raise EngineUnavailable(
                "A live cluster can't be controlled through a ray:// address. Run your program "
                "on one of the Ray cluster's machines (for example, with `ray job submit`) and "
                "use address='auto'."
            )
        super().__init__(nodes, network=network, client=client, seed=seed, speed=speed)
        self._record = record
        self.trace.meta["record"] = record
        self._initial_nodes = {node.id: node for node in nodes}
        self._keep_directory = directory is not None
        self._progress = progress or _print_progress
        self._clock = ClusterClock(time.monotonic(), speed)
        self._clocks: dict[NodeId, Clock] = {}
        self._health: dict[NodeId, Health] = {}
        self._faults: list[Fault] = []  # the network faults currently in effect
        self._incarnations = itertools.count(1)
        self._control_lock = threading.RLock()
        self._locks: defaultdict[HostName, threading.RLock] = defaultdict(threading.RLock)
        self._failures: list[Exception] = []
        self._pending_kills: set[NodeId] = set()  # nodes that were told to crash in their next step
        self._lost: set[str] = set()  # machines whose loss was reported
        self._ticked = threading.Condition()
        self._end_ms: float | None = None
        self._remains = Remains()
        self._stopped = False
        is_drawn = progress is None and session.spares.count(only_up=True) < len(nodes)
        try:
            with shown_as_starting(self.servers if is_drawn else ()):
                session.join(self, address, self._progress)
                self._start(nodes, address, directory)
        except BaseException:
            self.stop()
            raise
        self._thread = threading.Thread(
            target=_collect, args=(weakref.ref(self),), name="clusterlab-collect", daemon=True
        )
        self._thread.start()

    # --- start and stop ---

    def _start(self, nodes: list[Node], address: str | None, directory: str | Path | None) -> None:
        self._wire = Wire(vocabulary(nodes))
        if session.directory is None:  # an external Ray cluster won't clean up our files
            self._temporary_folder = temporary.TemporaryFolder(PREFIX)
        root = session.directory or self._temporary_folder.path
        self._directory = self._make_directory(directory, root)
        self._sockets = Path(tempfile.mkdtemp(prefix="mail-", dir=root))
        self._machines = Machines.find(address, self._directory, self._sockets, len(nodes))
        self._collector = Collector(
            self._trace, self._statuses, self._wire, TRACE_LIMIT, self._machines.fetch
        )
        if session.directory is None:
            self._machines.local.home = root
        self._processes = Processes(self._wire, self._directory, self._machines)
        self._start_servers(nodes)
        if address not in (None, "local"):
            self._progress(self._describe_placement())

    def _make_directory(self, directory: str | Path | None, root: Path) -> Path:
        if directory is not None:
            path = Path(directory).absolute()
            path.mkdir(parents=True, exist_ok=True)
            for name in (*self.servers, CLIENTS):
                self._remove_old_files(path, name)
            return path
        return Path(tempfile.mkdtemp(prefix="run-", dir=root))

    def _remove_old_files(self, directory: Path, name: HostName) -> None:
        """Remove the disk and journals that an earlier cluster's process left behind."""
        delete_disk(disk_path(directory, name))
        for old in directory.glob(f"{file_stem(name)}.*.journal"):
            old.unlink()

    def _create(self, name: HostName, context: Context | None = None) -> Process:
        """Launch a server's process, or the clients' process, without waiting for it."""
        incarnation, machine, alone = (
            next(self._incarnations),
            self._processes.place(name),
            name != CLIENTS,
        )
        config = ProcessConfig(
            name,
            incarnation,
            str(machine.folder),
            machine.address(incarnation),
            self.network,
            tuple(self._faults),
            self.seed,
            alone,
            self._record,
            str(machine.home or ""),
            self._processes.key,
        )
        context = context or self._processes.capture()
        return self._processes.make(config, (name,) if alone else (), machine, context)

    def _start_servers(self, nodes: list[Node]) -> None:
        subject = f"{len(nodes)} nodes, each" if len(nodes) > 1 else "1 node"
        self._progress(f"starting {subject} in its own process ...")
        start_s, context = time.monotonic(), self._processes.capture()
        for node in nodes:
            self._create(node.id, context)
        self._processes.wait_until_ready(self.servers)
        self._clock = self._processes.clock = ClusterClock(time.monotonic(), self.speed)
        self._processes.where.update({node.id: node.id for node in nodes})
        for process in self._processes.all():
            self._collector.open(process.name, process.incarnation, process.journal, 0.0)
        self._processes.begin({node.id: [NodeStart(node)] for node in nodes})
        self._health.update(dict.fromkeys(self.servers, "up"))
        subject = f"{len(nodes)} nodes are" if len(nodes) > 1 else "1 node is"
        self._progress(f"{subject} up ({time.monotonic() - start_s:.1f} s).")

    def _describe_placement(self) -> str:
        """Return a message that lists the nodes on each machine."""
        if len(self.regions) == 1:
            return (
                "This Ray cluster has only one machine, so all nodes run on it. To add another "
                "machine, run `ray start --address=...` there."
            )
        return "; ".join(f"{name}: {', '.join(nodes)}" for name, nodes in self.regions.items())

    def stop(self) -> None:
        """Stop all nodes. The trace, the history and the nodes' last states remain readable."""
        with self._control_lock:
            if self._stopped:
                return
            processes = getattr(self, "_processes", None)
            self._ended_by_shutdown = processes is not None and not processes.connection.is_open
            self._stopped = True
        try:
            thread = getattr(self, "_thread", None)
            if thread is not None and thread is not threading.current_thread():
                thread.join(5.0)
            if processes is not None:
                self._remains.keep(processes.stop(), processes)
        finally:
            self._end_ms = self.now_ms
            self._remains.close()
        if processes is not None:
            self._collector.finish()
            self._process_crashes()
            processes.leave()
        if not self._keep_directory and hasattr(self, "_directory"):
            shutil.rmtree(self._directory, ignore_errors=True)
        if hasattr(self, "_sockets"):
            shutil.rmtree(self._sockets, ignore_errors=True)
        if hasattr(self, "_temporary_folder"):
            self._temporary_folder.remove()
        session.leave(self)
        self._run_stop_callbacks()

    def _check_running(self) -> None:
        if self._stop_if_ray_was_shut_down():
            raise ClusterStopped(
                "This cluster stopped because ray.shutdown() was called. Create a new cluster, "
                "which starts Ray again. To stop a cluster, use cluster.stop() instead.",
                self,
            )
        super()._check_running()

    def _stop_if_ray_was_shut_down(self) -> bool:
        """Stop this cluster if `ray.shutdown()` has been called while it was running.

        Return whether the cluster was stopped for that reason, either now or earlier.
        """
        if not self._stopped and not self._processes.connection.is_open:
            self.stop()
        return self._ended_by_shutdown

    def __del__(self) -> None:
        if not getattr(self, "_stopped", True) and not sys.is_finalizing():
            self.stop()

    @property
    def regions(self) -> dict[str, list[NodeId]]:
        """The servers on each machine, keyed by the machine's address."""
        found: dict[str, list[NodeId]] = {
            machine.name: [] for machine in self._machines.for_servers
        }
        for node in self.servers:
            found[self._processes.of(node).machine.name].append(node)
        return found

    # --- time ---

    @property
    def now_ms(self) -> float:
        """The cluster time in ms: the real time since startup, multiplied by `speed`.

        It stops when the cluster stops.
        """
        return self._clock.now_ms() if self._end_ms is None else self._end_ms

    def _run_to(self, until_ms: float) -> None:
        """Wait until `until_ms`. If a node fails with an error, raise that error."""
        with Wait(self, f"{until_ms - self.now_ms:,.0f} ms of cluster time") as wait:
            self._wait(lambda: False, until_ms, wait)

    def run_until(
        self,
        condition: Condition,
        limit_ms: float = 60_000,
        what: str = "the condition",
        *,
        fail_fast: bool = False,
    ) -> None:
        """Wait until a condition is true; see `BaseCluster.run_until`. Re-raises node errors."""
        is_true = bind(condition, self)

        def holds() -> bool:
            self._collector.flush()
            return is_true()

        with Wait(self, what, condition if fail_fast else None, limit_ms) as wait:
            if not self._wait(holds, self.now_ms + limit_ms, wait):
                raise wait.timeout_error(limit_ms)

    def _wait(self, condition: Callable[[], bool], end_ms: float, wait: Wait) -> bool:
        while True:
            self._check_running()
            self._raise_failure()
            if condition():
                return True
            left_s = self._clock.seconds(end_ms - self.now_ms)
            if left_s <= 0:
                return False
            wait.poll()
            with self._ticked:
                self._ticked.wait(min(left_s, 0.05))

    # --- recording ---

    def status(self, node: NodeId) -> Mapping[str, Any]:
        """Bring the trace up to date and return the node's latest status."""
        if not self._stopped:
            self._collector.flush()
        return super().status(node)

    @property
    def trace(self) -> Trace:
        """All events recorded so far."""
        if not self._stopped:
            self._collector.flush()
        return self._trace

    @trace.setter
    def trace(self, trace: Trace) -> None:
        self._trace = trace

    # --- background work ---

    def _tick(self) -> None:
        """Collect new records and detect processes that have exited unexpectedly."""
        if self._stop_if_ray_was_shut_down():
            return
        running = [process for process in self._processes.all() if process.alive]
        self._collector.set_unresponsive(
            {
                process.incarnation
                for process in running
                if process.machine.unresponsive_s > UNRESPONSIVE_S
            }
        )
        self._collector.collect(TICK_WORK_S)
        self._process_crashes()
        for process in self._processes.all():
            if self._processes.is_gone(process):
                with self._locks[process.name]:
                    if self._processes.is_gone(process) and not self._stopped:
                        process.alive = False
                        self._on_crash(process, self.now_ms)
        self._report_lost_machines()
        with self._ticked:
            self._ticked.notify_all()

    def _report_lost_machines(self) -> None:
        """Report each lost machine once, with the nodes that were on it."""
        for machine in self._machines.for_servers:
            if machine.gone and machine.name not in self._lost:
                self._lost.add(machine.name)
                nodes = [p.name for p in self._processes.all() if p.machine is machine]
                message = (
                    f"The machine {machine.name} is gone, along with {' and '.join(nodes)}. The "
                    "other nodes keep running, but that machine's last events are missing from "
                    "the trace."
                )
                self._progress(message)
                self._collector.note("machine is gone", message)

    def _process_crashes(self) -> None:
        crashes = self._collector.crashes
        while crashes:
            crash = crashes.popleft()
            if crash.node in self._health:
                self._health[crash.node] = "dead"
            if crash.message:
                self._failures.append(_as_error(crash))

    def _raise_failure(self) -> None:
        if self._failures:
            raise self._failures.pop(0)

    def _on_crash(self, process: Process, at_ms: float) -> None:
        """Handle the crash of a process that was killed, or found dead, at `at_ms`.

        Mark its nodes as dead, notify the other processes, and finish reading its journal.
        """
        for node in process.nodes:
            self._health[node] = "dead"
        self._processes.introduce(process)
        saved = None
        with contextlib.suppress(ScenarioError):  # its machine is gone or unresponsive
            saved = process.machine.call(newest_frame, process.disk, process.incarnation)
        self._collector.close(process.name, process.incarnation, at_ms, saved, process.nodes)
        self._process_crashes()
        classes = {cls for node in [*self._initial_nodes.values()] for cls in type(node).__mro__}
        ours = {cls.__module__ for cls in classes if cls.__module__.startswith("clusterlab.")}
        self._processes.prepare_replacements(sorted(ours))

    # --- inspection ---

    def state(self, node: NodeId) -> dict[str, Any]:
        """Return a node's declared fields.

        If the node has crashed or is paused, return its saved fields. After `stop`, return the
        fields that it had at the end.
        """
        check_name(node, self._health)
        if (memory := self._read_memory(node)) is not None:
            return with_old_keys(dict(memory[0]), type(self._initial_nodes[node]))
        # The disk holds only the fields that changed. The others keep their initial values.
        return {**self._initial_nodes[node].saved(), **self._read_disk(node)}

    def _read_memory(self, node: NodeId) -> Memory | None:
        """Return a node's fields and timers, or None if its process can't report them."""
        process, memory = self._processes.of(node), None
        is_launching = self._is_dead(node) and not process.has_started
        if not self._stopped and process.alive and not process.paused and not is_launching:
            memory = self._processes.query(process, "state", node)
        # A stopped cluster's process may already belong to the next cluster.
        return self._remains.memory(node, self._wire) if self._stopped else memory

    def _read_disk(self, node: NodeId) -> dict[str, Any]:
        process, saved = self._processes.of(node), {}
        if not self._stopped:
            saved = read_disk(process.disk, node, self._wire, process.machine.call)
        return self._remains.disk(node, self._wire) if self._stopped else saved

    def health(self, node: NodeId) -> Health:
        """Return the node's health: `up`, `paused` or `dead`."""
        check_name(node, self._health)
        return self._health[node]

    def pid(self, node: NodeId) -> int:
        """Return the ID of the process that runs the node."""
        check_name(node, self._health)
        return self._processes.of(node).pid

    def _server_pids(self) -> dict[NodeId, int]:
        running = (node for node in self.servers if self._health[node] != "dead")
        return {} if self._stopped else {node: self.pid(node) for node in running}

    def _process_details(self) -> dict[NodeId, dict[str, str]]:
        return {node: self._processes.describe(node) for node in self.servers}

    def snapshot(self) -> ClusterSnapshot | None:
        """Return an approximate snapshot of the cluster, which keeps running in the meantime.

        The nodes are queried one after another. So that no message is missing, the snapshot has
        every message that was in flight during that time, even if its receiver has handled it.
        """
        now_ms, names = self.now_ms, self.servers + self.clients
        if not all(self._processes.of(name).machine.is_responsive for name in names):
            return None
        first = len(self.trace.events)
        in_flight = self._collector.in_flight()
        nodes, timers = {}, []
        for name in names:
            node = self._initial_nodes[name].copy()
            if self._health[name] == "up":
                result = self._read_memory(name)
                if result is None:
                    return None
                state, pending = result
                vars(node).update(state)
                timers += [PendingTimer(name, timer, due_ms, 0) for timer, due_ms in pending]
            else:
                node = restart(node, self.state(name))
            nodes[name] = node
        events = list(self.trace.events)
        listed = {message.seq for message in in_flight}
        in_flight += [message for message in _sent(events[first:]) if message.seq not in listed]
        return ClusterSnapshot(
            now_ms=now_ms,
            servers=[nodes[name] for name in self.servers],
            clients=[nodes[name] for name in self.clients],
            disks={name: node.saved() for name, node in nodes.items()},
            dead=frozenset(name for name in names if self._health[name] == "dead"),
            paused=frozenset(name for name in names if self._health[name] == "paused"),
            timers=sorted(timers, key=lambda timer: timer.due_ms),
            faults=tuple(self._faults),
            statuses={name: cast("StateData", self.status(name)) for name in names},
            in_flight=in_flight,
            events=events,
        )

    # --- clients ---

    def _add_client(self, node: Node) -> None:
        with self._control_lock:
            self._check_running()
            self._register(node)
            if CLIENTS not in self._processes:
                self._start_client_process()
            self._processes.where[node.id] = CLIENTS
            self._processes.control_all("update_placement", {node.id: CLIENTS})
            clients = self._processes.of(node.id)
            clients.nodes += (node.id,)
            self._health[node.id] = "up"
            self._processes.control([clients], "start_nodes", [NodeStart(node)])

    def _add_server(self, node: Node) -> None:
        with self._control_lock:
            self._register(node)
            self._remove_old_files(self._directory, node.id)
            process = self._create(node.id)
            with Wait(self, f"{node.id} to start") as wait:
                self._processes.wait_until_ready((node.id,), wait.poll)
            self._collector.open(node.id, process.incarnation, process.journal, self.now_ms)
            self._processes.where[node.id] = node.id
            self._health[node.id] = "up"
            self._register_server(node)
            # The others must know the new server before its first message makes them reply.
            self._processes.introduce(process)
            self._processes.control_all("update_placement", {node.id: node.id})
            self._processes.begin({node.id: [NodeStart(node)]})

    def _register(self, node: Node) -> None:
        """Remember a new node's initial state, and tell the processes about its classes."""
        # An unresponsive process could receive a message before it learns about the new classes. In
        # that case, we don't register them, and each value is pickled with its class instead.
        are_all_responsive = all(
            p.machine.is_responsive and not p.paused for p in self._processes.all()
        )
        if new := self._wire.missing(vocabulary([node])):
            self._processes.send_modules(new)
        if new and are_all_responsive:
            shipped = self._wire.ship_vocabulary(new, self._wire.reloaded_modules(new))
            self._wire.learn(new)
            self._processes.control_all("learn_classes", shipped)
        self._initial_nodes[node.id] = node

    def _start_client_process(self) -> None:
        process = self._create(CLIENTS)
        with Wait(self, "the clients to start") as wait:
            self._processes.wait_until_ready((CLIENTS,), wait.poll)
        self._collector.open(CLIENTS, process.incarnation, process.journal, self.now_ms)
        self._processes.introduce(process)
        self._processes.begin({CLIENTS: []})

    def _invoke(self, node: NodeId, operation: Message, limit_ms: float) -> Returned | None:
        self._check_running()
        self._raise_failure()
        limit_s = self._clock.seconds(limit_ms)
        end = time.monotonic() + limit_s
        process = self._processes.of(node)
        with waiting_for(self, node, limit_ms) as wait:
            if self._health[node] != "dead":
                call = self._processes.invoke(process, node, operation, limit_s)
                while time.monotonic() < end + 0.5:
                    is_done, result = call(0.05)
                    if is_done:
                        if result is not None:
                            return result
                        break
                    self._check_running()
                    self._raise_failure()
                    wait.poll()
            # No result will arrive, but waiting can still raise an error that explains the failure.
            left_ms = (end - time.monotonic()) * 1000 * self.speed
            self._wait(lambda: False, self.now_ms + left_ms, wait)
        return None

    def submit(self, node: NodeId, operation: Message) -> None:
        """Submit an operation to a node without waiting. The result appears in the history."""
        self._check_running()
        check_name(node, self._health)
        if self._health[node] != "dead":
            self._processes.submit(self._processes.of(node), node, operation)

    # --- faults ---

    def _apply(self, fault: Fault) -> bool:
        self._check_running()
        if isinstance(fault, LinkFault | Heal):
            with self._control_lock:
                self._apply_network_fault(fault)
            return True
        if isinstance(fault, MessageFault):
            return self._apply_message_fault(fault)
        node = fault.affected_node or ""
        # Lock per process, so that a restart (about a second) doesn't delay faults on other nodes.
        with self._locks[self._processes.where[node]]:
            if not has_effect(fault, self._health[node]):
                return False
            self._finish_crash(node)
            process = self._processes.of(node)
            if isinstance(fault, DiskFault):
                return self._apply_disk_fault(process, node, fault)
            if isinstance(fault, Skew):
                self._skew(process, fault)
            elif not isinstance(fault, ProcessFault):  # `apply` injects a compound fault's parts
                self._log(process.name, fault)
            elif isinstance(fault, Kill) and fault.effects is not None:
                self._pending_kills.add(node)
                # The process keeps running.
                self._processes.control([process], "apply_fault", fault)
            elif process.name == CLIENTS:
                self._apply_client_fault(process, fault)
            else:
                self._apply_server_fault(process, fault)
            return True

    def _finish_crash(self, node: NodeId) -> None:
        """End the process of a server that has recorded its crash, but wasn't seen to exit yet."""
        process = self._processes.of(node)
        if self._is_dead(node) and process.alive and process.name != CLIENTS:
            self._processes.kill(process)
            self._on_crash(process, self.now_ms)

    def _cancel_pending_kills(self) -> None:
        while self._pending_kills:
            node = self._pending_kills.pop()
            process = self._processes.of(node)
            if process.paused:  # a stopped process can't reply
                self.resume(node)
            if self._health[node] == "dead" or self._processes.query(process, "cancel_kill", node):
                continue
            # The node has just crashed, and it can be restarted only once that has been noticed.
            self.run_until(partial(self._is_dead, node), what=f"{node}'s crash to be noticed")

    def _is_dead(self, node: NodeId) -> bool:
        return self._health[node] == "dead"

    def _apply_network_fault(self, fault: Fault) -> None:
        if isinstance(fault, Heal):
            self._faults.clear()
        else:
            self._faults.append(fault)
        self._log(DRIVER, fault)
        self._processes.control_all("set_network_faults", tuple(self._faults))
        if isinstance(fault, Heal):
            self._processes.control_all("release")

    def _apply_message_fault(self, fault: MessageFault) -> bool:
        """Ask the receiving process to apply a fault to a single message."""
        found = self._collector.flight(fault.message)
        if found is None:
            return False
        name, dst = found
        process = self._processes.of(dst)
        if process.paused:  # the process applies the fault when it resumes
            self._processes.control([process], "apply_message_fault", fault, name)
            return True
        return process.alive and bool(
            self._processes.query(process, "apply_message_fault", fault, name)
        )

    def _apply_disk_fault(self, process: Process, node: NodeId, fault: DiskFault) -> bool:
        if process.paused:  # the process applies the fault when it resumes
            self._processes.control([process], "change_disk", fault)
            return True
        if process.alive:
            return bool(self._processes.query(process, "change_disk", fault))
        if not process.machine.call(change_disk, process.disk, node, fault):
            return False
        self._log(process.name, fault)
        return True

    def _skew(self, process: Process, fault: Skew) -> None:
        at_ms = self.now_ms  # shared by this process, its later incarnations and the trace
        self._clocks[fault.node] = fault.clock(at_ms)
        if process.alive:
            self._processes.control([process], "apply_fault", fault, at_ms)
        else:
            self._log(process.name, fault, at_ms)

    def _log(self, stream: str, fault: Fault, at_ms: float | None = None) -> None:
        now = self.now_ms if at_ms is None else at_ms
        self._collector.add(stream, (r.FAULT, now, fault.affected_node, fault.kind, fault.data()))

    def _apply_client_fault(self, process: Process, fault: ProcessFault) -> None:
        node = fault.affected_node or ""
        if not process.alive:
            raise ScenarioError(
                "The process that runs the clients was killed from outside clusterlab. Create a "
                "new cluster."
            )
        self._processes.control([process], "apply_fault", fault)
        self._health[node] = fault.health_after

    def _apply_server_fault(self, process: Process, fault: Fault) -> None:
        node = process.name
        match fault:
            case Kill():
                self._health[node] = "dead"
                killed_ms = self.now_ms  # on a busy machine, a process exits long after it stops
                self._processes.kill(process)
                self._on_crash(process, killed_ms)
            case Restart():
                self._restart([fault])
            case Pause():
                self._processes.pause(process)
                self._health[node] = "paused"
                self._log(process.name, fault)
            case Resume():
                self._log(process.name, fault)
                self._health[node] = "up"
                self._processes.resume(process)
                self._processes.control([process], "set_network_faults", tuple(self._faults))

    def _apply_repairs(self, needed: Iterable[Fault]) -> None:
        """Restart the servers together, so that none runs for long without the others."""
        restarts: list[Restart] = []
        for repair in needed:
            if isinstance(repair, Restart):
                restarts.append(repair)
            else:
                self.apply(repair)
        with contextlib.ExitStack() as locks:
            for node in sorted(fault.node for fault in restarts):
                locks.enter_context(self._locks[node])
                self._finish_crash(node)
            self._restart([fault for fault in restarts if self._is_dead(fault.node)])

    def _restart(self, restarts: list[Restart]) -> None:
        """Restart crashed servers, whose locks the caller holds. Raise if one of them can't."""
        stranded = [
            fault
            for fault in restarts
            if self._processes.of(fault.node).machine.gone and fault.disk != "lose"
        ]
        if possible := [fault for fault in restarts if fault not in stranded]:
            self._begin_again(possible, self._replace_processes(possible))
        if stranded:
            old = self._processes.of(stranded[0].node)
            raise ScenarioError(
                f"{old.name} can't restart because its disk is on {old.machine.name}, and that "
                f"machine is gone. Continue without it, or use restart({old.name!r}, disk='lose') "
                "to start it on another machine with an empty disk, which loses everything it "
                "had saved."
            )

    def _replace_processes(self, restarts: list[Restart]) -> list[Process]:
        """Launch new processes, and wait for them. If that fails, the servers remain crashed."""
        names = [fault.node for fault in restarts]
        crashed, context = [*map(self._processes.of, names)], self._processes.capture()
        try:
            for old, fault in zip(crashed, restarts, strict=True):
                if fault.disk == "lose" and not old.machine.gone:
                    old.machine.call(delete_disk, old.disk)
                self._create(old.name, context)
            with Wait(self, f"{', '.join(names)} to start") as wait:
                self._processes.wait_until_ready(names, wait.poll)
        except BaseException:  # such as an interrupt
            for old in crashed:
                self._processes.revert_to(old)
            raise
        return [*map(self._processes.of, names)]

    def _begin_again(self, restarts: list[Restart], processes: list[Process]) -> None:
        starts = {}
        for fault, process in zip(restarts, processes, strict=True):
            node = fault.node
            self._collector.open(node, process.incarnation, process.journal, self.now_ms)
            self._log(node, fault)
            self._health[node] = "up"
            clock = self._clocks.get(node, ACCURATE_CLOCK)
            starts[node] = [NodeStart(self._initial_nodes[node], clock, again=True)]
        try:  # the others must know a new process before its first message makes them reply
            self._processes.introduce(*processes)
        finally:
            self._processes.begin(starts)
        with self._control_lock:  # a network fault may have been injected in the meantime
            self._processes.control(processes, "set_network_faults", tuple(self._faults))


def _as_error(crash: Crash) -> ClusterlabError:
    kind = getattr(errors, crash.kind, ClusterlabError)
    error: ClusterlabError = kind(crash.message)
    error.add_note(f"In the process of {crash.node}:\n{crash.details}")
    return error


def _collect(cluster_ref: weakref.ref[LiveCluster]) -> None:
    """Run the collector thread until the cluster is stopped or garbage-collected."""
    while True:
        start_s = time.monotonic()
        cluster = cluster_ref()
        if cluster is None or cluster._stopped:
            return
        try:
            cluster._tick()
        except Exception as error:  # noqa: BLE001 - keep going; the next wait raises the error
            if not cluster._failures:
                cluster._failures.append(error)
        del cluster
        time.sleep(max(0.005, TICK_S - (time.monotonic() - start_s)))


def _print_progress(text: str) -> None:
    """Print progress if the output is a notebook or a terminal."""
    if ipython_shell() is not None or sys.stdout.isatty():
        sys.stdout.write(text + "\n")
        sys.stdout.flush()
