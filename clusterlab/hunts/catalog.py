"""The protocols of the bug hunts, and the list of bugs that can be planted in them.

`make hunts` maintains the list in `bugs.json`. Students' files refer to a bug by its position, so
bugs may be appended but never removed or reordered.
"""

import ast
import json
from collections.abc import Collection
from functools import cache
from pathlib import Path
from typing import NamedTuple

from clusterlab.core.errors import ScenarioError

PROTOCOLS = ("commit", "election", "lock", "mutex", "paxos", "replication", "stream")
DIFFICULTIES = {"easy": 0, "medium": 6, "hard": 9}
"""The smallest number of steps in the shortest counterexample, for each level of difficulty."""
BUGS_FILE = Path(__file__).with_name("bugs.json")


class Bug(NamedTuple):
    """A change to a few consecutive lines of a protocol's `Server` class."""

    protocol: str
    line: int
    """The number of unchanged lines before the change, in the text that `server_lines` returns."""
    correct: list[str]
    planted: list[str]
    model: int
    """The position in `MODELS` of the first model in which the bug violates the guarantee."""
    steps: int
    """The length of the shortest counterexample in that model."""

    @property
    def difficulty(self) -> str:
        """One of `DIFFICULTIES`, according to how many steps it takes to expose the bug."""
        return [name for name, steps in DIFFICULTIES.items() if self.steps >= steps][-1]


@cache
def bugs() -> tuple[Bug, ...]:
    """Every bug that can be planted."""
    return tuple(Bug(**entry) for entry in json.loads(BUGS_FILE.read_text(encoding="utf-8")))


def select_bugs(protocols: Collection[str], difficulties: Collection[str]) -> list[int]:
    """The positions in the catalog of the bugs in these protocols with these difficulties.

    Raises:
        ScenarioError: There is no such bug.
    """
    fitting = {n: bug.protocol for n, bug in enumerate(bugs()) if bug.difficulty in difficulties}
    numbers = [number for number, protocol in fitting.items() if protocol in protocols]
    if not numbers:
        others = sorted(set(fitting.values()))
        raise ScenarioError(
            f"there is no {' or '.join(difficulties)} bug in {' or '.join(protocols)}. Choose "
            f"another difficulty, or one of these protocols: {', '.join(others)}."
        )
    return numbers


def syntax_tree(protocol: str, bug: Bug | None = None) -> ast.Module:
    """Parse a protocol's module, and plant a bug in it if one is given."""
    path = Path(__file__).with_name("protocols") / f"{protocol}.py"
    tree = ast.parse(path.read_text(encoding="utf-8"))
    if bug is not None:
        lines = server_lines(protocol)
        changed = slice(bug.line, bug.line + len(bug.correct))
        assert lines[changed] == bug.correct, f"{path.name} no longer matches {BUGS_FILE.name}"
        lines[changed] = bug.planted
        tree.body[tree.body.index(server_class(tree))] = ast.parse("\n".join(lines)).body[0]
    return tree


def server_class(tree: ast.Module) -> ast.ClassDef:
    """The definition of `Server` in a protocol's module."""
    return next(one for one in tree.body if isinstance(one, ast.ClassDef) and one.name == "Server")


def server_lines(protocol: str) -> list[str]:
    """The correct `Server` class, in a form that doesn't depend on formatting or comments."""
    return ast.unparse(server_class(syntax_tree(protocol))).splitlines()
