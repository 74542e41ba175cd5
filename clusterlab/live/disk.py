"""Durable storage for live nodes: a SQLite file that survives a crash of the process.

Each server has its own file, so it can crash or lose its disk independently of the others. Clients
share a process and therefore a file. `read_disk` can read a file even while another process has it
open.

| table | contents of a row |
|---|---|
| saved | a field's value, a patch to it, or a tuple's `length` items starting at `position` |
| frames | the number of the latest journal frame that was committed without writing any row |

The `value` column holds a pickle (see `Wire`). The first `skip` items in the pickled value are
ignored. `crc` is the pickle's CRC-32 checksum. A value that fails the check is read as `Damaged()`.
A save adds one row per field, so the cost of appending to a log doesn't depend on the log's length.
Each row has the number of the journal frame that saved it, so a commit usually writes one page. The
file uses WAL mode with `synchronous=FULL`, so values can survive a power failure once `commit`
returns.
"""

import sqlite3
import time
from collections.abc import Callable, Iterable, Mapping
from pathlib import Path
from typing import Any, NamedTuple, Self
from zlib import crc32

from clusterlab.core.faults import Damaged, DiskFault
from clusterlab.core.node import NodeId
from clusterlab.core.values import Patch, Splice, apply_patch
from clusterlab.live.wire import Wire

CHECKPOINT_LIMIT_S = 2.0
NEXT = -1
"""The position of a patch, which is stored after the field's value and its earlier patches."""

type EncodedSave = list[tuple[str, int, int | None, bytes]]
"""The encoded changes in a Save.

Each change consists of the field, position, length and pickle. The length is None unless the field
is a tuple. The position of a patch is NEXT.
"""
type Row = tuple[str, int | None, int, bytes, int]
"""The field, length, skip, value and crc columns of a row in the `saved` table."""

_SCHEMA = """
CREATE TABLE IF NOT EXISTS saved (
  node TEXT, field TEXT, position INTEGER, length INTEGER, skip INTEGER, value BLOB, crc INTEGER,
  life INTEGER, frame INTEGER, PRIMARY KEY (node, field, position)
) WITHOUT ROWID;
CREATE TABLE IF NOT EXISTS frames (
  one INTEGER PRIMARY KEY CHECK (one = 1), life INTEGER, frame INTEGER
);
"""
_PUT = "INSERT OR REPLACE INTO saved VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?)"
_PUT_FRAME = "INSERT OR REPLACE INTO frames VALUES (1, ?, ?)"
_DELETE_FROM = "DELETE FROM saved WHERE node = ? AND field = ? AND position >= ?"
_SHORTEN_LAST = """
UPDATE saved SET length = min(length, :end - position) WHERE node = :node AND field = :field
AND position = (SELECT max(position) FROM saved WHERE node = :node AND field = :field)
"""
_NEWEST_FRAME = """
SELECT max(frame) FROM (SELECT life, frame FROM saved UNION ALL SELECT life, frame FROM frames)
WHERE life = ?
"""
_ROW_AT = """
SELECT position, length, skip, value, crc FROM saved
WHERE node = ? AND field = ? AND position <= ? ORDER BY position DESC LIMIT 1
"""


def encode_save(values: Mapping[str, Any], wire: Wire) -> EncodedSave:
    """Encode the values of a Save. The disk and the trace share the result."""
    return [
        (name, *_position_and_length(value), wire.dumps(value)) for name, value in values.items()
    ]


def _position_and_length(value: Any) -> tuple[int, int | None]:
    if type(value) is Splice:
        return value.keep, len(value.items)
    if type(value) is Patch:
        return NEXT, None
    return 0, len(value) if type(value) is tuple else None


class Disk:
    """A file that stores the durable fields of one or more nodes. Usable as a context manager."""

    def __init__(self, path: Path) -> None:
        self.path = path
        self._db = sqlite3.connect(path, isolation_level=None, check_same_thread=False)
        try:
            self._open()
        except BaseException:
            self._db.close()
            raise

    def _open(self) -> None:
        self._db.execute("PRAGMA journal_mode=WAL")
        self._db.execute("PRAGMA synchronous=FULL")
        self._db.executescript(_SCHEMA)
        # The length of each tuple (or number of patches), so that an append doesn't need a DELETE.
        self._lengths: dict[tuple[NodeId, str], int] = {
            (node, field): length
            for node, field, length in self._db.execute(
                "SELECT node, field, max(position + ifnull(length, 0)) FROM saved GROUP BY 1, 2"
            )
        }
        # For each node with a lying disk, the saves that were acknowledged but not written.
        self._cached: dict[NodeId, list[EncodedSave]] = {}

    def commit(
        self, saves: list[tuple[NodeId, EncodedSave]], incarnation: int = 0, frame: int = 0
    ) -> None:
        """Write the saves in order, along with their frame number, in a single transaction."""
        with self._transaction():
            has_row = False
            for node, changes in saves:
                if node in self._cached:
                    self._cached[node].append(changes)
                else:
                    self._put(node, changes, incarnation, frame)
                    has_row = has_row or bool(changes)
            if not has_row:
                self._db.execute(_PUT_FRAME, (incarnation, frame))

    def _transaction(self) -> sqlite3.Connection:
        """Begin a transaction. The result is a context manager that commits it or rolls it back."""
        self._db.execute("BEGIN IMMEDIATE")
        return self._db

    def _put(
        self, node: NodeId, changes: EncodedSave, incarnation: int = -1, frame: int = -1
    ) -> None:
        for field, place, length, value in changes:
            position = self._lengths.get((node, field), 0) + 1 if place == NEXT else place
            if position < self._lengths.get((node, field), 0):  # overwrite the tail
                self._db.execute(_DELETE_FROM, (node, field, position))
                self._db.execute(_SHORTEN_LAST, {"node": node, "field": field, "end": position})
            self._db.execute(
                _PUT, (node, field, position, length, 0, value, crc32(value), incarnation, frame)
            )
            self._lengths[node, field] = position + (length or 0)

    def read(self, node: NodeId, wire: Wire) -> dict[str, Any]:
        """Return the node's saved fields by name."""
        return values_of(_rows(self._db, node), wire)

    def erase(self, node: NodeId) -> None:
        """Delete all saved fields of `node`."""
        for key in [key for key in self._lengths if key[0] == node]:
            del self._lengths[key]
        self._db.execute("DELETE FROM saved WHERE node = ?", (node,))

    def cache_writes(self, node: NodeId, enabled: bool) -> bool:
        """Start or stop keeping a node's saves only in memory. Return whether that is a change."""
        if enabled == (node in self._cached):
            return False
        if enabled:
            self._cached[node] = []
            return True
        with self._transaction():
            for changes in self._cached.pop(node):
                self._put(node, changes)
        return True

    def lose_cache(self, node: NodeId) -> None:
        """Discard the saves that a lying disk kept in memory, because the node has crashed."""
        self._cached.pop(node, None)

    def corrupt(self, node: NodeId, field: str, item: int) -> bool:
        """Flip a bit in a field or in one item of a tuple. Return whether the target exists."""
        total = self._lengths.get((node, field), 0)
        at = item % total if total else 0
        row = self._db.execute(_ROW_AT, (node, field, at)).fetchone()
        if row is None or node in self._cached:
            return False
        position, length, skip, value, crc = row
        if length is None and position:  # damage the value itself, not one of its patches
            position, length, skip, value, crc = self._db.execute(
                _ROW_AT, (node, field, 0)
            ).fetchone()
        if length is not None and not -total <= item < total:
            return False
        if crc32(value) != crc:  # a second flip could undo the first
            return True
        flipped = bytes([value[0] ^ 1]) + value[1:]
        parts = [(position, length, flipped)]
        if length is not None:  # give the item its own row, so that the other items stay intact
            end = position + length
            parts = [(position, at - position, value), (at, 1, flipped)]
            parts.append((at + 1, end - at - 1, value))
        with self._transaction():
            for begin, size, data in parts:
                if size != 0:
                    before = skip + begin - position
                    self._db.execute(_PUT, (node, field, begin, size, before, data, crc, -1, -1))
        return True

    def close(self) -> None:
        """Close the file."""
        self._db.close()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *error: object) -> None:
        self.close()


class NodeDisk(NamedTuple):
    """One node's part of a file. It is the `FaultyDisk` of a live cluster."""

    disk: Disk
    node: NodeId

    def corrupt(self, field: str, item: int) -> bool:
        """See `FaultyDisk`."""
        return self.disk.corrupt(self.node, field, item)

    def cache_writes(self, enabled: bool) -> bool:
        """See `FaultyDisk`."""
        return self.disk.cache_writes(self.node, enabled)


def _rows(db: sqlite3.Connection, node: NodeId) -> list[Row]:
    return db.execute(
        "SELECT field, length, skip, value, crc FROM saved WHERE node = ? ORDER BY field, position",
        (node,),
    ).fetchall()


def values_of(rows: Iterable[Row], wire: Wire) -> dict[str, Any]:
    """Return the fields that a node's rows hold."""
    values: dict[str, Any] = {}
    tuples: dict[str, list[Any]] = {}
    for field, length, skip, data, crc in rows:
        value: Any = wire.loads(data) if crc32(data) == crc else Damaged()
        if type(value) is Patch:
            values[field] = apply_patch(values[field], value)
        elif length is None:
            values[field] = value
        elif type(value) is Damaged:
            tuples.setdefault(field, []).extend([value] * length)
        else:
            items = value.items if type(value) is Splice else value
            tuples.setdefault(field, []).extend(items[skip : skip + length])
    return {**values, **{field: tuple(items) for field, items in tuples.items()}}


def read_disk(
    path: Path,
    node: NodeId,
    wire: Wire,
    on_machine: Callable[..., Any] = lambda read, *arguments: read(*arguments),
) -> dict[str, Any]:
    """Read a node's saved fields from a file. This is safe while the node is running.

    `on_machine` takes a function and its arguments, and calls the function on the machine that
    holds the file.
    """
    return values_of(on_machine(read_rows, path, node), wire)


def read_rows(path: Path, node: NodeId) -> list[Row]:
    """Return the raw rows that hold the node's saved fields."""
    if not path.exists():
        return []
    db = sqlite3.connect(path, isolation_level=None)
    try:
        return _rows(db, node)
    except sqlite3.OperationalError:  # the file exists, but its tables don't yet
        return []
    finally:
        db.close()


def newest_frame(path: Path, incarnation: int) -> int:
    """Return the latest frame of incarnation `incarnation` whose saves are on this disk.

    Return -1 if there is no such frame.

    A process that was killed during a commit may leave a transaction that becomes visible only
    after recovery. This function checkpoints and truncates the write-ahead log, so that all later
    readers see the same data.
    """
    if not path.exists():
        return -1
    db = sqlite3.connect(path, isolation_level=None)
    try:
        end = time.monotonic() + CHECKPOINT_LIMIT_S
        # a reader is active
        while db.execute("PRAGMA wal_checkpoint(TRUNCATE)").fetchone()[0] == 1:
            if time.monotonic() > end:
                break
            time.sleep(0.005)
        row = db.execute(_NEWEST_FRAME, (incarnation,)).fetchone()
    except sqlite3.OperationalError:
        return -1
    finally:
        db.close()
    return -1 if row[0] is None else int(row[0])


def change_disk(path: Path, node: NodeId, fault: DiskFault) -> bool:
    """Apply a fault to a crashed process's file. Return whether it had an effect."""
    with Disk(path) as disk:
        return fault.change_disk(NodeDisk(disk, node))


def replace_disk(path: Path, saves: list[tuple[NodeId, EncodedSave]]) -> None:
    """Replace the file of a process that isn't running by one with these saves."""
    delete_disk(path)
    with Disk(path) as disk:
        disk.commit(saves)


def delete_disk(path: Path) -> None:
    """Delete a disk, which consists of the SQLite file and its auxiliary files."""
    for suffix in ("", "-wal", "-shm"):
        path.with_name(path.name + suffix).unlink(missing_ok=True)
