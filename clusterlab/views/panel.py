"""A panel of standard widgets that is saved with the notebook, as the text that it shows."""

from collections.abc import Iterator, Sequence
from typing import Any

import ipywidgets as widgets

from clusterlab.core.display.markup import Markup, html, join_html
from clusterlab.views.fallback import StaticFallback
from clusterlab.views.saved_input import SavedInput


class SavedPanel(widgets.VBox):  # type: ignore[misc]
    """A column of widgets whose static fallback follows its visible text and inputs.

    A widget of our own takes part through a method `static_html`, whose result must depend only on
    the widget's traits.
    """

    def __init__(
        self,
        children: Sequence[widgets.Widget],
        summary: str,
        saved_input: SavedInput | None = None,
    ) -> None:
        self._summary = summary
        super().__init__(children)
        self.add_class("cl-saved")
        self._fallback = StaticFallback(
            lambda: (self._repr_mimebundle_(), {}), self._static_html, saved_input=saved_input
        )

    def __repr__(self) -> str:
        return self._summary

    def _ipython_display_(self) -> None:
        self._fallback.show()

    def _static_html(self) -> Markup:
        parts = join_html(html(t"<div>{markup}</div>") for markup in self._follow(self) if markup)
        return html(t"{parts}<p>Run this cell to use its controls.</p>")

    def _follow(self, widget: Any) -> Iterator[Markup]:
        """Yield the HTML of a widget's visible parts, and watch them for changes."""
        widget.layout.observe(self._changed, "display")
        if widget.layout.display == "none":
            return
        if hasattr(widget, "static_html"):
            widget.observe(self._changed)
            yield widget.static_html()
        elif isinstance(widget, widgets.Box):
            widget.observe(self._changed, "children")
            for child in widget.children:
                yield from self._follow(child)
        elif isinstance(widget, widgets.ValueWidget):
            widget.observe(self._changed, ["value", "description"])
            yield _value_html(widget)

    def _changed(self, _: Any) -> None:
        self._fallback.refresh()


def preformatted(text: str) -> Markup:
    """Return HTML that shows a text with its line breaks."""
    return html(t'<pre style="white-space: pre-wrap">{text}</pre>')


def _value_html(widget: Any) -> Markup:
    if isinstance(widget, widgets.HTML):
        return Markup() if widget.value.startswith("<style>") else Markup(widget.value)
    if isinstance(widget, widgets.Checkbox):
        return html(t"{'☑' if widget.value else '☐'} {widget.description}")
    if isinstance(widget, widgets.RadioButtons):
        marked = (f"{'●' if one == widget.value else '○'} {one}" for one in widget.options)
        return join_html(marked, html(t"<br>"))
    value = str(getattr(widget, "label", widget.value))
    return preformatted(": ".join(filter(None, (widget.description, value)))) if value else Markup()
