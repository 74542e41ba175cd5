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

from collections.abc import Hashable, Iterable, Sequence
from typing import Any, TypeAlias

from clusterlab.core.display.words import pluralize
from clusterlab.core.history import Operation
from clusterlab.core.node import NodeId
from clusterlab.core.spec import Get, KeyValue, Read, Register, Spec
from clusterlab.core.values import canonical_key, equal
from clusterlab.histories.linearizability import STATES_MAX as LINEAR_STATES_MAX
from clusterlab.histories.linearizability import check_linearizability, describe_order, split
from clusterlab.histories.spans import Span, apply_operation, as_history, try_operation
from clusterlab.histories.verdict import Verdict
from clusterlab.histories.versions import written

STATES_MAX = 50_000
"""The default limit on search states.

For a history of 2,000 operations, each state takes about a kilobyte.
"""

OPERATIONS_MAX = 10_000
"""The maximum number of operations to search if the history isn't linearizable.

The limit is needed because the search takes quadratic time.
"""

type _Path = tuple[_Path, int] | None
_Value: TypeAlias = tuple[Hashable, Hashable]
"""A register (its key) and its value."""

_Configuration: TypeAlias = tuple[int, Any, Hashable, int, _Path]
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
    >>> check_sequential([write, late], Register()).ok
    True
    >>> own = Operation("c1", Read(), 20, 30, "ok", None)
    >>> print(check_sequential([write, own], Register()))
    not sequentially consistent: no order explains all results. The longest valid order is
    c1 Write(value=1); then c1 Read() returned None (20.0 to 30.0 ms), but in that order it would
    return 1.
    """
    history = as_history(history)
    strong = check_linearizability(history, spec, states_max=max(states_max, LINEAR_STATES_MAX))
    facts: dict[str, Any] = {"parts": strong.parts, "checked": strong.checked, "history": history}
    if strong.interrupted:
        return Verdict(None, strong.message, interrupted=True, states=strong.states, **facts)
    if strong.ok:
        return Verdict(
            True, _explain_success(strong.order), order=strong.order, states=strong.states, **facts
        )
    parts = split(history, spec)
    single_parts = list(parts.items()) if len(parts) > 1 else []
    all_spans = [span for spans in parts.values() for span in spans]
    visited = strong.states
    for part, spans in [*single_parts, (None, all_spans)]:
        if len(spans) > OPERATIONS_MAX:
            message = (
                f"unknown: the history is not linearizable, and its {len(spans):,} operations "
                f"exceed this check's limit of {OPERATIONS_MAX:,}. Check a shorter history."
            )
            return Verdict(None, message, part=part, states=visited, **facts)
        search = SequentialSearch(spans, spec)
        result = search.run(states_max)
        visited += search.visited
        if result is False:
            return _violation_verdict(search, part, facts, visited)
        if result is None:
            message = search.explain_limit(states_max)
            facts["interrupted"] = search.interrupted
            return Verdict(None, message, part=part, states=visited, **facts)
    order = search.order()
    return Verdict(True, _explain_success(order), order=order, states=visited, **facts)


def _explain_success(order: Sequence[Operation]) -> str:
    certain = sum(operation.outcome == "ok" for operation in order)
    if not certain:
        return "sequentially consistent, but only vacuously: no operation succeeded."
    return f"sequentially consistent: one order of {pluralize(certain, 'operation')} explains it."


def _violation_verdict(
    search: SequentialSearch, part: Hashable, facts: dict[str, Any], visited: int
) -> Verdict:
    order, failing, expected = search.dead_end()
    where = "" if part is None else f" at {part!r}"
    described = describe_order(order)
    furthest = (
        f"The longest valid order {described}; then" if described else "In the initial state,"
    )
    return Verdict(
        False,
        f"not sequentially consistent{where}: no order explains all results. "
        f"{furthest} {failing}, but in that order it would return {expected!r}.",
        guarantee="sequentially consistent",
        order=order,
        failing_operation=failing,
        expected_result=expected,
        part=part,
        states=visited,
        **facts,
    )


class SequentialSearch:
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
        self._ranges = self._client_ranges()
        self._predecessors = [self._predecessor_mask(span) for span in self._spans]
        self._readers, self._writers = self._values()
        self._reads = [spec.is_read(span.operation.call) for span in self._spans]
        self._furthest: _Configuration = (0, spec.initial(), canonical_key(spec.initial()), 0, None)
        self._end: _Path = None

    def _client_ranges(self) -> dict[NodeId, range]:
        starts: dict[NodeId, int] = {}
        for index, span in enumerate(self._spans[: self._count]):
            starts.setdefault(span.operation.client, index)
        edges = [*starts.values(), self._count]
        return {name: range(a, b) for name, a, b in zip(starts, edges, edges[1:], strict=False)}

    def _predecessor_mask(self, span: Span) -> int:
        """A mask of the client's own operations that must precede the given operation."""
        mask = 0
        for index in self._ranges.get(span.operation.client, ()):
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
                key = (getattr(call, "key", None), canonical_key(operation.value))
                readers[key] = readers.get(key, 0) | 1 << index
            elif wrote is not None:
                writers[wrote] = writers.get(wrote, 0) | 1 << index
            elif end is not None or not isinstance(call, (Get, Read)):
                return {}, {}  # other operations may restore an earlier value
        return readers, writers

    def _first_unwritten_read(self) -> int | None:
        """Return the first operation that read a value that is never written, if any."""
        for (key, value), readers in self._readers.items():
            if value is not None and (key, value) not in self._writers:
                return (readers & -readers).bit_length() - 1
        return None

    def _is_dead_end(self, before: _Configuration, after: _Configuration) -> bool:
        """Whether a move has overwritten a value that some read still needs."""
        if not self._readers or before[2] == after[2]:
            return False
        _, index = after[4] or (None, 0)
        key, _ = written(self._spans[index].operation.call) or (None, None)
        old = before[1] if isinstance(self._spec, Register) else before[1].get(key)
        was, left = (key, canonical_key(old)), ~(after[0] | after[3])
        return bool(self._readers.get(was, 0) & left) and not self._writers.get(was, 0) & left

    def run(self, states_max: int) -> bool | None:
        """Return whether an order exists, or None after an interrupt or at the state limit."""
        if self._first_unwritten_read() is not None:
            return False
        try:
            return self._run(states_max)
        except KeyboardInterrupt:
            self.interrupted = True
            return None

    def _run(self, states_max: int) -> bool | None:
        everything = (1 << self._count) - 1
        seen: dict[tuple[int, Hashable], list[int]] = {}
        now: list[_Configuration] = [self._order_reads(self._furthest)]
        later: list[_Configuration] = []  # places that need one more unknown outcome
        while now or later:
            if not now:
                now, later = self._with_another_unknown(later), []
                continue
            configuration = now.pop()
            done, _, key, used, path = configuration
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
                self._furthest = configuration
            if self._count < len(self._spans):
                later.append(configuration)
            moves = [self._try_move(configuration, index) for index in self._ready(done)]
            now.extend(move for move in reversed(moves) if move is not None)
        return False

    def _ready(self, done: int) -> list[int]:
        """The operations that may come next, sorted by return time."""
        successors = []
        for chain in self._ranges.values():
            left = ~(done >> chain.start) & ((1 << len(chain)) - 1)
            while left:
                low = left & -left
                index = chain.start + low.bit_length() - 1
                if self._predecessors[index] & ~done:
                    break  # later invocations have at least the same prerequisites
                successors.append(index)
                left ^= low
        return sorted(successors, key=self._returned)

    def _returned(self, index: int) -> int:
        end = self._spans[index].end
        assert end is not None
        return end

    def _with_another_unknown(self, configurations: list[_Configuration]) -> list[_Configuration]:
        successors = []
        for configuration in configurations:
            for index in range(self._count, len(self._spans)):
                if (
                    not configuration[3] >> index & 1
                    and not self._predecessors[index] & ~configuration[0]
                ):
                    move = self._try_move(configuration, index)
                    if move is not None and move[2] != configuration[2]:
                        successors.append(move)
        return successors[::-1]

    def _try_move(self, configuration: _Configuration, index: int) -> _Configuration | None:
        """Apply an operation and any matching reads. Return None at a dead end."""
        after = self._move(configuration, index)
        if after is None or self._is_dead_end(configuration, after):
            return None
        return self._order_reads(after)

    def _move(self, configuration: _Configuration, index: int) -> _Configuration | None:
        done, state, _, used, path = configuration
        operation = self._spans[index].operation
        after, result = try_operation(self._spec, state, operation)
        if index >= self._count:
            used |= 1 << index
        elif not equal(result, operation.value):
            return None
        else:
            done |= 1 << index
        return done, after, canonical_key(after), used, (path, index)

    def _order_reads(self, configuration: _Configuration) -> _Configuration:
        """Order all matching reads immediately, which is safe because they change nothing."""
        done, state, key, used, path = configuration
        moved = True
        while moved:
            moved = False
            for index in self._ready(done):
                operation = self._spans[index].operation
                if not self._reads[index]:
                    continue
                if equal(try_operation(self._spec, state, operation)[1], operation.value):
                    done, path, moved = done | 1 << index, (path, index), True
        return done, state, key, used, path

    def order(self) -> tuple[Operation, ...]:
        """The order that was found."""
        return self._order_along(self._end)

    def _order_along(self, path: _Path) -> tuple[Operation, ...]:
        moves = []
        while path is not None:
            path, index = path
            moves.append(self._spans[index].operation)
        return tuple(reversed(moves))

    def dead_end(self) -> tuple[tuple[Operation, ...], Operation, Any]:
        """Return the longest valid order, the operation that then fails, and its correct result."""
        unwritten = self._first_unwritten_read()
        if unwritten is not None:
            first = self._spans[unwritten].operation
            return (), first, apply_operation(self._spec, self._spec.initial(), first)[1]
        configuration: _Configuration | None = self._order_reads(self._furthest)
        while configuration is not None:
            done, state, _, _, path = configuration
            moves = (self._move(configuration, index) for index in self._ready(done))
            move = next((move for move in moves if move is not None), None)
            configuration = None if move is None else self._order_reads(move)
        failing = self._spans[self._ready(done)[0]].operation
        return self._order_along(path), failing, apply_operation(self._spec, state, failing)[1]

    def explain_limit(self, states_max: int) -> str:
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
