"""The live engine, which runs each server in its own process on Ray.

Ray is not imported until the first cluster starts.
"""

from clusterlab.core.naming.old_imports import module_aliases
from clusterlab.live.cluster import LiveCluster
from clusterlab.live.session import connect, disconnect

__all__ = ["LiveCluster", "connect", "disconnect"]

module_aliases(__name__)
