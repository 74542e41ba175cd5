"""The checks of CRDT sets and counters, and of two active-active servers that merge baskets."""

from collections.abc import Iterator
from dataclasses import replace
from functools import partial
from typing import Any

from clusterlab.check.global_state import GlobalState
from clusterlab.check.invariants import crdt
from clusterlab.check.invariants.clients import HISTORY, history
from clusterlab.check.model.model import Model
from clusterlab.check.preconditions import HAS_SUCCESSFUL_OPERATION
from clusterlab.check.properties import PredicateResult, Property, always, eventually
from clusterlab.core.node import Message
from clusterlab.core.spec import Add, Read
from clusterlab.fuzz.builtin_models import FuzzTarget, Models, rule_for, target
from clusterlab.fuzz.builtin_models.workloads import (
    ANSWERED,
    CONVERGENCE_MS,
    pinned_clients,
    precedes,
)
from clusterlab.protocols.active_active import ActiveActive, AddItem
from clusterlab.protocols.crdt.counters import Counter, GrowOnlyCounter
from clusterlab.protocols.crdt.inventory import DividedStock
from clusterlab.protocols.crdt.operations import NumberedOperationCounter
from clusterlab.protocols.crdt.replica import Replica
from clusterlab.protocols.crdt.sets import (
    LastWriterSet,
    ObservedRemoveSet,
    RemoveItem,
    SharedSet,
    TwoPhaseSet,
    VectorSet,
)

ITEMS = ("tea", "milk", "salt", "rice")


@rule_for(Replica)
def _merge_rule(server: Replica, _: Model) -> Iterator[Property]:
    if crdt.HAS_MERGE.is_met_by_node(server):
        yield from crdt.LAWS
        if not server.send_deltas:
            yield crdt.STRONG_CONVERGENCE


# --- sets ----------------------------------------------------------------------------------------


def _add_or_remove(draw: int) -> Message:
    item = ITEMS[draw % len(ITEMS)]
    return RemoveItem(item) if draw // 10 % 3 == 0 else AddItem(item)


def _add_item(draw: int) -> Message:
    return AddItem(f"{ITEMS[draw % len(ITEMS)]} {draw // 10 % 7}")


def _items_are_kept(state: GlobalState, *, allows_readding: bool) -> PredicateResult:
    operations = history(state.ghost)
    removes = [op for op in operations if isinstance(op.call, RemoveItem)]
    for add in operations.ok():
        if not isinstance(add.call, AddItem):
            continue
        item = add.call.item
        item_removes = (op for op in removes if op.call.item == item)  # type: ignore[attr-defined]
        if any(not (allows_readding and precedes(op, add)) for op in item_removes):
            continue
        for replica in state.nodes:
            held = getattr(replica, "shown", None) or getattr(replica, "items", None) or ()
            if hasattr(replica, "merge") and item not in held:
                return (
                    f"{add.client}'s {add.call!r} was acknowledged, but {replica.id} doesn't have "
                    "the item"
                )
    return True


ADDED_ITEMS_ARE_KEPT = eventually(
    "AddsStay",
    partial(_items_are_kept, allows_readding=False),
    within_ms=CONVERGENCE_MS,
    ghost=HISTORY,
    preconditions=(HAS_SUCCESSFUL_OPERATION,),
)
"""Every acknowledged item that no client tried to remove eventually reaches all replicas."""


READDED_ITEMS_ARE_KEPT = eventually(
    "AddsAgainStay",
    partial(_items_are_kept, allows_readding=True),
    within_ms=CONVERGENCE_MS,
    ghost=HISTORY,
    preconditions=(HAS_SUCCESSFUL_OPERATION,),
)
"""Like ADDED_ITEMS_ARE_KEPT, but also for items that were added again after a removal."""


@target(
    "sets",
    SharedSet,
    ObservedRemoveSet,
    VectorSet,
    LastWriterSet,
    TwoPhaseSet,
    rules=(_merge_rule,),
)
def set_models(node: type[Any], size: int) -> Models:
    """CRDT sets converge and keep every item that wasn't removed."""
    removal_is_final = issubclass(node, TwoPhaseSet | LastWriterSet)
    return tuple(
        Model(
            partial(node.group, size, send_deltas=send_deltas),
            clients=partial(pinned_clients, make_operation=_add_or_remove),
            properties=(
                *(() if send_deltas else (crdt.STRONG_CONVERGENCE,)),  # needs full states
                *(crdt.EVENTUAL_CONVERGENCE, ANSWERED),
                ADDED_ITEMS_ARE_KEPT if removal_is_final else READDED_ITEMS_ARE_KEPT,
            ),
        )
        for send_deltas in (False, True)
    )


@target("baskets", ActiveActive, sizes=())
def basket_model(node: type[Any], _: None) -> Model:
    """Two active-active servers merge their baskets without losing items."""
    clients = partial(pinned_clients, make_operation=_add_item)
    return Model(node.pair, clients=clients, properties=(ADDED_ITEMS_ARE_KEPT, ANSWERED))


# --- counters ------------------------------------------------------------------------------------


def _increment_or_read(draw: int) -> Message:
    return Add(1) if draw % 4 else Read()


def _decrement(draw: int) -> Message:
    return Add(-1 - draw % 2)


@eventually(
    "EverythingCountsOnce",
    within_ms=CONVERGENCE_MS,
    ghost=HISTORY,
    preconditions=(HAS_SUCCESSFUL_OPERATION,),
)
def COUNTED_ONCE(state: GlobalState) -> PredicateResult:
    """Eventually, each replica counts every acknowledged increment exactly once."""
    adds = [op for op in history(state.ghost) if isinstance(op.call, Add) and op.outcome != "fail"]
    acknowledged = sum(op.call.amount for op in adds if op.outcome == "ok")  # type: ignore[attr-defined]
    attempted = sum(op.call.amount for op in adds)  # type: ignore[attr-defined]
    for replica in state.having("shown"):
        shown = replica.shown or 0
        if not min(acknowledged, attempted) <= shown <= max(acknowledged, attempted):
            return (
                f"{replica.id} has the value {shown}, but it should be between {acknowledged} "
                f"and {attempted}"
            )
    return True


def _with_decrements(target: FuzzTarget, node: type[Any], size: int | None) -> Iterator[Model]:
    for model in target.models(node, size) if issubclass(node, Counter) else ():
        yield replace(
            model, invoke=(("c1", Add(-2)), ("c2", Add(-1)), ("c1", Add(-3))), invoke_again=True
        )


@target(
    "counters",
    Replica,
    Counter,
    GrowOnlyCounter,
    NumberedOperationCounter,
    variants=_with_decrements,
    rules=(_merge_rule,),
)
def counter_models(node: type[Any], size: int) -> Models:
    """CRDT counters converge and count each increment exactly once."""
    return tuple(
        Model(
            partial(node.group, size, send_deltas=send_deltas),
            clients=partial(pinned_clients, make_operation=_increment_or_read),
            properties=(crdt.EVENTUAL_CONVERGENCE, COUNTED_ONCE, ANSWERED),
        )
        for send_deltas in (False, True)
    )


NEVER_BELOW_ZERO = always(
    "NeverBelowZero",
    lambda state: all((node.shown or 0) >= 0 for node in state.having("shown")),
    reads=("shown",),
)


@target("stock", DividedStock, rules=(_merge_rule,))
def stock_model(node: type[Any], size: int) -> Model:
    """The stock never goes below zero, even during a partition."""
    return Model(
        partial(node.with_stock, 20, size),
        clients=partial(pinned_clients, make_operation=_decrement),
        properties=(NEVER_BELOW_ZERO, crdt.EVENTUAL_CONVERGENCE, ANSWERED),
    )
