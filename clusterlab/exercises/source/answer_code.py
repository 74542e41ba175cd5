"""Finds the answers in a notebook's cells, and the code that each answer needs.

An answer is the second argument of `check_exercise("14/acceptor", MyAcceptor)`. The grader runs
only the statements that the answer depends on, so a cell that fails or starts a cluster does no
harm. This module doesn't execute any of the code. `check_exercise` uses the same analysis to warn
about an answer that the grader couldn't run.
"""

import __future__

import ast
import builtins
import dis
import re
import time
import types
import warnings
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping
from contextlib import suppress
from inspect import CO_OPTIMIZED
from typing import Any, NamedTuple

from clusterlab.exercises.source.answer_imports import (
    DISCARD,
    Binding,
    Import,
    imports_in,
    is_blocked,
    is_foreign,
    resolve,
)
from clusterlab.exercises.source.broken_cells import repaired
from clusterlab.workspace.old_progress import exercise_name

CHECK = "check_exercise"
ANSWER = "_answer_"
CODE_MAX, ANSWER_MAX = 500_000, 100_000
"""The maximum size of the code in one file and in one answer, in characters."""
ANALYSIS_CPU_S = 10
"""The CPU time limit for analyzing one file. A lab notebook takes a few hundredths of a second."""
LAZY_ANNOTATIONS = __future__.annotations.compiler_flag  # noqa: TID251 - for learners' code
"""The compiler flag for answers. With it, names used only in annotations needn't be defined."""

_READ_BY_DATACLASSES = frozenset(("ClassVar", "InitVar", "KW_ONLY", "typing", "dataclasses"))
_TIMING_MAGIC = re.compile(
    r"^([ \t]*(?:\w+ *= *)?)%(?:time|timeit|prun) +(?:-[nr] ?\d+ +|--?[a-z-]+ +)*", re.MULTILINE
)
_RUN_MAGIC = re.compile(r"^%run +(?:-i +)?(?:\./)?(\w+)(?:\.py)? *$", re.MULTILINE)
_CHECK_IN_TEXT = re.compile(rf"\b{CHECK}\(\s*[\"']([^\"'\n]+)")
_COMMENTED_CHECK = re.compile(rf"^#+ *((?:\w+\.)?{CHECK}\(.*)$", re.MULTILINE)

Shapes = Mapping[str, tuple[str, tuple[str, ...]]]
"""Maps each exercise to its base class name and the methods that an answer must define."""


class Source(NamedTuple):
    """The code that the sandbox runs to build an answer."""

    imports: tuple[Binding, ...]
    sources: tuple[tuple[str, str], ...]
    """Pairs of a cell name and statements from that cell, with their original line numbers."""
    answer: str
    """The variable that holds the answer after the code has run."""


class Attempt(NamedTuple):
    """One answer to an exercise."""

    exercise: str
    source: Source
    unavailable: tuple[str, ...] = ()
    """The imports and functions that the answer needs but that the sandbox doesn't provide."""
    undefined: tuple[str, ...] = ()
    """The names that the answer uses but that no cell defines."""
    error: str = ""
    """Why the answer couldn't be read, or "" if there was no problem."""
    lacking: tuple[str, ...] = ()
    """What the answer may rightly need but the grader can't provide, such as `import numpy`."""
    broken_cells: tuple[tuple[str, str], ...] = ()
    """The name and original text of each cell that `source` has a repaired version of."""


class TooMuchCodeError(Exception):
    """A file has too much code to analyze."""


class _Statement(NamedTuple):
    """A top-level statement. An import statement counts as one statement per imported name."""

    cell: str
    tree: ast.stmt
    binds: frozenset[str]
    """The names that the statement assigns or modifies."""
    replaces: frozenset[str]
    """The names whose earlier values the statement overwrites completely."""
    needs_now: frozenset[str] = frozenset()
    needs_when_called: frozenset[str] = frozenset()
    imported: Import | None = None


class _Check(NamedTuple):
    exercise: str
    answer: ast.expr
    position: int
    """The number of statements that run before the answer is evaluated."""
    error: str = ""


def find_attempts(
    cells: Iterable[tuple[str, str]],
    shapes: Shapes | None = None,
    modules: Mapping[str, str] | None = None,
) -> dict[str, list[Attempt]]:
    """Return the distinct answers to each exercise, most recently checked first.

    Args:
        cells: The name and the source of each code cell.
        shapes: Used to recognize a class that was never passed to `check_exercise`.
        modules: The source of the student's own modules, by name. An answer includes the
            statements that it needs from them, so they have the same restrictions as the cells.

    Raises:
        TooMuchCodeError: The code exceeds `CODE_MAX` or `ANALYSIS_CPU_S`.
    """
    with warnings.catch_warnings():
        warnings.simplefilter("ignore")
        notebook = _Notebook(cells, modules or {})
        checks = [*notebook.checks, *notebook.unchecked_classes(shapes or {})][::-1]
        # Cells can be run in any order, so the definitions at the end of the notebook count too.
        end = len(notebook.statements)
        found: dict[str, dict[Attempt, None]] = defaultdict(dict)
        for check in (*checks, *(check._replace(position=end) for check in checks)):
            found[check.exercise][notebook.attempt(check)] = None
    return {exercise: list(found[exercise]) for exercise in sorted(found)}


class _Notebook:
    """The statements of a notebook, and the dependencies between them."""

    def __init__(self, cells: Iterable[tuple[str, str]], modules: Mapping[str, str]) -> None:
        self.statements: list[_Statement] = []
        self.checks: list[_Check] = []
        self._lines: dict[str, list[str]] = {}
        self._broken: dict[str, str] = {}
        self._binders: dict[str, list[int]] = defaultdict(list)
        self._deadline = time.process_time() + ANALYSIS_CPU_S
        self._check_names = {CHECK}
        self._imported: set[str] = set()
        self._modules = {name: text for name, text in modules.items() if is_foreign(name)}
        self._module_names: dict[str, set[str]] = {}
        """The names that each module defines, once it has been imported."""
        self._module_cells: set[str] = set()
        self._size = 0
        cells = list(cells)
        self._words = {
            word
            for text in (*(source for _, source in cells), *self._modules.values())
            for word in re.findall(r"\. *(\w+)", text[:CODE_MAX])
        }
        """Every name that follows a dot, and so may be the member of a module."""
        for name, source in cells:
            self._add_cell(name, self._counted(source))

    def _counted(self, source: str) -> str:
        self._size += len(source)
        if self._size > CODE_MAX:
            raise TooMuchCodeError(f"has more than {CODE_MAX:,} characters of code")
        return source.replace("\r\n", "\n").replace("\r", "\n")

    def _check_deadline(self) -> None:
        if time.process_time() > self._deadline:
            raise TooMuchCodeError(f"takes more than {ANALYSIS_CPU_S} seconds to analyze")

    def _add_cell(self, cell: str, source: str) -> None:
        self._check_deadline()
        try:
            text, tree = parse_cell(source)
        except (SyntaxError, ValueError, RuntimeError, MemoryError) as error:
            line = getattr(error, "lineno", None)
            where = f"line {line} of {cell}" if line else cell
            reason = f"Python can't parse {where}: {getattr(error, 'msg', error)}."
            for exercise in _CHECK_IN_TEXT.findall(source):
                self.checks.append(_Check(exercise_name(exercise), ast.Constant(None), 0, reason))
            self._add_remains(cell, source, reason)
            return
        self._lines[cell] = text.split("\n")
        for statement in tree.body:
            self._check_deadline()
            before = len(self.statements)
            self._add_statement(cell, statement)
            # A check inside `if` or `with` may use a class that the same statement defines.
            self._add_checks(statement, before + hasattr(statement, "body"))
        for comment in _COMMENTED_CHECK.findall(text):
            with suppress(SyntaxError, ValueError, RecursionError, MemoryError):
                self._add_checks(ast.parse(comment), len(self.statements))

    def _add_remains(self, cell: str, source: str, reason: str) -> None:
        """Add the new definitions of a cell that has a syntax error, which others may need."""
        self._broken[cell] = source
        text = repaired(source, reason)
        with suppress(SyntaxError, ValueError, RecursionError, MemoryError):
            self._lines[cell] = text.split("\n")
            for tree in ast.parse(text).body:
                self._check_deadline()
                if not self._binders[getattr(tree, "name", "")]:
                    self._add_statement(cell, tree)

    def _own_module(self, imported: Import) -> str:
        """The name of the student's module that an import refers to, or ""."""
        names = (f"{imported.module}.{imported.name}", imported.module)
        return next((name for name in names if name in self._modules), "")

    def _add_module(self, module: str) -> None:
        """Add a module's statements as if they were a cell, unless that was done before."""
        if module in self._module_names:
            return
        self._module_names[module] = set()
        cell, start = f"{module.replace('.', '/')}.py", len(self.statements)
        text = self._counted(self._modules[module])
        self._lines[cell] = text.split("\n")
        self._module_cells.add(cell)
        with suppress(SyntaxError, ValueError):
            for tree in ast.parse(text).body:
                self._check_deadline()
                if not (isinstance(tree, ast.If) and "__name__" in ast.unparse(tree.test)):
                    self._add_statement(cell, tree)
        added = self.statements[start:]
        self._module_names[module] = {name for statement in added for name in statement.binds}

    def _add_own_import(self, imported: Import) -> None:
        """Add a module of the student's, and a statement that binds the imported name."""
        module = self._own_module(imported)
        self._add_module(module)
        if not imported.name or module != imported.module:
            members = sorted(self._module_names[module] & self._words)
            fields = ", ".join(f"{name}={name}" for name in members)
            line = f"{imported.alias} = _Namespace({fields})"
            self._add_statement(
                "", ast.parse("from types import SimpleNamespace as _Namespace").body[0]
            )
        elif imported.alias != imported.name:
            line = f"{imported.alias} = {imported.name}"
        else:
            return
        cell = f"<import {len(self.statements)}>"
        self._lines[cell] = [line]
        self._add_statement(cell, ast.parse(line).body[0])

    def _add_statement(self, cell: str, tree: ast.stmt) -> None:
        own = [*filter(self._own_module, _imports_within([tree]))] if self._modules else []
        for imported in own:
            self._add_own_import(imported)
        if isinstance(tree, ast.Import | ast.ImportFrom):
            added = []
            for imported in (each for each in imports_in(tree) if each not in own):
                names = frozenset((imported.alias,))
                added.append(_Statement(cell, tree, names, names, imported=imported))
                self._imported.add(imported.alias)
                if imported.name == CHECK:
                    self._check_names.add(imported.alias)
        else:
            statement = _analyze(cell, tree, self._imported)
            needs = statement.needs_now | {imported.alias for imported in own}
            added = [statement._replace(needs_now=needs)]
            self._imported -= added[0].replaces
        for statement in added:
            for name in statement.binds:
                self._binders[name].append(len(self.statements))
            self.statements.append(statement)

    def _add_checks(self, tree: ast.AST, position: int) -> None:
        for call in ast.walk(tree):
            if not isinstance(call, ast.Call):
                continue
            if getattr(call.func, "attr", getattr(call.func, "id", "")) not in self._check_names:
                continue
            arguments = dict(zip(("name", "answer"), call.args, strict=False))
            arguments |= {str(keyword.arg): keyword.value for keyword in call.keywords}
            name = arguments.get("name")
            if isinstance(name, ast.Name) and self._binders[name.id]:
                name = getattr(self.statements[self._binders[name.id][-1]].tree, "value", None)
            if isinstance(name, ast.Constant) and "answer" in arguments:
                exercise = exercise_name(str(name.value))
                self.checks.append(_Check(exercise, arguments["answer"], position))

    def unchecked_classes(self, shapes: Shapes) -> Iterator[_Check]:
        """Find classes that look like answers to exercises that the notebook never checks."""
        checked = {check.exercise for check in self.checks}
        labs = {exercise.partition("/")[0] for exercise in checked}
        for exercise, (base, methods) in shapes.items():
            if exercise in checked or (labs and exercise.partition("/")[0] not in labs):
                continue
            derived = {base}
            for position, statement in enumerate(self.statements, 1):
                tree = statement.tree
                if not isinstance(tree, ast.ClassDef):
                    continue
                if derived & {getattr(b, "attr", getattr(b, "id", "")) for b in tree.bases}:
                    derived.add(tree.name)
                    if {getattr(member, "name", "") for member in tree.body}.issuperset(methods):
                        yield _Check(exercise, ast.Name(tree.name, ast.Load()), position)

    def _definitions(self, name: str, position: int) -> list[int]:
        """Return the statements that determine a name's value at a position in the notebook."""
        found = []
        for index in reversed(self._binders[name]):
            if index < position:
                found.append(index)
                if name in self.statements[index].replaces:
                    break
        return found

    def _dependencies(self, answer: _Statement, position: int) -> tuple[list[int], set[str]]:
        """Return the statements that an answer needs, and any undefined names.

        The statements are in an order in which they can be run.
        """
        end = len(self.statements)
        runs_after: dict[int, set[int]] = {}
        undefined = set()
        # Each entry pairs a name with the statement that reads it. The statement is None if the
        # answer itself reads the name.
        pending: list[tuple[str, int | None]] = [
            (name, None) for name in answer.needs_now | answer.needs_when_called
        ]
        seen = set()
        while pending:
            self._check_deadline()
            name, reader = entry = pending.pop()
            if entry in seen:
                continue
            seen.add(entry)
            found = self._definitions(name, position if reader is None else reader)
            if not found and (name == "display" or not hasattr(builtins, name)):
                found = [index for index in self._definitions(name, end) if index != reader]
                if not found and not name.startswith("__") and name != "display":
                    undefined.add(name)
            may_call = reader is not None and not hasattr(self.statements[reader].tree, "name")
            if reader is not None:
                runs_after[reader].update(found)
            for index in found:
                statement = self.statements[index]
                runs_after.setdefault(index, set())
                pending += [(needed, index) for needed in statement.needs_now]
                pending += [(needed, None) for needed in statement.needs_when_called]
                if may_call:
                    pending += [(needed, reader) for needed in statement.needs_when_called]
        return _in_order(runs_after), undefined

    def attempt(self, check: _Check) -> Attempt:
        """Return the answer that is passed to a check, with all the code that the answer needs."""
        nothing = Source((), (), "")
        if check.error:
            return Attempt(check.exercise, nothing, error=check.error)
        assignment = f"{ANSWER} = {ast.unparse(check.answer)}"
        answer = _analyze("the answer", ast.parse(assignment).body[0], set())
        order, undefined = self._dependencies(answer, check.position)
        needed = [self.statements[index] for index in order]
        code = [statement for statement in needed if statement.imported is None]
        sources = (*self._sources(code), (answer.cell, assignment))
        if sum(len(text) for _, text in sources) > ANSWER_MAX:
            error = f"The answer needs more than {ANSWER_MAX:,} characters of code."
            return Attempt(check.exercise, nothing, error=error)
        imports = [statement.imported for statement in needed if statement.imported]
        if undefined:
            stars = (self.statements[index].imported for index in self._binders["*"])
            imports += filter(None, stars)
        nodes = [node for statement in (*code, answer) for node in ast.walk(statement.tree)]
        nested = [*_imports_within(statement.tree for statement in code)]
        imports += (imported for imported in nested if not self._own_module(imported))
        uses = set(_dotted_names(nodes))
        resolved = [resolve(imported, uses) for imported in imports]
        bindings = dict.fromkeys(binding for found, _ in resolved for binding in found)
        # The sandbox skips a nested import whose name is bound. The module's statements rebind it.
        bindings |= {(*DISCARD, each.alias): None for each in nested if self._own_module(each)}
        lacking = [
            name
            for imported, (_, missing) in zip(imports, resolved, strict=True)
            if is_foreign(imported.module)
            for name in missing
        ]
        lacking += (f"a separate {name} for each file" for name in self._clashes(needed))
        unavailable = dict.fromkeys(name for _, missing in resolved for name in missing)
        used = {
            name for part in (*code, answer) for name in part.needs_now | part.needs_when_called
        }
        unavailable |= dict.fromkeys(
            n for n in sorted(used) if is_blocked(n) and not self._binders[n]
        )
        source = Source(tuple(bindings), sources, ANSWER)
        return Attempt(
            check.exercise,
            source,
            tuple(unavailable),
            tuple(sorted(undefined)),
            lacking=tuple(dict.fromkeys(lacking)),
            broken_cells=tuple(item for item in self._broken.items() if item[0] in dict(sources)),
        )

    def _clashes(self, needed: list[_Statement]) -> list[str]:
        """The needed names that several files define. In the sandbox, all files share them."""

        def file_of(statement: _Statement) -> str:
            return statement.cell if statement.cell in self._module_cells else ""

        def is_shared(name: str) -> bool:
            binders = [self.statements[index] for index in self._binders[name]]
            is_defined = any(each.imported is None for each in binders)
            return is_defined and len({file_of(b) for b in binders if name in b.replaces}) > 1

        return sorted(filter(is_shared, {name for each in needed for name in each.binds}))

    def _sources(self, statements: list[_Statement]) -> list[tuple[str, str]]:
        """Return these statements' source, padded to keep the original line numbers."""
        pieces: list[tuple[str, list[str]]] = []
        for cell, tree, *_ in statements:
            self._check_deadline()
            first = min(node.lineno for node in (tree, *getattr(tree, "decorator_list", ())))
            lines = self._lines[cell][first - 1 : tree.end_lineno]
            lines[-1] = lines[-1].encode()[: tree.end_col_offset].decode()
            lines[0] = lines[0].encode()[tree.col_offset :].decode()
            if not pieces or pieces[-1][0] != cell or len(pieces[-1][1]) > first:
                pieces.append((cell, []))
            text = pieces[-1][1]
            if len(text) == first:  # two statements on one line
                text[-1] += f"; {lines.pop(0)}"
            text += [""] * (first - 1 - len(text)) + lines
        return [(cell, "\n".join(text)) for cell, text in pieces]


def _imports_within(trees: Iterable[ast.AST]) -> Iterator[Import]:
    for node in (node for tree in trees for node in ast.walk(tree)):
        if isinstance(node, ast.Import | ast.ImportFrom):
            yield from imports_in(node)


def _in_order(runs_after: dict[int, set[int]]) -> list[int]:
    """Sort statements in notebook order, but put each definition before its first use."""
    order: list[int] = []
    seen: set[int] = set()

    def add(index: int) -> None:
        if index not in seen:
            seen.add(index)
            for earlier in sorted(runs_after[index]):
                add(earlier)
            order.append(index)

    for index in sorted(runs_after):
        add(index)
    return order


def parse_cell(source: str) -> tuple[str, ast.Module]:
    """Parse a cell that may use IPython syntax. Return plain Python source and its syntax tree."""
    with suppress(SyntaxError):
        return source, ast.parse(source)
    from IPython.core.inputtransformer2 import TransformerManager  # noqa: PLC0415 - slow to load

    if source.lstrip().startswith("%%"):
        before, _, rest = source.partition("%%")
        source = before + "\n" + rest.partition("\n")[2]
    source = _RUN_MAGIC.sub(r"from \1 import *", _TIMING_MAGIC.sub(r"\1", source))
    if len(source) > ANSWER_MAX // 5:  # IPython tokenizes the whole cell again for each magic
        text = re.sub(r"(?m)^([ \t]*)[%!].*", r"\1pass", source)
    else:
        text = str(TransformerManager().transform_cell(source))  # type: ignore[no-untyped-call]
    return text, ast.parse(text)


def _analyze(cell: str, tree: ast.stmt, imported: set[str]) -> _Statement:
    """Analyze a statement's bytecode to find the global names that it reads and writes."""
    assigned, modified = set[str](), set(_modified_names(tree, imported))
    now, later = set[str](), set[str]()
    with suppress(SyntaxError, ValueError, RecursionError):
        module = ast.Module([tree], [])
        top = compile(module, cell, "exec", LAZY_ANNOTATIONS, dont_inherit=True)
        for code, is_deferred in _code_objects(top):
            local = set[str]()
            for instruction in dis.get_instructions(code):
                name, operation = instruction.argval, instruction.opname
                if operation == "LOAD_GLOBAL" or (operation == "LOAD_NAME" and name not in local):
                    (later if is_deferred else now).add(name)
                elif operation == "STORE_GLOBAL":
                    modified.add(name)
                elif operation == "STORE_NAME":
                    (assigned if code is top else local).add(name)
    now |= {node.id for node in ast.walk(tree) if isinstance(node, ast.Name)} & _READ_BY_DATACLASSES
    is_conditional = not isinstance(
        tree, ast.Assign | ast.AnnAssign | ast.FunctionDef | ast.ClassDef
    )
    replaces = frozenset(() if is_conditional else assigned)
    binds = frozenset(assigned | modified)
    return _Statement(cell, tree, binds, replaces, frozenset(now), frozenset(later))


def _code_objects(
    code: types.CodeType, *, is_deferred: bool = False
) -> Iterator[tuple[types.CodeType, bool]]:
    """List a code object and its nested code objects.

    Each is paired with a flag that says whether the code runs only when it is called.
    """
    yield code, is_deferred
    for inner in code.co_consts:
        if isinstance(inner, types.CodeType):
            is_comprehension = inner.co_name.startswith("<") and inner.co_name != "<lambda>"
            is_function = bool(inner.co_flags & CO_OPTIMIZED) and not is_comprehension
            yield from _code_objects(inner, is_deferred=is_deferred or is_function)


def _modified_names(tree: ast.AST, imported: set[str]) -> Iterator[str]:
    """Return the names of objects that a statement mutates, as in `steps.append(x)`.

    Item assignments such as `said["A"] = 1` count too.

    A call such as `random.seed(1)` doesn't count, because `random` is an imported name.
    """
    if isinstance(tree, ast.FunctionDef | ast.AsyncFunctionDef | ast.ClassDef):
        return
    targets: list[Any] = getattr(tree, "targets", [getattr(tree, "target", None)])
    ignored: set[str] = set()
    if isinstance(tree, ast.Expr) and isinstance(tree.value, ast.Call):
        targets, ignored = [tree.value.func], imported
    for target in targets:
        root = target
        while isinstance(root, ast.Subscript | ast.Attribute):
            root = root.value
        if root is not target and isinstance(root, ast.Name) and root.id not in ignored:
            yield root.id
    for child in ast.iter_child_nodes(tree):
        if isinstance(child, ast.stmt | ast.ExceptHandler):
            yield from _modified_names(child, imported)


def _dotted_names(nodes: list[ast.AST]) -> Iterator[tuple[str, ...]]:
    """Return each complete dotted name in these syntax nodes, such as `("cl", "Raft", "group")`."""
    inner = {id(node.value) for node in nodes if isinstance(node, ast.Attribute)}
    for node in nodes:
        if isinstance(node, ast.Attribute) and id(node) not in inner:
            path: list[str] = []
            root: ast.expr = node
            while isinstance(root, ast.Attribute):
                path.append(root.attr)
                root = root.value
            if isinstance(root, ast.Name):
                yield (root.id, *reversed(path))
