"""The checks of a store whose replicas reply on their own and merge their states."""

from functools import partial
from typing import Any

from clusterlab.check.global_state import GlobalState
from clusterlab.check.invariants import crdt, reads
from clusterlab.check.invariants.clients import acknowledged_writes_survive
from clusterlab.check.invariants.quorums import VERSION_VECTORS_ARE_UNIQUE
from clusterlab.check.model.faults import Faults
from clusterlab.check.model.model import Model
from clusterlab.fuzz.builtin_models import Models, rule, target
from clusterlab.fuzz.builtin_models.dynamo import non_retrying_clients
from clusterlab.fuzz.builtin_models.workloads import ANSWERED
from clusterlab.protocols.convergent import ConvergentStore


def _values_per_replica(state: GlobalState) -> list[dict[str, list[Any]]]:
    """The values of each key at each replica."""
    return [
        {key: [version.value for version in versions] for key, versions in replica.payload}
        for replica in state.having("payload")
    ]


@target(
    "convergent",
    ConvergentStore,
    sizes=(None,),
    rules=(rule(ConvergentStore, crdt.MERGE_ASSOCIATIVE, reads.READ_RETURNS_STORED),),
)
def convergent_store_models(node: type[Any], size: int | None) -> Models:
    """Replicas reply on their own and converge. Same assumptions as dynamo.

    If a replica loses its disk before it has shared an acknowledged write, that write is lost. The
    other properties still hold.
    """
    laws = (
        *(crdt.MERGE_COMMUTATIVE, crdt.MERGE_IDEMPOTENT, crdt.INFLATES, VERSION_VECTORS_ARE_UNIQUE),
        crdt.EVENTUAL_CONVERGENCE,
    )
    keeping_disks = Model(
        partial(node.group, size or 3),
        clients=non_retrying_clients,
        properties=(*laws, acknowledged_writes_survive(_values_per_replica), ANSWERED),
    )
    losing_disks = Model(
        partial(node.group, size or 5),
        clients=non_retrying_clients,
        properties=(*laws, ANSWERED),
        faults=Faults(restarts="either", clock_ratio=1.0, lost_disks=2),
    )
    return keeping_disks, losing_disks
