"""A bank and a storage service, for answers that are plain functions and classes instead of nodes.

Both services derive their state from a list of writes. A process that is killed has made only the
first few of its writes, so a check can simulate a crash at any point by shortening the list. The
grader calls `run_process` in its sandbox, and judges the writes outside it.
"""

import ast
import pickle
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from typing import Any, TypeAlias

from clusterlab.core.errors import ScenarioError
from clusterlab.runner.timeouts import must_terminate

Write: TypeAlias = Sequence[Any]
"""`["charge", customer, amount, key]` or `["put", key, value]`, with each argument as its repr."""
RETURNED = "returned"
"""Marks the end of a call among a process's writes, as in `["returned", value]`."""
WRITES_MAX = 60
TEXT_MAX = 10_000


def to_text(value: object) -> str:
    """Return a value's repr. Raise ScenarioError unless the value can be restored from it."""
    text = repr(value)
    try:
        if len(text) <= TEXT_MAX and ast.literal_eval(text) == value:
            return text
    except ValueError, SyntaxError:
        pass
    raise ScenarioError(
        f"{text[:60]} can't leave the process. Use numbers, strings, and plain lists, tuples, sets "
        f"and dicts of them, with at most {TEXT_MAX:,} characters"
    )


def payments(writes: Sequence[Write]) -> list[tuple[Any, Any, Any]]:
    """Return the customer, amount and key of each charge that the bank has carried out."""
    made: list[tuple[Any, Any, Any]] = []
    for kind, *arguments in writes:
        if kind == "charge":
            customer, amount, key = map(ast.literal_eval, arguments)
            if key is None or all(key != earlier for *_, earlier in made):
                made.append((customer, amount, key))
    return made


def stored(writes: Sequence[Write], key: object, default: Any = None) -> Any:
    """Return the value that the storage service has for a key."""
    values = [write[2] for write in writes if write[0] == "put" and write[1] == repr(key)]
    return ast.literal_eval(values[-1]) if values else default


class _Service:
    def __init__(self, read: Callable[[], Sequence[Write]], write: Callable[[Write], None]) -> None:
        self._read, self._write = read, write


class Bank(_Service):
    """A payment service that supports idempotency keys."""

    def charge(self, customer: str, amount: int, key: object = None) -> str:
        """Charge a customer, and return a receipt. A repeated key only gets its first receipt."""
        self._write(["charge", *map(to_text, (customer, amount, key))])
        keys = [used for *_, used in payments(self._read())]
        return f"R{len(keys) if key is None else keys.index(key) + 1}"


class Storage(_Service):
    """A durable key-value store. Each `put` is atomic."""

    def get(self, key: object, default: Any = None) -> Any:
        """Return a copy of a key's value, or `default` if the key has none."""
        return stored(self._read(), key, default)

    def put(self, key: object, value: object) -> None:
        """Store a copy of a value."""
        self._write(["put", to_text(key), to_text(value)])


class _TooManyWrites(BaseException):
    """Ends a loop of writes, even if the loop catches `Exception`."""


@must_terminate
def run_process(answer: Any, earlier: list[Write], calls: list[list[Any]]) -> list[Write]:
    """Make some calls, and return the writes and results in their order.

    A function is called with a call's arguments, the bank and the storage. A class is instantiated
    with the storage, and each call starts with a method's name.
    """
    writes: list[Write] = []

    def write(entry: Write) -> None:
        writes.append(entry)
        if len(writes) > WRITES_MAX:
            raise _TooManyWrites

    bank, storage = (kind(lambda: [*earlier, *writes], write) for kind in (Bank, Storage))
    try:
        instance = answer(storage) if isinstance(answer, type) else None
        for call in calls:
            if instance is None:
                result = answer(*call, bank, storage)
            else:
                result = getattr(instance, call[0])(*call[1:])
            writes.append([RETURNED, to_text(result)])
    except _TooManyWrites:
        raise ScenarioError(f"{len(calls)} calls made more than {WRITES_MAX} writes") from None
    return writes


def run_copy(answer: Any, earlier: list[Write], calls: list[list[Any]]) -> list[Write]:
    """Run a pickled copy of an answer, as Ray does, so that no variable outlives the process."""
    from clusterlab._runtime import pickling  # noqa: PLC0415 - the sandbox doesn't need it

    # Unpickling gives an existing class copies of its attributes.
    with restoring_attributes(getattr(answer, "__mro__", ())[:-1]):
        return run_process(pickle.loads(pickling.dumps(answer)), earlier, calls)  # noqa: S301 - our own bytes


@contextmanager
def restoring_attributes(classes: Sequence[type]) -> Iterator[None]:
    """On exit, give these classes the attributes that they had on entry."""
    before = {cls: dict(vars(cls)) for cls in classes}
    try:
        yield
    finally:
        for cls, attributes in before.items():
            for name in vars(cls).keys() - attributes.keys():
                delattr(cls, name)
            for name, value in attributes.items():
                if name not in vars(cls) or vars(cls)[name] is not value:
                    setattr(cls, name, value)
