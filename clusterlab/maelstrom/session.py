"""One run of a workload against running nodes: the main phase, recovery and the final reads."""

import asyncio
from collections.abc import Callable, Sequence
from copy import deepcopy
from itertools import count
from random import Random
from typing import Any

from clusterlab.maelstrom.client import Client, HistoryRecorder
from clusterlab.maelstrom.history import Op
from clusterlab.maelstrom.measurements import LagMonitor, ScheduleStats, Traffic
from clusterlab.maelstrom.nemesis import inject, plan_faults, repair, repair_all
from clusterlab.maelstrom.nodes import Nodes
from clusterlab.maelstrom.plan import Plan, PlanStep, step_boundaries
from clusterlab.maelstrom.process import POLL_S, ProgramError
from clusterlab.maelstrom.workloads import create_workload

CATCH_UP_S = 0.05
"""How far behind schedule the clients may fall before the schedule is moved back."""
SLACK_S = 0.02
"""The same for a rerun, in which the time between a fault and an operation must be kept."""
PROBE_INTERVAL_S = 0.5
SPARE_PROCESSES = 1_000_000
"""The gap between the process numbers of spare clients, which keeps them all distinct."""


class Session:
    """Drives the clients and the nemesis. Create it and run it on the cluster's event loop.

    The operations, their times and each kind of fault have their own random numbers, so none of
    them depends on the messages that the nodes send.
    """

    def __init__(self, nodes: Nodes, plan: Plan, on_progress: Callable[[str], None]) -> None:
        self.plan = plan
        self.options = options = plan.options
        self.recorder = HistoryRecorder(nodes)
        self.messages: dict[str, int] = {}
        self.traffic: Traffic = nodes.router.traffic
        self.load = ScheduleStats(options.rate if plan.steps is None else 0)
        self.failure: ProgramError | None = None
        self.is_complete = False
        self.positions: dict[Op, int] = {}
        """For each operation of the main phase, the position of its step."""
        self._nodes, self._on_progress = nodes, on_progress
        self._loop = asyncio.get_running_loop()
        self._workload = create_workload(options, self._random("operations"))
        if plan.is_hurried:
            self._workload.convergence_timeout_s = options.recovery_time
        self._clients = [
            Client(number, nodes, self.recorder, options) for number in range(options.client_count)
        ]
        self._spares = [
            Client(number, nodes, self.recorder, options, process=SPARE_PROCESSES * number)
            for number in range(options.client_count, len(nodes.names))
        ]
        """Clients for the strict check of the nodes that have no client of their own."""
        self._is_over = asyncio.Event()
        self._steps: list[PlanStep] = []
        self._start_s = self._loop.time()

    def _random(self, purpose: str) -> Random:
        return Random(f"{self.plan.seed} {purpose}")

    @property
    def steps(self) -> Sequence[PlanStep]:
        """The steps that were given, or else those that have been started so far."""
        return self._steps if self.plan.steps is None else self.plan.steps

    def end_main_phase(self) -> None:
        """Stop starting operations and faults."""
        self._is_over.set()

    async def run(self) -> None:
        """Run the workload to its end, or until a node fails."""
        try:
            await self._nodes.guard(self._phases())
        except ProgramError as error:
            self.failure, self.traffic = error, deepcopy(self.traffic)
        self.is_complete = True

    async def _phases(self) -> None:
        workload, nodes, options = self._workload, self._nodes, self.options
        if (greeting := workload.setup_request()) is not None:
            await nodes.send_setup_request(greeting)
        monitor = LagMonitor(self.load)
        try:
            await self._main_phase(monitor)
            if workload.has_final_phase:
                await repair_all(nodes)
                self._on_progress(
                    f"Waiting {options.recovery_time:g} s for the nodes to recover ..."
                )
                await asyncio.sleep(options.recovery_time)
                if workload.probes_first:
                    await self._probe()
                await self._finish(self._clients, {"final?": True})
        finally:
            monitor.stop()
        self.messages, self.traffic = dict(nodes.router.counts), deepcopy(self.traffic)
        if workload.has_final_phase:
            await self._finish(self._spares, {"final?": True, "probe?": True})
        if workload.has_probes and not workload.probes_first:
            await repair_all(nodes)
            await self._probe()
        if self.plan.has_crash:
            await asyncio.sleep(POLL_S)  # to notice a crash that the last step caused

    async def _main_phase(self, monitor: LagMonitor) -> None:
        self._start_s = self._loop.time()
        try:
            async with asyncio.TaskGroup() as group:
                try:
                    if self.plan.steps is None:
                        await self._generate(group)
                    else:
                        await self._replay_steps(self.plan.steps, group)
                finally:
                    monitor.end_requests()
        except ExceptionGroup as errors:
            raise errors.exceptions[0] from None

    @property
    def _now_s(self) -> float:
        return round(self._loop.time() - self._start_s, 6)

    async def _perform(self, position: int, client: Client, f: str, value: Any) -> None:
        first = len(self.recorder.ops)
        self.load.operations += 1
        try:
            await self._workload.perform(client, f, value)
        finally:
            self.positions.update(dict.fromkeys(self.recorder.ops[first : first + 1], position))

    # --- a new test ---

    async def _generate(self, group: asyncio.TaskGroup) -> None:
        options = self.options
        timer = self._loop.call_later(options.time_limit, self.end_main_phase)
        tasks = [group.create_task(self._run_nemesis(f)) for f in dict.fromkeys(options.nemesis)]
        tasks += [group.create_task(self._dispatch(group))] if options.rate else []
        try:
            await self._is_over.wait()
        finally:
            timer.cancel()
            for task in tasks:
                task.cancel()

    def _begin(self, client: int | None, f: str, value: Any) -> int:
        now_s = self._now_s
        self._steps.append(PlanStep(now_s, now_s, client, f, value))
        return len(self._steps) - 1

    def _end(self, position: int) -> None:
        self._steps[position] = self._steps[position]._replace(end_s=self._now_s)

    async def _run_nemesis(self, f: str) -> None:
        """Alternately inject and repair one kind of fault."""
        nodes, recorder, last_s = self._nodes, self.recorder, 0.0
        for step in plan_faults(f, self.options.nemesis_interval, nodes.names, self._random(f)):
            if step.start_s > last_s:
                await asyncio.sleep(step.start_s - last_s)
            await inject(step, nodes, recorder)
            position, last_s = self._begin(None, f, step.value), step.end_s
            try:
                await asyncio.sleep(step.end_s - step.start_s)
            finally:
                self._end(position)
                if f == "partition":  # `repair_all` deals with the other faults at the end
                    repair(step, nodes, recorder)
            if f != "partition":
                repair(step, nodes, recorder)

    async def _dispatch(self, group: asyncio.TaskGroup) -> None:
        """Start operations at random intervals. Clients take turns, and busy ones are skipped."""
        options, clients, random = self.options, self._clients, self._random("times")
        free = asyncio.Semaphore(len(clients))
        busy: set[int] = set()

        async def work(client: Client) -> None:
            f, value = self._workload.choose(client)
            position = self._begin(client.number, f, value)
            try:
                await self._perform(position, client, f, value)
            finally:
                self._end(position)
                busy.remove(client.number)
                free.release()

        due_s, number = 0.0, -1
        for started in count(1):
            await asyncio.sleep(due_s - self._now_s)
            before_s = self._now_s
            try:
                await free.acquire()
            finally:
                self.load.waiting_s += self._now_s - before_s
            while (number := (number + 1) % len(clients)) in busy:
                pass
            busy.add(number)
            group.create_task(work(clients[number]))
            if started == options.operation_count:
                self.end_main_phase()
                return
            due_s = max(due_s, self._now_s - CATCH_UP_S) + random.uniform(0, 2 / options.rate)

    # --- a rerun ---

    async def _replay_steps(self, steps: Sequence[PlanStep], group: asyncio.TaskGroup) -> None:
        """Run steps at their times. A step also waits for every operation that ended before it."""
        tasks: dict[int, asyncio.Task[None]] = {}
        delay_s = 0.0
        for at_s, position, is_end in step_boundaries(steps):
            step = steps[position]
            if step.client is not None and is_end:
                await asyncio.wait([tasks.pop(position)])
            else:
                await asyncio.sleep(at_s + delay_s - self._now_s)
            if step.client is None and is_end:
                repair(step, self._nodes, self.recorder)
            elif step.client is None:
                await inject(step, self._nodes, self.recorder)
            elif not is_end:
                work = self._perform(position, self._clients[step.client], step.f, step.value)
                tasks[position] = group.create_task(work)
            delay_s = max(delay_s, self._now_s - at_s - SLACK_S)

    # --- the end of a test ---

    async def _finish(self, clients: Sequence[Client], flags: dict[str, Any]) -> None:
        for client in clients:
            client.flags = flags
        await asyncio.gather(*map(self._workload.finish, clients))

    async def _probe(self) -> None:
        """Repeat the strict check's reads until the nodes agree, or have had time enough."""
        clients = [*self._clients, *self._spares][: len(self._nodes.names)]
        deadline = self._loop.time() + self.options.recovery_time
        with self._nodes.router.uncounted():
            for attempt in count(1):
                is_last = self._loop.time() >= deadline
                for client in clients:
                    client.flags = {"probe?": True, "attempt": attempt}
                if await self._workload.probe(clients) or is_last:
                    return
                await asyncio.sleep(min(PROBE_INTERVAL_S, deadline - self._loop.time()))
