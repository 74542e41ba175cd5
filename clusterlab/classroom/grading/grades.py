"""`clusterlab grade FOLDER`: checks each student's answers, adds up the points and reports them."""

import argparse
import json
import sys
from collections import Counter
from collections.abc import Generator, Iterable, Mapping, Sequence
from contextlib import closing, redirect_stdout
from pathlib import Path
from typing import NamedTuple

from rich.console import Console
from rich.progress import Progress

from clusterlab.classroom.grading import beliefs, landlock, moodle, reports
from clusterlab.classroom.grading.archives import VERDICTS
from clusterlab.classroom.grading.assignment import read_assignment
from clusterlab.classroom.grading.deadlines import mark_late
from clusterlab.classroom.grading.exercise_task import ExerciseTask
from clusterlab.classroom.grading.platforms import Student
from clusterlab.classroom.grading.reports import Grade, Work
from clusterlab.classroom.grading.roster import Roster
from clusterlab.classroom.grading.settings import Settings
from clusterlab.classroom.grading.tasks import Candidate, Task
from clusterlab.classroom.grading.together import target_of
from clusterlab.classroom.grading.workers import Request, Verdict, key_of, verdicts
from clusterlab.classroom.grading.works import Class, read_class
from clusterlab.core.display.tables import Figure, Table
from clusterlab.core.errors import ScenarioError
from clusterlab.core.files.text import save_text, writing
from clusterlab.exercises.catalog import exercises, find_exercise
from clusterlab.exercises.check import feedback_on
from clusterlab.exercises.courses import added
from clusterlab.exercises.evaluation import failed
from clusterlab.exercises.exercise import Quiz
from clusterlab.exercises.feedback import Feedback

NODES = 5
"""The size of each cluster that `--together` builds."""
SKIPPED_SHOWN = 20
"""The maximum number of skipped files to print. The report lists all skipped files."""


def _lab_of(exercise: str) -> str:
    return exercise.partition("/")[0]


def choose_tasks(
    works: Sequence[Work], labs: Sequence[str], points: Mapping[str, float]
) -> dict[str, float]:
    """The exercises that count toward the grade, each with its points.

    If `labs` is given, the exercises in those labs count. Otherwise, the exercises in `points` and
    in the submissions count.

    Raises:
        ScenarioError: If one of the labs has no exercises.
    """
    chosen = set()
    for lab in labs:
        number = lab.partition("_")[0].zfill(2)
        names = {name for name in exercises() if _lab_of(name) == number}
        if not names:
            known = ", ".join(sorted({_lab_of(name) for name in exercises()}))
            raise ScenarioError(f"there are no exercises in lab {lab}: --lab takes one of {known}.")
        chosen |= names
    if not labs:
        chosen = {name for work in works for name in work.answers} | set(points)
    return {name: points.get(name, 1.0) for name in exercises() if name in chosen}


class Entry(NamedTuple):
    """A candidate answer, and the key of its verdict."""

    candidate: Candidate
    key: str


def grade(
    works: Sequence[Work], tasks: Sequence[Task], cache: Path, workers: int, progress: Progress
) -> Generator[Grade, None, None]:
    """Yield each student's grade as soon as the grade is complete.

    A student's answers to a task are checked from latest to earliest, stopping at the first answer
    that passes.
    """
    courses = _courses()
    entries = [entries_of(work, tasks, courses) for work in works]
    known: dict[str, Verdict] = {
        key: failed(candidate.error)
        for theirs in entries
        for answers in theirs
        for candidate, key in answers
        if candidate.error
    }

    def pending(student: int) -> list[Entry]:
        return unchecked(tasks, entries[student], known)

    bar = progress.add_task("Checking answers", total=0)
    waiting, total = list(range(len(works))), 0

    def completed() -> list[Grade]:
        done = [student for student in waiting if not pending(student)]
        waiting[:] = [student for student in waiting if pending(student)]
        return [grade_of(works[student], tasks, entries[student], known) for student in done]

    yield from completed()
    while waiting:
        requests = {key: one.request for student in waiting for one, key in pending(student)}
        total += len(requests)
        with closing(verdicts(requests, cache, workers)) as results:
            for key, verdict in results:
                known[key] = verdict
                progress.update(bar, advance=1, total=total)
                yield from completed()


def _courses() -> Request:
    """The part of a request that names the courses. A change to a course changes the key."""
    return {"courses": [(str(course.location), course.digest()) for course in added()]}


def entries_of(
    work: Work, tasks: Sequence[Task], courses: Request | None = None
) -> list[list[Entry]]:
    """A student's answers to each task."""
    courses = courses or _courses()
    candidates = (
        [one._replace(request=one.request | courses) for one in task.candidates(work)]
        for task in tasks
    )
    return [[Entry(one, one.error or key_of(one.request)) for one in some] for some in candidates]


def unchecked(
    tasks: Sequence[Task], entries: list[list[Entry]], known: Mapping[str, Verdict]
) -> list[Entry]:
    """For each task that a student hasn't passed yet, the next answer or the parts to check."""
    found = []
    for task, answers in zip(tasks, entries, strict=True):
        if task.HAS_PARTS:
            found += [entry for entry in answers if entry.key not in known]
        elif not any(known[key]["passed"] for _, key in answers if key in known):
            found += [entry for entry in answers if entry.key not in known][:1]
    return found


def grade_of(
    work: Work, tasks: Sequence[Task], entries: list[list[Entry]], known: Mapping[str, Verdict]
) -> Grade:
    """A student's grade, given the verdicts that are known."""
    feedback: dict[str, Feedback] = {}
    points = {task.name: 0.0 for task in tasks}
    problems = [*work.problems, *(text for task in tasks for text in task.problems(work))]
    if work.answers and not any(entries) and not work.answers.keys() & points.keys():
        problems.append("The submission only answers exercises that aren't part of this homework.")
    ungraded = []
    passed_in_notebook = beliefs.passed_exercises(work.progress)
    for task, answers in zip(tasks, entries, strict=True):
        name = task.name
        begun = [(one, known[key]) for one, key in answers if key in known]
        begun = [(one, verdict) for one, verdict in begun if verdict.get("begun", True)]
        failure = next((verdict for _, verdict in begun if "ungraded" in verdict), None)
        if failure and (task.HAS_PARTS or not any(verdict["passed"] for _, verdict in begun)):
            ungraded.append(name)
            problems.append(f"{name} is not graded. {failure['sentence']}")
            continue
        if begun and task.HAS_PARTS:
            begun = [(begun[0][0], task.combine([verdict for _, verdict in begun]))]
        if begun:
            best, verdict = max(begun, key=lambda pair: (pair[1]["passed"], task.earned(pair[1])))
            if best.unavailable and not verdict["passed"]:
                missing = ", ".join(f"`{part}`" for part in best.unavailable)
                sentence = f"{verdict['sentence']} The grader doesn't have {missing}."
                verdict = {**verdict, "sentence": sentence}
            feedback[name], points[name] = task.feedback(verdict), task.earned(verdict)
            if not feedback[name] and (best.unavailable or "unfinished" in verdict):
                problems.append(f"{name}: {feedback[name].sentence}")
        elif name in work.misplaced:
            feedback[name] = Feedback(name, False, "The answer isn't in a code cell.")
        if name in passed_in_notebook and not feedback.get(name) and not work.is_ambiguous:
            problems.append(
                f"The progress file says that {name} was passed, but no submitted answer passes."
            )
    most = sum(task.points for task in tasks)
    return Grade(work._replace(problems=tuple(problems)), feedback, points, most, tuple(ungraded))


def _prepare(options: argparse.Namespace) -> tuple[Class, Sequence[Task], Roster | None]:
    """Read the files that the command line names."""
    if options.workers < 1:
        raise ScenarioError("--workers must be at least 1.")
    if options.column is not None and (options.roster is None or options.csv is None):
        raise ScenarioError("--column needs a roster (--class) and an output file (--csv).")
    if options.assignment is not None and (options.labs or options.hidden):
        raise ScenarioError("--assignment lists the tasks, so leave out --lab and --with.")
    settings = Settings() if options.hidden is None else Settings.read(options.hidden)
    with redirect_stdout(sys.stderr):
        points = settings.points()
        assignment = options.assignment and read_assignment(options.assignment)
    title = assignment.title if assignment and options.csv else None
    roster = None if options.roster is None else Roster(options.roster, options.column, title)
    _check_gradebook_path(roster, options.csv)
    # Programs written for earlier releases pass no `groups`.
    groups = Roster(path) if (path := getattr(options, "groups", None)) else None
    tasks: Sequence[Task]
    if assignment:
        class_ = read_class(options.folder, roster, assignment.needs, groups)
        works, warnings = mark_late(class_.works, assignment, roster)
        everyone = [Student(work.learner, work.id) for work in works]
        class_.works[:] = [work._replace(class_list=everyone) for work in works]
        class_.warnings.extend(warnings)
        tasks = assignment.tasks
    else:
        class_ = read_class(options.folder, roster, groups=groups)
        chosen = choose_tasks(class_.works, options.labs, points)
        tasks = [ExerciseTask(name, worth, settings=settings) for name, worth in chosen.items()]
        class_.warnings.extend(_other_labs(class_.works, chosen))
        if not options.labs:
            class_.warnings.extend(_minority_labs(class_.works, points))
    if roster is not None:
        class_.warnings.extend(roster.check_maximum(sum(task.points for task in tasks)))
    class_.warnings.extend(landlock.warnings())
    return class_, tasks, roster


def _check_gradebook_path(roster: Roster | None, target: Path | None) -> None:
    if roster is None or target is None or not roster.is_canvas_export:
        return
    if target.exists() and target.samefile(roster.class_list.path):
        raise ScenarioError(
            "the file for Canvas leaves out the other assignments, so it would replace your "
            "export. Give --csv another name."
        )


def _other_labs(works: Sequence[Work], tasks: Iterable[str]) -> Iterable[str]:
    submitted = {_lab_of(name) for work in works for name in work.answers}
    if others := sorted(submitted - set(map(_lab_of, tasks))):
        yield (
            f"These labs were submitted by some students but not graded: {', '.join(others)}. "
            "Use --lab to choose the labs that count."
        )


def _minority_labs(works: Sequence[Work], points: Iterable[str]) -> Iterable[str]:
    """Warn if a few uploads of another lab have raised everyone's maximum."""
    submitted = [set(map(_lab_of, work.answers)) for work in works if work.answers]
    counts = Counter(lab for labs in submitted for lab in labs)
    assigned = {lab for lab, count in counts.items() if 2 * count > len(submitted)}
    assigned |= set(map(_lab_of, points))
    if assigned and (others := sorted(counts.keys() - assigned)):
        options = " ".join(f"--lab {lab}" for lab in sorted(assigned))
        yield (
            "These labs count toward everyone's maximum, although at most half of the students "
            f"submitted them: {', '.join(others)}. To leave them out, add {options}."
        )


def run(options: argparse.Namespace) -> int:
    """Run `clusterlab grade` and return the exit code."""
    # With --json, standard output holds nothing but the JSON.
    console = Console(
        stderr=options.json, highlight=False, markup=False, emoji=False, soft_wrap=True
    )
    class_, tasks, roster = _prepare(options)
    with writing("the reports", options.out, better="a folder"):
        (options.out / VERDICTS).mkdir(parents=True, exist_ok=True)
    if options.together:
        for warning in landlock.warnings():
            console.print(f"Warning: {warning}")
        return _together(class_.works, options, console)
    grades: list[Grade] = []
    interrupted = False
    try:
        with Progress(console=Console(stderr=True), transient=True) as progress:
            cache = options.out / VERDICTS
            results = grade(class_.works, tasks, cache, options.workers, progress)
            with closing(results):
                grades.extend(results)
    except KeyboardInterrupt:
        interrupted = True
    grades.sort(key=lambda grade: grade.work.learner.casefold())
    notes = _notes(class_, grades, roster)
    _save(grades, notes, roster, options)
    feedback = _save_moodle_feedback([] if interrupted else grades, options.out)
    if options.json:
        print(json.dumps(reports.as_json(grades), indent=2, ensure_ascii=False))  # noqa: T201
    elif grades:
        console.print(str(table(grades)))
    _print_notes(class_, notes, console)
    if interrupted:
        console.print(
            f"Interrupted. {len(class_.works) - len(grades)} of {len(class_.works)} students "
            "haven't been graded yet. Run the same command to continue."
        )
        return 130
    console.print(
        f"The reports are in {options.out}: index.html lists the grades, and class.html summarizes "
        f"predictions and common mistakes.{feedback}"
    )
    if count := sum(bool(result.ungraded) for result in grades):
        console.print(
            f"The grader failed for {count} of {len(grades)} students, so their totals are blank. "
            "Fix the problem listed above, and run the same command to grade them."
        )
        return 3
    return 0


def _notes(class_: Class, grades: Sequence[Grade], roster: Roster | None) -> dict[str, list[str]]:
    """Everything that the teacher should check, grouped by heading."""
    notes = {
        "Warnings": class_.warnings,
        "Problems": [f"{g.work.learner}: {text}" for g in grades for text in g.work.problems],
        **({} if roster is None else roster.unmatched(class_.works)),
        "Skipped files": [*class_.skipped, *(f for work in class_.works for f in work.skipped)],
    }
    return {heading: lines for heading, lines in notes.items() if lines}


def _print_notes(class_: Class, notes: Mapping[str, list[str]], console: Console) -> None:
    count = f"{len(class_.works)} student{'s' * (len(class_.works) != 1)}"
    console.print(f"\nFound {count} (layout: {', '.join(class_.layouts)}).")
    for heading, lines in notes.items():
        shown = lines[:SKIPPED_SHOWN] if heading == "Skipped files" else lines
        console.print(f"{heading} ({len(lines)}):", *shown, sep="\n  ")
        if len(shown) < len(lines):
            console.print(f"  and {len(lines) - len(shown)} more, listed in index.html")


def _save(
    grades: Sequence[Grade],
    notes: Mapping[str, list[str]],
    roster: Roster | None,
    options: argparse.Namespace,
) -> None:
    reports.save(grades, options.out, notes)
    records = {grade.work.learner: grade.work.progress for grade in grades if grade.work.progress}
    summary = reports.page("Class summary", beliefs.page(grades, records, names=options.names))
    save_text("the class summary", options.out / "class.html", [summary])
    reports.save_csv(reports.rows(grades), options.out / "grades.csv")
    if options.csv is not None and roster is not None:
        reports.save_csv(roster.table(grades), options.csv, roster.delimiter, roster.encoding)
    elif options.csv is not None:
        reports.save_csv(reports.rows(grades), options.csv)


def _save_moodle_feedback(grades: Sequence[Grade], folder: Path) -> str:
    """Write the reports in Moodle's layout, if they are for Moodle, and say how to return them."""
    path = folder / moodle.FEEDBACK_ZIP
    with writing("the feedback", path):
        path.unlink(missing_ok=True)
    if not any(grade.work.moodle_upload for grade in grades):
        return ""
    moodle.save_feedback(grades, path)
    advice = f"\nTo return the reports, {moodle.UPLOAD}, and upload {path}."
    if others := [grade.work.learner for grade in grades if not grade.work.moodle_upload]:
        advice += f" It lacks those for {', '.join(others)}, whose folders have no number."
    return advice


def _together(works: Iterable[Work], options: argparse.Namespace, console: Console) -> int:
    """Check five-node clusters in which each node runs a different student's latest answer."""
    name = options.together
    exercise = find_exercise(name)
    if isinstance(exercise, Quiz):
        raise ScenarioError(f"the answers to {name} aren't nodes, so they can't form a cluster.")
    target_of(exercise)
    sources = [(w.learner, w.answers[name][0].source) for w in works if w.answers.get(name)]
    if len(sources) < 2:
        raise ScenarioError(f"--together needs at least 2 answers to {name}; found {len(sources)}.")
    count = -(-len(sources) // NODES)
    groups: list[Request] = [
        {"exercise": name, "together": dict(sources[first::count]), **_courses()}
        for first in range(count)
    ]
    requests = {key_of(request): request for request in groups}
    found: dict[str, Feedback] = {}
    with (
        Progress(console=Console(stderr=True), transient=True) as progress,
        closing(verdicts(requests, options.out / VERDICTS, options.workers)) as results,
    ):
        bar = progress.add_task("Checking clusters", total=len(groups))
        for key, verdict in results:
            found[key] = feedback_on(", ".join(requests[key]["together"]), verdict)
            progress.update(bar, advance=1)
    feedback = [found[key] for key in requests]
    reports.save_clusters(feedback, options.out / "together.html")
    for result in feedback:
        console.print(f"{result}\n")
    console.print(f"Open {options.out / 'together.html'} to replay the runs.")
    return 0


def table(grades: Iterable[Grade]) -> Table:
    """A table with one row per student."""
    rows: dict[str, dict[str, Figure]] = {}
    for result in grades:
        total = f"{result.total:g} of {result.most:g}" if result.has_total else "not graded"
        rows[result.work.learner] = {name: result.shown(name) for name in result.points}
        rows[result.work.learner]["points"] = total
    return Table(rows)
