"""The checks of servers that hold a lease from a lock service."""

from contextlib import suppress
from functools import partial
from typing import Any

from clusterlab.check.global_state import GlobalState, NodeView, node_of, read_field
from clusterlab.check.invariants import primary_backup as invariants
from clusterlab.check.model.faults import Faults
from clusterlab.check.model.model import Model
from clusterlab.check.properties import PredicateResult, always, always_step
from clusterlab.core.errors import NodeError
from clusterlab.core.faults import Pause
from clusterlab.core.node import Deliver, Env, step
from clusterlab.fuzz.builtin_models import rule, target
from clusterlab.fuzz.builtin_models.primary_backup import (
    FAILOVER_HAPPENS,
    key_value_model,
    replacing,
)
from clusterlab.fuzz.builtin_models.shared_storage import DISK_TIMEOUT_MS, disk_properties
from clusterlab.fuzz.builtin_models.variations import on_bad_networks
from clusterlab.fuzz.builtin_models.workloads import ANSWERED
from clusterlab.protocols.lease import Leased
from clusterlab.protocols.lock_service import KeptAlive, LockClient, LockService
from clusterlab.protocols.shared_storage import FencedStorage, Storage

DRIFT = 0.4
"""The maximum clock drift, as a fraction. This is large enough to matter within one fuzz run."""


@always("OneHolder", reads=("token", "session"))
def ONE_HOLDER(state: GlobalState) -> PredicateResult:
    """No two nodes consider themselves the lease holder at once, each by its own clock."""
    holding = [n.id for n in state.having("token", "session") if n.token and n.id in state.up]
    return len(holding) <= 1 or f"{' and '.join(holding)} hold the lock at the same time"


@always_step("LeaseStartsAtRequest")
def LEASE_STARTS_AT_REQUEST(before: NodeView, after: NodeView) -> PredicateResult:
    """A holder counts its lease from when it asked, because the answer may have been delayed."""
    if read_field(after, "session", None) is None or before.token or not after.token:
        return True
    late = KeptAlive(after.session, after.until_ms - 2_000, 1_000)
    with suppress(NodeError):
        renewed: Any = step(
            node_of(after), Deliver(after.service, late), Env(after.until_ms - 1)
        ).node
        if renewed.until_ms > after.until_ms:
            return (
                f"{after.id} would extend its lease on a renewal that has expired on its way. A "
                "lease counts from when the holder asked for it, and not from when it arrived"
            )
    return True


@target(
    "lease",
    Leased,
    sizes=(),
    variants=on_bad_networks,
    rules=(rule(LockClient, LEASE_STARTS_AT_REQUEST),),
    accepts=(LockService,),
)
def lease_model(node: type[Any], _: None) -> Model:
    """At most one lock holder. Assumes no pauses and at most 40% clock drift.

    A paused process can't know that its lease has expired, which is why fencing exists. `OneHolder`
    is therefore checked only without pauses.
    """
    role = next((role for role in (Storage, LockService) if issubclass(node, role)), None)
    server = Leased if role else node
    nodes = partial(server.with_disk, FencedStorage, disk_ms=DISK_TIMEOUT_MS, drift=DRIFT)
    return key_value_model(
        partial(replacing, nodes, role, node) if role else nodes,
        properties=(
            *(ONE_HOLDER, invariants.GRANTS_GROW, invariants.FENCING, invariants.EPOCHS_GROW),
            *(*disk_properties(node), FAILOVER_HAPPENS, ANSWERED),
        ),
        faults=Faults(clock_ratio=1 / (1 - DRIFT), without=(Pause,)),
    )
