"""The restrictions on the process that runs a student's code.

The kernel enforces resource limits. On Linux, it also enforces a Landlock sandbox (`landlock.py`).
On every system, an audit hook blocks imports and access to files, sockets and processes.
"""

import builtins
import gc
import io
import logging
import os
import random
import sys
import time
import types
import warnings
from collections.abc import Callable
from contextlib import suppress
from typing import Any

from clusterlab._runtime.debugging import where_running
from clusterlab.core.node import Node
from clusterlab.exercises.courses import is_protocol_module
from clusterlab.exercises.stubs import replace_with_stubs
from clusterlab.runner.limits import set_limits

MEMORY_MIB = 512
CPU_S = 120
NOBODY = 65534
READY = b"ready\n"
"""The line that a sandboxed process writes just before it runs any of the student's code."""
HARMLESS = {
    *("exec", "compile", "builtins.id", "sys._getframe", "sys._getframemodulename"),
    *("object.__getattr__", "object.__setattr__", "object.__delattr__", "sys.unraisablehook"),
    "function.__new__",  # Python 3.14 creates functions to evaluate annotations
}
"""The audit events that a student's code is allowed to trigger."""


def limit_resources(cpu_s: int = CPU_S) -> None:
    """Permanently prevent this process from creating files, sockets and processes.

    This applies only if the system supports such limits.
    """
    if hasattr(os, "geteuid") and os.geteuid() == 0:  # root can bypass resource limits
        with suppress(OSError):
            os.setgroups([])
            os.setgid(NOBODY)
            os.setuid(NOBODY)
    set_limits(MEMORY_MIB, cpu_s, FSIZE=0, NPROC=0, NOFILE=0)


def forbid() -> Callable[[], None]:
    """Install an audit hook that blocks every operation that isn't known to be harmless.

    Initially, a blocked operation raises an exception, so a setup statement such as opening a log
    file can fail without affecting the rest of the answer. Once the returned function has been
    called, a blocked operation ends the process instead.
    """
    # These are local variables because an answer could replace the global names.
    harmless, write, leave = frozenset(HARMLESS), os.write, os._exit
    is_fatal = False

    def audit(event: str, arguments: tuple[Any, ...]) -> None:
        if event == "import":
            raise ModuleNotFoundError(f"the grader doesn't have {arguments[0]}")
        if event not in harmless and not is_fatal:
            raise PermissionError(f"the grader doesn't allow `{event}`")
        if event not in harmless:
            write(1, b'[-1, {"tried": "%s"}]\n' % event.encode())
            leave(1)

    def make_fatal() -> None:
        nonlocal is_fatal
        is_fatal = True

    # These create files without an audit event, and no resource limit applies to them.
    for module in filter(None, (os, sys.modules.get("posix"))):
        for name in ("mknod", "mkfifo"):
            vars(module).pop(name, None)
    sys.addaudithook(audit)
    return make_fatal


def announce_ready() -> None:
    """Tell the judge that the sandbox is set up, and that the student's code is about to run."""
    os.write(1, READY)


def silence_diagnostics() -> None:
    """Make logging, warnings and `breakpoint()` do nothing, however the student configures them.

    They would otherwise read the clock, open files or trigger a forbidden audit event.
    """
    logging.Logger.isEnabledFor = lambda *_: False  # type: ignore[method-assign]
    logging.FileHandler._open = lambda _: io.StringIO()  # type: ignore[method-assign,assignment,return-value]
    warnings.warn = warnings.showwarning = builtins.breakpoint = lambda *_, **__: None


def settle(turn: int) -> list[str]:
    """Freeze the clocks and seed `random`.

    Return a list that logs the first call to a clock or to `random`.

    The frozen time and the seed both depend on `turn`. Repeating the calls with a different `turn`
    therefore exposes an answer that relies on the system clock or on random numbers.
    """
    calls: list[str] = []

    def logged(name: str, function: Callable[..., Any]) -> Callable[..., Any]:
        def run(*arguments: Any, **options: Any) -> Any:
            if not calls:
                calls.append(f"{name}(){where_running(sys._getframe(), quoted=False)}")
            return function(*arguments, **options)

        return run

    random.seed(turn)
    for name in random.__all__:
        function: Any = getattr(random, name)
        if isinstance(getattr(function, "__self__", None), random.Random):
            setattr(random, name, logged(f"random.{name}", function))
    for name in ("time", "monotonic", "perf_counter", "process_time"):
        setattr(time, name, logged(f"time.{name}", lambda: float(turn)))
        setattr(time, f"{name}_ns", logged(f"time.{name}_ns", lambda: turn))
    return calls


def take_out_everywhere(parts: list[str]) -> None:
    """Remove the named methods and functions from every loaded protocol module."""
    ours = [module for name, module in sys.modules.items() if is_protocol_module(name)]
    for part in parts:
        for module in ours:
            for value in list(vars(module).values()):
                is_method = isinstance(value, type) and callable(getattr(value, part, None))
                if is_method and part in vars(value):
                    replace_with_stubs(value, (part,), permanently=True)
            if isinstance(found := vars(module).get(part), types.FunctionType):
                replace_with_stubs(Node, (found,), permanently=True)
    gc.collect()
