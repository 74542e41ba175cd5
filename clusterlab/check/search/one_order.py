"""A search that tries crashes in every step, but only one order of the steps.

The orders of deliveries multiply the states so much that a full search rarely gets to the end of a
run with several crashes. This search does. Its counterexamples are real, but it proves nothing.
"""

from collections.abc import Iterable

from clusterlab.check.search.moves import Move
from clusterlab.check.search.rows import Fields
from clusterlab.check.search.synchronous import SynchronousSearch

PRIORITIES = {"drop": 0, "detect": 1, "deliver": 2, "invoke": 3, "restart": 4, "fire": 5}


class OneOrderSearch(SynchronousSearch):
    """Takes the first possible step, with all its choices and crashes. It works on any tables."""

    def _successors(self, fields: Fields) -> Iterable[tuple[Move, int]]:
        moves = list(self.tables.successors(fields))
        steps = [step for step in moves if step[0].kind in PRIORITIES]
        if not steps:  # some algorithms do nothing until a node crashes
            return [step for step in moves if step[0].kind == "kill"]
        first = min((move for move, _ in steps), key=lambda move: PRIORITIES[move.kind])
        return [(move, new) for move, new in steps if _event(move) == _event(first)]


def _event(move: Move) -> Move:
    return move._replace(choices=(), effects=None)
