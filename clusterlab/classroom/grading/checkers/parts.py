"""Decides whether a part of a homework is to blame when a student's class fails its checks.

A part passes if it passes as it is, or with the teacher's version of the other parts. Otherwise,
its failure with the teacher's version counts, unless it shares something with another part:

- Code, such as a helper. The failure then counts only if the other part is shown to work.
- State that the teacher's version doesn't keep in the same way, such as a field that the student
  has added, or fills with other values. The failure then counts only if it happens without running
  the other part.

A failure that doesn't count gets a `doubt`, which names what is shared and leaves the grade blank.
"""

from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, replace
from functools import cached_property
from typing import NamedTuple

from clusterlab.classroom.grading.checkers.mentions import (
    mentions_in_class,
    mentions_in_source,
    reachable,
)
from clusterlab.core.display.words import join_with_and
from clusterlab.exercises.evaluation import test_named_in
from clusterlab.exercises.exercise import Answer, Exercise
from clusterlab.exercises.feedback import Feedback
from clusterlab.exercises.fields_and_names import FOR_PICTURES
from clusterlab.exercises.parts import (
    added_fields,
    check_alone,
    methods_of_other_parts,
    noting_teachers,
    other_parts,
)
from clusterlab.exercises.source.answer_code import Source
from clusterlab.exercises.source.stubs import is_empty


class Checked(NamedTuple):
    """A verdict. If the class has run, also its proxy and the methods of each student's class."""

    verdict: Feedback
    answer: Answer | None = None
    classes: Sequence[Sequence[str]] = ()


type Check = Callable[[Exercise, tuple[str, ...], str], Checked]
"""Checks the student's class with the teacher's version of some methods, on one test or on all."""


def verdict_on_part(exercise: Exercise, source: Source, only: str, check: Check) -> Feedback:
    """Return the verdict on one part, without the blame for the others."""
    verdict = _verdict_on_part(exercise, source, only, check)
    # These may include fields that only the teacher's code names.
    return replace(verdict, grading=verdict.grading._replace(unlike_fields=()))


def _verdict_on_part(exercise: Exercise, source: Source, only: str, check: Check) -> Feedback:
    whole, answer, classes = check(exercise, (), only)
    if whole.ok or not whole.grading.begun or not other_parts(exercise):
        return whole
    mentions, others = mentions_in_source(source), methods_of_other_parts(exercise)
    names = {*mentions}.union(*mentions.values())
    given, alone = tuple(name for name in others if name in names), whole
    if answer and given:
        given, alone = check_alone(
            exercise, classes, given, lambda methods: check(exercise, methods, only).verdict
        )
    if alone.ok or alone.grading.ungraded:
        return noting_teachers(exercise, alone, given)
    if alone.property is None and not test_named_in(exercise, alone):  # a fault of the whole class
        for part in other_parts(exercise):
            if {*part.methods} & {*mentions} and check(part, (), "")[0].sentence == alone.sentence:
                return _in_doubt(alone, f"It fails for the same reason as {part.name}")
    if answer is None:
        return whole
    failure = _Failure(exercise, answer, classes, mentions, check, whole, alone, given)
    if doubts := {part.name: why for part in other_parts(exercise) if (why := failure.doubt(part))}:
        written = (part.name for part in other_parts(exercise) if failure.is_written(part))
        reason = ". ".join(doubts.values())
        if given and any(map(failure.has_syntax_error, other_parts(exercise))):
            whole = replace(alone, grading=alone.grading._replace(given=given))  # it can't run
        return _in_doubt(whole, reason, is_about_missing_parts=doubts.keys().isdisjoint(written))
    own = noting_teachers(exercise, alone, others)
    return replace(own, grading=own.grading._replace(given=given))


@dataclass(frozen=True)
class _Failure:
    """A part that fails both in the `whole` class, and `alone` with the teacher's `given` code."""

    exercise: Exercise
    answer: Answer
    classes: Sequence[Sequence[str]]
    mentions: dict[str, set[str]]
    check: Check
    whole: Feedback
    alone: Feedback
    given: tuple[str, ...]

    def doubt(self, part: Exercise) -> str:
        """Why another part may be to blame, or ""."""
        if self.has_syntax_error(part):
            return f"It may rely on the answer to {part.name}, which has a syntax error"
        theirs = self._theirs(part)
        code = (self._ours & theirs & self.mentions.keys()) | self._common_handlers
        if code and self.is_written(part) and not self._works(part):
            return f"It shares {_listed(code)} with the answer to {part.name}, which may be wrong"
        if not self._replaced and {*part.methods}.isdisjoint(self._called_in_failure):
            return ""
        fields = self._own_fields()
        if not self.is_written(part):
            missing = f"the answer to {part.name}, which its class doesn't have"
            return f"For {_listed(fields)}, it may rely on {missing}" if fields else ""
        if fields & theirs:
            return f"It shares {_listed(fields & theirs)} with the answer to {part.name}"
        if effect := self._extra_effect(part, theirs):
            return f"It may rely on the answer to {part.name}, which {effect}, unlike the teacher's"
        if unlike := self._unlike_fields(part, theirs):
            how = f"keeps other values in {_listed(unlike)} than the teacher's"
            return f"It may rely on the answer to {part.name}, which {how}"
        test = test_named_in(self.exercise, self.alone)
        may_pass = test and test != test_named_in(self.exercise, self.whole)
        if may_pass and self.check(self.exercise, (), test).verdict.ok:
            return f"It passes one of the tests with the answer to {part.name}, not the teacher's"
        return ""

    def has_syntax_error(self, part: Exercise) -> bool:
        """Whether another part needs a function that Python can't parse."""
        return "SyntaxError" in self._theirs(part)

    def _theirs(self, part: Exercise) -> set[str]:
        """The names that another part mentions."""
        return reachable(self.mentions, [*part.methods, *self._replaced], self.exercise.methods)

    def is_written(self, part: Exercise) -> bool:
        """Whether the student's class has an answer to another part."""
        defined = (name for names in self.classes for name in names if name in part.methods)
        return not all(is_empty(getattr(self.answer, name)) for name in defined)

    @cached_property
    def _replaced(self) -> set[str]:
        """The overrides, such as `on_start`, that were replaced along with the other parts."""
        return {*self.given} - {*methods_of_other_parts(self.exercise)}

    @cached_property
    def _common_handlers(self) -> set[str]:
        """The handlers and overrides that run with any part, because several inherit them."""
        ours, others = {*self.exercise.methods}, {*methods_of_other_parts(self.exercise)}
        common = (names for names in map(set, self.classes) if names & others or not names & ours)
        return self._handlers(common)

    @cached_property
    def _ours(self) -> set[str]:
        """The names that this part mentions. `on_start` only gives fields their first values."""
        handlers = self._handlers(self.classes) - {"on_start"}
        return reachable(self.mentions, [*self.exercise.methods, *handlers], self.given)

    def _own_fields(self) -> set[str]:
        """The student's fields that this part mentions, even if their declaration is missing."""
        known = {*dir(self.answer), *self.answer.__dataclass_fields__, *self.mentions}
        undeclared = {name for name in self._ours - known if f"self.{name}" in self._ours}
        return undeclared | self._ours.intersection(added_fields(self.exercise, self.answer))

    def _handlers(self, classes: Iterable[Iterable[str]]) -> set[str]:
        """The methods that no part asks for, and that the teacher's code may call."""
        names = {name for names in classes for name in names}
        names -= {*self.exercise.methods, *self.exercise.hidden, *self.given, *FOR_PICTURES}
        return {n for n in names if n.startswith("on_") or hasattr(self.exercise.base, n)}

    @cached_property
    def _called_in_failure(self) -> Sequence[str]:
        """The methods that run in the failing test or the counterexample."""
        test = test_named_in(self.exercise, self.alone)
        verdict = self.check(self.exercise, self.given, test).verdict if test else self.alone
        return verdict.grading.called_in_failure

    def _works(self, part: Exercise) -> bool:
        """Whether another part passes the checks of both, with the teacher's version of ours."""
        ours = self.exercise
        both = part._replace(tests=(*part.tests, *ours.tests), checks=(*part.checks, *ours.checks))
        return self.check(both, ours.methods, "").verdict.ok

    def _unlike_fields(self, part: Exercise, names: set[str]) -> set[str]:
        """The given fields that both parts use, and that the other part fills in its own way."""
        shared = self._ours & names & {*part.base._durable, *part.base._volatile}
        if not shared or self.whole.sentence == self.alone.sentence:
            return set()
        # A test that fails would end the check, perhaps before a field has been filled.
        halves = part._replace(checks=()), part._replace(tests=())
        verdicts = (
            self.check(half, (), "").verdict for half in halves if half.tests or half.checks
        )
        return shared & {name for verdict in verdicts for name in verdict.grading.unlike_fields}

    def _extra_effect(self, part: Exercise, names: set[str]) -> str:
        """Something that the student's version of another part does, and the teacher's doesn't."""
        grading = self.check(part._replace(checks=()) if part.tests else part, (), "")[0].grading
        if grading.extra_effects or not grading.has_raised:
            return next(iter(grading.extra_effects), "")
        fields = names & {*part.base._durable, *part.base._volatile}  # the error hid the effects
        fields -= reachable(mentions_in_class(part.base), part.methods)
        return f"uses {_listed(fields)}" if fields else ""


def _in_doubt(verdict: Feedback, reason: str, *, is_about_missing_parts: bool = False) -> Feedback:
    doubt = (
        f"{reason}. The grader can't tell the parts apart, so this one has to be marked by hand."
    )
    grading = verdict.grading._replace(doubt=doubt, is_about_missing_parts=is_about_missing_parts)
    return replace(verdict, grading=grading)


def _listed(names: Iterable[str]) -> str:
    return join_with_and([f"`{name}`" for name in sorted(names)])
