"""Writes `my_raft.py` with the learner's answers and with gaps, and checks the gaps in order."""

import ast
import builtins
import re
import sys
from collections import defaultdict
from collections.abc import Iterable, Iterator
from contextlib import redirect_stdout
from pathlib import Path
from typing import Any, NamedTuple

from clusterlab.check.purity import record_impure_calls
from clusterlab.core.display.words import join_with_and
from clusterlab.core.errors import ClusterlabError, error_location
from clusterlab.core.files.text import explain_write_errors, read_text
from clusterlab.core.node import Node
from clusterlab.course.lab_33_your_own_raft.assembly import (
    Part,
    _asked_methods,
    _imports,
    saved_parts,
)
from clusterlab.course.lab_33_your_own_raft.gaps import GAPS, Gap, without
from clusterlab.course.lab_33_your_own_raft.lab_rules import rules_from_labs
from clusterlab.course.lab_33_your_own_raft.own_classes import FIELDS, with_own_classes
from clusterlab.exercises.courses import BUILT_IN
from clusterlab.exercises.evaluation import describe_impure_call, describe_timeout
from clusterlab.exercises.exercise import Answer
from clusterlab.exercises.feedback import Feedback
from clusterlab.exercises.running.loop_limit import HandlerTimeout, limiting_loops
from clusterlab.exercises.source.answer_code import ANSWER
from clusterlab.exercises.unit_tests import UnitTest
from clusterlab.runner.importer import register_source
from clusterlab.runner.output import FirstLines

FILE = "my_raft.py"
SOLUTION = re.compile(r"# BEGIN SOLUTION\n.*?# END SOLUTION", re.DOTALL)
GAP = "raise NotImplementedError  # replace this line with your code"
CLASSES = ("Replica", "MyRaft", *(ours.__name__ for ours in FIELDS))

# --- writing the file ----------------------------------------------------------------------------


def write_my_raft() -> None:
    """Create `my_raft.py` in the current folder, unless it exists, and print whose each answer is.

    The file has your saved answers from labs 15 and 16, and five gaps. In place of an answer that
    is missing, fails or can't be moved out of the class `Raft`, it has ours, with a comment.
    """
    path = Path(FILE).resolve()
    if path.exists():
        sys.stdout.write(f"{path} already exists, and was left as it is.\n")
        return
    assert BUILT_IN.solutions is not None
    text = SOLUTION.sub(GAP, read_text(BUILT_IN.solutions / "33_your_own_raft" / FILE))
    given = _names_in(text)
    for saved in saved_parts():
        text, part = _with_answer(text, saved, given)
        sys.stdout.write(f"{part}\n")
        sys.stdout.flush()
    with explain_write_errors("your Raft", path), path.open("x", encoding="utf-8") as file:
        file.write(text)
    sys.stdout.write(f"\nCreated {path}\n")


class _Code(NamedTuple):
    """The source of an answer."""

    members: dict[str, str]
    """Its methods, and the helpers and fields that it adds to the class, by name."""
    outside: list[str]
    """The imports, functions and constants that it needs."""


def _with_answer(text: str, part: Part, given: set[str]) -> tuple[str, Part]:
    """Put an answer into the file's text, or else mark our methods as ours."""
    code = _code_of(part, given) if part.answer else _Code({}, [])
    if part.answer and (names := _obstacles(code, part, text, given)):
        part = Part(part.exercise, reason=f"yours can't be moved, because of {names}")
    for method in part.exercise.methods:
        ours = _statements(text)[method]
        marked = f"    # Our answer to {part.exercise.name}, which you can replace.\n{ours}"
        text = text.replace(ours, code.members[method] if part.answer else marked)
    if part.answer:
        added = (code.members[name] for name in part.additions if name not in _statements(text))
        text = _inserted(text, "    # --- Helpers ---\n\n", dict.fromkeys(added), "\n")
        outside = (source for source in code.outside if f"\n{source}" not in text)
        text = _inserted(text, '"candidate", "leader"\n\n\n', outside, "\n\n")
    return text, part


def _inserted(text: str, after: str, sources: Iterable[str], space: str) -> str:
    return text.replace(after, after + "".join(source + space for source in sources), 1)


def _code_of(part: Part, given: set[str]) -> _Code:
    assert part.answer is not None
    assert part.source is not None
    classes = {cls.__name__ for cls in part.answer.__mro__}
    members, outside = dict[str, str](), list[str]()
    for _, text in part.source.sources:
        for node in ast.parse(text).body:
            if isinstance(node, ast.ClassDef) and node.name in classes:
                members |= _members(node, text)
            elif ANSWER not in _defined_by(node):
                outside.append(_source(node, text, indent=""))
    wanted = {*part.exercise.methods, *part.additions}
    members = {name: source for name, source in members.items() if name in wanted}
    needed = _free_names(_Code(members, outside)) - given - {"Raft"}
    imports = {
        f"{ast.unparse(statement)}\n": None
        for statement in _single_imports(part)
        if _defined_by(statement) & needed and "protocols.raft" not in ast.unparse(statement)
    }
    return _Code(members, [*imports, *outside])


def _single_imports(part: Part) -> Iterator[ast.stmt]:
    """Yield an import statement for each name that the answer's notebook imports."""
    for node in ast.parse("\n".join(_imports(part.cells))).body:
        match node:
            case ast.Import(names):
                yield from (ast.Import([name]) for name in names)
            case ast.ImportFrom(module, names, level):
                yield from (ast.ImportFrom(module, [name], level) for name in names)


def _obstacles(code: _Code, part: Part, text: str, given: set[str]) -> str:
    """List the names that an answer needs but the file lacks, or has for something else."""
    members = {*given, *code.members, *dir(Node), "id"}
    lacking = _free_names(code) - given - ({*dir(builtins)} - {"super"})
    lacking |= {*part.exercise.methods, *part.additions} - code.members.keys()
    for node in _walk(code):
        match node:
            case ast.Attribute(value=ast.Name("self"), attr=name) if name not in members:
                lacking.add(name)
    new = ast.parse("".join(source for source in code.outside if f"\n{source}" not in text))
    taken = (given & part.additions.keys()) | (_defined_by(new) & _defined_by(ast.parse(text)))
    return ", ".join(sorted(lacking | taken))


def _free_names(code: _Code) -> set[str]:
    """Return the names that the code reads but doesn't define."""
    nodes = [*_walk(code)]
    defined = {node.arg for node in nodes if isinstance(node, ast.arg)}
    defined.update(*map(_defined_by, nodes))
    return {node.id for node in nodes if isinstance(node, ast.Name)} - defined


def _walk(code: _Code) -> Iterator[ast.AST]:
    return ast.walk(
        ast.parse("".join([*code.outside, "class C:\n    pass\n", *code.members.values()]))
    )


def _names_in(text: str) -> set[str]:
    """Return the file's global names, and the members of its class `Replica`."""
    return {*_defined_by(ast.parse(text)), *_statements(text)}


def _statements(text: str) -> dict[str, str]:
    """Return the source of each member of the file's class `Replica`."""
    classes = (node for node in ast.parse(text).body if isinstance(node, ast.ClassDef))
    return _members(next(cls for cls in classes if cls.name == "Replica"), text)


def _members(cls: ast.ClassDef, text: str) -> dict[str, str]:
    return {name: _source(node, text, "    ") for node in cls.body for name in _defined_by(node)}


def _defined_by(node: ast.AST) -> set[str]:
    match node:
        case ast.FunctionDef(name=name) | ast.ClassDef(name=name) | ast.Name(name, ast.Store()):
            return {name}
        case ast.alias(name, alias):
            return {alias or name.partition(".")[0]}
    return {name for child in ast.iter_child_nodes(node) for name in _defined_by(child)}


def _source(node: ast.stmt, text: str, indent: str) -> str:
    """Return a statement's lines with their comments, and with another indentation."""
    first = min(one.lineno for one in (node, *getattr(node, "decorator_list", ())))
    lines = text.split("\n")[first - 1 : node.end_lineno]
    old = lines[0].removesuffix(lines[0].lstrip())
    kept = (line for line in lines if not line.endswith(("# BEGIN SOLUTION", "# END SOLUTION")))
    return "".join(f"{indent}{line.removeprefix(old)}".rstrip() + "\n" for line in kept)


# --- checking the file ---------------------------------------------------------------------------


def check_my_raft() -> Feedback:
    """Read `my_raft.py` again, and check its gaps in order, up to the first that is empty or wrong.

    While a gap is checked, the later ones do nothing, so a mistake is found at its own gap.
    The methods from labs 15 and 16 come first, in case you have changed them.
    """
    return _verdict()[0]


def load_my_raft() -> Answer | None:
    """Return the class `MyRaft` from `my_raft.py`. If a gap isn't done, say so and return None."""
    feedback, server = _verdict()
    if server is None:
        sys.stdout.write(f"{FILE} isn't finished yet.\n{feedback}\n")
    return server


def _verdict() -> tuple[Feedback, Answer | None]:
    """Return the feedback on the file, and its class if all gaps pass."""
    name, passed = FILE, list[str]()
    try:
        replica, server = _load()
        name = f"The methods from labs 15 and 16 in {FILE}"
        gaps = (method for gap in GAPS for method in gap.methods)
        failure = _first_failure(name, rules_from_labs(), without(replica, *gaps))
        if failure is not None:
            return failure, None
        for number, gap in enumerate(GAPS, 1):
            name = f"Gap {number} of {len(GAPS)} ({gap.title})"
            if empty := _empty_methods(gap, replica):
                todo = f"Write {empty} in {FILE}, and delete the `raise`."
                if not passed:
                    return Feedback(name, False, f"{todo} Then save the file."), None
                advice = f"Next is gap {number} ({gap.title}). {todo}"
                return Feedback(passed[-1], True, advice), None
            later = (method for other in GAPS[number:] for method in other.methods)
            failure = _first_failure(name, gap.tests(), without(replica, *later))
            if failure is not None:
                return failure, None
            passed.append(name)
    except (HandlerTimeout, ClusterlabError) as error:
        return Feedback(name, False, _describe(error)), None
    return Feedback(name, True, "All gaps are filled. Your Raft is ready to run the shop."), server


def _load() -> tuple[Answer, Answer]:
    """Run the file. Its module isn't registered, so other processes get its classes whole."""
    path = Path(FILE).resolve()
    if not path.is_file():
        raise ClusterlabError(f"There is no {path}. Run `write_my_raft()` first.")
    names: dict[str, Any] = {"__name__": "my_raft_file"}
    try:
        register_source(str(path), text := read_text(path))
        code = compile(text, path, "exec")
    except SyntaxError as error:
        raise ClusterlabError(f"Line {error.lineno} has a syntax error: {error.msg}.") from error
    _require_one_of_each_rule(text)
    try:
        with limiting_loops():
            exec(code, names)  # noqa: S102 - the learner's own code
    except Exception as error:
        cause = f"{type(error).__name__} ({error}){error_location(error)}"
        raise ClusterlabError(f"Loading the file raised {cause}.") from error
    if missing := [f"`{name}`" for name in CLASSES if not isinstance(names.get(name), type)]:
        raise ClusterlabError(
            f"The file must define {join_with_and(missing)}. To start over, rename it, and run "
            "`write_my_raft()`."
        )
    return with_own_classes(names["Replica"], names), names["MyRaft"]


def _require_one_of_each_rule(text: str) -> None:
    """Refuse a second version of a rule, because only one of the two would be tested."""
    rules = {*_asked_methods(), *(name for gap in GAPS for name in gap.methods)}
    lines = defaultdict[str, list[str]](list)
    classes = (node for node in ast.parse(text).body if isinstance(node, ast.ClassDef))
    for node in (member for cls in classes if cls.name in CLASSES for member in cls.body):
        if isinstance(node, ast.FunctionDef) and node.name in rules:
            lines[node.name].append(str(node.lineno))
    for name, numbers in lines.items():
        if len(numbers) > 1:
            raise ClusterlabError(
                f"`{name}` is defined at lines {join_with_and(numbers)}. Keep "
                "only the version that you want, as a method of the class `Replica`."
            )


def _empty_methods(gap: Gap, replica: Answer) -> str:
    """List the methods of a gap that are missing, or that still have the placeholder."""
    empty = []
    for name in gap.methods:
        code = getattr(getattr(replica, name, None), "__code__", None)
        if not hasattr(replica, name):
            empty.append(f"`{name}`")
        elif code and "NotImplementedError" in code.co_names:
            empty.append(f"`{name}` (line {code.co_firstlineno})")
    return join_with_and(empty) if empty else ""


def _first_failure(name: str, tests: Iterable[UnitTest], replica: Answer) -> Feedback | None:
    """Return the feedback of the first test that fails, with only what that test has printed."""
    for test in tests:
        printed, mistake = FirstLines(), test.description
        try:
            with (
                redirect_stdout(printed),
                limiting_loops(),
                record_impure_calls(frozenset()) as impure_calls,
            ):
                problem = test.problem(replica, settles=False)
            if impure_calls:
                mistake, problem = "", describe_impure_call(*impure_calls.popitem())
        except (HandlerTimeout, ClusterlabError) as error:
            mistake, problem = "", _describe(error)
        if problem:
            return Feedback(name, False, problem, mistake=mistake, printed=(*printed.shown(),))
    return None


def _describe(error: HandlerTimeout | ClusterlabError) -> str:
    return describe_timeout(error) if isinstance(error, HandlerTimeout) else str(error)
