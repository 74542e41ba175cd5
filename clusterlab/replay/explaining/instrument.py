"""Make a copy of a function that reports every statement and expression that it evaluates.

`sys.settrace` sees only whole lines, so it can't tell which half of `a and b` was false. The copy
is compiled from the function's source instead, and the original is never touched:

    if a < f(b):        becomes        frame.statement(0)
                                       if frame.branch(a < probe.callee(f)(b)):

In addition, each expression `x` becomes `frame.end(frame.begin(number), x)`. `probe.callee` swaps
the next function for its copy. See `probe.py` for the objects that receive these calls.
"""

import __future__

import ast
import dis
import inspect
import linecache
from functools import lru_cache
from tokenize import TokenError
from types import CellType, CodeType, FunctionType
from typing import Any, NamedTuple

from clusterlab.core.errors import is_user_code

PROBE, FRAME = "_probe_", "_frame_"
_LEFT_ALONE = (ast.FunctionDef, ast.AsyncFunctionDef, ast.ClassDef, ast.JoinedStr, ast.pattern)
_OPERATORS = ("COMPARE_OP", "BINARY_OP", "IS_OP", "CONTAINS_OP", "LOAD_CONST", "LOAD_SMALL_INT")


class Instrumented(NamedTuple):
    """A function's syntax tree, and the code of its reporting copy."""

    code: CodeType
    tree: ast.FunctionDef
    parts: list[Any]
    """The nodes of `tree`, by the numbers that the copy reports."""

    def bind(self, function: FunctionType, probe: object) -> FunctionType:
        """Return the copy, with the function's globals, defaults and closure."""
        cells = dict(zip(function.__code__.co_freevars, function.__closure__ or (), strict=True))
        cells[PROBE] = CellType(probe)
        closure = tuple(cells.get(name, CellType()) for name in self.code.co_freevars)
        copy = FunctionType(self.code, function.__globals__, None, function.__defaults__, closure)
        copy.__kwdefaults__ = function.__kwdefaults__
        return copy


@lru_cache(maxsize=2_000)
def instrumented(code: CodeType, file: str, *, is_quiet: bool) -> Instrumented | None:
    """Rewrite a function, or return None if its source is missing or has been edited since.

    A quiet copy reports nothing, but still swaps the functions that it calls. The file is an
    argument because code objects from different files can be equal.
    """
    try:
        source = "".join(inspect.getblock(linecache.getlines(file)[code.co_firstlineno - 1 :]))
        tree, copy = _parse(source, code), _parse(source, code)
        if is_user_code(file) and _fingerprint(_compile(tree, code)) != _fingerprint(code):
            return None
        rewriter = _CallRewriter() if is_quiet else _Rewriter(copy)
        copy.body = rewriter.generic_visit(ast.Module(copy.body, [])).body  # type: ignore[attr-defined]
        if not is_quiet:
            copy.body.insert(0, ast.parse(f"{FRAME} = {PROBE}.enter()").body[0])
        return Instrumented(_compile(copy, code), tree, list(ast.walk(tree)))
    except SyntaxError, TokenError, IndexError:
        return None


def _parse(source: str, code: CodeType) -> ast.FunctionDef:
    is_indented = source[0].isspace()
    tree: Any = ast.parse("if True:\n" + source if is_indented else source).body[0]
    tree = tree.body[0] if is_indented else tree
    if not isinstance(tree, ast.FunctionDef) or tree.name != code.co_name:
        raise SyntaxError(f"{code.co_name} has moved")
    first_line = 2 if is_indented else 1
    return ast.increment_lineno(tree, code.co_firstlineno - first_line)


def _compile(tree: ast.FunctionDef, like: CodeType) -> CodeType:
    """Compile a function inside scopes that give it the free variables and the class of `like`."""
    owner = ["_", *filter(str.isidentifier, like.co_qualname.split(".")[:-1])][-1]
    names = ", ".join([PROBE, *like.co_freevars])
    declaration = "pass" if owner in like.co_freevars else f"global {owner}"
    module: Any = ast.parse(f"def _({names}):\n {declaration}\n class {owner}: pass")
    module.body[0].body[1].body = [tree]
    flags = like.co_flags & __future__.annotations.compiler_flag  # noqa: TID251 - a user's code
    code: CodeType = compile(ast.fix_missing_locations(module), like.co_filename, "exec", flags)
    for _ in ("function", "class", "method"):
        code = [value for value in code.co_consts if isinstance(value, CodeType)][-1]
    if code.co_name != like.co_name:
        raise SyntaxError(f"{like.co_name} has type parameters")
    return code


def _fingerprint(code: CodeType) -> list[Any]:
    """The names, operators, constants and branches, which don't depend on the surrounding file."""
    found: list[Any] = [code.co_names, code.co_varnames]
    for instruction in dis.get_instructions(code):
        if isinstance(instruction.argval, CodeType):
            found.append(_fingerprint(instruction.argval))
        elif instruction.opname in _OPERATORS:
            found.append(instruction.argval)
        elif "_IF_" in instruction.opname or instruction.opname.startswith("UNARY"):
            found.append(instruction.opname)
    return found


def _call(receiver: str, method: str, *arguments: Any) -> ast.Call:
    function = ast.Attribute(ast.Name(receiver, ast.Load()), method, ast.Load())
    given = [item if isinstance(item, ast.expr) else ast.Constant(item) for item in arguments]
    return ast.Call(function, given, [])


class _CallRewriter(ast.NodeTransformer):
    """Passes each function through `probe.callee` before it is called."""

    def visit(self, node: ast.AST) -> Any:
        if isinstance(node, _LEFT_ALONE):
            return node
        self.generic_visit(node)
        if isinstance(node, ast.Call):
            node.func = _call(PROBE, "callee", node.func)
        return node


class _Rewriter(_CallRewriter):
    """Also reports statements, branches and the values of expressions."""

    def __init__(self, tree: ast.AST) -> None:
        self.numbers = {part: number for number, part in enumerate(ast.walk(tree))}
        self.has_yield = _yields(tree)

    def visit(self, node: ast.AST) -> Any:
        if isinstance(node, ast.stmt):
            return self._statement(node)
        is_value = (
            isinstance(node, ast.expr)
            and isinstance(getattr(node, "ctx", ast.Load()), ast.Load)
            and not isinstance(node, ast.Starred | ast.Slice)
        )
        waiting = ast.unparse(node) if is_value and self.has_yield and _yields(node) else None
        new = super().visit(node)
        if not is_value:
            return new
        if isinstance(new, ast.Yield | ast.YieldFrom):
            new.value = _call(FRAME, "pause", waiting, new.value)
        if waiting:
            return ast.copy_location(_call(FRAME, "resume", waiting, new), node)
        if isinstance(new, ast.Attribute) and not new.attr.startswith("__"):
            new = _call(PROBE, "attribute", new.value, new.attr)
        report = _call(FRAME, "end", _call(FRAME, "begin", self.numbers[node]), new)
        return ast.copy_location(report, node)

    def _statement(self, node: ast.stmt) -> Any:
        if isinstance(node, ast.Expr) and isinstance(node.value, ast.Constant):
            return node  # a docstring
        report = _call(FRAME, "statement", self.numbers[node])
        super().visit(node)
        if isinstance(node, ast.If | ast.While | ast.Assert):
            node.test = ast.BoolOp(ast.And(), [report, _call(FRAME, "branch", node.test)])
            return node
        return [ast.copy_location(ast.Expr(report), node), node]


def _yields(tree: ast.AST) -> bool:
    return any(isinstance(part, ast.Yield | ast.YieldFrom) for part in ast.walk(tree))
