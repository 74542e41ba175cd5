"""A Plotly figure that works offline, follows the notebook's theme and has a static fallback.

Plotly's HTML output loads its script from a CDN, which fails in an offline classroom. We send only
the figure's data, which JupyterLab and VS Code render with their own copy of Plotly. Other viewers,
such as nbclassic and GitHub, show an SVG image of the chart (see `image.py`).

Plotly doesn't accept CSS variables as colors, but it does pass inline text styles through to the
browser. To follow the theme, we wrap all text in a styled span and make the backgrounds
transparent.
"""

import json
from typing import Any

from plotly.graph_objects import Figure

from clusterlab.core.display.markup import Markup, html
from clusterlab.views.charts.image import chart_svg
from clusterlab.views.feeds.subject import SubjectWatcher
from clusterlab.views.svg import FONT

MIME = "application/vnd.plotly.v1+json"
GRAY = "#7A7A7A"
"""The fallback text color, which is readable on both white and black."""
TRANSPARENT = "rgba(0, 0, 0, 0)"
GRID = "rgba(128, 128, 128, 0.25)"
INK = f"var(--vscode-editor-foreground, var(--jp-content-font-color1, {GRAY}))"
"""VS Code's color comes first, because VS Code gives JupyterLab's a light theme's value."""
INKED, END = f'<span style="fill: {INK}">', "</span>"


class Chart(Figure):  # type: ignore[misc]  # plotly ships no types
    """A Plotly figure with a summary in plain text."""

    _ipython_display_ = None
    _repr_html_ = None

    @property
    def summary(self) -> str:
        """A one-sentence summary of the chart."""
        return str((self.layout.meta or {}).get("says", ""))

    def _repr_mimebundle_(self, *_: Any, **__: Any) -> dict[str, Any]:
        SubjectWatcher.note_shown(run := (self.layout.meta or {}).get("run"))
        download = {"format": "svg", "filename": str(self.layout.title.text or "chart")}
        config = {"displaylogo": False, "toImageButtonOptions": download}
        figure = json.loads(self.to_json())
        svg = chart_svg(figure, self.summary)
        if svg and run:  # a reloaded notebook may show this image, which a rewind has to find
            svg = Markup(svg.replace("<svg ", html(t'<svg data-run="{run}" '), 1))
        themed = {**apply_page_theme(figure), "config": config}
        return {MIME: themed, **({"image/svg+xml": svg} if svg else {}), "text/plain": self.summary}

    def __repr__(self) -> str:
        return self.summary


def apply_page_theme(figure: dict[str, Any]) -> dict[str, Any]:
    """Restyle a figure's JSON in place to use the page's theme colors, and return the JSON."""
    layout = figure["layout"]
    layout |= {"paper_bgcolor": TRANSPARENT, "plot_bgcolor": TRANSPARENT}
    layout["font"] = {"family": FONT, **layout.get("font", {}), "color": GRAY}
    layout["modebar"] = {"bgcolor": TRANSPARENT, "color": GRAY, "activecolor": GRAY}
    title = layout.get("title", {})
    texts = [title, title.get("subtitle", {})]
    for name in {"xaxis", "yaxis", *(key for key in layout if key[1:5] == "axis")}:
        axis = layout.setdefault(name, {})
        texts.append(axis.get("title", {}))
        axis |= {"gridcolor": GRID, "zerolinecolor": GRID, "linecolor": GRID}
        _ink_ticks(axis)
    texts += [note for note in layout.get("annotations", ()) if "color" not in note.get("font", {})]
    for entry in (*figure["data"], *layout.get("shapes", ())):
        if entry.get("name"):
            entry["name"] = f"{INKED}{entry['name']}{END}"
    for series in figure["data"]:
        if series.get("textposition") == "outside":
            series["text"] = [f"{INKED}{text}{END}" for text in series["text"]]
        if scale := series.get("colorbar"):
            _ink_ticks(scale)
            texts.append(scale.get("title", {}))
    for label in texts:
        if label.get("text"):
            label["text"] = f"{INKED}{label['text']}{END}"
    return figure


def _ink_ticks(axis: dict[str, Any]) -> None:
    """Use the page's text color for tick labels. Plotly ignores the prefix for `tickvals`."""
    axis["tickprefix"] = INKED + axis.get("tickprefix", "")
    axis["ticksuffix"] = axis.get("ticksuffix", "") + END
    if "tickvals" in axis:
        labels = axis.get("ticktext") or [f"{value:,g}" for value in axis["tickvals"]]
        axis["ticktext"] = [f"{INKED}{label}{END}" for label in labels]
