"""Observations for the prediction questions in lab 13.

Each public function returns the name of the option that matches a run. If the run doesn't answer
the question, it returns None or raises `NoResult`.
"""

from typing import TYPE_CHECKING

from clusterlab.course.lab_13_convergence.concert import LostRefund, Miscount, Overselling
from clusterlab.course.lab_13_convergence.offices import TICKETS

if TYPE_CHECKING:
    pass


def maximum(game: Miscount) -> str | None:
    """Report how a count is wrong, if the merge that produced it took the maximum."""
    if (turn := game.wrong_merge) is None:
        return None
    if turn.after["sold"] != max(turn.before["sold"], game.state(turn.command.office)["sold"]):
        return None
    return "too-low" if turn.after["sold"] < turn.held else "too-high"


def refund(game: LostRefund) -> str | None:
    """Report whether a merge has left a count too high or too low."""
    if (turn := game.wrong_merge) is None:
        return None
    return "refund-lost" if turn.after["sold"] > turn.held else "refund-doubled"


def oversold(game: Overselling) -> str | None:
    """Report what the offices show once they have synced after selling too many tickets."""
    if game.held <= TICKETS or not (game.reached or game.is_synced):
        return None
    if len({*game.counts}) > 1:
        return "counts-differ"
    return {game.held: "true-count", TICKETS: "capped"}.get(game.counts[0])
