"""Finds a cluster's leader from the roles that its servers report in `status()`."""

import warnings
from collections.abc import Callable, Iterable, Mapping
from enum import Enum
from typing import Any

from clusterlab.core.errors import PACKAGE_FILES
from clusterlab.core.faults import Health
from clusterlab.core.node import NodeId

LEADER_ROLES = ("leader", "primary")
"""The values of `role` in a node's status that identify the node as a leader."""


def leader_among(
    servers: Iterable[NodeId],
    status: Callable[[NodeId], Mapping[str, Any]],
    health: Callable[[NodeId], Health],
) -> NodeId | None:
    """Return the running server that claims to lead the highest epoch, if there is one."""
    # This can run after every event, so check the health of only the nodes that claim to lead.
    statuses = {node: status(node) for node in servers}
    claiming = [node for node, own in statuses.items() if own.get("role") in LEADER_ROLES]
    if not claiming:
        _warn_about_enum_leaders(statuses.values())
        return None

    def rank(node: NodeId) -> tuple[Any, Any]:
        """Two leaders of Paxos can have the same round, and then the whole ballot decides."""
        return statuses[node].get("epoch") or 0, statuses[node].get("ballot") or ()

    return max((node for node in claiming if health(node) == "up"), key=rank, default=None)


def _warn_about_enum_leaders(statuses: Iterable[Mapping[str, Any]]) -> None:
    """Warn about a role such as `Role.LEADER`, which doesn't equal the string "leader"."""
    for status in statuses:
        role = status.get("role")
        if role in LEADER_ROLES or not isinstance(role, Enum):
            continue
        if str(role.name).lower() in LEADER_ROLES or role.value in LEADER_ROLES:
            warnings.warn(
                f"A node has the role {role!r}, but only the strings 'leader' and 'primary' count "
                "as a leader. Report the role as one of these strings.",
                skip_file_prefixes=PACKAGE_FILES,
            )
