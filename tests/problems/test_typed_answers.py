"""A correct answer is accepted as people type it, and no other answer becomes correct that way."""

import pytest

from clusterlab.core.errors import ScenarioError
from clusterlab.problems.kinds.consistency import LINEARIZABLE, NEITHER, SEQUENTIAL
from clusterlab.problems.kinds.isolation import OUTCOMES, SERIALIZABLE, WRITE_SKEW
from clusterlab.problems.problem import Part, choice, integers, selection, yes_or_no

ORDER = Part("", "labels", (("B", "A", "C"),), ("A", "B", "C"))
PERCENT = Part("", "number", (("95.68",),))
NO = yes_or_no("Is the cut consistent?", is_yes=False)
MODEL = choice("", (LINEARIZABLE, SEQUENTIAL, NEITHER), SEQUENTIAL)
SERVERS = selection("", ["S1", "S2", "S3", "S4"], ["S2", "S4"])
TIMES = integers("Give the timestamps of d, e and h.", 4, 1, 7, names="deh")
VECTOR = integers("", 5, 2, 0, names=("P1", "P2", "P3"))
LOG = integers("List the terms.", 1, 1, 3)
DURATION = integers("For how many ms is the lease in use?", 5420)

# For each part: texts that are correct, that are wrong, and that are ambiguous.
CASES = [
    (NO, "inconsistent|not consistent|It isn't consistent.", "consistent", "not inconsistent"),
    (MODEL, "sequential consistency|sequentially consistent, not linearizable", "1", "not"),
    (SERVERS, "- S2\n- S4|S₂ S₄|nodes 2, 4|S2 as well as S4", "S1", "S9"),
    (ORDER, "yes, B A C|first B, then A, finally C", "no: A B", "yes"),
    (PERCENT, "The availability is 95.68%", "it is 90%", "it is not 95.68"),
    (
        NO,
        "No|n|N.|2|2.|2)|(2)|2. no|false|**no**|'no'|(a) no|Answer: no|No, it isn't.|\uff4e\uff4f",
        "y|1|1. yes|True",
        "yes no|1. no|3|0|no, yes|maybe",
    ),
    (
        MODEL,
        "sequentially consistent|Sequential|seq|only sequentially consistent|2",
        "linearizable|linearisable|lin|neither",
        "not linearizable|not sequentially consistent",
    ),
    (
        choice("", OUTCOMES, SERIALIZABLE),
        "none|serializable|It is serializable.|none: it is serializable",
        "lost update",
        "skew|not serializable",
    ),
    (
        choice("", OUTCOMES, WRITE_SKEW),
        "write-skew|WriteSkew|write_skew|a write skew",
        "read skew",
        "skew",
    ),
    (
        choice("", ("accept", "reject"), "reject"),
        "rejects|It rejects.|rejected|r",
        "accepted",
        "doesn't accept|not reject",
    ),
    (
        choice("", ("commit", "abort", "neither: they must wait"), "neither: they must wait"),
        "wait|neither|They must wait.",
        "abort",
        "commit, abort",
    ),
    (choice("", ("A", "C", "F", "none"), "F"), "f|read F|request F|(a) F", "A|none", "B|C F"),
    (
        SERVERS,
        "s4 s2|S2 and S4|{S2,S4,S2}|2 4|S2/S4|S2S4|S 2 & S 4|servers 2 and 4|S2\tS4",
        "S2|2 3 4|all",
        "S2-S4|S2 to S4|not S1|S5",
    ),
    (
        selection("", ["ab", "ce", "df"], ["ce", "df"]),
        "c->e, d->f|c → e; d → f|(c,e) (d,f)|c to e and d to f|c-e d-f",
        "ce",
        "ec|c",
    ),
    (
        selection("", ["milk", "rice", "tea"], ["milk", "rice"]),
        "rice/milk|['milk', 'rice']|Milk + rice",
        "rice",
        "ric",
    ),
    (
        selection("", ["commit", "abort", "no decision"], ["abort", "no decision"]),
        "abort, no decision|no-decision or abort",
        "abort",
        "no",
    ),
    (
        ORDER,
        (
            "B A C|bac| b, a, c |B -> A -> C|B → A → C|B<A<C|(B; A; C)|B  A\u00a0C|B, then A, "
            "then C|(b) B A C|(B) (A) (C)|1. B 2. A 3. C|B: write 1, A: read 1, C: read 1"
        ),
        "A B C|B A",
        "A A|B A D|C <- A <- B",
    ),
    (
        TIMES,
        (
            "4 1 7|417|4-1-7|4 -> 1 -> 7|4, 1 and 7.|d=4, e=1, h=7|e: 1; d: 4; h: 7|"
            "L(d) = 4, L(e) = 1, L(h) = 7"
        ),
        "7 1 4|d=1 e=4 h=7",
        "4 1|4117|d=4 e=1 g=7|4.1 7",
    ),
    (
        VECTOR,
        (
            "⟨5, 2, 0⟩|<5,2,0>|[5 2 0]|V(h) = [5, 2, 0]|P1=5 P2=2 P3=0|{P2: 2, P1: 5, P3: 0}|"
            "(b) (5, 2, 0)"
        ),
        "5 2 1",
        "5 2",
    ),
    (LOG, "1 1 3|113|[1][1][3]|log: 1, 1, 3|terms 1 1 3", "1 1|1 1 3 3", "one or two"),
    (
        DURATION,
        "5420|5,420|5 420|5420 ms|5420ms|5420.0|14800 - 9380 = 5420",
        "542|-5420",
        "5420 s|5.42 s|not 5420|≥ 5420|5420 or 5421|5420 5421",
    ),
    (
        integers("How many replicas?", 3),
        "three|3 replicas|at most 3|+3|03",
        "4",
        "S3|3.5|more than 3",
    ),
    (integers("", -2), "-2|\N{MINUS SIGN}2", "2", ""),
    (
        PERCENT,
        "95.68|95,68 %|95.6820%|95.67|0.9568|≈ 95.68|95.68 percent|9568/10000|95.68%.",
        "95.6|50|0.9568%",
        "95.7|96|0.96",
    ),
]


def verdict(part, text):
    try:
        return "correct" if part.is_correct(part.parse(text)) else "wrong"
    except ScenarioError:
        return "ambiguous"


@pytest.mark.parametrize(("part", "correct", "wrong", "unclear"), CASES)
def test_only_an_unclear_answer_is_asked_again(part, correct, wrong, unclear):
    groups = {"correct": correct, "wrong": wrong, "ambiguous": unclear}
    expected = {text: name for name, texts in groups.items() for text in texts.split("|")}
    assert {text: verdict(part, text) for text in expected} == expected


@pytest.mark.parametrize("part", [ORDER, PERCENT, DURATION, TIMES, NO, SERVERS])
def test_an_unreadable_answer_gets_instructions(part):
    for text in ("", "?", "maybe", "A A", "1e999", "nan", "9" * 5000, "²", "1/0", "\udcff"):
        with pytest.raises(ScenarioError, match=r"Type|Choose"):
            part.parse(text)
