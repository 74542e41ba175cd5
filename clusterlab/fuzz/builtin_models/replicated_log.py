"""The checks of a log that a controller's appointed leader replicates to a majority."""

from collections.abc import Sequence
from contextlib import suppress
from functools import partial
from itertools import product
from typing import Any

from clusterlab.check.global_state import NodeView, node_of
from clusterlab.check.invariants import evidence
from clusterlab.check.model.model import Model
from clusterlab.check.properties import PredicateResult, always_step
from clusterlab.core.errors import NodeError
from clusterlab.core.node import Deliver, Message, NodeId, step
from clusterlab.fuzz.builtin_models import rule, target
from clusterlab.fuzz.builtin_models.primary_backup import acknowledgment_rule, key_value_model
from clusterlab.fuzz.builtin_models.variations import on_bad_networks
from clusterlab.protocols.replicated_log import Controller, Fetch, LogEnd, Replica


@always_step("NewestLogLeads")
def NEWEST_LOG_LEADS(before: NodeView, after: NodeView) -> PredicateResult:
    """A controller compares logs by their last epoch, and only then by their length."""
    if not isinstance(node_of(after), Controller) or not before.epoch < after.epoch == 3:
        return True
    for (last, length), behind in product(((1, 5), (2, 2)), after.members[:2]):
        controller = node_of(after)
        with suppress(NodeError):
            for name in after.members:
                end = LogEnd(3, last, length) if name == behind else LogEnd(3, 2, 3)
                controller = step(controller, Deliver(name, end)).node
            if controller.leader == behind and len(after.members) > 2:
                return (
                    f"{after.id} would appoint {behind} with {length} records that end in epoch "
                    f"{last}, although the others have 3 that end in epoch 2. The leader's log "
                    "must be the most up-to-date in a majority, or committed records are lost"
                )
    return True


def _late_fetch(leader: NodeView) -> tuple[Message, Sequence[NodeId]]:
    return Fetch(leader.epoch - 1, len(leader.log)), leader.members


_RULES = (
    acknowledgment_rule(_late_fetch),
    rule(Replica, evidence.FETCHED_IS_STORED, evidence.COMMITS_OWN_EPOCH, NEWEST_LOG_LEADS),
)


@target(
    "replicated-log",
    Replica,
    sizes=(3, 5),
    variants=on_bad_networks,
    rules=_RULES,
    roles=(Controller,),
)
def replicated_log_model(node: type[Any], size: int) -> Model:
    """A log replicated to a majority is linearizable and loses no writes."""
    return key_value_model(partial(node.group, size))
