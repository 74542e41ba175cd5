"""The simulator's event loop, built on a heap of pending messages and timers.

This is the hot path, because it runs for every message in every simulation. To keep it fast, trace
events are built only when they are read (see `recording.py`), and fault-free links bypass the full
network model.
"""

from collections.abc import Iterable
from heapq import heappop, heappush
from random import Random
from threading import RLock
from typing import Any, ClassVar, NoReturn

from clusterlab.core.cluster import BaseCluster, ClientFactory, Health
from clusterlab.core.delays import draw_ms
from clusterlab.core.errors import NodeError
from clusterlab.core.faults import Fault
from clusterlab.core.history import Invoked, Returned, answered
from clusterlab.core.naming.aliases import with_old_keys
from clusterlab.core.naming.lookup import check_name
from clusterlab.core.network import Flight, Network, Switch
from clusterlab.core.node import (
    WORLD,
    Asked,
    Message,
    Node,
    NodeId,
    Note,
    Save,
    Send,
    SetTimer,
    Timer,
    react,
)
from clusterlab.core.values import copy_value
from clusterlab.core.values.shapes import all_immutable
from clusterlab.sim.host import Entry, Host, Line
from clusterlab.sim.recording import Recording, Said


class Engine(BaseCluster):
    """The simulator's event loop, which runs nodes and turns their effects into new events."""

    engine: ClassVar[str] = "sim"
    _trace_class = Recording
    trace: Recording

    def __init__(
        self,
        nodes: Iterable[Node],
        *,
        network: Network | None = None,
        client: ClientFactory | None = None,
        seed: int = 0,
        speed: float = 1.0,
        record: bool = True,
        start: bool = True,
    ) -> None:
        nodes = list(nodes)
        super().__init__(nodes, network=network, client=client, seed=seed, speed=speed)
        self.trace.meta["record"] = record
        self._told = self.trace.told
        self._random = Random(seed)
        self._draw = self._random.random
        self._switch = Switch(self.network)
        self._now = 0.0
        self._heap: list[Entry] = []
        self._count = 0
        self._record = record
        self._taken: set[int] = set()  # the numbers of manually removed heap entries
        self._parked: dict[int, Entry] = {}  # held messages, by the seq of their send event
        self._lock = RLock()
        self._stopped = False
        # Copy the nodes, so that the caller can reuse the same list for other clusters.
        self._hosts = {node.id: self._host_of(node) for node in nodes}
        for host in self._hosts.values() if start else ():
            self._start(host, None)

    @property
    def now_ms(self) -> float:
        """Virtual time in ms."""
        return self._now

    def _true_time(self) -> float:
        return self._now

    def state(self, node: NodeId) -> dict[str, Any]:
        """Return a node's durable and volatile fields.

        If the node has crashed, return the contents of its disk instead.
        """
        with self._lock:
            host = self._host(node)
            if host.alive:
                return with_old_keys(host.node.state(), type(host.node))
            return {name: copy_value(value) for name, value in host.read().items()}

    def health(self, node: NodeId) -> Health:
        """Return "up", "paused" or "dead" (crashed) for a node."""
        host = self._host(node)
        return "dead" if not host.alive else "paused" if host.paused else "up"

    def _host_of(self, node: Node) -> Host:
        return Host(self._true_time, node.copy(), self._random, record=self._record)

    def _host(self, node: NodeId) -> Host:
        check_name(node, self._hosts)
        return self._hosts[node]

    def _add_client(self, node: Node) -> None:
        with self._lock:
            self._check_running()
            self._hosts[node.id] = host = self._host_of(node)
            self._start(host, None)

    def _add_server(self, node: Node) -> None:
        with self._lock:
            self._list_server(node)
            self._add_client(node)  # the simulator runs servers and clients alike

    # --- events ---

    def _push(
        self, due_ms: float, host: Host, line: Line | None, m: Message, cause: int | None
    ) -> int:
        """Schedule a message or timer without recording an event. Return its entry number."""
        self._count = number = self._count + 1
        # A heap of distinct times with a dict of events was slower (560 vs. 470 ns per event).
        heappush(self._heap, (due_ms, number, host, line, m, cause, 0.0))
        return number

    def _plan(
        self, host: Host, line: Line | None, m: Message, ms: float, after_ms: float = 0.0
    ) -> int:
        """Schedule and record a message or timer that is due in `ms`. Return its entry number."""
        due_ms = self._now + ms
        if line is not None:
            # Links are FIFO, so a message never arrives before an earlier one.
            if due_ms < line.last_due_ms:  # noqa: PLR1730 - max() is ten times slower
                due_ms = line.last_due_ms
            line.last_due_ms = due_ms
        self._count = number = self._count + 1
        seq = len(self._told) if self._record else None
        entry = (due_ms, number, host, line, m, seq, after_ms)
        heappush(self._heap, entry)
        if seq is not None:
            self._told.append(entry)
        return number

    def _advance(self, end_ms: float, *, once: bool = False) -> None:
        """Process all events that are due by `end_ms`. If `once` is true, process only one."""
        heap, taken, record, records = self._heap, self._taken, self._record, self._told
        while heap and heap[0][0] <= end_ms:
            entry = heappop(heap)
            due_ms, number, host, line, m, cause, _ = entry
            if taken and number in taken:
                taken.discard(number)
                continue
            if line is None and host.timers.get(m) != number:
                continue  # the timer was canceled or reset, or the node crashed
            # Entries queued at a paused node may be overdue. (max() is ten times slower.)
            if due_ms > self._now:  # noqa: PLR1730
                self._now = due_ms
            if host.paused:
                host.held.append(entry)
            elif line is not None and (line.plain is None or not host.alive):
                self._arrive(host, line, m, cause)
            else:
                seq = None
                if record:
                    seq = len(records)
                    # Record the current time, since the entry may have been queued at a paused
                    # node. Compare by identity, because 5 and 5.0 serialize differently.
                    records.append(entry if due_ms is self._now else (self._now, *entry[1:]))
                if line is None:
                    del host.timers[m]
                    self._run(host, None, m, seq)
                else:
                    self._run(host, line.src, m, seq)
            if once:
                break
        self.trace.keep_up()

    def _fire(self, host: Host, timer: Timer, cause: int | None) -> None:
        del host.timers[timer]
        seq = self._log(host.id, "fire", {"timer": timer}, cause) if self._record else None
        self._run(host, None, timer, seq)

    def _arrive(self, host: Host, line: Line, msg: Message, cause: int | None) -> None:
        if not host.alive or line.plain is None:
            why = self._why_lost(host, line)
            if why is not None:
                if line.src == WORLD:
                    host.calls.clear()
                else:
                    self._dropped(host.id, line.src, msg, why, cause)
                return
        seq = None
        if self._record:
            seq = self._log(host.id, "deliver", {"src": line.src, "msg": msg}, cause)
        self._run(host, line.src, msg, seq)

    def _why_lost(self, host: Host, line: Line) -> str | None:
        """Return why a message on `line` would be dropped now, or None if it would arrive."""
        if not host.alive:
            return "dead"
        if line.src == WORLD:
            return None
        why = self._switch.cut(line.src, host.id)
        line.plain = self._switch.plain.get((line.src, host.id))
        return why

    def _start(self, host: Host, cause: int | None) -> None:
        self._run(host, None, None, self._log(host.id, "start", {}, cause))

    def _log(self, node: NodeId, kind: str, data: Said, cause: int | None) -> int:
        records = self._told
        seq = len(records)
        records.append((self._now, node, kind, data, cause))
        self.trace.keep_up()
        return seq

    def _dropped(self, dst: NodeId, src: NodeId, msg: Message, why: str, cause: int | None) -> None:
        self._log(dst, "drop", {"src": src, "msg": msg, "why": why}, cause)

    def _die(self, host: Host) -> None:
        host.alive = host.paused = False
        host.timers.clear()
        host.lose_cache()
        if host.calls:  # keep the calls that haven't arrived yet, since the node may restart first
            lines = (entry[3] for entry in self._heap if entry[2] is host)
            coming = sum(line is not None and line.src == WORLD for line in lines)
            unstarted = [call for call in host.calls if not call.begun]
            host.calls[:] = unstarted[-coming:] if coming else []
        for _, _, _, line, msg, cause, _ in host.held:
            # Messages queued at a paused node are lost if the node crashes.
            if line is not None and line.src != WORLD:
                self._dropped(host.id, line.src, msg, "dead", cause)
        host.held.clear()

    # --- a step and its effects ---

    def _run(self, host: Host, src: NodeId | None, m: Message | None, cause: int | None) -> None:
        """Run one step and perform its effects.

        If the node crashes during the step, only a prefix of the effects is performed.

        `src` and `m` identify the event as in `react`, and `cause` is the event's sequence number.
        """
        try:
            effects = react(host.node, src, m, host.env, host.tracker)
        except NodeError as error:
            self._fail(host, error, cause)
        crash_after = host.crash_after
        for effect in effects if crash_after is None else effects[:crash_after]:
            kind = effect[0]
            if kind is Send:
                _, dst, msg = effect
                line = host.lines.get(dst)
                if line is not None and line.plain is not None:
                    low_ms, spread_ms = line.plain
                    self._plan(line.target, line, msg, low_ms + self._draw() * spread_ms)
                elif dst == WORLD:
                    self._send_to_world(host, msg, cause)
                else:
                    self._send(host, dst, msg, cause)
            elif kind is SetTimer:
                _, timer, delay = effect
                after_ms = draw_ms(delay, self._draw)
                ms = after_ms / host.clock.rate
                host.timers[timer] = self._plan(host, None, timer, ms, after_ms)
            else:
                self._perform(host, effect, cause)
        if crash_after is not None:
            host.crash_after = None
            self._log(host.id, "kill", {"effects": crash_after}, cause)
            self._die(host)
        elif host.shows is not None:
            status = host.shows(host.node)
            if status is not host.shown and status != host.shown:
                if not all_immutable(status.values()):
                    status = copy_value(dict(status))
                host.shown = self._shown[host.id] = status
                self._log(host.id, "state", status, cause)

    def _fail(self, host: Host, error: NodeError, cause: int | None) -> NoReturn:
        """Record a node's error, crash the node, and raise the error."""
        self._log(host.id, "error", {"error": str(error)}, cause)
        self._die(host)
        raise error

    def _perform(self, host: Host, effect: Asked, cause: int | None) -> None:
        """Perform one of the rarer effects: Save, Note or CancelTimer."""
        kind = effect[0]
        if kind is Save:
            host.save(effect[1])
            if self._record:
                self._log(host.id, "save", {"values": effect[1]}, cause)
        elif kind is Note:
            self._log(host.id, "note", {"name": effect[1], "data": effect[2]}, cause)
        elif host.timers.pop(effect[1], None) is not None and self._record:  # a CancelTimer
            self._log(host.id, "cancel_timer", {"timer": effect[1]}, cause)

    def _send(self, host: Host, dst: NodeId, msg: Message, cause: int | None) -> None:
        """Send over a link that has faults or hasn't been used since the last fault."""
        if dst not in self._hosts:
            names = ", ".join(self._hosts)
            problem = f"{host.node} sends {msg!r} to {dst!r}, but there is no such node"
            self._fail(host, NodeError(f"{problem}. Send to one of {names}."), cause)
        line = self._line(host.id, dst)
        line.plain = plain = self._switch.plain.get((host.id, dst))
        if plain is not None:
            self._plan(line.target, line, msg, plain[0] + self._draw() * plain[1])
            return
        flights = self._switch.fate(host.id, dst, self._draw)
        if isinstance(flights, str):
            data = {"dst": dst, "msg": msg, "delay_ms": None}
            seq = self._log(host.id, "send", data, cause) if self._record else None
            self._dropped(dst, host.id, msg, flights, seq)
            return
        kind = "send"
        for flight in flights:
            cause = self._fly(line, msg, flight, kind, cause)
            kind = "duplicate"  # further copies have the send as their cause

    def _fly(
        self, line: Line, msg: Message, flight: Flight, kind: str, cause: int | None
    ) -> int | None:
        """Schedule one copy of a message on a possibly faulty link, and return its seq."""
        if kind == "send" and not flight.reordered:
            seq = len(self._told) if self._record else None
            self._plan(line.target, line, msg, flight.delay_ms)
            return seq
        due_ms = self._now + flight.delay_ms
        if not flight.reordered:
            line.last_due_ms = due_ms = max(due_ms, line.last_due_ms)
        data = {"dst": line.target.id, "msg": msg, "delay_ms": due_ms - self._now}
        if flight.reordered:
            data["reordered"] = True
        recorded = self._record or kind == "duplicate"
        seq = self._log(line.src, kind, data, cause) if recorded else None
        self._push(due_ms, line.target, line, msg, seq)
        return seq

    def _line(self, src: NodeId, dst: NodeId) -> Line:
        """Return the link from `src` to `dst`, creating it on first use."""
        lines = self._hosts[src].lines
        if dst not in lines:
            lines[dst] = Line(src, self._hosts[dst])
        return lines[dst]

    def _change_links(self, fault: Fault) -> None:
        """Apply a fault to the network, and clear each link's cached delay range."""
        self._switch.apply(fault)
        for host in self._hosts.values():
            for line in host.lines.values():
                line.plain = None

    def _send_to_world(self, host: Host, msg: Message, cause: int | None) -> None:
        """Record the start or result of an operation, and notify the operation's caller."""
        if not isinstance(msg, (Invoked, Returned)):
            self._log(host.id, "send", {"dst": WORLD, "msg": msg, "delay_ms": None}, cause)
            return
        self._log(host.id, "invoke" if isinstance(msg, Invoked) else "return", msg, cause)
        if host.calls:
            answered(host.calls, msg)
