"""Finds the fact that a candidate's question asks for, by comparing it with example phrasings.

Each word and each pair of neighboring words votes for the facts whose examples contain it. A vote
counts for less if several facts share it, or if it comes from words that any question might have.
A fact also scores if one of its examples resembles the question as a whole.

A wrong fact misleads the candidate, whereas a menu costs only a click. So a fact is given at once
only if it wins clearly, and each word that its examples don't have raises the bar, unless the
question has the standard term for the fact's subject.
"""

import math
import re
from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence
from difflib import get_close_matches
from functools import cache
from itertools import pairwise
from typing import NamedTuple, TypeAlias, TypedDict

from clusterlab.core.files.content import load
from clusterlab.core.naming.lookup import check_name
from clusterlab.design import Requirements
from clusterlab.design.scoring.rows import format_limit
from clusterlab.exercises.catalog import COURSE
from clusterlab.interviews.challenges.brief import Fact

Term: TypeAlias = tuple[str, ...]
"""The stem of a word, or those of two neighboring words."""
ANSWERS_MAX = 2
"""How many facts one question can reveal, so that a list of keywords gets nobody far."""
SUGGESTIONS_MAX = 3
LENGTH_MAX = 400
SUGGESTED_SCORE = 0.6
SURE_SCORE = 3.0
SURE_LEAD = 1.6
"""The best fact is given at once if its score is this many times that of the next."""
DOUBT = 2
"""The extra score that this takes for each word that the fact's examples don't have."""
SURE_RESEMBLANCE = 0.6
"""How closely a question about speed must resemble an example to rule out the latency."""
KEYWORD_USES = 20
"""A keyword counts like a word that this many phrasings use."""
RESEMBLANCE_WEIGHT = 10
STOCK_WEIGHT = 0.7
PAIR_WEIGHT = 0.6
COMMON_WEIGHT = 0.15
_IGNORED = re.compile(
    r"\b(?:an?|the|our|my|your|their|its|this|that|these|those|we|i|you|they|it|us|me|them|is|are|be"
    r"|am|was|do|does|to|of|there|here|s|t|re|ll|d|m|ve|roughly|really|actually|just|please|so)\b"
)
_COMMON = re.compile(
    "what|how|much|when|which|if|or|and|but|for|in|on|at|by|with|from|as|about|can|could|may|might|must"
    "|should|would|will|hav|has|need|get|go|ok|any|som|one|lik|look|kind|expect"
    "|talk|want|ever|all|not|no|than|then|up|out|system|servic|design|plan|handl"
)
"""The stems of words that say little about the subject of a question."""
_AVAILABILITY = r"uptime|downtime|nines|\bsl[ao]s?\b|availability(?! zone)|(?:how|highly) available"
_LATENCY = r"latency|\bp\d\d\b|response time"
_FRESHNESS = "stale|fresh|consisten"
_STANDARD_TERMS = {"failures": _AVAILABILITY, "latency": _LATENCY, "traffic": "active users"}
_SPEED = r"how (?:fast|quick|soon|slow)|\bdelay"
"""These words can ask for the latency, or for the time until a change takes effect."""


class SubjectsFile(TypedDict):
    """The schema of common_subjects.toml."""

    synonyms: list[str]
    subjects: dict[str, Fact]


class Match(NamedTuple):
    """The facts that a question asks for, or else those that it may have meant."""

    answers: list[Fact]
    suggestions: list[Fact]


class Interviewer:
    """Knows the facts of one interview, and has stock answers on other common subjects."""

    def __init__(self, facts: Sequence[Fact], requirements: Requirements) -> None:
        self._facts, self._own = [*facts], len(facts)
        self._covering = {name: fact for fact in facts for name in fact.get("subjects", ())}
        """The fact that answers each common subject."""
        for name, subject in _common()["subjects"].items():
            if name not in self._covering:
                answer = subject["answer"].format(latency=_latency_target(requirements))
                self._covering[name] = {**subject, "answer": answer}
                self._facts.append(self._covering[name])
        self._examples: list[list[set[Term]]] = [[] for _ in self._facts]
        self._uses = defaultdict[Term, Counter[int]](Counter)
        """For each word or pair, how often the examples of each fact use it."""
        for at, fact in enumerate(self._facts):
            self._learn(at, fact)
            for name in fact.get("subjects", ()):
                check_name(name, _common()["subjects"], "common subject")
                self._learn(at, _common()["subjects"][name])
        self._vocabulary = sorted({stem for term in self._uses for stem in term})

    def _learn(self, at: int, fact: Fact) -> None:
        for example in (fact["question"], *fact.get("phrasings", ())):
            terms = _terms(_stems(example))
            self._examples[at].append({*terms})
            for term in terms:
                self._uses[term][at] += 1
        for keyword in fact.get("keywords", "").split():
            self._uses[tuple(_stems(keyword))][at] += KEYWORD_USES

    def match(self, question: str) -> Match:
        """Find the fact that fits a question best, or two if it clearly asks two things."""
        question = question[:LENGTH_MAX].casefold()
        whole = self._match_one(question)
        answers = [*whole.answers]
        for clause in re.split(r"\?|\band (?=(?:how|what|which|do|does|is|are|can)\b)", question):
            clear = self._match_one(clause, sure_score=SURE_SCORE + 1).answers
            answers += [fact for fact in clear if fact not in answers]
        return Match(answers[:ANSWERS_MAX], []) if answers else whole

    def _match_one(self, question: str, sure_score: float = SURE_SCORE) -> Match:
        terms = _terms([self._respelled(stem) for stem in _stems(question)])
        resemblances = [
            max(_overlap({*terms}, example) for example in examples) for examples in self._examples
        ]
        scores = [RESEMBLANCE_WEIGHT * resemblance**2 for resemblance in resemblances]
        for term in terms:
            uses = self._uses.get(term, Counter())
            for at, count in uses.items():
                rarity = 1 - math.log(len(uses), len(self._facts))
                priority = 1 if at < self._own else STOCK_WEIGHT
                scores[at] += _weight(term) * math.log1p(count) * rarity * priority
        ranked = sorted(zip(scores, self._facts, strict=True), key=lambda pair: -pair[0])
        (best, fact), (second, _) = ranked[:2]
        words = (term for term in terms if len(term) == 1 and _weight(term) == 1)
        winner, latency = self._facts.index(fact), self._covering["latency"]
        unknown = sum(winner not in self._uses.get(word, ()) for word in words)
        doubt = 0 if fact in self._named_in(question) else DOUBT * unknown
        if best >= max(sure_score, SURE_LEAD * second) + doubt:
            may_mean_latency = fact is not latency and re.search(_SPEED, question)
            if may_mean_latency and resemblances[winner] < SURE_RESEMBLANCE:
                return Match([], [fact, latency])
            return Match([fact], [])
        close = [fact for score, fact in ranked if score >= max(SUGGESTED_SCORE, best / 3)]
        return Match([], close[:SUGGESTIONS_MAX])

    def _named_in(self, question: str) -> list[Fact]:
        """Return the facts whose subjects a question calls by their standard terms."""
        terms = _STANDARD_TERMS.items()
        return [self._covering[name] for name, term in terms if re.search(term, question)]

    def _respelled(self, stem: str) -> str:
        """Correct a missing or an extra letter."""
        return next(iter(get_close_matches(stem, self._vocabulary, 1, cutoff=0.9)), stem)


def merge_facts(own: Sequence[Fact], others: Sequence[Fact]) -> list[Fact]:
    """List both. If two facts share a subject, the first answers the questions of both."""
    facts = [fact.copy() for fact in own]
    covering = {name: fact for fact in facts for name in fact.get("subjects", ())}
    for other in others:
        if same := next(filter(None, map(covering.get, other.get("subjects", ()))), None):
            asked = (other["question"], *other.get("phrasings", ()))
            same["phrasings"] = [*same.get("phrasings", ()), *asked]
            same["keywords"] = f"{same.get('keywords', '')} {other.get('keywords', '')}"
        else:
            facts.append(other)
    return facts


def missing_figures(
    question: str, facts: Sequence[Fact], requirements: Requirements
) -> Iterator[str]:
    """Give the limits that a question asks for and the check enforces, if its answers lack them."""
    answers, question = " ".join(fact["answer"] for fact in facts), question.casefold()
    if re.search(_AVAILABILITY, question) and (limit := requirements.availability):
        yield f"When you build it, at least {format_limit(limit)} of the requests must succeed."
    if re.search(_LATENCY, question) and (target := _latency_target(requirements)) not in answers:
        yield f"When you build it, {target[0].lower()}{target[1:]}"
    if re.search(_FRESHNESS, question) and requirements.stale_reads == 0:
        yield "When you build it, no read may be stale."
    if facts and "peak" in question and not re.search("peak|payday|first minute|assum", answers):
        yield "Make an assumption about the peak. You'll get the exact load when you build it."


def _stems(text: str) -> list[str]:
    words = re.findall(r"[^\W_]+", _IGNORED.sub(" ", text.casefold()))
    return [_synonyms().get(stem, stem) for stem in map(_stem, words)]


def _stem(word: str) -> str:
    """Reduce a word to at most six letters that its other forms share."""
    singular = re.sub(r"(?<=..[^s])s$", "", re.sub(r"(?<=...)ie[sd]$", "y", word))
    if singular in ("customer", "follower"):
        return singular  # which must differ from "custom" and "follow"
    root = re.sub(r"(?<=...)(?:ing|ed|ly|e)$", "", singular)
    return re.sub(r"(?<=..)([gmnpt])\1$", r"\1", root)[:6]


def _terms(stems: Sequence[str]) -> list[Term]:
    return [*dict.fromkeys([*((stem,) for stem in stems), *pairwise(stems)])]


def _overlap(a: set[Term], b: set[Term]) -> float:
    return math.fsum(map(_weight, a & b)) / math.fsum(map(_weight, a | b))


def _weight(term: Term) -> float:
    if all(map(_COMMON.fullmatch, term)):
        return COMMON_WEIGHT
    return 1 if len(term) == 1 else PAIR_WEIGHT


def _latency_target(requirements: Requirements) -> str:
    limits = {"Half": requirements.p50_ms, "99%": requirements.p99_ms}
    return " ".join(
        f"{share} of the requests must finish within {ms:,g} ms."
        for share, ms in limits.items()
        if ms
    )


@cache
def _common() -> SubjectsFile:
    return load(COURSE / "design_challenges" / "common_subjects.toml", SubjectsFile)


@cache
def _synonyms() -> dict[str, str]:
    groups = (line.casefold().split() for line in _common()["synonyms"])
    return {_stem(word): _stem(words[0]) for words in groups for word in words}
