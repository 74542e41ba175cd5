"""The facts about a stalled run: which node is stuck, since when, and what became of its timers.

The other `stall_` modules choose steps, states and code from these facts, and put them into words.
"""

from collections import Counter, defaultdict
from collections.abc import Callable, Hashable, Iterable, Sequence
from functools import cached_property
from typing import Any, NamedTuple

from clusterlab.core.node import WORLD, Node, NodeId
from clusterlab.core.trace import FAULT_KINDS, Trace
from clusterlab.core.trace_events import AnyEvent
from clusterlab.replay.changes import fields_of
from clusterlab.replay.steps import RecordedStep, recorded_steps
from clusterlab.replay.story import nodes_named_in

WINDOW_MS = 1_000.0
"""How much of the end of the run to search for repeating messages."""
STUCK_STEPS = 1_000
"""How many steps to examine after the last sign of progress."""
STEPS_MAX = 30_000
"""A run with more steps than this is a flood of messages or timers."""
FEW_FAULTS = 3
"""If the turn is unknown, a story tells all losses and crashes, up to this many."""
BEFORE_THE_RUN = -1.0
ELSEWHERE = 3
"""The distance of a step that doesn't concern the stuck node."""


class Obstacle(NamedTuple):
    """What keeps a liveness property from holding, as far as its predicate shows."""

    stuck: Sequence[NodeId] | None = None
    """The nodes that are known to be behind, or None if the explanation names them."""
    lapse: int | None = None
    """If the property held earlier and no node is behind, the event that made it false."""
    fields: Sequence[str] = ()
    """The fields that the property reads."""


class Cause(NamedTuple):
    """What a search has established about a stall, beyond its trace."""

    obstacle: Obstacle = Obstacle()
    turn_ms: float | None = None
    """The moment of the fault after which no future finished, or `BEFORE_THE_RUN`."""
    futures: int = 0
    """The number of futures that were tried from that moment."""
    missing: str = ""
    """The property's own explanation, without a run's remarks about faults and their nodes."""


class Stall:
    """A run that didn't make enough progress.

    Args:
        trace: The run. If a search has found a loop in it, `meta["loop_from"]` is the first event
            of the loop's last repetition. `meta["obstacle"]` may hold the fields of an `Obstacle`.
        nodes: All servers and clients in their initial state.
        end_ms: The time at which the run ended.
        explanation: What is still missing at the end.
        cause: What else is known.
    """

    def __init__(
        self,
        trace: Trace,
        nodes: Sequence[Node],
        end_ms: float,
        explanation: str = "",
        cause: Cause = Cause(),  # noqa: B008 - immutable
    ) -> None:
        self.whole_trace, self.cause = trace, cause
        stored = trace.meta.get("obstacle")
        self.obstacle = cause.obstacle if stored is None else Obstacle(**stored)
        self._explanation = cause.missing or explanation
        self.trace, self.end_ms = until_stuck(trace, end_ms)
        """The part of the run that is examined."""
        self.steps = steps = recorded_steps(self.trace, nodes)
        end_ms = self.end_ms
        self.last = {step.node: step for step in steps}
        replicas = {name: r for name, step in self.last.items() if (r := step.replicas[1])}
        self.has_logs = any(replica.log is not None for replica in replicas.values())
        self.clients = {step.node for step in steps if step.has_output("invoke")} - {*replicas}
        calls = [
            (s.node, e.kind) for s in steps for e in s.outputs if e.kind in ("invoke", "return")
        ]
        self.idle = {name for name, kind in dict(calls).items() if kind == "return"} & self.clients
        """The clients that aren't waiting for a result."""
        self.recent = [step for step in steps if step.event.at_ms >= end_ms - WINDOW_MS]
        end = max((at for at, step in enumerate(steps) if step.has_output("return")), default=0)
        self._healthy = Counter(map(behavior, steps[:end]))
        self._recent_counts = Counter(map(behavior, self.recent))
        self.timers: dict[NodeId, set[Any]] = defaultdict(set)
        self.lost: dict[NodeId, set[type]] = defaultdict(set)
        """The classes of the timers that each node lost in a crash, and never set again."""
        self.stopped: dict[NodeId, RecordedStep] = {}
        """For each node, the last step before which it had a timer."""
        self.fired: dict[tuple[NodeId, type], RecordedStep] = {}
        """The last step in which each class of timer fired at a node, unless it was set again."""
        self.on_demand: set[type] = set()
        """The classes of the timers that a message or another timer has set."""
        for step in steps:
            self._follow_timers(step)
        self.restarts = {step.node: step for step in steps if step.event.kind == "restart"}

    def _follow_timers(self, step: RecordedStep) -> None:
        pending = self.timers[step.node]
        if pending or step.event.kind == "restart":
            self.stopped[step.node] = step
        fired = type(step.event.data["timer"]) if step.event.kind == "fire" else None
        if fired:
            self.fired[step.node, fired] = step
        for event in (step.event, *step.outputs):
            if event.kind == "set_timer":
                kind = type(event.data["timer"])
                pending.add(event.data["timer"])
                self.lost[step.node].discard(kind)
                self.fired.pop((step.node, kind), None)
                if step.event.kind in ("deliver", "fire") and kind is not fired:
                    self.on_demand.add(kind)
            elif event.kind in ("fire", "cancel_timer"):
                pending.discard(event.data["timer"])
        if step.crashes:
            self.lost[step.node].update(map(type, pending))
            pending.clear()

    # --- Who is stuck, and since when ---

    @cached_property
    def _last_moment(self) -> list[AnyEvent]:
        """The crashes and losses after which no future finished."""
        losses = [event for event in self.trace.of("drop") if event.at_ms == self.cause.turn_ms]
        steps = [step for step in self.steps if step.event.at_ms == self.cause.turn_ms]
        return [*(step.event for step in steps if step.crashes), *losses]

    @cached_property
    def stuck(self) -> NodeId | None:
        """The node that the story is about, or None if the whole cluster is stuck."""
        running = [name for name, step in self.last.items() if not step.crashes]
        named = [name for name in nodes_named_in(self._explanation, self.trace) if name in running]
        if (stuck := self.obstacle.stuck) is None:
            kind = type(self.last[named[0]].after) if named else None
            peers = {name for name in running if type(self.last[name].after) is kind}
            is_about_all = len(peers) > 1 and peers <= {*named} - self.clients
            return named[0] if named and not is_about_all else None
        hit = {name for event in self._last_moment for name in _ends_of(event)}
        order = [*named, *stuck]
        return min(stuck, key=lambda name: (name not in hit, order.index(name)), default=None)

    @cached_property
    def lapse(self) -> RecordedStep | None:
        """The step that made the property false, if it held earlier and no node is stuck."""
        return next((step for step in self.steps if step.event.seq == self.obstacle.lapse), None)

    @cached_property
    def turn(self) -> AnyEvent | None:
        """The loss or the crash after which the run could no longer finish, if that is known."""
        return min(
            self._last_moment, key=lambda event: self.stuck not in _ends_of(event), default=None
        )

    @cached_property
    def turning_step(self) -> RecordedStep | None:
        """The step of the turn. For a loss, it is the step that sent the message."""
        if (turn := self.turn) is None:
            return None
        if turn.kind != "drop":
            return next(step for step in self.steps if step.event.seq == turn.seq)
        sent = turn.cause
        while sent is not None and self.trace[sent].kind == "duplicate":
            sent = self.trace[sent].cause
        return next((s for s in self.steps if any(e.seq == sent for e in s.outputs)), None)

    @property
    def few_faults(self) -> list[AnyEvent]:
        """The losses, crashes and restarts, if there are so few that a story can have them all."""
        lost = [event for event in self.trace.of("drop") if event.data["why"] != "dead"]
        steps = (s.event for s in self.steps if s.crashes or s.event.kind == "restart")
        faults = [*lost, *steps]
        return faults if self.cause.turn_ms is None and len(faults) <= FEW_FAULTS else []

    @property
    def turns_at_crash(self) -> bool:
        """Whether the turn is a crash."""
        return self.turn is not None and self.turn.kind != "drop"

    @property
    def is_local(self) -> bool:
        """Whether one node is stuck. A client may be waiting because all servers are."""
        return self.stuck is not None and self.stuck not in self.clients

    @cached_property
    def partners(self) -> set[NodeId]:
        """The nodes that the stuck node has exchanged its last messages with, and may wait for."""
        if self.stuck is None:
            return set()
        sent = [step.node for step in self.steps if step.src == self.stuck]
        received = [step.src for step in self.steps if step.node == self.stuck and step.src]
        turn = [step.node for step in [self.turning_step] if step is not None]
        return {*sent[-1:], *received[-1:], *turn} - {WORLD}

    @cached_property
    def wait_began(self) -> RecordedStep | None:
        """The stuck node's last change to a field that the property reads, or else to any field."""
        changes = [step for step in self.steps if step.node == self.stuck and step.changed]
        if fields := {*self.obstacle.fields}:
            changes = [step for step in changes if fields.intersection(step.changed)]
        return changes[-1] if changes else None

    @cached_property
    def is_deadlock(self) -> bool:
        """Whether nothing more can happen."""
        if self.trace is not self.whole_trace or any(self.timers.values()):
            return False
        ended = {event.cause for event in self.trace.of("deliver", "drop")}
        sends = (event for event in self.trace.of("send") if event.data["dst"] != WORLD)
        return "loop_from" not in self.trace.meta and all(event.seq in ended for event in sends)

    # --- Kinds of steps ---

    def concerns(self, step: RecordedStep) -> bool:
        """Whether a step is the stuck node's, handles a message of that node, or sends it one."""
        return self.distance(step) < ELSEWHERE

    def distance(self, step: RecordedStep) -> int:
        """Return 0 at the stuck node, 1 for its messages, 2 for sending it one, or `ELSEWHERE`."""
        ends = step.node, step.src, *(data["dst"] for data in step.sends)
        if self.stuck is None:
            return 0
        return min(ends.index(self.stuck), 2) if self.stuck in ends else ELSEWHERE

    def kind_of(self, step: RecordedStep) -> tuple[Any, ...]:
        """Like `behavior`, but tell the stuck node from the others."""
        return behavior(step), self.distance(step)

    def frequency(self, step: RecordedStep) -> int:
        """Count the steps that behave like this one at the end of the run."""
        return self._recent_counts[behavior(step)]

    def is_routine(self, step: RecordedStep) -> bool:
        """Whether such steps were just as common while operations were still finishing."""
        return self._healthy[behavior(step)] >= max(self.frequency(step), 1) / 2

    # --- Timers ---

    def expired_timers(self) -> list[tuple[type, RecordedStep]]:
        """Return the timers that fired and weren't set again, the unusual ones first."""
        expired = [
            (kind, step)
            for (name, kind), step in self.fired.items()
            if name not in self.idle and not self.last[name].crashes
            if kind not in map(type, self.timers[name])
        ]
        return sorted(expired, key=lambda pair: (self.may_be_done(*pair), pair[1].number))

    def may_be_done(self, kind: type, step: RecordedStep) -> bool:
        """A timer that is set on demand often fires once. A node without timers may be finished."""
        return kind in self.on_demand or not self.timers[step.node]


def first_of_each(
    steps: Iterable[RecordedStep], key: Callable[[RecordedStep], Hashable]
) -> list[RecordedStep]:
    """Keep only the first step with each key."""
    first: dict[Hashable, RecordedStep] = {}
    for step in steps:
        first.setdefault(key(step), step)
    return list(first.values())


def handler_of(step: RecordedStep) -> tuple[type, type]:
    """Identify the handler that a step runs, by the classes of its node and of its input."""
    trigger = step.event.data["timer"] if step.event.kind == "fire" else step.message
    return type(step.after), type(trigger)


def behavior(step: RecordedStep) -> tuple[Any, ...]:
    """Summarize a step by its input, the kinds of messages it sent and the fields it changed."""

    def kind(message: Any) -> tuple[Any, ...]:
        return type(message), *(v for v in fields_of(message).values() if isinstance(v, bool))

    sent = frozenset(kind(data["msg"]) for data in step.sends)
    trigger = step.event.data["timer"] if step.event.kind == "fire" else step.message
    return type(step.after), step.event.kind, kind(trigger), sent, tuple(step.changed)


def _ends_of(event: AnyEvent) -> tuple[NodeId | None, ...]:
    """Return an event's node, and the sender of its message."""
    if event.kind in ("deliver", "drop"):
        return event.node, event.data["src"]
    return (event.node,)


def until_stuck(trace: Trace, end_ms: float) -> tuple[Trace, float]:
    """Cut a long run short, well after its last fault and its last finished operation.

    A stalled cluster may repeat itself for thousands of steps, which take long to reconstruct.
    """
    if "loop_from" in trace.meta:
        return trace, end_ms
    steps = trace.of("deliver", "fire")
    if len(steps) > STEPS_MAX:
        return _until(trace, _during_flood(steps))
    progress = max((event.seq for event in trace.of("return", *FAULT_KINDS)), default=0)
    later = [event for event in steps if event.seq > progress]
    for event in later[STUCK_STEPS:]:
        if event.at_ms > trace[progress].at_ms + 2 * WINDOW_MS:
            return _until(trace, event)
    return trace, end_ms


def _during_flood(steps: Sequence[AnyEvent]) -> AnyEvent:
    """Return an early step at which events were already nearly as frequent as at the end."""
    final_ms = steps[-1].at_ms - steps[-STUCK_STEPS].at_ms
    ends = range(STUCK_STEPS, STEPS_MAX, 100)
    floods = (n for n in ends if steps[n].at_ms - steps[n - STUCK_STEPS].at_ms <= 2 * final_ms)
    return steps[next(floods, STEPS_MAX)]


def _until(trace: Trace, event: AnyEvent) -> tuple[Trace, float]:
    return trace.prefix(event.seq), event.at_ms
