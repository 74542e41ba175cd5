"""Rich notebook output: result tables, and values that display as diagrams.

A table has one row for each item being compared, and one column for each metric.
"""

from collections.abc import Callable, Mapping
from typing import Any, TypeAlias

from clusterlab.core.display.markup import Markup, html, join_html

type Metric = float | int | str | bool | None
"""A table cell: a number in the column's unit, a short string, a boolean, or None if unknown."""
Metrics: TypeAlias = Mapping[str, Metric]
"""A table row, which maps column names to values."""

CELL_CHARS_MAX = 24
"""In a terminal, columns with strings longer than this are printed below the table."""
CELL_STYLE = "padding:4px 6px"


def format_cell(value: Metric) -> str:
    """Format a cell, rounding floats below 100 to three significant digits.

    >>> [format_cell(value) for value in (0.98765, 12.34, 1234.5, 7, True, None)]
    ['0.988', '12.3', '1,234', '7', 'yes', 'unknown']
    """
    if value is None:
        return "unknown"
    if isinstance(value, bool):
        return "yes" if value else "no"
    if isinstance(value, float):
        return f"{value:,.0f}" if abs(value) >= 100 else f"{value:.3g}"
    return f"{value:,}" if isinstance(value, int) else value


class Table:
    """A table with named rows and columns. It displays as HTML in a notebook.

    >>> Table({"three": {"needs": 2, "survives": 1}, "four": {"needs": 3, "survives": 1}})
           needs  survives
    three      2         1
    four       3         1
    """

    def __init__(self, rows: Mapping[str, Metrics]) -> None:
        self.rows: dict[str, dict[str, Metric]] = {name: dict(row) for name, row in rows.items()}
        self.columns = tuple(dict.fromkeys(item for row in self.rows.values() for item in row))

    def column(self, name: str) -> list[Metric]:
        """Return the values in one column, from top to bottom."""
        return [row.get(name) for row in self.rows.values()]

    def __repr__(self) -> str:
        text_columns = [name for name in self.columns if self._has_long_text(name)]
        short_columns = [name for name in self.columns if name not in text_columns]
        lines = [
            ["", *short_columns],
            *([name, *self._cells(name, short_columns)] for name in self.rows),
        ]
        widths = [max(map(len, column)) for column in zip(*lines, strict=True)]
        text = [
            "  ".join([line[0].ljust(widths[0]), *map(str.rjust, line[1:], widths[1:])]).rstrip()
            for line in lines
        ]
        footnotes = (
            f"{name.ljust(widths[0])}  {'; '.join(self._cells(name, text_columns))}"
            for name in self.rows
        )
        return "\n".join([*text, *footnotes] if text_columns else text)

    def _has_long_text(self, column: str) -> bool:
        return any(
            isinstance(item, str) and len(item) > CELL_CHARS_MAX for item in self.column(column)
        )

    def _cells(self, row: str, columns: list[str]) -> list[str]:
        return [
            format_cell(self.rows[row][item]) if item in self.rows[row] else "" for item in columns
        ]

    def as_html(self) -> Markup:
        """Render the table as HTML. It sets no colors, so it works with any theme."""
        head = join_html(
            html(t"<th scope='col' style='{CELL_STYLE}'>{item}</th>")
            for item in ("", *self.columns)
        )
        body = join_html(html(t"<tr>{self._row(name)}</tr>") for name in self.rows)
        # Allow scrolling, or a narrow notebook would cut off the last columns.
        table = html(t"<table><thead><tr>{head}</tr></thead><tbody>{body}</tbody></table>")
        return html(t"<div style='overflow-x:auto'>{table}</div>")

    def _row(self, name: str) -> Markup:
        cells = [html(t"<th scope='row' style='{CELL_STYLE}'>{name}</th>")]
        for column, text in zip(self.columns, self._cells(name, list(self.columns)), strict=True):
            alignment = "left;min-width:18em" if self._has_long_text(column) else "right"
            cells.append(html(t"<td style='{CELL_STYLE};text-align:{alignment}'>{text}</td>"))
        return join_html(cells)

    def _repr_mimebundle_(self, **_: Any) -> dict[str, str]:
        return {"text/html": self.as_html(), "text/plain": repr(self)}


# --- diagrams -------------------------------------------------------------------------------------


type Renderer = Callable[[Any], str | None]
"""A function that renders a value as SVG, or returns None for unsupported values."""

_drawing_sources: list[Callable[[Any], dict[str, Any] | None]] = []
_renderers: list[Renderer] = []


def set_renderer(renderer: Renderer) -> None:
    """Set the function that draws values in notebooks."""
    _renderers[:] = [renderer]


def set_drawing_source(compute: Callable[[Any], dict[str, Any] | None]) -> None:
    """Set the function that computes the nodes' figures (`Node.drawing`) for a trace file."""
    _drawing_sources[:] = [compute]


def drawings_of(trace: object) -> dict[str, Any] | None:
    """Return the nodes' figures over the course of a trace, in the trace file format."""
    return next((compute(trace) for compute in _drawing_sources), None)


class HasDiagram:
    """The base class for values that display as a diagram in notebooks and as text elsewhere.

    Lower layers can't import the views, so the package registers a drawing function with
    `set_renderer`. The drawing code is loaded when the first diagram is shown.
    """

    def _repr_mimebundle_(self, **_: Any) -> dict[str, str]:
        bundle = {"text/plain": str(self)}
        svg = _renderers[0](self) if _renderers else None
        # As HTML, the SVG is inlined in the page and picks up the theme's colors.
        return bundle if svg is None else {**bundle, "text/html": svg, "image/svg+xml": svg}
