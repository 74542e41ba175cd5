"""The live cluster, in which each server is a separate process and faults are real.

`LiveCluster` is the object that the user's program holds. It owns the run's files, waits for
conditions and reads the nodes' states. It leaves starting and watching the processes to
`supervisor.py`, and faults to `fault_injector.py`.
"""

from __future__ import annotations

import math
import shutil
import sys
import tempfile
import threading
import time
import weakref
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import AbstractContextManager
from functools import partial, wraps
from pathlib import Path
from typing import Any, ClassVar, Concatenate, cast

from clusterlab._runtime import temporary
from clusterlab._runtime.interrupts import deferring_interrupts
from clusterlab._runtime.locks import RLock
from clusterlab._runtime.starting import shown_as_starting
from clusterlab._runtime.waiting import Wait, bind, ipython_shell, waiting_for
from clusterlab.core.arguments import example
from clusterlab.core.cluster import BaseCluster, ClientFactory, Condition, Health, Submitted
from clusterlab.core.errors import ClusterStopped, EngineUnavailable, ScenarioError
from clusterlab.core.faults import (
    Fault,
    Restart,
)
from clusterlab.core.history import Returned
from clusterlab.core.marks import Place
from clusterlab.core.naming.lookup import check_name
from clusterlab.core.network import Network
from clusterlab.core.node import Message, Node, NodeId, restart
from clusterlab.core.snapshot import ClusterSnapshot, InFlight, PendingTimer
from clusterlab.core.trace import Trace
from clusterlab.core.trace_events import AnyEvent, StateData
from clusterlab.live import host_faults
from clusterlab.live.clocks import CLOCK_FILE, ClusterClock
from clusterlab.live.collect import Collector
from clusterlab.live.disk import read_disk
from clusterlab.live.fault_injector import FaultInjector
from clusterlab.live.host import Host
from clusterlab.live.pace import LivePacer
from clusterlab.live.processes import CLIENTS, Processes
from clusterlab.live.remains import Memory, Remains
from clusterlab.live.remote import Machines
from clusterlab.live.rewind import Gate, check_resumable, counts_at, end_of_step
from clusterlab.live.session import PREFIX, Progress, session
from clusterlab.live.supervisor import Supervisor, remove_old_files
from clusterlab.live.wire import Wire, vocabulary

TICK_S = 1 / 30
TRACE_LIMIT = 1_000_000
"""Once the trace has this many events, further messages, timers and saves are left out."""


def _sent(events: Iterable[AnyEvent]) -> Iterator[InFlight]:
    """Yield the messages that these events put on the network."""
    for event in events:
        if event.kind == "send" and (delay_ms := event.data.get("delay_ms")) is not None:
            dst, msg = event.data["dst"], event.data["msg"]
            yield InFlight(cast("NodeId", event.node), dst, msg, event.at_ms + delay_ms, event.seq)


def _waits_for_rewind[**P, T](
    method: Callable[Concatenate[LiveCluster, P], T],
) -> Callable[Concatenate[LiveCluster, P], T]:
    """Run a method entirely before or entirely after any rewind, and any interrupt."""

    @wraps(method)
    def call(self: LiveCluster, /, *arguments: P.args, **options: P.kwargs) -> T:
        with self.between_rewinds():
            return method(self, *arguments, **options)

    return call


class LiveCluster(BaseCluster):
    """A cluster whose servers run as real processes.

    It takes the arguments of `Cluster` as well as those listed here.

    A node's process starts with your program's working directory, environment variables (except
    `RAY_*`), `sys.path` and modules, and sees no later changes. It doesn't receive changes to
    clusterlab or to installed libraries. If a module's variable can't be pickled, or is larger than
    4 MiB, the process imports the module's file to get the value instead.

    On several machines:

    - Nodes are assigned round-robin to the machines that offer CPUs, starting with yours, which
      also runs the clients. A node restarts on the machine that has its disk, and `directory`
      preserves only the disks on your machine.
    - A node uses your working directory if its machine has it, and a temporary one otherwise. The
      machine's own environment variables take precedence over yours.
    - If a machine fails, its last events are lost. If your program is suspended for a minute, for
      example by a debugger, it loses the nodes on other machines.

    In JupyterLab, Ray starts in advance, and stops after ten minutes if no cluster uses it. It
    doesn't start in advance on Binder or JupyterHub, with less free memory than twice
    `CLUSTERLAB_MEMORY_MIB`, or for a notebook that imports `ray` or sets a variable such as
    `RAY_*`.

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
        EngineUnavailable: If Ray can't start, or the nodes don't fit into the free memory.
    """

    engine: ClassVar[str] = "live"

    _runs_nodes = True
    _trace: Trace
    pacer: LivePacer | None = None
    """:meta private:"""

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
        self._gate = Gate()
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
        self._keep_directory = directory is not None
        self._progress = progress or _print_progress
        self._clock = ClusterClock(time.monotonic(), speed)
        self._control_lock = RLock()
        self._rewind_lock = RLock()
        self._pacer_lock = RLock()
        self.can_rewind = record
        self._failures: list[Exception] = []
        self._lost: set[str] = set()  # machines whose loss was reported
        self._ticked = threading.Condition(RLock())
        self._end_ms: float | None = None
        self._remains = Remains()
        if address in (None, "local"):
            session.check_memory_for(len(nodes) + 1)  # the clients share one more process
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
        folder = session.folder or self._temporary_folder
        root = session.directory or folder.path
        self._directory = self._make_directory(directory, root)
        self._sockets = Path(tempfile.mkdtemp(prefix="mail-", dir=root))
        self.machines = Machines.find(address, self._directory, self._sockets, len(nodes))
        if address not in (None, "local") and self.machines.local in self.machines.for_servers:
            session.check_memory_for(math.ceil(len(nodes) / len(self.machines.for_servers)) + 1)
        self._collector = Collector(
            self._trace, self.last_statuses, self._wire, TRACE_LIMIT, self.machines.fetch
        )
        if session.directory is None:
            self.machines.local.home = root
        self.processes = Processes(self._wire, self._directory, self.machines, folder)
        self._supervisor = Supervisor(
            self, self.processes, self._collector, self._wire, self._failures, record=self._record
        )
        self._injector = FaultInjector(
            self._supervisor, self.processes, self._collector, self._control_lock
        )
        self._start_servers(nodes)
        if address not in (None, "local"):
            self._progress(self._describe_placement())

    def _make_directory(self, directory: str | Path | None, root: Path) -> Path:
        if directory is not None:
            path = Path(directory).absolute()
            path.mkdir(parents=True, exist_ok=True)
            for name in (*self.servers, CLIENTS):
                remove_old_files(path, name)
            return path
        return Path(tempfile.mkdtemp(prefix="run-", dir=root))

    def _start_servers(self, nodes: list[Node]) -> None:
        subject = f"{len(nodes)} nodes, each" if len(nodes) > 1 else "1 node"
        self._progress(f"starting {subject} in its own process ...")
        start_s = time.monotonic()
        self._supervisor.start_servers(nodes)
        self._clock = self.processes.clock
        self.pacer = LivePacer(self.processes, self._collector, self.demand, self._pacer_lock)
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

    @deferring_interrupts()
    def stop(self) -> None:
        """Stop all nodes. The trace, the history and the nodes' last states remain readable."""
        with self.between_rewinds(), self._control_lock:
            if self._stopped:
                return
            processes = self.processes if hasattr(self, "_supervisor") else None
            self._ended_by_shutdown = processes is not None and not processes.connection.is_open
            self._stopped = True
        try:
            if self.pacer is not None:
                self.pacer.stop()
            thread = getattr(self, "_thread", None)
            if thread is not None and thread is not threading.current_thread():
                thread.join(5.0)
            if processes is not None:
                self._remains.keep(processes.stop(processes.all()), processes)
        finally:
            self._end_ms = self.now_ms
            self._remains.close()
        if processes is not None:
            self._collector.finish()
            self._supervisor.process_crashes()
            processes.leave()
        if self._keep_directory and hasattr(self, "_directory"):
            (self._directory / CLOCK_FILE).unlink(missing_ok=True)
        elif hasattr(self, "_directory"):
            shutil.rmtree(self._directory, ignore_errors=True)
        if hasattr(self, "_sockets"):
            shutil.rmtree(self._sockets, ignore_errors=True)
        if hasattr(self, "_temporary_folder"):
            self._temporary_folder.remove()
        session.leave(self)
        self._run_stop_callbacks()

    def check_running(self) -> None:
        """Raise ClusterStopped if the cluster has stopped."""
        if self._stop_if_ray_was_shut_down():
            raise ClusterStopped(
                "This cluster stopped because ray.shutdown() was called. Create a new cluster, "
                "which starts Ray again. To stop a cluster, use cluster.stop() instead.",
                self,
            )
        super().check_running()

    def _stop_if_ray_was_shut_down(self) -> bool:
        """Stop this cluster if `ray.shutdown()` has been called while it was running.

        Return whether the cluster was stopped for that reason, either now or earlier.
        """
        if not self._stopped and not self.processes.connection.is_open:
            self.stop()
        return self._ended_by_shutdown

    def __del__(self) -> None:
        if not getattr(self, "_stopped", True) and not sys.is_finalizing():
            self.stop()

    @property
    @_waits_for_rewind
    def regions(self) -> dict[str, list[NodeId]]:
        """The servers on each machine, keyed by the machine's address."""
        found: dict[str, list[NodeId]] = {machine.name: [] for machine in self.machines.for_servers}
        for node in self.servers:
            found[self.processes.of(node).machine.name].append(node)
        return found

    # --- time ---

    @property
    @_waits_for_rewind
    def now_ms(self) -> float:
        """The cluster time in ms: the real time since startup, multiplied by `speed`.

        It stands still while a view has paused the cluster, between the calls that wait after
        `mark` or `rewind`, and when the cluster has stopped.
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
            with self.between_rewinds():
                self._collector.flush()
            return is_true()

        with Wait(self, what, condition if fail_fast else None, limit_ms) as wait:
            if not self._wait(holds, self.now_ms + limit_ms, wait):
                raise wait.timeout_error(limit_ms)

    def _wait(self, condition: Callable[[], bool], end_ms: float, wait: Wait) -> bool:
        def is_met() -> bool:
            self.check_running()
            self._raise_failure()
            return condition()

        if is_met():  # without starting a clock that stands still
            return True
        with self.demand.waiting(end_ms):
            while (left_s := self._clock.seconds(end_ms - self.now_ms)) > 0:
                wait.poll()
                with deferring_interrupts(), self._ticked:
                    self._ticked.wait(0.05 if self._clock.is_held else min(left_s, 0.05))
                if is_met():
                    return True
        return False

    # --- going back in time; see `rewind.py` ---

    def between_rewinds(self) -> AbstractContextManager[Any]:
        """See `BaseCluster.between_rewinds`.

        :meta private:
        """
        return self._gate.passing()

    def _present_place(self) -> Place:
        self.processes.control_all(Host.finish_turn)  # an operation may just have been submitted
        count = self._collector.flush()
        return Place(0, self.now_ms, count)

    def _place_after(self, count: int, at_ms: float) -> Place:
        trace = self.trace
        count = end_of_step(trace, count)
        return Place(
            0, min(at_ms, trace[count].at_ms if count < len(trace) else self.now_ms), count
        )

    def _places_at(self, at_ms: float) -> tuple[Place, Place]:
        before, after = counts_at(self.trace, at_ms)
        return Place(0, at_ms, before), Place(0, at_ms, after)

    def _go_back(self, place: Place) -> None:
        old = self.trace
        if old.notes("trace is full"):
            raise ScenarioError("This run can't go back, because its trace is full.")
        from clusterlab.replay.snapshots import snapshot_after  # noqa: PLC0415 - not for actors

        checkpoints = self._collector.checkpoints(place.events)
        try:
            snapshot = snapshot_after(old, place.events, old.nodes, place.at_ms, checkpoints)
        except ScenarioError as error:
            raise ScenarioError(f"This run can't go back to that moment: {error}") from None
        check_resumable(snapshot, self._injector.kill_requests)
        self._continue_from(snapshot)

    def _continue_from(self, snapshot: ClusterSnapshot) -> None:
        assert self.pacer is not None
        with self._gate.closed(), self._pacer_lock:
            self._check_may_rewind()
            servers = tuple(node.id for node in snapshot.servers)
            clients = tuple(node.id for node in snapshot.clients)
            trace = Trace()
            trace.events = list(snapshot.events)
            trace.take_nodes_from(self._trace, servers, clients)
            was_held = self.pacer.is_held
            self.pacer.hold()
            try:
                self._supervisor.continue_from(snapshot, trace)
                self._trace, self.servers, self.clients = trace, servers, clients
                self._rewinds += (Place(0, snapshot.now_ms, len(snapshot.events)),)
                self._recovered_at = min(self._recovered_at, len(snapshot.events))
                self._failures.clear()
                self._injector.forget_kills_after(snapshot.now_ms)
            finally:
                self.pacer.hold()  # it learns when the next steps are due
                if not was_held:
                    self.pacer.release()

    # --- recording ---

    @_waits_for_rewind
    def status(self, node: NodeId) -> Mapping[str, Any]:
        """Bring the trace up to date and return the node's latest status."""
        if not self._stopped:
            self._collector.flush()
        return super().status(node)

    @property
    @_waits_for_rewind
    def trace(self) -> Trace:
        """All events recorded so far."""
        if not self._stopped:
            self._collector.flush()
        return self._trace

    @trace.setter
    def trace(self, trace: Trace) -> None:
        self._trace = trace

    def _initial_nodes(self) -> tuple[Node, ...]:
        return self._trace.nodes  # without waiting for the latest events

    # --- background work ---

    def _tick(self) -> None:
        """Collect new records and detect processes that have exited unexpectedly."""
        if self._stop_if_ray_was_shut_down():
            return
        with self.between_rewinds():
            self._supervisor.read_journals()
            self._supervisor.detect_exits(lambda: self._stopped)
            self._report_lost_machines()
        with self._ticked:
            self._ticked.notify_all()

    def _report_lost_machines(self) -> None:
        """Report each lost machine once, with the nodes that were on it."""
        for machine in self.machines.for_servers:
            if machine.gone and machine.name not in self._lost:
                self._lost.add(machine.name)
                nodes = [p.name for p in self.processes.all() if p.machine is machine]
                message = (
                    f"The machine {machine.name} is gone, along with {' and '.join(nodes)}. The "
                    "other nodes keep running, but that machine's last events are missing from "
                    "the trace."
                )
                self._progress(message)
                self._collector.note("machine is gone", message)

    def _raise_failure(self) -> None:
        if self._failures:
            raise self._failures.pop(0)

    # --- inspection ---

    @example("state('n1')")
    @_waits_for_rewind
    def state(self, node: NodeId) -> dict[str, Any]:
        """Return a node's declared fields.

        If the node has crashed or is paused, return its saved fields. After `stop`, return the
        fields that it had at the end.
        """
        check_name(node, self._supervisor.health)
        if (memory := self._read_memory(node)) is not None:
            return dict(memory[0])
        # The disk holds only the fields that changed. The others keep their initial values.
        return {**self._supervisor.initial_nodes[node].saved(), **self._read_disk(node)}

    def _read_memory(self, node: NodeId) -> Memory | None:
        """Return a node's fields and timers, or None if its process can't report them."""
        process, memory = self.processes.of(node), None
        is_launching = self._supervisor.is_dead(node) and not process.has_started
        if not self._stopped and process.alive and not process.paused and not is_launching:
            memory = self.processes.query(process, Host.state, node)
        # A stopped cluster's process may already belong to the next cluster.
        return self._remains.memory(node, self._wire) if self._stopped else memory

    def _read_disk(self, node: NodeId) -> dict[str, Any]:
        process, saved = self.processes.of(node), {}
        if not self._stopped:
            saved = read_disk(process.disk, node, self._wire, process.machine.call)
        return self._remains.disk(node, self._wire) if self._stopped else saved

    @_waits_for_rewind
    def health(self, node: NodeId) -> Health:
        """Return the node's health: `up`, `paused` or `dead`."""
        check_name(node, self._supervisor.health)
        return self._supervisor.health[node]

    @_waits_for_rewind
    def pid(self, node: NodeId) -> int:
        """Return the ID of the process that runs the node."""
        check_name(node, self._supervisor.health)
        return self.processes.of(node).pid

    @_waits_for_rewind
    def server_pids(self) -> dict[NodeId, int]:
        """Return the process ID of each running server."""
        running = (node for node in self.servers if self._supervisor.health[node] != "dead")
        return {} if self._stopped else {node: self.pid(node) for node in running}

    @_waits_for_rewind
    def process_details(self) -> dict[NodeId, dict[str, str]]:
        """Return facts about each server's process and files."""
        return {node: self.processes.describe(node) for node in self.servers}

    @_waits_for_rewind
    def snapshot(self) -> ClusterSnapshot | None:
        """Return an approximate snapshot of the cluster, which keeps running in the meantime.

        The nodes are queried one after another. So that no message is missing, the snapshot has
        every message that was in flight during that time, even if its receiver has handled it.
        """
        now_ms, names = self.now_ms, self.servers + self.clients
        if not all(self.processes.of(name).machine.is_responsive for name in names):
            return None
        first = len(self.trace.events)
        in_flight = self._collector.in_flight()
        nodes, timers = {}, []
        for name in names:
            node = self._supervisor.initial_nodes[name].copy()
            if self._supervisor.health[name] == "up":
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
            dead=frozenset(name for name in names if self._supervisor.health[name] == "dead"),
            paused=frozenset(name for name in names if self._supervisor.health[name] == "paused"),
            timers=sorted(timers, key=lambda timer: timer.due_ms),
            faults=tuple(self._supervisor.network_faults),
            statuses={name: cast("StateData", self.status(name)) for name in names},
            in_flight=in_flight,
            events=events,
        )

    # --- new nodes and operations ---

    def _register_client(self, node: Node) -> None:
        with self._control_lock:  # a client is listed only once its process is up
            self.check_running()
            self._supervisor.prepare_client(node)
        super()._register_client(node)

    def _add_client(self, node: Node) -> None:
        with self._control_lock:
            self.check_running()
            self._supervisor.add_client(node)

    def _add_server(self, node: Node) -> None:
        with self._control_lock:
            if self.processes.place(node.id) is self.machines.local:
                session.check_memory_for(1)
            remove_old_files(self._directory, node.id)
            self._supervisor.add_server(node, on_ready=self._register_server)

    def _invoke(self, node: NodeId, operation: Message, limit_ms: float) -> Returned | None:
        self.check_running()
        self._raise_failure()
        end_ms = self.now_ms + limit_ms
        process = self.processes.of(node)

        def check_process() -> bool:
            process.check_can_run_clients()
            return False

        with waiting_for(self, node, limit_ms) as wait, self.demand.waiting():
            if self._supervisor.health[node] != "dead":
                call = self.processes.invoke(process, node, operation, end_ms)
                while self._clock.seconds(self.now_ms - end_ms) < 0.5:
                    is_done, result = call(0.05)
                    if is_done:
                        if result is not None:
                            return result
                        break
                    self.check_running()
                    self._raise_failure()
                    wait.poll()
            # No result will arrive, but waiting can still raise an error that explains the failure.
            self._wait(check_process, end_ms, wait)
        return None

    @example("submit('n1', Put('x', 1))")
    @_waits_for_rewind
    def submit(self, node: NodeId, operation: Message) -> Submitted:
        """Submit an operation to a node without waiting. The result appears in the history."""
        self.check_running()
        node = self.receiver_of(node, operation)
        if self._supervisor.health[node] != "dead":
            self.processes.submit(self.processes.of(node), node, operation)
        return Submitted()

    @example("fire('n1', 'ElectionTimeout')")
    @_waits_for_rewind
    def fire(self, node: NodeId, timer: str | None = None) -> None:
        """Fire a node's next timer now, as `Simulation.fire` does.

        :meta private:
        """
        self.check_running()
        process = self.processes.of(node) if self.health(node) == "up" else None
        if not (process and self.processes.query(process, host_faults.fire_timer, node, timer)):
            raise ScenarioError(f"{node} isn't running, or has no such timer.")

    # --- faults ---

    @deferring_interrupts()
    def apply_validated(self, fault: Fault) -> bool:
        """Inject a valid fault, and return whether it took effect."""
        self.check_running()
        return self._injector.apply(fault)

    def cancel_pending_kills(self) -> None:
        """Cancel each `Kill` with `effects` whose node hasn't crashed yet."""
        for node in [*self._injector.pending_kills]:
            process = self.processes.of(node)
            if process.paused:  # a stopped process can't reply
                self.resume(node)
            has_crashed = partial(self._supervisor.is_dead, node)
            with deferring_interrupts():
                if has_crashed() or self.processes.query(process, host_faults.cancel_kill, node):
                    self._injector.pending_kills.discard(node)
                    continue
            # The node has just crashed, and it can be restarted only once that has been noticed.
            self.run_until(has_crashed, what=f"{node}'s crash to be noticed")
            self._injector.pending_kills.discard(node)

    @_waits_for_rewind
    def _apply_repairs(self, needed: Iterable[Fault]) -> None:
        """Restart the servers together, so that none runs for long without the others."""
        restarts: list[Restart] = []
        for repair in needed:
            if isinstance(repair, Restart):
                restarts.append(repair)
            else:
                self.apply(repair)
        self._injector.restart_together(restarts)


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
