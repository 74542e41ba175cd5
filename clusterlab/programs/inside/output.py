"""Collects what a program writes to its standard output and standard error."""

import fcntl
import os
import re
import sys
from collections.abc import Iterator
from os import close, dup2, fstat, ftruncate, pread  # the program's copies are replaced
from pathlib import Path

KEPT_BYTES = 2_000
"""How much is kept of the start, and of the end, of one step's output."""
TRACEBACKS_MAX, LINE_BYTES_MAX = 5, 300
_DESCRIPTOR_MIN = 200
"""The file's descriptor is out of the way, so the program's own have their usual numbers."""
_HEADER = b"Traceback (most recent call last):\n"
_FRAMES = re.compile(rb"(?:(?: *\|   |  (?! *\|)).*\n)*")
"""The indented lines between a traceback's header and its exception. A group has a margin of |."""


class Capture:
    """The file behind the descriptors 1 and 2."""

    def __init__(self) -> None:
        self.fd: int | None = None

    def start(self, path: Path) -> None:
        """Send both streams to a new file, which has no name once it is open."""
        fd = os.open(path, os.O_RDWR | os.O_CREAT | os.O_APPEND, 0o600)
        path.unlink()
        dup2(fd, 1)
        dup2(fd, 2)
        self.fd = fcntl.fcntl(fd, fcntl.F_DUPFD, _DESCRIPTOR_MIN)
        close(fd)

    def take(self) -> str:
        """Return the output since the last call."""
        if self.fd is None or not (size := fstat(self.fd).st_size):
            return ""
        text = shorten(pread(self.fd, size, 0)).decode(errors="replace").rstrip()
        ftruncate(self.fd, 0)
        # Memory addresses and the folder's name would differ from run to run.
        return re.sub(r"\b0x[0-9a-f]{8,}", "0x...", text).replace(str(Path.cwd()), ".")


def use_utf8() -> None:
    """Make the output independent of the user's locale."""
    for stream in (sys.stdout, sys.stderr):
        stream.reconfigure(encoding="utf-8", errors="replace")  # type: ignore[union-attr]


def shorten(data: bytes) -> bytes:
    """Keep the start and the end, and the first line and the exception of tracebacks in between."""
    start, end = _line_end(data, KEPT_BYTES), _line_end(data, max(0, len(data) - KEPT_BYTES))
    kept, position = b"", 0
    for low, high in sorted([(0, start), *_traceback_lines(data, start), (end, len(data))]):
        if low > position:
            kept += b"" if kept.endswith(b"\n") else b"\n"
            kept += f"  [... {low - position:,} bytes left out ...]\n".encode()
        kept += data[max(low, position) : high]
        position = max(position, high)
    return kept


def _line_end(data: bytes, position: int) -> int:
    """Return the start of the next line, or `position` itself if the line is too long."""
    return position and (data.find(b"\n", position, position + LINE_BYTES_MAX) + 1 or position)


def _traceback_lines(data: bytes, start: int) -> Iterator[tuple[int, int]]:
    """Yield the ranges of the headers and exceptions, until several of them lie after `start`."""
    position, count = 0, 0
    while count < TRACEBACKS_MAX and (found := data.find(_HEADER, position)) >= 0:
        position = found + len(_HEADER)
        yield max(data.rfind(b"\n", 0, found) + 1, found - LINE_BYTES_MAX), position
        frames = _FRAMES.match(data, position)
        position = frames.end() if frames else position
        limit = position + LINE_BYTES_MAX
        yield position, data.find(b"\n", position, limit) + 1 or limit
        count += position > start
