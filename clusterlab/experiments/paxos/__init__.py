"""Paxos, Multi-Paxos and Flexible Paxos: agreement, dueling proposers and gaps in the log."""

from clusterlab.core.naming.old_imports import module_aliases

module_aliases(__name__)
