"""Draws the verdict of the isolation checker: the transactions and their dependency cycle.

The transactions are stacked in the order of the cycle. Each arrow is labeled with its kind and its
reason, and the last arrow returns to the top.
"""

import re
import textwrap

from clusterlab.core.display.markup import Markup, join_html
from clusterlab.histories.isolation.anomalies import Dependency
from clusterlab.histories.isolation.checker import MAX_LISTED, IsolationVerdict
from clusterlab.histories.isolation.transactions import Transaction, key_text, value_text
from clusterlab.views.svg import BACKGROUND, BAD, FONT, INK, MUTED, element, stroke, text_at
from clusterlab.views.verdicts.interval_chart import VerdictChart

WIDTH, MARGIN, LINE = 660, 20, 18
BOX_LEFT, ARROW_X, RETURN_X = 64, 96, 32
_DASHES = {"rw": "7 4", "process": "2 4", "realtime": "2 4"}
_KINDS = {
    "ww": "ww (write dependency)",
    "wr": "wr (read dependency)",
    "rw": "rw (anti-dependency)",
    "process": "process order",
    "realtime": "real-time order",
}
_CONTROL = re.compile(r"[\x00-\x1f\x7f-\x9f\ud800-\udfff\ufffe\uffff]")
# Outside Jupyter the variables are undefined, so the chart keeps its own light background.
_THEME = " ".join(
    f'.clusterlab-cycle [{paint}="{color}"] {{ {paint}: var({variable}, {color}) }}'
    for paint in ("fill", "stroke")
    for color, variable in (
        (BACKGROUND, "--jp-layout-color0"),
        (INK, "--jp-content-font-color1"),
        (MUTED, "--jp-content-font-color2"),
    )
)


class CycleChart(VerdictChart):
    """A diagram of an isolation verdict. Create one with `show(verdict)`."""

    def __init__(self, verdict: IsolationVerdict) -> None:
        self._verdict = verdict

    def svg(self) -> Markup:
        """Return the diagram as SVG. Its alt text is the full explanation."""
        return _Drawing(self._verdict).svg()

    def text(self) -> str:
        """Return the cycle as plain text for terminals."""
        return self._verdict.explain()


class _Drawing:
    """Lays out the diagram from top to bottom."""

    def __init__(self, verdict: IsolationVerdict) -> None:
        self.verdict = verdict
        self.parts: list[Markup] = []
        self.y = 12.0

    def svg(self) -> Markup:
        """Return the whole diagram as an SVG element."""
        verdict = self.verdict
        headline, period, rest = verdict.message.partition(". ")
        self._write(MARGIN, headline + period, size=14, weight=600)
        self._write(MARGIN, rest)
        if verdict.violation:
            self._evidence(verdict.violation.transactions, verdict.cycle)
        if verdict.anomalies:
            self.y += 6
            self._write(MARGIN, f"Anomalies found: {', '.join(verdict.names)}.", MUTED)
            self._write(MARGIN, f"Levels ruled out: {', '.join(verdict.ruled_out)}.", MUTED)
        height = self.y + 18
        alt_text = " ".join(_CONTROL.sub(" ", verdict.explain()).split())
        ground = element("rect", width=WIDTH, height=height, rx=8, fill=BACKGROUND)
        return element(
            "svg",
            join_html(
                [element("title", alt_text), element("style", Markup(_THEME)), ground, *self.parts],
                "\n",
            ),
            xmlns="http://www.w3.org/2000/svg",
            viewBox=f"0 0 {WIDTH} {height:g}",
            width="100%",
            style=f"max-width: {WIDTH}px",
            class_="clusterlab-cycle",
            role="img",
            aria_label=alt_text,
            font_family=FONT,
        )

    def _write(
        self, x: float, text: str, color: str = INK, size: float = 13, weight: int = 400
    ) -> None:
        columns = int((WIDTH - MARGIN - 12 - x) / (size * 0.56))
        for line in textwrap.wrap(_CONTROL.sub(" ", text), columns, break_on_hyphens=False):
            self.y += LINE
            self.parts.append(text_at(x, self.y, line, size, color, weight=weight))

    def _evidence(
        self, transactions: tuple[Transaction, ...], cycle: tuple[Dependency, ...]
    ) -> None:
        self.y += 16
        top, shown = self.y, transactions[:MAX_LISTED]
        for position, txn in enumerate(shown):
            self._box(txn)
            start = self.y
            if position + 1 == len(shown) < len(transactions):
                self.y += 6
                self._write(ARROW_X + 16, f"... and {len(transactions) - len(shown):,} more", MUTED)
            elif cycle:
                self._label(cycle[position])
            self.y += 14
            if cycle:
                self._arrow(cycle[position].kind, start, top if txn is shown[-1] else None)
        if cycle:
            self.y += 8
            self._write(MARGIN, 'Each arrow means "must come before".', MUTED)

    def _box(self, txn: Transaction) -> None:
        top, ops = self.y, txn.describe_ops()
        process = "" if txn.process is None else f", process {value_text(txn.process)}"
        outcome = {"ok": "", "fail": ", aborted", "info": ", outcome unknown"}[txn.outcome]
        more = f", and {len(ops) - MAX_LISTED} more" if len(ops) > MAX_LISTED else ""
        self.y += 2
        self._write(BOX_LEFT + 12, f"{txn.name}{process}{outcome}", weight=600)
        self._write(BOX_LEFT + 12, ", ".join(ops[:MAX_LISTED]) + more)
        self.y += 11
        size = {"width": WIDTH - MARGIN - BOX_LEFT, "height": self.y - top}
        self.parts.append(
            element("rect", x=BOX_LEFT, y=top, rx=6, fill="none", stroke=MUTED, **size)
        )

    def _label(self, edge: Dependency) -> None:
        key = "" if edge.key is None else f" on {key_text(edge.key)}"
        self.y += 6
        self._write(ARROW_X + 16, _KINDS[edge.kind] + key, weight=600)
        self._write(ARROW_X + 16, f"{edge.reason}.")

    def _arrow(self, kind: str, start: float, return_to: float | None) -> None:
        """Draw an arrow down to the next box, or back up to the box whose top is `return_to`."""
        color = BAD if kind == "rw" else INK
        if return_to is None:
            line, head = f"V{self.y - 8:g}", f"M{ARROW_X} {self.y:g} l-5 -10 h10 z"
        else:
            line = f"V{self.y:g} H{RETURN_X} V{return_to + 24:g} H{BOX_LEFT - 8}"
            head = f"M{BOX_LEFT} {return_to + 24:g} l-10 -5 v10 z"
        self.parts.append(stroke(f"M{ARROW_X} {start:g} {line}", color, 2, _DASHES.get(kind)))
        self.parts.append(element("path", d=head, fill=color))
