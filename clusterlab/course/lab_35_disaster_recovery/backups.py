"""A bad command that deletes the shop's sales, and the backups and the log that can undo it."""

from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from typing import Any

from clusterlab.core.node import Message
from clusterlab.core.spec import Buy, CompareAndSet, KeyValue
from clusterlab.protocols.client import Client
from clusterlab.protocols.raft import Raft
from clusterlab.protocols.storage.recovery import Backup, Entry, Seats, Ticket
from clusterlab.sim import Simulation

__all__ = ["delete_by_accident"]

STORY = (
    "sell 1 Ada, sell 2 Bob, backup, sell 3 Cy, cancel 2 Bob, sell 4 Dee, delete, "
    "sell 5 Eve, sell 3 Fay, backup, sell 1 Gus, cancel 1 Gus"
)


class DeleteSales(Message, says="Delete all sales"):
    """The equivalent of `DELETE FROM sales` without a `WHERE` clause."""


class Sales(KeyValue):
    """A key-value store that also obeys `DeleteSales`."""

    def apply(self, state: dict[str, Any], operation: Message) -> tuple[dict[str, Any], Any]:
        """Apply an order, a cancellation or the deletion."""
        return ({}, True) if isinstance(operation, DeleteSales) else super().apply(state, operation)


@dataclass(repr=False)
class Accident:
    """The evidence after a deletion."""

    backups: list[Backup] = field(default_factory=list)
    log: list[Entry] = field(default_factory=list)
    """The changes since the oldest backup."""
    bad: int = 0
    """The position of the deletion."""
    tickets: list[Ticket] = field(default_factory=list)
    """The tickets that the customers hold."""
    sales_left: dict[str, int] = field(default_factory=dict)
    """How many sales each replica had 200 ms after the deletion."""

    def problems(self, seats: Seats, refunds: Sequence[Ticket] = ()) -> list[str]:
        """Compare a restored database with the customers' tickets, and list the differences."""
        handled = Counter([*seats.items(), *((seat, customer) for seat, customer in refunds)])
        cases = {
            "has neither a seat nor a refund": [t for t in self.tickets if t not in handled],
            "was canceled or never sold": [t for t in handled if t not in self.tickets],
            "appears more than once": [t for t in handled if handled[t] > 1],
            "is refunded, although the seat is free": [t for t in refunds if t[0] not in seats],
        }
        return [
            f"{customer}'s ticket for seat {seat} {problem}."
            for problem, tickets in cases.items()
            for seat, customer in tickets
        ]

    def __repr__(self) -> str:
        backups = (f"Backup at position {at}: {seats}" for at, seats in self.backups)
        return "\n".join([*backups, "Archived log:", *(f"  {entry}" for entry in self.log)])


def _seats(state: dict[str, Any]) -> Seats:
    return {int(key.split()[1]): name for key, name in state.items() if name}


def _steps(story: str) -> Iterator[tuple[str, Ticket, Message | None]]:
    """Yield each step's kind, ticket and operation. Taking a backup has no operation."""
    for kind, *words in map(str.split, story.split(", ")):
        ticket = (int(words[0]), words[1]) if words else (0, "")
        order = Buy(*ticket)
        cancel = CompareAndSet(order.key, order.customer, None)
        yield kind, ticket, {"sell": order, "cancel": cancel, "delete": DeleteSales()}.get(kind)


def record_accident(story: str) -> Accident:
    """Apply steps like those in `STORY` to a database, and archive the ones that take effect."""
    accident, state, position = Accident(), Sales().initial(), 0
    for kind, ticket, operation in _steps(story):
        if operation is None:
            accident.backups.append(Backup(position, _seats(state)))
            continue
        state, has_effect = Sales().apply(state, operation)
        if not has_effect:
            continue
        position += 1
        if accident.backups:
            accident.log.append(Entry(position, kind, *ticket))
        if kind == "sell":
            accident.tickets.append(ticket)
        elif kind == "cancel":
            accident.tickets.remove(ticket)
        else:
            accident.bad = position
    return accident


def delete_by_accident() -> Accident:
    """Sell tickets on five Raft replicas, delete all sales, and go on selling."""
    accident, sim = record_accident(STORY), Simulation(Raft.group(5, spec=Sales()))
    sim.add_client(Client("office", servers=(sim.run_until_leader(),)))
    for kind, _, operation in _steps(STORY):
        if operation is not None:
            sim.invoke("office", operation)
        sim.run(200)
        if kind == "delete":
            accident.sales_left = {n: len(_seats(sim.state(n)["machine"])) for n in sim.servers}
    return accident
