"""Puts a class that plays one role, such as a coordinator or a client, into a target's cluster."""

from collections.abc import Callable, Collection, Iterable, Sequence
from dataclasses import replace
from functools import partial
from itertools import chain
from typing import Any

from clusterlab.check.model.model import Model
from clusterlab.core.errors import ScenarioError
from clusterlab.core.node import Node


def role_of(
    cls: type[Node], roles: Collection[type[Node]], models: Sequence[Model]
) -> type[Node] | None:
    """Return the nearest base class that is among the roles, and that one of the models has."""
    bases = (base for base in cls.__mro__ if base in roles)
    return next((role for role in bases if any(_has(model, role) for model in models)), None)


def in_role(cls: type[Node], role: type[Node], models: Iterable[Model]) -> list[Model]:
    """Return the models that have the role, with `cls` playing it."""
    return [
        replace(
            model,
            nodes=partial(_recast, cls, role, model.nodes),
            clients=partial(_recast, cls, role, model.clients),
        )
        for model in models
        if _has(model, role)
    ]


def _has(model: Model, role: type[Node]) -> bool:
    return any(isinstance(node, role) for node in chain(*model.cluster()))


def _recast(
    cls: type[Node],
    role: type[Node],
    nodes: Callable[..., Iterable[Node]] | Iterable[Node],
    *arguments: Any,
) -> list[Node]:
    made = nodes(*arguments) if callable(nodes) else nodes
    return [_in_place_of(node, cls) if isinstance(node, role) else node for node in made]


def _in_place_of(node: Node, cls: type[Node]) -> Node:
    """Pass on only the settings that the model chose, so that the class keeps its own defaults."""
    chosen = {
        name: value
        for name, value in node.configuration().items()
        if name in cls._config and value != getattr(type(node), name, cls)
    }
    try:
        return cls(**chosen)
    except TypeError as error:
        raise ScenarioError(
            f"{cls.__name__} can't take the place of {node}: {str(error).rstrip('.')}. Give its "
            "own settings a default value."
        ) from error
