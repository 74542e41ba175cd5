"""The event loop that connects live nodes to their inbox, disk, clock, switch and journal.

This is the only place where effects are actually performed. A single thread does all the work. In
each iteration, called a turn, it does the following:

1. Gather the messages that have arrived and the timers that are due.
2. Pass each message or timer to `react` and collect the effects.
3. Write the records of these steps to the journal.
4. Commit all saves in one transaction (group commit).
5. Send one batch of messages to each process, and return results to waiting callers.

This order guarantees that no message is sent until all earlier saves are on disk. It also lets one
disk write cover many messages. Requests from the driver and from other threads are handled in
`host.py`.
"""

import contextlib
import heapq
import os
import signal
import time
import traceback
from collections.abc import Callable, Mapping
from concurrent.futures import Future
from functools import partial
from pathlib import Path
from queue import SimpleQueue
from typing import Any

from clusterlab.core.errors import NodeError
from clusterlab.core.history import Invoke
from clusterlab.core.node import WORLD, Message, NodeId, Timer, react
from clusterlab.core.values import copy_value
from clusterlab.core.values.frozen import remember_sealed, sealed
from clusterlab.core.values.shapes import KNOWN_IMMUTABLE, forget_immutable
from clusterlab.live import records as r
from clusterlab.live.clocks import ClusterClock
from clusterlab.live.disk import Disk
from clusterlab.live.hosted import Hosted, HostName, ProcessConfig, Waiting, disk_path, journal_path
from clusterlab.live.mail import Mail
from clusterlab.live.outbox import Letters, Outbox
from clusterlab.live.wire import Wire

# Smaller batches would let replication rounds overlap in a busy cluster, but the extra overhead
# outweighs the gain.
STEPS_A_TURN = 512
"""The maximum number of steps per turn. The limit keeps effects from being delayed for too long."""
GOODBYE_S = 1.0
"""How long a process that crashes in mid-step waits for that step's messages to be sent."""

_MESSAGE, _TIMER = 0, 1
_SILENT = (r.SILENT,)


class Loop:
    """The event loop that runs the nodes in one process."""

    def __init__(
        self, setting: ProcessConfig, wire: Wire, post: Mail, die: Callable[[], None] | None = None
    ) -> None:
        self.setting = setting
        self._die = die or _kill_myself
        self._wire = wire
        self._post = post
        self._life = setting.life
        self._record = setting.record
        folder = Path(setting.directory)
        folder.mkdir(parents=True, exist_ok=True)
        # If opening one resource fails, the others are closed.
        with contextlib.ExitStack() as opened:
            opened.callback(post.close)
            self._disk = opened.enter_context(Disk(disk_path(folder, setting.name)))
            self._journal = r.Journal(journal_path(folder, setting.name, self._life), wire)
            opened.callback(self._journal.close)
            self._opened = opened.pop_all()
        self._outbox = Outbox(setting, wire, post, self._wake)
        self._nodes: dict[NodeId, Hosted] = {}
        self._inbox: SimpleQueue[tuple[Any, ...]] = SimpleQueue()
        self._heap: list[tuple[Any, ...]] = []
        self._count = 0
        self._clock = ClusterClock(time.monotonic())
        self._stopping = False

    def _main(self) -> None:
        try:
            while not self._stopping:
                self._take(self._next_timeout_s())
                self._turn()
        except BaseException as error:  # noqa: BLE001 - record any error, then exit
            outs = [r.failure(self.setting.name, error)]
            step = (r.STEP, self._clock.now_ms(), self.setting.name, _SILENT, outs)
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

    def _take(self, timeout_s: float | None) -> None:
        for batch in self._post.receive(timeout_s):
            self._unpack(batch)
        inbox = self._inbox
        while not inbox.empty():
            kind, *item = inbox.get_nowait()
            if kind == "invoke":
                self._invoked(*item)
            else:
                self._run_control_call(*item)

    def _unpack(self, batch: bytes) -> None:
        sent_ms, envelopes, body = self._wire.loads(batch)
        messages = self._wire.loads(body)
        remember_sealed(messages)
        took_ms = self._clock.now_ms() - sent_ms
        # The sender's clock is ahead, but that shouldn't delay its messages.
        shift_ms = min(took_ms, 0.0)
        heap, number = self._heap, self._count
        for (due, src, dst, name), msg in zip(envelopes, messages, strict=True):
            number += 1
            heapq.heappush(heap, (due + shift_ms, number, _MESSAGE, dst, src, msg, name))
        self._count = number

    def _invoked(self, node: NodeId, waiting: Waiting) -> None:
        host = self._nodes.get(node)
        if host is not None and host.alive:
            host.waiting.append(waiting)
            invoke = sealed(Invoke(waiting.operation))
            self._push(self._clock.now_ms(), _MESSAGE, node, WORLD, invoke, None)

    def _run_control_call(
        self, what: Callable[..., Any], args: tuple[Any, ...], reply: Future[Any]
    ) -> None:
        self._turn()  # handle earlier inputs first
        try:
            answer = partial(reply.set_result, what(*args))
        except Exception as error:  # noqa: BLE001 - raised again in the caller
            answer = partial(reply.set_exception, error)
        self._perform()
        answer()

    def _turn(self) -> None:
        """Run every step that is due, then perform all of their effects."""
        heap = self._heap
        now = self._clock.now_ms()
        left = STEPS_A_TURN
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
                del host.timers[entry[4]]
                trigger = (r.FIRED, entry[4]) if self._record else _SILENT
                self._run(host, None, entry[4], trigger)
            else:
                self._arrive(host, entry[4], entry[5], entry[6])
        self._perform()

    def _is_due(self, host: Hosted, entry: tuple[Any, ...]) -> bool:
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

    def _wake(self, host: Hosted, timer: Timer, due_ms: float) -> None:
        """Set a timer.

        Most timers are postponed before they fire, so their heap entries are reused.
        """
        pending = host.timers.get(timer)
        if pending is not None and pending[1] <= due_ms:
            pending[1] = due_ms
        else:
            number = self._push(due_ms, _TIMER, host.id, timer, None, None)
            host.timers[timer] = [number, due_ms]

    def _push(self, due_ms: float, kind: int, node: NodeId, a: Any, b: Any, c: Any) -> int:
        self._count = number = self._count + 1
        heapq.heappush(self._heap, (due_ms, number, kind, node, a, b, c))
        return number

    def _arrive(self, host: Hosted, src: NodeId, msg: Message, name: r.MessageName | None) -> None:
        if src == WORLD:
            if host.alive:
                asked = (r.ASKED, msg) if self._record else _SILENT
                self._run(host, src, msg, asked)
            return
        if not host.alive or (src, host.id) not in self._outbox.switch.plain:
            why = self._outbox.switch.cut(src, host.id) if host.alive else "dead"
            if why is not None:
                self._dropped(host.id, name, why)
                return
        trigger = (r.DELIVERED, name) if self._record else _SILENT
        self._run(host, src, msg, trigger)

    def _dropped(self, node: NodeId, name: r.MessageName | None, why: str) -> None:
        if self._record:
            self._outbox.records.append((r.DROPPED, self._clock.now_ms(), node, name, why))

    # --- one step ---

    def _run(
        self, host: Hosted, src: NodeId | None, m: Message | None, trigger: tuple[Any, ...]
    ) -> None:
        """Run one step of a node: its start, a timer `m`, or a message `m` from `src`."""
        if host.crash_after is not None:
            self._perform()  # earlier steps keep all of their effects
        outs = self._outbox.begin()
        host.env.at_ms = at_ms = self._clock.now_ms()
        try:
            effects = react(host.node, src, m, host.env, host.tracker)
            dies = host.crash_after is not None
            self._outbox.collect(host, effects[: host.crash_after] if dies else effects, at_ms)
        except NodeError as error:
            details = "".join(traceback.format_exception(error))
            outs.append((r.FAILED, str(error), type(error).__name__, details))
            self._outbox.records.append((r.STEP, at_ms, host.id, trigger, outs))
            self._crash(host)
            return
        if dies:
            outs.append((r.KILLED, host.crash_after))
            host.crash_after = None
            self._outbox.records.append((r.STEP, at_ms, host.id, trigger, outs))
            self._crash(host)
            return
        if host.shows is not None:
            status = host.shows(host.node)
            if status != host.shown:
                host.shown = copy_value(dict(status))
                outs.append((r.STATE, host.shown))
        if outs or self._record:
            self._outbox.records.append((r.STEP, at_ms, host.id, trigger, outs))

    # --- the effects ---

    def _perform(self) -> None:
        """Perform the collected effects: write the journal, save to disk, then send."""
        if len(KNOWN_IMMUTABLE) > STEPS_A_TURN:  # only recent entries are sent or saved again
            forget_immutable()
        box = self._outbox
        if not box:
            return
        records, saves, letters = box.records, box.take_saves(), box.letters
        local, answers = box.local, box.answers
        box.records, box.letters, box.local, box.answers = [], {}, [], []
        if records:
            self._journal.write(records, marked=not saves)
        if saves:
            self._disk.commit(saves, self._life, self._journal.frame)
            if records:
                self._journal.mark()
        if letters:
            self._mail(letters)
        for due, src, dst, name, msg in local:
            self._push(due, _MESSAGE, dst, src, msg, name)
        for host, msg in answers:
            host.tell(msg)

    def _mail(self, out: Mapping[HostName, Letters]) -> None:
        """Send one batch to each process. A broadcast message is pickled only once."""
        dumps, now = self._wire.dumps, self._clock.now_ms()
        written: list[tuple[list[Message], bytes]] = []
        for target, (envelopes, messages, _) in out.items():
            body = next((data for others, data in written if others == messages), None)
            if body is None:
                body = dumps(messages)
                written.append((messages, body))
            self._post.send(target, dumps((now, envelopes, body)))

    # --- crashes ---

    def _crash(self, host: Hosted) -> None:
        """Perform pending effects and mark a node as crashed.

        If the node is a server, its process exits.
        """
        host.alive = host.paused = False
        host.timers.clear()
        for entry in host.held:  # messages queued for a paused node are lost when it crashes
            if entry[2] == _MESSAGE and entry[6] is not None:
                self._dropped(host.id, entry[6], "dead")
        host.held.clear()
        self._perform()
        self._disk.lose_cache(host.id)
        if self.setting.alone:
            self._stopping = True
            self._post.flush(GOODBYE_S)
            self._die()
        else:  # the driver only notices a crashed client by reading the journal
            self._journal.call()


def _kill_myself() -> None:
    os.kill(os.getpid(), signal.SIGKILL)
