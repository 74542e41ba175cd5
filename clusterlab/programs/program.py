"""`Program`, the adapter that a user writes to run an ordinary network program in the simulator."""

import math
import sys
from collections.abc import Callable, Iterable, Mapping, Sequence
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any, ClassVar

from clusterlab.core.errors import OperationFailed, ScenarioError
from clusterlab.core.node import Message, Node, NodeId
from clusterlab.core.replica import ReplicaState
from clusterlab.core.signatures import signature_of

if TYPE_CHECKING:
    from clusterlab.check.model.model import Model

SERVERS_MAX, CLIENTS_MAX = 25, 25


class Program:
    """An adapter that says how to start a program's server, and how to perform an operation.

    Each node runs an instance of your subclass in a process of its own, with a virtual clock,
    seeded randomness and simulated sockets. The nodes' IDs are their host names. The working
    directory is the node's disk, which survives a crash.

    Override `run`, and either `perform` or `request`. Each of them may be an `async def`. With
    Twisted, import `reactor` at the top, use `reactor.callFromThread` in `perform` to wake the
    event loop, and connect to IP addresses, because Twisted resolves names in threads.

    The simulated environment has these details:

    - The clock starts at midnight UTC on January 1, 2026. `time.monotonic` and timeouts drift with
      the node's clock, but ignore its jumps. The monotonic clock starts at an arbitrary value after
      each crash and on each node, and a reading during the import may be hours older.
    - The hash seed is fixed, and the run's seed decides the order of directory listings. `id` gives
      a repeatable number for objects that allow weak references, so don't use it as an address.
    - A set of objects has a repeatable order if their classes allow weak references and were
      imported at the top of the adapter's module. The order of a set of classes or functions
      depends on their addresses, which repeat only within one installation on Linux, and not in
      every container.
    - The nodes' IDs resolve to 10.0.0.1, 10.0.0.2 and so on. An IPv6 socket works with `::` and
      with IPv4-mapped addresses. Broadcasts and multicasts reach every node.
    - TCP has full buffers, resets and keepalive, with Linux's timeouts. `select.kqueue` is missing,
      so libraries fall back to `poll` on macOS.
    - If one step prints more than 4 KB, the middle is left out.
    - Computing takes no time. Message loss shows up as delay in TCP, whereas UDP datagrams can be
      lost and reordered. After a crash, a connection is reset only when the peer sends something.
    - SQLite's `'now'` and the modification times of files come from the real clock, so they make a
      program nondeterministic, which `fuzz_model` reports.
    - An exception in an asyncio callback or background task is only printed.
    - A thread pool's job must not wait in the middle of a SQLite transaction, because another job
      would block on the database in real time.
    - Importing a native library such as uvloop raises `ImportError`, and using an IPv6 address or
      setting the clock raises `OSError`, so that the program can use its fallback.
    - A client gives up after 1.5 simulated seconds, and never tries a second server.

    Attributes:
        id: The name of this node, such as "n1".
        members: The names of all servers.
        peers: The names of the other servers.
        speed: How many milliseconds pass for the program in one simulated millisecond. The fuzzer's
            faults suit timeouts of about 200 ms, so use 5 if the program's are about a second.
        import_from: Folders to search for modules before the installed packages, such as a folder
            with your own copy of a library.
        step_limit_s: How long the program may compute without waiting, in real seconds.
    """

    speed: ClassVar[float] = 1.0
    import_from: ClassVar[Sequence[str | Path]] = ()
    step_limit_s: ClassVar[float] = 20.0

    id: NodeId
    members: tuple[NodeId, ...]
    peers: tuple[NodeId, ...]

    def run(self) -> Any:
        """Start the server. This is called again, in a new process, after every crash.

        It usually runs the program's main loop and never returns. If it is an `async def`, the
        event loop keeps running after it has returned.
        """

    def perform(self, operation: Any) -> Any:
        """Perform a client's operation, inside the server's process, at a moment when it waits.

        Args:
            operation: The operation, such as `Put("x", 1)`.

        Returns:
            The result, or a `concurrent.futures.Future` or an awaitable for it.

        Raises:
            OperationFailed: If the operation definitely had no effect.
            OperationUnknown: If it may have had one. An `OSError`, such as a timeout, means the
                same. Any other exception counts as a crash.
        """
        raise OperationFailed(f"{type(self).__name__} has no `perform` method for {operation!r}")

    def request(self, server: NodeId, operation: Any) -> Any:
        """Perform an operation over the network, in a client's process. This may block.

        Override this instead of `perform` if the program has a client library. Results and
        exceptions have the same meaning in both.

        Args:
            server: The name of a randomly chosen server.
            operation: The operation, such as `Put("x", 1)`.
        """
        raise NotImplementedError

    def state(self) -> Mapping[str, Any]:
        """Return plain data for invariants, which read it as `node.exposed`.

        The views show the keys `role`, `epoch`, `label` and `title`, as in `Node.status`.
        """
        return {}

    def replica_state(self) -> ReplicaState | None:
        """Describe the server's replicated log, to get the standard invariants and its drawing."""
        return None

    @classmethod
    def group(cls, size: int = 3) -> list[Node]:
        """Return the servers n1, n2 and so on, for a `Cluster` or a `Model`."""
        from clusterlab._runtime.shipping import dumps_class  # noqa: PLC0415 - see `model`
        from clusterlab.programs import nodes  # noqa: PLC0415 - see `model`
        from clusterlab.programs.history import LoadedProgram  # noqa: PLC0415 - see `model`
        from clusterlab.programs.wire import Settings  # noqa: PLC0415 - see `model`

        _check_count("size", size, 1, SERVERS_MAX)
        _check_adapter(cls)
        members = tuple(f"n{number}" for number in range(1, size + 1))
        clients = _client_names(CLIENTS_MAX) if _overrides(cls, "request") else ()
        # Links stay unresolved, so that the process recognizes Python's own files by their paths.
        path = tuple(str(Path(folder).absolute()) for folder in (*cls.import_from, *sys.path))
        settings = Settings(
            dumps_class(cls), path, members, members + clients, cls.speed, cls.step_limit_s
        )
        program = LoadedProgram(cls.__name__, settings)
        kind = nodes.ProgramReplica if _overrides(cls, "replica_state") else nodes.ProgramServer
        return [kind(name, program=program) for name in members]

    @classmethod
    def model(
        cls,
        size: int = 3,
        *,
        clients: int = 3,
        workload: Callable[[NodeId, int], Message] | None = None,
        **arguments: Any,
    ) -> "Model":
        """Return a model for the fuzzer, with servers and clients.

        Args:
            size: The number of servers.
            clients: The number of clients. Each runs one operation at a time.
            workload: A function of a client's name and a serial number that returns an operation.
                The default is a mix of `Get` and `Put` on three keys, with unique values, whose
                history is checked for linearizability.
            **arguments: Further arguments of `Model`, such as `properties`, `faults` and `spec`.

        Raises:
            ScenarioError: If a count is out of range, or the adapter is invalid.
        """
        # A program's processes import this module too, and they start faster without these.
        from clusterlab.check.model.model import Model  # noqa: PLC0415
        from clusterlab.core.network import Network  # noqa: PLC0415
        from clusterlab.core.spec import KeyValue  # noqa: PLC0415
        from clusterlab.programs.workloads import clients_for  # noqa: PLC0415

        _check_count("clients", clients, 0, CLIENTS_MAX)
        if clients and not (_overrides(cls, "perform") or _overrides(cls, "request")):
            raise ScenarioError(
                f"{cls.__name__} can't serve clients. Define `perform` or `request`, or pass "
                "clients=0."
            )
        if workload is None and clients:
            arguments.setdefault("spec", KeyValue())
        arguments.setdefault("network", Network(delay_ms=(1, 3)))
        servers = cls.group(size)
        make_clients = partial(clients_for, servers[0], _client_names(clients), workload)
        return Model(servers, clients=make_clients, **arguments)


def _client_names(count: int) -> tuple[NodeId, ...]:
    return tuple(f"c{number}" for number in range(1, count + 1))


def _overrides(cls: type[Program], method: str) -> bool:
    return getattr(cls, method) is not getattr(Program, method)


def _check_count(name: str, count: object, low: int, high: int) -> None:
    if not isinstance(count, int) or not low <= count <= high:
        raise ScenarioError(f"{name}={count!r} is not valid. Use a number from {low} to {high}.")


def _check_adapter(cls: type[Program]) -> None:
    name = cls.__name__
    if not any(_overrides(cls, method) for method in ("run", "perform", "request")):
        raise ScenarioError(f"{name} does nothing. Define `run(self)`, which starts the server.")
    if _overrides(cls, "perform") and _overrides(cls, "request"):
        raise ScenarioError(f"{name} defines both `perform` and `request`. Remove one of them.")
    for setting in ("speed", "step_limit_s"):
        value: object = getattr(cls, setting)
        if not isinstance(value, int | float) or not 0 < value < math.inf:
            raise ScenarioError(f"{name}.{setting} is {value!r}. Use a number above 0.")
    folders: object = cls.import_from
    if isinstance(folders, str) or not isinstance(folders, Iterable):
        raise ScenarioError(f"{name}.import_from must be a list, such as [{str(folders)!r}].")
    for folder in folders:
        if not Path(folder).is_dir():
            raise ScenarioError(f"{name}.import_from lists {folder}, which is not a folder.")
    for method in ("__init__", "run", "perform", "request", "state", "replica_state"):
        expected = list(signature_of(getattr(Program, method)).parameters)
        expected = ["self"] if method == "__init__" else expected
        try:
            signature_of(getattr(cls, method)).bind(*expected)
        except TypeError:
            raise ScenarioError(
                f"{name}.{method} has the wrong parameters. Write `def {method}"
                f"({', '.join(expected)})`."
            ) from None
