"""Search for a linearization of the operations on one object (Wing and Gong 1993, Lowe 2017).

An operation that returned takes effect between its invocation and its return. An operation with an
unknown outcome takes effect at any time after its invocation, or never. The search builds an order
from the start, and the next operation must have been invoked before the earliest outstanding
return. It backtracks at dead ends and memoizes every search state, which keeps the running time
practical (Lowe 2017, "Testing for linearizability", section 3.1).

A configuration of the search is (first, window, used, state). Completed operations are numbered
in the order of their returns. All operations before `first` have been ordered. `window` has a bit
set for each later operation that has also been ordered (bit 0 represents `first` and is never set).
`used` has a bit for each operation with an unknown outcome that is assumed to have taken effect.

None of these optimizations changes the verdict:
- A read that matches the current state is ordered immediately, because it changes nothing.
- Operations with an unknown outcome are optional, so a configuration is skipped if an otherwise
  equal configuration has used a subset of them. They are tried only where they can matter (see
  `unknown_outcomes`), and only at a dead end: the search first revisits its recent choices,
  starting with the configurations that have used the fewest.
- Proving a violation would mean trying every order from the start, and every way to spend these
  operations. So a search that is stuck also checks `excerpts` that end at its dead end, with a
  relaxed search in which each optional operation can take effect any number of times. If even that
  search gets no further, there is no legal order.
- If two operations are identical, the operation that returns first is ordered first, because the
  two can always be swapped.
- Object states are interned as integers, and each transition is computed only once.
- If the spec has a `state_key` method (see `TextStore`), the search uses it to merge states that no
  operation in the history can distinguish.
"""

from collections.abc import Callable, Hashable, Iterator, Sequence
from heapq import heappop, heappush
from itertools import count as count_from
from math import inf
from typing import Any, NamedTuple, TypeAlias

from clusterlab.core.errors import BadValue
from clusterlab.core.history import Operation
from clusterlab.core.spec import Spec
from clusterlab.core.values import canonical_key, equal
from clusterlab.histories.excerpts import excerpts
from clusterlab.histories.spans import Span, apply_operation, bits, try_operation
from clusterlab.histories.unknown_outcomes import UnknownOutcomes, unknown_outcomes_of

IMPOSSIBLE = -1
"""The result of a transition that is impossible, because the return value wouldn't match."""
RELAXED_EVERY = 3
"""While the search makes no progress, the relaxed search gets one in this many turns."""
_NOT_SELECTED = -1

type _Path = tuple[_Path, int] | None
"""The moves that led to a configuration, newest first. Each move is an index into `_spans`."""

_Configuration: TypeAlias = tuple[int, int, int, int, int, _Path]
"""(first, window, used, state, the moves that are left to try there, path)"""

_Postponed: TypeAlias = tuple[int, int, int, bool, _Configuration]
"""An entry of a heap: (cost, -first, -serial number, whether the moves are optional operations,
configuration)"""


class DeadEnd(NamedTuple):
    """Why there is no legal order: the longest valid prefix, and the operation that fails."""

    order: tuple[Span, ...]
    state: Any
    operation: Operation
    expected_result: Any
    """What `operation` would have returned in `state`."""


class LinearizationSearch:
    """A resumable search for a legal order of the operations on one object. See `advance`."""

    def __init__(self, spans: Sequence[Span], spec: Spec, *, is_relaxed: bool = False) -> None:
        self.result: bool | None = None
        """Whether a legal order exists, or None if that isn't known yet."""
        self.forgotten = False
        self.visited = 0
        self._spec = spec
        self._unknown = unknown = unknown_outcomes_of(spans, spec)
        self._is_relaxed = is_relaxed
        self._relaxed: LinearizationSearch | None = None
        self._history = spans
        self._excerpts: Iterator[list[Span]] | None = None
        self._stuck_turns = 0
        # A write that got its deadline from a read comes after that read, so it is never `first`.
        returned = sorted(unknown.bounded, key=lambda s: (s.end, s.operation.outcome != "ok"))
        self._count = len(returned)
        self._spans = [*returned, *unknown.optional]
        self._open, self._open_unknown = _open_before(self._count, self._spans)
        self._group_of, self._previous_identical = _identical_groups(self._spans, unknown)
        self._unknown_masks = self._unknown_groups()
        self._reads = _mask(i for i, span in enumerate(returned) if unknown.is_read(span.operation))
        self._states: list[Any] = [spec.initial()]
        self._state_key: Callable[[Any], Hashable] = canonical_key
        if hasattr(spec, "state_key"):
            self._state_key = spec.state_key([span.operation for span in spans])
        self._state_ids: dict[Hashable, int] = {self._state_key(self._states[0]): 0}
        self._transitions: dict[tuple[int, int], int] = {}
        self._matching_reads_cache: dict[tuple[int, int], int] = {}
        # For each (first, window, state), the sets of unknown outcomes that were used to reach it.
        self._seen: dict[tuple[int, int, int], int | list[int]] = {}
        self._stack: list[_Configuration] = []  # the backtracking stack
        self._postponed: list[_Postponed] = []  # the furthest first
        self._nearby: list[_Postponed] = []  # those within reach of the dead end, cheapest first
        self._serial = count_from()
        self._reach = 0  # how many returns before the dead end the search is revisiting
        self._furthest: tuple[int, int, _Path] = (-1, -1, None)
        first, window = self._order_reads(0, 0, 0)
        self._current = self._enter(first, window, 0, 0, None)

    def _unknown_groups(self) -> dict[int, int]:
        """Return a bit mask for each group of identical operations with an unknown outcome."""
        kinds: dict[int, int] = {}
        for index in range(self._count, len(self._spans)):
            kind = self._group_of[index]
            kinds[kind] = kinds.get(kind, 0) | 1 << index - self._count
        return kinds

    @property
    def remembered(self) -> int:
        """The number of configurations, states and transitions that are held in memory."""
        return (
            self.visited
            + len(self._states)
            + len(self._transitions)
            + len(self._matching_reads_cache)
            + (self._relaxed.remembered if self._relaxed else 0)
        )

    @property
    def explained(self) -> int:
        """The number of returns that the longest valid order explains."""
        ordered = self._spans[: max(0, self._furthest[0])]
        return sum(span.operation.outcome == "ok" for span in ordered)

    def advance(self, moves: int) -> bool | None:
        """Try up to this many moves. Return the result, or None if the search isn't finished."""
        furthest = self._furthest[0]
        self._stuck_turns += 1
        if self._stuck_turns % RELAXED_EVERY or not self._advance_relaxed(moves):
            self._explore(moves)
        if self._furthest[0] > furthest:
            self._stuck_turns, self._relaxed, self._excerpts = 0, None, None
        return self.result

    @property
    def _dead_end_at(self) -> float:
        """The position of the first return that no order explains so far."""
        return inf if self.result else self._spans[self._furthest[0]].latest

    def _advance_relaxed(self, moves: int) -> bool:
        """Try to prove that no order passes the dead end. Return whether there was work to do."""
        if self._is_relaxed or self.result is not None or not self._unknown.has_few_states:
            return False
        if self._excerpts is None:
            self._excerpts = excerpts(self._history, self._spec, self._dead_end_at)
        if self._relaxed is None:
            excerpt = next(self._excerpts, None)
            if excerpt is None:
                return False
            self._relaxed = LinearizationSearch(excerpt, self._spec, is_relaxed=True)
        result = self._relaxed.advance(moves)
        if self._relaxed._dead_end_at > self._dead_end_at:
            self._relaxed = None
        elif result is False:
            self.result = False
        return True

    def _explore(self, moves: int) -> None:
        count, group_of = self._count, self._group_of
        steps, seen, trail = self._transitions, self._seen, self._stack
        first, window, used, state, todo, path = self._current
        while moves > 0 and self.result is None:
            moves -= 1
            if todo:
                low = todo & -todo
                todo ^= low
                index = first + low.bit_length() - 1
                if self._previous_identical[index] >= first and self._has_identical(
                    index, first, window
                ):
                    continue  # an equal operation that returns earlier is tried instead
                window_after, used_after = window | low, used
            elif not (self._postponed or self._nearby):
                if not trail:
                    self.result = False
                    break
                first, window, used, state, todo, path = trail.pop()
                continue
            elif trail and trail[-1][0] >= self._furthest[0] - self._reach:
                first, window, used, state, todo, path = trail.pop()
                continue
            else:
                (first, window, used, state, todo, path), low = self._resume()
                if not low:
                    continue
                index = count + low.bit_length() - 1
                window_after, used_after = window, 0 if self._is_relaxed else used | low
            after = steps.get((state, group_of[index]))
            if after is None:
                after = self._step(state, index)
            if after == IMPOSSIBLE:
                continue
            first_after, window_after = self._order_reads(first, window_after, after)
            key = (first_after, window_after, after)
            if key not in seen:
                seen[key] = used_after
            elif not self._is_worth_visiting(key, used_after):
                continue
            if todo:
                trail.append((first, window, used, state, todo, path))
            first, window, used, state, todo, path = self._enter(
                first_after, window_after, used_after, after, (path, index)
            )
        self._current = (first, window, used, state, todo, path)

    def _postpone(self, configuration: _Configuration, *, is_optional: bool) -> None:
        entry = (0, -configuration[0], -next(self._serial), is_optional, configuration)
        heappush(self._postponed, entry)

    def _resume(self) -> tuple[_Configuration, int]:
        """Return a postponed configuration, and the bit of an optional operation to try, or 0."""
        for configuration in self._stack:
            self._postpone(configuration, is_optional=False)
        self._stack.clear()
        entry = self._cheapest_nearby()
        is_optional, (first, window, used, state, moves, path) = entry[3:]
        if not is_optional:
            return entry[4], 0
        if moves == _NOT_SELECTED:
            moves = self._optional_moves(first, window, used, state)
        low = moves & -moves
        if moves != low:
            rest = (first, window, used, state, moves ^ low, path)
            heappush(self._nearby, (*entry[:4], rest))
        return (first, window, used, state, 0, path), low

    def _cheapest_nearby(self) -> _Postponed:
        """Take the configuration within reach that uses the fewest optional operations."""
        postponed, nearby = self._postponed, self._nearby
        while True:
            floor = self._furthest[0] - self._reach
            while postponed and -postponed[0][1] >= floor:
                entry = heappop(postponed)
                heappush(nearby, (entry[4][2].bit_count() + entry[3], *entry[1:]))
            while nearby:
                entry = heappop(nearby)
                if -entry[1] >= floor:
                    return entry
                heappush(postponed, (0, *entry[1:]))
            self._reach *= 2

    def _optional_moves(self, first: int, window: int, used: int, state: int) -> int:
        """Select the optional operations to try: the first of each kind that can matter here."""
        pending = [self._spans[first + i] for i in bits(self._open[first] & ~window)]
        left = self._unknown.useful(self._states[state], pending, self._open_unknown[first] & ~used)
        moves = 0
        while left:
            low = left & -left
            moves |= low
            left &= ~self._unknown_masks[self._group_of[self._count + low.bit_length() - 1]]
        return moves

    def _has_identical(self, index: int, first: int, window: int) -> bool:
        """Whether an identical operation that returns earlier is in flight and not yet ordered."""
        free = self._open[first] & ~window
        while (index := self._previous_identical[index]) >= first:
            if free >> (index - first) & 1:
                return True
        return False

    def order(self) -> tuple[Span, ...]:
        """The legal order that was found."""
        return self._replay(self._current[-1])

    def dead_end(self) -> DeadEnd:
        """Return the longest valid order and the operation that can't follow it.

        The longest order is the one that explains the most consecutive returns, so the result
        doesn't depend on the order in which the search ran.
        """
        first, _, path = self._furthest
        order, failing = self._replay(path), self._spans[first].operation
        # A state's number may stand for several states, so compute the actual state that this order
        # reaches.
        state = self._spec.initial()
        for span in order:
            state = try_operation(self._spec, state, span.operation)[0]
        return DeadEnd(order, state, failing, apply_operation(self._spec, state, failing)[1])

    def forget(self) -> None:
        """Free the search's memory. The search can't be resumed afterward."""
        self.forgotten, self._relaxed, self._excerpts = True, None, None
        for memory in (self._seen, self._transitions, self._matching_reads_cache, self._state_ids):
            memory.clear()
        for store in (self._states, self._stack, self._postponed, self._nearby):
            store.clear()

    # --- moves ---

    def _order_reads(self, first: int, window: int, state: int) -> tuple[int, int]:
        """Order all reads that match `state`, and advance the start of the window."""
        while True:
            if window & 1:
                ones = _trailing_ones(window)
                first += ones
                window >>= ones
            if first == self._count:
                return first, 0
            fits = self._matching_reads_cache.get((first, state))
            if fits is None:
                fits = self._matching_reads_cache[first, state] = self._matching_reads(first, state)
            if not fits & ~window:
                return first, window
            window |= fits

    def _matching_reads(self, first: int, state: int) -> int:
        reads = self._open[first] & (self._reads >> first)
        return _mask(i for i in bits(reads) if self._step(state, first + i) == state)

    def _enter(self, first: int, window: int, used: int, state: int, path: _Path) -> _Configuration:
        """Record a new configuration, and return it with its possible moves."""
        self.visited += 1
        if self._furthest[0] < first < self._count:
            self._reach = self._open[first].bit_count()
        if first > self._furthest[0] or (
            first == self._furthest[0] and window.bit_count() > self._furthest[1]
        ):
            self._furthest = (first, window.bit_count(), path)
        if first == self._count:
            self.result = True
            return first, window, used, state, 0, path
        if self._open_unknown[first] != used:
            self._postpone((first, window, used, state, _NOT_SELECTED, path), is_optional=True)
        # No outstanding read matches this state, so only an update can make progress.
        todo = self._open[first] & ~window & ~(self._reads >> first)
        return first, window, used, state, todo, path

    def _is_worth_visiting(self, key: tuple[int, int, int], used: int) -> bool:
        """Whether no earlier visit to this configuration used a subset of `used`."""
        visits = self._seen[key]
        if isinstance(visits, int):
            visits = self._seen[key] = [visits]
        if used in visits:  # fast path for the most common case
            return False
        unused = ~used
        for visit in visits:
            if not visit & unused:
                return False
        visits.append(used)
        return True

    def _step(self, state: int, index: int) -> int:
        """Return the ID of the state after an operation.

        Return IMPOSSIBLE if its result doesn't match, or if it is unknown and nothing changes.
        """
        key = (state, self._group_of[index])
        known = self._transitions.get(key)
        if known is not None:
            return known
        operation = self._spans[index].operation
        after, result = try_operation(self._spec, self._states[state], operation)
        number = IMPOSSIBLE
        is_unknown = operation.outcome != "ok"
        if is_unknown or equal(result, operation.value):
            number = self._state_ids.setdefault(self._state_key(after), len(self._states))
            if number == len(self._states):
                self._states.append(after)
            elif is_unknown and number == state:
                number = IMPOSSIBLE
        self._transitions[key] = number
        return number

    def _replay(self, path: _Path) -> tuple[Span, ...]:
        """Return the order that these moves produce, including the reads between them."""
        moves: list[int] = []
        while path is not None:
            path, index = path
            moves.append(index)
        order: list[Span] = []
        placed = state = 0
        for index in (IMPOSSIBLE, *reversed(moves)):  # reads may fit before the first move
            if index != IMPOSSIBLE:
                order.append(self._spans[index])
                placed |= 1 << index
                state = self._step(state, index)
            while (first := _trailing_ones(placed)) < self._count:
                fits = self._matching_reads(first, state) & ~(placed >> first)
                if not fits:
                    break
                order.extend(self._spans[first + i] for i in bits(fits))
                placed |= fits << first
        return tuple(order)


def _trailing_ones(mask: int) -> int:
    """Count the trailing 1 bits of a mask."""
    return (~mask & (mask + 1)).bit_length() - 1


def _open_before(count: int, spans: list[Span]) -> tuple[list[int], list[int]]:
    """For each return, find the operations that were invoked before it.

    Returns two lists of bit masks. The first covers completed operations, as a window that starts
    at the returning operation. The second covers operations with an unknown outcome.
    """
    begins = sorted((span.begin, index) for index, span in enumerate(spans))
    invoked = unknown = next_ = 0
    open_, maybe = [], []
    for first, span in enumerate(spans[:count]):
        while next_ < len(begins) and begins[next_][0] < span.latest:
            index = begins[next_][1]
            if index < count:
                invoked |= 1 << index - first
            else:
                unknown |= 1 << index - count
            next_ += 1
        open_.append(invoked)
        maybe.append(unknown)
        invoked >>= 1
    return open_, maybe


def _identical_groups(spans: list[Span], unknown: UnknownOutcomes) -> tuple[list[int], list[int]]:
    """For each operation, return its group and the previous operation in that group.

    The previous operation is -1 for the first operation in a group.

    Operations are in the same group if they have the same call and the same result. Operations with
    an unknown outcome are grouped separately.
    """
    kinds: dict[Hashable, int] = {}
    newest: dict[int, int] = {}
    group_of, previous_identical = [], []
    for index, (operation, _, end) in enumerate(spans):
        try:
            if end is None:
                kind: Hashable = (unknown.kind(operation),)
            else:
                call, result = canonical_key(operation.call), canonical_key(operation.value)
                kind = (call, result, operation.outcome)
        except BadValue:  # an unsupported value is never equal to another
            kind = ("unlike", index)
        number = kinds.setdefault(kind, index)
        group_of.append(number)
        previous_identical.append(newest.get(number, -1))
        newest[number] = index
    return group_of, previous_identical


def _mask(numbers: Iterator[int]) -> int:
    mask = 0
    for number in numbers:
        mask |= 1 << number
    return mask
