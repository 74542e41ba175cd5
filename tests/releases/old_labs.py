"""Run the solution notebooks of a release against today's package: `make old-labs RELEASE=TAG`."""

import os
import sys
import tempfile
from pathlib import Path
from unittest import mock

import nbformat

from clusterlab.workspace import progress
from tests.labs.client import client_of
from tests.labs.notebooks import settings
from tests.releases.__main__ import solutions_of
from tests.releases.versions import RELEASES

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


def errors_in(path: Path) -> list[str]:
    """Run a solution notebook in the simulator, and return each failed cell with its error."""
    notebook = nbformat.read(path, as_version=4)
    notebook.cells.insert(0, nbformat.v4.new_code_cell(REQUIRE_PASSING_EXERCISES))
    with tempfile.TemporaryDirectory() as folder:
        variables = {**settings("sim"), progress.VARIABLE: str(Path(folder, "progress.jsonl"))}
        client = client_of(notebook, timeout=CELL_LIMIT_S, allow_errors=True)
        with mock.patch.dict(os.environ, variables):
            client.execute(cwd=folder)
    return [
        f"{cell.source}\n---\n{output.ename}: {output.evalue}"
        for cell in notebook.cells
        for output in cell.get("outputs", ())
        if output.output_type == "error"
    ]


def code_of(path: Path) -> tuple[str, ...]:
    """The code cells of a notebook."""
    cells = nbformat.read(path, as_version=4).cells
    return tuple(cell.source for cell in cells if cell.cell_type == "code")


def code_in_later_releases(release: str) -> dict[tuple[str, ...], str]:
    """Map the code of each notebook of the later releases to the last release that has it."""
    found = {}
    for later in RELEASES[RELEASES.index(release) + 1 :] if release in RELEASES else ():
        with solutions_of(later) as notebooks:
            found |= {code_of(path): later for path in notebooks}
    return found


def main(release: str = "", *labs: str) -> int:
    """Run the notebooks whose names start with one of `labs`, or all that no later release has."""
    failed = False
    repeated = {} if labs else code_in_later_releases(release)
    with solutions_of(release) as notebooks:
        selected = [path for path in notebooks if path.name.startswith(labs or "")]
        if not selected:
            sys.exit(f"{release} has no such lab. Choose from {[one.stem for one in notebooks]}.")
        for path in selected:
            if later := repeated.get(code_of(path)):
                print(f"{path.stem}: not run, because {later} has the same code", flush=True)
                continue
            errors = errors_in(path)
            failed |= bool(errors)
            result = f"{len(errors)} cells failed" if errors else "ok"
            print(f"{path.stem}: {result}", *errors, sep="\n\n", flush=True)
    return int(failed)


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
