"""Gives another process the user's modules as they are in this process's memory.

Pickles refer to a module's classes by name, but the module's file may not match what was imported:
the file may have been edited since, or a notebook may have assigned to one of its variables. So the
other process imports the same file, and compares the result with our fingerprints.

- If only variables differ, it assigns our values to them.
- If code differs, or the import fails, it replaces the modules with copies of ours.

Copying is the last resort, because an import can also set up things that no pickle can hold.
"""

import dis
import io
import os
import pickle
import sys
from collections.abc import Collection, Iterable, Mapping
from contextlib import suppress
from dataclasses import dataclass
from importlib import import_module
from importlib.machinery import ModuleSpec, SourceFileLoader
from importlib.util import module_from_spec, spec_from_file_location
from pathlib import Path, PurePath
from types import CodeType, FunctionType, ModuleType
from typing import Any, NamedTuple

import cloudpickle

from clusterlab._runtime.fingerprints import fingerprint
from clusterlab._runtime.module_copies import bound_to_module, dumps_modules
from clusterlab._runtime.shipping import (
    Reduced,
    dumps_by_value,
    forget_copied_classes,
    is_constant,
    is_importable,
)
from clusterlab.core.errors import BadValue, ScenarioError, is_user_code

VARIABLE_BYTES_MAX = 4 << 20
"""A larger variable isn't sent. It keeps the value that importing its module gives it."""

_LIBRARIES = f"{Path(cloudpickle.__file__).parents[1]}{os.sep}"
_SET_BY_PYTHON = frozenset(
    f"__{name}__"
    for name in (
        *("name", "package", "loader", "spec", "path", "file", "cached", "builtins", "doc"),
        *("annotations", "annotate", "conditional_annotations", "warningregistry"),
    )
)


class Location(NamedTuple):
    """Where a module was imported from. A namespace package has no file."""

    file: str | None
    folders: tuple[str, ...] | None
    """The folders of a package's submodules, or None if the module isn't a package."""

    def spec(self, name: str) -> ModuleSpec:
        """Return a specification for importing the module from here."""
        spec = self.file and spec_from_file_location(name, self.file)
        spec = spec or ModuleSpec(name, None)
        spec.submodule_search_locations = None if self.folders is None else [*self.folders]
        return spec


def is_library(path: str) -> bool:
    """Whether a file or folder belongs to Python, clusterlab or an installed package."""
    path += os.sep
    return not is_user_code(path) or "dist-packages" in path or path.startswith(_LIBRARIES)


def user_modules() -> dict[str, Location]:
    """Return the imported Python modules that aren't libraries, each after those that it uses."""
    found = {}
    for name, module in list(sys.modules.items()):
        if name in ("__main__", "__mp_main__") or not issubclass(type(module), ModuleType):
            continue
        variables = object.__getattribute__(module, "__dict__")  # leaves a lazy module unloaded
        file, folders = variables.get("__file__"), variables.get("__path__")
        if isinstance(file, str) and (not file.endswith(".py") or is_library(file)):
            continue
        with suppress(KeyError, TypeError, OSError):  # it only imitates a module or a package
            folders = None if folders is None else tuple(str(Path(f).absolute()) for f in folders)
            if variables.get("__name__") == name and (
                file or not all(map(is_library, folders or ()))
            ):
                found[name] = Location(file and str(Path(file).absolute()), folders)
    return found


class _SameFiles:
    """An import finder that gets each of the sender's modules from the file that it came from."""

    def __init__(self) -> None:
        self.locations: Mapping[str, Location] = {}

    def find_spec(self, name: str, *_: Any, **__: Any) -> ModuleSpec | None:
        location = self.locations.get(name)
        if location is None or not os.access(location.file or (location.folders or "")[0], os.R_OK):
            return None
        return location.spec(name)


_same_files = _SameFiles()


class _Variable(NamedTuple):
    fingerprint: bytes
    pickled: bytes


class _Contents(NamedTuple):
    """What a module contains."""

    definitions: dict[str, bytes]
    """The fingerprints of its own classes, functions and constants."""
    variables: dict[str, _Variable]
    unsent: dict[str, str]
    """The type of each variable that can't be pickled, or is too large."""
    is_rewritten: bool
    """Whether a tool such as pytest compiled its code, which therefore can't be compared."""


@dataclass(frozen=True)
class Modules:
    """The user's modules at one moment."""

    locations: dict[str, Location]
    contents: dict[str, _Contents]
    """The modules that the value in question needs."""
    copy: bytes | str
    """Those modules, pickled by value, or the reason why they can't be."""
    environment_names: frozenset[str]
    """The strings in code that reads environment variables, which include the variables' names."""

    @classmethod
    def needed_by(cls, value: Any, without: Collection[str] = ()) -> Modules:
        """Record the modules that a value needs, except for those named in `without`."""
        locations = user_modules()
        survey = _Survey(locations, without)
        with suppress(BadValue):  # reported when the value itself is sent
            dumps_by_value(value, survey.visit)
        contents = survey.finish()
        contents = {name: contents[name] for name in locations if name in contents}
        return cls(locations, contents, _copy(contents), frozenset(survey.environment_names))

    def load_in_place_of_others(self) -> None:
        """Work like `load`, but first forget the modules of earlier work if any of them differ."""
        loaded = user_modules()
        has_moved = any(self.locations.get(name) != place for name, place in loaded.items())
        if has_moved or not all(map(self._has_same_code, loaded.keys() & self.contents.keys())):
            _forget(loaded)
            loaded = {}
        self.load(loaded)

    def load(self, compared: Collection[str] = ()) -> None:
        """Make this process's modules match the sender's. The code of those in `compared` does.

        Raises:
            ScenarioError: A module can neither be imported nor copied.
        """
        _same_files.locations = self.locations
        if _same_files not in sys.meta_path:
            sys.meta_path.insert(0, _same_files)
        before, problem = {*sys.modules}, ""
        for name in self.contents:
            try:
                import_module(name)
            except (Exception, SystemExit) as error:  # noqa: BLE001 - the file may be half edited
                problem = f"{name} can't be imported again ({type(error).__name__}: {error})"
        new = [name for name in self.contents if name not in compared]
        if not problem and (changed := [name for name in new if not self._has_same_code(name)]):
            problem = f"{changed[0]} has changed since it was imported"
        if problem:
            self._replace(problem, user_modules().keys() - before)
        else:
            self._assign_variables()

    def _has_same_code(self, name: str) -> bool:
        contents, variables = self.contents[name], vars(sys.modules[name])
        return contents.is_rewritten or all(
            key in variables and self._fingerprint(variables[key]) == digest
            for key, digest in contents.definitions.items()
        )

    def _fingerprint(self, value: Any) -> bytes:
        return _fingerprint(value, self.locations)

    def _assign_variables(self) -> None:
        loaded: dict[int, Any] = {}  # an object that has several names stays one object
        for name, contents in self.contents.items():
            module = sys.modules[name]
            own = _variables(module)
            if any(_type_name(own.get(key)) != kind for key, kind in contents.unsent.items()):
                continue  # it has opened something on demand, and its other variables may say so
            for key in own.keys() - {*contents.definitions, *contents.variables, *contents.unsent}:
                delattr(module, key)
            for key, (digest, pickled) in contents.variables.items():
                if key in own and (
                    self._fingerprint(own[key]) == digest or self._is_moved_path(module, own[key])
                ):
                    continue
                if id(pickled) not in loaded:
                    try:
                        loaded[id(pickled)] = pickle.loads(pickled)  # noqa: S301 - the user's own
                    except Exception:  # noqa: BLE001 - like a variable that can't be pickled
                        continue
                vars(module)[key] = loaded[id(pickled)]

    def _is_moved_path(self, module: ModuleType, value: Any) -> bool:
        """Whether a value is a path near a module that is in another folder on this machine."""
        file = vars(module).get("__file__")
        if file == self.locations[module.__name__].file or not isinstance(value, str | PurePath):
            return False
        return str(value).startswith(str(Path(file or "").parent))

    def _replace(self, problem: str, imported: Iterable[str]) -> None:
        """Replace the modules with the sender's copies."""
        originals = {name: getattr(sys.modules.get(name), "__dict__", {}) for name in self.contents}
        _forget({*imported, *self.contents})
        try:
            if isinstance(self.copy, str):
                raise pickle.PicklingError(self.copy)  # noqa: TRY301 - all reasons get one message
            for name, contents in self.contents.items():
                sys.modules[name] = module = module_from_spec(self.locations[name].spec(name))
                if missing := contents.unsent.keys() - originals[name].keys():
                    reason = f"{name}.{min(missing)} is too large, or can't be pickled"
                    raise pickle.PicklingError(reason)  # noqa: TRY301 - likewise
                vars(module).update({key: originals[name][key] for key in contents.unsent})
            for name in self.contents:
                package, _, last = name.rpartition(".")
                if package:
                    setattr(import_module(package), last, sys.modules[name])
            pickle.loads(self.copy)  # noqa: S301 - the user's own
        except Exception as error:
            _forget(self.contents)
            raise ScenarioError(
                f"The module {problem}, and the version in memory can't be sent to another process "
                f"({error}). Make sure that the file is correct, and then reload the module or "
                "restart the kernel."
            ) from error


class _Survey:
    """Finds the modules that a value needs, by following references and `import` statements."""

    def __init__(self, own: Collection[str], without: Collection[str]) -> None:
        self._own = own
        self._candidates = {name for name in own if is_importable(name) and name not in without}
        self._needed: set[str] = set()
        self._imported: set[str] = set()  # the names in code that imports something
        self._attributes: set[str] = set()  # the names in any code
        self._pickles: dict[int, bytes | None] = {}
        self.environment_names: set[str] = set()

    def visit(self, obj: Any) -> Reduced | None:
        """Note what an object refers to. This is also a reducer for `dumps_by_value`."""
        kind = type(obj)
        if issubclass(kind, ModuleType):
            self._need(obj.__name__)
        elif kind is CodeType:
            self._read(obj)
        else:
            self._need(str(kind.__module__))
            if issubclass(kind, type) or kind is FunctionType or _is_wrapper(obj):
                self._need(str(getattr(obj, "__module__", "")))
        return None

    def _need(self, name: str) -> None:
        while name:
            if name in self._candidates:
                self._needed.add(name)
            name = name.rpartition(".")[0]

    def _read(self, code: CodeType) -> None:
        strings = {constant for constant in code.co_consts if isinstance(constant, str)}
        names = {*code.co_names}
        if dis.opmap["IMPORT_NAME"] in code.co_code[::2] or "import_module" in names:
            self._imported.update(part for name in names | strings for part in name.split("."))
        if names & {"environ", "getenv"}:
            self.environment_names |= strings
        self._attributes |= names
        for constant in code.co_consts:
            if isinstance(constant, CodeType):
                self._read(constant)

    def finish(self) -> dict[str, _Contents]:
        """Return the contents of each module that is needed."""
        found: dict[str, _Contents] = {}
        while True:
            # A package refers to every submodule that was imported, but few of them may be used.
            for name in sorted(self._candidates):
                package, _, last = name.rpartition(".")
                is_mentioned = last in self._imported or (package and last in self._attributes)
                if is_mentioned and (not package or package in self._needed):
                    self._needed.add(name)
            if not (new := self._needed - found.keys()):
                return found
            found |= {name: self._contents(sys.modules[name]) for name in new}

    def _contents(self, module: ModuleType) -> _Contents:
        is_rewritten = (
            "__file__" in vars(module) and type(module.__loader__) is not SourceFileLoader
        )
        contents = _Contents({}, {}, {}, is_rewritten)
        for key, value in _variables(module).items():
            if _is_definition(value, module):
                contents.definitions[key] = _fingerprint(value, self._own, self.visit)
            elif (pickled := self._pickle(value)) is None:
                contents.unsent[key] = _type_name(value)
            else:
                contents.variables[key] = _Variable(_fingerprint(value, self._own), pickled)
        return contents

    def _pickle(self, value: Any) -> bytes | None:
        def reducer(obj: Any) -> Reduced | None:
            if type(obj) is io.TextIOWrapper:  # cloudpickle would read the whole file
                raise pickle.PicklingError
            return self.visit(obj) or bound_to_module(obj, self._candidates)

        if id(value) not in self._pickles:
            self._pickles[id(value)] = None
            with suppress(BadValue):
                pickled = dumps_by_value(value, reducer)
                self._pickles[id(value)] = pickled if len(pickled) <= VARIABLE_BYTES_MAX else None
        return self._pickles[id(value)]


def _fingerprint(value: Any, own: Collection[str], *visit: Any) -> bytes:
    try:
        return fingerprint(value, lambda name: name in own or name == "__main__", *visit)
    except Exception:  # noqa: BLE001 - a `__repr__` or a proxy can raise anything
        return _type_name(value).encode()


def _type_name(value: Any) -> str:
    return type(value).__qualname__


def _variables(module: ModuleType) -> dict[str, Any]:
    """Return a module's variables, without those that the import system sets."""
    return {
        key: value
        for key, value in list(vars(module).items())
        if key not in _SET_BY_PYTHON
        and not (type(value) is ModuleType and value.__name__ == f"{module.__name__}.{key}")
    }


def _is_wrapper(value: Any) -> bool:
    """Whether a value is a decorated function, such as the result of `functools.cache`."""
    with suppress(AttributeError, TypeError):
        return callable(value) and "__wrapped__" in object.__getattribute__(value, "__dict__")
    return False


def _is_definition(value: Any, module: ModuleType) -> bool:
    """Whether pickles refer to a value by its name in this module."""
    kind = type(value)
    if issubclass(kind, type) or kind is FunctionType or _is_wrapper(value):
        return getattr(value, "__module__", None) == module.__name__
    return kind.__module__ == module.__name__ and is_constant(value)


def _forget(names: Iterable[str]) -> None:
    for name in [*names]:
        if sys.modules.pop(name, None) is not None:
            forget_copied_classes()  # their base classes may come from this module


def _copy(contents: Mapping[str, _Contents]) -> bytes | str:
    sent = {
        name: {k: v for k, v in _variables(sys.modules[name]).items() if k not in module.unsent}
        for name, module in contents.items()
    }
    try:
        return dumps_modules(sent)
    except BadValue as error:
        return str(error.__cause__)
