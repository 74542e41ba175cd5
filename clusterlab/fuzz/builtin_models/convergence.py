"""Fuzz targets for multi-leader replication, CRDTs and logical clocks."""

from collections.abc import Callable
from dataclasses import replace
from functools import partial
from typing import Any

from clusterlab.check.global_state import GlobalState, clock_of, with_clock
from clusterlab.check.invariants import crdt
from clusterlab.check.invariants.clients import HISTORY, history
from clusterlab.check.invariants.quorums import read_quorum_values
from clusterlab.check.model.faults import Faults
from clusterlab.check.model.model import Model
from clusterlab.check.preconditions import HAS_SUCCESSFUL_OPERATION
from clusterlab.check.properties import PredicateResult, always, eventually
from clusterlab.core.history import Operation
from clusterlab.core.node import Message, Node, NodeId
from clusterlab.core.spec import Add, Put, Read
from clusterlab.fuzz.builtin_models import Models, target
from clusterlab.fuzz.builtin_models.quorums import GIVE_UP_MS
from clusterlab.fuzz.builtin_models.workloads import ANSWERED, CONVERGENCE_MS
from clusterlab.protocols.active_active import ActiveActive, AddItem
from clusterlab.protocols.client import Client, scramble
from clusterlab.protocols.clocks import (
    ClockStore,
    CommitWaitStore,
    HybridStore,
    LamportStore,
    VectorStore,
)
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
from clusterlab.protocols.dynamo.contexts import ContextStore, Shopper

OPERATIONS = 15
ITEMS = ("tea", "milk", "salt", "rice")


def _pinned_clients(
    servers: tuple[NodeId, ...],
    seed: int,
    *,
    make_operation: Callable[[int], Message],
    client_class: type[Client] = Client,
    give_up_ms: int = 2 * CONVERGENCE_MS,
    clients_per_server: int = 1,
) -> list[Node]:
    """Create `clients_per_server` clients for each replica, and pin them to that replica."""
    return [
        client_class(
            f"c{number}",
            servers=(server,),
            workload=partial(_operation, make_operation, seed * len(servers) + number),
            every_ms=(0, 80),
            retry_ms=100,
            give_up_ms=give_up_ms,
            operations=OPERATIONS,
        )
        for number, server in enumerate(servers * clients_per_server, 1)
    ]


def _operation(make_operation: Callable[[int], Message], seed: int, serial: int) -> Message:
    return make_operation(scramble(scramble(seed) + serial))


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
        if any(not (allows_readding and _precedes(op, add)) for op in item_removes):
            continue
        for replica in state.nodes:
            held = getattr(replica, "shown", None) or getattr(replica, "items", None) or ()
            if hasattr(replica, "merge") and item not in held:
                return (
                    f"{add.client}'s {add.call!r} was acknowledged, but {replica.id} doesn't have "
                    "the item"
                )
    return True


def _precedes(first: Operation, other: Operation) -> bool:
    return first.outcome == "ok" and (first.returned_ms or 0.0) < other.invoked_ms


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


@target("sets", SharedSet, ObservedRemoveSet, VectorSet, LastWriterSet, TwoPhaseSet)
def set_models(node: type[Any], size: int) -> Models:
    """CRDT sets converge and keep every item that wasn't removed."""
    removal_is_final = issubclass(node, TwoPhaseSet | LastWriterSet)
    return tuple(
        Model(
            partial(node.group, size, send_deltas=send_deltas),
            clients=partial(_pinned_clients, make_operation=_add_or_remove),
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
    clients = partial(_pinned_clients, make_operation=_add_item)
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


@target("counters", Replica, Counter, GrowOnlyCounter, NumberedOperationCounter)
def counter_models(node: type[Any], size: int) -> Models:
    """CRDT counters converge and count each increment exactly once."""
    return tuple(
        Model(
            partial(node.group, size, send_deltas=send_deltas),
            clients=partial(_pinned_clients, make_operation=_increment_or_read),
            properties=(crdt.EVENTUAL_CONVERGENCE, COUNTED_ONCE, ANSWERED),
        )
        for send_deltas in (False, True)
    )


NEVER_BELOW_ZERO = always(
    "NeverBelowZero",
    lambda state: all((node.shown or 0) >= 0 for node in state.having("shown")),
    reads=("shown",),
)


@target("stock", DividedStock)
def stock_model(node: type[Any], size: int) -> Model:
    """The stock never goes below zero, even during a partition."""
    return Model(
        partial(node.with_stock, 20, size),
        clients=partial(_pinned_clients, make_operation=_decrement),
        properties=(NEVER_BELOW_ZERO, crdt.EVENTUAL_CONVERGENCE, ANSWERED),
    )


# --- clocks --------------------------------------------------------------------------------------


@always("ClockCondition")
def CLOCK_CONDITION(state: GlobalState) -> PredicateResult:
    """Lamport 1978: a replica's clock is never behind the timestamp of a write that it has seen."""
    for view in state.having("kept", "current_timestamp", "is_superseded"):
        replica = with_clock(view, clock_of(state, view.id) or 0)
        for written in (version for versions in replica.kept.values() for version in versions):
            own_version = type(written)(written.key, None, replica.current_timestamp(), replica.id)
            if replica.is_superseded(own_version, written):
                return (
                    f"{replica.id} has a write with timestamp {written.time}, but its own clock "
                    f"is only at {own_version.time}"
                )
    return True


@eventually("KeepsTheSame", within_ms=CONVERGENCE_MS)
def REPLICAS_CONVERGE(global_state: GlobalState) -> PredicateResult:
    kept = [replica.kept for replica in global_state.having("kept")]
    return all(state == kept[0] for state in kept)


@target("clocks", ClockStore, LamportStore, HybridStore, VectorStore)
def clock_model(node: type[Any], size: int) -> Model:
    """Timestamps respect causality despite clock skew. Assumes no message loss."""
    servers = node.group(size)
    puts = tuple(
        (server.id, Put("x", f"{n} of {server.id}")) for n in range(6) for server in servers
    )
    return Model(
        partial(node.group, size),
        invoke=puts,
        properties=(CLOCK_CONDITION, REPLICAS_CONVERGE),
        faults=Faults(reliable=True),
    )


@always("TrueOrder", ghost=HISTORY, reads=("kept",), preconditions=(HAS_SUCCESSFUL_OPERATION,))
def REAL_TIME_ORDER(state: GlobalState) -> PredicateResult:
    """Timestamps respect the real-time order of non-overlapping writes (Corbett et al. 2012)."""
    puts = history(state.ghost).operations
    by_value = {put.call.value: put for put in puts}  # type: ignore[attr-defined]
    for replica in state.having("kept"):
        for held in (by_value[version.value] for kept in replica.kept.values() for version in kept):
            later = (put for put in puts if put.client == replica.id and _precedes(held, put))
            for put in later:
                return (
                    f"{replica.id} received {put.call!r}, but still has the earlier {held.call!r}"
                )
    return True


@target("commit-wait", CommitWaitStore)
def commit_wait_model(node: type[Any], size: int) -> Model:
    """Timestamps follow real time. Assumes no loss and clock error up to 7 ms."""
    base_model = clock_model(node, size)
    kept = (prop for prop in base_model.properties if prop is not CLOCK_CONDITION)
    return replace(
        base_model,
        properties=(REAL_TIME_ORDER, *kept),
        faults=replace(base_model.faults, clock_error_ms=node.uncertainty_ms),
    )


# --- carts ---------------------------------------------------------------------------------------


def _put_in_cart(draw: int) -> Message:
    return Put("cart", f"item {draw}")


@eventually(
    "CartsKeep", within_ms=CONVERGENCE_MS, ghost=HISTORY, preconditions=(HAS_SUCCESSFUL_OPERATION,)
)
def CART_ITEMS_ARE_KEPT(state: GlobalState) -> PredicateResult:
    for quorum in read_quorum_values(state):
        held = {item for cart in quorum.get("cart", ()) for item in cart}
        for put in history(state.ghost).ok():
            if put.call.value not in held:  # type: ignore[attr-defined]
                return f"{put.client}'s {put.call!r} was acknowledged, but is missing from the cart"
    return True


@target("carts", ContextStore)
def cart_model(node: type[Any], size: int) -> Model:
    """No acknowledged item is lost. Assumes writes carry their causal context."""
    return Model(
        partial(node.group, size),
        clients=partial(
            _pinned_clients,
            make_operation=_put_in_cart,
            client_class=Shopper,
            give_up_ms=GIVE_UP_MS,
            clients_per_server=2,
        ),
        properties=(CART_ITEMS_ARE_KEPT, ANSWERED),
    )
