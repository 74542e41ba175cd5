"""Hosts in one process: the test runs them step by step, and delivers their batches."""

import time
from collections.abc import Callable
from functools import partial
from pathlib import Path
from typing import Any, ClassVar

from clusterlab.core.history import Invoke, Invoked, Returned
from clusterlab.core.network import Network
from clusterlab.core.node import WORLD, Message, Node, NodeId, Timer, durable, volatile
from clusterlab.core.trace import Trace
from clusterlab.live import records as r
from clusterlab.live.clocks import ClusterClock
from clusterlab.live.host import Host
from clusterlab.live.hosted import HostName, NodeStart, ProcessConfig, WaitingCall, journal_path
from clusterlab.live.merge import Crash, Merger
from clusterlab.live.transport import Transport
from clusterlab.live.wire import Wire, vocabulary


class Add(Message):
    number: int


class Copy(Message):
    number: int


class Copied(Message):
    number: int


class Soon(Timer):
    pass


class Bad(Message):
    how: str


class Keeper(Node):
    """A node that adds numbers, and answers once a friend has a copy."""

    friend: str
    total: int = durable(0)
    log: tuple[int, ...] = durable(())
    fired: int = volatile(0)
    clock: int = volatile(0)

    def on_invoke(self, src: str, m: Invoke) -> None:
        assert isinstance(m.operation, Add)
        self.send(WORLD, Invoked(m.operation))
        self.total += m.operation.number
        self.log += (m.operation.number,)
        self.note("adding")
        self.send(self.friend, Copy(self.total))
        self.set_timer(Soon(), 0)

    def on_copy(self, src: str, m: Copy) -> None:
        self.total = m.number
        self.send(src, Copied(m.number))

    def on_copied(self, src: str, m: Copied) -> None:
        self.send(WORLD, Returned("ok", m.number))

    def on_soon(self, t: Soon) -> None:
        self.fired += 1
        self.clock = self.now_ms

    def on_bad(self, src: str, m: Bad) -> None:
        if m.how == "raise":
            self.total += 1
            raise RuntimeError("too bad")
        self.total += 1
        self.send(WORLD, Bad("first"))
        self.send("nobody", m)

    def status(self) -> dict[str, Any]:
        return {"role": "keeper", "epoch": self.total}


class Stop(Transport):
    """The mail of one host, which the test delivers."""

    def __init__(self, world: HostHarness) -> None:
        self.world = world
        self.arrived: list[bytes] = []

    def wake(self) -> None:
        """Does nothing, since the test runs the host step by step."""

    def receive(self, timeout_s: float | None) -> list[bytes]:
        batches, self.arrived = self.arrived, []
        return batches

    def send(self, host: HostName, batch: bytes) -> None:
        self.world.before_send()
        self.world.batches.append((host, batch))

    def incarnation(self, host: HostName) -> int:
        return self.world.hosts[host].config.incarnation

    def flush(self, limit_s: float) -> None:
        self.world.flushed += 1

    def close(self) -> None:
        """Does nothing, since no connection is open."""


class ManualClock(ClusterClock):
    """A clock that the test sets."""

    at_ms: ClassVar[float] = 0.0

    def now_ms(self) -> float:
        return self.at_ms


class HostHarness:
    """Several hosts in this process, which the test runs step by step."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self.hosts: dict[HostName, Host] = {}
        self.batches: list[tuple[HostName, bytes]] = []
        """Those that no host has got so far."""
        self.flushed = 0
        self.before_send: Callable[[], None] = lambda: None
        self.dead: list[str] = []
        self.where: dict[NodeId, HostName] = {}
        self.nodes = [Keeper("a", friend="b"), Keeper("b", friend="a")]
        self.wire = Wire(vocabulary(self.nodes))
        self.network = Network(delay_ms=(0, 0))
        self.begun_s = time.monotonic()
        self.clock: type[ClusterClock] = ClusterClock

    def host(self, name: HostName, *nodes: Node, record: bool = True) -> Host:
        incarnation = len(self.hosts) + 1
        config = ProcessConfig(
            name,
            incarnation,
            str(self.folder),
            "",
            self.network,
            (),
            0,
            name == nodes[0].id,
            record,
        )
        host = Host(config, Wire(self.wire.classes), Stop(self), lambda: self.dead.append(name))
        host.clock = self.clock(self.begun_s)
        self.hosts[name] = host
        self.where.update((node.id, name) for node in nodes)
        host.outbox.where = self.where
        host.start_nodes([NodeStart(node) for node in nodes])
        return host

    def turn(self, *hosts: Host, at_ms: float = 0.0) -> None:
        """Deliver all batches and run all hosts, until nothing is left to do."""
        ManualClock.at_ms = at_ms
        for _ in range(20):
            batches, self.batches = self.batches, []
            for name, batch in batches:
                if name not in self.dead:
                    self.hosts[name]._transport.arrived.append(batch)  # type: ignore[attr-defined]
            for host in hosts or self.hosts.values():
                if host.config.name not in self.dead:
                    host._receive(0.0)
                    host._turn()

    def pair(self) -> tuple[Host, Host]:
        return self.host("a", self.nodes[0]), self.host("b", self.nodes[1])

    def trace(self) -> tuple[Trace, list[Crash]]:
        crashes = list[Crash]()
        return self.merged(crashes)[1], crashes

    def merged(self, crashes: list[Crash] | None = None) -> tuple[Merger, Trace]:
        trace = Trace()
        merger = Merger(
            trace, {}, (crashes if crashes is not None else []).append, 10_000, self.wire
        )
        for name, host in self.hosts.items():
            incarnation = host.config.incarnation
            merger.feed(name, [(r.INCARNATION, 0.0, incarnation)])
            frames = r.FrameReader(self.wire)
            merger.feed(
                name, frames.feed(journal_path(self.folder, name, incarnation).read_bytes())
            )
        merger.merge()
        return merger, trace

    def kinds(self, node: str) -> list[str]:
        return [event.kind for event in self.trace()[0] if event.node == node]


def add(host: Host, number: int) -> WaitingCall:
    waiting = WaitingCall(Add(number))
    host._put(partial(host._submit_call, host.config.name, waiting))
    return waiting
