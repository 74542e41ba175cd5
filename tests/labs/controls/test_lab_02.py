"""Lab 02's runs come out differently without the rule that explains them."""

from itertools import product

import pytest

from clusterlab import explore, volatile
from clusterlab.course.lab_02_time_and_order import puzzles
from clusterlab.course.lab_02_time_and_order.offices import SetClock, Sync, Write
from clusterlab.experiments.clocks.hybrid import HybridClock
from clusterlab.protocols.clocks import HybridStore, LamportStore, VectorStore, WallClockStore
from clusterlab.protocols.snapshot import Account
from tests.labs.controls.cells import Cells, start_demo
from tests.labs.one_page import page02
from tools.labs.reader import Reader, imports_in

IN_THE_SIMULATOR = {"speed=0.2": 'engine="sim"'}


class HybridNeverCatchesUp(HybridStore):
    def receive_timestamp(self, time):
        super().receive_timestamp(self.time)


class IgnoresTheFlag(Account):
    """Takes a transfer from a recorded sender for one from an unrecorded sender."""

    unflagged: int = volatile(0)

    def on_transfer(self, src, m):
        if m.snapshot <= self.snapshot:
            super().on_transfer(src, m)
        else:
            self.balance += m.amount
            self.unflagged += 1

    def record(self, snapshot):
        super().record(snapshot)
        self.on_way, self.unflagged = self.on_way - self.unflagged, 0


class IgnoresCoinsInFlight(Account):
    def on_in_flight_amount(self, src, m):
        super().on_in_flight_amount(src, type(m)(m.snapshot, 0))


class CountsOnlyItsOwnEvents(LamportStore):
    def receive_timestamp(self, time):
        self.time += 1


class ComparesTotals(VectorStore):
    def happened_before(self, first, second):
        return sum(first.values()) < sum(second.values())


def endings(game):
    """Try every sequence of moves, and yield the game at each end. No game ends in silence."""
    if game.reached or game.failure:
        yield game
        return
    assert game.commands(), game.moves
    for command in game.commands():
        game.run(command)
        yield from endings(game)
        game.undo()


@pytest.mark.long
def test_an_overwrite_is_lost_only_to_a_wrong_clock_and_few_sequences_find_that():
    results = [(game.reached, game.moves) for game in endings(puzzles.lose_an_overwrite())]
    wins = [moves for is_won, moves in results if is_won]
    assert 0 < len(wins) < len(results) / 5
    assert all(any(isinstance(move, SetClock) for move in moves) for moves in wins)


@pytest.mark.parametrize("sender", ["west", "east"])
def test_cy_can_also_be_lost_in_a_sync_after_both_writes(sender):
    game = puzzles.lose_an_overwrite()
    for move in (SetClock("west", "ahead"), Write("west", "Bob"), Write("east", "Cy")):
        game.run(move)
    assert not game.reached
    game.run(Sync(sender))
    assert game.reached


@pytest.mark.parametrize(
    ("puzzle", "store", "can_be_won"),
    [
        pytest.param(puzzles.lose_an_overwrite, LamportStore, False, marks=pytest.mark.extra),
        (puzzles.lose_an_overwrite, CountsOnlyItsOwnEvents, True),
        (puzzles.lose_the_last_write, ComparesTotals, True),
        (puzzles.lose_the_last_write, VectorStore, False),
    ],
)
def test_the_starting_code_can_be_beaten_and_the_repaired_code_cannot(puzzle, store, can_be_won):
    assert any(game.reached for game in endings(puzzle(store))) == can_be_won


def test_the_graph_shows_that_a_lamport_clock_loses_only_a_concurrent_write():
    lab, wins = Reader("02"), 0
    lab.run(imports_in(lab.cells))
    for game in endings(puzzles.lose_the_last_write()):
        if game.reached:
            lab._names["game"], wins = game, wins + 1
            printed = lab.run(lab.source_with("nx.has_path")).printed
            assert f"{game.rivals[0].value} is concurrent with Dee" in printed
    assert wins


@pytest.mark.parametrize(("store", "values"), [(LamportStore, 2), (WallClockStore, 1)])
def test_only_a_logical_clock_keeps_alternating_when_a_clock_is_ahead(store, values):
    cluster = start_demo("02/lamport", store)
    cluster.skew("n2", offset_ms=500)
    cluster.run(1000)
    seen = set()
    for _ in range(6):
        cluster.run(400)
        seen.add(cluster.status("n3")["label"])
    assert len(seen) == values


@pytest.mark.parametrize(
    ("store", "is_cut", "versions"),
    [(VectorStore, True, 2), (VectorStore, False, 1), (LamportStore, True, 1)],
)
def test_siblings_need_a_partition_and_vector_clocks(store, is_cut, versions):
    cluster = start_demo("02/concurrent", store)
    cluster.run(1000)
    if is_cut:
        cluster.partition(["n1"], ["n2", "n3"])
    cluster.run(1600)
    cluster.heal()
    counts = []
    for _ in range(20):
        cluster.run(100)
        counts.append(max(len(cluster.state(node)["kept"]["x"]) for node in cluster.servers))
    assert (max(counts), counts[-1]) == (versions, 1)


@pytest.mark.parametrize(
    ("store", "is_ahead"), [(HybridStore, True), (HybridNeverCatchesUp, False)]
)
def test_n2_is_pulled_forward_only_by_the_timestamp_that_it_received(store, is_ahead, monkeypatch):
    monkeypatch.setattr(HybridClock, "group", store.group(3))
    outcome = Cells("02").cell('"hybrid-clock"', {"hybrid = ": ""})
    assert outcome.checks[0].ok == is_ahead


@pytest.mark.long
@pytest.mark.parametrize("account", [Account, IgnoresTheFlag, IgnoresCoinsInFlight])
def test_every_snapshot_adds_up_only_with_the_flag_and_the_coins_in_flight(account):
    report = Cells("02", Tested=account).cell("check_assumptions(", {"(Account,": "(Tested,"})
    if account is Account:
        assert [
            (row.assumption, row.safety.verdict, row.progress.verdict) for row in report.rows
        ] == [
            ("FIFO links", "not in this search", "not in this search"),
            ("reliable links", "needed", "needed"),
            ("no crashes", "not in this search", "needed"),
        ]
    else:
        assert report.property == "SnapshotAddsUp"


@pytest.mark.parametrize(("every_ms", "mostly"), [("(10, 30)", False), ("(800, 1400)", True)])
def test_separate_reads_are_wrong_only_because_coins_are_in_flight(every_ms, mostly):
    lab = Cells("02")
    lab.cell("bank = Cluster(", {"(10, 30)": every_ms, **IN_THE_SIMULATOR})
    lab.bank.run(3000)
    lab.cell("balances = ")
    assert (lab.printed.count("total: 300") > 5) == mostly


# --- The algorithms that the lab gives in words ---


def test_the_lab_states_the_rules_that_are_checked():
    lab = Cells("02")
    for rule in page02.RULES:
        assert lab.source_with(rule)


@pytest.mark.parametrize("clock", [page02.hybrid, page02.hybrid_only_if_later])
def test_a_hybrid_timestamp_exceeds_its_causes_only_with_the_stated_rule(clock):
    stamps = list(product(range(3), repeat=2))
    cases = product(range(3), product(stamps, repeat=2))
    is_safe = all(clock(wall_ms, seen) > max(seen) for wall_ms, seen in cases)
    assert is_safe == (clock is page02.hybrid)


def test_a_snapshot_adds_up_in_every_order_only_with_the_stated_rule():
    explore(page02.bank(), progress=False).require()
    assert explore(page02.bank(page02.AcceptsFirst), progress=False).violation.property == "AddsUp"
