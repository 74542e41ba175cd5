"""CRDTs: replicated counters and sets, the messages they need, and the limits of merging."""

from clusterlab.core.naming.old_imports import module_aliases

module_aliases(__name__)
