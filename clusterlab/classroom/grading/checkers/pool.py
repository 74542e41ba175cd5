"""Runs one `judge` process per answer, a few at a time, and caches the verdicts.

The request and the verdict are sent over the `judge` process's pipes, which a student's code can't
access.
"""

import hashlib
import json
import math
import os
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Generator, Mapping
from contextlib import suppress
from pathlib import Path
from typing import Any, TypeAlias

import psutil

from clusterlab._runtime.version import PACKAGE, source_digest
from clusterlab.classroom.grading.checkers import exercise
from clusterlab.core.errors import SandboxFailed
from clusterlab.core.files.text import save_text
from clusterlab.exercises.evaluation import failed
from clusterlab.exercises.subprocess_check import uninterrupted

POLL_S = 0.05
CPU_S, TIMEOUT_S = 180, 1200
"""The CPU time limit and the wall-clock time limit for checking one answer.

The wall-clock limit allows for a busy machine. A request's "time_factor" multiplies both limits.
"""
MEMORY_MIB = 1536

Request: TypeAlias = dict[str, Any]
"""The input of `judge`."""
Verdict: TypeAlias = dict[str, Any]
"""The output of `judge`. A verdict with the key "unfinished" is inconclusive, and isn't cached.

The key "ungraded" holds the reason if the grader itself failed. The task then gets no score.
"""
OUT_OF_TIME: Verdict = failed(
    "Checking this took more than its share of the time limit. Look for code that is very slow."
) | {"unfinished": True, "out_of_time": True}


def key_of(request: Request) -> str:
    """The cache key of a request.

    The key also depends on clusterlab's code and the Python version.
    """
    text = json.dumps([source_digest(), sys.version_info[:2], request], sort_keys=True)
    return hashlib.sha256(text.encode()).hexdigest()[:32]


def verdicts(
    requests: Mapping[str, Request], cache: Path, workers: int, timeout_s: float = math.inf
) -> Generator[tuple[str, Verdict], None, None]:
    """Yield the key and the verdict of each request. Closing the generator ends all processes.

    A check that takes longer than `timeout_s` gets the verdict `OUT_OF_TIME`.
    """
    cache.mkdir(parents=True, exist_ok=True)
    waiting = []
    for key in requests:
        try:
            cached = _parse((cache / f"{key}.json").read_bytes())
        except OSError:
            cached = None
        if cached is None:
            waiting.append(key)
        else:
            yield key, cached
    running: dict[str, _Worker] = {}
    try:
        while waiting or running:
            while waiting and len(running) < workers:
                key = waiting.pop(0)
                try:
                    with uninterrupted():
                        running[key] = _Worker(requests[key])
                except OSError as error:
                    yield key, _ungraded(SandboxFailed(str(error)))
            time.sleep(POLL_S)
            for key, worker in list(running.items()):
                if (verdict := worker.poll(timeout_s)) is not None:
                    with uninterrupted():
                        running.pop(key).stop()
                    verdict = worker.with_parts(verdict)
                    if "unfinished" not in verdict:
                        save_text("a verdict", cache / f"{key}.json", [json.dumps(verdict)])
                    yield key, verdict
    finally:
        for worker in running.values():
            worker.stop()


def _parse(data: bytes) -> Verdict | None:
    """Parse a verdict from JSON. Return None if the JSON is damaged."""
    try:
        # A student's text may contain unpaired surrogates, which can't be printed or saved.
        text = json.dumps(json.loads(data), ensure_ascii=False).encode(errors="replace")
        verdict = json.loads(text)
    except (ValueError, RecursionError):
        return None
    is_complete = isinstance(verdict, dict) and {"passed", "sentence", "covered"} <= verdict.keys()
    return verdict if is_complete else None


class _Worker:
    """The process that checks one answer."""

    def __init__(self, request: Request) -> None:
        self._folder = tempfile.TemporaryDirectory(prefix="clusterlab-")
        try:
            self._process = subprocess.Popen(
                [sys.executable, "-P", "-m", exercise.__name__],
                stdin=subprocess.PIPE,
                stdout=subprocess.PIPE,
                stderr=subprocess.PIPE,
                cwd=self._folder.name,
                env={**os.environ, "PYTHONPATH": str(PACKAGE.parent), "PYTHONHASHSEED": "0"},
                start_new_session=os.name == "posix",  # so that Ctrl-C only reaches this process
            )
        except OSError:
            self._folder.cleanup()
            raise
        self._watched = psutil.Process(self._process.pid)
        self._family = {self._watched}
        self._started_s = time.monotonic()
        self._time_factor: int = request.get("time_factor", 1)
        self._output = (b"", b"")
        self._reader = threading.Thread(target=self._exchange, args=(request,), daemon=True)
        self._reader.start()

    def _exchange(self, request: Request) -> None:
        self._output = self._process.communicate(json.dumps(request).encode())

    def poll(self, timeout_s: float) -> Verdict | None:
        """The verdict, or None if the check is still running."""
        if not self._reader.is_alive():
            output, errors = self._output
            # No student code runs in this process, so a crash is always the grader's failure.
            failure = SandboxFailed.after_exit(self._process.returncode, errors)
            return _parse(output.rpartition(b"\n")[2]) or _ungraded(failure)
        with suppress(psutil.Error):
            self._family.update(self._watched.children(recursive=True))
            times = self._watched.cpu_times()
            if self._watched.memory_info().rss >> 20 > MEMORY_MIB:
                return failed(
                    "Checking your answer needs too much memory. Look for state that grows."
                )
            if times.user + times.system > CPU_S * self._time_factor:
                return failed("Checking your answer takes too long. Look for an infinite loop.")
        if time.monotonic() - self._started_s > TIMEOUT_S * self._time_factor:
            reason = f"no result after {TIMEOUT_S * self._time_factor // 60} minutes"
            has_sandbox = len(self._family) > 1
            return _unfinished(reason) if has_sandbox else _ungraded(SandboxFailed(reason))
        return OUT_OF_TIME if time.monotonic() - self._started_s > timeout_s else None

    def with_parts(self, verdict: Verdict) -> Verdict:
        """If the check was stopped early, add the "parts" of the result that it had finished."""
        *lines, last = self._output[0].split(b"\n")
        if not lines:
            return verdict
        parts = json.dumps(verdict | {"parts": [json.loads(line) for line in lines]})
        return _parse(last) or _parse(parts.encode()) or verdict

    def stop(self) -> None:
        """Kill the process and its children."""
        with suppress(psutil.Error):
            self._family.update(self._watched.children(recursive=True))
        for process in self._family:
            with suppress(psutil.Error):
                process.kill()
        self._reader.join()
        self._folder.cleanup()


def _unfinished(reason: str) -> Verdict:
    return failed(f"The grader couldn't check this answer: {reason}.") | {"unfinished": True}


def _ungraded(failure: SandboxFailed) -> Verdict:
    return failed(str(failure)) | {"unfinished": True, "ungraded": failure.reason}
