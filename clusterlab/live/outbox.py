"""Collects the effects of a turn, so that they can be performed together when it ends.

The outbox decides whether each message is delayed, dropped or duplicated (`Switch.fate`), and
prepares a journal record for each effect. The outbox doesn't perform any effects itself.
"""

from collections.abc import Callable, Iterable, Mapping
from typing import Any

from clusterlab.core.delays import Delay, draw_ms
from clusterlab.core.errors import NodeError
from clusterlab.core.faults import Fault
from clusterlab.core.history import Invoked, Returned, event_data
from clusterlab.core.network import Network, Switch
from clusterlab.core.node import (
    WORLD,
    Message,
    NodeId,
    Note,
    RawEffect,
    Save,
    Send,
    SetTimer,
    Timer,
)
from clusterlab.core.values import Splice
from clusterlab.live import records as r
from clusterlab.live.disk import Written, written
from clusterlab.live.hosted import Hosted, HostName, Line, ProcessConfig
from clusterlab.live.transport import Mail
from clusterlab.live.wire import Wire

Letters = tuple[list[tuple[Any, ...]], list[Message], int]
"""A batch of messages.

It consists of the envelopes (due_ms, src, dst, name), the messages and the receiver's incarnation.
"""


class Outbox:
    """Collects the effects of all steps in a turn, in order."""

    def __init__(
        self,
        setting: ProcessConfig,
        wire: Wire,
        post: Mail,
        wake: Callable[[Hosted, Timer, float], None],
    ) -> None:
        self._wire = wire
        self._name = setting.name
        self._life = setting.life
        self._network: Network = setting.network
        self._record = setting.record
        self._post = post
        self._wake = wake
        self._bare_timers: dict[type, Timer] = {}
        self._count = 0  # a message's name is the incarnation plus this counter
        self.switch = Switch(setting.network)
        self.set_switch(setting.faults)
        self.where: dict[NodeId, HostName] = {}
        self.outs: list[tuple[Any, ...]] = []
        """The effects of the current step, in the journal's format."""
        self.records: list[r.Record] = []
        self.saves: list[tuple[NodeId, Written]] = []
        self._log_end: tuple[NodeId, str, int] | None = None  # where the last save ended a tuple
        self._appended: list[Any] = []  # the items that later steps have added there
        self.letters: dict[HostName, Letters] = {}
        self.local: list[tuple[Any, ...]] = []
        self.answers: list[tuple[Hosted, Invoked | Returned]] = []

    def __bool__(self) -> bool:
        return bool(self.records or self.saves or self.letters or self.local or self.answers)

    def set_switch(self, faults: tuple[Fault, ...]) -> None:
        """Replace the current switch with a new switch that has the given network faults."""
        self.switch = Switch(self._network)
        for fault in faults:
            self.switch.apply(fault)

    def begin(self) -> list[tuple[Any, ...]]:
        """Begin a step, and return the list that will collect its records."""
        self.outs = []
        return self.outs

    def collect(self, host: Hosted, effects: Iterable[RawEffect], at_ms: float) -> None:
        """Sort the effects of a step by kind, to be performed at the end of the turn."""
        record, outs = self._record, self.outs
        for effect in effects:
            kind = effect[0]
            if kind is Send:
                self._send(host, effect[1], effect[2], at_ms)
            elif kind is SetTimer:
                self._set_timer(host, effect[1], effect[2], at_ms)
            elif kind is Save:
                self._save(host.id, effect[1])
            elif kind is Note:
                outs.append((r.NOTE, effect[1], effect[2]))
            elif host.timers.pop(effect[1], None) is not None and record:
                outs.append((r.CANCEL_TIMER, effect[1]))

    def _save(self, node: NodeId, values: Mapping[str, Any]) -> None:
        """Add a save. A leader appends to its log in many steps of a turn, so those are joined."""
        if len(values) == 1:
            [(field, change)] = values.items()
            if type(change) is Splice and self._log_end == (node, field, change.keep):
                self._appended += change.items
                self._log_end = (node, field, change.keep + len(change.items))
                if self._record:
                    self.outs.append((r.APPEND, values))
                return
        self._encode_appended()
        changes = written(values, self._wire)
        self.saves.append((node, changes))
        field, position, length, _ = changes[-1]
        self._log_end = None if length is None else (node, field, position + length)
        if self._record:
            self.outs.append((r.SAVE, changes))

    def _encode_appended(self) -> None:
        if self._appended and self._log_end is not None:
            node, field, end = self._log_end
            splice = Splice(end - len(self._appended), tuple(self._appended))
            self.saves.append((node, written({field: splice}, self._wire)))
            self._appended = []

    def take_saves(self) -> list[tuple[NodeId, Written]]:
        """Remove and return the saves of this turn."""
        self._encode_appended()
        saves, self.saves, self._log_end = self.saves, [], None
        return saves

    def _set_timer(self, host: Hosted, timer: Timer, after_ms: Delay, at_ms: float) -> None:
        if not timer._field_names:  # one object per class is faster to look up and to pickle
            timer = self._bare_timers.setdefault(type(timer), timer)
        after: Any = after_ms
        if type(after) is not int:
            after = draw_ms(after, host.random.random)
        self._wake(host, timer, at_ms + after / host.env.skewed.rate)
        if self._record:
            self.outs.append((r.SET_TIMER, timer, after if type(after) is int else round(after, 3)))

    def _send(self, host: Hosted, dst: NodeId, msg: Message, at_ms: float) -> None:
        line = host.lines.get(dst)
        if line is None or line.switch is not self.switch:
            if dst not in self.where:
                self._to_world(host, dst, msg)
                return
            line = self._look_up(host, dst)
        if line.plain is not None:
            delay, more = line.plain
            if more:
                delay += host.random.random() * more
            self._fly(r.SEND, host.id, line, dst, msg, at_ms, delay, False)
            return
        flights = self.switch.fate(host.id, dst, host.random.random)
        if isinstance(flights, str):
            if self._record:
                self.outs.append((r.LOST, dst, msg, flights))
            return
        kind = r.SEND
        for delay, reordered in flights:
            self._fly(kind, host.id, line, dst, msg, at_ms, delay, reordered)
            kind = r.DUPLICATE

    def _look_up(self, host: Hosted, dst: NodeId) -> Line:
        """Return the link to `dst`, updated to the current state of the network."""
        line = host.lines.setdefault(dst, Line(self.where[dst]))
        line.switch = self.switch
        self.switch.link(host.id, dst)
        line.plain = self.switch.plain.get((host.id, dst))
        return line

    def _fly(
        self,
        kind: int,
        src: NodeId,
        line: Line,
        dst: NodeId,
        msg: Message,
        at_ms: float,
        delay: float,
        reordered: bool,
    ) -> None:
        """Add one copy of a message to the batch for its destination process."""
        due = at_ms + delay
        if not reordered:
            if due < line.last_due_ms:  # noqa: PLR1730 - max() is ten times slower
                due = line.last_due_ms
            line.last_due_ms = due
        self._count = number = self._count + 1
        target, name = line.target, (self._life, number)
        if target == self._name:
            self.local.append((due, src, dst, name, msg))
            life = self._life
        else:
            letters = self.letters.get(target)
            if letters is None:
                letters = self.letters[target] = ([], [], self._post.life(target))
            letters[0].append((due, src, dst, name))
            letters[1].append(msg)
            life = letters[2]
        if self._record:
            self.outs.append((kind, number, dst, msg, due - at_ms, reordered, life))

    def new_name(self) -> r.MessageName:
        """Return a new, unique message name."""
        self._count += 1
        return self._life, self._count

    def _to_world(self, host: Hosted, dst: NodeId, msg: Message) -> None:
        if dst != WORLD:
            raise NodeError(
                f"{host.node} sends {msg!r} to {dst!r}, but there is no such node. Send to one "
                f"of {', '.join(self.where)}."
            )
        if isinstance(msg, Invoked):
            self.outs.append((r.INVOKED, msg.operation))
        elif isinstance(msg, Returned):
            self.outs.append((r.RETURNED, event_data(msg)))
        elif self._record:
            self.outs.append((r.TO_WORLD, msg))
        if host.waiting and isinstance(msg, (Invoked, Returned)):
            self.answers.append((host, msg))
