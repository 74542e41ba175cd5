"""Lab 02, time and order: clock skew, causality, and Lamport, vector and hybrid clocks."""

from clusterlab.core.naming.old_imports import module_aliases

module_aliases(__name__)
