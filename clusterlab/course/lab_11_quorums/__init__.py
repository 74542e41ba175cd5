"""Lab 11, quorums: leaderless replication, and what R + W > N does and doesn't guarantee."""

from clusterlab.core.naming.old_imports import module_aliases

module_aliases(__name__)
