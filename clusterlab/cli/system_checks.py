"""Check whether this machine is ready for clusterlab, and suggest fixes.

`inspect_machine` gathers facts, `diagnose` turns them into findings, and `render` formats the
findings as a table. `try_exercise` and `try_live` are the final checks, which check a real answer
and start a real live cluster.
"""

import importlib.metadata
import os
import platform
import re
import shutil
import signal
import sys
import tempfile
import time
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Literal

from rich.console import Group
from rich.table import Table
from rich.text import Text

from clusterlab._runtime import process_table, temporary, windows
from clusterlab._runtime.installing import install_command, uninstall_command
from clusterlab._runtime.process_table import attempt
from clusterlab.core.errors import ClusterlabError, EngineUnavailable, SandboxFailed
from clusterlab.core.node import Node
from clusterlab.live.machine import MEMORY_WANTED_MIB, available_mib

Status = Literal["ok", "warn", "fail"]
MIB = 1024 * 1024

# Enough for a live cluster (MEMORY_WANTED_MIB), and for JupyterLab, which may not be running yet.
LIVE_MEMORY_MIB = 1024
# Memory for each learner, with JupyterLab and a kernel, as `make tool ARGS=shared-server` measures.
LEARNER_MIB, LIVE_LEARNER_MIB = 120, 650
# The fraction of a CPU that five idle live nodes and their view use.
LIVE_CPU_CORES = 0.2
# Ray's object store needs 75 MiB. With less shared memory, Ray puts it on disk.
SHARED_MEMORY_MIB = 80
DISK_WANTED_MIB, DISK_NEEDED_MIB = 1024, 100

FOLDERS = {
    "/tmp": "Run 'chmod 1777 /tmp' as root. Until then, clusterlab uses TMPDIR.",
    "/dev/shm": "Mount /dev/shm as writable. Until then, Ray uses the disk instead.",
    "home": "Set HOME to a writable folder, because JupyterLab keeps its settings there.",
}
"""The fix for each folder that isn't writable."""

PACKAGES = (
    "ray",
    "jupyterlab",
    "ipykernel",
    "ipywidgets",
    "anywidget",
    "plotly",
    "jsonschema",
    "rfc3987-syntax",
)
CHECKED_ON_WINDOWS = ("Python", "JupyterLab", "Widgets", "Browser")
"""The other checks concern live clusters."""
INITS = ("init", "systemd", "launchd", "tini", "dumb-init", "docker-init", "catatonit")
BROWSERS = ("chromium", "chromium-browser", "google-chrome", "google-chrome-stable", "chrome")
OTHER_BROWSERS = ("firefox", "microsoft-edge")
BROWSER_OF_SYSTEM = {"darwin": "Safari", "win32": "Microsoft Edge"}

EXERCISE = "07/hedge"
ANSWER = """from clusterlab.protocols.load_balancing import Coordinator

class Answer(Coordinator):
    def on_hedge_due(self, t):
        for part in sorted(self.missing.get(t.number, ())):
            self.hedge(t.number, part, self.workers[(part + 1) % len(self.workers)])
"""
"""A correct answer to EXERCISE, which is one of the quickest exercises to check."""


@dataclass(frozen=True)
class SystemCheck:
    """The result of one check.

    `fail` means that part of clusterlab won't work. `warn` means that it will work, but less well.
    """

    name: str
    status: Status
    detail: str
    fix: str = ""


@dataclass(frozen=True)
class ProcessInfo:
    """An entry in the process table. `command` is the full command line.

    If they can't be read, `parent` is None, and `name` and `command` are empty.
    """

    pid: int
    parent: int | None
    name: str
    command: str


@dataclass(frozen=True)
class MachineFacts:
    """The facts about a machine that the checks need.

    Args:
        python: The interpreter's version, as in `sys.version_info[:3]`.
        packages: The installed version of each distribution, or None if it is missing.
        memory_free_mib: The available memory, taking a container's limit into account.
        shared_memory_free_mib: The free space in /dev/shm, or None if it doesn't exist.
        disk_free_mib: The free space in `disk`.
        can_pause: Whether processes can be stopped and continued with signals.
        browser: A browser that can display JupyterLab, or None if none was found.
        processes: This user's processes.
        cpu_cores: The number of CPUs.
        disk: The folder for Ray's files and the nodes' disks, or "" if there is none.
        read_only: The folders that aren't writable, out of `/tmp`, `/dev/shm` and `home`.
        is_intel_mac: Whether this is a Mac for which Ray has no wheels.
        is_windows: Whether this is Windows outside WSL, where all clusters are simulated.
    """

    python: tuple[int, int, int]
    packages: Mapping[str, str | None]
    memory_free_mib: int
    shared_memory_free_mib: int | None
    disk_free_mib: int
    can_pause: bool
    browser: str | None
    processes: tuple[ProcessInfo, ...]
    cpu_cores: int = 1
    disk: str = "/tmp"
    read_only: tuple[str, ...] = ()
    is_intel_mac: bool = False
    is_windows: bool = False


# ---- gathering facts -----------------------------------------------------------------------------


def inspect_machine() -> MachineFacts:
    """Gather facts about this machine, without importing or starting the packages being checked."""
    shared = Path("/dev/shm")
    try:
        disk = str(temporary.root())
    except EngineUnavailable:
        disk = ""
    return MachineFacts(
        python=sys.version_info[:3],
        packages={name: installed_version(name) for name in PACKAGES},
        memory_free_mib=available_mib(),
        shared_memory_free_mib=shutil.disk_usage(shared).free // MIB if shared.is_dir() else None,
        disk_free_mib=shutil.disk_usage(disk).free // MIB if disk else 0,
        can_pause=hasattr(signal, "SIGSTOP"),
        browser=first_on_path((*BROWSERS, *OTHER_BROWSERS)) or BROWSER_OF_SYSTEM.get(sys.platform),
        processes=tuple(own_processes()),
        cpu_cores=os.cpu_count() or 1,
        disk=disk,
        read_only=tuple(read_only_folders()),
        is_intel_mac=(sys.platform, platform.machine()) == ("darwin", "x86_64"),
        is_windows=windows.ON_WINDOWS,
    )


def read_only_folders() -> Iterable[str]:
    """Yield the folders that clusters and notebooks need but can't write to."""
    try:
        home = str(Path.home())
    except RuntimeError:  # there is no home folder
        home = ""
    folders = {"/tmp": "/tmp", "/dev/shm": "/dev/shm", "home": home}
    for name, folder in folders.items():
        exists = Path(folder).exists() or name == "home"
        if os.name == "posix" and exists and not os.access(folder, os.W_OK | os.X_OK):
            yield name


def installed_version(distribution: str) -> str | None:
    """The version of a distribution, or None if it isn't installed."""
    try:
        return importlib.metadata.version(distribution)
    except importlib.metadata.PackageNotFoundError:
        return None


def first_on_path(names: Iterable[str]) -> str | None:
    """The path of the first of these programs that is on PATH, or None if none is found."""
    return next(filter(None, map(shutil.which, names)), None)


def own_processes() -> Iterable[ProcessInfo]:
    """Yield this user's processes, and those whose user is unknown."""
    if not hasattr(os, "getuid"):  # on Windows, clusterlab starts no Ray processes to look for
        return
    me = os.getuid()
    for pid in process_table.pids():
        if (process := process_table.find(pid)) is None:
            if process_table.exists(pid):  # it may be the driver of a Ray that is in use
                yield ProcessInfo(pid, None, "", "")
        elif (uids := attempt(process.uids)) is None or uids.real == me:
            command = " ".join(attempt(process.cmdline) or [])
            yield ProcessInfo(pid, attempt(process.ppid), attempt(process.name) or "", command)


# ---- checks --------------------------------------------------------------------------------------


def diagnose(machine: MachineFacts | None = None) -> list[SystemCheck]:
    """Check a machine (this one by default). The most important findings come first."""
    facts = inspect_machine() if machine is None else machine
    findings = [*_check_for_clusters(facts), *_check_for_notebooks(facts)]
    if facts.is_windows:
        fix = "Live clusters, ordinary programs, real servers and grading need WSL."
        findings = [finding for finding in findings if finding.name in CHECKED_ON_WINDOWS]
        findings.append(SystemCheck("Windows", "warn", "clusters run in the simulator", fix))
    return findings


def optional_servers() -> list[str]:
    """Say how to install the real servers that are missing. They aren't needed for any lab."""
    from clusterlab.real import install, programs
    from clusterlab.real.cassandra import installation

    if windows.ON_WINDOWS:
        return []
    notes = []
    if programs.missing(*(name for package in install.PACKAGES for name in package.programs)):
        notes.append(f"Optional: to install the real servers, {programs.install_advice()}.")
    if not installation.Installation(installation.HOME).is_current():
        notes.append(f"Optional: to install Cassandra, {installation.install_advice()}.")
    return notes


def try_exercise() -> SystemCheck:
    """Check a correct answer as a notebook does, and then in the grader's sandbox."""
    from clusterlab.classroom.grading.checkers.pool import check_all
    from clusterlab.exercises.catalog import find_exercise
    from clusterlab.exercises.exercise import Exercise
    from clusterlab.exercises.running.subprocess_check import check_in_subprocess
    from clusterlab.exercises.source.answer_code import find_attempts

    name, where, start_s = "An exercise", "in a notebook", time.monotonic()
    try:
        exercise, names = find_exercise(EXERCISE), {"__name__": "__main__"}
        assert isinstance(exercise, Exercise)
        exec(ANSWER, names)  # noqa: S102 - the constant above
        answer: Any = names["Answer"]
        verdict = check_in_subprocess(exercise, answer)
        if verdict.ok and not windows.ON_WINDOWS:
            cell = f"{ANSWER}\ncheck_exercise({EXERCISE!r}, Answer)"
            (attempt,) = find_attempts([("cell 1", cell)])[EXERCISE]
            request = {"exercise": EXERCISE, "source": attempt.source}
            where = "in the grader"
            with tempfile.TemporaryDirectory(prefix="clusterlab-") as cache:
                verdict = dict(check_all({"answer": request}, Path(cache), 1))["answer"]
        problem = verdict.grading.ungraded or verdict.sentence
    except SandboxFailed as error:
        problem = error.reason
    except Exception as error:  # noqa: BLE001 - any error means that checks don't work
        problem = f"{type(error).__name__}: {error}"
    if not problem:
        places = "in a notebook" if windows.ON_WINDOWS else "in a notebook and in the grader"
        detail = f"passes {places}, in {time.monotonic() - start_s:.0f} s"
        return SystemCheck(name, "ok", detail)
    fix = (
        f"{problem.rstrip('.')}. Install clusterlab again, in a new virtual environment. If that "
        "doesn't help, please report this output."
    )
    return SystemCheck(name, "fail", f"a correct answer fails {where}", fix)


def try_live() -> SystemCheck:
    """Start and stop a one-node live cluster, to see whether live clusters work on this machine."""
    from clusterlab.live import LiveCluster

    start_s = time.monotonic()
    try:
        with LiveCluster([Node("n1")], progress=lambda _: None) as cluster:
            cluster.status("n1")
    except ClusterlabError as error:
        return SystemCheck("A live cluster", "fail", "does not start", str(error))
    except Exception as error:  # noqa: BLE001 - any error means that live clusters don't work
        fix = f'{type(error).__name__}: {error}. Until that is fixed, use engine="sim".'
        return SystemCheck("A live cluster", "fail", "does not start", fix)
    return SystemCheck("A live cluster", "ok", f"starts in {time.monotonic() - start_s:.0f} s")


def result_of(
    name: str, detail: str, passed: bool, fix: str, otherwise: Status = "warn"
) -> SystemCheck:
    """Return an `ok` finding if the check passed.

    Otherwise, return a finding with the given status and fix.
    """
    return SystemCheck(name, "ok", detail) if passed else SystemCheck(name, otherwise, detail, fix)


def _check_for_clusters(facts: MachineFacts) -> Iterable[SystemCheck]:
    """Check the requirements for clusters. Ray has no wheels for a newer Python."""
    fix = "Install Python 3.14, and then install clusterlab again."
    works = facts.python[:2] == (3, 14)
    yield result_of("Python", ".".join(map(str, facts.python)), works, fix, "fail")

    ray = facts.packages.get("ray")
    fix = f'Run {install_command("ray")}. Until then, use engine="sim".'
    detail = ray or "not installed, so live clusters are unavailable"
    if ray is None and facts.is_intel_mac:
        yield SystemCheck(
            "Ray", "warn", "not available for Intel Macs", "The labs use the simulator."
        )
    else:
        yield result_of("Ray", detail, ray is not None, fix, "fail")

    free_mib = facts.memory_free_mib
    fix = (
        f'Use engine="sim", or free some memory. A live cluster needs {MEMORY_WANTED_MIB} MiB, '
        "in addition to JupyterLab and your browser."
    )
    yield result_of("Memory", f"{free_mib} MiB free", free_mib >= LIVE_MEMORY_MIB, fix)

    live = min(free_mib // LIVE_LEARNER_MIB, int(facts.cpu_cores / LIVE_CPU_CORES))
    detail = f"{free_mib // LEARNER_MIB} learners at once with simulated clusters"
    yield SystemCheck("Class capacity", "ok", f"{detail}, or {live} with live ones")

    shared_mib = facts.shared_memory_free_mib  # Docker gives a container 64 MB
    fix = "Start the container with '--shm-size=256m'. Until then, Ray uses the disk instead."
    detail = "not used on this system" if shared_mib is None else f"{shared_mib} MiB free"
    is_enough = shared_mib is None or shared_mib >= SHARED_MEMORY_MIB
    yield result_of("Shared memory", detail, is_enough, fix)

    free_mib = facts.disk_free_mib
    fix = f"Free some space. Ray's logs and the nodes' disks need {DISK_WANTED_MIB} MiB."
    if facts.disk:
        otherwise: Status = "warn" if free_mib >= DISK_NEEDED_MIB else "fail"
        detail = f"{free_mib} MiB free in {facts.disk}"
        yield result_of("Disk", detail, free_mib >= DISK_WANTED_MIB, fix, otherwise)
    else:
        yield SystemCheck(
            "Disk", "fail", "no folder for live clusters", f"{temporary.NO_FOLDER_ADVICE}."
        )

    names = facts.read_only
    bad = f"{' and '.join(names)} can't be written to"
    detail = bad if names else "all writable"
    yield result_of("Folders", detail, not names, " ".join(FOLDERS[name] for name in names))


def _check_for_notebooks(facts: MachineFacts) -> Iterable[SystemCheck]:
    """Check the requirements for notebooks.

    Handling clicks while a cell is running requires JupyterLab 4.6 and ipykernel 7.
    """
    lab, kernel = facts.packages.get("jupyterlab"), facts.packages.get("ipykernel")
    detail = f"{lab or 'not installed'}, ipykernel {kernel or 'not installed'}"
    install = f"Run {install_command('jupyterlab', 'ipykernel>=7')}"
    if lab is None or kernel is None:
        fix = f"{install}. Until then, 'clusterlab run' works in the terminal."
        yield SystemCheck("JupyterLab", "fail", detail, fix)
    else:
        fix = f"{install}. With older versions, clicks are delayed until the cell finishes."
        is_new = at_least(lab, (4, 6)) and at_least(kernel, (7,))
        yield result_of("JupyterLab", detail, is_new, fix)

    versions = {name: facts.packages.get(name) for name in ("anywidget", "ipywidgets", "plotly")}
    absent = [name for name, version in versions.items() if version is None]
    installed = ", ".join(f"{name} {version}" for name, version in versions.items())
    detail = f"not installed: {', '.join(absent)}" if absent else installed
    yield result_of("Widgets", detail, not absent, f"Run {install_command(*absent)}.", "fail")

    is_quick = facts.packages.get("rfc3987-syntax") is None
    fix = f"Run {uninstall_command('rfc3987-syntax', 'lark')} and {install_command('jsonschema')}."
    slow = "" if is_quick else " with rfc3987-syntax, which doubles Ray's startup time"
    detail = f"{facts.packages.get('jsonschema') or 'not installed'}{slow}"
    yield result_of("jsonschema", detail, is_quick, fix)

    fix = 'Use engine="sim" to pause a node, or run clusterlab in WSL.'  # on Windows
    detail = "SIGSTOP and SIGCONT" if facts.can_pause else "no SIGSTOP on this system"
    yield result_of("Pausing a process", detail, facts.can_pause, fix)

    pids = orphans(facts.processes)  # they hold memory and ports
    fix = (
        "Unless you are running a Ray cluster here on purpose, stop them with "
        f"'kill {' '.join(map(str, pids))}' ('ray stop' would stop all Ray processes)."
    )
    detail = f"{len(pids)} orphaned" if pids else "none"
    yield result_of("Leftover Ray processes", detail, not pids, fix)

    fix = "Install a browser, or open the URL that 'clusterlab lab' prints on another machine."
    yield result_of("Browser", facts.browser or "none found", facts.browser is not None, fix)


def at_least(version: str, wanted: tuple[int, ...]) -> bool:
    """Whether a version is `wanted` or newer, comparing only its leading numbers.

    >>> at_least("4.10.1", (4, 6)), at_least("7", (7,)), at_least("6.31.0rc1", (7,))
    (True, True, False)
    """
    return tuple(int(part) for part in re.findall(r"\d+", version)[: len(wanted)]) >= wanted


def orphans(processes: Iterable[ProcessInfo]) -> list[int]:
    """Return the IDs of Ray processes whose driver has exited.

    An orphaned process is adopted by init or by the user's systemd. In a container, the driver
    itself may be process 1, in which case its Ray processes are still in use.
    """
    table = {process.pid: process for process in processes}

    def is_abandoned(process: ProcessInfo) -> bool:
        if process.parent is None:  # when in doubt, don't advise killing it
            return False
        parent = table.get(process.parent)
        return parent is None or (is_abandoned(parent) if is_ray(parent) else is_init(parent))

    return sorted(
        pid for pid, process in table.items() if is_ray(process) and is_abandoned(process)
    )


def is_ray(process: ProcessInfo) -> bool:
    """Whether the process is one of Ray's daemons or workers."""
    return process.name in ("raylet", "gcs_server") or process.command.startswith("ray::")


def is_init(process: ProcessInfo) -> bool:
    """Whether the process is an init process, which adopts orphans."""
    command = process.command or process.name
    may_be_driver = not command or re.search("(?i)python|jupyter|ipykernel", command)
    return process.name in INITS or (process.pid == 1 and not may_be_driver)


# ---- output --------------------------------------------------------------------------------------

STYLES: dict[Status, str] = {"ok": "green", "warn": "bold yellow", "fail": "bold red"}


def worst(findings: Iterable[SystemCheck]) -> Status:
    """Return the worst status among the findings, or `ok` if there are none."""
    return max((finding.status for finding in findings), key=list(STYLES).index, default="ok")


def render(findings: Iterable[SystemCheck], notes: Iterable[str] = ()) -> Group:
    """Format the findings as a table for `rich.print`, with the fixes and the notes below it.

    Print it with `crop=False`: lines with a command aren't wrapped, so that it can be pasted.
    """
    findings = list(findings)
    table = Table(title="clusterlab doctor", title_justify="left")
    for column in ("Check", "Status", "Details"):
        table.add_column(column, overflow="fold")
    for finding in findings:
        state = Text(finding.status, style=STYLES[finding.status])
        # Use Text, because brackets in a path or version would be read as markup.
        table.add_row(Text(finding.name), state, Text(finding.detail))
    problems = [finding for finding in findings if finding.status != "ok"]
    fixes = [f"{finding.name}: {finding.fix}" for finding in problems]
    lines = [Text(line, overflow="ignore" if "`" in line else None) for line in (*fixes, *notes)]
    closing = {
        "ok": "All checks passed.",
        "warn": "Everything works, but there are warnings:",
        "fail": "Some checks failed:",
    }
    return Group(table, Text(closing[worst(findings)]), *lines)
