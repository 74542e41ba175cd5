"""Decides which part of a homework is to blame when a student's class fails.

`exercises/parts.py` checks a failing part again with the teacher's version of the other parts. That
failure is the part's own, unless the part still depends on the student's version of another one:
on its helpers, or on its updates to a field. Then the failure of the whole class counts if the
other parts are shown to work. Otherwise, the parts can't be told apart.
"""

import ast
import warnings
from collections import defaultdict
from collections.abc import Callable, Iterable, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from types import CodeType
from typing import NamedTuple

from clusterlab.core.display.words import join_with_and
from clusterlab.exercises.called_methods import methods_by_code
from clusterlab.exercises.evaluation import test_named_in
from clusterlab.exercises.exercise import Answer, Exercise
from clusterlab.exercises.feedback import Feedback
from clusterlab.exercises.parts import (
    added_fields,
    borrowed_methods,
    check_alone,
    later_parts,
    methods_of_other_parts,
    noting_teachers,
    other_parts,
)
from clusterlab.exercises.source.answer_code import Source
from clusterlab.exercises.source.stubs import CALLS_THE_SOLUTION


class Checked(NamedTuple):
    """A verdict. If the class has run, also its proxy and the methods of each student's class."""

    verdict: Feedback
    answer: Answer | None = None
    classes: Sequence[Sequence[str]] = ()


type Check = Callable[[Exercise, tuple[str, ...], str], Checked]
"""Checks the student's class with the teacher's version of some methods, on one test or on all."""


def verdict_on_part(exercise: Exercise, source: Source, only: str, check: Check) -> Feedback:
    """Return the verdict on one part, without the blame for the others."""
    whole, answer, classes = check(exercise, (), only)
    if answer is None or whole.ok or not other_parts(exercise):
        return whole
    earlier, borrowed = _earlier_methods(exercise), borrowed_methods(exercise, answer)
    replaced = [name for name in methods_of_other_parts(exercise) if name in (*earlier, *borrowed)]
    given, alone = tuple(replaced), whole
    if given:
        given, alone = check_alone(
            exercise, classes, given, lambda names: check(exercise, names, only).verdict
        )
    if alone.ok or alone.grading.ungraded:
        return noting_teachers(exercise, alone, given)
    return _Failure(exercise, source, answer, check, whole, alone, given).verdict()


def _earlier_methods(exercise: Exercise) -> list[str]:
    later = later_parts(exercise)
    parts = (part for part in other_parts(exercise) if part.name not in later)
    return [name for part in parts for name in part.methods if name not in exercise.methods]


@dataclass(frozen=True)
class _Failure:
    """A part that fails both in the whole class, and alone with the teacher's `given` methods."""

    exercise: Exercise
    source: Source
    answer: Answer
    check: Check
    whole: Feedback
    alone: Feedback
    given: tuple[str, ...]

    def verdict(self) -> Feedback:
        """The failure that is this part's own, or else a verdict with a `doubt`."""
        exercise, borrowed = self.exercise, borrowed_methods(self.exercise, self.answer)
        others = methods_of_other_parts(exercise)
        own = noting_teachers(exercise, self.alone, others)
        own = replace(own, grading=own.grading._replace(given=self.given))
        written = [part for part in other_parts(exercise) if {*part.methods} & {*borrowed}]
        if self.alone.property is None and not test_named_in(exercise, self.alone):
            for part in written:
                if self.check(part, (), "").verdict.sentence == self.alone.sentence:
                    return _in_doubt(self.alone, f"It fails for the same reason as {part.name}")
        if not (need := self._need(written)) or self._fails_without(others):
            return own
        missing = [part.name for part in other_parts(exercise) if part not in written]
        suspects = [part.name for part in written if not self._is_cleared(part)]
        suspects += missing if self._shared_fields(others) else []
        if not suspects:
            return self.whole
        reason = f"{need} the answer to {join_with_and(suspects)}, which may be wrong or missing"
        unwritten = {*missing} & {*later_parts(exercise)}
        return _in_doubt(self.whole, reason, is_about_later_parts={*suspects} <= unwritten)

    def _need(self, written: Iterable[Exercise]) -> str:
        """Why another part may have caused the failure, as the start of a sentence."""
        fields = self._shared_fields(methods_of_other_parts(self.exercise))
        if shared := sorted({*fields, *self._borrowed_helpers()}):
            names = join_with_and([f"`{name}`" for name in shared])
            return f"For {names}, it may rely on"
        test = test_named_in(self.exercise, self.alone) if self.given else ""
        may_pass = test and test != test_named_in(self.exercise, self.whole)
        if may_pass and self.check(self.exercise, (), test).verdict.ok:
            return "It passes one of the tests only with"
        for part in written:
            if {*part.methods} & {*self.alone.grading.called} and (effects := self._effects(part)):
                return f"Unlike the teacher's, another part {effects}, so this one may rely on"
        return ""

    def _effects(self, part: Exercise) -> str:
        """What the student's version of another part does, and the teacher's version doesn't."""
        verdict = self.check(part._replace(checks=()) if part.tests else part, (), "").verdict
        effects = [*verdict.grading.extra_effects]
        if not effects and verdict.grading.has_raised:
            used = _Code(self.source).attributes(part.methods, self.exercise.methods)
            unused = {*part.base._durable, *part.base._volatile} - _names_used_by(part)
            effects = [f"uses `{name}`" for name in sorted(used & unused)]
        return join_with_and(effects) if effects else ""

    def _shared_fields(self, others: Iterable[str]) -> list[str]:
        """The student's own fields that this part uses, and that another part does or might."""
        code, base = _Code(self.source), self.exercise.base
        added = added_fields(self.exercise, self.answer)
        known = {*dir(base), *base.__dataclass_fields__, *code.methods}
        fields = code.attributes(self.exercise.methods, self.given) & (
            {*added} | (code.attributes_of_self - known)
        )
        if {*others} <= {*borrowed_methods(self.exercise, self.answer)}:
            theirs = code.attributes(self.given, self.exercise.methods)
            fields &= theirs | code.declared_beside(self.given, self.exercise.methods)
        return sorted(fields)

    def _borrowed_helpers(self) -> set[str]:
        """The student's definitions that this part uses, and that belong to an earlier part.

        A definition belongs to the first part that uses it, or whose class contains it.
        """
        code, methods = _Code(self.source), self.exercise.methods
        earlier = _earlier_methods(self.exercise)
        theirs = code.declared_beside(earlier, methods)
        theirs |= code.attributes([*earlier, *theirs], methods)
        return code.attributes(methods, self.given) & theirs & code.definitions.keys()

    def _fails_without(self, others: Iterable[str]) -> bool:
        """Whether this is the first part, and its test fails before it reaches a later one."""
        is_first = len(later_parts(self.exercise)) == len(other_parts(self.exercise))
        if not is_first or not (test := test_named_in(self.exercise, self.alone)):
            return False
        stubbed = self.exercise._replace(hidden=(*self.exercise.hidden, *others))
        verdict = self.check(stubbed, self.given, test).verdict
        return not verdict.ok and CALLS_THE_SOLUTION not in verdict.sentence

    def _is_cleared(self, part: Exercise) -> bool:
        """Whether another part passes, with the student's or the teacher's version of this one.

        The checks of an earlier part may miss a mistake that only this part's checks find, so it
        must also pass those, with the teacher's version of this part.
        """
        exercise = self.exercise
        if not any(self.check(part, given, "").verdict.ok for given in ((), exercise.methods)):
            return False
        swapped = part._replace(tests=exercise.tests, checks=exercise.checks)
        is_later = part.name in later_parts(exercise)
        return is_later or self.check(swapped, exercise.methods, "").verdict.ok


def _in_doubt(verdict: Feedback, reason: str, *, is_about_later_parts: bool = False) -> Feedback:
    doubt = (
        f"{reason}. The grader can't tell the parts apart, so this one has to be marked by hand."
    )
    grading = verdict.grading._replace(doubt=doubt, is_about_later_parts=is_about_later_parts)
    return replace(verdict, grading=grading)


def _names_used_by(part: Exercise) -> set[str]:
    """The names in the teacher's version of a part, and in the methods that it calls."""
    codes = {name: code for code, name in methods_by_code(part.base).items()}
    found, waiting = set[str](), [codes[name] for name in part.methods if name in codes]
    while waiting:
        code = waiting.pop()
        waiting += [codes[name] for name in {*code.co_names} - found if name in codes]
        waiting += [nested for nested in code.co_consts if isinstance(nested, CodeType)]
        found.update(code.co_names)
    return found


class _Code:
    """The names that a student's code mentions, which include all fields and helpers it uses."""

    def __init__(self, source: Source) -> None:
        statements: list[ast.stmt] = []
        for _, text in source.sources:
            with warnings.catch_warnings(action="ignore"), suppress(SyntaxError, RecursionError):
                statements += ast.parse(text).body
        nodes = [node for statement in statements for node in ast.walk(statement)]
        self._classes = [node for node in nodes if isinstance(node, ast.ClassDef)]
        members = (node for cls in self._classes for node in cls.body)
        methods = [node for node in members if isinstance(node, ast.FunctionDef)]
        self.methods = {method.name for method in methods}
        self.definitions: dict[str, set[str]] = defaultdict(set)
        """For each method, and each top-level function, class or variable, the names in it."""
        for definition in (*statements, *methods):
            is_class = isinstance(definition, ast.ClassDef)  # its methods count one by one
            for name in _defined_by(definition):
                self.definitions[name].update(() if is_class else _mentioned_in(definition))
        self.attributes_of_self = set[str]()
        for node in nodes:
            match node:
                case ast.Attribute(ast.Name("self"), name):
                    self.attributes_of_self.add(name)

    def attributes(self, methods: Iterable[str], without: Iterable[str]) -> set[str]:
        """The names in some methods and in the definitions that they use, except for `without`."""
        found, waiting, skipped = set[str](), [*methods], {*without}
        while waiting:
            new = self.definitions.get(waiting.pop(), set()) - found - skipped
            found |= new
            waiting += new
        return found

    def declared_beside(self, methods: Iterable[str], without: Iterable[str]) -> set[str]:
        """The names in the classes that define one of `methods`, and none of `without`."""
        found = set[str]()
        for cls in self._classes:
            defined = {node.name for node in cls.body if isinstance(node, ast.FunctionDef)}
            if defined & {*methods} and not defined & {*without}:
                found.update(defined, _mentioned_in(cls))
        return found


def _defined_by(statement: ast.stmt) -> list[str]:
    if isinstance(statement, ast.FunctionDef | ast.ClassDef):
        return [statement.name]
    names = (node for node in ast.walk(statement) if isinstance(node, ast.Name))
    return [name.id for name in names if isinstance(name.ctx, ast.Store)]


def _mentioned_in(tree: ast.AST) -> set[str]:
    return {name for node in ast.walk(tree) for name in _names_in(node)}


def _names_in(node: ast.AST) -> tuple[str, ...]:
    match node:
        case ast.Attribute(attr=name) | ast.Name(name) | ast.Constant(str(name)):
            return (name,)
    return ()
