"""Unit tests for exercises. Each one delivers a few events to one node and checks the result."""

import pickle
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from copy import deepcopy
from dataclasses import dataclass, replace
from enum import Enum
from io import BytesIO
from itertools import product
from typing import Any, NamedTuple, TypeAlias

from clusterlab.check.model.faults import Faults
from clusterlab.core.display.words import join_with_and, pluralize
from clusterlab.core.effects import (
    CancelTimer,
    Deliver,
    Effect,
    Event,
    Fire,
    Note,
    Save,
    SetTimer,
    Start,
)
from clusterlab.core.errors import BadValue, HandlerRaised, NodeError, error_location
from clusterlab.core.faults import Restart
from clusterlab.core.history import Invoke
from clusterlab.core.message import WORLD, Timer
from clusterlab.core.node import Env, Node, RawEffect, as_effects, restart, run_in_place, step
from clusterlab.core.values import copy_value
from clusterlab.core.values.shapes import constant_name
from clusterlab.exercises.assertions import (
    Assertion,
    AssertionsFromReference,
    format_value,
)
from clusterlab.exercises.exercise import (
    Answer,
    CheckResult,
    ExerciseCheck,
    ExerciseTest,
    ProgressCallback,
)
from clusterlab.exercises.recording import does
from clusterlab.exercises.source.markers import private_names
from clusterlab.exercises.source.stubs import reference_class
from clusterlab.replay.changes import abbreviate

REPETITIONS = 12
"""How many times a test redelivers its last message. The state must stop changing by then."""
OWN_REPETITIONS = 300
"""How many times an `OwnStateTest` does so, to see if the learner's own fields matter."""
EVENTS_MAX = 10
"""If a failed test has more events than this, its message lists only the first and last three."""
ARGUMENT_MAX = 600
"""The maximum length of an argument in feedback, in characters.

The limit is generous because learners need to see the input.
"""

NOT_IDEMPOTENT = "must be idempotent"
"""Identifies the failure of a test whose last message changed the state each time it arrived."""
UNIT_TEST_FAILED = "a step by hand"
"""The property name that is reported if an answer fails a generated unit test."""


_constants: dict[int, Any] = {}


def _constant(key: int) -> Any:
    return _constants[key]


class _KeepsConstants(pickle.Pickler):
    """Pickles a constant, such as `NO_VOTE = Marker()`, as a reference to the same object."""

    def reducer_override(self, part: Any) -> Any:
        if not constant_name(part):
            return NotImplemented
        _constants[id(part)] = part
        return _constant, (id(part),)


def as_received[T](value: T) -> T:
    """Return a value as it would arrive from another process: equal, but not the same object.

    Without this, an answer that compares with `is` would pass. Constants keep their identity, as
    they do on every engine. A value that has no equal copy is returned as it is.
    """
    with suppress(Exception):
        _KeepsConstants(file := BytesIO()).dump(value)
        copy: T = pickle.loads(file.getvalue())  # noqa: S301 - pickled on the line before
        if copy == value:
            return copy
    return value


class Crash(NamedTuple):
    """An event in a `UnitTest`: the node crashes, and restarts with only its durable state."""


EventDescriptions: TypeAlias = Mapping[Any, str | Callable[[Any], str]]
"""Event descriptions for `UnitTest.event_descriptions`.

If a description is a function, it receives the message, operation or timer.
"""


@dataclass(frozen=True)
class UnitTest:
    """A unit test that delivers events to one node and checks the result of the last event.

    Only a `Start()` event starts the node. Without one, the fields that the learner has added
    still get their values from `on_start`.

    Args:
        description: The expected behavior, as a clause such as "a first Prepare is promised".
        node: A function that builds the node from the learner's class.
        events: The events to deliver, in order.
        assertions: The assertions, such as `has(number=7)`. This can also be a function such as
            `same("number")`, which derives the assertions from the reference solution's behavior.
        explanation: The rule from the paper, which is appended to the failure message.
        event_descriptions: A description for each class of message, operation or timer. A template
            can use "{m.number}" for a field and "{src}" for the sender. If `event_descriptions` is
            given, events of classes that it doesn't list are omitted from the failure message.
        initial_state: A clause that describes the initial state. By default, the message lists the
            fields that differ from those of a new node.
    """

    description: str
    node: Callable[[Answer], Node]
    events: tuple[Event | Crash, ...]
    assertions: Sequence[Assertion] | AssertionsFromReference
    explanation: str = ""
    event_descriptions: EventDescriptions | None = None
    initial_state: str = ""

    def problem(self, answer: Answer, *, settles: bool = True) -> str | None:
        """Run the test. See `Step.problem`."""
        assertions = self.assertions
        if callable(assertions):
            reference = _run_reference(self.node(reference_class(answer)), self.events)
            if reference is None:
                return None
            assertions = tuple(assertions(*reference))
        node = _build(self.node, answer, self.events).copy()
        effects: Sequence[Effect] = ()
        for number, event in enumerate(self.events):
            if isinstance(event, Crash):
                node, effects = restart(node), ()
                _start_own_fields(node, self.events[number + 1 :])
                continue
            try:
                effects = run_in_place(node, as_received(event), Env())
            except NodeError as error:
                if type(error) is not NodeError and not isinstance(error, HandlerRaised | BadValue):
                    raise
                has_setup = number or self.initial_state
                before = self._describe_setup(self.events[:number], answer) if has_setup else ""
                raise type(error)(_join(before, _describe_error(error, event))) from error
        for assertion in assertions:
            problem = assertion(node, effects)
            if problem:
                setup = self._describe_setup(self.events, answer)
                return f"{setup}{problem}. {self.explanation}".rstrip()
        return self._check_idempotent(node, answer) if settles else ""

    def _describe_setup(self, events: Sequence[Event | Crash], answer: Answer) -> str:
        """Describe the initial state and the events so far, as the start of a failure message."""
        happened = [
            text for event in events if (text := describe_event(event, self.event_descriptions))
        ]
        if len(happened) > EVENTS_MAX:
            happened[3:-3] = [f"{len(happened) - 6} more events"]
        initial_state = _describe_initial_state(self, answer)
        after = "After" if initial_state else "after"
        return f"{initial_state}{after} {join_with_and(happened)}, " if happened else initial_state

    def _check_idempotent(self, node: Node, answer: Answer) -> str:  # noqa: ARG002 - for subclasses
        """Report state that keeps changing as the last message is redelivered.

        Returns "" if the state stops changing.
        """
        last = self.events[-1]
        if not isinstance(last, Deliver):
            return ""
        growing = set(node.state())
        for _ in range(REPETITIONS):
            before = node.state()
            try:
                node, _ = step(node, as_received(last))
            except NodeError as error:
                when = f"when the same {type(last.msg).__name__} was delivered again, "
                return _join(when, str(error))
            growing &= {name for name, value in node.state().items() if value != before[name]}
        if not growing:
            return ""
        change = "changes" if len(growing) == 1 else "change"
        fields = join_with_and(f"`{name}`" for name in sorted(growing))
        return (
            f"{fields} {change} each time the same {type(last.msg).__name__} arrives again. "
            f"The network can duplicate messages, so your handler {NOT_IDEMPOTENT}: a duplicate "
            "must not change the state."
        )


class OwnStateTest(UnitTest):
    """A unit test in which duplicates may keep changing the fields that the learner has added.

    The node must still handle each duplicate in the same way. Use it only in an exercise whose
    other checks send duplicates before every other event, since another handler may read the field.
    """

    def _check_idempotent(self, node: Node, answer: Answer) -> str:
        last, problem = self.events[-1], super()._check_idempotent(node, answer)
        if not problem or not isinstance(last, Deliver):
            return problem
        base, outcomes, node = reference_class(answer), list[Any](), node.copy()
        given = base._assignable - private_names(base)
        for _ in range(OWN_REPETITIONS):
            try:
                effects = run_in_place(node, as_received(last), Env())
            except NodeError:
                return problem
            visible = [effect for effect in effects if not isinstance(effect, Note | Save)]
            state = {name: copy_value(v) for name, v in node.state().items() if name in given}
            outcomes.append((visible, state))
        return "" if outcomes[-1] == outcomes[1] else problem


def _own_fields(node: Node) -> list[str]:
    base = reference_class(type(node))
    given = base._assignable - private_names(base)
    declared = type(node).__dataclass_fields__
    return [
        name
        for name in (*node._durable, *node._volatile)
        if name not in given and declared.get(name) is not base.__dataclass_fields__.get(name)
    ]


def _start_own_fields(node: Node, events: Sequence[Event | Crash]) -> None:
    """Set the learner's own fields as `on_start` does, unless the next event is a start.

    The test's author can't know these fields. All other fields stay as the test has them.
    """
    if (own := _own_fields(node)) and not (events and isinstance(events[0], Start)):
        with suppress(NodeError):  # it may need a later part; real starts report any error
            started = step(node, Start()).node
            for name in own:
                setattr(node, name, getattr(started, name))


def _build(
    factory: Callable[[Answer], Any], answer: Answer, events: Sequence[Event | Crash]
) -> Any:
    """Return the node with which a test begins, given the events that it is about to receive."""
    node = factory(answer)
    if not isinstance(factory, PreparedNode) and (own := _own_fields(node)):
        new = type(node)(**node.configuration())
        if all(getattr(node, name) == getattr(new, name) for name in own):  # or it has run already
            _start_own_fields(node, events)
    return node


def _join(start: str, error: str) -> str:
    """Append an error's text, which is a whole sentence if it comes from the grader's sandbox."""
    if start.endswith(", ") and error.startswith("Your "):
        error = f"y{error[1:]}"
    return start + error


def _describe_error(error: NodeError, event: Event) -> str:
    """Return an error's text. If it quotes a very long message, that message is shortened."""
    if isinstance(event, Deliver) and len(whole := repr(event.msg)) > ARGUMENT_MAX:
        return str(error).replace(whole, format_value(event.msg))
    return str(error)


def _run_reference(
    node: Node, events: Iterable[Event | Crash]
) -> tuple[Node, Sequence[Effect]] | None:
    """Run the events on the reference solution, and return the node and its last effects.

    Returns None if the sequence is impossible, which means that it includes a timer that has
    already fired or been canceled.
    """
    effects: Sequence[Effect] = ()
    node, inactive = node.copy(), set[Timer]()
    for event in events:
        if isinstance(event, Fire) and event.timer in inactive:
            return None
        if isinstance(event, Crash):
            node, effects = restart(node), ()
        else:
            effects = run_in_place(node, event, Env())
        for item in (event, *effects):
            if isinstance(item, Fire | CancelTimer):
                inactive.add(item.timer)
            elif isinstance(item, SetTimer):
                inactive.discard(item.timer)
    return node, effects


@dataclass(frozen=True)
class PreparedNode:
    """A factory for a node that has already processed some events. See `prepared_node`."""

    factory: Callable[[Answer], Any]
    events: tuple[Event, ...]
    at_ms: int
    fields: Mapping[str, Any]

    def __call__(self, answer: Answer) -> Any:
        """Build a node of this class and deliver the events to it."""
        node = _build(self.factory, answer, self.events)
        for event in self.events:
            node = step(node, event, Env(self.at_ms)).node
        for name, value in self.fields.items():
            setattr(node, name, copy_value(value))
        return node


def prepared_node(
    factory: Callable[[Answer], Any], events: Iterable[Event], at_ms: int = 0, **fields: Any
) -> PreparedNode:
    """Return a factory for a node that has already processed some events.

    Args:
        factory: A function that builds the node from the learner's class.
        events: The events to deliver first.
        at_ms: The node's clock during those events, in milliseconds.
        **fields: Field values to set afterward, in case a wrong answer computed different values.
    """
    return PreparedNode(factory, (*events,), at_ms, fields)


class _Default(Enum):
    FROM_REFERENCE = 0  # unlike `object()`, an enum member keeps its identity when it is pickled


FROM_REFERENCE = _Default.FROM_REFERENCE
"""The default for `Ask.expected`, which means "whatever the reference solution returns"."""


@dataclass(frozen=True)
class MethodTest:
    """A unit test that calls one method and checks its return value.

    Args:
        description: The expected behavior, as a clause.
        node: A function that builds the node from the learner's class.
        method: The name of the method to call.
        arguments: The arguments to pass.
        explanation: The rule from the paper, which is appended to the failure message.
        initial_state: A clause that describes the initial state, such as "n1 is idle". By default,
            the message lists the fields that differ from those of a new node.
        expected: The expected return value. By default, it comes from the reference solution.
        at_ms: The node's clock during the call, in milliseconds.
    """

    description: str
    node: Callable[[Answer], Any]
    method: str
    arguments: tuple[Any, ...]
    explanation: str = ""
    initial_state: str = ""
    expected: Any = FROM_REFERENCE
    at_ms: int = 0

    def problem(self, answer: Answer, *, settles: bool = True) -> str:  # noqa: ARG002 - no messages
        """Run the test. Return a description of the failure, or "" if the test passed."""
        expected = self.expected
        if expected is FROM_REFERENCE:
            expected = self._call(
                with_handler_context(self.node(reference_class(answer)), self.at_ms)
            )
        node = _build(self.node, answer, ())
        before = node.copy()
        outbox: list[RawEffect] = with_handler_context(node, self.at_ms).__dict__["_outbox"]
        try:
            value = self._call(node)
        except BadValue as error:
            raise BadValue(f"{self._describe_call(answer)}: {error}") from error
        except Exception as error:
            if isinstance(error, NodeError) or not (where := error_location(error)):
                raise
            cause = f"{type(error).__name__} ({error})"
            raise HandlerRaised(f"{self._describe_call(answer)} raised {cause}{where}.") from error
        if _is_as_expected(value, expected):
            problem = does(before, node, as_effects(outbox))
            problem = problem and f"only return a value, but it {problem}."
        else:
            problem = f"return {format_value(expected)}, but it returns {format_value(value)}. "
            problem = f"{problem}{self.explanation}".rstrip()
        return f"{self._describe_call(answer)} should {problem}" if problem else ""

    def _call(self, node: Any) -> Any:
        method = getattr(node, self.method)
        arguments = as_received(self.arguments)
        if arguments is self.arguments:
            arguments = deepcopy(arguments)  # the method may mutate them
        return method(*arguments)

    def _describe_call(self, answer: Answer) -> str:
        """Describe the initial state and the call, as the start of a failure message."""
        given = (abbreviate(arg, exact=True, most=ARGUMENT_MAX) for arg in self.arguments)
        initial_state = _describe_initial_state(self, answer)
        return f"{initial_state}{self.method}({', '.join(given)})"


def _is_as_expected(value: Any, expected: Any) -> bool:
    """Whether a value is the expected one. If a bool is expected, only truthiness counts."""
    return bool(value) is expected if isinstance(expected, bool) else bool(value == expected)


def with_handler_context(node: Any, at_ms: int = 0) -> Any:
    """Prepare a node so that its methods can be called outside a handler, and return it."""
    node.__dict__.update(_outbox=[], _env=Env(at_ms))
    return node


def _describe_initial_state(test: UnitTest | MethodTest, answer: Answer) -> str:
    """Return the test's own description, or else list the fields that differ from a new node's."""
    if test.initial_state:
        return f"{test.initial_state}. "
    node = test.node(answer)
    new = type(node)(**node.configuration()).state()
    relevant = test.node.fields if isinstance(test.node, PreparedNode) else new
    changed = [
        f"`{k}`={format_value(v)}" for k, v in node.state().items() if v != new[k] and k in relevant
    ]
    return f"{node.id} starts with {join_with_and(changed)}. " if changed else ""


def describe_event(event: Event | Crash, words: EventDescriptions | None) -> str:
    """Describe an event. Return "" if `words` is given but has no description for it."""
    if words is not None:
        subject: Any = getattr(event, "msg", getattr(event, "timer", event))
        subject = subject.operation if isinstance(subject, Invoke) else subject
        template = words.get(type(subject), "")
        if isinstance(template, str):
            return template.format(m=subject, src=getattr(event, "src", ""))
        return template(subject)
    if isinstance(event, Crash):
        return "a crash and a restart"
    if isinstance(event, Deliver):
        if isinstance(event.msg, Invoke):
            return f"{format_value(event.msg.operation)} from its user"
        return f"{format_value(event.msg)} from {event.src}"
    return format_value(event.timer) if isinstance(event, Fire) else "startup"


class _Order(tuple[Event | Crash, ...]):  # noqa: SLOT001 - it has an attribute
    """A sequence from `in_every_order`, which knows what it asks of the links and the failures."""

    picked: Sequence[tuple[int, Event | Crash]]
    """The events after the setup, each with its position in the list to choose from."""

    def is_possible(self, faults: Faults) -> bool:
        """Whether these links and failures allow the sequence."""
        links: dict[str, list[int]] = {}
        for position, event in self.picked:
            if isinstance(event, Crash) and not (faults.allows(Restart)):
                return False
            if isinstance(event, Deliver) and event.src != WORLD:
                links.setdefault(event.src, []).append(position)
        if faults.keeps_order and any(link != sorted(link) for link in links.values()):
            return False
        has_duplicates = any(len(set(link)) < len(link) for link in links.values())
        return faults.loses_messages or not has_duplicates


@dataclass(frozen=True)
class GeneratedTests:
    """A check that runs a generated set of unit tests.

    If a search also finds a counterexample, the counterexample takes priority in the feedback.
    """

    description: str
    tests: Callable[[], Iterable[ExerciseTest]]

    def within(self, models: Sequence[Faults]) -> GeneratedTests:
        """Leave out the orders of events that all of these system models rule out."""

        def is_possible(test: ExerciseTest) -> bool:
            events = test.events if isinstance(test, UnitTest) else None
            if not models or not isinstance(events, _Order):
                return True
            return any(map(events.is_possible, models))

        return replace(self, tests=lambda: filter(is_possible, self.tests()))

    def __call__(self, answer: Answer, _: ProgressCallback) -> CheckResult:
        """Run all the tests and report the first failure."""
        problems = list[str]()
        for test in self.tests():
            try:
                problem = test.problem(answer, settles=False)
                problems += [] if problem is None else [problem]
            except NodeError as error:
                if any(problems):  # an earlier failure probably caused this error
                    continue
                if str(error).startswith("after "):  # the text lacks the start of its sentence
                    raise type(error)(f"The test “{self.description}” failed: {error}") from error
                raise
        if problem := next(filter(None, problems), ""):
            return failed_test(self.description, problem)
        count = pluralize(len(problems), "unit test", commas=True)
        return CheckResult(f"{count}: {self.description}")


def failed_test(description: str, problem: str) -> CheckResult:
    """Return the result of a check in which a generated test has failed."""
    return CheckResult("", UNIT_TEST_FAILED, f"The test “{description}” failed: {problem}")


def after_searches(test: ExerciseTest) -> ExerciseCheck:
    """Wrap one unit test as a check, so that any failure from the searches is reported first."""
    return GeneratedTests(test.description, lambda: (test,))


Case: TypeAlias = tuple[Sequence[Event | Crash], Sequence[Assertion] | AssertionsFromReference]
"""A test case: a sequence of events, and the assertions on the result."""


def in_every_case(
    description: str,
    node: Callable[[Answer], Node],
    cases: Callable[[], Iterable[Case]],
    explanation: str = "",
    event_descriptions: EventDescriptions | None = None,
) -> ExerciseCheck:
    """Create a check that runs one unit test for each of many cases.

    A single example is rarely enough, because an answer that always picks the first, last or
    largest value may pass it by luck. List small cases first, because only the first failure is
    reported.

    Args:
        description: The expected behavior, as a clause.
        node: A function that builds the node from the learner's class.
        cases: A function that returns the cases, for example by calling `in_every_order`.
        explanation: The rule from the paper, which is appended to the failure message.
        event_descriptions: Event descriptions, as for `UnitTest`.

    Returns:
        A check to list in `Exercise.checks`.
    """

    def tests() -> Iterator[UnitTest]:
        for events, assertions in cases():
            order = events if isinstance(events, tuple) else tuple(events)
            yield UnitTest(description, node, order, assertions, explanation, event_descriptions)

    return GeneratedTests(description, tests)


def in_every_order(
    events: Sequence[Event | Crash],
    length_max: int,
    assertions: AssertionsFromReference,
    setup: Sequence[Event] = (),
) -> Iterator[Case]:
    """Generate a test case for every sequence of the given events, including repeats.

    If `assertions` compares with the reference solution, impossible sequences are skipped when the
    tests run. For example, a timer can't fire after the reference solution has canceled it.

    So are the sequences that the `Faults` of all of the exercise's models rule out. On reliable
    links, each listed message arrives at most once. On FIFO links, a sender's messages also arrive
    in the listed order. A `Crash` occurs only with crash-recovery.

    Args:
        events: The events to choose from.
        length_max: The maximum length of a sequence. Shorter sequences come first.
        assertions: The assertions for every case, such as `same("number")`.
        setup: Events to deliver before each sequence.
    """
    for length in range(1, length_max + 1):
        for picked in product(enumerate(events), repeat=length):
            order = _Order((*setup, *(event for _, event in picked)))
            order.picked = picked
            yield order, assertions
