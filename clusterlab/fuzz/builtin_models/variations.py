"""The networks and the changes that a target builds its variants from.

Most variants use a network that keeps duplicating and reordering messages, and they leave liveness
to the target's own models.
"""

from collections.abc import Callable, Iterator
from dataclasses import replace
from functools import partial
from typing import Any

from clusterlab.check.model.model import Model, NodeFactory
from clusterlab.core.network import Network
from clusterlab.core.node import Message, Node, NodeId
from clusterlab.core.spec import Put
from clusterlab.fuzz.builtin_models import FuzzTarget, Variants

UNRULY = Network(delay_ms=(1, 25), loss=0.04, duplicate=0.05, reorder=0.2)
"""It loses about as much as it duplicates, or replies to replies would multiply without limit."""


SLUGGISH = Network(delay_ms=(1, 90), loss=0.05, duplicate=0.2, reorder=0.4)
"""Messages often outlast an election timeout, so replies from earlier terms keep arriving."""


FALSE_VALUES = (0, "")
"""Values that code such as `accepted or own` mistakes for no value at all."""


def variants_of(target: FuzzTarget, node: type[Node] | None, size: int | None) -> list[Model]:
    """Return a target's variants for a class, or for the target's own classes."""
    if target.variants is None:
        return []
    classes = (node,) if node else target.family or (target.base,)
    models = (model for cls in classes for model in target.variants(target, cls, size))
    return [_with_false_writes(_without_progress(m) if m.network else m) for m in models]


def _with_false_writes(model: Model) -> Model:
    """Give a false value to one write of each of the first two clients."""
    if not callable(model.clients):
        return model
    return replace(model, clients=partial(_false_writers, model.clients))


def _false_writers(clients: Any, servers: tuple[NodeId, ...], seed: int) -> list[Node]:
    made = list(clients(servers, seed))
    for index, (client, value) in enumerate(zip(made, FALSE_VALUES, strict=False)):
        if callable(work := getattr(client, "workload", None)):
            first = next((n for n in range(2, 20) if isinstance(work(n), Put)), 0)
            workload = partial(_with_value, work, first, value)
            made[index] = type(client)(**{**client.configuration(), "workload": workload})
    return made


def _with_value(work: Callable[[int], Any], changed: int, value: Any, serial: int) -> Any:
    return Put(work(serial).key, value) if serial == changed else work(serial)


def _without_progress(model: Model) -> Model:
    """Require no progress, because a variant's network stays bad after the faults stop."""
    kept = [prop for prop in model.properties if prop.kind in ("always", "step") or prop.stays]
    return replace(model, properties=tuple(kept))


def with_options(model: Model, role: type[Node] = Node, **options: Any) -> Model:
    """Change some options of every server in a role."""
    return replace(model, nodes=partial(_reconfigured, model.servers, role, options))


def _reconfigured(nodes: NodeFactory, role: type[Node], options: dict[str, Any]) -> list[Node]:
    def changed(node: Node) -> Node:
        settings = {**node.configuration(), **options}
        return type(node)(settings.pop("id"), **settings)

    return [changed(node) if isinstance(node, role) else node for node in nodes()]


def names_of(model: Model, role: type[Node]) -> tuple[NodeId, ...]:
    """Return the IDs of the servers in a role."""
    return tuple(node.id for node in model.servers() if isinstance(node, role))


def on_bad_networks(target: FuzzTarget, node: type[Any], size: int | None) -> Iterator[Model]:
    """Yield each of a target's models with an unruly network, and with a sluggish one."""
    for model in target.models(node, size):
        if model.faults.restarts == "keep":  # an empty disk can't recognize a duplicate
            yield replace(model, network=UNRULY)
            yield replace(model, network=SLUGGISH)


def also(*invoke: tuple[NodeId, Message], **options: Any) -> Variants:
    """Return one variant, with further operations and other options for the class under test."""

    def variants(target: FuzzTarget, node: type[Any], size: int | None) -> Iterator[Model]:
        model = with_options(target.models(node, size)[0], node, **options)
        yield replace(model, invoke=(*model.invoke, *invoke), invoke_again=True)

    return variants
