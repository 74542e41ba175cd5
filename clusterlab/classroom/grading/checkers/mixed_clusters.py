"""Checks a cluster in which each node runs a different student's answer.

If an invariant is violated, the reference solution replaces one student's answer at a time. If
replacing a student's answer makes the violation go away, the report names that student.
"""

import re
from collections.abc import Callable, Mapping, Sequence
from contextlib import ExitStack
from typing import Any

from clusterlab.check.model.model import Model
from clusterlab.classroom.grading.checkers.reproducible import shrink_reproducibly
from clusterlab.classroom.grading.remote.exercise_proxy import AnswerSandbox
from clusterlab.core.errors import ClusterlabError, SandboxFailed, ScenarioError
from clusterlab.core.node import Node, durable, volatile
from clusterlab.core.signatures import signature_of
from clusterlab.core.values import copy_value
from clusterlab.exercises.check import unwritten
from clusterlab.exercises.exercise import Exercise
from clusterlab.exercises.feedback import Feedback, PackedRun, failed
from clusterlab.exercises.source.answer_code import Source
from clusterlab.fuzz.fuzzer import fuzz_model
from clusterlab.fuzz.report import FuzzReport
from clusterlab.fuzz.targets import TARGETS, FuzzTarget
from clusterlab.runner.timeouts import start_watchdog

SEEDS = range(6)


def fuzz_target_for(exercise: Exercise) -> FuzzTarget:
    """Return the fuzz target whose servers can be answers to this exercise.

    Raises:
        ScenarioError: The exercise's answers aren't complete servers.
    """
    for target in TARGETS.values():
        if target.base is exercise.base and target.sizes and hasattr(target.base, "group"):
            return target
    raise ScenarioError(
        f"Answers to {exercise.name} aren't complete servers, so they can't form a cluster."
    )


def check_mixed_cluster(exercise: Exercise, answers: Mapping[str, Source]) -> Feedback:
    """Fuzz a cluster with one node per student, starting at `n1`, and return the verdict.

    If a student's answer can't be run, that node runs the reference solution instead.
    """
    target = fuzz_target_for(exercise)
    with ExitStack() as stack:
        classes: list[type[Node]] = []
        nodes: list[str] = []
        for student, source in answers.items():
            try:
                sandbox = stack.enter_context(AnswerSandbox.for_exercise(exercise, source))
                proxy = sandbox.class_proxy(exercise.base)
                missing = unwritten(exercise, proxy)
            except SandboxFailed:
                raise
            except ClusterlabError as error:
                missing = str(error)
            classes.append(exercise.base if missing else proxy)
            owner = (
                f"the reference solution, because {student}'s answer can't be run"
                if missing
                else student
            )
            nodes.append(f"n{len(classes)}: {owner}")
        start_watchdog(cpu_time_only=True)

        def run_fuzzer(members: Sequence[type[Node]]) -> tuple[Model, FuzzReport]:
            (model, *_) = target.models(mixed_class(exercise.base, members), len(members))
            return model, fuzz_model(model, SEEDS, until_violation=True, progress=lambda _: None)

        model, report = run_fuzzer(classes)
        if report.run is None:
            never = ", ".join(report.unreached)
            message = f"No fuzz run reached a state in which {never}." if never else ""
            covered = [*nodes, f"{len(SEEDS)} fuzz runs with random faults"]
            return Feedback("", not message, message, tuple(covered))
        suspects = []
        for position, student in enumerate(answers):
            others = [
                exercise.base if position == other else item for other, item in enumerate(classes)
            ]
            if classes[position] is not exercise.base and run_fuzzer(others)[1].run is None:
                suspects.append(f"{student} (n{position + 1})")
        shrunk = shrink_reproducibly(model, report.run)
        message = shrunk.explanation[:1].upper() + shrunk.explanation[1:]
        return failed(
            f"{message}. {_describe_suspects(suspects)}",
            coverage=tuple(nodes),
            property=shrunk.property,
            explanation=shrunk.explanation,
            packed_run=PackedRun(list(shrunk.trace.lines())),
        )


def _describe_suspects(names: Sequence[str]) -> str:
    if not names:
        return "No single answer is responsible for the failure."
    return (
        f"Check the answer of {' or '.join(names)}: the cluster is correct when the reference "
        "solution replaces it."
    )


def mixed_class(base: type[Node], classes: Sequence[type[Node]]) -> type[Any]:
    """Build a class in which `n1` behaves like the first class, `n2` like the second, and so on."""
    names = {name for cls in classes if cls is not base for name in vars(cls)}
    body: dict[str, Any] = {
        name: _dispatcher(name, base, classes)
        for name in names
        if not name.startswith("_") and any(callable(getattr(cls, name, None)) for cls in classes)
    }
    fields: dict[str, Any] = {"kept": durable({}), "known": volatile({})}
    attributes = {"__module__": "__main__", "__annotations__": dict.fromkeys(fields, object)}
    return type(f"{base.__name__}Together", (base,), {**body, **fields, **attributes})


def _dispatcher(name: str, base: type[Node], classes: Sequence[type[Node]]) -> Callable[..., Any]:
    """Build a method that dispatches to the class of the student who owns the node."""

    def run(node: Any, *arguments: Any) -> Any:
        cls = classes[(int(re.sub(r"\D", "", node.id) or 1) - 1) % len(classes)]
        delegate = object.__new__(cls)
        extra_fields = set(cls._durable + cls._volatile) - set(base._durable + base._volatile)
        delegate.__dict__.update(node.__dict__)
        for field in extra_fields:
            memory = node.kept if field in cls._durable else node.known
            initial = cls.__dataclass_fields__[field].default_factory
            delegate.__dict__[field] = copy_value(memory[field]) if field in memory else initial()
        value = getattr(delegate, name)(*arguments)
        for field in base._durable + base._volatile:
            node.__dict__[field] = delegate.__dict__[field]
        for field in extra_fields:
            memory = node.kept if field in cls._durable else node.known
            memory[field] = delegate.__dict__[field]
        return value

    defining = next(cls for cls in classes if hasattr(cls, name))
    run.__name__ = run.__qualname__ = name
    vars(run)["__signature__"] = signature_of(getattr(defining, name))
    return run
