"""The program that `machines.py` runs on its first machine, with clusters on all machines.

An output line that begins with `>` is a request to `machines.py`, which replies with one line.
"""

import os
import statistics
import sys
import tempfile
import time
from collections.abc import Callable, Iterable
from contextlib import chdir
from importlib import import_module
from pathlib import Path
from random import Random

from clusterlab import Cluster, Faults, Model, Raft, always, fuzz_model
from clusterlab.core.cluster import BaseCluster
from clusterlab.core.network import Network
from clusterlab.core.node import NodeId
from clusterlab.experiments.base import play
from clusterlab.experiments.raft.failover import (
    check_election_safety,
    check_no_lost_writes,
    linearizable,
)
from clusterlab.fuzz.nemesis import FAULT_TYPES, draw_schedule, heal_all
from clusterlab.protocols.client import Client, mixed_workload
from clusterlab.views import show
from tests.live.notebook_state import probe

NO_DELAY = Network(delay_ms=(0, 0))
"""A network that adds no delays."""
PUTS = 100
PARTITION_S = 3.0
DETECTION_LIMIT_S = 120.0
LARGE_CLUSTER, FAULT_PHASE_MS, LARGE_CLUSTER_SPEED = 50, 2_500, 0.1
REPLAY = Path("/tmp/replay.html")


def report(text: str) -> None:
    """Print a line."""
    sys.stdout.write(f"{text}\n")
    sys.stdout.flush()


def request(what: str) -> str:
    """Send a request to the process that controls the machines, and return its reply."""
    report(f"> {what}")
    return sys.stdin.readline().strip()


def measure_commits(address: str) -> None:
    """Measure the time of a write with all nodes on one machine, and on all machines."""
    for where, ray_address in (("one machine", None), ("three machines", address)):
        with Cluster(
            Raft.group(5), engine="live", address=ray_address, network=NO_DELAY
        ) as cluster:
            cluster.run_until_leader()
            latencies_ms = []
            for number in range(PUTS):
                started = time.perf_counter()
                cluster.put("x", number)
                latencies_ms.append((time.perf_counter() - started) * 1000)
            deciles = statistics.quantiles(latencies_ms, n=10)
            report(f"a commit on {where}: {deciles[4]:.1f} ms (median), {deciles[8]:.1f} ms (p90)")
            if ray_address is not None:
                report(request("sockets"))


def move_leader_to(cluster: BaseCluster, nodes: Iterable[NodeId]) -> None:
    """Pause leaders until one of these nodes leads."""
    while (leader := cluster.run_until_leader()) not in nodes:
        cluster.pause(leader)
        cluster.run_until(lambda old=leader: cluster.leader() not in (None, old), what="a leader")  # type: ignore[misc]
        cluster.resume(leader)


def leaderless_s(cluster: BaseCluster, nodes: Iterable[NodeId], fault_ms: float) -> float:
    """The time (s) from `fault_ms` until a node other than these has become leader."""

    def elected() -> list[float]:
        led = cluster.trace.notes("leader")
        return [one.at_ms for one in led if one.at_ms > fault_ms and one.node not in nodes]

    cluster.run_until(lambda: bool(elected()), what="a new leader")
    return (elected()[0] - fault_ms) / 1000


def check_safety(cluster: BaseCluster) -> None:
    """Check that no acknowledged write is lost and the history is linearizable; exit otherwise."""
    cluster.invoke("auditor", mixed_workload("last")(0), limit_ms=20_000)
    checks = [
        check_election_safety(cluster.trace),
        check_no_lost_writes(cluster),
        linearizable(cluster),
    ]
    for check in checks:
        report(f"  {check.name}: {check.explanation}")
    if not all(check.ok for check in checks):
        raise SystemExit("A check failed.")


def fail_machine(address: str, inject: Callable[[BaseCluster, str, list[NodeId]], None]) -> None:
    """Run a Raft of five, cut off the leader's machine for a moment, then call `inject`."""
    messages: list[str] = []
    with Cluster(
        Raft.group(5), engine="live", address=address, progress=messages.append
    ) as cluster:
        for number in (1, 2):
            work = mixed_workload(f"c{number}", seed=number)
            servers = cluster.servers
            cluster.add_client(
                Client(f"c{number}", servers=servers, workload=work, every_ms=(20, 60))
            )
        machine, nodes = list(cluster.regions.items())[1]
        for fault in (disconnect_briefly, inject):
            move_leader_to(cluster, nodes)
            fault(cluster, machine, nodes)
        check_safety(cluster)
    report(f"  last message: {messages[-1]}")


def disconnect_briefly(cluster: BaseCluster, machine: str, nodes: list[NodeId]) -> None:
    """Cut off a machine for a few seconds, and wait until its nodes follow again."""
    fault_ms = cluster.now_ms
    request(f"cut {machine}")
    time.sleep(PARTITION_S)
    request(f"join {machine}")
    joined_ms = cluster.now_ms
    took = leaderless_s(cluster, nodes, fault_ms)

    def follow() -> bool:
        epoch = cluster.status(cluster.run_until_leader())["epoch"]
        return all(cluster.status(one)["epoch"] >= epoch for one in nodes)

    cluster.run_until(follow, what="all to follow one leader")
    back = (cluster.now_ms - joined_ms) / 1000
    report(f"the leader's machine cut off for {PARTITION_S:g} s: {took:.2f} s without a leader, "
        f"its nodes follow again {back:.1f} s after the end")  # fmt: skip


def wait_until_dead(cluster: BaseCluster, nodes: list[NodeId]) -> float:
    """Wait until the cluster reports these nodes as dead; returns how long that took (s)."""
    started = time.monotonic()
    cluster.run_until(
        lambda: all(cluster.health(one) == "dead" for one in nodes), DETECTION_LIMIT_S * 1000
    )
    return time.monotonic() - started


def disconnect_until_dead(cluster: BaseCluster, machine: str, nodes: list[NodeId]) -> None:
    """Cut off a machine until Ray declares it dead."""
    fault_ms = cluster.now_ms
    request(f"cut {machine}")
    detection_s = wait_until_dead(cluster, nodes)
    took = leaderless_s(cluster, nodes, fault_ms)
    request(f"join {machine}")
    report(f"the leader's machine disconnected for good: {took:.2f} s without a leader, "
        f"declared dead after {detection_s:.0f} s")  # fmt: skip


def kill(cluster: BaseCluster, machine: str, nodes: list[NodeId]) -> None:
    """Kill a machine with all its processes."""
    fault_ms = cluster.now_ms
    request(f"kill {machine}")
    detection_s = wait_until_dead(cluster, nodes)
    took = leaderless_s(cluster, nodes, fault_ms)
    report(f"the leader's machine killed: {took:.2f} s without a leader, "
        f"declared dead after {detection_s:.0f} s")  # fmt: skip


def inject_random_faults(address: str) -> None:
    """Run fifty nodes with random faults, and check the history."""
    nodes = Raft.group(LARGE_CLUSTER)
    with Cluster(
        nodes, engine="live", address=address, speed=LARGE_CLUSTER_SPEED, progress=report
    ) as cluster:
        cluster.run_until_leader()
        for number in (1, 2, 3):
            work = mixed_workload(f"c{number}", seed=number)
            cluster.add_client(Client(f"c{number}", servers=cluster.servers, workload=work))
        fault_types = [one for one in FAULT_TYPES if one != "flap"]
        faults = draw_schedule(
            Random(1),
            cluster.servers,
            until_ms=FAULT_PHASE_MS,
            every_ms=(50, 200),
            fault_types=fault_types,
        )
        play(cluster, faults)
        heal_all(cluster)
        report(f"{LARGE_CLUSTER} nodes, {len(faults)} faults: {cluster.trace.fault_counts()}")
        check_safety(cluster)
        show(cluster.trace, layout=cluster.regions).save_html(REPLAY)


def send_modules(address: str) -> None:
    """Run a module that only this machine has, which must get just the variables that it names."""
    os.environ |= {"LAB_MODE": "strict", "LAB_SECRET": "for this machine"}
    with tempfile.TemporaryDirectory() as folder, chdir(folder):
        seen = "os.getenv('LAB_MODE'), 'LAB_' + 'secret'.upper() in os.environ"
        Path("probe.py").write_text(probe(seen))
        sys.path.insert(0, folder)
        nodes = [import_module("probe").Probe(name) for name in ("n1", "n2", "n3")]
        with Cluster(nodes, engine="live", address=address) as cluster:
            found = [cluster.state(name)["seen"] for name in cluster.servers]
        assert found == [("strict", True), ("strict", False), ("strict", False)], found
        same = always("Same", lambda state: state["n1"].seen in (None, ("strict", False)))
        model = Model(nodes, properties=same, faults=Faults(fault_phase_ms=10))
        assert fuzz_model(model, range(48), address=address).ok
    report("a module that only one machine has ran on all, without that machine's secrets")


MACHINE_FAULTS = {"cut": disconnect_until_dead, "kill": kill}

if __name__ == "__main__":
    part, ray_address = sys.argv[1:]
    if part in MACHINE_FAULTS:
        fail_machine(ray_address, MACHINE_FAULTS[part])
    else:
        parts = {
            "commits": measure_commits,
            "faults": inject_random_faults,
            "modules": send_modules,
        }
        parts[part](ray_address)
