"""Mapping keys to slots, and slots to servers."""

from binascii import crc_hqx
from collections.abc import Collection, Mapping, Sequence
from typing import NamedTuple

from clusterlab.core.node import Node, NodeId


def slot_of(key: str, slots: int = 16_384) -> int:
    """Return the key's slot. With 16,384 slots, this matches Redis Cluster without hash tags.

    >>> slot_of("somekey")  # CLUSTER KEYSLOT somekey
    11058
    """
    # Redis Cluster specification, "Key distribution model": HASH_SLOT = CRC16(key) mod 16384.
    return crc_hqx(key.encode(), 0) % slots


class Move(NamedTuple):
    """The migration of one slot from `src` to `dst` in configuration `number`."""

    number: int
    slot: int
    src: NodeId
    dst: NodeId


def moves_between(
    number: int, before: Mapping[int, NodeId], after: Mapping[int, NodeId]
) -> tuple[Move, ...]:
    """Return the moves that turn the assignment `before` into `after`.

    `number` is the number of the new configuration.

    >>> moves_between(2, {0: "n1", 1: "n1"}, {0: "n1", 1: "n2"})
    (Move(number=2, slot=1, src='n1', dst='n2'),)
    """
    return tuple(
        Move(number, slot, before[slot], after[slot])
        for slot in sorted(before)
        if before[slot] != after[slot]
    )


class Planner(Node):
    """Assigns slots to servers."""

    def plan(self, owners: Mapping[int, NodeId], servers: Sequence[NodeId]) -> dict[int, NodeId]:
        """Return a new assignment that balances the slots with as few moves as possible.

        >>> Planner("p").plan({0: "n1", 1: "n1", 2: "n1", 3: "n2"}, ("n1", "n2"))
        {0: 'n2', 1: 'n1', 2: 'n1', 3: 'n2'}
        """
        after = dict(owners)
        while True:
            held = slots_by_server(after, servers)
            most = max(servers, key=lambda server: len(held[server]))
            fewest = min(servers, key=lambda server: len(held[server]))
            if len(held[most]) - len(held[fewest]) <= 1:
                return after
            after[held[most][0]] = fewest


def slots_by_server(
    owners: Mapping[int, NodeId], servers: Collection[NodeId]
) -> dict[NodeId, list[int]]:
    """Return each server's slots."""
    return {server: [slot for slot in owners if owners[slot] == server] for server in servers}
