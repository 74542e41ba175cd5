"""What a student submitted, and the grade that it earned."""

import math
from collections.abc import Mapping, Sequence
from datetime import datetime
from typing import NamedTuple

from clusterlab.classroom.grading.submissions.cells import Cell
from clusterlab.classroom.grading.submissions.layouts import Student
from clusterlab.exercises.feedback import Feedback
from clusterlab.exercises.source.answer_code import Attempt

LATE_PENALTY = "late penalty"
"""The name under which the penalty is listed with the tasks."""
PASSED, ON_TIME = "Passed", "On time"
ONLY_HIDDEN = "Fails only a hidden test"


class StudentWork(NamedTuple):
    """What one student submitted."""

    learner: str
    """The student's name, followed by the ID if another student has the same name."""
    late: bool
    answers: dict[str, list[Attempt]]
    """The answers to each exercise, latest first."""
    problems: tuple[str, ...] = ()
    """Anything other than a wrong answer that may have cost the student points."""
    progress: str = ""
    """The contents of the student's progress files."""
    id: str = ""
    skipped: tuple[str, ...] = ()
    """The files that weren't graded, each with the reason."""
    roster_row: int | None = None
    is_ambiguous: bool = False
    """Whether the files may be from several students. If so, the files aren't graded."""
    files: Mapping[str, str] = {}
    """The text of the files that a task needs, keyed by their paths in the submission."""
    submitted: datetime | None = None
    """The time of the latest upload, if the download or the roster has it."""
    class_list: Sequence[Student] = ()
    """Everyone who submitted work for this assignment, including this student."""
    other_ids: tuple[str, ...] = ()
    platform: str = ""
    group: str = ""
    """The name of the group that shares this submission, if it has one."""
    authors: Sequence[Student] = ()
    """Everyone who shares this submission, if the platform or a list of groups says so."""
    moodle_upload: Student | None = None
    """The name and the number that Moodle gave this submission. They may be those of a group."""
    misplaced: Mapping[str, str] = {}
    """For each exercise whose answer is in a Markdown or raw cell, a message that says so."""
    answers_by_file: Mapping[str, Mapping[str, Sequence[Attempt]]] = {}
    """The answers in each file, by its path in the download."""
    unread: tuple[str, ...] = ()
    """The files that may have answers, but are empty, damaged, too large or in another format."""
    overlooked: Mapping[str, Sequence[str]] = {}
    """For each exercise, messages about code that may answer it, but that isn't run."""
    cleared: frozenset[str] = frozenset()
    """The exercises whose clicked answers may have been cleared with the outputs."""
    notebooks: Mapping[str, Sequence[Cell]] = {}
    """The cells of each notebook, by its path in the download."""
    listed_name: str = ""
    """The student's name in the roster."""
    listed_id: str = ""
    """The student's ID in the roster."""
    canvas_upload: str = ""
    """The name in Canvas's download under which a report can be returned."""
    fingerprint: str = ""
    """Changes whenever the submitted files do."""
    days_late: tuple[float, float] = (0, math.inf)
    """At least and at most how many days have begun between the due date and the submission."""

    @property
    def name(self) -> str:
        """The name to show to people. A platform's download may have only an account's name."""
        return self.listed_name or self.learner

    @property
    def student(self) -> Student:
        """The student who gets this grade. The name is "" if nobody is known."""
        name = self.learner.removesuffix(f" ({self.id})")
        return Student(name, self.id, self.other_ids)


class Answer(NamedTuple):
    """The answer that counts for a task, as the teacher sees it when marking."""

    worth: float
    """The task's points. They are negative for a penalty."""
    outcome: str
    """What the grader found, in words that fit all similar answers. The first line is a title."""
    public_outcome: str = ""
    """The same without the hidden tests, or "" if it isn't for the class summary."""
    text: str = ""
    """The student's code or prose."""
    images: tuple[str, ...] = ()
    is_written: bool = False

    @property
    def full_outcome(self) -> str:
        """The outcome, and the title that the students read if that is another one."""
        title = self.public_outcome.partition("\n")[0]
        if self.outcome.startswith(title):
            return self.outcome
        return f"{self.outcome}\nTheir reports say: {title}."


class Mark(NamedTuple):
    """What the teacher has entered for an answer, or for its group."""

    points: float | None = None
    comment: str = ""
    is_unsure: bool = False
    """Whether the answer has to be marked again."""


class Grade(NamedTuple):
    """One student's results."""

    work: StudentWork
    tasks: dict[str, Feedback]
    """The feedback for each exercise that was attempted. It reveals no hidden test."""
    points: dict[str, float]
    """The points earned for each exercise that counts toward the grade."""
    points_max: float
    """The maximum possible score."""
    ungraded: tuple[str, ...] = ()
    """The tasks whose points are in doubt, and so are left blank. `work.problems` says why."""
    details: Mapping[str, Feedback] = {}
    """The teacher's feedback for the tasks that have hidden tests or secret seeds."""
    answers: Mapping[str, Answer] = {}
    marks: Mapping[str, Mark] = {}

    def revealed(self) -> Grade:
        """The same grade with the teacher's feedback, which shows the hidden tests."""
        graded = {task: one for task, one in self.details.items() if task in self.tasks}
        return self._replace(tasks=self.tasks | graded)

    @property
    def unmarked(self) -> list[str]:
        """The tasks that are waiting for the teacher's mark."""
        marks = {task: self.marks.get(task, Mark()) for task in self.answers}
        return [
            task
            for task, mark in marks.items()
            if mark.is_unsure or (mark.points is None and self.answers[task].is_written)
        ]

    @property
    def blank(self) -> list[str]:
        """The tasks that have no points yet."""
        return [*self.ungraded, *self.unmarked]

    @property
    def has_total(self) -> bool:
        """Whether every task was graded. If not, no report may show a total."""
        return bool(self.points) and not self.work.is_ambiguous and not self.blank

    @property
    def total(self) -> float:
        """The sum of the points. A penalty can't make it negative."""
        return max(0.0, round(sum(self.points.values()), 6))

    def shown(self, task: str) -> str:
        """The points for a task as text, or a dash if it wasn't attempted and has no mark."""
        if task in self.blank:
            return "not graded" if task in self.ungraded else "not marked"
        is_penalty = task == LATE_PENALTY and self.points[task]
        has_points = task in self.tasks or self.marks.get(task, Mark()).points is not None
        return f"{self.points[task]:g}" if has_points or is_penalty else "–"
