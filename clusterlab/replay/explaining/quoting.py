"""Turn the reasons and lines of a rerun into text, with the values filled in."""

import ast
import inspect
import linecache
from collections.abc import Iterator, Sequence
from itertools import groupby
from operator import attrgetter
from typing import Any, NotRequired, TypeAlias, TypedDict

from clusterlab.core.display.words import truncate
from clusterlab.core.message import WORLD, Message
from clusterlab.core.node import Node
from clusterlab.core.values import equal
from clusterlab.replay.changes import glimpse
from clusterlab.replay.explaining.disclosure import Disclosure, Level
from clusterlab.replay.explaining.probe import Frame, Line, Probe, Value, read, targets_of
from clusterlab.replay.explaining.reasons import Reason, chosen_by, comment_on, inputs_of, is_users

INPUTS_MAX, LINES_MAX, FILLED_MAX = 6, 150, 110

Question: TypeAlias = dict[str, Any]
"""What a view asks. `Explainer.find` lists the forms."""


class Part(TypedDict):
    """A sentence of an answer, a value, or a quoted expression below the rule that it follows."""

    text: str
    ask: NotRequired[Question | None]
    """The question that a click asks next."""
    seq: NotRequired[int]
    """The event that a sentence is about."""
    at_ms: NotRequired[float]
    function: NotRequired[str]
    code: NotRequired[str]
    result: NotRequired[str]
    values: NotRequired[list[Part]]
    withheld: NotRequired[str]


def quote(reasons: Sequence[Reason], disclosure: Disclosure) -> list[Part]:
    """Describe reasons, the last one first. Withheld ones are merged, as their number is a hint."""
    parts: list[Part] = []
    for part in (_quote(reason, disclosure) for reason in reversed(reasons)):
        last = parts[-1] if parts else Part(text="")
        if "withheld" in part and (part["withheld"], part["text"]) == (
            last.get("withheld"),
            last["text"],
        ):
            last["values"] += [value for value in part["values"] if value not in last["values"]]
            continue
        if any(part["text"] == earlier["text"] for earlier in parts):
            part["text"] = ""
        parts.append(part)
    return parts


def _quote(reason: Reason, disclosure: Disclosure) -> Part:
    value, frame = reason.value, reason.value.line.frame
    level, withheld = level_of(frame, disclosure)
    roots = [value] if reason.is_condition else [value, *chosen_by(value)]
    inputs: dict[str, Part] = {}
    for shown in (shown for root in roots for shown in _inputs(root, set())):
        inputs.setdefault(shown["text"].partition(" = ")[0], shown)
    title = f"{_title(frame, disclosure)} on {frame.probe.step.node}"
    part = Part(text="", function=title, values=[*inputs.values()][:INPUTS_MAX])
    if level >= Level.WORDS:
        lines = [value.line, *(root.line for root in roots)]
        if level_of(reason.line.frame, disclosure)[0] >= Level.WORDS and not is_users(frame):
            lines += [reason.line] if reason.line.truth else []
        part["text"] = next(filter(None, map(comment_on, lines)), "") or _summary(frame, disclosure)
    if level is Level.CODE:
        is_whole = value in value.line.parts and isinstance(
            value.line.syntax, ast.Assign | ast.Expr
        )
        is_literal = isinstance(value.syntax, ast.Constant) or (is_whole and value.value is None)
        is_whole = is_literal or (is_whole and not reason.is_condition)
        part["code"] = ast.unparse(value.line.syntax if is_whole else value.syntax)
        part["result"] = "" if is_literal else _result(value, is_condition=reason.is_condition)
        named = {shown["text"].partition(" = ")[0]: shown for shown in _variables(value)}
        part["values"] = [*(named | inputs).values()][:INPUTS_MAX]
        return part
    part["values"].sort(key=lambda shown: shown["text"])
    part["withheld"] = withheld
    if frame.call is not None and frame.call.value is not None:
        part["result"] = f"returns {frame.call.text}"
    return part


def level_of(frame: Frame, disclosure: Disclosure) -> tuple[Level, str]:
    """Return what may be shown of a call. A function inside another is as secret as that one."""
    level = disclosure.level(frame.function, frame.probe.node)
    if frame.call is not None and frame.function.__qualname__.split(".")[-2:-1] == ["<locals>"]:
        return min(level, level_of(frame.call.line.frame, disclosure))
    return level


def _title(frame: Frame, disclosure: Disclosure) -> str:
    is_yours = is_users(frame) and level_of(frame, disclosure)[0] is Level.CODE
    return f"your {frame.function.__name__}" if is_yours else frame.function.__name__


def _summary(frame: Frame, disclosure: Disclosure) -> str:
    """Return a docstring. A function that only passes a result on knows best what it is for."""
    call = frame.call
    if call and call in call.line.parts and isinstance(call.line.syntax, ast.Return):
        is_open = level_of(call.line.frame, disclosure)[0] >= Level.WORDS
        if is_open and not is_users(frame) and (outer := _summary(call.line.frame, disclosure)):
            return outer
    return " ".join(inspect.cleandoc(frame.function.__doc__ or "").split("\n\n")[0].split())


def _result(value: Value, *, is_condition: bool) -> str:
    """Say what an expression came to, as in `(1, 2) >= (1, 3) is false`."""
    if value.raised:
        return "raises an exception"
    if isinstance(value.syntax, ast.Compare | ast.Call) and type(value.value) is bool:
        filled = _filled(value)
        is_plain = filled in (ast.unparse(value.syntax), "None is None") or len(filled) > FILLED_MAX
        return f"{'' if is_plain else filled} is {value.text.lower()}".strip()
    if is_condition and type(value.value) is not bool:
        return f"is {value.text or 'set'}, which counts as {str(value.truth is not False).lower()}"
    if type(value.value) is bool:
        return f"is {value.text.lower()}"
    return f"is {value.text}" if value.text else ""


def _filled(value: Value) -> str:
    """Return a comparison or a call, with the values of its operands."""
    texts = {part.syntax: part.text for part in value.parts if not part.text.startswith("<")}

    def fill(operand: ast.expr) -> ast.expr:
        return ast.Name(texts[operand]) if texts.get(operand) else operand

    old = value.syntax
    if isinstance(old, ast.Compare):
        return ast.unparse(ast.Compare(fill(old.left), old.ops, [*map(fill, old.comparators)]))
    return ast.unparse(ast.Call(old.func, [*map(fill, old.args)], old.keywords))


def _variables(value: Value) -> Iterator[Part]:
    """Yield the local variables that the filled-in expression doesn't explain."""
    for part in value.walk():
        if not isinstance(part.syntax, ast.Name) or type(part.value) not in (int, str):
            continue
        if part.source and part.source.callee and isinstance(part.source.syntax, ast.Call):
            call = _filled(part.source).removeprefix("self.")
            yield Part(text=f"{part.syntax.id} = {truncate(call, 60)} = {part.text}")
        elif (part.source or part.additions) and part not in (value, *value.parts):
            is_shown = any(one.text == part.text and _as_input(one) for one in inputs_of(part))
            if not is_shown:
                yield Part(text=f"{part.syntax.id} = {part.text}")


def _inputs(value: Value, seen: set[Value]) -> Iterator[Part]:
    """Yield the fields of the node and of the message that a value was computed from."""
    if value in seen or _is_per_item(value):
        return
    seen.add(value)
    earlier = [*value.parts, value.source, *value.additions]
    if shown := _as_input(value):
        yield shown
        earlier = [*value.parts[1:]] if value.callee else []
    elif value.source and value.callee:
        earlier = [value.source]  # which leads to the arguments that were used
    for part in filter(None, earlier):
        yield from _inputs(part, seen)


def _is_per_item(value: Value) -> bool:
    """Whether a value is the variable of a comprehension or a lambda, or is read from it."""
    root = value.syntax.value if isinstance(value.syntax, ast.Attribute) else value.syntax
    if not isinstance(root, ast.Name):
        return False
    parts = list(ast.walk(value.line.syntax))
    loops = (part for part in parts if isinstance(part, ast.comprehension))
    names = [ast.unparse(target) for loop in loops for target in targets_of(loop)]
    return root.id in (*names, *(p.arg for p in parts if isinstance(p, ast.arg)))


def _as_input(value: Value) -> Part | None:
    """Describe a value that came from outside the step, or return None for a computed value."""
    step = value.line.frame.probe.step
    if value.field_name:
        return Part(text=f"{value.field_name} = {value.text}", ask=_who_set(value))
    match value.syntax, value.parts:
        case (ast.Attribute(_, name), [owner]) | (
            ast.Call(ast.Name("getattr"), [_, ast.Constant(str(name)), *_]),
            [_, owner, *_],
        ) if value.text and isinstance(owner.value, Message):
            cause = step.event.cause
            received = step.event.data.get("timer", step.message)
            ask = {"ask": "event", "seq": cause} if cause and equal(owner.value, received) else None
            return Part(text=f"{ast.unparse(owner.syntax)}.{name} = {value.text}", ask=ask)
        case ast.Attribute(ast.Name()), [owner] if value.text and owner.text:
            return Part(
                text=f"{ast.unparse(value.syntax)} = {value.text}", ask=_who_set_inputs(owner)
            )
        case ast.Name(name), _ if name.isupper() and value.text and type(value.value) is not str:
            return Part(text=f"{name} = {value.text}")
        case ast.Name(name), _ if value.source and value.source.text != value.text:
            # The variable holds a collection that has changed since it was assigned.
            return Part(text=f"{name} = {value.text}", ask=_who_set_inputs(value.source))
        case ast.Name(name), _ if not value.source and step.src and value.value is step.src:
            return Part(text=f"{name} = {value.text}")
        case ast.Call(), [method, argument] if value.source and type(argument.value) is int:
            # A lookup such as `term_at(3)` says more than the whole log that it reads.
            if isinstance(getattr(method.value, "__self__", None), Node):
                call = _filled(value).removeprefix("self.")
                return Part(text=f"{call} = {value.text}", ask=_who_set_inputs(value.source))
    return None


def _who_set_inputs(value: Value) -> Question | None:
    """Ask about the largest field that a value was taken from."""
    fields = (part for part in inputs_of(value) if part.field_name)
    largest = max(fields, key=lambda part: len(part.text), default=None)
    if largest is None and value.line.frame.probe.step.src not in (None, WORLD):
        return {"ask": "event", "seq": value.line.frame.probe.step.event.cause}
    return None if largest is None else _who_set(largest)


def _who_set(value: Value) -> Question | None:
    step, name = value.line.frame.probe.step, value.field_name or ""
    for node, seq in ((step.before, step.event.seq - 1), (step.after, step.event.seq)):
        if seq < step.event.seq and step.event.kind == "start" and step.event.cause is None:
            continue
        if name not in node._config and glimpse(read(attrgetter(name), node, ...)) == value.text:
            return {"ask": "field", "node": step.node, "name": name, "seq": seq}
    if name in step.before._durable + step.before._volatile and step.event.kind != "start":
        return {"ask": "field", "node": step.node, "name": name, "seq": step.event.seq - 1}
    return None


def listing(
    probe: Probe, reasons: Sequence[Reason], disclosure: Disclosure
) -> list[dict[str, Any]]:
    """Return every line that ran, function by function. A repeated line is listed once."""
    marked = {line for reason in reasons for line in (reason.line, reason.value.line)}
    shown: dict[ast.stmt, Line] = {}
    for line in probe.lines:
        if shown.get(line.syntax) not in marked and not line.is_earlier:
            shown[line.syntax] = line
    order = list(dict.fromkeys(line.frame.source.tree for line in probe.lines))
    lines = sorted(
        shown.values(), key=lambda line: (order.index(line.frame.source.tree), line.syntax.lineno)
    )
    functions = []
    for _, (*own,) in groupby(lines[:LINES_MAX], attrgetter("frame.source.tree")):
        level, withheld = level_of(own[0].frame, disclosure)
        rows = [[_source(line), _remark(line), line in marked] for line in own]
        title = _title(own[0].frame, disclosure)
        functions.append(
            {"name": title, "note": withheld, "lines": rows if level is Level.CODE else []}
        )
    if len(lines) > LINES_MAX:
        functions.append({"name": "…", "note": f"{len(lines) - LINES_MAX} more lines", "lines": []})
    return functions


def with_values(lines: Sequence[Line]) -> list[str]:
    """Return lines as they are written, each followed by the values that it read and compared."""
    rows: list[str] = []
    for tree in dict.fromkeys(line.frame.source.tree for line in lines):
        own = [line for line in lines if line.frame.source.tree is tree]
        rows.append(f"def {tree.name}({ast.unparse(tree.args)}):")
        for line in sorted(own, key=lambda line: (line.syntax.lineno, line.syntax.col_offset)):
            if isinstance(line.syntax, ast.Expr) and isinstance(line.syntax.value, ast.Constant):
                continue
            *headers, text = _source(line).splitlines()
            remark = "; ".join(_comparisons(line)) or _reads_and_result(line)
            if remark and _is_negated(line):
                what = "condition" if isinstance(line.syntax, ast.If | ast.While) else "result"
                remark += f", so the {what} is {truncate(line.parts[0].text, FILLED_MAX)}"
            remark = "; ".join(filter(None, (remark, _updated_field(line))))
            rows += [f"    {row}" for row in (*headers, f"{text}  # {remark}" if remark else text)]
    return rows[:LINES_MAX]


def _is_negated(line: Line) -> bool:
    """Whether a line's value involves a `not`, so that a bare arrow could be read either way."""
    if not isinstance(line.syntax, ast.Assign | ast.Return | ast.If | ast.While) or not line.parts:
        return False
    first = line.parts[0]
    return bool(first.text) and any(isinstance(part, ast.Not) for part in ast.walk(first.syntax))


def _updated_field(line: Line) -> str:
    """For a line such as `self.taken -= 1`, return the field's values around the step."""
    step = line.frame.probe.step
    match line.syntax:
        case ast.AugAssign(
            ast.Attribute(ast.Name("self"), name)
            | ast.Subscript(ast.Attribute(ast.Name("self"), name))
        ) if name in step.changed:
            old, new = (glimpse(vars(node)[name]) for node in (step.before, step.after))
            return f"in this step, self.{name} goes from {old} to {new}"
    return ""


def _reads_and_result(line: Line) -> str:
    """Return the variables that a line read, as they were then, and what it made of them."""

    def reads(value: Value) -> Iterator[str]:
        if isinstance(value.syntax, ast.Name | ast.Attribute) and value.text:
            yield f"{ast.unparse(value.syntax)} is {truncate(value.text, FILLED_MAX)}"
        elif not (isinstance(line.syntax, ast.Expr) and isinstance(value.syntax, ast.Attribute)):
            parts = (part for part in value.parts if not _is_per_item(part))
            yield from (text for part in parts for text in reads(part))

    if not line.parts:
        return ""
    first = line.parts[0]
    is_plain = isinstance(first.syntax, ast.Name | ast.Attribute | ast.Constant)
    has_result = isinstance(line.syntax, ast.Assign | ast.Return | ast.If) and not is_plain
    has_arrow = has_result and first.text and not _is_negated(line)
    result = f"→ {truncate(first.text, FILLED_MAX)}" if has_arrow else ""
    whole = f"{', '.join([*dict.fromkeys(reads(first))][:INPUTS_MAX])} {result}".strip()
    return result if result and len(whole) > FILLED_MAX else whole


def _comparisons(line: Line) -> list[str]:
    """Return a line's comparisons with their values, except those made for each of many items."""
    repeating = (ast.GeneratorExp, ast.ListComp, ast.SetComp, ast.DictComp, ast.Lambda)
    repeated = {n for p in ast.walk(line.syntax) if isinstance(p, repeating) for n in ast.walk(p)}
    values = (value for part in line.parts for value in part.walk() if value.text)
    tests = (v for v in values if isinstance(v.syntax, ast.Compare) and v.syntax not in repeated)
    return [f"{truncate(_filled(test), FILLED_MAX)} → {test.text}" for test in tests]


def _source(line: Line) -> str:
    """Return a statement without its block, after any `else` or `case` that leads to it."""
    syntax, file = line.syntax, line.frame.function.__code__.co_filename
    margin = line.frame.source.tree.body[0].col_offset
    text = ast.unparse(syntax).partition("\n")[0]
    if isinstance(syntax, ast.If) and linecache.getline(file, syntax.lineno).split()[0] == "elif":
        text = f"el{text}"
    above = (linecache.getline(file, n).rstrip() for n in range(syntax.lineno - 1, 0, -1))
    header = next((row for row in above if row and not row.lstrip().startswith("#")), "")
    opens_block = header.lstrip().startswith(("else:", "case ", "except", "finally:"))
    row = linecache.getline(file, syntax.lineno)
    indent = len(row) - len(row.lstrip())
    if syntax.col_offset > indent:  # it shares its row with other statements
        indent += 4 if ":" in row[: syntax.col_offset] else 0
    text = f"{' ' * (indent - margin)}{text}"
    return f"{header[margin:]}\n{text}" if opens_block else text


def _remark(line: Line) -> str:
    if line.truth is not None:
        tests = [test for test in line.parts if isinstance(test.syntax, ast.Compare)]
        return _result(tests[0], is_condition=True) if tests else str(line.truth).lower()
    if isinstance(line.syntax, ast.Assign | ast.Return) and line.parts:
        value = line.parts[0]
        return "" if isinstance(value.syntax, ast.Constant) else truncate(value.text, 60)
    return ""
