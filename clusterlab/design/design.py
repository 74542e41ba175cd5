"""`Design`, which connects parts, places their machines and starts them."""

import math
from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import fields, replace
from graphlib import CycleError, TopologicalSorter
from typing import Any

from clusterlab.check.model.faults import Faults
from clusterlab.check.model.model import Model
from clusterlab.cluster import Cluster, start_cluster
from clusterlab.core.cluster import BaseCluster
from clusterlab.core.errors import ScenarioError
from clusterlab.core.faults import Fault
from clusterlab.core.naming.lookup import check_name
from clusterlab.core.node import WORLD, Node, NodeId
from clusterlab.design import regions
from clusterlab.design.part import MACHINES_MAX, Part
from clusterlab.design.scoring.own_rules import Rule
from clusterlab.design.scoring.rows import Requirements
from clusterlab.design.scoring.run import run_design
from clusterlab.design.scoring.scorecard import Scorecard
from clusterlab.design.tiers import Users
from clusterlab.protocols.services.operations import DatabaseSpec
from clusterlab.protocols.services.requester import Route
from clusterlab.protocols.services.users import Population, Spike

FUZZ_TAIL_MS = 1_000
"""How long users keep sending requests after the fuzzer's faults, to reveal what was lost."""
EXAMPLE = "Design(Users(100), LoadBalancer(), AppServers(2), Database())"


class Design:
    """A whole system, made of parts.

    List the parts in the order in which requests pass through them. Users, rate limiters and load
    balancers send requests to the next part, and app servers call the caches, databases and logs
    that follow them. To connect parts differently, give them names and pass `to=`.

    Args:
        *parts: The parts, starting with `Users`.
        zones: The zones for the machines of every part that doesn't have its own. A name such as
            "eu/a" means zone a in the region "eu".
        region_delay_ms: The one-way delay between regions: a number, or a dict such as
            `{("us", "eu"): 40, ("us", "asia"): 80}`.
        ms_per_kb: The time that each kilobyte of a value adds to a request, on the database, the
            cache and the app server that handle it. At 0, the size of a value costs nothing.

    Raises:
        ScenarioError: The design makes no sense. For example, it has a cycle, or a part that no
            request can reach.
    """

    spec = DatabaseSpec()
    """The specification for checking a history, as in `check_linearizability(history, spec)`."""

    def __init__(
        self,
        *parts: Part,
        zones: str | Sequence[str] = regions.DEFAULT_ZONES,
        region_delay_ms: float | Mapping[tuple[str, str], float] = regions.REGION_DELAY_MS,
        ms_per_kb: float = 0,
    ) -> None:
        _check_parts(parts)
        if type(ms_per_kb) not in (int, float) or not 0 <= ms_per_kb < math.inf:
            raise ScenarioError(
                f"The design has ms_per_kb={ms_per_kb!r}. Use a number of 0 or more."
            )
        self.ms_per_kb = ms_per_kb
        self.parts = parts
        self.zones = regions.checked_zones("The design", zones)
        self.region_delay_ms = region_delay_ms
        self._targets = {part.name: self._find_targets(part) for part in parts}
        self._check_wiring()
        self._zone_of = self._place()
        region_of = {node: regions.region_of(zone) for node, zone in self._zone_of.items()}
        self.network = regions.RegionalNetwork(
            regions.LOCAL_DELAY_MS,
            regions=tuple(region_of.items()),
            distances=regions.distances_between(sorted({*region_of.values()}), region_delay_ms),
        )
        """The delay of every link. Pass it to `Cluster` along with `nodes()`."""
        self.nodes()  # so that a node's invalid settings are reported now

    # --- Parts and links ---

    def __getitem__(self, name: str) -> Part:
        """Return the part with this name."""
        check_name(name, (part.name for part in self.parts), "part")
        return next(part for part in self.parts if part.name == name)

    def targets(self, part: Part) -> tuple[Part, ...]:
        """Return the parts that a part sends requests to."""
        return self._targets[part.name]

    def links(self) -> list[tuple[str, str]]:
        """Return the pairs of parts between which work flows, by name."""
        pairs = ((part, to) for part in self.parts for to in self.targets(part))
        calls = [(part.name, to.name) for part, to in pairs if to.takes_requests()]
        feeds = [(src.name, part.name) for part in self.parts for src in part.sources(self.parts)]
        return calls + feeds

    def routes(self, part: Part, caller: NodeId) -> tuple[Route, ...]:
        """Return how one of a part's nodes reaches the part's targets, and then its sources."""
        routes = []
        for other in (*self.targets(part), *part.sources(self.parts)):
            route = other.route(self)
            nearby = tuple(n for n in route.nodes if self.region_of(n) == self.region_of(caller))
            timeout_ms = route.timeout_ms + self.round_trip_ms((caller, *route.nodes))
            routes.append(replace(route, nearby=nearby, timeout_ms=timeout_ms))
        return tuple(routes)

    def replace(self, name: str, **changes: Any) -> Design:
        """Return a copy in which one part is different, as in `replace("app", machines=5)`."""
        for argument in changes:
            known = (field.name for field in fields(self[name]))
            check_name(argument, known, f"argument of {type(self[name]).__name__} named")
        changed = replace(self[name], **changes)
        parts = (changed if part.name == name else part for part in self.parts)
        return with_parts(self, parts)

    # --- Machines and where they are ---

    @property
    def machines(self) -> int:
        """The number of machines, which doesn't include users or failover managers."""
        return sum(len(part.machine_ids()) for part in self.parts)

    def part_of(self, node: NodeId) -> Part:
        """Return the part that a node belongs to."""
        check_name(node, (name for part in self.parts for name in part.node_ids()))
        return next(part for part in self.parts if node in part.node_ids())

    def zone_of(self, node: NodeId) -> str | None:
        """Return a node's zone, which for users is their region. A failover manager has none."""
        return self._zone_of.get(node)

    def region_of(self, node: NodeId) -> str | None:
        """Return a node's region. A failover manager has none."""
        return regions.region_of(self._zone_of[node]) if node in self._zone_of else None

    def round_trip_ms(self, nodes: Sequence[NodeId]) -> int:
        """Return the longest round trip between these nodes' regions, which is 0 within one."""
        ends = {self.region_of(node): node for node in nodes}.values()
        return math.ceil(2 * max(self.network.extra_delay_ms(a, b) for a in ends for b in ends))

    def machines_in(self, name: str) -> tuple[NodeId, ...]:
        """Return the IDs of the machines in a part, a zone or a region. A node's ID works too."""
        groups: dict[str, list[NodeId]] = {}
        for part in self.parts:
            for node in part.machine_ids():
                for group in dict.fromkeys((part.name, self.region_of(node), self.zone_of(node))):
                    groups.setdefault(group or part.name, []).append(node)
        groups = groups | {n: [n] for p in self.parts for n in p.node_ids() if n not in groups}
        check_name(name, groups, "part, zone, region or machine named")
        return tuple(groups[name])

    # --- Running ---

    def nodes(self) -> list[Node]:
        """Create the nodes of all parts, including the users."""
        return [node for part in self.parts for node in part.build(self)]

    def run(
        self,
        seconds: float = 10,
        *,
        faults: Iterable[tuple[float, Fault]] = (),
        requirements: Requirements | None = None,
        warm_up_seconds: float = 0,
        seed: int = 0,
        rules: Sequence[Rule] = (),
    ) -> Scorecard:
        """Simulate the design under its users' load, and return its scorecard.

        When the time is up, the users stop. The faults are then repaired and the queues are
        drained, so that the scorecard can tell what is lost from what is only late.

        Example:
            >>> from clusterlab import Kill
            >>> from clusterlab.design import AppServers, Database
            >>> design = Design(Users(100, writes=0.5), AppServers(), Database(replicas=2))
            >>> design.run(2, faults=[(1000, Kill("db1a"))]).lost_writes > 0
            True

        Args:
            seconds: How long the users send requests, in simulated time.
            faults: Pairs of a time in ms and a fault. Where a fault names a node, it may also name
                a part, a zone or a region, as in `[(5000, Kill("cache")), (8000, Isolate("eu"))]`.
            requirements: The limits by which each row of the scorecard passes or fails.
            warm_up_seconds: The first part of `seconds`, in which only wrong results are counted.
            seed: The seed for all random decisions.
            rules: Functions that check your application's own rules at the end. Each gets the keys
                and values of every database, as in `data["db"]["sold"]`, and the users' history.
                It returns True, or else False or a sentence that says what is wrong.

        Raises:
            ScenarioError: An argument is invalid, or the run would have over 500,000 requests.
        """
        return run_design(self, seconds, faults, requirements, warm_up_seconds, seed, rules=rules)

    def start(self, **options: Any) -> Cluster:
        """Start a cluster in which the machines are servers and the users are clients.

        The cluster's `put` and `get` send their requests where the first users send theirs.

        Args:
            **options: Arguments for `Cluster`, such as `engine` and `seed`.
        """
        servers, users = self.servers_and_users()

        def client(name: NodeId, _servers: tuple[NodeId, ...]) -> Node:
            return Population(name, routes=users[0].configuration()["routes"])

        cluster = start_cluster(servers, **{"network": self.network, "client": client, **options})
        for node in users:
            cluster.add_client(node)
        return cluster

    def model(self, faults: Faults | None = None) -> Model:
        """Return a model for `fuzz_model`, which checks that the history is linearizable.

        The users send requests until shortly after the faults stop. The fuzzer's network also
        duplicates messages, so give the users idempotency keys.

        Args:
            faults: What can go wrong. The default is everything except the loss of a disk.
        """
        faults = faults or Faults()
        stop = Spike(faults.fault_phase_ms + FUZZ_TAIL_MS, math.inf, times=0)
        design = self
        for part in self.parts:
            if isinstance(part, Users):
                options = {**part.options, "trusts_errors": False}
                design = design.replace(part.name, spikes=(*part.spikes, stop), options=options)
        servers, users = design.servers_and_users()
        return Model(servers, clients=users, spec=self.spec, faults=faults, network=self.network)

    def fail(self, cluster: BaseCluster, name: str) -> None:
        """Crash every machine in a part, a zone or a region. `cluster.recover()` restarts them."""
        for node in self.machines_in(name):
            cluster.kill(node)

    def __repr__(self) -> str:
        arguments = [repr(part) for part in self.parts]
        if self.zones != regions.DEFAULT_ZONES:
            arguments.append(f"zones={list(self.zones)!r}")
        if self.region_delay_ms != regions.REGION_DELAY_MS:
            arguments.append(f"region_delay_ms={self.region_delay_ms!r}")
        if self.ms_per_kb:
            arguments.append(f"ms_per_kb={self.ms_per_kb!r}")
        return "Design(\n" + "".join(f"    {argument},\n" for argument in arguments) + ")"

    # --- Wiring and placement ---

    def servers_and_users(self) -> tuple[list[Node], list[Node]]:
        """Return the nodes of the servers, and those of the users.

        :meta private:
        """
        nodes = self.nodes()
        users = [node for node in nodes if isinstance(self.part_of(node.id), Users)]
        return [node for node in nodes if node not in users], users

    def _find_targets(self, part: Part) -> tuple[Part, ...]:
        if part.to is None:
            return tuple(part.default_targets(self.parts))
        given: Sequence[object] = part.to if isinstance(part.to, list | tuple) else [part.to]
        names = [item.name if isinstance(item, Part) else str(item) for item in given]
        for name in names:
            description = f"part that {part.name} could send requests to named"
            check_name(name, (other.name for other in self.parts), description)
        return tuple(self[name] for name in dict.fromkeys(names))

    def _check_wiring(self) -> None:
        self._check_cycles()
        for part in self.parts:
            part.check(self)
        self._check_reachable()

    def _check_cycles(self) -> None:
        calls = {name: [part.name for part in targets] for name, targets in self._targets.items()}
        try:
            TopologicalSorter(calls).prepare()
        except CycleError as error:
            raise ScenarioError(
                f"The design has a cycle, {' -> '.join(reversed(error.args[1]))}, in which a "
                "request would never end. Change `to=` in one of these parts. Responses find "
                "their way back without a link."
            ) from None

    def _check_reachable(self) -> None:
        links = self.links()
        reached = {part.name for part in self.parts if isinstance(part, Users)}
        while more := {to for src, to in links if src in reached} - reached:
            reached |= more
        for part in self.parts:
            if part.name not in reached:
                title = part.kind if part.kind.endswith(part.name) else f"{part.kind} {part.name}"
                raise ScenarioError(
                    f"No request can reach the {title}. List it after the part "
                    f"that should call it, name it in that part's `to=`, or remove it."
                )

    def _place(self) -> dict[NodeId, str]:
        zone_of: dict[NodeId, str] = {}
        for part in self.parts:
            own = None if part.zones is None else regions.checked_zones(part.name, part.zones)
            zone_of |= part.place(own or self.zones)
        taken = {name for part in self.parts for name in (part.name, *part.node_ids())}
        for node, zone in zone_of.items():
            if (region := regions.region_of(regions.checked_zones(node, zone)[0])) in taken:
                raise ScenarioError(
                    f"A region and a part or machine are both named {region!r}, so a fault "
                    "couldn't tell them apart. Rename one of them."
                )
        return zone_of


class Draft(Design):
    """A design that may be incomplete or wrongly connected. It can be drawn, but not run."""

    def nodes(self) -> list[Node]:
        """Return no nodes, because creating them needs every link."""
        return []

    def check_wiring(self) -> None:
        """Raise ScenarioError if a `Design` would refuse these links."""
        super()._check_wiring()

    def _check_wiring(self) -> None:
        """Accept any links."""


def _check_parts(parts: Sequence[Any]) -> None:
    """Raise ScenarioError unless these are parts with distinct names, and not too many machines."""
    for part in parts:
        if isinstance(part, type) and issubclass(part, Part):
            raise ScenarioError(f"{part.__name__} is a class. Write {part.__name__}() instead.")
        if not isinstance(part, Part):
            raise ScenarioError(f"{part!r} is not a part. List the parts one by one: {EXAMPLE}.")
    if not any(isinstance(part, Users) for part in parts):
        raise ScenarioError(f"The design has no users. Start with them, as in {EXAMPLE}.")
    names = Counter(part.name for part in parts)
    for name in (name for name, count in names.items() if count > 1):
        raise ScenarioError(
            f"Two parts are named {name!r}. Give one of them another name with `name=`."
        )
    names = Counter([WORLD, *(name for part in parts for name in {part.name, *part.node_ids()})])
    for name in (name for name, count in names.items() if count > 1):
        raise ScenarioError(
            f"The name {name!r} is already taken by a machine or by clusterlab itself. Give the "
            "part another name with `name=`."
        )
    if (machines := sum(len(part.machine_ids()) for part in parts)) > MACHINES_MAX:
        raise ScenarioError(
            f"The design has {machines} machines, but the limit is {MACHINES_MAX}. Scale the load "
            "and the machines down together, or give each machine more slots."
        )


def with_parts(design: Design, parts: Iterable[Part], **changes: Any) -> Design:
    """Return a design with other parts. It keeps the settings that aren't among the changes."""
    kept = {name: getattr(design, name) for name in ("zones", "region_delay_ms", "ms_per_kb")}
    return Design(*parts, **kept | changes)
