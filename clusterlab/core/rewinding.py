"""Marks and rewinds on any engine: which place is meant, and what the clock does afterward."""

import math
import weakref
from numbers import Real
from typing import Any

from clusterlab.core.control import Control
from clusterlab.core.engine import RewindableEngine
from clusterlab.core.errors import ScenarioError
from clusterlab.core.marks import Mark, Place


def mark(control: Control[Any]) -> Mark:
    """Note the present place, and let the clock move only on demand. See `BaseCluster.mark`."""
    with control.between_rewinds():
        engine = control.rewindable_engine()
        control.demand.require(is_required=True)
        _end_pause(control)
        return Mark(weakref.ref(control), len(engine.rewinds), engine.present_place())


def rewind(control: Control[Any], moment: Mark | float, *, keep_actions: bool | None) -> None:
    """Go back, and let the clock move only on demand. See `BaseCluster.rewind`."""
    with control.rewind_lock:
        engine = control.rewindable_engine()
        control.check_nothing_in_progress()
        if not isinstance(moment, Mark):
            place = _place_of_time(engine, moment, keep_actions=keep_actions)
        elif keep_actions is None:
            place = moment.place_in(control, engine.rewinds)
        else:
            raise ScenarioError("A mark is exact already, so remove keep_actions.")

        was_required, earlier_rewinds = control.demand.is_required, engine.rewinds
        try:
            control.demand.require(is_required=True)  # first, so that no time passes afterward
            control.go_back(place)
        finally:
            if control.rewinds == earlier_rewinds:  # it has failed, so nothing may change
                control.demand.require(is_required=was_required)
        _end_pause(control)


def rewind_to_event(control: Control[Any], count: int, at_ms: float) -> None:
    """Keep the first `count` events, and get as close to `at_ms` as the next event allows.

    Views go back in this way. Unlike `rewind`, it leaves the clock running.
    """
    with control.rewind_lock:
        engine = control.rewindable_engine()
        control.check_nothing_in_progress()
        control.go_back(engine.place_after(min(count, len(engine.trace)), at_ms))


def _place_of_time(engine: RewindableEngine, at_ms: float, *, keep_actions: bool | None) -> Place:
    if not isinstance(at_ms, Real) or not 0 <= at_ms <= engine.now_ms:
        raise ScenarioError(
            f"rewind({at_ms!r}) needs the result of cluster.mark(), or a time between 0 and "
            f"the present, {math.floor(engine.now_ms):,} ms."
        )
    before, after = engine.places_at(at_ms)
    if before != after and keep_actions is None:
        raise ScenarioError(
            f"rewind({at_ms}) is ambiguous, because a fault, an operation or a new node has "
            "exactly that time. Add keep_actions=False to undo all such actions, or "
            "keep_actions=True to keep them. To name a moment exactly, write "
            "`moment = cluster.mark()` at that point, and later `cluster.rewind(moment)`."
        )
    return after if keep_actions else before


def _end_pause(control: Control[Any]) -> None:
    """Let the next call move the clock, which stands still anyway, without a view's Resume."""
    if (pacer := control.pacer) is not None and pacer.is_paused:
        pacer.is_paused = False
        pacer.release()
