"""Finds out which of its assumptions a model needs, by searching without each of them in turn."""

import builtins
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, field, replace
from functools import cache
from itertools import cycle
from typing import Literal, NamedTuple, TypeAlias

from clusterlab._runtime.debugging import skipping_breakpoints
from clusterlab.check.loops.unlucky import reliance_of, with_bad_luck, with_early_timeouts
from clusterlab.check.model.model import Model
from clusterlab.check.model.weakening import Chain, Weakening, weakenings
from clusterlab.check.search.report import ProgressReporter, Report
from clusterlab.check.verdict import Kind
from clusterlab.core.display.words import pluralize
from clusterlab.core.faults import Link
from clusterlab.core.result import Result, Violation
from clusterlab.core.trace import Trace
from clusterlab.fuzz.combined_search import deep_search
from clusterlab.fuzz.complete_search import decisive_search
from clusterlab.fuzz.early_faults import run_with_early_faults
from clusterlab.fuzz.effort import default_effort
from clusterlab.fuzz.loop_search import may_loop
from clusterlab.fuzz.own_lines import following_own_lines
from clusterlab.fuzz.parallel import model_for_seed
from clusterlab.fuzz.report import FuzzReport, Progress, verdict_of
from clusterlab.fuzz.run import SeedRun
from clusterlab.fuzz.shrinker.pipeline import (
    Counterexample,
    ShrunkSchedule,
    endless_schedule,
    shrink_run,
)
from clusterlab.replay.replicas import table

AnswerName: TypeAlias = Literal[
    "needed", "not needed", "not in this search", "can't tell", "no property"
]
FailingRun: TypeAlias = Report | Counterexample | ShrunkSchedule

HEADINGS = ("Assumption", "Without it", "Needed for safety?", "Needed for progress?")
SHRINK_STEPS_MAX = 60_000
LOOP_SEEDS_MIN = 60


class Answer(NamedTuple):
    """Whether one kind of property needs an assumption."""

    verdict: AnswerName
    explanation: str = ""
    """The violation, or the reason why the search can't tell."""
    counterexample: FailingRun | None = None
    """The run that fails without the assumption. Pass it to `show`."""


class Row(NamedTuple):
    """What the searches without one assumption found."""

    assumption: str
    instead: str
    safety: Answer
    progress: Answer

    def answers(self) -> dict[Kind, Answer]:
        """Return both answers."""
        return {"safety": self.safety, "progress": self.progress}

    def caption(self, kind: Kind) -> str:
        """Introduce the explanation of one answer."""
        outcome = "fails" if self.answers()[kind].verdict == "needed" else "is undecided"
        return f"If {self.instead}, {kind} {outcome}:"


@dataclass
class AssumptionsReport(Result):
    """The result of `check_assumptions`. It is `ok` if the model passes as it was declared."""

    declared: FuzzReport
    """The report of the search under all the assumptions."""
    rows: list[Row] = field(default_factory=list)
    """A row for each assumption that was dropped. There are none unless `declared` is `ok`."""
    counterexample: FailingRun | None = None
    """The failing run, if the model fails even as declared."""
    interrupted: bool = False
    runs: int = field(default=0, repr=False, kw_only=True)
    """The size of each search that the model checker didn't decide.

    :meta private:
    """

    @builtins.property
    def ok(self) -> bool:
        """Whether the model passed under its own assumptions, and all searches ended."""
        return self.declared.ok and not self.interrupted

    @builtins.property
    def violation(self) -> Violation | None:
        """The violation under the model's own assumptions."""
        return (self.declared if self.counterexample is None else self.counterexample).violation

    @builtins.property
    def trace(self) -> Trace | None:
        """The run of that violation."""
        return (self.declared if self.counterexample is None else self.counterexample).trace

    @builtins.property
    def coverage(self) -> tuple[str, ...]:
        """What the search under all the assumptions covered."""
        return self.declared.coverage

    @builtins.property
    def property(self) -> str | None:
        """The name of the property that is violated as declared."""
        return self.violation and self.violation.property

    @builtins.property
    def explanation(self) -> str:
        """The explanation of that violation."""
        return self.violation.explanation if self.violation else ""

    def headline(self) -> str:
        """Return the verdict on the model as it was declared, and why there may be no table."""
        if self.violation is not None:
            is_progress = _kind_of(self.property, self.declared.fuzzed) == "progress"
            claim = self.declared.progress if is_progress else self.declared.safety
            return (
                f"VIOLATED even as declared: {self.property}. Assumptions: {claim.assumptions}.\n"
                f"  {self.explanation}\n"
                "No assumption was dropped. Fix the algorithm, or assume more."
            )
        if not self.declared.ok:
            return f"{self.declared}\nNo assumption was dropped, because that isn't a pass."
        verdict = "INTERRUPTED, so the table is incomplete. " if self.interrupted else ""
        return f"{verdict}As declared, no property was violated.\n{verdict_of(self.declared)}"

    def notes(self) -> list[str]:
        """Return what a reader must know to interpret the table."""
        answers = [(row, answer) for row in self.rows for answer in row.answers().values()]
        verdicts, notes = {answer.verdict for _, answer in answers}, []
        if "not needed" in verdicts:
            notes.append(
                '"Not needed" means that the model checker tried every run of this cluster. A '
                "larger cluster or another workload might still need the assumption."
            )
        if "not in this search" in verdicts:
            runs = pluralize(self.runs, "run", commas=True)
            notes.append(
                f'"Not in this search" is no proof: a search that started with {runs} found no '
                "violation, but a longer one or a larger cluster might."
            )
        if "no property" in verdicts:
            notes.append("Safety is stated with `always`, and progress with `eventually`.")
        if any(row.assumption == "no crashes" and a.verdict == "needed" for row, a in answers):
            notes.append("A property sees crashed nodes too, unless it looks only at `state.up`.")
        return notes

    def explain(self, link: Callable[[Row, Kind], str] = lambda *_: "") -> str:
        """Return the verdict, the table and its violations.

        Args:
            link: Returns a line that says where to find a counterexample.
        """
        if not self.rows:
            return self.headline()
        cells = [
            [row.assumption, row.instead, *map(_cell, row.answers().values())] for row in self.rows
        ]
        details = [
            "\n  ".join(filter(None, [row.caption(kind), answer.explanation, link(row, kind)]))
            for row in self.rows
            for kind, answer in row.answers().items()
            if answer.explanation
        ]
        parts = [self.headline()], table([list(HEADINGS), *cells]), details, self.notes()
        return "\n\n".join("\n".join(lines) for lines in parts if lines)

    def __str__(self) -> str:
        return self.explain()


def _cell(answer: Answer) -> str:
    return "YES" if answer.verdict == "needed" else answer.verdict


@skipping_breakpoints()
@following_own_lines()
def search_assumptions(
    models: Sequence[Model], runs: int | None, *, first_seed: int = 0, workers: int = 1
) -> AssumptionsReport:
    """Run the deep search on some models, and again without each of their assumptions."""
    may_end_early = runs is None
    if runs is None:
        runs, is_short = default_effort(models)
        workers = min(workers, 1) if is_short else workers
    searcher = _Searcher(runs, first_seed=first_seed, workers=workers, may_end_early=may_end_early)
    try:
        declared = searcher.decide(models)
        if declared is None:
            declared = searcher.search(models, check_determinism=True)
        report = AssumptionsReport(declared, runs=runs)
        try:
            if report.declared.ok:
                report.rows.extend(searcher.rows(models))
                report.rows.extend(searcher.rows_about_loops(report.declared))
            elif report.declared.violation is not None:
                report.counterexample = searcher.shrink(report.declared)
        except KeyboardInterrupt:
            report.interrupted = True
    finally:
        searcher.reporter.finish()
    report.interrupted |= report.declared.interrupted
    return report


class _Searcher:
    """Runs searches of the same size, and shows their progress."""

    def __init__(self, runs: int, *, first_seed: int, workers: int, may_end_early: bool) -> None:
        self._runs, self._first_seed, self._workers = runs, first_seed, workers
        self._may_end_early = may_end_early
        self._stage = "As declared"
        self.reporter = ProgressReporter(True)

    def decide(self, models: Sequence[Model]) -> FuzzReport | None:
        """Return the report of a short search, if that makes `search` unnecessary."""
        if not self._may_end_early:
            return None
        self._show("model checking")
        return decisive_search(models, self._runs, first_seed=self._first_seed)

    def search(self, models: Sequence[Model], *, check_determinism: bool = False) -> FuzzReport:
        def show(progress: Progress) -> None:
            count = f"run {progress.seeds:,} of {progress.seeds_max:,}"
            self._show(progress.activity or count, is_news=bool(progress.activity))

        self._show("searching")
        return deep_search(
            models,
            self._runs,
            progress=show,
            check_determinism=check_determinism,
            first_seed=self._first_seed,
            workers=self._workers,
        )

    def shrink(self, report: FuzzReport) -> FailingRun:
        if report.counterexample is not None:
            return report.counterexample
        if report.run is None:  # its rerun was interrupted
            raise KeyboardInterrupt
        return self._shrink_run(model_for_seed(report.fuzzed, report.run.seed), report.run)

    def _shrink_run(self, model: Model, run: SeedRun) -> FailingRun:
        self._show("shrinking a failing run")
        return shrink_run(model, run, steps_max=SHRINK_STEPS_MAX, search_s=0)

    def rows(self, models: Sequence[Model]) -> Iterator[Row]:
        """Follow each chain of weakenings up to the first assumption that is needed."""
        for chains in _matching_chains(models):
            for steps in zip(*chains, strict=True):
                row = self._row(steps)
                yield row
                if "needed" in (row.safety.verdict, row.progress.verdict):
                    break

    def rows_about_loops(self, declared: FuzzReport) -> Iterator[Row]:
        """Drop what all progress assumes: that timeouts get long enough, and that luck turns.

        No model declares these assumptions, so each gets a row only if it is needed.
        """
        # The search of the model as declared has already tried such timeouts and choices.
        safety = self._answer(declared, "safety")
        reliances = [(model, reliance_of(model)) for model in declared.fuzzed if may_loop(model)]
        timed = [m for m, uses in reliances if uses.timeouts_ms and m.faults.delay_max_ms is None]
        random = [model for model, uses in reliances if uses.has_randomness]
        for assumption, instead, suitable, search in (
            ("partial synchrony", "timeouts keep firing too early", timed, with_early_timeouts),
            ("fair randomness", "random choices never change", random, with_bad_luck),
        ):
            if not suitable:
                continue
            self._stage = f"If {instead}"
            self._show("looking for a loop")
            count = max(LOOP_SEEDS_MIN, self._runs // len(suitable))
            seeds = range(self._first_seed, self._first_seed + count)
            if run := next(filter(None, (search(model, seeds) for model in suitable)), None):
                progress = _needed(endless_schedule(run.violation, run.trace))
                yield Row(assumption, instead, safety, progress)

    def _row(self, steps: Sequence[Weakening]) -> Row:
        """Answer for both kinds of properties, with a single deep search if that finds nothing."""
        self._stage = f"If {steps[0].instead}"
        search_all = cache(lambda: self._finished_search([step.model for step in steps]))

        def answer(kind: Kind) -> Answer:
            own = [step._replace(model=_only(kind, step.model)) for step in steps]
            if kind == "progress" and not (own := [step for step in own if step.model.properties]):
                return Answer("no property")
            if (decided := self.decide([step.model for step in own])) is not None:
                if decided.interrupted:
                    raise KeyboardInterrupt
                if decided.ok or _kind_of(decided.property, decided.fuzzed) == kind:
                    return self._answer(decided, kind)
            if (run := self._break_links(own, kind)) is not None:
                return _needed(run)
            report = search_all()
            if not report.ok and _kind_of(report.property, report.fuzzed) != kind:
                report = self._finished_search([step.model for step in own])
            return self._answer(report, kind)

        return Row(steps[0].assumption, steps[0].instead, answer("safety"), answer("progress"))

    def _break_links(self, steps: Sequence[Weakening], kind: Kind) -> FailingRun | None:
        """Break the assumption on all links from the start, since a short run outruns faults."""
        trials = [(step.model, link) for step in steps for link in step.conditions]
        for number, (model, link) in zip(range(self._runs), cycle(trials)):
            if not model.faults.allows(Link):
                continue
            self._show(f"early faults, run {number + 1:,} of {self._runs:,}")
            run = run_with_early_faults(model, self._first_seed + number, link)
            if run.violation is not None and _kind_of(run.violation.property, [model]) == kind:
                return self._shrink_run(model, run)
        return None

    def _finished_search(self, models: Sequence[Model]) -> FuzzReport:
        report = self.search(models)
        if report.interrupted:
            raise KeyboardInterrupt
        return report

    def _answer(self, report: FuzzReport, kind: Kind) -> Answer:
        if _kind_of(report.property, report.fuzzed) == kind:
            return _needed(self.shrink(report))
        if report.violation is not None:
            reason = f"{report.property} is violated before progress can be checked."
        elif not report.ok:
            reason = str(report).partition(" Assumptions: ")[0]
        elif kind == "progress" and not report.progress.evidence:
            reason = "No run checked liveness. Use more runs."
        elif kind == "safety" and not report.safety.has_property:
            return Answer("no property")
        else:
            return Answer("not needed" if report.is_complete else "not in this search")
        return Answer("can't tell", reason)

    def _show(self, activity: str, *, is_news: bool = False) -> None:
        line = f"{self.reporter.seconds:.0f} s. {self._stage}: {activity}"
        self.reporter.update(line, is_news=is_news)


def _matching_chains(models: Sequence[Model]) -> list[list[Chain]]:
    """Group the chains of all models that drop the same assumptions."""
    groups: dict[tuple[str, ...], list[Chain]] = {}
    for chain in (chain for model in models for chain in weakenings(model)):
        groups.setdefault(tuple(step.assumption for step in chain), []).append(chain)
    return list(groups.values())


def _needed(run: FailingRun) -> Answer:
    assert run.violation is not None
    return Answer("needed", f"{run.property}: {run.violation.explanation}", run)


def _only(kind: Kind, model: Model) -> Model:
    """Keep one kind of property. An exception in a handler still fails a run."""
    properties = tuple(prop for prop in model.properties if _kind_of(prop.name, [model]) == kind)
    return replace(model, properties=properties, spec=model.spec if kind == "safety" else None)


def _kind_of(name: str | None, models: Sequence[Model]) -> Kind | None:
    """Return the kind of the property with this name."""
    if name is None:
        return None
    properties = (prop for model in models for prop in model.properties)
    is_liveness = any(prop.name == name and prop.kind == "eventually" for prop in properties)
    return "progress" if is_liveness else "safety"
