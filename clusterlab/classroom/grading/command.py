"""`clusterlab grade FOLDER`: checks each student's answers, adds up the points and reports them."""

import argparse
import json
import math
import sys
from collections import Counter
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from contextlib import closing, redirect_stdout, suppress
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Any

from rich.console import Console
from rich.progress import Progress, track

from clusterlab.classroom.grading.checkers.mixed_clusters import fuzz_target_for
from clusterlab.classroom.grading.checkers.pool import Request, cache_key, check_all
from clusterlab.classroom.grading.grades import Grade, StudentWork
from clusterlab.classroom.grading.marks import FILE as MARKS_FILE
from clusterlab.classroom.grading.marks import MarksFile
from clusterlab.classroom.grading.platforms.feedback import save_feedback
from clusterlab.classroom.grading.quizzes import batch, marks
from clusterlab.classroom.grading.reports import class_summary, pages, tables
from clusterlab.classroom.grading.rosters.roster import Roster
from clusterlab.classroom.grading.scoring import course_digests, grade_class
from clusterlab.classroom.grading.submissions.archives import OLD_VERDICTS, PRIVATE, VERDICTS
from clusterlab.classroom.grading.submissions.deadlines import (
    mark_late,
    require_past_due,
    with_penalty,
)
from clusterlab.classroom.grading.submissions.layouts import Student
from clusterlab.classroom.grading.submissions.reading import ClassWork, read_class
from clusterlab.classroom.grading.tasks import labs
from clusterlab.classroom.grading.tasks.assignment import Assignment, read_assignment
from clusterlab.classroom.grading.tasks.exercise import ExerciseTask
from clusterlab.classroom.grading.tasks.settings import Settings
from clusterlab.classroom.grading.tasks.task import Task
from clusterlab.core.display.tables import Metric, Table
from clusterlab.core.display.words import pluralize
from clusterlab.core.errors import ScenarioError
from clusterlab.core.files.text import explain_write_errors, save_text
from clusterlab.exercises.catalog import find_exercise
from clusterlab.exercises.exercise import Quiz
from clusterlab.exercises.feedback import Feedback
from clusterlab.runner import landlock

NODES = 5
"""The size of each cluster that `--together` builds."""
SKIPPED_SHOWN = 20
"""The maximum number of skipped files to print. The report lists all skipped files."""


def _tracker(description: str) -> Callable[[Collection[Any]], Iterable[Any]]:
    """Return a function that iterates over a collection, and shows a progress bar meanwhile."""
    console = Console(stderr=True)
    return partial(
        track,
        description=description,
        console=console,
        transient=True,
        disable=not console.is_terminal,
    )


def _prepare(
    options: argparse.Namespace,
) -> tuple[ClassWork, Sequence[Task], Roster | None, Assignment | None]:
    """Read the files that the command line names."""
    if options.workers < 1:
        raise ScenarioError("--workers must be at least 1.")
    if options.column is not None and (options.roster is None or options.csv is None):
        raise ScenarioError("--column needs a roster (--class) and an output file (--csv).")
    if options.assignment is not None and (options.labs or options.hidden):
        raise ScenarioError("--assignment lists the tasks, so leave out --lab and --with.")
    settings = Settings() if options.hidden is None else Settings.read(options.hidden)
    with redirect_stdout(sys.stderr):
        if options.assignment is None:
            labs.use_current_course(options.folder)
        points = settings.points()
        assignment = options.assignment and read_assignment(options.assignment)
    title = assignment.title if assignment and options.csv else None
    roster = None if options.roster is None else Roster(options.roster, options.column, title)
    _check_gradebook_path(roster, options.csv)
    if options.release_hidden_tests and assignment:
        require_past_due(assignment, roster)
    groups = Roster(options.groups) if options.groups else None
    reading = _tracker("Reading submissions")
    tasks: Sequence[Task]
    if assignment:
        graded = [task.name for task in assignment.tasks]
        class_ = read_class(options.folder, roster, assignment.needs, groups, graded, reading)
        works, warnings = mark_late(class_.works, assignment, roster)
        everyone = [Student(work.learner, work.id) for work in works]
        class_.works[:] = [work._replace(class_list=everyone) for work in works]
        class_.warnings.extend(warnings)
        tasks = assignment.tasks
    else:
        class_ = read_class(options.folder, roster, groups=groups, track=reading)
        chosen = {} if options.together else labs.choose_tasks(class_.works, options.labs, points)
        tasks = [ExerciseTask(name, worth, settings=settings) for name, worth in chosen.items()]
        class_.warnings.extend(labs.other_labs(class_.works, chosen))
        class_.warnings.extend(labs.optional_exercises(chosen.keys() - points.keys()))
    if roster is not None and options.csv is not None:
        maximum = sum(task.points for task in tasks) + (options.quiz_points or 0)
        roster.check_maximum(maximum)
    class_.warnings.extend(landlock.warnings())
    return class_, tasks, roster, assignment


def _check_gradebook_path(roster: Roster | None, target: Path | None) -> None:
    if roster is None or target is None or not roster.is_canvas_export:
        return
    if target.exists() and target.samefile(roster.class_list.path):
        raise ScenarioError(
            "the file for Canvas leaves out the other assignments, so it would replace your "
            "export. Give --csv another name."
        )


def run(options: argparse.Namespace) -> int:
    """Run `clusterlab grade` and return the exit code."""
    # With --json, standard output holds nothing but the JSON.
    console = Console(
        stderr=options.json, highlight=False, markup=False, emoji=False, soft_wrap=True
    )
    quiz_marks = _read_marks(options)
    if options.practice is not None:
        return _practice(options, console)
    marks_path = options.out / MARKS_FILE
    MarksFile(marks_path)  # reports a mistake in the file before the long part
    class_, tasks, roster, assignment = _prepare(options)
    class_.warnings.extend(_check_quiz(tasks, quiz_marks, options))
    _make_folders(options.out)
    if options.together:
        for warning in landlock.warnings():
            console.print(f"Warning: {warning}")
        return _together(class_.works, options, console)
    grades: list[Grade] = []
    interrupted = False
    try:
        with Progress(console=Console(stderr=True), transient=True) as progress:
            cache = options.out / VERDICTS
            results = grade_class(class_.works, tasks, cache, options.workers, progress)
            with closing(results):
                grades.extend(results)
    except KeyboardInterrupt:
        interrupted = True
    grades.sort(key=lambda grade: grade.work.name.casefold())
    if assignment:
        grades = [with_penalty(grade, assignment) for grade in grades]
    by_hand = MarksFile(marks_path)  # the teacher may have saved it in the meantime
    grades = by_hand.apply(grades)
    if not interrupted:
        by_hand.save(options.out / VERDICTS)
        class_.warnings.extend(by_hand.notes())
    failures = sum(bool(result.ungraded) for result in grades)
    if options.quiz_points is not None:
        grades, strangers = marks.add_marks(grades, quiz_marks, options.quiz_points)
        for name in () if interrupted else strangers:
            class_.warnings.append(f"{name} has a mark for the quiz, but no submission.")
    if roster is not None and options.csv is not None:
        class_.warnings.extend(roster.changed_grades(grades))
    grades = [grade.revealed() for grade in grades] if options.release_hidden_tests else grades
    notes = _notes(class_, grades, roster)
    done = {grade.work.learner for grade in grades}
    missing = [work.name for work in class_.works if work.learner not in done]
    replaced = _save(grades, tasks, notes | {pages.MISSING: missing}, roster, options)
    feedback = [*save_feedback([] if interrupted else grades, options.out)]
    if options.json:
        print(json.dumps(tables.as_json(grades), indent=2, ensure_ascii=False))  # noqa: T201
    elif grades:
        console.print(str(_summary_table(grades)))
    _print_notes(class_, notes, console)
    for warning in replaced:
        console.print(f"Warning: {warning}")
    if interrupted:
        console.print(
            f"Interrupted. {len(missing)} of {len(class_.works)} students "
            "haven't been graded yet. Run the same command to continue."
        )
        return 130
    console.print(*_next_steps(grades, failures, feedback, options), sep="\n")
    if failures:
        return 3
    if options.quiz is not None and _write_quizzes(class_.works, tasks, roster, options, console):
        return 130
    return 3 if any(g.unmarked and not g.work.is_ambiguous for g in grades) else 0


def _next_steps(
    grades: Sequence[Grade], failures: int, feedback: Sequence[str], options: argparse.Namespace
) -> Iterator[str]:
    out = options.out
    yield (
        f"The reports are in {out}: index.html lists the grades, and class.html summarizes the "
        f"mistakes and predictions.\nTo give points and comments, read {out / pages.MARKING}, fill "
        f"in {out / MARKS_FILE}, and run the same command."
    )
    unmarked = Counter(task for g in grades if not g.work.is_ambiguous for task in g.unmarked)
    yield from () if unmarked else feedback
    yield f"Give students only their own page, and never {out / PRIVATE} or {MARKS_FILE}."
    if options.release_hidden_tests:
        yield "The students' pages and class.html now show the hidden tests that answers fail."
    elif any(one.failure_kind == "hidden test" for g in grades for one in g.tasks.values()):
        yield (
            f"Some answers fail only a hidden test, which {out / pages.FULL_SUMMARY} shows. To "
            "show it to the students after the deadline, add --release-hidden-tests."
        )
    if failures:
        yield (
            f"The totals of {failures} of {len(grades)} students are blank, for the reasons listed "
            f"above. Fix the problems or mark those tasks in {MARKS_FILE}, and grade again."
        )
    for task, count in unmarked.items():
        yield f"{task} isn't marked yet for {pluralize(count, 'student')}, so their total is blank."


def _make_folders(out: Path) -> None:
    """Create the reports folder, and move the verdicts of earlier releases to its private part."""
    with explain_write_errors("the reports", out, alternative="a folder"):
        (out / VERDICTS).mkdir(parents=True, exist_ok=True)
        for path in [*(out / OLD_VERDICTS).glob(f"{'[0-9a-f]' * 32}*")]:
            path.replace(out / VERDICTS / path.name)
    with suppress(OSError):
        (out / OLD_VERDICTS).rmdir()


def _read_marks(options: argparse.Namespace) -> list[marks.Entry]:
    """Check the options of the quiz, and return the marks that --quiz-points adds."""
    has_quiz = options.quiz is not None or options.quiz_points is not None
    if sum((has_quiz, options.practice is not None, bool(options.together))) > 1:
        raise ScenarioError("a quiz, --practice and --together can't be combined. Choose one.")
    if options.quiz_points is None:
        return []
    if not 0 < options.quiz_points < math.inf:
        raise ScenarioError("--quiz-points must be a number greater than 0.")
    path = options.out / batch.FOLDER
    if not path.exists():
        raise ScenarioError(f"there is no {path}. Write the quiz with --quiz, or correct --out.")
    if found := marks.read_marks(path):
        return found
    raise ScenarioError(f"{path} has no marks. Fill in `correct` in marks.csv, and save it.")


def _check_quiz(
    tasks: Sequence[Task], found: Sequence[marks.Entry], options: argparse.Namespace
) -> Iterable[str]:
    """Refuse the quiz of another homework, and yield warnings about the marks."""
    folder = options.out / batch.FOLDER
    if found or options.quiz is not None:
        batch.check_homework(tasks, folder)
    if found:
        yield from marks.changed_counts(found, folder)
        return
    with suppress(ScenarioError):  # marks that nobody asked for must not stop the grading
        if marks.read_marks(folder):
            yield f"{folder} has marks that weren't added. To add them, use --quiz-points."


def _write_quizzes(
    works: Sequence[StudentWork],
    tasks: Sequence[Task],
    roster: Roster | None,
    options: argparse.Namespace,
    console: Console,
) -> int:
    try:
        lines = batch.write_quizzes(
            works, tasks, options.quiz, options.out, options.workers, roster
        )
    except KeyboardInterrupt:
        console.print("Interrupted. Run the same command to write the remaining quizzes.")
        return 130
    console.print(*lines, sep="\n")
    return 0


def _practice(options: argparse.Namespace, console: Console) -> int:
    settings = Settings() if options.hidden is None else Settings.read(options.hidden)
    settings.points()  # loads the file's exercises
    text = batch.write_practice(options.folder, options.practice, options.out, settings)
    console.print(f"{text} Another seed may give other questions.")
    return 0


def _notes(
    class_: ClassWork, grades: Sequence[Grade], roster: Roster | None
) -> dict[str, list[str]]:
    """Everything that the teacher should check, grouped by heading."""
    notes = {
        "Warnings": class_.warnings,
        "Problems": [f"{g.work.name}: {text}" for g in grades for text in g.work.problems],
        **({} if roster is None else roster.unmatched(class_.works)),
        "Skipped files": [*class_.skipped, *(f for work in class_.works for f in work.skipped)],
    }
    return {heading: lines for heading, lines in notes.items() if lines}


def _print_notes(class_: ClassWork, notes: Mapping[str, list[str]], console: Console) -> None:
    count = pluralize(len(class_.works), "student")
    console.print(f"\nFound {count} (layout: {', '.join(class_.layouts)}).")
    for heading, lines in notes.items():
        shown = lines[:SKIPPED_SHOWN] if heading == "Skipped files" else lines
        console.print(f"{heading} ({len(lines)}):", *shown, sep="\n  ")
        if len(shown) < len(lines):
            console.print(f"  and {len(lines) - len(shown)} more, listed in index.html")


def _save(
    grades: Sequence[Grade],
    tasks: Sequence[Task],
    notes: Mapping[str, list[str]],
    roster: Roster | None,
    options: argparse.Namespace,
) -> list[str]:
    """Write the reports and the tables, and return a warning for each edited table."""
    pages.save_pages(grades, options.out, notes, _tracker("Writing reports"))
    summary = partial(class_summary.summary_html, grades, names=options.names)
    marking = class_summary.marking_html(grades, tasks, str(options.out / MARKS_FILE))
    for name, title, body in (
        ("class.html", "Class summary", summary(hidden_tests=options.release_hidden_tests)),
        (
            pages.FULL_SUMMARY,
            "Class summary with hidden tests",
            summary(hidden_tests=True, root="../"),
        ),
        (pages.MARKING, "Marking", marking),
    ):
        save_text("the class summary", options.out / name, [pages.html_page(title, body)])
    rows, cache = tables.grade_rows(grades), options.out / VERDICTS
    warnings = tables.replace_csv(rows, options.out / "grades.csv", cache)
    if options.csv is not None and roster is not None:
        warnings += tables.replace_csv(
            roster.table(grades), options.csv, cache, roster.delimiter, roster.encoding
        )
    elif options.csv is not None:
        warnings += tables.replace_csv(rows, options.csv, cache)
    return warnings


def _together(works: Iterable[StudentWork], options: argparse.Namespace, console: Console) -> int:
    """Check five-node clusters in which each node runs a different student's latest answer."""
    exercise = find_exercise(options.together)
    name = exercise.name
    if isinstance(exercise, Quiz):
        raise ScenarioError(f"the answers to {name} aren't nodes, so they can't form a cluster.")
    fuzz_target_for(exercise)
    sources = [(w.learner, w.answers[name][0].source) for w in works if w.answers.get(name)]
    if len(sources) < 2:
        raise ScenarioError(f"--together needs at least 2 answers to {name}; found {len(sources)}.")
    count = -(-len(sources) // NODES)
    groups: list[Request] = [
        {"exercise": name, "together": dict(sources[first::count]), **course_digests()}
        for first in range(count)
    ]
    requests = {cache_key(request): request for request in groups}
    found: dict[str, Feedback] = {}
    with (
        Progress(console=Console(stderr=True), transient=True) as progress,
        closing(check_all(requests, options.out / VERDICTS, options.workers)) as results,
    ):
        bar = progress.add_task("Checking clusters", total=len(groups))
        for key, verdict in results:
            found[key] = replace(verdict, exercise=", ".join(requests[key]["together"]))
            progress.update(bar, advance=1)
    feedback = [found[key] for key in requests]
    pages.save_clusters(feedback, options.out / "together.html")
    for result in feedback:
        console.print(f"{result}\n")
    console.print(f"Open {options.out / 'together.html'} to replay the runs.")
    return 0


def _summary_table(grades: Iterable[Grade]) -> Table:
    """A table with one row per student."""
    rows: dict[str, dict[str, Metric]] = {}
    for result in grades:
        total = f"{result.total:g} of {result.points_max:g}" if result.has_total else "not graded"
        row = rows[result.work.name] = {name: result.shown(name) for name in result.points}
        row["points"] = f"{total} (late)" if result.work.late else total
    return Table(rows)
