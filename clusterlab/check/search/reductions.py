"""State-space reductions that preserve the verdict: symmetry and partial-order reduction."""

from collections.abc import Callable, Hashable, Iterator, Sequence
from functools import partial
from operator import getitem
from typing import Any, NamedTuple

from clusterlab.check.global_state import NodeView
from clusterlab.check.properties import Ghost, Property
from clusterlab.check.search.evaluator import PropertyEvaluator
from clusterlab.check.search.node_steps import Clock, StepTable
from clusterlab.check.search.partial_order import Postponing
from clusterlab.check.search.rows import Cell, Differences, Fields, LazyTable
from clusterlab.check.search.symmetry import AlikeLocals, Groups, Renaming, renamed
from clusterlab.check.search.tables import Rules, Tables
from clusterlab.core.errors import ScenarioError
from clusterlab.core.node import Node


class Orbits:
    """Finds the representative state of an orbit.

    An orbit is a set of states that are permutations of each other.

    Trying every permutation would be slow. Instead, each cell has a signature (`sign`) that
    renaming doesn't change, and only the permutations that sort each group's signatures are tried.
    Usually there is only one such permutation.
    """

    def __init__(self, tables: Tables, locals_: AlikeLocals) -> None:
        self._tables = tables
        self._locals = locals_
        self._renaming = locals_.renaming
        ways = range(len(self._renaming.names))
        self._cells = [
            [LazyTable(partial(self._cell, way, i)) for i in range(tables.nodes)] for way in ways
        ]
        """Indexed by permutation, node and cell: the corresponding cell after renaming."""
        self.parts: list[list[Differences]] = [self._way(way) for way in ways]
        """Indexed by permutation and field: the field's contribution to the renamed state."""
        self._numbers: dict[Hashable, int] = {}
        moving = [i for members in self._renaming.members for i in members]
        self._signs = [(i, LazyTable(self._sign_maker(i))) for i in moving]
        self._sorting = LazyTable(self._ways_that_sort)
        """Maps signatures to the entries of `parts` for the permutations that sort them."""

    def canonical(self, state: int) -> int:
        """Return the smallest state produced by any permutation that sorts the signatures."""
        fields = self._tables.unpack(state)
        ways = self._sorting[tuple([table[fields[i]] for i, table in self._signs])]
        if len(ways) == 1:
            return sum(map(getitem, ways[0], fields))
        return min([sum(map(getitem, parts, fields)) for parts in ways])

    def images(self, fields: Fields) -> Iterator[list[int]]:
        """Yield the fields of this state under every permutation except the identity."""
        for way, _, _ in self._renaming.ways():
            yield self._tables.unpack(sum(map(getitem, self.parts[way], fields)))

    def _way(self, way: int) -> list[Differences]:
        weights, places = self._tables.weights, self._renaming.places[way]
        cells = self._cells[way]

        def part(i: int) -> Callable[[int], int]:
            return lambda cid: cells[i][cid] * weights[places[i]]

        def ghost(gid: int) -> int:
            if not self._tables.ghosts:
                return 0
            values = self._tables.ghost_values[gid]
            return self._tables.ghost(renamed(values, self._renaming.names[way])) * weights[-2]

        def budget_(budget: int) -> int:
            cut = self._tables.budgets.cut(budget)
            if not cut:
                return budget
            cuts = self._tables.rules.cuts
            apart = frozenset(places[i] for i in cuts[cut - 1])
            if 0 in apart:  # a partition is named by the side without the first node
                apart = frozenset(range(self._tables.nodes)) - apart
            return self._tables.budgets.with_cut(budget, cuts.index(apart) + 1)

        return [
            *(LazyTable(part(i)) for i in range(self._tables.nodes)),
            LazyTable(ghost),
            LazyTable(budget_),
        ]

    def _cell(self, way: int, i: int, cid: int) -> int:
        places, letters = self._renaming.places[way], self._locals.letter_at[way]
        network = self._tables.rules.discipline
        cell = self._tables.cells[i][cid]
        local = self._locals.local_at[way][i][cell.local]
        inbox = network.renamed(cell.inbox, letters.__getitem__, places)
        wishes = tuple(sorted(letters[wish] for wish in cell.wishes))
        return self._tables.cell(places[i], Cell(local, inbox, wishes))

    def _sign_maker(self, i: int) -> Callable[[int], int]:
        places, locals_ = self._renaming.places, self._locals
        ways = range(len(places))

        def orbit(letter: int) -> int:
            return min(locals_.letter_at[way][letter] for way in ways)

        def make(cid: int) -> int:
            cell = self._tables.cells[i][cid]
            messages = self._tables.rules.discipline.letters(cell.inbox)
            sign: Any = (
                min((places[way][i], locals_.local_at[way][i][cell.local]) for way in ways),
                tuple(sorted(map(orbit, messages))),
                tuple(sorted(map(orbit, cell.wishes))),
            )
            return self._numbers.setdefault(sign, len(self._numbers))

        return make

    def _ways_that_sort(self, signs: tuple[int, ...]) -> list[list[Differences]]:
        sign_of = {i: sign for (i, _), sign in zip(self._signs, signs, strict=True)}
        found = []
        for way, places in enumerate(self._renaming.places):
            after = {places[i]: sign for i, sign in sign_of.items()}
            rows = ([after[i] for i in members] for members in self._renaming.members)
            if all(row == sorted(row) for row in rows):
                found.append(self.parts[way])
        return found


class Reductions(NamedTuple):
    """The reductions that a search uses."""

    orbits: Orbits | None
    blind: str
    """If an enabled option requires predicates to declare their messages, that option's name."""
    said: Callable[[], Sequence[str]]


def local_tables(
    nodes: list[Node],
    rules: Rules,
    clock: Clock,
    bound: Callable[[NodeView], bool] | None,
    properties: tuple[Property, ...],
    symmetry: Groups,
) -> tuple[StepTable, list[Ghost]]:
    """Build the step table and the ghost variables.

    With symmetry reduction, both check at run time that the nodes are interchangeable.
    """
    with_ghost = [(prop, prop.ghost) for prop in properties if prop.ghost is not None]
    if not symmetry:
        found = StepTable(nodes, clock=clock, bound=bound, properties=properties)
        return found, [ghost for _, ghost in with_ghost]
    renaming = Renaming(nodes, symmetry)
    for group in renaming.groups:
        crashable = [name for name in group if name in rules.crashing]
        if rules.spare_crashes and crashable and len(crashable) < len(group):
            raise ScenarioError(
                f"crashable={tuple(rules.crashing)!r} includes only some of {', '.join(group)}, "
                "but `symmetry` declares them interchangeable. Include all of them or none."
            )
    network = rules.discipline
    alike = AlikeLocals(
        nodes,
        renaming=renaming,
        in_order=network.name == "fifo",
        last_deaths=network.keeps and not any(prop.messages is not None for prop in properties),
        clock=clock,
        bound=bound,
        properties=properties,
    )
    return alike, [renaming.checked(ghost, prop.name) for prop, ghost in with_ghost]


def reductions_of(tables: Tables, judge: PropertyEvaluator, partial_order: bool) -> Reductions:
    """Set up the reductions for a search, along with their descriptions for the report."""
    alike = tables.locals if isinstance(tables.locals, AlikeLocals) else None
    orbits = None if alike is None else Orbits(tables, alike)
    postponing = Postponing(tables, judge) if partial_order else None
    tables.keep = None if postponing is None else postponing.keep
    blind = "partial_order" if partial_order else ""
    if alike is not None and alike.last_deaths and tables.rules.spare_crashes:
        blind = blind or "symmetry (with crashes)"

    def said() -> list[str]:
        sentences = []
        if alike is not None:
            sentences.append(
                "states that differ only by swapping symmetric nodes count as one "
                f"({alike.renaming})"
            )
            if alike.last_deaths and tables.rules.spare_crashes:
                sentences.append(
                    "a crash during a broadcast is modeled as a crash after it plus message "
                    "loss, so the counterexample may be one move longer per crash"
                )
        if postponing is not None:
            sentences.append(
                f"partial-order reduction postponed {postponing.put_off:,} kinds of moves that "
                "can't affect any property"
            )
        return sentences

    return Reductions(orbits, blind, said)
