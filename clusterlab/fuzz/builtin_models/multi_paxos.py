"""The checks of Multi-Paxos."""

from collections.abc import Iterator
from contextlib import suppress
from dataclasses import replace
from functools import partial
from typing import Any

from clusterlab.check.global_state import GlobalState, NodeView, node_of
from clusterlab.check.invariants import evidence
from clusterlab.check.invariants import multi_paxos as slot_invariants
from clusterlab.check.model.faults import Faults
from clusterlab.check.model.model import Clients, Model
from clusterlab.check.properties import PredicateResult, Property, always_step, eventually
from clusterlab.core.errors import NodeError
from clusterlab.core.node import NodeId
from clusterlab.core.spec import Counter, Get, KeyValue, Spec
from clusterlab.fuzz.builtin_models import FuzzTarget, Models, keeps_disks, rule_for, target
from clusterlab.fuzz.builtin_models.leaders import (
    applies_once,
    has_applied_as_leader,
    leaders_with_clocks,
    rivals,
    sole_leader,
    surviving,
    timed,
)
from clusterlab.fuzz.builtin_models.paxos import with_flexible_quorums
from clusterlab.fuzz.builtin_models.staging import replies, scratch_copy
from clusterlab.fuzz.builtin_models.variations import SLUGGISH, UNRULY, with_options
from clusterlab.fuzz.builtin_models.workloads import (
    ANSWERED,
    CONVERGENCE_MS,
    counter_clients,
    store_clients,
)
from clusterlab.protocols.multi_paxos import MultiPaxos
from clusterlab.protocols.multi_paxos.messages import Command, Prepare, Promise
from clusterlab.protocols.paxos import Ballot, Proposal

LEASE_MS = 120
"""The length of a lease. It is less than the shortest election timeout."""


# --- properties ----------------------------------------------------------------------------------


@eventually("CaughtUp", within_ms=CONVERGENCE_MS)
def CAUGHT_UP(state: GlobalState) -> PredicateResult:
    """All healthy members agree on a leader and have executed the leader's whole log."""
    replicas = [node for node in slot_invariants.replicas(state) if node.id in state.up]
    leader = sole_leader(replicas)
    if isinstance(leader, str):
        return leader
    last = leader.snapshot.slot + len(leader.log)
    for replica in replicas:
        if replica.leader_id != leader.id:
            return (
                f"{replica.id} believes that the leader is {replica.leader_id}, but it is "
                f"{leader.id}"
            )
        if replica.executed < last:
            return (
                f"the leader {leader.id} has {last} slots, but {replica.id} has executed only "
                f"{replica.executed}"
            )
    return True


@timed("LeaseIsRespected")
def LEASE_IS_RESPECTED(state: GlobalState) -> PredicateResult:
    """While a leader relies on a lease, no acceptor that granted it would promise a rival."""
    for leader in leaders_with_clocks(state, "renewed_ms"):
        if not leader.holds_lease():
            continue
        bound = [leader.id]
        for peer in leader.peers:
            is_free = state[peer].promised > leader.promised or any(
                _would_promise(state, state[peer], rival) for rival in rivals(leader, peer)
            )
            if not is_free:
                bound.append(peer)
            elif _counts_lease_of(leader, state[leader.id].renewed_ms.get(peer)):
                return (
                    f"{leader.id} still answers reads under a lease from {peer}, but {peer} would "
                    "already promise a rival's ballot, so a read can be stale"
                )
        if not leader.has_phase_2_quorum(bound):
            return f"{leader.id} answers reads under a lease that no quorum has granted"
    return True


def _would_promise(state: GlobalState, acceptor: NodeView, rival: NodeId) -> bool:
    prepare = Prepare(Ballot(acceptor.promised.round + 1, rival), acceptor.executed + 1)
    return any(isinstance(m, Promise) for m in replies(state, acceptor.id, rival, prepare))


def _counts_lease_of(leader: Any, renewed_ms: int | None) -> bool:
    """Whether a leader's copy would hold the lease if all acceptors had renewed it then."""
    leader.renewed_ms = dict.fromkeys(leader.peers, renewed_ms)
    return renewed_ms is not None and bool(leader.holds_lease())


@timed("ReadSeesEarlierBallots")
def READ_SEES_EARLIER_BALLOTS(state: GlobalState) -> PredicateResult:
    """A leader answers no read on its own until it has executed what earlier leaders have."""
    for leader in leaders_with_clocks(state, "renewed_ms"):
        inherited = map(leader.proposal_at, range(leader.executed + 1, leader.recovered + 1))
        if any(proposal and proposal.value for proposal in inherited) and leader.may_read():
            return (
                f"{leader.id} answers reads before executing slot {leader.recovered}, which an "
                "earlier leader may have acknowledged"
            )
    return True


@always_step("RequestsApplyOnce")
def REQUESTS_APPLY_ONCE(before: NodeView, after: NodeView) -> PredicateResult:
    """A request that is in the log for a second time changes nothing, however late it comes."""
    if not has_applied_as_leader(before, after):
        return True
    leader: Any = node_of(after)
    applied = leader.log[: leader.executed - leader.snapshot.slot]
    commands = [proposal and proposal.value for proposal in applied[-8:]]
    return applies_once(leader, commands, type(leader).execute, _accepts_every_request)


def _accepts_every_request(leader: Any, _command: Any) -> bool:
    """A class with its own `on_request` may find duplicates in its log."""
    return type(leader).on_request is MultiPaxos.on_request


@always_step("HighestBallotWins")
def HIGHEST_BALLOT_WINS(before: NodeView, after: NodeView) -> PredicateResult:
    """A new leader prefers the higher of two ballots, even if they have the same round.

    Rivals often pick the same round, but seldom both get a command accepted. So this asks a copy.
    """
    low, high = getattr(before, "promised", None), getattr(after, "promised", None)
    if not (isinstance(low, Ballot) and isinstance(high, Ballot)):
        return True
    if low >= high or low.round != high.round:
        return True
    slot, newer = after.executed + 1, Ballot(high.round + 1, after.id)
    old, new = (Command(ballot.proposer, 1, Get("x")) for ballot in (low, high))
    reports = [Promise(newer, slot, (one,)) for one in (Proposal(low, old), Proposal(high, new))]
    for order in (reports, reports[::-1]):
        with suppress(NodeError, AttributeError):  # a class may expect promises of its own
            if scratch_copy(node_of(after)).pick_command(slot, order) == old:
                return (
                    f"if promises reported commands from ballots {low} and {high} for one slot, "
                    f"{after.id} would propose the one from {low}, although the other may be chosen"
                )
    return True


# --- rules ---------------------------------------------------------------------------------------


def _with_clock_bound(model: Model) -> Model:
    """Limit the clocks if the servers use leases, which a subclass may turn on by itself."""
    server = model.servers()[0]
    if not isinstance(server, MultiPaxos) or model.faults.clock_ratio is not None:
        return model
    if server.lease_ms is None:
        return model
    return replace(model, faults=replace(model.faults, clock_ratio=server.clock_ratio))


def _with_lasting_faults(model: Model) -> Model:
    """Without leases, a replica that can't hear the leader keeps preempting it."""
    server = model.servers()[0]
    if not isinstance(server, MultiPaxos) or server.quorums is not None:
        return model
    if server.lease_ms is None:
        return surviving(model, "steady-delays")
    return surviving(model, "partial-partition", "steady-delays")


@rule_for(MultiPaxos)
def _slot_rule(server: MultiPaxos, model: Model) -> Iterator[Property]:
    if keeps_disks(model):
        yield from (evidence.REPLIES_WERE_SENT, evidence.SLOT_PROPOSAL_IS_SAFE, REQUESTS_APPLY_ONCE)
        yield HIGHEST_BALLOT_WINS
        if server.lease_ms is not None:
            yield from (LEASE_IS_RESPECTED, READ_SEES_EARLIER_BALLOTS)


# --- the target and its variants -----------------------------------------------------------------


def _variants(target: FuzzTarget, node: type[Any], size: int | None) -> Iterator[Model]:
    busy, leased, _, five = target.models(node, size)
    yield replace(busy, network=SLUGGISH)
    yield replace(with_options(five, MultiPaxos, snapshot_every=None, alpha=4), network=SLUGGISH)
    yield replace(with_options(leased, MultiPaxos, commands_max=1), network=UNRULY)
    yield replace(with_flexible_quorums(five, MultiPaxos, MultiPaxos), network=UNRULY)
    yield replace(
        with_options(busy, MultiPaxos, lease_ms=LEASE_MS), network=replace(UNRULY, loss=0.25)
    )


@target(
    "multipaxos",
    MultiPaxos,
    sizes=(None,),
    variants=_variants,
    rules=(_with_clock_bound, _with_lasting_faults, _slot_rule),
)
def multi_paxos_models(node: type[Any], size: int | None) -> Models:
    """One value is chosen per slot. Leases assume bounded clock drift."""

    def model(default_size: int, clients: Clients, spec: Spec, **options: Any) -> Model:
        servers = default_size if size is None else size
        return Model(
            partial(node.group, servers, spec=spec, **options),
            clients=clients,
            properties=(
                *slot_invariants.SAFETY,
                *(
                    slot_invariants.LEADER_ELECTED,
                    slot_invariants.SLOT_EXECUTED,
                    CAUGHT_UP,
                    ANSWERED,
                ),
            ),
            spec=spec,
            features=(("catching up", "Learn"), ("snapshot sent", "TakeSnapshot")),
            faults=Faults(
                tolerated_failures=(servers - 1) // 2,
                clock_ratio=node.clock_ratio if "lease_ms" in options else None,
            ),
        )

    # These clients have no think time, so many commands are in flight at once.
    busy_clients = partial(store_clients, count=6, every_ms=0)
    return (
        # One command per message and frequent snapshots cause gaps and state transfers.
        model(3, busy_clients, KeyValue(), commands_max=1, snapshot_every=10),
        model(5, counter_clients, Counter(), snapshot_every=25, lease_ms=LEASE_MS),
        model(3, store_clients, KeyValue(), snapshot_every=10, lease_ms=LEASE_MS, batch_delay_ms=0),
        model(5, store_clients, KeyValue(), snapshot_every=3, alpha=1),
    )
