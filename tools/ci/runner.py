"""Runs steps, at most two at a time, with a log for each, and remembers their results."""

import hashlib
import json
import math
import os
import re
import shlex
import shutil
import signal
import subprocess
import sys
import tempfile
import threading
import time
import uuid
from collections.abc import Iterator, Sequence
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import contextmanager, suppress
from dataclasses import asdict, dataclass, replace
from pathlib import Path
from typing import Literal, TextIO

import psutil

from tools.ci.requirements import Requirement, as_root
from tools.processes import NICENESS, describe, kill_all, marked_processes, survivors

STEP_MARK = "CLUSTERLAB_TEST_STEP"
"""The environment variable that marks all processes of a step."""
MAKE_VARIABLES = ("MAKEFLAGS", "MAKELEVEL", "MFLAGS", "ARGS", "EXPERIMENT", "TARGETS")
"""What `make release-check ARGS=...` would otherwise pass on to the `make` of every step."""
INSTALL_ATTEMPTS = 3
INSTALL_LIMIT_S = 900
EXIT_LIMIT_S = 30.0
"""How long a step's processes get to exit, after the step has ended or was interrupted."""
TAIL_LINES = 30
SLOWDOWN = 4
"""A step is stopped after this many times its budget."""
INTERRUPTED = 130

Status = Literal["passed", "failed", "unavailable", "interrupted", "not started"]


@dataclass(frozen=True)
class Step:
    """A shell script that checks something. It stops at the first command that fails."""

    name: str
    script: str
    requires: tuple[Requirement, ...] = ()
    limit_minutes: float = 30
    """Only catches hangs, so it is several times the usual duration. A budget replaces it."""
    budget_minutes: float | None = None
    """How long it may take on a slow machine. Taking longer is reported, but isn't a failure."""
    concerns: tuple[str, ...] = ()
    """The folders in tests/ for the packages that it checks. If there are none, it checks all."""
    needs_root: bool = False
    in_copy: bool = False
    """Run in a temporary copy of the working tree, because the script changes files."""
    in_background: bool = False
    """Queue the step for a second lane, and go on with the next steps.

    This suits a step that doesn't depend on real time, and shares no files with those steps. It
    has a lower priority than they have.
    """

    @property
    def limit_s(self) -> float:
        """After this time, the step is stopped and fails."""
        if self.budget_minutes is None:
            return 60 * self.limit_minutes
        return 60 * (1 + SLOWDOWN * self.budget_minutes)


@dataclass(frozen=True)
class Result:
    """How a step ended."""

    status: Status
    seconds: float = 0.0
    detail: str = ""
    fingerprint: str = ""
    """Identifies the working tree that was checked. Empty if it changed during the step."""


def _git(folder: Path, *arguments: str) -> bytes:
    return subprocess.run(["git", *arguments], cwd=folder, capture_output=True, check=True).stdout


def _files(root: Path, *selection: str) -> list[Path]:
    listed = _git(root, "ls-files", "-z", "--exclude-standard", *selection).split(b"\0")
    return sorted(
        Path(os.fsdecode(name)) for name in listed if (root / os.fsdecode(name)).is_file()
    )


def fingerprint(root: Path) -> str:
    """Return a hash of the commit, the uncommitted changes and the untracked files."""
    digest = hashlib.sha256(_git(root, "rev-parse", "HEAD"))
    digest.update(_git(root, "diff", "--binary", "--no-ext-diff", "HEAD"))
    for name in _files(root, "--others"):
        digest.update(os.fsencode(name) + b"\0" + (root / name).read_bytes())
    return digest.hexdigest()


@contextmanager
def copy_of(root: Path) -> Iterator[Path]:
    """A context with a copy of the working tree, committed to a new repository."""
    with tempfile.TemporaryDirectory(prefix="clusterlab-copy-") as folder:
        copy = Path(folder)
        for name in _files(root, "--cached", "--others"):
            (copy / name).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy2(root / name, copy / name)
        author = ("-c", "user.name=CI", "-c", "user.email=ci@localhost")
        _git(copy, "init")
        _git(copy, "add", "--all", "--force")
        _git(copy, *author, "commit", "--no-gpg-sign", "--no-verify", "--message=Copy")
        (copy / ".venv").symlink_to(root / ".venv")
        yield copy


def _is_foreground() -> bool:
    return threading.current_thread() is threading.main_thread()


def duration(seconds: float) -> str:
    """Format a duration as minutes and seconds."""
    return "{}:{:02}".format(*divmod(round(seconds), 60))


def cost(step: Step, result: Result) -> str:
    """Format the time that a step took, beside its budget."""
    if step.budget_minutes is None:
        return duration(result.seconds)
    warning = ", over budget" if result.seconds > 60 * step.budget_minutes else ""
    return f"{duration(result.seconds)} of {duration(60 * step.budget_minutes)}{warning}"


class Runner:
    """Runs steps in the repository `root`, and writes logs and results to the folder `output`.

    With `system`, it may install Debian's packages and use sudo. With `verbose`, it prints the
    steps' output as well as logging it. After `deadline_minutes`, it stops whatever is running.
    """

    def __init__(
        self,
        root: Path,
        output: Path,
        *,
        system: bool = False,
        verbose: bool = False,
        deadline_minutes: float = math.inf,
    ) -> None:
        self._deadline = time.monotonic() + 60 * deadline_minutes
        self.root, self.output, self.system, self.verbose = root, output, system, verbose
        self._results_file = output / "results.json"
        self._problems: dict[Requirement, str] = {}
        self._install_seconds = 0.0
        self._is_interrupted = False
        self._stored: dict[str, Result] = {}
        self._reporting = threading.Lock()

    def run(self, steps: Sequence[Step], *, resume: bool = False) -> int:
        """Run all steps, even after a failure, print a summary, and return the exit code.

        With `resume`, a step that has already passed on the same working tree isn't run again.
        """
        self.output.mkdir(parents=True, exist_ok=True)
        self._stored, started = self._load(), time.monotonic()
        results = {step.name: Result("not started") for step in steps}
        queued: dict[str, Future[Result]] = {}
        with self._noting_signals(), ThreadPoolExecutor(1) as background:
            for number, step in enumerate(steps, 1):
                if self._must_stop():
                    break
                label = f"[{number}/{len(steps)}] {step.name}"
                if resume and (earlier := self._earlier_pass(step)):
                    results[step.name] = earlier
                    print(f"{label}: passed in an earlier run", flush=True)
                    continue
                problem = self._prepare(step, label)  # only one installer can run at a time
                if step.in_background:
                    queued[step.name] = background.submit(self._check, step, label, problem)
                else:
                    results[step.name] = self._check(step, label, problem)
        results |= {name: future.result() for name, future in queued.items()}
        summary = self._summary(steps, results, time.monotonic() - started)
        (self.output / "summary.txt").write_text(f"{summary}\n", encoding="utf-8")
        print(f"\n{summary}", flush=True)
        if self._is_interrupted:
            return INTERRUPTED
        return int(any(result.status != "passed" for result in results.values()))

    def _must_stop(self) -> bool:
        return self._is_interrupted or self._is_past_deadline()

    def _is_past_deadline(self) -> bool:
        return time.monotonic() > self._deadline

    # ---- one step --------------------------------------------------------------------------------

    def _log_of(self, step: Step) -> Path:
        return self.output / f"{step.name}.log"

    def _earlier_pass(self, step: Step) -> Result | None:
        earlier = self._stored.get(step.name)
        if earlier and (earlier.status, earlier.fingerprint) == ("passed", fingerprint(self.root)):
            return replace(earlier, detail="in an earlier run")
        return None

    def _check(self, step: Step, label: str, problem: str) -> Result:
        """Run a step unless there is a problem, and store and print its result."""
        if self._must_stop():
            return Result("not started")
        tree = fingerprint(self.root)
        result = Result("unavailable", detail=problem) if problem else self._run_step(step)
        if fingerprint(self.root) == tree:
            result = replace(result, fingerprint=tree)
        lines = self._log_of(step).read_text("utf-8", "replace").splitlines()
        if not self.verbose:
            lines = [f"    {line}" for line in lines[-TAIL_LINES:] if result.status == "failed"]
        elif not step.in_background:  # its output has been shown already
            lines = []
        lines.append(f"{label}: {result.status} ({cost(step, result)})")
        with self._reporting:
            self._stored[step.name] = result
            self._save(self._stored)
            print("\n".join(lines), flush=True)
        return result

    def _run_step(self, step: Step) -> Result:
        started, log = time.monotonic(), self._log_of(step)
        options = {"root": step.needs_root, "is_background": step.in_background}
        if step.in_copy:
            # The copy shares .venv, which `make setup` would point at the copy.
            script = f'make() {{ command make --old-file=setup "$@"; }}\n{step.script}'
            with copy_of(self.root) as copy:
                error = self._execute(script, copy, log, step.limit_s, **options)
        else:
            error = self._execute(step.script, self.root, log, step.limit_s, **options)
        seconds = time.monotonic() - started
        if self._is_interrupted:
            return Result("interrupted", seconds)
        return Result("failed" if error else "passed", seconds, error)

    def _prepare(self, step: Step, label: str) -> str:
        """Install what a step needs. Return why the step can't run here, or "" if it can."""
        print(f"{label}{' (in the background)' if step.in_background else ''} ...", flush=True)
        (log := self._log_of(step)).write_bytes(b"")
        if step.needs_root and os.geteuid() != 0 and not self.system:
            return "it needs root (pass --system to let it use sudo)"
        for requirement in step.requires:
            if requirement not in self._problems:
                self._problems[requirement] = self._install(requirement, log)
            if self._problems[requirement]:
                return self._problems[requirement]
        return ""

    def _install(self, requirement: Requirement, log: Path) -> str:
        script, uses_apt = requirement.install, self.system and bool(requirement.packages)
        if uses_apt:
            script = "apt-get update -qq\nDEBIAN_FRONTEND=noninteractive apt-get install -qqy "
            script += f"--no-install-recommends {shlex.join(requirement.packages)}"
        # The project's installers also update what is outdated, so they always run.
        if script and not (uses_apt and requirement.is_met()):
            started = time.monotonic()
            for _ in range(INSTALL_ATTEMPTS):  # downloads fail now and then
                error = self._execute(script, self.root, log, INSTALL_LIMIT_S, root=uses_apt)
                if self._must_stop() or (not error and requirement.is_met()):
                    break
            self._install_seconds += time.monotonic() - started
        return "" if requirement.is_met() else requirement.problem

    # ---- processes -------------------------------------------------------------------------------

    def _execute(
        self,
        script: str,
        folder: Path,
        log: Path,
        limit_s: float,
        *,
        root: bool,
        is_background: bool = False,
    ) -> str:
        """Run a script, and kill whatever it leaves. Return what went wrong, or "" on success."""
        mark = uuid.uuid4().hex
        environment = {name: os.environ[name] for name in os.environ.keys() - MAKE_VARIABLES}
        environment |= {"CI": "true", "PYTHONUNBUFFERED": "1", STEP_MARK: mark}
        environment["JUNIT"] = str(log.with_suffix(".xml"))
        command = ["bash", "-euo", "pipefail", "-c", script]
        if is_background:
            command = ["nice", "-n", str(NICENESS), *command]
        with (
            log.open("ab", buffering=0) as output,
            log.open(encoding="utf-8", errors="replace") as reader,
        ):
            reader.seek(0, os.SEEK_END)
            output.write("".join(f"$ {line}\n" for line in script.splitlines()).encode())
            # Not a session of its own, since Linux shares the cores equally between sessions.
            process = psutil.Popen(
                as_root(command) if root else command, cwd=folder, env=environment,
                stdin=subprocess.DEVNULL, stdout=output, stderr=output, process_group=0,
            )  # fmt: skip
            children: list[psutil.Process] = []
            try:
                self._follow(process, reader, limit_s)
            finally:
                was_running = process.poll() is None
                if was_running:
                    with suppress(psutil.Error, OSError):
                        children = [process, *process.children(recursive=True)]
                        output.write(
                            f"\nStopping these processes:\n{describe(children)}\n".encode()
                        )
                        os.killpg(process.pid, signal.SIGINT)  # lets the step clean up
                # A child may have dropped the mark, and a daemon is nobody's child.
                left = survivors([*children, *marked_processes(mark, STEP_MARK)], EXIT_LIMIT_S)
                left = list({*left, *marked_processes(mark, STEP_MARK)})
                if left:
                    output.write(f"Killed what was still running:\n{describe(left)}\n".encode())
                    kill_all(left)
                process.poll()
                if self.verbose and _is_foreground():
                    print(reader.read(), end="", flush=True)
        if was_running:
            tests = re.findall(r"(?m)^Still running: (.*)", log.read_text("utf-8", "replace"))
            limit = (
                "the run's deadline" if self._is_past_deadline() else f"{limit_s / 60:g} minutes"
            )
            return f"it was still running {', '.join(tests)}".strip() + f" after {limit}"
        if process.returncode:
            return f"exit code {process.returncode}"
        return "it left processes running" if left else ""

    def _follow(self, process: psutil.Popen, log: TextIO, limit_s: float) -> None:
        """Show progress until the process exits, the time is up, or the user interrupts."""
        started = reported = time.monotonic()
        is_terminal, last_line = sys.stdout.isatty(), ""
        while process.poll() is None and time.monotonic() - started < limit_s:
            if self._must_stop():
                with suppress(OSError):  # the terminal may have been closed
                    print("\nStopping the step's processes ...", flush=True)
                return
            time.sleep(0.05)
            if not _is_foreground():
                continue
            text = log.read()
            last_line = text.strip().rpartition("\n")[2] or last_line
            if self.verbose:
                print(text, end="", flush=True)
            elif time.monotonic() - reported >= (1 if is_terminal else 60):
                reported = time.monotonic()
                status = f"    {duration(reported - started)}  {last_line}"
                status = status[: shutil.get_terminal_size().columns - 1]
                print(f"\033[K{status}\r" if is_terminal else f"{status}\n", end="", flush=True)
        if is_terminal:
            print("\033[K", end="")

    @contextmanager
    def _noting_signals(self) -> Iterator[None]:
        """Turn signals into a flag, so that not even a second Ctrl-C can cut the cleanup short."""

        def note(*_: object) -> None:
            self._is_interrupted = True

        numbers = (signal.SIGINT, signal.SIGTERM, signal.SIGHUP)
        handlers = {number: signal.signal(number, note) for number in numbers}
        try:
            yield
        finally:
            for number, handler in handlers.items():
                signal.signal(number, handler)

    # ---- results ---------------------------------------------------------------------------------

    def _load(self) -> dict[str, Result]:
        try:
            stored = json.loads(self._results_file.read_text(encoding="utf-8"))
            return {name: Result(**fields) for name, fields in stored.items()}
        except OSError, ValueError, TypeError:  # without the file, every step runs
            return {}

    def _save(self, results: dict[str, Result]) -> None:
        partial = self._results_file.with_suffix(".part")
        stored = {name: asdict(result) for name, result in results.items()}
        partial.write_text(json.dumps(stored, indent=2), encoding="utf-8")
        partial.replace(self._results_file)

    def _summary(self, steps: Sequence[Step], results: dict[str, Result], elapsed_s: float) -> str:
        rows = [
            (step.name, one.status, cost(step, one), one.detail)
            for step, one in zip(steps, results.values(), strict=True)
        ]
        rows.append(("(installing)", "", duration(self._install_seconds), ""))
        rows.append(("(elapsed)", "", duration(elapsed_s), ""))
        widths = [max(len(row[column]) for row in rows) for column in range(4)]
        lines = ["  ".join(map(str.ljust, row, widths)).rstrip() for row in rows]
        passed = sum(result.status == "passed" for result in results.values())
        lines.append(f"\n{passed} of {len(results)} steps passed. The logs are in {self.output}.")
        if unavailable := [name for name, one in results.items() if one.status == "unavailable"]:
            lines.append(f"These steps can't run on this machine: {', '.join(unavailable)}.")
        if passed < len(results):
            lines.append("To run only the steps that haven't passed, add --resume.")
        return "\n".join(lines)
