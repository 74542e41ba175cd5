"""Injects one fault at a delicate moment, and then leaves the cluster alone.

A stall is easy to repair by accident. The next election clears a leader's state, and the next write
carries whatever a lost message didn't. So a quiet run has a single **episode**, such as a follower
catching up, and aims a single fault at it. Half of the episodes take place once the clients are
done. The run then always waits for the liveness properties, and crashes no further server.
"""

from collections import Counter
from collections.abc import Callable, Hashable
from math import inf
from random import Random

from clusterlab.check.model.model import Model
from clusterlab.core.node import WORLD, NodeId
from clusterlab.fuzz.guided.adversary import Adversary, Plan, Wait, links_between
from clusterlab.fuzz.guided.observer import ObservedStep, SentMessage
from clusterlab.protocols.client import BaseClient

ELECTION_WAIT_MS = 600
OPERATION_MS = 30
"""How long to wait instead of an operation if there are no clients."""
AIM_MS = 500
"""How long after the start of an episode its fault may come."""
LATEST_SHARE = 0.9
"""The part of the fault phase after which an episode begins, even if the clients aren't done."""
ROUTINE_SHARE = 0.03
"""A kind of message is routine if it makes up this share of the traffic between servers."""

CASES = (
    ("catch-up", "restart receiver"),
    ("catch-up", "lose each"),
    ("operation", "lose one"),
    ("last request", "crash sender"),
    ("catch-up", "restart receiver"),
    ("deposed leader", "none"),
    ("milestones", "none"),
    ("operation", "crash sender"),
    ("election", "lose each"),
    ("catch-up", "isolate receiver"),
    ("last request", "lose each"),
    ("power cut", "none"),
    ("catch-up", "repeat each"),
    ("operation", "lose each"),
    ("election", "none"),
    ("milestones", "none"),
    ("catch-up", "crash sender"),
    ("last request", "outage"),
    ("deposed leader", "lose each"),
    ("catch-up", "lose one"),
    ("operation", "crash receiver"),
    ("election", "restart receiver"),
    ("catch-up", "delay each"),
    ("operation", "outage"),
    ("catch-up", "outage"),
)
"""The episodes with their faults."""
FIRST_CASES = 4
"""Even a short search tries these, so they take the likeliest form: one hit, at the first step."""


def operation_count(model: Model, case: int | None, random: Random) -> int:
    """Return how many of a model's optional operations a run submits. Each may repair a stall.

    Operations of several kinds, such as membership changes, also matter in combination.
    """
    if case is None or not model.invoke:
        return 0
    is_aimed_at = CASES[case % len(CASES)][0] in ("operation", "milestones")
    if len({type(operation) for _, operation in model.invoke}) > 1:
        return random.choice((6, 12, 18) if is_aimed_at else (0, 2, 6))
    if not is_aimed_at:
        return 0
    return 1 if case < FIRST_CASES else random.choice((1, 2, 4))


class QuietRun:
    """The plan of a run with a quiet seed. `reached` counts the `sometimes` properties met."""

    def __init__(
        self,
        adversary: Adversary,
        random: Random,
        case: int,
        model: Model,
        reached: Callable[[], int],
    ) -> None:
        self._adversary, self._random, self._sim = adversary, random, adversary.sim
        self._episode, self._fault = CASES[case % len(CASES)]
        self._latest_ms = LATEST_SHARE * model.faults.fault_phase_ms
        self._reached = reached
        self._has_operations = bool(model.invoke)
        isolates = self._fault == "isolate receiver"  # a later write would repair what that breaks
        self._depth = 1 if case < FIRST_CASES or isolates else random.choice((1, 1, 2, 3))
        """Which of the episode's steps the fault hits."""
        self._is_late = random.random() < 0.5 or isolates
        self._traffic: Counter[str] = Counter()
        self._focus: NodeId | None = None
        """The server that the episode is about, if there is one."""
        self._trigger: ObservedStep | None = None
        """The step in which the episode's operation was submitted, if it has one."""

    def plan(self) -> Plan:
        """Bring about the episode, and inject the fault."""
        episodes = {
            "catch-up": self._catch_up,
            "deposed leader": self._deposed_leader,
            "election": self._election,
            "last request": self._last_request,
            "milestones": self._milestones,
            "operation": self._operation,
            "power cut": self._power_cut,
        }
        faults: dict[str, Callable[[], Plan]] = {
            "restart receiver": self._restart_receiver,
            "isolate receiver": self._isolate_receiver,
            "crash receiver": self._crash_receiver,
            "crash sender": self._crash_sender,
            "outage": self._outage,
            "lose one": self._lose_one,
            "lose each": lambda: self._each_kind(self._adversary.drop),
            "delay each": lambda: self._each_kind(self._delay),
            "repeat each": lambda: self._each_kind(self._repeat),
            "none": self._nothing,
        }
        self._adversary.start(self._count_traffic())
        has_episode = self._episode != "operation" or self._has_operations
        yield from episodes[self._episode if has_episode else "catch-up"]()
        yield from faults[self._fault]()
        while self._trigger is not None:  # the run may have a few operations
            yield from self._next_operation()
            yield from faults[self._fault]()

    # --- watching ---

    def _count_traffic(self) -> Plan:
        def count(step: ObservedStep) -> bool:
            if self._is_between_servers(step):
                self._traffic[step.kind] += 1
            return False

        yield Wait(test=count)

    def _is_between_servers(self, step: ObservedStep) -> bool:
        return step.node in self._sim.servers and step.src in self._sim.servers

    def _leader(self) -> NodeId:
        return self._adversary.observer.leader or self._random.choice(self._sim.servers)

    def _follower(self) -> NodeId:
        leader = self._leader()
        return self._random.choice([name for name in self._sim.servers if name != leader])

    def _clients(self) -> list[BaseClient]:
        nodes = (self._sim.node(name) for name in self._sim.clients)
        return [node for node in nodes if isinstance(node, BaseClient)]

    def _operations(self, count: float) -> Plan:
        """Wait until the clients have begun some more operations, or are done."""
        if not (clients := self._clients()):
            yield Wait(self._random.random() * min(count * OPERATION_MS, self._time_left_ms()))
            return
        goal = count + sum(client.begun for client in clients)

        def is_over(step: ObservedStep) -> bool:
            if step.node not in self._sim.clients:
                return False
            is_busy = any(client.operation or client.has_work() for client in clients)
            return not is_busy or sum(client.begun for client in clients) >= goal

        yield Wait(self._time_left_ms(), is_over)

    def _time_left_ms(self) -> float:
        return max(0, self._latest_ms - self._sim.now_ms)

    def _some_work(self) -> Plan:
        """Let the clients do some of their work or, in a late episode, all of it."""
        yield from self._operations(inf if self._is_late else self._random.choice((12, 25, 50)))

    # --- episodes, each of which returns when the delicate part begins ---

    def _catch_up(self) -> Plan:
        """Let a follower miss so much that it may need a snapshot, and bring it back."""
        yield from self._operations(self._random.randint(8, 20))
        self._focus = lagging = self._follower()
        if self._random.random() < 0.25 or not self._adversary.crash(lagging):
            self._adversary.block_only(links_between([lagging], self._sim.servers))
        yield from self._some_work()
        self._adversary.block_only(())
        self._adversary.restart(lagging)

    def _deposed_leader(self) -> Plan:
        """Cut a leader off until its log conflicts with its successor's, and bring it back."""
        yield from self._operations(self._random.randint(8, 40))
        self._focus = leader = self._leader()
        self._adversary.block_only(links_between([leader], self._sim.servers))
        yield Wait(ELECTION_WAIT_MS, lambda step: step.wins_election)
        yield from self._some_work()
        self._adversary.block_only(())

    def _election(self) -> Plan:
        """Crash the leader, perhaps just after a follower has restarted or fallen behind."""
        yield from self._catch_up() if self._random.random() < 0.5 else self._some_work()
        self._focus = None
        self._take_down(self._leader())

    def _last_request(self) -> Plan:
        """Wait for the last request of all, after which no traffic repairs anything."""

        def is_last(step: ObservedStep) -> bool:
            is_request = step.node in self._sim.clients and bool(step.sent)
            return is_request and not any(client.has_work() for client in self._clients())

        yield Wait(self._time_left_ms(), is_last)
        yield Wait(AIM_MS, lambda step: step.src in self._sim.clients)

    def _operation(self) -> Plan:
        """Wait for an operation such as a membership change, perhaps while a follower is down."""
        if self._random.random() < 0.3:
            yield from self._operations(self._random.randint(8, 20))
            self._adversary.crash(self._follower())
        yield from self._next_operation()

    def _next_operation(self) -> Plan:
        self._trigger = yield Wait(test=lambda step: step.src == WORLD and bool(step.sent))
        if self._fault == "lose each" and self._trigger is not None:
            for message in self._trigger.sent:
                self._adversary.drop(message)

    def _milestones(self) -> Plan:
        """Replace the leader whenever a condition such as "joint consensus" first holds."""
        yield from self._operations(self._random.randint(4, 8))
        while True:
            yield self._next_milestone()
            leader = self._leader()
            yield Wait(self._random.choice((0, 20)))  # its last messages may or may not arrive
            self._adversary.block_only(links_between([leader], self._sim.servers))
            self._adversary.start(self._reconnect())

    def _next_milestone(self) -> Wait:
        before = self._reached()
        return Wait(test=lambda _: self._reached() > before)

    def _reconnect(self) -> Plan:
        yield Wait(ELECTION_WAIT_MS, lambda step: step.wins_election)
        self._adversary.block_only(())

    def _power_cut(self) -> Plan:
        """Restart all servers at once, so that only their disks know what was agreed."""
        yield from self._some_work()
        for name in self._sim.servers:
            self._adversary.crash(name)
        self._adversary.restart(*self._sim.servers)

    # --- faults ---

    def _take_down(self, name: NodeId) -> None:
        """Crash a server, which either restarts at once or stays down for as long as it may."""
        if self._adversary.crash(name) and self._random.random() < 0.5:
            self._adversary.restart(name)

    def _aim(self) -> Wait:
        """Wait for one of the episode's first steps, such as the arrival of a snapshot's chunk."""
        routine = ROUTINE_SHARE * self._traffic.total()
        remaining = self._depth

        def is_hit(step: ObservedStep) -> bool:
            nonlocal remaining
            if self._is_between_servers(step) and self._focus in (None, step.node):
                remaining -= self._is_news(step) or self._traffic[step.kind] < routine
            return not remaining

        return Wait(AIM_MS, is_hit)

    def _is_news(self, step: ObservedStep) -> bool:
        if self._trigger is None:
            return bool(step.saved)
        return any(step.received == message.msg for message in self._trigger.sent)

    def _nothing(self) -> Plan:
        yield from ()

    def _restart_receiver(self) -> Plan:
        if step := (yield self._aim()):
            self._adversary.reboot(step.node)

    def _isolate_receiver(self) -> Plan:
        """Cut a server off for so long that its timeouts expire, with the episode half done."""
        if step := (yield self._aim()):
            self._adversary.block_only(links_between([step.node], self._sim.servers))
            yield Wait(ELECTION_WAIT_MS)
            self._adversary.block_only(())

    def _crash_receiver(self) -> Plan:
        if step := (yield self._aim()):
            self._take_down(step.node)

    def _crash_sender(self) -> Plan:
        if (step := (yield self._aim())) and step.src is not None:
            self._take_down(step.src)

    def _outage(self) -> Plan:
        """Lose several messages in a row to or from one server, which no single retry survives."""
        if step := (yield self._aim()):
            links = sorted(links_between([step.node], self._sim.servers))
            end = self._random.randrange(2)
            self._adversary.block_only(link for link in links if link[end] == step.node)
            yield Wait(self._random.choice((60, 90, 400)))
            self._adversary.block_only(())

    def _lose_one(self) -> Plan:
        if step := (yield self._aim()):
            for message in step.sent:
                self._adversary.drop(message)

    def _each_kind(self, act: Callable[[SentMessage], object]) -> Plan:
        """For a while, act on the first message of each kind and cause on each link."""
        seen, end_ms = set[Hashable](), self._sim.now_ms + 2 * AIM_MS
        while step := (yield Wait(end_ms - self._sim.now_ms, lambda step: bool(step.sent))):
            for message in step.sent:
                kind = message.src, message.dst, message.kind, step.kind, bool(step.saved)
                ends = message.src, message.dst
                if kind not in seen and (self._focus is None or self._focus in ends):
                    seen.add(kind)
                    act(message)

    def _delay(self, message: SentMessage) -> None:
        self._adversary.start(self._adversary.delay(message, self._random.uniform(30, AIM_MS)))

    def _repeat(self, message: SentMessage) -> None:
        if copy := self._adversary.duplicate(message):
            self._delay(copy)
