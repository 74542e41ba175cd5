"""Finds the messages and faults that are relevant to a problem.

An explanation states only what the recording shows, because the nodes' code is unknown.
"""

from collections.abc import Container, Iterator, Mapping, Sequence
from functools import cached_property

from clusterlab.core.display.words import pluralize
from clusterlab.core.trace import Trace
from clusterlab.maelstrom.clues import Evidence, RecordedRun
from clusterlab.maelstrom.history import Op
from clusterlab.maelstrom.propagation import PropagationTracer
from clusterlab.maelstrom.report import format_timed_line
from clusterlab.maelstrom.store_races import store_races
from clusterlab.maelstrom.workloads.base import Problem

MESSAGES_SHOWN = 6


class Explainer:
    """Explains problems using the operations, a finished trace, and the text of its messages."""

    def __init__(
        self, ops: Sequence[Op], trace: Trace, lines: Mapping[int, bytes], full_at_ms: float | None
    ) -> None:
        self._ops, self._recording, self._full_at_ms = ops, RecordedRun(trace, lines), full_at_ms

    @cached_property
    def _propagation(self) -> PropagationTracer:
        return PropagationTracer(self._recording, self._ops)

    def clues(self, problem: Problem) -> list[Evidence]:
        """Return the problem's operations and the relevant messages and faults, in time order."""
        ops = [op for op in problem.ops if len(op.events) == 2]
        if not ops:
            return []
        last = ops[-1]
        clues = [Evidence(op.events[1], str(op)) for op in dict.fromkeys(ops)]
        if self._full_at_ms is not None and (last.returned_ms or 0) > self._full_at_ms:
            note = f"The recording was full after {self._full_at_ms / 1000:.1f} s."
            return [
                *sorted(clues),
                Evidence(None, f"{note} Use a shorter test to see the messages."),
            ]
        if problem.element is not None:
            propagation = list(self._propagation.follow(problem.element, ops[0], last))
        else:
            races = list(store_races(self._recording, ops))
            cited = {clue.seq for clue in races if clue.seq is not None}
            propagation = [*self._exchange(last, cited), *races]
            propagation += self._faults(ops, is_stale=problem.is_stale)
        timeline = {clue.seq: clue for clue in (*propagation, *clues) if clue.seq is not None}
        return [*sorted(timeline.values()), *(clue for clue in propagation if clue.seq is None)]

    def lines(self, clues: Sequence[Evidence]) -> list[str]:
        """Format clues for a report."""
        return [
            f"  {text}"
            if seq is None
            else format_timed_line(self._recording.events[seq].at_ms, text)
            for seq, text in clues
        ]

    def _exchange(self, op: Op, cited: Container[int]) -> Iterator[Evidence]:
        """Yield the client's requests and replies, and what its node did in between.

        Leave out a message if the event that sent it is `cited` already.
        """
        recording = self._recording
        own, others = [], []
        for event in recording.events[op.events[0] : op.events[1]]:
            # A dropped message can explain a missing reply, but not what a reply says.
            if event.kind == "deliver" or (event.kind == "drop" and not op.is_ok):
                ends = {event.node, event.data["src"]}
                if op.client in ends:
                    own.append(event)
                elif op.node in ends and ends.isdisjoint(recording.clients):
                    others.append(event)
        shown = others[:MESSAGES_SHOWN]
        for event in (*own[:4], *shown):
            if event.kind == "drop" or event.cause not in cited:
                yield recording.message(event)
        if drops := [event for event in shown if event.kind == "drop"]:
            yield from recording.drops(drops)
        if len(others) > len(shown):
            more = pluralize(len(others) - len(shown), "more message")
            yield Evidence(None, f"{op.node} exchanged {more} during the last operation.")

    def _faults(self, ops: Sequence[Op], *, is_stale: bool) -> Iterator[Evidence]:
        """Yield the crashes of the operations' nodes, and the messages that a stale node missed."""
        recording, last = self._recording, ops[-1]
        start = 0 if len(ops) == 1 and last.is_final else min(op.events[0] for op in ops)
        end = last.events[1]
        yield from recording.crashes(start, end, {op.node for op in ops})
        if not is_stale:
            return
        events = recording.between_servers(start, end)
        if drops := [e for e in events if e.kind == "drop" and e.node == last.node]:
            yield from recording.drops(drops[:2])
            total = pluralize(len(drops), "message")
            yield Evidence(None, f"{total} to {last.node} never arrived, which may be the cause.")
