"""Translates a design and its messages into the terms of `views/traffic/architecture.py`."""

import math
from collections import Counter, deque
from collections.abc import Iterable, Sequence
from dataclasses import fields
from itertools import islice, pairwise, product
from typing import Any

from clusterlab.core.faults import Fault, Isolate, Link, Partition
from clusterlab.core.message import Message
from clusterlab.core.node import NodeId
from clusterlab.core.roles import LEADER_ROLES
from clusterlab.design.backups import Backups
from clusterlab.design.cache import Cache
from clusterlab.design.database import Database
from clusterlab.design.follow_ups.catalog import FollowUp
from clusterlab.design.part import Part
from clusterlab.design.rate_limiter import RateLimiter
from clusterlab.design.scoring.blueprint import Blueprint, columns_of, ends_of, members
from clusterlab.design.scoring.meters import BOTTLENECK_UTILIZATION, PartLoad, Readings, busiest
from clusterlab.design.scoring.replays import origins_in
from clusterlab.design.scoring.rows import format_ms
from clusterlab.design.scoring.run import Observer
from clusterlab.design.scoring.simulation import DesignSimulation
from clusterlab.design.tiers import Users
from clusterlab.protocols.load_balancing.messages import Done, Rejected, Work
from clusterlab.protocols.load_balancing.server import Server
from clusterlab.protocols.services.messages import Redirect
from clusterlab.sim.recording import OutlineItem
from clusterlab.views.traffic.architecture import (
    Board,
    HopTracker,
    Layout,
    Machine,
    PartBox,
    Place,
    Row,
)

ROWS_MAX = 8
BOARD_MS = 500
"""How often the numbers in the picture change."""
REPLICATION = {"async": "async replication", "sync": "sync replication", "raft": "Raft"}


def layout_of(design: Blueprint) -> Layout:
    """Arrange a design's parts in columns, and their machines in rows."""
    columns, links = _columns(design), design.links()
    places: dict[tuple[str, str], list[NodeId]] = {}
    for node in (node for part in design.parts for node in part.machine_ids()):
        zone, region = design.zone_of(node), design.region_of(node)
        for place in (("region", region or ""), ("zone", zone if zone and zone != region else "")):
            places.setdefault(place, []).append(node)
    has_regions = len(_regions(design)) > 1
    return Layout(
        parts=[
            PartBox(
                name=part.name,
                title=label_of(part),
                column=columns[part.name],
                to=[dst for src, dst in links if src == part.name],
                is_users=isinstance(part, Users),
                has_capacity=part.capacity_per_s() < math.inf,
                headings=_headings(design, part),
                rows=_rows(design, part),
            )
            for part in design.parts
        ],
        places=[
            Place(name=name, kind=kind, machines=machines)
            for (kind, name), machines in sorted(places.items())
            if name and (kind == "zone" or has_regions)
        ],
    )


def still_picture(design: Blueprint) -> dict[str, Any]:
    """Return the layout and the board of a design that isn't running."""
    parts = {part.name: {"detail": caption_of(design, part)} for part in design.parts}
    board = Board(scores=[], sentence="", bottleneck=None, parts=parts, machines={}, links=[])
    return {"layout": layout_of(design), "board": board, "machines": design.machines}


def affected_by(follow_up: FollowUp) -> list[NodeId]:
    """Return the nodes that a follow-up's faults name, or the smaller side of its partition."""
    design, names = follow_up.design, list[str]()
    for _, fault in follow_up.faults:
        ends = min(fault.groups, key=len) if isinstance(fault, Partition) else ends_of(fault)
        names += ends
    return sorted({node for name in names if name for node in members(name, design)})


def title_of(kind: type[Part]) -> str:
    """Return a title such as "App servers"."""
    return kind.kind.removeprefix("group of ").capitalize()


def caption_of(design: Blueprint, part: Part) -> str:
    """Return the setting that says most about a part."""
    if isinstance(part, Users):
        return f"in {design.region_of(part.name)}" if len(_regions(design)) > 1 else ""
    if isinstance(part, Database):
        if part.read_from == "replicas":
            return f"{REPLICATION[part.replication].split()[0]}, replica reads"
        return REPLICATION[part.replication] if part.replicas > 1 else "1 replica"
    if part.node is not None:
        return part.node.__name__
    if isinstance(part, Cache):
        return f"TTL {format_ms(part.ttl_ms)}" if part.ttl_ms else "no TTL"
    return str(getattr(part, "policy", None) or getattr(part, "algorithm", ""))


def _columns(design: Blueprint) -> dict[str, int]:
    """Put a part that no request reaches yet after the one that is listed before it."""
    columns = columns_of(design)
    columns.setdefault(design.parts[0].name, 0)
    for before, part in pairwise(design.parts):
        is_beside = type(part) is type(before) or (part.is_backend and before.is_backend)
        columns.setdefault(part.name, columns[before.name] + (not is_beside))
    return columns


def _regions(design: Blueprint) -> set[str]:
    nodes = (node for part in design.parts for node in part.node_ids())
    return {*filter(None, map(design.region_of, nodes))}


def label_of(part: Part) -> str:
    """Say what a part is, unless the learner has given it a name."""
    is_named = part.name != next(item.default for item in fields(part) if item.name == "name")
    is_plain = is_named or part.kind == Part.kind
    return part.name if is_plain else title_of(type(part))


def _headings(design: Blueprint, part: Part) -> list[str]:
    """Return the zones of a database's replicas, which are the same in every shard."""
    is_replicated = isinstance(part, Database) and part.replicas > 1
    return [design.zone_of(node) or "" for node in part.shard_ids()[0]] if is_replicated else []


def _rows(design: Blueprint, part: Part) -> list[Row]:
    """Give each shard or region a row, and wrap the rows that would be too wide."""
    nodes, has_regions = part.machine_ids() or part.node_ids(), len(_regions(design)) > 1
    groups: dict[str, Sequence[NodeId]] = {}
    is_replicated = isinstance(part, Database) and part.replicas > 1
    if is_replicated:
        shards = part.shard_ids()
        groups = {
            (f"shard {at}" if len(shards) > 1 else ""): ids for at, ids in enumerate(shards, 1)
        }
    else:
        for node in nodes:
            region = design.region_of(node) if has_regions and part.machine_ids() else None
            groups[region or ""] = (*groups.get(region or "", ()), node)

    def machine(node: NodeId) -> Machine:
        zone = design.zone_of(node) or ""
        place = "" if is_replicated else zone.partition("/")[2]
        return Machine(name=node, zone=zone, place=place)

    # Backends share a column, so they grow sideways. The other parts grow downward first.
    width = 3 if part.is_backend else 1 + (len(nodes) > 3 and len(nodes[0]) <= 6)
    width = max(
        width, math.ceil(len(nodes) / ROWS_MAX), len(part.shard_ids()[0]) if is_replicated else 1
    )
    return [
        Row(label="" if at else label, machines=[*map(machine, group[at : at + width])])
        for label, group in groups.items()
        for at in range(0, len(group), width)
    ]


def cuts_of(sim: DesignSimulation) -> dict[str, Any]:
    """Return the network faults that can be healed, and the wires that are fully or partly cut."""
    active: dict[frozenset[str], dict[str, Any]] = {}
    for fault in filter(_changes_a_link, sim.network_faults):
        ends = ends_of(fault)
        text = " – ".join(ends) if isinstance(fault, Link | Isolate) else "the partition"
        active.setdefault(frozenset(ends), {"ends": ends, "text": text})
    wires = []
    for names in sim.design.links() if active else ():
        src, dst = (sim.design[name].machine_ids() or (name,) for name in names)
        blocked = [sim.is_blocked(a, b) or sim.is_blocked(b, a) for a, b in product(src, dst)]
        if any(blocked):
            wires.append([*names, "all" if all(blocked) else "some"])
    return {"active": [*active.values()], "wires": wires}


def _changes_a_link(fault: Fault) -> bool:
    return not isinstance(fault, Link) or fault != Link(fault.src, fault.dst)


class LivePicture:
    """Follows a running design. Its `tracker` collects the changes for the view."""

    def __init__(self, observer: Observer, smoothing_ms: int, period_ms: int = BOARD_MS) -> None:
        self._observer, self._sim, self._period_ms = observer, observer.sim, period_ms
        self.tracker = HopTracker(self._sim.part_names)
        self.sorter = MessageSorter(self._sim, self.tracker)
        self._periods: deque[tuple[Readings, Counter[tuple[str, str]]]] = deque(
            maxlen=smoothing_ms // period_ms
        )

    def show_faults(self) -> None:
        """Show which machines are down, and which links are cut."""
        sim = self._sim
        for name in sim.part_names:
            self.tracker.set_health(sim.now_ms, name, sim.health(name))
        self.tracker.show(sim.now_ms, "cuts", cuts_of(sim))

    def end_period(self) -> None:
        """Collect the readings of the last period."""
        self._periods.append((self._observer.meters.take(), self.sorter.work))
        self.sorter.work = Counter()
        self.tracker.adjust_sampling(self._period_ms)

    def measure(self) -> tuple[Board, dict[str, PartLoad]]:
        """Return the board without its scores and its sentence, and each part's load."""
        sim = self._sim
        readings = Readings.total(period for period, _ in self._periods)
        work = sum((counts for _, counts in self._periods), Counter[tuple[str, str]]())
        loads = self._observer.loads(readings)
        period_ms = self._period_ms * max(1, len(self._periods))
        top = busiest(loads) or ""
        is_saturated = top in loads and loads[top].utilization >= BOTTLENECK_UTILIZATION
        parts = {
            part.name: {
                "utilization": load.utilization if (load := loads.get(part.name)) else None,
                "detail": self._detail(part, readings, load),
            }
            for part in sim.design.parts
        }
        board = Board(
            scores=[],
            sentence="",
            bottleneck=top if is_saturated else None,
            parts=parts,
            machines={name: self._machine(name, readings) for name in sim.machines},
            links=[(*link, work[link] * 1000 / period_ms) for link in sim.design.links()],
        )
        return board, loads

    def _machine(self, name: str, readings: Readings) -> dict[str, Any]:
        part = self._sim.design[self._sim.part_names[name]]
        is_replicated = isinstance(part, Database) and part.replicas > 1
        status = self._sim.status(name) if isinstance(part, Database | Backups) else {}
        role = status.get("role", "") if is_replicated else ""
        label = {"label": status["label"]} if "label" in status else {}
        utilization = readings.utilization(name)
        return {"utilization": utilization, "role": role, "leads": role in LEADER_ROLES, **label}

    def _detail(self, part: Part, readings: Readings, load: PartLoad | None) -> str:
        """Return the most urgent thing to say about a part."""
        machines, lags = part.machine_ids(), self._observer.meters.lag
        if machines and all(self._sim.health(name) == "dead" for name in machines):
            return "down"
        if (waiting := sum(map(self._waiting, machines))) >= 10 and load and load.waiting >= 2:
            return f"{waiting:,} waiting"
        if (hit_rate := readings.hit_rate(machines)) is not None:
            return f"{hit_rate:.0%} hits"
        if not lags.keys().isdisjoint(machines):
            return f"lag {sum(lags.get(name, 0) for name in machines):,}"
        return caption_of(self._sim.design, part)

    def _waiting(self, name: str) -> int:
        node = self._sim.node(name)
        return len(node.queue) if isinstance(node, Server) and self._sim.health(name) == "up" else 0


class MessageSorter:
    """Decides which kind of dot each message is, and counts the work on each link.

    A message can name its kind in `traffic_kind_in_views`.
    """

    def __init__(self, sim: DesignSimulation, tracker: HopTracker) -> None:
        self._sim, self._tracker = sim, tracker
        self.work: Counter[tuple[str, str]] = Counter()
        """The requests and jobs on each link between parts."""
        self.update_links()

    def update_links(self) -> None:
        """Follow a change of the design."""
        design = self._sim.design
        self._links = {*design.links()}
        self._limiters = {part.name for part in design.parts if isinstance(part, RateLimiter)}
        self._calls = {(part.name, to.name) for part in design.parts for to in design.targets(part)}

    def add(self, outline: Sequence[OutlineItem], begin_ms: float, end_ms: float) -> None:
        """Sort the messages of a short period, and spread them evenly over it."""
        parts, step_ms = self._sim.part_names, (end_ms - begin_ms) / (len(outline) or 1)
        has_cuts = bool(self._sim.network_faults)
        for index, (_, event, node, peer, content) in enumerate(outline, 1):
            if event == "send" and peer in parts:
                src, dst, message = node, peer, content
            elif event == "drop":
                src, dst, message = content["src"], node, content["msg"]
            else:
                continue
            if event == "send" and has_cuts and self._sim.is_blocked(src, dst):
                continue  # its drop is drawn instead
            link = parts[src], parts[dst]
            kind, amount = self._classify(link, message)
            if event == "send":
                self.work[link] += amount
            if kind:
                kind, lane = ("lost", (*link, "lost")) if event == "drop" else (kind, link)
                self._tracker.hop(begin_ms + index * step_ms, src, dst, kind, lane)

    def _classify(self, link: tuple[str, str], message: Any) -> tuple[str, int]:
        """Return a message's kind, or "" if it isn't drawn, and how much work it carries."""
        kind = message.traffic_kind_in_views if isinstance(message, Message) else ""
        if link in self._calls and isinstance(message, Work):
            return kind or "request", 1
        if isinstance(message, Rejected):
            return "" if isinstance(message, Redirect) else "error", 0
        if link in self._calls:
            amount = 0 if isinstance(message, Done) else _count(origins_in(message))
            return (kind or "request") if amount else "", amount
        if link in self._links:  # the second part fetches its work from the first
            amount = _count(origins_in(message))
            kind = "replication" if isinstance(self._sim.design[link[1]], Backups) else "job"
            return kind if amount else "", amount
        if link[0] == link[1] and link[0] in self._limiters:  # a limiter asks its shared store
            return "request" if isinstance(message, Work) else "", 0
        if link[0] == link[1] and _count(islice(origins_in(message), 1)):
            return kind or "replication", 0
        return kind, 0


def _count(items: Iterable[object]) -> int:
    return sum(1 for _ in items)
