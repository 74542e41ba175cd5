"""What `make machines` runs on the first machine: live clusters over all that Ray has.

Lines that begin with `>` are orders to whoever has the machines in hand, who answers with a line.
"""

import statistics
import sys
import time
from collections.abc import Callable, Iterable
from pathlib import Path
from random import Random

from clusterlab import Cluster, Raft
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

QUICK = Network(delay_ms=(0, 0))
"""A network that adds no delays."""
PUTS = 100
CUT_S = 3.0
GIVEN_UP_S = 120.0
STORM_NODES, FAULT_PHASE_MS, STORM_SPEED = 50, 2_500, 0.1
PICTURE = Path("/tmp/storm.html")


def say(text: str) -> None:
    """Print a line."""
    sys.stdout.write(f"{text}\n")
    sys.stdout.flush()


def order(what: str) -> str:
    """Send an order to the process that controls the machines, and return its answer."""
    say(f"> {what}")
    return sys.stdin.readline().strip()


def tell_commits(address: str) -> None:
    """Measure the time of a write with all nodes on one machine, and on all machines."""
    for where, its_address in (("one machine", None), ("three machines", address)):
        with Cluster(Raft.group(5), engine="live", address=its_address, network=QUICK) as cluster:
            cluster.run_until_leader()
            taken = []
            for number in range(PUTS):
                begun = time.perf_counter()
                cluster.put("x", number)
                taken.append((time.perf_counter() - begun) * 1000)
            tenths = statistics.quantiles(taken, n=10)
            say(f"a commit on {where}: {tenths[4]:.1f} ms (median), {tenths[8]:.1f} ms (9 of 10)")
            if its_address is not None:
                say(order("sockets"))


def lead_from(cluster: BaseCluster, nodes: Iterable[NodeId]) -> None:
    """Pause leaders until one of these nodes leads."""
    while (leader := cluster.run_until_leader()) not in nodes:
        cluster.pause(leader)
        cluster.run_until(lambda old=leader: cluster.leader() not in (None, old), what="a leader")  # type: ignore[misc]
        cluster.resume(leader)


def without_leader_s(cluster: BaseCluster, nodes: Iterable[NodeId], fault_ms: float) -> float:
    """The time (s) from `fault_ms` until a node other than these has become leader."""

    def elected() -> list[float]:
        led = cluster.trace.notes("leader")
        return [one.at_ms for one in led if one.at_ms > fault_ms and one.node not in nodes]

    cluster.run_until(lambda: bool(elected()), what="a new leader")
    return (elected()[0] - fault_ms) / 1000


def judge(cluster: BaseCluster) -> None:
    """Check that no acknowledged write is lost and the history is linearizable; exit otherwise."""
    cluster.invoke("auditor", mixed_workload("last")(0), limit_ms=20_000)
    checks = [
        check_election_safety(cluster.trace),
        check_no_lost_writes(cluster),
        linearizable(cluster),
    ]
    for check in checks:
        say(f"  {check.name}: {check.explanation}")
    if not all(check.ok for check in checks):
        raise SystemExit("not everything held that must")


def try_machine(address: str, strike: Callable[[BaseCluster, str, list[NodeId]], None]) -> None:
    """Run a Raft of five, cut off the leader's machine for a moment, then call `strike`."""
    told: list[str] = []
    with Cluster(Raft.group(5), engine="live", address=address, progress=told.append) as cluster:
        for number in (1, 2):
            work = mixed_workload(f"c{number}", seed=number)
            servers = cluster.servers
            cluster.add_client(
                Client(f"c{number}", servers=servers, workload=work, every_ms=(20, 60))
            )
        machine, nodes = list(cluster.regions.items())[1]
        for happens in (cut_for_a_moment, strike):
            lead_from(cluster, nodes)
            happens(cluster, machine, nodes)
        judge(cluster)
    say(f"  said: {told[-1]}")


def cut_for_a_moment(cluster: BaseCluster, machine: str, nodes: list[NodeId]) -> None:
    """Cut off a machine for a few seconds, and wait until its nodes follow again."""
    fault_ms = cluster.now_ms
    order(f"cut {machine}")
    time.sleep(CUT_S)
    order(f"join {machine}")
    joined_ms = cluster.now_ms
    took = without_leader_s(cluster, nodes, fault_ms)

    def follow() -> bool:
        epoch = cluster.status(cluster.run_until_leader())["epoch"]
        return all(cluster.status(one)["epoch"] >= epoch for one in nodes)

    cluster.run_until(follow, what="all to follow one leader")
    back = (cluster.now_ms - joined_ms) / 1000
    say(f"the leader's machine cut off for {CUT_S:g} s: {took:.2f} s without a leader, "
        f"its nodes follow again {back:.1f} s after the end")  # fmt: skip


def is_given_up(cluster: BaseCluster, nodes: list[NodeId]) -> float:
    """Wait until the cluster reports these nodes as dead; returns how long that took (s)."""
    begun = time.monotonic()
    cluster.run_until(
        lambda: all(cluster.health(one) == "dead" for one in nodes), GIVEN_UP_S * 1000
    )
    return time.monotonic() - begun


def cut_for_good(cluster: BaseCluster, machine: str, nodes: list[NodeId]) -> None:
    """Cut off a machine until Ray declares it dead."""
    fault_ms = cluster.now_ms
    order(f"cut {machine}")
    given_up = is_given_up(cluster, nodes)
    took = without_leader_s(cluster, nodes, fault_ms)
    order(f"join {machine}")
    say(f"the leader's machine cut off until Ray gives it up: {took:.2f} s without a leader, "
        f"given up after {given_up:.0f} s")  # fmt: skip


def kill(cluster: BaseCluster, machine: str, nodes: list[NodeId]) -> None:
    """Kill a machine with all its processes."""
    fault_ms = cluster.now_ms
    order(f"kill {machine}")
    given_up = is_given_up(cluster, nodes)
    took = without_leader_s(cluster, nodes, fault_ms)
    say(f"the leader's machine killed: {took:.2f} s without a leader, "
        f"given up after {given_up:.0f} s")  # fmt: skip


def storm(address: str) -> None:
    """Run fifty nodes with random faults, and check the history."""
    nodes = Raft.group(STORM_NODES)
    with Cluster(nodes, engine="live", address=address, speed=STORM_SPEED, progress=say) as cluster:
        cluster.run_until_leader()
        for number in (1, 2, 3):
            work = mixed_workload(f"c{number}", seed=number)
            cluster.add_client(Client(f"c{number}", servers=cluster.servers, workload=work))
        calm = [one for one in FAULT_TYPES if one != "flap"]
        faults = draw_schedule(
            Random(1),
            cluster.servers,
            until_ms=FAULT_PHASE_MS,
            every_ms=(50, 200),
            fault_types=calm,
        )
        play(cluster, faults)
        heal_all(cluster)
        say(f"{STORM_NODES} nodes, {len(faults)} faults: {cluster.trace.fault_counts()}")
        judge(cluster)
        show(cluster.trace, layout=cluster.regions).save_html(PICTURE)
    order("picture")


STRIKES = {"cut": cut_for_good, "kill": kill}

if __name__ == "__main__":
    chosen, its_address = sys.argv[1:]
    if chosen in STRIKES:
        try_machine(its_address, STRIKES[chosen])
    else:
        {"commits": tell_commits, "storm": storm}[chosen](its_address)
