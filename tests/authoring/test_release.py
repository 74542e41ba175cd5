import json
import re
from base64 import b64decode
from itertools import takewhile
from pathlib import Path

import pytest

from clusterlab._authoring import glossary, interview_answers, release
from clusterlab.core.errors import ScenarioError
from clusterlab.interviews.questions import questions
from tools.labs import generate

ROOT = Path(__file__).parents[2]


def notebook(*sources: str) -> dict:
    ran = {"outputs": [{"output_type": "stream"}], "execution_count": 3}
    code = {"cell_type": "code", "metadata": {"tags": ["kept"]}, **ran}
    cells = [{**code, "id": f"c{i}", "source": source} for i, source in enumerate(sources)]
    return {"cells": cells, "metadata": {"machine": "mine"}, "nbformat": 4, "nbformat_minor": 5}


BEGIN, END, STUB = "# BEGIN SOLUTION", "# END SOLUTION", "# YOUR CODE HERE"


@pytest.mark.parametrize(
    ("source", "left"),
    [
        (f"if x:\n    {BEGIN}\n    f()\n    {END}\nf(1)", f"if x:\n    {STUB}\n    ...\nf(1)"),
        (
            f'if x:\n    """Do."""\n    {BEGIN}\n    f()\n    {END}\nf()',
            f'if x:\n    """Do."""\n    {STUB}\nf()',
        ),
        (f"if x:\n    {BEGIN}\n    f()\n    {END}\n    g()", f"if x:\n    {STUB}\n    g()"),
        (
            f"if x:\n    {BEGIN}\n    f()\n    # INSTEAD\n    # g()\n    {END}\nf(1)",
            "if x:\n    g()\nf(1)",
        ),
        (f"{BEGIN}\nf()\n{END}\ng()\n{BEGIN}\nh()\n{END}\n", f"{STUB}\ng()\n{STUB}\n"),
    ],
    ids=["alone", "below a text", "beside other lines", "with a mistake instead", "twice"],
)
def test_a_solution_is_replaced_by_a_placeholder_line(source, left):
    (cell,) = release.release(notebook(source))["cells"]
    assert cell["source"] == left


@pytest.mark.parametrize(
    "label", ["**Answer 50/why:** ", "### answer: 50/why\n", "Answer (50/why). "]
)
def test_a_model_answer_is_replaced_by_a_placeholder(label):
    cell = {"cell_type": "markdown", "metadata": {}, "attachments": {"secret.png": {}}}
    (released,) = release.release({"cells": [{**cell, "source": f"{label}A secret."}]})["cells"]
    assert released["source"] == "**Answer 50/why:**\n\nYOUR ANSWER HERE"
    assert "secret" not in json.dumps(released)


@pytest.mark.parametrize("text", ["Answer 1/2: or all.", "Answer 50/why in the next cell."])
def test_prose_that_only_resembles_a_label_is_kept(text):
    cells = [{"cell_type": "markdown", "metadata": {}, "source": text}]
    assert release.release({"cells": cells})["cells"][0]["source"] == text


def test_outputs_counts_and_machine_metadata_are_removed_and_tags_are_kept():
    original = notebook("1 + 1")
    released = release.release(original)
    (cell,) = released["cells"]
    assert (cell["outputs"], cell["execution_count"]) == ([], None)
    assert cell["metadata"] == {"tags": ["kept"], "slideshow": {"slide_type": "fragment"}}
    assert "machine" not in released["metadata"]
    assert original["cells"][0]["outputs"], "the solution itself is not changed"


@pytest.mark.parametrize("alone", ["# BEGIN SOLUTION\nx = 1", "x = 1\n# END SOLUTION"])
def test_an_unterminated_solution_gives_a_clear_error(alone):
    with pytest.raises(ScenarioError, match="Cell 1 has an unmatched"):
        release.release(notebook(alone))


def test_main_rewrites_stale_labs_and_check_only_reports_them(tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    for name in ("00_a", "01_b"):
        (tmp_path / "solutions" / name).mkdir(parents=True)
        solution = tmp_path / "solutions" / name / f"{name}.ipynb"
        solution.write_text(json.dumps(notebook(name)))
    (tmp_path / "labs" / "02_c").mkdir(parents=True)
    (tmp_path / "labs" / "02_c" / "02_c.ipynb").write_text("{}")
    names = [path.stem for path in generate.stale(tmp_path / "solutions", tmp_path / "labs")]
    assert names == ["00_a", "01_b", "02_c"]
    assert generate.main(["--check"]) == 1
    assert not (tmp_path / "labs" / "00_a").exists()
    assert generate.main([]) == 0
    assert generate.main(["--check"]) == 0
    code, end, last = json.loads((tmp_path / "labs" / "00_a" / "00_a.ipynb").read_text())["cells"]
    assert last["source"][-1] == "progress()"
    assert ["".join(code["source"]), end["cell_type"]] == ["00_a", "markdown"]
    assert "labs/ is up to date" in capsys.readouterr().out


def test_a_missing_solutions_folder_gives_a_clear_error(tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    assert generate.main([]) == 2
    assert "the project's root folder" in capsys.readouterr().err


def test_labs_match_their_solutions():
    behind = generate.stale(ROOT / "solutions", ROOT / "labs")
    assert not behind, f"run `make labs`: {behind}"


def test_a_lab_contains_its_figures_and_keeps_their_files_for_older_copies():
    for solution in ROOT.glob("solutions/*/*.ipynb"):
        lab = ROOT / "labs" / solution.parent.name / solution.name
        text = "".join("".join(cell["source"]) for cell in json.loads(lab.read_bytes())["cells"])
        embedded = re.findall(r'<img alt="[^"]+"\nsrc="data:image/svg\+xml;base64,([^"]+)">', text)
        files = {path.read_bytes() for path in lab.parent.glob("figures/*")}
        assert files
        assert {*map(b64decode, embedded)} == files, lab.name
        assert "](figures/" not in text, lab.name


def test_notebooks_are_committed_without_outputs_and_each_cell_has_its_own_id():
    for path in (*ROOT.glob("solutions/*/*.ipynb"), *ROOT.glob("labs/*/*.ipynb")):
        cells = json.loads(path.read_text())["cells"]
        assert not any(cell.get("outputs") or cell.get("execution_count") for cell in cells), path
        assert len({cell["id"] for cell in cells}) == len(cells), path


def test_a_lab_takes_no_longer_than_an_hour():
    for path in (ROOT / "labs").glob("*/*.ipynb"):
        cells = ["".join(cell["source"]) for cell in json.loads(path.read_text())["cells"]]
        # Each question has its own cell, and is answered with a click. Problems are optional.
        cells = list(takewhile(lambda cell: "(optional)\n" not in cell, cells))
        count = sum(not (cell.startswith("predict(") or "practice(" in cell) for cell in cells)
        assert count <= 40, f"{path.name} has {count} cells without its questions"


GLOSSARY = """## Dual primary

See [Split brain](#split-brain).

## Split brain

Text.

Also called: two heads. See lab 09.
"""


def test_key_terms_link_to_headings_and_follow_a_see_entry():
    terms = "**Key terms:** split brain, dual primary, two heads."
    linked = glossary.link_key_terms(terms, glossary.headings(GLOSSARY))
    anchor = "(../glossary.md#Split-brain)"
    assert linked == f"**Key terms:** [split brain]{anchor}, [dual primary]{anchor}, two heads."


def test_a_see_entry_uses_jupyters_anchor_in_the_labs():
    for_labs = glossary.for_labs(GLOSSARY)
    assert for_labs == GLOSSARY.replace("#split-brain", "#Split-brain")
    assert glossary.headings(for_labs) == glossary.headings(GLOSSARY)


def test_every_see_entry_leads_to_a_definition():
    text = (ROOT / "docs" / "glossary.md").read_text(encoding="utf-8")
    known = glossary.headings(text)
    assert len(glossary.SEE.findall(text)) == text.count("](#") > 0
    for _, target in glossary.SEE.findall(text):
        assert known.get(target.lower()) == target


def with_markdown(source: str) -> dict:
    cell = {"cell_type": "markdown", "id": "text", "metadata": {}, "source": source}
    return {**notebook(), "cells": [cell]}


def lab_text(folder: Path, source: str) -> str:
    """The text that `make labs` makes of a solution with one cell."""
    path = Path("50_short/50_short.ipynb")
    (folder / "solutions" / path.parent).mkdir(parents=True)
    (folder / "solutions" / path).write_text(json.dumps(with_markdown(source)))
    lab = json.loads(generate.labs_from(folder / "solutions")[path])
    return "".join(lab["cells"][0]["source"]).partition("\n\n## Next steps")[0]


def test_a_lab_gets_the_banks_answers_folded_and_without_the_follow_up(tmp_path):
    text = lab_text(tmp_path, "Before.\n\n**Interview questions:** fencing, cap.\n\nAfter.")
    fold = r"(?s)<details style[^>]+><summary>(.*?)</summary>\n\n(.*?)\n\n.*?</details>"
    assert re.findall(fold, text) == [
        (f"{number}. {question.text}", "\n".join(f"- {point}" for point in question.points[:-1]))
        for number, question in enumerate((questions()["fencing"], questions()["cap"]), 1)
    ]
    assert re.sub(fold, "", text).split() == ["Before.", "After."]


def test_an_answer_is_not_read_as_markup(monkeypatch):
    question = questions()["cap"]._replace(text="Is a<b?", points=("2*3*4 <b>", "Follow-up."))
    monkeypatch.setattr(interview_answers, "questions", lambda: {"cap": question})
    text = interview_answers.write_out("**Interview questions:** cap.")
    assert "1. Is a&lt;b?" in text
    assert r"- 2\*3\*4 \<b>" in text


@pytest.mark.parametrize("experiment", ["bully", ""])
def test_an_answer_names_its_experiment_if_it_has_one(monkeypatch, experiment):
    question = questions()["cap"]._replace(experiment=experiment)
    monkeypatch.setattr(interview_answers, "questions", lambda: {"cap": question})
    text = interview_answers.write_out("**Interview questions:** cap.")
    assert re.findall(r"`clusterlab run (.*?)`", text) == experiment.split()


def test_a_misspelled_interview_question_is_refused_with_a_suggestion(tmp_path):
    with pytest.raises(ScenarioError, match=r"fenceing.*fencing"):
        lab_text(tmp_path, "**Interview questions:** fenceing.")


def test_a_lab_that_names_no_interview_question_keeps_its_text(tmp_path):
    text = "## Asked in interviews\n\nMore **Interview questions:** cap."
    assert lab_text(tmp_path, text) == text


def test_a_teachers_own_lab_takes_nothing_from_the_question_bank():
    text = "**Interview questions:** cap, one of my own."
    assert release.release(with_markdown(text))["cells"][0]["source"] == text
