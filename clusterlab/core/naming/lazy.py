"""Lazy re-exports, so that importing one module of a package doesn't load all the others."""

import sys
from collections.abc import Callable
from importlib import import_module
from typing import Any


def lazy_exports(package: str, *submodules: str) -> Callable[[str], Any]:
    """Return a module-level `__getattr__` (PEP 562) for a package.

    The first time that a name in the package's `__all__` is used, the submodules are imported in
    the given order until the name is found. List the cheapest submodules first.
    """

    def load(name: str) -> Any:
        namespace = vars(sys.modules[package])
        if name in namespace["__all__"]:
            for submodule in submodules:
                candidates = vars(import_module(f"{package}.{submodule}"))
                if name in candidates:
                    namespace[name] = candidates[name]
                    return candidates[name]
        raise AttributeError(f"module {package!r} has no attribute {name!r}")

    return load
