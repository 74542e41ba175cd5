"""The games of lab 13, in which the learner chooses where tickets are sold, and when to sync.

Each game makes one point:

1. `Disagreement`: if a merge depends on which side runs it, no amount of syncing helps.
2. `Miscount`: agreeing isn't enough, because one number can't say which sales it includes.
3. `LostRefund`: the larger entry is the newer one only if entries never decrease.
4. `Overselling`: a correct merge comes too late to keep a limit.
5. `SellingOut`: offices that don't wait for each other have to divide the tickets in advance.

With two offices, the receiver of a sync has heard of every sale, so its count should be exact.
"""

from collections import deque
from collections.abc import Callable, Iterable
from typing import Any, ClassVar, NamedTuple

from clusterlab.core.display.sentences import sentence
from clusterlab.core.display.words import pluralize
from clusterlab.core.errors import NodeError
from clusterlab.core.network import Network
from clusterlab.core.node import Message, NodeId
from clusterlab.course.lab_13_convergence.offices import (
    FANS,
    OFFICES,
    TICKETS,
    Fans,
    Office,
    Sell,
    Sync,
    other,
)
from clusterlab.notebook.playing.fill_ins import FillIn, fill_ins
from clusterlab.notebook.playing.operator_game import OperatorGame
from clusterlab.sim import Simulation

DELAY_MS = 10


class Turn(NamedTuple):
    """A command, and its effect on the office that sold or merged."""

    command: Sell | Sync
    office: NodeId
    before: dict[str, Any]
    after: dict[str, Any]
    held: int
    """How many tickets the fans held afterward."""


class ConcertGame(OperatorGame):
    """Each move is a sale or a sync. A subclass defines the goal.

    Attributes:
        turns: The moves so far, with their effects.
    """

    amounts: ClassVar[tuple[int, ...]] = (1,)
    """The sizes of the orders that the story allows. -1 is a refund."""

    def __init__(self, office: type[Office], goal: str) -> None:
        self._office_class = office
        self.turns: list[Turn] = []
        self._transcript: list[tuple[NodeId, str, str]] = []
        self._error = ""
        super().__init__(goal)

    @property
    def held(self) -> int:
        """The number of tickets that the fans hold."""
        return len(self.state(FANS)["tickets"])

    @property
    def counts(self) -> list[int]:
        """Each office's count of the tickets that are sold."""
        return [self.state(name)["sold"] for name in OFFICES]

    @property
    def is_synced(self) -> bool:
        """Whether each office has synced to the other since the fans' tickets last changed."""
        senders: set[str] = set()
        held = 0
        for turn in self.turns:
            if turn.held != held:
                senders, held = set(), turn.held
            if isinstance(turn.command, Sync):
                senders.add(turn.command.office)
        return senders == {*OFFICES}

    def commands(self) -> list[Message]:
        """Return what the offices can do. An office refunds only tickets that it has sold."""
        return [command for name in OFFICES for command in self._commands_of(name)]

    def position(self) -> dict[str, Any]:
        """Add the moves so far and their results."""
        return {
            **super().position(),
            "help": "You decide where tickets are sold, and when the offices sync. "
            "You can undo any move.",
            "transcript": {"columns": [*OFFICES], "rows": [*self._transcript]},
        }

    def _commands_of(self, name: NodeId) -> list[Message]:
        has_sold = name in self.state(FANS)["tickets"]
        sales = (Sell(name, amount) for amount in self.amounts if amount > 0 or has_sold)
        return [*sales, Sync(name)]

    def _fill_ins(self) -> Iterable[FillIn]:
        return (row for name in OFFICES for row in fill_ins(self._commands_of(name)))

    def _office(self, name: NodeId) -> Office:
        office = self._world.node(name)
        assert isinstance(office, Office)
        return office

    def _start(self) -> Simulation:
        self.turns, self._transcript, self._error = [], [], ""
        west, east = map(self._office_class, OFFICES)
        network = Network(delay_ms=(DELAY_MS, DELAY_MS))
        return Simulation([Fans(FANS), west, east], network=network)

    def _carry_out(self, command: Message) -> list[str]:
        assert isinstance(command, Sell | Sync)
        name = other(command.office) if isinstance(command, Sync) else command.office
        before, held = self.state(name), self.held
        try:
            self._sim.submit(command.office, command)
            self._sim.run(3 * DELAY_MS)
        except NodeError as error:
            cause = error.__cause__ or error
            self._error = f"Your code failed at {name} with {type(cause).__name__}: {cause}."
            return []
        self.turns.append(Turn(command, name, before, self.state(name), self.held))
        result = f"count {self.state(name)['sold']}"
        if isinstance(command, Sync):
            self._transcript.append((name, "merge", result))
            return []
        is_refused = self.held == held
        action = sentence(command).partition(": ")[2].rpartition(" ")[0]
        self._transcript.append((name, action, "refused" if is_refused else result))
        return [f"{name} turned the customer away."] if is_refused else []

    def _harm(self) -> str:
        return self._error

    def _situation(self) -> str:
        return f"The concert has {TICKETS} seats."

    def _real_command(self, command: Message) -> str:
        if isinstance(command, Sell):
            return f"add({command.amount})"
        assert isinstance(command, Sync)
        return "" if self._error else f"sends {self._office(command.office).in_words()}"


class Disagreement(ConcertGame):
    """The goal is that the counts still differ after a sync in each direction."""

    amounts = (1, 2)

    def achievement(self) -> str:
        """Describe how the goal was reached, or return "" if it wasn't."""
        west, east = self.counts
        if not self.is_synced or west == east:
            return ""
        return (
            f"Both offices are at version {self.state('west')['version']}, and in a tie each keeps "
            f"its own count, so no sync will ever reconcile west's {west} with east's {east}."
        )


class Miscount(ConcertGame):
    """The goal is that an office has a wrong count right after a merge."""

    @property
    def wrong_merge(self) -> Turn | None:
        """The last move, if it was a merge that left a wrong count."""
        if self._error or not self.turns:
            return None
        turn = self.turns[-1]
        return turn if isinstance(turn.command, Sync) and turn.after["sold"] != turn.held else None

    def achievement(self) -> str:
        """Describe how the goal was reached, or return "" if it wasn't."""
        if (turn := self.wrong_merge) is None:
            return ""
        return (
            f"{turn.office} counts {turn.after['sold']}, but the fans hold "
            f"{pluralize(turn.held, 'ticket')}: {self._cause(turn)}."
        )

    def _cause(self, turn: Turn) -> str:
        sender = turn.command.office
        mine, theirs = turn.before["sold"], self.state(sender)["sold"]
        if not mine or not theirs:
            return f"that is what the merge made of its own {mine} and {sender}'s {theirs}"
        return f"its own {mine} and {sender}'s {theirs} don't say which sales they include"


class LostRefund(Miscount):
    """The same goal, against a counter with an entry for each office, and with refunds."""

    amounts = (1, -1)

    def _cause(self, turn: Turn) -> str:
        for name in OFFICES:
            written = [
                sale.after["counter"]["ups"].get(name, 0)
                for sale in self.turns
                if isinstance(sale.command, Sell) and sale.office == name
            ]
            kept = turn.after["counter"]["ups"].get(name, 0)
            if kept in written and kept > written[-1]:
                return (
                    f"a refund lowered {name}'s entry to {written[-1]}, and the merge kept the "
                    f"older {kept}, which is larger"
                )
        return f"its state after the merge is “{self._office(turn.office).in_words()}”"


def _oversale(turns: Iterable[Turn]) -> str:
    """Say what the office knew when it sold the first ticket too many."""
    turn = next(turn for turn in turns if turn.held > TICKETS)
    assert isinstance(turn.command, Sell)
    return (
        f"{turn.office} sold ticket {TICKETS + 1} when it had heard of {turn.before['sold']} of "
        f"the {turn.held - turn.command.amount} that were already sold"
    )


class Overselling(ConcertGame):
    """The goal is that too many tickets are sold, and that both offices have heard of it."""

    amounts = (1, 2)

    def _carry_out(self, command: Message) -> list[str]:
        effects = super()._carry_out(command)
        if self.held > TICKETS and not self.achievement():
            effects.append("The concert is oversold. Now let both offices find out.")
        return effects

    def achievement(self) -> str:
        """Describe how the goal was reached, or return "" if it wasn't."""
        if self._error or min(self.held, *self.counts) <= TICKETS or len({*self.counts}) > 1:
            return ""
        return f"{_oversale(self.turns)}, and a merge can only report that afterward."


class Search(NamedTuple):
    """The result of trying every order of sales and syncs under a rule."""

    attack: tuple[Message, ...]
    """The shortest way to oversell, or nothing if there is none."""
    share: int
    """The most tickets that one office sold."""
    strands_seats: bool = False
    """Whether both offices can refuse for good, although seats are left."""


def search(rule: Callable[[int, int], object]) -> Search:
    """Search breadth-first. An office's state is its own sales, and those that it has heard of."""
    start = ((0, 0), (0, 0))
    paths: dict[tuple[tuple[int, int], ...], tuple[Message, ...]] = {start: ()}
    queue, share = deque(paths), 0
    while queue:
        state = queue.popleft()
        share = max(share, *(own for own, _ in state))
        if sum(own for own, _ in state) > TICKETS:
            return Search(paths[state], share)
        for me, name in enumerate(OFFICES):
            (own, heard), peer = state[me], state[1 - me]
            moves: list[tuple[Message, tuple[tuple[int, int], ...]]] = []
            if rule(own, heard):
                moves.append((Sell(name, 1), ((own + 1, heard), peer)))
            moves.append((Sync(name), ((own, heard), (peer[0], own))))
            for command, mine_first in moves:
                following = mine_first[::-1] if me else mine_first
                if following not in paths:
                    paths[following] = (*paths[state], command)
                    queue.append(following)
    synced = [(west, east) for (west, _), (east, _) in paths]
    is_stuck = (
        sum(sold) < TICKETS and not rule(*sold) and not rule(*sold[::-1]) for sold in synced
    )
    return Search((), share, any(is_stuck))


class SellingOut(ConcertGame):
    """The goal is to sell every ticket under a safe rule. An unsafe rule is attacked at once."""

    def __init__(self, office: type[Office], goal: str, found: Search) -> None:
        self._found = found
        super().__init__(office, goal)
        for command in found.attack:
            self.run(command)

    def _carry_out(self, command: Message) -> list[str]:
        effects = super()._carry_out(command)
        if self.held == TICKETS and self._found.attack:
            effects.append("Every seat is sold, but your rule can also oversell, so change it.")
        elif self._found.strands_seats:
            effects.append(
                "Your rule is safe, but after a sync it can stop both offices while seats are "
                "empty, so change it."
            )
        return effects

    def _harm(self) -> str:
        if self.held > TICKETS:
            return f"Your rule can oversell: {_oversale(self.turns)}. Change the rule."
        return super()._harm()

    def achievement(self) -> str:
        """Describe how the goal was reached, or return "" if it wasn't."""
        if self.held < TICKETS or self._found.attack or self._found.strands_seats:
            return ""
        return (
            "Every seat is sold, and no order of moves oversells: whatever an office has heard, "
            f"your rule stops it at {self._found.share} sales of its own."
        )
