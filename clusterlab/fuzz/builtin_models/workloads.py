"""Client workloads for fuzz runs, and the liveness properties that clients get replies."""

from collections.abc import Callable
from functools import partial
from typing import Any

from clusterlab.check.global_state import GlobalState
from clusterlab.check.invariants.clients import HISTORY, history
from clusterlab.check.preconditions import HAS_SUCCESSFUL_OPERATION
from clusterlab.check.properties import PredicateResult, UnlessServing, eventually
from clusterlab.core.history import Operation
from clusterlab.core.node import Delay, Message, Node, NodeId
from clusterlab.core.spec import Add, Read
from clusterlab.protocols.client import Client, Workload, mixed_workload, scramble

CLIENTS, OPERATIONS = 3, 30
KEYS = ("x", "y", "z")
CONVERGENCE_MS = 5_000


@eventually("EveryClientIsAnswered", within_ms=CONVERGENCE_MS)
def ANSWERED(state: GlobalState) -> PredicateResult:
    """At some point after the faults stop, no client is waiting for a reply."""
    waiting = [node.id for node in state.having("operation", "workload") if node.operation]
    return f"these clients are still waiting for a reply: {', '.join(waiting)}" if waiting else True


ANSWERED_UNLESS_SERVING = UnlessServing(**vars(ANSWERED))
"""A subclass may be too slow to finish the clients' workloads before the deadline."""


@eventually(
    "WorksAgain",
    within_ms=4 * CONVERGENCE_MS,
    ghost=HISTORY,
    preconditions=(HAS_SUCCESSFUL_OPERATION,),
)
def SERVICE_RECOVERS(state: GlobalState) -> PredicateResult:
    """Requests that are submitted after the faults stop succeed."""
    for user in state.having("by_hand"):
        if user.by_hand:
            return f"{user.id} is still waiting for {user.by_hand}"
    for client, outcome in {op.client: op.outcome for op in history(state.ghost)}.items():
        if outcome != "ok":
            return f"{client}'s last operation ended with the outcome {outcome}"
    return True


def precedes(first: Operation, other: Operation) -> bool:
    """Whether an operation succeeded before the other one began."""
    return first.outcome == "ok" and (first.returned_ms or 0.0) < other.invoked_ms


def store_clients(
    servers: tuple[NodeId, ...],
    seed: int,
    *,
    count: int = CLIENTS,
    keys: tuple[str, ...] = ("x", "y"),
    **options: Any,
) -> list[Node]:
    """Create key-value clients. They use only a few keys, so that their operations conflict."""
    return [
        client(servers, n, mixed_workload(f"c{n}", seed=seed * count + n, keys=keys), **options)
        for n in range(1, count + 1)
    ]


def two_clients(client_class: type[Client], servers: tuple[NodeId, ...], seed: int) -> list[Node]:
    """Create two key-value clients of a class."""
    return [
        client(servers, n, mixed_workload(f"c{n}", seed=seed + n), kind=client_class)
        for n in (1, 2)
    ]


def counter_clients(servers: tuple[NodeId, ...], seed: int, **options: Any) -> list[Node]:
    """Create counter clients. A counter reveals any operation that is applied twice."""
    work = (partial(_increment_or_read, seed * CLIENTS + n) for n in range(1, CLIENTS + 1))
    return [client(servers, n, workload, **options) for n, workload in enumerate(work, 1)]


def _increment_or_read(seed: int, serial: int) -> Message:
    """Return an increment (two times in three) or a read, determined by the serial number."""
    return Read() if scramble(scramble(seed) + serial) % 3 == 0 else Add(1)


def client(
    servers: tuple[NodeId, ...],
    number: int,
    workload: Workload,
    every_ms: Delay = (0, 50),
    kind: type[Client] = Client,
    **options: Any,
) -> Client:
    """Create a client that retries quickly, so that servers receive duplicate requests."""
    return kind(
        f"c{number}",
        servers=servers,
        workload=workload,
        every_ms=every_ms,
        retry_ms=150,  # retry while the first request may still be in flight
        backoff_ms=(5, 30),
        give_up_ms=2 * CONVERGENCE_MS,
        operations=OPERATIONS,
        **options,
    )


def pinned_clients(
    servers: tuple[NodeId, ...],
    seed: int,
    *,
    make_operation: Callable[[int], Message],
    client_class: type[Client] = Client,
    give_up_ms: int = 2 * CONVERGENCE_MS,
    clients_per_server: int = 1,
) -> list[Node]:
    """Create `clients_per_server` clients for each replica, and pin them to that replica."""
    return [
        client_class(
            f"c{number}",
            servers=(server,),
            workload=partial(_operation, make_operation, seed * len(servers) + number),
            every_ms=(0, 80),
            retry_ms=100,
            give_up_ms=give_up_ms,
            operations=OPERATIONS // 2,
        )
        for number, server in enumerate(servers * clients_per_server, 1)
    ]


def _operation(make_operation: Callable[[int], Message], seed: int, serial: int) -> Message:
    return make_operation(scramble(scramble(seed) + serial))
