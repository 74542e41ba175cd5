"""Choose the lines of code that a report shows for a step."""

from collections import defaultdict
from collections.abc import Collection, Iterable, Sequence
from inspect import isfunction
from itertools import takewhile
from typing import NamedTuple

from clusterlab.core.errors import is_user_code
from clusterlab.core.node import NodeId
from clusterlab.replay.diagnosing.clues import Clue
from clusterlab.replay.source_lines import (
    ExecutedLine,
    SourceLine,
    declaration_of,
    executed_lines,
    listing,
    upper_layer,
)
from clusterlab.replay.steps import RecordedStep
from clusterlab.replay.story import describe_input

MESSAGE_MAX = 80
"""The maximum length of a message in a step's description, in characters."""
STEP_LINES_MAX = 12
"""A step that isn't a suspect shows further functions only within this many lines."""
CANDIDATES_MAX = 25


class Suspect(NamedTuple):
    """A step that no correct protocol would have taken."""

    step: int
    node: NodeId
    reason: str
    lines: tuple[SourceLine, ...]
    """The lines that made the wrong change, or that declare a field that was lost."""
    executed: tuple[SourceLine, ...]
    """The lines that are shown. A wrong condition is usually among them."""
    code: tuple[str, ...]
    """The step and the code that it ran, formatted for the report."""


def excerpt(clue: Clue, lines_max: int, seen: Collection[SourceLine] = ()) -> Suspect:
    """List the code of a step in whole functions, except those whose lines were all `seen`.

    Only the most relevant function is ever shortened, and then the listing says so.
    """
    step = clue.step
    executed = executed_lines(step, clue.fields)
    executed = [e for e in executed if is_user_code(e.line.file)] or executed
    responsible = [e for e in executed if _is_responsible(e, clue)]
    declaration = declaration_of(step.after, clue.declared) if clue.declared else None
    shown: list[ExecutedLine] = []
    omitted = 0
    lines_max -= 2 if declaration else 0
    limit = STEP_LINES_MAX * 3 // 2 if clue.reason else STEP_LINES_MAX
    limit = lines_max if clue.is_wrong else min(lines_max, limit)
    for statements in _by_relevance(_calls(executed, responsible), responsible, clue):
        if omitted or (declaration and clue.is_wrong):
            break
        if not clue.reason and all(e.line in seen for e in statements):
            continue
        if not shown:
            focus = [e for e in statements if e in responsible][:1] or statements[-1:]
            nearest = sorted(statements, key=lambda e: abs(e.last - focus[0].last))
            while nearest and _size(nearest) + bool(omitted) > lines_max:
                nearest.pop()
                omitted += 1
            shown = nearest if len(nearest) >= min(omitted, 4) else []
        elif _size([*shown, *statements]) <= limit:
            shown += statements
    shown.sort(key=executed.index)
    marked = [declaration] if declaration else [e.line for e in responsible if e in shown]
    code = list(listing(shown, marked if clue.is_wrong else ()))
    code += [f"        ({omitted} more of this function's lines ran)"] if omitted and shown else []
    if declaration:
        mark, text = ">" if clue.is_wrong else " ", declaration.text.strip()
        code[:0] = [f"  {declaration}, in {declaration.function}:"]
        code.insert(1, f"  {mark} {declaration.number:>4}  {text}")
    title = [f"  {describe_input(step.event, MESSAGE_MAX, exact=True)}."] if step.number else []
    lines = (*filter(None, [declaration]), *(e.line for e in shown))
    return Suspect(step.number, step.node, clue.reason, tuple(marked), lines, (*title, *code))


def title_of(step: RecordedStep) -> str:
    """Return the line above a step's code."""
    if not step.number:
        return f"{step.node} starts."
    return f"Step {step.number}: {describe_input(step.event, MESSAGE_MAX, exact=True)}."


def excerpts(
    clues: Iterable[Clue], lines_max: int, seen: set[SourceLine] | None = None
) -> dict[Clue, list[str]]:
    """List the code of as many steps as fit into some lines, preferring the first steps.

    The lines that are listed are added to `seen`.
    """
    found: dict[Clue, list[str]] = {}
    seen = set() if seen is None else seen
    for clue in list(dict.fromkeys(clues))[:CANDIDATES_MAX]:
        if any(clue.step is other.step for other in found):
            continue
        room = lines_max - 1 - bool(clue.reason)
        if room > 2 and (shown := excerpt(clue, room, seen)).executed:
            code = shown.code[1:] if shown.step else shown.code
            reason = [f"  {clue.reason}."] if clue.reason else []
            found[clue] = [title_of(clue.step), *reason, *code]
            lines_max -= len(found[clue])
            seen.update(shown.executed)
    return found


def _calls(
    executed: list[ExecutedLine], responsible: list[ExecutedLine]
) -> Collection[list[ExecutedLine]]:
    """Choose one call of each function: one with an effect, or the last one before that effect."""
    calls: dict[int, list[ExecutedLine]] = defaultdict(list)
    for statement in executed:
        calls[statement.invocation].append(statement)
    decisive = {e.invocation for e in responsible}
    before = {e.invocation for e in takewhile(lambda e: e not in responsible[-1:], executed)}
    ranked = sorted(calls, key=lambda n: (n in decisive, _has_effect(calls[n]), n in before))
    return {calls[n][0].call: calls[n] for n in ranked}.values()


def _by_relevance(
    calls: Collection[list[ExecutedLine]], responsible: list[ExecutedLine], clue: Clue
) -> list[list[ExecutedLine]]:
    """Sort a step's calls. One that only looks up a value, such as `peers()`, is left out."""
    direct = {e.call for e in responsible} if clue.fields is not None or clue.sent else set()
    callers = {caller for e in responsible for caller in e.callers} if direct else set()
    functions = {call[0].call for call in calls}
    layers = {
        (method.__code__.co_filename, method.__code__.co_firstlineno): depth
        for depth, cls in enumerate(upper_layer(clue.step.after))
        for method in filter(isfunction, vars(cls).values())
    }

    def rank(statements: list[ExecutedLine]) -> int:
        function, called_by = statements[0].call, statements[0].callers
        has_effect = _has_effect(statements)
        is_predicate = any(e.result in ("returns True", "returns False") for e in statements)
        decides = any(e.outcomes for e in statements)
        is_upper = function[:2] in layers
        if function.function == clue.method:
            return 0
        if function.function == "on_message" and not has_effect and len(statements) <= 3:
            return -1  # it only passes the call on
        is_input = bool(called_by) and not has_effect and called_by <= direct | callers
        tests = [
            function in direct,
            is_upper and bool(direct) and "snapshot" in function.function,
            function in callers,
            is_input and (len(statements) > 1 or is_predicate),
            function.function.startswith("on_") or not called_by & functions,
            has_effect or (is_predicate and bool(called_by & (direct | callers))),
            is_predicate or decides or is_input,
        ]
        return tests.index(True) if any(tests) else -1

    def order(statements: list[ExecutedLine]) -> tuple[int, ...]:
        """The most derived class comes first."""
        first = statements[0]
        depth = layers.get(first.call[:2], len(layers))
        return first.call.function != clue.method, rank(statements), depth, first.invocation

    return sorted((call for call in calls if rank(call) >= 0), key=order)


def _has_effect(statements: Sequence[ExecutedLine]) -> bool:
    return any(e.changed or e.sent for e in statements)


def _size(statements: Sequence[ExecutedLine]) -> int:
    return len(list(listing(statements)))


def _is_responsible(executed: ExecutedLine, clue: Clue) -> bool:
    if clue.sent is not None:
        return clue.sent in executed.sent
    if clue.fields is None:
        return bool(executed.changed or executed.sent or executed.raised)
    return executed.raised or bool(executed.changed & clue.fields)
