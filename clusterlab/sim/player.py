"""The simulator's `Control`: the lock, the calls that wait, and playback in real time.

Virtual time moves in one of three ways, which all give the same events:

| mode | when | who moves the time |
|---|---|---|
| full speed | by default | the waiting call, such as `run` |
| slow motion | if `slow_motion` is set | the waiting call, which sleeps in between |
| playback | while there is a `pacer` | a background thread (`pace.py`); the call only waits |
"""

import math
from collections.abc import Callable, Iterable
from contextlib import AbstractContextManager, nullcontext, suppress
from dataclasses import dataclass
from enum import Enum, auto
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
    """What a call waits for: a condition, with a deadline."""

    condition: Callable[[], bool]
    end_ms: float
    is_met: bool = False
    """Whether the condition has been true, even if it no longer is."""


class _Outcome(Enum):
    """How a wait for a goal ended."""

    MET = auto()
    TIMED_OUT = auto()
    NO_PLAYBACK = auto()
    """There is no playback, or it ended first. So the waiting call has to move the time."""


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
        self._events_at_last_use = 0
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
        self._events_at_last_use = len(self._engine.trace)
        if self._pacer is not None and self._pacer.failed:  # the error is now in the future
            self.start_pacer(self._pacer.speed)

    @property
    @override
    def is_running(self) -> bool:
        return not self._is_stopped

    @override
    def stop(self) -> None:
        # Let playback finish its tick. Don't wait for a `run` at full speed, which may be long.
        with nullcontext() if self._pacer is None else self.lock:
            self._is_stopped = True  # first, or a waiter would go on without playback
            self.stop_pacer()
        self._run_stop_callbacks()

    # --- Calls that wait ---

    @override
    def run_to(self, until_ms: float) -> None:
        with Wait(self, f"{until_ms - self.now_ms:,.0f} ms of cluster time") as wait:
            outcome = self._wait_on_playback(_Goal(lambda: False, until_ms), wait)
        if outcome is not _Outcome.NO_PLAYBACK:
            return
        if self.slow_motion is not None or until_ms - self.now_ms < PROGRESS_MS_MIN:
            for stop_ms in self._stops(until_ms):
                self.advance_to(stop_ms)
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
        goal = _Goal(bind(condition, self.cluster()), self.now_ms + limit_ms)
        with Wait(self, what, condition if fail_fast else None, limit_ms) as wait:
            if self._wait_for_goal(goal, wait) is _Outcome.TIMED_OUT:
                is_at_rest = not self._engine.world.pending()
                detail = ", and no messages or timers are pending" if is_at_rest else ""
                raise wait.timeout_error(limit_ms, detail)

    @override
    def _result_of(self, node: NodeId, operation: Message, limit_ms: float) -> Returned | None:
        with waiting_for(self, node, limit_ms) as wait:
            call = self.change(lambda engine: engine.submit(node, operation))
            goal = _Goal(lambda: call.result is not None, self.now_ms + limit_ms)
            self._wait_for_goal(goal, wait)
            return call.result

    def _wait_for_goal(self, goal: _Goal, wait: Wait) -> _Outcome:
        """Return when a goal is met or its deadline has come, in any of the three modes."""
        outcome = self._wait_on_playback(goal, wait)
        if outcome is not _Outcome.NO_PLAYBACK:
            return outcome
        self.check_running()
        is_met = self._evaluate(goal) or self._step_toward(goal)
        return _Outcome.MET if is_met else _Outcome.TIMED_OUT

    def _evaluate(self, goal: _Goal) -> bool:
        """Evaluate a goal's condition between two steps, unless it has been met already."""
        with self.lock:
            was_in_condition, self._is_in_condition = self._is_in_condition, True
            try:
                goal.is_met = goal.is_met or goal.condition()
            finally:
                self._is_in_condition = was_in_condition
            return goal.is_met

    # --- At full speed and in slow motion, the waiting call moves the time ---

    def _step_toward(self, goal: _Goal) -> bool:
        """Take steps until a goal's condition is true, and return whether that was in time."""
        for stop_ms in self._stops(goal.end_ms):
            with self.lock, no_garbage_collection():
                if self._engine.step_until(goal.condition, stop_ms, goal.end_ms):
                    return True
        return self._evaluate(goal)  # the condition may depend on the time

    def _stops(self, end_ms: float) -> Iterable[float]:
        """The times to move to, one after another. Slow motion sleeps between them."""
        return self.slow_motion.stops(self.now_ms, end_ms) if self.slow_motion else [end_ms]

    # --- During playback, the call only waits ---

    def _wait_on_playback(self, goal: _Goal, wait: Wait) -> _Outcome:
        """Wait while playback moves the time. A change of speed replaces its pacer meanwhile."""
        pacer, previous_pacer = self._pacer_to_wait_on(), None
        while pacer is not None and pacer is not previous_pacer:
            outcome = self._wait_on_pacer(pacer, goal, wait)
            if outcome is not _Outcome.NO_PLAYBACK:
                return outcome
            pacer, previous_pacer = self._pacer_to_wait_on(), pacer
        return _Outcome.NO_PLAYBACK

    def _pacer_to_wait_on(self) -> SimulationPacer | None:
        """Return the pacer, or None inside a condition.

        A condition holds the lock, which the pacer needs. So one that waits would deadlock, unless
        it moves the time itself.
        """
        with self.lock:
            return None if self._is_in_condition else self._pacer

    def _wait_on_pacer(self, pacer: SimulationPacer, goal: _Goal, wait: Wait) -> _Outcome:
        """Wait while one pacer moves the time. A node's error ends playback, and is raised."""

        def is_over() -> bool:
            with self.lock:
                return self._evaluate(goal) or self.now_ms >= goal.end_ms

        def may_clock_stop() -> bool:
            """The pacer's thread asks this after each step, if the clock moves only on demand."""
            with suppress(Exception):  # the caller's own thread gets the same error
                return self._evaluate(goal)
            return True

        def poll() -> None:
            self._events_at_last_use = len(self._engine.trace)
            wait.poll()

        try:
            with self.demand.waiting(goal.end_ms, may_clock_stop):
                if not pacer.wait(is_over, poll):
                    return _Outcome.NO_PLAYBACK
        except Exception:
            if self._pacer is pacer and pacer.failed:
                self.stop_pacer()
            raise
        return _Outcome.MET if goal.is_met else _Outcome.TIMED_OUT

    # --- Starting and ending playback ---

    @property
    @override
    def pacer(self) -> SimulationPacer | None:
        return self._pacer

    def start_pacer(self, speed: float) -> None:
        """Start playback. A clock that moves only on demand stays that way."""
        self.check_running()
        with self.lock:  # a cell and a click may both be here
            self.stop_pacer()
            self._events_at_last_use = len(self._engine.trace)
            self._pacer = SimulationPacer(self, speed)

    def stop_pacer(self) -> None:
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
        unused = len(engine.trace) - max(self._events_at_last_use, last_input)
        return self._pacer is not None and unused >= self._idle_events_max
