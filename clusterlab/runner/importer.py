"""Imports modules from source code in memory, because a sandbox has no access to files."""

import linecache
import posixpath
import sys
from collections.abc import Mapping, Sequence
from importlib.abc import Loader, MetaPathFinder
from importlib.machinery import ModuleSpec
from types import ModuleType
from typing import Any


def register_source(file: str, text: str) -> None:
    """Let error messages quote the lines of a file or a cell that isn't on the disk."""
    linecache.cache[file] = (0, None, [f"{line}\n" for line in text.split("\n")], file)


class MemoryImporter(MetaPathFinder, Loader):
    """Finds modules in an imaginary folder. Add that folder to `sys.path`.

    Args:
        root: The absolute path at which the files appear to be.
        files: The source of each module, by its path relative to `root`.
    """

    def __init__(self, root: str, files: Mapping[str, str]) -> None:
        self._root = root
        self.files = {f"{root}/{path}": text for path, text in files.items()}

    def find_spec(
        self, fullname: str, path: Sequence[str] | None, *_: Any, **__: Any
    ) -> ModuleSpec | None:
        """Return the module, package or namespace package with this name, if there is one."""
        last = fullname.rpartition(".")[2]
        folders = sys.path if path is None else path
        stems = [posixpath.normpath(posixpath.join(self._root, folder, last)) for folder in folders]
        for stem in stems:
            for file in (f"{stem}/__init__.py", f"{stem}.py"):
                if file in self.files:
                    return self._spec(fullname, file, None if file == f"{stem}.py" else [stem])
        folders = [stem for stem in stems if any(f.startswith(f"{stem}/") for f in self.files)]
        return self._spec(fullname, None, folders) if folders else None

    def _spec(self, name: str, file: str | None, folders: list[str] | None) -> ModuleSpec:
        spec = ModuleSpec(name, self, origin=file)
        spec.submodule_search_locations, spec.has_location = folders, file is not None
        return spec

    def exec_module(self, module: ModuleType) -> None:
        """Run a module's source."""
        file = vars(module).get("__file__")
        if file is not None:
            exec(compile(self.files[file], file, "exec", dont_inherit=True), vars(module))  # noqa: S102
