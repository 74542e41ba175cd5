"""Extract each exercise's solution from the notebooks of a release, as a program of its own."""

import ast
import json
from collections.abc import Iterator
from pathlib import Path


def statements(notebook: Path) -> Iterator[tuple[ast.stmt, str]]:
    """Yield each top-level statement in a notebook, with its text."""
    for cell in json.loads(notebook.read_text("utf-8"))["cells"]:
        text = "".join(cell["source"])
        if cell["cell_type"] == "code" and not any(
            line.startswith(("%", "!")) for line in text.splitlines()
        ):
            for statement in ast.parse(text).body:
                first = min(
                    one.lineno for one in (statement, *getattr(statement, "decorator_list", ()))
                )
                yield statement, "\n".join(text.splitlines()[first - 1 : statement.end_lineno])


def defined_by(statement: ast.stmt) -> set[str]:
    if isinstance(statement, ast.Import | ast.ImportFrom):
        return {(alias.asname or alias.name).partition(".")[0] for alias in statement.names}
    if isinstance(statement, ast.ClassDef | ast.FunctionDef):
        return {statement.name}
    match statement:
        case ast.AugAssign(ast.Name(name)) | ast.Expr(
            ast.Call(ast.Attribute(ast.Name(name), "update"))
        ):
            return {name}
    targets = statement.targets if isinstance(statement, ast.Assign) else ()
    return {name for target in targets for name in names_in(target)}


def names_in(tree: ast.AST) -> set[str]:
    return {node.id for node in ast.walk(tree) if isinstance(node, ast.Name)}


def free_names(statement: ast.stmt) -> set[str]:
    """The names that a statement reads from the notebook, as opposed to its local variables."""
    nodes = list(ast.walk(statement))
    local = {node.arg for node in nodes if isinstance(node, ast.arg)}
    local |= {n.id for n in nodes if isinstance(n, ast.Name) and isinstance(n.ctx, ast.Store)}
    return names_in(statement) - (set() if isinstance(statement, ast.AugAssign) else local)


def program_for(answer: ast.expr, before: list[tuple[ast.stmt, str]]) -> str:
    """The statements that an answer depends on, followed by `answer = ...`."""
    needed, kept = names_in(answer), [f"answer = {ast.unparse(answer)}"]
    for statement, text in reversed(before):
        if defined_by(statement) & needed:
            needed = needed - defined_by(statement) | free_names(statement)
            kept.append(text)
    return "\n".join(reversed(kept))


def answers(notebooks: list[Path]) -> dict[str, str]:
    """Map each exercise in these notebooks to a program that assigns its solution to `answer`."""
    found: dict[str, str] = {}
    for notebook in notebooks:
        before: list[tuple[ast.stmt, str]] = []
        for statement, text in statements(notebook):
            for node in ast.walk(statement):
                match node:
                    case ast.Call(ast.Name("check_exercise"), [ast.Constant(str(name)), answer]):
                        if ast.unparse(answer) != "OneWinner":  # wrong on purpose, in lab 12
                            found[name] = program_for(answer, before)
            before.append((statement, text))
    return found
