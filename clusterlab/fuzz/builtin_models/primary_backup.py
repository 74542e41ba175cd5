"""The checks of a primary and its backup, and what the other protocols with a primary share."""

from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import partial
from typing import Any, TypeAlias

from clusterlab.check.global_state import GlobalState, NodeView, node_of, read_field
from clusterlab.check.invariants import evidence
from clusterlab.check.invariants import primary_backup as invariants
from clusterlab.check.model.faults import Faults
from clusterlab.check.model.model import Clients, Model, NodeFactory
from clusterlab.check.properties import PredicateResult, Property, always, always_step, sometimes
from clusterlab.core.errors import NodeError
from clusterlab.core.faults import Pause
from clusterlab.core.node import Deliver, Message, Node, NodeId, step
from clusterlab.core.spec import Get, KeyValue, Spec
from clusterlab.fuzz.builtin_models import Models, Rule, rule, rule_for, target
from clusterlab.fuzz.builtin_models.leaders import LEADER
from clusterlab.fuzz.builtin_models.staging import replies
from clusterlab.fuzz.builtin_models.variations import on_bad_networks
from clusterlab.fuzz.builtin_models.workloads import ANSWERED, store_clients, two_clients
from clusterlab.protocols.asynchronous import AsynchronousPair
from clusterlab.protocols.client import RoundRobinClient
from clusterlab.protocols.log_shipping import ReplicateAck
from clusterlab.protocols.primary_backup import Claim, Granted, PrimaryBackup, Witness, Witnessed
from clusterlab.protocols.records import LogServer

FAILOVER_HAPPENS = sometimes(
    "another one takes over",
    lambda state: len({node for _, node in state.ghost}) > 1,
    ghost=invariants.PROMOTIONS,
    reads=(),
)

LOG_PROPERTIES = (invariants.ONE_WRITER_PER_EPOCH, invariants.ACKED_IS_KEPT, FAILOVER_HAPPENS)
"""The properties of replicated logs.

Epochs don't have to increase, because a delayed grant can create a leader for an old epoch. As in
Raft, that leader can't acknowledge anything and soon steps down.
"""


def key_value_model(
    nodes: NodeFactory,
    *,
    clients: Clients = store_clients,
    properties: Sequence[Property] = (*LOG_PROPERTIES, ANSWERED),
    spec: Spec | None = KeyValue(),  # noqa: B008 - stateless
    faults: Faults = Faults(),  # noqa: B008 - immutable
) -> Model:
    """Create a model whose defaults suit a linearizable key-value store."""
    return Model(nodes, clients=clients, properties=properties, spec=spec, faults=faults)


def replacing(nodes: NodeFactory, role: type[Node], replacement: type[Node]) -> list[Node]:
    """Create a cluster with another class for its witness, its disk or its lock service."""
    return [replacement(node.id) if isinstance(node, role) else node for node in nodes()]


def has_one_primary(field: str, state: GlobalState) -> PredicateResult:
    """Check that at most one running server with a certain field is primary."""
    serving = [
        node.id for node in state.having("role", field) if node.role == invariants.PRIMARY_ROLE
    ]
    serving = [name for name in serving if name in state.up]
    return len(serving) <= 1 or f"{' and '.join(serving)} are primary at the same time"


ONE_PRIMARY_IN_PAIR = always(
    "OneOfTwoServes", partial(has_one_primary, "partner"), reads=("role", "partner")
)

# --- rules ---------------------------------------------------------------------------------------


def _track_writes(ghost: Any, node: NodeId, name: str, data: Any) -> Any:
    is_read = name == "invoke" and isinstance(data, Get)
    return ghost if is_read else invariants.ACKNOWLEDGED.fold(ghost, node, name, data)


ACKNOWLEDGED_WRITES = replace(invariants.ACKNOWLEDGED, fold=_track_writes)
"""A subclass may keep its reads out of the log. Linearizability still judges their results."""


LateAck: TypeAlias = Callable[[NodeView], tuple[Message, Sequence[NodeId | None]]]
"""Returns an acknowledgment of a primary's whole log from the previous epoch, and its senders."""


def _old_acks_do_not_count(late_ack: LateAck, before: NodeView, after: NodeView) -> PredicateResult:
    """A primary counts only acknowledgments from its epoch. Older ones are about another log."""
    primary = node_of(after)
    if not isinstance(primary, LogServer) or after.role != LEADER or after.epoch < 2:
        return True
    old, length = after.epoch - 1, len(after.log)
    if length == len(before.log) or length % 4 or after.committed == length:
        return True  # every fourth record is enough
    ack, senders = late_ack(after)
    with suppress(NodeError):
        for name in senders:
            if name is not None and name != after.id:
                primary = step(primary, Deliver(name, ack)).node
        if primary.committed == length:
            return (
                f"{after.id}, the primary of epoch {after.epoch}, would commit record {length} on "
                f"late acknowledgments from epoch {old}, which can't be about that record"
            )
    return True


def acknowledgment_rule(late_ack: LateAck) -> Rule:
    """Return the rule for a linearizable log that must keep what it has acknowledged."""

    @rule_for(Node)
    def choose(_: Node, model: Model) -> Iterator[Property]:
        if invariants.ACKED_IS_KEPT in model.properties and model.spec:
            yield replace(invariants.ACKED_IS_KEPT, ghost=ACKNOWLEDGED_WRITES)
            yield always_step("OldAcksDoNotCount", partial(_old_acks_do_not_count, late_ack))

    return choose


def late_replicate_ack(primary: NodeView) -> tuple[Message, Sequence[NodeId]]:
    """The `LateAck` of a server that ships its log."""
    senders = read_field(primary, "members", None) or [primary.partner]
    return ReplicateAck(primary.epoch - 1, len(primary.log)), senders


@always("SuccessorHasAllWrites", reads=("epoch", "log", "committed", "last", "length"))
def SUCCESSOR_HAS_ALL_WRITES(state: GlobalState) -> PredicateResult:
    """The witness would promote only a server that has every acknowledged write."""
    for server in state.having("witness", "log"):
        partner, log = state[server.partner], server.log
        committed = partner.log[: partner.committed]
        if log[: len(committed)] == committed or all(r in log for r in committed if r.client):
            continue
        claim = Claim(state[server.witness].epoch + 1, log[-1].epoch if log else 0, len(log))
        if Granted(claim.epoch) in replies(state, server.witness, server.id, claim):
            return (
                f"the witness would let {server.id} take over, although {server.id} lacks a record "
                f"that {partner.id} has acknowledged"
            )
    return True


_RULES = (
    acknowledgment_rule(late_replicate_ack),
    rule(Witnessed, evidence.CONFIRMED_IS_STORED, SUCCESSOR_HAS_ALL_WRITES),
)

# --- targets -------------------------------------------------------------------------------------


@target(
    "primary-backup",
    Witnessed,
    sizes=(),
    variants=on_bad_networks,
    rules=_RULES,
    accepts=(Witness,),
)
def witness_models(node: type[Any], _: None) -> Models:
    """A primary, a backup and a witness lose no acknowledged writes."""
    if issubclass(node, Witness):
        nodes = partial(replacing, Witnessed.with_witness, Witness, node)
    else:
        nodes = node.with_witness
    return key_value_model(nodes), key_value_model(
        nodes, clients=partial(two_clients, RoundRobinClient)
    )


@target("pair", PrimaryBackup, PrimaryBackup, AsynchronousPair, sizes=())
def pair_models(node: type[Any], _: None) -> Models:
    """At most one primary. Assumes no pauses and no lost or late messages."""
    properties = (invariants.ONE_WRITER_PER_EPOCH, ANSWERED)
    delays = Faults(links="reliable", failures="none", clock_ratio=1.0, without=(Pause,))
    crashes = Faults(links="fifo", crashable=1, delay_max_ms=15)
    may_lose_writes = issubclass(node, AsynchronousPair)
    return (
        # Late messages can cause split brain, so check only that the pair recovers.
        key_value_model(node.pair, properties=(ANSWERED,), spec=None, faults=delays),
        key_value_model(
            node.pair,
            properties=(ONE_PRIMARY_IN_PAIR, *properties),
            spec=None if may_lose_writes else KeyValue(),
            faults=crashes,
        ),
    )
