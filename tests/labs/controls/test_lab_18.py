"""Lab 18's runs come out differently without the rules that explain them."""

import pytest

from clusterlab import check_exercise
from clusterlab.cluster import ENGINE_VARIABLE
from clusterlab.course.lab_18_sharding import puzzles
from clusterlab.course.puzzle_setup import deliver_within, links_in_use
from clusterlab.protocols.sharding import Frozen, Installed, Mover, SlotServer
from clusterlab.protocols.sharding.slots import Move
from clusterlab.sim import Simulation
from tools.labs.reader import Reader

TABLE = """\
| higher | new | stores the number, and obeys |
| equal | a duplicate, as in the first puzzle | replies again, but changes nothing |
| lower | outdated, as in the second puzzle | rejects it |"""


@pytest.fixture(autouse=True)
def _simulate(monkeypatch):
    monkeypatch.setenv(ENGINE_VARIABLE, "sim")


class AsInTheTable(SlotServer):
    def is_new(self, m):
        return m.number > self.newest[m.slot]

    def is_outdated(self, m):
        return m.number < self.newest[m.slot]

    def on_freeze(self, src, m):
        if self.is_outdated(m):
            self.reject_outdated(src, m)
            return
        if self.is_new(m):
            self.newest[m.slot] = m.number
            self.serving.discard(m.slot)
        self.send(src, Frozen(m.number, m.slot, self.values[m.slot], self.answers[m.slot]))

    def on_install(self, src, m):
        if self.is_outdated(m):
            self.reject_outdated(src, m)
            return
        if self.is_new(m):
            self.newest[m.slot] = m.number
            self.values[m.slot], self.answers[m.slot] = m.values, m.answers
            self.serving.add(m.slot)
        self.send(src, Installed(m.number, m.slot))


class ObeysDuplicates(AsInTheTable):
    def is_new(self, m):
        return m.number >= self.newest[m.slot]


class ObeysOutdated(AsInTheTable):
    def is_new(self, m):
        return m.number != self.newest[m.slot]

    def is_outdated(self, m):
        return False


def lab_at(text):
    lab = Reader("18")
    lab.run_imports()
    lab.skip_to(text)
    return lab


@pytest.mark.long
@pytest.mark.parametrize(
    ("puzzle", "without_its_rule"),
    [("stale_install", ObeysDuplicates), ("move_back", ObeysOutdated)],
)
def test_each_attack_is_stopped_by_its_own_row_of_the_table(puzzle, without_its_rule):
    lab = lab_at(f"game = puzzles.{puzzle}(")
    lab.run_through(f"game = puzzles.{puzzle}(")
    for server in (AsInTheTable, ObeysDuplicates, ObeysOutdated):
        game = getattr(puzzles, puzzle)(server)
        for move in lab.game.moves:
            game.play(move)
        assert game.reached == (server is without_its_rule)


@pytest.mark.extra
def test_the_table_is_safe_as_written():
    assert Reader("18").source_with(TABLE)
    assert check_exercise("18/hand-over", AsInTheTable).ok


@pytest.mark.parametrize(
    ("plan", "owners"),
    [
        ((puzzles.THERE, Move(3, 0, "n2", "n3")), ["n3"]),
        ((Move(3, 0, "n1", "n3"),), ["n2", "n3"]),
    ],
    ids=["finishes", "abandons"],
)
def test_a_mover_must_finish_a_configuration_before_the_next(plan, owners):
    sim = Simulation(AsInTheTable.group(3, slots=1, serving=1))
    sim.add_client(Mover("mover-1", plan=(puzzles.THERE,)))
    deliver_within(sim, "mover-1", "n1")
    sim.add_client(Mover("mover-2", plan=plan))
    deliver_within(sim, "mover-2", *sim.servers)
    assert links_in_use(sim) == [("mover-1", "n2")]
    sim.deliver("mover-1", "n2")
    assert [server for server in sim.servers if sim.state(server)["serving"]] == owners


def test_the_frozen_copy_is_what_lets_a_second_mover_finish():
    def carts_installed_on_n4(server):
        lab = lab_at("def start_store")
        lab._names["SlotServer"] = server
        lab.run_through("def start_store")
        lab.skip_to("copy_ms=15_000")
        lab.run_through('Kill("mover")')
        lab.store.kill("pat")  # or a new write would hide the loss
        lab.run_through('Mover("mover-2"')
        lab.store.run(800)
        assert 0 in lab.store.state("n4")["serving"]
        return dict(lab.store.state("n4")["values"][0])

    class DeletesWhenItFreezes(SlotServer):
        def on_freeze(self, src, m):
            super().on_freeze(src, m)
            self.values[m.slot] = ()

    assert "pat" in carts_installed_on_n4(SlotServer)
    assert "pat" not in carts_installed_on_n4(DeletesWhenItFreezes)


@pytest.mark.extra
def test_more_servers_help_only_without_the_hot_key():
    lab = Reader("18")
    lab.run_imports()

    def longest_queue(source, **sliders):
        lab.run(source)
        return max(length for _, length in lab.hot_key(servers=20, **sliders).points)

    source = lab.source_with("def hot_key")
    hot, split = longest_queue(source), longest_queue(source, parts=10)
    without = longest_queue(source.replace('"hot_key_fraction": 0.4', '"hot_key_fraction": 0.0'))
    assert hot > 5 * max(split, without)


def test_range_partitioning_gives_every_key_a_server():
    lab = Reader("18")
    lab.run_imports()
    lab.run(lab.source_with("ORDER_KEYS ="))
    assert [*map(lab.by_range, ("", "2026-05", "2027", "zebra"))] == ["n1", "n2", "n3", "n3"]
