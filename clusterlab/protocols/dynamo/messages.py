"""The messages and timers of coordinators and replicas.

The `number` field lets a coordinator match a reply to its operation. It includes the coordinator's
incarnation number, because a request sent before a crash may be answered after the restart.
"""

from typing import TypeAlias

from clusterlab.core.message import Tag
from clusterlab.core.node import Message, NodeId, Timer
from clusterlab.protocols.dynamo.versions import Version, name_registers, name_versions

Ticket: TypeAlias = tuple[int, int]
"""An operation's ID: the coordinator's incarnation number and a sequence number within it."""

NO_TICKET: Ticket = (0, 0)
"""The ticket used when no operation is waiting for the reply."""


class Fetch(Message, says="What is your value of {key}?"):
    """A coordinator's request for a replica's versions of `key`.

    If `claim` is set, the coordinator also asks to be the only one for that client's write.
    """

    number: Ticket
    key: str
    claim: tuple[NodeId, int] | None = None  # the client, and the write's serial number

    def tag_in_views(self) -> Tag:
        return Tag(f"Read {self.key}")


class Fetched(Message, says=lambda m: f"I have {name_versions(m.versions)}"):
    """The reply to `Fetch`."""

    number: Ticket
    versions: tuple[Version, ...]

    def tag_in_views(self) -> Tag:
        return Tag("I have", name_versions(self.versions))


def _replica_write(m: ReplicaWrite) -> str:
    return f"Store {m.key}={name_versions(m.versions)}{f' for {m.home}' if m.home else ''}"


class ReplicaWrite(Message, says=_replica_write):
    """A coordinator's request to store versions.

    If `home` is set, the receiver stores the versions as a hint for that home replica.
    """

    number: Ticket
    key: str
    versions: tuple[Version, ...]
    home: NodeId | None = None

    def tag_in_views(self) -> Tag:
        return Tag("Store", name_versions(self.versions), f"key {self.key}")


class ReplicaWriteAck(Message, says="I've stored it"):
    """The reply to `ReplicaWrite`, sent once the versions are on disk."""

    number: Ticket

    def tag_in_views(self) -> Tag:
        return Tag("Stored", ...)


class HandOff(Message, says=lambda m: f"You missed {m.key}={name_versions(m.versions)}"):
    """Hinted handoff: a fallback replica delivers the writes that a home replica missed."""

    key: str
    versions: tuple[Version, ...]

    def tag_in_views(self) -> Tag:
        return Tag("You missed", f"{self.key}={name_versions(self.versions)}")


class HandedOff(Message, says="I've stored {key}. You can delete your hint"):
    """The reply to `HandOff`. The fallback replica can now delete its hint."""

    key: str
    versions: tuple[Version, ...]


class Synchronize(Message, says=lambda m: f"Compare your data with mine: {name_registers(m.kept)}"):
    """Anti-entropy: the sender's versions of every key that both replicas store."""

    kept: tuple[tuple[str, tuple[Version, ...]], ...]

    def tag_in_views(self) -> Tag:
        return Tag("I have", [name_registers([register]) for register in self.kept])


class SynchronizeDue(Timer, says="Compare data with another replica"):
    """Starts the next round of anti-entropy."""


class HintsDue(Timer, says="Hand over the writes that others missed"):
    """Starts the next attempt to deliver hints."""


class FallBack(Timer, says="Stop waiting, and try the fallback replicas"):
    """Fires when too few home replicas have replied and it is time to try fallback replicas."""

    number: Ticket


class Abandon(Timer, says="Give up on reaching a quorum"):
    """Fires when an operation times out without reaching a quorum."""

    number: Ticket
