"""Each of lab 08's puzzles is won only by its idea, and not at all against the next defense."""

import pytest

from clusterlab import Cluster
from clusterlab.course.lab_08_leader_election import games, puzzles
from clusterlab.course.lab_08_leader_election.games import Break, Pause, Resume, SlowClock, SplitOff
from clusterlab.exercises.catalog import find_exercise
from clusterlab.notebook.own_puzzle import OwnPuzzle
from clusterlab.notebook.playing.attacks import find_attack
from clusterlab.protocols.election.lease import DeadlineOver, LeaseCandidate
from tests.labs.one_page import page08
from tests.labs.test_one_page import markdown_of


def wins(game, depth=1):
    """Yield every winning sequence of up to `depth` moves, with its verdict."""
    for command in game.commands():
        game.run(command)
        if game.reached:
            yield tuple(game.moves), game.achievement()
        elif depth > 1 and not game.failure:
            yield from wins(game, depth - 1)
        game.undo()


def test_only_the_link_between_the_two_highest_servers_beats_the_bully_algorithm():
    assert [*dict(wins(puzzles.bully()))] == [(Break(("n4", "n5")),)]


def test_no_crash_or_broken_link_beats_the_lease():
    assert not dict(wins(puzzles.lease()))


@pytest.mark.long
def test_the_lease_fails_only_if_the_holder_misses_the_time(monkeypatch):
    game = puzzles.lease_and_time()
    game.run(Pause("n2"))
    assert game.failure.endswith("One more move won't be enough.")
    monkeypatch.setattr(games, "WINNING_FIRST_MOVES", puzzles.lease_and_time().commands())
    found = dict(wins(puzzles.lease_and_time(), 2))
    assert "while n1 was paused" in found.pop((Pause("n1"), Resume("n1")))
    assert "slow clock of n1" in found.pop((SlowClock("n1"), Break(("n1", "store"))))
    assert not found


def test_a_term_has_one_leader_only_because_half_of_the_votes_are_not_enough():
    assert not dict(wins(puzzles.same_term()))
    halves = [(SplitOff(("n1", other)),) for other in ("n2", "n3", "n4")]
    assert [*dict(wins(puzzles.same_term(votes=2)))] == halves


@pytest.mark.extra
def test_no_two_moves_make_two_leaders_in_one_term():
    assert not dict(wins(puzzles.same_term(), 2))


def test_only_a_leader_that_is_cut_off_from_a_majority_outlives_its_term():
    game = puzzles.old_leader()
    assert [*dict(wins(game))] == [(SplitOff(tuple(game.leaders())),)]


def test_the_lease_is_safe_as_written():
    assert all(text in markdown_of("08") for text in page08.TEXTS)
    assert max(page08.leader_counts()) == 1


@pytest.mark.parametrize("rule", ["compare-and-set", "waiting", "counting from the write"])
def test_the_lease_needs_each_rule(rule):
    assert 2 in page08.leader_counts(rule)


def test_a_holder_shows_its_own_deadline_and_no_lease_once_it_has_stepped_down():
    game = puzzles.lease()
    assert game._world.node("n1").drawing()[0].expires == DeadlineOver()
    game.run(Break(("n1", "store")))
    assert game._world.node("n1").drawing()[0].holder is None
    assert "holds" not in game.cluster.status("n1")["label"]


class CountsFromTheReply(LeaseCandidate):
    def become_leader(self, until_ms):
        super().become_leader(self.now_ms + self.deadline_ms)


class UsesTheMargin(LeaseCandidate):
    def become_leader(self, until_ms):
        super().become_leader(until_ms - self.deadline_ms + self.lease_ms)


@pytest.mark.long
def test_the_exercises_puzzle_has_one_clock_and_blames_the_late_reply():
    exercise = find_exercise("08/lease")
    trace = exercise.checks[0](CountsFromTheReply, lambda _: None).trace
    game = OwnPuzzle(exercise, CountsFromTheReply, find_attack(exercise, CountsFromTheReply, trace))
    game.follow(game.attack.moves)
    assert all(e.at_ms == e.data["data"].start_ms for e in game.trace.notes("lease"))
    assert "The late reply restarted the lease." in game.position()["explanation"]


def test_a_holder_that_leads_for_the_whole_lease_is_told_about_the_margin():
    result = find_exercise("08/lease").checks[1](UsesTheMargin, lambda _: None)
    assert "safety margin" in str(result)


class TrustsTimestamps(LeaseCandidate):
    def may_acquire(self):
        return self.record.name is None or self.now_ms - self.record.renewed_ms >= self.lease_ms


@pytest.mark.parametrize("kind", [TrustsTimestamps, LeaseCandidate])
@pytest.mark.parametrize("seed", range(3))
def test_the_clock_in_the_demo_steals_the_lease_only_from_the_starting_code(kind, seed):
    demo = find_exercise("08/lease").demo(kind)
    cluster = Cluster(demo.nodes, engine="sim", seed=seed, network=demo.network)
    leader = cluster.run_until_leader()
    follower = next(name for name in ("n1", "n2") if name != leader)
    cluster.skew(follower, offset_ms=500)
    cluster.run(3_000)
    assert cluster.state("store")["record"].name == (leader if kind is LeaseCandidate else follower)
