"""What a student submitted, and the grade that it earned."""

from collections.abc import Mapping, Sequence
from datetime import datetime
from typing import NamedTuple

from clusterlab.classroom.grading.submissions.layouts import Student
from clusterlab.exercises.feedback import Feedback
from clusterlab.exercises.source.answer_code import Attempt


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

    @property
    def student(self) -> Student:
        """The student who gets this grade. The name is "" if nobody is known."""
        name = self.learner.removesuffix(f" ({self.id})")
        return Student(name, self.id, self.other_ids)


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

    @property
    def has_total(self) -> bool:
        """Whether every task was graded. If not, no report may show a total."""
        return bool(self.points) and not self.work.is_ambiguous and not self.ungraded

    @property
    def total(self) -> float:
        """The sum of the points."""
        return sum(self.points.values())

    def shown(self, task: str) -> str:
        """The points for an exercise as text, or a dash if the exercise wasn't attempted."""
        if task in self.ungraded:
            return "not graded"
        return f"{self.points[task]:g}" if task in self.tasks else "–"
