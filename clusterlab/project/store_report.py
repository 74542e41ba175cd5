"""The report on a failure from stage 6 on, which follows the commands instead of the messages.

If the replicated log itself is broken or stuck, the report is about the log, as in earlier stages.
"""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from math import inf
from textwrap import wrap
from typing import Any

from clusterlab._runtime.debugging import skipping_breakpoints
from clusterlab.core.display.words import join_with_and, pluralize
from clusterlab.core.history import History
from clusterlab.core.spec import Spec
from clusterlab.core.values import canonical_key
from clusterlab.project.store_calls import APPLY
from clusterlab.project.store_code import listings
from clusterlab.project.store_events import (
    Apply,
    RestOfStep,
    StoreEvent,
    StoreHistory,
    TakeSnapshot,
)
from clusterlab.project.store_leads import Investigation, Lead
from clusterlab.project.store_values import named_parts, text_of
from clusterlab.replay.diagnosing.clues import Clue
from clusterlab.replay.diagnosing.diagnosis import NO_SUSPECT, Diagnosis
from clusterlab.replay.source_lines import WIDTH

TIMELINE_LINES, VALUE_LINES = 28, 5
TIMELINE = "What the store did, step by step. The log's own messages and fields are left out."
CODE = 'The code of the main steps, which may be correct. A ">" marks a change to the store.'


@skipping_breakpoints()
def explain_store(diagnosis: Diagnosis, spec: Spec) -> Diagnosis:
    """Rewrite a report in terms of the store, unless the failure is in the log below it."""
    steps = diagnosis.steps
    if diagnosis.suspects or not any(hasattr(step.after, APPLY) for step in steps):
        return diagnosis
    history = StoreHistory(steps)
    case = Investigation(history)
    if steps[-1].has_output("error"):
        symptoms = case.exception()
    elif diagnosis.is_stall:
        symptoms = case.stall()
    else:
        symptoms = case.wrong_result(History.of(diagnosis.trace), spec)
    symptoms = case.changed_entry() or [*case.early_reply(), *symptoms]
    if not symptoms:
        _, lines, clues = _code(case.leads_in_log(), history)
        body = diagnosis.body.replace(NO_SUSPECT, "\n".join([NO_SUSPECT, *lines]))
        return replace(diagnosis, body=body, clues=clues | {**diagnosis.clues} | clues)
    main, lines, clues = _code(case.leads(symptoms), history)
    timeline = _timeline(case, main, TIMELINE_LINES)
    parts = [diagnosis.preface, timeline, list(_final_state(case)), [CODE, *lines] if lines else []]
    return replace(
        diagnosis,
        body="\n\n".join("\n".join(part) for part in parts if part),
        counterexample="\n".join([*_timeline(case, main, inf), "", diagnosis.counterexample]),
        clues=clues,
    )


def _code(
    leads: Sequence[Lead], history: StoreHistory
) -> tuple[list[StoreEvent], list[str], dict[int, Clue]]:
    """Return the events that have a fact or code to show, their text, and their steps' clues."""
    facts: dict[StoreEvent, list[str]] = {}
    for event, fact in leads:
        facts.setdefault(event, []).extend(filter(None, [fact]))
    code = listings(facts, history.fields)
    main = [event for event in facts if event in code or facts[event]]
    lines: list[str] = []
    clues: dict[int, Clue] = {}
    for event in main:
        step, fact = event.step, " ".join(facts[event])
        lines += _wrap(f"Step {step.number}: {_title(event)}.", 0, 2)
        lines += [*_wrap(fact, 2, VALUE_LINES), *code.get(event, ())]
        changed = frozenset(history.fields).intersection(step.changed)
        clues.setdefault(step.number, Clue(step, fact.rstrip("."), fields=changed or None))
    return main, lines, clues


def _timeline(case: Investigation, main: Sequence[StoreEvent], lines_max: float) -> list[str]:
    """Describe the events in order. Without room for all, prefer the latest relevant changes."""
    history = case.history
    main = [
        history.rest_of(e.step) if e.has_loaded_state else e
        for e in main
        if e.step.node in history.groups
    ]
    events = [event for event in history.events if event in main or history.has_new_effect(event)]
    # An event without a change can repeat forever, so it is listed only once.
    alike: dict[Any, list[StoreEvent]] = {}
    for event in events:
        is_single = event.changes or event.has_loaded_state or isinstance(event, TakeSnapshot)
        same = event.group, type(event), canonical_key([event.command, event.sends])
        alike.setdefault(event if is_single else same, []).append(event)
    counts = {next((e for e in s if e in main), s[-1]): len(s) for s in alike.values()}

    def rank(event: StoreEvent) -> tuple[int, ...]:
        is_change = bool(event.changes) and not event.has_loaded_state
        return event in main, case.relevance(event), is_change, event.step.number

    rows: dict[StoreEvent, list[str]] = {}
    for event in sorted(counts, key=rank, reverse=True):
        row = _row(event, counts[event], history)
        if (lines_max := lines_max - len(row)) < 0:
            break
        rows[event] = row
    lines = [line for event in events for line in rows.get(event, ())]
    if left_out := len(counts) - len(rows):
        lines.append(f"       ({pluralize(left_out, 'other event')} not shown)")
    return [TIMELINE, *(lines or ["  No command was applied."])]


def _title(event: StoreEvent) -> str:
    step = event.step
    if isinstance(event, Apply):
        return f"{step.node} applies entry {event.index}, {text_of(event.command)}"
    if isinstance(event, TakeSnapshot):
        return f"{step.node} takes a snapshot up to entry {event.index}"
    snapshot = getattr(step.replicas[1], "snapshot_index", 0)
    if step.event.kind == "restart":
        has = f" with a snapshot up to entry {snapshot}" if snapshot else ""
        return f"{step.node} restarts{has}"
    if event.has_loaded_state:
        return f"{step.node} installs {step.src}'s snapshot up to entry {snapshot}"
    if step.event.kind == "fire":
        return f"{step.node}'s timer {text_of(step.event.data['timer'])} fires"
    if step.message is None:
        return f"{step.node} starts"
    return f"{step.node} receives {text_of(step.message)} from {step.src}"


def _row(event: StoreEvent, count: int, history: StoreHistory) -> list[str]:
    """Describe an event in the timeline: what happened, what it changed, and what it sent."""
    effects = [] if event.has_loaded_state else [*map(str, event.changes)]
    effects = effects or (["no change"] if isinstance(event, Apply) else [])
    receivers: dict[str, set[str]] = {}
    for name, message in event.sends:
        is_server = name in history.groups
        text = type(message).__name__ if is_server and event.changes else text_of(message)
        receivers.setdefault(text, set()).add(str(history.groups.get(name, name)))
    effects += [f"sends {text} to {join_with_and(sorted(who))}" for text, who in receivers.items()]
    outside = "outside `apply`: " if effects and isinstance(event, RestOfStep) else ""
    times = f" ({count} times)" if count > 1 else ""
    first, *rest = _wrap(_title(event) + times, 7, 2)
    changes = _wrap(outside + "; ".join(effects), 9, VALUE_LINES)
    return [f"{event.step.number:>5}.{first[6:]}", *rest, *changes]


def _final_state(case: Investigation) -> Iterator[str]:
    """Describe the store of each group's leader in a stall."""
    for step in case.leaders if case.history.fields else ():
        yield f"The store of the leader {step.node} at the end:"
        for name in case.history.fields:
            yield from _value_lines(name, vars(step.after)[name])


def _value_lines(path: str, value: Any, depth: int = 2) -> Iterator[str]:
    """Describe a value in one line, or else each of its parts that isn't empty."""
    text = f"{path} = {text_of(value)}"
    parts = {f"{path}.{name}": part for name, part in named_parts(value).items() if part}
    if isinstance(value, Mapping) and len(value) <= 2 * VALUE_LINES:
        parts = {f"{path}[{text_of(key)}]": part for key, part in value.items()}
    if len(text) + 2 <= WIDTH or not parts or not depth:
        yield from _wrap(text, 2, VALUE_LINES)
    else:
        for name, part in parts.items():
            yield from _value_lines(name, part, depth - 1)


def _wrap(text: str, indent: int, lines_max: int) -> list[str]:
    margin = " " * indent
    return wrap(
        text,
        WIDTH,
        initial_indent=margin,
        subsequent_indent=f"{margin}  ",
        max_lines=lines_max,
        placeholder=" …",
    )
