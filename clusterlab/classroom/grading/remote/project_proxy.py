"""Node classes whose handlers call a project's code in the sandbox.

The judge keeps every node's fields, disk, timers and messages, so crashes and budgets don't depend
on the student's process. The judge also decides which operations a client starts. A reply can only
change the node's own fields, send messages, set timers, apply commands and finish an operation.
"""

from collections.abc import Sequence
from dataclasses import replace
from typing import Any, ClassVar, NoReturn

from clusterlab.classroom.grading.conversation import UNREADABLE
from clusterlab.classroom.grading.projects.codec import ProposeCall
from clusterlab.classroom.grading.remote.project_host import CLIENT_FIELDS
from clusterlab.classroom.grading.remote.spot_check import Incarnation, Sandbox, SpotCheck
from clusterlab.core.delays import Distribution
from clusterlab.core.effects import CancelTimer, Send, SetTimer
from clusterlab.core.errors import NodeError
from clusterlab.core.history import Invoke, Invoked, Returned
from clusterlab.core.node import WORLD, Message, Node, NodeId, Timer, durable, volatile
from clusterlab.core.replica import ReplicaState
from clusterlab.core.values import copy_value
from clusterlab.project.client import OperationDue, ProjectClient
from clusterlab.project.code import Code
from clusterlab.project.systems import CLIENTS

FIELDS_MAX = 1_000
FORGED = (
    "Your code interferes with the test's operations. Only a client can report a result, by "
    "calling `finish`. If a client overrides `on_start`, `on_message` or `on_timer`, it must also "
    "call the inherited method."
)
_MALFORMED = (AttributeError, LookupError, TypeError, ValueError)


class SandboxedCode(Code):
    """The classes of a project that runs in a sandbox, for the duration of one test."""

    def __init__(self, sandbox: Sandbox, spot_check: SpotCheck) -> None:
        self._sandbox, self._spot_check = sandbox, spot_check
        self._new_nodes: dict[str, Any] = {}
        self._running: dict[NodeId, tuple[Node, Incarnation | None]] = {}
        self.declared: list[tuple[Any, ...]] = []
        """The arguments with which each class was declared in the sandbox."""
        self.uses_provided = False
        self.problem = ""
        """The first error in a call. The test fails even if something has caught that error."""

    def node_class(self, name: str, *settings: str, methods: tuple[str, ...] = ()) -> Any:
        """Return a proxy for one of the student's classes. See `Code.node_class`."""
        self.declared.append((name, list(settings), list(methods)))
        saved, unsaved, has_status, is_provided = self._call("declare", *self.declared[-1])
        if not (0 <= saved <= FIELDS_MAX and 0 <= unsaved <= FIELDS_MAX):
            self.fail(f"{name} has more than {FIELDS_MAX:,} fields.")
        self.uses_provided |= bool(is_provided)
        # The student's names for the fields could hide attributes that the tests rely on.
        names = tuple(f"field_{position}" for position in range(saved + unsaved))
        body: dict[str, Any] = {
            "__annotations__": dict.fromkeys((*settings, *names), object),
            **{field: durable(None) for field in names[:saved]},
            **{field: volatile(None) for field in names[saved:]},
            "_code": self,
            "_class_name": name,
            "_field_names": names,
            "_is_probed": "propose" in methods,
        }
        if "replica_state" in methods:
            body["replica_state"] = lambda node: node._replica
        if has_status:
            body["status"] = lambda node: node._status
        return type(name, (_Client if name.endswith("Client") else _Proxy,), body)

    def fail(self, message: str) -> NoReturn:
        """Fail the test."""
        self.problem = self.problem or message
        raise NodeError(message)

    def _call(self, method: str, *arguments: Any, **options: Any) -> Any:
        try:
            return self._sandbox.call(method, *arguments, **options)
        except NodeError as error:
            self.fail(str(error))

    def new_node(self, node: "_Proxy") -> Any:
        """Return the initial state of a node. It is cached, so every restart begins the same."""
        key = repr((node._class_name, node._settings()))
        if key not in self._new_nodes:
            self._new_nodes[key] = self._call("create", node._class_name, node._settings())
        return self._new_nodes[key]

    def step(self, node: "_Proxy", src: NodeId | None, m: Message | None) -> Any:
        """Run a step of a node in the sandbox, and return the reply."""
        running, incarnation = self._running.get(node.id, (None, None))
        load = None
        if running is not node:  # a restart or a copy, whose fields the sandbox doesn't have
            names = (*node._field_names, *(CLIENT_FIELDS if isinstance(node, _Client) else ()))
            load = [node._class_name, node._settings(), [copy_value(vars(node)[n]) for n in names]]
            incarnation = self._spot_check.begin()
            self._running[node.id] = node, incarnation
        choices: list[int] = []

        def choose(count: int) -> int:
            choices.append(node.choose(range(count)))
            return choices[-1]

        arguments = (node.id, load, src, m, node.now_ms)
        reply = self._call("step", *arguments, choose=choose)
        if incarnation is not None:
            incarnation.steps.append((arguments, choices, reply))
        return reply


class _Proxy(Node):
    _code: ClassVar[SandboxedCode]
    _class_name: ClassVar[str]
    _field_names: ClassVar[tuple[str, ...]]
    _is_probed: ClassVar[bool]

    def __post_init__(self) -> None:
        values, replica, status, has_log = self._code.new_node(self)
        own = vars(self)
        own.update(zip(self._field_names, copy_value(values), strict=True))
        own.update(_replica=None, _status=status or {})
        self._set_replica(replica)
        if own["_replica"] is not None and not has_log:
            own["_replica"] = own["_replica"]._replace(log=None)

    def _settings(self) -> dict[str, Any]:
        return {name: vars(self)[name] for name in sorted(self._config)}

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
        own = vars(self)
        try:
            changes, effects, replica, status, is_accepted = reply
            for position, keep, value in changes:
                name = self._field_names[position]
                own[name] = value if keep is None else _spliced(own[name], keep, value)
            if replica is not None:
                self._set_replica(replica)
            if status is not None:
                own["_status"] = dict(status)
            self._check_operations(src, m, [one for one in effects if _is_bookkeeping(one)])
            for effect in effects:
                self._perform(*effect)
        except _MALFORMED:
            self._code.fail(UNREADABLE)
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
        if kind == "Send":
            if self._is_probed and parts[0] in CLIENTS:  # these clients belong to the test
                self._code.fail(FORGED)
            self.send(*parts)
        elif kind == "SetTimer":
            timer, delay = parts
            # The constructor validates the parameters.
            self.set_timer(timer, replace(delay) if isinstance(delay, Distribution) else delay)  # type: ignore[type-var]
        elif kind == "CancelTimer":
            self.cancel_timer(*parts)
        elif kind == "Apply" and self._is_probed:
            self.apply(*parts)  # type: ignore[attr-defined]
        else:
            self.note("the student's note")  # properties read notes, so the content is dropped


class _Client(_Proxy, ProjectClient):
    def begin(self, operation: Any) -> None:
        """Do nothing, because the student's `begin` has run in the sandbox."""

    def _check_operations(self, src: NodeId | None, m: Any, effects: list[Any]) -> None:
        """Run `ProjectClient`'s own code here, and require the same effects from the sandbox."""
        own = vars(self)
        outbox, own["_outbox"] = own["_outbox"], []
        if m is None:
            ProjectClient.on_start(self)
        elif src == WORLD and isinstance(m, Invoke):
            self.on_invoke(src, m)
        elif src is None and isinstance(m, OperationDue):
            self.on_operation_due(m)
        for effect in effects:
            if isinstance(effect[-1], Returned) and self.operation is not None:
                self.finish(effect[-1].value)
        expected, own["_outbox"] = own["_outbox"], outbox
        if effects != [[kind.__name__, *parts] for kind, *parts in expected]:
            self._code.fail(FORGED)


def _spliced(old: Any, keep: int, items: list[Any]) -> Any:
    return old[:keep] + (tuple(items) if type(old) is tuple else items)


def _is_bookkeeping(effect: list[Any]) -> bool:
    """Whether an effect schedules, starts or finishes an operation."""
    if effect[0] == Send.__name__:
        return isinstance(effect[2], Invoked | Returned) and effect[1] == WORLD
    is_timer = effect[0] in (SetTimer.__name__, CancelTimer.__name__)
    return is_timer and isinstance(effect[1], OperationDue)
