"""A card gives no result for a fault that was undone too early, or for a repeated order."""

from functools import partial

import pytest

from clusterlab import Buy, Cluster, Get, Put
from clusterlab.cluster import ENGINE_VARIABLE
from clusterlab.exercises.catalog import questions
from clusterlab.experiments.question import OtherRun
from clusterlab.protocols.client import RoundRobinClient
from clusterlab.protocols.ticket_shop import TicketServer
from tools.labs.reader import Reader


@pytest.fixture(autouse=True)
def _simulated(monkeypatch):
    monkeypatch.setenv(ENGINE_VARIABLE, "sim")


def open_lab(number, *cells):
    """Run a lab's imports, and then the cell that contains each of these texts."""
    lab = Reader(number)
    lab.run_imports()
    for text in cells:
        lab.run(lab.source_with(text))
    return lab


def assert_usual_result(name, cluster):
    question = questions(name[:2])[name]
    assert question.seen.measure(cluster) == question.answer


def assert_other_run(name, cluster, reason):
    with pytest.raises(OtherRun, match=reason):
        questions(name[:2])[name].seen.measure(cluster)


@pytest.mark.parametrize(
    ("name", "setup", "variable", "hits_leader"),
    [
        ("10/replica-crash", ["def start("], "sync_store", False),
        ("17/lagging-follower", [], "store", False),
    ],
)
def test_a_crash_counts_only_if_it_lasts(name, setup, variable, hits_leader):
    def after_crash(down_ms):
        cluster = getattr(open_lab(name[:2], *setup, f"watch({variable})"), variable)
        leader = cluster.run_until_leader()
        node = leader if hits_leader else "n2" if leader == "n3" else "n3"
        cluster.kill(node)
        cluster.run(down_ms)
        cluster.restart(node)
        cluster.finish(1500)
        return cluster

    assert_other_run(name, after_crash(80), "was restarted")
    assert_usual_result(name, after_crash(3000))


def test_a_menu_that_arrived_after_healing_is_no_fresh_read():
    lab = open_lab("11", "watch(canteen)")
    with lab.canteen as canteen:
        canteen.partition(["n1", "n2", "n3"], ["n4", "n5"])
        canteen.heal()
        lab.request(canteen, "east", "n4", Put("menu", "fish"))
        lab.request(canteen, "west", "n1", Get("menu"))
        assert_other_run("11/sloppy", canteen, "repaired too early")
        lab.run(lab.source_with('"11/sloppy", canteen'))
        assert_other_run("11/sloppy", canteen, "written before")


def test_ordering_the_same_seat_again_is_another_experiment():
    shops = Cluster(TicketServer.group(3), engine="sim")
    shops.add_client(RoundRobinClient("leader", servers=shops.servers))
    for check in (assert_usual_result, partial(assert_other_run, reason="ordered before")):
        for customer in ("Ada", "Bob"):
            shops.invoke("leader", Buy(7, customer))
        check("01/three-shops", shops)
