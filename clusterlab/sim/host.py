"""One simulated node: the protocol object, its disk, its clock and its pending timers."""

import math
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from random import Random
from typing import Any, Final, Protocol, TypeAlias

from clusterlab.core.effects import ACCURATE_CLOCK, Clock, jump_ms, local_time
from clusterlab.core.faults import Range, corrupt_field
from clusterlab.core.history import Call
from clusterlab.core.node import Env, Node, NodeId, Timer, restart
from clusterlab.core.trace import Trace, status_reader
from clusterlab.core.trace_events import StateData
from clusterlab.core.values import Patch, Splice, apply_patch, copy_value
from clusterlab.core.values.copying import Copies, copy_graph
from clusterlab.core.values.tracking import Tracker


class Surroundings(Protocol):
    """The parts of a `World` that a node's handlers depend on."""

    now_ms: float
    random: Random
    is_recording: bool

    @property
    def trace(self) -> Trace:
        """The run so far."""


class HostEnv(Env):
    """A simulated node's clock and random choices."""

    __slots__ = ("_host", "_world")

    def __init__(self, world: Surroundings, host: Host) -> None:
        super().__init__()
        self._world = world
        self._host = host

    @property
    def now_ms(self) -> int:
        """The time (ms) on the node's own clock."""
        now_ms, clock = self._world.now_ms, self._host.clock
        return int(now_ms) if clock is ACCURATE_CLOCK else local_time(now_ms, clock)

    def jumped_ms(self) -> int:
        """Return the sum of the clock's jumps."""
        return self._host.jumped_ms

    def choose[T](self, options: Sequence[T]) -> T:
        """Pick an option with the world's random numbers."""
        world = self._world
        index = int(world.random.random() * len(options))
        if world.is_recording:
            record_choice(world.trace, index)
        return options[index]


def record_choice(trace: Trace, index: int) -> None:
    """Record a choice of the handler that is running."""
    trace.add_choice(len(trace) - 1, index)  # a step's effects are recorded after its handler


@dataclass(slots=True, eq=False, repr=False)  # without slots, a copied object is slower to change
class Channel:
    """The engine's state for a one-way link between two nodes."""

    src: NodeId
    target: Host
    last_due_ms: float = 0.0
    """The arrival time of the last message sent on this link."""
    healthy_delays: Range | None = None
    """The link's entry of `Switch.healthy_delays`, so a message can take the fast path.

    It is None if the link has a fault, or hasn't been used since the last fault.
    """


class Host:
    """A simulated node with its disk, clock, timers and links."""

    def __init__(self, node: Node, *, record: bool) -> None:
        self.id = node.id
        self.node = node
        self.tracker = Tracker(node)
        self.alive = True
        self.paused = False
        self.disk: dict[str, Any] = node.saved()
        # The corrupted items, as (field, index) pairs. The node notices the corruption when it
        # reads the disk.
        self.corrupted: tuple[tuple[str, int], ...] = ()
        # The data that has actually been flushed to disk. Used only while DiskLies is active.
        self.flushed: tuple[dict[str, Any], tuple[tuple[str, int], ...]] | None = None
        self.clock = ACCURATE_CLOCK
        self.jumped_ms = 0
        self.env = Env()  # the world supplies its own
        self.channels: dict[NodeId, Channel] = {}  # outgoing links, by destination
        self.calls: list[Call] = []  # submitted operations that are awaiting a result
        self.timers: dict[Timer, int] = {}  # the heap entry number of each pending timer
        self.missed: list[Entry] = []  # entries that came due while the node was paused
        self.crash_after: int | None = None
        self.read_status = status_reader(type(node), record=record)
        self.last_status: StateData | None = None

    def set_clock(self, clock: Clock) -> None:
        """Change the node's clock, and record how far it jumps."""
        self.jumped_ms += jump_ms(self.clock, clock)
        self.clock = clock

    def crash(self, queued_calls: int) -> None:
        """Lose the timers, the unflushed writes and the operations in progress.

        The last `queued_calls` operations haven't arrived yet. They are kept, because the node may
        restart before they do.
        """
        self.alive = self.paused = False
        self.timers.clear()
        self.lose_cache()
        if queued_calls:
            unstarted = [call for call in self.calls if not call.has_started]
            self.calls[:] = unstarted[-queued_calls:]
        else:
            self.calls.clear()

    def restart(self, *, keep_disk: bool) -> None:
        """Replace the node with a new one that has only the saved fields. It isn't started yet."""
        self.node = restart(self.node, self.read_disk() if keep_disk else {})
        self.disk = self.node.saved()
        self.tracker = Tracker(self.node)
        self.alive = True
        self.crash_after = self.last_status = None

    def cache_writes(self, enabled: bool) -> bool:
        """See `FaultyDisk`."""
        if enabled == (self.flushed is not None):
            return False
        self.flushed = (copy_value(self.disk), self.corrupted) if enabled else None
        return True

    def lose_cache(self) -> None:
        """Discard unflushed writes after a crash."""
        if self.flushed is not None:
            (self.disk, self.corrupted), self.flushed = self.flushed, None

    def corrupt(self, field: str, item: int) -> bool:
        """See `FaultyDisk`."""
        if self.flushed is not None or not corrupt_field(dict(self.disk), field, item):
            return False
        stored = self.disk[field]
        self.corrupted += ((field, item % len(stored) if type(stored) is tuple else 0),)
        return True

    def read_disk(self) -> dict[str, Any]:
        """Return the disk's contents, with `Damaged()` in place of corrupted values."""
        disk: dict[str, Any] = copy_value(self.disk)
        for field, item in self.corrupted:
            corrupt_field(disk, field, item)
        return disk

    def save(self, values: Mapping[str, Any]) -> None:
        """Write the current values of the fields in a Save effect to the disk."""
        for name, change in values.items():
            if type(change) is Patch:
                apply_patch(self.disk[name], change)
            else:
                self.disk[name] = copy_value(self.node.__dict__[name])
        if self.corrupted:
            rewritten = ((name, v) for name, v in values.items() if type(v) is not Patch)
            kept = {name: v.keep if type(v) is Splice else 0 for name, v in rewritten}
            self.corrupted = tuple(
                (field, item) for field, item in self.corrupted if item < kept.get(field, math.inf)
            )


def copy_hosts(hosts: Iterable[Host], copies: Copies) -> None:
    """Add a copy of each host to `copies`, which must already have the copy of their world."""
    # The hosts refer to each other, so all copies must exist before any is filled.
    pairs = [(host, object.__new__(Host)) for host in hosts]
    for host, new in pairs:
        tracker = host.tracker.copy()
        for old, copy in ((host, new), (host.tracker, tracker), (host.node, tracker.node)):
            copies[id(old)] = old, copy
    for host, new in pairs:
        for name, value in vars(host).items():
            setattr(new, name, copy_graph(value, copies))


Entry: TypeAlias = tuple[float, int, Host, Channel | None, Any, int | None, float]
"""A pending message or timer: (due_ms, number, host, channel, payload, cause, after_ms).

`event_queue.Scheduled` describes the fields. Every event creates an entry, so the event loop uses
plain tuples, which are faster to create and to unpack.
"""
DUE_MS: Final = 0
"""The position of `due_ms` in an `Entry`."""
