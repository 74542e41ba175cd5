"""Fuzz targets for multi-leader replication, CRDTs and logical clocks."""

from collections.abc import Callable
from dataclasses import replace
from functools import partial
from typing import Any

from clusterlab.check.global_state import GlobalState
from clusterlab.check.invariants import crdt
from clusterlab.check.invariants.clients import HISTORY, history
from clusterlab.check.invariants.quorums import in_read_quorums
from clusterlab.check.preconditions import AN_OPERATION
from clusterlab.check.properties import Answer, always, eventually
from clusterlab.core.history import Operation
from clusterlab.core.node import Message, Node, NodeId
from clusterlab.core.spec import Add, Put, Read
from clusterlab.fuzz.trial import Trial
from clusterlab.fuzz.trials import Trials, target
from clusterlab.fuzz.trials.quorums import GIVE_UP_MS
from clusterlab.fuzz.trials.workloads import ANSWERED, CONVERGES_MS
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
    work: Callable[[int], Message],
    kind: type[Client] = Client,
    give_up_ms: int | None = None,
    each: int = 1,
) -> list[Node]:
    """Create `each` clients per replica, and pin them to that replica.

    If `give_up_ms` is set, the clients don't retry.
    """
    return [
        kind(
            f"c{number}",
            servers=(server,),
            workload=partial(_draw, work, seed * len(servers) + number),
            every_ms=(0, 80),
            retry_ms=100 if give_up_ms is None else 2 * CONVERGES_MS,
            give_up_ms=give_up_ms or 2 * CONVERGES_MS,
            operations=OPERATIONS,
        )
        for number, server in enumerate(servers * each, 1)
    ]


def _draw(work: Callable[[int], Message], seed: int, serial: int) -> Message:
    return work(scramble(scramble(seed) + serial))


# --- sets ----------------------------------------------------------------------------------------


def _shopping(draw: int) -> Message:
    item = ITEMS[draw % len(ITEMS)]
    return RemoveItem(item) if draw // 10 % 3 == 0 else AddItem(item)


def _only_adding(draw: int) -> Message:
    return AddItem(f"{ITEMS[draw % len(ITEMS)]} {draw // 10 % 7}")


def _items_stay(world: GlobalState, *, again: bool) -> Answer:
    operations = history(world.ghost)
    removes = [op for op in operations if isinstance(op.call, RemoveItem)]
    for add in operations.ok():
        if not isinstance(add.call, AddItem):
            continue
        item = add.call.item
        if any(op.call.item == item and not (again and _before(op, add)) for op in removes):  # type: ignore[attr-defined]
            continue
        for replica in world.nodes:
            held = getattr(replica, "shown", None) or getattr(replica, "items", None) or ()
            if hasattr(replica, "merge") and item not in held:
                return (
                    f"{add.client}'s {add.call!r} was acknowledged, but {replica.id} doesn't have "
                    "the item"
                )
    return True


def _before(first: Operation, other: Operation) -> bool:
    return first.outcome == "ok" and (first.returned_ms or 0.0) < other.invoked_ms


ADDS_STAY = eventually(
    "AddsStay",
    partial(_items_stay, again=False),
    within_ms=CONVERGES_MS,
    ghost=HISTORY,
    needs=(AN_OPERATION,),
)
"""Every acknowledged item that no client tried to remove eventually reaches all replicas."""
ADDS_AGAIN_STAY = eventually(
    "AddsAgainStay",
    partial(_items_stay, again=True),
    within_ms=CONVERGES_MS,
    ghost=HISTORY,
    needs=(AN_OPERATION,),
)
"""Like ADDS_STAY, but also covers items that were added again after a completed removal."""


@target("sets", SharedSet, ObservedRemoveSet, VectorSet, LastWriterSet, TwoPhaseSet)
def sets(node: type[Any], size: int) -> Trials:
    """CRDT sets converge and keep every item that wasn't removed."""
    for_good = issubclass(node, TwoPhaseSet | LastWriterSet)
    return tuple(
        Trial(
            partial(node.group, size, send_deltas=send_deltas),
            clients=partial(_pinned_clients, work=_shopping),
            properties=(
                *(() if send_deltas else (crdt.STRONG_CONVERGENCE,)),  # needs full states
                *(crdt.EVENTUAL_CONVERGENCE, ANSWERED),
                ADDS_STAY if for_good else ADDS_AGAIN_STAY,
            ),
        )
        for send_deltas in (False, True)
    )


@target("baskets", ActiveActive, sizes=())
def baskets(node: type[Any], _: None) -> Trial:
    """Two active-active servers merge their baskets without losing items."""
    clients = partial(_pinned_clients, work=_only_adding)
    return Trial(node.pair, clients=clients, properties=(ADDS_STAY, ANSWERED))


# --- counters ------------------------------------------------------------------------------------


def _counting(draw: int) -> Message:
    return Add(1) if draw % 4 else Read()


def _selling(draw: int) -> Message:
    return Add(-1 - draw % 2)


@eventually("EverythingCountsOnce", within_ms=CONVERGES_MS, ghost=HISTORY, needs=(AN_OPERATION,))
def COUNTS(world: GlobalState) -> Answer:
    """Eventually, each replica counts every acknowledged increment exactly once."""
    adds = [op for op in history(world.ghost) if isinstance(op.call, Add) and op.outcome != "fail"]
    least = sum(op.call.amount for op in adds if op.outcome == "ok")  # type: ignore[attr-defined]
    most = sum(op.call.amount for op in adds)  # type: ignore[attr-defined]
    for replica in world.having("shown"):
        shown = replica.shown or 0
        if not min(least, most) <= shown <= max(least, most):
            return (
                f"{replica.id} has the value {shown}, but it should be between {least} and {most}"
            )
    return True


@target("counters", Replica, Counter, GrowOnlyCounter, NumberedOperationCounter)
def counters(node: type[Any], size: int) -> Trials:
    """CRDT counters converge and count each increment exactly once."""
    return tuple(
        Trial(
            partial(node.group, size, send_deltas=send_deltas),
            clients=partial(_pinned_clients, work=_counting),
            properties=(crdt.EVENTUAL_CONVERGENCE, COUNTS, ANSWERED),
        )
        for send_deltas in (False, True)
    )


NEVER_BELOW_ZERO = always(
    "NeverBelowZero",
    lambda world: all((one.shown or 0) >= 0 for one in world.having("shown")),
    reads=("shown",),
)


@target("stock", DividedStock)
def stock(node: type[Any], size: int) -> Trial:
    """The stock never goes below zero, even during a partition."""
    return Trial(
        partial(node.holding, 20, size),
        clients=partial(_pinned_clients, work=_selling),
        properties=(NEVER_BELOW_ZERO, crdt.EVENTUAL_CONVERGENCE, ANSWERED),
    )


# --- clocks --------------------------------------------------------------------------------------


@always("ClockCondition")
def CLOCK_CONDITION(world: GlobalState) -> Answer:
    """Lamport 1978: a replica's clock is never behind the timestamp of a write that it has seen."""
    for replica in world.having("kept", "reading", "is_older"):
        for written in (version for versions in replica.kept.values() for version in versions):
            mine = type(written)(written.key, None, replica.reading(), replica.id)
            if replica.is_older(mine, written):
                return (
                    f"{replica.id} has a write with timestamp {written.time}, but its own clock "
                    f"is only at {mine.time}"
                )
    return True


@eventually("KeepsTheSame", within_ms=CONVERGES_MS)
def KEEPS_THE_SAME(world: GlobalState) -> Answer:
    kept = [replica.kept for replica in world.having("kept")]
    return all(state == kept[0] for state in kept)


@target("clocks", ClockStore, LamportStore, HybridStore, VectorStore)
def clocks(node: type[Any], size: int) -> Trial:
    """Timestamps respect causality despite clock skew. Assumes no message loss."""
    servers = node.group(size)
    puts = tuple(
        (server.id, Put("x", f"{n} of {server.id}")) for n in range(6) for server in servers
    )
    return Trial(
        partial(node.group, size),
        invoke=puts,
        properties=(CLOCK_CONDITION, KEEPS_THE_SAME),
        reliable=True,
    )


@always("TrueOrder", ghost=HISTORY, reads=("kept",), needs=(AN_OPERATION,))
def TRUE_ORDER(world: GlobalState) -> Answer:
    """Timestamps respect the real-time order of non-overlapping writes (Corbett et al. 2012)."""
    puts = history(world.ghost).operations
    by_value = {put.call.value: put for put in puts}  # type: ignore[attr-defined]
    for replica in world.having("kept"):
        for held in (by_value[version.value] for kept in replica.kept.values() for version in kept):
            later = (put for put in puts if put.client == replica.id and _before(held, put))
            for put in later:
                return (
                    f"{replica.id} received {put.call!r}, but still has the earlier {held.call!r}"
                )
    return True


@target("commit-wait", CommitWaitStore)
def commit_wait(node: type[Any], size: int) -> Trial:
    """Timestamps follow real time. Assumes no loss and clock error up to 7 ms."""
    usual = clocks(node, size)
    kept = (prop for prop in usual.properties if prop is not CLOCK_CONDITION)
    return replace(usual, properties=(TRUE_ORDER, *kept), clock_error_ms=node.uncertainty_ms)


# --- carts ---------------------------------------------------------------------------------------


def _putting(draw: int) -> Message:
    return Put("cart", f"item {draw}")


@eventually("CartsKeep", within_ms=CONVERGES_MS, ghost=HISTORY, needs=(AN_OPERATION,))
def CARTS_KEEP(world: GlobalState) -> Answer:
    for place in in_read_quorums(world):
        held = {item for cart in place.get("cart", ()) for item in cart}
        for put in history(world.ghost).ok():
            if put.call.value not in held:  # type: ignore[attr-defined]
                return f"{put.client}'s {put.call!r} was acknowledged, but is missing from the cart"
    return True


@target("carts", ContextStore)
def carts(node: type[Any], size: int) -> Trial:
    """No acknowledged item is lost. Assumes writes carry their causal context."""
    return Trial(
        partial(node.group, size),
        clients=partial(
            _pinned_clients, work=_putting, kind=Shopper, give_up_ms=GIVE_UP_MS, each=2
        ),
        properties=(CARTS_KEEP, ANSWERED),
        determinism_ignore=("restart",),
    )
