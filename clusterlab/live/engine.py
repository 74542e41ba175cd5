"""The core of a live cluster: startup, shutdown, time and the thread that collects the trace.

The methods for faults and operations are in `cluster.py`.
"""

import contextlib
import itertools
import shutil
import sys
import tempfile
import threading
import time
import weakref
from collections import defaultdict
from collections.abc import Callable, Iterable, Mapping
from pathlib import Path
from typing import Any, ClassVar

from clusterlab._runtime import temporary
from clusterlab._runtime.starting import shown_as_starting
from clusterlab._runtime.waiting import Wait, bind, ipython_shell
from clusterlab.core import errors
from clusterlab.core.cluster import BaseCluster, ClientFactory, Condition, Health
from clusterlab.core.effects import Clock
from clusterlab.core.errors import ClusterlabError, ClusterStopped, EngineUnavailable, ScenarioError
from clusterlab.core.faults import Fault
from clusterlab.core.network import Network
from clusterlab.core.node import Node, NodeId
from clusterlab.core.trace import Trace
from clusterlab.live.clocks import ClusterClock
from clusterlab.live.collect import Collector
from clusterlab.live.disk import lose, newest_frame
from clusterlab.live.hosted import HostName, NodeStart, ProcessConfig, disk_path, file_stem
from clusterlab.live.merge import Death
from clusterlab.live.other_machines import Machines
from clusterlab.live.processes import CLIENTS, Process, Processes
from clusterlab.live.session import PREFIX, Progress, session
from clusterlab.live.wire import Wire, vocabulary

TICK_S = 1 / 30
TICK_WORK_S = 0.010
"""How long the collector may work per tick. Unread records stay in the journals."""
DOUBT_S = 3.0
"""If a machine is unresponsive for this long, the trace stops waiting for its records."""
TRACE_LIMIT = 1_000_000
"""Once the trace has this many events, further messages, timers and saves are left out."""


class LiveEngine(BaseCluster):
    """The base class of `LiveCluster`. It handles startup, shutdown, time and recording."""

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
        self._say = progress or _say
        self._clock = ClusterClock(time.monotonic(), speed)
        self._skewed: dict[NodeId, Clock] = {}
        self._health: dict[NodeId, Health] = {}
        self._faults: list[Fault] = []  # the network faults currently in effect
        self._lives = itertools.count(1)
        self._control_lock = threading.RLock()
        self._locks: defaultdict[HostName, threading.RLock] = defaultdict(threading.RLock)
        self._failures: list[Exception] = []
        self._pending_kills: set[NodeId] = set()  # nodes that were told to crash in their next step
        self._lost: set[str] = set()  # machines whose loss was reported
        self._ticked = threading.Condition()
        self._stopped = False
        is_drawn = progress is None and session.spares.count(only_up=True) < len(nodes)
        try:
            with shown_as_starting(self.servers if is_drawn else ()):
                session.join(self, address, self._say)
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
        self._wire = Wire(vocabulary(nodes))  # it imports Ray, so the session must come first
        if session.directory is None:  # an external Ray cluster won't clean up our files
            self._kept = temporary.Folder(PREFIX)
        root = session.directory or self._kept.path
        self._directory = self._make_directory(directory, root)
        self._sockets = Path(tempfile.mkdtemp(prefix="mail-", dir=root))
        self._machines = Machines.find(address, self._directory, self._sockets, len(nodes))
        self._collector = Collector(
            self._trace, self._shown, self._wire, TRACE_LIMIT, self._machines.fetch
        )
        if session.directory is None:
            self._machines.here.home = root
        self._processes = Processes(self._wire, self._directory, self._machines)
        self._start_servers(nodes)
        if address not in (None, "local"):
            self._say(self._where())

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
        lose(disk_path(directory, name))
        for old in directory.glob(f"{file_stem(name)}.*.journal"):
            old.unlink()

    def _create(self, name: HostName) -> Process:
        """Launch a server's process, or the clients' process, without waiting for it."""
        life, machine, alone = next(self._lives), self._processes.place(name), name != CLIENTS
        setting = ProcessConfig(
            name,
            life,
            str(machine.folder),
            machine.address(life),
            self.network,
            tuple(self._faults),
            self.seed,
            alone,
            self._record,
            str(machine.home or ""),
            self._processes.key,
        )
        return self._processes.make(setting, (name,) if alone else (), machine)

    def _start_servers(self, nodes: list[Node]) -> None:
        several = f"{len(nodes)} nodes, each" if len(nodes) > 1 else "1 node"
        self._say(f"starting {several} in its own process ...")
        begun = time.monotonic()
        for node in nodes:
            self._create(node.id)
        self._processes.wait_until_ready(self.servers)
        self._clock = self._processes.clock = ClusterClock(time.monotonic(), self.speed)
        self._processes.where.update({node.id: node.id for node in nodes})
        for process in self._processes.all():
            self._collector.open(process.name, process.life, process.journal, 0.0)
        self._processes.begin({node.id: [NodeStart(node)] for node in nodes})
        self._health.update(dict.fromkeys(self.servers, "up"))
        several = f"{len(nodes)} nodes are" if len(nodes) > 1 else "1 node is"
        self._say(f"{several} up ({time.monotonic() - begun:.1f} s).")

    def _where(self) -> str:
        """Return a message that lists the nodes on each machine."""
        if len(self.regions) == 1:
            return (
                "This Ray cluster has only one machine, so all nodes run on it. To add another "
                "machine, run `ray start --address=...` there."
            )
        return "; ".join(f"{name}: {', '.join(nodes)}" for name, nodes in self.regions.items())

    def stop(self) -> None:
        """Stop all nodes. The trace and the history remain readable."""
        with self._control_lock:
            if self._stopped:
                return
            processes = getattr(self, "_processes", None)
            self._ended_by_shutdown = processes is not None and not processes.connection.is_open
            self._stopped = True
        thread = getattr(self, "_thread", None)
        if thread is not None and thread is not threading.current_thread():
            thread.join(5.0)
        if processes is not None:
            processes.stop()
            self._collector.finish()
            self._process_crashes()
            processes.leave()
        if not self._keep_directory and hasattr(self, "_directory"):
            shutil.rmtree(self._directory, ignore_errors=True)
        if hasattr(self, "_sockets"):
            shutil.rmtree(self._sockets, ignore_errors=True)
        if hasattr(self, "_kept"):
            self._kept.remove()
        session.leave(self)
        self._tell_stopped()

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
        found: dict[str, list[NodeId]] = {machine.name: [] for machine in self._machines.spread}
        for node in self.servers:
            found[self._processes.of(node).machine.name].append(node)
        return found

    # --- time ---

    @property
    def now_ms(self) -> float:
        """The cluster time in ms: the real time since startup, multiplied by `speed`."""
        return self._clock.now_ms()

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
                raise wait.too_late(limit_ms)

    def _wait(self, condition: Callable[[], bool], end_ms: float, wait: Wait) -> bool:
        while True:
            self._check_running()
            self._raise_failure()
            if condition():
                return True
            left_s = self._clock.seconds(end_ms - self.now_ms)
            if left_s <= 0:
                return False
            wait.look()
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
        self._collector.doubt(
            {process.life for process in running if process.machine.quiet_s > DOUBT_S}
        )
        self._collector.collect(TICK_WORK_S)
        self._process_crashes()
        for process in self._processes.all():
            if self._processes.is_gone(process):
                with self._locks[process.name]:
                    if self._processes.is_gone(process) and not self._stopped:
                        process.alive = False
                        self._on_crash(process)
        self._report_lost_machines()
        with self._ticked:
            self._ticked.notify_all()

    def _report_lost_machines(self) -> None:
        """Report each lost machine once, with the nodes that were on it."""
        for machine in self._machines.spread:
            if machine.gone and machine.name not in self._lost:
                self._lost.add(machine.name)
                nodes = [p.name for p in self._processes.all() if p.machine is machine]
                message = (
                    f"The machine {machine.name} is gone, along with {' and '.join(nodes)}. The "
                    "other nodes keep running, but that machine's last events are missing from "
                    "the trace."
                )
                self._say(message)
                self._collector.note("machine is gone", message)

    def _process_crashes(self) -> None:
        deaths = self._collector.deaths
        while deaths:
            death = deaths.popleft()
            if death.node in self._health:
                self._health[death.node] = "dead"
            if death.sentence:
                self._failures.append(_as_error(death))

    def _raise_failure(self) -> None:
        if self._failures:
            raise self._failures.pop(0)

    def _on_crash(self, process: Process) -> None:
        """Handle the crash of a process.

        Mark its nodes as dead, notify the other processes, and finish reading its journal.
        """
        for node in process.nodes:
            self._health[node] = "dead"
        self._processes.introduce(process)
        saved = None
        with contextlib.suppress(ScenarioError):  # its machine is gone or unresponsive
            saved = process.machine.do(newest_frame, process.disk, process.life)
        self._collector.close(process.name, process.life, self.now_ms, saved, process.nodes)
        self._process_crashes()


def _as_error(death: Death) -> ClusterlabError:
    kind = getattr(errors, death.kind, ClusterlabError)
    error: ClusterlabError = kind(death.sentence)
    error.add_note(f"In the process of {death.node}:\n{death.details}")
    return error


def _collect(cluster_ref: weakref.ref[LiveEngine]) -> None:
    """Run the collector thread until the cluster is stopped or garbage-collected."""
    while True:
        begun = time.monotonic()
        cluster = cluster_ref()
        if cluster is None or cluster._stopped:
            return
        try:
            cluster._tick()
        except Exception as error:  # noqa: BLE001 - keep going; the next wait raises the error
            if not cluster._failures:
                cluster._failures.append(error)
        del cluster
        time.sleep(max(0.005, TICK_S - (time.monotonic() - begun)))


def _say(text: str) -> None:
    """Print progress if the output is a notebook or a terminal."""
    if ipython_shell() is not None or sys.stdout.isatty():
        sys.stdout.write(text + "\n")
        sys.stdout.flush()
