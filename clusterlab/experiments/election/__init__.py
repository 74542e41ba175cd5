"""Leader election: how long it takes, how many messages it needs, and how it handles partitions."""

from clusterlab.core.naming.old_imports import module_aliases

module_aliases(__name__)
