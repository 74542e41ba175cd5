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
  never. With `"multiset"`, it arrives at most once, in any order. With `"fifo"`, each link
  delivers in order. With `"multiset"` and `"fifo"`, losses and duplicates count against a budget,
  and messages to a crashed node are lost.
- Partitions: a partition only causes message loss, so a model with unlimited loss already covers
  every partition. In other models, `partitions` limits the number of partitions, and the messages
  that a partition drops don't count against `losses`.
- Crashes: a node can crash between two steps, or partway through the effects of a step (rule 4
  in `core/node.py`).
- Timers: any pending timer may fire at any time. This allows more behaviors than real clocks do
  (rule 5), so a safety property that holds here also holds with real clocks. A property that
  depends on timing may fail here.
- Choices and time: the checker tries every option of `choose()`. Reading `now_ms` requires
  `ticks`, which adds a shared clock that advances by one tick per move.
- Startup: all nodes start before the first move.

>>> from clusterlab.check.properties import always
>>> from clusterlab.core.node import volatile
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
>>> once = always("GreetedOnce", lambda world: all(n.greeted <= 1 for n in world.nodes))
>>> explore(pair, properties=once, network="multiset").states
4
>>> report = explore(pair, properties=once, network="set")
>>> print(report.property, len(report.path))
GreetedOnce 2
"""

import inspect
from collections.abc import Callable, Collection, Iterable, Iterator
from itertools import chain, combinations
from typing import Literal, TypeAlias

from clusterlab._runtime.debugging import skipping_breakpoints
from clusterlab.check.determinism import quick_determinism_check
from clusterlab.check.global_state import Envelope, GlobalState, NodeView
from clusterlab.check.invariants import named
from clusterlab.check.invariants.replicas import with_replica_invariants
from clusterlab.check.iteration_order import check_iteration_order
from clusterlab.check.properties import Answer, Property, always, check_properties
from clusterlab.check.search.breadth_first import Limits, Search
from clusterlab.check.search.budgets import Budgets, Timers, timer_budgets
from clusterlab.check.search.evaluator import PropertyEvaluator
from clusterlab.check.search.graph import GRAPH_MAX, graph_of
from clusterlab.check.search.inboxes import DISCIPLINES
from clusterlab.check.search.moves import Move
from clusterlab.check.search.node_steps import Clock, StepTable
from clusterlab.check.search.reductions import local_tables, reductions_of
from clusterlab.check.search.report import ProgressHook, ProgressTeller, Report
from clusterlab.check.search.symmetry import Groups
from clusterlab.check.search.tables import Restarts, Rules, Tables
from clusterlab.check.vacuity import (
    needs_of,
    refuse_if_none_applies,
    refuse_inapplicable,
    unchecked,
)
from clusterlab.core.cluster import check_nodes
from clusterlab.core.errors import ScenarioError
from clusterlab.core.history import Invoke
from clusterlab.core.naming.aliases import aliases
from clusterlab.core.naming.lookup import check_name
from clusterlab.core.node import WORLD, Message, Node, NodeId

STATES_MAX = 5_000_000
PARTED_MAX = 8
"""The largest cluster that can be explored with partitions. Eight nodes have 127 partitions."""

Promise: TypeAlias = Property | str | Callable[[GlobalState], Answer]
NetworkName: TypeAlias = Literal["set", "multiset", "fifo"]


@skipping_breakpoints()
@aliases(hygiene="check_determinism")
def explore(
    nodes: Iterable[Node],
    *,
    properties: Promise | Iterable[Promise] = (),
    network: NetworkName = "set",
    invoke: Iterable[tuple[NodeId, Message]] = (),
    crashes: int = 0,
    restarts: Restarts = "keep",
    crashing: Collection[NodeId] | None = None,
    losses: int | None = 0,
    duplicates: int | None = 0,
    partitions: int = 0,
    timers: Timers = None,
    ticks: int | None = None,
    tick_ms: int = 50,
    bound: Callable[[NodeView], bool] | None = None,
    prune: Callable[[GlobalState], bool] | None = None,
    goal: Callable[[GlobalState], bool] | None = None,
    after: Report | Iterable[Move | str] = (),
    symmetry: Groups = (),
    partial_order: bool = False,
    workers: int | None = None,
    address: str | None = None,
    states_max: int = STATES_MAX,
    depth_max: int | None = None,
    seconds_max: float | None = None,
    progress: ProgressHook = None,
    check_determinism: bool = True,
    keep_graph: bool = False,
    allow_vacuous: bool = False,
) -> Report:
    """Model-check these nodes: visit every reachable state and check the properties there.

    The search is breadth-first, so a violation comes with a shortest counterexample. A
    counterexample is a list of moves, such as delivering a message, firing a timer or crashing a
    node. Pressing Ctrl-C stops the search and returns a report of the progress so far.

    Args:
        nodes: The nodes to check, including any clients.
        properties: The properties to check. Each is a `Property`, a function that takes a
            `GlobalState`, or the name of a built-in invariant such as "ElectionSafety" (see
            `check/invariants/`). An exception in a handler always counts as a violation. If the
            nodes implement `replica_state`, the invariants of a replicated log are added.
        network: The network model. With "set", a message can arrive any number of times or never.
            With "multiset", it arrives at most once, in any order. With "fifo", each link delivers
            its messages in order.
        invoke: (node, operation) pairs. Each operation may be submitted once, at any time.
        crashes: The maximum number of crashes in a run.
        restarts: How a crashed node restarts: "keep" (with its disk), "lose" (with an empty disk),
            "either" or "never".
        crashing: The nodes that may crash. By default, any node may.
        losses: The maximum number of lost messages in a run, or None for no limit.
        duplicates: The maximum number of duplicated messages in a run, or None for no limit.
        partitions: The maximum number of network partitions in a run. Each partition can split the
            nodes into any two groups, and lasts until the network heals.
        timers: The maximum number of timers that fire in a run, or a dict that maps timer class
            names to limits. Timers without a limit can fire any number of times.
        ticks: The maximum number of times that the clock behind `now_ms` advances. With 0, the
            clock is frozen. With None, there is no clock and reading `now_ms` is an error.
        tick_ms: The length of one tick, in milliseconds.
        bound: A function that takes a node. If the function returns False for the node after a
            step, the search skips that step. Use this to keep terms and ballots finite:
            `lambda node: node.current_term <= 2`.
        prune: A function that takes a `GlobalState`. If it returns True, the search checks that
            state but doesn't explore its successors.
        goal: A function that takes a `GlobalState`. If it returns True, the search stops and
            reports the path to that state.
        after: Moves to run before the search starts. They don't count against any budget. Pass an
            earlier report, or a list of `Move` objects or their printed forms.
        symmetry: A group of interchangeable nodes, such as ("a1", "a2", "a3"), or several groups.
            States that differ only by a permutation of these nodes count as one. The search
            verifies the symmetry as it goes, and raises an error if the nodes aren't
            interchangeable.
        partial_order: Whether to use partial-order reduction, which tries independent steps in only
            one order. This lowers the state count without changing the verdict or the length of the
            counterexample. It helps most when the properties declare `reads`.
        workers: Ignored, because the search is fastest in a single process.
        address: Ignored, like `workers`. Only `fuzz` runs in parallel.
        states_max: Stop after this many states. A search that stops at a limit reports "not
            finished", never "holds".
        depth_max: Stop at a depth of this many moves.
        seconds_max: Stop after this many seconds.
        progress: A function to call with a `Progress` about once per second. True prints progress
            to stderr and False prints nothing. By default, progress is printed after 5 seconds.
        check_determinism: Whether to also check that the handlers are deterministic (see
            `check_determinism`).
        keep_graph: Whether to store the state graph in `report.graph` so that it can be drawn. This
            works only for models with at most 600 states.
        allow_vacuous: Whether to accept properties that never apply to any node.

    Returns:
        A `Report`, which is truthy if the check passed. Print it to see the verdict, the
            counterexample and the limits of the search.

    Raises:
        ScenarioError: If the model is invalid, a property raises an exception, or a property looks
            for fields or notes that no node has.

    Example:
        >>> from clusterlab.protocols.raft import Raft
        >>> report = explore(Raft.group(2), properties="ElectionSafety", timers=1)
        >>> report.verdict
        'holds'
    """
    nodes = list(nodes)
    check_nodes(nodes)
    found = _check_kinds(check_properties(_resolve_properties(properties)))
    found = with_replica_invariants(found, nodes)
    must_apply = () if allow_vacuous or goal is not None else found
    refuse_if_none_applies(must_apply, nodes)
    limits = {"crashes": crashes, **_network_budgets(network, losses, duplicates, partitions)}
    cuts = _partitions(len(nodes)) if partitions else ()
    budgets = Budgets({**limits, **timer_budgets(timers), "ticks": ticks or 0}, len(cuts))
    crashable = _crashable_nodes([node.id for node in nodes], crashing, restarts)
    rules = Rules(DISCIPLINES[network], timers, restarts, crashable, ticks or 0, crashes > 0, cuts)
    clock = Clock(ticks, tick_ms)
    locals_, ghosts = local_tables(nodes, rules, clock, bound, found, symmetry)
    tables = Tables(locals_, rules, budgets, ghosts)
    judge = PropertyEvaluator(tables, found, prune, goal)
    reductions = reductions_of(tables, judge, partial_order)
    states_max = min(states_max, GRAPH_MAX) if keep_graph else states_max
    limits_ = Limits(states_max, depth_max, seconds_max)
    search = Search(nodes, tables, judge, limits_, ProgressTeller(progress), reductions)
    invoke = list(invoke)
    report = search.run(_client_requests(locals_, invoke), after)
    if report.verdict == "holds":
        unmet = _unmet_needs(must_apply, locals_)
        refuse_inapplicable(must_apply, nodes, unmet)
        report.unchecked = tuple(unchecked(must_apply, unmet))
    elif report.verdict == "not finished" and not report.interrupted:
        refuse_inapplicable(must_apply, nodes, _unmet_needs(must_apply, locals_))
    if check_determinism:
        report.determinism_problems = quick_determinism_check(
            nodes, invoke
        ) or check_iteration_order(locals_.taken())
    if keep_graph:
        report.graph = graph_of(search, report.path)
    report.was_to_be_shared = address is not None or (workers or 1) > 1
    return report


def _unmet_needs(properties: Iterable[Property], steps: StepTable) -> set[str]:
    """Return descriptions of the needs that no state or note in the search satisfied."""
    return {
        need.what
        for need in needs_of(properties)
        if not any(need.is_met_by_node(local.node) for local in chain(*steps.states))
        and not any(need.is_met_by_note(name, data) for _, name, data in steps.notes())
    }


def _resolve_properties(properties: Promise | Iterable[Promise]) -> Iterator[Property]:
    """Look up properties that are given by name, and wrap plain functions in `always`."""
    is_single = isinstance(properties, str | Property) or callable(properties)
    for prop in (properties,) if is_single else properties:  # type: ignore[union-attr]
        if isinstance(prop, str):
            yield named(prop)
        elif inspect.isroutine(prop):
            yield always(prop.__name__, prop)
        else:
            yield prop  # type: ignore[misc]  # check_properties rejects anything else


def _check_kinds(properties: tuple[Property, ...]) -> tuple[Property, ...]:
    for prop in properties:
        if prop.kind == "eventually":
            raise ScenarioError(
                f"{prop.name} is a liveness property (`eventually`), but `explore` checks only "
                "safety properties. Check it with `fuzz`, or restate it as an invariant with "
                "`always`."
            )
    return properties


def _crashable_nodes(
    names: Collection[NodeId], crashing: Collection[NodeId] | None, restarts: str
) -> frozenset[NodeId]:
    if restarts not in ("keep", "lose", "either", "never"):
        raise ScenarioError(
            f"restarts={restarts!r} is not valid. Use 'keep' (restart with the disk), 'lose' "
            "(restart with an empty disk), 'either' or 'never'."
        )
    for name in crashing or ():
        check_name(name, names)
    return frozenset(names if crashing is None else crashing)


def _network_budgets(
    network: str, losses: int | None, duplicates: int | None, partitions: int
) -> dict[str, int]:
    if network not in DISCIPLINES:
        raise ScenarioError(
            f"network={network!r} is not a network model. Use one of "
            f"{', '.join(map(repr, DISCIPLINES))}."
        )
    if DISCIPLINES[network].keeps:
        if losses or duplicates or partitions:
            raise ScenarioError(
                "A set network already allows unlimited message loss and duplication, which also "
                "covers partitions. Remove `losses`, `duplicates` and `partitions`, or use "
                "network='multiset'."
            )
        return {}
    limits = {"losses": losses, "duplicates": duplicates, "partitions": partitions or None}
    return {kind: limit for kind, limit in limits.items() if limit is not None}


def _partitions(nodes: int) -> tuple[frozenset[int], ...]:
    """Return every two-way partition.

    A partition is represented by the side that doesn't contain the first node.
    """
    if nodes > PARTED_MAX:
        raise ScenarioError(
            f"{nodes} nodes can be partitioned in {2 ** (nodes - 1) - 1:,} ways, which is too "
            f"many to explore. Remove `partitions`, or use at most {PARTED_MAX} nodes."
        )
    ways = (combinations(range(1, nodes), size) for size in range(1, nodes))
    return tuple(frozenset(apart) for way in ways for apart in way)


def _client_requests(
    locals_: StepTable, invoke: Iterable[tuple[NodeId, Message]]
) -> list[tuple[int, int]]:
    requests = []
    for pair in invoke:
        try:
            name, operation = pair
        except (TypeError, ValueError):
            raise ScenarioError(
                f"`invoke` contains {pair!r}, which is not a (node, operation) pair. Use pairs "
                "such as ('p1', Propose('red'))."
            ) from None
        check_name(name, locals_.ids)
        message_id = locals_.letter(Envelope(WORLD, name, Invoke(operation)))
        requests.append((locals_.index[name], message_id))
    return sorted(requests)
