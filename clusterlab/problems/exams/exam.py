"""Generate an exam's variants, all of equal difficulty, from a secret seed."""

from collections.abc import Callable
from dataclasses import dataclass
from hashlib import sha256
from typing import NamedTuple

from clusterlab.problems.exams.plan import (
    OpenQuestion,
    Plan,
    Slot,
)
from clusterlab.problems.problem import Problem

ATTEMPTS_FOR_NEW_PROBLEM = 10
"""How often a problem that has appeared before is replaced. Small kinds run out of new ones.

An exam file stores each attempt as one digit.
"""


class Pool(NamedTuple):
    """A slot with its problem in each variant."""

    slot: Slot
    problems: tuple[Problem, ...]

    @property
    def title(self) -> str:
        """The heading of the problem."""
        return self.slot.kind.title

    @property
    def shares(self) -> tuple[int, ...]:
        """The points for each part, and then for the reasoning."""
        return self.slot.points_for(self.problems[0])

    @property
    def points(self) -> int:
        """The points on paper. Learning platforms award none for the reasoning."""
        return sum(self.shares)


@dataclass(frozen=True)
class Exam:
    """An exam. Each variant has one problem for each slot."""

    plan: Plan
    variants: tuple[tuple[Problem, ...], ...]

    @property
    def slots(self) -> list[Slot]:
        """The plan without its open questions."""
        return [entry for entry in self.plan.problems if isinstance(entry, Slot)]

    @property
    def items(self) -> list[Pool | OpenQuestion]:
        """The generated problems and the open questions, in the order of the exam."""
        columns = zip(*self.variants, strict=True)
        return [Pool(e, next(columns)) if isinstance(e, Slot) else e for e in self.plan.problems]

    def code(self, variant: int) -> str:
        """Return a short code that matches a variant to its key. It doesn't reveal the seed."""
        shown = ""
        for item in self.items:
            if isinstance(item, OpenQuestion):
                shown += f"{item.question}{item.points}"
            else:
                usual = item.slot._replace(points=None).points_for(item.problems[0])
                shown += _statement(item.problems[variant])
                shown += "" if item.shares == usual else str(item.shares)
        return sha256(shown.encode()).hexdigest()[:6].upper()


def generate(plan: Plan, on_progress: Callable[[int], None] = lambda _: None) -> Exam:
    """Generate an exam. Asking for more variants leaves the earlier ones unchanged.

    A slot avoids the problems that have appeared before, unless it is pinned. In the exam's own
    plan, every slot is pinned. `on_progress` receives the number of finished variants.
    """
    slots = {at: entry for at, entry in enumerate(plan.problems) if isinstance(entry, Slot)}
    seen: set[str] = set()
    finished = []
    for variant in range(plan.variants):
        problems = {}
        for at in sorted(slots, key=lambda at: len(slots[at].attempts) <= variant):  # pinned first
            slots[at], problems[at] = _new_problem(slots[at], plan.seed, variant, seen)
        finished.append(tuple(problems[at] for at in slots))
        on_progress(len(finished))
    pinned = tuple(slots.get(at, entry) for at, entry in enumerate(plan.problems))
    return Exam(plan._replace(problems=pinned), tuple(finished))


def _new_problem(slot: Slot, seed: str, variant: int, seen: set[str]) -> tuple[Slot, Problem]:
    """Return a slot that is pinned in this variant, and its problem there."""
    pinned = slot.attempts[variant : variant + 1]
    for attempt in pinned or range(ATTEMPTS_FOR_NEW_PROBLEM):
        problem = slot.kind.generate(slot.difficulty, f"{seed}/{variant}/{slot.draw - 1}/{attempt}")
        if _statement(problem) not in seen:
            break
    seen.add(_statement(problem))
    return slot if pinned else slot._replace(attempts=(*slot.attempts, attempt)), problem


def _statement(problem: Problem) -> str:
    figure = problem.figure.text() if problem.figure else ""
    return "\n".join([problem.text, figure, *(part.prompt for part in problem.parts)])
