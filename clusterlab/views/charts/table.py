"""Bar charts and scatter plots of an experiment's table of results."""

from collections.abc import Iterable, Mapping, Sequence
from itertools import takewhile
from math import log10
from typing import Any, NamedTuple, TypeAlias

from clusterlab.core.display.tables import Table, format_cell
from clusterlab.core.errors import ScenarioError
from clusterlab.core.naming.lookup import check_name
from clusterlab.views.charts.parts import COLORS, DECADES, Chart, escape_text, figure_of

# Bars in one panel differ in fill pattern as well as in color.
PATTERNS = ("", "/", "x", ".", "-", "+")
SPACE = 0.06
SYMBOLS = {"square": "■", "circle-open": "○", "diamond": "◆", "x": "✕", "triangle-up": "▲"}
"""Plotly's marker names, and the matching characters that prefix the labels."""
NEAR = (0.2, 0.1)
"""Points closer than these fractions of the width and height share one label."""
LOG_SCALE_RATIO = 3
"""The x axis is logarithmic if the ratio of the largest x to the smallest x exceeds this value."""


Rows: TypeAlias = Table | Iterable[Mapping[str, Any]]


def _as_table(rows: Rows) -> Table:
    """Number plain rows. A dict of rows keeps its keys as their names."""
    if isinstance(rows, Table):
        return rows
    if isinstance(rows, Mapping):
        named: dict[str, Any] = {str(name): row for name, row in rows.items()}
    else:
        named = {f"row {number}": row for number, row in enumerate(rows, 1)}
    if not named or not all(isinstance(row, Mapping) for row in named.values()):
        raise ScenarioError(
            "A chart needs rows with named columns, as in [{'servers': 3, 'latency_ms': 40}]."
        )
    return Table(named)


def bars(table: Rows, *panels: Sequence[str], title: str = "Comparison") -> Chart:
    """Plot a table as horizontal bars, in one or more panels.

    Args:
        table: An experiment's results, such as `run_experiment("cap-comparison").table`, or a
            list of rows, each a dict from column names to values.
        *panels: The column names for each panel. Columns in one panel should have the same unit. By
            default, each numeric column gets its own panel.
        title: The chart's title.

    Raises:
        ScenarioError: The table has no numbers, or a column doesn't exist.
    """
    from clusterlab.views.charts.chart import Chart  # noqa: PLC0415 - Plotly is slow to import

    table = _as_table(table)
    shown = list(panels) or [(name,) for name in table.columns if _is_number(table, name)]
    if not shown or not table.rows:
        raise ScenarioError("This table has no numbers to plot. Run the experiment first.")
    figure, rows = Chart(), [escape_text(name) for name in table.rows]
    bars_max = max(map(len, shown))
    axes: dict[str, dict[str, object]] = {}
    width = (1 - SPACE * (len(shown) - 1)) / len(shown)
    for panel, columns in enumerate(shown):
        suffix = str(panel + 1) if panel else ""
        for column in columns:
            check_name(column, table.columns, "column")
        head, names = _titles(columns)
        for number, (column, name) in enumerate(zip(columns, names, strict=True)):
            style = number % len(COLORS)
            figure.add_bar(
                orientation="h",
                x=table.column(column),
                y=rows,
                name=escape_text(name),
                showlegend=len(columns) > 1,
                legend=f"legend{suffix}",
                offsetgroup=str(number),
                # Without labels, a value of 0 would look like missing data.
                text=[
                    "" if value is None else format_cell(value) for value in table.column(column)
                ],
                textposition="outside",
                textfont={"size": 11},
                constraintext="none",
                cliponaxis=False,
                marker={
                    "color": COLORS[style],
                    "pattern": {"shape": PATTERNS[style], "fgcolor": "#ffffff"},
                },
                xaxis=f"x{suffix}",
                yaxis=f"y{suffix}",
                hovertemplate=f"%{{y}}, {escape_text(column)}: %{{x:.3g}}<extra></extra>",
            )
        begin = panel * (width + SPACE)
        axes[f"legend{suffix}"] = {
            "x": begin, "xanchor": "left", "y": 1, "yanchor": "bottom", "font": {"size": 11},
        }  # fmt: skip
        axes[f"xaxis{suffix}"] = {
            "domain": (begin, begin + width), "title": escape_text(head or "Count"),
            "rangemode": "tozero", "anchor": f"y{suffix}",
        }  # fmt: skip
        axes[f"yaxis{suffix}"] = {
            "autorange": "reversed", "showticklabels": panel == 0, "anchor": f"x{suffix}",
        }  # fmt: skip
    figure.update_layout(
        template="plotly_white",
        title={
            "text": escape_text(title),
            "x": 0.01,
            "xanchor": "left",
            "y": 1,
            "yanchor": "top",
            "pad": {"t": 16},
        },
        barmode="group",
        margin={"l": 70, "r": 20, "t": 56 + 20 * bars_max, "b": 60},
        height=140 + 20 * bars_max + max(60, 20 * bars_max) * len(rows),
        meta={"says": _summary(title, table, [column for panel in shown for column in panel])},
        **axes,
    )
    return figure


def _titles(columns: Sequence[str]) -> tuple[str, list[str]]:
    """Return a panel's title and its bar labels. Words that all columns share go in the title.

    >>> _titles(["latency at night, ms", "latency by day, ms"])
    ('latency, ms', ['at night', 'by day'])
    >>> _titles(["minority available, %", "majority available, %"])
    ('%', ['minority available', 'majority available'])
    >>> _titles(["night: detection (ms)", "day: detection (ms)"])
    ('detection (ms)', ['night', 'day'])
    >>> _titles(["stale at 0 ms (%)", "stale at 10 ms (%)"])
    ('%', ['stale at 0 ms', 'stale at 10 ms'])
    """
    if len(columns) == 1:
        return columns[0], [*columns]
    split = [name.split() for name in columns]
    begin = _common_prefix(split)
    end = _common_prefix([words[:begin:-1] for words in split])
    first = split[0]
    tail = " ".join(first[len(first) - end :])
    end = len(tail.rpartition(",")[2].split())  # move only the unit into the title
    head = ", ".join(filter(None, (" ".join(first[:begin]), " ".join(first[len(first) - end :]))))
    labels = [" ".join(words[begin : len(words) - end]).rstrip(",:") for words in split]
    if all(label.isdigit() for label in labels):  # a bare number would be meaningless in the legend
        unit = first[-1] if end and first[-1].startswith("(") else ""
        head, labels = unit, [name.removesuffix(unit).strip() for name in columns]
    return (head.strip("()") if head.startswith("(") and head.endswith(")") else head), labels


def _common_prefix(names: Sequence[Sequence[str]]) -> int:
    """Return the number of leading words that all names have in common."""
    return len([*takewhile(lambda words: len(set(words)) == 1, zip(*names, strict=False))])


def _is_number(table: Table, column: str) -> bool:
    kinds = {type(value) for value in table.column(column) if value is not None}
    return bool(kinds) and kinds <= {int, float}


def _summary(title: str, table: Table, columns: Sequence[str]) -> str:
    entries = (
        f"{name}: {', '.join(f'{key} {format_cell(row.get(key))}' for key in columns)}"
        for name, row in table.rows.items()
    )
    return f"{title}: {'; '.join(entries)}."


class _Point(NamedTuple):
    name: str
    x: float
    y: float
    mark: str


def scatter(
    table: Rows, x: str, y: str, kind: str | None = None, title: str = "Comparison"
) -> Chart:
    """Plot one column of a table against another, with a point for each row.

    Args:
        table: An experiment's results, or a list of rows, each a dict from column names to values.
            Only a table's rows have names, which label the points.
        x: The numeric column for the x axis.
        y: The numeric column for the y axis.
        kind: A text column. Rows that have the same value in this column get the same marker.
        title: The chart's title.

    Raises:
        ScenarioError: A column doesn't exist, or no row has numbers in both columns.
    """
    has_names, table = isinstance(table, Table | Mapping), _as_table(table)
    for column in (x, y, *([kind] if kind else ())):
        check_name(column, table.columns, "column")
    points: dict[str, list[_Point]] = {}
    marks = [*SYMBOLS.values()]
    for name, row in table.rows.items():
        across, up = row.get(x), row.get(y)
        if isinstance(across, int | float) and isinstance(up, int | float):
            word = format_cell(row.get(kind)) if kind else ""
            series = points.setdefault(word, [])
            mark = marks[[*points].index(word) % len(marks)] if kind else ""
            series.append(_Point(name, across, up, mark))
    all_points = [point for series in points.values() for point in series]
    if not all_points:
        raise ScenarioError(
            f"No row has numbers for both {x!r} and {y!r}. Choose two numeric columns."
        )
    entries = (f"{p.name} at ({format_cell(p.x)}, {format_cell(p.y)})" for p in all_points)
    figure = figure_of(title, "", escape_text(y))
    figure.update_layout(meta={"says": f"{title} (x: {x}; y: {y}): {'; '.join(entries)}."})
    for number, (word, series) in enumerate(points.items()):
        figure.add_scatter(
            x=[p.x for p in series],
            y=[p.y for p in series],
            mode="markers",
            name=escape_text(word),
            marker={
                "size": 13,
                "symbol": [*SYMBOLS][number % len(SYMBOLS)],
                "color": COLORS[number % len(COLORS)],
                "line": {"width": 2},
            },
            text=[escape_text(p.name) for p in series],
            hovertemplate="%{text}: %{x:.3g}, %{y:.3g}<extra></extra>",
        )
    figure.update_xaxes(title=escape_text(x))
    figure.update_layout(showlegend=kind is not None)
    if has_names:
        _add_labels(figure, all_points)
    return figure


def _add_labels(figure: Chart, all_points: list[_Point]) -> None:
    """Name the points, and choose axes that leave room for the names."""
    # On a linear axis, one outlier would squeeze all other points together.
    x_min, x_max = min(p.x for p in all_points), max(p.x for p in all_points)
    far = x_min > 0 and x_max > LOG_SCALE_RATIO * x_min
    across_at = log10 if far else float
    begin, end = (log10(x_min * 0.7), log10(x_max * 2)) if far else (0.0, x_max * 1.35 or 1.0)
    height = max(p.y for p in all_points) * 1.15 or 1.0
    for group in _overlapping_groups(
        [p._replace(x=across_at(p.x)) for p in all_points], end - begin, height
    ):
        figure.add_annotation(
            x=max(p.x for p in group),
            y=sum(p.y for p in group) / len(group),
            text="<br>".join(f"{p.mark} {escape_text(p.name)}".strip() for p in group),
            showarrow=False,
            xanchor="left",
            align="left",
            xshift=11,
        )
    figure.update_xaxes(range=[begin, end], type="log" if far else "linear")
    if far:
        figure.update_xaxes(tickvals=DECADES)
    figure.update_yaxes(range=[-0.12 * height, height])


def _overlapping_groups(points: list[_Point], width: float, height: float) -> list[list[_Point]]:
    """Group the points whose labels would overlap."""
    groups: list[list[_Point]] = []
    for point in sorted(points, key=lambda p: (p.x, -p.y)):
        for group in groups:
            if any(
                abs(p.x - point.x) < NEAR[0] * width and abs(p.y - point.y) < NEAR[1] * height
                for p in group
            ):
                group.append(point)
                break
        else:
            groups.append([point])
    return [sorted(group, key=lambda p: (-p.y, p.x)) for group in groups]
