"""One run of a workload against running nodes: the main phase, recovery and the final reads."""

import asyncio
from collections.abc import Callable
from random import Random

from clusterlab.maelstrom.client import Client, Recorder
from clusterlab.maelstrom.nemesis import disturb, repair_all
from clusterlab.maelstrom.nodes import Nodes
from clusterlab.maelstrom.options import Options
from clusterlab.maelstrom.process import ProgramError
from clusterlab.maelstrom.workloads import create_workload

CATCH_UP_S = 0.05
"""How far behind schedule the clients may fall before the missed operations are skipped."""
PROBE_INTERVAL_S = 0.5


class Session:
    """Drives the clients and the nemesis. Create it and run it on the cluster's event loop."""

    def __init__(
        self, nodes: Nodes, options: Options, random: Random, say: Callable[[str], None]
    ) -> None:
        self.options = options
        self.recorder = Recorder(nodes)
        self.messages: dict[str, int] = {}
        self.failure: ProgramError | None = None
        self._nodes, self._random, self._say = nodes, random, say
        self._loop = asyncio.get_running_loop()
        self._workload = create_workload(options, random)
        self._clients = [
            Client(number, nodes, self.recorder, options) for number in range(options.client_count)
        ]
        self._is_over = asyncio.Event()
        self._next_s, self._started = 0.0, 0

    def end_main_phase(self) -> None:
        """Stop starting operations and faults."""
        self._is_over.set()

    async def run(self) -> None:
        """Run the workload to its end, or until a node fails."""
        try:
            await self._nodes.guard(self._phases())
        except ProgramError as error:
            self.failure = error

    async def _phases(self) -> None:
        workload, nodes, options = self._workload, self._nodes, self.options
        if (greeting := workload.greeting()) is not None:
            await nodes.greet(greeting)
        await self._main_phase()
        if workload.has_final_phase:
            await repair_all(nodes)
            self._say(f"Waiting {options.recovery_time:g} s for the nodes to recover ...")
            await asyncio.sleep(options.recovery_time)
            for client in self._clients:
                client.flags = {"final?": True}
            await asyncio.gather(*map(workload.finish, self._clients))
        self.messages = dict(nodes.router.counts)
        if workload.has_probes:
            await repair_all(nodes)
            await asyncio.gather(*map(self._probe, self._clients[: len(nodes.names)]))

    async def _main_phase(self) -> None:
        options = self.options
        timer = self._loop.call_later(options.time_limit, self.end_main_phase)
        self._next_s = self._loop.time()
        faults = [
            asyncio.create_task(
                disturb(fault, options.nemesis_interval, self._nodes, self.recorder, self._random)
            )
            for fault in dict.fromkeys(options.nemesis)
        ]
        over = asyncio.create_task(self._is_over.wait())
        workers = [asyncio.create_task(self._work(c, over)) for c in self._clients if options.rate]
        try:
            await asyncio.gather(over, *workers)
        finally:
            timer.cancel()
            for task in (over, *workers, *faults):
                task.cancel()
        for result in await asyncio.gather(*faults, return_exceptions=True):
            if isinstance(result, Exception):
                raise result

    async def _work(self, client: Client, over: asyncio.Task[object]) -> None:
        """Perform operations at random intervals, which all clients take turns to use."""
        while True:
            now = self._loop.time()
            due = max(self._next_s, now - CATCH_UP_S)
            self._next_s = due + self._random.uniform(0, 2 / self.options.rate)
            await asyncio.wait([over], timeout=max(0, due - now))
            if self._is_over.is_set():
                return
            self._started += 1
            if self._started == self.options.operation_count:
                self.end_main_phase()
            await self._workload.perform(client, *self._workload.choose(client))

    async def _probe(self, client: Client) -> None:
        """Repeat the strict check's reads until they succeed, or the node has had time enough."""
        client.flags = {"probe?": True}
        deadline = self._loop.time() + self.options.recovery_time
        while not await self._workload.probe(client) and self._loop.time() < deadline:  # noqa: ASYNC110
            await asyncio.sleep(PROBE_INTERVAL_S)
