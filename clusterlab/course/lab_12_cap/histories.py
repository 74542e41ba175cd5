"""A quiz that asks for the strongest consistency model that each small history satisfies.

Checkers determine the correct answers for linearizability (Herlihy and Wing 1990), sequential
consistency (Lamport 1979) and causal consistency (the four session guarantees combined: Terry et
al. 1994; Brzezinski, Sobaniec and Wawrzyniak 2004). A history that satisfies none of these can
still come from an eventually consistent store, because no finite history can violate eventual
consistency (Vogels 2009, "Eventually Consistent").
"""

from collections.abc import Callable, Mapping
from dataclasses import replace

from clusterlab.core.history import History
from clusterlab.core.spec import KeyValue
from clusterlab.exercises.labeling import LabelFeedback, LabelingQuiz, parse_histories
from clusterlab.histories.linearizability import check_linearizability
from clusterlab.histories.sequential import check_sequential
from clusterlab.histories.sessions import check_sessions
from clusterlab.histories.verdict import Verdict

CHECKERS: dict[str, Callable[[History], Verdict]] = {
    "linearizable": lambda history: check_linearizability(history, KeyValue()),
    "sequential": lambda history: check_sequential(history, KeyValue()),
    "causal": lambda history: check_sessions(history, real_time=False),
}
"""The checker for each consistency model, from strongest to weakest."""
LEVELS = (*CHECKERS, "eventual")


HISTORIES = parse_histories(
    "what is the strongest consistency model that this history satisfies?",
    """
A: ann x=new 0-40, bob x is nothing 5-15, eve x is new 20-30
B: ann x=new 0-10, bob x is nothing 20-30, bob x is new 40-50
C: ann x=mine 0-10, bob y=mine 0-10, ann y is nothing 20-30, bob x is nothing 20-30
D: ann x=why? 0-10, bob x is why? 15-25, bob y=because 30-40, eve y is because 45-55,
    eve x is nothing 60-70
E: ann x=old 0-10, ann x=new 20-70, bob x is new 30-40, eve x is old 50-60
F: ann x=paid 0-?, bob x is nothing 20-30, eve x is paid 60-70
G: ann x=mine 0-10, ann x is nothing 20-30, bob x is mine 20-40
""",
)
NOTES = {
    "A": "The write takes effect between the two reads, which its long bar allows.",
    "B": "Bob's first read is stale, but it fits if his whole row slides to the left.",
    "C": "Each client writes, and then misses the other's write. No single order explains that, "
    "which breaks mutual exclusion algorithms such as Dekker's. But no client sees an effect "
    "without its cause.",
    "D": "Eve sees the answer without the question that caused it, so not even causality holds.",
    "E": "Bob reads the new value, and then Eve reads the old one. A quorum store without read "
    "repair can do this. The clients would notice only by talking to each other.",
    "F": "Ann's write never got a response, so it may take effect at any later time.",
    "G": "Ann misses her own write, which violates read-your-writes and thus causal consistency.",
}
"""What the card says once a history has its correct label."""


def strongest(history: History) -> str:
    """Return the strongest consistency model that a history satisfies."""
    return next((level for level, check in CHECKERS.items() if check(history)), LEVELS[-1])


def _check_label(history: History, level: str) -> tuple[str, Verdict] | None:
    """If `level` is wrong for this history, return an explanation and a verdict.

    Return None if `level` is correct.
    """
    found = strongest(history)
    if LEVELS.index(level) < LEVELS.index(found):
        verdict = CHECKERS[level](history)
        reason = str(verdict)
        return f"is {reason if reason.startswith('not ') else f'not {level}: {reason}'}", verdict
    if LEVELS.index(level) > LEVELS.index(found):
        # Reveal only the next stronger model. Otherwise, answering "eventual" for every history
        # would give away all the answers.
        stronger = LEVELS[LEVELS.index(level) - 1]
        verdict = CHECKERS[stronger](history)
        reason = f"satisfies a stronger model than {level} consistency: it is at least {stronger}"
        shown = str(verdict).removeprefix(f"{stronger}: ")
        return reason, replace(verdict, message=f"{stronger.capitalize()}: {shown}")
    return None


def _evidence(history: History) -> Verdict:
    """Return the order that explains a history, or else the violation that limits its level."""
    level = strongest(history)
    return CHECKERS[{"causal": "sequential", "eventual": "causal"}.get(level, level)](history)


class _Unanswered(LabelFeedback):
    """The feedback on an empty answer. A notebook shows a card for clicking the answers instead."""

    def _ipython_display_(self) -> None:
        from clusterlab.notebook.labeling_card import LabelingCard  # noqa: PLC0415 - loads widgets

        LabelingCard(LABELING, _evidence, NOTES)._ipython_display_()


def _check(answer: Mapping[str, str]) -> LabelFeedback:
    feedback = LABELING.check(answer)
    return feedback if answer else _Unanswered(feedback.exercise, feedback.ok, feedback.sentence)


LABELING = LabelingQuiz("12/histories", HISTORIES, "consistency model", LEVELS, _check_label)
QUIZ = LABELING.quiz()._replace(check=_check, is_clickable=True)
