"""Lab 02's puzzles: two box offices change the name on one ticket, and the last write wins.

>>> game = lose_the_last_write()
>>> for office in (0, 0, -1):
...     game.run(game.commands()[office])
>>> game.run(game.commands()[0])
>>> game.reached
True
"""

from clusterlab.core.errors import ScenarioError
from clusterlab.course.lab_02_time_and_order.offices import NAMES
from clusterlab.course.lab_02_time_and_order.ticket import LostLastWrite, LostOverwrite
from clusterlab.notebook.playing.operator_game import OperatorGame
from clusterlab.protocols.clocks import ClockStore, LamportStore, VectorStore, WallClockStore

__all__ = ["lose_an_overwrite", "lose_the_last_write"]


def _check(store: object, *kinds: type[ClockStore]) -> None:
    if not (isinstance(store, type) and issubclass(store, kinds)):
        names = " or ".join(kind.__name__ for kind in kinds)
        raise ScenarioError(f"Pass a subclass of {names}, not {store!r}.")


def lose_an_overwrite(store: type[ClockStore] = WallClockStore) -> OperatorGame:
    """Make an office discard a new name in favor of the one that it was meant to replace."""
    _check(store, WallClockStore, LamportStore)
    if issubclass(store, WallClockStore):
        return LostOverwrite(store, "Make an office discard Cy and keep Bob.", NAMES[:2])
    goal = "Make an office confirm a new name, but keep the one that it already had."
    return LostOverwrite(store, goal, NAMES)


def lose_the_last_write(store: type[ClockStore] = LamportStore) -> OperatorGame:
    """Make a sync discard the last of three writes, if the store's logical clock allows it."""
    _check(store, LamportStore, VectorStore)
    higher = "" if issubclass(store, VectorStore) else " with a higher timestamp"
    game = LostLastWrite(store, f"Make a sync discard Dee for an older name{higher}.")
    game.is_winnable = not game.has_vectors
    return game
