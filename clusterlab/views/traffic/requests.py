"""Follows requests through the events of a trace, without knowing the protocol.

A message says which request it carries or answers with a `draw.Request`. Everything else follows
from the events:

- A user's request begins in a step that invokes an operation, and ends when the operation returns.
- A node that sends an attempt on in the step that received it only routes it. Any other node holds
  the attempt until it answers.
- A request that a node makes while it handles another one works for the same user's request.
- A response is in time if the user's request succeeds in the step that receives it.

A message whose `health_check_role` is "asks" or "passes" is a health check or its reply.
"""

from bisect import insort
from collections import Counter, deque
from collections.abc import Hashable, Iterable, Iterator, Mapping
from dataclasses import dataclass, field
from itertools import count, islice
from operator import itemgetter
from typing import Literal, NamedTuple, TypeAlias

from clusterlab.core.display.draw import Queue, Request
from clusterlab.core.display.words import truncate
from clusterlab.core.message import Message
from clusterlab.core.node import NodeId
from clusterlab.core.trace_events import AnyEvent
from clusterlab.views.traffic.samples import Change, Tracker

Fate: TypeAlias = Literal["good", "late", "dropped"]

HEALTH_AFTER = {"kill": "dead", "error": "dead", "pause": "paused", "resume": "up", "restart": "up"}
RECENT_REQUESTS = 5
"""How many finished requests `calls_per_request` looks at."""
LABEL_CHARS_MAX = 24


class RequestId(NamedTuple):
    """Identifies a request, whether a user or a tier made it."""

    client: NodeId
    number: Hashable


class AttemptKey(NamedTuple):
    """Identifies one attempt of a request."""

    client: NodeId
    number: Hashable
    attempt: int

    @property
    def request_id(self) -> RequestId:
        """The request that this is an attempt of."""
        return RequestId(self.client, self.number)


@dataclass(eq=False)
class UserRequest:
    """A request of a user, with all the attempts that it has caused in any tier."""

    client: NodeId
    began_ms: float
    is_over: bool = False
    attempts: list[Attempt] = field(default_factory=list)
    ids: set[RequestId] = field(default_factory=set)
    """The ID of this request, and of those that tiers made for it."""
    calls: Counter[NodeId] = field(default_factory=Counter)
    """How many attempts were sent to each node."""


@dataclass(eq=False)
class Attempt:
    """One attempt, which is drawn as one dot."""

    id: int
    key: AttemptKey
    sent_ms: float
    request: UserRequest | None
    """None if the attempt can't be attributed to a user's request."""
    path: list[NodeId]
    """The nodes that it has passed since it was last held. The last one is where it is."""
    is_retry: bool
    is_served: bool = False
    has_children: bool = False
    """Whether a node has made requests of its own in order to answer this attempt."""
    arrived_ms: float = 0.0

    @property
    def location(self) -> NodeId:
        """The node that holds the attempt, or that it was last sent to."""
        return self.path[-1]

    @property
    def is_from_user(self) -> bool:
        """Whether a user sent this attempt, as opposed to a tier."""
        return self.request is not None and self.request.client == self.key.client


@dataclass
class _Step:
    """What is known about a node's step while its effects are being read."""

    node: NodeId
    received: Request | None = None
    """What the delivered message declares, if the step handles a message."""
    trigger: Attempt | None = None
    """The attempt that the delivered message carries or answers."""
    invoked: UserRequest | None = None
    """The user's request that begins in this step."""
    is_trigger_sent_on: bool = False
    """Whether the node has already routed or answered the trigger."""
    has_succeeded: bool = False
    """Whether an operation has returned successfully."""


def request_in(value: object) -> Request | None:
    """Return the request that a message carries or answers, or None if it declares none."""
    drawing = getattr(value, "drawing", None)
    declared = drawing() if callable(drawing) else None
    return declared if isinstance(declared, Request) else None


def _key_of(request: Request) -> AttemptKey:
    return AttemptKey(request.client, request.number, request.attempt)


def _group_by_step(events: Iterable[AnyEvent]) -> Iterator[list[AnyEvent]]:
    """Group each event with the effects of the step that it begins."""
    group: list[AnyEvent] = []
    for event in events:
        if group and not _is_effect_of(event, group[0]):
            yield group
            group = []
        group.append(event)
    if group:
        yield group


def _is_effect_of(event: AnyEvent, first: AnyEvent) -> bool:
    if event.kind in ("start", "drop", "error", "kill"):
        return False
    return event.cause == first.seq and event.node == first.node


class RequestTracker(Tracker):
    """Where each attempt is, and what has become of the others."""

    def __init__(self, nodes: Iterable[NodeId]) -> None:
        super().__init__(nodes)
        self.held: dict[NodeId, dict[AttemptKey, Attempt]] = {node: {} for node in self.health}
        """The attempts at each node, oldest first."""
        self.labels = dict.fromkeys(self.held, "")
        self._open_requests: dict[RequestId, UserRequest] = {}
        self._in_flight: dict[int | None, Attempt] = {}  # by the seq of the send event
        self._recent_calls: deque[Counter[NodeId]] = deque(maxlen=RECENT_REQUESTS)
        self._freed_ms: dict[NodeId, float] = {}
        """For each node with a queue, the last time at which it could have begun a waiting job."""
        self._attempt_ids = count()
        self._now_ms = 0.0

    @property
    def backlog(self) -> int:
        """How many attempts or requests are unfinished, whichever is more."""
        return max(len(self._open_requests), sum(map(len, self.held.values())))

    def queue_lengths(self) -> dict[NodeId, int]:
        """Return how many attempts are waiting or being served at each node."""
        return {node: len(held) for node, held in self.held.items()}

    def calls_per_request(self) -> dict[NodeId, float]:
        """Return how many attempts each node got, on average, for the latest requests."""
        calls = sum(self._recent_calls, Counter[NodeId]())
        return {node: number / len(self._recent_calls) for node, number in calls.items()}

    def add(self, events: Iterable[AnyEvent]) -> None:
        """Follow the requests through more events. The events must be whole steps."""
        for first, *effects in _group_by_step(events):
            self._now_ms = first.at_ms
            if first.node is None:
                continue
            if first.kind in HEALTH_AFTER:
                self._set_health(first.node, HEALTH_AFTER[first.kind])
            elif first.kind == "drop":
                self._read_drop(first.node, first.cause, request_in(first.data["msg"]))
            else:
                self._read_step(first.node, first, effects)

    def read_queues(self, node: NodeId, queues: list[Queue], now_ms: float) -> None:
        """Learn from a node's figures which of its attempts it is serving."""
        self._now_ms = now_ms
        held = self.held[node]
        if not queues or self.health[node] != "up":
            return
        is_idle = not any(queue.busy or queue.waiting for queue in queues)
        if is_idle:
            for attempt in list(held.values()):
                if not attempt.has_children:  # the node has forgotten it without an answer
                    self._discard(node, attempt)
        for queue in queues:
            # A queue that only counts its jobs is assumed to serve the oldest attempts.
            busy = queue.busy
            served_keys = islice(held, busy) if isinstance(busy, int) else _keys_in(busy)
            for key in served_keys:
                if key in held:
                    self._serve(node, held[key])
        self._freed_ms[node] = now_ms

    def snapshot(self, now_ms: float) -> list[Change]:
        """Return the changes that lead from an empty picture to the current one."""
        changes: list[Change] = []
        for node, held in self.held.items():
            changes.append([now_ms, "health", node, self.health[node]])
            changes.append([now_ms, "label", node, self.labels[node]])
            for attempt in held.values():
                changes.append([now_ms, "arrive", *_arrival_details(attempt, [node])])
                if attempt.is_served:
                    changes.append([now_ms, "serve", attempt.id])
        return changes

    # --- reading events ---

    def _read_step(self, node: NodeId, first: AnyEvent, effects: list[AnyEvent]) -> None:
        step = _Step(node)
        if first.kind == "deliver":
            step.received = request_in(first.data["msg"])
        if step.received is not None:
            step.trigger = self._in_flight.pop(first.cause, None)
        if any(effect.kind == "invoke" for effect in effects):
            step.invoked = UserRequest(node, self._now_ms)
        for effect in effects:
            self._read_effect(step, effect)
        self._settle_trigger(step)

    def _read_effect(self, step: _Step, effect: AnyEvent) -> None:
        if effect.kind == "send":
            message = effect.data["msg"]
            dst = effect.data["dst"]
            if sent := request_in(message):
                if attempt := self._attempt_leaving(step, sent):
                    self._send(effect.seq, dst, sent, attempt)
            elif isinstance(message, Message) and message.health_check_role:
                self._add_change("check", message.health_check_role, step.node, dst)
        elif effect.kind == "return":
            if effect.data["outcome"] == "ok":
                step.has_succeeded = True
            if returned := request_in(effect.data.get("operation")) or step.received:
                self._end_request(RequestId(returned.client, returned.number))
        elif effect.kind == "state":
            label = str(effect.data.get("label") or "")
            self._set_label(step.node, truncate(label, LABEL_CHARS_MAX))

    def _attempt_leaving(self, step: _Step, sent: Request) -> Attempt | None:
        """Take the attempt that a sent message is about from its node, or create that attempt.

        Return None for an answer to an attempt that the node doesn't hold.
        """
        key = _key_of(sent)
        trigger = step.trigger
        if trigger is not None and sent == step.received:  # the node only routes it
            step.is_trigger_sent_on = True
            self._release(step.node, key, sent.kind)  # it may have waited while the node was paused
            return trigger
        if sent.kind == "request":
            return self._release(step.node, key) or self._begin_attempt(step, key)
        if trigger is not None and trigger.key == key and not step.is_trigger_sent_on:
            step.is_trigger_sent_on = True
            self._arrive(step.node, trigger)  # the node answers it at once
        return self._release(step.node, key, sent.kind)

    def _settle_trigger(self, step: _Step) -> None:
        """Hold a request that the step didn't send on, or count an answer that has arrived."""
        if step.trigger is None or step.received is None or step.is_trigger_sent_on:
            return
        if step.received.kind == "request":
            self._arrive(step.node, step.trigger)
        elif step.received.kind == "error":
            self._finish(step.trigger, "dropped")
        elif step.has_succeeded:
            self._finish(step.trigger, "good")
        else:
            self._finish(step.trigger, "late")

    def _read_drop(self, node: NodeId, send_seq: int | None, lost: Request | None) -> None:
        if lost is None:
            return
        attempt = self._in_flight.pop(send_seq, None)
        if attempt is None:
            return
        if lost.kind == "request":  # show it traveling to the node where it is lost
            self._arrive(node, attempt)
            self._release(node, _key_of(lost))
        self._finish(attempt, "dropped")

    # --- the life of an attempt ---

    def _begin_attempt(self, step: _Step, key: AttemptKey) -> Attempt:
        """Create an attempt for a known request, a new one, or that of the step's trigger."""
        request_id = key.request_id
        request = self._open_requests.get(request_id) or step.invoked
        is_retry = key.attempt > 1
        if step.trigger is not None:
            request = request or step.trigger.request
            if step.trigger.key.request_id != request_id:
                step.trigger.has_children = True
                is_retry = is_retry or step.trigger.is_retry
        attempt = Attempt(
            id=next(self._attempt_ids),
            key=key,
            sent_ms=self._now_ms,
            request=request,
            path=[step.node],
            is_retry=is_retry,
        )
        if request is not None and not request.is_over:
            self._open_requests[request_id] = request
            request.ids.add(request_id)
            request.attempts.append(attempt)
        if attempt.is_from_user:
            if is_retry:
                self.sample.retries += 1
            else:
                self.sample.sent += 1
        return attempt

    def _send(self, seq: int, dst: NodeId, sent: Request, attempt: Attempt) -> None:
        self._in_flight[seq] = attempt
        if sent.kind != "request":
            return
        self.sample.links[attempt.location, dst] += 1
        if attempt.request is not None:
            attempt.request.calls[dst] += 1
        attempt.path = [*attempt.path, dst]  # a copy, because earlier changes refer to the old list
        if self.health.get(dst) == "paused":
            self._arrive(dst, attempt)  # it waits there, although it hasn't been delivered

    def _arrive(self, node: NodeId, attempt: Attempt) -> None:
        if attempt.key not in self.held[node]:
            self.held[node][attempt.key] = attempt
            attempt.arrived_ms = self._now_ms
            self._add_change("arrive", *_arrival_details(attempt, attempt.path))

    def _serve(self, node: NodeId, attempt: Attempt) -> None:
        """Show an attempt as being served since it arrived or since a slot became free.

        Figures are read only every few ms. Without backdating, a busy server would often look idle.
        """
        if not attempt.is_served:
            attempt.is_served = True
            since_ms = max(attempt.arrived_ms, self._freed_ms.get(node, self._now_ms))
            insort(self.changes, [round(since_ms, 1), "serve", attempt.id], key=itemgetter(0))

    def _release(self, node: NodeId, key: AttemptKey, leaves_as: str = "request") -> Attempt | None:
        """Remove an attempt from a node and return it, or return None if the node doesn't hold it.

        `leaves_as` is a `Request.kind`. A response shows that the node has served the attempt.
        """
        attempt = self.held[node].pop(key, None)
        if attempt is None:
            return None
        has_queue = node in self._freed_ms
        if has_queue and (attempt.is_served or leaves_as == "response"):
            self._serve(node, attempt)
            self._freed_ms[node] = self._now_ms
        attempt.path = [node]
        attempt.is_served = False
        self._add_change("leave", attempt.id)
        return attempt

    def _discard(self, node: NodeId, attempt: Attempt) -> None:
        self._release(node, attempt.key)
        self._finish(attempt, "dropped")

    def _finish(self, attempt: Attempt, fate: Fate) -> None:
        """Count how a user's attempt has ended. Attempts between tiers don't count."""
        if attempt.request is None or not attempt.is_from_user:
            return
        self._add_change("finish", attempt.location, fate, attempt.is_retry)
        self.sample.outcomes[attempt.location, fate] += 1
        latency_ms = self._now_ms - attempt.request.began_ms
        if fate == "good":
            self.sample.good_ms.append(latency_ms)
        elif fate == "late":
            self.sample.late_ms.append(latency_ms)
        else:
            self.sample.dropped += 1

    def _end_request(self, request_id: RequestId) -> None:
        """Close a user's request. Its attempts that nodes still hold are now wasted work."""
        request = self._open_requests.get(request_id)
        if request is None:
            return
        request.is_over = True
        self._recent_calls.append(request.calls)
        for related_id in request.ids:
            self._open_requests.pop(related_id, None)
        for attempt in request.attempts:
            if attempt.key in self.held[attempt.location]:
                self._add_change("abandon", attempt.id)
        request.attempts = []

    # --- nodes ---

    def _set_health(self, node: NodeId, health: str) -> None:
        self.health[node] = health
        self._freed_ms.pop(node, None)
        self._add_change("health", node, health)
        if health == "dead":
            undelivered = set(self._in_flight.values())  # each of these gets a drop event
            for attempt in list(self.held[node].values()):
                if attempt not in undelivered:
                    self._discard(node, attempt)

    def _set_label(self, node: NodeId, label: str) -> None:
        if label != self.labels[node]:
            self.labels[node] = label
            self._add_change("label", node, label)

    def _add_change(self, kind: str, *details: object) -> None:
        self.changes.append([round(self._now_ms, 1), kind, *details])


def _arrival_details(attempt: Attempt, path: list[NodeId]) -> list[object]:
    """Return the details of an "arrive" change, in the order that `js/traffic/flow.js` expects."""
    is_abandoned = attempt.request is not None and attempt.request.is_over
    return [attempt.id, path, round(attempt.sent_ms), attempt.is_retry, is_abandoned]


def _keys_in(items: object) -> Iterator[AttemptKey]:
    """Yield the attempts in a collection, whose items may be tuples such as (sender, request)."""
    if request := request_in(items):
        yield _key_of(request)
    elif isinstance(items, Mapping):
        for item in items.values():
            yield from _keys_in(item)
    elif isinstance(items, list | tuple | set | deque):
        for item in items:
            yield from _keys_in(item)
