"""Runs that several test files share."""

from functools import cache

import pytest

from clusterlab import (
    Client,
    Message,
    Network,
    Node,
    Put,
    Raft,
    Timer,
    draw,
    durable,
    mixed_workload,
    volatile,
)
from clusterlab.core.errors import NodeError
from clusterlab.protocols.raft.snapshots import Snapshots
from clusterlab.sim import Simulation


@cache
def failover() -> Simulation:
    """Run three servers and two clients on a faulty network, with a crash, isolation and pause."""
    network = Network(loss=0.05, duplicate=0.05, reorder=0.05)
    cluster = Simulation(Raft.group(3), network=network, seed=3)
    for name in ("ann", "bob"):
        workload = mixed_workload(prefix=name, seed=1)
        cluster.add_client(Client(name, servers=cluster.servers, workload=workload, every_ms=20))
    leader = cluster.run_until_leader()
    cluster.skew("ann", offset_ms=50, rate=1.1)
    cluster.run(200)
    cluster.kill(leader, effects=1)
    cluster.run(600)
    cluster.restart(leader)
    cluster.partition([leader], [node for node in cluster.servers if node != leader])
    cluster.pause("n1")
    cluster.run(300)
    cluster.resume("n1")
    cluster.heal()
    cluster.run(300)
    return cluster


class Write(Message):
    key: int
    is_random: bool = False


class Ledger(Node):
    """A node whose mutable fields grow with every write, and whose figures refer to them."""

    balances: dict[int, list[int]] = durable({})
    entries: list[tuple[int, list[str]]] = durable([])
    seen: set[int] = volatile(set())

    def on_write(self, src: str, m: Write) -> None:
        self.seen.add(m.key)
        self.entries.append((m.key, ["open"]))
        self.entries[len(self.entries) // 10 * 9][1][0] = f"by {m.key}"
        amount = self.choose((1, 2, 3)) if m.is_random else 1
        self.balances.setdefault(m.key % 50, []).append(amount)
        self.note("paid", amount)
        if m.key < 0:
            raise ValueError("the key is negative")

    def drawing(self) -> list[draw.Figure]:
        return [draw.Log(self.entries), draw.Queue("seen", waiting=self.seen)]


class WriteDue(Timer):
    pass


class Writer(Node):
    """Sends a write every 10 ms. One write makes the ledger choose, and one makes it fail."""

    sent: int = volatile(0)

    def on_start(self) -> None:
        self.set_timer(WriteDue(), 10)

    def on_write_due(self, t: Timer) -> None:
        self.sent += 1
        self.send("ledger", Write(-1 if self.sent == 115 else self.sent, self.sent == 50))
        self.set_timer(WriteDue(), 10)


@cache
def large_ledger() -> Simulation:
    """Run a ledger until it is large, with a choice, a damaged disk, a crash and an exception."""
    cluster = Simulation([Ledger("ledger"), Writer("writer")], seed=2)
    cluster.run(800)
    cluster.kill("ledger", effects=1)
    cluster.run(50)
    cluster.restart("ledger")
    with pytest.raises(NodeError, match="negative"):
        cluster.run(400)
    cluster.restart("ledger")
    cluster.run(250)
    cluster.corrupt_disk("ledger", "balances")
    cluster.run(50)
    return cluster


@cache
def compacting_raft() -> Simulation:
    """Run Raft with snapshots and many keys, and with a crash and a restart."""
    cluster = Simulation(Snapshots.group(3, snapshot_entries=20), seed=1)
    workload = tuple(Put(f"key{number}", number) for number in range(70))
    cluster.add_client(Client("c1", servers=cluster.servers, workload=workload))
    leader = cluster.run_until_leader()
    cluster.run_until(lambda: len(cluster.history.ok()) > 55)
    cluster.kill(leader)
    cluster.run(500)
    cluster.restart(leader)
    cluster.run(200)
    return cluster
