"""Defines and executes a single fuzz run: a fault phase, followed by a recovery phase."""

from collections import Counter
from collections.abc import Callable, Hashable, Sequence
from dataclasses import dataclass, field, replace
from random import Random
from typing import Any, TypeAlias

from clusterlab.check.invariants.clients import LINEARIZABLE
from clusterlab.check.properties import Property, call, check_properties
from clusterlab.check.search.node_steps import HANDLERS
from clusterlab.core.cluster import LEADER_ROLES
from clusterlab.core.errors import NodeError, ScenarioError
from clusterlab.core.faults import (
    DuplicateMessage,
    Fault,
    Heal,
    HoldMessage,
    Kill,
    Link,
    LinkFault,
    ReleaseMessage,
    Restart,
    Schedule,
    Skew,
)
from clusterlab.core.history import History
from clusterlab.core.naming.aliases import aliases
from clusterlab.core.naming.lookup import check_name
from clusterlab.core.network import Network
from clusterlab.core.node import Message, Node, NodeId
from clusterlab.core.result import Result, Violation
from clusterlab.core.spec import Spec
from clusterlab.core.trace import FAULT_KINDS, Trace, TraceEvent, no_garbage_collection
from clusterlab.fuzz.guided.adversary import Adversary, Limits
from clusterlab.fuzz.guided.run import GuidedRun
from clusterlab.fuzz.guided.seeds import root_of
from clusterlab.fuzz.line_coverage import Line
from clusterlab.fuzz.monitor import MonitoredSimulation, PropertyMonitor, ViolationError
from clusterlab.fuzz.nemesis import (
    Swarm,
    draw_damage,
    draw_errors,
    draw_half_cuts,
    draw_lost_disks,
    draw_rates,
    fault_name,
    heal_all,
)
from clusterlab.fuzz.targeted_faults import LOOK_MS, DelayedMessages, LeaderIsolation
from clusterlab.histories.linearizability import check_linearizability

FAULT_PHASE_MS = 3_000.0
RECOVERY_PHASE_MS = 500.0
"""The minimum length of the recovery phase."""
SLICE_MS = 20.0
RECOVERING = "recovering"
LIVENESS_SHARE = 0.15
"""The share of guided runs that always wait for the liveness properties, which doubles their cost.

The other runs wait only if no client operation succeeds soon after the faults stop.
"""

Nodes: TypeAlias = Callable[[], Sequence[Node]]
Clients: TypeAlias = Callable[[tuple[NodeId, ...], int], Sequence[Node]] | Sequence[Node]
"""The clients of a trial.

This is either a function that creates clients from the server IDs and the seed, or a fixed list of
clients to use for every seed.
"""


@dataclass
class SeedVerdict(Result):
    """The result of one seed."""

    seed: int
    violations: list[Violation]
    """The violations that ended the run, all of which occurred at the same moment."""
    reached: dict[str, float]
    """The time (ms) at which each `sometimes` and `eventually` property became true."""
    fired: dict[str, int]
    operations: dict[str, int]
    """The number of operations with each outcome: ok, fail or info (unknown)."""
    happened: tuple[str, ...]
    """The kinds of faults that occurred, and the protocol features that were used."""
    events: int
    duration_ms: float
    undecided: bool = False
    lines: dict[Line, bool] = field(default_factory=dict, repr=False)
    """If this seed was sampled for line coverage, whether each line of the protocol ran."""
    work_s: float = 0.0
    place: str = ""
    """The worker or machine that ran the seed, such as "machine 3fa1". Empty for this process."""
    unmet_needs: frozenset[str] = field(default=frozenset(), kw_only=True)
    """Descriptions of the properties' needs that this run didn't meet."""
    elections: int = field(default=0, kw_only=True)
    """How many times a server became the leader, according to the roles that the servers report."""
    states: dict[Hashable, int] = field(default_factory=dict, repr=False, kw_only=True)
    """The abstract states that a guided run reached, with their positions in the fault phase."""

    @property
    def ok(self) -> bool:
        """Whether no property was violated, and the history wasn't too complex to check."""
        return not self.violations and not self.undecided

    @property
    def violation(self) -> Violation | None:
        """The first of `violations`."""
        return self.violations[0] if self.violations else None

    @property
    def coverage(self) -> tuple[str, ...]:
        """The seed and the length of its run."""
        return (f"seed {self.seed}, {self.events:,} events",)


@dataclass
class SeedRun(SeedVerdict):
    """The result of one seed, with its faults and its trace."""

    schedule: Schedule = field(default_factory=list, repr=False)
    trace: Trace = field(default_factory=Trace, repr=False)

    @property
    def history(self) -> History:
        """The history of client operations."""
        return History.of(self.trace)

    def verdict(self) -> SeedVerdict:
        """The run without its trace."""
        names = SeedVerdict.__dataclass_fields__
        return SeedVerdict(**{name: getattr(self, name) for name in names})


@aliases(
    storm_ms="fault_phase_ms",
    mortal="crashable",
    meant="determinism_ignore",
    hygiene_ignore="determinism_ignore",
)
@dataclass(frozen=True)
class Trial:
    """The setup for fuzzing a protocol: its cluster, workload, properties and fault model.

    Pass a trial to `fuzz_trial`, or run `clusterlab check my_module:MY_TRIAL`. The limits set by
    `crashable`, `damaged`, `lost`, `without` and `reliable` apply to all faults, including those
    that target a leader or a particular message during the run.

    Args:
        nodes: A function that returns fresh servers. It is called for each seed.
        clients: A function that takes the server IDs and the seed, and returns clients with
            workloads. You can also pass a list of clients to use for every seed.
        invoke: (node, operation) pairs. Each operation is submitted once at a random time during
            the fault phase, and again after the faults stop.
        properties: The safety and liveness properties to check. An exception in a handler always
            counts as a violation.
        spec: The sequential specification, such as `KeyValue()`, against which the client history
            must be linearizable. With None, the history is not checked.
        fault_phase_ms: How long to inject faults, in simulated milliseconds.
        spare: The number of server failures that the protocol tolerates. Up to this many stay down
            during the recovery phase.
        network: The network conditions in the absence of faults.
        clock_ratio: The maximum ratio between the fastest and slowest clock rates, for protocols
            that assume bounded drift, such as leases. If it is set, clocks don't jump. With None,
            this limit doesn't apply.
        clock_error_ms: The maximum error of any clock, in milliseconds, for protocols that assume
            such a bound. With None, this limit doesn't apply.
        without: Fault classes that are never injected, such as `(Pause,)`.
        reliable: Whether every message is delivered exactly once, although possibly late. This also
            rules out crashes.
        crashable: The number of servers that may crash, or None for all. These servers are picked
            once per run. The servers for `damaged`, `lost` and `spare` are then picked from this
            group.
        damaged: The number of servers whose disks may be corrupted, picked once per run.
        lost: The number of servers that may lose their whole disk, picked once per run.
        features: Protocol features to include in pairwise coverage. Each is a pair of a display
            name and the name of a message class that shows the feature in use. Every `sometimes`
            property also counts as a feature.
        for_leaders: Whether to send about half of the `invoke` operations in the fault phase to the
            current leader instead of the listed node.
        determinism_ignore: Determinism problems that are intentional, such as "restart" for a node
            that counts its restarts. See `check_determinism`.
        down_max: The maximum number of servers that are down or still recovering at the same time,
            or None for no limit. Use it for protocols that keep their state in memory. A crash that
            would exceed the limit is skipped.
        recovering: A function that takes a running server and returns whether it is still
            recovering. By default, a server is recovering while its role is "recovering".

    Raises:
        ScenarioError: If a property is invalid, a count or duration is negative, or `clock_ratio`
            is below 1.

    Example:
        >>> from clusterlab.check.invariants import raft
        >>> from clusterlab.protocols.raft import Raft
        >>> trial = Trial(Raft.group, properties=raft.SAFETY, fault_phase_ms=500)
        >>> trial.run(seed=1).ok
        True
    """

    nodes: Nodes
    clients: Clients | None = None
    invoke: tuple[tuple[NodeId, Message], ...] = ()
    properties: tuple[Property, ...] = ()
    spec: Spec | None = None
    fault_phase_ms: float = FAULT_PHASE_MS
    spare: int = 0
    network: Network | None = None
    clock_ratio: float | None = None
    clock_error_ms: int | None = None
    without: tuple[type[Fault], ...] = ()
    reliable: bool = False
    crashable: int | None = None
    damaged: int = 0
    lost: int = 0
    features: tuple[tuple[str, str], ...] = ()
    for_leaders: bool = False
    determinism_ignore: tuple[str, ...] = ()
    down_max: int | None = field(default=None, kw_only=True)
    recovering: Callable[[Any], bool] | None = field(default=None, kw_only=True)

    def __post_init__(self) -> None:
        check_properties(self.properties)
        if self.fault_phase_ms < 0:
            raise ScenarioError(f"fault_phase_ms={self.fault_phase_ms} is negative. Use 0 or more.")
        if self.clock_ratio is not None and self.clock_ratio < 1:
            raise ScenarioError(
                f"clock_ratio={self.clock_ratio} must be at least 1, because it is the fastest "
                "clock's rate divided by the slowest clock's rate."
            )
        if self.spare < 0:
            raise ScenarioError(f"spare={self.spare} is negative. Use 0 or more servers.")
        for name in ("crashable", "damaged", "lost", "down_max"):
            if (count := getattr(self, name) or 0) < 0:
                raise ScenarioError(f"{name}={count} is negative. Use 0 or more servers.")
        if self.recovering is not None and self.down_max is None:
            raise ScenarioError(
                "`recovering` has no effect without a limit. Add down_max=1, or the number of "
                "servers that may be down or recovering at once."
            )

    def may_crash(self, servers: Sequence[NodeId], sim: MonitoredSimulation, name: NodeId) -> bool:
        """Whether crashing this node now would stay within `down_max`."""
        if self.down_max is None or name not in servers:
            return True
        others = (other for other in sim.servers if other != name and other in servers)
        down = sum(sim.is_down(other) or self.is_recovering(sim.node(other)) for other in others)
        return down < self.down_max

    def is_recovering(self, node: Node) -> bool:
        """Whether a running server counts against `down_max`."""
        if self.recovering is not None:
            return bool(call("`recovering`", self.recovering, node))
        return RECOVERING in (Node.status(node).get("role"), node.status().get("role"))

    @property
    def feature_names(self) -> tuple[str, ...]:
        """The names of all features, including the `sometimes` properties."""
        conditions = (prop.name for prop in self.properties if prop.kind == "sometimes")
        return (*(name for name, _ in self.features), *conditions)

    def cluster(self, seed: int) -> tuple[Sequence[Node], Sequence[Node]]:
        """Create the servers and the clients for a seed."""
        servers, clients = self.nodes(), self.clients or ()
        if callable(clients):
            clients = clients(tuple(node.id for node in servers), root_of(seed))
        return servers, clients

    def mortals(self, seed: int, servers: Sequence[NodeId]) -> Sequence[NodeId]:
        """The servers that may crash in the run of this seed."""
        if (self.crashable or 0) > len(servers):
            raise ScenarioError(
                f"crashable={self.crashable}, but there are only {len(servers)} servers. Use a "
                "lower number."
            )
        if not self.allows(Kill):
            return ()
        if self.crashable is None:
            return servers
        return Random(f"mortal {root_of(seed)}").sample(servers, self.crashable)

    def allows(self, *kinds: type[Fault]) -> bool:
        """Whether faults of all these kinds may be injected."""
        excluded = (*self.without, *(BREAKING if self.reliable else ()))
        return not any(issubclass(kind, excluded) for kind in kinds)

    def storm(
        self, seed: int, servers: Sequence[NodeId], clients: Sequence[NodeId]
    ) -> tuple[Swarm, Schedule]:
        """Generate a seed's fault schedule, except for the faults that react to the run itself."""
        crashable = self.mortals(seed, servers)
        if max(self.damaged, self.lost) > len(crashable):
            raise ScenarioError(
                f"damaged={self.damaged} and lost={self.lost}, but only {len(crashable)} servers "
                "may crash, and disk faults require a crash. Lower these numbers, or allow more "
                "servers to crash."
            )
        random = Random(f"storm {seed}")
        swarm = Swarm.draw(random)
        schedule = swarm.schedule(random, servers, clients, until_ms=self.fault_phase_ms)
        if self.clock_ratio is not None:
            schedule = [one for one in schedule if not isinstance(one[1], Skew)]
            schedule += draw_rates(Random(f"clocks {seed}"), servers, self.clock_ratio)
            if self.clock_ratio > 1:
                random = Random(f"half cuts {seed}")
                schedule += draw_half_cuts(random, servers, until_ms=self.fault_phase_ms)
        if self.clock_error_ms is not None:
            schedule = [one for one in schedule if not isinstance(one[1], Skew)]
            random = Random(f"clocks {seed}")
            schedule += draw_errors(
                random, servers, self.clock_error_ms, until_ms=self.fault_phase_ms
            )
        if self.damaged:
            random = Random(f"damage {seed}")
            victims = random.sample(crashable, self.damaged)
            schedule += draw_damage(random, victims, until_ms=self.fault_phase_ms)
        if self.lost:
            random = Random(f"lost disks {seed}")
            victims = random.sample(crashable, self.lost)
            schedule += draw_lost_disks(random, victims, until_ms=self.fault_phase_ms)
            # A server that has lost its disk can't recognize a duplicate request, so send none.
            schedule = [(at, _without_duplicates(fault)) for at, fault in schedule]
            swarm = replace(swarm, late_every_ms=0.0)
        if self.reliable:
            schedule = [
                (at, _without_duplicates(one, loss=0.0, block=False)) for at, one in schedule
            ]
        if self.reliable or not self.allows(*DELAYING):
            swarm = replace(swarm, late_every_ms=0.0)
        if self.crashable is not None:
            schedule = [
                (at, fault)
                for at, fault in schedule
                if not isinstance(fault, Kill | Restart) or fault.node in crashable
            ]
        if self._may_lose_leaders(servers) and not swarm.late_every_ms:
            swarm = replace(swarm, isolates_leaders=Random(f"mutinies {seed}").random() < 0.7)
        schedule = [one for one in schedule if self.allows(type(one[1]))]
        return swarm, sorted(schedule, key=lambda one: one[0])

    def _may_lose_leaders(self, servers: Sequence[NodeId]) -> bool:
        """Whether `LeaderIsolation` may be used on these servers."""
        return len(servers) > 2 and self.allows(*LEADER_FAULTS) and not self.lost

    def run(self, seed: int, schedule: Schedule | None = None) -> SeedRun:
        """Run one seed. If you pass a `schedule`, it replaces the seed's random faults.

        A negative seed gives a guided run, whose faults are triggered by protocol events.
        """
        with no_garbage_collection():
            return _Run(self, seed, schedule).run()


BREAKING = (Kill, Restart, *(one for one in LinkFault.__subclasses__() if one is not Link))
"""Faults that lose messages. `Link` is excluded, because it can be limited to delays."""
DELAYING = (HoldMessage, ReleaseMessage, DuplicateMessage)
"""The faults with which `LeaderIsolation` and `DelayedMessages` delay a single message."""
LEADER_FAULTS = (Kill, Restart, Link, Heal, *DELAYING)
"""The faults that `LeaderIsolation` injects."""


def _without_duplicates(fault: Fault, **more: Any) -> Fault:
    return replace(fault, duplicate=0.0, **more) if isinstance(fault, Link) else fault


def _is_success(event: TraceEvent) -> bool:
    return event.kind == "return" and event.data["outcome"] == "ok"


def _elections(trace: Trace) -> int:
    leading = (event for event in trace.of("state") if event.data.get("role") in LEADER_ROLES)
    return len({(event.node, repr(event.data.get("epoch"))) for event in leading})


class _Run:
    def __init__(self, trial: Trial, seed: int, schedule: Schedule | None) -> None:
        self.trial = trial
        self.seed = seed
        self.root = root_of(seed)
        self.guided: GuidedRun | None = None
        self.schedule = schedule
        self.injector: DelayedMessages | LeaderIsolation | None = None
        self.injected: Schedule = []
        """The faults injected so far, as a schedule that reproduces them."""
        self.watch: PropertyMonitor | None = None
        self.sim: MonitoredSimulation | None = None

    def run(self) -> SeedRun:
        """Run the fault phase and the recovery phase, and then check the history."""
        violations: list[Violation] = []
        undecided = False
        try:
            self.sim = sim = self._cluster()
            self._fault_phase(sim)
            violations = self._recovery_phase(sim)
            if self.trial.spec is not None:
                verdict = check_linearizability(sim.history, self.trial.spec)
                if verdict.interrupted:
                    raise KeyboardInterrupt
                undecided = verdict.valid is None
                if verdict.valid is False:
                    violations.append(Violation(LINEARIZABLE, verdict.explain(), sim.now_ms))
        except ViolationError as broken:
            violations = broken.violations
        except NodeError as error:
            violations = [Violation(HANDLERS, str(error), self.sim.now_ms if self.sim else 0.0)]
        return self._verdict(violations, undecided)

    def _cluster(self) -> MonitoredSimulation:
        servers, clients = self.trial.cluster(self.seed)
        sim = MonitoredSimulation(servers, seed=self.root, network=self.trial.network)
        for client in clients:
            sim.add_client(client)
        for name, _ in self.trial.invoke:
            check_name(name, sim.servers + sim.clients)
        if self.schedule is None and self.seed < 0:
            self._start_guided_run(sim)
        elif self.schedule is None:
            swarm, self.schedule = self.trial.storm(self.seed, sim.servers, sim.clients)
            if swarm.late_every_ms:
                kinds = [shown_by for _, shown_by in self.trial.features]
                random = Random(f"late {self.seed}")
                self.injector = DelayedMessages(
                    random, sim, swarm.late_every_ms, kinds, may_block=self.trial.allows(Link)
                )
            elif swarm.isolates_leaders:
                crashable = self.trial.mortals(self.seed, sim.servers)
                self.injector = LeaderIsolation(Random(f"mutiny {self.seed}"), sim, crashable)
        self.watch = sim.watch = PropertyMonitor(sim, self.trial.properties)
        return sim

    def _start_guided_run(self, sim: MonitoredSimulation) -> None:
        trial = self.trial
        has_clock_bounds = trial.clock_ratio is not None or trial.clock_error_ms is not None
        self.schedule = []
        if has_clock_bounds:
            _, planned = trial.storm(self.root, sim.servers, sim.clients)
            self.schedule = [(at_ms, fault) for at_ms, fault in planned if isinstance(fault, Skew)]
        limits = Limits(trial.allows, trial.mortals(self.seed, sim.servers), not has_clock_bounds)
        adversary = Adversary(sim, lambda fault: self._inject(sim, fault), limits)
        self.guided = GuidedRun(adversary, self.seed, trial.fault_phase_ms)

    def _fault_phase(self, sim: MonitoredSimulation) -> None:
        """Inject the faults and submit the operations at their scheduled times."""
        random = Random(f"operations {self.root}")
        last = random.uniform(0, self.trial.fault_phase_ms)  # so some runs get a burst
        calls = [(random.uniform(0, last), pair) for pair in self.trial.invoke]
        todo: list[tuple[float, Fault | tuple[NodeId, Message]]] = [*calls, *(self.schedule or ())]
        self.injected = []
        for at_ms, what in sorted(todo, key=lambda item: item[0]):
            self._advance(sim, at_ms)
            if isinstance(what, Fault):
                if isinstance(self.injector, LeaderIsolation) and self.injector.is_spoilt_by(what):
                    continue
                self._inject(sim, what)
                for fault in self.injector.after(what) if self.injector is not None else ():
                    self._inject(sim, fault)
            else:
                name, operation = what
                leader = sim.leader() if self.trial.for_leaders and random.random() < 0.5 else None
                sim.submit(leader or name, operation)
        self._advance(sim, self.trial.fault_phase_ms)

    def _advance(self, sim: MonitoredSimulation, until_ms: float) -> None:
        """Advance the simulation to `until_ms`, injecting any faults that react to the run."""
        if self.guided is not None:
            self.guided.adversary.advance(until_ms)
        injector = self.injector
        while isinstance(injector, LeaderIsolation) and sim.now_ms < until_ms:
            sim.advance_until(injector.comes, min(sim.now_ms + LOOK_MS, until_ms))
            for fault in injector.faults():
                self._inject(sim, fault)
        while isinstance(injector, DelayedMessages) and sim.now_ms + LOOK_MS < until_ms:
            sim.run(until_ms=sim.now_ms + LOOK_MS)
            for fault in injector.faults():
                self._inject(sim, fault)
        if until_ms > sim.now_ms:  # no steps run between simultaneous faults
            sim.run(until_ms=until_ms)

    def _inject(self, sim: MonitoredSimulation, fault: Fault) -> bool:
        """Apply a fault unless it would exceed `down_max`. Return whether it took effect."""
        if isinstance(fault, Kill) and not self.trial.may_crash(sim.servers, sim, fault.node):
            return False
        self.injected.append((sim.now_ms, fault))
        return sim.apply(fault)

    def _recovery_phase(self, sim: MonitoredSimulation) -> list[Violation]:
        """Heal the cluster, except for some spare nodes, and wait for the liveness properties."""
        assert self.watch is not None
        random = Random(f"peace {self.root}")
        set_clocks = self.trial.clock_ratio is None
        crashable = self.trial.mortals(self.seed, sim.servers)
        dead = random.sample(crashable, random.randrange(min(self.trial.spare, len(crashable)) + 1))
        checks_liveness = self.seed >= 0 or random.random() < LIVENESS_SHARE
        for node in list(dead):
            if checks_liveness and self.trial.may_crash(sim.servers, sim, node):
                sim.kill(node)
            else:
                dead.remove(node)
        heal_all(sim, except_for=dead, set_clocks=set_clocks)
        begin = sim.now_ms
        for name, operation in self.trial.invoke:
            sim.submit(name, operation)
        if not checks_liveness:
            sim.run(RECOVERY_PHASE_MS / 2)
            first = len(sim.trace)
            sim.run(RECOVERY_PHASE_MS / 2)
            if any(_is_success(event) for event in sim.trace.events[first:]):
                return []
        self.watch.start_liveness_checks()
        while (pending := self.watch.pending_liveness()) or sim.now_ms < begin + RECOVERY_PHASE_MS:
            passed = sim.now_ms - begin
            if any(passed >= (prop.within_ms or 0.0) for prop in pending):
                return self.watch.liveness_violations(begin)
            sim.run(SLICE_MS)
            # A crash that was scheduled for a node's next step may have only just happened.
            if any(sim.health(node) == "dead" for node in sim.servers if node not in dead):
                heal_all(sim, except_for=dead, set_clocks=set_clocks)
        return self.watch.stability_violations()

    def _verdict(self, violations: list[Violation], undecided: bool) -> SeedRun:
        trace = self.sim.trace if self.sim is not None else Trace()
        operations = Counter(op.outcome for op in History.of(trace))
        return SeedRun(
            seed=self.seed,
            violations=violations,
            reached=dict(self.watch.reached) if self.watch is not None else {},
            fired=trace.fault_counts(),
            operations={name: operations[name] for name in ("ok", "fail", "info")},
            happened=self._happened(trace),
            events=len(trace),
            duration_ms=self.sim.now_ms if self.sim is not None else 0.0,
            undecided=undecided,
            unmet_needs=self.watch.unmet_needs() if self.watch is not None else frozenset(),
            elections=_elections(trace),
            states=self.guided.reached if self.guided is not None else {},
            schedule=self.injected,
            trace=trace,
        )

    def _happened(self, trace: Trace) -> tuple[str, ...]:
        faults = {fault_name(e.kind, e.data) for e in trace.events if e.kind in FAULT_KINDS}
        arrived = {type(e.data["msg"]).__name__ for e in trace.events if e.kind == "deliver"}
        features = {name for name, shown_by in self.trial.features if shown_by in arrived}
        reached = self.watch.reached if self.watch is not None else {}
        features |= {name for name in self.trial.feature_names if name in reached}
        return tuple(sorted({*(name for name in faults if name), *features}))
