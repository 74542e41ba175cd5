"""A game in which the learner interleaves the statements of two customers' transactions.

Each table has one row, for seat 7, so a table's name serves as its key in the store.
"""
# ruff: noqa: ARG002, D102 - handlers have fixed signatures, and `Node` documents the hooks

from collections.abc import Callable, Iterable, Mapping
from typing import Any, TypeAlias

from clusterlab.core.history import Invoke, Invoked, Returned
from clusterlab.core.network import Network
from clusterlab.core.node import WORLD, Message, Node, NodeId, volatile
from clusterlab.core.spec import Buy
from clusterlab.notebook.playing.fill_ins import FillIn, fill_ins
from clusterlab.notebook.playing.operator_game import OperatorGame
from clusterlab.protocols.client import Refused, Reply, Request
from clusterlab.protocols.transactions.statements import (
    Begin,
    Commit,
    Rollback,
    Select,
    Statement,
    Upsert,
)
from clusterlab.sim import Simulation

SEAT, NOBODY = 7, "nobody"
DELAY_MS = 10

Program: TypeAlias = tuple[tuple[Statement, ...], ...]
"""The steps of a transaction, each with the statements among which the player chooses."""


def _in_words(statement: Statement) -> str:
    match statement:
        case Select(where=where):
            return f"read {where.key}"
        case Upsert(key=key, value=owner):
            return f"write {key} = {owner}"
    return type(statement).__name__.lower()


class Run(Message, says=lambda m: f"{m.customer}: {_in_words(m.statement)}"):
    """The player's command: let a customer send a statement to the database."""

    customer: NodeId
    statement: Statement


class Customer(Node):
    """A checkout, which rolls back if it reads that the seat is taken."""

    statements: tuple[Statement, ...] = volatile(())  # sent so far; the serial is the length
    results: tuple[str, ...] = volatile(())
    ending: str = volatile("")  # "committed", or why the transaction has ended without a commit

    def is_waiting_for_player(self) -> bool:
        """Whether every statement so far has its result. "Why?" reads this."""
        return len(self.statements) == len(self.results)

    def on_start(self) -> None:
        """Place the order, and begin its transaction."""
        self.send(WORLD, Invoked(Buy(SEAT, self.id)))
        self.request(Begin())

    def on_invoke(self, src: NodeId, m: Invoke) -> None:
        """Send the statement that the player has chosen."""
        assert isinstance(m.operation, Run)
        self.request(m.operation.statement)

    def request(self, statement: Statement) -> None:
        """Send a statement to the database."""
        self.statements += (statement,)
        self.send("db", Request(len(self.statements), statement))

    def on_reply(self, src: NodeId, m: Reply) -> None:
        """Record a result, and give up if it shows that the seat is taken."""
        match self.statements[-1]:
            case Select(where=where):
                owner = m.result[where.key]
                self.results += (owner,)
                if owner != NOBODY:
                    self.ending = f"{self.id} saw that the seat is taken, and gave up."
                    self.send(WORLD, Returned("ok", False))
                    self.request(Rollback())
            case Commit():
                self.results += ("gets the seat",)
                self.ending = "committed"
                self.send(WORLD, Returned("ok", True))
            case _:
                self.results += ("done",)

    def on_refused(self, src: NodeId, m: Refused) -> None:
        """Report that the database has aborted the transaction."""
        self.results += ("aborted",)
        self.ending = f"The database aborted {self.id}'s transaction: “{m.reason}”."
        self.send(WORLD, Returned("fail", m.reason))

    def status(self) -> dict[str, Any]:
        return {"role": "client", "epoch": 0, "label": ""}


class CheckoutGame(OperatorGame):
    """Each move runs one statement. The goal is that both customers get the seat.

    Args:
        level: The name of the isolation level.
        store: A function that creates the database.
        programs: Each customer's transaction.
    """

    def __init__(
        self, level: str, store: Callable[[], Node], programs: Mapping[NodeId, Program]
    ) -> None:
        self._level, self._store, self._programs = level, store, programs
        self._transcript: list[tuple[NodeId, str, str]] = []
        super().__init__(f"Sell seat {SEAT} to both Ada and Bob.")
        self.hide = "commits"

    def commands(self) -> list[Message]:
        """Return the next statement of each customer who is neither waiting nor finished."""
        return [command for name in self._programs for command in self._commands_of(name)]

    def position(self) -> dict[str, Any]:
        """Add the statements so far and their results."""
        return {
            **super().position(),
            "help": "You decide whose statement runs next. You can undo any move.",
            "transcript": {"columns": [*self._programs], "rows": [*self._transcript]},
        }

    def _commands_of(self, name: NodeId) -> list[Message]:
        if self.state(name)["ending"] or self._is_waiting(name):
            return []
        done = len(self.state(name)["results"]) - 1  # Begin isn't part of the program
        return [Run(name, statement) for statement in self._programs[name][done]]

    def _is_waiting(self, name: NodeId) -> bool:
        customer = self.state(name)
        return len(customer["statements"]) > len(customer["results"])

    def _fill_ins(self) -> Iterable[FillIn]:
        """Give each customer a row of their own."""
        return (row for name in self._programs for row in fill_ins(self._commands_of(name)))

    def _start(self) -> Simulation:
        sim = Simulation([self._store()], network=Network(delay_ms=(DELAY_MS, DELAY_MS)))
        for name in self._programs:
            sim.add_client(Customer(name))
        sim.run(3 * DELAY_MS)
        self._transcript = []
        return sim

    def _carry_out(self, command: Message) -> list[str]:
        assert isinstance(command, Run)
        waiting = filter(self._is_waiting, self._programs)
        places = {name: len(self.state(name)["results"]) for name in (command.customer, *waiting)}
        self._sim.submit(command.customer, command)
        self._sim.run(5 * DELAY_MS)
        for name, place in places.items():
            statement, results = self.state(name)["statements"][place], self.state(name)["results"]
            if place < len(results):
                self._transcript.append((name, _in_words(statement), results[place]))
            elif name == command.customer:
                self._transcript.append((name, _in_words(statement), "waits"))
        return [f"{name} is waiting for a lock." for name in places if self._is_waiting(name)]

    def _endings(self) -> list[str]:
        return [self.state(name)["ending"] for name in self._programs]

    def _harm(self) -> str:
        return " ".join(ending for ending in self._endings() if ending not in ("", "committed"))

    def achievement(self) -> str:
        is_sold_twice = {*self._endings()} == {"committed"}
        return f"Both transactions committed. Seat {SEAT} is sold twice." if is_sold_twice else ""

    def _situation(self) -> str:
        return f"Isolation level: {self._level}"

    def _real_command(self, command: Message) -> str:
        assert isinstance(command, Run)
        match command.statement:
            case Select(where=where):
                return f"SELECT owner FROM {where.key} WHERE seat = {SEAT}"
            case Upsert(key=key, value=owner):
                return f"UPDATE {key} SET owner = '{owner}' WHERE seat = {SEAT}"
        return "COMMIT"
