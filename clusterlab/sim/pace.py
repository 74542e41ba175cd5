"""Advance virtual time in step with real time, so that you can watch a simulation."""

import math
import time
import weakref
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager
from functools import partial
from typing import Any, Protocol

from clusterlab._runtime.background import BackgroundTask, cooperative_sleep
from clusterlab._runtime.debugging import skipping_breakpoints
from clusterlab._runtime.locks import RLock
from clusterlab.core.pacing import Demand
from clusterlab.sim.engine import SimEngine
from clusterlab.sim.host import DUE_MS

TICK_S = 1 / 60
LAG_S_MAX = 0.1
"""The maximum lag that one tick makes up for, in real seconds. Any further lag is skipped."""


class Pacer:
    """Advances virtual time in the background, without changing the order of events.

    Args:
        advance: A function that advances virtual time by the given number of ms. It can return
            False to stop playback.
        lock: The lock to hold while advancing. Other threads acquire it to freeze the cluster.
        speed: The ratio of virtual time to real time.
    """

    def __init__(
        self, advance: Callable[[float], object], lock: AbstractContextManager[Any], speed: float
    ) -> None:
        self._advance = advance
        self._lock = lock
        self.speed = speed
        self._finished = False
        self.error: Exception | None = None
        self._last = time.monotonic()
        BackgroundTask(self._tick, TICK_S, "clusterlab-pace")

    @property
    def failed(self) -> bool:
        """Whether playback stopped because of an error."""
        return self.error is not None

    def wait(
        self, condition: Callable[[], bool], on_poll: Callable[[], None] = lambda: None
    ) -> bool:
        """Wait until `condition()` is true, calling `on_poll` on every poll.

        If an exception stopped playback, this method re-raises the exception.

        Returns:
            True if the condition became true, or False if playback ended first.
        """
        while not condition():
            on_poll()
            has_finished = self._finished  # read first, because an error is stored before it is set
            if self.error is not None:
                raise self.error
            if has_finished:
                return False
            cooperative_sleep(TICK_S)
        return True

    def stop(self) -> None:
        """Stop playback. Virtual time doesn't advance after this call returns."""
        with self._lock:
            self._finished = True

    def _tick(self) -> bool:
        now = time.monotonic()
        self._attempt(lambda: self._advance(min(now - self._last, LAG_S_MAX) * 1000 * self.speed))
        self._last = now
        return not self._finished

    @skipping_breakpoints()
    def _attempt(self, work: Callable[[], object]) -> None:
        with self._lock:
            try:
                if not self._finished and work() is False:
                    self._finished = True
            except Exception as error:  # noqa: BLE001 - `wait` raises it in the caller's thread
                self.error = error
                self._finished = True


class _Player(Protocol):
    """The parts of `Player` that playback needs."""

    demand: Demand
    lock: RLock

    @property
    def is_idle(self) -> bool: ...

    def ask[T](self, question: Callable[[SimEngine], T]) -> T: ...

    def change[T](self, action: Callable[[SimEngine], T]) -> T: ...


class SimulationPacer(Pacer):
    """The simulator's `Pacing`. It doesn't keep an unused simulation alive."""

    def __init__(self, player: _Player, speed: float) -> None:
        self._player = weakref.ref(player)
        self.is_held = self.is_paused = False
        super().__init__(self._play, player.lock, speed)

    def _play(self, ms: float) -> bool:
        player = self._player()
        if player is not None and not (self.is_held or player.is_idle):
            player.change(lambda engine: _advance(engine, player.demand, engine.now_ms + ms))
        return player is not None

    def hold(self) -> None:
        """Stop the clock, and finish the steps that are due."""
        self.is_held = True
        self.move_to(0.0)

    def release(self) -> None:
        """See `Pacing.release`."""
        self.is_held = False

    def next_due_ms(self) -> float:
        """Return when the next timer or message may be due, or infinity if there is none."""
        with self._lock:
            player = None if self._finished else self._player()
            heap = () if player is None else player.ask(lambda engine: engine.world.queue.heap)
            return heap[0][DUE_MS] if heap else math.inf

    def move_to(self, at_ms: float) -> None:
        """See `Pacing.move_to`."""
        if (player := self._player()) is not None:
            advance = partial(_advance, demand=player.demand, at_ms=at_ms)
            self._attempt(lambda: player.change(advance))

    def count_events(self) -> int:
        """Return the length of the trace, which doesn't end in the middle of a step."""
        with self._lock:
            player = self._player()
            return 0 if player is None else player.ask(lambda engine: len(engine.trace))


def _advance(engine: SimEngine, demand: Demand, at_ms: float) -> None:
    """Advance to a time, but end at the same event as a waiting call would without playback."""
    at_ms = max(at_ms, engine.now_ms)
    while (limit_ms := demand.limit_ms()) >= engine.now_ms:
        end_ms = min(at_ms, limit_ms)
        if not (demand.is_required and engine.world.is_due(end_ms)):
            engine.advance_to(end_ms)
            return
        engine.advance(end_ms, steps_max=1)


class SlowMotion:
    """Slows down the calls that run a simulation.

    Unlike with a `Pacer`, no time passes between calls, and each call ends at the same event as at
    full speed. So a script produces the same run whether or not somebody is watching.
    """

    def __init__(self, speed: float) -> None:
        self.speed = speed
        self._due_ms = 0.0

    def stops(self, from_ms: float, until_ms: float) -> Iterator[float]:
        """Yield increasing virtual times, each when it is due. The last one is `until_ms`."""
        self._due_ms = max(self._due_ms, from_ms)
        while self._due_ms < until_ms:
            began = time.monotonic()
            yield self._due_ms
            cooperative_sleep(TICK_S)
            self._due_ms += min(time.monotonic() - began, LAG_S_MAX) * 1000 * self.speed
        yield until_ms
