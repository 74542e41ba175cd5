"""The nodes of a cluster: starting and initializing their programs, and crashing or pausing them.

Everything here runs on the cluster's event loop.
"""

import asyncio
import shutil
import signal
from collections.abc import Awaitable, Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path
from random import Random
from typing import Any

from clusterlab.core.faults import Fault, Health, Kill, Pause, Restart, Resume, has_effect
from clusterlab.core.files.text import file_name
from clusterlab.core.network import Network
from clusterlab.core.trace import Trace
from clusterlab.maelstrom.process import (
    Limits,
    NodeLog,
    NodeProcess,
    ProcessCallbacks,
    ProgramError,
)
from clusterlab.maelstrom.router import Packet, Router
from clusterlab.maelstrom.wire import Body, printable, reply_problem


@dataclass(frozen=True)
class NodeSetup:
    """How to run the nodes."""

    command: Sequence[str]
    data: Path
    """The directory that contains each node's data directory."""
    logs: Path
    limits: Limits
    init_timeout_s: float
    warn: Callable[[str], None]


@dataclass
class ManagedNode:
    """A node, across all of its restarts."""

    folder: Path
    log: NodeLog
    client: str
    """The client that initializes this node."""
    process: NodeProcess | None = None
    health: Health = "dead"
    is_ready: bool = False
    """Whether the node may receive messages from its peers."""
    backlog: list[Packet] = field(default_factory=list)
    backlog_bytes: int = 0
    setup_requests: dict[str, Body] = field(default_factory=dict)
    """The requests that the node gets after every start, keyed by type. The first is `init`."""
    starting: asyncio.Task[None] | None = None


class Nodes:
    """Runs one copy of a program for each server in the trace, connected by a `Router`."""

    def __init__(self, trace: Trace, network: Network, random: Random, setup: NodeSetup) -> None:
        self.router = Router(trace, network, random, self._receive, setup.warn)
        self.names: list[str] = list(trace.meta["servers"])
        self.setup = setup
        self.members: dict[str, ManagedNode] = {}
        self.failures: dict[str, ProgramError] = {}
        """The nodes that have failed and haven't been restarted since."""
        self.on_log: Callable[[str], None] | None = None
        self._guards: set[asyncio.Future[None]] = set()
        self._error: BaseException | None = None
        asyncio.get_running_loop().set_exception_handler(self._on_internal_error)

    async def start(self) -> None:
        """Start every node, and wait until all of them have replied to `init`."""
        for number, name in enumerate(self.names):
            folder = self.setup.data / file_name(name)
            folder.mkdir()
            log = NodeLog(self.setup.logs / f"{file_name(name)}.log", self.setup.limits.log_bytes)
            init = {"type": "init", "node_id": name, "node_ids": self.names}
            self.members[name] = ManagedNode(
                folder, log, f"c{number}", setup_requests={"init": init}
            )
        for name in self.names:
            self.router.record(name, "start", {})
            self._spawn(name)
        await self.guard(self._initialize(self.names))

    def _spawn(self, name: str) -> None:
        member, setup = self.members[name], self.setup
        listener = ProcessCallbacks(
            partial(self._on_line, name), self._fail, partial(self._on_log, name)
        )
        member.process = NodeProcess(
            name, setup.command, member.folder, member.log, limits=setup.limits, listener=listener
        )
        member.health, member.is_ready = "up", False

    async def _initialize(self, names: Sequence[str]) -> None:
        async def greet(name: str) -> None:
            for body in list(self.members[name].setup_requests.values()):
                await self._request_ack(name, body)

        def admit_peers() -> None:
            for name in names:
                self.members[name].is_ready = True
                self._drain(name)

        # Many programs fail if a peer's message arrives before `init`. Some programs contact their
        # peers before they reply to `init`, so the messages can't be held back indefinitely.
        timer = asyncio.get_running_loop().call_later(self.setup.init_timeout_s / 2, admit_peers)
        try:
            await asyncio.gather(*map(greet, names))
        finally:
            timer.cancel()
        admit_peers()

    async def send_setup_request(self, body: Body) -> None:
        """Send a request such as `topology` to every node, now and after every restart."""
        for member in self.members.values():
            member.setup_requests[body["type"]] = body
        up = [name for name, member in self.members.items() if member.health == "up"]
        await self.guard(asyncio.gather(*(self._request_ack(name, body) for name in up)))

    async def _request_ack(self, name: str, body: Body) -> None:
        """Send a request that a node must acknowledge. If it doesn't, the node fails."""
        member, timeout_s, kind = self.members[name], self.setup.init_timeout_s, body["type"]
        process = member.process
        assert process is not None
        request, future = self.router.request(member.client, name, body, timeout_s)
        reply = await future
        if reply is None and member.health == "up":
            hint = self.missing_reply_hint(request) or (
                f'Reply with "{kind}_ok" and flush standard output. If the program starts slowly, '
                "raise --init-timeout"
            )
            process.fail(f"didn't reply to {kind} within {timeout_s:g} s. {hint}", request.line)
        elif reply is not None:
            # Maelstrom checks only the type of the reply to `init`.
            checked = {"type": reply.body.get("type")} if kind == "init" else reply.body
            if problem := reply_problem(kind, checked, {}):
                process.fail(f"sent an invalid reply to {kind}: {problem}", reply.line)

    def missing_reply_hint(self, request: Packet) -> str:
        """Return the likely reason why a request got no reply, or "" if there is no evidence."""
        process = self.members[request.dest].process
        if unmatched := self.router.unmatched.pop(request.src, None):
            return (
                f'Set "in_reply_to" to the request\'s "msg_id" ({request.body["msg_id"]}). '
                f"{request.src} ignored {printable(unmatched.line)}"
            )
        if process is not None and process.unfinished_line:
            text = printable(bytes(process.unfinished_line))
            return f"End each message with a newline. There is none after {text}"
        return ""

    # --- messages ---

    def _on_line(self, name: str, line: bytes) -> None:
        try:
            self.router.accept(name, line)
        except ValueError as error:
            process = self.members[name].process
            assert process is not None
            process.fail(str(error), line)

    def _on_log(self, name: str, data: bytes) -> None:
        if self.on_log is not None:
            for line in data.splitlines():
                self.on_log(f"{name}: {printable(line, 2000)}")

    def _receive(self, packet: Packet) -> None:
        member = self.members[packet.dest]
        if member.health == "dead" or member.process is None:
            self.router.drop(packet, "dead")
        elif member.health == "up" and (member.is_ready or self._is_for_startup(packet)):
            member.process.write(self.router.deliver(packet))
        elif member.backlog_bytes > self.setup.limits.unread_bytes:
            self.router.drop(packet, "lost")
        else:
            member.backlog.append(packet)
            member.backlog_bytes += packet.size

    def _is_for_startup(self, packet: Packet) -> bool:
        """Whether a packet is a greeting, or the reply of a service."""
        if packet.sender in self.router.clients:
            kind = (packet.body or {}).get("type")
            return isinstance(kind, str) and kind in self.members[packet.dest].setup_requests
        return packet.sender not in self.members

    def _drain(self, name: str) -> None:
        member = self.members[name]
        backlog, member.backlog, member.backlog_bytes = member.backlog, [], 0
        for packet in backlog:
            self._receive(packet)

    # --- faults ---

    def apply(self, fault: Fault) -> bool:
        """Apply a fault, and return whether it took effect."""
        if not isinstance(fault, Kill | Restart | Pause | Resume):
            return self.router.apply(fault)
        name, member = fault.node, self.members[fault.node]
        if not has_effect(fault, member.health) or member.process is None:
            return False
        if isinstance(fault, Restart):
            if fault.disk == "lose":
                shutil.rmtree(member.folder, ignore_errors=True)
            member.folder.mkdir(exist_ok=True)
            self._spawn(name)
            self.failures.pop(name, None)
            member.starting = asyncio.create_task(self._initialize([name]))
        elif isinstance(fault, Kill):
            member.process.kill()
            self._mark_dead(member)
        else:
            member.process.send_signal(signal.SIGSTOP if fault.kind == "pause" else signal.SIGCONT)
            member.health = "paused" if fault.kind == "pause" else "up"
        self.router.traffic.count_fault(fault.kind)
        seq = self.router.record(name, fault.kind, fault.data())
        if isinstance(fault, Restart):
            self.router.record(name, "start", {}, seq)
        self._drain(name)
        return True

    async def wait_until_started(self, name: str) -> None:
        """Wait until a restarted node has been initialized, or has failed."""
        if (task := self.members[name].starting) is not None:
            with suppress(ProgramError):
                await self.guard(asyncio.wait([task]), only=name)

    @staticmethod
    def _mark_dead(member: ManagedNode) -> None:
        member.health = "dead"
        if member.starting is not None:
            member.starting.cancel()

    # --- failures ---

    def _fail(self, error: ProgramError) -> None:
        self._mark_dead(self.members[error.node])
        self.router.record(error.node, "error", {"error": str(error).partition("\n")[0]})
        self._drain(error.node)
        self.failures[error.node] = error
        if not self._guards:  # otherwise `guard` raises the error
            self.setup.warn(str(error))
        self._wake_guards()

    def _on_internal_error(self, _: asyncio.AbstractEventLoop, context: dict[str, Any]) -> None:
        if "handle" in context:  # a callback raised an exception, for example on a full disk
            self._error = self._error or context.get("exception")
            self._wake_guards()

    def _wake_guards(self) -> None:
        for alarm in self._guards:
            if not alarm.done():
                alarm.set_result(None)

    async def guard[T](self, work: Awaitable[T], only: str | None = None) -> T:
        """Wait for `work`, but cancel it and raise ProgramError as soon as a node has failed.

        Args:
            work: What to wait for.
            only: If given, the failures of other nodes are ignored.
        """
        task = asyncio.ensure_future(work)
        try:
            while True:
                if self._error is not None:
                    raise self._error
                for name, failure in self.failures.items():
                    if only in (None, name):
                        raise failure
                if task.done():
                    return task.result()
                alarm = asyncio.get_running_loop().create_future()
                self._guards.add(alarm)
                try:
                    await asyncio.wait([task, alarm], return_when=asyncio.FIRST_COMPLETED)
                finally:
                    self._guards.discard(alarm)
        finally:
            task.cancel()

    def stop(self) -> None:
        """Kill every node and close the logs."""
        processes = [member.process for member in self.members.values() if member.process]
        for process in processes:
            if process.is_running:
                process.send_signal(signal.SIGKILL)
        for process in processes:
            process.kill(strays=False)  # removing the data directory kills those
        for member in self.members.values():
            member.log.close()
