"""Grades the three parts of a bug hunt: a scenario, an invariant and a fix.

The student's file is parsed here but runs only in the sandbox. The buggy protocol, the correct one,
the guarantee and the models are all regenerated, so editing them in the file has no effect on them.
"""

import ast
import re
import warnings
from collections.abc import Callable
from contextlib import suppress
from typing import Any

from clusterlab.check.global_state import GlobalState
from clusterlab.check.properties import PredicateResult, is_satisfied
from clusterlab.check.search.report import Report
from clusterlab.classroom.grading.checkers.exercise import ENGINES
from clusterlab.classroom.grading.checkers.pool import Request, Verdict
from clusterlab.classroom.grading.conversation import Learner
from clusterlab.classroom.grading.remote.exercise_proxy import function, stand_in
from clusterlab.core.errors import ClusterlabError, SandboxFailed
from clusterlab.core.node import Node
from clusterlab.exercises.answer_code import ANSWER_MAX, Source, TooMuchCodeError, find_attempts
from clusterlab.fuzz.scenario import node_names
from clusterlab.hunts.hunt import Hunt
from clusterlab.hunts.protocol import (
    BUGGY_STATES_MAX,
    GUARANTEE,
    NODES,
    PROGRESS_MODELS,
    Protocol,
    cluster,
    search,
)

SCENARIO_LINES_MAX = 300
_OUTSIDE_THE_FAULT_MODEL = re.compile(r"\s*(invoke|corrupt|restart\s+\S+\s+lose)\b", re.IGNORECASE)
_MALFORMED = (ArithmeticError, AttributeError, LookupError, TypeError, ValueError)
"""The errors that an unusual description of a student's class can cause."""


class _WrongError(Exception):
    """A part of the answer is wrong."""

    def __init__(self, message: str, report: Report | None = None) -> None:
        super().__init__(message)
        self.details: dict[str, Any] = {}
        if report is None or report.trace is None:
            return
        with suppress(ClusterlabError):  # a class that fails at startup can't be replayed
            story = report.story()
            self.details = {
                "property": report.property,
                "trace": list(report.trace.lines()),
                "story": [list(story.sentences), story.end],
            }


def request_for(hunt: Hunt, text: str) -> Request:
    """The request that grades a student's file."""
    return {"judge": f"{__name__}:{verdict_on_hunt.__name__}", "hunt": list(hunt), "text": text}


def verdict_on_hunt(request: Request) -> Verdict:
    """Grade a file. Each part that is correct earns a third of the points."""
    grader = _Grader(Hunt(*request["hunt"]), request["text"])
    parts = {"Scenario": grader.scenario, "Invariant": grader.invariant, "Fix": grader.fix}
    passed, failures, details = [], [], dict[str, Any]()
    for name, check in parts.items():
        try:
            passed.append(f"{name}: {check()}")
        except SandboxFailed:
            raise
        except (_WrongError, ClusterlabError, TooMuchCodeError) as error:
            failures.append(f"{name}: {error}")
            details = getattr(error, "details", None) or details
    return {
        "passed": not failures,
        "sentence": " ".join(dict.fromkeys(failures)),
        "covered": passed,
        "share": len(passed) / len(parts),
        **details,
    }


class _Grader:
    """Each public method checks one part. It returns what was checked or raises `_WrongError`."""

    def __init__(self, hunt: Hunt, text: str) -> None:
        self._text = text
        self._buggy, self._correct = Protocol(hunt.tree()), Protocol(hunt.tree(is_correct=True))
        self._exposing_model = self._buggy.models[hunt.bug.model]

    def scenario(self) -> str:
        scenario = self._scenario_text()
        lines = scenario.splitlines()
        if len(lines) > SCENARIO_LINES_MAX:
            raise _WrongError(f"Use at most {SCENARIO_LINES_MAX} lines.")
        if sorted(node_names(scenario)) != list(NODES):
            raise _WrongError(f"The first line must be `nodes {' '.join(NODES)}`.")
        if line := next(filter(_OUTSIDE_THE_FAULT_MODEL.match, lines), None):
            raise _WrongError(
                f"`{line.strip()}` could break even a correct protocol. Use only the commands that "
                "are listed in the file."
            )
        played = self._buggy.play(scenario)
        if played.violation is None or played.violation.property != GUARANTEE:
            raise _WrongError("It doesn't make the original Server violate the guarantee.")
        return f"violates the guarantee after {len(played.steps)} steps"

    def invariant(self) -> str:
        with Learner(self._source("(Server, invariant)[1]"), None, ()) as process:
            if "function" not in process.described:
                reason = process.described.get("text", "it isn't a function")
                raise _WrongError(f"`invariant` couldn't be loaded ({reason}).")
            holds = function(process)
            states = 0
            for model in self._correct.models:
                report = search(self._correct.server, holds, model, "invariant")
                if report.verdict != "holds":
                    raise _WrongError("It is too strict: a correct server violates it.", report)
                states += report.states
            self._require_catches_bug(lambda world: is_satisfied("invariant", holds(world)))
            if problem := process.again():
                raise _WrongError(problem)
        return f"catches the bug, and holds in {states:,} states of the correct protocol"

    def _require_catches_bug(self, holds: Callable[[GlobalState], bool]) -> None:
        """Search for a run that violates the guarantee without ever violating the invariant."""
        report = search(
            self._buggy.server,
            lambda world: self._buggy.guarantee(world) or not holds(world),
            self._exposing_model,
            prune=lambda world: not holds(world),
            states_max=BUGGY_STATES_MAX,
        )
        if report.property == GUARANTEE:
            raise _WrongError(
                "It is too weak: it accepts a run that violates the guarantee.", report
            )

    def fix(self) -> str:
        models = {f"model {n}": model for n, model in enumerate(self._correct.models, 1)}
        progress = {"without crashes": models["model 1"], **PROGRESS_MODELS}
        with Learner(self._source("Fixed"), Node, ()) as process:
            try:
                fixed = stand_in(Node, process, ENGINES)
                cluster(fixed)
            except _MALFORMED as error:
                raise _WrongError(f"`Fixed` must be a subclass of Server ({error}).") from error
            for model in list(models.values())[1:]:
                self._outcomes(fixed, model)
            for when, model in progress.items():
                reached = self._outcomes(fixed, model)
                if missing := self._outcomes(self._correct.server, model) - reached:
                    raise _WrongError(
                        f"It is safe but blocks progress. In some run of the correct protocol "
                        f"{when}, {min(missing)}. That never happens with your class."
                    )
            if problem := process.outside() or process.again():
                raise _WrongError(problem)
        return "keeps the guarantee in every model, and still makes progress"

    def _outcomes(self, server: type[Node], model: dict[str, Any]) -> set[str]:
        """Check the guarantee in a model, and return the progress made in all of its runs."""
        seen: set[str] = set()

        def holds(world: GlobalState) -> PredicateResult:
            for name, kind in self._correct.observed.items():
                if any(type(getattr(node, name, None)) is not kind for node in world.nodes):
                    return f"`{name}` must stay a field of type {kind.__name__}."
            seen.update(self._correct.outcomes(world))
            return self._correct.guarantee(world) or "Your class violates the guarantee."

        report = search(server, holds, model)
        if report.verdict == "violated":
            raise _WrongError(report.explanation, report)
        if report.verdict != "holds":
            raise _WrongError(
                f"The search stopped after {report.states:,} states. Look for a field or a message "
                "that can grow without limit."
            )
        return seen

    def _statements(self) -> list[ast.stmt]:
        if len(self._text) > ANSWER_MAX:
            raise _WrongError(f"The file has more than {ANSWER_MAX:,} characters.")
        try:
            with warnings.catch_warnings(action="ignore"):
                return ast.parse(self._text, "your file").body
        except (SyntaxError, ValueError, RecursionError, MemoryError) as error:
            raise _WrongError(f"The file isn't valid Python: {error}.") from error

    def _scenario_text(self) -> str:
        for statement in reversed(self._statements()):
            match statement:
                case ast.Assign([ast.Name("SCENARIO")], value) | ast.AnnAssign(
                    ast.Name("SCENARIO"), _, value
                ):
                    if isinstance(value, ast.Constant) and isinstance(value.value, str):
                        return value.value.strip()
                    break
        raise _WrongError("Assign a plain string to SCENARIO.")

    def _source(self, expression: str) -> Source:
        """The statements of the file that an expression depends on."""
        self._statements()
        cells = [("your file", self._text), ("the grader", f"check_exercise('hunt', {expression})")]
        attempt = find_attempts(cells)["hunt"][0]
        if attempt.error:
            raise _WrongError(attempt.error)
        return attempt.source
