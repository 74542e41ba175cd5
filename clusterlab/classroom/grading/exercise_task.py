"""The kind of task in which students answer an exercise in a notebook or a Python file."""

from dataclasses import dataclass

from clusterlab.classroom.grading.reports import Work
from clusterlab.classroom.grading.settings import Settings
from clusterlab.classroom.grading.tasks import Candidate, Task
from clusterlab.exercises.catalog import find_exercise


@dataclass(frozen=True)
class ExerciseTask(Task):
    """An exercise of a built-in lab or of a lecturer's course."""

    settings: Settings = Settings()  # noqa: RUF009 - immutable

    def validate(self) -> None:
        """Raise ScenarioError, with similar names, if there is no such exercise."""
        find_exercise(self.name)

    def candidates(self, work: Work) -> list[Candidate]:
        """The student's answers to this exercise."""
        request = {"exercise": self.name, "settings": self.settings}
        seeds = {"first_seed": self.secret_number("seeds")} if self.secret else {}
        return [
            Candidate(
                {**request, **seeds, "source": attempt.source}, attempt.error, attempt.unavailable
            )
            for attempt in work.answers.get(self.name, ())
        ]
