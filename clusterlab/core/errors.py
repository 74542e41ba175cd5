"""The exceptions that clusterlab raises.

```
ClusterlabError
├── NodeError                 a bug in a node's code
│   ├── DeclarationError      an invalid node or message class (raised when it is defined)
│   ├── UndeclaredField       a handler used a field that its class doesn't declare
│   ├── UnhandledMessage      a message or timer has no handler
│   ├── BadValue              an invalid state value, message or delay
│   └── HandlerRaised         a handler raised an exception
└── ScenarioError             a problem with how the cluster is set up or used
    ├── UnknownName           no node, experiment or option has this name
    ├── BadFault              an invalid fault, such as a loss probability of 2
    ├── OperationFailed       a client operation failed and had no effect
    ├── OperationUnknown      a client operation got no reply, so its outcome is unknown
    ├── LimitReached          a run hit its limit before its condition became true
    ├── ClusterStopped        a method was called on a stopped cluster
    ├── EngineUnavailable     the engine can't start, for example because Ray is missing
    ├── SandboxFailed         the process for a learner's code failed before running that code
    ├── UnsupportedProgram    an ordinary program does something that can't be simulated
    └── TraceError            a file or record is not a valid trace
```

Each message explains the problem and how to fix it. Notebooks show only the message, because a long
traceback through the engine rarely helps. The full traceback is still available on the exception
and its `__cause__`.
"""

# ruff: noqa: N818 - names such as LimitReached are clear without an "Error" suffix

import re
import traceback
from collections.abc import Iterable
from pathlib import Path

PACKAGE_DIR, STDLIB_DIR = str(Path(__file__).parents[1]), str(Path(traceback.__file__).parent)
PACKAGE_FILES = (str(Path(PACKAGE_DIR, "_")).removesuffix("_"),)  # with a separator at the end
"""As `skip_file_prefixes`, this makes a warning point at the user's line."""
PROTOCOLS_DIR = str(Path(PACKAGE_DIR, "protocols"))
SET_ORDER_HINT = (
    "A likely cause is a handler that iterates over a set of strings, whose order differs between "
    "Python processes. Iterate over `sorted(...)` instead."
)
"""What to tell a user whose run can't be repeated."""
_NOT_FILES = ("<frozen", "<string>")  # dataclasses generate "<string>"
_IN_PACKAGE, _IN_STDLIB = (f"{folder}/".replace("\\", "/") for folder in (PACKAGE_DIR, STDLIB_DIR))


def is_built_in(definition: object) -> bool:
    """Whether a class or function is part of the package."""
    return str(getattr(definition, "__module__", "")).startswith("clusterlab.")


def is_user_code(file: str) -> bool:
    """Whether a source file is the user's code, rather than clusterlab, Python or a library."""
    path = "/" + file.replace("\\", "/")
    if file.startswith(_NOT_FILES) or path.startswith(_IN_PACKAGE, 1):
        return False
    return _IN_STDLIB not in path and "/site-packages/" not in path


def error_location(error: BaseException) -> str:
    """Describe where the user's code raised an error, as in " in holds, line 3: ...".

    Return "" if the traceback contains no user code.
    """
    frames = [f for f in traceback.extract_tb(error.__traceback__) if is_user_code(f.filename)]
    if not frames:
        return ""
    line = f": `{frames[-1].line}`" if frames[-1].line else ""
    return f" in {frames[-1].name}, line {frames[-1].lineno}{line}"


class ClusterlabError(Exception):
    """The base class for all clusterlab errors. The message explains how to fix the problem."""

    def _render_traceback_(self) -> list[str]:
        """The text that IPython shows instead of a traceback."""
        return [f"{type(self).__name__}: {self}"]


class NodeError(ClusterlabError):
    """A bug in a node's code."""


class DeclarationError(NodeError):
    """A node or message class is invalid. This is raised when the class is defined."""


class UndeclaredField(NodeError):
    """A handler assigns or reads a field that its class does not declare."""


class UnhandledMessage(NodeError):
    """A message or a timer reached a node that has no handler for it."""


class BadValue(NodeError):
    """A value is not valid as node state, as a message or as a delay."""


class HandlerRaised(NodeError):
    """A handler raised an exception, which is available as `__cause__`."""


def unknown_receiver(node: object, msg: object, dst: object, names: Iterable[str]) -> NodeError:
    """Return the error for a message to a node that doesn't exist."""
    problem = "there is no such node" if isinstance(dst, str) else "a node's ID is always a string"
    return NodeError(
        f"{node} sends {msg!r} to {dst!r}, but {problem}. Send to one of {', '.join(names)}."
    )


def what_went_wrong(error: str) -> str:
    """Cut the message and the line of code from a handler's error, which a trace stores as text."""
    return re.split(r" while (?:starting|handling)\b", error, maxsplit=1)[0]


class ScenarioError(ClusterlabError):
    """An error in how a cluster is used, such as a wrong argument."""


class UnknownName(ScenarioError):
    """No node, experiment, option or other item has the given name."""


class BadFault(ScenarioError):
    """A fault is invalid, such as a partition that leaves out a server."""


class OperationFailed(ScenarioError):
    """A client operation failed and definitely had no effect."""


class OperationUnknown(ScenarioError):
    """A client operation got no reply, so it may or may not have taken effect."""


class LimitReached(ScenarioError):
    """A run hit its limit before its condition became true."""


class EngineUnavailable(ScenarioError):
    """The engine can't start on this machine, for example because Ray isn't installed."""

    def __init__(self, *args: object, advice: str = "") -> None:
        """With `advice`, give the reason without a final period. Other messages may quote it."""
        super().__init__(*args)
        self.reason = super().__str__()
        """:meta private:"""
        if advice:
            self.args = (f"{self.reason}. {advice}",)


class SandboxFailed(ScenarioError):
    """The process for a learner's code failed before it ran that code, so there is no verdict."""

    def __init__(self, reason: str) -> None:
        super().__init__(reason)
        self.reason = reason

    @classmethod
    def after_exit(cls, exit_code: int | None, stderr: bytes) -> SandboxFailed:
        """Return the error for a process that has exited. Its last output is the reason."""
        lines = stderr.decode(errors="replace").strip().splitlines()
        return cls(lines[-1][:300] if lines else f"exit code {exit_code}")

    def __str__(self) -> str:
        return (
            f"The code wasn't checked, because clusterlab's sandbox failed ({self.reason}). This "
            "is a problem with clusterlab or with this machine, and says nothing about the code. "
            "Try again, and if it still fails, run `clusterlab doctor`."
        )


class ClusterStopped(ScenarioError):
    """A method was called on a cluster that has been stopped."""

    def __init__(
        self,
        sentence: str = "This cluster was stopped. Create a new one to continue "
        "(in a notebook, rerun the cell that created it).",
        cluster: object = None,
    ) -> None:
        super().__init__(sentence)
        self.cluster = cluster


class UnsupportedProgram(ScenarioError):
    """An ordinary program does something that can't be simulated, such as starting a thread."""


class TraceError(ScenarioError):
    """A file or record is not a valid trace."""
