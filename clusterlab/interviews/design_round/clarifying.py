"""Finds the fact that a candidate's question asks for, by its keywords."""

import re
from collections.abc import Sequence

from clusterlab.interviews.challenges.brief import Fact

ANSWERS_MAX = 2
"""How many facts one question can reveal, so that a list of keywords gets nobody far."""
SMALL_TALK: list[Fact] = [
    {
        "question": "How fast must it be?",
        "answer": "A typical request should take less than 100 ms.",
        "keywords": ["latenc", "fast", "quick", "p99", "p50", "response time", "performance"],
    },
    {
        "question": "What about security and operations?",
        "answer": "Assume that logins, permissions and monitoring exist already.",
        "keywords": [
            "auth",
            "login",
            "log in",
            "secur",
            "permission",
            "privacy",
            "monitor",
            "encrypt",
        ],
    },
    {
        "question": "Are there constraints on cost or technology?",
        "answer": "Use whatever you can justify. You'll get a budget of machines when you build "
        "it.",
        "keywords": [
            "budget",
            "cost",
            "technolog",
            "cloud",
            "language",
            "stack",
            "team",
            "deadline",
            "how many server",
            "how many machine",
            "hardware",
        ],
    },
    {
        "question": "Is the load spread evenly?",
        "answer": "Don't count on it.",
        "keywords": ["hot", "skew", "busier", "busiest", "popular", "evenly", "uneven"],
    },
    {
        "question": "Which other features do we need?",
        "answer": "None for now. Concentrate on the one job that I have named.",
        "keywords": ["feature", "functional", "scope", "use case"],
    },
    {
        "question": "Where are the users?",
        "answer": "Assume one region with three zones.",
        "keywords": ["region", "global", "geograph", "worldwide", "data center", "datacenter"],
    },
]
"""Answers to reasonable questions on which no design here depends."""


def facts_for(question: str, facts: Sequence[Fact]) -> list[Fact]:
    """Return the fact that fits a question best, or two if it asks for two things."""
    text = " ".join(re.findall(r"[^\W_]+", question.casefold()))
    ranked = sorted([*facts, *SMALL_TALK], key=lambda fact: -_score(text, fact))
    found = [fact for fact in ranked[:ANSWERS_MAX] if _score(text, fact)]
    is_compound = " and " in text or question.count("?") > 1
    if len(found) > 1 and not is_compound:
        is_tie = _score(text, found[0]) == _score(text, found[1])
        return found if is_tie and found[1] in facts else found[:1]
    return found


def _score(text: str, fact: Fact) -> int:
    """Weigh the keywords in a text. A short one must be a whole word, and "how..." is strong."""
    score = 0
    for keyword in fact["keywords"]:
        ending = r"s?\b" if len(keyword) <= 3 else ""
        if re.search(rf"\b{re.escape(keyword)}{ending}", text):
            # "What should..." begins all sorts of questions, so any other keyword outweighs it.
            score += 1 if keyword.startswith("what ") else 4 if keyword.startswith("how ") else 2
    return score
