"""Convert trace events to JSON for the browser.

Values become short strings, so the browser doesn't need to know any classes, and a message with a
thousand entries is as cheap to send as an empty message.
"""

import json
from collections.abc import Callable, Iterable, Mapping
from dataclasses import fields, is_dataclass
from reprlib import Repr
from typing import Any

from clusterlab.core.node import WORLD
from clusterlab.core.trace import FAULT_KINDS, epoch_of
from clusterlab.core.trace_events import AnyEvent
from clusterlab.core.values import Patch, Splice

TEXT_LIMIT = 160


class _ShortRepr(Repr):
    """A Repr that formats a NamedTuple with its own `__str__` if it has one.

    Other NamedTuples are formatted with their field names.
    """

    def repr_instance(self, x: Any, level: int) -> str:
        """Format a value whose type is not built in."""
        kind = type(x)
        if not hasattr(kind, "_fields"):
            return super().repr_instance(x, level)
        if "__str__" in vars(kind):
            text = str(x)
        else:
            named = zip(kind._fields, x, strict=True) if level > 0 else ()
            inside = ", ".join(f"{name}={self.repr1(value, level - 1)}" for name, value in named)
            text = f"{kind.__name__}({inside if level > 0 else '...'})"
        return truncate(text, self.maxother)


_short = _ShortRepr()
_short.maxtuple = _short.maxlist = _short.maxdict = _short.maxset = 3
_short.maxlevel = 3
_short.maxstring = _short.maxother = 48


def brief(value: Any) -> str:
    """The repr of a value, shortened to fit a label: `Reply(serial=3, result=None)`."""
    if isinstance(value, str):
        return truncate(value)
    if is_dataclass(value) and not isinstance(value, type):
        inside = ", ".join(f"{f.name}={_short.repr(getattr(value, f.name))}" for f in fields(value))
        return truncate(f"{type(value).__name__}({inside})" if inside else type(value).__name__)
    return truncate(_short.repr(value))


def format_call(operation: Any) -> str:
    """Format an operation as a call, omitting trailing default arguments: `Put('x', 1)`."""
    if is_dataclass(operation) and not isinstance(operation, type):
        given = [(getattr(operation, f.name), f.default) for f in fields(operation)]
        while given and given[-1][0] == given[-1][1]:
            given.pop()
        inside = ", ".join(_short.repr(value) for value, _ in given)
        return truncate(f"{type(operation).__name__}({inside})")
    return brief(operation)


def truncate(text: str, length: int = TEXT_LIMIT) -> str:
    """Truncate a string to at most `length` characters."""
    return text if len(text) <= length else text[: length - 1] + "…"


def type_of(msg: Any) -> str:
    """The name of a message's type. If the message is a string, that string is the name."""
    return truncate(msg)[:24] if isinstance(msg, str) else type(msg).__name__


def describe_link_faults(data: Mapping[str, Any]) -> list[str]:
    """List the faults of a link, such as `loses 50%`. The list is empty for a healthy link."""
    words = ["blocked"] if data.get("block") else []
    for name, verb in (("loss", "loses"), ("duplicate", "duplicates"), ("reorder", "reorders")):
        if data.get(name) is not None:
            words.append(f"{verb} {data[name]:.0%}")
    if data.get("delay_ms"):
        words.append("takes {:g} to {:g} ms".format(*data["delay_ms"]))
    return words


def _sent(d: Mapping[str, Any]) -> dict[str, Any]:
    msg = d["msg"]
    delay_ms = d.get("delay_ms")
    slim = {
        "dst": d["dst"],
        "type": type_of(msg),
        "text": brief(msg),
        "delay_ms": None if delay_ms is None else round(delay_ms, 3),
    }
    return {**slim, "reordered": True} if d.get("reordered") else slim


def label_of(shown: Mapping[str, Any]) -> str:
    """A node's label, followed by its load: `3 busy, 7 waiting`."""
    words = [str(shown["label"])] if shown.get("label") else []
    for key, word in (("working", "busy"), ("waiting", "waiting")):
        if shown.get(key):
            words.append(f"{shown[key]:,} {word}")
    return ", ".join(words)


def role_of(shown: Mapping[str, Any]) -> Any:
    """Return the name that views show for a node's role.

    This is the node's `title` if it has one, and its `role` otherwise.
    """
    return shown.get("title") or shown.get("role")


def _shown(d: Mapping[str, Any]) -> dict[str, Any]:
    role, epoch = role_of(d), epoch_of(d)
    return {
        "role": None if role is None else truncate(str(role)),
        "epoch": epoch if isinstance(epoch, int) else None if epoch is None else brief(epoch),
        "label": truncate(label_of(d)),
        **({"waiting": d["waiting"]} if d.get("waiting") else {}),
    }


def _timer(d: Mapping[str, Any]) -> dict[str, Any]:
    return {"timer": brief(d["timer"]), "after_ms": d.get("after_ms")}


def _saved(d: Mapping[str, Any]) -> dict[str, Any]:
    return {
        "values": {truncate(str(name)): format_saved(value) for name, value in d["values"].items()}
    }


def format_saved(value: Any) -> Any:
    """Format a saved value. A tuple is formatted as a splice, with one string per item."""
    if type(value) is tuple:
        value = Splice(0, value)
    if type(value) is Splice:
        return {"keep": value.keep, "items": [brief(item) for item in value.items]}
    if type(value) is Patch:
        return ", ".join(
            f"{e.action} {brief(list(e.path))} {brief(e.value)}" for e in value.edits[:5]
        )
    return brief(value)


def _fault(d: Mapping[str, Any]) -> dict[str, Any]:
    """Convert the fields of a fault. Numbers are kept, and everything else becomes a string."""
    return {
        truncate(str(name)): value if isinstance(value, int | float) else brief(value)
        for name, value in d.items()
        if value is not None
    }


_DATA: dict[str, Callable[[Mapping[str, Any]], dict[str, Any]]] = {
    "send": _sent,
    "duplicate": _sent,
    "deliver": lambda d: {"src": d["src"]},
    "drop": lambda d: {"src": d["src"], "why": d["why"]},
    "state": _shown,
    "save": _saved,
    "set_timer": _timer,
    "cancel_timer": _timer,
    "fire": _timer,
    "note": lambda d: {
        "name": truncate(str(d["name"])),
        "text": "" if d.get("data") is None else brief(d["data"]),
    },
    "invoke": lambda d: {"text": format_call(d["operation"])},
    "return": lambda d: {
        "outcome": d["outcome"],
        "text": brief(d.get("value")),
        **({"of": format_call(d["operation"])} if d.get("operation") is not None else {}),
    },
    "error": lambda d: {"error": truncate(str(d["error"]))},
    "partition": dict,
    "link": dict,
}


def record(event: AnyEvent) -> dict[str, Any] | None:
    """Convert an event to a dict for the browser, or return None if views don't show it."""
    kind, data = event.kind, event.data
    if data.get("dst") == WORLD or data.get("src") == WORLD:
        return None
    slim = _DATA.get(kind, _fault if kind in FAULT_KINDS else None)
    return {
        "seq": event.seq,
        "at_ms": round(event.at_ms, 3),
        "node": event.node,
        "kind": kind,
        "data": slim(data) if slim else {},
        "cause": event.cause,
    }


def records_json(events: Iterable[AnyEvent]) -> str:
    """The records of these events, as one JSON array."""
    slim = [r for r in map(record, events) if r is not None]
    return json.dumps(slim, ensure_ascii=False, separators=(",", ":"))
