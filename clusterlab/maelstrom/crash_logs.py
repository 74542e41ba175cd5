"""Finds the cause of a crash in a node's standard error.

Most runtimes print the cause first and the stack afterward, and Go may print the stacks of
thousands of goroutines, so the end of a log is not enough.
"""

import re
from collections.abc import Sequence

from clusterlab.maelstrom.wire import printable

LINE_BYTES = 1_000
CONTEXT_LINES = 5
"""How many lines are kept after an error, for the rest of its message and the top of its stack."""
ERRORS_KEPT = 2
"""How many of the latest errors are kept. The first fatal error is kept too."""

_FATAL = (
    rb"panic: |fatal error: |SIG[A-Z]+: "  # Go
    rb"|thread [^\n]{0,200}(?:panicked at|has overflowed its stack)"  # Rust
    rb"|Exception in thread "  # Java and Python
    rb"|Fatal Python error: |FATAL ERROR: |terminate called |Unhandled exception"
)
_OTHER = (
    rb"(?:[\w$]+\.)*\w*(?:Error|Exception)(?: \[\w+\])?(?::|\r?$)"  # Python, JavaScript and Java
    rb"|\[?(?:Uncaught|UnhandledPromiseRejection)|Caused by: "
    rb"|\S+\.rb:\d+:in "  # Ruby
    rb"|\d{4}/\d\d/\d\d [\d:.]+ (?:\S+ )?panic"  # a Go panic that was recovered and logged
)
_ERROR = re.compile(rb"^(?:(?P<fatal>%b)|%b)" % (_FATAL, _OTHER), re.MULTILINE)
_TRACEBACK = b"Traceback (most recent call last)"


class ErrorFinder:
    """Reads a log as it is written, and keeps the lines that announce errors."""

    def __init__(self) -> None:
        self._unfinished = b""
        self._first_fatal: list[bytes] | None = None
        self._latest: list[list[bytes]] = []
        self._wanted = 0
        self._in_traceback = False

    def feed(self, data: bytes) -> None:
        """Read the next piece of the log."""
        text, newline, rest = (self._unfinished + data).rpartition(b"\n")
        self._unfinished = rest[:LINE_BYTES]
        is_relevant = self._wanted or self._in_traceback or _TRACEBACK in text
        if newline and (is_relevant or _ERROR.search(text)):
            for line in text.split(b"\n"):
                self._read(line[:LINE_BYTES].rstrip())

    def _read(self, line: bytes) -> None:
        if line.startswith(_TRACEBACK):
            self._in_traceback, self._wanted = True, 0
        elif self._in_traceback:
            if line[:1].strip():  # Python names the exception after the indented stack
                self._latest = [*self._latest, [line]][-ERRORS_KEPT:]
                self._in_traceback = False
        elif match := _ERROR.match(line):
            self._latest = [*self._latest, [line]][-ERRORS_KEPT:]
            self._wanted = CONTEXT_LINES
            if match["fatal"] and self._first_fatal is None:
                self._first_fatal = self._latest[-1]
        elif self._wanted and line:
            self._latest[-1].append(line)
            self._wanted -= 1

    def lines(self, without: Sequence[str]) -> list[str]:
        """Return the errors with their context, unless they start among the lines in `without`."""
        errors = self._latest
        if self._first_fatal is not None and self._first_fatal not in errors:
            errors = [self._first_fatal, *errors]
        shown = {error[0]: [printable(line) for line in error] for error in errors}
        return [line for lines in shown.values() if lines[0] not in without for line in lines]
