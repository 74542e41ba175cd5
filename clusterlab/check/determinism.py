"""Checks that a node is deterministic, so that it can be simulated, model-checked and replayed.

Every engine assumes that a step depends only on the node's state and the event, and that the node
keeps all of its state in declared fields (rules 1 to 3 in `core/node.py`). If a node breaks these
rules, the checker can miss real bugs or report false positives.

This module runs each step several times: under a profiler, a second time from the same state, and
with its sets reordered. It reports each problem with the handler, the cause and a fix. The
idea comes from the `--checks` option of DSLabs (Michael et al. 2019, "Teaching Rigorous Distributed
Systems With Efficient Model Checking").

The check covers only the code that these steps reach. It also can't detect a dependence on the
order of a temporary set that a handler creates. To find such a dependence, run with two different
values of PYTHONHASHSEED.
"""

import itertools
from collections import Counter, deque
from collections.abc import Collection, Iterable, Iterator
from contextlib import suppress
from dataclasses import dataclass
from typing import Any

from clusterlab._runtime.debugging import skipping_breakpoints
from clusterlab.check.iteration_order import (
    describe_order_dependence,
    handler_name,
    nested_values,
    step_result_key,
)
from clusterlab.check.purity import SharedState, code_objects_of, record_impure_calls
from clusterlab.core.errors import BadValue, NodeError, ScenarioError
from clusterlab.core.history import Invoke
from clusterlab.core.naming.lookup import check_name
from clusterlab.core.node import (
    WORLD,
    CancelTimer,
    Deliver,
    Env,
    Event,
    Fire,
    Message,
    Node,
    NodeId,
    Send,
    SetTimer,
    Start,
    Step,
    Timer,
    step,
)
from clusterlab.core.values import MUTABLE_TYPES, canonical_key, is_immutable
from clusterlab.core.values.shapes import SHAPES

STEPS_MAX = 300
QUICK_STEPS, QUICK_CHECKS_PER_HANDLER = 60, 2

CAUSES = ("set order", "clock", "chance", "hash", "globals", "sharing", "state", "outside")
"""The kinds of problems that the check can report."""


@dataclass(frozen=True)
class DeterminismProblem:
    """A problem that makes a handler unsafe to simulate, model-check or replay."""

    cause: str
    """One of CAUSES."""
    node: str
    handler: str
    event: Event
    """The first event that revealed the problem."""
    message: str

    def __str__(self) -> str:
        return self.message


@skipping_breakpoints()
def check_determinism(
    nodes: type[Node] | Iterable[Node],
    events: Iterable[tuple[NodeId, Event]] | None = None,
    *,
    operations: Iterable[tuple[NodeId, Message]] = (),
    steps_max: int = STEPS_MAX,
    ignore: Collection[str] = (),
) -> list[DeterminismProblem]:
    """Check that the nodes' handlers are deterministic and don't share mutable state.

    Args:
        nodes: The nodes to check, or a node class that needs no configuration. The check works on
            copies.
        events: The (node, event) pairs to run, in order. By default, all nodes start, all messages
            are delivered, and a timer fires whenever no message is in flight.
        operations: (node, operation) pairs to submit after startup. Ignored if you pass `events`.
        steps_max: The maximum number of steps to check.
        ignore: Causes that should not be reported, such as "set order".

    Returns:
        The problems found, or an empty list.

    Raises:
        NodeError: If a handler raises an exception.
        ScenarioError: If `nodes` is a class that needs configuration.

    >>> from clusterlab.core.node import volatile
    >>> class Hasty(Node):
    ...     friends: set[str] = volatile({"b", "c"})
    ...
    ...     def on_start(self):
    ...         for friend in self.friends:
    ...             self.note("hello", friend)
    >>> print(*check_determinism(Hasty))
    Hasty.on_start depends on the iteration order of a set, which can differ between processes: one
    order produces Note(name='hello', data='b'), and another produces Note(name='hello', data='c').
    Iterate over sorted(...) instead.
    """
    for cause in ignore:
        check_name(cause, CAUSES, "cause")
    problems: dict[tuple[str, str, str], DeterminismProblem] = {}
    for problem in find_problems(_as_nodes(nodes), events, operations, steps_max):
        if problem.cause not in ignore:
            problems.setdefault((problem.node, problem.handler, problem.cause), problem)
    return list(problems.values())


@skipping_breakpoints()
def quick_determinism_check(
    nodes: Iterable[Node], operations: Iterable[tuple[NodeId, Message]] = ()
) -> tuple[str, ...]:
    """Run a short determinism check on the nodes' first steps, and return a message per problem.

    Each handler is examined only a few times, so this takes less than 0.1 s. It skips
    exceptions in handlers, which the model checker covers itself.
    """
    problems: dict[tuple[str, str, str], str] = {}
    with suppress(NodeError):
        for problem in find_problems(
            nodes, None, operations, QUICK_STEPS, checks_per_handler=QUICK_CHECKS_PER_HANDLER
        ):
            problems.setdefault((problem.node, problem.handler, problem.cause), problem.message)
    return tuple(problems.values())


class SharedStateWatch:
    """Finds state outside the nodes that any step of a whole search has changed."""

    def __init__(self, nodes: Iterable[Node]) -> None:
        self._states = {cls: SharedState(cls) for cls in dict.fromkeys(map(type, nodes))}
        for state in self._states.values():
            state.snapshot()

    def problems(self) -> tuple[str, ...]:
        """Return a message for each variable that has changed since the watch began."""
        return tuple(
            f"{cls.__name__} {_describe_shared_change(name)}."
            for cls, state in self._states.items()
            for name in state.changed_names()
        )


def _describe_shared_change(name: str) -> str:
    return (
        f"changes {name}, which all nodes share and which is not part of any node's state. Store "
        "the value in a field declared with durable(...) or volatile(...)"
    )


def find_problems(
    nodes: Iterable[Node],
    events: Iterable[tuple[NodeId, Event]] | None,
    operations: Iterable[tuple[NodeId, Message]],
    steps_max: int,
    checks_per_handler: int | None = None,
    *,
    is_graded: bool = False,
) -> Iterator[DeterminismProblem]:
    """Yield the problems in the nodes' steps. `checks_per_handler` limits the effort.

    `is_graded` selects the rules of the term project, whose results must never change. They don't
    look for `hash` outside the node's methods, and they refuse a durable field that refers to one
    object twice, because the grader's sandbox would separate the references.
    """
    cluster = {node.id: node.copy() for node in nodes}
    queue = deque(itertools.islice(events or (), steps_max))
    if events is None:
        queue.extend((name, Start()) for name in cluster)
        queue.extend((name, Deliver(WORLD, Invoke(call))) for name, call in operations)
    timers: dict[tuple[NodeId, Timer], None] = {}
    shared_state = {
        type(node): SharedState(type(node), includes_private=not is_graded)
        for node in cluster.values()
    }
    calls: Counter[tuple[type[Node], str]] = Counter()
    for _ in range(steps_max):
        if not queue:
            if not timers:
                return
            name, timer = next(iter(timers))
            del timers[name, timer]
            queue.append((name, Fire(timer)))
        name, event = queue.popleft()
        check_name(name, cluster)
        node = cluster[name]
        calls[type(node), handler_name(event)] += 1
        if (
            checks_per_handler is None
            or calls[type(node), handler_name(event)] <= checks_per_handler
        ):
            checker = _StepChecker(node, event, shared_state[type(node)], is_graded=is_graded)
            yield from checker.find_problems()
            after = checker.after
        else:
            after = step(node, event, Env(1))
        if after is not None:
            cluster[name] = after.node
            for effect in after.effects if events is None else ():
                match effect:
                    case Send(dst=dst, msg=msg) if dst in cluster:
                        queue.append((dst, Deliver(name, msg)))
                    case SetTimer(timer=timer) | CancelTimer(timer=timer):
                        timers.pop((name, timer), None)
                        if isinstance(effect, SetTimer):
                            timers[name, timer] = None


def _as_nodes(nodes: type[Node] | Iterable[Node]) -> list[Node]:
    if not isinstance(nodes, type):
        return list(nodes)
    try:
        return [nodes("n1")]
    except TypeError as error:
        raise ScenarioError(
            f"{nodes.__name__} needs configuration ({error}). Pass node instances instead of the "
            "class."
        ) from error


class _StepChecker:
    """One step of a node, which is run repeatedly to look for problems."""

    def __init__(
        self, node: Node, event: Event, shared_state: SharedState, *, is_graded: bool
    ) -> None:
        self._is_graded = is_graded
        self._shared_state = shared_state
        self._node = node
        self._event = event
        self.after: Step | None = None
        self._problems: list[DeterminismProblem] = []

    def find_problems(self) -> list[DeterminismProblem]:
        """Return the problems in this step, and store its result in `after`."""
        node, event = self._node, self._event
        self._shared_state.snapshot()
        before = repr(event), _frozen_configuration(dict(node.configuration()))
        try:
            codes = code_objects_of(type(node))
            with record_impure_calls(codes, includes_helpers=not self._is_graded) as impure_calls:
                self.after = step(node, event, Env(1))
        except BadValue as error:
            self._add("state", f"creates a value that can't be stored or sent: {error}")
            return self._problems
        for cause, call in impure_calls.items():
            name = f"{call.name} ({call.function})" if call.function else call.name
            place = f". The call is{call.location}" if call.location else ""
            self._add(cause, _IMPURITY_MESSAGES[cause].format(call=name) + place)
        for name in self._shared_state.changed_names():
            self._add("globals", _describe_shared_change(name))
        self._check_sharing(before)
        if not self._check_field_values():
            return self._problems
        if not self._problems and step_result_key(*self.after) != step_result_key(
            *step(node, event, Env(1))
        ):
            self._add(
                "outside",
                "gives different results when run twice from the same state, so it depends on "
                "something outside the node, such as a shared object. Read only the node's "
                "fields and the event",
            )
        if not self._problems and (description := describe_order_dependence(node, event)):
            self._add("set order", description)
        return self._problems

    def _add(self, cause: str, description: str) -> None:
        event = self._event
        class_name, name = type(self._node).__name__, handler_name(event)
        self._problems.append(
            DeterminismProblem(
                cause, class_name, name, event, f"{class_name}.{name} {description}."
            )
        )

    def _check_field_values(self) -> bool:
        """Return whether every field holds a value, and report the fields that don't."""
        assert self.after is not None
        node = self.after.node
        is_valid = True
        for name in (*node._durable, *node._volatile):
            value = node.__dict__[name]
            try:
                canonical_key(value)
            except (BadValue, TypeError) as error:
                self._add("state", f"leaves a value in self.{name} that can't be hashed: {error}")
                is_valid = False
        return is_valid

    def _check_sharing(self, before: tuple[str, Any]) -> None:
        """Report mutable objects that have more than one owner."""
        assert self.after is not None
        node = self.after.node
        if before[0] != repr(self._event):
            self._add(
                "sharing",
                f"modifies the message that it received (now {self._event!r}), which other "
                "receivers and the trace also refer to. Create a new message instead",
            )
        if before[1] != _frozen_configuration(dict(node.configuration())):
            self._add(
                "sharing",
                "modifies its configuration, which all copies of the node share. Store values "
                "that change in a field declared with durable(...) or volatile(...)",
            )
        seen: dict[int, str] = {}
        for name in node._durable:
            for inner in filter(_is_container, nested_values(node.__dict__[name])):
                first, stores = seen.get(id(inner)), f"stores the same {type(inner).__name__} in"
                if first == name and self._is_graded:
                    self._add(
                        "sharing",
                        f"{stores} two places in self.{name}, which the grader doesn't support. "
                        "Copy the value when you assign it",
                    )
                elif first not in (None, name):
                    self._add(
                        "sharing",
                        f"{stores} both self.{first} and self.{name}, but they become separate "
                        "objects when the node restarts. Copy the value when you assign it, or "
                        "keep both references in one field",
                    )
                seen[id(inner)] = name


_IMPURITY_MESSAGES = {
    "clock": "reads the wall clock with {call}, so its runs can't be replayed. Read self.now_ms "
    "instead, and use timers to schedule later work",
    "chance": "gets randomness from {call}, which the run's seed doesn't control. Use "
    "self.choose([...]) instead, or pass a range such as (150, 300) to set_timer",
    "hash": "calls {call}, whose result differs between processes. Compare and sort by the values "
    "themselves instead",
}


def _is_container(value: Any) -> bool:
    """Return whether the value is a dict, list, set or mutable object."""
    return SHAPES[type(value)].is_mutable and not is_immutable(value)


def _frozen_configuration(values: dict[str, Any]) -> Any:
    """Return frozen copies of the configuration's mutable containers, for comparison."""
    return {k: canonical_key(v) for k, v in values.items() if type(v) in MUTABLE_TYPES}
