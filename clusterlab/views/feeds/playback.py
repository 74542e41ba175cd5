"""Pause, Step and slow motion, which act on the cluster's own clock.

What a view shows is therefore what a click acts on. The same code drives both engines, through
their `Pacing`. It only ever moves the clock forward, and `captions.py` chooses what to stop for.
In any state, a clock that moves only on `Demand` looks paused while no call waits for it.

| from | when | to |
|---|---|---|
| RUNNING | a click, a cell, a fault or a caption that came too late promises a moment | ALERT |
| ALERT | going from step to step can't keep up with the chosen speed | LAGGING |
| LAGGING | it has caught up | ALERT |
| ALERT, LAGGING | no moment has come, or the lag has grown too large | RUNNING |
| any but PAUSED | a step has a caption | SLOW |
| SLOW | the caption has been read, and no other has followed | ALERT |
| any but PAUSED | Skip is pressed, or nobody watches | RUNNING |
| any | Pause or Step is pressed | PAUSED |
| PAUSED | Resume is pressed | SLOW or ALERT |
"""

import math
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from enum import Enum, auto
from typing import Any, Protocol
from weakref import WeakValueDictionary

from clusterlab._runtime.locks import RLock
from clusterlab.core.cluster import BaseCluster, control_of
from clusterlab.core.node import Message
from clusterlab.core.pacing import Pacing
from clusterlab.replay.figures import label_of
from clusterlab.views.feeds.captions import Captions
from clusterlab.views.feeds.stepping import StepFinder
from clusterlab.views.log_moments import Moment
from clusterlab.views.moments import Moments

ALERT_MS = 2_000
"""How long to wait for a moment, in cluster time. The other times are real."""
FLIGHT_S = 1.5
"""How long a typical message takes in slow motion."""
REST_S = 20.0
"""After this long without any moment, one that has played already counts as new."""
LAG_S = 0.5
"""How far the cluster may fall behind its speed before the views call that slow motion."""
BEHIND_S_MAX = 3.0
"""How far it may fall behind in all, and how long a command or Step may keep it to itself."""
WORK_S = 0.03
"""How long a tick may work."""


class State(Enum):
    """Who moves the clock, and how fast."""

    RUNNING = auto()
    """The clock runs by itself. In all other states, it is held."""
    ALERT = auto()
    """It is moved from step to step at the chosen speed, so that it can stop at a caption."""
    LAGGING = auto()
    """Like ALERT, but the machine is too slow for that. Views show slow motion and offer Skip."""
    SLOW = auto()
    """It waits for a caption to be read, and then moves in slow motion."""
    PAUSED = auto()
    """Only Step moves it."""


class Audience(Protocol):
    """The views of one feed."""

    @property
    def moments(self) -> Moments:
        """The moments of the run that they show."""

    @property
    def is_watched(self) -> bool:
        """Whether one of them is in sight, and wants slow motion."""


class Playback:
    """The clock of one cluster, as all of its views control it.

    Args:
        cluster: The cluster to control. Nothing happens while it has no pacer.
        clock: Returns the real time in seconds.
    """

    def __init__(self, cluster: BaseCluster, clock: Callable[[], float] = time.monotonic) -> None:
        self._cluster, self.clock = cluster, clock
        self._control = control_of(cluster)
        self._lock = RLock()
        self._audiences: tuple[Audience, ...] = ()
        self._captions: Captions | None = None
        self.state = State.RUNNING
        self._until_ms = -math.inf
        """The cluster time at which ALERT, LAGGING or SLOW ends."""
        self._lag_s = 0.0
        self._ticked_s = self._found_s = self._read_at_s = -math.inf
        self._commands_until_s: list[float] = []

    def describe(self) -> dict[str, Any]:
        """Return what a view needs to know. This doesn't wait for a step or a command."""
        if (pacer := self._control.pacer) is None:
            return {}
        captions, caption = self._captions, None
        if captions and (current := captions.current) and captions.trace is self._cluster.trace:
            caption = captions.moments.with_evidence(current.chapter.seq, current.chapter.text)
        is_resting = self._control.demand.is_resting
        return {
            "paused": pacer.is_paused or is_resting,
            "resting": is_resting and not pacer.is_paused,
            "slow": self.state in (State.SLOW, State.LAGGING) and not is_resting,
            "speed": pacer.speed,
            "caption": caption,
        }

    def join(self, audience: Audience) -> None:
        """Start showing captions to an audience."""
        if audience not in self._audiences:
            self._audiences += (audience,)

    def leave(self, audience: Audience) -> None:
        """Forget an audience for good. A pause ends with the last one, which had Resume."""
        with self._lock:
            self._audiences = tuple(one for one in self._audiences if one is not audience)
            if not self._audiences and (pacer := self._control.pacer) is not None:
                self._enter(pacer, State.RUNNING)
            self.look_away()

    def look_away(self) -> None:
        """Note that a feed no longer ticks. Its page may be reloading, so a pause goes on."""
        with self._lock:
            if (pacer := self._control.pacer) and not (pacer.is_paused or self._is_watched):
                self._enter(pacer, State.RUNNING)

    # --- what the learner does ---

    def expect_moments(self, request: Message | None = None) -> None:
        """Prepare for the consequences of a click or a cell, even if they have played before."""
        with self._lock:
            if (pacer := self._control.pacer) is None or not (captions := self._sync(pacer)):
                return
            captions.play_again()
            self._lag_s = 0.0
            if request is not None and captions.moments.kinds:
                captions.requests.append(label_of(request))
            if self.state not in (State.SLOW, State.PAUSED):
                self._become_alert(pacer)

    def pause(self, pacer: Pacing, *, is_paused: bool) -> None:
        """Stop the cluster, or let it continue."""
        with self._lock:
            captions = self._sync(pacer)
            if is_paused:
                pacer.hold()  # even a held clock may have steps that are due
                self._enter(pacer, State.PAUSED)
            elif self.state is State.PAUSED:
                self.expect_moments()
                self._read_at_s = -math.inf
                if captions and captions.current and self._is_watched:
                    self._enter(pacer, State.SLOW)
                else:
                    self._become_alert(pacer)

    def resume(self, pacer: Pacing) -> None:
        """End a pause. Unless a call waits for the clock, also let it run without `Demand`."""
        with self._lock:
            if self._control.demand.is_resting:
                self.expect_moments()
                self._control.demand.require(is_required=False)
            self.pause(pacer, is_paused=False)

    def set_speed(self, pacer: Pacing, speed: float) -> None:
        """Change the speed outside slow motion."""
        with self._lock:
            was_held = pacer.is_held
            pacer.hold()
            pacer.speed = speed
            if not was_held:
                pacer.release()

    def skip(self, pacer: Pacing) -> None:
        """Run at the chosen speed until the learner's next action."""
        with self._lock:
            if (captions := self._sync(pacer)) and self.state is not State.PAUSED:
                captions.skip()
                self._found_s = self.clock()
                self._enter(pacer, State.RUNNING)

    def step(self, pacer: Pacing) -> str:
        """Pause, and go to the next step that matters. If there is none, return the reason."""
        with self._lock, self._control.between_rewinds():
            self.pause(pacer, is_paused=True)
            with self._control.demand.waiting():
                return self._step(pacer)

    def _step(self, pacer: Pacing) -> str:
        if (captions := self._captions) is None:
            return "The view has been closed"
        self._read(pacer, captions)
        if captions.waiting:
            self._show_next(pacer, captions)
            return ""
        captions.clear()
        finder = StepFinder(captions.moments.drawings, captions.count)
        from_ms, end_s = self._cluster.now_ms, self.clock() + BEHIND_S_MAX
        while captions.current is None:
            if (due_ms := pacer.next_due_ms()) == math.inf:
                return "No message is in flight, and no timer is set"
            if finder.has_given_up or self.clock() > end_s:
                passed = f"{self._cluster.now_ms - from_ms:,.0f} ms"
                return f"Only routine messages, such as heartbeats, for {passed}"
            pacer.move_to(due_ms)
            self._read(pacer, captions)
            if captions.waiting:
                self._show_next(pacer, captions)
            elif chapter := finder.find(captions.count):
                captions.current, self._until_ms = Moment("step", chapter), -math.inf
        # Let the step's messages leave their sender, so that the learner can click them.
        head_start_ms = 0.3 * (captions.moments.typical_delay_ms or 0)
        self._creep(pacer, self._cluster.now_ms + head_start_ms)
        return ""

    @contextmanager
    def standing_still(self, limit_s: float = BEHIND_S_MAX) -> Iterator[None]:
        """Hold the clock while a command takes effect, so that it acts on one moment."""
        if (pacer := self._control.pacer) is None:
            yield
            return
        until_s = self.clock() + limit_s
        try:
            with self._lock:
                self._commands_until_s.append(until_s)
                pacer.hold()
            yield
        finally:
            with self._lock:
                self._commands_until_s = [s for s in self._commands_until_s if s is not until_s]
                if (pacer := self._control.pacer) is not None:
                    with self._control.demand.waiting(self._cluster.now_ms):
                        pacer.hold()  # a new request or an early timeout is due now
                    self.expect_moments()
                    self._enter(pacer, self.state)

    def has_stopped_since(self, seq: int) -> bool:
        """Whether the views were to stop for a caption after event `seq`."""
        with self._lock:
            if (pacer := self._control.pacer) is None or not (captions := self._sync(pacer)):
                return False
            self._read(pacer, captions)
            return captions.latest_seq > seq

    # --- what happens by itself ---

    def tick(self) -> None:
        """Move the clock as far as is due. Each feed calls this before it sends a batch."""
        if (pacer := self._control.pacer) is None or not self._lock.acquire(blocking=False):
            return
        try:
            with self._control.between_rewinds():  # or it would aim at a time of the old run
                self._tick(pacer)
        finally:
            self._lock.release()

    def _tick(self, pacer: Pacing) -> None:
        if self._is_commanded or not (captions := self._sync(pacer)):
            self._ticked_s = self.clock()
            return
        is_up_to_date, at_s = self._read(pacer, captions), self.clock()
        passed_s, self._ticked_s = at_s - self._ticked_s, at_s
        if self.state is State.PAUSED or self._control.demand.is_resting:
            if captions.waiting and captions.current is None:
                self._show_next(pacer, captions)
        elif not self._is_watched or self.state is State.RUNNING:
            self._enter(pacer, State.RUNNING)
        elif self.state is State.SLOW:
            self._play_slowly(pacer, captions, min(passed_s, LAG_S))
        elif captions.waiting:
            self._show_next(pacer, captions)
        else:
            self._look_out(pacer, captions, passed_s, may_move=is_up_to_date)

    def _look_out(
        self, pacer: Pacing, captions: Captions, passed_s: float, *, may_move: bool
    ) -> None:
        """Do a tick in ALERT or LAGGING."""
        from_ms, ms_per_s = self._cluster.now_ms, 1000 * pacer.speed
        self._lag_s += passed_s
        has_caught_up = may_move and self._move(pacer, captions, from_ms + self._lag_s * ms_per_s)
        self._lag_s -= (self._cluster.now_ms - from_ms) / ms_per_s
        is_too_slow = self._lag_s > BEHIND_S_MAX and not captions.requests
        if captions.waiting:
            self._show_next(pacer, captions)
        elif is_too_slow or self._cluster.now_ms >= self._until_ms:
            self._enter(pacer, State.RUNNING)
        elif has_caught_up or self._lag_s > LAG_S:
            self._enter(pacer, State.ALERT if has_caught_up else State.LAGGING)

    def _play_slowly(self, pacer: Pacing, captions: Captions, passed_s: float) -> None:
        """Do a tick in SLOW."""
        ms_per_s = min(1000 * pacer.speed, (captions.moments.typical_delay_ms or 1) / FLIGHT_S)
        target_ms = self._cluster.now_ms + passed_s * ms_per_s
        if captions.current and self.clock() < self._read_at_s:
            self._creep(pacer, target_ms)
        elif captions.waiting:
            self._show_next(pacer, captions)
        elif self._cluster.now_ms >= self._until_ms:
            self._become_alert(pacer)
        elif not self._move(pacer, captions, target_ms) and captions.waiting:
            self._show_next(pacer, captions)

    # --- changes of state ---

    def _enter(self, pacer: Pacing, state: State) -> None:
        if state is State.PAUSED and self.state not in (State.SLOW, State.PAUSED):
            self._until_ms = -math.inf
        self.state, pacer.is_paused = state, state is State.PAUSED
        if state is not State.RUNNING:
            if not pacer.is_held:
                pacer.hold()
            return
        if self._captions is not None:
            self._captions.clear()
            self._captions.requests.clear()
        if pacer.is_held and not self._is_commanded:
            pacer.release()

    def _become_alert(self, pacer: Pacing) -> None:
        """Look out for a moment, unless nobody would see it."""
        captions = self._captions
        if not (captions and captions.is_anything_unplayed and self._is_watched):
            self._enter(pacer, State.RUNNING)
            return
        captions.current = None
        if self.state not in (State.ALERT, State.LAGGING):
            self._lag_s, self._ticked_s = 0.0, self.clock()
            self._enter(pacer, State.ALERT)
        self._until_ms = self._cluster.now_ms + ALERT_MS

    def _show_next(self, pacer: Pacing, captions: Captions) -> None:
        moment = captions.show_next()
        if self.state is not State.PAUSED:
            self._enter(pacer, State.SLOW)
        self._read_at_s = self.clock() + _reading_time_s(moment.chapter.text)
        round_trip_ms = 2 * (captions.moments.typical_delay_ms or 1)
        self._until_ms = self._cluster.now_ms + (0 if moment.ends else round_trip_ms)

    @property
    def _is_watched(self) -> bool:
        return any(audience.is_watched for audience in self._audiences)

    @property
    def _is_commanded(self) -> bool:
        return self.clock() < max(self._commands_until_s, default=-math.inf)

    # --- the cluster ---

    def _sync(self, pacer: Pacing) -> Captions | None:
        """Catch up with a new pacer, a rewind or another audience, and return the captions."""
        if pacer.is_paused != (self.state is State.PAUSED):
            self.state = State.PAUSED if pacer.is_paused else State.RUNNING
        self._enter(pacer, self.state)
        trace = self._cluster.trace
        current = [one for one in self._audiences if one.moments.trace is trace]
        watched = [one for one in current if one.is_watched]
        offered = [one.moments for one in watched or current]
        if self._captions is None or self._captions.moments not in offered:
            self._captions, self._lag_s = Captions(offered[0]) if offered else None, 0.0
            if self.state is not State.PAUSED:
                self._become_alert(pacer)
        return self._captions

    def _read(self, pacer: Pacing, captions: Captions) -> bool:
        """Read the new events. Return False if their figures, which captions need, take longer."""
        end, drawings = pacer.count_events(), captions.moments.drawings
        if self._cluster.trace is not captions.trace:
            return False  # a cell has just rewound the cluster
        reached = drawings.reached
        if pacer.is_held:
            drawings.follow(end, WORK_S)
        found, is_promising = captions.read(end)
        if any(not moment.is_minor for moment in found):
            if self.clock() - self._found_s > REST_S:
                captions.play_again()
                is_promising = True
            self._found_s = self.clock()
        if is_promising and self.state not in (State.SLOW, State.PAUSED):
            self._become_alert(pacer)
        is_paused, is_slow = self.state is State.PAUSED, self.state is State.SLOW
        if self.state is not State.RUNNING:
            captions.choose(found, self._cluster.now_ms, is_paused=is_paused, is_slow=is_slow)
        return not reached < drawings.reached < end

    def _move(self, pacer: Pacing, captions: Captions, target_ms: float) -> bool:
        """Go from step to step, and return whether neither a caption nor WORK_S came first."""
        end_s = self.clock() + WORK_S
        while (due_ms := pacer.next_due_ms()) <= target_ms:
            pacer.move_to(due_ms)
            if not self._read(pacer, captions) or captions.waiting or self.clock() > end_s:
                return False
            if self._cluster.now_ms >= self._control.demand.limit_ms():
                return True
        self._creep(pacer, target_ms)
        return True

    def _creep(self, pacer: Pacing, target_ms: float) -> None:
        """Move the messages in flight, but stop just before the next step."""
        if (at_ms := min(target_ms, pacer.next_due_ms() - 0.01)) > self._cluster.now_ms:
            pacer.move_to(at_ms)


def _reading_time_s(text: str) -> float:
    return 0.8 + len(text) / 40


_playbacks = WeakValueDictionary[int, Playback]()
"""Each playback by its cluster's `id`, for as long as a feed has it."""


def playback_of(cluster: BaseCluster) -> Playback:
    """Return the playback that a cluster's feeds share."""
    return _playbacks.setdefault(id(cluster), Playback(cluster))
