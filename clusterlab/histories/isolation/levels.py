"""The isolation levels, and which anomalies each of them forbids."""

from enum import IntEnum
from typing import NamedTuple

from clusterlab.core.naming.lookup import check_name


class Strength(IntEnum):
    """A set of forbidden anomalies. Each set includes the sets before it."""

    UNCOMMITTED = 0
    COMMITTED = 1
    SNAPSHOT = 2
    SERIAL = 3


class Order(IntEnum):
    """The order that transactions must respect in addition to their data dependencies."""

    NONE = 0
    PROCESS = 1
    REALTIME = 2


class Level(NamedTuple):
    """An isolation level."""

    strength: Strength
    order: Order = Order.NONE

    def implies(self, other: Level) -> bool:
        """Whether this level forbids everything that `other` forbids."""
        return self.strength >= other.strength and self.order >= other.order


READ_UNCOMMITTED = Level(Strength.UNCOMMITTED)
READ_COMMITTED = Level(Strength.COMMITTED)
SNAPSHOT_ISOLATION = Level(Strength.SNAPSHOT)

LEVELS = {
    "read-uncommitted": READ_UNCOMMITTED,
    "read-committed": READ_COMMITTED,
    "snapshot-isolation": SNAPSHOT_ISOLATION,
    # Adya's repeatable read differs from serializability only for predicate reads.
    "repeatable-read": Level(Strength.SERIAL),
    "serializable": Level(Strength.SERIAL),
    "strong-session-snapshot-isolation": Level(Strength.SNAPSHOT, Order.PROCESS),
    "strong-session-serializable": Level(Strength.SERIAL, Order.PROCESS),
    "strong-snapshot-isolation": Level(Strength.SNAPSHOT, Order.REALTIME),
    "strict-serializable": Level(Strength.SERIAL, Order.REALTIME),
}
ALIASES = {"strong-serializable": "strict-serializable"}


def level_name(name: str) -> str:
    """Return a level's standard name. Raise UnknownName if there is no such level."""
    name = ALIASES.get(name, name)
    check_name(name, LEVELS, "isolation level")
    return name
