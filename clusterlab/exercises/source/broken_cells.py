"""Rescues the definitions in a cell with a syntax error, so that the error costs only its part."""

import ast
import re

_STATEMENT = re.compile(r"^(?:class|def|from|import) .*(?:\n(?:[ \t#)].*)?$)*", re.MULTILINE)
_HEADER = re.compile(r"class \w+ *\([\w., ]*\)")
_FUNCTION = re.compile(r"def (\w+)")
_METHOD = re.compile(r"^([ \t]+)def (\w+).*(?:\n(?:\1[ \t)].*|[ \t]*(?:#.*)?)$)*", re.MULTILINE)
_STAND_IN = "the grader's stand-in for a function that Python can't parse"


def repaired(source: str, reason: str) -> str:
    """Return a cell's imports, classes and functions, on their original lines.

    A function that can't be parsed raises a SyntaxError with this reason when it is called.
    """
    lines = [""] * (source.count("\n") + 1)
    line = position = 0
    for statement in _STATEMENT.finditer(source):
        line, position = line + source.count("\n", position, statement.start()), statement.start()
        kept = next(filter(_parses, _versions(statement[0], reason)), "").split("\n")
        lines[line : line + len(kept)] = kept
    return "\n".join(lines)


def _versions(statement: str, reason: str) -> list[str]:
    """A statement as it is, without its broken methods, and without any of its code."""

    def stub(name: str, indent: str = " ") -> str:
        return f"{indent}def {name}(self, *_): raise SyntaxError({reason!r})  # {_STAND_IN}"

    if function := _FUNCTION.match(statement):
        return [statement, stub(function[1], "")]
    if (header := _HEADER.match(statement)) is None:
        return [statement]

    def checked(method: re.Match[str]) -> str:
        if _parses(f"class _:\n{method[0]}"):
            return method[0]
        return stub(method[2], method[1]) + "\n" * method[0].count("\n")

    body = statement.partition("\n")[2]
    stubs = "\n".join(stub(method[2]) for method in _METHOD.finditer(body))
    return [statement, *(f"{header[0]}:\n{text}" for text in (_METHOD.sub(checked, body), stubs))]


def _parses(code: str) -> bool:
    try:
        ast.parse(code)
    except SyntaxError, ValueError, RecursionError, MemoryError:
        return False
    return True
