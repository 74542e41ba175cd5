"""The import hook for old module paths, which are listed in `moved.py`.

Importing an old path returns the current module itself, not a copy. The hook never changes a
current module.
"""

import sys
from collections.abc import Sequence
from importlib import import_module
from importlib.abc import Loader, MetaPathFinder
from importlib.machinery import ModuleSpec, PathFinder
from importlib.util import find_spec
from types import CodeType, ModuleType
from typing import Any

from clusterlab._compat.moved import DISSOLVED_PACKAGES, former_submodules, today


class _AliasLoader(Loader):
    """Loads the current module when its old name is imported."""

    is_redirect = True

    def __init__(self, target: ModuleSpec) -> None:
        self.target = target

    def create_module(self, spec: ModuleSpec) -> ModuleType:
        module = import_module(self.target.name)
        spec.loader_state = module.__spec__
        return module

    def exec_module(self, module: ModuleType) -> None:
        """Restore the module's own spec, which the import system has just overwritten."""
        assert module.__spec__ is not None
        module.__spec__ = module.__spec__.loader_state

    def get_code(self, _name: str) -> CodeType:
        """Return the code that `python -m old.name` runs."""
        loader: Any = self.target.loader
        code: CodeType = loader.get_code(self.target.name)
        return code


class _DissolvedPackageLoader(Loader):
    """Loads an empty package that imports its old submodules on attribute access."""

    is_redirect = True

    def exec_module(self, module: ModuleType) -> None:
        def find_submodule(name: str) -> ModuleType:
            if name.startswith("_") or find_spec(f"{module.__name__}.{name}") is None:
                raise AttributeError(f"module {module.__name__!r} has no attribute {name!r}")
            return import_module(f"{module.__name__}.{name}")

        vars(module)["__getattr__"] = find_submodule


class _OldNameFinder(MetaPathFinder):
    """Finds modules by their old names."""

    def find_spec(
        self, fullname: str, path: Sequence[str] | None, target: ModuleType | None = None
    ) -> ModuleSpec | None:
        package, _, name = fullname.partition(".")
        if package != "clusterlab":
            return None
        if name in DISSOLVED_PACKAGES:
            return ModuleSpec(fullname, _DissolvedPackageLoader(), is_package=True)
        if today(name) != name:
            return _alias_spec(fullname, today(name))
        # A current submodule takes precedence over a former one with the same name.
        if name in former_submodules() and PathFinder.find_spec(fullname, path, target) is None:
            return _alias_spec(fullname, former_submodules()[name])
        return None


def _alias_spec(old_name: str, module: str) -> ModuleSpec | None:
    target = find_spec(f"clusterlab.{module}")
    if target is None:
        return None
    is_package = target.submodule_search_locations is not None
    return ModuleSpec(old_name, _AliasLoader(target), origin=target.origin, is_package=is_package)


def install() -> None:
    """Install the import hook, unless it is installed already. This loads no modules."""
    if not any(type(finder).__name__ == _OldNameFinder.__name__ for finder in sys.meta_path):
        sys.meta_path.insert(0, _OldNameFinder())
