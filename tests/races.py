"""Make races between threads happen on purpose, for `--races SEED`.

Once a test has started a thread, Python switches threads as often as it can, and every thread
sleeps at random calls and returns in the project's code. The seed chooses the delays, but the
operating system still schedules the threads, so a failure may take a few runs to repeat.

Every run notes in pytest's cache which tests passed without a thread, and `--races` leaves those
out. In a new clone, the first run therefore has all tests.
"""

import sys
import threading
from collections import Counter
from collections.abc import Generator
from functools import cache
from pathlib import Path
from random import Random
from time import sleep
from types import FrameType

import pytest

from tools.changes import ROOT

CACHE_KEY = "clusterlab/tests-without-threads"
SWITCH_INTERVAL_S = 1e-5
RULES = {
    str(ROOT / "clusterlab"): (0.03, 0.03),
    str(ROOT / "tests"): (0.1, 0.2),
    str(ROOT / "tools"): (0.1, 0.2),
}
"""By folder, the chance of a delay on the first visit to a line, and the longest delay in seconds.

A test has few lines, so its delays can be long enough for a background task to tick many times.
"""


@cache
def _rule_for(file: str) -> tuple[float, float] | None:
    folders = (folder for folder in RULES if file.startswith(folder) and file != __file__)
    return next(map(RULES.get, folders), None)


class Delays:
    """A profile function that sleeps at random. A line's chance falls with each visit to it.

    So a simulation's hot loop stays fast, and the code that runs only once gets most of the delays.
    """

    def __init__(self, seed: str) -> None:
        self._random = Random(seed)
        self._visits = Counter[tuple[str, int]]()

    def __call__(self, frame: FrameType, _event: str, _argument: object) -> None:
        file = frame.f_code.co_filename
        if rule := _rule_for(file):
            (chance, longest_s), line = rule, (file, frame.f_lineno)
            self._visits[line] += 1
            if self._random.random() * self._visits[line] < chance:
                sleep(longest_s / 100 ** self._random.random())


class Races:
    """A plugin that notices which tests use threads, and with `--races` disturbs them."""

    def __init__(self, config: pytest.Config) -> None:
        self._seed: int | None = config.option.races
        self._cache: pytest.Cache | None = getattr(config, "cache", None)
        self._without_threads = set(self._cache.get(CACHE_KEY, []) if self._cache else [])
        self._files: dict[threading.Thread, Path] = {}
        """The file whose test started each thread. Its later tests may share that thread."""
        self._uses_threads = False

    def is_selected(self, item: pytest.Item) -> bool:
        return self._seed is None or item.nodeid not in self._without_threads

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_protocol(self, item: pytest.Item) -> Generator[None, object, object]:
        start, interval_s = threading.Thread.start, sys.getswitchinterval()

        def noting_start(thread: threading.Thread) -> None:
            self._files[thread] = item.path
            self._notice_threads(item)
            start(thread)

        self._files = {thread: file for thread, file in self._files.items() if thread.is_alive()}
        self._uses_threads = False
        if item.path in self._files.values():
            self._notice_threads(item)
        threading.Thread.start = noting_start
        try:
            return (yield)
        finally:
            threading.Thread.start = start
            if self._seed is not None:
                sys.setprofile(None)
                threading.setprofile(None)
                sys.setswitchinterval(interval_s)

    def _notice_threads(self, item: pytest.Item) -> None:
        if self._seed is not None and not self._uses_threads:
            delays = Delays(f"{self._seed} {item.nodeid}")
            sys.setswitchinterval(SWITCH_INTERVAL_S)
            threading.setprofile(delays)
            sys.setprofile(delays)
        self._uses_threads = True

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_makereport(self) -> Generator[None, pytest.TestReport, pytest.TestReport]:
        report = yield
        report.uses_threads = self._uses_threads  # a report reaches the process that has the cache
        return report

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        if getattr(report, "uses_threads", True):
            self._without_threads.discard(report.nodeid)
        elif report.when == "call" and report.passed:
            self._without_threads.add(report.nodeid)

    def pytest_sessionfinish(self, session: pytest.Session) -> None:
        if self._cache and not hasattr(session.config, "workerinput"):
            self._cache.set(CACHE_KEY, sorted(self._without_threads))
