"""Private: the tools behind `make labs`, `make answers` and `make planted-bugs`."""

from clusterlab.core.naming.old_imports import module_aliases

module_aliases(__name__)
