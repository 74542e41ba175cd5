"""Properties of conflict-free replicated data types (CRDTs).

Source: Shapiro, Preguiça, Baquero and Zawirski, "Conflict-free Replicated Data Types", 2011,
section 2. States form a join semilattice, updates only move a state upward, and replicas that have
delivered the same updates have equal states.

The properties read these attributes of a replica:

- `payload`: the replica's state.
- `merge`: a method that returns the join of two states. If the replica lists its payload fields
  in `replicated_fields`, `merge` instead takes another replica's fields and merges them in place.
- `seen`: how many updates the replica has received from each replica. Not used with `send_deltas`.
"""

from collections.abc import Callable
from itertools import combinations, product
from typing import Any

from clusterlab.check.global_state import GlobalState, NodeView
from clusterlab.check.preconditions import NodePrecondition
from clusterlab.check.properties import PredicateResult, Property, always, always_step, eventually
from clusterlab.core.display.words import join_with_and

OPERANDS_CHARS_MAX = 80
PAYLOAD_FIELDS = ("payload", "merge", "replicated_fields", "copy")

HAS_MERGE = NodePrecondition(
    "a node with a `payload` and a `merge` method",
    lambda node: hasattr(node, "payload") and getattr(node, "merge", None) is not None,
)
SENDS_FULL_STATES = NodePrecondition(
    "a replica with a `seen` field and `send_deltas=False`",
    lambda node: hasattr(node, "seen") and not getattr(node, "send_deltas", True),
)

# --- the laws of merge -------------------------------------------------------------------------


def _merge_function(replica: NodeView) -> Callable[[Any, Any], Any]:
    replicated_fields = getattr(replica, "replicated_fields", None)
    if replicated_fields is None:
        return replica.merge  # type: ignore[no-any-return]

    def join(first: Any, second: Any) -> Any:
        node = replica.copy()
        kinds = [type(getattr(node, name)) for name in replicated_fields]
        for name, kind, value in zip(replicated_fields, kinds, first, strict=True):
            setattr(node, name, kind(value))
        node.merge(*(kind(value) for kind, value in zip(kinds, second, strict=True)))
        return node.payload

    return join


def _state_based_replicas(state: GlobalState) -> list[NodeView]:
    """Return the state-based replicas. Operation-based replicas have no `merge`."""
    return [replica for replica in state.having("payload", "merge") if replica.merge is not None]


def _merge_and_states(state: GlobalState) -> tuple[Any, list[Any]]:
    """Return the merge function and the distinct states of the replicas."""
    replicas = _state_based_replicas(state)
    states: list[Any] = []
    for replica in replicas:
        if replica.payload not in states:
            states.append(replica.payload)
    return (_merge_function(replicas[0]) if replicas else None), states


@always("MergeIdempotent", reads=PAYLOAD_FIELDS, preconditions=(HAS_MERGE,))
def MERGE_IDEMPOTENT(state: GlobalState) -> PredicateResult:
    """merge(s, s) = s, so receiving a state twice has no effect."""
    merge, states = _merge_and_states(state)
    for s in states:
        if merge(s, s) != s:
            return f"merging {s} with itself gives {merge(s, s)}{_losses(state, s, merge(s, s))}"
    return True


def _losses(state: GlobalState, before: Any, after: Any) -> str:
    """Name what a merge drops from each field, if the payload consists of named collections."""
    names = getattr(_state_based_replicas(state)[0], "replicated_fields", None)
    lost = [
        f"{gone[0]!r} from `{name}`"
        for name, old, new in (zip(names, before, after, strict=True) if names else ())
        if isinstance(old, tuple) and len(new) < len(old)
        if (gone := [item for item in old if item not in new])
    ]
    if not lost:
        return ""
    return (
        f". The merge drops {' and '.join(lost)}. A replica must remember what it has seen, or an "
        "update that was undone can return from a replica that lags behind"
    )


def _operands(state: GlobalState, *payloads: Any) -> str:
    """List some states if they are short, or else name the replicas that have them."""
    if len(listed := join_with_and(payloads)) <= OPERANDS_CHARS_MAX:
        return listed
    replicas = _state_based_replicas(state)
    names = (next(r.id for r in replicas if r.payload == each) for each in payloads)
    return f"the states of {join_with_and(names)}"


def _contrast(state: GlobalState, first: Any, second: Any) -> tuple[str, str]:
    """Describe two results of merges briefly, by the first field in which they differ."""
    names = getattr(_state_based_replicas(state)[0], "replicated_fields", None)
    fields = zip(names, first, second, strict=True) if names else ()
    name, left, right = next(((n, a, b) for n, a, b in fields if a != b), ("", first, second))
    if name and isinstance(left, tuple):
        for item in (item for item in (*left, *right) if (item in left) != (item in right)):
            here, there = ("with", "without") if item in left else ("without", "with")
            return f"`{name}` {here} {item!r}", f"`{name}` {there} it"
    label = name and f"{name}="
    return f"{label}{left}", f"{label}{right}"


@always("MergeCommutative", reads=PAYLOAD_FIELDS, preconditions=(HAS_MERGE,))
def MERGE_COMMUTATIVE(state: GlobalState) -> PredicateResult:
    """merge(s, t) = merge(t, s), so the direction of a merge doesn't matter."""
    merge, states = _merge_and_states(state)
    for s, t in combinations(states, 2):
        if merge(s, t) != merge(t, s):
            first, second = _contrast(state, merge(s, t), merge(t, s))
            return (
                f"merging {_operands(state, s, t)} gives {first}, but merging them in "
                f"the opposite order gives {second}"
            )
    return True


@always("MergeAssociative", reads=PAYLOAD_FIELDS, preconditions=(HAS_MERGE,))
def MERGE_ASSOCIATIVE(state: GlobalState) -> PredicateResult:
    """merge(merge(s, t), u) = merge(s, merge(t, u)), so the grouping of merges doesn't matter."""
    merge, states = _merge_and_states(state)
    for s, t, u in product(states, repeat=3):
        left, right = merge(merge(s, t), u), merge(s, merge(t, u))
        if left != right:
            first, second = _contrast(state, left, right)
            return (
                f"merging {_operands(state, s, t, u)} gives {first} if the first two "
                f"are merged first, but {second} if the last two are"
            )
    return True


@always_step("Inflates", preconditions=(HAS_MERGE,))
def INFLATES(before: NodeView, after: NodeView) -> PredicateResult:
    """A replica's state only moves upward in the lattice, so no update is ever undone."""
    if not hasattr(before, "payload") or getattr(before, "merge", None) is None:
        return True
    if _merge_function(after)(before.payload, after.payload) == after.payload:
        return True
    return (
        f"{after.id}'s state changed from {before.payload} to {after.payload}, which is not "
        "greater in the merge order"
    )


# --- convergence -------------------------------------------------------------------------------


@always(
    "StrongConvergence",
    reads=(*PAYLOAD_FIELDS, "seen"),
    preconditions=(HAS_MERGE, SENDS_FULL_STATES),
)
def STRONG_CONVERGENCE(state: GlobalState) -> PredicateResult:
    """Replicas that have delivered the same updates, in any order, have equal states."""
    replicas = [
        replica
        for replica in _state_based_replicas(state)
        if not getattr(replica, "send_deltas", True)
    ]
    for a, b in combinations(replicas, 2):
        if a.seen == b.seen and a.payload != b.payload:
            return (
                f"{a.id} and {b.id} have seen the same updates ({a.seen}), but their states "
                f"differ: {a.payload} and {b.payload}"
            )
    return True


@eventually("EventualConvergence")
def EVENTUAL_CONVERGENCE(state: GlobalState) -> PredicateResult:
    """After updates and faults stop, all replicas converge to the same state."""
    replicas = state.having("payload")
    for replica in replicas[1:]:
        if replica.payload != replicas[0].payload:
            first = replicas[0]
            return f"{first.id} has {first.payload}, but {replica.id} has {replica.payload}"
    return True


LAWS: tuple[Property, ...] = (MERGE_IDEMPOTENT, MERGE_COMMUTATIVE, MERGE_ASSOCIATIVE)
SAFETY: tuple[Property, ...] = (*LAWS, INFLATES, STRONG_CONVERGENCE)
"""All safety properties that apply to every CRDT.

Rules about a particular type's value, such as add-wins or the sum of all increments, need their own
`always` property.
"""
