"""A whole run of a design, from the load and the faults to the scorecard."""

import math
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from contextvars import ContextVar
from functools import partial
from itertools import pairwise
from typing import Any, TypeAlias

from clusterlab.core.errors import ScenarioError
from clusterlab.core.faults import Fault, Link, LinkFault
from clusterlab.core.history import History, Operation
from clusterlab.core.naming.lookup import check_name
from clusterlab.core.trace import no_garbage_collection
from clusterlab.design.scoring.blueprint import Blueprint
from clusterlab.design.scoring.checker import Audit, Evidence, RunChecker
from clusterlab.design.scoring.meters import Meters, PartLoad, Readings
from clusterlab.design.scoring.outcomes import Outcomes
from clusterlab.design.scoring.own_rules import CheckedRule, Rule, check_rule, named_rules
from clusterlab.design.scoring.pressure import Pressure
from clusterlab.design.scoring.replays import record
from clusterlab.design.scoring.rows import MEASURES, Requirements
from clusterlab.design.scoring.scorecard import Scorecard
from clusterlab.design.scoring.simulation import DesignSimulation
from clusterlab.design.scoring.wrong_results import KINDS, Finding, Request, WrongResult
from clusterlab.design.tiers import Users
from clusterlab.sim.progress import with_progress

REQUESTS_MAX = 500_000
SECONDS_MAX = 3_600
READING_MS = 23.3
"""The time between two readings of the meters. It is odd, so that no timer keeps step with it."""
READINGS_PER_PERIOD = 11
"""Four periods make about a second."""
STALLED_MS = 1_500
"""Workers have stopped if they finish no job for this long, although some are waiting."""
SETTLE_MS = 2_000
"""How long a design gets for its failovers after the faults have been repaired."""
DRAIN_MS_MAX = 30_000
"""How long a run waits for its last requests, and then for its last jobs."""
Schedule: TypeAlias = Sequence[tuple[float, Fault]]


class Observer:
    """Runs a design, and keeps its checker and its meters up to date."""

    def __init__(
        self, design: Blueprint, seed: int, *, record: bool = False, is_audited: bool = False
    ) -> None:
        self.sim = DesignSimulation(design, seed, record=record)
        self.checker = RunChecker(self.sim, is_audited=is_audited)
        self.meters = Meters()

    def read_meters(self) -> None:
        """Take a reading of every machine that is running."""
        for node in self.sim.running_machines():
            self.meters.read(node)

    def loads(self, readings: Readings) -> dict[str, PartLoad]:
        """Return the load of each part that has a limited capacity."""
        loads = {part.name: readings.load(part.machine_ids()) for part in self.sim.design.parts}
        return {name: load for name, load in loads.items() if load is not None}

    def wrong_result(self, finding: Finding) -> WrongResult:
        """Attach to a finding what it needs for its replay."""
        return WrongResult(finding, partial(record, self.sim.script))

    def counts(self, findings: Sequence[Finding] | None) -> dict[str, int | None]:
        """Count the stale reads so far, and the other wrong results among `findings`."""
        kinds = [finding.kind for finding in findings or ()]
        has_writes = findings is not None and self.checker.can_check_writes
        counts = {
            "stale_reads": len(self.checker.stale) if self.checker.can_check_reads else None,
            "lost_writes": kinds.count("lost write") if has_writes else None,
            "duplicated_effects": None if findings is None else kinds.count("duplicated effect"),
        }
        gaps = self.checker.gaps
        return {
            name: n or None if MEASURES[name].counts in gaps else n for name, n in counts.items()
        }


class OutOfEvents(Exception):  # noqa: N818 - it isn't anybody's error
    """A run has reached its `events_max`."""


REPORT_EVENTS = 20_000
"""The number of simulated events between two reports of a run's progress."""
_report: ContextVar[Callable[[float], object]] = ContextVar("report")


@contextmanager
def reporting_runs(report: Callable[[float], object]) -> Iterator[None]:
    """During the block, let long runs of designs call `report` with their time so far, in ms."""
    with _report.set(report):
        yield


class _Run(Observer):
    """An observer that also keeps what the users saw, and the load in the measured period."""

    def __init__(
        self, design: Blueprint, seed: int, outcomes: Outcomes, *, is_audited: bool
    ) -> None:
        super().__init__(design, seed, is_audited=is_audited)
        self.outcomes = outcomes
        self.pressure: Pressure | None = None
        """None before and after the measured period."""
        self.history: list[Operation] | None = None
        """Every request that has ended, if a rule needs them."""
        self.events_max = math.inf
        self._readings = 0
        self._next_report = REPORT_EVENTS

    def run_to(self, end_ms: float) -> None:
        sim = self.sim
        while sim.now_ms < end_ms:
            reading_ms = (self._readings + 1) * READING_MS
            sim.run_to(min(end_ms, reading_ms))
            self._add(self.checker.follow())
            sim.forget_events()
            if sim.now_ms >= reading_ms:
                self._readings += 1
                self.read_meters()
                if self.pressure and self._readings % READINGS_PER_PERIOD == 0:
                    self.pressure.add(self.meters.take(), reading_ms)
            if sim.scheduled_events > self.events_max:
                raise OutOfEvents
            if sim.scheduled_events >= self._next_report and (report := _report.get(None)):
                self._next_report = sim.scheduled_events + REPORT_EVENTS
                report(sim.now_ms)

    def _add(self, requests: Collection[Request]) -> None:
        self.outcomes.add(requests)
        if self.history is not None:
            self.history += (request.operation for request in requests)

    def measure(self, schedule: Schedule, warm_up_ms: float, end_ms: float) -> Pressure:
        """Run under the load and the faults, and return the load on the parts after the warm-up."""
        machines = {part.name: part.machine_ids() for part in self.sim.design.parts}
        pressure = Pressure(machines, warm_up_ms)
        stops: list[tuple[float, Fault | None]] = [(warm_up_ms, None), *schedule]
        stops.sort(key=lambda stop: stop[0])
        for until_ms in with_progress(0, end_ms) if self.events_max == math.inf else [end_ms]:
            while stops and stops[0][0] <= until_ms:
                at_ms, due = stops.pop(0)
                self.run_to(at_ms)
                if due is None:
                    self.meters.take()
                    self.pressure = pressure
                else:
                    self.sim.inject(due)
            self.run_to(until_ms)
        self.pressure = None
        pressure.add(self.meters.take(), end_ms, is_last=True)
        return pressure

    def finish(self, drain_ms: float, *, is_repaired: bool) -> list[Finding] | None:
        """Let the last requests end, repair the design, and return the writes that went wrong."""
        sim, checker = self.sim, self.checker
        sim.stop_users()
        limit_ms = sim.now_ms + DRAIN_MS_MAX
        while checker.open and sim.now_ms < limit_ms:
            self.run_to(sim.now_ms + 100)
        self._add([*checker.open.values()])
        checker.check_reads()
        if is_repaired:
            sim.repair()
        self.run_to(sim.now_ms + SETTLE_MS)
        limit_ms = sim.now_ms + (drain_ms if is_repaired else 0)
        while sim.now_ms < limit_ms and (
            any(self.meters.lag.values()) or not checker.has_primaries
        ):
            self.run_to(sim.now_ms + 500)
        if checker.unfinished_jobs():  # a worker may have committed a batch that it is still doing
            self.run_to(sim.now_ms + SETTLE_MS)
        return checker.check_writes()

    def check_rules(self, rules: Mapping[str, Rule]) -> tuple[CheckedRule, ...]:
        """Check the designer's rules, unless the data isn't final or nothing has happened."""
        history = History(sorted(self.history or (), key=lambda op: op.invoked_ms))
        obstacles = {
            "a shard has no primary": not self.checker.has_primaries,
            "some jobs are still queued": bool(self.checker.queued_jobs()),
            "no request succeeded": not history.ok(),
        }
        if why := next((text for text, applies in obstacles.items() if applies), ""):
            return tuple(CheckedRule(name, None, f"not checked, because {why}") for name in rules)
        data = self.checker.contents()
        return tuple(check_rule(name, rule, data, history) for name, rule in rules.items())


def run_design(
    design: Blueprint,
    seconds: float,
    faults: Iterable[tuple[float, Fault]],
    requirements: Requirements | None,
    warm_up_seconds: float,
    seed: int,
    *,
    rules: Sequence[Rule] = (),
    audit: Audit | None = None,
    ignored_users: Collection[str] = (),
    on_evidence: Callable[[Evidence], None] | None = None,
    events_max: float = math.inf,
    is_repaired: bool = True,
) -> Scorecard:
    """See `Design.run`. The latency and availability of `ignored_users` don't count.

    A run with a limit on its events is one of many. It prints no progress, waits for
    its jobs only if something depends on them, and raises OutOfEvents at the limit. Unless
    the design `is_repaired`, its crashed machines stay down while the results are checked.
    """
    _check_arguments(design, seconds, warm_up_seconds, requirements)
    end_ms, warm_up_ms = seconds * 1000, warm_up_seconds * 1000
    schedule, named = _checked_schedule(faults, seconds), named_rules(rules, MEASURES)
    groups = [part.name for part in design.parts if isinstance(part, Users)]
    outcomes = Outcomes(warm_up_ms, {*ignored_users, *_unscored(groups, requirements)})
    run = _Run(design, seed, outcomes, is_audited=audit is not None)
    run.history, run.events_max = [] if named else None, events_max
    for _, fault in schedule:
        run.sim.check_fault(fault)
    _check_first_link([fault for _, fault in schedule])
    with no_garbage_collection():
        pressure = run.measure(schedule, warm_up_ms, end_ms)
        is_stalled = end_ms - run.checker.last_effect_ms > STALLED_MS
        overdue = run.checker.unfinished_jobs(before_ms=end_ms - STALLED_MS) if is_stalled else []
        is_hurried = events_max < math.inf and not (audit or named)
        findings = run.finish(SETTLE_MS if is_hurried else DRAIN_MS_MAX, is_repaired=is_repaired)
    if on_evidence:
        on_evidence(run.checker.evidence())
    invalid = [*audit(run.checker.evidence())] if audit else []
    wrong = [*run.checker.stale, *(findings or ()), *invalid]
    wrong.sort(key=lambda finding: KINDS.index(finding.kind))
    lost = {finding.requests[-1].origin for finding in wrong if finding.kind == "lost write"}
    counts: dict[str, Any] = run.counts(findings)
    return Scorecard(
        seconds=seconds,
        faults=tuple(schedule),
        requirements=requirements,
        **outcomes.score()._asdict(),
        groups={name: outcomes.score(name) for name in groups},
        machines=design.machines,
        hit_rate=pressure.total.hit_rate(),
        lag=pressure.total.lag_max,
        staleness_ms=max((finding.staleness_ms for finding in wrong), default=0.0),
        invalid_results=len(invalid) if audit else None,
        wrong_results=tuple(map(run.wrong_result, wrong)),
        script=run.sim.script,
        errors=outcomes.errors,
        gaps=run.checker.gaps,
        warm_up_seconds=warm_up_seconds,
        loads=run.loads(pressure.total),
        peaks=pressure.peaks,
        hot_keys={name: pressure.total.hot_key(p.machine) for name, p in pressure.peaks.items()},
        longest_queue=pressure.longest_queue,
        growing=pressure.growing(),
        timeline=outcomes.timeline(end_ms),
        worst_requests=outcomes.worst,
        ignored_users=tuple(name for name in groups if name in outcomes.ignored_users),
        writes=outcomes.writes,
        refused=outcomes.refused,
        rules=run.check_rules(named) if named else (),
        stalled_jobs=sum(origin not in lost for _, origin in overdue),
        unfinished_jobs=sum(origin not in lost for _, origin in run.checker.queued_jobs()),
        abandoned_jobs=len(run.checker.abandoned),
        event_count=run.sim.scheduled_events,
        **counts,
    )


def _unscored(groups: Sequence[str], requirements: Requirements | None) -> list[str]:
    """Return the groups of users that the requirements leave out."""
    given: Any = getattr(requirements, "users", None)
    names = [*given] if isinstance(given, list | tuple) and given else [given]
    for name in names if given is not None else ():
        check_name(str(name), groups, "group of users named")
    return [] if given is None else [name for name in groups if name not in names]


def _check_arguments(design: Blueprint, seconds: Any, warm_up: Any, requirements: Any) -> None:
    if not isinstance(seconds, int | float) or not 0 < seconds <= SECONDS_MAX:
        raise ScenarioError(
            f"A run lasts more than 0 and at most {SECONDS_MAX:,} seconds, but seconds={seconds!r}."
            " Unlike the times of faults, this isn't in ms."
        )
    if not isinstance(warm_up, int | float) or not 0 <= warm_up < seconds:
        raise ScenarioError(
            f"warm_up_seconds={warm_up!r} must be at least 0, and less than seconds={seconds}."
        )
    if not isinstance(requirements, Requirements | None):
        raise ScenarioError(
            f"requirements={requirements!r} isn't valid. Pass Requirements(p99_ms=100, ...)."
        )
    users = (part for part in design.parts if isinstance(part, Users))
    if (requests := sum(expected_requests(part, seconds * 1000) for part in users)) > REQUESTS_MAX:
        raise ScenarioError(
            f"This run would have about {requests:,.0f} requests, but the limit is "
            f"{REQUESTS_MAX:,}. Shorten it, or scale the load and the machines down together."
        )


def expected_requests(users: Users, end_ms: float) -> float:
    """Return how many requests some users send on average until this time."""
    edges = (ms for spike in users.spikes for ms in (spike.from_ms, spike.until_ms) if ms < end_ms)
    times = sorted({0, end_ms, *edges})
    weighted_ms = sum(
        (until - start)
        * math.prod(s.times for s in users.spikes if s.from_ms <= start < s.until_ms)
        for start, until in pairwise(times)
    )
    return users.requests_per_s * weighted_ms / 1000


def _check_first_link(faults: Sequence[Fault]) -> None:
    """Refuse a `Link` without settings, unless it can restore what an earlier fault has changed."""
    first = next((fault for fault in faults if isinstance(fault, LinkFault)), None)
    if isinstance(first, Link) and first == Link(first.src, first.dst):
        raise ScenarioError(
            f"Link({first.src!r}, {first.dst!r}) changes nothing. Add block=True to cut the link, "
            "or a setting such as loss=0.5 or delay_ms=(50, 100)."
        )


def _checked_schedule(faults: Any, seconds: float) -> list[tuple[float, Fault]]:
    """Return the faults in the order of their times."""
    schedule: list[tuple[float, Fault]] = []
    for item in faults if isinstance(faults, Iterable) else [faults]:
        match item:
            case (int(at_ms) | float(at_ms), Fault() as fault) if 0 <= at_ms <= seconds * 1000:
                schedule.append((at_ms, fault))
            case (int() | float(), Fault()):
                raise ScenarioError(
                    f"The fault {item!r} isn't within the run, which lasts {seconds * 1000:,g} ms. "
                    "Move the fault, or pass more seconds."
                )
            case _:
                raise ScenarioError(
                    f"faults contains {item!r}. Pass a list of pairs of a time in ms and a fault, "
                    "such as faults=[(5000, Kill('db1a'))]."
                )
    return sorted(schedule, key=lambda pair: pair[0])
