"""Finds the nodes that keep a liveness property from holding."""

from collections.abc import Collection, Mapping
from itertools import combinations, islice
from typing import Any

from clusterlab.check.global_state import GlobalState, NodeView, RecordingView
from clusterlab.check.properties import Property, call_user_code
from clusterlab.check.serving import Served
from clusterlab.core.errors import ClusterlabError
from clusterlab.core.node import Node, NodeId
from clusterlab.core.trace import Trace
from clusterlab.core.values import equal
from clusterlab.sim.world import World

SUBSETS_MAX = 200


def stuck_nodes(
    prop: Property, nodes: Mapping[NodeId, Node], up: Collection[NodeId]
) -> tuple[NodeId, ...]:
    """Return the fewest running nodes without which an unmet property would hold.

    If there are several such sets, their nodes are all returned. The result is empty if the fields
    don't single out any node, as when a cluster has no leader.
    """
    if prop.ghost is not None or isinstance(prop, Served):
        return ()  # these depend on the past, and their explanations name the nodes
    running = [name for name in nodes if name in up]
    for count in range(1, len(running)):
        subsets = islice(combinations(running, count), SUBSETS_MAX)
        if found := [subset for subset in subsets if _holds_without(subset, prop, nodes, up)]:
            return tuple(dict.fromkeys(name for subset in found for name in subset))
    return _last_read(prop, nodes, up)


def record_stuck_node(trace: Trace, prop: Property, world: World) -> None:
    """Store in a trace which node is stuck in the world at its end, for the story of its loop."""
    nodes = {name: world.node(name) for name in world.hosts}
    for name in stuck_nodes(prop, nodes, [name for name in nodes if not world.is_down(name)])[:1]:
        trace.meta["stuck"] = name


def _holds_without(
    absent: Collection[NodeId], prop: Property, nodes: Mapping[NodeId, Node], up: Collection[NodeId]
) -> bool:
    views = {name: NodeView(node) for name, node in nodes.items() if name not in absent}
    return _evaluate(prop, views, up) is True


def _last_read(
    prop: Property, nodes: Mapping[NodeId, Node], up: Collection[NodeId]
) -> tuple[NodeId, ...]:
    """Return the node at which a predicate that looks nodes up by name gave up.

    A predicate that has read the same values everywhere was looking for any node.
    """
    read: dict[tuple[NodeId, str], Any] = {}
    views: dict[NodeId, NodeView] = {name: RecordingView(one, read) for name, one in nodes.items()}
    if _evaluate(prop, views, up) is not False or not read:
        return ()
    (name, field), value = next(reversed(read.items()))
    others = [other for (node, key), other in read.items() if key == field and node != name]
    is_like_others = any(equal(other, value) for other in others)
    return (name,) if name in up and not is_like_others else ()


def _evaluate(prop: Property, views: Mapping[NodeId, NodeView], up: Collection[NodeId]) -> Any:
    state = GlobalState(views, frozenset(up).intersection(views), tuple)
    try:
        result = call_user_code(prop.name, prop.predicate, state)
    except ClusterlabError:
        return None  # the predicate needs a node that was left out
    return None if state.messages_were_read else result
