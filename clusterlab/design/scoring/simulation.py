"""A simulated design, which can be resized and broken while it runs, and then repeated exactly."""

from collections.abc import Callable, Sequence
from typing import Any, NamedTuple, override

from clusterlab.core.faults import (
    Fault,
    Heal,
    Kill,
    Link,
    LinkFault,
    Restart,
    Resume,
)
from clusterlab.core.node import Node, NodeId, Start, restart, step
from clusterlab.core.roster import check_fault_against
from clusterlab.core.trace import status_reader
from clusterlab.design.database import Database
from clusterlab.design.scoring.blueprint import Blueprint, columns_of, ends_of, expand, names_in
from clusterlab.design.scoring.job_writes import JobWrites
from clusterlab.design.tiers import Users
from clusterlab.protocols.streams.services import FanOutWorker
from clusterlab.sim.endless import EndlessWorld
from clusterlab.sim.host import Host

DRAIN_MS = 500
"""How long a machine that has been removed from the design may finish its work."""
TUNABLE = frozenset(
    (
        "service_ms",
        "speed",
        "slots",
        "queue_max",
        "queue_timeout_ms",
        "newest_first",
        "reads_anywhere",
        "routes",
    )
)
"""The settings that a node reads only when it serves a request, so they can change at any time."""


class Action(NamedTuple):
    """A call that changed the simulation from outside."""

    at_ms: float
    method: Callable[..., object]
    arguments: tuple[Any, ...]
    follows_run: bool
    """Whether the simulation ran since the last action. Even running for 0 ms can fire timers."""


class Script(NamedTuple):
    """Everything that determines a run."""

    design: Blueprint
    seed: int
    actions: list[Action]


class DesignSimulation(EndlessWorld):
    """Runs a design. Its faults may name parts, zones and regions as well as machines."""

    def __init__(self, design: Blueprint, seed: int, *, record: bool) -> None:
        servers, users = design.servers_and_users()
        self.job_writes = JobWrites()
        super().__init__(servers, network=design.network, seed=seed, record=record)
        for node in users:
            self.add_client(node)
        self.part_names: dict[NodeId, str] = {}
        """The part of each node, including the nodes that have been removed."""
        self._set_design(design)
        self.script = Script(design, seed, [])
        self.network_faults: list[Fault] = []
        """The network faults that are in effect, as they were given."""
        self._retiring: dict[NodeId, float] = {}
        """When each of the machines that have been removed stops."""
        self._has_run = False

    def _set_design(self, design: Blueprint) -> None:
        self.design = design
        self.machines = [node for part in design.parts for node in part.machine_ids()]
        databases = (part for part in design.parts if isinstance(part, Database))
        self.database_machines = [node for part in databases for node in part.machine_ids()]
        self.part_names |= {node: part.name for part in design.parts for node in part.node_ids()}
        self.columns = columns_of(design)

    @override
    def create_host(self, node: Node) -> Host:
        host = super().create_host(node)
        # Nothing reads the changes of the gauges, and recording them takes time.
        host.read_status = status_reader(type(node), record=False)
        if isinstance(node, FanOutWorker):  # its status is read after every step
            host.read_status = self.job_writes.watch
        return host

    def running_machines(self) -> list[Node]:
        """Return the design's machines that are neither crashed nor paused. Don't modify them."""
        hosts = (self.hosts[name] for name in self.machines)
        return [host.node for host in hosts if host.alive and not host.paused]

    def run_to(self, end_ms: float) -> None:
        """Run until this time."""
        for node, at_ms in [*self._retiring.items()]:
            if at_ms <= end_ms:
                self.advance_to(at_ms)
                self.apply(Kill(node))
                del self._retiring[node]
        self._has_run = True
        self.advance_to(end_ms)

    def _log_action(self, method: Callable[..., object], *arguments: Any) -> None:
        self.script.actions.append(Action(self.now_ms, method, arguments, self._has_run))
        self._has_run = False

    # --- Faults ---

    def check_fault(self, fault: Fault) -> None:
        """Raise BadFault or UnknownName if a fault doesn't fit the design."""
        for part in expand(fault, self.design):
            check_fault_against(self, part)

    def inject(self, fault: Fault) -> bool:
        """Inject a fault, and return whether it had an effect."""
        self.check_fault(fault)
        self._log_action(DesignSimulation.inject, fault)
        if isinstance(fault, Heal):
            self.network_faults = []
        elif isinstance(fault, LinkFault):
            key = fault.replacement_key
            kept = [old for old in self.network_faults if old.replacement_key != key]
            is_replacement = len(kept) < len(self.network_faults)
            self.network_faults = [*kept, fault]
            if is_replacement:
                self._restore_network()
                return True
        return self._apply_to_nodes(fault)

    def _apply_to_nodes(self, fault: Fault) -> bool:
        """Apply a fault to the nodes that it names, and return whether it had an effect."""
        parts = expand(fault, self.design)
        if isinstance(fault, Link):
            # Isolations and partitions consist of blocked links, which this fault must not replace.
            others = (other for other in self.network_faults if not isinstance(other, Link))
            cut = {link.replacement_key for other in others for link in expand(other, self.design)}
            parts = [part for part in parts if part.replacement_key not in cut]
        effects = [self.apply(part) for part in parts]
        return any(effects)

    def heal_some(self, faults: Sequence[Fault]) -> None:
        """End some of the network faults."""
        self._log_action(DesignSimulation.heal_some, faults)
        self.network_faults = [fault for fault in self.network_faults if fault not in faults]
        self._restore_network()

    def repair(self) -> None:
        """Heal the network, and bring every machine back."""
        self.inject(Heal())
        for part in self.design.parts:
            for node in part.node_ids():
                if (health := self.health(node)) != "up":
                    self.inject(Resume(node) if health == "paused" else Restart(node))

    def _restore_network(self) -> None:
        """Apply the network faults to the current machines. Forget those whose ends are gone."""
        self.replace_network(self.design.network)
        names = names_in(self.design)
        self.network_faults = [f for f in self.network_faults if names.issuperset(ends_of(f))]
        for fault in self.network_faults:
            self._apply_to_nodes(fault)

    # --- Changing the design ---

    def stop_users(self) -> None:
        """Let no more requests arrive."""
        self._log_action(DesignSimulation.stop_users)
        for name in self.clients:
            users = self.node(name)
            self.retune(type(users)(**{**users.configuration(), "requests_per_s": 0.0}))

    def obstacle_to(self, design: Blueprint) -> str:
        """Say why the running design can't turn into this one, or return "" if it can."""
        old, new = ({node.id: node for node in d.nodes()} for d in (self.design, design))
        for part in self.design.parts:
            if part.name not in {other.name for other in design.parts}:
                return f"{part.name} was removed"
        for name in sorted(old.keys() | new.keys()):
            part = (design if name in new else self.design).part_of(name)
            before, after = old.get(name), new.get(name)
            stores_data = part.is_backend and _has_data(before or new[name])
            if before is None or after is None:
                is_possible = not stores_data and not isinstance(part, Users)
            elif stores_data:
                is_possible = _is_tuning(before, after)
            else:
                is_possible = _handlers(before) <= _handlers(after)
            if not is_possible:
                return f"{part.name} can't make this change while it runs"
        return ""

    def change_to(self, design: Blueprint) -> None:
        """Add, remove and reconfigure machines. `obstacle_to` must have found nothing."""
        self._log_action(DesignSimulation.change_to, design)
        old = {node.id for node in self.design.nodes()}
        nodes = design.nodes()
        self._set_design(design)
        self._retiring |= dict.fromkeys(sorted(old - {n.id for n in nodes}), self.now_ms + DRAIN_MS)
        for node in nodes:
            if node.id not in self.hosts:
                self.add_server(node)
        self._restore_network()
        for node in nodes:
            if _is_tuning(running := self.node(node.id), node) or _starts_alike(running, node):
                self.retune(node)
            else:
                self.reconfigure(node)
            if node.id not in old:
                self._retiring.pop(node.id, None)
                self.apply(Restart(node.id))


def _has_data(node: Node) -> bool:
    """Whether a node has more on its disk than its request numbers."""
    return bool(node._components or {*node._durable} - {"reserved"})


def _is_tuning(old: Node, new: Node) -> bool:
    """Whether two nodes differ only in settings that can change at any time."""
    return type(old) is type(new) and all(
        name in TUNABLE or vars(old)[name] == vars(new)[name] for name in old._config
    )


def _starts_alike(old: Node, new: Node) -> bool:
    """Whether `on_start` does the same with both configurations, so it needn't run again."""
    before, after = (step(restart(node, {}), Start()) for node in (old, new))
    is_same = before.effects == after.effects and before.node.state() == after.node.state()
    return type(old) is type(new) and is_same


def _handlers(node: Node) -> set[str]:
    """Return the names of a node's handlers, which the messages in flight may need."""
    return {name for name in dir(type(node)) if name.startswith("on_")}
