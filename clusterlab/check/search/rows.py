"""The building blocks of the search tables: cells, rows of state deltas, and weights."""

from collections.abc import Callable, Sequence
from typing import Any, NamedTuple, TypeAlias

from clusterlab.check.search.inboxes import Inbox
from clusterlab.check.search.moves import Move

Fields: TypeAlias = Sequence[int]
"""An unpacked state: one cell ID per node, then the ghost ID, then the budget ID."""


class LazyTable[K, V](dict[K, V]):
    """A dict that computes each entry on first access."""

    __slots__ = ("_make",)

    def __init__(self, make: Callable[[K], V]) -> None:
        super().__init__()
        self._make = make

    def __missing__(self, key: K) -> V:
        value = self[key] = self._make(key)
        return value


DeltaTable: TypeAlias = LazyTable[int, int]
"""Maps a field's value to the delta to add to the packed state."""

FieldDelta: TypeAlias = tuple[int, DeltaTable]
"""A (position, table) pair, for a delta that depends on the field at that position."""


class Cell(NamedTuple):
    """A node's local state, its inbox, and the client operations not yet submitted to it."""

    local: int
    inbox: Inbox
    requests: tuple[int, ...]


class PendingStep(NamedTuple):
    """A message, an operation, a timer or a detector's event that a node may handle next."""

    node: int
    trigger: Any
    """The ID of a message, or a timer."""
    after: Cell
    """The node's cell without the trigger, unless that `is_in_inbox`."""
    costs: tuple[str, ...] = ()
    is_in_inbox: bool = False


class EnabledMove(NamedTuple):
    """An enabled move, with the deltas that it adds to the packed state."""

    move: Move
    delta: int
    field_deltas: tuple[FieldDelta, ...]


SingleFieldMove: TypeAlias = tuple[int, int, DeltaTable]
MultiFieldMove: TypeAlias = tuple[int, tuple[FieldDelta, ...]]
Row: TypeAlias = tuple[list[int], list[SingleFieldMove], list[MultiFieldMove], int]
"""The enabled moves for one cell and budget.

The first three items group the moves by how many `FieldDelta` entries they have: zero, exactly one,
or several. The last item is the total number of moves, including those that don't change the state.
"""


def weights_for(capacities: Sequence[int]) -> list[int]:
    """Return packing weights for fields with these capacities. The last field has weight 1.

    The weights are deliberately irregular. Python hashes integers modulo 2**61 - 1, so with powers
    of two, fields that are 61 bits apart would cause hash collisions. The results would still be
    correct, but the state table would be slow.
    """
    weights: list[int] = []
    max_sum = 0  # the maximum sum of all fields with smaller weights
    golden = 0x9E3779B97F4A7C15
    for number, capacity in enumerate(reversed(capacities), 1):
        irregular = max_sum * (golden * number % (1 << 64)) >> 64
        weight = (max_sum + irregular + 1) | 1 if max_sum else 1
        weights.append(weight)
        max_sum += (capacity - 1) * weight
    return weights[::-1]
