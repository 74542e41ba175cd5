"""Sharding experiments: moving slots under load, crashed or stale movers, and hot keys."""

from clusterlab.core.naming.old_imports import module_aliases

module_aliases(__name__)
