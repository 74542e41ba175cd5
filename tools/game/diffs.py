"""Finds the lines of Python that a fix changes, in the source of the classes that really run.

`make tool ARGS=game` stores the result, because the site has only compiled modules. A field or a
method whose first line ends with the comment `display only` serves the game, and is left out.
"""

import ast
import difflib
import inspect
import textwrap
from collections.abc import Iterator, Sequence
from functools import cache

from clusterlab.core.node import Node

LINES_MAX = 14
_DISPLAY = {
    "status",
    "drawing",
    "marks",
    "describe_change",
    "group",
    "pair",
    "with_witness",
    "why_phrases",
    "narrator_class",
}


def diff_of(before: Sequence[Node], after: Sequence[Node]) -> list[str]:
    """Return the changed options, fields and methods, without docstrings and comments."""
    old = {node.id: node for node in before}
    lines: list[str] = []
    seen: set[tuple[type, type]] = set()
    for node in after:
        previous = old.get(node.id)
        if previous is not None and (type(previous), type(node)) not in seen:
            seen.add((type(previous), type(node)))
            lines += _changed_members(type(previous), type(node))
            lines += _changed_options(previous, node)
    lines += [f"+{type(node).__name__}({node.id!r}, ...)" for node in after if node.id not in old]
    if len(lines) > LINES_MAX + 1:
        return [*lines[:LINES_MAX], f" # ... and {len(lines) - LINES_MAX} more lines"]
    return lines


def _changed_options(before: Node, after: Node) -> list[str]:
    names = sorted(before._config & after._config - {"id", "members", "acceptors", "generals"})
    names = [name for name in names if _differs(getattr(before, name), getattr(after, name))]
    if not names:
        return []
    return [
        f"{sign}{type(node).__name__}({', '.join(f'{n}={getattr(node, n)!r}' for n in names)})"
        for sign, node in (("-", before), ("+", after))
    ]


def _differs(one: object, other: object) -> bool:
    """Whether two options differ. State machines can't be compared, so their classes are."""
    return type(one) is not type(other) or (one != other and not hasattr(one, "apply"))


def _changed_members(before: type, after: type) -> Iterator[str]:
    common = next(cls for cls in after.__mro__ if cls in before.__mro__)
    if common is Node:  # a different protocol
        yield from (f"-{before.__name__}(...)", f"+{after.__name__}(...)")
        return
    changed = [cls for cls in (*after.__mro__, *before.__mro__) if cls not in common.__mro__]
    names = dict.fromkeys(name for cls in changed for name in _members(cls))
    diffs = [_changed_member(before, after, name) for name in names if name not in _DISPLAY]
    # If the result has to be cut short, replaced lines say more than added or removed ones.
    for diff in sorted(diffs, key=lambda diff: not {"+", "-"} <= {line[0] for line in diff}):
        yield from diff


def _changed_member(before: type, after: type, name: str) -> list[str]:
    old, new = (_running(_definitions(cls, name)) for cls in (before, after))
    # An override that calls `super()` adds to the inherited method, which needn't be shown.
    old_lines, new_lines = (
        [line for text in texts if text not in others for line in text.splitlines()]
        for texts, others in ((old, new), (new, old))
    )
    return list(difflib.unified_diff(old_lines, new_lines, n=LINES_MAX))[3:]


def _definitions(cls: type, name: str) -> list[str]:
    return [members[name] for base in cls.__mro__ if name in (members := _members(base))]


def _running(definitions: list[str]) -> list[str]:
    """Return the definitions up to the first one that doesn't call the inherited one."""
    last = next((i for i, text in enumerate(definitions) if "super()" not in text), None)
    return definitions if last is None else definitions[: last + 1]


@cache
def _members(cls: type) -> dict[str, str]:
    """Return the source of each field and method that a class defines itself."""
    if cls is Node or not issubclass(cls, Node):
        return {}
    source = textwrap.dedent(inspect.getsource(cls))
    definition = ast.parse(source).body[0]
    assert isinstance(definition, ast.ClassDef)
    members = {}
    for member in definition.body:
        if source.splitlines()[member.lineno - 1].endswith("# display only"):
            continue
        if isinstance(member, ast.AnnAssign) and member.value:
            name = ast.unparse(member.target)
            members[name] = f"{name} = {ast.unparse(member.value)}"
        elif isinstance(member, ast.FunctionDef):
            if ast.get_docstring(member):
                member.body = member.body[1:] or [ast.Pass()]
            member.returns = None
            for argument in member.args.args:
                argument.annotation = None
            members[member.name] = ast.unparse(member)
    return members
