"""Find the steps that explain a stall: the way in, and the loop that the stuck node ends up in.

The end of a run doesn't show which node should have acted, so all of these clues are only facts.
`stall_story.py` puts the steps into words.
"""

from collections import Counter, defaultdict, deque
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from functools import cached_property
from itertools import pairwise
from math import inf
from textwrap import wrap
from typing import Any, NamedTuple

from clusterlab.core.node import WORLD, Node, NodeId
from clusterlab.core.trace import FAULT_KINDS, Trace
from clusterlab.core.trace_events import AnyEvent
from clusterlab.core.values import sort_key
from clusterlab.replay.changes import abbreviate, fields_of
from clusterlab.replay.diagnosing.clues import Clue, forgotten_fields
from clusterlab.replay.diagnosing.overrides import overridden_method
from clusterlab.replay.diagnosing.walkthrough import brief_changes
from clusterlab.replay.replicas import fields_determining
from clusterlab.replay.source_lines import WIDTH, is_framework_field
from clusterlab.replay.steps import RecordedStep, recorded_steps, surviving_state
from clusterlab.replay.story import nodes_named_in

WINDOW_MS = 1_000.0
"""How much of the end of the run to search for repeating messages."""
STUCK_STEPS = 1_000
"""How many steps to examine after the last sign of progress."""
STEPS_MAX = 30_000
"""A run with more steps than this is a flood of messages or timers."""
REPEATS_MIN = 2
VALUE_MAX = 50
LOOP_STEPS_MAX, WAY_IN_STEPS_MAX = 5, 3
"""How many steps a story has from the loop, and from the time before it."""
CLUSTER_LOOP_STEPS_MAX = 3
"""The same for a loop in which all nodes are stuck, whose states take more room."""
FOUND_LOOP_STEPS_MAX = 12
"""How many steps a story has from a loop that a search has found."""
FEW_FAULTS = 3
"""If the turn is unknown, a story tells all losses and crashes, up to this many."""
BEFORE_THE_RUN = -1.0


class Obstacle(NamedTuple):
    """What keeps a liveness property from holding, as far as its predicate shows."""

    stuck: Sequence[NodeId] | None = None
    """The nodes that are known to be behind, or None if the explanation names them."""
    lapse: int | None = None
    """If the property held earlier and no node is behind, the event that made it false."""
    fields: Sequence[str] = ()
    """The fields that the property reads."""


class Cause(NamedTuple):
    """What a search has established about a stall, beyond its trace."""

    obstacle: Obstacle = Obstacle()
    turn_ms: float | None = None
    """The moment after which no future finished, or `BEFORE_THE_RUN`."""
    futures: int = 0
    """The number of futures that were tried from that moment."""
    missing: str = ""
    """The property's own explanation, without a run's remarks about faults and their nodes."""


class Stall:
    """A run that didn't make enough progress.

    Args:
        trace: The run. If a search has found a loop in it, `meta["loop_from"]` is the first event
            of the loop's last repetition. `meta["obstacle"]` may hold the fields of an `Obstacle`.
        nodes: All servers and clients in their initial state.
        end_ms: The time at which the run ended.
        explanation: What is still missing at the end.
        cause: What else is known.
    """

    def __init__(
        self,
        trace: Trace,
        nodes: Sequence[Node],
        end_ms: float,
        explanation: str = "",
        cause: Cause = Cause(),  # noqa: B008 - immutable
    ) -> None:
        self.whole_trace, self.cause = trace, cause
        stored = trace.meta.get("obstacle")
        self.obstacle = cause.obstacle if stored is None else Obstacle(**stored)
        self._explanation = cause.missing or explanation
        self.trace, self.end_ms = until_stuck(trace, end_ms)
        """The part of the run that is examined."""
        self.steps = steps = recorded_steps(self.trace, nodes)
        end_ms = self.end_ms
        self.window_ms = min(WINDOW_MS, end_ms)
        self.last = {step.node: step for step in steps}
        self.clients = {step.node for step in steps if step.has_output("invoke")}
        calls = [
            (s.node, e.kind) for s in steps for e in s.outputs if e.kind in ("invoke", "return")
        ]
        self.idle = {name for name, kind in dict(calls).items() if kind == "return"}
        """The clients that aren't waiting for a result."""
        self.recent = [step for step in steps if step.event.at_ms >= end_ms - self.window_ms]
        end = max((at for at, step in enumerate(steps) if step.has_output("return")), default=0)
        self._healthy = Counter(map(behavior, steps[:end]))
        self._recent_counts = Counter(map(behavior, self.recent))
        self.timers: dict[NodeId, set[Any]] = defaultdict(set)
        self.lost: dict[NodeId, set[type]] = defaultdict(set)
        """The classes of the timers that each node lost in a crash, and never set again."""
        self.stopped: dict[NodeId, RecordedStep] = {}
        """For each node, the last step before which it had a timer."""
        self.fired: dict[tuple[NodeId, type], RecordedStep] = {}
        """The last step in which each class of timer fired at a node, unless it was set again."""
        self.on_demand: set[type] = set()
        """The classes of the timers that a message or another timer has set."""
        for step in steps:
            self._follow_timers(step)
        self.restarts = {step.node: step for step in steps if step.event.kind == "restart"}

    def _follow_timers(self, step: RecordedStep) -> None:
        pending = self.timers[step.node]
        if pending or step.event.kind == "restart":
            self.stopped[step.node] = step
        fired = type(step.event.data["timer"]) if step.event.kind == "fire" else None
        if fired:
            self.fired[step.node, fired] = step
        for event in (step.event, *step.outputs):
            if event.kind == "set_timer":
                kind = type(event.data["timer"])
                pending.add(event.data["timer"])
                self.lost[step.node].discard(kind)
                self.fired.pop((step.node, kind), None)
                if step.event.kind in ("deliver", "fire") and kind is not fired:
                    self.on_demand.add(kind)
            elif event.kind in ("fire", "cancel_timer"):
                pending.discard(event.data["timer"])
        if step.crashes:
            self.lost[step.node].update(map(type, pending))
            pending.clear()

    # --- Who is stuck, and since when ---

    @cached_property
    def _last_moment(self) -> list[AnyEvent]:
        """The losses and the steps after which no future finished."""
        losses = [event for event in self.trace.of("drop") if event.at_ms == self.cause.turn_ms]
        steps = [step for step in self.steps if step.event.at_ms == self.cause.turn_ms]
        crashes = [step.event for step in steps if step.crashes]
        return [*crashes, *losses, *(step.event for step in steps if step.number)]

    @cached_property
    def stuck(self) -> NodeId | None:
        """The node that the story is about, or None if the whole cluster is stuck."""
        running = [name for name, step in self.last.items() if not step.crashes]
        named = [name for name in nodes_named_in(self._explanation, self.trace) if name in running]
        if (stuck := self.obstacle.stuck) is None:
            kind = type(self.last[named[0]].after) if named else None
            peers = {name for name in running if type(self.last[name].after) is kind}
            is_about_all = len(peers) > 1 and peers <= {*named} - self.clients
            return named[0] if named and not is_about_all else None
        hit = {name for event in self._last_moment for name in _ends_of(event)}
        order = [*named, *stuck]
        return min(stuck, key=lambda name: (name not in hit, order.index(name)), default=None)

    @cached_property
    def lapse(self) -> RecordedStep | None:
        """The step that made the property false, if it held earlier and no node is stuck."""
        return next((step for step in self.steps if step.event.seq == self.obstacle.lapse), None)

    @cached_property
    def turn(self) -> AnyEvent | None:
        """The loss or the step after which the run could no longer finish, if that is known."""
        return min(
            self._last_moment, key=lambda event: self.stuck not in _ends_of(event), default=None
        )

    @cached_property
    def turning_step(self) -> RecordedStep | None:
        """The step of the turn. For a loss, it is the step that sent the message."""
        if (turn := self.turn) is None:
            return None
        if turn.kind != "drop":
            return next(step for step in self.steps if step.event.seq == turn.seq)
        sent = turn.cause
        while sent is not None and self.trace[sent].kind == "duplicate":
            sent = self.trace[sent].cause
        return next((s for s in self.steps if any(e.seq == sent for e in s.outputs)), None)

    @property
    def few_faults(self) -> list[AnyEvent]:
        """The losses, crashes and restarts, if there are so few that a story can have them all."""
        lost = [event for event in self.trace.of("drop") if event.data["why"] != "dead"]
        steps = (s.event for s in self.steps if s.crashes or s.event.kind == "restart")
        faults = [*lost, *steps]
        return faults if self.cause.turn_ms is None and len(faults) <= FEW_FAULTS else []

    @property
    def turns_at_crash(self) -> bool:
        """Whether the turn is a crash."""
        step, turn = self.turning_step, self.turn
        return step is not None and turn is not None and turn.kind != "drop" and step.crashes

    @property
    def _is_local(self) -> bool:
        """Whether one node is stuck. A client may be waiting because all servers are."""
        return self.stuck is not None and self.stuck not in self.clients

    def concerns(self, step: RecordedStep) -> bool:
        """Whether a step is the stuck node's, handles a message of that node, or sends it one."""
        receivers = (data["dst"] for data in step.sends)
        return self.stuck in (None, step.node, step.src) or self.stuck in receivers

    def _input_kind(self, step: RecordedStep) -> tuple[Any, ...]:
        """Summarize a step's input, and whether it reaches the stuck node or comes from it."""
        is_from_stuck = self.stuck is not None and step.src == self.stuck
        return behavior(step)[1:3], step.node == self.stuck, is_from_stuck

    def _kind(self, step: RecordedStep) -> tuple[Any, ...]:
        """Like `behavior`, but tell the stuck node from the others."""
        ends = step.node, step.src, *(data["dst"] for data in step.sends)
        place = ends.index(self.stuck) if self.stuck is not None and self.stuck in ends else -1
        return behavior(step), min(place, 2)

    # --- The loop ---

    @cached_property
    def is_deadlock(self) -> bool:
        """Whether nothing more can happen."""
        if self.trace is not self.whole_trace or any(self.timers.values()):
            return False
        ended = {event.cause for event in self.trace.of("deliver", "drop")}
        sends = (event for event in self.trace.of("send") if event.data["dst"] != WORLD)
        return "loop_from" not in self.trace.meta and all(event.seq in ended for event in sends)

    @property
    def is_left_alone(self) -> bool:
        """Whether other nodes keep taking steps, while the stuck node takes none."""
        is_active = any(step.node == self.stuck for step in self.recent)
        return bool(self.repeating) and not (is_active or self.timers[self.stuck or ""])

    @cached_property
    def repeating(self) -> list[RecordedStep]:
        """The last step of each kind that goes on until the end, in order."""
        if (first := self.trace.meta.get("loop_from")) is not None:
            return [step for step in self.steps if step.event.seq >= first]
        if self.is_deadlock:
            return []
        faults_ms = max((event.at_ms for event in self.trace.select(FAULT_KINDS)), default=0.0)
        by_kind: dict[tuple[Any, ...], list[RecordedStep]] = defaultdict(list)
        for step in self.steps:
            if step.event.at_ms >= faults_ms + (self.end_ms - faults_ms) / 4 and step.input:
                by_kind[self._kind(step)].append(step)
        lasting = [steps[-1] for steps in by_kind.values() if self._goes_on(steps)]
        return sorted(lasting, key=lambda step: step.number)

    def _goes_on(self, steps: Sequence[RecordedStep]) -> bool:
        """Whether steps of one kind recur, and the next one isn't long overdue."""
        times = [step.event.at_ms for step in steps]
        longest_ms = max((later - earlier for earlier, later in pairwise(times)), default=0.0)
        return len(times) > REPEATS_MIN and self.end_ms - times[-1] <= 2 * longest_ms

    @cached_property
    def loop(self) -> list[RecordedStep]:
        """The steps of the loop's last repetition that concern the stuck node.

        Unless a search has found an exact loop, this is one step of each main kind.
        """
        order = {behavior(step): place for place, (step, _) in enumerate(self.exchanges())}
        own = [step for step in self.repeating if self.concerns(step)]
        if self.stuck in self.clients:  # the servers may be stuck on its behalf
            own += [step for step in self.repeating if not self._is_routine(step)]
        elif not any(step.message is not None for step in own):
            own += [step for step in self.repeating if step.node in self._partners]
        if "loop_from" in self.trace.meta:
            return sorted({*own}, key=lambda step: step.number)[:FOUND_LOOP_STEPS_MAX]
        kinds = {self._kind(step): step for step in own}
        ranked = sorted(kinds.values(), key=lambda s: order.get(behavior(s), len(order)))
        ranked.sort(key=lambda step: self.stuck not in (step.node, step.src))
        if not (main := ranked[: CLUSTER_LOOP_STEPS_MAX if self.stuck is None else LOOP_STEPS_MAX]):
            return []
        wanted, start = {*map(self._kind, main)}, min(main, key=lambda step: step.number)
        unseen = wanted - {self._kind(start)}
        while start.message is not None and (origin := start.origin) is not None:
            if self._kind(origin) not in unseen:
                break
            start = origin
            unseen.discard(self._kind(start))
        later = (step for step in self.steps if step.number >= start.number)
        return self._first_of_kinds(step for step in later if self._kind(step) in wanted)

    def _first_of_kinds(self, steps: Iterable[RecordedStep]) -> list[RecordedStep]:
        first: dict[tuple[Any, ...], RecordedStep] = {}
        for step in steps:
            first.setdefault(self._kind(step), step)
        return list(first.values())

    def marked_trace(self) -> Trace:
        """Return the part of the run that the story covers, with the stuck node and the loop."""
        trace = self.trace.prefix(len(self.trace))
        stuck = () if self.stuck is None else (self.stuck,)
        trace.meta["obstacle"] = self.obstacle._replace(stuck=stuck)._asdict()
        if self.loop:
            trace.meta.setdefault("loop_from", self.loop[0].event.seq)
        return trace

    # --- The way in ---

    @cached_property
    def way_in(self) -> list[RecordedStep]:
        """The steps of the turn, and the last ones before the loop that concern the stuck node."""
        end = self.trace.meta.get("loop_from", self.loop[0].event.seq if self.loop else inf)
        before = [step for step in self.steps if step.number and step.event.seq < end]
        main = self._around_turn(before)
        start = -1 if self.turn is None else self.turn.seq
        later = [s for s in before if s.event.seq > start and s.input and s not in main]
        if self.lapse is not None:
            counted = [step for step in before if {*step.changed} & {*self.obstacle.fields}]
            steps = {*main, *counted[-WAY_IN_STEPS_MAX:], self.lapse}
            return sorted(steps, key=lambda step: step.number)
        if self.stuck is None and not self.is_deadlock:
            return main  # nothing singles out any other step
        count = WAY_IN_STEPS_MAX + (0 if self.loop else 1) - len(main)
        return sorted([*main, *self._unusual(later)[:count]], key=lambda step: step.number)

    def _around_turn(self, steps: Sequence[RecordedStep]) -> list[RecordedStep]:
        """Return the turning step, with the request that it answers or the restart after it."""
        turn, step = self.turn, self.turning_step
        if turn is None:  # the stuck node's last progress is the best that is known
            return [s for s in steps if s.node == self.stuck and s.changed][-1:]
        if step is None or step not in steps:
            return []
        if self.turns_at_crash:
            restarts = (s for s in steps if s.event.kind == "restart" and s.origin is step)
            return [step, *restarts]
        is_reply = turn.kind == "drop" and step.message is not None and step.src == self.stuck
        return [step, *(s for s in steps if is_reply and s is step.origin)]

    def _unusual(self, steps: Sequence[RecordedStep]) -> list[RecordedStep]:
        """Return the last step for each input that the loop lacks, the stuck node's first."""
        looping = set(map(self._input_kind, self.repeating))
        waited_for = self._partners if self.is_deadlock else ()
        bystanders = set() if self.stuck in self.clients else self.clients
        found = self._first_of_kinds(
            step
            for step in reversed(steps)
            if self.concerns(step) or step.node in waited_for
            if self._input_kind(step) not in looping
            if bystanders.isdisjoint((step.node, step.src))
        )
        return sorted(found, key=lambda step: not self.concerns(step))

    def samples(self) -> list[RecordedStep]:
        """Return a few steps of each kind. Those that are closest to the stuck node come first."""
        turn = self.turning_step.number if self.turning_step is not None else inf
        steps = [step for step in self.steps if step.input is not None]
        found = [
            *self.loop,
            *self._first_of_kinds(step for step in steps if step.number >= turn),
            *self._first_of_kinds(reversed(steps)),
            *self._first_of_kinds(step for step in reversed(steps) if step.number < turn),
        ]
        return sorted(
            dict.fromkeys(found),
            key=lambda s: (self.stuck not in (s.node, s.src), not self.concerns(s)),
        )

    # --- The state at the end ---

    def crashes(self) -> list[str]:
        """Describe the last crash of each node."""
        crashes = {step.node: step for step in self.steps if step.crashes}
        phrases = []
        for name, step in crashes.items():
            is_down = self.last[name].crashes
            then = "still down" if is_down else f"restarts in {self.restarts[name].number}"
            phrases.append(f"{name} in step {step.number} ({then})")
        return _wrap(f"Last crashes: {', '.join(phrases)}") if phrases else []

    def expired_timers(self) -> list[str]:
        """Describe the timers that fired and weren't set again."""
        places = defaultdict(list)
        for kind, step in self._expired():
            if not self._is_local or step.node in (self.stuck, *self._partners):
                places[kind.__name__].append(f"{step.node} in step {step.number}")
        text = "; ".join(f"{name} at {', '.join(where)}" for name, where in places.items())
        return _wrap(f"Timers that fired and haven't been set since: {text}") if text else []

    def _expired(self) -> list[tuple[type, RecordedStep]]:
        """Return the classes of those timers with their last steps, the unusual ones first."""
        expired = [
            (kind, step)
            for (name, kind), step in self.fired.items()
            if name not in self.idle and not self.last[name].crashes
            if kind not in map(type, self.timers[name])
        ]
        return sorted(expired, key=lambda pair: (self._may_be_done(*pair), pair[1].number))

    def _may_be_done(self, kind: type, step: RecordedStep) -> bool:
        """A timer that is set on demand often fires once. A node without timers may be finished."""
        return kind in self.on_demand or not self.timers[step.node]

    def states(self) -> Iterator[str]:
        """Describe the whole final state of each node."""
        for name, step in self.last.items():
            yield self._state(name, list(step.after.state()))

    def brief_states(self) -> Iterator[list[str]]:
        """Describe the main fields of the nodes that may be stuck, in up to two lines each."""
        involved = {
            self.stuck,
            *self._partners,
            *(step.node for step in (*self.way_in, *self.loop)),
        }
        is_local = self._is_local
        for name, step in sorted(self.last.items(), key=lambda pair: pair[0] != self.stuck):
            if is_local and name not in involved:
                continue
            node, state = step.after, surviving_state(step).state()
            own = [f for f in state if not is_framework_field(node, f)]
            if step.replicas[1]:
                own = [f for f in own if state[f] is not None and not _is_empty(state[f])]
                own.sort(key=lambda f: len(_short_value(state[f])) > 20)
            if is_local:
                own.sort(key=lambda f: not _has_entry(state[f], self.stuck))
            if (step.number or name == self.stuck) and name not in self.idle:
                yield _wrap(self._state(name, own, is_brief=is_local))

    def _state(self, name: NodeId, fields: list[str], *, is_brief: bool = False) -> str:
        step, node = self.last[name], surviving_state(self.last[name]).state()
        timers = sorted(abbreviate(timer).removesuffix("()") for timer in self.timers[name])
        status = "down" if step.crashes else f"timers: {', '.join(timers) or 'none'}"
        values = ", ".join(
            f"{field}[{self.stuck!r}]={_short_value(node[field][self.stuck])}"
            if is_brief and _has_entry(node[field], self.stuck)
            else f"{field}={_short_value(node[field])}"
            for field in fields
        )
        return f"  {name} ({status}): {values}".rstrip(": ")

    def exchanges(self) -> list[tuple[RecordedStep, int]]:
        """Return the last step of each kind that keeps repeating, and how often it occurs.

        The kinds that were also common earlier in the run, such as heartbeats, come last.
        """
        counts = self._recent_counts
        latest = {behavior(step): step for step in self.recent if step.input is not None}
        heard = {step.node for step in self.recent if step.message is not None}

        def rank(kind: tuple[Any, ...]) -> tuple[Any, ...]:
            step = latest[kind]
            is_refusal = any(v is False for d in step.sends for v in fields_of(d["msg"]).values())
            is_ignored = step.message is not None and not step.changed and not step.sends
            is_follower = (replica := step.replicas[0]) is not None and replica.role == "follower"
            is_redirected = not step.changed and (is_follower or bool(step.sends))
            return (
                step.node in self.clients & heard,
                step.src in self.clients and is_redirected,
                self._is_routine(step),
                step.message is None,
                not is_refusal,
                not is_ignored,
                -counts[kind],
            )

        kinds = [kind for kind in latest if counts[kind] >= REPEATS_MIN]
        return [(latest[kind], counts[kind]) for kind in sorted(kinds, key=rank)]

    def _is_routine(self, step: RecordedStep) -> bool:
        """Whether such steps were just as common while operations were still finishing."""
        return self._healthy[behavior(step)] >= self._recent_counts[behavior(step)] / 2

    # --- The code ---

    def clues(self) -> Iterator[Clue]:
        """Yield the steps whose code is worth reading, the most promising first."""
        if self.lapse is not None:
            yield Clue(self.lapse, "This step makes the property false")
        yield from self._overrides()
        if not self._is_local:
            general = list(self._general_clues())
            turning = [Clue(step) for step in self.way_in[:2] if self.turn is not None]
            yield from [*general[:2], *turning, *general[2:]]
            return
        in_story = [*self.loop, *reversed(self.way_in)]
        near = {self.stuck, *self._partners}
        yield from (clue for clue in self._losses() if clue.step.node in near)
        # A step that sends nothing may be the one that should have.
        in_story.sort(key=lambda step: (bool(step.sends), self.stuck not in (step.node, step.src)))
        yield from map(Clue, in_story)
        samples = self.samples()
        own = [step for step in samples if self.concerns(step)]
        inputs = {(step.node, behavior(step)[1:3]) for step in own}
        others = [s for s in samples if s.node in near and (s.node, behavior(s)[1:3]) not in inputs]
        yield from map(Clue, sorted([*own, *others], key=lambda step: not step.number))

    @cached_property
    def _partners(self) -> set[NodeId]:
        """The nodes that the stuck node has exchanged its last messages with, and may wait for."""
        sent = [step.node for step in self.steps if step.src == self.stuck]
        received = [step.src for step in self.steps if step.node == self.stuck and step.src]
        turn = [step.node for step in [self.turning_step] if step is not None]
        return {*sent[-1:], *received[-1:], *turn} - {WORLD}

    def _losses(self) -> Iterator[Clue]:
        """Yield the steps in which a node loses a timer or a field that it seems to need."""
        yield from self._missing_timers()
        for kind, step in self._expired()[:1]:
            if not self._may_be_done(kind, step):
                yield Clue(step, f"{step.node} hasn't set {kind.__name__} since")
        yield from list(forgotten_fields(self.steps))[-2:]

    def _overrides(self) -> Iterator[Clue]:
        """Yield a step for each method that the user's subclass overrides."""
        seen: set[str] = set()
        for step in self.samples():
            if (method := overridden_method(step, seen)) is not None:
                seen.add(method)
                yield Clue(step, method=method)

    def _general_clues(self) -> Iterator[Clue]:
        """Yield the steps that restart a node, keep repeating, or make the last changes."""
        yield from self._losses()
        restarts = sorted(self.restarts.values(), key=lambda step: -step.number)
        yield from (Clue(step) for step in restarts[:1] if not step.replicas[1])
        repeating = [step for step, _ in self.exchanges()]
        unusual = [step for step in repeating if not self._is_routine(step)]
        changes = [s for s in self.steps if s.changed and s.node not in self.clients]
        last = {step.node: step for step in changes}
        yield from map(Clue, [*self._dead_end(), *unusual[:1], *restarts[:1], *unusual[1:2]])
        roles = [s for s in self.recent if len({r.role for r in s.replicas if r}) > 1]
        for step in (*[s for s in roles if (r := s.replicas[1]) and r.leads][-1:], *roles[-1:]):
            role = fields_determining(step.before, step.after, lambda r: r.role)
            yield Clue(step, fields=role or None)
        senders = {*self.clients, WORLD} - (self.idle if unusual else set())
        requests = [step for step in changes if step.src in senders]
        yield from map(Clue, [s for s in requests if brief_changes(s)][-1:])
        for step in reversed(unusual[:2]):
            if step.message is not None and step.origin is not None:
                yield Clue(step.origin, sent=type(step.message).__name__)
        for step in unusual[:1]:
            if (change := last.get(step.node)) is not None and change not in self.recent:
                yield Clue(change, f"This is the last step that changes {step.node}")
        for kind, step in self._expired()[:1]:
            yield Clue(step, f"{step.node} hasn't set {kind.__name__} since")
        yield from map(Clue, [*unusual[2:], *changes[-1:], *repeating, *last.values(), *restarts])
        yield from map(Clue, reversed({behavior(s): s for s in self.steps if s.input}.values()))

    def _dead_end(self) -> list[RecordedStep]:
        """Follow the messages that a waiting client's request causes, and return the last step."""
        waiting = self.clients - self.idle
        requests = [step for step in self.steps if step.src in waiting and step.changed]
        caused = set(requests[-1:])
        for step in self.steps:
            if step.origin in caused and step.message is not None and step.node not in self.clients:
                caused.add(step)
        ends = [step for step in caused if not step.sends and step.src not in waiting]
        return sorted(ends, key=lambda step: step.number)[-1:]

    def _missing_timers(self) -> Iterator[Clue]:
        """Report a waiting client or a replica without a timer, and timers that a crash took.

        Any other node may have no timer because it has finished.
        """
        for name, step in self.stopped.items():
            if self.last[name].crashes or name in self.idle:
                continue
            is_replica = step.replicas[1] is not None
            if not self.timers[name] and (is_replica or name in self.clients):
                yield Clue(step, f"After this step, {name} has no timer")
            elif self.lost[name] and not is_replica and name in self.restarts:
                timers = ", ".join(sorted(kind.__name__ for kind in self.lost[name]))
                reason = f"{name} lost {timers} in a crash, and hasn't set that timer since"
                yield Clue(self.restarts[name], reason)


def behavior(step: RecordedStep) -> tuple[Any, ...]:
    """Summarize a step by its input, the kinds of messages it sent and the fields it changed."""

    def kind(message: Any) -> tuple[Any, ...]:
        return type(message), *(v for v in fields_of(message).values() if isinstance(v, bool))

    sent = frozenset(kind(data["msg"]) for data in step.sends)
    trigger = step.event.data["timer"] if step.event.kind == "fire" else step.message
    return type(step.after), step.event.kind, kind(trigger), sent, tuple(step.changed)


def _ends_of(event: AnyEvent) -> tuple[NodeId | None, ...]:
    """Return an event's node, and the sender of its message."""
    if event.kind in ("deliver", "drop"):
        return event.node, event.data["src"]
    return (event.node,)


def _has_entry(value: Any, name: NodeId | None) -> bool:
    return isinstance(value, Mapping) and name in value


def _wrap(text: str) -> list[str]:
    return wrap(text, WIDTH, subsequent_indent=" " * 6, max_lines=2, placeholder=" …")


def _is_empty(value: Any) -> bool:
    return isinstance(value, Collection) and not value


def _short_value(value: Any) -> str:
    """Format a field. For a long collection, give its size and its first or last item."""
    text = abbreviate(value, exact=True, most=2 * VALUE_MAX)
    if len(text) <= VALUE_MAX or not isinstance(value, dict | list | tuple | deque):
        return text
    if isinstance(value, dict):
        keys = [abbreviate(key, exact=True) for key in sorted(value, key=sort_key)]
        shown = keys if len(keys) <= 4 else [*keys[:2], "...", keys[-1]]
        return text if text.endswith("}") else f"<{len(value)} items, keys {', '.join(shown)}>"
    return f"<{len(value)} items, last {abbreviate(value[-1], exact=True, most=VALUE_MAX)}>"


def until_stuck(trace: Trace, end_ms: float) -> tuple[Trace, float]:
    """Cut a long run short, well after its last fault and its last finished operation.

    A stalled cluster may repeat itself for thousands of steps, which take long to reconstruct.
    """
    if "loop_from" in trace.meta:
        return trace, end_ms
    steps = trace.of("deliver", "fire")
    if len(steps) > STEPS_MAX:
        return _until(trace, _during_flood(steps))
    progress = max((event.seq for event in trace.of("return", *FAULT_KINDS)), default=0)
    later = [event for event in steps if event.seq > progress]
    for event in later[STUCK_STEPS:]:
        if event.at_ms > trace[progress].at_ms + 2 * WINDOW_MS:
            return _until(trace, event)
    return trace, end_ms


def _during_flood(steps: Sequence[AnyEvent]) -> AnyEvent:
    """Return an early step at which events were already nearly as frequent as at the end."""
    final_ms = steps[-1].at_ms - steps[-STUCK_STEPS].at_ms
    ends = range(STUCK_STEPS, STEPS_MAX, 100)
    floods = (n for n in ends if steps[n].at_ms - steps[n - STUCK_STEPS].at_ms <= 2 * final_ms)
    return steps[next(floods, STEPS_MAX)]


def _until(trace: Trace, event: AnyEvent) -> tuple[Trace, float]:
    return trace.prefix(event.seq), event.at_ms
