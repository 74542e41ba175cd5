"""Two box offices that store the name on one ticket, and sync only when the player says so.

An office is one of the stores in `protocols.clocks`, or a learner's subclass of one.
"""
# ruff: noqa: ARG002, D102 - handlers have fixed signatures, and `Node` documents the hooks

from collections.abc import Iterable
from typing import Any

from clusterlab.core.display import draw
from clusterlab.core.history import Invoke
from clusterlab.core.node import Message, NodeId, Timer, volatile
from clusterlab.protocols.clocks import ClockStore, VectorStore, WallClockStore, Written
from clusterlab.protocols.clocks.vector import format_vector

OFFICES = ("west", "east")
KEY = "name"
NAMES = ("Bob", "Cy", "Dee", "Eve")
"""The names in the order in which the player writes them."""
SKEW_S = 5


def other(office: NodeId) -> NodeId:
    """Return the name of the other office."""
    return OFFICES[office == OFFICES[0]]


def time_of_day(ms: int) -> str:
    """Format a wall clock's reading, for a run that starts at noon."""
    return f"12:{ms // 60_000:02}:{ms // 1000 % 60:02}"


class Write(Message, says="{office}: write {name}"):
    """The player's command: put a new name on the ticket."""

    office: NodeId
    name: str


class Sync(Message, says=lambda m: f"{m.office}: sync to {other(m.office)}"):
    """The player's command: let an office send what it stores to the other."""

    office: NodeId


class SetClock(Message, says=f"Set the clock of {{office}} {SKEW_S} s {{direction}}"):
    """The player's command: set an office's wall clock "ahead" or "back"."""

    office: NodeId
    direction: str


class SecondPassed(Timer, says="Advance the wall clock by a second"):
    """Fires when the wall clock in the picture has to advance."""


class Office(ClockStore):
    """Shows a store's clock and timestamps, and holds its writes back until the next sync."""

    wall_ms: int = volatile(0)
    latest: tuple[Written, ...] = volatile(())  # the latest write, even if it was discarded
    lost: tuple[Written, ...] = volatile(())  # the writes that it has discarded for an older name

    @property
    def versions(self) -> tuple[Written, ...]:
        """The writes that the office has kept."""
        return self.kept.get(KEY, ())

    def timestamp_in_words(self, time: Any) -> str:
        """Format a timestamp. A vector lists the offices in the order of the picture."""
        if isinstance(self, VectorStore):
            return format_vector(tuple((name, dict(time).get(name, 0)) for name in OFFICES))
        return time_of_day(time) if isinstance(self, WallClockStore) else str(time)

    def on_start(self) -> None:
        super().on_start()
        if isinstance(self, WallClockStore):
            self.on_second_passed(SecondPassed())

    def on_second_passed(self, t: SecondPassed) -> None:
        self.wall_ms = self.now_ms
        self.set_timer(t, 1000)

    def broadcast(self, message: Message, to: Iterable[NodeId]) -> None:
        """Hold a new write back."""
        assert isinstance(message, Written)
        self.latest = (message,)

    def on_invoke(self, src: NodeId, m: Invoke) -> None:
        if isinstance(m.operation, Sync):
            for version in self.versions:
                self.send(other(self.id), version)
        else:
            super().on_invoke(src, m)
            self._note_losses(self.latest)

    def on_written(self, src: NodeId, m: Written) -> None:
        before = self.versions
        super().on_written(src, m)
        self._note_losses((*before, m))

    def _note_losses(self, writes: Iterable[Written]) -> None:
        """Remember the writes that are newer than every name that the office has kept."""
        kept = [one.value for one in self.versions]
        newest = max((at for at, name in enumerate(NAMES) if name in kept), default=-1)
        writes = dict.fromkeys((*self.lost, *writes))
        self.lost = tuple(one for one in writes if one.value in NAMES[newest + 1 :])

    def status(self) -> dict[str, Any]:
        time = self.wall_ms if isinstance(self, WallClockStore) else self.current_timestamp()
        return {"role": "office", "epoch": 0, "label": f"clock {self.timestamp_in_words(time)}"}

    def drawing(self) -> list[draw.Figure]:
        names = [
            draw.Item(one.value, group=one.value, note=self.timestamp_in_words(one.time))
            for one in self.versions
        ]
        names = names or [draw.Item("Ada", group="Ada")]
        names += [
            draw.Item(f"{one.value} lost", "lost", note=self.timestamp_in_words(one.time))
            for one in self.lost
        ]
        return [draw.Items("", names)]
