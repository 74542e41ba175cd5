"""The things about a node that one can ask about, read from what any protocol declares."""

from collections.abc import Callable, Hashable, Mapping
from operator import attrgetter
from typing import Any

from clusterlab.core.display import draw
from clusterlab.core.display.narration import Narrator
from clusterlab.core.node import Message, Node
from clusterlab.core.quorum import majority
from clusterlab.core.roles import LEADER_ROLES
from clusterlab.core.trace import Trace
from clusterlab.core.values import canonical_key, equal
from clusterlab.replay.changes import fields_of
from clusterlab.replay.explaining.probe import Aspect, read

WHOLE = object()
"""In place of a key, all of a field."""


def role_of(node: Node) -> Any:
    """Return the role that a node declares."""
    return node.status().get("role")


def leads(node: Node) -> bool:
    """Whether a node acts as a leader."""
    return read(role_of, node) in LEADER_ROLES


def figures_of(node: Node) -> list[draw.Figure]:
    """Return the figures that a node draws."""
    drawn = read(lambda one: one.drawing(), node) or ()
    return [drawn] if isinstance(drawn, draw.Figure) else list(drawn)


def log_of(node: Node, name: str | None = None) -> draw.Log:
    """Return the log with this name, or else the first. A node without a log has an empty one."""
    logs = (figure for figure in figures_of(node) if isinstance(figure, draw.Log))
    return next((log for log in logs if name in (None, log.name)), draw.Log(()))


def last_index(log: draw.Log) -> int:
    """Return the index of a log's last entry."""
    if isinstance(log.entries, Mapping):
        return max(log.entries, default=log.start)
    return log.start + len(log.entries)


def entry_at(log: draw.Log, index: int) -> Any:
    """Return the entry at an index, or None."""
    if isinstance(log.entries, Mapping):
        return log.entries.get(index)
    return log.entries[index - log.start - 1] if log.start < index <= last_index(log) else None


def operation_in(entry: Any, depth: int = 3) -> Message | None:
    """Return the client's operation inside a log entry."""
    if isinstance(entry, Message):
        return entry
    parts = entry if isinstance(entry, tuple) else fields_of(entry).values()
    return next(filter(None, (operation_in(part, depth - 1) for part in parts if depth)), None)


def indexes_of(log: draw.Log, fits: Callable[[Message], bool]) -> list[int]:
    """Return the indexes of the entries whose operations pass a test."""
    indexes = range(log.start + 1, last_index(log) + 1)
    return [i for i in indexes if (found := operation_in(entry_at(log, i))) and fits(found)]


def votes_of(node: Node) -> draw.Quorum:
    """Return the responses that a node says that it has gathered. They may be of no nodes."""
    quorums = (figure for figure in figures_of(node) if isinstance(figure, draw.Quorum))
    return next(quorums, draw.Quorum("", have=(), of=()))


def quorum_of(node: Node) -> tuple[int, int] | None:
    """Return how many responses a node says that it needs, and out of how many."""
    votes = votes_of(node)
    size = votes.of if isinstance(votes.of, int) else len(votes.of)
    return (votes.need or majority(size), size) if size else None


def first_replaced(old: draw.Log, new: draw.Log) -> int | None:
    """Return the first index whose entry was overwritten or deleted, other than by a snapshot."""
    for index in range(new.start + 1, last_index(old) + 1):
        if (entry := entry_at(old, index)) is not None and not equal(entry, entry_at(new, index)):
            return index
    return None


def narrator_of(trace: Trace) -> Narrator | None:
    """Return a new narrator for a run, if its protocol has one."""
    return next((node.narrator_class(trace) for node in trace.nodes if node.narrator_class), None)


def entry_aspect(index: int, name: str | None = None) -> Aspect:
    """The entry at one index of a log."""
    return lambda node: canonical_key(entry_at(log_of(node, name), index))


def commit_aspect(index: int, name: str | None = None) -> Aspect:
    """Whether the node considers an entry committed."""
    return lambda node: (log_of(node, name).committed or 0) >= index


def field_aspect(name: str) -> Aspect:
    """A field or a property, such as `log` or `raft.log`."""
    return lambda node: canonical_key(attrgetter(name)(node))


def item_aspect(name: str, key: object) -> Aspect:
    """One key of a field that is a mapping, or whether another collection contains it."""

    def item(node: Node) -> Hashable:
        field = attrgetter(name)(node)
        return key in field, isinstance(field, Mapping) and canonical_key(field.get(key))

    return field_aspect(name) if key is WHOLE else item


def values_named(node: Node, name: str) -> list[draw.Value]:
    """Return the values that a node draws under a name."""
    return [one for one in figures_of(node) if isinstance(one, draw.Value) and one.name == name]


def value_aspect(name: str) -> Aspect:
    """A value that the node draws, such as the candidate that it has voted for."""

    def key(node: Node) -> Hashable:
        return canonical_key([(one.value, one.version) for one in values_named(node, name)])

    return key


def item_notes(node: Node, state: str | None = None) -> dict[str, str]:
    """Return the note of each item that a node draws, or of those in one state, by label."""
    figures = (figure for figure in figures_of(node) if isinstance(figure, draw.Items))
    items = (item for figure in figures for item in figure.items if isinstance(item, draw.Item))
    return {str(one.label): one.note for one in items if one.note and state in (None, one.state)}


def commit_fields(node: Node, name: str | None) -> set[str]:
    """Return the counters that hold a node's commit point, by trying each one."""
    found = set()
    for field in node._durable + node._volatile:
        if type(node.__dict__[field]) is int:
            changed = node.copy()
            changed.__dict__[field] += 1
            if (log_of(changed, name).committed or 0) > (log_of(node, name).committed or 0):
                found.add(field)
    return found
