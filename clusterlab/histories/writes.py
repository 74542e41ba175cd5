"""Decide which acknowledged writes a value lacks. This defines stale reads and lost writes.

A value **misses** an acknowledged write if it neither contains that write nor comes from a write
that may have followed it.

- A read is **stale** if its result misses a write that was acknowledged before the read began.
- A write is **lost** if the value that the store ends up with misses it. `durability` applies the
  same test to a log.

Each value is judged on its own, assuming the most favorable order of overlapping operations, so a
linearizable history has neither. Writes are recorded as they begin and return, and a value can be
judged at any later time. Operations are ordered by their times, and then by their event numbers.
"""

# ruff: noqa: ARG002 - each kind of key uses only some of the arguments

from bisect import bisect_left, bisect_right, insort
from collections.abc import Hashable, Iterator
from functools import lru_cache
from itertools import islice
from math import inf
from typing import Any, TypeAlias, cast

from clusterlab.core.errors import BadValue
from clusterlab.core.history import Operation
from clusterlab.core.spec import CompareAndSet, Put, Write
from clusterlab.core.values import canonical_key

Moment: TypeAlias = tuple[float, float]
"""A time, and an event's number to break ties."""
START: Moment = (-inf, -inf)
END: Moment = (inf, inf)


def begin_of(operation: Operation) -> Moment:
    """Return when an operation was invoked."""
    return operation.invoked_ms, operation.invoke_seq


def end_of(operation: Operation) -> Moment:
    """Return when an operation returned."""
    return operation.returned_ms or 0.0, operation.return_seq or 0


def key_of(value: Any) -> Hashable:
    """Return a hashable key for a value, even for an object that only a real server accepts."""
    try:
        return canonical_key(value)
    except BadValue:
        return repr(value)


def value_written(call: Any) -> Any:
    """Return the value that a write stores or appends."""
    return call.new if isinstance(call, CompareAndSet) else call.value


def has_written(operation: Operation) -> bool:
    """Whether an acknowledged operation wrote anything."""
    call, result, kind = operation.call, operation.value, kind_of(operation.call)
    if kind is Register:
        return result is True or not isinstance(call, CompareAndSet)
    is_over_limit = result is None and getattr(call, "limit", None) is not None
    return kind is not Writes and result is not False and not is_over_limit


class Writes:
    """The writes to one key. This base class is for writes whose meaning is unknown."""

    def __init__(self) -> None:
        self.acknowledged: list[Operation] = []
        """The writes that took effect, in the order in which they returned."""
        self._ends: list[Moment] = []

    def invoked(self, write: Operation) -> None:
        """Record that a write has begun. From now on, it may take effect at any time."""

    def returned(self, write: Operation, *, is_refused: bool = False) -> None:
        """Record a write's outcome. `is_refused` says that it returned without taking effect."""
        if write.outcome == "ok" and not is_refused and has_written(write):
            # A live trace can list events of different processes slightly out of order.
            self._ends.append(max([end_of(write), *self._ends[-1:]]))
            self.acknowledged.append(write)
            self._keep(write)
        elif write.outcome != "info":
            self._withdraw(write)

    def explains(self, value: Any) -> bool:
        """Whether the writes could have produced a value."""
        return False

    def missed_by(self, read: Operation) -> Iterator[Operation]:
        """Yield the writes that make a read stale, in the order in which they returned."""
        return self._missed(read.value, begin_of(read), end_of(read))

    def lost_from(self, value: Any) -> Iterator[Operation]:
        """Yield the writes that are lost if the store ends up with this value."""
        return self._missed(value, END, END)

    def _missed(self, value: Any, begin: Moment, end: Moment) -> Iterator[Operation]:
        """Yield the writes that a value misses, if it was observed between two moments."""
        return iter(())

    def _keep(self, write: Operation) -> None:
        """Record that a write took effect."""

    def _withdraw(self, write: Operation) -> None:
        """Record that a write had no effect."""


class Register(Writes):
    """A key that is overwritten. Its initial value is None."""

    def __init__(self) -> None:
        super().__init__()
        self._values: dict[Hashable, tuple[list[Moment], list[Moment]]] = {None: ([START], [START])}
        """For each value, when its writes began, and when the acknowledged ones returned."""
        self._newest: list[Operation] = []
        """For each prefix of `acknowledged`, the write that began last."""

    def invoked(self, write: Operation) -> None:
        """Record that the write's value may now be read."""
        insort(self._moments_of(write)[0], begin_of(write))

    def explains(self, value: Any) -> bool:
        """Whether any client tried to write a value."""
        return key_of(value) in self._values

    def last_written(self, value: Any, begin: Moment = END, end: Moment = END) -> Moment | None:
        """Return the latest moment at which an observed value can have been written.

        This is END if a write of that value may still have been in flight during the observation,
        and None if no such write had begun.
        """
        begins, ends = self._values.get(key_of(value), ((), ()))
        begun, returned = bisect_left(begins, end), bisect_left(ends, begin)
        own = bisect_left(begins, begin)  # a compare-and-set doesn't see what it writes
        if begun - (own < begun and begins[own] == begin) > returned:
            return END
        return ends[returned - 1] if returned else None

    def first_written_ms(self, value: Any) -> float:
        """Return when the first write of a value began, or 0 for the initial value."""
        begins = self._values[key_of(value)][0]
        return max(0.0, begins[0][0])

    def newest_before(self, read: Operation) -> Operation:
        """Return the newest of the writes that a stale read missed."""
        return self._newest[bisect_left(self._ends, begin_of(read)) - 1]

    def between(self, first: Moment, last: Moment) -> Iterator[Operation]:
        """Yield the writes that began after one moment, and were acknowledged before another."""
        indexes = range(bisect_right(self._ends, first), bisect_left(self._ends, last))
        writes = (self.acknowledged[index] for index in indexes)
        return (write for write in writes if begin_of(write) > first)

    def _missed(self, value: Any, begin: Moment, end: Moment) -> Iterator[Operation]:
        return self.between(self.last_written(value, begin, end) or END, begin)

    def _keep(self, write: Operation) -> None:
        self._moments_of(write)[1].append(self._ends[-1])
        self._newest.append(max([*self._newest[-1:], write], key=begin_of))

    def _withdraw(self, write: Operation) -> None:
        begins = self._moments_of(write)[0]
        del begins[bisect_left(begins, begin_of(write))]

    def _moments_of(self, write: Operation) -> tuple[list[Moment], list[Moment]]:
        return self._values.setdefault(key_of(value_written(write.call)), ([], []))


class Counter(Writes):
    """A key that is incremented by positive whole amounts.

    A total doesn't say which increments it lacks, so the latest ones are taken to be missed.
    """

    def __init__(self) -> None:
        super().__init__()
        self._totals = [0]
        """The sum of each prefix of `acknowledged`."""
        self._invoked = self._failed = 0

    @property
    def least(self) -> int:
        """The lowest final value with which no increment is lost."""
        return self._totals[-1]

    @property
    def most(self) -> int:
        """The highest value that is possible without a duplicate."""
        return self._invoked - self._failed

    def invoked(self, write: Operation) -> None:
        """Add the write's amount to the possible total."""
        self._invoked += amount_of(write)

    def explains(self, value: Any) -> bool:
        """Whether a value is a number that the increments can add up to."""
        return value is None or (type(value) in (int, float) and value <= self._invoked)

    def _missed(self, value: Any, begin: Moment, end: Moment) -> Iterator[Operation]:
        if not isinstance(total := value or 0, int | float):
            return iter(())
        indexes = range(bisect_right(self._totals, total, 1) - 1, bisect_left(self._ends, begin))
        return (self.acknowledged[index] for index in indexes)

    def _keep(self, write: Operation) -> None:
        self._totals.append(self.least + amount_of(write))

    def _withdraw(self, write: Operation) -> None:
        if write.outcome == "fail":  # a handler may refuse a request after it has counted it
            self._failed += amount_of(write)


def amount_of(increment: Operation) -> int:
    """Return how much an increment adds."""
    return int(getattr(increment.call, "amount", 0))


class List(Writes):
    """A key that holds a tuple, to which elements are appended."""

    def __init__(self) -> None:
        super().__init__()
        self._invoked: set[Hashable] = set()
        self._kept: list[Hashable] = []
        """The element of each write in `acknowledged`."""

    def invoked(self, write: Operation) -> None:
        """Record that the write's element may now be read."""
        self._invoked.add(_element(value_written(write.call)))

    def explains(self, value: Any) -> bool:
        """Whether clients tried to append all of a value's elements."""
        return value is None or (isinstance(value, tuple) and _elements(value) <= self._invoked)

    def _missed(self, value: Any, begin: Moment, end: Moment) -> Iterator[Operation]:
        if isinstance(value := value or (), tuple):
            present, due = _elements(value), bisect_left(self._ends, begin)
            if not present.issuperset(islice(self._kept, due)):
                yield from (
                    self.acknowledged[i] for i in range(due) if self._kept[i] not in present
                )

    def _keep(self, write: Operation) -> None:
        self._kept.append(_element(value_written(write.call)))


def _elements(values: tuple[Any, ...]) -> set[Hashable]:
    try:
        return set(values)  # much faster than `key_of`
    except TypeError:
        return {*map(_element, values)}


def _element(value: Any) -> Hashable:
    try:
        hash(value)
    except TypeError:
        return key_of(value)
    return cast(Hashable, value)


_DATABASE_WRITES: dict[tuple[str, str], type[Writes]] = {
    ("clusterlab.protocols.services.operations", "Increment"): Counter,
    ("clusterlab.protocols.services.operations", "Append"): List,
}
"""This package may not import protocols, so it knows these classes by their names in a trace."""


def kind_of(call: Any) -> type[Writes]:
    """Return the kind of key that an operation writes, or `Writes` if that is unknown."""
    return _kind_of_class(call.__class__)


@lru_cache(maxsize=256)
def _kind_of_class(call_type: type) -> type[Writes]:
    if issubclass(call_type, Put | CompareAndSet | Write):
        return Register
    names = ((base.__module__, base.__name__) for base in call_type.__mro__)
    return next(filter(None, map(_DATABASE_WRITES.get, names)), Writes)


def record_invocation(keys: dict[Hashable, Writes], key: Hashable, write: Operation) -> None:
    """Record that a write has begun. A key with writes of different kinds can't be judged."""
    kind, amount = kind_of(write.call), getattr(write.call, "amount", None)
    if kind is Counter and not (isinstance(amount, int | float) and amount > 0 == amount % 1):
        kind = Writes
    if key not in keys:
        keys[key] = kind()
    elif type(keys[key]) is not kind:
        keys[key] = Writes()
    keys[key].invoked(write)
