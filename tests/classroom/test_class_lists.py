"""A class list gives the same students however it was saved, or a message that says why not."""

import pytest

from clusterlab.classroom.grading.rosters.class_lists import ClassList
from clusterlab.classroom.grading.rosters.roster import Roster
from clusterlab.classroom.grading.submissions.layouts import Student
from clusterlab.cli import main
from clusterlab.core.errors import ScenarioError

ROWS = "Mia Novak,4711\nOmar Diaz,4712\n"
NAMES = "Mia Novak\nOmar Diaz\n"
WITH_IDS = [("Mia Novak", "4711"), ("Omar Diaz", "4712")]


@pytest.fixture
def read(tmp_path):
    def read(text, encoding="utf-8"):
        (tmp_path / "class.csv").write_bytes(text if type(text) is bytes else text.encode(encoding))
        return ClassList(tmp_path / "class.csv")

    return read


def listed(class_list):
    return [(student.name, *student.other_ids) for student in class_list.students.values()]


@pytest.mark.parametrize(
    "text",
    [
        f"Name,ID\n{ROWS}",
        ROWS,
        f"NAME , student_id\n{ROWS}",
        f"Student Name,Student No.\n{ROWS}",
        f"Students,IDs\n{ROWS}",
        f"Name of student,SID\n{ROWS}",
        f"Teilnehmer/in,Matrikelnummer\n{ROWS}",
        f"Imię i nazwisko,Numer indeksu\n{ROWS}",
        f"姓名,学号\n{ROWS}",
        f"Who,ID\n{ROWS}",
        "Surname,ID,2030\nMia Novak,4711,\nOmar Diaz,4712,\n",
        "Full name,First name,Preferred name,ID\nMia Novak,Mia,M,4711\nOmar Diaz,Omar,O,4712\n",
        "Mia Novak,4711,Student\nOmar Diaz,4712,Student\n",
        f"Students\n{ROWS}",
        f"Distributed Systems,Fall 2030,Room 4\n\nName,ID\n{ROWS}",
        f"Students,\nName,ID\n,\n{ROWS},\n",
        f"# exported 2030-01-31\nName,ID\n{ROWS}",
        f"sep=,\nName,ID\n{ROWS}",
        f"Name,ID\n{ROWS}Total,2\n",
        f"Name,ID\n{ROWS}2 students,\nExported: today,\n",
        "Name,ID,\nMia Novak,4711,\nOmar Diaz,4712,repeats the course\n",
        "Name,ID\nMia Novak,4711\nOmar Diaz,4712,repeats the course\n",
        "Mia Novak,4711,\nOmar Diaz,4712,repeats the course\n",
        ",Name,ID\n0,Mia Novak,4711.0\n1,Omar Diaz,4712.0\n",
        '"Name","ID"\n"1","Mia Novak",4711\n"2","Omar Diaz",4712\n',
        "1,Mia Novak,4711\n2,Omar Diaz,4712\n",
        ",,\n,Name,ID\n,Mia Novak,4711\n,Omar Diaz,4712\n",
        "Name,ID\nMia Novak,4711\n\ufeffName,ID\nOmar Diaz,4712\n",
        "Name,ID\nSection A,\nMia Novak,4711\nSection B,\nOmar Diaz,4712\n",
        "Name,ID,Group number,Phone number\nMia Novak,4711,1,555\nOmar Diaz,4712,1,556\n",
        'Name, ID\n"Mia\xa0Novak", "4711"\n Omar  Diaz ,="4712"\n',
        "Name;ID;Notes\nMia Novak;4711;a, b, c, d, e\nOmar Diaz;4712;f, g, h, i\n",
        "First name\tLast name\tID\rMia\tNovak\t4711\rOmar\tDiaz\t4712\r",
        "| Name | ID |\n|---|---|\n| Mia Novak | 4711 |\n| Omar Diaz | 4712 |\n",
        "Mia Novak (4711)\nOmar Diaz 4712\n",
    ],
)
def test_the_layout_does_not_change_the_students(read, text):
    class_list = read(text)
    assert (listed(class_list), class_list.warnings) == (WITH_IDS, [])


@pytest.mark.parametrize(
    "text",
    [
        *(f"{title}\n{NAMES}" for title in ("Name", "Students", "Names:", "Class list", "# DS")),
        *(f"{title}\n{NAMES}" for title in ("Participants", "Student name", "Nom", "ФИО", "이름")),
        NAMES,
        "Students\n--------\n1. Mia Novak\n2. Omar Diaz\n",
        "- Mia Novak\n- Omar Diaz\n",
        ",Name\n0,Mia Novak\n1,Omar Diaz\n",
        "Name,\nMia Novak,\nOmar Diaz,repeats the course\n",
    ],
)
def test_a_list_of_names_needs_no_ids(read, text):
    class_list = read(text)
    assert (listed(class_list), class_list.warnings) == ([("Mia Novak",), ("Omar Diaz",)], [])


@pytest.mark.parametrize(
    "text",
    [
        f"Opiskelija,Tunnus\n{ROWS}",
        f"Kurssi 7\nOpiskelija,Tunnus\n{ROWS}",
        f"Distributed Systems\n{ROWS}",
        f"Opiskelijat\n{NAMES}",
        "Who,Where\nMia Novak,Rome\nOmar Diaz,Oslo\n",
        f"DS 101\n{NAMES}",
        f"Distributed Systems\n\n{NAMES}",
        "Opiskelija,Tunnus\nMia Novak,mnovak\nOmar Diaz,odiaz\n",
        ",0,1\n0,Mia Novak,4711\n1,Omar Diaz,4712\n",
        f"Name,ID\n{ROWS}Printed on 31 January 2030,\n",
    ],
)
def test_an_unknown_header_or_note_is_left_out_with_a_warning(read, text):
    class_list = read(text)
    assert [student.name[:9] for student in class_list.students.values()] == [
        "Mia Novak",
        "Omar Diaz",
    ]
    assert "was read as a" in class_list.warnings[0]


@pytest.mark.parametrize(
    ("text", "names"),
    [
        ("Franz List\nAl Last\nNome Student\n", ["Franz List", "Al Last", "Nome Student"]),
        ("Al,Last,4711\nMia,Novak,4712\n", ["Al Last", "Mia Novak"]),
        ("Mia,Novak\nAl,Last\nOmar,Diaz\n", ["Mia Novak", "Al Last", "Omar Diaz"]),
        ("Mia Novak,4711\nAl,4712\nOmar Diaz,\n", ["Mia Novak", "Al", "Omar Diaz"]),
        ("Mia Novak,mnovak\nOmar Diaz,od2\nAl Wu,aw3\n", ["Mia Novak", "Omar Diaz", "Al Wu"]),
        ("1,Mary Ann,Wu\n2,Jo Beth,Ek\n", ["Mary Ann Wu", "Jo Beth Ek"]),
        ("Mia,Jo,Novak\nAl,,Wu\nBo,,Ek\n", ["Mia Jo Novak", "Al Wu", "Bo Ek"]),
        ("Mia Novak\nal wu\nbo ek\n", ["Mia Novak", "al wu", "bo ek"]),
        ("Name,ID\nSukarno,\nStudent 2,7\n", ["Sukarno", "Student 2"]),
        ("Name\nNovak, Mia\nDiaz, Omar\n", ["Novak, Mia", "Diaz, Omar"]),
        ("Name,ID\nde Vries, Jan,4711\nOmar Diaz,4712\n", ["de Vries, Jan", "Omar Diaz"]),
        ("Name;ID\nNovak, Mia, Jr.;4711\n", ["Novak, Mia, Jr."]),
        ("Name\nZoe\u0308 Wu\n", ["Zo\u00eb Wu"]),
        ("Mia Novak <mia@example.org>\n", ["Mia Novak"]),
        ("mia@example.org\nomar@example.org\n", ["mia@example.org", "omar@example.org"]),
    ],
)
def test_an_unusual_student_is_kept_whole(read, text, names):
    assert [student.name for student in read(text).students.values()] == names


def test_a_row_that_was_mistaken_for_a_header_can_still_get_a_grade(read):
    roster = Roster(read(f"Sukarno\n{NAMES}").path)
    assert roster.match([Student("sukarno")]) == {Student("sukarno"): 0}


@pytest.mark.parametrize(
    ("encoding", "names"),
    [
        ("cp1250", ["Paweł Śliwiński", "Małgorzata Żak"]),
        ("cp1251", ["Анна Смирнова", "Олег Кузнецов"]),
        ("cp1252", ["Jörg Weiß", "Iñigo Muñoz", "Søren Åberg", "Zoë Côté"]),
        ("cp1254", ["Ayşe Yılmaz", "Çağrı Öztürk"]),
        ("gbk", ["王小明", "李华", "张伟"]),
        ("cp932", ["山田 太郎", "佐藤 花子"]),
        ("mac_roman", ["Jörg Müller", "José Núñez"]),
    ],
)
def test_a_code_page_is_refused_instead_of_guessed(read, encoding, names):
    with pytest.raises(ScenarioError, match=r'line 2 of .* save the file as "CSV UTF-8"'):
        read("Name;ID\r\n" + "".join(f"{name};4711\r\n" for name in names), encoding)


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16"])
def test_unicode_needs_no_warning(read, encoding):
    class_list = read("Name,ID\nPaweł Żak,4711\n", encoding)
    assert (listed(class_list), class_list.warnings) == ([("Paweł Żak", "4711")], [])


def test_a_rounded_id_is_reported(read):
    (warning,) = read("Name,ID\nJörg Wu,2.03011E+11\n").warnings
    assert "a spreadsheet rounded" in warning


@pytest.mark.parametrize(
    ("content", "message"),
    [
        (b"PK\x03\x04", "is a workbook"),
        (b"\xd0\xcf\x11\xe0", "is a workbook"),
        (b"\x89PNG\r\n\x1a\n\0\0\0\rIHDR\0\0\x01\0\0\0\x01\0\x08\x06", "not a text file"),
        ("Name,ID\nPaweł Żak,4711\n".encode("utf-16-le"), "not a text file"),
        ("Name\nPaweł Żak\n".encode() + "Jörg Weiß\n".encode("cp1252"), "line 3 of"),
        ("Name,ID\nPawe? ?ak,1\n", "garbled names"),
        ("Name,ID\nJÃ¶rg Wu,1\n", "garbled names"),
        ("Name,ID\nJ\ufffdrg Wu,1\n", "garbled names"),
        (f"```csv\nName,ID\n{ROWS}```\n", "Markdown"),
        ("<html><table><tr><td>Mia", "is HTML"),
        ('[{"name": "Mia"}]', "JSON"),
        (f'Name,ID\n"Al Wu,1\n{ROWS}', 'never closed: remove it from "Al Wu'),
        ("Mia Novak, Omar Diaz, Al Wu", "one student in each row"),
        (" ,\n", "is empty"),
    ],
)
def test_another_kind_of_file_is_refused(read, content, message):
    with pytest.raises(ScenarioError, match=message):
        read(content)


def test_handing_out_hunts_prints_the_warnings(read, tmp_path, capsys):
    path = read("Name;ID\nPaweł Śliwiński;2.03011E+11\n").path
    task = '[[tasks]]\nkind = "bug-hunt"\nname = "h"\npoints = 1'
    (tmp_path / "hw.toml").write_text(f'title = "H"\nsecret = "{"x" * 16}"\n{task}')
    options = [tmp_path / "hw.toml", "--class", path, "--to", tmp_path / "hunts"]
    assert main(["course", "hunts", *map(str, options)]) == 0
    assert "a spreadsheet rounded" in capsys.readouterr().out
