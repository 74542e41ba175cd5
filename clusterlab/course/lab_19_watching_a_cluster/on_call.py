"""The ticket shop as the engineer on call sees it, through its metrics, traces and logs."""

from collections import Counter
from collections.abc import Mapping, Sequence
from random import Random
from typing import Any

from clusterlab.core.display.markup import Markup
from clusterlab.core.display.tables import Table
from clusterlab.core.errors import ScenarioError
from clusterlab.core.faults import Kill, Restart
from clusterlab.core.node import Deliver, Env, Node, NodeId, run_in_place
from clusterlab.core.trace_events import AnyEvent
from clusterlab.course.lab_19_watching_a_cluster import service
from clusterlab.course.lab_19_watching_a_cluster.service import CAUSES, MACHINES, set_fault
from clusterlab.exercises.challenge import Challenge
from clusterlab.notebook.traffic_challenge import ChallengeRun
from clusterlab.notebook.traffic_run import NETWORK, TrafficRun, unfinished_code
from clusterlab.protocols.monitoring.alerts import Alarm, Sample
from clusterlab.sim.endless import EndlessWorld
from clusterlab.views.charts.parts import Chart, figure_of
from clusterlab.views.svg import BAD
from clusterlab.views.traffic.telemetry import WINDOW_MS, Telemetry

__all__ = ["rehearse", "replay_alert"]

REFRESH_MS = 1_000
FAULT_BEGINS_MS = 6_000
CHANGES_MAX = 2
RECOVERY_MS = 7_000
"""How long the last change has to show its effect."""
LOGGED_CHANGES = {
    service.ROLL_BACK: "release 42 deployed",
    service.REVERT: "config edited: database_host = db-new",
}
"""The log line of a faulty change, by the action that undoes the change."""
HARMLESS_CHANGES = ("release 41 deployed", "config edited: keep_logs_days = 30")
REPLAY_MINUTES, OUTAGE_MINUTES = 55, range(15, 45)


class MonitoredRun(TrafficRun):
    """A run of the shop whose view shows telemetry instead of the requests themselves."""

    def telemetry(self) -> dict[str, Any]:
        """Return everything that the learner can see of the machines."""
        return self._telemetry.snapshot(self.now_ms, self.sim.state("monitor")["up"])

    def advance(self, until_ms: float) -> dict[str, Any]:
        """Run until this time. Once a second, add the telemetry to the message."""
        second = self.now_ms // REFRESH_MS
        message = super().advance(until_ms)
        if self.now_ms // REFRESH_MS > second or self.ending:
            message["telemetry"] = self.telemetry()
        return message

    def _start_simulation(self) -> list[Node]:
        self._telemetry = Telemetry(MACHINES)
        return super()._start_simulation()

    def _take_events(self) -> list[AnyEvent]:
        events = super()._take_events()
        self._telemetry.add(events)
        return events

    def _break(self, fault: str, machine: NodeId) -> None:
        set_fault(self.sim, fault, machine)
        if fault in CAUSES and (change := LOGGED_CHANGES.get(CAUSES[fault].fix)):
            self._telemetry.log_change(self.now_ms, machine, change)

    def _layout(self) -> dict[str, Any]:
        return {**super()._layout(), "telemetry": self.telemetry()}

    def _still(self) -> Markup:
        return Table(self.telemetry()["dashboard"]).as_html()


class Rehearsal(MonitoredRun):
    """A run in which the learner chooses the fault."""

    def _begin(self) -> None:
        super()._begin()
        self._reconfigure()
        self.advance(WINDOW_MS)

    def _reconfigure(self) -> bool:
        self._break(**self.values)
        return True


class IncidentRun(MonitoredRun, ChallengeRun):
    """A run with a hidden fault, which the seed picks from pairs of a fault and a machine."""

    def __init__(
        self, faults: Sequence[tuple[str, NodeId]], challenge: Challenge, seed: int
    ) -> None:
        self._faults = Random(challenge.name).sample(faults, len(faults))
        super().__init__(challenge, seed)

    @property
    def _hidden(self) -> tuple[str, NodeId]:
        return self._faults[self._seed % len(self._faults)]

    def move(self, positions: Mapping[str, int]) -> None:
        """Select a machine or a change, which has no effect until it is applied."""
        self._positions |= positions

    def begin_outage(self) -> None:
        """Apply the selected change. This is what the view's button does."""
        with self.lock:
            selected = change, machine = self.values["change"], self.values["machine"]
            if self.ending or selected in self._applied or len(self._applied) == CHANGES_MAX:
                return
            self._applied[selected] = self.now_ms
            self._mark(f"{machine}: {change}")
            self._telemetry.log_change(self.now_ms, machine, f"by you: {change}")
            self.sim.apply(Kill(machine))  # every kind of change restarts the process
            self.sim.apply(Restart(machine))
            fault, culprit = self._hidden
            if selected == (CAUSES[fault].fix, culprit):
                set_fault(self.sim)

    def scene(self) -> dict[str, Any]:
        """Add the button that applies a change."""
        return {**super().scene(), "outage": "Apply"}

    def _status(self) -> dict[str, Any]:
        return {**super()._status(), "note": f"Changes left: {CHANGES_MAX - len(self._applied)}"}

    def _start_simulation(self) -> list[Node]:
        self._applied: dict[tuple[str, NodeId], float] = {}
        return super()._start_simulation()

    def _end_sample(self) -> None:
        super()._end_sample()
        fault, machine = self._hidden
        if self.now_ms == FAULT_BEGINS_MS:
            self._break(fault, machine)
            random = Random(self._seed)
            for change in HARMLESS_CHANGES:
                at_ms = self.now_ms - random.uniform(100, 1_500)
                self._telemetry.log_change(at_ms, random.choice(MACHINES), change)
        cause = CAUSES[fault].explanation.format(machine)
        is_used_up = len(self._applied) == CHANGES_MAX
        if self.passed:
            self.ending = f"{self.ending} {cause}"
        elif self.ending or (
            is_used_up and self.now_ms > max(self._applied.values()) + RECOVERY_MS
        ):
            self.ending = (
                f"{'Time is up' if self.ending else 'Neither change helped'}. {cause} The fix was "
                f"“{CAUSES[fault].fix}”. Start over to get a different fault."
            )


def rehearse() -> TrafficRun:
    """Run the shop with its dashboard, traces and logs, and controls that break a machine."""
    controls = {"machine": MACHINES, "fault": ("none", "slow disk", "bad release")}
    return Rehearsal(lambda **_: service.healthy_shop(), controls)


def replay_alert(rule: type[Alarm], incident: TrafficRun) -> Chart:
    """Simulate an incident's fault for 30 minutes of a quiet night, and plot when a rule fires.

    Args:
        rule: A subclass of `Alarm`. CPU usage isn't simulated, so its samples have `busy=0`.
        incident: The result of `watch_traffic("19/on-call")` or `watch_traffic("19/second-page")`.

    Raises:
        ScenarioError: One of the arguments is something else.
    """
    if not (Alarm in getattr(rule, "__mro__", ()) and isinstance(incident, IncidentRun)):
        raise ScenarioError(
            "Pass your rule's class and an incident, as in "
            'replay_alert(MyAlertRule, watch_traffic("19/on-call")).'
        )
    shop = EndlessWorld(service.healthy_shop(0.5, None), network=NETWORK)
    alarm, before = rule("alarm"), Counter[str]()
    rates, firing = {}, []
    for minute in range(REPLAY_MINUTES):
        set_fault(shop, *(incident._hidden if minute in OUTAGE_MINUTES else ()))
        shop.advance_to((minute + 1) * 60_000)
        shop.forget_events()
        counts = Counter(shop.state("users")["counts"]) - before
        before += counts
        sample = Sample(minute, counts.total(), counts.total() - counts["ok"], 0.0)
        run_in_place(alarm, Deliver("metrics", sample), Env())
        rates[minute + 1] = 100 * sample.errors / sample.requests
        if alarm.rings:
            firing.append(minute + 1)
    fired = (
        f"first fires at minute {firing[0]}, and last at {firing[-1]}" if firing else "never fires"
    )
    period = f"The fault lasts from minute {OUTAGE_MINUTES.start} to {OUTAGE_MINUTES.stop}."
    summary = unfinished_code([alarm]) or f"{period} Your rule {fired}."
    figure = figure_of("Your alert rule", summary, "Error rate (%)")
    figure.add_scatter(x=[*rates], y=[*rates.values()], mode="lines", name="error rate")
    marks = {"mode": "markers", "marker": {"size": 9, "color": BAD}, "name": "your rule fires"}
    figure.add_scatter(x=firing, y=[rates[minute] for minute in firing], **marks)
    figure.update_xaxes(title="Time (minutes)")
    return figure
