"""Limits on a process's resources and side effects."""

import os
import sys
from contextlib import suppress
from pathlib import Path
from typing import Any

from clusterlab.core.errors import NodeError

with suppress(ImportError):  # imported early, before a learner's resource.py could shadow it
    import resource

MEMORY_MIB = 1024
OVER_MEMORY = (
    f"Your code exceeded the memory limit of {MEMORY_MIB // 1024} GB. Look for something that "
    "grows without limit."
)
STARTED = "started"
"""The file that a subprocess creates just before it runs any of the learner's code.

If the subprocess fails without having created this file, the learner's code is not the cause.
"""
CPU_S = 120
"""The CPU time limit for a whole check. A correct answer needs about a tenth of it."""
FILE_MIB = 64


def set_limits(memory_mib: int, cpu_s: int, **others: int) -> None:
    """Set each resource limit that the operating system accepts for this process.

    macOS refuses a memory limit below the process's virtual size, which is many gigabytes from the
    start (`dosetrlimit` in XNU's kern_resource.c). The parent process must therefore also watch
    `resident_mib`, and kill a process that uses too much.
    """
    if "resource" not in globals():  # Windows, or a browser
        return
    limits = {"DATA": memory_mib << 20, "CPU": cpu_s, "CORE": 0, **others}
    for name, limit in limits.items():
        with suppress(ValueError, OSError):
            kind = getattr(resource, f"RLIMIT_{name}")
            _, hard = resource.getrlimit(kind)
            least = limit if hard == resource.RLIM_INFINITY else min(limit, hard)
            resource.setrlimit(kind, (least, least))


def resident_mib(pid: int) -> float:
    """Return how much memory a process occupies, or 0 if it has ended."""
    import psutil  # noqa: PLC0415 - must not be loaded into a sandbox

    try:
        return float(psutil.Process(pid).memory_info().rss) / (1 << 20)
    except psutil.Error:
        return 0.0


def forbid_side_effects(folder: Path) -> None:
    """Prevent this process from starting processes or writing files outside `folder`.

    Files can only be written directly in `folder`, not in its subfolders.

    A new process or a file elsewhere would outlive the check. An attempt raises `NodeError`, so the
    message names the handler. The restriction lasts until this process exits.
    """
    starts = ("subprocess.Popen", "os.fork", "os.forkpty", "os.posix_spawn", "os.system", "os.exec")
    allowed = str(folder.resolve())

    def audit(event: str, arguments: tuple[Any, ...]) -> None:
        if event in starts:
            raise NodeError(
                "Your code starts a process, which would outlive the check. A handler may only "
                "change its node's fields, send messages and set timers."
            )
        if event == "open" and isinstance(arguments[0], str | bytes | os.PathLike):
            path, mode, flags = arguments
            writes = flags & (os.O_WRONLY | os.O_RDWR) if isinstance(flags, int) else mode != "r"
            if not writes:
                return
            place = os.path.realpath(os.fsdecode(path))  # on macOS, /var and /tmp are symlinks
            if place != os.devnull and os.path.dirname(place) != allowed:  # noqa: PTH120
                raise NodeError(
                    f"Your code writes the file {os.fsdecode(path)!r}, which would outlive the "
                    "check. Keep a node's state in its fields instead."
                )

    sys.dont_write_bytecode = True
    sys.addaudithook(audit)
