"""Targeted faults, which react to the messages and state of a running cluster.

Some windows of vulnerability are too short for a random schedule to hit.

`LeaderIsolation` partitions the leader at critical moments. A protocol is unsafe if a server
forgets, violates or double-counts a vote or a lease. Such bugs show up during the few tens of
milliseconds in which a new candidate is campaigning and the old leader still believes that it
leads. Ongaro (2014, sections 4.2.3 and 6.4.1) describes these situations for Raft,
and Jepsen's nemeses also target the current leader.

`DelayedMessages` delays or duplicates individual messages. Some rare bugs need a message that
arrives after its sender was deposed or its receiver restarted, or a duplicate that arrives long
after the reply (see Yuan et al., "Simple Testing Can Prevent Most Critical Failures", 2014, on the
order of events). Slowing down a whole link seldom triggers these bugs, because one message must be
late while the others are on time. Messages are selected by class, as in "the next TimeoutNow",
because a rare class would hardly ever be in flight at a random moment. Some bugs also require that
the sender has lost contact and moved on, so when a message is released, the links to its sender are
sometimes blocked for a while.

Both classes inject ordinary faults, which are recorded in the run's schedule. The run can therefore
be replayed and shrunk like any other.
"""

from collections.abc import Callable, Generator, Iterable, Iterator, Sequence
from random import Random
from typing import NamedTuple, TypeAlias

from clusterlab.core.faults import (
    DuplicateMessage,
    Fault,
    Heal,
    HoldMessage,
    Kill,
    Link,
    LinkFault,
    Pause,
    ReleaseMessage,
    Restart,
)
from clusterlab.core.node import NodeId
from clusterlab.sim import InFlight
from clusterlab.sim.world import World

ATTACK_INTERVAL_MS = (50, 500)
"""The range of delays between two attacks on the leader."""
WAIT_TIMEOUT_MS = 600
"""The timeout when waiting for a message or an election."""
SHORT_WAIT_MS, SETTLE_MS, LONG_WAIT_MS = (0, 20), (20, 60), (50, 300)
RECENT_EVENTS = 1_000
"""How many recent events to search for messages that the leader received."""

MessageFilter: TypeAlias = Callable[[NodeId, NodeId, str], bool]
"""A predicate on a message's sender, receiver and class name."""


def _highest_epoch(sim: World, names: Sequence[NodeId] = ()) -> int:
    epochs = (sim.status(name).get("epoch", 0) for name in names or sim.servers)
    return max((epoch for epoch in epochs if isinstance(epoch, int)), default=0)


class _Wait(NamedTuple):
    """What a plan is waiting for: a deadline, a matching message or an election."""

    until_ms: float
    matches: MessageFilter | None = None
    since: int = 0
    """Only messages with at least this sequence number can match."""
    epoch: int | None = None
    """If the plan is waiting for an election, the highest epoch of any node when the wait began."""


Plan: TypeAlias = Generator[Fault | _Wait, InFlight | None]


class LeaderIsolation:
    """Repeatedly injects faults around the current leader during a fuzz run.

    Args:
        random: The random number generator.
        sim: The running simulation.
        crashable: The servers that may be crashed, or None for all.
    """

    def __init__(
        self, random: Random, sim: World, crashable: Sequence[NodeId] | None = None
    ) -> None:
        self._crashable = sim.servers if crashable is None else crashable
        self._random = random
        self._sim = sim
        self._next_event = 0
        self._blocked: set[tuple[NodeId, NodeId]] = set()
        self._held: set[int] = set()
        self._wait = _Wait(0.0)
        self._plan = self._plans()
        self._is_exclusive = random.random() < 0.75
        self._has_begun = False

    # --- methods called by the fuzz loop ---

    def is_message_sent(self) -> bool:
        """Return whether the awaited message has been sent since the last call."""
        begin, self._next_event = self._next_event, len(self._sim.trace)
        matches = self._wait.matches
        return matches is not None and any(
            kind == "send" and matches(src, dst, type(m).__name__)
            for _, kind, src, dst, m in self._sim.trace.outline(begin)
        )

    def faults(self) -> Iterator[Fault]:
        """Yield the faults that are due now. Apply each one before requesting the next."""
        while (awaited := self._awaited_message()) or self._is_wait_over():
            step = self._plan.send(awaited)
            while isinstance(step, Fault):
                yield step
                step = next(self._plan)
            self._wait = step

    def conflicts_with(self, fault: Fault) -> bool:
        """Return whether to skip a scheduled fault because it would interfere with the plan."""
        is_disruptive = isinstance(fault, Kill | Pause | LinkFault)
        return is_disruptive and self._is_exclusive and self._has_begun

    def faults_after(self, fault: Fault) -> Iterator[Fault]:
        """If `fault` is a Heal, yield the faults that restore blocked links and held messages."""
        if isinstance(fault, Heal):
            yield from (Link(src, dst, block=True) for src, dst in sorted(self._blocked))
            yield from (HoldMessage(seq) for seq in sorted(self._held))

    def _awaited_message(self) -> InFlight | None:
        matches, since = self._wait.matches, self._wait.since
        if matches is None:
            return None
        candidates = [
            message
            for message in self._sim.in_flight()
            if (message.seq or 0) >= since
            and matches(message.src, message.dst, type(message.msg).__name__)
        ]
        return self._random.choice(candidates) if candidates else None

    def _is_wait_over(self) -> bool:
        until_ms, epoch = self._wait.until_ms, self._wait.epoch
        return self._sim.now_ms >= until_ms or (
            epoch is not None and _highest_epoch(self._sim) > epoch
        )

    # --- attack plans ---

    def _plans(self) -> Plan:
        while True:
            yield self._wait_random_time(ATTACK_INTERVAL_MS)
            leader = self._sim.leader()
            if leader in self._sim.servers:
                if self._is_exclusive and not self._has_begun:
                    yield Heal()
                self._has_begun = True
                if self._sim.clients and self._random.random() < 0.85:
                    # A server that missed a write can't win, and a lone client might only read.
                    connected_client = self._random.choice(self._sim.clients)
                    yield from self._block(
                        leader, [c for c in self._sim.clients if c != connected_client]
                    )
                yield self._wait_random_time(SETTLE_MS)
                plans = (self._restart_voters, self._delay_election_message, self._replay_old_reply)
                yield from self._random.choice(plans)(leader)
                yield from self._unblock()
                yield from (ReleaseMessage(seq) for seq in sorted(self._held))
                self._held.clear()

    def _restart_voters(self, leader: NodeId) -> Plan:
        """Separate one server from the leader, and restart the servers that it asks for votes."""
        candidate = self._random.choice(self._others(leader))
        voters = self._others(leader, candidate)
        yield from self._block(leader, [candidate])
        if (yield self._wait_for_message(lambda src, dst, _: src == candidate and dst in voters)):
            for name in voters:
                if name in self._crashable:
                    yield from (Kill(name), Restart(name))
                yield from self._block(name, self._others(name, candidate))
            yield self._wait_random_time(LONG_WAIT_MS)

    def _delay_election_message(self, leader: NodeId) -> Plan:
        """Isolate the leader until an election starts, and then delay an election message."""
        others = self._others(leader)
        yield from self._block(leader, others)
        epoch = _highest_epoch(self._sim) if self._random.random() < 0.7 else -1
        awaited = yield self._wait_for_message(
            lambda src, dst, _: {src, dst} <= {*others} and _highest_epoch(self._sim, [src]) > epoch
        )
        if awaited is not None:
            yield from self._hold(awaited)
            yield from self._unblock(*((leader, other) for other in others))
            yield from self._block(awaited.src, self._others(awaited.src))
            yield self._wait_random_time(LONG_WAIT_MS)
            yield from self._release(awaited)
            yield self._wait_random_time(LONG_WAIT_MS)

    def _replay_old_reply(self, leader: NodeId) -> Plan:
        """Deliver a duplicate of an old reply to the leader after a new leader has been elected."""
        others = self._others(leader)
        recent = self._sim.trace.outline(max(0, len(self._sim.trace) - RECENT_EVENTS))
        received = {
            type(m).__name__
            for _, kind, dst, src, m in recent
            if kind == "deliver" and dst == leader and src in others
        }
        kind = self._random.choice(sorted(received)) if received else ""
        awaited = yield self._wait_for_message(
            lambda src, dst, name: (dst, name) == (leader, kind) and src in others
        )
        if awaited is not None and awaited.seq is not None:
            yield DuplicateMessage(awaited.seq)
            duplicate = awaited._replace(seq=len(self._sim.trace) - 1)
            yield from self._hold(duplicate)
            yield self._wait_random_time(SHORT_WAIT_MS)
            yield from self._block(leader, others)
            yield _Wait(self._sim.now_ms + WAIT_TIMEOUT_MS, epoch=_highest_epoch(self._sim))
            yield self._wait_random_time(SHORT_WAIT_MS)
            yield from self._release(duplicate)
            yield self._wait_random_time(LONG_WAIT_MS)

    def _others(self, *excluded: NodeId) -> list[NodeId]:
        return [name for name in self._sim.servers if name not in excluded]

    def _wait_random_time(self, range_ms: tuple[int, int]) -> _Wait:
        return _Wait(self._sim.now_ms + self._random.uniform(*range_ms))

    def _wait_for_message(self, matches: MessageFilter) -> _Wait:
        return _Wait(self._sim.now_ms + WAIT_TIMEOUT_MS, matches, since=len(self._sim.trace))

    def _block(self, name: NodeId, others: Iterable[NodeId]) -> Plan:
        new = {pair for other in others for pair in ((name, other), (other, name))}
        self._blocked |= new
        yield from (Link(src, dst, block=True) for src, dst in sorted(new))

    def _unblock(self, *pairs: tuple[NodeId, NodeId]) -> Plan:
        """Heal the links between these pairs of nodes, or all links if no pairs are given."""
        healed = self._blocked & {both for a, b in pairs for both in ((a, b), (b, a))}
        healed = healed if pairs else set(self._blocked)
        self._blocked -= healed
        yield from (Link(src, dst) for src, dst in sorted(healed))

    def _hold(self, message: InFlight) -> Plan:
        assert message.seq is not None
        self._held.add(message.seq)
        yield HoldMessage(message.seq)

    def _release(self, message: InFlight) -> Plan:
        assert message.seq is not None
        self._held.discard(message.seq)
        self._blocked.discard((message.src, message.dst))
        yield Link(message.src, message.dst)
        yield ReleaseMessage(message.seq)


# --- delayed messages ---------------------------------------------------------------------------

POLL_INTERVAL_MS = 10.0
"""How often to check whether held messages are due for release."""
HELD_MAX = 6
HOLD_MS_MIN, HOLD_MS_MAX = 50, 2_000
"""The range from which a message's maximum hold time is chosen."""
RELEASE_DELAY_MS = 300
"""A message that is held until an election is released at most this long afterward."""
BLOCK_SENDER_MS = (50, 300)
"""After a message is released, the links to its sender stay blocked for a time in this range."""


class _HeldMessage(NamedTuple):
    seq: int
    src: NodeId
    epoch: int
    """The highest epoch of any node when the message was held."""
    ends_at_election: bool
    """Whether an election that occurs before `until_ms` causes the message to be released."""
    until_ms: float


class DelayedMessages:
    """Delays or duplicates individual messages during a fuzz run.

    Args:
        random: The random number generator.
        sim: The running simulation.
        every_ms: The average time between delayed messages, in milliseconds.
        feature_messages: Names of message classes that indicate a protocol feature. These are
            picked as often as all other classes combined.
        may_block: Whether the links to the sender of a delayed message may also be blocked.
    """

    def __init__(
        self,
        random: Random,
        sim: World,
        every_ms: float,
        feature_messages: Sequence[str] = (),
        *,
        may_block: bool = True,
    ) -> None:
        self._may_block = may_block
        self._random = random
        self._sim = sim
        self._every_ms = every_ms
        self._next_ms = random.uniform(0, 2 * every_ms)
        self._held: list[_HeldMessage] = []
        self._kinds: set[str] = set()
        self._feature_messages = feature_messages
        self._blocked_until: dict[NodeId, float] = {}
        """For each node whose incoming links are blocked, the time at which the links heal."""
        self._next_event = 0
        self._awaited_kinds: list[str] = []
        """The classes whose next message will be held.

        Those in `feature_messages` come first, and stay in the list until such a message appears.
        """

    def faults(self) -> Iterator[Fault]:
        """Yield the faults that are due now. Apply each one before requesting the next."""
        now, epoch = self._sim.now_ms, _highest_epoch(self._sim)
        for held in list(self._held):
            if held.ends_at_election and epoch > held.epoch:
                release_ms = now + self._random.uniform(0, RELEASE_DELAY_MS)
                updated = held._replace(
                    ends_at_election=False, until_ms=min(held.until_ms, release_ms)
                )
                self._held[self._held.index(held)] = updated
            elif now >= held.until_ms:
                self._held.remove(held)
                yield ReleaseMessage(held.seq)
                may_block = self._may_block and held.src in self._sim.servers
                if self._feature_messages and may_block and self._random.random() < 0.5:
                    self._blocked_until[held.src] = now + self._random.uniform(*BLOCK_SENDER_MS)
                    yield from self._links_to(held.src, block=True)
        for name in [name for name, until_ms in self._blocked_until.items() if now >= until_ms]:
            del self._blocked_until[name]
            yield from self._links_to(name, block=False)
        if now >= self._next_ms:
            self._next_ms = now + self._random.uniform(0, 2 * self._every_ms)
            awaited = [kind for kind in self._awaited_kinds if kind in self._feature_messages]
            drawn = self._draw_kind() if len(self._held) < HELD_MAX else []
            self._awaited_kinds = [*dict.fromkeys((*awaited, *drawn))]
        for kind in list(self._awaited_kinds):
            yield from self._hold_next(kind, now, epoch)

    def faults_after(self, fault: Fault) -> Iterator[Fault]:
        """If `fault` is a Heal, yield the faults that put the held messages on hold again."""
        if isinstance(fault, Heal):
            yield from (HoldMessage(held.seq) for held in self._held)

    def _links_to(self, name: NodeId, *, block: bool) -> Iterator[Fault]:
        others = (other for other in self._sim.servers if other != name)
        return (Link(other, name, block=block) for other in others)

    def _draw_kind(self) -> list[str]:
        """Choose a message class at random, regardless of how often it occurs."""
        new = self._sim.trace.outline(self._next_event)
        self._kinds.update(type(m).__name__ for _, kind, _, _, m in new if kind == "send")
        self._next_event = len(self._sim.trace)
        if self._feature_messages and self._random.random() < 0.5:
            return [self._random.choice(self._feature_messages)]
        return [self._random.choice(sorted(self._kinds))] if self._kinds else []

    def _hold_next(self, kind: str, now: float, epoch: int) -> Iterator[Fault]:
        """If a message of this class is in flight, hold back either the message or a duplicate."""
        candidates = [
            message
            for message in self._sim.in_flight()
            if message.seq is not None and type(message.msg).__name__ == kind
        ]
        if not candidates:
            return
        self._awaited_kinds.remove(kind)
        message = self._random.choice(candidates)
        assert message.seq is not None
        seq = message.seq
        is_request = message.src in self._sim.clients
        if is_request or self._random.random() < 0.5:  # a client would just retry a held request
            yield DuplicateMessage(seq)
            seq = len(self._sim.trace) - 1
        until_ms = now + self._random.uniform(HOLD_MS_MIN, HOLD_MS_MAX)
        self._held.append(
            _HeldMessage(seq, message.src, epoch, self._random.random() < 0.7, until_ms)
        )
        yield HoldMessage(seq)
