"""A search that runs one operation at a time, each among a random group of the nodes.

A quorum protocol goes wrong when a write has reached only some replicas, and later operations use
different quorums. Such a run is too long for a breadth-first search, whose effort goes into the
orders of deliveries. Messages to the other nodes, and those of earlier operations, stay in flight.
"""

from collections.abc import Hashable, Sequence
from typing import override

from clusterlab.check.search.moves import Move
from clusterlab.check.search.rows import Fields
from clusterlab.check.search.sampling import SampledSearch

GROUP_SHARE = 0.5
"""The chance that an operation's messages reach a node other than the one that it is sent to."""


class RandomGroupsSearch(SampledSearch):
    """Samples runs without crashes."""

    @override
    def _start_run(self, starts: Sequence[int]) -> int:
        self._group, self._held = set[str](), set[Hashable]()
        return self._random.choice(starts)

    @override
    def _choose(self, fields: Fields) -> tuple[Move, int] | None:
        random, steps = self._random, list(self.tables.successors(fields))
        deliveries = [(move, new) for move, new in steps if move.kind == "deliver"]
        options = [
            (move, new)
            for move, new in deliveries
            if move.node in self._group and _envelope(move) not in self._held
        ]
        if not (options := options or [step for step in steps if step[0].kind == "invoke"]):
            return None
        move, _ = chosen = random.choice(options)
        if move.kind == "invoke":
            self._held = {_envelope(move) for move, _ in deliveries}
            self._group = {move.node, *(n.id for n in self.nodes if random.random() < GROUP_SHARE)}
        return chosen


def _envelope(move: Move) -> Hashable:
    return move.src, move.node, move.msg
