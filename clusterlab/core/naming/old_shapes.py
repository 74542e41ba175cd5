"""Decorators for classes whose constructor or tuple had a different shape in an earlier release."""

import sys
from collections.abc import Callable, Iterator
from functools import wraps
from opcode import opmap
from typing import Any, TypeAlias, TypeVar

C = TypeVar("C", bound=type)
Arguments: TypeAlias = tuple[tuple[Any, ...], dict[str, Any]]


def old_arguments(convert: Callable[..., Arguments]) -> Callable[[C], C]:
    """Pass the arguments of every constructor call through `convert`, which returns today's."""

    def decorate(cls: C) -> C:
        name = "__new__" if issubclass(cls, tuple) else "__init__"
        constructor = getattr(cls, name)

        @wraps(constructor)
        def with_new_keywords(self: Any, /, *args: Any, **kwargs: Any) -> Any:
            args, kwargs = convert(*args, **kwargs)
            return constructor(self, *args, **kwargs)

        setattr(
            cls, name, staticmethod(with_new_keywords) if name == "__new__" else with_new_keywords
        )
        return cls

    return decorate


def also_unpacks_as(*lengths: int) -> Callable[[C], C]:
    """Let `a, b, c = value` keep working for a named tuple that had these lengths in old releases.

    No fixed shape can do this, because programs for different releases unpack the result of the
    same call into different numbers of names. Python doesn't tell an object that number, so it is
    read from the instruction that the caller is running. Any other iteration yields all fields.

    Don't use this for another class. A named tuple that a release offered must not gain fields.
    """

    def iterate(self: tuple[Any, ...]) -> Iterator[Any]:
        caller = sys._getframe(1)
        operation, count = caller.f_code.co_code[caller.f_lasti : caller.f_lasti + 2]
        is_old_shape = operation == opmap["UNPACK_SEQUENCE"] and count in lengths
        return iter(self[:count]) if is_old_shape else tuple.__iter__(self)

    def decorate(cls: C) -> C:
        cls.__iter__ = iterate  # type: ignore[attr-defined]
        return cls

    return decorate
