"""Time and ordering: how different clocks order writes, and how to take a consistent snapshot."""

from clusterlab.core.naming.old_imports import module_aliases

module_aliases(__name__)
