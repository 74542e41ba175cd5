"""Rerun the recorded steps of one node, and compare the effects of each with the trace."""

from bisect import bisect_left
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from operator import attrgetter
from typing import Any, NamedTuple

from clusterlab.core.errors import NodeError
from clusterlab.core.faults import FAULT_CLASSES, Damaged, Kill
from clusterlab.core.node import (
    WORLD,
    Deliver,
    Effect,
    Event,
    Fire,
    Node,
    Note,
    Save,
    Send,
    Start,
    Timer,
    apply_save,
    restart,
    step,
)
from clusterlab.core.program_host import ProgramHost
from clusterlab.core.snapshot import NodeCheckpoint
from clusterlab.core.trace import Choices, status_reader
from clusterlab.core.trace_events import AnyEvent, fault_of
from clusterlab.core.values import Patch, apply_change
from clusterlab.replay.agreement import (
    OUTPUTS,
    STEPS,
    TraceIndex,
    describe_effect,
    describe_event,
    effect_matches,
    equal_as_recorded,
    is_equal_change,
    status_matches,
    track_timers,
)
from clusterlab.replay.choices import ScriptEnv, clock_at
from clusterlab.replay.in_place import InPlaceSteps
from clusterlab.replay.recorded_host import RecordedHost


@dataclass(frozen=True)
class Disagreement:
    """A point at which a replayed node behaved differently from the trace."""

    event: AnyEvent
    """The first event that doesn't match. If the step had an extra effect, this is its input."""
    recorded: str | None
    """A description of the recorded event, or None if the trace has no matching event."""
    actual: str | None
    """A description of the replayed effect, or None if there was no effect."""
    message: str

    def __str__(self) -> str:
        return self.message


class Attempt(NamedTuple):
    """The result of a step, and how much of it matches the trace."""

    node: Node
    effects: tuple[Effect, ...]
    pending: set[Timer]
    matched: int
    event: AnyEvent | None = None
    actual: str | None = None
    matches: bool = False


class NodeReplay:
    """The state of one node during a replay: its fields, disk, timers and clock."""

    def __init__(self, node: Node, index: TraceIndex) -> None:
        self.id = node.id
        self.index = index
        self.node = node.copy()
        self.choices: Choices = {}
        """The choices of the steps that have matched."""
        self.host = RecordedHost(node.saved())
        self.written = node.saved()  # like the host's disk, but without later corruption
        self.pending: set[Timer] = set()
        self.last_status: Mapping[str, Any] | None = None
        self.steps = 0
        self.in_place = InPlaceSteps()

    def run(self, checkpoint: NodeCheckpoint | None) -> Disagreement | None:
        """Replay the node's events. Return the first disagreement, or None if all match."""
        started: set[int] = set()
        events = self.index.of[self.id]
        if checkpoint is not None:
            skipped = bisect_left(events, checkpoint.end, key=attrgetter("seq"))
            self._skip(events[:skipped], checkpoint.node)
            events = events[skipped:]
        for event in events:
            if event.kind in STEPS:
                started.add(event.seq)
                result = self._replay_input(event)
                if result is not None:
                    return result
            elif event.kind in FAULT_CLASSES or (event.kind == "error" and event.cause is None):
                self._apply_fault(event)
            elif event.kind in OUTPUTS and event.cause not in started:
                return Disagreement(
                    event,
                    event.describe(),
                    None,
                    f"The trace contains {describe_event(event)}, but not the step of {self.id} "
                    "that produced it. The trace is incomplete or comes from an older version, so "
                    "record the run again.",
                )
        return None

    def _skip(self, events: list[AnyEvent], after: Node) -> None:
        """Follow the timers, status and clock through events whose resulting node is known."""
        for event in events:
            if event.kind == "set_timer":
                self.pending.add(event.data["timer"])
            elif event.kind == "fire" or event.kind == "cancel_timer":  # noqa: PLR1714 - for mypy
                self.pending.discard(event.data["timer"])
            elif event.kind == "state":
                self.last_status = event.data
            elif event.kind in FAULT_CLASSES or event.kind == "error":
                self._apply_fault(event)
        self.node = after.copy()
        self.host.disk, self.written = after.saved(), after.saved()

    def _replay_input(self, event: AnyEvent) -> Disagreement | None:
        """Check that a recorded event could happen, and replay its step."""
        if self.host.is_crashed:
            return self._impossible(event, f"{self.id} had crashed")
        if event.kind == "deliver":
            if not self.index.sent(event):
                sent = "no node sent" if event.cause is None else f"event {event.cause} didn't send"
                return self._impossible(event, f"{sent} that message")
            return self._step(event, Deliver(event.data["src"], event.data["msg"]))
        if event.kind == "fire":
            timer = event.data["timer"]
            pending_timer = next((t for t in self.pending if equal_as_recorded(t, timer)), None)
            if pending_timer is None:
                return self._impossible(event, "that timer was not pending")
            self.pending.discard(pending_timer)
            return self._step(event, Fire(pending_timer))
        return self._step(event, Start())

    def _impossible(self, event: AnyEvent, reason: str) -> Disagreement:
        message = (
            f"The trace contains {describe_event(event)}, which is impossible because {reason}."
        )
        return Disagreement(event, event.describe(), None, message)

    def _apply_fault(self, event: AnyEvent) -> None:
        self.host.apply(event)
        if self.host.is_crashed:
            self.pending = set()
        elif event.kind == "restart":
            self.node = restart(self.node, self.host.disk)
            self.host.disk = self.node.saved()
            self.written = dict(self.host.disk)
            self.last_status = None

    def _step(self, begin: AnyEvent, event: Event) -> Disagreement | None:
        recorded = self.index.outputs.get(begin.seq, [])
        attempt = self._rerun(begin, event, recorded)
        if not attempt.matches:
            return self._disagreement(begin, attempt)
        self.node, self.pending = attempt.node, attempt.pending
        for effect in attempt.effects:
            if isinstance(effect, Save):
                apply_save(self.written, effect)
                self.host.disk |= self._disk_changes(effect, recorded)
        for output in recorded:
            if output.kind == "state":
                self.last_status = output.data
            elif output.kind in ("kill", "error"):
                self._apply_fault(output)
        self.steps += 1
        return None

    def _disk_changes(self, save: Save, recorded: list[AnyEvent]) -> dict[str, Any]:
        """Return the fields on the disk after a save. A patch doesn't repair a damaged field."""
        changes = _saved_in(recorded)
        return {
            name: apply_change(self.host.disk.get(name), value)
            for name, value in save.values.items()
            if not (type(changes.get(name)) is Patch and self.host.disk.get(name) == Damaged())
        }

    def _rerun(self, begin: AnyEvent, event: Event, recorded: list[AnyEvent]) -> Attempt:
        """Run a step with its recorded choices, and compare the result with its outputs."""
        script = (self.index.trace.choices or {}).get(begin.seq, ())
        attempt = self._attempt_in_place(event, self._env(begin, script), recorded)
        attempt = attempt or self._attempt(self.node, event, recorded, self._env(begin, script))
        if script and attempt.matches:
            self.choices[begin.seq] = list(script)
        return attempt

    def _env(self, begin: AnyEvent, script: Sequence[int]) -> ScriptEnv:
        return ScriptEnv(clock_at(begin, self.host.clock), script, self.host.jumped_ms)

    def _attempt_in_place(
        self, event: Event, env: ScriptEnv, recorded: list[AnyEvent]
    ) -> Attempt | None:
        """Run a step without copying the node. Return None if `_attempt` has to run it."""
        if any(e.kind in ("kill", "error") for e in recorded):
            return None
        result = self.in_place.try_step(self.node, event, env, _saved_in(recorded), self.host.disk)
        attempt = None if result is None else self._compare(*result, recorded, None)
        if attempt is None or not attempt.matches:
            self.node = self.in_place.undo(self.node)
        return attempt

    def _attempt(
        self, node: Node, event: Event, recorded: list[AnyEvent], env: ScriptEnv
    ) -> Attempt:
        try:
            after, effects = step(node, event, env)
        except NodeError as error:
            return self._compare(node, (), recorded, error)
        return self._compare(after, effects, recorded, None)

    def _compare(
        self,
        node: Node,
        effects: tuple[Effect, ...],
        recorded: list[AnyEvent],
        raised: NodeError | None,
    ) -> Attempt:
        pending = set(self.pending)
        end = next((e for e in recorded if e.kind in ("kill", "error")), None)
        if end is not None and end.kind == "kill":
            effects = effects[: fault_of(end, Kill).effects]
        outputs = [e for e in recorded if e.kind not in ("kill", "error", "state")]
        # What a program prints doesn't affect its run, and a traceback names this machine's files.
        is_program = isinstance(node, ProgramHost)
        outputs = [e for e in outputs if e.kind != "note"] if is_program else outputs
        matched = 0
        for index, effect in enumerate(effects):
            if not track_timers(effect, pending) or self._is_unrecorded_save(effect, outputs):
                continue
            if is_program and isinstance(effect, Note):
                continue
            if matched == len(outputs):
                if end is not None and end.kind == "error" and self._has_unknown_receiver(effect):
                    return Attempt(node, effects[:index], pending, matched, matches=True)
                return Attempt(node, effects, pending, matched, None, describe_effect(effect))
            if not effect_matches(
                effect, outputs[matched], timed=self.index.timed, disk=self.written
            ):
                return Attempt(
                    node, effects, pending, matched, outputs[matched], describe_effect(effect)
                )
            matched += 1
        if matched < len(outputs):
            actual = f"raise: {raised}" if raised is not None else None
            return Attempt(node, effects, pending, matched, outputs[matched], actual)
        if raised is not None:
            is_expected = end is not None and end.kind == "error"
            return Attempt(node, (), pending, matched, None, f"raise: {raised}", is_expected)
        if end is not None and end.kind == "error":
            return Attempt(node, effects, pending, matched, end, None)
        attempt = Attempt(node, effects, pending, matched)
        return self._compare_state(attempt, recorded, crashes=end is not None)

    def _is_unrecorded_save(self, effect: Effect, outputs: Sequence[AnyEvent]) -> bool:
        """Whether this is a save of equal values, such as a reordered dict, in an old trace."""
        return (
            isinstance(effect, Save)
            and not self.index.trace.has_origins
            and not any(output.kind == "save" for output in outputs)
            and all(is_equal_change(self.written.get(n), v) for n, v in effect.values.items())
        )

    def _compare_state(
        self, attempt: Attempt, recorded: list[AnyEvent], *, crashes: bool
    ) -> Attempt:
        state_event = next((e for e in recorded if e.kind == "state"), None)
        status_of = status_reader(type(attempt.node), record=True)
        if crashes or status_of is None:
            return attempt._replace(event=state_event, matches=state_event is None)
        status = status_of(attempt.node)
        if status_matches(status, self.last_status if state_event is None else state_event.data):
            return attempt._replace(matches=True)
        return attempt._replace(event=state_event, actual=f"state {dict(status)}")

    def _has_unknown_receiver(self, effect: Effect) -> bool:
        """Whether the effect is a message to a node that does not exist."""
        return isinstance(effect, Send) and effect.dst != WORLD and effect.dst not in self.index.of

    def _disagreement(self, begin: AnyEvent, attempt: Attempt) -> Disagreement:
        event, actual = attempt.event, attempt.actual
        if event is None:
            text = (
                f"While replaying {describe_event(begin)}, {self.id} produced an effect that "
                f"isn't in the trace: {actual}"
            )
        else:
            text = f"While replaying {describe_event(begin)}, {self.id} should have produced "
            text += describe_event(event)
            text += f", but produced this instead: {actual}" if actual else ", but didn't"
        recorded = None if event is None else event.describe()
        return Disagreement(event or begin, recorded, actual, text + ".")


def _saved_in(recorded: list[AnyEvent]) -> Mapping[str, Any]:
    """Return the disk write among the recorded outputs of a step."""
    return next((e.data["values"] for e in recorded if e.kind == "save"), {})
