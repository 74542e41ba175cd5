"""The built-in targets of `clusterlab check`: each protocol's servers, clients and properties.

A target is a function that takes a node class and a number of servers, and returns one or more
models. It accepts any class with the protocol's interface, so your own Raft, or a version with a
planted bug, is tested in the same way as the built-in implementation. The `target` decorator
registers the function under a name. The first line of the function's docstring appears in
`clusterlab check --help`, and should state the protocol's guarantees and assumptions:

    @target("quorum", AtomicStore, sizes=(3, 5))
    def quorum_model(node: type[Any], size: int) -> Model:
        '''Quorum store: each key is a linearizable register.'''
        return Model(partial(node.group, size), clients=quorum_clients, spec=KeyValue())
"""

from collections.abc import Callable
from dataclasses import dataclass
from typing import Any, TypeAlias, TypeVar

from clusterlab.check.model.model import Model
from clusterlab.core.errors import ScenarioError
from clusterlab.core.node import Node

Models: TypeAlias = tuple[Model, ...]
ModelBuilder = TypeVar("ModelBuilder", bound="Callable[[type[Any], Any], Model | Models]")


@dataclass(frozen=True)
class FuzzTarget:
    """A protocol that can be fuzzed."""

    name: str
    base: type[Node]
    """The class that is fuzzed by default; any subclass of it can be fuzzed in the same way."""
    family: tuple[type[Node], ...]
    """The concrete variants to fuzz in turn instead of `base`, if there are any."""
    sizes: tuple[int | None, ...]
    """The default cluster sizes.

    None lets each model choose its size. An empty tuple means that the size is fixed.
    """
    make: Callable[[type[Any], Any], Model | Models]
    """A function that builds the models for a node class and a cluster size."""

    @property
    def about(self) -> str:
        """A one-line summary of the protocol's guarantees and assumptions."""
        return (self.make.__doc__ or "").partition("\n")[0]

    def models(self, node: type[Node] | None = None, size: int | None = None) -> Models:
        """Return the models for a node class and cluster size, or for the target's defaults."""
        if size is not None and not self.sizes:
            raise ScenarioError(f"{self.name} has a fixed number of servers. Remove --nodes.")
        if size is not None and size < 1:
            raise ScenarioError(
                f"A cluster needs at least 1 server, but the requested size is {size}."
            )
        found: list[Model] = []
        for cls in (node,) if node else self.family or (self.base,):
            for servers in (self.sizes or (None,)) if size is None else (size,):
                try:
                    made = self.make(cls, servers)
                except AttributeError as error:
                    if error.obj is not cls:
                        raise
                    raise ScenarioError(
                        f"{cls.__name__} has no {error.name}(...) method. Subclass "
                        f"{self.base.__name__}, or add a classmethod with that name that creates "
                        "the servers."
                    ) from error
                found += made if isinstance(made, tuple) else (made,)
        return tuple(found)


TARGETS: dict[str, FuzzTarget] = {}


def target(
    name: str, base: type[Node], *family: type[Node], sizes: tuple[int | None, ...] = (3,)
) -> Callable[[ModelBuilder], ModelBuilder]:
    """Register the decorated function as the target that `clusterlab check NAME` runs."""

    def add(make: ModelBuilder) -> ModelBuilder:
        existing = TARGETS.get(name)
        if existing is not None and existing.make.__module__ != make.__module__:  # allow a reload
            raise ScenarioError(f"A target named {name!r} already exists. Choose a different name.")
        TARGETS[name] = FuzzTarget(name, base, family, sizes, make)
        return make

    return add
