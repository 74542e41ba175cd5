"""Lets a test reach behind a cluster's handle."""

from typing import Any

from clusterlab.core.cluster import BaseCluster, control_of


def engine_of(cluster: BaseCluster) -> Any:
    """Return a cluster's present engine."""
    return control_of(cluster).ask(lambda engine: engine)
