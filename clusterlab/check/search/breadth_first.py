"""The breadth-first search loop. It runs in one process and keeps all visited states in memory."""

import gc
import re
import sys
from collections.abc import Callable, Iterable, Sequence
from operator import getitem
from typing import NamedTuple, TypeAlias

from clusterlab.check.search.counterexample import ScriptedSimulation
from clusterlab.check.search.evaluator import PropertyEvaluator
from clusterlab.check.search.moves import ImpossibleMoveError, Move
from clusterlab.check.search.reductions import Reductions
from clusterlab.check.search.report import Progress, ProgressTeller, Report, VerdictName
from clusterlab.check.search.tables import Tables
from clusterlab.core.errors import ScenarioError
from clusterlab.core.node import Node
from clusterlab.core.result import Violation

CHUNK = 2_048
"""The number of states to explore between checks of the limits."""
NO_PARENT = -1

Broken: TypeAlias = tuple[int, Move, Violation]
"""A step that violates a property, as (state, move, violation)."""


class Limits(NamedTuple):
    """The limits at which a search stops early."""

    states: int
    depth: int | None
    seconds: float | None


def _is_meant(wanted: Move | str, move: Move) -> bool:
    """Return whether `wanted`, a `Move` or its printed form, refers to this move."""
    if isinstance(wanted, str) and wanted != str(move):  # accept the wording of earlier releases
        wanted = re.sub(r" dies(?=$| after \d+ of its effects$)", " crashes", wanted)
        wanted = wanted.replace(") (a copy)", ") (a duplicate)")
    return wanted in (move, str(move), move._replace(choices=()))


# The search runs in one process. Splitting it across two processes halved the memory per process
# but doubled the time (12 s instead of 6 s for 551,099 states).
class Search:
    """A breadth-first search, with its table of visited states and its limits."""

    def __init__(
        self,
        nodes: Sequence[Node],
        tables: Tables,
        judge: PropertyEvaluator,
        limits: Limits,
        progress: ProgressTeller,
        reductions: Reductions,
    ) -> None:
        self.nodes = nodes
        self.tables = tables
        self.judge = judge
        self.limits = limits
        self.reductions = reductions
        self.orbits = reductions.orbits
        self.progress = progress
        self.seen: dict[int, int] = {}
        """Maps each visited state to the state from which it was first reached."""
        self.transitions = 0
        self.depth = 0
        self.pruned = 0
        self._checked: set[tuple[int, ...]] = set()
        self.first: dict[int, tuple[tuple[Move, ...], int]] = {}
        """Maps each initial state to its start moves and its form before symmetry reduction."""
        self.prefix: tuple[Move, ...] = ()
        self.chain: list[int] = []
        """The states along the reported path."""
        self._frontier_bytes = 0

    def run(
        self, wishes: Sequence[tuple[int, int]], after: Report | Iterable[Move | str]
    ) -> Report:
        """Search until all states are visited, unless a violation, limit or interrupt occurs."""
        collecting = gc.isenabled()
        gc.disable()  # the tables are large and contain no reference cycles
        try:
            return self._search(wishes, after.path if isinstance(after, Report) else tuple(after))
        except KeyboardInterrupt:
            return self._report(
                "not finished",
                explanation=(
                    f"the search was interrupted at depth {self.depth}, after {len(self.seen):,} "
                    "states"
                ),
                not_covered=["the states that remained when the search was interrupted"],
                interrupted=True,
            )
        finally:
            self.progress.end()
            if collecting:
                gc.enable()

    def _search(self, requests: Sequence[tuple[int, int]], prefix: Sequence[Move | str]) -> Report:
        frontier = self._begin(requests, prefix)
        if isinstance(frontier, Report):
            return frontier
        while frontier:
            if self.limits.depth is not None and self.depth >= self.limits.depth:
                return self._judge_all(frontier)
            later: list[int] = []
            fresh = later if self.orbits is None else []
            broken: Broken | None = None
            for at in range(0, len(frontier), CHUNK):
                found = self._expand(frontier[at : at + CHUNK], fresh)
                if self.orbits is not None:
                    later += self._representatives(fresh, self.orbits.canonical)
                    fresh.clear()
                self._frontier_bytes = sys.getsizeof(frontier) + sys.getsizeof(later)
                if isinstance(found, Report):
                    return found
                # The path through a violating step is one move longer than the path to a violating
                # state at this depth, so finish checking these states first.
                broken = broken or found
                stop = self._limit_reached(max(0, len(frontier) - at - CHUNK) + len(later))
                if stop is not None and broken is None:
                    return stop
            if broken is not None:
                state, move, violation = broken
                return self._violated(state, violation, move)
            if not later:
                break
            frontier = later
            self.depth += 1
        return self._report("holds" if self.judge.goal is None else "unreachable")

    def _expand(self, chunk: Sequence[int], later: list[int]) -> Report | Broken | None:
        """Check these states and queue their successors.

        Return a report if the search should stop, or the violating step if there is one.

        This is the hot loop, so it uses only local variables, and each move costs just an addition
        and a dict lookup.
        """
        seen, checked, quick = self.seen, self._checked, self.judge.quick
        heavy, light = self.tables.split_weights
        rows_of, prune = self.tables.rows_by_budget, self.judge.prune
        wrong = self.tables.broken
        broken: Broken | None = None
        found = later.append
        transitions = 0
        for state in chunk:
            rest = state
            fields: list[int] = []
            put = fields.append
            for weight in heavy:
                field, rest = divmod(rest, weight)
                put(field)
            put(rest)
            fields += light
            key = tuple(map(getitem, quick, fields))
            if key not in checked:
                self.transitions += transitions
                transitions = 0
                report = self._judge(state, fields, key)
                if report is not None:
                    return report
            if prune is not None and prune.ask(fields) is True:
                self.pruned += 1
                continue
            for table, cell in zip(rows_of[fields[-1]], fields):  # noqa: B905 - faster
                none, one, more, count = table[cell]
                transitions += count
                for delta in none:
                    new = state + delta
                    if new not in seen:
                        seen[new] = state
                        found(new)
                for delta, position, add in one:
                    new = state + delta + add[fields[position]]
                    if new not in seen:
                        seen[new] = state
                        found(new)
                for delta, adds in more:
                    new = state + delta
                    for position, add in adds:
                        new += add[fields[position]]
                    if new not in seen:
                        seen[new] = state
                        found(new)
            if wrong:
                if broken is None:
                    broken = (state, *wrong[0])
                wrong.clear()
        self.transitions += transitions
        return broken

    def _representatives(self, fresh: Sequence[int], canonical: Callable[[int], int]) -> list[int]:
        """Return one representative for each new orbit among the states just found."""
        seen = self.seen
        later = []
        for state in fresh:
            parent = seen.pop(state)
            smallest = canonical(state)
            if smallest not in seen:
                seen[smallest] = parent
                later.append(smallest)
        return later

    def _judge_all(self, frontier: Sequence[int]) -> Report:
        """Check the states at the depth limit without expanding them."""
        for state in frontier:
            fields = self.tables.unpack(state)
            key = tuple(map(getitem, self.judge.quick, fields))
            report = None if key in self._checked else self._judge(state, fields, key)
            if report is not None:
                return report
        what = "were checked, but their successors were not. Increase depth_max to search deeper"
        return self._gave_up(f"depth_max={self.limits.depth} was reached", len(frontier), what)

    def _judge(self, state: int, fields: Sequence[int], key: tuple[int, ...]) -> Report | None:
        """Evaluate the properties on a combination of values that hasn't been seen before."""
        try:
            if self.orbits is not None:
                self.judge.check_alike(fields, self.orbits.images(fields))
            violation = self.judge.check(fields, self.depth)
            goal = self.judge.goal is not None and self.judge.goal.ask(fields) is True
        except ScenarioError as error:
            error.add_note(self._whereabouts(state))
            raise
        if violation is not None:
            return self._violated(state, violation)
        if goal:
            return self._report("reached", run=self._path(state)[:2])
        blind = self.reductions.blind
        if not self.judge.sees_messages:
            self._checked.add(key)
        elif blind:
            raise ScenarioError(
                f"A property inspects messages without declaring them, so {blind} could hide some "
                "from it. Declare their classes, as in messages=('Accept', ...), or turn off "
                f"{blind}."
            )
        return None

    # --- initial states ---

    def _begin(
        self, requests: Sequence[tuple[int, int]], prefix: Sequence[Move | str]
    ) -> list[int] | Report:
        """Return the initial states, or a Report if a property is already violated."""
        beginnings = self.tables.beginnings(requests)
        if self.tables.broken:
            move, wrong = self.tables.broken[0]
            return self._report("violated", wrong, run=((move,), ()))
        if not beginnings:
            raise ScenarioError(
                "A node violates `constraint` as soon as it starts. Use a wider `constraint`."
            )
        if prefix:
            followed = self._follow(*beginnings[0], prefix)
            if isinstance(followed, Report):
                return followed
            beginnings = [followed]
        for moves, state in beginnings:
            first = self.representative(state)
            if first not in self.seen:
                self.seen[first] = NO_PARENT
                self.first[first] = (moves, state)
        return list(self.seen)

    def _follow(
        self, begin: tuple[Move, ...], state: int, prefix: Sequence[Move | str]
    ) -> tuple[tuple[Move, ...], int] | Report:
        """Run the `after` moves without using any budget. Return a Report on a violation."""
        tables = self.tables
        rules = tables.rules
        everyone = frozenset(tables.locals.ids)
        free = rules._replace(spare_crashes=True, restarts="either", crashing=everyone)
        tables.rules, tables.budgets.free = free, True
        for wanted in prefix:
            tables.broken.clear()
            possible = list(tables.all_possible(tables.unpack(state)))
            taken = next((option for option in possible if _is_meant(wanted, option[0])), None)
            if taken is None:
                for move, wrong in tables.broken:
                    if _is_meant(wanted, move):
                        return self._report("violated", wrong, run=(begin, (*self.prefix, move)))
                raise ImpossibleMoveError(wanted, self.prefix, tuple(move for move, _ in possible))
            move, state = taken
            self.prefix += (move,)
        tables.rules, tables.budgets.free = rules, False
        tables.broken.clear()
        return begin, state

    # --- limits ---

    def _limit_reached(self, waiting: int) -> Report | None:
        """Report progress, and return a Report if the search has reached a limit."""
        seconds = self.progress.seconds
        self.progress.tell(Progress(len(self.seen), self.transitions, self.depth, waiting, seconds))
        if not waiting:
            return None  # the search is complete anyway
        if self.limits.seconds is not None and seconds > self.limits.seconds:
            limit = f"seconds_max={self.limits.seconds:g} was reached"
        elif len(self.seen) > self.limits.states:
            limit = f"states_max={self.limits.states:,} was reached"
        else:
            return None
        what = "are still unexplored. Raise the limit, or make the model smaller"
        return self._gave_up(limit, waiting, f"{what} (fewer crashes, timers or nodes)")

    def _gave_up(self, limit: str, waiting: int, what: str) -> Report:
        return self._report(
            "not finished",
            explanation=f"{limit} at depth {self.depth}: {waiting:,} states {what}",
            not_covered=[f"the successors of {waiting:,} states, because {limit}"],
        )

    # --- results ---

    def _whereabouts(self, state: int) -> str:
        """Describe how to reach the state in which a property raised an exception."""
        _, path, _ = self._path(state)
        run = "".join(f"\n{number:>4}. {move}" for number, move in enumerate(path, 1))
        return (
            f"The search had found {len(self.seen):,} states. The error occurred in "
            f"{'the state after these moves:' + run if run else 'the initial state.'}"
        )

    def _violated(self, state: int, violation: Violation, last: Move | None = None) -> Report:
        """Build the report for a violation in `state`, or in the step `last` taken from it."""
        start, path, end = self._path(state)
        if end != state:  # the run ends in a permutation of `state`, so report `end`
            fields = self.tables.unpack(end)
            if last is None:
                violation = self.judge.check(fields, self.depth) or violation
            else:
                self.tables.broken.clear()
                list(self.tables.all_possible(fields))  # fills in tables.broken
                wrong = (
                    step for step in self.tables.broken if step[1].property == violation.property
                )
                last, violation = next(wrong)
        run = (start, path if last is None else (*path, last))
        return self._report("violated", violation, run=run)

    def _path(self, state: int) -> tuple[tuple[Move, ...], tuple[Move, ...], int]:
        """Return the start moves, the moves to `state`, and the state that those moves reach.

        With symmetry reduction, the table stores one representative per orbit, and the actual run
        may pass through other members of those orbits.
        """
        chain = [state]
        while (parent := self.seen[chain[-1]]) != NO_PARENT:
            chain.append(parent)
        chain.reverse()
        self.chain = chain
        start, now = self.first[chain[0]]
        moves = []
        for successor in chain[1:]:
            possible = self.tables.all_possible(self.tables.unpack(now))
            move, now = next(
                (move, new)
                for move, new in possible
                if successor in (new, self.representative(new))
            )
            moves.append(move)
        return start, (*self.prefix, *moves), now

    def representative(self, state: int) -> int:
        """Return the canonical state among all permutations of the given state."""
        return state if self.orbits is None else self.orbits.canonical(state)

    def _report(
        self,
        verdict: VerdictName,
        wrong: Violation | None = None,
        *,
        explanation: str = "",
        run: tuple[tuple[Move, ...], tuple[Move, ...]] | None = None,
        not_covered: Sequence[str] = (),
        interrupted: bool = False,
    ) -> Report:
        """Build the report. `run` holds the start moves and the moves that follow them."""
        name, explanation = (None, explanation) if wrong is None else wrong[:2]
        reached = {name: at for name, at in self.judge.reached.items() if at is not None}
        clock = self.tables.locals.clock
        return Report(
            verdict,
            name,
            explanation,
            () if run is None else run[1],
            None
            if run is None
            else ScriptedSimulation(self.nodes, clock, property=name).tell(*run),
            states=len(self.seen),
            transitions=self.transitions,
            depth=self.depth,
            seconds=self.progress.seconds,
            local_states=self.tables.locals.count(),
            handler_calls=self.tables.locals.handler_calls,
            bytes_a_state=self._bytes(),
            not_covered=(*not_covered, *self.tables.left_out(self.pruned)),
            never=tuple(name for name in self.judge.reached if name not in reached),
            reached=reached,
            reduced=tuple(self.reductions.said()),
            nodes=tuple(self.nodes),
            interrupted=interrupted,
        )

    def _bytes(self) -> float:
        """Return the memory used per state, in bytes, including the frontier."""
        if not self.seen:
            return 0.0
        keys = sys.getsizeof(next(reversed(self.seen))) * len(self.seen)
        return (sys.getsizeof(self.seen) + keys + self._frontier_bytes) / len(self.seen)
