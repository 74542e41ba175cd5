"""The checks of Cassandra, which is a quorum store that orders writes by the wall clock."""

from functools import partial
from typing import Any

from clusterlab.check.invariants.clients import acknowledged_writes_survive
from clusterlab.check.invariants.quorums import read_quorum_values
from clusterlab.check.model.faults import Faults
from clusterlab.check.model.model import Model
from clusterlab.fuzz.builtin_models import target
from clusterlab.fuzz.builtin_models.dynamo import (
    REGULARITY_AT_END,
    non_retrying_clients,
    quorum_rule,
)
from clusterlab.fuzz.builtin_models.variations import also
from clusterlab.fuzz.builtin_models.workloads import ANSWERED
from clusterlab.protocols.systems.cassandra import CassandraNode, Repair


@target(
    "cassandra", CassandraNode, sizes=(3, 5), variants=also(("n1", Repair())), rules=(quorum_rule,)
)
def cassandra_model(node: type[Any], size: int) -> Model:
    """QUORUM reads see acknowledged writes. Assumes synchronized clocks and no retries."""
    times = {"hint_ms": 100, "write_timeout_ms": 100, "fall_back_ms": 100}
    return Model(
        partial(node.group, size, write="QUORUM", read="QUORUM", **times),
        clients=non_retrying_clients,
        properties=(REGULARITY_AT_END, acknowledged_writes_survive(read_quorum_values), ANSWERED),
        faults=Faults(clock_error_ms=0),
    )
