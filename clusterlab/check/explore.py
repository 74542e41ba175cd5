"""An explicit-state model checker, which tries every interleaving of a bounded model.

The checker runs a breadth-first search over the states of a cluster, as in Clarke, Grumberg and
Peled, "Model Checking" (1999), and TLC (Yu, Manolios and Lamport, "Model Checking TLA+
Specifications", 1999). The first counterexample that it finds is therefore as short as possible.
The checker runs the same node classes that the simulator and the live cluster run.

The search is fast because an individual node has few states, so each of its steps is computed once
and cached (`search/node_steps.py`). A cluster state is packed into one integer, and a move adds a
few precomputed deltas to that integer (`search/tables.py`). The search is also exact: the integer
encodes the whole state and is not a hash, so different states never collide.

What the model includes
-----------------------
- Network: with `network="set"`, a message may arrive at any time, any number of times, or
  never, so it stays in `state.messages` after delivery. With `"multiset"`, it arrives at most
  once, in any order. With `"fifo"`, each link delivers in order. With `"multiset"` and `"fifo"`,
  losses and duplicates count against a budget, and messages to a crashed node are lost. Fair-loss
  links default to "set", but the search starts over in "multiset" as soon as the user's own
  property or goal reads `state.messages`, since it expects the messages that are in flight.
- Partitions: a partition only causes message loss, so a model with unlimited loss already covers
  every partition. In other models, `partitions` limits the number of partitions, and the messages
  that a partition drops don't count against `losses`.
- Crashes: a node can crash between two steps, or partway through the effects of a step (rule 4
  in `core/node.py`). On reliable or FIFO links, the messages that it has in flight may be lost.
- Failure detector: it may report at any time, and its wrong events count against a budget.
- Timers: any pending timer may fire at any time. This allows more behaviors than real clocks do
  (rule 5), so a safety property that holds here also holds with real clocks. A property that
  depends on timing may fail here, unless the model bounds the delay of messages. Timers then keep
  to their delays (see `search/synchronous.py`).
- Choices and time: the checker tries every option of `choose()`. Reading `now_ms` requires
  `ticks`, which adds a shared clock that advances by one tick per move.
- Startup: all nodes start before the first move. On reliable or FIFO links, a node can crash
  partway through `on_start`, and a path then begins with that start. On fair-loss links, message
  loss stands in for such a crash.
- Liveness: a liveness property must hold in every state in which nothing more can happen (see
  `search/dead_ends.py`). If the search finishes, a second one looks for fair loops in which such a
  property is never met (see `loops/search.py`).

>>> from clusterlab.check.properties import always
>>> from clusterlab.core.node import Message, volatile
>>> class Hello(Message):
...     pass
>>> class Greeter(Node):
...     friend: str
...     greeted: int = volatile(0)
...
...     def on_start(self):
...         self.send(self.friend, Hello())
...
...     def on_hello(self, src, m):
...         self.greeted += 1
>>> pair = [Greeter("a", friend="b"), Greeter("b", friend="a")]
>>> once = always("GreetedOnce", lambda state: all(n.greeted <= 1 for n in state.nodes))
>>> explore(pair, properties=once, network="multiset").states
4
>>> report = explore(pair, properties=once, network="set")
>>> print(report.property, len(report.path))
GreetedOnce 2
"""

import gc
import inspect
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import partial
from itertools import chain, combinations
from typing import Any

from clusterlab._runtime.debugging import skipping_breakpoints
from clusterlab.check.determinism import SharedStateWatch, quick_determinism_check
from clusterlab.check.global_state import Envelope, GlobalState, NodeView, node_of
from clusterlab.check.invariants.clients import LINEARIZABLE, linearizable
from clusterlab.check.invariants.replicas import with_replica_invariants
from clusterlab.check.iteration_order import check_iteration_order
from clusterlab.check.loops.graph import Fences, GoalGraph
from clusterlab.check.loops.search import LoopSearch, loop_goals
from clusterlab.check.model.bounds import (
    Bounds,
    NetworkName,
    exhaustive_budgets,
    explored_assumptions,
    network_model,
    with_messages_counted,
)
from clusterlab.check.model.faults import (
    Faults,
    allows_clock_drift,
    allows_clock_jumps,
)
from clusterlab.check.model.keywords import model_from_keywords
from clusterlab.check.model.model import Invocation, Model, PropertyLike, check_cluster
from clusterlab.check.properties import Ghost, Property
from clusterlab.check.search.breadth_first import Search, SearchLimits
from clusterlab.check.search.budgets import Budgets, Timers, timer_budgets
from clusterlab.check.search.dead_ends import checkable_goals
from clusterlab.check.search.dict_orders import with_dict_order_if_needed
from clusterlab.check.search.evaluator import MessagesWereRead, PropertyEvaluator
from clusterlab.check.search.inboxes import NETWORK_MODELS
from clusterlab.check.search.longest_run import duration_bound_ms
from clusterlab.check.search.moves import ImpossibleMoveError, Move
from clusterlab.check.search.node_steps import BoundedClock, StepTable
from clusterlab.check.search.one_order import OneOrderSearch
from clusterlab.check.search.prepared import (
    PreparedSearch,
    PreparedState,
    PreparedSteps,
    PreparedTables,
)
from clusterlab.check.search.reductions import build_reductions, build_step_table
from clusterlab.check.search.report import ProgressHook, ProgressReporter, Report
from clusterlab.check.search.sampling import SampledSearch
from clusterlab.check.search.symmetry import SymmetryGroups
from clusterlab.check.search.synchronous import SynchronousSearch, SynchronousTables
from clusterlab.check.search.tables import CachedTables, ModelRules, Restarts, TransitionTables
from clusterlab.check.vacuity import (
    describe_vacuous,
    preconditions_of,
    require_all_applicable,
    require_any_applicable,
)
from clusterlab.check.verdict import Evidence
from clusterlab.core.detectors import can_be_wrong
from clusterlab.core.errors import LimitReached, ScenarioError
from clusterlab.core.faults import CorruptDisk
from clusterlab.core.history import Invoke
from clusterlab.core.node import WORLD, Node, NodeId
from clusterlab.core.program_host import first_program_host
from clusterlab.core.trace import Trace
from clusterlab.replay.story import describe_input

STATES_MAX = 5_000_000
LOOP_STATES_MIN = 20_000
"""By default, fair loops are sought in this many states, or in as many as safety was checked in."""
HANDLER_CALLS_MIN = 5_000
"""A limited search may make this many handler calls, or one per state. `choose` multiplies them."""
_RUNS = ("", " in runs that go on or lose messages")
PARTITIONED_NODES_MAX = 8
"""The largest cluster that can be explored with partitions. Eight nodes have 127 partitions."""


@skipping_breakpoints()
def explore(
    nodes: Model | Iterable[Node],
    *,
    properties: PropertyLike | Iterable[PropertyLike] = (),
    network: NetworkName | None = None,
    invoke: Iterable[Invocation] = (),
    crashes: int = 0,
    restarts: Restarts = "keep",
    crashable: Collection[NodeId] | None = None,
    losses: int | None = 0,
    duplicates: int | None = 0,
    partitions: int = 0,
    timers: Timers = None,
    ticks: int | None = None,
    tick_ms: int = 50,
    constraint: Callable[[NodeView], bool] | None = None,
    prune: Callable[[GlobalState], bool] | None = None,
    goal: Callable[[GlobalState], bool] | None = None,
    after: Report | Iterable[Move | str] = (),
    symmetry: SymmetryGroups = (),
    partial_order: bool = False,
    states_max: int = STATES_MAX,
    depth_max: int | None = None,
    seconds_max: float | None = None,
    progress: ProgressHook = None,
    check_determinism: bool = True,
    allow_vacuous: bool = False,
    find_loops: bool = True,
) -> Report:
    """Model-check a `Model`: visit every state within its bounds, and check the properties there.

    The search is breadth-first, so a violation comes with a shortest counterexample. A
    counterexample is a list of moves, such as delivering a message, firing a timer or crashing a
    node. Pressing Ctrl-C stops the search and returns a report of the progress so far.

    For a quick check, you can pass a list of nodes instead of a model. The other arguments then
    have the same meaning as in `Model`, `Faults` and `Bounds`, and any of the nodes may crash.

    Args:
        nodes: The model to check, or the nodes of a new model, including any clients.
        properties: See `Model`.
        network: See `Bounds`.
        invoke: See `Model`.
        crashes: See `Bounds`.
        restarts: See `Faults`.
        crashable: See `Faults`.
        losses: See `Bounds`.
        duplicates: See `Bounds`.
        partitions: See `Bounds`.
        timers: See `Bounds`.
        ticks: See `Bounds`.
        tick_ms: See `Bounds`.
        constraint: See `Bounds`.
        prune: See `Bounds`.
        goal: See `Bounds`.
        after: See `Bounds`. You can also pass an earlier report.
        symmetry: See `Bounds`.
        partial_order: See `Bounds`.
        states_max: See `Bounds`.
        depth_max: See `Bounds`.
        seconds_max: See `Bounds`.
        progress: A function to call with a `Progress` about once per second. True prints progress
            to stderr and False prints nothing. By default, progress is printed after 5 seconds.
        check_determinism: Whether to also check that the handlers are deterministic (see
            `check_determinism`).
        allow_vacuous: Whether to accept properties that never apply to any node.
        find_loops: Whether to go on to look for fair loops that violate a liveness property. That
            search ignores `timers` unless it is 0, and uses no reductions. On a "set" network, it
            tries one loss and one duplicate. Unless you set `states_max`, it stops after 20,000
            states, or after as many as the first search had.

    Returns:
        A `Report`, whose `ok` says whether the check passed. Print it to see the verdict, the
            counterexample and the limits of the search.

    Raises:
        ScenarioError: If the model is invalid, a property raises an exception, or a property looks
            for fields or notes that no node has.

    Example:
        >>> from clusterlab.protocols.raft import Raft
        >>> explore(Model(Raft.group(2), properties="ElectionSafety", bounds=Bounds(timers=1))).ok
        True
        >>> explore(Raft.group(2), properties="ElectionSafety", timers=1).verdict
        'holds'
    """
    keywords: dict[str, Any] = {
        "properties": properties,
        "network": network,
        "invoke": invoke,
        "crashes": crashes,
        "restarts": restarts,
        "crashable": crashable,
        "losses": losses,
        "duplicates": duplicates,
        "partitions": partitions,
        "timers": timers,
        "ticks": ticks,
        "tick_ms": tick_ms,
        "constraint": constraint,
        "prune": prune,
        "goal": goal,
        "after": after,
        "symmetry": symmetry,
        "partial_order": partial_order,
        "states_max": states_max,
        "depth_max": depth_max,
        "seconds_max": seconds_max,
    }
    if isinstance(nodes, Model):
        _refuse_keywords(keywords)
    model = nodes if isinstance(nodes, Model) else model_from_keywords(nodes, **keywords)
    search = partial(
        _explore,
        progress=progress,
        check_determinism=check_determinism,
        allow_vacuous=allow_vacuous,
    )
    report = _explore_in_fitting_network(model, search)
    if find_loops and report.verdict == "holds" and loop_goals(model):
        states_max = model.bounds.states_max or max(LOOP_STATES_MIN, report.states)
        return _with_loops(report, model, states_max, progress)
    return report


def _explore_in_fitting_network(model: Model, search: Callable[..., Report]) -> Report:
    """Search a "set" network, unless the user's properties turn out to count messages."""
    if model.bounds.network is not None or network_model(model.bounds, model.faults) != "set":
        return search(model)
    counted = replace(model, bounds=with_messages_counted(model.bounds))
    try:
        return search(model, stops_at_messages=True)
    except MessagesWereRead:
        pass
    except ImpossibleMoveError as error:  # `after` may be a path that counts messages
        try:
            return search(counted)
        except ImpossibleMoveError:
            raise error from None
    return search(counted)


def _refuse_keywords(keywords: Mapping[str, Any]) -> None:
    parameters = inspect.signature(explore).parameters
    for name, value in keywords.items():
        if value != parameters[name].default:
            owner = next(cls for cls in (Bounds, Faults, Model) if name in cls.__dataclass_fields__)
            raise ScenarioError(
                f"`{name}` is part of the model, so you can't pass it next to a Model. Set it with "
                f"{owner.__name__}({name}=...), and use `dataclasses.replace` to derive a variant."
            )


def _explore(model: Model, **options: Any) -> Report:
    if model.faults.delay_max_ms is not None and (model.faults.clock_ratio or 1) > 1:
        raise ScenarioError(
            "The model checker can't keep `delay_max_ms` together with `clock_ratio`, because its "
            "timers don't drift. Remove `clock_ratio`, or use `fuzz_model`."
        )
    search = partial(_explore_once, model, **options)
    if issubclass(options.get("sampler") or Search, SampledSearch):  # it gains nothing by merging
        return search(keeps_dict_order=True)
    return with_dict_order_if_needed(search)


def _explore_once(
    model: Model,
    keeps_dict_order: bool,
    *,
    progress: ProgressHook,
    check_determinism: bool,
    allow_vacuous: bool,
    sampler: type[Search] | None = None,
    stops_at_messages: bool = False,
) -> Report:
    bounds = model.bounds
    servers, nodes, invoke = _nodes_and_operations(model)
    properties = with_replica_invariants(_safety_properties(model), nodes)
    must_apply = () if allow_vacuous or bounds.goal is not None else properties
    require_any_applicable(must_apply, nodes)
    goals = checkable_goals(model)
    rules, budgets = _rules_and_budgets(model, servers, len(nodes))
    clock = BoundedClock(bounds.ticks, bounds.tick_ms)
    step_table, ghosts = build_step_table(
        nodes,
        rules,
        clock,
        bounds.constraint,
        (*properties, *(prop for prop in goals if prop.ghost)),
        bounds.symmetry,
        keeps_dict_order=keeps_dict_order,
    )
    if (delay_max_ms := model.faults.delay_max_ms) is None:
        tables, search_class = TransitionTables(step_table, rules, budgets, ghosts), Search
    else:
        tables = SynchronousTables(step_table, rules, budgets, ghosts, delay_max_ms)
        search_class = SynchronousSearch
    search_class = sampler or search_class
    if search_class is OneOrderSearch:
        tables.rules = rules._replace(crashes_lose_messages=False)  # they multiply the states too
    requests = _client_requests(step_table, invoke)
    evaluator = PropertyEvaluator(
        tables, (*properties, *goals), _prune_with_down_max(model, servers), bounds.goal
    )
    if stops_at_messages:
        evaluator.stop_when_user_reads_messages()
    reductions = build_reductions(tables, evaluator, bounds.partial_order)
    states_max = STATES_MAX if bounds.states_max is None else bounds.states_max
    limits = SearchLimits(states_max, bounds.depth_max, bounds.seconds_max)
    search = search_class(nodes, tables, evaluator, limits, ProgressReporter(progress), reductions)
    watch = SharedStateWatch(nodes if check_determinism else ())
    report = search.run(requests, bounds.after)
    report.has_properties, report.is_shortest = bool(properties), sampler is None
    report.liveness = tuple(prop.name for prop in model.properties if prop.kind == "eventually")
    report.assumptions = explored_assumptions(bounds, model.faults)
    if report.verdict not in ("violated", "reached"):
        report.not_covered += tuple(_unexplored_faults(model, nodes))
        report.set_network_readers = evaluator.message_readers() if rules.network.redelivers else ()
        checked = () if step_table.was_clock_read else goals
        report.not_covered += tuple(_unchecked_liveness(model, checked))
        is_complete = report.verdict == "holds" and sampler is None
        states = Evidence(
            "violation", "complete" if is_complete else "up to a limit", report.states, "state"
        )
        report.evidence += (states, states._replace(sought="deadlock")) if checked else (states,)
    if report.trace is not None and not model.faults.loses_messages and not delay_max_ms:
        report.remark = _describe_early_timer(report.trace)
    _check_vacuity(report, must_apply, step_table)
    if check_determinism:
        report.determinism_problems = (
            quick_determinism_check(nodes, invoke)
            or watch.problems()
            or check_iteration_order(step_table.computed_steps())
        )
    return report


def _check_vacuity(report: Report, properties: Sequence[Property], step_table: StepTable) -> None:
    """Refuse a property that can't apply, and list those whose precondition never held."""
    if report.verdict in ("holds", "not finished") and not report.interrupted:
        unmet = _unmet_preconditions(properties, step_table)
        require_all_applicable(properties, step_table.initial_nodes, unmet)
        if report.verdict == "holds":
            report.vacuous_checks = tuple(describe_vacuous(properties, unmet))


def _with_loops(report: Report, model: Model, states_max: int, progress: ProgressHook) -> Report:
    """Add the search for fair loops to the report of a finished search."""
    if (seconds_max := model.bounds.seconds_max) is not None:
        left = replace(model.bounds, seconds_max=max(0.0, seconds_max - report.seconds))
        model = replace(model, bounds=left)
    if report.states > LOOP_STATES_MIN:
        gc.collect()  # frees the first search's tables, which refer to each other
    try:
        loops = explore_loops(model, states_max, progress)
    except KeyboardInterrupt:
        explanation = "the search for fair loops was interrupted"
        return replace(report, verdict="not finished", explanation=explanation, interrupted=True)
    loops.seconds += report.seconds
    if loops.verdict == "violated":
        return replace(loops, determinism_problems=report.determinism_problems)
    covered = {_left_to_the_fuzzer(prop, runs) for prop in loop_goals(model) for runs in _RUNS}
    if loops.evidence:
        report.not_covered = tuple(gap for gap in report.not_covered if gap not in covered)
    report.not_covered += loops.not_covered
    report.evidence += loops.evidence
    report.seconds = loops.seconds
    return report


def explore_loops(model: Model, states_max: int, progress: ProgressHook = False) -> Report:
    """Look for a fair loop that violates one of the model's `loop_goals` (see `loops/search.py`).

    The search makes at most `states_max` distinct steps of nodes, too.
    """
    goals, model = loop_goals(model), replace(model, bounds=_loop_bounds(model))
    bounds = model.bounds
    servers, nodes, invoke = _nodes_and_operations(model)

    def start_graph(keeps_dict_order: bool, early_timers: bool) -> GoalGraph:
        limit = call_limit(max(HANDLER_CALLS_MIN, states_max))
        ghosts = [prop.ghost for prop in goals if prop.ghost]
        tables = _tables_without_properties(model, servers, nodes, limit, keeps_dict_order, ghosts)
        tables.step_table.keeps_notes = True
        fences = Fences(bounds.constraint, _prune_with_down_max(model, servers))
        has_clients = len(nodes) > len(servers)
        graph = GoalGraph(
            tables, goals, fences, model.faults, early_timers=early_timers, has_clients=has_clients
        )
        graph.start(_client_requests(tables.step_table, invoke))
        return graph

    def search(keeps_dict_order: bool) -> Report:
        limits = SearchLimits(states_max, None, bounds.seconds_max)
        start = partial(start_graph, keeps_dict_order)
        return LoopSearch(model, nodes, start, limits, ProgressReporter(progress)).run()

    report = with_dict_order_if_needed(search)
    report.assumptions = explored_assumptions(bounds, model.faults)
    report.liveness = tuple(prop.name for prop in goals)
    return report


def longest_run_ms(model: Model, delay_ms: float) -> float:
    """Bound the duration of a finite model's runs, if no message takes longer than `delay_ms`."""
    servers, nodes, invoke = _nodes_and_operations(model)

    def search(keeps_dict_order: bool) -> float:
        constraint = model.bounds.constraint
        tables = _tables_without_properties(model, servers, nodes, constraint, keeps_dict_order)
        bound_ms = duration_bound_ms(tables, _client_requests(tables.step_table, invoke), delay_ms)
        tables.step_table.check_other_orders()
        return bound_ms

    return with_dict_order_if_needed(search)


def _tables_without_properties(
    model: Model,
    servers: Sequence[NodeId],
    nodes: Sequence[Node],
    constraint: Callable[[NodeView], bool] | None,
    keeps_dict_order: bool,
    ghosts: Sequence[Ghost] = (),
) -> TransitionTables:
    """Return tables for a search that asks for the successors of each state, and has no clock."""
    rules, budgets = _rules_and_budgets(model, servers, len(nodes))
    steps = StepTable(
        nodes,
        clock=BoundedClock(0, model.bounds.tick_ms),
        constraint=constraint,
        is_crash_stop=rules.restarts == "never",
        keeps_dict_order=keeps_dict_order,
    )
    if (delay_max_ms := model.faults.delay_max_ms) is None:
        return CachedTables(steps, rules, budgets, ghosts)
    return SynchronousTables(steps, rules, budgets, ghosts, delay_max_ms)


def _loop_bounds(model: Model) -> Bounds:
    """Count the messages, stop the clock, and lift each limit on timers that isn't 0."""
    bounds = model.bounds
    if network_model(bounds, model.faults) == "set":
        bounds = replace(bounds, network="multiset", losses=1, duplicates=1)
    if model.invoke_again and model.invoke:  # after a fault, progress may need the second round
        bounds = replace(bounds, crashes=0, losses=0, duplicates=0, partitions=0)
    timers = bounds.timers
    if isinstance(timers, Mapping):
        return replace(bounds, ticks=None, timers={t: 0 for t in timers if timers[t] == 0})
    return replace(bounds, ticks=None, timers=0 if timers == 0 else None)


def call_limit(
    calls: int, constraint: Callable[[NodeView], bool] | None = None
) -> Callable[[NodeView], bool]:
    """Extend a constraint, so that it ends the search after this many steps."""
    left = iter(range(calls))

    def count(node: NodeView) -> bool:
        if next(left, None) is None:
            raise LimitReached(f"It needs more than {calls:,} handler calls.")
        return constraint is None or constraint(node)

    return count


def explore_safety(model: Model) -> Report:
    """Look for a violation as a part of a deep search, which checks the rest by itself."""
    search = partial(_explore, progress=False, check_determinism=False, allow_vacuous=True)
    return _explore_in_fitting_network(model, search)


def explore_some_orders(model: Model, sampler: type[Search]) -> Report:
    """Look for a violation with a search that leaves out orders, such as `OneOrderSearch`."""
    return _explore(
        model, progress=False, check_determinism=False, allow_vacuous=True, sampler=sampler
    )


def explore_from(start: PreparedState, model: Model, invoke: Iterable[Invocation] = ()) -> Report:
    """Model-check the runs that continue from a prepared state (see `search/prepared.py`).

    Of the model's bounds, only the budgets, the network, `prune` and the limits apply. The
    operations in `invoke` are submitted instead of the model's, which may already have run.
    """
    if model.faults.delay_max_ms is not None:
        raise ScenarioError("A search from a prepared state can't keep `delay_max_ms`.")
    return with_dict_order_if_needed(partial(_explore_from, start, model, tuple(invoke)))


def _explore_from(
    start: PreparedState, model: Model, invoke: Sequence[Invocation], keeps_dict_order: bool
) -> Report:
    bounds = model.bounds
    servers, nodes, _ = _nodes_and_operations(model)
    properties = with_replica_invariants(_safety_properties(model), nodes)
    rules, budgets = _rules_and_budgets(model, servers, len(nodes))
    steps = PreparedSteps(
        nodes,
        start,
        properties=properties,
        is_crash_stop=rules.restarts == "never",
        keeps_dict_order=keeps_dict_order,
    )
    tables = PreparedTables(steps, rules, budgets, start.ghosts_of(properties))
    evaluator = PropertyEvaluator(tables, properties, _prune_with_down_max(model, servers), None)
    limits = SearchLimits(bounds.states_max or STATES_MAX, bounds.depth_max, bounds.seconds_max)
    reductions = build_reductions(tables, evaluator, partial_order=False)
    search = PreparedSearch(nodes, tables, evaluator, limits, ProgressReporter(False), reductions)
    report = search.run(_client_requests(steps, invoke), ())
    report.assumptions = model.faults.assumptions()  # the run that led to `start` may use them all
    return report


def _unexplored_faults(model: Model, nodes: Sequence[Node]) -> Iterator[str]:
    """Describe the allowed faults that have no moves, and therefore exhaust no budget."""
    faults, bounds = model.faults, model.bounds
    named = faults.crashable if isinstance(faults.crashable, Collection) else ()
    left_out = sorted(set(named) - {node.id for node in nodes})
    if faults.failures != "none" and not bounds.crashes:
        yield "runs with crashes"
    elif faults.failures != "none" and left_out:
        yield f"crashes of {', '.join(left_out)}, because of clients={bounds.clients}"
    if faults.corrupted_disks and faults.allows(CorruptDisk):
        yield "disk corruption, which only the fuzzer injects"
    may_skew = allows_clock_jumps(faults) or allows_clock_drift(faults)
    if bounds.ticks is not None and may_skew:  # without `ticks`, no node reads its clock
        yield "clock skew, which only the fuzzer injects"


def _describe_early_timer(trace: Trace) -> str:
    """Point out the first timer that overtakes a message, which looks wrong on reliable links."""
    in_flight = set[int | None]()
    for event in trace:
        if event.kind == "send" and event.data["dst"] != WORLD:
            in_flight.add(event.seq)
        elif event.kind in ("deliver", "drop"):
            in_flight.discard(event.cause)
        elif event.kind == "fire" and in_flight:
            return (
                f"{describe_input(event)} while a message is still in flight, which an "
                "asynchronous model allows."
            )
    return ""


def _unchecked_liveness(model: Model, checked: Sequence[Property]) -> Iterator[str]:
    """Describe the part of each liveness property that is left to the fuzzer."""
    for prop in model.properties:
        if prop.kind == "eventually":
            yield _left_to_the_fuzzer(prop, _RUNS[prop in checked])


def _left_to_the_fuzzer(prop: Property, runs: str) -> str:
    return f"the liveness property {prop.name}{runs}, which only the fuzzer checks"


def _unmet_preconditions(properties: Iterable[Property], steps: StepTable) -> set[str]:
    """Return descriptions of the preconditions that no state or note in the search satisfied."""
    return {
        precondition.description
        for precondition in preconditions_of(properties)
        if not any(precondition.is_met_by_node(local.node) for local in chain(*steps.states))
        and not any(precondition.is_met_by_note(name, data) for _, name, data in steps.notes())
    }


def _nodes_and_operations(model: Model) -> tuple[list[NodeId], list[Node], list[Invocation]]:
    """Return the IDs of the servers, all nodes within the bounds, and their operations."""
    servers, clients = model.cluster()
    check_cluster(model, servers, clients)
    if host := first_program_host(servers):
        raise ScenarioError(
            f"{host} is an ordinary program, whose states can't be enumerated. Use `fuzz_model`."
        )
    nodes = [*servers, *clients[: model.bounds.clients]]
    names = {node.id for node in nodes}
    invoke = [pair for pair in model.invoke if pair[0] in names]
    return [node.id for node in servers], nodes, invoke[: model.bounds.operations]


def _safety_properties(model: Model) -> list[Property]:
    properties = [prop for prop in model.properties if prop.kind != "eventually"]
    if model.spec is not None and all(prop.name != LINEARIZABLE for prop in properties):
        properties.append(linearizable(model.spec))
    return properties


def _rules_and_budgets(
    model: Model, servers: Sequence[NodeId], size: int
) -> tuple[ModelRules, Budgets]:
    faults, bounds = model.faults, model.bounds
    network = NETWORK_MODELS[network_model(bounds, faults)]
    limits: dict[str, int | None] = {"crashes": bounds.crashes}
    if not network.redelivers:
        limits["losses"], limits["duplicates"] = bounds.losses, bounds.duplicates
        limits["partitions"] = bounds.partitions or None
    if can_be_wrong(faults.detector):
        limits["detector_mistakes"] = bounds.detector_mistakes
    ticks = bounds.ticks or 0
    limits |= {**timer_budgets(bounds.timers), "ticks": ticks}
    possible_partitions = _partitions(size) if bounds.partitions else ()
    crashable = frozenset(faults.crashable if isinstance(faults.crashable, Collection) else servers)
    rules = ModelRules(
        network,
        bounds.timers,
        faults.restarts if faults.failures == "crash-recovery" else "never",
        crashable,
        ticks,
        bounds.crashes > 0,
        possible_partitions,
        detector=faults.detector,
        server_count=len(servers),
    )
    if not faults.loses_messages:
        rules = rules._replace(
            start_crashes=min(bounds.crashes, faults.down_max or size),
            crashes_lose_messages=bounds.crashes > 0 or bool(bounds.after),
        )
    return rules, Budgets(
        {kind: n for kind, n in limits.items() if n is not None},
        len(possible_partitions),
        ruled_out=exhaustive_budgets(bounds, faults),
    )


def _prune_with_down_max(
    model: Model, servers: Sequence[NodeId]
) -> Callable[[GlobalState], bool] | None:
    """Extend the bounds' `prune`, so that no run goes on with more than `down_max` servers down."""
    faults, prune = model.faults, model.bounds.prune
    if (down_max := faults.down_max) is None:
        return prune

    def is_pruned(state: GlobalState) -> bool:
        down = (
            name not in state.up or faults.is_recovering(node_of(state[name])) for name in servers
        )
        return sum(down) > down_max or (prune is not None and prune(state))

    return is_pruned


def _partitions(nodes: int) -> tuple[frozenset[int], ...]:
    """Return every two-way partition.

    A partition is represented by the side that doesn't contain the first node.
    """
    if nodes > PARTITIONED_NODES_MAX:
        raise ScenarioError(
            f"{nodes} nodes can be partitioned in {2 ** (nodes - 1) - 1:,} ways, which is too "
            f"many to explore. Remove `partitions`, or use at most {PARTITIONED_NODES_MAX} nodes."
        )
    sides_by_size = (combinations(range(1, nodes), size) for size in range(1, nodes))
    return tuple(frozenset(side) for sides in sides_by_size for side in sides)


def _client_requests(step_table: StepTable, invoke: Iterable[Invocation]) -> list[tuple[int, int]]:
    requests = []
    for name, operation in invoke:
        message_id = step_table.intern_message(Envelope(WORLD, name, Invoke(operation)))
        requests.append((step_table.index[name], message_id))
    return sorted(requests)
