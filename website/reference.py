"""Write the source of the API reference: one page of autodoc directives per public module."""

import ast
import inspect
import sys
from collections.abc import Iterator
from functools import cache
from importlib import import_module
from textwrap import indent
from types import ModuleType

from clusterlab._api import PUBLIC_MODULES
from website.docstrings import to_rst

INTRODUCTION = """\
API reference
=============

These modules make up clusterlab's public API. Most programs need only the first one, as in
``from clusterlab import Cluster, Raft, watch``. To look up a name, use the search box or the
:ref:`alphabetical index <genindex>`.
"""


def public_names() -> list[str]:
    """Return the qualified form of every name in the `__all__` of a public module."""
    return [f"{module}.{name}" for module in PUBLIC_MODULES for name in _exports(module)]


def pages() -> dict[str, str]:
    """Return the reStructuredText of every page of the reference, keyed by file name."""
    modules = _documented_modules()
    # Each object is documented once, under the first name that it has. Other names link to it.
    homes = {id(import_module(module)): module for module in modules if module in PUBLIC_MODULES}
    for module, members in modules.items():
        for name, value in members.items():
            if _has_own_docstring(value):
                homes.setdefault(id(value), f"{module}.{name}")
    _assign_internal_bases([v for members in modules.values() for v in members.values()], homes)
    found = {f"api/{name}.rst": _page(name, members, homes) for name, members in modules.items()}
    return {**found, "api/index.rst": _index(sorted(modules))}


def _assign_internal_bases(values: list[object], homes: dict[int, str]) -> None:
    """Document the members of each internal base class under its first direct public subclass."""
    classes = [value for value in values if inspect.isclass(value)]
    public = set(classes)
    for cls in classes:
        parents = public.intersection(cls.__mro__[1:])
        inherited = {base for parent in parents for base in parent.__mro__}
        for base in cls.__mro__[1:]:
            if base not in inherited and base.__module__.startswith("clusterlab"):
                homes.setdefault(id(base), homes[id(cls)])


def _documented_modules() -> dict[str, dict[str, object]]:
    """Return the members of each public module, and of each module that one of them exports."""
    modules = {name: _exports(name) for name in PUBLIC_MODULES}
    for parent in PUBLIC_MODULES:
        for name, value in modules[parent].items():
            if isinstance(value, ModuleType) and value.__name__ not in PUBLIC_MODULES:
                modules[f"{parent}.{name}"] = _exports(value.__name__)
    return modules


def _exports(module_name: str) -> dict[str, object]:
    """Return a module's `__all__`, or else the documented public names that it defines."""
    module = import_module(module_name)
    defined = (name for name, text in _definitions(module).items() if text and name[0] != "_")
    names = sorted(vars(module).get("__all__") or defined, key=str.lower)
    __import__(module_name, fromlist=names)  # also imports the names that are submodules
    return {name: getattr(module, name) for name in names}


def _has_own_docstring(value: object) -> bool:
    return inspect.isclass(value) or inspect.isroutine(value) or inspect.ismodule(value)


def _index(modules: list[str]) -> str:
    lines = [INTRODUCTION, ".. list-table::", "   :class: modules", ""]
    for name in modules:
        summary = (inspect.getdoc(_resolve(name)) or "").partition("\n\n")[0]
        lines += [f"   * - :py:mod:`{name}`", f"     - {' '.join(to_rst(summary).split())}"]
    return "\n".join([*lines, "", ".. toctree::", "   :hidden:", "", *map("   {}".format, modules)])


def _resolve(name: str) -> ModuleType:
    """Return the module with this public name, which may differ from its own name."""
    parent, _, child = name.rpartition(".")
    return import_module(name) if name in PUBLIC_MODULES else getattr(import_module(parent), child)


def _page(module: str, members: dict[str, object], homes: dict[int, str]) -> str:
    parts = [f"``{module}``\n{'=' * (len(module) + 4)}", f".. py:module:: {module}"]
    parts.append(to_rst(inspect.getdoc(_resolve(module)) or ""))
    for name, value in members.items():
        parts.extend(_entry(module, name, value, homes))
    return "\n\n".join(parts) + "\n"


def _entry(module: str, name: str, value: object, homes: dict[int, str]) -> Iterator[str]:
    home = homes.get(id(value))
    if home is None:
        # autodoc can't find the docstring of a constant that was imported from another module.
        yield f".. py:data:: {name}"
        yield indent(to_rst(_constant_docstring(name, value)), "   ")
    elif home != f"{module}.{name}":
        yield f".. py:data:: {name}\n\n   The same as :py:obj:`{home}`."
    elif inspect.ismodule(value):
        yield f"See also the module :py:mod:`{home}`."
    elif inspect.isclass(value):
        yield from _class_entry(name, value, homes)
    else:
        yield f".. autofunction:: {name}"


def _class_entry(name: str, cls: type, homes: dict[int, str]) -> Iterator[str]:
    """Document a class, including the inherited methods that aren't documented anywhere else."""
    home, bases = homes[id(cls)], cls.__mro__[1:]
    elsewhere = [base for base in bases if homes.get(id(base)) != home]
    kind = "exception" if issubclass(cls, BaseException) else "class"
    yield (
        f".. auto{kind}:: {name}\n   :members:\n"
        f"   :inherited-members: {', '.join(base.__name__ for base in elsewhere)}"
    )
    # Link to the nearest documented bases. Their entries link to the more distant ones.
    documented = [base for base in elsewhere if id(base) in homes]
    for base in documented:
        if any(base in other.__mro__[1:] for other in documented):
            continue
        link = f":py:class:`~{homes[id(base)]}`"
        if homes[id(base)].endswith(f".{base.__name__}"):
            yield f"   Inherits from {link}."
        else:
            yield f"   Inherits from ``{base.__name__}``, whose members are listed under {link}."


def _constant_docstring(name: str, value: object) -> str:
    """Return the docstring of a constant, from the module that defines it."""
    for module_name, module in list(sys.modules.items()):
        is_ours = module_name.partition(".")[0] == "clusterlab"
        if is_ours and vars(module).get(name) is value and (text := _definitions(module).get(name)):
            return text
    return ""


@cache
def _definitions(module: ModuleType) -> dict[str, str]:
    """Return the docstring of each name that a module's source defines, or "" if it has none."""
    body = ast.parse(inspect.getsource(module)).body if module.__doc__ else []
    found = {}
    for node, following in zip(body, [*body[1:], None], strict=False):
        match node:
            case ast.FunctionDef(name=name) | ast.ClassDef(name=name):
                found[name] = ast.get_docstring(node) or ""
            case ast.Assign(targets=[ast.Name(id=name)]) | ast.AnnAssign(target=ast.Name(id=name)):
                match following:
                    case ast.Expr(value=ast.Constant(value=str(text))):
                        found[name] = inspect.cleandoc(text)
                    case _:
                        found[name] = ""
    return found
