"""Detects steps whose result depends on the iteration order of a set.

That order can differ between processes. This module runs a step on equal nodes whose sets are
ordered differently, and compares the results.
"""

import itertools
from collections.abc import Callable, Hashable, Iterable, Iterator, Sequence
from contextlib import suppress
from functools import partial
from typing import Any, ClassVar, Self, TypeAlias

from clusterlab.core.errors import NodeError
from clusterlab.core.node import (
    Deliver,
    Effect,
    Env,
    Event,
    Fire,
    Node,
    Save,
    Step,
    run_in_place,
    snake_case,
)
from clusterlab.core.values import (
    MUTABLE_TYPES,
    canonical_key,
    dict_like,
    is_immutable,
    rebuild,
    sort_key,
)
from clusterlab.core.values.frozen import FREEZERS, THAWED_TYPES
from clusterlab.core.values.shapes import (
    PLAIN_TYPES,
    SHAPES,
    find_shared,
    has_shared_parts,
    mutable_parts,
    register_container,
)

STEPS_MAX = 200

Ordering: TypeAlias = Callable[[list[Any]], list[Any]]
SetFactory: TypeAlias = Callable[[type, Iterable[Any]], Any]
"""A function that builds a set from its type (set or frozenset) and its items."""

_SCALARS = frozenset((int, str, float, bool, type(None)))


def check_iteration_order(steps: Sequence[tuple[Node, Event]]) -> tuple[str, ...]:
    """Return a message for each handler that depended on the order of a set during a search.

    Checking only the first steps would reveal little, because most sets start out empty. This
    function samples up to STEPS_MAX steps from the whole search instead.

    Args:
        steps: The steps of the search, each as the node before the step and the event.
    """
    candidates = [
        (node, event)
        for node, event in steps
        if any(map(_may_have_an_order, node.__dict__.values()))
    ]
    problems: dict[str, str] = {}
    for node, event in candidates[:: len(candidates) // STEPS_MAX + 1]:
        with suppress(NodeError):  # the search itself reports a handler that raises
            if description := describe_order_dependence(node, event):
                handler = f"{type(node).__name__}.{handler_name(event)}"
                problems.setdefault(handler, f"{handler} {description}.")
    return tuple(problems.values())


def _may_have_an_order(value: Any) -> bool:
    if type(value) not in MUTABLE_TYPES:
        return SHAPES[type(value)].name == "record"
    return len(value) > 1 or bool(mutable_parts(value))


def describe_order_dependence(node: Node, event: Event) -> str:
    """Describe how the order of the node's sets changes the step. Return "" if it doesn't."""
    steps = _steps_in_each_order(node, event)
    keys = [step_result_key(*result) for result in steps]
    other = next((result for result, key in zip(steps, keys, strict=True) if key != keys[0]), None)
    if other is None:
        return ""
    return (
        "depends on the iteration order of a set, which can differ between processes: "
        f"{_describe_difference(steps[0].effects, other.effects)}. Iterate over sorted(...) instead"
    )


def _steps_in_each_order(node: Node, event: Event) -> list[Step]:
    """Run a step with the node's sets in three orders. Return [] if order can't matter."""
    field_names = (*node._durable, *node._volatile, *node._config)
    names = [  # an empty set counts, because the step may fill it
        name
        for name in field_names
        if any(isinstance(item, set | frozenset) for item in nested_values(vars(node)[name]))
    ]
    if not names or find_shared(node)[0]:  # reordering would separate shared objects
        return []
    steps = []
    for order in (_ascending, _descending, _rotated):
        after = node.copy()
        values, make = vars(after), partial(_ordered_set, order)
        values.update({name: rebuild_sets(values[name], make) for name in names})
        before = _Ordered.iterations
        effects = run_in_place(after, event, Env(1))
        if _Ordered.iterations == before:
            return []  # set order is observable only through iteration
        values.update({name: with_plain_sets(values[name]) for name in field_names})
        steps.append(Step(after, tuple(effects)))
    return steps


def handler_name(event: Event) -> str:
    """The name of the method that the event calls."""
    match event:
        case Deliver(msg=msg):
            return f"on_{snake_case(type(msg).__name__)}"
        case Fire(timer=timer):
            return f"on_{snake_case(type(timer).__name__)}"
    return "on_start"


def visible_effects(effects: Sequence[Effect]) -> tuple[Effect, ...]:
    """Return the externally visible effects, that is, all effects except disk writes."""
    return tuple(effect for effect in effects if not isinstance(effect, Save))


def step_result_key(node: Node, effects: Sequence[Effect]) -> tuple[Hashable, ...]:
    """Return a comparable key for the state and the effects after a step."""
    return (
        node.frozen_key(),
        *(canonical_key(with_plain_sets(effect)) for effect in visible_effects(effects)),
    )


def _describe_difference(a: Sequence[Effect], b: Sequence[Effect]) -> str:
    for first, second in itertools.zip_longest(visible_effects(a), visible_effects(b)):
        if (
            first is None
            or second is None
            or canonical_key(with_plain_sets(first)) != canonical_key(with_plain_sets(second))
        ):
            return (
                f"one order produces {with_plain_sets(first)}, and another produces "
                f"{with_plain_sets(second)}"
            )
    return "the resulting states differ"


# --- equal values in another order ---------------------------------------------------------------


def _ascending(items: list[Any]) -> list[Any]:
    return sorted(items, key=sort_key)


def _descending(items: list[Any]) -> list[Any]:
    return _ascending(items)[::-1]


def _rotated(items: list[Any]) -> list[Any]:
    items = _ascending(items)
    return items[len(items) // 2 :] + items[: len(items) // 2]


class _Ordered:
    """The base class for sets with a fixed iteration order.

    Sets that are computed from such a set keep the same order.
    """

    order: Ordering
    iterations: ClassVar[int] = 0
    """The total number of iterations over all instances."""

    def __iter__(self) -> Iterator[Any]:
        _Ordered.iterations += 1
        return iter(self.order(list(super().__iter__())))  # type: ignore[misc]

    def _with_items(self, items: Iterable[Any]) -> Any:
        return type(self)(items, self.order)  # type: ignore[call-arg]


class _OrderedSet(_Ordered, set[Any]):
    def __init__(self, items: Iterable[Any], order: Ordering) -> None:
        super().__init__(items)
        self.order = order

    def pop(self) -> Any:
        first = next(iter(self))
        self.remove(first)
        return first


class _OrderedFrozenSet(_Ordered, frozenset[Any]):
    def __new__(cls, items: Iterable[Any], order: Ordering) -> Self:
        new = super().__new__(cls, items)
        new.order = order
        return new


def _order_preserving_method(base: type, name: str) -> Callable[..., Any]:
    method = getattr(base, name)

    def ordered(self: _Ordered, *others: Any) -> Any:
        result = method(self, *others)
        return result if result is NotImplemented else self._with_items(result)

    ordered.__name__ = name
    return ordered


register_container(_OrderedSet, set)
PLAIN_TYPES[_OrderedFrozenSet] = frozenset
FREEZERS[_OrderedSet] = FREEZERS[set]

for _name in (
    *("__or__", "__and__", "__sub__", "__xor__", "__ror__", "__rand__", "__rsub__", "__rxor__"),
    *("union", "intersection", "difference", "symmetric_difference", "copy"),
):
    setattr(_OrderedSet, _name, _order_preserving_method(set, _name))
    setattr(_OrderedFrozenSet, _name, _order_preserving_method(frozenset, _name))


def _ordered_set(order: Ordering, kind: type, items: Iterable[Any]) -> Any:
    return (_OrderedSet if kind is set else _OrderedFrozenSet)(items, order)


def rebuild_sets(value: Any, make: SetFactory) -> Any:
    """Return an equal value whose sets are built by `make`.

    The result may share parts with the original. A value that refers to one object twice is
    returned as it is.
    """
    return value if has_shared_parts(value) else _rebuilt(value, make)


def _rebuilt(value: Any, make: SetFactory) -> Any:
    if type(value) in _SCALARS or type(value) in THAWED_TYPES:
        return value
    shape = SHAPES[type(value)].name
    if shape == "dict":
        items = {_rebuilt(key, make): _rebuilt(item, make) for key, item in value.items()}
        return dict_like(value, items)
    if shape in ("set", "frozenset"):
        return make(set if shape == "set" else frozenset, (_rebuilt(item, make) for item in value))
    return rebuild(value, lambda part: _rebuilt(part, make)) if _parts(value) else value


def with_plain_sets(value: Any) -> Any:
    """A copy of the value with ordinary sets."""
    return rebuild_sets(value, lambda kind, items: kind(items))


def nested_values(value: Any) -> Iterator[Any]:
    """Yield the value and everything nested inside it. A shared object is searched only once."""
    pending, searched = [value], set[int]()
    while pending:
        yield (value := pending.pop())
        if type(value) not in _SCALARS and id(value) not in searched:
            searched.add(id(value))
            pending += _parts(value)


def _parts(value: Any) -> Sequence[Any]:
    """Return a container's items or a record's attributes. Other values have no parts here."""
    shape = SHAPES[type(value)]
    is_opaque = shape.name in ("function", "node", "other")
    return () if is_opaque or (shape.is_mutable and is_immutable(value)) else (*shape.parts(value),)
