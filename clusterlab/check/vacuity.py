"""Detects properties that hold only because they never applied to any node.

There are two cases. If the nodes lack the fields or notes that a property looks for, no run could
violate the property, and `refuse_inapplicable` raises an error. If the nodes are suitable but the
runs never got far enough (no leader was elected, no operation succeeded), the report says VACUOUS
and includes the messages from `unchecked`.
"""

from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Sequence
from typing import Any

from clusterlab.check.global_state import GlobalState, NodeView
from clusterlab.check.preconditions import Need
from clusterlab.check.properties import Property
from clusterlab.core.errors import ScenarioError
from clusterlab.core.node import Node

CLASSES_SHOWN = 4


def needs_of(properties: Iterable[Property]) -> set[Need]:
    """Return all the needs of these properties."""
    return {need for prop in properties for need in prop.needs}


def refuse_if_none_applies(properties: Sequence[Property], nodes: Sequence[Node]) -> None:
    """Raise ScenarioError if no node has the fields that any of the properties looks for.

    This check runs first, so that a long run isn't wasted.
    """
    if all(missing_fields(prop, nodes) for prop in properties):
        refuse_inapplicable(properties, nodes, unmet=())


def refuse_inapplicable(
    properties: Iterable[Property], nodes: Sequence[Node], unmet: Collection[str]
) -> None:
    """Raise ScenarioError if a property cannot apply to any of these nodes.

    Args:
        properties: The properties that were checked.
        nodes: All nodes, including clients.
        unmet: The descriptions of the needs that no run has met.
    """
    names_by_lack = defaultdict(list)
    for prop in properties:
        impossible = (
            need.what
            for need in prop.needs
            if need.what in unmet and not any(map(need.is_possible, nodes))
        )
        if lack := missing_fields(prop, nodes) or next(impossible, ""):
            names_by_lack[lack].append(prop.name)
    if not names_by_lack:
        return
    problems = [
        f"{', '.join(names)} never applied to any node: "
        f"{'it looks' if len(names) == 1 else 'they look'} for {lack}."
        for lack, names in names_by_lack.items()
    ]
    advice = (
        "Use these names in your class, write a property that reads your own fields with "
        "`always(name, predicate)`, or leave the property out."
    )
    raise ScenarioError("\n".join([*problems, *_describe(nodes), advice]))


def unchecked(properties: Iterable[Property], unmet: Collection[str]) -> list[str]:
    """Return one message per unmet need, naming the properties that have that need."""
    names_by_need = defaultdict(list)
    for prop in properties:
        for need in prop.needs:
            if need.what in unmet:
                names_by_need[need.what].append(prop.name)
    return [
        f"{', '.join(names)} checked nothing, because no run had {what}"
        for what, names in names_by_need.items()
    ]


def _describe(nodes: Sequence[Node]) -> list[str]:
    fields = {type(node).__name__: (*node._durable, *node._volatile) for node in nodes}
    return [
        f"The fields of {name} are: {', '.join(names) or 'none'}."
        for name, names in list(fields.items())[:CLASSES_SHOWN]
    ]


# --- missing fields ------------------------------------------------------------------------------
#
# The predicate is called once on stand-ins for the nodes. If the predicate looks only for
# attributes that no node has, it gives the same answer in every state, because a node never gains
# attributes.


def missing_fields(one: Property, nodes: Sequence[Node]) -> str:
    """If no node has the fields that a property looks for, name those fields.

    Otherwise, return an empty string.
    """
    probe = _Probe(one, nodes)
    try:
        answers = list(probe.answers())
    except (_ReadsState, Exception):  # noqa: BLE001 - the real run reports a predicate that raises
        return ""
    finally:
        probe.is_active = False
    if not probe.missed or (one.kind != "sometimes" and any(a is not True for a in answers)):
        return ""
    if probe.read_more_than_nodes:
        # The result may still depend on notes or messages, unless the property's `reads` shows that
        # it concerns only the missing fields.
        others = set(one.reads or ()).difference(*probe.missed)
        if not one.reads or any(hasattr(node, name) for node in nodes for name in others):
            return ""
    groups = (", ".join(f"`{name}`" for name in names) for names in probe.missed)
    return f"a node with {' or with '.join(groups)}"


class _ReadsState(BaseException):
    """Stops a predicate as soon as it has found something to check."""


class _Probe:
    """Calls a predicate and records what it looks for."""

    def __init__(self, about: Property, nodes: Sequence[Node]) -> None:
        self.about = about
        self.nodes = nodes
        self.missed: dict[tuple[str, ...], None] = {}
        """The groups of attributes that were looked for and not found, in order."""
        self.read_more_than_nodes = False
        self.is_active = True

    def answers(self) -> Iterator[Any]:
        """Call the predicate on the world. For a step property, call it on each node instead."""
        views = {node.id: _ProbedNode(node, self) for node in self.nodes}
        if self.about.kind == "step":
            yield from (self.about.predicate(view, view) for view in views.values())
        else:
            yield self.about.predicate(_ProbedWorld(views, self))

    def found(self) -> None:
        """Stop evaluating the predicate, because it applies to at least one node."""
        if self.is_active:
            raise _ReadsState


class _ProbedNode(NodeView):
    __slots__ = ("_probe",)

    def __init__(self, node: Node, probe: _Probe) -> None:
        super().__init__(node)
        object.__setattr__(self, "_probe", probe)

    def __getattr__(self, name: str) -> Any:
        if not hasattr(self._node, name):
            self._probe.missed[name,] = None
        elif name != "id":
            self._probe.found()
        return super().__getattr__(name)


class _ProbedWorld(GlobalState):
    __slots__ = ("_probe",)

    def __init__(self, views: dict[str, _ProbedNode], probe: _Probe) -> None:
        ghost = probe.about.ghost
        super().__init__(views, frozenset(views), tuple, None if ghost is None else ghost.initial)
        self._probe = probe

    def __getattribute__(self, name: str) -> Any:
        if name in ("ghost", "messages", "up"):
            self._probe.read_more_than_nodes = True
        return super().__getattribute__(name)

    def having(self, *names: str) -> tuple[NodeView, ...]:
        if any(all(hasattr(node, name) for name in names) for node in self._probe.nodes):
            self._probe.found()
            return super().having(*names)
        self._probe.missed[names] = None
        return ()
