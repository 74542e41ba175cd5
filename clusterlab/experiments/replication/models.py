"""Bounded models in which followers serve reads."""

from functools import partial
from typing import Any

from clusterlab.check.invariants.clients import ALL_ANSWERED, LINEARIZABLE, linearizable
from clusterlab.core.node import Node
from clusterlab.core.spec import Get, KeyValue, Put
from clusterlab.experiments.failover.models import MANAGER_RESTS
from clusterlab.experiments.small_world import SmallWorld
from clusterlab.experiments.split_brain.models import CLIENT_RESTS
from clusterlab.protocols.replication import ReadReplicas, ReadsAnywhere, WithToken

BOUNDS: dict[str, Any] = {
    "properties": (linearizable(KeyValue()), ALL_ANSWERED),
    "network": "multiset",
    "timers": {
        **MANAGER_RESTS,
        **CLIENT_RESTS,
        "LeaderSilent": 0,
        "TryAgain": 1,
        "NextOperation": 2,
    },
}


def pair_and_reader(server: type[ReadReplicas], client: type[ReadsAnywhere]) -> list[Node]:
    reader = client("c1", servers=("n2", "n1"), workload=(Put("x", 1), Get("x")))
    return [*server.group(2), reader]


def write_then_read(client: type[ReadsAnywhere], *, breaks: bool = False) -> SmallWorld:
    return SmallWorld(
        "A primary, a follower that can lag, and a client that writes and then reads",
        client,
        partial(pair_and_reader, ReadReplicas),
        BOUNDS,
        breaks=LINEARIZABLE if breaks else None,
    )


def read_from_copies(server: type[ReadReplicas]) -> SmallWorld:
    return SmallWorld(
        "A primary, a follower that can lag, and a client with a session token",
        server,
        partial(pair_and_reader, client=WithToken),
        BOUNDS,
    )
