"""The peer pysyncobj: a cluster of server processes on this machine."""

import contextlib
import os
import signal
import threading
import time
from multiprocessing import get_context
from multiprocessing.managers import BaseManager
from typing import Any

import psutil

from clusterlab.real.ports import free_port

READY_LIMIT_S = 30.0
TUNED = {"autoTickPeriod": 0.001, "appendEntriesPeriod": 0.005}


class Server:
    """A server with those who write to it; it lives in a process of its own."""

    def __init__(self, addresses: list[str], *, tuned: bool) -> None:
        from pysyncobj import SyncObj, SyncObjConf, replicated

        class Store(SyncObj):  # type: ignore[misc]
            def __init__(self) -> None:
                own_address, *others = addresses
                super().__init__(own_address, others, SyncObjConf(**(TUNED if tuned else {})))
                self.values: dict[str, str] = {}

            @replicated  # type: ignore[untyped-decorator]
            def put(self, key: str, value: str) -> None:
                self.values[key] = value

        self._node = Store()
        self._acks_s: list[float] = []
        self._pacing = False

    def pid(self) -> int:
        """The id of its process."""
        return os.getpid()

    def status(self) -> tuple[bool, bool]:
        """Whether this server is ready, and whether it leads."""
        leader = self._node._getLeader()
        return bool(self._node.isReady()), leader is not None and leader == self._node.selfNode

    def write(self, callers: int, seconds: float) -> list[float]:
        """Let callers write for some time, each again as soon as its write is acknowledged.

        Returns how long each acknowledged write took, in ms.
        """
        end = time.monotonic() + seconds
        latencies: list[float] = []
        left = [callers]
        done = threading.Event()

        def again(caller: int, number: int) -> None:
            start_s = time.perf_counter()

            def over(_result: Any, error: int) -> None:
                if time.monotonic() >= end:
                    left[0] -= 1
                    if not left[0]:
                        done.set()
                    return
                if error == 0:
                    latencies.append((time.perf_counter() - start_s) * 1000)
                again(caller, number + 1)

            self._node.put(f"c{caller}", f"c{caller}:{number}", callback=over)

        for caller in range(callers):
            again(caller, 0)
        done.wait(seconds + 10)
        return latencies

    def pace(self, every_ms: float) -> None:
        """Begin to write at a steady rate, without waiting for acknowledgements."""
        self._acks_s, self._pacing = [], True
        acks = self._acks_s

        def run() -> None:
            number = 0
            while self._pacing:
                number += 1
                self._node.put(
                    "paced",
                    f"p:{number}",
                    callback=lambda _, error: None if error else acks.append(time.monotonic()),
                )
                time.sleep(every_ms / 1000)

        threading.Thread(target=run, daemon=True).start()

    def acknowledged(self) -> list[float]:
        """Stop the steady writes; returns when they were acknowledged, on the monotonic clock."""
        self._pacing = False
        return list(self._acks_s)


_local_server: list[Server] = []
"""In its process: the server, which ticks only as long as the thread that has made it lives."""


def _begin(addresses: list[str], tuned: bool) -> None:
    _local_server.append(Server(addresses, tuned=tuned))


def _server() -> Server:
    return _local_server[0]


class ServerManager(BaseManager):
    """Starts a process, and passes calls on to the server in it."""


ServerManager.register("server", _server)


class SyncObjCluster(contextlib.ExitStack):
    """A pysyncobj cluster as a context, in which all servers are ready and one leads."""

    def __init__(self, *, servers: int = 3, tuned: bool = False) -> None:
        super().__init__()
        self._tuned = tuned
        self.servers: dict[str, Any] = dict.fromkeys(free_addresses(servers))
        try:
            for address in self.servers:
                self.start(address)
            self.wait_until_ready()
        except BaseException:
            self.close()
            raise

    def start(self, address: str) -> None:
        """Start the server with this address, also after it was killed."""
        others = [other for other in self.servers if other != address]
        processes = ServerManager(ctx=get_context("spawn"))
        processes.start(_begin, ([address, *others], self._tuned))
        self.callback(processes.shutdown)
        self.servers[address] = processes.server()  # type: ignore[attr-defined]

    @property
    def pids(self) -> list[int]:
        """The process ids of the servers."""
        return [server.pid() for server in self.servers.values()]

    def wait_until_ready(self) -> str:
        """Wait until all servers are ready and one leads; returns the leader's address."""
        limit = time.monotonic() + READY_LIMIT_S
        while time.monotonic() < limit:
            status = {address: server.status() for address, server in self.servers.items()}
            leaders = [address for address, (_, leads) in status.items() if leads]
            if len(leaders) == 1 and all(ready for ready, _ in status.values()):
                return leaders[0]
            time.sleep(0.05)
        raise TimeoutError(f"the pysyncobj servers were not ready within {READY_LIMIT_S:.0f} s")

    def kill(self, address: str) -> None:
        """Kill a server with SIGKILL."""
        psutil.Process(self.servers[address].pid()).send_signal(signal.SIGKILL)


def free_addresses(count: int) -> list[str]:
    """Addresses on this machine with free ports."""
    return [f"127.0.0.1:{free_port()}" for _ in range(count)]
