"""The values that properties share are computed once per change, and are never out of date."""

from dataclasses import replace

import pytest

from clusterlab import Node, Raft, Timer, always, durable
from clusterlab.check.derived import Derived
from clusterlab.check.invariants import raft
from clusterlab.check.invariants.raft_logs import LOG_FIELDS, LogComparison, compare_logs
from clusterlab.fuzz.monitor import PropertyMonitor, ViolationError
from clusterlab.sim.world import World


class Tick(Timer):
    pass


class Collector(Node):
    """Adds an item at every second tick."""

    ticks: int = durable(0)
    shelf: dict = durable({"items": []})

    @property
    def items(self):
        return self.shelf["items"]

    def on_start(self):
        self.set_timer(Tick(), 10)

    def on_tick(self, t):
        self.ticks += 1
        if self.ticks % 2 == 0:
            self.items.append(self.ticks)
        self.set_timer(Tick(), 10)


@pytest.mark.parametrize("reads", [("ticks", "items"), None])
def test_a_shared_value_follows_its_fields(reads):
    counted = []

    def count(state, previous):
        counted.append((previous, len(state["a"].items)))
        return len(state["a"].items)

    size = Derived(count, reads=("items",))
    properties = [
        always(name, lambda state: size(state) == state["a"].ticks // 2, reads=reads)
        for name in ("First", "Second")
    ]
    world = World([Collector("a")])
    PropertyMonitor(world, properties)
    world.advance_to(45)
    if reads is None:  # the monitor doesn't watch `items`, so it can't share the value
        assert len(counted) == 2 * 5
    else:
        assert counted == [(None, 0), (0, 1), (1, 2)]


def summary(comparison):
    logs = {name: (log.entries, log.last_on_disk) for name, log in comparison.logs.items()}
    return logs, comparison.conflicts, comparison.reach


def test_an_updated_comparison_of_logs_equals_a_new_one():
    conflicts = []

    def is_current(state):
        conflicts.append(compare_logs(state).conflicts)
        return summary(compare_logs(state)) == summary(LogComparison(state, None))

    world = World(Raft.group(3, logs=[[1, 1, 2], [1, 3], [1, 1, 1, 1]]))
    PropertyMonitor(world, [always("IsCurrent", is_current, reads=LOG_FIELDS)])
    world.advance_to(1000)
    assert conflicts[0] == {("n1", "n2"): 2, ("n1", "n3"): 3, ("n2", "n3"): 2}
    assert conflicts[-1] == {}


class Gullible(Raft):
    def has_entry(self, index, term):
        return index <= self.last_log_index


def test_sharing_changes_neither_the_step_nor_the_words_of_a_violation():
    def violation(prop):
        world = World(Gullible.group(3, logs=[[1, 2], [1, 3], [1, 3]]))
        PropertyMonitor(world, [prop])
        with pytest.raises(ViolationError) as error:
            world.advance_to(2000)
        return error.value.violations, len(world.trace)

    assert violation(raft.LOG_MATCHING) == violation(replace(raft.LOG_MATCHING, reads=None))
