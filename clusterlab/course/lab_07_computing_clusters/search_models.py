"""The small models that test the exercises on search: a leader with up to two requests."""

from collections.abc import Hashable, Iterator, Sequence
from dataclasses import replace
from functools import partial
from typing import Any

from clusterlab.core.effects import Deliver, Event, Fire, Start
from clusterlab.exercises.small_models import SmallModel, received
from clusterlab.protocols.load_balancing import Done, Work
from clusterlab.protocols.load_balancing.fan_out import DeadlineOver, HedgeDue
from clusterlab.protocols.load_balancing.messages import NUMBERS_RESERVED
from clusterlab.protocols.load_balancing.server import Finished

REQUESTS = (Work(1, "users", "a query"), Work(2, "others", work=2.0))
RESULTS = ("a match", None, 0)


def _numbers(history: Sequence[Event]) -> list[int]:
    """Return the numbers that the leader has given to requests. They jump after a restart."""
    numbers, last = list[int](), 0
    for event in history:
        if event == Fire(Finished(0)):
            numbers.append(last := last + 1)
        elif event == Start() and numbers:
            last = NUMBERS_RESERVED
    return numbers


def _events(requests: int, leader: Any, history: Sequence[Event]) -> Iterator[Event]:
    if leader.working:
        yield Fire(Finished(0))
    elif (count := len(received(history, Work))) < requests:
        yield Deliver(REQUESTS[count].user, REQUESTS[count])
    workers = leader.workers
    for number, request in zip(_numbers(history), REQUESTS, strict=False):
        hedge = Fire(HedgeDue(number))
        for part, worker in enumerate(workers):
            work = Work(number, leader.id, part, request.work)
            reply = Deliver(worker, Done(work, RESULTS[part % len(RESULTS)]))
            yield reply
            if hedge in history and reply not in history[: history.index(hedge)]:
                copy = Done(replace(work, attempt=2), RESULTS[part % len(RESULTS)])
                yield Deliver(workers[(part + 1) % len(workers)], copy)
        yield from (hedge, Fire(DeadlineOver(number)))
    if Start() not in history and not leader.working:
        yield Start()


def _key(leader: Any) -> Hashable:
    missing = tuple((number, frozenset(parts)) for number, parts in leader.missing.items())
    return missing, leader.gathered, leader.reserved, len(leader.working), leader.hedges > 0


def _model(workers: tuple[str, ...], requests: int, **options: Any) -> SmallModel:
    return SmallModel(
        lambda leader: leader("leader", workers=workers, **options),
        partial(_events, requests),
        _key,
    )


DEADLINE_MODELS = (
    _model(("n1", "n2", "n3"), 2, deadline_ms=50),
    _model(("n3", "n1", "n2"), 1, deadline_ms=50, hedge_ms=20),
    _model(("n1", "n2"), 2, deadline_ms=50, hedge_ms=20),
    _model(("n1", "n2"), 2),
)
HEDGE_MODELS = (
    _model(("n1", "n2"), 2, hedge_ms=20),
    _model(("n3", "n1", "n2"), 1, hedge_ms=20, deadline_ms=50),
)
