"""Maelstrom's workloads."""

from random import Random

from clusterlab.maelstrom.options import Options
from clusterlab.maelstrom.workloads.base import Workload
from clusterlab.maelstrom.workloads.counters import Counter
from clusterlab.maelstrom.workloads.kafka import Kafka
from clusterlab.maelstrom.workloads.lin_kv import LinKv
from clusterlab.maelstrom.workloads.sets import Broadcast, GrowOnlySet
from clusterlab.maelstrom.workloads.stateless import Echo, UniqueIds
from clusterlab.maelstrom.workloads.transactions import Transactions

_CLASSES: dict[str, type[Workload]] = {
    "echo": Echo,
    "unique-ids": UniqueIds,
    "broadcast": Broadcast,
    "g-set": GrowOnlySet,
    "g-counter": Counter,
    "pn-counter": Counter,
    "lin-kv": LinKv,
    "kafka": Kafka,
    "txn-list-append": Transactions,
    "txn-rw-register": Transactions,
}


def create_workload(options: Options, random: Random) -> Workload:
    """Create the workload that the options name."""
    return _CLASSES[options.workload](options, random)
