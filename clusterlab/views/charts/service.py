"""Charts of a service under load.

Each function takes one trace or a dict of named traces, as in `latency({"before": a, "after": b})`.
Throughput and latency are plotted against the time since each run's first request, so that runs
line up.
"""

import math
from collections import Counter
from collections.abc import Hashable, Sequence
from itertools import pairwise
from typing import NamedTuple

from clusterlab.core.errors import ScenarioError
from clusterlab.core.history import Operation
from clusterlab.core.node import NodeId
from clusterlab.core.trace import Trace, as_trace
from clusterlab.histories.load import ServiceStats, _omitted, percentile
from clusterlab.views.charts.parts import (
    COLORS,
    DASHES,
    DECADES,
    DOWN,
    GAP,
    GAP_FILL,
    Band,
    Chart,
    Runs,
    add_bands,
    add_line,
    bands,
    check_positive,
    escape_text,
    figure_of,
    gaps,
    history_of,
    initial_range,
    is_one_run,
    line_style,
    named_traces,
    peak_per_window,
    seconds,
    shade,
)
from clusterlab.views.page import trace_snapshot

WAITING = "Requests waiting"
QUEUE_SHOWN = 30
"""The minimum height of a queue-length axis, so that a short queue looks short."""
PANEL_HEIGHT = 130
FINAL_OUTAGE_MS = 500.0
"""A summary mentions an outage at the end of a run if it has lasted longer than this."""
STEPS = 200
"""The number of points on a distribution curve."""


class _Window(NamedTuple):
    """The operations that were invoked in a period, whose times count from the first request."""

    since_ms: float
    until_ms: float
    operations: list[Operation]


class _Run(NamedTuple):
    name: str
    trace: Trace
    operations: Sequence[Operation]
    begin_ms: float
    color: str

    def windows(self, every_ms: float) -> list[_Window]:
        """Divide the run into windows of `every_ms`. The last one also gets the remainder."""
        length_ms = max(every_ms, self._settled_until_ms(every_ms) - self.begin_ms)
        starts = [number * every_ms for number in range(int(length_ms // every_ms))]
        windows = [_Window(*period, []) for period in pairwise([*starts, length_ms])]
        for operation in self.operations:
            at_ms = operation.invoked_ms - self.begin_ms
            if at_ms < length_ms or (operation.returned_ms is not None and at_ms == length_ms):
                windows[min(int(at_ms // every_ms), len(windows) - 1)].operations.append(operation)
        return windows

    def _settled_until_ms(self, every_ms: float) -> float:
        """Return when the load ended, except for new requests that may just be in flight."""
        end_ms = self.trace[-1].at_ms
        waiting = [op.invoked_ms for op in self.operations if op.returned_ms is None]
        if not waiting:
            return self.operations[-1].invoked_ms
        return next((at_ms for at_ms in waiting if at_ms > end_ms - every_ms), end_ms)

    def final_outage(self) -> str:
        """Describe an outage at the end, which the statistics miss if clients just keep waiting."""
        end_ms = self.trace[-1].at_ms
        last = [gap for gap in gaps(self.trace, FINAL_OUTAGE_MS) if gap.until_ms == end_ms]
        is_waiting = any(op.returned_ms is None for op in self.operations)
        is_served = any(op.outcome == "ok" and op.returned_ms == end_ms for op in self.operations)
        if not last or is_served or not is_waiting:
            return ""
        return f", and none succeeded in the last {last[0].ms:,.0f} ms"

    def faults(self) -> list[Band]:
        """Return the run's faults, with times measured from its first request."""
        return [
            Band(label, max(0.0, since_ms - self.begin_ms), until_ms - self.begin_ms)
            for label, since_ms, until_ms in bands(self.trace)
            if until_ms > self.begin_ms
        ]

    def labeled(self, label: str) -> str:
        """Prefix a label with the run's name, if it has one."""
        return f"{self.name}: {label}" if self.name else label


def _runs(runs: Runs, *, eventful_only: bool = False) -> list[_Run]:
    """Prepare runs for plotting.

    If `eventful_only` is true and there is only one run, the plot starts near that run's faults.
    """
    named, prepared = named_traces(runs), []
    for number, (name, trace) in enumerate(named.items()):
        operations = history_of(trace).operations
        if eventful_only and len(named) == 1:
            since_ms, _ = initial_range(trace)
            operations = [op for op in operations if op.invoked_ms >= since_ms] or operations
        color = COLORS[number % len(COLORS)]
        prepared.append(_Run(name, trace, operations, operations[0].invoked_ms, color))
    return prepared


def _figure(title: str, summaries: Sequence[str], y_title: str, runs: Sequence[_Run]) -> Chart:
    """Create a chart with a summary for each run. Faults are shaded if there is only one run."""
    figure = figure_of(title, "; ".join(summaries), y_title)
    figure.update_xaxes(title="Time (s)" if len(runs) == 1 else "Time since the first request (s)")
    if len(runs) == 1:
        shade(figure, runs[0].faults())
    return figure


def goodput(runs: Runs, within_ms: float = math.inf, every_ms: float = 500.0) -> Chart:
    """Plot the offered load and the goodput, which is the rate of useful responses.

    The orange area between the two lines represents requests that failed or missed the deadline.
    Each request is counted at the time it was sent. Each run has its own panel, on the same scale.

    Args:
        runs: A trace, or a dict of traces by name.
        within_ms: A deadline. If given, another line shows the responses that met the deadline.
        every_ms: The window over which rates are averaged.

    Raises:
        ScenarioError: A trace has no client operations.
    """
    check_positive("every_ms", every_ms)
    drawn = _runs(runs, eventful_only=True)
    summaries = []
    for run in drawn:
        total = ServiceStats.of(run.operations, within_ms=within_ms)
        answered = "answered" if within_ms == math.inf else f"answered within {within_ms:,.0f} ms"
        summary = f"{total.share:.0%} of {total.offered:,} requests {answered}"
        summaries.append(run.labeled(summary + (run.final_outage() if total.answered else "")))
    figure = _figure("Goodput", summaries, "Requests per second", drawn)
    for index, run in enumerate(drawn):
        _add_rates(figure, run, index, within_ms, every_ms)
    if len(drawn) > 1:
        _stack_panels(figure, drawn)
    figure.update_yaxes(rangemode="tozero")
    return figure


def _add_rates(figure: Chart, run: _Run, panel: int, within_ms: float, every_ms: float) -> None:
    """Draw one run's request rates in the panel with this index."""
    windows = run.windows(every_ms)
    served = [ServiceStats.of(window.operations, within_ms=within_ms) for window in windows]

    def add(name: str, counts: list[int], dash: str, color: str, **fill: str) -> None:
        rates = [
            1000 * count / (window.until_ms - window.since_ms)
            for count, window in zip(counts, windows, strict=True)
        ]
        figure.add_scatter(
            x=[0.0, *(seconds(window.until_ms) for window in windows)],
            y=[*rates, rates[-1]],
            yaxis=_y_axis(panel),
            mode="lines",
            name=name,
            legendgroup=name,
            showlegend=panel == 0,
            line={"shape": "hv", "dash": dash, "color": color},
            **fill,
        )

    has_deadline = within_ms != math.inf
    good, offered = [window.good for window in served], [window.offered for window in served]
    blue = {"fill": "tozeroy", "fillcolor": "rgba(0, 114, 178, 0.15)"}
    add("on time" if has_deadline else "answered", good, "solid", COLORS[0], **blue)
    add("offered", offered, "dot", GAP, fill="tonexty", fillcolor=GAP_FILL)
    if has_deadline:
        add("answered", [window.answered for window in served], "dash", DOWN)


def _y_axis(panel: int) -> str:
    return f"y{panel + 1}" if panel else "y"


def _stack_panels(figure: Chart, runs: Sequence[_Run]) -> None:
    """Give each run a titled panel with its own faults. Overlaid runs would hide each other."""
    for panel, run in enumerate(runs):
        axis, faults = _y_axis(panel), run.faults()
        top = 1 - panel / len(runs)
        figure.layout[axis.replace("y", "yaxis")] = {
            "domain": [max(0.0, top - 1 / len(runs)), top - 0.22 / len(runs)],
            "matches": "y" if panel else None,
            "title": "Requests/s",
        }
        add_bands(figure, faults, axis)
        distinct = dict.fromkeys(band.what for band in faults)
        names = ", ".join(distinct) if len(distinct) <= 2 else "faults"
        figure.add_annotation(
            text=f"<b>{escape_text(run.name)}</b>"
            + (f" (gray: {escape_text(names)})" if names else ""),
            x=0,
            xref="paper",
            xanchor="left",
            y=1,
            yref=f"{axis} domain",
            yanchor="bottom",
            showarrow=False,
        )
    figure.update_xaxes(anchor=_y_axis(len(runs) - 1))
    figure.layout.height += PANEL_HEIGHT * len(runs) - 220


def latency(runs: Runs, every_ms: float = 500.0) -> Chart:
    """Plot the median, p95 and p99 latency over time.

    Unanswered requests aren't included, so check `goodput` as well.

    Args:
        runs: A trace, or a dict of traces by name.
        every_ms: The window over which percentiles are computed.

    Raises:
        ScenarioError: A trace has no client operations.
    """
    check_positive("every_ms", every_ms)
    drawn = _runs(runs, eventful_only=True)
    summaries = []
    for run in drawn:
        total = ServiceStats.of(run.operations)
        summary = f"median {total.median_ms:,.0f} ms, p95 {total.p95_ms:,.0f} ms"
        summary += f", p99 {total.p99_ms:,.0f} ms{_omitted(total)}{run.final_outage()}"
        summaries.append(run.labeled(summary if total.answered else "no responses"))
    figure = _figure("Latency", summaries, "Latency (ms)", drawn)
    for run in drawn:
        periods = run.windows(every_ms)
        windows = [ServiceStats.of(window.operations).latencies_ms for window in periods]
        shares = (("median", 0.5), ("p95", 0.95), ("p99", 0.99))
        for (name, share), dash in zip(shares, DASHES, strict=False):
            figure.add_scatter(
                x=[seconds((window.since_ms + window.until_ms) / 2) for window in periods],
                y=[percentile(window, share) if window else None for window in windows],
                mode="lines+markers",
                name=escape_text(run.labeled(name)),
                marker={"size": 4},
                line={"dash": dash, "color": run.color},
            )
    figure.update_yaxes(type="log", tickvals=DECADES)
    # On a narrow page, each legend entry takes a whole row, which would squeeze the plot.
    figure.layout.height += 100 * max(0, len(drawn) - 2)
    return figure


def latency_distribution(runs: Runs, threshold_ms: float | None = None) -> Chart:
    """Plot the fraction of responses that were slower than each latency.

    Both axes are logarithmic, which makes the tail latency easy to see.

    Args:
        runs: A trace, or a dict of traces by name.
        threshold_ms: A latency to mark on the chart. If this is given, the subtitle reports the
            fraction of responses that were slower. By default, the subtitle reports the p99
            latency.

    Raises:
        ScenarioError: A trace has no client operations.
    """
    drawn = _runs(runs)
    summaries, lines = [], []
    for run in drawn:
        total = ServiceStats.of(run.operations)
        ordered = sorted(total.latencies_ms)
        if not ordered:
            summaries.append(run.labeled("no responses"))
            continue
        count = len(ordered)
        # Space the ranks logarithmically, so that the tail gets enough points.
        ranks = sorted({int(count * (1 - count ** (-n / STEPS))) for n in range(STEPS + 1)})
        ranks = [rank for rank in ranks if rank < count]
        lines.append((run, [ordered[rank] for rank in ranks], [1 - rank / count for rank in ranks]))
        if threshold_ms is None:
            p99 = percentile(ordered, 0.99)
            summary = f"p99 {p99:,.0f} ms"
        else:
            share = sum(ms > threshold_ms for ms in ordered) / count
            summary = f"{share:.0%} took longer than {threshold_ms:,.0f} ms"
        summaries.append(run.labeled(summary + _omitted(total) + run.final_outage()))
    figure = figure_of("Latency distribution", "; ".join(summaries), "Responses slower than this")
    for number, (run, x, y) in enumerate(lines):
        add_line(figure, run.name or "latency", x, y, **line_style(number, color=run.color))
    figure.update_xaxes(title="Latency (ms)", type="log", tickvals=DECADES)
    marked = [ms for _, x, _ in lines for ms in x if ms > 0]
    if threshold_ms is not None and threshold_ms > 0:
        figure.add_vline(x=threshold_ms, line={"color": DOWN, "width": 1.5, "dash": "dot"})
        marked.append(threshold_ms)
    if marked:  # leave a margin, or the final drop of the slowest run would lie on the edge
        figure.update_xaxes(range=[math.log10(min(marked)), math.log10(1.3 * max(marked))])
    figure.update_yaxes(
        type="log",
        tickvals=[1, 0.5, 0.1, 0.05, 0.01, 0.001, 0.0001],
        ticktext=["100%", "50%", "10%", "5%", "1%", "0.1%", "0.01%"],
    )
    return figure


def shares(runs: Runs) -> Chart:
    """Plot how many requests each server answered.

    Successful operations are grouped by their return value, which for a load-balanced service is
    the server's name.

    Args:
        runs: A trace, or a dict of traces by name.

    Raises:
        ScenarioError: A trace has no client operations.
    """
    drawn = _runs(runs)
    counts: list[tuple[_Run, Counter[Hashable]]] = [
        (run, Counter(op.value for op in run.operations if op.outcome == "ok")) for run in drawn
    ]
    values = sorted({value for _, count in counts for value in count}, key=_natural_sort_key)
    summaries = []
    for run, count in counts:
        if not count:
            summaries.append(run.labeled("no responses"))
            continue
        servers = run.trace.meta.get("servers", ())
        fewest = min(count[value] for value in values if value in count or value in servers)
        ((busiest, most),) = count.most_common(1)
        summaries.append(run.labeled(f"{fewest:,} to {most:,} each, with the most at {busiest}"))
    figure = figure_of("Requests per server", "; ".join(summaries), "Requests answered")
    for run, count in counts:
        figure.add_bar(
            x=[escape_text(str(value)) for value in values],
            y=[count[value] for value in values],
            name=escape_text(run.name or "requests"),
            marker={"color": run.color},
        )
    figure.update_xaxes(title="Server", type="category")
    return figure


def backlog(trace: Runs, every_ms: float = 100.0) -> Chart:
    """Plot each node's queue length over time.

    A single queue is drawn as a line, and multiple queues are drawn as a heat map. If you pass
    several runs, the chart has one line per run, which shows that run's longest queue.

    Args:
        trace: A trace, or a dict of traces by name.
        every_ms: The window size. The chart shows the peak in each window.

    Raises:
        ScenarioError: No node reports `waiting` in its `gauges()`, or the run wasn't fully
            recorded.
    """
    check_positive("every_ms", every_ms)
    if not is_one_run(trace):
        return _longest_queues(trace, every_ms)
    trace = trace_snapshot(as_trace(trace))
    rows = _queues(trace, every_ms)
    worst = max(rows, key=lambda node: max(rows[node]))
    summary = f"the peak was {max(rows[worst]):,} at {worst}"
    times = _middles(rows[worst], every_ms)
    if len(rows) == 1:
        figure = figure_of("Queue length", summary, WAITING, trace, faults=False)
        line = {"shape": "hv", "color": COLORS[0]}
        figure.add_scatter(x=times, y=rows[worst], mode="lines", fill="tozeroy", line=line)
        figure.update_yaxes(range=[0, max(QUEUE_SHOWN, *rows[worst])])
        return figure
    figure = figure_of("Queue lengths", summary, "", trace, faults=False)
    figure.add_heatmap(
        x=times,
        y=[escape_text(node) for node in rows],
        z=list(rows.values()),
        colorscale="YlOrRd",
        zmin=0,
        colorbar={"title": "Waiting"},
        hovertemplate="%{y}: %{z} waiting<extra></extra>",
    )
    figure.update_yaxes(autorange="reversed", showgrid=False)
    figure.update_layout(height=max(300, 180 + 13 * len(rows)))
    return figure


def _longest_queues(runs: Runs, every_ms: float) -> Chart:
    rows = {
        run.name: [
            max(queues) for queues in zip(*_queues(run.trace, every_ms).values(), strict=True)
        ]
        for run in _runs(runs)
    }
    summary = "; ".join(f"{name}: peak {max(row):,}" for name, row in rows.items())
    figure = figure_of("Longest queue", summary, WAITING)
    for number, (name, row) in enumerate(rows.items()):
        add_line(figure, name, _middles(row, every_ms), row, **line_style(number))
    figure.update_yaxes(range=[0, max(QUEUE_SHOWN, *map(max, rows.values()))])
    return figure


def _queues(trace: Trace, every_ms: float) -> dict[NodeId, list[int]]:
    """Return the peak queue length in each window, for each node that reports its queue length."""
    end = trace.events[-1].at_ms if trace.events else 0.0
    windows = int(end // every_ms) + 1
    changes: dict[NodeId, list[tuple[int, int]]] = {}
    for event in trace:
        if event.kind == "state" and event.node is not None and "waiting" in event.data:
            updates = changes.setdefault(event.node, [])
            updates.append((int(event.at_ms // every_ms), int(event.data["waiting"])))
    if not changes:
        raise ScenarioError(
            "No node in this trace reports its queue length. Record a full trace, and include "
            "`waiting` in the nodes' gauges()."
        )
    return {
        node: peak_per_window(updates, windows)
        for node, updates in sorted(changes.items(), key=_by_name)
    }


def _middles(row: Sequence[int], every_ms: float) -> list[float]:
    return [seconds((window + 0.5) * every_ms) for window in range(len(row))]


def _natural_sort_key(value: object) -> tuple[str, int, str]:
    """Return a sort key that puts `n2` before `n10`."""
    text = str(value)
    prefix = text.rstrip("0123456789")
    return prefix, int(text[len(prefix) :] or 0), text


def _by_name(item: tuple[NodeId, object]) -> tuple[str, int, str]:
    return _natural_sort_key(item[0])
