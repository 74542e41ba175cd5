"""Grades the three parts of a bug hunt: a scenario, an invariant and a fix.

The student's file is parsed here but runs only in the sandbox. The buggy protocol, the correct one,
the guarantee and the models are all regenerated, so editing them in the file has no effect on them.
"""

import ast
import re
import warnings
from collections.abc import Callable, Mapping
from contextlib import suppress
from dataclasses import replace
from typing import Any

from clusterlab.check.global_state import GlobalState
from clusterlab.check.model.model import ModelFactory
from clusterlab.check.properties import PredicateResult, is_satisfied
from clusterlab.check.search.report import Report
from clusterlab.classroom.grading.checkers.pool import Request
from clusterlab.classroom.grading.remote.exercise_proxy import AnswerSandbox
from clusterlab.classroom.grading.remote.nodes import MALFORMED
from clusterlab.core.errors import ClusterlabError, SandboxFailed
from clusterlab.core.node import Node
from clusterlab.exercises.feedback import Feedback, Grading, PackedRun, ended
from clusterlab.exercises.source.answer_code import (
    ANSWER_MAX,
    Attempt,
    Source,
    TooMuchCodeError,
    find_attempts,
)
from clusterlab.fuzz.scenario import node_names
from clusterlab.hunts.hunt import Hunt
from clusterlab.hunts.protocol import (
    BUGGY_STATES_MAX,
    GUARANTEE,
    NODES,
    PROGRESS_MODELS,
    HuntProtocol,
    cluster,
    search,
)

SCENARIO_LINES_MAX = 300
_VIOLATED = "Your class violates the guarantee."
_OUTSIDE_THE_FAULT_MODEL = re.compile(r"\s*(invoke|corrupt|restart\s+\S+\s+lose)\b", re.IGNORECASE)


class _WrongAnswerError(Exception):
    """A part of the answer is wrong."""

    def __init__(self, message: str, report: Report | None = None) -> None:
        super().__init__(message)
        self.details: dict[str, Any] = {}
        """The fields of the verdict that describe the counterexample."""
        if report is None or report.trace is None:
            return
        with suppress(ClusterlabError):  # a class that fails at startup can't be replayed
            story = report.story()
            self.details = {
                "property": report.property,
                "packed_run": PackedRun(list(report.trace.lines())),
                "counterexample_story": replace(story, end=message)
                if message == _VIOLATED
                else story,
            }


def request_for(hunt: Hunt, text: str, modules: Mapping[str, str] | None = None) -> Request:
    """The request that grades a student's file, which may import the student's `modules`."""
    checker = f"{__name__}:{check_hunt.__name__}"
    return {"checker": checker, "hunt": list(hunt), "text": text, "modules": modules}


def attempt_in(text: str, expression: str, modules: Mapping[str, str] | None) -> Attempt:
    """The statements of a student's file that an expression depends on."""
    cells = [("your file", text), ("the grader", f"check_exercise('hunt', {expression})")]
    return find_attempts(cells, modules=modules)["hunt"][0]


def check_hunt(request: Request, _report: Callable[[Any], None] = lambda _: None) -> Feedback:
    """Grade a file. Each part that is correct earns a third of the points."""
    checker = _HuntChecker(Hunt(*request["hunt"]), request["text"], request["modules"])
    parts = {"Scenario": checker.scenario, "Invariant": checker.invariant, "Fix": checker.fix}
    passed, lines, details = [], [], dict[str, Any]()
    shown: list[str] = []
    for name, check in parts.items():
        try:
            passed.append(f"{name}: {check()}")
            lines.append(f"{name} passed.")
        except SandboxFailed:
            raise
        except (_WrongAnswerError, ClusterlabError, TooMuchCodeError) as error:
            lines.append(f"{name} failed: {ended(str(error))}")
            if found := getattr(error, "details", None):
                details, shown = found, [f"The counterexample is for the {name.lower()}."]
    is_solved = len(passed) == len(parts)
    sentence = "" if is_solved else "\n".join([*lines, *shown])
    grading = Grading(share=len(passed) / len(parts))
    return Feedback("", is_solved, sentence, tuple(passed), grading=grading, **details)


class _HuntChecker:
    """Each public method checks one part, and returns what it checked or raises an error."""

    def __init__(self, hunt: Hunt, text: str, modules: Mapping[str, str] | None = None) -> None:
        self._text, self._modules = text, modules
        self._buggy, self._correct = (
            HuntProtocol(hunt.tree()),
            HuntProtocol(hunt.tree(is_correct=True)),
        )
        self._exposing_model = self._buggy.models[hunt.bug.model]

    def scenario(self) -> str:
        scenario = self._scenario_text()
        lines = scenario.splitlines()
        if len(lines) > SCENARIO_LINES_MAX:
            raise _WrongAnswerError(f"Use at most {SCENARIO_LINES_MAX} lines.")
        if sorted(node_names(scenario)) != list(NODES):
            raise _WrongAnswerError(f"The first line must be `nodes {' '.join(NODES)}`.")
        if line := next(filter(_OUTSIDE_THE_FAULT_MODEL.match, lines), None):
            raise _WrongAnswerError(
                f"`{line.strip()}` could break even a correct protocol. Use only the commands that "
                "are listed in the file."
            )
        played = self._buggy.play(scenario)
        if played.violation is None or played.violation.property != GUARANTEE:
            raise _WrongAnswerError("It doesn't make the original Server violate the guarantee.")
        return f"violates the guarantee after {len(played.steps)} steps"

    def invariant(self) -> str:
        with AnswerSandbox(self._source("(Server, invariant)[1]")) as sandbox:
            if sandbox.load_error or "function" not in sandbox.loaded:
                reason = sandbox.load_problem or "it isn't a function"
                raise _WrongAnswerError(f"`invariant` couldn't be loaded ({reason}).")
            holds = sandbox.function_proxy()
            states = 0
            for model in self._correct.models:
                report = search(self._correct.server, holds, model, "invariant")
                if report.verdict != "holds":
                    raise _WrongAnswerError(
                        "It is too strict: a correct server violates it.", report
                    )
                states += report.states
            self._require_catches_bug(lambda state: is_satisfied("invariant", holds(state)))
            if problem := sandbox.nondeterminism():
                raise _WrongAnswerError(problem)
        return f"catches the bug, and holds in {states:,} states of the correct protocol"

    def _require_catches_bug(self, holds: Callable[[GlobalState], bool]) -> None:
        """Search for a run that violates the guarantee without ever violating the invariant."""
        report = search(
            self._buggy.server,
            lambda state: self._buggy.guarantee(state) or not holds(state),
            self._exposing_model,
            prune=lambda state: not holds(state),
            states_max=BUGGY_STATES_MAX,
        )
        if report.property == GUARANTEE:
            raise _WrongAnswerError(
                "It is too weak: it accepts a run that violates the guarantee.", report
            )

    def fix(self) -> str:
        models = {f"model {n}": model for n, model in enumerate(self._correct.models, 1)}
        progress = {"without crashes": models["model 1"], **PROGRESS_MODELS}
        with AnswerSandbox(self._source("Fixed"), Node) as sandbox:
            try:
                fixed = sandbox.class_proxy(Node)
                cluster(fixed)
            except MALFORMED as error:
                raise _WrongAnswerError(
                    f"`Fixed` must be a subclass of Server ({error})."
                ) from error
            for model in list(models.values())[1:]:
                self._outcomes(fixed, model)
            for when, model in progress.items():
                reached = self._outcomes(fixed, model)
                if missing := self._outcomes(self._correct.server, model) - reached:
                    raise _WrongAnswerError(
                        f"It is safe but blocks progress. In some run of the correct protocol "
                        f"{when}, {min(missing)}. That never happens with your class."
                    )
            if problem := sandbox.impurity() or sandbox.nondeterminism():
                raise _WrongAnswerError(problem)
        return "keeps the guarantee in every model, and still makes progress"

    def _outcomes(self, server: type[Node], model: ModelFactory) -> set[str]:
        """Check the guarantee in a model, and return the progress made in all of its runs."""
        seen: set[str] = set()

        def holds(state: GlobalState) -> PredicateResult:
            for name, kind in self._correct.observed.items():
                if any(type(getattr(node, name, None)) is not kind for node in state.nodes):
                    return f"`{name}` must stay a field of type {kind.__name__}."
            seen.update(self._correct.outcomes(state))
            return self._correct.guarantee(state) or _VIOLATED

        report = search(server, holds, model)
        if report.verdict == "violated":
            raise _WrongAnswerError(report.explanation, report)
        if report.verdict != "holds":
            raise _WrongAnswerError(
                f"The search stopped after {report.states:,} states. Look for a field or a message "
                "that can grow without limit."
            )
        return seen

    def _statements(self) -> list[ast.stmt]:
        if len(self._text) > ANSWER_MAX:
            raise _WrongAnswerError(f"The file has more than {ANSWER_MAX:,} characters.")
        try:
            with warnings.catch_warnings(action="ignore"):
                return ast.parse(self._text, "your file").body
        except (SyntaxError, ValueError, RecursionError, MemoryError) as error:
            raise _WrongAnswerError(f"The file isn't valid Python: {error}.") from error

    def _scenario_text(self) -> str:
        for statement in reversed(self._statements()):
            match statement:
                case ast.Assign([ast.Name("SCENARIO")], value) | ast.AnnAssign(
                    ast.Name("SCENARIO"), _, value
                ):
                    if isinstance(value, ast.Constant) and isinstance(value.value, str):
                        return value.value.strip()
                    break
        raise _WrongAnswerError("Assign a plain string to SCENARIO.")

    def _source(self, expression: str) -> Source:
        """The statements of the file that an expression depends on."""
        self._statements()
        attempt = attempt_in(self._text, expression, self._modules)
        if attempt.error:
            raise _WrongAnswerError(attempt.error)
        return attempt.source
