"""Copies of all nodes at regular intervals of a run, from which any moment is quick to reach."""

import time
from collections import deque
from collections.abc import Iterator

from clusterlab.core.trace import Trace, no_garbage_collection
from clusterlab.core.trace_events import AnyEvent
from clusterlab.replay.reconstruct import NodeTracker, Reconstruction, Walk

SPACING = 250
"""The initial number of events between two checkpoints."""
CHECKPOINTS_MAX = 128
"""With more checkpoints than this, every other one is dropped to save memory."""


class Checkpoints:
    """The checkpoints of a trace that may be growing, computed on demand."""

    def __init__(self, trace: Trace) -> None:
        self._walk = Reconstruction(trace, in_place=True)
        self._kept = [self._walk.copy()]
        self._spacing = SPACING

    @property
    def count(self) -> int:
        """The number of events that have been processed."""
        return self._walk.count

    def rewound(self, trace: Trace, shared: int) -> Checkpoints:
        """Return the checkpoints of a trace whose first `shared` events are those of this one."""
        new = Checkpoints(trace)
        new._kept += [one.copy(trace) for one in self._kept[1:] if one.count < shared]
        if len(new._kept) > 1:
            new._walk, new._spacing = new._kept[-1].copy(), self._spacing
        return new

    @no_garbage_collection()  # it would scan every new version of a long log
    def follow(self, end: int, budget_s: float | None = None) -> None:
        """Compute the checkpoints up to event `end`, or as far as the budget allows."""
        began = time.perf_counter()
        while self.count < min(end, len(self._walk.trace)):
            advance(self, min(end, self._next_stop()))
            if budget_s is not None and time.perf_counter() - began > budget_s:
                return

    def trackers(self, end: int) -> Iterator[tuple[AnyEvent, NodeTracker]]:
        """Compute the checkpoints up to event `end` as a `Walk`, which yields each step."""
        while self.count < min(end, len(self._walk.trace)):
            yield from self._walk.trackers(min(end, self._next_stop()))
            if self.count == len(self._kept) * self._spacing:
                self._kept.append(self._walk.copy())
            if len(self._kept) > CHECKPOINTS_MAX:
                self._kept, self._spacing = self._kept[::2], 2 * self._spacing

    def _next_stop(self) -> int:
        return (self.count // SPACING + 1) * SPACING

    def at(self, count: int) -> Reconstruction:
        """Return a new reconstruction that has processed the first `count` events."""
        nearest = self._kept[min(count // self._spacing, len(self._kept) - 1)]
        walk = (self._walk if count >= self.count else nearest).copy()
        advance(walk, count)
        return walk

    def around(self, seq: int) -> tuple[Reconstruction, int]:
        """Return the last checkpoint before an event, and the event at which the next one lies."""
        self.follow(seq)
        nearest = self._kept[seq // self._spacing]
        return nearest, nearest.count + self._spacing


def advance(walk: Walk, end: int) -> None:
    """Process the events before `end`."""
    deque(walk.trackers(end), maxlen=0)
