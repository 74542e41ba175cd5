"""The event loop that connects live nodes to their inbox, disk, clock, switch and journal.

This is the only place where effects are actually performed. A single thread does all the work. In
each iteration, called a turn, it does the following:

1. Gather the messages that have arrived and the timers that are due.
2. Pass each message or timer to `handle_event` and collect the effects.
3. Write the records of these steps to the journal.
4. Commit all saves in one transaction (group commit).
5. Send one batch of messages to each process, and return results to waiting callers.

This order guarantees that no message is sent until all earlier saves are on disk. It also lets one
disk write cover many messages. Requests from the driver run between turns.

Each server has its own process, and all clients share one.
"""

import contextlib
import gc
import heapq
import os
import pickle
import signal
import threading
import time
import traceback
from collections.abc import Callable, Mapping, Sequence
from concurrent.futures import Future
from functools import partial
from pathlib import Path
from queue import SimpleQueue
from random import Random
from typing import Any

from clusterlab.core import faults
from clusterlab.core.errors import NodeError
from clusterlab.core.history import Invoke, Returned
from clusterlab.core.node import WORLD, Message, NodeId, Timer, handle_event, restart
from clusterlab.core.values import copy_value
from clusterlab.core.values.frozen import cache_sealed, sealed
from clusterlab.core.values.shapes import KNOWN_IMMUTABLE, clear_immutable_cache
from clusterlab.live import records as r
from clusterlab.live.clocks import ClusterClock, LiveEnv
from clusterlab.live.disk import Disk, NodeDisk, encode_save
from clusterlab.live.hosted import (
    Address,
    HostedNode,
    HostName,
    NodeStart,
    ProcessConfig,
    WaitingCall,
    disk_path,
    journal_path,
)
from clusterlab.live.outbox import Batch, Outbox
from clusterlab.live.transport import Transport
from clusterlab.live.wire import Wire, are_interchangeable

# Smaller batches would let replication rounds overlap in a busy cluster, but the extra overhead
# outweighs the gain.
STEPS_PER_TURN = 512
"""The maximum number of steps per turn. The limit keeps effects from being delayed for too long."""
FLUSH_LIMIT_S = 1.0
"""How long a process that crashes in mid-step waits for that step's messages to be sent."""

_MESSAGE, _TIMER = 0, 1
_SILENT = (r.SILENT,)


class Host:
    """The nodes in one process, together with the event loop that runs them."""

    def __init__(
        self,
        config: ProcessConfig,
        wire: Wire,
        transport: Transport,
        die: Callable[[], None] | None = None,
    ) -> None:
        self.config = config
        self._die = die or _kill_this_process
        self._wire = wire
        self._transport = transport
        self._incarnation = config.incarnation
        self._record = config.record
        folder = Path(config.directory)
        folder.mkdir(parents=True, exist_ok=True)
        # If opening one resource fails, the others are closed.
        with contextlib.ExitStack() as opened:
            opened.callback(transport.close)
            self._disk = opened.enter_context(Disk(disk_path(folder, config.name)))
            self._journal = r.Journal(journal_path(folder, config.name, self._incarnation), wire)
            opened.callback(self._journal.close)
            self._opened = opened.pop_all()
        self._outbox = Outbox(config, wire, transport, self._schedule_timer)
        self._nodes: dict[NodeId, HostedNode] = {}
        self._inbox: SimpleQueue[tuple[Any, ...]] = SimpleQueue()
        self._heap: list[tuple[Any, ...]] = []
        self._count = 0
        self._clock = ClusterClock(time.monotonic())
        self._stopping = False
        self._held: dict[r.MessageName, tuple[Any, ...]] = {}
        """Heap entries for messages that are being held. They are lost if the process crashes."""
        self._thread = threading.Thread(target=self._main, name="clusterlab-host", daemon=True)

    # --- called from other threads ---

    def begin(
        self, clock: ClusterClock, where: Mapping[NodeId, HostName], starts: list[NodeStart]
    ) -> None:
        """Start the thread and the nodes. Any messages that arrived earlier are still queued."""
        self._clock = clock
        self._outbox.where.update(where)
        self._put(("control", self._control_start_nodes, (starts,), Future()))
        gc.unfreeze()  # let the objects of an earlier cluster be collected
        gc.collect()
        gc.freeze()
        gc.set_threshold(50_000, 20, 50)  # a burst of messages shouldn't trigger a collection
        self._thread.start()

    def invoke(self, node: NodeId, operation: Message, limit_s: float) -> Returned | None:
        """Invoke an operation on a node and return the result.

        Return None if there is no result within `limit_s` seconds.
        """
        waiting = WaitingCall(operation)
        self._put(("invoke", node, waiting))
        waiting.done.wait(limit_s)
        return waiting.result

    def submit(self, node: NodeId, operation: Message) -> None:
        """Submit an operation to a node without waiting for the result."""
        self._put(("invoke", node, WaitingCall(operation)))

    def control(self, method: str, *args: Any) -> Any:
        """Call the method named `_control_` + `method` on the host's thread, between turns."""
        reply: Future[Any] = Future()
        self._put(("control", getattr(self, "_control_" + method), args, reply))
        return reply.result()

    def is_in_step(self) -> bool:
        """Whether the caller is on the thread that runs the handlers."""
        return threading.current_thread() is self._thread

    def record_output(self, stream: str, text: str) -> bool:
        """Add printed text to the current step's record. Return False on any other thread."""
        if not self.is_in_step():
            return False
        self._outbox.outputs.append((r.PRINTED, stream, text))
        return True

    def _put(self, item: tuple[Any, ...]) -> None:
        self._inbox.put(item)
        self._transport.wake()

    # --- driver requests ---

    def _control_start_nodes(self, starts: Sequence[NodeStart]) -> None:
        """Start nodes, or restart them from their saved state."""
        for start in starts:
            node_id = start.node.id
            random = Random(f"{self.config.seed} {node_id} {self._incarnation}")
            env = LiveEnv(random, start.clock)
            node, held = start.node, dict[str, Any]()
            if start.again:
                held = self._disk.read(node_id, self._wire)
                node = restart(node, held)
            unsaved = {name: value for name, value in node.saved().items() if name not in held}
            if unsaved:
                self._outbox.saves.append((node_id, encode_save(unsaved, self._wire)))
            self._nodes[node_id] = HostedNode(node, env, random, record=self._record)
        self._perform()
        for start in starts:
            self._run_step(self._nodes[start.node.id], None, None, (r.STARTED,))

    def _control_load_modules(self, pickled: bytes) -> None:
        context = pickle.loads(pickled)  # noqa: S301 - the driver of this cluster wrote it
        context.enter()
        context.modules.load()

    def _control_learn_classes(self, shipped: bytes) -> None:
        self._wire.learn(self._wire.loads(shipped))

    def _control_update_peers(self, peers: Mapping[HostName, tuple[Address | None, int]]) -> None:
        """Update the addresses and incarnations of the peers.

        This runs between turns, so that each message goes to the incarnation that the journal lists
        as its receiver.
        """
        self._transport.update_peers(peers)

    def _control_update_placement(self, where: Mapping[NodeId, HostName]) -> None:
        self._outbox.where.update(where)

    def _control_set_network_faults(self, active: Sequence[faults.Fault]) -> None:
        self._outbox.set_switch(tuple(active))

    def _control_apply_message_fault(self, fault: faults.MessageFault, name: r.MessageName) -> bool:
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
                records.append((r.DUPLICATED, now_ms, dst, name, copy, due_ms - now_ms))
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
            return host.node.state(), [(timer, due) for _, due, timer in host.timers.values()]
        return self._disk.read(node, self._wire), []

    def _control_apply_fault(self, fault: faults.Fault, at_ms: float | None = None) -> None:
        """Apply a fault to one node.

        If the driver chose a time for the fault, `at_ms` is that time.
        """
        host = self._nodes[fault.affected_node or ""]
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
                self._control_start_nodes([NodeStart(host.node, host.env.clock, again=True)])
            case faults.Pause():
                host.paused = True
            case faults.Resume():
                host.paused = False
                for _, number, *rest in host.held:
                    heapq.heappush(self._heap, (now, number, *rest))
                host.held.clear()
            case faults.Skew():
                self._rescale_timers(host, now, host.env.clock.rate / fault.rate)
                host.env.clock = fault.clock(now)

    def _control_cancel_kill(self, node: NodeId) -> bool:
        """Cancel a pending kill. Return False if the node has crashed already."""
        host = self._nodes[node]
        host.crash_after = None
        return host.alive

    def _control_change_disk(self, fault: faults.DiskFault) -> bool:
        node, now = fault.affected_node or "", self._clock.now_ms()
        self._perform()  # write earlier saves first
        took_effect = fault.change_disk(NodeDisk(self._disk, node))
        if took_effect:
            self._outbox.records.append((r.FAULT, now, node, fault.kind, fault.data()))
        return took_effect

    def _rescale_timers(self, host: HostedNode, now: float, factor: float) -> None:
        """Multiply each timer's remaining time by `factor` after the clock's rate changes."""
        for _, due, timer in list(host.timers.values()):
            if due > now:  # don't rescale timers that expired while the node was paused
                self._schedule_timer(host, timer, now + (due - now) * factor)

    def _control_stop(self) -> dict[NodeId, bytes | None]:
        """Stop the nodes and close the files, so that another cluster can reuse the process.

        Return each node's last state as a pickle, or None if it can't leave the process.
        """
        self._stopping = True
        states: dict[NodeId, bytes | None] = dict.fromkeys(self._nodes)
        with self._opened:
            self._perform()
            for node in states:
                with contextlib.suppress(Exception):  # a volatile field can hold anything
                    states[node] = self._wire.dumps(self._control_state(node))
        self._heap.clear()
        self._nodes.clear()
        return states

    # --- the event loop ---

    def _main(self) -> None:
        try:
            self._read_inbox()  # start the nodes before the messages that are waiting for them
            while not self._stopping:
                self._receive(self._next_timeout_s())
                self._turn()
        except BaseException as error:  # noqa: BLE001 - record any error, then exit
            outputs = [r.failure_record(self.config.name, error)]
            step = (r.STEP, self._clock.now_ms(), self.config.name, _SILENT, outputs)
            self._journal.write([step], marked=True)
            self._die()

    def _next_timeout_s(self) -> float | None:
        """Return the number of seconds until the next message or timer is due.

        Return None if no message or timer is pending.
        """
        heap = self._heap
        if not heap:
            return None
        return max(0.0, self._clock.seconds(heap[0][0] - self._clock.now_ms()))

    def _receive(self, timeout_s: float | None) -> None:
        for batch in self._transport.receive(timeout_s):
            self._unpack(batch)
        self._read_inbox()

    def _read_inbox(self) -> None:
        inbox = self._inbox
        while not inbox.empty():
            kind, *item = inbox.get_nowait()
            if kind == "invoke":
                self._submit_call(*item)
            else:
                self._run_control_call(*item)

    def _unpack(self, batch: bytes) -> None:
        sent_ms, envelopes, body = self._wire.loads(batch)
        messages = self._wire.loads(body)
        cache_sealed(messages)
        took_ms = self._clock.now_ms() - sent_ms
        # The sender's clock is ahead, but that shouldn't delay its messages.
        shift_ms = min(took_ms, 0.0)
        heap, number = self._heap, self._count
        for (due, src, dst, name), msg in zip(envelopes, messages, strict=True):
            number += 1
            heapq.heappush(heap, (due + shift_ms, number, _MESSAGE, dst, src, msg, name))
        self._count = number

    def _submit_call(self, node: NodeId, waiting: WaitingCall) -> None:
        host = self._nodes.get(node)
        if host is not None and host.alive:
            host.waiting.append(waiting)
            invoke = sealed(Invoke(waiting.operation))
            self._push(self._clock.now_ms(), _MESSAGE, node, WORLD, invoke, None)

    def _run_control_call(
        self, method: Callable[..., Any], args: tuple[Any, ...], reply: Future[Any]
    ) -> None:
        self._turn()  # handle earlier inputs first
        try:
            complete = partial(reply.set_result, method(*args))
        except Exception as error:  # noqa: BLE001 - raised again in the caller
            complete = partial(reply.set_exception, error)
        self._perform()
        complete()

    def _turn(self) -> None:
        """Run every step that is due, then perform all of their effects."""
        heap = self._heap
        now = self._clock.now_ms()
        left = STEPS_PER_TURN
        while heap and left:
            if heap[0][0] > now:
                now = self._clock.now_ms()  # a timer of 0 ms belongs to this turn
                if heap[0][0] > now:
                    break
            entry = heapq.heappop(heap)
            left -= 1
            host = self._nodes.get(entry[3])
            if host is None:
                continue
            if entry[2] == _TIMER and not self._is_due(host, entry):
                continue
            if host.paused:
                host.held.append(entry)
            elif entry[2] == _TIMER:
                timer = host.timers.pop(entry[4])[2]
                self._run_step(host, None, timer, (r.FIRED, timer) if self._record else _SILENT)
            else:
                self._arrive(host, entry[4], entry[5], entry[6])
        self._perform()

    def _is_due(self, host: HostedNode, entry: tuple[Any, ...]) -> bool:
        """Return whether a timer should fire now.

        A timer doesn't fire if it was canceled, reset or lost in a crash.
        """
        pending = host.timers.get(entry[4])
        if pending is None or pending[0] != entry[1]:
            return False
        if pending[1] > entry[0]:
            pending[0] = self._push(pending[1], *entry[2:])
            return False
        return True

    def _schedule_timer(self, host: HostedNode, timer: Timer, due_ms: float) -> None:
        """Set a timer.

        Most timers are postponed before they fire, so their heap entries are reused.
        """
        pending = host.timers.get(timer)
        if pending is not None and pending[1] <= due_ms:
            pending[1], pending[2] = due_ms, timer
        else:
            number = self._push(due_ms, _TIMER, host.id, timer, None, None)
            host.timers[timer] = [number, due_ms, timer]

    def _push(self, due_ms: float, kind: int, node: NodeId, a: Any, b: Any, c: Any) -> int:
        self._count = number = self._count + 1
        heapq.heappush(self._heap, (due_ms, number, kind, node, a, b, c))
        return number

    def _arrive(
        self, host: HostedNode, src: NodeId, msg: Message, name: r.MessageName | None
    ) -> None:
        if src == WORLD:
            if host.alive:
                self._run_step(host, src, msg, (r.SUBMITTED, msg) if self._record else _SILENT)
            return
        if not host.alive or (src, host.id) not in self._outbox.switch.healthy_delays:
            reason = self._outbox.switch.block_reason(src, host.id) if host.alive else "dead"
            if reason is not None:
                self._record_drop(host.id, name, reason)
                return
        trigger = (r.DELIVERED, name) if self._record else _SILENT
        self._run_step(host, src, msg, trigger)

    def _record_drop(self, node: NodeId, name: r.MessageName | None, reason: str) -> None:
        if self._record:
            self._outbox.records.append((r.DROPPED, self._clock.now_ms(), node, name, reason))

    # --- one step ---

    def _run_step(
        self, host: HostedNode, src: NodeId | None, m: Message | None, trigger: tuple[Any, ...]
    ) -> None:
        """Run one step of a node: its start, a timer `m`, or a message `m` from `src`."""
        if host.crash_after is not None:
            self._perform()  # earlier steps keep all of their effects
        outputs = self._outbox.begin()
        host.env.at_ms = at_ms = self._clock.now_ms()
        try:
            effects = handle_event(host.node, src, m, host.env, host.tracker)
            crashes = host.crash_after is not None
            self._outbox.collect(host, effects[: host.crash_after] if crashes else effects, at_ms)
        except NodeError as error:
            details = "".join(traceback.format_exception(error))
            outputs.append((r.FAILED, str(error), type(error).__name__, details))
            self._outbox.records.append((r.STEP, at_ms, host.id, trigger, outputs))
            self._crash(host)
            return
        if crashes:
            outputs.append((r.KILLED, host.crash_after))
            host.crash_after = None
            self._outbox.records.append((r.STEP, at_ms, host.id, trigger, outputs))
            self._crash(host)
            return
        if host.read_status is not None:
            status = host.read_status(host.node)
            if status != host.last_status:
                host.last_status = copy_value(dict(status))
                outputs.append((r.STATE, host.last_status))
        if outputs or self._record:
            self._outbox.records.append((r.STEP, at_ms, host.id, trigger, outputs))

    # --- the effects ---

    def _perform(self) -> None:
        """Perform the collected effects: write the journal, save to disk, then send."""
        if len(KNOWN_IMMUTABLE) > STEPS_PER_TURN:  # only recent entries are sent or saved again
            clear_immutable_cache()
        outbox = self._outbox
        if not outbox:
            return
        records, saves, batches = outbox.records, outbox.take_saves(), outbox.batches
        local, notifications = outbox.local, outbox.notifications
        outbox.records, outbox.batches, outbox.local, outbox.notifications = [], {}, [], []
        if records:
            self._journal.write(records, marked=not saves)
        if saves:
            self._disk.commit(saves, self._incarnation, self._journal.frame)
            if records:
                self._journal.mark()
        if batches:
            self._send_batches(batches)
        for due, src, dst, name, msg in local:
            self._push(due, _MESSAGE, dst, src, msg, name)
        for host, msg in notifications:
            host.notify_caller(msg)

    def _send_batches(self, out: Mapping[HostName, Batch]) -> None:
        """Send one batch to each process. A broadcast message is pickled only once."""
        dumps, now = self._wire.dumps, self._clock.now_ms()
        pickled: list[tuple[list[Message], bytes]] = []
        for target, (envelopes, messages, _) in out.items():
            same = (data for others, data in pickled if are_interchangeable(others, messages))
            body = next(same, None)
            if body is None:
                body = dumps(messages)
                pickled.append((messages, body))
            self._transport.send(target, dumps((now, envelopes, body)))

    # --- crashes ---

    def _crash(self, host: HostedNode) -> None:
        """Perform pending effects and mark a node as crashed.

        If the node is a server, its process exits.
        """
        host.alive = host.paused = False
        host.timers.clear()
        for entry in host.held:  # messages queued for a paused node are lost when it crashes
            if entry[2] == _MESSAGE and entry[6] is not None:
                self._record_drop(host.id, entry[6], "dead")
        host.held.clear()
        self._perform()
        self._disk.lose_cache(host.id)
        if self.config.alone:
            self._stopping = True
            self._transport.flush(FLUSH_LIMIT_S)
            self._die()
        else:  # the driver only notices a crashed client by reading the journal
            self._journal.request_read()


def _kill_this_process() -> None:
    os.kill(os.getpid(), signal.SIGKILL)
