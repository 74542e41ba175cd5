"""The history quizzes use every label, and explain why a wrong label is wrong."""

import pytest

from clusterlab.core.errors import ScenarioError
from clusterlab.course.lab_12_cap import histories as cap
from clusterlab.course.lab_12_cap.histories import HISTORIES, LEVELS, strongest
from clusterlab.course.lab_20_real_systems import histories as real
from clusterlab.course.lab_20_real_systems.histories import LABELING
from clusterlab.views import show

RIGHT = {
    "A": "linearizable",
    "B": "sequential",
    "C": "causal",
    "D": "eventual",
    "E": "sequential",
    "F": "linearizable",
    "G": "eventual",
}


def test_every_model_is_the_strongest_for_some_history():
    assert {name: strongest(q.history) for name, q in HISTORIES.items()} == RIGHT
    assert set(RIGHT.values()) == set(LEVELS)
    feedback = cap.LABELING.check(RIGHT)
    assert feedback.ok
    assert "C is causal" in feedback.coverage


def test_a_label_that_is_too_strong_shows_the_offending_operation():
    feedback = cap.LABELING.check({**RIGHT, "C": "sequential"})
    assert feedback.sentence.startswith("C is not sequential")
    assert feedback.verdict.failing_operation is not None


def test_a_label_that_is_too_weak_reveals_only_the_next_model():
    feedback = cap.LABELING.check({**RIGHT, "E": "eventual"})
    assert "at least causal" in feedback.sentence
    assert "sequential" not in feedback.sentence
    feedback = cap.LABELING.check({**RIGHT, "E": "causal"})
    assert "at least sequential" in feedback.sentence
    assert len(feedback.verdict.order) == len(HISTORIES["E"].history)


@pytest.mark.parametrize("label", ["read-your-writes", "Read Your  Writes", "read_your_writes"])
def test_a_label_may_be_spelled_with_hyphens(label):
    assert LABELING.check({"C": label}).coverage == ("C violates read your writes",)


def test_missing_and_unknown_labels_are_reported():
    assert "classify B, C, D, E, F, G" in cap.LABELING.check({"A": "linearizable"}).sentence
    with pytest.raises(ScenarioError, match="strict"):
        cap.LABELING.check({"A": "strict"})


@pytest.mark.parametrize("name", HISTORIES)
def test_the_chart_of_a_question_does_not_give_away_the_answer(name):
    assert not any(f"not {level}" in show(HISTORIES[name]).svg() for level in LEVELS)
    assert not HISTORIES[name].order


def test_lab_20_uses_every_label_and_explains_every_wrong_one():
    found = {name: real.worst_violation(one.history) for name, one in real.HISTORIES.items()}
    assert set(found.values()) == set(real.LABELS)
    assert real.LABELING.check(found).ok
    for name, right in found.items():
        for word in set(real.LABELS) - {right}:
            feedback = real.LABELING.check({name: word})
            assert not feedback.ok
            assert feedback.sentence.startswith(f"{name} ")
            assert "still need to" not in feedback.sentence
    feedback = real.LABELING.check({"B": "recency"})
    assert "more serious violation" in feedback.sentence
    assert "durability" not in feedback.sentence
