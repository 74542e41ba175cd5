"""Occasional copies of a world, from which `rewind.py` repeats the rest of a run.

Checkpoints only save time. They have no effect on the run, so it doesn't matter that their places
depend on the speed of the computer.
"""

import time
from contextlib import suppress
from typing import NamedTuple

from clusterlab.core.marks import Place
from clusterlab.sim.recording import Recording
from clusterlab.sim.world import World

CHECKPOINT_INTERVAL = 1_000
"""A checkpoint is considered whenever this many more messages and timers have been scheduled."""
CHECKPOINTS_MAX = 8
CPU_SHARE_MAX = 0.02
"""Checkpoints of large nodes are spaced out, so that they take at most this share of a run."""


class Checkpoint(NamedTuple):
    """A world between two steps."""

    place: Place
    world: World
    """The copy, without its trace, which is the beginning of the run's trace."""
    follows_interrupt: bool
    """Whether the step before it may have been cut short, which a rerun can't repeat."""

    def restored(self, trace: Recording) -> World:
        """Return a new world at this checkpoint, given the trace of the whole run."""
        world = self.world
        return world.copy(trace.copy_of_first(self.place.events, world.servers, world.clients))


class Checkpoints:
    """The checkpoints of one run. They are densest near the present."""

    def __init__(self, kept: tuple[Checkpoint, ...] = ()) -> None:
        self._kept = kept
        self._due_cpu_s = 0.0

    def until(self, place: Place) -> tuple[Checkpoint, ...]:
        """Return the checkpoints that aren't later than a place, oldest first."""
        return tuple(one for one in self._kept if one.place <= place)

    def offer(self, place: Place, world: World, *, follows_interrupt: bool = False) -> None:
        """Keep a copy of a world, unless that is too costly."""
        began_s = time.process_time()
        if began_s < self._due_cpu_s and not follows_interrupt:
            return
        with suppress(Exception):  # a volatile field can hold anything
            self._kept += (Checkpoint(place, world.copy(Recording()), follows_interrupt),)
        self._thin_out()
        self._due_cpu_s = began_s + (time.process_time() - began_s) / CPU_SHARE_MAX

    def _thin_out(self) -> None:
        """Drop the checkpoint whose loss leaves the smallest gap, relative to its age."""
        kept = self._kept
        optional = [i for i, one in enumerate(kept[:-1]) if not one.follows_interrupt]
        if len(optional) < CHECKPOINTS_MAX:
            return
        counts = [0, *(one.world.queue.count for one in kept)]

        def gap_without(index: int) -> float:
            return (counts[index + 2] - counts[index]) / (1 + counts[-1] - counts[index])

        dropped = min(optional, key=gap_without)
        self._kept = kept[:dropped] + kept[dropped + 1 :]
