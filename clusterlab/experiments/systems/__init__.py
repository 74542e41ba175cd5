"""Small models of the documented behavior of MongoDB, Cassandra, Kubernetes and ECS."""

from clusterlab.core.naming.old_imports import module_aliases

module_aliases(__name__)
