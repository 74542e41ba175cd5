"""The faults that can be injected into a cluster.

A fault is an immutable value, and a schedule is a list of `(at_ms, fault)` pairs. The simulator,
the live cluster and the views all use these classes. A fault is the same value whether it comes
from a button, an experiment or the fuzzer, so any fault can be recorded in a trace or removed by
the shrinker. The model checker has its own transitions instead.

A fault's class carries what the rest of the package needs to know about it: how to validate,
describe, undo and repair it, and its effect on a node's health or disk. docs/extending.md has the
checklist for a new fault.

Times are in ms of cluster time, and probabilities range from 0 to 1.
"""

# ruff: noqa: ARG002, D102 - each fault overrides methods that its base class documents

import dataclasses
import re
from collections.abc import Callable, Hashable, Iterable, Iterator, Sequence
from dataclasses import dataclass
from typing import Any, ClassVar, Literal, Protocol, TypeAlias, TypedDict, cast, get_args

from clusterlab.core.arguments import type_problem
from clusterlab.core.delays import Distribution
from clusterlab.core.effects import Clock
from clusterlab.core.errors import BadFault
from clusterlab.core.message import LOCAL_CLIENT, Message
from clusterlab.core.naming.lookup import check_name
from clusterlab.core.node import Node, NodeId

Range: TypeAlias = tuple[float, float]
Health: TypeAlias = Literal["up", "paused", "dead"]

FaultKind: TypeAlias = Literal[
    "corrupt_disk", "disk_lies", "drop_message", "duplicate_message", "heal", "hold_message",
    "isolate", "kill", "link", "partition", "pause", "release_message", "restart", "resume", "skew",
]  # fmt: skip
"""The `kind` of each fault in this module, for the type checker."""

FAULT_CLASSES: dict[str, type[Fault]] = {}
"""All fault classes, keyed by their event kind."""


class FaultData(TypedDict):
    """The data of a fault's trace event, which has all of the fault's fields except `node`.

    No keys are declared here, because the fault's class declares them. Use `event.fault`.
    """


# --- base classes ---------------------------------------------------------------------------------


@dataclass(frozen=True)
class Fault:
    """The base class of all faults. A fault that affects one node has a field called `node`.

    A subclass of a built-in fault such as `Kill` is recorded as that fault, without its own fields,
    so that everything that reads the trace understands it. A subclass that changes the effect of a
    disk fault or a `Skew` is a new kind of fault instead.
    """

    kind: ClassVar[FaultKind]
    """The fault's event kind in a trace, such as `hold_message` for `HoldMessage`."""
    applies_to: ClassVar[tuple[Health, ...]] = ()
    """The fault has an effect only if the node is in one of these health states."""
    _recorded_as: ClassVar[type[Fault]]

    def __init_subclass__(cls, *, is_base: bool = False) -> None:
        name = cast("FaultKind", re.sub(r"(?<=[a-z])(?=[A-Z])", "_", cls.__name__).lower())
        built_in = _equivalent_built_in(cls)
        cls.kind, cls._recorded_as = (built_in.kind, built_in) if built_in else (name, cls)
        # Older traces have a subclass's events under its own name, so that name is registered too.
        if not is_base and not (built_in and name in get_args(FaultKind)):
            FAULT_CLASSES[name] = cls

    @property
    def affected_node(self) -> NodeId | None:
        """The node that the fault affects, or None for a network fault."""
        return getattr(self, "node", None)

    def data(self) -> FaultData:
        """Return the fault's fields, for its trace event."""
        names = (field.name for field in dataclasses.fields(self._recorded_as))
        return cast("FaultData", {name: getattr(self, name) for name in names if name != "node"})

    def describe(self) -> str:
        """Describe the fault in a sentence without a final period, such as "n1 crashes"."""
        return repr(self)

    def validate(self, servers: Sequence[NodeId], clients: Sequence[NodeId]) -> None:
        """Raise BadFault or UnknownName if the fields are invalid. `node` is checked already."""

    def validate_for(self, node: Node) -> None:
        """Raise BadFault or UnknownName if the fault doesn't fit the affected node's class."""

    def undo(self, active: ActiveFaults) -> tuple[Fault, ...]:
        """Return the faults that reverse this one, for the views' Undo button.

        Args:
            active: The faults that were in effect before this one.
        """
        return ()

    def repair(self) -> Fault | None:
        """Return the fault that ends this one when the cluster is healed (see `healing.py`).

        Override this only if the effect would outlast a `Heal`, a `Resume` and a `Restart`.
        """
        return None

    @property
    def replacement_key(self) -> Hashable:
        """A fault replaces any earlier fault that has the same key.

        :meta private:
        """
        return self.kind, self.affected_node


def _equivalent_built_in(cls: type[Fault]) -> type[Fault] | None:
    """Return the built-in fault that a class extends, unless it has a different effect.

    Raises:
        BadFault: No engine can do what the class declares.
    """
    built_ins = {FAULT_CLASSES.get(kind) for kind in get_args(FaultKind)}
    extended = [base for base in cls.__mro__[1:] if base in built_ins]
    if not extended:
        return None
    base, *others = extended
    if issubclass(cls, DiskFault) and not issubclass(base, DiskFault):
        others.append(DiskFault)
    if others:
        raise BadFault(
            f"{cls.__name__} extends both {base.__name__} and {others[0].__name__}, but a fault "
            "can have only one effect. Derive it from CompoundFault, and return both faults from "
            "`parts`."
        )
    # Replaying and healing call these methods on the fault that they find in the trace.
    has_own_effect = issubclass(base, (DiskFault, Skew)) and any(
        getattr(cls, name, None) is not getattr(base, name, None)
        for name in ("change_disk", "clock", "repair")
    )
    return None if has_own_effect else base


@dataclass(frozen=True)
class ProcessFault(Fault, is_base=True):
    """The base class of the four faults that change a node's health. Each engine implements them.

    Everything that reads a trace relies on there being no others, so a new fault that crashes or
    pauses a node must extend one of the four, or be a `CompoundFault`.
    """

    health_after: ClassVar[Health]


class FaultyDisk(Protocol):
    """What a `DiskFault` can do to a node's disk. Each method returns whether it had an effect."""

    def corrupt(self, field: str, item: int) -> bool:
        """Corrupt a field, or one item if the field is a tuple."""

    def cache_writes(self, enabled: bool) -> bool:
        """Start to acknowledge writes without flushing them, or flush them and stop doing so."""


@dataclass(frozen=True)
class DiskFault(Fault, is_base=True):
    """The base class for faults that change a node's disk."""

    def change_disk(self, disk: FaultyDisk) -> bool:
        """Apply the fault to the disk of any engine, and return whether it had an effect."""
        raise NotImplementedError


@dataclass(frozen=True)
class CompoundFault(Fault, is_base=True):
    """The base class for node faults that consist of other faults.

    The trace has an event for the fault itself, followed by the events of its parts.
    """

    def parts(self) -> tuple[Fault, ...]:
        """Return the faults to inject, in order."""
        raise NotImplementedError

    def undo(self, active: ActiveFaults) -> tuple[Fault, ...]:
        return tuple(fault for part in reversed(self.parts()) for fault in part.undo(active))


@dataclass(frozen=True)
class LinkFault(Fault, is_base=True):
    """The base class for network faults, which last until `Heal`. `Switch` implements them."""

    applies_to = ("up", "paused", "dead")

    def undo(self, active: ActiveFaults) -> tuple[Fault, ...]:
        return (Heal(), *active.network_faults())


class ActiveFaults:
    """The latest fault of each kind at each node or link. `Heal` removes the network faults."""

    def __init__(self) -> None:
        self.servers: tuple[NodeId, ...] = ()
        """The cluster's servers, which are needed to undo a partition."""
        self._latest: dict[Hashable, Fault] = {}

    def add(self, fault: Fault) -> None:
        """Record that a fault has taken effect."""
        if isinstance(fault, Heal):
            for healed in self.network_faults():
                del self._latest[healed.replacement_key]
        else:
            self._latest[fault.replacement_key] = fault

    def replaced_by(self, fault: Fault) -> Fault | None:
        """Return the active fault that a new fault would replace, if there is one."""
        return self._latest.get(fault.replacement_key)

    def network_faults(self) -> tuple[Fault, ...]:
        """Return the faults that `Heal` would end."""
        return tuple(fault for fault in self if isinstance(fault, LinkFault))

    def __iter__(self) -> Iterator[Fault]:
        return iter(self._latest.values())


# --- faults ---------------------------------------------------------------------------------------


@dataclass(frozen=True)
class Kill(ProcessFault):
    """Crash a node. It loses its volatile state and pending timers, but keeps its disk.

    With `effects=k`, the node crashes during its next step, after performing the first k effects.
    With `effects=0`, even that step's disk write is lost.
    """

    applies_to = ("up", "paused")
    health_after = "dead"
    node: NodeId
    effects: int | None = None

    def describe(self) -> str:
        return f"{self.node} crashes"

    def validate(self, servers: Sequence[NodeId], clients: Sequence[NodeId]) -> None:
        if cast("object", self.effects) in (*servers, *clients):
            raise BadFault(f"kill takes one node. Call it again for {self.effects}.")
        if self.effects is not None and self.effects < 0:
            raise BadFault(
                f"A node can't crash after {self.effects} effects. Use 0 or more, or omit the "
                "argument."
            )

    def undo(self, active: ActiveFaults) -> tuple[Fault, ...]:
        return (Restart(self.node),)


@dataclass(frozen=True)
class Restart(ProcessFault):
    """Restart a crashed node with its existing disk (`keep`) or an empty one (`lose`).

    A node with an empty disk has forgotten its earlier votes and acknowledgments. It may vote twice
    in the same term and so allow two leaders, or help to elect a leader that lacks committed
    entries. Catching up from its peers doesn't undo that damage. The safe way to rejoin is as a new
    member: remove the old ID from the cluster, and add an empty server with a new ID. See
    `protocols/raft/membership.py` and the experiments `raft-amnesia` and `raft-new-member`.
    """

    applies_to = ("dead",)
    health_after = "up"
    node: NodeId
    disk: Literal["keep", "lose"] = "keep"

    def describe(self) -> str:
        return f"{self.node} restarts"

    def validate(self, servers: Sequence[NodeId], clients: Sequence[NodeId]) -> None:
        if self.disk not in ("keep", "lose") and self.disk in (*servers, *clients):
            raise BadFault(f"restart takes one node. Call it again for {self.disk}.")
        if self.disk not in ("keep", "lose"):
            raise BadFault(
                f"restart doesn't accept disk={self.disk!r}. Use disk='keep' or disk='lose'."
            )

    def undo(self, active: ActiveFaults) -> tuple[Fault, ...]:
        return (Kill(self.node),)


@dataclass(frozen=True)
class Pause(ProcessFault):
    """Pause a node, as SIGSTOP or a long garbage collection would.

    Its incoming messages and timers are delayed until it resumes.
    """

    applies_to = ("up",)
    health_after = "paused"
    node: NodeId

    def describe(self) -> str:
        return f"{self.node} is paused"

    def undo(self, active: ActiveFaults) -> tuple[Fault, ...]:
        return (Resume(self.node),)


@dataclass(frozen=True)
class Resume(ProcessFault):
    """Resume a paused node. It isn't notified that it was paused."""

    applies_to = ("paused",)
    health_after = "up"
    node: NodeId

    def describe(self) -> str:
        return f"{self.node} resumes"

    def undo(self, active: ActiveFaults) -> tuple[Fault, ...]:
        return (Pause(self.node),)


@dataclass(frozen=True)
class Partition(LinkFault):
    """Split the network into groups, replacing any earlier partition.

    Messages between groups are dropped, including those already in flight. Every server must be in
    exactly one group. A client that isn't in any group can reach every node.
    """

    groups: tuple[tuple[NodeId, ...], ...]

    def describe(self) -> str:
        if len(self.groups) < 2:
            return "The partition ends"
        return f"The network is partitioned: {' | '.join(map(', '.join, self.groups))}"

    def validate(self, servers: Sequence[NodeId], clients: Sequence[NodeId]) -> None:
        seen: list[NodeId] = []
        for group in self.groups:
            if isinstance(group, str):
                raise BadFault(
                    f"partition takes lists of nodes, not the string {group!r}. Write "
                    f"partition([{group!r}, ...], [...])."
                )
            for name in group:
                check_name(name, [*servers, *clients])
                if name in seen:
                    raise BadFault(
                        f"{name} appears twice in the partition. Put it in only one group."
                    )
                seen.append(name)
        missing = [name for name in servers if name not in seen]
        if missing:
            raise BadFault(
                f"The partition leaves out {', '.join(missing)}, but every server must be in a "
                f"group. Add the group [{', '.join(map(repr, missing))}] or extend an existing "
                "one. To disconnect a single node, use isolate."
            )

    def undo(self, active: ActiveFaults) -> tuple[Fault, ...]:
        # A single group means that there is no partition.
        return (active.replaced_by(self) or Partition((active.servers,)),)


@dataclass(frozen=True)
class Isolate(LinkFault):
    """Disconnect a node from all other nodes, including clients on other machines."""

    node: NodeId

    def describe(self) -> str:
        return f"{self.node} is isolated from all other nodes"


@dataclass(frozen=True)
class Heal(Fault):
    """Remove all partitions, isolations and link faults, and release any held messages."""

    def describe(self) -> str:
        return "The network heals"

    def undo(self, active: ActiveFaults) -> tuple[Fault, ...]:
        return active.network_faults()


@dataclass(frozen=True)
class Link(LinkFault):
    """Change one direction of one link. Fields that are None use the network's default."""

    src: NodeId
    dst: NodeId
    block: bool = False
    loss: float | None = None
    delay_ms: Range | Distribution | None = None
    duplicate: float | None = None
    reorder: float | None = None

    def __post_init__(self) -> None:
        if isinstance(self.delay_ms, int | float):
            object.__setattr__(self, "delay_ms", (self.delay_ms, self.delay_ms))

    def describe(self) -> str:
        return f"The link from {self.src} to {self.dst} changes"

    def validate(self, servers: Sequence[NodeId], clients: Sequence[NodeId]) -> None:
        for name in (self.src, self.dst):
            check_name(name, [*servers, *clients])
        for name in ("loss", "duplicate", "reorder"):
            check_probability(name, getattr(self, name))
        check_delay_range(self.delay_ms)

    def undo(self, active: ActiveFaults) -> tuple[Fault, ...]:
        return (active.replaced_by(self) or Link(self.src, self.dst),)

    @property
    def replacement_key(self) -> Hashable:
        """Each direction of a link has its own fault.

        :meta private:
        """
        return self.kind, self.src, self.dst


@dataclass(frozen=True)
class Skew(Fault):
    """Skew a node's clock.

    The clock is set `offset_ms` ahead of cluster time, and then runs at `rate` times normal speed.
    """

    applies_to = ("up", "paused", "dead")
    node: NodeId
    offset_ms: int = 0
    rate: float = 1.0

    def describe(self) -> str:
        return f"{self.node}'s clock changes"

    def validate(self, servers: Sequence[NodeId], clients: Sequence[NodeId]) -> None:
        if isinstance(self.offset_ms, tuple):
            raise BadFault(f"offset_ms={self.offset_ms} is a range. Use a single number.")
        if self.rate <= 0:
            raise BadFault(
                f"A clock with rate {self.rate} would stop or run backward. Use a rate above 0 "
                "(1.0 is accurate, and 1.1 is 10% fast)."
            )

    def undo(self, active: ActiveFaults) -> tuple[Fault, ...]:
        return (active.replaced_by(self) or Skew(self.node),)

    def repair(self) -> Fault | None:
        return None if self == Skew(self.node) else Skew(self.node)

    def clock(self, at_ms: float) -> Clock:
        """Return the node's clock after this fault is injected at cluster time `at_ms`."""
        return Clock(self.offset_ms, self.rate, at_ms)


@dataclass(frozen=True)
class DiskLies(DiskFault):
    """Make a node's disk acknowledge writes that it has cached but not flushed.

    Those writes are lost if the node crashes. With `lies=False`, the disk flushes its cache and
    behaves normally again. A crash also ends the fault.
    """

    applies_to = ("up",)
    node: NodeId
    lies: bool = True

    def describe(self) -> str:
        return f"{self.node}'s disk {'ignores' if self.lies else 'honors'} fsync"

    def undo(self, active: ActiveFaults) -> tuple[Fault, ...]:
        return (DiskLies(self.node, not self.lies),)

    def change_disk(self, disk: FaultyDisk) -> bool:
        return disk.cache_writes(self.lies)


@dataclass(frozen=True)
class CorruptDisk(DiskFault):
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

    def describe(self) -> str:
        return f"A bit flip corrupts the {self.field} field on {self.node}'s disk"

    def validate_for(self, node: Node) -> None:
        check_name(self.field, node.saved(), f"durable field of {node}")

    def change_disk(self, disk: FaultyDisk) -> bool:
        return disk.corrupt(self.field, self.item)


@dataclass(frozen=True)
class MessageFault(Fault, is_base=True):
    """The base class for faults that affect a single in-flight message.

    `message` is the sequence number of the `send` or `duplicate` event that sent the message. The
    fault has no effect if the message has already been delivered or lost.
    """

    message: int

    def validate(self, servers: Sequence[NodeId], clients: Sequence[NodeId]) -> None:
        if type(self.message) is not int:
            raise BadFault(
                f"A message is identified by a number, not by {self.message!r}. Pass the seq of "
                "the trace event that sent it."
            )


@dataclass(frozen=True)
class HoldMessage(MessageFault):
    """Hold a message until it is released or the network heals. Later messages can overtake it.

    In a live cluster the message is held in the receiver's process, so it is lost if the receiver
    crashes.
    """

    def describe(self) -> str:
        return f"Message {self.message} is held"

    def undo(self, active: ActiveFaults) -> tuple[Fault, ...]:
        return (ReleaseMessage(self.message),)


@dataclass(frozen=True)
class ReleaseMessage(MessageFault):
    """Release a held message.

    The message arrives at its originally scheduled time. If that time has passed, it arrives
    immediately.
    """

    def describe(self) -> str:
        return f"Message {self.message} is released"

    def undo(self, active: ActiveFaults) -> tuple[Fault, ...]:
        return (HoldMessage(self.message),)


@dataclass(frozen=True)
class DropMessage(MessageFault):
    """Drop a message."""

    def describe(self) -> str:
        return f"Message {self.message} is dropped"


@dataclass(frozen=True)
class DuplicateMessage(MessageFault):
    """Duplicate a message. The copy arrives at the original's scheduled time."""

    def describe(self) -> str:
        return f"Message {self.message} is duplicated"


# --- validation -----------------------------------------------------------------------------------


_IMPLEMENTED = (
    Kill, Restart, Pause, Resume, Skew, DiskFault, CompoundFault,
    Partition, Isolate, Heal, Link, HoldMessage, ReleaseMessage, DropMessage, DuplicateMessage,
)  # fmt: skip
"""The classes that the engines and `Switch` know how to apply."""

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
    if not isinstance(fault, Fault):
        raise BadFault(f"{fault!r} is not a fault. Pass an object such as Kill('n1') or Heal().")
    if not isinstance(fault, _IMPLEMENTED):
        raise BadFault(
            f"No engine implements {type(fault).__name__}, so it would have no effect. Combine the "
            "built-in faults instead, such as `Link`, or add it as docs/extending.md describes."
        )
    if fault.affected_node is not None or isinstance(
        fault, (ProcessFault, DiskFault, Isolate, Skew)
    ):
        check_name(cast("NodeId", fault.affected_node), servers + clients)
    if isinstance(fault, LinkFault):
        for name in clients:
            if name.startswith(LOCAL_CLIENT) and name in vars(fault).values():
                server = name.removeprefix(LOCAL_CLIENT)
                raise BadFault(f"{name} shares {server}'s network. Apply the fault to {server}.")
    problem = type_problem(type(fault), vars(fault))
    try:
        fault.validate(servers, clients)  # its messages are more specific
    except TypeError:
        if problem is None:
            raise
    if problem:
        raise BadFault(problem)


def inject_with_parts(fault: Fault, inject: Callable[[Fault], bool]) -> bool:
    """Inject a fault and then, if it took effect, any parts. Return whether it took effect."""
    took_effect = inject(fault)
    if took_effect and isinstance(fault, CompoundFault):
        for part in fault.parts():
            inject_with_parts(part, inject)
    return took_effect


def check_probability(name: str, value: float | None) -> None:
    """Raise BadFault unless `value` is None or between 0 and 1."""
    if value is not None and not 0 <= value <= 1:
        raise BadFault(f"{name}={value} is not a probability. Use a number from 0 to 1.")


def check_delay_range(delay_ms: Range | Distribution | None) -> None:
    """Raise BadFault unless `delay_ms` is None, a distribution or a range with 0 <= low <= high."""
    if delay_ms is None or isinstance(delay_ms, Distribution):
        return
    try:
        low, high = delay_ms
        is_invalid = not 0 <= low <= high
    except TypeError, ValueError:
        is_invalid = True
    if is_invalid:
        raise BadFault(
            f"delay_ms={delay_ms} is not a valid range. Use (low, high) in ms, such as (5, 15)."
        )


# --- disk corruption ------------------------------------------------------------------------------


class Damaged(Message):
    """The placeholder that a node reads from disk when a value's checksum doesn't match."""


def corrupt_field(disk: dict[str, Any], field: str, item: int) -> bool:
    """Replace a field, or one item of a tuple, with `Damaged()`.

    Return whether the field or item existed.

    >>> disk = {"log": ("a", "b"), "term": 2}
    >>> (
    ...     corrupt_field(disk, "log", -2),
    ...     corrupt_field(disk, "log", 7),
    ...     corrupt_field(disk, "term", -1),
    ... )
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
