"""Finds the fields and helpers that methods mention, without running them."""

import ast
import warnings
from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Mapping
from contextlib import suppress
from types import CodeType

from clusterlab.exercises.called_methods import methods_by_code
from clusterlab.exercises.source.answer_code import Source


def reachable(
    mentions: Mapping[str, set[str]], methods: Iterable[str], without: Collection[str] = ()
) -> set[str]:
    """The names in some methods and in the definitions that they use, except for `without`."""
    found, waiting = set[str](), [*methods]
    while waiting:
        new = mentions.get(waiting.pop(), set()).difference(found, without)
        found |= new
        waiting += new
    return found


def mentions_in_class(cls: type) -> dict[str, set[str]]:
    """The names in each method of a loaded class."""

    def names_in(code: CodeType) -> set[str]:
        nested = (constant for constant in code.co_consts if isinstance(constant, CodeType))
        return {*code.co_names}.union(*map(names_in, nested))

    return {name: names_in(code) for code, name in methods_by_code(cls).items()}


def mentions_in_source(source: Source) -> dict[str, set[str]]:
    """The names in each method, function, class and constant that a student has defined."""
    statements: list[ast.stmt] = []
    for _, text in source.sources:
        with warnings.catch_warnings(action="ignore"), suppress(SyntaxError, RecursionError):
            statements += ast.parse(text).body
    # The stub that replaces a function with a syntax error mentions that error.
    variables = {"SyntaxError", *(name for each in statements for name in _defined_by(each))}
    mentions = defaultdict[str, set[str]](set)
    for statement in statements:
        for name in _defined_by(statement):
            is_class = isinstance(statement, ast.ClassDef)  # its members count one by one
            mentions[name].update(() if is_class else _names_in(statement, variables))
    classes = (node for top in statements for node in ast.walk(top) if type(node) is ast.ClassDef)
    for member in (member for cls in classes for member in cls.body):
        for name in () if isinstance(member, ast.AnnAssign) else _defined_by(member):
            arguments = member.args.args[1:] if isinstance(member, ast.FunctionDef) else []
            mentions[name].update(_names_in(member, variables, {each.arg for each in arguments}))
    return dict(mentions)


def _defined_by(statement: ast.stmt) -> list[str]:
    if isinstance(statement, ast.FunctionDef | ast.ClassDef):
        return [statement.name]
    names = (node for node in ast.walk(statement) if isinstance(node, ast.Name))
    return [name.id for name in names if isinstance(name.ctx, ast.Store)]


def _names_in(tree: ast.AST, variables: set[str], arguments: Collection[str] = ()) -> Iterator[str]:
    """Yield the `variables` and attributes in some code, and those of `self` with that prefix too.

    The attributes of `arguments` are left out, because `m.seq` isn't the node's field `seq`.
    """
    for node in ast.walk(tree):
        match node:
            case ast.Attribute(ast.Name(owner)) if owner in arguments:
                pass
            case ast.Attribute(ast.Name("self"), name):
                yield from (name, f"self.{name}")
            case ast.Attribute(attr=name):
                yield name
            case ast.Call(ast.Name("getattr" | "setattr"), [_, ast.Constant(str(name)), *_]):
                yield name
            case ast.Name(name) if name in variables:
                yield name
