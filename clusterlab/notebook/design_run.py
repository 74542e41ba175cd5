"""A design that runs in the view of `watch_traffic`, with a live scorecard."""

import inspect
import math
from collections.abc import Callable, Iterable
from typing import TYPE_CHECKING, Any

from clusterlab.core.display.markup import Markup
from clusterlab.core.errors import NodeError, ScenarioError
from clusterlab.core.faults import Fault, Heal, Isolate, Link
from clusterlab.core.naming.lookup import check_name
from clusterlab.core.node import Node
from clusterlab.design.cache import ON_WRITE, Cache
from clusterlab.design.database import Database
from clusterlab.design.design import Design
from clusterlab.design.part import MACHINES_MAX, Part
from clusterlab.design.picture import BOARD_MS, LivePicture, layout_of
from clusterlab.design.scoring.blueprint import describe_fault, ends_of
from clusterlab.design.scoring.details import details_of
from clusterlab.design.scoring.meters import (
    PartLoad,
    describe_bottleneck,
)
from clusterlab.design.scoring.rows import rows_of
from clusterlab.design.scoring.run import REQUESTS_MAX, Observer
from clusterlab.design.scoring.scorecard import Scorecard
from clusterlab.design.scoring.simulation import DesignSimulation
from clusterlab.design.scoring.wrong_results import KINDS, Finding, WrongResult
from clusterlab.design.tiers import REQUESTS_PER_S_MAX, LoadBalancer, Users
from clusterlab.notebook.traffic_run import SLICE_MS, SMOOTHING_MS, ControlledRun, unfinished_code
from clusterlab.protocols.load_balancing.server import Server
from clusterlab.views.traffic.architecture import Board, HopTracker
from clusterlab.views.traffic.samples import Sample
from clusterlab.views.traffic.still import architecture_html

if TYPE_CHECKING:
    from clusterlab.views.cluster_view import ClusterView

READING_MS = 3 * SLICE_MS
REQUESTS_PER_AUDIT_MS = 20
"""Checking takes longer as the run goes on, so it waits for 1 ms per this many requests."""
NOTICE_MS = 4_000
LOAD_FACTORS = (0.1, 0.25, 0.5, 0.75, 1, 1.25, 1.5, 2, 3, 4)
POLICY_CONTROLS: tuple[tuple[type[Part], str, str, tuple[str, ...]], ...] = (
    (LoadBalancer, "balancing", "policy", ("round robin", "least connections")),
    (Cache, "on_write", "on_write", tuple(ON_WRITE)),
    (Database, "replication", "replication", ("async", "sync", "raft")),
)
"""For a kind of part: the name of its control, the argument that it sets, and the choices."""


class DesignRun(ControlledRun):
    """A run of a design. Faults may name parts, zones and regions, as in `Design.run`."""

    sim: DesignSimulation
    _tracker: HopTracker
    _notice = ""
    """Why the run has started over."""
    _is_audited = False

    @property
    def design(self) -> Design:
        """The design as the controls have it now. Call its `run` for a full scorecard."""
        result = self._call_service()
        if not isinstance(result, Design):
            raise ScenarioError(
                f"The function must return a Design for every value of its controls, but for "
                f"{self.values} it returned {result!r}."
            )
        return result

    @property
    def wrong_results(self) -> tuple[WrongResult, ...]:
        """The wrong results that the view has counted so far."""
        with self.lock:
            findings = [*self._observer.checker.stale, *self._confirmed]
            return tuple(map(self._observer.wrong_result, findings))

    def replay(self, kind: str | None = None) -> "ClusterView":
        """Show the latest "stale read", "lost write" or "duplicated effect"."""
        return self.latest_wrong_result(kind).replay()

    def latest_wrong_result(self, kind: str | None) -> WrongResult:
        """Return the newest wrong result of this kind, or of any kind."""
        if kind is not None:
            check_name(kind, KINDS, "kind of wrong result named")
        for wrong in reversed(self.wrong_results):
            if kind in (None, wrong.kind):
                return wrong
        raise ScenarioError(f"This run has no {kind or 'wrong result'} to replay.")

    def cut(self, *ends: str) -> None:
        """Cut the links between two machines, parts, zones or regions, or all links of one."""
        if len(ends) not in (1, 2):
            raise ScenarioError("Name one end or two, as in cut('eu') or cut('app1', 'cache').")
        with self.lock:
            for fault in _cut(ends):
                self.sim.inject(fault)
            self._mark(f"cut {' from '.join(ends)}" if ends[1:] else f"isolate {ends[0]}")
            self._live.show_faults()

    def heal(self, *ends: str) -> None:
        """End the network faults between these ends. Without arguments, end all of them."""
        if not ends:
            self.inject(Heal())
            return
        with self.lock:
            if faults := [f for f in self.sim.network_faults if {*ends_of(f)} == {*ends}]:
                self.sim.heal_some(faults)
                self._mark(f"heal {' and '.join(ends)}")
                self._live.show_faults()

    def _ipython_display_(self) -> None:
        from clusterlab.views.traffic.widget import ArchitectureView  # noqa: PLC0415 - loads slowly

        ArchitectureView(self).show()

    # --- running ---

    def _start_simulation(self) -> list[Node]:
        design = self.design
        self._observer = Observer(design, self._seed, record=True, is_audited=self._is_audited)
        self.sim = self._observer.sim
        self._live = LivePicture(self._observer, SMOOTHING_MS)
        self._tracker = self._live.tracker
        self._suspected: list[Finding] = []
        self._confirmed: list[Finding] = []
        self._followed_ms = self._audited_ms = 0.0
        self._invoked = 0
        self._reason, self._notice = self._notice, ""
        self._show_design()
        self._board = self._board_of(Sample())
        self._tracker.show(0, "board", self._board)
        return design.nodes()

    def _reconfigure(self) -> bool:
        design = self.design
        if obstacle := self.sim.obstacle_to(design):
            self._notice = f"The run has started over, because {obstacle}."
            return False
        self.ending = unfinished_code(design.nodes())
        try:
            if not self.ending:
                self.sim.change_to(design)
        except NodeError as error:
            self.ending = str(error)
        self._live.sorter.update_links()
        self._show_design()
        return True

    def _simulate(self, until_ms: float) -> None:
        self.sim.run_to(until_ms)
        if until_ms % READING_MS == 0:
            self._observer.read_meters()

    def _follow(self) -> None:
        checker, sample = self._observer.checker, self._tracker.sample
        for _, operation, _ in checker.follow():
            if operation.outcome == "ok":
                sample.good_ms.append(operation.latency_ms or 0.0)
            else:
                sample.dropped += 1
        sample.sent += checker.invoked - self._invoked
        self._live.sorter.add(self.sim.peek_outline(), self._followed_ms, self.now_ms)
        self.sim.forget_events()
        self._invoked, self._followed_ms = checker.invoked, self.now_ms

    def _check_fault(self, fault: Fault) -> None:
        self.sim.check_fault(fault)

    def _apply(self, fault: Fault) -> str:
        took_effect = self.sim.inject(fault)
        self._live.show_faults()
        return describe_fault(fault) if took_effect else ""

    def _end_sample(self) -> None:
        tracker, sim = self._tracker, self.sim
        servers = ((name, sim.node(name)) for name in sim.machines if sim.health(name) == "up")
        tracker.queues = {
            name: len(node.queue) + len(node.working)
            for name, node in servers
            if isinstance(node, Server)
        }
        tracker.open_requests = len(self._observer.checker.open)
        super()._end_sample()
        if self._invoked >= REQUESTS_MAX:
            self.ending = f"The simulation has stopped after {REQUESTS_MAX:,} requests."
        if self.now_ms % BOARD_MS == 0 or self.ending:
            self._audit()
            self._live.end_period()
            self._board = self._board_of(Sample.total(self.recent(SMOOTHING_MS)))
            tracker.show(self.now_ms, "board", self._board)

    def _audit(self) -> None:
        """Check the run so far. A write counts once it has been missing twice in a row.

        Unlike a finished run, this one may have writes and jobs that are merely on their way.
        """
        if self.now_ms - self._audited_ms < self._invoked / REQUESTS_PER_AUDIT_MS:
            return
        self._audited_ms, checker = self.now_ms, self._observer.checker
        checker.check_reads()
        if (findings := checker.check_writes()) is not None:
            suspects = {(f.kind, f.requests[-1].origin) for f in self._suspected}
            self._suspected = findings
            self._confirmed = [f for f in findings if (f.kind, f.requests[-1].origin) in suspects]

    # --- the picture ---

    def _show_design(self) -> None:
        self._boxes = layout_of(self.sim.design)
        self._tracker.show(self.sim.now_ms, "design", self._boxes)
        self._live.show_faults()

    def _layout(self) -> dict[str, Any]:
        return {"design": self._boxes}

    def _details(self, recent: Sample) -> dict[str, Any]:
        return {"p99": recent.latency_ms(99)}

    def _board_of(self, recent: Sample) -> Board:
        board, loads = self._live.measure()
        reason = self._reason if self.sim.now_ms < NOTICE_MS else ""
        news = self._news(recent, loads, board["bottleneck"] is not None)
        board["scores"] = self._scores(recent)
        board["sentence"] = " ".join(filter(None, [reason, *news]))
        return board

    def _news(self, recent: Sample, loads: dict[str, PartLoad], is_saturated: bool) -> list[str]:
        """Say what matters most: that requests fail, or else which part is the busiest."""
        is_failing = recent.dropped > len(recent.good_ms)
        news = []
        if is_failing:
            news.append(f"{'Most' if recent.good_ms else 'All'} requests are failing.")
        if is_saturated or not is_failing:
            news.append(describe_bottleneck(loads, "is"))
        reasons = dict.fromkeys(self._observer.checker.gaps.values())
        return [*news, *(f"Some results are not checked: {reason}." for reason in reasons)]

    def _scores(self, recent: Sample) -> list[dict[str, Any]]:
        ended = len(recent.good_ms) + recent.dropped
        values = {
            "p50_ms": recent.latency_ms(50),
            "p99_ms": recent.latency_ms(99),
            "availability": len(recent.good_ms) / ended if ended else None,
            "machines": self.sim.design.machines,
            **self._observer.counts(self._confirmed),
        }
        scores = []
        for row in rows_of(values, None, self._observer.checker.gaps):
            is_bad = recent.dropped if row.name == "availability" else row.counts and row.value
            score = {"name": row.name, "label": row.label, "text": row.text, "replay": row.counts}
            scores.append({**score, "is_bad": bool(is_bad)})
        return scores

    def _still(self) -> Markup:
        return architecture_html(self._boxes, self._board, self._tracker.health)

    def _copy(self) -> DesignRun:
        design = self.design
        return DesignRun(lambda: design, {}, outage=self._outage, seed=self._seed)


class ScorecardRun(DesignRun):
    """A run with the design and the faults of a scorecard, which goes on after the card's end."""

    def __init__(self, card: Scorecard, *, speed: float = 1.0) -> None:
        self._card, self._is_audited = card, card.invalid_results is not None
        script = details_of(card).script
        super().__init__(lambda: script.design, {}, speed=speed, seed=script.seed)

    def _begin(self) -> None:
        super()._begin()
        self._scheduled = [*self._card.faults]

    def _copy(self) -> ScorecardRun:
        return ScorecardRun(self._card)


def _cut(ends: tuple[str, ...]) -> list[Fault]:
    if len(ends) == 1:
        return [Isolate(ends[0])]
    return [Link(src, dst, block=True) for src, dst in (ends, ends[::-1])]


def default_controls(design: Design) -> tuple[Callable[..., Design], dict[str, Iterable[Any]]]:
    """Return a function that changes a design's load, sizes and policies, and its controls."""
    settings: dict[str, tuple[Part, str]] = {}
    controls: dict[str, Iterable[Any]] = {}
    groups = [part for part in design.parts if isinstance(part, Users)]
    for users in (part for part in groups if part.requests_per_s):
        name = "requests_per_s" if len(groups) == 1 else f"{users.name}_per_s"
        rates = (users.requests_per_s * factor for factor in LOAD_FACTORS)
        settings[name := name.replace("-", "_")] = users, "requests_per_s"
        controls[name] = [rate for rate in rates if rate <= REQUESTS_PER_S_MAX]
    for part in design.parts:
        count = getattr(part, "machines", None)
        if isinstance(count, int) and part.capacity_per_s() < math.inf:
            name = (part.name if part.name.endswith("s") else f"{part.name}_servers").replace(
                "-", "_"
            )
            settings[name] = part, "machines"
            controls[name] = range(1, min(MACHINES_MAX, max(8, 2 * count)) + 1)
    for kind, label, argument, choices in POLICY_CONTROLS:
        parts = [part for part in design.parts if isinstance(part, kind)]
        for part in filter(_has_standard_policy, parts):
            name = label if len(parts) == 1 else f"{part.name}_{label}".replace("-", "_")
            offered = dict.fromkeys((*choices, getattr(part, argument)))
            settings[name] = part, argument
            controls[name] = [value for value in offered if _allows(design, part, argument, value)]

    def resized(**values: Any) -> Design:
        result = design
        for name, value in values.items():
            part, argument = settings[name]
            result = result.replace(part.name, **{argument: value})
        return result

    parameters = [
        inspect.Parameter(name, inspect.Parameter.KEYWORD_ONLY, default=getattr(part, argument))
        for name, (part, argument) in settings.items()
    ]
    vars(resized)["__signature__"] = inspect.Signature(parameters)
    return resized, controls


def _has_standard_policy(part: Part) -> bool:
    """A learner's class has its own policy, and a database without replicas needs none."""
    return part.node is None and not (isinstance(part, Database) and part.replicas == 1)


def _allows(design: Design, part: Part, argument: str, value: str) -> bool:
    try:
        design.replace(part.name, **{argument: value})
    except ScenarioError:
        return False
    return True
