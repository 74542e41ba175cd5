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

import time
from functools import partial
from typing import Any

from clusterlab._runtime.waiting import Wait, waiting_for
from clusterlab.core.cluster import Health
from clusterlab.core.effects import TRUE_CLOCK, Clock
from clusterlab.core.errors import ScenarioError
from clusterlab.core.faults import (
    CorruptDisk,
    Fault,
    Heal,
    Kill,
    LinkFault,
    MessageFault,
    Pause,
    Restart,
    Resume,
    Skew,
    can_strike,
)
from clusterlab.core.history import Returned
from clusterlab.core.naming.aliases import with_old_keys
from clusterlab.core.naming.lookup import check_name
from clusterlab.core.node import Message, Node, NodeId, restart
from clusterlab.core.situation import PendingTimer, Situation
from clusterlab.live import records as r
from clusterlab.live.disk import corrupt_disk, lose, read_disk
from clusterlab.live.engine import LiveEngine
from clusterlab.live.hosted import NodeStart
from clusterlab.live.merge import DRIVER
from clusterlab.live.processes import CLIENTS, Process
from clusterlab.live.wire import vocabulary


class LiveCluster(LiveEngine):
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

    # --- inspection ---

    def state(self, node: NodeId) -> dict[str, Any]:
        """Return a node's declared fields.

        If the node has crashed or is paused, return its saved fields.
        """
        check_name(node, self._health)
        process = self._processes.of(node)
        if not self._stopped and process.alive and not process.paused:
            answer = self._processes.ask(process, "state", node)
            if answer is not None:
                return with_old_keys(dict(answer[0]), type(self._initial_nodes[node]))
        # The disk holds only the fields that changed. The others keep their initial values.
        return {
            **self._initial_nodes[node].saved(),
            **read_disk(process.disk, node, self._wire, process.machine.do),
        }

    def health(self, node: NodeId) -> Health:
        """Return the node's health: `up`, `paused` or `dead`."""
        check_name(node, self._health)
        return self._health[node]

    def pid(self, node: NodeId) -> int:
        """Return the ID of the process that runs the node."""
        check_name(node, self._health)
        return self._processes.of(node).pid

    def situation(self) -> Situation | None:
        """Return a snapshot of the cluster's current state, excluding messages in flight."""
        now_ms, names = self.now_ms, self.servers + self.clients
        if not all(self._processes.of(name).machine.answers for name in names):
            return None
        nodes, timers = {}, []
        for name in names:
            process = self._processes.of(name)
            node = self._initial_nodes[name].copy()
            if self._health[name] == "up":
                answer = self._processes.ask(process, "state", name)
                if answer is None:
                    return None
                state, pending = answer
                vars(node).update(state)
                timers += [PendingTimer(name, timer, due_ms, 0) for timer, due_ms in pending]
            else:
                node = restart(node, self.state(name))
            nodes[name] = node
        return Situation(
            now_ms=now_ms,
            servers=[nodes[name] for name in self.servers],
            clients=[nodes[name] for name in self.clients],
            disks={name: node.saved() for name, node in nodes.items()},
            dead=frozenset(name for name in names if self._health[name] == "dead"),
            paused=frozenset(name for name in names if self._health[name] == "paused"),
            timers=sorted(timers, key=lambda timer: timer.due_ms),
            faults=tuple(self._faults),
            shown={name: self.status(name) for name in names},
            past=list(self.trace.events),
        )

    # --- clients ---

    def _add_client(self, node: Node) -> None:
        with self._control_lock:
            self._check_running()
            self._register(node)
            if CLIENTS not in self._processes:
                self._start_client_process()
            self._processes.where[node.id] = CLIENTS
            self._processes.tell_all("where", {node.id: CLIENTS})
            clients = self._processes.of(node.id)
            clients.nodes += (node.id,)
            self._health[node.id] = "up"
            self._processes.tell([clients], "bear", [NodeStart(node)])

    def _add_server(self, node: Node) -> None:
        with self._control_lock:
            self._register(node)
            self._remove_old_files(self._directory, node.id)
            process = self._create(node.id)
            with Wait(self, f"{node.id} to start") as wait:
                self._processes.wait_until_ready((node.id,), wait.look)
            self._collector.open(node.id, process.life, process.journal, self.now_ms)
            self._processes.where[node.id] = node.id
            self._health[node.id] = "up"
            self._list_server(node)
            # The others must know the new server before its first message makes them reply.
            self._processes.introduce(process)
            self._processes.tell_all("where", {node.id: node.id})
            self._processes.begin({node.id: [NodeStart(node)]})

    def _register(self, node: Node) -> None:
        """Remember a new node's initial state, and tell the processes about its classes."""
        # An unresponsive process could receive a message before it learns about the new classes. In
        # that case, we don't register them, and each value is pickled with its class instead.
        listen = all(p.machine.answers and not p.paused for p in self._processes.all())
        if listen and (new := self._wire.missing(vocabulary([node]))):
            shipped = self._wire.ship_vocabulary(new)
            self._wire.learn(new)
            self._processes.tell_all("learn", shipped)
        self._initial_nodes[node.id] = node

    def _start_client_process(self) -> None:
        process = self._create(CLIENTS)
        with Wait(self, "the clients to start") as wait:
            self._processes.wait_until_ready((CLIENTS,), wait.look)
        self._collector.open(CLIENTS, process.life, process.journal, self.now_ms)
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
                    over, answer = call(0.05)
                    if over:
                        if answer is not None:
                            return answer
                        break
                    self._check_running()
                    self._raise_failure()
                    wait.look()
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
        node = fault.about or ""
        # Lock per process, so that a restart (about a second) doesn't delay faults on other nodes.
        with self._locks[self._processes.where[node]]:
            if not can_strike(fault, self._health[node]):
                return False
            process = self._processes.of(node)
            if isinstance(fault, CorruptDisk):
                return self._corrupt(process, fault)
            if isinstance(fault, Kill) and fault.effects is not None:
                self._pending_kills.add(node)
            if isinstance(fault, Skew):
                self._skew(process, fault)
            elif not isinstance(fault, Restart | Pause | Resume) and fault != Kill(node):
                self._processes.tell([process], "strike", fault)  # the process keeps running
            elif process.name == CLIENTS:
                self._apply_client_fault(process, fault)
            else:
                self._apply_server_fault(process, fault)
            return True

    def _cancel_pending_kills(self) -> None:
        while self._pending_kills:
            node = self._pending_kills.pop()
            process = self._processes.of(node)
            if process.paused:  # a stopped process can't reply
                self.resume(node)
            if self._health[node] == "dead" or self._processes.ask(process, "cancel_kill", node):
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
        self._processes.tell_all("switch", tuple(self._faults))
        if isinstance(fault, Heal):
            self._processes.tell_all("release")

    def _apply_message_fault(self, fault: MessageFault) -> bool:
        """Ask the receiving process to apply a fault to a single message."""
        found = self._collector.flight(fault.message)
        if found is None:
            return False
        name, dst = found
        process = self._processes.of(dst)
        if process.paused:  # the process applies the fault when it resumes
            self._processes.tell([process], "message", fault, name)
            return True
        return process.alive and bool(self._processes.ask(process, "message", fault, name))

    def _corrupt(self, process: Process, fault: CorruptDisk) -> bool:
        if process.alive:
            return bool(self._processes.ask(process, "corrupt", fault))
        if not process.machine.do(corrupt_disk, process.disk, fault.node, fault.data()):
            return False
        self._log(process.name, fault)
        return True

    def _skew(self, process: Process, fault: Skew) -> None:
        at_ms = self.now_ms  # shared by this process, its later incarnations and the trace
        self._skewed[fault.node] = Clock(fault.offset_ms, fault.rate, at_ms)
        if process.alive:
            self._processes.tell([process], "strike", fault, at_ms)
        else:
            self._log(process.name, fault, at_ms)

    def _log(self, stream: str, fault: Fault, at_ms: float | None = None) -> None:
        now = self.now_ms if at_ms is None else at_ms
        self._collector.add(stream, (r.FAULT, now, fault.about, fault.kind, fault.data()))

    def _apply_client_fault(self, process: Process, fault: Fault) -> None:
        node = fault.about or ""
        if not process.alive:
            raise ScenarioError(
                "The process that runs the clients was killed from outside clusterlab. Create a "
                "new cluster."
            )
        after: dict[type[Fault], Health] = {
            Kill: "dead", Restart: "up", Pause: "paused", Resume: "up",
        }  # fmt: skip
        self._processes.tell([process], "strike", fault)
        self._health[node] = after[type(fault)]

    def _apply_server_fault(self, process: Process, fault: Fault) -> None:
        node = process.name
        match fault:
            case Kill():
                self._health[node] = "dead"
                self._processes.kill(process)
                self._on_crash(process)
            case Restart(disk=disk):
                self._restart(process, fault, lost=disk == "lose")
            case Pause():
                self._processes.pause(process)
                self._health[node] = "paused"
                self._log(process.name, fault)
            case Resume():
                self._log(process.name, fault)
                self._health[node] = "up"
                self._processes.resume(process)
                self._processes.tell([process], "switch", tuple(self._faults))

    def _restart(self, old: Process, fault: Fault, *, lost: bool) -> None:
        machine = old.machine
        if machine.gone and not lost:
            raise ScenarioError(
                f"{old.name} can't restart because its disk is on {machine.name}, and that "
                f"machine is gone. Continue without it, or use restart({old.name!r}, disk='lose') "
                "to start it on another machine with an empty disk, which loses everything it "
                "had saved."
            )
        if old.alive:  # the crash is recorded, but the process hasn't exited yet
            self._processes.kill(old)
            self._on_crash(old)
        if lost and not machine.gone:
            machine.do(lose, old.disk)
        node = old.name
        process = self._create(node)
        with Wait(self, f"{node} to start") as wait:
            self._processes.wait_until_ready((node,), wait.look)
        self._collector.open(node, process.life, process.journal, self.now_ms)
        self._log(process.name, fault)
        self._health[node] = "up"
        born = NodeStart(self._initial_nodes[node], self._skewed.get(node, TRUE_CLOCK), again=True)
        self._processes.begin({node: [born]})
        self._processes.introduce(process)
        with self._control_lock:  # a network fault may have been injected in the meantime
            self._processes.tell([process], "switch", tuple(self._faults))
