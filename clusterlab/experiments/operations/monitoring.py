"""Monitoring: failures that health checks miss, and alert rules that catch real outages."""

from collections.abc import Iterable, Mapping, Sequence
from itertools import pairwise
from typing import Any

from clusterlab.core.cluster import BaseCluster
from clusterlab.core.display.tables import Metrics as Row
from clusterlab.core.network import Network
from clusterlab.core.node import Node, Timer, volatile
from clusterlab.core.trace import Trace
from clusterlab.experiments.base import Check, Comparison, Experiment, Results, RunContext
from clusterlab.experiments.load_balancing.balancing import users
from clusterlab.experiments.load_balancing.service import ServiceRun, check_with_values
from clusterlab.experiments.operations.synthetic_metrics import (
    NOTICED,
    AlertScore,
    generate_nights,
    score_alerts,
)
from clusterlab.protocols.load_balancing import behind_balancer
from clusterlab.protocols.monitoring import alerts


class GrayFailure(Comparison):
    """Compare health checks with outlier detection when one server has a slow disk."""

    name = "gray-failure"

    def parts(self) -> Sequence[ServiceRun]:

        def run(name: str, **balancer: Any) -> ServiceRun:
            nodes = behind_balancer(
                service_ms=(5, 15),
                speeds=(0.01,),
                queue_max=5,
                balancer={"health_check_ms": 200, **balancer},
            )
            return ServiceRun(name, nodes, users(100, timeout_ms=500), 8_000)

        return [
            run("with outlier detection", eject_after=5, eject_ms=30_000),
            run("health checks only"),
        ]

    def compare(self) -> Iterable[Check]:
        counted, checks = self.runs
        up = len(checks.states["lb"]["up"])
        share, better = checks.stats(2_000).share, counted.stats(2_000).share
        yield check_with_values(
            "all five servers pass their health checks", up == 5, healthy_servers=up
        )
        held = 0.7 < share < 0.85
        yield check_with_values("one request in five fails anyway", held, succeed=f"{share:.0%}")
        held = better > 0.98
        yield check_with_values(
            "outlier detection ejects the slow server", held, succeed=f"{better:.0%}"
        )


class NextMinute(Timer):
    """The timer for sending the next sample."""


class Metrics(Node):
    """A node that sends a series of metric samples to its listeners."""

    listeners: tuple[str, ...]
    samples: tuple[alerts.Sample, ...]
    sent: int = volatile(0)

    def on_start(self) -> None:
        self.set_timer(NextMinute(), 2)

    def on_next_minute(self, t: NextMinute) -> None:
        now = self.samples[self.sent]
        self.note("measured", (now.minute, now.requests, now.errors))
        self.broadcast(now, self.listeners)
        self.sent += 1
        if self.sent < len(self.samples):
            self.set_timer(t, 2)


class AlertRules(Experiment):
    """Compare alert rules on the same ten nights of metrics.

    Args:
        custom: Additional rules by name, for example `custom={"mine": MyAlarm}`.
    """

    name = "alert-rules"
    network = Network(delay_ms=(1, 1))

    def __init__(self, custom: Mapping[str, type[alerts.Alarm]] | None = None) -> None:
        self.rules: dict[str, type[alerts.Alarm]] = {
            "1-minute error rate": alerts.OneBadMinute,
            "high CPU": alerts.HighCpu,
            "1-hour error rate": alerts.WholeHour,
            "5-minute error rate": alerts.Alarm,
            **(custom or {}),
        }

    def start(self, engine: str, seed: int, **options: Any) -> BaseCluster:
        self.nights = generate_nights(seed)
        return super().start(engine, seed, **options)

    def nodes(self) -> list[Node]:
        alarms = [rule(name) for name, rule in self.rules.items()]
        return [Metrics("metrics", listeners=(*self.rules,), samples=self.nights.samples), *alarms]

    def script(self, cluster: BaseCluster, context: RunContext) -> Results:
        last = len(self.nights.samples)
        cluster.run_until(lambda: cluster.state("metrics")["sent"] == last, what="the last minute")
        cluster.run(100)
        self.rung = {name: self._score(cluster.trace, name) for name in self.rules}
        for name, score in self.rung.items():
            context.say(f"{name}: {len(score.false)} false alarms")
        minute, busy, hour, five = list(self.rung.values())[:4]
        outages = len(self.nights.outages)
        late = min((minutes for minutes in hour.noticed if minutes is not None), default=0)
        soon = [minutes for minutes in five.noticed if minutes is not None and minutes <= NOTICED]
        held = len(minute.false) > outages
        yield check_with_values(
            "a 1-minute window is too noisy", held, false_alarms=len(minute.false)
        )
        held = not any(busy.noticed)
        yield check_with_values("CPU usage doesn't reveal outages", held, outages_detected=0)
        yield check_with_values(
            "a 1-hour window is too slow", late > NOTICED, minutes_to_alert=late
        )
        yield check_with_values(
            "a 5-minute window alerts quickly, with no false alarms",
            len(soon) == outages and not five.false,
            false_alarms=len(five.false),
        )

    def _score(self, trace: Trace, name: str) -> AlertScore:
        changes = [event.data["data"] for event in trace.of("note", node=name)]
        if len(changes) % 2:
            changes.append(len(self.nights.samples))
        rings = [range(*pair) for pair in list(pairwise(changes))[::2]]
        return score_alerts(rings, self.nights.outages)

    def rows(self, figures: dict[str, Row]) -> dict[str, Row]:
        return {name: _row(score) for name, score in self.rung.items()}


def _row(score: AlertScore) -> Row:
    noticed = [minutes for minutes in score.noticed if minutes is not None]
    return {
        "false alarms": len(score.false),
        "outages detected": f"{len(noticed)} of {len(score.noticed)}",
        "time to alert (min)": sum(noticed) / len(noticed) if noticed else "never",
    }
