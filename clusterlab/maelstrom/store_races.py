"""Finds stale reads and lost updates in the nodes' requests to the key-value services."""

from collections.abc import Iterator, Sequence
from typing import Any, NamedTuple

from clusterlab.core.trace import TraceEvent
from clusterlab.core.values import equal
from clusterlab.maelstrom.clues import Clue, Recording
from clusterlab.maelstrom.history import Op
from clusterlab.maelstrom.services import key_of
from clusterlab.maelstrom.wire import NO_SUCH_KEY, show


class _Access(NamedTuple):
    """A read or a successful write. Its value is None if the key didn't exist."""

    kind: str
    place: tuple[str, str]
    """The service and the key."""
    node: str
    value: Any
    event: TraceEvent
    """The event that delivered the write, or sent the reply to the read."""

    def is_during(self, op: Op) -> bool:
        return self.node == op.node and op.events[0] < self.event.seq < op.events[1]


def _accesses(recording: Recording, end: int) -> Iterator[_Access]:
    request = None
    for event in recording.events[:end]:
        if event.node not in recording.services or event.node == "lin-tso":
            continue
        if event.kind == "deliver":
            request = event
        elif event.kind == "send" and request is not None:  # a service replies at once
            asked, reply = recording.body(request), recording.body(event)
            kind, place, node = asked["type"], (str(event.node), key_of(asked)), request.data["src"]
            if kind == "read" and reply.get("code") in (None, NO_SUCH_KEY):
                yield _Access(kind, place, node, reply.get("value"), event)
            elif reply["type"] != "error":
                yield _Access(
                    kind, place, node, asked.get("to" if kind == "cas" else "value"), request
                )


def store_races(recording: Recording, ops: Sequence[Op]) -> Iterator[Clue]:
    """Yield a stale read during the last operation, and a lost update that concerns `ops`."""
    last = ops[-1]
    if not recording.services:
        return
    latest: dict[tuple[str, str], _Access] = {}
    previous: dict[tuple[str, tuple[str, str]], _Access] = {}
    """Each node's last access to each key."""
    lost_updates: list[tuple[_Access, _Access, _Access]] = []
    last_reads: dict[tuple[str, str], tuple[_Access, _Access | None]] = {}
    for access in _accesses(recording, last.events[1]):
        current, before = latest.get(access.place), previous.get((access.node, access.place))
        if access.kind == "read":
            if access.is_during(last):
                last_reads[access.place] = (access, current)
        else:
            is_blind = access.kind == "write" and current and current.node != access.node
            if (
                is_blind
                and current
                and before
                and before.kind == "read"
                and not equal(before.value, current.value)
            ):
                lost_updates.append((before, current, access))
            latest[access.place] = access
        previous[access.node, access.place] = access
    stale = [(r, w) for r, w in last_reads.values() if w and not equal(r.value, w.value)]
    if stale:
        yield from _stale_read(recording, *stale[0])
    for read, lost, write in lost_updates:
        # A single final read depends on the whole history of the keys that it read.
        is_inherited = len(ops) == 1 and last.is_final and write.place in last_reads
        if is_inherited or (any(map(lost.is_during, ops)) and any(map(write.is_during, ops))):
            yield from (recording.message(access.event) for access in (read, lost, write))
            yield Clue(
                None,
                f"{write.node} read {show(read.value)} from key {write.place[1][:80]} and then "
                f"wrote {show(write.value)}, which overwrote {lost.node}'s write of "
                f"{show(lost.value)}. To avoid such a lost update, use cas instead of write, and "
                "retry if it fails.",
            )
            return


def _stale_read(recording: Recording, read: _Access, write: _Access) -> Iterator[Clue]:
    service, key = read.place
    yield from (recording.message(access.event) for access in (write, read))
    advice = {
        "seq-kv": "To get a fresh read from seq-kv, first write a new value to any key.",
        "lww-kv": "The two replicas of lww-kv never synchronize.",
    }
    sentence = (
        f"{service} returned a stale value for key {key[:80]}: {show(read.value)} instead of "
        f"{show(write.value)}."
    )
    yield Clue(None, f"{sentence} {advice.get(service, '')}".rstrip())
