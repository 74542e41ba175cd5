"""The state of a cluster between two moves, and the steps that change it.

Unlike a simulation, a `Position` is immutable and hashable, so undo is free and a search can visit
every position. As in the model checker, time stands still, and each step of a node is computed once
with `step` and then cached.
"""

from collections.abc import Callable, Collection, Hashable, Iterable, Mapping
from typing import Any, NamedTuple, TypeAlias

from clusterlab.check.global_state import Envelope, GlobalState, NodeView
from clusterlab.core.effects import CancelTimer, Deliver, Event, Fire, Send, SetTimer, Start
from clusterlab.core.history import Invoke, Invoked, Returned
from clusterlab.core.node import WORLD, Message, Node, NodeId, Timer, restart, step

History: TypeAlias = tuple[tuple[NodeId, str], ...]
"""The order in which clients started ("invoke") and finished ("return") their operations."""


class Damage(NamedTuple):
    """What an attack has achieved, and the nodes that show it."""

    sentence: str
    nodes: tuple[NodeId, ...]


Goal: TypeAlias = Callable[[GlobalState], Damage | None]


class NodeState:
    """A node with its pending timers. Equal states are the same object, so they compare quickly."""

    def __init__(
        self, node: Node, timers: frozenset[Timer], is_up: bool, known: dict[Hashable, NodeState]
    ) -> None:
        self.node, self.timers, self.is_up = node, timers, is_up
        self.view = NodeView(node)
        self._known = known
        self._steps: dict[Event, tuple[NodeState, tuple[Send, ...]]] = {}

    def after(self, event: Event) -> tuple[NodeState, tuple[Send, ...]]:
        """Return the state after an event, and the messages that the node sends."""
        if event not in self._steps:
            node, effects = step(self.node, event)
            timers = set(self.timers) - ({event.timer} if isinstance(event, Fire) else set())
            for effect in effects:
                if isinstance(effect, SetTimer):
                    timers.add(effect.timer)
                elif isinstance(effect, CancelTimer):
                    timers.discard(effect.timer)
            sends = tuple(effect for effect in effects if isinstance(effect, Send))
            self._steps[event] = self._unique(node, frozenset(timers), is_up=True), sends
        return self._steps[event]

    def crashed(self) -> NodeState:
        """Return the state after a crash, in which only the durable fields survive."""
        return self._unique(restart(self.node), frozenset(), is_up=False)

    def timer(self, kind: type[Timer]) -> Timer | None:
        """Return a pending timer of this class, if there is one."""
        return min((t for t in self.timers if isinstance(t, kind)), key=repr, default=None)

    def _unique(self, node: Node, timers: frozenset[Timer], *, is_up: bool) -> NodeState:
        key = (node.frozen_key(), timers, is_up)
        if key not in self._known:
            self._known[key] = NodeState(node, timers, is_up, self._known)
        return self._known[key]


class Position(NamedTuple):
    """Everything that determines how a game can go on."""

    states: tuple[NodeState, ...]
    messages: tuple[Envelope, ...] = ()
    """The messages in flight, sorted by link and then by age."""
    cut_off: frozenset[NodeId] = frozenset()
    """One side of the partition. It is empty if there is no partition."""
    traitors: frozenset[NodeId] = frozenset()
    history: History = ()
    spent: tuple[str, ...] = ()
    """A sorted list with one item for each use of a limited power."""
    damage: Damage | None = None

    @property
    def by_id(self) -> dict[NodeId, NodeState]:
        """The state of each node."""
        return {state.node.id: state for state in self.states}


class Passage(NamedTuple):
    """A message that has arrived or been lost. Each wave of messages causes the next one."""

    envelope: Envelope
    is_lost: bool
    wave: int


def can_reach(
    states: Mapping[NodeId, NodeState], cut_off: Collection[NodeId], src: NodeId, dst: NodeId
) -> bool:
    """Whether a message from `src` can arrive at `dst`."""
    return states[dst].is_up and (src in cut_off) == (dst in cut_off)


class Turn:
    """A position that is being changed, by a move or by a level's script.

    Nodes take no more steps once the goal has been reached, so that the damage stays visible.

    Args:
        position: The position to start from.
        goal: Checked after every step.
        holds: Whether a message waits for the player. `settle` delivers all other messages.
        keeps_blocked: Whether such a message also waits if its receiver is unreachable when it is
            sent. Otherwise it is lost.
    """

    def __init__(
        self,
        position: Position,
        goal: Goal = lambda _: None,
        holds: Callable[[Message], bool] = lambda _: False,
        *,
        keeps_blocked: bool = False,
    ) -> None:
        self.states = position.by_id
        self.messages = list(position.messages)
        self.cut_off, self.traitors = position.cut_off, position.traitors
        self.history, self.spent, self.damage = position.history, position.spent, position.damage
        self.passages: list[Passage] = []
        self._goal, self._holds, self._keeps_blocked = goal, holds, keeps_blocked
        self._wave = 0

    @classmethod
    def start(cls, nodes: Iterable[Node]) -> Turn:
        """Start a new cluster."""
        known: dict[Hashable, NodeState] = {}
        turn = cls(Position(tuple(NodeState(node, frozenset(), False, known) for node in nodes)))
        for name in turn.states:
            turn.restart(name)
        return turn

    def position(self) -> Position:
        """Return the current position."""
        return Position(
            tuple(self.states.values()),
            tuple(sorted(self.messages, key=lambda m: (m.src, m.dst))),
            self.cut_off,
            self.traitors,
            self.history,
            tuple(sorted(self.spent)),
            self.damage,
        )

    def global_state(self) -> GlobalState:
        """Return the honest nodes as a goal sees them. The ghost variable is the `History`."""
        honest = {name: s for name, s in self.states.items() if name not in self.traitors}
        up = frozenset(name for name, state in honest.items() if state.is_up)
        return GlobalState({name: s.view for name, s in honest.items()}, up, tuple, self.history)

    def node(self, name: NodeId) -> Any:
        """Return a node, for reading only."""
        return self.states[name].view

    def can_reach(self, src: NodeId, dst: NodeId) -> bool:
        """Whether a message from `src` can arrive at `dst`."""
        return can_reach(self.states, self.cut_off, src, dst)

    # --- Nodes ---

    def submit(self, client: NodeId, operation: Message) -> None:
        """Make a client start an operation."""
        self._step(client, Deliver(WORLD, Invoke(operation)))

    def fire(self, name: NodeId, kind: type[Timer]) -> None:
        """Fire a node's timer, if it is pending."""
        if (timer := self.states[name].timer(kind)) is not None:
            self._step(name, Fire(timer))

    def crash(self, name: NodeId) -> None:
        """Crash a node. Its disk survives."""
        self.states[name] = self.states[name].crashed()
        self.damage = self.damage or self._goal(self.global_state())

    def restart(self, name: NodeId) -> None:
        """Start a node from its disk."""
        self._step(name, Start())

    def bribe(self, name: NodeId) -> None:
        """Turn a node into a traitor, which from now on sends only the player's lies."""
        self.traitors |= {name}
        self.messages = [m for m in self.messages if m.src != name]

    # --- Messages ---

    def partition(self, *side: NodeId) -> None:
        """Cut these nodes off from all others. Without any nodes, heal the partition."""
        self.cut_off = frozenset(side)

    def receive(self, src: NodeId, dst: NodeId, message: Message) -> None:
        """Hand a node a message that needn't be in flight."""
        self.passages.append(Passage(Envelope(src, dst, message), False, self._wave))
        self._step(dst, Deliver(src, message))

    def deliver(self, envelope: Envelope) -> None:
        """Deliver a message in flight. It is lost if its receiver is unreachable."""
        if self.can_reach(envelope.src, envelope.dst):
            self.messages.remove(envelope)
            self.receive(*envelope)
        else:
            self.drop(envelope)

    def drop(self, envelope: Envelope) -> None:
        """Lose a message in flight."""
        self.messages.remove(envelope)
        self.passages.append(Passage(envelope, True, self._wave))

    def settle(self) -> None:
        """Deliver all messages that don't wait for the player, and then the replies to them."""
        self.deliver_all(lambda m: not self._holds(m.msg))

    def deliver_among(self, *names: NodeId) -> None:
        """Deliver the messages among some nodes, until there are none left."""
        self.deliver_all(lambda m: m.src in names and m.dst in names)

    def deliver_all(self, condition: Callable[[Envelope], bool] = lambda _: True) -> None:
        """Deliver the messages that meet a condition, until there are none left."""
        while not self.damage and (wave := [m for m in self.messages if condition(m)]):
            self._wave += 1
            for envelope in sorted(wave, key=lambda m: m.src != m.dst):  # loopback is fastest
                if not self.damage:
                    self.deliver(envelope)

    def keep_only(self, condition: Callable[[Envelope], bool] = lambda _: False) -> None:
        """Lose the messages in flight, except those that meet a condition."""
        self.messages = [m for m in self.messages if condition(m)]

    def _step(self, name: NodeId, event: Event) -> None:
        if self.damage or name in self.traitors:
            return
        before, history = self.states[name], self.history
        self.states[name], sends = before.after(event)
        for dst, message in sends:
            envelope = Envelope(name, dst, message)
            if isinstance(message, Invoked | Returned):
                self.history += ((name, "invoke" if isinstance(message, Invoked) else "return"),)
            elif dst not in self.states:
                continue  # a customer that only a script has played
            elif not self._keeps_blocked and self._holds(message) and not self.can_reach(name, dst):
                self.passages.append(Passage(envelope, True, self._wave + 1))
            else:
                self.messages.append(envelope)
        if self.states[name] is not before or self.history is not history:
            self.damage = self._goal(self.global_state())
