"""Turn any message into a form, and a filled-in form back into a message.

A form has one field for each string, number, boolean, enum or None inside the message. Filling it
in changes only those values. The classes and the structure always come from the original message,
so text from a browser is never evaluated, and never selects a class.
"""

import dataclasses
import math
import re
from collections.abc import Callable, Iterable, Iterator
from enum import Enum
from typing import Any, Literal, NamedTuple, get_args, get_origin

from clusterlab.core.errors import ScenarioError
from clusterlab.core.node_support.declarations import annotations_of
from clusterlab.protocols.byzantine.signatures import Signed

FIELDS_MAX = 40
"""Any further values in a message can't be edited."""
TEXT_MAX = 60
NUMBER_MAX = 9_999
"""Honest code may loop up to a number in a message, so numbers must stay small."""
SUGGESTIONS_MAX = 3
_MAY_BE_SCALAR = re.compile(r"\b(Any|object|str|int|float|NodeId)\b")


class FormField(NamedTuple):
    """One editable value in a message."""

    path: tuple[str, ...]
    value: Any
    choices: tuple[Any, ...] = ()
    """The only possible values, or () if the value can be typed freely."""

    @property
    def label(self) -> str:
        """The end of the path, such as `operation.value`."""
        return ".".join(self.path[-2:])

    def parse(self, text: str) -> Any:
        """Convert text to a value of this field's type, or raise ScenarioError."""
        if text == _text(self.value):
            return self.value
        if self.choices:
            by_text = {_text(choice): choice for choice in self.choices}
            if text not in by_text:
                raise ScenarioError(f"{self.label} must be one of: {', '.join(by_text)}.")
            return by_text[text]
        if len(text) > TEXT_MAX or not text.isprintable():
            raise ScenarioError(f"{self.label} must be one line of up to {TEXT_MAX} characters.")
        if isinstance(self.value, str):
            return text
        kind = float if isinstance(self.value, float) else int
        try:
            number: float = kind(text)
        except ValueError:
            if self.value is None:  # the field's type is unknown, so any text will do
                return text
            number = math.nan
        if not abs(number) <= NUMBER_MAX:
            qualifier = "whole " if kind is int else ""
            raise ScenarioError(
                f"{self.label} must be a {qualifier}number from -{NUMBER_MAX} to {NUMBER_MAX}."
            )
        return number


def fields_of(message: Any) -> list[FormField]:
    """Return the editable fields of a message.

    >>> from clusterlab.protocols.client import Request
    >>> from clusterlab.core.spec import Put
    >>> [field.label for field in fields_of(Request(1, Put("x", 2)))]
    ['serial', 'operation.key', 'operation.value']
    """
    form_fields: list[FormField] = []

    def collect(field: FormField) -> Any:
        form_fields.append(field)
        return field.value

    _rebuild(message, (), collect)
    return form_fields[:FIELDS_MAX]


def with_field_values(message: Any, texts: object) -> Any:
    """Return a message with new values, given as one string per field.

    Raises:
        ScenarioError: The strings don't fit the message's fields.
    """
    fields = fields_of(message)
    if not isinstance(texts, list) or [*map(type, texts)] != [str] * len(fields):
        raise ScenarioError("That form doesn't match the message. Open the message again.")
    values = iter([field.parse(text) for field, text in zip(fields, texts, strict=True)])
    return _rebuild(message, (), lambda field: next(values, field.value))


def suggestions_from(messages: Iterable[Any]) -> dict[str, list[str]]:
    """Return the strings that occur in these messages, by field name."""
    suggestions: dict[str, list[str]] = {}
    for message in messages:
        for field in fields_of(message):
            if isinstance(field.value, str) and field.value not in suggestions.get(
                field.path[-1], ()
            ):
                suggestions.setdefault(field.path[-1], []).append(field.value)
    return suggestions


def form(message: Any, suggestions: dict[str, list[str]]) -> Iterator[dict[str, Any]]:
    """Describe a message's fields as JSON for the view."""
    for field in fields_of(message):
        is_free_text = isinstance(field.value, str) and not field.choices
        known = suggestions.get(field.path[-1], []) if is_free_text else []
        yield {
            "label": field.label,
            "path": ".".join(field.path),
            "value": _text(field.value),
            "choices": [_text(choice) for choice in field.choices] or None,
            "suggestions": known[:SUGGESTIONS_MAX] if len(known) > 1 else [],
            "is_number": type(field.value) is int,
        }


def _text(value: Any) -> str:
    return value.name if isinstance(value, Enum) else "" if value is None else str(value)


def _rebuild(
    value: Any, path: tuple[str, ...], visit: Callable[[FormField], Any], declared: Any = None
) -> Any:
    """Return a copy of `value` in which `visit` has replaced each editable value."""
    if isinstance(value, bool):
        return visit(FormField(path, value, (True, False)))
    if isinstance(value, Enum):
        return visit(FormField(path, value, tuple(type(value))))
    if value is None and not _MAY_BE_SCALAR.search(str(declared or "Any")):
        return None  # text can't stand in for a missing object
    if value is None or isinstance(value, str | int | float):
        choices = get_args(declared) if get_origin(declared) is Literal else ()
        return visit(FormField(path, value, choices))
    if isinstance(value, Signed):  # whether a signature is forged is not for the traitor to say
        signer = visit(FormField((*path, "signer"), value.signer))
        return Signed(signer, _rebuild(value.message, path, visit))
    if dataclasses.is_dataclass(value) and not isinstance(value, type):
        changes = {
            f.name: _rebuild(getattr(value, f.name), (*path, f.name), visit, f.type)
            for f in dataclasses.fields(value)
            if f.init
        }
        return dataclasses.replace(value, **changes)
    if hasattr(value, "_fields"):  # a NamedTuple
        parts = zip(value._fields, value, strict=True)
        types = annotations_of(type(value))
        return value._make(_rebuild(part, (*path, k), visit, types.get(k)) for k, part in parts)

    def item(key: Any, part: Any) -> Any:
        return _rebuild(part, (*path[:-1], f"{path[-1]}[{key!r}]"), visit)

    if isinstance(value, dict):
        return {key: item(key, part) for key, part in value.items()}
    if isinstance(value, tuple | list):
        items = [item(index, part) for index, part in enumerate(value)]
        return tuple(items) if isinstance(value, tuple) else items
    return value
