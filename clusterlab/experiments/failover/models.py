"""Bounded models of servers that replicate a log, and of their failover managers."""

from collections.abc import Sequence
from dataclasses import replace
from typing import Any

from clusterlab.check.global_state import GlobalState
from clusterlab.check.invariants.primary_backup import ACKED_IS_KEPT, ONE_PRIMARY
from clusterlab.check.model.bounds import Bounds
from clusterlab.check.model.faults import Faults
from clusterlab.check.model.model import Invocation, Model, Nodes
from clusterlab.check.properties import PredicateResult, always, sometimes
from clusterlab.core.node import Node
from clusterlab.experiments.bounded_model import BoundedModel
from clusterlab.experiments.split_brain import models as pairs
from clusterlab.protocols.client import Client
from clusterlab.protocols.failover import SwitchOver
from clusterlab.protocols.failover.raft_managers import behind_managers
from clusterlab.protocols.records import PRIMARY
from clusterlab.protocols.replication import Asynchronous, Store


def _has_one_primary_store(state: GlobalState) -> PredicateResult:
    serving = [node.id for node in state.having("role", "standbys") if node.role == PRIMARY]
    return len(serving) <= 1 or f"{' and '.join(serving)} are both acting as primary"


ONE_PRIMARY_STORE = always("OneStoreServes", _has_one_primary_store, reads=("role", "standbys"))
"""A version of OnePrimary that ignores the managers, because they elect their own leader."""

NO_RAFT_TIMERS = dict.fromkeys(("HeartbeatDue", "QuorumDue", "ReplicateDue"), 0)
MANAGER_TIMERS = {"LeaderSilent": 1, "OrderDue": 0, "StandbySilent": 0, "ReplicateDue": 0}


def servers_and_client(size: int, store: type[Store], **options: Any) -> list[Node]:
    return [*store.group(size, **options), Client("c1", servers=("n1",))]


def pair_and_client(store: type[Store]) -> list[Node]:
    return servers_and_client(2, store)


def primary_failed_too_early(state: GlobalState) -> bool:
    """Prune states in which the primary is replaced while running, or crashes before replying."""
    (client,) = state.having("reserved")
    waits = client.reserved == 0 or client.operation is not None
    return bool("n1" in state.up and state["m"].epoch > 1) or bool(waits and "n1" not in state.up)


def primary_crash_model(nodes: Nodes, write: Sequence[Invocation] = pairs.WRITE) -> Model:
    """Return a model with one write, in which the primary can crash for good."""
    return Model(
        nodes,
        properties=(ACKED_IS_KEPT, pairs.ACKED, pairs.FAILOVER_HAPPENS),
        invoke=write,
        faults=Faults(failures="crash-stop", crashable=("n1",)),
        bounds=Bounds(
            network="fifo",
            crashes=1,
            timers={**MANAGER_TIMERS, **pairs.NO_CLIENT_TIMERS},
            constraint=pairs.epochs_up_to(2, 4),
            prune=primary_failed_too_early,
        ),
    )


def primary_crash(
    store: type[Store], *, size: int = 2, breaks: bool = False, **options: Any
) -> BoundedModel:
    return BoundedModel(
        f"{size} servers ({store.__name__.lower()}), a manager and one write; the primary can "
        "crash",
        store,
        lambda kind: primary_crash_model(servers_and_client(size, kind, **options)),
        breaks=ACKED_IS_KEPT.name if breaks else None,
    )


def _replicas_agree(state: GlobalState) -> PredicateResult:
    for leader in state.having("copied", "log"):
        for name, length in leader.copied.items():
            copy = state[name]
            if leader.role != PRIMARY or copy.epoch != leader.epoch:
                continue
            if copy.log[:length] != leader.log[:length]:
                return (
                    f"{name} has acknowledged {length} of {leader.id}'s records, but its own log "
                    "contains different ones"
                )
    return True


REPLICAS_AGREE = always("CopiesAgree", _replicas_agree, reads=("role", "epoch", "log", "copied"))
"""The records that a standby has acknowledged match the primary's log."""

CAUGHT_UP = sometimes(
    "the old leader has caught up",
    lambda state: state["n2"].role == PRIMARY and "n1" in state["n2"].standbys,
    reads=("role", "standbys"),
)


def primary_returned_too_early(state: GlobalState) -> bool:
    """Prune states in which the old primary is up while its successor is still taking over."""
    return bool("n1" in state.up and state["m"].epoch > 1 and state["n2"].role != PRIMARY)


def primary_restart(store: type[Store]) -> BoundedModel:
    def model_for(kind: type[Store]) -> Model:
        model = primary_crash_model(pair_and_client(kind))
        return replace(
            model,
            properties=(REPLICAS_AGREE, CAUGHT_UP),
            faults=replace(model.faults, failures="crash-recovery"),
            bounds=replace(model.bounds, prune=primary_returned_too_early),
        )

    return BoundedModel(
        "Two servers, a manager and one write; the primary crashes, restarts and catches up",
        store,
        model_for,
    )


def switchover(store: type[Store]) -> BoundedModel:
    return BoundedModel(
        f"Two servers ({store.__name__.lower()}), one write and a planned switchover",
        store,
        lambda kind: Model(
            pair_and_client(kind),
            properties=(ACKED_IS_KEPT, ONE_PRIMARY, pairs.ACKED, pairs.FAILOVER_HAPPENS),
            invoke=(*pairs.WRITE, ("m", SwitchOver("n2"))),
            bounds=Bounds(
                network="multiset",
                timers={**MANAGER_TIMERS, "LeaderSilent": 0, **pairs.NO_CLIENT_TIMERS},
                constraint=pairs.epochs_up_to(2, 4),
            ),
        ),
    )


def elected_manager(store: type[Asynchronous]) -> BoundedModel:
    return BoundedModel(
        "Two servers and one manager, which represents a group of managers that always agree",
        store,
        lambda server: Model(
            behind_managers(server, managers=1),
            properties=ONE_PRIMARY_STORE,
            bounds=Bounds(
                network="multiset",
                timers={"ElectionTimeout": 1, "OrderDue": 2, "LeaderSilent": 1, **NO_RAFT_TIMERS},
                constraint=pairs.epochs_up_to(2, 3),
            ),
        ),
        breaks=ONE_PRIMARY_STORE.name,
    )
