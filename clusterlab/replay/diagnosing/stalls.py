"""Describe a stall: the state in which the nodes are stuck, and the messages that keep repeating.

The end of a run doesn't show which node should have acted, so all of these clues are only facts.
"""

from collections import Counter, defaultdict, deque
from collections.abc import Collection, Iterator, Sequence
from textwrap import wrap
from typing import Any

from clusterlab.core.node import WORLD, NodeId
from clusterlab.core.trace import FAULT_KINDS, Trace
from clusterlab.core.trace_events import AnyEvent
from clusterlab.core.values import sort_key
from clusterlab.replay.changes import abbreviate, fields_of
from clusterlab.replay.diagnosing.clues import Clue, forgotten_fields
from clusterlab.replay.diagnosing.walkthrough import brief_changes
from clusterlab.replay.replicas import fields_determining
from clusterlab.replay.source_lines import WIDTH, is_framework_field
from clusterlab.replay.steps import RecordedStep, surviving_state

WINDOW_MS = 1_000.0
"""How much of the end of the run to search for repeating messages."""
STUCK_STEPS = 1_000
"""How many steps to examine after the last sign of progress."""
STEPS_MAX = 30_000
"""A run with more steps than this is a flood of messages or timers."""
REPEATS_MIN = 2
VALUE_MAX = 50


class Stall:
    """The end of a run that didn't make enough progress."""

    def __init__(self, steps: Sequence[RecordedStep], end_ms: float) -> None:
        self.steps = steps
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
        for name, step in self.last.items():
            node, state = step.after, surviving_state(step).state()
            own = [f for f in state if not is_framework_field(node, f)]
            if step.replicas[1]:
                own = [f for f in own if state[f] is not None and not _is_empty(state[f])]
                own.sort(key=lambda f: len(_short_value(state[f])) > 20)
            if step.number and name not in self.idle:
                yield _wrap(self._state(name, own))

    def _state(self, name: NodeId, fields: list[str]) -> str:
        step, node = self.last[name], surviving_state(self.last[name]).state()
        timers = sorted(abbreviate(timer).removesuffix("()") for timer in self.timers[name])
        status = "down" if step.crashes else f"timers: {', '.join(timers) or 'none'}"
        values = ", ".join(f"{field}={_short_value(node[field])}" for field in fields)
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

    def repeats(self) -> Iterator[str]:
        """Describe the messages that keep arriving, and how their receivers react."""
        arrivals = [(s, n) for s, n in self.exchanges() if s.src and s.node not in self.clients]
        unusual = [(s, n) for s, n in arrivals if s.src in self.clients or not self._is_routine(s)]
        for step, count in unusual or arrivals:
            replies = [data["msg"] for data in step.sends if data["dst"] == step.src]
            effect = f"changes {', '.join(step.changed)}" if step.changed else "no change"
            reply = f"replies {_message(replies[0])}" if replies else "no reply"
            example = f"{step.src} -> {step.node} {_message(step.message)}"
            others = {s.src for s in self.recent if s.src and behavior(s) == behavior(step)}
            also = ", ".join(sorted(others - {step.src}))
            also = also and f" (other senders: {also})"
            yield "\n".join(_wrap(f"  {count:,} like {example}: {effect}, {reply}{also}"))

    def clues(self) -> Iterator[Clue]:
        """Yield the steps that restart a node, keep repeating, or make the last changes."""
        yield from self._missing_timers()
        expired = [
            (self._may_be_done(kind, s), Clue(s, f"{s.node} hasn't set {kind.__name__} since"))
            for kind, s in self._expired()[:1]
        ]
        yield from (clue for can_wait, clue in expired if not can_wait)
        yield from list(forgotten_fields(self.steps))[-2:]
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
        yield from (clue for can_wait, clue in expired if can_wait)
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


def _wrap(text: str) -> list[str]:
    return wrap(text, WIDTH, subsequent_indent=" " * 6, max_lines=2, placeholder=" …")


def _is_empty(value: Any) -> bool:
    return isinstance(value, Collection) and not value


def _message(message: Any) -> str:
    return abbreviate(message, exact=True, most=80)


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
