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

import psutil

TIMEOUT_S = 10.0


def claim(folder: str) -> None:
    """Have this process killed when the folder is removed, whatever its working directory is."""
    os.open(Path(folder, f"{os.getpid()}.claim"), os.O_CREAT | os.O_RDONLY, 0o600)


def _has_claimed(process: psutil.Process, folder: str) -> bool:
    # Process IDs are reused, but only the process that made the claim has the file open.
    file = Path(folder, f"{process.pid}.claim")
    return file.exists() and any(Path(opened.path) == file for opened in process.open_files())


def _is_agent_of(process: psutil.Process, folder: str) -> bool:
    # Ray's agents overwrite their command lines, and outlive a killed raylet by a minute.
    return bool(re.match(r"ray::\w+Agent\b", " ".join(process.cmdline()))) and any(
        Path(opened.path).is_relative_to(folder) for opened in process.open_files()
    )


def working_in(folder: str) -> Iterator[psutil.Process]:
    """Yield the running processes that work in this folder or claim it, and Ray's that use it.

    Servers may leave orphaned child processes, which can be identified only by their working
    directory. Ray's processes name the folder in an option such as `--log_dir=...`.
    """
    folder = os.path.realpath(folder)  # on macOS, /tmp and /var are symlinks
    option = re.compile(rf"--(log|temp)[-_]dir=.*/{re.escape(Path(folder).name)}/")
    for process in psutil.process_iter():
        try:
            if process.pid == os.getpid() or process.status() == psutil.STATUS_ZOMBIE:
                continue
            if any(map(option.match, process.cmdline())):
                yield from (*process.children(recursive=True), process)
            elif (
                _has_claimed(process, folder)
                or _is_agent_of(process, folder)
                or Path(process.cwd()).is_relative_to(folder)
            ):
                yield process
        except (psutil.Error, OSError):
            continue


def clean(folder: str) -> None:
    """Kill all processes that are running in the folder, then remove the folder."""
    end = time.monotonic() + TIMEOUT_S
    while time.monotonic() < end:
        processes = list(working_in(folder))
        if not processes:
            break
        for process in processes:
            try:
                process.kill()
            except psutil.Error:
                continue
        psutil.wait_procs(processes, timeout=0.2)
    shutil.rmtree(folder, ignore_errors=True)


if __name__ == "__main__":
    if hasattr(os, "fork") and os.fork():  # detach, because Ray's processes kill their children
        os._exit(0)
    sys.stdin.buffer.read(1)
    clean(sys.argv[1])
