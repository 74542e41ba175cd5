"""Gives a group's submission to each of its members.

Moodle and Canvas name the submission after the group, and their downloads don't list the members.
The number in the name is the group's ID in Moodle, and one member's ID in Canvas.
"""

from collections import Counter
from collections.abc import Mapping
from typing import NamedTuple

from clusterlab.classroom.grading.rosters.names import are_comparable, may_be_same, words_in
from clusterlab.classroom.grading.rosters.roster import Roster
from clusterlab.classroom.grading.submissions.authors import BY_NAME, FilesByStudent, SubmittedFile
from clusterlab.classroom.grading.submissions.layouts import Student
from clusterlab.core.errors import ScenarioError


class Group(NamedTuple):
    """Students who share a submission."""

    name: str
    members: tuple[Student, ...]


def share_submissions(
    assigned: FilesByStudent, roster: Roster | None, groups: Roster | None
) -> dict[Student, Group]:
    """Assign each group's files to all of its members, and return the group of each member.

    Args:
        assigned: The files, which are reassigned in place.
        roster: The roster. Its column of groups may list tutorial groups, so it applies only to
            the submissions that a platform has named after a group.
        groups: The file given to `--groups`. Here, one member may also submit for the others.

    Raises:
        ScenarioError: If `groups` lists no groups.
    """
    source = groups or roster
    if source is None:
        return {}
    rows = source.class_list.groups()
    if groups is not None and not rows:
        raise ScenarioError(
            f"{groups.class_list.path} lists no groups. Add a column titled Group with each "
            "student's group, or export the group set from Canvas."
        )
    found: dict[Student, Group] = {}

    def share(name: str, files: list[SubmittedFile], submitters: Mapping[int, Student]) -> None:
        members = tuple(submitters.get(row) or source.student(row) for row in rows[name])
        for member in members:
            assigned.files.setdefault(member, list(files))
            found[member] = Group(name, members)

    named = {
        student: names
        for student, files in assigned.files.items()
        if groups is not None or files[0].upload.platform not in (BY_NAME, "nbgrader")
        if (names := _groups_named(student, files[0].upload.platform, list(rows)))
    }
    uses = Counter(name for names in named.values() for name in names)
    for student, names in named.items():
        if len(names) > 1 or uses[names[0]] > 1:
            assigned.warnings.append(
                f"Several groups or submissions are named like {student.name}, so the members are "
                "unknown. Give each group a distinct name, and download everything again."
            )
        else:
            share(names[0], assigned.files.pop(student), {})
    if groups is not None:
        individuals = [
            student for student in assigned.files if student not in found and student not in named
        ]
        matched = groups.match(individuals, assigned.paths())
        submitters = {row: student for student, row in matched.items()}
        for name, members in rows.items():
            uploaders = [submitters[row] for row in members if row in submitters]
            if len(uploaders) == 1 and name not in uses:
                share(name, assigned.files[uploaders[0]], submitters)
            elif uploaders and (name in uses or len(uploaders) < len(members)):
                assigned.warnings.append(
                    f"The group {name} has several submissions. Remove all but one of them."
                )
        assigned.warnings += groups.warnings
    return found


def _groups_named(student: Student, platform: str, names: list[str]) -> list[str]:
    """The groups whose name a platform may have turned into this one."""
    if student.name in names:
        return [student.name]
    # Platforms drop punctuation, and Moodle first writes `&` as `&amp;`.
    spellings = {
        name: {_letters(name), _letters(name.replace("&", "amp"))} - {""} for name in names
    }
    found = [name for name in names if _letters(student.name) in spellings[name]]
    if not found and platform == "Canvas":  # in `team_1_23_456_lab.ipynb`, 1 looks like an ID
        return [name for name in names if _letters(student.name + student.id) in spellings[name]]
    return found


def _letters(name: str) -> str:
    return "".join(words_in(name))


def possible_groups(
    assigned: FilesByStudent, roster: Roster, rows: Mapping[Student, int]
) -> list[str]:
    """A warning about Canvas submissions that have a student's ID but a different name."""
    names = [
        student.name
        for student, row in rows.items()
        if assigned.files[student][0].upload.platform == "Canvas"
        and row in roster.class_list.students
        if are_comparable(roster.student(row), student.name)
        and not may_be_same(Student(roster.student(row).name), Student(student.name))
    ]
    warning = (
        f"These submissions seem to be named after groups: {', '.join(names)}. Only one member of "
        "each gets the grade. Export the group set from Canvas, and pass it with --groups."
    )
    return [warning] if names else []
