"""The sandboxed process that runs a project's nodes. It answers calls but doesn't do any grading.

Each input line is `[number, method, arguments]`, and names a method of `Nodes`. The reply has a
"value" or an "error". A handler that calls `choose` first replies with the number of options, and
the next line has the choice. The student's code can take over this process, so the judge trusts
nothing that the process sends.
"""

import builtins
import gc
import io
import json
import os
import signal
import sys
import warnings
from collections.abc import Callable, Mapping, Sequence
from functools import cache
from pathlib import Path
from typing import Any, NoReturn, TypeVar

from clusterlab.check.replica_notes import ReplicaSnapshot, has_replica_state, snapshot_replica
from clusterlab.classroom.grading.cage import (
    announce_ready,
    forbid,
    limit_resources,
    settle,
    silence_diagnostics,
)
from clusterlab.classroom.grading.projects.codec import SCALARS, Codec, ProposeCall, loaded_class
from clusterlab.classroom.grading.remote import project_imports
from clusterlab.core.effects import Env, Note, Save
from clusterlab.core.errors import BadValue, ClusterlabError, error_location
from clusterlab.core.node import Message, Node, NodeId, handle_event
from clusterlab.core.node_support.components import classes_in
from clusterlab.core.trace import status_reader
from clusterlab.core.values import diff
from clusterlab.core.values.classes import TraceClasses
from clusterlab.core.values.copying import copy_graph
from clusterlab.exercises.state_outside_nodes import SharedState
from clusterlab.project import operations  # noqa: F401 - the judge sends these messages
from clusterlab.project.client import ProjectClient
from clusterlab.project.code import Code, ContractError
from clusterlab.runner import timeouts

T = TypeVar("T")

IMPORT_CPU_S = 5
TEXT_MAX = 1_000
GC_ALLOCATIONS = 50_000
"""How rarely garbage is collected. The codec keeps most new values alive anyway."""
CLIENT_FIELDS = ProjectClient._volatile
"""The fields of a client that the judge maintains itself."""


class Apply:
    """Marks a call of `apply` in the outbox."""


def _probed(replica: Any) -> Any:
    """Return a subclass of a `ReplicaSnapshot` that connects `propose` and `apply` to the judge."""

    def on_message(self: Any, src: NodeId, m: Message) -> None:
        if isinstance(m, ProposeCall):
            vars(self)["_is_accepted"] = bool(self.propose(m.command))
        else:
            replica.on_message(self, src, m)

    def apply(self: Any, command: Any) -> None:
        self._append_effect((Apply, command))

    return type(replica.__name__, (replica,), {"on_message": on_message, "apply": apply})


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


class _Running:
    """A node, and what the judge has been told about it."""

    def __init__(self, node: Node, values: Sequence[Any] | None = None) -> None:
        self.node = node
        self._durable, volatile = _state_fields(type(node))
        self._names = self._durable + volatile
        if values is not None:
            names = (*self._names, *(CLIENT_FIELDS if isinstance(node, ProjectClient) else ()))
            vars(node).update(zip(names, values, strict=True))
        self.values = [self._copy(vars(node)[name]) for name in self._names]
        self._shows = status_reader(type(node), record=True)
        self._status: Mapping[str, Any] | None = None
        self._replica: ReplicaSnapshot | None = None

    def _copy(self, value: Any) -> Any:
        return copy_graph(value, {id(self.node): (self.node, self.node)})

    def changes(self, saved: Mapping[str, Any]) -> list[list[Any]]:
        """Return the position and the `_difference` of each field that has changed."""
        found, fields, durable = [], vars(self.node), len(self._durable)
        for position, name in enumerate(self._names):
            old, new = self.values[position], fields[name]
            if new is old:
                continue
            # For volatile fields, `values.equal` would take most of the time of a step.
            if name in saved if position < durable else new != old or type(new) is not type(old):
                found.append([position, *_difference(old, new)])
                self.values[position] = self._copy(new)
        return found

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
        status = self._shows(self.node) if self._shows else None
        if status is None or status == self._status:
            return None
        self._status = status
        return {
            key: value if type(value) in SCALARS or key in ("role", "epoch") else repr(value)
            for key, value in status.items()
        }


class _JudgeEnv(Env):
    """The clock reading that the judge sent, and choices that the judge makes."""

    __slots__ = ("_ask",)

    def __init__(self, now_ms: int, ask: Callable[[int], int]) -> None:
        super().__init__(now_ms)
        self._ask = ask

    def choose(self, options: Sequence[T]) -> T:
        return options[self._ask(len(options))]


class _Code(Code):
    def __init__(self) -> None:
        self.folder = Path(project_imports.ROOT)
        self._import()


class Nodes:
    """The methods that the judge calls."""

    def __init__(self, code: Code, ask: Callable[[int], int]) -> None:
        self._code, self._ask = code, ask
        self._classes: dict[str, Any] = {}
        self._shared: dict[str, SharedState] = {}
        self._running: dict[NodeId, _Running] = {}

    def declare(self, name: str, settings: list[str], methods: list[str]) -> list[Any]:
        """Check one of the student's classes, and describe it."""
        cls = self._code.node_class(name, *settings, methods=tuple(methods))
        self._shared[name] = SharedState(cls)
        self._classes[name] = _probed(cls) if "propose" in methods else cls
        is_provided = any(one.__module__ == project_imports.PROVIDED for one in classes_in(cls))
        has_status = status_reader(cls, record=True) is not None
        return [*map(len, _state_fields(cls)), has_status, is_provided]

    def create(self, name: str, settings: dict[str, Any]) -> list[Any]:
        """Return a new node's fields, replica state and status, and whether it reports a log."""
        new = _Running(self._classes[name](**settings))
        replica = new.replica()
        has_log = getattr(new.node.replica_state(), "log", None) is not None
        return [new.values, replica, new.status(), has_log]

    def step(
        self, name: NodeId, load: list[Any] | None, src: NodeId | None, m: Any, now_ms: int
    ) -> list[Any]:
        """Handle one event. `load` has a class, its settings and its fields for a new instance.

        Returns:
            The changed fields, the effects, the replica state, the status and `propose`'s result.
        """
        if load is not None:
            self._running[name] = _Running(self._classes[load[0]](**load[1]), load[2])
        running = self._running[name]
        node = running.node
        outbox = handle_event(node, src, m, _JudgeEnv(now_ms, self._ask))
        saved = outbox.pop(0)[1] if outbox and outbox[0][0] is Save else {}
        effects = [["Note"] if one[0] is Note else [one[0].__name__, *one[1:]] for one in outbox]
        replica = running.replica() if has_replica_state(node) else None
        is_accepted = vars(node).pop("_is_accepted", False)
        return [running.changes(saved), effects, replica, running.status(), is_accepted]

    def shared_state(self) -> str:
        """Return a message if a class or a module has a variable that has changed."""
        shared, self._shared = self._shared, {}
        return next(filter(None, (state.told() for state in shared.values())), "")


def _error(error: BaseException) -> dict[str, Any]:
    text = str(error)
    if isinstance(error, MemoryError) or isinstance(error.__cause__, MemoryError):
        text = "Your code ran out of memory. Look for something that grows without limit."
    elif isinstance(error, timeouts.HandlerTimeout):
        text = f"A handler never returns. Look for an infinite loop in {text}"
    elif not isinstance(error, ClusterlabError):
        text = f"Your code raised {type(error).__name__} ({error}){error_location(error)}."
    return {"error": text[:TEXT_MAX]}


class _Connection:
    """The pipes to the judge."""

    def __init__(self, reply_max: int) -> None:
        self._reply_max = reply_max
        self._input, self._output = sys.stdin.buffer, sys.stdout.buffer
        self._number = 0
        self._dumps = json.JSONEncoder(check_circular=False, separators=(",", ":")).encode

    def read(self) -> list[Any]:
        line = self._input.readline()
        if not line:
            os._exit(0)
        self._number, *call = json.loads(line.decode())
        return list(call)

    def write(self, reply: dict[str, Any]) -> None:
        line = f"{self._dumps([self._number, reply])}\n".encode()
        if len(line) > self._reply_max:
            raise BadValue(
                f"One handler changed or sent more than {self._reply_max >> 20} MB. Look for a "
                "field or a message that grows without limit."
            )
        self._output.write(line)
        self._output.flush()

    def choose(self, count: int) -> int:
        self.write({"choose": count})
        return int(self.read()[0])


def _serve(nodes: Nodes, connection: _Connection, calls: list[str]) -> NoReturn:
    find_class, classes = cache(loaded_class), TraceClasses()
    codec = Codec(find_class, classes)
    while True:
        method, arguments, is_reset = connection.read()
        codec = Codec(find_class, classes) if is_reset else codec
        try:
            value = getattr(nodes, method)(*codec.decode(arguments))
            connection.write({"value": codec.encode(value)})
        except BaseException as error:  # noqa: BLE001 - every error becomes feedback
            connection.write(_error(error))
        calls.clear()


class _Discarded(io.StringIO):
    def write(self, text: str) -> int:
        return len(text)


def _discard_output() -> None:
    """Discard what the student's code prints, logs or writes to a file for debugging."""
    real_open = builtins.open

    def discarding_open(file: Any, mode: str = "r", *others: Any, **options: Any) -> Any:
        return _Discarded() if mode[:1] in ("w", "a") else real_open(file, mode, *others, **options)

    builtins.open = discarding_open
    sys.stdout = sys.stderr = _Discarded()
    silence_diagnostics()
    warnings.simplefilter("ignore")


def _import_project() -> Code:
    def interrupt(*_: Any) -> None:
        raise timeouts.HandlerTimeout

    signal.signal(signal.SIGPROF, interrupt)
    signal.setitimer(signal.ITIMER_PROF, IMPORT_CPU_S)
    try:
        return _Code()
    except timeouts.HandlerTimeout:
        message = "Importing your code doesn't finish. Look for an infinite loop."
        raise ContractError(message) from None
    finally:
        project_imports.Unavailable.is_importing = False
        timeouts.start_watchdog(cpu_time_only=True)


def main() -> None:
    """Load the modules that the project may use, restrict this process, and serve calls."""
    request = json.loads(sys.stdin.buffer.readline())
    connection = _Connection(request["reply_max"])
    calls = settle(request["turn"])
    project_imports.install(
        request["files"], request["imports"], allows_provided=request["provided"]
    )
    os.environ.clear()
    gc.set_threshold(GC_ALLOCATIONS)
    limit_resources(request["cpu_s"])
    forbid()
    _discard_output()
    announce_ready()
    try:
        nodes = Nodes(_import_project(), connection.choose)
    except BaseException as error:  # noqa: BLE001 - every error becomes feedback
        connection.write(_error(error))
        os._exit(0)
    connection.write({})
    _serve(nodes, connection, calls)


if __name__ == "__main__":
    main()
