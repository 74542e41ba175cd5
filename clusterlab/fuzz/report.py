"""The fuzzer's report, which summarizes the results of all seeds.

Most bugs are triggered by just a few conditions at once (Kuhn, Wallace and Gallo, "Software Fault
Interactions and Implications for Software Testing", 2004), such as a snapshot during a membership
change, or a leadership transfer while a process is paused. The report therefore includes pairwise
coverage: which features and faults occurred together in the same run.
"""

import builtins
from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from itertools import combinations
from typing import Any, Literal, NamedTuple, TypeAlias

from clusterlab.check.model.model import Model
from clusterlab.check.search.report import ProgressReporter, Report
from clusterlab.check.vacuity import describe_vacuous, require_all_applicable
from clusterlab.core.errors import ScenarioError
from clusterlab.core.naming.aliases import aliases
from clusterlab.core.naming.old_shapes import also_unpacks_as
from clusterlab.core.result import Result, Violation
from clusterlab.core.trace import Trace
from clusterlab.fuzz.diagnosis import debug_command, diagnose
from clusterlab.fuzz.effort import Effort
from clusterlab.fuzz.line_coverage import SourceLine, unexecuted_ranges
from clusterlab.fuzz.run import SeedRun, SeedVerdict, runner_for
from clusterlab.fuzz.shrinker.pipeline import STEPS_MAX
from clusterlab.fuzz.trial import ModelLike, as_model
from clusterlab.histories.verdict import pluralize
from clusterlab.replay.diagnosis import Diagnosis

SHOWN, LETTERS_MAX = 8, 300
PAIRS_SHOWN = 5


def pairs_of(names: Iterable[str]) -> Iterator[tuple[str, str]]:
    """All pairs of names, in alphabetical order."""
    return combinations(sorted(set(names)), 2)


@also_unpacks_as(4)
class Progress(NamedTuple):
    """A snapshot of the fuzzer's progress."""

    seeds: int
    of: int | None
    """The total number of seeds to run, or None if the fuzzer runs for a fixed time."""
    violations: int
    """The number of seeds that have violated a property."""
    seconds: float
    of_seconds: float = 0.0

    def __str__(self) -> str:
        bad = f"{self.violations:,} failed" if self.violations else "none failed"
        speed = self.seeds / self.seconds if self.seconds else 0.0
        if self.of is None:
            return f"{self.seconds:.0f} of {self.of_seconds:.0f} s, {self.seeds:,} seeds, {bad}"
        return f"{self.seeds:,} of {self.of:,} seeds, {bad}, {speed:.0f} seeds/s"


ProgressHook: TypeAlias = "Callable[[Progress], None] | Literal[True] | None"


class Broken(NamedTuple):
    """A violated property, with the number of failing seeds and the first failing seed."""

    property: str
    seeds: int
    first: int
    explanation: str


@aliases(hygiene="determinism_problems", trials="fuzzed")
@dataclass
class FuzzReport(Result):
    """The result of fuzzing. Print it for a summary. It is truthy if the check passed."""

    seeds: int
    of: int | None
    """The number of seeds requested, or None if the fuzzer ran for a fixed time."""
    broken: list[Broken]
    """The properties that were violated, ordered by their first failing seed."""
    reached: dict[str, int]
    """For each `sometimes` and `eventually` property, the number of seeds that satisfied it."""
    never: tuple[str, ...]
    """The `sometimes` conditions that no seed satisfied. If there are any, the check is vacuous."""
    fired: dict[str, int]
    """The number of times each kind of fault occurred, over all seeds."""
    operations: dict[str, int]
    undecided: list[int]
    """The seeds whose histories were too complex for the linearizability checker."""
    failed: list[int]
    """The seeds that violated a property."""
    events: int
    seconds: float
    names: tuple[str, ...] = ()
    """The names of the protocol's features and of all faults that occurred."""
    met: dict[tuple[str, str], int] = field(default_factory=dict, repr=False)
    """For each pair of `names`, the number of seeds in which both occurred."""
    unrun: tuple[str, ...] = ()
    """Protocol source lines that no sampled seed executed, such as "raft/log.py 88-90"."""
    determinism_problems: tuple[str, ...] = ()
    """Problems found by the determinism check, such as nondeterministic handlers."""
    work_s: float = 0.0
    """The total CPU time of all seeds, in seconds."""
    places: dict[str, int] = field(default_factory=dict)
    """The number of seeds run by each worker or machine, if seeds ran in parallel."""
    interrupted: bool = False
    run: SeedRun | None = field(default=None, repr=False)
    """The first failing seed, rerun to record its trace."""
    unchecked: tuple[str, ...] = ()
    """The properties or specs that had nothing to check, with reasons.

    They also make the check vacuous.
    """
    fuzzed: tuple[ModelLike, ...] = field(default=(), repr=False, compare=False)
    """The models that were fuzzed."""

    effort: Effort = field(default_factory=Effort, kw_only=True)
    """How many elections, restarts and guided runs there were."""
    models: tuple[str, ...] = field(default=(), kw_only=True)
    """A summary of each bounded model that `deep_search` explored."""
    counterexample: Report | None = field(default=None, repr=False, kw_only=True)
    """The model checker's report, if it found a violation that the fuzzer missed."""

    @builtins.property  # the `property` attribute below shadows the built-in
    def ok(self) -> bool:
        """Whether every seed ran and passed, and the check was not vacuous."""
        wrong = (
            self.broken
            or self.never
            or self.unchecked
            or self.undecided
            or self.determinism_problems
        )
        return self.seeds > 0 and not (wrong or self.interrupted) and self.counterexample is None

    @builtins.property
    def violation(self) -> Violation | None:
        """The first violation of the first failing seed, or the model checker's violation."""
        if self.counterexample is not None:
            return self.counterexample.violation
        if self.run is not None and self.run.violations:
            return self.run.violation
        return Violation(self.broken[0].property, self.explanation) if self.broken else None

    @builtins.property
    def coverage(self) -> tuple[str, ...]:
        """The number of seeds and faults, and each bounded model that was explored."""
        faults = sum(self.fired.values())
        return (f"{pluralize(self.seeds, 'seed')} with {pluralize(faults, 'fault')}", *self.models)

    @builtins.property
    def seed(self) -> int | None:
        """The first seed that violated a property."""
        return self.failed[0] if self.failed else None

    @builtins.property
    def property(self) -> str | None:
        """The name of the first violated property."""
        if self.counterexample is not None:
            return self.counterexample.property
        return self.broken[0].property if self.broken else None

    @builtins.property
    def explanation(self) -> str:
        """The explanation of the first violation."""
        if self.counterexample is not None:
            return self.counterexample.explanation
        return self.broken[0].explanation if self.broken else ""

    @builtins.property
    def trace(self) -> Trace | None:
        """The trace of the first failing seed, up to the violation."""
        if self.counterexample is not None:
            return self.counterexample.trace
        return self.run.trace if self.run is not None else None

    @builtins.property
    def seeds_per_s(self) -> float:
        """The number of seeds per second, across all workers."""
        return self.seeds / self.seconds if self.seconds else 0.0

    def diagnose(self, *, steps_max: float = STEPS_MAX) -> Diagnosis:
        """Shrink the first failing seed, and explain which steps and lines are suspect.

        Args:
            steps_max: The limit on shrinking, as the number of steps to simulate in all attempts.

        Raises:
            ScenarioError: If no property was violated.
        """
        if self.counterexample is not None:
            return self.counterexample.diagnose()
        if self.run is None or not self.fuzzed:
            raise ScenarioError(
                "This report has no failing run to diagnose. Print the report to see its result."
            )
        seed = self.run.seed
        command = debug_command(self.fuzzed, seed, steps_max)
        model = self.fuzzed[seed % len(self.fuzzed)]
        return diagnose(model, self.run, steps_max=steps_max, command=command)

    def require(self, *, steps_max: float = STEPS_MAX) -> None:
        """Raise AssertionError with the whole report unless the check passed. Use this in tests.

        Args:
            steps_max: See `diagnose`.
        """
        __tracebackhide__ = True  # pytest then points to the caller
        if self.ok:
            return
        text = str(self)
        if self.run is not None or self.counterexample is not None:
            try:
                text = f"{self.diagnose(steps_max=steps_max)}\n\n{text}"
            except ScenarioError as error:
                text += f"\nThe failure could not be shrunk. {error}"
        raise AssertionError(text)

    def __bool__(self) -> bool:
        return self.ok

    def __str__(self) -> str:
        return self.explain()

    def explain(self) -> str:
        """Return the verdict, the violated properties, and the statistics of all seeds."""
        lines = [self._headline()]
        for violation in self.broken:
            seeds = f"{violation.seeds:,} of {self.seeds:,} seeds, first at seed {violation.first}"
            lines.append(f"  {violation.property} ({seeds}): {_short(violation.explanation)}")
        lines += [f"Determinism problem: {sentence}" for sentence in self.determinism_problems]
        if self.undecided:
            lines.append(
                f"Seeds whose histories were too complex to check: {_some(self.undecided)}."
            )
        lines.append(f"Faults injected: {_counts(self.fired) or 'none'}.")
        lines.append(f"Operations: {_counts(self.operations) or 'none'}.")
        lines += self.effort.lines()
        if self.reached:
            lines.append(f"Conditions reached (number of seeds): {_counts(self.reached)}.")
        if self.met:
            lines.append(self._coverage_line())
        if self.never:
            lines.append(f"Conditions never reached: {', '.join(self.never)}.")
        if self.unrun:
            lines.append(f"Lines never executed (sampling 1 seed in 10): {_some(self.unrun)}.")
        lines.append(
            f"Ran {pluralize(self.seeds, 'seed')} and {self.events:,} events in {self.seconds:.1f} "
            f"s ({self.seeds_per_s:.0f} seeds/s)."
        )
        if self.places:
            lines.append(self._speedup_line())
        if self.models:
            lines += ["Model checking:", *(f"  {model}" for model in self.models)]
        if self.counterexample is not None:
            lines.append(str(self.counterexample.story()))
        return "\n".join(lines)

    def _speedup_line(self) -> str:
        kinds = Counter(place.split()[0] for place in self.places)
        workers = " and ".join(pluralize(number, kind) for kind, number in kinds.items())
        summary = f"{workers} used {self.work_s:.1f} s of CPU time in {self.seconds:.1f} s"
        if self.work_s < self.seconds:
            return f"{summary}. A single process on an idle core would be faster."
        return f"{summary}, {self.work_s / self.seconds:.1f} times as fast as one process."

    def table(self) -> str:
        """Return a table that counts the seeds for each pair of features and faults.

        Each column number refers to the row with the same number.
        """
        width = len(str(max([*self.met.values(), len(self.names)])))
        wide = max(map(len, self.names), default=0)
        head = " ".join(str(number).rjust(width) for number in range(1, len(self.names)))
        lines = [f"{'':{wide + 4}}{head}"]
        for row, name in enumerate(self.names):
            cells = (self.met.get((other, name), ".") for other in self.names[:row])
            counts = " ".join(str(cell).rjust(width) for cell in cells)
            lines.append(f"{row + 1:2} {name:{wide}} {counts}".rstrip())
        return "\n".join(lines)

    @builtins.property
    def never_met(self) -> list[tuple[str, str]]:
        """The pairs of features and faults that never occurred in the same run."""
        return [pair for pair in pairs_of(self.names) if pair not in self.met]

    def _coverage_line(self) -> str:
        missing = self.never_met
        text = f"Pairwise coverage: {len(self.met):,} of {len(self.met) + len(missing):,} pairs"
        if not missing:
            return f"{text} of features and faults."
        examples = "; ".join(" and ".join(pair) for pair in missing[:PAIRS_SHOWN])
        more = f"; and {len(missing) - PAIRS_SHOWN} more" if len(missing) > PAIRS_SHOWN else ""
        return f"{text} of features and faults. Not covered: {examples}{more}."

    def _headline(self) -> str:
        suffix = f" INTERRUPTED after {self.seeds:,}" if self.interrupted else ""
        if suffix:
            suffix += " seeds." if self.of is None else f" of {self.of:,}."
        if self.broken:
            return f"VIOLATED by {len(self.failed):,} of {self.seeds:,} seeds.{suffix}"
        if self.counterexample is not None:
            return f"VIOLATED in a bounded model: {self.property}: {_short(self.explanation)}"
        if not self.seeds:
            return f"NO RESULT: no seed finished.{suffix}"
        if self.unchecked:
            return (
                f"VACUOUS: nothing was violated, but {'; '.join(self.unchecked)}. Check that the "
                f"cluster makes progress and that its clients have work to do.{suffix}"
            )
        if self.never:
            return (
                "VACUOUS: nothing was violated, but these conditions were never reached in "
                f"{self.seeds:,} seeds: {', '.join(self.never)}. Give the clients more work, or "
                f"run more seeds.{suffix}"
            )
        if self.determinism_problems:
            return f"UNRELIABLE: nothing was violated, but the determinism check failed.{suffix}"
        if self.undecided:
            return (
                "INCONCLUSIVE: nothing was violated, but the histories of "
                f"{pluralize(len(self.undecided), 'seed')} were too complex to check.{suffix}"
            )
        return f"All properties HELD in all {self.seeds:,} seeds.{suffix}"

    def as_json(self) -> dict[str, Any]:
        """The report without its trace, for `--json`."""
        return {
            "ok": self.ok,
            "broken": [violation._asdict() for violation in self.broken],
            "seeds": self.seeds,
            "of": self.of,
            "reached": self.reached,
            "never": self.never,
            "fired": self.fired,
            "operations": self.operations,
            "undecided": self.undecided,
            "failed": self.failed,
            "events": self.events,
            "seconds": round(self.seconds, 3),
            "names": self.names,
            "unrun": self.unrun,
            "hygiene": self.determinism_problems,
            "work_s": self.work_s,
            "places": self.places,
            "interrupted": self.interrupted,
            "unchecked": self.unchecked,
            "effort": self.effort._asdict(),
            "models": self.models,
            "counterexample": None if self.counterexample is None else str(self.counterexample),
            "met": [[*pair, seeds] for pair, seeds in self.met.items()],
        }

    def _repr_mimebundle_(self, **_: Any) -> dict[str, str]:
        return {"text/plain": str(self)}


def _counts(counts: dict[str, int]) -> str:
    return ", ".join(f"{name} {number:,}" for name, number in counts.items() if number)


def _some(several: Sequence[int | str]) -> str:
    more = f" and {len(several) - SHOWN} more" if len(several) > SHOWN else ""
    return ", ".join(map(str, several[:SHOWN])) + more


def _short(sentence: str) -> str:
    """Truncate a long explanation, which may quote a log with a hundred entries."""
    return sentence if len(sentence) <= LETTERS_MAX else f"{sentence[:LETTERS_MAX]} ..."


@aliases(trials="models")
class ReportBuilder:
    """Collects the results of individual seeds and builds the report."""

    def __init__(
        self, of: int | None, seconds: float, models: Sequence[ModelLike], progress: ProgressHook
    ) -> None:
        self._of = of
        self._of_seconds = seconds
        self._given = tuple(models)
        self._models = tuple(map(as_model, models))
        self._features = {name for m in self._models for name in runner_for(m).feature_names}
        self._progress = ProgressReporter(progress or False)
        self._verdicts: list[SeedVerdict] = []
        self._failed = 0
        self.interrupted = False

    def add(self, verdict: SeedVerdict) -> None:
        """Add the next seed's result, and report progress if an update is due."""
        self._verdicts.append(verdict)
        self._failed += bool(verdict.violations)
        done, seconds = len(self._verdicts), self._progress.seconds
        self._progress.update(Progress(done, self._of, self._failed, seconds, self._of_seconds))

    def report(self, seconds: float, hygiene: Sequence[str]) -> FuzzReport:
        """Build the report from all results so far."""
        self._progress.finish()
        fired, operations, reached = Counter[str](), Counter[str](), Counter[str]()
        met = Counter[tuple[str, str]]()
        ran: dict[SourceLine, bool] = {}
        names = set(self._features)
        broken: dict[str, Broken] = {}
        for verdict in self._verdicts:
            met.update(pairs_of(verdict.happened))
            names.update(verdict.happened)
            fired.update(verdict.fired)
            operations.update(verdict.operations)
            reached.update(verdict.reached.keys())
            ran.update({line: has or ran.get(line, False) for line, has in verdict.lines.items()})
            for violation in verdict.violations:
                name = violation.property
                before = broken.get(name, Broken(name, 0, verdict.seed, violation.explanation))
                broken[name] = before._replace(seeds=before.seeds + 1)
        return FuzzReport(
            seeds=len(self._verdicts),
            of=self._of,
            broken=list(broken.values()),
            reached=dict(reached),
            never=tuple(name for name in self._sometimes() if not reached[name]),
            fired=dict(sorted(fired.items())),
            operations=dict(operations),
            undecided=[verdict.seed for verdict in self._verdicts if verdict.undecided],
            failed=[verdict.seed for verdict in self._verdicts if verdict.violations],
            events=sum(verdict.events for verdict in self._verdicts),
            seconds=seconds,
            names=tuple(sorted(names)),
            met=dict(sorted(met.items())),
            unrun=unexecuted_ranges(ran),
            determinism_problems=tuple(hygiene),
            work_s=sum(verdict.work_s for verdict in self._verdicts),
            places=dict(Counter(verdict.place for verdict in self._verdicts if verdict.place)),
            effort=Effort.of(self._verdicts),
            interrupted=self.interrupted,
            fuzzed=self._given,
            unchecked=() if broken or self.interrupted else tuple(dict.fromkeys(self._unchecked())),
        )

    def _by_model(self) -> Iterator[tuple[Model, list[SeedVerdict]]]:
        """Each model that has run, with the verdicts of its seeds."""
        for place, model in enumerate(self._models):
            verdicts = [
                verdict for verdict in self._verdicts if verdict.seed % len(self._models) == place
            ]
            if verdicts:
                yield model, verdicts

    def _sometimes(self) -> list[str]:
        """The names of the `sometimes` properties of all models that have run."""
        properties = (prop for model, _ in self._by_model() for prop in model.properties)
        return list(dict.fromkeys(prop.name for prop in properties if prop.kind == "sometimes"))

    def _unchecked(self) -> Iterator[str]:
        """Describe each vacuous check. Raise ScenarioError if a property can never apply."""
        for model, verdicts in self._by_model():
            unmet = frozenset.intersection(*(verdict.unmet_preconditions for verdict in verdicts))
            nodes = runner_for(model).nodes(verdicts[0].seed)
            require_all_applicable(model.properties, nodes, unmet)
            yield from describe_vacuous(model.properties, unmet)
            if model.spec is not None and not any(verdict.operations["ok"] for verdict in verdicts):
                yield (
                    f"the spec {type(model.spec).__name__} checked no operation, because no client "
                    "operation succeeded"
                )
