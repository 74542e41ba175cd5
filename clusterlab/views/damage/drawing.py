"""Draw the damage of a run below the static picture of its cluster."""

from clusterlab.core.display.markup import Markup
from clusterlab.core.display.words import truncate
from clusterlab.core.trace import Trace
from clusterlab.views.damage import describe_damage
from clusterlab.views.svg import INK, element, text_at

ROW_HEIGHT = 46
CHAR_WIDTH = 6.2
RED, PALE_RED = "#c4281c", "#f9e9e8"


def damage_rows(trace: Trace | None, top: float, width: float) -> tuple[list[Markup], int]:
    """Return SVG elements with one row for each kind of damage, and their total height."""
    lines = [] if trace is None else describe_damage(trace)
    parts = []
    for row, (headline, example) in enumerate(lines):
        y = top + row * ROW_HEIGHT
        box = {"x": 12, "y": y, "width": width - 24, "height": ROW_HEIGHT - 6, "rx": 6}
        parts += [
            element("rect", class_="damage", fill=PALE_RED, **box),
            text_at(24, y + 17, f"✕ {headline}", 14, RED, weight=700),
            text_at(24, y + 33, truncate(example, int((width - 48) / CHAR_WIDTH)), 12, INK),
        ]
    return parts, len(lines) * ROW_HEIGHT
