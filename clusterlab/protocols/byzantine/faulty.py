"""Byzantine nodes, which can take the place of a node in any protocol.

- `Twins` runs two copies of a node's unmodified code under one name.
- `Liar` sends a fixed list of messages. The model checker tries every subset in every order.
- `Traitor` sends only the messages that a person chooses. `be_the_traitor` uses it.

None of them has the fields of the node that it replaces, and none records its notes. Invariants
that select nodes with `state.having(...)` therefore apply only to the honest nodes.
"""

from collections.abc import Collection, Iterable, Sequence
from dataclasses import replace
from typing import Any, ClassVar

from clusterlab.core.display import draw
from clusterlab.core.errors import NodeError, ScenarioError
from clusterlab.core.naming.lookup import check_name
from clusterlab.core.node import (
    WORLD,
    CancelTimer,
    Delay,
    Message,
    Node,
    NodeId,
    Send,
    SetTimer,
    Timer,
    durable,
    handle_event,
    volatile,
)
from clusterlab.core.values import copy_value
from clusterlab.protocols.byzantine.signatures import Signed, mark_forgeries

TWINS = ("A", "B")


class Disguised(Node):
    """A faulty node that runs copies of an honest node, and controls their messages.

    Args:
        copies: The honest nodes, in their initial states.
    """

    why_phrases: ClassVar[dict[str, str]] = {}  # keeps "Why?" from offering the raw fields
    dispatches_any_message = True

    copies: tuple[Node, ...]

    disks: dict[int, dict[str, Any]] = durable({})  # the durable fields of each copy
    memories: dict[int, dict[str, Any]] = volatile({})  # the volatile fields of each copy

    @property
    def disguised_as(self) -> type[Node]:
        """The class of the honest node, which the views use for their layout."""
        return type(self.copies[0])

    def on_start(self) -> None:
        """Start or restart every copy."""
        for copy in range(len(self.copies)):
            self.run(copy, None, None)

    def wrap_timer(self, copy: int, timer: Timer) -> Timer:
        """Return the timer that this node sets on behalf of a copy."""
        raise NotImplementedError

    def relay(self, copy: int, dst: NodeId, m: Message) -> None:
        """Handle a message that a copy wants to send."""
        raise NotImplementedError

    def current_copy(self, copy: int) -> Node:
        """Return a copy in its current state, as a separate node."""
        node = self.copies[copy].copy()
        vars(node).update(copy_value({**self.disks.get(copy, {}), **self.memories.get(copy, {})}))
        return node

    def run(self, copy: int, src: NodeId | None, m: Message | None) -> None:
        """Let a copy take one step, and carry out its effects."""
        node = self.current_copy(copy)
        try:
            effects = handle_event(node, src, m, self._current_env())
        except NodeError:
            # Honest code may fail an assertion when it sees the consequences of its host's lies.
            # A faulty node is free to ignore that, unless it can't even start.
            if m is None:
                raise
            return
        self.disks[copy] = {name: vars(node)[name] for name in node._durable}
        self.memories[copy] = {name: vars(node)[name] for name in node._volatile}
        for kind, *details in effects:
            if kind is Send:
                self.relay(copy, *details)
            elif kind is SetTimer:
                self.set_timer(self.wrap_timer(copy, details[0]), details[1])
            elif kind is CancelTimer:
                self.cancel_timer(self.wrap_timer(copy, details[0]))

    def describe_change(self, name: str, before: Any) -> str:
        return ""


class TwinTimer(Timer):
    """A timer that one of the twins has set."""

    twin: int
    timer: Timer


class ToTwin(Message):
    """A message that a twin has sent to itself."""

    twin: int
    message: Message


class Repartition(Timer):
    """It is time to choose again which nodes each twin talks to."""


class Twins(Disguised):
    """Two copies of a node that share one name and one key. Create them with `with_twins`.

    Source: Bano et al., "Twins: BFT Systems Made Robust", OPODIS 2021. Each twin runs correct code,
    but together they look like one node that proposes conflicting values, votes twice and forgets
    what it has promised. The paper partitions the whole network in each round. Here, the twins only
    choose their own peers, and the usual faults partition the other nodes.

    Args:
        sides: See `with_twins`.
        repartition_ms: See `with_twins`.
    """

    sides: tuple[tuple[NodeId, ...], ...] | None = None
    repartition_ms: Delay | None = None

    peers: dict[NodeId, tuple[int, ...]] = volatile({})  # node -> the twins that it talks to

    def on_start(self) -> None:
        """Start both twins."""
        self.on_repartition(Repartition())
        super().on_start()

    def on_repartition(self, t: Repartition) -> None:
        """Forget which twin talks to which node."""
        self.peers = {}
        if self.repartition_ms is not None:
            self.set_timer(Repartition(), self.repartition_ms)

    def on_message(self, src: NodeId, m: Message) -> None:
        """Pass a message to the twins that talk to its sender."""
        if isinstance(m, ToTwin):
            self.run(m.twin, src, m.message)
        else:
            for twin in self.listeners(src):
                self.run(twin, src, m)

    def wrap_timer(self, copy: int, timer: Timer) -> Timer:
        """Mark a timer with its twin."""
        return TwinTimer(copy, timer)

    def on_twin_timer(self, t: TwinTimer) -> None:
        """Pass a timer to the twin that set it."""
        self.run(t.twin, None, t.timer)

    def listeners(self, src: NodeId) -> tuple[int, ...]:
        """Return the twins that talk to a node. Without `sides`, choose them at first contact."""
        if src == WORLD:
            return self.choose([(0,), (1,)])  # an operation must be answered only once
        if self.sides is not None:
            return tuple(twin for twin, side in enumerate(self.sides) if src in side)
        if src not in self.peers:
            self.peers[src] = self.choose([(0,), (1,), (0, 1)])
        return self.peers[src]

    def relay(self, copy: int, dst: NodeId, m: Message) -> None:
        """Send a twin's message, if the receiver is on that twin's side."""
        if dst == self.id:
            self.send(dst, ToTwin(copy, m))
        elif dst == WORLD or copy in self.listeners(dst):
            self.send(dst, m)

    def status(self) -> dict[str, Any]:
        roles = (self.current_copy(twin).status().get("role", "node") for twin in (0, 1))
        return {"role": "twins", "epoch": 0, "label": " + ".join(roles)}

    def drawing(self) -> list[draw.Figure]:
        return [
            replace(figure, name=f"twin {name}")
            for twin, name in enumerate(TWINS)
            for figure in self.current_copy(twin).drawing()
            if isinstance(figure, draw.Log) and figure.entries
        ]


def with_twins(
    nodes: Iterable[Node],
    name: NodeId,
    sides: Sequence[Collection[NodeId]] | None = None,
    *,
    repartition_ms: Delay | None = None,
    **second: Any,
) -> list[Node]:
    """Make one node Byzantine, by replacing it with two copies that run under its name.

    A node or client that is on neither side can't reach the twins. To limit their timers in
    `Bounds(timers=...)`, use the name `TwinTimer`, which covers all of them.

    Args:
        nodes: The nodes of any protocol, such as `Raft.group(3)`.
        name: The node to replace.
        sides: The nodes that each twin exchanges messages with, including clients. A node can be on
            both sides. By default, the simulator assigns the nodes at random, and the model checker
            tries every assignment.
        repartition_ms: How often to reassign the nodes, if there are no `sides`.
        **second: Settings in which the second twin differs from the first, such as its input.

    Raises:
        ScenarioError: There is no such node, or `sides` is not a pair of groups.

    Example:
        >>> from clusterlab.protocols.raft import Raft
        >>> with_twins(Raft.group(3), "n1", sides=(["n2"], ["n3"]))
        [Twins n1, Raft n2, Raft n3]
    """
    by_name = {node.id: node for node in nodes}
    check_name(name, by_name)
    if sides is not None and (len(sides) != 2 or any(isinstance(side, str) for side in sides)):
        raise ScenarioError(
            f"sides={sides!r} must be two groups of nodes, one for each twin, as in "
            'sides=(["n2"], ["n3"]).'
        )
    first = by_name[name]
    by_name[name] = Twins(
        name,
        copies=(first, type(first)(**{**first.configuration(), **second})),
        sides=None if sides is None else tuple(tuple(sorted(side)) for side in sides),
        repartition_ms=repartition_ms,
    )
    return list(by_name.values())


class LieDue(Timer):
    """It is time to send the lie with this index."""

    index: int


class Liar(Node):
    """A node that sends a fixed list of messages, and ignores everything that it receives.

    In the model checker's default network, a message may arrive at any time or never. If `lies`
    lists every message that a traitor could usefully send, one search covers all its strategies.

    Args:
        lies: (receiver, message) pairs.
        seen: The signed messages that the liar can forward. Any other signature of another node is
            marked as forged.
        delay_ms: A range from which each lie gets its own delay, so that each simulated run has a
            different order. By default, all lies are sent at once.
        disguised_as: The class of the node that the liar replaces, for the views' layout.
    """

    lies: tuple[tuple[NodeId, Message], ...]
    seen: tuple[Signed, ...] = ()
    delay_ms: Delay | None = None
    disguised_as: type[Node] | None = None

    dispatches_any_message = True

    def on_start(self) -> None:
        """Send or schedule every lie."""
        for index in range(len(self.lies)):
            if self.delay_ms is None:
                self.on_lie_due(LieDue(index))
            else:
                self.set_timer(LieDue(index), self.delay_ms)

    def on_lie_due(self, t: LieDue) -> None:
        """Send one lie."""
        dst, m = self.lies[t.index]
        self.send(dst, mark_forgeries(m, [self.id], self.seen))

    def on_message(self, src: NodeId, m: Message) -> None:
        """Ignore a message."""

    def status(self) -> dict[str, Any]:
        return {"role": "traitor", "epoch": 0}


class Defect(Message, says="Become a traitor"):
    """Tells a `Traitor` to stop sending the messages of its honest code."""


class Tell(Message, says="Tell {dst}: {message}"):
    """Tells a `Traitor` to send a message."""

    dst: NodeId
    message: Message


class Waited(Message, says="Stop waiting"):
    """Tells a `Traitor` that its wait is over."""


class Traitor(Disguised):
    """A node whose honest code keeps running, but only drafts messages instead of sending them.

    Args:
        starts_loyal: Whether the node behaves correctly until it receives `Defect`.
    """

    why_phrases: ClassVar = {"isinstance(m, Tell)": "you chose to send it"}

    starts_loyal: bool = False

    has_defected: bool = durable(False)
    drafts: tuple[tuple[NodeId, Message], ...] = volatile(())

    @property
    def is_loyal(self) -> bool:
        """Whether the node still follows the protocol."""
        return self.starts_loyal and not self.has_defected

    def on_message(self, src: NodeId, m: Message) -> None:
        """Obey the player, and pass all other messages to the honest code."""
        if src == WORLD and isinstance(m, Defect):
            self.has_defected = True
        elif src == WORLD and isinstance(m, Tell):
            self.send(m.dst, m.message)
        elif src == WORLD and isinstance(m, Waited):
            self.note("has waited")  # views show time only up to a node's last action
        else:
            self.run(0, src, m)

    def wrap_timer(self, copy: int, timer: Timer) -> Timer:
        """Use the honest code's timers as they are."""
        return timer

    def on_timer(self, t: Timer) -> None:
        """Pass a timer to the honest code."""
        self.run(0, None, t)

    def relay(self, copy: int, dst: NodeId, m: Message) -> None:
        """Keep a message as a draft, unless the node is still loyal."""
        if self.is_loyal or dst in (self.id, WORLD):
            self.send(dst, m)
        elif (dst, m) not in self.drafts:
            self.drafts += ((dst, m),)

    def status(self) -> dict[str, Any]:
        honest = dict(self.current_copy(0).status())
        if self.is_loyal:
            return honest
        role = honest.get("title") or honest.get("role")
        return {"role": "traitor", "epoch": 0, "label": f"poses as {role}" if role else ""}
