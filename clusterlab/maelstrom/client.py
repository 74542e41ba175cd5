"""The clients of a test. Each sends one request at a time to its node, and records the outcome."""

from collections.abc import Awaitable, Callable
from itertools import count
from typing import Any, Literal, TypeAlias

from clusterlab.histories.recorded.edn import MAX_DEPTH
from clusterlab.maelstrom.history import Op
from clusterlab.maelstrom.nodes import Nodes
from clusterlab.maelstrom.options import Options
from clusterlab.maelstrom.router import Packet
from clusterlab.maelstrom.timeouts import TIMEOUT, Outages
from clusterlab.maelstrom.wire import DEFINITE, ERRORS, Body, Shape, is_integer, reply_problem

INVALID_REPLY = "invalid-reply"

FailurePolicy: TypeAlias = Literal["all", "definite", "none"]
"""Which errors Maelstrom records as failures. The others have an unknown outcome."""


class RequestError(Exception):
    """A request didn't succeed. If `is_definite` is true, the request had no effect."""

    def __init__(self, name: str, text: Any, *, is_definite: bool = False) -> None:
        super().__init__(name, text)
        self.is_definite = is_definite


class HistoryRecorder:
    """The history of a test, which all of its clients append to."""

    def __init__(self, nodes: Nodes) -> None:
        self.ops: list[Op] = []
        self.warned: set[tuple[str, str]] = set()
        """The kinds of warnings that have been given. Each is given only once."""
        self.outages = Outages(nodes.router.trace)
        self._router = nodes.router
        self._indexes = count()

    def begin(self, process: int, f: str, value: Any) -> Op:
        """Record an invocation. The nemesis uses a negative `process`."""
        op = Op(process, f, value, self._router.now_ms, next(self._indexes), result=value)
        self.ops.append(op)
        return op

    def end(self, op: Op) -> None:
        """Record the completion of an operation."""
        op.returned_ms, op.return_index = self._router.now_ms, next(self._indexes)


class Client:
    """A client. After an unknown outcome it continues under a new process number, as in Jepsen."""

    def __init__(
        self,
        number: int,
        nodes: Nodes,
        recorder: HistoryRecorder,
        options: Options,
        process: int = 0,
    ) -> None:
        self.number, self.process = number, process or number
        self.name, self.node = f"c{number}", nodes.names[number % len(nodes.names)]
        self.flags: dict[str, Any] = {}
        """Extra keys for the history entries of the next operations, such as `final?`."""
        self._nodes, self._recorder = nodes, recorder
        self._client_count, self._timeout_s = options.client_count, options.timeout_s
        nodes.router.join(self.name)

    async def perform(
        self,
        f: str,
        value: Any,
        action: Callable[[Op], Awaitable[Any]],
        *,
        failures: FailurePolicy = "definite",
    ) -> Op:
        """Run one operation and record it.

        Args:
            f: The type of the operation.
            value: The value of its invocation.
            action: Sends the requests, and returns the value of the completion.
            failures: The errors that count as a failure. An invalid reply never does.
        """
        router = self._nodes.router
        op = self._recorder.begin(self.process, f, value)
        op.client, op.node, op.extra = self.name, self.node, dict(self.flags)
        call = router.records.of({"type": f} if value is None else {"type": f, "value": value})
        op.events.append(router.record(self.name, "invoke", {"operation": call}))
        try:
            op.result, op.outcome = await action(op), "ok"
        except RequestError as error:
            op.error = error.args
            is_failure = failures == "all" or (failures == "definite" and error.is_definite)
            if is_failure and error.args[0] != INVALID_REPLY:
                op.outcome = "fail"
            else:
                self.process += self._client_count
        self._recorder.end(op)
        shown = op.error[0] if op.error else op.result
        op.events.append(
            router.record(self.name, "return", {"outcome": op.outcome, "value": shown})
        )
        return op

    async def request(self, body: Body, shape: Shape) -> Body:
        """Send a request to this client's node, and return the body of the reply.

        Raises:
            RequestError: The reply is an error, is invalid or didn't arrive in time.
        """
        kind, sent_ms = body["type"], self._nodes.router.now_ms
        request, future = self._nodes.router.request(self.name, self.node, body, self._timeout_s)
        packet = await future
        if packet is None:
            raise self._timeout_error(request, kind, sent_ms)
        reply: Body = packet.body
        if packet.line.count(b"[") + packet.line.count(b"{") > MAX_DEPTH and _is_too_deep(reply):
            defect: str | None = f"it is nested more than {MAX_DEPTH} levels deep"
        elif reply.get("type") == "error":
            code = reply["code"] if is_integer(reply.get("code")) else None
            name = ERRORS.get(code, "unknown") if code is not None else "unknown"
            raise RequestError(name, reply.get("text"), is_definite=code in DEFINITE)
        else:
            defect = reply_problem(kind, reply, shape)
        if defect:
            problem = f"sent an invalid reply to {kind}: {defect}"
            if self._is_first_occurrence(INVALID_REPLY, kind):
                self._warn(problem, packet.line)
            raise RequestError(INVALID_REPLY, f"{self.node} {problem}")
        return reply

    async def call(
        self,
        f: str,
        value: Any,
        fields: Body,
        shape: Shape | None = None,
        *,
        failures: FailurePolicy = "definite",
    ) -> Op:
        """Perform an operation that is one request. If `shape` has a key, that is the result."""

        async def action(_: Op) -> Any:
            reply = await self.request({"type": f, **fields}, shape or {})
            return reply[next(iter(shape))] if shape else value

        return await self.perform(f, value, action, failures=failures)

    def _timeout_error(self, request: Packet, kind: str, sent_ms: float) -> RequestError:
        """Return the error for a missing reply, and warn about it unless it's nothing new."""
        problem = f"didn't reply to {kind} within {self._timeout_s:g} s"
        outage = self._recorder.outages.since(sent_ms, self.node)
        is_up = self._nodes.members[self.node].health == "up"
        if is_up and (hint := self._nodes.missing_reply_hint(request)):
            if self._is_first_occurrence("hint", kind):
                self._warn(f"{problem}. {hint}", request.line)
        elif is_up and not outage:
            if self._is_first_occurrence(TIMEOUT, "without a fault"):
                self._warn(problem, request.line)
        elif is_up and self._is_first_occurrence(TIMEOUT, "during a fault"):
            self._nodes.setup.warn(
                f"{self.node} {problem} {outage}. That is normal for a node that has to wait for "
                "others. The report counts all timeouts."
            )
        return RequestError(TIMEOUT, f"{self.node} {problem} {outage}".rstrip())

    def _is_first_occurrence(self, error: str, detail: str) -> bool:
        is_first = (error, detail) not in self._recorder.warned
        self._recorder.warned.add((error, detail))
        return is_first

    def _warn(self, problem: str, line: bytes) -> None:
        if (process := self._nodes.members[self.node].process) is not None:
            self._nodes.setup.warn(process.describe(problem, line))


def _is_too_deep(value: Any) -> bool:
    level = [value]
    for _ in range(MAX_DEPTH - 2):
        groups = (
            container.values() if type(container) is dict else container for container in level
        )
        level = [item for group in groups for item in group if type(item) in (dict, list)]
        if not level:
            return False
    return True
