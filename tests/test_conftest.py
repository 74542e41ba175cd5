"""The shared fixtures: no test is skipped in CI, and no leaked process goes unnoticed."""

import os
import subprocess
import sys
from pathlib import Path

import psutil
import pytest

from clusterlab.live.machine import is_alive
from tests.conftest import compare
from tests.effort import THOROUGH
from tools.processes import MARK, kill_all, leaked_processes, mark_session, marked_processes

ROOT = Path(__file__).parent.parent


def run_pytest(folder: Path, source: str, *options: str, **env: str) -> tuple[int, str]:
    """Run tests with this project's conftest in a new process; returns exit code and output."""
    (folder / "test_it.py").write_text(source, encoding="utf-8")
    inherited = {k: os.environ[k] for k in os.environ.keys() - {"CI", "PYTEST_XDIST_WORKER", MARK}}
    command = [sys.executable, "-m", "pytest", "-c", str(ROOT / "pyproject.toml")]
    done = subprocess.run(
        [*command, "--rootdir", str(folder), "-p", "tests.conftest", *options, "test_it.py"],
        cwd=folder,
        env={**inherited, "PYTHONPATH": str(ROOT), "PYTHONDONTWRITEBYTECODE": "1", **env},
        capture_output=True,
        text=True,
        check=False,
    )
    return done.returncode, done.stdout + done.stderr


SCHEDULED = """
import os, pathlib, pytest

@pytest.fixture(autouse=True)
def note(request, worker_id):
    with pathlib.Path("ran").open("a") as file:
        print(request.node.originalname, worker_id, os.nice(0), file=file)

@pytest.mark.parametrize("number", range(12))
def test_computing(number): ...

@pytest.mark.ray
@pytest.mark.parametrize("number", range(4))
def test_ray(number): ...

@pytest.mark.browser
@pytest.mark.parametrize("number", range(12))
def test_browser(number): ...
"""


@pytest.mark.extra
@pytest.mark.ray
@pytest.mark.browser
def test_ray_has_one_worker_and_tests_in_real_time_have_priority(tmp_path: Path) -> None:
    code, output = run_pytest(tmp_path, SCHEDULED, "-n", "3")
    assert code == 0, output
    rows = [line.split() for line in (tmp_path / "ran").read_text().splitlines()]
    assert len(rows) == 28
    assert len({worker for test, worker, _ in rows if test == "test_ray"}) == 1
    assert len({worker for test, worker, _ in rows if test != "test_computing"}) <= 2
    for test, _, niceness in rows:
        assert (int(niceness) > os.nice(0)) == (test == "test_computing")


@pytest.mark.extra
def test_an_interrupted_run_names_the_running_test(tmp_path: Path) -> None:
    source = "import signal\ndef test_ends(): ...\ndef test_hangs(): signal.raise_signal(2)"
    output = run_pytest(tmp_path, source)[1]
    assert "Still running: test_it.py::test_hangs" in output
    assert "test_ends" not in output


THREADS = """
import sys, threading, pytest

@pytest.fixture(scope="module")
def profiles():
    found, end = [], threading.Event()
    threading.Thread(target=lambda: (found.append(sys.getprofile()), end.wait())).start()
    yield found
    end.set()

def test_alone(): ...

def test_starts(profiles):
    while not profiles: ...
    assert profiles == [None]

def test_shares(profiles):
    assert sys.getprofile() is None
"""


@pytest.mark.extra
def test_races_are_provoked_in_the_tests_that_start_or_share_a_thread(tmp_path: Path) -> None:
    assert "3 passed" in run_pytest(tmp_path, THREADS, "-n", "1")[1]
    output = run_pytest(tmp_path, THREADS, "--races", "1")[1]
    assert "2 failed, 1 deselected" in output
    assert "tests.races.Delays" in output


def test_this_test_has_a_time_limit_of_its_own(request: pytest.FixtureRequest) -> None:
    limit = request.node.get_closest_marker("timeout")
    assert THOROUGH or request.config.option.timeout is not None or 60 <= limit.args[0] < 300


BROWSER_TEST = """
import pytest

@pytest.mark.browser
def test_it():
    pass
"""


@pytest.mark.extra
def test_without_a_browser_a_learner_sees_a_notice_and_ci_fails(tmp_path: Path) -> None:
    code, output = run_pytest(tmp_path, BROWSER_TEST, PATH=str(tmp_path))
    assert code == 0, output
    assert "Not everything was tested" in output
    assert "1 test was skipped: no Chromium or Chrome was found: install one" in output
    code, output = run_pytest(tmp_path, BROWSER_TEST, PATH=str(tmp_path), CI="true")
    assert code == 1, output
    assert "In CI nothing is skipped, and no Chromium or Chrome was found" in output


@pytest.mark.long
@pytest.mark.parametrize(
    "source",
    [
        "import pytest\npytest.importorskip('absent')",
        "import pytest\ndef test(): pytest.skip('no')",
    ],
    ids=["module", "test"],
)
def test_any_skip_fails_in_ci(tmp_path: Path, source: str) -> None:
    code, output = run_pytest(tmp_path, source, CI="true")
    assert code != 0, output
    assert "In CI nothing is skipped" in output


@pytest.mark.long
def test_a_process_left_running_fails_the_session_and_is_ended(tmp_path: Path) -> None:
    source = """
import os, pathlib, subprocess, sys

def test_it():
    # Its parent ends at once, so that init adopts it: the case that parents cannot tell.
    started = subprocess.run(
        [sys.executable, "-c", "import subprocess, sys; print(subprocess.Popen("
         "[sys.executable, '-c', 'import time; time.sleep(600)'], stdout=subprocess.DEVNULL,"
         " stderr=subprocess.DEVNULL).pid)"],
        capture_output=True, text=True, check=True, start_new_session=True)
    pathlib.Path("pid").write_text(started.stdout)
"""
    code, output = run_pytest(tmp_path, source, CLUSTERLAB_TEST_EXIT_TIMEOUT_S="0.1")
    pid = int((tmp_path / "pid").read_text())
    assert code == 1, output
    assert f"  {pid}: {sys.executable} -c import time; time.sleep(600)" in output
    assert not is_alive(pid)


def test_only_marked_processes_are_found(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv(MARK, "restored afterwards")
    session = mark_session()
    waits = [sys.executable, "-c", "input()"]
    ours = subprocess.Popen(waits, stdin=subprocess.PIPE)
    foreign = subprocess.Popen(waits, stdin=subprocess.PIPE, env={**os.environ, MARK: "another"})
    try:
        assert [process.pid for process in marked_processes(session)] == [ours.pid]
        kill_all(leaked_processes(session, timeout_s=0))
        assert not psutil.pid_exists(ours.pid)
        assert leaked_processes(session, timeout_s=0) == []
        assert foreign.poll() is None
    finally:
        ours.communicate()
        foreign.communicate()


def test_a_golden_file_is_compared_and_rewritten_on_request(tmp_path: Path) -> None:
    path = tmp_path / "scenarios" / "run.txt"
    text = "n1 -> n2 Ping\nn2 -> n1 Pong\n"
    with pytest.raises(pytest.fail.Exception, match="is missing: write it with 'make golden'"):
        compare(path, text, rewrite=False)
    compare(path, text, rewrite=True)
    assert path.read_text(encoding="utf-8") == text
    compare(path, text, rewrite=False)
    with pytest.raises(pytest.fail.Exception, match=r"(?s)-n2 -> n1 Pong.*\+n2 -> n1 Ping"):
        compare(path, text.replace("Pong", "Ping"), rewrite=False)
