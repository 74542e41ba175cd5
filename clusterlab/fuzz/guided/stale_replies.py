"""Answers a restarted server's requests with the replies to requests from before its crash.

A server that numbers its requests in memory uses the same numbers again after a restart, and then
can't tell an old reply from a new one. Random faults hardly ever show this, because the old reply
must arrive just when its number comes up again, and be out of date by then. So this plan keeps
copies of a server's first requests and of their replies, restarts the server, cuts it off, and
answers each new request with the replies to the old request that it most resembles.

A leader is first elected again. Its old requests are delivered after that, because a receiver that
answers with its own, newer epoch makes the reply look current.

The plan knows no protocol. A request is any message to another server, and a reply is whatever the
receiver sends back in the step that handles it.
"""

from collections import Counter
from dataclasses import dataclass, field
from itertools import chain
from math import inf
from random import Random

from clusterlab.core.faults import Skew
from clusterlab.core.node import Message, NodeId
from clusterlab.core.values import equal
from clusterlab.fuzz.guided.adversary import Adversary, Plan, Wait, links_between
from clusterlab.fuzz.guided.observer import ObservedStep, SentMessage

REQUESTS_MAX = 12
"""How many different requests of one class to one receiver are kept."""
ORIGINALS_SHARE = 0.3
"""The share of the messages that are held back if the model rules out duplicates."""
FAVORED_CLOCK_RATE = 3.0
ELECTION_WAIT_MS = 600
FIRST_LIFE_MS = (200, 500)
FIRST_ANSWERS_MS = (50, 200)
ROUND_TRIP_MS = (5, 30)
SILENCE_MS = (300, 700)
"""How long the server hears nothing, so that the others can replace it and change the data."""


@dataclass
class _Exchange:
    """An old request, with the held messages that belong to it."""

    request: SentMessage
    held_request: SentMessage | None
    held_replies: list[SentMessage] = field(default_factory=list)
    is_awaiting_reply: bool = True


class StaleReplies:
    """The plan of a run with a restart seed."""

    def __init__(self, adversary: Adversary, random: Random) -> None:
        self._adversary, self._random = adversary, random
        servers = adversary.sim.servers
        self._server = random.choice([s for s in servers if s in adversary.crashable] or servers)
        self._peers = [name for name in servers if name != self._server]
        self._exchanges: dict[tuple[NodeId, str], list[_Exchange]] = {}
        """The old requests, by their receiver and their class."""
        self._clients: set[NodeId] = set()
        """The clients for which the server has sent requests."""
        self._has_restarted = False

    def plan(self) -> Plan:
        """Collect old messages, restart the server, and then let it hear only those."""
        adversary, random = self._adversary, self._random
        adversary.start(self._collect())
        yield Wait(0)
        yield from self._put_in_charge()
        yield Wait(random.uniform(*FIRST_LIFE_MS))
        self._has_restarted = True
        adversary.reboot(self._server)
        yield from self._put_in_charge()
        # A new leader may have to hear from its followers before it serves anything.
        yield Wait(random.uniform(30, 80))
        yield from self._deliver_old_requests()
        # One client can reach only this server, while the others are free to move on.
        stranded = random.sample(sorted(self._clients), min(1, len(self._clients)))
        adversary.block(links_between([self._server, *stranded], self._peers))
        yield from self._answer(random.uniform(*FIRST_ANSWERS_MS))
        yield Wait(random.uniform(*SILENCE_MS))
        yield from self._answer(inf)

    def _put_in_charge(self) -> Plan:
        """Favor the server in elections until it wins one, or works on a client's request."""
        adversary, sim = self._adversary, self._adversary.sim
        end_ms = sim.now_ms + ELECTION_WAIT_MS
        is_fast = adversary.may_skew and adversary.inject(Skew(self._server, 0, FAVORED_CLOCK_RATE))
        while step := (yield Wait(end_ms - sim.now_ms, lambda step: bool(step.sent))):
            if step.node == self._server:
                if step.wins_election or (step.src in sim.clients and self._requests_in(step)):
                    break
            elif step.starts_election:
                for message in step.sent:
                    adversary.drop(message)
        if is_fast:
            adversary.inject(Skew(self._server))

    def _requests_in(self, step: ObservedStep) -> list[SentMessage]:
        return [m for m in step.sent if m.src == self._server and m.dst in self._peers]

    # --- collecting old messages ---

    def _collect(self) -> Plan:
        """Keep the server's requests until it restarts, and the replies whenever they are sent."""
        while step := (yield Wait(inf, lambda s: bool(s.sent) and self._server in (s.node, s.src))):
            if step.node != self._server:
                self._keep_replies(step)
            elif not self._has_restarted:
                for request in self._requests_in(step):
                    self._keep_request(request)
                    if step.src is not None and step.src in self._adversary.sim.clients:
                        self._clients.add(step.src)

    def _keep_request(self, request: SentMessage) -> None:
        known = self._exchanges.setdefault((request.dst, request.kind), [])
        if len(known) < REQUESTS_MAX and not any(equal(e.request.msg, request.msg) for e in known):
            known.append(_Exchange(request, self._keep(request)))

    def _keep_replies(self, step: ObservedStep) -> None:
        for exchange in self._exchanges.get((step.node, step.kind), ()):
            if exchange.is_awaiting_reply and equal(exchange.request.msg, step.received):
                exchange.is_awaiting_reply = False
                replies = (self._keep(m) for m in step.sent if m.dst == self._server)
                exchange.held_replies += filter(None, replies)

    def _keep(self, message: SentMessage) -> SentMessage | None:
        """Hold back a copy of a message or, if there can be none, sometimes the message itself."""
        kept = self._adversary.duplicate(message)
        if kept is None and self._random.random() < ORIGINALS_SHARE:
            kept = message
        return kept if kept is not None and self._adversary.hold(kept) else None

    # --- delivering them ---

    def _deliver_old_requests(self) -> Plan:
        """Deliver the held requests one at a time, since a plan misses simultaneous steps."""
        for exchange in chain.from_iterable(self._exchanges.values()):
            if exchange.held_request is not None:
                exchange.is_awaiting_reply = True
                yield from self._deliver([exchange.held_request])

    def _answer(self, duration_ms: float) -> Plan:
        """For a while, deliver old replies whenever the server sends a request."""
        adversary, sim = self._adversary, self._adversary.sim
        end_ms = sim.now_ms + duration_ms
        while step := (yield Wait(end_ms - sim.now_ms, lambda s: bool(self._requests_in(s)))):
            replies = [m for request in self._requests_in(step) for m in self._replies_to(request)]
            adversary.start(self._deliver_copies(replies))

    def _deliver_copies(self, replies: list[SentMessage]) -> Plan:
        yield Wait(self._random.uniform(*ROUND_TRIP_MS))
        copies = [self._adversary.duplicate(reply) or reply for reply in replies]
        yield from self._deliver(copies)

    def _deliver(self, messages: list[SentMessage]) -> Plan:
        yield from self._adversary.release(messages)
        yield Wait(0)

    def _replies_to(self, request: SentMessage) -> list[SentMessage]:
        """Return the held replies to the old request that most resembles this one."""
        known = self._exchanges.get((request.dst, request.kind), [])
        shared = [_shared_fields(exchange.request.msg, request.msg) for exchange in known]
        counts = Counter(name for names in shared for name in names)
        # A value that few requests have is more likely to be the number that identifies one.
        scores = [sum(1 / counts[name] for name in names) for names in shared]
        return known[scores.index(max(scores))].held_replies if any(scores) else []


def _shared_fields(old: Message, new: Message) -> list[str]:
    return [name for name in new._field_names if equal(getattr(old, name), getattr(new, name))]
