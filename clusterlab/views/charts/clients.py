"""Charts of what clients experienced: latencies, outcomes and outages."""

import math
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import NamedTuple

from clusterlab.core.display.reprs import format_call
from clusterlab.core.history import Operation, Outcome
from clusterlab.core.spec import Get
from clusterlab.core.trace import Trace
from clusterlab.histories.staleness import MissingWrites, missing_writes
from clusterlab.views.charts.parts import (
    DECADES,
    DOWN,
    GAP,
    GAP_FILL,
    Chart,
    Gap,
    Runs,
    escape_text,
    figure_of,
    gaps,
    history_of,
    initial_range,
    named_traces,
    seconds,
)
from clusterlab.views.damage import lost_nouns, lost_operations
from clusterlab.views.page import trace_snapshot
from clusterlab.views.static.log_rows import LOST_RED

SUCCESS = "#009E73"
EDGE = 0.2
"""The share of a chart's width, on each side, in which a centered label may not fit."""
LABELED_MAX = 6
"""If a chart has at most this many operations, each is labeled with its call and result."""
# Outcomes differ in marker shape as well as color.
_OUTCOMES: dict[Outcome, tuple[str, str, str]] = {
    "ok": (SUCCESS, "circle", "ok"),
    "fail": ("#D55E00", "x", "fail: had no effect"),
    "info": ("#CC79A7", "diamond-open", "info: outcome unknown"),
}


def operations(trace: Trace) -> Chart:
    """Plot each operation's latency at the time it returned, marked by outcome.

    Raises:
        ScenarioError: The trace has no client operations.
    """
    trace = trace_snapshot(trace)
    history = history_of(trace)
    ended = [op for op in history if op.returned_ms is not None]
    counts = Counter(op.outcome for op in ended)
    summary = ", ".join(f"{counts[name]:,} {name}" for name in _OUTCOMES if counts[name])
    waiting = len(history) - len(ended)
    figure = figure_of(
        "Operations",
        f"{len(history):,} operations: {summary or 'none completed'}"
        + (f", {waiting} still in flight" if waiting else ""),
        "Latency (ms)",
        trace,
    )
    for name, (color, symbol, label) in _OUTCOMES.items():
        matching = [op for op in ended if op.outcome == name]
        if matching:
            figure.add_scatter(
                x=[seconds(op.returned_ms or 0.0) for op in matching],
                y=[op.latency_ms for op in matching],
                mode="markers+text" if len(ended) <= LABELED_MAX else "markers",
                textposition="middle right",
                cliponaxis=False,
                name=label,
                marker={"color": color, "symbol": symbol, "size": 7},
                text=[_tooltip(op) for op in matching],
                hovertemplate="%{text}<br>%{y:.1f} ms<extra></extra>",
            )
    figure.update_yaxes(type="log", tickvals=DECADES)
    return figure


def availability(
    trace: Runs,
    gap_ms: float = 150.0,
    since_ms: float = 0.0,
    until_ms: float = math.inf,
    *,
    by_client: bool = False,
) -> Chart:
    """Plot one mark per acknowledged operation, so that an outage appears as a gap.

    Each type of operation, such as `Put` or `Get`, has its own row. Outages are highlighted, and
    the longest is labeled with its duration. That duration is the recovery time, which you can
    compare with a recovery time objective (RTO). An outage that extends beyond the time range
    counts only as far as it is visible, and lasted "at least" that long. Writes that the run has
    lost are drawn as red crosses.

    By default, the chart shows the whole run. If the faults occupy only a small part of the run,
    the chart zooms in on that part.

    Args:
        trace: The run to plot, or a dict of runs by name. Each run then has a row of its own.
        gap_ms: A period counts as an outage if clients wait for longer than this and no operation
            succeeds.
        since_ms: The start of the time range to show, in cluster time.
        until_ms: The end of the time range to show.
        by_client: Draw a row for each client instead of each type of operation. Each client then
            has its own outages, which shows who was served during a partition.

    Raises:
        ScenarioError: The trace has no client operations.
    """
    runs = named_traces(trace) if isinstance(trace, Mapping) else {"": trace_snapshot(trace)}
    strips = [
        strip
        for name, run in runs.items()
        for strip in _strips(name, run, gap_ms, (since_ms, until_ms), by_client=by_client)
    ]
    described = ((strip.name, _describe(strip.outages, gap_ms)) for strip in strips)
    summary = "; ".join(f"{name}: {text}" if name else text for name, text in described)
    summary = summary or _describe((), gap_ms)
    if len(runs) > 1:
        strips.reverse()  # the axis counts upward, but the first run belongs at the top
    first = next(iter(runs.values()))
    one_lost, many_lost = lost_nouns(first)
    if lost := [mark for strip in strips for mark in strip.lost]:
        summary += f"; {len(lost):,} {many_lost if len(lost) > 1 else one_lost}"
    figure = figure_of("Availability", summary, "", first if len(runs) == 1 else None)
    tick = {"color": SUCCESS, "symbol": "line-ns-open", "size": 30, "line": {"width": 1.5}}
    kept = [mark for strip in strips for mark in strip.kept]
    _add_marks(figure, "acknowledged operation", kept, tick)
    if lost:
        _add_marks(figure, one_lost, lost, {"color": LOST_RED, "symbol": "x", "size": 11})
    rows, served = [row for one in strips for row in one.rows], {row for _, row in (*kept, *lost)}
    if unserved := [escape_text(row) for row in rows if row not in served]:
        # Plotly omits a row without data, but a client that was never served must have one.
        figure.add_scatter(x=[None] * len(unserved), y=unserved, showlegend=False)
    figure.update_yaxes(
        type="category",
        categoryorder="array",
        categoryarray=[escape_text(row) for row in rows],
        range=[-0.5, max(1, len(rows)) - 0.1],
        showgrid=False,
    )
    is_named = by_client or "" not in runs
    figure.layout.height += (60 if is_named else 50) * max(1, len(rows)) - 170
    shown = since_ms, min(until_ms, max(run[-1].at_ms for run in runs.values()))
    if (since_ms, until_ms) == (0.0, math.inf):
        starts, ends = zip(*map(initial_range, runs.values()), strict=True)
        busy_ms = min(run.of("invoke")[0].at_ms for run in runs.values()) if len(runs) > 1 else 0
        shown = max(busy_ms, min(starts)), max(ends)
    figure.update_xaxes(range=[*map(seconds, shown)], showgrid=False, zeroline=False)
    for row, strip in enumerate(strips):
        heights = (row - 0.3, row + 0.3) if is_named else (-0.5, max(1, len(rows)) - 0.5)
        _mark_gaps(figure, strip.outages, shown, heights)
    return figure


class _Strip(NamedTuple):
    """The rows of an availability chart that share their outages. If it has a name, it has one."""

    name: str
    rows: list[str]
    kept: list[tuple[Operation, str]]
    """The acknowledged operations that haven't been lost, each with its row."""
    lost: list[tuple[Operation, str]]
    outages: list[_Outage]


def _strips(
    run: str, trace: Trace, gap_ms: float, range_ms: tuple[float, float], *, by_client: bool
) -> Iterator[_Strip]:
    """Yield a strip for a run, or for each of its clients that has something to show."""
    history, lost = history_of(trace), lost_operations(trace)
    since_ms, end_ms = range_ms[0], min(range_ms[1], trace[-1].at_ms)
    acknowledged = [op for op in history.ok() if since_ms <= (op.returned_ms or 0.0) <= end_ms]
    for client in sorted({op.client for op in history}) if by_client else [None]:
        name = ", ".join(filter(None, (run, client)))
        own = (op for op in acknowledged if client in (None, op.client))
        marks = [(op, name or type(op.call).__name__) for op in own]
        found = _clip(gaps(trace, gap_ms, client=client), since_ms, end_ms, trace)
        if marks or found or not by_client:
            yield _Strip(
                name,
                [name] if name else [*dict.fromkeys(row for _, row in marks)],
                [(op, row) for op, row in marks if op.invoke_seq not in lost],
                [(op, row) for op, row in marks if op.invoke_seq in lost],
                found,
            )


def _add_marks(
    figure: Chart, name: str, marks: Sequence[tuple[Operation, str]], marker: dict[str, object]
) -> None:
    """Draw operations at the times when they returned, each in the row that it is paired with."""
    figure.add_scatter(
        x=[seconds(op.returned_ms or 0.0) for op, _ in marks],
        y=[escape_text(row) for _, row in marks],
        mode="markers",
        name=name,
        showlegend=True,
        marker=marker,
        text=[_tooltip(op) for op, _ in marks],
        hovertemplate="%{text}<br>%{x:.3f} s<extra></extra>",
    )


class _Outage(NamedTuple):
    """The part of an outage that a chart covers."""

    since_ms: float
    until_ms: float
    is_whole: bool

    @property
    def ms(self) -> float:
        return self.until_ms - self.since_ms

    @property
    def duration(self) -> str:
        return f"{'' if self.is_whole else 'at least '}{self.ms:,.0f} ms"


def _clip(found: Iterable[Gap], since_ms: float, until_ms: float, trace: Trace) -> list[_Outage]:
    """Cut outages to a time range, longest first. One that lasts to the run's end isn't whole."""
    last = trace.events[-1]
    returns = (e for e in reversed(trace.events) if e.kind == "return")
    is_served_last = next(
        (e.at_ms == last.at_ms and e.data["outcome"] == "ok" for e in returns), False
    )
    clipped = [
        _Outage(
            max(gap.since_ms, since_ms),
            min(gap.until_ms, until_ms),
            since_ms <= gap.since_ms
            and gap.until_ms <= until_ms
            and (gap.until_ms < last.at_ms or is_served_last),
        )
        for gap in found
        if gap.until_ms > since_ms and gap.since_ms < until_ms
    ]
    return sorted(clipped, key=lambda outage: -outage.ms)


def _describe(long: Sequence[_Outage], gap_ms: float) -> str:
    """Summarize some outages, of which the first is the longest."""
    if not long:
        return f"no outage longer than {gap_ms:.0f} ms while clients waited"
    if len(long) == 1:
        return f"no operation succeeded for {long[0].duration}"
    total = _Outage(0, sum(gap.ms for gap in long), all(gap.is_whole for gap in long))
    return f"{len(long)} outages, {total.duration} in total; the longest lasted {long[0].duration}"


def _mark_gaps(
    figure: Chart, long: Sequence[_Outage], shown_ms: tuple[float, float], rows: tuple[float, float]
) -> None:
    """Highlight each outage, between two positions on the y axis.

    The longest visible outage gets a label, and so does any outage that is wide enough for one.
    """
    (since_ms, until_ms), (bottom, top) = shown_ms, rows
    figure.layout.shapes += tuple(
        {
            "type": "rect",
            "xref": "x",
            "yref": "y",
            "x0": seconds(gap.since_ms),
            "x1": seconds(gap.until_ms),
            "y0": bottom,
            "y1": top,
            "fillcolor": GAP_FILL,
            "line": {"color": GAP, "width": 1},  # keeps a very short outage visible
        }
        for gap in long
    )
    visible = [gap for gap in long if gap.until_ms > since_ms and gap.since_ms < until_ms]
    for index, gap in enumerate(visible):
        start_ms, end_ms = max(gap.since_ms, since_ms), min(gap.until_ms, until_ms)
        if index == 0 or end_ms - start_ms > (until_ms - since_ms) / 4:
            # A label near an edge extends inward, so that it doesn't run over the axis.
            place = ((start_ms + end_ms) / 2 - since_ms) / (until_ms - since_ms)
            anchor = "left" if place < EDGE else "right" if place > 1 - EDGE else "center"
            at_ms = {"left": start_ms, "right": end_ms}.get(anchor, (start_ms + end_ms) / 2)
            figure.add_annotation(
                x=seconds(at_ms),
                xanchor=anchor,
                y=top,
                yanchor="bottom",
                showarrow=False,
                text=f"outage: {gap.duration}",
            )


def outages(trace: Trace, gap_ms: float = 150.0, lost: Iterable[Operation] | None = None) -> Chart:
    """Plot the outages of a run, and the acknowledged writes that were lost.

    The duration of the longest outage is the recovery time. A recovery time objective (RTO) sets a
    limit on this time, and a recovery point objective (RPO) sets a limit on the lost writes.

    Args:
        trace: The run to plot.
        gap_ms: Only outages longer than this are shown.
        lost: The lost writes, if you know them. By default, a write counts as lost if the last read
            of its key returned an older value (see `missing_writes`).

    Raises:
        ScenarioError: The trace has no client operations.
    """
    trace = trace_snapshot(trace)
    history = history_of(trace)
    missing = missing_writes(history) if lost is None else MissingWrites(tuple(lost), 0)
    long = gaps(trace, gap_ms)
    clipped = _clip(long, 0.0, math.inf, trace)
    summary = f"the longest outage lasted {clipped[0].duration}" if long else "no outage"
    summary += f"; {lost_nouns(trace)[1]}: {len(missing.lost):,}"
    noun = "ticket" if "ticket" in lost_nouns(trace)[0] else "write"
    if missing.unread:
        summary += f" ({missing.unread:,} more never read back, so possibly lost too)"
    figure = figure_of("Outages", summary, "", trace)
    figure.add_bar(
        orientation="h",
        y=["outages"] * len(long),
        x=[seconds(gap.ms) for gap in long],
        base=[seconds(gap.since_ms) for gap in long],
        name=f"no operation succeeded for more than {gap_ms:.0f} ms",
        marker={"color": GAP, "pattern": {"shape": "/"}},
        text=[outage.duration for outage in clipped],
        textposition="outside",
        hovertemplate="%{text} from %{base:.3f} s<extra></extra>",
    )
    figure.add_scatter(
        x=[seconds(op.returned_ms or 0.0) for op in missing.lost],
        y=[f"lost {noun}s"] * len(missing.lost),
        mode="markers",
        name=f"{noun} that was acknowledged, then lost",
        marker={"color": DOWN, "symbol": "x", "size": 9},
        text=[_tooltip(op) for op in missing.lost],
        hovertemplate="%{text}<extra></extra>",
    )
    rows = [f"lost {noun}s", "outages"]
    figure.update_yaxes(
        type="category", categoryorder="array", categoryarray=rows, range=[-0.5, len(rows) - 0.5]
    )
    end = trace.events[-1].at_ms if trace.events else 0.0
    figure.update_xaxes(range=[0, seconds(end) * 1.06])
    return figure


def _tooltip(operation: Operation) -> str:
    is_read = isinstance(operation.call, Get) and operation.outcome == "ok"
    value = f" → {operation.value!r}" if is_read or operation.value is not None else ""
    return escape_text(f"{operation.client}: {format_call(operation.call)}{value}")
