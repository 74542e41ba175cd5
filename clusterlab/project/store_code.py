"""Chooses the source lines that a report shows for the events of a store."""

from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator
from dataclasses import replace
from functools import cache
from inspect import unwrap

from clusterlab.core.errors import is_user_code
from clusterlab.project.store_calls import APPLY, INTERFACE, PROPOSE, RESTORE
from clusterlab.project.store_events import (
    RestOfStep,
    RestoreSnapshot,
    StoreCall,
    StoreEvent,
    TakeSnapshot,
)
from clusterlab.replay.replicas import fields_determining
from clusterlab.replay.source_lines import WIDTH, ExecutedLine, executed_lines, listing

CODE_LINES, EVENT_LINES, EVENTS_MAX, CANDIDATES_MAX = 60, 26, 6, 30
HELPER = 2
"""The rank from which a function is shown only together with a more important one."""


def listings(events: Iterable[StoreEvent], fields: Collection[str]) -> dict[StoreEvent, list[str]]:
    """List the code of the first events that fit, without repeating a path through a function.

    A ">" marks the statements that change one of the store's `fields`.
    """
    found: dict[StoreEvent, list[str]] = {}
    seen, room, lines_of = set[object](), CODE_LINES, cache(executed_lines)
    for event in list(dict.fromkeys(events))[:CANDIDATES_MAX]:
        executed = [e for e in lines_of(event.step) if is_user_code(e.line.file)]
        shown: list[ExecutedLine] = []
        for rank, function in _functions(event, executed, fields):
            path = {(e.line, e.result == "true") for e in function}
            if path <= seen or any(e.call == function[0].call for e in shown):
                continue
            limit = min(room, EVENT_LINES) if shown else room
            if len(_listing([*shown, *function], fields)) <= limit and (shown or rank < HELPER):
                seen |= path
                shown += function
            elif not shown:
                break  # the other functions make no sense without this one
        if shown:
            found[event] = _listing(shown, fields)
            room -= len(found[event])
        if room < 2 or len(found) == EVENTS_MAX:
            break
    return found


def _listing(statements: list[ExecutedLine], fields: Collection[str]) -> list[str]:
    """Format statements. Only a condition gets an extra line for its values."""

    def brief(e: ExecutedLine) -> ExecutedLine:
        fits = len(f"{e.line.text}  # {e.result}; {e.values}") < WIDTH - 2
        return e if fits or e.outcomes else replace(e, values="")

    marked = [e.line for e in statements if e.changed & {*fields}]
    return list(listing([*map(brief, sorted(statements, key=lambda e: e.invocation))], marked))


def _stack(statement: ExecutedLine | None) -> Iterator[ExecutedLine]:
    """Yield a statement, and the statements that are waiting for it to return."""
    while statement is not None:
        yield statement
        statement = statement.outer


def _lines_in(
    event: StoreEvent, executed: list[ExecutedLine]
) -> tuple[list[ExecutedLine], list[ExecutedLine]]:
    """Return an event's lines, and those of them that call `propose` or `restore_snapshot`."""
    methods = {name: getattr(type(event.after), name, None) for name in INTERFACE}
    codes = {name: getattr(unwrap(f), "__code__", None) for name, f in methods.items() if f}
    names = {(code.co_filename, code.co_firstlineno): name for name, code in codes.items() if code}
    calls: dict[int, list[ExecutedLine]] = defaultdict(list)
    crossing = []
    own_method, position = None, 0
    if isinstance(event, StoreCall):
        own_method, position = event.method, event.position
    for statement in executed:
        borders = [e for e in _stack(statement) if e.call[:2] in names]
        method = names[borders[0].call[:2]] if borders else None
        outermost = [e for e in borders if e.call == borders[0].call][-1:]
        if method == own_method:
            calls[sum(e.invocation for e in outermost)].append(statement)
        elif method in (PROPOSE, RESTORE):
            crossing += [id(e.outer) for e in outermost]
    lines = next(iter(list(calls.values())[position:]), [])
    return lines, [e for e in lines if id(e) in crossing]


def _functions(
    event: StoreEvent, executed: list[ExecutedLine], fields: Collection[str]
) -> list[tuple[int, list[ExecutedLine]]]:
    """Rank the function calls that did or decided something in an event, starting from 0."""
    step, (lines, crossing) = event.step, _lines_in(event, executed)
    calls: dict[int, list[ExecutedLine]] = defaultdict(list)
    for statement in lines:
        calls[statement.invocation].append(statement)
    sent = {type(message).__name__ for _, message in event.sends}
    changing = [e for e in lines if e.raised or e.changed & {*fields}]
    effects = changing or [e for e in lines if e.sent & sent] or crossing
    if isinstance(event, RestOfStep) and not event.sends and step.replicas[1]:
        snapshot = fields_determining(step.before, step.after, lambda r: r.snapshot_index)
        effects = [*effects, *(e for e in lines if e.changed & snapshot)]
    involved = {e.invocation for effect in effects for e in _stack(effect)}
    is_snapshot = isinstance(event, TakeSnapshot | RestoreSnapshot)

    def rank(function: list[ExecutedLine]) -> int | None:
        first = function[0]
        returns = any(e.line.text.lstrip().startswith("return ") for e in function)
        is_predicate = any(e.result in ("returns True", "returns False") for e in function)
        is_asked = first.outer is not None and (not effects or first.outer.invocation in involved)
        name, decides = first.call.function, any(e.outcomes for e in function)
        if any(e.invocation == first.invocation for e in effects):
            return 0
        if name == "on_message" or (name == APPLY and not decides):  # it only dispatches
            return None if len(calls) > 1 else 1
        if is_snapshot or first.invocation in involved:
            return 1
        if not effects and not returns:
            return 1
        if is_asked and (is_predicate or any(first.outer is e for e in changing)):
            return HELPER
        is_client = step.replicas[1] is None
        return HELPER + 1 if is_client or any(e.sent & sent for e in function) else None

    def order(ranked: tuple[int, list[ExecutedLine]]) -> tuple[int, int]:
        """Go outward from an effect, and otherwise in the order of the calls."""
        number, function = ranked
        is_outward = number < HELPER and effects and not is_snapshot
        return number, function[0].invocation * (-1 if is_outward else 1)

    return sorted(((n, f) for f in calls.values() if (n := rank(f)) is not None), key=order)
