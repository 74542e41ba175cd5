"""Exports labs for the autograders nbgrader and Otter.

Both tools run a notebook from top to bottom, along with test cells or test files. The exported
tests call `check_exercise`, so they award points by the same criteria as `clusterlab grade`.
However, the student's code runs in the same kernel as the tests and could tamper with them.
"""

import json
import re
from pathlib import Path
from typing import Any

from clusterlab.core.errors import ScenarioError
from clusterlab.workspace.my_labs import find_lab, labs_folder

_CHECK = re.compile(r'^check_exercise\("([^"]+)", (\w+)\)', re.MULTILINE)
_BY_CLICKING = "to answer by clicking"
"""Marks the cell of an exercise whose answers these tools can't see, so it gets no test."""


def export_lab(lab: str, form: str, folder: Path) -> Path:
    """Export a lab as an assignment for nbgrader or Otter.

    Args:
        lab: The lab's number.
        form: Either "nbgrader" or "otter".
        folder: The folder in which to create the assignment.

    Returns:
        The new assignment folder. For nbgrader, it contains a source notebook. For Otter, it
            contains a notebook and the tests for `otter generate`.

    Raises:
        ScenarioError: The lab doesn't exist, or the assignment folder already exists.
    """
    path = find_lab(labs_folder(), lab)
    name = path.stem
    notebook = json.loads(path.read_text(encoding="utf-8-sig"))
    target = folder / "source" / name if form == "nbgrader" else folder / name
    if target.exists():
        raise ScenarioError(f"{target} already exists. Move it, or choose another folder.")
    if form == "nbgrader":
        notebook["cells"] = [
            exported for cell in notebook["cells"] for exported in _with_tests(cell)
        ]
        notebook["nbformat_minor"] = 5
    target.mkdir(parents=True)
    text = json.dumps(notebook, indent=1, ensure_ascii=False)
    (target / f"{name}.ipynb").write_text(text, encoding="utf-8")
    if form == "otter":
        (target / "tests").mkdir()
        for cell in notebook["cells"]:
            for exercise, answer in _checks(cell):
                test = _slug(exercise)
                (target / "tests" / f"{test}.py").write_text(
                    _TEST.format(test, exercise, answer), "utf-8"
                )
    return target


def _checks(cell: dict[str, Any]) -> list[tuple[str, str]]:
    source = "".join(cell["source"])
    is_tested = cell["cell_type"] == "code" and _BY_CLICKING not in source
    return _CHECK.findall(source) if is_tested else []


def _slug(exercise: str) -> str:
    return "lab_" + re.sub(r"\W", "_", exercise)


def _with_tests(cell: dict[str, Any]) -> list[dict[str, Any]]:
    """Return a cell, followed by a one-point nbgrader test cell for each of its exercises."""
    cells = [cell]
    for exercise, answer in _checks(cell):
        name = _slug(exercise)
        kind = {"grade": True, "locked": True, "solution": False, "task": False}
        marks = {**kind, "grade_id": name, "points": 1, "schema_version": 3}
        source = f'found = check_exercise("{exercise}", {answer})\nassert found, str(found)'
        code: dict[str, Any] = {
            "cell_type": "code",
            "execution_count": None,
            "outputs": [],
            "source": source,
        }
        cells.append({**code, "id": name, "metadata": {"nbgrader": marks}})
    return cells


_TEST = """OK_FORMAT = False
name = "{0}"
points = 1
from otter.test_files import test_case


@test_case()
def {0}({2}):
    from clusterlab import check_exercise

    found = check_exercise("{1}", {2})
    assert found, str(found)
"""
