"""The CPU time to save a run, as a multiple of the CPU time to simulate it."""

import tempfile
from functools import partial
from pathlib import Path

from clusterlab import Client, Cluster, MultiPaxos, Raft, Trace, mixed_workload, save_html, show
from clusterlab.core.node import Message, Node, NodeId, Timer, durable, volatile
from tools.bench.machine import BenchPlan, timed
from tools.bench.release import OURS, RELEASE, side_by_side, versions
from tools.bench.results import Section

LENGTHS = (1, 10)
"""As multiples of a lab's run."""


def measure(plan: BenchPlan) -> Section:
    """Measure this checkout and the latest release side by side."""
    section = Section("Saving a run")
    with versions(section) as paths:
        for name in RUNS:
            for length in LENGTHS[: 1 if plan.quick else None]:
                compare = partial(side_by_side, paths, costs_of_saving, name, length)
                label = f"{name} x {length}"
                count = 1 if plan.quick or length > 1 else 3
                rounds = plan.interleave("saving", count, {label: compare})[label]
                for way in rounds[0][OURS]:
                    costs = {version: [one[version][way] for one in rounds] for version in paths}
                    peer = costs.get(RELEASE, ())
                    section.add(f"{label}: {way}", "runs", costs[OURS], RELEASE, peer, "≤ 2")
    _add_large_clusters(section, plan)
    section.notes.append(
        "The run's time includes building its trace's events. Raft: 100 writes to five servers. "
        "Multi-Paxos: a client of three servers for 4 s, during which the leader crashes."
    )
    return section


def _add_large_clusters(section: Section, plan: BenchPlan) -> None:
    """Compare the cost of an event in a large cluster with that in a tenth of the cluster."""
    large = 20 if plan.quick else 500
    small = large // 10
    for rumor, case in {"a version": (Gossiper, 2000), "a table": (TableGossiper, 500)}.items():
        runs = {f"{n} nodes": partial(costs_per_event, *case, n) for n in (small, large)}
        of_small, of_large = plan.interleave("gossip", 1 if plan.quick else 3, runs).values()
        for way in of_large[0]:
            ours, peer = [one[way] for one in of_large], [one[way] for one in of_small]
            label = f"gossip of {rumor} among {large}: {way}"
            section.add(label, "µs per event", ours, f"{small} nodes", peer, "≤ 2x")
    section.notes.append(
        "Gossip: for 2 s, each node tells a random peer the latest version, or for 0.5 s, "
        "it sends a membership table with a heartbeat counter for every node."
    )


def costs_per_event(
    cls: type[Gossiper | TableGossiper], run_ms: int, node_count: int
) -> dict[str, float]:
    """The CPU time (µs) that each event of a gossip run takes to load, and to save as a page."""
    names = [f"n{number}" for number in range(1, node_count + 1)]
    nodes = [cls(name, peers=tuple(peer for peer in names if peer != name)) for name in names]
    with Cluster(nodes, engine="sim") as cluster:
        cluster.run(run_ms)
    with tempfile.TemporaryDirectory() as folder:
        path = Path(folder, "run")
        cluster.trace.save(path)
        ways = {
            "Trace.load": partial(Trace.load, path),
            "save_html": partial(save_html, cluster, path.with_suffix(".html")),
        }
        return {way: timed(call)[1] * 1e6 / len(cluster.trace) for way, call in ways.items()}


class Rumor(Message):
    """The latest version that the sender has heard of."""

    version: int


class GossipDue(Timer):
    """The timer for the next rumor."""


class Gossiper(Node):
    """A node that spreads the versions that n1 keeps creating."""

    peers: tuple[NodeId, ...]
    version: int = durable(0)

    def on_start(self) -> None:
        self.set_timer(GossipDue(), (80, 120))

    def on_gossip_due(self, t: GossipDue) -> None:
        if self.id == "n1":
            self.version += 1
        self.send(self.choose(self.peers), Rumor(self.version))
        self.set_timer(t, (80, 120))

    def on_rumor(self, src: NodeId, m: Rumor) -> None:
        self.version = max(self.version, m.version)


class Table(Message):
    """The latest heartbeat that the sender knows of each node."""

    heartbeats: dict[NodeId, int]


class TableGossiper(Node):
    """A node that spreads its whole membership table, so its messages grow with the cluster."""

    peers: tuple[NodeId, ...]
    heartbeats: dict[NodeId, int] = volatile({})

    def on_start(self) -> None:
        self.heartbeats = dict.fromkeys((self.id, *self.peers), 0)
        self.set_timer(GossipDue(), (80, 120))

    def on_gossip_due(self, t: GossipDue) -> None:
        self.heartbeats[self.id] += 1
        self.send(self.choose(self.peers), Table(self.heartbeats))
        self.set_timer(t, (80, 120))

    def on_table(self, src: NodeId, m: Table) -> None:
        for name, count in m.heartbeats.items():
            if count > self.heartbeats[name]:  # noqa: PLR1730 - write only what is newer
                self.heartbeats[name] = count


def costs_of_saving(name: str, length: int) -> dict[str, float]:
    """For each way to save a run, its CPU time divided by the run's."""
    with tempfile.TemporaryDirectory() as folder:
        path = Path(folder, "run")
        (short := RUNS[name](0.05)).save(path)  # loads the modules
        show(short).save_html(path)
        trace, run_s = timed(partial(RUNS[name], length))
        # Each way gets a run of its own, because views remember what they know about a trace.
        ways = {
            "trace.save": trace.save,
            "save_html": partial(save_html, RUNS[name](length)),
            "a view's save_html": show(RUNS[name](length)).save_html,
        }
        return {way: timed(partial(save, path))[1] / run_s for way, save in ways.items()}


def _raft(length: float) -> Trace:
    with Cluster(Raft.group(5), engine="sim") as cluster:
        for number in range(int(100 * length)):
            cluster.put(f"key{number % 10}", number)
        return _with_events(cluster.trace)


def _multi_paxos(length: float) -> Trace:
    with Cluster(MultiPaxos.group(3), engine="sim") as cluster:
        cluster.add_client(Client("c1", servers=cluster.servers, workload=mixed_workload()))
        cluster.run(2000 * length)
        cluster.kill(cluster.leader() or "n1")
        cluster.run(2000 * length)
        return _with_events(cluster.trace)


def _with_events(trace: Trace) -> Trace:
    assert trace.events  # the simulator builds them on first use
    return trace


RUNS = {"Raft": _raft, "Multi-Paxos": _multi_paxos}
