"""Checks a broadcast layer in runs whose schedule is scripted or random.

A script names only links, and the properties read only requests and indications, so a layer may
store and send whatever it likes.
"""

from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import nullcontext
from dataclasses import dataclass
from random import Random

from clusterlab.check.model.faults import Faults
from clusterlab.check.properties import Property
from clusterlab.core.display.envelopes import unwrapped
from clusterlab.core.display.words import pluralize
from clusterlab.core.effects import INDICATION
from clusterlab.core.faults import Kill
from clusterlab.core.node import WORLD, Node, NodeId
from clusterlab.core.result import Violation
from clusterlab.core.trace import Trace
from clusterlab.core.trace_events import layer_event_of
from clusterlab.course.lab_36_broadcast.causes import why_undelivered
from clusterlab.course.lab_36_broadcast.orders import Order
from clusterlab.exercises.exercise import Answer, CheckResult, ProgressCallback
from clusterlab.exercises.recording import not_recording
from clusterlab.fuzz.monitor import PropertyMonitor, ViolationError
from clusterlab.notebook.playing.network_game import MOVE_MS, ManualRun
from clusterlab.protocols.broadcast import Arbiter, TotalOrderBroadcast
from clusterlab.protocols.broadcast.consensus import ARBITER
from clusterlab.protocols.layers import Broadcast, Deliver
from clusterlab.replay.contents import content_label
from clusterlab.replay.deliveries import deliveries_in
from clusterlab.replay.story import Sentence, Story
from clusterlab.sim import by_hand
from clusterlab.sim.event_queue import Scheduled
from clusterlab.views.delivery_words import describe_deliveries

FAULTS = Faults(links="reliable", failures="crash-stop")
NAMES = ("west", "east", "north", "south", "harbor", "airport")
CUSTOMERS = ("Ada", "Bob", "Eve", "Ian", "Kim", "Lee", "Mia", "Sam", "Zoe")
TIMER_ROUNDS = 40
"""How often each timer may fire while a script waits for messages."""
MESSAGES_PER_LINK_MAX = 10
"""A layer that sends more than this for each broadcast is taken to send forever."""


class Run:
    """A group of offices in which nothing happens until a script says so."""

    def __init__(
        self, answer: Answer, size: int, properties: Iterable[Property], salt: int = 0
    ) -> None:
        self.offices, self._salt = NAMES[:size], salt
        nodes: list[Node] = [answer(name, members=self.offices) for name in self.offices]
        if issubclass(answer, TotalOrderBroadcast):
            nodes.append(Arbiter(ARBITER, members=self.offices))
        run = ManualRun(nodes, seed=0)
        run.start()
        self.world = run.world
        self._monitor = PropertyMonitor(self.world, properties, FAULTS)
        self._broadcasts = 0
        self.summary: Sequence[Sentence] = ()

    def broadcast(self, office: NodeId, *orders: str) -> list[Scheduled]:
        """Let an office broadcast orders in one instant, and return the messages sent."""
        earlier = {entry.number for entry in self.world.pending()}
        self.world.now_ms += MOVE_MS
        for text in orders:
            self._broadcasts += 1
            self.world.submit(office, Broadcast(Order(text, self._salt)))
            by_hand.deliver(self.world, WORLD, office)
        return [entry for entry in self.in_flight() if entry.number not in earlier]

    def in_flight(self, src: Sequence[NodeId] = (), dst: Sequence[NodeId] = ()) -> list[Scheduled]:
        """Return the messages from and to these nodes, oldest first. The default is any node."""
        return [
            entry
            for entry in sorted(self.world.pending(), key=lambda entry: entry.number)
            if entry.channel is not None
            and (not src or entry.channel.src in src)
            and (not dst or entry.host.id in dst)
        ]

    def take(self, entries: Iterable[Scheduled]) -> None:
        """Let these messages arrive, or these timers fire."""
        for entry in entries:
            self.world.now_ms += MOVE_MS
            self.world.take(entry)

    def flow(
        self,
        src: Sequence[NodeId] = (),
        dst: Sequence[NodeId] = (),
        pick: Callable[[list[Scheduled]], Scheduled] | None = None,
    ) -> None:
        """Let messages arrive on these links until there are none, as picked or oldest first."""
        limit = MESSAGES_PER_LINK_MAX * len(self.offices) ** 2 * max(1, self._broadcasts)
        for _ in range(TIMER_ROUNDS):
            left = limit
            while entries := self.in_flight(src, dst):
                if not left:
                    self.fail(
                        "Quiescence", f"{limit:,} messages have arrived, and more keep coming"
                    )
                arriving = [pick(entries)] if pick else entries[:left]
                left -= len(arriving)
                self.take(arriving)
            timers = [entry for entry in self.world.pending() if entry.channel is None]
            if not timers:
                return
            for timer in timers:
                self.world.now_ms = max(self.world.now_ms, timer.due_ms)
                self.take([timer] if timer in self.world.pending() else [])

    def crash(self, office: NodeId, is_lost: Callable[[], bool] = lambda: True) -> None:
        """Crash an office, and lose its messages in flight."""
        self.world.now_ms += MOVE_MS
        self.world.apply(Kill(office))
        for entry in self.in_flight(src=[office]):
            if is_lost():
                self.world.lose(entry)

    def delivered(self, office: NodeId) -> list[str]:
        """Return the orders that an office's top layer has delivered, in order."""
        return [
            content_label(found.message.payload)
            for event in self.world.trace.notes(INDICATION)
            if event.node == office and (found := layer_event_of(event))
            if not found.layer and isinstance(found.message, Deliver)
        ]

    def step(self, office: NodeId, text: str) -> Sentence:
        """Return a sentence for `fail` about what has just happened."""
        return Sentence(len(self.world.trace) - 1, office, text)

    def fail(self, name: str, explanation: str, summary: Sequence[Sentence] = ()) -> None:
        """End the run with a violation. A summary takes the place of the single steps."""
        self.summary = summary
        raise ViolationError([Violation(name, explanation, self.world.now_ms)])

    def finish(self) -> None:
        """Let all messages arrive, and then require the liveness properties."""
        self.flow()
        self._monitor.start_liveness_checks()
        for unmet in self._monitor.pending_liveness():
            symptom = self._monitor.explain_unmet(unmet)
            cause = why_undelivered(self.world.trace, symptom)
            self.fail(unmet.name, f"{symptom}. {cause}" if cause else symptom)


@dataclass(frozen=True)
class Scenario:
    """A script for a `Run`.

    Args:
        story: What happens, as a clause, or "" if the schedule is random.
        script: A function that takes the run.
        size: The number of offices.
        is_long: Whether the run has too many steps to record the answer's calls, or to replay it.
    """

    story: str
    script: Callable[[Run], None]
    size: int = 3
    is_long: bool = False


@dataclass(frozen=True, eq=False)
class ScenarioCheck:
    """A check that requires properties in each scenario, and reports the first violation."""

    description: str
    scenarios: Sequence[Scenario]
    properties: Sequence[Property]

    def __call__(self, answer: Answer, on_progress: ProgressCallback) -> CheckResult:
        """Run the scenarios with the learner's layer."""
        for number, scenario in enumerate(self.scenarios, 1):
            on_progress(f"{self.description}, run {number} of {len(self.scenarios)}")
            run = Run(answer, scenario.size, self.properties)
            try:
                with not_recording() if scenario.is_long else nullcontext():
                    scenario.script(run)
                    run.finish()
            except ViolationError as error:
                name, explanation = error.violations[0][:2]
                story = Story(tuple(run.summary or _steps(run.world.trace)), explanation)
                start = f"{scenario.story}. As a result, " if scenario.story else ""
                replay = None if scenario.is_long else run.world.trace
                return CheckResult("", name, start + explanation, replay, story)
        return CheckResult(f"{pluralize(len(self.scenarios), 'run')}: {self.description}")


def _steps(trace: Trace) -> Iterator[Sentence]:
    """Describe a run's broadcasts, crashes, losses, proposals, hold-backs and deliveries."""
    deliveries = deliveries_in(trace)
    for event in trace:
        node, text = event.node or "", ""
        if event.kind == "kill":
            text = f"{node} crashes."
        elif event.kind == "drop" and event.data["why"] == "lost":
            label = content_label(unwrapped(event.data["msg"]))
            text = f"“{label}” from {event.data['src']} to {node} is lost."
        elif event.kind == "deliver" and event.data["src"] == WORLD:
            text = f"{node} broadcasts “{event.data['msg'].operation.payload.text}”."
        elif event.kind == "deliver" and node == ARBITER:
            proposer, number = event.data["src"], event.data["msg"].round
            text = f"{proposer}'s proposal for round {number} reaches {ARBITER}."
        if text := f"{text} {describe_deliveries(trace, deliveries, event)}".strip():
            yield Sentence(event.seq, node, text)


def newest(entries: list[Scheduled]) -> Scheduled:
    """Pick the message that was sent last, so that it overtakes the others."""
    return entries[-1]


def random_scenarios(count: int, *, crashes: bool = True, fifo: bool = False) -> list[Scenario]:
    """Return runs of two to five offices, with random broadcasts, delays and crashes."""

    def script(run: Run, random: Random) -> None:
        running = [*run.offices]
        # Some links are much slower than others, so that chains of messages overtake single ones.
        speeds: dict[tuple[NodeId, NodeId], int] = {}

        def link(entry: Scheduled) -> tuple[NodeId, NodeId]:
            assert entry.channel is not None
            return entry.channel.src, entry.host.id

        def pick(entries: list[Scheduled]) -> Scheduled:
            weights = [speeds.setdefault(link(one), random.choice((1, 30))) for one in entries]
            (chosen,) = random.choices(entries, weights)
            return next(one for one in entries if link(one) == link(chosen)) if fifo else chosen

        is_repetitive = random.random() < 0.25
        for customer in CUSTOMERS[:1] * 6 if is_repetitive else random.sample(CUSTOMERS, 6):
            run.broadcast(random.choice(running), f"sale to {customer}")
            for _ in range(random.randrange(len(run.offices) ** 2)):
                run.take([pick(entries)] if (entries := run.in_flight()) else [])
            if crashes and len(running) > 2 and random.random() < 0.2:
                run.crash(
                    running.pop(random.randrange(len(running))), lambda: random.random() < 0.7
                )
        run.flow(pick=pick)

    def seeded(seed: int) -> Scenario:
        return Scenario("", lambda run: script(run, Random(seed)), (3, 3, 4, 2, 3, 5)[seed % 6])

    return [*map(seeded, range(count))]
