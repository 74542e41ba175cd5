"""The widget behind `explorable`: one or two sliders above a plot.

The browser sends the slider positions, and the kernel calls the function and sends back HTML. This
needs no threads or processes, so it also works in JupyterLite.
"""

import inspect
import re
from collections.abc import Callable, Iterable, Mapping
from html import escape
from itertools import islice
from typing import Any

import traitlets

from clusterlab.core.display.plot import Plot
from clusterlab.core.errors import ScenarioError
from clusterlab.core.naming.aliases import aliases_of
from clusterlab.views.cluster_view import ResponsiveWidget
from clusterlab.views.fallback import StaticFallback
from clusterlab.views.page import script, style
from clusterlab.views.plot_drawing import plot_html

VALUES_MAX = 1_000
EXAMPLE = "explorable(my_function, timeout_ms=range(100, 501, 50))"


class Explorable(ResponsiveWidget):
    """A figure that redraws when a slider moves. Create one with `explorable`."""

    _esm = script("explorable")
    _css = style("explorable")
    sliders = traitlets.List(traitlets.Dict()).tag(sync=True)
    """Each slider's label, and its values as strings."""
    positions = traitlets.List(traitlets.Int()).tag(sync=True)
    """The index of each slider's current value."""
    frame = traitlets.Dict().tag(sync=True)
    """The latest result: `html`, `caption`, `failed`, and the `positions` that produced it."""

    def __init__(self, function: Callable[..., Plot], sliders: Mapping[str, Iterable[Any]]) -> None:
        self._function = function
        self._choices = {name: _values_of(name, values) for name, values in sliders.items()}
        defaults = _defaults(function, self._choices)
        super().__init__(
            sliders=[
                {"label": _label(name), "values": [_format(value) for value in values]}
                for name, values in self._choices.items()
            ],
            positions=[_start(values, defaults[name]) for name, values in self._choices.items()],
        )
        self._output = StaticFallback(self._repr_mimebundle_, self.html)
        self._redraw()
        self.observe(lambda _: self._redraw(), names="positions")

    @property
    def values(self) -> dict[str, Any]:
        """The current value of each slider, by argument name."""
        chosen = zip(self._choices.items(), self.positions, strict=True)
        return {name: values[position] for (name, values), position in chosen}

    def html(self) -> str:
        """Return the current figure as static HTML, with the slider values as text."""
        caption = escape(self.frame["caption"])
        return f"<p><b>{escape(self._settings())}</b></p>{self.frame['html']}<p>{caption}</p>"

    def __repr__(self) -> str:
        return f"{self._settings()}. {self.frame.get('caption', '')}".strip()

    def _ipython_display_(self) -> None:
        self._output.show()

    def _settings(self) -> str:
        return ", ".join(f"{_label(name)}: {_format(value)}" for name, value in self.values.items())

    def _redraw(self) -> None:
        try:
            plot = self._function(**self.values)
            _check_result(plot)
            frame = {"html": plot_html(plot), "caption": str(plot.caption), "failed": False}
        # An exception in a widget callback would go to JupyterLab's log, where it is easy to miss.
        except (Exception, KeyboardInterrupt) as error:
            frame = {"html": "", "caption": self._describe(error), "failed": True}
            if isinstance(error, KeyboardInterrupt) and not self.frame:
                raise  # the cell is still running, so stop it
        self.frame = {**frame, "positions": list(self.positions)}
        self._output.refresh()

    def _describe(self, error: BaseException) -> str:
        arguments = ", ".join(f"{name}={value!r}" for name, value in self.values.items())
        name = getattr(self._function, "__name__", "function")
        reason = f"{type(error).__name__}: {error}".rstrip(":. ")
        return (
            f"{name}({arguments}) failed with {reason}. "
            "Move a slider to try other values, or run that call in a new cell to debug it."
        )


def _check_result(result: object) -> None:
    if not isinstance(result, Plot):
        raise ScenarioError(
            f"The function must return a clusterlab.Plot, but it returned {type(result).__name__}"
        )


def _values_of(name: str, values: Any) -> list[Any]:
    """Return a slider's values as a list, or raise ScenarioError if they aren't usable."""
    is_collection = isinstance(values, Iterable) and not isinstance(values, str)
    listed = list(islice(values, VALUES_MAX + 1)) if is_collection else []
    if not 2 <= len(listed) <= VALUES_MAX:
        raise ScenarioError(
            f"The slider {name} needs a list or range of 2 to {VALUES_MAX:,} values, "
            f"such as {name}=range(100, 501, 50)."
        )
    return listed


def _defaults(function: Callable[..., Plot], sliders: Mapping[str, object]) -> dict[str, Any]:
    """Check that the sliders match the function's arguments, and return their default values."""
    if not callable(function):
        raise ScenarioError(f"Pass the function itself without calling it, as in {EXAMPLE}.")
    if len(sliders) not in (1, 2):
        raise ScenarioError(f"An explorable figure needs one or two sliders, as in {EXAMPLE}.")
    signature = inspect.signature(function)
    arguments = {name: aliases_of(function).get(name, name) for name in sliders}
    try:
        signature.bind(**dict.fromkeys(arguments.values()))
    except TypeError as error:
        raise ScenarioError(
            f"The sliders don't match the function: {error}. Name each slider after one of its "
            f"arguments ({', '.join(signature.parameters) or 'it has none'}), and give the other "
            "arguments default values."
        ) from None
    parameters = {name: signature.parameters.get(new) for name, new in arguments.items()}
    return {name: getattr(parameter, "default", None) for name, parameter in parameters.items()}


def _start(values: list[Any], default: object) -> int:
    """Return the index at which a slider starts.

    Prefer the default value, then the number nearest to the default, then the middle value.
    """
    if default in values:
        return values.index(default)
    if isinstance(default, int | float) and all(isinstance(v, int | float) for v in values):
        return min(range(len(values)), key=lambda index: abs(values[index] - default))
    return len(values) // 2


def _label(name: str) -> str:
    """Turn an argument name into a label.

    >>> _label("timeout_ms"), _label("requests_per_s"), _label("latency_us")
    ('Timeout (ms)', 'Requests per second', 'Latency (µs)')
    """
    words = re.sub(r"\bper s$", "per second", name.replace("_", " "))
    words = re.sub(r"(?<!\bper) (ms|s)$", r" (\1)", words)
    words = re.sub(r" us$", " (µs)", words)
    return words[:1].upper() + words[1:]


def _format(value: object) -> str:
    return f"{value:g}" if isinstance(value, float) else str(value)
