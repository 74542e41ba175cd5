"""Partial-order reduction, which explores independent steps in only one order.

Moves at different nodes commute, because each move changes its own node's cell, and the messages
that the move sends can only enable more moves elsewhere. One ordering is therefore enough, as long
as no property can observe the difference. The search postpones two kinds of moves:

- All moves of a *silent* node. Given its current inbox, such a node can't send a message to
  another node, use a budget, update a ghost variable, violate a property, or change a field that
  a property reads. Examples are a learner that is still counting votes, and a proposer whose inbox
  holds only late replies.
- In a multiset network, the delivery of an *ignored* message. Such a message neither changes its
  receiver nor causes a reply, whether it arrives now or after any other move of the receiver.
  The delivery is explored again as soon as the message is no longer ignored.

The reduction preserves the verdict. It uses stubborn sets (Valmari, "Stubborn Sets for Reduced
State Space Generation", 1991), which are similar to the ample sets of Clarke, Grumberg and Peled,
"Model Checking", 1999, chapter 10. Valmari's condition V replaces C2, so every visible move is
explored.

Proof sketch: take a shortest path from the current state to a violation. If the path has only
postponed moves, the properties read the same values at both ends, so the current state is already a
violation. Otherwise, let t be the first move that is not postponed. The postponed moves before t
can't enable, disable or alter t, so t can go first, and the rest of the path is one move shorter.
By induction, the reduced search finds a violation at the same depth, so its counterexample is still
as short as possible. No cycle proviso is needed, because a move that is postponed forever is never
visible.

The reduction helps only if properties declare the fields and messages that they read. Otherwise
every change is visible. The reduction is also skipped in states where the clock can still tick or a
partition can still start or heal, because those moves rarely commute with other moves.
"""

from clusterlab.check.search.evaluator import PropertyEvaluator
from clusterlab.check.search.rows import EnabledMove
from clusterlab.check.search.tables import TransitionTables

CELLS_MAX = 500
"""The maximum number of cells to visit when proving that a node is silent."""


class PartialOrderReduction:
    """Decides which moves to explore now and which to postpone."""

    def __init__(self, tables: TransitionTables, evaluator: PropertyEvaluator) -> None:
        self._tables = tables
        self._projections = evaluator.projections
        self._silent: dict[tuple[int, int, int], bool] = {}
        self.postponed_count = 0

    def select_moves(
        self, i: int, cell_id: int, budget: int, moves: list[EnabledMove]
    ) -> list[EnabledMove]:
        """Return the moves of this cell that can't be postponed."""
        remaining = self._tables.budgets.remaining(budget)
        if (
            remaining.get("ticks")
            or remaining.get("partitions")
            or self._tables.budgets.partition(budget)
        ):
            return moves
        if self._is_silent(i, cell_id, budget):
            selected: list[EnabledMove] = []
        else:
            selected = self._without_ignored(i, cell_id, moves)
        self.postponed_count += len(moves) - len(selected)
        return selected

    # --- silent nodes ---

    def _is_silent(self, i: int, cell_id: int, budget: int) -> bool:
        """Return whether all moves that the node can make without new messages are invisible."""
        cached = self._silent.get((i, cell_id, budget))
        if cached is None:
            reachable = self._invisibly_reachable(i, cell_id, budget)
            cached = self._silent[i, cell_id, budget] = reachable is not None
            # Every cell that a silent node can reach is also silent.
            self._silent.update(dict.fromkeys(((i, c, budget) for c in reachable or ()), True))
        return cached

    def _invisibly_reachable(self, i: int, cell_id: int, budget: int) -> set[int] | None:
        """Return the cells that the node can reach on its own, or None if any move is visible."""
        projections = self._projections[i]
        reachable, stack = {cell_id}, [cell_id]
        while stack:
            cell = stack.pop()
            cached = self._silent.get((i, cell, budget))
            if cached is False:
                return None
            after = set() if cached else self._invisible_successors(i, cell, budget)
            if after is None or len(reachable) > CELLS_MAX:
                return None
            if any(projections[new] != projections[cell_id] for new in after):
                return None
            stack += after - reachable
            reachable |= after
        return reachable

    def _invisible_successors(self, i: int, cell_id: int, budget: int) -> set[int] | None:
        """Return the successor cells, or None if a move is a violation or has outside effects."""
        violating_steps = self._tables.violating_steps
        count_before = len(violating_steps)
        moves = list(self._tables.enabled_moves(i, cell_id, budget))
        if len(violating_steps) > count_before:
            del violating_steps[
                count_before:
            ]  # these belong to a state that the search hasn't reached
            return None
        after = set()
        for _, delta, field_deltas in moves:
            change, spent = divmod(delta, self._tables.weights[i])
            if field_deltas or spent:
                return None
            after.add(cell_id + change)
        return after

    # --- ignored messages ---

    def _without_ignored(self, i: int, cell_id: int, moves: list[EnabledMove]) -> list[EnabledMove]:
        """Remove deliveries that have no effect, either now or after any other move."""
        tables = self._tables
        network = tables.rules.network
        if network.name != "multiset":
            return moves  # in a set the message stays, and in a queue it blocks the rest
        cell = tables.cells[i][cell_id]
        projections = self._projections[i]
        weight = tables.weights[i]
        next_states = {tables.cells[i][cell_id + delta // weight].local for _, delta, _ in moves}
        ignored = set()
        for message_id in network.deliverable(cell.inbox):
            without = tables.intern_cell(
                i, cell._replace(inbox=network.take(cell.inbox, message_id))
            )
            if projections[without] == projections[cell_id] and all(
                self._is_ignored(i, local, message_id) for local in {cell.local, *next_states}
            ):
                ignored.add(without - cell_id)
        return [
            move
            for move in moves
            if move.field_deltas or move.delta % weight or move.delta // weight not in ignored
        ]

    def _is_ignored(self, i: int, local_id: int, message_id: int) -> bool:
        """Return whether a message leaves the node unchanged and causes no reply or note."""
        if not self._tables.step_table.states[i][local_id].up:
            return True  # messages to a crashed node are lost
        outcomes = self._tables.step_table.steps(i, local_id, message_id)
        return bool(outcomes) and all(
            outcome.violation is None
            and outcome.local == local_id
            and not outcome.sends
            and not outcome.notes
            for outcome in outcomes
        )
