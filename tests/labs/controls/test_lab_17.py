"""Lab 17's runs come out differently without the rules that explain them."""

from itertools import pairwise

import pytest

from clusterlab.experiments.raft.scenarios import lease_reads
from clusterlab.protocols.raft import ReadIndex
from clusterlab.protocols.raft.reads import LeaseReads
from clusterlab.protocols.raft.transfer import LeadershipTransfer
from clusterlab.sim import Simulation
from tests.labs.controls.lab_runs import run_cells
from tests.labs.one_page import page17
from tests.labs.test_one_page import markdown_of
from tools.labs.solution_steps import solution_of


@pytest.mark.extra
def test_the_follower_gets_a_snapshot_because_the_entries_are_gone():
    for entries, is_sent in ((20, True), (100_000, False)):
        changes = {"snapshot_entries=20": f"snapshot_entries={entries}"}
        lab = run_cells("17", "store = ", "crash = ", "store.finish(", changes=changes)
        kinds = {type(event.data["msg"]).__name__ for event in lab.store.trace.of("send")}
        assert ("InstallSnapshot" in kinds) == is_sent


def test_the_heartbeats_stop_the_stale_read(monkeypatch):
    lab = run_cells("17", "class ReadsLocally")
    steps = solution_of(lab.cells, lab._next - 1)

    lab.run("game = puzzles.stale_read(ReadIndex)")
    lab.play(
        *steps[:-1], "Deliver `Heartbeat` from n1 to n3.", "Deliver `HeartbeatReply` from n3 to n1."
    )
    assert (lab.game.reached, lab.game.state("n1")["role"]) == (False, "follower")

    monkeypatch.setattr(ReadIndex, "count_replies", ReadIndex.finish_read_round)
    lab.run("game = puzzles.stale_read(ReadIndex)")
    lab.play(*steps)
    assert lab.game.reached


def test_a_slow_clock_causes_stale_reads_only_with_a_lease(monkeypatch):
    assert [bool(lease_reads(n).dots["Stale read"]) for n in (1.25, 5)] == [False, True]
    monkeypatch.setattr(LeaseReads, "has_lease", lambda _: False)
    assert not lease_reads(5).dots["Stale read"]


@pytest.mark.extra
def test_the_transfer_is_short_because_the_successor_starts_an_election_at_once(monkeypatch):
    def gaps_ms():
        sim = run_cells("17", "first_leader = ").sim
        times = [op.returned_ms for op in sim.history.ok() if op.client == "writer"]
        gaps = [(end, end - start) for start, end in pairwise(times)]
        restarted_ms = sim.trace.of("restart")[-1].at_ms
        return [max(ms for at, ms in gaps if (at > restarted_ms) == late) for late in (False, True)]

    failover, transfer = gaps_ms()
    assert transfer < failover / 2
    monkeypatch.setattr(LeadershipTransfer, "try_transfer", lambda self: self.become_follower())
    assert gaps_ms()[1] > failover / 2


@pytest.mark.extra
def test_the_chart_highlights_the_failover_and_the_transfer_and_nothing_else():
    lab = run_cells("17", "first_leader = ")
    _downtime, failover, transfer = lab.shown.layout.shapes
    assert failover.x1 < lab.sim.trace.of("restart")[-1].at_ms / 1000 < transfer.x0


def test_the_write_is_lost_because_the_disk_lies(monkeypatch):
    def final_value():
        trace = run_cells("17", "fsync = ").fsync.trace
        return trace.of("return")[-1].data["value"]

    assert final_value() == "old"
    monkeypatch.setattr(Simulation, "disk_lies", lambda *_: None)
    assert final_value() != "old"


# --- The algorithms as the text gives them ---


def test_the_lab_prints_the_algorithms_that_are_checked():
    assert [text for text in page17.TEXTS if text not in markdown_of("17")] == []


def test_read_index_is_safe_as_written_and_needs_every_rule():
    assert set(page17.stale_reads()) == {False}
    assert all(any(page17.stale_reads(rule)) for rule in ("own term", "later heartbeats"))


def test_the_lease_is_safe_as_written_and_needs_every_rule():
    assert not page17.lease_outlasts_election()
    for rule in ("majority", "counting from the heartbeat", "restart", "giving it up"):
        assert page17.lease_outlasts_election(rule), rule


@pytest.mark.extra
@pytest.mark.parametrize(
    ("rule", "targets", "terms"),
    [
        ("joint", [(0,)], 2),
        ("one at a time", [(0,)], 2),
        pytest.param(
            "own term", [(0, 1, 2), (1, 2, 3)], 3, marks=pytest.mark.extra(release_only=True)
        ),
    ],
)
def test_membership_changes_are_safe_as_written_and_need_each_rule(rule, targets, terms):
    assert page17.logs_diverge(targets, terms, rule)
    assert not page17.logs_diverge(targets, terms)
