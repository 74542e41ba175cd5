"""The hash ring for consistent hashing. Positions are the same in every process."""

import hashlib
from bisect import bisect
from collections.abc import Hashable, Iterator
from functools import lru_cache

from clusterlab.core.node import NodeId


@lru_cache(maxsize=100_000)
def stable_hash(key: Hashable) -> int:
    """Return a stable 64-bit hash of `key`. Python's built-in `hash` varies between processes."""
    return int.from_bytes(hashlib.blake2b(repr(key).encode(), digest_size=8).digest())


@lru_cache(maxsize=64)
def build_ring(servers: tuple[NodeId, ...], virtual_nodes: int) -> tuple[list[int], list[NodeId]]:
    """Return the sorted positions of all virtual nodes, and the server at each position."""
    positions = sorted(
        (stable_hash((server, n)), server) for server in servers for n in range(virtual_nodes)
    )
    return [position for position, _ in positions], [server for _, server in positions]


def clockwise(servers: tuple[NodeId, ...], virtual_nodes: int, key: Hashable) -> Iterator[NodeId]:
    """Yield each server once, going clockwise around the ring from the key's position.

    >>> ring = ("a", "b", "c")
    >>> order = list(clockwise(ring, 100, "ann"))
    >>> sorted(order) == ["a", "b", "c"]
    True
    >>> without = tuple(name for name in ring if name != order[0])
    >>> next(clockwise(without, 100, "ann")) == order[1]  # the next server takes over
    True
    """
    positions, owners = build_ring(servers, virtual_nodes)
    start, seen = bisect(positions, stable_hash(key)), set[NodeId]()
    for step in range(len(owners)):
        server = owners[(start + step) % len(owners)]
        if server not in seen:
            seen.add(server)
            yield server
