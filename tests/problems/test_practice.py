"""Practice in a session, a notebook and a terminal, and the self-test."""

import io

import pytest

from clusterlab import practice
from clusterlab.cli import main
from clusterlab.core.errors import ScenarioError
from clusterlab.problems.practice import Session
from clusterlab.problems.self_test import SelfTest, entries

QUICK = ("clocks", "quorums", "sharding")


def take(session, *, is_correct):
    """Answer one problem, and return its heading without the number."""
    heading, problem = session.next_turn()
    session.answer(problem, [part.accepted[0] if is_correct else None for part in problem.parts])
    return heading.partition(": ")[2]


def test_a_kind_that_was_wrong_comes_back_after_two_others_and_in_the_next_session():
    session = Session(QUICK)
    missed = take(session, is_correct=False)
    between = [take(session, is_correct=True) for _ in range(2)]
    assert len({missed, *between}) == 3
    assert take(session, is_correct=False) == missed
    assert take(Session(QUICK), is_correct=True) == missed
    assert take(Session(QUICK), is_correct=True) not in (missed, *between)


def test_a_kind_gets_harder_with_each_success():
    session = Session(["quorums"])
    headings = [take(session, is_correct=ok) for ok in (True, True, False, True)]
    assert [heading.split()[-1] for heading in headings] == [
        "(easy)",
        "(medium)",
        "(hard)",
        "(medium)",
    ]


def test_the_card_asks_for_a_readable_answer_and_then_names_the_misconception():
    card = practice("lamport-clocks", count=1, seed="a")
    (entry,) = card.inputs
    card.check()
    assert "Type 3 whole numbers" in card.feedback
    answer, misconception = next(iter(entry.part.mistakes.items()))
    entry.controls[0].value = ", ".join(answer)
    card.check()
    card.check()  # a double click
    assert all(text in card.feedback for text in ("✗", misconception.name[:20], "Solution"))
    card.advance()
    assert "You solved 0 of 1 problem." in card.feedback


def test_the_card_reads_choices_and_selections():
    card = practice("consistent-cut")
    verdict, crossing = card.inputs
    verdict.controls[0].value = verdict.part.accepted[0][0]
    for box in crossing.controls:
        box.value = box.description in crossing.part.accepted[0]
    card.check()
    assert card.session.results == [True]


def test_the_terminal_asks_again_after_an_unreadable_answer(monkeypatch, capsys):
    (part,) = Session(["hash-ring"], seed="a").next_turn().problem.parts
    monkeypatch.setattr("sys.stdin", io.StringIO(f"no idea\n{part.key}\n"))
    assert main(["practice", "hash-ring", "--seed", "a"]) == 0
    output = capsys.readouterr().out
    assert all(text in output for text in ("Servers: A at", "✓ Correct", "You solved 1 of 1"))


def self_test(wrong_labs):
    test = SelfTest()
    for entry in entries().values():
        problem = test.next_turn().problem
        answer = entry["wrong"][0] if entry["lab"] in wrong_labs else entry["correct"]
        assert not test.answer(problem, [(answer,)])
    assert test.next_turn() is None
    return " ".join(test.summary())


def test_the_self_test_recommends_labs_and_explains_only_the_second_time():
    first = self_test({"09", "14"})
    assert "8 of 12" in first
    assert "lab 09 (Split brain), lab 14 (Paxos)." in first
    assert "fencing" not in first
    second = self_test({"09"})
    assert all(text in second for text in ("10 of 12", "Last time, it was 8", "fencing"))


def test_the_self_test_keeps_its_answers_when_its_cell_is_rerun():
    for number, entry in enumerate(entries().values(), 1):
        card = practice("self-test")
        assert repr(card) == f"Question {number} of 12"
        card.inputs[0].controls[0].value = entry["wrong"][0] if number == 2 else entry["correct"]
        card.check()
    assert "11 of 12" in card.feedback
    assert "Last time" not in card.feedback
    assert repr(practice("self-test")) == "Question 1 of 12"


def test_each_option_of_the_self_test_can_be_chosen_by_its_text_or_its_number():
    test = SelfTest()
    while turn := test.next_turn():
        (part,) = turn.problem.parts
        for number, option in enumerate(part.options, 1):
            assert part.parse(option) == part.parse(str(number)) == (option,)
        test.answer(turn.problem, [None])


def test_the_correct_option_of_the_self_test_is_not_usually_the_longest():
    longest = [e for e in entries().values() if len(e["correct"]) > max(map(len, e["wrong"]))]
    assert len(longest) <= 4


@pytest.mark.parametrize(
    "arguments", [{"count": 0}, {"count": "2"}, {"count": 2, "names": ["self-test"]}]
)
def test_bad_arguments_get_a_clear_error(arguments):
    with pytest.raises(ScenarioError, match="count"):
        practice(*arguments.get("names", ()), count=arguments["count"])
