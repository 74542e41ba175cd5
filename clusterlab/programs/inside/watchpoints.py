"""Finds the lines that change a program's exposed state in one step, as watchpoints would."""

import copy
import linecache
import reprlib
import sys
from collections.abc import Callable, Iterator, Sized
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from types import FrameType
from typing import Any, NamedTuple

from clusterlab.programs.inside.refusals import is_program_code

CHANGES_MAX = 12
LINES_BEFORE = 2
_MISSING = "(missing)"


class _Line(NamedTuple):
    file: str
    number: int
    function: str


@dataclass
class _Change:
    before: Any
    after: Any

    def __str__(self) -> str:
        before, after = self.before, self.after
        if isinstance(before, list | tuple) and isinstance(after, list | tuple):
            if len(after) > len(before) and after[: len(before)] == before:
                return f"gains {reprlib.repr(after[len(before) :])}"
            return f"is replaced (it had {len(before)} items, and now has {len(after)})"
        is_long = isinstance(before, Sized) and not isinstance(before, str) and len(before) > 3
        if is_long and isinstance(before, dict) and isinstance(after, dict):
            keys = [key for key in {**before, **after} if before.get(key) != after.get(key)]
            before, after = ({k: each[k] for k in keys if k in each} for each in (before, after))
        return f"changes from {reprlib.repr(before)} to {reprlib.repr(after)}"


class Watchpoints:
    """Compares the exposed state after every line of the program, until `finish` is called."""

    def __init__(self, exposed: Callable[[], tuple[dict[str, Any], Any]]) -> None:
        self._exposed = exposed
        self._values = copy.deepcopy(self._read())
        self._changes: dict[_Line, dict[str, _Change]] = {}
        self._line: _Line | None = None
        frame: FrameType | None = sys._getframe()
        while frame is not None:  # the functions that are already running, innermost first
            if is_program_code(frame.f_code.co_filename):
                frame.f_trace = self._trace
                self._line = self._line or _line_of(frame)
            frame = frame.f_back
        sys.settrace(self._trace)

    def _read(self) -> dict[str, Any]:
        state, replica = self._exposed()
        described = {} if replica is None else replica._asdict()
        return {**{f"replica_state.{name}": value for name, value in described.items()}, **state}

    def _trace(self, frame: FrameType, event: str, _: Any) -> Any:
        if not is_program_code(frame.f_code.co_filename):
            return None
        self._compare()
        current: FrameType | None = frame.f_back if event == "return" else frame
        while current is not None and not is_program_code(current.f_code.co_filename):
            current = current.f_back
        self._line = None if current is None else _line_of(current)
        return self._trace

    def _compare(self) -> None:
        with suppress(Exception):  # in the middle of an update, the state may not be readable
            values = self._read()
            for name, value in values.items():
                before = self._values.get(name, _MISSING)
                if value != before:
                    self._values[name] = after = copy.deepcopy(value)
                    if self._line is not None:
                        changes = self._changes.setdefault(self._line, {})
                        changes.setdefault(name, _Change(before, after)).after = after

    def finish(self) -> tuple[str, ...]:
        """Stop watching, and describe the changes in the order in which they began."""
        sys.settrace(None)
        self._compare()
        return tuple(self._describe())

    def _describe(self) -> Iterator[str]:
        for line, changes in list(self._changes.items())[:CHANGES_MAX]:
            yield f"{Path(line.file).name}, line {line.number}, in {line.function}:"
            for number in range(max(1, line.number - LINES_BEFORE), line.number + 1):
                if text := linecache.getline(line.file, number).rstrip():
                    yield f"  {'>' if number == line.number else ' '} {number:>5} {text}"
            yield from (f"  {name} {change}" for name, change in changes.items())
        if len(self._changes) > CHANGES_MAX:
            yield f"({len(self._changes) - CHANGES_MAX} more lines made changes.)"


def _line_of(frame: FrameType) -> _Line:
    return _Line(frame.f_code.co_filename, frame.f_lineno, frame.f_code.co_name)
