"""The file of marks, in which the teacher gives points and comments to groups and to students.

Each task has a row for each group of similar answers, followed by a row for each of its students.
A student's row has a key that is derived from the student and from the text of the answer, and it
names its group's key. So the file itself records which answers a mark was given to. An answer that
is new to a mark gets `UNSURE` in place of points, until the teacher has looked at it.
"""

import re
from collections import defaultdict
from collections.abc import Iterator, Sequence
from pathlib import Path

from clusterlab.classroom.grading.grades import Grade, Mark
from clusterlab.classroom.grading.reports.mistakes import Group, digest, groups_of
from clusterlab.classroom.grading.reports.tables import excerpt, replace_csv, unescape_formula
from clusterlab.classroom.grading.rosters.spreadsheets import TitledSheet, read_titled, to_number
from clusterlab.core.display.words import pluralize
from clusterlab.core.errors import ScenarioError

FILE = "marks.csv"
UNSURE = "?"
_OURS = ("task", "learner", "automatic", "out of", "points", "comment", "answer", "key", "group")
"""The columns. Any that the teacher adds are kept."""
_NEEDED = ("learner", "out of", "points", "comment", "key", "group")
_UNUSED = "Not used:"

Row = dict[str, str]


class MarksFile:
    """The marks in a file, which needn't exist yet.

    Raises:
        ScenarioError: If the file can't be read, or a mark is invalid.
    """

    def __init__(self, path: Path) -> None:
        self.path = path
        _refuse_newer_workbook(path)
        self._sheet = read_titled(path, _NEEDED) if path.exists() else TitledSheet(_OURS, {})
        self._old: dict[str, Row] = {}
        self._where: dict[str, str] = {}
        self._new: dict[str, Row] = {}
        for number, cells in self._sheet.rows.items():
            row = {title: unescape_formula(cell) for title, cell in cells.items()}
            row |= {"key": row["key"].upper(), "group": row["group"].upper()}
            self._add(row, f"{path}, row {number} ({row['learner']})")
        self._marked_before = {
            key.partition("-")[0] for key, row in self._old.items() if self._has_mark(row)
        }

    def _add(self, row: Row, where: str) -> None:
        key, points = row["key"], row["points"]
        if points not in ("", UNSURE) and to_number(points) is None:
            raise ScenarioError(f"{where} has the points {points!r}. Write a number such as 2.5.")
        if not re.fullmatch(r"G[0-9A-F]{10}|S[0-9A-F]{10}-[0-9A-F]{10}", key):
            if _is_marked(row):
                raise ScenarioError(
                    f"{where} has a mark, but no valid `key`. Move the mark to a row that the "
                    "grader wrote, or restore the key."
                )
            return
        if _is_marked(self._old.get(key)):
            if _is_marked(row):
                raise ScenarioError(f"{where} marks the same as {self._where[key]}. Delete one.")
            return
        self._old[key], self._where[key] = row, where

    def _has_mark(self, row: Row) -> bool:
        """Whether a row or its group's row had a mark when the file was read."""
        return _is_marked(row) or _is_marked(self._old.get(row["group"]))

    def apply(self, grades: Sequence[Grade]) -> list[Grade]:
        """Return the grades with the marks. Raises ScenarioError if a mark doesn't fit its task."""
        names = {grade.work.name for grade in grades}
        marks: dict[str, dict[str, Mark]] = defaultdict(dict)
        for group in groups_of(grades):
            shared = self._group_row(group)
            for grade in group.members:
                own = self._student_row(group, grade, names)
                marks[grade.work.learner][group.task] = _combined(own, shared)
        return [_with_marks(grade, marks[grade.work.learner]) for grade in grades]

    def _group_row(self, group: Group) -> Row:
        """A group that was only renamed or split, as by a new test, keeps its mark."""
        earlier = [self._old.get(_key(group.task, grade), {}) for grade in group.members]
        origin, *others = {row.get("group", "") for row in earlier}
        is_heir = not others and group.key not in self._old and not group.has_passed
        source = origin if is_heir else group.key
        row = self._row(group, group.members[0], source) | {"key": group.key, "group": group.key}
        row["learner"] = f"GROUP of {len(group.members)}"
        if len(group.members) > 1 or not group.answer.is_written or _is_marked(row):
            self._new[group.key] = row
        return row

    def _student_row(self, group: Group, grade: Grade, names: set[str]) -> Row:
        key, name = _key(group.task, grade), grade.work.name
        old = self._old.get(key)
        if old and _is_marked(old) and old["learner"] in names - {name}:
            raise ScenarioError(
                f"{self._where[key]} has the key of {name}. If you sorted only some columns, undo "
                "that. Otherwise, correct the name."
            )
        row = self._row(group, grade, key) | {"learner": name, "key": key, "group": group.key}
        if not group.answer.is_written:
            row["answer"] = ""
        if not row["points"] and self._is_new_to_a_mark(group, key):
            row["points"] = UNSURE
        self._new[key] = row
        return row

    def _is_new_to_a_mark(self, group: Group, key: str) -> bool:
        """Whether an answer would gain or lose a mark that the teacher didn't decide on."""
        old, shared = self._old.get(key), self._new.get(group.key)
        if old is None:
            return _is_marked(shared) or key.partition("-")[0] in self._marked_before
        return _mark_of(self._old.get(old["group"])) != _mark_of(shared)

    def _row(self, group: Group, grade: Grade, key: str) -> Row:
        """The earlier row with this key, or an empty one, with the grader's cells filled in."""
        row, answer = self._old.get(key, {"points": "", "comment": ""}), group.answer
        if (points := to_number(row["points"])) is not None:
            if to_number(row["out of"]) != float(f"{answer.worth:g}"):
                raise ScenarioError(
                    f"{self._where[key]} has a mark out of {row['out of']}, but {group.task} is "
                    f"now worth {answer.worth:g}. Check its marks, and correct `out of`."
                )
            if not min(0, answer.worth) <= points <= max(0, answer.worth):
                raise ScenarioError(
                    f"{self._where[key]} has {points:g} points. Enter a number from 0 to "
                    f"{answer.worth:g}."
                )
        outcome = answer.full_outcome.replace("\n", ". ", 1)
        return row | {
            "task": group.task,
            "automatic": ""
            if group.task in grade.blank
            else self._number(grade.points[group.task]),
            "out of": self._number(answer.worth),
            "answer": excerpt(answer.text if answer.is_written and answer.text else outcome),
        }

    def _number(self, number: float) -> str:
        return f"{number:g}".replace(".", "," if self._sheet.delimiter == ";" else ".")

    def save(self, cache: Path) -> None:
        """After `apply`, update the file if any row is new. An edited file is copied first."""
        rows = self._new | {row["key"]: row for row in self._unused()}
        if rows == self._old:
            return
        titles = [*dict.fromkeys([*self._sheet.titles, *_OURS])]
        table = [titles, *([row.get(title, "") for title in titles] for row in rows.values())]
        replace_csv(table, self.path, cache, self._sheet.delimiter, self._sheet.encoding)

    def _unused(self) -> Iterator[Row]:
        """The rows of answers that have changed or are missing. They count if those return."""
        for key, row in self._old.items():
            has_notes = any(cell for title, cell in row.items() if title not in _OURS)
            if key not in self._new and (self._has_mark(row) or has_notes):
                answer = row.get("answer", "").replace(_UNUSED, "").strip()
                yield row | {"answer": f"{_UNUSED} {answer}".strip()}

    def notes(self) -> Iterator[str]:
        """After `apply`, yield what the teacher should know about the file."""
        unsure = [row for row in self._new.values() if row["points"] == UNSURE]
        for row in unsure:
            yield (
                f"{row['learner']} has a {UNSURE} for {row['task']} in {FILE}, because the answer "
                "or its group isn't the one that you marked. Enter points, or delete the "
                f"{UNSURE} to accept the group's or the automatic points."
            )
        if count := sum(row["points"] not in ("", UNSURE) for row in self._unused()):
            yield (
                f"{FILE} ends with {pluralize(count, 'unused mark')}, for answers or groups that "
                "have changed or are missing."
            )


def _refuse_newer_workbook(path: Path) -> None:
    """Spreadsheets offer to save in their own format, which would leave the marks unread."""
    for workbook in map(path.with_suffix, (".xlsx", ".xls", ".ods", ".numbers")):
        if workbook.exists() and path.exists() and workbook.stat().st_mtime > path.stat().st_mtime:
            raise ScenarioError(
                f"{workbook} is newer than {path.name}, but only the CSV file is read. Save it as "
                f'"CSV UTF-8" under the name {path.name}, or move it to another folder.'
            )


def _combined(own: Row, shared: Row) -> Mark:
    """A student's mark. A group's comment explains the group's points, and no others."""
    points = own["points"] or shared["points"]
    is_exception = shared["points"] and to_number(points) != to_number(shared["points"])
    comment = own["comment"] or ("" if is_exception else shared["comment"])
    return Mark(to_number(points), comment, points == UNSURE)


def _mark_of(row: Row | None) -> tuple[str, str]:
    return (row["points"], row["comment"]) if row else ("", "")


def _is_marked(row: Row | None) -> bool:
    return any(_mark_of(row))


def _key(task: str, grade: Grade) -> str:
    """Identify a student's answer. If none was found, any change to the files counts."""
    work, answer = grade.work, grade.answers[task]
    content = (answer.text, answer.images) if answer.text else work.fingerprint
    return f"S{digest(task, work.id or work.learner)}-{digest(content)}"


def _with_marks(grade: Grade, marks: dict[str, Mark]) -> Grade:
    given = {task: mark.points for task, mark in marks.items() if mark.points is not None}
    solved = tuple(f"{task} is not graded. " for task in given)
    problems = (text for text in grade.work.problems if not text.startswith(solved))
    return grade._replace(
        work=grade.work._replace(problems=tuple(problems)),
        points=grade.points | given,
        ungraded=tuple(task for task in grade.ungraded if task not in given),
        marks=marks,
    )
