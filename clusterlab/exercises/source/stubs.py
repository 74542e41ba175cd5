"""Replaces the reference solution with stubs, and recognizes methods that are still empty."""

import dis
import functools
import inspect
import sys
import types
from collections.abc import Callable
from typing import Any

from clusterlab.core.errors import NodeError
from clusterlab.core.node import Node
from clusterlab.core.signatures import signature_of
from clusterlab.exercises.courses import is_course_module, is_protocol_module

CALLS_THE_SOLUTION = "answer can't call"
"""Identifies the error of a stub. Only the error's text comes back from the grader's sandbox."""


def is_empty(function: Any) -> bool:
    """Whether a function's body contains nothing but a docstring, `...` or `pass`."""
    function = inspect.unwrap(getattr(function, "__func__", function))  # unwraps a static method
    if not inspect.isfunction(function):
        return False
    return _instructions(function) == _instructions(_empty)


def _empty() -> None:
    """An empty function for `is_empty` to compare against.

    The bytecode of an empty function depends on the Python version, so it can't be hard-coded.
    """


def _instructions(function: Callable[..., Any]) -> list[tuple[str, Any]]:
    code = dis.get_instructions(function)
    return [(op.opname, op.argval) for op in code if op.opname != "NOP"]


def replace_with_stubs(
    base: type[Any], parts: tuple[str | Callable[..., Any], ...], *, permanently: bool = False
) -> None:
    """Replace the reference solution with stubs, so that an answer can't call the solution.

    The stubs raise an exception when they are called.

    Args:
        base: The exercise's base class.
        parts: The methods of `base` (by name) and the functions to replace. A function is replaced
            in every clusterlab module that contains it.
        permanently: Discard the originals. By default, `reference_class` still has them.
    """

    def stub_for(part: Callable[..., Any], owner: str) -> Callable[..., Any]:
        name = part.__name__

        @functools.wraps(part)
        def stub(*_: Any) -> None:
            raise NodeError(
                f"Your {CALLS_THE_SOLUTION} {owner}.{name}, because it is part of what this "
                "exercise asks you to write. Implement that logic yourself."
            )

        del vars(stub)["__wrapped__"]  # hides the solution
        vars(stub)["__signature__"] = signature_of(part)
        return stub

    if not permanently:
        names = [part for part in parts if isinstance(part, str)]
        methods = {name: inspect.getattr_static(base, name) for name in names}
        _originals[base] = type(base.__name__, (base,), {**methods, "__module__": base.__module__})
    for part in parts:
        if isinstance(part, str):
            setattr(base, part, stub_for(getattr(base, part), base.__name__))
            continue
        replacement = stub_for(part, part.__module__)
        for module in modules_with(part):
            setattr(module, part.__name__, replacement)


_originals: dict[type[Any], type[Any]] = {}
"""Maps each class that had methods removed to a subclass that still has those methods."""


def forget_original(base: type[Any]) -> None:
    """Record that a class has its own methods again, so that it no longer needs a substitute."""
    _originals.pop(base, None)


def reference_class(answer: type[Any]) -> type[Any]:
    """Return the reference implementation that an answer derives from, with all of its methods.

    If `replace_with_stubs` has removed methods from a base class, this returns a complete version
    of that class.
    """
    bases = [cls for cls in answer.__mro__ if issubclass(cls, Node) and cls is not Node]
    provided = (cls for cls in bases if is_protocol_module(cls.__module__))
    return next((_originals[cls] for cls in bases if cls in _originals), None) or next(
        provided, bases[-1]
    )


def modules_with(function: Callable[..., Any]) -> list[types.ModuleType]:
    """Return the loaded clusterlab modules that contain this function under its original name."""
    provided = [
        m for n, m in sys.modules.items() if n.startswith("clusterlab.") or is_course_module(n)
    ]
    return [module for module in provided if vars(module).get(function.__name__) is function]
