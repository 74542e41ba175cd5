"""Checks that a learner's run is the experiment that a question describes.

Learners press buttons that the lab didn't ask for. A question's function calls these checks before
it measures anything, so that its card never takes the effect of another fault for the answer.
"""

import math
from collections.abc import Callable, Hashable, Iterator

from clusterlab.core.cluster import BaseCluster
from clusterlab.core.display.words import join_with_and
from clusterlab.core.faults import (
    FAULT_CLASSES,
    DiskFault,
    DiskLies,
    Fault,
    Heal,
    Isolate,
    Kill,
    Link,
    LinkFault,
    Partition,
    Pause,
    Restart,
    Resume,
    Skew,
)
from clusterlab.core.history import Operation
from clusterlab.core.node import NodeId
from clusterlab.core.roles import LEADER_ROLES
from clusterlab.core.trace import Trace
from clusterlab.core.trace_events import AnyEvent, EventKind
from clusterlab.experiments.question import START_OVER, OtherRun, Waiting

REPEAT = "Repeat the experiment."
"""The advice for an experiment that works just as well the second time, on the same cluster."""
RECOVER = "Call `recover()` on the cluster, and repeat the experiment."
"""The same for a cell that uses `ensure`, which injects its fault again only after that call."""


def latest(
    trace: Trace,
    kind: EventKind,
    awaited: str,
    matches: Callable[[AnyEvent], object] = lambda _: True,
) -> AnyEvent:
    """Return the latest matching event of a kind, or tell the card that it has to wait for it."""
    for event in trace.of(kind)[::-1]:
        if matches(event):
            return event
    raise Waiting(awaited)


def latest_crash(trace: Trace, awaited: str = "a server to crash") -> AnyEvent:
    """Return the latest crash of a server."""
    return latest(trace, "kill", awaited, lambda event: event.node in trace.meta["servers"])


def leader_before(trace: Trace, event: AnyEvent) -> NodeId | None:
    """Return the server that led in the highest epoch just before an event, unless it was down."""
    epochs: dict[NodeId | None, float] = {}
    for earlier in trace.of("state", "kill"):
        if earlier.seq >= event.seq:
            break
        epochs.pop(earlier.node, None)
        if earlier.kind == "state" and earlier.data.get("role") in LEADER_ROLES:
            epochs[earlier.node] = earlier.data.get("epoch") or 0
    return max(epochs, key=lambda node: epochs[node], default=None)


def require_leader(trace: Trace, event: AnyEvent, advice: str = START_OVER) -> None:
    """Require that a fault hit the leader."""
    if event.node != leader_before(trace, event):
        raise OtherRun(f"{event.node} wasn't the leader", with_repairs(trace, advice))


def require_time(cluster: BaseCluster, event: AnyEvent, ms: float) -> None:
    """Require that the cluster has run for this long since a fault."""
    if cluster.now_ms < event.at_ms + ms:
        raise Waiting("the cluster to react")


def require_lasting(
    trace: Trace, event: AnyEvent, until_ms: float = math.inf, advice: str = START_OVER
) -> None:
    """Require that a crash or a network fault wasn't undone before this time."""
    for start, fault, end in _spans(trace):
        if start.seq == event.seq and end is not None and end.at_ms < until_ms:
            if isinstance(fault, Kill):
                raise OtherRun(f"{fault.node} was restarted too early", with_repairs(trace, advice))
            raise OtherRun("the network was repaired too early", with_repairs(trace, advice))


def require_only(
    trace: Trace,
    *described: AnyEvent,
    since_ms: float | None = None,
    until_ms: float = math.inf,
    allow: Callable[[AnyEvent], object] = lambda _: False,
    advice: str = START_OVER,
) -> None:
    """Require that no other fault was in effect at any time during the experiment.

    Args:
        trace: The run so far.
        *described: The faults that the question describes.
        since_ms: When the experiment began. The default is the first of those faults, or else the
            start of the run.
        until_ms: When the experiment ended.
        allow: Whether a further fault is part of the experiment, or can't affect it.
        advice: What the learner should do if there was another fault.
    """
    expected = {event.seq for event in described}

    def lasts_into_experiment(end: AnyEvent | None) -> bool:
        if end is None or (end.kind == "kill" and end.seq in expected):  # it was paused before
            return True
        return end.seq > min(expected, default=0) if since_ms is None else end.at_ms > since_ms

    others = [
        fault
        for event, fault, end in _spans(trace)
        if event.seq not in expected and not allow(event)
        if event.at_ms < until_ms and lasts_into_experiment(end)
    ]
    if others:
        differences = list(dict.fromkeys(map(_describe, others)))
        raise OtherRun(join_with_and(differences), with_repairs(trace, advice))


def with_repairs(trace: Trace, advice: str = REPEAT) -> str:
    """If the advice is to use the same cluster again, first say how to undo each active fault."""
    steps = []
    for event, fault, end in _spans(trace) if advice in (REPEAT, RECOVER) else ():
        if end is not None:
            continue
        if isinstance(fault, Skew):
            steps.append(f"Reset the clock of {event.node} in its menu.")
        elif advice == RECOVER and event.node not in trace.meta["clients"]:
            continue
        elif isinstance(fault, LinkFault):
            steps.append("Press Heal.")
        elif isinstance(fault, Kill | Pause):
            verb = "Restart" if isinstance(fault, Kill) else "Resume"
            steps.append(f"{verb} {event.node} with a click.")
    return " ".join([*dict.fromkeys(steps), advice])


def require_two_copies(trace: Trace, order: Operation, moment: AnyEvent) -> set[NodeId | None]:
    """Require that exactly two Raft servers had stored an order before an event. Return them."""
    holders = set()
    for save in trace.of("save"):
        if order.invoke_seq < save.seq < moment.seq:
            log = save.data["values"].get("log", ())
            commands = (entry.command for entry in getattr(log, "items", log))
            if any(command and command.operation == order.call for command in commands):
                holders.add(save.node)
    if len(holders) != 2:
        timing = "early" if len(holders) < 2 else "late"
        count = f"the order was on {len(holders)} of {len(trace.meta['servers'])} nodes"
        raise OtherRun(f"the fault came too {timing}, when {count}", with_repairs(trace))
    return holders


def require_intact_disks(trace: Trace) -> None:
    """Require that no disk has ever failed. Unlike other faults, that can't be repaired."""
    require_only(trace, allow=lambda event: not isinstance(event.fault, DiskFault | Restart))


def _spans(trace: Trace) -> Iterator[tuple[AnyEvent, Fault, AnyEvent | None]]:
    """Yield each fault that disturbs a cluster, with the events that began and ended it."""
    active: dict[Hashable, tuple[AnyEvent, Fault]] = {}
    for event in trace.select(frozenset(FAULT_CLASSES)):
        if (fault := event.fault) is None:
            continue
        for key, (start, earlier) in list(active.items()):
            if _ends(fault, earlier):
                del active[key]
                yield start, earlier, event
        if _is_repair(fault):
            continue
        if isinstance(fault, Kill | Pause | LinkFault | Skew | DiskLies):
            active[event.seq] = event, fault
        else:
            yield event, fault, event
    for event, fault in active.values():
        yield event, fault, None


def _ends(fault: Fault, earlier: Fault) -> bool:
    if isinstance(fault, Heal):
        return isinstance(earlier, LinkFault)
    if isinstance(fault, Kill | Restart | Resume) and isinstance(earlier, Kill | Pause):
        return fault.node == earlier.node
    return fault.replacement_key == earlier.replacement_key


def _is_repair(fault: Fault) -> bool:
    match fault:
        case Heal() | Resume() | Restart(disk="keep") | DiskLies(lies=False):
            return True
        case Link():
            return fault == Link(fault.src, fault.dst)
        case Skew():
            return fault == Skew(fault.node)
    return False


def _describe(fault: Fault) -> str:
    states = {Kill: "was down", Pause: "was paused", Isolate: "was isolated"}
    states |= {Restart: "lost its disk", Skew: "had a skewed clock"}
    match fault:
        case Partition(groups=groups):
            return f"the network was partitioned ({' | '.join(map(' '.join, groups))})"
        case Link():
            return f"the link between {' and '.join(sorted((fault.src, fault.dst)))} was faulty"
        case DiskFault():
            return f"{fault.affected_node} had a faulty disk"
    if fault.affected_node is None:
        return "a message was held, dropped or duplicated"
    return f"{fault.affected_node} {states.get(type(fault), 'had another fault')}"
