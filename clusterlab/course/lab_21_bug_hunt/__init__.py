"""Lab 21, bug hunt: write correctness properties and use them to find planted bugs."""

from clusterlab.core.naming.old_imports import module_aliases

module_aliases(__name__)
