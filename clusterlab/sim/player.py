"""The simulator's `Control`: the lock, the calls that wait, and playback in real time.

Virtual time moves in one of three ways, which all give the same events:

| mode | when | who moves the time |
|---|---|---|
| full speed | by default | the waiting call, such as `run` |
| slow motion | if `slow_motion` is set | the waiting call, which sleeps in between |
| playback | while there is a `pacer` | a background thread (`pace.py`); the call only waits |
"""

import math
from collections.abc import Callable
from contextlib import AbstractContextManager, nullcontext, suppress
from dataclasses import dataclass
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


@dataclass
class _Goal:
    """What a call waits for. Once the condition has been true, the goal stays met."""

    condition: Callable[[], bool]
    end_ms: float
    is_met: bool = False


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
    def go_back(self, place: Place) -> None:
        super().go_back(place)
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
        with Wait(self, f"{until_ms - self.now_ms:,.0f} ms of cluster time") as wait:
            if self._wait_for_playback(_Goal(lambda: False, until_ms), wait):
                return
        if self.slow_motion is not None:
            for stop_ms in self.slow_motion.stops(self.now_ms, until_ms):
                self.advance_to(stop_ms)
        elif until_ms - self.now_ms < PROGRESS_MS_MIN:
            self.advance_to(until_ms)
        else:
            with self.lock, no_garbage_collection():
                for stop_ms in with_progress(self.now_ms, until_ms):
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
        goal = _Goal(condition, self.now_ms + limit_ms)
        if self._wait_for_playback(goal, wait):
            return goal.is_met
        self.check_running()
        if self._check(goal):
            return True
        slow_motion = self.slow_motion
        for stop_ms in (
            slow_motion.stops(self.now_ms, goal.end_ms) if slow_motion else [goal.end_ms]
        ):
            with self.lock, no_garbage_collection():
                if self._engine.step_until(condition, stop_ms, goal.end_ms):
                    return True
        return self._check(goal)  # the condition may depend on the time

    def _check(self, goal: _Goal) -> bool:
        """Evaluate a goal's condition between two steps, unless it has been met already."""
        with self.lock:
            was_in_condition, self._is_in_condition = self._is_in_condition, True
            try:
                goal.is_met = goal.is_met or goal.condition()
            finally:
                self._is_in_condition = was_in_condition
            return goal.is_met

    def _wait_for_playback(self, goal: _Goal, wait: Wait) -> bool:
        """Wait until playback has met a goal or reached its deadline.

        Return False if there is no playback, or if it ends first. The caller then moves the time.
        """
        ended = None
        while (pacer := self._pacer_to_wait_for()) is not None and pacer is not ended:
            if self._wait_for_pacer(pacer, goal, wait):
                return True
            ended = pacer  # a change of speed has replaced it, or playback has been halted
        return False

    def _pacer_to_wait_for(self) -> SimulationPacer | None:
        """Return the pacer, except to a condition that waits, since that one holds up playback."""
        with self.lock:
            return None if self._is_in_condition else self._pacer

    def _wait_for_pacer(self, pacer: SimulationPacer, goal: _Goal, wait: Wait) -> bool:
        """Like `_wait_for_playback`, for one pacer. A node's error ends playback, and is raised."""

        def is_over() -> bool:
            with self.lock:
                return self._check(goal) or self.now_ms >= goal.end_ms

        def needs_no_time() -> bool:
            with suppress(Exception):  # the caller's own thread gets the same error
                return self._check(goal)
            return True

        def poll() -> None:
            self._used_at_count = len(self._engine.trace)
            wait.poll()

        try:
            with self.demand.waiting(goal.end_ms, needs_no_time):
                return pacer.wait(is_over, poll)
        except Exception:
            if self._pacer is pacer and pacer.failed:
                self.halt()
            raise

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
