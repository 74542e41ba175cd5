"""Lab 13, convergence: CRDTs, whose replicas accept updates without coordination."""

from clusterlab.core.naming.old_imports import module_aliases

module_aliases(__name__)
