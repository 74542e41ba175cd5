"""Explains the stale reads of one key, and the wrong writes that its final value reveals.

`histories.writes` decides what is wrong. This module names the requests that a replay should show.
"""

import math
from collections.abc import Iterator, Mapping
from typing import Any

from clusterlab.core.display.reprs import brief, format_call
from clusterlab.core.history import Operation
from clusterlab.design.scoring.wrong_results import (
    LOST_UPDATE,
    MISSED_WRITE,
    MISSING_ELEMENT,
    MISSING_VALUE,
    REPEATED_WRITE,
    Finding,
    Request,
)
from clusterlab.histories.writes import Counter, List, Writes, amount_of
from clusterlab.protocols.services.operations import Increment


def is_acknowledged(write: Operation) -> bool:
    """Whether a write succeeded, and its result doesn't say that it was refused."""
    if write.outcome != "ok" or write.value is False:
        return False
    is_limited = isinstance(write.call, Increment) and write.call.limit is not None
    return not (is_limited and write.value is None)


def seconds(ms: float | None) -> str:
    """Format a moment of the run."""
    return f"{(ms or 0) / 1000:.3f} s"


def lost_write(write: Request, now_ms: float, cause: str, consequence: str) -> Finding:
    """Describe a write that was acknowledged and is gone."""
    operation = write.operation
    text = (
        f"{format_call(operation.call)} was acknowledged at {seconds(operation.returned_ms)}, "
        f"but {consequence}."
    )
    named = (write._replace(name="the write"),)
    return Finding("lost write", text, named, _begin(write), now_ms, cause=cause)


def stale_read(read: Request, missed: Request, since_ms: float) -> Finding:
    """Describe a read that missed a write."""
    age_ms = _begin(read) - _end(missed)
    text = (
        f"{format_call(read.operation.call)} began at {seconds(_begin(read))} and returned "
        f"{shown(read.operation.value)}, although {format_call(missed.operation.call)} had been "
        f"acknowledged {age_ms:,.0f} ms before it began."
    )
    requests = (missed._replace(name="the write"), read._replace(name="the read"))
    return Finding("stale read", text, requests, since_ms, _end(read), age_ms, MISSED_WRITE)


def wrong_at_end(
    writes: Writes, requests: Mapping[int, Request], value: Any, now_ms: float
) -> Iterator[Finding]:
    """Yield the lost and duplicated writes that a key's value reveals.

    `requests` has the key's writes by their `invoke_seq`.
    """
    if isinstance(writes, Counter):
        if isinstance(total := value or 0, int | float):
            yield from _lost_increments(writes, requests, total, now_ms)
            yield from _repeated_increments(writes, requests, total, now_ms)
        return
    for lost in writes.lost_from(value):
        holds = "no value" if value is None else f"the older value {shown(value)}"
        cause, consequence = MISSING_VALUE, f"the database has {holds} for that key"
        if isinstance(writes, List):
            cause, consequence = MISSING_ELEMENT, "the list in the database lacks that element"
        yield lost_write(requests[lost.invoke_seq], now_ms, cause, consequence)


def _lost_increments(
    counter: Counter, requests: Mapping[int, Request], total: float, now_ms: float
) -> Iterator[Finding]:
    if (missing := counter.least - total) <= 0:
        return
    acknowledged = [requests[write.invoke_seq] for write in counter.acknowledged]
    for overwritten, other in _collisions(acknowledged, total):
        text = (
            f"{format_call(overwritten.operation.call)} was acknowledged at "
            f"{seconds(_end(overwritten))}, but the acknowledged increments add up to "
            f"{counter.least:,} and the database has {total:,}. This is a lost update."
        )
        named = (overwritten._replace(name="the lost update"),)
        rivals = () if other is None else (other._replace(name="the other update"),)
        since_ms = min(map(_begin, named + rivals))
        yield Finding("lost write", text, rivals + named, since_ms, now_ms, cause=LOST_UPDATE)
        if (missing := missing - amount_of(overwritten.operation)) <= 0:
            break


def _collisions(increments: list[Request], final: float) -> list[tuple[Request, Request | None]]:
    """Pair each increment with the next one, starting with those most likely to be lost.

    An increment is certainly lost if a later one returned the same total, or if its total is above
    the final one. It may be lost if it overlaps with the next one.
    """
    latest: dict[Any, Request] = {}
    following: Request | None = None
    ranked: list[tuple[int, float, Request, Request | None]] = []
    for write in reversed(increments):
        total = write.operation.value
        total = total if type(total) in (int, float) else None
        if total is not None and (total in latest or total > final):
            ranked.append((0, _end(write), write, latest.get(total) or latest.get(final)))
        elif following is not None and _begin(following) < _end(write):
            ranked.append((1, _end(write), write, following))
        else:
            ranked.append((2, -_end(write), write, None))
        latest[total] = following = write
    return [(write, other) for *_, write, other in sorted(ranked, key=lambda item: item[:2])]


def _repeated_increments(
    counter: Counter, requests: Mapping[int, Request], total: float, now_ms: float
) -> Iterator[Finding]:
    if (excess := total - counter.most) <= 0:
        return
    attempted = [write for write in requests.values() if write.operation.outcome != "fail"]
    # Only a request that was retried can have been applied twice, and those are the slowest.
    for write in sorted(attempted, key=lambda write: _begin(write) - _end(write)):
        text = (
            f"The database has {total:,} for {format_call(write.operation.call)}, but the "
            f"users' increments add up to only {counter.most:,}."
        )
        named = (write._replace(name="the update"),)
        yield Finding("duplicated effect", text, named, _begin(write), now_ms, cause=REPEATED_WRITE)
        if (excess := excess - amount_of(write.operation)) <= 0:
            break


def _begin(request: Request) -> float:
    return request.operation.invoked_ms


def _end(request: Request) -> float:
    returned_ms = request.operation.returned_ms
    return math.inf if returned_ms is None else returned_ms


def shown(value: Any) -> str:
    """Format a value in an explanation."""
    return "nothing" if value is None else brief(repr(value) if isinstance(value, str) else value)
