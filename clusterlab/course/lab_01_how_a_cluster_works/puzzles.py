"""Lab 01's puzzle: the player is the leader of three independent ticket servers.

>>> game = sell_the_seat_once()
>>> for command in (Send("Ada", "n1"), Send("Bob", "n2")):
...     game.run(command)
>>> print(game.failure)
Seat 7 is sold twice. Only n1 knew that Ada has it, so n2 sold it to Bob.
"""

from collections.abc import Iterable
from typing import Any

from clusterlab.core.display.words import join_with_and
from clusterlab.core.history import Invoke
from clusterlab.core.message import Tag
from clusterlab.core.network import Network
from clusterlab.core.node import Message, NodeId
from clusterlab.core.spec import Buy
from clusterlab.notebook.playing.fill_ins import FillIn, fill_ins
from clusterlab.notebook.playing.operator_game import OperatorGame
from clusterlab.protocols.client import Client
from clusterlab.protocols.records import Record
from clusterlab.protocols.ticket_shop import TicketServer
from clusterlab.sim import Simulation

__all__ = ["sell_the_seat_once"]

SEAT = 7
SERVERS = ("n1", "n2", "n3")
CUSTOMERS = ("Ada", "Bob", "Cy")
HOP_MS, MOVE_MS = 600, 1_500


class Send(Message, says="Send {customer}'s order to {server}"):
    """The player's command: let one server decide the next order."""

    customer: str
    server: NodeId


class Copy(Message, says="Copy {source}'s sales to {target}"):
    """The player's command: let one server tell another what it has sold."""

    source: NodeId
    target: NodeId


class Sales(Message, says="Here are my sales"):
    """Server to server: the sender's log."""

    log: tuple[Record, ...]

    def tag_in_views(self) -> Tag:
        return Tag("Copy", self.log[0].operation)


class Router(Client):
    """A leader that keeps no sales, and passes each order to the server that the player chose."""

    def on_invoke(self, src: NodeId, m: Invoke) -> None:
        """Send an order."""
        assert isinstance(m.operation, Send)
        self.server = m.operation.server
        super().on_invoke(src, Invoke(Buy(SEAT, m.operation.customer)))


class Seller(TicketServer):
    """An independent server that shares its sales only when the player says so."""

    def on_invoke(self, src: NodeId, m: Invoke) -> None:  # noqa: ARG002 - handlers have a sender
        """Send a copy of the log."""
        assert isinstance(m.operation, Copy)
        self.send(m.operation.target, Sales(self.log))

    def on_sales(self, src: NodeId, m: Sales) -> None:  # noqa: ARG002
        """Adopt the copy. The game offers one only to a server whose log is empty."""
        self.log = m.log
        self.commit(len(self.log))

    def status(self) -> dict[str, Any]:
        return {**super().status(), "label": f"seat {SEAT} is {'taken' if self.log else 'free'}"}


class SeatGame(OperatorGame):
    """Three customers order one seat. After the second order, the server that sold it crashes."""

    def commands(self) -> list[Message]:
        """Offer to send the next order, or to copy the sale to a server that lacks it."""
        waiting = CUSTOMERS[len(self._orders) :][:1]
        orders = [Send(customer, server) for customer in waiting for server in self._running]
        unaware = [server for server in self._running if server not in self._aware]
        return [*orders, *(Copy(source, other) for source in self._aware[:1] for other in unaware)]

    def position(self) -> dict[str, Any]:
        """Add the instructions."""
        help_text = "You are the leader, and choose a server for each order. You can undo any move."
        return {**super().position(), "help": help_text}

    @property
    def tickets(self) -> int:
        """How many customers have a ticket for the seat."""
        return sum(order.value is True for order in self._sim.history.ok())

    @property
    def _orders(self) -> list[Send]:
        return [move for move in self.moves if isinstance(move, Send)]

    @property
    def _running(self) -> list[NodeId]:
        return [server for server in SERVERS if not self._world.is_down(server)]

    @property
    def _aware(self) -> list[NodeId]:
        """The running servers that know of a sale."""
        return [server for server in self._running if self.state(server)["log"]]

    def _fill_ins(self) -> Iterable[FillIn]:
        return (row for command in self.commands() for row in fill_ins([command]))

    def _start(self) -> Simulation:
        sim = Simulation(Seller.group(3), network=Network(delay_ms=(HOP_MS, HOP_MS)))
        sim.add_client(Router("leader", servers=SERVERS, retry_ms=MOVE_MS))
        sim.trace.setup_end = len(sim.trace)
        return sim

    def _carry_out(self, command: Message) -> list[str]:
        self._sim.submit(command.source if isinstance(command, Copy) else "leader", command)
        self._sim.run(MOVE_MS)
        if not isinstance(command, Send):
            return []
        if self._sim.history.operations[-1].value:
            return [f"{command.server} sold seat {SEAT} to {command.customer}."]
        refusal = f"{command.server} refused {command.customer}, because Ada has seat {SEAT}."
        if command.customer != "Bob":
            return [refusal]
        seller = self._orders[0].server
        self._sim.kill(seller)
        return [f"{refusal} Then {seller} crashed."]

    def _harm(self) -> str:
        if self.tickets > 1:
            last = self._orders[-1]
            knew = join_with_and(s for s in SERVERS if s != last.server and self.state(s)["log"])
            return (
                f"Seat {SEAT} is sold twice. Only {knew} knew that Ada has it, "
                f"so {last.server} sold it to {last.customer}."
            )
        if self.tickets and not self._aware:
            return (
                f"Only {self._orders[0].server} knew of Ada's ticket. Now you can either sell "
                f"seat {SEAT} twice or leave Cy without an answer."
            )
        return ""

    def achievement(self) -> str:
        """Describe how the goal was reached, or return "" if it wasn't."""
        if len(self._orders) < len(CUSTOMERS):
            return ""
        first, _, last = self._orders
        return f"Ada's sale outlived {first.server}, because {last.server} had a copy of it."

    def _situation(self) -> str:
        waiting = CUSTOMERS[len(self._orders) :]
        return f"Waiting for seat {SEAT}: {', then '.join(waiting)}." if waiting else ""

    def _real_command(self, command: Message) -> str:  # noqa: ARG002 - there is no real system
        return ""


def sell_the_seat_once() -> OperatorGame:
    """Route three orders for one seat to three independent servers, one of which crashes."""
    game = SeatGame(f"Answer all three customers, and sell seat {SEAT} only once.")
    game.hide = ("disk", "second", "time")
    return game
