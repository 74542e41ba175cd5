"""The operations of a database: `Get`, `Put` and `CompareAndSet`, and the ones defined here."""

from typing import Any, NamedTuple

from clusterlab.core.node import Message, NodeId
from clusterlab.core.spec import CompareAndSet, Get, KeyValue, Put
from clusterlab.core.values import equal
from clusterlab.protocols.services.messages import Origin


class Increment(Message, says="Add {amount} to {key}"):
    """Atomically add `amount` to the number at `key`, which starts at 0. Returns the new number.

    If the number would exceed `limit`, it doesn't change, and the result is None.
    """

    key: str
    amount: int = 1
    limit: int | None = None


class Append(Message, says=lambda m: f"Append {m.value} to {m.key}"):
    """Atomically add `value` to the tuple at `key`, which starts empty. Returns None."""

    key: str
    value: Any


class ReadChanges(Message):
    """Read a shard's change log. Returns up to `limit` `Change`s that follow the first `after`."""

    after: int
    limit: int = 100


class Change(NamedTuple):
    """A committed write that changed a key. `value` is the key's value after the write."""

    key: str
    value: Any
    operation: Message
    origin: Origin | None

    @property
    def client(self) -> NodeId | None:
        """The users who asked for the write. With this, `lost_writes` accepts a list of changes."""
        return None if self.origin is None else self.origin[0]


READS = (Get, ReadChanges)
WRITES = (Put, CompareAndSet, Increment, Append)


def write(value: Any, operation: Message) -> tuple[bool, Any, Any]:
    """Apply a write to a key's value. Return whether it took effect, the value and the result.

    >>> write(99, Increment("sold", limit=100)), write(100, Increment("sold", limit=100))
    ((True, 100, 100), (False, 100, None))

    Raises:
        TypeError: The operation isn't a write, or doesn't fit the value.
    """
    if isinstance(operation, Put):
        return True, operation.value, None
    if isinstance(operation, CompareAndSet):
        matches = equal(value, operation.expected)
        return matches, operation.new if matches else value, matches
    if isinstance(operation, Increment) and isinstance(value, int | float | None):
        total = (value or 0) + operation.amount
        fits = operation.limit is None or total <= operation.limit
        return (True, total, total) if fits else (False, value, None)
    if isinstance(operation, Append) and isinstance(value, tuple | None):
        return True, (*(value or ()), operation.value), None
    raise TypeError(f"{operation!r} can't be applied to the value {value!r}")


class DatabaseSpec(KeyValue):
    """`KeyValue` with `Increment` and `Append`, for checking a design's history."""

    def apply(self, state: dict[str, Any], operation: Message) -> tuple[dict[str, Any], Any]:
        """Apply an operation to one key."""
        if not isinstance(operation, Increment | Append):
            return super().apply(state, operation)
        has_effect, value, result = write(state.get(operation.key), operation)
        return {**state, operation.key: value} if has_effect else state, result
