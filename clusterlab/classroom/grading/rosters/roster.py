"""Matches students to the rows of a CSV class roster, and writes a copy with their grades.

The roster may have any columns. Students are matched by ID if one of the columns holds their IDs.
Otherwise, a student is matched by full name. For example, `mueller_anna` matches Anna Müller. Any
other match is reported. It counts only if the name fits one row, and no other submission fits that
row.
"""

import re
from collections import Counter, defaultdict
from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path

from clusterlab.classroom.grading.grades import LATE_PENALTY, Grade, StudentWork
from clusterlab.classroom.grading.reports.tables import grade_rows
from clusterlab.classroom.grading.rosters.class_lists import ClassList
from clusterlab.classroom.grading.rosters.names import (
    NOT_PART_OF_A_NAME,
    are_comparable,
    exactness,
    ids_in,
    is_made_of,
    is_same_name,
    may_be_same,
    without_umlauts,
    without_zeros,
    words_in,
)
from clusterlab.classroom.grading.submissions.layouts import Student
from clusterlab.core.display.markup import xml
from clusterlab.core.errors import ScenarioError

_ID_TITLE = re.compile(r"id\b|ident|user|login|account|matri", re.IGNORECASE)
_CANVAS_HEADERS = (["student", "id"], ["lastname", "firstname", "id"])
_CANVAS_STUDENT_COLUMNS = {
    *("student", "lastname", "firstname", "id", "sis user id", "sis login id"),
    *("integration id", "root account", "section"),
}
_CANVAS_SETTINGS = re.compile("Points Possible|Manual Posting|Muted")
_MOODLE_GRADE, _MOODLE_MAXIMUM, _MOODLE_COMMENTS = "Grade", "Maximum Grade", "Feedback comments"
_COMMENT_START = "Points by task: "
_TASK_POINTS = r"[^,:]+: (-?\d+(\.\d+)?|not attempted|not graded)"
_OWN_COMMENT = re.compile(rf"{_COMMENT_START}{_TASK_POINTS}(, {_TASK_POINTS})*\.(?!\d)")
_REMEDY = (
    "write the student's full name and ID in the name of the file or folder, or correct the roster."
)


class Roster:
    """A roster file.

    Args:
        path: The CSV file, as saved by a spreadsheet program or a learning platform.
        column: The title of an existing column for the points. By default, Moodle's and Canvas's
            own columns are used, and other rosters get new columns.
        title: The title of the assignment, which names its column in a Canvas gradebook.

    Raises:
        ScenarioError: If the file can't be read or has no such column.
    """

    def __init__(self, path: Path, column: str | None = None, title: str | None = None) -> None:
        self.class_list = ClassList(path, column)
        self.delimiter, self.encoding = self.class_list.delimiter, self.class_list.encoding
        self._rows, self._width = self.class_list.rows, self.class_list.width
        self._header, self._titles = self.class_list.header, self.class_list.titles
        titles = [cell.casefold() for cell in self._titles]
        self._is_canvas = any(titles[: len(start)] == start for start in _CANVAS_HEADERS)
        self.is_canvas_export = self._is_canvas and (
            "section" in titles or any(re.search(r" \(\d+\)$", cell) for cell in titles)
        )
        self.is_moodle = self.class_list.has_columns("Identifier", _MOODLE_GRADE)
        self._adds_details = column is None and not self._is_canvas
        is_chosen = column is not None
        if column is None:
            column = _MOODLE_GRADE if self.is_moodle else title if self._is_canvas else None
        self._column = None if column is None else self._find_column(column, is_chosen=is_chosen)
        self._words = {
            n: frozenset(
                w for cell in self._rows[n] for w in words_in(cell) if len(w) > 1 or not w.isascii()
            )
            for n in sorted({*self.class_list.students, *self.class_list.doubtful_rows})
        }
        self._folded = {n: frozenset(map(without_umlauts, w)) for n, w in self._words.items()}
        self._names = {n: frozenset(words_in(self._listed(n).name)) for n in self._words}
        self.warnings = list(self.class_list.warnings)

    def _find_column(self, title: str, *, is_chosen: bool) -> int:
        # Canvas and Blackboard append a number to the title of an assignment.
        patterns = [re.escape(title), rf"{re.escape(title)} \(\d+\)"]
        patterns += [f"(?i){pattern}" for pattern in patterns]
        if is_chosen:  # otherwise, "Homework 1" could fill the column "Homework 1 retake"
            patterns.append(f"{re.escape(title)} .*")
        matches = (
            [n for n, cell in enumerate(self._titles) if re.fullmatch(pattern, cell)]
            for pattern in patterns
        )
        found = next(filter(None, matches), [])
        if len(found) != 1:
            raise ScenarioError(
                f"{self.class_list.path} has {len(found)} columns called {title!r}. --column must "
                f"name exactly one column of these: {', '.join(filter(None, self._titles))}."
            )
        return found[0]

    def students(self) -> list[Student]:
        """Everyone in the roster. `other_ids` has all of a student's IDs and email addresses."""
        return list(self.class_list.students.values())

    def student(self, row: int) -> Student:
        """The student in a row, with the ID in the form that the platform's downloads use."""
        student = self.class_list.students[row]
        return student._replace(id=min(ids_in(student.id), key=len)) if self.is_moodle else student

    def match(
        self, students: Sequence[Student], paths: Mapping[Student, str] | None = None
    ) -> dict[Student, int]:
        """The row of each student who can be matched.

        Partial and ambiguous matches are reported in `warnings`, with the student's `paths`.
        """
        by_name = {student: self._rows_by_name(student.name) for student in students}
        by_id = self._rows_by_id([student for student in students if student.id], by_name)
        exact = {s: self._exact_rows(s.name, by_name[s]) for s in students if s not in by_id}
        exact |= by_id
        candidates = {
            s: by_id.get(s, exact[s] & by_name[s] or exact[s] or by_name[s]) for s in students
        }
        demand = Counter(min(rows) for rows in candidates.values() if len(rows) == 1)
        claims: dict[int, list[Student]] = defaultdict(list)
        for student, found in candidates.items():
            label = f"{student.name} (in {paths[student]})" if paths else student.name
            is_partial = len(found) == 1 and len(exact[student]) != 1
            rivals = self._longer_names(student.name) - demand.keys() if is_partial else set()
            is_contested = is_partial and (
                demand[min(found)] > 1 or self._is_only_mentioned(student.name, min(found))
            )
            if len(found) > 1 or rivals or is_contested:
                people = [self._name_and_id(row) for row in sorted(found | rivals)]
                people += ["someone else"] if len(people) == 1 else []
                self.warnings.append(
                    f"{label} isn't matched with the roster, because it may be "
                    f"{' or '.join(people)}. To match it, {_REMEDY}"
                )
            elif found and self.is_moodle and not self._resembles(student, min(found)):
                # Moodle numbers groups and participants separately, so the numbers can collide.
                self.warnings.append(
                    f"{student.name} ({student.id}) has the number of a participant with another "
                    "name. If it is a group, the worksheet needs its column Group."
                )
            elif found and student in by_id and by_name[student] and not found <= by_name[student]:
                self.warnings.append(
                    f"The name and the ID of {student.name} ({student.id}) match different rows "
                    "of the roster."
                )
            elif found:
                claims[min(found)].append(student)
                if is_partial:
                    self.warnings.append(
                        f"{label} is graded as {self._name_and_id(min(found))}, but isn't an exact "
                        f"match. If that is the wrong student, {_REMEDY}"
                    )
        matched: dict[Student, int] = {}
        for row, claimants in claims.items():
            if len({student.id for student in claimants if student.id}) > 1:
                names = " and ".join(f"{s.name} ({s.id})" for s in claimants if s.id)
                self.warnings.append(f"{names} match the same row of the roster.")
            else:
                matched |= dict.fromkeys(claimants, row)
        if min(matched.values(), default=self._header + 1) <= self._header:
            self._header = -1  # the roster has no header row
        return matched

    def _listed(self, row: int) -> Student:
        return self.class_list.students.get(row, Student(" ".join(filter(None, self._rows[row]))))

    def _name_and_id(self, row: int) -> str:
        listed = self._listed(row)
        return listed.name if listed.id in ("", listed.name) else f"{listed.name} ({listed.id})"

    def _exact_rows(self, name: str, similar: set[int]) -> set[int]:
        """The rows of the students whose full name or ID a name has, if it has anyone's."""
        words = set(words_in(name))
        rows = similar | {n for n, known in self._names.items() if known <= words}
        evidence = {n: exactness(self._listed(n), name) for n in rows}
        best: tuple[bool, ...] = max(evidence.values(), default=(False,))
        if not any(best) or (not best[0] and len(similar) > 1):
            return set()  # one student's account, such as `dan`, may be another's first name
        return {n for n in rows if evidence[n] == best}

    def _longer_names(self, name: str) -> set[int]:
        """The rows whose names this one may abbreviate, as Dan abbreviates Daniel."""
        words = [word for word in words_in(name) if not NOT_PART_OF_A_NAME.fullmatch(word)]
        return {
            n
            for n, known in self._names.items()
            if words and all(any(full.startswith(word) for full in known) for word in words)
        }

    def _is_only_mentioned(self, name: str, row: int) -> bool:
        """Whether a name is in another column than the student's name, such as `Lab partner`."""
        listed = self._listed(row)
        cells = zip(self._titles, self._rows[row], strict=True)
        return are_comparable(listed, name) and any(
            title and " " in cell.strip() and cell.strip() not in listed.name
            for title, cell in cells
            if is_same_name(cell, name)
        )

    def _resembles(self, student: Student, row: int) -> bool:
        listed = self.class_list.students.get(row, Student(""))
        has_word = not self._words[row].isdisjoint(w for w in words_in(student.name) if w.isalpha())
        is_similar = may_be_same(
            Student(listed.name, other_ids=listed.other_ids), Student(student.name)
        )
        return has_word or is_similar

    def _rows_by_id(
        self, students: list[Student], by_name: dict[Student, set[int]]
    ) -> dict[Student, set[int]]:
        """Return the rows that contain each student's ID, using the best-matching column.

        Return {} if no column matches.
        """
        best: dict[Student, set[int]] = {}
        best_score = 0
        for column in range(self._width):
            index: dict[str, set[int]] = defaultdict(set)
            for row in self._words:
                for value in ids_in(self._rows[row][column]):
                    index[value].add(row)
            found = {}
            for student in students:
                matches = (index[value.casefold()] for value in (student.id, *student.other_ids))
                found[student] = next(filter(None, matches), set())
            # A spreadsheet may have removed the leading zeros, from either side.
            taken = {row for rows in found.values() for row in rows}
            unpadded: dict[str, set[int]] = defaultdict(set)
            for value, rows in index.items():
                unpadded[without_zeros(value)] |= rows - taken
            found = {s: rows or unpadded[without_zeros(s.id)] for s, rows in found.items()}
            score = sum(
                self._evidence(min(rows), column, by_name[student])
                for student, rows in found.items()
                if len(rows) == 1
            )
            if score > best_score:
                best, best_score = found, score
        return best

    def _evidence(self, row: int, column: int, rows_by_name: set[int]) -> int:
        """How strongly one matching cell indicates that its column holds the IDs.

        A column of unrelated numbers may match some IDs by chance, but the names in those rows
        won't match.
        """
        if rows_by_name:
            return 1 if row in rows_by_name else -2
        is_number = self._rows[row][column].strip().isdigit()
        return int(not is_number or bool(_ID_TITLE.search(self._titles[column])))

    def _rows_by_name(self, name: str) -> set[int]:
        words = words_in(name)
        letters = [word for word in words if not NOT_PART_OF_A_NAME.fullmatch(word)]
        numbers = [word for word in words if word.isdigit()]
        if not letters:
            return {n for n, known in self._words.items() if words and known.issuperset(words)}
        plain, folded = "".join(letters), "".join(map(without_umlauts, letters))
        found = {n for n, known in self._words.items() if is_made_of(plain, known)}
        found = found or {n for n, known in self._folded.items() if is_made_of(folded, known)}
        # A number distinguishes students with the same name, as in `ann-1001` and `ann-1002`.
        return {n for n in found if self._words[n].issuperset(numbers)} or found

    def unmatched(self, works: Sequence[StudentWork]) -> dict[str, list[str]]:
        """The rows that have no submission and the students who have no row, grouped by heading."""
        taken = {work.roster_row for work in works}
        absent = [self._describe(n) for n in self.class_list.students if n not in taken]
        strangers = [work.learner for work in works if work.roster_row is None]
        found = {"No submission": absent, "Not matched with the roster": strangers}
        return {heading: names for heading, names in found.items() if names}

    def _describe(self, row: int) -> str:
        if self.is_moodle or self.is_canvas_export:  # their rows are too long to read
            student = self.student(row)
            return f"{student.name} ({student.id})"
        return " ".join(filter(None, self._rows[row]))

    def check_maximum(self, points: float) -> None:
        """Raise ScenarioError if the platform's maximum differs from the total of the tasks."""
        cells = []
        if self.is_moodle:
            cells = [
                self.class_list.cell(row, _MOODLE_MAXIMUM) for row in self.class_list.students
            ][-1:]
        elif self._is_canvas and self._column is not None:
            cells = [row[self._column] for row in self._rows if "Points Possible" in row[0]]
        for cell in cells:
            if re.fullmatch(r"\d+([.,]\d+)?", cell) and float(cell.replace(",", ".")) != points:
                raise ScenarioError(
                    f"the gradebook's maximum is {cell}, but the tasks total {points:g} points. "
                    "Change one of the two, or leave out --csv and enter the grades yourself."
                )

    def changed_grades(self, grades: Sequence[Grade]) -> Iterator[str]:
        """Yield a warning for each grade in the roster that `table` replaces with another one."""
        for grade in grades:
            row, new = grade.work.roster_row, f"{grade.total:g}"
            if self._column is None or row is None or not grade.has_total:
                continue
            old = self._rows[row][self._column].strip()
            is_number = re.fullmatch(r"\d+([.,]\d+)?", old)
            is_same = is_number and float(old.replace(",", ".")) == float(new)
            if old not in ("", "-") and not is_same:
                yield f"The grade of {grade.work.name} changes from {old} to {new}."

    def table(self, grades: Sequence[Grade]) -> list[list[str]]:
        """A copy of the roster with the grades."""
        header, *body = grade_rows(grades)
        titles = [title for title in header if title not in ("learner", "id")]
        if not self._adds_details:
            # Moodle ignores columns that it doesn't know. Other platforms import them as grades.
            extra = ["problems"] if self.is_moodle else []
            titles = ["points"] if self._column is None else extra
        table = [row + [""] * len(titles) for row in self._rows]
        if self._header >= 0:
            table[self._header][self._width :] = titles
        for grade, row in zip(grades, body, strict=True):
            cells = dict(zip(header, map(self._localized, row), strict=True))
            added, number = [cells[title] for title in titles], grade.work.roster_row
            if number is not None:
                table[number][self._width :] = added
                if self._column is not None and cells["points"]:
                    table[number][self._column] = cells["points"]
                    self._add_comment(table[number], grade)
            elif self._column is None and not self._is_canvas:  # platforms reject unknown students
                table.append([row[0], *[""] * (self._width - 1), *added])
        return self._for_canvas(table, grades) if self.is_canvas_export else table

    def _add_comment(self, row: list[str], grade: Grade) -> None:
        """Fill in Moodle's feedback comment, or update ours. The lecturer's words are kept."""
        if self.is_moodle and _MOODLE_COMMENTS in self._titles:
            column = self._titles.index(_MOODLE_COMMENTS)
            old = row[column].strip()
            if (own := _OWN_COMMENT.search(old)) or not old:
                points = (
                    f"{name}: {grade.shown(name).replace('–', 'not attempted')}"
                    for name in grade.points
                    if grade.points[name] or name != LATE_PENALTY
                )
                # Moodle shows the comment as HTML.
                text = xml(t"{_COMMENT_START}{', '.join(points)}.")
                row[column] = old.replace(own[0], text) if own else text

    def _for_canvas(self, table: list[list[str]], grades: Sequence[Grade]) -> list[list[str]]:
        """Remove every cell that isn't a new grade or the identity of a graded student.

        Canvas imports all cells, even empty ones, so an old export would undo later changes.
        """
        graded = {grade.work.roster_row for grade in grades if grade.has_total}
        columns = [n for n, t in enumerate(self._titles) if t.casefold() in _CANVAS_STUDENT_COLUMNS]
        columns.append(self._width if self._column is None else self._column)
        return [
            [row[column] for column in columns]
            for n, row in enumerate(table)
            if n == self._header or n in graded or _CANVAS_SETTINGS.match("".join(row).strip())
        ]

    def _localized(self, cell: str) -> str:
        """Use a decimal comma if the roster's columns are separated by semicolons."""
        is_number = re.fullmatch(r"-?\d+\.\d+", cell)
        return cell.replace(".", ",") if is_number and self.delimiter == ";" else cell
