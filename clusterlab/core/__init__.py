"""Nodes, faults, traces, histories and specs. This package needs only the standard library."""

from clusterlab.core.naming.old_imports import module_aliases

module_aliases(__name__)
