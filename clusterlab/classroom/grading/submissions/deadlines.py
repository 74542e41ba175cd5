"""Decides who submitted late. A student's due date is the latest one that any source gives."""

import math
from collections.abc import Iterable, Sequence
from datetime import UTC, datetime

from clusterlab.classroom.grading.grades import LATE_PENALTY, ON_TIME, Answer, Grade, StudentWork
from clusterlab.classroom.grading.platforms import moodle
from clusterlab.classroom.grading.rosters.names import has_id_of, is_same_name
from clusterlab.classroom.grading.rosters.roster import Roster
from clusterlab.classroom.grading.submissions.layouts import Student
from clusterlab.classroom.grading.tasks.assignment import Assignment
from clusterlab.core.errors import ScenarioError

NAMES_SHOWN = 5
_WHERE_TIMES_ARE = {
    "Moodle": (
        "Pass Moodle's grading worksheet with --class, in English and with its dates unchanged."
    ),
    "nbgrader": "They have no folder with both this assignment and a readable timestamp.txt.",
}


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
    marked, undated, unclear = [], [], []
    for work, granted in zip(works, extensions, strict=True):
        row = work.roster_row
        dates = (
            moodle.Dates() if not roster or row is None else moodle.dates_in(roster.class_list, row)
        )
        submitted, late, problems = work.submitted or dates.submitted, work.late, work.problems
        days = work.days_late
        if late and granted:
            late = False
            warnings.append(
                f"{work.learner} has an extension and isn't marked late. Canvas's download has no "
                "times, so check in Canvas that the extension was met."
            )
        elif submitted is None or dates.has_unreadable_extension:
            if work.platform != "Canvas":
                undated.append(work.learner)
            else:
                days = (1, math.inf) if late else (0, 0)
        else:
            times = (submitted, *granted, *filter(None, [dates.due]))
            late, days = assignment.is_late(*times), assignment.days_late(*times)
            if not late and assignment.may_be_late(*times):
                unclear.append(work.learner)
                problems += ("Not marked late, because that depends on the time zone.",)
        marked.append(work._replace(late=late, problems=problems, days_late=days))
    if undated and assignment.due is not None:
        names = ", ".join(undated[:NAMES_SHOWN]) + (", ..." if len(undated) > NAMES_SHOWN else "")
        hints = (_WHERE_TIMES_ARE.get(work.platform) for work in works)
        advice = next(filter(None, hints), "The download doesn't say when they submitted.")
        warnings.append(f"The due date couldn't be checked for {names}. {advice}")
    if assignment.due is not None and any(work.platform == "Canvas" for work in works):
        warnings.append(
            "Canvas's download has no times, so the due date in Canvas decided who is late. Check "
            f"that it is {assignment.due:%Y-%m-%d at %H:%M}, as in the assignment file."
        )
    if unclear and assignment.due is not None:
        warnings.append(_time_zone_warning(unclear, assignment.due))
    return marked, warnings


def require_past_due(assignment: Assignment, roster: Roster | None) -> None:
    """Raise ScenarioError if a student may still submit, and so mustn't see the hidden tests."""
    dates = [assignment.due, *assignment.extensions.values()]
    if roster is not None:
        dates += (moodle.dates_in(roster.class_list, row).due for row in roster.class_list.students)
    # A time without an offset is taken to be in this computer's time zone.
    ends = [date.astimezone() for date in dates if date is not None]
    if ends and max(ends) > datetime.now(UTC):
        raise ScenarioError(
            f"a due date or an extension ends only on {max(ends):%Y-%m-%d at %H:%M}. Until then, "
            "leave out --release-hidden-tests, or correct that date."
        )


def with_penalty(grade: Grade, assignment: Assignment) -> Grade:
    """Add the assignment's penalty for lateness to a grade. In doubt, it is left blank."""
    once, daily = assignment.late_percent, assignment.late_percent_per_day
    if not once and not daily:
        return grade
    least, most = (min(100, once + daily * min(d, 1e6)) if d else 0 for d in grade.work.days_late)
    if least != most:
        outcome = "Late, but the download doesn't say how late" if least else "May be late"
        problems = (*grade.work.problems, f"{LATE_PENALTY} is not graded. {outcome}.")
        work = grade.work._replace(problems=problems)
        grade = grade._replace(work=work, ungraded=(*grade.ungraded, LATE_PENALTY))
    else:
        outcome = f"Late, and loses {least:g}% of the maximum" if least else ON_TIME
    penalty = round(grade.points_max * least / 100, 2) if least == most else 0
    return grade._replace(
        points={**grade.points, LATE_PENALTY: 0.0 - penalty},
        answers={**grade.answers, LATE_PENALTY: Answer(-grade.points_max, outcome)},
    )


def _time_zone_warning(names: Sequence[str], due: datetime) -> str:
    advice = (
        "The submission times have no time zone, so write the dates in the assignment file in the "
        "platform's local time, without an offset."
        if due.tzinfo
        else "Give the dates in the assignment file an offset from UTC, as in "
        f"{due.isoformat()}-05:00, if the submission times have one, and otherwise none."
    )
    return f"Not marked late, because it depends on the time zone: {', '.join(names)}. {advice}"


def early_extensions(assignment: Assignment) -> list[str]:
    """Warn of extensions that end before the due date, which are probably typing errors."""
    return [
        f"The extension for {key} ends on {end:%Y-%m-%d at %H:%M}, which is not after the due "
        "date, so it has no effect. Check its date in the assignment file."
        for key, end in assignment.extensions.items()
        if not assignment.may_be_late(end)
    ]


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
    warnings = early_extensions(assignment)
    for key, due in assignment.extensions.items():
        found = [n for n, identities in enumerate(records) if is_known_as(key, identities)]
        if len(found) > 1:
            warnings.append(
                f"The extension for {key} fits {len(found)} students, so it was applied to all of "
                "them. Write the student's ID instead."
            )
        found = found or [n for n, work in enumerate(works) if is_same_name(key, work.group)]
        if not found and not any(is_known_as(key, [student]) for student in listed.values()):
            warnings.append(f"The extension for {key} fits no submission. Check the spelling.")
        for n in found if assignment.may_be_late(due) else ():
            granted[n].append(due)
    return granted, warnings
