"""Wait for input or for its end, then kill a cluster's processes and remove its folder.

This runs as a separate process (`python cleanup_process.py FOLDER`). Its standard input closes
whenever its parent exits, so the cleanup happens even if a notebook's kernel is restarted or
killed.
"""

import os
import re
import shutil
import sys
import time
from collections.abc import Iterator
from pathlib import Path
from typing import TYPE_CHECKING

import psutil

if TYPE_CHECKING or __package__:
    from clusterlab._runtime import process_table
else:  # as a script, it must work wherever the package was imported from
    import process_table

TIMEOUT_S = 10.0


def claim(folder: str) -> None:
    """Have this process killed when the folder is removed, whatever its working directory is."""
    os.open(Path(folder, f"{os.getpid()}.claim"), os.O_CREAT | os.O_RDONLY, 0o600)


def _open_files(process: psutil.Process) -> list[Path]:
    return [Path(opened.path) for opened in process_table.attempt(process.open_files) or ()]


def _has_claimed(process: psutil.Process, folder: str) -> bool:
    # Process IDs are reused, but only the process that made the claim has the file open.
    file = Path(folder, f"{process.pid}.claim")
    return os.access(file, os.F_OK) and file in _open_files(process)


def _is_agent_of(process: psutil.Process, command: list[str], folder: str) -> bool:
    # Ray's agents overwrite their command lines, and outlive a killed raylet by a minute.
    return bool(re.match(r"ray::\w+Agent\b", " ".join(command))) and any(
        path.is_relative_to(folder) for path in _open_files(process)
    )


def working_in(folder: str) -> Iterator[psutil.Process]:
    """Yield the running processes that work in this folder or claim it, and Ray's that use it.

    Servers may leave orphaned child processes, which can be identified only by their working
    directory. Ray's processes name the folder in an option such as `--log_dir=...`. Any one of
    these signs is enough, and a process that shows none is left alone.
    """
    folder = os.path.realpath(folder)  # on macOS, /tmp and /var are symlinks
    option = re.compile(rf"--(log|temp)[-_]dir=.*/{re.escape(Path(folder).name)}/")
    for process in process_table.scan():
        status = process_table.attempt(process.status)
        if process.pid == os.getpid() or status == psutil.STATUS_ZOMBIE:
            continue
        command = process_table.attempt(process.cmdline) or []
        if any(map(option.match, command)):
            yield from (*process_table.children(process, recursive=True), process)
        elif (
            _has_claimed(process, folder)
            or _is_agent_of(process, command, folder)
            or Path(process_table.attempt(process.cwd) or "").is_relative_to(folder)
        ):
            yield process


def clean(folder: str) -> None:
    """Kill all processes that are running in the folder, then remove the folder."""
    end = time.monotonic() + TIMEOUT_S
    while time.monotonic() < end:
        processes = list(working_in(folder))
        if not processes:
            break
        for process in processes:
            process_table.attempt(process.kill)
        process_table.wait(processes, 0.2)
    shutil.rmtree(folder, ignore_errors=True)


if __name__ == "__main__":
    if hasattr(os, "fork") and os.fork():  # detach, because Ray's processes kill their children
        os._exit(0)
    sys.stdin.buffer.read(1)
    clean(sys.argv[1])
