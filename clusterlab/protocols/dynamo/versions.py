"""Versions of a value, and how replicas resolve conflicts between them.

| `order` | A version is identified by | If two writes are concurrent |
|---|---|---|
| `clock` | A wall-clock timestamp | The later timestamp wins (last write wins) |
| `counter` | A number above any that a quorum has seen | The higher number wins |
| `vector` | A version vector with an entry per coordinator | Both are kept as siblings |
"""

from collections.abc import Iterable
from typing import Any, Literal, NamedTuple, TypeAlias

from clusterlab.core.message import Message
from clusterlab.core.node import NodeId

Order: TypeAlias = Literal["clock", "counter", "vector"]
Vector: TypeAlias = tuple[tuple[NodeId, int], ...]
"""A version vector: (node, counter) pairs, sorted by node."""


class Version(NamedTuple):
    """A value and its version metadata.

    `tag` consists of a timestamp or counter, the client's ID and the request's serial number. It is
    unique even if one coordinator handles two writes at the same instant.
    """

    value: Any
    tag: tuple[int, NodeId, int]
    vector: Vector = ()


def name_versions(versions: Iterable[Version]) -> str:
    """Return the values of a key for a sentence, such as `red or blue` for two siblings."""
    return " or ".join(str(version.value) for version in versions) or "no value"


def name_registers(registers: Iterable[tuple[str, Iterable[Version]]]) -> str:
    """Return keys and their values for a sentence, such as `x=1, y=2`."""
    return ", ".join(f"{key}={name_versions(kept)}" for key, kept in registers) or "nothing"


class Siblings(Message):
    """The result of a read that found concurrent writes: all their values, oldest tag first."""

    values: tuple[Any, ...]

    def __repr__(self) -> str:
        """Return a short form for display, such as `Siblings('red', 'blue')`."""
        return f"Siblings({', '.join(map(repr, self.values))})"


def descends(one: Vector, other: Vector) -> bool:
    """Whether vector `one` includes every write in vector `other` (Dynamo, section 4.4).

    >>> descends((("a", 2), ("b", 1)), (("a", 1),)), descends((("a", 1),), (("b", 1),))
    (True, False)
    """
    seen = dict(one)
    return all(seen.get(node, 0) >= count for node, count in other)


def latest_versions(versions: Iterable[Version], order: Order) -> tuple[Version, ...]:
    """Return the surviving versions, sorted by tag. The order of the input doesn't matter."""
    distinct = sorted(set(versions), key=lambda version: (version.tag, version.vector))
    if order != "vector":
        return tuple(distinct[-1:])
    vectors = {version.vector for version in distinct}
    superseded = {
        vector for vector in vectors for other in vectors - {vector} if descends(other, vector)
    }
    return tuple(version for version in distinct if version.vector not in superseded)


def next_vector(versions: Iterable[Version], node: NodeId, count: int) -> Vector:
    """Return the version vector for a new write that supersedes all of `versions`.

    `count` is the write's sequence number at `node`.

    A node that lost its disk may have restarted its counter, so the new entry is always set higher
    than the node's entry in any of `versions`.

    >>> next_vector([Version("old", (1, "c", 1), (("a", 5),))], "a", 1)
    (('a', 6),)
    """
    counts: dict[NodeId, int] = {}
    for version in versions:
        for name, seen in version.vector:
            counts[name] = max(seen, counts.get(name, 0))
    counts[node] = max(count, counts.get(node, 0) + 1)
    return tuple(sorted(counts.items()))
