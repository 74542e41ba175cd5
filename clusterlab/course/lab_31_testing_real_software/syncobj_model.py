"""The model with which lab 31 fuzzes pysyncobj: its workload, its faults and its properties."""

from collections.abc import Sequence
from pathlib import Path

from clusterlab.check.global_state import GlobalState, NodeView
from clusterlab.check.model.faults import Faults
from clusterlab.check.model.model import Model
from clusterlab.check.properties import Property, always, always_step
from clusterlab.core.faults import Link, MessageFault, Pause, Resume, Skew
from clusterlab.core.node import NodeId
from clusterlab.core.spec import Get, KeyValue, Put
from clusterlab.course.lab_31_testing_real_software.syncobj_adapter import Syncobj

PARTITIONS_ONLY = Faults(
    links="lossy-fifo", failures="none", without=(Pause, Resume, Link, MessageFault, Skew)
)


def write_and_read_back(client: NodeId, serial: int) -> Get | Put:
    """Write a new key, and then read it. No later write can hide that a write was lost."""
    return Put(f"{client}:{serial}", serial) if serial % 2 else Get(f"{client}:{serial - 1}")


@always("AcknowledgedWritesAreKept", reads=["exposed"])
def acknowledged_writes_are_kept(state: GlobalState) -> bool | str:
    """A server that has applied the log up to an acknowledged write has that write's key."""
    servers = [server for server in state.having("exposed") if server.exposed]
    for replica in servers:
        keys, last_applied = set(replica.exposed["keys"]), replica.exposed["last_applied"]
        for server in servers:
            for key, index in server.exposed["acknowledged"].items():
                if index <= last_applied and key not in keys:
                    return (
                        f"{server.id} acknowledged the write of {key!r} as log entry {index}, but "
                        f"{replica.id} has applied {last_applied} entries and lacks that key"
                    )
    return True


@always_step("AppliedEntriesStay")
def applied_entries_stay(before: NodeView, after: NodeView) -> bool | str:
    """A running server never goes back to an earlier state."""
    old, new = (getattr(view, "exposed", {}).get("last_applied", 0) for view in (before, after))
    return new >= old or f"{after.id} had applied {old} entries, and went back to {new}"


def syncobj_model(
    *,
    import_from: Sequence[str | Path] = (),
    snapshot_every: int = Syncobj.snapshot_every,
    properties: Sequence[Property] = (acknowledged_writes_are_kept,),
    faults: Faults = PARTITIONS_ONLY,
) -> Model:
    """Return a model of three servers and six clients, whose history must be linearizable.

    Args:
        import_from: Folders to search before the installed packages, such as one with your own copy
            of the library.
        snapshot_every: The number of log entries after which a server takes a snapshot.
        properties: The invariants on the exposed state. They don't affect what happens in a run.
        faults: What can go wrong.
    """
    settings = {"import_from": import_from, "snapshot_every": snapshot_every}
    adapter: type[Syncobj] = type("Syncobj", (Syncobj,), settings)
    return adapter.model(
        clients=6,
        workload=write_and_read_back,
        spec=KeyValue(),
        properties=properties,
        faults=faults,
    )
