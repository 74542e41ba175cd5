"""History variables that see every step of every node, and not only the nodes' own notes.

Like the notes in `replica_notes`, these exist only for the checkers, and never appear in a trace.
"""

from collections.abc import Iterable
from dataclasses import dataclass
from typing import Any, NamedTuple

from clusterlab.check.properties import Ghost, Property
from clusterlab.core.node import Node, NodeId
from clusterlab.core.trace_events import AnyEvent

STEP_NOTE = "step taken"


class StepNote(NamedTuple):
    """What a node did in one step. A crash may have cut the step short."""

    src: NodeId | None
    received: Any
    """The message from `src`, or None if a timer or a start caused the step."""
    sent: tuple[tuple[NodeId, Any], ...]
    """The messages to other nodes, each after its receiver."""
    fields: dict[str, Any]
    """The values of the watched fields after the step."""


@dataclass(frozen=True)
class StepGhost(Ghost):
    """A ghost variable that also receives `STEP_NOTE`, with a `StepNote`, after each step."""

    fields: tuple[str, ...] = ()
    """The fields to watch. Their values must be immutable."""

    def __hash__(self) -> int:
        return hash(self.fold)  # the initial value may contain dicts


@dataclass(frozen=True, kw_only=True)
class NoteGhost(Ghost):
    """A ghost variable that ignores all notes but one, so a checker need not pass it the others."""

    note: str


def step_ghosts(properties: Iterable[Property]) -> list[StepGhost]:
    """Return the ghost variables of these properties that need a note for each step."""
    return [prop.ghost for prop in properties if isinstance(prop.ghost, StepGhost)]


def watched_fields(ghosts: Iterable[StepGhost], node: Node) -> dict[str, Any]:
    """Return those of a node's fields that one of the ghost variables watches."""
    values = vars(node)
    return {name: values[name] for ghost in ghosts for name in ghost.fields if name in values}


NOTE_EVENT_KINDS = frozenset(("note", "invoke", "return"))


def as_note(event: AnyEvent) -> tuple[str, Any]:
    """Convert a trace event to the (name, event.data) pair that a ghost variable receives."""
    if event.kind == "note":
        return event.data["name"], event.data["data"]
    if event.kind == "invoke":
        return "invoke", event.data["operation"]
    assert event.kind == "return"
    operation = (event.data["operation"],) if "operation" in event.data else ()
    return "return", (event.data["outcome"], event.data["value"], *operation)
