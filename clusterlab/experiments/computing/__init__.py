"""Parallel computing experiments: speedup, stragglers, scheduling and the cost of failures."""

from clusterlab.core.naming.old_imports import module_aliases

module_aliases(__name__)
