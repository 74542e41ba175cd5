"""The disk: what was committed is read back, and only what changed is written."""

import shutil
import sqlite3
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from itertools import pairwise
from pathlib import Path
from typing import Any, NamedTuple

import psutil
import pytest
from hypothesis import given
from hypothesis import strategies as st

from clusterlab.core.faults import Damaged
from clusterlab.core.node import Message
from clusterlab.core.values import Splice, diff
from clusterlab.live import disk as disks
from clusterlab.live.disk import delete_disk, encode_save, newest_frame, read_disk
from clusterlab.live.wire import Wire, vocabulary
from clusterlab.protocols.raft.snapshots import Snapshot, Snapshots, pieces


class Entry(NamedTuple):
    term: int
    command: Any


class Add(Message):
    key: str
    number: int


class Nothing(Message):
    pass


WIRE = Wire([Entry, Add, Nothing, Splice])


class Disk(disks.Disk):
    """A disk that takes the values of a Save as they are."""

    def save(
        self, saves: list[tuple[str, dict[str, Any]]], incarnation: int = 0, frame: int = 0
    ) -> None:
        self.commit(
            [(node, encode_save(values, WIRE)) for node, values in saves], incarnation, frame
        )


Opened = Callable[[Path], Disk]


@pytest.fixture
def path(tmp_path: Path) -> Path:
    return tmp_path / "n1.sqlite"


@pytest.fixture
def opened() -> Iterator[Opened]:
    """A function that opens a disk, which is closed at the end of the test."""
    with ExitStack() as stack:
        yield lambda path: stack.enter_context(Disk(path))


VALUES = [
    0, -1, 2.5, "", 'quo"te\n', None, True, (), (1, (2, 3)), [1, [2]], {"a": 1, 2: (3,)}, {3, 1},
    Entry(1, Add("k", 2)), Entry(1, None), Add("ü", 3), Nothing(), (Entry(1, Add("x", 1)),) * 3,
]  # fmt: skip


def test_every_kind_of_value_round_trips_with_its_class(opened: Opened, path: Path) -> None:
    fields = {f"field {number}": value for number, value in enumerate(VALUES)}
    opened(path).save([("n1", fields)])
    back = opened(path).read("n1", WIRE)
    assert back == fields
    assert all(type(back[name]) is type(value) for name, value in fields.items())
    for value in [(1, 2), None, (3,), {"a": 1}, ()]:  # it may stop being a tuple
        opened(path).save([("n1", {"field 0": value})])
        assert opened(path).read("n1", WIRE)["field 0"] == value


def test_a_splice_touches_only_the_rows_that_changed(opened: Opened, path: Path) -> None:
    disk = opened(path)
    disk.save([("n1", {"log": tuple(range(20_000))})])
    before = disk._db.total_changes
    disk.save([("n1", {"log": Splice(20_000, (1, 2))})], 1, 1)
    assert disk._db.total_changes - before == 1
    before = disk._db.total_changes
    disk.save([("n1", {"log": Splice(19_999, (7,))})], 1, 2)
    assert disk._db.total_changes - before == 3  # a row deleted, one shortened and one put
    assert disk.read("n1", WIRE)["log"] == (*range(19_999), 7)


def test_many_saves_of_one_turn_are_one_transaction(opened: Opened, path: Path) -> None:
    disk = opened(path)
    disk.save(
        [
            ("n1", {"log": (1, 2), "term": 1}),
            ("n1", {"log": Splice(2, (3,)), "term": 2}),
            ("n2", {"term": 9}),
            ("n1", {"log": Splice(1, (5,))}),
        ],
        4,
        17,
    )
    assert disk.read("n1", WIRE) == {"log": (1, 5), "term": 2}
    assert disk.read("n2", WIRE) == {"term": 9}
    assert newest_frame(path, 4) == 17
    assert newest_frame(path, 5) == -1


def test_a_flipped_bit_corrupts_its_value_until_the_next_write(opened: Opened, path: Path) -> None:
    disk = opened(path)
    disk.save([("n1", {"log": (Entry(1, "ü"), 2, 3), "term": 4})])
    assert disk.corrupt("n1", "log", 0)
    assert disk.corrupt("n1", "log", -1)
    assert disk.corrupt("n1", "log", -1), "nothing gets whole by a second fault"
    assert disk.corrupt("n1", "term", -1)
    assert not disk.corrupt("n1", "log", 3)
    assert read_disk(path, "n1", WIRE) == {"log": (Damaged(), 2, Damaged()), "term": Damaged()}
    disk.save([("n1", {"log": Splice(2, (5, 6)), "term": 7})])
    assert opened(path).read("n1", WIRE) == {"log": (Damaged(), 2, 5, 6), "term": 7}


def test_a_commit_that_fails_leaves_the_disk_as_it_was(opened: Opened, path: Path) -> None:
    disk = opened(path)
    disk.save([("n1", {"a": 1})])
    wrong: Any = [("b", 0, None, object())]
    with pytest.raises(TypeError, match="bytes"):
        disk.commit([("n1", encode_save({"a": 2}, WIRE)), ("n1", wrong)])
    disk.save([("n1", {"c": 3})])
    assert disk.read("n1", WIRE) == {"a": 1, "c": 3}


def test_the_disk_is_durable_and_open_to_readers(opened: Opened, path: Path) -> None:
    disk = opened(path)
    disk.save([("n1", {"log": (Entry(1, None),)})])
    assert disk._db.execute("PRAGMA synchronous").fetchone() == (2,)  # FULL
    assert disk._db.execute("PRAGMA journal_mode").fetchone() == ("wal",)
    assert read_disk(path, "n1", WIRE) == {"log": (Entry(1, None),)}


def test_a_commit_interrupted_by_a_crash_is_atomic(opened: Opened, path: Path) -> None:
    """Killed after the write-ahead log was written and before its index was."""
    disk = opened(path)
    disk.save([("n1", {"a": 1})], 1, 1)
    index = (path.parent / "n1.sqlite-shm").read_bytes()
    disk.save([("n1", {"a": 2})], 1, 2)
    other = path.parent / "n9.sqlite"
    for suffix in ("", "-wal"):
        shutil.copy(path.parent / (path.name + suffix), path.parent / (other.name + suffix))
    (path.parent / "n9.sqlite-shm").write_bytes(index)
    newest = newest_frame(other, 1)
    assert newest in (1, 2)
    assert read_disk(other, "n1", WIRE) == {"a": newest}
    assert opened(other).read("n1", WIRE) == {"a": newest}
    assert not (path.parent / "n9.sqlite-wal").read_bytes()


def test_a_lying_disk_acknowledges_writes_without_persisting_them(
    opened: Opened, path: Path
) -> None:
    disk = opened(path)
    disk.save([("n1", {"log": (1,)}), ("n2", {"log": (1,)})], 1, 1)
    disk.cache_writes("n1", True)
    disk.save([("n1", {"log": Splice(1, (2,))}), ("n2", {"log": Splice(1, (2,))})], 1, 2)
    assert (disk.read("n1", WIRE), disk.read("n2", WIRE)) == ({"log": (1,)}, {"log": (1, 2)})
    assert newest_frame(path, 1) == 2, "the process goes on as if it were written"
    disk.cache_writes("n1", False)
    assert disk.read("n1", WIRE) == {"log": (1, 2)}
    disk.cache_writes("n1", True)
    disk.save([("n1", {"log": Splice(2, (3,))})], 1, 3)
    disk.lose_cache("n1")
    disk.save([("n1", {"log": Splice(2, (4,))})], 1, 4)
    assert disk.read("n1", WIRE) == {"log": (1, 2, 4)}


def test_a_snapshot_round_trips_through_the_disk(opened: Opened, path: Path) -> None:
    wire = Wire(vocabulary(Snapshots.group(1)))
    state = {"machine": {"x": {"y": 1}}, "sessions": {"c1": (1, None)}}
    snapshot = Snapshot(2, 1, pieces(state))
    opened(path).commit([("n1", encode_save({"snapshot": snapshot}, wire))])
    back = read_disk(path, "n1", wire)["snapshot"]
    assert (back, back.state()) == (snapshot, state)


def test_an_invalid_disk_file_is_closed(path: Path) -> None:
    path.write_text("something else, and longer than the header of a database is\n" * 9)
    with pytest.raises(sqlite3.DatabaseError) as failed:
        Disk(path)
    assert failed.tb is not None, "which keeps the disk that was half made"
    assert str(path) not in [file.path for file in psutil.Process().open_files()]


def test_losing_the_disk_loses_all_fields(opened: Opened, path: Path) -> None:
    disk = opened(path)
    disk.save([("n1", {"a": (1,)}), ("n2", {"a": 2})])
    disk.erase("n1")
    assert (disk.read("n1", WIRE), disk.read("n2", WIRE)) == ({}, {"a": 2})
    disk.save([("n1", {"a": (4,)})])
    assert disk.read("n1", WIRE) == {"a": (4,)}
    disk.close()
    delete_disk(path)
    assert list(path.parent.iterdir()) == []
    assert read_disk(path, "n2", WIRE) == {}


tuples = st.lists(st.integers(0, 3), max_size=6).map(tuple)


@pytest.mark.long
@given(st.lists(tuples, min_size=2, max_size=5), st.data())
def test_any_changes_of_a_tuple_are_read_back_with_one_item_damaged(
    values: list[tuple[int, ...]], data: st.DataObject
) -> None:
    with Disk(Path(":memory:")) as disk:
        disk.save([("n1", {"log": values[0]})])
        for before, after in pairwise(values):
            disk.save([("n1", {"log": diff(before, after)})])
        kept = values[-1]
        assert disk.read("n1", WIRE)["log"] == kept
        item = data.draw(st.integers(-7, 6))
        there = -len(kept) <= item < len(kept)
        assert disk.corrupt("n1", "log", item) == there
        if there:
            at = item % len(kept)
            kept = (*kept[:at], Damaged(), *kept[at + 1 :])
        assert disk.read("n1", WIRE)["log"] == kept
        shorter = kept[: data.draw(st.integers(0, len(kept)))]
        disk.save([("n1", {"log": Splice(len(shorter), (9,))})])
        assert disk.read("n1", WIRE)["log"] == (*shorter, 9)
