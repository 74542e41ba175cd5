"""The model checking in a deep search, within a model's own bounds or automatic ones.

The automatic bounds are tried in order of size. The first ones leave out the clients, because
elections alone can be searched exhaustively. Each search gets an equal share of the states that are
left, so the total effort is fixed and the result is the same on every machine. A search that
finishes, but has reached its limit on timers, is repeated with a higher one while states are left.

On reliable or FIFO links, further searches add one crash at a time, up to the number of servers
that may crash. They have states of their own. Those that try one order of the steps are cheap and
come first. Those that try all orders come last. On such links, every search submits all operations,
and none starts if a smaller one hasn't finished.

If those searches don't finish, samples of long runs follow: of a specification's operations among
random groups of servers (`search/random_groups.py`), and on reliable or FIFO links, with random
priorities (`search/random_priorities.py`).

If the model has a liveness property, the searches for fair loops follow, with all clients and
operations. They have states of their own too, and add the faults one kind at a time.

All these searches start from the initial state. See `rare_states.py` for those that don't.
"""

from collections.abc import Sequence
from dataclasses import replace
from typing import NamedTuple

from clusterlab.check.explore import (
    HANDLER_CALLS_MIN,
    call_limit,
    explore_loops,
    explore_safety,
    explore_some_orders,
)
from clusterlab.check.loops.search import loop_goals
from clusterlab.check.model.bounds import (
    COUNTED_DUPLICATES,
    Bounds,
    allows_duplicates,
    allows_losses,
    network_model,
)
from clusterlab.check.model.faults import Faults
from clusterlab.check.model.model import Model
from clusterlab.check.search.breadth_first import Search
from clusterlab.check.search.budgets import describe_budget
from clusterlab.check.search.one_order import OneOrderSearch
from clusterlab.check.search.random_groups import RandomGroupsSearch
from clusterlab.check.search.random_priorities import RandomPrioritiesSearch
from clusterlab.check.search.report import Report
from clusterlab.check.verdict import Evidence
from clusterlab.core.detectors import can_be_wrong
from clusterlab.core.display.words import pluralize
from clusterlab.core.errors import ScenarioError
from clusterlab.core.faults import Link, Skew
from clusterlab.core.node import Node
from clusterlab.fuzz.run import CustomRunModel, runner_for

LOOP_STATES_DIVISOR = 3
"""The searches for fair loops get a third as many states, because each one costs more."""
TIMED_STATES_DIVISOR = 3
"""With a bound on delay, all searches get a third as many, because each state has a zone too."""
SAMPLED_STEPS_MAX = 25_000
"""The steps in all sampled runs, which are about 2,000 runs of a small quorum protocol."""
PRIORITY_STEPS, PRIORITY_STEPS_DIVISOR = 50_000, 3
"""Runs with random priorities get one step per state at first, and then one per three states."""
STEPS_PER_PRIORITY_CALL = 2
"""A step that calls a handler costs far more than a repeated one, so only half of them may."""
OPERATIONS = 2
"""If links lose messages, automatic bounds submit only this many operations."""
AUTOMATIC_BOUNDS = tuple(
    Bounds(clients=clients, timers=timers, crashes=crashes, ticks=0)
    for clients, timers, crashes in ((0, 1, 1), (0, 2, 0), (0, 2, 1), (0, 3, 0), (1, 2, 0))
)

DETECTOR_MISTAKES = (1, 2)
TIMERS_STEP, TIMERS_MAX = 3, 12
"""How the limit on timers rises. It has a maximum, since a periodic timer reaches any limit."""
SYNCHRONOUS_BOUNDS = tuple(Bounds(clients=1, crashes=count) for count in (0, 1))
"""Timers that keep to their delays add few states, and an algorithm in rounds needs them all."""


class ModelChecks(NamedTuple):
    """The results of the model checks in a deep search."""

    lines: tuple[str, ...] = ()
    """A summary of each model, or the reason why there are none."""
    counterexample: Report | None = None
    not_covered: tuple[str, ...] = ()
    evidence: tuple[Evidence, ...] = ()


def check_models(models: Sequence[Model], states_max: int) -> ModelChecks:
    """Check the smallest model with a budget of states, and then the others, which share one more.

    If links lose messages, only small models are within reach, so an unfinished one is the last.
    """
    smallest, *others = sorted(range(len(models)), key=lambda index: len(models[index].servers()))
    checks = latest = _check_model(models[smallest], states_max)
    for position, index in enumerate(others):
        if checks.counterexample is not None:
            break
        if models[index].faults.loses_messages and not _is_finished(latest):
            rest = pluralize(len(others) - position, "further model")
            line = f"{rest}: left to the fuzzer, because the search above didn't finish"
            return checks._replace(lines=(*checks.lines, line))
        latest = _check_model(models[index], max(1, states_max // len(others)))
        lines = tuple(f"model {index + 1}, {line}" for line in latest.lines)
        checks = _followed_by(checks, latest._replace(lines=lines))
    return checks


def _is_finished(checks: ModelChecks) -> bool:
    """Whether the searches for violations of safety have tried every run within their bounds."""
    extents = {each.extent for each in checks.evidence if each.kind == "safety"}
    return extents == {"complete"}


def _check_model(given: Model, states_max: int) -> ModelChecks:
    servers, clients = runner_for(given).cluster(0)
    model = safety_model(given, servers, clients)
    if model.faults.delay_max_ms is not None:
        states_max //= TIMED_STATES_DIVISOR
    if not isinstance(given, CustomRunModel):  # its runner may be what makes it progress
        liveness = [prop for prop in given.properties if prop.kind == "eventually"]
        model = replace(model, properties=(*model.properties, *liveness))
    checks = _check_safety(given, model, states_max)
    has_unsearched_orders = bool(checks.not_covered)
    if checks.counterexample is None and _has_unfinished_operations(given, model, checks):
        checks = _followed_by(checks, _sample_operations(model, states_max))
    if checks.counterexample is None and has_unsearched_orders:
        checks = _followed_by(checks, _sample_priorities(given, model, states_max))
    if checks.counterexample is not None:
        return checks
    model = replace(model, invoke_again=given.invoke_again, network=given.network)
    return _followed_by(checks, _check_loops(given, model, states_max // LOOP_STATES_DIVISOR))


def _followed_by(first: ModelChecks, second: ModelChecks) -> ModelChecks:
    evidence = first.evidence + second.evidence
    not_covered = tuple(dict.fromkeys(first.not_covered + second.not_covered))
    return ModelChecks(first.lines + second.lines, second.counterexample, not_covered, evidence)


def _has_unfinished_operations(given: Model, model: Model, checks: ModelChecks) -> bool:
    """Whether the automatic bounds have left out runs with all operations of a specification."""
    faults = given.faults
    if given.bounds != Bounds() or faults.delay_max_ms is not None or timing_assumption(faults):
        return False
    if model.spec is None or len(model.invoke) <= OPERATIONS or model.cluster()[1]:
        return False
    return faults.loses_messages or any(each.extent != "complete" for each in checks.evidence)


def _sample_priorities(given: Model, model: Model, states_max: int) -> ModelChecks:
    """Look for a violation in long runs with all operations and crashes."""
    faults = model.faults
    if faults.delay_max_ms is not None:
        return ModelChecks()
    bounds = Bounds(timers=TIMERS_MAX, crashes=_crashes_max(faults, model.servers()))
    bounds = _within_assumptions(bounds, given.faults)
    title = f"{_title(len(model.servers()), replace(bounds, timers=None))}, random orders of steps"
    steps = max(min(states_max, PRIORITY_STEPS), states_max // PRIORITY_STEPS_DIVISOR)
    return _sample(title, model, bounds, steps, RandomPrioritiesSearch)


def _sample_operations(model: Model, states_max: int) -> ModelChecks:
    """Look for a violation in long runs with all operations."""
    bounds = _within_assumptions(Bounds(timers=0, ticks=0), model.faults)
    if network_model(bounds, model.faults) == "set":
        bounds = replace(bounds, network="multiset")
    servers, operations = pluralize(len(model.servers()), "server"), len(model.invoke)
    title = f"{servers}, {operations} operations in turn, each among a random group of servers"
    checks = _sample(title, model, bounds, min(states_max, SAMPLED_STEPS_MAX), RandomGroupsSearch)
    if not model.faults.loses_messages:  # the unfinished searches have reported their gap
        return checks
    gap = (
        f"some runs with all {operations} operations, because the model checker didn't get that "
        "far. To search further, use `explore`"
    )
    return checks._replace(not_covered=(gap,))


def _sample(
    title: str, model: Model, bounds: Bounds, steps: int, sampler: type[Search]
) -> ModelChecks:
    try:
        report = _search(model, bounds, steps, sampler)
    except ScenarioError as error:
        return ModelChecks((f"{title}: skipped. {str(error).splitlines()[0]}",))
    if report.verdict == "violated":
        return ModelChecks((f"{title}: {describe_outcome(report)}",), report)
    return ModelChecks((f"{title}: no safety violation in {report.states:,} states (sampled)",))


def _check_safety(given: Model, model: Model, states_max: int) -> ModelChecks:
    """Look for violations of safety, and for dead ends, in `model`, a form of `given`."""
    servers, clients = model.cluster()
    has_own_bounds = given.bounds != Bounds()
    wanted = [given.bounds] if has_own_bounds else _automatic_bounds(model, len(clients))
    all_bounds = []
    for bounds in (_within_assumptions(bounds, given.faults) for bounds in wanted):
        if bounds not in all_bounds:
            all_bounds.append(bounds)
    further = [] if has_own_bounds else _with_more_crashes(all_bounds, model.faults, servers)
    further_states, unfinished = states_max // 2, list[Bounds]()
    all_bounds += [] if has_own_bounds else _with_mistakes(all_bounds[-1], model.faults)
    quick = _check_more_crashes(model, further, further_states, one_order=True)
    if quick.counterexample is not None:
        return quick
    lines, evidence = list(quick.lines), quick.evidence
    may_rise = not (has_own_bounds or timing_assumption(given.faults))
    queue = list(all_bounds)
    while queue:
        bounds = queue.pop(0)
        if_unfinished = [
            other for other in queue if model.faults.loses_messages or not _includes(other, bounds)
        ]
        share = max(1, states_max // (len(if_unfinished) + 1))
        try:
            report = _search(model, bounds, share)
        except ScenarioError as error:
            lines.append(f"{_safety_title(given, bounds)}: skipped. {str(error).splitlines()[0]}")
            states_max -= share
            unfinished.append(bounds)
            continue
        title = _safety_title(given, _binding(bounds, report))
        is_cut = may_rise and report.verdict == "holds" and _has_reached_timers(report, bounds)
        remark = " (limit on timers reached)" if is_cut else ""
        if describe_budget("duplicates", COUNTED_DUPLICATES) in report.not_covered:
            title += f", up to {COUNTED_DUPLICATES} duplicates"
        lines.append(f"{title}: {describe_outcome(report)}{remark}")
        if report.verdict == "violated":
            return ModelChecks(tuple(lines), report)
        evidence += as_one_model(report)
        if report.verdict != "holds" and bounds in all_bounds:
            unfinished.append(bounds)
            queue = if_unfinished
        states_max -= min(report.states, share)
        others = [other for other in queue if replace(other, timers=bounds.timers) != bounds]
        if not _has_reached_timers(report, bounds):
            queue = others  # more timers would only repeat this search
        elif may_rise and others == queue and report.verdict == "holds":
            queue += _with_more_timers(bounds) if report.states < states_max else ()
    checks = ModelChecks(tuple(lines), evidence=evidence)
    if further and not any(_includes(further[0], bounds) for bounds in unfinished):
        more = _check_more_crashes(model, further, further_states, one_order=False)
        checks = _followed_by(checks, more)
    if unfinished and not (has_own_bounds or model.faults.loses_messages):
        crashes = min(bounds.crashes for bounds in unfinished)
        return checks._replace(not_covered=_unfinished_crashes(crashes))
    return checks


def _includes(larger: Bounds, smaller: Bounds) -> bool:
    """Whether automatic bounds allow every run that others do."""
    limits = "clients", "timers", "crashes", "detector_mistakes"
    return all((getattr(larger, name) or 0) >= (getattr(smaller, name) or 0) for name in limits)


def _safety_title(model: Model, bounds: Bounds) -> str:
    has_own_bounds = model.bounds != Bounds()
    title = "the model's own bounds" if has_own_bounds else _title(len(model.servers()), bounds)
    assumption = timing_assumption(model.faults)
    return f"{title} (time stands still, because of `{assumption}`)" if assumption else title


def _binding(bounds: Bounds, report: Report) -> Bounds:
    """Remove a limit on timers that made no difference, as in a model that has none."""
    return bounds if _has_reached_timers(report, bounds) else replace(bounds, timers=None)


def _check_loops(given: Model, model: Model, states_max: int) -> ModelChecks:
    """Look for fair loops in `model`, a form of `given`, with more and more faults."""
    if not loop_goals(model):
        return ModelChecks()
    all_bounds = _loop_bounds(given, model)
    lines, evidence, gaps = [], list[Evidence](), dict[str, None]()
    for number, bounds in enumerate(all_bounds):
        share = max(1, states_max // (len(all_bounds) - number))
        shown = bounds if bounds.timers == 0 else replace(bounds, timers=None)
        title = f"fair loops, {_title(len(model.servers()), shown)}"
        try:
            report = explore_loops(replace(model, bounds=bounds), share)
        except ScenarioError as error:
            lines.append(f"{title}: skipped. {str(error).splitlines()[0]}")
            break
        if report.verdict == "violated":
            return ModelChecks((*lines, f"{title}: {report.property} is violated"), report)
        if not report.evidence:
            lines.append(f"fair loops: skipped, because {report.explanation}")
            break
        lines.append(f"{title}: {_loop_outcome(report)}")
        evidence += as_one_model(report)
        gaps |= dict.fromkeys(report.undecided)
        states_max -= min(report.states, share)
        if not number and report.verdict != "holds" and not model.faults.loses_messages:
            break  # the other bounds include these
    return ModelChecks(tuple(lines), None, tuple(gaps), tuple(evidence))


def _loop_bounds(given: Model, model: Model) -> list[Bounds]:
    """Return bounds without faults, then with message faults, and then with crashes."""
    faults = model.faults
    if given.bounds != Bounds():
        wanted = [replace(given.bounds, clients=None, operations=None, after=())]
    elif model.invoke_again and model.invoke:
        wanted = [Bounds()]
    else:
        wanted = [Bounds()]
        if faults.loses_messages:
            losses, duplicates = int(allows_losses(faults)), int(allows_duplicates(faults))
            wanted.append(Bounds(losses=losses, duplicates=duplicates))
        if faults.failures != "none":
            wanted.append(Bounds(crashes=1))
            wanted += _with_more_crashes(wanted, faults, model.servers())
        wanted += _with_mistakes(Bounds(), faults)
        wanted = [
            replace(one, network="multiset") if network_model(one, faults) == "set" else one
            for one in wanted
        ]
    fitted = [_within_assumptions(bounds, given.faults) for bounds in wanted]
    return [bounds for number, bounds in enumerate(fitted) if bounds not in fitted[:number]]


def _loop_outcome(report: Report) -> str:
    found = "none confirmed" if report.undecided else "none"
    if report.verdict != "holds":
        return f"{found} up to depth {report.depth} ({report.states:,} states, not finished)"
    is_complete = all(each.extent == "complete" for each in report.evidence)
    remark = " (complete)" if is_complete else " (some runs left out)"
    return f"{found} in {pluralize(report.states, 'state', commas=True)}{remark}"


def as_one_model(report: Report) -> tuple[Evidence, ...]:
    """Count a search as one bounded model, since the states of different searches overlap."""
    return tuple(each._replace(number=1, unit="bounded model") for each in report.evidence)


def _has_reached_timers(report: Report, bounds: Bounds) -> bool:
    """Whether the limit on timers kept one from firing."""
    timers = bounds.timers
    return isinstance(timers, int) and describe_budget("timers", timers) in report.not_covered


def _with_more_timers(bounds: Bounds) -> list[Bounds]:
    """Raise the limit on timers, unless that would exceed `TIMERS_MAX`."""
    assert isinstance(bounds.timers, int)
    timers = bounds.timers + TIMERS_STEP
    return [replace(bounds, timers=timers)] if timers <= TIMERS_MAX else []


def _with_more_crashes(
    all_bounds: Sequence[Bounds], faults: Faults, servers: Sequence[Node]
) -> list[Bounds]:
    """Extend the largest bounds that have a crash to each higher number that the faults allow."""
    with_crash = [bounds for bounds in all_bounds if bounds.crashes]
    if faults.loses_messages or not with_crash:
        return []
    counts = range(2, _crashes_max(faults, servers) + 1)
    return [replace(with_crash[-1], crashes=crashes) for crashes in counts]


def _crashes_max(faults: Faults, servers: Sequence[Node]) -> int:
    """Return how many servers may be down at once."""
    if faults.failures == "none":
        return 0
    if isinstance(faults.crashable, int):
        count = faults.crashable
    else:
        count = sum(faults.crashable is None or node.id in faults.crashable for node in servers)
    return min(count, faults.down_max or count)


def _with_mistakes(bounds: Bounds, faults: Faults) -> list[Bounds]:
    """Return bounds that have a failure detector's mistakes instead of crashes, if it makes any."""
    counts = DETECTOR_MISTAKES if can_be_wrong(faults.detector) else ()
    return [replace(bounds, crashes=0, detector_mistakes=count) for count in counts]


def _check_more_crashes(
    model: Model, all_bounds: Sequence[Bounds], states_max: int, *, one_order: bool
) -> ModelChecks:
    """Search with more and more crashes, until a search doesn't finish."""
    lines = []
    evidence: tuple[Evidence, ...] = ()
    for bounds in all_bounds:
        servers, order = len(model.servers()), ", one order of steps" if one_order else ""
        try:
            report = _search(
                model, bounds, max(1, states_max), OneOrderSearch if one_order else None
            )
        except ScenarioError as error:
            lines.append(f"{_title(servers, bounds)}{order}: skipped. {str(error).splitlines()[0]}")
            return ModelChecks(tuple(lines), None, _unfinished_crashes(bounds.crashes), evidence)
        lines.append(
            f"{_title(servers, _binding(bounds, report))}{order}: {describe_outcome(report)}"
        )
        if report.verdict == "violated":
            return ModelChecks(tuple(lines), report)
        evidence += as_one_model(report)
        if report.verdict != "holds":
            return ModelChecks(tuple(lines), None, _unfinished_crashes(bounds.crashes), evidence)
        states_max -= report.states
    return ModelChecks(tuple(lines), evidence=evidence)


def _unfinished_crashes(crashes: int) -> tuple[str]:
    """Describe the gap that a search with this many crashes has left, since it didn't finish."""
    which = f" with {crashes} or more crashes" if crashes else ", even without crashes"
    bounds = f" with Bounds(crashes={crashes})" if crashes else ""
    gap = f"some runs{which}, because the model checker didn't get that far"
    return (f"{gap}. To search further, raise `--runs`, or use `explore`{bounds}",)


def timing_assumption(faults: Faults) -> str | None:
    """Name an assumption that a timer would break if it could fire at any moment."""
    if faults.delay_max_ms is not None and (faults.clock_ratio or 1) == 1:
        return None  # the model checker then keeps each timer to its delay
    assumptions = {
        "without": any(issubclass(kind, tuple(faults.without)) for kind in (Link, Skew)),
        "clock_ratio": faults.clock_ratio is not None,
        "clock_error_ms": faults.clock_error_ms is not None,
    }
    return next((name for name, is_set in assumptions.items() if is_set), None)


def _within_assumptions(bounds: Bounds, faults: Faults) -> Bounds:
    """Narrow the bounds, so that every counterexample is a run that the faults allow."""
    if timing_assumption(faults):
        bounds = replace(bounds, timers=0, ticks=0)
    if not faults.allows(Link):  # only this fault reorders the messages on a link
        bounds = replace(bounds, network="fifo")
    ticks = (
        (bounds.ticks or 0) if faults.delay_max_ms is None or timing_assumption(faults) else None
    )
    return replace(bounds, ticks=ticks, goal=None, seconds_max=None)


def safety_model(model: Model, servers: Sequence[Node], clients: Sequence[Node]) -> Model:
    """Keep the invariants of a model. An optional disk loss is left to the fuzzer."""
    faults = model.faults
    if timing_assumption(faults):
        faults = replace(faults, delay_max_ms=None)  # no time will pass
    if faults.restarts == "either":
        faults = replace(faults, restarts="keep", lost_disks=None)
    return Model(
        servers,
        clients=clients,
        invoke=model.invoke,
        properties=[prop for prop in model.properties if prop.kind in ("always", "step")],
        spec=model.spec,
        faults=faults,
    )


def _automatic_bounds(model: Model, clients: int) -> list[Bounds]:
    """Return the bounds that fit the number of clients, the operations and the faults."""
    faults = model.faults
    has_many_operations = faults.loses_messages and len(model.invoke) > OPERATIONS
    fitted = [
        replace(
            bounds,
            clients=min(bounds.clients or 0, clients),
            crashes=bounds.crashes if faults.failures != "none" else 0,
            operations=OPERATIONS if has_many_operations else None,
        )
        for bounds in (AUTOMATIC_BOUNDS if faults.delay_max_ms is None else SYNCHRONOUS_BOUNDS)
    ]
    is_counted = faults.keeps_order or faults.delay_max_ms is not None  # by their network model
    if faults.loses_messages and is_counted:
        losses, duplicates = int(allows_losses(faults)), int(allows_duplicates(faults))
        return [replace(bounds, losses=losses, duplicates=duplicates) for bounds in fitted]
    return fitted


def _title(servers: int, bounds: Bounds) -> str:
    counts = {
        "server": servers,
        "client": bounds.clients or None,
        "operation": bounds.operations,
        "timer": bounds.timers,
        "lost message": bounds.losses or None,
        "duplicate": bounds.duplicates or None,
        "detector mistake": bounds.detector_mistakes or None,
    }
    parts = [pluralize(count, noun) for noun, count in counts.items() if isinstance(count, int)]
    return ", ".join([*parts, f"{bounds.crashes} {'crash' if bounds.crashes == 1 else 'crashes'}"])


def _search(
    model: Model, bounds: Bounds, states_max: int, sampler: type[Search] | None = None
) -> Report:
    """Explore some bounds, and confirm a counterexample that leaves out clients."""
    report = _explore(model, bounds, states_max, sampler)
    if report.interrupted:
        raise KeyboardInterrupt
    if report.verdict == "violated" and bounds.clients not in (None, len(model.cluster()[1])):
        return _confirmed(model, bounds, report)
    return report


def _explore(
    model: Model, bounds: Bounds, states_max: int, sampler: type[Search] | None = None
) -> Report:
    calls = states_max // (STEPS_PER_PRIORITY_CALL if sampler is RandomPrioritiesSearch else 1)
    limit = call_limit(max(HANDLER_CALLS_MIN, calls), bounds.constraint)
    states_max = min(states_max, bounds.states_max or states_max)
    model = replace(model, bounds=replace(bounds, constraint=limit, states_max=states_max))
    return explore_safety(model) if sampler is None else explore_some_orders(model, sampler)


def _confirmed(model: Model, bounds: Bounds, report: Report) -> Report:
    """Repeat a counterexample with all clients present, since their absence may have caused it."""
    repeated = _explore(model, replace(bounds, clients=None, after=report.path, depth_max=0), 1)
    if repeated.verdict != "violated":
        raise ScenarioError(
            "The violation appears only when some clients are left out of the search, so it isn't "
            "a real counterexample. Check this model with all of its clients."
        )
    return replace(
        repeated,
        states=report.states,
        transitions=report.transitions,
        depth=report.depth,
        seconds=report.seconds,
        assumptions=report.assumptions,
    )


def describe_outcome(report: Report) -> str:
    """Say what a search for violations of safety has found, and how far it got."""
    if report.verdict == "violated":
        return f"{report.property} is violated"
    if report.verdict == "holds":
        return f"no safety violation in all {report.states:,} states"
    if not report.depth:
        return f"no safety violation in {report.states:,} of the ways to start (not finished)"
    return (
        f"no safety violation up to depth {report.depth} ({report.states:,} states, not finished)"
    )
