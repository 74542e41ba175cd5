"""The network between nodes, clients and services. It records every message in a trace.

As in Maelstrom, messages to and from clients have no latency, and a message's `src` field decides
which link it uses, even if another node forwarded it. Everything here runs on one event loop.
"""

import asyncio
from collections import Counter, defaultdict
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from itertools import count
from random import Random
from typing import Any

from clusterlab.core.delays import draw_ms
from clusterlab.core.faults import (
    DropMessage,
    DuplicateMessage,
    Fault,
    Heal,
    HoldMessage,
    Link,
    MessageFault,
)
from clusterlab.core.network import MessageCopy, Network, Switch
from clusterlab.core.trace import Trace
from clusterlab.core.trace_events import DeliverData, DropData, EventData, EventKind, SendData
from clusterlab.maelstrom.measurements import Traffic
from clusterlab.maelstrom.process import MB
from clusterlab.maelstrom.services import start_services
from clusterlab.maelstrom.wire import (
    Body,
    RecordFactory,
    encode_message,
    parse,
    printable,
    short_json,
)

MAX_EVENTS, MAX_RECORDED_BYTES = 600_000, 150 * MB
"""After either limit, the trace records only operations and faults."""
MAX_BYTES_IN_FLIGHT = 300 * MB
PACKET_OVERHEAD_BYTES = 1_000

_IMMEDIATE = [MessageCopy(0.0, reordered=False)]


@dataclass(slots=True, eq=False)
class Packet:
    """One copy of a message on its way to the receiver."""

    sender: str
    src: str
    dest: str
    body: Any
    line: bytes
    record: Any = None
    seq: int | None = None
    """The trace event that sent this copy, or None if the trace is full."""
    due_ms: float = 0.0
    timer: asyncio.TimerHandle | None = None

    @property
    def size(self) -> int:
        """An estimate of the packet's memory use, in bytes."""
        return len(self.line) + PACKET_OVERHEAD_BYTES


def _is_block(fault: Fault) -> bool:
    return isinstance(fault, Link) and fault.block


class Router:
    """Carries messages, applies network faults and matches replies to clients' requests.

    Args:
        trace: The trace to append to. Its `meta` names the servers.
        network: The conditions between nodes. Links to services share only its latency.
        random: The source of delays and losses.
        to_node: Called with each packet that arrives at a node.
        warn: Called the first time that a service ignores a message.
    """

    def __init__(
        self,
        trace: Trace,
        network: Network,
        random: Random,
        to_node: Callable[[Packet], None],
        warn: Callable[[str], None],
    ) -> None:
        self.trace = trace
        self.nodes = frozenset(trace.meta["servers"])
        self.clients: set[str] = set()
        self.counts: Counter[str] = Counter()
        """The number of messages that were sent, under the keys `clients` and `servers`."""
        self.traffic = Traffic()
        self.lines: dict[int, bytes] = {}
        """The text of each recorded message, keyed by the `seq` of its send event."""
        self.full_at_ms: float | None = None
        self.records = RecordFactory()
        self.watchers: dict[str, Callable[[str], None]] = {}
        """Functions to call with each message that is sent (`send`) or delivered (`deliver`)."""
        self.unmatched: dict[str, Packet] = {}
        """For each client, the latest message that wasn't a reply to any of its requests."""
        self._loop = asyncio.get_running_loop()
        self._start_s = self._loop.time()
        self._switch, self._random, self._to_node = Switch(network), random, to_node
        self._services, self._warn, self._has_warned = start_services(random), warn, False
        self._recorded_bytes = self._bytes_in_flight = 0
        self._in_flight: dict[int | None, Packet] = {}
        self._ids = count()
        self._last_request: dict[str, int] = defaultdict(int)
        self._waiting: dict[tuple[str, int], asyncio.Future[Packet | None]] = {}

    @property
    def now_ms(self) -> float:
        """The real time since the start, in ms."""
        return (self._loop.time() - self._start_s) * 1000

    def record(
        self, node: str | None, kind: EventKind, data: EventData, cause: int | None = None
    ) -> int:
        """Add an event to the trace, and return its sequence number."""
        return self.trace.append(self.now_ms, node, kind, data, cause)

    def join(self, name: str, role: str = "client") -> None:
        """Add a client or a service to the trace, unless it is already there."""
        meta = self.trace.meta
        if name not in meta["classes"]:
            meta["classes"] = {**meta["classes"], name: role.title()}
            meta["clients"] = [*meta["clients"], name]
            self.record(name, "start", {})
            self.record(name, "state", {"role": role})
            if role == "client":
                self.clients.add(name)

    @contextmanager
    def uncounted(self) -> Iterator[None]:
        """Leave the messages that are sent in this context out of the statistics."""
        kept, self.counts, self.traffic = (self.counts, self.traffic), Counter(), Traffic()
        try:
            yield
        finally:
            self.counts, self.traffic = kept

    # --- sending ---

    def request(
        self, client: str, node: str, body: Body, timeout_s: float
    ) -> tuple[Packet, asyncio.Future[Packet | None]]:
        """Send a request. Return it, and a future for the reply that is None after a timeout."""
        self.join(client)
        number = self._last_request[client] = self._last_request[client] + 1
        body = {**body, "msg_id": number}
        packet = Packet(client, client, node, body, encode_message(client, node, body))
        reply = self._waiting[client, number] = self._loop.create_future()
        timer = self._loop.call_later(timeout_s, self._resolve, (client, number), None)
        reply.add_done_callback(lambda _: timer.cancel())
        self._send(packet)
        return packet, reply

    def _resolve(self, request: tuple[str, int], packet: Packet | None) -> None:
        reply = self._waiting.pop(request, None)
        if reply is not None and not reply.done():
            reply.set_result(packet)

    def accept(self, node: str, line: bytes) -> None:
        """Send a line that a node printed.

        Raises:
            ValueError: The line can't be sent. The error completes the sentence "The node ...".
        """
        message = parse(line)
        src, dest, body = message["src"], message["dest"], message["body"]
        for key, name in (("dest", dest), ("src", src)):
            if name not in self.nodes and name not in self.clients and name not in self._services:
                raise ValueError(
                    f'sent a message whose "{key}" is {short_json(name)}, which doesn\'t exist. '
                    "Use a node ID from the init message, a client that sent a request, or a "
                    f"service ({', '.join(self._services)})"
                )
        if self._bytes_in_flight > MAX_BYTES_IN_FLIGHT:
            raise ValueError(
                f"sent a message while {MAX_BYTES_IN_FLIGHT // MB} MB of messages were already in "
                "flight. Look for a loop, or send less data"
            )
        line = encode_message(src, dest, body) if "id" in message else line.strip()
        if dest in self._services:
            self.join(dest, "service")
        self._send(Packet(node, src, dest, body, line))

    def _send(self, packet: Packet) -> None:
        has_client = packet.src in self.clients or packet.dest in self.clients
        self.counts["clients" if has_client else "servers"] += 1
        if not has_client:
            ends = (packet.dest, packet.src)
            self.traffic.count(packet.body, next((e for e in ends if e in self._services), None))
        if "send" in self.watchers:
            self.watchers["send"](f"sent {printable(packet.line, 2000)}")
        flights = self._flights_for(packet, has_client=has_client)
        if self._can_record():
            packet.record = self.records.of(packet.body, len(packet.line))
            data: SendData = {"dst": packet.dest, "msg": packet.record}
            if not isinstance(flights, str):
                data["delay_ms"] = flights[0].delay_ms
            packet.seq = self.record(packet.sender, "send", data)
            self.lines[packet.seq] = packet.line
            self._recorded_bytes += len(packet.line)
        if isinstance(flights, str):
            self.drop(packet, flights)
            return
        self._schedule(packet, flights[0].delay_ms)
        for flight in flights[1:]:
            self._duplicate(packet, flight.delay_ms)

    def _can_record(self) -> bool:
        is_over = len(self.trace.events) > MAX_EVENTS or self._recorded_bytes > MAX_RECORDED_BYTES
        if is_over and self.full_at_ms is None:
            self.full_at_ms = self.now_ms
        return not is_over

    def _flights_for(self, packet: Packet, *, has_client: bool) -> list[MessageCopy] | str:
        src, dest = packet.src, packet.dest
        why, link = self._switch.link(src, dest)
        if why or link is not self._switch.default or (src in self.nodes and dest in self.nodes):
            return self._switch.transmit(src, dest, self._random.random)
        if has_client:
            return _IMMEDIATE
        return [MessageCopy(draw_ms(link.delay_ms, self._random.random), reordered=False)]

    def _duplicate(self, packet: Packet, delay_ms: float) -> None:
        self.traffic.duplicated += 1
        copy = Packet(packet.sender, packet.src, packet.dest, packet.body, packet.line)
        if packet.seq is not None:
            data: SendData = {"dst": packet.dest, "msg": packet.record, "delay_ms": delay_ms}
            copy.record = packet.record
            copy.seq = self.record(packet.sender, "duplicate", data, packet.seq)
            self.lines[copy.seq] = packet.line
        self._schedule(copy, delay_ms)

    def _schedule(self, packet: Packet, delay_ms: float) -> None:
        if delay_ms <= 0:
            self._arrive(packet)
            return
        if packet.dest in self.nodes and packet.src not in self._services:
            packet.body = None  # only the line is needed, and it takes much less memory
        packet.due_ms = self.now_ms + delay_ms
        packet.timer = self._loop.call_later(delay_ms / 1000, self._on_due, packet)
        self._in_flight[packet.seq] = packet
        self._bytes_in_flight += packet.size

    # --- receiving ---

    def _remove(self, packet: Packet) -> None:
        self._in_flight.pop(packet.seq, None)
        self._bytes_in_flight -= packet.size
        packet.timer = None

    def _on_due(self, packet: Packet) -> None:
        self._remove(packet)
        self._arrive(packet)

    def _arrive(self, packet: Packet) -> None:
        if why := self._switch.block_reason(packet.src, packet.dest):
            self.drop(packet, why)
        elif packet.dest in self.nodes:
            self._to_node(packet)
        else:
            self.deliver(packet)
            body = packet.body if type(packet.body) is dict else {}
            if packet.dest in self.clients:
                self._match(packet, body.get("in_reply_to"))
            elif packet.src not in self._services:
                self._serve(packet, body)

    def _serve(self, packet: Packet, body: Body) -> None:
        service = self._services[packet.dest]
        if body.get("type") in service.requests:
            reply = service.handle(packet.src, body)
            self.traffic.count_result(body, reply)
            reply["in_reply_to"] = body.get("msg_id")
            line = encode_message(packet.dest, packet.src, reply)
            self._send(Packet(packet.dest, packet.dest, packet.src, reply, line))
        elif not self._has_warned:
            self._has_warned = True
            self._warn(
                f"{packet.dest} ignored a message of type {short_json(body.get('type'))} from "
                f"{packet.src}. It replies only to {', '.join(service.requests)}."
            )

    def _match(self, packet: Packet, number: Any) -> None:
        if type(number) is int and 0 < number <= self._last_request[packet.dest]:
            self._resolve((packet.dest, number), packet)
        else:
            self.unmatched[packet.dest] = packet

    def deliver(self, packet: Packet) -> bytes:
        """Record that a packet has reached its receiver, and return the line to give to a node."""
        if packet.seq is not None:
            data: DeliverData = {"src": packet.sender, "msg": packet.record}
            self.record(packet.dest, "deliver", data, packet.seq)
        if "deliver" in self.watchers:
            self.watchers["deliver"](f"delivered {printable(packet.line, 2000)}")
        return b'{"id":%d,%b\n' % (next(self._ids), packet.line[1:])

    def drop(self, packet: Packet, why: str) -> None:
        """Record that a packet will never arrive."""
        self.traffic.dropped += 1
        if packet.seq is not None:
            data: DropData = {"src": packet.sender, "msg": packet.record, "why": why}
            self.record(packet.dest, "drop", data, packet.seq)

    # --- faults ---

    def apply(self, fault: Fault) -> bool:
        """Apply a fault to the links or to one message, and return whether it took effect."""
        if isinstance(fault, MessageFault):
            return self._apply_to_message(fault)
        self.record(fault.affected_node, fault.kind, fault.data())
        # A ring consists of many blocked links, but it counts as one partition.
        if not (_is_block(fault) and any(map(_is_block, self._switch.faults[-1:]))):
            self.traffic.count_fault("partition" if _is_block(fault) else fault.kind)
        self._switch.apply(fault)
        if isinstance(fault, Heal):
            for packet in [p for p in self._in_flight.values() if p.timer is None]:
                self._release(packet)
        return True

    def _apply_to_message(self, fault: MessageFault) -> bool:
        packet = self._in_flight.get(fault.message)
        if packet is None:
            return False
        is_held = packet.timer is None
        is_unconditional = isinstance(fault, DropMessage | DuplicateMessage)
        if not is_unconditional and isinstance(fault, HoldMessage) == is_held:
            return False
        self.record(None, fault.kind, fault.data())
        self.traffic.count_fault(fault.kind)
        if isinstance(fault, DuplicateMessage):
            self._duplicate(packet, max(0.0, packet.due_ms - self.now_ms))
        elif isinstance(fault, DropMessage | HoldMessage):
            if packet.timer is not None:
                packet.timer.cancel()
                packet.timer = None
            if isinstance(fault, DropMessage):
                self._remove(packet)
                self.drop(packet, "lost")
        else:
            self._release(packet)
        return True

    def _release(self, packet: Packet) -> None:
        self._remove(packet)
        self._schedule(packet, packet.due_ms - self.now_ms)
