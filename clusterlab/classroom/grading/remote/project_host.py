"""The sandboxed process that runs a project's nodes. It does no grading.

It keeps each running node, sees one event at a time, and never sees a seed.
"""

import builtins
import gc
from collections.abc import Mapping, Sequence
from itertools import compress, count, starmap
from operator import is_not
from pathlib import Path
from typing import Any

from clusterlab.check.replica_notes import ReplicaSnapshot, has_replica_state, snapshot_replica
from clusterlab.classroom.grading.remote import project_imports
from clusterlab.classroom.grading.remote.nodes import ProposeCall, RemoteEnv, list_effects
from clusterlab.core.effects import Note, Save
from clusterlab.core.node import Message, Node, NodeId, handle_event
from clusterlab.core.node_support.components import classes_in
from clusterlab.core.trace import status_reader
from clusterlab.core.values import diff
from clusterlab.core.values.comparing import is_unchanged
from clusterlab.core.values.copying import copy_graph
from clusterlab.exercises.state_outside_nodes import SharedState
from clusterlab.project import operations  # noqa: F401 - the checker sends these messages
from clusterlab.project.client import ProjectClient
from clusterlab.project.code import IMPORT_CPU_S, IMPORT_TIMEOUT, Code, ContractError
from clusterlab.runner.codec import SCALARS
from clusterlab.runner.host import Host, Server
from clusterlab.runner.output import DiscardedOutput
from clusterlab.runner.timeouts import CpuTimeout, limit_cpu_time

GC_ALLOCATIONS = 50_000
"""How rarely garbage is collected. The codec keeps most new values alive anyway."""
CLIENT_FIELDS = ProjectClient._volatile
"""The fields of a client that the checker maintains itself."""


class Apply:
    """Marks a call of `apply` in the outbox."""


def _with_probe(replica: Any) -> Any:
    """Return a subclass of a `Replica` that connects `propose` and `apply` to the checker."""

    def on_message(self: Any, src: NodeId, m: Message) -> None:
        if isinstance(m, ProposeCall):
            vars(self)["_is_accepted"] = bool(self.propose(m.command))
        else:
            replica.on_message(self, src, m)

    def apply(self: Any, command: Any) -> None:
        self._append_effect((Apply, command))

    attributes = (*replica._engine_attributes, "_is_accepted")
    members = {"on_message": on_message, "apply": apply, "_engine_attributes": attributes}
    return type(replica.__name__, (replica,), members)


def _difference(old: Any, new: Any) -> list[Any]:
    """Return how many items of a list or tuple to keep and what follows, or None and `new`."""
    if type(old) is not type(new) or type(new) not in (list, tuple):
        return [None, new]
    keep, items = diff(tuple(old), tuple(new))
    return [keep, list(items)]


def _state_fields(cls: type[Node]) -> list[list[str]]:
    """Return the names of the student's durable fields and volatile fields."""
    skipped = CLIENT_FIELDS if issubclass(cls, ProjectClient) else ()
    return [[n for n in names if n not in skipped] for names in (cls._durable, cls._volatile)]


class _RunningNode:
    """A node, and what the checker has been told about it."""

    def __init__(self, node: Node, values: Sequence[Any] | None = None) -> None:
        self.node = node
        self._durable, volatile = _state_fields(type(node))
        self._names = self._durable + volatile
        if values is not None:
            names = (*self._names, *(CLIENT_FIELDS if isinstance(node, ProjectClient) else ()))
            vars(node).update(zip(names, values, strict=True))
        self.values = [self._copy(vars(node)[name]) for name in self._names]
        self._compared: list[tuple[Any, Any]] = []
        self._read_status = status_reader(type(node), record=True)
        self._status: Mapping[str, Any] | None = None
        self._replica: ReplicaSnapshot | None = None

    def _copy(self, value: Any) -> Any:
        return copy_graph(value, {id(self.node): (self.node, self.node)})

    def changes(self, saved: Mapping[str, Any]) -> list[list[Any]]:
        """Return the position and the `_difference` of each field that has changed."""
        fields = vars(self.node)
        current, changes = [fields[name] for name in self._names], []
        self._compared = []
        for position in compress(count(), map(is_not, current, self.values)):
            old, new = self.values[position], current[position]
            if position < len(self._durable):
                has_changed = self._names[position] in saved
            else:  # `values.equal` would take most of the time of a step
                has_changed = new != old or type(new) is not type(old)
                self._compared.append((new, old))
            if has_changed:
                changes.append([position, *_difference(old, new)])
                self.values[position] = self._copy(new)
        return changes

    def is_unchanged(self) -> bool:
        """After `changes` found nothing, check for subtler changes, such as the order of a dict."""
        return not self.node._held_timers and all(starmap(is_unchanged, self._compared))

    def replica(self) -> list[Any] | None:
        """Return the node's replica state, [] if it has none, or None if it hasn't changed."""
        before = self._replica
        after = self._replica = snapshot_replica(self.node, before)
        if after is None:
            return []
        if after == before:
            return None
        role, epoch, entries, *others = after
        return [role, epoch, *_difference(before.entries if before else [], entries), *others]

    def status(self) -> dict[str, Any] | None:
        """Return the node's status, or None if it hasn't changed."""
        status = self._read_status(self.node) if self._read_status else None
        if status is None or status == self._status:
            return None
        self._status = status
        return {
            key: value if type(value) in SCALARS or key in ("role", "epoch") else repr(value)
            for key, value in status.items()
        }


class _SubmittedCode(Code):
    def __init__(self) -> None:
        self.folder = Path(project_imports.ROOT)
        self._import()


class ProjectHost(Host):
    """The methods that `project_proxy.ProjectSandbox` calls."""

    def __init__(self, server: Server, setup: dict[str, Any]) -> None:
        self._server = server
        self._classes: dict[str, Any] = {}
        self._shared: dict[str, SharedState] = {}
        self._running: dict[NodeId, _RunningNode] = {}
        project_imports.install(setup["files"], setup["imports"], allows_provided=setup["provided"])
        _discard_written_files()
        gc.set_threshold(GC_ALLOCATIONS)

    def load(self) -> None:
        """Import the student's `store.py`."""
        limit_cpu_time(IMPORT_CPU_S)
        try:
            self._code = _SubmittedCode()
        except CpuTimeout:
            raise ContractError(IMPORT_TIMEOUT) from None
        finally:
            limit_cpu_time(0)
            project_imports.Unavailable.is_importing = False

    def declare(self, name: str, settings: list[str], methods: list[str]) -> list[Any]:
        """Check one of the student's classes, and describe it."""
        cls = self._code.node_class(name, *settings, methods=tuple(methods))
        self._shared[name] = SharedState(cls)
        self._classes[name] = _with_probe(cls) if "propose" in methods else cls
        is_provided = any(base.__module__ == project_imports.PROVIDED for base in classes_in(cls))
        has_status = status_reader(cls, record=True) is not None
        return [*map(len, _state_fields(cls)), has_status, is_provided]

    def create(self, name: str, settings: dict[str, Any]) -> list[Any]:
        """Return a new node's fields, replica state and status, and whether it reports a log."""
        new = _RunningNode(self._classes[name](**settings))
        replica = new.replica()
        has_log = getattr(new.node.replica_state(), "log", None) is not None
        return [new.values, replica, new.status(), has_log]

    def step(
        self, name: NodeId, restore: list[Any] | None, src: NodeId | None, m: Any, now_ms: int
    ) -> list[Any]:
        """Handle one event. For a new instance, `restore` has its class, settings and fields.

        Returns:
            The changed fields, the effects, the replica state, the status, `propose`'s result, and
            whether the step is repeatable. A **repeatable** step changes nothing and depends only
            on the node's state and the event, so it has the same reply until the state changes.
        """
        if restore is not None:
            class_name, settings, values = restore
            self._running[name] = _RunningNode(self._classes[class_name](**settings), values)
        running, impure_calls = self._running[name], self._server.impure_calls
        node, env = running.node, RemoteEnv(self._server.ask, now_ms)
        impure_calls.clear()
        outbox = handle_event(node, src, m, env)
        changes = running.changes(outbox.pop(0)[1] if outbox and outbox[0][0] is Save else {})
        effects = list_effects([(Note,) if effect[0] is Note else effect for effect in outbox])
        is_accepted = vars(node).pop("_is_accepted", False)
        if changes or restore is not None or isinstance(node, ProjectClient):
            replica = running.replica() if has_replica_state(node) else None
            return [changes, effects, replica, running.status(), is_accepted, False]
        is_repeatable = not env.is_used and not impure_calls and running.is_unchanged()
        return [changes, effects, None, None, is_accepted, is_repeatable]

    def shared_state(self) -> str:
        """Return a message if a class or a module has a variable that has changed."""
        shared, self._shared = self._shared, {}
        return next(filter(None, (state.problem() for state in shared.values())), "")


def _discard_written_files() -> None:
    """Discard what the student's code writes to a file for debugging."""
    real_open = builtins.open

    def discarding_open(file: Any, mode: str = "r", *others: Any, **options: Any) -> Any:
        if mode[:1] in ("w", "a"):
            return DiscardedOutput()
        return real_open(file, mode, *others, **options)

    builtins.open = discarding_open


if __name__ == "__main__":
    Server(ProjectHost).serve()
