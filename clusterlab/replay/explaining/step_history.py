"""Find single steps of a long or growing run, without rerunning all steps before them."""

from collections.abc import Iterator, Mapping
from contextlib import suppress
from functools import lru_cache
from itertools import islice, starmap, takewhile
from typing import Any

from clusterlab.core.errors import NodeError
from clusterlab.core.node import CancelTimer, Node, NodeId, Step
from clusterlab.core.trace import FAULT_KINDS, Trace
from clusterlab.core.trace_events import AnyEvent
from clusterlab.replay.agreement import OUTPUTS, STEPS, effect_matches
from clusterlab.replay.checkpoints import Checkpoints
from clusterlab.replay.choices import clock_at
from clusterlab.replay.explaining.probe import Aspect, read
from clusterlab.replay.reconstruct import NodeTracker, Reconstruction
from clusterlab.replay.steps import RecordedStep

LOOKAHEAD_EVENTS = 400
"""How many events to search for the outputs of a step."""
WINDOW = 5_000
"""The most events to search for messages that went missing."""
RECENT_EVENTS = 500
"""How far back every step is searched for a change. Before that, checkpoints are compared first."""


class Undetermined(Exception):  # noqa: N818 - it is an answer, and not an error
    """The run doesn't tell. The message says why not."""


class StepHistory:
    """The steps of one run."""

    def __init__(self, trace: Trace, checkpoints: Checkpoints | None = None) -> None:
        self.trace = trace
        self._checkpoints = checkpoints or Checkpoints(trace)
        self._stretch = lru_cache(maxsize=32)(lambda *given: list(self._rerun(*given)))
        self._first = lru_cache(maxsize=512)(lambda *given: next(self._rerun(*given), None))
        self._found: list[AnyEvent] = []
        self._roles: dict[NodeId | None, object] = {}
        self._searched = 0
        self.old_roles: dict[tuple[NodeId, int], bool] = {}
        """Whether a node's role is outdated at an event, for those that have been asked about."""

    def preparing(self, seq: int, period_s: float) -> Iterator[float]:
        """Rerun the steps before an event, and yield the share that is done after each period."""
        end = min(seq, len(self.trace))
        while self._checkpoints.count < end:
            self._checkpoints.follow(end, period_s)
            if self._checkpoints.count < end:
                yield self._checkpoints.count / end

    def _rerun(self, node: NodeId, start: Reconstruction, end: int) -> Iterator[RecordedStep]:
        return starmap(step_at, start.alone(node, end))

    def steps_near(self, node: NodeId, seq: int) -> list[RecordedStep]:
        """Return a node's steps between the two checkpoints around an event."""
        start, end = self._checkpoints.around(seq)
        return self._stretch(node, start, min(end, len(self.trace)))

    def back_from(self, seq: int) -> Iterator[AnyEvent]:
        """Yield the event `seq` and all earlier ones, newest first."""
        events = self.trace.events
        return (events[at] for at in range(seq, -1, -1))

    def between(self, start: int, end: int) -> Iterator[AnyEvent]:
        """Yield the latest events after `start` and up to `end`, newest first."""
        return takewhile(lambda event: event.seq > start, islice(self.back_from(end), WINDOW))

    def _landmarks(self, seq: int) -> list[AnyEvent]:
        """Return the faults, errors and changes of role up to an event, oldest first."""
        for event in self.trace.events[self._searched : seq + 1]:
            if event.kind == "state":
                role = event.data.get("role")
                if self._roles.get(event.node, ...) != role:
                    self._roles[event.node] = role
                    self._found.append(event)
            elif event.kind in FAULT_KINDS or event.kind == "error":
                self._found.append(event)
            self._searched += 1
        return [event for event in self._found if event.seq <= seq]

    def faults(self, seq: int) -> list[AnyEvent]:
        """Return the faults and errors up to an event, newest first."""
        return [event for event in self._landmarks(seq)[::-1] if event.kind != "state"]

    def restart(self, node: NodeId, seq: int, since: int = 0) -> AnyEvent | None:
        """Return a node's latest restart up to `seq`, if it came after `since`."""
        faults = (event for event in self.faults(seq) if event.seq > since)
        return next((e for e in faults if (e.node, e.kind) == (node, "restart")), None)

    def role_changes(self, seq: int) -> list[AnyEvent]:
        """Return the `state` events up to an event that report a new role, oldest first."""
        return [event for event in self._landmarks(seq) if event.kind == "state"]

    def status(self, node: NodeId | None, seq: int) -> Mapping[str, Any]:
        """Return what a node last reported about itself, up to an event."""
        state = self.latest(seq, node, "state")
        return state.data if state else {}

    def latest(self, seq: int, node: NodeId | None, *kinds: str) -> AnyEvent | None:
        """Return a node's latest event of these kinds, up to `seq`."""
        return next((e for e in self.back_from(seq) if e.node == node and e.kind in kinds), None)

    def outputs(self, event: AnyEvent) -> list[AnyEvent]:
        """Return what the step that begins with this event did."""
        following = self.trace.events[event.seq + 1 : event.seq + LOOKAHEAD_EVENTS]
        return [e for e in following if e.cause == event.seq and e.kind in (*OUTPUTS, "kill")]

    def step_of(self, event: AnyEvent) -> RecordedStep:
        """Return the step that an event begins or belongs to."""
        if event.kind in OUTPUTS and event.cause is not None:
            event = self.trace[event.cause]
        for recorded in self.steps_near(event.node or "", event.seq):
            if recorded.event.seq == event.seq:
                return recorded
        raise self._not_repeatable(event.node)

    def node_at(self, node: NodeId, seq: int) -> Node:
        """Return a node as its latest step up to `seq` left it."""
        event = self.latest(seq, node, *STEPS, "restart")
        if event is None:
            raise Undetermined(f"{node} hasn't started yet.")
        return self.step_of(event).after

    def servers_at(self, seq: int) -> dict[NodeId, Node]:
        """Return the servers whose state is known at an event. A crashed one has its last state."""
        servers = {}
        for name in self.trace.meta.get("servers", ()):
            with suppress(Undetermined):
                servers[name] = self.node_at(name, seq)
        return servers

    def last_change(self, node: NodeId, aspect: Aspect, seq: int) -> RecordedStep | None:
        """Return a step in which an aspect got the value that it has at `seq`.

        It is the latest such step, unless the value left and came back between two old checkpoints.
        """
        now, at = read(aspect, self.node_at(node, seq)), seq
        while at >= 0:
            start, end = self._checkpoints.around(at)
            first = self._first(node, start, min(end, len(self.trace)))
            if first and (seq - at < RECENT_EVENTS or read(aspect, first.before) != now):
                for recorded in reversed(self.steps_near(node, at)):
                    if recorded.event.seq <= seq and read(aspect, recorded.before) != now:
                        return recorded
            at = start.count - 1
        return None

    def verified(self, recorded: RecordedStep) -> RecordedStep:
        """Return a step with its outputs, if running it again gives what the trace recorded."""
        recorded.outputs = self.outputs(recorded.event)
        if recorded.has_output("error"):  # which may be an endless loop
            return recorded
        with suppress(NodeError):
            if _matches(recorded.run(), recorded):
                return recorded
        raise self._not_repeatable(recorded.node)

    def _not_repeatable(self, node: NodeId | None) -> Undetermined:
        if all(known.id != node for known in self.trace.nodes):
            return Undetermined(
                f"This run doesn't include the code of {node}. For a trace from a file, pass the "
                "nodes too, as in show(trace, nodes)."
            )
        return Undetermined(
            f"Rerunning {node}'s code doesn't give what was recorded. It may have been edited, or "
            "may use a clock, a random number, a global variable or the order of a set."
        )


def step_at(event: AnyEvent, before: Node, tracker: NodeTracker) -> RecordedStep:
    """Return the step that a reconstruction has just taken."""
    recorded = RecordedStep(event.seq, event, before, tracker.node or before)
    recorded.now_ms, recorded.jumped_ms = clock_at(event, tracker.clock), tracker.jumped_ms
    recorded.choices = tracker.choices
    return recorded


def _matches(result: Step, recorded: RecordedStep) -> bool:
    effects = [effect for effect in result.effects if not isinstance(effect, CancelTimer)]
    events = [e for e in recorded.outputs if e.kind not in ("state", "cancel_timer", "kill")]
    pairs = zip(effects, events, strict=False)  # a node may crash before its last effects
    return len(effects) >= len(events) and all(
        effect_matches(effect, event, timed=False) for effect, event in pairs
    )
