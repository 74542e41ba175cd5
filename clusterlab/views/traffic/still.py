"""The static fallback of the traffic view: the queues, and charts of the latest seconds."""

from collections.abc import Mapping, Sequence
from itertools import islice
from typing import Any

from clusterlab.core.display.markup import Markup, html, join_html
from clusterlab.core.display.plot import Plot
from clusterlab.core.node import NodeId
from clusterlab.views.plot_drawing import plot_html
from clusterlab.views.svg import BACKGROUND, BAD, FONT, INK, MUTED, PALE, element, stroke, text_at
from clusterlab.views.traffic.architecture import Board, Layout
from clusterlab.views.traffic.requests import Attempt, RequestTracker
from clusterlab.views.traffic.tiers import PlacedNode

WIDTH, ROW, DOT, DOTS_MAX = 520, 26, 11, 25
NEW, RETRY, OLD_MS = "#0072b2", "#9b4fc2", 1_000
RATES = {"good": "Goodput", "sent": "Offered load", "retries": "Retries", "late": "Too late"}


def queues_svg(tiers: list[list[PlacedNode]], tracker: RequestTracker, now_ms: float) -> Markup:
    """Draw a row for each node behind the users, with a dot for each attempt that it holds."""
    nodes = [node for tier in tiers[1:] for node in tier if node["slots"] or len(tiers) == 2]
    parts, labels = [], []
    for row, node in enumerate(nodes):
        name, y = node["name"], ROW * (row + 0.5)
        held, health = tracker.held[name], tracker.health[name]
        state = {"up": f"{len(held):,} waiting or in service", "dead": "crashed"}.get(
            health, health
        )
        right = DOT * (DOTS_MAX + 1)
        parts.append(stroke(f"M4,{y + 8}H{right}", PALE))
        for place, attempt in enumerate(islice(held.values(), DOTS_MAX), 1):
            parts.append(_dot(attempt, right - place * DOT, y, now_ms))
        parts.append(text_at(right + 8, y + 4, name, 13, INK, weight=600))
        text = ", ".join(filter(None, (state, node["caption"] if len(nodes) > 1 else "")))
        parts.append(text_at(right + 44, y + 4, text, 12, MUTED))
        labels.append(f"{name}: {text}")
    return element(
        "svg",
        join_html(parts),
        viewBox=f"0 0 {WIDTH} {ROW * len(nodes)}",
        width=WIDTH,
        role="img",
        aria_label=". ".join(labels),
        font_family=FONT,
        style=f"max-width:100%;background:{BACKGROUND};border-radius:6px",
    )


def _dot(attempt: Attempt, x: float, y: float, now_ms: float) -> Markup:
    color = BAD if now_ms - attempt.sent_ms > OLD_MS else RETRY if attempt.is_retry else NEW
    is_abandoned = attempt.request is not None and attempt.request.is_over
    paint = {"fill": "none", "stroke": MUTED} if is_abandoned else {"fill": color}
    if attempt.is_retry:
        return element("path", d=f"M{x - 5},{y}l5,-5l5,5l-5,5z", **paint)
    return element("circle", cx=x, cy=y, r=4, **paint)


def architecture_html(layout: Layout, board: Board, health: Mapping[NodeId, str]) -> Markup:
    """Draw the scores, and a box for each part of a design with its machines."""

    def chip(name: NodeId) -> Markup:
        is_up, leads = health[name] == "up", board["machines"].get(name, {}).get("leads")
        sign = "✕ " if not is_up else "★ " if leads else ""
        border = f"1px solid {PALE}" if is_up else f"1px dashed {BAD}"
        style = f"border:{border};border-radius:5px;padding:0 4px;font-size:11px"
        return html(t'<span style="{style}">{sign}{name}</span>')

    columns: dict[int, Markup] = {}
    for part in layout["parts"]:
        numbers, is_bottleneck = board["parts"][part["name"]], board["bottleneck"] == part["name"]
        busy = "" if numbers["utilization"] is None else f" {numbers['utilization']:.0%} busy"
        rows = [join_html((chip(m["name"]) for m in row["machines"]), " ") for row in part["rows"]]
        lines = [html(t"<b>{part['title']}</b>{busy}{' (bottleneck)' if is_bottleneck else ''}")]
        lines += [*(() if part["is_users"] else rows), html(t"{numbers['detail']}")]
        border = f"2px solid {BAD}" if is_bottleneck else f"1px solid {MUTED}"
        style = f"border:{border};border-radius:8px;padding:4px 8px;margin:4px 0"
        box = html(t'<div style="{style}">{join_html(filter(None, lines), html(t"<br>"))}</div>')
        columns[part["column"]] = columns.get(part["column"], Markup()) + box
    picture = join_html((html(t"<div>{columns[column]}</div>") for column in sorted(columns)), "→")
    scores = join_html((html(t"{s['label']}: <b>{s['text']}</b>.") for s in board["scores"]), " ")
    return html(
        t"<p>{scores} {board['sentence']}</p>"
        t'<div style="display:flex;flex-wrap:wrap;align-items:center;gap:8px">{picture}</div>'
    )


def charts_html(points: Sequence[Mapping[str, Any]], summary: str) -> Markup:
    """Plot the rates and the latency of the points that the live view would chart."""

    def line(name: str) -> list[tuple[float, float]]:
        return [(p["at_ms"] / 1000, p[name]) for p in points if p[name] is not None]

    rates = {
        label: line(name)
        for name, label in RATES.items()
        if name == "good" or any(point[name] for point in points)
    }
    tail = 95 if "p95" in points[-1] else 99
    latency = {"Median": line("p50"), f"{tail}th percentile": line(f"p{tail}")}
    plots = (
        Plot(rates, x_label="Time (s)", y_label="Requests per second"),
        Plot(latency, x_label="Time (s)", y_label="Latency (ms)"),
    )
    charts = join_html(
        html(t'<div style="flex:0 1 420px">{plot_html(plot)}</div>') for plot in plots
    )
    return html(t'<div style="display:flex;flex-wrap:wrap;gap:16px">{charts}</div><p>{summary}</p>')
