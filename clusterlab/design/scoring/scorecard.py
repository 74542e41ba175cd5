"""The result of running a design, and the comparison of several."""

from __future__ import annotations

import math
from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from clusterlab.core.display.sentences import join_with_and
from clusterlab.core.errors import ScenarioError
from clusterlab.core.faults import Fault
from clusterlab.core.naming.lookup import check_name
from clusterlab.core.result import Result, Violation
from clusterlab.design.scoring.blueprint import describe_fault
from clusterlab.design.scoring.meters import (
    BOTTLENECK_UTILIZATION,
    PartLoad,
    busiest,
    describe_bottleneck,
)
from clusterlab.design.scoring.rows import (
    MEASURES,
    NO_WRONG_RESULTS,
    NOT_CHECKED,
    Requirements,
    Row,
    rows_of,
)
from clusterlab.design.scoring.simulation import Script
from clusterlab.design.scoring.wrong_results import KINDS, Kind, WrongResult
from clusterlab.views.scorecard.card import Card, Cell, Example, Line, Load, card_text

if TYPE_CHECKING:
    from clusterlab.views.cluster_view import ClusterView

EXAMPLES_MAX = 200
"""How many wrong results of each kind one can step through on a card."""
NOISE = 0.05
"""A comparison doesn't name the best latency or lag if the others are within this fraction."""
FAULTS_SHOWN = 4
ERRORS_SHOWN_BELOW = 0.99
"""Below this availability, the card names the most common error even if no requirement fails."""
NOTHING_SUCCEEDED = "No request succeeded"


@dataclass(frozen=True, kw_only=True, repr=False)
class Scorecard(Result):
    """How a design did in `Design.run`. Print it, or let a notebook show it as a card.

    A number is None if the run couldn't measure it, such as the hit rate without a cache. `ok` says
    whether the design met its requirements, or, if there are none, was checked and had no wrong
    result. A run in which no request succeeded is never `ok`.
    """

    seconds: float
    faults: tuple[tuple[float, Fault], ...]
    requirements: Requirements | None
    requests: int
    """The number of requests after the warm-up."""
    p50_ms: float | None
    """The median latency of the requests that succeeded, including their retries."""
    p99_ms: float | None
    availability: float | None
    """The fraction of the requests that succeeded."""
    machines: int
    hit_rate: float | None
    lag: int | None
    """The most records by which the consumers were behind the log."""
    stale_reads: int | None
    staleness_ms: float
    """The longest time for which a value had been overwritten when it was read."""
    lost_writes: int | None
    """The acknowledged writes that are gone at the end, including lost updates and lost jobs."""
    duplicated_effects: int | None
    invalid_results: int | None
    """In a challenge, the results that break one of its rules, such as a seat sold twice."""
    wrong_results: tuple[WrongResult, ...]
    """The stale reads, then the lost writes, and then the duplicated effects."""
    _script: Script = field(compare=False)
    _errors: Counter[str] = field(hash=False)
    _loads: Mapping[str, PartLoad] = field(hash=False)
    _gaps: Mapping[Kind, str] = field(hash=False)
    _warm_up_seconds: float = 0
    _unfinished_jobs: int = 0
    _abandoned_jobs: int = 0

    @property
    def utilization(self) -> dict[str, float]:
        """For each part with a limited capacity, the utilization of its busiest machine."""
        return {part: load.utilization for part, load in self._loads.items()}

    @property
    def bottleneck(self) -> str | None:
        """The busiest part, which is saturated or would be first if the load grew."""
        return busiest(self._loads)

    @property
    def unmet(self) -> tuple[str, ...]:
        """The names of the requirements that the design didn't meet, such as `p99_ms`."""
        return tuple(row.name for row in self._failed_rows())

    @property
    def ok(self) -> bool:
        """Whether some request succeeded, and every requirement was met."""
        return bool(self.availability) and not self.unmet

    @property
    def violation(self) -> Violation | None:
        """The first requirement that wasn't met."""
        if self.availability == 0:
            return Violation("Availability", f"{NOTHING_SUCCEEDED}. {self._common_error()}")
        for row in self._failed_rows() if self.requests else ():
            example = next((w.explanation for w in self.wrong_results if w.kind == row.counts), "")
            example = example or " ".join(self._describe_gaps([row]))
            return Violation(row.label, f"{row.text} ({row.requirement}). {example}".strip())
        return None

    @property
    def coverage(self) -> tuple[str, ...]:
        """What was run."""
        warm_up = self._warm_up_seconds
        after = f", after a warm-up of {warm_up:g} s" if warm_up else ""
        return (f"{self.requests:,} requests in {self.seconds - warm_up:g} s{after}",)

    def replay(self, kind: str | None = None, number: int = 0) -> ClusterView:
        """Show the requests that caused a wrong result.

        Args:
            kind: "stale read", "lost write" or "duplicated effect". The default is any kind.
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
        _display({"": self})

    def _rows(self, requirements: Requirements | None) -> list[Row]:
        return rows_of({name: getattr(self, name) for name in MEASURES}, requirements, self._gaps)

    def _failed_rows(self) -> list[Row]:
        rows = self._rows(self.requirements or NO_WRONG_RESULTS)
        applicable = (
            row
            for row in rows
            if self.requirements or row.value is not None or row.counts in self._gaps
        )
        return [row for row in applicable if row.is_met is False]

    def _headline(self) -> str:
        if not self.requests:
            return "No requests were sent"
        if not self.availability:
            return NOTHING_SUCCEEDED
        if self.requirements is None and (count := len(self.wrong_results)):
            return f"{count:,} wrong result{'s' * (count > 1)}"
        rows = self._failed_rows()
        if labels := [_lower(row.label) for row in rows if row.text != NOT_CHECKED]:
            return f"Fails on {join_with_and(labels)}"
        if rows:
            return f"Not checked for {join_with_and([_lower(row.label) for row in rows])}"
        passed = "No wrong results" if self.requirements is None else "Meets every requirement"
        return f"{passed}, but most requests failed" if self.availability < 0.5 else passed

    def _conditions(self) -> str:
        faults = [f"At {ms / 1000:g} s, {describe_fault(fault)}." for ms, fault in self.faults]
        if (more := len(faults) - FAULTS_SHOWN) > 1:
            faults[FAULTS_SHOWN:] = [f"{more} more faults follow."]
        return " ".join([f"{self.coverage[0]}.", *faults])

    def _remarks(self) -> list[str]:
        jobs = {
            "Jobs still queued when the run gave up waiting": self._unfinished_jobs,
            "Jobs set aside as dead letters": self._abandoned_jobs,
        }
        remarks = [f"{text}: {count:,}." for text, count in jobs.items() if count]
        if "availability" in self.unmet or (self.availability or 0) < ERRORS_SHOWN_BELOW:
            remarks.append(self._common_error())
        if 0 < (last_ms := max((ms for ms, _ in self.faults), default=0)) <= self.seconds:
            remarks.append(
                f"The last fault comes after only {last_ms:g} ms. Times of faults are in ms, so "
                f"write {last_ms * 1000:.0f} if you meant seconds."
            )
        remarks += self._describe_gaps(self._rows(self.requirements))
        has_handler = any(getattr(part, "handler", None) for part in self._script.design.parts)
        if has_handler and self.invalid_results is None:
            remarks.append("Your handler's own rules, such as a limit on sales, are not checked.")
        bottleneck = describe_bottleneck(self._loads, "was")
        return [*filter(None, [bottleneck, *remarks])]

    def _common_error(self) -> str:
        for error, count in self._errors.most_common(1):
            text = f"The most common error was “{error}”, for {count:,} request{'s' * (count > 1)}."
            design = self._script.design
            for part in design.parts:
                if error == f"{part.name} timed out" and design.targets(part):
                    text += f" The cause may be {part.name} itself, or a part that it waits for."
            return text
        return ""

    def _describe_gaps(self, rows: Sequence[Row]) -> list[str]:
        return [
            f"{row.label} were not {'all ' * bool(row.value)}checked: {self._gaps[row.counts]}."
            for row in rows
            if row.counts is not None and row.counts in self._gaps
        ]

    def _advice(self) -> list[tuple[str, str]]:
        """Return paragraphs for the end of the card, each with a few words to lead it."""
        return []


class Comparison:
    """Scorecards side by side. Create one with `compare`."""

    def __init__(self, cards: Mapping[str, Scorecard]) -> None:
        self.cards = dict(cards)
        """The scorecards by name."""

    def __repr__(self) -> str:
        return card_text(_card_of(self.cards))

    def _ipython_display_(self) -> None:
        _display(self.cards)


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


def _lower(text: str) -> str:
    return text[:1].lower() + text[1:]


def _card_of(cards: Mapping[str, Scorecard]) -> Card:
    """Arrange one scorecard or several for display."""
    columns = [{row.name: row for row in c._rows(c.requirements)} for c in cards.values()]
    lines = []
    for name, measure in MEASURES.items():
        if rows := [column[name] for column in columns if name in column]:
            limits = dict.fromkeys(row.requirement for row in rows if row.requirement)
            cells = [_cell(column.get(name), rows) for column in columns]
            is_correctness = bool(measure.counts) or name == "staleness_ms"
            lines.append(Line(measure.label, cells, " / ".join(limits), is_correctness))
    parts = dict.fromkeys(part for card in cards.values() for part in card._loads)
    return Card(
        names=[*cards],
        headlines=[(card._headline(), card.ok) for card in cards.values()],
        conditions=[card._conditions() for card in cards.values()],
        lines=lines,
        loads={part: [_load(card, part) for card in cards.values()] for part in parts},
        remarks=[card._remarks() for card in cards.values()],
        examples=[example for example, _ in _examples(cards)],
        advice=[item for card in cards.values() for item in card._advice() if len(cards) == 1],
    )


def _cell(row: Row | None, rivals: Sequence[Row]) -> Cell:
    if row is None:
        return Cell("n/a", None, is_wrong=False, is_best=False)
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
    return Load(utilization, part == card.bottleneck and utilization >= BOTTLENECK_UTILIZATION)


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


def _display(cards: Mapping[str, Scorecard]) -> None:
    from clusterlab.views.scorecard.widget import CardView  # noqa: PLC0415 - widgets load slowly

    CardView(_card_of(cards), [wrong.replay for _, wrong in _examples(cards)]).show()
