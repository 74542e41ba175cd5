"""Turn a small system with a missing rule into a problem, and check the runs that students give."""

from collections.abc import Hashable, Iterator, Mapping, Sequence
from contextlib import suppress
from functools import partial
from random import Random
from typing import Any, NamedTuple, Protocol

from clusterlab.problems.figures import Stack, Table
from clusterlab.problems.problem import Answer, Part, Problem, selection

LABELS = "ABCDEFGHJKLM"
ONLINE_OPTIONS = 5


class ImpossibleStepError(Exception):
    """A step can't happen in this state. The message says why."""


class Step(NamedTuple):
    """An event that a run may contain. `action` names the method of the system that performs it."""

    text: str
    action: str
    arguments: tuple[Any, ...] = ()


class System(Hashable, Protocol):
    """An immutable state. Each action returns the next state, and says what happened."""

    @property
    def failure(self) -> str:
        """What has gone wrong so far, or "" if nothing has."""


class Rule(NamedTuple):
    """A rule that can be removed.

    Attributes:
        removal: States the rule, and what happens without it.
        pattern: What every counterexample has to do, for the person who marks the exam.
        purpose: How the rule prevents that.
    """

    removal: str
    pattern: str
    purpose: str


def replaced(values: tuple[Any, ...], index: int, value: object) -> tuple[Any, ...]:
    """Return a tuple with one value replaced."""
    return (*values[:index], value, *values[index + 1 :])


def _take(state: System, step: Step) -> tuple[System, str]:
    result: tuple[System, str] = getattr(state, step.action)(*step.arguments)
    return result


def _successors(state: System, steps: Sequence[Step]) -> Iterator[tuple[Step, System]]:
    for step in steps:
        try:
            following, _ = _take(state, step)
        except ImpossibleStepError:
            continue
        if following != state:
            yield step, following


def _shortest_run(start: System, steps: Sequence[Step]) -> tuple[Step, ...]:
    """Find a shortest run that goes wrong, by breadth-first search. Return () if there is none."""
    queue: list[tuple[System, tuple[Step, ...]]] = [(start, ())]
    seen = set()
    for state, run in queue:
        for step, following in _successors(state, [step for step in steps if step not in run]):
            if following.failure:
                return (*run, step)
            if (position := (following, frozenset((*run, step)))) not in seen:
                seen.add(position)
                queue.append((following, (*run, step)))
    return ()


def _play(state: System, menu: Mapping[str, Step], run: Answer) -> tuple[System, list[str]]:
    """Return the state after a run, and a sentence for each step."""
    story = []
    for label in run:
        try:
            state, sentence = _take(state, menu[label])
        except ImpossibleStepError as error:
            raise ImpossibleStepError(f"Step {label} can't happen there: {error}.") from None
        story.append(f"{label}: {sentence}.")
    return state, story


def _objection(start: System, menu: Mapping[str, Step], run: Answer) -> str:
    try:
        end, story = _play(start, menu, run)
    except ImpossibleStepError as error:
        return str(error)
    return "" if end.failure else f"This run is possible, but nothing goes wrong. {' '.join(story)}"


def _recognition(
    random: Random, start: System, menu: Mapping[str, Step], shortest: Answer, prompt: str
) -> Part | None:
    """Return a part that offers similar runs, of which only some go wrong.

    A learning platform can't execute a run, and there are too many correct ones to list.
    """
    goes_wrong, run = {shortest: True}, shortest
    for _ in range(200):
        labels = [*run, *(label for label in menu if label not in run)]
        labels.insert(random.randrange(len(run)), labels.pop(random.randrange(len(labels))))
        with suppress(ImpossibleStepError):
            end, _story = _play(start, menu, neighbor := tuple(labels[: len(run)]))
            goes_wrong[neighbor] = bool(end.failure)
            run = neighbor if end.failure else run
    bad, harmless = ([" ".join(r) for r, b in goes_wrong.items() if b == v] for v in (True, False))
    correct = random.sample(bad, min(len(bad), random.randint(1, 3)))
    if len(harmless) < ONLINE_OPTIONS - len(correct):
        return None
    options = sorted([*correct, *random.sample(harmless, ONLINE_OPTIONS - len(correct))])
    return selection(prompt, options, correct)


def counterexample_problem(
    random: Random,
    start: System,
    steps: Sequence[Step],
    *,
    situation: str,
    rule: Rule,
    goal: str,
    state: Table | None = None,
    length_min: int = 0,
) -> Problem | None:
    """Offer the steps of a run that goes wrong, mixed with three others.

    Returns None if there is no such run with at least `length_min` steps, or if listing all
    steps in alphabetical order would be correct.
    """
    needed = _shortest_run(start, random.sample(steps, len(steps)))
    if len(needed) < max(1, length_min):
        return None
    others = [step for step in steps if step not in needed]
    offered = [*needed, *random.sample(others, min(len(others), max(3, 8 - len(needed))))]
    menu = dict(zip(LABELS, random.sample(offered, len(offered)), strict=False))
    shortest = tuple(LABELS[[*menu.values()].index(step)] for step in needed)
    objection = partial(_objection, start, menu)
    prompt = f"{rule.removal} Which of these are runs in which {goal}?"
    online = _recognition(random, start, menu, shortest, prompt)
    if online is None or not (objection((*menu,)) and objection((*reversed(menu),))):
        return None
    end, story = _play(start, menu, shortest)
    part = Part(
        f"{rule.removal} Give a run in which {goal}. List the letters of its steps in order, each "
        "at most once. Every step must be possible when its turn comes. Some steps may be "
        "useless or never possible, and the run doesn't have to be the shortest.",
        "labels",
        (shortest,),
        tuple(menu),
        summary=f"{' '.join(shortest)}, or any other run that goes wrong",
        points=4,
        objection=objection,
        online=online,
    )
    table = Table(("step", "what can happen"), tuple((k, step.text) for k, step in menu.items()))
    return Problem(
        situation,
        Stack((state, table)) if state else table,
        (part,),
        (
            f"A shortest run is {' '.join(shortest)}. {' '.join(story)} {end.failure}",
            f"{rule.pattern} {rule.purpose}",
        ),
        {"start": start, "menu": menu},
    )
