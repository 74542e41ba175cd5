"""Each run of lab 35 comes out differently without the rule by which the text explains it."""

import json

import pytest

from clusterlab import explore
from clusterlab.course.lab_35_disaster_recovery import backups, drills, puzzles
from clusterlab.design import AppServers, Backups, Database, Design
from clusterlab.interviews.challenges.challenge import find_challenge
from clusterlab.protocols.failover.manager import FailoverManager
from clusterlab.protocols.services.archiver import Archiver
from clusterlab.protocols.services.operations import Append
from tests.labs.one_page import page35
from tests.labs.test_one_page import markdown_of
from tools.labs.notebooks import path_of

CHALLENGE = find_challenge("disasters")


def cell_with(text):
    cells = json.loads(path_of("solutions", "35").read_text(encoding="utf-8"))["cells"]
    return next(code for cell in cells if text in (code := "".join(cell["source"])))


def run_cell(text, until, **names):
    exec("from clusterlab.design import *\n" + cell_with(text).partition(until)[0], names)  # noqa: S102
    return names


def shop():
    return run_cell("shop = Design(", "outage =")["shop"]


def damage(design, disaster):
    review = CHALLENGE.review_of(design)
    return review.answer(next(run for run in review.follow_ups if run.name == disaster))


def story(design, disaster):
    return damage(design, disaster).headline


def test_the_power_cut_closes_the_shop_only_because_raft_needs_a_majority(monkeypatch):
    closed = damage(shop(), "zone us/a")
    assert closed.card.availability == 0
    assert "closes, because Raft has only 2 of 5 votes" in closed.headline
    monkeypatch.setattr("clusterlab.protocols.raft.server.majority", lambda _: 2)
    assert damage(shop(), "zone us/a").card.availability > 0.5


def test_a_remote_replica_that_no_order_waits_for_loses_the_last_sales():
    database = Database(replicas=3, replication="raft", zones=["us/a", "us/b", "eu/a"])
    design = Design(shop().parts[0], AppServers(3, zones=["us/a", "us/b", "us/c"]), database)
    assert "hadn't yet reached the replica in eu/a" in story(design, "region us")
    assert "but an order takes up to" in story(design, "zone us/b")


def test_the_puzzle_announces_each_way_to_lose():
    game = puzzles.outrun_the_deletion()
    assert [timer["type"] for timer in game.position()["timers"]] == ["LeaderSilent"]
    for server, setback in (("n1", "n1 answered first"), ("n2", "without Bob's ticket")):
        game.fire("m", "LeaderSilent")
        game.deliver("m", server, "Close")
        game.deliver(server, "m", "LogEnd")
        game.deliver("m", server, "Lead")
        assert setback in game.outcome
        game.reset()
    game.deliver("n1", "n2")
    game.deliver("n1", "n2")
    assert "The deletion has reached n2" in game.outcome


def test_the_puzzle_labels_each_server_with_its_tickets():
    game = puzzles.outrun_the_deletion()
    for label in ("1 ticket", "2 tickets"):
        assert [game._sim.status(n)["label"] for n in ("n1", "n2")] == ["0 tickets", label]
        game.deliver("n1", "n2")


def test_a_backup_survives_the_deletion_only_because_it_erases_nothing(monkeypatch):
    design = Design(*shop().parts[:2], Database(), Backups())
    assert "the backup in us/a still has all" in story(design, "the deletion")

    def store(self, position, response, _store=Archiver.store):
        _store(self, position, response)
        log = self.archive[0]
        end = max(
            (at for at, c in enumerate(log) if not isinstance(c.operation, Append)), default=0
        )
        self.archive[0] = (log[end],) * end + log[end:]

    monkeypatch.setattr(Archiver, "store", store)
    assert "tickets are lost" in story(design, "the deletion")


@pytest.mark.long
def test_sync_survives_in_two_zones_only_because_its_manager_is_elsewhere(monkeypatch):
    apps = shop().replace("app", machines=4).parts[:2]
    design = Design(*apps, Database(replicas=2, replication="sync"))
    assert "recovers" in story(design, "zone us/a")
    monkeypatch.setattr(FailoverManager, "close_epoch", lambda _: None)  # as if it had crashed
    assert "only 0% of the orders succeed" in story(design, "zone us/a")


@pytest.mark.parametrize("stops_the_writes", [False, True])
def test_a_position_satisfies_everyone_only_if_the_writes_stop_after_the_deletion(stops_the_writes):
    steps = "".join(backups.STORY.partition("delete")[:2]) if stops_the_writes else backups.STORY
    accident, replay = backups.record_accident(steps), cell_with("stop_before = ")
    works = []
    for position in range(12):
        names = {"accident": accident, "stop_before": position, "print": lambda *_, **__: None}
        exec(replay.partition("\n")[2], names)  # noqa: S102
        works.append(not accident.problems(names["seats"]))
    assert any(works) == stops_the_writes


def test_the_plans_lose_tickets_and_pause_as_the_text_says():
    table = drills.region_drill(run_cell("plans = {", "results =")["plans"])

    def row(name):
        return [*table.rows[name].values()]

    assert row("us fails, RPO: data lost (s)") == [0.5, 0.5, 0]
    assert row("eu fails, RPO: data lost (s)") == [0, 0.5, 0]
    assert row("latency in us (ms)") == pytest.approx([1, 1, 81], abs=1)
    for failed, other in (("us", "eu"), ("eu", "us")):
        _, active, synchronous = row(f"{failed} fails, RTO: pause in {other} (s)")
        assert active == 0.1, "an office waits this long between two orders anyway"
        assert synchronous > 1


def test_the_switchover_is_safe_as_written_and_needs_both_of_its_rules():
    assert page35.PAGE in markdown_of("35")
    assert explore(page35.model(), progress=False).ok
    for variant in (page35.KeepsSelling, page35.DoesNotWait):
        assert "NoLostTicket" in str(explore(page35.model(variant), progress=False).violation)
