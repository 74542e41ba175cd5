"""Lab 18's puzzles: a mover has been replaced, but its `Install` is still in flight."""

from dataclasses import replace
from functools import partial

from clusterlab.core.display import draw
from clusterlab.core.display.narration import Point
from clusterlab.core.node import NodeId, volatile
from clusterlab.core.spec import Buy
from clusterlab.course.puzzle_setup import deliver_within, puzzle
from clusterlab.notebook.playing.network_game import NetworkGame
from clusterlab.protocols.client import Reply
from clusterlab.protocols.sharding import Mover, SlotClient, SlotServer, Unfenced
from clusterlab.protocols.sharding.messages import Install, Pairs
from clusterlab.protocols.sharding.slots import Move
from clusterlab.sim import Simulation

__all__ = ["move_back", "stale_install"]

THERE, BACK = Move(2, 0, "n1", "n2"), Move(3, 0, "n2", "n1")
SEAT = 2


class _Mover(Mover):
    """Doesn't draw its plan, which leaves the room to the servers' data."""

    def drawing(self) -> list[draw.Figure]:
        return []


class _Server(SlotServer):
    """Keeps the sales that an `Install` has erased in the picture."""

    erased: Pairs = volatile(())

    def on_install(self, src: NodeId, m: Install) -> None:
        before = self.values.get(0, ())
        super().on_install(src, m)
        self.erased += tuple(sale for sale in before if sale not in self.values.get(0, ()))

    def drawing(self) -> list[draw.Figure]:
        erased = [draw.Item(f"{key}={value}", "lost", note="erased") for key, value in self.erased]
        return [
            replace(figure, items=[*figure.items, *erased])
            if isinstance(figure, draw.Items)
            else figure
            for figure in super().drawing()
        ]


def _order(sim: Simulation, customer: str, server: NodeId) -> None:
    """Put a customer's order for the seat on its way to a server."""
    sim.add_client(SlotClient(customer, servers=(server,), slots=1))
    sim.submit(customer, Buy(SEAT, customer))
    deliver_within(sim, customer)


def _replace_the_mover(plan: tuple[Move, ...], sim: Simulation) -> None:
    """Leave mover-1's `Install` in flight, and let mover-2 reach the last move of its plan."""
    sim.add_client(_Mover("mover-1", plan=(THERE,)))
    deliver_within(sim, "mover-1", "n1")
    sim.add_client(_Mover("mover-2", plan=plan))
    for move in plan[:-1]:
        for server in (move.src, move.dst):
            sim.deliver("mover-2", server)
            sim.deliver(server, "mover-2")
    _order(sim, "Ada", plan[-1].dst)
    _order(sim, "Bob", "n2")


def _is_sold_twice(sim: Simulation) -> bool:
    return sum(order.value is True for order in sim.history.ok()) > 1


def _why_sold_twice(sim: Simulation) -> Point | None:
    """Tell which server sold the seat when, and show the `Install` that let it."""
    if not _is_sold_twice(sim):
        return None
    sends = sim.trace.of("send")
    first, second, *_ = (e for e in sends if e.data["msg"] == Reply(1, result=True))
    arrivals = (e for e in sim.trace.of("deliver") if isinstance(e.data["msg"], Install))
    late = [e.cause or 0 for e in arrivals if e.data["src"] == "mover-1" and e.seq < second.seq]
    return Point(
        f"Why was seat {SEAT} sold twice?",
        f"{first.node} sold seat {SEAT} to {first.data['dst']}. {second.node} sold it to "
        f"{second.data['dst']} from a copy of the slot that lacked that sale.",
        evidence=draw.Evidence([*late[-1:], second.seq]),
    )


def _sell_twice(server: type[SlotServer], *plan: Move) -> NetworkGame:
    shown: type[SlotServer] = type(server.__name__, (_Server, server), {})
    return puzzle(
        shown.group(2, slots=1, serving=1),
        partial(_replace_the_mover, plan),
        _is_sold_twice,
        f"Get both Ada and Bob a ticket for seat {SEAT}.",
        cause=_why_sold_twice,
    )


def stale_install(server: type[SlotServer] = Unfenced) -> NetworkGame:
    """Two movers are moving a slot from n1 to n2. Sell a seat twice, if `server` allows it."""
    return _sell_twice(server, THERE)


def move_back(server: type[SlotServer]) -> NetworkGame:
    """The slot has reached n2, and is about to move back. Sell a seat twice, if `server` allows."""
    return _sell_twice(server, THERE, BACK)
