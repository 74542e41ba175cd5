"""Lab 20's attacks end differently without the rule that the text credits."""

import pytest

from clusterlab.course.lab_20_real_systems import puzzles, stores
from clusterlab.course.lab_20_real_systems.stores import STORES
from clusterlab.protocols.raft import Raft
from tools.labs.reader import Reader
from tools.labs.solution_steps import solution_of


def played(call):
    """Play the moves that the lab lists for a puzzle."""
    lab = Reader("20")
    lab.run_imports()
    index = next(i for i, cell in enumerate(lab.cells) if call in "".join(cell["source"]))
    lab.run("".join(lab.cells[index]["source"]))
    lab.play(*solution_of(lab.cells, index))
    return lab.game


def remove_the_vote_rule(monkeypatch):
    truncate = Raft.truncate

    def truncate_even_if_committed(node, last):
        if last < node.commit_index:
            node.commit_index = node.last_applied = 0
            node.machine, node.sessions = node.spec.initial(), {}
        truncate(node, last)

    monkeypatch.setattr(Raft, "is_up_to_date", lambda node, m: True)
    monkeypatch.setattr(Raft, "truncate", truncate_even_if_committed)


def test_only_the_vote_rule_keeps_the_stale_member_from_erasing_a_ticket(monkeypatch):
    game = played('attack("mongodb", 2)')
    assert (game.cluster.leader(), game.reached) == ("n2", False)
    remove_the_vote_rule(monkeypatch)
    game = played('attack("mongodb", 2)')
    assert (game.cluster.leader(), game.reached) == ("n3", True)
    assert "refused" not in str(game.cluster.status("n3"))


def test_the_check_of_the_write_concern_depends_on_the_vote_rule(monkeypatch):
    remove_the_vote_rule(monkeypatch)
    assert "(stale candidate) still works" in str(puzzles.defend("mongodb", "majority"))


@pytest.mark.parametrize(
    ("store", "weak", "fix"), [("redis", 0, 1), ("redis", 1, 2), ("mongodb", 1, "majority")]
)
def test_a_ticket_is_lost_because_too_few_servers_had_it(store, weak, fix):
    game = played(f'attack("{store}", {weak})')
    assert game.reached
    assert not puzzles._play(store, fix, game.moves).reached


def test_wait_1_fails_only_because_the_voters_dont_know_who_has_the_ticket(monkeypatch):
    class InformedVoters(stores.OtherMasters):
        def on_ping_due(self, t):
            self.reachable = {name: count for name, count in self.reachable.items() if count == 2}
            super().on_ping_due(t)

    monkeypatch.setattr(stores, "OtherMasters", InformedVoters)
    assert not played('attack("redis", 1)').reached


def test_cassandra_loses_the_transfer_only_because_of_the_clock():
    game = played('attack("cassandra", "ALL")')
    assert game.reached
    assert not puzzles._play("cassandra", "ALL", game.moves[1:]).reached


def test_an_lwt_is_safe_only_because_it_asks_a_majority_for_its_timestamp(monkeypatch):
    moves = played('attack("cassandra", "ALL")').moves
    assert not puzzles._play("cassandra", "LWT", moves).reached

    def with_clocks(level):
        return stores._Cassandra.group(3, write="QUORUM", read="QUORUM")

    monkeypatch.setitem(STORES, "cassandra", STORES["cassandra"]._replace(nodes=with_clocks))
    assert puzzles._play("cassandra", "LWT", moves).reached


@pytest.mark.parametrize(
    ("level", "writers"), [("ONE", {"ann", "bob"}), ("QUORUM", {"bob"}), ("ALL", set())]
)
def test_the_level_decides_who_can_write_during_a_partition(level, writers):
    lab = Reader("20")
    lab.run_imports()
    lab.run(lab.source_with('LEVEL = "ONE"').replace('"ONE"', repr(level)))
    assert {op.client for op in lab.ring.history.ok() if op.invoked_ms > 1000} == writers
