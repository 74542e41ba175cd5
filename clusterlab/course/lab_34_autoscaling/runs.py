"""Shows the model of the service in the traffic view."""

from collections.abc import Mapping
from typing import Any

from clusterlab.core.display.markup import Markup, html, join_html
from clusterlab.core.display.plot import Plot
from clusterlab.core.errors import ScenarioError
from clusterlab.core.faults import Fault
from clusterlab.core.node import Node
from clusterlab.course.lab_34_autoscaling.loads import BY_HAND, LOADS, MINUTE_MS, MINUTES, clock
from clusterlab.course.lab_34_autoscaling.service import (
    DATABASE_TASKS,
    METRICS_AGE_MINUTES,
    Service,
)
from clusterlab.exercises.challenge import Challenge
from clusterlab.notebook.traffic_run import ControlledRun
from clusterlab.protocols.systems.autoscaler import Autoscaler
from clusterlab.views.plot_drawing import plot_html
from clusterlab.views.traffic.requests import RequestTracker
from clusterlab.views.traffic.samples import Sample
from clusterlab.workspace import progress

END_MS = MINUTES * MINUTE_MS


class ScalingRun(ControlledRun):
    """A morning under an autoscaler. Choosing another load starts the morning again."""

    service: Service
    passed: bool

    def __init__(self, autoscaler: type[Autoscaler], load: str) -> None:
        self._autoscaler = autoscaler
        super().__init__(lambda load=load: LOADS[load], {"load": [*LOADS]})

    def __repr__(self) -> str:
        return self.ending or f"The shop at {clock(len(self.service.minutes))}."

    def html(self) -> Markup:
        """Return a static picture. If the run hasn't begun, show how a copy of it ends."""
        with self.lock:
            if self.now_ms or self.ending:
                return self._still()
            copy = self._copy()
            copy.run(END_MS)
            return copy._still()

    def _new_service(self) -> Service:
        return Service(LOADS[self.values["load"]], self._autoscaler)

    def _desired(self) -> int:
        return self.service.decide()

    def _conclude(self) -> str:
        return self.service.describe()

    def _start_simulation(self) -> list[Node]:
        self.service, self.passed = self._new_service(), False
        self._tracker = RequestTracker(())
        return [self.service.autoscaler]

    def _reconfigure(self) -> bool:
        return False

    def _simulate(self, until_ms: float) -> None:
        if until_ms > len(self.service.minutes) * MINUTE_MS:
            slow, now = self.service.load.slow_payments, len(self.service.minutes)
            if slow and now in (slow.start, slow.stop):
                self._mark("provider slows down" if now == slow.start else "provider recovers")
            self.service.run_minute(self._desired())
        if until_ms >= END_MS:
            self.passed = self.service.meets_goal
            self.ending = self._conclude()

    def _follow(self) -> None:
        """Do nothing, because the model has no single requests to follow."""

    def _check_fault(self, fault: Fault) -> None:
        raise ScenarioError(f"This model has no nodes for {fault!r}. Use `ecs_nodes` instead.")

    def _apply(self, fault: Fault) -> str:
        self._check_fault(fault)
        return ""

    def _status(self) -> dict[str, Any]:
        return {**super()._status(), "passed": self.passed}

    def _layout(self) -> dict[str, Any]:
        ticks = [[minute * MINUTE_MS, clock(minute)] for minute in range(0, MINUTES, 5)]
        has_latency = bool(self.service.load.slow_payments)
        fleet = {"end_ms": END_MS, "ticks": ticks, "has_latency": has_latency}
        return {"tiers": [], "fleet": fleet}

    def _details(self, recent: Sample) -> dict[str, Any]:  # noqa: ARG002 - no single requests
        service, load = self.service, self.service.load
        now, minute = len(service.minutes) - 1, service.minutes[-1]
        seen, failed = service.metrics(now), service.failed_percent
        is_overloaded = minute.serving > DATABASE_TASKS
        scores = [
            ("Time", clock(now + (self.now_ms >= END_MS)), False),
            ("Desired count", minute.desired, False),
            ("Database", "overloaded" if is_overloaded else "healthy", is_overloaded),
            ("Failed so far", f"{failed:.1f}%", failed > load.failed_percent_max),
            (
                "Bill in task-minutes",
                f"{service.bill} of {load.budget}",
                service.bill > load.budget,
            ),
        ]
        sentence = (
            f"Newest metrics, from {clock(now - METRICS_AGE_MINUTES)}: {seen.requests_per_s:,} "
            f"requests per second, CPU {seen.cpu_percent:.0f}%, latency {seen.latency_ms:,.0f} ms."
        )
        tiles = [{"name": n, "label": n, "text": str(v), "is_bad": bad} for n, v, bad in scores]
        return {
            **minute._asdict(),
            "desired": minute.desired,
            "capacity": minute.capacity,
            "latency_ms": minute.latency_ms,
            "share": 1 - failed / 100,
            "board": {"scores": tiles, "sentence": sentence},
        }

    def _point(self) -> dict[str, Any]:
        return {"at_ms": self.now_ms, **self._details(Sample())}

    def _still(self) -> Markup:
        if not (minutes := self.service.minutes):
            return html(t"<p>{self.ending}</p>")
        lines = {
            "Capacity": [(at, minute.capacity) for at, minute in enumerate(minutes)],
            "Offered load": [(at, float(minute.load)) for at, minute in enumerate(minutes)],
        }
        x_label = f"Minutes after {clock(0)}"
        plots = [Plot(lines, x_label=x_label, y_label="Requests per second")]
        if self.service.load.slow_payments:
            lines = {
                "Whole request": [(at, minute.latency_ms) for at, minute in enumerate(minutes)],
                "Payment provider": [(at, minute.payment_ms) for at, minute in enumerate(minutes)],
            }
            plots.insert(0, Plot(lines, x_label=x_label, y_label="Latency (ms)"))
        note = "This is a static image. Run the cell for the animation and its controls."
        return html(t"{join_html(map(plot_html, plots))}<p>{self!r} {note}</p>")

    def _copy(self) -> ScalingRun:
        return ScalingRun(self._autoscaler, self.values["load"])


class ManualRun(ScalingRun):
    """A morning in which the learner sets the desired count."""

    def __init__(self, challenge: Challenge) -> None:
        self.challenge = challenge
        ControlledRun.__init__(self, challenge.service, challenge.controls, speed=challenge.speed)

    def move(self, positions: Mapping[str, int]) -> None:
        """Move the slider, unless the attempt is over."""
        if not self.ending:
            self._positions |= positions

    def _begin(self) -> None:
        self._positions = {name: control.start for name, control in self._controls.items()}
        super()._begin()
        self.advance(self.challenge.begins_ms)

    def _new_service(self) -> Service:
        return Service(BY_HAND, Autoscaler)

    def _desired(self) -> int:
        return int(self.values["desired_count"])

    def _conclude(self) -> str:
        if not self.passed:
            return f"{self.service.describe()} Look at the charts, and start over."
        progress.add_record("passed", self.challenge.name)
        parts = ("Solved.", self.service.describe(), self.challenge.explanation)
        return " ".join(filter(None, (*parts, progress.save_pending())))

    def _layout(self) -> dict[str, Any]:
        layout, challenge = super()._layout(), self.challenge
        layout["fleet"]["delay_ms"] = METRICS_AGE_MINUTES * MINUTE_MS
        goal = f"Answer {challenge.share:.0%} of the requests with {BY_HAND.budget} task-minutes."
        task = {name: getattr(challenge, name) for name in ("title", "share", "hint")}
        return {**layout, "challenge": {**task, "goal": goal}}
