"""Failure reports point to the cause, and don't blame legal steps."""

import pytest

from clusterlab.fuzz.run import runner_for
from clusterlab.project import ProjectResult, seeds
from clusterlab.project.code import Code
from clusterlab.project.reports import failure_report, most_serious
from clusterlab.project.seeds import run_seed
from clusterlab.project.stages import find_tests
from clusterlab.replay.diagnosing.log_clues import log_clues
from clusterlab.replay.steps import recorded_steps
from clusterlab.views.diagnosis_page import _finding, save_diagnosis
from tools.bugs.project import (
    BUGS,
    copy_solution,
    faulty_lines,
    listed_lines,
    locate,
    plant,
)


def diagnosed(folder, name):
    (test,) = find_tests(name)
    return run_seed(test, test.system(Code(folder)), 0).diagnose()


@pytest.fixture
def explained(edited, monkeypatch):
    """Explain the first failing seed of a test, as a replay does, but with less shrinking."""
    monkeypatch.setattr(seeds, "SHRINK_STEPS_MAX", 8_000)

    def explain_edit(name, *edit):
        (test,), code = find_tests(name), Code(edited(*edit))
        outcomes = (run_seed(test, test.system(code), seed) for seed in range(test.seeds))
        outcome = next(outcome for outcome in outcomes if not outcome.ok)
        return outcome.diagnose()

    return explain_edit


def failed(message, **fields):
    return ProjectResult("6/fuzz", False, 0, 2, message, **fields)


@pytest.mark.long
def test_a_restart_that_loses_data_is_shown_first(edited):
    folder = edited("single_server.py", "Timer, durable", "Timer, volatile as durable")
    diagnosis = diagnosed(folder, "2/data_survives")
    assert diagnosis.summary.startswith("Linearizability is violated")
    assert "n1 loses data" in diagnosis.clues[diagnosis.step().number].reason
    assert "client.py" not in str(diagnosis)


@pytest.mark.long
def test_spare_servers_do_not_count_toward_a_majority(edited):
    folder = edited(
        "key_value.py", "result = None if", "result = 1 / 0 if not is_change else None if"
    )
    report = str(diagnosed(folder, "8/idle_spares"))
    assert "ZeroDivisionError" in report
    assert "of 6" not in report
    assert "of the 6" not in report


def test_an_exception_is_reported_with_its_file(tmp_path):
    (tmp_path / "log.py").write_text("def entry():\n    return [][0]\n")
    result = failed("n1 raised IndexError in entry, line 2: `return [][0]`.")
    assert "in entry() at log.py:2: `return [][0]`" in failure_report(tmp_path, result)


def test_a_report_ends_with_its_sentence(tmp_path):
    result = failed("Wrong.", explanation="Wrong.\n\nFacts\nWrong.", seed=3, printed=["x"] * 99)
    lines = failure_report(tmp_path, result).splitlines()
    assert lines[-1] == "Wrong."
    assert len(lines) < 20
    assert failure_report(tmp_path, result, in_full=True).splitlines().count("x") == 99


def test_a_safety_failure_is_explained_before_a_stall_and_a_stall_before_a_budget():
    budget, stall, unsafe = (
        failed("Over budget: 9 ms, but the limit is 5."),
        failed("EveryOperationFinishes is violated: c1 is still waiting."),
        failed("LogsMatch is violated: n1 and n2 differ."),
    )
    assert most_serious([budget, stall, unsafe]) is unsafe
    assert most_serious([budget, stall]) is stall


@pytest.mark.long
@pytest.mark.parametrize(
    ("bug_name", "name", "seed", "place"),
    [
        ("reply-from-earlier-term-counts", "4/reelected_leader", 2, "in suspect"),
        ("figure-8", "5/figure_8", 0, "among facts"),
        ("lone-server-never-commits", "5/tiny_clusters", 0, "among facts"),
        ("proposal-waits-for-heartbeat", "4/latency_budget", 0, "among facts"),
    ],
)
def test_a_report_shows_the_faulty_line_on_one_screen(
    tmp_path, monkeypatch, bug_name, name, seed, place
):
    monkeypatch.setattr(seeds, "SHRINK_STEPS_MAX", 25_000)
    bug, (test,) = next(bug for bug in BUGS if bug["name"] == bug_name), find_tests(name)
    plant(bug, tmp_path)
    report = str(run_seed(test, test.system(Code(tmp_path)), seed).diagnose())
    assert locate(bug, report) == place
    assert len(report.splitlines()) <= 46
    assert "log_probe.py" not in report


@pytest.mark.extra
@pytest.mark.parametrize("variant", ["", "paxos", "vr", "ticks"])
def test_a_correct_run_with_faults_has_no_wrong_step(tmp_path, variant):
    (test,), code = find_tests("5/fuzz"), Code(copy_solution(tmp_path, variant=variant))
    runner = runner_for(seeds._fuzz_model(test.system(code)))
    steps = recorded_steps(runner.run(1).trace, runner.nodes(1))
    assert any(step.event.kind == "restart" for step in steps)
    assert not [c for c in log_clues(steps, runner.nodes(1), is_consensus=True) if c.is_wrong]


@pytest.mark.long
def test_the_page_shows_the_code_as_text_and_the_voter_in_its_table(explained, tmp_path):
    line = 'self.role = "follower"\n'
    edit = f"{line}        self.voted_for = None if '<b>' else 0\n"
    found = explained("3/restarting_voters", "raft.py", line, edit)
    page = save_diagnosis(found, "Title", tmp_path / "page.html").read_text("utf-8")
    assert "self.voted_for = None if &#x27;&lt;b&gt;&#x27; else 0" in page
    assert "voted_for" in _finding(found, found.trace).state[found.step().node]


@pytest.mark.long
def test_an_unmet_expectation_gets_the_code_and_the_actions_of_the_test(edited):
    folder = edited("raft.py", "return 2 * sum(", "return 4 * sum(")
    found = diagnosed(folder, "3/minority_cannot_elect")
    assert "in is_majority:" in str(found)
    assert "What the test did" in found.counterexample


def test_only_the_edited_place_counts_as_showing_a_bug():
    correct = "import a\ndef f():\n    one\n    two\n\ndef g():\n    three\n"
    assert faulty_lines(correct, correct.replace("import a", "import b")) == set()
    assert faulty_lines(correct, correct.replace("three", "four")) == {7}
    assert faulty_lines(correct, correct.replace("    two\n", "")) == {3}
    assert listed_lines("  a.py:2, in f:\n  >    3  x\n    4. n1 crashes") == [("a.py", 3)]
