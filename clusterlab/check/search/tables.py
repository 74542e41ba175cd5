"""Packs a cluster state into one integer, and stores its transitions as tables of deltas.

A *cell* is one node together with the messages in flight to it. A node's moves depend only on its
own cell. These moves change that cell, the inboxes of the receivers, and the shared ghost variables
and budgets. Each cell's moves can therefore be computed once and stored as deltas: the next state
is the current state plus a few integers from these tables.

A state is `sum(field * weight)`, where each weight exceeds the maximum sum of all fields with
smaller weights. Unlike a hash, this encoding is unique for each state.
"""

from collections.abc import Callable, Collection, Hashable, Iterable, Iterator, Sequence
from functools import partial
from typing import Any, Literal, NamedTuple, TypeAlias

from clusterlab.check.global_state import Envelope
from clusterlab.check.properties import Ghost
from clusterlab.check.search.budgets import Budgets, Timers, timer_kind
from clusterlab.check.search.inboxes import EMPTY, Discipline
from clusterlab.check.search.moves import Move
from clusterlab.check.search.node_steps import NoteKey, Outcome, StepTable
from clusterlab.check.search.rows import (
    Add,
    Cell,
    Differences,
    Fields,
    LazyTable,
    More,
    One,
    Possible,
    Row,
    weights_for,
)
from clusterlab.core.errors import ScenarioError
from clusterlab.core.node import WORLD
from clusterlab.core.result import Violation
from clusterlab.core.values import freeze

CELL_BITS, GHOST_BITS = 26, 24
"""The number of bits for a cell ID and for a ghost ID in a packed state."""

Restarts: TypeAlias = Literal["keep", "lose", "either", "never"]


Keep: TypeAlias = Callable[[int, int, int, list[Possible]], list[Possible]]
"""A filter that takes (node, cell, budget, enabled moves) and returns the moves to explore."""


class Rules(NamedTuple):
    """The network model, and the faults and timers that a model allows."""

    discipline: Discipline
    timers: Timers
    restarts: Restarts
    crashing: Collection[str]
    ticks: int
    spare_crashes: bool
    """Whether the model allows any crashes."""
    cuts: tuple[frozenset[int], ...] = ()
    """The possible partitions, each given as the side that doesn't contain the first node."""


class Tables:
    """Packs and unpacks cluster states, and computes the transitions between them."""

    def __init__(
        self, locals_: StepTable, rules: Rules, budgets: Budgets, ghosts: Sequence[Ghost]
    ) -> None:
        self.locals = locals_
        self.rules = rules
        self.budgets = budgets
        self.ghosts = ghosts
        self.nodes = len(locals_.ids)
        self.weights = weights_for(
            [1 << CELL_BITS] * self.nodes + [1 << GHOST_BITS if ghosts else 1, budgets.size]
        )
        self.cells: list[list[Cell]] = [[] for _ in locals_.ids]
        self.ghost_values: list[tuple[Any, ...]] = []
        self.broken: list[tuple[Move, Violation]] = []
        """The violating steps in the rows computed since this list was last cleared."""
        self.keep: Keep | None = None
        """Selects the moves of a cell to explore. If None, all moves are explored."""
        self._cell_ids: list[dict[Cell, int]] = [{} for _ in locals_.ids]
        self._ghost_ids: dict[Hashable, int] = {}
        self._batches = LazyTable[tuple[int, int, tuple[int, ...]], Differences](self._batch)
        self._note_tables: dict[Hashable, Differences] = {}
        self._tick_tables = [LazyTable(partial(self._ticked, j)) for j in range(self.nodes)]
        self.rows_by_budget = [
            [LazyTable(partial(self._row, i, budget)) for i in range(self.nodes)]
            for budget in range(budgets.size)
        ]
        """Indexed by budget, node and cell: the enabled moves."""
        ones = [at for at, weight in enumerate(self.weights) if weight == 1]
        self.split_weights = self.weights[: ones[0]], [0] * (len(ones) - 1)
        """A pair: the divisors for unpacking a state, and zeros for the unused trailing fields.

        The remainder of the last division is the field between those two groups.
        """

    # --- states and their fields ---

    def pack(self, fields: Fields) -> int:
        """Pack fields into a state."""
        return sum(field * weight for field, weight in zip(fields, self.weights, strict=True))

    def unpack(self, state: int) -> list[int]:
        """Unpack a state into its fields."""
        heavy, light = self.split_weights
        fields = []
        for weight in heavy:
            field, state = divmod(state, weight)
            fields.append(field)
        return [*fields, state, *light]

    def cell(self, i: int, cell: Cell) -> int:
        """Return the ID of a cell of node `i`. A new cell is assigned a new ID."""
        known = self._cell_ids[i].get(cell)
        if known is None:
            known = self._cell_ids[i][cell] = len(self.cells[i])
            self.cells[i].append(cell)
            if known >> CELL_BITS:
                raise ScenarioError(
                    f"{self.locals.ids[i]} and its inbox have more than {1 << CELL_BITS:,} "
                    "states, which is the checker's limit. Make the model smaller."
                )
        return known

    def ghost(self, values: tuple[Any, ...]) -> int:
        """Return the ID of this combination of ghost values, assigning a new ID if necessary."""
        key = freeze(values)
        known = self._ghost_ids.get(key)
        if known is None:
            known = self._ghost_ids[key] = len(self.ghost_values)
            self.ghost_values.append(values)
            if known >> GHOST_BITS:
                raise ScenarioError(
                    f"The ghost variables have taken more than {1 << GHOST_BITS:,} values, which "
                    "is the checker's limit. Store less history in them."
                )
        return known

    def mail(self, cells: Iterable[Cell]) -> tuple[Envelope, ...]:
        """Return the messages in flight to these cells."""
        letters, of = self.locals.letters, self.rules.discipline.letters
        return tuple(letters[letter] for cell in cells for letter in of(cell.inbox))

    # --- enabled moves ---

    def _row(self, i: int, budget: int, cid: int) -> Row:
        none: list[int] = []
        one: list[One] = []
        more: list[More] = []
        count = 0
        moves = list(self.possible(i, cid, budget))
        for _, delta, adds in moves if self.keep is None else self.keep(i, cid, budget, moves):
            count += 1
            if not adds:
                if delta:
                    none.append(delta)
            elif len(adds) == 1:
                one.append((delta, *adds[0]))
            else:
                more.append((delta, adds))
        return none, one, more, count

    def all_possible(self, fields: Fields) -> Iterator[tuple[Move, int]]:
        """Yield each enabled move in a state, with the state that it leads to."""
        state = self.pack(fields)
        for i in range(self.nodes):
            for move, delta, adds in self.possible(i, fields[i], fields[-1]):
                yield move, state + delta + sum(table[fields[j]] for j, table in adds)

    def possible(self, i: int, cid: int, budget: int) -> Iterator[Possible]:
        """Yield the enabled moves for a cell of node `i` with the given budget."""
        cell = self.cells[i][cid]
        local = self.locals.states[i][cell.local]
        if local.up:
            yield from self._kill(
                i, cell, budget
            )  # first, so that paths prefer it to equivalent moves
            yield from self._arrivals(i, cell, budget)
            yield from self._client_requests(i, cell, budget)
            yield from self._firings(i, cell, budget)
        else:
            yield from self._drops_while_down(i, cell, budget)
            yield from self._restarts(i, cell, budget)
        if i == 0 and self.rules.ticks:
            yield from self._tick(budget)
        if i == 0 and self.rules.cuts:
            yield from self._cuts(budget)

    def _arrivals(self, i: int, cell: Cell, budget: int) -> Iterator[Possible]:
        network = self.rules.discipline
        cut = self.budgets.cut(budget) if self.rules.cuts else 0
        for letter in network.heads(cell.inbox):
            if cut and self._is_cut_off(letter, cut):
                yield from self._lose(i, cell, letter, budget, ())
                continue
            after = Cell(cell.local, network.take(cell.inbox, letter), cell.wishes)
            yield from self._stepping(i, cell, after, letter, budget, ())
            if not network.keeps:
                if self.budgets.spend(budget, ("duplicates",)) is not None:
                    for made in self._stepping(i, cell, cell, letter, budget, ("duplicates",)):
                        yield made._replace(move=made.move._replace(copy=True))
                yield from self._lose(i, cell, letter, budget, ("losses",))

    def _client_requests(self, i: int, cell: Cell, budget: int) -> Iterator[Possible]:
        for request in dict.fromkeys(cell.wishes):
            at = cell.wishes.index(request)
            after = cell._replace(wishes=cell.wishes[:at] + cell.wishes[at + 1 :])
            yield from self._stepping(i, cell, after, request, budget, ())

    def _firings(self, i: int, cell: Cell, budget: int) -> Iterator[Possible]:
        for timer in self.locals.ordered_timers[i][cell.local]:
            kind = timer_kind(self.rules.timers, timer)
            yield from self._stepping(i, cell, cell, timer, budget, (kind,))

    def _stepping(
        self, i: int, cell: Cell, after: Cell, trigger: Any, budget: int, costs: tuple[str, ...]
    ) -> Iterator[Possible]:
        """Yield the outcomes of a step of node `i`, including crashes partway through it."""
        left = self.budgets.spend(budget, costs)
        if left is None:
            return
        for outcome in self.locals.steps(i, cell.local, trigger):
            yield from self._make(i, cell, after, outcome, left - budget)
        if self._may_crash(i):
            left = self.budgets.spend(budget, (*costs, "crashes"))
            if left is not None:
                for outcome in self.locals.deaths(i, cell.local, trigger):
                    yield from self._make(i, cell, after, outcome, left - budget)

    def _may_crash(self, i: int) -> bool:
        return self.rules.spare_crashes and self.locals.ids[i] in self.rules.crashing

    def _kill(self, i: int, cell: Cell, budget: int) -> Iterator[Possible]:
        if not self._may_crash(i):
            return
        left = self.budgets.spend(budget, ("crashes",))
        if left is not None:
            dead = self.locals.killed(i, cell.local)
            wrong = self.locals.died(i, cell.local)
            outcome = Outcome(dead, (), (), Move("kill", self.locals.ids[i]), wrong)
            yield from self._make(i, cell, cell, outcome, left - budget)

    def _restarts(self, i: int, cell: Cell, budget: int) -> Iterator[Possible]:
        how = self.rules.restarts
        for disk in {"either": ("keep", "lose"), "never": ()}.get(how, (how,)):
            lid, outcomes = self.locals.reborn(i, cell.local, disk)
            for outcome in outcomes:
                yield from self._reborn(i, cell, outcome, disk, 0)
            left = self.budgets.spend(budget, ("crashes",)) if self._may_crash(i) else None
            if left is not None:
                for outcome in self.locals.deaths(i, lid, None):
                    yield from self._reborn(i, cell, outcome, disk, left - budget)

    def _reborn(
        self, i: int, cell: Cell, outcome: Outcome, disk: str, spent: int
    ) -> Iterator[Possible]:
        move = outcome.move._replace(kind="restart", disk=disk)
        yield from self._make(i, cell, cell, outcome._replace(move=move), spent)

    def _drops_while_down(self, i: int, cell: Cell, budget: int) -> Iterator[Possible]:
        """Drop messages to a crashed node without using the loss budget."""
        if not self.rules.discipline.keeps:
            for letter in self.rules.discipline.heads(cell.inbox):
                yield from self._lose(i, cell, letter, budget, ())

    def _lose(
        self, i: int, cell: Cell, letter: int, budget: int, costs: tuple[str, ...]
    ) -> Iterator[Possible]:
        left = self.budgets.spend(budget, costs)
        if left is not None:
            src, dst, msg = self.locals.letters[letter]
            after = cell._replace(inbox=self.rules.discipline.take(cell.inbox, letter))
            outcome = Outcome(cell.local, (), (), Move("drop", dst, src, msg))
            yield from self._make(i, cell, after, outcome, left - budget)

    def _is_cut_off(self, letter: int, cut: int) -> bool:
        src, dst, _ = self.locals.letters[letter]
        apart, index = self.rules.cuts[cut - 1], self.locals.index
        return (index[src] in apart) is not (index[dst] in apart)

    def _cuts(self, budget: int) -> Iterator[Possible]:
        if self.budgets.cut(budget):
            whole = self.budgets.with_cut(budget, 0)
            yield Possible(Move("heal", WORLD), whole - budget, ())
            return
        left = self.budgets.spend(budget, ("partitions",))
        if left is not None:
            for cut, apart in enumerate(self.rules.cuts, 1):
                sides: tuple[list[str], list[str]] = ([], [])
                for j, name in enumerate(self.locals.ids):
                    sides[j in apart].append(name)
                move = Move("partition", WORLD, groups=tuple(map(tuple, sides)))
                yield Possible(move, self.budgets.with_cut(left, cut) - budget, ())

    def _tick(self, budget: int) -> Iterator[Possible]:
        left = self.budgets.spend(budget, ("ticks",))
        if left is not None:
            adds = tuple(enumerate(self._tick_tables))
            yield Possible(Move("tick", WORLD), left - budget, adds)

    def _ticked(self, j: int, cid: int) -> int:
        cell = self.cells[j][cid]
        after = cell._replace(local=self.locals.ticked(j, cell.local))
        return (self.cell(j, after) - cid) * self.weights[j]

    # --- deltas ---

    def _make(
        self, i: int, cell: Cell, after: Cell, outcome: Outcome, spent: int
    ) -> tuple[Possible, ...]:
        """Convert an outcome to deltas.

        If the outcome violates a property, add the step to `broken` instead.
        """
        if outcome.wrong is not None:
            self.broken.append((outcome.move, outcome.wrong))
            return ()
        inbox = after.inbox
        adds: list[Add] = []
        if outcome.sends:
            by_node: dict[int, list[int]] = {}
            for j, letter in outcome.sends:
                by_node.setdefault(j, []).append(letter)
            own = by_node.pop(i, None)
            if own is not None:
                inbox = self.rules.discipline.put(inbox, tuple(own), i)
            adds = [(j, self._batches[i, j, tuple(letters)]) for j, letters in by_node.items()]
        if outcome.notes:
            adds.append((self.nodes, self._notes(outcome.notes)))
        new = self.cell(i, Cell(outcome.local, inbox, after.wishes))
        delta = (new - self.cell(i, cell)) * self.weights[i] + spent
        return (Possible(outcome.move, delta, tuple(adds)),)

    def _batch(self, sent: tuple[int, int, tuple[int, ...]]) -> Differences:
        """Return the deltas for adding one node's messages to another node's inbox."""
        i, j, letters = sent
        put, cells, weight = self.rules.discipline.put, self.cells[j], self.weights[j]

        def make(cid: int) -> int:
            cell = cells[cid]
            after = Cell(cell.local, put(cell.inbox, letters, i), cell.wishes)
            return (self.cell(j, after) - cid) * weight

        return LazyTable(make)

    def _notes(self, notes: tuple[NoteKey, ...]) -> Differences:
        key = freeze(notes)
        known = self._note_tables.get(key)
        if known is None:

            def make(gid: int) -> int:
                values = list(self.ghost_values[gid])
                for node, name, data in notes:
                    for at, ghost in enumerate(self.ghosts):
                        values[at] = ghost.fold(values[at], node, name, data)
                return (self.ghost(tuple(values)) - gid) * self.weights[self.nodes]

            known = self._note_tables[key] = LazyTable(make)
        return known

    def left_out(self, pruned: int) -> list[str]:
        """Describe the behavior that the budgets, `constraint` and `prune` excluded."""
        limits = [
            f"runs that exceed {kind}={limit}" if limit else f"runs with {kind}"
            for kind, limit in self.budgets.limits.items()
            if kind in self.budgets.used_up
        ]
        if cut := self.locals.cut_by_bound:
            limits.append(f"states beyond the bound ({cut:,} distinct steps were skipped)")
        return [*limits, *([f"the successors of {pruned:,} pruned states"] if pruned else [])]

    # --- initial states ---

    def beginnings(self, wishes: Sequence[tuple[int, int]]) -> list[tuple[tuple[Move, ...], int]]:
        """Return the initial states with their start moves.

        There is one initial state for each combination of choices.
        """
        cells = [
            self.cell(i, Cell(self.locals.unborn(i), EMPTY, tuple(w for j, w in wishes if i == j)))
            for i in range(self.nodes)
        ]
        ghost = self.ghost(tuple(variable.initial for variable in self.ghosts))
        found: list[tuple[tuple[Move, ...], int]] = [
            ((), self.pack([*cells, ghost, self.budgets.start]))
        ]
        for i in range(self.nodes):
            later = []
            for moves, state in found:
                fields = self.unpack(state)
                cell = self.cells[i][fields[i]]
                for outcome in self.locals.steps(i, cell.local, None):
                    for _, delta, adds in self._make(i, cell, cell, outcome, 0):
                        new = state + delta + sum(table[fields[j]] for j, table in adds)
                        later.append(((*moves, outcome.move), new))
            found = later
        return found
