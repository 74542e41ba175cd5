"""The command line, without Ray and without a browser."""

import json
import runpy
import subprocess
import sys

import pytest

import clusterlab
from clusterlab import Trace, cli
from clusterlab.cli import system_checks as doctor
from clusterlab.core.errors import EngineUnavailable
from clusterlab.experiments import known
from clusterlab.experiments.base import Check
from clusterlab.experiments.raft.failover import RaftFailover


@pytest.mark.extra
def test_a_run_prints_its_progress_and_is_saved(command, tmp_path):
    trace, page = tmp_path / "run.jsonl", tmp_path / "run.html"
    output = command(
        "run", "raft-failover", "--seed", "4", "--trace", str(trace), "--html", str(page)
    )
    for words in ("is elected leader", "partitioned", "passed", "Faults injected: "):
        assert words in output
    assert Trace.load(trace).notes("leader")
    assert "<html" in page.read_text()[:500]
    assert not list(tmp_path.glob("*.part"))


def test_version_is_printed_and_no_arguments_print_help(capsys, monkeypatch):
    monkeypatch.setattr("sys.argv", ["clusterlab", "--version"])
    version = f"clusterlab {clusterlab.__version__}\n"
    for run, expected in (
        (cli.main, version),
        (lambda: runpy.run_module("clusterlab", run_name="__main__"), version),
        (lambda: cli.main([]), "run an experiment"),
    ):
        with pytest.raises(SystemExit, match="0"):
            run()
        assert expected in capsys.readouterr().out


def test_json_output_contains_only_json(capsys):
    assert cli.main(["run", "raft-failover", "--json"]) == 0
    outcome = json.loads(capsys.readouterr().out)
    assert outcome["passed"] is True
    assert outcome["faults"]["kill"] > 0
    assert {check["name"] for check in outcome["checks"]} >= {"at most one leader per term"}


@pytest.mark.long
def test_several_seeds_end_with_a_summary(command):
    output = command("run", "raft-failover", "--seeds", "3")
    for words in ("seed 2: passed", "Faults injected in 3 runs", "All 3 seeds passed."):
        assert words in output
    output = command("run", "merkle-trees", "--seeds", "2")
    assert "seed 1: passed; operations: none" in output
    assert "Faults injected in 2 runs: none" in output


def test_a_failed_check_exits_1_and_prints_how_to_reproduce_it(monkeypatch, command):
    class Broken(RaftFailover):
        def checks(self, cluster):
            return [Check("water is wet", False, "it was dry")]

    monkeypatch.setitem(known("sim"), "raft-failover", Broken)
    output = command("run", "raft-failover", "--seed", "9", code=cli.FAILED)
    for words in ("FAILED", "it was dry", "--seed 9 --trace"):
        assert words in output


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        (["run", "raft-fail"], "Did you mean raft-failover?"),
        (["run", "raft-failover", "--trace", "no/such/x.jsonl"], "no/such doesn't exist"),
        (["run", "raft-failover", "--seeds", "0"], "greater than 0"),
        (["run", "all", "--trace", "x"], "Name one experiment"),
        (["run", "all", "--engine", "check", "--seeds", "5"], "Leave out --seed"),
        (["lab", "99"], "No lab starts with '99'"),
    ],
)
def test_bad_arguments_give_one_error_message_and_exit_2(arguments, message, command):
    output = command(*arguments, code=cli.USAGE)
    assert message in output
    assert "Traceback" not in output


@pytest.mark.parametrize(
    ("error", "code", "message"),
    [
        (EngineUnavailable("Run `make setup`."), cli.USAGE, "EngineUnavailable: Run `make setup`."),
        (KeyboardInterrupt(), cli.INTERRUPTED, "Interrupted."),
    ],
)
def test_an_error_during_a_run_gives_a_clear_message(monkeypatch, command, error, code, message):
    def run(self, **options):
        raise error

    monkeypatch.setattr(RaftFailover, "run", run)
    assert message in command("run", "raft-failover", "--engine", "live", code=code)


def test_an_experiment_for_the_simulator_runs_on_ray_with_a_warning(monkeypatch, command):
    def run(self, engine, **options):
        raise EngineUnavailable(f"asked for {engine}")

    monkeypatch.setattr(known("sim")["ecs-rolling-update"], "run", run)
    output = command("run", "ecs-rolling-update", "--engine", "live", code=cli.USAGE)
    assert "made for the simulator" in output
    assert "asked for live" in output


def test_experiments_are_listed_with_their_questions(command):
    output = command("experiments")
    assert not [name for name in known("sim") if name not in output]
    assert "Does Raft lose acknowledged writes" in output


def test_doctor_prints_a_report(capsys, monkeypatch):
    tried = doctor.SystemCheck("A live cluster", "ok", "starts")
    monkeypatch.setattr(doctor, "try_live", lambda: tried)  # on Ray it is in test_cli_live
    monkeypatch.setattr(doctor, "try_exercise", lambda: tried)  # see tests/macos
    assert cli.main(["doctor"]) in (0, cli.FAILED)
    assert "Python" in capsys.readouterr().out


def test_run_all_continues_after_an_experiment_that_times_out(monkeypatch, command):
    for name in list(known("sim")):
        if name != "split-brain-witness":
            monkeypatch.delitem(known("sim"), name)
    experiment = known("sim")["split-brain-witness"]
    script, runs = experiment.script, []

    def times_out_at_first(self, cluster, context):
        runs.append(self)
        if len(runs) == 1:
            cluster.run_until(lambda: False, 10, "a miracle")
        script(self, cluster, context)

    monkeypatch.setattr(experiment, "script", times_out_at_first)
    output = command("run", "all", "--seeds", "3", code=cli.FAILED)
    assert "after 10 ms waiting for a miracle" in output
    assert "split-brain-witness: 2 of 3 passed" in output
    assert "clusterlab run split-brain-witness --engine sim --seed 0" in output
    assert "split-brain-witness: 1 of 1 passed" in command("run", "all")


def test_a_reader_that_closes_the_output_gets_no_internal_error():
    program = [
        sys.executable,
        "-u",
        "-m",
        "clusterlab",
        "check",
        "paxos",
        "--seeds",
        "1",
        "--workers",
        "1",
    ]
    with subprocess.Popen(program, stdout=subprocess.PIPE, stderr=subprocess.PIPE) as process:
        process.stdout.close()
        assert b"rror" not in process.stderr.read()
