"""The convergence property for the model checker, and a helper that waits for convergence."""

from itertools import combinations

from clusterlab.check.global_state import GlobalState
from clusterlab.check.properties import PredicateResult, always
from clusterlab.core.cluster import BaseCluster


def _has_converged(state: GlobalState) -> PredicateResult:
    for one, other in combinations(state.nodes, 2):
        if one.seen == other.seen and one.payload != other.payload:
            for name, mine, theirs in zip(
                one.replicated_fields, one.payload, other.payload, strict=True
            ):
                if mine != theirs:
                    return (
                        f"{one.id} and {other.id} have received the same updates, but {name} is "
                        f"{mine} on {one.id} and {theirs} on {other.id}"
                    )
    return True


STRONG_CONVERGENCE = always(
    "StrongConvergence", _has_converged, reads=("seen", "payload", "replicated_fields")
)
"""Replicas that have received the same updates, in any order, have the same state.

This is the safety part of strong eventual consistency (Shapiro et al. 2011, "Conflict-free
Replicated Data Types"). The version in `check/invariants/crdt.py` works for any class. This version
also reports which field differs.
"""


def settle(cluster: BaseCluster) -> None:
    """Wait until every replica has received every update. A fixed delay could be too short."""

    def is_settled() -> bool:
        first, *others = (cluster.state(server)["seen"] for server in cluster.servers)
        return all(seen == first for seen in others)

    cluster.run_until(is_settled, what="all replicas to receive all updates")
