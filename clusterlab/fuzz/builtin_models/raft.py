"""The checks of Raft, from the basic algorithm to a version with every extension."""

from collections.abc import Callable, Iterable, Iterator
from contextlib import suppress
from dataclasses import replace
from functools import partial
from typing import Any, NamedTuple, TypeAlias

from clusterlab.check.global_state import GlobalState, NodeView, node_of
from clusterlab.check.invariants import (
    evidence,
    raft_configurations,
    raft_membership,
    raft_snapshots,
    reads,
)
from clusterlab.check.invariants import raft as invariants
from clusterlab.check.invariants.raft_configurations import disjoint_quorums
from clusterlab.check.invariants.raft_logs import (
    LOG_FIELDS,
    first_difference,
    last_index,
    last_term,
    offset,
)
from clusterlab.check.model.faults import Faults
from clusterlab.check.model.model import Clients, Model
from clusterlab.check.properties import (
    FAULTS_STOPPED,
    Ghost,
    GivenQuorum,
    OnRequest,
    PredicateResult,
    Property,
    always,
    always_step,
    eventually,
    sometimes,
)
from clusterlab.check.step_notes import STEP_NOTE, StepGhost
from clusterlab.core.errors import NodeError
from clusterlab.core.faults import Pause
from clusterlab.core.history import AdminOperation
from clusterlab.core.network import Network
from clusterlab.core.node import WORLD, Deliver, Node, NodeId, Start, restart, step
from clusterlab.core.spec import Counter, KeyValue, Read, Register, Spec, Write
from clusterlab.fuzz.builtin_models import (
    FuzzTarget,
    Models,
    keeps_disks,
    rule_for,
    target,
    with_properties,
)
from clusterlab.fuzz.builtin_models.leaders import (
    applies_once,
    has_applied_as_leader,
    leaders_with_clocks,
    rivals,
    sole_leader,
    surviving,
    timed,
)
from clusterlab.fuzz.builtin_models.staging import replies, scratch_copy
from clusterlab.fuzz.builtin_models.variations import (
    SLUGGISH,
    UNRULY,
    names_of,
    on_bad_networks,
    with_options,
)
from clusterlab.fuzz.builtin_models.workloads import (
    ANSWERED,
    CONVERGENCE_MS,
    KEYS,
    counter_clients,
    store_clients,
)
from clusterlab.protocols.client import Client, Request, RoundRobinClient
from clusterlab.protocols.raft import Raft
from clusterlab.protocols.raft.async_disk import AsyncDisk
from clusterlab.protocols.raft.check_quorum import CheckQuorum
from clusterlab.protocols.raft.configuration import Configurable
from clusterlab.protocols.raft.disk_queue import DiskQueue
from clusterlab.protocols.raft.leader_contact import CalledElection
from clusterlab.protocols.raft.membership import (
    AddLearner,
    AddServer,
    ChangeMembers,
    Membership,
    RemoveServer,
)
from clusterlab.protocols.raft.messages import CANDIDATE, LEADER, RequestVote, VoteReply
from clusterlab.protocols.raft.prevote import PreVote
from clusterlab.protocols.raft.production import CompleteRaft, LeasedRaft, ProductionRaft
from clusterlab.protocols.raft.reads import LeaseReads, ReadIndex
from clusterlab.protocols.raft.sessions import SessionClient, Sessions
from clusterlab.protocols.raft.snapshots import InstallSnapshot, Snapshots, pieces
from clusterlab.protocols.raft.transfer import LeadershipTransfer, TimeoutNow, TransferLeadership

CLOCK_RATIO_MAX = 4.0
"""The maximum ratio between two clock rates. Each clock runs at 0.5 to 2 times normal speed."""


LEASE_CLOCK_RATIO = 1.25
"""The maximum ratio between two clock rates that leases tolerate."""

PRODUCTION_FEATURES = (
    ("leadership handed over", "TimeoutNow"),
    ("pre-vote", "RequestPreVote"),
    ("read by a round", "Heartbeat"),
)

# --- properties ----------------------------------------------------------------------------------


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
                f"and the log of the leader {leader.id} has {last}"
            )
    return True


@eventually("Converges", within_ms=CONVERGENCE_MS)
def CONVERGES(state: GlobalState) -> PredicateResult:
    """All healthy members agree on a leader and have committed the leader's whole log."""
    servers = [node for node in state.having("current_term", "log") if node.id in state.up]
    leader = sole_leader(servers)
    return leader if isinstance(leader, str) else _all_follow(leader, servers)


def _members_converge(state: GlobalState) -> PredicateResult:
    """The current members agree on a leader and have committed the leader's whole log."""
    servers = [node for node in state.having("current_term", "config") if node.id in state.up]
    leader = sole_leader(servers)
    if isinstance(leader, str):
        return leader
    return _all_follow(leader, (state[name] for name in leader.config.servers if name in state.up))


MEMBERS_CONVERGE = GivenQuorum(
    **vars(eventually("MembersConverge", _members_converge, within_ms=2 * CONVERGENCE_MS)),
    configurations=lambda server: server.configurations,
)


@eventually("MembershipChangeEnds", within_ms=2 * CONVERGENCE_MS)
def MEMBERSHIP_CHANGE_ENDS(state: GlobalState) -> PredicateResult:
    """Every membership change is completed or given up, so that the next one can begin."""
    leader = sole_leader(node for node in state.having("proposed") if node.id in state.up)
    if isinstance(leader, str):
        return leader
    if leader.config.old:
        return f"the leader {leader.id} is still in a joint configuration"
    reason = node_of(leader).validate_change(leader.config)
    return reason is None or f"the leader {leader.id} would refuse any change, with {reason!r}"


@eventually("ElectionsStop", within_ms=CONVERGENCE_MS, reads=("role", "current_term"), stays=True)
def ELECTIONS_STOP(state: GlobalState) -> PredicateResult:
    """Dissertation §9.6: with Pre-Vote, even a server that is cut off stops raising its term."""
    for server in state.having("role", "current_term"):
        if server.role == CANDIDATE:
            return (
                f"{server.id} is still starting elections, and has reached term "
                f"{server.current_term}. Its term will depose any leader that it reaches"
            )
    return True


PROPERTIES = (
    *invariants.SAFETY,
    *(invariants.LEADER_ELECTED, invariants.ENTRY_COMMITTED, CONVERGES, ANSWERED),
)
CORRUPTION_DETECTED = sometimes(
    "a server misses a part of its log",
    lambda state: any(server.lost[1] for server in state.having("lost", "log")),
    reads=("lost", "log"),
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

# --- invariants that stage an unlucky run --------------------------------------------------------


def _dropped_entry(before: NodeView, after: NodeView) -> int | None:
    """Return the index of an entry from the current term that was on disk, and is gone."""
    if not before.log or not before.log[-1].term == before.current_term == after.current_term:
        return None
    last = offset(before) + len(before.log)
    return last if last_index(after) < last else None


@always_step("AcknowledgedEntriesStay")
def ACKNOWLEDGED_ENTRIES_STAY(before: NodeView, after: NodeView) -> PredicateResult:
    """A follower keeps what its leader has sent it, even if an earlier message arrives late.

    A late snapshot is rare, so a follower that is two entries ahead of its commit index gets one.
    """
    if not hasattr(after, "current_term"):
        return True
    rule = "The leader counts on every entry that a follower has acknowledged"
    if (index := _dropped_entry(before, after)) is not None:
        return f"{after.id} deleted entry {index}, which its current leader had sent. {rule}"
    follower, late = node_of(after), after.commit_index + 1
    has_new = isinstance(follower, Snapshots) and len(after.log) > len(before.log)
    if not has_new or after.leader_id in (None, after.id) or late >= follower.synced_index:
        return True
    with suppress(NodeError, AssertionError):
        sender = scratch_copy(follower)
        sender.commit(late)
        data = pieces(sender.applied_state())
        m = InstallSnapshot(after.current_term, late, follower.term_at(late), 0, data, True)
        installed = step(follower, Deliver(after.leader_id, m)).node
        if (index := _dropped_entry(after, NodeView(installed))) is not None:
            return (
                f"{after.id} has acknowledged entry {index}, but would delete it if a snapshot "
                f"through entry {late} arrived late. {rule}"
            )
    return True


@always_step("RequestsApplyOnce")
def REQUESTS_APPLY_ONCE(before: NodeView, after: NodeView) -> PredicateResult:
    """A request that is in the log for a second time changes nothing, however late it comes."""
    if not has_applied_as_leader(before, after):
        return True
    leader: Any = node_of(after)
    applied = leader.entries_after(leader.offset, leader.last_applied - leader.offset)
    commands = [entry.command for entry in applied[-8:]]
    return applies_once(leader, commands, type(leader).apply, _accepts_after_restart)


def _accepts_after_restart(leader: Any, command: Any) -> bool:
    """Whether a new leader takes a request again. A class may find duplicates in its log."""
    copy = scratch_copy(step(restart(leader), Start()).node)
    copy.become_leader()
    last = copy.last_log_index
    copy.on_request(command.client, Request(command.serial, command.operation))
    return bool(copy.received) or copy.last_log_index > last


@always_step("SwapIsSafe")
def SWAP_IS_SAFE(before: NodeView, after: NodeView) -> PredicateResult:
    """The quorums of successive configurations overlap, even if only one voter is replaced."""
    if not isinstance(node_of(after), Membership) or after.role != LEADER:
        return True
    if before.has_committed_in_term() or not after.has_committed_in_term():
        return True  # once in a term is enough
    replaced, *kept = after.config.voters
    with suppress(NodeError, AssertionError):
        leader = scratch_copy(node_of(after))
        leader.on_change_members(WORLD, ChangeMembers((*kept, "spare")))
        if leader.proposed not in (None, after.proposed):
            new = leader.next_configuration(leader.proposed)
            if quorums := disjoint_quorums(after.config, new):
                return (
                    f"{after.id} would replace {replaced} with a spare server in one step, so "
                    f"{quorums} could each elect a leader. A swap is two changes"
                )
    return True


def _track_orders(ghost: tuple[Any, ...], node: NodeId, name: str, data: Any) -> Any:
    """Remember every TimeoutNow, since a copy of it may arrive at any later time."""
    if name != STEP_NOTE:
        return ghost
    return ghost + tuple((node, dst, m) for dst, m in data.sent if isinstance(m, TimeoutNow))


@timed("LeaseIsRespected", StepGhost((), _track_orders))
def LEASE_IS_RESPECTED(state: GlobalState) -> PredicateResult:
    """While a leader relies on a lease, no server that granted it would vote for a rival."""
    for leader in leaders_with_clocks(state, "leased"):
        if not leader.has_lease():
            continue
        for src, dst, order in state.ghost:
            if any(
                isinstance(m, CalledElection) and m.term > leader.current_term
                for m in replies(state, dst, src, order)
            ):
                return (
                    f"{leader.id} answers reads under a lease, but a late TimeoutNow from {src} "
                    f"would let {dst} take over at once, so a read can be stale"
                )
        request = RequestVote(leader.current_term + 1, leader.last_log_index, leader.current_term)
        _, granters = leader._rounds.get(leader._lease_round, (0, ()))
        for granter in sorted({*granters} - {leader.id}):
            for rival in rivals(leader, granter):
                if VoteReply(request.term, True) in replies(state, granter, rival, request):
                    return (
                        f"{leader.id} still answers reads under a lease from {granter}, but "
                        f"{granter} would already vote for {rival}, so a read can be stale"
                    )
    return True


# --- rules ---------------------------------------------------------------------------------------


def _with_clock_bound(model: Model) -> Model:
    """Limit the clocks if the servers use leases, which a subclass may turn on by itself."""
    server = model.servers()[0]
    if not isinstance(server, LeaseReads) or model.faults.clock_ratio is not None:
        return model
    ratio = min(server.clock_rate_bound, CLOCK_RATIO_MAX)
    return replace(model, faults=replace(model.faults, clock_ratio=ratio))


def _with_own_quorums(model: Model) -> Model:
    """Let a class that counts votes itself elect with more than a majority, and commit with less.

    LeaderCompleteness still checks the result.
    """
    server = model.servers()[0]
    if not isinstance(server, Raft):
        return model
    counting = (server.on_vote_reply, server.count_votes, server.is_quorum)
    if all(method.__module__.startswith("clusterlab.") for method in counting):
        return model
    kept = (prop for prop in model.properties if prop.name != invariants.QUORUM_LOG_INV.name)
    return replace(model, properties=tuple(kept))


def _with_lasting_faults(model: Model) -> Model:
    """Require progress under the lasting faults that a class's extensions are meant for.

    Without Pre-Vote, a server that hears the leader too late or never keeps deposing it. Without
    CheckQuorum, a leader that has lost its majority keeps its followers from voting.
    """
    server = model.servers()[0]
    if not isinstance(server, Raft) or server.members != names_of(model, Node):
        return model
    voters = (server.voters if isinstance(server, Configurable) else ()) or server.members
    has_fixed_voters = voters == server.members and all(
        isinstance(operation, TransferLeadership) for _, operation in model.invoke
    )
    if not (isinstance(server, PreVote) and isinstance(server, CheckQuorum) and has_fixed_voters):
        return surviving(model, "steady-delays")
    model = surviving(model, "partial-partition", "one-way-link", "slow-node", "steady-delays")
    return with_properties(model, [ELECTIONS_STOP] if model.faults.lasting else [])


@rule_for(LeadershipTransfer)
def _transfer_rule(_: Raft, model: Model) -> Iterator[Property]:
    if ANSWERED in model.properties:  # a variant on a bad network requires no progress
        yield TRANSFER_SUCCEEDS


@rule_for(Membership)
def _membership_rule(_: Raft, model: Model) -> Iterator[Property]:
    if MEMBERS_CONVERGE in model.properties:
        yield MEMBERSHIP_CHANGE_ENDS


@rule_for(Raft)
def _log_rule(server: Raft, model: Model) -> Iterator[Property]:
    if not keeps_disks(model) or server.members != names_of(model, Node):
        return
    yield from (evidence.MATCH_INDEX_IS_TRUE, evidence.VOTES_WERE_CAST, ELECTION_RESTRICTION)
    yield from (ACKNOWLEDGED_ENTRIES_STAY, REQUESTS_APPLY_ONCE)
    if not isinstance(server, Snapshots):
        yield invariants.ELECTION_SAFETY_INV
    if isinstance(server, Configurable):
        yield raft_membership.USES_LATEST_CONFIGURATION
        yield from (raft_configurations.CHANGE_IS_SAFE, SWAP_IS_SAFE)
        yield raft_configurations.CONFIGURATION_FOLLOWS_LOG
    if isinstance(server, ReadIndex):
        yield reads.READ_SEES_EARLIER_TERMS
        if not isinstance(server, LeaseReads):
            yield reads.READ_IS_CONFIRMED
        elif model.faults.clock_ratio is not None:
            yield LEASE_IS_RESPECTED
            if not model.faults.allows(Pause):
                yield from (raft_membership.LEASE_IS_EXCLUSIVE, raft_membership.LEASE_IS_PROMISED)


RAFT_RULES = (
    _with_clock_bound,
    _with_own_quorums,
    _with_lasting_faults,
    _transfer_rule,
    _membership_rule,
    _log_rule,
)

# --- variants ------------------------------------------------------------------------------------


def _variants(target: FuzzTarget, node: type[Any], size: int | None) -> Iterator[Model]:
    """Use every extension that the class has, in whichever combination."""
    if not issubclass(node, Raft) or issubclass(node, Sessions):
        yield from on_bad_networks(target, node, size)
        return
    three, five, four = (_extended(model) for model in raft_models(node, size))
    yield replace(three, network=SLUGGISH)
    yield replace(five, network=SLUGGISH)
    yield replace(with_options(four, batch_delay_ms=5), network=UNRULY)
    if issubclass(node, Membership) and (size or 5) > 2:
        growing = with_options(five, voters=names_of(five, Raft)[:3])
        yield replace(with_membership_changes(growing), invoke_on_leader=True)
        yield replace(with_membership_changes(five), invoke_on_leader=True, network=UNRULY)
        if issubclass(node, ReadIndex):
            names = names_of(five, Raft)
            learners = [(name, AddLearner(new)) for name in 3 * names[:3] for new in names[3:]]
            changing = with_membership_changes(growing)
            yield replace(
                changing,
                invoke=tuple(learners),
                invoke_again=True,
                invoke_on_leader=True,
                network=UNRULY,
            )
    if issubclass(node, ReadIndex):
        yield replace(three, network=replace(UNRULY, loss=0.1))
    if issubclass(node, LeaseReads):
        yield replace(three, faults=replace(three.faults, without=(Pause,)))


def _extended(model: Model) -> Model:
    """Turn on the extensions of Raft that do nothing with their default options."""
    server = model.servers()[0]
    if isinstance(server, Snapshots):
        model = with_options(model, snapshot_entries=4, chunk_pieces=3)
        model = replace(model, properties=(*model.properties, raft_snapshots.STATE_MATCHES_LOG))
    if isinstance(server, AsyncDisk):
        model = with_options(model, sync_ms=(1, 40), sync_entries_max=2)
    return with_transfers(model) if isinstance(server, LeadershipTransfer) else model


# --- targets -------------------------------------------------------------------------------------


@target(
    "raft",
    Raft,
    sizes=(None,),
    variants=_variants,
    rules=RAFT_RULES,
    roles=(Client, RoundRobinClient),
)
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


@target("raft-disk", DiskQueue, sizes=(None,), variants=_variants, rules=RAFT_RULES)
def disk_queue_models(node: type[Any], size: int | None) -> Models:
    """Raft with asynchronous disk writes, several of which can be in flight."""
    return raft_models(node, size, sync_ms=(1, 25), sync_entries_max=1)


@target(
    "raft-sessions",
    Sessions,
    sizes=(None,),
    variants=_variants,
    rules=RAFT_RULES,
    roles=(SessionClient,),
)
def session_models(node: type[Any], size: int | None) -> Models:
    """Raft with a bounded session table, including session eviction."""
    store = raft_models(node, size, sessions_max=3)[0]
    counter = raft_models(node, size or 3, sessions_max=2)[1]
    return (
        replace(store, clients=partial(store_clients, keys=KEYS, kind=SessionClient)),
        replace(counter, clients=partial(counter_clients, kind=SessionClient)),
    )


@target("raft-snapshots", Snapshots, sizes=(None,), variants=_variants, rules=RAFT_RULES)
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


def with_transfers(model: Model) -> Model:
    """Return the model with repeated leadership transfers."""
    names = [server.id for server in model.servers()]
    others = [*names[1:], *names[:1]]
    requests = [(name, TransferLeadership(to)) for name, to in zip(names, others, strict=True)]
    invoke = tuple(2 * requests)
    return replace(
        model, invoke=invoke, invoke_again=True, features=PRODUCTION_FEATURES, invoke_on_leader=True
    )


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
        invoke_again=True,
        properties=(
            *(invariants.ELECTION_SAFETY, invariants.LEADER_ELECTED, invariants.ENTRY_COMMITTED),
            ANSWERED,
        ),
        spec=Register(),
        network=Network(delay_ms=(1.0, 6.0)),  # so a bug can occur within one lease
        features=PRODUCTION_FEATURES,
        invoke_on_leader=True,
    )


@target("raft-production", ProductionRaft, sizes=(None,), variants=_variants, rules=RAFT_RULES)
def production_models(node: type[Any], size: int | None) -> Models:
    """Raft with pre-vote, leadership transfer and ReadIndex reads."""
    return (*transfer_models(node, size), read_model(node, size))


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


@target("raft-membership", LeasedRaft, sizes=(None,), variants=_variants, rules=RAFT_RULES)
def membership_models(node: type[Any], size: int | None) -> Models:
    """Raft with membership changes. Leases assume bounded clock drift."""
    voters = ("n1", "n2", "n3")[:size]
    models = transfer_models(node, size or 5, voters=voters, clock_rate_bound=CLOCK_RATIO_MAX)
    return (*(with_membership_changes(model) for model in models), lease_read_model(node, size))


@target("raft-complete", CompleteRaft, sizes=(None,), variants=_variants, rules=RAFT_RULES)
def complete_raft_models(node: type[Any], size: int | None) -> Models:
    """Raft with every extension enabled, plus disk corruption. Assumes bounded clock drift."""
    options = {"clock_rate_bound": CLOCK_RATIO_MAX, "sync_ms": (1, 60), "sync_entries_max": 2}
    three_voters = transfer_models(node, size or 4, voters=("n1", "n2", "n3")[:size], **options)[0]
    five_voters, fixed_membership = transfer_models(node, size or 5, **options)[1:]
    voters_min = min(3, size or 3)
    return (
        with_disk_corruption(three_voters, voters_min),
        with_disk_corruption(five_voters, voters_min),
        with_disk_corruption(fixed_membership, size or 5),
    )
