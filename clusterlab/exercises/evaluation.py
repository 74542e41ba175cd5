"""Evaluates an answer: its unit tests, then its model checks and fuzz runs.

The answer runs in the calling process. That is `worker.py` for a notebook, the notebook's own
process in a browser (`in_place.py`), and a process with a proxy of the answer in the grader.
"""

import time
from collections.abc import Collection, Sequence
from contextlib import nullcontext, suppress
from dataclasses import replace
from typing import Any

from clusterlab._runtime.debugging import skipping_breakpoints
from clusterlab.check.model.faults import Faults
from clusterlab.check.model.model import Model
from clusterlab.check.purity import ImpureCall, record_impure_calls
from clusterlab.check.search.node_steps import HANDLERS_SUCCEED
from clusterlab.core.display.words import join_with_and, pluralize
from clusterlab.core.errors import ClusterlabError, NodeError, error_location
from clusterlab.core.trace import Trace
from clusterlab.exercises.called_methods import methods_by_code, noting_calls
from clusterlab.exercises.catalog import answers, rules
from clusterlab.exercises.error_messages import WRONG_TYPE_ERRORS, explain_errors
from clusterlab.exercises.exercise import (
    Answer,
    CheckResult,
    Exercise,
    ExerciseCheck,
    ProgressCallback,
)
from clusterlab.exercises.feedback import Feedback, Grading, PackedRun, ended, failed
from clusterlab.exercises.fields_and_names import (
    configured,
    counters,
    forgotten,
    hold,
    misused_view_method,
    redeclared_fields,
    taken_name,
)
from clusterlab.exercises.parts import other_parts
from clusterlab.exercises.recording import Recorder
from clusterlab.exercises.running.packed_nodes import pack
from clusterlab.exercises.searches import (
    NO_PROGRESS,
    SETUP_IMPOSSIBLE,
    TOO_MANY_STATES,
    FuzzCheck,
    ModelCheck,
    with_state_limit,
)
from clusterlab.exercises.small_models import SmallModelCheck
from clusterlab.exercises.source.stubs import CALLS_THE_SOLUTION, reference_class
from clusterlab.exercises.state_outside_nodes import SharedState
from clusterlab.exercises.unit_tests import UNIT_TEST_FAILED, GeneratedTests
from clusterlab.replay.replay import replay
from clusterlab.runner.timeouts import HandlerTimeout, start_watchdog

SEARCH_AFTER_FAILURE_S = 0.8
"""The CPU time limit for finding a counterexample after a unit test fails.

This is usually enough time to find one.
"""
STATES_AFTER_FAILURE_MAX = 60_000
"""Each model check's limit in that search. The grader has no time limit, and relies on this one."""
UNNAMED_PROPERTIES = (
    HANDLERS_SUCCEED,
    NO_PROGRESS,
    TOO_MANY_STATES,
    SETUP_IMPOSSIBLE,
    UNIT_TEST_FAILED,
)
"""Property names that the feedback omits, because they add nothing to the explanation."""
RAISED_BY_ANSWERS = (NodeError, HandlerTimeout, MemoryError, NotImplementedError, SystemExit)


@skipping_breakpoints()
def evaluate(
    exercise: Exercise,
    answer: Answer,
    say: ProgressCallback,
    *,
    search_s: float = SEARCH_AFTER_FAILURE_S,
    is_proxy: bool = False,
    only: str = "",
) -> Feedback:
    """Check an answer in this process. This modifies the answer's class.

    Args:
        exercise: The exercise to check against.
        answer: The learner's class.
        say: A callback for progress messages.
        search_s: The CPU time, in seconds, to spend looking for a counterexample once a unit test
            has failed.
        is_proxy: Whether the learner's code runs in another process. If so, time spent waiting for
            that process doesn't count toward detecting an infinite loop.
        only: Run only the tests and checks that have this description.

    Returns:
        The verdict. Its counterexample is in `packed_run`, ready to leave this process.
    """
    start_watchdog(cpu_time_only=is_proxy)
    evaluation = _Evaluation(exercise, answer, say, search_s, only)
    verdict = evaluation.verdict()
    grading = verdict.grading._replace(
        called=sorted(evaluation.called), failed_tests=evaluation.failed_tests
    )
    if is_proxy and other_parts(exercise):
        recorder = evaluation.recorder
        extra_effects = recorder.effects_beyond(reference_class(answer))
        grading = grading._replace(
            extra_effects=extra_effects,
            unlike_fields=recorder.fields_unlike(reference_class(answer)),
            has_raised=recorder.has_raised,
            called_in_failure=sorted(evaluation.called_in_failure()),
        )
    return replace(verdict, exercise=exercise.name, grading=grading)


def description_of(test: object) -> str:
    """The description of a test or a check, or "" if it is a plain function."""
    return getattr(test, "description", "")


def test_names(exercise: Exercise) -> list[str]:
    """The descriptions of an exercise's tests and checks."""
    return [*dict.fromkeys(filter(None, map(description_of, (*exercise.tests, *exercise.checks))))]


def test_named_in(exercise: Exercise, verdict: Feedback) -> str:
    """The description of the test that an answer failed, or "" if it failed in another way."""
    return next((name for name in test_names(exercise) if f"“{name}”" in verdict.sentence), "")


class _Evaluation:
    """Runs the checks while observing the answer, and then chooses the most helpful feedback."""

    def __init__(
        self, exercise: Exercise, answer: Answer, say: ProgressCallback, search_s: float, only: str
    ) -> None:
        self.exercise = exercise
        self.answer = answer
        self.say = say
        self.search_s = search_s
        self.only = only
        self.called = set[str]()
        self.counterexample: Trace | None = None
        self.failed_tests: list[str] = []
        # Inspect the class as the learner wrote it, before its methods are wrapped.
        self.watched = methods_by_code(answer) if other_parts(exercise) else {}
        self.name_clash = taken_name(exercise, answer)
        self.shared_state = SharedState(answer)
        self.growing_counters, self.frozen_counters = counters(exercise, answer)

        return_types = {name: exercise.return_type(name) for name in exercise.methods}
        self.describe_changed_type = explain_errors(answer, return_types)
        if self.frozen_counters:
            hold(exercise, answer, self.frozen_counters)
        self.recorder = Recorder(answer, exercise.methods, exercise.pure_methods)
        # If the class has already run, this cache has its unwrapped handlers.
        answer._handlers.clear()

    def verdict(self) -> Feedback:
        """Check the answer."""
        try:
            with noting_calls(self.watched, self.called) if self.watched else nullcontext():
                verdict = self._check_with_frozen_counters()
            has_finished = True
        except BaseException as error:  # noqa: BLE001 - every error becomes feedback
            doubt = None if self._is_answers_fault(error) else type(error).__name__
            verdict = failed(self._describe_exception(error), grading=Grading(ungraded=doubt))
            has_finished = False
        # State outside the declared fields makes the results of all checks unreliable.
        misplaced_state = self.shared_state.problem() or configured(self.exercise, self.answer)
        if misplaced_state:
            return failed(misplaced_state)
        if verdict.ok:
            problem = self._problem_that_checks_miss()
            return failed(problem) if problem else verdict
        return self._diagnose(verdict, has_finished=has_finished)

    def called_in_failure(self) -> set[str]:
        """The methods that the counterexample calls, or else all that the checks have called."""
        if (trace := self.counterexample) is None:
            return self.called
        called = set[str]()
        started = {event.node for event in trace.of("start")}  # a start may have raised an error
        nodes = [node for node in trace.nodes if node.id in started]
        with suppress(*RAISED_BY_ANSWERS), noting_calls(self.watched, called):
            if nodes and replay(trace, nodes).ok:
                return called
        return self.called

    def _check_with_frozen_counters(self) -> Feedback:
        """Run the checks, and run them again if a frozen counter turns out to affect behavior."""
        verdict = self._run_checks()
        if self.frozen_counters and self.recorder.depends_on(self.frozen_counters):
            self.frozen_counters.clear()  # `hold` shares this dict, so this unfreezes them
            self.recorder.forget()
            verdict = self._run_checks()
        return _with_counters(verdict, self.frozen_counters)

    def _run_checks(self) -> Feedback:
        """Run the unit tests, the generated tests and the searches, up to the first failure."""
        exercise, answer, say = self.exercise, self.answer, self.say
        self.counterexample = None
        tests = tuple(test for test in exercise.tests if self.only in ("", test.description))
        if (failure := _run_unit_tests(exercise._replace(tests=tests), answer)) is not None:
            return failure
        checks = (check for check in exercise.checks if self.only in ("", description_of(check)))
        exercise = exercise._replace(checks=tuple(checks))
        test_results = _run_generated_tests(exercise, answer, say)
        for result in test_results.values():
            if not result.ok:
                found = _find_counterexample(exercise, answer, test_results, say, self.search_s)
                return self._failure(result if found is None else found)
        covered = [pluralize(len(exercise.tests), "unit test")] if exercise.tests else []
        for check in exercise.checks:
            result = test_results[check] if check in test_results else check(answer, say)
            if not result.ok:
                return self._failure(result)
            covered.append(result.covered)
        return Feedback(exercise.name, True, "", tuple(covered))

    def _failure(self, result: CheckResult) -> Feedback:
        verdict = _failure_from(self.exercise, self.answer, result)
        self.counterexample = None if result.stall else result.trace  # a stall outlasts its trace
        growing = [name for name in self.growing_counters if name not in self.frozen_counters]
        return _with_growing_fields(verdict, growing) if result.has_given_up else verdict

    def _is_answers_fault(self, error: BaseException) -> bool:
        """Whether an error comes from the answer, and not from the code that checks it."""
        if isinstance(error, WRONG_TYPE_ERRORS) and self.describe_changed_type():
            return True
        return isinstance(error, RAISED_BY_ANSWERS)

    def _describe_exception(self, error: BaseException) -> str:
        if isinstance(error, HandlerTimeout):
            return describe_timeout(error)
        if isinstance(error, ClusterlabError):
            return str(error)
        if isinstance(error, SystemExit):
            return "Your code calls exit(). Use `return` to leave a handler."
        if isinstance(error, MemoryError):
            return "Your code ran out of memory. Look for something that grows without limit."
        return describe_error(error, self.recorder.last, self.describe_changed_type())

    def _problem_that_checks_miss(self) -> str:
        """Say why an answer fails although it has passed every check, or return ""."""
        return (
            self.recorder.disturbed
            or redeclared_fields(self.exercise, self.answer)
            or forgotten(self.exercise, self.answer, self.recorder)
        )

    def _diagnose(self, verdict: Feedback, *, has_finished: bool) -> Feedback:
        """Add a known mistake to a failing verdict, or report the failure's likely cause."""
        if has_finished and verdict.property is None:
            try:
                self.failed_tests = _run_all_tests(self.exercise, self.answer)
            except HandlerTimeout as error:  # every remaining test could hang as well
                return failed(describe_timeout(error))
        # After an exception, the few calls recorded up to that point could match any known mistake,
        # unless the mistake has to raise that exception too.
        if has_finished or self.recorder.has_raised:
            verdict = replace(verdict, mistake=self._known_mistake())
        # A stub's error can arrive through a search or from the grader's sandbox, as text only.
        if CALLS_THE_SOLUTION in verdict.sentence:
            return verdict
        if self.name_clash:
            return failed(self.name_clash, failure_kind="name clash")
        cause = misused_view_method(self.exercise, self.answer)
        if not cause and not verdict.mistake:
            cause = self.recorder.disturbed or redeclared_fields(
                self.exercise, self.answer, also_alike=True
            )
        return failed(cause) if cause else verdict

    def _known_mistake(self) -> str:
        """Return the feedback for the first known mistake that acts like the answer, or ""."""
        correct_answers, mistakes = answers(self.exercise.name)
        # If the recorded calls are all correct, the failure has another cause. The calls would then
        # match every known mistake that they happen not to expose.
        if any(map(self._acts_like, correct_answers)):
            return ""
        return next((one.feedback for one in mistakes if self._acts_like(one.answer)), "")

    def _acts_like(self, other: Answer) -> bool:
        """Whether a class has the answer's outcome in every recorded call, and in a restart."""
        return {*other._durable} == {*self.answer._durable} and self.recorder.same(other)


def _with_counters(verdict: Feedback, frozen: Collection[str]) -> Feedback:
    """Tell a learner whose answer has passed which of its fields were frozen."""
    held = (
        f"`{name}` was held constant in these checks, because it seems to affect nothing else"
        for name in sorted(frozen)
    )
    return replace(verdict, coverage=(*verdict.coverage, *held)) if verdict.ok else verdict


def _with_growing_fields(verdict: Feedback, growing: Sequence[str]) -> Feedback:
    """Tell the learner which of their fields may have kept a search from finishing."""
    if not growing:
        return verdict
    names = join_with_and([f"`{name}`" for name in growing])
    advice = (
        f"In your class, {names} can keep changing as the same event repeats, and each new value "
        "is another state to explore. If you count attempts in order to give up, ask what goes "
        "wrong when the limit is reached."
    )
    return replace(verdict, sentence=f"{verdict.sentence} {advice}")


# --- running the checks ---


def _run_unit_tests(exercise: Exercise, answer: Answer) -> Feedback | None:
    """Return the verdict on the first test that fails, or None if they all pass."""
    may_duplicate = any(faults.loses_messages for faults in _system_models(exercise))
    for number, test in enumerate(exercise.tests, 1):
        try:
            with record_impure_calls(frozenset()) as impure_calls:
                problem = test.problem(answer, settles=may_duplicate)
        except NodeError as error:
            raise NodeError(f"The test “{test.description}” failed: {error}") from error
        if impure_calls:
            cause, call = impure_calls.popitem()
            return failed(describe_impure_call(cause, call))
        if problem:
            which = f"Test {number} of {len(exercise.tests)} (“{test.description}”)"
            return failed(f"{which} failed: {problem}", failure_kind="unit test")
    return None


def _system_models(exercise: Exercise) -> list[Faults]:
    """Return the `Faults` of the exercise's models, or else of its other parts' models.

    Without any model, a built-in protocol assumes the default `Faults`.
    """
    for parts in ([exercise], other_parts(exercise)):
        models: list[object] = [
            check.model_for(part.base)
            for part in parts
            for check in part.checks
            if isinstance(check, ModelCheck | FuzzCheck)
        ]
        if models:  # a check reports it later if its function returns something other than a model
            return [model.faults for model in models if isinstance(model, Model)]
    return [Faults()] if exercise.base.__module__.startswith("clusterlab.") else []


def _run_generated_tests(
    exercise: Exercise, answer: Answer, say: ProgressCallback
) -> dict[ExerciseCheck, CheckResult]:
    results: dict[ExerciseCheck, CheckResult] = {}
    for check in exercise.checks:
        if isinstance(check, GeneratedTests):
            try:
                results[check] = check.within(_system_models(exercise))(answer, say)
            except NodeError:
                if all(result.ok for result in results.values()):
                    raise
                results[check] = CheckResult()  # the earlier failure probably caused this error
    for check in exercise.checks:
        # These take longer, so a mistake that the other tests find doesn't wait for them.
        if isinstance(check, SmallModelCheck) and all(result.ok for result in results.values()):
            results[check] = check(answer, say)
    return results


def _run_all_tests(exercise: Exercise, answer: Answer) -> list[str]:
    """Run every unit test, because two mistakes may behave the same up to the first failure.

    Return the descriptions of those that fail, except for generated ones.
    """

    def passes(test: Any) -> bool:
        with suppress(Exception):
            return not test.problem(answer, settles=False)
        return False

    failed_tests = [test.description for test in exercise.tests if not passes(test)]
    for check in exercise.checks:
        for test in check.tests() if isinstance(check, GeneratedTests) else ():
            passes(test)
    return failed_tests


class _OutOfTimeError(Exception):
    """Stops the search for a counterexample when time is up. The verdict is already known."""


def _find_counterexample(
    exercise: Exercise,
    answer: Answer,
    test_results: dict[ExerciseCheck, CheckResult],
    say: ProgressCallback,
    search_s: float,
) -> CheckResult | None:
    """After a generated test has failed, search briefly for a run that shows the harm."""
    deadline = time.process_time() + search_s

    def say_until_deadline(text: str) -> None:
        if time.process_time() >= deadline:
            raise _OutOfTimeError
        say(text)

    for check in exercise.checks:
        if time.process_time() >= deadline:
            break
        if isinstance(check, FuzzCheck) or not getattr(check, "has_runs", True):
            continue
        search = check
        if isinstance(check, ModelCheck):
            search = with_state_limit(check, STATES_AFTER_FAILURE_MAX)
        with suppress(Exception):  # out of time, or the test has already found this bug
            if (result := test_results.get(check)) is None:
                result = search(answer, say_until_deadline)
            if not result.ok and result.trace is not None and result.broken != HANDLERS_SUCCEED:
                return result
    return None


# --- messages ---


def _failure_from(exercise: Exercise, answer: Answer, result: CheckResult) -> Feedback:
    """Return the verdict on a failed check, in the words of the exercise's rule if it has one."""
    explanation, story = result.explanation, result.story
    sentence = explanation
    if rule := rules(exercise.name).get(result.broken or ""):
        sentence = f"Your code breaks the rule that {rule}. In the counterexample, {explanation}"
        if story:
            story = replace(story, end=f"This breaks the rule that {rule}: {ended(explanation)}")
    elif result.broken not in UNNAMED_PROPERTIES:
        sentence = f"{ended(explanation)} Violated property: {result.broken}."
    return failed(
        f"{ended(sentence)} {result.stall.gist}" if result.stall else sentence,
        grading=Grading(stall=result.stall.pattern if result.stall else ""),
        property=result.broken,
        explanation=explanation,
        counterexample_story=story,
        failure_kind="broken rule" if rule else None,
        packed_run=None if result.trace is None else _packed(result.trace, answer),
    )


def _packed(trace: Trace, answer: Answer) -> PackedRun:
    """Pack a counterexample while the answer can still run."""
    epoch_names = {node.id: node.epoch_name_in_views for node in trace.nodes}
    return PackedRun(list(trace.lines()), pack(trace.nodes, answer), epoch_names)


def describe_impure_call(cause: str, call: ImpureCall) -> str:
    """Return the message for an answer that uses the system clock or its own randomness."""
    instead = "`self.choose(options)`" if cause == "chance" else "`self.now_ms`"
    message = f"Your code uses {call.name}, so its runs can't be reproduced. Use {instead} instead."
    if call.location:
        message += f" The call is{call.location}."
    return message


def describe_timeout(error: HandlerTimeout) -> str:
    """Return the message for code that had to be stopped."""
    return (
        f"Your code doesn't terminate. It was stopped in {error}. A handler must return promptly; "
        "anything that happens later arrives as another message or timer."
    )


def describe_error(error: BaseException, last: str, changed: str = "") -> str:
    """Describe an exception that was raised outside a handler, for example in `status`.

    Args:
        error: The exception.
        last: The last call to one of the answer's methods, or "".
        changed: A sentence about a value of the wrong type that the answer produced, or "".
    """
    cause = f"{type(error).__name__} ({error}){error_location(error)}"
    if changed and isinstance(error, WRONG_TYPE_ERRORS):
        return f"{changed}. This caused {cause}."
    if error_location(error):
        return f"Your code raised {cause}."
    last_call = f" The last call was {last}." if last else ""
    return (
        f"A value that your class stores or sends caused {cause}.{last_call} "
        "Check that your fields and messages hold values of the correct types."
    )
