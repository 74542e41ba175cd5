"""Line coverage for fuzz runs. A passing run says nothing about code that it never executed.

A sample of the seeds is watched with `sys.monitoring`. The overhead is small, because each line is
reported only once. Methods that only produce display output are excluded, and so are overridden
methods that nothing calls.
"""

import linecache
import sys
import threading
from collections.abc import Iterable, Iterator, Mapping
from contextlib import contextmanager
from inspect import isgeneratorfunction, unwrap
from itertools import pairwise
from pathlib import Path
from types import CodeType, FunctionType
from typing import TypeAlias

from clusterlab.core.errors import is_user_code
from clusterlab.core.node import Node
from clusterlab.core.node_support.components import classes_in
from clusterlab.protocols.calls import Caller

SAMPLE_EVERY = 10
"""One in this many seeds is traced."""
EXEMPT = "# pragma: no cover"
"""Marks a line that doesn't have to run, as in coverage.py."""
DISPLAY_METHODS = {
    "replica_state",
    "status",
    "marks",
    "gauges",
    "drawing",
    "describe_change",
    "__post_init__",
    "__str__",
    "__repr__",
}
_GENERATED_METHODS = {"__init__", "__setstate__", "__annotate__", "__annotate_func__"}

_TOOL_ID = 3
"""Python doesn't reserve this `sys.monitoring` ID, so a debugger and coverage.py keep working."""
_TOOL_LOCK = threading.Lock()
"""The ID belongs to the whole process, so threads take turns."""

SourceLine: TypeAlias = tuple[str, int]
"""A file name and a line number."""


class LineCoverage:
    """Records which lines of the nodes' handlers are executed.

    >>> from clusterlab.protocols.lease import Leased
    >>> lines = LineCoverage(Leased.pair())
    >>> with lines.recording():
    ...     pass
    >>> any(lines.executed().values())
    False
    """

    def __init__(self, nodes: Iterable[Node], *, only_own: bool = False) -> None:
        node_classes = set(map(type, nodes))
        classes = {cls for one in node_classes for cls in classes_in(one)} - {Node, Caller}
        codes = (
            code
            for cls in classes
            for _, code in _handler_code(cls)
            if is_user_code(code.co_filename) or (issubclass(cls, Node) and not only_own)
        )
        self._lines = {code: {line for *_, line in code.co_lines() if line} for code in codes}
        for code, lines in self._lines.items():
            lines.discard(code.co_firstlineno)
            lines -= {line for line in lines if EXEMPT in linecache.getline(code.co_filename, line)}
        self._unexecuted = {code: set(lines) for code, lines in self._lines.items()}
        self._in_effect = {code for cls in node_classes for code in _code_in_effect(cls)}

    @contextmanager
    def recording(self) -> Iterator[None]:
        """Record the lines that this thread executes in a block."""
        with _TOOL_LOCK:
            self._thread = threading.get_ident()
            try:
                sys.monitoring.use_tool_id(_TOOL_ID, "clusterlab")
                sys.monitoring.register_callback(_TOOL_ID, sys.monitoring.events.LINE, self._record)
                for code in self._lines:
                    sys.monitoring.set_local_events(_TOOL_ID, code, sys.monitoring.events.LINE)
                yield
            finally:
                sys.monitoring.free_tool_id(_TOOL_ID)

    def _record(self, code: CodeType, line: int) -> object:
        if threading.get_ident() != self._thread:  # a cluster that plays in the background
            return None
        self._unexecuted[code].discard(line)
        return sys.monitoring.DISABLE

    def executed(self) -> dict[SourceLine, bool]:
        """For each line, whether it ran."""
        return {
            (code.co_filename, line): line not in self._unexecuted[code]
            for code, lines in self._lines.items()
            if code in self._in_effect or self._unexecuted[code] != lines
            for line in lines
        }


def _code_in_effect(cls: type[Node]) -> Iterator[CodeType]:
    """Yield the methods of a class and its components that no subclass overrides."""
    by_name = {name: code for base in reversed(cls.__mro__) for name, code in _handler_code(base)}
    yield from by_name.values()
    for part in cls._components.values():
        yield from _code_in_effect(part.node_class)


def _handler_code(cls: type[Node]) -> Iterable[tuple[str, CodeType]]:
    left_out = DISPLAY_METHODS | _GENERATED_METHODS
    for name, value in vars(cls).items():
        function = (
            value.__func__ if isinstance(value, staticmethod) else getattr(value, "fget", value)
        )
        body = unwrap(function) if callable(function) else None  # without its decorators
        is_method = isinstance(function, FunctionType) or isgeneratorfunction(body)
        is_included = is_method and name not in left_out
        if is_included and isinstance(body, FunctionType) and not _is_from_python(body):
            yield name, body.__code__


def _is_from_python(function: FunctionType) -> bool:
    """Whether Python's own library supplied a method, as `dataclasses` does `__replace__`."""
    package = function.__globals__.get("__name__", "").partition(".")[0]
    return package in sys.stdlib_module_names and not is_user_code(function.__code__.co_filename)


def unexecuted_ranges(executed: Mapping[SourceLine, bool], folders: int = 1) -> tuple[str, ...]:
    """Return the ranges of lines that never ran, such as "raft/transfer.py 88-90".

    >>> unexecuted_ranges(
    ...     {("/a/b/c.py", 3): False, ("/a/b/c.py", 4): False, ("/a/b/c.py", 7): True}
    ... )
    ('b/c.py 3-4',)
    """
    ranges: list[list[SourceLine]] = []
    missed = sorted(line for line, was_executed in executed.items() if not was_executed)
    for previous, line in pairwise([("", 0), *missed]):
        if previous[0] == line[0] and previous[1] == line[1] - 1:
            ranges[-1].append(line)
        else:
            ranges.append([line])
    return tuple(
        f"{'/'.join(Path(lines[0][0]).parts[-1 - folders :])} {lines[0][1]}"
        + (f"-{lines[-1][1]}" if len(lines) > 1 else "")
        for lines in ranges
    )
