"""Finds the moment after which a stalled run could no longer finish.

This is the "critical transition" of MaceMC (Killian, Anderson, Jhala and Vahdat, 2007). A
future of a moment repeats the run up to that moment, ends all faults, and goes on with other random
numbers. A binary search finds a moment from which no future finishes, although one does from the
moment before it. That moment is reported only if it has a loss or a crash, and most futures from
just before it finish. Any other moment merely used up the run's luck, and a reader would blame an
innocent step.

The futures are samples, and each has the property's deadline, so the result is no proof.
"""

from bisect import bisect_right
from collections.abc import Iterable
from itertools import islice
from math import inf

from clusterlab.check.model.model import Model
from clusterlab.check.stuck_nodes import find_obstacle, unexamined
from clusterlab.core.errors import ScenarioError
from clusterlab.core.faults import Schedule
from clusterlab.fuzz.crashes import remains_of
from clusterlab.fuzz.run import Future, SeedRun, runner_for
from clusterlab.replay.diagnosing.stalls import BEFORE_THE_RUN, Cause

EVENTS_PER_STEP = 3
"""A typical step records its input, a message and a timer."""
FUTURES_STEPS_MAX = 40_000
"""A limit on the search for when somebody is waiting, as for feedback or a view."""
FUTURES = 6
"""How many futures of a moment must fail before it is reported."""
MOST_FUTURES = FUTURES // 2 + 1


def cause_of_stall(model: Model, run: SeedRun, name: str, steps_max: float) -> Cause:
    """Find the nodes that are stuck in a run, and the moment from which they were.

    Args:
        model: The model that was fuzzed.
        run: The run.
        name: The liveness property that the run violates.
        steps_max: The limit on the steps in all futures. If it is reached, no moment is reported.
    """
    prop = next(prop for prop in model.properties if prop.name == name)
    if run.events / EVENTS_PER_STEP > steps_max or "loop_from" in run.trace.meta:
        return Cause(unexamined(prop))
    runner = runner_for(model)
    for schedule in (run.schedule, None):  # the times of faults don't reproduce every guided run
        repeated = Future(runner, run.seed, schedule, inf, 0)
        if repeated.run().violations == run.violations and (world := repeated.world) is not None:
            break
    else:
        return Cause(unexamined(prop))
    nodes = {host.id: remains_of(host, model.faults) for host in world.hosts.values()}
    excused = next(iter(run.lasting.excused if run.lasting else ()), frozenset())
    up = [node for node in nodes if not world.is_down(node) and node not in excused]
    obstacle = find_obstacle(prop, nodes, up, run.trace)
    assert repeated.monitor is not None
    missing = repeated.monitor.explain_unmet(prop)
    try:
        turn_ms = _Search(model, run, schedule, name, steps_max).turning_point()
    except _UndecidedError, ScenarioError:  # a property may raise in a state that the run lacks
        turn_ms = None
    return Cause(obstacle, turn_ms, 0 if turn_ms is None else FUTURES, missing)


class _UndecidedError(Exception):
    """The search has reached its limit, or a future didn't repeat the run."""


class _Search:
    def __init__(
        self, model: Model, run: SeedRun, schedule: Schedule | None, name: str, steps_max: float
    ) -> None:
        self._runner, self._seed, self._schedule = runner_for(model), run.seed, schedule
        self._name, self._steps_left = name, steps_max
        self._faults_ms = {event.at_ms for event in run.trace.of("drop", "kill", "error")}
        self._times = [event.at_ms for event in run.trace]
        # A later future would have less time than the property allows.
        early = (at_ms for at_ms in self._times if at_ms < model.faults.fault_phase_ms)
        self._moments = [BEFORE_THE_RUN, *dict.fromkeys(early)]

    def turning_point(self) -> float | None:
        """Return the moment, or None if the futures don't single out a loss or a crash."""
        live, dead = -1, [len(self._moments) - 1]
        if self._finishes(dead[0], [0]):
            return None
        while dead:
            if dead[-1] - live > 1:
                middle = (live + dead[-1]) // 2
                if self._finishes(middle, [0]):
                    live = middle
                else:
                    dead.append(middle)
            elif self._finishes(dead[-1], range(1, FUTURES)):
                live = dead.pop()  # its first future was only unlucky
            else:
                return self._moments[dead[-1]] if self._is_sharp(dead[-1]) else None
        return None

    def _is_sharp(self, moment: int) -> bool:
        """Whether a fault explains why no future finishes from this moment."""
        if not moment:
            return True
        if self._moments[moment] not in self._faults_ms:
            return False
        finishing = (v for v in range(FUTURES) if self._finishes(moment - 1, [v]))
        return len(list(islice(finishing, MOST_FUTURES))) == MOST_FUTURES

    def _finishes(self, moment: int, variants: Iterable[int]) -> bool:
        at_ms = self._moments[moment]
        for variant in variants:
            if self._steps_left <= 0:
                raise _UndecidedError
            future = Future(self._runner, self._seed, self._schedule, at_ms, variant)
            result = future.run()
            if moment and future.shared_events != bisect_right(self._times, at_ms):
                raise _UndecidedError
            self._steps_left -= result.events / EVENTS_PER_STEP
            violated = {violation.property for violation in result.violations}
            if not violated or self._name in result.reached.keys() - violated:
                return True
        return False
