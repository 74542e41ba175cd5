"""The simulator's `Control`: the lock, the calls that wait, and playback in real time.

Normally, a call such as `run` moves the time itself, as fast as it can. During playback, a
background thread moves it (`pace.py`), and the call only waits.
"""

import math
from collections.abc import Callable
from contextlib import AbstractContextManager, nullcontext, suppress
from typing import Any, override

from clusterlab._runtime.locks import RLock
from clusterlab._runtime.waiting import Wait, bind, waiting_for
from clusterlab.core.control import Control
from clusterlab.core.history import Returned
from clusterlab.core.marks import Place
from clusterlab.core.node import Message, NodeId
from clusterlab.core.pacing import Demand
from clusterlab.core.trace import no_garbage_collection
from clusterlab.sim.engine import SimEngine
from clusterlab.sim.pace import SimulationPacer, SlowMotion
from clusterlab.sim.progress import with_progress

PROGRESS_MS_MIN = 1_000
"""Runs shorter than this many ms of virtual time never print progress."""
IDLE_EVENTS_MAX = 200_000
"""A watched simulation pauses after this many events without an input or a wait for it.

The trace keeps every event, so a forgotten notebook would otherwise use up all memory.
"""


class Player(Control[SimEngine]):
    """Lets cells, clicks and playback take turns with a simulation."""

    has_processes = False

    def __init__(self, engine: SimEngine) -> None:
        self.lock = RLock()
        """Held for every change to the world."""
        super().__init__(engine, Demand(), rewind_lock=self.lock)
        self.slow_motion: SlowMotion | None = None
        self._pacer: SimulationPacer | None = None
        self._is_stopped = False
        self._idle_events_max = math.inf
        self._used_at_count = 0
        """The length of the trace when playback last started or was waited for."""
        self._is_in_condition = False
        """Whether the thread that has the lock is checking a condition, which may itself wait."""

    @override
    def ask[T](self, question: Callable[[SimEngine], T]) -> T:
        """Read without the lock, so that a view stays alive during a long `run`."""
        return question(self._engine)

    @override
    def between_rewinds(self) -> AbstractContextManager[Any]:
        return self.lock

    @override
    def _go_back(self, place: Place) -> None:
        super()._go_back(place)
        self._used_at_count = len(self._engine.trace)
        if self._pacer is not None and self._pacer.failed:  # the error is now in the future
            self.start_pacer(self._pacer.speed)

    @property
    @override
    def is_running(self) -> bool:
        return not self._is_stopped

    @override
    def stop(self) -> None:
        with nullcontext() if self._pacer is None else self.lock:  # not in the middle of a tick
            self._is_stopped = True  # first, or a waiter would go on without playback
            self.halt()
        self._run_stop_callbacks()

    # --- Calls that wait ---

    @override
    def run_to(self, until_ms: float) -> None:
        with Wait(self, f"{until_ms - self._engine.now_ms:,.0f} ms of cluster time") as wait:
            if self._wait_during_playback(lambda: False, until_ms, wait) is not None:
                return
        now_ms = self._engine.now_ms
        if self.slow_motion is not None:
            for stop_ms in self.slow_motion.stops(now_ms, until_ms):
                self.advance_to(stop_ms)
        elif until_ms - now_ms < PROGRESS_MS_MIN:
            self.advance_to(until_ms)
        else:
            with self.lock, no_garbage_collection():
                for stop_ms in with_progress(now_ms, until_ms):
                    self.advance_to(stop_ms)

    def advance_to(self, end_ms: float) -> None:
        """Move the time to `end_ms` at once, even during playback."""
        self.change(lambda engine: engine.advance_to(end_ms))

    @override
    def run_until(
        self, condition: Callable[..., object], limit_ms: float, what: str, *, fail_fast: bool
    ) -> None:
        is_true = bind(condition, self.cluster())
        with Wait(self, what, condition if fail_fast else None, limit_ms) as wait:
            if not self._wait_until(is_true, limit_ms, wait):
                is_at_rest = not self._engine.world.pending()
                detail = ", and no messages or timers are pending" if is_at_rest else ""
                raise wait.timeout_error(limit_ms, detail)

    @override
    def _result_of(self, node: NodeId, operation: Message, limit_ms: float) -> Returned | None:
        with waiting_for(self, node, limit_ms) as wait:
            call = self.change(lambda engine: engine.submit(node, operation))
            self._wait_until(lambda: call.result is not None, limit_ms, wait)
            return call.result

    def _wait_until(self, condition: Callable[[], bool], limit_ms: float, wait: Wait) -> bool:
        """Run until `condition()` is true, and return whether that happened within `limit_ms`."""
        now_ms = self._engine.now_ms
        end_ms = now_ms + limit_ms
        if (is_met := self._wait_during_playback(condition, end_ms, wait)) is not None:
            return is_met
        self.check_running()
        with self.lock:
            if condition():
                return True
        for stop_ms in self.slow_motion.stops(now_ms, end_ms) if self.slow_motion else (end_ms,):
            with self.lock, no_garbage_collection():
                while self._engine.now_ms < end_ms and self._engine.world.is_due(stop_ms):
                    self._engine.advance(end_ms, steps_max=1)
                    if condition():
                        return True
                self._engine.world.now_ms = max(self._engine.now_ms, stop_ms)
        with self.lock:
            return condition()  # the condition may depend on the time

    def _wait_during_playback(
        self, condition: Callable[[], bool], end_ms: float, wait: Wait
    ) -> bool | None:
        """During playback, wait for a condition, and return whether it held by `end_ms`.

        Return None if playback isn't running, so that the caller has to advance the time. If an
        event raises an exception, playback stops and the exception is raised here.
        """
        is_met = False

        def is_done() -> bool:
            nonlocal is_met
            with self.lock:
                try:
                    self._is_in_condition = True
                    is_met = is_met or condition()
                finally:
                    self._is_in_condition = False
                return is_met or self._engine.now_ms >= end_ms

        def needs_no_time() -> bool:
            """Tell playback whether this call has stopped asking for time."""
            with suppress(Exception):  # the caller's own thread gets the same error
                is_done()
                return is_met
            return True

        def poll() -> None:
            self._used_at_count = len(self._engine.trace)
            wait.poll()

        ended = None
        while True:
            with self.lock:  # a change of speed replaces the pacer
                pacer = None if self._is_in_condition else self._pacer
            if pacer is None or pacer is ended:
                return None
            try:
                with self.demand.waiting(end_ms, needs_no_time):
                    if pacer.wait(is_done, poll):
                        return is_met
            except Exception:
                if self._pacer is pacer and pacer.failed:
                    self.halt()
                raise
            ended = pacer

    # --- Playback ---

    @property
    @override
    def pacer(self) -> SimulationPacer | None:
        return self._pacer

    def start_pacer(self, speed: float) -> None:
        """Start playback. A clock that moves only on demand stays that way."""
        self.check_running()
        with self.lock:  # a cell and a click may both be here
            self.halt()
            self._used_at_count = len(self._engine.trace)
            self._pacer = SimulationPacer(self, speed)

    def halt(self) -> None:
        """Stop playback."""
        pacer, self._pacer = self._pacer, None
        if pacer is not None:
            pacer.stop()

    def pause_when_idle(self) -> None:
        """Apply `IDLE_EVENTS_MAX` to playback. Pausing doesn't change the events of the run."""
        self._idle_events_max = IDLE_EVENTS_MAX

    @property
    def is_idle(self) -> bool:
        """Whether playback is paused until somebody uses the cluster again."""
        engine = self._engine
        last_input = engine.journal[-1].events_after if engine.journal else 0
        unused = len(engine.trace) - max(self._used_at_count, last_input)
        return self._pacer is not None and unused >= self._idle_events_max
