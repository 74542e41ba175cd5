"""Deposes one leader after another, each at a critical moment.

Most safety bugs in consensus protocols need a leader that is interrupted halfway: right after its
election, after its first append, or after its first commit. Figure 8 of the Raft paper needs three
such interruptions in a row. Each run favors a few moments and a few attacks (Groce et al., "Swarm
Testing", 2012), which makes such repetitions likely.
"""

from collections.abc import Callable, Sequence
from random import Random
from typing import TypeAlias

from clusterlab.core.faults import Pause, Resume
from clusterlab.core.node import NodeId
from clusterlab.fuzz.guided.adversary import Adversary, Plan, Wait, links_between
from clusterlab.fuzz.guided.observer import ObservedStep, SentMessage

ELECTION_WAIT_MS = 500
"""How long to wait for a new leader before trying a different partition."""
EVENT_WAIT_MS = 300
"""How long to wait for any other event."""

Tactic: TypeAlias = Callable[[NodeId], Plan]


class LeaderAttacks:
    """A plan that repeatedly waits for a leader, waits for a moment, and attacks."""

    def __init__(self, adversary: Adversary, random: Random) -> None:
        self._adversary = adversary
        self._random = random
        self._servers = adversary.sim.servers
        self._clients = adversary.sim.clients
        self._minority_size = (len(self._servers) - 1) // 2
        self._deposed: list[NodeId] = []
        self._last_step: ObservedStep | None = None
        self._election: ObservedStep | None = None
        self.draw_weights()

    def draw_weights(self) -> None:
        """Choose how often each moment and each attack is used from now on."""
        has_clients, may_block = bool(self._clients), self._adversary.may_block
        self._draw_timing = self._weighted(
            (self._immediately, 3),
            (self._after_steps, 2),
            (self._after_request, 2 * has_clients),
            (self._after_reply, 3 * has_clients),
            (self._after_delay, 2),
        )
        self._draw_attack = self._weighted(
            (self._crash, 2),
            (self._reboot, 1),
            (self._pause, 0.5),
            (self._start_competing_elections, 2),
            (self._isolate, 4 * may_block),
            (self._replicate_partially, 3 * may_block),
            (self._separate_one_follower, 1.5 * may_block),
            (self._isolate_minority, 1.5 * may_block),
            (self._reelect, 2 * may_block),
            (self._replay_old_messages, 2 * may_block),
            (self._delay_client, 1.5 * may_block * has_clients),
            (self._create_log_gap, 1.5 * may_block * has_clients),
            (self._drop_replies, 1.5 * may_block * has_clients),
        )
        self._forced_election_chance = self._random.choice((0.0, 0.7, 1.0, 1.0))
        self._reelection_chance = self._random.choice((0.0, 0.5, 0.9))
        self._grace_period_ms = self._random.choice((0, 0, 0, 0, 0, 1_500))
        self._heal_chance = self._random.choice((0.0, 0.3, 0.7))

    def _weighted(self, *options: tuple[Tactic, float]) -> Callable[[], Tactic]:
        tactics = [tactic for tactic, _ in options]
        weights = [weight * self._random.random() ** 3 for _, weight in options]
        return lambda: self._random.choices(tactics, weights)[0]

    def plan(self) -> Plan:
        """Attack until the fault phase ends."""
        observer, attacked = self._adversary.observer, None
        while True:
            elected = None
            if observer.leader in (None, attacked):
                elected = yield Wait(ELECTION_WAIT_MS, lambda step: step.wins_election)
                if elected is None:
                    self._reconnect()
            leader = observer.leader or self._random.choice(self._servers)
            self._last_step = None
            self._election = elected
            if self._chance(self._heal_chance):
                self._reconnect()
            if self._grace_period_ms:  # some bugs need a leader that lasts
                yield Wait(self._random.uniform(0, self._grace_period_ms))
            timing = self._draw_timing()
            yield from timing(leader)
            if timing == self._after_reply and self._last_step is None:
                yield from self._wait_for_progress()
            attacked = leader = observer.leader or leader
            attack = self._draw_attack()
            yield from attack(leader)
            self._deposed.append(leader)
            if attack in (
                self._isolate_minority,
                self._start_competing_elections,
                self._drop_replies,
            ):
                attacked = None

    # --- moments ---

    def _immediately(self, _: NodeId) -> Plan:
        yield Wait(0)

    def _after_steps(self, leader: NodeId) -> Plan:
        for _ in range(1 + int(self._random.expovariate(0.4))):
            self._last_step = yield Wait(EVENT_WAIT_MS, lambda step: step.node == leader)

    def _after_request(self, leader: NodeId) -> Plan:
        yield Wait(EVENT_WAIT_MS, lambda step: step.node == leader and step.src in self._clients)

    def _after_reply(self, leader: NodeId) -> Plan:
        self._last_step = yield Wait(
            EVENT_WAIT_MS, lambda step: step.node == leader and step.replies_to_client
        )

    def _after_delay(self, leader: NodeId) -> Plan:
        yield Wait(self._random.uniform(30, EVENT_WAIT_MS))
        if self._clients:
            yield from self._random.choice((self._after_request, self._after_reply))(leader)

    # --- attacks ---

    def _isolate(self, leader: NodeId) -> Plan:
        """Put the leader in a minority. Clients can end up on either side, or reach both."""
        side = [leader, *self._sample(self._others(leader), 0, self._minority_size - 1)]
        self._partition(side)
        yield from self._choose_successor(self._others(*side))

    def _replicate_partially(self, leader: NodeId) -> Plan:
        """Let the leader's entries reach some servers without being committed, then isolate it."""
        others = self._others(leader)
        receivers = self._sample(others, 0, max(1, self._minority_size))
        blocked = links_between([leader], [name for name in others if name not in receivers])
        if len(receivers) >= self._minority_size:
            blocked |= {(name, leader) for name in receivers}
        self._reconnect()
        self._adversary.block(blocked)
        yield Wait(self._random.choice((20, 60, 150)))
        yield from self._isolate(leader)

    def _create_log_gap(self, leader: NodeId) -> Plan:
        """Lose everything that the leader sends for one request, but not for the next one."""
        self._reconnect()
        step = yield Wait(
            EVENT_WAIT_MS, lambda step: step.node == leader and step.src in self._clients
        )
        for message in step.sent if step is not None else ():
            self._adversary.drop(message)
        yield from self._after_request(leader)
        yield Wait(self._random.uniform(5, 20))
        yield from self._isolate(leader)

    def _drop_replies(self, leader: NodeId) -> Plan:
        """Lose the replies to this leader and maybe the next, so that clients have to retry."""
        self._reconnect()
        self._adversary.block((name, leader) for name in self._others(leader))
        yield Wait(self._random.uniform(50, EVENT_WAIT_MS))
        if self._chance(0.7):
            yield from self._isolate(leader)
            elected = yield Wait(ELECTION_WAIT_MS, lambda step: step.wins_election)
            leader = leader if elected is None else elected.node
            self._adversary.block((name, leader) for name in self._others(leader))
            yield Wait(self._random.uniform(50, ELECTION_WAIT_MS))
        self._reconnect()
        if self._chance(0.6):  # the first answers get lost too
            self._adversary.block((leader, client) for client in self._clients)
            yield from self._after_reply(leader)
            yield Wait(30)
            self._reconnect()
        yield Wait(self._random.uniform(50, EVENT_WAIT_MS))

    def _crash(self, leader: NodeId) -> Plan:
        """Crash the leader, and lose some of the messages that it has just sent."""
        self._reconnect()
        self._adversary.block((leader, name) for name in self._sample(self._others(leader), 0))
        if not self._adversary.crash(leader):
            self._partition([leader])
        yield from self._choose_successor(self._others(leader))

    def _reboot(self, leader: NodeId) -> Plan:
        """Restart the leader and other servers at once, so that only their disks survive."""
        if self._chance(0.5):
            self._partition(self._sample(self._servers, 0, self._minority_size))
        for name in (leader, *self._sample(self._others(leader), 0)):
            self._adversary.reboot(name)
        yield from self._choose_successor(self._servers)

    def _delay_client(self, leader: NodeId) -> Plan:
        """Make a client send its next request to this leader after another one has taken over."""
        step = self._last_step
        if step is None or not step.replies_to_client:
            step = yield Wait(
                EVENT_WAIT_MS, lambda step: step.node == leader and step.replies_to_client
            )
        sent = step.sent if step is not None else []
        held = [
            message
            for message in sent
            if message.dst in self._clients and self._adversary.hold(message)
        ]
        stranded = [message.dst for message in held]
        side = [leader, *self._sample(self._others(leader), 0, self._minority_size - 1)]
        self._reconnect()
        self._adversary.block(links_between(side, [*self._others(*side), *self._clients]))
        self._adversary.block(links_between(stranded, self._servers))
        yield from self._choose_successor(self._others(*side))
        yield from self._wait_for_replies(leader)
        self._adversary.unblock(links_between(stranded, [leader]))
        yield from self._adversary.release(held)
        yield Wait(self._random.uniform(50, 200))

    def _pause(self, leader: NodeId) -> Plan:
        """Pause the leader until another one has served some clients."""
        self._reconnect()
        self._adversary.inject(Pause(leader))
        yield from self._choose_successor(self._others(leader))
        yield from self._wait_for_replies(leader)
        if self._chance(0.5):
            self._partition([leader])
        self._adversary.inject(Resume(leader))

    def _start_competing_elections(self, leader: NodeId) -> Plan:
        """Make two servers that can't reach each other ask the same voters at the same time."""
        if len(self._servers) < 3:
            return
        self._reconnect()
        self._adversary.reboot(leader)
        first, second, *voters = self._random.sample(self._servers, len(self._servers))
        exclusive_voters = self._random.choice((0, (len(voters) - 1) // 2))
        blocked = links_between(
            [first, *voters[:exclusive_voters]],
            [second, *voters[exclusive_voters : 2 * exclusive_voters]],
        )
        self._adversary.block(blocked)
        should_duplicate = self._chance(0.3)
        requests: dict[NodeId, list[SentMessage]] = {}
        for name in (first, second):
            self._adversary.start(self._adversary.force_timeout(name))
        while len(requests) < 2:
            step = yield Wait(
                EVENT_WAIT_MS,
                lambda step: step.starts_election and step.node in {first, second} - {*requests},
            )
            if step is None:
                break
            sent = [message for message in step.sent if message.dst in voters]
            if should_duplicate:
                sent += filter(None, [self._adversary.duplicate(message) for message in sent])
            requests[step.node] = [message for message in sent if self._adversary.hold(message)]
        yield Wait(20)
        should_reboot = self._chance(0.6)
        for name in self._random.sample(sorted(requests), len(requests)):
            yield from self._adversary.release(
                message for message in requests[name] if (name, message.dst) not in blocked
            )
            for voter in voters[2 * exclusive_voters :] if should_reboot else ():
                self._adversary.reboot(voter)
            yield Wait(self._random.choice((0, 0, 0, 20, 50)))
        yield Wait(self._random.choice((30, 150, EVENT_WAIT_MS)))

    def _separate_one_follower(self, leader: NodeId) -> Plan:
        """Separate one server from the leader only, so that both can reach the others."""
        challenger = self._random.choice(self._others(leader) or [leader])
        self._reconnect()
        self._adversary.block(links_between([leader], [challenger]))
        yield from self._choose_successor([challenger])

    def _isolate_minority(self, leader: NodeId) -> Plan:
        """Cut off a minority, so that it falls behind and the leader has no vote to spare."""
        behind = self._sample(self._others(leader), self._minority_size, self._minority_size)
        self._reconnect()
        self._adversary.block(links_between(behind, self._others(*behind)))
        yield Wait(self._random.uniform(30, 2 * EVENT_WAIT_MS))
        self._deposed += behind[:1]

    def _replay_old_messages(self, leader: NodeId) -> Plan:
        """Isolate the leader, and let copies of its older messages arrive after the newer ones."""
        self._reconnect()
        peers, copies = self._others(leader), []
        step = self._election
        for _ in range(self._random.randint(1, 6)):
            for message in step.sent if step is not None else ():
                copy = self._adversary.duplicate(message) if message.dst in peers else None
                if copy is not None and self._adversary.hold(copy):
                    copies.append(copy)
            step = yield Wait(EVENT_WAIT_MS, lambda step: step.node == leader and bool(step.sent))
        for _ in range(self._random.randint(1, 3) if self._clients else 0):
            yield from self._after_reply(leader)
        self._partition([leader])
        yield from self._adversary.release(reversed(copies))
        yield from self._choose_successor(peers)

    def _reelect(self, leader: NodeId) -> Plan:
        """Depose and reelect the leader, and then confront it with replies from its earlier term.

        Its uncommitted entries are overwritten in between, so anything that it remembers about
        them is now wrong. It is then left one server short of a majority.
        """
        same_side = self._sample(
            self._others(leader), self._minority_size - 1, self._minority_size - 1
        )
        reachable = same_side or self._sample(self._others(leader), 1, 1)
        self._reconnect()
        self._adversary.block(links_between([leader], self._others(*reachable)))
        replies: list[SentMessage] = []
        yield from self._collect_replies(leader, reachable, replies, deliver=bool(same_side))
        client_links = links_between(self._clients if self._chance(0.7) else (), self._servers)
        side = [leader, *same_side]
        self._adversary.block_only(links_between(side, self._others(*side)) | client_links)
        self._adversary.start(
            self._force_election(self._random.choice(self._others(*side) or side))
        )
        elected = yield Wait(ELECTION_WAIT_MS, lambda step: step.wins_election)
        self._adversary.block_only(client_links)
        yield Wait(self._random.uniform(60, 120))
        for _ in self._servers:  # where leaders take turns, the others must go first
            if elected is None or elected.node == leader:
                break
            self._adversary.block_only(links_between([elected.node], self._servers) | client_links)
            self._adversary.start(self._force_election(leader))
            elected = yield Wait(ELECTION_WAIT_MS, lambda step: step.wins_election)
        yield Wait(self._random.choice((0, 16, 16, 50)))
        side = [
            leader,
            *self._sample(self._others(leader, *reachable), len(same_side), len(same_side)),
        ]
        self._adversary.block_only(links_between(side, self._others(*side)))
        for _ in range(self._random.randint(0, 2)):
            yield from self._after_request(leader)
        yield from self._adversary.release(replies)
        yield from self._after_reply(leader)
        yield from self._choose_successor(self._others(*side))

    # --- building blocks ---

    def _wait_for_progress(self) -> Plan:
        """Stop attacking a leader that serves nobody, since another election could hide a stall."""
        if self._chance(0.7):
            self._reconnect()
            yield Wait(test=lambda step: step.replies_to_client)

    def _collect_replies(
        self,
        leader: NodeId,
        senders: Sequence[NodeId],
        replies: list[SentMessage],
        *,
        deliver: bool,
    ) -> Plan:
        """For a while, hold the replies to the leader or, with `deliver`, copies of them."""
        end_ms = self._adversary.sim.now_ms + self._random.uniform(80, 200)
        while step := (
            yield Wait(end_ms - self._adversary.sim.now_ms, lambda step: step.node in senders)
        ):
            for reply in (message for message in step.sent if message.dst == leader):
                held = self._adversary.duplicate(reply) if deliver else reply
                if held is not None and self._adversary.hold(held):
                    replies.append(held)

    def _choose_successor(self, candidates: Sequence[NodeId]) -> Plan:
        """Make one server time out early. Former leaders are favored, since their logs differ."""
        former = [name for name in self._deposed[-2:] if name in candidates]
        if candidates and self._chance(self._forced_election_chance):
            favored = former if former and self._chance(self._reelection_chance) else candidates
            self._adversary.start(self._force_election(self._random.choice(favored)))
        yield Wait(0)

    def _force_election(self, name: NodeId) -> Plan:
        """Hurry a server again if it loses, as it does when its epoch is out of date."""
        for _ in range(3):
            yield from self._adversary.force_timeout(name)
            if (yield Wait(50, lambda step: step.wins_election)):
                return

    def _wait_for_replies(self, old_leader: NodeId) -> Plan:
        for _ in range(self._random.randint(2, 6)):
            if not (
                yield Wait(
                    ELECTION_WAIT_MS,
                    lambda step: step.replies_to_client and step.node != old_leader,
                )
            ):
                return

    def _partition(self, side: Sequence[NodeId]) -> None:
        """Replace all earlier faults with a partition between `side` and the other servers."""
        others = self._others(*side)
        blocked = links_between(side, others)
        for client in self._clients if side and self._chance(0.3) else ():
            blocked |= links_between([client], self._random.choice((side, others)))
        self._adversary.block_only(blocked)
        self._adversary.restart(*self._servers)

    def _reconnect(self) -> None:
        self._partition([])

    def _others(self, *excluded: NodeId) -> list[NodeId]:
        return [name for name in self._servers if name not in excluded]

    def _sample(
        self, names: Sequence[NodeId], count_min: int, count_max: int | None = None
    ) -> list[NodeId]:
        count_max = len(names) if count_max is None else max(0, count_min, count_max)
        return self._random.sample(
            names, min(len(names), self._random.randint(max(0, count_min), count_max))
        )

    def _chance(self, probability: float) -> bool:
        return self._random.random() < probability
