"""The checks of a MongoDB replica set, which are those of Raft."""

from typing import Any

from clusterlab.fuzz.builtin_models import Models, target
from clusterlab.fuzz.builtin_models.raft import RAFT_RULES, raft_models
from clusterlab.protocols.systems.mongodb import ReplicaSetMember


@target("replica-set", ReplicaSetMember, sizes=(None,), rules=RAFT_RULES)
def replica_set_models(node: type[Any], size: int | None) -> Models:
    """A MongoDB replica set is linearizable with majority reads and writes."""
    times = {"election_timeout_ms": (150, 300), "heartbeat_ms": 50}
    three, _, four = raft_models(node, size, w="majority", read_concern="linearizable", **times)
    return three, four
