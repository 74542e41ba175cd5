"""Lab 30's runs come out differently without the rules that explain them."""

import pytest

from clusterlab.cluster import ENGINE_VARIABLE
from clusterlab.core.node import Deliver, step
from clusterlab.course.lab_30_logs_and_streams import puzzles
from clusterlab.course.lab_30_logs_and_streams.exercises import OFFSETS
from clusterlab.exercises.check import check_class
from clusterlab.experiments.streams.jobs import jobs_in
from clusterlab.notebook.playing.network_game import Move
from clusterlab.protocols.streams import (
    ApplyRecord,
    Broker,
    IdempotentSink,
    OffsetSink,
    RecordApplied,
    Sink,
)
from tools.labs.reader import Reader, imports_in


@pytest.fixture
def lab(monkeypatch):
    monkeypatch.setenv(ENGINE_VARIABLE, "sim")
    reader = Reader("30")
    reader.run(imports_in(reader.cells))
    reader.run(reader.source_with("def pipeline"))
    return reader


def run(lab, text, old="", new=""):
    """Run the cell that contains `text`, with one change."""
    source = lab.source_with(text)
    assert old in source
    return lab.run(source.replace(old, new)).value


def play(lab, text):
    lab._next = 0
    lab.skip_to(text)
    lab.run_through(text)
    return lab.game


def test_only_the_key_keeps_an_order_in_sequence(lab):
    rows = run(lab, "order_table()").rows
    assert rows["by key"]["out of order"] == 0
    emails = rows["round robin"]["order a"].split()
    assert emails.index("a2") < emails.index("a1")


def test_p0_waits_for_the_session_timeout(lab):
    def first_email_ms(timeout_ms):
        run(lab, "def pipeline", "timeout_ms=2500", f"timeout_ms={timeout_ms}")
        run(lab, 'sim.kill("w1")')
        orders = (e for e in lab.sim.trace.of("deliver", node="mail"))
        return next(e.at_ms for e in orders if e.data["msg"].partition == 0)

    assert 2500 < first_email_ms(2500) < first_email_ms(4000) - 1000


@pytest.mark.extra
def test_the_partitions_limit_the_useful_workers(lab):
    final = {(w, p): lab.lag_plot(w, p).points[-1][1] for w, p in ((4, 4), (6, 4), (6, 6), (6, 8))}
    assert final[4, 4] == final[6, 4]
    assert 3 * final[6, 6] < min(final[6, 4], final[6, 8])


def endings(game):
    """Try every fault before every step of w1, and yield the game after each."""
    while not game.failure:
        proceed, *faults = game.commands()
        for fault in faults:
            game.run(fault)
            moves = 1
            while not (game.reached or game.failure):
                (only,) = game.commands()
                game.run(only)
                moves += 1
            yield game
            for _ in range(moves):
                game.undo()
        game.run(proceed)


@pytest.mark.parametrize(
    ("puzzle", "counts", "wins"),
    [
        (puzzles.lose_an_email, {0, 1}, 1),
        (puzzles.repeat_an_email, {1, 2}, 4),
        (puzzles.wake_a_zombie, {1, 2}, 4),
    ],
)
def test_the_time_of_the_commit_decides_the_harm_and_any_duplicate_wins(puzzle, counts, wins):
    results = [(game.reached, game.emails) for game in endings(puzzle())]
    assert {emails[name] for _, emails in results for name in ("Ada", "Bob", "Cy")} == counts
    assert sum(is_won for is_won, _ in results) == wins


@pytest.mark.parametrize("sink", [Sink, OffsetSink])
def test_only_a_sink_that_stores_offsets_survives_every_fault(sink):
    assert any(game.reached for game in endings(puzzles.attack_the_sink(sink))) == (sink is Sink)


@pytest.mark.long
def test_a_win_against_the_starting_sink_names_its_flaw():
    class PerWorker(OffsetSink):
        def on_apply_record(self, src, m):
            if m.offset >= self.offsets.get(src, 0):
                self.apply(m)
                self.offsets[src] = m.offset + 1
                self.send(src, RecordApplied(m))

    assert "Ada a second email" in str(check_class(OFFSETS, PerWorker))
    game = puzzles.attack_the_sink(PerWorker)
    for choice in (0, 1):
        game.run(game.commands()[choice])
    assert "a separate offset for each worker" in game.achievement()


def test_the_generation_protects_the_offset_from_the_zombie(monkeypatch):
    def reply_to_its_commit():
        game = puzzles.wake_a_zombie()
        for choice in (1, 0, 0, 0):
            game.run(game.commands()[choice])
        replies = (type(e.data["msg"]).__name__ for e in game.trace.of("deliver", node="w1"))
        *_, result = game.position()["transcript"]["rows"][-1]
        return [name for name in replies if "Commit" in name], result.split(":")[0]

    assert reply_to_its_commit() == (["CommitRefused"], "refused")
    monkeypatch.setattr(Broker, "may_commit", lambda *_: True)
    assert reply_to_its_commit() == (["OffsetCommitted"], "stored")


def test_a_dead_letter_queue_unblocks_the_partition(lab, monkeypatch):
    def applied(settings=""):
        run(lab, "stuck = Cluster", "pipeline()", f"pipeline({settings})")
        run(lab, "stuck.ensure")
        return {*jobs_in(lab.stuck.trace).applied} & {"a2", "a3"}

    assert applied() == set()
    run(lab, "class MyWorker")
    monkeypatch.setitem(lab._names, "Worker", lab.MyWorker)
    assert applied("attempts=3") == {"a3"}


def test_the_attack_on_the_dual_write_fails_with_an_outbox(lab):
    attack = play(lab, "def place_order")
    run(lab, "def place_order", '"app", broker="broker"', '"app"')
    lab.game.deliver("app", "db")
    lab.game.play(Move("kill", "app"))
    assert attack.reached
    assert not lab.game.reached


def test_behind_an_outbox_the_sink_needs_ids_instead_of_offsets(lab):
    run(lab, 'sim.kill("relay")')
    run(lab, "class MySink")
    for sink, effects in ((lab.MySink, 2), (IdempotentSink, 1)):
        mail = sink("mail")
        for offset, record in enumerate(lab.sim.state("broker")["records"].values()):
            mail, _ = step(mail, Deliver("w1", ApplyRecord("workers", 0, offset, record)))
        assert len(mail.effects) == effects
