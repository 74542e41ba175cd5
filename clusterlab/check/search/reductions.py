"""State-space reductions that preserve the verdict: symmetry and partial-order reduction."""

from collections.abc import Callable, Hashable, Iterator, Sequence
from functools import partial
from operator import getitem
from typing import Any, NamedTuple

from clusterlab.check.global_state import NodeView
from clusterlab.check.properties import Ghost, Property
from clusterlab.check.search.evaluator import PropertyEvaluator
from clusterlab.check.search.node_steps import BoundedClock, StepTable
from clusterlab.check.search.partial_order import PartialOrderReduction
from clusterlab.check.search.rows import Cell, DeltaTable, Fields, LazyTable
from clusterlab.check.search.symmetry import (
    NodePermutations,
    SymmetricStepTable,
    SymmetryGroups,
    rename_nodes,
)
from clusterlab.check.search.tables import ModelRules, TransitionTables
from clusterlab.core.errors import ScenarioError
from clusterlab.core.node import Node


class Orbits:
    """Finds the representative state of an orbit.

    An orbit is a set of states that are permutations of each other.

    Trying every permutation would be slow. Instead, each cell has a signature that
    renaming doesn't change, and only the permutations that sort each group's signatures are tried.
    Usually there is only one such permutation.
    """

    def __init__(self, tables: TransitionTables, step_table: SymmetricStepTable) -> None:
        self._tables = tables
        self._step_table = step_table
        self._permutations = step_table.permutations
        candidates = range(len(self._permutations.names))
        self._cells = [
            [
                LazyTable(partial(self._rename_cell, permutation, i))
                for i in range(tables.node_count)
            ]
            for permutation in candidates
        ]
        """Indexed by permutation, node and cell: the corresponding cell after renaming."""
        self.contributions: list[list[DeltaTable]] = [
            self._field_contributions(permutation) for permutation in candidates
        ]
        """Indexed by permutation and field: the field's contribution to the renamed state."""
        self._signature_ids: dict[Hashable, int] = {}
        symmetric_nodes = [i for members in self._permutations.members for i in members]
        self._signatures = [(i, LazyTable(self._signature_function(i))) for i in symmetric_nodes]
        self._sorting_permutations = LazyTable(self._permutations_that_sort)
        """Maps signatures to the entries of `contributions` for the permutations that sort them."""

    def canonical(self, state: int) -> int:
        """Return the smallest state produced by any permutation that sorts the signatures."""
        fields = self._tables.unpack(state)
        candidates = self._sorting_permutations[
            tuple([table[fields[i]] for i, table in self._signatures])
        ]
        if len(candidates) == 1:
            return sum(map(getitem, candidates[0], fields))
        return min([sum(map(getitem, contributions, fields)) for contributions in candidates])

    def images(self, fields: Fields) -> Iterator[list[int]]:
        """Yield the fields of this state under every permutation except the identity."""
        for permutation, _, _ in self._permutations.non_identity():
            yield self._tables.unpack(sum(map(getitem, self.contributions[permutation], fields)))

    def _field_contributions(self, permutation: int) -> list[DeltaTable]:
        weights, new_indexes = self._tables.weights, self._permutations.new_indexes[permutation]
        cells = self._cells[permutation]

        def cell_part(i: int) -> Callable[[int], int]:
            return lambda cell_id: cells[i][cell_id] * weights[new_indexes[i]]

        def ghost_part(ghost_id: int) -> int:
            if not self._tables.ghosts:
                return 0
            values = self._tables.ghost_values[ghost_id]
            return (
                self._tables.intern_ghost(
                    rename_nodes(values, self._permutations.names[permutation])
                )
                * weights[-2]
            )

        def budget_part(budget: int) -> int:
            partition = self._tables.budgets.partition(budget)
            if not partition:
                return budget
            partitions = self._tables.rules.partitions
            side = frozenset(new_indexes[i] for i in partitions[partition - 1])
            if 0 in side:  # a partition is named by the side without the first node
                side = frozenset(range(self._tables.node_count)) - side
            return self._tables.budgets.with_partition(budget, partitions.index(side) + 1)

        return [
            *(LazyTable(cell_part(i)) for i in range(self._tables.node_count)),
            LazyTable(ghost_part),
            LazyTable(budget_part),
        ]

    def _rename_cell(self, permutation: int, i: int, cell_id: int) -> int:
        new_indexes, renamed_message = (
            self._permutations.new_indexes[permutation],
            self._step_table.renamed_message[permutation],
        )
        network = self._tables.rules.network
        cell = self._tables.cells[i][cell_id]
        local = self._step_table.renamed_state[permutation][i][cell.local]
        inbox = network.renamed(cell.inbox, renamed_message.__getitem__, new_indexes)
        requests = tuple(sorted(renamed_message[request] for request in cell.requests))
        return self._tables.intern_cell(new_indexes[i], Cell(local, inbox, requests))

    def _signature_function(self, i: int) -> Callable[[int], int]:
        new_indexes, step_table = self._permutations.new_indexes, self._step_table
        candidates = range(len(new_indexes))

        def canonical_message(message_id: int) -> int:
            return min(
                step_table.renamed_message[permutation][message_id] for permutation in candidates
            )

        def signature_id(cell_id: int) -> int:
            cell = self._tables.cells[i][cell_id]
            messages = self._tables.rules.network.message_ids(cell.inbox)
            signature: Any = (
                min(
                    (
                        new_indexes[permutation][i],
                        step_table.renamed_state[permutation][i][cell.local],
                    )
                    for permutation in candidates
                ),
                tuple(sorted(map(canonical_message, messages))),
                tuple(sorted(map(canonical_message, cell.requests))),
            )
            return self._signature_ids.setdefault(signature, len(self._signature_ids))

        return signature_id

    def _permutations_that_sort(self, signatures: tuple[int, ...]) -> list[list[DeltaTable]]:
        signature_of = {
            i: signature for (i, _), signature in zip(self._signatures, signatures, strict=True)
        }
        contributions = []
        for permutation, new_indexes in enumerate(self._permutations.new_indexes):
            after = {new_indexes[i]: signature for i, signature in signature_of.items()}
            rows = ([after[i] for i in members] for members in self._permutations.members)
            if all(row == sorted(row) for row in rows):
                contributions.append(self.contributions[permutation])
        return contributions


class Reductions(NamedTuple):
    """The reductions that a search uses."""

    orbits: Orbits | None
    option_needing_messages: str
    """If an enabled option requires predicates to declare their messages, that option's name."""
    describe: Callable[[], Sequence[str]]


def build_step_table(
    nodes: list[Node],
    rules: ModelRules,
    clock: BoundedClock,
    constraint: Callable[[NodeView], bool] | None,
    properties: tuple[Property, ...],
    symmetry: SymmetryGroups,
    *,
    keeps_dict_order: bool,
) -> tuple[StepTable, list[Ghost]]:
    """Build the step table and the ghost variables.

    With symmetry reduction, both check at run time that the nodes are interchangeable.
    """
    with_ghost = [(prop, prop.ghost) for prop in properties if prop.ghost is not None]
    options: dict[str, Any] = {
        "clock": clock,
        "constraint": constraint,
        "properties": properties,
        "is_crash_stop": rules.restarts == "never",
        "keeps_dict_order": keeps_dict_order,
    }
    if not symmetry:
        return StepTable(nodes, **options), [ghost for _, ghost in with_ghost]
    permutations = NodePermutations(nodes, symmetry)
    for group in permutations.groups:
        crashable = [name for name in group if name in rules.crashable]
        if rules.allows_crashes and crashable and len(crashable) < len(group):
            raise ScenarioError(
                f"crashable={tuple(rules.crashable)!r} includes only some of {', '.join(group)}, "
                "but `symmetry` declares them interchangeable. Include all of them or none."
            )
    network = rules.network
    symmetric = SymmetricStepTable(
        nodes,
        permutations=permutations,
        in_order=network.name == "fifo",
        crashes_after_broadcast=network.redelivers
        and not any(prop.messages is not None for prop in properties),
        **options,
    )
    return symmetric, [permutations.checked_ghost(ghost, prop.name) for prop, ghost in with_ghost]


def build_reductions(
    tables: TransitionTables, evaluator: PropertyEvaluator, partial_order: bool
) -> Reductions:
    """Set up the reductions for a search, along with their descriptions for the report."""
    symmetric = tables.step_table if isinstance(tables.step_table, SymmetricStepTable) else None
    orbits = None if symmetric is None else Orbits(tables, symmetric)
    partial_order_reduction = PartialOrderReduction(tables, evaluator) if partial_order else None
    tables.move_filter = (
        None if partial_order_reduction is None else partial_order_reduction.select_moves
    )
    option_needing_messages = "partial_order" if partial_order else ""
    if symmetric is not None and symmetric.crashes_after_broadcast and tables.rules.allows_crashes:
        option_needing_messages = option_needing_messages or "symmetry (with crashes)"

    def describe() -> list[str]:
        descriptions = []
        if symmetric is not None:
            descriptions.append(
                "states that differ only by swapping symmetric nodes count as one "
                f"({symmetric.permutations})"
            )
            if symmetric.crashes_after_broadcast and tables.rules.allows_crashes:
                descriptions.append(
                    "a crash during a broadcast is modeled as a crash after it plus message "
                    "loss, so the counterexample may be one move longer per crash"
                )
        if partial_order_reduction is not None:
            descriptions.append(
                f"partial-order reduction postponed {partial_order_reduction.postponed_count:,} "
                "kinds of moves that can't affect any property"
            )
        return descriptions

    return Reductions(orbits, option_needing_messages, describe)
