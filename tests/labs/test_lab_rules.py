"""The rules of docs/write-a-lab.md and docs/extending.md that need no run of a lab."""

import ast
import json
import re
from functools import cache
from xml.etree import ElementTree as ET

import pytest

from clusterlab._authoring import glossary, interview_answers
from clusterlab.experiments.catalog import known
from clusterlab.notebook.questions import find_question
from clusterlab.views.feeds.subject import names_used
from tools.labs.notebooks import NAMES, ROOT, path_of

BOOKKEEPING = re.compile(r"pairwise|\.is_running|in case you did")
BUTTON = re.compile(
    r"(?i:press|click|select|open) \*{1,2}([A-Z][a-z ]+)\*|\*(?i:press|click) ([A-Z][a-z ]+)\*"
)
SHOWS_A_RESULT = re.compile(r"explorable\(|charts\.|show\(|\.table|game = |check_exercise\(")
USES_THE_VIEW = ("click:", "cut", "split", "heal", "ahead:", "slow:", "try:", "timed:", "terminal")
WITHOUT_EXPERIMENTS = ("21_bug_hunt", "22_interview_studio")

STARTS_WITHOUT_A_VIEW = (
    "21_bug_hunt",
    "31_testing_real_software",
    "32_ray",
    "33_your_own_raft",
)


def text_of(name, cell_type):
    cells = json.loads(path_of("solutions", name).read_text(encoding="utf-8"))["cells"]
    return "\n".join("".join(cell["source"]) for cell in cells if cell["cell_type"] == cell_type)


def predictions(name):
    names = re.findall(r'predict\("([^"]+)"', text_of(name, "code"))
    return {question: find_question(question) for question in names}


def is_given_away_by_length(question):
    lengths = [len(option) for option in question.options]
    correct = lengths.pop(question.answer)
    return correct > max(lengths)


@pytest.mark.parametrize("name", NAMES)
def test_every_figure_is_shown_with_alt_text_and_has_a_dark_theme(name):
    shown = re.findall(r"!\[(.*?)\]\(figures/(.+?)\)", text_of(name, "markdown"))
    files = [*path_of("solutions", name).parent.glob("figures/*")]
    assert shown
    assert {file for _, file in shown} == {file.name for file in files}
    assert all(len(alt.split()) >= 8 for alt, _ in shown)
    for file in files:
        assert "prefers-color-scheme: dark" in "".join(ET.parse(file).getroot().itertext())


@pytest.mark.parametrize("name", NAMES)
def test_every_experiment_that_the_text_names_exists(name):
    named = set(re.findall(r"clusterlab run ([a-z][\w-]*)", text_of(name, "markdown")))
    assert named <= set(known())


@pytest.mark.parametrize("name", NAMES)
def test_a_lab_asks_for_three_to_six_predictions(name):
    assert (0 if name in WITHOUT_EXPERIMENTS else 3) <= len(predictions(name)) <= 6


@pytest.mark.parametrize("name", NAMES)
def test_every_wrong_option_has_its_own_hint(name):
    for key, question in predictions(name).items():
        hints = {question.hint_for(option) for option in question.options}
        assert len(hints) == len(question.options), key


@pytest.mark.parametrize("name", NAMES)
def test_the_correct_option_is_not_usually_the_longest(name):
    names = predictions(name)
    longest = [key for key, question in names.items() if is_given_away_by_length(question)]
    assert len(longest) <= len(names) / 2, longest


@pytest.mark.parametrize("name", NAMES)
def test_cells_leave_bookkeeping_to_the_library(name):
    assert not BOOKKEEPING.findall(text_of(name, "code"))


@pytest.mark.parametrize("name", NAMES)
def test_every_key_term_is_in_the_glossary(name):
    known = glossary.headings((ROOT / "docs" / "glossary.md").read_text(encoding="utf-8"))
    lines = glossary.KEY_TERMS.findall(text_of(name, "markdown"))
    assert lines
    assert not [term for _, line in lines for term in line.split(", ") if term.lower() not in known]


@pytest.mark.parametrize("name", NAMES)
def test_a_lab_names_two_to_four_interview_questions_and_has_no_answers_of_its_own(name):
    text = text_of(name, "markdown")
    section = text.partition("## Asked in interviews\n")[2].partition("\n## ")[0]
    (line,) = interview_answers.REFERENCE.findall(section)
    names = line.split(", ")
    assert 2 <= len(names) == len(set(names)) <= 4
    assert not re.findall(r"<summary>\d\. .*\?</summary>", text)


@cache
def widget_source():
    patterns = ("views/js/**/*.js", "views/**/*.py", "interviews/*.py", "course/lab_19*/on_call.py")
    files = (file for pattern in patterns for file in (ROOT / "clusterlab").glob(pattern))
    return "".join(file.read_text(encoding="utf-8") for file in files)


@pytest.mark.parametrize("name", NAMES)
def test_every_button_that_the_text_names_is_a_label_in_a_widget(name):
    for label in set(map("".join, BUTTON.findall(text_of(name, "markdown")))) - {"Space"}:
        fixed_part = re.sub(r"(?<=^Split off).*", "", label)
        exists = re.search(rf'["`>](\W )?{fixed_part}( \W|["`<])', widget_source()) is not None
        assert exists, label


@pytest.mark.parametrize("name", NAMES)
def test_a_lab_returns_to_its_cluster_before_it_asks_for_a_click(name):
    cluster, is_in_sight = None, False
    for cell in json.loads(path_of("solutions", name).read_text(encoding="utf-8"))["cells"]:
        code = "".join(cell["source"]) if cell["cell_type"] == "code" else ""
        if started := re.search(r"watch\((\w+)|run_answer\(", code):
            cluster, is_in_sight = started[1], True
        elif cluster in names_used(code):
            is_in_sight = True
        elif SHOWS_A_RESULT.search(code):
            is_in_sight = False
        if any(tag.startswith(USES_THE_VIEW) for tag in cell["metadata"].get("tags", ())):
            assert is_in_sight, cell["source"]


@pytest.mark.parametrize("name", NAMES)
def test_the_first_cell_shows_something_and_imports_little(name):
    cells = json.loads(path_of("solutions", name).read_text(encoding="utf-8"))["cells"]
    code = next("".join(cell["source"]) for cell in cells if cell["cell_type"] == "code")
    statements = ast.parse(code).body
    imports = [one for one in statements if isinstance(one, ast.Import | ast.ImportFrom)]
    assert sum(len(one.names) for one in imports) <= 8
    assert isinstance(statements[-1], ast.Expr) or name in STARTS_WITHOUT_A_VIEW


def test_no_protocol_or_game_level_numbers_anything_with_the_sign_of_a_seat():
    for folder in ("protocols", "course/game_levels"):
        for file in (ROOT / "clusterlab" / folder).rglob("*.py"):
            assert "#{" not in file.read_text(encoding="utf-8"), file


def test_lab_00_opens_with_a_picture_and_leaves_room_for_its_first_cell():
    path = path_of("solutions", "00")
    opening, code, *_ = json.loads(path.read_text(encoding="utf-8"))["cells"]
    text = "".join(opening["source"])
    (figure,) = re.findall(r"\((figures/.+?)\)", text)
    assert int(ET.parse(path.parent / figure).getroot().get("height")) <= 160
    assert len(text.split()) <= 120
    assert code["cell_type"] == "code"
