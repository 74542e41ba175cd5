"""Splits a failing run into steps, and replays a subset of those steps.

A step is a message delivery, a timer firing, a client operation, a crash or a restart. Loss, delay,
reordering and partitions need no steps of their own, because a message arrives only when a step
delivers it.

A message is identified by its origin, such as "the first RequestVote that step 7 sent to n3",
rather than by its contents. Removing an election changes the term in every later message, but those
messages should still match. The fingerprints in Scott et al., "Minimizing Faulty Executions of
Distributed Systems", 2016, solve the same problem.

A `StepReplayer` runs only the given steps, and skips any that are no longer
possible. If the step that sent a message was removed, it delivers the newest message of the same
class on that link instead.
"""

from collections import Counter, defaultdict
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from typing import NamedTuple, TypeAlias, override

from clusterlab.check.global_state import Envelope
from clusterlab.check.model.faults import Faults
from clusterlab.check.properties import Property
from clusterlab.check.search.counterexample import ScriptedRun, apply_move
from clusterlab.check.search.moves import Move, outside_move
from clusterlab.check.search.node_steps import HANDLERS_SUCCEED, BoundedClock
from clusterlab.core.detectors import Detector, DetectorEvent, view_of
from clusterlab.core.effects import ACCURATE_CLOCK
from clusterlab.core.effects import Clock as NodeClock
from clusterlab.core.errors import NodeError, ScenarioError
from clusterlab.core.faults import CorruptDisk, Kill, Restart, Skew
from clusterlab.core.network import Network
from clusterlab.core.node import WORLD, Env, Message, Node, NodeId, Timer
from clusterlab.core.node_support.components import names_of
from clusterlab.core.result import Violation
from clusterlab.core.trace import Trace
from clusterlab.core.trace_events import AnyEvent, SendEvent, fault_of
from clusterlab.core.values.former_names import former_names
from clusterlab.fuzz.crashes import CrashStop
from clusterlab.fuzz.monitor import ANY_FAULTS, PropertyMonitor, ViolationError
from clusterlab.replay.choices import clock_at
from clusterlab.replay.replay import replay
from clusterlab.sim.detector import oracle_of
from clusterlab.sim.event_queue import Scheduled
from clusterlab.sim.host import Entry, Host
from clusterlab.sim.observer import Observer
from clusterlab.sim.world import World

HEAP_SLACK = 100
STEP_MS = 1.0
"""The time between replayed steps. It serves only to order client operations."""

type MessageSource = int | NodeId
"""The origin of a message: a step number, or a node ID for that node's initial start."""

MayCrash: TypeAlias = Callable[[World, NodeId], bool]
"""A function that says whether the fault model allows a node to crash now."""


class MessageId(NamedTuple):
    """Identifies a message by the step that sent it, its receiver, its class and its position."""

    sent_by: MessageSource
    dst: NodeId
    kind: str
    position: int
    """The message's position among the messages of this class that the step sent to this node."""


class ReplayStep(NamedTuple):
    """One event of a run, such as a delivery, a timeout or a crash."""

    number: int
    move: Move
    message_id: MessageId | None = None
    clock_ms: int = 0
    drops: tuple[Move, ...] = ()
    """The earlier messages that a FIFO link loses, so that this one can arrive."""

    def renamed(self, names: Mapping[NodeId, NodeId]) -> ReplayStep:
        """The same step with the nodes renamed."""
        move, message_id = self.move, self.message_id
        src = None if move.src is None else names.get(move.src, move.src)
        if isinstance(event := move.msg, DetectorEvent):
            move = move._replace(msg=type(event)(names.get(event.peer, event.peer)))
        move = move._replace(node=names.get(move.node, move.node), src=src)
        if message_id is not None:
            message_id = message_id._replace(dst=move.node)
        return self._replace(move=move, message_id=message_id)


class StartConditions(NamedTuple):
    """The choices and the clock of each node at its first start."""

    choices: dict[NodeId, tuple[int, ...]]
    clock_ms: dict[NodeId, int]


DEFAULT_START = StartConditions({}, {})
"""Every choice takes the first option, and every clock shows 0."""


def steps_of(trace: Trace, nodes: Iterable[Node]) -> tuple[StartConditions, list[ReplayStep]]:
    """Split a trace into steps. Raise ScenarioError if the trace doesn't match the nodes."""
    started = {event.node for event in trace if event.kind == "start"}
    replayed = replay(trace, [node for node in nodes if node.id in started])
    if replayed.disagreements:
        raise ScenarioError(
            f"This trace was not produced by these nodes: {replayed.disagreements[0]} Pass the "
            "nodes of the original run, including clients, with the same configuration."
        )
    if replayed.left_out:
        raise ScenarioError(
            f"The trace also involves {', '.join(replayed.left_out)}. Pass all of its nodes, "
            "including clients."
        )
    return _StepExtractor(trace, replayed.choices).read()


class _StepExtractor:
    """Turns the events of a trace into steps."""

    def __init__(self, trace: Trace, choices: dict[int, tuple[int, ...]]) -> None:
        self.trace = trace
        self.choices = choices
        self.steps: dict[int, ReplayStep] = {}
        self.source: dict[int, MessageSource] = {}  # seq of a step's first event -> the step
        self.message_ids: dict[int, MessageId] = {}  # seq of a send -> the message
        self.sent: Counter[tuple[MessageSource, NodeId, str]] = Counter()
        self.clocks: dict[NodeId, NodeClock] = {}
        self.last_delivery: dict[
            MessageId, int
        ] = {}  # the message -> the step at which it last arrived

    def read(self) -> tuple[StartConditions, list[ReplayStep]]:
        start = StartConditions({}, {})
        for event in self.trace:
            self._read_event(event, start)
        return start, [self.steps[number] for number in sorted(self.steps)]

    def _read_event(self, event: AnyEvent, start: StartConditions) -> None:
        node, seq = event.node, event.seq
        if node is None:
            return
        match event.kind:
            case "skew":
                self.clocks[node] = fault_of(event, Skew).clock(event.at_ms)
            case "start" if event.cause is None:
                self.source[seq] = node
                start.choices[node] = self.choices.get(seq, ())
                start.clock_ms[node] = self._clock(event)
            case "start":  # part of the preceding restart
                self.source[seq] = number = event.cause or 0
                choices = self.choices.get(seq, ())
                step = self.steps[number]
                move = step.move._replace(choices=choices)
                self.steps[number] = step._replace(move=move, clock_ms=self._clock(event))
            case "send":
                self._add_message(event)
            case "duplicate":
                self.message_ids[seq] = self.message_ids[event.cause or 0]
            case "fire":
                self._add_step(event, Move("fire", node, msg=event.data["timer"]))
            case "deliver" if event.data["src"] == WORLD:
                self._add_step(event, outside_move(node, event.data["msg"]))
            case "deliver":
                message_id = self.message_ids[event.cause or 0]
                self._add_step(
                    event, Move("deliver", node, event.data["src"], event.data["msg"]), message_id
                )
            case "kill" if event.cause is not None and event.cause in self.source:
                self._mark_crash_during(
                    self.source[event.cause], fault_of(event, Kill).effects or 0
                )
            case "kill":
                self._add_step(event, Move("kill", node))
            case "restart":
                self._add_step(event, Move("restart", node, disk=fault_of(event, Restart).disk))
            case "corrupt_disk":
                corruption = fault_of(event, CorruptDisk)
                self._add_step(
                    event, Move("corrupt", node, corruption=(corruption.field, corruption.item))
                )

    def _clock(self, event: AnyEvent) -> int:
        return clock_at(event, self.clocks.get(event.node or "", ACCURATE_CLOCK))

    def _add_step(self, event: AnyEvent, move: Move, message_id: MessageId | None = None) -> None:
        seq = event.seq
        if message_id is not None:
            earlier = self.last_delivery.get(message_id)
            if earlier is not None:  # the earlier delivery must have been a duplicate
                step = self.steps[earlier]
                self.steps[earlier] = step._replace(move=step.move._replace(is_duplicate=True))
            self.last_delivery[message_id] = seq
        move = move._replace(choices=self.choices.get(seq, ()))
        self.source[seq] = seq
        self.steps[seq] = ReplayStep(seq, move, message_id, self._clock(event))

    def _add_message(self, event: SendEvent) -> None:
        source = self.source[event.cause or 0]
        key = (source, event.data["dst"], type(event.data["msg"]).__name__)
        self.message_ids[event.seq] = MessageId(*key, self.sent[key])
        self.sent[key] += 1

    def _mark_crash_during(self, source: MessageSource, effects: int) -> None:
        if isinstance(source, int):
            step = self.steps[source]
            self.steps[source] = step._replace(move=step.move._replace(effects=effects))


class _ScriptEnv(Env):
    """An environment that takes choices and the time from a script, and records their use."""

    __slots__ = ("choices_made", "clock_ms", "clock_was_read", "script")

    def __init__(self) -> None:
        super().__init__()
        self.clock_was_read = False
        self.prepare_step((), 0)

    def prepare_step(self, script: Sequence[int], clock_ms: int) -> None:
        """Set the choices and the clock for the next step."""
        self.script, self.clock_ms = script, clock_ms
        self.choices_made: list[int] = []

    @property
    def now_ms(self) -> int:
        self.clock_was_read = True
        return self.clock_ms

    def choose[T](self, options: Sequence[T]) -> T:
        index = len(self.choices_made)
        option = self.script[index] if index < len(self.script) else 0
        self.choices_made.append(option if option < len(options) else 0)
        return options[self.choices_made[-1]]


class _EndsInLossError(Exception):
    """Losing an overtaken message violates a property, so the steps alone are no counterexample."""


class StepReplayer(Observer):
    """Drives a world in which only the given steps happen.

    A step is skipped if it would reorder FIFO links, crash a node that isn't crashable, or be an
    event that the model's failure detector can't report.

    Attributes:
        executed: The steps that have happened, with the messages and the choices that they had.
        monitor: The monitor of the properties, once `run_monitored` has been called.
    """

    def __init__(
        self,
        nodes: Iterable[Node],
        start: StartConditions = DEFAULT_START,
        *,
        faults: Faults = ANY_FAULTS,
        may_crash: MayCrash | None = None,
    ) -> None:
        self.world = World(nodes, network=Network(delay_ms=(0, 0)), record=False, start=False)
        self.env = _ScriptEnv()
        self.executed: list[ReplayStep] = []
        self.monitor: PropertyMonitor | None = None
        self._may_crash = may_crash
        self._entries: dict[MessageId, Scheduled] = {}
        """The queue's entry of every message so far. The world knows which are in flight."""
        self._ids_by_link: defaultdict[tuple[NodeId, NodeId], list[MessageId]] = defaultdict(list)
        self._missed: set[MessageId] = set()  # these may have reached a node that was down
        self._before_crashes: list[set[MessageId]] = []  # each crash may have lost these
        self._source: MessageSource = ""
        self._sent_counts: Counter[tuple[NodeId, str]] = Counter()
        self._compact_at = HEAP_SLACK
        self.assume(faults)
        for name, host in self.world.hosts.items():
            host.env = self.env
            self._begin_step(name, start.choices.get(name, ()), start.clock_ms.get(name, 0))
            self.world.start(host)

    def assume(self, faults: Faults) -> None:
        """Follow this system model from now on. Only the steps decide which messages are lost."""
        self.faults = faults
        self.world.observers = (self,) if faults.allows(Restart) else (self, CrashStop())
        if self.monitor is not None:
            self.monitor.faults = faults
            self.world.observers += (self.monitor,)

    # --- steps ---

    def try_step(self, step: ReplayStep) -> bool:
        """Run one step, or return False if it is not possible. Handler exceptions propagate."""
        host = self.world.hosts[step.move.node]
        if step.move.kind != "corrupt" and host.alive is (step.move.kind == "restart"):
            return False
        crashes = step.move.kind == "kill" or step.move.effects is not None
        if crashes and self._may_crash is not None and not self._may_crash(self.world, host.id):
            return False
        crashable = self.faults.crashable
        if crashes and isinstance(crashable, Collection) and host.id not in crashable:
            return False
        actual = self._resolve(step, host)
        if actual is not None and self.faults.keeps_order:
            actual = self._in_order(actual)
        if actual is None:
            return False
        self.world.now_ms += STEP_MS
        self._begin_step(step.number, step.move.choices, step.clock_ms)
        self.executed.append(actual)
        try:
            self._execute(actual, host)
        finally:
            move = actual.move._replace(choices=tuple(self.env.choices_made))
            self.executed[-1] = actual._replace(move=move)
        return True

    def _begin_step(self, source: MessageSource, choices: Sequence[int], clock_ms: int) -> None:
        self._source = source
        self._sent_counts.clear()
        self.env.prepare_step(choices, clock_ms)
        queue = self.world.queue
        if len(queue.heap) > self._compact_at:  # no event loop pops the entries that are done
            self._compact_at = 2 * len(queue.compact()) + HEAP_SLACK

    def _in_order(self, step: ReplayStep) -> ReplayStep | None:
        """Drop the messages that a step would overtake, or return None if they can't be lost."""
        move = step.move
        if move.kind == "restart":
            undelivered = self.undelivered()
            self._missed.update(sent for sent in undelivered if sent.dst == move.node)
            own = {sent for sent in undelivered if self.envelope(sent).src == move.node}
            self._before_crashes.append(own)
        if step.message_id is None:
            return step
        queue = self.undelivered_between(move.src, move.node, None)
        skipped = queue[: queue.index(step.message_id)]
        lost = (sent for sent in self._before_crashes if step.message_id not in sent)
        if not (self.faults.loses_messages or self._missed.union(*lost).issuperset(skipped)):
            return None
        drops = tuple(
            Move("drop", move.node, move.src, self.envelope(sent).msg) for sent in skipped
        )
        try:
            for message_id in skipped:
                self.discard(message_id)
        except ViolationError as error:
            raise _EndsInLossError from error
        return step._replace(drops=drops)

    def _resolve(self, step: ReplayStep, host: Host) -> ReplayStep | None:
        """Match the step to a message or timer that is currently pending, if there is one."""
        move = step.move
        if move.kind == "fire":
            timer = _pending_timer(host, move.msg)
            return None if timer is None else step._replace(move=move._replace(msg=timer))
        if move.kind == "deliver":
            message_id = self._find_message(step)
            if message_id is None:
                return None
            src, _, msg = self.envelope(message_id)
            return step._replace(move=move._replace(src=src, msg=msg), message_id=message_id)
        if isinstance(move.msg, DetectorEvent) and (detector := self.faults.detector):
            oracle, view = oracle_of(detector, self.world.server_hosts), view_of(host.node)
            if move.msg not in (*oracle.owed(view), *oracle.mistakes(host.id, view)):
                return None
        return step

    def _execute(self, step: ReplayStep, host: Host) -> None:
        move = step.move
        if move.kind != "corrupt":  # disk corruption doesn't run a handler
            host.crash_after = move.effects
        if step.message_id is None:
            apply_move(self.world, host, move)
            return
        entry = self._entries[step.message_id]
        if move.is_duplicate:  # the original stays in flight
            assert entry.channel is not None
            self.world.arrive(host, entry.channel, entry.payload, None)
        else:
            self.world.take(entry)

    def _find_message(self, step: ReplayStep) -> MessageId | None:
        """Return the step's message.

        If that message isn't in flight, return the newest message of the same class on that link.
        """
        message_id, move = step.message_id, step.move
        if message_id is not None and self._is_in_flight(message_id):
            return message_id
        kind = type(move.msg).__name__ if message_id is None else message_id.kind
        on_link = reversed(self._ids_by_link[move.src or "", move.node])
        return next((one for one in on_link if one.kind == kind and self._is_in_flight(one)), None)

    # --- the names of the messages ---

    @override
    def after_send(self, entry: Entry) -> None:
        sent = Scheduled._make(entry)
        assert sent.channel is not None
        key = sent.host.id, type(sent.payload).__name__
        message_id = MessageId(self._source, *key, self._sent_counts[key])
        self._sent_counts[key] += 1
        self._entries[message_id] = sent
        self._ids_by_link[sent.channel.src, sent.host.id].append(message_id)

    def _is_in_flight(self, message_id: MessageId) -> bool:
        entry = self._entries.get(message_id)
        return entry is not None and entry.number not in self.world.queue.removed

    def envelope(self, message_id: MessageId) -> Envelope:
        """Return a message with its sender and its receiver."""
        entry = self._entries[message_id]
        assert entry.channel is not None
        return Envelope(entry.channel.src, entry.host.id, entry.payload)

    def discard(self, message_id: MessageId) -> None:
        """Lose a message that is in flight."""
        self.world.lose(self._entries[message_id])

    def undelivered(self) -> list[MessageId]:
        """Return the messages in flight, oldest first."""
        found = (one for link in self._ids_by_link for one in self.undelivered_between(*link, None))
        return sorted(found, key=lambda one: self._entries[one].number)

    def undelivered_between(
        self, src: NodeId | None, dst: NodeId, kind: str | None
    ) -> list[MessageId]:
        """Return the messages from `src` to `dst`, oldest first. `kind` filters by class name."""
        on_link = self._ids_by_link[src or "", dst]
        on_link[:] = filter(self._is_in_flight, on_link)
        return [one for one in on_link if kind in (None, *scenario_names(self.envelope(one).msg))]


def scenario_names(message: Message) -> tuple[str, ...]:
    """The names by which a scenario may refer to a message or timer, even an old scenario."""
    return (*names_of(message), *former_names(type(message)))


def _pending_timer(host: Host, requested: Message | None) -> Timer | None:
    """Return the requested timer. If it isn't pending, return a pending timer of the same class."""
    if requested in host.timers:
        assert isinstance(requested, Timer)
        return requested
    name = type(requested).__name__
    return next((timer for timer in host.timers if type(timer).__name__ == name), None)


def run_monitored(
    replayer: StepReplayer, properties: Sequence[Property], run: Callable[[], object]
) -> Violation | None:
    """Call `run` while checking the properties. Return the first violation, if any."""
    try:
        replayer.monitor = PropertyMonitor(replayer.world, properties, replayer.faults)
        run()
    except _EndsInLossError:
        return None
    except ViolationError as error:
        return error.violations[0]
    except NodeError as error:
        return Violation(HANDLERS_SUCCEED, str(error), replayer.world.now_ms)
    return None


def trace_of_steps(
    nodes: Sequence[Node],
    steps: Sequence[ReplayStep],
    start: StartConditions = DEFAULT_START,
    *,
    clock: bool = False,
    detector: Detector | None = None,
) -> Trace:
    """Build the trace of a valid list of steps. With `clock`, record the clock values too."""
    names = [node.id for node in nodes]
    starts = [Move("start", name, choices=start.choices.get(name, ())) for name in names]
    clocks_ms = [
        *(start.clock_ms.get(name, 0) for name in names),
        *(step.clock_ms for step in steps for _ in (*step.drops, step.move)),
    ]
    script = ScriptedRun(nodes, BoundedClock(1, 1) if clock else BoundedClock(), detector)
    with_drops = [move for step in steps for move in (*step.drops, step.move)]
    return script.run_moves(starts, with_drops, clocks_ms)
