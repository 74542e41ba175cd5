"""Exams: equal variants, a secret key, and the same pages from the same seed."""

import re
import shlex
from html import escape
from itertools import pairwise
from xml.etree.ElementTree import fromstring

import pytest

from clusterlab.cli import USAGE, main
from clusterlab.problems.exams.markdown import markdown_html
from clusterlab.problems.exams.pages import ROOM_MM, exam_page, key_page
from clusterlab.problems.exams.plan import fill
from clusterlab.problems.kinds import CORE_LABS, EDITIONS
from tests.problems.exam_from_topics import make_exam
from tools.browser import browser

QUICK = ("clocks", "quorums", "sharding", "availability")


def files_in(folder):
    return {path.relative_to(folder): path.read_bytes() for path in folder.rglob("*.*")}


@pytest.fixture(scope="module")
def every_kind():
    exam = make_exam("a secret seed", minutes=200, variants=1, edition=2)
    assert {slot.kind.name for slot in exam.slots} == set(EDITIONS[2])
    return exam


@pytest.mark.long
def test_a_seed_gives_the_same_exam_in_every_release_and_on_every_python(every_kind):
    assert make_exam("a secret seed", minutes=120, variants=1).code(0) == "16622C"
    assert every_kind.code(0) == "3A60CA"


def test_a_final_on_the_core_course_covers_every_lab_and_repeats_no_kind():
    for seed in "abcde":
        kinds = [slot.kind for slot in fill(70, ["core"], "mixed", seed, 2)]
        assert {kind.lab for kind in kinds} == set(CORE_LABS)
        assert len({kind.name for kind in kinds}) == len(kinds)


def test_variants_have_equal_points_and_different_problems_and_fill_the_time():
    exam = make_exam("seed", QUICK, minutes=45, variants=5)
    assert len({tuple(len(p.parts) for p in variant) for variant in exam.variants}) == 1
    assert all(
        len({p.figure.text() + p.text for p in slot}) == 5
        for slot in zip(*exam.variants, strict=True)
    )
    assert 42 <= sum(slot.minutes for slot in exam.slots) <= 45
    assert make_exam("seed", QUICK, minutes=45, variants=2).variants == exam.variants[:2]
    assert make_exam("other", QUICK, minutes=45, variants=1).code(0) != exam.code(0)


@pytest.mark.long
def test_only_the_key_has_the_solutions_and_neither_page_has_the_seed(every_kind):
    exam, key = exam_page(every_kind, 0), key_page(every_kind, 0)
    for problem in every_kind.variants[0]:
        assert all(escape(text) in key and escape(text) not in exam for text in problem.solution)
    assert "secret seed" not in exam + key


def test_the_saved_command_writes_the_same_files_and_a_title_stays_text(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    title = '--<script>"A & B" $(x)'
    assert main(["exam", "first", f"--title={title}", "--minutes", "20", "--topics", *QUICK]) == 0
    command = (tmp_path / "first/teachers/seed.txt").read_text("utf-8").splitlines()[-1]
    assert main(shlex.split(command)[1:]) == 0
    assert files_in(tmp_path / "first") == files_in(tmp_path / "NEW-FOLDER")
    assert "<script>" not in (tmp_path / "first/students/exam-1.html").read_text("utf-8")


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        ("new --minutes 1", "Allow at least"),
        ("new --variants 501", "from 1 to 500"),
        ("new --topics rafts", "Did you mean raft"),
        ("new --difficulty tough", "Choose from"),
        ("new --edition 9", "editions 1 to"),
        ("new --edition 1 --topics cap", "Use edition 2"),
        ("new --title \udcff", "isn't valid UTF-8"),
        ("new --from missing.toml", "cannot read"),
        ("old --check 1 1 yes", "Name the folder of an exam"),
        ("old", "already exists"),
        ("old/exam.html", "already exists"),
    ],
)
def test_bad_arguments_get_a_clear_error_and_change_nothing(
    tmp_path, monkeypatch, capsys, arguments, message
):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "old").mkdir()
    (tmp_path / "old/exam.html").write_text("mine")
    before = files_in(tmp_path)
    assert main(["exam", *arguments.split()]) == USAGE
    assert message in " ".join(capsys.readouterr().err.split())
    assert files_in(tmp_path) == before


def test_a_repeated_question_about_reasoning_is_named_with_a_way_to_drop_it(tmp_path, capsys):
    path = tmp_path / "quiz.toml"
    path.write_text('[[problems]]\nkind = "two-phase-commit"\n' * 2, "utf-8")
    main(["exam", str(tmp_path / "first"), "--from", str(path)])
    advice = re.search(r"Problem 2 .* problem 1\..*(points = .*)", capsys.readouterr().out)
    path.write_text(path.read_text("utf-8") + advice[1], "utf-8")
    main(["exam", str(tmp_path / "second"), "--from", str(path)])
    assert "same reasoning" not in capsys.readouterr().out
    assert (tmp_path / "second/students/exam-1.html").read_text("utf-8").count("In general") == 1


@pytest.mark.parametrize(
    ("text", "breaks"),
    [
        ("a) How many?\nb) How often,\nand why?", 1),
        ("Explain:\n**(i)** this\n**(ii)** that", 2),
        ("Use your answer to\n(a) here.", 0),
        ("It asks node\nA. Then it asks node\nB. Why?", 0),
    ],
)
def test_labeled_subquestions_keep_their_lines(text, breaks):
    assert markdown_html(text).count("<br>") == breaks


def test_a_new_seed_is_saved_with_its_edition(tmp_path):
    assert main(["exam", str(tmp_path), "--topics", "cap", "--minutes", "10"]) == 0
    assert re.search(
        r"--edition=3 --seed=\w{24}", (tmp_path / "teachers/seed.txt").read_text("utf-8")
    )


def test_no_arrow_or_cut_touches_the_label_of_an_event():
    for seed in range(60):
        svg = fromstring(EDITIONS[2]["consistent-cut"].generate(seed % 3, str(seed)).figure.svg())
        labels = [
            (float(t.get("x")), float(t.get("y")) - 5)
            for t in svg.findall("{*}text")
            if len(t.text) == 1
        ]
        for path in (p for p in svg.findall("{*}path") if p.get("stroke-width") in ("1.3", "2.4")):
            corners = [complex(*map(float, c.split())) for c in path.get("d")[1:].split("L")]
            points = [a + (b - a) * n / 60 for a, b in pairwise(corners) for n in range(61)]
            assert not [
                (x, y)
                for x, y in labels
                for p in points
                if abs(p.real - x) < 6 and abs(p.imag - y) < 7
            ], seed


OVERLAPS = """() => [...document.querySelectorAll("svg")].flatMap((svg) => {
  const frame = svg.getBoundingClientRect();
  const boxes = [...svg.querySelectorAll("text")].map((t) => [t, t.getBoundingClientRect()]);
  return boxes.filter(([text, a]) => a.width && (
    a.left < frame.left - 1 || a.right > frame.right + 1
    || boxes.some(([other, b]) => other !== text && a.left < b.right && b.left < a.right
      && a.top < b.bottom - 3 && b.top < a.bottom - 3))).map(([text]) => text.textContent);
})"""


@pytest.mark.long
@pytest.mark.browser
def test_every_problem_fits_on_a_page_and_no_labels_overlap(every_kind):
    letter_height = (11 - 27 / 25.4) * 96  # in CSS pixels; US Letter is the shorter paper
    many = make_exam("figures", [*QUICK, "linearizability"], minutes=300, variants=1)
    with browser() as running:
        page = running.new_page()
        for html in (exam_page(every_kind, 0), key_page(every_kind, 0), exam_page(many, 0)):
            assert set(re.findall(r"(?<!&)#\w+", html)) == {"#000", "#fff"}
            page.set_content(html)
            heights = page.locator("section").evaluate_all("all => all.map(s => s.offsetHeight)")
            assert max(heights) < letter_height
            assert page.evaluate(OVERLAPS) == []
            sheets = page.locator(".page").evaluate_all("all => all.map(p => p.offsetHeight)")
            assert max(sheets, default=0) < letter_height
            rooms = page.locator(".room").evaluate_all("all => all.map(r => r.offsetHeight)")
            assert min(rooms, default=99) >= ROOM_MM * 96 // 25.4
