"""Finds the header, the students and their groups in a class list.

A list may have title lines, subheadings, notes, totals and extra columns, or no header at all.
Whenever a row might be either a student or something else, a warning says how it was read.
"""

import re
import unicodedata
from collections.abc import Sequence
from itertools import pairwise
from pathlib import Path

from clusterlab.classroom.grading.rosters.names import words_in
from clusterlab.classroom.grading.rosters.spreadsheets import is_garbled, read_sheet
from clusterlab.classroom.grading.submissions.archives import printable
from clusterlab.classroom.grading.submissions.layouts import Student
from clusterlab.core.errors import ScenarioError
from clusterlab.core.files.spreadsheets import SAVE_AS_UTF8

# The patterns for titles apply to the result of `_plain`.
_PERSON = (
    r"(student|learner|participant|pupil|member|attendee|candidate|person|alumn[oa]|estudiante"
    r"|alun[oa]|etudiante?|studente|eleve)s?|people|studierender?|student(en|in|i)"
    r"|(kurs)?teilnehmer( ?in(nen)?)?|teilnehmende|студенты?|学生"
)
_PERSON_TITLE = re.compile(_PERSON)
_NAME_TITLE = re.compile(
    rf"(({_PERSON}) ?)?((full|first|last|middle|given|family|preferred|display|sortable|legal|sur"
    r"|fore|vor|nach|familien|vollstandiger|f|l) ?)?names?( s)?"
    rf"( (of )?(the )?({_PERSON})| first| last)*|(last|first|name|surname|vorname|nachname) "
    r"(first|last|vorname|nachname|surname|first name|last name)( name)?"
    r"|last name first name|first name last name|first|last"
    r"|nom( complet| de famille| prenom)?|prenom|nombres?( completo)?|apellido ?s?|nome( completo)?"
    r"|cognome|sobrenome|(voor|achter|volledige )?naam|(for|etter|efter)?na[mv]n|imie( i nazwisko)?"
    r"|nazwisko( i imie)?|jmeno|prijmeni|ad soyad|adi soyadi|adi|soyadi"
    r"|имя|фамилия|отчество|фио|полное имя|姓名|氏名|名前"
    rf"|{unicodedata.normalize('NFKD', '이름|성명')}"
)
_OTHER_NAME_TITLE = re.compile(r"(middle|preferred|display|sortable) ?name")
_ALSO_A_NAME = ("first", "last", "adi")
_ID_TITLE = re.compile(
    r"id\b|\bids\b|ident|user|login|account|matri|mail|number|\buni\b|konto|courriel|correo|numer|indeks"
    r"|student ?n[or]\b|roll no|学号|学籍番号"
)
_ONLY_ID_TITLE = re.compile(
    r"(\w+ ){0,2}(ids?|identifier|numbers?|user ?names?|logins?)"
    r"|e? ?mails?( address(es)?| adresse)?"
    r"|(s|u|net|user|student|orgdefined)id|matrikel(nummer| ?nr)?|student ?n[or]|学号|学籍番号"
)
_NOT_PERSONAL = re.compile(r"group|gruppe|team|section|course|room|seat|phone")
_GROUP_TITLE = re.compile(
    r"(project )?(group|team|pair|gruppe|groupe|grupo|gruppo|groep|grupa|equipe|equipo|группа)"
    r"( ?(name|number|no|nr))?"
)
_HEADING = re.compile(
    rf"(({_PERSON}|class|course|list|roster|enrolled|registered|enrollment|attendance|names?|of|the"
    r"|all|my|our|in|teilnehmerliste|namensliste|liste|lista)( |$))+"
)
_SUBHEADING = re.compile(r"(section|group|team|tutorial|lab|gruppe|class) \w{1,3}")
_SUMMARY = re.compile(
    r"(points possible|manual posting|muted|(class |grand |overall )?(totals?|average|mean|median)"
    rf"|count|sum|summe|gesamt|anzahl)( \d+)*( ({_PERSON}))?( \d+)*|\d+ ({_PERSON}|rows|records)"
)
_NOTE = re.compile(r"#+ .*|//.*|.*:|.*: .*|\(.*\)")
_PERSONAL_ID = re.compile(r"\S+@\S+|\w*\d{3,}")
_BULLET = re.compile(r"^([-*•]|\d{1,4}[.)]) +")
_ID_IN_TEXT = re.compile(r"[<(]?([^\s<(]+@[^\s>)]+|\b[a-zA-Z]{0,3}\d{3,})[>)]?")
_HEADER_ROWS_MAX = 30


def _plain(cell: str) -> str:
    return " ".join(words_in(cell))


def _is_title(cell: str) -> bool:
    patterns = (_NAME_TITLE, _PERSON_TITLE, _ONLY_ID_TITLE, _GROUP_TITLE)
    return len(cell) < 60 and any(pattern.fullmatch(_plain(cell)) for pattern in patterns)


def _may_be_id(cell: str) -> bool:
    return bool(re.search(r"[\d@]", cell))


def _filled(row: Sequence[str]) -> list[str]:
    return [cell.strip() for cell in row if cell.strip()]


def _clean_id(cell: str) -> str:
    """Undo what programs do to numbers: pandas writes `1001.0`, and others `="001"` for Excel."""
    return re.sub(r'^(\d+)\.0$|^="(.*)"$', r"\1\2", cell.strip())


class ClassList:
    """A class list.

    Args:
        path: The CSV file.
        column: The title of a column that the file should have, which helps to find the header.

    Raises:
        ScenarioError: If the file can't be read, is empty, or has garbled names.
    """

    def __init__(self, path: Path, column: str | None = None) -> None:
        self.path = path
        sheet = read_sheet(path, _is_title)
        self.delimiter, self.encoding = sheet.delimiter, sheet.encoding
        self.warnings: list[str] = []
        lines = [n for n, row in enumerate(sheet.rows) if _filled(row)]
        if not lines:
            raise ScenarioError(f"{path} is empty: write one student in each row.")
        self.rows = [sheet.rows[n] for n in lines]
        """The rows that aren't empty, padded to the same length."""
        self.header = self._find_header(column)
        """The position of the header in `rows`, or -1 if there is none."""
        self.doubtful_rows: list[int] = []
        """The rows that don't count as students, but that a submission may still match."""
        self._align_with_header()
        self.width = max(n for row in self.rows for n, cell in enumerate(row, 1) if cell.strip())
        self.rows = [(row + [""] * self.width)[: self.width] for row in self.rows]
        body = [n for n in range(self.header + 1, len(self.rows)) if self._may_be_student(n)]
        if self.header < 0 and len(body) > 1:
            gaps = [lines[after] - lines[n] > 1 for n, after in pairwise(body)]
            stands_apart = gaps[0] and len(gaps) > 1 and not any(gaps[1:]) and self.width == 1
            if stands_apart or self._differs_from_the_rest(body):
                self.header = body.pop(0)
                self.doubtful_rows.append(self.header)
                self.warnings.append(
                    f"{self._quoted(self.header)} in {path} was read as a header. If it is a "
                    "student, add a first row with the titles of the columns, such as Name and ID."
                )
        self.titles = [cell.strip() if self.header >= 0 else "" for cell in self.rows[self.header]]
        self.students = self._read_students(body)
        """Each student, by row. `other_ids` has all of the student's IDs and email addresses."""
        self._check_for_damage()

    def _quoted(self, row: int) -> str:
        return repr(printable(" ".join(_filled(self.rows[row])))[:80])

    def _find_header(self, column: str | None) -> int:
        """The first row with the most titles, or -1 if there is none or it's only a heading."""
        rows = self.rows[:_HEADER_ROWS_MAX]
        scores = [
            len(row) if column in row and len(_filled(row)) > 1 else self._count_titles(row)
            for row in rows
        ]
        best = max(range(len(rows)), key=lambda n: (scores[n], len(_filled(rows[n])) > 1))
        if not scores[best]:
            return -1
        below = [_filled(row) for row in self.rows[best + 1 :]]
        is_above_a_table = bool(below) and all(
            len(r) > 1 and any(map(_may_be_id, r)) for r in below
        )
        is_one_cell = _filled(rows[best]) == [rows[best][0].strip()]
        return -1 if is_one_cell and is_above_a_table else best

    def _count_titles(self, row: list[str]) -> int:
        titles = [cell for cell in row if _is_title(cell)]
        if len(titles) != 1 or len(_filled(row)) == 1:
            return len(titles)
        # A single title among other cells may be a surname, or a role such as "Student".
        title = _plain(titles[0])
        if _PERSON_TITLE.fullmatch(title) or _GROUP_TITLE.fullmatch(title):
            is_repeated = any(titles[0] in other for other in self.rows if other != row)
            return int(not is_repeated and not any(map(_PERSONAL_ID.fullmatch, _filled(row))))
        return int(title not in _ALSO_A_NAME)

    def _align_with_header(self) -> None:
        """Repair rows that have more cells than the header."""
        if self.header < 0:
            return
        titles, body = self.rows[self.header], self.rows[self.header + 1 :]
        if body and all(len(row) == len(titles) + 1 and row[0].isdigit() for row in body):
            if not _ID_TITLE.search(_plain(titles[0])):
                titles.insert(0, "")  # R writes no title for the row numbers
            return
        names = self._name_columns(titles)
        if len(names) != 1 or self.delimiter != ",":
            return
        name = names[0]
        for row in body:
            # In `Lee, Ann,1001`, the name lacks its quotation marks.
            if len(row) <= len(titles) or not row[name + 1].strip() or _may_be_id(row[name + 1]):
                continue
            if " " not in row[name].strip() or any(map(_may_be_id, row[len(titles) :])):
                row[name : name + 2] = [f"{row[name]}, {row[name + 1]}"]

    def _may_be_student(self, n: int) -> bool:
        cells = _filled(self.rows[n])
        first = _plain(cells[0])
        if not any(map(_plain, cells)) or _SUMMARY.fullmatch(first):
            return False
        if all(map(_is_title, cells)) or (
            self.header >= 0 and self.rows[n] == self.rows[self.header]
        ):
            return False
        if cells[0].startswith(("# ", "//")):
            return False
        is_heading = _HEADING.fullmatch(first) or _SUBHEADING.fullmatch(first)
        return len(cells) > 1 or not (is_heading or _NOTE.fullmatch(cells[0]))

    def _differs_from_the_rest(self, body: list[int]) -> bool:
        """Whether the first of these rows has a form that sets it apart from all the others.

        A title line above it is removed from `body`.
        """
        while len(body) > 2 and len(_filled(self.rows[body[0]])) == 1:
            if any(len(_filled(self.rows[n])) == 1 for n in body[2:]) or self.width == 1:
                break
            self._skip(body.pop(0))
        first, *others = (self.rows[n] for n in body)
        if not first[0].strip() and _filled(first) == [str(n) for n in range(self.width - 1)]:
            return True  # pandas numbers the columns if they have no titles
        if self.width > 1 and any(map(_PERSONAL_ID.fullmatch, _filled(first))):
            return False
        for cell, *cells in zip(first, *others, strict=True):
            column = _filled(cells)
            if not cell.strip() or 2 * len(column) <= len(cells):
                continue
            if all(map(_may_be_id, column)) and not _may_be_id(cell):
                if not cell.islower() or all(value.isdigit() or "@" in value for value in column):
                    return True
            elif all(value.islower() and " " not in value for value in column):
                if len(column) > 1 and not any(map(str.islower, first)):
                    return True
            elif all(" " in value and not _may_be_id(value) for value in column):
                is_title_line = self.width == 1 and len(column) > 1 and _may_be_id(cell)
                is_enough = self.width == 1 or len(column) > 1
                if is_title_line or (is_enough and " " not in "".join(_filled(first))):
                    return True
        return False

    def _skip(self, row: int) -> None:
        self.doubtful_rows.append(row)
        self.warnings.append(
            f"{self._quoted(row)} in {self.path} was read as a note. If it is a student, fill in "
            "the row like the others."
        )

    @staticmethod
    def _name_columns(titles: Sequence[str]) -> list[int]:
        plain = [_plain(title) for title in titles]
        names = [n for n, title in enumerate(plain) if _NAME_TITLE.fullmatch(title)]
        main = [n for n in names if not _OTHER_NAME_TITLE.fullmatch(plain[n])]
        # "Student" may be a number or a status if another column has the name.
        persons = [n for n, title in enumerate(plain) if _PERSON_TITLE.fullmatch(title)]
        return [n for n in main if plain[n] == "full name"] or main or persons[:1] or names[:1]

    def _columns(self, body: list[int]) -> tuple[list[int], list[int]]:
        """The columns of the name and of the IDs, found by their titles or their content."""
        names = self._name_columns(self.titles)
        ids = [
            n
            for n, title in enumerate(self.titles)
            if _ID_TITLE.search(_plain(title)) and n not in names
            # Canvas ends the title of an assignment with a number.
            if not _NOT_PERSONAL.search(_plain(title)) and not re.search(r"\(\d+\)$", title)
        ]
        columns = [[self.rows[row][n].strip() for row in body] for n in range(self.width)]
        usable = [
            n
            for n, title in enumerate(self.titles)
            if 2 * len(_filled(columns[n])) > len(body)
            and not _GROUP_TITLE.fullmatch(_plain(title))
        ]
        numeric = [n for n in usable if 2 * sum(map(_may_be_id, columns[n])) > len(body)]
        if names:
            numbers = [n for n in names if all(map(str.isdigit, columns[n]))]
            return [n for n in names if n not in numbers] or names, ids
        if ids and any(_ONLY_ID_TITLE.fullmatch(_plain(title)) for title in self.titles):
            # A column with an unknown title holds the names if it has several words in each row.
            words = [n for n in usable if n not in numeric and all(" " in c for c in columns[n])]
            return [n for n in words if len(set(columns[n])) == len(body)][:1], ids
        return _infer_columns(columns, [n for n in usable if n not in numeric], numeric)

    def _read_students(self, body: list[int]) -> dict[int, Student]:
        first = _filled(self.rows[0])
        if len(self.rows) == 1 and self.header < 0 and sum(" " in cell for cell in first) > 2:
            raise ScenarioError(f"{self.path} has only one row: write one student in each row.")
        names, ids = self._columns(body)
        students = {}
        for n in body:
            row = [unicodedata.normalize("NFC", cell) for cell in self.rows[n]]
            name = _BULLET.sub("", " ".join(" ".join(row[column] for column in names).split()))
            row_ids = tuple(filter(None, (_clean_id(row[column]) for column in ids)))
            if self.width == 1:
                if not names or self.header < 0:
                    row_ids = tuple(filter(_may_be_id, row)) or (() if names else row_ids)
                name, row_ids = _split_line(_BULLET.sub("", " ".join(row[0].split())), row_ids)
            elif len(cells := _filled(row)) == 1 and re.search(r"\d.* .* | .*\d{4}", cells[0]):
                self._skip(n)  # such as "Exported on 1 October 2026"
                continue
            if name or row_ids:
                students[n] = Student(name or row_ids[0], row_ids[0] if row_ids else "", row_ids)
            else:
                self._skip(n)
        return students

    def _check_for_damage(self) -> None:
        students = self.students.values()
        if name := next((student.name for student in students if is_garbled(student.name)), None):
            raise ScenarioError(
                f"{self.path} has garbled names, such as {name!r}, because it was once saved in "
                "an encoding that lacks or changes their letters. Correct the names or export the "
                f"list again, and {SAVE_AS_UTF8}."
            )
        ids = (value for student in students for value in student.other_ids)
        if number := next(
            (value for value in ids if re.fullmatch(r"\d[.,]\d+E\+\d+", value)), None
        ):
            self.warnings.append(
                f"{self.path} has IDs that a spreadsheet rounded, such as {number}. Export the "
                "list again, and format the column as text."
            )

    def cell(self, row: int, title: str) -> str:
        """A row's text in the column with this title, in any case, or "" if there is none."""
        cells = zip(self.titles, self.rows[row], strict=True)
        return next(
            (cell.strip() for heading, cell in cells if heading.casefold() == title.casefold()), ""
        )

    def has_columns(self, *titles: str) -> bool:
        """Whether the header has all of these titles, in any case."""
        return set(map(str.casefold, titles)) <= set(map(str.casefold, self.titles))

    def groups(self) -> dict[str, list[int]]:
        """The rows of each group's members, if the list has a column such as `Group`."""
        found: dict[str, list[int]] = {}
        title = next(
            (heading for heading in self.titles if _GROUP_TITLE.fullmatch(_plain(heading))), None
        )
        for row in self.students if title else ():
            if name := self.cell(row, title or ""):
                found.setdefault(name, []).append(row)
        return found


def _infer_columns(
    columns: list[list[str]], text: list[int], numeric: list[int]
) -> tuple[list[int], list[int]]:
    """The columns of the name and of the IDs in a list whose titles are missing or unknown.

    `text` and `numeric` are the columns in which most cells have words, or else may be IDs.
    """
    count = len(columns[0])
    counters = [[str(n) for n in range(start, start + count)] for start in (0, 1)]
    ids = {n for n in numeric if columns[n] not in counters}
    for n, cells in enumerate(map(_filled, columns)):
        is_account = n in text[1:] and all(cell.islower() and " " not in cell for cell in cells)
        is_account = is_account and not "".join(columns[text[0]]).islower()
        if is_account or (cells and all(map(_PERSONAL_ID.fullmatch, cells))):
            ids.add(n)
    # The name ends at an ID or a role. A sparse column between two of its parts has middle names.
    names: list[int] = []
    for n in range(text[0], text[-1] + 1) if text else ():
        if n in ids or n in numeric or (n in text and all(map(_is_title, _filled(columns[n])))):
            break
        names.append(n)
    return names, sorted(ids) or numeric


def _split_line(text: str, ids: tuple[str, ...]) -> tuple[str, tuple[str, ...]]:
    """Separate the name from the IDs in a line such as `Ann Lee <ann@example.org>`."""
    name = " ".join(_ID_IN_TEXT.sub("", text).split()).strip(" -–,")
    if " " in name and (found := _ID_IN_TEXT.findall(text)):
        return name, tuple(found)
    return ("", (_clean_id(text),)) if ids else (text, ())
