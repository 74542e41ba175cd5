"""Translates a view's commands into faults, and supports undoing those faults."""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, fields
from functools import partial
from typing import Any

from clusterlab._runtime.locks import RLock
from clusterlab.core.cluster import BaseCluster
from clusterlab.core.faults import (
    FAULT_CLASSES,
    ActiveFaults,
    Fault,
    Heal,
    HoldMessage,
    Link,
    LinkFault,
)

Command = Mapping[str, Any]


def _fault(fault_class: type[Fault], command: Command) -> tuple[Fault, ...]:
    """Build a fault from the matching fields of a command."""
    arguments = {
        item.name: command[item.name] for item in fields(fault_class) if item.name in command
    }
    return (fault_class(**{name: _frozen(value) for name, value in arguments.items()}),)


def _frozen(value: Any) -> Any:
    """Convert JSON lists to tuples, which faults require."""
    return tuple(map(_frozen, value)) if isinstance(value, list) else value


def _links(command: Command) -> tuple[Fault, ...]:
    """Build the faults for a link, in one or both directions."""
    reverse = {**command, "src": command["dst"], "dst": command["src"]}
    forward = _fault(Link, command)
    return (*forward, *_fault(Link, reverse)) if command.get("both") else forward


COMMANDS: dict[str, Callable[[Command], tuple[Fault, ...]]] = {
    **{
        kind.removesuffix("_message"): partial(_fault, fault_class)
        for kind, fault_class in FAULT_CLASSES.items()
    },
    "link": _links,
}
"""The faults for each command. Most commands have the same name and fields as their fault."""


def _is_redundant(fault: Fault, active: ActiveFaults) -> bool:
    """Whether the network is already as a fault would leave it. An engine records it anyway."""
    if isinstance(fault, Heal):
        return not any(isinstance(each, LinkFault | HoldMessage) for each in active)
    return isinstance(fault, LinkFault) and active.replaced_by(fault) == fault


@dataclass
class _Action:
    """The faults of one command. `reverse` is filled in as they take effect."""

    faults: tuple[Fault, ...]
    reverse: tuple[Fault, ...] = ()
    is_over: bool = False


class UndoStack:
    """Applies faults to a cluster and remembers how to undo each one.

    Actions may overlap, because a restart is slow. They are undone in the reverse of the order in
    which they were planned.
    """

    def __init__(self, cluster: BaseCluster) -> None:
        self._cluster = cluster
        self._lock = RLock()
        self._actions: list[_Action] = []
        self._seen = 0
        self._active = ActiveFaults()

    def plan(self, faults: tuple[Fault, ...]) -> Callable[[], bool]:
        """Add an action to the history, and return a function that applies its faults.

        The function returns whether the faults changed anything.
        """
        action = _Action(faults)
        with self._lock:
            self._actions.append(action)

        def apply() -> bool:
            changed = False
            try:
                for fault in faults:
                    with self._lock:
                        self._read_new_faults()
                        if _is_redundant(fault, self._active):
                            continue
                        undone = fault.undo(self._active)
                    if self._cluster.apply(fault):
                        changed, action.reverse = True, (*undone, *action.reverse)
            finally:
                action.is_over = True
            return changed

        return apply

    def plan_undo(self) -> tuple[Fault | None, Callable[[], str]]:
        """Take the last action from the history.

        Returns:
            The action's first fault, and a function that undoes the action and returns a message
            for the status line. Call the function only after the action has finished.
        """
        with self._lock:
            self._actions = [
                action for action in self._actions if action.reverse or not action.is_over
            ]
            if not self._actions:
                return None, lambda: "there is nothing to undo"
            action = self._actions.pop()
        fault = action.faults[0]

        def undo() -> str:
            changed = [self._cluster.apply(item) for item in action.reverse]
            description = " ".join(
                filter(None, (fault.kind.replace("_", " "), fault.affected_node))
            )
            return (
                f"{description} was undone"
                if any(changed)
                else f"{description} had already been undone"
            )

        return fault, undo

    def _read_new_faults(self) -> None:
        new = self._cluster.trace.events[self._seen :]
        for event in new:
            if (fault := event.fault) is not None:
                self._active.add(fault)
        self._active.servers = self._cluster.servers
        self._seen += len(new)
