"""Concurrent disk writes that may complete out of order.

Sources: Diego Ongaro, "Consensus: Bridging Theory and Practice", 2014, §10.2.1, and
`newStorageAppendRespMsg` in `rawnode.go` of etcd-io/raft.

An entry is durable only when it and all earlier entries have been written. A write may also still
be in flight when its entries are overwritten in memory. The write's completion must then be
ignored, because it says nothing about the new entries at those indexes. To detect this case, each
write has a unique number here, whereas etcd compares the terms of the server and the entry.
"""

from typing import NamedTuple

from clusterlab.core.node import Timer, volatile
from clusterlab.protocols.raft.async_disk import AsyncDisk, DiskDone
from clusterlab.protocols.raft.messages import Entry


class WriteDone(Timer):
    """The disk has completed the write with this number."""

    number: int


class Write(NamedTuple):
    """A write that has been submitted to the disk."""

    number: int
    last: int
    """The index of the last entry in the write."""
    done: bool = False


class DiskQueue(AsyncDisk):
    """A server that submits entries immediately, in writes of up to `sync_entries_max` each."""

    in_flight: tuple[Write, ...] = volatile(())  # the writes in flight, in log order
    given: int = volatile(0)  # the number of writes submitted since the last restart

    def write(self) -> None:
        """Submit any new entries to the disk, even if other writes are in flight."""
        last = self.in_flight[-1].last if self.in_flight else self.synced_index
        while entries := self.entries_after(last, self.sync_entries_max):
            last += len(entries)
            self.given += 1
            self.in_flight += (Write(self.given, last),)
            self.set_timer(WriteDone(self.given), self.sync_ms)

    def on_write_done(self, t: WriteDone) -> None:
        """Mark a write as complete, and make the completed prefix of the queue durable."""
        self.in_flight = tuple(
            write._replace(done=write.done or write.number == t.number) for write in self.in_flight
        )
        while self.in_flight and self.in_flight[0].done:
            self.writing = self.in_flight[0].last - self.synced_index
            self.in_flight = self.in_flight[1:]
            self.on_disk_done(DiskDone())

    def truncate(self, last: int) -> None:
        """Delete the entries after `last`, and discard any writes that contain them.

        The remaining entries of a discarded write are submitted again.
        """
        super().truncate(last)
        self.in_flight = tuple(write for write in self.in_flight if write.last <= last)

    def rewrite(self, entries: tuple[Entry, ...]) -> None:
        """Replace the whole log synchronously, and discard the writes in flight."""
        super().rewrite(entries)
        self.in_flight = ()
