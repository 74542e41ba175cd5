"""Exercises for lab 19: merging logs in causal order, diagnosing faults and writing an alarm."""

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from itertools import product
from typing import Any, ClassVar

from clusterlab.core.display.words import pluralize
from clusterlab.core.logs import Line
from clusterlab.core.node import Deliver, Env, restart, run_in_place
from clusterlab.course.lab_19_watching_a_cluster.faults import QUIZ
from clusterlab.exercises.exercise import Answer, CheckResult, Exercise, ProgressCallback
from clusterlab.exercises.unit_tests import GeneratedTests, MethodTest
from clusterlab.experiments.operations.synthetic_metrics import (
    FEW,
    MANY,
    NOTICED,
    OUTAGE,
    SETTLED,
    Nights,
    generate_nights,
    score_alerts,
)
from clusterlab.protocols.monitoring.alerts import MINUTES_KEPT, Alarm, Sample
from clusterlab.protocols.monitoring.collector import Collector

# --- merging logs --------------------------------------------------------------------------------

LINES = (
    Line("lb", 1, 100, "gets Work 1 from users"),
    Line("lb", 2, 100, "sends Work 1 to n1", sent=31),
    Line("lb", 3, 105, "gets Work 2 from users"),
    Line("lb", 4, 105, "sends Work 2 to n10", sent=12),
    Line("n1", 1, 40, "gets Work 1 from lb", received=31),
    Line("n1", 2, 60, "sends Done 1 to lb", sent=0),
    Line("n10", 1, 250, "starts"),
    Line("n10", 2, 260, "gets Work 2 from lb", received=12),
    Line("n10", 3, 290, "sends Done 2 to lb", sent=14),
    Line("lb", 5, 150, "gets Done 2 from n10", received=14),
    Line("lb", 6, 165, "gets Done 1 from n1", received=0),
    Line("lb", 7, 170, "sends CheckHealth lb to n1", sent=41),
    Line("lb", 8, 180, "sends CheckHealth lb to n1", sent=42),
    Line("n1", 3, 140, "gets CheckHealth lb from lb", received=42),
    Line("n1", 4, 150, "gets CheckHealth lb from lb", received=42),
)
"""The log lines of two requests, followed by those of two messages that look identical.

The first of these messages is lost, and the second arrives twice.

`n1`'s clock is behind, and `n10`'s is ahead. One message has the ID 0.
"""


def _predecessors(line: Line) -> Iterator[Line]:
    """Yield the lines that must be merged before this line.

    These are the previous line from the same node and, for a receive, the matching send.
    """
    for other in LINES:
        is_above = other.node == line.node and other.number == line.number - 1
        if is_above or (line.received is not None and other.sent == line.received):
            yield other


def _quoted(line: Line) -> str:
    """Quote a line. If the line records a send, add the message ID."""
    return f"“{line.text}”" + (f" (sent={line.sent})" if line.sent is not None else "")


READY_RULE = "a line is ready if and only if every line that happened before it has been merged"


def _is_ready_test(merged: Sequence[Line], line: Line, description: str = READY_RULE) -> MethodTest:
    """Build a test of whether `line` is ready, given the lines merged so far."""
    missing = next((other for other in _predecessors(line) if other not in merged), None)
    explanation = "Everything that happened before this line has been merged."
    if missing is not None:
        own = missing.node == line.node
        why = f"comes before this line in {line.node}'s log" if own else "is the matching send"
        explanation = f"{_quoted(missing)} {why}, but it hasn't been merged yet."
    listed = ", ".join(f"{other.node} {_quoted(other)}" for other in merged)
    return MethodTest(
        description,
        lambda answer: restart(answer("logs"), {"merged": list(merged)}),
        "is_ready",
        (line,),
        explanation,
        f"Merged so far: {listed or 'nothing'}",
    )


def _reachable_merges(order: Sequence[Line]) -> Iterator[tuple[Line, ...]]:
    """Yield every reachable set of merged lines, trying the lines in the given order."""
    states: list[tuple[Line, ...]] = [()]
    seen = {frozenset[Line]()}
    while states:
        merged = states.pop(0)
        yield merged
        for line in order:
            more = frozenset((*merged, line))
            if (
                line not in merged
                and more not in seen
                and all(o in merged for o in _predecessors(line))
            ):
                seen.add(more)
                states.append((*merged, line))


def _every_state() -> Iterator[MethodTest]:
    """Yield a test for each remaining line in each reachable state."""
    for order in (LINES, LINES[::-1]):
        for merged in _reachable_merges(order):
            yield from (_is_ready_test(merged, line) for line in LINES if line not in merged)


MERGE = Exercise(
    name="19/merge",
    base=Collector,
    methods=("is_ready",),
    source="Lamport 1978",
    tests=(
        _is_ready_test((), LINES[0], "a machine's first line is ready immediately"),
        _is_ready_test(LINES[:1], LINES[4], "a receive waits for the matching send"),
        _is_ready_test(
            LINES[:2], LINES[4], "a receive can follow its send, regardless of timestamps"
        ),
        _is_ready_test(LINES[:1], LINES[2], "each machine's lines stay in order"),
    ),
    checks=(GeneratedTests("lines can arrive in any order", _every_state),),
)

# --- alerting ------------------------------------------------------------------------------------

SEED = 1
"""The random seed.

It differs from the experiment's seed, so that the notebook goes on to show nights that weren't part
of the check.
"""


def _alarm(samples: Sequence[Sample]) -> Callable[[Answer], Any]:
    return lambda answer: restart(answer("alarm"), {"samples": list(samples)})


def _minutes(*errors: int, busy: float = 0.5, requests: int = 400) -> list[Sample]:
    """Return an hour of samples that ends with these error counts."""
    usual = 2 if requests > 100 else 0
    all_ = [usual] * (60 - len(errors)) + list(errors)
    return [Sample(minute, requests, count, busy) for minute, count in enumerate(all_)]


def _should_page_test(
    description: str,
    samples: Sequence[Sample],
    expected: bool,
    explanation: str,
    initial_state: str,
) -> MethodTest:
    return MethodTest(
        description, _alarm(samples), "should_page", (), explanation, initial_state, expected
    )


PAGING_RULE = "the alarm fires during an outage and at no other time"


def _situations() -> Iterator[tuple[list[float], bool, str, str]]:
    """Yield the recent minutes' error rates, whether to page, a description and the reason."""
    for rate, minutes in product((0.5, 0.75, 1.0), (NOTICED, 6, 10, 20, OUTAGE)):
        failing = f"{rate:.0%} of them have been failing for {minutes} minutes"
        yield [rate] * minutes, True, failing, "That is an outage."
    for rate in (0.5, 1.0):
        failed = f"{rate:.0%} of them failed for {OUTAGE} minutes, until {SETTLED + 1} minutes ago"
        yield [rate] * OUTAGE + [0.0] * (SETTLED + 1), False, failed, "The outage is over."
    yield [0.5] * NOTICED + [0.0] * 55, False, "half of them failed an hour ago", "That is over."
    for minutes in range(NOTICED):
        since = pluralize(minutes, "minute")
        failed = f"half of them failed for one minute, followed by {since} without errors"
        yield [0.5] + [0.0] * minutes, False, failed, "That was a restart, not an outage."
    for minutes in range(1, NOTICED + 1):
        failing = f"5% of them have been failing for {pluralize(minutes, 'minute')}"
        yield [0.05] * minutes, False, failing, "So few failures aren't an outage."
    yield [0.0] * MINUTES_KEPT, False, "none has failed for an hour", "The service is healthy."


def _every_situation() -> Iterator[MethodTest]:
    """Yield a test for each situation, with heavy to light traffic and busy to idle CPUs."""
    for requests, busy in product((MANY, 100, FEW), (0.5, 0.97, 0.0)):
        for rates, expected, description, why in _situations():
            errors = (round(rate * requests) for rate in rates)
            samples = _minutes(*errors, busy=busy, requests=requests)
            traffic = f"CPU usage is at {busy:.0%}, there are {requests} requests per minute"
            yield _should_page_test(
                PAGING_RULE, samples, expected, why, f"{traffic}, and {description}"
            )


@dataclass(frozen=True)
class TenNightsCheck:
    """Runs an alarm over ten simulated nights."""

    has_runs: ClassVar[bool] = False
    """Whether a failure comes with a trace to display."""
    seed: int

    def __call__(self, answer: Answer, on_progress: ProgressCallback) -> CheckResult:
        """Report the first missed outage or false alarm, if there is one."""
        on_progress("ten nights")
        measured = generate_nights(self.seed)
        rings = _firing_periods(answer, measured.samples)
        rung = score_alerts(rings, measured.outages)
        for outage, noticed in zip(measured.outages, rung.noticed, strict=True):
            if noticed is None or noticed > NOTICED:
                few = measured.samples[outage.start].requests < 100
                when = "at low traffic" if few else "at high traffic"
                how = "doesn't fire" if noticed is None else f"doesn't fire until minute {noticed}"
                description = (
                    f"Half of all requests fail for {len(outage)} minutes {when}, but your alarm"
                )
                return CheckResult(
                    "", f"the alarm fires within {NOTICED} minutes", f"{description} {how}"
                )
        if rung.false:
            description = _describe_false_alarm(measured, rung.false[0])
            return CheckResult("", "there are no false alarms", description)
        mean = sum(minutes for minutes in rung.noticed if minutes) / len(rung.noticed)
        return CheckResult(
            f"ten nights with {len(measured.outages)} outages, detected after {mean:.1f} minutes "
            "on average, with no false alarms"
        )


def _firing_periods(answer: Answer, samples: Sequence[Sample]) -> list[range]:
    """Return the ranges of minutes during which the alarm was firing."""
    node, begun, found = answer("alarm"), None, []
    for sample in samples:
        run_in_place(node, Deliver("metrics", sample), Env())
        if node.rings and begun is None:
            begun = sample.minute
        elif not node.rings and begun is not None:
            found.append(range(begun, sample.minute))
            begun = None
    return found if begun is None else [*found, range(begun, len(samples))]


def _describe_false_alarm(measured: Nights, minute: int) -> str:
    """Describe the false alarm at this minute."""
    now = measured.samples[minute]
    ended = [outage.stop for outage in measured.outages if outage.stop <= minute]
    if ended and minute - ended[-1] == SETTLED:
        return f"Your alarm is still firing {SETTLED} minutes after an outage has ended"
    description = f"{now.errors} of {now.requests} requests failed"
    around = ", ".join(
        str(sample.errors) for sample in measured.samples[max(0, minute - 5) : minute]
    )
    return (
        f"Your alarm fires in a minute in which {description} and CPU usage was {now.busy:.0%}. "
        f"The error counts in the previous five minutes were {around}"
    )


ALARM = Exercise(
    name="19/alarm",
    base=Alarm,
    methods=("should_page",),
    source="Beyer et al. 2018, The Site Reliability Workbook, chapter 5",
    tests=(
        _should_page_test(
            "the alarm stays quiet while the service is healthy",
            _minutes(),
            False,
            "An error rate of 0.5% is normal for this service.",
            "there are 400 requests per minute, of which 2 fail",
        ),
        _should_page_test(
            "high CPU usage doesn't fire the alarm",
            _minutes(busy=0.97),
            False,
            "Users aren't affected.",
            "there are 400 requests per minute, of which 2 fail, and CPU usage is at 97%",
        ),
        _should_page_test(
            "the alarm fires when half of all requests fail",
            _minutes(*[200] * 30),
            True,
            "That is an outage.",
            "for the last half hour, 200 of the 400 requests per minute have failed",
        ),
    ),
    checks=(GeneratedTests(PAGING_RULE, _every_situation), TenNightsCheck(SEED)),
)

EXERCISES = (MERGE, QUIZ, ALARM)
