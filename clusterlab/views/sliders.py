"""The widget behind `explorable`: one or two sliders above a plot.

The browser sends the slider positions, and the kernel calls the function and sends back HTML. This
needs no threads or processes, so it also works in JupyterLite.
"""

from collections.abc import Callable, Iterable, Mapping
from typing import Any

import traitlets

from clusterlab.core.display.markup import Markup, html
from clusterlab.core.display.plot import Plot
from clusterlab.core.errors import ScenarioError
from clusterlab.views.cluster_view import ResponsiveWidget
from clusterlab.views.controls import defaults_of, format_value, label_of, start_position, values_of
from clusterlab.views.fallback import StaticFallback
from clusterlab.views.page import script, style
from clusterlab.views.plot_drawing import plot_html

EXAMPLE = "explorable(my_function, timeout_ms=range(100, 501, 50))"


class Explorable(ResponsiveWidget):
    """A figure that redraws when a slider moves. Create one with `explorable`."""

    _esm = script("explorable")
    _css = style("explorable", "editors")
    sliders = traitlets.List(traitlets.Dict()).tag(sync=True)
    """Each slider's label, and its values as strings."""
    positions = traitlets.List(traitlets.Int()).tag(sync=True)
    """The index of each slider's current value."""
    frame = traitlets.Dict().tag(sync=True)
    """The latest result: `html`, `caption`, `failed`, and the `positions` that produced it."""

    def __init__(self, function: Callable[..., Plot], sliders: Mapping[str, Iterable[Any]]) -> None:
        self._function = function
        self.choices = {name: values_of(name, values) for name, values in sliders.items()}
        if len(sliders) not in (1, 2):
            raise ScenarioError(f"An explorable figure needs one or two sliders, as in {EXAMPLE}.")
        defaults = defaults_of(function, self.choices, EXAMPLE)
        super().__init__(
            sliders=[
                {"label": label_of(name), "values": [format_value(value) for value in values]}
                for name, values in self.choices.items()
            ],
            positions=[
                start_position(values, defaults[name]) for name, values in self.choices.items()
            ],
        )
        self._output = StaticFallback(self._repr_mimebundle_, self.html)
        self._redraw()
        self.observe(lambda _: self._redraw(), names="positions")

    @property
    def values(self) -> dict[str, Any]:
        """The current value of each slider, by argument name."""
        chosen = zip(self.choices.items(), self.positions, strict=True)
        return {name: values[position] for (name, values), position in chosen}

    def html(self) -> Markup:
        """Return the current figure as static HTML, with the slider values as text."""
        figure, caption = Markup(self.frame["html"]), self.frame["caption"]
        return html(t"<p><b>{self._settings()}</b></p>{figure}<p>{caption}</p>")

    def __repr__(self) -> str:
        return f"{self._settings()}. {self.frame.get('caption', '')}".strip()

    def _ipython_display_(self) -> None:
        self._output.show()

    def _settings(self) -> str:
        return ", ".join(
            f"{label_of(name)}: {format_value(value)}" for name, value in self.values.items()
        )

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
