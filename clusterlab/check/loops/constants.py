"""Finds the numbers with which a node's code could compare a counter that keeps growing."""

import inspect
from collections.abc import Iterable
from types import CodeType, FunctionType
from typing import Any

from clusterlab.core.node import Node


def largest_constant(nodes: Iterable[Node], limit: int) -> int:
    """Return the largest number up to `limit` in the nodes' fields, classes and modules."""
    pending: list[Any] = []
    modules = set[str]()
    for node in nodes:
        classes = [cls for cls in type(node).__mro__ if cls not in Node.__mro__]
        modules.update(cls.__module__ for cls in classes)
        pending += [*classes, node.configuration(), node.state()]
    largest, seen = 0, dict[int, Any]()
    while pending:
        value = pending.pop()
        if type(value) in (int, float):
            largest = max(largest, int(abs(value))) if abs(value) <= limit else largest
        elif id(value) not in seen:
            seen[id(value)] = value  # keeps it alive, so that its ID isn't reused
            pending += _parts(value, modules)
    return largest


def _parts(value: Any, modules: set[str]) -> Iterable[Any]:
    match value:
        case dict():
            return value.values()
        case tuple() | list() | set() | frozenset():
            return value
        case type() if value.__module__ in modules:
            return vars(value).values()
        case property():
            return [value.fget]
        case staticmethod() | classmethod():
            return [value.__func__]
        case CodeType():
            return value.co_consts
        case FunctionType() if value.__module__ in modules:
            used = inspect.getclosurevars(value)
            return [value.__code__, value.__defaults__, used.globals, used.nonlocals]
    return ()
