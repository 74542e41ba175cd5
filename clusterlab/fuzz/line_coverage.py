"""Line coverage for fuzz runs. A passing run says nothing about code that it never executed.

A sample of the seeds is traced line by line. The overhead is small, because tracing stops for a
function once all of its lines have run. Methods that only produce display output are excluded.
"""

import sys
from collections.abc import Iterable, Mapping
from inspect import isgeneratorfunction
from itertools import pairwise
from pathlib import Path
from types import CodeType, FrameType, FunctionType
from typing import Any, Self, TypeAlias

from clusterlab.core.node import Node
from clusterlab.core.node_support.components import classes_in
from clusterlab.protocols.calls import Caller

EVERY = 10
"""One in this many seeds is traced."""
FOR_PEOPLE = {
    "replica_state",
    "status",
    "marks",
    "gauges",
    "describe_change",
    "__post_init__",
    "__str__",
    "__repr__",
}

Line: TypeAlias = tuple[str, int]
"""A file name and a line number."""


class WatchedLines:
    """A context manager that records which lines of the nodes' handlers are executed.

    >>> from clusterlab.protocols.lease import Leased
    >>> with WatchedLines(Leased.pair()) as lines:
    ...     pass
    >>> any(lines.ran().values())
    False
    """

    def __init__(self, nodes: Iterable[Node]) -> None:
        kinds = {
            kind for node in nodes for kind in classes_in(type(node)) if issubclass(kind, Node)
        }
        codes = (
            code for kind in kinds if kind not in (Node, Caller) for code in _handlers_of(kind)
        )
        self._all = {code: {line for *_, line in code.co_lines() if line} for code in codes}
        for code, lines in self._all.items():
            lines.discard(code.co_firstlineno)
        self._left = {code: set(lines) for code, lines in self._all.items()}

    def __enter__(self) -> Self:
        sys.settrace(self._call)
        return self

    def __exit__(self, *_: object) -> None:
        sys.settrace(None)

    def _call(self, frame: FrameType, _: str, __: Any) -> Any:
        return self._line if self._left.get(frame.f_code) else None

    def _line(self, frame: FrameType, event: str, _: Any) -> Any:
        if event == "line":
            self._left[frame.f_code].discard(frame.f_lineno)
        return self._line

    def ran(self) -> dict[Line, bool]:
        """For each line, whether it ran."""
        return {
            (code.co_filename, line): line not in self._left[code]
            for code, lines in self._all.items()
            for line in lines
        }


def _handlers_of(kind: type[Node]) -> Iterable[CodeType]:
    for name, value in vars(kind).items():
        function = getattr(value, "fget", value)
        if isgeneratorfunction(body := getattr(function, "__wrapped__", None)):
            function = body  # a procedure
        if isinstance(function, FunctionType) and name not in FOR_PEOPLE:
            yield function.__code__


def told(ran: Mapping[Line, bool]) -> tuple[str, ...]:
    """Return the ranges of lines that never ran, such as "raft/transfer.py 88-90".

    >>> told({("/a/b/c.py", 3): False, ("/a/b/c.py", 4): False, ("/a/b/c.py", 7): True})
    ('b/c.py 3-4',)
    """
    found: list[list[Line]] = []
    missed = sorted(line for line, has in ran.items() if not has)
    for before, line in pairwise([("", 0), *missed]):
        if before[0] == line[0] and before[1] == line[1] - 1:
            found[-1].append(line)
        else:
            found.append([line])
    return tuple(
        f"{'/'.join(Path(lines[0][0]).parts[-2:])} {lines[0][1]}"
        + (f"-{lines[-1][1]}" if len(lines) > 1 else "")
        for lines in found
    )
