"""Be the node: a run stops at a decisive step, and you choose what one node does next."""

from functools import cache
from pathlib import Path
from typing import TypedDict

from clusterlab.core.display.created import note_created
from clusterlab.core.files.content import content_error, load
from clusterlab.core.naming.lookup import check_name
from clusterlab.course.decisions.scenarios import SCENARIOS
from clusterlab.exercises.catalog import built_in_mistakes
from clusterlab.exercises.decisions import Decision, generate
from clusterlab.notebook.decision_card import DecisionRound

__all__ = ["be_the_node", "decision"]

FILE = Path(__file__).with_name("explanations.toml")


class _Entry(TypedDict):
    correct: str
    mistakes: dict[str, dict[str, str]]


def decision(name: str) -> Decision:
    """Generate one question, with the run that leads up to it and a run for each option.

    Raises:
        UnknownName: No decision has this name.

    Example:
        >>> decision("14/late-accept").message
        'p1 says: “Accept Ada in ballot 1.p1.”'
    """
    check_name(name, SCENARIOS, "decision")
    note_created(generated := _generate(name))
    return generated


@cache
def _generate(name: str) -> Decision:
    role, script = SCENARIOS[name]
    entry = load(FILE, dict[str, _Entry])[name]
    explanations = {role.correct: entry["correct"]}
    for exercise, quotes in entry["mistakes"].items():
        mistakes = built_in_mistakes(exercise)
        for quote, explanation in quotes.items():
            found = [mistake for mistake in mistakes if quote in mistake.feedback]
            if not found:
                raise content_error(FILE, name, f"no feedback of {exercise} contains {quote!r}.")
            explanations[found[0].answer] = explanation
    return generate(name, role, script, explanations)


def be_the_node(name: str, *more: str) -> DecisionRound:
    """Show the decisions with these names in a notebook. Each answer is followed by its run.

    Raises:
        UnknownName: No decision has one of the names.
    """
    return DecisionRound([decision(each) for each in (name, *more)])
