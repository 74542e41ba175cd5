"""The checks of logical clocks and of commit wait."""

from dataclasses import replace
from functools import partial
from itertools import permutations
from typing import Any

from clusterlab.check.global_state import GlobalState, NodeView, with_clock
from clusterlab.check.invariants.clients import HISTORY, history
from clusterlab.check.model.faults import Faults
from clusterlab.check.model.model import Model
from clusterlab.check.preconditions import HAS_SUCCESSFUL_OPERATION
from clusterlab.check.properties import PredicateResult, always, eventually
from clusterlab.core.history import Invoke, Returned
from clusterlab.core.node import WORLD
from clusterlab.core.spec import Put
from clusterlab.fuzz.builtin_models import target
from clusterlab.fuzz.builtin_models.staging import BURST, Script, scripted
from clusterlab.fuzz.builtin_models.workloads import CONVERGENCE_MS, precedes
from clusterlab.protocols.clocks import (
    ClockStore,
    CommitWaitStore,
    HybridStore,
    LamportStore,
    VectorStore,
)
from clusterlab.protocols.clocks.store import Written


@always("ClockCondition")
def CLOCK_CONDITION(state: GlobalState) -> PredicateResult:
    """Lamport 1978: a replica's next write supersedes every write that the replica has seen.

    It doesn't matter whether the clock gets ahead on a receipt, or only when it stamps that write.
    """
    for view in state.having("kept", "tick", "current_timestamp", "is_superseded"):
        for written in (version for versions in view.kept.values() for version in versions):
            following = _next_write(view, written.key)
            if not with_clock(view, 0).is_superseded(written, following):
                return (
                    f"{view.id} has seen a write with timestamp {written.time}, but its next "
                    f"write could get timestamp {following.time}, which doesn't supersede it"
                )
    return True


@always("ConcurrentWritesAreKept")
def CONCURRENT_WRITES_ARE_KEPT(state: GlobalState) -> PredicateResult:
    """With vector clocks, of two replicas' next writes, neither supersedes the other."""
    writes = [(view, _next_write(view, "x")) for view in state.having("kept")]
    for (view, one), (_, other) in permutations(writes, 2):
        if with_clock(view, 0).is_superseded(one, other):
            return (
                f"if {one.writer} and {other.writer} wrote now, the writes would be concurrent, "
                f"but timestamp {other.time} would supersede {one.time}"
            )
    return True


def _next_write(view: NodeView, key: str) -> Written:
    writer = with_clock(view, 0)  # a wall clock may jump back at any time
    writer.tick()
    return Written(key, None, writer.current_timestamp(), writer.id)


@eventually("KeepsTheSame", within_ms=CONVERGENCE_MS)
def REPLICAS_CONVERGE(global_state: GlobalState) -> PredicateResult:
    kept = [replica.kept for replica in global_state.having("kept")]
    return all(state == kept[0] for state in kept)


def _burst_is_waited_out(script: Script) -> PredicateResult:
    fresh = script.node.copy()
    for number in range(50):
        script.send(WORLD, Invoke(Put("x", number)))
    for _ in range(BURST):
        if any(m.operation == Put("x", 49) for m in script.all_sent(Returned)):
            slow = Script(fresh)
            slow.given_ms = script.now_ms - 2 * fresh.uncertainty_ms
            slow.send(WORLD, Invoke(Put("x", "later")))
            pairs = zip(slow.all_sent(Written), reversed(script.all_sent(Written)), strict=False)
            return not any(fresh.is_superseded(*pair) for pair in list(pairs)[:1]) or (
                f"{fresh.id} would acknowledge the last of 50 simultaneous writes while a replica "
                "with a slow clock can still give a later write a lower timestamp. The wait must "
                "last until the write's timestamp has passed on every clock"
            )
        script.wait(1)
    return True


_RULES = (scripted("BurstIsWaitedOut", CommitWaitStore, "kept", _burst_is_waited_out),)


@target("clocks", ClockStore, LamportStore, HybridStore, VectorStore)
def clock_model(node: type[Any], size: int) -> Model:
    """Timestamps respect causality despite clock skew. Assumes no message loss."""
    servers = node.group(size)
    puts = tuple(
        (server.id, Put("x", f"{n} of {server.id}")) for n in range(6) for server in servers
    )
    siblings = (CONCURRENT_WRITES_ARE_KEPT,) if issubclass(node, VectorStore) else ()
    return Model(
        partial(node.group, size),
        invoke=puts,
        invoke_again=True,
        properties=(CLOCK_CONDITION, *siblings, REPLICAS_CONVERGE),
        faults=Faults(links="reliable", failures="none"),
    )


@always("TrueOrder", ghost=HISTORY, reads=("kept",), preconditions=(HAS_SUCCESSFUL_OPERATION,))
def REAL_TIME_ORDER(state: GlobalState) -> PredicateResult:
    """Timestamps respect the real-time order of non-overlapping writes (Corbett et al. 2012)."""
    puts = history(state.ghost).operations
    by_value = {put.call.value: put for put in puts}  # type: ignore[attr-defined]
    for replica in state.having("kept"):
        for held in (by_value[version.value] for kept in replica.kept.values() for version in kept):
            later = (put for put in puts if put.client == replica.id and precedes(held, put))
            for put in later:
                return (
                    f"{replica.id} received {put.call!r}, but still has the earlier {held.call!r}"
                )
    return True


@target("commit-wait", CommitWaitStore, rules=_RULES)
def commit_wait_model(node: type[Any], size: int) -> Model:
    """Timestamps follow real time. Assumes no loss and clock error up to 7 ms."""
    base_model = clock_model(node, size)
    kept = (prop for prop in base_model.properties if prop is not CLOCK_CONDITION)
    return replace(
        base_model,
        properties=(REAL_TIME_ORDER, *kept),
        faults=replace(base_model.faults, clock_error_ms=node.uncertainty_ms),
    )
