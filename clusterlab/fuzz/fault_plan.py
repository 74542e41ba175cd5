"""Plans the random faults of a fuzz run, within the limits of a model's `Faults`."""

from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from contextvars import ContextVar
from dataclasses import replace
from functools import cache
from random import Random

from clusterlab.check.model.faults import Faults
from clusterlab.core.errors import ScenarioError
from clusterlab.core.faults import (
    CorruptDisk,
    DropMessage,
    DuplicateMessage,
    Fault,
    Heal,
    HoldMessage,
    Kill,
    Link,
    ReleaseMessage,
    Restart,
    Schedule,
    Skew,
)
from clusterlab.core.network import REORDER_DELAY_FACTOR, Network
from clusterlab.core.node import Node, NodeId
from clusterlab.fuzz.nemesis import (
    SwarmConfig,
    draw_client_partitions,
    draw_clock_drift,
    draw_clock_errors,
    draw_disk_corruption,
    draw_lost_disks,
    draw_partial_partitions,
)

DELAY_FAULTS = (HoldMessage, ReleaseMessage, DuplicateMessage)
"""The faults with which `LeaderIsolation` and `DelayedMessages` delay a single message."""
LEADER_FAULTS = (Link, Heal, *DELAY_FAULTS)
"""The faults that `LeaderIsolation` injects. It also restarts the servers that may crash."""
SERVERS_MAX = 100
"""A schedule may set every link's conditions after each `Heal`, so its size is quadratic."""

_SPARES_LONE_SERVER = ContextVar("spares_lone_server", default=False)


def check_server_count(count: int) -> None:
    """Raise ScenarioError if the fuzzer can't check this many servers."""
    if count > SERVERS_MAX:
        raise ScenarioError(
            f"The fuzzer can check at most {SERVERS_MAX} servers, but this cluster has "
            f"{count:,}. Use fewer servers, such as 3 or 5, which run many more seeds."
        )


@contextmanager
def sparing_lone_servers() -> Iterator[None]:
    """In this block, a cluster's only server doesn't crash or pause, and is never partitioned.

    A program still crashes and pauses. Graded checks run this way, because a submission must get
    the same grade in every release. They can't say so in `Faults`, since teachers write the models.
    """
    token = _SPARES_LONE_SERVER.set(True)
    try:
        yield
    finally:
        _SPARES_LONE_SERVER.reset(token)


def is_spared(servers: Sequence[NodeId]) -> bool:
    """Whether `sparing_lone_servers` applies to this cluster."""
    return len(servers) == 1 and _SPARES_LONE_SERVER.get()


def moved_to(schedule: Schedule, start_ms: float) -> Schedule:
    """Move a schedule, so that its faults start at this time. Those at time 0 stay there."""
    first_ms = min((at_ms for at_ms, _ in schedule if at_ms > 0), default=0.0)
    return [(at_ms and at_ms - first_ms + start_ms, fault) for at_ms, fault in schedule]


def plan_faults(
    faults: Faults,
    allows: Callable[..., bool],
    seed: int,
    servers: Sequence[NodeId],
    clients: Sequence[NodeId],
    crashable: Sequence[NodeId],
    *,
    is_program: bool = False,
) -> tuple[SwarmConfig, Schedule]:
    """Generate a seed's fault schedule, and decide which faults will react to the run itself.

    Each kind of fault has its own random number generator, whose label determines the run.
    """
    check_server_count(len(servers))
    until_ms, lost_disks = faults.fault_phase_ms, _lost_disks(faults, crashable)
    random = Random(f"storm {seed}")
    swarm = SwarmConfig.draw(random)
    fails_alone = len(servers) == 1 and not is_spared(servers)
    schedule = swarm.schedule(
        random, servers, clients, until_ms=until_ms, fails_alone=fails_alone or is_program
    )
    schedule = _with_bounded_clocks(schedule, faults, seed, servers, fails_alone=fails_alone)
    if fails_alone and clients and "partition" in swarm.fault_types:
        random = Random(f"client partitions {seed}")
        schedule += draw_client_partitions(random, servers[0], clients, until_ms=until_ms)
    if faults.corrupted_disks:
        random = Random(f"damage {seed}")
        victims = random.sample(crashable, faults.corrupted_disks)
        schedule += draw_disk_corruption(random, victims, until_ms=until_ms)
    if lost_disks:
        random = Random(f"lost disks {seed}")
        victims = random.sample(crashable, lost_disks)
        schedule += draw_lost_disks(random, victims, until_ms=until_ms)
        # A server that has lost its disk can't recognize a duplicate request, so send none.
        schedule = [(at_ms, _without_duplicates(fault)) for at_ms, fault in schedule]
    fitted = cache(lambda fault: fitted_to_links(fault, faults))  # each `Heal` repeats the links
    schedule = [(at_ms, fitted(fault)) for at_ms, fault in schedule]
    if lost_disks or not allows(*DELAY_FAULTS):
        swarm = replace(swarm, delay_interval_ms=0.0)
    if faults.crashable is not None:
        schedule = [
            (at_ms, fault)
            for at_ms, fault in schedule
            if not isinstance(fault, Kill | Restart) or fault.node in crashable
        ]
    may_isolate = allows(*LEADER_FAULTS) and faults.failures != "crash-stop"
    if len(servers) > 2 and may_isolate and not (lost_disks or swarm.delay_interval_ms):
        swarm = replace(swarm, isolates_leaders=Random(f"mutinies {seed}").random() < 0.7)
    allowed = set(filter(allows, {type(fault) for _, fault in schedule}))
    schedule = [(at_ms, fault) for at_ms, fault in schedule if type(fault) in allowed]
    return swarm, sorted(schedule, key=lambda entry: entry[0])


def plan_first_message_faults(
    faults: Faults, allows: Callable[..., bool], seed: int, messages: Sequence[int]
) -> Schedule:
    """Lose or duplicate some of the messages that the nodes sent as they started.

    They were in flight before any `Link` fault. In an asynchronous model, `DelayedMessages` reaches
    them, but it would break a bound on delay.
    """
    random = Random(f"first messages {seed}")
    if faults.delay_max_ms is None or random.random() < 0.5:
        return []
    kinds = [DropMessage, *([DuplicateMessage] if faults.restarts == "keep" else [])]
    drawn = ((random.choice(kinds), seq) for seq in messages if random.random() < 0.5)
    return [(0.0, kind(seq)) for kind, seq in drawn if allows(Link, kind)]


def default_network(faults: Faults) -> Network | None:
    """Return the network of a model that names none. It uses the whole of a bound on delay."""
    bound_ms = faults.delay_max_ms
    return None if bound_ms is None else Network(delay_ms=(bound_ms / 100, bound_ms))


def fitted_to_links(fault: Fault, faults: Faults) -> Fault:
    """Weaken a `Link` fault until it respects the model's links and its bound on delay."""
    if not isinstance(fault, Link):
        return fault
    link = fault
    if not faults.loses_messages:
        link = replace(link, duplicate=0.0, loss=0.0, block=False)
    if faults.keeps_order:
        link = replace(link, reorder=0.0)
    if (bound_ms := faults.delay_max_ms) is None:
        return link
    high_ms = bound_ms / (1 + REORDER_DELAY_FACTOR)  # leaves room for a reordered message's delay
    if link.reorder and high_ms >= 1:
        return replace(link, delay_ms=(high_ms / 100, high_ms))
    # A slow link stays close to the bound, where a timeout that is too short shows.
    delay_ms = None if link.delay_ms is None else (0.9 * bound_ms, bound_ms)
    return replace(link, delay_ms=delay_ms, reorder=0.0 if delay_ms or link.reorder else None)


def with_existing_fields(schedule: Schedule, servers: Sequence[Node], seed: int) -> Schedule:
    """Corrupt a server's own durable fields if it doesn't have the usual `log` or `snapshot`."""
    random, fields = Random(f"fields {seed}"), {node.id: node._durable for node in servers}
    fitted: Schedule = []
    for at_ms, fault in schedule:
        if not isinstance(fault, CorruptDisk) or fault.field in fields[fault.node]:
            fitted.append((at_ms, fault))
        elif fields[fault.node]:
            fitted.append((at_ms, replace(fault, field=random.choice(fields[fault.node]))))
    return fitted


def _lost_disks(faults: Faults, crashable: Sequence[NodeId]) -> int:
    """Return how many servers lose their disk. Refuse more disk faults than crashes."""
    lost = len(crashable) if faults.restarts in ("lose", "either") else 0
    lost = lost if faults.lost_disks is None else faults.lost_disks
    if max(faults.corrupted_disks, lost) > len(crashable):
        raise ScenarioError(
            f"The disks of {faults.corrupted_disks} servers may be corrupted and those of {lost} "
            f"may be lost, but only {len(crashable)} servers may crash, and disk faults require a "
            "crash. Lower these numbers, or allow more servers to crash."
        )
    return lost


def _with_bounded_clocks(
    schedule: Schedule, faults: Faults, seed: int, servers: Sequence[NodeId], *, fails_alone: bool
) -> Schedule:
    """Replace arbitrary clock skew with skew that respects the model's assumptions."""
    until_ms = faults.fault_phase_ms
    if faults.clock_ratio is not None:
        schedule = [(at_ms, fault) for at_ms, fault in schedule if not isinstance(fault, Skew)]
        random = Random(f"clocks {seed}")
        drift = draw_clock_drift(random, servers, faults.clock_ratio)
        if drift and fails_alone:  # it can drift only against its clients' accurate clocks
            drift = [(0.0, Skew(servers[0], 0, faults.clock_ratio ** random.choice((1, -1))))]
        schedule += drift
        if faults.clock_ratio > 1:
            schedule += draw_partial_partitions(
                Random(f"half cuts {seed}"), servers, until_ms=until_ms
            )
    if faults.clock_error_ms is not None:
        schedule = [(at_ms, fault) for at_ms, fault in schedule if not isinstance(fault, Skew)]
        random = Random(f"clocks {seed}")
        schedule += draw_clock_errors(random, servers, faults.clock_error_ms, until_ms=until_ms)
    return schedule


def _without_duplicates(fault: Fault) -> Fault:
    return replace(fault, duplicate=0.0) if isinstance(fault, Link) else fault
