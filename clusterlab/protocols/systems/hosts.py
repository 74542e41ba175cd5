"""Container hosts, and the base class for the control plane that manages them.

A host is a Kubernetes node with its kubelet, or an Amazon ECS instance with its agent. Containers
keep running while the manager is down, and stop when their host crashes.

Not modeled: resources, images, networking, and containers that crash on their own.
"""

from typing import Any, NamedTuple

from clusterlab.core.display import draw
from clusterlab.core.display.words import join_with_and
from clusterlab.core.history import AdminOperation, Invoke, Invoked, Returned
from clusterlab.core.message import Tag
from clusterlab.core.node import WORLD, Message, Node, NodeId, Timer, durable, volatile


class Unit(NamedTuple):
    """The manager's record of a pod or task. Names can be reused, but numbers are unique."""

    number: int
    name: str
    owner: str
    version: int
    host: NodeId | None = None
    ready: bool = False
    deleting: bool = False


def _assign(m: Assign) -> str:
    return f"Run {join_with_and(unit.name for unit in m.units) or 'nothing'}"


class Assign(Message, says=_assign):
    """The complete set of units that a host should run."""

    units: tuple[Unit, ...]

    def tag_in_views(self) -> Tag:
        *older, newest = [unit.name for unit in self.units] or ["nothing"]
        return Tag("Run", newest, f"and {join_with_and(older)}" if older else "")


class Report(Message, says=lambda m: f"I'm up. Containers running: {len(m.running)}"):
    """A host's heartbeat: its running units and their readiness, and its failed units."""

    running: tuple[tuple[int, bool], ...]
    failed: tuple[int, ...]

    def tag_in_views(self) -> Tag:
        return Tag("I'm up")


class Started(Timer, says="Finish starting container {number}"):
    """Fires when a container's startup time has elapsed."""

    number: int


class ReportDue(Timer, says="Report to the control plane"):
    """Fires when a host's next report is due."""


class ReconcileDue(Timer, says="Compare the actual state with the desired state"):
    """Starts the manager's next periodic reconciliation."""


class Host(Node):
    """A host that runs the containers that its manager assigns to it.

    Args:
        manager: The manager's node ID.
        report_ms: The interval between reports when nothing changes.
        start_ms: How long a container takes to become ready.
        broken: The versions that never become ready.
        gives_up: Whether a container with a broken version exits, instead of staying unready.
    """

    manager: NodeId
    report_ms: int = 10_000
    start_ms: int = 2_000
    broken: tuple[int, ...] = ()
    gives_up: bool = False

    running: dict[int, tuple[str, int, bool]] = volatile({})  # number -> name, version, ready
    failed: tuple[int, ...] = volatile(())

    def on_start(self) -> None:
        """Report that nothing is running yet."""
        self.report()

    def report(self) -> None:
        """Send the manager a report, and schedule the next one."""
        running = tuple((number, ready) for number, (_, _, ready) in sorted(self.running.items()))
        self.send(self.manager, Report(running, self.failed))
        self.set_timer(ReportDue(), self.report_ms)

    def on_report_due(self, t: ReportDue) -> None:
        """Send the periodic report."""
        self.report()

    def on_assign(self, src: NodeId, m: Assign) -> None:
        """Stop the containers that are no longer assigned, and start the new containers."""
        assigned = {unit.number: unit for unit in m.units}
        stopped = [number for number in self.running if number not in assigned]
        for number in stopped:
            del self.running[number]
            self.cancel_timer(Started(number))
        self.failed = tuple(number for number in self.failed if number in assigned)
        new = [n for n in sorted(assigned) if n not in self.running and n not in self.failed]
        for number in new:
            self.running[number] = (assigned[number].name, assigned[number].version, False)
            self.set_timer(Started(number), self.start_ms)
        if stopped or new:
            self.report()

    def on_started(self, t: Started) -> None:
        """Mark a container as ready, unless its version is broken."""
        name, version, _ = self.running[t.number]
        if version not in self.broken:
            self.running[t.number] = (name, version, True)
        elif self.gives_up:
            del self.running[t.number]
            self.failed = (*self.failed, t.number)
        self.report()

    def status(self) -> dict[str, Any]:
        names = [name for name, _, _ in self.running.values()]
        return {
            "role": "machine",
            "title": "worker node",
            "epoch": 0,
            "label": " ".join(sorted(names)) or "idle",
        }

    def drawing(self) -> list[draw.Figure]:
        return [draw.Items("", map(self.as_item, self.running), exclusive=True)]

    def as_item(self, number: int) -> draw.Item:
        """Describe one of this host's containers for the views."""
        name, version, ready = self.running[number]
        note = f"v{version} {'running' if ready else 'starting'}"
        return draw.Item(name, "active" if ready else "pending", _group(name, version), note=note)


class Manager(Node):
    """A control loop that repeatedly reconciles the actual state with the desired state.

    Args:
        hosts: The IDs of the hosts.
        resync_ms: The interval between periodic reconciliations.
    """

    hosts: tuple[NodeId, ...]
    resync_ms: int = 5_000

    units: tuple[Unit, ...] = durable(())
    made: int = durable(0)
    heard: dict[NodeId, int] = durable({})  # host -> time of its last report, by the local clock

    def on_start(self) -> None:
        """Schedule the first reconciliation."""
        self.set_timer(ReconcileDue(), self.resync_ms)

    def on_reconcile_due(self, t: ReconcileDue) -> None:
        """Reconcile, and schedule the next reconciliation."""
        self.reconcile()
        self.set_timer(ReconcileDue(), self.resync_ms)

    def on_report(self, src: NodeId, m: Report) -> None:
        """Update the status of a host's units, and drop any whose deletion the host confirms."""
        self.heard[src] = self.now_ms
        running = dict(m.running)
        self.units = tuple(
            unit._replace(ready=running.get(unit.number, False)) if unit.host == src else unit
            for unit in self.units
            if not (unit.host == src and unit.deleting and unit.number not in running)
        )
        for unit in self.units:
            if unit.number in m.failed and not unit.deleting:
                self.unit_failed(unit)
        self.reconcile()
        self.send_assignments(src)

    def unit_failed(self, unit: Unit) -> None:
        """Handle a container that has exited on its own. Subclasses may override this."""

    def reconcile(self) -> None:
        """Update the assignments, and notify the hosts that are affected."""
        before = self.units
        self.decide()
        for host in self.hosts:
            if _on(host, before) != _on(host, self.units):
                self.send_assignments(host)

    def decide(self) -> None:
        """Move `units` toward the desired state. Subclasses override this."""

    def send_assignments(self, host: NodeId) -> None:
        """Send a host its assigned units."""
        self.send(host, Assign(_on(host, self.units)))

    def create_unit(self, name: str, owner: str, version: int, host: NodeId | None) -> None:
        """Create a unit on `host`. If `host` is None, the unit is left unscheduled."""
        self.made += 1
        self.units += (Unit(self.made, name, owner, version, host),)

    def delete(self, numbers: set[int]) -> None:
        """Mark units for deletion. They remain until their host confirms that they stopped."""
        self.units = tuple(
            unit._replace(deleting=True) if unit.number in numbers else unit
            for unit in self.units
            if not (unit.number in numbers and unit.host is None)
        )

    def units_of(self, owner: str) -> list[Unit]:
        """Return a service's units, excluding those that are being deleted."""
        return [unit for unit in self.units if unit.owner == owner and not unit.deleting]

    # --- Operator commands ---

    invokable_operation_types = (AdminOperation,)

    def on_invoke(self, src: NodeId, m: Invoke) -> None:
        """Dispatch an operator's command to its handler, and then reconcile."""
        self.send(WORLD, Invoked(m.operation))
        if isinstance(m.operation, AdminOperation):
            self.on_message(src, m.operation)
            self.send(WORLD, Returned("ok"))
            self.reconcile()
        else:
            self.send(WORLD, Returned("fail", f"{m.operation!r} is for a store"))


def as_item(unit: Unit) -> draw.Item:
    """Describe a pod or a task for the views."""
    group, version = _group(unit.name, unit.version), f"v{unit.version}"
    if unit.deleting:
        return draw.Item(unit.name, "stopping", group, note="terminating")
    if not unit.ready:
        note = f"{version} {'not ready' if unit.host else 'pending'}"
        return draw.Item(unit.name, "pending", group, note=note)
    return draw.Item(unit.name, group=group, note=f"{version} on {unit.host}")


def _group(name: str, version: int) -> str:
    """Return what decides a unit's color: its service and its version."""
    return f"{name.rpartition('-')[0]} v{version}"


def _on(host: NodeId, units: tuple[Unit, ...]) -> tuple[Unit, ...]:
    """Return a host's assigned units. Readiness is cleared, since the host determines it."""
    return tuple(u._replace(ready=False) for u in units if u.host == host and not u.deleting)
