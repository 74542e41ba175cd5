"""Lab 26: which isolation levels can be beaten, and what keeps two-phase commit's lock."""

from functools import cache

import pytest

from clusterlab import explore
from clusterlab.core.display.sentences import sentence
from clusterlab.course.lab_26_transactions import puzzles
from clusterlab.experiments.transactions import lock_time
from clusterlab.notebook.playing.network_game import Move
from clusterlab.protocols.transactions import OptimisticStore, ReadCommittedStore, SnapshotStore
from clusterlab.protocols.two_phase_commit import Participant
from clusterlab.real.postgres_server import PostgresServer
from clusterlab.replay.explaining.explainer import Disclosure, Explainer, StepHistory
from clusterlab.views.damage import damage_in
from tests.labs.one_page import page26
from tools.labs.reader import Reader
from tools.labs.solution_steps import clicks_of, solution_of

LEVELS = ("read committed", "repeatable read", "serializable")
WINNABLE_AT = {"one_row": LEVELS[:1], "upgrade": LEVELS[:1], "two_rows": LEVELS[:2]}


def endings(game, seen=None):
    """Play every order, and yield the game at each end. With `seen`, skip repeated positions."""
    if seen is not None:
        db = game.state("db")
        position = repr(
            [db["versions"], sorted(db["active"].items()), *map(game.state, ("Ada", "Bob"))]
        )
        if position in seen:
            return
        seen.add(position)
    if game.reached or game.failure:
        yield game
        return
    moves, commands = game.moves, game.commands()
    assert commands, "the game is stuck"
    for command in commands:
        if game.moves != moves:
            game._replay(moves)
        game.run(command)
        yield from endings(game, seen)


def can_be_won(puzzle, level):
    return any(end.reached for end in endings(getattr(puzzles, puzzle)(level), set()))


def attack(game, code):
    """Play the lab's solution for the cell with this code, as far as the game allows."""
    cells = Reader("26").cells
    index = next(i for i, cell in enumerate(cells) if code in "".join(cell["source"]))
    for step in solution_of(cells, index):
        if not getattr(game, "failure", ""):
            for click in clicks_of(step, game.position):
                game.request(*click)
    return game


def results(game, customer):
    return [result for name, _, result in game.position()["transcript"]["rows"] if name == customer]


# --- isolation ---


@pytest.mark.parametrize("level", LEVELS)
@pytest.mark.parametrize("puzzle", WINNABLE_AT)
def test_the_table_of_levels_holds_in_every_order(puzzle, level):
    assert can_be_won(puzzle, level) == (level in WINNABLE_AT[puzzle])


def test_repeatable_read_can_be_beaten_only_by_writing_different_rows():
    wins = (end for end in endings(puzzles.two_rows("repeatable read"), set()) if end.reached)
    owners = [{rows[-1].value for rows in end.state("db")["versions"].values()} for end in wins]
    assert owners
    assert all(pair == {"Ada", "Bob"} for pair in owners)


def test_a_snapshot_alone_lets_bob_overwrite_the_sale(monkeypatch):
    code = 'one_row("repeatable read")'
    assert "aborted Bob" in attack(puzzles.one_row("repeatable read"), code).failure
    monkeypatch.setattr(SnapshotStore, "may_commit", ReadCommittedStore.may_commit)
    game = attack(puzzles.one_row("repeatable read"), code)
    game.run(*game.commands())
    assert game.reached


def test_the_snapshot_is_what_shows_bob_the_ticket_of_ada(monkeypatch):
    assert results(attack(puzzles.upgrade("repeatable read"), "upgrade("), "Bob")[1] == "Ada"
    monkeypatch.setattr(SnapshotStore, "visible_commit", ReadCommittedStore.visible_commit)
    assert results(attack(puzzles.upgrade("repeatable read"), "upgrade("), "Bob")[1] == "nobody"


def test_serializable_can_be_beaten_without_its_check_of_the_reads(monkeypatch):
    code = 'two_rows("serializable")'
    assert "aborted Bob" in attack(puzzles.two_rows("serializable"), code).failure
    monkeypatch.setattr(OptimisticStore, "may_commit", SnapshotStore.may_commit)
    assert attack(puzzles.two_rows("serializable"), code).reached


def test_the_attack_ends_in_a_deadlock_under_two_phase_locking():
    game = attack(puzzles.two_rows("two-phase locking"), 'two_rows("serializable")')
    assert "deadlock" in game.failure
    assert [results(game, name)[2:] for name in ("Ada", "Bob")] == [["waits", "done"], ["aborted"]]


@pytest.mark.extra
@pytest.mark.parametrize("level", ["two-phase locking", page26.Optimistic, page26.Locking])
def test_both_ways_to_serializability_stop_every_attack(level):
    assert not [puzzle for puzzle in WINNABLE_AT if can_be_won(puzzle, level)]


def test_locking_can_be_beaten_if_readers_never_wait():
    assert can_be_won("one_row", page26.ReadersNeverWait)


def is_won_on_postgres(server, game, level, rows):
    """Send a finished game's SQL to the server. Return whether both transactions commit."""
    server.disconnect()
    for table, owner in rows:
        server.run(f"update {table} set owner = '{owner}'")
    for name in ("Ada", "Bob"):
        server.send(name, f"begin isolation level {level}")
    answers = server.settle()
    for command in game.moves:
        server.send(command.customer, game._real_command(command))
        answers += server.settle()
    has_failed = any(result not in ([], [["nobody"]]) for _, result in answers)
    assert has_failed or game.reached
    return not has_failed


@pytest.mark.extra
@pytest.mark.real
def test_postgres_gives_the_same_verdicts():
    server = PostgresServer()
    try:
        for table in ("ticket", "pass"):
            server.run(f"create table {table} as select 7 as seat, '' as owner")
        for puzzle in WINNABLE_AT:
            for level in LEVELS:
                game = getattr(puzzles, puzzle)(level)
                for end in endings(game, set()):
                    is_won = is_won_on_postgres(server, end, level, end._store().rows)
                    assert is_won == end.reached, (puzzle, level, end.moves)
    finally:
        server.stop()


# --- two-phase commit ---


@cache
def gives_up():
    lab = Reader("26")
    lab.run_imports()
    lab.run(lab.source_with("class GivesUp"))
    return lab.GivesUp


def try_to_free_bob(game):
    """Time out, restart and retry everywhere but at the shop. Return what Bob has been told."""
    for restarts in (False, True):
        if restarts:
            game.kill("seats")
            game.restart("seats")
        for timer in game.timers:
            if type(timer.payload).__name__ != "GiveUp":
                game.play(Move("fire", timer.number))
        while game.messages:
            game.play(Move("deliver", game.messages[0].number))
    return [op.value for op in game._sim.history.ok() if op.client == "Bob"]


def test_bob_waits_until_the_shop_is_back_unless_the_shard_gives_up_its_lock():
    game = attack(puzzles.block_bob(), "block_bob(")
    assert try_to_free_bob(game) == []
    game.kill("seats")
    game.restart("seats")
    assert "But" not in game.outcome, "a won game has nothing missing"
    game.restart("shop")
    assert len(try_to_free_bob(game)) == 1
    assert try_to_free_bob(attack(puzzles.block_bob(gives_up()), "block_bob(")) == [True]


def test_bob_is_not_blocked_while_a_decision_is_on_its_way():
    game = puzzles.block_bob()
    for shard in ("seats", "bank"):
        game.deliver("shop", shard)
        game.deliver(shard, "shop")
    game.deliver("Bob", "seats")
    game.kill("shop")
    game.drop("shop", "bank")
    assert not game.reached
    game.drop("shop", "seats")
    assert game.reached


def test_the_attack_on_a_timeout_fails_against_a_participant_that_keeps_its_lock():
    game = puzzles.two_shards(Participant)
    with pytest.raises(AssertionError, match="`Reply` from seats to Bob"):
        attack(game, "two_shards(")
    assert try_to_free_bob(game) == [False]


def test_why_does_not_claim_that_the_shop_told_the_shard_nothing():
    trace = attack(puzzles.two_shards(gives_up()), "two_shards(").trace
    explainer = Explainer(StepHistory(trace), Disclosure(), damage=damage_in(trace))
    question, *_ = explainer.suggestions({"ask": "list", "seq": len(trace) - 1})
    answer = explainer.reply(question["ask"]).parts[0]["text"]
    assert "sold seat 7 to Bob after seats removed 'Ada' from kept when its timer" in answer


@pytest.mark.parametrize(
    ("name", "level", "row"),
    [("one_row", 0, "ticket"), ("upgrade", 0, "pass"), ("two_rows", 1, "ticket")],
)
def test_why_names_the_write_that_the_second_buyer_missed(name, level, row):
    trace = attack(getattr(puzzles, name)(LEVELS[level]), f'{name}("{LEVELS[level]}")').trace
    explainer = Explainer(StepHistory(trace), Disclosure(), damage=damage_in(trace))
    answer = explainer.reply({"ask": "latest", "seq": len(trace) - 1}).parts[0]["text"]
    assert f"Bob, who had read {row} = nobody" in answer
    assert f"Ada's write of {row} = Ada" in answer


def test_a_crash_that_does_not_block_bob_says_what_is_missing():
    game = puzzles.block_bob()
    game.kill("shop")
    assert game.outcome.endswith("seats isn't in doubt.")
    game.undo()
    for link in ("shop seats", "shop bank", "seats shop", "bank shop", "Bob seats"):
        game.deliver(*link.split())
    game.kill("shop")
    assert game.outcome.endswith("the decision is still on its way.")


@pytest.mark.long
def test_the_withdrawals_also_have_a_cycle_of_two_rw_arrows():
    lab = Reader("26")
    lab.run_imports()
    lab.run(lab.source_with("alice_balance ="))
    cycles = {one.name: [edge.kind for edge in one.cycle] for one in lab.bank.check().anomalies}
    assert cycles == {"lost-update": ["ww", "rw"], "G2-item": ["rw", "rw"]}


def test_only_a_majority_of_coordinators_releases_the_locks_early():
    locked_s = {size: lock_time(size, 2_000).points[-2][0] for size in (1, 2, 3)}
    assert locked_s[3] < 1
    assert min(locked_s[1], locked_s[2]) >= 2


@pytest.mark.parametrize(("delay_ms", "owners"), [(30, set()), (100, {"bob"})])
def test_bob_is_refused_only_between_the_booking_and_its_compensation(delay_ms, owners):
    lab = Reader("26")
    lab.run_imports()
    lab.run(lab.source_with("Bob's delay\n").replace("run(30)", f"run({delay_ms})"))
    assert lab.trips.state("airline")["booked"] == owners


# --- the algorithms in words ---


def test_the_lab_states_the_rules_that_are_checked():
    assert all(map(Reader("26").source_with, page26.QUOTES))


@pytest.mark.parametrize("can_pay", [True, False])
def test_two_phase_commit_is_atomic_as_written(can_pay):
    assert explore(page26.model(can_pay=can_pay), progress=False).ok


@pytest.mark.parametrize(
    "change",
    [
        {"coordinator": page26.ForgetsTheDecision},
        {"participant": page26.ForgetsItsVote},
        {"participant": page26.GuessesCommit, "can_pay": False},
    ],
    ids=["decision", "vote", "guess"],
)
def test_two_phase_commit_needs_each_rule(change):
    assert explore(page26.model(**change), progress=False).violation.property == "Atomicity"


def test_why_knows_whose_move_it_is_and_a_stale_writer_is_aborted_at_its_write():
    game = puzzles.two_rows("serializable")

    def play(*moves):
        for move in moves:
            game.run(next(one for one in game.commands() if sentence(one).startswith(move)))

    play("Ada", "Ada", "Bob", "Bob")
    explainer = Explainer(StepHistory(game.trace), Disclosure())
    offered = explainer.suggestions({"seq": len(game.trace)})
    assert "your next move" in explainer.reply(offered[0]["ask"]).parts[0]["text"]
    assert not any("=" in part["text"] for part in offered)
    play("Ada: write pass", "Ada: commit", "Bob: write ticket")
    assert "aborted Bob's" in game.failure
