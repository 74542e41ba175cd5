"""Lab 21: a learner's property must detect the planted bugs and accept the correct protocol."""

import math
import sys
from functools import partial

import pytest

from clusterlab import Raft, check_exercise
from clusterlab.core.errors import ScenarioError
from clusterlab.course.lab_21_bug_hunt import exercises
from clusterlab.course.lab_21_bug_hunt.exercises import RUNS
from clusterlab.views.chapters import find_chapters
from clusterlab.views.finding import ViolationDisplay
from clusterlab.workspace import progress

# --- what learners write: one that is too weak for each hunt, and one that accuses ---------------


def leaders_have_a_term(state):
    return all(node.current_term > 0 for node in state.nodes if node.role == "leader")


def leads_alone(state):
    return sum(node.role == "leader" for node in state.nodes) < 2


def another_has_it(state):
    for server in state.nodes:
        known = server.log[: server.commit_index]
        if sum(node.log[: len(known)] == known for node in state.nodes) < 2:
            return f"only {server.id} has it"
    return True


def all_have_it(state):
    most = max(state.nodes, key=lambda node: node.commit_index)
    return all(
        node.log[: most.commit_index] == most.log[: most.commit_index] for node in state.nodes
    )


def is_long_enough(state):
    newest = max(node.current_term for node in state.nodes)
    leaders = [n for n in state.nodes if n.role == "leader" and n.current_term == newest]
    return all(len(one.log) >= node.commit_index for one in leaders for node in state.nodes)


def every_leader_has_it(state):
    return all(
        leader.log[: other.commit_index] == other.log[: other.commit_index]
        for leader in state.nodes
        for other in state.nodes
        if leader.role == "leader"
    )


def what_is_committed_stays(before, after):
    return after.commit_index >= before.commit_index


def the_log_grows(before, after):
    return len(after.log) >= len(before.log)


def accepted(state):
    return [letter for letter in state.messages if type(letter.msg).__name__ == "Accepted"]


def one_value_a_ballot(world):
    return len({(msg.ballot, msg.value) for *_, msg in accepted(world)}) == len(
        {msg.ballot for *_, msg in accepted(world)}
    )


def adds_up_ballots(world):
    voters = {}
    for src, _, msg in accepted(world):
        voters.setdefault(msg.value, set()).add(src)
    return sum(len(who) > 1 for who in voters.values()) < 2


ANSWERS = {
    "21/leaders": (leaders_have_a_term, 0, leads_alone),
    "21/copies": (another_has_it, 4, all_have_it),
    "21/committed": (is_long_enough, 0, every_leader_has_it),
    "21/steps": (what_is_committed_stays, 2, the_log_grows),
    "21/chosen": (one_value_a_ballot, 0, adds_up_ballots),
}


@pytest.mark.parametrize("name", ANSWERS)
@pytest.mark.extra(release_only=True)
def test_a_property_that_is_too_weak_or_too_strong_gets_feedback(name):
    """The correct answers are in the solution notebook."""
    weak, finds, strong = ANSWERS[name]
    feedback = check_exercise(name, weak)
    assert f"finds {finds} of {len(feedback.coverage)} bugs" in feedback.sentence
    assert feedback.trace is not None
    feedback = check_exercise(name, strong)
    assert "too strict" in feedback.sentence
    assert feedback.property == strong.__name__


def test_an_error_in_a_property_is_reported_with_its_line():
    with pytest.raises(ScenarioError, match=r"'str'.* in <genexpr>, line \d+: `"):
        check_exercise("21/copies", lambda world: all(node.log for node in world))


def test_every_hunt_has_a_too_weak_and_a_too_strong_answer():
    hunts = [quiz.name for quiz in exercises.EXERCISES if "holds(" in str(quiz.question())]
    assert sorted(hunts) == sorted(ANSWERS)


@pytest.mark.parametrize("wrong", [True, None.__class__, partial(leads_alone)])
def test_an_answer_that_is_not_a_property_is_reported(wrong):
    with pytest.raises(ScenarioError, match="is not a function"):
        check_exercise("21/leaders", wrong)


def test_a_property_that_prints_does_not_fill_the_screen(capsys):
    feedback = check_exercise("21/leaders", lambda world: sys.stdout.write(f"{world}\n") < 0)
    assert not feedback.ok
    assert 0 < len(feedback.printed) < 30
    assert len(capsys.readouterr().out.strip()) < 100


def test_a_quiz_run_is_shown_without_the_explanation_that_names_its_bug():
    assert ViolationDisplay.of(RUNS["B"].trace) is None


@pytest.mark.long
def test_in_a_terminal_the_score_is_kept_until_the_next_day(typed):
    feedback = typed("hunt", "four", "99", "1", "4")
    assert feedback.count("Enter a number from 1 to 7") == 2
    assert "1 of 5 runs solved, 0 of them on the first try." in feedback
    feedback = typed("hunt", "3", "7", "1", "5")
    assert "Run A" not in feedback
    assert "5 of 5 runs solved, 4 of them on the first try." in feedback
    assert progress.latest_values("passed").keys() >= {"21/runs"}


def test_a_scenario_without_the_bug_is_shown():
    feedback = check_exercise("21/provoke", "nodes n1 n2 n3\nfire n1 ElectionTimeout")
    assert not feedback.ok
    assert "No server has voted yet" in feedback.sentence


def test_an_unwritten_property_is_not_an_error():
    def holds(world):
        """Whether it is right."""

    assert "still empty" in check_exercise("21/copies", holds).sentence


# --- answers that fit the listed bugs, and are still wrong ---------------------------------------


def one_per_term(state):
    terms = [node.current_term for node in state.nodes if node.role == "leader"]
    return len(terms) == len(set(terms))


def at_most_two_lead(state):
    return one_per_term(state) and sum(node.role == "leader" for node in state.nodes) <= 2


def one_in_the_newest_term(state):
    terms = [node.current_term for node in state.nodes if node.role == "leader"]
    return not terms or terms.count(max(terms)) == 1


def the_first_two_differ(state):
    terms = [node.current_term for node in state.nodes if node.role == "leader"]
    return len(terms) < 2 or terms[0] != terms[1]


def chosen_by_exactly_two(state):
    voters = {}
    for src, _, msg in accepted(state):
        voters.setdefault((msg.ballot, msg.value), set()).add(src)
    return len({value for (_, value), who in voters.items() if len(who) == 2}) < 2


def copies(state, server):
    known = server.log[: server.commit_index]
    return sum(node.log[: len(known)] == known for node in state.nodes)


def a_majority_has_it(state):
    return all(copies(state, server) > len(state.nodes) / 2 for server in state.nodes)


def a_majority_has_the_whole_log(state):
    committed = [server for server in state.nodes if server.commit_index]
    same = (sum(node.log == server.log for node in state.nodes) for server in committed)
    return a_majority_has_it(state) and all(count > len(state.nodes) / 2 for count in same)


def half_have_it(state):
    return all(copies(state, server) >= len(state.nodes) / 2 for server in state.nodes)


def only_leaders_count(state):
    leaders = [server for server in state.nodes if server.role == "leader"]
    return all(copies(state, server) > len(state.nodes) / 2 for server in leaders)


def nothing_falls_within_a_term(before, after):
    if after.current_term != before.current_term:
        return after.current_term > before.current_term
    return after.commit_index >= before.commit_index and before.voted_for in (None, after.voted_for)


def nothing_falls(before, after):
    return nothing_falls_within_a_term(before, after) and after.commit_index >= before.commit_index


@pytest.mark.long
@pytest.mark.extra(except_for=["21/copies-only_leaders_count-still too weak"])
@pytest.mark.parametrize(
    ("name", "answer", "message"),
    [
        ("21/leaders", at_most_two_lead, "too strict"),
        ("21/leaders", one_in_the_newest_term, "still too weak"),
        ("21/leaders", the_first_two_differ, "still too weak"),
        pytest.param("21/chosen", chosen_by_exactly_two, "still too weak", marks=pytest.mark.extra),
        ("21/copies", a_majority_has_the_whole_log, "too strict"),
        ("21/copies", half_have_it, "still too weak"),
        ("21/copies", only_leaders_count, "still too weak"),
        ("21/steps", nothing_falls_within_a_term, "still too weak"),
    ],
)
def test_a_property_that_only_fits_the_listed_bugs_is_rejected(name, answer, message):
    feedback = check_exercise(name, answer)
    assert message in feedback.sentence
    assert feedback.trace is not None


@pytest.mark.long
@pytest.mark.parametrize(
    ("name", "answer"),
    [("21/leaders", one_per_term), ("21/copies", a_majority_has_it), ("21/steps", nothing_falls)],
)
def test_a_correct_property_passes(name, answer):
    assert check_exercise(name, answer).ok


def with_quorum(size_of):
    return type("Mended", (Raft,), {"quorum": property(lambda self: size_of(len(self.members)))})


def with_vote(rule):
    return type("Mended", (Raft,), {"grants_vote": rule})


class CommitsWithHalf(Raft):
    def quorum_match_index(self):
        held = sorted((self.synced_index, *self.match_index.values()), reverse=True)
        return held[len(self.members) // 2 - 1]


@pytest.mark.parametrize(
    ("answer", "message"),
    [
        (with_quorum(lambda n: math.ceil(n / 2) + 1), "2 of 3 servers"),
        (with_quorum(lambda n: n), "2 of 3 servers"),
        (with_quorum(lambda n: 2 if n <= 3 else 3), "3 of 6 servers"),
        (CommitsWithHalf, "not a majority, but n1 commits"),
        (with_vote(lambda s, c, m: s.voted_for in (None, c) and s.is_up_to_date(m)), "reject"),
        (with_vote(lambda s, c, m: Raft.grants_vote(s, c, m) and not s.log), "should grant"),
    ],
)
def test_a_repair_needs_exact_majorities_and_votes(monkeypatch, answer, message):
    monkeypatch.setattr("clusterlab.course.lab_21_bug_hunt.repair.SEARCHES", ())  # for speed
    assert message in check_exercise("21/mend", answer).sentence


@pytest.mark.long
def test_a_repair_that_loses_committed_entries_is_rejected():
    careless = with_vote(lambda s, c, m: m.term >= s.current_term and s.voted_for in (None, c))
    assert check_exercise("21/mend", careless).property == "LeaderCompleteness"


@pytest.mark.extra
def test_a_repair_may_reject_a_repeated_request():
    strict = with_vote(lambda s, c, m: s.voted_for is None and Raft.grants_vote(s, c, m))
    assert check_exercise("21/mend", strict).ok


def double_vote(names):
    """The lines of a scenario in which the first and the last server are both elected."""
    first, last, voters = names[0], names[-1], names[1 : len(names) // 2 + 1]
    lines = [f"nodes {' '.join(names)}", f"fire {first} ElectionTimeout"]
    for voter in voters:
        lines += [f"deliver {first} {voter} RequestVote", f"deliver {voter} {first} VoteReply"]
    lines += [f"fire {first} HeartbeatDue", f"fire {last} ElectionTimeout"]
    for voter in voters:
        lines += [f"deliver {first} {voter} AppendEntries 2", f"deliver {last} {voter} RequestVote"]
        lines += [f"deliver {voter} {last} VoteReply"]
    return lines


@pytest.mark.parametrize("names", ["n1 n2 n3", "n1 n2 n3 n4 n5", "a b c d"])
def test_a_scenario_chooses_its_own_servers(names):
    assert check_exercise("21/provoke", "\n".join(double_vote(names.split()))).ok


def test_an_unfinished_scenario_gets_feedback_on_double_and_rejected_votes():
    lines = double_vote(["n1", "n2", "n3"])
    assert "n2 has voted twice" in check_exercise("21/provoke", "\n".join(lines[:-1])).sentence
    remembered = "\n".join(line for line in lines if "AppendEntries" not in line)
    assert "n2 rejected n3 in term 1" in check_exercise("21/provoke", remembered).sentence


@pytest.mark.parametrize(
    "answer",
    [4, "half of the servers count as a majority", "Half of the servers are taken for a majority"],
)
def test_a_bug_can_be_named_by_number_or_by_its_current_or_earlier_description(answer):
    feedback = check_exercise("21/runs", {"A": answer})
    assert feedback.coverage == ("A shows that half of the servers count as a majority",)


@pytest.mark.parametrize("letter", RUNS)
def test_a_run_has_a_chapter_for_every_step(letter):
    run = RUNS[letter]
    steps = [e.seq for e in run.trace if e.kind in ("fire", "deliver", "kill", "restart")]
    assert [chapter.seq for chapter in find_chapters(run.trace, run.chapters)] == steps
