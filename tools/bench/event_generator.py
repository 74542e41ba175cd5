"""Clusters that generate events at a known rate, for measuring the view in a notebook."""

import threading
import time
from pathlib import Path

from clusterlab import Cluster, Network, Trace, draw, show, watch
from clusterlab.core.cluster import BaseCluster
from clusterlab.core.node import Message, Node, NodeId, Timer, volatile
from clusterlab.views.cluster_view import ClusterView

PACES = {100: (200, 1), 500: (40, 1), 2000: (20, 3)}
"""For five nodes, by events a second: ms between the messages of a node, and messages at once."""
LARGE_CLUSTER_PACE = {100: (2000, 1), 500: (400, 1), 2000: (100, 1)}
"""The same for fifty nodes, whose messages take two seconds."""
SAMPLE_S = 0.004


class Ping(Message):
    """A message without a purpose."""

    number: int


class SendDue(Timer):
    """The timer for the next messages."""


class ChattyNode(Node):
    """A node that sends messages to randomly chosen peers at a steady rate."""

    peers: tuple[NodeId, ...]
    every_ms: int
    words: int
    heard: int = volatile(0)

    def on_start(self) -> None:
        self.set_timer(SendDue(), (1, self.every_ms))

    def on_send_due(self, t: SendDue) -> None:
        self.set_timer(SendDue(), self.every_ms)
        for number in range(self.words):
            self.send(self.choose(self.peers), Ping(number))

    def on_ping(self, src: NodeId, m: Ping) -> None:
        """Messages are not answered."""
        self.heard += 1

    def drawing(self) -> list[draw.Figure]:
        """A log that grows with every message, so that drawing node data is measured too."""
        start = max(0, self.heard - 24)
        entries = [(1 + index // 10, "x") for index in range(start, self.heard)]
        return [draw.Log(entries, committed=self.heard - 1, start=start)]


def chatty_cluster(nodes: int, every_ms: int, words: int) -> BaseCluster:
    """A simulated cluster that makes nodes * 1000 / every_ms * (2 + 2 * words) events a second."""
    names = tuple(f"n{i}" for i in range(1, nodes + 1))
    delay = (2000, 2000) if nodes > 5 else (20, 40)
    pace = {"every_ms": every_ms, "words": words}
    nodes = [
        ChattyNode(name, peers=tuple(peer for peer in names if peer != name), **pace)
        for name in names
    ]
    return Cluster(nodes, engine="sim", network=Network(delay_ms=delay))


class WatchedCluster:
    """A cluster and its view. It samples the number of events over time."""

    def __init__(self, nodes: int, events_per_s: int) -> None:
        pace = (PACES if nodes == 5 else LARGE_CLUSTER_PACE)[events_per_s]
        self.cluster = chatty_cluster(nodes, *pace)
        self.view = watch(self.cluster, 1.0)
        self._samples: list[tuple[float, int]] = []
        self._over = threading.Event()
        threading.Thread(target=self._sample, daemon=True).start()

    def _sample(self) -> None:
        while not self._over.wait(SAMPLE_S):
            self._samples.append((time.time() * 1000, len(self.cluster.trace)))

    def stop(self, path: str) -> int:
        """Stop, and write one line for each sample: the time (ms) and the number of events."""
        self._over.set()
        self.cluster.stop()
        self.view.close()
        lines = "".join(f"{at_ms:.1f} {count}\n" for at_ms, count in self._samples)
        Path(path).write_text(lines)
        return len(self._samples)


def trace_of(events: int) -> Trace:
    """A recorded run of five nodes with about `events` events."""
    with chatty_cluster(5, *PACES[2000]) as cluster:
        cluster.run(events / 2)
        return cluster.trace


def show_timed(trace: Trace, path: str) -> ClusterView:
    """Show a trace, and write the time at which that was asked for (ms) to `path`."""
    Path(path).write_text(f"{time.time() * 1000:.1f}")
    return show(trace)
