"""Find the few steps that lead a stalled run into its loop or its deadlock."""

from collections.abc import Sequence
from math import inf
from typing import Any

from clusterlab.replay.diagnosing.stall_loop import Loop
from clusterlab.replay.diagnosing.stalls import Stall, first_of_each, handler_of
from clusterlab.replay.steps import RecordedStep

STEPS_MAX = 3


def way_in(stall: Stall, loop: Loop) -> list[RecordedStep]:
    """Return the steps of the turn, and the last ones before the loop that don't recur in it."""
    end = stall.trace.meta.get("loop_from", loop.steps[0].event.seq if loop.steps else inf)
    before = [step for step in stall.steps if step.number and step.event.seq < end]
    main = _around_turn(stall, before)
    if stall.lapse is not None:
        counted = [step for step in before if {*step.changed} & {*stall.obstacle.fields}]
        main += [*counted[-STEPS_MAX:], stall.lapse]
    elif stall.stuck is not None or stall.is_deadlock:  # or else nothing singles out any step
        if stall.turn is None and stall.wait_began in before:
            main += filter(None, [stall.wait_began])
        start = max((step.event.seq for step in main), default=-1)
        later = [step for step in before if step.event.seq > start and step.input]
        count = STEPS_MAX + (0 if loop.steps else 1) - len(main)
        main += _unusual(stall, loop, later)[:count]
    return sorted({*main}, key=lambda step: step.number)


def _around_turn(stall: Stall, steps: Sequence[RecordedStep]) -> list[RecordedStep]:
    """Return the turning step, with the request that it answers or the restart after it."""
    step = stall.turning_step
    if step is None or step not in steps:
        return []
    if stall.turns_at_crash:
        return [step, *(s for s in steps if s.event.kind == "restart" and s.origin is step)]
    is_reply = step.message is not None and step.src == stall.stuck
    return [step, *(s for s in steps if is_reply and s is step.origin)]


def _unusual(stall: Stall, loop: Loop, steps: Sequence[RecordedStep]) -> list[RecordedStep]:
    """Return the last step for each input that the loop lacks, the stuck node's first."""

    def input_of(step: RecordedStep) -> tuple[Any, ...]:
        return handler_of(step), stall.distance(step)

    looping = {*map(input_of, loop.repeating)}
    waited_for = stall.partners if stall.is_deadlock else ()
    bystanders = stall.clients - {stall.stuck}
    found = (
        step
        for step in reversed(steps)
        if stall.concerns(step) or step.node in waited_for
        if input_of(step) not in looping and bystanders.isdisjoint((step.node, step.src))
    )
    return sorted(first_of_each(found, stall.kind_of), key=lambda step: not stall.concerns(step))
