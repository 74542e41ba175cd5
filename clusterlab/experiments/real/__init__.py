"""Experiments on real servers, such as etcd, MongoDB, Cassandra and Kubernetes."""

from clusterlab.core.naming.old_imports import module_aliases

module_aliases(__name__)
