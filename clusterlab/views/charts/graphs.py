"""A chart of which nodes can reach each other."""

from itertools import combinations
from typing import TYPE_CHECKING

from clusterlab.core.errors import ScenarioError
from clusterlab.core.node import NodeId
from clusterlab.views.charts.parts import COLORS, GAP, Chart, add_line, escape_text, figure_of
from clusterlab.views.palette import DARK_INK, regular_polygon

if TYPE_CHECKING:
    import networkx as nx

_STYLES = (
    ("no link", GAP, "dot"),
    ("one-way link", COLORS[1], "dash"),
    ("link", COLORS[0], "solid"),
)
"""The name, color and dash pattern of a link that works in 0, 1 or 2 directions."""


def links(graph: "nx.DiGraph[NodeId]") -> Chart:
    """Draw the nodes of a NetworkX graph in a ring, with the links that work and those that don't.

    Args:
        graph: A network, such as `clusterlab.exports.reachability(trace)`.

    Raises:
        ScenarioError: The argument isn't a graph.
    """
    if not hasattr(graph, "has_edge"):
        raise ScenarioError("This chart needs a graph. Write charts.links(reachability(trace)).")
    places = dict(zip(graph, regular_polygon(len(graph), 0), strict=True))
    lines: dict[int, list[tuple[float | None, float | None]]] = {}
    faults = []
    for a, b in combinations(graph, 2):
        blocked = [f"from {x} to {y}" for x, y in ((a, b), (b, a)) if not graph.has_edge(x, y)]
        lines.setdefault(2 - len(blocked), []).extend([places[a], places[b], (None, None)])
        faults += [f"between {a} and {b}"] if len(blocked) == 2 else blocked
    summary = f"no link {' or '.join(faults)}" if faults else "every node reaches every other"
    figure = figure_of("Network", summary, "")
    for directions, points in lines.items():
        name, color, dash = _STYLES[directions]
        add_line(figure, name, *zip(*points, strict=True), color=color, dash=dash, width=3)
    xs, ys = [x for x, _ in places.values()], [y for _, y in places.values()]
    names = [escape_text(str(node)) for node in graph]
    marker = {"size": 40, "color": COLORS[5]}
    figure.add_scatter(x=xs, y=ys, text=names, mode="markers+text", marker=marker, showlegend=False)
    figure.update_traces(
        hoverinfo="skip", textposition="middle center", textfont={"color": DARK_INK, "size": 15}
    )
    figure.update_xaxes(visible=False, title="", range=[-2.5, 2.5])
    figure.update_yaxes(visible=False, range=[1.25, -1.25])
    return figure
