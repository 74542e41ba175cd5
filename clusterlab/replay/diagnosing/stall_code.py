"""Choose the code that the report of a stall shows.

The end of a run doesn't show which node should have acted, so every clue here is only a fact. The
steps about which there is something to say come first. The remaining room goes to every handler
that ran, each in the call that is closest to the stuck node.
"""

from collections.abc import Iterable, Iterator, Sequence
from math import inf

from clusterlab.core.errors import is_user_code
from clusterlab.core.node import NodeId
from clusterlab.core.values import equal
from clusterlab.replay.diagnosing.clues import Clue, forgotten_fields
from clusterlab.replay.diagnosing.overrides import overridden_method
from clusterlab.replay.diagnosing.stall_loop import Loop
from clusterlab.replay.diagnosing.stall_state import has_entry
from clusterlab.replay.diagnosing.stalled_log import log_stall_clues
from clusterlab.replay.diagnosing.stalls import Stall, first_of_each, handler_of
from clusterlab.replay.source_lines import executed_lines, fields_tested
from clusterlab.replay.steps import RecordedStep


def samples(stall: Stall, loop: Loop) -> list[RecordedStep]:
    """Return a few steps of each kind. Those that are closest to the stuck node come first."""
    turn = stall.turning_step.number if stall.turning_step is not None else inf
    steps = [step for step in stall.steps if step.input is not None]
    found = [
        *loop.steps,
        *first_of_each((step for step in steps if step.number >= turn), stall.kind_of),
        *first_of_each(reversed(steps), stall.kind_of),
        *first_of_each((step for step in reversed(steps) if step.number < turn), stall.kind_of),
    ]
    return sorted(
        dict.fromkeys(found),
        key=lambda s: (stall.stuck not in (s.node, s.src), not stall.concerns(s)),
    )


def leads(stall: Stall, loop: Loop) -> Iterator[Clue]:
    """Yield the steps about which there is something to say, the most promising first."""
    if stall.lapse is not None:
        yield Clue(stall.lapse, "This step makes the property false")
    yield from _overrides(samples(stall, loop))
    near = {stall.stuck, *stall.partners}
    yield from (clue for clue in _losses(stall) if not stall.is_local or clue.step.node in near)
    if stall.has_logs and not stall.is_local:
        yield from log_stall_clues(stall)


def leads_from_departure(stall: Stall, departure: Clue) -> Iterator[Clue]:
    """Follow a step that the base class would take differently back to what decided it.

    That is the last write to each field that the subclass tests. The other overrides follow, on
    the same node or on the stuck one.
    """
    yield departure
    decision = departure.step
    own = [step for step in stall.steps if step.node == decision.node and step.input is not None]
    earlier = own[: own.index(decision)]
    executed = [one for one in executed_lines(decision) if is_user_code(one.line.file)]
    since = len(earlier)
    for field in dict.fromkeys(name for one in executed for name in fields_tested(one)):
        write = next(
            (step for step in reversed(earlier) if _changes(step, field, stall.stuck)), None
        )
        lines = executed_lines(write) if write is not None else ()
        if write and any(field in one.changed and is_user_code(one.line.file) for one in lines):
            is_entry = has_entry(getattr(write.after, field), stall.stuck)
            name = f"{field}[{stall.stuck!r}]" if is_entry else field
            reason = f"This is {write.node}'s last change to {name} before step {decision.number}"
            yield Clue(write, reason, fields=frozenset([field]))
            since = min(since, own.index(write) + 1)
    at_stuck = (step for step in reversed(stall.steps) if step.node == stall.stuck and step.input)
    yield from _overrides(
        first_of_each([*own[since:], *reversed(own[:since]), *at_stuck], stall.kind_of),
        shown=[one.call.function for one in executed],
    )


def _changes(step: RecordedStep, field: str, stuck: NodeId | None) -> bool:
    """Whether a step changes a field. Of a dictionary by node, the stuck node's entry counts."""
    if field not in step.changed:
        return False
    old, new = getattr(step.previous, field), getattr(step.after, field)
    return not (has_entry(old, stuck) and has_entry(new, stuck) and equal(old[stuck], new[stuck]))


def handler_calls(
    stall: Stall, loop: Loop, way_in: Sequence[RecordedStep]
) -> tuple[list[RecordedStep], list[RecordedStep]]:
    """Return one call of each handler in a story, and then a call of each kind in the whole run.

    A call from the time in which the stuck node waits comes first, and then the closest one. But
    on other nodes, a call that repeats matters more than an earlier one.
    """
    began = stall.wait_began.number if stall.wait_began is not None else 0

    def ranked(steps: Iterable[RecordedStep]) -> list[RecordedStep]:
        calls = (step for step in steps if step.input is not None)
        return sorted(calls, key=lambda s: (s.number < began, stall.distance(s), -s.number))

    story = ranked([*loop.steps, *way_in])
    story.sort(key=lambda step: step.node != stall.stuck and step not in loop.steps)
    main = first_of_each(story, handler_of)
    return ranked(main), first_of_each(ranked(stall.steps), stall.kind_of)


def _overrides(steps: Iterable[RecordedStep], shown: Iterable[str] = ()) -> Iterator[Clue]:
    """Yield the first of these steps for each method that the user's subclass overrides."""
    seen = set(shown)
    for step in steps:
        if (method := overridden_method(step, seen)) is not None:
            seen.add(method)
            yield Clue(step, method=method)


def _losses(stall: Stall) -> Iterator[Clue]:
    """Yield the steps in which a node loses a timer or a field that it seems to need."""
    yield from _missing_timers(stall)
    for kind, step in stall.expired_timers()[:1]:
        if not stall.may_be_done(kind, step):
            yield Clue(step, f"{step.node} hasn't set {kind.__name__} since")
    yield from list(forgotten_fields(stall.steps))[-2:]


def _missing_timers(stall: Stall) -> Iterator[Clue]:
    """Report a waiting client or a replica without a timer, and timers that a crash took.

    Any other node may have no timer because it has finished.
    """
    for name, step in stall.stopped.items():
        if stall.last[name].crashes or name in stall.idle:
            continue
        is_replica = step.replicas[1] is not None
        if not stall.timers[name] and (is_replica or name in stall.clients):
            yield Clue(step, f"After this step, {name} has no timer")
        elif stall.lost[name] and not is_replica and name in stall.restarts:
            timers = ", ".join(sorted(kind.__name__ for kind in stall.lost[name]))
            reason = f"{name} lost {timers} in a crash, and hasn't set that timer since"
            yield Clue(stall.restarts[name], reason)
