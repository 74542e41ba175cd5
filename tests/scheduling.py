"""The order of the tests, and which worker runs each one.

Tests that use Ray, a browser or a server depend on real time, so they must not wait for a core.
They run first, in at most two workers. A worker lowers its priority when it turns to the other
tests. All tests that start Ray share one worker, since two Rays at once take too much memory.

Only the workers collect tests and see their markers, so they save the plan for the scheduler.
"""

import json
import os
import random
import re
from collections import Counter
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

import pytest

from tools.processes import NICENESS

PROGRAM_MARKS = ("ray", "browser", "real", "cassandra", "slurm")
REAL_TIME_WORKERS = 2
SHARES_FIXTURES = re.compile(r"tests/(fuzz/test_shrinker|real/test_etcd|programs/test_)")
"""Files whose tests share slow fixtures, so that they stay together even with `--dist load`."""
PLAN_FILE = pytest.StashKey[Path]()
COMPUTING_TESTS = pytest.StashKey[set[str]]()


def needs_a_program(item: pytest.Item) -> bool:
    """Whether a test needs Ray, a browser or a server."""
    return any(map(item.get_closest_marker, PROGRAM_MARKS))


def group_of(item: pytest.Item, *, by_file: bool) -> str:
    """Name the group of tests that runs in the same worker as this one."""
    if item.get_closest_marker("ray"):
        return "ray"
    if lab := re.match(r"tests/labs/test_notebooks.*\[(\d\d)_", item.nodeid):
        return lab[1]  # a lab's tests share one run of it
    if by_file:
        return item.nodeid.partition("::")[0]
    together = SHARES_FIXTURES.match(item.nodeid)
    return together.group() if together else item.nodeid


def shuffle(items: list[pytest.Item], seed: int) -> None:
    """Put the files in a random order, and the tests within each file."""
    rng = random.Random(seed)
    places = {item.path: rng.random() for item in items}
    items.sort(key=lambda item: (places[item.path], rng.random()))


def plan(config: pytest.Config, items: list[pytest.Item]) -> None:
    """In a worker, save the plan. Large groups go first, so that the workers end together."""
    worker = config.workerinput
    groups = {item.nodeid: group_of(item, by_file=worker["by_file"]) for item in items}
    real_time = {groups[item.nodeid] for item in items if needs_a_program(item)}
    sizes = Counter(groups.values())
    if config.option.shuffle is None:
        items.sort(key=lambda item: -sizes[groups[item.nodeid]])
    config.stash[COMPUTING_TESTS] = {test for test in groups if groups[test] not in real_time}
    if worker["workerid"] == "gw0":
        saved = {"groups": groups, "real_time": sorted(real_time)}
        Path(worker["plan_file"]).write_text(json.dumps(saved), "utf-8")


def lower_priority_before(item: pytest.Item) -> None:
    """Lower a worker's priority once it has no more tests that depend on real time."""
    computing = item.config.stash.get(COMPUTING_TESTS, set())
    if item.nodeid in computing and hasattr(os, "nice"):
        computing.clear()
        os.nice(NICENESS)


def configure_worker(worker: Any) -> None:
    """Tell a new worker how to group the tests, and where to save the plan."""
    config = worker.config
    if PLAN_FILE not in config.stash:
        folder = TemporaryDirectory(prefix="clusterlab-tests-")
        config.add_cleanup(folder.cleanup)
        config.stash[PLAN_FILE] = Path(folder.name, "plan.json")
    worker.workerinput["plan_file"] = str(config.stash[PLAN_FILE])
    worker.workerinput["by_file"] = config.option.dist == "loadfile"


def scheduler(config: pytest.Config, log: Any) -> Any:
    """Return a scheduler for xdist that follows the plan."""
    from xdist.scheduler import LoadScopeScheduling

    class RealTimeFirst(LoadScopeScheduling):
        groups: dict[str, str]
        real_time: set[str]

        def schedule(self) -> None:
            saved = json.loads(config.stash[PLAN_FILE].read_text("utf-8"))
            self.groups, self.real_time = saved["groups"], set(saved["real_time"])
            super().schedule()

        def _split_scope(self, nodeid: str) -> str:
            return self.groups[nodeid]

        def _assign_work_unit(self, node: Any) -> None:
            waiting = sorted(self.workqueue, key=self._urgency)
            if self.nodes.index(node) >= REAL_TIME_WORKERS:
                waiting = [group for group in waiting if group not in self.real_time]
            if waiting:
                self.workqueue.move_to_end(waiting[0], last=False)
                super()._assign_work_unit(node)
            else:
                node.shutdown()

        def _urgency(self, group: str) -> tuple[bool, bool]:
            return group != "ray", group not in self.real_time

    config.option.loadscopereorder = False
    return RealTimeFirst(config, log)
