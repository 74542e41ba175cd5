"""The properties of a replicated file system and of an erasure-coded stripe.

Sources: Ghemawat, Gobioff and Leung, "The Google File System" (2003), section 2.7; Lamport, "On
Interprocess Communication" (1986), for the regular register that `READS_ARE_FRESH` describes.

A metadata server has the fields `versions` and `racks`, and a chunk server has `chunks`. The
properties that read the history assume that each file fits in one chunk, and that no value is
written twice.
"""

from typing import Any

from clusterlab.check.global_state import GlobalState
from clusterlab.check.preconditions import HAS_SUCCESSFUL_OPERATION
from clusterlab.check.properties import Ghost, PredicateResult, always, eventually
from clusterlab.core.node import NodeId
from clusterlab.core.spec import Get, Put

Write = tuple[str, Any]
"""A file and its contents. The contents of a file that was never written are None."""


def _track_writes(ghost: Any, node: NodeId, name: str, data: Any) -> Any:
    """Update the acknowledged writes, the overwritten ones, the open calls and any stale read.

    A write is overwritten once a write that began after its acknowledgment is acknowledged too.
    """
    acknowledged, overwritten, calls, problem = ghost
    if name not in ("invoke", "return"):
        return ghost
    others = frozenset(call for call in calls if call[0] != node)
    if name == "invoke":
        before = acknowledged if isinstance(data, Put) else overwritten
        return acknowledged, overwritten, others | {(node, data, before)}, problem
    for _, operation, before in (calls - others) if data[0] == "ok" else ():
        if isinstance(operation, Put):
            acknowledged |= {(operation.key, operation.value)}
            overwritten |= {(operation.key, None), *(w for w in before if w[0] == operation.key)}
        elif isinstance(operation, Get) and (operation.key, data[1]) in before:
            problem = (
                f"{node} read {data[1]!r} from {operation.key}, although a later write had been "
                "acknowledged before the read began"
            )
    return acknowledged, overwritten, others, problem


WRITES = Ghost((frozenset[Write](), frozenset[Write](), frozenset(), ""), _track_writes)


@always("ReadsAreFresh", ghost=WRITES, reads=(), preconditions=(HAS_SUCCESSFUL_OPERATION,))
def READS_ARE_FRESH(state: GlobalState) -> PredicateResult:
    """A read never returns a value that had been overwritten before the read began."""
    return str(state.ghost[3]) or True


@always("CurrentReplicasAreFresh", ghost=WRITES, reads=("versions", "chunks"))
def CURRENT_REPLICAS_ARE_FRESH(state: GlobalState) -> PredicateResult:
    """A replica that has missed an acknowledged write has an older version than its chunk."""
    for metadata_server in state.having("versions", "racks"):
        for server in state.having("chunks"):
            for chunk, replica in sorted(server.chunks.items()):
                is_current = replica.version >= metadata_server.versions.get(chunk, 0)
                if is_current and (chunk.removesuffix(".0"), replica.data) in state.ghost[1]:
                    return (
                        f"{server.id} has missed an acknowledged write to {chunk} and still has "
                        f"{replica.data!r}, but its version {replica.version} counts as up to date"
                    )
    return True


@eventually("ChunksAreReplicated", within_ms=10_000)
def CHUNKS_ARE_REPLICATED(state: GlobalState) -> PredicateResult:
    """After the faults stop, each chunk has enough current replicas, and not just in one rack."""
    live = [server for server in state.having("chunks") if server.id in state.up]
    for metadata_server in state.having("versions", "racks"):
        replicas_needed = min(metadata_server.replicas, len(live))
        for chunk, version in sorted(metadata_server.versions.items()):
            racks = [server.rack for server in live if server.version_of(chunk) >= version]
            if len(racks) < replicas_needed:
                return f"{chunk} has only {len(racks)} of {replicas_needed} replicas"
            if replicas_needed > 1 and len(set(racks)) == 1 < len({server.rack for server in live}):
                return f"every replica of {chunk} is in rack {racks[0]}"
    return True


@always("BlocksAreIntact", reads=("block",))
def BLOCKS_ARE_INTACT(state: GlobalState) -> PredicateResult:
    """A rebuilt block is identical to the block that was lost."""
    for server in state.having("block", "original"):
        if server.block not in (None, server.original):
            return f"{server.id} now has {server.block!r} instead of {server.original!r}"
    return True


@eventually("StripeIsRepaired", within_ms=5_000)
def STRIPE_IS_REPAIRED(state: GlobalState) -> PredicateResult:
    """After the faults stop, every server has its block again."""
    empty = [server.id for server in state.having("block", "original") if server.block is None]
    return f"these servers still have no block: {', '.join(empty)}" if empty else True
