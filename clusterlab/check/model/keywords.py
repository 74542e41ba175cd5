"""Builds a `Model` from the keyword arguments of `explore`, which abbreviate one."""

from collections.abc import Collection, Iterable
from dataclasses import replace
from typing import Any

from clusterlab.check.model.bounds import Bounds, NetworkName
from clusterlab.check.model.faults import Faults
from clusterlab.check.model.model import Invocation, Model, PropertyLike
from clusterlab.check.search.moves import Move
from clusterlab.check.search.report import Report
from clusterlab.check.search.tables import Restarts
from clusterlab.core.node import Node, NodeId


def model_from_keywords(
    nodes: Iterable[Node],
    *,
    properties: PropertyLike | Iterable[PropertyLike] = (),
    invoke: Iterable[Invocation] = (),
    crashable: Collection[NodeId] | None = None,
    restarts: Restarts = "keep",
    network: NetworkName | None = None,
    after: Report | Iterable[Move | str] = (),
    **limits: Any,
) -> Model:
    """Build the model that the keyword arguments of `explore` describe."""
    moves = after.path if isinstance(after, Report) else tuple(after)
    bounds = Bounds(network=network, after=moves, **limits)
    if crashable is not None and not crashable:
        bounds = replace(bounds, crashes=0)
        faults = Faults(failures="none")
    else:
        faults = Faults(crashable=crashable, restarts=restarts)
    return Model(list(nodes), invoke=invoke, properties=properties, faults=faults, bounds=bounds)
