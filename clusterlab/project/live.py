"""Starts the learner's code as a running cluster."""

from pathlib import Path
from typing import Any

import cloudpickle

from clusterlab.cluster import Cluster
from clusterlab.core.errors import ScenarioError
from clusterlab.core.node import Node, NodeId
from clusterlab.project.code import Code
from clusterlab.project.stages import find_stage


def project_cluster(stage: int, folder: str | Path = ".", **options: Any) -> Cluster:
    """Start the cluster of a stage with your classes. Each call imports your files again.

    Unlike the tests, this runs your code without any limits.

    Args:
        stage: The number of the stage.
        folder: The folder that contains `store.py`.
        options: Arguments for `Cluster`, such as `engine="sim"`, `speed` or `address`.

    Raises:
        ScenarioError: The code can't be imported, or lacks a class that the stage needs.
    """
    builder = find_stage(stage).system
    code = Code(folder)
    system = builder(code)
    if options.get("engine") != "sim":
        for module in code.modules():  # actors can't import them, least of all on other machines
            cloudpickle.register_pickle_by_value(module)

    def client(name: NodeId, _servers: tuple[NodeId, ...]) -> Node:
        if system.client is None:
            raise ScenarioError(
                f"Stage {stage} has no clients. Crash the leader and watch instead."
            )
        return system.client(name)

    return Cluster(system.servers, client=client, **options)
