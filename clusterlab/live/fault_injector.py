"""The driver's side of fault injection, which turns each fault into signals or control calls.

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

`host_faults.py` has the parts that run inside a process. All clients share one process, so a fault
injected into a client is emulated there, and affects only that client.
"""

import contextlib

from clusterlab._runtime.locks import RLock
from clusterlab.core.errors import ScenarioError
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
from clusterlab.core.node import NodeId
from clusterlab.live import host_faults
from clusterlab.live import records as r
from clusterlab.live.collect import Collector
from clusterlab.live.disk import change_disk
from clusterlab.live.merge import DRIVER
from clusterlab.live.processes import CLIENTS, Process, Processes
from clusterlab.live.supervisor import Supervisor


class FaultInjector:
    """Injects faults into one live cluster.

    Network faults are applied under `network_lock`. The cluster also holds that lock while it adds
    a node, so that the new process can't miss a fault.
    """

    def __init__(
        self,
        supervisor: Supervisor,
        processes: Processes,
        collector: Collector,
        network_lock: RLock,
    ) -> None:
        self._supervisor = supervisor
        self._processes = processes
        self._collector = collector
        self._network_lock = network_lock
        self.pending_kills: set[NodeId] = set()
        """The nodes that were asked to crash in their next step."""
        self.kill_requests: list[tuple[NodeId, float]] = []
        """Each such request so far, with its time. The trace records only the crash."""

    def apply(self, fault: Fault) -> bool:
        """Inject a fault, and return whether it took effect."""
        if isinstance(fault, LinkFault | Heal):
            with self._network_lock:
                self._apply_network_fault(fault)
            return True
        if isinstance(fault, MessageFault):
            return self._apply_message_fault(fault)
        node = fault.affected_node or ""
        with self._supervisor.locks[self._processes.where[node]]:
            if not has_effect(fault, self._supervisor.health[node]):
                return False
            self._supervisor.finish_crash(node)
            process = self._processes.of(node)
            if isinstance(fault, DiskFault):
                return self._apply_disk_fault(process, node, fault)
            if isinstance(fault, Skew):
                self._skew(process, fault)
            elif not isinstance(fault, ProcessFault):  # a compound fault's parts follow separately
                self._log(process.name, fault)
            elif isinstance(fault, Kill) and fault.effects is not None:
                self.pending_kills.add(node)
                self.kill_requests.append((node, self._supervisor.now_ms))
                # The process keeps running.
                self._processes.control([process], host_faults.apply_node_fault, fault)
            elif process.name == CLIENTS:
                self._apply_client_fault(process, fault)
            else:
                self._apply_server_fault(process, fault)
            return True

    def forget_kills_after(self, at_ms: float) -> None:
        """Forget the requests to crash that a rewind to this time has discarded."""
        self.pending_kills.clear()
        self.kill_requests = [(node, ms) for node, ms in self.kill_requests if ms < at_ms]

    def _log(self, stream: str, fault: Fault, at_ms: float | None = None) -> None:
        if at_ms is None:
            at_ms = self._supervisor.now_ms
        self._collector.add(stream, r.fault_record(fault, at_ms))

    # --- kills, pauses and restarts ---

    def _apply_server_fault(self, process: Process, fault: Fault) -> None:
        node = process.name
        match fault:
            case Kill():
                self._supervisor.kill(process)
            case Restart():
                self._restart([fault])
            case Pause():
                self._processes.pause(process)
                self._supervisor.health[node] = "paused"
                self._log(process.name, fault)
            case Resume():
                self._log(process.name, fault)
                self._supervisor.health[node] = "up"
                self._processes.resume(process)
                self._send_network_faults([process])

    def _apply_client_fault(self, process: Process, fault: ProcessFault) -> None:
        node = fault.affected_node or ""
        process.check_can_run_clients()
        self._processes.control([process], host_faults.apply_node_fault, fault)
        self._supervisor.health[node] = fault.health_after

    def restart_together(self, restarts: list[Restart]) -> None:
        """Restart those of the given servers that have crashed, all at the same time."""
        with contextlib.ExitStack() as locks:
            for node in sorted(fault.node for fault in restarts):
                locks.enter_context(self._supervisor.locks[node])
                self._supervisor.finish_crash(node)
            self._restart([fault for fault in restarts if self._supervisor.is_dead(fault.node)])

    def _restart(self, restarts: list[Restart]) -> None:
        """Restart crashed servers, whose locks the caller holds. Raise if one of them can't."""
        stranded = [
            fault
            for fault in restarts
            if self._processes.of(fault.node).machine.gone and fault.disk != "lose"
        ]
        if possible := [fault for fault in restarts if fault not in stranded]:
            processes = self._supervisor.restart(possible)
            with self._network_lock:  # a network fault may have been injected in the meantime
                self._send_network_faults(processes)
        if stranded:
            old = self._processes.of(stranded[0].node)
            raise ScenarioError(
                f"{old.name} can't restart because its disk is on {old.machine.name}, and that "
                f"machine is gone. Continue without it, or use restart({old.name!r}, disk='lose') "
                "to start it on another machine with an empty disk, which loses everything it "
                "had saved."
            )

    # --- the network ---

    def _apply_network_fault(self, fault: Fault) -> None:
        if isinstance(fault, Heal):
            self._supervisor.network_faults.clear()
        else:
            self._supervisor.network_faults.append(fault)
        self._log(DRIVER, fault)
        self._processes.control_all(
            host_faults.set_network_faults, tuple(self._supervisor.network_faults)
        )
        if isinstance(fault, Heal):
            self._processes.control_all(host_faults.release_messages)

    def _send_network_faults(self, processes: list[Process]) -> None:
        active = tuple(self._supervisor.network_faults)
        self._processes.control(processes, host_faults.set_network_faults, active)

    def _apply_message_fault(self, fault: MessageFault) -> bool:
        """Ask the receiving process to apply a fault to a single message."""
        found = self._collector.flight(fault.message)
        if found is None:
            return False
        name, dst = found
        process = self._processes.of(dst)
        if process.paused:  # the process applies the fault when it resumes
            self._processes.control([process], host_faults.apply_message_fault, fault, name)
            return True
        return process.alive and bool(
            self._processes.query(process, host_faults.apply_message_fault, fault, name)
        )

    # --- disks and clocks ---

    def _apply_disk_fault(self, process: Process, node: NodeId, fault: DiskFault) -> bool:
        if process.paused:  # the process applies the fault when it resumes
            self._processes.control([process], host_faults.apply_disk_fault, fault)
            return True
        if process.alive:
            return bool(self._processes.query(process, host_faults.apply_disk_fault, fault))
        if not process.machine.call(change_disk, process.disk, node, fault):
            return False
        self._log(process.name, fault)
        return True

    def _skew(self, process: Process, fault: Skew) -> None:
        # This process, its later incarnations and the trace must all use the same time.
        at_ms = self._supervisor.now_ms
        self._supervisor.clocks[fault.node] = fault.clock(at_ms)
        if process.alive:
            self._processes.control([process], host_faults.apply_node_fault, fault, at_ms)
        else:
            self._log(process.name, fault, at_ms)
