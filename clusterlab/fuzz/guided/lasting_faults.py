"""Faults that stay in place while a run waits for its liveness properties (see `Faults.lasting`).

Each leaves a majority of the servers connected to each other and to the clients, and only such a
majority has to make progress. There may be several. If just the link between n1 and n2 fails, then
n1 and n3 can go on without n2, or n2 and n3 without n1, and the protocol is free to choose.

The fault follows from the seed, and from who leads when it begins. It isn't in the run's schedule,
so shrinking can't turn it into a fault that the model never claimed to survive.

The cases follow Howard and Abraham, "Raft does not Guarantee Liveness in the face of Network
Faults", 2020.
"""

from collections.abc import Collection, Sequence
from dataclasses import dataclass
from itertools import permutations
from math import inf
from random import Random

from clusterlab.check.model.faults import Faults, Lasting
from clusterlab.core.delays import Distribution
from clusterlab.core.display.words import join_with_and, join_with_or
from clusterlab.core.faults import Kill, Link, Restart, Schedule
from clusterlab.core.node import NodeId
from clusterlab.core.quorum import majority
from clusterlab.fuzz.guided.adversary import LinkId, links_between
from clusterlab.sim.world import World

SLOW_NODE_FACTORS = (3, 10, 40)
"""The choices for a slow node's delay, as a multiple of the network's longest usual delay."""
STEADY_FACTOR_MAX = 3
"""The longest steady delay, as such a multiple."""
SLOWDOWN_MAX = 10

CRIPPLED_LEADER, STRAY_FOLLOWER, ANY_SHAPE = SHAPES = range(3)
"""A leader loses its majority, a follower loses only the leader, or the links are random."""


@dataclass(frozen=True)
class LastingFault:
    """A fault of the network that never ends."""

    kind: Lasting
    description: str
    """A clause such as "n1 can't send to n2"."""
    links: tuple[Link, ...]
    excused: tuple[frozenset[NodeId], ...]
    """For each majority that could make progress, the servers outside it."""
    slowdown: float = 1
    """By how much the fault stretches the deadlines, since a slow cluster isn't a stalled one."""


class LastingCase:
    """The plan of a run with a lasting seed. Consecutive cases try each fault in each shape."""

    def __init__(self, faults: Faults, random: Random, case: int) -> None:
        self._random = random
        self._delay_max_ms = faults.delay_max_ms or inf
        turn, index = divmod(case, len(faults.lasting))
        self._kind = faults.lasting[index]
        self._shape = SHAPES[turn % len(SHAPES)]
        share = random.uniform(0.15, 0.5)
        if self._shape == STRAY_FOLLOWER:
            share = 0.9  # with the clients done, its log stays good enough for it to be elected
        elif self._shape == ANY_SHAPE and random.random() < 0.5:
            share = 0  # some algorithms finish in a few milliseconds
        self.start_ms = share * faults.fault_phase_ms
        self._fault_phase_ms = faults.fault_phase_ms

    def restarts(self, crashable: Sequence[NodeId]) -> Schedule:
        """Return some restarts, which may force an election that the fault makes hard to win."""
        schedule: Schedule = []
        for name in crashable if self._shape == ANY_SHAPE else ():
            if self._random.random() < 0.5:
                at_ms = self._random.uniform(self.start_ms, self._fault_phase_ms)
                schedule += [(at_ms, Kill(name)), (at_ms, Restart(name))]
        return schedule

    def draw(self, world: World) -> LastingFault:
        """Choose the links that fail, given the world at `start_ms`."""
        servers = self._random.sample(world.servers, len(world.servers))
        if (leader := world.leader()) is not None and self._shape != ANY_SHAPE:
            servers.remove(leader)
            servers.insert(0 if self._shape == CRIPPLED_LEADER else 1, leader)
        match self._kind:
            case "partial-partition":
                return self._partial_partition(servers)
            case "one-way-link":
                return self._one_way_link(servers)
            case "slow-node":
                return self._slow_node(world, servers[0])
            case "steady-delays":
                return self._steady_delays(world)

    def _partial_partition(self, servers: Sequence[NodeId]) -> LastingFault:
        """Cut a minority off from each other, and each of them from some of the majority."""
        size = 1 if self._shape == STRAY_FOLLOWER else len(servers) - majority(len(servers))
        minority, core = servers[:size], servers[size:]
        unreachable = {
            name: self._lost_peers(core, is_first=name == servers[0]) for name in minority
        }
        if self._shape == CRIPPLED_LEADER:  # it keeps every peer but one that a majority needs
            unreachable[servers[0]] = core[:2]
        blocked, clauses = set[LinkId](), []
        for position, name in enumerate(minority):
            peers = sorted([*unreachable[name], *minority[position + 1 :]])
            blocked |= links_between([name], peers)
            clauses.append(f"{name} is cut off from {join_with_and(peers)}")
        return _blocking(self._kind, ", and ".join(clauses), blocked, servers, minority)

    def _one_way_link(self, servers: Sequence[NodeId]) -> LastingFault:
        """Let one server send to some others without hearing from them, or the reverse."""
        name, *others = servers
        peers = sorted(self._lost_peers(others, is_first=True))
        if self._shape == ANY_SHAPE and self._random.random() < 0.7:
            description = f"{name} can't send to {join_with_or(peers)}"
            return _blocking(
                self._kind, description, {(name, peer) for peer in peers}, servers, [name]
            )
        description = f"{name} can't receive from {join_with_or(peers)}"
        return _blocking(self._kind, description, {(peer, name) for peer in peers}, servers, [name])

    def _lost_peers(self, peers: Sequence[NodeId], *, is_first: bool) -> Sequence[NodeId]:
        if self._shape == ANY_SHAPE or not is_first:
            return self._random.sample(peers, self._random.randint(1, len(peers)))
        return peers[:1] if self._shape == STRAY_FOLLOWER else peers

    def _slow_node(self, world: World, name: NodeId) -> LastingFault:
        factor = self._random.choice(SLOW_NODE_FACTORS)
        delay_ms = min(factor * _usual_delay_ms(world), self._delay_max_ms)
        slow = sorted(links_between([name], world.servers))
        return LastingFault(
            self._kind,
            f"messages between {name} and the other servers take {delay_ms:,g} ms",
            tuple(Link(*link, delay_ms=(delay_ms, delay_ms)) for link in slow),
            (frozenset({name}), frozenset()),  # the slow server may still be the leader
            slowdown=min(factor, SLOWDOWN_MAX),
        )

    def _steady_delays(self, world: World) -> LastingFault:
        """Give each link a delay that never varies, so that no luck breaks a pattern."""
        longest_ms = min(STEADY_FACTOR_MAX * _usual_delay_ms(world), self._delay_max_ms)
        shares = (1,) if self._shape == CRIPPLED_LEADER else (0.1, 0.25, 0.6, 1)
        delays = {
            link: self._random.choice(shares) * longest_ms
            for link in permutations(world.servers, 2)
        }
        return LastingFault(
            self._kind,
            f"each link between servers has a steady delay of up to {longest_ms:,g} ms",
            tuple(Link(*link, delay_ms=(delay, delay)) for link, delay in delays.items()),
            (frozenset(),),
            slowdown=STEADY_FACTOR_MAX,
        )


def _blocking(
    kind: Lasting,
    description: str,
    blocked: Collection[LinkId],
    servers: Sequence[NodeId],
    minority: Sequence[NodeId],
) -> LastingFault:
    """Block links that each touch the minority, and find the majorities that stay connected."""
    excused = [frozenset(minority)]
    for name in minority:
        lost = {peer for peer in servers if (name, peer) in blocked or (peer, name) in blocked}
        if len(servers) - len(lost) >= majority(len(servers)):
            excused.append(frozenset(lost))
    links = tuple(Link(*link, block=True) for link in sorted(blocked))
    return LastingFault(kind, description, links, tuple(excused))


def _usual_delay_ms(world: World) -> float:
    """Return the longest delay of the model's network, or twice the mean if it has no limit."""
    delay = world.network.delay_ms
    return 2 * delay.mean_ms if isinstance(delay, Distribution) else delay[1]
