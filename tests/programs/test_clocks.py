"""Setting a node's clock moves its wall clock, but not its monotonic clocks or its timeouts."""

import asyncio
import datetime as dt
import queue
import select
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from itertools import pairwise

import pytest

from clusterlab.core.cluster import control_of
from clusterlab.core.trace import Trace
from clusterlab.replay.replay import replay
from clusterlab.replay.steps import recorded_steps
from clusterlab.sim.simulation import simulation_around
from clusterlab.sim.snapshots import world_from
from tests.programs.harness import Nodes, expose
from tests.programs.scenarios import outcome, udp

START_S = dt.datetime(2026, 1, 1, tzinfo=dt.UTC).timestamp()


ZERO = {}
"""The monotonic time of this process's first reading, which the later ones count from."""


def since_first_reading(seconds):
    return round(seconds - ZERO.setdefault("s", seconds))


async def loop_time():
    return asyncio.get_running_loop().time()


def read_clocks():
    """Return the distinct readings of the wall clocks and of the monotonic ones, in seconds."""
    wall = [time.time(), time.clock_gettime(time.CLOCK_REALTIME), dt.datetime.now().timestamp()]  # noqa: DTZ005
    monotonic = [time.monotonic(), time.perf_counter(), time.clock_gettime(time.CLOCK_MONOTONIC)]
    monotonic.append(asyncio.run(loop_time()))
    return {round(each - START_S) for each in wall}, {*map(since_first_reading, monotonic)}


def test_clocks_under_jumps_drift_pauses_and_restarts():
    nodes = Nodes(__name__)
    cluster = nodes.cluster

    def after_ten_seconds():
        cluster.run(10_000)
        if cluster.health("n1") == "paused":
            cluster.resume("n1")
        return nodes.call("n1", read_clocks)

    assert nodes.call("n1", read_clocks) == ({0}, {0})
    assert after_ten_seconds() == ({10}, {10})
    cluster.skew("n1", offset_ms=60_000)
    assert after_ten_seconds() == ({80}, {20})
    cluster.skew("n1", offset_ms=-5_000)
    assert after_ten_seconds() == ({25}, {30})
    cluster.skew("n1", rate=2)
    assert after_ten_seconds() == ({50}, {50})
    cluster.skew("n1")
    cluster.pause("n1")
    assert after_ten_seconds() == ({50}, {60})
    nodes.crash_and_restart("n1")
    assert after_ten_seconds() == ({60}, {0})


def read_monotonic():
    return round(time.monotonic())


def test_each_boot_of_each_node_has_its_own_monotonic_zero():
    def readings(seed):
        nodes = Nodes(__name__, seed=seed)
        first = [nodes.call(name, read_monotonic) for name in ("n1", "n2")]
        nodes.crash_and_restart("n1")
        return [*first, nodes.call("n1", read_monotonic)]

    assert readings(0) == readings(0)
    assert min(b - a for a, b in pairwise(sorted(readings(0) + readings(1)))) > 10


def receive():
    with udp() as s:
        s.settimeout(10)
        outcome(s.recv, 1)


def take_a_held_lock():
    lock = threading.Lock()
    with lock:
        lock.acquire(timeout=10)


def take_from_a_queue():
    with pytest.raises(queue.Empty):
        queue.SimpleQueue().get(timeout=10)


WAITS = {
    "sleep": lambda: time.sleep(10),
    "asyncio": lambda: asyncio.run(asyncio.sleep(10)),
    "select": lambda: select.select([], [], [], 10),
    "socket": receive,
    "event": lambda: threading.Event().wait(10),
    "lock": take_a_held_lock,
    "queue": take_from_a_queue,
    "job": lambda: ThreadPoolExecutor().submit(time.sleep, 10).result(),
}


def wait(name):
    WAITS[name]()
    return True


@pytest.mark.parametrize("name", WAITS)
def test_a_jump_neither_shortens_nor_lengthens_a_wait(name):
    nodes = Nodes(__name__)
    for offset_ms in (60_000, -60_000):
        start_ms = nodes.cluster.now_ms
        nodes.start("n1", wait, name)
        nodes.cluster.run(3_000)
        nodes.cluster.skew("n1", offset_ms=offset_ms)
        nodes.start("n2", poke)  # an input makes the program look at its deadline
        nodes.wait_for("n1")
        assert round((nodes.cluster.now_ms - start_ms) / 1000) == 10


def poke():
    with udp() as s:
        s.sendto(b"", ("n1", 9))


def tick():
    while True:
        expose(seconds=since_first_reading(time.monotonic()))
        time.sleep(1)


def test_runs_that_differ_only_in_their_jumps_are_told_apart():
    """In both runs, the wall clock reads the same at every input."""
    seen = []
    for jump_ms in (0, 5_000):
        nodes = Nodes(__name__)
        nodes.call("n1", read_clocks)
        nodes.cluster.skew("n1", offset_ms=jump_ms)
        nodes.cluster.run(5_000 - jump_ms)
        seen.append(
            (nodes, nodes.call("n1", read_clocks))
        )  # a run's steps are cached while it lives
    assert [clocks for _, clocks in seen] == [({5}, {5}), ({5}, {0})]


def test_replays_and_snapshots_know_about_the_jumps(tmp_path):
    nodes = Nodes(__name__)
    cluster = nodes.cluster
    nodes.start("n1", tick)
    for offset_ms in (60_000, 30_000):
        cluster.skew("n1", offset_ms=offset_ms)
        cluster.run(2_200)
    cluster.trace.save(tmp_path / "trace.jsonl")
    result = replay(Trace.load(tmp_path / "trace.jsonl"), cluster.trace.nodes)
    assert (result.ok, result.nodes["n1"].exposed) == (True, {"seconds": 4})
    steps = recorded_steps(cluster.trace, cluster.trace.nodes)
    last = [step for step in steps if step.node == "n1"][-1]
    assert last.after.exposed == last.run().node.exposed == {"seconds": 4}
    resumed = simulation_around(world_from(control_of(cluster).snapshot()))
    resumed.run(1_000)
    assert resumed.state("n1")["exposed"] == {"seconds": 5}
