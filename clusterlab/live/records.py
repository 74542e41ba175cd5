"""A live process's journal, which records each step before its effects are performed.

Each process appends one frame per turn of its event loop to its own file. The file survives a crash
of the process. Once a frame's saves have reached the disk, the process appends a commit mark. A
frame without saves is marked immediately. The last frame of a crashed process is used only if it
has a commit mark or the disk shows that its saves were committed. Otherwise, none of the frame's
effects took place.

A frame is a list of records, one per step. Each record holds just enough for the driver's collector
to build trace events:

| record | fields |
|---|---|
| STEP | at_ms, node, trigger, outputs |
| DROPPED | at_ms, node, message name, reason |
| DUPLICATED | at_ms, node, message name, name of the duplicate, delay_ms |
| FAULT | at_ms, node, kind, data |
| INCARNATION | at_ms, incarnation (added by the driver when the process starts or restarts) |
| END | at_ms, incarnation, nodes (added by the driver when the process has crashed) |

An incarnation is a number that identifies one start of one process. A message's
name consists of the sender's incarnation and a sequence number, so a delivery record can refer to
the message without repeating its contents.
"""

import errno
import os
import pickle
import sqlite3
import struct
import traceback
from pathlib import Path
from typing import Any, TypeAlias

from clusterlab.core.errors import NodeError
from clusterlab.core.faults import Fault
from clusterlab.live.wire import Wire

STEP, DROPPED, FAULT, INCARNATION, END, DUPLICATED = range(6)
# The trigger of a step. SILENT is a trigger that isn't traced. SUBMITTED is a message from WORLD.
STARTED, SILENT, DELIVERED, FIRED, SUBMITTED = range(5)
# The outputs of a step. SAVE has the bytes that go to the disk, and APPEND has the values.
SAVE, SEND, DUPLICATE, LOST, TO_WORLD, SET_TIMER, CANCEL_TIMER = range(7)
NOTE, STATE, INVOKED, RETURNED, KILLED, FAILED, PRINTED, APPEND = range(7, 15)
CHECKPOINT = 15  # the pickled node after the step, from which a rewind can replay it
CHOSE = 16  # the index of the option that one call of `choose` returned

Record: TypeAlias = tuple[Any, ...]
MessageName: TypeAlias = tuple[int, int]

_HEAD = struct.Struct("<cII")
_FRAME, _MARK = b"F", b"M"
READ_BYTES = 1 << 20


class Journal:
    """The file that one process appends its frames to."""

    def __init__(self, path: Path, wire: Wire) -> None:
        self._wire = wire
        self._path = path
        self._file = os.open(path, os.O_WRONLY | os.O_APPEND | os.O_CREAT, 0o600)
        self.frame = 0

    def request_read(self) -> None:
        """Ask the driver to read the journal now."""
        request_read(self._path)

    # Reusing the bytes of sent messages here would save only 2% of the CPU time of a live write.
    def write(self, records: list[Record], *, marked: bool) -> int:
        """Append a frame and return its number. If `marked` is true, also append a commit mark."""
        self.frame += 1
        body = self._wire.dumps(records)
        data = _HEAD.pack(_FRAME, len(body), self.frame) + body
        if marked:
            data += _HEAD.pack(_MARK, 0, self.frame)
        os.write(self._file, data)
        return self.frame

    def mark(self) -> None:
        """Mark the latest frame as committed, which means that its saves are on disk."""
        os.write(self._file, _HEAD.pack(_MARK, 0, self.frame))

    def close(self) -> None:
        """Close the file."""
        os.close(self._file)


def inherited_name(seq: int | None) -> MessageName:
    """Return the name of a message that was in flight at the moment from which a run continues."""
    return 0, seq or 0


def request_read(journal: Path) -> None:
    """Ask the driver to read a journal now."""
    _request_file(journal).touch()


def take_read_request(journal: Path) -> bool:
    """Return whether the journal's writer has requested a read, and clear the request."""
    request_file = _request_file(journal)
    if not request_file.exists():
        return False
    request_file.unlink()
    return True


def delete_journal(journal: Path) -> None:
    """Delete a journal, along with any request to read it."""
    journal.unlink(missing_ok=True)
    _request_file(journal).unlink(missing_ok=True)


def _request_file(journal: Path) -> Path:
    return journal.with_suffix(".bell")


def fault_record(fault: Fault, at_ms: float) -> Record:
    """Return the FAULT record for a fault that was injected at `at_ms`."""
    return (FAULT, at_ms, fault.affected_node, fault.kind, fault.data())


def failure_record(process: str, error: BaseException) -> tuple[Any, ...]:
    """Return a FAILED record for an error outside a step.

    The record includes a message for the user.
    """
    kind, message = type(error).__name__, str(error)
    if isinstance(error, pickle.PicklingError):
        kind = "BadValue"
        message = (
            f"A value that {process} sends, saves or notes can't be passed between processes "
            f"({error}). Use ints, strings, tuples, NamedTuples and Messages, or dicts, lists and "
            "sets of those."
        )
    elif _is_disk_full(error):
        kind = "ClusterlabError"
        message = (
            f"The process that runs {process} has stopped, because the disk that holds the "
            "cluster's files is full. Free some space, and create a new cluster."
        )
    elif isinstance(error, MemoryError):
        kind = "ClusterlabError"
        message = (
            f"The process that runs {process} has run out of memory. Close other programs, or "
            "create a new cluster with fewer nodes."
        )
    elif not isinstance(error, NodeError):
        kind = "ClusterlabError"
        message = (
            f"The live engine failed in the process that runs {process} ({error!r}). Create a new "
            "cluster, and please report the steps that led to this error."
        )
    return (FAILED, message, kind, traceback.format_exc())


def _is_disk_full(error: BaseException) -> bool:
    if isinstance(error, OSError):
        return error.errno in (errno.ENOSPC, errno.EDQUOT)
    return getattr(error, "sqlite_errorcode", None) == sqlite3.SQLITE_FULL


class FrameReader:
    """Parses a journal's bytes into records, using only frames that are complete and marked."""

    def __init__(self, wire: Wire) -> None:
        self._wire = wire
        self._bytes = bytearray()
        self._unmarked: bytes | None = None  # the latest frame, until its commit mark is read
        self._unmarked_number = 0

    def feed(self, data: bytes) -> list[Record]:
        """Add bytes, and return the records of every frame that is now complete."""
        self._bytes += data
        records: list[Record] = []
        at = 0
        while len(self._bytes) - at >= _HEAD.size:
            kind, length, number = _HEAD.unpack_from(self._bytes, at)
            end = at + _HEAD.size + length
            if len(self._bytes) < end:
                break
            if kind == _FRAME:
                self._unmarked = bytes(self._bytes[at + _HEAD.size : end])
                self._unmarked_number = number
            elif self._unmarked is not None:
                records += self._wire.loads(self._unmarked)
                self._unmarked = None
            at = end
        del self._bytes[:at]
        return records

    def last(self, saved: int) -> list[Record]:
        """Return a crashed process's unmarked last frame if the frame number is at most `saved`."""
        if self._unmarked is None or self._unmarked_number > saved:
            return []
        records: list[Record] = self._wire.loads(self._unmarked)
        self._unmarked = None
        return records
