"""The operations of the project's store, and the specification that defines their results."""

from collections.abc import Hashable, Iterable
from typing import Any

from clusterlab.core.history import AdminOperation
from clusterlab.core.node import Message, NodeId
from clusterlab.core.spec import Get, Put

SHARDS = 6
"""The number of shards. They are numbered from 0."""


class Append(Message):
    """Add the string `value` to the end of `key`'s value, and return the new value.

    A key that has never been written counts as the empty string.
    """

    key: str
    value: str


class Transaction(Message):
    """Run several Get, Put and Append operations atomically, and return their results in order."""

    operations: tuple[Get | Put | Append, ...]


class Submit(Message):
    """Add a command to the log of stages 4 and 5, and wait until it is applied. Returns None."""

    command: str


class AddServer(AdminOperation):
    """Make `server` a member of the cluster. Returns None."""

    server: NodeId


class RemoveServer(AdminOperation):
    """Remove `server` from the cluster. Returns None."""

    server: NodeId


class MoveShard(AdminOperation):
    """Make `group` the owner of `shard`. Returns None."""

    shard: int
    group: str


def shard_of(key: str) -> int:
    """Return the shard that a key belongs to.

    >>> [shard_of(key) for key in "abcdef"]
    [1, 2, 3, 4, 5, 0]
    """
    return sum(key.encode()) % SHARDS


def first_owner(shard: int, groups: Iterable[str]) -> str:
    """Return the name of the group that owns a shard until the shard is first moved.

    >>> [first_owner(shard, ["g1", "g2"]) for shard in range(4)]
    ['g1', 'g2', 'g1', 'g2']
    """
    names = sorted(groups)
    return names[shard % len(names)]


class Store:
    """The sequential specification against which the tests check every history.

    Args:
        has_transactions: Whether an operation may touch several keys. If not, each key is checked
            separately, which is faster and gives shorter explanations.
    """

    def __init__(self, *, has_transactions: bool = False) -> None:
        self.has_transactions = has_transactions

    def initial(self) -> dict[str, str]:
        """An empty store."""
        return {}

    def apply(self, state: dict[str, str], operation: Message) -> tuple[dict[str, str], Any]:
        """Return the new state and the operation's result."""
        match operation:
            case Get(key=key):
                return state, state.get(key)
            case Put(key=key, value=value):
                return {**state, key: value}, None
            case Append(key=key, value=value):
                longer = state.get(key, "") + value
                return {**state, key: longer}, longer
            case Transaction(operations=operations):
                results = []
                for part in operations:
                    state, result = self.apply(state, part)
                    results.append(result)
                return state, tuple(results)
            case AdminOperation():
                return state, None
        raise TypeError(f"The store has no operation {operation!r}")

    def part(self, operation: Message) -> Hashable:
        """The part of the store that can be checked on its own."""
        return None if self.has_transactions else getattr(operation, "key", None)

    def is_read(self, operation: Message) -> bool:
        """Whether the operation changes nothing."""
        if isinstance(operation, Transaction):
            return all(map(self.is_read, operation.operations))
        return isinstance(operation, Get)
