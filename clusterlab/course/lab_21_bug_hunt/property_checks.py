"""Check a learner's property, which must detect every planted bug and pass the correct protocol.

Each bug is a class that changes a line or two of Raft or Paxos. Each bug also has a bounded model
that exposes it. The model's states are recorded once, and every submitted property is evaluated on
that recording.
"""

import inspect
import time
from collections.abc import Callable, Sequence
from contextlib import redirect_stdout
from dataclasses import dataclass, replace
from functools import cache
from typing import Any, TypeAlias

from clusterlab.check.explore import explore
from clusterlab.check.global_state import GlobalState, NodeView
from clusterlab.check.model.model import ModelFactory
from clusterlab.check.properties import (
    PredicateResult,
    Property,
    always,
    always_step,
    call_user_code,
    is_satisfied,
)
from clusterlab.check.search.report import Report
from clusterlab.core.errors import ScenarioError
from clusterlab.core.node import Node
from clusterlab.exercises.exercise import Quiz
from clusterlab.exercises.feedback import Feedback, Line
from clusterlab.exercises.source.stubs import is_empty
from clusterlab.runner.output import FirstLines

Predicate: TypeAlias = Callable[..., PredicateResult]
type PropertyArguments = tuple[GlobalState] | tuple[NodeView, NodeView]
"""A property's arguments: either a global state, or one server before and after a step."""


def search(model_for: ModelFactory, prop: Property, server: type[Node]) -> Report:
    """Search for the shortest counterexample to a property, using this server class."""
    model = replace(model_for(server), properties=(prop,))
    report = explore(
        model, check_determinism=False, progress=False, allow_vacuous=True, find_loops=False
    )
    if report.interrupted:
        raise KeyboardInterrupt
    return report


@dataclass(frozen=True, eq=False)
class BugExample:
    """A planted bug, with a description for learners and a small model that exposes it."""

    broken: type[Node]
    description: str
    """This is revealed once the learner's property detects the bug."""
    model_for: ModelFactory
    source: str = ""
    """A report of this bug in a real system, or the source of the rule that it violates."""

    @property
    def correct(self) -> type[Node]:
        """The class without the bug."""
        return self.broken.__bases__[0]

    def search(self, prop: Property, server: type[Node] | None = None) -> Report:
        """Search for a violation in `server` if it is given, and otherwise in the broken class."""
        return search(self.model_for, prop, server or self.broken)


def _as_invariant(predicate: Predicate) -> Property:
    """Wrap a learner's function as an invariant that sees the servers but not the clients."""

    def check(state: GlobalState) -> PredicateResult:
        servers = {name: node for name, node in state.items() if not hasattr(node, "workload")}
        return predicate(GlobalState(servers, state.up, lambda: state.messages))

    return always(_name(predicate), check)


def _as_step_property(predicate: Predicate) -> Property:
    def check(before: NodeView, after: NodeView) -> PredicateResult:
        return hasattr(before, "workload") or predicate(before, after)

    return always_step(_name(predicate), check)


def _name(predicate: Predicate) -> str:
    """Return the name of a learner's function, or `yours` for a lambda."""
    return predicate.__name__ if predicate.__name__.isidentifier() else "yours"


@cache
def _recorded_arguments(
    as_property: Callable[[Predicate], Property], model_for: ModelFactory, server: type[Any]
) -> tuple[PropertyArguments, ...]:
    """Return every state or step that a search would check. The result is cached."""
    seen: list[Any] = []

    def record(*arguments: Any) -> bool:
        seen.append(arguments)
        return True

    search(model_for, as_property(record), server)
    return tuple(seen)


@dataclass(frozen=True)
class PropertyExercise:
    """An exercise that checks a learner's property by the bugs that it detects."""

    name: str
    signature: str
    """The function's signature, with a comment that describes the required property."""
    reference: Property
    """The reference property, used to find a counterexample for a bug that the learner missed."""
    bugs: Sequence[BugExample]
    correct_models: Sequence[tuple[ModelFactory, type[Node]]] = ()
    """Additional correct models. An overly strict property raises a false alarm on them."""
    variants: Sequence[BugExample] = ()
    """Additional bugs that the property must detect after it has detected all of `bugs`."""

    def check(self, predicate: Predicate) -> Feedback:
        """Check the property against the correct classes, and then against each bug.

        Raises:
            ScenarioError: `predicate` isn't a function, or doesn't return a valid result.
        """
        if is_empty(predicate):
            message = (
                f"`{predicate.__name__}` is still empty. Write the property at the marked place in "
                "the cell."
            )
            return Feedback(self.name, False, message)
        # Python counts a `partial` as a routine, but it has no name to report.
        if not inspect.isroutine(predicate) or not hasattr(predicate, "__name__"):
            raise ScenarioError(
                f"{predicate!r} is not a function. Write `{self.signature.partition(':')[0]}:`, "
                "and pass the function's name."
            )
        line, printed = Line(), FirstLines()
        try:
            with redirect_stdout(printed):
                feedback = self._check(predicate, line)
        except KeyboardInterrupt:
            message = "You stopped the check before it finished."
            feedback = Feedback(self.name, False, message, interrupted=True)
        finally:
            line.clear()
        return replace(feedback, printed=tuple(printed.shown()))

    def _check(self, predicate: Predicate, line: Line) -> Feedback:
        started = time.monotonic()
        correct = dict.fromkeys(
            [*((bug.model_for, bug.correct) for bug in self.bugs), *self.correct_models]
        )
        steps = len(correct) + len(self.bugs)

        def show_progress(step: int) -> None:
            line.show(f"{step} of {steps} models checked", time.monotonic() - started)

        for step, (model_for, server) in enumerate(correct):
            show_progress(step)
            if not self._holds_in(predicate, model_for, server):
                message = "Your property is too strict: it rejects this run of a correct protocol."
                return self._failure(
                    message, search(model_for, self._as_property(predicate), server)
                )
        caught = []
        for step, bug in enumerate(self.bugs, len(correct)):
            show_progress(step)
            caught.append(not self._holds_in(predicate, bug.model_for, bug.broken))
        for variant in self.variants if all(caught) else ():
            if self._holds_in(predicate, variant.model_for, variant.broken):
                message = (
                    f"Your property finds all {len(caught)} bugs, but it is still too weak. It "
                    f"accepts this run, in which {variant.description}."
                )
                return self._failure(message, variant.search(self.reference))
        return self._summary(caught)

    def _summary(self, caught: Sequence[bool]) -> Feedback:
        """List the detected bugs, and show a counterexample for the first bug that was missed."""
        table = [
            f"found: {bug.description} ({bug.source})"
            if found
            else "missed: a bug (its description appears once your property detects it)"
            for bug, found in zip(self.bugs, caught, strict=True)
        ]
        if all(caught):
            return Feedback(self.name, True, "", (*table, "no false alarms on correct protocols"))
        missed = self.bugs[caught.index(False)]
        message = (
            f"Your property finds {sum(caught)} of {len(caught)} bugs, but it accepts this faulty "
            "run. What goes wrong in it?"
        )
        return self._failure(message, missed.search(self.reference), table)

    def _holds_in(self, predicate: Predicate, model_for: ModelFactory, server: Any) -> bool:
        """Return whether the property holds throughout this model with this server class."""
        name = _name(predicate)
        for arguments in _recorded_arguments(self._as_property, model_for, server):
            answer = call_user_code(name, predicate, *arguments)
            seen = arguments[0]
            if isinstance(seen, GlobalState) and seen.messages_were_read:
                # The recording merges states that differ only in their messages, so a property that
                # reads messages needs a search of its own.
                seen.messages_were_read = False
                return search(model_for, self._as_property(predicate), server).property != name
            if not is_satisfied(name, answer):
                return False
        return True

    @property
    def _as_property(self) -> Callable[[Predicate], Property]:
        return _as_step_property if self.reference.kind == "step" else _as_invariant

    def _failure(self, message: str, report: Report, table: Sequence[str] = ()) -> Feedback:
        return Feedback(
            self.name,
            False,
            message,
            tuple(table),
            property=report.property,
            explanation=report.explanation,
            trace=report.trace,
            counterexample_story=report.story() if report.trace is not None else None,
        )

    def quiz(self) -> Quiz:
        """Wrap this hunt so that it can be listed in `EXERCISES`."""
        return Quiz(self.name, lambda: self.signature, self.check)
