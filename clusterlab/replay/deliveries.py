"""Tell receiving a message from delivering it, and find out how long a node has held it back.

A **delivery** is an indication that carries a payload, or a note named "deliver". A node **holds
back** a payload from the step in which it first receives it until its top layer delivers it. A
trace records values and not their identity, so receipts and deliveries are matched by their
content, wherever it is in a message. Broadcasts of equal payloads are told apart by the rest of the
messages that each of them sent, such as a sequence number, and count as delivered in their order.

A payload that is discarded looks like one that is held back, so views say "held back" only once it
has been delivered. Until then, it is "received, not delivered".
"""

from bisect import bisect_right
from collections import Counter, defaultdict
from collections.abc import Hashable
from operator import itemgetter
from typing import Any, NamedTuple
from weakref import WeakKeyDictionary

from clusterlab._runtime.locks import RLock
from clusterlab.core.display.envelopes import layers_of
from clusterlab.core.effects import INDICATION
from clusterlab.core.message import WORLD, NodeId
from clusterlab.core.node import Node
from clusterlab.core.node_support.components import classes_in, components_of
from clusterlab.core.trace import Trace
from clusterlab.core.trace_events import AnyEvent, DeliverEvent, SendEvent, layer_event_of
from clusterlab.core.values import canonical_key
from clusterlab.replay.changes import fields_of
from clusterlab.replay.contents import content_label, is_distinctive, parts_of

DELIVERY_NOTES = ("deliver", "delivers", "delivered")
NOTED = "(notes)"
"""The layer of the deliveries that a node reports with `note`, which is above all others."""


class Handover(NamedTuple):
    """A request that a layer is given, or an indication that it hands up."""

    event: AnyEvent
    layer: str
    title: str
    """The name of the layer's class."""
    is_up: bool
    message: Any
    wrapped: list[Any]
    """The payload and all that is wrapped in it, or nothing if the message has no payload."""

    @property
    def is_delivery(self) -> bool:
        """Whether a payload is handed up."""
        return self.is_up and bool(self.wrapped)

    @property
    def label(self) -> str:
        """The words for the innermost content, or else for the message."""
        return content_label(self.wrapped[-1] if self.wrapped else self.message)

    @property
    def key(self) -> Hashable:
        """What identifies the innermost content."""
        return canonical_key(self.wrapped[-1])


def handover_of(event: AnyEvent) -> Handover | None:
    """Return what an event passes between layers, if anything."""
    if event.kind != "note" or event.node is None:
        return None
    name, data = event.data["name"], event.data["data"]
    if passed := layer_event_of(event):
        wrapped, is_up = layers_of(passed.message)[1:], name == INDICATION
        return Handover(event, passed.component, passed.layer_class, is_up, passed.message, wrapped)
    if data is None or str(name).lower() not in DELIVERY_NOTES:
        return None
    is_pair = type(data) is tuple and len(data) == 2 and isinstance(data[0], str)
    return Handover(event, NOTED, "", True, data, layers_of(data[1] if is_pair else data)[-1:])


class _Broadcast(NamedTuple):
    """One request to send a payload."""

    sender: NodeId | None
    marks: set[Hashable]
    """The keys of the parts of the messages in which the sender has sent the payload."""


class Deliveries:
    """What the nodes of one trace have received, held back and delivered. See `deliveries_in`."""

    def __init__(self) -> None:
        self.handovers: dict[int, Handover] = {}
        self.top: str | None = None
        """The outermost layer that has handed up anything but another layer's envelope."""
        self._count = 0
        self._latest: AnyEvent | None = None
        self._ranks: dict[str, tuple[int, bool, int]] = {}
        self._requested: set[Hashable] = set()
        """The contents that the nodes themselves, and not their components, were asked to send."""
        self._start_over()

    def _start_over(self) -> None:
        self.nodes: set[NodeId] = set()
        """The nodes that deliver payloads."""
        self.arrivals: dict[int, str] = {}
        """The label of the payload that each receipt has been the first to bring to its node."""
        self.held: dict[int, str] = {}
        """The same, but only if the node hasn't delivered the payload in that step."""
        self.receipts: dict[int, DeliverEvent] = {}
        """For a delivery that is no duplicate, the event that first brought it to the node."""
        self.requests: dict[int, AnyEvent] = {}
        """For a delivery, the request with which its sender asked the same layer to send it."""
        self.by_step: dict[int, list[Handover]] = defaultdict(list)
        """The top layer's deliveries in each step."""
        self._matched = 0
        self._payloads: dict[Hashable, str] = {}
        self._broadcasts: dict[Hashable, list[_Broadcast]] = defaultdict(list)
        self._knowing: dict[Hashable, set[NodeId | None]] = {}
        """For each requested content, the nodes that have had it, and so can have passed it on."""
        self._requested_in: dict[int | None, list[Hashable]] = defaultdict(list)
        self._carriers: dict[Hashable, Hashable] = {}
        """For the content of a message that carries a number as its payload, that number's key."""
        self._received: dict[NodeId | None, dict[Hashable, dict[int, DeliverEvent]]] = {}
        """For each node and content, the first receipt of each of that content's broadcasts."""
        self._delivered: dict[tuple[NodeId | None, str, Hashable], set[int]] = defaultdict(set)
        self._delivery_counts: Counter[tuple[NodeId | None, Hashable]] = Counter()
        self._asked: dict[tuple[NodeId | None, str, Hashable], AnyEvent] = {}
        self._labels: dict[NodeId | None, list[str]] = defaultdict(list)
        self._waiting: dict[NodeId | None, dict[tuple[Hashable, int], int]] = defaultdict(dict)
        self._states: dict[NodeId | None, list[tuple[int, int, list[str]]]] = defaultdict(list)

    def after(self, node: NodeId, seq: int, most: int) -> tuple[list[str], list[str]]:
        """Return the labels of a node's `most` latest deliveries, and of all it only received."""
        states = self._states[node]
        position = bisect_right(states, seq, key=itemgetter(0))
        _, count, held = states[position - 1] if position else (0, 0, [])
        return self._labels[node][max(0, count - most) : count], held

    def held_since(self, delivery: Handover) -> DeliverEvent | None:
        """Return the receipt of a delivery's payload, if that was in an earlier step."""
        receipt = self.receipts.get(delivery.event.seq)
        return receipt if receipt and receipt.seq != delivery.event.cause else None

    def payload_in(self, message: Any) -> str | None:
        """Return the label of the payload that a message carries, if it is known to be one."""
        keys = _keys_in(message) if self._payloads else ()
        return next((self._payloads[key] for key in keys if key in self._payloads), None)

    def can_continue(self, trace: Trace) -> bool:
        """Whether the trace still starts with the events that have been read."""
        return trace.events[self._count - 1 : self._count] == [self._latest] or not self._count

    def follow(self, trace: Trace) -> None:
        """Read the new events. What they show to be a payload counts for all of them."""
        events = trace.events[self._count :]
        new = list(filter(None, (handover_of(event) for event in events if event.kind == "note")))
        for handover in new:
            self._rank(handover)
        top = min(self._ranks, key=lambda layer: self._ranks[layer], default=None)
        if top != self.top:
            self.top, new = top, list(self.handovers.values())
            self._start_over()
        for handover in new:
            self._survey(handover)
        if events:
            self._count, self._latest = self._count + len(events), events[-1]
            kinds = {type(node) for node in trace.nodes if node.id in self.nodes}
            self.nodes.update(n.id for n in trace.nodes if type(n) in kinds or self._is_stack(n))
        if self.handovers:
            for event in trace.events[self._matched : self._count]:
                self._match(event)
            self._matched = self._count

    def _rank(self, handover: Handover) -> None:
        """Consider a layer for the top. Of two side by side, the higher one delivers later."""
        self.handovers[handover.event.seq] = handover
        layer, wrapped = handover.layer, handover.wrapped
        if not handover.is_up:
            self._requested.update([handover.key] if wrapped and not layer else [])
        elif layer in ("", NOTED) or self._may_be_final(handover):
            depth = {NOTED: -1, "": 0}.get(layer, 1 + layer.count("."))
            self._ranks.setdefault(layer, (depth, not wrapped, -len(self._ranks)))

    def _may_be_final(self, indication: Handover) -> bool:
        """Whether a component's indication may be meant for the application."""
        if not self._requested:
            return len(indication.wrapped) < 2
        return len(indication.wrapped) == 1 and indication.key in self._requested

    def _survey(self, handover: Handover) -> None:
        """Find out which contents are payloads, as opposed to the layers' own messages."""
        node = handover.event.node or ""
        layers = (self.top,) if handover.is_up else (self.top, "")
        if not handover.wrapped or handover.layer not in layers:
            return
        self._payloads[handover.key] = handover.label
        if handover.is_up:
            self.nodes.add(node)

    def _match(self, event: AnyEvent) -> None:
        if event.kind == "deliver" and event.data["src"] != WORLD:
            self._receive(event)
        elif event.kind == "send":
            self._mark(event)
        elif event.kind in ("kill", "error"):
            self._waiting[event.node].clear()
            self._received.pop(event.node, None)
            self._keep_state(event.node, event.seq)
        elif (handover := self.handovers.get(event.seq)) and handover.wrapped:
            if handover.is_up:
                self._deliver(handover)
            else:
                self._asked[event.node, handover.layer, canonical_key(handover.wrapped[0])] = event
                if not handover.layer:
                    self._broadcasts[handover.key].append(_Broadcast(event.node, set()))
                    self._requested_in[event.cause].append(handover.key)
                    self._knowing.setdefault(handover.key, set()).add(event.node)

    def _mark(self, event: SendEvent) -> None:
        """Note what a message looks like, if it is sent in the step that requests its payload."""
        message = event.data["msg"]
        for key in self._requested_in.get(event.cause, ()):
            if key in map(canonical_key, parts_of(message)):
                self._broadcasts[key][-1].marks.update(keys := _keys_in(message))
                if key not in keys:
                    self._carriers[canonical_key(layers_of(message)[-1])] = key

    def _receive(self, event: DeliverEvent) -> None:
        node, keys = event.node, _keys_in(event.data["msg"])
        for key in [*keys, *(self._carriers[key] for key in keys if key in self._carriers)]:
            if (knowing := self._knowing.get(key)) is not None:
                if event.data["src"] not in knowing:  # an equal value, such as a tag or a name
                    continue
                knowing.add(node)
            overlaps = [
                len(each.marks.intersection(keys)) for each in self._broadcasts.get(key, ())
            ]
            number = overlaps.index(max(overlaps)) if overlaps else 0
            receipts = self._received.setdefault(node, {}).setdefault(key, {})
            if number in receipts:
                continue
            receipts[number] = event
            is_new = len(receipts) > self._delivery_counts[node, key]
            if is_new and key in self._payloads and node in self.nodes:
                self.arrivals[event.seq] = self.held[event.seq] = self._payloads[key]
                self._waiting[node][key, number] = event.seq
                self._keep_state(node, event.seq)

    def _deliver(self, delivery: Handover) -> None:
        event, layer, key = delivery.event, delivery.layer, delivery.key
        node, step = event.node, event.cause or 0
        senders = [value for value in fields_of(delivery.message).values() if type(value) is str]
        if (number := self._broadcast_number(delivery, senders)) is not None:
            self._delivered[node, layer, key].add(number)
            self.receipts[event.seq] = self._received[node][key][number]
        for sender in senders:
            if request := self._asked.get((sender, layer, canonical_key(delivery.wrapped[0]))):
                self.requests[event.seq] = request
        if layer == self.top:
            self._delivery_counts[node, key] += 1
            waiting = self._waiting[node]
            if number is not None and waiting.pop((key, number), None) == step:
                del self.held[step]
                for other, _ in (item for item, seq in waiting.items() if seq == step):
                    self.held[step] = self._payloads[other]
            self.by_step[step].append(delivery)
            self._labels[node].append(delivery.label)
            self._keep_state(node, step)

    def _broadcast_number(self, delivery: Handover, senders: list[str]) -> int | None:
        """Return which of its content's broadcasts a delivery is, or None if none is waiting."""
        node, key = delivery.event.node, delivery.key
        if delivery.layer == self.top:
            waiting = {number for other, number in self._waiting[node] if other == key}
        else:
            received = self._received.get(node, {}).get(key, {})
            waiting = received.keys() - self._delivered[node, delivery.layer, key]
        named = {
            n for n, each in enumerate(self._broadcasts.get(key, ())) if each.sender in senders
        }
        return min(waiting & named or waiting, default=None)

    def _keep_state(self, node: NodeId | None, seq: int) -> None:
        held = [self._payloads[key] for key, _ in self._waiting[node]]
        self._states[node].append((seq, len(self._labels[node]), held))

    def _is_stack(self, node: Node) -> bool:
        """Whether a node has layers that will deliver, so that views make room for that."""
        # Consensus may have a broadcast layer too, but it is never asked to send a payload.
        classes = classes_in(type(node)) if self._requested else [type(node)]
        return any(hasattr(cls, "on_broadcast") for cls in classes) and any(components_of(node))


def _keys_in(message: Any) -> dict[Hashable, None]:
    """Return the keys of a message's parts, in order. A number counts only as a layer's content."""
    parts = list(parts_of(message))
    wrapped = {id(inner) for part in parts for inner in layers_of(part)[1:]}
    return dict.fromkeys(canonical_key(p) for p in parts if is_distinctive(p) or id(p) in wrapped)


_followed: WeakKeyDictionary[Trace, Deliveries] = WeakKeyDictionary()
_lock = RLock()


def deliveries_in(trace: Trace) -> Deliveries:
    """Return the deliveries of a trace, which may be growing. Only its new events are read."""
    with _lock:
        if trace not in _followed or not _followed[trace].can_continue(trace):
            _followed[trace] = Deliveries()
        _followed[trace].follow(trace)
        return _followed[trace]
