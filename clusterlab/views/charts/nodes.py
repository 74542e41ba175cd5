"""Charts of the nodes' roles and the messages between them."""

from collections import Counter
from itertools import accumulate, pairwise
from typing import NamedTuple

from clusterlab.core.display.words import pluralize
from clusterlab.core.errors import ScenarioError
from clusterlab.core.node import WORLD, NodeId
from clusterlab.core.trace import Trace, epoch_of
from clusterlab.core.trace_events import AnyEvent
from clusterlab.views.charts.parts import (
    DOWN,
    LABELS_MAX,
    Band,
    Chart,
    add_line,
    check_positive,
    count_per_window,
    escape_text,
    figure_of,
    initial_range,
    line_style,
    peak_per_window,
    seconds,
    shade,
)
from clusterlab.views.page import trace_snapshot
from clusterlab.views.palette import COLORS, LEADER_ROLES, RoleStyle, role_style
from clusterlab.views.records import type_of
from clusterlab.views.verdicts.intervals import fault_periods

DEAD = "crashed"
"""The role that charts show for a crashed node."""
ROWS_MAX = 20
"""If there are more nodes than this, `roles` plots the number of nodes in each role."""
LABEL_SIZE = 11
"""The smallest font size for a label in a bar. A label that doesn't fit is hidden."""
CHARS_ACROSS = 65
"""How many characters fit across a narrow chart. A short bar shows only its epoch."""
PATTERNS = ("", "/", "x", "-", "|", "+", ".", "\\")
"""The fill patterns for bars, which tell message types apart without color."""


class _Span(NamedTuple):
    node: NodeId
    role: str
    epoch: str
    since_ms: float
    until_ms: float


def roles(trace: Trace) -> Chart:
    """Plot each node's role and epoch over time, with its crashes and the other faults.

    The roles come from the nodes' `status()` methods. With more than 20 nodes, the chart shows the
    number of nodes in each role instead of a row for each node.

    Raises:
        ScenarioError: No node in the trace reports a role.
    """
    trace = trace_snapshot(trace)
    spans = _role_spans(trace)
    if not spans:
        raise ScenarioError("No node in this trace reports a role. Add a status() method.")
    known = list(dict.fromkeys(span.role for span in spans if span.role != DEAD))
    if len({span.node for span in spans}) > ROWS_MAX:
        return _role_counts(spans, known, trace)
    figure = figure_of("Roles", _roles_summary(spans), "", trace, faults=False)
    _mark_faults(figure, trace)
    shown: set[str] = set()
    styles = _role_styles(spans)
    whole_ms = max(span.until_ms for span in spans) - min(span.since_ms for span in spans)
    for span in spans:
        dead = span.role == DEAD
        label = f"{span.role} {span.epoch}".strip()
        has_room = len(label) <= CHARS_ACROSS * (span.until_ms - span.since_ms) / whole_ms
        figure.add_bar(
            orientation="h",
            y=[escape_text(span.node)],
            x=[seconds(span.until_ms - span.since_ms)],
            base=[seconds(span.since_ms)],
            name=escape_text(span.role),
            legendgroup=escape_text(span.role),
            showlegend=span.role not in shown,
            marker={
                "color": DOWN if dead else styles[span.role].color,
                "pattern": {"shape": "x" if dead else ""},
                "line": {"color": "white", "width": 1},
            },
            text=[escape_text(label if has_room else span.epoch or label)],
            hovertext=[escape_text(label)],
            textposition="inside",
            textangle=0,
            textfont={"color": "white" if dead else styles[span.role].ink},
            insidetextanchor="middle",
            hovertemplate=f"%{{y}}: %{{hovertext}}<br>{span.until_ms - span.since_ms:,.0f} ms"
            "<extra></extra>",
        )
        shown.add(span.role)
    # By default, Plotly shrinks a label until it fits, however illegible it becomes.
    uniformtext = {"minsize": LABEL_SIZE, "mode": "hide"}
    figure.update_layout(barmode="overlay", bargap=0.25, uniformtext=uniformtext)
    order = sorted({escape_text(span.node) for span in spans}, reverse=True)
    figure.update_yaxes(categoryorder="array", categoryarray=order, showgrid=False)
    return figure


def _mark_faults(figure: Chart, trace: Trace) -> None:
    """Frame each fault above the bars, and say when it ended. A crash has a bar of its own."""
    end_ms = trace.events[-1].at_ms
    periods: dict[tuple[float, float], list[str]] = {}
    for fault in fault_periods(trace, end_ms):
        if fault.end_ms is not None and not fault.is_crash:
            periods.setdefault((fault.start_ms, fault.end_ms), []).append(fault.label)
    faults = [  # simultaneous faults share a frame, because several would hide the bars
        Band(", ".join(labels) if len(labels) <= 4 else f"{len(labels)} faults", *period)
        for period, labels in periods.items()
    ]
    named = [
        band._replace(what=f"{band.what} until {band.until_ms / 1000:.1f} s")
        if band.until_ms < end_ms
        else band
        for band in faults
    ]
    shade(figure, named)
    if len(faults) <= LABELS_MAX:
        figure.update_shapes(layer="above", line={"width": 2, "dash": "dash", "color": DOWN})


def _roles_summary(spans: list[_Span]) -> str:
    """Name the leaders and count the leader changes.

    If the run has no leaders, name the most common role instead.
    """
    in_order = sorted(spans, key=lambda span: span.since_ms)
    leaders = [span.node for span in in_order if span.role in LEADER_ROLES]
    if leaders:
        changes = sum(before != after for before, after in pairwise(leaders))
        return (
            f"leaders: {', '.join(dict.fromkeys(leaders))}; {pluralize(changes, 'leader change')}"
        )
    total_ms: dict[str, float] = {}
    for span in spans:
        total_ms[span.role] = total_ms.get(span.role, 0.0) + span.until_ms - span.since_ms
    role = max(total_ms, key=lambda name: total_ms[name])
    share = total_ms[role] / sum(total_ms.values())
    return f'no leader; the nodes were "{role}" {share:.0%} of the time'


def _role_spans(trace: Trace) -> list[_Span]:
    """Return the periods that each server spent in each role. Clients are excluded."""
    changes: dict[NodeId, list[tuple[float, str, str]]] = {}
    clients = trace.meta.get("clients", ())
    for event in trace:
        now = _role(event)
        if now is None or event.node is None or event.node in clients:
            continue
        updates = changes.setdefault(event.node, [])
        if not updates or updates[-1][1:] != now:
            updates.append((event.at_ms, *now))
    spans = []
    end = trace.events[-1].at_ms if trace.events else 0.0
    for node, updates in changes.items():
        if any(role not in (DEAD, "") for _, role, _ in updates):
            for (since, role, epoch), (until, _, _) in pairwise([*updates, (end, "", "")]):
                if role and until > since:
                    spans.append(_Span(node, role, epoch, since, until))
    return spans


def _role_styles(spans: list[_Span]) -> dict[str, RoleStyle]:
    """The style of each role, as in the cluster view."""
    ordered = sorted(spans, key=lambda span: span.since_ms)
    roles = list(dict.fromkeys(span.role for span in ordered if span.role != DEAD))
    return {role: role_style(role, roles) for role in roles}


def _role_counts(spans: list[_Span], known: list[str], trace: Trace) -> Chart:
    """Plot the number of nodes in each role over time."""
    changes: dict[float, Counter[str]] = {}
    for span in spans:
        changes.setdefault(span.since_ms, Counter())[span.role] += 1
        changes.setdefault(span.until_ms, Counter())[span.role] -= 1
    end_ms = max(changes)
    del changes[end_ms]  # the end of the run isn't a role change
    moments = sorted(changes)
    counts = {
        role: list(accumulate(changes[at_ms][role] for at_ms in moments))
        for role in (*known, DEAD)
        if any(span.role == role for span in spans)
    }
    final = ", ".join(f"{row[-1]} {role}" for role, row in counts.items() if row[-1])
    figure = figure_of("Roles", f"at the end of the run: {final}", "Nodes", trace)
    styles = _role_styles(spans)
    for role, row in counts.items():
        color = DOWN if role == DEAD else styles[role].color
        figure.add_scatter(
            x=[seconds(at_ms) for at_ms in (*moments, end_ms)],
            y=[*row, row[-1]],
            name=escape_text(role),
            mode="lines",
            stackgroup="all",
            line={"shape": "hv", "width": 1, "color": color},
            hovertemplate="%{y}<extra>%{fullData.name}</extra>",
        )
    figure.update_xaxes(range=[seconds(at_ms) for at_ms in initial_range(trace)])
    return figure


def _role(event: AnyEvent) -> tuple[str, str] | None:
    """Return the node's role and epoch after this event, or None if the event doesn't set them."""
    if event.kind == "state" and event.data.get("role") is not None:
        return str(event.data["role"]), str(epoch_of(event.data) or "")
    if event.kind in ("kill", "error"):
        return DEAD, ""
    return ("", "") if event.kind == "restart" else None


def messages(trace: Trace, every_ms: float = 100.0) -> Chart:
    """Plot the number of delivered messages by type, and the number of dropped messages.

    Args:
        trace: The run to plot.
        every_ms: The width of each bar's time window.
    """
    check_positive("every_ms", every_ms)
    trace = trace_snapshot(trace)
    arrived: dict[str, list[float]] = {}
    lost: list[float] = []
    for event in trace:
        if event.kind not in ("deliver", "drop") or event.data["src"] == WORLD:
            continue
        if event.kind == "drop":
            lost.append(event.at_ms)
        else:
            arrived.setdefault(type_of(event.data["msg"]), []).append(event.at_ms)
    total = sum(map(len, arrived.values()))
    commonest = max(arrived, key=lambda name: len(arrived[name]), default="none")
    figure = figure_of(
        "Messages",
        f"{total:,} delivered (most common type: {commonest}), {len(lost):,} lost",
        f"Messages per {every_ms:.0f} ms",
        trace,
    )
    rows = [
        (name, at, COLORS[i % len(COLORS)], PATTERNS[(i + i // len(COLORS)) % len(PATTERNS)])
        for i, (name, at) in enumerate(arrived.items())
    ]
    if lost:
        rows.append(("lost", lost, DOWN, "x"))
    for name, at, color, pattern in rows:
        times, counts = count_per_window(at, trace, every_ms)
        figure.add_bar(
            x=times,
            y=counts,
            name=escape_text(name),
            width=every_ms / 1000,
            offset=0,
            marker={"color": color, "pattern": {"shape": pattern}},
        )
    figure.update_layout(barmode="stack", bargap=0)
    return figure


def queues(trace: Trace, every_ms: float = 100.0) -> Chart:
    """Plot the number of messages that are in flight to each node or queued at the node.

    Messages pile up when a node is paused, or when it handles them more slowly than they arrive. A
    queue that keeps growing indicates overload. By Little's law (1961), the mean queue length is
    the arrival rate times the mean delay.

    Args:
        trace: The run to plot.
        every_ms: The window size. The chart shows the peak in each window.
    """
    check_positive("every_ms", every_ms)
    trace = trace_snapshot(trace)
    end = trace.events[-1].at_ms if trace.events else 0.0
    windows = int(end // every_ms) + 1
    updates: dict[NodeId, list[tuple[int, int]]] = {
        name: [] for name in trace.meta.get("servers", ())
    }
    waiting: Counter[NodeId] = Counter()
    in_flight: dict[int, NodeId] = {}

    def count(node: NodeId, by: int, at_ms: float) -> None:
        waiting[node] += by
        updates.setdefault(node, []).append((int(at_ms // every_ms), waiting[node]))

    for event in trace:
        if event.kind in ("send", "duplicate") and event.data["dst"] != WORLD:
            in_flight[event.seq] = event.data["dst"]
            count(event.data["dst"], 1, event.at_ms)
        elif event.kind in ("deliver", "drop") and event.cause in in_flight:
            count(in_flight.pop(event.cause), -1, event.at_ms)
    peaks = {node: peak_per_window(changes, windows) for node, changes in updates.items()}
    peak = max(peaks, key=lambda node: max(peaks[node]), default=None)
    summary = "no messages were in flight"
    if peak and any(peaks[peak]):
        summary = f"the peak was {max(peaks[peak]):,} in flight to {peak}"
    figure = figure_of("Queues", summary, "Messages in flight", trace)
    for number, (node, row) in enumerate(peaks.items()):
        times = (*(seconds(window * every_ms) for window in range(windows)), seconds(end))
        add_line(figure, node, times, (*row, row[-1]), **line_style(number, shape="hv"))
    return figure
