"""Check sequential consistency (Lamport 1979): one total order that respects each client's order.

"The result of any execution is the same as if the operations of all the processors were executed in
some sequential order, and the operations of each individual processor appear in this sequence in
the order specified by its program." Real time doesn't matter, so a client may read a value that was
overwritten long ago, as long as all clients agree on the order.

Within one client, operation A precedes operation B if A returned before B was invoked. An operation
with an unknown outcome precedes nothing, because it may take effect late.

Linearizability implies sequential consistency, so we check linearizability first. Sequential
consistency is not a local property (Herlihy and Wing 1990, section 3.3): every key can pass while
the whole history fails. Even so, we next check each key separately, because a violation on one key
is easier to understand. Finally, we check the whole history.
"""

from __future__ import annotations

from collections.abc import Hashable, Iterable, Sequence
from typing import Any, TypeAlias

from clusterlab.core.history import Operation
from clusterlab.core.node import NodeId
from clusterlab.core.spec import Get, KeyValue, Read, Register, Spec
from clusterlab.core.values import equal, freeze
from clusterlab.histories.linearizability import STATES_MAX as LINEAR_STATES_MAX
from clusterlab.histories.linearizability import check_linearizability, split, told_order
from clusterlab.histories.spans import Span, applied, as_history, attempted
from clusterlab.histories.verdict import Verdict, count_of
from clusterlab.histories.versions import written

STATES_MAX = 50_000
"""The default limit on search states.

For a history of 2,000 operations, each state takes about a kilobyte.
"""

OPERATIONS_MAX = 10_000
"""The maximum number of operations to search if the history isn't linearizable.

The limit is needed because the search takes quadratic time.
"""

_Path: TypeAlias = "tuple[_Path, int] | None"
_Value: TypeAlias = tuple[Hashable, Hashable]
"""A register (its key) and its value."""

_Place: TypeAlias = tuple[int, Any, Hashable, int, _Path]
"""(operations done, state, state key, unknown outcomes used, path)"""


def check_sequential(
    history: Iterable[Operation], spec: Spec, *, states_max: int = STATES_MAX
) -> Verdict:
    """Check whether a history is sequentially consistent.

    Args:
        history, spec, states_max: See `check_linearizability`.

    >>> from clusterlab.core.spec import Read, Register, Write
    >>> write = Operation("c1", Write(1), 0, 10, "ok")
    >>> late = Operation("c2", Read(), 20, 30, "ok", None)
    >>> check_sequential([write, late], Register()).valid
    True
    >>> own = Operation("c1", Read(), 20, 30, "ok", None)
    >>> print(check_sequential([write, own], Register()))
    not sequentially consistent: no order explains all results. The longest valid order is
    c1 Write(value=1); then c1 Read() returned None (20.0 to 30.0 ms), but should have returned 1.
    """
    history = as_history(history)
    strong = check_linearizability(history, spec, states_max=max(states_max, LINEAR_STATES_MAX))
    facts: dict[str, Any] = {"parts": strong.parts, "judged": strong.judged, "history": history}
    if strong.interrupted:
        return Verdict(None, strong.sentence, interrupted=True, states=strong.states, **facts)
    if strong:
        return Verdict(
            True, _found(strong.order), order=strong.order, states=strong.states, **facts
        )
    parts = split(history, spec)
    alone = list(parts.items()) if len(parts) > 1 else []
    whole = [span for spans in parts.values() for span in spans]
    visited = strong.states
    for part, spans in [*alone, (None, whole)]:
        if len(spans) > OPERATIONS_MAX:
            sentence = (
                f"unknown: the history is not linearizable, and its {len(spans):,} operations "
                f"exceed this check's limit of {OPERATIONS_MAX:,}. Check a shorter history."
            )
            return Verdict(None, sentence, part=part, states=visited, **facts)
        search = ProgramOrdering(spans, spec)
        result = search.run(states_max)
        visited += search.visited
        if result is False:
            return _fault(search, part, facts, visited)
        if result is None:
            sentence = search.gave_up(states_max)
            facts["interrupted"] = search.interrupted
            return Verdict(None, sentence, part=part, states=visited, **facts)
    order = search.order()
    return Verdict(True, _found(order), order=order, states=visited, **facts)


def _found(order: Sequence[Operation]) -> str:
    certain = sum(operation.outcome == "ok" for operation in order)
    if not certain:
        return "sequentially consistent, but only vacuously: no operation succeeded."
    return f"sequentially consistent: one order of {count_of(certain, 'operation')} explains it."


def _fault(search: ProgramOrdering, part: Hashable, facts: dict[str, Any], visited: int) -> Verdict:
    order, misfit, instead = search.stuck()
    where = "" if part is None else f" at {part!r}"
    described = told_order(order)
    furthest = (
        f"The longest valid order {described}; then" if described else "In the initial state,"
    )
    return Verdict(
        False,
        f"not sequentially consistent{where}: no order explains all results. "
        f"{furthest} {misfit}, but should have returned {instead!r}.",
        order=order,
        misfit=misfit,
        instead=instead,
        part=part,
        states=visited,
        **facts,
    )


class ProgramOrdering:
    """A search for an order that respects each client's program order. Start it with `run`.

    The search is depth first and tries the operation with the earliest return first. It memoizes
    each (operations done, state) with the unknown outcomes that were used to reach it. As in
    `linearization`, it skips a visit whose unknown outcomes are a superset of those used by an
    earlier visit.

    If some read still needs a value and no remaining operation writes that value again, the value
    must not be overwritten. Pruning those dead ends early is what makes long register histories
    feasible.
    """

    def __init__(self, spans: Sequence[Span], spec: Spec) -> None:
        certain = [span for span in spans if span.end is not None]
        certain.sort(key=lambda span: (span.operation.client, span.begin))
        unknown = sorted((span for span in spans if span.end is None), key=lambda span: span.begin)
        self.visited = 0
        self.interrupted = False
        self._spec = spec
        self._spans = [*certain, *unknown]
        self._count = len(certain)
        self._chains = self._chain()
        self._needs = [self._before(span) for span in self._spans]
        self._readers, self._writers = self._values()
        self._reads = [spec.is_read(span.operation.call) for span in self._spans]
        self._furthest: _Place = (0, spec.initial(), freeze(spec.initial()), 0, None)
        self._end: _Path = None

    def _chain(self) -> dict[NodeId, range]:
        starts: dict[NodeId, int] = {}
        for index, span in enumerate(self._spans[: self._count]):
            starts.setdefault(span.operation.client, index)
        edges = [*starts.values(), self._count]
        return {name: range(a, b) for name, a, b in zip(starts, edges, edges[1:], strict=False)}

    def _before(self, span: Span) -> int:
        """A mask of the client's own operations that must precede the given operation."""
        mask = 0
        for index in self._chains.get(span.operation.client, ()):
            end = self._spans[index].end
            if end is not None and end < span.begin:
                mask |= 1 << index
        return mask

    def _values(self) -> tuple[dict[_Value, int], dict[_Value, int]]:
        """Masks of the operations that read and write each value of each register."""
        readers: dict[_Value, int] = {}
        writers: dict[_Value, int] = {}
        if not isinstance(self._spec, (Register, KeyValue)):
            return readers, writers
        for index, (operation, _, end) in enumerate(self._spans):
            call, wrote = operation.call, written(operation.call)
            if isinstance(call, (Get, Read)) and end is not None:
                key = (getattr(call, "key", None), freeze(operation.value))
                readers[key] = readers.get(key, 0) | 1 << index
            elif wrote is not None:
                writers[wrote] = writers.get(wrote, 0) | 1 << index
            elif end is not None or not isinstance(call, (Get, Read)):
                return {}, {}  # other operations may restore an earlier value
        return readers, writers

    def _nobody_wrote(self) -> int | None:
        """Return the first operation that read a value that is never written, if any."""
        for (key, value), who in self._readers.items():
            if value is not None and (key, value) not in self._writers:
                return (who & -who).bit_length() - 1
        return None

    def _is_dead(self, before: _Place, after: _Place) -> bool:
        """Whether a move has overwritten a value that some read still needs."""
        if not self._readers or before[2] == after[2]:
            return False
        _, index = after[4] or (None, 0)
        key, _ = written(self._spans[index].operation.call) or (None, None)
        old = before[1] if isinstance(self._spec, Register) else before[1].get(key)
        was, left = (key, freeze(old)), ~(after[0] | after[3])
        return bool(self._readers.get(was, 0) & left) and not self._writers.get(was, 0) & left

    def run(self, states_max: int) -> bool | None:
        """Return whether an order exists, or None after an interrupt or at the state limit."""
        if self._nobody_wrote() is not None:
            return False
        try:
            return self._run(states_max)
        except KeyboardInterrupt:
            self.interrupted = True
            return None

    def _run(self, states_max: int) -> bool | None:
        everything = (1 << self._count) - 1
        seen: dict[tuple[int, Hashable], list[int]] = {}
        now: list[_Place] = [self._settle(self._furthest)]
        later: list[_Place] = []  # places that need one more unknown outcome
        while now or later:
            if not now:
                now, later = self._with_one_more(later), []
                continue
            place = now.pop()
            done, _, key, used, path = place
            if done == everything:
                self._end = path
                return True
            visits = seen.setdefault((done, key), [])
            if any(not visit & ~used for visit in visits):
                continue
            visits.append(used)
            self.visited += 1
            if self.visited > states_max:
                return None
            if done.bit_count() > self._furthest[0].bit_count():
                self._furthest = place
            if self._count < len(self._spans):
                later.append(place)
            moves = [self._living(place, index) for index in self._ready(done)]
            now.extend(move for move in reversed(moves) if move is not None)
        return False

    def _ready(self, done: int) -> list[int]:
        """The operations that may come next, sorted by return time."""
        found = []
        for chain in self._chains.values():
            left = ~(done >> chain.start) & ((1 << len(chain)) - 1)
            while left:
                low = left & -left
                index = chain.start + low.bit_length() - 1
                if self._needs[index] & ~done:
                    break  # later invocations have at least the same prerequisites
                found.append(index)
                left ^= low
        return sorted(found, key=self._returned)

    def _returned(self, index: int) -> int:
        end = self._spans[index].end
        assert end is not None
        return end

    def _with_one_more(self, places: list[_Place]) -> list[_Place]:
        found = []
        for place in places:
            for index in range(self._count, len(self._spans)):
                if not place[3] >> index & 1 and not self._needs[index] & ~place[0]:
                    move = self._living(place, index)
                    if move is not None and move[2] != place[2]:
                        found.append(move)
        return found[::-1]

    def _living(self, place: _Place, index: int) -> _Place | None:
        """Return the place after an operation and any matching reads. Return None at a dead end."""
        after = self._move(place, index)
        if after is None or self._is_dead(place, after):
            return None
        return self._settle(after)

    def _move(self, place: _Place, index: int) -> _Place | None:
        done, state, _, used, path = place
        operation = self._spans[index].operation
        after, result = attempted(self._spec, state, operation)
        if index >= self._count:
            used |= 1 << index
        elif not equal(result, operation.value):
            return None
        else:
            done |= 1 << index
        return done, after, freeze(after), used, (path, index)

    def _settle(self, place: _Place) -> _Place:
        """Order all matching reads immediately, which is safe because they change nothing."""
        done, state, key, used, path = place
        moved = True
        while moved:
            moved = False
            for index in self._ready(done):
                operation = self._spans[index].operation
                if not self._reads[index]:
                    continue
                if equal(attempted(self._spec, state, operation)[1], operation.value):
                    done, path, moved = done | 1 << index, (path, index), True
        return done, state, key, used, path

    def order(self) -> tuple[Operation, ...]:
        """The order that was found."""
        return self._along(self._end)

    def _along(self, path: _Path) -> tuple[Operation, ...]:
        moves = []
        while path is not None:
            path, index = path
            moves.append(self._spans[index].operation)
        return tuple(reversed(moves))

    def stuck(self) -> tuple[tuple[Operation, ...], Operation, Any]:
        """Return the longest valid order, the operation that then fails, and its correct result."""
        thin_air = self._nobody_wrote()
        if thin_air is not None:
            first = self._spans[thin_air].operation
            return (), first, applied(self._spec, self._spec.initial(), first)[1]
        place: _Place | None = self._settle(self._furthest)
        while place is not None:
            done, state, _, _, path = place
            moves = (self._move(place, index) for index in self._ready(done))
            move = next((move for move in moves if move is not None), None)
            place = None if move is None else self._settle(move)
        misfit = self._spans[self._ready(done)[0]].operation
        return self._along(path), misfit, applied(self._spec, state, misfit)[1]

    def gave_up(self, states_max: int) -> str:
        """Explain why the result is unknown."""
        far = self._furthest[0].bit_count()
        if self.interrupted:
            return (
                f"unknown: the check was interrupted. So far, an order explains {far:,} of "
                f"{self._count:,} operations. Let it run longer, or check a shorter history."
            )
        return (
            f"unknown: sequential consistency of {self._count:,} operations needs more than "
            f"{states_max:,} states. The longest valid order has "
            f"{far:,}. Increase states_max (--states), or check a shorter history."
        )
