"""Replication: which replicas a write waits for, and what reads from lagging replicas return."""

from clusterlab.core.naming.old_imports import module_aliases

module_aliases(__name__)
