"""Rebuilds the ticket shop's sales from a backup and an archived log.

Source: the PostgreSQL manual, "Continuous Archiving and Point-in-Time Recovery". Unlike PostgreSQL,
this also reconciles the changes that came after the mistake.
"""

from typing import NamedTuple

from clusterlab.core.node import Node

__all__ = ["Recovery"]

Seats = dict[int, str]
Ticket = tuple[int, str]


class Entry(NamedTuple):
    """A change in the archived log. Its kind is "sell", "cancel" or "delete"."""

    position: int
    kind: str
    seat: int = 0
    customer: str = ""

    def __str__(self) -> str:
        subject = "all sales" if self.kind == "delete" else f"seat {self.seat} ({self.customer})"
        return f"{self.position}: {self.kind} {subject}"


class Backup(NamedTuple):
    """The sold seats just after the log entry at `position`."""

    position: int
    seats: Seats


class Recovery(Node):
    """A machine that rebuilds the sales outside the live database."""

    def restore(
        self, backups: list[Backup], log: list[Entry], bad: int
    ) -> tuple[Seats, list[Ticket]]:
        """Return the seats' owners and the tickets to refund, given the deletion's position."""
        backup = [backup for backup in backups if backup.position < bad][-1]
        tickets = list(backup.seats.items())
        for entry in log:
            if entry.position <= backup.position:
                continue
            if entry.kind == "sell":
                tickets.append((entry.seat, entry.customer))
            elif entry.kind == "cancel":
                tickets.remove((entry.seat, entry.customer))
        seats = dict(reversed(tickets))
        return seats, [(seat, name) for seat, name in tickets if seats[seat] != name]
