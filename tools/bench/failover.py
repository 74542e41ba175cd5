"""Failover: how quickly a killed process exits, and how long writes are unavailable."""

import itertools
import os
import time
from collections.abc import Sequence
from functools import partial
from typing import Any

from clusterlab.protocols.raft import Raft
from tools.bench.bare_ray import load_ray
from tools.bench.commits import add_writers, live
from tools.bench.machine import BenchPlan, exit_time, version
from tools.bench.results import Section
from tools.bench.syncobj import SyncObjCluster

WRITERS = 4
EVERY_MS = 5
RETRY_MS = 50
"""How long writers wait for an answer; short, so that it hardly adds to the gap."""
TIMEOUT_MAX_S, PEERS_MAX_S = 0.3, 1.4
"""The longest election timeouts."""
QUIET_S = 4.0
"""How many seconds after a kill are searched for the gap."""


def measure(plan: BenchPlan) -> Section:
    """Kill some leaders of ours and of the peer, and some bare actors."""
    section = Section("Failover: five Raft nodes on Ray")
    if section.skip_if_missing("ray"):
        return section
    from clusterlab.live import connect

    kills, rounds = (2, 1) if plan.quick else (4, 2)
    runs: dict[str, Any] = {"ours": partial(ours, kills), "Ray": partial(bare_kill_times_ms, kills)}
    if not section.skip_if_missing("pysyncobj", label="the peer"):
        runs["pysyncobj"] = partial(pysyncobj, kills)
    plan.on_progress("failover: starting Ray")
    connect()
    found = plan.interleave(f"failover, {kills} kills", rounds, runs)
    our_results, bare, peer_results = (
        [*itertools.chain(*found.get(system, ()))] for system in ("ours", "Ray", "pysyncobj")
    )
    name = f"Ray {version('ray')}: ray.kill of an empty actor"
    section.add("kill() until the process exits", "ms", [ms for ms, _ in our_results], name, bare)
    name = f"pysyncobj {version('pysyncobj')}, 3 servers"
    section.add("no write acknowledged", "s", [gap for _, gap in our_results], name, peer_results)
    timeouts = (
        [gap / TIMEOUT_MAX_S for _, gap in our_results],
        name,
        [gap / PEERS_MAX_S for gap in peer_results],
    )
    section.add("  in election timeouts (the longest)", "", *timeouts)
    section.notes += [
        f"{kills * rounds} kills each. Election timeouts: 150 to 300 ms (pysyncobj: 400 to 1,400).",
        f"Ours: {WRITERS} clients write every {EVERY_MS} ms, and retry after {RETRY_MS} ms;",
        f"pysyncobj: a write every {EVERY_MS} ms, sent to a surviving server.",
    ]
    return section


def ours(kills: int) -> list[tuple[float, float]]:
    """For each kill: the time until the process is dead (ms), and the gap without writes (s)."""
    found = []
    with live(Raft.group(5)) as cluster:
        add_writers(cluster, WRITERS, retry_ms=RETRY_MS, every_ms=EVERY_MS)
        for _ in range(kills):
            cluster.run(1000)
            leader = cluster.run_until_leader()
            exited = exit_time(cluster.pid(leader))
            killed_ms, killed = cluster.now_ms, time.monotonic()
            cluster.kill(leader)
            died_ms = (exited.result() - killed) * 1000
            cluster.run_until_leader()
            cluster.run(QUIET_S * 1000 / 2)
            acks = [(op.returned_ms or 0.0) / 1000 for op in cluster.history.ok()]
            found.append((died_ms, gap_after(acks, killed_ms / 1000)))
            cluster.restart(leader)
    return found


def bare_kill_times_ms(kills: int) -> list[float]:
    """The times (ms) from `ray.kill` to the exit of an empty actor."""
    ray = load_ray()

    class Empty:
        def pid(self) -> int:
            return os.getpid()

    took = []
    for _ in range(kills):
        actor = ray.remote(num_cpus=0)(Empty).remote()
        exited = exit_time(ray.get(actor.pid.remote()))
        killed = time.monotonic()
        ray.kill(actor)
        took.append((exited.result() - killed) * 1000)
    return took


def pysyncobj(kills: int) -> list[float]:
    """For each kill, the gap (s) without acknowledged writes at a survivor."""
    gaps = []
    with SyncObjCluster() as cluster:
        for _ in range(kills):
            leader = cluster.wait_until_ready()
            survivor = next(server for name, server in cluster.servers.items() if name != leader)
            survivor.pace(EVERY_MS)
            time.sleep(1)
            killed = time.monotonic()
            cluster.kill(leader)
            time.sleep(QUIET_S)
            gaps.append(gap_after(survivor.acknowledged(), killed))
            cluster.start(leader)
    return gaps


def gap_after(acks_s: Sequence[float], killed_s: float) -> float:
    """The longest time between two acknowledgements that ends after `killed_s`.

    It is QUIET_S if none came by then: the servers may vote that long without a result.

    >>> gap_after([1.0, 1.1, 1.2, 1.9, 2.0], killed_s=1.15)
    0.7
    """
    times = sorted(acks_s)
    gaps = [b - a for a, b in itertools.pairwise(times) if killed_s < b < killed_s + QUIET_S]
    return round(max(gaps, default=QUIET_S), 6)
