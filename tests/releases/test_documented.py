"""A program that follows the README, manual, labs or lectures of release 29aa5d82d keeps working.

Never update the stored pages and notebooks. If users gain from a break, it needs a step in
docs/upgrading.md.
"""

import ast
import json
import pkgutil
import re

import nbformat
import pytest

from clusterlab.classroom.sharing.lecture_file import load_slides
from clusterlab.workspace import progress
from tests import pages
from tests.releases.archives import files_of
from tools.labs.client import client_of
from tools.labs.notebooks import settings

MANUAL, LECTURES, LABS = (
    files_of("29aa5d82d", archive) for archive in ("manual", "lectures", "solutions")
)
CELL_LIMIT_S = 600

# A failed exercise doesn't raise an exception by itself, so turn it into one.
REQUIRE_PASSING_EXERCISES = """
import clusterlab

def _check_exercise(name, *answer, _check=clusterlab.check_exercise, **options):
    feedback = _check(name, *answer, **options)
    if answer:
        is_wrong = getattr(answer[0], "__name__", "") == "OneWinner"  # on purpose, in lab 12
        assert feedback.ok != is_wrong, f"{name} has a different verdict now: {feedback}"
    return feedback

clusterlab.check_exercise = _check_exercise
"""


def without_wording(page):
    """Keep the verdicts and counterexamples of reports. Their layout isn't part of the promise."""
    page = re.sub(r" Assumptions: .*", "", page)
    page = re.sub(r"(?m)^(All properties HELD|Safety HELD|No handler failed) in .*", "HELD", page)
    page = re.sub(r"(?m)^(Safety )?HOLDS in every .*", "HOLDS", page)
    page = re.sub(r"(?m)^(VIOLATED: \w+)\.\n  ", r"\1: ", page)
    return re.sub(r"\d[\d.,]* s\b.*", "", page)


@pytest.mark.long
@pytest.mark.parametrize("name", [name for name in MANUAL if pages.blocks(MANUAL[name], "python")])
def test_the_manuals_examples_print_what_they_printed(name, tmp_path):
    earlier = MANUAL[pages.SEQUELS[name]] if name in pages.SEQUELS else ""
    page = pages.with_real_output(MANUAL[name], tmp_path, earlier)
    assert without_wording(page) == without_wording(MANUAL[name])


def test_the_manuals_commands_are_accepted():
    commands = [words for page in MANUAL.values() for words in pages.commands(page)]
    assert len(commands) > 100
    assert [w for name, *w in commands if name == "clusterlab" and not pages.is_accepted(w)] == []


def exists(name):
    module, _, member = name.rpartition(".")
    for spelling in (name, f"{module}:{member}"):
        try:
            pkgutil.resolve_name(spelling)
        except ImportError, AttributeError, ValueError:
            continue
        return True
    return False


def test_every_name_that_the_docs_import_or_qualify_exists():
    texts = [*MANUAL.values()]
    for notebook in (*LECTURES.values(), *LABS.values()):
        texts += ["".join(cell["source"]) for cell in json.loads(notebook)["cells"]]
    text = "\n".join(texts)
    names = set(re.findall(r"[`\"](clusterlab(?:\.\w+)+)[`\"]", text))
    for statement in re.findall(r"^from clusterlab\S* import (?:\([^)]*\)|.*)", text, re.MULTILINE):
        (found,) = ast.parse(statement).body
        names |= {f"{found.module}.{alias.name}" for alias in found.names}
    assert len(names) > 300
    assert [name for name in sorted(names) if not exists(name)] == []


@pytest.mark.extra
@pytest.mark.parametrize("name", LECTURES)
def test_a_lecture_loads_whole(name, tmp_path):
    (tmp_path / name).write_text(LECTURES[name], "utf-8")
    warnings = []
    assert len(load_slides(tmp_path / name, warnings.append)) > 10
    assert warnings == []


@pytest.mark.extra
@pytest.mark.timeout(1_200)
@pytest.mark.parametrize("name", LABS)
def test_a_solution_notebook_runs(name, tmp_path, monkeypatch):
    notebook = nbformat.reads(LABS[name], as_version=4)
    notebook.cells.insert(0, nbformat.v4.new_code_cell(REQUIRE_PASSING_EXERCISES))
    variables = {**settings("sim"), progress.VARIABLE: str(tmp_path / "progress.jsonl")}
    for variable, value in variables.items():
        monkeypatch.setenv(variable, value)
    client_of(notebook, timeout=CELL_LIMIT_S).execute(cwd=tmp_path)
