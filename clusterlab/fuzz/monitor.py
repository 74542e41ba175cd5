"""Checks properties on a running simulation after every step.

The properties are the same ones that `explore` uses (`check/properties.py`). Here they see the
current state of the simulated servers and clients. A crashed node is represented by its state on
disk.

Two things keep this fast. First, each node's view is a plain dict that is updated only when a field
changes. Second, a property is reevaluated only when a field in its `reads` changes, its ghost
variable changes, or a node crashes or restarts. A property that inspects messages is evaluated
after every step.
"""

from collections.abc import Callable, Iterable, Mapping
from typing import Any

from clusterlab.check.global_state import Envelope, GlobalState, NodeView
from clusterlab.check.invariants.replicas import with_replica_invariants
from clusterlab.check.properties import (
    FAULTS_STOPPED,
    Property,
    call_user_code,
    explain_violation,
    format_changes,
    is_satisfied,
)
from clusterlab.check.replica_notes import (
    ReplicaSnapshot,
    has_replica_state,
    notes_between,
    snapshot_replica,
)
from clusterlab.check.vacuity import preconditions_of
from clusterlab.core.faults import Fault, Kill
from clusterlab.core.naming.aliases import aliases
from clusterlab.core.node import WORLD, Message, Node, NodeId, restart
from clusterlab.core.result import Violation
from clusterlab.core.trace_events import AnyEvent
from clusterlab.core.values import ATOMIC_TYPES, equal
from clusterlab.core.values.copying import copy_graph
from clusterlab.sim import Simulation
from clusterlab.sim.host import Host

MISSING = object()


class ViolationError(Exception):
    """Stops a run at the first violation. It never propagates out of `run_seed`."""

    def __init__(self, violations: list[Violation]) -> None:
        super().__init__(*violations)
        self.violations = violations


class Snapshot(NodeView):
    """A view that stores its own copy of the fields, and looks up methods on the node."""

    @aliases(whose="reader")
    def __init__(
        self,
        node: Node,
        values: Mapping[str, Any],
        reads: frozenset[str] | None = None,
        reader: str = "",
    ) -> None:
        super().__init__(node, reads, reader)
        self.__dict__.update(node.configuration())
        self.__dict__.update(
            values if reads is None else {k: v for k, v in values.items() if k in reads}
        )

    def move_to(self, node: Node) -> None:
        """Switch to the new node object after a crash or restart."""
        object.__setattr__(self, "_node", node)


class Past(Snapshot):
    """A view of the node before the step, whose methods see the old fields."""

    def __getattr__(self, name: str) -> Any:
        if not hasattr(type(self._node), name):
            return super().__getattr__(name)
        then = self._node.copy()
        then.__dict__.update(self.__dict__)
        return getattr(then, name)


class _Seen:
    """The views of one node.

    These are the current state, the previous state, and one restricted view for each `reads` list.
    """

    def __init__(self, host: Host, named: Iterable[str]) -> None:
        self.host = host
        self.up = host.alive
        self.node = host.node if host.alive else restart(host.node, host.disk)
        self.fields = self.node._durable + self.node._volatile
        known = {*self.fields, *self.node._config}
        # `reads` may also name attributes that the node's class computes.
        self.computed = tuple(sorted(n for n in {*named} - known if hasattr(type(self.node), n)))
        values = {name: self._copy(getattr(self.node, name)) for name in self.fields}
        self.was = Past(self.node, values)
        self.now = Snapshot(self.node, values | {n: getattr(self.node, n) for n in self.computed})
        self._late: dict[str, Any] = {}  # changes that are not yet applied to `was`
        self._views = [self.now]
        self._showing: dict[str, list[dict[str, Any]]] = {
            name: [] for name in (*self.fields, *self.computed)
        }

    def _copy(self, value: Any) -> Any:
        return copy_graph(value, {id(self.node): (self.node, self.node)})

    def view(self, one: Property) -> Snapshot:
        """The view of the node for one property."""
        if one.reads is None:
            return self.now
        values = {name: self.now.__dict__[name] for name in self._showing}
        view = Snapshot(self.node, values, frozenset(one.reads), f"property {one.name}")
        self._views.append(view)
        for name in self._showing:
            if name in one.reads:
                self._showing[name].append(view.__dict__)
        return view

    def move_to(self, node: Node, *, up: bool) -> None:
        """Switch all views to the new node object after a crash or restart."""
        self.up, self.node = up, node
        for view in (self.was, *self._views):
            view.move_to(node)

    def changes(self) -> dict[str, Any]:
        """Return the changed fields, and update every view except the previous state."""
        if self._late:
            self.was.__dict__.update(self._late)
        old, new = self.now.__dict__, self.node.__dict__
        found: dict[str, Any] = {}
        for name in self.fields:
            before, after = old[name], new[name]
            if after is not before and not equal(after, before):
                found[name] = after if type(after) in ATOMIC_TYPES else self._copy(after)
        self._late = found
        if found:
            for name in self.computed:
                value = getattr(self.node, name)
                if not equal(value, old[name]):
                    found[name] = value
            old.update(found)
            for name, value in found.items():
                for shown_there in self._showing[name]:
                    shown_there[name] = value
        return found


class _Monitor:
    """A property, its view of the world, and a flag that marks the property for reevaluation."""

    def __init__(self, about: Property, world: GlobalState) -> None:
        self.about = about
        self.world = world
        self.waits = about.kind != "eventually"
        self.each_step = about.messages is not None
        self.due = True

    def ask(self) -> bool | str:
        """Evaluate the property. Return True if it holds. Otherwise, return False or a string."""
        self.due = self.each_step
        answer = call_user_code(self.about.name, self.about.predicate, self.world)
        if self.world.messages_were_read:
            self.due = self.each_step = True
        return True if answer is True or is_satisfied(self.about.name, answer) else answer


@aliases(
    hope="start_liveness_checks",
    hopes="pending_liveness",
    disappointments="liveness_violations",
    relapses="stability_violations",
)
class PropertyMonitor:
    """Evaluates the properties during one run, and records which conditions were reached."""

    def __init__(self, sim: Simulation, properties: Iterable[Property]) -> None:
        self._sim = sim
        nodes = [host.node for host in sim._hosts.values()]
        properties = with_replica_invariants(properties, nodes)
        self._steps = [one for one in properties if one.kind == "step"]
        asked = [one for one in properties if one.kind != "step"]
        named = {name for one in asked for name in one.reads or ()}
        self._nodes = {name: _Seen(host, named) for name, host in sim._hosts.items()}
        self._monitors = [_Monitor(one, self._world(one)) for one in asked]
        self._folding = [q for q in self._monitors if q.about.ghost is not None]
        self._readers = self._readers_by_field()
        self._heard = 0
        # Finding the changed fields is costly, so it is put off while no property reads them.
        self._reads_fields = bool(self._steps) or any(
            monitor.waits and monitor.about.reads != () for monitor in self._monitors
        )
        self.reached: dict[str, float] = {}
        """The time (ms) at which each `sometimes` and `eventually` property became true."""
        self._unmet = preconditions_of(properties)
        self._depending_on_state = [
            precondition for precondition in self._unmet if precondition.depends_on_state
        ]
        for seen in self._nodes.values():
            self._unmet -= {
                precondition
                for precondition in self._unmet
                if precondition.is_met_by_node(seen.node)
            }
        self._update_ghosts()
        self._replicas: dict[NodeId, ReplicaSnapshot | None] = {
            node.id: None for node in nodes if has_replica_state(node)
        }
        for name in self._replicas:
            self._follow_replica(self._nodes[name])
        self._raise(self._check_state())

    def _world(self, prop: Property) -> GlobalState:
        views = {name: seen.view(prop) for name, seen in self._nodes.items()}
        ghost = None if prop.ghost is None else prop.ghost.initial
        return GlobalState(views, self._up_nodes(), self._letters(prop.messages), ghost)

    def _readers_by_field(self) -> dict[str, list[_Monitor]]:
        """For each field, the properties that read it."""
        names = {name for seen in self._nodes.values() for name in (*seen.fields, *seen.computed)}
        return {
            name: [q for q in self._monitors if q.about.reads is None or name in q.about.reads]
            for name in names
        }

    def _letters(self, classes: tuple[str, ...] | None) -> Callable[[], tuple[Envelope, ...]]:
        return lambda: tuple(
            Envelope(letter.src, letter.dst, letter.msg)
            for letter in self._sim.pending()[0]
            if classes is None or type(letter.msg).__name__ in classes
        )

    # --- events ---

    def rebase(self, host: Host) -> None:
        """Use a restarting node's disk, which may be empty, as the "before" state of its next step.

        If the disk was corrupted, keep the uncorrupted state, so that properties never see
        corruption before the node does.
        """
        seen = self._nodes[host.id]
        seen.move_to(host.node, up=False)
        if self._reads_fields and not host.flips:
            seen.changes()

    def look(self, host: Host, *, birth: bool = False) -> None:
        """Check the properties after a node's step or crash. Raise BrokenError on a violation."""
        seen = self._nodes[host.id]
        died = seen.up and not host.alive
        if died:
            seen.move_to(restart(host.node, host.disk), up=False)
        elif host.alive:
            seen.up = True
        format_changes = seen.changes() if self._reads_fields else {}
        if died or birth:
            up_nodes = self._up_nodes()
            for monitor in self._monitors:
                monitor.due, monitor.world.up = True, up_nodes
        for name in format_changes:
            for monitor in self._readers[name]:
                monitor.due = True
        for precondition in self._depending_on_state:
            if precondition.is_met_by_node(seen.node):
                self._unmet.discard(precondition)
                self._depending_on_state = [
                    n for n in self._depending_on_state if n is not precondition
                ]
        if self._folding:
            self._update_ghosts()
        if host.id in self._replicas and (
            format_changes or died or birth or not self._reads_fields
        ):
            self._follow_replica(seen)
        broken = self._check_state()
        if format_changes or died or birth:
            broken = self._check_step(seen, across=died or birth) + broken
        self._raise(broken)

    def start_liveness_checks(self) -> None:
        """Start evaluating the liveness properties. Each is evaluated until it becomes true."""
        if not self._reads_fields:
            self._reads_fields = True
            for seen in self._nodes.values():
                seen.changes()
        for monitor in self._monitors:
            if monitor.about.kind == "eventually":
                monitor.waits = monitor.due = True
                if (ghost := monitor.about.ghost) is not None:
                    note = (monitor.world.ghost, WORLD, FAULTS_STOPPED, None)
                    monitor.world.ghost = call_user_code(monitor.about.name, ghost.fold, *note)
        self._raise(self._check_state())

    def pending_liveness(self) -> list[Property]:
        """Return the liveness properties that are not yet satisfied."""
        return [q.about for q in self._monitors if q.about.kind == "eventually" and q.waits]

    def unmet_preconditions(self) -> frozenset[str]:
        """Describe each need that a property declares and that this run has not met."""
        events = self._sim.trace.events
        return frozenset(
            precondition.description
            for precondition in self._unmet
            if not any(precondition.is_met_by_note(*_note(e)) for e in events if e.kind in _HEARD)
        )

    def _up_nodes(self) -> frozenset[NodeId]:
        return frozenset(name for name, seen in self._nodes.items() if seen.up)

    def _update_ghosts(self) -> None:
        """Update the ghost variables with any new notes."""
        events = self._sim.trace.events
        for seq in range(self._heard, len(events)):
            event = events[seq]
            if event.kind in _HEARD:
                self._fold(event.node, *_note(event))
        self._heard = len(events)

    def _follow_replica(self, seen: _Seen) -> None:
        """Update the ghost variables with the changes to a node's `replica_state`."""
        name = seen.host.id
        before = self._replicas[name]
        after = self._replicas[name] = snapshot_replica(seen.node, before) if seen.up else None
        for note in notes_between(before, after):
            self._fold(name, *note)

    def _fold(self, node: NodeId | None, name: str, data: Any) -> None:
        for monitor in self._folding:
            about, world = monitor.about, monitor.world
            assert about.ghost is not None
            after = call_user_code(about.name, about.ghost.fold, world.ghost, node, name, data)
            if after is not world.ghost:
                world.ghost, monitor.due = after, True

    # --- evaluation ---

    def _check_step(self, seen: _Seen, *, across: bool) -> list[Violation]:
        broken = []
        for prop in self._steps:
            if across and not prop.across_crashes:
                continue
            answer = call_user_code(prop.name, prop.predicate, seen.was, seen.now)
            if answer is not True and not is_satisfied(prop.name, answer):
                broken.append(self._violation(prop, _step_explained(prop, seen, answer)))
        return broken

    def _check_state(self) -> list[Violation]:
        broken = []
        for monitor in self._monitors:
            if not (monitor.due and monitor.waits):
                continue
            answer = monitor.ask()
            if monitor.about.kind == "always":
                if answer is not True:
                    broken.append(self._violation(monitor.about, self._why(monitor, answer)))
            elif answer is True:
                monitor.waits = False
                self.reached[monitor.about.name] = self._sim.now_ms
        return broken

    def _raise(self, broken: list[Violation]) -> None:
        if broken:
            raise ViolationError(broken)

    def _violation(self, prop: Property, explanation: str) -> Violation:
        return Violation(prop.name, explanation, self._sim.now_ms)

    # --- explanations ---

    def _why(self, monitor: _Monitor, answer: bool | str) -> str:
        nodes = {name: seen.node for name, seen in self._nodes.items()}
        return explain_violation(monitor.about, answer, monitor.world, nodes)

    def stability_violations(self) -> list[Violation]:
        """Return violations for the `stays` properties that no longer hold."""
        asked = ((q, q.ask()) for q in self._monitors if q.about.stays)
        return [self._violation(q.about, self._why(q, a)) for q, a in asked if a is not True]

    def liveness_violations(self, since_ms: float) -> list[Violation]:
        """Return violations for the liveness properties that are still not satisfied."""
        waited = self._sim.now_ms - since_ms
        return [
            self._violation(
                monitor.about,
                f"{waited:.0f} ms after the faults stopped, {self._why(monitor, monitor.ask())}",
            )
            for monitor in self._monitors
            if monitor.about.kind == "eventually" and monitor.waits
        ]


def _step_explained(prop: Property, seen: _Seen, answer: Any) -> str:
    if isinstance(answer, str):
        return answer
    if prop.explain is not None:
        return str(call_user_code(prop.name, prop.explain, seen.was, seen.now))
    was, now = seen.was.__dict__, seen.now.__dict__
    return format_changes(seen.host.id, {name: was[name] for name in seen.fields}, now)


_HEARD = frozenset(("note", "invoke", "return"))


def _note(event: AnyEvent) -> tuple[str, Any]:
    """Convert a trace event to the (name, event.data) pair that a ghost variable receives."""
    if event.kind == "note":
        return event.data["name"], event.data["data"]
    if event.kind == "invoke":
        return "invoke", event.data["operation"]
    assert event.kind == "return"
    which = (event.data["operation"],) if "operation" in event.data else ()
    return "return", (event.data["outcome"], event.data["value"], *which)


class MonitoredSimulation(Simulation):
    """A simulation that evaluates properties after every step."""

    watch: PropertyMonitor | None = None

    def node(self, name: NodeId) -> Node:
        """Return a node itself, not a copy. A crashed node is as it was just before the crash."""
        return self._hosts[name].node

    def is_down(self, name: NodeId) -> bool:
        """Whether a node has crashed, or will crash during its next step."""
        host = self._hosts[name]
        return not host.alive or host.crash_after is not None

    def advance_until(self, condition: Callable[[], bool], end_ms: float) -> None:
        """Advance to `end_ms`, or stop earlier as soon as `condition()` is true."""
        while self._heap and self._heap[0][0] <= end_ms:
            self._advance(end_ms, once=True)
            if condition():
                end_ms = self._now  # finish the other events at this same instant
        self.advance_to(end_ms)

    def _run_step(
        self, host: Host, src: NodeId | None, m: Message | None, cause: int | None
    ) -> None:
        watch = self.watch
        if watch is None:
            super()._run_step(host, src, m, cause)
            return
        birth = m is None
        if birth:
            watch.rebase(host)
        super()._run_step(host, src, m, cause)
        watch.look(host, birth=birth)

    def _apply_to_host(self, host: Host, fault: Fault, seq: int) -> None:
        super()._apply_to_host(host, fault, seq)
        if self.watch is not None and isinstance(fault, Kill):
            self.watch.look(host)
