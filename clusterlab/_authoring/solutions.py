"""Loads an exercise's answer from a notebook: the reference solution, or the starter code."""

import ast
import json
import re
import warnings
from contextlib import suppress
from pathlib import Path
from typing import Any

from clusterlab.core.errors import ScenarioError
from clusterlab.exercises.catalog import labs
from clusterlab.exercises.exercise import Answer


def load_answer(name: str, notebooks: Path | None = None) -> Answer:
    """Return the class that a lab's notebook submits to an exercise. By default, the solution."""
    return compile_class(*solution(name, notebooks))


def solution(name: str, solutions: Path | None = None) -> tuple[str, dict[str, Any]]:
    """Return the source of an exercise's solution, and the names that its notebook imports.

    Raises:
        ScenarioError: No notebook defines a class and checks it under this name.
    """
    number = name.partition("/")[0]
    solutions = solutions or next((lab.course.solutions for lab in labs(number)), None) or Path()
    paths = solutions.glob(f"{number}*/*.ipynb")
    for path in sorted(paths, key=lambda p: p.stem != p.parent.name):
        cells = {}
        for cell in json.loads(path.read_text(encoding="utf-8-sig"))["cells"]:
            source = "".join(cell["source"]) if cell["cell_type"] == "code" else ""
            with suppress(SyntaxError):  # a cell with IPython's own syntax
                cells[source] = ast.parse(source)
        imports = [node for tree in cells.values() for node in tree.body if _is_import(node)]
        for source, tree in cells.items():
            classes = [node for node in tree.body if isinstance(node, ast.ClassDef)]
            call = rf"""check_exercise\(\s*["']{re.escape(name)}["'],\s*"""
            if classes and re.search(rf"{call}{classes[-1].name}\b", source):
                names: dict[str, Any] = {"__name__": "answers"}
                exec(compile(ast.Module(imports, []), str(path), "exec"), names)  # noqa: S102
                return ast.unparse(classes[-1]), names
    raise ScenarioError(
        f"No notebook in {solutions} has a cell with a class and check_exercise({name!r}, ...). "
        f"Add that cell to the notebook of lab {number}."
    )


def _is_import(statement: ast.stmt) -> bool:
    return isinstance(statement, ast.Import | ast.ImportFrom)


def compile_class(source: str, names: dict[str, Any]) -> Answer:
    """Execute source code and return the class that it defines."""
    namespace = dict(names)
    with warnings.catch_warnings():
        warnings.simplefilter("ignore", SyntaxWarning)  # a mutant may replace a name with a literal
        code = compile(source, "<answer>", "exec", dont_inherit=True)
    exec(code, namespace)  # noqa: S102 - a mutant
    return next(value for value in reversed(namespace.values()) if isinstance(value, type))
