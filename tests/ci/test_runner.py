"""The step runner, on small scripts in a repository of their own."""

import os
import subprocess
from dataclasses import replace
from pathlib import Path

import pytest

from clusterlab.live.machine import is_alive
from tools.ci import __main__ as command_line
from tools.ci import runner as runner_module
from tools.ci import steps
from tools.ci.requirements import Requirement
from tools.ci.runner import INTERRUPTED, Runner, Step

pytestmark = pytest.mark.long

COUNT = Step("count", "echo >> ../count")
DAEMON = "set -m; (trap '' INT; exec sleep 600) & echo $! > ../pid"
"""Starts a process that is outside the step's process group, and that ignores Ctrl-C."""


@pytest.fixture
def root(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    monkeypatch.setattr(runner_module, "EXIT_LIMIT_S", 0.2)
    root = tmp_path / "repository"
    root.mkdir()
    (root / "tracked.txt").write_text("first")
    subprocess.run(["git", "init", "--quiet"], cwd=root, check=True)
    subprocess.run(["git", "add", "."], cwd=root, check=True)
    commit(root)
    return root


def commit(root: Path) -> None:
    git = ["git", "-c", "user.name=Test", "-c", "user.email=test@localhost"]
    subprocess.run([*git, "commit", "--no-gpg-sign", "--allow-empty", "-qm."], cwd=root, check=True)


def run(root: Path, *steps: Step, resume: bool = False, **options) -> tuple[int, dict[str, str]]:
    """Return the exit code, and each step's line in the summary without its name and duration."""
    code = Runner(root, root.with_name("logs"), **options).run(steps, resume=resume)
    lines = (root.with_name("logs") / "summary.txt").read_text().splitlines()[: len(steps)]
    rows = [[word for word in line.split() if ":" not in word] for line in lines]
    return code, {name: " ".join(rest) for name, *rest in rows}


def count(root: Path) -> int:
    return len(root.with_name("count").read_text())


def daemon_is_alive(root: Path) -> bool:
    return is_alive(int(root.with_name("pid").read_text()))


def test_a_failure_ends_its_step_but_not_the_run(root, capsys):
    broken = Step("broken", "printf 'it %s' broke\nfalse | true\ntouch ../later")
    assert run(root, broken, COUNT) == (1, {"broken": "failed exit code 1", "count": "passed"})
    assert not root.with_name("later").exists()
    assert "it broke" in (root.with_name("logs") / "broken.log").read_text()
    assert "it broke" in capsys.readouterr().out


def test_resuming_repeats_only_what_has_not_passed(root):
    needs_file = Step("needs-file", "test -e ../file")
    assert run(root, COUNT, needs_file)[0] == 1
    assert run(root, needs_file, resume=True)[0] == 1
    root.with_name("file").touch()
    expected = {"count": "passed in an earlier run", "needs-file": "passed"}
    assert run(root, COUNT, needs_file, resume=True) == (0, expected)
    assert count(root) == 1
    run(root, COUNT)
    assert count(root) == 2


@pytest.mark.parametrize(
    "change",
    [
        commit,
        lambda root: (root / "tracked.txt").write_text("second"),
        lambda root: (root / "untracked.txt").write_text("new"),
    ],
    ids=["commit", "edit", "new file"],
)
def test_results_from_another_working_tree_are_not_reused(root, change):
    run(root, COUNT)
    change(root)
    run(root, COUNT, resume=True)
    assert count(root) == 2


def test_a_step_that_cannot_run_is_reported_and_fails_the_run(root, capsys):
    absent = Requirement(lambda: False, "it needs a crane", install="echo >> ../count; false")
    code, rows = run(root, Step("a", "true", (absent,)), Step("b", "true", (absent,)))
    assert (code, set(rows.values())) == (1, {"unavailable it needs a crane"})
    assert count(root) == runner_module.INSTALL_ATTEMPTS
    assert "can't run on this machine: a, b." in capsys.readouterr().out


def test_a_requirement_is_installed_even_if_the_first_download_fails(root):
    flaky = "test -e ../tried || { touch ../tried; exit 1; }; touch ../crane"
    crane = Requirement(root.with_name("crane").exists, "it needs a crane", install=flaky)
    assert run(root, Step("lift", "test -e ../crane", (crane,))) == (0, {"lift": "passed"})


def test_system_packages_and_sudo_need_permission(root, monkeypatch):
    monkeypatch.setattr(os, "geteuid", lambda: 1000)
    monkeypatch.setattr(Runner, "_execute", lambda *_, **__: pytest.fail("it ran a command"))
    package = Requirement(lambda: False, "install it", packages=("crane",))
    _, rows = run(root, Step("a", "true", (package,)), Step("b", "true", needs_root=True))
    assert rows["a"] == "unavailable install it"
    assert rows["b"].startswith("unavailable it needs root")


def test_a_step_that_leaves_a_process_fails_and_the_process_is_killed(root):
    assert run(root, Step("leak", DAEMON)) == (1, {"leak": "failed it left processes running"})
    assert not daemon_is_alive(root)


def test_a_step_that_hangs_is_stopped(root):
    _, rows = run(root, Step("hang", "sleep 600", limit_minutes=0.005), COUNT)
    assert rows == {"hang": "failed it was still running after 0.005 minutes", "count": "passed"}


def test_at_the_deadline_the_run_ends_and_says_what_was_running(root, monkeypatch):
    hangs = "trap 'echo Still running: test_it; kill $!' INT; sleep 600 & touch ../started; wait"
    has_started = root.with_name("started").exists
    monkeypatch.setattr(Runner, "_is_past_deadline", lambda _: has_started())
    monkeypatch.setattr(runner_module, "EXIT_LIMIT_S", 30)
    code, rows = run(root, Step("hang", hangs), COUNT)
    assert code == 1
    assert rows["hang"] == "failed it was still running test_it after the run's deadline"
    assert rows["count"] == "not started"
    monkeypatch.undo()
    assert run(root, COUNT, deadline_minutes=-1) == (1, {"count": "not started"})


def test_a_step_is_reported_beside_its_budget(root):
    steps = [Step("slow", "true", budget_minutes=0), Step("fails", "false", budget_minutes=99)]
    runner = Runner(root, root.with_name("logs"))
    runner.run(steps)
    slow, fails, *_ = (root.with_name("logs") / "summary.txt").read_text().splitlines()
    assert "passed" in slow
    assert slow.endswith(" of 0:00, over budget")
    assert "of 99:00 " in fails


@pytest.mark.extra(except_for=["TERM"])
@pytest.mark.parametrize("name", ["INT", "TERM", "HUP"])
def test_an_interrupt_stops_everything_and_the_run_can_be_resumed(root, name):
    interrupt = Step("interrupt", f"{DAEMON}; set +m; kill -{name} $PPID; sleep 600")
    code, rows = run(root, COUNT, interrupt, Step("later", "true"))
    assert code == INTERRUPTED
    assert rows == {"count": "passed", "interrupt": "interrupted", "later": "not started"}
    assert not daemon_is_alive(root)
    assert run(root, COUNT, resume=True) == (0, {"count": "passed in an earlier run"})


def test_background_steps_run_in_order_beside_the_later_steps(root, capsys):
    waits = Step("waits", "until test -e ../file; do sleep 0.01; done; echo >> ../count")
    fails = Step("fails", "test -e ../count && printf 'it %s' broke; exit 3")
    in_background = [replace(step, in_background=True) for step in (waits, fails)]
    code, rows = run(root, *in_background, Step("signals", "touch ../file"))
    assert (code, list(rows.values())) == (1, ["passed", "failed exit code 3", "passed"])
    assert "it broke" in capsys.readouterr().out
    assert run(root, in_background[0], resume=True) == (0, {"waits": "passed in an earlier run"})


def test_an_interrupt_also_stops_the_background(root):
    running = Step("running", f"{DAEMON}; set +m; sleep 600", in_background=True)
    interrupt = "until test -s ../pid; do sleep 0.01; done; kill -INT $PPID; sleep 600"
    code, rows = run(root, running, replace(COUNT, in_background=True), Step("last", interrupt))
    assert code == INTERRUPTED
    assert rows == {"running": "interrupted", "count": "not started", "last": "interrupted"}
    assert not daemon_is_alive(root)


def test_a_step_in_a_copy_sees_uncommitted_files_and_changes_nothing(root):
    (root / "new.txt").touch()
    step = Step("edit", "rm new.txt tracked.txt\ngit diff --quiet && exit 1 || true", in_copy=True)
    assert run(root, step)[0] == 0
    assert {path.name for path in root.glob("*.txt")} == {"new.txt", "tracked.txt"}


def test_the_runners_own_make_arguments_do_not_reach_a_step(root, monkeypatch):
    monkeypatch.setenv("ARGS", "--resume")
    monkeypatch.setenv("MAKEFLAGS", " -- ARGS=--resume")
    assert run(root, Step("clean", 'test -z "${ARGS-}${MAKEFLAGS-}"'))[0] == 0


def test_steps_are_selected_by_name_or_pattern(capsys):
    assert command_line.main("release", ["thorough*", "--skip", "*-labs", "fuzz", "--json"]) == 0
    assert capsys.readouterr().out == '["thorough", "fuzz"]\n'
    with pytest.raises(SystemExit):
        command_line.main("ci", ["tets"])
    names = ", ".join(step.name for step in steps.CI)
    assert f"no step matches 'tets'; choose from {names}" in capsys.readouterr().err


def test_only_the_steps_for_the_changed_packages_are_selected(capsys, monkeypatch):
    def selected(*places):
        monkeypatch.setattr("tools.changes.changed_places", lambda: places)
        monkeypatch.setenv("PYTEST_ADDOPTS", "")
        assert command_line.main("extra", ["--changed", "--json"]) == 0
        return capsys.readouterr().out

    assert "nothing to check" in selected()
    assert selected("tests/maelstrom/") == '["tests", "races"]\n'
    assert os.environ["PYTEST_ADDOPTS"] == " --changed"
    assert '"project"' in selected("tests/project/test_stages.py")
