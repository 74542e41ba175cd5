"""Find other processes and read their attributes, although any of them may be unreadable.

psutil documents only its own errors, but it also raises `SystemError` on macOS (issue 2854 of
giampaolo/psutil), and passes on `OSError` and `UnicodeDecodeError`. So all access goes through this
module, where None means "unknown". A caller must take an unknown value neither as a reason to kill
a process, nor as proof that the process has ended or doesn't use a folder.

The cleanup process imports this module without the package, so it must import nothing from there.
"""

from collections import defaultdict
from collections.abc import Callable, Iterator, Sequence

import psutil


def attempt[**P, T](method: Callable[P, T], *arguments: P.args, **options: P.kwargs) -> T | None:
    """Call a method of a process, as in `attempt(process.cwd)`. Return None if it fails."""
    try:
        return method(*arguments, **options)
    except Exception:  # noqa: BLE001 - psutil's errors depend on its version and on the system
        return None


def find(pid: int) -> psutil.Process | None:
    """Return the process with this ID, or None if it has ended or is unreadable."""
    return attempt(psutil.Process, pid)


def exists(pid: int) -> bool:
    """Return whether a process has this ID. When in doubt, the answer is yes."""
    return attempt(psutil.pid_exists, pid) is not False


def pids() -> list[int]:
    """Return the IDs of all processes on this machine."""
    return attempt(psutil.pids) or []


def scan() -> Iterator[psutil.Process]:
    """Yield all processes on this machine that `find` can open."""
    return filter(None, map(find, pids()))


def children(parent: psutil.Process | None, *, recursive: bool = False) -> list[psutil.Process]:
    """Return a process's children, or with `recursive` all of its descendants."""
    if parent is None:
        return []
    if (found := attempt(parent.children, recursive=recursive)) is not None:
        return found
    if not attempt(parent.is_running):
        return []
    # psutil gives up if any process on the machine is unreadable, so ask them one at a time.
    by_parent = defaultdict(list)
    for process in scan():
        if _is_younger(process, parent):  # on Windows, a parent's ID may have been reused
            by_parent[attempt(process.ppid)].append(process)
    found = by_parent.pop(parent.pid, [])
    if recursive:
        for child in found:  # which grows by each generation
            found.extend(by_parent.pop(child.pid, []))
    return found


def _is_younger(process: psutil.Process, other: psutil.Process) -> bool:
    created_s, other_s = attempt(process.create_time), attempt(other.create_time)
    return created_s is not None and other_s is not None and created_s >= other_s


def wait(processes: Sequence[psutil.Process], timeout_s: float) -> None:
    """Wait until these processes have ended, but for at most `timeout_s` seconds."""
    attempt(psutil.wait_procs, processes, timeout=timeout_s)
