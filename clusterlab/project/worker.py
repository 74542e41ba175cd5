"""The subprocess that imports the learner's code and runs one test.

It reads a `Job` as JSON from stdin, and writes a `ProjectResult` to a file in its working
directory. Its limits guard against accidents, not attacks (see `clusterlab.exercises.limits`).
"""

import io
import json
import logging
import logging.handlers
import signal
import sys
import time
import traceback
from collections import deque
from collections.abc import Callable
from contextlib import redirect_stderr, redirect_stdout
from dataclasses import asdict, replace
from pathlib import Path
from types import FrameType
from typing import Protocol

from clusterlab._runtime.debugging import skipping_breakpoints
from clusterlab.core.errors import ClusterlabError, SandboxFailed, error_location, is_user_code
from clusterlab.exercises.state_outside_nodes import SharedState
from clusterlab.project.code import Code, ContractError
from clusterlab.project.inspection import borrowed_code, nondeterminism
from clusterlab.project.reports import replay_command
from clusterlab.project.results import Borrowed, ProjectResult
from clusterlab.project.runner import RESULT_FILE, Job
from clusterlab.project.seeds import Outcome, planned_runs
from clusterlab.project.stage import ModelTest, ProjectTest
from clusterlab.project.stages import find_stage, find_tests
from clusterlab.project.systems import System
from clusterlab.replay.diagnosis import Diagnosis
from clusterlab.runner import limits, timeouts
from clusterlab.runner.output import LINE_LENGTH_MAX

IMPORT_CPU_S = 5
SEED_CPU_S = 60
"""The CPU time limit for one seed. The reference solution needs less than a tenth of it."""
PRINTED_LINES = 2_000


class _TooSlowError(BaseException):
    """Raised by the CPU timer. The learner's `except Exception` doesn't catch it."""


class _LastLines(io.TextIOBase):
    """Keeps the end of the printed output, which is closest to the failure."""

    def __init__(self) -> None:
        self.pieces: deque[str] = deque(maxlen=10 * PRINTED_LINES)

    def write(self, text: str) -> int:
        self.pieces.append(text[:LINE_LENGTH_MAX])
        return len(text)

    def lines(self) -> list[str]:
        return "".join(self.pieces).splitlines()[-PRINTED_LINES:]


class _LogFile(io.TextIOBase):
    """Stands in for a log file, which a test may not write. Its records count as printed output."""

    def write(self, text: str) -> int:
        return sys.stdout.write(text)


def _divert_log_files() -> None:
    logging.FileHandler._open = lambda _: _LogFile()  # type: ignore[method-assign,assignment,return-value]
    logging.handlers.BaseRotatingHandler.emit = logging.FileHandler.emit  # type: ignore[method-assign]


def _limit_cpu(seconds: float, message: str) -> None:
    """Interrupt the code after this much more CPU time."""

    def interrupt(_: int, frame: FrameType | None) -> None:
        own = [entry for entry in traceback.extract_stack(frame) if is_user_code(entry.filename)]
        where = f" It was in {Path(own[-1].filename).name}, line {own[-1].lineno}." if own else ""
        raise _TooSlowError(message + where)

    signal.signal(signal.SIGVTALRM, interrupt)
    signal.setitimer(signal.ITIMER_VIRTUAL, seconds)


class Subject(Protocol):
    """The code under test. The grader supplies a subject whose code runs in a sandbox."""

    def build(self, test: ProjectTest) -> System:
        """Create a test's cluster from the learner's classes."""

    def inspect(self, system: System) -> tuple[Borrowed, str]:
        """Before the test, return whose protocol code runs, and any reason to fail at once."""

    def review(self, *, has_failed: bool) -> str:
        """After the test, return any problem that overrides its result."""


class _LocalCode:
    """A project whose code runs in this process."""

    def __init__(self, folder: str) -> None:
        self._folder = folder
        self._shared: list[SharedState] = []

    def build(self, test: ProjectTest) -> System:
        return test.system(Code(self._folder))

    def inspect(self, system: System) -> tuple[Borrowed, str]:
        nodes = (system.servers[0], *system.clients()[:1])
        self._shared = [SharedState(type(node)) for node in nodes]
        return borrowed_code(system), nondeterminism(system)

    def review(self, *, has_failed: bool) -> str:  # noqa: ARG002 - the interface of Subject
        return next(filter(None, (state.told() for state in self._shared)), "")


def _run_seeds(
    job: Job, subject: Subject, test: ProjectTest, result: ProjectResult, output: _LastLines
) -> None:
    """Run the test, and record what happened in `result`."""
    _limit_cpu(IMPORT_CPU_S, "Importing your code doesn't finish. Look for an infinite loop.")
    system = subject.build(test)
    too_slow = (
        f"One run took more than {SEED_CPU_S} s of CPU time. Look for an infinite loop, a timer "
        "with a tiny delay, or messages that keep triggering each other."
    )
    _limit_cpu(SEED_CPU_S, too_slow)
    result.borrowed, result.message = subject.inspect(system)
    outcomes: list[Outcome] = []
    for seed, run in () if result.message else planned_runs(test, system, job.seeds, job.effort):
        _limit_cpu(SEED_CPU_S * (job.effort if isinstance(test, ModelTest) else 1), too_slow)
        output.pieces.clear()
        result.seed = seed
        outcome = run()
        if outcome.failure:
            result.message, result.printed = outcome.failure, output.lines()
            if job.explain and outcome.explain is not None:
                _limit_cpu(SEED_CPU_S, f"{outcome.failure} Shrinking this failure took too long.")
                _explain(outcome.explain, result)
            break
        outcomes.append(outcome)
        result.printed = output.lines() if job.explain else []
    _limit_cpu(SEED_CPU_S, too_slow)
    result.message = subject.review(has_failed=bool(result.message)) or result.message
    if not result.message:
        result.passed, result.seed, result.summary = True, None, _summary(outcomes)


def _explain(diagnose: Callable[[], Diagnosis], result: ProjectResult) -> None:
    """Add the counterexample to a failed result, and save it as a page for the browser."""
    from clusterlab.views import save_html  # noqa: PLC0415 - only a replay needs the views

    try:
        diagnosis = diagnose()
        result.explanation = str(replace(diagnosis, command=replay_command(result)))
        save_html(diagnosis.trace, "replay.html")
    except ClusterlabError as error:
        result.explanation = result.explanation or f"{result.message}\n\nCan't shrink it: {error}"


def _summary(outcomes: list[Outcome]) -> str:
    parts = [outcomes[0].summary or f"{len(outcomes)} seed{'s' * (len(outcomes) > 1)}"]
    if operations := sum(outcome.operations for outcome in outcomes):
        parts.append(f"{operations:,} operation{'s' * (operations > 1)}")
    for what in outcomes[0].measurements:
        used, limit = max(outcome.measurements[what] for outcome in outcomes)
        parts.append(f"{used:,.0f} {what} (limit {limit:,})")
    return ", ".join(parts)


@skipping_breakpoints()
def run_job(job: Job, subject: Subject | None = None) -> ProjectResult:
    """Run a test in this process, and turn every problem with the learner's code into a result."""
    (test,) = find_tests(job.test)
    result = ProjectResult(
        test.id, passed=False, points=0, points_max=test.points, effort=job.effort
    )
    output = _LastLines()
    try:
        with redirect_stdout(output), redirect_stderr(sys.stderr if subject else output):
            _run_seeds(job, subject or _LocalCode(job.folder), test, result, output)
    except SandboxFailed:
        raise
    except (ContractError, _TooSlowError) as error:
        result.message, result.blocks_stage = str(error), True
    except timeouts.HandlerTimeout as error:
        result.message = f"A handler never returns. Look for an infinite loop in {error}"
        result.blocks_stage = True
    except MemoryError:
        result.message = "Your code ran out of memory. Look for something that grows without limit."
    except ClusterlabError as error:
        result.message = str(error)
    except Exception as error:  # noqa: BLE001 - such as an error in the learner's replica_state
        where = error_location(error)
        culprit = "Your code" if where else "The test"
        result.message = f"{culprit} raised {type(error).__name__} ({error}){where}."
    finally:
        signal.setitimer(signal.ITIMER_VIRTUAL, 0)
    is_own_work = not result.borrowed or (
        result.borrowed == "provided" and find_stage(test.stage).builds_on_log
    )
    result.points = test.points if result.ok and is_own_work else 0
    return result


def main() -> None:
    """Run the job from stdin."""
    job = Job(**json.load(sys.stdin))
    limits.set_limits(limits.MEMORY_MIB, job.cpu_s_max, FSIZE=limits.FILE_MIB << 20)
    limits.forbid_side_effects(Path.cwd())
    timeouts.start_watchdog(cpu_time_only=True)
    Path(limits.STARTED).touch()
    _divert_log_files()
    result = run_job(job)
    timeouts.stop_watchdog()
    result.cpu_s = round(time.process_time(), 2)
    Path(RESULT_FILE).write_text(json.dumps(asdict(result)), encoding="utf-8")


if __name__ == "__main__":
    main()
