"""One person's bug hunt: a planted bug, a disguise, and the file to hand out."""

import ast
import random
import re
from pathlib import Path
from string import Template
from typing import NamedTuple

from clusterlab.core.errors import ScenarioError
from clusterlab.hunts import disguise
from clusterlab.hunts.catalog import (
    DIFFICULTIES,
    PROTOCOLS,
    Bug,
    bugs,
    changed_lines,
    select_bugs,
    server_class,
    syntax_tree,
)
from clusterlab.hunts.protocol import HuntProtocol

_TEMPLATE = Path(__file__).with_name("handout.txt")
_PRACTICE_ID = re.compile(r"\bpractice\.(\d{1,6})\.(\d{1,30})\b")


class Hunt(NamedTuple):
    """A bug hunt. Anyone who knows both fields can reconstruct the correct version of the file."""

    number: int
    """The bug's position in the catalog."""
    seed: str
    """Determines the names and the structure of the code."""

    @property
    def bug(self) -> Bug:
        """The planted bug."""
        return bugs()[self.number]

    def names(self) -> dict[str, str]:
        """Maps the names in the published protocol to the names in this hunt."""
        synonyms = ast.literal_eval(_assignment(syntax_tree(self.bug.protocol), "SYNONYMS").value)
        return disguise.choose_names(synonyms, self.seed)

    def tree(self, *, is_correct: bool = False) -> ast.Module:
        """The protocol's module in disguise, with or without the bug."""
        tree = syntax_tree(self.bug.protocol, None if is_correct else self.bug)
        disguise.rename(tree, self.names())
        disguise.restructure(server_class(tree), self.seed)
        example = _assignment(tree, "EXAMPLE")
        text = disguise.rename_in_text(ast.literal_eval(example.value), self.names())
        example.value = ast.Constant(text)
        return tree

    def handout(self, hunt_id: str) -> str:
        """The text of the file that the student gets."""
        tree = self.tree()
        public = tree.body[1 : tree.body.index(_assignment(tree, "EXAMPLE"))]
        code = ""
        for statement in public:
            if isinstance(statement, ast.ClassDef):
                code += f"\n\n{ast.unparse(statement)}\n".replace(":\n\n    def", ":\n    def")
            elif isinstance(statement, ast.Assign):
                code += f"{ast.unparse(statement)}\n"
        bounds = next(node.value for node in public if isinstance(node, ast.AnnAssign))
        assert bounds is not None
        description = ast.get_docstring(tree) or ""
        return Template(_TEMPLATE.read_text(encoding="utf-8")).substitute(
            description=disguise.rename_in_text(description, self.names(), r"(?<=`)\w+(?=`)"),
            hunt_id=hunt_id,
            code=code.rstrip(),
            bounds=ast.unparse(bounds),
            example=HuntProtocol(tree).example,
        )

    def solution(self) -> str:
        """The bug as a diff. It has this hunt's names, but the published protocol's structure."""
        before, after = (syntax_tree(self.bug.protocol, bug) for bug in (self.bug, None))
        for tree in (before, after):
            disguise.rename(tree, self.names())
        planted, correct = (
            ast.unparse(server_class(version)).splitlines() for version in (before, after)
        )
        in_correct, in_planted = changed_lines(correct, planted)
        heading = next(
            line
            for line in correct[in_correct.start :: -1]
            if line.lstrip().startswith(("def ", "class "))
        )
        return "\n".join(
            [
                f" {heading}",
                *(f"-{line}" for line in planted[in_planted]),
                *(f"+{line}" for line in correct[in_correct]),
            ]
        )


def _assignment(tree: ast.Module, name: str) -> ast.Assign:
    assignments = (node for node in tree.body if isinstance(node, ast.Assign))
    return next(node for node in assignments if ast.unparse(node.targets[0]) == name)


def practice_file(seed: int, protocol: str | None = None, difficulty: str | None = None) -> str:
    """The file of a hunt for a learner who has no class. Its ID isn't encrypted."""
    numbers = select_bugs(
        PROTOCOLS if protocol is None else [protocol],
        DIFFICULTIES if difficulty is None else [difficulty],
    )
    number = random.Random(seed).choice(numbers)
    return Hunt(number, str(seed)).handout(f"practice.{number}.{seed}")


def practice_hunt(text: str) -> Hunt:
    """The hunt that a practice file was generated from.

    Raises:
        ScenarioError: The text has no practice ID.
    """
    found = _PRACTICE_ID.search(text)
    if found is None or int(found[1]) >= len(bugs()):
        raise ScenarioError(
            "This file isn't a practice hunt, or its HUNT_ID was changed. Only your lecturer can "
            "grade a homework hunt. To test your answers against each other, run it with Python."
        )
    return Hunt(int(found[1]), found[2])
