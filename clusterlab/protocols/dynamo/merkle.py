"""Anti-entropy with Merkle trees, which find differing keys without sending all the data.

Each key is assigned to a leaf by hashing its name. A leaf's hash covers its keys and versions, and
an inner node's hash covers its children. Two replicas compare the children of the root, and descend
into those that differ. The replica that started the round then receives the leaves that differ, so
a round never sends more versions than a full transfer.

Sources: DeCandia et al., "Dynamo", 2007, section 4.7; Merkle, "A Digital Signature Based on a
Conventional Encryption Function", 1987.

Dynamo maintains a tree for each key range. Here the hashes are computed on demand, over the keys
that both replicas store. CRC-32 is enough to detect accidental differences, but an adversary could
hide a difference unless the hash is cryptographic.
"""

import zlib
from collections.abc import Collection
from functools import lru_cache
from typing import TypeAlias

from clusterlab.core.node import Message, NodeId
from clusterlab.protocols.dynamo.messages import SynchronizeDue
from clusterlab.protocols.dynamo.store import QuorumStore
from clusterlab.protocols.dynamo.versions import Version

CHILDREN, DEPTH = 8, 3
"""The tree's branching factor and depth, which give 512 leaves."""

TreePath: TypeAlias = tuple[int, ...]
"""The path from the root to a tree node, as a sequence of child indexes."""
Items: TypeAlias = tuple[tuple[str, tuple[Version, ...]], ...]


class CompareHashes(Message):
    """The sender's hashes for some tree nodes, for the receiver to compare with its own."""

    hashes: tuple[tuple[TreePath, int], ...]


class ExchangeLeaves(Message):
    """The leaves whose hashes differ, along with the sender's data in those leaves."""

    leaves: tuple[TreePath, ...]
    kept: Items


class TreeStore(QuorumStore):
    """A replica that compares Merkle trees before it sends any data.

    >>> leaf_of("x")
    (3, 0, 2)
    """

    synchronize_ms: int | None = 300

    def items_under(self, places: Collection[TreePath], other: NodeId) -> Items:
        """Return the data in the subtrees at `places` that this replica shares with `other`.

        All of `places` must be on the same level of the tree.
        """
        # Skip a key unless both servers are home replicas for it. Differences in other keys would
        # never be resolved.
        level, both = min(map(len, places)), {self.id, other}
        return tuple(
            item
            for item in sorted(self.versions.items())
            if leaf_of(item[0])[:level] in places and both <= {*self.preference_list(item[0])}
        )

    def hashes(
        self, places: Collection[TreePath], other: NodeId
    ) -> tuple[tuple[TreePath, int], ...]:
        """Return the hashes of the children of `places`."""
        # Subtrees are equal exactly when their items are, so we can hash the items directly.
        children: dict[TreePath, list[object]] = {
            (*place, child): [] for place in places for child in range(CHILDREN)
        }
        level = min(map(len, children))
        for item in self.items_under(places, other):
            children[leaf_of(item[0])[:level]].append(item)
        return tuple((place, zlib.crc32(repr(items).encode())) for place, items in children.items())

    def on_synchronize_due(self, t: SynchronizeDue) -> None:
        """Compare the children of the root with one other replica."""
        other = self.choose([member for member in self.members if member != self.id])
        self.send(other, CompareHashes(self.hashes([()], other)))
        self.schedule_anti_entropy()

    def on_compare_hashes(self, src: NodeId, m: CompareHashes) -> None:
        """Descend into the subtrees whose hashes differ."""
        local = dict(self.hashes({place[:-1] for place, _ in m.hashes}, src))
        differ = tuple(place for place, theirs in m.hashes if local[place] != theirs)
        if differ and len(differ[0]) == DEPTH:
            self.send(src, ExchangeLeaves(differ, self.items_under(differ, src)))
        elif differ:
            self.send(src, CompareHashes(self.hashes(differ, src)))

    def on_exchange_leaves(self, src: NodeId, m: ExchangeLeaves) -> None:
        """Merge the peer's leaves. The peer gets this replica's data in a round of its own."""
        for key, versions in m.kept:
            self.store_versions(key, versions)


@lru_cache(maxsize=100_000)
def leaf_of(key: str) -> TreePath:
    """Return the leaf that `key` belongs to."""
    number = zlib.crc32(key.encode())
    return tuple(number // CHILDREN**level % CHILDREN for level in range(DEPTH))
