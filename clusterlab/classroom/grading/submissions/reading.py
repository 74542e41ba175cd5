"""Reads each student's files and collects the answers in them."""

import ast
import hashlib
import re
import time
from collections import Counter, defaultdict
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping
from datetime import datetime
from functools import cache
from itertools import combinations
from pathlib import Path
from typing import Any, NamedTuple

from clusterlab.classroom.grading.grades import StudentWork
from clusterlab.classroom.grading.rosters.roster import Roster
from clusterlab.classroom.grading.submissions import archives, authors, nbgrader
from clusterlab.classroom.grading.submissions.archives import (
    FILE_MIB,
    GRADED,
    MAYBE_NOTEBOOK,
    SUBMISSION_FILES,
    SUBMISSION_MIB,
    printable,
)
from clusterlab.classroom.grading.submissions.authors import SubmittedFile
from clusterlab.classroom.grading.submissions.cells import Cell, UnreadableError, read_cells
from clusterlab.classroom.grading.submissions.groups import possible_groups, share_submissions
from clusterlab.classroom.grading.submissions.layouts import Student, Upload, original_name
from clusterlab.classroom.grading.submissions.notebooks import (
    attempts_in,
    code_in,
    lost_clicks,
    misplaced_answers,
    modules_beside,
)
from clusterlab.classroom.grading.submissions.overlooked import (
    course_copies,
    may_hold_answer,
    statements_in,
    unchecked_classes,
)
from clusterlab.core.display.words import join_with_and
from clusterlab.core.errors import ScenarioError
from clusterlab.core.files.text import decode_text
from clusterlab.exercises.catalog import exercises, lab_of
from clusterlab.exercises.exercise import Exercise
from clusterlab.exercises.source.answer_code import Attempt, Shapes
from clusterlab.project.code import FILE as PROJECT_FILE
from clusterlab.project.folder import PROGRESS_FILE, starter_files
from clusterlab.workspace.my_labs import labs_folder, labs_in

ATTEMPTS_MAX = 20
"""The maximum number of distinct answers to check per exercise, starting with the latest."""
READING_CPU_S = 30
"""The CPU time limit for reading one student's files."""
PROGRESS_MAX = 2_000_000
"""The maximum number of characters to keep from a student's progress files."""
_MAY_HAVE_ANSWERS = (*GRADED, *MAYBE_NOTEBOOK)


class ClassWork(NamedTuple):
    """The submissions of a class."""

    works: list[StudentWork]
    layouts: list[str]
    """How the students were identified, such as "Moodle"."""
    skipped: list[str]
    """The files that belong to no student, each with the reason."""
    warnings: list[str]


def read_class(
    source: Path,
    roster: Roster | None = None,
    needs: Callable[[str], bool] = lambda _: False,
    groups: Roster | None = None,
    graded: Collection[str] = (),
    track: Callable[[Collection[Any]], Iterable[Any]] = iter,
) -> ClassWork:
    """Read a folder or zip file of submissions, and match the students to the roster.

    `needs` selects the files whose text is kept in `StudentWork.files`. `groups` lists the students
    who submit together. `graded` names the tasks, whose files tell when the work was submitted.
    `track` iterates over the students, and may show the progress.

    Raises:
        ScenarioError: If the folder or zip file can't be opened, has no submissions or has an
            ambiguous layout.
    """
    shapes = exercise_shapes()
    with archives.listing(source) as entries:
        root = source.resolve().name
        assigned = authors.assign(entries, printable(root if source.is_dir() else source.stem))
        owned = [file.entry for files in assigned.files.values() for file in files]
        if not any(e.problem or e.path.lower().endswith(_MAY_HAVE_ANSWERS) for e in owned):
            raise ScenarioError(f"{source} has no notebooks or Python files: check the path.")
        shared = share_submissions(assigned, roster, groups)
        rows = {} if roster is None else roster.match(list(assigned.files), assigned.paths())
        if roster is not None:
            alone = {student: row for student, row in rows.items() if student not in shared}
            assigned.warnings += possible_groups(assigned, roster, alone)
        # Names that match the same roster row are different spellings of one student's name.
        first_in_row: dict[int, Student] = {}
        files: dict[Student, list[SubmittedFile]] = defaultdict(list)
        for student, submitted in assigned.files.items():
            same = first_in_row.setdefault(rows[student], student) if student in rows else student
            files[same] += submitted
        works = []
        listed = _listed_names(roster)
        for student, label in track(_labels(list(files)).items()):
            group = shared.get(student)
            is_known = student in rows or group is not None
            work = read_work(
                label,
                student,
                files[student],
                shapes,
                needs=needs,
                is_known=is_known,
                graded=graded,
            )
            if group is not None:
                work = work._replace(group=group.name, authors=group.members)
            row = rows.get(student)
            if roster is not None and row is not None and row in listed:
                work = work._replace(listed_id=printable(roster.student(row).id))
            works.append(work._replace(roster_row=row, listed_name=listed.get(row, "")))
            if not work.is_ambiguous:
                assigned.warnings += _merges(label, files[student])
    if all(work.is_ambiguous for work in works):
        raise ScenarioError(f"the layout of {source} is ambiguous. {works[0].problems[0]}")
    layouts = {file.upload.platform for submitted in files.values() for file in submitted}
    warnings = assigned.warnings + ([] if roster is None else roster.warnings)
    works.sort(key=lambda work: work.learner.casefold())
    return ClassWork(works, sorted(layouts), assigned.skipped, list(dict.fromkeys(warnings)))


def _listed_names(roster: Roster | None) -> dict[int | None, str]:
    """The name in each row of the roster, with the ID if another student has the same name."""
    students = {} if roster is None else roster.class_list.students
    labels = _labels([*students.values()])
    return {row: printable(labels[student]) for row, student in students.items()}


def _merges(label: str, files: list[SubmittedFile]) -> Iterator[str]:
    """Yield a warning if separate submissions are graded as one student's work."""
    paths = authors.origins([f for f in files if f.entry.path.lower().endswith(_MAY_HAVE_ANSWERS)])
    if len(paths) > 1:
        yield (
            f"{join_with_and(paths)} are graded together, as the work of {label}. If they are from "
            "different students, write each student's full name and ID in their names."
        )


def exercise_shapes() -> Shapes:
    """The base class and the methods of every exercise, for recognizing unchecked answers."""
    return {
        name: (exercise.base.__name__, exercise.methods)
        for name, exercise in exercises().items()
        if isinstance(exercise, Exercise)
    }


def _labels(students: list[Student]) -> dict[Student, str]:
    """A unique label for each student.

    The label is the student's name, plus the ID if another student has the same name.
    """
    names = Counter(student.name for student in students)
    labels: dict[str, Student] = {}
    for student in students:
        has_namesake = names[student.name] > 1 and student.id
        label = f"{student.name} ({student.id})" if has_namesake else student.name
        while label in labels:
            label += "*"
        labels[label] = student
    return {student: label for label, student in labels.items()}


def read_work(
    label: str,
    student: Student,
    files: list[SubmittedFile],
    shapes: Shapes,
    *,
    needs: Callable[[str], bool],
    is_known: bool,
    graded: Collection[str] = (),
) -> StudentWork:
    """Read one student's files, and collect the answers in them.

    Unless the student `is_known` from a list, files that may be from several people aren't graded.
    """
    known = exercises()
    problems: list[str] = []
    skipped: list[str] = []
    misplaced: dict[str, str] = {}
    cleared: set[str] = set()
    timestamps, files = [*filter(nbgrader.is_timestamp, files)], _own_files(files, needs)
    by_file: dict[SubmittedFile, dict[str, list[Attempt]]] = {}
    unread: list[str] = []
    texts = list(_texts(files, problems, skipped, unread, needs))
    by_path = {"/".join(_submitted_parts(file)): text for file, text in reversed(texts)}
    task_files = _task_files(texts, needs, problems)
    for file, text in texts:
        path = file.entry.path
        if not _has_code(file, text):
            continue
        modules = modules_beside("/".join(_submitted_parts(file)), by_path)
        try:
            found = attempts_in(file.entry.parts[-1], text, shapes, modules)
        except UnreadableError as error:
            unread += [] if needs(path) and text.strip() else [path]
            problems += [] if needs(path) else [printable(f"{path} {error}.")]
            continue
        in_text = misplaced_answers(_submitted_parts(file)[-1], text, shapes, found, modules)
        for name, message in in_text.items():
            found.setdefault(name, [])
            misplaced.setdefault(name, printable(message))
        by_file[file] = {name: attempts for name, attempts in found.items() if name in known}
        cleared |= lost_clicks(file.entry.parts[-1], text, [known[name] for name in by_file[file]])
    skipped += (f"{p} (answers no exercise)" for p in _unused_files(by_file) if not needs(p))
    answers = _own_answers(by_file, problems)
    notebooks = _notebooks({file: text for file, text in texts if file in by_file})
    if not (answers or task_files or problems or _has_written_answer(notebooks)):
        problems.append("No submitted file is a notebook (.ipynb) or Python file with answers.")
    ambiguity = "" if is_known else _ambiguity(student, by_file)
    upload = files[0].upload if files else Upload((student,))
    relevant = [f for f in files if needs(f.entry.path) or by_file.get(f, {}).keys() & graded]
    return StudentWork(
        label,
        late=any(file.upload.late for file in files),
        answers={} if ambiguity else answers,
        problems=(ambiguity, *problems) if ambiguity else tuple(problems),
        progress=_progress(texts),
        id=student.id,
        skipped=tuple(skipped),
        is_ambiguous=bool(ambiguity),
        files={} if ambiguity else task_files,
        submitted=nbgrader.submission_time(timestamps, relevant) or _upload_time(files),
        other_ids=student.other_ids,
        platform=upload.platform,
        authors=upload.students if upload.platform == "Gradescope" else (),
        moodle_upload=_moodle_upload(upload),
        misplaced={} if ambiguity else misplaced,
        cleared=frozenset(cleared),
        answers_by_file={file.entry.path: found for file, found in by_file.items()},
        unread=tuple(map(printable, unread if texts else (file.entry.path for file in files))),
        overlooked=_overlooked(files, dict(texts), by_file, shapes),
        notebooks={} if ambiguity else notebooks,
        canvas_upload=_canvas_upload(files),
        fingerprint=_fingerprint(files, dict(texts)),
    )


def _own_files(files: list[SubmittedFile], needs: Callable[[str], bool]) -> list[SubmittedFile]:
    """Leave out the files that nbgrader adds, and those that come with the term project."""
    files = [file for file in files if not nbgrader.is_timestamp(file)] or files
    return _without_starter_files(files) if needs(PROJECT_FILE) else files


def _has_code(file: SubmittedFile, text: str) -> bool:
    """Whether a file is a notebook, or a Python file that does more than mark a package."""
    path = file.entry.path.lower()
    if path.endswith(".jsonl") or (file.entry.parts[-1] == "__init__.py" and not text.strip()):
        return False
    return path.endswith(GRADED) or '"nbformat"' in text


def _progress(texts: list[tuple[SubmittedFile, str]]) -> str:
    """The text of all progress files."""
    found = (f"{text}\n" for file, text in texts if file.entry.path.lower().endswith(".jsonl"))
    return "".join(found)[:PROGRESS_MAX]


def _notebooks(texts: Mapping[SubmittedFile, str]) -> dict[str, list[Cell]]:
    """The cells of each readable notebook, by its path."""
    paths = {printable(file.entry.path): text for file, text in texts.items()}
    return {path: read_cells(text) for path, text in paths.items() if path[-3:].lower() != ".py"}


def _has_written_answer(notebooks: Mapping[str, list[Cell]]) -> bool:
    return any(cell.question for cells in notebooks.values() for cell in cells)


def _fingerprint(files: list[SubmittedFile], texts: Mapping[SubmittedFile, str]) -> str:
    """A hash of a submission. A file that wasn't read counts with its size."""
    contents = sorted(texts.get(f, str(f.entry.size)) for f in files if not f.entry.ignored)
    return hashlib.sha256(ascii(contents).encode()).hexdigest()


def _canvas_upload(files: list[SubmittedFile]) -> str:
    """The name of a notebook or a zip file in Canvas's download. Listings drop the `.zip`."""
    names = (
        file.entry.parts[file.depth - 1] + (".zip" if file.entry.parts[file.depth :] else "")
        for file in files
        if file.upload.platform == "Canvas"
    )
    return max((name for name in names if name.endswith((".ipynb", ".zip"))), default="")


def _moodle_upload(upload: Upload) -> Student | None:
    return upload.students[0] if upload.platform == "Moodle" and upload.students[0].id else None


def _overlooked(
    files: list[SubmittedFile],
    texts: Mapping[SubmittedFile, str],
    by_file: Mapping[SubmittedFile, Mapping[str, list[Attempt]]],
    shapes: Shapes,
) -> dict[str, list[str]]:
    """For each exercise, messages about code that may answer it, but that isn't run."""
    copies = [*course_copies(file.entry for file in files)]
    messages = {name: [*copies] for name in exercises()}
    for file, found in by_file.items():
        path = file.entry.path
        for name, unchecked in unchecked_classes(code_in(path, texts[file]), shapes, found):
            if ast.dump(unchecked) not in _provided_classes(lab_of(name)):
                messages[name].append(
                    f"The class `{unchecked.name}` in {path} isn't graded, because it is never "
                    "passed to check_exercise."
                )
    return {name: found for name, found in messages.items() if found}


def _task_files(
    texts: list[tuple[SubmittedFile, str]], needs: Callable[[str], bool], problems: list[str]
) -> dict[str, str]:
    """The files that the tasks need. If two have the same name, `problems` says which counts."""
    first: dict[str, tuple[str, str]] = {}
    for file, text in texts:
        if needs(path := file.entry.path):
            counted, _ = first.setdefault("/".join(_submitted_parts(file)), (path, text))
            if counted != path:
                problems.append(printable(f"{counted} was graded, and not {path}."))
    return {name: text for name, (_, text) in first.items()}


def _own_answers(
    by_file: Mapping[SubmittedFile, Mapping[str, list[Attempt]]], problems: list[str]
) -> dict[str, list[Attempt]]:
    """The answers in all files, without those that came with the lab."""
    answers: dict[str, list[Attempt]] = {}
    for name in sorted({name for found in by_file.values() for name in found}):
        attempts = dict.fromkeys(a for found in by_file.values() for a in found.get(name, ()))
        provided = _provided(lab_of(name))
        original = [attempt for attempt in attempts if _code_of(attempt) not in provided]
        answers[name] = original[:ATTEMPTS_MAX]
        if len(original) > ATTEMPTS_MAX:
            problems.append(f"Only the latest {ATTEMPTS_MAX} answers to {name} were checked.")
    return answers


def _unused_files(
    by_file: Mapping[SubmittedFile, Mapping[str, list[Attempt]]],
) -> Iterator[str]:
    """The paths of the files that neither have an answer nor are imported by one."""
    attempts = (a for found in by_file.values() for answers in found.values() for a in answers)
    cells = {cell for attempt in attempts for cell, _ in attempt.source.sources}
    for file, found in by_file.items():
        path = "/".join(("", *_submitted_parts(file))).replace("/__init__.py", ".py")
        if not found and not any(path.endswith(f"/{cell}") for cell in cells):
            yield file.entry.path


def _without_starter_files(files: list[SubmittedFile]) -> list[SubmittedFile]:
    """Leave out the handouts and other files that every term project has besides its code."""
    paths = {file: "/".join(_submitted_parts(file)) for file in files}
    folders = [path for path in paths.values() if path.rpartition("/")[2] == PROJECT_FILE]
    provided = {path.removesuffix(PROJECT_FILE) + name for path in folders for name in _starter()}
    return [file for file in files if paths[file] not in provided]


@cache
def _starter() -> list[str]:
    names = [name for name in starter_files() if not name.endswith(".py")]
    return [*names, PROGRESS_FILE, "__pycache__", ".pytest_cache", ".ipynb_checkpoints"]


def _upload_time(files: list[SubmittedFile]) -> datetime | None:
    """The latest `Upload.time`. Platforms write the local time, without a time zone."""
    text = max((file.upload.time for file in files), default="")
    try:
        return datetime.strptime(re.sub(r"\D", "", text), "%Y%m%d%H%M%S")  # noqa: DTZ007
    except ValueError:
        return None


def _submitted_parts(file: SubmittedFile) -> tuple[str, ...]:
    """The path of a file as the student submitted it, without what the platform added."""
    return file.entry.parts[file.depth :] or (original_name(file.entry.parts[-1]),)


@cache
def _provided(lab: str) -> set[tuple[str, ...]]:
    """The code of a lab's own answers: empty templates, and examples of wrong answers."""
    return {
        _code_of(attempt)
        for path in labs_in(labs_folder(), lab)
        for attempts in attempts_in(path.name, path.read_text(encoding="utf-8")).values()
        for attempt in attempts
    }


def _code_of(attempt: Attempt) -> tuple[str, ...]:
    """An answer's lines, which stay the same if its cells are moved."""
    return tuple(line for _, text in attempt.source.sources for line in text.split("\n") if line)


@cache
def _provided_classes(lab: str) -> set[str]:
    """The syntax trees of the classes that a lab comes with."""
    paths = labs_in(labs_folder(), lab)
    cells = (cell for path in paths for cell in code_in(path.name, path.read_text("utf-8")))
    return {ast.dump(tree) for tree in statements_in(cells) if isinstance(tree, ast.ClassDef)}


def _texts(
    files: list[SubmittedFile],
    problems: list[str],
    skipped: list[str],
    unread: list[str],
    needs: Callable[[str], bool],
) -> Iterator[tuple[SubmittedFile, str]]:
    """Read as many of a student's files as the limits allow.

    The remaining files are listed in `problems` or `skipped`, and in `unread` if they may have
    answers.
    """
    latest: dict[tuple[str, ...], SubmittedFile] = {}
    for file in sorted(files, key=lambda file: file.upload.time):
        latest[_original_path(file)] = file
    size, count, deadline = 0, 0, time.process_time() + READING_CPU_S
    # Notebooks come first, so that they are read even if other files exceed the limits.
    last_first = files[::-1]
    for file in sorted(last_first, key=lambda file: ".ipynb" not in file.entry.parts[-1].lower()):
        entry, last = file.entry, latest[_original_path(file)]
        is_graded = entry.path.lower().endswith(GRADED) or needs(entry.path)
        may_be_notebook = entry.path.lower().endswith(MAYBE_NOTEBOOK)
        if entry.ignored:
            skipped += [] if entry.is_clutter else [f"{entry.path} ({entry.ignored})"]
        elif file.upload.time and file.upload.time < last.upload.time:
            skipped.append(f"{entry.path} (replaced by a later attempt, {last.entry.path})")
        elif entry.problem:
            problems.append(printable(f"{entry.path} {entry.problem}."))
            unread.append(entry.path)
        elif not is_graded and (not may_be_notebook or entry.size > FILE_MIB << 20):
            skipped.append(f"{entry.path} (not a notebook)")
            unread += [entry.path] if may_hold_answer(entry.path) else []
        elif entry.size > FILE_MIB << 20:
            problems.append(f"{entry.path} is larger than {FILE_MIB} MB.")
            unread.append(entry.path)
        elif (
            size + entry.size > SUBMISSION_MIB << 20
            or count >= SUBMISSION_FILES
            or time.process_time() > deadline
        ):
            skipped.append(f"{entry.path} (over the limit)")
            unread.append(entry.path)
            if _OVER_THE_LIMIT not in problems:
                problems.append(_OVER_THE_LIMIT)
        else:
            size, count = size + entry.size, count + 1
            try:
                text = decode_text(entry.read(), "replace")
            except Exception as error:  # noqa: BLE001 - zipfile raises many kinds of errors
                problems.append(printable(f"{entry.path} can't be read ({error})."))
                unread.append(entry.path)
                continue
            if is_graded or '"nbformat"' in text:
                yield file, text
            else:
                skipped.append(f"{entry.path} (not a notebook)")
                unread += [entry.path] if may_hold_answer(entry.path, text) else []


_OVER_THE_LIMIT = (
    f"Some files were skipped, because the limit is {SUBMISSION_MIB} MB, {SUBMISSION_FILES} files "
    f"and {READING_CPU_S} seconds of reading per student."
)


def _original_path(file: SubmittedFile) -> tuple[str, ...]:
    """The path of a file without the part that the platform added.

    This path is the same for every attempt.
    """
    return file.upload.original_name, *file.entry.parts[file.depth :]


def _ambiguity(
    student: Student, by_file: Mapping[SubmittedFile, Mapping[str, list[Attempt]]]
) -> str:
    """Return a message if the files may be the work of several students. Otherwise, return ""."""
    for (first, first_answers), (second, second_answers) in combinations(by_file.items(), 2):
        names = {first.inner_name, second.inner_name} - {""}
        # The same name in two folders, such as two class sections, may belong to two students.
        folders = {file.entry.parts[: file.depth][:-1] for file in (first, second)}
        is_suspicious = len(names) > 1 or (len(folders) > 1 and not student.id)
        if is_suspicious and (shared := first_answers.keys() & second_answers.keys()):
            return (
                f"Not graded: {second.entry.path} and {first.entry.path} both answer "
                f"{min(shared)}, and may be from different students. If they are, give each "
                "student a top-level folder. If not, remove one file or add a roster with --class."
            )
    return ""
