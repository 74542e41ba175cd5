"""The faults that can be injected into a cluster.

A fault is an immutable value, and a schedule is a list of `(at_ms, fault)` pairs. The simulator,
the live cluster and the views all use these classes. A fault is the same value whether it comes
from a button, an experiment or the fuzzer, so any fault can be recorded in a trace or removed by
the shrinker. The model checker has its own transitions instead.

Times are in ms of cluster time, and probabilities range from 0 to 1.
"""

import dataclasses
import re
from collections.abc import Iterable
from dataclasses import dataclass
from typing import Any, ClassVar, Literal, TypeAlias

from clusterlab.core.errors import BadFault
from clusterlab.core.message import Message
from clusterlab.core.naming.aliases import aliases
from clusterlab.core.naming.lookup import check_name
from clusterlab.core.naming.own_names import KeepsOwnNames
from clusterlab.core.node import NodeId

Range: TypeAlias = tuple[float, float]


@aliases(about="affected_node", strikes="applies_to")
@dataclass(frozen=True)
class Fault(KeepsOwnNames):
    """The base class of all faults."""

    kind: ClassVar[str]
    """The fault's event kind in a trace, such as `hold_message` for `HoldMessage`."""
    applies_to: ClassVar[tuple[str, ...]] = ()
    """The fault has an effect only if the node is in one of these health states."""

    def __init_subclass__(cls, *, is_base: bool = False) -> None:
        cls.kind = re.sub(r"(?<=[a-z])(?=[A-Z])", "_", cls.__name__).lower()
        if not is_base:
            FAULT_CLASSES[cls.kind] = cls

    @property
    def affected_node(self) -> NodeId | None:
        """The node that the fault affects, or None for a network fault."""
        return getattr(self, "node", None)

    def data(self) -> dict[str, Any]:
        """Return the fault's fields, for its trace event."""
        return {f.name: getattr(self, f.name) for f in dataclasses.fields(self) if f.name != "node"}


FAULT_CLASSES: dict[str, type[Fault]] = {}
"""All fault classes, keyed by their event kind."""


@dataclass(frozen=True)
class LinkFault(Fault, is_base=True):
    """The base class for network faults, which last until `Heal`. `Switch` implements them."""

    applies_to = ("up", "paused", "dead")


@dataclass(frozen=True)
class Kill(Fault):
    """Crash a node. It loses its volatile state and pending timers, but keeps its disk.

    With `effects=k`, the node crashes during its next step, after performing the first k effects.
    With `effects=0`, even that step's disk write is lost.
    """

    applies_to = ("up", "paused")
    node: NodeId
    effects: int | None = None


@dataclass(frozen=True)
class Restart(Fault):
    """Restart a crashed node with its existing disk (`keep`) or an empty one (`lose`).

    A node with an empty disk has forgotten its earlier votes and acknowledgments. It may vote twice
    in the same term and so allow two leaders, or help to elect a leader that lacks committed
    entries. Catching up from its peers doesn't undo that damage. The safe way to rejoin is as a new
    member: remove the old ID from the cluster, and add an empty server with a new ID. See
    `protocols/raft/membership.py` and the experiments `raft-amnesia` and `raft-new-member`.
    """

    applies_to = ("dead",)
    node: NodeId
    disk: Literal["keep", "lose"] = "keep"


@dataclass(frozen=True)
class Pause(Fault):
    """Pause a node, as SIGSTOP or a long garbage collection would.

    Its incoming messages and timers are delayed until it resumes.
    """

    applies_to = ("up",)
    node: NodeId


@dataclass(frozen=True)
class Resume(Fault):
    """Resume a paused node. It isn't notified that it was paused."""

    applies_to = ("paused",)
    node: NodeId


@dataclass(frozen=True)
class Partition(LinkFault):
    """Split the network into groups, replacing any earlier partition.

    Messages between groups are dropped, including those already in flight. Every server must be in
    exactly one group. A client that isn't in any group can reach every node.
    """

    groups: tuple[tuple[NodeId, ...], ...]


@dataclass(frozen=True)
class Isolate(LinkFault):
    """Disconnect a node from all other nodes, including clients."""

    node: NodeId


@dataclass(frozen=True)
class Heal(Fault):
    """Remove all partitions, isolations and link faults, and release any held messages."""


@dataclass(frozen=True)
class Link(LinkFault):
    """Change one direction of one link. Fields that are None use the network's default."""

    src: NodeId
    dst: NodeId
    block: bool = False
    loss: float | None = None
    delay_ms: Range | None = None
    duplicate: float | None = None
    reorder: float | None = None


@dataclass(frozen=True)
class Skew(Fault):
    """Skew a node's clock.

    The clock is set `offset_ms` ahead of cluster time, and then runs at `rate` times normal speed.
    """

    applies_to = ("up", "paused", "dead")
    node: NodeId
    offset_ms: int = 0
    rate: float = 1.0


@dataclass(frozen=True)
class DiskLies(Fault):
    """Make a node's disk acknowledge writes that it has cached but not flushed.

    Those writes are lost if the node crashes. With `lies=False`, the disk flushes its cache and
    behaves normally again. A crash also ends the fault.
    """

    applies_to = ("up",)
    node: NodeId
    lies: bool = True


@dataclass(frozen=True)
class CorruptDisk(Fault):
    """Flip a bit in a durable field on a node's disk, causing a checksum mismatch.

    If the field is a tuple, only the item at index `item` is corrupted (-1 is the last). The node
    notices the corruption when it next restarts and reads `Damaged()` from its disk in place of the
    value. In contrast, a write that is interrupted by a crash is simply discarded.

    The fault has no effect if the item doesn't exist, if the node is paused, or while `DiskLies` is
    active.
    """

    applies_to = ("up", "dead")
    node: NodeId
    field: str
    item: int = -1


@dataclass(frozen=True)
class MessageFault(Fault, is_base=True):
    """The base class for faults that affect a single in-flight message.

    `message` is the sequence number of the `send` or `duplicate` event that sent the message. The
    fault has no effect if the message has already been delivered or lost.
    """

    message: int


@dataclass(frozen=True)
class HoldMessage(MessageFault):
    """Hold a message until it is released or the network heals. Later messages can overtake it.

    In a live cluster the message is held in the receiver's process, so it is lost if the receiver
    crashes.
    """


@dataclass(frozen=True)
class ReleaseMessage(MessageFault):
    """Release a held message.

    The message arrives at its originally scheduled time. If that time has passed, it arrives
    immediately.
    """


@dataclass(frozen=True)
class DropMessage(MessageFault):
    """Drop a message."""


@dataclass(frozen=True)
class DuplicateMessage(MessageFault):
    """Duplicate a message. The copy arrives at the original's scheduled time."""


_NETWORK_FAULTS = (
    Partition, Isolate, Heal, Link, HoldMessage, ReleaseMessage, DropMessage, DuplicateMessage,
)  # fmt: skip
"""The faults that `Switch` and the engines implement for links and messages."""

Schedule: TypeAlias = list[tuple[float, Fault]]


def has_effect(fault: Fault, health: str) -> bool:
    """Whether a fault has any effect on a node that is in the given health state."""
    if not fault.applies_to:
        raise BadFault(
            f"{type(fault).__name__} doesn't declare which health states it applies to. Add a "
            "class attribute such as `applies_to = ('up',)`."
        )
    return health in fault.applies_to


def check_fault(fault: Fault, servers: Iterable[NodeId], clients: Iterable[NodeId] = ()) -> None:
    """Check that a fault is valid for a cluster with these servers and clients.

    Raises:
        UnknownName: The fault refers to a node that doesn't exist.
        BadFault: The fault's arguments are invalid.
    """
    servers, clients = list(servers), list(clients)
    everyone = servers + clients
    is_for_network = isinstance(fault, LinkFault | MessageFault) or fault.affected_node is None
    if is_for_network and not isinstance(fault, _NETWORK_FAULTS):
        raise BadFault(
            f"No engine implements {type(fault).__name__}, so it would have no effect. Combine the "
            "built-in faults instead, such as `Link`, or add it as docs/develop.md describes."
        )
    if fault.affected_node is not None:
        check_name(fault.affected_node, everyone)
    if isinstance(fault, Partition):
        _check_partition(fault.groups, servers, everyone)
    elif isinstance(fault, Link):
        check_name(fault.src, everyone)
        check_name(fault.dst, everyone)
        for name in ("loss", "duplicate", "reorder"):
            check_probability(name, getattr(fault, name))
        check_delay(fault.delay_ms)
    elif isinstance(fault, Restart) and fault.disk not in ("keep", "lose"):
        raise BadFault(
            f"restart doesn't accept disk={fault.disk!r}. Use disk='keep' or disk='lose'."
        )
    elif isinstance(fault, Skew) and fault.rate <= 0:
        raise BadFault(
            f"A clock with rate {fault.rate} would stop or run backward. Use a rate above 0 (1.0 "
            "is accurate, and 1.1 is 10% fast)."
        )
    elif isinstance(fault, Kill) and fault.effects is not None and fault.effects < 0:
        raise BadFault(
            f"A node can't crash after {fault.effects} effects. Use 0 or more, or omit the "
            "argument."
        )
    elif isinstance(fault, MessageFault) and type(fault.message) is not int:
        raise BadFault(
            f"A message is identified by a number, not by {fault.message!r}. Pass the seq of the "
            "trace event that sent it."
        )


def _check_partition(
    groups: tuple[tuple[NodeId, ...], ...], servers: list[NodeId], everyone: list[NodeId]
) -> None:
    seen: list[NodeId] = []
    for group in groups:
        if isinstance(group, str):
            raise BadFault(
                f"partition takes lists of nodes, not the string {group!r}. Write "
                f"partition([{group!r}, ...], [...])."
            )
        for name in group:
            check_name(name, everyone)
            if name in seen:
                raise BadFault(f"{name} appears twice in the partition. Put it in only one group.")
            seen.append(name)
    missing = [name for name in servers if name not in seen]
    if missing:
        raise BadFault(
            f"The partition leaves out {', '.join(missing)}, but every server must be in a group. "
            f"Add the group [{', '.join(map(repr, missing))}] or extend an existing one. To "
            "disconnect a single node, use isolate."
        )


def check_probability(name: str, value: float | None) -> None:
    """Raise BadFault unless `value` is None or between 0 and 1."""
    if value is not None and not 0 <= value <= 1:
        raise BadFault(f"{name}={value} is not a probability. Use a number from 0 to 1.")


def check_delay(delay_ms: Range | None) -> None:
    """Raise BadFault unless `delay_ms` is None or a range with 0 <= low <= high."""
    if delay_ms is None:
        return
    try:
        low, high = delay_ms
        is_invalid = not 0 <= low <= high
    except (TypeError, ValueError):
        is_invalid = True
    if is_invalid:
        raise BadFault(
            f"delay_ms={delay_ms} is not a valid range. Use (low, high) in ms, such as (5, 15)."
        )


# --- disk corruption ------------------------------------------------------------------------------


class Damaged(Message):
    """The placeholder that a node reads from disk when a value's checksum doesn't match."""


def damage(disk: dict[str, Any], field: str, item: int) -> bool:
    """Replace a field, or one item of a tuple, with `Damaged()`.

    Return whether the field or item existed.

    >>> disk = {"log": ("a", "b"), "term": 2}
    >>> damage(disk, "log", -2), damage(disk, "log", 7), damage(disk, "term", -1)
    (True, False, True)
    >>> disk
    {'log': (Damaged(), 'b'), 'term': Damaged()}
    """
    value = disk[field]
    if type(value) is not tuple:
        disk[field] = Damaged()
        return True
    index = item % len(value) if -len(value) <= item < len(value) else None
    if index is None:
        return False
    disk[field] = (*value[:index], Damaged(), *value[index + 1 :])
    return True
