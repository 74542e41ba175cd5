"""Decides what a project can import in the sandbox, which has no access to files.

The student's modules are loaded from memory. Basic standard modules and the parts of clusterlab
that nodes need are loaded in advance. Any other installed module is replaced by a placeholder, so
that an import that serves only a demo or a test does no harm.
"""

import ast
import builtins
import functools
import importlib
import re
import sys
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from importlib.abc import MetaPathFinder
from importlib.machinery import ModuleSpec
from importlib.util import find_spec
from pkgutil import resolve_name
from types import FunctionType, ModuleType
from typing import Any, NoReturn

from clusterlab.core.errors import PROTOCOLS_DIR, NodeError
from clusterlab.core.node import Node
from clusterlab.core.signatures import signature_of
from clusterlab.exercises.source.answer_imports import STANDARD_MODULES, is_display
from clusterlab.runner.importer import MemoryImporter, register_source

ROOT = "/submission"
"""The folder in which the student's files appear to be."""
_PACKAGE = "clusterlab"
PROVIDED = "clusterlab.project.provided"
_AVAILABLE = re.compile(
    r"clusterlab\.((core|protocols)(\.\w+)*|project(\.(client|operations|provided))?)"
)
_TOOLS = "clusterlab.protocols.calls"
"""The module in `clusterlab.protocols` that is a tool rather than a solution."""


def imported_names(files: Mapping[str, str]) -> list[str]:
    """Return the dotted names that the files import. This doesn't run the files."""
    return sorted({name for text in files.values() for name in _imports_in(text)})


@functools.cache  # each stage starts at least two sandboxes
def _imports_in(text: str) -> set[str]:
    with suppress(SyntaxError, ValueError, RecursionError, MemoryError):
        return set(_imports(ast.parse(text)))
    return set()


def _imports(tree: ast.AST) -> Iterator[str]:
    nodes = list(ast.walk(tree))
    aliases = [alias for node in nodes if isinstance(node, ast.Import) for alias in node.names]
    yield from (alias.name for alias in aliases)
    # After `import clusterlab as cl`, `cl.Raft` imports a module too.
    package_names = {_PACKAGE, *(alias.asname for alias in aliases if alias.name == _PACKAGE)}
    for node in nodes:
        if isinstance(node, ast.ImportFrom) and node.module and not node.level:
            yield node.module
            yield from (f"{node.module}.{alias.name}" for alias in node.names)
        elif isinstance(node, ast.Attribute) and getattr(node.value, "id", "") in package_names:
            yield f"{_PACKAGE}.{node.attr}"


class Unavailable(ModuleType):
    """Stands for a module that the sandbox lacks, or for anything in such a module."""

    is_importing = True
    """While the project is being imported, a call returns a placeholder instead of failing."""

    def __getattr__(self, name: str) -> Unavailable:
        if name.startswith("__"):
            raise AttributeError(name)
        return Unavailable(f"{self.__name__}.{name}")

    def __call__(self, *_: Any, **__: Any) -> Unavailable:
        """Raise NodeError, unless this only displays something or the project is loading."""
        if Unavailable.is_importing or is_display(self.__name__):
            return self
        raise NodeError(
            f"Your code calls `{self.__name__}`, which the grader doesn't have. Nodes can use only "
            "your own files, basic standard modules, and clusterlab's nodes and messages."
        )


class _ProjectImporter(MemoryImporter):
    """Imports the student's files, and placeholders for the packages in `unavailable`."""

    def __init__(self, files: Mapping[str, str], unavailable: set[str]) -> None:
        super().__init__(ROOT, files)
        self._unavailable = unavailable
        for path, text in self.files.items():
            register_source(path, text)

    def find_spec(
        self, fullname: str, path: Sequence[str] | None, *_: Any, **__: Any
    ) -> ModuleSpec | None:
        spec = super().find_spec(fullname, path)
        is_file = spec is not None and spec.has_location
        if not is_file and fullname.partition(".")[0] in self._unavailable:
            return ModuleSpec(fullname, self, origin="unavailable", is_package=True)
        return spec

    def create_module(self, spec: ModuleSpec) -> ModuleType | None:
        return Unavailable(spec.name) if spec.origin == "unavailable" else None


def install(files: Mapping[str, str], imports: Sequence[str], *, allows_provided: bool) -> None:
    """Load the available modules, and from then on import only from the student's files.

    Args:
        files: The source of each of the student's modules, by its path relative to `store.py`.
        imports: The result of `imported_names`.
        allows_provided: Whether the provided `Replica` may run.
    """
    unneeded = {"logging.config", "logging.handlers"}.difference(imports)  # they load `socket`
    for name in sorted({*STANDARD_MODULES, "__future__"} - unneeded):
        if f"{name}.py" not in files:
            importlib.import_module(name)
    sys.meta_path.insert(0, _UnavailableModuleFilter())
    for name in imports:
        if name.startswith(f"{_PACKAGE}."):
            _preload(name)
    _disable_protocols(allows_provided=allows_provided)
    packages = {name.partition(".")[0] for name in imports} - sys.modules.keys()
    installed = {name for name in packages if find_spec(name)}
    sys.meta_path[:] = [_ProjectImporter(files, {_PACKAGE, *installed})]
    sys.path[:] = [ROOT]
    # The sandbox's audit hook rejects the built-in function, even for modules in memory.
    builtins.__import__ = importlib.__import__


class _UnavailableModuleFilter(MetaPathFinder):
    """Refuses the parts of clusterlab that aren't available in the sandbox."""

    def find_spec(self, fullname: str, *_: Any, **__: Any) -> None:
        if fullname.startswith(f"{_PACKAGE}.") and not _AVAILABLE.fullmatch(fullname):
            raise ModuleNotFoundError(fullname)


def _preload(name: str) -> None:
    """Load a name from clusterlab, whose packages import their members on first use."""
    with suppress(ImportError, AttributeError, ValueError):
        package = name.removesuffix(".*")
        found = resolve_name(package)
        for member in found.__all__ if package != name else ():
            _preload(f"{package}.{member}")


def _disable_protocols(*, allows_provided: bool) -> None:
    """Replace the methods of clusterlab's protocols with methods that raise an error.

    The classes can still be imported, so that the stages that don't use them earn their points.
    """
    provided = getattr(sys.modules.get(PROVIDED), "ProvidedRaft", None)
    modules = [
        module for name, module in sys.modules.items() if name.startswith("clusterlab.protocols.")
    ]
    classes = {cls for module in modules for cls in vars(module).values() if isinstance(cls, type)}
    for cls in classes:
        if not issubclass(cls, Node) or cls.__module__ == _TOOLS:
            continue
        is_needed = allows_provided and provided is not None and issubclass(provided, cls)
        for name, member in list(vars(cls).items()):
            function = member.fget if isinstance(member, property) else member
            if isinstance(function, FunctionType) and _is_protocol_code(function):
                guard = _guard(function, function if is_needed else None, provided)
                setattr(cls, name, guard if member is function else property(guard))


def _is_protocol_code(function: FunctionType) -> bool:
    return function.__code__.co_filename.startswith(PROTOCOLS_DIR)


def _guard(function: FunctionType, original: FunctionType | None, provided: Any) -> Any:
    """Return a method that runs `original`, but only as part of the provided `Replica`."""

    @functools.wraps(function)
    def guard(self: Any, *arguments: Any, **options: Any) -> Any:
        is_provided = provided is not None and isinstance(self, provided)
        if original is None or not is_provided:
            _refuse(is_provided=is_provided)
        return original(self, *arguments, **options)

    del vars(guard)["__wrapped__"]
    vars(guard)["__signature__"] = signature_of(function)
    return guard


def _refuse(*, is_provided: bool) -> NoReturn:
    raise NodeError(
        "Your code uses the provided Replica, which earns no points in this stage."
        if is_provided
        else "Your code uses clusterlab.protocols, which earns no points."
    )
