"""Infer the results of `choose` in a trace that lacks them, such as a file of format 1.

Each step runs with every combination of options. A choice may show only in later steps, so every
state that is consistent with the trace is kept, up to CANDIDATES_MAX states. If some had to be
dropped and a mismatch follows, the search starts over with a higher limit.
"""

from collections.abc import Hashable, Iterator
from dataclasses import replace
from functools import partial
from itertools import islice
from typing import NamedTuple, override

from clusterlab.core.node import Event, Node
from clusterlab.core.snapshot import NodeCheckpoint
from clusterlab.core.trace import Choices, Trace
from clusterlab.core.trace_events import AnyEvent
from clusterlab.replay.agreement import TraceIndex
from clusterlab.replay.choices import each_choice_sequence
from clusterlab.replay.node_replay import Attempt, Disagreement, NodeReplay
from clusterlab.replay.old_versions import as_recorded

CANDIDATES_MAX = 64
"""The maximum number of possible states to track for a node whose choices are unknown."""
RETRY_CANDIDATES_MAX = 256
"""The limit for a second attempt. The users of a design start with one choice among this many."""
SCRIPTS_MAX = 4_096
"""The maximum number of choice sequences to try for one step."""


def infer_choices(trace: Trace, node: Node) -> Choices:
    """Return a node's choices, up to its first step that fails or doesn't match the trace."""
    # A step that failed may have been aborted in an infinite loop.
    failed = next((error.cause for error in trace.of("error", node=node.id)), None)
    replayed, _ = replay_inferring(as_recorded(node, trace), TraceIndex(trace, failed))
    return replayed.choices


def replay_inferring(
    node: Node, index: TraceIndex, checkpoint: NodeCheckpoint | None = None
) -> tuple[NodeReplay, Disagreement | None]:
    """Replay a node with choices that match the trace. Return the first disagreement too."""
    for candidates_max in (CANDIDATES_MAX, RETRY_CANDIDATES_MAX):
        search = _Search(node, index, candidates_max)
        disagreement = search.run(checkpoint)
        if disagreement is None or not search.has_dropped_candidates:
            break
    search.choices = {seq: list(script) for seq, script in search.candidates[0].chosen()}
    return search, disagreement


class _Candidate(NamedTuple):
    """A possible state of a node, with the choices that led to it, newest first."""

    node: Node
    seq: int | None = None
    choices: tuple[int, ...] = ()
    before: _Candidate | None = None

    def after_step(self, node: Node, seq: int, choices: tuple[int, ...]) -> _Candidate:
        """Return the candidate that results from one more step.

        Only steps that made choices are stored.
        """
        return _Candidate(node, seq, choices, self) if choices else self._replace(node=node)

    def chosen(self) -> Iterator[tuple[int, tuple[int, ...]]]:
        """Yield the seq of each step that made choices, with the options that it chose."""
        candidate: _Candidate | None = self
        while candidate is not None:
            if candidate.seq is not None:
                yield candidate.seq, candidate.choices
            candidate = candidate.before


class _Search(NodeReplay):
    """A replay that follows several possible states of a node. The first one is `node`."""

    def __init__(self, node: Node, index: TraceIndex, candidates_max: int) -> None:
        super().__init__(node, index)
        self.candidates = [_Candidate(self.node)]
        self.candidates_max = candidates_max
        self.has_dropped_candidates = False
        self.combinations_tried = 0

    @override
    def _apply_fault(self, event: AnyEvent) -> None:
        super()._apply_fault(event)
        if event.kind == "restart":  # only the disk is left, which the trace has recorded
            del self.candidates[1:]

    @override
    def _rerun(self, begin: AnyEvent, node_input: Event, recorded: list[AnyEvent]) -> Attempt:
        self.combinations_tried = 0
        if len(self.candidates) == 1:
            env = self._env(begin, ())
            attempt = self._attempt_in_place(node_input, env, recorded)
            if attempt is not None and not env.options:
                return attempt
            if attempt is not None:
                self.node = self.in_place.undo(self.node)
        self.candidates[0] = self.candidates[0]._replace(node=self.node)
        return self._try_all_choices(begin, node_input, recorded)

    def _try_all_choices(
        self, begin: AnyEvent, node_input: Event, recorded: list[AnyEvent]
    ) -> Attempt:
        """Keep the candidates that match a step. Return the first match, or the best mismatch."""
        matches: list[_Candidate] = []
        best: Attempt | None = None
        for candidate in self.candidates:
            run = partial(self._attempt, candidate.node, node_input, recorded)
            attempts = each_choice_sequence(partial(self._env, begin), run)
            for choices, attempt in islice(attempts, SCRIPTS_MAX):
                self.combinations_tried += bool(choices)
                if attempt.is_match:
                    matches.append(candidate.after_step(attempt.node, begin.seq, choices))
                if best is None or _is_better(attempt, best):
                    best = attempt
            if len(matches) > 1:  # deduplicate only if needed, since keys are costly
                distinct: dict[Hashable, _Candidate] = {}
                for match in matches:
                    distinct.setdefault(match.node.frozen_key(), match)
                matches = [*distinct.values()]
            if len(matches) > self.candidates_max:
                self.has_dropped_candidates = True
                break
        self.candidates = matches[: self.candidates_max] or self.candidates
        assert best is not None
        return best

    @override
    def _disagreement(self, begin: AnyEvent, attempt: Attempt) -> Disagreement:
        found = super()._disagreement(begin, attempt)
        message = found.message
        if self.combinations_tried > 1:
            message += (
                " The trace doesn't record the results of `choose`, and none of the "
                f"{self.combinations_tried} possible combinations matches."
            )
        if self.has_dropped_candidates:
            message += (
                f" Its earlier choices allowed more than {self.candidates_max} states, and the "
                "replay may have dropped the right one."
            )
        return replace(found, message=message)


def _is_better(attempt: Attempt, best: Attempt) -> bool:
    return not best.is_match and (attempt.is_match or attempt.matched_count > best.matched_count)
