"""Raft: elections, Figure 8, reads, membership changes, snapshots and disks."""

from clusterlab.core.naming.old_imports import module_aliases

module_aliases(__name__)
