"""The liveness property "every request is eventually served", which rules out starvation.

`eventually` can't say this. A node that keeps making requests has to be served again and again, and
there may be no moment at which nobody waits. So each node is followed on its own, step by step.
"""

from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass, replace
from functools import partial
from typing import Any, override

from clusterlab.check.global_state import GlobalState, NodeView, node_of
from clusterlab.check.preconditions import NodePrecondition
from clusterlab.check.properties import (
    PredicateResult,
    Property,
    call_user_code,
    check_deadline,
    missing_predicate,
)
from clusterlab.core.display.words import join_with_and
from clusterlab.core.history import Returned
from clusterlab.core.node import Node, NodeId, Note, RawEffect, Send


@dataclass(frozen=True)
class Served(Property):
    """A property that `served` defines. Its `predicate` says whether nobody waits right now.

    It is violated if one node is among the `waiting_nodes` forever, and takes no step that
    `is_serving_note`.
    """

    is_waiting: Callable[[NodeView], object] = missing_predicate
    note: str | None = None

    @override
    def __call__(self, predicate: Callable[..., Any]) -> "Served":
        """Return a copy of this property, in which the decorated function tells who waits."""
        someone_waits = _SomeoneWaits(f"a node that waits for {self.name}", predicate)
        return replace(
            self,
            predicate=partial(_nobody_waits, self.name, predicate),
            is_waiting=predicate,
            preconditions=(someone_waits,),
        )

    @override
    def _user_function(self) -> Callable[..., Any]:
        return self.is_waiting

    def waiting_nodes(self, state: GlobalState) -> list[NodeId]:
        """Return the running nodes that wait in this state."""
        return list(_waiting_nodes(self.name, self.is_waiting, state))

    def is_serving_note(self, name: str) -> bool:
        """Whether a node is served by a step with this note, as a ghost variable receives it."""
        return name in ("return", self.note)

    def is_served_by(self, effects: Iterable[RawEffect]) -> bool:
        """Whether a node is served by a step with these effects, given in the outbox's form."""
        return any(
            (kind is Note and values[0] == self.note)
            or (kind is Send and isinstance(values[1], Returned))
            for kind, *values in effects
        )


def served(
    name: str,
    is_waiting: Callable[[NodeView], object] = missing_predicate,
    within_ms: float = 10_000,
    *,
    note: str | None = None,
) -> Property:
    """Define a liveness property: no running node waits forever, however often it asks.

    A node is served when `is_waiting` becomes false, or when it returns the result of an operation.
    Pass the function as an argument, or omit it and use `served` as a decorator.

    Args:
        name: The name that reports show.
        is_waiting: A function that takes one node, and returns a true value while that node waits.
            A node that lacks a field that the function reads, such as a server, never waits.
        within_ms: The fuzzer's deadline, in milliseconds after the request or after the faults
            stop, whichever is later.
        note: The name of a note that also counts as being served. Use it if a node makes its next
            request in the very step that serves it, so that `is_waiting` stays true.

    Raises:
        ScenarioError: If `within_ms` is not positive.

    Example:
        >>> served("NoStarvation", lambda node: node.phase == "waiting").name
        'NoStarvation'
    """
    check_deadline("served", name, within_ms)
    return Served(name, "eventually", missing_predicate, within_ms=within_ms, note=note)(is_waiting)


def describe_waiting(nodes: list[NodeId]) -> str:
    """Say that these nodes haven't been served."""
    return f"{join_with_and(nodes)} {'is' if len(nodes) == 1 else 'are'} still waiting"


def _nobody_waits(
    name: str, is_waiting: Callable[[NodeView], object], state: GlobalState
) -> PredicateResult:
    waiting = list(_waiting_nodes(name, is_waiting, state))
    return not waiting or describe_waiting(waiting)


def _waiting_nodes(
    name: str, is_waiting: Callable[[NodeView], object], state: GlobalState
) -> Iterator[NodeId]:
    for node, view in state.items():
        if node in state.up and call_user_code(name, _waits, is_waiting, view, state):
            yield node


def _waits(is_waiting: Callable[[NodeView], object], view: NodeView, state: GlobalState) -> bool:
    try:
        return bool(is_waiting(view))
    except AttributeError as error:
        # A name that no node has is a typo, which must not pass for "never waits".
        if error.obj is node_of(view) and error.name and state.having(error.name):
            return False
        raise


class _SomeoneWaits(NodePrecondition):
    """Some node must wait at some moment, or else the property has nothing to check."""

    depends_on_state = True

    @override
    def is_possible(self, node: Node) -> bool:
        return True

    @override
    def is_met_by_node(self, node: Node) -> bool:
        try:
            return bool(self.test(node))
        except Exception:  # noqa: BLE001 - the property itself reports a function that raises
            return False
