"""The layers from which `Raft` was built up to release b263d25. Each is now a complete `Raft`."""

from typing import Any

from clusterlab.protocols.raft.server import Raft


class _Layer(type):
    """Lets a class list `Raft` and its former base classes in the order that used to be valid."""

    def __new__(
        cls, name: str, bases: tuple[type, ...], namespace: dict[str, Any], **options: Any
    ) -> Any:
        ordered: list[type] = []
        for base in bases:  # a class must come before its own base classes
            later = (at for at, other in enumerate(ordered) if other in base.__mro__)
            ordered.insert(next(later, len(ordered)), base)
        return super().__new__(cls, name, tuple(ordered), namespace, **options)

    def __subclasscheck__(cls, subclass: type) -> bool:
        return (
            issubclass(subclass, Raft)
            if cls.__module__ == __name__
            else super().__subclasscheck__(subclass)
        )

    def __instancecheck__(cls, instance: object) -> bool:
        return issubclass(type(instance), cls)


class State(Raft, metaclass=_Layer):
    """Formerly Raft's fields, and the methods that read and write its log."""


class StateMachine(State):
    """Formerly the layer that applied committed entries."""


class Replication(StateMachine):
    """Formerly the layer that replicated the log."""


class Elections(Replication):
    """Formerly the layer that elected a leader."""
