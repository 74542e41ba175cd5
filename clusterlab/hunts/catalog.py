"""The protocols of the bug hunts, and the list of bugs that can be planted in them.

`make tool ARGS=hunts` maintains the list in `bugs.toml`. Students' files refer to a bug by its
position, so bugs may be appended but never removed or reordered.
"""

import ast
from collections.abc import Collection
from functools import cache
from pathlib import Path
from typing import NamedTuple, TypedDict

from clusterlab.core.errors import ScenarioError
from clusterlab.core.files.content import load
from clusterlab.core.files.edits import Edit, apply_edits

PROTOCOLS = ("commit", "election", "lock", "mutex", "paxos", "replication", "stream")
DIFFICULTIES = {"easy": 0, "medium": 6, "hard": 9}
"""The smallest number of steps in the shortest counterexample, for each level of difficulty."""
BUGS_FILE = Path(__file__).with_name("bugs.toml")


class Bug(NamedTuple):
    """A small change to a protocol's `Server` class."""

    protocol: str
    model: int
    """The position in `BOUNDS` of the first model in which the bug violates the guarantee."""
    steps: int
    """The length of the shortest counterexample in that model."""
    edits: list[Edit]
    """The change, which applies to the text that `server_source` returns."""

    @property
    def difficulty(self) -> str:
        """One of `DIFFICULTIES`, according to how many steps it takes to expose the bug."""
        return [name for name, steps in DIFFICULTIES.items() if self.steps >= steps][-1]

    def source(self) -> str:
        """The `Server` class with this bug."""
        return apply_edits(server_source(self.protocol), self.edits, unique=True)


class _Entry(TypedDict):
    protocol: str
    model: int
    steps: int
    edits: list[Edit]


class _BugsFile(TypedDict):
    bug: list[_Entry]


@cache
def bugs() -> tuple[Bug, ...]:
    """Every bug that can be planted."""
    return tuple(Bug(**entry) for entry in load(BUGS_FILE, _BugsFile)["bug"])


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
        tree.body[tree.body.index(server_class(tree))] = ast.parse(bug.source()).body[0]
    return tree


def server_class(tree: ast.Module) -> ast.ClassDef:
    """The definition of `Server` in a protocol's module."""
    return next(
        node for node in tree.body if isinstance(node, ast.ClassDef) and node.name == "Server"
    )


@cache
def server_source(protocol: str) -> str:
    """The correct `Server` class, in a form that doesn't depend on formatting or comments."""
    return ast.unparse(server_class(syntax_tree(protocol))) + "\n"


def changed_lines(before: list[str], after: list[str]) -> tuple[slice, slice]:
    """Return the lines of each version that remain without their common start and end."""
    start, end_before, end_after = 0, len(before), len(after)
    while start < min(end_before, end_after) and before[start] == after[start]:
        start += 1
    while start < min(end_before, end_after) and before[end_before - 1] == after[end_after - 1]:
        end_before, end_after = end_before - 1, end_after - 1
    return slice(start, end_before), slice(start, end_after)
