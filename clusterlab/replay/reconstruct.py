"""Reconstruct each node's state at every point of a trace, even while the trace is growing.

`replay` verifies a complete trace against the code. `Reconstruction` trusts the trace instead, and
passes each recorded input through `step` once, so it costs about as much as the original run.

A reconstructed node can diverge from the original, for example if its class has changed. The trace
records every disk write, so a divergence is detected at the node's next write. From then on, only
that node's durable fields are reported.
"""

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from copy import copy
from dataclasses import dataclass, field
from functools import partial
from typing import Any, NamedTuple, Protocol

from clusterlab._runtime.debugging import unobserved
from clusterlab.core.errors import NodeError
from clusterlab.core.faults import FAULT_CLASSES
from clusterlab.core.node import (
    Deliver,
    Event,
    Fire,
    Node,
    NodeId,
    Save,
    Start,
    Step,
    apply_save,
    restart,
    step,
)
from clusterlab.core.trace import Choices, Trace
from clusterlab.core.trace_events import AnyEvent, SaveEvent
from clusterlab.core.values import Splice
from clusterlab.replay.agreement import STEPS, saves_match
from clusterlab.replay.choices import ScriptEnv, clock_at
from clusterlab.replay.in_place import InPlaceSteps
from clusterlab.replay.old_choices import infer_choices
from clusterlab.replay.recorded_host import RecordedHost


class NodeState(NamedTuple):
    """The known state of a node after an event."""

    seq: int
    """The event's sequence number."""
    node: NodeId
    fields: Mapping[str, Any]
    """The node's fields.

    If the node has crashed or can't be reconstructed, this holds only the contents of its disk.
    """
    marks: Mapping[str, Mapping[str, int]]
    dead: bool
    whole: bool
    """Whether `fields` includes the volatile fields."""


@dataclass
class NodeTracker(RecordedHost):
    """A node with its disk and clock. `node` is None if only its disk writes are known."""

    node: Node | None = None
    saves: dict[int, Mapping[str, Any]] = field(default_factory=dict)
    """Disk writes that the trace hasn't confirmed yet, keyed by the step's sequence number."""
    diverged: bool = False
    choices: tuple[int, ...] = ()
    """The index of the option that each call to `choose` returned in the latest step."""
    _in_place: InPlaceSteps = field(default_factory=InPlaceSteps, init=False, compare=False)

    @property
    def changes_in_place(self) -> bool:
        """Whether later steps may modify `node`, instead of replacing it."""
        return self.node is not None and self._in_place.owns(self.node)

    def _copy(self) -> NodeTracker:
        """Return an independent copy. The values on a disk are replaced, but never modified."""
        new = copy(self)
        new.disk, new.flushed, new.saves = dict(self.disk), copy(self.flushed), dict(self.saves)
        new._in_place = InPlaceSteps()
        if self.node is not None and self.changes_in_place:
            new.node = self.node.copy()
        return new

    def known_state(self, seq: int, name: NodeId) -> NodeState:
        """Return the known state of the node after event `seq`."""
        if self.node is None or self.is_crashed or self.diverged:
            return NodeState(seq, name, dict(self.disk), {}, self.is_crashed, whole=False)
        node = self.node.copy() if self.changes_in_place else self.node
        fields = {field: vars(node)[field] for field in node._durable + node._volatile}
        return NodeState(seq, name, fields, node.marks(), dead=False, whole=True)


class Walk(Protocol):
    """A pass over a trace that reruns the nodes' steps, such as a `Reconstruction`."""

    @property
    def count(self) -> int:
        """The number of events processed so far."""

    def trackers(self, end: int) -> Iterator[tuple[AnyEvent, NodeTracker]]:
        """Process the events before `end`, and yield those that may have changed their node."""


class Reconstruction:
    """Reconstructs the state of every node along a trace.

    Args:
        trace: A trace from any engine. It may still be growing.
        nodes: The nodes in their initial state. Defaults to `trace.nodes`. For nodes that aren't
            included, only the durable fields are reported.
        only: Selects the nodes whose steps are executed. By default, all nodes are selected.
        in_place: Whether a step may modify a node that `trackers` has yielded. This is much faster
            for large nodes, but the caller must not keep such a node or any of its fields.
    """

    def __init__(
        self,
        trace: Trace,
        nodes: Iterable[Node] = (),
        only: Callable[[Node], bool] = lambda _: True,
        *,
        in_place: bool = False,
    ) -> None:
        self.trace = trace
        self.count = 0
        """The number of events processed so far."""
        self._given = tuple(nodes)
        self._inferred: dict[NodeId | None, Choices] = {}
        """If the trace lacks its choices, those of each node that has made one. Copies share it."""
        self._only = only
        self._in_place = in_place
        self._trackers: dict[NodeId, NodeTracker] = {}
        self._reported: dict[NodeId, None] = {}
        """The nodes that have been yielded, in the order of their first appearance."""

    def copy(self, trace: Trace | None = None) -> Reconstruction:
        """Return a reconstruction that continues independently from the same event.

        It may continue on another `trace`, which must have the same events so far, and the same
        next event, because a step looks one event ahead.
        """
        new = copy(self)
        new.trace = self.trace if trace is None else trace
        new._trackers = {name: tracker._copy() for name, tracker in self._trackers.items()}
        new._reported = dict(self._reported)
        return new

    def recap(self) -> Iterator[NodeState]:
        """Yield the current state of each node that has been yielded before.

        If only a node's disk is known, its last complete state comes first.
        """
        for name in self._reported:
            node = self._trackers[name].node
            state = self._trackers[name].known_state(self.count - 1, name)
            if node is not None and not state.whole:
                yield state._replace(fields=node.state(), marks=node.marks(), whole=True)
            yield state

    def until(self, end: int) -> Iterator[NodeState]:
        """Process the events before `end`, and yield each updated node state."""
        for event, tracker in self.trackers(end):
            yield tracker.known_state(event.seq, event.node or "")

    def trackers(self, end: int) -> Iterator[tuple[AnyEvent, NodeTracker]]:
        """Like `until`, but yield each event together with the affected node's `NodeTracker`."""
        events = self.trace.events
        for seq in range(self.count, min(end, len(events))):
            event = events[seq]
            self.count += 1
            if event.node is not None:
                if event.node not in self._trackers:
                    self._trackers[event.node] = self._new_tracker(event.node)
                tracker = self._trackers[event.node]
                if self._apply_event(event, tracker):
                    self._reported[event.node] = None
                    yield event, tracker

    def _new_tracker(self, name: NodeId) -> NodeTracker:
        node = next((node for node in self._given or self.trace.nodes if node.id == name), None)
        if node is None:
            return NodeTracker()
        return NodeTracker(node.saved(), node=node.copy() if self._only(node) else None)

    def alone(self, name: NodeId, end: int) -> Iterator[tuple[AnyEvent, Node, NodeTracker]]:
        """Yield one node's steps and restarts up to `end`, with the node as it was before each.

        This reconstruction stays where it is, and the nodes that are yielded never change.
        """
        walk = copy(self)
        walk._in_place = False
        known = self._trackers.get(name)
        tracker = self._new_tracker(name) if known is None else known._copy()
        for event in self.trace.events[self.count : end]:
            before = tracker.node
            if event.node != name or before is None:
                continue
            if walk._apply_event(event, tracker) and event.kind in (*STEPS, "restart"):
                yield event, before, tracker

    def _apply_event(self, event: AnyEvent, tracker: NodeTracker) -> bool:
        """Apply an event to its node, and return whether the node's state may have changed."""
        if event.kind in STEPS:
            return self._step(event, tracker)
        if event.kind == "save":
            return self._save(event, tracker)
        if event.kind != "error" and event.kind not in FAULT_CLASSES:
            return False
        disk_before = dict(tracker.disk)
        tracker.apply(event)
        if event.kind in ("kill", "error"):
            tracker.saves.clear()
        elif event.kind != "restart":
            return any(tracker.disk.get(name) is not value for name, value in disk_before.items())
        elif tracker.node is not None:
            tracker.node, tracker.diverged = restart(tracker.node, tracker.disk), False
            tracker.disk = tracker.node.saved()
        return True

    def _save(self, event: SaveEvent, tracker: NodeTracker) -> bool:
        """Apply a recorded disk write. Return True if only the node's durable state is known."""
        values = event.data["values"]
        for name, value in values.items():
            if type(value) is Splice:
                tracker.disk.setdefault(name, ())  # assume that an unknown node's tuple began empty
        apply_save(tracker.disk, Save(values))
        expected = tracker.saves.pop(event.cause or 0, None)
        if expected is None or not saves_match(expected, values, None):
            tracker.diverged = True
        return tracker.node is None or tracker.diverged

    @unobserved()
    def _step(self, event: AnyEvent, tracker: NodeTracker) -> bool:
        if tracker.node is None or tracker.is_crashed or tracker.diverged:
            return False
        choices = self._inferred.get(event.node, self.trace.choices) or {}
        tracker.choices = tuple(choices.get(event.seq, ()))
        after = self.trace.events[event.seq + 1 : event.seq + 2]
        if after and after[0].kind == "error" and after[0].cause == event.seq:
            return True  # The step failed. It may have been aborted in an infinite loop.
        new_env = partial(
            ScriptEnv, clock_at(event, tracker.clock), tracker.choices, tracker.jumped_ms
        )
        env, result = new_env(), None
        if self._in_place:
            saved = after[0].data["values"] if after and after[0].kind == "save" else {}
            result = tracker._in_place.try_step(
                tracker.node, _input_of(event), env, saved, tracker.disk
            )
        if result is None:
            tracker.node, env = tracker._in_place.undo(tracker.node), new_env()
            result = _run(tracker.node, event, env)
        if env.options and self.trace.choices is None and event.node not in self._inferred:
            tracker.node = tracker._in_place.undo(tracker.node)
            initial = next(n for n in self._given or self.trace.nodes if n.id == event.node)
            self._inferred[event.node] = infer_choices(self.trace, initial)
            return self._step(event, tracker)
        tracker.node = result.node
        for effect in result.effects:
            if isinstance(effect, Save):
                tracker.saves[event.seq] = effect.values
        return True


def states_around_events(
    trace: Trace, nodes: Sequence[Node], start: int = 0
) -> dict[int, tuple[Node, Node]]:
    """Return the node's state before and after each of its events from `start` on, keyed by seq.

    A restart event includes the `on_start` step that follows it. The trace must be replayable.
    """
    started = {event.node for event in trace.of("start")}  # an error may end the run before that
    nodes = [node for node in nodes if node.id in started]
    current, states = {node.id: node for node in nodes}, dict[int, tuple[Node, Node]]()
    walk = Reconstruction(trace, nodes, in_place=True)
    for event, tracker in walk.trackers(start if nodes else 0):
        if tracker.node is not None and event.node is not None:
            current[event.node] = tracker.node
    walk._in_place = False
    for event, tracker in walk.trackers(len(trace) if nodes else 0):
        if tracker.node is not None and event.node is not None:
            before, current[event.node] = current[event.node], tracker.node
            states[event.seq] = before, tracker.node
            if event.kind == "start" and event.cause in states:
                states[event.cause] = states[event.cause][0], tracker.node
    return states


def _input_of(event: AnyEvent) -> Event:
    """Return the event that the handler of a recorded step receives."""
    if event.kind == "deliver":
        return Deliver(event.data["src"], event.data["msg"])
    return Fire(event.data["timer"]) if event.kind == "fire" else Start()


def _run(node: Node, event: AnyEvent, env: ScriptEnv) -> Step:
    """Run one recorded step. If the step fails, the node is unchanged."""
    try:
        return step(node, _input_of(event), env)
    except NodeError:
        return Step(node, ())
