"""The small models in which lab 05 tests its exercises: a manager, and a backup."""

from collections.abc import Hashable, Iterator, Mapping, Sequence
from functools import partial
from itertools import combinations_with_replacement
from typing import Any

from clusterlab.core.effects import Deliver, Event, Fire, Start
from clusterlab.core.spec import Buy
from clusterlab.exercises.small_models import SmallModel, received
from clusterlab.protocols.client import Request
from clusterlab.protocols.log_shipping import Replicate, ReplicateAck
from clusterlab.protocols.records import PRIMARY, Record
from clusterlab.protocols.replicated_log import Close, Lead, LeaderSilent, Led, LogEnd

# --- a manager -----------------------------------------------------------------------------------


def _manager_events(
    ends: Mapping[int, Sequence[tuple[int, int]]], manager: Any, history: Sequence[Event]
) -> Iterator[Event]:
    """Yield the events of failovers. For each new epoch, `ends` lists where a log may end."""
    epoch = manager.epoch
    if manager.leader is None:
        # A server's log doesn't change while it waits for a new primary.
        sent = {src: m for src, m in received(history, LogEnd) if m.epoch == epoch}
        for src in manager.complete:
            replies = [sent[src]] if src in sent else [LogEnd(epoch, *end) for end in ends[epoch]]
            yield from (Deliver(src, reply) for reply in replies)
        yield Start()
    elif epoch + 1 in ends:
        yield Fire(LeaderSilent())
        standbys = tuple(node for node in manager.members if node != manager.leader)
        yield Deliver(manager.leader, Led(epoch, standbys))


def _manager_key(manager: Any) -> Hashable:
    if manager.leader is not None:
        return manager.epoch, manager.leader, frozenset(manager.complete)
    return manager.epoch, manager.last, frozenset(manager.complete), tuple(manager.ends.items())


def _manager_model(size: int, ends: Mapping[int, Sequence[tuple[int, int]]]) -> SmallModel:
    members = tuple(f"n{number}" for number in range(1, size + 1))
    return SmallModel(
        lambda manager: manager("m", members=members), partial(_manager_events, ends), _manager_key
    )


MANAGER_MODELS = (
    _manager_model(3, {2: ((0, 0), (1, 1), (1, 2)), 3: ((1, 3), (2, 2), (2, 3))}),
    _manager_model(4, {2: ((1, 1), (1, 2))}),
)


# --- a backup ------------------------------------------------------------------------------------


def _order(epoch: int, serial: int) -> Buy:
    return Buy(serial, ("Ada", "Bob", "Cy", "Dee", "Eve")[serial + epoch - 2])


def _records(epochs: Sequence[int]) -> tuple[Record, ...]:
    """Return a log with records from these epochs. Each epoch starts with a no-op."""
    return tuple(
        Record(epoch, "office", k, _order(epoch, k)) if epoch in epochs[:k] else Record(epoch)
        for k, epoch in enumerate(epochs)
    )


def _backup_model(logs: Mapping[int, Sequence[int]]) -> SmallModel:
    """Return a model in which any segment of each epoch's log can arrive at any time.

    If epoch 1 isn't listed, the server itself is the primary of that epoch.
    """
    segments = {
        epoch: [
            Deliver("n1" if epoch % 2 else "n3", Replicate(epoch, at, _records(log)[at:end]))
            for at, end in combinations_with_replacement(range(len(log) + 1), 2)
            if epoch in log[:end]  # a primary writes its no-op before it sends anything
        ]
        for epoch, log in logs.items()
    }

    def events(backup: Any, _: Sequence[Event]) -> Iterator[Event]:
        if 1 not in logs and not backup.log:
            yield from (Deliver("m", Close(1)), Deliver("m", Lead(1, backup.id)))
            return
        if backup.role == PRIMARY and len(backup.log) < 3:
            serial = len(backup.log)
            yield Deliver("office", Request(serial, _order(1, serial)))
            yield Deliver("n3", ReplicateAck(1, 1))
        yield from (event for epoch in logs if epoch >= backup.epoch for event in segments[epoch])
        if backup.epoch + 1 in logs:
            yield Deliver("m", Close(backup.epoch + 1))
        yield Start()

    return SmallModel(lambda server: server.group(3)[1], events)


BACKUP_MODELS = (
    _backup_model({1: (1, 1, 1, 1), 2: (1, 2, 2), 3: (1, 1, 3, 3)}),
    _backup_model({1: (1, 1), 2: (2, 2, 2), 3: (2, 2, 2, 3)}),
    _backup_model({2: (1, 2, 2)}),
)
