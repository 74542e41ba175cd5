"""The two verdicts on a test, and its statistics."""

import re
import textwrap
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path
from random import Random

from clusterlab.core.display.words import pluralize
from clusterlab.core.errors import TraceError
from clusterlab.core.files.text import read_text
from clusterlab.core.result import Result, Violation, ok_or_unknown
from clusterlab.maelstrom.history import Op, read_history
from clusterlab.maelstrom.measurements import ScheduleStats, Traffic
from clusterlab.maelstrom.options import TARGETS, Options
from clusterlab.maelstrom.process import ProgramError
from clusterlab.maelstrom.statistics import WIDTH, is_tester_at_fault, rows
from clusterlab.maelstrom.wire import Body, short_json
from clusterlab.maelstrom.workloads import create_workload
from clusterlab.maelstrom.workloads.base import CheckResults, Problem

VALID, INVALID, UNKNOWN, CRASHED = 0, 1, 2, 255
"""Maelstrom's exit codes."""
KINDS_SHOWN = 3
INTERRUPTED = "interrupted"
"""The type of the entry that ends the history of an interrupted test."""

_VERDICT_LABELS = {True: "valid", False: "INVALID", None: "unknown"}
_FAULTS = {"start-partition": "partition", "kill": "kill", "pause": "pause"}
_NEED_RECOVERY = ("lost elements", "not converged", "unseen", "not replicated", "lost commit")
"""The problems that mean nothing unless the nodes have had time to catch up."""


@dataclass
class Report(Result):
    """The result of a test. Print it to see both verdicts and their explanations."""

    options: Options
    ops: list[Op] = field(repr=False)
    """The clients' operations, without the extra reads of the strict check."""
    findings: CheckResults = field(repr=False)
    messages: Mapping[str, int] = field(default_factory=dict)
    """The number of messages with `clients`, and among `servers` and services."""
    failure: ProgramError | None = None
    """The crash or protocol violation that ended the test early."""
    evidence: dict[str, list[str]] = field(default_factory=dict, repr=False)
    """For the first problem of each kind, the lines that describe the relevant messages."""
    folder: Path | None = None
    """The directory that contains the test's files."""
    seed: int | None = None
    traffic: Traffic | None = field(default=None, repr=False)
    """The faults that were injected, and counts of the messages."""
    load: ScheduleStats | None = field(default=None, repr=False)
    """The achieved rate, and how late the tester was. A recorded history doesn't have this."""
    comparison: Sequence[str] = field(default=(), repr=False)
    """The lines that compare a challenge with its previous run."""

    @property
    def ok(self) -> bool:
        """Whether Maelstrom would call the test valid. `strict.ok` is the strict verdict."""
        return self.violation is None and not self.findings.unknown

    @property
    def violation(self) -> Violation | None:
        """The failure that ended the test, or the first problem that Maelstrom would report."""
        if self.failure:
            return Violation("every node keeps running", str(self.failure))
        if not self.findings.problems:
            return None
        return Violation(self.findings.problems[0].kind, self.findings.problems[0].message)

    @property
    def coverage(self) -> tuple[str, ...]:
        """The number of client operations."""
        return (pluralize(len(self.ops), "operation"),)

    @property
    def strict(self) -> Report:
        """The same test, with the problems of the strict check counted as violations."""
        findings = replace(
            self.findings,
            problems=[*self.findings.problems, *self.findings.strict],
            strict=[],
            unknown=self.findings.unknown or self.findings.strict_unknown,
        )
        return replace(self, findings=findings)

    def exit_code(self, *, strict: bool = False) -> int:
        """Return Maelstrom's exit code for one of the two verdicts."""
        if self.failure and (self.failure.exited or not self.ops):
            return CRASHED
        result = self.strict if strict else self
        return VALID if result.ok else UNKNOWN if result.inconclusive else INVALID

    @property
    def messages_per_op(self) -> float | None:
        """The number of messages among servers and services, per client operation."""
        return (
            self.messages.get("servers", 0) / len(self.ops) if self.messages and self.ops else None
        )

    def shown_problems(self) -> list[tuple[Problem, int]]:
        """Return the first problem of each of the first few kinds, and how often it occurred."""
        shown: dict[str, Problem] = {}
        for problems in (self.findings.problems, self.findings.strict):
            first_of_kind = {problem.kind: problem for problem in reversed(problems)}
            for kind in list(dict.fromkeys(problem.kind for problem in problems))[:KINDS_SHOWN]:
                shown.setdefault(kind, first_of_kind[kind])
        counts = Counter(
            problem.kind for problem in (*self.findings.problems, *self.findings.strict)
        )
        return [(problem, counts[kind]) for kind, problem in shown.items()]

    def missed_targets(self, challenge: str) -> list[str]:
        """List the efficiency targets of a Gossip Glomers challenge that the test missed."""
        latencies = self.findings.stable_latencies_ms
        measured = (self.messages_per_op, latencies.get(0.5), latencies.get(1))
        names = ("messages per operation", "ms median latency", "ms maximum latency")
        return [
            f"{round(value, 1):,} {name} (must be under {limit:,})"
            for value, name, limit in zip(measured, names, TARGETS[challenge], strict=True)
            if value is not None and value >= limit
        ]

    def _verdicts(self) -> Iterator[str]:
        findings = self.findings

        def kinds(problems: Sequence[Problem]) -> str:
            return f"Found: {', '.join(dict.fromkeys(problem.kind for problem in problems))}."

        reason = (
            kinds(findings.problems) if findings.problems else findings.unknown or findings.summary
        )
        strict_reason = findings.strict_unknown or ("No further problems." if self.ok else "")
        if findings.strict or findings.problems:
            strict_reason = kinds([*findings.problems, *findings.strict])
        yield f"Maelstrom's verdict: {_VERDICT_LABELS[ok_or_unknown(self)]}. {reason}"
        strict_verdict = _VERDICT_LABELS[ok_or_unknown(self.strict)]
        yield f"Strict verdict:      {strict_verdict}. {strict_reason}".rstrip()

    def __str__(self) -> str:
        return self.explain()

    def explain(self) -> str:
        """Return the statistics, the problems and both verdicts."""
        if self.failure:
            stopped = f"The test was stopped, because {self.failure.node} failed."
            return "\n".join([str(self.failure), "", *rows(self), "", stopped])
        lines = [*rows(self), "", *self.comparison]
        for problem, times in self.shown_problems():
            repeats = f" ({times:,} times)" if times > 1 else ""
            lines += textwrap.wrap(f"{problem.kind}{repeats}: {problem.message}", WIDTH)
            lines += self.evidence.get(problem.kind) or [
                format_timed_line(op.invoked_ms, str(op)) for op in problem.ops
            ]
            lines.append("")
        return "\n".join([*lines, *self._verdicts()])

    def _repr_pretty_(self, printer: object, _: bool) -> None:
        printer.text(str(self))  # type: ignore[attr-defined]


def format_timed_line(at_ms: float, text: str) -> str:
    """Format one line of an explanation."""
    return f"{at_ms / 1000:9.3f} s  {text}"


def check_ops(
    ops: Sequence[Op],
    options: Options,
    messages: Mapping[str, int],
    load: ScheduleStats | None = None,
    *,
    is_partial: bool = False,
    outside: Sequence[Body] = (),
) -> Report:
    """Check the clients' operations with the workload's checks and the checks for all workloads.

    If `is_partial` is true, the operations are only a part of a test, so it is no problem if all
    operations of some type have failed. The data that the requests in `outside` may have changed
    is not checked.
    """
    workload = create_workload(options, Random())
    findings = workload.check(workload.excluding(ops, outside) if outside else ops)
    report = Report(options, [op for op in ops if not op.is_probe], findings, messages, load=load)
    findings.problems[:0] = _unavailable(report.ops, options.availability)
    findings.problems[:0] = () if is_partial else _never_successful(report.ops)
    if not ops:
        findings.strict_unknown = "No operation was performed."
    findings.strict += [
        Problem("invalid reply", f"{op.error[1]}.", (op,))
        for op in ops
        if op.error and op.error[0] == "invalid-reply"
    ]
    if options.targets and (missed := report.missed_targets(options.targets)):
        if is_tester_at_fault(report, options.targets):
            findings.strict_unknown = "The tester was too overloaded to measure the targets."
        else:
            message = f"Challenge {options.targets} is not met: {'; '.join(missed)}."
            findings.strict.append(Problem("missed target", message))
    return report


def _never_successful(ops: Sequence[Op]) -> Iterator[Problem]:
    """Every type of operation must succeed at least once."""
    failed = [op for op in ops if not op.is_ok]
    for f in sorted({op.f for op in failed} - {op.f for op in ops if op.is_ok} - {"crash"}):
        tries = [op for op in failed if op.f == f]
        message = f"No {f} succeeded in {pluralize(len(tries), 'attempt')}.{_reason(tries[0])}"
        yield Problem(f"no successful {f}", message, (tries[0],))


def _unavailable(ops: Sequence[Op], availability: float | None) -> Iterator[Problem]:
    """Enough operations must succeed."""
    failed = [op for op in ops if not op.is_ok]
    if availability is not None and failed and 1 - len(failed) / len(ops) < availability:
        message = (
            f"{len(failed):,} of {len(ops):,} operations didn't succeed, but --availability "
            f"requires that {availability * 100:g}% do.{_reason(failed[0])}"
        )
        yield Problem("unavailable", message, (failed[0],))


def _reason(op: Op) -> str:
    return (
        f" The first error was {short_json(op.error[1], 160)}." if op.error and op.error[1] else ""
    )


def check_history(path: str | Path, workload: str, **settings: object) -> Report:
    """Check a `history.edn` file that Maelstrom or clusterlab recorded.

    Args:
        path: The file, which may be compressed with gzip.
        workload: The workload that produced the history, such as `"broadcast"`.
        settings: Other fields of `Options`, such as `availability` or `consistency_models`.

    Raises:
        TraceError: The file can't be read, or is not a history of this workload.
    """
    options = Options(workload, **settings)  # type: ignore[arg-type]
    ops = read_history(path)
    expected = create_workload(options, Random()).operations
    advice = "Check that -w names the workload that produced it."
    if others := {op.f for op in ops} - set(expected):
        raise TraceError(
            f"{path} has {short_json(min(others))} operations, unlike {workload}. {advice}"
        )
    if not ops:
        raise TraceError(f"{path} has no operations. Choose the history.edn of a finished test.")
    events = _nemesis_events(path)
    try:
        report = check_ops(ops, options, {}, is_partial=INTERRUPTED in events)
    except (TypeError, ValueError, LookupError, AttributeError) as error:
        raise TraceError(f"The values in {path} don't fit {workload} ({error}). {advice}") from None
    report.traffic = Traffic(
        faults=Counter({f: events[e] for e, f in _FAULTS.items() if events[e]})
    )
    if INTERRUPTED in events:
        _without_recoverable_problems(report.findings)
    return report


def _nemesis_events(path: str | Path) -> Counter[str]:
    """Count the nemesis's actions by type. Each has two entries, which are on their own lines."""
    lines = (line for line in read_text(path).splitlines() if ":process :nemesis" in line)
    entries = Counter(match[1] for line in lines if (match := re.search(r":f :([\w-]+)", line)))
    return Counter({f: (number + 1) // 2 for f, number in entries.items()})


def _without_recoverable_problems(findings: CheckResults) -> None:
    """Keep only the problems that the rest of an interrupted test couldn't have made up for."""
    for problems in (findings.problems, findings.strict):
        problems[:] = [
            problem
            for problem in problems
            if problem.kind not in _NEED_RECOVERY
            and not any(op.return_index is None for op in problem.ops[-1:])
        ]
    findings.unknown = "The test was interrupted. The operations so far show no problem."
