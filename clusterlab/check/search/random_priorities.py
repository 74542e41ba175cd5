"""A search that samples long runs on reliable links, with crashes and a detector's mistakes.

In a stack of layers, a breadth-first search spends its states on the first few deliveries. Here,
each pending step gets a random priority, and the highest goes first, so that one message can wait
while a whole conversation overtakes it (Yuan, Yang and Gu, "Partial Order Aware Concurrency
Sampling", 2018).

Most runs have a **victim**, whose messages arrive last on some links, and which crashes soon after
it has sent one. The others then hear of its crash and from it in either order.
"""

from collections.abc import Hashable
from typing import override

from clusterlab.check.search.moves import Move
from clusterlab.check.search.rows import Fields, PendingStep
from clusterlab.check.search.sampling import SampledSearch
from clusterlab.core.detectors import DetectorEvent

VICTIM_SHARE = 0.8
"""The share of runs with a victim. In the others, any server may crash."""
CRASH_COUNTS = (1, 1, 1, 1, 2, 3)
CRASH_RATES = (0.5, 0.3, 0.1)
"""The choices for the chance that a crash follows a step that sends a message."""
INTERRUPTED_SHARE = 0.3
"""The share of crashes that come partway through that step."""
RESTART_RATE = 0.2
MISTAKE_RATES = (0.0, 0.05, 0.3)
SLOW_LINK_SHARES = (0.5, 1.0)
LINK_WEIGHTS = (0.0, 0.8)
"""The choices for how much of a message's priority it shares with the others on its link."""
DETECTION_PRIORITIES = (-3, 4)
"""Other priorities lie between -1 and 1, so a detector's event mostly comes first or last."""


class RandomPrioritiesSearch(SampledSearch):
    """Samples runs in which no message is lost or duplicated."""

    @override
    def _start_run(self) -> None:
        random = self._random
        # Algorithms with ranks let the first server lead, so it is the likeliest victim.
        victim = int(self.tables.rules.server_count * random.random() ** 2)
        self._victim = victim if random.random() < VICTIM_SHARE else None
        self._crashes_left = random.choice(CRASH_COUNTS)
        self._crash_rate = random.choice(CRASH_RATES)
        self._mistake_rate = random.choice(MISTAKE_RATES)
        self._slow_link_share = random.choice(SLOW_LINK_SHARES)
        self._link_weight = random.choice(LINK_WEIGHTS)
        self._priorities: dict[Hashable, float] = {}
        self._crashing: int | None = None
        self._down: list[int] = []

    @override
    def _choose(self, fields: Fields) -> tuple[Move, int] | None:
        outcomes = self._crash_or_restart(fields)
        if not outcomes and (step := self._next_step(fields)):
            self._priorities.pop((step.node, step.trigger), None)
            outcomes = self._outcomes_of(step, fields)
        return self._random.choice(outcomes) if outcomes else None

    def _crash_or_restart(self, fields: Fields) -> list[tuple[Move, int]]:
        node, self._crashing = self._crashing, None
        if node is not None:
            self._down.append(node)
        elif self._down and self._random.random() < RESTART_RATE:
            node = self._down.pop(0)
        return [] if node is None else self.tables.successors_by_fault(fields, node)

    def _next_step(self, fields: Fields) -> PendingStep | None:
        mistakes, steps = list[PendingStep](), list[PendingStep]()
        for step in self.tables.pending_steps(fields):
            (mistakes if "detector_mistakes" in step.costs else steps).append(step)
        if mistakes and self._random.random() < self._mistake_rate:
            return self._random.choice(mistakes)
        return max(steps, key=self._priority, default=None)

    def _outcomes_of(self, step: PendingStep, fields: Fields) -> list[tuple[Move, int]]:
        """Take a step, and decide whether its node crashes during it or right after it."""
        random, tables = self._random, self.tables
        may_crash = self._crashes_left and self._victim in (None, step.node)
        if may_crash and random.random() < self._crash_rate and self._sends(step, fields):
            self._crashes_left -= 1
            self._victim = None
            if random.random() < INTERRUPTED_SHARE and (
                outcomes := tables.successors_by_step(fields, step, crashes=True)
            ):
                self._down.append(step.node)
                return outcomes
            self._crashing = step.node
        return tables.successors_by_step(fields, step)

    def _sends(self, step: PendingStep, fields: Fields) -> bool:
        local = self.tables.cells[step.node][fields[step.node]].local
        outcomes = self.tables.step_table.steps(step.node, local, step.trigger)
        return any(outcome.sends for outcome in outcomes)

    def _priority(self, step: PendingStep) -> float:
        key = step.node, step.trigger
        if key not in self._priorities:
            self._priorities[key] = self._new_priority(step)
        return self._priorities[key]

    def _new_priority(self, step: PendingStep) -> float:
        random, steps = self._random, self.tables.step_table
        if not isinstance(step.trigger, int):  # a timer
            return random.random()
        src, dst, msg = steps.messages[step.trigger]
        if isinstance(msg, DetectorEvent):
            return random.uniform(*DETECTION_PRIORITIES)
        if (src, dst) not in self._priorities:
            is_victims = self._victim is not None and steps.ids[self._victim] == src != dst
            is_slow = is_victims and random.random() < self._slow_link_share
            self._priorities[src, dst] = self._link_weight * random.random() - int(is_slow)
        return self._priorities[src, dst] + (1 - self._link_weight) * random.random()
