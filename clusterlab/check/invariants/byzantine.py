"""The properties of the Byzantine generals and of PBFT. They apply only to the honest nodes.

Sources: Lamport, Shostak and Pease, "The Byzantine Generals Problem" (1982), section 1, and Castro
and Liskov, "Practical Byzantine Fault Tolerance" (1999), sections 4.2 and 4.5.1.

The faulty nodes of `clusterlab.protocols.byzantine` lack the fields that these properties read, so
`world.having` leaves them out.
"""

from itertools import combinations
from typing import Any

from clusterlab.check.global_state import GlobalState
from clusterlab.check.properties import PredicateResult, always, eventually

# --- the generals --------------------------------------------------------------------------------


@always("LoyalLieutenantsAgree", reads=("decision",))
def LOYAL_LIEUTENANTS_AGREE(world: GlobalState) -> PredicateResult:
    """Condition IC1: all loyal lieutenants obey the same order."""
    decided = [g for g in world.having("decision") if g.decision and g.id != g.generals[0]]
    for one, other in combinations(decided, 2):
        if one.decision != other.decision:
            return (
                f"{one.id} {one.decision}s and {other.id} {other.decision}s, although both are "
                "loyal"
            )
    return True


@always("LoyalCommanderIsObeyed", reads=("decision",))
def LOYAL_COMMANDER_IS_OBEYED(world: GlobalState) -> PredicateResult:
    """Condition IC2: if the commander is loyal, every loyal lieutenant obeys its order."""
    loyal = {general.id: general for general in world.having("decision")}
    for general in loyal.values():
        commander = loyal.get(general.generals[0])
        if commander is not None and general.decision not in (None, commander.plan):
            return (
                f"{general.id} {general.decision}s, although the loyal commander's order was to "
                f"{commander.plan}"
            )
    return True


@eventually("LoyalGeneralsDecide", within_ms=5_000)
def LOYAL_GENERALS_DECIDE(world: GlobalState) -> PredicateResult:
    """Every loyal general decides, even if the traitors stay silent."""
    undecided = [general.id for general in world.having("decision") if not general.decision]
    return f"these generals have not decided: {', '.join(undecided)}" if undecided else True


GENERALS = (LOYAL_LIEUTENANTS_AGREE, LOYAL_COMMANDER_IS_OBEYED)

# --- PBFT ----------------------------------------------------------------------------------------


def _named(request: Any) -> str:
    if request is None:
        return "the null request"
    return f"{request.signer}'s {request.message.operation!r}"


@always("OneRequestPerNumber", reads=("prepared", "view"))
def ONE_REQUEST_PER_NUMBER(world: GlobalState) -> PredicateResult:
    """Honest replicas never prepare different requests with the same view and sequence number."""
    first: dict[tuple[int, int], tuple[str, Any]] = {}
    for replica in world.having("prepared", "view"):
        for certificate in replica.prepared.values():
            m = certificate.pre_prepare.message
            other, request = first.setdefault((m.view, m.seq), (replica.id, m.request))
            if request != m.request:
                return (
                    f"{other} has prepared {_named(request)} as number {m.seq} in view {m.view}, "
                    f"but {replica.id} has prepared {_named(m.request)}"
                )
    return True


@always("HonestReplicasAgree", reads=("executed",))
def HONEST_REPLICAS_AGREE(world: GlobalState) -> PredicateResult:
    """Honest replicas execute the same requests in the same order."""
    for one, other in combinations(world.having("executed", "checkpoint_every"), 2):
        for seq, (a, b) in enumerate(zip(one.executed, other.executed, strict=False), 1):
            if a is not b and a != b:
                return (
                    f"{one.id} executed {_named(a)} as number {seq}, but {other.id} executed "
                    f"{_named(b)}"
                )
    return True


@always("NoForgedRequests", reads=("executed",))
def NO_FORGED_REQUESTS(world: GlobalState) -> PredicateResult:
    """An honest replica executes only requests that a client has really sent."""
    for replica in world.having("executed", "checkpoint_every"):
        for request in replica.executed:
            if request is not None and request.forged:
                return f"{replica.id} executed {_named(request)}, which that client never sent"
    return True


PBFT_SAFETY = (ONE_REQUEST_PER_NUMBER, HONEST_REPLICAS_AGREE, NO_FORGED_REQUESTS)
