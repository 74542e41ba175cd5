"""Building blocks for charts: an empty figure with a summary, fault bands and outage detection.

Plotly interprets some HTML in labels, so any text from a trace must be escaped with `escape_text`.
"""

from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from textwrap import wrap
from typing import TYPE_CHECKING, NamedTuple, cast

from clusterlab.core.display.markup import xml
from clusterlab.core.errors import ScenarioError
from clusterlab.core.history import History
from clusterlab.core.node import NodeId
from clusterlab.core.trace import Trace, as_trace
from clusterlab.views.page import run_id, trace_snapshot
from clusterlab.views.verdicts.intervals import fault_periods

if TYPE_CHECKING:
    from clusterlab.views.charts import chart

type Chart = chart.Chart
"""The type of all charts. It is a forward reference because Plotly is slow to import."""
type Runs = Trace | Mapping[str, Trace]
BAND = "rgba(110, 120, 130, 0.16)"
GAP = "#D55E00"
GAP_FILL = "rgba(213, 94, 0, 0.3)"
# Okabe and Ito's colors (2008). Adjacent lines and bars also differ in dash or fill pattern.
COLORS = ("#0072B2", "#E69F00", "#009E73", "#CC79A7", "#8A6FB0", "#56B4E9")
DASHES = ("solid", "dash", "dot", "dashdot", "longdash")
DOWN = "#6B757F"
"""A gray that is visible on both white and black."""
DECADES = [digit * 10**power for power in range(-2, 6) for digit in (1, 2, 5)]
"""Explicit ticks for logarithmic axes. By default, Plotly would label the tick at 20 as "2"."""
LEGEND = {"orientation": "h", "yref": "container", "y": 0, "yanchor": "bottom"}
"""Anchors the legend to the bottom edge, so that it can't cover the axis title of a short plot."""
AROUND_MS = 2000.0
LABELS_MAX = 8
"""With more faults than this, the labels would overlap and are omitted."""
SUBTITLE_WIDTH = 72
"""The maximum number of characters in a line of the subtitle."""


class Band(NamedTuple):
    """A fault's description, start time and end time."""

    what: str
    since_ms: float
    until_ms: float


class Gap(NamedTuple):
    """An outage: a period in which clients were waiting, but no operation succeeded."""

    since_ms: float
    until_ms: float

    @property
    def ms(self) -> float:
        """The duration in milliseconds."""
        return self.until_ms - self.since_ms


def is_one_run(runs: object) -> bool:
    """Whether this is a trace or has one, rather than a dict of them."""
    return isinstance(runs, Trace) or hasattr(runs, "trace")


def named_traces(runs: Runs) -> dict[str, Trace]:
    """Return a snapshot of each run by its name. A single run has an empty name."""
    try:
        named = {"": runs} if is_one_run(runs) else dict(cast("Mapping[str, Trace]", runs))
    except TypeError, ValueError:
        raise ScenarioError(
            "Pass one trace, or a dict such as {'before': a, 'after': b}."
        ) from None
    if not named:
        raise ScenarioError("There is no run to plot. Pass a trace, or a dict of named traces.")
    return {str(name): trace_snapshot(as_trace(run)) for name, run in named.items()}


def bands(trace: Trace) -> list[Band]:
    """Return the periods in which faults were active, in order of their start times.

    A crash lasts until the node restarts, and a partition until it heals. Overlapping network
    faults are merged into one band.
    """
    trace = as_trace(trace)
    result: list[Band] = []
    network_faults: list[Band] = []
    for label, since_ms, until_ms, is_network, _ in fault_periods(trace, _end_ms(trace)):
        if until_ms is None:
            continue  # an instantaneous fault
        if not is_network:
            result.append(Band(label, since_ms, until_ms))
        elif network_faults and since_ms <= network_faults[-1].until_ms:
            network_faults[-1] = network_faults[-1]._replace(
                until_ms=max(until_ms, network_faults[-1].until_ms)
            )
        else:
            network_faults.append(Band("network fault", since_ms, until_ms))
    return sorted([*result, *network_faults], key=lambda band: band.since_ms)


def _end_ms(trace: Trace) -> float:
    return trace.events[-1].at_ms if trace.events else 0.0


def initial_range(trace: Trace) -> tuple[float, float]:
    """Return the time range (ms) to show initially.

    This is either the whole run or the part of the run in which the faults occur.

    A live cluster keeps running while the learner reads, so the faults may occupy only a tiny part
    of a ten-minute trace.
    """
    end_ms = _end_ms(trace)
    moments = [at for band in bands(trace) for at in (band.since_ms, band.until_ms) if at < end_ms]
    if not moments:
        return 0.0, end_ms
    around_ms = max(AROUND_MS, (max(moments) - min(moments)) / 4)
    since_ms, until_ms = max(0.0, min(moments) - around_ms), min(end_ms, max(moments) + around_ms)
    return (since_ms, until_ms) if until_ms - since_ms < end_ms / 2 else (0.0, end_ms)


def gaps(trace: Trace, at_least_ms: float = 0.0, *, client: NodeId | None = None) -> list[Gap]:
    """Return the outages that lasted longer than `at_least_ms`, longest first.

    An outage starts when an operation is invoked, or when an operation succeeds while others are
    still in flight. The outage ends when an operation succeeds or all waiting clients have crashed.
    Idle time between a success and the next request doesn't count.

    If `client` is given, only that client's operations are considered, so the result includes the
    periods in which other clients were being served.
    """
    trace = as_trace(trace)
    outages: list[Gap] = []
    since: float | None = None
    in_flight: Counter[NodeId | None] = Counter()
    for event in trace:
        if client not in (None, event.node):
            continue
        node, crashed = event.node, event.kind in ("kill", "error") and event.node in in_flight
        if event.kind == "invoke":
            in_flight[node] += 1
            since = event.at_ms if since is None else since
        elif event.kind == "return" and in_flight[node] > 1 and "operation" in event.data:
            in_flight[node] -= 1
        elif event.kind == "return" or crashed:  # a crashed client gets no replies
            del in_flight[node]
        succeeded = event.kind == "return" and event.data["outcome"] == "ok"
        is_over = succeeded or (crashed and not in_flight)
        if since is not None and is_over:
            outages.append(Gap(since, event.at_ms))
            since = event.at_ms if in_flight else None
    if since is not None:
        outages.append(Gap(since, trace.events[-1].at_ms))
    return sorted((g for g in outages if g.ms > at_least_ms), key=lambda g: (-g.ms, g.since_ms))


def history_of(trace: Trace) -> History:
    """Return a trace's history. Raise ScenarioError if the history has no operations."""
    history = History.of(trace)
    if not len(history):
        raise ScenarioError("This trace has no operations. Add a client, or call cluster.put(...).")
    return history


def check_positive(name: str, ms: float) -> None:
    """Raise ScenarioError unless the argument called `name` is greater than 0."""
    if not ms > 0:
        raise ScenarioError(f"{name} must be a number above 0, but it is {ms!r}.")


def escape_text(text: str) -> str:
    """Escape a string so that Plotly doesn't interpret it as HTML."""
    return str(xml(t"{text}"))


def count_per_window(
    at: Iterable[float], trace: Trace, every_ms: float
) -> tuple[list[float], list[int]]:
    """Count timestamps in windows of `every_ms`. Return the window starts (s) and the counts."""
    counts = Counter(int(ms // every_ms) for ms in at)
    last = _end_ms(trace)
    windows = range(int(last // every_ms) + 1)
    return [seconds(window * every_ms) for window in windows], [
        counts[window] for window in windows
    ]


def peak_per_window(updates: Sequence[tuple[int, int]], windows: int) -> list[int]:
    """Return the peak of a changing value in each window, given its (window, value) updates."""
    row, last, at = [0] * windows, 0, 0
    for window, waiting in updates:
        for quiet in range(at, window + 1):
            row[quiet] = max(row[quiet], last)
        row[window] = max(row[window], waiting)
        last, at = waiting, window
    for quiet in range(at, windows):
        row[quiet] = max(row[quiet], last)
    return row


def add_bands(figure: Chart, faults: Iterable[Band], y_axis: str = "y") -> None:
    """Draw each fault as an unlabeled band in the panel that has this y axis."""
    # Add all shapes at once, because Plotly copies the existing shapes on every addition.
    figure.layout.shapes += tuple(
        {
            "type": "rect",
            "x0": seconds(band.since_ms),
            "x1": seconds(band.until_ms),
            "xref": "x",
            "y0": 0,
            "y1": 1,
            "yref": f"{y_axis} domain",
            "fillcolor": BAND,
            "line": {"width": 0},
            "layer": "below",
        }
        for band in faults
    )


def shade(figure: Chart, faults: list[Band]) -> None:
    """Draw each fault as a shaded band, with a label at its start."""
    if 1 < len(faults) <= LABELS_MAX:  # make room for up to three rows of labels
        more = 16 * (min(len(faults), 3) - 1)
        figure.layout.margin.t += more
        figure.layout.height += more
    add_bands(figure, faults)
    if len(faults) <= LABELS_MAX:
        figure.layout.annotations += tuple(
            {
                "x": seconds(band.since_ms),
                "y": 1,
                "yref": "paper",
                "yanchor": "bottom",
                "yshift": 12 * (number % 3),
                "xanchor": "left",
                "showarrow": False,
                "text": escape_text(band.what),
                "font": {"size": 10},
            }
            for number, band in enumerate(faults)
        )


def figure_of(
    title: str, summary: str, y_title: str, trace: Trace | None = None, *, faults: bool = True
) -> Chart:
    """Create an empty chart with the summary `summary` and the y-axis title `y_title`.

    If a trace is given, the chart records the run's ID, so that views of the same run can show
    their time cursor in the chart. The trace's faults are shaded unless `faults` is false.
    """
    from clusterlab.views.charts.chart import Chart  # noqa: PLC0415 - Plotly is slow to import

    figure, lines = Chart(), wrap(escape_text(summary), SUBTITLE_WIDTH) or [""]
    more = 16 * (len(lines) - 1)
    subtitle = "<br>".join(lines)
    figure.update_layout(
        template="plotly_white",
        title={"text": title, "subtitle": {"text": subtitle}, "x": 0.01, "xanchor": "left"},
        xaxis={"title": "Cluster time (s)"},
        yaxis={"title": y_title},
        legend=LEGEND,
        margin={"l": 70, "r": 20, "t": 110 + more, "b": 60},
        height=420 + more,
        meta={"says": f"{title}: {summary}.", "run": None if trace is None else run_id(trace)},
    )
    if trace is not None and faults:
        shade(figure, bands(trace))
    return figure


def add_line(
    figure: Chart, name: str, x: Iterable[float], y: Iterable[float | None], **line: object
) -> None:
    """Add a line to a chart. The keyword arguments are Plotly line properties."""
    figure.add_scatter(x=list(x), y=list(y), mode="lines", name=escape_text(name), line=line)


def line_style(number: int, **more: object) -> dict[str, object]:
    """Return the style of the nth line, which has its own color and dash pattern."""
    dash = DASHES[number % len(DASHES)]
    return {"color": COLORS[number % len(COLORS)], "dash": dash, **more}


def seconds(ms: float) -> float:
    """Convert ms to seconds."""
    return round(ms / 1000, 6)
