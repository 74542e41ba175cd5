"""The fuzzer's report, which summarizes the results of all seeds.

Most bugs are triggered by just a few conditions at once (Kuhn, Wallace and Gallo, "Software Fault
Interactions and Implications for Software Testing", 2004), such as a snapshot during a membership
change, or a leadership transfer while a process is paused. The report therefore counts pairwise
coverage, which `coverage_table` shows: the features and faults that occurred in the same run.
"""

import builtins
from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass, field, replace
from itertools import combinations
from typing import Any, Literal, NamedTuple

from clusterlab.check.invariants.clients import LINEARIZABLE
from clusterlab.check.model.faults import LASTING_PHRASES
from clusterlab.check.model.model import Model
from clusterlab.check.replica_notes import has_replica_state
from clusterlab.check.search.report import ProgressReporter, Report
from clusterlab.check.vacuity import describe_vacuous, require_all_applicable
from clusterlab.check.verdict import (
    ONLY_PROGRESS,
    Claim,
    Evidence,
    Kind,
    progress_line,
    safety_line,
    with_assumptions,
)
from clusterlab.core.display.words import pluralize
from clusterlab.core.errors import SET_ORDER_HINT, ScenarioError
from clusterlab.core.result import Result, Violation
from clusterlab.core.trace import Trace
from clusterlab.fuzz.diagnosis import debug_command, diagnose
from clusterlab.fuzz.futures import FUTURES_STEPS_MAX, cause_of_stall
from clusterlab.fuzz.gaps import KEPT_DISKS, describe_gaps, describe_tracebacks, were_all_idle
from clusterlab.fuzz.line_coverage import SourceLine, unexecuted_ranges
from clusterlab.fuzz.own_lines import record_own_lines, untested_own_lines
from clusterlab.fuzz.programs import runs_programs
from clusterlab.fuzz.run import SeedResult, SeedRun, runner_for
from clusterlab.fuzz.shrinker.pipeline import STEPS_MAX
from clusterlab.fuzz.tested_copies import CopyTest, find_copy_test, with_copy_test
from clusterlab.fuzz.totals import SeedTotals
from clusterlab.replay.diagnosing.diagnosis import Diagnosis
from clusterlab.replay.diagnosing.stalls import Stall

ITEMS_SHOWN, EXPLANATION_CHARS_MAX = 8, 300
REPAIRS = ("heal", "resume", "release_message")
"""The events in `fault_counts` that only end a fault."""


def pairs_of(names: Iterable[str]) -> Iterator[tuple[str, str]]:
    """All pairs of names, in alphabetical order."""
    return combinations(sorted(set(names)), 2)


class Progress(NamedTuple):
    """A snapshot of the fuzzer's progress."""

    seeds: int
    seeds_max: int | None
    """The total number of seeds to run, or None if the fuzzer runs for a fixed time."""
    violations: int
    """The number of seeds that have violated a property."""
    seconds: float
    seconds_max: float = 0.0
    activity: str = ""
    """What a deep search starts to do now, if that isn't running seeds."""

    def __str__(self) -> str:
        failures = f"{self.violations:,} failed" if self.violations else "none failed"
        speed = self.seeds / self.seconds if self.seconds else 0.0
        if self.seeds_max is None:
            return (
                f"{self.seconds:.0f} of {self.seconds_max:.0f} s, {self.seeds:,} seeds, {failures}"
            )
        return f"{self.seeds:,} of {self.seeds_max:,} seeds, {failures}, {_format_rate(speed)}"


type ProgressHook = Callable[[Progress], None] | Literal[True] | None


class ViolationSummary(NamedTuple):
    """A violated property, with the number of failing seeds and the first failing seed."""

    property: str
    seeds: int
    first_seed: int
    explanation: str


@dataclass
class FuzzReport(Result):
    """The result of fuzzing. Print it for a summary, or test `ok`."""

    seeds: int
    seeds_max: int | None
    """The number of seeds requested, or None if the fuzzer ran for a fixed time."""
    violations: list[ViolationSummary]
    """The properties that were violated, ordered by their first failing seed."""
    reached: dict[str, int]
    """For each `sometimes` and `eventually` property, the number of seeds that satisfied it."""
    unreached: tuple[str, ...]
    """The `sometimes` conditions that no seed satisfied. If there are any, the check is vacuous."""
    fault_counts: dict[str, int]
    """The number of times each kind of fault occurred, over all seeds."""
    operations: dict[str, int]
    undecided: list[int]
    """The seeds whose histories were too complex for the linearizability checker."""
    failed_seeds: list[int]
    """The seeds that violated a property."""
    events: int
    seconds: float
    faults_and_features: tuple[str, ...] = ()
    """The names of the protocol's features and of all faults that occurred."""
    pair_counts: dict[tuple[str, str], int] = field(default_factory=dict, repr=False)
    """For each pair of `faults_and_features`, the number of seeds in which both occurred."""
    unexecuted_lines: tuple[str, ...] = ()
    """Protocol source lines that no sampled seed executed, such as "raft/log.py 88-90"."""
    determinism_problems: tuple[str, ...] = ()
    """Problems found by the determinism check, such as nondeterministic handlers."""
    cpu_s: float = 0.0
    """The total CPU time of all seeds, in seconds."""
    seeds_by_worker: dict[str, int] = field(default_factory=dict)
    """The number of seeds run by each worker or machine, if seeds ran in parallel."""
    interrupted: bool = False
    run: SeedRun | None = field(default=None, repr=False)
    """The first failing seed, rerun to record its trace."""
    vacuous_checks: tuple[str, ...] = ()
    """The properties or specs that had nothing to check, with reasons.

    They also make the check vacuous.
    """
    fuzzed: tuple[Model, ...] = field(default=(), repr=False, compare=False)
    """The models that were fuzzed."""

    totals: SeedTotals = field(default_factory=SeedTotals, kw_only=True)
    """How many elections, restarts and guided runs there were."""
    models: tuple[str, ...] = field(default=(), kw_only=True)
    """A summary of each bounded model that `deep_search` explored."""
    situation_runs: int = field(default=0, kw_only=True)
    """In a deep search, how many further runs with one precise fault passed."""
    counterexample: Report | None = field(default=None, repr=False, kw_only=True)
    """The model checker's report, if it found a violation that the fuzzer missed."""
    broadcast_runs: int = field(default=0, repr=False, kw_only=True)
    """:meta private:"""
    handover_runs: int = field(default=0, repr=False, kw_only=True)
    """:meta private:"""
    restart_runs: int = field(default=0, repr=False, kw_only=True)
    """:meta private:"""
    crash_runs: int = field(default=0, repr=False, kw_only=True)
    """:meta private:"""
    progress_runs: int = field(default=0, repr=False, kw_only=True)
    """:meta private:"""
    majority_runs: int = field(default=0, repr=False, kw_only=True)
    """:meta private:"""
    mistake_runs: int = field(default=0, repr=False, kw_only=True)
    """:meta private:"""
    not_covered: tuple[str, ...] = field(default=(), repr=False, kw_only=True)
    """:meta private:"""
    evidence: tuple[Evidence, ...] = field(default=(), repr=False, kw_only=True)
    """What was searched without finding a violation. See `clusterlab.check.verdict`.

    :meta private:
    """
    untested: tuple[str, ...] = field(default=(), repr=False, kw_only=True)
    """The lines of the user's own classes that no run executed. See `own_lines`.

    :meta private:
    """
    is_complete: bool = field(default=False, repr=False, kw_only=True)
    """Whether the model checker has tried every run that the models' faults allow.

    :meta private:
    """
    _was_idle: bool = field(default=False, repr=False, kw_only=True)
    _variant_runs: int = field(default=0, repr=False, kw_only=True)
    _has_safety_property: bool = field(default=True, repr=False, kw_only=True)

    @builtins.property
    def _missed_the_work(self) -> bool:
        """Whether every fault hit an idle cluster. A crash inside a step never does."""
        return self._was_idle and not (self.crash_runs or self.is_complete)

    @builtins.property  # the `property` attribute below shadows the built-in
    def ok(self) -> bool:
        """Whether every seed ran and passed, and the check was not vacuous."""
        problems = (
            self.violations
            or self.unreached
            or self.vacuous_checks
            or self.undecided
            or self._missed_the_work
            or self.determinism_problems
        )
        return self.seeds > 0 and not (problems or self.interrupted) and self.counterexample is None

    @builtins.property
    def violation(self) -> Violation | None:
        """The first violation of the first failing seed, or the model checker's violation."""
        if self.counterexample is not None:
            return self.counterexample.violation
        if self.run is not None and self.run.violations:
            return self.run.violation
        return Violation(self.violations[0].property, self.explanation) if self.violations else None

    @builtins.property
    def coverage(self) -> tuple[str, ...]:
        """The number of seeds and faults, and each bounded model that was explored."""
        faults = sum(self.fault_counts.values())
        return (f"{pluralize(self.seeds, 'seed')} with {pluralize(faults, 'fault')}", *self.models)

    @builtins.property
    def assumptions(self) -> str:
        """The system models of the runs. One in which fewer properties were checked says so."""
        return self._assumptions_for(("safety", "progress"))

    def _assumptions_for(self, kinds: Sequence[Kind]) -> str:
        """Name the lasting faults only for progress, and only if a run has tried them."""
        was_tried = any(each.lasting for each in self.evidence) or (self.run and self.run.lasting)
        if "progress" in kinds and was_tried:
            return _assumptions(self.fuzzed, kinds)
        models = [replace(one, faults=replace(one.faults, lasting=())) for one in self.fuzzed]
        return _assumptions(models, kinds)

    @builtins.property
    def safety(self) -> Claim:
        """What the search may claim about safety.

        :meta private:
        """
        return self._claim("safety")

    @builtins.property
    def progress(self) -> Claim:
        """What the search may claim about progress.

        :meta private:
        """
        return self._claim("progress")

    def _claim(self, kind: Kind) -> Claim:
        liveness = {name for model in self.fuzzed for name in _property_names(model, "progress")}
        violated = {violation.property for violation in self.violations} | {self.property}
        is_progress = kind == "progress"
        return Claim.of(
            kind,
            self._assumptions_for((kind,)),
            self.evidence,
            has_property=bool(liveness) if is_progress else self._has_safety_property,
            is_violated=any((name in liveness) == is_progress for name in violated - {None}),
        )

    @builtins.property
    def seed(self) -> int | None:
        """The first seed that violated a property."""
        return self.failed_seeds[0] if self.failed_seeds else None

    @builtins.property
    def property(self) -> str | None:
        """The name of the first violated property."""
        if self.counterexample is not None:
            return self.counterexample.property
        return self.violations[0].property if self.violations else None

    @builtins.property
    def explanation(self) -> str:
        """The explanation of the first violation."""
        if self.counterexample is not None:
            return self.counterexample.explanation
        return self.violations[0].explanation if self.violations else ""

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
            return with_copy_test(self.counterexample.diagnose(), self._copy_test())
        if self.run is None or not self.fuzzed:
            raise ScenarioError(
                "This report has no failing run to diagnose. Print the report to see its result."
            )
        seed = self.run.seed
        command = debug_command(self.fuzzed, seed, steps_max)
        model = self.fuzzed[seed % len(self.fuzzed)]
        return diagnose(model, self.run, steps_max=steps_max, command=command)

    def examine_stall(self) -> Stall | None:
        """Examine the first failing seed, if it is a stall.

        :meta private:
        """
        run, name = self.run, self.property or ""
        if self.counterexample is not None or run is None or not self.fuzzed:
            return None
        model = self.fuzzed[run.seed % len(self.fuzzed)]
        if name not in _property_names(model, "progress") or runs_programs(model):
            return None
        cause = cause_of_stall(model, run, name, FUTURES_STEPS_MAX)
        return Stall(run.trace, run.trace.nodes, run.duration_ms, self.explanation, cause)

    def _copy_test(self) -> CopyTest:
        """Find the call on a copy of a node behind the model checker's counterexample, if any."""
        found = self.counterexample
        if found is None or found.trace is None:
            return CopyTest()
        models = (m for m in self.fuzzed if found.property in _property_names(m, "safety"))
        if (model := next(models, None)) is None:
            return CopyTest()
        return find_copy_test(model, found.property or "", found.trace, found.nodes)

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

    def __str__(self) -> str:
        return self.explain()

    def explain(self) -> str:
        """Return the verdict, the violated properties, and the statistics of all seeds."""
        return "\n".join([*self._findings(), *self._statistics()])

    def _verdict(self, headline: str | None) -> str:
        """Add the assumptions to a headline, and the two claims if nothing casts doubt on them."""
        safety, progress = self.safety, self.progress
        if self._violates_only_progress():
            return with_assumptions(headline or "", progress.assumptions)
        if not replace(self, interrupted=False).ok:
            return with_assumptions(headline or "", self.assumptions)
        claims = [safety_line(safety), progress_line(progress, safety)]
        return "\n".join([headline, *claims] if headline else claims)

    def _violates_only_progress(self) -> bool:
        return self.progress.is_violated and not self.safety.is_violated

    def _findings(self) -> list[str]:
        lines = [self._verdict(self._headline())]
        for violation in self.violations:
            total = pluralize(self.seeds, "seed", commas=True)
            seeds = f"{violation.seeds:,} of {total}, first at seed {violation.first_seed}"
            if (count := len(self.fuzzed)) > 1:
                seeds += f", in model {violation.first_seed % count + 1} of {count}"
            lines.append(f"  {violation.property} ({seeds}): {_truncate(violation.explanation)}")
        lines += [ONLY_PROGRESS] if self._violates_only_progress() else []
        lines += [f"Determinism problem: {text}" for text in self.determinism_problems]
        if self.run is not None and not self.run.violations:
            lines.append(f"Seed {self.run.seed} passed when it was run again. {SET_ORDER_HINT}")
        return lines

    def _statistics(self) -> list[str]:
        lines = []
        if self.undecided:
            lines.append(
                f"Seeds whose histories were too complex to check: {_first_items(self.undecided)}."
            )
        # A gap that ends with a traceback gets no period.
        for gap in self.not_covered:
            period = "" if "\n" in gap else "."
            lines.append(f"Not covered: {gap}{period}")
        if operations := _format_counts(self.operations):
            lines.append(f"Operations: {operations}.")
        lines += self.totals.lines()
        if self.reached:
            lines.append(f"Conditions reached (number of seeds): {_format_counts(self.reached)}.")
        if self.unreached:
            lines.append(f"Conditions never reached: {', '.join(self.unreached)}.")
        if self.unexecuted_lines and self.violation is None and not self.untested:
            lines.append(
                "Lines never executed (sampling 1 seed in 10): "
                f"{_first_items(self.unexecuted_lines)}."
            )
        further = _run_count(self) + self._variant_runs - self.seeds
        more = f", and then {pluralize(further, 'more run', commas=True)}" if further else ""
        lines.append(
            f"Ran {pluralize(self.seeds, 'seed')} and {self.events:,} events in {self.seconds:.1f} "
            f"s ({_format_rate(self.seeds_per_s)}){more}."
        )
        if self.seeds_by_worker:
            lines.append(self._speedup_line())
        if self.models:
            lines += ["Model checking:", *(f"  {model}" for model in self.models)]
        if self.counterexample is not None:
            lines += filter(None, [str(self.counterexample.story()), self.counterexample.remark])
            lines += self._copy_test().lines
        return lines

    def _details(self) -> list[str]:
        lines = []
        if faults := _format_counts(self._injected_faults()):
            lines.append(f"Faults injected: {faults}.")
        if self.handover_runs:
            runs = pluralize(self.handover_runs, "more run")
            lines.append(f"Handovers: {runs} with changing majorities found no violation.")
        if self.situation_runs:
            runs = pluralize(self.situation_runs, "more run")
            lines.append(f"Prepared situations: {runs} with one precise fault found no violation.")
        if self.broadcast_runs:
            runs = pluralize(self.broadcast_runs, "more run")
            lines.append(f"Partial broadcasts: {runs} with stalled messages found no violation.")
        if self.restart_runs:
            runs = pluralize(self.restart_runs, "more run")
            lines.append(f"Stale replies: {runs} with a restarted server found no violation.")
        if self.crash_runs:
            runs = pluralize(self.crash_runs, "more run")
            lines.append(f"Crashes in steps: {runs} with aimed crashes found no violation.")
        if self.progress_runs:
            runs = pluralize(self.progress_runs, "more run")
            lines.append(f"Quiet runs and lasting faults: {runs} found no violation.")
        if self.majority_runs:
            runs = pluralize(self.majority_runs, "more run")
            lines.append(f"Bare majorities: {runs} with diverged servers found no violation.")
        if self.mistake_runs:
            runs = pluralize(self.mistake_runs, "more run", commas=True)
            lines.append(f"Detector mistakes: {runs} with random faults found no violation.")
        if self._variant_runs:
            runs = pluralize(self._variant_runs, "more run")
            lines.append(f"Variants of the cluster and its network: {runs} found no violation.")
        return lines

    def _injected_faults(self) -> dict[str, int]:
        counts = {name: count for name, count in self.fault_counts.items() if name not in REPAIRS}
        if any(model.faults.loses_messages for model in self.fuzzed):
            return counts
        for name in ("drop_message", "message lost"):  # a crash in `on_start` takes messages back
            counts.pop(name, None)
        return {"link delay" if name == "link" else name: count for name, count in counts.items()}

    def _speedup_line(self) -> str:
        kinds = Counter(worker.split()[0] for worker in self.seeds_by_worker)
        workers = " and ".join(pluralize(number, kind) for kind, number in kinds.items())
        summary = f"{workers} used {self.cpu_s:.1f} s of CPU time in {self.seconds:.1f} s"
        if self.cpu_s < self.seconds:
            return f"{summary}. A single process on an idle core would be faster."
        return f"{summary}, {self.cpu_s / self.seconds:.1f} times as fast as one process."

    def coverage_table(self) -> str:
        """Return a table that counts the seeds for each pair of features and faults.

        Each column number refers to the row with the same number.
        """
        width = len(str(max([*self.pair_counts.values(), len(self.faults_and_features)])))
        name_width = max(map(len, self.faults_and_features), default=0)
        head = " ".join(
            str(number).rjust(width) for number in range(1, len(self.faults_and_features))
        )
        lines = [f"{'':{name_width + 4}}{head}"]
        for row, name in enumerate(self.faults_and_features):
            cells = (
                self.pair_counts.get((other, name), ".") for other in self.faults_and_features[:row]
            )
            counts = " ".join(str(cell).rjust(width) for cell in cells)
            lines.append(f"{row + 1:2} {name:{name_width}} {counts}".rstrip())
        return "\n".join(lines)

    @builtins.property
    def uncovered_pairs(self) -> list[tuple[str, str]]:
        """The pairs of features and faults that never occurred in the same run."""
        return [pair for pair in pairs_of(self.faults_and_features) if pair not in self.pair_counts]

    def _headline(self) -> str | None:
        """Say what went wrong, or what limits the result. A plain pass needs no headline."""
        seeds = pluralize(self.seeds, "seed", commas=True)
        done = seeds if self.seeds_max is None else f"{self.seeds:,} of {self.seeds_max:,}"
        when = "before the end of the search" if self.seeds == self.seeds_max else f"after {done}"
        suffix = f" INTERRUPTED {when}." if self.interrupted else ""
        if self.violations:
            return f"VIOLATED by {len(self.failed_seeds):,} of {seeds}.{suffix}"
        if self.counterexample is not None:
            return f"VIOLATED in a bounded model: {self.property}.\n  {_truncate(self.explanation)}"
        if not self.seeds:
            return f"NO RESULT: no seed finished.{suffix}"
        if self.vacuous_checks:
            return (
                f"VACUOUS: nothing was violated, but {'; '.join(self.vacuous_checks)}.{suffix}\n"
                "Check that the cluster makes progress and that its clients have work to do."
            )
        if self.unreached:
            return (
                "VACUOUS: nothing was violated, but these conditions were never reached in "
                f"{seeds}: {', '.join(self.unreached)}.{suffix}\n"
                "Give the clients more work, or run more seeds."
            )
        if self.determinism_problems:
            return f"UNRELIABLE: nothing was violated, but the determinism check failed.{suffix}"
        if self.undecided:
            return (
                "INCONCLUSIVE: nothing was violated, but the histories of "
                f"{pluralize(len(self.undecided), 'seed')} were too complex to check.{suffix}"
            )
        if self._missed_the_work:
            return (
                f"INCONCLUSIVE: nothing was violated in {seeds}, but every fault hit an idle "
                f"cluster.{suffix}\nGive the clients more work, or lower `fault_phase_ms`."
            )
        if self.untested:
            return (
                f"PARTLY TESTED: nothing was violated, but some of your code never ran.{suffix}\n"
                f"These lines never ran: {', '.join(self.untested)}."
            )
        return suffix.strip() or None

    def as_json(self) -> dict[str, Any]:
        """The report without its trace, for `--json`. Each key is the name of an attribute.

        The keys `safety` and `progress` each have a result, its assumptions, and what was searched.
        """
        return {
            "ok": self.ok,
            "assumptions": self.assumptions,
            "safety": self.safety.as_json(),
            "progress": self.progress.as_json(),
            "violations": [violation._asdict() for violation in self.violations],
            "seeds": self.seeds,
            "seeds_max": self.seeds_max,
            "reached": self.reached,
            "unreached": self.unreached,
            "fault_counts": self.fault_counts,
            "operations": self.operations,
            "undecided": self.undecided,
            "failed_seeds": self.failed_seeds,
            "events": self.events,
            "seconds": round(self.seconds, 3),
            "faults_and_features": self.faults_and_features,
            "unexecuted_lines": self.unexecuted_lines,
            "determinism_problems": self.determinism_problems,
            "cpu_s": self.cpu_s,
            "seeds_by_worker": self.seeds_by_worker,
            "interrupted": self.interrupted,
            "vacuous_checks": self.vacuous_checks,
            "totals": self.totals._asdict(),
            "models": self.models,
            "counterexample": None if self.counterexample is None else str(self.counterexample),
            "pair_counts": [[*pair, seeds] for pair, seeds in self.pair_counts.items()],
            "not_covered": self.not_covered,
            "untested": self.untested,
        }

    def _repr_mimebundle_(self, **_: Any) -> dict[str, str]:
        return {"text/plain": str(self)}


def _property_names(model: Model, kind: Kind) -> set[str]:
    wanted = ("eventually",) if kind == "progress" else ("always", "step")
    names = {prop.name for prop in model.properties if prop.kind in wanted}
    return names | {LINEARIZABLE} if model.spec and kind == "safety" else names


def _assumptions(models: Sequence[Model], kinds: Sequence[Kind]) -> str:
    """Name the system models in which properties of these kinds were checked."""
    checked: dict[str, set[str]] = {}
    for model in models:
        names = {name for kind in kinds for name in _property_names(model, kind)}
        if names or "safety" in kinds:  # any model checks that its handlers succeed
            checked.setdefault(model.faults.assumptions(), set()).update(names)
    every = set().union(*checked.values())
    return "; or ".join(
        phrase if names == every else f"{phrase} (only for some properties)"
        for phrase, names in checked.items()
    )


def verdict_of(report: FuzzReport) -> str:
    """Return the first lines of a report. Those of a pass are its two claims."""
    return report._verdict(report._headline())


def details_of(report: FuzzReport) -> str:
    """Return the statistics that a report leaves out: its faults, its phases and their pairs."""
    return "\n".join([*report._details(), report.coverage_table()])


def has_untested_lines(report: FuzzReport) -> bool:
    """Whether the search is known to have left some of the user's own lines unexecuted."""
    return bool(report.untested)


def without_statistics(report: FuzzReport) -> str:
    """Return the report. If a seed violated a property, leave out what the search covered."""
    return "\n".join(report._findings()) if report.violations else str(report)


def _run_count(report: FuzzReport) -> int:
    further = report.situation_runs, report.broadcast_runs, report.restart_runs, report.crash_runs
    aimed = report.progress_runs, report.majority_runs, report.handover_runs, report.mistake_runs
    return report.seeds + sum(further) + sum(aimed)


def in_brief(report: FuzzReport) -> str:
    """Return the verdict of a deep search on a user's class, without its statistics."""
    if report.inconclusive:
        return str(report)
    if report.violation is not None:
        return _brief_violation(report)
    if report.untested:
        return report._verdict(
            f"{report._headline()} They may be unsafe. Either no run met their condition, such as "
            "a high count or a long wait, or nothing calls their method. If a line needn't run, "
            "delete it or end it with `# pragma: no cover`."
        )
    gaps = [f"Not covered: {KEPT_DISKS}."] if KEPT_DISKS in report.not_covered else []
    further = f"To search further, pass --runs {4 * report.seeds}."
    if report.is_complete:
        further = "The model checker tried every run."
    advice = f"Every line of your methods ran. {further} Pass --pairs for the statistics."
    return "\n".join([verdict_of(report), *gaps, advice])


def _brief_violation(report: FuzzReport) -> str:
    remarks = [ONLY_PROGRESS] if report._violates_only_progress() else []
    if report.run is not None and report.run.violations:
        clearest = min(report.violations, key=lambda one: len(one.explanation))
        servers = report.run.trace.meta.get("servers")  # none if the cluster couldn't start
        size = f" with {pluralize(len(servers), 'node')}" if servers else ""
        text = report._verdict(f"VIOLATED{size}: {clearest.property}.\n  {clearest.explanation}")
        faults = {event.node: event.kind for event in report.run.trace.of("kill", "restart")}
        down = sorted(str(node) for node, kind in faults.items() if kind == "kill")
        if down and remarks:
            remarks.append(
                f"The run left {', '.join(down)} down, which the built-in protocol tolerates."
            )
        return f"{text}\n{' '.join(remarks)}" if remarks else text
    if report.counterexample is not None:
        story = str(report.counterexample.story())
        return "\n".join([verdict_of(report), *remarks, story, *report._copy_test().lines])
    return "\n".join(report._findings())


def with_variants(report: FuzzReport, variants: FuzzReport) -> FuzzReport:
    """Add a later search of the target's variants, which found no violation, to a report."""
    unexecuted = report.unexecuted_lines
    if variants.unexecuted_lines:
        unexecuted = tuple(lines for lines in unexecuted if lines in variants.unexecuted_lines)
    return replace(
        report,
        interrupted=variants.interrupted,
        unexecuted_lines=unexecuted,
        untested=variants.untested,
        evidence=report.evidence + variants.evidence,
        _variant_runs=_run_count(variants),
    )


def _format_rate(seeds_per_s: float) -> str:
    return f"{seeds_per_s:.{1 if seeds_per_s < 10 else 0}f} seeds/s"


def _format_counts(counts: dict[str, int]) -> str:
    return ", ".join(f"{name} {number:,}" for name, number in counts.items() if number)


def _first_items(items: Sequence[int | str]) -> str:
    more = f" and {len(items) - ITEMS_SHOWN} more" if len(items) > ITEMS_SHOWN else ""
    return ", ".join(map(str, items[:ITEMS_SHOWN])) + more


def _truncate(text: str) -> str:
    """Truncate a long explanation, which may quote a log with a hundred entries.

    The explanation of a wrong result stays whole, because it ends with the expected value.
    """
    is_whole = len(text) <= EXPLANATION_CHARS_MAX or "no order explains" in text
    return text if is_whole else f"{text[:EXPLANATION_CHARS_MAX]} ..."


class ReportBuilder:
    """Collects the results of individual seeds and builds the report."""

    def __init__(
        self,
        seeds_max: int | None,
        seconds: float,
        models: Sequence[Model],
        progress: ProgressHook,
    ) -> None:
        self._seeds_max = seeds_max
        self._seconds_max = seconds
        self._models_as_given = tuple(models)
        self._models = tuple(models)
        self._features = {name for m in self._models for name in runner_for(m).feature_names}
        self._progress = ProgressReporter(progress or False)
        self._results: list[SeedResult] = []
        self._failed_count = 0
        self.interrupted = False

    def add(self, result: SeedResult) -> None:
        """Add the next seed's result, and report progress if an update is due."""
        self._results.append(result)
        record_own_lines(result.line_coverage)
        self._failed_count += bool(result.violations)
        done, seconds = len(self._results), self._progress.seconds
        self._progress.update(
            Progress(done, self._seeds_max, self._failed_count, seconds, self._seconds_max)
        )

    def report(self, seconds: float, determinism_problems: Sequence[str]) -> FuzzReport:
        """Build the report from all results so far."""
        self._progress.finish()
        fault_counts, operations, reached = Counter[str](), Counter[str](), Counter[str]()
        pair_counts = Counter[tuple[str, str]]()
        executed: dict[SourceLine, bool] = {}
        names = set(self._features)
        violations: dict[str, ViolationSummary] = {}
        for result in self._results:
            pair_counts.update(pairs_of(result.faults_and_features))
            names.update(result.faults_and_features)
            fault_counts.update(result.fault_counts)
            operations.update(result.operations)
            reached.update(result.reached.keys())
            executed.update(
                {
                    line: was_executed or executed.get(line, False)
                    for line, was_executed in result.line_coverage.items()
                }
            )
            for violation in result.violations:
                name = violation.property
                before = violations.get(
                    name, ViolationSummary(name, 0, result.seed, violation.explanation)
                )
                violations[name] = before._replace(seeds=before.seeds + 1)
        return FuzzReport(
            seeds=len(self._results),
            seeds_max=self._seeds_max,
            violations=list(violations.values()),
            reached=dict(reached),
            unreached=tuple(name for name in self._sometimes_names() if not reached[name]),
            fault_counts=dict(sorted(fault_counts.items())),
            operations=dict(operations),
            undecided=[result.seed for result in self._results if result.undecided],
            failed_seeds=[result.seed for result in self._results if result.violations],
            events=sum(result.events for result in self._results),
            seconds=seconds,
            faults_and_features=tuple(sorted(names)),
            pair_counts=dict(sorted(pair_counts.items())),
            unexecuted_lines=unexecuted_ranges(executed),
            determinism_problems=tuple(determinism_problems),
            cpu_s=sum(result.cpu_s for result in self._results),
            seeds_by_worker=dict(
                Counter(result.worker for result in self._results if result.worker)
            ),
            totals=SeedTotals.of(self._results),
            interrupted=self.interrupted,
            fuzzed=self._models_as_given,
            vacuous_checks=()
            if violations or self.interrupted
            else tuple(dict.fromkeys(self._vacuous_checks())),
            untested=untested_own_lines(),
            not_covered=self.not_covered(),
            evidence=tuple(self._evidence()),
            _was_idle=were_all_idle(result.run_coverage for result in self._results),
            _has_safety_property=any(
                _property_names(model, "safety")
                or any(map(has_replica_state, runner_for(model).nodes(results[0].seed)))
                for model, results in self._by_model()
            ),
        )

    def _evidence(self) -> Iterator[Evidence]:
        """Count the runs that were safe, and those that also waited for progress and saw it."""
        liveness = {name for model in self._models for name in _property_names(model, "progress")}
        safe = [
            result
            for result in self._results
            if not result.undecided and all(each.property in liveness for each in result.violations)
        ]
        yield Evidence("violation", "sampled", len(safe), "run")
        waited = Counter(
            result.lasting and result.lasting.kind
            for result in safe
            if result.ok and result.run_coverage.checked_liveness
        )
        yield Evidence("stall", "sampled", waited.pop(None, 0), "run")
        for kind, phrase in LASTING_PHRASES.items():
            if kind in waited:
                yield Evidence("stall", "sampled", waited[kind], "run", (phrase,))

    def not_covered(self, more: Sequence[SeedResult] = ()) -> tuple[str, ...]:
        """Describe the gaps that remain after all results so far, and after some `more`."""
        results, count = [*self._results, *more], len(self._models)
        tracebacks = describe_tracebacks([(result.seed, result.run_coverage) for result in results])
        if any(result.violations for result in results):  # such a run ends early, and is no pass
            return tuple(tracebacks)
        runs_by_model = [
            [result.run_coverage for result in results if result.seed % count == position]
            for position in range(count)
        ]
        return (*describe_gaps(runs_by_model), *tracebacks)

    def _by_model(self) -> Iterator[tuple[Model, list[SeedResult]]]:
        """Each model that has run, with the verdicts of its seeds."""
        for position, model in enumerate(self._models):
            results = [
                result for result in self._results if result.seed % len(self._models) == position
            ]
            if results:
                yield model, results

    def _sometimes_names(self) -> list[str]:
        """The names of the `sometimes` properties of all models that have run."""
        properties = (prop for model, _ in self._by_model() for prop in model.properties)
        return list(dict.fromkeys(prop.name for prop in properties if prop.kind == "sometimes"))

    def _vacuous_checks(self) -> Iterator[str]:
        """Describe each vacuous check. Raise ScenarioError if a property can never apply."""
        for model, results in self._by_model():
            unmet = frozenset.intersection(*(result.unmet_preconditions for result in results))
            nodes = runner_for(model).nodes(results[0].seed)
            require_all_applicable(model.properties, nodes, unmet)
            yield from describe_vacuous(model.properties, unmet)
            if model.spec is not None and not any(result.operations["ok"] for result in results):
                yield (
                    f"the spec {type(model.spec).__name__} checked no operation, because no client "
                    "operation succeeded"
                )
