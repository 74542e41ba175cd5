"""A write is reported as lost only if it is, whenever the check runs."""

from typing import Any

import pytest

from clusterlab import Buy, Client, Cluster, Network, Raft, counting_writes, durable, lost_writes
from clusterlab.core.errors import LimitReached, ScenarioError
from clusterlab.core.node import Node, NodeId
from clusterlab.course.shop import count_tickets
from clusterlab.experiments.raft.failover import check_no_lost_writes
from clusterlab.histories.durability import missing_from_log
from clusterlab.protocols.client import Reply, Request
from clusterlab.protocols.replication import Asynchronous
from clusterlab.protocols.ticket_shop import BoxOffice, TicketServer
from clusterlab.sim import Simulation
from clusterlab.views.damage import damage_in


class AdvancingSimulation(Simulation):
    """A simulation in which time passes whenever its state is read, as in a live cluster."""

    def state(self, node: NodeId) -> dict[str, Any]:
        """The state of a node; afterwards 300 ms pass."""
        seen = super().state(node)
        self.run(300)
        return seen


def test_a_healthy_store_has_no_lost_writes() -> None:
    cluster = AdvancingSimulation(Raft.group(3))
    cluster.add_client(Client("c", servers=cluster.servers, workload=counting_writes(), every_ms=5))
    cluster.run(1_000)
    assert lost_writes(cluster) == []
    check = check_no_lost_writes(cluster)
    assert check.ok, check.explanation


class Leaderless(Node):
    data: dict[str, Any] = durable({})

    def on_request(self, src: NodeId, m: Any) -> None:
        self.data[m.operation.key] = m.operation.value
        self.send(src, Reply(m.serial, None))

    def status(self) -> dict[str, Any]:
        return {"role": "replica"}


class AnonymousLog(Node):
    log: tuple[Any, ...] = durable(())

    def on_request(self, src: NodeId, m: Request) -> None:
        self.log += ((1, m.operation),)
        self.send(src, Reply(m.serial, None))

    def status(self) -> dict[str, Any]:
        return {"role": "leader"}


def test_a_store_whose_writes_cannot_be_found_is_refused() -> None:
    leaderless, anonymous = (
        Cluster([kind("n1")], engine="sim") for kind in (Leaderless, AnonymousLog)
    )
    leaderless.put("x", 1)
    anonymous.put("x", 1)
    for certain in (False, True):
        with pytest.raises(ScenarioError, match="field named `log`"):
            lost_writes(leaderless, certain=certain)
    with pytest.raises(LimitReached, match="none becomes the leader"):
        leaderless.run_until_leader()
    with pytest.raises(ScenarioError, match="which client"):
        lost_writes(anonymous)
    assert lost_writes(anonymous, certain=True) == []


def shop_with(nodes: list[Node]) -> Simulation:
    shop = Simulation(nodes, network=Network(delay_ms=(10, 30)))
    shop.run_until_leader()
    shop.add_client(BoxOffice("office", servers=[n for n in shop.servers if n != "m"]))
    shop.run(600)
    return shop


def test_a_deposed_leaders_log_is_not_evidence_of_a_loss() -> None:
    shop = shop_with([*Raft.group(5)])
    old = shop.run_until_leader()
    follower, *others = (node for node in shop.servers if node != old)
    shop.partition([old, follower], others)
    shop.run(1500)
    shop.kill(shop.run_until_leader())
    assert shop.leader() == old
    assert missing_from_log(shop.state(old)["log"], shop.history)
    assert lost_writes(shop) == lost_writes(shop, certain=True) == count_tickets(shop).lost == []
    assert "lacks" not in repr(count_tickets(shop))


def test_tickets_count_as_lost_at_the_moment_when_the_view_counts_them() -> None:
    shop = shop_with([*Asynchronous.group(2, lag_ms=400)])
    shop.isolate("n1")
    shop.run(1200)
    doomed = lost_writes(shop)
    assert doomed
    assert f"newest leader lacks: {len(doomed)} " in repr(count_tickets(shop))
    assert count_tickets(shop).lost == lost_writes(shop, certain=True) == []
    shop.heal()
    shop.run(800)
    shown = sum(mark.amount for mark in damage_in(shop.trace) if mark.kind == "lost")
    assert len(count_tickets(shop).lost or ()) == len(lost_writes(shop, certain=True)) == shown > 0


def test_a_seat_with_three_tickets_counts_once() -> None:
    shops = Simulation(TicketServer.group(3))
    for server in shops.servers:
        shops.add_client(Client(f"to {server}", servers=[server]))
        shops.invoke(f"to {server}", Buy(7, server))
    assert [mark.amount for mark in damage_in(shops.trace)] == [1]
    assert len(count_tickets(shops).sold_twice) == 1
