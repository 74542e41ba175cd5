"""Wait for standard input to close, then kill a cluster's processes and remove its folder.

This runs as a separate process (`python cleanup_process.py FOLDER`). Its standard input closes
whenever its parent exits, so the cleanup happens even if a notebook's kernel is restarted or
killed.
"""

import os
import shutil
import sys
import time
from collections.abc import Iterator

import psutil

PATIENCE_S = 10.0


def working_in(folder: str) -> Iterator[psutil.Process]:
    """Yield the running processes whose working directory is inside this folder.

    Servers may leave orphaned child processes, which can be identified only by their working
    directory.
    """
    folder = os.path.realpath(folder)  # on macOS, /tmp and /var are symlinks
    for process in psutil.process_iter():
        try:
            place = process.cwd()
            if place != folder and not place.startswith(folder + os.sep):
                continue
            if process.pid != os.getpid() and process.status() != psutil.STATUS_ZOMBIE:
                yield process
        except (psutil.Error, OSError):
            continue


def clean(folder: str) -> None:
    """Kill all processes that are running in the folder, then remove the folder."""
    end = time.monotonic() + PATIENCE_S
    while time.monotonic() < end:
        found = list(working_in(folder))
        if not found:
            break
        for process in found:
            try:
                process.kill()
            except psutil.Error:
                continue
        psutil.wait_procs(found, timeout=0.2)
    shutil.rmtree(folder, ignore_errors=True)


if __name__ == "__main__":
    if hasattr(os, "fork") and os.fork():  # detach, because Ray's processes kill their children
        os._exit(0)
    sys.stdin.buffer.read()
    clean(sys.argv[1])
