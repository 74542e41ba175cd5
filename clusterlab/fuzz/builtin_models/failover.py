"""The checks of how clients find a new primary, and of failover managers that elect a leader."""

from functools import partial
from typing import Any

from clusterlab.check.model.faults import Faults
from clusterlab.check.model.model import Model
from clusterlab.check.properties import always
from clusterlab.core.faults import MessageFault, Pause
from clusterlab.core.node import Node, NodeId
from clusterlab.fuzz.builtin_models import target
from clusterlab.fuzz.builtin_models.primary_backup import (
    FAILOVER_HAPPENS,
    has_one_primary,
    key_value_model,
)
from clusterlab.fuzz.builtin_models.raft import RAFT_RULES
from clusterlab.fuzz.builtin_models.replication import STORE_RULES
from clusterlab.fuzz.builtin_models.workloads import ANSWERED, two_clients
from clusterlab.protocols.client import Client
from clusterlab.protocols.failover.discovery import (
    Address,
    Announcer,
    NameServer,
    OneAddress,
    OneName,
    Reachable,
)
from clusterlab.protocols.failover.raft_managers import ElectedManager, Leased, behind_managers


def _servers_with_directory(directory: Node, count: int) -> list[Node]:
    manager_options = {"listeners": (directory.id,)}
    return [
        *Reachable.group(count, manager_class=Announcer, manager_options=manager_options),
        directory,
    ]


def _directory_clients(client_class: type[Client], _: tuple[NodeId, ...], seed: int) -> list[Node]:
    return two_clients(client_class, ("guide",), seed)


@target(
    "finding",
    OneAddress,
    OneAddress,
    OneName,
    sizes=(2,),
    rules=STORE_RULES,
    roles=(Address, NameServer),
)
def discovery_model(node: type[Any], size: int) -> Model:
    """After a failover, clients find the new primary by virtual IP or DNS."""
    directory = NameServer("guide", ttl_ms=300) if issubclass(node, OneName) else Address("guide")
    return key_value_model(
        partial(_servers_with_directory, directory, size),
        clients=partial(_directory_clients, node),
        properties=(FAILOVER_HAPPENS, ANSWERED),
        spec=None,
    )


ONE_PRIMARY_STORE = always(
    "OneStoreServes", partial(has_one_primary, "standbys"), reads=("role", "standbys")
)


@target("failover-elected", Leased, rules=(*STORE_RULES, *RAFT_RULES), roles=(ElectedManager,))
def elected_failover_model(node: type[Any], size: int) -> Model:
    """At most one primary. Assumes no pauses, no held messages and equal clock rates."""
    return key_value_model(
        partial(behind_managers, node, size, lease_ms=node.lease_ms),
        properties=(ONE_PRIMARY_STORE, ANSWERED),
        spec=None,
        faults=Faults(clock_ratio=1.0, without=(Pause, MessageFault)),
    )
