"""The tests of version 2 accept other designs, and catch the mistakes that the handouts warn of."""

import re

import pytest

from clusterlab.project.code import Code
from clusterlab.project.folder import handout_text
from clusterlab.project.runner import seeds_of
from clusterlab.project.seeds import run_seed
from clusterlab.project.stages import STAGES, find_tests
from tests.effort import sample
from tools.bugs.project import BUGS, copy_solution, plant

NOT_MISTAKES = {
    "I repeat the same check of the term in every handler.",  # only a matter of style
    "After an election, old entries stay uncommitted.",  # stage 5 allows this
}
NEW_TESTS = [test for stage in STAGES for test in stage.tests if test.since == 2]


def outcomes(folder, name, seeds=None):
    (test,) = find_tests(name)
    system = test.system(Code(folder))
    return (run_seed(test, system, seed) for seed in seeds or seeds_of(test))


def first_failure(folder, name):
    return next((outcome for outcome in outcomes(folder, name) if outcome.failure), None)


def with_bug(name, folder):
    plant(next(bug for bug in BUGS if bug["name"] == name), folder)
    return folder


def test_every_hint_has_a_planted_bug_in_its_own_stage():
    """`make tool ARGS=project-bugs` then checks that the stage catches the bug."""
    hints = {
        (stage.number, title)
        for stage in STAGES
        for title in re.findall(r"<summary>(.*?)</summary>", handout_text(stage))
        if title not in NOT_MISTAKES
    }
    planted = {(b["stage"], b["hint"]) for b in BUGS if "hint" in b and "excluded" not in b}
    assert planted == hints


@pytest.mark.extra  # test_stages.py runs the reference solution in every stage
@pytest.mark.parametrize("variant", ["", *sample(["paxos", "ticks", "vr"])])
def test_correct_designs_pass_a_seed_of_every_new_test(tmp_path, variant):
    copy_solution(tmp_path, variant=variant)
    for test in NEW_TESTS:
        if not variant or test.stage in (3, 5, 7):
            assert next(outcomes(tmp_path, test.id, [1])).failure == "", test.id


@pytest.mark.extra(release_only=True)
@pytest.mark.parametrize("stage", range(3, 8))
@pytest.mark.parametrize("variant", ["ticks", "paxos", "vr"])
def test_correct_designs_pass_every_seed_of_the_new_tests(tmp_path, variant, stage):
    copy_solution(tmp_path, variant=variant)
    for test in NEW_TESTS:
        assert test.stage != stage or first_failure(tmp_path, test.id) is None, test.id


@pytest.mark.long
@pytest.mark.parametrize(
    ("bug", "test", "expected"),
    [
        ("half-is-a-majority", "3/half_cannot_elect", "no majority"),
        ("refused-vote-resets-timer", "5/eager_stale_candidate", "became the leader within"),
        ("old-snapshot-not-acknowledged", "7/one_lost_message", "10,000 ms"),
        ("installing-discards-later-entries", "7/needless_snapshot", "AcceptedEntriesStay"),
        ("old-term-request-confirmed", "8/reads_at_old_leader", "not linearizable"),
        ("duplicate-transfer-not-acknowledged", "9/deletion_after_faults", "Over budget"),
    ],
)
def test_a_mistake_fails_the_test_that_is_meant_for_it(tmp_path, bug, test, expected):
    assert expected in first_failure(with_bug(bug, tmp_path), test).failure


@pytest.mark.long
def test_the_model_check_finds_a_double_vote_although_the_timers_count_ticks(tmp_path):
    copy_solution(tmp_path, variant="ticks")
    source = tmp_path / "raft.py"
    source.write_text(source.read_text("utf-8").replace(" and self.voted_for in (None, src)", ""))
    (failure,) = outcomes(tmp_path, "3/prepared_model_check", [6])
    assert "OneLeaderPerEpoch" in failure.failure
    assert failure.diagnose().steps


@pytest.mark.long
def test_a_counterexample_from_a_prepared_state_is_played_and_shrunk(tmp_path):
    failure = first_failure(
        with_bug("match-index-from-own-log", tmp_path), "4/prepared_model_check"
    )
    assert "StoredOnMajority" in failure.failure
    assert failure.diagnose().steps


@pytest.mark.long
def test_a_model_check_that_checks_nothing_fails(edited):
    folder = edited("raft.py", '        self.role = "candidate"\n', "        return\n")
    assert "checked nothing" in first_failure(folder, "3/prepared_model_check").failure


def test_consecutive_secret_seeds_cover_the_cases_like_the_public_ones():
    (test,) = find_tests("7/one_lost_message")
    first, *_ = seeds = seeds_of(test, secret="spring")
    assert first > test.seeds
    assert seeds == list(range(first, first + test.seeds))
