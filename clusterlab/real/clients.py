"""Clients of real servers, their workloads, and the threads that run them."""

import json
import random
import threading
import time
from abc import ABC, abstractmethod
from collections.abc import Callable, Collection
from concurrent.futures import Future
from typing import Any, TypeAlias

from clusterlab.core.delays import Delay, draw_ms
from clusterlab.core.faults import Health
from clusterlab.core.history import Outcome, Returned
from clusterlab.core.node import Message, Node, NodeId
from clusterlab.core.trace_events import EventData, EventKind

Workload: TypeAlias = Callable[[int], Message] | tuple[Message, ...]
"""A tuple of operations, or a function that maps a sequence number (1, 2, ...) to an operation."""


class Refused(Exception):  # noqa: N818 - the name describes the outcome
    """The operation definitely had no effect."""


def decode_value(text: str) -> Any:
    """Return a stored value. Our clients write JSON, but other clients may write any text."""
    try:
        return json.loads(text)
    except ValueError:
        return text


class Caller(Node):
    """A client that runs one operation at a time, either from its workload or on request.

    Args:
        at: The only server to contact. If None, the client moves on to the next server whenever the
            current server doesn't respond.
        workload: The operations to run automatically, as a tuple or as a function that maps a
            sequence number to an operation.
        every_ms: The delay before each workload operation, or a range from which each delay is
            chosen at random.
        operations: The number of workload operations to run, or None for no limit.
        give_up_ms: The timeout after which a workload operation is recorded as `info` (unknown
            outcome).
    """

    at: NodeId | None = None
    workload: Workload | None = None
    every_ms: Delay = 0
    operations: int | None = None
    give_up_ms: int = 8_000


class AdminConnection:
    """A thread-safe admin connection to one server. Network faults don't affect it."""

    def __init__(self, connection: Any) -> None:
        self._connection = connection
        self._lock = threading.Lock()

    def ask(self, *request: Any, **options: Any) -> Any:
        """Send a request and return the response. Concurrent callers take turns."""
        with self._lock:
            return self._connection.ask(*request, **options)

    def close(self) -> None:
        """Close the connection after any request in progress has finished."""
        with self._lock:
            self._connection.close()


class Session(ABC):
    """A client's connections to the servers. Only one thread may use a session at a time."""

    is_crashed: bool = False
    """Whether the client has crashed.

    A crashed client sends no more requests, but requests that are in flight may still complete.
    """
    connections: Collection[Any] = ()
    """The connections."""

    @abstractmethod
    def execute(self, operation: Message, limit_s: float) -> Any:
        """Run the operation and return its result.

        Raises:
            Refused: If the operation definitely had no effect. Any other exception means that the
                outcome is unknown.
        """

    def close(self) -> None:
        """Close all open connections."""
        for connection in self.connections:
            connection.close()


RecordEvent: TypeAlias = Callable[[NodeId, EventKind, EventData], None]
"""Records a client event in the trace, given the client's name, the event kind and the data."""


class ClientRunner:
    """A running client: its session, its health and, if it has a workload, its thread."""

    def __init__(self, node: Caller, connect: Callable[[], Session], record: RecordEvent) -> None:
        self.node = node
        self.health: Health = "up"
        self._connect, self._record = connect, record
        self._session: Session | None = None
        self._busy = threading.Lock()
        self._unpaused = threading.Event()
        self._unpaused.set()
        self._incarnation = 0
        self._start_thread()

    def start_operation(self, operation: Message, limit_s: float) -> Future[Returned | None]:
        """Call `run_operation` in a thread, which doesn't delay the program's exit."""
        result = Future[Returned | None]()

        def run() -> None:
            try:
                result.set_result(self.run_operation(operation, limit_s))
            except BaseException as error:  # noqa: BLE001 - the caller raises it
                result.set_exception(error)

        threading.Thread(target=run, name=f"client {self.node.id}", daemon=True).start()
        return result

    def run_operation(self, operation: Message, limit_s: float) -> Returned | None:
        """Run one operation and record it. Return None if the client is down, busy or killed."""
        end = time.monotonic() + limit_s
        if self.health != "up" or not self._busy.acquire(timeout=limit_s):
            return None
        try:
            incarnation = self._incarnation
            self._record(self.node.id, "invoke", {"operation": operation})
            outcome, value = self._outcome(operation, max(end - time.monotonic(), 0.01))
            if incarnation != self._incarnation:
                return None  # the client was killed in the meantime, so the result is lost
            self._record(self.node.id, "return", {"outcome": outcome, "value": value})
            return Returned(outcome, value)
        finally:
            self._busy.release()

    def _outcome(self, operation: Message, limit_s: float) -> tuple[Outcome, Any]:
        try:
            session = self._session = self._session or self._connect()
            try:
                return "ok", session.execute(operation, limit_s)
            finally:
                if session.is_crashed:
                    session.close()
        except Refused as refusal:
            return "fail", str(refusal)
        except Exception:  # noqa: BLE001 - after any error, the outcome is unknown
            return "info", None

    def _start_thread(self) -> None:
        if self.node.workload is not None:
            threading.Thread(
                target=self._run_workload,
                args=(self._incarnation,),
                name=f"client {self.node.id}",
                daemon=True,
            ).start()

    def _run_workload(self, incarnation: int) -> None:
        node, number = self.node, 0
        work = node.workload
        assert work is not None
        last = node.operations if callable(work) else min(node.operations or len(work), len(work))
        while (last is None or number < last) and incarnation == self._incarnation:
            time.sleep(draw_ms(node.every_ms, random.SystemRandom().random) / 1000)
            self._unpaused.wait()
            if incarnation == self._incarnation:
                number += 1
                operation = work(number) if callable(work) else work[number - 1]
                self.run_operation(operation, node.give_up_ms / 1000)

    def kill(self) -> None:
        """Crash the client. A request that it has already sent may still take effect."""
        self.health = "dead"
        self._incarnation += 1
        session, self._session = self._session, None
        if session is not None:
            session.is_crashed = True
            # If another thread is using the session, that thread closes it.
            if self._busy.acquire(blocking=False):
                session.close()
                self._busy.release()
        self._unpaused.set()

    def pause(self) -> None:
        """Stop starting new operations."""
        self.health = "paused"
        self._unpaused.clear()

    def resume(self) -> None:
        """Resume the client. If the client had crashed, restart its workload from the beginning."""
        was_dead = self.health == "dead"
        self.health = "up"
        self._unpaused.set()
        if was_dead:
            self._start_thread()
