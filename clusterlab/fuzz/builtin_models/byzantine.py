"""The checks of the Byzantine generals and PBFT. Every run includes a Byzantine node."""

from collections.abc import Iterator
from contextlib import suppress
from dataclasses import replace
from functools import partial
from typing import Any

from clusterlab.check.global_state import NodeView, node_of
from clusterlab.check.invariants.byzantine import (
    COMMITTED_IS_PREPARED,
    GENERALS_SAFETY,
    LOYAL_GENERALS_DECIDE,
    NEW_VIEW_KEEPS_PREPARED,
    PBFT_SAFETY,
)
from clusterlab.check.invariants.clients import answered
from clusterlab.check.model.faults import Faults
from clusterlab.check.model.model import Model
from clusterlab.check.properties import PredicateResult, always_step
from clusterlab.core.errors import NodeError
from clusterlab.core.node import Deliver, Node, NodeId, Send, step
from clusterlab.core.spec import KeyValue, Put
from clusterlab.fuzz.builtin_models import Models, rule, target
from clusterlab.protocols.byzantine import PBFT, OralGeneral, PBFTClient, SignedGeneral, with_twins
from clusterlab.protocols.byzantine.attacks import LyingReplica, with_lying_general
from clusterlab.protocols.byzantine.messages import (
    Certificate,
    NewView,
    Prepare,
    PrePrepare,
    ViewChange,
)
from clusterlab.protocols.byzantine.signatures import Signed
from clusterlab.protocols.client import Request, mixed_workload

OPERATIONS = 8
"""The number of operations per client, which is enough for several checkpoints."""

ROUND_MS = 100
"""The length of the generals' rounds, which is also the bound on delay."""

REPLY_DEADLINE_MS = 30_000
"""A generous deadline, because each failed view doubles the timeout."""


def _generals(node: type[Any], size: int, traitor: NodeId) -> list[Node]:
    # Some lies arrive in each round, and some only after the last one.
    return with_lying_general(node.group(size, round_ms=ROUND_MS), traitor, delay_ms=(0, 250))


def _generals_models(node: type[Any], size: int) -> Models:
    properties = (*GENERALS_SAFETY, LOYAL_GENERALS_DECIDE)
    # A crashed general would be a second traitor.
    faults = Faults(links="reliable", failures="none", delay_max_ms=ROUND_MS)
    model = Model(list, properties=properties, faults=faults)
    return tuple(
        replace(model, nodes=partial(_generals, node, size, traitor))
        for traitor in ("commander", "ada")
    )


@target("oral-generals", OralGeneral, sizes=(4,))
def oral_generals_models(node: type[Any], size: int) -> Models:
    """Loyal generals agree despite one traitor. Assumes 4 or more generals, and synchrony."""
    return _generals_models(node, size)


@target("signed-generals", SignedGeneral, sizes=(3,))
def signed_generals_models(node: type[Any], size: int) -> Models:
    """Loyal generals agree despite one traitor. Assumes signatures and synchrony."""
    return _generals_models(node, size)


def _clients(client_class: type[Any], servers: tuple[NodeId, ...], seed: int) -> list[Node]:
    return [
        client_class(
            f"c{n}",
            servers=servers,
            workload=mixed_workload(f"c{n}", seed=2 * seed + n, keys=("x",)),
            every_ms=(0, 300),
            retry_ms=150,
            give_up_ms=2 * REPLY_DEADLINE_MS,
            operations=OPERATIONS,
        )
        for n in (1, 2)
    ]


def _replicas(node: type[Any], size: int) -> list[Any]:
    return list(node.group(size, view_timeout_ms=150, status_ms=100, checkpoint_every=4))


def _with_twins(node: type[Any], size: int, name: NodeId) -> list[Node]:
    return with_twins(_replicas(node, size), name, repartition_ms=(200, 1500))


def _with_false_replies(size: int) -> list[Node]:
    return [*_replicas(PBFT, size)[:-1], _replicas(LyingReplica, size)[-1]]


def _false_proposals(replica: Any) -> Iterator[tuple[str, NodeId, PrePrepare]]:
    """Yield messages that a backup must not prepare, each with its description and sender."""
    view, last, request = replica.view, max(replica.accepted), replica.executed[0]
    primary = replica.primary(view)
    backup = next(name for name in replica.peers if name != primary)
    forged = Signed("c1", Request(1_000, Put("x", "a lie")), forged=True)
    yield "a request that no client has signed", primary, PrePrepare(view, last + 1, forged)
    yield "a PrePrepare that isn't from the primary", backup, PrePrepare(view, last + 1, request)
    if replica.accepted[last].request != request:
        yield f"a second request as number {last}", primary, PrePrepare(view, last, request)


def _false_views(replica: Any, view: int) -> Iterator[tuple[str, NewView]]:
    """Yield messages that must not start a view, each with its description."""
    primary = replica.primary(view)
    others = [name for name in replica.peers if name != primary]
    certificates = tuple(replica.prepared[seq] for seq in sorted(replica.prepared))
    empty, honest = ViewChange(view), ViewChange(view, replica.checkpoint, certificates)
    claim = Signed(replica.primary(view - 1), PrePrepare(view - 1, 1, None))
    unproven = ViewChange(view, (), (Certificate(claim, ()),))

    def new_view(own: ViewChange, *votes: Signed) -> NewView:
        votes = (Signed(primary, own), *votes)
        return NewView(view, votes, replica.new_view_pre_prepares(view, votes))

    yield "that only its sender has asked for", new_view(empty)
    yield "with forged signatures", new_view(empty, *(Signed(n, empty, True) for n in others))
    yield "that cites an unproven request", new_view(unproven, *(Signed(n, empty) for n in others))
    if certificates:
        true = new_view(honest, *(Signed(name, honest) for name in others))
        yield "that leaves out a prepared request", NewView(view, true.view_changes, ())


@always_step("LiesAreRejected")
def LIES_ARE_REJECTED(before: NodeView, after: NodeView) -> PredicateResult:
    """A backup checks what a primary claims. Twins never forge, so this lies to a copy of it."""
    replica = node_of(after)
    if not isinstance(replica, PBFT) or not len(before.executed) < 3 <= len(after.executed):
        return True
    view = replica.view + 1
    primaries = replica.primary(replica.view), replica.primary(view)
    if not replica.accepted or replica.id in primaries or len(replica.members) < 4:
        return True
    with suppress(NodeError):
        for what, src, m in _false_proposals(replica):
            sent = (e.msg for e in step(replica, Deliver(src, m)).effects if isinstance(e, Send))
            if Prepare(m.view, m.seq, m.digest) in sent:
                return f"{replica.id} would prepare {what}, but any replica may be lying"
        for what, start in _false_views(replica, view):
            fooled: Any = step(replica, Deliver(primaries[1], start)).node
            if fooled.view == view and fooled.is_active:
                return f"{replica.id} would accept a NewView {what}, but a primary may be lying"
    return True


_RULES = (rule(PBFT, COMMITTED_IS_PREPARED, NEW_VIEW_KEEPS_PREPARED, LIES_ARE_REJECTED),)


def _pbft_model(nodes: Any, client: type[Any]) -> Model:
    return Model(
        nodes,
        clients=partial(_clients, client),
        properties=(*PBFT_SAFETY, answered(REPLY_DEADLINE_MS)),
        spec=KeyValue(),
        features=(("view change", "NewView"), ("state transfer", "StateTransfer")),
    )


@target("pbft", PBFT, sizes=(4,), rules=_RULES)
def pbft_models(node: type[Any], size: int) -> Models:
    """A linearizable store, although the first or the second primary is a pair of twins."""
    return tuple(
        _pbft_model(partial(_with_twins, node, size, name), PBFTClient) for name in ("n1", "n2")
    )


@target("pbft-client", PBFTClient, sizes=(4,), rules=_RULES)
def pbft_client_model(node: type[Any], size: int) -> Model:
    """A PBFT client accepts only true results, although one replica sends false ones."""
    return _pbft_model(partial(_with_false_replies, size), node)
