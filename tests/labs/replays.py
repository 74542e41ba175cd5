"""Find the guided replays in the solutions, and recreate them without running whole notebooks."""

import ast
import json
import os
from collections.abc import Iterator
from typing import Any, NamedTuple
from unittest import mock

from clusterlab.views.cluster_view import ClusterView
from tools.labs.notebooks import NAMES, path_of, settings


class Replay(NamedTuple):
    """A call in a notebook that passes `chapters`, with all the statements that come before it."""

    name: str
    call: ast.Call
    earlier: list[ast.stmt]

    def run(self) -> ClusterView:
        """Return the view that the call shows in the simulator."""
        last = ast.parse(f"view = {ast.unparse(self.call)}").body
        statements = [*needed_for(self.call, self.earlier), *last]
        names: dict[str, Any] = {"__name__": "__main__"}
        with mock.patch.dict(os.environ, settings("sim")):
            exec(compile(ast.Module(statements, []), self.name, "exec"), names)  # noqa: S102
        return names["view"]


def replays() -> Iterator[Replay]:
    """Yield the guided replays of all labs."""
    for lab in NAMES:
        cells = json.loads(path_of("solutions", lab).read_text(encoding="utf-8"))["cells"]
        sources = ["".join(cell["source"]) for cell in cells if cell["cell_type"] == "code"]
        if not any("chapters" in source for source in sources):
            continue
        statements = [statement for source in sources for statement in ast.parse(source).body]
        calls = [
            (call, statements[:position])
            for position, statement in enumerate(statements)
            for call in ast.walk(statement)
            if isinstance(call, ast.Call) and any(word.arg == "chapters" for word in call.keywords)
        ]
        for number, (call, earlier) in enumerate(calls, 1):
            yield Replay(f"{lab[:2]}-{number}", call, earlier)


def needed_for(call: ast.Call, earlier: list[ast.stmt]) -> list[ast.stmt]:
    """Select the statements that define a name that the call needs, or call one of its methods."""
    wanted, needed = names_in(call), []
    for statement in reversed(earlier):
        defined = defined_by(statement)
        if wanted & (defined | changed_by(statement)):
            needed.append(statement)
            defined = set() if isinstance(statement, ast.AugAssign) else defined
            wanted = (wanted - defined) | names_in(statement)
    return needed[::-1]


def names_in(tree: ast.AST, context: type = ast.Load) -> set[str]:
    nodes = ast.walk(tree)
    return {n.id for n in nodes if isinstance(n, ast.Name) and isinstance(n.ctx, context)}


def defined_by(statement: ast.stmt) -> set[str]:
    if isinstance(statement, ast.Import | ast.ImportFrom):
        return {(alias.asname or alias.name).partition(".")[0] for alias in statement.names}
    if isinstance(statement, ast.ClassDef | ast.FunctionDef):
        return {statement.name}
    return names_in(statement, ast.Store)


def changed_by(statement: ast.stmt) -> set[str]:
    if isinstance(statement, ast.ClassDef | ast.FunctionDef):
        return set()
    methods = (node.func for node in ast.walk(statement) if isinstance(node, ast.Call))
    owners = (method.value for method in methods if isinstance(method, ast.Attribute))
    return {owner.id for owner in owners if isinstance(owner, ast.Name) and owner.id.islower()}
