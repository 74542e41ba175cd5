"""The graphs agree with vector clocks, with the messages that arrive, and with the texts."""

from itertools import permutations
from random import Random

import networkx as nx
import pytest

from clusterlab import Cluster, Message, Network, Node, Put, Raft, Timer, Trace
from clusterlab.core.errors import TraceError
from clusterlab.exports import happens_before, reachability
from clusterlab.protocols.clocks import VectorStore
from clusterlab.views.paths import hops_of
from tools.labs.notebooks import critical_path_example

NAMES = ("n1", "n2", "n3")


def inject_fault(cluster, random):
    a, b, c = random.sample(NAMES, 3)
    random.choice(
        [
            lambda: cluster.partition([a], [b, c]),
            lambda: cluster.isolate(a),
            lambda: cluster.link(a, b, block=True),
            lambda: cluster.link(a, b, loss=1),
            lambda: cluster.link(a, b),
            lambda: cluster.kill(a),
            cluster.heal,
            cluster.recover,
        ]
    )()


@pytest.mark.long
@pytest.mark.parametrize("seed", range(3))
def test_paths_agree_with_the_nodes_own_vector_clocks(seed):
    network = Network(loss=0.2, duplicate=0.3, reorder=0.3)
    cluster = Cluster(VectorStore.group(3), engine="sim", seed=seed, network=network)
    random, clocks = Random(seed), {}
    for value in range(25):
        inject_fault(cluster, random)
        cluster.restart(node := random.choice(NAMES))
        cluster.invoke(node, Put("x", value))
        clocks[cluster.history.ok()[-1].invoke_seq] = dict(cluster.state(node)["counts"])
        cluster.run(random.uniform(1, 30))
    trace = Trace.parse(cluster.trace.lines())
    graph = happens_before(trace)
    for first, second in permutations(clocks, 2):
        is_before = all(clocks[first][node] <= clocks[second][node] for node in NAMES)
        assert nx.has_path(graph, first, second) == is_before
    for seq in range(0, len(trace), 5):
        assert nx.ancestors(graph, seq) == {event.seq for event in trace.causes(seq)}
    assert max(degree for _, degree in graph.in_degree) == 2


class Ping(Message):
    pass


class Tick(Timer):
    pass


class Pinger(Node):
    def on_start(self):
        self.set_timer(Tick(), 20)

    def on_tick(self, t):
        self.broadcast(Ping(), [name for name in NAMES if name != self.id])
        self.set_timer(Tick(), 20)

    def on_ping(self, src, m):
        pass


def delivering_links(cluster):
    """Wait for the fate of a new message on each link between running nodes."""
    since_ms, arrived = cluster.now_ms, {}
    running = [node for node in NAMES if cluster.health(node) == "up"]

    def is_known():
        trace = cluster.trace
        for event in trace.of("deliver", "drop"):
            if event.at_ms > since_ms and trace[event.cause].at_ms > since_ms:
                arrived[event.data["src"], event.node] = event.kind == "deliver"
        return arrived.keys() >= {*permutations(running, 2)}

    cluster.run(50)
    cluster.run_until(is_known)
    return {link for link in arrived if arrived[link]}


@pytest.mark.parametrize(
    "engine", ["sim", pytest.param("live", marks=[pytest.mark.ray, pytest.mark.extra])]
)
def test_edges_are_the_links_that_deliver_messages(engine):
    random, seen = Random(1), {}
    with Cluster([Pinger(name) for name in NAMES], engine=engine) as cluster:
        for _ in range(40):
            inject_fault(cluster, random)
            links = seen[cluster.now_ms - 1] = delivering_links(cluster)
            assert {*reachability(cluster.trace).edges} == links
    assert len({*map(frozenset, seen.values())}) > 5
    assert {at_ms: {*reachability(cluster.trace, at_ms).edges} for at_ms in seen} == seen


def test_a_client_appears_once_it_has_started_and_a_paused_node_keeps_its_edges():
    cluster = Cluster(Raft.group(3), engine="sim")
    cluster.run(500)
    cluster.put("x", 1)
    cluster.partition(["n1"], ["n2", "n3"])
    cluster.pause("n1")
    assert tuple(reachability(cluster.trace, 100, clients=True)) == NAMES
    graph = reachability(cluster.trace, clients=True)
    assert (list(graph["n1"]), graph.nodes["n1"]) == (["c1"], {"health": "paused"})


def test_bad_input_is_explained():
    cluster = Cluster(Raft.group(3), engine="sim", record=False)
    with pytest.raises(TraceError, match="record=False"):
        happens_before(cluster.trace)
    for function in (happens_before, reachability):
        with pytest.raises(TraceError, match=r"\(cluster.trace\)"):
            function(cluster)


def test_only_a_delay_on_the_critical_path_slows_down_the_write_in_the_manual():
    latencies = []
    for near_ms, far_ms in ((10, 40), (10, 80), (20, 80)):
        code = critical_path_example().partition("\nshow(")[0]
        run = {}
        exec(code.replace("10), (far, 40", f"{near_ms}), (far, {far_ms}"), run)  # noqa: S102
        hops = [hop for hop in hops_of(run["raft"].trace, run["path"]) if hop["name"] != "wait"]
        assert [hop["to"][0] for hop in hops] == [run["leader"], run["near"], run["leader"], "c1"]
        latencies.append(round(run["write"].latency_ms))
        assert sum(hop["to"][1] - hop["from"][1] for hop in hops) == pytest.approx(latencies[-1])
    assert latencies == [36, 36, 56]


def test_a_connected_network_keeps_no_leader_if_no_server_reaches_all_the_others():
    square = Cluster(Raft.group(4), engine="sim")
    square.run(1000)
    for a, b in ("n1", "n3"), ("n3", "n1"), ("n2", "n4"), ("n4", "n2"):
        square.link(a, b, block=True)
    square.finish(4000)
    assert nx.is_strongly_connected(reachability(square.trace, at_ms=2000))
    assert len([*square.trace.notes("leader")]) > 5
