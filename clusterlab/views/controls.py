"""Turns a function's arguments into controls, for `explorable` and `watch_traffic`."""

import re
from collections.abc import Callable, Iterable, Mapping
from itertools import islice
from typing import Any, NamedTuple

from clusterlab.core.errors import ScenarioError
from clusterlab.core.signatures import signature_of

VALUES_MAX = 1_000


class Control(NamedTuple):
    """A slider or a row of buttons that sets one argument of a function."""

    name: str
    values: list[Any]
    texts: list[str]
    is_slider: bool
    start: int
    """The index of the initial value."""

    @classmethod
    def of(cls, name: str, given: Any, default: object) -> Control:
        """Make a slider for numbers, and buttons for anything else. A dict's keys are labels."""
        is_labeled = isinstance(given, Mapping)
        values = values_of(name, given.values() if is_labeled else given)
        texts = [format_value(value) for value in (given if is_labeled else values)]
        is_slider = not is_labeled and all(type(value) in (int, float) for value in values)
        start = start_position(values, default) if is_slider or default in values else 0
        return cls(name, values, texts, is_slider, start)

    def position_of(self, value: object) -> int:
        """Return the index of a value, or of the value that has this label."""
        if value in self.texts:
            return self.texts.index(str(value))
        if value not in self.values:
            raise ScenarioError(f"{self.name} can't be {value!r}. Choose from {self.texts}.")
        return self.values.index(value)


def values_of(name: str, values: Any) -> list[Any]:
    """Return a slider's values as a list, or raise ScenarioError if they aren't usable."""
    is_collection = isinstance(values, Iterable) and not isinstance(values, str)
    listed = list(islice(values, VALUES_MAX + 1)) if is_collection else []
    if not 2 <= len(listed) <= VALUES_MAX:
        raise ScenarioError(
            f"The slider {name} needs a list or range of 2 to {VALUES_MAX:,} values, "
            f"such as {name}=range(100, 501, 50)."
        )
    return listed


def defaults_of(
    function: Callable[..., object], sliders: Mapping[str, object], example: str
) -> dict[str, Any]:
    """Check that the sliders match the function's arguments, and return their default values."""
    if not callable(function):
        raise ScenarioError(f"Pass the function itself without calling it, as in {example}.")
    signature = signature_of(function)
    try:
        signature.bind(**dict.fromkeys(sliders))
    except TypeError as error:
        raise ScenarioError(
            f"The sliders don't match the function: {error}. Name each slider after one of its "
            f"arguments ({', '.join(signature.parameters) or 'it has none'}), and give the other "
            "arguments default values."
        ) from None
    return {name: getattr(signature.parameters.get(name), "default", None) for name in sliders}


def start_position(values: list[Any], default: object) -> int:
    """Return the index at which a slider starts.

    Prefer the default value, then the number nearest to the default, then the middle value.
    """
    if default in values:
        return values.index(default)
    if isinstance(default, int | float) and all(isinstance(v, int | float) for v in values):
        return min(range(len(values)), key=lambda index: abs(values[index] - default))
    return len(values) // 2


def label_of(name: str) -> str:
    """Turn an argument name into a label.

    >>> label_of("timeout_ms"), label_of("requests_per_s"), label_of("latency_us")
    ('Timeout (ms)', 'Requests per second', 'Latency (µs)')
    """
    words = re.sub(r"\bper s$", "per second", name.replace("_", " "))
    words = re.sub(r"(?<!\bper) (ms|s)$", r" (\1)", words)
    words = re.sub(r" us$", " (µs)", words)
    return words[:1].upper() + words[1:]


def format_value(value: object) -> str:
    """Return the text that a control shows for one of its values."""
    if isinstance(value, type):
        return value.__name__
    return f"{value:g}" if isinstance(value, float) else str(value)
