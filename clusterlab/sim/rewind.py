"""Repeats a run, which is how a simulation goes back to an earlier moment.

A run is determined by its seed and its inputs: the faults, operations and new nodes that came from
outside. The engine keeps a journal of these inputs, and repeats them in a second world, which
starts from the nearest checkpoint (`checkpoints.py`) or from the beginning. The result is compared
with the trace, and is exact: it even draws the same random numbers afterward.
"""

import json
from collections.abc import Callable, Iterable, Sequence
from contextlib import suppress
from typing import NamedTuple

from clusterlab.core.errors import NodeError, ScenarioError
from clusterlab.core.marks import Place
from clusterlab.core.trace_events import AnyEvent
from clusterlab.sim.host import DUE_MS
from clusterlab.sim.world import World


class Input(NamedTuple):
    """A change to a world from outside, and the exact point at which it was made."""

    change: Callable[[World], object]
    at_ms: float
    position: int
    """The queue's `position` before the change."""
    events_before: int
    events_after: int

    def precedes(self, count: int, at_ms: float) -> bool:
        """Whether the change was made by `at_ms`, and before the trace exceeded `count` events."""
        return self.at_ms <= at_ms and (self.events_before < count or self.events_after == count)


def rerun(world: World, inputs: Iterable[Input], place: Place) -> None:
    """Take a world to a later place. If that is in the middle of a step, complete the step."""
    queue = world.queue
    for given in inputs:
        while queue.heap and queue.position < given.position:
            _take_entry(world)
        world.now_ms = given.at_ms
        with suppress(NodeError, ScenarioError):  # the original change raised the same error
            given.change(world)
    while queue.heap:
        due_ms = max(queue.heap[0][DUE_MS], world.now_ms)
        is_there = len(world.trace) >= place.events and queue.position >= place.position
        if due_ms > place.at_ms or (due_ms == place.at_ms and is_there):
            break
        _take_entry(world)
    world.now_ms = max(world.now_ms, place.at_ms)


def _take_entry(world: World) -> None:
    with suppress(NodeError):  # the node crashes, as it did the first time
        world.advance(world.queue.heap[0][DUE_MS], steps_max=1)


def check_same(original: Sequence[AnyEvent], repeated: Sequence[AnyEvent]) -> None:
    """Raise ScenarioError unless a rerun has repeated all the original events."""
    for seq, event in enumerate(original):
        if seq >= len(repeated) or not _is_same(event, repeated[seq]):
            raise ScenarioError(
                f"This run can't be rewound, because {event.node or 'the cluster'} behaved "
                f"differently at {event.at_ms:,.0f} ms when the run was repeated. This happens if "
                "a handler uses a global variable. The cluster is unchanged."
            )


def _is_same(first: AnyEvent, second: AnyEvent) -> bool:
    """Compare two events. Some values, such as NaN, are only equal in their saved form."""
    return first == second or json.dumps(first.to_json()) == json.dumps(second.to_json())
