"""Shows the call with which a violated invariant tested a copy of a node.

Such an invariant delivers a late message to a copy, or merges two states on one. The run then only
leads to a state in which the test is made, and the faulty code may not run in any of its steps. So
the run is replayed, and the failing evaluation is repeated while its calls are recorded.
"""

import inspect
import sys
from collections import defaultdict, deque
from collections.abc import Callable, Collection, Iterator, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import partial
from textwrap import wrap
from types import FrameType
from typing import Any, NamedTuple

from clusterlab._runtime.debugging import skipping_breakpoints
from clusterlab.check.model.model import Model
from clusterlab.core.display.words import join_with_and, pluralize
from clusterlab.core.effects import as_effects
from clusterlab.core.errors import ClusterlabError, is_user_code
from clusterlab.core.node import Env, Node, Send, Step
from clusterlab.core.trace import Trace
from clusterlab.core.values import copy_value
from clusterlab.fuzz.base_class import departure_in_call
from clusterlab.fuzz.builtin_models.staging import forget_results
from clusterlab.fuzz.shrinker.step_replay import StepReplayer, run_monitored, steps_of
from clusterlab.replay.changes import abbreviate, describe_difference, glimpse
from clusterlab.replay.diagnosing.diagnosis import Diagnosis
from clusterlab.replay.source_lines import WIDTH, lines_of_call, listing
from clusterlab.replay.steps import changed_fields

CALLS_KEPT = 10
"""A burst makes thousands of calls, so only this many first and last ones of a method count."""
STATEMENTS_MAX, EFFECTS_MAX = 12, 4


class _Call(NamedTuple):
    """A call of one of the user's methods, with the node and the arguments as they were before."""

    node: Node
    method: str
    arguments: dict[str, Any]
    now_ms: int
    is_staged: bool
    """Whether the node had been given a clock, as only a copy has while a property is evaluated."""

    def run_in_place(self, node: Node) -> tuple[Step, Any]:
        """Make the call on a node that may be changed. Return its effects, and its result."""
        outbox: list[Any] = []
        vars(node).update(_env=Env(self.now_ms), _outbox=outbox)
        result = getattr(node, self.method)(**copy_value(self.arguments))
        return Step(node, tuple(as_effects(outbox))), result


class CopyTest(NamedTuple):
    """The description of a call that an invariant made on a copy."""

    lines: tuple[str, ...] = ()
    departs: bool = False
    """Whether the built-in base class would have acted differently in that call."""


@skipping_breakpoints()
def find_copy_test(model: Model, name: str, trace: Trace, nodes: Sequence[Node]) -> CopyTest:
    """Describe the call behind the violation that ends a trace. Most violations have none."""
    own_class = None
    for call in reversed(_calls_of_violation(model, name, trace, nodes)):
        with suppress(Exception):  # the user's method may need more than this call gives it
            step, _ = call.run_in_place(call.node.copy())
            if call.is_staged or changed_fields(call.node, step.node):
                departure = departure_in_call(call.node, call.run_in_place)
                if departure:
                    return CopyTest(tuple(_describe(name, call, departure)), departs=True)
                if departure is None:
                    own_class = own_class or call
    return CopyTest(tuple(_describe(name, own_class, "")) if own_class else ())


def with_copy_test(diagnosis: Diagnosis, test: CopyTest) -> Diagnosis:
    """Put the call first in a report. If only it departs from the base class, omit other code."""
    if not test.lines:
        return diagnosis
    call, whole = "\n".join(test.lines), diagnosis.counterexample
    if test.departs and not diagnosis.suspects:
        outline = diagnosis.body.rpartition("\n\n")[2]
        diagnosis = replace(diagnosis, body=outline, clues={})
    return replace(
        diagnosis, body=f"{call}\n\n{diagnosis.body}", counterexample=f"{whole}\n\n{call}"
    )


def _calls_of_violation(
    model: Model, name: str, trace: Trace, nodes: Sequence[Node]
) -> list[_Call]:
    """Replay a run, and return the calls that a property makes when it fails."""
    calls: list[_Call] = []

    def recording(predicate: Callable[..., Any], *arguments: Any) -> Any:
        result = predicate(*arguments)
        if result is not True and not calls:
            evaluate = partial(predicate, *arguments)
            calls.extend(_Recorder(_Recorder().run(evaluate).ends()).run(evaluate).calls)
        return result

    watched = [
        replace(prop, predicate=partial(recording, prop.predicate))
        for prop in model.properties
        if prop.name == name and prop.kind in ("always", "step")
    ]
    if watched:
        with suppress(ClusterlabError):  # the report has the run, even if it can't be replayed
            start, steps = steps_of(trace, nodes)
            replayer = StepReplayer(nodes, start, faults=model.faults)
            run_monitored(replayer, watched, lambda: deque(map(replayer.try_step, steps), 0))
    return calls


class _Recorder:
    """Numbers the outermost calls of the user's methods, and records those that are `wanted`."""

    def __init__(self, wanted: Collection[int] = ()) -> None:
        self.calls: list[_Call] = []
        self._wanted = wanted
        self._numbers: dict[str, list[int]] = defaultdict(list)
        self._count = 0
        self._running: FrameType | None = None

    def run(self, evaluate: Callable[[], object]) -> "_Recorder":
        forget_results()
        previous = sys.getprofile()
        sys.setprofile(self._on_event)
        try:
            evaluate()
        finally:
            sys.setprofile(previous)
        return self

    def ends(self) -> set[int]:
        """Return the numbers of the first and last calls of each method."""
        return {n for ns in self._numbers.values() for n in (*ns[:CALLS_KEPT], *ns[-CALLS_KEPT:])}

    def _on_event(self, frame: FrameType, event: str, _: object) -> None:
        if event == "return" and frame is self._running:
            self._running = None
        elif event == "call" and self._running is None and _is_users_method(frame):
            self._running, self._count = frame, self._count + 1
            self._numbers[frame.f_code.co_name].append(self._count)
            if self._count in self._wanted:
                self._record(frame)

    def _record(self, frame: FrameType) -> None:
        names, *_, values = inspect.getargvalues(frame)
        node = values[names[0]]
        with suppress(ClusterlabError):  # an argument may be something that can't be copied
            arguments = {name: copy_value(values[name]) for name in names[1:]}
            env = vars(node).get("_env")
            now_ms = env.now_ms if env else 0
            self.calls.append(
                _Call(node.copy(), frame.f_code.co_name, arguments, now_ms, bool(env))
            )


def _is_users_method(frame: FrameType) -> bool:
    code = frame.f_code
    if not code.co_argcount or code.co_flags & inspect.CO_GENERATOR:
        return False
    node = frame.f_locals.get(code.co_varnames[0])
    method = getattr(type(node), code.co_name, None) if isinstance(node, Node) else None
    return getattr(method, "__code__", None) is code and is_user_code(code.co_filename)


def _describe(name: str, call: _Call, departure: str) -> Iterator[str]:
    """List a call, what it does, and the user's code that it runs."""
    node, (step, result) = call.node.copy(), call.run_in_place(call.node.copy())
    changed = changed_fields(call.node, step.node)
    effects = [
        *(
            phrase
            for field in changed
            for phrase in describe_difference(
                field, getattr(node, field), getattr(step.node, field)
            )
        ),
        *(
            f"sends {abbreviate(effect.msg, exact=True)} to {effect.dst}"
            for effect in step.effects
            if isinstance(effect, Send)
        ),
        *([] if result is None else [f"returns {glimpse(result)}"]),
    ]
    arguments = ", ".join(f"{key}={glimpse(value)}" for key, value in call.arguments.items())
    yield f"{name} tests a copy of {node.id}, so this call is not a step of the run:"
    does = f"It {join_with_and(effects[:EFFECTS_MAX]) or 'has no effect'}. {departure}"
    for text in (f"{call.method}({arguments})", does):
        yield from wrap(text, WIDTH, initial_indent="  ", subsequent_indent="  ")
    executed = lines_of_call(node, partial(call.run_in_place, node))
    first_calls = {each.call: each.invocation for each in reversed(executed)}
    own = [e for e in executed if is_user_code(e.line.file) and first_calls[e.call] == e.invocation]
    yield from listing(own[:STATEMENTS_MAX])
    if len(own) > STATEMENTS_MAX:
        yield f"        ({pluralize(len(own) - STATEMENTS_MAX, 'more line')} ran)"
