"""Finds the processes that a test session started, by a mark in their environment.

Parents are no guide: when the process that started Ray's daemons or a browser dies, init adopts
them, which is exactly the case worth catching. All of them inherit the environment, though.
"""

import os
import sys
import uuid

import psutil

from clusterlab.live.machine import is_alive

MARK = "CLUSTERLAB_TEST_SESSION"
NICENESS = 5
"""Leaves a third of the usual share of a busy core, which the time limits allow for."""


def mark_session() -> str:
    """Mark this process's environment, which every process started from now on inherits."""
    session = uuid.uuid4().hex
    os.environ[MARK] = session
    return session


def command(process: psutil.Process) -> str:
    """The command line of a process, or "" if it has ended."""
    try:
        return " ".join(process.cmdline())
    except psutil.Error:
        return ""


def marked_processes(mark: str, variable: str = MARK) -> list[psutil.Process]:
    """The running processes that have inherited this mark, except for this one."""
    found = []
    for process in psutil.process_iter():
        try:
            marked = process.pid != os.getpid() and process.environ().get(variable) == mark
            # multiprocessing's resource tracker lives as long as its parent, and exits with it.
            if marked and "resource_tracker" not in command(process):
                found.append(process)
        except psutil.Error:
            continue
    return found


def survivors(processes: list[psutil.Process], timeout_s: float) -> list[psutil.Process]:
    """Wait for the processes to exit, and return those that are still running after the timeout."""
    _, alive = psutil.wait_procs(processes, timeout=timeout_s)
    return [process for process in alive if is_alive(process.pid)]


def leaked_processes(session: str, timeout_s: float) -> list[psutil.Process]:
    """The session's processes that are still running after the timeout."""
    return survivors(marked_processes(session), timeout_s)


def describe(processes: list[psutil.Process]) -> str:
    """The ID and command line of each process, one per line."""
    return "\n".join(f"  {p.pid}: {command(p)[:160] or 'has exited'}" for p in processes)


def kill_all(processes: list[psutil.Process]) -> None:
    """Kill these processes, and wait until they are gone."""
    for process in processes:
        try:
            if sys.platform != "win32":
                process.resume()  # a paused node wouldn't even react to SIGTERM
            process.kill()
        except psutil.Error:
            continue
    psutil.wait_procs(processes, timeout=10)
