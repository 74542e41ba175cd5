"""The checks of the replication modes, from asynchronous to chain replication."""

from collections.abc import Iterator
from dataclasses import replace
from functools import partial
from typing import Any

from clusterlab.check.invariants import evidence, reads
from clusterlab.check.invariants import primary_backup as invariants
from clusterlab.check.model.model import Model
from clusterlab.check.properties import Property
from clusterlab.core.spec import KeyValue
from clusterlab.fuzz.builtin_models import FuzzTarget, keeps_disks, rule_for, target
from clusterlab.fuzz.builtin_models.primary_backup import (
    acknowledgment_rule,
    key_value_model,
    late_replicate_ack,
)
from clusterlab.fuzz.builtin_models.variations import SLUGGISH, UNRULY, names_of, with_options
from clusterlab.fuzz.builtin_models.workloads import ANSWERED, store_clients, two_clients
from clusterlab.protocols.failover import FailoverManager, SwitchOver
from clusterlab.protocols.failover.cold_cache import Busy
from clusterlab.protocols.raft import Raft
from clusterlab.protocols.replication import Asynchronous, SemiSynchronous, Synchronous
from clusterlab.protocols.replication.chain import Chain
from clusterlab.protocols.replication.reads import ReadReplicas, WithToken
from clusterlab.protocols.replication.store import Store


@rule_for(Store)
def _read_rule(_: Store, model: Model) -> Iterator[Property]:
    if model.spec:
        yield reads.PRIMARY_CONFIRMS_READS


@rule_for(Store)
def _confirmation_rule(_: Store, model: Model) -> Iterator[Property]:
    if keeps_disks(model) and not any(isinstance(node, Raft) for node in model.servers()):
        yield evidence.CONFIRMED_IS_STORED


STORE_RULES = (_read_rule, acknowledgment_rule(late_replicate_ack), _confirmation_rule)


def _variants(target: FuzzTarget, node: type[Any], size: int | None) -> Iterator[Model]:
    for model in target.models(node, size):
        requests = [("m", SwitchOver(name)) for name in 3 * names_of(model, Store)]
        yield replace(model, invoke=tuple(requests), invoke_again=True, network=UNRULY)
    three = target.models(node, size or 3)[0]
    slow = with_options(three, Store, lag_ms=30, warm_up_ms=40)
    yield with_options(slow, FailoverManager, timeout_ms=150, hold_down_ms=200, failback=True)
    yield replace(three, network=SLUGGISH)


@target(
    "replication",
    *(Store, SemiSynchronous, Synchronous, Chain, Asynchronous, ReadReplicas, Busy),
    sizes=(2, 3, 5),
    variants=_variants,
    rules=STORE_RULES,
    accepts=(FailoverManager,),
)
def replication_model(node: type[Any], size: int) -> Model:
    """Failover loses no acknowledged writes, unless replication is asynchronous.

    The manager can crash too. The manager always restarts, because it is needed to promote a
    standby.
    """
    if issubclass(node, FailoverManager):
        nodes = partial(SemiSynchronous.group, size, manager_class=node)
    else:
        nodes = partial(node.group, size)
    may_lose_writes = issubclass(node, Asynchronous)
    clients = partial(two_clients, WithToken) if issubclass(node, ReadReplicas) else store_clients
    properties = (
        invariants.ONE_WRITER_PER_EPOCH,
        *(() if may_lose_writes else (invariants.ACKED_IS_KEPT,)),
    )
    return key_value_model(
        nodes,
        clients=clients,
        properties=(*properties, ANSWERED),
        spec=None if may_lose_writes else KeyValue(),
    )
