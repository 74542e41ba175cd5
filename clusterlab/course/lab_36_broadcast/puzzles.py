"""Lab 36's puzzles, each of which breaks a guarantee that a broadcast layer doesn't give.

>>> game = lose_a_sale()
>>> game.deliver("west", "east")
>>> game.kill("west")
>>> game.drop("west", "north")
>>> game.reached
True
"""

from collections.abc import Callable
from functools import partial

from clusterlab.core.display.draw import Evidence
from clusterlab.core.display.envelopes import unwrapped
from clusterlab.core.display.narration import Point
from clusterlab.core.display.sentences import sentence
from clusterlab.core.display.words import join_with_and
from clusterlab.core.node import WORLD, Message, NodeId, component
from clusterlab.core.trace import Trace
from clusterlab.course.lab_36_broadcast.shop import OFFICES, Refund, Sale, offices, running
from clusterlab.course.puzzle_setup import links_in_use, puzzle
from clusterlab.notebook.playing.network_game import Move, NetworkGame
from clusterlab.protocols.broadcast import (
    Arbiter,
    BestEffortBroadcast,
    BroadcastLayer,
    CausalBroadcast,
    ReliableBroadcast,
    TotalOrderBroadcast,
)
from clusterlab.protocols.broadcast.consensus import ARBITER
from clusterlab.protocols.layers import Broadcast
from clusterlab.replay.deliveries import deliveries_in
from clusterlab.sim import Simulation

__all__ = [
    "deliver_and_vanish",
    "held_back_refund",
    "lose_a_sale",
    "overtake_the_sale",
    "sell_twice",
    "swap_two_orders",
]

SALE, REFUND, RIVAL = Sale("Ada"), Refund("Ada"), Sale("Bob")
QUESTION = "What decided the puzzle?"


def _broadcasting(*orders: tuple[NodeId, Message]) -> Callable[[Simulation], None]:
    def setup(sim: Simulation) -> None:
        for office, order in orders:
            sim.submit(office, Broadcast(order))
            sim.deliver(WORLD, office)

    return setup


def _orders(sim: Simulation, office: NodeId) -> tuple[Message, ...]:
    return tuple(sim.state(office)["orders"])


def _is_quiet(sim: Simulation) -> bool:
    """Whether no running office will get another message."""
    return not any(dst in running(sim) for _, dst in links_in_use(sim))


def _foul(sim: Simulation) -> str:
    """Say how the player has left the lab's system model for good, if they have."""
    return "In this lab, an office that has crashed stays down." if sim.trace.of("restart") else ""


def _crash_owed(sim: Simulation) -> str:
    """Say which crash must still happen for the losses so far to be within the system model."""
    for event in sim.trace.of("drop"):
        ends = [*dict.fromkeys((event.data["src"], event.node or ""))]
        if {*ends} <= {*running(sim)}:
            return (
                "These links lose a message only if its sender or receiver crashes, so you can't "
                f"win while {join_with_and(ends)} {'stay' if ends[1:] else 'stays'} up."
            )
    return ""


def _is_over(sim: Simulation) -> bool:
    """Whether the run could end here within the system model."""
    return _is_quiet(sim) and not _foul(sim) and not _crash_owed(sim)


# --- crashes ---

_crash_puzzle = partial(puzzle, crashes=True, allow=("drop",), obstacle=_crash_owed)


def _split(sim: Simulation) -> tuple[list[NodeId], list[NodeId]]:
    """Return the running offices that have delivered the sale, and those that haven't."""
    knowing = [office for office in running(sim) if _orders(sim, office)]
    return knowing, [office for office in running(sim) if office not in knowing]


def lose_a_sale(layer: type[BroadcastLayer] = BestEffortBroadcast) -> NetworkGame:
    """West has broadcast a sale. Make one running office deliver it, and another never."""

    def is_solved(sim: Simulation) -> bool:
        return all(_split(sim)) and _is_over(sim)

    def dead_end(sim: Simulation) -> str:
        knowing, others = _split(sim)
        if len(knowing + others) < 2:
            return _foul(sim) or "The goal needs two running offices."
        if not others or (_is_quiet(sim) and not knowing):
            return _foul(sim) or "The running offices agree."
        return _foul(sim)

    def cause(sim: Simulation) -> Point:
        (knowing,), (other,) = _split(sim)
        text = f"west crashed after its sale had left for {knowing}, and {other}'s copy was lost."
        return Point(QUESTION, f"{text} {other} still offers Ada's seat.")

    goal = "Make one running office deliver the sale, while another never does."
    setup = _broadcasting(("west", SALE))
    return _crash_puzzle(offices(layer), setup, is_solved, goal, cause=cause, dead_end=dead_end)


def _witnesses(sim: Simulation) -> list[NodeId]:
    """The offices that have ever delivered the sale, including those that have crashed since."""
    labels = ((event.node, event.data.get("label")) for event in sim.trace.of("state"))
    return [*dict.fromkeys(node for node, label in labels if node and label == "seat: Ada")]


def deliver_and_vanish(layer: type[BroadcastLayer] = ReliableBroadcast) -> NetworkGame:
    """West has broadcast a sale. Make an office deliver it, although no survivor ever does."""

    def is_solved(sim: Simulation) -> bool:
        knowing, others = _split(sim)
        return bool(_witnesses(sim) and others and not knowing) and _is_over(sim)

    def dead_end(sim: Simulation) -> str:
        if not _split(sim)[1]:
            return _foul(sim) or "No running office is left that lacks the sale."
        is_forgotten = _is_quiet(sim) and not _witnesses(sim)
        return _foul(sim) or ("No office has delivered the sale." if is_forgotten else "")

    def cause(sim: Simulation) -> Point:
        witnesses, others = join_with_and(_witnesses(sim)), join_with_and(_split(sim)[1])
        text = f"{witnesses} delivered the sale and crashed, and every copy for {others} was lost."
        return Point(QUESTION, text)

    goal = "Make an office deliver the sale, while the offices that stay up never do."
    setup = _broadcasting(("west", SALE))
    return _crash_puzzle(offices(layer), setup, is_solved, goal, cause=cause, dead_end=dead_end)


# --- order ---


def _without_relays(layer: type[BroadcastLayer]) -> type[BroadcastLayer]:
    """Put a layer on best-effort broadcast, which is reliable as long as nothing crashes."""
    if "below" not in getattr(layer, "_components", ()):
        return layer

    class Direct(layer):  # type: ignore[valid-type,misc]
        below: BroadcastLayer = component(BestEffortBroadcast)

    Direct.__name__ = layer.__name__
    return Direct


def refunded_first(sim: Simulation) -> NodeId | None:
    """Return an office that has delivered the refund before the sale, if there is one."""
    return next((office for office in OFFICES if _orders(sim, office)[:1] == (REFUND,)), None)


def _hold_back(sim: Simulation) -> str:
    """Say that north is holding the refund back, or has done so, if that is the case."""
    held = deliveries_in(sim.trace).held
    if not any(sim.trace[seq].node == "north" and held[seq] == sentence(REFUND) for seq in held):
        return ""
    if _orders(sim, "north"):
        return "north received the refund first, but held it back until it had delivered the sale."
    return "north is holding the refund back, because it hasn't delivered the sale yet."


def overtake_the_sale(layer: type[BroadcastLayer] = ReliableBroadcast) -> NetworkGame:
    """West sells the seat, and east refunds it. Make north deliver the two in the wrong order."""

    def is_solved(sim: Simulation) -> bool:
        return _orders(sim, "north") == (REFUND, SALE)

    def dead_end(sim: Simulation) -> str:
        if _orders(sim, "north")[:1] != (SALE,):
            return ""
        if hold_back := _hold_back(sim):
            return f"The layer has stopped the attack: {hold_back}"
        return "north has delivered the sale first."

    def obstacle(sim: Simulation) -> str:
        return "" if _orders(sim, "north") else _hold_back(sim)

    def cause(sim: Simulation) -> Point | None:
        if hold_back := _hold_back(sim):
            why = "east delivered the sale before it broadcast the refund, so the sale is a cause."
            return Point("Why does the refund have to wait?", f"{why} {hold_back}")
        if not is_solved(sim):
            return None
        arrivals = sim.trace.of("deliver", node="north")
        firsts = {unwrapped(e.data["msg"]): e.cause for e in reversed(arrivals)}
        return Point(
            QUESTION,
            "east's refund reached north before west's sale. It had nothing to undo, "
            "so at north, Ada keeps the seat.",
            evidence=Evidence([seq for seq in firsts.values() if seq is not None]),
        )

    goal = "Make north deliver the refund first, and then the sale."
    nodes = offices(_without_relays(layer), refunds_at="east")
    setup = _broadcasting(("west", SALE))
    game = puzzle(nodes, setup, is_solved, goal, allow=(), obstacle=obstacle, dead_end=dead_end)
    game.cause = cause  # it also explains an attack that fails
    game.is_winnable = not issubclass(layer, CausalBroadcast)
    return game


def held_back_refund() -> Trace:
    """Return a run of `CausalBroadcast` in which the refund reaches north before the sale."""
    game = overtake_the_sale(CausalBroadcast)
    for move in (("west", "east", SALE), ("east", "north", REFUND), ("west", "north", SALE)):
        numbers = {(one.src, one.dst, unwrapped(one.payload)): one.number for one in game.messages}
        game.play(Move("deliver", numbers[move]))
    return game.trace


def _delivering(sim: Simulation, *orders: Message) -> list[NodeId]:
    return [office for office in OFFICES if _orders(sim, office) == orders]


def sell_twice(layer: type[BroadcastLayer] = CausalBroadcast) -> NetworkGame:
    """West and east sell the same seat. Make two offices deliver the sales in opposite orders."""

    def is_solved(sim: Simulation) -> bool:
        return bool(_delivering(sim, SALE, RIVAL) and _delivering(sim, RIVAL, SALE))

    def dead_end(sim: Simulation) -> str:
        holders = {sim.state(office)["holder"] for office in OFFICES}
        is_unanimous = len(holders) == 1 and None not in holders
        return "All offices have delivered the same sale first." if is_unanimous else ""

    def cause(sim: Simulation) -> Point:
        for_ada, for_bob = _delivering(sim, SALE, RIVAL)[0], _delivering(sim, RIVAL, SALE)[0]
        return Point(
            QUESTION,
            f"Neither sale is a cause of the other, so {for_ada} could deliver Ada's first, and "
            f"{for_bob} Bob's.",
        )

    goal = "Make two offices deliver both sales, in opposite orders."
    setup = _broadcasting(("west", SALE), ("east", RIVAL))
    nodes = offices(_without_relays(layer))
    return puzzle(nodes, setup, is_solved, goal, allow=(), cause=cause, dead_end=dead_end)


def swap_two_orders() -> NetworkGame:
    """West broadcasts a sale and its refund. Make total order put the refund first."""

    def is_solved(sim: Simulation) -> bool:
        return refunded_first(sim) is not None

    def dead_end(sim: Simulation) -> str:
        is_in_order = any(_orders(sim, office)[:1] == (SALE,) for office in OFFICES)
        return "Round 1 has decided the sale, for every office." if is_in_order else ""

    def cause(_: Simulation) -> Point:
        return Point(
            QUESTION,
            "An office got the refund before the sale, and its proposal won round 1. Now every "
            "office must deliver the refund first.",
        )

    goal = "Make an office deliver the refund before the sale."
    nodes = [*offices(_without_relays(TotalOrderBroadcast)), Arbiter(ARBITER, members=OFFICES)]
    setup = _broadcasting(("west", SALE), ("west", REFUND))
    return puzzle(nodes, setup, is_solved, goal, allow=(), cause=cause, dead_end=dead_end)
