"""Finds stale reads and lost updates in the nodes' requests to the key-value services."""

from collections.abc import Iterator, Sequence
from typing import Any, NamedTuple

from clusterlab.core.trace_events import AnyEvent
from clusterlab.core.values import equal
from clusterlab.maelstrom.clues import Evidence, RecordedRun
from clusterlab.maelstrom.history import Op
from clusterlab.maelstrom.services import key_of
from clusterlab.maelstrom.wire import NO_SUCH_KEY, short_json


class _Access(NamedTuple):
    """A read or a successful write. Its value is None if the key didn't exist."""

    kind: str
    location: tuple[str, str]
    """The service and the key."""
    node: str
    value: Any
    event: AnyEvent
    """The event that delivered the write, or sent the reply to the read."""

    def is_during(self, op: Op) -> bool:
        return self.node == op.node and op.events[0] < self.event.seq < op.events[1]


def _accesses(recording: RecordedRun, end: int) -> Iterator[_Access]:
    request = None
    for event in recording.events[:end]:
        if event.node not in recording.services or event.node == "lin-tso":
            continue
        if event.kind == "deliver":
            request = event
        elif event.kind == "send" and request is not None:  # a service replies at once
            body, reply = recording.body(request), recording.body(event)
            kind, location, node = (
                body["type"],
                (str(event.node), key_of(body)),
                request.data["src"],
            )
            if kind == "read" and reply.get("code") in (None, NO_SUCH_KEY):
                yield _Access(kind, location, node, reply.get("value"), event)
            elif reply["type"] != "error":
                yield _Access(
                    kind, location, node, body.get("to" if kind == "cas" else "value"), request
                )


def store_races(recording: RecordedRun, ops: Sequence[Op]) -> Iterator[Evidence]:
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
        current, before = latest.get(access.location), previous.get((access.node, access.location))
        if access.kind == "read":
            if access.is_during(last):
                last_reads[access.location] = (access, current)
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
            latest[access.location] = access
        previous[access.node, access.location] = access
    stale = [(r, w) for r, w in last_reads.values() if w and not equal(r.value, w.value)]
    if stale:
        yield from _stale_read(recording, *stale[0])
    for read, lost, write in lost_updates:
        # A single final read depends on the whole history of the keys that it read.
        is_inherited = len(ops) == 1 and last.is_final and write.location in last_reads
        if is_inherited or (any(map(lost.is_during, ops)) and any(map(write.is_during, ops))):
            yield from (recording.message(access.event) for access in (read, lost, write))
            yield Evidence(
                None,
                f"{write.node} read {short_json(read.value)} from key {write.location[1][:80]} and "
                f"then wrote {short_json(write.value)}, which overwrote {lost.node}'s write of "
                f"{short_json(lost.value)}. To avoid such a lost update, use cas instead of write, "
                "and retry if it fails.",
            )
            return


def _stale_read(recording: RecordedRun, read: _Access, write: _Access) -> Iterator[Evidence]:
    service, key = read.location
    yield from (recording.message(access.event) for access in (write, read))
    advice = {
        "seq-kv": "To get a fresh read from seq-kv, first write a new value to any key.",
        "lww-kv": "The two replicas of lww-kv never synchronize.",
    }
    message = (
        f"{service} returned a stale value for key {key[:80]}: {short_json(read.value)} instead of "
        f"{short_json(write.value)}."
    )
    yield Evidence(None, f"{message} {advice.get(service, '')}".rstrip())
