"""Explain a stall: what state the nodes are stuck in, and which messages keep repeating."""

from collections import defaultdict
from collections.abc import Iterator, Sequence
from typing import Any

from clusterlab.core.node import NodeId
from clusterlab.replay.changes import in_short, with_and
from clusterlab.replay.clues import Clue, Weight, changed_fields
from clusterlab.replay.replicas import replica_of
from clusterlab.replay.steps import RecordedStep, surviving_state

WINDOW_MS = 1_000.0
"""How much of the end of the run to search for repeating messages."""
REPEATS_MIN = 2
VALUE_MAX = 60


class Stall:
    """The end of a run that violated a liveness property.

    Args:
        steps: The steps of the run.
        end_ms: The time at which the run ended.
    """

    def __init__(self, steps: Sequence[RecordedStep], end_ms: float) -> None:
        self.steps = steps
        self.window_ms = min(WINDOW_MS, end_ms)
        self.last = {step.node: step for step in steps}
        self.recent = [step for step in steps if step.event.at_ms >= end_ms - self.window_ms]
        groups: dict[tuple[Any, ...], list[RecordedStep]] = defaultdict(list)
        for step in self.recent:
            if step.message is not None:
                groups[type(step.message).__name__, step.src, step.node].append(step)
        self.repeating = [group for _, group in sorted(groups.items()) if len(group) >= REPEATS_MIN]
        self.timers: dict[NodeId, set[Any]] = defaultdict(set)
        self.ended_timer: dict[NodeId, tuple[RecordedStep, Any]] = {}
        for step in steps:
            self._follow_timers(step)

    def _follow_timers(self, step: RecordedStep) -> None:
        pending = self.timers[step.node]
        before = set(pending)
        for event in (step.event, *step.outputs):
            if event.kind == "set_timer":
                pending.add(event.data["timer"])
            elif event.kind in ("fire", "cancel_timer"):
                pending.discard(event.data["timer"])
        if step.crashes:
            pending.clear()
        elif before - pending:
            self.ended_timer[step.node] = step, min(before - pending, key=repr)

    def states(self) -> Iterator[str]:
        """Describe each node's final state, with the step that last changed each field."""
        changes = {
            (step.node, name): step.number
            for step in self.steps
            for name in changed_fields(step.before, step.after)
        }
        for name, step in self.last.items():
            timers = sorted(in_short(timer).removesuffix("()") for timer in self.timers[name])
            waiting = f"pending timers: {', '.join(timers)}" if timers else "no timer is pending"
            yield f"{name} is down" if step.crashes else f"{name} is up ({waiting})"
            values = [
                f"{field}={in_short(value, most=VALUE_MAX)}"
                + (f" (step {changes[name, field]})" if changes.get((name, field)) else "")
                for field, value in surviving_state(step).state().items()
            ]
            yield from _wrapped(values)

    def repeats(self) -> Iterator[str]:
        """Describe the messages that keep arriving, with the latest example of each."""
        for group in self.repeating:
            step = group[-1]
            same = "identical" if all(s.message == step.message for s in group) else "varying"
            changed = sorted({name for s in group for name in changed_fields(s.before, s.after)})
            effect = f"changes {with_and(changed)}" if changed else "changes nothing"
            yield (
                f"{step.src} -> {step.node} {in_short(step.message, most=2 * VALUE_MAX)}: "
                f"{len(group)} times, {same}, {effect} (step {step.number})"
            )

    def clues(self) -> Iterator[Clue]:
        """Yield the steps that keep repeating without progress, and timers that have stopped."""
        servers = {name for name, step in self.last.items() if replica_of(step.after)}
        for name, (step, timer) in self.ended_timer.items():
            if not self.timers[name] and not self.last[name].crashes and name in servers:
                reason = f"{name} has had no pending timer since {in_short(timer)} ended here"
                yield Clue(Weight.SUSPICIOUS, step, reason)
        behind = self._behind()

        def involvement(group: list[RecordedStep]) -> tuple[bool, bool, bool, int]:
            ends = {group[0].node, group[0].src}
            return not ends <= servers, not ends & behind, group[0].node not in behind, -len(group)

        kinds = set()
        for group in sorted(self.repeating, key=involvement):
            step = group[-1]
            if type(step.message) not in kinds:
                kinds.add(type(step.message))
                reason = (
                    f"{step.node} receives {type(step.message).__name__} from {step.src} "
                    f"{len(group)} times in the last {self.window_ms:.0f} ms, without progress"
                )
                yield Clue(Weight.RELATED, step, reason)
                if not kinds - {type(step.message)} and step.origin is not None:
                    reason = (
                        f"{step.src} keeps sending {type(step.message).__name__} to {step.node}"
                    )
                    yield Clue(Weight.RELATED, step.origin, reason)
        for name, step in self.last.items():
            if not step.crashes and step not in self.recent:
                yield Clue(Weight.UNUSUAL, step, f"{name} takes no step after this one")

    def _behind(self) -> set[NodeId]:
        """The running replicas with the shortest log or the lowest commit index."""
        found = {name: replica_of(s.after) for name, s in self.last.items() if not s.crashes}
        ends = {
            name: (replica.commit_index, max(replica.log or [replica.snapshot_index]))
            for name, replica in found.items()
            if replica is not None
        }
        return {name for name, end in ends.items() if end < max(ends.values())}


def _wrapped(items: list[str], width: int = 96) -> Iterator[str]:
    line = ""
    for item in items:
        if line and len(line) + len(item) > width:
            yield f"    {line},"
            line = ""
        line += f", {item}" if line else item
    if line:
        yield f"    {line}"
