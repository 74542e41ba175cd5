"""The finale's last picture: every shop of the course under the same attacks."""

import inspect
import textwrap
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any, NamedTuple

from clusterlab._runtime.waiting import ProgressLine
from clusterlab.core.display.markup import Markup, join_html
from clusterlab.core.display.words import pluralize
from clusterlab.core.errors import ScenarioError
from clusterlab.course.lab_33_your_own_raft.assembly import _asked_methods
from clusterlab.course.lab_33_your_own_raft.attacks import (
    ATTACK_MS,
    ATTACKS,
    BEFORE_MS,
    EARLIER_SHOPS,
    RUN_MS,
    Damage,
    Shop,
    measure,
)
from clusterlab.protocols.raft import Raft
from clusterlab.views.svg import BACKGROUND, BAD, FONT, INK, MUTED, PALE, element, stroke, text_at

GOOD = "#009e73"
WIDTH, TOP, ROW_HEIGHT = 890, 50, 42
STRIP_LEFT, STRIP_WIDTH, STRIP_GAP = 176, 140, 14
COLUMNS = {("Tickets", "lost"): 682, ("Seats", "sold twice"): 774, ("Time", "closed"): 872}
"""The heading and the right edge of each total."""
STYLE = f"""
.clusterlab-shops [fill="{BACKGROUND}"] {{ fill: var(--jp-layout-color0, {BACKGROUND}) }}
.clusterlab-shops [fill="{INK}"] {{ fill: var(--jp-content-font-color1, {INK}) }}
.clusterlab-shops [fill="{MUTED}"] {{ fill: var(--jp-content-font-color2, {MUTED}) }}
.clusterlab-shops text[fill="{BAD}"] {{
  fill: color-mix(in srgb, {BAD} 75%, var(--jp-content-font-color0, {INK}))
}}
@keyframes clusterlab-shop {{
  from {{ clip-path: inset(0 100% 0 0) }}
  to {{ clip-path: inset(-4px) }}
}}
@media screen and (prefers-reduced-motion: no-preference) {{
  .clusterlab-shops g {{ animation: clusterlab-shop 0.6s linear backwards }}
}}"""


class Row(NamedTuple):
    """One shop's results, with a run for each attack."""

    shop: Shop
    runs: list[Damage]

    @property
    def error(self) -> str:
        """The first exception in the shop's code."""
        return next((run.error for run in self.runs if run.error), "")

    @property
    def has_survived(self) -> bool:
        """Whether the shop sold tickets during every attack, and all of them are valid."""
        return all(run.stayed_open and not run.lost and not run.sold_twice for run in self.runs)

    def totals(self) -> list[tuple[str, bool]]:
        """Return the text for each column, and whether it shows a failure."""
        if self.error:
            return [("?", True)] * len(COLUMNS)
        lost = sum(run.lost for run in self.runs)
        twice = sum(run.sold_twice for run in self.runs)
        closed_s = sum(run.closed_ms for run in self.runs) / 1000
        has_stalled = not all(run.stayed_open for run in self.runs)
        return [(str(lost), lost > 0), (str(twice), twice > 0), (f"{closed_s:.1f} s", has_stalled)]


@dataclass(repr=False)
class Scoreboard:
    """The results of all shops, with the learner's last."""

    rows: list[Row]

    def verdict(self) -> tuple[str, str]:
        """Return a headline about the last shop, and the evidence for it."""
        *earlier, last = self.rows
        name = last.shop.name
        if last.error:
            return f"{name} raised an exception.", last.error
        (lost, _), (twice, _), (closed, has_stalled) = last.totals()
        sold = pluralize(sum(len(run.sales) for run in last.runs), "ticket")
        evidence = (
            f"It sold {sold}, lost {lost}, sold {pluralize(int(twice), 'seat')} twice, "
            f"and was closed for {closed}."
        )
        if not last.has_survived:
            failure = "didn't keep the shop open" if has_stalled else "broke the shop's rules"
            return f"{name} {failure}.", evidence
        if any(row.has_survived for row in earlier):
            return f"{name} survived all three attacks.", evidence
        return f"Only {name[0].lower()}{name[1:]} survived all three attacks.", evidence

    def __repr__(self) -> str:
        lines = []
        for row in self.rows:
            totals = zip(COLUMNS, row.totals(), strict=True)
            results = (f"{' '.join(heading).lower()} {text}" for heading, (text, _) in totals)
            lines.append(f"{row.shop.name} ({row.shop.origin}): {', '.join(results)}.")
        return "\n".join([*lines, *self.verdict()])

    def svg(self) -> Markup:
        """Draw the shops, which appear one after another."""
        *earlier, last = self.rows
        groups = [
            join_html(_row(row, TOP + ROW_HEIGHT * (number + 0.5), size=15))
            for number, row in enumerate(earlier)
        ]
        top = TOP + ROW_HEIGHT * len(earlier) + 8
        headline, evidence = self.verdict()
        lines = textwrap.wrap(evidence, 100, max_lines=4)
        height = 114 + 20 * len(lines)
        color = GOOD if last.has_survived else BAD
        box = {"x": 2, "y": top, "width": WIDTH - 4, "height": height, "rx": 10}
        frame = element("rect", fill=color, fill_opacity=0.07, stroke=color, stroke_width=2, **box)
        words = [text_at(WIDTH / 2, top + 96, headline, 24, INK, "middle", 700)]
        for number, line in enumerate(lines):
            words.append(text_at(WIDTH / 2, top + 120 + 20 * number, line, 15, INK, "middle"))
        groups += [join_html(_row(last, top + 34, size=22)), frame + join_html(words)]
        parts = [
            element("style", Markup(STYLE)),
            element("rect", width="100%", height="100%", fill=BACKGROUND),
            *_headings(),
            *_legend(top + height + 20),
            *(element("g", g, style=f"animation-delay: {n * 500}ms") for n, g in enumerate(groups)),
        ]
        return element(
            "svg",
            element("desc", repr(self)) + join_html(parts),
            xmlns="http://www.w3.org/2000/svg",
            viewBox=f"0 0 {WIDTH} {top + height + 36}",
            width="100%",
            style=f"max-width: {WIDTH}px",
            class_="clusterlab-shops",
            role="img",
            aria_label="The shops of the course under the same attacks",
            font_family=FONT,
        )

    def _repr_mimebundle_(self, **_: Any) -> dict[str, str]:
        svg = self.svg()
        return {"text/html": svg, "image/svg+xml": svg, "text/plain": repr(self)}


def compare_shops(server: type[Raft], seed: int = 0) -> Scoreboard:
    """Simulate the same three attacks on the course's earlier shops, and on five of your servers.

    Args:
        server: Your subclass of `Raft`.
        seed: Determines the message delays and the random timeouts.
    """
    if Raft not in getattr(server, "__mro__", ()):
        raise ScenarioError("Pass a subclass of Raft, as in compare_shops(MyRaft).")
    rows: list[Row] = []
    progress = ProgressLine()
    try:
        for shop in (*EARLIER_SHOPS, _shop_of(server)):
            progress.show(f"Attacking shop {len(rows) + 1} of {len(EARLIER_SHOPS) + 1}")
            rows.append(Row(shop, [measure(shop, attack, seed) for attack in ATTACKS]))
    finally:
        progress.clear()
    return Scoreboard(rows)


def _shop_of(server: type[Raft]) -> Shop:
    """Name the learner's shop, without giving them credit for our methods."""
    methods, find = _asked_methods(), inspect.getattr_static
    own = sum(find(server, name) is not find(Raft, name) for name in methods)
    origin = f"{own} of {len(methods)} methods yours"
    return Shop("Your Raft" if own else "This Raft", origin, lambda: server.group(5))


def _x(attack: int, at_ms: float) -> float:
    return round(STRIP_LEFT + attack * (STRIP_WIDTH + STRIP_GAP) + STRIP_WIDTH * at_ms / RUN_MS, 1)


def _headings() -> Iterator[Markup]:
    for number, attack in enumerate(ATTACKS):
        start, end = _x(number, BEFORE_MS), _x(number, BEFORE_MS + ATTACK_MS)
        yield text_at((start + end) / 2, 20, attack, 14, INK, "middle", 600)
        yield text_at((start + end) / 2, 38, f"for {ATTACK_MS / 1000:g} s", 13, MUTED, "middle")
        yield stroke(f"M{start} 50 v-6 H{end} v6", PALE, 1.5)
    for (first, second), x in COLUMNS.items():
        yield text_at(x, 20, first, 13, INK, "end", 600)
        yield text_at(x, 38, second, 13, INK, "end", 600)


def _legend(y: float) -> Iterator[Markup]:
    for x, mark, meaning in (
        (190, _ticket(190, y, is_invalid=False), "a valid ticket"),
        (315, _ticket(315, y, is_invalid=True), "lost, or its seat was sold twice"),
        (570, _outage(550, 570, y), "closed"),
    ):
        yield mark + text_at(x + 8, y + 4, meaning, 13, MUTED)


def _ticket(x: float, y: float, *, is_invalid: bool) -> Markup:
    height, color = (26, BAD) if is_invalid else (14, GOOD)
    return stroke(f"M{x} {y - height / 2} v{height}", color, 2)


def _outage(start: float, end: float, y: float) -> Markup:
    return stroke(f"M{start} {y} H{end}", PALE, 4)


def _row(row: Row, y: float, size: int) -> Iterator[Markup]:
    yield text_at(14, y, row.shop.name, size, INK, weight=600)
    yield text_at(14, y + size, row.shop.origin, 13, MUTED)
    for number, run in enumerate(row.runs):
        if run.error:
            yield text_at(_x(number, RUN_MS / 2), y + 5, "exception", 15, BAD, "middle")
        for since_ms, until_ms in run.closed:
            yield _outage(_x(number, since_ms), _x(number, until_ms), y)
        for at_ms, is_invalid in run.sales:
            yield _ticket(_x(number, at_ms), y, is_invalid=is_invalid)
    for x, (text, is_bad) in zip(COLUMNS.values(), row.totals(), strict=True):
        color, weight = (BAD, 700) if is_bad else (INK, 700 if row.has_survived else 400)
        yield text_at(x, y + size / 2.5, text, max(size, 18), color, "end", weight)
