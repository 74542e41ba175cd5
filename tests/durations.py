"""The tests' recorded durations, by which `make quick` and `make test` select tests."""

import json
import subprocess
from collections import defaultdict
from collections.abc import Iterable, Mapping
from functools import cache
from pathlib import Path, PurePosixPath

import pytest

ROOT = Path(__file__).parent.parent
FILE = ROOT / "tests" / "durations.json"
SHORTEST_S = 0.1
"""Shorter tests aren't recorded."""
UNRECORDED_S = 0.023
"""The mean duration of the shorter tests. A new test counts as one of them."""
LONG_CASE_S = 0.2
"""A longer case of a parametrized test runs in `make long`, unless it is the shortest case."""
QUICK_S = 155.0
"""The sum of the recorded durations in a quick run."""

OTHER_PLACES = {
    "clusterlab/_compat": "tests/releases/",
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
    return recorded().get(test, UNRECORDED_S)


def file_of(test: str) -> str:
    return test.partition("::")[0]


def by_file(tests: Iterable[str]) -> dict[str, float]:
    """The total duration of these tests in each file."""
    totals = defaultdict[str, float](float)
    for test in tests:
        totals[file_of(test)] += duration_s(test)
    return totals


def measured(reports: Iterable[object]) -> dict[str, float]:
    """The duration of each test that has run, including its fixtures."""
    totals = defaultdict[str, float](float)
    for report in reports:
        if isinstance(report, pytest.TestReport):
            totals[report.nodeid] += report.duration
    return totals


def record(measured: Mapping[str, float]) -> None:
    """Replace all recorded durations."""
    kept = {test: round(seconds, 1) for test, seconds in measured.items() if seconds >= SHORTEST_S}
    FILE.write_text(json.dumps(kept, indent=0, sort_keys=True) + "\n", "utf-8", newline="\n")


def long_cases(tests: Iterable[str]) -> list[str]:
    """The cases that `make test` leaves out. Every test function keeps at least one case."""
    cases = defaultdict[str, list[str]](list)
    for test in sorted(tests, key=duration_s):
        cases[test.partition("[")[0]].append(test)
    return [test for _, *rest in cases.values() for test in rest if duration_s(test) > LONG_CASE_S]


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
    """Say what a quick run has left out, and whether the recorded durations are out of date."""
    changed = f"the tests in {', '.join(places)}, and " if places else ""
    lines = [f"Ran {changed}the shortest tests. `make test` runs many more."]
    left_out = [test for test in recorded() if test.startswith(places) and test not in ran]
    if files := sorted(set(map(file_of, left_out))):
        command = f"make test ARGS=\"-m 'not notebook' {' '.join(files)}\""
        lines.append(f"Some tests of the changed code were left out. To run them: {command}")
    if sum(seconds for test, seconds in ran.items() if test not in recorded()) > 3 * QUICK_S:
        lines.append("To update the recorded durations: make test ARGS=--record-durations")
    return "\n".join(lines)
