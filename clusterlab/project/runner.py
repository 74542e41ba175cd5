"""Runs tests in subprocesses. The learner's code is never imported into this process."""

import json
import os
import shutil
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Generator, Iterable, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from dataclasses import asdict, dataclass, replace
from pathlib import Path
from random import Random

from clusterlab.core.errors import SandboxFailed, ScenarioError
from clusterlab.core.files.text import explain_write_errors
from clusterlab.project.code import check_folder
from clusterlab.project.results import ProjectResult
from clusterlab.project.stage import ModelTest, ProjectTest
from clusterlab.project.stages import STAGES, find_tests
from clusterlab.runner.limits import MEMORY_MIB, OVER_MEMORY, STARTED, resident_mib

RESULT_FILE = "result.json"
TEST_CPU_S = 180
"""The CPU time limit for one test at the default effort."""
EFFORT_MAX = 1_000
POLL_S = 0.05


@dataclass(frozen=True)
class Job:
    """The instructions for one worker."""

    folder: str
    test: str
    seeds: Sequence[int]
    effort: int = 1
    explain: bool = False

    @property
    def cpu_s_max(self) -> int:
        """The worker's limit on CPU time. It may take three times as long in real time."""
        return TEST_CPU_S * self.effort


def seeds_of(test: ProjectTest, effort: int = 1, secret: str = "") -> list[int]:
    """Return the seeds of a test: 0, 1, 2 and so on, or as many that are derived from a secret."""
    if isinstance(test, ModelTest):
        return [0]
    if not secret:
        return list(range(test.seeds * effort))
    return Random(f"{secret} {test.id}").sample(range(1 << 30), test.seeds * effort)


class _Workers:
    """The running subprocesses, so that all of them can be stopped after Ctrl-C."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._running: set[subprocess.Popen[bytes]] = set()
        self._is_stopped = False

    def stop(self) -> None:
        """Kill the workers, and start no more."""
        with self._lock:
            self._is_stopped = True
            for process in self._running:
                process.kill()

    def run(self, job: Job, page: Path | None = None) -> ProjectResult:
        """Run a job. If it explains a failure, store the replay as `page`."""
        with tempfile.TemporaryDirectory(prefix="clusterlab-") as name:
            folder = Path(name)
            problem = self._wait(job, folder)
            if page is not None and (folder / "replay.html").exists():
                with explain_write_errors("the replay", page):
                    page.parent.mkdir(exist_ok=True)
                    shutil.copyfile(folder / "replay.html", page)
            with suppress(OSError, ValueError, TypeError):
                return ProjectResult(**json.loads((folder / RESULT_FILE).read_bytes()))
        (test,) = find_tests(job.test)
        return ProjectResult(test.id, False, 0, test.points, problem, blocks_stage=True)

    def _wait(self, job: Job, folder: Path) -> str:
        """Run a worker, and return the message to use if it leaves no result.

        Raises:
            SandboxFailed: The worker failed before it imported the learner's code.
        """
        with self._lock:
            if self._is_stopped:
                return "The test was interrupted."
            process = _start(job, folder)
            self._running.add(process)
        try:
            exceeded = _enforce_limits(process, job)
        finally:
            process.kill()
            process.wait()
            with self._lock:
                self._running.discard(process)
        errors = (folder / "stderr").read_bytes()
        if not (folder / STARTED).exists():
            raise SandboxFailed.after_exit(process.returncode, errors)
        if exceeded:
            return exceeded
        if process.returncode < 0:
            return (
                "The test used too much CPU time or memory. Look for an infinite loop, or for a "
                "field that grows with every message."
            )
        lines = errors.decode(errors="replace").strip().splitlines()
        last = f" Its last output was: {lines[-1][:300]}" if lines else ""
        return f"Your code ended the process that tests it (exit code {process.returncode}).{last}"


def _start(job: Job, folder: Path) -> subprocess.Popen[bytes]:
    try:
        (folder / "job.json").write_text(json.dumps(asdict(job)), encoding="utf-8")
        with (folder / "job.json").open("rb") as request, (folder / "stderr").open("wb") as errors:
            return subprocess.Popen(
                [sys.executable, "-P", "-m", "clusterlab.project.worker"],
                stdin=request,
                stdout=subprocess.DEVNULL,
                stderr=errors,
                cwd=folder,
                env={**os.environ, "PYTHONHASHSEED": "0"},
                start_new_session=True,  # Ctrl-C reaches only this process, which calls `stop`
            )
    except OSError as error:
        raise SandboxFailed(str(error)) from error


def _enforce_limits(process: subprocess.Popen[bytes], job: Job) -> str:
    """Wait for a worker to exit. Return a message if it exceeds a limit first, and otherwise ""."""
    deadline = time.monotonic() + 3 * job.cpu_s_max
    while process.poll() is None:
        if resident_mib(process.pid) > MEMORY_MIB:
            return OVER_MEMORY
        if time.monotonic() > deadline:
            return "The test timed out. Look for a blocking call, such as time.sleep, in your code."
        with suppress(subprocess.TimeoutExpired):
            process.wait(POLL_S)
    return ""


def run_tests(
    folder: str | Path,
    tests: Sequence[ProjectTest],
    *,
    effort: int = 1,
    secret: str = "",
    workers: int | None = None,
) -> Generator[ProjectResult, None, None]:
    """Run tests in parallel, and yield their results in order. Close the iterator to stop early."""
    path = check_folder(folder)
    if not 1 <= effort <= EFFORT_MAX:
        raise ScenarioError(f"The effort must be from 1 to {EFFORT_MAX:,}, but it is {effort}.")
    if workers is not None and workers < 1:
        raise ScenarioError(f"The number of workers must be at least 1, but it is {workers}.")
    jobs = [Job(str(path), test.id, seeds_of(test, effort, secret), effort) for test in tests]
    processes = _Workers()
    with ThreadPoolExecutor(workers or min(os.cpu_count() or 1, 8)) as pool:
        try:
            yield from pool.map(processes.run, jobs)
        finally:
            processes.stop()


def replay_page(folder: str | Path, test: str) -> Path:
    """Return the file in which `replay_seed` stores a test's counterexample for the browser."""
    return Path(folder, "failures", f"{test.replace('/', '-')}.html")


def replay_seed(folder: str | Path, test: str, seed: int, effort: int = 1) -> ProjectResult:
    """Run one seed of a test. If it fails, shrink and explain the failure."""
    path = check_folder(folder)
    page = replay_page(path, test)
    page.unlink(missing_ok=True)
    return _Workers().run(Job(str(path), test, [seed], effort, explain=True), page)


def explained(folder: str | Path, result: ProjectResult) -> ProjectResult:
    """Return a failed result with its counterexample, if it has one."""
    if result.ok or result.seed is None or result.blocks_stage:
        return result
    again = replay_seed(folder, result.test, result.seed, result.effort)
    return replace(result, explanation=again.explanation)


def score_project(
    folder: str | Path,
    stages: Iterable[int | str] | None = None,
    *,
    secret: str = "",
    effort: int = 1,
    workers: int | None = None,
) -> list[ProjectResult]:
    """Test a project, and return the result and the points of each test.

    A test earns no points if one of clusterlab's protocols ran in it. The exception is the provided
    `Replica` in stages 6, 9 and 10, whose work lies on top of the log. `ProjectResult.borrowed`
    reports both cases. Nothing is written to the folder.

    The code runs in subprocesses with limits on time and memory. These limits guard against
    accidents. They are not a sandbox for hostile code, so grade a class with `clusterlab grade`.

    Args:
        folder: The folder that contains `store.py`.
        stages: Stage numbers, or single tests such as "5/figure_8". The default is all stages.
        secret: Any string from which to derive the seeds. With "", the public seeds are used.
        effort: Multiplies the number of seeds, and the number of states in a model check.
        workers: How many tests run at once. The default is one per CPU, up to 8.

    Raises:
        ScenarioError: The folder has no `store.py`, or an argument is invalid. It is also raised
            if a subprocess fails before it imports the project, since that says nothing about
            the code.
    """
    wanted = [stage.number for stage in STAGES] if stages is None else stages
    tests = [test for selection in wanted for test in find_tests(selection)]
    return list(run_tests(folder, tests, effort=effort, secret=secret, workers=workers))
