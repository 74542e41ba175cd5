"""Fuzz targets for single-decree Paxos and Multi-Paxos."""

from functools import partial
from typing import Any

from clusterlab.check.global_state import GlobalState
from clusterlab.check.invariants import multi_paxos as slot_invariants
from clusterlab.check.invariants import paxos as invariants
from clusterlab.check.model.faults import Faults
from clusterlab.check.model.model import Clients, Model
from clusterlab.check.properties import PredicateResult, eventually
from clusterlab.core.naming.old_imports import module_aliases
from clusterlab.core.network import Network
from clusterlab.core.node import Message
from clusterlab.core.spec import Counter, KeyValue, Register, Spec
from clusterlab.fuzz.builtin_models import Models, target
from clusterlab.fuzz.builtin_models.raft import sole_leader
from clusterlab.fuzz.builtin_models.workloads import (
    ANSWERED,
    CONVERGENCE_MS,
    counter_clients,
    store_clients,
)
from clusterlab.protocols.distinguished_proposer import Distinguished
from clusterlab.protocols.multi_paxos import MultiPaxos
from clusterlab.protocols.paxos import Paxos, Propose


class Decision(Register):
    """A write-once register, whose value is set by the first proposal."""

    def apply(self, state: Any, operation: Message) -> tuple[Any, Any]:
        """Decide on the first proposal. The decided value is both the new state and the result."""
        if not isinstance(operation, Propose):
            return super().apply(state, operation)
        decided = operation.value if state is None else state
        return decided, decided


@eventually("Decides", within_ms=CONVERGENCE_MS)
def DECIDES(state: GlobalState) -> PredicateResult:
    """Every proposer eventually learns the chosen value.

    A server with nothing to propose is exempt. If it misses the decision during a partition, no
    later message will inform it.
    """
    for node in state.having("user_request", "chosen"):
        if node.id in state.up and node.user_request is not None and node.chosen is None:
            return f"{node.id} has a proposal, but has not learned the chosen value"
    return True


SLOW_NETWORK = Network(delay_ms=(5, 120))
"""A slow network. On a fast network, the decision would be made before the first fault."""


@target("paxos-distinguished", Distinguished, sizes=(3, 4))
@target("paxos", Paxos, sizes=(3, 4))
def paxos_model(node: type[Any], size: int) -> Model:
    """Exactly one value is chosen, and every proposer learns it."""
    proposals = tuple(
        (f"n{number}", Propose(f"{color} of n{number}"))
        for color in ("red", "green")
        for number in range(1, size + 1)
    )
    return Model(
        partial(node.group, size),
        invoke=proposals,
        properties=(*invariants.SAFETY, invariants.VALUE_CHOSEN, DECIDES),
        spec=Decision(),
        network=SLOW_NETWORK,
        faults=Faults(fault_phase_ms=1_500, tolerated_failures=(size - 1) // 2),
    )


# --- a log of decisions --------------------------------------------------------------------------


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


LEASE_MS = 120
"""The length of a lease. It is less than the shortest election timeout."""


@target("multipaxos", MultiPaxos, sizes=(None,))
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


module_aliases(
    __name__,
    SLOW="SLOW_NETWORK",
    multi_paxos="_compat.trials:multi_paxos_models",
    paxos="_compat.trials:paxos_model",
)
