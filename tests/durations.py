"""The recorded durations of the tests and of CI's steps, and the time limits that follow from them.

`durations.json` lists each test that is slow or has a marker. A file's name stands for its other
tests, and has their mean duration.
"""

import json
import subprocess
from collections import defaultdict
from collections.abc import Iterable, Mapping
from functools import cache
from pathlib import Path, PurePosixPath
from statistics import mean

import pytest

ROOT = Path(__file__).parent.parent
FILE = ROOT / "tests" / "durations.json"
SHORTEST_S = 0.1
"""A shorter test without a marker counts toward its file's mean."""
UNRECORDED_S = 0.02
"""The duration of a test in a new file."""
QUICK_S = 100.0
"""The sum of the recorded durations in a quick run."""
SLOWDOWN = 4
"""The time limits leave room for a machine that is this many times slower."""
SHORTEST_LIMIT_S = 90
UNRECORDED_LIMIT_S = 900
"""The time limit for a test that is marked as slow, until its duration has been recorded."""
SLOW_MARKS = frozenset(
    {"long", "notebook", "extra", "thorough", "ray", "browser", "real", "cassandra", "slurm"}
)

OTHER_PLACES = {
    "clusterlab/_api.py": "tests/test_public_api.py",
    "clusterlab/cluster.py": "tests/engines/",
    "README.md": "tests/test_manual.py",
    "docs": "tests/test_manual.py",
    "labs": "tests/labs/",
    "solutions": "tests/labs/",
    "solutions/project": "tests/project/",
    "website": "tests/website/",
}
"""The tests of the files and folders that `tests/` doesn't mirror."""


@cache
def recorded() -> dict[str, float]:
    """The recorded durations in seconds, by test ID."""
    return json.loads(FILE.read_text("utf-8"))


def duration_s(test: str) -> float:
    return recorded().get(test, recorded().get(file_of(test), UNRECORDED_S))


def file_of(test: str) -> str:
    return test.partition("::")[0]


def function_of(test: str) -> str:
    return test.partition("[")[0]


@cache
def _longest_by_file() -> dict[str, float]:
    by_duration = sorted(recorded(), key=duration_s)
    return {file_of(test): duration_s(test) for test in by_duration}


def is_marked_slow(item: pytest.Item) -> bool:
    return any(mark.name in SLOW_MARKS for mark in item.iter_markers())


def limit_s(test: str, *, is_slow: bool) -> float:
    """A test's time limit.

    Whichever test of a file runs first also sets up their shared fixtures, which can't have taken
    longer than the file's longest test.
    """
    if is_slow and test not in recorded():
        return UNRECORDED_LIMIT_S
    shared_s = _longest_by_file().get(file_of(test), 0)
    return SHORTEST_LIMIT_S + SLOWDOWN * (duration_s(test) + shared_s)


def measured(reports: Iterable[object]) -> dict[str, float]:
    """The duration of each test that has run, including its fixtures."""
    totals = defaultdict[str, float](float)
    for report in reports:
        if isinstance(report, pytest.TestReport):
            totals[report.nodeid] += report.duration
    return totals


def entries(reports: Iterable[object]) -> dict[str, float | None]:
    """What to record for the tests that passed. None removes the entry of a test that got short."""
    reports = [report for report in reports if isinstance(report, pytest.TestReport)]
    failed = {report.nodeid for report in reports if not report.passed}
    marked = {report.nodeid for report in reports if SLOW_MARKS & report.keywords.keys()}
    found: dict[str, float | None] = {}
    short = defaultdict[str, list[float]](list)
    for test, seconds in measured(reports).items():
        if test in failed:
            continue
        if test in marked or seconds >= SHORTEST_S:
            found[test] = round(seconds, 1)
        else:
            found[test] = None
            short[file_of(test)].append(seconds)
    return found | {file: round(mean(all_s), 3) for file, all_s in short.items()}


def record(new: Mapping[str, float | None]) -> None:
    """Update these durations, and forget the tests that no longer exist."""

    @cache
    def source(file: str) -> str:
        return (ROOT / file).read_text("utf-8") if (ROOT / file).is_file() else ""

    def exists(test: str) -> bool:
        if not test.startswith("tests/"):  # a step
            return True
        name = function_of(test).rpartition("::")[2] + "(" if "::" in test else "def "
        return name in source(file_of(test))

    merged = json.loads(FILE.read_text("utf-8")) | dict(new)
    kept = {test: seconds for test, seconds in merged.items() if seconds is not None}
    kept = {test: seconds for test, seconds in kept.items() if exists(test)}
    FILE.write_text(json.dumps(kept, indent=0, sort_keys=True) + "\n", "utf-8", newline="\n")


def changed_files(root: Path = ROOT) -> list[str]:
    """The files that are uncommitted, or that changed in commits that haven't been pushed.

    A branch without an upstream is compared with main. Without git, no file counts as changed.
    """

    def git(*words: str) -> str:
        try:
            done = subprocess.run(["git", *words], cwd=root, capture_output=True, check=False)
        except FileNotFoundError:
            return ""
        return done.stdout.decode(errors="replace").strip() if done.returncode == 0 else ""

    base = git("merge-base", "HEAD", "@{upstream}") or git("merge-base", "HEAD", "main") or "HEAD"
    changed = git("diff", "--name-only", "--no-renames", "--relative", "-z", base, "--")
    new = git("ls-files", "--others", "--exclude-standard", "-z")
    return sorted({*changed.split("\0"), *new.split("\0")} - {""})


@cache
def changed_places() -> tuple[str, ...]:
    """The folders and files with the tests of what has changed in this checkout."""
    return places_for(changed_files())


def places_for(files: Iterable[str]) -> tuple[str, ...]:
    """The folders and files with the tests of these files."""
    return tuple(sorted({place for file in files if (place := _place_for(PurePosixPath(file)))}))


def _place_for(path: PurePosixPath) -> str | None:
    for prefix in (path, *path.parents):
        if str(prefix) in OTHER_PLACES:
            return OTHER_PLACES[str(prefix)]
    match path.parts:
        case ("tests", *_, name) if name.startswith("test_"):
            return str(path)
        case ("tests" | "clusterlab", package, _, *_):
            return f"tests/{package.lstrip('_')}/"
    return None


def select(costs: Mapping[str, float], places: tuple[str, ...], budget_s: float) -> set[str]:
    """The tests that fit into the budget: first those in these places, then the shortest others."""
    chosen = set()
    for test in sorted(costs, key=lambda test: (not test.startswith(places), costs[test])):
        if costs[test] <= budget_s:
            budget_s -= costs[test]
            chosen.add(test)
    return chosen


def summary(ran: Mapping[str, float], places: tuple[str, ...]) -> str:
    """Say what a quick run has left out."""
    changed = f"the tests in {', '.join(places)}, and " if places else ""
    lines = [f"Ran {changed}the shortest tests. `make test` runs many more."]
    left_out = [test for test in recorded() if test.startswith(places) and test not in ran]
    if files := sorted({file_of(test) for test in left_out if "::" in test}):
        command = f'make test ARGS="--tier long {" ".join(files)}"'
        lines.append(f"Some tests of the changed code were left out. To run them: {command}")
    return "\n".join(lines)
