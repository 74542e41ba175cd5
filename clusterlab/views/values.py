"""The fields of every node at each moment of a run, as short strings for the state panel.

The panel requests a window of the run, and receives the values at the start of the window and every
change within the window. A log is sent as numbered cells. A field counts as a log if it is a
sequence of entries that each have a number, such as an epoch. The sequence may contain None for
missing entries. A dict that maps slots to such entries also counts as a log. `Node.marks` says how
far a log is committed or applied.
"""

import threading
import time
from bisect import bisect_left
from collections import deque
from collections.abc import Mapping
from dataclasses import is_dataclass
from itertools import islice
from operator import attrgetter
from reprlib import Repr
from typing import Any, NamedTuple, TypeAlias

from clusterlab.core.node import NodeId
from clusterlab.core.trace import Trace
from clusterlab.replay.figures import term_of as number_in
from clusterlab.replay.reconstruct import NodeState, Reconstruction
from clusterlab.views.records import truncate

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
        self._walk = Reconstruction(trace)
        self._changes: list[FieldChange] = []
        self._now: dict[NodeId, dict[str, Any]] = {}
        self._logs: dict[tuple[NodeId, str], LogValue | None] = {}
        self._marks: dict[NodeId, Mapping[str, Mapping[str, int]]] = {}
        self._states: dict[NodeId, str] = {}
        self._lock = threading.Lock()

    def window(
        self, start: int, end: int, budget_s: float | None = BUDGET_S, *, base: bool = True
    ) -> dict[str, JSON]:
        """Return the values before event `start`, and the changes from there until `end`.

        `reached` says how much of the run has been processed. If the time budget ran out before
        `end`, call this again. Pass `base=False` to omit the initial values when continuing from
        the previous window.
        """
        with self._lock:
            self._follow(end, budget_s)
            reached = self._walk.count
            first = bisect_left(self._changes, start, key=attrgetter("seq"))
            last = bisect_left(self._changes, end, key=attrgetter("seq"))
            ready = reached >= start
            before = self._changes[:first] if ready and base else []
            values: dict[NodeId, FieldChange] = {}
            for change in before:
                values[change.node] = _joined(values.get(change.node), change)
            return {
                "from": start,
                "until": min(end, reached),
                "reached": reached,
                "of": len(self._trace),
                "kinds": self._kinds(),
                "base": [_shortened(change) for change in values.values()],
                "changes": self._changes[first:last] if ready else [],
            }

    def answer(self, request: Mapping[str, Any]) -> dict[str, JSON]:
        """Build the reply to a view's request for a window."""
        window = self.window(
            int(request["from"]), int(request["until"]), base=not request.get("onwards")
        )
        return {"type": "values", "to": request["view"], **window}

    def saved(self, start: int) -> dict[str, JSON]:
        """Return the changes to store in a saved page.

        The result starts at event `start` and contains at most SAVED_MAX changes.
        """
        end, count = start, 0
        while end < len(self._trace) and count <= SAVED_MAX:
            count += len(self.window(end, end + SAVED_MAX, None, base=False)["changes"])
            end += SAVED_MAX
        window = self.window(start, end, None)
        kept = window["changes"][:SAVED_MAX]
        until = window["until"] if len(kept) == len(window["changes"]) else kept[-1].seq + 1
        return {**window, "changes": kept, "until": until}

    def _kinds(self) -> dict[str, str]:
        """Return where each field is stored: `disk` or `memory`."""
        kinds: dict[str, str] = {}
        for node in self._trace.nodes:
            kinds |= dict.fromkeys(node._durable, "disk")
            kinds |= dict.fromkeys(node._volatile, "memory")
        for fields in self._now.values():
            for name in fields:
                kinds.setdefault(name, "disk")  # only saved fields are known here
        return kinds

    def _follow(self, end: int, budget_s: float | None) -> None:
        start_s = time.perf_counter()
        steps = self._walk.until(end)
        while chunk := list(islice(steps, CHUNK)):
            self._changes += [
                change for seen in chunk if (change := self._change(seen)) is not None
            ]
            if budget_s is not None and time.perf_counter() - start_s > budget_s:
                return

    def _change(self, seen: NodeState) -> FieldChange | None:
        """Return how a node has changed since its last step, or None if it hasn't."""
        old = self._now.get(seen.node, {})
        new = dict(seen.fields)
        changed: dict[str, JSON] = {}
        for name, value in new.items():
            before = old.get(name, _NOTHING)
            if before is _NOTHING or not _is_same(before, value):
                start = seen.marks.get(name, {}).get("start", 0)
                old_log = None if before is _NOTHING else self._logs[seen.node, name]
                log = self._logs[seen.node, name] = as_log(value, start, old_log)
                changed[name] = format_value(value) if log is None else _new_cells(old_log, log)
        changed |= {name: None for name in old if name not in new}
        marks = None if seen.marks == self._marks.get(seen.node, {}) else _plain(seen.marks)
        state = "dead" if seen.dead else "up" if seen.whole else "disk"
        same = not changed and marks is None and state == self._states.get(seen.node)
        self._now[seen.node], self._marks[seen.node] = new, seen.marks
        self._states[seen.node] = state
        if same:
            return None
        return FieldChange(seen.seq, seen.node, changed, marks, state)


_NOTHING = object()


def _is_same(one: Any, other: Any) -> bool:
    try:
        return one is other or bool(one == other)
    except (RecursionError, ValueError):  # the value contains itself, or a NumPy array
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


def _joined(old: FieldChange | None, new: FieldChange) -> FieldChange:
    if old is None:
        return new
    fields = dict(old.fields)
    for name, value in new.fields.items():
        before = fields.get(name)
        if isinstance(value, dict) and isinstance(before, dict) and value["keep"]:
            cells = before["cells"][: value["keep"]] + value["cells"]
            fields[name] = {**value, "keep": 0, "cells": cells}
        else:
            fields[name] = value
    marks = old.marks if new.marks is None else new.marks
    return FieldChange(new.seq, new.node, fields, marks, new.state)


def _shortened(change: FieldChange) -> FieldChange:
    """Drop all but the newest cells from the logs in a change."""
    fields = dict(change.fields)
    for name, value in fields.items():
        if isinstance(value, dict) and len(value["cells"]) > CELLS_MAX:
            hidden = len(value["cells"]) - CELLS_MAX
            fields[name] = {**value, "hidden": hidden, "cells": value["cells"][hidden:]}
    return change._replace(fields=fields)
