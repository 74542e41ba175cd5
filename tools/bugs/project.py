"""Plants bugs in the term project's reference solution, and runs the tests of each bug's stage.

Run this with `make tool ARGS=project-bugs`. The bugs are in `tests/project/planted_bugs.toml`. Each
bug's run ends at the first failing test. That failure is then explained, to see whether the report
shows the faulty code. `--solution` and `--bugs` apply the same measurement to other code.
"""

import argparse
import re
import shutil
import sys
import tempfile
import time
from collections import Counter
from difflib import SequenceMatcher
from pathlib import Path
from typing import NotRequired, TypedDict

from rich.console import Console

from clusterlab.core.files.content import load
from clusterlab.core.files.edits import Edit, apply_edits
from clusterlab.project.evaluation import run_test
from clusterlab.project.reports import failure_report
from clusterlab.project.runner import RunRequest, replay_seed, seeds_of
from clusterlab.project.stages import find_tests

ROOT = Path(__file__).parents[2]
REFERENCE = ROOT / "solutions" / "project"
VARIANTS = ROOT / "tests" / "project" / "variants"
"""Other correct logs, each of which can replace the reference's Raft in stages 3 to 7."""


class Bug(TypedDict):
    name: str
    stage: int
    mistake: str
    effect: str
    file: str
    edits: list[Edit]
    hint: NotRequired[str]
    source: NotRequired[str]
    excluded: NotRequired[str]


class BugsFile(TypedDict):
    bug: list[Bug]


BUGS = load(ROOT / "tests" / "project" / "planted_bugs.toml", BugsFile)["bug"]


def edited_source(bug, solution=REFERENCE):
    """Return the text of the file that a bug changes."""
    return apply_edits(source_file(bug, solution).read_text("utf-8"), bug["edits"], unique=True)


def source_file(bug, solution):
    """Return the file that a bug changes, which may be a variant's log."""
    own = solution / bug["file"]
    return own if own.exists() else VARIANTS / bug["file"]


def copy_solution(folder, solution=REFERENCE, variant=""):
    """Copy a solution to a folder. A variant's log replaces the reference solution's Raft."""
    ignored = shutil.ignore_patterns(".*", "__pycache__", "failures")
    shutil.copytree(solution, folder, ignore=ignored, dirs_exist_ok=True)
    if variant:
        shutil.copy(VARIANTS / f"{variant}.py", folder)
        store = (VARIANTS / "store.py.in").read_text("utf-8").replace("VARIANT", variant)
        Path(folder, "store.py").write_text(store, "utf-8")
    return folder


def plant(bug, folder, solution=REFERENCE):
    """Copy a solution to a folder, with the bug."""
    file = source_file(bug, solution)
    copy_solution(folder, solution, file.stem if file.parent == VARIANTS else "")
    Path(folder, bug["file"]).write_text(edited_source(bug, solution), "utf-8")


def first_failure(folder, stage, effort):
    """Return the result of the first test of a stage that fails, or None."""
    jobs = (RunRequest(folder, t.id, seeds_of(t, effort), effort) for t in find_tests(stage))
    return next((result for result in map(run_test, jobs) if not result.ok), None)


def faulty_lines(correct, edited):
    """Return the numbers of the edited lines, and of the lines on either side of a deletion."""

    def code_of(source):
        lines = enumerate(source.splitlines(), 1)
        return [(n, text) for n, text in lines if not re.match(r"\s*(#|$)|import |from ", text)]

    old, new = code_of(correct), code_of(edited)
    matcher = SequenceMatcher(None, [t for _, t in old], [t for _, t in new], autojunk=False)
    numbers = set()
    for action, _, _, begin, end in matcher.get_opcodes():
        if action == "delete":
            following = [(n, t) for n, t in new[end : end + 1] if not t.lstrip().startswith("def ")]
            numbers |= {number for number, _ in (*new[max(begin - 1, 0) : begin], *following)}
        elif action != "equal":
            numbers |= {number for number, _ in new[begin:end]}
    return numbers


def listed_lines(report):
    """Return the source lines that a report prints, as (file, number)."""
    lines, file = [], ""
    for line in report.splitlines():
        if header := re.search(r"  (\S+\.py):\d+, in \w+:$", line):
            file = header[1]
        elif code := re.match(r"  [> ] ([ \d]{3}\d)  ", line):
            lines.append((file, int(code[1])))
    return lines


def locate(bug, report, solution=REFERENCE):
    """Say whether a report shows the bug, and whether it names a suspect."""
    correct = source_file(bug, solution).read_text("utf-8")
    faulty = faulty_lines(correct, edited_source(bug, solution))
    is_shown = any((Path(bug["file"]).name, n) in listed_lines(report) for n in faulty)
    if "\nSuspect: " in report:
        return "in suspect" if is_shown else "WRONG SUSPECT"
    return "among facts" if is_shown else "not shown"


def parse_options():
    parser = argparse.ArgumentParser(prog="project-bugs", description=__doc__)
    parser.add_argument("names", nargs="*", help="bug names or stage numbers (default: all)")
    parser.add_argument("--effort", type=int, default=1, help="multiplies the number of seeds")
    parser.add_argument("--solution", type=Path, default=REFERENCE, help="a correct project folder")
    parser.add_argument("--bugs", type=Path, help="a file like planted_bugs.toml, for that folder")
    parser.add_argument("--reports", type=Path, help="save each report in this folder")
    parser.add_argument("--catch-only", action="store_true", help="don't explain the failures")
    options = parser.parse_args()
    bugs, wanted = load(options.bugs, BugsFile)["bug"] if options.bugs else BUGS, set(options.names)
    if unknown := wanted - {str(bug[key]) for bug in bugs for key in ("name", "stage")}:
        parser.error(f"there is no bug or stage {min(unknown)!r} in the file of bugs")
    return options, [b for b in bugs if not wanted or wanted & {b["name"], str(b["stage"])}]


def main():
    options, bugs = parse_options()
    write_line = Console(markup=False, highlight=False, emoji=False, soft_wrap=True).print
    caught, counted, places = 0, 0, []
    for bug in bugs:
        title = f"{bug['stage']:>2} {bug['name']:<44}"
        if "excluded" in bug:
            write_line(f"{title} not counted: {bug['excluded']}")
            continue
        started_s, place = time.process_time(), ""
        with tempfile.TemporaryDirectory() as folder:
            plant(bug, folder, options.solution)
            failure = first_failure(folder, bug["stage"], options.effort)
            if failure is not None and failure.seed is None:  # no test ran, so this isn't a catch
                sys.exit(f"The edits of {bug['name']} don't work: {failure.message}")
            if failure is not None and not options.catch_only:
                replayed = replay_seed(folder, failure.test, failure.seed, options.effort)
                report = failure_report(folder, replayed)
                places.append(place := locate(bug, report, options.solution))
                if options.reports:
                    options.reports.mkdir(parents=True, exist_ok=True)
                    (options.reports / f"{bug['name']}.txt").write_text(report, "utf-8")
        verdict = f"{failure.test}, seed {failure.seed}: {failure.message}" if failure else "MISSED"
        write_line(
            f"{title} {time.process_time() - started_s:4.1f} s  {place:<13}  {verdict[:130]}"
        )
        caught, counted = caught + (failure is not None), counted + 1
    write_line(f"{caught} of {counted} bugs were caught by their own stage.")
    if places:
        counts = ", ".join(f"{place} {count}" for place, count in Counter(places).most_common())
        write_line(f"Where the reports show the faulty line: {counts}.")
    return caught < counted


if __name__ == "__main__":
    sys.exit(main())
