"""The checks of leader election by the highest ID, and by a lease."""

from contextlib import suppress
from functools import partial
from typing import Any

from clusterlab.check.global_state import GlobalState, NodeView, node_of, read_field
from clusterlab.check.model.faults import Faults
from clusterlab.check.model.model import Model
from clusterlab.check.properties import PredicateResult, always, always_step, eventually
from clusterlab.core.errors import NodeError
from clusterlab.core.faults import Pause
from clusterlab.core.node import Deliver, Env, step
from clusterlab.fuzz.builtin_models import rule, target
from clusterlab.fuzz.builtin_models.leaders import LEADER
from clusterlab.fuzz.builtin_models.staging import scratch_copy
from clusterlab.fuzz.builtin_models.workloads import CONVERGENCE_MS
from clusterlab.protocols.election.bully import Bully
from clusterlab.protocols.election.lease import LeaseCandidate, LeaseIs, LeaseStore, Worker
from clusterlab.protocols.election.ring import Ring


@eventually("TheHighestLeads", within_ms=CONVERGENCE_MS)
def HIGHEST_LEADS(state: GlobalState) -> PredicateResult:
    """Eventually, all healthy nodes follow the healthy node with the highest ID."""
    servers = [node for node in state.having("role", "leader") if node.id in state.up]
    highest = servers[-1]
    for server in servers:
        if server.leader not in (highest.id, getattr(highest, "number", None)):
            return f"{server.id} follows {server.leader}, but {highest.id} has the highest ID"
        if (server.role == LEADER) != (server is highest):
            return (
                f"{server.id} has the role {server.role}, but the leader should be {highest.id}, "
                "which has the highest ID"
            )
    return True


@target("ring", Ring, sizes=(5,))
@target("bully", Bully, sizes=(5,))
def highest_id_election_model(node: type[Any], size: int) -> Model:
    """The healthy node with the highest ID eventually becomes leader."""
    return Model(
        partial(node.group, size), properties=(HIGHEST_LEADS,), faults=Faults(tolerated_failures=1)
    )


def _leaders(state: GlobalState) -> list[str]:
    return [node.id for node in state.having("role", "deadline_ms") if node.role == LEADER]


@always("OneLeads", reads=("role",))
def AT_MOST_ONE_LEADER(state: GlobalState) -> PredicateResult:
    """No two nodes consider themselves leader at the same time, each by its own clock."""
    leading = [name for name in _leaders(state) if name in state.up]
    return len(leading) <= 1 or f"{' and '.join(leading)} are leader at the same time"


LEADER_EXISTS = eventually("SomebodyLeads", lambda state: bool(_leaders(state)), CONVERGENCE_MS)
LEASE_MS, DEADLINE_MS = 150, 100


@always_step("TermStartsAtRequest")
def TERM_STARTS_AT_REQUEST(before: NodeView, after: NodeView) -> PredicateResult:
    """A candidate counts its lease from when it asked, because rivals count from its write."""
    if read_field(after, "asked_ms", None) is None or after.role != LEADER or before.role == LEADER:
        return True
    late = LeaseIs(after.version + 1, after.record._replace(renewed_ms=after.asked_ms))
    with suppress(NodeError):
        candidate = scratch_copy(node_of(after))
        candidate.become_follower()
        updated: Any = step(
            candidate, Deliver(after.store, late), Env(after.asked_ms + 2 * after.lease_ms)
        ).node
        if updated.role == LEADER:
            return (
                f"{after.id} would lead on a confirmation that arrives after the lease is over. "
                "A lease counts from when the holder asked for it, and not from when it arrived"
            )
    return True


@target(
    "lease-election",
    LeaseCandidate,
    Worker,
    rules=(rule(LeaseCandidate, TERM_STARTS_AT_REQUEST),),
    roles=(LeaseStore,),
)
def lease_election_model(node: type[Any], size: int) -> Model:
    """At most one leader. Assumes no pauses and clock rates within 1.5x."""
    times = {"lease_ms": LEASE_MS, "deadline_ms": DEADLINE_MS, "retry_ms": 20}
    return Model(
        partial(node.group, size, **times),
        properties=(AT_MOST_ONE_LEADER, LEADER_EXISTS),
        faults=Faults(clock_ratio=LEASE_MS / DEADLINE_MS, without=(Pause,)),
    )
