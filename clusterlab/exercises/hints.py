"""Help for a learner who is stuck: an exercise's hints, and its worked solution.

The hints are in the lab's `hints.toml`. The worked solution is the exercise's cell in the lab's
solution notebook, and is never offered in a teacher's handout. Failed attempts are counted in
memory only, so that asking for help leaves no record in the progress file and can't affect a grade.
"""

import inspect
import json
import re
from collections import defaultdict
from dataclasses import replace
from pathlib import Path
from types import CodeType
from typing import Any, TypedDict

from clusterlab.core.files.content import content_error, load, require_one_of
from clusterlab.exercises.catalog import exercises, home_of, labs
from clusterlab.exercises.courses import is_in_handout
from clusterlab.exercises.feedback import Feedback, Help

HINTS_MIN, HINTS_MAX = 2, 4
ATTEMPTS = 3
"""How many different answers must fail before the worked solution is offered."""
_MARKERS = re.compile(
    r"^[ \t]*# (BEGIN SOLUTION|INSTEAD\n.*?# END SOLUTION|END SOLUTION)[^\n]*\n?",
    re.DOTALL | re.MULTILINE,
)
_WRAPPED = ("__wrapped__", "fget", "predicate", "__code__")
"""The attributes through which decorators, properties and functions lead to their code."""
_failed: defaultdict[str, set[str]] = defaultdict(set)
"""The fingerprints of the answers that have failed, for each exercise."""


class _Entry(TypedDict):
    hints: list[str]


def with_help(feedback: Feedback, answer: Any, *, is_attempt: bool = True) -> Feedback:
    """Add the hints to the feedback on a failed answer, and the solution if it has been earned."""
    name = feedback.exercise
    if is_attempt:
        _failed[name].add(fingerprint(answer))
    solution = "" if is_in_handout() else worked_solution(name)
    attempts_left = max(0, ATTEMPTS - len(_failed[name])) if solution else 0
    return replace(
        feedback, help=Help(hints(name), "" if attempts_left else solution, attempts_left)
    )


def hints(name: str) -> tuple[str, ...]:
    """Return an exercise's hints, from the gentlest to the most specific."""
    lab = name.partition("/")[0]
    paths = (path for one in reversed(labs(lab)) for path in one.folder.glob("hints.toml"))
    return next(filter(None, (load_hints(path, lab).get(name) for path in paths)), ())


def load_hints(path: Path, lab: str) -> dict[str, tuple[str, ...]]:
    """Read and validate a lab's `hints.toml`."""
    content = load(path, dict[str, _Entry])
    for name, entry in content.items():
        require_one_of(name, exercises(lab), path, name)
        if not HINTS_MIN <= (count := len(entry["hints"])) <= HINTS_MAX:
            problem = f"write {HINTS_MIN} to {HINTS_MAX} hints, not {count}."
            raise content_error(path, name, problem)
    return {name: tuple(entry["hints"]) for name, entry in content.items()}


def worked_solution(name: str) -> str:
    """Return the code that solves an exercise in its lab's solution notebook, or ""."""
    check = re.compile(rf"""^.*check_exercise\(\s*["']{re.escape(name)}["']\s*,""", re.MULTILINE)
    if (lab := home_of(name)) is None or lab.course.solutions is None:
        return ""
    paths = lab.course.solutions.glob(f"{lab.number}_*/*.ipynb")
    for path in sorted(paths, key=lambda path: path.stem != path.parent.name):  # duplicates last
        latest = ""  # the check may be in a later cell than the solution
        for cell in json.loads(path.read_text(encoding="utf-8-sig"))["cells"]:
            source = "".join(cell["source"]) if cell["cell_type"] == "code" else ""
            found = check.search(source)
            if "# BEGIN SOLUTION" in source:
                latest = source[: found.start()] if found else source
            if found:
                return _MARKERS.sub("", latest).strip()
    return ""


def fingerprint(value: Any) -> str:
    """Describe an answer so that comments, blank lines and rerunning its cell change nothing."""
    if isinstance(value, type):
        own = [cls for cls in value.__mro__[:-1] if not cls.__module__.startswith("clusterlab.")]
        members = {name: member for cls in reversed(own) for name, member in vars(cls).items()}
        # Node keeps caches in private class attributes, which change as the class is used.
        written = (name for name in members if name[0] != "_" or inspect.isfunction(members[name]))
        return repr([(name, fingerprint(members[name])) for name in written])
    if isinstance(value, CodeType):
        return repr((value.co_code, value.co_names, [*map(fingerprint, value.co_consts)]))
    for attribute in _WRAPPED:
        if (inner := getattr(value, attribute, None)) is not None:
            return fingerprint(inner)
    return re.sub(r" at 0x\w+", "", repr(value))
