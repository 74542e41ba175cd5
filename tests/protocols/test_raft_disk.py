"""Raft with a disk that is slow or loses data."""

from typing import Any

import pytest

from clusterlab.check.global_state import NodeView
from clusterlab.check.invariants.raft_logs import votes_as_if_log_reached
from clusterlab.core.faults import Damaged
from clusterlab.protocols.client import Reply, Request
from clusterlab.protocols.raft import (
    AppendEntries,
    AppendReply,
    ElectionTimeout,
    Entry,
    RequestVote,
    VoteReply,
)
from clusterlab.protocols.raft.async_disk import AsyncDisk, DiskDone
from clusterlab.protocols.raft.disk_queue import DiskQueue, WriteDone
from clusterlab.protocols.raft.messages import EntriesLost, StillThere
from clusterlab.protocols.raft.production import CompleteRaft
from clusterlab.protocols.raft.recovery import NOTHING_LOST, Recovery
from clusterlab.protocols.raft.snapshots import InstallSnapshot, Snapshot, pieces
from clusterlab.protocols.raft.transfer import TimeoutNow
from tests.protocols.bench import Bench, append, entry, leader, put, server

# --- a server keeps running while its disk writes, and counts only completed writes ---

THREE = tuple(entry(1, number) for number in (1, 2, 3))
ONE = THREE[:1]


def follower(*entries: Entry, raft: type[AsyncDisk] = AsyncDisk, **options: int) -> Bench:
    """The server n1, which has just got these entries from n2 and begins to write them."""
    return server(raft=raft, options=options).receive("n2", append(1, entries=entries, commit=1))


def test_a_follower_acknowledges_only_synced_entries() -> None:
    """Servers' disks must have an entry before it counts. [Figure 2, "updated on stable storage
    before responding to RPCs"]
    """
    bench = follower(*ONE)
    assert bench.only(AppendReply) == AppendReply(1, True, 0)
    assert "log" not in bench.saves()
    assert bench.node.commit_index == 0, "it commits nothing that its own disk lacks"
    assert not bench.receive("n3", RequestVote(1, 0, 0)).only(VoteReply).granted
    bench.fire(DiskDone())
    assert (bench.node.commit_index, bench.node.machine) == (1, {"x": 1})
    assert bench.only(AppendReply) == AppendReply(1, True, 1)
    assert bench.saves()["log"].items == ONE


def test_a_leader_replicates_before_its_own_fsync() -> None:
    """The leader writes to its disk in parallel with replicating to the followers. [dissertation,
    section 10.2.1]
    """
    bench = leader(raft=AsyncDisk)
    assert bench.to("n2", AppendEntries).entries == (Entry(1),)
    assert bench.node.log == ()
    assert bench.receive("n2", AppendReply(1, True, 1)).node.commit_index == 0
    assert bench.fire(DiskDone()).node.commit_index == 1, "it counts itself from now on"
    # In a cluster of one, too, a client is answered when the entry is safe. [etcd #14370]
    alone = server(1, raft=AsyncDisk).fire(ElectionTimeout()).fire(DiskDone())
    assert alone.receive("c1", Request(1, put(1))).sent(Reply) == []
    assert alone.fire(DiskDone()).only(Reply) == Reply(1, None)


def test_entries_that_arrive_during_a_write_are_batched() -> None:
    bench = follower(*ONE)
    for index in (1, 2):
        bench.receive("n2", append(1, (index, 1), THREE[index : index + 1]))
    assert "DiskDone" not in bench.set_timers()
    assert "DiskDone" in bench.fire(DiskDone()).set_timers()
    assert (bench.node.log, bench.node.unsynced) == (ONE, THREE[1:])
    assert bench.fire(DiskDone()).node.log == THREE
    assert bench.only(AppendReply) == AppendReply(1, True, 3)


def test_conflicting_entries_are_truncated_before_they_are_synced() -> None:
    bench = follower(*THREE[:2]).receive("n3", append(2, prev=(1, 1), entries=(Entry(2),)))
    assert bench.node.unsynced == (*ONE, Entry(2))
    assert bench.fire(DiskDone()).fire(DiskDone()).node.log == (*ONE, Entry(2))
    assert bench.only(AppendReply) == AppendReply(2, True, 2)
    bench.receive("n3", append(3, prev=(1, 1), entries=(Entry(3),)))
    assert (bench.node.log, bench.node.unsynced) == (ONE, (Entry(3),)), "from the disk as well"
    assert bench.restart().node.last_log_index == 1, "a crash loses what was not written"


def test_no_deferred_acknowledgment_goes_to_a_leader_of_an_earlier_term() -> None:
    bench = follower(*ONE).receive("n3", RequestVote(2, 1, 1), append(2)).fire(DiskDone())
    assert (bench.sent(AppendReply), bench.node.log) == ([], ONE)


def test_a_crash_leaves_a_prefix_of_the_log() -> None:
    bench = follower(*THREE, sync_entries_max=2).fire(DiskDone())
    assert bench.only(AppendReply) == AppendReply(1, True, 2), "and the rest follows"
    assert bench.restart().node.log == THREE[:2]
    queue = follower(*THREE, raft=DiskQueue, sync_entries_max=1)
    assert queue.fire(WriteDone(2)).sent(AppendReply) == [], "it waits for the one before"
    assert queue.fire(WriteDone(1)).sent(AppendReply)[-1] == ("n2", AppendReply(1, True, 2))
    assert queue.restart().node.log == THREE[:2]


def test_a_late_write_does_not_confirm_the_entries_that_replaced_it() -> None:
    """The entries have the same index, and the disk has not written them yet. [etcd-io/raft,
    newStorageAppendRespMsg]
    """
    bench = follower(*THREE[:2], raft=DiskQueue, sync_entries_max=1).fire(WriteDone(1))
    bench.receive("n3", append(2, prev=(1, 1), entries=(entry(2, 9),)))
    assert bench.fire(WriteDone(2)).sent(AppendReply) == []
    assert bench.fire(WriteDone(3)).only(AppendReply) == AppendReply(2, True, 2)


# --- a server whose disk has lost entries votes as if it had them, and gets them again ---

LOG = tuple(entry(2, number) for number in range(1, 5))


def damaged(*items: int, raft: Any = Recovery, **fields: Any) -> Bench:
    """The server n1 in term 3, whose disk has lost the entries with these indices."""
    log = tuple(Damaged() if i in items else one for i, one in enumerate(LOG, 1))
    return server(raft=raft, **{"log": log, "current_term": 3, **fields})


def test_recovery_keeps_the_log_up_to_the_corruption_and_remembers_its_end() -> None:
    bench = damaged(2)
    assert (bench.node.log, bench.node.lost) == (LOG[:1], (2, 4))
    assert bench.restart().node.lost == (2, 4), "also if it dies again"
    assert damaged(4).node.lost == (3, 4), "of the last entry the term is at most the server's"
    node = damaged(start=10, snapshot=Damaged()).node  # it takes the entries behind it along
    assert (node.snapshot, node.log, node.start) == (Snapshot(0, 0, ()), (), 0)
    assert node.lost == (2, 14)


@pytest.mark.parametrize(("last", "votes"), [((4, 2), True), ((3, 2), False), ((1, 3), True)])
def test_a_recovering_server_votes_as_if_it_had_the_lost_entries(
    last: tuple[int, int], votes: bool
) -> None:
    """CTRL: a faulty entry that may be committed must not be taken for one that never was."""
    bench = damaged(2).receive("n2", RequestVote(4, *last))
    assert bench.only(VoteReply).granted is votes


@pytest.mark.parametrize(("end", "stands"), [((2, 6), True), ((3, 4), True), ((3, 5), False)])
def test_lost_entries_are_compared_by_term_and_then_by_index(
    end: tuple[int, int], stands: bool
) -> None:
    """Its vote is only for logs that end in term 3, which hold entry 6 of term 2 as well."""
    lost: Any = NodeView(damaged(4).node)
    assert votes_as_if_log_reached(lost, end) is stands


def test_a_recovering_server_does_not_campaign() -> None:
    assert not damaged(2).fire(ElectionTimeout()).sent(RequestVote)
    assert not damaged(4, raft=CompleteRaft).receive("n2", TimeoutNow(3)).sent(RequestVote)


def test_recovery_ends_when_the_leader_has_replaced_the_lost_entries() -> None:
    bench = damaged(2).receive("n2", append(3, (1, 2), LOG[1:3]))
    assert bench.node.lost == (2, 4), "one is still missing"
    assert bench.receive("n2", append(3, (3, 2), LOG[3:])).node.lost == NOTHING_LOST
    later = damaged(2).receive("n2", append(3, (1, 2), (entry(3, 9),)))
    assert later.node.lost == NOTHING_LOST, "an entry of a later term has all before it that counts"
    data = pieces({"machine": {"x": 4}, "sessions": {}})
    node = damaged(2).receive("n2", InstallSnapshot(3, 4, 2, 0, data, done=True)).node
    assert (node.lost, node.start, node.machine) == (NOTHING_LOST, 4, {"x": 4})


def test_a_leader_is_told_about_entries_that_a_follower_has_lost() -> None:
    """Its followers acknowledged entries 1 to 4, and it would never send them again."""
    bench = damaged(2).receive("n2", append(3, (4, 2)))
    assert not bench.only(AppendReply).success
    assert bench.receive("n2", StillThere(3, 4)).only(EntriesLost) == EntriesLost(3, 1)

    leader = damaged().fire(ElectionTimeout()).receive("n2", VoteReply(4, True))
    leader.receive("n3", AppendReply(4, True, 5), AppendReply(4, False, 1))
    assert leader.only(StillThere) == StillThere(4, 5)
    assert leader.node.match_index["n3"] == 5, "the refusal may be late: only the answer counts"
    leader.receive("n3", EntriesLost(4, 1))
    assert leader.only(AppendEntries).entries == (*LOG[1:], Entry(4))
    assert leader.node.commit_index == 5, "what is committed stays so"
