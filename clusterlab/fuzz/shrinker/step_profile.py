"""Finds the client operations and the idle steps in a run, so that shrinking can remove them whole.

Delta debugging rarely removes an operation by chance, because the operation's steps are interleaved
with the rest of the run and have to be removed together.
"""

from collections.abc import Hashable, Sequence
from contextlib import suppress

from clusterlab.check.search.moves import Move
from clusterlab.core.errors import NodeError
from clusterlab.core.node import WORLD, Message, Node, NodeId
from clusterlab.fuzz.shrinker.step_replay import (
    MessageSource,
    ReplayStep,
    StartConditions,
    StepReplayer,
)


class StepProfile:
    """Runs a list of steps once, and records which of them matter and which begin an operation."""

    def __init__(
        self, nodes: Sequence[Node], start: StartConditions, steps: Sequence[ReplayStep]
    ) -> None:
        self.steps = steps
        self.operation_starts: dict[int, Message] = {}
        """The operation that each step begins, by step number."""
        self._idle: set[int] = set()
        self._takes_invoke = {node.id for node in nodes if hasattr(node, "on_invoke")}
        replayer = StepReplayer(nodes, start)
        world = replayer.world
        keys: dict[NodeId, Hashable] = {}
        with suppress(NodeError):
            for step in steps:
                host, first_event = world.hosts[step.move.node], len(world.trace)
                before = keys.pop(host.id) if host.id in keys else host.node.frozen_key()
                replayer.try_step(step)
                events = world.trace.events[first_event:]
                for event in events:
                    if event.kind == "invoke":
                        self.operation_starts[step.number] = event.data["operation"]
                is_silent = not any(event.kind in ("note", "invoke", "return") for event in events)
                if is_silent and host.alive:
                    keys[host.id] = host.node.frozen_key()
                    self._idle.update([step.number] if keys[host.id] == before else [])

    def without_idle_steps(self) -> list[ReplayStep]:
        """Drop the steps that change nothing and whose messages change nothing either."""
        needed: set[MessageSource] = {self.steps[-1].number} if self.steps else set()
        for step in reversed(self.steps):
            is_fault = step.move.kind not in ("deliver", "fire")
            if is_fault or step.number not in self._idle or step.number in needed:
                needed.add(step.number)
                if step.message_id is not None:
                    needed.add(step.message_id.sent_by)
        return [step for step in self.steps if step.number in needed]

    def operations(self) -> list[set[int]]:
        """For each operation, the numbers of its client's steps and of its requests' deliveries."""
        groups: list[set[int]] = []
        current: dict[NodeId, set[int]] = {}
        by_step: dict[MessageSource, set[int]] = {}
        for step in self.steps:
            node = step.move.node
            if step.number in self.operation_starts:
                current[node] = set()
                groups.append(current[node])
            if node in current:
                by_step[step.number] = current[node]
                current[node].add(step.number)
            elif step.message_id is not None and step.message_id.sent_by in by_step:
                by_step[step.message_id.sent_by].add(step.number)
        return groups

    def with_explicit_operations(self, *, queued: bool) -> list[ReplayStep]:
        """Submit each operation of a workload in an `invoke` step, if its client accepts that.

        A workload usually derives each operation from a counter, so removing one operation would
        change all later ones. An `invoke` step carries its own operation.

        Args:
            queued: Whether to also cover an operation that begins as the previous one ends, by
                submitting it just before that step.
        """
        steps: list[ReplayStep] = []
        for step in self.steps:
            move, operation = step.move, self.operation_starts.get(step.number)
            if operation is None or move.kind == "invoke" or move.node not in self._takes_invoke:
                steps.append(step)
            elif move.kind == "fire":
                steps.append(
                    step._replace(move=move._replace(kind="invoke", src=WORLD, msg=operation))
                )
            else:
                submit = ReplayStep(
                    -step.number, Move("invoke", move.node, WORLD, operation), None, step.clock_ms
                )
                steps += [submit, step] if queued else [step]
        return steps
