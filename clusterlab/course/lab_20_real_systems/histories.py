"""A quiz: which guarantee does each of these histories from real systems violate?

A, C, D and E were recorded from etcd 3.5.1, and B from Valkey 9.1.2, each while one server was
partitioned from the others. F comes from the Cassandra model with skewed clocks. The order of
operations is unchanged, but pauses were shortened, or lengthened to make room for labels. The final
reads were made after the cluster had recovered.
"""

from collections.abc import Callable, Mapping

from clusterlab.core.history import History
from clusterlab.core.spec import KeyValue
from clusterlab.exercises.labeling import LabelingQuiz, parse_histories
from clusterlab.histories.linearizability import check_linearizability
from clusterlab.histories.sessions import MONOTONIC_READS, READ_YOUR_WRITES, check_sessions
from clusterlab.histories.staleness import missing_writes
from clusterlab.histories.verdict import Verdict

DURABILITY, RECENCY, NOTHING = "durability", "recency", "nothing"


def _lost_write(history: History) -> str:
    lost = missing_writes(history).lost
    writes = (f"{op.client}'s {op.call!r} was acknowledged" for op in lost)
    return f"{' and '.join(writes)} but later lost" if lost else ""


def _session_checker(guarantee: str) -> Callable[[History], str]:
    def check(history: History) -> str:
        verdict = check_sessions(history, [guarantee])
        return "" if verdict.ok else verdict.explain().partition(": ")[2].rstrip(".")

    return check


def _stale_read(history: History) -> str:
    if check_linearizability(history, KeyValue()).ok:
        return ""
    return "a client read a stale value after a newer write had been acknowledged"


CHECKERS: Mapping[str, Callable[[History], str]] = {
    DURABILITY: _lost_write,
    READ_YOUR_WRITES: _session_checker(READ_YOUR_WRITES),
    MONOTONIC_READS: _session_checker(MONOTONIC_READS),
    RECENCY: _stale_read,
}
"""A checker for each guarantee, starting with the most serious violation.

Each checker returns a description of the violation, or "" if there is none. A history that violates
one guarantee usually violates the later guarantees too, so the quiz asks for the first violation in
this order.
"""
LABELS = (*CHECKERS, NOTHING)


HISTORIES = parse_histories(
    "which guarantee is violated?",
    """
A: ann x=old 0-40, ann x=new 100-220, bob x is old 230-250, bob x is new 340-390
B: ann x=old 0-30, ann x=new 110-125, ann x is new 230-245, bob x is old 300-400,
    ann x is old 450-495
C: ann x=old 0-40, ann x=new 60-100, ann x is old 110-130, ann x is new 220-270
D: ann x=old 0-40, ann x=new 100-200, bob x is new 205-265, bob x is old 320-350,
    bob x is new 470-530
E: ann x=old 0-40, ann x=new 110-350?, bob x is old 360-395, ann x is old 480-515
F: ann x=old 0-20, bob x=new 120-140, ann x is old 240-260, bob x is old 270-290
""",
)


def worst_violation(history: History) -> str:
    """Return the most serious violation in a history, or `nothing` if every guarantee holds."""
    return next((word for word, check in CHECKERS.items() if check(history)), NOTHING)


def _check_label(history: History, word: str) -> tuple[str, Verdict] | None:
    """If the answer is wrong, return an explanation and a verdict. Otherwise return None."""
    found = worst_violation(history)
    if word == found:
        return None
    verdict = check_linearizability(history, KeyValue())
    if word == NOTHING:
        return "does violate a guarantee: one of its reads isn't linearizable.", verdict
    violation = CHECKERS[word](history)
    if not violation:
        return (
            f"doesn't violate {word}. Check again which client wrote each value and which client "
            "read it."
        ), verdict
    return f"does violate {word}: {violation}. But it also has a more serious violation.", verdict


LABELING = LabelingQuiz("20/guarantees", HISTORIES, "guarantee", LABELS, _check_label, "violates")
QUIZ = LABELING.quiz()
