"""Finds the changes to an answer after which the exercise's own checks report damage."""

import ast
import json
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import replace
from inspect import isfunction
from random import Random
from typing import Any

from clusterlab.check.model.model import Model
from clusterlab.classroom.grading.checkers.reproducible import ReproducibleFuzzCheck
from clusterlab.classroom.grading.quizzes.findings import (
    Damage,
    Finding,
    steps_of,
    unless_it_raises,
)
from clusterlab.classroom.grading.quizzes.program import Program, edits_in, span
from clusterlab.classroom.grading.remote.exercise_proxy import AnswerSandbox
from clusterlab.core.errors import ScenarioError
from clusterlab.core.trace import Trace
from clusterlab.exercises.blame import Blame, blames_in
from clusterlab.exercises.catalog import damage, lab_of, labs
from clusterlab.exercises.check import unwritten
from clusterlab.exercises.evaluation import UNNAMED_PROPERTIES
from clusterlab.exercises.exercise import Answer, Exercise, ExerciseCheck
from clusterlab.exercises.feedback import ended
from clusterlab.exercises.searches import FuzzCheck, ModelCheck, with_state_limit
from clusterlab.exercises.source.answer_code import Source, find_attempts
from clusterlab.exercises.source.markers import for_students
from clusterlab.notebook.playing.rehearsal import ALARM

CHANGES_MAX, STATES_MAX = 20, 60_000
"""The search is limited by counts, so that a sheet is the same on every machine."""


def findings_in_answer(
    exercise: Exercise, source: Source, random: Random, *, report: str | None, is_practice: bool
) -> Iterator[Finding]:
    """Yield an answer's harmful changes, or its own failure if it has a grading `report` of one."""
    program, starter = Program(source.sources), starter_lines(exercise.name)
    shown = [*{b.name: b for b in program.blocks if b.name in exercise.methods}.values()]
    while (more := program.used_by(shown)) != shown:
        shown = more
    own = {
        (block, number)
        for block in shown
        for number, text in program.listing(block).items()
        if text.strip() not in starter
    }
    if report is not None:  # a harmless change could expose the student's bug, and get the blame
        if own:
            harm = _find_damage(exercise, source) or Damage("")
            if not harm.blame:
                ending = harm.ending.partition("\n")[0]
                words = f"{ending and ended(ending)} The grading report says: {report}"
                harm = harm._replace(ending=" ".join(words.split()))
            yield Finding(exercise.name, program, shown, harm)
        return
    edits = [
        (block, change)
        for block, change in edits_in(shown, is_practice=is_practice)
        if any((block, number) in own for number in span(change.trigger))
        and not _is_given_call(ast.unparse(change.trigger).removeprefix("not "), starter)
    ]
    edits.sort(key=lambda edit: edit[1].rank + 1.5 * random.random())
    for edit in edits[:CHANGES_MAX]:
        changed = source._replace(sources=tuple(program.changed(*edit)))
        if found := _find_damage(exercise, changed):
            yield Finding(exercise.name, program, shown, found, edit)


def _is_given_call(code: str, starter: set[str]) -> bool:
    return code.endswith(")") and any(code in line for line in starter)


def starter_lines(name: str) -> set[str]:
    """Return the lines that every student is given for an exercise, without their indentation."""
    number, cells = lab_of(name), []
    for course, _ in labs(number):
        folder = course.solutions or course.location / "solutions"
        pattern = f"{number}_*/{number}_*.ipynb"
        for path in [*folder.glob(pattern)] or folder.with_name("labs").glob(pattern):
            with suppress(OSError, ValueError, KeyError, ScenarioError):
                found = json.loads(path.read_bytes())["cells"]
                texts = ["".join(cell["source"]) for cell in found if cell["cell_type"] == "code"]
                cells += [(f"cell {n}", for_students(t, name)) for n, t in enumerate(texts)]
    attempts = find_attempts(cells).get(name, ())
    program = Program(pair for attempt in attempts for pair in attempt.source.sources)
    return {text.strip() for block in program.blocks for text in program.listing(block).values()}


def goals_of(name: str) -> set[str]:
    """Return the properties whose violation the lab counts as damage."""
    return {key.partition(", ")[0] for key in damage(name)}


def _find_damage(exercise: Exercise, source: Source) -> Damage | None:
    """Return a run in which several nodes violate a property."""
    with unless_it_raises(), AnswerSandbox.for_exercise(exercise, source) as sandbox:
        answer = sandbox.class_proxy(exercise.base)
        if unwritten(exercise, answer):
            return None
        for check in _searches(exercise):
            result = check(answer, lambda _: None)
            if result.stall:
                continue  # its story leaves out most steps, so a quiz can't ask about them
            story, name, steps = result.story, result.broken, steps_of(result.story)
            for key, harm in damage(exercise.name).items():
                kind, _, words = key.partition(", ")  # the protocol's own assertions count too
                if kind == ALARM and story and words in result.explanation:
                    ending = f"{steps.pop().partition('. ')[0]}, so the code can {harm}"
                    return Damage(ending, key, steps, _first_blame(exercise, answer, result.trace))
            nodes = {step.node for step in story.sentences} if story else set()
            if len(nodes) > 1 and name and name not in UNNAMED_PROPERTIES:
                blame = _first_blame(exercise, answer, result.trace)
                return Damage(result.explanation, name, steps, blame)
    return None


def _first_blame(exercise: Exercise, answer: type, trace: Trace | None) -> Blame | None:
    """Later wrong steps may only follow from the first, so they don't show which rule changed."""
    if trace is None:
        return None
    own = [node.id for node in trace.nodes if isinstance(node, answer)]
    blames = blames_in(exercise.name, trace, own)
    return first if blames and (first := blames[min(blames)]).rule else None


def _searches(exercise: Exercise) -> Iterator[ExerciseCheck]:
    """Yield the checks that run a cluster. Each goes past early symptoms, to the lab's damage."""
    goals = goals_of(exercise.name)
    for check in exercise.checks:
        if isinstance(check, FuzzCheck):
            yield ReproducibleFuzzCheck(check.description, check.model_for, check.seeds)
        elif hasattr(check, "model_for"):

            def model_for(answer: Answer, check: Any = check) -> Model:
                model: Model = check.model_for(answer)
                wanted = tuple(each for each in model.properties if each.name in goals)
                return replace(model, properties=wanted or model.properties)

            yield with_state_limit(ModelCheck("", model_for), STATES_MAX)
        elif isfunction(check):
            yield check
