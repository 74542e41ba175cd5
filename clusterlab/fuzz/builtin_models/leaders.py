"""The parts of invariants that the protocols with an elected leader have in common."""

from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import suppress
from dataclasses import replace
from typing import Any

from clusterlab.check.global_state import GlobalState, NodeView, clock_of, read_field, with_clock
from clusterlab.check.model.faults import Lasting
from clusterlab.check.model.model import Model
from clusterlab.check.properties import PredicateResult, TimedInvariant
from clusterlab.check.step_notes import StepGhost
from clusterlab.core.errors import NodeError
from clusterlab.core.node import NodeId
from clusterlab.core.spec import Add, Put
from clusterlab.fuzz.builtin_models.staging import scratch_copy
from clusterlab.fuzz.builtin_models.workloads import ANSWERED

LEADER = "leader"

STEADY_TIMEOUT_MS = 150
"""The shortest election timeout that is expected to outlast a round trip with steady delays."""

ROUNDING_MS = 2
"""Clocks show whole milliseconds, so the very end of a lease isn't checked."""


def sole_leader(servers: Iterable[NodeView]) -> NodeView | str:
    """Return the leader, or an explanation if there isn't exactly one."""
    leaders = [server for server in servers if server.role == LEADER]
    if len(leaders) == 1:
        return leaders[0]
    return (
        f"there are several leaders: {', '.join(server.id for server in leaders)}"
        if leaders
        else "there is no leader"
    )


def surviving(model: Model, *lasting: Lasting) -> Model:
    """Require progress under lasting faults, unless the model requires none or has no minority."""
    servers: Sequence[Any] = model.servers()
    if ANSWERED not in model.properties or len(servers) < 3:
        return model
    timeout_ms = servers[0].election_timeout_ms
    if (min(timeout_ms) if isinstance(timeout_ms, Sequence) else timeout_ms) < STEADY_TIMEOUT_MS:
        lasting = tuple(name for name in lasting if name != "steady-delays")
    return replace(model, faults=replace(model.faults, lasting=lasting))


def timed(
    name: str, ghost: StepGhost | None = None
) -> Callable[[Callable[[GlobalState], PredicateResult]], TimedInvariant]:
    """Like `always`, for an invariant that reads the nodes' clocks."""
    return lambda predicate: TimedInvariant(name, "always", predicate, ghost=ghost)


def leaders_with_clocks(state: GlobalState, field: str) -> Iterator[Any]:
    """Yield a copy of each leader with a value in `field`. The model checker has no such clocks."""
    for server in state.having("role", field):
        now_ms = clock_of(state, server.id)
        if now_ms is not None and server.role == LEADER and getattr(server, field):
            yield with_clock(server, now_ms + ROUNDING_MS)


def rivals(leader: Any, granter: NodeId) -> list[NodeId]:
    """Return a server that could ask `granter` for its vote, if there is one."""
    return [name for name in leader.peers if name != granter][:1]


def has_applied_as_leader(before: NodeView, after: NodeView) -> bool:
    """Whether a step has changed the state machine of a leader."""
    return bool(read_field(after, "role", None) == LEADER and after.machine != before.machine)


def applies_once(
    leader: Any,
    commands: Iterable[Any],
    apply: Callable[[Any, Any], object],
    accepts_again: Callable[[Any, Any], bool],
) -> PredicateResult:
    """Check that a request changes nothing if it is in the log for a second time.

    A late request seldom meets a new leader that hasn't applied its log, so this tries the last few
    writes among the applied `commands` on a copy. Both functions take a server and a command:
    `apply` applies it, and `accepts_again` says whether a new leader would put it in its log.
    """
    writes = [one for one in commands if one and isinstance(one[2], Put | Add)]
    for command in writes[-4:]:
        with suppress(NodeError, AssertionError):
            copy = scratch_copy(leader)
            apply(copy, command)
            if copy.machine != leader.machine and accepts_again(leader, command):
                client, serial, operation = command
                return (
                    f"{leader.id} has applied {client}'s request {serial}, {operation!r}, and "
                    "would apply it again if a late copy reached a new leader. A server must skip "
                    "every request up to the client's latest one"
                )
    return True
