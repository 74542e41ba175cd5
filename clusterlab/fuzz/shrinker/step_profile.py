"""Finds the client operations and the idle steps in a run, so that shrinking can remove them whole.

Delta debugging rarely removes an operation by chance, because the operation's steps are interleaved
with the rest of the run and have to be removed together.
"""

from collections.abc import Sequence
from contextlib import suppress

from clusterlab.check.search.moves import Move
from clusterlab.core.errors import NodeError
from clusterlab.core.node import WORLD, Message, Node, NodeId
from clusterlab.fuzz.shrinker.step_replay import Beginning, Source, Step, StepReplayer


class Profile:
    """Runs a list of steps once, and records which of them matter and which begin an operation."""

    def __init__(self, nodes: Sequence[Node], begin: Beginning, steps: Sequence[Step]) -> None:
        self.steps = steps
        self.begins: dict[int, Message] = {}
        """The operation that each step begins, by step number."""
        self._quiet: set[int] = set()
        self._takes_invoke = {node.id for node in nodes if hasattr(node, "on_invoke")}
        sim = StepReplayer(nodes, begin)
        with suppress(NodeError):
            for step in steps:
                host, seen = sim._host(step.move.node), len(sim.trace)
                before = host.node.frozen_key()
                sim.do(step)
                events = sim.trace.events[seen:]
                for event in events:
                    if event.kind == "invoke":
                        self.begins[step.number] = event.data["operation"]
                is_silent = not any(event.kind in ("note", "invoke", "return") for event in events)
                if is_silent and host.node.frozen_key() == before and host.alive:
                    self._quiet.add(step.number)

    def without_idle_steps(self) -> list[Step]:
        """Drop the steps that change nothing and whose messages change nothing either."""
        needed: set[Source] = {self.steps[-1].number} if self.steps else set()
        for step in reversed(self.steps):
            is_fault = step.move.kind not in ("deliver", "fire")
            if is_fault or step.number not in self._quiet or step.number in needed:
                needed.add(step.number)
                if step.letter is not None:
                    needed.add(step.letter.sent_by)
        return [step for step in self.steps if step.number in needed]

    def operations(self) -> list[set[int]]:
        """For each operation, the numbers of its client's steps and of its requests' deliveries."""
        found: list[set[int]] = []
        current: dict[NodeId, set[int]] = {}
        by_step: dict[Source, set[int]] = {}
        for step in self.steps:
            node = step.move.node
            if step.number in self.begins:
                current[node] = set()
                found.append(current[node])
            if node in current:
                by_step[step.number] = current[node]
                current[node].add(step.number)
            elif step.letter is not None and step.letter.sent_by in by_step:
                by_step[step.letter.sent_by].add(step.number)
        return found

    def with_explicit_operations(self, *, queued: bool) -> list[Step]:
        """Submit each operation of a workload in an `invoke` step, if its client accepts that.

        A workload usually derives each operation from a counter, so removing one operation would
        change all later ones. An `invoke` step carries its own operation.

        Args:
            queued: Whether to also cover an operation that begins as the previous one ends, by
                submitting it just before that step.
        """
        found: list[Step] = []
        for step in self.steps:
            move, operation = step.move, self.begins.get(step.number)
            if operation is None or move.kind == "invoke" or move.node not in self._takes_invoke:
                found.append(step)
            elif move.kind == "fire":
                found.append(
                    step._replace(move=move._replace(kind="invoke", src=WORLD, msg=operation))
                )
            else:
                submit = Step(
                    -step.number, Move("invoke", move.node, WORLD, operation), None, step.clock_ms
                )
                found += [submit, step] if queued else [step]
        return found
