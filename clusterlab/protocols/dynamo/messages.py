"""The messages and timers of coordinators and replicas.

The `number` field lets a coordinator match a reply to its operation. It includes the coordinator's
incarnation number, because a request sent before a crash may be answered after the restart.
"""

from typing import TypeAlias

from clusterlab.core.naming.aliases import formerly
from clusterlab.core.naming.old_imports import module_aliases
from clusterlab.core.node import Message, NodeId, Timer
from clusterlab.protocols.dynamo.versions import Version

Ticket: TypeAlias = tuple[int, int]
"""An operation's ID: the coordinator's incarnation number and a sequence number within it."""

NO_TICKET: Ticket = (0, 0)
"""The ticket used when no operation is waiting for the reply."""


class Fetch(Message):
    """A coordinator's request for a replica's versions of `key`."""

    number: Ticket
    key: str


class Fetched(Message):
    """The reply to `Fetch`."""

    number: Ticket
    versions: tuple[Version, ...]


@formerly("Keep")
class ReplicaWrite(Message):
    """A coordinator's request to store versions.

    If `home` is set, the receiver stores the versions as a hint for that home replica.
    """

    number: Ticket
    key: str
    versions: tuple[Version, ...]
    home: NodeId | None = None


@formerly("Kept")
class ReplicaWriteAck(Message):
    """The reply to `ReplicaWrite`, sent once the versions are on disk."""

    number: Ticket


class HandOff(Message):
    """Hinted handoff: a fallback replica delivers the writes that a home replica missed."""

    key: str
    versions: tuple[Version, ...]


class HandedOff(Message):
    """The reply to `HandOff`. The fallback replica can now delete its hint."""

    key: str
    versions: tuple[Version, ...]


class Synchronize(Message):
    """Anti-entropy: the sender's versions of every key that both replicas store."""

    kept: tuple[tuple[str, tuple[Version, ...]], ...]


class SynchronizeDue(Timer):
    """Starts the next round of anti-entropy."""


class HintsDue(Timer):
    """Starts the next attempt to deliver hints."""


class FallBack(Timer):
    """Fires when too few home replicas have replied and it is time to try fallback replicas."""

    number: Ticket


class Abandon(Timer):
    """Fires when an operation times out without reaching a quorum."""

    number: Ticket


module_aliases(__name__, Keep="ReplicaWrite", Kept="ReplicaWriteAck", NOBODY="NO_TICKET")
