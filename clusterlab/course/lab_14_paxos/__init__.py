"""Lab 14, Paxos: ballots and promises, and log slots in Multi-Paxos."""

from clusterlab.core.naming.old_imports import module_aliases

module_aliases(__name__)
