"""`ProgramCluster`: a cluster whose nodes are programs that speak Maelstrom's protocol."""

import os
import sys
from collections.abc import Callable, Sequence
from concurrent.futures import Future
from pathlib import Path
from random import Random
from typing import Any, TypeAlias

from clusterlab._runtime import windows
from clusterlab._runtime.background import IN_BROWSER, NO_PROCESSES
from clusterlab._runtime.real_time import RealTimeControl
from clusterlab.core.cluster import BaseCluster, check_settings
from clusterlab.core.errors import (
    EngineUnavailable,
    OperationFailed,
    OperationUnknown,
    ScenarioError,
)
from clusterlab.core.naming.lookup import check_name
from clusterlab.core.network import Network
from clusterlab.core.node import Message, NodeId
from clusterlab.core.requests import OPERATION_LIMIT_MS
from clusterlab.maelstrom.clues import Evidence
from clusterlab.maelstrom.engine import ProgramEngine, is_definite
from clusterlab.maelstrom.explain import Explainer
from clusterlab.maelstrom.nodes import NodeSetup
from clusterlab.maelstrom.options import Options
from clusterlab.maelstrom.plan import Plan
from clusterlab.maelstrom.process import Limits, find_command
from clusterlab.maelstrom.report import Report, check_ops
from clusterlab.maelstrom.session import Session
from clusterlab.maelstrom.wire import Body, short_json
from clusterlab.maelstrom.workloads.base import CheckResults

Command: TypeAlias = str | os.PathLike[str] | Sequence[str | os.PathLike[str]]

_CLUSTER_SETTINGS = {
    *("nodes", "node_count", "latency", "latency_dist", "loss", "duplicate", "init_timeout"),
    *("max_message_rate", "log_stderr", "log_net_send", "log_net_recv"),
}


def _to_stderr(text: str) -> None:
    sys.stderr.write(f"{text}\n")


class ProgramCluster(BaseCluster):
    """A cluster of processes, written in any language, that speak Maelstrom's protocol.

    You can pass it to `watch`, and inject the same crashes, pauses and network faults as in any
    other cluster. The programs use their own clocks and random numbers, so a run can be replayed
    from its trace, but it can't be reproduced from a seed. To simulate an ordinary Python program
    instead, see `clusterlab.programs`.

    Args:
        command: The program, or a list of the program and its arguments.
        nodes: The number of nodes, which are named n0, n1 and so on, or a list of names.
        network: The delay, loss and duplication between nodes. The default adds none.
        seed: Seeds the operations, the faults and their schedule, and the network's delays.
        init_timeout: How long a node may take to reply to `init`, in seconds.
        limits: The limits on each node's output.
        logs: A directory for each node's standard error. By default, logs are deleted at the end.
        warn: Called with a description of each crash, and of the first bad or missing replies.

    Raises:
        ScenarioError: The program doesn't exist, or an argument is invalid.
        ProgramError: A node failed before it replied to `init`.
    """

    def __init__(
        self,
        command: Command,
        nodes: int | Sequence[str] = 3,
        *,
        network: Network | None = None,
        seed: int | None = None,
        init_timeout: float = 10,
        limits: Limits | None = None,
        logs: str | Path | None = None,
        warn: Callable[[str], None] = _to_stderr,
    ) -> None:
        if IN_BROWSER:
            raise EngineUnavailable(NO_PROCESSES)
        windows.require_unix("running Maelstrom programs")
        arguments = find_command(command)
        size: dict[str, Any] = {"node_count": nodes} if isinstance(nodes, int) else {"nodes": nodes}
        names = Options(init_timeout=init_timeout, **size).node_ids
        seed = Random().getrandbits(32) if seed is None else seed
        check_settings(network)
        network = network or Network((0, 0))
        self._engine = engine = ProgramEngine(names, seed=seed, network=network, owner=self)
        super().__init__(RealTimeControl(engine))
        self.clues: list[Evidence] = []
        """The events that explain the first problem that `check` found."""
        self._session: tuple[Session, Future[None]] | None = None
        try:
            data, log_folder = engine.folder / "data", Path(logs or engine.folder)
            data.mkdir()
            log_folder.mkdir(parents=True, exist_ok=True)
            engine.start(
                NodeSetup(arguments, data, log_folder, limits or Limits(), init_timeout, warn)
            )
        except BaseException:
            self.stop()
            raise
        self._nodes = engine.nodes

    def wait_for_result[T](self, future: Future[T]) -> T:
        """Wait for a future's result, unless the cluster stops first.

        :meta private:
        """
        return self._engine.wait_for_result(future)

    # --- clients ---

    def request(self, node: NodeId, body: Body, limit_ms: float = OPERATION_LIMIT_MS) -> Body:
        """Send a request to a node and return the body of its reply.

        For example, `cluster.request("n0", {"type": "broadcast", "message": 7})`. A workload
        doesn't check the elements and keys that such requests change.

        Raises:
            OperationFailed: The reply is an error that means that the request had no effect.
            OperationUnknown: There was no reply, or the reply is another kind of error.
            ProgramError: The node crashed or broke the protocol.
        """
        check_name(node, self.servers)
        if not _is_request(body):
            raise ScenarioError('A request is a dict with a type, such as {"type": "read"}.')
        reply = self._engine.request(self._nodes.members[node].client, node, body, limit_ms)
        if reply is None:
            raise OperationUnknown(
                f"{node} didn't reply to {short_json(body)} within {limit_ms:,.0f} ms. The request "
                f"may or may not have taken effect. To see the node's log, call state({node!r})."
            )
        if reply.get("type") == "error":
            error = OperationFailed if is_definite(reply) else OperationUnknown
            raise error(f"{node} replied to {short_json(body)} with {short_json(reply, 200)}.")
        return reply

    def invoke(
        self, client: NodeId, operation: Message, limit_ms: float = OPERATION_LIMIT_MS
    ) -> Any:
        """Run a `Put`, `Get` or `CompareAndSet` as a lin-kv request. Client c0 uses node n0."""
        if client[:1] == "c" and client[1:].isdecimal():
            self._engine.call_on_loop(self._nodes.router.join, client)
        check_name(client, sorted(self._nodes.router.clients), "client")
        return super().invoke(client, operation, limit_ms)

    # --- workloads ---

    def start_workload(self, workload: str, **settings: Any) -> None:
        """Start one of Maelstrom's workloads in the background. Call `check` to get the verdicts.

        Args:
            workload: The name of the workload, such as `"broadcast"`.
            settings: Fields of `Options`, such as `rate=10` or `nemesis=["partition"]`. Without a
                `time_limit`, the workload runs until you call `check`, but for at most an hour.

        Raises:
            ScenarioError: A setting is invalid, or this cluster has already had a workload.
        """
        for name in settings:
            if name in _CLUSTER_SETTINGS:
                raise ScenarioError(
                    f"{name} is fixed when the cluster starts. See the arguments of ProgramCluster."
                )
            check_name(name, Options.__dataclass_fields__, "setting")
        options = Options(workload, nodes=self.servers, **{"time_limit": 3600, **settings})
        session, future = self.start_session(self._plan_for(options), lambda _: None)
        warn = self._nodes.setup.warn
        future.add_done_callback(lambda _: session.failure and warn(str(session.failure)))

    def _plan_for(self, options: Options) -> Plan:
        return Plan(self._nodes.setup.command, options, self.seed)

    def start_session(
        self, plan: Plan, on_progress: Callable[[str], None]
    ) -> tuple[Session, Future[None]]:
        """Start the workload, and return its session and a future for its end.

        :meta private:
        """
        if self._session is not None:
            raise ScenarioError(
                "This cluster has already had a workload, and its checks assume that the nodes "
                "start empty. Start a new ProgramCluster."
            )
        options, router = plan.options, self._nodes.router
        for event, is_on in (("send", options.log_net_send), ("deliver", options.log_net_recv)):
            if is_on:
                router.watchers[event] = on_progress
        self._nodes.on_log = on_progress if options.log_stderr else None
        session = self._engine.call_on_loop(Session, self._nodes, plan, on_progress)
        self._session = (session, self._engine.loop.submit(session.run()))
        return self._session

    def run_workload(self, options: Options, on_progress: Callable[[str], None]) -> Session:
        """Run a workload to its end. Call `check` afterward to get the verdicts."""
        session, future = self.start_session(self._plan_for(options), on_progress)
        self.wait_for_result(future)
        return session

    def check(self) -> Report:
        """End the workload, repair all faults, perform the final reads and check the history.

        Raises:
            ScenarioError: No workload has been started.
        """
        if self._session is None:
            raise ScenarioError("There is nothing to check yet. Call start_workload first.")
        session, future = self._session
        if not future.done():
            self._engine.call_on_loop(session.end_main_phase)
            self.run_until(future.done, float("inf"), "the final reads")
        if future.cancelled():
            self._control.check_running()
        future.result()
        ops = [op for op in session.recorder.ops if op.process >= 0]
        if session.failure:
            errors = self.trace.of("error", node=session.failure.node)
            self.clues = [Evidence(event.seq, event.data["error"]) for event in errors[-1:]]
            report = Report(session.options, ops, CheckResults(), failure=session.failure)
        else:
            report = check_ops(
                ops,
                session.options,
                session.messages,
                session.load,
                is_partial=session.plan.is_shrunk,
                outside=self._engine.requests,
            )
        report.traffic, report.load, report.seed = session.traffic, session.load, self.seed
        router = self._nodes.router
        explainer = Explainer(ops, self.trace, router.lines, router.full_at_ms)
        for problem, _ in report.shown_problems():
            clues = explainer.clues(problem)
            report.evidence[problem.kind] = explainer.lines(clues)
            self.clues = self.clues or clues
        return report


def _is_request(body: object) -> bool:
    return isinstance(body, dict) and isinstance(body.get("type"), str)
