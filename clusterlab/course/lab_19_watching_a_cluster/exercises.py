"""Exercises for lab 19: merging logs in causal order, diagnosing faults and writing an alarm."""

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from typing import Any, ClassVar

from clusterlab.core.logs import Line
from clusterlab.core.node import Deliver, Env, restart, run_in_place
from clusterlab.course.lab_19_watching_a_cluster.faults import QUIZ
from clusterlab.exercises.exercise import Answer, CheckResult, Exercise, ProgressCallback
from clusterlab.exercises.unit_tests import GeneratedTests, MethodTest
from clusterlab.experiments.operations.synthetic_metrics import (
    NOTICED,
    SETTLED,
    Nights,
    generate_nights,
    score_alerts,
)
from clusterlab.protocols.monitoring.alerts import Alarm, Sample
from clusterlab.protocols.monitoring.collector import Collector

# --- merging logs --------------------------------------------------------------------------------

LINES = (
    Line("lb", 1, 100, "gets Work 1 from users"),
    Line("lb", 2, 100, "sends Work 1 to n1", sent=31),
    Line("lb", 3, 105, "gets Work 2 from users"),
    Line("lb", 4, 105, "sends Work 2 to n2", sent=12),
    Line("n1", 1, 40, "gets Work 1 from lb", received=31),
    Line("n1", 2, 60, "sends Done 1 to lb", sent=0),
    Line("n2", 1, 250, "starts"),
    Line("n2", 2, 260, "gets Work 2 from lb", received=12),
    Line("n2", 3, 290, "sends Done 2 to lb", sent=14),
    Line("lb", 5, 150, "gets Done 2 from n2", received=14),
    Line("lb", 6, 165, "gets Done 1 from n1", received=0),
    Line("lb", 7, 170, "sends CheckHealth lb to n1", sent=41),
    Line("lb", 8, 180, "sends CheckHealth lb to n1", sent=42),
    Line("n1", 3, 140, "gets CheckHealth lb from lb", received=42),
    Line("n1", 4, 150, "gets CheckHealth lb from lb", received=42),
)
"""The log lines of two requests, followed by those of two messages that look identical.

The first of these messages is lost, and the second arrives twice.

`n1`'s clock is behind, and `n2`'s is ahead. One message has the ID 0.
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


def _listed_cases() -> Iterator[MethodTest]:
    """Yield tests for the cases listed in the exercise."""
    no = (
        (
            "200 failed in the last minute",
            _minutes(200),
            "Such a brief spike is a restart, not an outage.",
        ),
        (
            "200 failed within a single minute, four minutes ago",
            _minutes(200, 2, 2, 2, 2),
            "That brief spike was a restart, not an outage.",
        ),
        (
            "half of them failed for 30 minutes, until 11 minutes ago",
            _minutes(*[200] * 30, *[2] * 11),
            "The outage is over.",
        ),
        (
            "half of them failed for 5 minutes, an hour ago",
            _minutes(*[200] * 5, *[2] * 55),
            "The outage is over.",
        ),
    )
    yes = (
        ("half of them have been failing for 5 minutes", _minutes(*[200] * 5)),
        ("215 per minute have been failing for 5 minutes", _minutes(*[215] * 5)),
        (
            "half of them have been failing for 5 minutes, while a backup is running",
            _minutes(*[200] * 5, busy=0.97),
        ),
    )
    many, few = "there are 400 requests per minute", "there are 20 requests per minute"
    for description, samples, why in no:
        yield _should_page_test(PAGING_RULE, samples, False, why, f"{many}, and {description}")
    for description, samples in yes:
        yield _should_page_test(
            PAGING_RULE, samples, True, "That is an outage.", f"{many}, and {description}"
        )
    one = _minutes(1, requests=20)
    yield _should_page_test(
        PAGING_RULE, one, False, "A single failure isn't an outage.", f"{few}, and one has failed"
    )
    outage, description = (
        _minutes(*[10] * 5, requests=20),
        f"{few}, and half of them have been failing for 5 minutes",
    )
    yield _should_page_test(PAGING_RULE, outage, True, "That is an outage, too.", description)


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
    checks=(GeneratedTests(PAGING_RULE, _listed_cases), TenNightsCheck(SEED)),
)

EXERCISES = (MERGE, QUIZ, ALARM)
