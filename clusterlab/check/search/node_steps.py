"""Assigns IDs to the states of individual nodes, and caches the result of each step.

A single node has far fewer states than the cluster. Each local state therefore gets an integer ID,
and the outcome of each event in that state is computed only once. In the models that we measured,
this reduces the number of handler calls about a thousandfold.
"""

from collections.abc import Callable, Hashable, Iterator, Sequence
from functools import partial
from typing import Any, NamedTuple, TypeAlias

from clusterlab.check.global_state import Envelope, NodeView, NoteTaker
from clusterlab.check.properties import Property, call, changed, said
from clusterlab.check.replica_notes import has_replica_state, notes_between, replica_of
from clusterlab.check.search.moves import Move
from clusterlab.core.errors import HandlerRaised, NodeError, ScenarioError
from clusterlab.core.history import RETURNING_NOTE, Invoke, Invoked, Returned
from clusterlab.core.node import (
    WORLD,
    CancelTimer,
    Deliver,
    Effect,
    Event,
    Fire,
    Node,
    NodeId,
    Note,
    Save,
    Send,
    SetTimer,
    Start,
    Timer,
    restart,
    step,
)
from clusterlab.core.result import Violation
from clusterlab.core.values import freeze
from clusterlab.replay.choices import ScriptEnv, each_choice_sequence


class Clock(NamedTuple):
    """A model's bounded clock: the maximum number of ticks, and the length of a tick in ms."""

    ticks: int | None = None
    tick_ms: int = 0


class Local(NamedTuple):
    """A node's local state, including its timers. A crashed node has only its durable state."""

    node: Node
    timers: frozenset[Timer]
    up: bool
    clock: int

    def key(self) -> Hashable:
        """Return a hashable key that uniquely identifies this state."""
        return (self.node.frozen_key(), self.timers, self.up, self.clock)


NoteKey: TypeAlias = "tuple[NodeId, str, Any]"


class Outcome(NamedTuple):
    """The result of an event: the node's new state, its outgoing messages and its notes."""

    local: int
    """The ID of the node's new state, or -1 if the handler failed (see `wrong`)."""
    sends: tuple[tuple[int, int], ...]
    """The messages sent, in order, as (receiver index, message ID)."""
    notes: tuple[NoteKey, ...]
    move: Move
    wrong: Violation | None = None
    """The violation that this step causes, if any."""


HANDLERS = "every handler succeeds"
"""The name of the implicit property that is violated when a handler raises an exception."""


class CheckerEnv(ScriptEnv):
    """An environment that reads the time from the model's bounded clock, if there is a clock."""

    __slots__ = ("clock", "who")

    def __init__(self, who: NodeId, clock: Clock, now_ms: int, script: Sequence[int]) -> None:
        super().__init__(now_ms, script)
        self.clock = clock
        self.who = who

    @property
    def now_ms(self) -> int:
        """The time on the bounded clock. Raises ScenarioError if the model has no clock."""
        if self.clock.ticks is None:
            raise ScenarioError(
                f"{self.who} reads now_ms, but this model has no clock, because an unbounded "
                "clock would create infinitely many states. Add a bounded clock, such as "
                "ticks=4, tick_ms=50."
            )
        return self._now_ms


Trigger: TypeAlias = "int | Timer | None"
"""The cause of a step: a message ID, a timer, or None for startup."""


class StepTable:
    """Tables of every node's local states, all messages, and the cached outcomes of each step."""

    def __init__(
        self,
        nodes: Sequence[Node],
        *,
        clock: Clock,
        bound: Callable[[NodeView], bool] | None,
        properties: Sequence[Property] = (),
    ) -> None:
        self.ids: tuple[NodeId, ...] = tuple(node.id for node in nodes)
        self.index = {name: i for i, name in enumerate(self.ids)}
        self.bare = tuple(nodes)
        self.clock = clock
        self.bound = bound
        self.step_properties = [prop for prop in properties if prop.kind == "step"]
        self.hears_notes = any(prop.ghost is not None or prop.needs for prop in properties)
        self.states: list[list[Local]] = [[] for _ in nodes]
        self.ordered_timers: list[list[tuple[Timer, ...]]] = [[] for _ in nodes]
        self.letters: list[Envelope] = []
        self.handler_calls = 0
        self.cut_by_bound = 0
        self._ids: list[dict[Hashable, int]] = [{} for _ in nodes]
        self._letter_ids: dict[Envelope, int] = {}
        self._steps: list[dict[Any, tuple[Outcome, ...]]] = [{} for _ in nodes]

    # --- interning ---

    def intern(self, i: int, local: Local) -> int:
        """Return the ID of a local state of node `i`. A new state is assigned a new ID."""
        key = local.key()
        known = self._ids[i].get(key)
        if known is None:
            known = self._ids[i][key] = len(self.states[i])
            self.states[i].append(local)
            ordered = sorted(local.timers, key=lambda t: (type(t).__name__, repr(t)))
            self.ordered_timers[i].append(tuple(ordered))
        return known

    def letter(self, envelope: Envelope) -> int:
        """Return the ID of a message. A new message is assigned a new ID."""
        known = self._letter_ids.get(envelope)
        if known is None:
            known = self._letter_ids[envelope] = len(self.letters)
            self.letters.append(envelope)
        return known

    def unborn(self, i: int) -> int:
        """The state of node `i` before it starts."""
        return self.intern(i, Local(self.bare[i].copy(), frozenset(), False, 0))

    def killed(self, i: int, lid: int) -> int:
        """Return the node's state after it crashes between two steps."""
        local = self.states[i][lid]
        return self.intern(i, _dead(restart(local.node), local))

    def ticked(self, i: int, lid: int) -> int:
        """The state of a node after one tick of the clock."""
        local = self.states[i][lid]
        return self.intern(i, local._replace(clock=local.clock + 1))

    def count(self) -> int:
        """Return the total number of local states across all nodes."""
        return sum(map(len, self.states))

    def taken(self) -> list[tuple[Node, Event]]:
        """Return every step that was computed, as (node before the step, event)."""
        return [
            (self.states[i][key[0]].node, self.event(key[1]))
            for i, known in enumerate(self._steps)
            for key in known
            if len(key) == 2  # mid-step crashes repeat the same steps
        ]

    def notes(self) -> Iterator[NoteKey]:
        """Yield the notes of every computed step. Notes are kept only if a property uses them."""
        for known in self._steps:
            for outcomes in known.values():
                for outcome in outcomes:
                    yield from outcome.notes

    # --- steps ---

    def reborn(self, i: int, lid: int, disk: str) -> tuple[int, tuple[Outcome, ...]]:
        """Restart a crashed node. Return its state before `on_start`, and the outcomes."""
        local = self.states[i][lid]
        if disk == "lose":
            lid = self.intern(i, local._replace(node=restart(local.node, {})))
        return lid, self.steps(i, lid, None)

    def steps(self, i: int, lid: int, trigger: Trigger) -> tuple[Outcome, ...]:
        """The outcomes of `trigger` in this state, one for each combination of choices."""
        key = (lid, trigger)
        known = self._steps[i].get(key)
        if known is None:
            known = self._steps[i][key] = self._compute(i, lid, trigger)
        return known

    def deaths(self, i: int, lid: int, trigger: Trigger) -> tuple[Outcome, ...]:
        """Return the outcomes of crashing partway through the step, after each effect."""
        key = (lid, trigger, "dies")
        known = self._steps[i].get(key)
        if known is None:
            known = self._steps[i][key] = self._compute_deaths(i, lid, trigger)
        return known

    def event(self, trigger: Trigger) -> Event:
        """Convert a trigger to an event."""
        if trigger is None:
            return Start()
        if isinstance(trigger, int):
            src, _, msg = self.letters[trigger]
            return Deliver(src, msg)
        return Fire(trigger)

    def move(self, i: int, trigger: Trigger) -> Move:
        """Convert a trigger to a move."""
        name = self.ids[i]
        if trigger is None:
            return Move("start", name)
        if isinstance(trigger, int):
            src, _, msg = self.letters[trigger]
            if src == WORLD:
                operation = msg.operation if isinstance(msg, Invoke) else msg
                return Move("invoke", name, src, operation)
            return Move("deliver", name, src, msg)
        return Move("fire", name, None, trigger)

    def runs(self, i: int, lid: int, trigger: Trigger) -> Iterator[tuple[tuple[int, ...], Any]]:
        """Run a step with every combination of choices.

        Each combination is paired with the resulting Step or NodeError.
        """
        local = self.states[i][lid]
        event = self.event(trigger)
        now = local.clock * self.clock.tick_ms

        def run(env: CheckerEnv) -> Any:
            self.handler_calls += 1
            try:
                return step(local.node, event, env)
            except NodeError as error:
                cause = error.__cause__
                if isinstance(error, HandlerRaised) and isinstance(cause, ScenarioError):
                    raise cause from None  # the error is in the model, not in the node
                return error

        return each_choice_sequence(partial(CheckerEnv, self.ids[i], self.clock, now), run)

    def _compute(self, i: int, lid: int, trigger: Trigger) -> tuple[Outcome, ...]:
        local = self.states[i][lid]
        base = self.move(i, trigger)
        outcomes = []
        for choices, result in self.runs(i, lid, trigger):
            move = base._replace(choices=choices)
            if isinstance(result, NodeError):
                outcomes.append(Outcome(-1, (), (), move, Violation(HANDLERS, str(result))))
                continue
            node, effects = result
            if self.bound is not None and not self._within(node):
                self.cut_by_bound += 1
                continue
            timers = set(local.timers)
            if isinstance(trigger, Timer):
                timers.discard(trigger)
            for effect in effects:
                if isinstance(effect, SetTimer):
                    timers.add(effect.timer)
                elif isinstance(effect, CancelTimer):
                    timers.discard(effect.timer)
            try:
                sends, notes = self._leaving(i, effects)
            except NodeError as error:
                outcomes.append(Outcome(-1, (), (), move, Violation(HANDLERS, str(error))))
                continue
            if has_replica_state(node):
                before = replica_of(local.node) if local.up else None
                after = replica_of(node, before)
                notes += tuple((node.id, *note) for note in notes_between(before, after))
            new = self.intern(i, Local(node, frozenset(timers), True, local.clock))
            wrong = self._judge(local.node, node, birth=trigger is None)
            outcomes.append(Outcome(new, sends, notes, move, wrong))
        return tuple(outcomes)

    def _compute_deaths(self, i: int, lid: int, trigger: Trigger) -> tuple[Outcome, ...]:
        local = self.states[i][lid]
        base = self.move(i, trigger)
        outcomes: dict[Any, Outcome] = {}
        for choices, result in self.runs(i, lid, trigger):
            if isinstance(result, NodeError) or (self.bound and not self._within(result.node)):
                continue  # already handled by the same step without a crash
            for count in range(len(result.effects)):
                effects = result.effects[:count]
                saved = bool(effects) and isinstance(effects[0], Save)
                dead = restart(local.node, result.node.saved() if saved else local.node.saved())
                sends, notes = self._leaving(i, effects)
                new = self.intern(i, _dead(dead, local))
                # A crash cancels all timers, so prefixes that differ only in timers are equivalent.
                key = (new, sends, freeze(notes))
                if key not in outcomes:
                    move = base._replace(choices=choices, effects=count)
                    wrong = self._judge(local.node, dead, death=True)
                    outcomes[key] = Outcome(new, sends, notes, move, wrong)
        return tuple(outcomes.values())

    def _leaving(
        self, i: int, effects: Sequence[Effect]
    ) -> tuple[tuple[tuple[int, int], ...], tuple[NoteKey, ...]]:
        name = self.ids[i]
        sends: list[tuple[int, int]] = []
        notes: list[NoteKey] = []
        for effect in effects:
            if isinstance(effect, Note):
                notes.append((name, effect.name, effect.data))
            elif isinstance(effect, Send) and effect.dst == WORLD:
                msg = effect.msg
                if isinstance(msg, Invoked):
                    notes.append((name, "invoke", msg.operation))
                elif isinstance(msg, Returned):
                    if msg.operation is not None:
                        notes.append((name, RETURNING_NOTE, msg.operation))
                    notes.append((name, "return", (msg.outcome, msg.value)))
            elif isinstance(effect, Send):
                if effect.dst not in self.index:
                    raise NodeError(
                        f"{self.bare[i]} sends {effect.msg!r} to {effect.dst!r}, but there is no "
                        f"such node. Send to one of {', '.join(self.ids)}."
                    )
                letter = self.letter(Envelope(name, effect.dst, effect.msg))
                sends.append((self.index[effect.dst], letter))
        return tuple(sends), tuple(notes) if self.hears_notes else ()

    def died(self, i: int, lid: int) -> Violation | None:
        """Return the step property violated by a crash between steps, with its explanation."""
        node = self.states[i][lid].node
        return self._judge(node, restart(node), death=True)

    def _judge(
        self, before: Node, after: Node, *, birth: bool = False, death: bool = False
    ) -> Violation | None:
        """Return the first step property that this change violates, with its explanation."""
        for prop in self.step_properties:
            if (birth or death) and not prop.across_crashes:
                continue
            views = NodeView(before), NodeView(after)
            answer = call(prop.name, prop.predicate, *views)
            if not said(prop.name, answer):
                if isinstance(answer, str):
                    return Violation(prop.name, answer)
                if prop.explain is not None:
                    return Violation(prop.name, prop.explain(*views))
                return Violation(prop.name, _difference(before, after, prop))
        return None

    def _within(self, node: Node) -> bool:
        assert self.bound is not None
        answer = call("`constraint`", self.bound, NodeView(node))
        if not isinstance(answer, bool):
            raise ScenarioError(
                f"`constraint` returned {answer!r} for {node}, but it must return True or False."
            )
        return answer


def _dead(node: Node, before: Local) -> Local:
    return Local(node, frozenset(), False, before.clock)


def _difference(before: Node, after: Node, broken: Property) -> str:
    taken: dict[tuple[NodeId, str], Any] = {}
    broken.predicate(NoteTaker(before, taken), NoteTaker(after, taken))
    return changed(after.id, before.state(), after.state(), {name for _, name in taken})
