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
from clusterlab.check.search.rows import Possible
from clusterlab.check.search.tables import Tables

CELLS_MAX = 500
"""The maximum number of cells to visit when proving that a node is silent."""


class Postponing:
    """Decides which moves to explore now and which to postpone."""

    def __init__(self, tables: Tables, judge: PropertyEvaluator) -> None:
        self._tables = tables
        self._quick = judge.quick
        self._silent: dict[tuple[int, int, int], bool] = {}
        self.put_off = 0

    def keep(self, i: int, cid: int, budget: int, moves: list[Possible]) -> list[Possible]:
        """Return the moves of this cell that can't be postponed."""
        left = self._tables.budgets.left(budget)
        if left.get("ticks") or left.get("partitions") or self._tables.budgets.cut(budget):
            return moves
        if self._is_silent(i, cid, budget):
            kept: list[Possible] = []
        else:
            kept = self._without_ignored(i, cid, moves)
        self.put_off += len(moves) - len(kept)
        return kept

    # --- silent nodes ---

    def _is_silent(self, i: int, cid: int, budget: int) -> bool:
        """Return whether all moves that the node can make without new messages are invisible."""
        known = self._silent.get((i, cid, budget))
        if known is None:
            reach = self._quiet_reach(i, cid, budget)
            known = self._silent[i, cid, budget] = reach is not None
            # Every cell that a silent node can reach is also silent.
            self._silent.update(dict.fromkeys(((i, c, budget) for c in reach or ()), True))
        return known

    def _quiet_reach(self, i: int, cid: int, budget: int) -> set[int] | None:
        """Return the cells that the node can reach on its own, or None if any move is visible."""
        quick = self._quick[i]
        reach, waiting = {cid}, [cid]
        while waiting:
            cell = waiting.pop()
            known = self._silent.get((i, cell, budget))
            if known is False:
                return None
            after = set() if known else self._quiet_steps(i, cell, budget)
            if after is None or len(reach) > CELLS_MAX:
                return None
            if any(quick[new] != quick[cid] for new in after):
                return None
            waiting += after - reach
            reach |= after
        return reach

    def _quiet_steps(self, i: int, cid: int, budget: int) -> set[int] | None:
        """Return the successor cells, or None if a move is a violation or has outside effects."""
        broken = self._tables.broken
        count_before = len(broken)
        moves = list(self._tables.possible(i, cid, budget))
        if len(broken) > count_before:
            del broken[count_before:]  # these belong to a state that the search hasn't reached
            return None
        after = set()
        for _, delta, adds in moves:
            change, spent = divmod(delta, self._tables.weights[i])
            if adds or spent:
                return None
            after.add(cid + change)
        return after

    # --- ignored messages ---

    def _without_ignored(self, i: int, cid: int, moves: list[Possible]) -> list[Possible]:
        """Remove deliveries that have no effect, either now or after any other move."""
        tables = self._tables
        network = tables.rules.discipline
        if network.name != "multiset":
            return moves  # in a set the message stays, and in a queue it blocks the rest
        cell = tables.cells[i][cid]
        quick = self._quick[i]
        weight = tables.weights[i]
        later = {tables.cells[i][cid + delta // weight].local for _, delta, _ in moves}
        ignored = set()
        for letter in network.heads(cell.inbox):
            without = tables.cell(i, cell._replace(inbox=network.take(cell.inbox, letter)))
            if quick[without] == quick[cid] and all(
                self._is_ignored(i, local, letter) for local in {cell.local, *later}
            ):
                ignored.add(without - cid)
        return [
            move
            for move in moves
            if move.adds or move.delta % weight or move.delta // weight not in ignored
        ]

    def _is_ignored(self, i: int, lid: int, letter: int) -> bool:
        """Return whether a message leaves the node unchanged and causes no reply or note."""
        if not self._tables.locals.states[i][lid].up:
            return True  # messages to a crashed node are lost
        outcomes = self._tables.locals.steps(i, lid, letter)
        return bool(outcomes) and all(
            outcome.wrong is None
            and outcome.local == lid
            and not outcome.sends
            and not outcome.notes
            for outcome in outcomes
        )
