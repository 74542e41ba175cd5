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

import lazy_loader

__getattr__, __dir__, __all__ = lazy_loader.attach_stub(__name__, __file__)
