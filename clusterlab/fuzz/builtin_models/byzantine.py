"""Fuzz targets for the Byzantine generals and PBFT. Every run includes a Byzantine node."""

from dataclasses import replace
from functools import partial
from typing import Any

from clusterlab.check.invariants.byzantine import (
    GENERALS_SAFETY,
    LOYAL_GENERALS_DECIDE,
    PBFT_SAFETY,
)
from clusterlab.check.invariants.clients import answered
from clusterlab.check.model.faults import Faults
from clusterlab.check.model.model import Model
from clusterlab.core.faults import Fault
from clusterlab.core.node import Node, NodeId
from clusterlab.core.spec import KeyValue
from clusterlab.fuzz.builtin_models import Models, target
from clusterlab.protocols.byzantine import PBFT, OralGeneral, PBFTClient, SignedGeneral, with_twins
from clusterlab.protocols.byzantine.attacks import LyingReplica, with_lying_general
from clusterlab.protocols.client import mixed_workload

OPERATIONS = 8
"""The number of operations per client, which is enough for several checkpoints."""
REPLY_DEADLINE_MS = 30_000
"""A generous deadline, because each failed view doubles the timeout."""


def _generals(node: type[Any], size: int, traitor: NodeId) -> list[Node]:
    # Some lies arrive in each round, and some only after the last one.
    return with_lying_general(node.group(size, round_ms=100), traitor, delay_ms=(0, 250))


def _generals_models(node: type[Any], size: int) -> Models:
    properties = (*GENERALS_SAFETY, LOYAL_GENERALS_DECIDE)
    model = Model(list, properties=properties, faults=Faults(fault_phase_ms=0, without=(Fault,)))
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


def _pbft_model(nodes: Any, client: type[Any]) -> Model:
    return Model(
        nodes,
        clients=partial(_clients, client),
        properties=(*PBFT_SAFETY, answered(REPLY_DEADLINE_MS)),
        spec=KeyValue(),
        features=(("view change", "NewView"), ("state transfer", "StateTransfer")),
    )


@target("pbft", PBFT, sizes=(4,))
def pbft_models(node: type[Any], size: int) -> Models:
    """A linearizable store, although the first or the second primary is a pair of twins."""
    return tuple(
        _pbft_model(partial(_with_twins, node, size, name), PBFTClient) for name in ("n1", "n2")
    )


@target("pbft-client", PBFTClient, sizes=(4,))
def pbft_client_model(node: type[Any], size: int) -> Model:
    """A PBFT client accepts only true results, although one replica sends false ones."""
    return _pbft_model(partial(_with_false_replies, size), node)
