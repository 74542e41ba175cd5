"""Sequential specifications that are needed only for histories recorded by other tools.

The remaining specifications are in `core.spec`. The operations here have long names because message
names are shared by the whole process.
"""

from bisect import bisect_left
from collections.abc import Callable, Hashable, Mapping, Sequence
from typing import Any

from clusterlab.core.history import Operation
from clusterlab.core.node import Message
from clusterlab.core.spec import CompareAndSet, KeyValue
from clusterlab.core.values import canonical_key

NEVER_OBSERVED = object()


class OnKey(Message):
    """An operation on one of several independent sets, counters or locks."""

    key: Any
    call: Message


class AddElement(Message):
    """Add an element to a set. Returns None."""

    element: Any


class RemoveElement(Message):
    """Remove an element from a set if it is present. Returns None."""

    element: Any


class ReadSet(Message):
    """Returns the elements of a set, as a frozenset."""


class GenerateId(Message):
    """Returns a unique ID."""


class AppendText(Message):
    """Append to the string stored under `key`. Returns None."""

    key: str
    value: Any


class Delete(Message):
    """Delete `key`. Returns whether the key had a value."""

    key: str


class PutVersion(Message):
    """If `key` is at the given version, write `value`. Returns whether the write happened.

    A key that has never been written is at version 0.
    """

    key: str
    value: Any
    version: int


class GetVersion(Message):
    """Returns the value of `key` and its version, which is the number of writes to the key."""

    key: str


class Set:
    """A set, with the operations AddElement, RemoveElement and ReadSet.

    >>> state, _ = Set().apply(Set().initial(), AddElement(1))
    >>> Set().apply(state, ReadSet())
    (frozenset({1}), frozenset({1}))
    """

    def initial(self) -> frozenset[Any]:
        """The empty set."""
        return frozenset()

    def apply(self, state: frozenset[Any], operation: Message) -> tuple[frozenset[Any], Any]:
        """Apply an add, remove or read operation. Return the new state and the result."""
        match operation:
            case AddElement(element=element):
                return state | {element}, None
            case RemoveElement(element=element):
                return state - {element}, None
            case ReadSet():
                return state, state
        raise TypeError(f"{self!r} has no operation {operation!r}")

    def part(self, operation: Message) -> Hashable:  # noqa: ARG002 - a read sees all elements
        """Always None, because a set is checked as a whole."""
        return None

    def is_read(self, operation: Message) -> bool:
        """Whether the operation is a ReadSet."""
        return isinstance(operation, ReadSet)

    def __repr__(self) -> str:
        return "Set()"


class TextStore(KeyValue):
    """A key-value store that also supports string appends, deletes and initial values.

    >>> TextStore().apply({"x": "a"}, AppendText("x", "b"))
    ({'x': 'ab'}, None)
    >>> from clusterlab.core.spec import Get
    >>> TextStore({"x": 7}).apply({}, Get("x"))
    ({}, 7)
    """

    def __init__(self, before: Mapping[Hashable, Any] | None = None) -> None:
        self._before = before or {}

    def apply(self, state: dict[str, Any], operation: Message) -> tuple[dict[str, Any], Any]:
        """Apply a KeyValue operation, append or delete. Return the new state and the result."""
        key = getattr(operation, "key", None)
        if key in self._before and key not in state:
            started: dict[Any, Any] = {**state, key: self._before[key]}
            after, result = self.apply(started, operation)
            return state if after is started else after, result
        if isinstance(operation, AppendText):
            before = state.get(operation.key)
            return {**state, operation.key: f"{before or ''}{operation.value}"}, None
        if isinstance(operation, Delete):
            return {**state, operation.key: None}, state.get(operation.key) is not None
        return super().apply(state, operation)

    def state_key(self, operations: Sequence[Operation]) -> Callable[[Any], Hashable]:
        """Return a function that gives equal keys to states that `operations` can't tell apart.

        All operations are on one key. Concurrent appends produce a different string for each of
        their n! orders, but a string matters only if it is a prefix of a string that a client read
        or used in a compare-and-set. No append can turn any other string into an observed string,
        so all other strings are equivalent until the next put, and the search needs to visit only
        one of them.
        """
        calls = [operation.call for operation in operations]
        key = next((call.key for call in calls if isinstance(call, AppendText)), None)
        if key is None:
            return canonical_key
        values = [operation.value for operation in operations]
        values += [call.expected for call in calls if isinstance(call, CompareAndSet)]
        observed = sorted({value for value in values if isinstance(value, str)})

        def key_of(state: dict[str, Any]) -> Hashable:
            text = state.get(key)
            if not isinstance(text, str):
                return canonical_key(state)
            index = bisect_left(observed, text)
            is_prefix = index < len(observed) and observed[index].startswith(text)
            return text if is_prefix else NEVER_OBSERVED

        return key_of


class VersionedStore(KeyValue):
    """A key-value store with a version per key, as in MIT 6.5840: PutVersion and GetVersion.

    >>> store = VersionedStore()
    >>> state, done = store.apply({}, PutVersion("x", "a", 0))
    >>> done, store.apply(state, PutVersion("x", "b", 0))[1], store.apply(state, GetVersion("x"))[1]
    (True, False, ('a', 1))
    """

    reads = (GetVersion,)

    def apply(self, state: dict[str, Any], operation: Message) -> tuple[dict[str, Any], Any]:
        """Apply a read or a conditional write. Return the new state and the result."""
        value, version = state.get(getattr(operation, "key", ""), (None, 0))
        match operation:
            case GetVersion():
                return state, (value, version)
            case PutVersion(key=key, value=new, version=expected):
                if version != expected:
                    return state, False
                return {**state, key: (new, version + 1)}, True
        return super().apply(state, operation)
