"""Describe the nodes at the end of a stalled run."""

from collections import defaultdict, deque
from collections.abc import Collection, Iterator, Mapping
from textwrap import wrap
from typing import Any

from clusterlab.core.node import NodeId
from clusterlab.core.values import sort_key
from clusterlab.replay.changes import abbreviate
from clusterlab.replay.diagnosing.stalls import Stall
from clusterlab.replay.source_lines import WIDTH, is_framework_field, is_users_field
from clusterlab.replay.steps import surviving_state

LINES_MAX = 6
VALUE_MAX = 50


def last_crashes(stall: Stall) -> list[str]:
    """Describe the last crash of each node."""
    crashes = {step.node: step for step in stall.steps if step.crashes}
    phrases = []
    for name, step in crashes.items():
        is_down = stall.last[name].crashes
        then = "still down" if is_down else f"restarts in {stall.restarts[name].number}"
        phrases.append(f"{name} in step {step.number} ({then})")
    return _wrap(f"Last crashes: {', '.join(phrases)}") if phrases else []


def unset_timers(stall: Stall, *, is_brief: bool = False) -> list[str]:
    """Describe the timers that fired and weren't set again, or only the unusual ones."""
    places = defaultdict(list)
    for kind, step in stall.expired_timers():
        is_near = not stall.is_local or step.node in (stall.stuck, *stall.partners)
        if is_near and not (is_brief and stall.may_be_done(kind, step)):
            places[kind.__name__].append(f"{step.node} in step {step.number}")
    text = "; ".join(f"{name} at {', '.join(where)}" for name, where in places.items())
    return _wrap(f"Timers that fired and haven't been set since: {text}") if text else []


def whole_states(stall: Stall) -> Iterator[str]:
    """Describe every field of each node."""
    for name, step in stall.last.items():
        yield _state(stall, name, list(step.after.state()))


def brief_states(stall: Stall, involved: Collection[NodeId]) -> list[str]:
    """Describe the stuck node and those that are `involved` in its story, or else all nodes."""
    if stall.stuck is None:
        names = [
            name for name, step in stall.last.items() if step.number and name not in stall.idle
        ]
    else:
        others = (name for name in stall.last if name in (*involved, *stall.partners))
        names = list(dict.fromkeys([stall.stuck, *others]))
    states = [
        _wrap(_state(stall, name, fields, about=stall.stuck))
        for name in names
        if (fields := _main_fields(stall, name)) or name not in stall.clients - {stall.stuck}
    ]
    if sum(map(len, states)) <= LINES_MAX:
        return [line for lines in states for line in lines]
    lines = [f"{first[: WIDTH - 2]} …" if rest else first for first, *rest in states[:LINES_MAX]]
    return lines + ([f"  ({len(states) - LINES_MAX} more)"] if len(states) > LINES_MAX else [])


def _main_fields(stall: Stall, name: NodeId) -> list[str]:
    """Return a node's fields. The user's own come first, and then those about the stuck node."""
    step = stall.last[name]
    node, state = step.after, surviving_state(step).state()
    fields = [f for f in state if not is_framework_field(node, f)]
    if step.replicas[1]:
        fields = [f for f in fields if state[f] is not None and not _is_empty(state[f])]
        fields.sort(key=lambda f: len(_short_value(state[f])) > 20)
    return sorted(
        fields, key=lambda f: (not is_users_field(node, f), not has_entry(state[f], stall.stuck))
    )


def _state(stall: Stall, name: NodeId, fields: list[str], about: NodeId | None = None) -> str:
    """Describe some fields. Of a server's dictionary by node, give only the entry `about`."""
    step, node = stall.last[name], surviving_state(stall.last[name]).state()
    timers = sorted(abbreviate(timer).removesuffix("()") for timer in stall.timers[name])
    status = "down" if step.crashes else f"timers: {', '.join(timers) or 'none'}"
    values = ", ".join(
        f"{field}[{about!r}]={_short_value(node[field][about])}"
        if stall.is_local and about is not None and has_entry(node[field], about)
        else f"{field}={_short_value(node[field])}"
        for field in fields
    )
    return f"  {name} ({status}): {values}".rstrip(": ")


def has_entry(value: Any, name: NodeId | None) -> bool:
    """Whether a value is a dictionary with an entry for this node."""
    return isinstance(value, Mapping) and name in value


def _wrap(text: str) -> list[str]:
    return wrap(text, WIDTH, subsequent_indent=" " * 6, max_lines=2, placeholder=" …")


def _is_empty(value: Any) -> bool:
    return isinstance(value, Collection) and not value


def _short_value(value: Any) -> str:
    """Format a field. For a long collection, give its size and its first or last item."""
    text = abbreviate(value, exact=True, most=2 * VALUE_MAX)
    if len(text) <= VALUE_MAX or not isinstance(value, dict | list | tuple | deque):
        return text
    if isinstance(value, dict):
        keys = [abbreviate(key, exact=True) for key in sorted(value, key=sort_key)]
        shown = keys if len(keys) <= 4 else [*keys[:2], "...", keys[-1]]
        return text if text.endswith("}") else f"<{len(value)} items, keys {', '.join(shown)}>"
    return f"<{len(value)} items, last {abbreviate(value[-1], exact=True, most=VALUE_MAX)}>"
