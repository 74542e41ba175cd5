"""Tells the learner what a rewind has discarded."""

from collections.abc import Sequence
from typing import Any

from clusterlab.core.display.reprs import format_call
from clusterlab.core.display.sentences import declared_sentence
from clusterlab.core.display.words import join_with_and, pluralize, truncate
from clusterlab.core.history import History
from clusterlab.core.marks import Place
from clusterlab.core.trace import Trace
from clusterlab.core.trace_events import AnyEvent

EXAMPLE_CHARS = 36


def describe_discarded(old: Trace, new: Trace, place: Place) -> dict[str, Any]:
    """Return how many of the old run's events are left, and a notice about the others."""
    kept, at_ms = place.events, place.at_ms
    gone = old.events[kept:]
    faults = [_describe_fault(event) for event in gone if event.fault is not None]
    history = History.of(old)
    returned = [one for one in history.ok() if (one.return_seq or 0) >= kept]
    others = [one for one in history if one.invoke_seq >= kept and one.outcome != "ok"]
    gone_ms = gone[-1].at_ms - at_ms if gone else 0
    losses = [
        f"{gone_ms:,.0f} ms" if gone_ms >= 1 else pluralize(len(gone), "event"),
        *_counted(faults, "fault"),
        *_counted([_describe_call(one.call) for one in returned], "completed operation"),
        *_counted([_describe_call(one.call) for one in others], "unconfirmed operation"),
    ]
    text = f"Went back to {at_ms:,.0f} ms."
    if gone:
        text += f" Discarded: {join_with_and(losses)}."
    if left := [node for node in _nodes(old) if node not in _nodes(new)]:
        text += f" {join_with_and(left)} hadn't joined yet."
    return {"kept": kept, "text": text}


def _describe_call(call: object) -> str:
    return declared_sentence(call) or format_call(call)


def _describe_fault(event: AnyEvent) -> str:
    return f"{event.kind.replace('_', ' ')} {event.node or ''}".strip()


def _counted(items: Sequence[str], noun: str) -> list[str]:
    """Return how many there are, and the first one, or nothing if there are none."""
    if not items:
        return []
    more = ", …" if len(items) > 1 else ""
    return [f"{pluralize(len(items), noun)} ({truncate(items[0], EXAMPLE_CHARS)}{more})"]


def _nodes(trace: Trace) -> list[str]:
    return [*trace.meta.get("servers", ()), *trace.meta.get("clients", ())]
