"""A simulated service whose configuration follows a set of controls."""

import math
from abc import ABC, abstractmethod
from collections import deque
from collections.abc import Callable, Iterable, Mapping
from itertools import islice
from typing import Any

from clusterlab._runtime.locks import RLock
from clusterlab.core.display.draw import Queue
from clusterlab.core.display.markup import Markup, html
from clusterlab.core.errors import NodeError, ScenarioError
from clusterlab.core.faults import ActiveFaults, Fault, Kill, Pause
from clusterlab.core.network import Network
from clusterlab.core.node import Node
from clusterlab.core.roster import check_fault_against, check_nodes
from clusterlab.core.trace_events import AnyEvent
from clusterlab.exercises.source.stubs import is_empty
from clusterlab.protocols.services.users import Population
from clusterlab.sim.endless import EndlessWorld
from clusterlab.views.controls import Control, defaults_of, label_of
from clusterlab.views.traffic.requests import RequestTracker
from clusterlab.views.traffic.samples import SAMPLE_MS, Sample, Tracker
from clusterlab.views.traffic.still import charts_html, queues_svg
from clusterlab.views.traffic.tiers import tiers_of

EXAMPLE = "watch_traffic(my_service, requests_per_s=range(10, 101, 10))"
NETWORK = Network(delay_ms=(0.5, 1.5))
SLICE_MS = 10
"""How often the nodes' figures are read, to learn which requests are being served."""
SMOOTHING_MS = 2_000
"""The period over which the rates and percentiles in the view are computed."""
SAMPLES_MAX = 600
BACKLOG_MAX = 10_000
"""A run stops when this many requests are unfinished, because its queues would fill the memory."""
PREVIEW_MS = 5_000
"""How long a copy of a new run is simulated for the static fallback."""


def controls_for(
    service: Callable[..., object], controls: Mapping[str, Iterable[Any]]
) -> dict[str, Control]:
    """Check that the controls match the function's arguments, and create them."""
    defaults = defaults_of(service, controls, EXAMPLE)
    return {name: Control.of(name, values, defaults[name]) for name, values in controls.items()}


class ControlledRun(ABC):
    """The result of `watch_traffic`, which describes the arguments.

    This class has the controls, the clock and the samples. A subclass simulates either a list of
    nodes or a design.
    """

    now_ms: float
    ending: str
    """Why the run has stopped, or "" if it hasn't."""
    sim: EndlessWorld
    _tracker: Tracker
    _scheduled: list[tuple[float, Fault]]
    """The faults to come, such as those that end an outage, each with its time."""

    def __init__(
        self,
        service: Callable[..., object],
        controls: Mapping[str, Iterable[Any]],
        *,
        speed: float = 1.0,
        outage: tuple[Fault, float] | None = None,
        seed: int = 0,
    ) -> None:
        _check_options(speed, outage)
        self._service, self._speed, self._outage, self._seed = service, speed, outage, seed
        self._controls = controls_for(service, controls)
        self._positions = {name: control.start for name, control in self._controls.items()}
        self._preview = Markup()
        self.lock = RLock()  # clicks and cells run on different threads
        self.redraw: Callable[[], None] = lambda: None
        """Tells the view that the run has changed in a way that the view didn't ask for."""
        self.listeners: list[Callable[[], None]] = []
        """Functions to call whenever the run has advanced."""
        self._begin()
        if outage is not None:
            self._check_fault(outage[0])

    @property
    def values(self) -> dict[str, Any]:
        """The current value of each control, by argument name."""
        return {name: self._controls[name].values[at] for name, at in self._positions.items()}

    def set(self, **values: Any) -> None:
        """Move controls to these values or labels."""
        for name in values.keys() - self._controls.keys():
            raise ScenarioError(f"There is no control {name}. Choose from {[*self._controls]}.")
        with self.lock:
            self.move({name: self._controls[name].position_of(v) for name, v in values.items()})
            self.redraw()

    def run(self, ms: float) -> None:
        """Skip ahead by `ms` milliseconds of cluster time."""
        end_ms = self.now_ms + ms
        while self.now_ms < end_ms and not self.ending:
            with self.lock:
                self.advance(min(end_ms, self.now_ms + 2 * SAMPLE_MS))
            self.notify_listeners()
        with self.lock:
            self.redraw()

    def inject(self, fault: Fault) -> None:
        """Inject a fault, such as `Kill("n1")`."""
        with self.lock:
            if description := self._apply(fault):
                self._mark(description)
                self._follow()

    def begin_outage(self) -> None:
        """Inject the fault that was passed as `outage`, and undo it when its time is up."""
        if self._outage is None:
            raise ScenarioError(
                "This run has no outage. Pass one, as in outage=(Kill('n1'), 5000)."
            )
        fault, ms = self._outage
        with self.lock:
            self.inject(fault)
            self._scheduled = [(self.now_ms + ms, undo) for undo in fault.undo(ActiveFaults())]

    def reset(self) -> None:
        """Start again with empty queues. The controls stay where they are."""
        with self.lock:
            self._seed += 1
            self._begin()
            self.redraw()

    def recent(self, ms: float) -> list[Sample]:
        """Return the samples of the last `ms` milliseconds, oldest first. A minute is kept."""
        with self.lock:
            return [*islice(reversed(self._samples), math.ceil(ms / SAMPLE_MS))][::-1]

    def steady(self, ms: float, **values: Any) -> list[Sample]:
        """Return `recent(ms)` if controls had these values all that time, and otherwise []."""
        samples = self.recent(ms)
        is_steady = all(s.values[name] == v for s in samples for name, v in values.items())
        return samples if is_steady and len(samples) * SAMPLE_MS >= ms else []

    def __repr__(self) -> str:
        traffic = Sample.total(self.recent(SMOOTHING_MS)).describe() if self._samples else ""
        return " ".join(filter(None, (self._settings(), traffic, self.ending))) or "<TrafficRun>"

    def _ipython_display_(self) -> None:
        from clusterlab.views.traffic.widget import TrafficView  # noqa: PLC0415 - loads slowly

        TrafficView(self).show()

    # --- for the view ---

    def move(self, positions: Mapping[str, int]) -> None:
        """Move controls, and reconfigure the nodes. If the nodes aren't the same, start again."""
        moved = {name: at for name, at in positions.items() if at != self._positions[name]}
        if not moved:
            return
        self._positions |= moved
        if self.ending or not self._reconfigure():
            self._begin()
            self.redraw()
            return
        for name, at in moved.items():
            control = self._controls[name]
            self._mark(f"{label_of(name)}: {control.texts[at]}", name)

    def advance(self, until_ms: float) -> dict[str, Any]:
        """Run until this time, and return the changes to the picture as a message for the view."""
        while self.now_ms < until_ms and not self.ending:
            self._run_slice()
        changes, self._tracker.changes = self._tracker.changes, []
        return {"type": "changes", "changes": changes, **self._status()}

    def notify_listeners(self) -> None:
        """Call the listeners. Don't hold the lock, because they may take locks of their own."""
        for listener in [*self.listeners]:
            listener()

    def scene(self) -> dict[str, Any]:
        """Return the message that sets up a view."""
        self._tracker.changes = []
        past = [[point["at_ms"], "point", point] for point in self._points]
        return {
            "type": "scene",
            **self._layout(),
            "controls": [
                {"name": name, "label": label_of(name), "texts": c.texts, "is_slider": c.is_slider}
                for name, c in self._controls.items()
            ],
            "speed": self._speed,
            "outage": self._outage and _describe_outage(*self._outage),
            "changes": [*self._marks, *past, *self._tracker.snapshot(self.now_ms)],
            **self._status(),
        }

    def html(self) -> Markup:
        """Return a static picture. If the run has barely begun, show how a copy of it goes on."""
        with self.lock:
            if self._samples or self.ending:
                return self._picture()
            if not self._preview:
                copy = self._copy()
                copy.run(PREVIEW_MS)
                if self._outage is not None:
                    copy.begin_outage()
                    copy.run(min(self._outage[1], PREVIEW_MS) + PREVIEW_MS)
                self._preview = html(t"<p><b>{self._settings()}</b></p>{copy._picture()}")
            return self._preview

    # --- running ---

    def _call_service(self) -> object:
        try:
            return self._service(**self.values)
        except Exception as error:
            if not hasattr(self, "sim"):
                raise  # the cell is still running, so it can show the traceback
            raise ScenarioError(
                f"The function failed for {self.values} with {type(error).__name__}: {error}"
            ) from error

    def _begin(self) -> None:
        nodes = self._start_simulation()
        self._samples: deque[Sample] = deque(maxlen=SAMPLES_MAX)
        self._points: deque[dict[str, Any]] = deque(maxlen=SAMPLES_MAX)
        self._marks: deque[list[Any]] = deque(maxlen=50)
        self._scheduled = []
        self._preview = Markup()
        self.now_ms = 0.0
        self.ending = unfinished_code(nodes)

    def _run_slice(self) -> None:
        try:
            self._simulate(self.now_ms + SLICE_MS)
        except NodeError as error:
            self.ending = str(error)
        self.now_ms += SLICE_MS
        self._follow()
        while self._scheduled and self._scheduled[0][0] <= self.now_ms:
            self.inject(self._scheduled.pop(0)[1])
        if self.now_ms % SAMPLE_MS == 0:
            self._end_sample()

    def _end_sample(self) -> None:
        tracker = self._tracker
        sample, tracker.sample = tracker.sample, Sample()
        sample.end_ms, sample.values = self.now_ms, self.values
        sample.held = tracker.queue_lengths()
        sample.down = frozenset(node for node, health in tracker.health.items() if health != "up")
        self._samples.append(sample)
        self._points.append(self._point())
        tracker.changes.append([self.now_ms, "point", self._points[-1]])
        if tracker.backlog >= BACKLOG_MAX:
            self.ending = (
                f"The simulation has stopped, because {BACKLOG_MAX:,} requests are unfinished."
            )

    def _point(self) -> dict[str, Any]:
        """Return the numbers that the view shows and charts at this moment."""
        recent = Sample.total(self.recent(SMOOTHING_MS))
        return {
            "at_ms": self.now_ms,
            **recent.rates(),
            "p50": recent.latency_ms(50),
            **self._details(recent),
            "summary": recent.describe(),
        }

    def _mark(self, text: str, control: str | None = None) -> None:
        """Note an action on the charts' time axis."""
        self._marks.append([self.now_ms, "mark", text, control])
        self._tracker.changes.append(self._marks[-1])

    def _status(self) -> dict[str, Any]:
        return {"now_ms": self.now_ms, "positions": dict(self._positions), "ending": self.ending}

    def _settings(self) -> str:
        texts = {name: self._controls[name].texts[at] for name, at in self._positions.items()}
        return " ".join(f"{label_of(name)}: {text}." for name, text in texts.items())

    def _picture(self) -> Markup:
        note = "This is a static image. Run the cell for the animation and its controls."
        heading = html(t"<p><b>{self._settings()} {self.ending}</b></p>")
        if not self._points:
            return heading
        actions = [f"At {at_ms / 1000:.0f} s: {text}." for at_ms, _, text, _ in self._marks]
        summary = " ".join([*actions[-4:], self._points[-1]["summary"], note])
        first = (len(self._points) - 1) % 2  # so that every second point includes the newest
        return (
            (heading if self._controls or self.ending else Markup())
            + self._still()
            + charts_html([*self._points][first::2], summary)
        )

    # --- what a subclass defines ---

    @abstractmethod
    def _start_simulation(self) -> list[Node]:
        """Create the simulation and its tracker, and return the nodes."""

    @abstractmethod
    def _reconfigure(self) -> bool:
        """Make the running nodes match the controls, and return whether that is possible."""

    @abstractmethod
    def _simulate(self, until_ms: float) -> None:
        """Run the simulation."""

    @abstractmethod
    def _follow(self) -> None:
        """Pass the simulation's new events to the tracker."""

    @abstractmethod
    def _check_fault(self, fault: Fault) -> None:
        """Raise an error if a fault doesn't fit the service."""

    @abstractmethod
    def _apply(self, fault: Fault) -> str:
        """Inject a fault. Return its description, or "" if it had no effect."""

    @abstractmethod
    def _layout(self) -> dict[str, Any]:
        """Return the part of the scene that says what to draw."""

    @abstractmethod
    def _details(self, recent: Sample) -> dict[str, Any]:
        """Return the numbers that this kind of run adds to each point."""

    @abstractmethod
    def _still(self) -> Markup:
        """Draw the service as static HTML."""

    @abstractmethod
    def _copy(self) -> ControlledRun:
        """Return a new run of the service as the controls have it now."""


class TrafficRun(ControlledRun):
    """A run of a list of nodes, in which every request is followed through every queue."""

    _tracker: RequestTracker

    def calls_per_request(self) -> dict[str, float]:
        """Return how many attempts each node got, on average, for the latest requests."""
        with self.lock:
            return self._tracker.calls_per_request()

    def _nodes(self) -> list[Node]:
        result = self._call_service()
        if not isinstance(result, Iterable):
            raise ScenarioError(
                f"The function must return a list of nodes, but it returned {result!r}. Return the "
                "users and the servers without putting them in a cluster."
            )
        nodes = list(result)
        check_nodes(nodes)
        if any(isinstance(node, Population) for node in nodes):
            raise ScenarioError(
                "These are the nodes of a design. Return the design itself instead."
            )
        return nodes

    def _start_simulation(self) -> list[Node]:
        nodes = self._nodes()
        self._tiers = tiers_of(nodes)
        if len(self._tiers) < 2:
            raise ScenarioError(
                "No node sends requests to another. Return the users too, such as "
                "Users('users', to=('lb',), requests_per_s=50)."
            )
        self.sim = EndlessWorld(nodes, network=NETWORK, seed=self._seed)
        self._tracker = RequestTracker(self.sim.servers)
        return nodes

    def _reconfigure(self) -> bool:
        nodes = self._nodes()
        if [node.id for node in nodes] != list(self.sim.servers):
            return False
        self.ending = unfinished_code(nodes)
        try:
            for node in () if self.ending else nodes:
                self.sim.reconfigure(node)
        except NodeError as error:
            self.ending = str(error)
        self._tiers = tiers_of(nodes)
        self._tracker.changes.append([self.now_ms, "tiers", self._tiers])
        return True

    def _simulate(self, until_ms: float) -> None:
        self.sim.advance_to(until_ms)

    def _take_events(self) -> list[AnyEvent]:
        return self.sim.take_events()

    def _follow(self) -> None:
        events = self._take_events()
        self._tracker.add(events)
        for node in dict.fromkeys(event.node for event in events if event.kind != "send"):
            if node is not None and self._tracker.held[node]:
                queues = [figure for figure in self.sim.figures(node) if isinstance(figure, Queue)]
                self._tracker.read_queues(node, queues, self.now_ms)

    def _check_fault(self, fault: Fault) -> None:
        check_fault_against(self.sim, fault)

    def _apply(self, fault: Fault) -> str:
        return fault.describe() if self.sim.apply(fault) else ""

    def _layout(self) -> dict[str, Any]:
        return {"tiers": self._tiers}

    def _details(self, recent: Sample) -> dict[str, Any]:
        return {
            "p95": recent.latency_ms(95),
            "links": [[*link, count * 1000 / recent.ms] for link, count in recent.links.items()],
            "outcomes": [
                [*end, count * 1000 / recent.ms] for end, count in recent.outcomes.items()
            ],
            "calls": {node: n for node, n in self.calls_per_request().items() if n >= 2},
        }

    def _still(self) -> Markup:
        return queues_svg(self._tiers, self._tracker, self.now_ms)

    def _copy(self) -> TrafficRun:
        return TrafficRun(self._nodes, {}, outage=self._outage, seed=self._seed)


def _check_options(speed: object, outage: object) -> None:
    if not isinstance(speed, int | float) or not 0 < speed <= 10:
        raise ScenarioError(
            f"speed is the speed of the animation, and must be above 0 and at most 10, but it is "
            f"{speed!r}. Try 0.25 for slow motion. A control needs another name."
        )
    match outage:
        case None:
            pass
        case (Fault(), int(ms) | float(ms)) if ms > 0:
            pass
        case _:
            raise ScenarioError(
                "outage must be a fault and its duration in ms, such as (Kill('n1'), 5000)."
            )


def unfinished_code(nodes: list[Node]) -> str:
    """Say which method of a learner's class is still empty, or return "" if none is."""
    for cls in dict.fromkeys(map(type, nodes)):
        for name, method in vars(cls).items():
            inherited = getattr(cls.__mro__[1], name, None)
            if is_empty(method) and callable(inherited) and not is_empty(inherited):
                return (
                    f"{cls.__name__}.{name} is still empty. Complete the exercise, and then run "
                    "this cell again."
                )
    return ""


def _describe_outage(fault: Fault, ms: float) -> str:
    verbs = {Kill: f"Crash {fault.affected_node}", Pause: f"Stall {fault.affected_node}"}
    return f"{verbs.get(type(fault), label_of(fault.kind))} for {ms / 1000:g} s"
