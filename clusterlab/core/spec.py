"""Sequential specifications of objects such as registers, maps and queues.

A Spec has two uses. It is the state machine that a protocol such as Raft replicates, by applying
operations in log order. It is also the model for the consistency checker, which searches for an
order of operations that explains the results that clients saw. Using one object for both keeps the
implementation and the checker in sync.

`apply` is a pure function: it returns a new state without modifying the old one. It raises an
exception for an operation that is invalid in the given state. The client's operation then fails.
"""

from collections.abc import Hashable
from typing import TYPE_CHECKING, Any, ClassVar, Protocol

from clusterlab.core.errors import NodeError
from clusterlab.core.node import Message
from clusterlab.core.values import copy_value, equal
from clusterlab.core.values.shapes import SCALARS


class Put(Message, says="Write {key}={value}"):
    """Set `key` to `value`. Returns None."""

    key: str
    value: Any


class Get(Message, says="Read {key}"):
    """Read `key`. Returns its value, or None if the key has never been written."""

    key: str


class CompareAndSet(Message, says="If {key} is {expected}, write {key}={new}"):
    """If the value of `key` is `expected`, set it to `new`. Returns whether the values matched."""

    key: str
    expected: Any
    new: Any

    false_means_refused = True


class Buy(CompareAndSet, says="{customer} wants seat {seat}"):
    """Sell `seat` to `customer` unless it is taken. Returns whether the customer got the ticket.

    This is a compare-and-set on the key `seat 7`, so any key-value store that has that operation
    can run the ticket shop.

    >>> seats, is_sold = KeyValue().apply({}, Buy(7, "Ada"))
    >>> seats, is_sold, KeyValue().apply(seats, Buy(7, "Bob"))[1]
    ({'seat 7': 'Ada'}, True, False)
    """

    seat: int
    customer: str

    # As class variables, the inherited fields are no longer arguments of the constructor.
    key: ClassVar[Any] = property(lambda buy: f"seat {buy.seat}")  # type: ignore[misc]
    expected: ClassVar[None] = None  # type: ignore[misc]
    new: ClassVar[Any] = property(lambda buy: buy.customer)  # type: ignore[misc]

    def stake_in_views(self) -> tuple[str, str]:
        """Return the seat and the customer.

        :meta private:
        """
        return f"seat {self.seat}", str(self.customer)

    if TYPE_CHECKING:

        def __init__(self, seat: int, customer: str) -> None: ...


class Write(Message):
    """Write a register. Returns None."""

    value: Any


class Read(Message):
    """Read a register or counter. Returns its value."""


class Add(Message):
    """Add `amount` to a counter. Returns None."""

    amount: int = 1


class Enqueue(Message):
    """Append `value` to a queue. Returns None."""

    value: Any


class Dequeue(Message):
    """Remove and return the oldest value in a queue. Returns None if the queue is empty."""


class Acquire(Message):
    """Acquire a lock for `owner`. Returns whether the lock was free."""

    owner: str

    false_means_refused = True


class Release(Message):
    """Release a lock. Returns whether `owner` held the lock."""

    owner: str

    false_means_refused = True


class Txn(Message):
    """Run a transaction. Returns `ops` with the result of each read filled in.

    Each operation is `("r", key, None)`, `("append", key, value)` or `("w", key, value)`. A client
    reports an abort as the outcome `fail`.
    """

    ops: tuple[tuple[str, Any, Any], ...]


class Spec(Protocol):
    """The interface of a sequential specification."""

    def initial(self) -> Any:
        """Return the initial state."""

    def apply(self, state: Any, operation: Message) -> tuple[Any, Any]:
        """Return the new state and the result of applying `operation` to `state`."""

    def part(self, operation: Message) -> Hashable:
        """Return the part of the object that `operation` affects, such as its key.

        Each part is checked independently.
        """

    def is_read(self, operation: Message) -> bool:
        """Whether `operation` is read-only."""


class _BaseSpec:
    """The base class for most specs. `reads` lists the read-only operations."""

    reads: tuple[type[Message], ...] = (Read, Get)
    initial_state: Any = None

    def initial(self) -> Any:
        """Return the initial state."""
        return self.initial_state

    def part(self, operation: Message) -> Hashable:  # noqa: ARG002 - used by subclasses
        """None, since the object has a single part."""
        return None

    def is_read(self, operation: Message) -> bool:
        """Whether `operation` is one of `reads`, comparing classes by name."""
        class_names = {cls.__name__ for cls in type(operation).__mro__}
        return not class_names.isdisjoint(cls.__name__ for cls in self.reads)

    def __repr__(self) -> str:
        return f"{type(self).__name__}()"

    def __eq__(self, other: object) -> bool:
        return type(self) is type(other) and vars(self) == vars(other)

    def __hash__(self) -> int:
        return hash(type(self).__name__)


class Register(_BaseSpec):
    """A single value that supports Write and Read. It is initially None."""

    def apply(self, state: Any, operation: Message) -> tuple[Any, Any]:
        """Write or read the value."""
        match operation:
            case Write(value=value):
                return value, None
            case Read():
                return state, state
        raise _unknown_operation_error(self, operation)


class KeyValue(_BaseSpec):
    """A map from keys to values, with Put, Get and CompareAndSet.

    >>> store = KeyValue()
    >>> state, result = store.apply(store.initial(), Put("x", 1))
    >>> store.apply(state, CompareAndSet("x", 1, 2))
    ({'x': 2}, True)
    """

    def initial(self) -> dict[str, Any]:
        """An empty dict."""
        return {}

    def apply(self, state: dict[str, Any], operation: Message) -> tuple[dict[str, Any], Any]:
        """Apply a Put, Get or CompareAndSet to one key."""
        # This runs for every write on every replica, and `match` is much slower.
        if isinstance(operation, Put):
            return {**state, operation.key: operation.value}, None
        if isinstance(operation, Get):
            return state, state.get(operation.key)
        if isinstance(operation, CompareAndSet):
            if equal(state.get(operation.key), operation.expected):
                return {**state, operation.key: operation.new}, True
            return state, False
        raise _unknown_operation_error(self, operation)

    def part(self, operation: Message) -> Hashable:
        """The key of `operation`, since keys do not affect each other."""
        return getattr(operation, "key", None)


class Counter(_BaseSpec):
    """A counter that supports Add and Read."""

    initial_state = 0

    def apply(self, state: int, operation: Message) -> tuple[int, Any]:
        """Increment or read the counter."""
        match operation:
            case Add(amount=amount):
                return state + amount, None
            case Read():
                return state, state
        raise _unknown_operation_error(self, operation)


class Queue(_BaseSpec):
    """A first-in, first-out queue, with Enqueue and Dequeue."""

    reads, initial_state = (), ()

    def apply(self, state: tuple[Any, ...], operation: Message) -> tuple[tuple[Any, ...], Any]:
        """Enqueue a value, or dequeue the oldest value."""
        match operation:
            case Enqueue(value=value):
                return (*state, value), None
            case Dequeue():
                return (state[1:], state[0]) if state else (state, None)
        raise _unknown_operation_error(self, operation)


class Lock(_BaseSpec):
    """A lock that supports Acquire and Release. Its state is the owner (None if unlocked)."""

    reads = ()

    def apply(self, state: str | None, operation: Message) -> tuple[str | None, bool]:
        """Acquire or release the lock. The result is whether the operation succeeded."""
        match operation:
            case Acquire(owner=owner):
                return (owner, True) if state is None else (state, False)
            case Release(owner=owner):
                return (None, True) if state == owner else (state, False)
        raise _unknown_operation_error(self, operation)


def _unknown_operation_error(spec: _BaseSpec, operation: Message) -> TypeError:
    return TypeError(f"{spec!r} has no operation {operation!r}")


# --- running a spec as a replicated state machine -------------------------------------------------
# Whether an operation is valid can depend on earlier ones: a deposit needs an open account. A
# leader can't decide that when a request arrives, because its state may be stale, and an earlier
# attempt may already be in another server's log. So the operation goes through the log, and every
# replica rejects it at the same position.


class Rejection(Message):
    """The result of an operation for which `apply` raised an exception. The state is unchanged."""

    error: str
    """The name of the exception's class."""
    text: str

    @property
    def reason(self) -> str:
        """The explanation for the client."""
        return self.text if self.error == "TypeError" else f"{self.error}: {self.text}"


def try_apply(spec: Spec, state: Any, operation: Message) -> tuple[Any, Any]:
    """Return the new state and the result, or the old state and a `Rejection`.

    >>> try_apply(Counter(), 3, Add(1)), try_apply(Counter(), 3, Dequeue())[1].reason
    ((4, None), 'Counter() has no operation Dequeue()')
    """
    # A rejected operation has no effect, even if `apply` changes the state and then raises.
    before = state if type(spec) is KeyValue or _is_built_in(spec) else copy_value(state)
    try:
        after, result = spec.apply(state, operation)
    except MemoryError, NodeError:  # these aren't caused by the operation
        raise
    except Exception as error:  # noqa: BLE001 - one operation must not crash every replica
        return before, Rejection(type(error).__name__, str(error))
    return after, result


def apply_in_place(spec: Spec, state: Any, operation: Message) -> tuple[Any, Any]:
    """Like `try_apply`, for the owner of a state, which has no use for the old one.

    `KeyValue.apply` copies every key for each write. Here it gets only the operation's key, and
    the store is updated in place.

    >>> store = {"x": 1}
    >>> apply_in_place(KeyValue(), store, Put("y", 2)), store
    (({'x': 1, 'y': 2}, None), {'x': 1, 'y': 2})
    """
    is_store = type(spec) is KeyValue and type(state) is dict  # a subclass may read other keys
    if not is_store or type(key := spec.part(operation)) not in SCALARS:
        return try_apply(spec, state, operation)
    affected = {key: state[key]} if key in state else {}
    affected, result = try_apply(spec, affected, operation)
    state.update(affected)
    return state, result


def invalid_in_every_state(spec: Spec, operation: Message) -> str | None:
    """Return why an operation can never be applied, or None if it might be valid.

    This is known only for the specs in this module, whose errors don't depend on the state.
    """
    if not _is_built_in(spec):
        return None
    _, result = try_apply(spec, spec.initial(), operation)
    return result.reason if isinstance(result, Rejection) else None


def is_read_only(spec: Spec, operation: Message) -> bool:
    """Whether an operation may bypass the log. A spec without `is_read` has no such operations."""
    return hasattr(spec, "is_read") and spec.is_read(operation)


def _is_built_in(spec: Spec) -> bool:
    return getattr(spec.apply, "__module__", None) == __name__
