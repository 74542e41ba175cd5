"""Find out which lines of a protocol ran in a step, and what each of those lines did.

The step is rerun with a trace function (`sys.settrace`) that compares the node's fields and its
outbox before and after every line.

A `Probe` can't replace this. It misses `case` lines, and functions that other code calls, such as
the `key` of a sort or the helpers of a `__str__`. Any of them may hold the bug.
"""

import ast
import inspect
import linecache
import re
import sys
from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from functools import cache
from itertools import takewhile
from pathlib import Path
from types import FrameType
from typing import Any, NamedTuple

from clusterlab.core.errors import PACKAGE_DIR, PROTOCOLS_DIR, NodeError, is_user_code
from clusterlab.core.node import Node, Send, handle_event
from clusterlab.core.values import copy_value, equal
from clusterlab.replay.changes import abbreviate
from clusterlab.replay.procedures import phase_of, requests_in, unwrapped
from clusterlab.replay.steps import RecordedStep

EXECUTIONS_MAX = 2_000
"""The maximum number of line executions to record for one step."""
VALUE_MAX, VALUES_MAX = 32, 6
"""The maximum length of a value that is shown beside a line, and the maximum number of values."""

_CORE = str(Path(PACKAGE_DIR, "core"))
_FRAMEWORK_CLASSES = (
    _CORE,
    *(str(Path(PROTOCOLS_DIR, name)) for name in ("calls.py", "client.py")),
    *(str(Path(PACKAGE_DIR, "project", name)) for name in ("client.py", "log_probe.py")),
)
"""The framework and the base classes for clients and procedures, whose lines aren't shown."""
_NAME = re.compile(r"""(?<![\w.'"])(len\()?([A-Za-z_]\w*(?:\.[A-Za-z_]\w*)*)(?![\w.(=]|\s=\s)""")


class SourceLine(NamedTuple):
    """A line of source code."""

    file: str
    number: int
    function: str = ""

    @property
    def text(self) -> str:
        """The code on the line, with its indentation."""
        return linecache.getline(self.file, self.number).rstrip()

    def __str__(self) -> str:
        return f"{Path(self.file).name}:{self.number}"


@dataclass
class ExecutedLine:
    """A statement that ran during a step. A statement in a loop is listed only once."""

    line: SourceLine
    last: int
    """The number of the statement's last line."""
    call: SourceLine
    """The `def` line of the function that contains the statement."""
    values: str = ""
    """The values of the variables in the statement, just before it ran."""
    changed: set[str] = field(default_factory=set)
    """The node's fields that the statement changed."""
    sent: set[str] = field(default_factory=set)
    """The names of the message classes that the statement sent."""
    raised: bool = False
    calls_seen: int = 0
    """The number of different functions that had been called when the statement last finished."""
    callers: set[SourceLine] = field(default_factory=set)
    """The `def` lines of the functions that called this statement's function."""
    result: str = ""
    """The outcome of an `if` statement, or the value that a `return` statement returned."""


def executed_lines(
    recorded: RecordedStep, focus: frozenset[str] | None = None
) -> list[ExecutedLine]:
    """Rerun a step, and return the protocol's statements in the order in which they first ran.

    A statement that ran several times shows its values from just before the step first changed one
    of the fields in `focus`, which defaults to all fields.
    """
    if recorded.input is None:
        return []
    tracer, previous = _Tracer(_files_of(type(recorded.before)), focus), sys.gettrace()
    sys.settrace(tracer.on_call)
    try:
        recorded.run()
    except NodeError:
        if not recorded.has_output("error"):
            return []  # the rerun differs from the step, so its lines say nothing about that step
        if tracer.failing is not None:
            tracer.failing.raised = True
    finally:
        sys.settrace(previous)
    return list(tracer.lines.values())


class _Tracer:
    """Attributes each change and each message to the statement that was running."""

    def __init__(self, files: frozenset[str], focus: frozenset[str] | None) -> None:
        self.files, self.focus = files, focus
        self.frozen: set[SourceLine] | None = None  # the statements whose values are final
        self.lines: dict[SourceLine, ExecutedLine] = {}
        self.running: list[ExecutedLine | None] = []  # one item for each traced frame
        self.calls: set[tuple[str, int]] = set()
        self.failing: ExecutedLine | None = None
        self.node: Node | None = None
        self.fields: dict[str, Any] = {}
        self.effects_seen = self.executions = 0

    def on_call(self, frame: FrameType, _: str, __: Any) -> Any:
        """Decide whether to trace a function."""
        code = frame.f_code
        if self.node is None and code is handle_event.__code__:
            self.node = node = frame.f_locals["node"]
            self.fields = node.state()
        is_protocol = code.co_filename in self.files or is_user_code(code.co_filename)
        if self.node is None or not is_protocol or code.co_name.startswith(("<", "__")):
            return None
        self._attribute()
        self.running.append(None)
        if phase_of(frame) == "running":
            self.calls.add((code.co_filename, code.co_firstlineno))
            if frame.f_trace is not None:  # a generator continues in the middle of a statement
                self.running[-1] = self._statement(frame, has_values=False)
        return self.on_event

    def on_event(self, frame: FrameType, event: str, value: Any) -> Any:
        """Record a line, an exception or a return."""
        if phase_of(frame) != "running":
            if event == "return":
                self.running.pop()
            return self.on_event
        self.executions += 1
        if self.executions < EXECUTIONS_MAX or event == "return":
            self._attribute()
        if event == "return":
            done = self.running.pop()
            if done and value is not None and frame.f_code.co_flags & inspect.CO_GENERATOR:
                done.calls_seen = len(self.calls)  # a statement that yields has no result yet
                done.sent |= requests_in(value)
            else:
                self._conclude(done, None, value)
        elif event == "exception":
            self.failing = self.failing or self.running[-1]
        elif event == "line":
            self.failing = None
            previous, self.running[-1] = self.running[-1], self._statement(frame)
            if previous is not self.running[-1]:
                self._conclude(previous, self.running[-1], None)
        return self.on_event

    def _conclude(
        self, done: ExecutedLine | None, following: ExecutedLine | None, value: Any
    ) -> None:
        """Record the result of a statement that has finished."""
        if done is None:
            return
        done.calls_seen = len(self.calls)
        if self.failing or done.line in (self.frozen or ()):
            return
        code = done.line.text
        if code.lstrip().startswith(("if ", "elif ")) and _source(done).endswith(":"):
            done.result = "true" if following and _is_in_body(done, following.line) else "false"
        elif value is not None:
            text = abbreviate(value, exact=True)
            done.result = f"returns {text}" if len(text) <= VALUE_MAX else ""
        if self.frozen is not None:
            self.frozen.add(done.line)

    def _statement(self, frame: FrameType, *, has_values: bool = True) -> ExecutedLine:
        code = frame.f_code
        first, last = _statements(code.co_filename).get(frame.f_lineno, (frame.f_lineno,) * 2)
        line = SourceLine(code.co_filename, first, code.co_name)
        if line not in self.lines:
            self.lines[line] = ExecutedLine(line, last, line._replace(number=code.co_firstlineno))
        executed = self.lines[line]
        executed.callers.update(other.call for other in self.running[-2:-1] if other is not None)
        is_final = line in (self.frozen or ()) or self.executions >= EXECUTIONS_MAX
        if has_values and executed is not self.running[-1] and not is_final:
            executed.values = _values(_source(executed), frame)
        return executed

    def _attribute(self) -> None:
        executed = next((line for line in reversed(self.running) if line is not None), None)
        assert self.node is not None
        for name, old in self.fields.items():
            if not equal(old, self.node.__dict__[name]):
                self.fields[name] = copy_value(self.node.__dict__[name])
                if executed is not None:
                    executed.changed.add(name)
                if self.frozen is None and (self.focus is None or name in self.focus):
                    running = {line.line for line in self.running if line is not None}
                    self.frozen = set(self.lines) - running
        effects = (self.node._outbox or [])[self.effects_seen :]
        self.effects_seen += len(effects)
        if executed is not None:
            executed.sent.update(
                type(effect[-1]).__name__ for effect in effects if effect[0] is Send
            )


def _is_in_body(condition: ExecutedLine, line: SourceLine) -> bool:
    """Whether a line is in the block that follows a condition, rather than in its `else`."""
    numbers = range(condition.last + 1, line.number + 1)
    texts = filter(str.strip, (line._replace(number=number).text for number in numbers))
    return bool(numbers) and all(_indent(text) > _indent(condition.line.text) for text in texts)


def _indent(text: str) -> int:
    return len(text) - len(text.lstrip())


def _files_of(kind: type[Node]) -> frozenset[str]:
    """The files that define the methods of a node class and of its components."""
    functions = (value for cls in kind.__mro__ for value in vars(cls).values())
    files = {value.__code__.co_filename for value in functions if inspect.isfunction(value)}
    files.update(*(_files_of(getattr(kind, name).node_class) for name in kind._components))
    return frozenset(
        file for file in files if not file.startswith((*_FRAMEWORK_CLASSES, "<string>"))
    )


def _statements(file: str) -> dict[int, tuple[int, int]]:
    """Map each line to the first and last line of its statement, or of its block's header."""
    return _statements_in("".join(linecache.getlines(file)))


@cache
def _statements_in(source: str) -> dict[int, tuple[int, int]]:
    spans = {}
    with suppress(SyntaxError):
        for node in ast.walk(ast.parse(source)):
            if isinstance(node, ast.stmt):
                header = getattr(node, "test", None) or getattr(node, "iter", None)
                is_block = hasattr(node, "body") or hasattr(node, "cases")
                last = (
                    (header.end_lineno if header else node.lineno) if is_block else node.end_lineno
                )
                span = (node.lineno, last or node.lineno)
                spans.update(dict.fromkeys(range(span[0], span[1] + 1), span))
    return spans


def function_text(function: SourceLine) -> str:
    """Return the source of the function that begins at a line."""
    lines = linecache.getlines(function.file)[function.number - 1 :]
    start = next((n for n, text in enumerate(lines) if text.lstrip().startswith("def ")), 0)
    inside = takewhile(
        lambda text: _indent(text) > _indent(lines[start]) or text.strip()[:1] in ("", ")"),
        lines[start + 1 :],
    )
    return "".join(inside)


def _source(executed: ExecutedLine) -> str:
    numbers = range(executed.line.number, executed.last + 1)
    return " ".join(
        executed.line._replace(number=n).text.partition("  #")[0].rstrip() for n in numbers
    )


def _values(source: str, frame: FrameType) -> str:
    """Show the short values that a statement reads, as in "m.term=1, self.term=2"."""
    found: dict[str, str] = {}
    source = re.sub(r"^\s*for .*? in ", "", source)
    for length, name in _NAME.findall(source):
        first, *attributes = name.split(".")
        with suppress(Exception):  # the statement may never evaluate this name
            is_constant = first.isupper() and first not in frame.f_locals
            value = unwrapped((frame.f_globals if is_constant else frame.f_locals)[first])
            for attribute in attributes:
                value = getattr(value, attribute)
            text = str(len(value)) if length else abbreviate(value, exact=True)
            if len(text) <= VALUE_MAX and not callable(value) and not isinstance(value, Node):
                found[f"len({name})" if length else name] = text
    return ", ".join(f"{name}={text}" for name, text in list(found.items())[:VALUES_MAX])


def _declares(cls: type, name: str) -> bool:
    own = vars(cls).get("__dataclass_fields__", {}).get(name)
    inherited = (getattr(base, "__dataclass_fields__", {}).get(name) for base in cls.__bases__)
    return own is not None and all(own is not field for field in inherited)


def is_framework_field(node: Node, name: str) -> bool:
    """Whether a field is bookkeeping of the base class for clients or procedures."""
    owner = next((cls for cls in type(node).__mro__ if _declares(cls, name)), None)
    file = getattr(sys.modules.get(owner.__module__), "__file__", None) if owner else None
    return isinstance(file, str) and file.startswith(_FRAMEWORK_CLASSES)


def declaration_of(node: Node, name: str) -> SourceLine | None:
    """Return the line that declares a field, if its source is available."""
    kind = type(node)
    *components, name = name.split(".")
    for component in components:
        kind = getattr(kind, component).node_class
    for cls in kind.__mro__:
        with suppress(OSError, TypeError):
            lines, first = inspect.getsourcelines(cls)
            for number, text in enumerate(lines, first):
                if re.match(rf"\s+{re.escape(name)}\s*:.*= *(durable|volatile)\(", text):
                    return SourceLine(inspect.getsourcefile(cls) or "", number, cls.__name__)
    return None


def _enclosing_elses(line: SourceLine, after: int) -> list[SourceLine]:
    """Return the `else:` lines below line `after` whose blocks contain a line. They never run."""
    found, depth = [], _indent(line.text)
    for number in range(line.number - 1, after, -1):
        other = line._replace(number=number)
        code = other.text.partition("#")[0].strip()
        if code and _indent(other.text) < depth:
            depth = _indent(other.text)
            found += [other] if code == "else:" else []
    return found[::-1]


def listing(lines: Sequence[ExecutedLine], marked: Iterable[SourceLine] = ()) -> Iterator[str]:
    """Format the code that a step ran, function by function, with ">" before the marked lines."""
    marked = set(marked)
    for call in dict.fromkeys(executed.call for executed in lines):
        inside = sorted((e for e in lines if e.call == call), key=lambda e: e.line.number)
        margin = min(_indent(call.text) + 4, *(_indent(e.line.text) for e in inside))
        yield f"  {call}, in {call.function}:"
        shown = call.number
        for executed, following in zip(inside, [*inside[1:], None], strict=True):
            for line in _enclosing_elses(executed.line, shown):
                yield f"    {line.number:>4}  {line.text[min(margin, _indent(line.text)) :]}"
            shown = executed.last
            result = executed.result
            if result == "false" and following and _is_in_body(executed, following.line):
                result = "false (true at another time)"
            remark = "; ".join(filter(None, (result, executed.values)))
            mark = ">" if executed.line in marked else " "
            for number in range(executed.line.number, executed.last + 1):
                text = executed.line._replace(number=number).text
                text = f"  {text[min(margin, _indent(text)) :]}"
                if remark and number == executed.last:
                    text = f"{text.partition('  # ')[0]}  # {remark}"
                yield f"  {mark} {number:>4}{text}"
