"""Detects properties that hold only because they never applied to any node.

There are two cases. If the nodes lack the fields or notes that a property looks for, no run could
violate the property, and `require_all_applicable` raises an error. If the nodes are suitable but
the runs never got far enough (no leader was elected, no operation succeeded), the report says
VACUOUS and includes the messages from `describe_vacuous`.
"""

from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Sequence
from typing import Any

from clusterlab.check.global_state import GlobalState, NodeView
from clusterlab.check.preconditions import Precondition
from clusterlab.check.properties import Property, is_built_in_property
from clusterlab.core.errors import ScenarioError
from clusterlab.core.message import Message, message_classes
from clusterlab.core.naming.lookup import closest_name
from clusterlab.core.node import Node

CLASSES_SHOWN = 4


def preconditions_of(properties: Iterable[Property]) -> set[Precondition]:
    """Return all the preconditions of these properties."""
    return {precondition for prop in properties for precondition in prop.preconditions}


def require_any_applicable(properties: Sequence[Property], nodes: Sequence[Node]) -> None:
    """Raise ScenarioError if no node has the fields that any of the properties looks for.

    This check runs first, so that a long run isn't wasted.
    """
    _require_known_messages(properties)
    if all(missing_fields(prop, nodes) for prop in properties):
        require_all_applicable(properties, nodes, unmet=())


def _require_known_messages(properties: Iterable[Property]) -> None:
    """Refuse a misspelled name in `messages`, with which a property would see no message."""
    for prop in properties:
        if not prop.messages or is_built_in_property(prop):
            continue
        known = {Message.__name__} | {cls.__name__ for cls in message_classes()}
        for name in prop.messages:
            if name not in known:
                closest = closest_name(name, known)
                advice = f"Did you mean {closest}?" if closest else "List the classes themselves."
                raise ScenarioError(
                    f"Property {prop.name!r} lists {name!r} in `messages`, but no message class "
                    f"has that name. {advice}"
                )


def require_all_applicable(
    properties: Iterable[Property], nodes: Sequence[Node], unmet: Collection[str]
) -> None:
    """Raise ScenarioError if a property cannot apply to any of these nodes.

    Args:
        properties: The properties that were checked.
        nodes: All nodes, including clients.
        unmet: The descriptions of the preconditions that no run has met.
    """
    names_by_missing = defaultdict(list)
    for prop in properties:
        impossible = (
            precondition.description
            for precondition in prop.preconditions
            if precondition.description in unmet and not any(map(precondition.is_possible, nodes))
        )
        if missing := missing_fields(prop, nodes) or next(impossible, ""):
            names_by_missing[missing].append(prop.name)
    if not names_by_missing:
        return
    problems = [
        f"{', '.join(names)} never applied to any node: "
        f"{'it looks' if len(names) == 1 else 'they look'} for {missing}."
        for missing, names in names_by_missing.items()
    ]
    advice = (
        "Use these names in your class, write a property that reads your own fields with "
        "`always(name, predicate)`, or leave the property out."
    )
    raise ScenarioError("\n".join([*problems, *_describe_fields(nodes), advice]))


def describe_vacuous(properties: Iterable[Property], unmet: Collection[str]) -> list[str]:
    """Return one message per unmet precondition, naming the properties that have it."""
    names_by_precondition = defaultdict(list)
    for prop in properties:
        for precondition in prop.preconditions:
            if precondition.description in unmet:
                names_by_precondition[precondition.description].append(prop.name)
    return [
        f"{', '.join(names)} checked nothing, because no run had {description}"
        for description, names in names_by_precondition.items()
    ]


def _describe_fields(nodes: Sequence[Node]) -> list[str]:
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


def missing_fields(prop: Property, nodes: Sequence[Node]) -> str:
    """If no node has the fields that a property looks for, name those fields.

    Otherwise, return an empty string.
    """
    probe = _Probe(prop, nodes)
    try:
        results = list(probe.results())
    except _PropertyApplies, Exception:  # noqa: BLE001 - the real run reports a predicate that raises
        return ""
    finally:
        probe.is_active = False
    if not probe.missing_attributes or (
        prop.kind != "sometimes" and any(a is not True for a in results)
    ):
        return ""
    if probe.reads_beyond_fields:
        # The result may still depend on notes or messages, unless the property's `reads` shows that
        # it concerns only the missing fields.
        others = set(prop.reads or ()).difference(*probe.missing_attributes)
        if not prop.reads or any(hasattr(node, name) for node in nodes for name in others):
            return ""
    groups = (", ".join(f"`{name}`" for name in names) for names in probe.missing_attributes)
    return f"a node with {' or with '.join(groups)}"


class _PropertyApplies(BaseException):
    """Stops a predicate as soon as it has found something to check."""


class _Probe:
    """Calls a predicate and records what it looks for."""

    def __init__(self, prop: Property, nodes: Sequence[Node]) -> None:
        self.prop = prop
        self.nodes = nodes
        self.missing_attributes: dict[tuple[str, ...], None] = {}
        """The groups of attributes that were looked for and not found, in order."""
        self.reads_beyond_fields = False
        self.is_active = True

    def results(self) -> Iterator[Any]:
        """Call the predicate on the global state or, for a step property, on each node."""
        views = {node.id: _ProbedNode(node, self) for node in self.nodes}
        if self.prop.kind == "step":
            yield from (self.prop.predicate(view, view) for view in views.values())
        else:
            yield self.prop.predicate(_ProbedState(views, self))

    def stop_evaluating(self) -> None:
        """Stop evaluating the predicate, because it applies to at least one node."""
        if self.is_active:
            raise _PropertyApplies


class _ProbedNode(NodeView):
    __slots__ = ("_probe",)

    def __init__(self, node: Node, probe: _Probe) -> None:
        super().__init__(node)
        object.__setattr__(self, "_probe", probe)

    def __getattr__(self, name: str) -> Any:
        if not hasattr(self._node, name):
            self._probe.missing_attributes[name,] = None
        elif name != "id":
            self._probe.stop_evaluating()
        return super().__getattr__(name)


class _ProbedState(GlobalState):
    __slots__ = ("_probe",)

    def __init__(self, views: dict[str, _ProbedNode], probe: _Probe) -> None:
        ghost = probe.prop.ghost
        super().__init__(views, frozenset(views), tuple, None if ghost is None else ghost.initial)
        self._probe = probe

    def __getattribute__(self, name: str) -> Any:
        if name in ("ghost", "messages", "up"):
            self._probe.reads_beyond_fields = True
        return super().__getattribute__(name)

    def having(self, *names: str) -> tuple[NodeView, ...]:
        if any(all(hasattr(node, name) for name in names) for node in self._probe.nodes):
            self._probe.stop_evaluating()
            return super().having(*names)
        self._probe.missing_attributes[names] = None
        return ()
