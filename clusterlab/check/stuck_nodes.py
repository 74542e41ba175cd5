"""Finds what keeps a liveness property from holding: some nodes, or a step that made it false.

A node counts as stuck only if it is behind. The property must hold without it, or with a peer's
state in its place, and must not hold with a state that the node itself has left.
"""

from collections.abc import Collection, Iterator, Mapping, Sequence
from itertools import combinations, islice
from typing import Any

from clusterlab.check.global_state import GlobalState, NodeView, RecordingView
from clusterlab.check.properties import Property, call_user_code
from clusterlab.check.serving import Served
from clusterlab.core.errors import ClusterlabError, is_built_in
from clusterlab.core.node import Node, NodeId
from clusterlab.core.trace import Trace
from clusterlab.replay.diagnosing.stalls import Obstacle
from clusterlab.replay.steps import RecordedStep, recorded_steps
from clusterlab.sim.world import World

SUBSETS_MAX = 200

type Nodes = Mapping[NodeId, Node]
type Reads = dict[tuple[NodeId, str], Any]


def unexamined(prop: Property) -> Obstacle:
    """Return what is known without the nodes' states: whether the explanation names stuck nodes."""
    return Obstacle(None if isinstance(prop, Served) or is_built_in(prop.predicate) else ())


def find_obstacle(prop: Property, nodes: Nodes, up: Collection[NodeId], trace: Trace) -> Obstacle:
    """Explain why a property is unmet at the end of a trace, where these nodes are up."""
    if prop.ghost is not None:  # it depends on the past
        return unexamined(prop)
    if isinstance(prop, Served):
        return unexamined(prop)._replace(fields=_fields_read(prop, nodes, up))
    if is_built_in(prop.predicate):
        return Obstacle(stuck_nodes(prop, nodes, up) or None)
    steps = recorded_steps(trace, trace.nodes)
    stuck = stuck_nodes(prop, nodes, up, steps)
    fields = _fields_read(prop, nodes, up)
    return Obstacle(stuck, None if stuck else _lapse(prop, nodes, up, steps), fields)


def record_obstacle(trace: Trace, prop: Property, world: World) -> None:
    """Store in a trace why a property is unmet in the world at its end, for its loop's story."""
    nodes = {name: world.node(name) for name in world.hosts}
    up = [name for name in nodes if not world.is_down(name)]
    trace.meta["obstacle"] = find_obstacle(prop, nodes, up, trace)._asdict()


def stuck_nodes(
    prop: Property, nodes: Nodes, up: Collection[NodeId], steps: Sequence[RecordedStep] = ()
) -> tuple[NodeId, ...]:
    """Return the running nodes that are behind, given the steps that led to their states.

    The result is empty if the fields don't single out any node, as when a cluster has no leader.
    """
    running = [name for name in nodes if name in up]

    def is_behind(name: NodeId, others: Nodes) -> bool:
        return not any(_holds(prop, {**others, name: old}, up) for old in _past(name, steps))

    for change in (_without, _with_peers):
        for count in range(1, len(running)):
            repairs = {
                subset: changed
                for subset in islice(combinations(running, count), SUBSETS_MAX)
                for changed in change(subset, nodes)
                if _holds(prop, changed, up)
            }
            if repairs:
                found = [s for s in repairs if all(is_behind(name, repairs[s]) for name in s)]
                return found[0] if len(found) == 1 else ()
    read = list(_reads(prop, nodes, up))
    if not read or _evaluate(prop, _views(nodes), up) is None:
        return ()
    # A predicate that looks nodes up by name gives up at the one that it reads last.
    name, field = read[-1]
    is_only_owner = [key for _, key in read].count(field) == 1
    return (name,) if name in up and is_only_owner and is_behind(name, nodes) else ()


def _without(subset: Collection[NodeId], nodes: Nodes) -> Iterator[Nodes]:
    yield {name: node for name, node in nodes.items() if name not in subset}


def _with_peers(subset: Collection[NodeId], nodes: Nodes) -> Iterator[Nodes]:
    """Yield the clusters in which some nodes have the state of another node of their class."""
    for name, peer in nodes.items():
        if name not in subset and all(type(nodes[one]) is type(peer) for one in subset):
            yield {**nodes, **dict.fromkeys(subset, peer)}


def _past(name: NodeId, steps: Sequence[RecordedStep]) -> Iterator[Node]:
    """Yield the states that a node has left since it last started, the latest first."""
    for step in (step for step in reversed(steps) if step.node == name):
        if step.changed:
            yield step.before
        if step.event.kind == "restart":
            return


def _lapse(
    prop: Property, nodes: Nodes, up: Collection[NodeId], steps: Sequence[RecordedStep]
) -> int | None:
    """Return the event of the step that last made the property false, if it ever held."""
    earlier = dict(nodes)
    for step in reversed(steps):
        if step.crashes or step.event.kind == "restart" or not step.number:
            return None  # until then, other nodes were up, or some hadn't started
        earlier[step.node] = step.before
        if step.changed and _holds(prop, earlier, up):
            return step.event.seq
    return None


def _fields_read(prop: Property, nodes: Nodes, up: Collection[NodeId]) -> tuple[str, ...]:
    return tuple(dict.fromkeys(field for _, field in _reads(prop, nodes, up)))


def _reads(prop: Property, nodes: Nodes, up: Collection[NodeId]) -> Reads:
    read: Reads = {}
    _evaluate(prop, {name: RecordingView(node, read) for name, node in nodes.items()}, up)
    return read


def _views(nodes: Nodes) -> dict[NodeId, NodeView]:
    return {name: NodeView(node) for name, node in nodes.items()}


def _holds(prop: Property, nodes: Nodes, up: Collection[NodeId]) -> bool:
    return _evaluate(prop, _views(nodes), up) is True


def _evaluate(prop: Property, views: Mapping[NodeId, NodeView], up: Collection[NodeId]) -> Any:
    state = GlobalState(views, frozenset(up).intersection(views), tuple)
    try:
        result = call_user_code(prop.name, prop.predicate, state)
    except ClusterlabError:
        return None  # the predicate needs a node that was left out
    return None if state.messages_were_read else result
