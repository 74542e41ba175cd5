"""Lets the servers diverge, and then leaves only a bare majority of them running.

A spare server hides many stalls. If one server has the longest log and another the highest epoch,
the third can still vote for either. So this plan cuts off a minority, and lets the others begin an
election, a write or a membership change. Partway through, as many of those others crash as the
model tolerates. The servers that were cut off come back, and now every one of them is needed.

If the cluster recovers, the crashed servers restart and the plan tries again. Otherwise they stay
down while the run waits for the liveness properties.
"""

from collections.abc import Collection, Sequence
from itertools import permutations
from random import Random

from clusterlab.check.model.model import Model
from clusterlab.check.properties import GivenQuorum, Voters
from clusterlab.core.node import WORLD, Node, NodeId
from clusterlab.core.quorum import tolerated_failures
from clusterlab.fuzz.guided.adversary import Adversary, Plan, Wait, links_between
from clusterlab.fuzz.guided.observer import ObservedStep
from clusterlab.sim.world import World

ELECTION_WAIT_MS = 600
"""Long enough for a follower to time out, and for a leader to notice that it is alone."""
RECOVERY_WAIT_MS = 900
WORK_MS = (20, 120)
"""How long the whole cluster works before each attempt."""
STEP_WAIT_MS = 60
AFTER_STEP = Wait(0)
"""In a replay, a fault at the very time of an operation would come before the operation's step."""
CHANGES = 18
"""How many operations a run submits if they may change the membership."""


def changes_membership(model: Model) -> bool:
    """Whether the run itself decides which servers the cluster can do without."""
    return any(isinstance(prop, GivenQuorum) for prop in model.properties)


def has_quorum(model: Model, world: World, down: Collection[NodeId]) -> bool:
    """Whether every server would count the servers that aren't `down` as a quorum."""
    up = [name for name in world.servers if name not in down]
    servers = map(world.node, world.servers)
    return all(config.is_quorum(up) for node in servers for config in _configurations(model, node))


def _configurations(model: Model, server: Node) -> Sequence[Voters]:
    prop = next(prop for prop in model.properties if isinstance(prop, GivenQuorum))
    return prop.configurations(server)


def _is_served(step: ObservedStep) -> bool:
    """Whether a leader answers a client, or starts to work on an operation."""
    return step.replies_to_client or (step.src == WORLD and bool(step.sent))


class BareMajority:
    """The plan of a run with a majority seed."""

    def __init__(self, adversary: Adversary, random: Random, model: Model) -> None:
        self._adversary, self._random, self._sim = adversary, random, adversary.sim
        self._model = model
        self._minority_size = tolerated_failures(len(self._sim.servers))
        self._changes_membership = changes_membership(model)

    def plan(self) -> Plan:
        """Try until the cluster doesn't recover, or there is no time for another attempt."""
        adversary, sim = self._adversary, self._sim
        yield Wait(ELECTION_WAIT_MS, lambda step: step.wins_election)
        while True:
            yield Wait(self._random.uniform(*WORK_MS))
            yield from self._diverge()
            has_recovered = yield Wait(RECOVERY_WAIT_MS, _is_served)
            if (
                not has_recovered
                or sim.now_ms + ELECTION_WAIT_MS > self._model.faults.fault_phase_ms
            ):
                return
            yield AFTER_STEP
            adversary.restart(*sim.servers)

    def _diverge(self) -> Plan:
        adversary, random, servers = self._adversary, self._random, self._sim.servers
        is_election = random.random() < (0.4 if self._changes_membership else 0.8)
        shuffled = random.sample(servers, len(servers))
        if self._changes_membership:
            voters = self._voters()
            yield Wait(test=lambda step: bool(step.saved) and self._voters() != voters)
            yield AFTER_STEP
            changed = self._voters() ^ voters
            if random.random() < 0.5:  # a server misses the news of its own promotion or removal
                shuffled.sort(key=lambda name: name not in changed)
        leader = adversary.observer.leader or random.choice(servers)
        followers = [name for name in shuffled if name != leader]
        order = [leader, *followers] if is_election else [*followers, leader]
        size = random.randint(1, self._minority_size)
        apart, others = order[:size], order[size:]
        adversary.block_only(links_between(apart, others))
        if is_election:
            yield Wait(ELECTION_WAIT_MS, lambda step: step.node in others and bool(step.saved))
        # Each server saves about twice in an election: for its vote, and for the first entry.
        yield from self._saves(others, random.randrange(2 * len(others) + 1))
        yield AFTER_STEP
        self._crash(random.sample(others, len(others)) if is_election else others[::-1])
        if random.random() < 0.7:  # no late message or stale leader tells anyone what it missed
            adversary.block_only(permutations(servers, 2))
            yield Wait(random.uniform(0.5, 1) * ELECTION_WAIT_MS)
        adversary.block_only(())

    def _voters(self) -> set[NodeId]:
        """Return the voters in the latest configuration of the server that was elected last."""
        leader = self._sim.node(self._adversary.observer.leader or self._sim.servers[0])
        return set(filter(_configurations(self._model, leader)[-1].is_voter, self._sim.servers))

    def _saves(self, servers: Collection[NodeId], count: int) -> Plan:
        """Wait for some steps in which one of these servers writes to its disk."""
        for _ in range(count):
            if not (
                yield Wait(STEP_WAIT_MS, lambda step: step.node in servers and bool(step.saved))
            ):
                return

    def _crash(self, candidates: list[NodeId]) -> None:
        """Crash as many of the candidates as may stay down, starting with the first."""
        tolerated = self._model.faults.tolerated_failures
        down: list[NodeId] = []
        for name in candidates:
            if self._changes_membership:
                is_spare = has_quorum(self._model, self._sim, [*down, name])
            else:
                is_spare = len(down) < tolerated
            if is_spare and self._adversary.crash(name):
                down.append(name)
