"""How far a visitor has come with each topic and challenge on the site's practice page."""

from collections.abc import Iterator
from typing import TypedDict

from clusterlab.core.display.words import pluralize
from clusterlab.interviews.mock import PASS_SCORE, review_states
from clusterlab.interviews.questions import in_topic, questions, topics
from clusterlab.problems.kinds import KINDS, select_kinds
from clusterlab.workspace import progress
from clusterlab.workspace.lab_tasks import DESIGN_CHALLENGES

SUBJECTS = {
    "clusters": "Majorities and bottlenecks",
    "availability": "Availability",
    "clocks": "Logical clocks",
    "split-brain": "Split brain and fencing",
    "leases": "Leases",
    "quorums": "Quorums",
    "sharding": "Consistent hashing",
    "consistency": "Linearizability",
    "cap": "CAP",
    "crdts": "CRDTs",
    "paxos": "Paxos",
    "raft": "Raft",
    "transactions": "Transactions",
    "counterexamples": "Find a counterexample",
}
"""The topics of the problems, each with its title."""


class Standing(TypedDict):
    """The progress with one part of the page."""

    share: float
    text: str


def standing() -> dict[str, Standing]:
    """Return the progress for each route, such as `interview/cap` or `problem`."""
    return dict([*_interviews(), *_problems(), *_designs()])


def _interviews() -> Iterator[tuple[str, Standing]]:
    states = review_states()
    for topic in ("", *topics()):
        asked = in_topic(topic) if topic else [*questions().values()]
        seen = [states[question.name] for question in asked if question.name in states]
        passed = sum(state.score >= PASS_SCORE for state in seen)
        text = f"{passed} of {len(asked)} passed" if seen else f"{len(asked)} questions"
        if due := sum(state.is_due() for state in seen):
            text += f", {due} to review"
        yield f"interview/{topic}".rstrip("/"), {"share": passed / len(asked), "text": text}


def _problems() -> Iterator[tuple[str, Standing]]:
    latest = progress.latest_values("problem")
    for subject in ("", *SUBJECTS):
        kinds = select_kinds([subject]) if subject else [*KINDS.values()]
        solved = sum(bool(latest.get(kind.name)) for kind in kinds)
        text = pluralize(len(kinds), "kind")
        if any(kind.name in latest for kind in kinds):
            text = f"{solved} of {text} solved"
        else:
            text += " of problem"
        yield f"problem/{subject}".rstrip("/"), {"share": solved / len(kinds), "text": text}


def _designs() -> Iterator[tuple[str, Standing]]:
    passed = progress.latest_values("passed")
    solved = [name for name, record in DESIGN_CHALLENGES.items() if record in passed]
    total = len(DESIGN_CHALLENGES)
    text = f"{len(solved)} of {total} designs pass" if solved else f"{total} systems to design"
    yield "design", {"share": len(solved) / total, "text": text}
