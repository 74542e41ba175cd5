"""Check at run time that the events of a trace have the types that `trace_events.py` declares."""

from collections.abc import Iterable, Iterator, Mapping
from functools import cache
from types import UnionType
from typing import Any, Literal, Union, get_args, get_origin, get_type_hints

from clusterlab.core.faults import FAULT_CLASSES, FaultData
from clusterlab.core.trace_events import AnyEvent, StateData

DATA_TYPES: dict[str, Any] = {
    kind: get_args(event_type)[1]
    for event_type in get_args(AnyEvent)
    for kind in get_args(get_args(event_type)[0])
}
"""The declared type of the data, for each kind of event."""

_hints = cache(get_type_hints)


def type_errors(events: Iterable[AnyEvent]) -> list[str]:
    """Return each distinct way in which the events differ from their declared types."""
    return sorted({f"{event.kind}: {error}" for event in events for error in _errors(event)})


def _errors(event: AnyEvent) -> Iterator[str]:
    declared = DATA_TYPES.get(event.kind)
    if declared is None:
        yield "undeclared kind"
        return
    data, required = event.data, declared.__required_keys__
    if declared is FaultData:
        declared = FAULT_CLASSES[event.kind]
        fields = vars(event.fault)
        yield from (f"undeclared key {key}" for key in data.keys() - fields.keys())
        data = fields
    hints = _hints(declared)
    yield from (f"missing key {key}" for key in required - data.keys())
    for key, value in data.items():
        if key not in hints:
            if declared is not StateData:  # a protocol may add keys to its status
                yield f"undeclared key {key}"
        elif not _has_type(value, hints[key]):
            yield f"{key} has the type {type(value).__name__}"


def _has_type(value: Any, hint: Any) -> bool:
    origin, arguments = get_origin(hint), get_args(hint)
    if hint is Any:
        return True
    if origin is Literal:
        return value in arguments
    if origin in (Union, UnionType):
        return any(_has_type(value, argument) for argument in arguments)
    if origin is tuple:
        return type(value) is tuple and all(_has_type(item, arguments[0]) for item in value)
    if origin is Mapping:
        return isinstance(value, Mapping) and all(_has_type(key, arguments[0]) for key in value)
    return type(value) in ((int, float) if hint is float else (hint,))
