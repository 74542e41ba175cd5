"""Keeps a bounded part of what a learner's code prints."""

import io
import logging
import sys
from collections import deque
from importlib import import_module

from clusterlab.core.display.words import pluralize

LINES_MAX = 20
LINE_LENGTH_MAX = 400


class FirstLines(io.TextIOBase):
    """Captures printed output, keeping the first lines and counting the rest."""

    def __init__(self) -> None:
        self._lines: list[str] = []
        self._omitted = 0
        self._line = ""

    def write(self, text: str) -> int:
        """Keep the first lines of output, and count the remaining lines."""
        if len(self._lines) >= LINES_MAX:
            self._omitted += text.count("\n")
            return len(text)
        *whole, rest = (self._line + text).split("\n")
        for line in whole:
            if len(self._lines) < LINES_MAX:
                self._lines.append(line[:LINE_LENGTH_MAX])
            else:
                self._omitted += 1
        self._line = rest[:LINE_LENGTH_MAX]
        return len(text)

    def shown(self) -> list[str]:
        """Return the captured lines, followed by the number of lines that were omitted."""
        lines = [*self._lines, self._line] if self._line else list(self._lines)
        if self._omitted:
            lines.append(f"… and {pluralize(self._omitted, 'more line', commas=True)}")
        return lines


class LastLines(io.TextIOBase):
    """Captures printed output, keeping only its end, which is closest to a failure."""

    def __init__(self, lines_max: int) -> None:
        self._lines_max = lines_max
        self._pieces: deque[str] = deque(maxlen=10 * lines_max)

    def write(self, text: str) -> int:
        """Keep the text, and drop the oldest output if there is too much."""
        self._pieces.append(text[:LINE_LENGTH_MAX])
        return len(text)

    def clear(self) -> None:
        """Forget the output so far."""
        self._pieces.clear()

    def shown(self) -> list[str]:
        """Return the captured lines."""
        return "".join(self._pieces).splitlines()[-self._lines_max :]


class DiscardedOutput(io.StringIO):
    """A stream that keeps nothing."""

    def write(self, text: str) -> int:
        """Ignore the text."""
        return len(text)


class _LogFile(io.TextIOBase):
    def write(self, text: str) -> int:
        return sys.stdout.write(text)


def print_instead_of_log_files() -> None:
    """Make the records that would go to a log file count as printed output."""
    logging.FileHandler._open = lambda _: _LogFile()  # type: ignore[method-assign,assignment,return-value]
    # This module imports `socket`, which a sandbox must not have, so it isn't imported at the top.
    import_module("logging.handlers").BaseRotatingHandler.emit = logging.FileHandler.emit


def discard(*_: object, **__: object) -> None:
    """Do nothing. In a sandbox, this stands in for functions such as IPython's `display`."""
