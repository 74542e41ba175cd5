"""Failure detectors: how quickly they detect crashes, and how often they suspect healthy nodes."""

from clusterlab.core.naming.old_imports import module_aliases

module_aliases(__name__)
