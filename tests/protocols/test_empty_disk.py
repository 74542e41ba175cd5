"""A server that restarts with an empty disk catches up while the leader keeps serving.

Whatever remembers what its peers have must be able to forget it. A new protocol joins with a line
in SERVERS.
"""

from collections.abc import Callable
from functools import partial
from typing import Any

import pytest

from clusterlab import Client, Get, Put, Raft
from clusterlab.protocols.asynchronous import AsynchronousPair
from clusterlab.protocols.convergent import ConvergentStore
from clusterlab.protocols.dynamo import AtomicStore, QuorumStore
from clusterlab.protocols.multi_paxos import MultiPaxos
from clusterlab.protocols.primary_backup import PrimaryBackup, Witnessed
from clusterlab.protocols.raft.async_disk import AsyncDisk
from clusterlab.protocols.raft.membership import Membership
from clusterlab.protocols.raft.production import CompleteRaft, ProductionRaft
from clusterlab.protocols.raft.recovery import Recovery
from clusterlab.protocols.raft.snapshots import Snapshots
from clusterlab.protocols.replicated_log import Replica
from clusterlab.protocols.replication import Synchronous
from clusterlab.protocols.view_service import ViewServer
from clusterlab.sim import Simulation

SERVERS: dict[str, Callable[[], list[Any]]] = {
    "raft": partial(Raft.group, 3),
    "raft-small-messages": partial(Raft.group, 3, entries_max=2, batch_delay_ms=0),
    "raft-snapshots": partial(Snapshots.group, 3, snapshot_entries=4, chunk_pieces=2),
    "raft-recovery": partial(Recovery.group, 3, snapshot_entries=4),
    "raft-async-disk": partial(AsyncDisk.group, 3),
    "raft-membership": partial(Membership.group, 3),
    "raft-production": partial(ProductionRaft.group, 3),
    "raft-complete": partial(CompleteRaft.group, 3, snapshot_entries=4),
    "multi-paxos": partial(MultiPaxos.group, 3),
    "multi-paxos-snapshots": partial(MultiPaxos.group, 3, snapshot_every=4),
    "replicated-log": partial(Replica.group, 3),
    "view-service": partial(ViewServer.group, 3),
    "primary-backup": PrimaryBackup.pair,
    "primary-backup-witness": Witnessed.with_witness,
    "asynchronous": AsynchronousPair.pair,
    "quorums": partial(QuorumStore.group, 3, synchronize_ms=50),
    "quorums-vector": partial(QuorumStore.group, 3, synchronize_ms=50, order="vector"),
    "quorums-atomic": partial(AtomicStore.group, 3, synchronize_ms=50),
    "convergent": partial(ConvergentStore.group, 3),
}

DATA_FIELDS = ("versions", "payload", "machine", "log")
"""Fields with what clients wrote: the first that a server has, and that is not empty, counts."""


def held(sim: Simulation, server: str) -> Any:
    state = sim.state(server)
    return next((state[name] for name in DATA_FIELDS if state.get(name)), None)


def with_writes(name: str) -> tuple[Simulation, str]:
    """A run with nine replicated writes; returns it with the leader or first server."""
    sim = Simulation(SERVERS[name](), client=Client.for_servers, seed=1)
    for number in range(9):
        sim.put(f"k{number}", number)
    sim.run(500)
    return sim, sim.leader() or sim.servers[0]


def lose_disk(sim: Simulation, server: str, down_ms: int = 20) -> None:
    """Restart a server with an empty disk, by default before others notice the crash."""
    sim.kill(server)
    sim.run(down_ms)
    sim.restart(server, disk="lose")


@pytest.mark.parametrize("name", SERVERS)
def test_a_server_with_an_empty_disk_catches_up_and_counts_toward_the_quorum(name: str) -> None:
    """The leader keeps running. Then another server crashes, and the rest continue."""
    sim, first = with_writes(name)
    others = [one for one in sim.servers if one[0] == "n" and one != first and held(sim, one)]
    victim = others.pop()
    before = held(sim, victim)
    lose_disk(sim, victim)
    assert held(sim, victim) != before
    sim.run_until(lambda: held(sim, victim) == before, 2_000, f"{victim} to hold all again")
    assert (sim.leader() or first) == first, "nobody had to be elected for it"
    sim.kill(others[0] if others else first)
    sim.put("after", "a death")
    assert (sim.get("k0"), sim.get("k8"), sim.get("after")) == (0, 8, "a death")


SERVE_BEFORE_RECOVERY = {"primary-backup", "asynchronous", "convergent"}
"""Protocols whose servers serve requests before they have recovered their data from a peer."""


@pytest.mark.parametrize("name", [name for name in SERVERS if name not in SERVE_BEFORE_RECOVERY])
def test_a_primary_that_lost_its_disk_does_not_serve_without_the_others_data(name: str) -> None:
    sim, first = with_writes(name)
    lose_disk(sim, first)
    sim.put("after", "a loss")
    assert (sim.get("k0"), sim.get("k8"), sim.get("after")) == (0, 8, "a loss")


@pytest.mark.parametrize(("down_ms", "value"), [(0, None), (500, 1)])
@pytest.mark.parametrize("nodes", [AsynchronousPair.pair, Synchronous.group])
def test_these_primaries_get_their_data_back_only_after_a_failover(
    nodes: Callable[[], list[Any]], down_ms: int, value: int | None
) -> None:
    """The manual states this limit under "After losing a disk"."""
    sim = Simulation(nodes(), client=Client.for_servers, seed=1)
    sim.put("x", 1)
    sim.run(100)
    lose_disk(sim, "n1", down_ms)
    sim.run(500)
    log = sim.state("n1")["log"]
    assert any(record.operation == Put("x", 1) for record in log) == bool(value)
    assert sim.get("x") == value


def test_a_standby_that_restarts_quickly_stays_empty_until_the_next_write() -> None:
    sim = Simulation(Synchronous.group(), client=Client.for_servers, seed=1)
    sim.put("x", 1)
    lose_disk(sim, "n2")
    sim.run(500)
    assert not held(sim, "n2")
    assert "n2" in sim.state("m")["complete"], "it can still be promoted"
    sim.put("y", 2)
    assert sim.state("n2")["log"] == sim.state("n1")["log"]


@pytest.mark.parametrize("wait_ms", [0, 1_000])
@pytest.mark.parametrize("name", ["quorums-vector", "convergent"])
def test_a_replica_that_lost_its_write_counter_does_not_reuse_old_versions(
    name: str, wait_ms: int
) -> None:
    """Vectors tell by these counts which of two versions has seen the other.

    It may write before it has recovered its data, so it can't learn its count from the others.
    """
    sim = Simulation(SERVERS[name](), client=Client.for_servers, seed=1)
    sim.add_client(Client("c", servers=("n1",)))
    for number in range(5):
        sim.invoke("c", Put("x", number))
    lose_disk(sim, "n1")
    sim.run(wait_ms)
    sim.invoke("c", Put("x", "new"))
    sim.run(1_000)
    assert sim.invoke("c", Get("x")) == "new"


@pytest.mark.parametrize(("name", "manager"), [("replicated-log", "m"), ("view-service", "v")])
def test_the_manager_can_crash_and_restart_with_its_disk(name: str, manager: str) -> None:
    sim, first = with_writes(name)
    sim.kill(manager)
    sim.run(500)
    sim.restart(manager)
    sim.run(500)
    assert sim.leader() == first, "nobody had to be elected for it"
    sim.kill(first)
    sim.put("after", "a death")
    assert (sim.get("k0"), sim.get("after")) == (0, "a death")
