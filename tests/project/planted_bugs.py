"""Plants each bug of `planted_bugs.toml` in the reference solution, and runs its stage's tests.

Run this with `make project-bugs`. Each bug's run ends at the first failing test, without shrinking.
"""

import argparse
import shutil
import sys
import tempfile
import time
from pathlib import Path
from typing import NotRequired, TypedDict

from rich.console import Console

from clusterlab.core.files.content import load
from clusterlab.core.files.edits import Edit, apply_edits
from clusterlab.project.evaluation import run_test
from clusterlab.project.runner import RunRequest, seeds_of
from clusterlab.project.stages import find_tests

REFERENCE = Path(__file__).parents[2] / "solutions" / "project"


class Bug(TypedDict):
    name: str
    stage: int
    mistake: str
    effect: str
    file: str
    edits: list[Edit]
    excluded: NotRequired[str]


class BugsFile(TypedDict):
    bug: list[Bug]


BUGS = load(Path(__file__).with_suffix(".toml"), BugsFile)["bug"]


def edited_source(bug):
    """Return the text of the file that a bug changes."""
    return apply_edits((REFERENCE / bug["file"]).read_text("utf-8"), bug["edits"], unique=True)


def plant(bug, folder):
    """Copy the reference solution to a folder, with the bug."""
    for source in REFERENCE.glob("*.py"):
        shutil.copy(source, folder)
    Path(folder, bug["file"]).write_text(edited_source(bug), "utf-8")


def first_failure(bug, effort):
    """Return the result of the first test of the bug's stage that fails, or None."""
    with tempfile.TemporaryDirectory() as folder:
        plant(bug, folder)
        jobs = (
            RunRequest(folder, t.id, seeds_of(t, effort), effort) for t in find_tests(bug["stage"])
        )
        return next((result for result in map(run_test, jobs) if not result.ok), None)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("names", nargs="*", help="bug names or stage numbers (default: all)")
    parser.add_argument("--effort", type=int, default=1, help="multiplies the number of seeds")
    options = parser.parse_args()
    if unknown := set(options.names) - {str(bug[key]) for bug in BUGS for key in ("name", "stage")}:
        parser.error(f"there is no bug or stage {min(unknown)!r} in planted_bugs.toml")
    wanted = set(options.names)
    bugs = [bug for bug in BUGS if not wanted or wanted & {bug["name"], str(bug["stage"])}]
    write_line = Console(markup=False, highlight=False, emoji=False, soft_wrap=True).print
    caught = counted = 0
    for bug in bugs:
        title = f"{bug['stage']:>2} {bug['name']:<44}"
        if "excluded" in bug:
            write_line(f"{title} not counted: {bug['excluded']}")
            continue
        started_s = time.process_time()
        failure = first_failure(bug, options.effort)
        if failure is not None and failure.seed is None:  # no test ran, so this isn't a catch
            sys.exit(f"The edits of {bug['name']} don't work: {failure.message}")
        verdict = f"{failure.test}, seed {failure.seed}: {failure.message}" if failure else "MISSED"
        write_line(f"{title} {time.process_time() - started_s:4.1f} s  {verdict[:130]}")
        caught, counted = caught + (failure is not None), counted + 1
    write_line(f"{caught} of {counted} bugs were caught by their own stage.")
    return caught < counted


if __name__ == "__main__":
    sys.exit(main())
