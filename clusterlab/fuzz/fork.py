"""Forks a recorded run: the simulator continues from any event, optionally with one change.

The nodes are replayed through `step` up to that event, so this works for live runs as well as
simulated ones. The fork restores each node's state, disk and health, the messages in flight and
their arrival times, the pending timers, the clocks, and any partitions and link faults.

A trace doesn't contain everything, so a fork can differ from the original run in these ways:

- Future delays, losses, timeouts and choices are generated from `seed`.
- If a node made a choice that the trace doesn't reveal, the fork uses any choice that is
  consistent with the trace.
- A crash that was scheduled for a node's next step is forgotten.
- Links that no fault has changed use the default conditions, unless you pass `network`.
- Times have no meaning in a scripted run, such as a counterexample, so its pending timers restart.
"""

from collections.abc import Callable, Iterable
from typing import Any, Literal, TypeAlias

from clusterlab.core.effects import ACCURATE_CLOCK, Clock
from clusterlab.core.errors import ScenarioError
from clusterlab.core.faults import Fault, Heal, LinkFault, Skew
from clusterlab.core.naming.aliases import as_current
from clusterlab.core.network import Network
from clusterlab.core.node import WORLD, Node, NodeId, Timer
from clusterlab.core.snapshot import ClusterSnapshot, InFlight, PendingTimer
from clusterlab.core.trace import Trace
from clusterlab.core.trace_events import AnyEvent, fault_of, is_external
from clusterlab.replay.agreement import STEPS
from clusterlab.replay.replay import replay
from clusterlab.sim import Simulation
from clusterlab.sim.resume import resume_simulation

Change: TypeAlias = "Fault | Literal['lose', 'deliver'] | Callable[[Simulation], Any] | None"


def fork(
    trace: Trace,
    nodes: Iterable[Node],
    at: int | AnyEvent,
    change: Change = None,
    *,
    seed: int = 0,
    network: Network | None = None,
) -> Simulation:
    """Recreate a cluster as it was just before an event, and optionally change one thing.

    Args:
        trace: The recorded run.
        nodes: All nodes of that run, including clients, in their initial state.
        at: The event, or its sequence number. Steps are atomic, so if the event is an effect of a
            step, the fork starts after that step.
        change: The change to make. If this is a fault, it is injected immediately. If `at` is a
            delivery, pass "lose" to drop the message instead. If `at` is a drop, pass "deliver" to
            deliver the message instead. If this is a function, it is called with the cluster.
        seed: The random seed for the rest of the run.
        network: The network of the original run, which traces don't record.

    Returns:
        A simulation stopped at the fork point. Its trace starts with the recorded events, so the
        player also shows what happened before the fork.

    Raises:
        ScenarioError: If the trace doesn't match the nodes, or the change doesn't apply to the
            event.
    """
    event = trace[at] if isinstance(at, int) else at
    past = trace.events[: _fork_point(trace, event)]
    sim = resume_simulation(_snapshot(trace, past, list(nodes), event), seed=seed, network=network)
    if isinstance(change, Fault):
        sim.apply(change)
    elif change in ("lose", "deliver"):
        _reverse_delivery(sim, event, change == "deliver")
    elif callable(change):
        change(sim)
    elif change is not None:
        raise ScenarioError(
            f"change={change!r} is not valid. Pass a fault such as Kill('n1'), 'lose', 'deliver', "
            "or a function that takes the cluster."
        )
    return sim


def _fork_point(trace: Trace, event: AnyEvent) -> int:
    """Return how many events to keep before the fork, without splitting a step."""
    if event.kind == "start" and event.cause is not None:
        return event.cause  # the restart that this start belongs to
    step_start = _step_of(trace, event)
    if step_start is None:
        return event.seq
    return 1 + max(
        other.seq for other in trace.events[step_start:] if _step_of(trace, other) == step_start
    )


def _step_of(trace: Trace, event: AnyEvent) -> int | None:
    """Return the first event of the step that produced this event, or None if no step did."""
    if event.kind in STEPS or event.cause is None:
        return None
    cause = trace[event.cause]
    if event.kind == "drop" and _was_in_flight(cause):
        return None  # it was dropped by the receiver
    return cause.seq if cause.kind in STEPS else _step_of(trace, cause)


def _was_in_flight(cause: AnyEvent) -> bool:
    return cause.kind in ("send", "duplicate") and cause.data.get("delay_ms") is not None


def _snapshot(
    trace: Trace, past: list[AnyEvent], nodes: list[Node], event: AnyEvent
) -> ClusterSnapshot:
    recorded = Trace(**trace.meta)
    recorded.events = past
    started = list(dict.fromkeys(e.node for e in past if e.kind == "start" and e.node))
    clients = [name for name in trace.meta.get("clients", ()) if name in started]
    servers = trace.meta.get("servers") or [name for name in started if name not in clients]
    servers = [n for n in servers if n in started or n not in trace.meta.get("joined", ())]
    replayed = replay(recorded, [node for node in nodes if node.id in started])
    missing = [*replayed.left_out, *(name for name in servers if name not in started)]
    if replayed.disagreements or missing:
        problem = (
            replayed.disagreements[0]
            if replayed.disagreements
            else f"it also involves {', '.join(missing)}."
        )
        raise ScenarioError(
            f"The run cannot be forked at event {event.seq}: {problem} Pass all nodes of the "
            "original run, including clients, and choose an event after they have started."
        )
    is_scripted = bool(trace.meta.get("by_hand"))
    reader = _TraceReader(past)
    now_ms = max(reader.now_ms, event.at_ms)
    timers = [
        reader.timers[name, timer] for name, pending in replayed.timers.items() for timer in pending
    ]
    if is_scripted:
        timers = [
            timer._replace(due_ms=now_ms + reader.timer_delays_ms[timer.cause]) for timer in timers
        ]
    return ClusterSnapshot(
        now_ms=now_ms,
        servers=[replayed.nodes[name] for name in servers],
        clients=[replayed.nodes[name] for name in clients],
        disks=replayed.disks,
        dead=frozenset(reader.dead),
        paused=frozenset(reader.paused),
        in_flight=list(reader.in_flight.values()),
        timers=sorted(timers, key=lambda timer: (timer.due_ms, timer.cause)),
        clocks=reader.clocks,
        faults=reader.faults,
        statuses=reader.statuses,
        events=past,
        meta={"forked_at": event.seq} | ({"by_hand": True} if is_scripted else {}),
        initial_nodes=[node.copy() for node in nodes],
    )


class _TraceReader:
    """Reconstructs the messages, timers, clocks and faults from a trace."""

    def __init__(self, past: Iterable[AnyEvent]) -> None:
        self.now_ms = 0.0
        self.dead: set[NodeId] = set()
        self.paused: set[NodeId] = set()
        self.in_flight: dict[int, InFlight] = {}
        self.timers: dict[tuple[NodeId, Timer], PendingTimer] = {}
        self.timer_delays_ms: dict[int, float] = {}
        """Maps the sequence number of each `set_timer` event to the timer's delay in ms."""
        self.clocks: dict[NodeId, Clock] = {}
        self.faults: list[Fault] = []
        self.statuses: dict[NodeId, Any] = {}
        for event in past:
            self.now_ms = max(self.now_ms, event.at_ms)
            self._read(event, event.node or "")

    def _read(self, event: AnyEvent, node: NodeId) -> None:
        if event.kind in ("send", "duplicate") and event.data["dst"] != WORLD:
            if (delay_ms := event.data.get("delay_ms")) is not None:
                due_ms = event.at_ms + delay_ms
                in_order = not event.data.get("reordered", False)
                message = InFlight(
                    node, event.data["dst"], event.data["msg"], due_ms, event.seq, in_order
                )
                self.in_flight[event.seq] = message
        elif event.kind in ("deliver", "drop"):
            self.in_flight.pop(event.cause if event.cause is not None else -1, None)
        elif event.kind == "set_timer":
            due_ms = (
                event.at_ms + event.data["after_ms"] / self.clocks.get(node, ACCURATE_CLOCK).rate
            )
            self.timer_delays_ms[event.seq] = event.data["after_ms"]
            timer = as_current(event.data["timer"])
            self.timers[node, timer] = PendingTimer(node, timer, due_ms, event.seq)
        elif event.kind == "state":
            self.statuses[node] = dict(event.data)
        elif event.kind in ("kill", "error"):
            self.dead.add(node)
            self.paused.discard(node)
        elif event.kind == "restart":
            self.dead.discard(node)
        elif event.kind == "pause":
            self.paused.add(node)
        elif event.kind == "resume":
            self.paused.discard(node)
        elif event.kind == "skew":
            self._skew(event, node)
        elif isinstance(event.fault, LinkFault | Heal):
            self.faults.append(event.fault)

    def _skew(self, event: AnyEvent, node: NodeId) -> None:
        """Change a clock's rate, and reschedule the node's timers to match."""
        old = self.clocks.get(node, ACCURATE_CLOCK).rate
        self.clocks[node] = fault_of(event, Skew).clock(event.at_ms)
        new = self.clocks[node].rate
        for key, timer in self.timers.items():
            if timer.node == node and timer.due_ms > event.at_ms:
                remaining_ms = (timer.due_ms - event.at_ms) * old / new
                self.timers[key] = timer._replace(due_ms=event.at_ms + remaining_ms)


def _reverse_delivery(sim: Simulation, event: AnyEvent, deliver: bool) -> None:
    """Deliver a message that was dropped, or drop a message that was delivered."""
    expected_kind = "drop" if deliver else "deliver"
    if event.kind not in ("drop", "deliver") or event.kind != expected_kind or is_external(event):
        raise ScenarioError(
            f"Event {event.seq} ({event.describe()}) is not the {'loss' if deliver else 'arrival'} "
            f"of a message. Choose an event such as trace.of({expected_kind!r})[0]."
        )
    src, dst, msg = event.data["src"], event.node or "", event.data["msg"]
    if not deliver:
        sim.drop(src, dst, msg)
    elif sim.health(dst) != "up":
        raise ScenarioError(
            f"{dst} is {sim.health(dst)}, so it can't receive messages. Restart or resume it first."
        )
    else:
        sim.force_deliver(src, dst, msg, event.cause)
