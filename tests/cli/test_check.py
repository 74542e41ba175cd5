"""`clusterlab check`: exit codes, error messages, the report, and the files that it saves."""

import json
import multiprocessing
import socket
import sys
from itertools import count
from unittest.mock import Mock

import pytest

from clusterlab import Trace, cli
from clusterlab.check.invariants import raft
from clusterlab.fuzz.effort import default_effort
from clusterlab.fuzz.scenario import play_scenario
from clusterlab.fuzz.targets import find_models, find_variants

ALONE = ["--workers", "1"]


@pytest.mark.long
def test_a_passing_check_reports_safety_and_progress(command):
    output = command("check", "paxos", "--seeds", "6", *ALONE)
    expected = ("Safety HELD in 12 runs (sampled).", "no stall in 6 runs (sampled)", "Decides 6")
    assert "Faults injected: " not in output
    assert all(words in output for words in (*expected, "Ran 6 seeds"))


@pytest.mark.long
@pytest.mark.parametrize(("flag", "warns"), [("--seed", True), ("--seeds", False)])
def test_seed_is_short_for_seeds_and_says_how_to_run_one_seed(flag, warns, capsys):
    assert cli.main(["check", "paxos", flag, "6", *ALONE]) == 0
    printed = capsys.readouterr()
    assert "Ran 6 seeds" in printed.out
    assert ("--first-seed 6 --seeds 1" in printed.err) == warns


@pytest.mark.long
def test_a_bug_in_a_users_class_is_found_and_its_trace_is_saved(tmp_path, command):
    target = "clusterlab.course.planted_bugs.raft_election:ForgetsItsVote"
    arguments = ["check", target, "--seeds", "2", "--nodes", "3", "--save", str(tmp_path / "runs")]
    output = command(*arguments, *ALONE, code=cli.FAILED)
    assert "VIOLATED by 2 of 2 seeds" in output
    assert "MonotonicAcrossRestarts (2 of 2 seeds, first at seed 0, in model 1 of" in output
    assert f"check {target} --nodes 3 --first-seed 0 --seeds 1" in output
    (saved,) = (tmp_path / "runs").iterdir()
    assert saved.name == "clusterlab.course.planted_bugs.raft_election.ForgetsItsVote-0.jsonl"
    trace = Trace.load(saved)
    assert trace.of("kill")
    assert trace.meta["seed"] == 0


@pytest.mark.extra
def test_a_failing_seed_is_shrunk_to_a_counterexample(tmp_path, command):
    target = "clusterlab.course.planted_bugs.raft_election:ForgetsItsVote"
    arguments = [
        "check",
        target,
        "--seeds",
        "1",
        "--nodes",
        "3",
        "--save",
        str(tmp_path),
        "--shrink",
    ]
    output = command(*arguments, *ALONE, code=cli.FAILED)
    assert "Kept 1 of " in output
    assert " faults." in output
    assert any(f"{node} crashes" in output for node in ("n1", "n2", "n3"))
    assert "MonotonicAcrossRestarts is violated: n" in output
    assert "vote in term 1 changed" in output
    scenario = (
        tmp_path / "clusterlab.course.planted_bugs.raft_election.ForgetsItsVote-0-shortest.txt"
    )
    assert f"The scenario is in {scenario}" in output
    servers, clients = find_models(target, size=3)[0].cluster()
    found = play_scenario(scenario, [*servers, *clients], raft.SAFETY)
    assert found.violation is not None
    assert len(found.path) == 2
    assert Trace.load(scenario.with_suffix(".jsonl")).digest() == found.trace.digest()


def default_runs(*searches):
    return default_effort(*searches).runs


def test_a_short_default_check_starts_no_workers(command, monkeypatch):
    monkeypatch.setattr("clusterlab.fuzz.effort.RUNS_MAX", 2)
    monkeypatch.setattr("clusterlab.fuzz.effort.RUNS_MIN", 1)
    monkeypatch.setattr("clusterlab.fuzz.parallel._pool", Mock(side_effect=AssertionError))
    assert "Safety HELD" in command(
        "check", "clusterlab.shelf.algorithms.two_phase_commit:MODEL", "--workers", "2"
    )


def test_the_default_check_does_the_same_work_however_fast_time_passes(command, monkeypatch):
    monkeypatch.setattr("clusterlab.fuzz.effort.RUNS_MAX", 4)
    monkeypatch.setattr("clusterlab.fuzz.effort.RUNS_MIN", 1)
    monkeypatch.setattr("clusterlab.fuzz.complete_search.STATES_MAX", 1)
    hours = count(step=3_600)
    monkeypatch.setattr("clusterlab.fuzz.guided.search.time", Mock(monotonic=lambda: next(hours)))
    output = command("check", "tests.fuzz.test_step_crashes:RELAYED", "--pairs", *ALONE)
    assert "Ran 4 seeds" in output
    assert "Assumptions: reliable links, crash-stop (a), asynchronous." in output
    assert not any(noise in output for noise in ("Operations", "Pairwise", "heal", "Stress"))
    assert "Faults injected: " in output
    assert "Crashes in steps: 2 more runs" in output


@pytest.mark.long
def test_a_model_with_longer_runs_gets_fewer_of_them(monkeypatch):
    monkeypatch.setattr("clusterlab.fuzz.effort.TRIAL_SEEDS", range(1))
    assert default_runs(find_models("raft")) < default_runs(find_models("two-phase-commit"))


def test_a_model_with_few_behaviors_gets_fewer_runs(monkeypatch):
    models = find_models("clusterlab.shelf.algorithms.ricart_agrawala:MODEL")
    small = default_runs(models)
    monkeypatch.setattr("clusterlab.fuzz.effort.BEHAVIORS_MAX", 1)
    assert small < default_runs(models) / 2


@pytest.mark.long
@pytest.mark.parametrize(("name", "runs"), [("CountsOldAcks", 54), ("CountsOldPromises", 211)])
def test_the_default_check_reaches_the_run_that_finds_a_rare_mistake(name, runs):
    """These are the positions of their seeds, which `test_subclasses.py` lists."""
    selection = f"tests.fuzz.unsafe_subclasses:{name}", None, None
    assert default_runs(find_models(*selection), find_variants(*selection)) >= runs


def test_a_model_whose_state_is_costly_to_watch_gets_fewer_runs(monkeypatch):
    models = find_models("clusterlab.shelf.algorithms.ben_or:MODEL")
    usual = default_runs(models)
    monkeypatch.setattr("clusterlab.fuzz.effort.COPIED_OBJECTS", 1_000)
    assert default_runs(models) < usual / 2


def test_json_output_contains_only_the_report(capsys):
    assert cli.main(["check", "paxos", "--seeds", "3", "--first-seed", "5", "--json", *ALONE]) == 0
    report = json.loads(capsys.readouterr().out)
    assert report["ok"] is True
    assert report["seeds"] == 3
    assert report["safety"]["assumptions"].endswith(", asynchronous")
    assert report["progress"] == {
        "result": "no violation found",
        "assumptions": "fair-loss links, crash-recovery, partially synchronous",
        "searched": [
            {"sought": "stall", "extent": "sampled", "number": 3, "unit": "run", "lasting": []}
        ],
    }
    assert report["violations"] == report["failed_seeds"] == []
    assert report["trace"] is None


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        (["paxoss"], "Did you mean paxos?"),
        (["paxos", "--seeds", "0"], "--seeds must be greater"),
        (["paxos", "--workers", "0"], "at least 1 worker"),
        (["paxos", "--nodes", "0"], "needs at least 1 server"),
        (["no_such_module:Raft"], "Cannot import no_such_module"),
        (["work/my_set.py"], "as in my_set:MyClass"),
        (["clusterlab.protocols.raft:Rafft"], "no Node class in clusterlab.protocols.raft 'Rafft'"),
        (["clusterlab.core.errors:Raft"], "clusterlab.core.errors has no Node class"),
        (["tests.check.test_vacuity:SelfElected"], "with --like NAME"),
        (["tests.check.test_vacuity:SelfElected", "--like", "raft"], "has no group(...)"),
        (["clusterlab.protocols.client:Client", "--like", "raf"], "Did you mean raft?"),
        (["paxos", "--save", "README.md/runs"], "a folder that you can write to"),
    ],
)
def test_bad_arguments_give_one_error_message_and_exit_2(arguments, message, command):
    output = command("check", *arguments, code=cli.USAGE)
    assert message in output
    assert "Traceback" not in output


@pytest.mark.long
def test_an_unreachable_ray_cluster_is_reported(command):
    with socket.socket() as silent:
        silent.bind(("127.0.0.1", 0))  # and does not listen
        address = f"127.0.0.1:{silent.getsockname()[1]}"
        output = command("check", "paxos", "--address", address, code=cli.USAGE)
    assert f"No Ray cluster responded at '{address}'" in output


@pytest.mark.long
def test_an_interrupt_prints_partial_results_and_exits_130(monkeypatch, capsys):
    monkeypatch.setattr("clusterlab.check.search.report.PROGRESS_INTERVAL_S", 0.0)
    monkeypatch.setattr("clusterlab.check.search.report.LOG_INTERVAL_S", 0.0)

    def write(text):
        if text.startswith("3 of"):
            raise KeyboardInterrupt

    monkeypatch.setattr("sys.stderr.write", write)
    assert cli.main(["check", "paxos", "--seeds", "1000", "--workers", "2"]) == cli.INTERRUPTED
    assert "INTERRUPTED after 3 of 1,000." in " ".join(capsys.readouterr().out.split())
    assert multiprocessing.active_children() == []


def test_the_file_of_a_stall_is_not_called_a_scenario(tmp_path, command):
    arguments = ["tests.replay.faulty_log:STALLS", "--seeds", "1", "--save", str(tmp_path)]
    output = command("check", *arguments, "--shrink", *ALONE, code=cli.FAILED)
    assert "The list of faults is in " in output
    assert "`play_scenario` can't detect this failure" in output


def test_a_terminal_shows_the_verdict_again_below_the_statistics(monkeypatch, capsys):
    monkeypatch.setenv("TTY_COMPATIBLE", "1")
    assert cli.main(["check", "oral-generals", "--seeds", "20", "--workers", "1"]) == 0
    lines = capsys.readouterr().out.splitlines()
    assert len(lines) > 4
    assert "HELD" in lines[0]
    assert lines[-2:] == lines[:2]


PASSING_MODEL = """
from clusterlab import Model, Node

MODEL = Model([Node("a")], properties=lambda state: True)
"""


def test_a_file_named_like_a_loaded_module_is_refused_by_name(tmp_path, monkeypatch, command):
    (tmp_path / "token.py").write_text(PASSING_MODEL, encoding="utf-8")
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(sys, "path", [*sys.path])
    assert "Rename your file, for example to my_token.py" in command("check", "token:MODEL", code=2)


def test_a_list_of_models_is_checked_and_the_failing_one_is_named(tmp_path, monkeypatch, command):
    models = 'MODELS = [MODEL, Model([Node("a")], properties=lambda state: False), MODEL]'
    (tmp_path / "three_models.py").write_text(PASSING_MODEL + models, encoding="utf-8")
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(sys, "path", [*sys.path])
    output = command("check", "three_models:MODELS", "--seeds", "3", *ALONE, code=cli.FAILED)
    assert "(1 of 3 seeds, first at seed 1, in model 2 of 3)" in output


@pytest.mark.long
def test_an_unrelated_file_hides_no_module_from_the_workers(tmp_path, monkeypatch, command):
    (tmp_path / "beside_queue.py").write_text(PASSING_MODEL, encoding="utf-8")
    (tmp_path / "queue.py").write_text("raise ImportError('the wrong queue')", encoding="utf-8")
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(sys, "path", [entry for entry in sys.path if entry])
    assert "Ran 4 seeds" in command("check", "beside_queue:MODEL", "--seeds", "4", "--workers", "2")
