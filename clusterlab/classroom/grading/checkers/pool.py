"""Runs one worker process per request, a few at a time, and caches the verdicts."""

import hashlib
import json
import math
import sys
from collections.abc import Generator, Mapping
from contextlib import closing
from pathlib import Path
from typing import Any, TypeAlias

from clusterlab._runtime.version import source_digest
from clusterlab.core.errors import SandboxFailed
from clusterlab.core.files.text import save_text
from clusterlab.exercises.evaluation import failed
from clusterlab.runner.jobs import Job, run_jobs
from clusterlab.runner.limits import Limit, Limits
from clusterlab.runner.process import ProcessEndedError
from clusterlab.runner.protocol import parse_json

WORKER = "clusterlab.classroom.grading.checkers.worker"
LIMITS = Limits(memory_mib=1536, cpu_s=180, wall_s=1200)
"""The limits for checking one answer. The elapsed time allows for a busy machine.

A request's "time_factor" multiplies both time limits.
"""

Request: TypeAlias = dict[str, Any]
"""The input of a checker."""
Verdict: TypeAlias = dict[str, Any]
"""The output of a checker. A verdict with the key "unfinished" is inconclusive, and isn't cached.

The key "ungraded" holds the reason if the grader itself failed. The task then gets no score.
"""
OUT_OF_TIME: Verdict = failed("Checking this took more than its share of the time limit.") | {
    "unfinished": True,
    "out_of_time": True,
    "ungraded": "out of time",
}


def cache_key(request: Request) -> str:
    """The cache key of a request.

    The key also depends on clusterlab's code and the Python version.
    """
    text = json.dumps([source_digest(), sys.version_info[:2], request], sort_keys=True)
    return hashlib.sha256(text.encode()).hexdigest()[:32]


def check_all(
    requests: Mapping[str, Request], cache: Path, workers: int, timeout_s: float = math.inf
) -> Generator[tuple[str, Verdict], None, None]:
    """Yield the key and the verdict of each request. Closing the generator ends all processes.

    A check that takes longer than `timeout_s` gets the verdict `OUT_OF_TIME`.
    """
    cache.mkdir(parents=True, exist_ok=True)
    waiting: dict[str, tuple[object, Limits]] = {}
    for key, request in requests.items():
        if cached := read_cached(cache / f"{key}.json"):
            yield key, cached
        else:
            factor = request.get("time_factor", 1)
            wall_s = min(LIMITS.wall_s * factor, timeout_s)
            waiting[key] = request, LIMITS._replace(cpu_s=LIMITS.cpu_s * factor, wall_s=wall_s)
    with closing(run_jobs(WORKER, waiting, workers)) as jobs:
        for key, job in jobs:
            verdict = _verdict_of(job, timeout_s)
            if "unfinished" not in verdict:
                save_text("a verdict", cache / f"{key}.json", [json.dumps(verdict)])
            yield key, verdict


def read_cached(path: Path) -> Verdict | None:
    """Return a stored verdict, or None if the file is missing or damaged."""
    try:
        verdict = parse_json(path.read_text(encoding="utf-8"))
    except (OSError, ValueError, RecursionError):
        return None
    is_complete = isinstance(verdict, dict) and {"passed", "sentence", "covered"} <= verdict.keys()
    return verdict if is_complete else None


def _verdict_of(job: Job, timeout_s: float) -> Verdict:
    """Return a job's verdict. If it was stopped early, add the "parts" that it had finished."""
    try:
        verdict: Verdict = job.result()
    except ProcessEndedError as error:
        # No student code runs in that process, so a crash is always the grader's failure.
        failure = SandboxFailed.after_exit(error.exit_code, error.stderr)
    except SandboxFailed as error:
        failure = error
    else:
        return verdict
    verdict = _over_limit(job, timeout_s) or _ungraded(failure)
    return verdict | {"parts": list(job.reports)} if job.reports else verdict


def _over_limit(job: Job, timeout_s: float) -> Verdict | None:
    """Return the verdict for a job that was killed because it exceeded a limit."""
    exceeded, wall_s = job.monitor.exceeded, job.limits.wall_s
    if exceeded is Limit.MEMORY:
        return failed("Checking your answer needs too much memory. Look for state that grows.")
    if exceeded is Limit.CPU:
        return failed("Checking your answer takes too long. Look for an infinite loop.")
    if exceeded is not Limit.WALL:
        return None
    if wall_s == timeout_s:
        return OUT_OF_TIME
    return _ungraded(SandboxFailed(f"no result after {wall_s // 60} minutes"))


def _ungraded(failure: SandboxFailed) -> Verdict:
    return failed(str(failure)) | {"unfinished": True, "ungraded": failure.reason}
