"""What a learner reads after a wrong answer, in every exercise."""

import re
import tomllib

import pytest

from clusterlab import Deliver, Raft
from clusterlab.core.errors import NodeError
from clusterlab.exercises import UnitTest, has
from clusterlab.exercises.catalog import exercises, labs, mistakes, rules
from clusterlab.exercises.evaluation import evaluate
from clusterlab.exercises.exercise import Exercise
from clusterlab.exercises.feedback import Feedback
from clusterlab.exercises.hints import hints
from clusterlab.exercises.searches import FuzzCheck, ModelCheck
from clusterlab.exercises.unit_tests import GeneratedTests
from clusterlab.protocols.raft import VoteReply
from clusterlab.runner.timeouts import stop_watchdog
from clusterlab.workspace.lab_tasks import text_of

FOLDERS = [lab.folder for lab in labs()]
WORDS_MAX = 35
ABOUT_SOURCE = re.compile(
    r"\b(compares|checks|calls|looks (at|for|only)|assumes|splits|slices|uses `|is reversed)"
)
"""Words that claim how an answer is written, which its behavior doesn't reveal."""


def test_every_known_mistake_gets_one_plain_sentence():
    texts = [
        " ".join(entry["feedback"].split())
        for folder in FOLDERS
        for path in folder.glob("answers.toml")
        for entries in tomllib.loads(path.read_text("utf-8"))["mistakes"].values()
        for entry in entries
    ]
    assert len(texts) > 300
    for text in texts:
        assert re.fullmatch(r"[A-Z][^.?!`]*\.", re.sub(r"`[^`]+`", "Code", text)), text
        assert len(text.split()) <= WORDS_MAX, text
        assert not ABOUT_SOURCE.search(re.split(r", (?:but|so|which) |: ", text)[0]), text


def test_the_verbs_of_a_failed_comparison_are_words_and_not_names_from_the_code():
    sources = [path.read_text("utf-8") for folder in FOLDERS for path in folder.glob("*.py")]
    verbs = re.findall(r'same_result\(\s*"(.*?)",\s*"(.*?)"', "".join(sources))
    assert ("show", "it shows") in verbs
    assert [pair for pair in verbs if "_" in "".join(pair)] == []


def test_no_feedback_cites_a_section_of_an_unnamed_paper():
    patterns = (
        "*exercises.py",
        "slots.py",
        "answers.toml",
        "hints.toml",
        "rules.toml",
        "damage.toml",
    )
    for path in (path for folder in FOLDERS for name in patterns for path in folder.glob(name)):
        assert not re.search(r"§|\bFig\. ", path.read_text("utf-8")), path


def test_every_property_that_an_answer_can_violate_is_stated_in_words():
    for name, exercise in exercises().items():
        checks = exercise.checks if isinstance(exercise, Exercise) else ()
        for check in (check for check in checks if isinstance(check, ModelCheck | FuzzCheck)):
            properties = check.model_for(exercise.base).properties
            names = {one.name for one in properties if one.kind != "sometimes"}
            assert {one for one in names if " " not in one} <= rules(name).keys(), name


@pytest.mark.parametrize(
    ("name", "recipe"),
    [
        ("14/proposer", r"with the highest ballot"),
        ("15/election-restriction", r"breaks (a )?tie|log with the later term"),
        ("16/commit-rule", r"from (the|its) (leader's )?(own|current) term"),
    ],
)
def test_only_the_hints_state_a_rule_that_the_learner_invents(name, recipe):
    assert exercises(name[:2])[name].invented
    assert re.search(recipe, " ".join(hints(name)))
    earlier, _ = text_of(name[:2]).split(f'check_exercise("{name}"')
    for text in (earlier, *(mistake.feedback for mistake in mistakes(name))):
        assert not re.search(recipe, text)


def test_the_mistake_comes_first_and_backticks_become_code():
    feedback = Feedback("15/step-down", False, "`role` is <wrong>", mistake="Set `voted_for`")
    assert str(feedback).splitlines()[1:] == ["Set `voted_for`.", "`role` is <wrong>."]
    html = feedback.as_html()
    assert "`" not in html
    assert html.index("<code>voted_for</code>") < html.index("<code>role</code> is &lt;wrong&gt;")


def test_a_long_test_lists_only_its_first_and_last_events():
    events = tuple(Deliver("n2", VoteReply(term, False)) for term in range(1, 21))
    words = {VoteReply: "term {m.term}"}
    test = UnitTest("", lambda kind: kind.group(3)[0], events, (has(current_term=0),), "", words)
    assert "term 3, 14 more events, term 18, term 19 and term 20, " in test.problem(Raft)


def test_an_error_from_the_sandbox_is_part_of_a_whole_sentence():
    class Raises(Raft):
        def on_vote_reply(self, src, m: VoteReply):
            if m.term == 2:
                raise NodeError("Your code raised KeyError.")

    events = tuple(Deliver("n2", VoteReply(term, False)) for term in (1, 2))
    test = UnitTest("", lambda kind: kind.group(3)[0], events, ())
    with pytest.raises(NodeError, match=r"^The test “votes” failed: after .*, your code raised"):
        GeneratedTests("votes", lambda: [test])(Raises, print)


@pytest.mark.long
@pytest.mark.extra(except_for=["15/election-restriction-any log that ends in the same term"])
@pytest.mark.parametrize(
    ("name", "mistake"),
    [
        ("05/manager", "promotes the first server that replies"),
        ("09/witness", "the claimant's log is behind"),
        ("09/witness", "the longer log whatever its last epoch"),
        ("09/witness", "a shorter log that ends in the same epoch"),
        ("15/election-restriction", "treats every log as up-to-date"),
        ("15/election-restriction", "the lengths of the logs alone"),
        ("15/election-restriction", "any log that ends in the same term"),
        ("16/append-entries", "never deletes conflicting entries"),
        ("16/commit-rule", "by counting replicas"),
    ],
)
def test_a_counterexample_loses_a_ticket_and_not_a_no_op(name, mistake):
    (answer,) = (one.answer for one in mistakes(name) if mistake in one.feedback)
    verdict = evaluate(exercises()[name], answer, lambda _: None, search_s=60)
    stop_watchdog()
    noun = "ticket" if name == "05/manager" else "order"
    assert f"Ada's {noun} for seat 7" in verdict.explanation


@pytest.mark.parametrize(
    ("name", "method", "result", "recipe"),
    [
        ("09/fencing", "on_write_block", None, "at least|newest token can"),
        ("17/snapshot", "entries_to_keep", (), "keep the entries|discard"),
        ("17/read-index", "may_read", True, "own term|last committed entry"),
        ("26/first-committer", "may_commit", True, "since its snapshot"),
    ],
)
def test_a_failed_case_does_not_state_the_rule(name, method, result, recipe):
    exercise = exercises(name[:2])[name]
    answer = type("Mine", (exercise.base,), {method: lambda *_: result})
    checks = (check for check in exercise.checks if isinstance(check, GeneratedTests))
    texts = [str(check(answer, lambda _: None)) for check in checks]
    assert any("failed" in text for text in texts)
    assert not re.search(recipe, " ".join(texts))
