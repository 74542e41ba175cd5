"""The checks of Chandy and Lamport's global snapshot."""

from functools import partial
from typing import Any

from clusterlab.check.global_state import GlobalState
from clusterlab.check.invariants.clients import HISTORY, history
from clusterlab.check.model.faults import Faults
from clusterlab.check.model.model import Model
from clusterlab.check.preconditions import HAS_SUCCESSFUL_OPERATION
from clusterlab.check.properties import PredicateResult, always, eventually
from clusterlab.fuzz.builtin_models import target
from clusterlab.fuzz.builtin_models.workloads import CONVERGENCE_MS
from clusterlab.protocols.snapshot import Account, TakeSnapshot


@always("SnapshotIsWhole", ghost=HISTORY, reads=(), preconditions=(HAS_SUCCESSFUL_OPERATION,))
def SNAPSHOT_IS_CONSISTENT(state: GlobalState) -> PredicateResult:
    accounts = len(state.having("members"))
    for operation in history(state.ghost).ok():
        if operation.value != 100 * accounts:
            return f"a snapshot shows a total of {operation.value} instead of {100 * accounts}"
    return True


@eventually(
    "SnapshotIsThere",
    within_ms=CONVERGENCE_MS,
    ghost=HISTORY,
    preconditions=(HAS_SUCCESSFUL_OPERATION,),
)
def SNAPSHOT_COMPLETES(state: GlobalState) -> PredicateResult:
    is_done = history(state.ghost).operations[-1].outcome == "ok"
    return is_done or "the last snapshot still hasn't finished"


@target("snapshot", Account)
def global_snapshot_model(node: type[Any], size: int) -> Model:
    """Snapshots count all money exactly once. Assumes no message loss."""
    return Model(
        partial(node.group, size),
        invoke=2 * (("n1", TakeSnapshot()),),
        invoke_again=True,
        properties=(SNAPSHOT_IS_CONSISTENT, SNAPSHOT_COMPLETES),
        faults=Faults(links="reliable", failures="none"),
    )
