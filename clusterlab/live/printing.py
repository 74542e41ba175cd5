"""Forwards the output of live handlers to the user's program, through the journal."""

import io
import sys
from collections.abc import Callable
from typing import TextIO

from clusterlab.live import log_records

STREAMS = ("stdout", "stderr")


class ForwardedStream(io.TextIOBase):
    """A replacement for a standard stream in a node's process."""

    def __init__(self, name: str, record: Callable[[str, str], bool]) -> None:
        self._name = name
        self._record = record
        self._original: TextIO = getattr(sys, f"__{name}__")

    def write(self, text: str) -> int:
        """Record the text if a handler wrote it. Other text, such as Ray's, stays in Ray's logs."""
        if not self._record(self._name, text):
            self._original.write(text)
        return len(text)

    def flush(self) -> None:
        """Flush the original stream. Recorded text is written at the end of the turn."""
        self._original.flush()

    def fileno(self) -> int:
        """Return the original stream's file descriptor."""
        return self._original.fileno()


def forward_output(record: Callable[[str, str], bool]) -> None:
    """Offer this process's output to `record(stream, text)`, which returns whether it took it."""
    for name in STREAMS:
        setattr(sys, name, ForwardedStream(name, record))


def show(name: str, text: str) -> None:
    """Write a handler's output to the stream with this name in the user's program."""
    if name == log_records.STREAM:
        log_records.receive(text)
        return
    stream: TextIO = getattr(sys, name)
    stream.write(text)
    if "\n" in text:
        stream.flush()
