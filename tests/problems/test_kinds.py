"""Every generated answer is confirmed by another method, and can't be guessed."""

import re
from collections import Counter
from itertools import product
from random import Random
from xml.etree import ElementTree as ET

import pytest

from clusterlab.core.errors import ScenarioError
from clusterlab.problems.kinds import EDITION, KINDS, edition_for, select_kinds
from tests.problems.solvers import solve
from tools.labs.notebooks import ROOT, path_of

GUESS_MARGIN = 0.12
"""How much better than chance the best fixed guess may do, in a sample of 200."""
EVERY_KIND = pytest.mark.parametrize("kind", KINDS.values(), ids=KINDS)


def confirm(kind, problem):
    for part, correct in zip(problem.parts, solve(kind, problem), strict=True):
        assert all(map(part.is_correct, correct)), problem
        assert len(part.accepted) == len(correct), problem
        for answer in part.accepted:
            assert part.is_correct(part.parse(part.format(answer)))
        for answer in part.mistakes:
            assert part.misconception_behind(part.parse(part.format(answer)))
        for number, option in enumerate(part.options if part.form == "choice" else (), 1):
            spellings = (option.upper(), f"{number}.", f"  {number}. {option}")
            assert {part.parse(text) for text in spellings} == {(option,)}
    assert problem.has_diagnosis
    assert not re.search(
        r"  | [.,]|\.\.|\bNone\b[^ ]|[{}]", " ".join((problem.text, *problem.solution))
    )
    assert ET.fromstring(problem.figure.svg()).get("aria-label")


@pytest.mark.long
@EVERY_KIND
def test_a_problem_of_each_difficulty_has_the_answer_that_another_method_finds(kind):
    for difficulty in range(3):
        confirm(kind, kind.generate(difficulty, "quick"))


@pytest.mark.long
@EVERY_KIND
def test_every_outcome_can_be_generated_at_every_difficulty(kind):
    """Otherwise, `generate` would search forever."""
    for difficulty, outcome in product(range(3), set(kind.outcomes)):
        random = Random(0)
        attempts = (kind.draw(random, difficulty, outcome) for _ in range(2000))
        assert any(p and p.has_diagnosis for p in attempts), outcome


def chance_of(parts):
    """How often a random answer is correct. An open answer is counted as one of five."""
    counts = [len(part.options) if part.form == "choice" else 5 for part in parts]
    return sum(1 / count for count in counts) / len(counts)


@pytest.mark.extra(except_for=["quorums", "fan-out", "majority", "hash-ring"])
@pytest.mark.long
@EVERY_KIND
def test_thirty_answers_are_confirmed(kind):
    for number in range(30):
        confirm(kind, kind.generate(number % 3, str(number)))


@pytest.mark.extra(release_only=True)
@EVERY_KIND
def test_two_hundred_answers_are_confirmed_and_no_guess_beats_chance_by_much(kind, record_property):
    problems = [kind.generate(number % 3, str(number)) for number in range(200)]
    for problem in problems:
        confirm(kind, problem)
    for number, parts in enumerate(zip(*(problem.parts for problem in problems), strict=True)):
        guesses = Counter(answer for part in parts for answer in part.accepted)
        for part in parts:  # guessing by position, or marking everything
            places = tuple(option in part.accepted[0] for option in part.options)
            if part.form in ("choice", "selection"):
                guesses.update(["all"] if all(places) else [])
                guesses[str([place for place, is_marked in enumerate(places) if is_marked])] += 1
        guess, hits = guesses.most_common(1)[0]
        record_property(
            f"part {number}", f"{guess}: {hits / 200:.0%}, chance {chance_of(parts):.0%}"
        )
        assert hits / 200 <= chance_of(parts) + GUESS_MARGIN, (number, guess)


def test_kinds_are_selected_by_topic_name_or_lab():
    assert select_kinds(["Raft"]) == select_kinds(["15,16"]) != select_kinds(["raft_election"])
    assert select_kinds([2]) == select_kinds(["clocks"])
    with pytest.raises(ScenarioError, match="Did you mean paxos"):
        select_kinds(["paxo"])
    with pytest.raises(ScenarioError, match=r"no problems for lab 03\. These labs .* 15, 16"):
        select_kinds(["3"])


def test_every_core_lab_has_a_kind():
    core = (ROOT / "labs/README.md").read_text("utf-8").partition("## Electives")[0]
    labs = re.findall(r"^\| \[(\d\d) ", core, re.MULTILINE)
    assert sorted({kind.lab for kind in select_kinds(["core"])}) == labs[:-1]  # not the finale
    assert select_kinds(["split brain"]) == select_kinds(["split-brain"])
    assert select_kinds(["CAP"])


def test_a_seed_without_an_edition_means_the_first_that_has_the_topics():
    assert edition_for(["raft", "12"], "seed", None) == edition_for([], "seed", None) == 1
    assert edition_for(["raft", "cap"], "seed", None) == 2
    assert edition_for(["raft"], None, None) == EDITION
    with pytest.raises(ScenarioError, match="Use edition 2"):
        select_kinds(["09"], edition=1)


def test_two_phase_commit_belongs_to_lab_26_except_in_the_second_edition():
    kind = KINDS["two-phase-commit"]
    assert [lab for lab in ("18", "26") if kind in select_kinds([lab])] == ["26"]
    assert [lab for lab in ("18", "26") if kind in select_kinds([lab], edition=2)] == ["18"]


def test_the_manual_counts_the_kinds():
    assert f"the {len(KINDS)} kinds" in (ROOT / "docs/problems.md").read_text(encoding="utf-8")


@EVERY_KIND
def test_the_lab_of_a_kind_ends_with_two_problems(kind):
    if kind.lab != "00":  # the first lab ends with its running cluster
        lab, asked = ("07", kind.name) if kind.name == "fan-out" else (kind.lab, kind.lab)
        assert f'practice(\\"{asked}\\", count=2)' in path_of("labs", lab).read_text("utf-8")
