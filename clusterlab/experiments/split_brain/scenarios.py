"""A simulation for the slider in lab 09."""

from clusterlab.core.display.plot import Plot
from clusterlab.core.network import Network
from clusterlab.experiments.split_brain.damage import damage_on_disk
from clusterlab.experiments.split_brain.disk import quiesce
from clusterlab.protocols.client import Client, counting_writes
from clusterlab.protocols.lease import Leased
from clusterlab.protocols.shared_storage import BLOCKS_PER_RECORD, FencedStorage, Storage
from clusterlab.sim import Simulation

__all__ = ["paused_holder"]


def paused_holder(pause_ms: int = 100, fencing: bool = False) -> Plot:
    """Pause a lease holder halfway through a record, and plot the writes that the disk applies.

    Args:
        pause_ms: How long the holder is paused.
        fencing: Whether the disk rejects stale fencing tokens.
    """
    nodes = Leased.with_disk(FencedStorage if fencing else Storage)
    cluster = Simulation(nodes, network=Network(delay_ms=(1, 5)))
    holder = cluster.run_until_leader()
    work = counting_writes("x")
    cluster.add_client(Client("c1", servers=("n1", "n2"), workload=work, every_ms=40, retry_ms=150))
    cluster.run(300)

    def is_writing() -> bool:
        state = cluster.state(holder)
        return bool(state["written"] < BLOCKS_PER_RECORD * len(state["log"]))

    cluster.run_until(is_writing, what="a record being written")
    cluster.pause(holder)
    cluster.run(pause_ms)
    cluster.resume(holder)
    cluster.run(max(400, 1_600 - pause_ms))
    quiesce(cluster)

    on_time, late, newest = [], [], 0
    for note in cluster.trace.notes("applied"):
        token = note.data["data"]
        newest = max(newest, token)
        if token < newest:
            late.append((note.at_ms, token))
        else:
            on_time.append((note.at_ms, token))
    damage = damage_on_disk(cluster)
    return Plot(
        dots={"Write by the latest holder": on_time, "Write by a former holder": late},
        x_label="Time (ms)",
        y_label="Lease number",
        caption=(
            f"Writes accepted from a former holder: {len(late)}. "
            f"Corrupted records: {len(damage.corrupted)}."
        ),
        y_max=4,  # a shorter axis would have ticks between the lease numbers
    )
