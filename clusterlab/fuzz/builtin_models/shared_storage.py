"""The checks of two servers that share a disk, which fences a deposed primary."""

from collections.abc import Callable, Sequence
from functools import partial
from typing import Any

from clusterlab.check.global_state import GlobalState, node_of
from clusterlab.check.invariants import primary_backup as invariants
from clusterlab.check.model.model import Model
from clusterlab.check.properties import PredicateResult, Property, always
from clusterlab.core.node import Deliver, Node, step
from clusterlab.fuzz.builtin_models import target
from clusterlab.fuzz.builtin_models.primary_backup import FAILOVER_HAPPENS, key_value_model
from clusterlab.fuzz.builtin_models.variations import on_bad_networks
from clusterlab.fuzz.builtin_models.workloads import ANSWERED
from clusterlab.protocols.failover import DiskManager, Managed
from clusterlab.protocols.records import Record
from clusterlab.protocols.shared_storage import DiskPair, FencedStorage, Storage, WriteBlock

DISK_TIMEOUT_MS = 200
"""The timeout for disk requests, which is much shorter than the fault phase."""


NEW_EPOCH_AFTER_RESTART = always(
    "AnEpochALife",
    lambda state: len(set(state.ghost)) == len(state.ghost),
    lambda state: f"{state.ghost[-1][1]} became primary twice in epoch {state.ghost[-1][0]}",
    ghost=invariants.PROMOTIONS,
    reads=(),
)
"""A restarted primary needs a new epoch, or its stale writes would pass the fencing check."""


@always("MountingFences", reads=("image",))
def MOUNTING_FENCES(state: GlobalState) -> PredicateResult:
    """Once a server has read the disk, a write with a lower token must leave the disk unchanged.

    A late write seldom arrives before the new holder's first one, so this tries one on a copy.
    """
    disk: Any = node_of(state["disk"])
    for server in state.having("image"):
        if server.image > 1:
            old = server.image - 1
            late = WriteBlock(len(disk.blocks), Record(old, "c1", 1), old)
            after: Any = step(disk, Deliver(server.partner, late)).node
            if after.blocks != disk.blocks:
                return (
                    f"{server.id} has read the disk with token {server.image}, but the disk would "
                    f"still accept a late write from {server.partner} with token {old}"
                )
    return True


def disk_properties(node: type[Any]) -> tuple[Property, ...]:
    """Return the further properties to check if the class under test is the disk."""
    return (MOUNTING_FENCES,) if issubclass(node, Storage) else ()


@target(
    "shared-disk",
    DiskPair,
    DiskPair,
    Managed,
    sizes=(),
    variants=on_bad_networks,
    roles=(DiskManager,),
    accepts=(Storage,),
)
def shared_disk_model(node: type[Any], _: None) -> Model:
    """Fencing keeps a deposed primary from corrupting the shared disk."""
    server, disk = (DiskPair, node) if issubclass(node, Storage) else (node, FencedStorage)
    nodes: Callable[[], Sequence[Node]] = partial(server.with_disk, disk, disk_ms=DISK_TIMEOUT_MS)
    if issubclass(node, Managed):
        nodes = partial(
            node.with_disk, DiskManager("m"), storage=FencedStorage, disk_ms=DISK_TIMEOUT_MS
        )
    properties = (invariants.FENCING, NEW_EPOCH_AFTER_RESTART, FAILOVER_HAPPENS, ANSWERED)
    return key_value_model(nodes, properties=(*properties, *disk_properties(node)))
