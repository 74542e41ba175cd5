"""What the grader needs to know about one kind of task, such as an exercise or a project."""

import hmac
from abc import ABC, abstractmethod
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, ClassVar, NamedTuple

from clusterlab.classroom.grading.checkers.pool import Request
from clusterlab.classroom.grading.grades import StudentWork
from clusterlab.exercises.feedback import Feedback


class Candidate(NamedTuple):
    """One answer that a student submitted for a task."""

    request: Request
    """The input of the process that checks the answer, as JSON data.

    `request["checker"]` can name the function that the process calls, as "module:function" (see
    `checkers.worker`). The default checks an exercise.
    """
    error: str = ""
    """Why the answer can't be checked. If this is set, the answer fails without a check."""
    unavailable: tuple[str, ...] = ()
    """The imports and functions that the answer needs but that the sandbox doesn't provide."""
    file: str = ""
    """The submitted file that has the answer."""
    public_request: Request | None = None
    """If `request` runs hidden tests, a request that leaves them out, for the student's report."""
    condition: Request | None = None
    """For an answer to another task, its check there. It counts here only if both checks pass."""
    broken_cells: tuple[tuple[str, str], ...] = ()
    """The name and original text of each cell that `request` has a repaired version of."""


def describe_lacking(names: Iterable[str]) -> str:
    """Return a sentence about the imports or functions that the sandbox doesn't provide."""
    return f"The grader doesn't have {', '.join(f'`{name}`' for name in names)}."


@dataclass(frozen=True)
class Task(ABC):
    """One part of an assignment. Each kind of task is a subclass, listed in `assignment.KINDS`."""

    name: str
    points: float
    secret: str = field(default="", repr=False)
    """The assignment's secret. Use it only through `secret_number`."""
    options: Mapping[str, Any] = field(default_factory=dict)
    """The task's other keys in the assignment file."""

    OPTIONS: ClassVar[tuple[str, ...]] = ()
    """The keys that this kind allows, besides `kind`, `name` and `points`."""
    HAS_PARTS: ClassVar[bool] = False
    """Whether the candidates are parts of one answer. If so, all are checked and then combined."""

    @abstractmethod
    def validate(self) -> None:
        """Raise ScenarioError if the name or an option is wrong."""

    @abstractmethod
    def candidates(self, work: StudentWork) -> list[Candidate]:
        """A student's answers, latest first. They are checked in order until one passes."""

    def needs(self, path: str) -> bool:  # noqa: ARG002 - for subclasses
        """Whether this task needs the text of a submitted file in `StudentWork.files`."""
        return False

    def has_answer(self, work: StudentWork) -> bool:
        """Whether the submission has something to check. This runs none of the student's code."""
        return any(not candidate.error for candidate in self.candidates(work))

    def problems(self, work: StudentWork) -> list[str]:  # noqa: ARG002 - for subclasses
        """What is wrong with the files for this task. Students may see this before the deadline."""
        return []

    def files(self, work: StudentWork) -> list[str]:
        """The submitted files that are each a version of the answer."""
        return [*dict.fromkeys(filter(None, (answer.file for answer in self.candidates(work))))]

    def doubt(self, work: StudentWork) -> str:
        """Why it may be wrong to give no points, or "". This runs none of the student's code."""
        if not work.unread or self.has_answer(work):
            return ""
        more = f" and {len(work.unread) - 1} more" if work.unread[1:] else ""
        return f"The answer may be in a file that couldn't be read: {work.unread[0]}{more}."

    def overlooked(self, work: StudentWork) -> list[str]:  # noqa: ARG002 - for subclasses
        """Why a right answer may have been missed. This is reported if no answer passes."""
        return []

    def combine(self, verdicts: Sequence[Feedback]) -> Feedback:
        """Combine the verdicts on the parts of an answer. A task with `HAS_PARTS` defines this."""
        raise NotImplementedError

    def combine_for_student(self, verdicts: Sequence[Feedback]) -> Feedback | None:  # noqa: ARG002 - for subclasses
        """If the result of `combine` reveals a secret, return the verdict for the student."""
        return None

    def earned(self, verdict: Feedback) -> float:
        """The points for a verdict. A verdict with a `share` from 0 to 1 gets partial credit."""
        share = float(verdict.ok if verdict.grading.share is None else verdict.grading.share)
        return self.points if share == 1 else round(self.points * share, 2)

    def test_points(self) -> Mapping[str, float]:
        """The points that an answer that fails still earns for each of some tests, run alone."""
        return {}

    def code(self, candidate: Candidate) -> str:  # noqa: ARG002 - for subclasses
        """The student's code in a candidate, for people to read."""
        return ""

    def describe(self, verdict: Feedback) -> str:
        """Say how an answer fails, in words that fit every answer with the same mistake."""
        return f"Earns {self.earned(verdict):g} of {self.points:g} points"

    def secret_number(self, *purpose: str) -> int:
        """A number below 2**31 that depends on the secret but does not reveal it."""
        message = repr((self.name, *purpose)).encode()
        return int.from_bytes(hmac.digest(self.secret.encode(), message, "sha256")[:4]) >> 1
