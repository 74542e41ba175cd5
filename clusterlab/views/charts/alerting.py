"""A chart of a service's error rate and the alerts that it triggered."""

from clusterlab.core.errors import ScenarioError
from clusterlab.core.node import NodeId
from clusterlab.core.trace import Trace, as_trace
from clusterlab.views.charts.parts import COLORS, GAP, Chart, check_positive, escape_text, figure_of

HOUR = 60


def alarms(trace: Trace, hours: float = 8) -> Chart:
    """Plot the error rate per minute.

    Below the plot, each alert has a row that shows when it fired.

    The chart reads the trace notes `measured` (minute, requests, errors), `rings` (minute) and `is
    quiet` (minute).

    Args:
        trace: The run to plot, such as that of the experiment `alert-rules`.
        hours: How many hours to show, counted from the start.

    Raises:
        ScenarioError: The trace has no measurements.
    """
    check_positive("hours", hours)
    trace = as_trace(trace)
    end = hours * HOUR
    samples = [event.data["data"] for event in trace.notes("measured")]
    samples = [sample for sample in samples if sample[0] < end]
    if not samples:
        raise ScenarioError(
            'This trace has no measurements. Use run_experiment("alert-rules").trace.'
        )
    periods = list(_firing_periods(trace, samples[-1][0] + 1).items())
    summary = ", ".join(f"{name} {_fired(len(spans))}" for name, spans in periods)
    figure = figure_of("Alerts", summary or "no alerts were configured", "Error rate (%)")
    figure.add_scatter(
        x=[minute / HOUR for minute, _, _ in samples],
        y=[100 * errors / max(1, requests) for _, requests, errors in samples],
        mode="lines",
        line={"color": GAP, "width": 1.5},
        hovertemplate="%{y:.0f}%<extra></extra>",
    )
    for name, spans in periods:
        figure.add_bar(
            orientation="h",
            yaxis="y2",
            # Plotly omits empty rows, so each row starts with a bar of length 0.
            y=[escape_text(name)] * (len(spans) + 1),
            base=[0, *(since / HOUR for since, _ in spans)],
            x=[0, *((until - since) / HOUR for since, until in spans)],
            marker={
                "color": COLORS[0],
                # The outline keeps a one-minute bar visible on an eight-hour axis.
                "line": {"color": COLORS[0], "width": [0, *[1.5] * len(spans)]},
            },
            hovertemplate="%{y} fired for %{x:.2f} h<extra></extra>",
        )
    figure.update_xaxes(title="Time (hours)", range=[0, end / HOUR], anchor="y2")
    figure.update_layout(
        yaxis={"domain": [0.55, 1], "range": [0, 100]},
        yaxis2={"domain": [0, 0.45], "autorange": "reversed", "showgrid": False},
        barmode="overlay",
        showlegend=False,
        margin={"l": 130},
        height=figure.layout.height + 20 * len(periods),
    )
    return figure


def _firing_periods(trace: Trace, end: int) -> dict[NodeId, list[tuple[int, int]]]:
    """Return the periods in which each alert was firing, as (start, end) pairs in minutes.

    An alert that is still firing is cut off at minute `end`.
    """
    servers = trace.meta.get("classes", {})
    measured = {event.node for event in trace.notes("measured")}
    periods: dict[NodeId, list[tuple[int, int]]] = {
        node: [] for node in servers if node not in measured
    }
    for event in trace.of("note"):
        name, minute = event.data["name"], event.data["data"]
        if event.node is None or name not in ("rings", "is quiet") or minute >= end:
            continue
        if name == "rings":
            periods[event.node].append((minute, end))
        else:
            periods[event.node][-1] = (periods[event.node][-1][0], minute)
    return periods


def _fired(count: int) -> str:
    return {0: "never fired", 1: "fired once", 2: "fired twice"}.get(count, f"fired {count} times")
