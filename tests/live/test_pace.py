"""Holding a live cluster's clock, with processes that are paused, killed or slow."""

import os
import signal
import threading
import time
from pathlib import Path

import pytest

from clusterlab import Message, Network
from clusterlab.core.cluster import control_of
from clusterlab.core.errors import ScenarioError
from clusterlab.core.rewinding import rewind_to_event
from clusterlab.live import LiveCluster
from clusterlab.live.clocks import RUNNING, ClusterClock, set_shared_clock
from clusterlab.replay.replay import replay
from tests.live.nodes import Add, Counter, counters


class Block(Message):
    until_exists: str


class Blocking(Counter):
    def on_invoke(self, src, m):
        if not isinstance(m.operation, Block):
            return super().on_invoke(src, m)
        while not Path(m.operation.until_exists).exists():
            time.sleep(0.01)
        return None


def test_processes_that_share_a_clock_see_it_held_and_released(tmp_path):
    clock = ClusterClock.shared(tmp_path)
    set_shared_clock(tmp_path, 12.5, 0.0, 1.0)
    assert (clock.is_held, clock.now_ms()) == (True, 12.5)
    set_shared_clock(tmp_path, RUNNING, time.monotonic() - 10, 2.0)
    assert (clock.is_held, clock.speed) == (False, 2.0)
    assert clock.now_ms() >= 20_000


def advance(cluster, ms):
    end_ms = cluster.now_ms + ms
    while (due_ms := control_of(cluster).pacer.next_due_ms()) < end_ms:
        control_of(cluster).pacer.move_to(due_ms)
    control_of(cluster).pacer.move_to(end_ms)


@pytest.mark.long
@pytest.mark.ray
def test_a_held_clock_moves_although_processes_are_paused_killed_or_busy(tmp_path):
    names = ("n1", "n2", "n3", "n4")
    nodes = [Blocking(name, members=names) for name in names]
    with LiveCluster(nodes, progress=lambda _: None) as cluster:
        assert all(map(cluster.status, names)), "a node has a status as soon as it has started"
        cluster.pause("n2")
        control_of(cluster).pacer.hold()
        os.kill(cluster.pid("n3"), signal.SIGKILL)
        cluster.submit("n4", Block(str(tmp_path / "go")))
        beats = cluster.state("n1")["beats"]
        advance(cluster, 200)
        assert cluster.state("n1")["beats"] >= beats + 4

        held_ms = cluster.now_ms
        (tmp_path / "go").touch()
        cluster.resume("n2")
        cluster.run_until(lambda: cluster.health("n3") == "dead")
        cluster.restart("n3")
        assert cluster.status("n3")
        assert max(e.at_ms for e in cluster.trace.of("fire", "start")) <= held_ms == cluster.now_ms
        control_of(cluster).pacer.release()
        cluster.run_until(lambda: cluster.state("n3")["beats"] > 0)


@pytest.mark.long
@pytest.mark.ray
def test_an_operation_waits_in_cluster_time_and_some_moments_cannot_be_resumed():
    network = Network(delay_ms=(5, 5))
    with LiveCluster(counters(), network=network, speed=100, progress=lambda _: None) as cluster:
        control_of(cluster).pacer.hold()
        results, start = [], len(cluster.trace)
        cell = threading.Thread(target=lambda: results.append(cluster.invoke("n1", Add(2), 100)))
        cell.start()
        cluster.run_until(lambda: cluster.trace.of("invoke"))
        cell.join(0.7)  # much longer than the limit would be if the clock ran

        def go_back(count):
            rewind_to_event(control_of(cluster), count, 0)

        with pytest.raises(ScenarioError, match="waiting for the result of Add"):
            go_back(start)
        control_of(cluster).pacer.hold()
        advance(cluster, 20)
        cell.join()
        assert results == [2]

        cluster.pause("n2")
        with pytest.raises(ScenarioError, match="at which n2 was paused"):
            go_back(len(cluster.trace))
        go_back(start)
        advance(cluster, 50)
        assert [cluster.state(node)["log"] for node in cluster.servers] == [(), (), ()]
        assert replay(cluster.trace, cluster.trace.nodes).ok
