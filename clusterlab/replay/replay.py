"""Replay a recorded trace node by node, and check that the code reproduces it.

A trace records the input (start, deliver or fire) and the outputs of every step. Steps are pure, so
feeding the same events to the same class must produce the same effects. A mismatch means that the
trace came from different code, that the step depends on something unrecorded, or that the engine
has a bug. Simulated and live runs are replayed in the same way, which shows that both engines run
the same program. For a similar approach, see "Validating Traces of Distributed Programs Against
TLA+ Specifications" (Cirstea, Kuppe, Loillier and Merz 2024).

Each call of `choose` returns the option that the trace has recorded. A random timer delay only has
to be within its range. If the events were scheduled explicitly, delays aren't checked at all.

A node's clock is computed from the event's time and any earlier skew faults. In every engine, the
clock is constant during a step.
"""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from typing import Any

from clusterlab.core.display.words import pluralize
from clusterlab.core.errors import ScenarioError, TraceError
from clusterlab.core.naming.lookup import check_name
from clusterlab.core.node import Node, NodeId, Timer
from clusterlab.core.result import Result, Violation
from clusterlab.core.snapshot import NodeCheckpoint
from clusterlab.core.trace import Trace
from clusterlab.replay.agreement import TraceIndex
from clusterlab.replay.node_replay import Disagreement, NodeReplay
from clusterlab.replay.old_choices import replay_inferring
from clusterlab.replay.old_versions import as_recorded


@dataclass
class Replay(Result):
    """The result of `replay`, with at most one disagreement per node, in trace order."""

    disagreements: list[Disagreement] = field(default_factory=list)
    steps: dict[NodeId, int] = field(default_factory=dict)
    """The number of steps that replayed correctly on each node."""
    left_out: tuple[NodeId, ...] = ()
    """The nodes in the trace that weren't passed to `replay`, and so were skipped."""
    nodes: dict[NodeId, Node] = field(default_factory=dict)
    """Each node's final state. For a crashed node, this is its state when it crashed."""
    disks: dict[NodeId, dict[str, Any]] = field(default_factory=dict)
    """The contents of each node's disk at the end."""
    timers: dict[NodeId, frozenset[Timer]] = field(default_factory=dict)
    """Each node's pending timers at the end."""
    choices: dict[int, tuple[int, ...]] = field(default_factory=dict)
    """The option indexes for `choose` that reproduce the trace, keyed by each step's seq."""
    trace: Trace | None = field(default=None, kw_only=True, repr=False, compare=False)
    """The trace that was replayed."""

    @property
    def ok(self) -> bool:
        """Whether steps were replayed, and all of them matched the trace."""
        return not self.disagreements and any(self.steps.values())

    @property
    def violation(self) -> Violation | None:
        """The first disagreement."""
        if not self.disagreements:
            return None
        first = self.disagreements[0]
        return Violation("the replay matches the trace", str(first), first.event.at_ms)

    @property
    def coverage(self) -> tuple[str, ...]:
        """The number of steps that matched on each node."""
        return tuple(f"{steps:,} steps on {node}" for node, steps in self.steps.items())

    def __str__(self) -> str:
        return self.explain()

    def explain(self) -> str:
        """Return the number of steps that were replayed, and the disagreements."""
        total = sum(self.steps.values())
        text = f"Replayed {pluralize(total, 'step')} on {pluralize(len(self.steps), 'node')}. "
        if self.disagreements:
            text += " ".join(map(str, self.disagreements))
        else:
            text += "Every step matched the trace."
        if self.left_out:
            text += f" Skipped because they weren't passed to replay: {', '.join(self.left_out)}."
        return text


def replay(trace: Trace, nodes: Iterable[Node], *, until: int | None = None) -> Replay:
    """Rerun the recorded steps of `nodes`, and compare their effects with the trace.

    Args:
        trace: A trace from a simulation or a live cluster, or one loaded from a file.
        nodes: The servers and clients as they were passed to the cluster. They aren't modified.
        until: Stop before the event with this sequence number. By default, replay everything.

    Returns:
        The disagreements between the code and the trace, and each node's final state.

    Raises:
        TraceError: The trace was recorded with `index=False`.
        UnknownName: One of the nodes doesn't appear in the trace.
        ScenarioError: `nodes` is empty.

    >>> trace = Trace()
    >>> begin = trace.append(0, "n1", "start", {})
    >>> class Waker(Node):
    ...     def on_start(self):
    ...         self.note("awake", 1)
    >>> for result in replay(trace, [Waker("n1")]).disagreements:
    ...     print(result)
    While replaying event 0 (start), n1 produced an effect that isn't in the trace:
    note name='awake', data=1.
    """
    if trace.meta.get("record") is False:
        raise TraceError(
            "This trace was recorded without messages and timers (record=False), so it can't be "
            "replayed. Run the cluster again with record=True."
        )
    nodes = [as_recorded(node, trace) for node in nodes]
    known = {event.node for event in trace if event.kind == "start" and event.node is not None}
    for node in nodes:
        check_name(node.id, sorted(known), "node in the trace")
    if not nodes:
        raise ScenarioError(
            "replay needs at least one node. Pass the nodes that the cluster was created with."
        )
    result = replay_from(trace, nodes, {}, until)
    result.left_out = tuple(sorted(known - {node.id for node in nodes}))
    return result


def replay_from(
    trace: Trace,
    nodes: Iterable[Node],
    checkpoints: Mapping[NodeId, NodeCheckpoint],
    until: int | None = None,
) -> Replay:
    """Like `replay`, but trust the nodes' checkpoints instead of rerunning the steps up to them."""
    result = Replay(trace=trace)
    index = TraceIndex(trace, until)
    for node in nodes:
        checkpoint = checkpoints.get(node.id)
        if trace.choices is None:
            replayed, disagreement = replay_inferring(node, index, checkpoint)
        else:
            replayed = NodeReplay(node, index)
            disagreement = replayed.run(checkpoint)
        if disagreement is not None:
            result.disagreements.append(disagreement)
        result.steps[node.id] = replayed.steps
        result.nodes[node.id] = replayed.node.copy()
        result.disks[node.id] = replayed.host.disk
        result.timers[node.id] = frozenset(replayed.pending)
        result.choices |= {seq: tuple(script) for seq, script in replayed.choices.items()}
    result.disagreements.sort(key=lambda item: item.event.seq)
    return result
