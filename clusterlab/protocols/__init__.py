"""Distributed protocols. Each file covers one paper or idea and can be read on its own."""

from clusterlab.core.naming.old_imports import module_aliases

module_aliases(__name__)
