"""`Run`, the simulated cluster that a scripted test controls."""

from collections.abc import Callable, Iterable, Iterator, Sequence
from random import Random
from typing import Any, Literal, overload, override

from clusterlab.check.invariants.replicas import with_replica_invariants
from clusterlab.core.display.words import pluralize
from clusterlab.core.effects import RawEffect, Save
from clusterlab.core.faults import Fault, Heal, Isolate, Kill, Partition, Restart
from clusterlab.core.healing import repairs
from clusterlab.core.history import Call
from clusterlab.core.network import Network
from clusterlab.core.node import Message, NodeId
from clusterlab.core.replica import ReplicaState
from clusterlab.core.trace_events import AnyEvent, EventKind, NoteEvent, SendEvent
from clusterlab.fuzz.monitor import PropertyMonitor
from clusterlab.project.sizes import size_of
from clusterlab.project.systems import System
from clusterlab.protocols.client import operations_of
from clusterlab.sim.host import Host
from clusterlab.sim.observer import Observer
from clusterlab.sim.world import World

ELECTION_MS = 3_000
"""How long a connected majority may take to elect a leader."""
OPERATION_MS = 10_000
"""How long an operation may take while the servers that it needs are up and connected."""
IDLE_LEADER_MS = 500
"""How long a new leader may leave earlier entries uncommitted before it gets another operation."""
STEPS_MAX = 100_000
POLL_MS = 10


class ExpectationError(Exception):
    """The cluster didn't do what the test expects. The message is one sentence for the learner."""


class StepWatcher(Observer):
    """Gives up on a flood of messages, or on a timer that keeps firing, and runs a test's hooks."""

    def __init__(self, world: World) -> None:
        self._world = world
        self._step_seq = 0
        self.count = len(world.hosts)
        """The number of steps so far, including each node's start."""
        self.hooks: list[Callable[[NodeId, Message | None, int], None]] = []
        """Called after each step, with its node, its message or timer, and its first event."""
        self.disk_bytes_max: int | None = None
        """The most that any server's disk has held. It isn't measured while this is None."""

    @override
    def before_step(self, host: Host, src: NodeId | None, m: Message | None) -> None:
        self.count += 1
        self._step_seq = len(self._world.trace) - 1
        if self.count > STEPS_MAX:
            raise ExpectationError(
                f"The cluster handled {STEPS_MAX:,} events in {self._world.now_ms:,.0f} ms, most "
                f"recently a {type(m).__name__} at {host.id}. Look for a timer with a tiny delay, "
                "or for messages that keep triggering each other."
            )

    @override
    def after_step(
        self, host: Host, src: NodeId | None, m: Message | None, effects: Sequence[RawEffect]
    ) -> None:
        if self.disk_bytes_max is not None and host.id in self._world.servers:
            has_saved = any(effect[0] is Save for effect in effects)
            size = size_of(list(host.disk.fields.values())) if has_saved else 0
            self.disk_bytes_max = max(self.disk_bytes_max, size)
        seq = self._step_seq  # a hook may cause another step
        for hook in self.hooks:
            hook(host.id, m, seq)


class Run:
    """One seed of a scripted test. The safety properties are checked after every step."""

    def __init__(self, system: System, seed: int, network: Network | None = None) -> None:
        if system.variant is not None:
            system = system.variant(Random(f"variant {seed}"))
        self.system = system
        self.random = Random(f"script {seed}")
        self._case_number = seed
        self.nodes = [*system.servers, *system.clients()]
        self.properties = with_replica_invariants(system.properties, self.nodes)
        self.groups = dict(system.groups)
        """The current members of each group."""
        self.sim = World(system.servers, seed=seed, network=network)
        for client in self.nodes[len(system.servers) :]:
            self.sim.add_client(client)
        self.servers, self.clients = self.sim.servers, self.sim.clients
        self.action_log: list[tuple[float, str]] = []
        """What the test did and when, for the report of a failure."""
        self.measurements: dict[str, tuple[float, float]] = {}
        """The measured value and the limit of each budget."""
        self.explored: list[tuple[int, int]] = []
        """The number of states and the depth of each model check."""
        self._calls: dict[NodeId, Call] = {}
        self._loaded: Sequence[NodeId] = ()
        self._operations: Iterator[Message] = operations_of(
            system.workload(Random(f"workload {seed}")) if system.workload else ()
        )
        self.monitor = PropertyMonitor(self.sim, self.properties)
        self.steps = StepWatcher(self.sim)
        self.sim.observers += (self.steps,)

    def case[T](self, options: Sequence[T]) -> T:
        """Select an option, such that consecutive seeds go through all combinations of options."""
        self._case_number, position = divmod(self._case_number, len(options))
        return options[position]

    # --- Expectations ---

    def expect(self, condition: object, otherwise: str) -> None:
        """Fail the test with the sentence `otherwise` unless the condition is true."""
        if not condition:
            raise ExpectationError(otherwise)

    def expect_within(
        self, limit_ms: float, condition: Callable[[], object], otherwise: str
    ) -> None:
        """Run until the condition is true. If that takes too long, fail with `otherwise`."""
        if not self.within(limit_ms, condition):
            raise ExpectationError(otherwise)

    def budget(self, what: str, used: float, limit: float) -> None:
        """Record a measurement, and fail the test if it exceeds the limit."""
        self.measurements[what] = max((used, limit), self.measurements.get(what, (0, limit)))
        self.expect(used <= limit, f"Over budget: {used:,.0f} {what}, but the limit is {limit:,}.")

    # --- Time ---

    def within(self, limit_ms: float, condition: Callable[[], object]) -> bool:
        """Run until the condition is true, and return whether that happened in time.

        The condition is checked after every event, so a fault can follow it immediately.
        """
        end_ms = self.sim.now_ms + limit_ms
        while not condition():
            if self.sim.now_ms >= end_ms:
                return False
            self._keep_clients_busy()
            self.sim.advance_until(
                lambda: bool(condition()), min(end_ms, self.sim.now_ms + POLL_MS)
            )
        return True

    def sleep(self, ms: float) -> None:
        """Let time pass."""
        self.within(ms, lambda: False)

    # --- Replicas ---

    def state(self, server: NodeId) -> ReplicaState:
        """Return a running server's `replica_state()`."""
        state = self.sim.node(server).replica_state()
        if state is None:
            raise ExpectationError(f"{server}'s replica_state returned None.")
        return state

    def up(self, among: Iterable[NodeId]) -> list[NodeId]:
        """Return those of the servers that haven't crashed."""
        return [name for name in among if self.sim.hosts[name].alive]

    def leaders(self, among: Iterable[NodeId]) -> list[NodeId]:
        """Return the running servers that claim to be the leader."""
        return [name for name in self.up(among) if self.state(name).role == "leader"]

    def leader(
        self, among: Sequence[NodeId] | None = None, limit_ms: float = ELECTION_MS
    ) -> NodeId:
        """Wait for a leader among some servers, and return the one with the highest epoch."""
        names = self.groups[""] if among is None else among
        self.expect_within(
            limit_ms,
            lambda: self.leaders(names),
            f"{', '.join(self.up(names))} are up, connected and a majority, but none of them "
            f"became the leader within {limit_ms:,} ms.",
        )
        return max(self.leaders(names), key=lambda name: self.state(name).epoch)

    def catch_up(
        self, names: Iterable[NodeId], is_behind: Callable[[NodeId], bool], limit_ms: float
    ) -> NodeId | None:
        """Wait until none of some servers is behind. If time runs out, return one that still is.

        Raft as in Figure 2 appends no no-op, so a new leader can't commit earlier entries until it
        gets a command. A leader that is itself behind therefore gets one. A follower doesn't.
        """
        end_ms, servers = self.sim.now_ms + limit_ms, self.up(names)
        while not self.within(
            min(IDLE_LEADER_MS, end_ms - self.sim.now_ms), lambda: not any(map(is_behind, servers))
        ):
            if self.sim.now_ms >= end_ms:
                return next(filter(is_behind, servers))
            if self.leaders(self.groups[""]) and is_behind(self.leader()):
                self.work(1)
        return None

    def expect_stable_leader(self, ms: float) -> None:
        """Let time pass, and fail the test if the leader or its epoch changes."""
        leader = self.leader()
        epoch = self.state(leader).epoch
        has_changed = self.within(
            ms, lambda: self.leaders(self.servers) != [leader] or self.state(leader).epoch != epoch
        )
        self.expect(
            not has_changed,
            f"{leader} was the leader in epoch {epoch} and nothing failed, but the leadership "
            "changed.",
        )

    def others(self, *names: NodeId, group: str = "") -> list[NodeId]:
        """Return the members of a group, except for the given ones."""
        return [name for name in self.groups[group] if name not in names]

    # --- Clients ---

    def submit(self, client: NodeId, operation: Message) -> Call:
        """Start an operation without waiting for its result."""
        self.record(f"{client} starts {_brief(operation)}")
        return self._submit(client, operation)

    def _submit(self, client: NodeId, operation: Message) -> Call:
        self._calls[client] = call = self.sim.submit(client, operation)
        return call

    def is_idle(self, client: NodeId) -> bool:
        """Whether a client has finished its latest operation."""
        return client not in self._calls or self._calls[client].result is not None

    def wait_for(self, client: NodeId, limit_ms: float = OPERATION_MS) -> None:
        """Wait until a client has finished its latest operation."""
        if not self.within(limit_ms, lambda: self.is_idle(client)):
            raise ExpectationError(
                f"{client}'s {_brief(self._calls[client].operation)} got no result within "
                f"{limit_ms:,} ms, although the servers that it needs were up and reachable."
            )

    def call(self, operation: Message, client: NodeId = "c1") -> Any:
        """Run an operation and return its result, which is checked at the end of the run."""
        self.wait_for(client)
        call = self.submit(client, operation)
        self.wait_for(client)
        assert call.result is not None
        return call.result.value

    def work(self, operations: int, client: NodeId = "c1") -> None:
        """Run some operations of the workload, one after another."""
        self.wait_for(client)
        self.record(f"{client} runs {pluralize(operations, 'operation')}")
        for _ in range(operations):
            self._submit(client, next(self._operations))
            self.wait_for(client)

    def start_load(self, clients: Sequence[NodeId] | None = None) -> None:
        """Keep clients busy with the workload from now on. By default, all clients take part."""
        self._loaded = self.clients if clients is None else clients
        if self._loaded:
            self.record(f"{', '.join(self._loaded)} start running operations continuously")

    def stop_load(self) -> None:
        """Stop the workload, and wait for the operations that are in progress."""
        self._loaded = ()
        for client in self.up(self.clients):
            self.wait_for(client)

    def _keep_clients_busy(self) -> None:
        for client in self._loaded:
            if self.is_idle(client) and self.random.random() < 0.5:
                self._submit(client, next(self._operations))

    def finish(self) -> None:
        """End all faults, and check that the cluster recovers and still has its data."""
        servers = [name for members in self.groups.values() for name in members]
        for repair in repairs(servers, lambda name: "dead" if self.sim.is_down(name) else "up"):
            if isinstance(repair, Restart):
                self.restart(repair.node)
            else:
                self.heal()
        self.stop_load()
        for operation in self.system.final_operations:
            self.call(operation, self.up(self.clients)[0])

    # --- Faults ---

    def record(self, action: str) -> None:
        """Add a line to the log of actions."""
        self.action_log.append((self.sim.now_ms, action))

    def inject(self, fault: Fault, description: str) -> None:
        """Inject a fault, and record it if it had an effect."""
        if self.sim.apply(fault):
            self.record(description)

    def crash(self, *names: NodeId) -> None:
        """Crash nodes."""
        for name in names:
            self.inject(Kill(name), f"{name} crashes")
            self._calls.pop(name, None)  # a crashed client never reports a result

    def restart(self, *names: NodeId) -> None:
        """Restart those of the servers that have crashed."""
        for name in names:
            if self.sim.is_down(name) and self.up([name]):
                self.crash(name)  # it was about to crash in its next step
            self.inject(Restart(name), f"{name} restarts")

    def isolate(self, name: NodeId) -> None:
        """Block all messages to and from a node, including those in flight."""
        self.inject(Isolate(name), f"{name} is isolated")

    def partition(self, side: Sequence[NodeId], *, with_rest: Sequence[NodeId] = ()) -> None:
        """Separate `side` from the other servers and `with_rest`. Other clients reach everyone."""
        rest = (*(name for name in self.servers if name not in side), *with_rest)
        description = f"the network splits into {', '.join(side)} | {', '.join(rest)}"
        self.inject(Partition((tuple(side), rest)), description)

    def reconnect(self) -> None:
        """End a partition, but keep holding any delayed messages."""
        self.inject(Partition((tuple(self.servers),)), "the partition ends")

    def heal(self) -> None:
        """End all partitions, and release any delayed messages."""
        if self.sim.links.switch.faults or self.sim.queue.held:
            self.inject(Heal(), "the network heals")

    # --- Measurements ---

    def mark(self) -> int:
        """Return the current position in the trace, for `events_since` and `traffic_since`."""
        return len(self.sim.trace)

    @overload
    def events_since(self, mark: int, kind: Literal["send"]) -> Sequence[SendEvent]: ...
    @overload
    def events_since(self, mark: int, kind: Literal["note"]) -> Sequence[NoteEvent]: ...
    @overload
    def events_since(self, mark: int, kind: EventKind) -> Sequence[AnyEvent]: ...
    def events_since(self, mark: int, kind: EventKind) -> Sequence[AnyEvent]:
        """Return the events of one kind that followed a mark."""
        return [event for event in self.sim.trace.events[mark:] if event.kind == kind]

    def traffic_since(self, mark: int, senders: Iterable[NodeId] | None = None) -> tuple[int, int]:
        """Return the number of messages and bytes that some nodes (by default, all) sent."""
        names = {*(self.servers + self.clients if senders is None else senders)}
        sent = [
            event.data["msg"] for event in self.events_since(mark, "send") if event.node in names
        ]
        return len(sent), sum(map(size_of, sent))

    def disk_bytes(self, server: NodeId) -> int:
        """Return the size of a server's durable fields."""
        return size_of(list(self.sim.hosts[server].disk.read().values()))


def _brief(operation: Message) -> str:
    text = repr(operation)
    return text if len(text) <= 160 else f"{text[:60]}...)"
