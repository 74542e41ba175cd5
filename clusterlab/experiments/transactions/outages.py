"""Runs in which a transaction across several servers is interrupted halfway."""

from clusterlab.core.cluster import BaseCluster
from clusterlab.core.display.plot import Plot
from clusterlab.core.network import Network
from clusterlab.core.node import NodeId
from clusterlab.core.spec import Txn
from clusterlab.protocols.client import Client
from clusterlab.protocols.transactions import ShardCoordinator
from clusterlab.sim import Simulation

TRANSFER = Txn((("w", "checking", 70), ("w", "savings", 130)))
"""A transaction whose two keys are on different shards."""
NETWORK = Network(delay_ms=(10, 20))
SAMPLE_MS, DURATION_MS = 20, 6_000


def locked_keys(cluster: BaseCluster) -> list[str]:
    """Return the keys that prepared transactions have locked on the running shards."""
    states = (cluster.state(name) for name in cluster.servers if cluster.health(name) == "up")
    prepared = (txn for state in states for txn in state.get("prepared", {}).values())
    return sorted({key for txn in prepared for key in txn.keys})


def prepare_transfer(cluster: BaseCluster) -> NodeId:
    """Start a transfer on a `ShardCoordinator` group, and run until both shards have voted yes.

    Returns:
        The coordinator's leader, which hasn't received the last vote yet.
    """
    cluster.run(400)  # the shards elect their leaders
    leader = cluster.run_until_leader()
    coordinators = tuple(name for name in cluster.servers if name.startswith("n"))
    cluster.add_client(Client("client", servers=coordinators, retry_ms=200, give_up_ms=10**9))
    cluster.submit("client", TRANSFER)
    cluster.run_until(lambda: len(locked_keys(cluster)) == 2, what="both shards to prepare")
    return leader


def lock_time(coordinators: int = 1, downtime_ms: int = 3_000) -> Plot:
    """Plot how long keys stay locked if the coordinator's leader crashes during a commit.

    Args:
        coordinators: The number of replicas in the coordinator's Raft group.
        downtime_ms: How long the crashed replica stays down.
    """
    cluster = Simulation(ShardCoordinator.group(coordinators, replicas=1), network=NETWORK)
    leader = prepare_transfer(cluster)
    cluster.kill(leader)
    samples = []
    for at_ms in range(0, DURATION_MS, SAMPLE_MS):
        if at_ms >= downtime_ms and cluster.health(leader) != "up":
            cluster.restart(leader)
        samples.append((at_ms / 1000, len(locked_keys(cluster))))
        if not samples[-1][1]:
            break
        cluster.run(SAMPLE_MS)
    locked_s, still_locked = samples[-1]
    caption = (
        f"One of {coordinators} coordinator replicas" if coordinators > 1 else "The coordinator"
    ) + f" is down for {downtime_ms / 1000:.1f} s. The keys stay locked for "
    return Plot(
        {"Locked keys": [*samples, (DURATION_MS / 1000, still_locked)]},
        x_label="Time since the crash (s)",
        y_label="Locked keys",
        caption=f"{caption}{'more than ' if still_locked else ''}{locked_s:.1f} s.",
        y_max=3,
    )
