"""Reruns a server's step, and records the calls between its store and its log.

The handouts declare the border between the two: the store calls `propose`, and the log calls
`apply`, `take_snapshot` and `restore_snapshot`. The step is rerun in a subclass of the server's
class, which overrides these four methods.
"""

from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass, field
from functools import partial
from typing import Any

from clusterlab.core.errors import NodeError
from clusterlab.core.node import Node, NodeId, Send, as_effects, run_in_place
from clusterlab.replay.steps import RecordedStep

PROPOSE = "propose"
APPLY = "apply"
TAKE = "take_snapshot"
RESTORE = "restore_snapshot"
INTERFACE = (PROPOSE, APPLY, TAKE, RESTORE)

type Sent = tuple[NodeId, Any]
"""A receiver and a message."""


@dataclass(kw_only=True)
class Call:
    """One call of a method in `INTERFACE`."""

    method: str
    argument: Any
    """The command or the snapshot, or None if the method has no argument."""
    before: Node
    after: Node | None = None
    """The server after the call, or None while the call is in progress."""
    sends: list[Sent] = field(default_factory=list)
    raises: bool = False


class CallRecorder:
    """Reruns steps, one at a time."""

    def __init__(self) -> None:
        self._subclasses: dict[type[Node], type[Node]] = {}
        self._calls: list[Call] = []

    def calls_in(self, step: RecordedStep) -> list[Call]:
        """Return the calls of a step, in the order in which they begin."""
        if step.input is None:
            return []
        self._calls = []
        server = _copy_as(self._recording_subclass(type(step.before)), step.before)
        with suppress(NodeError):  # the trace has the error, and the call says that it raises
            run_in_place(server, step.input, step.env())
        return self._calls

    def _recording_subclass(self, cls: type[Node]) -> type[Node]:
        if cls not in self._subclasses:
            methods = {name: self._override(cls, name) for name in INTERFACE if hasattr(cls, name)}
            namespace = {"__module__": cls.__module__, **methods}
            self._subclasses[cls] = type(cls.__name__, (cls,), namespace)
        return self._subclasses[cls]

    def _override(self, cls: type[Node], method: str) -> Callable[..., Any]:
        """Return a method that calls the one in `cls`, and records the call."""

        def record(server: Node, /, *arguments: Any, **keywords: Any) -> Any:
            inherited = partial(getattr(cls, method), server, *arguments, **keywords)
            if self._is_in_progress(method):  # a recursive call is part of the outer one
                return inherited()
            argument = next(iter([*arguments, *keywords.values()]), None)
            call = Call(method=method, argument=argument, before=_copy_as(cls, server))
            self._calls.append(call)
            earlier_sends = len(_sends_so_far(server))
            try:
                return inherited()
            except Exception:
                call.raises = True
                raise
            finally:
                call.after = _copy_as(cls, server)
                call.sends = _sends_so_far(server)[earlier_sends:]

        return record

    def _is_in_progress(self, method: str) -> bool:
        return any(call.method == method and call.after is None for call in self._calls)


def _copy_as(cls: type[Node], server: Node) -> Node:
    """Copy a server into a class that has the same fields."""
    copy = server.copy()
    object.__setattr__(copy, "__class__", cls)  # a node lets only its fields be assigned
    return copy


def _sends_so_far(server: Node) -> list[Sent]:
    """Return the messages that a server has sent in the step that it is taking."""
    effects = as_effects(server._outbox or [])
    return [(effect.dst, effect.msg) for effect in effects if isinstance(effect, Send)]
