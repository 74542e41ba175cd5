"""Replay traces that were recorded before a protocol changed its saved fields or role names."""

from functools import cache
from typing import Any

from clusterlab.core.node import Node, volatile
from clusterlab.core.trace import Trace

OLD_ROLES = {"primary": "leader", "standby": "backup", "detected a failure": "knows of a death"}


def as_recorded(node: Node, trace: Trace) -> Node:
    """Return `node`, or an equivalent node that behaves like the version that recorded `trace`."""
    # Compare names, so that replaying one protocol doesn't import the others.
    bases = {
        base.__name__ for base in type(node).__mro__ if base.__module__.startswith("clusterlab.")
    }
    cls: Any = type(node)
    if not bases & {"PrimaryBackup", "Store", "Swim", "Users"}:
        return node
    events = [event for event in trace if event.node == node.id]
    saved = {name for event in events if event.kind == "save" for name in event.data["values"]}
    if "PrimaryBackup" in bases and "was_up" not in saved:
        cls = _without_saving(cls, "was_up", False)
    if bases & {"Swim", "Users"} and "reserved" not in saved:
        cls = _without_saving(cls, "reserved", 0)
    telltale = "backup" if "Store" in bases else "knows of a death"
    if bases & {"Store", "Swim"} and any(event.data.get("role") == telltale for event in events):
        cls = _with_old_roles(cls)
    return node if cls is type(node) else cls(**node.configuration())


@cache
def _without_saving(cls: type[Node], name: str, initial: object) -> type[Node]:
    """Make a field volatile, because older nodes forgot it in a restart."""
    members = {"__annotations__": {name: type(initial)}, name: volatile(initial)}
    return type(cls.__name__, (cls,), members)


@cache
def _with_old_roles(cls: type[Node]) -> type[Node]:
    """Replicated stores and SWIM members used to report their roles under other names."""

    def status(self: Node) -> dict[str, Any]:
        shown = dict(cls.status(self))
        return {**shown, "role": OLD_ROLES.get(shown["role"], shown["role"])}

    return type(cls.__name__, (cls,), {"status": status})
