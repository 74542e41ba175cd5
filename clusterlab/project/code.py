"""Imports the learner's `store.py`, and checks the classes that the tests need from it."""

import dataclasses
import re
import sys
import traceback
from importlib import import_module, invalidate_caches
from pathlib import Path
from types import ModuleType
from typing import Any

from clusterlab.core.errors import ClusterlabError, ScenarioError, error_location
from clusterlab.core.node import Node
from clusterlab.project.client import ProjectClient

MODULE = "store"
FILE = f"{MODULE}.py"
IMPORT_CPU_S = 5
IMPORT_TIMEOUT = "Importing your code doesn't finish. Look for an infinite loop."

_DECLARATIONS = {
    "members": "members: tuple[str, ...]",
    "servers": "servers: tuple[str, ...]",
    "server": "server: str",
    "group": "group: str",
    "groups": "groups: dict[str, tuple[str, ...]]",
    "max_log_entries": "max_log_entries: int | None = None",
}

_imported: list[str] = []
"""The names of the modules of the project that was loaded last."""


class ContractError(ScenarioError):
    """The learner's module can't be imported, or lacks something that a stage requires."""


def check_folder(folder: str | Path) -> Path:
    """Return the absolute path of a project folder, or raise ScenarioError if it isn't one."""
    path = Path(folder).resolve()
    if not (path / FILE).is_file():
        raise ScenarioError(
            f"There is no {FILE} in {path}. Change to your project's folder, or create one with "
            "`clusterlab project start`."
        )
    return path


def has_breakpoint(folder: str | Path) -> bool:
    """Whether a project's source mentions a call to `breakpoint` outside a comment."""
    files = (*Path(folder).glob("*.py"), *Path(folder).glob("[!.]*/*.py"))
    sources = (file.read_bytes() for file in files if file.is_file())
    return any(re.search(rb"(?m)^[^#\n]*\bbreakpoint\(", source) for source in sources)


class Code:
    """The learner's module. Creating this object runs the module in the current process."""

    def __init__(self, folder: str | Path) -> None:
        self.folder = check_folder(folder)
        for name in (*_imported, MODULE):  # a notebook loads the code again after every edit
            sys.modules.pop(name, None)
        invalidate_caches()
        sys.path.insert(0, str(self.folder))
        # Cached bytecode would hide an edit that keeps the file's size and its time in seconds.
        wrote_bytecode, sys.dont_write_bytecode = sys.dont_write_bytecode, True
        try:
            self._import()
        finally:
            sys.dont_write_bytecode = wrote_bytecode
            sys.path.remove(str(self.folder))
            _imported[:] = [module.__name__ for module in self.modules()]

    def _import(self) -> None:
        try:
            self._module = import_module(MODULE)
        except SyntaxError as error:
            name = Path(error.filename or FILE).name
            line = f": `{error.text.strip()}`" if error.text else ""
            raise ContractError(
                f"{name} has a syntax error in line {error.lineno} ({error.msg}){line}"
            ) from error
        except (Exception, SystemExit) as error:
            raise ContractError(self._describe(error)) from error

    def _describe(self, error: BaseException) -> str:
        files = [Path(frame.filename) for frame in traceback.extract_tb(error.__traceback__)]
        name = next((file.name for file in reversed(files) if file.parent == self.folder), FILE)
        kind = "" if isinstance(error, ClusterlabError) else f"{type(error).__name__}: "
        where = error_location(error).replace(" in <module>,", " in")
        return f"Importing {name} failed{where}. {kind}{error}"

    def modules(self) -> list[ModuleType]:
        """Return the imported modules that belong to the project."""
        found = []
        for name, module in list(sys.modules.items()):
            file = getattr(module, "__dict__", {}).get("__file__")
            top = self.folder / name.partition(".")[0]
            if isinstance(file, str) and (
                Path(file) == top.with_suffix(".py") or top in Path(file).parents
            ):
                found.append(module)
        return found

    def node_class(self, name: str, *settings: str, methods: tuple[str, ...] = ()) -> Any:
        """Return one of the learner's classes.

        Args:
            name: The name of the class.
            settings: The constructor arguments that the tests pass.
            methods: The methods that the class must define.

        Raises:
            ContractError: The class is missing, or doesn't have this interface.
        """
        base = ProjectClient if name.endswith("Client") else Node
        found = getattr(self._module, name, None)
        if found is None:
            raise ContractError(
                f"{FILE} has no class {name}. Add `class {name}({base.__name__}):`, or import it "
                "there from another file of yours."
            )
        if not (isinstance(found, type) and issubclass(found, base)):
            raise ContractError(f"{name} must be a subclass of {base.__name__}.")
        for setting in settings:
            if setting not in found._config:
                raise ContractError(
                    f"The tests pass `{setting}` to {name}, which has no such setting. Add the "
                    f"line `{_DECLARATIONS[setting]}` to the class."
                )
        for field in dataclasses.fields(found):
            is_required = field.init and field.default is field.default_factory
            if is_required and field.name not in ("id", *settings):
                raise ContractError(
                    f"{name} has the setting `{field.name}`, which this test doesn't pass. Give it "
                    "a default. If it is state, declare it with `volatile(...)` or `durable(...)`."
                )
        for method in methods:
            if getattr(found, method, None) in (None, getattr(base, method, None)):
                raise ContractError(
                    f"{name} has no method `{method}`. See the handout's Interface section."
                )
        return found
