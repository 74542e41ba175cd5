"""`clusterlab course hunts`: writes a folder of bug hunts for each student in a roster."""

import re
from pathlib import Path

from clusterlab.classroom.grading.assignment import read_assignment
from clusterlab.classroom.grading.hunt_task import HuntTask
from clusterlab.classroom.grading.platforms import Student
from clusterlab.classroom.grading.roster import Roster
from clusterlab.core.errors import ScenarioError
from clusterlab.core.texts import save_text, writing

NAME_MAX = 50


def write_hunts(assignment: Path, roster: Path, target: Path, key: Path | None) -> list[str]:
    """Write every student's hunts, and return the lines to print.

    Args:
        assignment: The assignment file.
        roster: The class list, as a CSV file.
        target: A new or empty folder.
        key: The file in which to list each student's bug, if the lecturer wants one.

    Raises:
        ScenarioError: An input is invalid, or a file can't be written.
    """
    tasks = [task for task in read_assignment(assignment).tasks if isinstance(task, HuntTask)]
    if not tasks:
        raise ScenarioError(f'{assignment} has no bug hunt. Add a task with kind = "bug-hunt".')
    students = Roster(roster).students()
    if not students:
        raise ScenarioError(f"{roster} lists no students. Write one student in each row.")
    if target.exists() and (target.is_file() or any(target.iterdir())):
        raise ScenarioError(f"{target} already exists. Choose a new or empty folder with --to.")
    if key is not None and key.resolve().is_relative_to(target.resolve()):
        raise ScenarioError(f"The key reveals every bug. Choose a file outside {target}.")
    folders = _folder_names(students)
    dealt = [
        (task, folder, *one)
        for task in tasks
        for folder, one in zip(folders, task.deal(students), strict=True)
    ]
    if key is not None:
        entries = (
            f"{folder}/{task.file_name} ({hunt.bug.protocol}; the shortest counterexample has "
            f"{hunt.bug.steps} steps)\n{hunt.solution()}\n\n"
            for task, folder, hunt, _ in dealt
        )
        save_text("the key", key, entries)
    with writing("the hunts", target, better="a folder"):
        for task, folder, hunt, hunt_id in dealt:
            (target / folder).mkdir(parents=True, exist_ok=True)
            (target / folder / task.file_name).write_text(hunt.handout(hunt_id), "utf-8")
    warnings = [
        f"Warning: {task.name} has {count} bugs for {len(students)} students, so some students "
        "have the same bug in differently written files."
        for task in tasks
        if (count := len(task.bug_numbers())) < len(students)
    ]
    whom = f"{len(students)} student{'s' * (len(students) != 1)}"
    return [*warnings, f"Wrote hunts for {whom} to {target}. Give each student only their folder."]


def _folder_names(students: list[Student]) -> list[str]:
    """Names that are safe in a path, and unique even if the file system ignores case."""
    names: dict[str, str] = {}
    for student in students:
        parts = (re.sub(r"[\W_]+", "-", text).strip("-") for text in (student.name, student.id))
        name = stem = "_".join(part[:NAME_MAX] for part in parts if part) or "student"
        copies = 1
        while name.casefold() in names:
            copies += 1
            name = f"{stem}_{copies}"
        names[name.casefold()] = name
    return list(names.values())
