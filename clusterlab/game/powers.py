"""The powers that a level gives the player, and the moves that they allow in a position.

A move's ID says what the move does, as in `crash-n1` or `n1-n2-RequestVote`. Links and replays
consist of these IDs, so an ID must keep its meaning in later releases.
"""

from collections import Counter
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from typing import NamedTuple

from clusterlab.check.global_state import Envelope
from clusterlab.core.display.words import join_with_and, pluralize
from clusterlab.core.node import Message, NodeId, Timer
from clusterlab.game.frames import MoveKind
from clusterlab.game.position import Position, Turn, can_reach
from clusterlab.game.style import Style, home_of, name_of


class Order(NamedTuple):
    """An operation that the player can make a client start, once."""

    client: NodeId
    operation: Message
    label: str
    """The text of the button, such as "Buy the ticket"."""
    phrase: str
    """What the client does, such as "places an order"."""


class Timeout(NamedTuple):
    """A timer that the player can fire, up to `times` times on each of `nodes`."""

    timer: type[Timer]
    nodes: tuple[NodeId, ...]
    label: str
    phrase: str
    times: int = 1


class Lie(NamedTuple):
    """Something that `src` can tell `dst` once it is a traitor. `name` is part of the move's ID."""

    src: NodeId
    dst: NodeId
    name: str
    text: str
    message: Message


class Budget(NamedTuple):
    """A limit that several moves share. It replaces the limits of the individual powers."""

    noun: str
    size: int
    covers: Callable[[Move], bool]


def faults(size: int) -> Budget:
    """Return a budget for crashes, partitions, and dropped or duplicated messages."""
    return Budget("fault", size, lambda m: m.kind in ("crash", "partition", "drop", "duplicate"))


@dataclass(frozen=True, kw_only=True)
class Powers:
    """What the player can do. Every power is limited, so that a search can try all attacks.

    Args:
        orders: The operations that clients can start.
        timeouts: The timers that the player can fire.
        crashable: The nodes that can crash.
        crashes: How many crashes there can be.
        can_restart: Whether a crashed node can be restarted.
        sides: The groups of nodes that can be cut off. Clients stay with their servers.
        partitions: How many partitions there can be, one after the other.
        can_heal: Whether a partition can be healed.
        holds: Whether a message waits for the player. Other messages arrive at once.
        keeps_blocked: Whether a waiting message outlasts a fault that began before it was sent.
        drops: How many messages can be dropped.
        duplicates: How many messages can be duplicated.
        bribable: The nodes of which the player must first turn one into a traitor.
        lies: What traitors can say.
        lies_per_link: How many lies a traitor can tell each node.
        budgets: Limits that several powers share. The player sees how much of each is left.
        background: What happens by itself after each move, such as a failover.
    """

    orders: tuple[Order, ...] = ()
    timeouts: tuple[Timeout, ...] = ()
    crashable: tuple[NodeId, ...] = ()
    crashes: int = 1
    can_restart: bool = False
    sides: tuple[tuple[NodeId, ...], ...] = ()
    partitions: int = 1
    can_heal: bool = False
    holds: Callable[[Message], bool] = lambda _: False
    keeps_blocked: bool = False
    drops: int = 0
    duplicates: int = 0
    bribable: tuple[NodeId, ...] = ()
    lies: tuple[Lie, ...] = ()
    lies_per_link: int = 1
    budgets: tuple[Budget, ...] = ()
    background: Callable[[Turn], None] = lambda _: None


class Move(NamedTuple):
    """A legal move."""

    id: str
    kind: MoveKind
    label: str
    clause: str
    """What the move does, as the start of a sentence."""
    make: Callable[[Turn], object]
    node: NodeId | None = None
    envelope: Envelope | None = None
    side: frozenset[NodeId] = frozenset()
    cost: str | None = None
    """What the move adds to `Position.spent`."""


def legal_moves(position: Position, powers: Powers, style: Style) -> list[Move]:
    """Return the moves that the player can make, with the harmless kinds first."""
    if position.damage:
        return []
    if powers.bribable and not position.traitors:
        return [_bribe(name) for name in powers.bribable]
    moves = [
        *_orders(position, powers),
        *_message_moves(position, powers, style),
        *_timeouts(position, powers),
        *_crashes(position, powers),
        *_partitions(position, powers),
        *_lies(position, powers),
    ]
    for budget in powers.budgets:
        if position.spent.count(budget.noun) < budget.size:
            moves = [m._replace(cost=budget.noun) if budget.covers(m) else m for m in moves]
        else:
            moves = [m for m in moves if not budget.covers(m)]
    return moves


def describe_budgets(powers: Powers, spent: tuple[str, ...] = ()) -> str:
    """Say how much of each budget is left, as in "2 elections and 1 fault"."""
    left = ((budget.size - spent.count(budget.noun), budget.noun) for budget in powers.budgets)
    return join_with_and(pluralize(count, noun) for count, noun in left)


def _bribe(name: NodeId) -> Move:
    clause = f"{name_of(name)} now works for you"
    return Move(f"bribe-{name}", "bribe", "Bribe", clause, lambda turn: turn.bribe(name), name)


def _orders(position: Position, powers: Powers) -> Iterator[Move]:
    def move(order: Order, move_id: str) -> Move:
        def make(turn: Turn) -> None:
            turn.submit(order.client, order.operation)

        clause = f"{name_of(order.client)} {order.phrase}"
        return Move(move_id, "request", order.label, clause, make, order.client, cost=move_id)

    for order in powers.orders:
        move_id = f"{order.client}-{type(order.operation).__name__}"
        if move_id not in position.spent:
            yield move(order, move_id)


def _timeouts(position: Position, powers: Powers) -> Iterator[Move]:
    def move(timeout: Timeout, name: NodeId, move_id: str) -> Move:
        def make(turn: Turn) -> None:
            turn.fire(name, timeout.timer)

        clause = f"{name_of(name)} {timeout.phrase}"
        return Move(move_id, "timeout", timeout.label, clause, make, name, cost=move_id)

    states = position.by_id
    for timeout in powers.timeouts:
        for name in timeout.nodes:
            move_id = f"{name}-{timeout.timer.__name__}"
            is_pending = states[name].timer(timeout.timer) is not None
            if is_pending and position.spent.count(move_id) < timeout.times:
                yield move(timeout, name, move_id)


def crash_move(name: NodeId) -> Move:
    """Return the move that crashes a node."""
    clause = f"{name_of(name)} crashes"
    return Move(
        f"crash-{name}", "crash", "Crash", clause, lambda t: t.crash(name), name, cost="crash"
    )


def restart_move(name: NodeId) -> Move:
    """Return the move that restarts a node."""
    clause = f"{name_of(name)} restarts"
    return Move(f"restart-{name}", "restart", "Restart", clause, lambda t: t.restart(name), name)


def _crashes(position: Position, powers: Powers) -> Iterator[Move]:
    for name, state in position.by_id.items():
        if not state.is_up:
            if powers.can_restart:
                yield restart_move(name)
        elif name in powers.crashable and position.spent.count("crash") < powers.crashes:
            yield crash_move(name)


def _partitions(position: Position, powers: Powers) -> Iterator[Move]:
    def move(servers: tuple[NodeId, ...]) -> Move:
        clients = (s.node.id for s in position.states if home_of(s.node) in servers)
        side = frozenset((*servers, *clients))
        names = join_with_and(map(name_of, servers))
        return Move(
            "-".join(("cut", *servers)),
            "partition",
            f"Cut off {names}",
            f"A partition cuts off {names}",
            lambda turn: turn.partition(*side),
            servers[-1],
            side=side,
            cost="cut",
        )

    if position.spent.count("cut") < powers.partitions:
        yield from (cut for cut in map(move, powers.sides) if cut.side != position.cut_off)
    if position.cut_off and powers.can_heal:
        clause = "The partition heals"
        yield Move("heal", "heal", "Heal", clause, Turn.partition, side=position.cut_off)


def _message_moves(position: Position, powers: Powers, style: Style) -> Iterator[Move]:
    def moves(envelope: Envelope, name: str) -> Iterator[Move]:
        text = f"“{style.wording(envelope.msg)}”"
        if can_reach(states, position.cut_off, envelope.src, envelope.dst):
            clause = f"{name_of(envelope.dst)} receives {text}"
            yield Move(name, "deliver", "Deliver", clause, lambda t: t.deliver(envelope))
        if position.spent.count("drop") < powers.drops:
            clause = f"The network loses {text}"
            yield Move(
                f"drop-{name}", "drop", "Drop", clause, lambda t: t.drop(envelope), cost="drop"
            )
        if position.spent.count("copy") < powers.duplicates:

            def make(turn: Turn) -> None:
                turn.messages.append(envelope)

            clause = f"The network duplicates {text}"
            yield Move(f"copy-{name}", "duplicate", "Duplicate", clause, make, cost="copy")

    states = position.by_id
    seen: Counter[str] = Counter()
    for envelope in dict.fromkeys(position.messages):
        name = f"{envelope.src}-{envelope.dst}-{type(envelope.msg).__name__}"
        seen[name] += 1  # the oldest such message has no number
        for move in moves(envelope, name if seen[name] == 1 else f"{name}-{seen[name]}"):
            yield move._replace(envelope=envelope)


def _lies(position: Position, powers: Powers) -> Iterator[Move]:
    def move(lie: Lie, cost: str) -> Move:
        def make(turn: Turn) -> None:
            turn.receive(lie.src, lie.dst, lie.message)

        clause = f"{name_of(lie.dst)} receives “{lie.text}” from {name_of(lie.src)}"
        return Move(
            f"{cost}-{lie.name}", "lie", f"Say “{lie.text}”", clause, make, lie.dst, cost=cost
        )

    for lie in powers.lies:
        cost = f"lie-{lie.src}-{lie.dst}"
        if lie.src in position.traitors and position.spent.count(cost) < powers.lies_per_link:
            yield move(lie, cost)
