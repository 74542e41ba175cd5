"""Replicated sets, which differ in how they resolve a concurrent add and remove.

| Set | Concurrent add and remove | Adding a removed item again |
|---|---|---|
| `TwoPhaseSet` | The remove wins | Has no effect |
| `LastWriterSet` | The later timestamp wins | Works if its timestamp is later |
| `ObservedRemoveSet` | The add wins | Works, but every remove leaves a tombstone |
| `VectorSet` | The add wins | Works, with no tombstones |

Sources: Shapiro, Preguiça, Baquero and Zawirski, "A Comprehensive Study of Convergent and
Commutative Replicated Data Types", 2011, section 3.3: the two-phase set (specification 12), the
last-writer-wins element set, and the observed-remove set (specification 15, which is state-based
here and uses tombstones); Bieniusa et al., "An Optimized Conflict-free Replicated Set", 2012, for
the version without tombstones.
"""

from collections.abc import Set as AbstractSet
from typing import ClassVar, TypeAlias

from clusterlab.core.node import Message, NodeId, durable
from clusterlab.protocols.active_active import AddItem
from clusterlab.protocols.crdt.replica import Payload, Replica

Tag: TypeAlias = str
"""The unique ID of an add. For example, `n1:7` is n1's seventh update."""
Tagged: TypeAlias = set[tuple[str, Tag]]
"""A set of (item, tag) pairs, one for each add."""


class RemoveItem(Message):
    """Remove an item from the set. The result is None."""

    item: str


class SharedSet(Replica):
    """The base class for replicated sets that support add and remove."""

    def apply_update(self, operation: Message) -> str:
        """Add or remove an item."""
        if isinstance(operation, AddItem):
            # The replica's ID and update count together make the tag unique.
            self.add(operation.item, f"{self.id}:{self.seen.get(self.id, 0) + 1}")
        elif isinstance(operation, RemoveItem):
            self.remove(operation.item)
        else:
            return "a set takes AddItem(item), RemoveItem(item) and Read()"
        return ""

    def add(self, item: str, tag: Tag) -> None:
        """Add an item. `tag` uniquely identifies this add."""
        raise NotImplementedError

    def remove(self, item: str) -> None:
        """Remove an item. Subclasses must override this."""
        raise NotImplementedError


class TwoPhaseSet(SharedSet):
    """The two-phase set (2P-set), in which a removed item can never be added again."""

    added: set[str] = durable(set())
    removed: set[str] = durable(set())
    replicated_fields: ClassVar[tuple[str, ...]] = ("added", "removed")

    def add(self, item: str, tag: Tag) -> None:
        """Add an item. This has no visible effect if the item was ever removed."""
        self.added |= {item}

    def remove(self, item: str) -> None:
        """Remove an item if it is present."""
        self.removed |= {item} & self.added

    def merge(self, added: set[str], removed: set[str]) -> None:
        """Merge `added` and `removed` by taking the union with the other replica's sets.

        Both sets only grow, so the order of merges doesn't matter.
        """
        self.added |= added
        self.removed |= removed

    def value(self) -> set[str]:
        """Return the items that were added and never removed."""
        return self.added - self.removed


class LastWriterSet(SharedSet):
    """A last-write-wins set, which orders each item's changes by wall-clock timestamp."""

    changed: dict[str, tuple[int, bool]] = durable({})  # item -> (timestamp, is present)
    replicated_fields: ClassVar[tuple[str, ...]] = ("changed",)

    def add(self, item: str, tag: Tag) -> None:
        """Record an add with the local timestamp."""
        self.merge({item: (self.now_ms, True)})

    def remove(self, item: str) -> None:
        """Record a remove with the local timestamp."""
        self.merge({item: (self.now_ms, False)})

    def merge(self, changed: dict[str, tuple[int, bool]]) -> None:
        """Keep the later change for each item. If the timestamps are equal, the add wins."""
        for item, change in changed.items():
            self.changed[item] = max(change, self.changed.get(item, change))

    def value(self) -> set[str]:
        """Return the items whose latest change was an add."""
        return {item for item, (_, is_in) in self.changed.items() if is_in}


class ObservedRemoveSet(SharedSet):
    """The observed-remove set (OR-set): a remove cancels only the adds that it has seen."""

    added: Tagged = durable(set())
    removed: Tagged = durable(set())  # tombstones, which must be kept forever
    replicated_fields: ClassVar[tuple[str, ...]] = ("added", "removed")

    def add(self, item: str, tag: Tag) -> None:
        """Add an item under a new tag, even if it is already present."""
        self.added |= {(item, tag)}

    def remove(self, item: str) -> None:
        """Remove all adds of the item that this replica has seen."""
        self.removed |= {pair for pair in self.added if pair[0] == item}

    def merge(self, added: Tagged, removed: Tagged) -> None:
        """Merge `added` and `removed` by taking the union with the other replica's sets.

        Both sets only grow, so the order of merges doesn't matter.
        """
        self.added |= added
        self.removed |= removed

    def value(self) -> set[str]:
        """Return the items that have at least one add without a tombstone."""
        return {item for item, _ in self.added - self.removed}


class VectorSet(SharedSet):
    """An OR-set that uses a version vector instead of tombstones.

    If a replica's vector covers an add that the replica no longer holds, the replica must have
    removed that item.

    A delta (`send_deltas`) can't carry the vector. For example, the entry `n1: 2` also covers n1's
    first add, which isn't in the delta and would therefore look removed. A delta instead lists the
    individual tags that it affects (Almeida et al., 2018). Akka's ORSet had this bug (issue 22890).
    """

    held: Tagged = durable(set())
    known: dict[NodeId, int] = durable({})  # replica -> the number of its latest add seen here
    apart: set[Tag] = durable(set())  # tags seen out of order, which `known` doesn't cover yet
    replicated_fields: ClassVar[tuple[str, ...]] = ("held", "known", "apart")

    def add(self, item: str, tag: Tag) -> None:
        """Add an item under a new tag, which replaces the item's existing tags."""
        self.remove(item)
        self.held |= {(item, tag)}
        self.known[self.id] = _number(tag)

    def remove(self, item: str) -> None:
        """Remove an item. `known` still records that the item's adds were seen."""
        self.held = {pair for pair in self.held if pair[0] != item}

    def merge(
        self, held: Tagged, known: dict[NodeId, int], apart: AbstractSet[Tag] = frozenset()
    ) -> None:
        """Merge another replica's adds into this set.

        An add survives if both replicas hold it, or if one replica holds it and the other has never
        seen it.
        """
        self.held = {
            pair
            for pair in self.held | held
            if (pair in self.held or not _has_seen(self.known, self.apart, pair[1]))
            and (pair in held or not _has_seen(known, apart, pair[1]))
        }
        for name, number in known.items():
            self.known[name] = max(number, self.known.get(name, 0))
        self.apart = {tag for tag in self.apart | apart if not _has_seen(self.known, set(), tag)}

    def delta_since(self, before: Payload) -> Payload:
        """Return the delta: any new add, and the tags of all adds that were made or removed."""
        old, new = set(before[0]), self.held
        return tuple(sorted(new - old)), (), tuple(sorted(tag for _, tag in new ^ old))

    def value(self) -> set[str]:
        """Return the items in the set."""
        return {item for item, _ in self.held}


def _number(tag: Tag) -> int:
    return int(tag.rpartition(":")[2])


def _has_seen(known: dict[NodeId, int], apart: AbstractSet[Tag], tag: Tag) -> bool:
    return tag in apart or known.get(tag.rpartition(":")[0], 0) >= _number(tag)
