"""The `clusterlab project` command, and scoring in subprocesses."""

import json
import re
import subprocess
import sys

import pytest

from clusterlab.cli import FAILED, USAGE, main
from clusterlab.project import score_project
from clusterlab.project.stages import STAGES, find_tests


def test_start_writes_handouts_that_list_every_test_and_keeps_existing_files(tmp_path):
    (tmp_path / "store.py").write_text("mine")
    assert main(["project", "start", str(tmp_path)]) == 0
    assert (tmp_path / "store.py").read_text() == "mine"
    assert json.loads((tmp_path / "project.ipynb").read_bytes())["cells"]
    for stage in STAGES:
        handout = (tmp_path / "handouts" / stage.handout).read_text("utf-8")
        tests = find_tests(stage.number)
        assert all(f"| `{test.name}` |" in handout and test.description for test in tests)
        assert f"(handouts/{stage.handout})" in (tmp_path / "README.md").read_text("utf-8")


@pytest.mark.parametrize(
    "arguments",
    [["test", "11"], ["test", "5/figure_9"], ["replay", "5"], ["test", "--effort", "0"]],
)
def test_a_wrong_selection_is_a_usage_error(reference, arguments):
    assert main(["project", *arguments, "--folder", str(reference)]) == USAGE


@pytest.mark.long
def test_a_failure_is_shrunk_and_names_the_code_and_the_replay_command(edited, capsys):
    folder = edited("single_server.py", "if is_new(self.sessions, m):", "if True:")
    assert main(["project", "test", "1/lost_replies", "--folder", str(folder)]) == FAILED
    report = capsys.readouterr().out
    assert "shrunk from" in report
    assert "single_server.py" in report
    assert "clusterlab project replay 1/lost_replies --seed 0" in report
    assert (folder / "failures" / "1-lost_replies.html").exists()


@pytest.mark.long
def test_exitfirst_stops_at_the_first_failure_and_awards_nothing_for_the_rest(edited, capsys):
    folder = edited("single_server.py", "self.serial += 1", "self.serial += 1 // 0")
    assert main(["project", "test", "-x", "1", "2", "--folder", str(folder)]) == FAILED
    report = capsys.readouterr().out
    tests = STAGES[0].tests
    points = sum(test.points for test in tests)
    untested = points - tests[0].points
    assert f"{len(tests) - 1} not run, 0 of {points} points, {untested} not tested" in report
    assert report.count("FAIL") == 1
    assert "Stage 2" not in report


def test_replay_shows_what_a_passing_seed_prints(edited, capsys):
    folder = edited("single_server.py", "self.serial += 1", "self.serial += 1; print('begins')")
    assert main(["project", "replay", "1/basic_operations", "--folder", str(folder)]) == 0
    assert capsys.readouterr().out.count("begins") == 8


def test_status_shows_saved_points_and_notices_an_edit(edited, capsys):
    folder = edited("single_server.py", "RETRY_MS = 150", "RETRY_MS = 200")
    assert main(["project", "test", "1/basic_operations", "--folder", str(folder)]) == 0
    main(["project", "status", "--folder", str(folder)])
    assert "edited" not in capsys.readouterr().out
    (folder / "store.py").write_text("")
    main(["project", "status", "--folder", str(folder)])
    status = capsys.readouterr().out
    assert "edited" in status
    assert "\n1 of " in status


@pytest.mark.long
def test_an_endless_loop_is_reported_with_its_line(edited):
    folder = edited("single_server.py", "self.serial += 1", "while True: pass")
    (result,) = score_project(folder, ["1/basic_operations"])
    assert "infinite loop in begin" in result.message
    assert result.points == 0


def test_code_that_ends_its_process_gets_a_message(tmp_path):
    (tmp_path / "store.py").write_text("import os\nos._exit(7)")
    (result,) = score_project(tmp_path, ["1/basic_operations"])
    assert not result.ok
    assert "exit code 7" in result.message


@pytest.mark.long
def test_the_provided_replica_earns_points_only_in_stages_that_build_on_it(edited):
    provided = "from clusterlab.project.provided import Replica"
    folder = edited(
        "shards.py", "from snapshots import CompactingReplica", f"{provided} as CompactingReplica"
    )
    store = folder / "store.py"
    store.write_text(store.read_text().replace("from raft import Replica", provided))
    results = score_project(folder, ["4/basic_agreement", "9/independent_groups"], secret="term")
    assert [(r.ok, r.borrowed, r.points) for r in results] == [
        (True, "provided", 0),
        (True, "provided", 1),
    ]


@pytest.mark.long
def test_replay_shows_log_records_and_stops_at_a_breakpoint(edited):
    code = "import logging; logging.warning('begins'); breakpoint()\n        self.serial += 1"
    folder = edited("single_server.py", "self.serial += 1", code)
    command = ["project", "replay", "1/basic_operations", "--folder", str(folder)]
    done = subprocess.run(
        [sys.executable, "-m", "clusterlab", *command],
        input="p self.serial + 40\nc\np self.serial + 40\nq\n",
        capture_output=True,
        text=True,
        check=True,
    )
    assert done.stdout.count("WARNING:root:begins") == 8
    assert re.findall(r"\(Pdb\) (\d+)", done.stdout) == ["40", "41"]
