"""Decide when an operation with an unknown outcome can matter to the search for a linearization.

Such an operation may take effect at any time after its invocation, so n of them could multiply the
search by 2^n. But it has no deadline either. If there is a legal order at all, there is one in
which these operations take effect only just before a completed operation that depends on them.
What depends on what is known for the built-in registers, stores, counters and sets. For any other
spec, the search tries everything.
"""

from bisect import bisect_left, bisect_right
from collections import defaultdict
from collections.abc import Hashable, Sequence
from contextlib import suppress
from itertools import accumulate
from math import inf
from typing import Any

from clusterlab.core.errors import BadValue
from clusterlab.core.history import Operation
from clusterlab.core.spec import (
    Add,
    CompareAndSet,
    Counter,
    Get,
    KeyValue,
    Put,
    Read,
    Register,
    Spec,
    Write,
)
from clusterlab.core.values import canonical_key
from clusterlab.histories.models import (
    NEVER_OBSERVED,
    AddElement,
    AppendText,
    Delete,
    ReadSet,
    RemoveElement,
    Set,
    TextStore,
)
from clusterlab.histories.spans import Span, bits
from clusterlab.histories.writes import value_written

_NO_VALUE = object()


class UnknownOutcomes:
    """The operations on one object. This base class assumes nothing about their meaning."""

    has_few_states = False
    """Whether the states that matter stay few, even if optional operations are repeated."""

    def __init__(self, spans: Sequence[Span], spec: Spec) -> None:
        self._spec = spec
        self.bounded = [span for span in spans if span.end is not None]
        """The operations that must take effect before their span ends."""
        self.optional = sorted((s for s in spans if s.end is None), key=lambda span: span.begin)
        """The operations that may take effect. Bit i of a mask stands for `optional[i]`."""

    def is_read(self, operation: Operation) -> bool:
        """Whether an operation leaves the state unchanged, given the result that it returned."""
        return self._spec.is_read(operation.call)

    def kind(self, operation: Operation) -> Hashable:
        """Return a key that is equal for optional operations that are interchangeable."""
        return canonical_key(operation.call)

    def useful(self, state: Any, pending: Sequence[Span], available: int) -> int:  # noqa: ARG002
        """Select the available operations that may lead from `state` to a pending one's result.

        `pending` has the operations that could be ordered next, in the order of their returns.
        """
        return available


class _Counter(UnknownOutcomes):
    """Additions commute, so they can wait until a read needs them."""

    def __init__(self, spans: Sequence[Span], spec: Spec) -> None:
        super().__init__(spans, spec)
        self._by_amount: dict[int, int] = defaultdict(int)
        for index, span in enumerate(self.optional):
            self._by_amount[getattr(span.operation.call, "amount", 0)] |= 1 << index
        self.has_few_states = min(self._by_amount) >= 0

    def useful(self, state: Any, pending: Sequence[Span], available: int) -> int:
        reads = (span.operation.value for span in pending if self.is_read(span.operation))
        gaps = [value - state for value in reads if type(value) is int]
        if not gaps:
            return 0
        if min(self._by_amount) < 0:
            return available
        return available & sum(mask for n, mask in self._by_amount.items() if n <= max(gaps))


class _Set(UnknownOutcomes):
    """A change can wait until a read disagrees with the state about its element."""

    def __init__(self, spans: Sequence[Span], spec: Spec) -> None:
        super().__init__(spans, spec)
        self._by_element: dict[Hashable, int] = defaultdict(int)
        for index, span in enumerate(self.optional):
            self._by_element[getattr(span.operation.call, "element", None)] |= 1 << index

    def useful(self, state: Any, pending: Sequence[Span], available: int) -> int:
        results = (span.operation.value for span in pending)
        reads = (result for result in results if isinstance(result, set | frozenset))
        elements = {element for read in reads for element in state ^ read}
        return available & sum(self._by_element.get(element, 0) for element in elements)


class _Value(UnknownOutcomes):
    """A register, or one key of a store."""

    has_few_states = True

    def __init__(self, spans: Sequence[Span], spec: Spec) -> None:
        super().__init__(spans, spec)
        self._operations = [span.operation for span in spans]
        self._vague = [span for span in self.bounded if _is_vague(span.operation)]

    def is_read(self, operation: Operation) -> bool:
        return _is_failed_swap(operation) or super().is_read(operation)


class _Text(_Value):
    """A key with appends. A change matters if the result is a prefix of an observed string."""

    def __init__(self, spans: Sequence[Span], spec: TextStore) -> None:
        super().__init__(spans, spec)
        self._state_key = spec.state_key(self._operations)
        observers = sorted((s for s in spans if _observed_text(s) is not None), key=_latest)
        texts = [f"{_observed_text(span)}\n" for span in observers]
        observed, offsets = "".join(texts), [*accumulate(map(len, texts))]

        def last_seen(call: Any) -> float:
            value = None if isinstance(call, Delete) else value_written(call)
            if not isinstance(call, AppendText) and not isinstance(value, str):
                return inf
            offset = observed.rfind(f"{value}", 0, len(observed) - 1)
            return observers[bisect_right(offsets, offset)].latest if texts and offset >= 0 else -1

        ends = sorted((last_seen(s.operation.call), 1 << i) for i, s in enumerate(self.optional))
        self._ends = [end for end, _ in ends]
        # For each of these ends, the operations whose text is still observed then or later.
        self._visible = [*accumulate((bit for _, bit in reversed(ends)), initial=0)][::-1]

    def useful(self, state: Any, pending: Sequence[Span], available: int) -> int:
        if self._vague:
            return available
        available &= self._visible[bisect_left(self._ends, pending[0].latest)]
        calls = ((index, self.optional[index].operation.call) for index in bits(available))
        return sum(
            1 << index
            for index, call in calls
            if self._state_key(self._spec.apply(state, call)[0]) is not NEVER_OBSERVED
        )


def _observed_text(span: Span) -> str | None:
    value = getattr(span.operation.call, "expected", span.operation.value)
    return value if isinstance(value, str) else None


def _latest(span: Span) -> float:
    return span.latest


class _Overwritten(_Value):
    """A value that every change replaces. A change matters if an operation may see its value."""

    def __init__(self, spans: Sequence[Span], spec: Spec) -> None:
        super().__init__(spans, spec)
        call: Any = spans[0].operation.call
        self._read = Read() if isinstance(call, Read | Write) else Get(call.key)
        swaps = (op.call for op in self._operations if isinstance(op.call, CompareAndSet))
        self._compared = {canonical_key(call.expected) for call in swaps} | {canonical_key(None)}
        self._observers: dict[Hashable, list[Span]] = defaultdict(list)
        for span in self.bounded:
            if (value := _required(span.operation)) is not _NO_VALUE:
                self._observers[value].append(span)
        self._bound_only_sources()
        self._producers: dict[Hashable, int] = defaultdict(int)
        self._applicable: dict[Hashable, int] = defaultdict(int)
        self._predecessors: dict[Hashable, set[Hashable]] = defaultdict(set)
        for index, (operation, _, _) in enumerate(self.optional):
            before, after = _required(operation), _written(operation)
            self._producers[after] |= 1 << index
            self._applicable[before] |= 1 << index
            self._predecessors[after].add(before)
        self._leading_to: dict[Hashable, int] = {_NO_VALUE: 0}

    def _bound_only_sources(self) -> None:
        """Give a deadline to each write that is the only source of a value that was observed.

        It took effect before the first observer returned. It can also be delayed until the first
        operation that could notice it is invoked.
        """
        sources: dict[Hashable, int] = defaultdict(int, {self._value(self._spec.initial()): 1})
        for operation in self._operations:
            sources[_written(operation)] += 1
        swapped = {_required(span.operation) for span in self.optional}
        vague = sorted(self._vague, key=_latest)
        earliest = [*accumulate((span.begin for span in reversed(vague)), min)][::-1]
        optional, self.optional = self.optional, []
        for span in optional:
            value = _written(span.operation)
            observers = self._observers.get(value, ()) if sources[value] == 1 else ()
            end = min((observer.end or 0 for observer in observers), default=-1)
            if end < span.begin:
                self.optional.append(span)
                continue
            later = bisect_right(vague, float(span.begin), key=_latest)
            noticed = min([*(other.begin for other in observers), *earliest[later : later + 1]])
            begin = span.begin if value in swapped else max(span.begin, noticed)
            self.bounded.append(Span(span.operation, begin, end))

    def kind(self, operation: Operation) -> Hashable:
        """Values that nothing reads or compares with are interchangeable."""
        value = _written(operation)
        is_distinct = value in self._observers or value in self._compared
        return _required(operation), value if is_distinct else _NO_VALUE

    def useful(self, state: Any, pending: Sequence[Span], available: int) -> int:
        wanted = 0
        for operation, _, _ in pending:
            wanted |= -1 if _is_vague(operation) else self._writes_toward(_required(operation))
        applicable = self._applicable[_NO_VALUE] | self._applicable.get(self._value(state), 0)
        return available & wanted & applicable

    def _value(self, state: Any) -> Hashable:
        return canonical_key(self._spec.apply(state, self._read)[1])

    def _writes_toward(self, value: Hashable) -> int:
        """Select the writes that produce a value, directly or through compare-and-sets."""
        if value not in self._leading_to:
            reached, todo = {value}, [value]
            while todo:
                found = self._predecessors.get(todo.pop(), set()) - reached
                reached |= found
                todo += found
            self._leading_to[value] = sum(self._producers.get(each, 0) for each in reached)
        return self._leading_to[value]


def _is_failed_swap(operation: Operation) -> bool:
    is_swap = isinstance(operation.call, CompareAndSet)
    return is_swap and operation.outcome == "ok" and operation.value is False


def _is_vague(operation: Operation) -> bool:
    """Whether an operation's result depends on the value, without saying what it was."""
    is_delete = isinstance(operation.call, Delete) and operation.outcome == "ok"
    return is_delete or _is_failed_swap(operation)


def _required(operation: Operation) -> Hashable:
    """Return the key of the one value that an operation needs to find, if there is one."""
    call = operation.call
    if isinstance(call, Get | Read):
        return canonical_key(operation.value)
    if isinstance(call, CompareAndSet) and not _is_failed_swap(operation):
        return canonical_key(call.expected)
    return _NO_VALUE


def _written(operation: Operation) -> Hashable:
    """Return the key of the value that an operation may write, if there is one."""
    call = operation.call
    if isinstance(call, Get | Read) or _is_failed_swap(operation):
        return _NO_VALUE
    return canonical_key(None if isinstance(call, Delete) else value_written(call))


_CALLS: dict[object, tuple[type, ...]] = {
    Register.apply: (Read, Write),
    KeyValue.apply: (Get, Put, CompareAndSet),
    TextStore.apply: (Get, Put, CompareAndSet, Delete, AppendText),
    Counter.apply: (Read, Add),
    Set.apply: (ReadSet, AddElement, RemoveElement),
}
"""The specs whose meaning is known, with their operations. A subclass may replace `apply`."""


def _known_apply(spans: Sequence[Span], spec: Spec) -> object:
    """Return the spec's `apply` function, or None unless all operations have a known meaning."""
    apply = getattr(spec.apply, "__func__", None)
    calls = _CALLS.get(apply, ())
    return apply if all(isinstance(span.operation.call, calls) for span in spans) else None


def is_one_value(spans: Sequence[Span], spec: Spec) -> bool:
    """Whether the operations act on a built-in register, or on one key of a built-in store."""
    if _known_apply(spans, spec) not in (Register.apply, KeyValue.apply, TextStore.apply):
        return False
    keys = [getattr(span.operation.call, "key", None) for span in spans]
    return all(key == keys[0] for key in keys)


def unknown_outcomes_of(spans: Sequence[Span], spec: Spec) -> UnknownOutcomes:
    """Analyze the operations on one object, with as much as is known about its spec."""
    if all(span.end is not None for span in spans):
        return (_Value if is_one_value(spans, spec) else UnknownOutcomes)(spans, spec)
    apply, calls = _known_apply(spans, spec), [span.operation.call for span in spans]
    if apply is Set.apply:
        return _Set(spans, spec)
    if apply is Counter.apply:
        numbers = [spec.initial(), *(getattr(call, "amount", 0) for call in calls)]
        if all(type(number) is int for number in numbers):  # sums of floats depend on the order
            return _Counter(spans, spec)
    if is_one_value(spans, spec):
        with suppress(BadValue):
            if not any(isinstance(call, AppendText) for call in calls):
                return _Overwritten(spans, spec)
            if isinstance(spec, TextStore):
                return _Text(spans, spec)
    return UnknownOutcomes(spans, spec)
