"""A search that samples long runs on reliable links, with crashes.

In a stack of layers, a breadth-first search spends its states on the first few deliveries. Here,
each pending step gets a random priority, and the highest goes first, so that one message can wait
while a whole conversation overtakes it (Yuan, Yang and Gu, "Partial Order Aware Concurrency
Sampling", 2018).

Each run has **victims**, whose messages to the other servers arrive last on some links. A victim
crashes after a step that others could notice. They then hear of its crash and from it in either
order, or some of its messages are lost.

Most runs start where an earlier one first brought a node into some state, so that a rare situation
gets as many tries as a common one.
"""

from collections.abc import Hashable, Sequence
from functools import cached_property
from typing import override

from clusterlab.check.search.moves import Move
from clusterlab.check.search.rows import Fields, PendingStep
from clusterlab.check.search.sampling import SampledSearch
from clusterlab.core.detectors import DetectorEvent

RESUMED_SHARE = 0.8
VICTIM_COUNTS = (1, 1, 2, 2, 3)
CRASH_RATES = (0.5, 0.3, 0.1)
"""The choices for the chance that a victim crashes at a step that sends or hands up something."""
INTERRUPTED_SHARE = 0.3
"""The share of crashes that come partway through that step."""
LOSS_RATES = (0.0, 0.5, 1.0)
"""The choices for the chance that a message is lost if its sender is down when its turn comes."""
RESTART_RATE = 0.2
SLOW_LINK_SHARES = (0.5, 1.0)
LINK_WEIGHTS = (0.0, 0.8)
"""The choices for how much of a message's priority it shares with the others on its link."""
DETECTION_PRIORITIES = (-3, 4)
"""Other priorities lie between -1 and 1, so a detector's event mostly comes first or last."""


class RandomPrioritiesSearch(SampledSearch):
    """Samples runs in which only a crash loses messages, and none is duplicated."""

    @cached_property
    def _seen(self) -> set[tuple[int, int]]:
        """Each node with each local state that it has had."""
        return set()

    @cached_property
    def _firsts(self) -> list[int]:
        """The states of the cluster in which a node had a local state for the first time."""
        return []

    @override
    def _start_run(self, starts: Sequence[int]) -> int:
        random = self._random
        start = random.choice(starts)
        if self._firsts and random.random() < RESUMED_SHARE:
            start = self._firsts[self._early_index(self._firsts)]
        running = self._servers(self.tables.unpack(start), up=True)
        # Algorithms with ranks let the first server lead, so it is the likeliest victim.
        count = min(random.choice(VICTIM_COUNTS), len(running))
        victims = [running.pop(self._early_index(running)) for _ in range(count)]
        self._crash_rates = {victim: random.choice(CRASH_RATES) for victim in victims}
        self._victims = {self.tables.step_table.ids[victim] for victim in victims}
        self._loss_rate = random.choice(LOSS_RATES)
        self._slow_link_share = random.choice(SLOW_LINK_SHARES)
        self._link_weight = random.choice(LINK_WEIGHTS)
        self._priorities: dict[Hashable, float] = {}
        self._crashing: int | None = None
        return start

    def _early_index(self, items: Sequence[int]) -> int:
        return int(len(items) * self._random.random() ** 2)

    def _servers(self, fields: Fields, *, up: bool) -> list[int]:
        states, servers = self.tables.step_table.states, range(self.tables.rules.server_count)
        return [i for i in servers if states[i][self._local(fields, i)].up == up]

    def _local(self, fields: Fields, node: int) -> int:
        return self.tables.cells[node][fields[node]].local

    @override
    def _choose(self, fields: Fields) -> tuple[Move, int] | None:
        local_states = {(i, self._local(fields, i)) for i in range(self.tables.node_count)}
        if not local_states <= self._seen:
            self._seen.update(local_states)
            self._firsts.append(self.tables.pack(fields))
        outcomes = self._crash_or_restart(fields)
        pending = self.tables.pending_steps(fields)
        if not outcomes and (step := max(pending, key=self._priority, default=None)):
            self._priorities.pop((step.node, step.trigger), None)
            outcomes = self._losses_of(step, fields) or self._outcomes_of(step, fields)
        elif not outcomes and self._crash_rates:  # some algorithms do nothing until a node crashes
            victim, _ = self._crash_rates.popitem()
            outcomes = self.tables.successors_by_fault(fields, victim)
        return self._random.choice(outcomes) if outcomes else None

    def _crash_or_restart(self, fields: Fields) -> list[tuple[Move, int]]:
        node, self._crashing = self._crashing, None
        if node is None and self._random.random() < RESTART_RATE:
            down = self._servers(fields, up=False)
            node = self._random.choice(down) if down else None
        return [] if node is None else self.tables.successors_by_fault(fields, node)

    def _losses_of(self, step: PendingStep, fields: Fields) -> list[tuple[Move, int]]:
        """Decide whether a crashed sender's message is lost instead of delivered."""
        if not step.is_in_inbox or self._random.random() >= self._loss_rate:
            return []
        assert isinstance(step.trigger, int)
        src, dst, _ = self.tables.step_table.messages[step.trigger]
        return [
            (move, self.tables.pack(fields) + delta)
            for move, delta in self.tables.crash_losses(fields)
            if (move.src, move.node) == (src, dst)
        ]

    def _outcomes_of(self, step: PendingStep, fields: Fields) -> list[tuple[Move, int]]:
        """Take a step, and decide whether its node crashes during it or right after it."""
        random, tables = self._random, self.tables
        if random.random() < self._crash_rates.get(step.node, 0) and self._is_visible(step, fields):
            del self._crash_rates[step.node]
            if random.random() < INTERRUPTED_SHARE and (
                outcomes := tables.successors_by_step(fields, step, crashes=True)
            ):
                return outcomes
            self._crashing = step.node
        return tables.successors_by_step(fields, step)

    def _is_visible(self, step: PendingStep, fields: Fields) -> bool:
        local = self._local(fields, step.node)
        outcomes = self.tables.step_table.steps(step.node, local, step.trigger)
        return any(outcome.sends or outcome.notes for outcome in outcomes)

    def _priority(self, step: PendingStep) -> float:
        key = step.node, step.trigger
        if key not in self._priorities:
            self._priorities[key] = self._new_priority(step)
        return self._priorities[key]

    def _new_priority(self, step: PendingStep) -> float:
        random = self._random
        if not isinstance(step.trigger, int):  # a timer
            return random.random()
        src, dst, msg = self.tables.step_table.messages[step.trigger]
        if isinstance(msg, DetectorEvent):
            return random.uniform(*DETECTION_PRIORITIES)
        if (src, dst) not in self._priorities:
            is_outward = src in self._victims and dst not in self._victims
            is_slow = is_outward and random.random() < self._slow_link_share
            self._priorities[src, dst] = self._link_weight * random.random() - int(is_slow)
        return self._priorities[src, dst] + (1 - self._link_weight) * random.random()
