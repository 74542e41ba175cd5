"""Plants each bug of `planted_bugs.toml` in the reference solution, and runs its stage's tests.

Run this with `make planted`. Each bug's run ends at the first failing test, and nothing is shrunk.
"""

import argparse
import shutil
import sys
import tempfile
import time
import tomllib
from pathlib import Path

from rich.console import Console

from clusterlab.project.runner import Job, seeds_of
from clusterlab.project.stages import find_tests
from clusterlab.project.worker import run_job

REFERENCE = Path(__file__).parents[2] / "solutions" / "project"
BUGS = tomllib.loads(Path(__file__).with_suffix(".toml").read_text("utf-8"))["bug"]


def edited_files(bug):
    """Return the text of each file of the reference solution that a bug changes."""
    files = {}
    for edit in bug["edits"]:
        name = edit["file"]
        text = files.get(name) or (REFERENCE / name).read_text("utf-8")
        assert text.count(edit["old"]) == 1, f"{bug['name']} doesn't match {name} exactly once"
        files[name] = text.replace(edit["old"], edit["new"])
    return files


def plant(bug, folder):
    """Copy the reference solution to a folder, with the bug."""
    for source in REFERENCE.glob("*.py"):
        shutil.copy(source, folder)
    for name, text in edited_files(bug).items():
        Path(folder, name).write_text(text, "utf-8")


def first_failure(bug, effort):
    """Return the result of the first test of the bug's stage that fails, or None."""
    with tempfile.TemporaryDirectory() as folder:
        plant(bug, folder)
        jobs = (Job(folder, t.id, seeds_of(t, effort), effort) for t in find_tests(bug["stage"]))
        return next((result for result in map(run_job, jobs) if not result.ok), None)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("names", nargs="*", help="bug names or stage numbers (default: all)")
    parser.add_argument("--effort", type=int, default=1, help="multiplies the number of seeds")
    options = parser.parse_args()
    if unknown := set(options.names) - {str(bug[key]) for bug in BUGS for key in ("name", "stage")}:
        parser.error(f"there is no bug or stage {min(unknown)!r} in planted_bugs.toml")
    wanted = set(options.names)
    bugs = [bug for bug in BUGS if not wanted or wanted & {bug["name"], str(bug["stage"])}]
    say = Console(markup=False, highlight=False, emoji=False, soft_wrap=True).print
    caught = counted = 0
    for bug in bugs:
        title = f"{bug['stage']:>2} {bug['name']:<44}"
        if "excluded" in bug:
            say(f"{title} not counted: {bug['excluded']}")
            continue
        began_s = time.process_time()
        failure = first_failure(bug, options.effort)
        if failure is not None and failure.seed is None:  # no test ran, so this isn't a catch
            sys.exit(f"The edits of {bug['name']} don't work: {failure.message}")
        verdict = f"{failure.test}, seed {failure.seed}: {failure.message}" if failure else "MISSED"
        say(f"{title} {time.process_time() - began_s:4.1f} s  {verdict[:130]}")
        caught, counted = caught + (failure is not None), counted + 1
    say(f"{caught} of {counted} bugs were caught by their own stage.")
    return caught < counted


if __name__ == "__main__":
    sys.exit(main())
