"""Crashes servers in the steps in which they work, from the first step on.

Crashes at random times miss an algorithm that runs once and is done in a few milliseconds. So this
plan rehearses the run, picks one of its steps, and crashes the server partway through that step,
most often in the middle of a broadcast. It then rehearses again to place the next crash, since some
algorithms fail only after a chain of them. There are no other faults, but on reliable links a crash
often loses some or all of the messages that the server still has in flight.

A **chain** of crashes is the worst case of the lower bound on rounds for consensus. A server tells
one peer and crashes, that peer passes the news on to one more and crashes, and so on.
"""

from collections import Counter, defaultdict
from collections.abc import Callable, Collection, Iterator
from dataclasses import dataclass, field
from math import inf
from random import Random
from typing import NamedTuple

from clusterlab.core.faults import DropMessage, Kill, Restart, Schedule
from clusterlab.core.node import NodeId
from clusterlab.core.node_support.components import qualified_name
from clusterlab.core.trace import Trace
from clusterlab.sim.recording import STEPS

CRASH_COUNTS = (1, 1, 2, 3)
CHAIN_LENGTHS = (2, 3, 3)
SEND_WEIGHTS = (1, 2, 6)
"""How often a kind of step is picked if it sends no message, one message, or several."""
LOSS_RATES = (0.0, 0.5, 1.0, 1.0)
"""The choices for the share of its messages in flight that a crash loses on reliable links."""
INSTANT_MS = 0.001
DOWNTIMES_MS = (1, 20, 400)
"""The choices for how long a server stays down at most, if it restarts in the fault phase."""
EFFECTS = ("save", "send", "set_timer", "cancel_timer", "note", "invoke", "return")


@dataclass
class _Step:
    """A step of a rehearsal."""

    node: NodeId
    kind: str
    """The class name of the message or timer, or "start"."""
    before_ms: float
    """A time between the node's previous step and this one, or just after both if there is none."""
    at_ms: float
    effects: int = 0
    sends: dict[int, int] = field(default_factory=dict)
    """For each message's sequence number, how many effects come before it."""


class _Broadcast(NamedTuple):
    """The messages of one class that a step sends to running nodes."""

    step: _Step
    kind: str
    receivers: dict[int, NodeId]
    """The receiver of each message, by its sequence number."""


def plan_step_crashes(
    rehearse: Callable[[Schedule], Trace],
    random: Random,
    crashable: Collection[NodeId],
    *,
    restart_by_ms: float | None,
    crashes_lose_messages: bool,
) -> Schedule:
    """Return the schedule of a run with a crash seed. `rehearse` runs its fault phase.

    A server may restart until `restart_by_ms`, or not at all if that is None. If
    `crashes_lose_messages`, one also matters just after a step that it can't interrupt.
    """
    schedule: Schedule = []
    spared, earliest_ms = set(crashable), 0.0
    for _ in range(min(random.choice(CRASH_COUNTS), len(spared))):
        steps = _steps(rehearse(schedule))
        candidates = [s for s in steps if s.node in spared and s.before_ms >= earliest_ms]
        candidates = [s for s in candidates if crashes_lose_messages or s.before_ms <= s.at_ms]
        if not candidates:
            break
        step = _pick(candidates, random)
        schedule = [*schedule, *_crash_in(step, random, stays_down=restart_by_ms is None)]
        if restart_by_ms is not None and random.random() < 0.5:
            downtime_ms = random.uniform(0.1, 1) * random.choice(DOWNTIMES_MS)
            schedule.append((min(step.at_ms + downtime_ms, restart_by_ms), Restart(step.node)))
        spared.remove(step.node)
        earliest_ms = step.before_ms
    return schedule


def plan_crash_chain(
    rehearse: Callable[[Schedule], Trace], random: Random, crashable: Collection[NodeId]
) -> Schedule:
    """Return the schedule of a run with a chain seed, whose crashes must lose no messages."""
    schedule: Schedule = []
    down: set[NodeId] = set()
    senders = set(crashable)
    news: tuple[NodeId, NodeId, str] | None = None  # the last victim's last message
    for _ in range(min(random.choice(CHAIN_LENGTHS), len(senders))):
        trace = rehearse(schedule)
        heard_ms = 0.0 if news is None else _arrival_ms(trace, news)
        broadcasts = list(_broadcasts(trace, down))
        counts = Counter(broadcast.kind for broadcast in broadcasts)
        candidates = [b for b in broadcasts if b.step.node in senders and b.step.at_ms >= heard_ms]
        if not candidates:
            break
        # The rarer a class of messages, the likelier it is to carry news. Heartbeats carry none.
        kinds = list(dict.fromkeys(broadcast.kind for broadcast in candidates))
        (kind,) = random.choices(kinds, [1 / counts[kind] for kind in kinds])
        candidates = [broadcast for broadcast in candidates if broadcast.kind == kind]
        if news is None:
            first_ms = candidates[int(len(candidates) * random.random() ** 3)].step.at_ms
            candidates = [random.choice([b for b in candidates if b.step.at_ms == first_ms])]
        step, _, receivers = candidates[0]
        down.add(step.node)
        seq = min(receivers)  # a step sends in order, so a crash can't skip a receiver
        if step.kind == "start":  # but these messages are taken back, in any order
            seq = next((seq for seq, name in receivers.items() if name in crashable), seq)
            schedule += [(0.0, Kill(step.node))]
            schedule += [(0.0, DropMessage(other)) for other in step.sends if other != seq]
        else:
            schedule += [(step.before_ms, Kill(step.node, step.sends[seq] + 1))]
        senders, news = {receivers[seq]}.intersection(crashable), (step.node, receivers[seq], kind)
    return schedule


def _broadcasts(trace: Trace, down: Collection[NodeId]) -> Iterator[_Broadcast]:
    """Yield the broadcasts that a crash can interrupt, in their order."""
    for step in _steps(trace):
        by_kind: defaultdict[str, dict[int, NodeId]] = defaultdict(dict)
        for seq in step.sends if step.before_ms <= step.at_ms else ():
            event = trace[seq]
            if event.kind == "send" and event.data["dst"] not in (step.node, *down):
                by_kind[qualified_name(event.data["msg"])][seq] = event.data["dst"]
        yield from (_Broadcast(step, *item) for item in by_kind.items() if len(item[1]) > 1)


def _arrival_ms(trace: Trace, message: tuple[NodeId, NodeId, str]) -> float:
    """Return when the last message with this sender, receiver and class arrived, if one did."""
    times = (
        event.at_ms
        for event in trace.of("deliver")
        if (event.data["src"], event.node, qualified_name(event.data["msg"])) == message
    )
    return max(times, default=inf)


def _steps(trace: Trace) -> list[_Step]:
    """Return the steps of a run. A schedule can't crash a node between two in the same instant."""
    steps: dict[int, _Step] = {}
    previous_ms: dict[NodeId, float] = {}
    for event in trace:
        node = event.node or ""
        if event.kind in STEPS:
            handled = dict(event.data).get("msg") or dict(event.data).get("timer")
            kind = "start" if event.kind == "start" else qualified_name(handled)
            before_ms = (previous_ms.get(node, 0.0) + event.at_ms) / 2
            if previous_ms.get(node) == event.at_ms:
                before_ms += INSTANT_MS
            if kind != "start" or node not in previous_ms:
                steps[event.seq] = _Step(node, kind, before_ms, event.at_ms)
            previous_ms[node] = event.at_ms
        elif event.kind in EFFECTS and event.cause in steps:
            step = steps[event.cause]
            if event.kind == "send":
                step.sends[event.seq] = step.effects
            step.effects += 1
    return list(steps.values())


def _pick(steps: list[_Step], random: Random) -> _Step:
    """Pick a kind of step first, so that heartbeats don't crowd out a step that happens once."""
    by_kind: defaultdict[tuple[str, int], list[_Step]] = defaultdict(list)
    for step in steps:
        by_kind[step.kind, min(len(step.sends), len(SEND_WEIGHTS) - 1)].append(step)
    (kind,) = random.choices(list(by_kind), [SEND_WEIGHTS[sends] for _, sends in by_kind])
    return by_kind[kind][int(len(by_kind[kind]) * random.random() ** 2)]  # favor the early ones


def _crash_in(
    step: _Step, random: Random, *, stays_down: bool
) -> Iterator[tuple[float, Kill | DropMessage]]:
    if step.kind == "start":
        # A simulation starts its nodes before any fault, so take back the unsent messages instead.
        yield 0.0, Kill(step.node)
        unsent = list(step.sends)[random.randint(0, len(step.sends)) :]
        yield from ((0.0, DropMessage(seq)) for seq in unsent)
    elif step.before_ms > step.at_ms:
        yield step.before_ms, Kill(step.node)
    elif len(step.sends) > 1 and random.random() < 0.7:
        yield step.before_ms, Kill(step.node, random.choice(list(step.sends.values())[1:]))
    else:  # the last state of a node that stays down counts, even after a step without effects
        yield step.before_ms, Kill(step.node, random.randint(0, step.effects + stays_down))
