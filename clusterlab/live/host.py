"""The control interface of a live process. Driver requests run between turns of the event loop.

Each server has its own process, and all clients share one.
"""

from __future__ import annotations

import gc
import heapq
import threading
from collections.abc import Callable, Mapping, Sequence
from concurrent.futures import Future
from random import Random
from typing import Any

from clusterlab.core import faults
from clusterlab.core.effects import Clock
from clusterlab.core.errors import BadFault
from clusterlab.core.history import Returned
from clusterlab.core.node import Message, NodeId, Timer, restart
from clusterlab.live import records as r
from clusterlab.live.clocks import ClusterClock, LiveEnv
from clusterlab.live.disk import written
from clusterlab.live.hosted import Address, Hosted, HostName, NodeStart, ProcessConfig, Waiting
from clusterlab.live.loop import Loop
from clusterlab.live.mail import Mail
from clusterlab.live.wire import Wire


class Host(Loop):
    """The nodes in one process, together with the thread that runs them."""

    def __init__(
        self, setting: ProcessConfig, wire: Wire, post: Mail, die: Callable[[], None] | None = None
    ) -> None:
        super().__init__(setting, wire, post, die)
        self._held: dict[r.MessageName, tuple[Any, ...]] = {}
        """Heap entries for messages that are being held. They are lost if the process crashes."""
        self._thread = threading.Thread(target=self._main, name="clusterlab-host", daemon=True)

    # --- called from other threads ---

    def begin(
        self, clock: ClusterClock, where: Mapping[NodeId, HostName], born: list[NodeStart]
    ) -> None:
        """Start the thread and the nodes. Any messages that arrived earlier are still queued."""
        self._clock = clock
        self._outbox.where.update(where)
        self._put(("control", self._control_bear, (born,), Future()))
        gc.unfreeze()  # let the objects of an earlier cluster be collected
        gc.collect()
        gc.freeze()
        gc.set_threshold(50_000, 20, 50)  # a burst of messages shouldn't trigger a collection
        self._thread.start()

    def invoke(self, node: NodeId, operation: Message, limit_s: float) -> Returned | None:
        """Invoke an operation on a node and return the result.

        Return None if there is no result within `limit_s` seconds.
        """
        waiting = Waiting(operation)
        self._put(("invoke", node, waiting))
        waiting.done.wait(limit_s)
        return waiting.answer

    def submit(self, node: NodeId, operation: Message) -> None:
        """Submit an operation to a node without waiting for the result."""
        self._put(("invoke", node, Waiting(operation)))

    def control(self, what: str, *args: Any) -> Any:
        """Call the method named `_control_` + `what` on the host's thread, between turns."""
        reply: Future[Any] = Future()
        self._put(("control", getattr(self, "_control_" + what), args, reply))
        return reply.result()

    def is_in_step(self) -> bool:
        """Whether the caller is on the thread that runs the handlers."""
        return threading.current_thread() is self._thread

    def record_output(self, stream: str, text: str) -> bool:
        """Add printed text to the current step's record. Return False on any other thread."""
        if not self.is_in_step():
            return False
        self._outbox.outs.append((r.PRINTED, stream, text))
        return True

    def _put(self, item: tuple[Any, ...]) -> None:
        self._inbox.put(item)
        self._post.wake()

    # --- driver requests ---

    def _control_bear(self, born: Sequence[NodeStart]) -> None:
        """Start nodes, or restart them from their saved state."""
        for start in born:
            node_id = start.node.id
            random = Random(f"{self.setting.seed} {node_id} {self._life}")
            env = LiveEnv(random, start.skewed)
            node, held = start.node, dict[str, Any]()
            if start.again:
                held = self._disk.read(node_id, self._wire)
                node = restart(node, held)
            unsaved = {name: value for name, value in node.saved().items() if name not in held}
            if unsaved:
                self._outbox.saves.append((node_id, written(unsaved, self._wire)))
            self._nodes[node_id] = Hosted(node, env, random, record=self._record)
        self._perform()
        for start in born:
            self._run(self._nodes[start.node.id], None, None, (r.STARTED,))

    def _control_learn(self, shipped: bytes) -> None:
        self._wire.learn(self._wire.loads(shipped))

    def _control_meet(self, peers: Mapping[HostName, tuple[Address | None, int]]) -> None:
        """Update the addresses and incarnations of the peers.

        This runs between turns, so that each message goes to the incarnation that the journal lists
        as its receiver.
        """
        self._post.meet(peers)

    def _control_where(self, where: Mapping[NodeId, HostName]) -> None:
        self._outbox.where.update(where)

    def _control_switch(self, present: Sequence[faults.Fault]) -> None:
        self._outbox.set_switch(tuple(present))

    def _control_message(self, fault: faults.MessageFault, name: r.MessageName) -> bool:
        """Apply a fault to a single message, and return whether the fault could be applied.

        Messages in flight are queued in the receiving process until their network delay has
        elapsed.
        """
        held, now_ms = name in self._held, self._clock.now_ms()
        entry = self._held.get(name) or next((e for e in self._heap if e[6] == name), None)
        redundant = faults.HoldMessage if held else faults.ReleaseMessage
        if entry is None or isinstance(fault, redundant):
            return False
        records = self._outbox.records
        records.append((r.FAULT, now_ms, None, fault.kind, fault.data()))
        if not held and not isinstance(fault, faults.DuplicateMessage):
            self._heap.remove(entry)
            heapq.heapify(self._heap)
        match fault:
            case faults.HoldMessage():
                self._held[name] = entry
            case faults.ReleaseMessage():
                self._release(name)
            case faults.DropMessage():
                self._held.pop(name, None)
                records.append((r.DROPPED, now_ms, entry[3], name, "lost"))
            case faults.DuplicateMessage():
                due_ms, _, kind, dst, src, msg, _ = entry
                due_ms, copy = max(due_ms, now_ms), self._outbox.new_name()
                records.append((r.COPIED, now_ms, dst, name, copy, due_ms - now_ms))
                self._push(due_ms, kind, dst, src, msg, copy)
        return True

    def _control_release(self) -> None:
        for name in list(self._held):
            self._release(name)

    def _release(self, name: r.MessageName) -> None:
        due_ms, _, *entry = self._held.pop(name)
        self._push(max(due_ms, self._clock.now_ms()), *entry)

    def _control_state(self, node: NodeId) -> tuple[dict[str, Any], list[tuple[Timer, float]]]:
        host = self._nodes[node]
        if host.alive:
            return host.node.state(), [(timer, due) for timer, (_, due) in host.timers.items()]
        return self._disk.read(node, self._wire), []

    def _control_strike(self, fault: faults.Fault, at_ms: float | None = None) -> None:
        """Apply a fault to one node.

        If the driver chose a time for the fault, `at_ms` is that time.
        """
        host = self._nodes[fault.about or ""]
        if isinstance(fault, faults.Kill) and fault.effects is not None:
            host.crash_after = fault.effects  # recorded when the node crashes
            return
        now = self._clock.now_ms() if at_ms is None else at_ms
        self._outbox.records.append((r.FAULT, now, host.id, fault.kind, fault.data()))
        match fault:
            case faults.Kill():
                self._crash(host)
            case faults.Restart(disk=disk):
                if disk == "lose":
                    self._disk.erase(host.id)
                self._control_bear([NodeStart(host.node, host.env.skewed, again=True)])
            case faults.Pause():
                host.paused = True
            case faults.Resume():
                host.paused = False
                for _, number, *rest in host.held:
                    heapq.heappush(self._heap, (now, number, *rest))
                host.held.clear()
            case faults.DiskLies(lies=lies):
                self._disk.let_lie(host.id, lies)
            case faults.Skew(offset_ms=offset_ms, rate=rate):
                self._rescale_timers(host, now, host.env.skewed.rate / rate)
                host.env.skewed = Clock(offset_ms, rate, now)
            case _:
                raise BadFault(f"Host._control_strike can't handle {fault}. Add a case for it.")

    def _control_cancel_kill(self, node: NodeId) -> bool:
        """Cancel a pending kill. Return False if the node has crashed already."""
        host = self._nodes[node]
        host.crash_after = None
        return host.alive

    def _control_corrupt(self, fault: faults.Fault) -> bool:
        node, data, now = fault.about or "", fault.data(), self._clock.now_ms()
        self._perform()  # write earlier saves first
        corrupted = self._disk.corrupt(node, **data)
        if corrupted:
            self._outbox.records.append((r.FAULT, now, node, fault.kind, data))
        return corrupted

    def _rescale_timers(self, host: Hosted, now: float, factor: float) -> None:
        """Multiply each timer's remaining time by `factor` after the clock's rate changes."""
        for timer, (_, due) in list(host.timers.items()):
            if due > now:  # don't rescale timers that expired while the node was paused
                self._wake(host, timer, now + (due - now) * factor)

    def _control_stop(self) -> None:
        """Stop the nodes and close the files, so that another cluster can reuse the process."""
        self._stopping = True
        with self._opened:
            self._perform()
        self._heap.clear()
        self._nodes.clear()
