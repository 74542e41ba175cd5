"""Leaderless replication: stale reads, concurrent writes, deletes and anti-entropy."""

from clusterlab.core.naming.old_imports import module_aliases

module_aliases(__name__)
