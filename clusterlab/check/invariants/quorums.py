"""Properties of leaderless stores that use read and write quorums.

Sources: Gifford, "Weighted Voting for Replicated Data", 1979 (R + W > N); Lamport, "On Interprocess
Communication", 1986 (regular and atomic registers); Attiya, Bar-Noy and Dolev, "Sharing Memory
Robustly in Message-Passing Systems", 1995 (a read must write back).

The properties read these attributes and notes:

| name | meaning |
|---|---|
| field `versions` | maps each key on a replica to its versions, each with a `value` |
| method `drop_superseded(versions)` | the versions that aren't superseded; a read returns these |
| fields `n`, `r`, `w` | a coordinator's replication factor and read and write quorum sizes |
| method `preference_list(key)` | the replicas responsible for the key |
| notes `invoke`, `return` | client requests and responses; each value is written only once |
"""

from collections.abc import Iterable
from itertools import combinations, pairwise
from typing import Any

from clusterlab.check.global_state import GlobalState, NodeView
from clusterlab.check.invariants.clients import (
    HISTORY,
    describe_lost_write,
    history,
    linearizable,
    missing_writes,
)
from clusterlab.check.preconditions import HAS_SUCCESSFUL_OPERATION
from clusterlab.check.properties import PredicateResult, Property, always, eventually
from clusterlab.core.display.words import join_with_and
from clusterlab.core.spec import KeyValue
from clusterlab.histories.staleness import check_staleness

STORE_FIELDS = ("versions", "preference_list", "drop_superseded")


@always("Regularity", ghost=HISTORY, reads=(), preconditions=(HAS_SUCCESSFUL_OPERATION,))
def REGULARITY(state: GlobalState) -> PredicateResult:
    """A read that starts after a write was acknowledged returns that value or a newer value."""
    verdict = check_staleness(history(state.ghost))
    return verdict.violation is None or verdict.message


ATOMICITY = linearizable(KeyValue(), "Atomicity")
"""Linearizability: a read never returns an older value than a read that completed before it.

Overlapping quorums are not enough to guarantee this. A read must also write back the value that it
returns.
"""


def _servers(state: GlobalState) -> tuple[NodeView, ...]:
    return state.having("versions", "preference_list")


# --- replicas ----------------------------------------------------------------------------------


@always("QuorumsIntersect", reads=())
def QUORUMS_INTERSECT(state: GlobalState) -> PredicateResult:
    """R + W > N, so every read quorum overlaps every write quorum."""
    for node in state.having("n", "r", "w"):
        if node.r + node.w <= node.n:
            return (
                f"{node.id} uses R={node.r}, W={node.w} and N={node.n}, so a read quorum may not "
                "overlap a write quorum"
            )
    return True


def values_of(server: NodeView, replica_versions: Iterable[tuple[Any, ...]]) -> list[Any]:
    """The values that this server would return from a read that found these versions."""
    return [
        version.value
        for version in server.drop_superseded(
            version for versions in replica_versions for version in versions
        )
    ]


def read_quorum_values(state: GlobalState) -> list[dict[str, list[Any]]]:
    """For each read quorum of each key, the values that a read would return."""
    servers = {server.id: server for server in _servers(state)}
    if not servers:
        return []
    reader = next(iter(servers.values()))
    keys = sorted({key for server in servers.values() for key in server.versions})
    return [
        {key: values_of(reader, (servers[name].versions.get(key, ()) for name in replicas))}
        for key in keys
        for replicas in combinations(reader.preference_list(key), reader.r)
    ]


def _is_in_every_read_quorum(state: GlobalState) -> PredicateResult:
    quorums = read_quorum_values(state)
    for put, _ in missing_writes(quorums, state):
        write: Any = put.call
        holders = [
            server.id
            for server in _servers(state)
            if any(version.value == write.value for version in server.versions.get(write.key, ()))
        ]
        if not holders:
            return describe_lost_write(quorums, state)
        return (
            f"{put.client}'s {write!r} was acknowledged, but it is stored only on "
            f"{join_with_and(holders)}, and a read quorum can miss it"
        )
    return True


ACKED_IN_EVERY_READ_QUORUM = always(
    "AckedInEveryReadQuorum",
    _is_in_every_read_quorum,
    ghost=HISTORY,
    reads=STORE_FIELDS,
    preconditions=(HAS_SUCCESSFUL_OPERATION,),
)
"""Every read quorum contains each acknowledged write or a newer write.

This doesn't hold if wall-clock timestamps decide which write is newer.
"""


@always("AVectorNamesOneWrite", reads=("written", "versions", "payload"))
def VERSION_VECTORS_ARE_UNIQUE(state: GlobalState) -> PredicateResult:
    """No two writes have the same version vector ("Dynamo", 2007, section 4.4)."""
    by_vector: dict[tuple[str, Any], Any] = {}
    for node in state.having("written"):
        registers = node.versions.items() if hasattr(node, "versions") else node.payload
        for key, versions in registers:
            for version in versions:
                before = by_vector.setdefault((key, version.vector), version)
                if version.vector and before.tag != version.tag:
                    both = f"{before.value!r} and {version.value!r}"
                    return (
                        f"the values {both} of {key!r} have the same version vector "
                        f"{version.vector}"
                    )
    return True


@eventually("ReplicasConverge")
def REPLICAS_CONVERGE(state: GlobalState) -> PredicateResult:
    """After the faults stop and anti-entropy has run, all replicas of a key are equal."""
    servers = _servers(state)
    for key in sorted({key for server in servers for key in server.versions}):
        replicas = [server for server in servers if server.id in server.preference_list(key)]
        for a, b in pairwise(replicas):
            if a.versions.get(key) != b.versions.get(key):
                return (
                    f"the replicas of {key!r} differ: {a.id} has {a.versions.get(key)}, but "
                    f"{b.id} has {b.versions.get(key)}"
                )
    return True


SAFETY: tuple[Property, ...] = (REGULARITY, ATOMICITY, ACKED_IN_EVERY_READ_QUORUM)
"""The invariants of a quorum store. Omit ATOMICITY if reads don't write back."""
