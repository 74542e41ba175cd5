"""No label is covered in the clusters that the labs show, at four different widths."""

from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from clusterlab import Client, Cluster, Network, Node, Raft
from clusterlab.protocols.crdt.counters import Add, GrowOnlyCounter
from clusterlab.protocols.load_balancing import Users, behind_balancer
from clusterlab.protocols.membership import Swim
from clusterlab.protocols.multi_paxos import MultiPaxos
from clusterlab.protocols.paxos import paxos_cluster
from clusterlab.protocols.primary_backup import PrimaryBackup, Witnessed
from clusterlab.protocols.replication import Asynchronous
from clusterlab.views.arrangements import LayoutName
from clusterlab.views.page import replay_message

pytestmark = pytest.mark.browser

WIDTHS = (450, 700, 968, 1400)
OVERLAPS_SCRIPT = (Path(__file__).parent / "overlaps.js").read_text(encoding="utf-8")
REGIONS = {"west": ["n1", "n2"], "east": ["n3", "n4"]}
SITES = {"east": ["n1", "n2"], "west": ["n3", "n4"], "north": ["n5"]}


def run(nodes: list[Node], *clients: Node, isolated: tuple[str, ...] = (), ms: float = 700) -> Any:
    """The trace of a cluster; after half of the time, the nodes in `isolated` are separated."""
    cluster = Cluster(nodes, engine="sim", network=Network(delay_ms=(10, 30)))
    for client in clients:
        cluster.add_client(client)
    cluster.run(ms)
    if isolated:
        everybody = (*cluster.servers, *(name for name in cluster.clients if name != "free"))
        cluster.partition(list(isolated), [name for name in everybody if name not in isolated])
        cluster.run(ms)
    return cluster.trace


def office(name: str, *servers: str) -> Node:
    return Client(name, servers=servers, every_ms=60, retry_ms=150)


def views() -> Iterator[tuple[str, Any, LayoutName]]:
    """Yield the name, the trace and the layout of each view."""
    five = ("n1", "n2", "n3", "n4", "n5")
    yield "a ring", run(Raft.group(5), office("writer", *five)), "auto"
    yield "a ring that is cut", run(Raft.group(5), office("free", *five), isolated=five[:2]), "auto"
    yield "three regions", run(MultiPaxos.group(5), office("shop", *five)), SITES
    for nodes in (PrimaryBackup.pair(), Witnessed.with_witness()):
        offices = office("west", "n1"), office("east", "n2")
        yield (
            f"{len(nodes)} nodes that are cut",
            run(nodes, *offices, isolated=("n1", "west")),
            "auto",
        )
    managed = Asynchronous.group(3, lag_ms=20, manager_options={"failure_timeout_ms": 300})
    yield "a manager", run(managed, office("shop", *five[:3])), "auto"
    balanced = behind_balancer(servers=5, service_ms=(20, 60))
    yield "a balancer", run(balanced, Users("users", to=("lb",))), "auto"
    yield "proposers, acceptors and a learner", run(paxos_cluster(2, 3, 1), ms=50), "auto"
    yield "fifty", run(Swim.group(50), ms=300), "auto"
    likes = {"workload": lambda _: Add(1), "every_ms": 30}
    fans = [Client(name, servers=tuple(near), **likes) for name, near in REGIONS.items()]
    yield "two regions", run(GrowOnlyCounter.group(4), *fans, isolated=("n1", "n2")), REGIONS


def test_nothing_overlaps_a_label(show_page: Any) -> None:
    screen = None
    found = {}
    for name, trace, layout in views():
        screen = screen or show_page(trace)
        screen.page.evaluate(OVERLAPS_SCRIPT)
        screen.send_to_page({**replay_message(trace, layout=layout), "start": "end", "to": None})
        for width in WIDTHS:
            screen.page.set_viewport_size({"width": width, "height": 900})
            screen.wait(60)
            words, covered = screen.page.evaluate("window.covered()")
            assert words >= min(len(trace.meta["servers"]), 20), "in a crowd some are left out"
            if covered:
                found[f"{name}, {width} px"] = covered
    assert not found
