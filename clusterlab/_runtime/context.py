"""What the user's code sees of its process, so that another process can show it the same.

That is the working directory, the environment, the import path and the user's modules. A process
that was started in advance, or that is reused, has other ones until it adopts a `Context`.
"""

import importlib
import os
import pickle
import sys
from collections.abc import Collection
from contextlib import suppress
from dataclasses import dataclass, field, replace
from functools import cache
from pathlib import Path
from typing import Any

from clusterlab._runtime.modules import Modules, is_library

RAY_PREFIX = "RAY_"
"""Ray's variables configure each of its processes individually, so a process keeps its own."""


@dataclass(frozen=True)
class Context:
    """The state of the user's process at one moment. It can be pickled."""

    directory: str
    """Empty if the working directory has been deleted."""
    environment: dict[str, str] = field(repr=False)
    path: tuple[str, ...]
    modules: Modules = field(repr=False)
    is_local: bool = True
    """Whether it is meant for a process on the user's machine."""

    @classmethod
    def capture(cls, value: Any, without: Collection[str] = ()) -> Context:
        """Record this process's state, with the modules that `value` needs except for `without`."""
        directory = ""
        with suppress(OSError):
            directory = str(Path.cwd())
        environment = {k: v for k, v in os.environ.copy().items() if not k.startswith(RAY_PREFIX)}
        path = tuple(entry for entry in sys.path if issubclass(type(entry), str))
        return cls(directory, environment, path, Modules.needed_by(value, without))

    def for_other_machines(self) -> Context:
        """Return a context without the environment variables that the user's code doesn't name.

        They may hold secrets, and most of them describe this machine.
        """
        named = {k: v for k, v in self.environment.items() if k in self.modules.environment_names}
        return replace(self._with_absolute_path(), environment=named, is_local=False)

    def without_directory(self) -> Context:
        """Return a context for a process that stays in its own working directory."""
        return replace(self._with_absolute_path(), directory="")

    def _with_absolute_path(self) -> Context:
        return replace(self, path=tuple(str(Path(self.directory, entry)) for entry in self.path))

    def adopt(self) -> None:
        """Take on this context, in place of any earlier one.

        Raises:
            ScenarioError: A module can neither be imported nor copied.
        """
        self.enter()
        self.modules.load_in_place_of_others()

    def enter(self) -> None:
        """Take on the directory, the environment and the import path. This runs no user code."""
        own_environment, own_path = _initial_state()
        with suppress(OSError):  # it may not exist on this machine
            os.chdir(self.directory)
        wanted = self.environment if self.is_local else self.environment | own_environment
        for name in os.environ.keys() - wanted.keys():
            if not name.startswith(RAY_PREFIX):
                del os.environ[name]
        os.environ.update({k: v for k, v in wanted.items() if os.environ.get(k) != v})
        kept = [entry for entry in own_path if not self.is_local or is_library(entry)]
        sys.path[:] = [*self.path, *(entry for entry in kept if entry not in self.path)]
        importlib.invalidate_caches()  # files may have been created since this process looked


@cache
def _initial_state() -> tuple[dict[str, str], list[str]]:
    """Return the environment and the import path that this process had before its first context."""
    return {k: v for k, v in os.environ.items() if not k.startswith(RAY_PREFIX)}, [*sys.path]


_adopted: list[bytes] = []


def adopt_once(pickled: bytes) -> None:
    """Adopt a context from `dumps_for_tasks`, unless this process did so for its previous task."""
    if _adopted != [pickled]:
        _adopted.clear()
        pickle.loads(pickled)[1].adopt()  # noqa: S301 - the user's own
        _adopted.append(pickled)


def dumps_for_tasks(context: Context) -> bytes:
    """Pickle a context for a series of tasks, which may run in any number of processes."""
    return pickle.dumps((os.urandom(16), context))  # each series starts from the user's values
