"""Lab 25's runs come out differently without the rule that explains them."""

import pytest

from clusterlab import Cluster
from clusterlab.course.lab_25_high_performance_clusters import puzzles, race
from clusterlab.protocols.computing import (
    Backfill,
    FirstCome,
    Job,
    OneByOne,
    Ring,
    Submitter,
    batch_cluster,
)
from clusterlab.protocols.computing.all_reduce import Member
from tests.labs.controls.cells import Cells, start_demo
from tools.labs.reader import Reader


class SkipsTheSum(Ring):
    def start(self, vector):
        self.finish_round(vector)


class NeverResends(Ring):
    def on_part_missing(self, src, m):
        pass


class AddsInEveryStep(Ring):
    def process_chunk(self, chunk):
        if self.step >= len(self.members) - 1:
            own = self.shares[(self.rank - self.step - 1) % len(self.members)]
            chunk = tuple(map(sum, zip(own, chunk, strict=True)))
        super().process_chunk(chunk)


class StartsWhatFits(Backfill):
    def pick(self):
        free = len(self.free_machines())
        return next((job for job in self.job_queue() if job.machines <= free), None)


class ServesTheOldest(OneByOne):
    """Still allocates one machine at a time, but to one incomplete gang only."""

    def start_jobs(self):
        while self.waiting:
            self.lacking.append(self.start_run(self.waiting[0]))
        while self.lacking and self.free_machines():
            self.lacking, later = self.lacking[:1], self.lacking[1:]
            super().start_jobs()
            self.lacking += later


def after_the_crash(member):
    lab = Cells("25", Ring=member)
    lab.cell("rounds=None")
    lab.cell('Kill("n3")', until="check_prediction")
    return lab.cluster


def rounds_in(cluster, ms):
    before = cluster.state("n1")["round"]
    cluster.run(ms)
    return cluster.state("n1")["round"] - before


def test_one_crash_stops_the_others_only_because_they_need_its_values():
    assert rounds_in(after_the_crash(Ring), 3000) == 0
    assert rounds_in(after_the_crash(SkipsTheSum), 3000) > 3


@pytest.mark.parametrize(("member", "resumes"), [(Ring, True), (NeverResends, False)])
def test_the_job_resumes_only_because_missed_messages_are_resent(member, resumes):
    cluster = after_the_crash(member)
    cluster.restart("n3")
    assert (rounds_in(cluster, 5000) > 1) == resumes


def time_ms(game, algorithm, size):
    game.reset()
    game.run(attempt := race.Attempt(algorithm, size))
    return game.times_ms[attempt]


@pytest.mark.parametrize("size", race.SIZES)
@pytest.mark.parametrize("algorithm", ["star", "tree"])
def test_no_choice_meets_the_first_deadline(algorithm, size):
    game = puzzles.large_vectors()
    assert len(game.commands()) == 2 * len(race.SIZES)
    assert time_ms(game, algorithm, size) > 1500
    assert not game.reached


def test_more_machines_slow_the_star_only_because_bandwidth_is_limited(monkeypatch):
    game = puzzles.large_vectors()
    assert time_ms(game, "star", 8) - time_ms(game, "star", 4) == pytest.approx(1280 - 600)
    assert "n1's network card was busy for 960 ms, and the idlest for 320 ms." in game.outcome
    monkeypatch.setattr(Member, "queue_transfer", Member.finish_transfer)
    assert time_ms(game, "star", 8) == 600 + 2 * 10
    assert game.reached


def test_the_learners_ring_meets_the_deadline_with_enough_machines():
    lab = Cells("25")
    lab.cell("class MyRing")
    game = lab.cell("large_vectors(MyRing)")
    assert time_ms(game, "ring", 4) > 1500 > time_ms(game, "ring", 6)
    assert game.reached
    assert "Every network card was busy" in game.outcome


@pytest.mark.parametrize(
    ("ring", "message"),
    [
        (SkipsTheSum, "never got the correct sum"),
        (AddsInEveryStep, "never got the correct sum"),
        (type("Stuck", (Ring,), {"process_buffer": lambda _: None}), "never got the correct sum"),
        (type("Raises", (Ring,), {"process_buffer": lambda _: 1 / 0}), "ZeroDivisionError"),
    ],
)
def test_a_wrong_ring_never_wins(ring, message):
    game = puzzles.large_vectors(ring)
    assert time_ms(game, "ring", 6) is None
    assert not game.reached
    assert message in game.outcome


def test_more_machines_slow_the_small_ring_only_because_each_step_has_a_delay(monkeypatch):
    game = puzzles.small_vectors()
    assert time_ms(game, "ring", 8) - time_ms(game, "ring", 4) == pytest.approx(80 - 40, abs=1)
    monkeypatch.setattr(race, "DELAY_MS", 0)
    assert time_ms(game, "ring", 8) < min(time_ms(game, "ring", 4), time_ms(game, "star", 8))


def test_a_star_wins_with_small_vectors_only_on_a_few_machines(monkeypatch):
    monkeypatch.setattr(race, "SIZES", (8, 64))
    game = puzzles.small_vectors()
    star, tree = ({n: time_ms(game, name, n) for n in race.SIZES} for name in ("star", "tree"))
    lab = Reader("25")
    lab.says("the star's two steps win", star[8] < min(tree[8], time_ms(game, "ring", 8)))
    lab.says("on 64 machines, a tree is faster even for these 16 values", tree[64] < star[64])


@pytest.mark.parametrize(("member", "is_right"), [(Ring, True), (AddsInEveryStep, False)])
def test_the_replay_reaches_the_sum_only_if_the_all_gather_replaces_chunks(member, is_right):
    lab = Cells("25", Ring=member)
    lab.cell("ring.finish", until="show(")
    assert ({lab.ring.state(node)["sums"][0] for node in lab.ring.servers} == {10}) == is_right


def run_jobs(scheduler, sizes=(3, 3)):
    """Two jobs that each need most of the machines, queued behind one that has them all."""
    jobs = ((0, Job(1, 4, 400)), (100, Job(2, sizes[0], 400)), (150, Job(3, sizes[1], 400)))
    batch = Cluster(batch_cluster(4, scheduler), engine="sim", seed=0)
    batch.add_client(Submitter("users", jobs=jobs))
    batch.run(2000)
    return batch


def test_the_jobs_deadlock_only_if_machines_are_dealt_to_them_in_turn():
    assert len(run_jobs(OneByOne).history.ok()) == 1
    for scheduler in (FirstCome, ServesTheOldest):
        assert len(run_jobs(scheduler).history.ok()) == 3


def test_backfill_starts_a_short_job_early_and_only_the_reservation_protects_the_wide_one():
    def ends_ms(scheduler):
        cluster = start_demo("25/backfill", scheduler)
        cluster.run(11_900)
        return {job.call.number: job.returned_ms for job in cluster.history.ok()}

    lab = Cells("25")
    lab.cell("class MyScheduler")
    plain, easy, greedy = map(ends_ms, (FirstCome, lab.MyScheduler, StartsWhatFits))
    assert easy[3] < easy[2] < plain[3]
    assert easy[2] == pytest.approx(plain[2], abs=50)
    assert greedy[2] > plain[2] + 1000


@pytest.mark.parametrize("sizes", [(3, 2), (4, 1), (4, 2)])
def test_a_gang_starts_together_on_machines_that_have_finished_a_later_job(sizes):
    batch = run_jobs(OneByOne, sizes)
    assert len(batch.history.ok()) == 3
    ends = [e.at_ms for e in batch.trace.notes("task ends") if e.at_ms > 1100]
    assert len(ends) == sizes[0]
    assert max(ends) - min(ends) < 50


def test_a_job_whose_incomplete_gang_loses_a_machine_is_queued_again():
    batch = run_jobs(OneByOne)
    batch.kill("n1")
    batch.run(2000)
    state = batch.state("scheduler")
    assert sorted(state["runs"][run].job.number for run in state["lacking"]) == [2, 3]
