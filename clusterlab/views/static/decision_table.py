"""Draw the table of a decision as static SVG. `js/panels/decision.js` draws the same."""

from collections.abc import Iterator, Sequence

from clusterlab.core.display.markup import Markup, join_html
from clusterlab.core.display.words import join_with_and, truncate
from clusterlab.replay.figures import FigureJson
from clusterlab.views.palette import DECISION_WORDS, cell_style
from clusterlab.views.svg import BACKGROUND, INK, MUTED, element, text_at

LEFT, ROW_HEIGHT, COLUMN_WIDTH_MAX = 100, 30, 110
GREEN, RED = "#007a59", "#c4281c"


def describe_chosen(chosen: Sequence[str]) -> str:
    """Say which values are chosen.

    >>> describe_chosen(["Ada", "Bob"])
    '✕ 2 values are chosen: Ada and Bob'
    """
    if len(chosen) > 1:
        return f"✕ {len(chosen)} values are chosen: {join_with_and(chosen)}"
    return f"✓ {chosen[0]} is chosen" if chosen else "Nothing is chosen"


def decision_rows(
    figures: Sequence[FigureJson], top: float, width: float
) -> tuple[list[Markup], int]:
    """Return the SVG elements for the table among these figures, if any, and their height."""
    table = next((figure for figure in figures if figure["kind"] == "decision"), None)
    if table is None:
        return [], 0
    voters, rows, chosen = table["voters"], table["rows"], table["chosen"]
    pitch = min(COLUMN_WIDTH_MAX, (width - LEFT - 28) / (len(voters) + 1))
    color = RED if len(chosen) > 1 else GREEN
    notes = [DECISION_WORDS["title"]]
    if any("overwritten" in row["cells"] for row in rows):
        notes.append(f"{DECISION_WORDS['overwritten']}.")
    if table["left_out"]:
        notes.append(f"Rows left out: {table['left_out']}.")
    parts = [
        text_at(28, 14, " ".join(notes), 12, MUTED),
        text_at(28, 38, DECISION_WORDS["round"], 13, INK),
    ]
    for number, name in enumerate([*voters, DECISION_WORDS["count"]]):
        parts.append(
            text_at(LEFT + pitch * (number + 0.5), 38, truncate(name, 8), 13, INK, "middle")
        )
    for number, row in enumerate(rows):
        inside = join_html(_row(row, table["need"], pitch, color))
        parts.append(element("g", inside, transform=f"translate(0 {46 + number * ROW_HEIGHT})"))
    height = 46 + len(rows) * ROW_HEIGHT + 34
    verdict = truncate(describe_chosen(chosen), 80)
    parts.append(text_at(28, height - 12, verdict, 18, color if chosen else INK, weight=700))
    return [
        element("g", join_html(parts), class_="decision", transform=f"translate(0 {top})")
    ], height


def _row(row: FigureJson, need: int | None, pitch: float, chosen_color: str) -> Iterator[Markup]:
    def cell(number: int, text: str, fill: str, ink: str, edge: str | None = None) -> Markup:
        x = LEFT + number * pitch
        box = {"x": x + 2.0, "y": 1, "width": pitch - 4.0, "height": ROW_HEIGHT - 4, "rx": 5}
        rect = element("rect", **box, fill=fill, stroke=edge, stroke_width=2)
        return rect + text_at(x + pitch / 2, 19, truncate(text, int(pitch / 7)), 12, ink, "middle")

    color, ink = cell_style(row["shade"], value := row["value"] or "")
    yield text_at(28, 19, truncate(row["round"], 9), 13, INK, weight=600)
    for number, state in enumerate(row["cells"]):
        if state == "current":
            yield cell(number, value, color, ink)
        elif state == "overwritten":
            yield cell(number, value, BACKGROUND, INK, color)
        else:
            yield cell(number, DECISION_WORDS["cells"].get(state, ""), "#f5f6f7", INK)
    if row["chosen"]:
        yield cell(len(row["cells"]), "✓ chosen", chosen_color, BACKGROUND)
    else:
        count = f"{row['count']}" + ("" if need is None else f", needs {need}")
        yield cell(len(row["cells"]), count, BACKGROUND, INK)
