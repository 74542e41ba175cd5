"""A simulated cluster that keeps running while the learner inspects and changes it."""

from collections.abc import Callable, Iterable, Sequence
from dataclasses import replace
from typing import Any, Self

from clusterlab.core.display.tables import Metric, Table
from clusterlab.core.faults import Fault
from clusterlab.core.history import History
from clusterlab.core.network import Network
from clusterlab.core.node import Node, NodeId
from clusterlab.core.snapshot import ClusterSnapshot
from clusterlab.core.trace import FAULT_KINDS, Trace
from clusterlab.core.trace_events import EventData
from clusterlab.sim.simulation import Simulation, simulation_around, world_of
from clusterlab.sim.snapshots import snapshot_of, world_from

DATA_CENTER_NETWORK = Network(delay_ms=(0.5, 1.5))
"""The network within one data center."""
STATUS_FIELDS = ("role", "epoch", "label", "waiting", "working")
"""The status fields that the `machines` check shows."""
UNLOGGED = {"commit", "leader"}
"""Notes to omit from logs: commits are too frequent, and role changes get their own line."""
NOTE_TEXT = {"names": "appointed as primary:", "suspects": "health check timed out:"}
"""Log wording for the failover managers' notes, whose names are too terse on their own."""
type Action = Fault | Callable[[Scene], object]
"""An action: either a fault, or a function that changes the scene."""
type Plan = Sequence[tuple[float, Action]]
"""A schedule of actions, each with its time in ms."""


class Scene:
    """A cluster together with its clients, its scheduled faults and its logs.

    Args:
        nodes: The servers.
        clients: The clients, which start sending requests immediately.
        plan: The scheduled actions, timed in ms from the start.
    """

    def __init__(
        self,
        nodes: Iterable[Node],
        clients: Iterable[Node],
        plan: Plan = (),
        network: Network | None = None,
        seed: int = 0,
    ) -> None:
        self.cluster = Simulation(nodes, network=network, seed=seed, record=False)
        for client in clients:
            self.cluster.add_client(client)
        self.logs: list[tuple[float, NodeId, str]] = []
        self.stopped: set[str] = set()
        """Flags that actions set and scheduled actions read, for example to pause a rollout."""
        self._plan = list(plan)

    @property
    def now_ms(self) -> float:
        """The current simulated time."""
        return self.cluster.now_ms

    @property
    def history(self) -> History:
        """All client requests and responses so far."""
        return self.cluster.history

    def log(self, machine: NodeId, text: str) -> None:
        """Append a line to a machine's log."""
        self.logs.append((self.now_ms, machine, text))

    def do(self, what: Action) -> None:
        """Perform an action now."""
        if isinstance(what, Fault):
            self.cluster.apply(what)
        else:
            what(self)

    def later(self, plan: Plan) -> None:
        """Schedule actions, timed in ms from now."""
        self._plan += [(self.now_ms + at_ms, action) for at_ms, action in plan]

    def run(self, ms: float) -> None:
        """Advance the simulation by `ms`, performing scheduled actions as they come due."""
        end_ms = self.now_ms + ms
        while due := [entry for entry in self._plan if entry[0] <= end_ms]:
            first = min(due, key=lambda entry: entry[0])
            self._plan.remove(first)
            world_of(self.cluster).advance_to(max(first[0], self.now_ms))
            self.do(first[1])
        world_of(self.cluster).advance_to(max(end_ms, self.now_ms))

    # ---- Changing and copying the cluster --------------------------------------------------------

    def change(self, *names: NodeId, kind: type[Node] | None = None, **options: Any) -> None:
        """Reconfigure running nodes, keeping their state. `kind` replaces their class."""

        def changed(node: Node) -> Node:
            if node.id not in names:
                return node
            program = kind or type(node)
            kept = {k: v for k, v in node.configuration().items() if k in program._config}
            new = program(**{**kept, **options})
            for name, value in node.state().items():
                if name in program._assignable:
                    setattr(new, name, value)
            return new

        now = self._situation()
        servers, clients = (
            [changed(node) for node in names] for names in (now.servers, now.clients)
        )
        self._resume(replace(now, servers=servers, clients=clients))

    def fork(self) -> Self:
        """Return an independent copy of the scene in its current state."""
        other = object.__new__(type(self))
        other.cluster = self.cluster
        other.logs, other.stopped = [*self.logs], {*self.stopped}
        other._plan = [*self._plan]
        other._resume(self._situation())
        return other

    def _situation(self) -> ClusterSnapshot:
        world_of(self.cluster).advance_to(
            self.now_ms
        )  # deliver any request that was just submitted
        now = snapshot_of(world_of(self.cluster))
        assert now is not None, "scheduled crashes happen between a node's steps, never during one"
        return now

    def _resume(self, now: ClusterSnapshot, *, record: bool = False) -> None:
        seed = self.cluster.seed + 1  # avoid repeating the same random numbers
        self.cluster = simulation_around(
            world_from(now, seed=seed, network=self.cluster.network, record=record)
        )

    # ---- Monitoring ------------------------------------------------------------------------------

    def record_messages(self, ms: float) -> Trace:
        """Run for `ms` and return a trace of every message, with the injected faults hidden."""
        now = self._situation()
        shown = dict(now.statuses)
        self._resume(now, record=True)
        first = len(self.cluster.trace)
        self.run(ms)
        meta = {key: self.cluster.trace.meta[key] for key in ("servers", "clients", "classes")}
        recording = Trace(engine="sim", seed=self.cluster.seed, **meta)
        begin_ms = now.now_ms
        for name, status in shown.items():
            recording.append(0.0, name, "state", status)
        seqs: dict[int | None, int] = {}
        for event in self.cluster.trace.events[first:]:
            if event.kind not in FAULT_KINDS:
                data: EventData = event.data
                if event.kind == "drop":
                    data = {"src": event.data["src"], "msg": event.data["msg"], "why": "lost"}
                at_ms = event.at_ms - begin_ms
                cause = seqs.get(event.cause)
                seqs[event.seq] = recording.append(at_ms, event.node, event.kind, data, cause)
        self._resume(self._situation())
        return recording

    def status_table(self) -> Table:
        """Return a table of the status that each reachable machine reports."""
        rows: dict[str, dict[str, Metric]] = {}
        for node in self._situation().servers:
            if self.cluster.health(node.id) == "up":
                status = {**node.status(), **node.gauges()}
                rows[node.id] = {
                    name: status[name] for name in STATUS_FIELDS if status.get(name) is not None
                }
            else:
                rows[node.id] = {"role": "unreachable"}
        return Table(rows)

    def log_of(self, machine: NodeId) -> list[tuple[float, str]]:
        """Return a machine's log of starts, notes and role changes, as (time in ms, text) pairs."""
        lines = [(at_ms, text) for at_ms, name, text in self.logs if name == machine]
        before: tuple[Any, ...] = ()
        for event in self.cluster.trace.of("start", "note", "state", node=machine):
            if event.kind == "start":
                lines.append((event.at_ms, "started"))
            elif event.kind == "note":
                if event.data["name"] not in UNLOGGED:
                    name, data = event.data["name"], event.data["data"]
                    text = f"{NOTE_TEXT.get(name, name)} {'' if data is None else data}"
                    lines.append((event.at_ms, text.rstrip()))
            elif event.kind == "state":
                now = (event.data.get("role"), event.data.get("epoch"))
                if now != before and now[1]:
                    before = now
                    lines.append((event.at_ms, f"role={now[0]} epoch={now[1]}"))
        return sorted(lines, key=lambda line: line[0])

    def client_trace(self) -> Trace:
        """Return a trace that contains only client requests and responses, for charts."""
        trace = Trace(
            engine="sim", **{k: self.cluster.trace.meta[k] for k in ("servers", "clients")}
        )
        for event in self.cluster.trace.of("invoke", "return"):
            trace.append(event.at_ms, event.node, event.kind, event.data)
        return trace
