"""The small models in which lab 09 tests its exercises: a disk, and a witness."""

from collections.abc import Iterator, Mapping, Sequence
from functools import partial
from itertools import product
from typing import Any

from clusterlab.core.effects import Deliver, Event, Start
from clusterlab.core.message import NodeId
from clusterlab.core.spec import Buy
from clusterlab.exercises.small_models import SmallModel
from clusterlab.protocols.primary_backup import Claim, Vouch
from clusterlab.protocols.records import Record
from clusterlab.protocols.shared_storage import ReadAll, WriteBlock


def _disk_events(
    holders: Mapping[int, NodeId], blocks: int, disk: Any, _: Sequence[Event]
) -> Iterator[Event]:
    """Yield the requests of the servers that hold these tokens. Each mounts before it writes."""
    for token, holder in holders.items():
        yield Deliver(holder, ReadAll(token))
        for block in range(blocks if token <= disk.newest else 0):
            record = Record(token, "Ada", block, Buy(block, "Ada")) if block else Record(token)
            yield Deliver(holder, WriteBlock(block, record, token))
    yield Start()


DISK_MODELS = tuple(
    SmallModel(lambda disk: disk("disk"), partial(_disk_events, holders, blocks))
    for holders, blocks in (
        ({1: "n1", 2: "n2", 3: "n1"}, 2),
        ({2: "n2", 9: "n2", 10: "n1"}, 2),
        ({1: "n2", 2: "n1"}, 3),
    )
)

EPOCH_MAX = 3


def _witness_events(witness: Any, _: Sequence[Event]) -> Iterator[Event]:
    """Yield claims of every epoch with every short log, and the current primary's reports."""
    if witness.epoch > EPOCH_MAX:
        return
    for epoch in range(max(1, witness.epoch - 1), witness.epoch + 3):
        lasts = range(1, min(epoch, witness.epoch + 1))
        for src, log in product(("n1", "n2"), ((0, 0), *product(lasts, (1, 2, 3)))):
            yield Deliver(src, Claim(epoch, *log))
    if witness.epoch:
        yield from (Deliver(witness.granted_to, Vouch(witness.epoch, n)) for n in (1, 2))
    yield Start()


WITNESS_MODELS = (SmallModel(lambda witness: witness("w"), _witness_events),)
