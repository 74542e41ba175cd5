"""The result of running a design, and the comparison of several."""

import math
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING

from clusterlab.core.display.words import join_with_and, pluralize
from clusterlab.core.errors import ScenarioError
from clusterlab.core.naming.lookup import check_name
from clusterlab.core.result import Violation
from clusterlab.design.forgotten_yields import in_parts
from clusterlab.design.scoring.blueprint import describe_fault
from clusterlab.design.scoring.measurements import Measurements
from clusterlab.design.scoring.own_rules import CheckedRule
from clusterlab.design.scoring.remarks import (
    common_error,
    describe_regions,
    is_too_short_for_staleness,
    remarks_on,
    saturated_part,
)
from clusterlab.design.scoring.rows import (
    MEASURES,
    NO_WRONG_RESULTS,
    NOT_CHECKED,
    Requirements,
    Row,
    rows_of,
)
from clusterlab.design.scoring.wrong_results import KINDS, WrongResult
from clusterlab.views.scorecard.card import Card, Cell, Example, Group, Line, Load, card_text

if TYPE_CHECKING:
    from clusterlab.views.cluster_view import ClusterView
    from clusterlab.views.scorecard.widget import CardView

EXAMPLES_MAX = 200
"""How many wrong results of each kind one can step through on a card."""
NOISE = 0.05
"""A comparison doesn't name the best latency or lag if the others are within this fraction."""
FAULTS_SHOWN = 4
NOTHING_SUCCEEDED = "No request succeeded"


@dataclass(frozen=True, kw_only=True, repr=False)
class Scorecard(Measurements):
    """How a design did in `Design.run`. Print it, or let a notebook show it as a card.

    A number is None if the run couldn't measure it, such as the hit rate without a cache. `ok` says
    whether the design met its requirements, or, if there are none, was checked and had no wrong
    result. A run in which no request succeeded is never `ok`.

    Latency covers only the requests that succeeded, including their retries. A requirement on a
    number that couldn't be measured fails, except that a design without a `Log` meets any `lag`.
    """

    @property
    def unmet(self) -> tuple[str, ...]:
        """The names of the requirements that the design didn't meet, such as `p99_ms`."""
        return tuple(row.name for row in self.failed_rows())

    @property
    def ok(self) -> bool:
        """Whether some request succeeded, and every requirement was met."""
        return bool(self.availability) and not self.unmet

    @property
    def violation(self) -> Violation | None:
        """The first requirement that wasn't met."""
        if self.availability == 0:
            return Violation("Availability", f"{NOTHING_SUCCEEDED}. {common_error(self)}")
        for row in self.failed_rows() if self.requests else ():
            example = next((w.explanation for w in self.wrong_results if w.kind == row.counts), "")
            example = next((r.explanation for r in self.rules if r.name == row.name), example)
            example = example or " ".join(self.describe_gaps([row]).values())
            return Violation(row.label, f"{row.text} ({row.requirement}). {example}".strip())
        return None

    @property
    def coverage(self) -> tuple[str, ...]:
        """What was run."""
        warm_up = self.warm_up_seconds
        after = f", after a warm-up of {warm_up:g} s" if warm_up else ""
        return (f"{self.requests:,} requests in {self.seconds - warm_up:g} s{after}",)

    def replay(self, kind: str | None = None, number: int = 0) -> "ClusterView":
        """Show the requests that caused a wrong result. In a script, use `print(card.replay())`.

        Args:
            kind: "stale read", "lost write", "duplicated effect" or, in a challenge, "invalid
                result". The default is any kind.
            number: Which of the results of that kind to show, counting from 0.

        Raises:
            ScenarioError: The run has no such wrong result.
        """
        if kind is not None:
            check_name(kind, KINDS, "kind of wrong result named")
        results = [wrong for wrong in self.wrong_results if kind in (None, wrong.kind)]
        if not results:
            raise ScenarioError(f"This run has no {kind or 'wrong result'} to replay.")
        if not -len(results) <= number < len(results):
            raise ScenarioError(f"number={number} is too high. Use 0 to {len(results) - 1}.")
        return results[number].replay()

    def explain(self) -> str:
        """Return the scorecard as text."""
        return card_text(_card_of({"": self}))

    def __repr__(self) -> str:
        return self.explain()

    def _ipython_display_(self) -> None:
        card_view({"": self}).show()

    def rows(self, requirements: Requirements | None) -> list[Row]:
        """Return a row for each measure, with its requirement.

        :meta private:
        """
        rows = rows_of({name: getattr(self, name) for name in MEASURES}, requirements, self.gaps)
        if not self.availability:  # without a result, none can be wrong
            rows = [
                row._replace(text="n/a", is_met=None) if row.counts and row.value == 0 else row
                for row in rows
            ]
        return [*rows, *map(_rule_row, self.rules)]

    def failed_rows(self) -> list[Row]:
        """Return the rows that miss their requirement.

        :meta private:
        """
        rows = self.rows(self.requirements or NO_WRONG_RESULTS)
        applicable = (
            row
            for row in rows
            if self.requirements
            or row.value is not None
            or row.name not in MEASURES
            or (row.counts in self.gaps and not self.rules)  # rules cover what only they know
        )
        return [row for row in applicable if row.is_met is False]

    def headline(self) -> str:
        """Return the result in a few words.

        :meta private:
        """
        if not self.requests:
            return "No requests were sent"
        if not self.availability:
            return NOTHING_SUCCEEDED
        if self.requirements is None and (count := len(self.wrong_results)):
            return pluralize(count, "wrong result", commas=True)
        rows = self.failed_rows()
        if labels := [_in_sentence(row) for row in rows if row.text != NOT_CHECKED]:
            return f"Fails on {join_with_and(labels)}"
        if rows:
            return f"Not checked for {join_with_and([*map(_in_sentence, rows)])}"
        passed = "No wrong results" if self.requirements is None else "Meets every requirement"
        passed = "Every rule holds" if self.requirements is None and self.rules else passed
        doubts = {
            "most requests failed": self.availability < 0.5,
            "every write was refused": 0 < self.refused == self.writes,
            "a queue keeps growing": bool(self.growing),
            "the run is too short to test the staleness": is_too_short_for_staleness(self),
        }
        return next((f"{passed}, but {doubt}" for doubt in doubts if doubts[doubt]), passed)

    def _conditions(self) -> str:
        faults = [f"At {ms / 1000:g} s, {describe_fault(fault)}." for ms, fault in self.faults]
        if (more := len(faults) - FAULTS_SHOWN) > 1:
            faults[FAULTS_SHOWN:] = [f"{more} more faults follow."]
        regions = describe_regions(self.script.design)
        return " ".join([f"{self.coverage[0]}.", *faults, regions]).strip()

    def _remarks(self) -> list[str]:
        gaps = list(self.describe_gaps(self.rows(self.requirements)).values())
        return [*filter(None, remarks_on(self, self.unmet, gaps))]

    def describe_gaps(self, rows: Sequence[Row]) -> dict[str, str]:
        """Return a sentence for each of these rows that wasn't fully checked, by the row's label.

        :meta private:
        """
        sentences = {}
        for row in rows:
            if row.counts is not None and row.counts in self.gaps:
                verdict = "not all checked" if row.value else "not checked"
                sentences[row.label] = f"{row.label} were {verdict}: {self.gaps[row.counts]}."
        return sentences

    def advice(self) -> list[tuple[str, str]]:
        """Return paragraphs for the end of the card, each with a few words to lead it.

        :meta private:
        """
        forgotten = () if self.ok else in_parts(self.script.design.parts)
        return [("Missing yield.", text) for text in dict.fromkeys(forgotten)]


class Comparison:
    """Scorecards side by side. Create one with `compare`."""

    def __init__(self, cards: Mapping[str, Scorecard]) -> None:
        self.cards = dict(cards)
        """The scorecards by name."""

    def __repr__(self) -> str:
        return card_text(_card_of(self.cards))

    def _ipython_display_(self) -> None:
        card_view(self.cards).show()


def compare(*cards: Scorecard | Mapping[str, Scorecard], **named: Scorecard) -> Comparison:
    """Put scorecards side by side, to be printed or shown in a notebook.

    Write `compare(a, b)`, or name the columns, as in `compare(before=a, after=b)` or
    `compare({"no cache": a, "cache": b})`.

    Raises:
        ScenarioError: There are fewer than two scorecards, or something else is among them.
    """
    columns: dict[str, Scorecard] = {}
    for card in (*cards, named):
        items = card.items() if isinstance(card, Mapping) else [(f"Run {len(columns) + 1}", card)]
        columns |= {str(name): value for name, value in items}
    if len(columns) < 2 or not all(isinstance(card, Scorecard) for card in columns.values()):
        raise ScenarioError(
            "compare needs two or more scorecards, as in compare(before=design.run(), "
            "after=other.run())."
        )
    return Comparison(columns)


def _rule_row(rule: CheckedRule) -> Row:
    text = {True: "holds", False: "broken", None: NOT_CHECKED}[rule.holds]
    value = None if rule.holds is None else float(not rule.holds)
    return Row(rule.name, rule.label, value, text, "your rule", bool(rule.holds), None)


def _in_sentence(row: Row) -> str:
    return _lower(row.label) if row.name in MEASURES else f"“{_lower(row.label)}”"


def _lower(text: str) -> str:
    return text[:1].lower() + text[1:]


def _card_of(cards: Mapping[str, Scorecard]) -> Card:
    """Arrange one scorecard or several for display."""
    columns = [{row.name: row for row in c.rows(c.requirements)} for c in cards.values()]
    lines = []
    for name in dict.fromkeys((*MEASURES, *(name for column in columns for name in column))):
        if rows := [column[name] for column in columns if name in column]:
            limits = dict.fromkeys(row.requirement for row in rows if row.requirement)
            cells = [_cell(column.get(name), rows) for column in columns]
            is_correctness = bool(rows[0].counts) or name == "staleness_ms" or name not in MEASURES
            lines.append(Line(rows[0].label, cells, " / ".join(limits), is_correctness))
    parts = dict.fromkeys(part for card in cards.values() for part in card.loads)
    return Card(
        names=[*cards],
        headlines=[(card.headline(), card.ok) for card in cards.values()],
        conditions=[card._conditions() for card in cards.values()],
        lines=lines,
        loads={part: [_load(card, part) for card in cards.values()] for part in parts},
        remarks=[card._remarks() for card in cards.values()],
        examples=[example for example, _ in _examples(cards)],
        advice=[item for card in cards.values() for item in card.advice() if len(cards) == 1],
        groups=[group for name, card in cards.items() for group in _groups(name, card)],
    )


def _groups(run: str, card: Scorecard) -> list[Group]:
    """Format the score of each group of users, if there are several."""
    groups = []
    for name, score in card.groups.items() if len(card.groups) > 1 else ():
        texts = {row.name: row.text for row in rows_of(score._asdict(), None)}
        title = f"{run}: {name}" if run else name
        if name in card.ignored_users:
            title += " (not counted)"
        numbers = (texts[row] for row in ("availability", "p50_ms", "p99_ms"))
        groups.append(Group(title, f"{score.requests:,}", *numbers))
    return groups


def _cell(row: Row | None, rivals: Sequence[Row]) -> Cell:
    if row is None:
        return Cell("n/a", None, is_wrong=False, is_best=False)
    if row.name not in MEASURES:
        return Cell(row.text, row.is_met, is_wrong=False, is_best=False)
    choose = max if MEASURES[row.name].is_minimum else min
    measured = [rival for rival in rivals if rival.value is not None]
    best = choose(measured, key=lambda rival: rival.value or 0, default=row)
    others = [rival.value or 0 for rival in measured if rival.text != best.text]
    noise = NOISE if MEASURES[row.name].is_optional or row.name.endswith("_ms") else 0
    stands_out = any(not math.isclose(value, best.value or 0, rel_tol=noise) for value in others)
    is_best = row.text == best.text and stands_out
    return Cell(row.text, row.is_met, is_wrong=bool(row.counts and row.value), is_best=is_best)


def _load(card: Scorecard, part: str) -> Load | None:
    if (utilization := card.utilization.get(part)) is None:
        return None
    peak = max(utilization, card.peaks[part].utilization) if part in card.peaks else utilization
    return Load(utilization, part == saturated_part(card), peak)


def _examples(cards: Mapping[str, Scorecard]) -> list[tuple[Example, WrongResult]]:
    """List the wrong results, grouped by run and kind."""
    examples = []
    for name, card in cards.items():
        for kind in KINDS:
            results = [wrong for wrong in card.wrong_results if wrong.kind == kind]
            for number, wrong in enumerate(results[:EXAMPLES_MAX], 1):
                title = f"{kind.capitalize()} {number} of {len(results):,}"
                title = f"{name}: {_lower(title)}" if name else title
                examples.append((Example(title, wrong.explanation, is_first=number == 1), wrong))
    return examples


def card_contents(card: Scorecard) -> tuple[Card, list[WrongResult]]:
    """Arrange a scorecard for display, and return the wrong result behind each of its examples."""
    return _card_of({"": card}), [wrong for _, wrong in _examples({"": card})]


def card_view(cards: Mapping[str, Scorecard]) -> "CardView":
    """Return the widget for these scorecards. A single one has the name ""."""
    from clusterlab.views.scorecard.widget import CardView  # noqa: PLC0415 - widgets load slowly

    return CardView(_card_of(cards), [wrong.replay for _, wrong in _examples(cards)])
