"""A client that finds the leader, retries after timeouts and records each operation's outcome.

Source: Ongaro and Ousterhout, "In Search of an Understandable Consensus Algorithm (Extended
Version)", 2014, §8, and chapter 6 of Ongaro's dissertation (2014). The `Request`, `Reply` and
`NotLeader` messages work with any leader-based protocol.

Retries are safe because every operation carries a serial number. The servers remember each client's
latest serial number and its result, so they can detect duplicates.

A timeout doesn't mean that an operation failed: it may have taken effect, or it may take effect
later. The client therefore reports an unanswered operation as `info` (outcome unknown), never as
`fail`.

Unlike in the dissertation, a client uses its own ID instead of registering a session, and sessions
never expire. A client that has lost its disk must therefore restart under a new ID, or the servers
would mistake its new operations for duplicates.
"""

from collections.abc import Callable, Iterator
from dataclasses import dataclass
from itertools import count
from typing import Any, ClassVar, Self, TypeAlias

from clusterlab.core.history import Invoke, Invoked, Outcome, Returned
from clusterlab.core.message import LOCAL_CLIENT, Tag
from clusterlab.core.node import WORLD, Delay, Message, Node, NodeId, Timer, durable, volatile
from clusterlab.core.outcomes import published_class
from clusterlab.core.spec import CompareAndSet, Get, Put, Rejection
from clusterlab.protocols.calls import CallReply

__all__ = [
    "AnswerOverdue",
    "BaseClient",
    "Client",
    "GiveUp",
    "NextOperation",
    "NotLeader",
    "Refused",
    "Reply",
    "Request",
    "RoundRobinClient",
    "TryAgain",
    "counting_writes",
    "mixed_workload",
    "scramble",
]

SERIALS_RESERVED = 1000
"""How many serial numbers one disk write reserves. A restart skips any that weren't used."""


class Request(Message, says="{operation}"):
    """Client to server: asks for `operation` to be executed. A retry has the same `serial`."""

    serial: int
    operation: Message

    def tag_in_views(self) -> Tag:
        inner = getattr(self.operation, "operation", self.operation)  # a read may carry a token
        if isinstance(inner, Get):  # its value is in the reply
            return Tag(f"Get {inner.key}")
        return Tag(type(self.operation).__name__, self.operation)


class Reply(CallReply, says=lambda m: "Done" if m.result is None else f"The result is {m.result}"):
    """Leader to client: the result of the operation with this serial number."""

    serial: int
    result: Any

    def tag_in_views(self) -> Tag:
        if self.result is None:
            return Tag("Done", ..., without_value="Answer: None")
        if self.result == {}:  # such as a statement that reads no rows
            return Tag("Done", ..., without_value="Answer: {}")
        if isinstance(self.result, bool):
            return Tag("Yes" if self.result else "No", ...)
        return Tag("Answer", self.result)


class NotLeader(
    CallReply, says=lambda m: f"I'm not the leader. Try {m.leader or 'another server'}"
):
    """Server to client: redirects the client to the last known leader.

    `leader` is None if the server doesn't know of a leader.
    """

    serial: int
    leader: NodeId | None

    def tag_in_views(self) -> Tag:
        return Tag("Not the leader", note=f"try {self.leader}" if self.leader else "")


class Refused(CallReply, says="I refuse: {reason}"):
    """Leader to client: rejects the operation and gives the reason. It had no effect."""

    serial: int
    reason: str

    def tag_in_views(self) -> Tag:
        return Tag("Refused", ..., self.reason)


def reply_with(serial: int, result: Any) -> Reply | Refused:
    """Return the message that tells a client what the state machine returned."""
    if isinstance(result, Rejection):
        return Refused(serial, result.reason)
    return Reply(serial, result)


class AnswerOverdue(Timer, says="Stop waiting for a reply, and retry"):
    """The request timeout, which fires when a request has had no reply for `retry_ms`."""


class TryAgain(Timer, says="Send the request again"):
    """Fires when the backoff after a redirect ends."""


class GiveUp(Timer, says="Give up on the request"):
    """Fires when the operation's overall deadline passes."""


class NextOperation(Timer, says="Start the next operation"):
    """Fires when it is time to start the workload's next operation."""


Workload: TypeAlias = Callable[[int], Message] | tuple[Message, ...]
"""A tuple of operations, or a function that maps a serial number (1, 2, ...) to an operation."""


class BaseClient(Node):
    """The base class for clients of a protocol that has its own messages.

    It runs one operation at a time, retries on the next server after a timeout, and records the
    history. Operations come from the client's own workload, or from outside the cluster (`WORLD`)
    as `Invoke` messages.

    Override `make_request`, and call `complete`, `reject` or `redirect` from the handlers for your
    protocol's replies.

    Args:
        servers: The IDs of the servers to send requests to.
        retry_ms: How long to wait for a reply before trying the next server.
        backoff_ms: How long to pause after a repeated redirect, or after a redirect that names no
            usable leader.
        give_up_ms: How long to keep retrying before reporting the operation as `info`.
        workload: The operations that the client runs on its own: a tuple, or a function of the
            serial number. Serial numbers are never reused, so `lambda n: Put("x", n)` writes a
            different value each time.
        every_ms: The pause before each workload operation.
        operations: How many workload operations to run, or None for no limit. The count resets when
            the client restarts.
    """

    servers: tuple[NodeId, ...]
    retry_ms: int = 500
    backoff_ms: Delay = (20, 60)
    give_up_ms: int = 8_000
    workload: Workload | None = None
    every_ms: Delay = 0
    operations: int | None = None

    # The highest serial number that may have been used. Numbers are reserved on disk before use, in
    # blocks of a thousand. If a number were reused after a restart, the servers would treat the new
    # operation as a duplicate and never execute it.
    reserved: int = durable(0)

    serial: int = volatile(0)
    operation: Message | None = volatile(None)
    server: NodeId | None = volatile(None)
    silent: NodeId | None = volatile(None)
    redirected: bool = volatile(False)
    begun: int = volatile(0)
    queue: tuple[Message, ...] = volatile(())

    why_phrases: ClassVar = {
        "redirect": "{src} said that it isn't the leader, and named {self.server} instead",
        "on_try_again": "{node} had asked a server that wasn't the leader, and now tries "
        "{self.server}",
        "begin": "{node} has a new request, and starts by asking {self.server}",
    }

    @classmethod
    def for_servers(cls, name: NodeId, servers: tuple[NodeId, ...]) -> Self:
        """Create a client with no workload, as used by a cluster's `put` and `get` methods."""
        return cls(name, servers=servers)

    def on_start(self) -> None:
        """Skip any serial numbers reserved before a restart, and start the workload."""
        self.serial = self.reserved
        if self.has_work():
            self.set_timer(NextOperation(), self.every_ms)

    # --- Starting operations ---

    def on_invoke(self, src: NodeId, m: Invoke) -> None:
        """Queue an external operation. It starts as soon as the client is idle."""
        self.queue = (*self.queue, m.operation)
        if self.operation is None:
            self.begin_next()

    def on_next_operation(self, t: NextOperation) -> None:
        """Start the next workload operation. Queued external operations take priority."""
        if self.operation is None:
            self.begin_next(with_workload=True)

    def has_work(self) -> bool:
        """Return whether the workload has any operations left."""
        if self.workload is None or (self.operations is not None and self.begun >= self.operations):
            return False
        return callable(self.workload) or self.begun < len(self.workload)

    def begin_next(self, *, with_workload: bool = False) -> None:
        """Start the next queued operation.

        If the queue is empty, start or schedule the workload's next operation instead.
        """
        if self.queue:
            operation, self.queue = self.queue[0], self.queue[1:]
            self.use_next_serial()
            self.begin(operation)
        elif self.has_work() and (with_workload or self.every_ms == 0):
            self.use_next_serial()
            assert self.workload is not None
            work = self.workload
            operation = work(self.serial) if callable(work) else work[self.begun]
            self.begun += 1
            self.begin(operation)
        else:
            self.cancel_timer(AnswerOverdue())
            self.cancel_timer(GiveUp())
            if self.has_work():
                self.set_timer(NextOperation(), self.every_ms)

    def use_next_serial(self) -> None:
        """Advance to a serial number that this client has never used, even before a restart."""
        # Raft §8: "The solution is for clients to assign unique serial numbers to every command."
        if self.serial >= self.reserved:
            self.reserved = self.serial + SERIALS_RESERVED
        self.serial += 1

    def begin(self, operation: Message) -> None:
        """Record the operation's invocation in the history, and send it to a server."""
        self.operation = operation
        self.redirected = False
        self.send(WORLD, Invoked(operation))
        self.set_timer(GiveUp(), self.give_up_ms)
        if self.id.startswith(LOCAL_CLIENT):
            self.server, self.silent = self.servers[0], None
        elif self.server is None:
            # Raft §8: "When a client first starts up, it connects to a randomly-chosen server."
            self.server = self.choose(self.servers)
        self.send_current_request()

    def send_current_request(self) -> None:
        """Send the current request to the presumed leader, and start the retry timer."""
        assert self.server is not None
        self.send(self.server, self.make_request(self.serial, self.request_payload()))
        self.set_timer(AnswerOverdue(), self.retry_ms)

    def make_request(self, serial: int, operation: Message) -> Message:
        """Return the message that asks a server to execute an operation.

        Args:
            serial: The operation's serial number, which a retry reuses. The reply must include it.
            operation: The operation, such as `Put("x", 1)`.
        """
        return Request(serial, operation)

    def request_payload(self) -> Message:
        """Return the operation to put in the request. Subclasses can wrap the operation here."""
        assert self.operation is not None
        return self.operation

    # --- Replies and timeouts ---

    def complete(self, src: NodeId, serial: int, result: Any) -> None:
        """Report an operation's result, and send the next request to the server that replied.

        A late or duplicate reply is ignored, here and in `reject` and `redirect`.

        Args:
            src: The server that replied.
            serial: The serial number in the reply.
            result: The result of the operation.
        """
        if self.operation is not None and serial == self.serial:
            self.server, self.silent = src, None
            self.end("ok", result)

    def reject(self, serial: int, reason: str) -> None:
        """Report an operation as failed. Call this only if it definitely had no effect."""
        if self.operation is not None and serial == self.serial:
            self.end("fail", reason)

    def redirect(self, src: NodeId, serial: int, leader: NodeId | None = None) -> None:
        """Retry at `leader`, or at the next server after a backoff if `src` named no leader."""
        if self.operation is None or serial != self.serial or src != self.server:
            return
        # Raft §8: "that server will reject the client's request and supply information about the
        # most recent leader it has heard from". Ignore a hint that points to the sender, or to a
        # server that has just timed out.
        hint = leader if leader not in (src, self.silent) else None
        self.server = hint if hint is not None else self.server_after(src)
        if hint is not None and not self.redirected:
            self.redirected = True
            self.send_current_request()
        else:
            # Back off, or two servers that point to each other would cause a tight retry loop.
            self.cancel_timer(AnswerOverdue())
            self.set_timer(TryAgain(), self.backoff_ms)

    def on_try_again(self, t: TryAgain) -> None:
        """Resend the request after the backoff."""
        if self.operation is not None:
            self.send_current_request()

    def on_answer_overdue(self, t: AnswerOverdue) -> None:
        """Retry the request on the next server, with the same serial number.

        The client can't tell whether the first server has crashed, is unreachable or is just slow.
        """
        # Raft §8: "If the leader crashes, client requests will time out; clients then try again
        # with randomly-chosen servers." We use round-robin order instead.
        if self.operation is not None:
            self.redirected = False
            # A local client has only its own server's hints to go by.
            self.silent = None if self.id.startswith(LOCAL_CLIENT) else self.server
            self.server = self.server_after(self.server)
            self.send_current_request()

    def on_give_up(self, t: GiveUp) -> None:
        """Report the operation as `info`: it may have taken effect, or may still do so."""
        if self.operation is not None:
            self.end("info", None)

    def server_after(self, server: NodeId | None) -> NodeId:
        """Return the server that follows `server` in round-robin order."""
        if server not in self.servers:
            return self.servers[0]
        return self.servers[(self.servers.index(server) + 1) % len(self.servers)]

    def end(self, outcome: Outcome, value: Any) -> None:
        """Record the operation's outcome in the history, and start the next operation."""
        self.operation = None
        self.cancel_timer(TryAgain())
        self.send(WORLD, Returned(outcome, value))
        self.begin_next()

    def status(self) -> dict[str, Any]:
        return {"role": "client", "epoch": 0, "label": "waiting" if self.operation else "idle"}

    def describe_change(self, name: str, before: Self) -> str:
        if name == "operation" and self.operation and self.serial != before.serial:
            return f"starts {self.operation!r}"
        if name == "server" and before.server not in (None, self.server):
            return f"switches to {self.server}"
        return ""


class Client(BaseClient):
    """A client for servers that answer a `Request` with `Reply`, `NotLeader` or `Refused`.

    `BaseClient` describes its arguments.
    """

    client_request_class = Request

    def on_reply(self, src: NodeId, m: Reply) -> None:
        """Complete the operation."""
        self.complete(src, m.serial, m.result)

    def on_refused(self, src: NodeId, m: Refused) -> None:
        """Report the operation as failed. The server rejected it, so it had no effect."""
        self.reject(m.serial, m.reason)

    def on_not_leader(self, src: NodeId, m: NotLeader) -> None:
        """Retry at another server."""
        self.redirect(src, m.serial, m.leader)


class RoundRobinClient(Client):
    """A client that rotates through the servers, like a round-robin load balancer.

    With a single primary, the only effect is extra redirects. During a split brain, the client
    writes to both primaries, so its reads can miss writes that went to the other primary.
    """

    def begin(self, operation: Message) -> None:
        """Send the operation to the next server, even if the previous one was the leader."""
        self.server = self.server_after(self.server)
        super().begin(operation)


def is_published_client(node: Node) -> bool:
    """Whether a node is a built-in client, which sends nothing but requests."""
    return issubclass(published_class(node) or Node, BaseClient)


# --- Workloads -------------------------------------------------------------------------------
# Workloads are pure functions of the serial number, so they are the same in every engine and run.


def operations_of(workload: Workload) -> Iterator[Message]:
    """Return a workload's operations in order. A function gives an endless sequence.

    >>> next(operations_of(counting_writes())), list(operations_of((Get("x"),)))
    (Put(key='x', value='x:1'), [Get(key='x')])
    """
    return map(workload, count(1)) if callable(workload) else iter(workload)


@dataclass(frozen=True)
class _CountingWrites:
    prefix: str
    keys: int

    def __call__(self, serial: int) -> Message:
        key = self.prefix if self.keys == 1 else f"{self.prefix}{serial % self.keys}"
        return Put(key, f"{self.prefix}:{serial}")


def counting_writes(prefix: str = "x", keys: int = 1) -> Workload:
    """Return a workload of puts with unique values, which makes lost writes easy to detect.

    Args:
        prefix: The prefix for keys and values. Give each client a different prefix.
        keys: How many keys to write to in rotation. If `keys` is 1, the key is named `prefix`.

    >>> write = counting_writes("a", keys=2)
    >>> write(1), write(2)
    (Put(key='a1', value='a:1'), Put(key='a0', value='a:2'))
    """
    return _CountingWrites(prefix, keys)


@dataclass(frozen=True)
class _MixedWorkload:
    prefix: str
    seed: int
    keys: tuple[str, ...]

    def __call__(self, serial: int) -> Message:
        draw = scramble(scramble(self.seed) + serial)
        key = self.keys[draw % len(self.keys)]
        kind = draw // 1000 % 10
        if kind < 4:
            return Get(key)
        if kind < 8:
            return Put(key, f"{self.prefix}:{serial}")
        # Expect a value that this client may have written recently, so that some swaps succeed.
        earlier = max(1, serial - 1 - draw // 100_000 % 4)
        return CompareAndSet(key, f"{self.prefix}:{earlier}", f"{self.prefix}:{serial}")


def mixed_workload(
    prefix: str = "x", seed: int = 0, keys: tuple[str, ...] = ("x", "y", "z")
) -> Workload:
    """Return a workload of 40% gets, 40% puts and 20% compare-and-sets, with unique values.

    Args:
        prefix: The prefix for written values. Give each client a different prefix.
        seed: The seed that determines the sequence of operations.
        keys: The keys to operate on, which all clients share.

    >>> work = mixed_workload("a", seed=1)
    >>> work(7) == work(7)
    True
    """
    return _MixedWorkload(prefix, seed, keys)


def scramble(number: int) -> int:
    """Hash `number` to a pseudorandom 64-bit integer with SplitMix64 (Steele et al., 2014).

    >>> scramble(1) == scramble(1) != scramble(2)
    True
    """
    mask = 2**64 - 1
    z = (number + 1) * 0x9E3779B97F4A7C15 & mask
    z = (z ^ (z >> 30)) * 0xBF58476D1CE4E5B9 & mask
    z = (z ^ (z >> 27)) * 0x94D049BB133111EB & mask
    return z ^ (z >> 31)
