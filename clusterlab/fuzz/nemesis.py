"""Generates random fault schedules from a seed. Jepsen calls this component the nemesis.

`draw_schedule` picks faults from a list of fault types. A `SwarmConfig` first picks which types to
enable for a run and how severe they are (Groce et al. 2012, "Swarm Testing"). Omitting types helps,
because a run with every kind of fault can hide a bug that needs, for example, many pauses and
nothing else.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from random import Random

from clusterlab.core.cluster import BaseCluster
from clusterlab.core.faults import (
    CorruptDisk,
    Fault,
    FaultData,
    Heal,
    Isolate,
    Kill,
    Link,
    Partition,
    Pause,
    Restart,
    Resume,
    Schedule,
    Skew,
)
from clusterlab.core.healing import repairs
from clusterlab.core.node import NodeId
from clusterlab.sim.world import World

FLAP_MS = 600
FAULT_TYPES = (*3 * ("flap",), "crash", "crash-in-step", "pause", "partition", "isolate", "links")
ALL_FAULT_TYPES = (*dict.fromkeys(FAULT_TYPES), "one-way", "skew", "carousel")
NODE_FAULT_TYPES = ("flap", "crash", "crash-in-step", "pause", "skew")
LINK_CONDITIONS = ("loss", "duplicate", "reorder", "delay")
LOSS_MAX, DUPLICATE_MAX, REORDER_MAX = 0.3, 0.3, 0.3
DELAY_MS_MAX = 100
DELAY_INTERVAL_MS_MAX = 300


def draw_schedule(
    random: Random,
    servers: Sequence[NodeId],
    *,
    until_ms: float,
    every_ms: tuple[float, float] = (40, 600),
    fault_types: Sequence[str] = FAULT_TYPES,
) -> Schedule:
    """Generate a random schedule of faults and their recoveries, from time 0 to `until_ms`.

    Some persistence bugs appear only if a node receives a request right after it restarts. The
    "flap" fault type therefore crashes and restarts nodes many times within one election.

    Args:
        random: The random number generator.
        servers: The servers that the faults may affect.
        until_ms: The end of the schedule, in milliseconds.
        every_ms: The (minimum, maximum) time between faults, in milliseconds.
        fault_types: The types to pick from. Repeat a type to make it more likely.
    """
    schedule: Schedule = []
    at_ms = 0.0
    while at_ms < until_ms:
        at_ms += random.uniform(*every_ms)
        schedule += [
            (at_ms + after_ms, fault)
            for after_ms, fault in _draw_faults(random, servers, random.choice(fault_types))
        ]
    return sorted(
        ((at_ms, fault) for at_ms, fault in schedule if at_ms < until_ms), key=lambda item: item[0]
    )


def _draw_faults(random: Random, servers: Sequence[NodeId], fault_type: str) -> Schedule:
    node = random.choice(servers)
    match fault_type:
        case "flap":
            return _flap(random, servers)
        case "crash":
            return [(0, Kill(node)), (random.uniform(100, 1000), Restart(node))]
        case "crash-in-step":
            effects = random.randrange(4)
            return [(0, Kill(node, effects)), (random.uniform(100, 500), Restart(node))]
        case "pause":
            return [(0, Pause(node)), (random.uniform(50, 800), Resume(node))]
        case "partition":
            shuffled = random.sample(servers, len(servers))
            split = random.randrange(1, len(servers))
            groups = (tuple(shuffled[:split]), tuple(shuffled[split:]))
            return [(0, Partition(groups)), (random.uniform(100, 1500), Heal())]
        case "isolate":
            return [(0, Isolate(node)), (random.uniform(100, 1500), Heal())]
        case "one-way":
            src, dst = random.sample(servers, 2)
            return [(0, Link(src, dst, block=True)), (random.uniform(100, 1500), Heal())]
        case "carousel":
            return _rolling_isolation(random, servers)
        case "skew":
            rate = random.uniform(0.5, 2.0)
            return [(0, Skew(node, random.randrange(-1000, 1000), rate))]
    links: list[tuple[float, Fault]] = [
        (0, _degraded_link(random, servers)) for _ in range(random.randrange(1, 8))
    ]
    return [*links, (random.uniform(100, 1500), Heal())]


def _flap(random: Random, servers: Sequence[NodeId]) -> Schedule:
    """Slow down the network, and repeatedly crash and restart a majority of the nodes."""
    schedule: Schedule = [
        (0, Link(src, dst, delay_ms=(5.0, 80.0)))
        for src in servers
        for dst in servers
        if src != dst
    ]
    for node in random.sample(servers, len(servers) // 2 + 1):
        at_ms = 0.0
        while at_ms < FLAP_MS:
            at_ms += random.uniform(5, 60)
            schedule.append((at_ms, Kill(node)))
            at_ms += random.uniform(1, 5)
            schedule.append((at_ms, Restart(node)))
    return [*schedule, (FLAP_MS + 100, Heal())]


def _rolling_isolation(random: Random, servers: Sequence[NodeId]) -> Schedule:
    """Isolate one node after another, each for about one election (Raft, Figure 8)."""
    schedule: Schedule = []
    at_ms = 0.0
    for _ in range(random.randrange(3, 9)):
        schedule += [(at_ms, Heal()), (at_ms, Isolate(random.choice(servers)))]
        at_ms += random.uniform(50, 400)
    return [*schedule, (at_ms, Heal())]


def draw_disk_corruption(
    random: Random,
    victims: Sequence[NodeId],
    *,
    until_ms: float,
    fields: Sequence[str] = ("log", "log", "log", "snapshot"),
) -> Schedule:
    """Generate crashes that corrupt part of the server's disk.

    Only the servers in `victims` are affected, which limits how many disks are corrupted at once.
    `DiskLies` is never generated, because no protocol tolerates it.
    """
    schedule: Schedule = []
    at_ms, every_ms = 0.0, random.uniform(200, until_ms)
    while (at_ms := at_ms + random.uniform(0, every_ms)) < until_ms:
        node = random.choice(victims)
        schedule.append((at_ms, Kill(node, random.choice((None, 1)))))
        at_ms += random.uniform(1, 100)
        for _ in range(random.randrange(1, 3)):
            item = -random.choice((1, 1, 2, 3, 5, 8))
            schedule.append((at_ms, CorruptDisk(node, random.choice(fields), item)))
        schedule.append((at_ms + random.uniform(0, 300), Restart(node)))
    return schedule


def draw_lost_disks(random: Random, victims: Sequence[NodeId], *, until_ms: float) -> Schedule:
    """Generate crashes after which the server restarts with an empty disk and the same ID.

    Use this only for protocols that tolerate disk loss. In Raft and Paxos, such a server has
    forgotten its votes, so it must be treated as permanently failed and rejoin under a new ID (see
    `with_membership_changes` in `builtin_models/raft.py`).
    """
    schedule: Schedule = []
    at_ms, every_ms = 0.0, random.uniform(300, until_ms)
    while (at_ms := at_ms + random.uniform(0, every_ms)) < until_ms:
        node = random.choice(victims)
        schedule.append((at_ms, Kill(node, random.choice((None, 1)))))
        at_ms += random.uniform(1, 300)
        schedule += [(at_ms, Kill(node)), (at_ms, Restart(node, "lose"))]
    return schedule


def _degraded_link(random: Random, servers: Sequence[NodeId]) -> Link:
    src, dst = random.sample(servers, 2)
    return Link(
        src,
        dst,
        block=random.random() < 0.2,
        loss=random.uniform(0, 0.3),
        delay_ms=(1.0, random.uniform(1, 100)),
        duplicate=random.uniform(0, 0.3),
        reorder=random.uniform(0, 0.3),
    )


@dataclass(frozen=True)
class SwarmConfig:
    """The fault types that are enabled in one run, and their severity.

    >>> SwarmConfig.draw(Random(1)) == SwarmConfig.draw(Random(1)) != SwarmConfig.draw(Random(2))
    True
    """

    fault_types: tuple[str, ...]
    """The enabled fault types. A type that is listed twice is twice as likely."""
    every_ms: tuple[float, float]
    """The (minimum, maximum) time between faults."""
    loss: float = 0.0
    """The maximum loss rate of a link. `duplicate` and `reorder` are maximum rates too."""
    duplicate: float = 0.0
    reorder: float = 0.0
    delay_ms: float = 0.0
    """The maximum extra delay of a message. With 0, no link is slow."""
    delay_interval_ms: float = 0.0
    """The mean interval at which `DelayedMessages` delays or repeats a message. 0 disables it."""
    isolates_leaders: bool = False
    """Whether `LeaderIsolation` repeatedly isolates the leader."""

    @classmethod
    def draw(cls, random: Random) -> SwarmConfig:
        """Enable each fault type with probability 0.5, and pick random rates."""
        kinds = [kind for kind in ALL_FAULT_TYPES if random.random() < 0.5]
        fault_types = [
            kind
            for kind in kinds
            for _ in range(random.randrange(1, 4) * max(1, FAULT_TYPES.count(kind)))
        ]
        interval_ms_min = random.uniform(20, 400)
        enabled = {name: random.random() < 0.5 for name in LINK_CONDITIONS}
        return cls(
            fault_types=tuple(fault_types),
            every_ms=(interval_ms_min, interval_ms_min + random.uniform(20, 800)),
            loss=random.uniform(0, LOSS_MAX) * enabled["loss"],
            duplicate=random.uniform(0, DUPLICATE_MAX) * enabled["duplicate"],
            reorder=random.uniform(0, REORDER_MAX) * enabled["reorder"],
            delay_ms=random.uniform(0, DELAY_MS_MAX) * enabled["delay"],
            delay_interval_ms=random.uniform(20, DELAY_INTERVAL_MS_MAX) * (random.random() < 0.5),
        )

    def schedule(
        self,
        random: Random,
        servers: Sequence[NodeId],
        clients: Sequence[NodeId] = (),
        *,
        until_ms: float,
        fails_alone: bool = False,
    ) -> Schedule:
        """Generate a run's faults. The degraded links are reapplied after each `Heal`.

        A cluster's only server gets faults of its own only if `fails_alone` is set. They don't
        include partitions, which `draw_client_partitions` generates.
        """
        faults: Schedule = []
        fault_types = self.fault_types
        if len(servers) == 1:
            fault_types = tuple(t for t in fault_types if fails_alone and t in NODE_FAULT_TYPES)
        if fault_types:
            faults = draw_schedule(
                random,
                servers,
                until_ms=until_ms,
                every_ms=self.every_ms,
                fault_types=fault_types,
            )
        links = self._degraded_links(random, [*servers, *clients], clients)
        schedule: Schedule = [(0.0, link) for link in links]
        for at_ms, fault in faults:
            schedule.append((at_ms, fault))
            if isinstance(fault, Heal):
                schedule += [(at_ms, link) for link in links]
        return schedule

    def _degraded_links(
        self, random: Random, nodes: Sequence[NodeId], clients: Sequence[NodeId]
    ) -> list[Link]:
        """Pick random conditions for every link, if any link faults are enabled."""
        if not (self.loss or self.duplicate or self.reorder or self.delay_ms):
            return []
        return [
            Link(
                src,
                dst,
                loss=random.uniform(0, self.loss),
                duplicate=random.uniform(0, self.duplicate),
                reorder=random.uniform(0, self.reorder),
                delay_ms=(5.0, 15.0 + random.uniform(0, self.delay_ms)) if self.delay_ms else None,
            )
            for src in nodes
            for dst in nodes
            if src != dst and not (src in clients and dst in clients)
        ]


def draw_clock_drift(random: Random, servers: Sequence[NodeId], ratio: float) -> Schedule:
    """Generate clock drift, with the fastest clock running `ratio` times as fast as the slowest.

    The drift starts at time 0, and the clocks never jump. A lease must tolerate this, even during a
    partition.
    """
    if ratio <= 1 or random.random() < 0.5:
        return []
    rates = [1.0, ratio, *(random.uniform(1.0, ratio) for _ in servers[2:])][: len(servers)]
    random.shuffle(rates)
    return [(0.0, Skew(name, 0, rate)) for name, rate in zip(servers, rates, strict=True)]


def draw_clock_errors(
    random: Random, servers: Sequence[NodeId], error_ms: int, *, until_ms: float
) -> Schedule:
    """Generate repeated clock adjustments that keep each clock within `error_ms` of true time."""
    schedule: Schedule = []
    for name in servers if error_ms else ():
        at_ms = 0.0
        while at_ms < until_ms:
            schedule.append((at_ms, Skew(name, random.randint(-error_ms, error_ms))))
            at_ms += random.uniform(100, until_ms)
    return schedule


def draw_partial_partitions(
    random: Random, servers: Sequence[NodeId], *, until_ms: float
) -> Schedule:
    """Generate partial partitions: two servers can reach all other servers, but not each other.

    Jepsen calls this a bridge. A server that can't reach the leader then requests votes from
    servers that have granted the leader a lease. Sometimes one of the two servers is then isolated
    completely.
    """
    schedule: Schedule = []
    if len(servers) < 3 or random.random() < 0.5:
        return schedule
    at_ms, every_ms = 0.0, random.uniform(300, until_ms)
    while (at_ms := at_ms + random.uniform(0, every_ms)) < until_ms:
        pair = random.sample(servers, 2)
        directions = (pair, pair[::-1])
        schedule += [(at_ms, Link(src, dst, block=True)) for src, dst in directions]
        at_ms += random.uniform(100, 400)
        if random.random() < 0.5:
            rest = tuple(name for name in servers if name != pair[0])
            schedule.append((at_ms, Partition((tuple(pair[:1]), rest))))
            at_ms += random.uniform(50, 400)
            schedule.append((at_ms, Partition((tuple(servers),))))
        schedule += [(at_ms, Link(src, dst)) for src, dst in directions]
    return schedule


def draw_client_partitions(
    random: Random, server: NodeId, clients: Sequence[NodeId], *, until_ms: float
) -> Schedule:
    """Generate partitions that cut some or all of the clients off from a cluster's only server."""
    schedule: Schedule = []
    at_ms = 0.0
    while (at_ms := at_ms + random.uniform(0, until_ms * 0.7)) < until_ms:
        cut_off = tuple(random.sample(clients, random.randint(1, len(clients))))
        schedule.append((at_ms, Partition(((server,), cut_off))))
        at_ms += random.uniform(100, 1500)
        if at_ms < until_ms:
            schedule.append((at_ms, Partition(((server,),))))
    return schedule


def fault_name(kind: str, data: FaultData) -> str | None:
    """Return a fault's name for pairwise coverage, or None if the event ends a fault."""
    if kind == "restart":
        return "disk lost" if data == Restart("", "lose").data() else None
    return None if kind in ("heal", "resume", "release_message") else kind


def heal_all(
    cluster: BaseCluster | World, except_for: Sequence[NodeId] = (), *, reset_clocks: bool = True
) -> None:
    """Heal the network, reset the clocks, and resume or restart all servers not in `except_for`."""
    servers = [node for node in cluster.servers if node not in except_for]
    for repair in repairs(servers, cluster.health, cluster.trace, reset_clocks=reset_clocks):
        cluster.apply(repair)
