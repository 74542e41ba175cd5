"""A world that can run for hours, and whose nodes can be reconfigured while it runs.

It hands its events to one reader and then forgets them, so it has no `history`, and it can't be
replayed or saved.
"""

from collections.abc import Container, Iterable
from typing import Any

from clusterlab.core.display.draw import Figure
from clusterlab.core.effects import Env
from clusterlab.core.faults import Heal
from clusterlab.core.message import class_names, snake_case
from clusterlab.core.network import Network, Switch
from clusterlab.core.node import Node, NodeId, SetTimer, Start, Timer, restart, step
from clusterlab.core.trace_events import AnyEvent
from clusterlab.core.values.tracking import Tracker
from clusterlab.sim.recording import OutlineItem, RawRecord, Recording, _events
from clusterlab.sim.world import World


class _RecentRecords(list[RawRecord]):
    """The end of a list of records. Its length, which numbers the events, is that of the whole."""

    forgotten = 0

    def __len__(self) -> int:
        return self.forgotten + list.__len__(self)  # `super()` is slow for every event

    def __getitem__(self, index: Any) -> Any:
        """Let a slice start at an event's number, as the methods of `Recording` expect."""
        if isinstance(index, slice) and index.start is not None:
            index = slice(index.start - self.forgotten, None)
        return super().__getitem__(index)


class _RecentRecording(Recording):
    records: _RecentRecords

    def __init__(self, **meta: Any) -> None:
        super().__init__(**meta)
        self.records = _RecentRecords()

    def count_kept(self) -> int:
        return len(self.records) - self.records.forgotten


class EndlessWorld(World):
    """A world whose memory doesn't grow with time, if `take_events` is called regularly."""

    trace_class = _RecentRecording
    trace: _RecentRecording

    @property
    def scheduled_events(self) -> int:
        """How many messages and timers there have been, whether or not they were recorded."""
        return self.queue.count

    def take_events(self) -> list[AnyEvent]:
        """Return the events since the last call, and forget them."""
        records = self.trace.records
        events = list(_events((), records.forgotten, records[:]))
        self.forget_events()
        return events

    def peek_rare_events(self, kinds: Container[str]) -> list[AnyEvent]:
        """Return the remembered events of some kinds, as `Recording.rare_events` does."""
        return self.trace.rare_events(kinds, self.trace.records.forgotten)

    def peek_outline(self) -> list[OutlineItem]:
        """Summarize the remembered events, which is much faster than building them."""
        return self.trace.outline(self.trace.records.forgotten)

    def forget_events(self) -> None:
        """Forget the events so far."""
        records = self.trace.records
        records.forgotten = len(records)
        records.clear()
        self.trace.choices = {}

    def is_blocked(self, src: NodeId, dst: NodeId) -> bool:
        """Whether a fault keeps all messages from crossing a link."""
        return self.links.switch.block_reason(src, dst) is not None

    def replace_network(self, network: Network) -> None:
        """Change the conditions of the links. This also ends all network faults."""
        self.links.switch = Switch(network)
        self.apply(Heal())

    def retune(self, node: Node) -> None:
        """Give a running node the configuration of `node`, without running its `on_start`."""
        vars(self.node(node.id)).update({name: vars(node)[name] for name in node._config})

    def figures(self, node: NodeId) -> Iterable[Figure]:
        """Return a node's current figures. They refer to its state, so read them at once."""
        return self.node(node).drawing()

    def reconfigure(self, node: Node) -> None:
        """Give a running node the class and the configuration of `node`, and keep its state.

        The new `on_start` runs, and its timers replace those that the old `on_start` set. The
        fields that both classes have keep their values, so a queue survives a change of policy.
        The exception is a field that `on_start` derives from a setting that has changed, such as a
        list of servers. It gets its new value, or, if it is a dict, the keys that it lacks.
        """
        host = self.hosts[node.id]
        old, new = host.node, node.copy()
        if type(old) is type(new) and old.configuration() == new.configuration():
            return
        env = Env(host.env.now_ms)
        # Both start from the same disk, so that only the settings can cause a difference.
        disk = {name: value for name, value in old.saved().items() if name in new._durable}
        before, after = step(restart(old), Start(), env), step(restart(new, disk), Start(), env)
        replaced = [effect.timer for effect in before.effects if isinstance(effect, SetTimer)]
        for timer in [*host.timers]:
            if timer in replaced or not _handles(new, timer):
                del host.timers[timer]
        fresh = self.create_host(new)
        host.node, host.tracker, host.read_status = fresh.node, fresh.tracker, fresh.read_status
        kept, host.disk.fields = host.disk.fields, fresh.disk.fields
        if host.alive:
            self.start(host)
        for name in {*old._durable, *old._volatile} & {*new._durable, *new._volatile}:
            value, initial = vars(old)[name], vars(after.node)[name]
            if name in old._volatile and initial != vars(before.node)[name]:
                value = {**initial, **value} if isinstance(initial, dict) else initial
            vars(host.node)[name] = value
        host.disk.fields |= {name: kept[name] for name in kept.keys() & host.disk.fields.keys()}
        host.tracker = Tracker(host.node)


def _handles(node: Node, timer: Timer) -> bool:
    """Whether a node has a handler for a timer, or may pass the timer on to one."""
    if node._components or type(node).on_timer is not Node.on_timer:
        return True
    return any(hasattr(type(node), f"on_{snake_case(name)}") for name in class_names(type(timer)))
