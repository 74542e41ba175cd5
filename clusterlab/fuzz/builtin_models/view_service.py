"""The checks of a primary and a backup that a view service appoints."""

from functools import partial
from typing import Any

from clusterlab.check.global_state import NodeView
from clusterlab.check.model.faults import Faults
from clusterlab.core.node import Message, NodeId
from clusterlab.fuzz.builtin_models import Models, target
from clusterlab.fuzz.builtin_models.primary_backup import (
    LOG_PROPERTIES,
    acknowledgment_rule,
    key_value_model,
)
from clusterlab.protocols.view_service import Forwarded, ViewServer, ViewService


def _late_forwarded(primary: NodeView) -> tuple[Message, list[NodeId | None]]:
    ack = Forwarded(primary.epoch - 1, len(primary.log), primary.backup_life)
    return ack, [primary.view.backup]


@target(
    "view-service", ViewServer, rules=(acknowledgment_rule(_late_forwarded),), roles=(ViewService,)
)
def view_service_models(node: type[Any], size: int) -> Models:
    """No acknowledged write is lost. Stops if both servers crash. Assumes equal clock rates."""
    group = partial(node.group, size)
    return (  # without disks, the service tolerates crashes or message loss, but not both
        key_value_model(
            group,
            properties=LOG_PROPERTIES,
            faults=Faults(clock_ratio=1.0),
        ),
        key_value_model(group, faults=Faults(failures="none")),
    )
