"""Each file goes to the right student, or is reported. No answer is run in these tests."""

import csv
import io
import struct
import zipfile

import pytest

from clusterlab.classroom.grading.grades import Grade, StudentWork
from clusterlab.classroom.grading.reports.tables import save_csv
from clusterlab.classroom.grading.rosters.roster import Roster
from clusterlab.classroom.grading.submissions import archives
from clusterlab.classroom.grading.submissions.layouts import Student
from clusterlab.classroom.grading.submissions.reading import read_class
from clusterlab.core.errors import ScenarioError
from clusterlab.workspace.my_labs import labs_folder
from tools.sample_class import notebook

LAB = "15_raft_election"


def signed(mark):
    """A notebook whose answer is this mark, so that a test can see who received it."""
    return notebook(f"check_exercise('12/histories', {mark!r})")


def marks(work):
    attempts = work.answers.get("12/histories", ())
    return "".join(sorted(attempt.source.sources[-1][1][-2] for attempt in attempts))


def zipped(files, method=zipfile.ZIP_DEFLATED):
    buffer = io.BytesIO()
    with zipfile.ZipFile(buffer, "w", method) as archive:
        for name, data in files.items():
            archive.writestr(name, data)
    return buffer.getvalue()


@pytest.fixture(params=["folder", "zip"])
def read(request, tmp_path):
    """Reads a class with these files. A one-letter file stands for a notebook with that mark."""

    def read(files, roster=None):
        files = {name: signed(data) if len(data) == 1 else data for name, data in files.items()}
        source = tmp_path / "download"
        if request.param == "zip":
            source = source.with_suffix(".zip")
            source.write_bytes(zipped(files))
        else:
            for name, data in files.items():
                (source / name).parent.mkdir(parents=True, exist_ok=True)
                (source / name).write_bytes(data if isinstance(data, bytes) else data.encode())
        return read_class(source, roster)

    return read


def received(class_):
    return {work.learner: marks(work) for work in class_.works}


NAMESAKES = "Kim (11)", "Kim (12)"
LAYOUTS = {
    "Moodle": ("Kim_1{}_assignsubmission_file/x.ipynb", NAMESAKES),
    "older Moodle": ("Kim_1{}_assignsubmission_file_/x.ipynb", NAMESAKES),
    "Moodle without folders": ("Kim_1{}_assignsubmission_file_x.ipynb", NAMESAKES),
    "Canvas": ("Kim_1{0}_90{0}_x-1.ipynb", NAMESAKES),
    "Canvas, anonymous": ("anon_aB3d{0}_90{0}_x.ipynb", ("anon_aB3d1", "anon_aB3d2")),
    "Brightspace": ("1{}-77 - Kim - Oct 1, 2026 105 PM/x.ipynb", NAMESAKES),
    "Brightspace, flat": ("1{}-77 - Kim - Oct 1, 2026 1_05 PM - x.ipynb", NAMESAKES),
    "Blackboard": ("HW_1_200{}_attempt_2026-10-01-12-00-00_x.ipynb", ("2001", "2002")),
    "Gradescope without metadata": ("e/submission_{}/x.ipynb", ("submission_1", "submission_2")),
    "nbgrader": ("course/submitted/ps{}/lab15/x.ipynb", ("ps1", "ps2")),
    "GitHub Classroom": ("raft-submissions/raft-kim-{}/x.ipynb", ("kim-1", "kim-2")),
    "numeric folders": ("100{}/x.ipynb", ("1001", "1002")),
    "numbered students": ("class/student{}/x.ipynb", ("student1", "student2")),
    "numbered files": ("s-{}.ipynb", ("s-1", "s-2")),
    "resembles Canvas": ("raft_15_2026_k{}.ipynb", ("raft_15_2026_k1", "raft_15_2026_k2")),
    "sections": ("section{0}/kim{0}/x.ipynb", ("kim1", "kim2")),
    "a name after the lab's": (f"Kopie von {LAB} kim{{}} - Copy.ipynb.txt", ("kim1", "kim2")),
    "no names": (f"{LAB} ({{}}).ipynb", (f"{LAB} (1)", f"{LAB} (2)")),
}  # fmt: skip


@pytest.mark.parametrize("layout", LAYOUTS)
def test_two_students_are_never_merged(layout, read):
    pattern, (first, second) = LAYOUTS[layout]
    class_ = read({pattern.format(1): "A", pattern.format(2): "B", "roster.csv": "ID,Name"})
    assert received(class_) == {first: "A", second: "B"}


@pytest.mark.parametrize(
    "pattern",
    [f"{LAB}_2026_10_01T12_00_0{{}}_123456", "raft_2026_10_01T12_00_0{}_123456", "my-labs ({})"],
)
def test_each_zip_file_without_a_name_is_one_student(pattern, read):
    names = [pattern.format(n) for n in (1, 2)]
    files = {
        f"{n}.zip": zipped({"raft.ipynb": signed(m)}) for n, m in zip(names, "AB", strict=True)
    }
    assert received(read(files)) == dict(zip(names, "AB", strict=True))


def test_gradescope_s_metadata_names_every_member_of_a_group(read):
    metadata = (
        "submission_1:\n  :submitters:\n  - {':name': Kim, ':sid': '011'}\n"
        "submission_2:\n  :submitters:\n  - :name: Kim\n    :sid: 012\n"
        "  - :name: Ola\n    :email: ola@example.org\n"
    )
    files = {"submission_metadata.yml": metadata, "submission_1/x.py": "x = 1"}
    files |= {"submission_1/x.ipynb": "A", "submission_2/x.ipynb": "B"}
    class_ = read({f"assignment_7_export/{name}": data for name, data in files.items()})
    assert received(class_) == {"Kim (011)": "A", "Kim (012)": "B", "Ola": "B"}


def test_all_files_of_a_canvas_submission_count(read):
    class_ = read({"kim_LATE_1_7_part-1.ipynb": "A", "kim_LATE_1_8_part-2.ipynb": "B"})
    assert received(class_) == {"kim": "AB"}
    assert class_.works[0].late


@pytest.mark.parametrize(
    ("earlier", "later"),
    [
        ("L_kim_attempt_2026-10-01-12-00-00_x.ipynb", "L_kim_attempt_2026-10-02-09-00-00_x.ipynb"),
        ("1-7 - kim - Sep 9, 2026 905 AM/x.ipynb", "1-7 - kim - Sep 9, 2026 105 PM/x.ipynb"),
    ],
)
def test_a_later_attempt_replaces_an_earlier_one(earlier, later, read):
    (work,) = read({earlier: "A", later: "B"}).works
    assert (work.learner, marks(work)) == ("kim", "B")
    assert work.skipped == (f"{earlier} (replaced by a later attempt, {later})",)


def test_a_student_s_file_names_cannot_assign_work_to_another(read):
    inner = zipped({"ola_2_8_x.ipynb": signed("B"), "../ola_2_8_y.ipynb": signed("C")})
    files = {"kim_1_7_ola_2_assignsubmission_file.ipynb": "A", "kim_1_6_z.zip": inner}
    assert received(read({**files, "ola_2_8_x.ipynb": "D"})) == {"kim": "AB", "ola": "D"}


def test_a_folder_that_may_hold_several_students_is_not_graded(read):
    class_ = read({"monday/ann/x.ipynb": "A", "monday/ben/x.ipynb": "B", "cem/x.ipynb": "C"})
    assert received(class_) == {"cem": "C", "monday": ""}
    assert "may be from different students" in class_.works[1].problems[0]


def test_namesakes_in_two_sections_are_not_merged(read):
    class_ = read({"section1/kim.ipynb": "A", "section2/kim.ipynb": "B", "section2/ola.ipynb": "C"})
    assert received(class_) == {"kim": "", "ola": "C"}
    assert class_.works[0].is_ambiguous


def test_a_layout_that_is_entirely_ambiguous_is_refused(read):
    with pytest.raises(ScenarioError, match="ambiguous"):
        read({f"{day}/{n}.ipynb": "A" for day in ("monday", "friday") for n in ("ann", "ben")})


def test_one_student_s_labs_make_one_row(read):
    files = {f"{LAB}/{LAB}.ipynb": "A", "lab14/lab14.ipynb": notebook(), "progress.jsonl": "{}"}
    assert received(read({f"ann/my-labs/{name}": data for name, data in files.items()})) == {
        "ann": "A"
    }


def test_a_lone_student_s_copy_of_a_handout_makes_one_row(read):
    files = {"ann/checksums.json": "{}", "ann/ds/__init__.py": "", "ann/ds/highest.py": "x = 1"}
    class_ = read(files | {"ann/labs/50_highest/50_highest.ipynb": "A"})
    assert received(class_) == {"ann": "A"}


def test_the_templates_and_examples_of_a_lab_are_not_a_student_s_answers(read):
    (path,) = labs_folder().glob("12_*/*.ipynb")
    (work,) = read({"ann/x.ipynb": path.read_bytes()}).works
    assert work.answers == {"12/histories": [], "12/merge": []}


def test_spellings_of_a_name_make_one_row(read):
    class_ = read({"Zoe\u0308 Lee/x.ipynb": "A", "zo\u00eb_lee.ipynb": "B"})
    assert received(class_) == {"Zo\u00eb Lee": "AB"}


def test_every_file_that_is_not_graded_is_listed(read):
    files = {"ann/x.ipynb": "A", "ann/.ipynb_checkpoints/x.ipynb": "B", "ann/plot.png": "png"}
    class_ = read({**files, "ben.pdf": "pdf", "notes.csv": "csv", "progress.jsonl": "{}"})
    ann, ben = class_.works
    skipped = {line.partition(" (")[0] for line in (*class_.skipped, *ann.skipped, *ben.skipped)}
    assert skipped == {
        *("ann/.ipynb_checkpoints", "ann/plot.png", "ben.pdf", "notes.csv", "progress.jsonl")
    }
    assert "No submitted file is a notebook" in ben.problems[0]


def declaring(size, names):
    """A small zip file whose directory says that each member has this size."""
    data = bytearray(zipped(dict.fromkeys(names, signed("B"))))
    start = -1
    while (start := data.find(b"PK\x01\x02", start + 1)) >= 0:
        struct.pack_into("<I", data, start + 24, size)
    return bytes(data)


GOOD = zipped({"x.ipynb": signed("B")})
BAD_ARCHIVES = {
    "truncated": (GOOD[:-30], "damaged zip file"),
    "corrupted": (GOOD[:40] + b"\xff" * 30 + GOOD[70:], "can't be read"),
    "empty": (zipped({}), "empty zip file"),
    "one large file": (declaring(50 << 20, ["x.ipynb"]), "larger than 20 MB"),
    "many large files": (declaring(19 << 20, [f"{n}.ipynb" for n in range(9)]), "too large"),
    "many files": (zipped({f"{n}.py": "" for n in range(501)}), "too large"),
    "a large zip file": (declaring(1 << 30, ["x.zip"]), "too large"),
    "larger than declared": (declaring(10, ["x.ipynb"]), "can't be read"),
    "unbounded compression": (zipped({"x.ipynb": "{}"}, zipfile.ZIP_BZIP2), "only the standard"),
    "deeply nested": (zipped({"a.zip": zipped({"b.zip": zipped({"c.zip": GOOD})})}), "nested"),
}


@pytest.mark.parametrize("kind", BAD_ARCHIVES)
def test_a_bad_archive_only_affects_its_student(kind, read):
    data, message = BAD_ARCHIVES[kind]
    ann, ben = read({"ann_1_2_lab.zip": data, "ben_3_4_lab.zip": GOOD}).works
    assert (ann.learner, marks(ann), ben.learner, marks(ben)) == ("ann", "", "ben", "B")
    assert message in ann.problems[0]


@pytest.mark.long
def test_the_limit_per_student_also_applies_outside_zip_files(read):
    files = {f"ann/{n}.py": "x = 1" for n in range(archives.SUBMISSION_FILES)}
    ann, ben = read({**files, "ann/x.ipynb": "A", "ben/x.ipynb": "B"}).works
    assert (marks(ann), marks(ben), ben.problems) == ("A", "B", ())
    assert "Some files were skipped" in ann.problems[0]


def roster_of(tmp_path, text, column=None, encoding="utf-8"):
    (tmp_path / "roster.csv").write_bytes(text.encode(encoding))
    return Roster(tmp_path / "roster.csv", column)


CANVAS = 'Student,ID,Lab 15 (77)\n  Points Possible,,3\n"Kim, Min",11,\n"Kim, Min",12,2\nTotal,,2\n'


@pytest.mark.parametrize(
    "text",
    [
        "Name,Room,ID\nKim Min,12,11\nKim Min,12,12\n",
        "Identifier,Name\nParticipant 11,Kim Min\nTeilnehmer/in12,Kim Min\n",
        "OrgDefinedId,Name\n#11,金 敏\n#12,金 敏\n",
        "Email\n11@example.org\n12@example.org\n",
    ],
)
def test_students_are_matched_by_id(text, tmp_path):
    students = [Student("kimmin", "12"), Student("kimmin", "11")]
    assert roster_of(tmp_path, text).match(students) == {students[0]: 2, students[1]: 1}


def test_a_column_of_unrelated_numbers_is_not_mistaken_for_ids(tmp_path):
    students = [Student("Erin Guo", "2"), Student("李 小例", "1")]
    roster = roster_of(tmp_path, "No,Name\n1,Guo Erin\n2,李 小例\n")
    assert roster.match(students) == {students[0]: 1, students[1]: 2}


def test_anonymous_students_are_not_matched_with_row_numbers(tmp_path):
    assert roster_of(tmp_path, "No,Name\n1,Ann\n2,Ben\n").match([Student("Participant", "2")]) == {}


@pytest.mark.parametrize("rows", [1, 2])
def test_namesakes_stay_unmatched_if_the_roster_has_no_ids(rows, tmp_path):
    roster = roster_of(tmp_path, "Name\n" + "Kim Min\n" * rows)
    assert roster.match([Student("Kim Min", "11"), Student("Kim Min", "12")]) == {}
    assert roster.warnings


def test_an_unknown_id_does_not_get_the_row_of_a_namesake(tmp_path):
    students = [Student("Ann", "1"), Student("Kim", "99")]
    assert roster_of(tmp_path, "Name,ID\nAnn,1\nKim,2\n").match(students) == {students[0]: 1}


@pytest.mark.parametrize(
    ("listed", "rows", "reported"),
    [
        ("Dan Wu,1002|Daniel Kim,1003", {"Dan": None, "Dan Wu": 1}, ["Dan"]),
        ("Dan Wu,1002|Daniel Kim,1003", {"Dan": None}, ["Dan"]),
        ("Dan Wu,dan@example.org", {"Dan": None, "Dan Wu": 1}, ["Dan"]),
        ("Dan Wu,1002|Daniel Kim,1003", {"Dan": 1, "Daniel": 2}, ["Dan", "Daniel"]),
        ("Dan Wu,1002|Daniel Kim,dan@example.org", {"Dan": None}, ["Dan"]),
        ("Mary Ann Lee,1001", {"Ann Lee": None, "Mary Ann Lee": 1}, ["Ann Lee"]),
        ("Mary Ann Lee,1001|Ann Lee,1002", {"Ann Lee": 2, "lee_mary_ann": 1}, []),
        ("Ann Lee,1001,Bob Ray|Bob Ray,1002,Ann Lee", {"Ann Lee": 1, "rayBob v2": 2}, []),
        ("Ann Lee,1001,Bob Ray", {"Bob Ray": None}, ["Bob Ray"]),
        ("Ann Lee,1001", {"Ann Lee 1001": 1, "Ann Lee 1007": None}, ["Ann Lee 1007"]),
        ("Al Wu,1001|Al Wu,s77", {"Al Wu": None, "al-1001": 1, "Al Wu s77": 2}, ["Al Wu"]),
        ("Jo Ek,1001", {"Jo Ek": 1, "Joe Ek": None}, ["Joe Ek"]),
        ("Li Li,1|Al B. Wu,2|Al Wu,3", {"Li Li": 1, "Al B Wu": 2, "Al Wu": 3}, []),
        ("Jo von Bülow,1|Al Wu,awu@example.org", {"buelow_jo_von": 1, "awu": 2}, []),
    ],
)
def test_a_name_matches_exactly_or_is_reported(listed, rows, reported, tmp_path):
    roster = roster_of(tmp_path, "Name,ID,Lab partner\n" + listed.replace("|", "\n"))
    found = roster.match([*map(Student, rows)], {Student(name): f"{name}.py" for name in rows})
    assert {name: found.get(Student(name)) for name in rows} == rows
    assert [warning.partition(".py)")[0] for warning in roster.warnings] == [
        f"{name} (in {name}" for name in reported
    ]


def test_merged_submissions_and_partial_names_are_reported_with_their_files(read, tmp_path):
    files = {"Bob Ray.ipynb": "A", "Bob Ray (1).ipynb": "B", "Bob.ipynb": "C"}
    files |= {"Al Wu/x.ipynb": "D", "Al Wu/y.ipynb": "E", "Al Wu.pdf": "pdf"}
    class_ = read(files, roster_of(tmp_path, "Name\nBob Ray\nAl Wu\n"))
    assert {work.roster_row: marks(work) for work in class_.works} == {1: "AB", 2: "DE", None: "C"}
    merged, partial = class_.warnings
    assert all(text in merged for text in ("Bob Ray.ipynb", "Bob Ray (1).ipynb", "together"))
    assert partial.startswith("Bob (in Bob.ipynb) isn't matched")


def graded(name, row):
    return Grade(StudentWork(name, late=False, answers={}, roster_row=row), {}, {"15/x": 1.5}, 2.0)


def test_summary_rows_are_not_students(tmp_path):
    unmatched = roster_of(tmp_path, CANVAS).unmatched([graded("kim", 2).work])
    assert unmatched == {"No submission": ["Kim, Min (12)"]}


def test_a_named_column_is_filled_and_nothing_is_added(tmp_path):
    table = roster_of(tmp_path, CANVAS, "Lab 15").table([graded("kim", 2), graded("who", None)])
    assert [row[2:] for row in table] == [["Lab 15 (77)"], ["3"], ["1.5"]]


def test_a_canvas_gradebook_gains_only_one_column(tmp_path):
    assert roster_of(tmp_path, CANVAS).table([graded("kim", 2)])[0] == ["Student", "ID", "points"]


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16"])
def test_a_roster_from_excel_comes_back_in_the_same_form(encoding, tmp_path):
    text = 'Kurs 7;;;\r\nName;Vorname;Konto;\r\nMüller;Änne;amue;\r\n"O\'Neil; Jr.";Bo;+49 30;\r\n'
    roster = roster_of(tmp_path, f"{text}=Lee;Ann;-;\r\nLee;Bert;bl;\r\n", encoding=encoding)
    names = ("mueller_aenne", "Änne Müller", "2026-12-24 Bo ONeil jr v2", "leeann", "lee")
    rows = roster.match([Student(name) for name in names])
    assert [rows.get(Student(name)) for name in names] == [2, 2, 3, 4, None]
    grades = [graded(name, rows.get(Student(name))) for name in names[1:]]
    save_csv(roster.table(grades), tmp_path / "grades.csv", roster.delimiter, roster.encoding)
    text = (tmp_path / "grades.csv").read_bytes().decode(encoding)
    assert list(csv.reader(io.StringIO(text), delimiter=";")) == [
        ["Kurs 7", "", "", "", "", "", ""],
        ["Name", "Vorname", "Konto", "late", "points", "15/x", "problems"],
        ["Müller", "Änne", "amue", "", "1,5", "–", ""],
        ["O'Neil; Jr.", "Bo", "+49 30", "", "1,5", "–", ""],
        ["'=Lee", "Ann", "-", "", "1,5", "–", ""],
        ["Lee", "Bert", "bl", "", "", "", ""],
        ["lee", "", "", "", "1,5", "–", ""],
    ]
