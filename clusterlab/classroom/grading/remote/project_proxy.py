"""Node classes whose handlers call a project's code in the sandbox.

The checker keeps every node's fields, disk, timers and messages, so crashes and budgets don't
depend on the student's process. It also decides which operations a client starts. A reply can only
change the node's own fields, send messages, set timers, apply commands and finish an operation.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from functools import partial
from typing import Any, ClassVar, NoReturn

from clusterlab.classroom.grading.remote import nodes, project_host
from clusterlab.classroom.grading.remote.nodes import (
    MALFORMED,
    ProposeCall,
    define_proxy,
    list_effects,
    perform_effect,
    supply_input,
)
from clusterlab.classroom.grading.remote.project_host import CLIENT_FIELDS
from clusterlab.classroom.grading.remote.project_imports import imported_names
from clusterlab.classroom.grading.remote.spot_check import Incarnation, SpotCheck
from clusterlab.core import delays, history, spec
from clusterlab.core.effects import CancelTimer, Send, SetTimer
from clusterlab.core.errors import NodeError
from clusterlab.core.history import Invoke, Invoked, Returned
from clusterlab.core.node import WORLD, Message, Node, NodeId, Timer
from clusterlab.core.replica import ReplicaState
from clusterlab.core.values import copy_value
from clusterlab.project import client, operations
from clusterlab.project.client import OperationDue, ProjectClient
from clusterlab.project.code import Code
from clusterlab.project.old_entries import errors_are_excused
from clusterlab.project.systems import CLIENTS
from clusterlab.runner.codec import trusted_class
from clusterlab.runner.rpc import GARBLED, LIMITS, RemoteError, Sandbox
from clusterlab.runner.timeouts import HandlerTimeout

CPU_S = 600
"""The CPU time limit for a sandboxed process."""
FIELDS_MAX = 1_000
ERROR_LENGTH_MAX = 1_000
FORGED = (
    "Your code interferes with the test's operations. Only a client can report a result, by "
    "calling `finish`. If a client overrides `on_start`, `on_message` or `on_timer`, it must also "
    "call the inherited method."
)

_SHARED_MODULES = {module.__name__ for module in (client, delays, history, nodes, operations, spec)}
"""The modules whose classes are the same at both ends. All other classes become placeholders."""


class ProjectSandbox(Sandbox):
    """The process that runs a project's nodes.

    Args:
        files: The source of each of the student's modules, by its path relative to `store.py`.
        allows_provided: Whether the provided `Replica` may run.
        variant: See `Sandbox`.
    """

    host = project_host.__name__
    limits = LIMITS._replace(cpu_s=CPU_S)
    killed_message = (
        f"Your code crashed Python, or used more than {CPU_S // 60} minutes of CPU time in this "
        "stage."
    )

    def __init__(
        self, files: Mapping[str, str], *, allows_provided: bool, variant: int = 0
    ) -> None:
        setup = {"files": files, "imports": imported_names(files), "provided": allows_provided}
        find_class = partial(trusted_class, is_trusted=lambda module: module in _SHARED_MODULES)
        super().__init__(self.host, setup, find_class, variant=variant)


@dataclass
class _Instance:
    """A node whose current state the sandbox has."""

    node: Node
    incarnation: Incarnation | None
    repeatable: dict[tuple[NodeId | None, Message | None], Any] = field(default_factory=dict)
    """The replies to the repeatable steps since the node's state last changed, by their events.

    Many steps, such as heartbeats and retries, are answered from here without a call.
    """


class SandboxedCode(Code):
    """The classes of a project that runs in a sandbox, for the duration of one test."""

    def __init__(self, sandbox: Sandbox, spot_check: SpotCheck) -> None:
        self._sandbox, self._spot_check = sandbox, spot_check
        self._new_nodes: dict[str, Any] = {}
        self._running: dict[NodeId, _Instance] = {}
        self.declared: list[tuple[Any, ...]] = []
        """The arguments with which each class was declared in the sandbox."""
        self.uses_provided = False
        self.problem = ""
        """The first error in a call. The test fails even if something has caught that error."""

    def node_class(self, name: str, *settings: str, methods: tuple[str, ...] = ()) -> Any:
        """Return a proxy for one of the student's classes. See `Code.node_class`."""
        self.declared.append((name, list(settings), list(methods)))
        durable_count, volatile_count, has_status, is_provided = self._call(
            "declare", *self.declared[-1]
        )
        if not (0 <= durable_count <= FIELDS_MAX and 0 <= volatile_count <= FIELDS_MAX):
            self.fail(f"{name} has more than {FIELDS_MAX:,} fields.")
        self.uses_provided |= bool(is_provided)
        # The student's names for the fields could hide attributes that the tests rely on.
        names = tuple(f"field_{position}" for position in range(durable_count + volatile_count))
        fields = {
            **dict.fromkeys(settings, ("config",)),
            **dict.fromkeys(names[:durable_count], ("durable", None)),
            **dict.fromkeys(names[durable_count:], ("volatile", None)),
        }
        body: dict[str, Any] = {
            "_code": self,
            "_class_name": name,
            "_field_names": names,
            "_is_probed": "propose" in methods,
        }
        if "replica_state" in methods:
            body["replica_state"] = lambda node: node._replica
        if has_status:
            body["status"] = lambda node: node._status
        return define_proxy(name, _Client if name.endswith("Client") else _Proxy, fields, body)

    def fail(self, message: str) -> NoReturn:
        """Fail the test."""
        if not errors_are_excused.get():
            self.problem = self.problem or message
        raise NodeError(message)

    def _call(self, method: str, *arguments: Any, **options: Any) -> Any:
        try:
            return self._sandbox.call(method, *arguments, **options)
        except RemoteError as error:
            self.fail(_message(error))
        except NodeError as error:
            self.fail(str(error))

    def new_node(self, node: _Proxy) -> Any:
        """Return the initial state of a node. It is cached, so every restart begins the same."""
        key = repr((node._class_name, node._settings()))
        if key not in self._new_nodes:
            self._new_nodes[key] = self._call("create", node._class_name, node._settings())
        return self._new_nodes[key]

    def step(self, node: _Proxy, src: NodeId | None, m: Message | None) -> Any:
        """Run a step of a node in the sandbox, and return the reply."""
        instance, restore = self._running.get(node.id), None
        if instance is None or instance.node is not node:  # a restart or a copy
            restore = node._saved_state()
            instance = self._running[node.id] = _Instance(node, self._spot_check.begin())
        elif instance.repeatable and (reply := instance.repeatable.get((src, m))):
            return reply
        inputs: list[int] = []

        def ask(count: int) -> int:
            inputs.append(supply_input(node, count))
            return inputs[-1]

        arguments = (node.id, restore, src, m, node.now_ms)
        reply = self._call("step", *arguments, ask=ask)
        if instance.incarnation is not None:
            instance.incarnation.steps.append((arguments, inputs, reply))
        if type(reply) is list and reply[-1:] == [True]:
            instance.repeatable[src, m] = reply
        else:
            instance.repeatable.clear()
        return reply


class _Proxy(Node):
    _code: ClassVar[SandboxedCode]
    _class_name: ClassVar[str]
    _field_names: ClassVar[tuple[str, ...]]
    _is_probed: ClassVar[bool]
    _engine_attributes = (*Node._engine_attributes, "_replica", "_status")
    is_drawn_in_views = False  # drawing would run every step in the sandbox again

    def __post_init__(self) -> None:
        values, replica, status, has_log = self._code.new_node(self)
        attributes = vars(self)
        attributes.update(zip(self._field_names, copy_value(values), strict=True))
        attributes.update(_replica=None, _status=status or {})
        self._set_replica(replica)
        if attributes["_replica"] is not None and not has_log:
            attributes["_replica"] = attributes["_replica"]._replace(log=None)

    def _settings(self) -> dict[str, Any]:
        return {name: vars(self)[name] for name in sorted(self._config)}

    def _saved_state(self) -> list[Any]:
        """Return the class, the settings and the fields from which the sandbox builds this node."""
        names = (*self._field_names, *(CLIENT_FIELDS if isinstance(self, _Client) else ()))
        return [self._class_name, self._settings(), [copy_value(vars(self)[n]) for n in names]]

    def on_start(self) -> None:
        self._step(None, None)

    def on_message(self, src: NodeId, m: Message) -> None:
        self._step(src, m)

    def on_timer(self, t: Timer) -> None:
        self._step(None, t)

    def propose(self, command: str) -> bool:
        return self._step(WORLD, ProposeCall(command))

    def _step(self, src: NodeId | None, m: Message | None) -> bool:
        """Run a step in the sandbox and copy its outcome. Return what `propose` returned."""
        reply = self._code.step(self, src, m)
        attributes = vars(self)
        try:
            changes, effects, replica, status, is_accepted, _ = reply
            for position, keep, value in changes:
                name = self._field_names[position]
                attributes[name] = (
                    value if keep is None else _spliced(attributes[name], keep, value)
                )
            if replica is not None:
                self._set_replica(replica)
            if status is not None:
                attributes["_status"] = dict(status)
            self._check_operations(src, m, [*filter(_is_bookkeeping, effects)])
            for effect in effects:
                self._perform(*effect)
        except MALFORMED:
            self._code.fail(GARBLED)
        return bool(is_accepted)

    def _set_replica(self, replica: Sequence[Any]) -> None:
        state = None
        if replica:
            role, epoch, keep, entries, commit_index, start, group = replica
            log = _spliced(vars(self)["_replica"].log, keep, entries) if keep else entries
            state = ReplicaState(role, epoch, list(log), commit_index, start, group)
        vars(self)["_replica"] = state

    def _check_operations(self, src: NodeId | None, m: Any, effects: list[Any]) -> None:  # noqa: ARG002 - for clients
        if effects:
            self._code.fail(FORGED)

    def _perform(self, kind: str, *parts: Any) -> None:
        if kind == "Send" and self._is_probed and parts[0] in CLIENTS:  # they belong to the test
            self._code.fail(FORGED)
        elif kind == "Apply" and self._is_probed:
            self.apply(*parts)  # type: ignore[attr-defined]
        elif kind == "Note":
            self.note("the student's note")  # properties read notes, so the content is dropped
        else:
            perform_effect(self, kind, *parts)


class _Client(_Proxy, ProjectClient):
    def begin(self, operation: Any) -> None:
        """Do nothing, because the student's `begin` has run in the sandbox."""

    def _check_operations(self, src: NodeId | None, m: Any, effects: list[Any]) -> None:
        """Run `ProjectClient`'s own code here, and require the same effects from the sandbox."""
        attributes = vars(self)
        outbox, attributes["_outbox"] = attributes["_outbox"], []
        if m is None:
            ProjectClient.on_start(self)
        elif src == WORLD and isinstance(m, Invoke):
            self.on_invoke(src, m)
        elif src is None and isinstance(m, OperationDue):
            self.on_operation_due(m)
        for effect in effects:
            if isinstance(effect[-1], Returned) and self.operation is not None:
                self.finish(effect[-1].value)
        expected, attributes["_outbox"] = attributes["_outbox"], outbox
        if effects != list_effects(expected):
            self._code.fail(FORGED)


def _spliced(old: Any, keep: int, items: list[Any]) -> Any:
    return old[:keep] + (tuple(items) if type(old) is tuple else items)


def _is_bookkeeping(effect: list[Any]) -> bool:
    """Whether an effect schedules, starts or finishes an operation."""
    if effect[0] == Send.__name__:
        return isinstance(effect[2], Invoked | Returned) and effect[1] == WORLD
    is_timer = effect[0] in (SetTimer.__name__, CancelTimer.__name__)
    return is_timer and isinstance(effect[1], OperationDue)


def _message(error: RemoteError) -> str:
    if error.name == MemoryError.__name__:
        return "Your code ran out of memory. Look for something that grows without limit."
    if error.name == HandlerTimeout.__name__:
        return f"A handler never returns. Look for an infinite loop in {error.text}"
    return str(error)[:ERROR_LENGTH_MAX]
