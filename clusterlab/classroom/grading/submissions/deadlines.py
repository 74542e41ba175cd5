"""Decides who submitted late. A student's due date is the latest one that any source gives."""

from collections.abc import Iterable, Sequence
from datetime import datetime

from clusterlab.classroom.grading.grades import StudentWork
from clusterlab.classroom.grading.platforms import moodle
from clusterlab.classroom.grading.rosters.names import has_id_of, is_same_name
from clusterlab.classroom.grading.rosters.roster import Roster
from clusterlab.classroom.grading.submissions.layouts import Student
from clusterlab.classroom.grading.tasks.assignment import Assignment

NAMES_SHOWN = 5


def is_known_as(key: str, records: Iterable[Student]) -> bool:
    """Whether a key in `[extensions]` is the name or an ID in one of a student's records."""
    return any(
        has_id_of(record, Student(key, key))
        or has_id_of(Student(key), Student(record.name, record.id))
        or is_same_name(key, record.name)
        for record in records
    )


def mark_late(
    works: Sequence[StudentWork], assignment: Assignment, roster: Roster | None
) -> tuple[list[StudentWork], list[str]]:
    """Return the submissions with `late` set, and warnings about anything that is uncertain."""
    extensions, warnings = _extensions(works, assignment, roster)
    marked, undated = [], []
    for work, granted in zip(works, extensions, strict=True):
        row = work.roster_row
        dates = (
            moodle.Dates() if not roster or row is None else moodle.dates_in(roster.class_list, row)
        )
        submitted, late = work.submitted or dates.submitted, work.late
        if late and granted:
            late = False
            warnings.append(
                f"{work.learner} has an extension and isn't marked late. Canvas's download has no "
                "times, so check in Canvas that the extension was met."
            )
        elif submitted is None or dates.has_unreadable_extension:
            undated += [work.learner] * (work.platform != "Canvas")
        else:
            late = assignment.is_late(submitted, *granted, *filter(None, [dates.due]))
        marked.append(work._replace(late=late))
    if undated and assignment.due is not None:
        names = ", ".join(undated[:NAMES_SHOWN]) + ", ..." * (len(undated) > NAMES_SHOWN)
        advice = (
            "Pass Moodle's grading worksheet with --class, in English and with its dates unchanged."
            if any(work.platform == "Moodle" for work in works)
            else "The download doesn't say when they submitted."
        )
        warnings.append(f"The due date couldn't be checked for {names}. {advice}")
    return marked, warnings


def _extensions(
    works: Sequence[StudentWork], assignment: Assignment, roster: Roster | None
) -> tuple[list[list[datetime]], list[str]]:
    """The extensions that the assignment file grants to each submission, and warnings."""
    listed = {} if roster is None else roster.class_list.students
    records = [
        [work.student, *(listed[row] for row in [work.roster_row] if row in listed)]
        for work in works
    ]
    granted: list[list[datetime]] = [[] for _ in works]
    warnings = []
    for key, due in assignment.extensions.items():
        found = [n for n, identities in enumerate(records) if is_known_as(key, identities)]
        if len(found) > 1:
            warnings.append(
                f"The extension for {key} fits {len(found)} students, so it wasn't applied. "
                "Write the student's ID instead."
            )
            continue
        found = found or [n for n, work in enumerate(works) if is_same_name(key, work.group)]
        if not found and not any(is_known_as(key, [student]) for student in listed.values()):
            warnings.append(f"The extension for {key} fits no submission. Check the spelling.")
        for n in found:
            granted[n].append(due)
    return granted, warnings
