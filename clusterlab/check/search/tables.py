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
from itertools import chain
from typing import Any, Literal, NamedTuple, TypeAlias

from clusterlab.check.global_state import Envelope
from clusterlab.check.properties import Ghost
from clusterlab.check.search.budgets import Budgets, Timers, describe_budget, timer_kind
from clusterlab.check.search.inboxes import EMPTY_INBOX, NetworkModel
from clusterlab.check.search.moves import Move, crashes_among
from clusterlab.check.search.node_steps import NodeNote, StepOutcome, StepTable
from clusterlab.check.search.rows import (
    Cell,
    DeltaTable,
    EnabledMove,
    FieldDelta,
    Fields,
    LazyTable,
    MultiFieldMove,
    PendingStep,
    Row,
    SingleFieldMove,
    weights_for,
)
from clusterlab.core.detectors import Detector, Oracle
from clusterlab.core.display.words import pluralize
from clusterlab.core.errors import ScenarioError
from clusterlab.core.node import WORLD
from clusterlab.core.result import Violation
from clusterlab.core.values import canonical_key

CELL_BITS, GHOST_BITS = 26, 24
"""The number of bits for a cell ID and for a ghost ID in a packed state."""

Restarts: TypeAlias = Literal["keep", "lose", "either"]


MoveFilter: TypeAlias = Callable[[int, int, int, list[EnabledMove]], list[EnabledMove]]
"""A filter that takes (node, cell, budget, enabled moves) and returns the moves to explore."""


class ModelRules(NamedTuple):
    """The network model, and the faults and timers that a model allows."""

    network: NetworkModel
    timers: Timers
    restarts: Restarts | Literal["never"]
    crashable: Collection[str]
    ticks: int
    allows_crashes: bool
    """Whether the model allows any crashes."""
    partitions: tuple[frozenset[int], ...] = ()
    """The possible partitions, each given as the side that doesn't contain the first node."""
    start_crashes: int = 0
    """How many nodes may crash partway through their first `on_start`."""
    crashes_lose_messages: bool = False
    """Whether a crashed node's messages in flight may be lost without using a budget."""
    detector: Detector | None = None
    server_count: int = 0
    """The servers are the first nodes. The detector watches only them, and reports only to them."""


class TransitionTables:
    """Packs and unpacks cluster states, and computes the transitions between them."""

    def __init__(
        self, step_table: StepTable, rules: ModelRules, budgets: Budgets, ghosts: Sequence[Ghost]
    ) -> None:
        self.step_table = step_table
        self.rules = rules
        self.budgets = budgets
        self.ghosts = ghosts
        self.node_count = len(step_table.ids)
        self.weights = weights_for(
            [1 << CELL_BITS] * self.node_count + [1 << GHOST_BITS if ghosts else 1, budgets.size]
        )
        self.cells: list[list[Cell]] = [[] for _ in step_table.ids]
        self.ghost_values: list[tuple[Any, ...]] = []
        self.violating_steps: list[tuple[Move, Violation]] = []
        """The violating steps in the rows computed since this list was last cleared."""
        self.move_filter: MoveFilter | None = None
        """Selects the moves of a cell to explore. If None, all moves are explored."""
        self._cell_ids: list[dict[Cell, int]] = [{} for _ in step_table.ids]
        self._ghost_ids: dict[Hashable, int] = {}
        self._send_tables = LazyTable[tuple[int, int, tuple[int, ...]], DeltaTable](
            self._send_deltas
        )
        self._loss_tables = LazyTable(self._loss_deltas)
        self._oracles = LazyTable(self._oracle)
        self._detector_rows = LazyTable(self._detector_row)
        self._note_tables: dict[Hashable, DeltaTable] = {}
        self._tick_tables = [
            LazyTable(partial(self._tick_delta, j)) for j in range(self.node_count)
        ]
        self.rows_by_budget = [
            [LazyTable(partial(self._row, i, budget)) for i in range(self.node_count)]
            for budget in range(budgets.size)
        ]
        """Indexed by budget, node and cell: the enabled moves."""
        ones = [index for index, weight in enumerate(self.weights) if weight == 1]
        self.divisors_and_padding = self.weights[: ones[0]], [0] * (len(ones) - 1)
        """A pair: the divisors for unpacking a state, and zeros for the unused trailing fields.

        The remainder of the last division is the field between those two groups.
        """

    # --- states and their fields ---

    def pack(self, fields: Fields) -> int:
        """Pack fields into a state."""
        return sum(field * weight for field, weight in zip(fields, self.weights, strict=True))

    def unpack(self, state: int) -> list[int]:
        """Unpack a state into its fields."""
        divisors, padding = self.divisors_and_padding
        fields = []
        for weight in divisors:
            field, state = divmod(state, weight)
            fields.append(field)
        return [*fields, state, *padding]

    def intern_cell(self, i: int, cell: Cell) -> int:
        """Return the ID of a cell of node `i`. A new cell is assigned a new ID."""
        cached = self._cell_ids[i].get(cell)
        if cached is None:
            cached = self._cell_ids[i][cell] = len(self.cells[i])
            self.cells[i].append(cell)
            if cached >> CELL_BITS:
                raise ScenarioError(
                    f"{self.step_table.ids[i]} and its inbox have more than {1 << CELL_BITS:,} "
                    "states, which is the checker's limit. Make the model smaller."
                )
        return cached

    def intern_ghost(self, values: tuple[Any, ...]) -> int:
        """Return the ID of this combination of ghost values, assigning a new ID if necessary."""
        key = canonical_key(values)
        cached = self._ghost_ids.get(key)
        if cached is None:
            cached = self._ghost_ids[key] = len(self.ghost_values)
            self.ghost_values.append(values)
            if cached >> GHOST_BITS:
                raise ScenarioError(
                    f"The ghost variables have taken more than {1 << GHOST_BITS:,} values, which "
                    "is the checker's limit. Store less history in them."
                )
        return cached

    def messages_in_flight(self, cells: Iterable[Cell]) -> tuple[Envelope, ...]:
        """Return the messages in flight to these cells."""
        envelopes, message_ids = self.step_table.messages, self.rules.network.message_ids
        return tuple(
            envelopes[message_id] for cell in cells for message_id in message_ids(cell.inbox)
        )

    # --- enabled moves ---

    def _row(self, i: int, budget: int, cell_id: int) -> Row:
        plain_moves: list[int] = []
        single_field_moves: list[SingleFieldMove] = []
        multi_field_moves: list[MultiFieldMove] = []
        count = 0
        moves = list(self.enabled_moves(i, cell_id, budget))
        for _, delta, field_deltas in (
            moves if self.move_filter is None else self.move_filter(i, cell_id, budget, moves)
        ):
            count += 1
            if not field_deltas:
                if delta:
                    plain_moves.append(delta)
            elif len(field_deltas) == 1:
                single_field_moves.append((delta, *field_deltas[0]))
            else:
                multi_field_moves.append((delta, field_deltas))
        return plain_moves, single_field_moves, multi_field_moves, count

    def successors(self, fields: Fields) -> Iterator[tuple[Move, int]]:
        """Yield each enabled move in a state, with the state that it leads to."""
        state = self.pack(fields)
        for i in range(self.node_count):
            for move, delta, field_deltas in self.enabled_moves(i, fields[i], fields[-1]):
                new = state + delta
                for j, table in field_deltas:
                    new += table[fields[j]]
                yield move, new
        for move, delta in self.joint_moves(fields):
            yield move, state + delta

    def joint_moves(self, fields: Fields) -> Iterator[tuple[Move, int]]:
        """Yield the moves that are in no row, because they depend on several cells, with deltas."""
        yield from self.crash_losses(fields)
        if (oracle := self.oracle(fields)) is None:
            return
        for i in range(self.rules.server_count):
            key = i, fields[i], fields[-1], oracle, self.budgets.is_exempt
            moves, violating_steps = self._detector_rows[key]
            self.violating_steps += violating_steps
            for move, delta, field_deltas in moves:
                yield move, delta + sum(table[fields[j]] for j, table in field_deltas)

    def crash_losses(self, fields: Fields) -> Iterator[tuple[Move, int]]:
        """Yield the moves that lose a crashed node's messages, with their deltas."""
        for i in range(self.node_count) if self.rules.crashes_lose_messages else ():
            if not self.step_table.states[i][self.cells[i][fields[i]].local].up:
                for j in range(self.node_count):
                    yield from self._loss_tables[i, j, fields[j]]

    def _loss_deltas(self, key: tuple[int, int, int]) -> list[tuple[Move, int]]:
        i, j, cell_id = key
        cell, losses = self.cells[j][cell_id], []
        for message_id, inbox in self.rules.network.after_loss(cell.inbox).items():
            src, dst, msg = self.step_table.messages[message_id]
            if src == self.step_table.ids[i] != dst:
                new = self.intern_cell(j, cell._replace(inbox=inbox))
                losses.append((Move("drop", dst, src, msg), (new - cell_id) * self.weights[j]))
        return losses

    def enabled_moves(self, i: int, cell_id: int, budget: int) -> Iterator[EnabledMove]:
        """Yield the enabled moves for a cell of node `i` with the given budget."""
        cell = self.cells[i][cell_id]
        local = self.step_table.states[i][cell.local]
        if local.up:
            # A crash comes first, so that paths prefer it to equivalent moves.
            yield from self._crash_moves(i, cell, budget)
            yield from self._delivery_moves(i, cell, budget)
            for _, trigger, after, costs, _ in self._requests_and_timers(i, cell):
                yield from self._step_moves(i, cell, after, trigger, budget, costs)
        else:
            yield from self._drop_moves_while_down(i, cell, budget)
            yield from self._restart_moves(i, cell, budget)
        if i == 0 and self.rules.ticks:
            yield from self._tick_moves(budget)
        if i == 0 and self.rules.partitions:
            yield from self._partition_moves(budget)

    def _delivery_moves(self, i: int, cell: Cell, budget: int) -> Iterator[EnabledMove]:
        network = self.rules.network
        partition = self.budgets.partition(budget) if self.rules.partitions else 0
        for message_id in network.deliverable(cell.inbox):
            if partition and self._is_cut_off(message_id, partition):
                yield from self._drop_moves(i, cell, message_id, budget, ())
                continue
            if network.redelivers:
                yield from self._step_moves(i, cell, cell, message_id, budget, ())
            else:
                after = Cell(cell.local, network.take(cell.inbox, message_id), cell.requests)
                yield from self._step_moves(i, cell, after, message_id, budget, ())
                if self.budgets.spend(budget, ("duplicates",)) is not None:
                    for enabled in self._step_moves(
                        i, cell, cell, message_id, budget, ("duplicates",)
                    ):
                        yield enabled._replace(move=enabled.move._replace(is_duplicate=True))
                yield from self._drop_moves(i, cell, message_id, budget, ("losses",))

    def _requests_and_timers(self, i: int, cell: Cell) -> Iterator[PendingStep]:
        for request in dict.fromkeys(cell.requests):
            index = cell.requests.index(request)
            after = cell._replace(requests=cell.requests[:index] + cell.requests[index + 1 :])
            yield PendingStep(i, request, after)
        for timer in self.step_table.ordered_timers[i][cell.local]:
            yield PendingStep(i, timer, cell, (timer_kind(self.rules.timers, timer),))

    def _step_moves(
        self, i: int, cell: Cell, after: Cell, trigger: Any, budget: int, costs: tuple[str, ...]
    ) -> Iterator[EnabledMove]:
        """Yield the outcomes of a step of node `i`, including crashes partway through it."""
        remaining = self.budgets.spend(budget, costs)
        if remaining is None:
            return
        for outcome in self.step_table.steps(i, cell.local, trigger):
            yield from self._to_enabled_move(i, cell, after, outcome, remaining - budget)
        if self._may_crash(i):
            remaining = self.budgets.spend(budget, (*costs, "crashes"))
            if remaining is not None:
                for outcome in self.step_table.crash_outcomes(i, cell.local, trigger):
                    yield from self._to_enabled_move(i, cell, after, outcome, remaining - budget)

    def _may_crash(self, i: int) -> bool:
        return self.rules.allows_crashes and self.step_table.ids[i] in self.rules.crashable

    def _crash_moves(self, i: int, cell: Cell, budget: int) -> Iterator[EnabledMove]:
        if not self._may_crash(i):
            return
        remaining = self.budgets.spend(budget, ("crashes",))
        if remaining is not None:
            crashed = self.step_table.after_crash(i, cell.local)
            violation = self.step_table.crash_violation(i, cell.local)
            outcome = StepOutcome(crashed, (), (), Move("kill", self.step_table.ids[i]), violation)
            yield from self._to_enabled_move(i, cell, cell, outcome, remaining - budget)

    def _restart_moves(self, i: int, cell: Cell, budget: int) -> Iterator[EnabledMove]:
        restarts = self.rules.restarts
        for disk in {"either": ("keep", "lose"), "never": ()}.get(restarts, (restarts,)):
            local_id, outcomes = self.step_table.restart_outcomes(i, cell.local, disk)
            for outcome in outcomes:
                yield from self._restart_move(i, cell, outcome, disk, 0)
            remaining = self.budgets.spend(budget, ("crashes",)) if self._may_crash(i) else None
            if remaining is not None:
                for outcome in self.step_table.crash_outcomes(i, local_id, None):
                    yield from self._restart_move(i, cell, outcome, disk, remaining - budget)

    def _restart_move(
        self, i: int, cell: Cell, outcome: StepOutcome, disk: str, spent: int
    ) -> Iterator[EnabledMove]:
        move = outcome.move._replace(kind="restart", disk=disk)
        yield from self._to_enabled_move(i, cell, cell, outcome._replace(move=move), spent)

    def _drop_moves_while_down(self, i: int, cell: Cell, budget: int) -> Iterator[EnabledMove]:
        """Drop messages to a crashed node without using the loss budget."""
        if not self.rules.network.redelivers:
            for message_id in self.rules.network.deliverable(cell.inbox):
                yield from self._drop_moves(i, cell, message_id, budget, ())

    def _drop_moves(
        self, i: int, cell: Cell, message_id: int, budget: int, costs: tuple[str, ...]
    ) -> Iterator[EnabledMove]:
        remaining = self.budgets.spend(budget, costs)
        if remaining is not None:
            src, dst, msg = self.step_table.messages[message_id]
            after = cell._replace(inbox=self.rules.network.take(cell.inbox, message_id))
            outcome = StepOutcome(cell.local, (), (), Move("drop", dst, src, msg))
            yield from self._to_enabled_move(i, cell, after, outcome, remaining - budget)

    def _is_cut_off(self, message_id: int, partition: int) -> bool:
        src, dst, _ = self.step_table.messages[message_id]
        side, index = self.rules.partitions[partition - 1], self.step_table.index
        return (index[src] in side) is not (index[dst] in side)

    def _partition_moves(self, budget: int) -> Iterator[EnabledMove]:
        if self.budgets.partition(budget):
            healed = self.budgets.with_partition(budget, 0)
            yield EnabledMove(Move("heal", WORLD), healed - budget, ())
            return
        remaining = self.budgets.spend(budget, ("partitions",))
        if remaining is not None:
            for partition, side in enumerate(self.rules.partitions, 1):
                sides: tuple[list[str], list[str]] = ([], [])
                for j, name in enumerate(self.step_table.ids):
                    sides[j in side].append(name)
                move = Move("partition", WORLD, groups=tuple(map(tuple, sides)))
                yield EnabledMove(
                    move, self.budgets.with_partition(remaining, partition) - budget, ()
                )

    def _tick_moves(self, budget: int) -> Iterator[EnabledMove]:
        remaining = self.budgets.spend(budget, ("ticks",))
        if remaining is not None:
            field_deltas = tuple(enumerate(self._tick_tables))
            yield EnabledMove(Move("tick", WORLD), remaining - budget, field_deltas)

    def _tick_delta(self, j: int, cell_id: int) -> int:
        cell = self.cells[j][cell_id]
        after = cell._replace(local=self.step_table.after_tick(j, cell.local))
        return (self.intern_cell(j, after) - cell_id) * self.weights[j]

    # --- the failure detector ---

    def oracle(self, fields: Fields) -> Oracle | None:
        """Return the failure detector's oracle in a state, if the model has a detector."""
        if self.rules.detector is None:
            return None
        cells, servers = self.cells, range(self.rules.server_count)
        return self._oracles[tuple([cells[i][fields[i]].local for i in servers])]

    def _oracle(self, local_ids: tuple[int, ...]) -> Oracle:
        assert self.rules.detector is not None
        states = [self.step_table.states[i][local_id] for i, local_id in enumerate(local_ids)]
        views = {local.node.id: local.view for local in states}
        return Oracle.at(self.rules.detector, views, [one.node.id for one in states if not one.up])

    def is_detector_done(self, fields: Fields) -> bool:
        """Whether the failure detector owes no server an event. No fair run ends before that."""
        oracle, states = self.oracle(fields), self.step_table.states
        servers = (
            states[i][self.cells[i][fields[i]].local] for i in range(self.rules.server_count)
        )
        return oracle is None or not any(one.up and oracle.owed(one.view) for one in servers)

    def detector_moves(
        self, i: int, cell_id: int, budget: int, oracle: Oracle | None
    ) -> Iterator[EnabledMove]:
        """Yield the steps in which node `i` gets an event from the failure detector."""
        for _, trigger, cell, costs, _ in self._detections(i, self.cells[i][cell_id], oracle):
            yield from self._step_moves(i, cell, cell, trigger, budget, costs)

    def _detections(self, i: int, cell: Cell, oracle: Oracle | None) -> Iterator[PendingStep]:
        name, local = self.step_table.ids[i], self.step_table.states[i][cell.local]
        if oracle is None or name not in oracle.servers or not local.up:
            return
        for events, costs in (
            (oracle.owed(local.view), ()),
            (oracle.mistakes(name, local.view), ("detector_mistakes",)),
        ):
            for event in events:
                trigger = self.step_table.intern_message(Envelope(WORLD, name, event))
                yield PendingStep(i, trigger, cell, costs)

    def _detector_row(
        self, key: tuple[int, int, int, Oracle, bool]
    ) -> tuple[list[EnabledMove], list[tuple[Move, Violation]]]:
        known = len(self.violating_steps)
        row = list(self.detector_moves(*key[:4])), self.violating_steps[known:]
        del self.violating_steps[known:]
        return row

    # --- one step at a time, for a search that follows a single run ---

    def pending_steps(self, fields: Fields) -> Iterator[PendingStep]:
        """Yield the steps that can be next on links without faults. This runs no handler."""
        network, oracle = self.rules.network, self.oracle(fields)
        for i in range(self.node_count):
            cell = self.cells[i][fields[i]]
            if self.step_table.states[i][cell.local].up:
                for message_id in network.deliverable(cell.inbox):
                    yield PendingStep(i, message_id, cell, is_in_inbox=True)
                for step in chain(
                    self._requests_and_timers(i, cell), self._detections(i, cell, oracle)
                ):
                    if self.budgets.spend(fields[-1], step.costs) is not None:
                        yield step

    def successors_by_step(
        self, fields: Fields, step: PendingStep, *, crashes: bool = False
    ) -> list[tuple[Move, int]]:
        """Return the outcomes of one step. With `crashes`, those that a crash cuts short."""
        i, trigger, after, costs, is_in_inbox = step
        cell, budget = self.cells[i][fields[i]], fields[-1]
        remaining = self.budgets.spend(budget, (*costs, "crashes") if crashes else costs)
        if remaining is None or (crashes and not self._may_crash(i)):
            return []
        if is_in_inbox:
            after = cell._replace(inbox=self.rules.network.take(cell.inbox, trigger))
        outcomes = self.step_table.crash_outcomes if crashes else self.step_table.steps
        moves = (
            self._to_enabled_move(i, cell, after, outcome, remaining - budget)
            for outcome in outcomes(i, cell.local, trigger)
        )
        return self._applied(chain.from_iterable(moves), fields)

    def successors_by_fault(self, fields: Fields, i: int) -> list[tuple[Move, int]]:
        """Return the outcomes of crashing node `i` or, if it is down, of restarting it."""
        cell = self.cells[i][fields[i]]
        is_up = self.step_table.states[i][cell.local].up
        moves = self._crash_moves if is_up else self._restart_moves
        return self._applied(moves(i, cell, fields[-1]), fields)

    def _applied(self, moves: Iterable[EnabledMove], fields: Fields) -> list[tuple[Move, int]]:
        state = self.pack(fields)
        return [
            (move, state + delta + sum(table[fields[j]] for j, table in field_deltas))
            for move, delta, field_deltas in moves
        ]

    # --- deltas ---

    def _to_enabled_move(
        self, i: int, cell: Cell, after: Cell, outcome: StepOutcome, spent: int
    ) -> tuple[EnabledMove, ...]:
        """Convert an outcome to deltas.

        If the outcome violates a property, add the step to `violating_steps` instead.
        """
        if outcome.violation is not None:
            self.violating_steps.append((outcome.move, outcome.violation))
            return ()
        inbox = after.inbox
        field_deltas: list[FieldDelta] = []
        if outcome.sends:
            by_node: dict[int, list[int]] = {}
            for j, message_id in outcome.sends:
                by_node.setdefault(j, []).append(message_id)
            to_self = by_node.pop(i, None)
            if to_self is not None:
                inbox = self.rules.network.put(inbox, tuple(to_self), i)
            field_deltas = [
                (j, self._send_tables[i, j, tuple(message_ids)])
                for j, message_ids in by_node.items()
            ]
        if outcome.notes:
            field_deltas.append((self.node_count, self._note_deltas(outcome.notes)))
        delta, new = spent, (outcome.local, inbox, after.requests)
        if new != cell:  # a message that arrives again usually changes nothing
            delta += (self.intern_cell(i, Cell(*new)) - self.intern_cell(i, cell)) * self.weights[i]
        return (EnabledMove(outcome.move, delta, tuple(field_deltas)),)

    def _send_deltas(self, sent: tuple[int, int, tuple[int, ...]]) -> DeltaTable:
        """Return the deltas for adding one node's messages to another node's inbox."""
        i, j, message_ids = sent
        put, cells, weight = self.rules.network.put, self.cells[j], self.weights[j]

        def make(cell_id: int) -> int:
            cell = cells[cell_id]
            after = Cell(cell.local, put(cell.inbox, message_ids, i), cell.requests)
            return (self.intern_cell(j, after) - cell_id) * weight

        return LazyTable(make)

    def _note_deltas(self, notes: tuple[NodeNote, ...]) -> DeltaTable:
        key = canonical_key(notes)
        cached = self._note_tables.get(key)
        if cached is None:

            def make(ghost_id: int) -> int:
                values = list(self.ghost_values[ghost_id])
                for node, name, data in notes:
                    for index, ghost in enumerate(self.ghosts):
                        values[index] = ghost.fold(values[index], node, name, data)
                return (self.intern_ghost(tuple(values)) - ghost_id) * self.weights[self.node_count]

            cached = self._note_tables[key] = LazyTable(make)
        return cached

    def describe_exclusions(self, pruned: int) -> list[str]:
        """Describe the behavior that the budgets, `constraint` and `prune` excluded."""
        limits = [
            describe_budget(kind, limit)
            for kind, limit in self.budgets.limits.items()
            if kind in self.budgets.exhausted and kind not in self.budgets.ruled_out
        ]
        if skipped := self.step_table.steps_outside_constraint:
            steps = pluralize(skipped, "distinct step was", "distinct steps were", commas=True)
            limits.append(f"states beyond the bound ({steps} skipped)")
        if pruned:
            limits.append(f"the successors of {pluralize(pruned, 'pruned state', commas=True)}")
        return limits

    # --- initial states ---

    def initial_states(
        self, requests: Sequence[tuple[int, int]]
    ) -> list[tuple[tuple[Move, ...], int]]:
        """Return the initial states with their start moves.

        There is one initial state for each combination of choices and of crashes in `on_start`.
        Those without a crash come first.
        """
        cells = [
            self.intern_cell(
                i,
                Cell(
                    self.step_table.initial_state(i),
                    EMPTY_INBOX,
                    tuple(request for j, request in requests if i == j),
                ),
            )
            for i in range(self.node_count)
        ]
        ghost = self.intern_ghost(tuple(variable.initial for variable in self.ghosts))
        states: list[tuple[tuple[Move, ...], int]] = [
            ((), self.pack([*cells, ghost, self.budgets.start]))
        ]
        for i in range(self.node_count):
            next_states = []
            for moves, state in states:
                fields = self.unpack(state)
                cell = self.cells[i][fields[i]]
                may_crash = len(crashes_among(moves)) < self.rules.start_crashes
                budget = fields[self.node_count + 1]
                for move, delta, field_deltas in self._start_moves(i, cell, budget, may_crash):
                    new = state + delta + sum(table[fields[j]] for j, table in field_deltas)
                    next_states.append(((*moves, move), new))
            states = next_states
        return sorted(states, key=lambda start: len(crashes_among(start[0])))

    def _start_moves(
        self, i: int, cell: Cell, budget: int, may_crash: bool
    ) -> Iterator[EnabledMove]:
        if may_crash:
            yield from self._step_moves(i, cell, cell, None, budget, ())
            return
        for outcome in self.step_table.steps(i, cell.local, None):
            yield from self._to_enabled_move(i, cell, cell, outcome, 0)


class CachedTables(TransitionTables):
    """Tables for a search that calls `successors` in every state, and so needs the moves cached."""

    def __init__(
        self, step_table: StepTable, rules: ModelRules, budgets: Budgets, ghosts: Sequence[Ghost]
    ) -> None:
        super().__init__(step_table, rules, budgets, ghosts)
        self._moves: dict[tuple[int, int, int], tuple[EnabledMove, ...]] = {}

    def enabled_moves(self, i: int, cell_id: int, budget: int) -> Iterator[EnabledMove]:
        """Return the enabled moves for a cell of node `i` with the given budget."""
        key = i, cell_id, budget
        if (moves := self._moves.get(key)) is None:
            moves = self._moves[key] = tuple(super().enabled_moves(*key))
        return iter(moves)
