"""Fuzz targets for Raft, from the basic algorithm to a version with every extension."""

from collections.abc import Callable, Iterable, Iterator
from dataclasses import replace
from functools import partial
from typing import Any, NamedTuple, TypeAlias

from clusterlab.check.global_state import GlobalState, NodeView, node_of
from clusterlab.check.invariants import raft as invariants
from clusterlab.check.invariants import raft_membership, raft_snapshots
from clusterlab.check.invariants.raft_logs import (
    LOG_FIELDS,
    first_difference,
    last_index,
    last_term,
)
from clusterlab.check.model.faults import Faults
from clusterlab.check.model.model import Clients, Model
from clusterlab.check.properties import (
    FAULTS_STOPPED,
    Ghost,
    OnRequest,
    PredicateResult,
    always,
    eventually,
    sometimes,
)
from clusterlab.core.faults import Pause
from clusterlab.core.history import AdminOperation
from clusterlab.core.network import Network
from clusterlab.core.node import Node, NodeId
from clusterlab.core.spec import Counter, KeyValue, Read, Register, Spec, Write
from clusterlab.fuzz.builtin_models import Models, target
from clusterlab.fuzz.builtin_models.workloads import (
    ANSWERED,
    CONVERGENCE_MS,
    KEYS,
    counter_clients,
    store_clients,
)
from clusterlab.protocols.client import Client
from clusterlab.protocols.raft import Raft
from clusterlab.protocols.raft.disk_queue import DiskQueue
from clusterlab.protocols.raft.membership import AddLearner, AddServer, ChangeMembers, RemoveServer
from clusterlab.protocols.raft.production import CompleteRaft, LeasedRaft, ProductionRaft
from clusterlab.protocols.raft.sessions import SessionClient, Sessions
from clusterlab.protocols.raft.snapshots import Snapshots
from clusterlab.protocols.raft.transfer import TransferLeadership
from clusterlab.protocols.systems.mongodb import ReplicaSetMember


def sole_leader(servers: Iterable[NodeView]) -> NodeView | str:
    """Return the leader, or an explanation if there isn't exactly one."""
    leaders = [server for server in servers if server.role == "leader"]
    if len(leaders) == 1:
        return leaders[0]
    return (
        f"there are several leaders: {', '.join(server.id for server in leaders)}"
        if leaders
        else "there is no leader"
    )


def _all_follow(leader: NodeView, servers: Iterable[NodeView]) -> PredicateResult:
    last = last_index(leader)
    for server in servers:
        if server.leader_id != leader.id:
            return (
                f"{server.id} believes that the leader is {server.leader_id}, but it is {leader.id}"
            )
        if first_difference(server, leader, last) is not None or server.commit_index < last:
            return (
                f"{server.id} has not caught up: it has committed {server.commit_index} entries, "
                f"and the leader {leader.id} has {last}"
            )
    return True


@eventually("Converges", within_ms=CONVERGENCE_MS)
def CONVERGES(state: GlobalState) -> PredicateResult:
    """All healthy members agree on a leader and have committed the leader's whole log."""
    servers = [node for node in state.having("current_term", "log") if node.id in state.up]
    leader = sole_leader(servers)
    return leader if isinstance(leader, str) else _all_follow(leader, servers)


PROPERTIES = (
    *invariants.SAFETY,
    *(invariants.LEADER_ELECTED, invariants.ENTRY_COMMITTED, CONVERGES, ANSWERED),
)


@always(
    "ElectionRestriction",
    ghost=invariants.LEADERS,
    reads=(*LOG_FIELDS, "role", "current_term", "voted_for"),
)
def ELECTION_RESTRICTION(state: GlobalState) -> PredicateResult:
    """§5.4.1: a server never votes for a candidate whose log is less up-to-date than its own.

    A wrong vote is far more common than the loss of a committed entry that it can lead to.
    """
    servers = state.having("current_term", "voted_for", "log")
    for candidate in (server for server in servers if server.role == "candidate"):
        term, end = candidate.current_term, (last_term(candidate), last_index(candidate))
        if not state.ghost or any(led.term == term for led in state.ghost):
            continue  # a leader may have changed the logs since the votes
        for voter in servers:
            has_voted = (voter.current_term, voter.voted_for) == (term, candidate.id)
            if has_voted and (last_term(voter), last_index(voter)) > end:
                return (
                    f"{voter.id} has voted for {candidate.id} in term {term}, but its own log "
                    f"is more up-to-date: it ends at index {last_index(voter)} in term "
                    f"{last_term(voter)}, and the candidate's at index {end[1]} in term {end[0]}"
                )
    return True


@target("raft", Raft, sizes=(None,))
def basic_raft_models(node: type[Any], size: int | None, **options: Any) -> Models:
    """The paper's five safety properties, linearizability and liveness."""
    return tuple(
        replace(model, properties=(*model.properties, ELECTION_RESTRICTION))
        for model in raft_models(node, size, **options)
    )


def raft_models(node: type[Any], size: int | None, **options: Any) -> Models:
    """Return the models that the targets for Raft and its extensions start from."""

    def model(default_size: int, clients: Clients, spec: Spec, **more: Any) -> Model:
        servers = default_size if size is None else size
        return Model(
            partial(node.group, servers, spec=spec, **options, **more),
            clients=clients,
            properties=PROPERTIES,
            spec=spec,
            faults=Faults(tolerated_failures=(servers - 1) // 2),
        )

    return (
        # With one entry per message, old and new entries arrive separately (Figure 8).
        model(3, store_clients, KeyValue(), entries_max=1),
        model(5, counter_clients, Counter()),
        model(4, store_clients, KeyValue()),  # with an even size, half is not a majority
    )


@target("raft-disk", DiskQueue, sizes=(None,))
def disk_queue_models(node: type[Any], size: int | None) -> Models:
    """Raft with asynchronous disk writes, several of which can be in flight."""
    return raft_models(node, size, sync_ms=(1, 25), sync_entries_max=1)


@target("replica-set", ReplicaSetMember, sizes=(None,))
def replica_set_models(node: type[Any], size: int | None) -> Models:
    """A MongoDB replica set is linearizable with majority reads and writes."""
    times = {"election_timeout_ms": (150, 300), "heartbeat_ms": 50}
    three, _, four = raft_models(node, size, w="majority", read_concern="linearizable", **times)
    return three, four


@target("raft-sessions", Sessions, sizes=(None,))
def session_models(node: type[Any], size: int | None) -> Models:
    """Raft with a bounded session table, including session eviction."""
    store = raft_models(node, size, sessions_max=3)[0]
    counter = raft_models(node, size or 3, sessions_max=2)[1]
    return (
        replace(store, clients=partial(store_clients, keys=KEYS, kind=SessionClient)),
        replace(counter, clients=partial(counter_clients, kind=SessionClient)),
    )


@target("raft-snapshots", Snapshots, sizes=(None,))
def snapshot_models(node: type[Any], size: int | None, **options: Any) -> Models:
    """Raft with short logs, so snapshots are taken and sent constantly."""
    snapshot_properties = (
        *raft_snapshots.SAFETY,
        raft_snapshots.SNAPSHOT_TAKEN,
        raft_snapshots.SNAPSHOT_SENT,
    )
    models = raft_models(node, size, snapshot_entries=6, chunk_pieces=2, **options)
    return tuple(
        replace(model, properties=(*model.properties, *snapshot_properties)) for model in models
    )


# --- leadership transfer and leases --------------------------------------------------------------

CLOCK_RATIO_MAX = 4.0
"""The maximum ratio between two clock rates. Each clock runs at 0.5 to 2 times normal speed."""

PRODUCTION_FEATURES = (
    ("leadership handed over", "TimeoutNow"),
    ("pre-vote", "RequestPreVote"),
    ("read by a round", "Heartbeat"),
)


class Transfers(NamedTuple):
    """The leadership transfers since the faults stopped."""

    requested: frozenset[tuple[NodeId, NodeId]] = frozenset()
    """Pairs of the server that was asked, and the target."""
    has_succeeded: bool = False


def _track_transfers(ghost: Transfers, node: NodeId, name: str, data: Any) -> Transfers:
    if name == FAULTS_STOPPED:
        return Transfers()
    if name == "invoke" and isinstance(data, TransferLeadership) and data.target != node:
        return ghost._replace(requested=ghost.requested | {(node, data.target)})
    if name == "return" and any((node, "ok", to) == (at, *data[:2]) for at, to in ghost.requested):
        return ghost._replace(has_succeeded=True)
    return ghost


def _has_transferred(state: GlobalState) -> PredicateResult:
    """A healthy cluster can transfer its leadership, unless no other voter is running."""
    if state.ghost.has_succeeded:
        return True
    leader = sole_leader(node for node in state.having("transfer_to") if node.id in state.up)
    if isinstance(leader, str):
        return leader
    return not any(map(node_of(leader).is_valid_target, state.up)) or (
        f"{leader.id} is the leader, and no request to transfer the leadership has succeeded, "
        "although another voter is running and the request was repeated"
    )


TRANSFER_SUCCEEDS = OnRequest(
    "TransferSucceeds",
    "eventually",
    _has_transferred,
    ghost=Ghost(Transfers(), _track_transfers),
    reads=("role", "transfer_to", "config"),
    within_ms=2 * CONVERGENCE_MS,
    request=TransferLeadership,
)


def with_transfers(model: Model) -> Model:
    """Return the model with repeated leadership transfers."""
    names = [server.id for server in model.servers()]
    others = [*names[1:], *names[:1]]
    requests = [(name, TransferLeadership(to)) for name, to in zip(names, others, strict=True)]
    invoke = tuple(2 * requests)
    return replace(model, invoke=invoke, features=PRODUCTION_FEATURES, invoke_on_leader=True)


def transfer_models(node: type[Any], size: int | None, **options: Any) -> Models:
    """Return models with repeated leadership transfers."""
    return tuple(with_transfers(model) for model in snapshot_models(node, size, **options))


def writer_and_readers(servers: tuple[NodeId, ...], _seed: int) -> list[Node]:
    """Create one writer, and two readers that use any server that replies."""
    writes = tuple(Write(number) for number in range(1, 200))
    writer = Client("c1", servers=servers, workload=writes, every_ms=(5, 15), retry_ms=15)
    reads = (Read(),) * 1000
    readers = (
        Client(name, servers=servers, workload=reads, every_ms=(5, 15), retry_ms=60)
        for name in ("c2", "c3")
    )
    return [writer, *readers]


def read_model(node: type[Any], size: int | None, **options: Any) -> Model:
    """Return a model with reads from any server during repeated leadership transfers."""
    servers = partial(node.group, size or 3, spec=Register(), **options)
    names = [server.id for server in servers()]
    return Model(
        servers,
        clients=writer_and_readers,
        invoke=tuple(4 * [(a, TransferLeadership(b)) for a in names for b in names if a != b]),
        properties=(
            *(invariants.ELECTION_SAFETY, invariants.LEADER_ELECTED, invariants.ENTRY_COMMITTED),
            ANSWERED,
        ),
        spec=Register(),
        network=Network(delay_ms=(1.0, 6.0)),  # so a bug can occur within one lease
        features=PRODUCTION_FEATURES,
        invoke_on_leader=True,
    )


@target("raft-production", ProductionRaft, sizes=(None,))
def production_models(node: type[Any], size: int | None) -> Models:
    """Raft with pre-vote, leadership transfer and ReadIndex reads."""
    return (*transfer_models(node, size), read_model(node, size))


LEASE_CLOCK_RATIO = 1.25
"""The maximum ratio between two clock rates that leases tolerate."""


def lease_read_model(node: type[Any], size: int | None) -> Model:
    """Return a model with lease-based reads."""
    model = read_model(node, size, clock_rate_bound=LEASE_CLOCK_RATIO)
    lease_invariants = (raft_membership.LEASE_IS_EXCLUSIVE, raft_membership.LEASE_IS_PROMISED)
    properties = (*model.properties, *lease_invariants)
    return replace(
        model,
        properties=properties,
        faults=replace(model.faults, clock_ratio=LEASE_CLOCK_RATIO, without=(Pause,)),
    )


# --- membership changes --------------------------------------------------------------------------


@eventually("MembersConverge", within_ms=2 * CONVERGENCE_MS)
def MEMBERS_CONVERGE(state: GlobalState) -> PredicateResult:
    """The current members agree on a leader and have committed the leader's whole log."""
    leader = sole_leader(state.having("current_term", "config"))
    if isinstance(leader, str):
        return leader
    return _all_follow(leader, (state[name] for name in leader.config.servers))


MembershipChanges: TypeAlias = Callable[[tuple[NodeId, ...]], Iterable[AdminOperation]]


def _membership_changes(names: tuple[NodeId, ...]) -> Iterator[AdminOperation]:
    first, last = names[0], names[-1]
    half = len(names) // 2 + 1
    yield from (AddServer(last), RemoveServer(first), AddLearner(names[-2]))
    yield from (AddServer(first), RemoveServer(names[1]), AddServer(names[1]))
    yield from (ChangeMembers(names[-half:]), ChangeMembers(names[:half]))


def with_membership_changes(model: Model, changes_for: MembershipChanges | None = None) -> Model:
    """Return the model with membership change requests added throughout the run."""
    names = tuple(server.id for server in model.servers())
    changes = (changes_for or _membership_changes)(names)
    requests = tuple((name, request) for request in changes for name in names)
    other_properties = (
        prop for prop in model.properties if prop not in (CONVERGES, *invariants.SAFETY)
    )
    return replace(
        model,
        invoke=(*model.invoke, *requests),
        properties=(
            *raft_membership.SAFETY,
            *(raft_membership.CONFIGURATION_CHANGED, raft_membership.JOINT_CONSENSUS),
            *other_properties,
            MEMBERS_CONVERGE,
        ),
        faults=replace(
            model.faults,
            tolerated_failures=0,  # the cluster may shrink to two members, and then needs both
        ),
    )


CORRUPTION_DETECTED = sometimes(
    "a server misses a part of its log",
    lambda state: any(server.lost[1] for server in state.having("lost", "log")),
    reads=("lost", "log"),
)


def with_disk_corruption(model: Model, voters_min: int) -> Model:
    """Return the model with disk corruption, and with at least `voters_min` voters at all times.

    The servers with corrupted disks are a minority of every possible configuration.
    """

    def changes(names: tuple[NodeId, ...]) -> Iterator[AdminOperation]:
        if len(names) > voters_min:
            yield from (AddServer(names[-1]), ChangeMembers(names[1:]))
            yield from (ChangeMembers(names[-voters_min:]), ChangeMembers(names[:voters_min]))
            yield AddLearner(names[-1])

    changing = with_membership_changes(model, changes)
    properties = tuple(
        invariants.INDICES_MONOTONIC if prop is invariants.MONOTONIC else prop
        for prop in changing.properties
    )
    corrupted_disks = (voters_min - 1) // 2
    if corrupted_disks:
        properties += (CORRUPTION_DETECTED,)
    return replace(
        changing,
        properties=properties,
        faults=replace(changing.faults, corrupted_disks=corrupted_disks),
    )


@target("raft-membership", LeasedRaft, sizes=(None,))
def membership_models(node: type[Any], size: int | None) -> Models:
    """Raft with membership changes. Leases assume clock rates within 4x."""
    voters = ("n1", "n2", "n3")[:size]
    models = transfer_models(node, size or 5, voters=voters, clock_rate_bound=CLOCK_RATIO_MAX)
    return (*(with_membership_changes(model) for model in models), lease_read_model(node, size))


@target("raft-complete", CompleteRaft, sizes=(None,))
def complete_raft_models(node: type[Any], size: int | None) -> Models:
    """Raft with every extension enabled, plus disk corruption."""
    options = {"clock_rate_bound": CLOCK_RATIO_MAX, "sync_ms": (1, 60), "sync_entries_max": 2}
    three_voters = transfer_models(node, size or 4, voters=("n1", "n2", "n3")[:size], **options)[0]
    five_voters, fixed_membership = transfer_models(node, size or 5, **options)[1:]
    voters_min = min(3, size or 3)
    return (
        with_disk_corruption(three_voters, voters_min),
        with_disk_corruption(five_voters, voters_min),
        with_disk_corruption(fixed_membership, size or 5),
    )
