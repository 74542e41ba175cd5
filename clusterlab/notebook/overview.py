"""The learner's progress through the course, as the course map and as text for a terminal."""

import os
import sys
from contextlib import suppress
from pathlib import Path
from typing import Any, NamedTuple
from urllib.parse import quote

from clusterlab._runtime.background import IN_BROWSER
from clusterlab.core.display.markup import Markup, html, join_html
from clusterlab.core.display.tables import Metric, Table
from clusterlab.core.errors import ScenarioError
from clusterlab.notebook.course_map import LabStatus, map_html
from clusterlab.workspace.lab_list import ListedLab, State, lab_groups, next_step
from clusterlab.workspace.lab_tasks import DESIGN_CHALLENGES, asked_in, optional_in, tasks_in
from clusterlab.workspace.my_labs import PROJECT, copy_lab, labs_folder, workspace_around
from clusterlab.workspace.progress import (
    chosen_options,
    finished_questions,
    latest_values,
    recent_tasks,
    save_pending,
    tasks_done_earlier,
)

_PLANS = "Before an interview: docs/interviews.md has plans for one evening and one week."


class _Count(NamedTuple):
    done: int
    total: int

    def __str__(self) -> str:
        return f"{self.done} of {self.total}" if self.total else "-"


class _Progress(NamedTuple):
    """What the learner has done in one lab."""

    predicted: _Count
    finished: _Count
    """The predictions whose experiments were done, too."""
    correct: _Count
    passed: _Count
    required: _Count
    """The experiments and exercises outside the lab's optional sections."""

    @property
    def status(self) -> LabStatus:
        done, total = self.required
        state: State = "done" if done == total else "started"
        return LabStatus(state if self.predicted.done + self.passed.done else "", done, total)


def progress() -> Table:
    """Show the course map, with your progress and your next step. Click a lab to open it.

    Showing the map in a notebook also copies any labs that are missing from your `my-labs` folder.
    """
    return _CourseMap()


def overview() -> str:
    """Return the course map as plain text."""
    return _CourseMap().as_text()


def _progress_in(labs: list[ListedLab]) -> dict[ListedLab, _Progress]:
    guessed, saw = chosen_options("guessed"), chosen_options("saw")
    earlier = tasks_done_earlier()
    passed, finished = latest_values("passed").keys() | earlier, finished_questions() | earlier
    found = {}
    for lab in labs:
        lab_questions, lab_exercises = asked_in(lab.number), tasks_in(lab.number)
        seen = [name for name in lab_questions if name in saw]
        done = {name: name in finished for name in lab_questions}
        done |= {name: name in passed for name in lab_exercises}
        required = [done[name] for name in done.keys() - optional_in(lab.number)]
        found[lab] = _Progress(
            _Count(sum(name in guessed for name in lab_questions), len(lab_questions)),
            _Count(len(finished.intersection(lab_questions)), len(lab_questions)),
            _Count(sum(guessed.get(name) == saw[name] for name in seen), len(seen)),
            _Count(sum(name in passed for name in lab_exercises), len(lab_exercises)),
            _Count(sum(required), len(required)),
        )
    return found


def _latest_of(labs: list[ListedLab]) -> str:
    """Return the number of the lab that the learner worked on last, or "" if there is none."""
    lab_of = {
        task: lab.number for lab in labs for task in (*asked_in(lab.number), *tasks_in(lab.number))
    }
    return next((lab_of[task] for task in recent_tasks() if task in lab_of), "")


def _challenges_solved() -> _Count:
    """Count the design challenges. They are optional, so lab 22 can be done without them."""
    solved = latest_values("passed").keys() & DESIGN_CHALLENGES.values()
    return _Count(len(solved), len(DESIGN_CHALLENGES))


class _CourseMap(Table):
    """A table of progress, which a notebook displays as the course map."""

    def __init__(self) -> None:
        if warning := save_pending():
            sys.stderr.write(f"{warning}\n")
        self._groups = lab_groups()
        labs = [lab for group in self._groups for lab in group.labs]
        self._labs, self._latest = _progress_in(labs), _latest_of(labs)
        states = {lab.number: done.status.state for lab, done in self._labs.items()}
        self._next = next_step(self._groups, states, self._latest)
        rows: dict[str, dict[str, Metric]] = {
            f"lab {lab.number}": {
                "predictions": str(done.predicted),
                "correct predictions": str(done.correct),
                "exercises passed": str(done.passed),
            }
            for lab, done in sorted(self._labs.items())
        }
        super().__init__(rows)

    def as_text(self) -> str:
        """Return a line for each lab. The next step comes last, so that it stays on the screen."""
        width = max((len(lab.title) for lab in self._labs), default=0) + len("  lab 00 ")

        def line(name: str, minutes: str, finished: object, passed: object, mark: str = "") -> str:
            return f"{name:{width}} {minutes:>7} {finished!s:>11} {passed!s:>9} {mark}".rstrip()

        lines = [line("", "minutes", "experiments", "exercises")]
        for position, group in enumerate(self._groups):
            lines.append(f"Electives: {group.title}" if position else group.title)
            for lab in group.labs:
                name, done = f"  lab {lab.number} {lab.title}", self._labs[lab]
                status = "done" if done.status.state == "done" else ""
                mark = "next" if lab == self._next else status
                lines.append(line(name, lab.minutes, done.finished, done.passed, mark))
        lines.append("")
        if (solved := _challenges_solved()).done:
            lines.append(f"Design challenges solved: {solved}")
        return "\n".join([*lines, _PLANS, "", self._next_step_text()])

    def _next_step_text(self) -> str:
        if (lab := self._next) is None:
            return "You have finished every lab."
        verb = "Continue" if self._labs[lab].status.state else "Start"
        return f"{verb} lab {lab.number}: {lab.title}\n  clusterlab lab {lab.number}"

    def _repr_mimebundle_(self, **_: Any) -> dict[str, str]:
        return {"text/html": self.as_html(), "text/plain": repr(self)}

    def as_html(self) -> Markup:
        urls = {lab.number: _url_of(lab.path) for lab in self._labs}
        statuses = {lab.number: done.status for lab, done in self._labs.items()}
        opened = next(
            (lab.number for lab in self._labs if lab.path.parent.name == _current_folder()), ""
        )
        notes: list[str] = []
        if not all(urls.values()):
            notes.append(
                html(t"To open a lab, run <code>clusterlab lab NUMBER</code> in a terminal.")
            )
        if self._next and (done := self._labs[self._next]).status.state:
            counts = {"experiments": done.finished, "exercises": done.passed}
            parts = " and ".join(f"{count} {name}" for name, count in counts.items() if count.total)
            notes.append(f"In lab {self._next.number}, you have done {parts}.")
            notes.append("An experiment counts once you have also answered its question.")
            if optional_in(self._next.number):
                notes.append("You can finish the lab without its optional sections.")
        studio = _link("lab 22", urls.get("22", ""))
        notes.append(html(t"Design challenges in {studio}: {_challenges_solved()} solved."))
        if (labs_folder() / PROJECT).exists() and (url := _url_of(Path(PROJECT))):
            notes.append(html(t"After the labs, try {_link('the term project', url)}."))
        text = join_html(notes, " ")
        footer = html(t'<p style="margin-top:10px" data-lm-suppress-shortcuts="true">{text}</p>')
        return map_html(self._groups, urls, statuses, self._latest, opened) + footer


def _current_folder() -> str:
    with suppress(OSError):  # it may have been removed
        return Path.cwd().name
    return ""


def _link(text: str, url: str) -> Markup:
    return html(t'<a href="{url}">{text}</a>') if url else html(t"{text}")


def _url_of(path: Path) -> str:
    """Return a link from the current notebook to a file of the course, or "" if there is none.

    Jupyter can only open files below its own folder, so a missing file is copied to `my-labs`.
    """
    if IN_BROWSER:  # the site has all of the files
        return f"../{path.as_posix()}"
    with suppress(OSError, ScenarioError):
        workspace = workspace_around(Path.cwd())
        target = (workspace or Path.cwd().parent) / path
        if workspace is not None and path.suffix == ".ipynb":
            copy_lab(path.stem, to=workspace)  # this also copies the pages that labs link to
        if target.exists():
            return quote(Path(os.path.relpath(target)).as_posix())
    return ""
