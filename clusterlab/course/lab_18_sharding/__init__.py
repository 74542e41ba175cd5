"""Lab 18, sharding and rebalancing: migrating slots while clients keep writing."""

from clusterlab.core.naming.old_imports import module_aliases

module_aliases(__name__)
