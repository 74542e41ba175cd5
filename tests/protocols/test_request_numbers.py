"""A node that matches replies by number doesn't take an old reply for a new one after a restart."""

import pytest

from clusterlab import Cluster, Invoke, volatile
from clusterlab.core.node import WORLD
from clusterlab.course.lab_01_how_a_cluster_works.sale import Customers
from clusterlab.course.lab_01_how_a_cluster_works.search import Customer
from clusterlab.protocols.computing.client import JobClient
from clusterlab.protocols.load_balancing import Done, Server, Users, Visit
from clusterlab.protocols.load_balancing.users import Arrival
from clusterlab.protocols.membership import Lifeguard, Swim
from clusterlab.protocols.membership.swim import Ack, PeriodDue, Ping
from clusterlab.replay.replay import replay
from tests.protocols.bench import Bench


def arrive(bench):
    return bench.fire(Arrival())


@pytest.mark.parametrize(
    ("node", "ask"),
    [
        (Users("c", to=("s",), requests_per_s=1), arrive),
        (Users("c", to=("s",)), lambda bench: bench.receive(WORLD, Invoke(Visit()))),
        (JobClient("c", job="some words"), lambda bench: bench),
        (Customers("c", to=("s",)), arrive),
        (Customer("c", to=("s",)), arrive),
    ],
    ids=["arrival", "visit", "job", "sale", "search"],
)
def test_a_client_ignores_the_reply_to_a_request_from_before_its_restart(node, ask):
    bench = ask(Bench(node))
    (old,) = bench.node.asked.values()
    (new,) = ask(bench.restart()).node.asked.values()
    assert bench.receive("s", Done(old)).sent_to_user() == []
    assert len(bench.receive("s", Done(new)).sent_to_user()) == 1


def test_the_numbers_that_a_restart_skips_do_not_count_as_requests():
    bench = arrive(Bench(Users("c", to=("s",), requests_per_s=1, requests_max=2))).restart()
    assert "Arrival" in arrive(bench).set_timers()
    assert "Arrival" not in arrive(bench).set_timers()


@pytest.mark.parametrize("member", [Swim, Lifeguard])
def test_an_ack_from_before_a_restart_does_not_complete_a_probe(member):
    bench = Bench(member.group(2)[0])
    old = bench.fire(PeriodDue()).only(Ping)
    new = bench.restart().fire(PeriodDue()).only(Ping)
    assert bench.receive("n2", Ack(old.number, "n1")).node.asked == "n2"
    assert bench.receive("n2", Ack(new.number, "n1")).node.asked is None


@pytest.mark.parametrize(
    ("cls", "nodes"),
    [
        (Swim, lambda cls: cls.group(2)),
        (Users, lambda cls: [cls("n1", to=("s",), requests_per_s=20), Server("s")]),
    ],
)
def test_a_trace_whose_nodes_did_not_reserve_their_numbers_replays(cls, nodes):
    members = {"__annotations__": {"reserved": int}, "reserved": volatile(0)}
    cluster = Cluster(nodes(type(cls.__name__, (cls,), members)), engine="sim", seed=0)
    cluster.run(500)
    cluster.kill("n1")
    cluster.restart("n1")
    cluster.run(500)
    assert replay(cluster.trace, nodes(cls)).ok
