"""Imports modules from source code in memory, so that the sandbox needs no path to a course."""

import sys
from collections.abc import Mapping
from importlib.abc import Loader, MetaPathFinder
from importlib.machinery import ModuleSpec
from types import ModuleType
from typing import Any


def importable(files: Mapping[str, str]) -> set[str]:
    """Make Python files importable, and return the names of their top-level packages.

    Args:
        files: The source of each file, keyed by a relative path such as `course/highest.py`.
    """
    sys.meta_path.insert(0, _Importer(files))
    return {path.partition("/")[0].removesuffix(".py") for path in files}


class _Importer(MetaPathFinder, Loader):
    def __init__(self, files: Mapping[str, str]) -> None:
        self._files = files

    def find_spec(self, fullname: str, *_: Any, **__: Any) -> ModuleSpec | None:
        stem = fullname.replace(".", "/")
        for path in (f"{stem}/__init__.py", f"{stem}.py"):
            if path in self._files:
                return ModuleSpec(fullname, self, origin=path, is_package=path != f"{stem}.py")
        return None

    def exec_module(self, module: ModuleType) -> None:
        assert module.__spec__ is not None
        path = str(module.__spec__.origin)
        # With the real file name, error messages would quote lines of the file with the solution.
        exec(compile(self._files[path], f"<{path}>", "exec"), vars(module))  # noqa: S102
