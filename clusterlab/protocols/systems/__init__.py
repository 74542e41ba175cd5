"""Small models of production systems, with the default values from their documentation.

| Module | Models |
|---|---|
| `redis` | A Redis Cluster shard: asynchronous replication, WAIT and failover |
| `mongodb` | MongoDB replica sets: write concerns, rollback and arbiters |
| `cassandra` | Cassandra: consistency levels, hints and last write wins |
| `kubernetes` | Kubernetes: node leases, Deployments and StatefulSets |
| `kubernetes_service` | A Deployment with users: drains, disruption budgets and probes |
| `controller` | A Kubernetes controller and its reconciliation loop |
| `pod_uids` | An API server that checks UID preconditions |
| `ecs` | Amazon ECS: task replacement, rolling updates and the circuit breaker |
| `autoscaler` | A controller that chooses the desired count of a service |
| `hosts` | The hosts that Kubernetes and ECS run containers on |

Each module's docstring lists what it omits. A model shows only the documented behavior, so a
property that holds in the model proves nothing about the product.
"""

from typing import TYPE_CHECKING

from clusterlab.core.naming.lazy import lazy_exports

if TYPE_CHECKING:
    from clusterlab.core.history import Apply, ForceDelete
    from clusterlab.protocols.systems.autoscaler import Autoscaler
    from clusterlab.protocols.systems.cassandra import CassandraNode, Repair, WriteOverdue
    from clusterlab.protocols.systems.controller import (
        Controller,
        Create,
        Delete,
        PodCrash,
        Pods,
        PodStore,
    )
    from clusterlab.protocols.systems.ecs import EcsScheduler, UpdateService
    from clusterlab.protocols.systems.hosts import (
        Assign,
        Host,
        Manager,
        ReconcileDue,
        Report,
        ReportDue,
        Started,
    )
    from clusterlab.protocols.systems.kubernetes import ControlPlane
    from clusterlab.protocols.systems.mongodb import ReplicaSetMember, SilenceDue
    from clusterlab.protocols.systems.pod_uids import ApiServer, DeletePod, Rescale
else:
    __getattr__ = lazy_exports(
        __name__,
        "autoscaler",
        "cassandra",
        "controller",
        "ecs",
        "hosts",
        "kubernetes",
        "mongodb",
        "pod_uids",
    )

__all__ = [
    "ApiServer",
    "Apply",
    "Assign",
    "Autoscaler",
    "CassandraNode",
    "ControlPlane",
    "Controller",
    "Create",
    "Delete",
    "DeletePod",
    "EcsScheduler",
    "ForceDelete",
    "Host",
    "Manager",
    "PodCrash",
    "PodStore",
    "Pods",
    "ReconcileDue",
    "Repair",
    "ReplicaSetMember",
    "Report",
    "ReportDue",
    "Rescale",
    "SilenceDue",
    "Started",
    "UpdateService",
    "WriteOverdue",
]
