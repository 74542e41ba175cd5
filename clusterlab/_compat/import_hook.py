"""The import hook that applies the redirect table in `moved.py`.

Importing an old module name returns the current module itself, not a copy. If names have moved out
of a module, the module gets a `__getattr__` that looks them up in their new location. After a
module is loaded, the hook also runs the functions that `old_members.py` registered for that module.
"""

import sys
from collections import defaultdict
from collections.abc import Sequence
from importlib import import_module
from importlib.abc import Loader, MetaPathFinder
from importlib.machinery import ModuleSpec, PathFinder
from importlib.util import find_spec
from types import CodeType, ModuleType
from typing import Any

from clusterlab._compat.moved import DISSOLVED_PACKAGES, MOVED, today


def _full_name(module: str) -> str:
    return f"clusterlab.{module}".rstrip(".")


def _load(module: str) -> ModuleType:
    return import_module(_full_name(today(module)))


class _Additions:
    """Everything that one current module needs in order to support old programs."""

    def __init__(self) -> None:
        self.names: dict[str, str] = {}  # old name -> "module:Name"
        self.submodules: dict[str, str] = {}  # old attribute -> old module name
        self.fallbacks: list[str] = []  # modules that hold some of this module's old names

    def add_to(self, module: ModuleType) -> None:
        """Add the old names and members to a module that has just been loaded."""
        own_getattr = vars(module).get("__getattr__")

        def find_attribute(name: str) -> Any:
            if own_getattr is not None:
                try:
                    return own_getattr(name)
                except AttributeError:
                    pass
            return self._find(module, name)

        if self.names or self.submodules or self.fallbacks:
            vars(module)["__getattr__"] = find_attribute

    def _find(self, module: ModuleType, name: str) -> Any:
        if name in self.names:
            home, _, new_name = self.names[name].partition(":")
            value = getattr(_load(home), new_name.removesuffix("()"))
            return value() if new_name.endswith("()") else value
        # A current submodule takes precedence over an old submodule with the same name.
        path = vars(module).get("__path__", [])
        if name in self.submodules and PathFinder.find_spec(name, path) is None:
            return import_module(_full_name(self.submodules[name]))
        if not name.startswith("_"):
            for fallback in self.fallbacks:
                if name in (names := vars(_load(fallback))):
                    return names[name]
        raise AttributeError(f"module {module.__name__!r} has no attribute {name!r}")


def _collect_additions() -> dict[str, _Additions]:
    """Group the redirects and restorers by the full name of the module that they belong to."""
    additions: dict[str, _Additions] = defaultdict(_Additions)
    for old, new in MOVED.items():
        module, _, name = old.partition(":")
        if name:
            additions[today(module)].names[name] = new
            continue
        if fallbacks := new.split()[1:]:
            additions[today(module)].fallbacks += fallbacks
        parent, _, child = module.rpartition(".")
        if today(module) != module and parent not in DISSOLVED_PACKAGES:
            additions[today(parent)].submodules[child] = module
    return {_full_name(module): found for module, found in additions.items()}


_ADDITIONS = _collect_additions()


class _AliasLoader(Loader):
    """Loads the current module when its old name is imported."""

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

    def exec_module(self, module: ModuleType) -> None:
        def find_submodule(name: str) -> ModuleType:
            if name.startswith("_") or find_spec(f"{module.__name__}.{name}") is None:
                raise AttributeError(f"module {module.__name__!r} has no attribute {name!r}")
            return import_module(f"{module.__name__}.{name}")

        vars(module)["__getattr__"] = find_submodule


class _OldNameFinder(MetaPathFinder):
    """Finds modules by their old names, and extends current modules after they are loaded."""

    def find_spec(
        self, fullname: str, path: Sequence[str] | None, target: ModuleType | None = None
    ) -> ModuleSpec | None:
        package, _, name = fullname.partition(".")
        if package != "clusterlab":
            return None
        if name in DISSOLVED_PACKAGES:
            return ModuleSpec(fullname, _DissolvedPackageLoader(), is_package=True)
        if today(name) != name:
            return _alias_spec(fullname, _full_name(today(name)))
        if fullname in _ADDITIONS:
            return _with_additions(PathFinder.find_spec(fullname, path, target))
        return None


def _alias_spec(old_name: str, new_name: str) -> ModuleSpec | None:
    target = find_spec(new_name)
    if target is None:
        return None
    is_package = target.submodule_search_locations is not None
    return ModuleSpec(old_name, _AliasLoader(target), origin=target.origin, is_package=is_package)


def _with_additions(spec: ModuleSpec | None) -> ModuleSpec | None:
    """Modify an import spec so that the additions are applied after the module's code runs."""
    if spec is None or spec.loader is None:
        return spec
    run, additions = spec.loader.exec_module, _ADDITIONS[spec.name]

    def exec_module(module: ModuleType) -> None:
        run(module)
        additions.add_to(module)

    vars(spec.loader)["exec_module"] = exec_module
    return spec


def install() -> None:
    """Install the import hook, unless it is installed already. This loads no modules."""
    if any(type(finder).__name__ == _OldNameFinder.__name__ for finder in sys.meta_path):
        return
    sys.meta_path.insert(0, _OldNameFinder())
    for name in _ADDITIONS.keys() & sys.modules.keys():
        _ADDITIONS[name].add_to(sys.modules[name])
