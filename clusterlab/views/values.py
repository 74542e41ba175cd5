"""The fields of every node at each moment of a run, as short strings for the state panel.

The panel requests a window of the run, and receives the values at the start of the window and every
change within the window. Both are computed when they are requested, from the nearest checkpoint.

A log is sent as numbered cells. A field counts as a log if it is a sequence of entries that each
have a number, such as an epoch. The sequence may contain None for missing entries. A dict that maps
slots to such entries also counts as a log. `Node.marks` says how far a log is committed or applied.
"""

import time
from collections import deque
from collections.abc import Iterator, Mapping
from dataclasses import is_dataclass
from functools import partial
from itertools import islice
from reprlib import Repr
from typing import Any, NamedTuple, TypeAlias

from clusterlab._runtime.locks import RLock
from clusterlab.core.display.words import truncate
from clusterlab.core.node import NodeId
from clusterlab.core.trace import Trace
from clusterlab.core.trace_events import AnyEvent
from clusterlab.core.values import cached_by_identity, is_immutable
from clusterlab.replay.checkpoints import Checkpoints, advance
from clusterlab.replay.figures import term_of as number_in
from clusterlab.replay.reconstruct import NodeState, NodeTracker, Reconstruction, Walk

JSON: TypeAlias = Any

SHORT_LENGTH, FULL_LENGTH = 44, 600
"""The maximum length of a value in the table and in its tooltip."""
CELLS_MAX = 200
"""How many of a log's newest entries are sent at the start of a window."""
SAVED_MAX = 20_000
"""The maximum number of changes that a saved page stores."""
HOLES_MAX = 4
"""A dict is treated as a log only if the average distance between its keys is at most this."""
CHUNK = 200
"""How many steps are processed between two checks of the time budget."""
BUDGET_S = 0.4
"""The time budget for one request. A long run needs several requests."""

_full_repr = Repr()
_full_repr.maxtuple = _full_repr.maxlist = _full_repr.maxdict = _full_repr.maxset = 60
_full_repr.maxlevel, _full_repr.maxstring, _full_repr.maxother = 8, FULL_LENGTH, FULL_LENGTH


class LogValue(NamedTuple):
    """A log as a tuple of entries. None is an empty slot."""

    start: int
    """The number of entries or slots before the first one in `entries`."""
    entries: tuple[Any, ...]


class FieldChange(NamedTuple):
    """The fields of a node that an event changed, as JSON."""

    seq: int
    node: NodeId
    fields: Mapping[str, JSON]
    """Each field's text, `[short, whole]` pair or log cells.

    None means that the field was removed.
    """
    marks: Mapping[str, Mapping[str, int]] | None
    """The node's marks (see `Node.marks`), or None if they haven't changed."""
    state: str
    """`up`, `dead`, or `disk` if only the durable fields are known."""


class FieldHistory:
    """The fields of all nodes over a run, computed on demand from a trace that may be growing."""

    def __init__(self, trace: Trace) -> None:
        self._trace = trace
        self.checkpoints = Checkpoints(trace)
        self._reader: _Reader | None = None
        """The reader of the latest window, which the next window may continue."""
        self.lock = RLock()

    def rewound(self, trace: Trace, shared: int) -> FieldHistory:
        """Return the history of a trace whose first `shared` events are those of this one."""
        new = FieldHistory(trace)
        with self.lock:
            new.checkpoints = self.checkpoints.rewound(trace, shared)
        return new

    def prepare(self, end: int, budget_s: float) -> bool:
        """Work on the checkpoints before event `end`, and return whether they are complete."""
        with self.lock:
            self.checkpoints.follow(end, budget_s)
            return self.checkpoints.count >= min(end, len(self._trace))

    def window(
        self, start: int, end: int, budget_s: float | None = BUDGET_S, *, base: bool = True
    ) -> dict[str, JSON]:
        """Return the values before event `start`, and the changes from there until `end`.

        `reached` says how much of the run has been processed. If the time budget ran out before
        `end`, call this again. Pass `base=False` to omit the initial values when continuing from
        the previous window.
        """
        with self.lock:
            reader = self._reader_at(start, budget_s)
            before = reader.current() if reader and base else []
            changes = reader.read(end, budget_s) if reader else []
            reached = reader.count if reader else self.checkpoints.count
            return {
                "from": start,
                "until": min(end, reached),
                "reached": reached,
                "of": len(self._trace),
                "kinds": _kinds(self._trace, self._reader),
                "base": before,
                "changes": changes,
            }

    def _reader_at(self, start: int, budget_s: float | None) -> _Reader | None:
        """Return a reader just before event `start`, or None if it can't get there yet."""
        if self._reader is None or self._reader.count != start:
            self.checkpoints.follow(start, budget_s)
            if self.checkpoints.count < start:
                return None
            self._reader = _Reader(self.checkpoints.at(start))
        return self._reader

    def answer(self, request: Mapping[str, Any]) -> dict[str, JSON]:
        """Build the reply to a view's request for a window."""
        window = self.window(
            int(request["from"]), int(request["until"]), base=not request.get("onwards")
        )
        return {"type": "values", "to": request["view"], **window}

    def saved(self, start: int) -> dict[str, JSON]:
        """Return the changes to store in a saved page, starting at event `start`."""
        with self.lock:
            return SavedFields(self._trace, self.checkpoints, start).window()


class SavedFields:
    """Collects the first SAVED_MAX changes from event `start` on, for a saved page.

    It is a `Walk`, so the page's figures and checkpoints can come from the same rerun.
    """

    def __init__(self, trace: Trace, checkpoints: Checkpoints, start: int) -> None:
        checkpoints.follow(start)
        self._trace, self._start = trace, start
        self._reader = _Reader(at_start := checkpoints.at(start))
        self._walk: Walk = checkpoints if checkpoints.count == start else at_start
        self._base = self._reader.current()
        self._changes: list[FieldChange] = []

    @property
    def count(self) -> int:
        """The number of events processed so far."""
        return self._walk.count

    def trackers(self, end: int) -> Iterator[tuple[AnyEvent, NodeTracker]]:
        """Process the events before `end`, and yield those that may have changed their node."""
        for event, tracker in self._walk.trackers(end):
            if len(self._changes) < SAVED_MAX:
                seen = tracker.known_state(event.seq, event.node or "")
                if change := self._reader.change(seen):
                    self._changes.append(change)
            yield event, tracker

    def window(self) -> dict[str, JSON]:
        """Collect the remaining changes, and return all of them as `FieldHistory.window` does."""
        while self.count < len(self._trace) and len(self._changes) < SAVED_MAX:
            advance(self, self.count + SAVED_MAX - len(self._changes))  # one per event at most
        is_full = len(self._changes) == SAVED_MAX
        return {
            "from": self._start,
            "until": self._changes[-1].seq + 1 if is_full else self.count,
            "reached": self.count,
            "of": len(self._trace),
            "kinds": _kinds(self._trace, self._reader),
            "base": self._base,
            "changes": self._changes,
        }


def _kinds(trace: Trace, reader: _Reader | None) -> dict[str, str]:
    """Return where each field is stored: `disk` or `memory`."""
    kinds: dict[str, str] = {}
    for node in trace.nodes:
        kinds |= dict.fromkeys(node._durable, "disk")
        kinds |= dict.fromkeys(node._volatile, "memory")
    for fields in reader.fields.values() if reader else ():
        for name in fields:
            kinds.setdefault(name, "disk")  # only saved fields are known here
    return kinds


class _Reader:
    """Follows a reconstruction, and formats the changes to the nodes' fields."""

    def __init__(self, walk: Reconstruction) -> None:
        self._walk = walk
        self.fields: dict[NodeId, Mapping[str, Any]] = {}
        self._logs: dict[tuple[NodeId, str], LogValue | None] = {}
        self._marks: dict[NodeId, Mapping[str, Mapping[str, int]]] = {}
        self._states: dict[NodeId, str] = {}
        for seen in walk.recap():
            self._update(seen)

    @property
    def count(self) -> int:
        """The number of events that have been read."""
        return self._walk.count

    def current(self) -> list[FieldChange]:
        """Return all fields of every node, with only the newest cells of each log."""

        def formatted(node: NodeId) -> dict[str, JSON]:
            return {
                name: _newest_cells(log) if (log := self._logs[node, name]) else format_value(value)
                for name, value in self.fields[node].items()
            }

        return [
            FieldChange(self.count - 1, node, formatted(node), self._marks[node] or None, state)
            for node, state in self._states.items()
        ]

    def read(self, end: int, budget_s: float | None) -> list[FieldChange]:
        """Return the changes up to event `end`, or as far as the budget allows."""
        start_s = time.perf_counter()
        steps = map(self.change, self._walk.until(end))
        changes: list[FieldChange] = []
        while chunk := list(islice(steps, CHUNK)):
            changes += filter(None, chunk)
            if budget_s is not None and time.perf_counter() - start_s > budget_s:
                break
        return changes

    def _update(self, seen: NodeState) -> dict[str, LogValue | None]:
        """Remember a node's state. Return the changed fields, each with the log that it held."""
        old = self.fields.get(seen.node, {})
        changed = {}
        for name, value in seen.fields.items():
            before = old.get(name, _NOTHING)
            if before is not value and (before is _NOTHING or not _is_same(before, value)):
                start = seen.marks.get(name, {}).get("start", 0)
                changed[name] = None if before is _NOTHING else self._logs[seen.node, name]
                self._logs[seen.node, name] = as_log(value, start, changed[name])
        self.fields[seen.node], self._marks[seen.node] = seen.fields, _plain(seen.marks)
        self._states[seen.node] = "dead" if seen.dead else "up" if seen.whole else "disk"
        return changed

    def change(self, seen: NodeState) -> FieldChange | None:
        """Return how a node has changed since its last step, or None if it hasn't."""
        node = seen.node
        old, old_marks = self.fields.get(node, {}), self._marks.get(node, {})
        old_state = self._states.get(node)
        changed: dict[str, JSON] = {}
        for name, old_log in self._update(seen).items():
            log = self._logs[node, name]
            changed[name] = _new_cells(old_log, log) if log else format_value(seen.fields[name])
        changed |= {name: None for name in old if name not in seen.fields}
        marks = None if self._marks[node] == old_marks else self._marks[node]
        if not changed and marks is None and self._states[node] == old_state:
            return None
        return FieldChange(seen.seq, node, changed, marks, self._states[node])


_NOTHING = object()


def _is_same(one: Any, other: Any) -> bool:
    try:
        return bool(one == other)
    except RecursionError, ValueError:  # the value contains itself, or a NumPy array
        return False


def format_value(value: Any) -> JSON:
    """Format a value. A long value becomes a `[short, whole]` pair."""
    text = truncate(_full_repr.repr(value), FULL_LENGTH)
    return text if len(text) <= SHORT_LENGTH else [truncate(text, SHORT_LENGTH), text]


def number_of(entry: Any) -> int | None:
    """Return the number of a log entry, such as its epoch, or None if it has none."""
    if is_dataclass(entry) or isinstance(entry, dict | list):
        return number_in(entry)
    if not isinstance(entry, tuple) or not entry:
        return None
    first = entry[0]
    return first if type(first) is int else number_of(first)


def as_log(value: Any, start: int = 0, old: LogValue | None = None) -> LogValue | None:
    """Return the value as a log, or None if it doesn't have that shape.

    Entries that are the same as in the `old` log aren't examined again.

    >>> as_log(((1, "x"), (2, "y")))
    LogValue(start=0, entries=((1, 'x'), (2, 'y')))
    >>> as_log({3: (1, "x"), 5: (2, "y")})
    LogValue(start=2, entries=((1, 'x'), None, (2, 'y')))
    >>> as_log((1, 2)) is None
    True
    """
    if type(value) is dict and value and all(type(key) is int for key in value):
        first, last = min(value), max(value)
        if last - first < HOLES_MAX * len(value) and all(v is not None for v in value.values()):
            return as_log(tuple(map(value.get, range(first, last + 1))), first - 1, old)
    elif type(value) in (tuple, list, deque) and any(entry is not None for entry in value):
        log = LogValue(start, tuple(value))
        added = log.entries[_unchanged(old, log) :]
        if all(entry is None or number_of(entry) is not None for entry in added):
            return log
    return None


def _unchanged(old: LogValue | None, new: LogValue) -> int:
    """Return how many entries two logs have in common at their beginning."""
    if old is None or old.start != new.start:
        return 0
    shorter = min(len(old.entries), len(new.entries))
    if _is_same(old.entries[:shorter], new.entries[:shorter]):  # the usual case, and much faster
        return shorter
    pairs = zip(old.entries, new.entries, strict=False)
    return next(at for at, (a, b) in enumerate(pairs) if not _is_same(a, b))


def _new_cells(old: LogValue | None, new: LogValue) -> JSON:
    """Convert a log to JSON, with only the cells that have changed."""
    keep = _unchanged(old, new)
    return {
        "start": new.start,
        "keep": keep,
        "cells": [_cell(entry) for entry in new.entries[keep:]],
    }


def _newest_cells(log: LogValue) -> JSON:
    """Convert a log to JSON, with at most CELLS_MAX cells."""
    hidden = max(0, len(log.entries) - CELLS_MAX)
    cells = _new_cells(None, log._replace(entries=log.entries[hidden:]))
    return {**cells, "hidden": hidden} if hidden else cells


@partial(cached_by_identity, only_if=is_immutable)  # replicas share their entries
def _cell(entry: Any) -> JSON:
    return (
        None if entry is None else [number_of(entry), truncate(_full_repr.repr(entry), FULL_LENGTH)]
    )


def _plain(marks: Mapping[str, Mapping[str, int]]) -> dict[str, dict[str, int]]:
    """Return the marks without `start`, which is an offset rather than a position."""
    return {
        field: {word: count for word, count in field_marks.items() if word != "start"}
        for field, field_marks in marks.items()
    }
