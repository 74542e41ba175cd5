"""The statistics at the top of a report, and the comparison with an earlier run."""

import textwrap
from collections import Counter, defaultdict
from collections.abc import Iterator, Mapping, Sequence
from typing import Protocol

from clusterlab.core.display.words import pluralize
from clusterlab.maelstrom.history import Op
from clusterlab.maelstrom.measurements import ScheduleStats, Traffic
from clusterlab.maelstrom.options import TARGETS, Options
from clusterlab.maelstrom.process import ProgramError
from clusterlab.maelstrom.timeouts import summarize_timeouts
from clusterlab.maelstrom.wire import ERRORS, MISMATCH, NO_SUCH_KEY, printable
from clusterlab.maelstrom.workloads.base import CheckResults

WIDTH, LABEL_WIDTH = 100, 16
TYPES_SHOWN = 10
QUANTILES = (0.5, 0.95, 0.99, 1)
LOW_RATE = 0.7
"""A test that reaches less than this share of the requested rate gets a warning."""
FLOOD_MESSAGES_PER_OP = 1_000
"""More messages than this for each intended operation suggest that nodes are in a loop."""

_FAULT_NAMES = {"isolate": "isolated node", "link": "changed link"}


class ReportData(Protocol):
    """The parts of a `Report` that its statistics are computed from."""

    options: Options
    ops: list[Op]
    findings: CheckResults
    messages: Mapping[str, int]
    failure: ProgramError | None
    seed: int | None
    traffic: Traffic | None
    load: ScheduleStats | None

    @property
    def messages_per_op(self) -> float | None:
        """The number of messages among servers and services, per client operation."""

    def missed_targets(self, challenge: str) -> list[str]:
        """List the efficiency targets that the test missed."""


def rows(report: ReportData) -> Iterator[str]:
    """Yield the lines of a report's statistics. After a crash, only a few of them mean anything."""
    sections = [("Faults", _faults), ("Warning", _overload), ("Seed", _seed)]
    if not report.failure:
        sections[:0] = [
            ("Operations", _operations),
            ("Timeouts", _timeouts),
            ("Rate", _rate),
            ("Latency", _latency),
            ("Messages", _messages),
            ("By type", _types),
            ("Compare-and-set", _compare_and_sets),
            ("Stable latency", _stable_latency),
        ]
    for label, describe in sections:
        parts = [part for text in describe(report) for part in _wrapped(text)]
        for number, part in enumerate(parts):
            yield f"{'' if number else label:{LABEL_WIDTH}}{part}"
    yield from _targets(report)


def _wrapped(text: str) -> list[str]:
    return textwrap.wrap(text, WIDTH - LABEL_WIDTH, break_on_hyphens=False)


def _number(value: float) -> str:
    return f"{value:,.0f}" if value >= 100 else f"{value:.3g}"


def _operations(report: ReportData) -> Iterator[str]:
    outcomes = Counter(op.outcome for op in report.ops)
    yield (
        f"{len(report.ops):,}: {outcomes['ok']:,} ok, {outcomes['fail']:,} failed, "
        f"{outcomes['info']:,} unknown"
    )
    if restarts := sum(op.f == "crash" for op in report.ops):
        yield f"The test restarts its own clients, which accounts for {restarts:,} of the unknown."


def _timeouts(report: ReportData) -> Iterator[str]:
    if summary := summarize_timeouts(report.ops):
        yield summary


def _rate(report: ReportData) -> Iterator[str]:
    if (load := report.load) and load.requested and load.operations:
        yield (
            f"{_number(load.rate)} per second ({_number(load.requested)} requested); "
            f"the tester added at most {load.worst_s * 1000:,.0f} ms of delay"
        )


def latencies_ms(ops: Sequence[Op]) -> dict[float, float]:
    """Return the quantiles of the time that clients waited for successful operations."""
    times = sorted(op.returned_ms - op.invoked_ms for op in ops if op.is_ok and op.returned_ms)
    return {q: times[min(int(q * len(times)), len(times) - 1)] for q in QUANTILES if times}


def _quantiles(ms: Mapping[float, float]) -> str:
    names = ("median", "p95", "p99", "maximum")
    return ", ".join(
        f"{name} {_number(ms[q])} ms" for name, q in zip(names, QUANTILES, strict=True)
    )


def _latency(report: ReportData) -> Iterator[str]:
    by_type = defaultdict(list)
    for op in report.ops:
        by_type[op.f].append(op)
    for f, ops in sorted(by_type.items()):
        if quantiles := latencies_ms(ops):
            yield f"{f}: {_quantiles({q: round(ms, 1) for q, ms in quantiles.items()})}"


def _messages(report: ReportData) -> Iterator[str]:
    if report.messages_per_op is not None:
        total = sum(report.messages.values()) / len(report.ops)
        yield (
            f"{report.messages_per_op:.2f} per operation between servers, "
            f"{total:.2f} with clients included"
        )


def _types(report: ReportData) -> Iterator[str]:
    if report.traffic and (types := report.traffic.types.most_common()):
        parts = [f"{number:,} {printable(name)}" for name, number in types[:TYPES_SHOWN]]
        if rest := sum(number for _, number in types[TYPES_SHOWN:]):
            parts.append(f"{rest:,} of other types")
        yield ", ".join(parts)


def _compare_and_sets(report: ReportData) -> Iterator[str]:
    if (traffic := report.traffic) and traffic.cas:
        share = traffic.failed_cas / traffic.cas
        yield f"{traffic.failed_cas:,} of {traffic.cas:,} sent to services failed ({share:.1%})"
    if own := [op for op in report.ops if op.f == "cas"]:
        refusals = (ERRORS[MISMATCH], ERRORS[NO_SUCH_KEY])
        failed = sum(bool(op.error and op.error[0] in refusals) for op in own)
        yield f"{failed:,} of {len(own):,} sent by clients failed ({failed / len(own):.1%})"


def _stable_latency(report: ReportData) -> Iterator[str]:
    if report.findings.stable_latencies_ms:
        yield _quantiles(report.findings.stable_latencies_ms)


def _faults(report: ReportData) -> Iterator[str]:
    if (traffic := report.traffic) is None:
        return
    options = report.options
    faults = [
        pluralize(number, _FAULT_NAMES.get(kind, kind.replace("_", "-")), commas=True)
        for kind, number in traffic.faults.items()
    ]
    faults += [f"{options.loss * 100:g}% message loss"] if options.loss else []
    faults += [f"{options.duplicate * 100:g}% duplication"] if options.duplicate else []
    effects = f"{pluralize(traffic.dropped, 'message', commas=True)} dropped"
    effects += f", {traffic.duplicated:,} duplicated" if traffic.duplicated else ""
    if report.load is None and not report.failure:
        effects = "a history doesn't record dropped messages"
    yield f"{', '.join(faults) or 'none injected'}; {effects}"
    missing = [f for f in options.nemesis if not traffic.faults[f]]
    if missing and report.load and report.load.requested and not report.failure:
        if "partition" in missing and len(options.node_ids) == 1:
            yield "A single node can't be partitioned."
        else:
            yield f"The test ended before the first {missing[0]}. Lower --nemesis-interval."


def _overload(report: ReportData) -> Iterator[str]:
    if (load := report.load) is None:
        return
    intended = load.requested * load.duration_s
    is_low = intended >= 50 and load.operations < LOW_RATE * intended
    shortfall = f"Only {load.operations:,} of about {intended:,.0f} intended operations ran"
    if load.is_overloaded:
        detail = (
            f"It ran up to {load.worst_s * 1000:,.0f} ms late, and {load.late_s:.1f} s in total."
        )
        detail += f" It used {load.own_cpu:.0%} of a core." if load.own_cpu > 0.5 else ""
        advice = (
            "Latencies and timeouts include this delay, so they may not be your node's fault. "
            "Close other programs, send fewer messages or lower --rate, and test again."
        )
        if (sent := report.messages.get("servers", 0)) > FLOOD_MESSAGES_PER_OP * max(
            intended, len(report.ops)
        ):
            advice = f"The likely cause is that the nodes sent {sent:,} messages. Look for a loop."
        yield f"The tester was overloaded. {detail} {f'{shortfall}. ' if is_low else ''}{advice}"
    elif is_low and not report.failure:
        waiting = min(1, load.waiting_s / load.duration_s)
        advice = "Reply sooner, or raise --concurrency."
        if load.machine_cpu > 0.9:
            advice = f"The machine was {load.machine_cpu:.0%} busy, so it may have been overloaded."
        yield f"{shortfall}. For {waiting:.0%} of the time, every client was waiting. {advice}"


def _seed(report: ReportData) -> Iterator[str]:
    if report.seed is not None:
        yield str(report.seed)


def _targets(report: ReportData) -> Iterator[str]:
    options = report.options
    if report.findings.problems or not report.findings.stable_latencies_ms:
        return
    settings = (options.workload, len(options.node_ids), options.latency, options.rate)
    is_official = settings == ("broadcast", 25, 100, 100) and not options.nemesis
    for name in [options.targets] if options.targets else TARGETS if is_official else ():
        result = "met: under {} messages per operation, {:,} ms median and {:,} ms maximum"
        result = result.format(*TARGETS[name])
        if missed := "; ".join(report.missed_targets(name)):
            result = f"{'undecided' if is_tester_at_fault(report, name) else 'missed'}: {missed}"
        yield f"{f'Challenge {name}':{LABEL_WIDTH}}{result}"


def is_tester_at_fault(report: ReportData, challenge: str) -> bool:
    """Whether the tester's own delays can explain all the targets that were missed."""
    load, stable = report.load, report.findings.stable_latencies_ms
    if load is None or not load.is_overloaded:
        return False
    most_messages, *limits_ms = TARGETS[challenge]
    # Periodic messages continue when operations are skipped.
    intended = max(len(report.ops), load.requested * load.duration_s)
    return report.messages.get("servers", 0) < most_messages * intended and all(
        stable.get(quantile, 0) - 1000 * load.late_s < limit_ms
        for quantile, limit_ms in zip((0.5, 1), limits_ms, strict=True)
    )


def metrics(report: ReportData) -> dict[str, float]:
    """Return the numbers that are worth comparing between two runs."""
    latency, stable = latencies_ms(report.ops), report.findings.stable_latencies_ms
    traffic, ok = report.traffic, sum(op.is_ok for op in report.ops)
    values = {
        "successful operations": ok,
        "messages per operation": report.messages_per_op,
        "median latency (ms)": latency.get(0.5),
        "p99 latency (ms)": latency.get(0.99),
        "median stable latency (ms)": stable.get(0.5),
        "maximum stable latency (ms)": stable.get(1),
        "failed compare-and-sets": traffic.failed_cas if traffic else None,
    }
    return {name: round(value, 2) for name, value in values.items() if value is not None}


def comparison(before: Mapping[str, float], now: Mapping[str, float]) -> Iterator[str]:
    """Yield a table that compares two results of `metrics`."""
    yield f"  {'':28}{'before':>10}{'now':>10}"
    for name, new in now.items():
        old = before.get(name)
        if old is not None and (old or new):
            change = f"{(new - old) / old:+.0%}" if old and new != old else ""
            yield f"  {name:28}{_number(old):>10}{_number(new):>10}{change:>9}".rstrip()
