"""Pickles the variables of modules, so that another process can rebuild the modules.

cloudpickle gives each copied function its own copy of the global variables. Here, the functions of
a module keep sharing the module's variables.
"""

import sys
from annotationlib import Format, get_annotations
from collections.abc import Collection, Mapping
from contextlib import suppress
from dataclasses import is_dataclass
from importlib import import_module
from pkgutil import resolve_name
from types import CellType, CodeType, FunctionType, ModuleType
from typing import Any

from clusterlab._runtime.shipping import Reduced, by_attributes, dumps_by_value, is_importable


def dumps_modules(variables: Mapping[str, Mapping[str, Any]]) -> bytes:
    """Pickle the variables of each named module, including its classes and functions.

    Unpickling assigns them in order, to the modules with the same names in `sys.modules`.

    Raises:
        BadValue: Something can't be pickled.
    """

    def reducer(obj: Any) -> Reduced | None:
        if type(obj) is ModuleType and obj.__name__ in variables:
            return import_module, (obj.__name__,)
        if is_dataclass(type(obj)) and "__reduce__" in vars(type(obj)):
            load, arguments = obj.__reduce__()[:2]
            if load is resolve_name and arguments[0].partition(":")[0] in variables:
                return by_attributes(obj)  # a property, whose name has no value yet
        return bound_to_module(obj, variables)

    assignments = [
        _Call(_assign, name, *item) for name in variables for item in variables[name].items()
    ]
    return dumps_by_value(assignments, reducer, copied=variables)


class _Call:
    """Calls a function when it is unpickled."""

    def __init__(self, function: Any, *arguments: Any) -> None:
        self._reduced = function, arguments

    def __reduce__(self) -> Reduced:
        return self._reduced


def _assign(module: str, key: str, value: Any) -> None:
    vars(sys.modules[module])[key] = value


def bound_to_module(obj: Any, modules: Collection[str]) -> Reduced | None:
    """Pickle a function by value, but let it use its module's variables instead of copies."""
    if type(obj) is not FunctionType:
        return None
    module = str(obj.__globals__.get("__name__"))
    if module not in modules or obj.__globals__ is not vars(sys.modules[module]):
        return None
    home = str(obj.__module__)
    if is_importable(home) and vars(sys.modules[home]).get(obj.__qualname__) is obj:
        return None
    names = ("__name__", "__qualname__", "__module__", "__doc__", "__defaults__", "__kwdefaults__")
    attributes = {name: getattr(obj, name) for name in (*names, "__dict__")}
    attributes["__annotations__"] = get_annotations(obj, format=Format.FORWARDREF)
    cells = {}
    for index, cell in enumerate(obj.__closure__ or ()):
        with suppress(ValueError):  # the variable has no value yet
            cells[index] = cell.cell_contents
    return _new_function, (obj.__code__, module), (attributes, cells), None, None, _fill_function


def _new_function(code: CodeType, module: str) -> FunctionType:
    cells = tuple(CellType() for _ in code.co_freevars)
    return FunctionType(code, vars(import_module(module)), closure=cells)


def _fill_function(function: Any, state: tuple[dict[str, Any], dict[int, Any]]) -> None:
    for name, value in state[0].items():
        setattr(function, name, value)
    for index, value in state[1].items():
        function.__closure__[index].cell_contents = value
