"""Lets a search start in the middle of a run, as in DSLabs (Michael et al. 2019).

A breadth-first search gets about ten moves deep. From the initial state, that is barely enough for
an election. From a **prepared state**, the same ten moves cover a recovery or a change of leader.

Such a search also makes timeouts cheap, however a node measures them. One move fires a timer again
and again until something visible happens, so a node that counts ticks times out in one move. Each
firing also advances the node's clock, so a node that compares deadlines does too. To keep random
timeouts from multiplying the states, `choose` always returns its first option.
"""

from collections.abc import Iterator, Mapping, Sequence
from typing import Any, NamedTuple

from clusterlab.check.global_state import Envelope
from clusterlab.check.properties import Ghost, Property
from clusterlab.check.search.breadth_first import Search
from clusterlab.check.search.inboxes import EMPTY_INBOX
from clusterlab.check.search.moves import Move
from clusterlab.check.search.node_steps import (
    BoundedClock,
    LocalState,
    StepOutcome,
    StepTable,
    Trigger,
)
from clusterlab.check.search.rows import Cell
from clusterlab.check.search.tables import TransitionTables
from clusterlab.core.effects import Env, SetTimer
from clusterlab.core.errors import NodeError
from clusterlab.core.node import Fire, Node, NodeId, Step, Timer, run_in_place, step
from clusterlab.core.trace import Trace

# The overrides keep the signatures of their base classes, so some arguments are unused.
# ruff: noqa: ARG002

FIRING_MS = 1_000
"""How far a node's clock advances each time that one of its timers fires."""
TICKS_MAX = 500
"""The most times that a timer fires in one move."""
IDLE_TICKS_MAX = 4
"""A timer that hasn't changed its node after this many firings is not going to."""


class PreparedState(NamedTuple):
    """A cluster in the middle of a run."""

    nodes: Mapping[NodeId, LocalState]
    """Each node with its timers, and with its clock in ms."""
    messages: Sequence[Envelope]
    """The messages that may still arrive."""
    ghosts: Mapping[str, Any]
    """The value of each property's ghost variable, by the property's name."""

    def ghosts_of(self, properties: Sequence[Property]) -> list[Ghost]:
        """Return the properties' ghost variables, starting from their current values."""
        return [
            Ghost(self.ghosts[prop.name], prop.ghost.fold)
            for prop in properties
            if prop.ghost is not None
        ]


def fire_until_visible(node: Node, timer: Timer, now_ms: int) -> tuple[int, Step | NodeError]:
    """Fire a timer on a copy of a node until it does more than set itself again.

    Return the number of firings, and the last one. If the timer never does more, it fires once.
    """
    after, event = node.copy(), Fire(timer)
    for count in range(1, TICKS_MAX + 1):
        try:
            effects = run_in_place(after, event, Env(now_ms + count * FIRING_MS))
        except NodeError as error:
            return count, error
        if len(effects) != 1 or not isinstance(effects[0], SetTimer) or effects[0].timer != timer:
            return count, Step(after, tuple(effects))
        if count == IDLE_TICKS_MAX and after.frozen_key() == node.frozen_key():
            break
    return 1, step(node, event, Env(now_ms + FIRING_MS))


class PreparedSteps(StepTable):
    """The steps of nodes that start from a prepared state."""

    def __init__(self, nodes: Sequence[Node], start: PreparedState, **options: Any) -> None:
        super().__init__(nodes, clock=BoundedClock(0, 1), constraint=None, **options)
        self.start = start
        self._elapsed_ms = 0

    def initial_state(self, i: int) -> int:
        """The state of node `i` when the search begins."""
        return self.intern(i, self.start.nodes[self.ids[i]])

    def run_with_all_choices(
        self, i: int, local_id: int, trigger: Trigger
    ) -> Iterator[tuple[tuple[int, ...], Any]]:
        """Run a step with the first option of every choice."""
        local, count = self.states[i][local_id], 0
        result: Step | NodeError
        if isinstance(trigger, Timer):
            count, result = fire_until_visible(local.node, trigger, local.clock)
        else:
            try:
                result = step(local.node, self.event(trigger), Env(local.clock))
            except NodeError as error:
                result = error
        self._elapsed_ms = count * FIRING_MS
        yield (), result

    def clock_after_step(self, local: LocalState) -> int:
        """The node's clock after the step that has just run."""
        return local.clock + self._elapsed_ms

    def crash_outcomes(self, i: int, local_id: int, trigger: Trigger) -> tuple[StepOutcome, ...]:
        """None, because a crash right after a step whose messages never arrive does the same."""
        return ()


class PreparedTables(TransitionTables):
    """Transition tables whose only initial state is the prepared one."""

    step_table: PreparedSteps

    def initial_states(
        self, requests: Sequence[tuple[int, int]]
    ) -> list[tuple[tuple[Move, ...], int]]:
        """Return the prepared state. No moves are needed to start its nodes."""
        steps, cells = self.step_table, []
        for i, name in enumerate(steps.ids):
            inbox = EMPTY_INBOX
            for envelope in steps.start.messages:
                if envelope.dst == name:
                    message_ids = (steps.intern_message(envelope),)
                    inbox = self.rules.network.put(inbox, message_ids, steps.index[envelope.src])
            own = tuple(request for j, request in requests if i == j)
            cells.append(self.intern_cell(i, Cell(steps.initial_state(i), inbox, own)))
        ghost = self.intern_ghost(tuple(variable.initial for variable in self.ghosts))
        return [((), self.pack([*cells, ghost, self.budgets.start]))]


class PreparedSearch(Search):
    """A search whose paths continue a run. Only the owner of that run can turn them into traces."""

    chunk_size = 64  # such searches are small, so they must stop close to their limit

    def trace_of(
        self, start: Sequence[Move], path: Sequence[Move], name: str | None
    ) -> Trace | None:
        """Return no trace."""
        return None
