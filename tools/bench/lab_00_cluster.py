"""The cluster of lab 00 and its view, as a benchmark runs them in a notebook."""

import json
import threading
import time
from pathlib import Path

from clusterlab import Client, Cluster, Network, Put, Raft, watch

SPEED = 0.25
SAMPLE_S = 0.02


class Lab:
    """The simulated cluster at the end of lab 00, when a client keeps writing."""

    def __init__(self, speed: float = SPEED) -> None:
        network = Network(delay_ms=(10, 30))
        self.cluster = cluster = Cluster(Raft.group(5), speed=speed, network=network, engine="sim")
        cluster.run_until_leader()
        pace = {"every_ms": 100, "retry_ms": 200}
        cluster.add_client(Client("writer", servers=cluster.servers, workload=_write, **pace))
        self.view = watch(cluster)
        self._samples: list[tuple[float, float]] = []
        self._over = threading.Event()

    def start_sampling(self) -> Lab:
        """Record the cluster's time at each time of the wall clock, both in ms."""

        def sample() -> None:
            while not self._over.wait(SAMPLE_S):
                self._samples.append((time.time() * 1000, self.cluster.now_ms))

        threading.Thread(target=sample, daemon=True).start()
        return self

    def leave_running(self, until_ms: float) -> None:
        """Wait, without touching the cluster, until it reaches this time or stops advancing."""
        before = -1.0
        while before < self.cluster.now_ms < until_ms:
            before = self.cluster.now_ms
            time.sleep(1)

    def wait_for_figures(self) -> int:
        """Wait until the view has the figures of all events so far, and return their number."""
        count = len(self.cluster.trace)
        fields = vars(self.view)
        feed = fields.get("feed") or fields["_feed"]  # the release's name for it
        while feed.drawings.reached < count:
            time.sleep(0.1)
        return count

    def stop(self, path: str) -> int:
        """Stop, and write the samples to a file as JSON."""
        self._over.set()
        self.cluster.stop()
        self.view.close()
        return Path(path).write_text(json.dumps(self._samples), encoding="utf-8")


def _write(number: int) -> Put:
    return Put("x", number)
