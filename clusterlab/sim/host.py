"""A simulated machine: a node with its disk, its clock, its timers and its outgoing links."""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from random import Random
from typing import Any, Final, Protocol

from clusterlab.core.effects import ACCURATE_CLOCK, Clock, jump_ms, local_time
from clusterlab.core.faults import Range
from clusterlab.core.history import Call
from clusterlab.core.node import Env, Node, NodeId, Timer, restart
from clusterlab.core.trace import Trace, status_reader
from clusterlab.core.trace_events import StateData
from clusterlab.core.values.copying import Copies, copy_graph
from clusterlab.core.values.tracking import Tracker
from clusterlab.sim.disk import Disk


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


type Entry = tuple[float, int, Host, Channel | None, Any, int | None, float]
"""A pending message or timer, which starts with its due time.

`event_queue.Scheduled` describes the fields. Every event creates an entry, so the event loop uses
plain tuples, which are faster to create and to unpack.
"""
DUE_MS: Final = 0
"""The position of `due_ms` in an `Entry`."""


class Host:
    """A simulated machine, which runs one node."""

    def __init__(self, node: Node, *, record: bool) -> None:
        self.id = node.id
        self.node = node
        self.disk = Disk(node.saved())
        self.tracker = Tracker(node)
        """Notices which durable fields a step has changed."""

        self.alive = True
        self.paused = False
        self.crash_after: int | None = None
        """If set, the node crashes in its next step, after this many of the step's effects."""

        self.clock = ACCURATE_CLOCK
        self.jumped_ms = 0
        """The sum of the clock's jumps."""
        self.env = Env()  # the world supplies its own

        self.channels: dict[NodeId, Channel] = {}
        """The outgoing links, by their destination."""
        self.timers: dict[Timer, int] = {}
        """The number of each pending timer's entry in the queue."""
        self.missed: list[Entry] = []
        """The messages and timers that have come due while the node was paused."""
        self.calls: list[Call] = []
        """The operations that were submitted to the node, and have no result yet."""

        self.read_status = status_reader(type(node), record=record)
        self.last_status: StateData | None = None

    def set_clock(self, clock: Clock) -> None:
        """Change the node's clock, and record how far it jumps."""
        self.jumped_ms += jump_ms(self.clock, clock)
        self.clock = clock

    def crash(self) -> None:
        """Stop the node, and lose its timers and its unflushed writes."""
        self.alive = False
        self.paused = False
        self.timers.clear()
        self.disk.lose_cache()

    def abandon_calls(self, *, still_queued: int) -> None:
        """Give up the operations that have reached a crashed node, since they get no result.

        The last `still_queued` ones haven't arrived yet, and the node may restart before they do.
        """
        unstarted = [call for call in self.calls if not call.has_started]
        self.calls[:] = unstarted[-still_queued:] if still_queued else []

    def restart(self, *, keep_disk: bool) -> None:
        """Replace the node with a new one that has only the saved fields. It isn't started yet."""
        self.node = restart(self.node, self.disk.read() if keep_disk else {})
        self.disk.fields = self.node.saved()
        self.tracker = Tracker(self.node)
        self.alive = True
        self.crash_after = None
        self.last_status = None


def copy_hosts(hosts: Iterable[Host], copies: Copies) -> None:
    """Add a copy of each host to `copies`, which must already have the copy of their world."""
    # The hosts refer to each other, so all copies must exist before any is filled.
    pairs = [(host, object.__new__(Host)) for host in hosts]
    for host, new in pairs:
        tracker = host.tracker.copy()  # a tracker belongs to its node, so this copies both
        copies[id(host)] = host, new
        copies[id(host.tracker)] = host.tracker, tracker
        copies[id(host.node)] = host.node, tracker.node
    for host, new in pairs:
        for name, value in vars(host).items():
            setattr(new, name, copy_graph(value, copies))
