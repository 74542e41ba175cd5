"""What can be checked of Windows on any system. `checks.py` has the tests that need Windows."""

import ast
import json
import os
import re
import signal
import threading
import time
import tomllib
from functools import cache

import pytest
from packaging.requirements import Requirement

from clusterlab import Cluster, Raft
from clusterlab._runtime import windows
from clusterlab.check.purity import record_impure_calls
from clusterlab.cli import main
from clusterlab.cluster import ENGINE_VARIABLE
from clusterlab.core.display import shell
from clusterlab.core.errors import EngineUnavailable, UnsupportedProgram
from clusterlab.course.lab_31_testing_real_software import library
from clusterlab.course.lab_31_testing_real_software.recordings import RECORDINGS
from clusterlab.exercises.catalog import questions as questions_of
from clusterlab.real import SYSTEMS
from clusterlab.runner import timeouts
from tools.labs.notebooks import ROOT
from tools.recordings.programs_lab import code_cells

# ---- the source code -----------------------------------------------------------------------------

NEED_WSL = (
    *("live/", "real/", "programs/inside/", "programs/processes.py", "maelstrom/"),
    *("cli/maelstrom.py", "course/lab_32_ray/machines.py", "experiments/real/"),
)
"""The code behind `require_unix`."""
UNIX_ONLY = re.compile(
    r"""\b(?:
      os\.(?:kill|killpg|fork\w*|exec\w+|get\w?[ug]id|set\w+id|setgroups|getpgid|getppid|uname|nice
        |symlink|link|mkfifo|chown|sched_\w+|getloadavg|wait3|wait4|pread|[gs]et_blocking)\b
    | signal\.(?:SIG(?!INT|TERM|_)\w+|setitimer|alarm|pause|pthread_\w+)
    | socket\.(?:AF_UNIX|SO_REUSE\w+) | select\.\w+\( | shlex\.(?:quote|join)
    | (?:import|from)\ (?:fcntl|grp|mimetypes|pty|pwd|readline|resource|termios|tty)
      (?=\n|\ import|\ \ )
    | symlink_to | pass_fds | preexec_fn | add_signal_handler | NamedTemporaryFile | uids
    ) | %-[dHIm]\b""",
    re.VERBOSE,
)
"""Calls that Windows lacks, or that behave differently there."""
REVIEWED = {
    "_runtime/cleanup_process.py": "os.fork",
    "_runtime/open_files.py": "import resource",
    "cli/system_checks.py": "os.getuid uids",
    "core/display/shell.py": "shlex.quote",
    # These four mean the UIDs of Kubernetes pods.
    "course/kubernetes_puzzles.py": "uids",
    "course/lab_24_kubernetes/answers.py": "uids",
    "course/lab_24_kubernetes/exercises.py": "uids",
    "protocols/systems/pod_uids.py": "uids",
    "notebook/processes.py": "shlex.quote",
    "runner/landlock.py": "os.execv",
    "runner/limits.py": "import resource os.exec os.fork os.forkpty",
    "runner/process.py": "os.killpg signal.SIGKILL",
    "runner/sandbox.py": "os.geteuid os.setgid os.setgroups os.setuid",
    "runner/timeouts.py": "os.getppid signal.setitimer "
    "signal.SIGALRM signal.SIGPROF signal.SIGVTALRM",
    "runner/thread_timers.py": "signal.setitimer",
    "exercises/running/worker.py": "signal.alarm",
    "exercises/running/subprocess_check.py": "signal.SIGKILL signal.SIGXCPU",
    "workspace/my_labs.py": "os.execve os.geteuid socket.SO_REUSEADDR",
}
"""Each of these uses is guarded, or is only a mention."""


@cache
def portable_sources() -> dict[str, str]:
    package = ROOT / "clusterlab"
    paths = {path.relative_to(package).as_posix(): path for path in package.rglob("*.py")}
    return {n: path.read_text("utf-8") for n, path in paths.items() if not n.startswith(NEED_WSL)}


def test_every_call_that_needs_unix_has_been_reviewed():
    assert UNIX_ONLY.findall("os.kill(pid, 0); f'{day:%-d}'; signal.SIGINT") == ["os.kill", "%-d"]
    found = [
        f"{name}: {call}"
        for name, text in portable_sources().items()
        for call in set(UNIX_ONLY.findall(text))
        if f" {call} " not in f" {REVIEWED.get(name, '')} "
    ]
    assert not found, (
        "Guard each call, try it with `make tool ARGS=windows`, and add it to REVIEWED."
    )


def without_encoding(text: str) -> list[int]:
    """The lines that read or write a text file in the system's encoding."""
    found = []
    for call in ast.walk(ast.parse(text)):
        if not isinstance(call, ast.Call) or any(k.arg == "encoding" for k in call.keywords):
            continue
        name = ast.unparse(call.func)
        constants = [repr(one.value) for one in call.args[:2] if isinstance(one, ast.Constant)]
        is_opened = name == "open" or (name.endswith(".open") and len(constants) == len(call.args))
        if (
            (name.endswith(".read_text") and not call.args)
            or (name.endswith(".write_text") and len(call.args) < 2)
            or (is_opened and not any(re.fullmatch(r"'\w*b\w*\+?'", one) for one in constants))
        ):
            found.append(call.lineno)
    return found


def test_text_files_have_an_explicit_encoding():
    wrong = "p.read_text()\np.write_text(t)\nopen(p, 'w')\np.open()\np.open('a')\n"
    correct = "p.read_text('utf-8')\np.open('rb')\nopen(p, encoding='utf-8')\nslot.open(replay)"
    assert sorted(without_encoding(wrong + correct)) == [1, 2, 3, 4, 5]
    found = [
        f"{name}:{line}"
        for name, text in portable_sources().items()
        if any(call in text for call in (".read_text(", ".write_text(", "open("))
        for line in without_encoding(text)
    ]
    assert not found


def test_messages_do_not_tell_learners_to_run_make():
    advice = re.compile(r"[Rr]un [`']make |\.venv/bin")
    assert [name for name, text in portable_sources().items() if advice.search(text)] == []


def test_windows_can_check_out_every_file():
    invalid = re.compile(r"(?i)^(con|prn|aux|nul|com\d|lpt\d)(\.|$)|[:*?\"<>|\\]|[. ]$")
    folders = ("clusterlab", "docs", "labs", "solutions", "tests", "tools", "website")
    for folder, subfolders, files in (step for top in folders for step in os.walk(ROOT / top)):
        names = subfolders + files
        assert not list(filter(invalid.search, names)), folder
        assert len({name.lower() for name in names}) == len(names), folder


@pytest.mark.parametrize("machine", ["AMD64", "ARM64"])
def test_ray_is_not_installed(machine):
    project = tomllib.loads((ROOT / "pyproject.toml").read_text("utf-8"))["project"]
    [ray] = [one for one in map(Requirement, project["dependencies"]) if one.name == "ray"]
    assert not ray.marker.evaluate({"sys_platform": "win32", "platform_machine": machine})
    assert ray.marker.evaluate({"sys_platform": "linux", "platform_machine": machine})


# ---- engines and commands ------------------------------------------------------------------------


@pytest.fixture
def on_windows(monkeypatch):
    monkeypatch.setattr(windows, "ON_WINDOWS", True)
    monkeypatch.delenv(ENGINE_VARIABLE, raising=False)


def test_the_simulator_is_the_default_although_ray_is_installed(on_windows, capsys):
    with Cluster(Raft.group(3)) as cluster:
        assert cluster.engine == "sim"
    assert capsys.readouterr() == ("", "")
    with pytest.raises(EngineUnavailable, match="you need WSL"):
        Cluster(Raft.group(3), engine="live")


@pytest.mark.parametrize("system", SYSTEMS)
def test_real_servers_need_wsl(on_windows, system):
    with pytest.raises(EngineUnavailable, match="you need WSL"):
        SYSTEMS[system](3)


@pytest.mark.parametrize("command", ["grade class", "maelstrom test --bin node.py"])
def test_a_command_that_needs_wsl_says_so(on_windows, command, capsys):
    assert main(command.split())
    assert "you need WSL" in capsys.readouterr().err


def test_commands_are_quoted_for_windows(monkeypatch):
    monkeypatch.setattr(shell, "_IS_FOR_WINDOWS", True)
    arguments = [r"D:\labs\hunt.py", "my café\\", '["a"]', "", "a&b"]
    assert shell.command_line(arguments) == r'D:\labs\hunt.py "my café\\" "[""a""]" "" "a&b"'


# ---- timers --------------------------------------------------------------------------------------


@pytest.fixture
def without_timers(monkeypatch):
    """Afterward, the thread must be gone, and Ctrl-C must work as before."""
    handler, threads = signal.getsignal(signal.SIGINT), set(threading.enumerate())
    with monkeypatch.context() as patch:
        patch.setattr(timeouts, "signal", object())  # pytest itself still needs `setitimer`
        patch.setattr(timeouts, "TICK_S", 0.01)
        yield
        timeouts.stop_watchdog()
        timeouts.limit_cpu_time(0)
    assert signal.getsignal(signal.SIGINT) is handler
    assert set(threading.enumerate()) <= threads


@timeouts.must_terminate
def loops():
    """Makes no calls, or the signal could arrive inside a profiler's hook instead of here."""
    count = 0
    while True:
        count += 1


def test_a_loop_is_stopped_without_the_kernels_timers(without_timers):
    timeouts.start_watchdog()
    with pytest.raises(timeouts.HandlerTimeout, match="loops, line"):
        loops()
    timeouts.stop_watchdog()
    timeouts.limit_cpu_time(0.05, "Too slow.")
    with pytest.raises(timeouts.CpuTimeout, match=r"Too slow\. It was in test_windows\.py"):
        loops()
    end_s = time.process_time() + 0.15
    while time.process_time() < end_s:  # as on Unix, the limit interrupts only once
        pass


@pytest.mark.parametrize("cpu_time_only", [False, True])
def test_the_timers_clocks_are_not_blamed_on_the_learners_code(without_timers, cpu_time_only):
    timeouts.start_watchdog(cpu_time_only=cpu_time_only)
    timeouts.limit_cpu_time(1000)
    with record_impure_calls(frozenset()) as calls, pytest.raises(timeouts.HandlerTimeout):
        loops()
    assert not calls


def test_ctrl_c_works_while_a_timer_runs(without_timers):
    before = signal.signal(signal.SIGINT, signal.default_int_handler)
    timeouts.limit_cpu_time(1000)
    with pytest.raises(KeyboardInterrupt):
        signal.raise_signal(signal.SIGINT)
    timeouts.limit_cpu_time(0)
    signal.signal(signal.SIGINT, before)


# ---- lab 31 --------------------------------------------------------------------------------------


def test_lab_31_uses_every_recording_and_they_answer_its_questions(
    on_windows, tmp_path, monkeypatch, capsys
):
    monkeypatch.chdir(tmp_path)
    runs = {}
    monkeypatch.setattr("clusterlab.predict", lambda _: None)
    monkeypatch.setattr("clusterlab.check_exercise", lambda *_: None)
    monkeypatch.setattr("clusterlab.check_prediction", runs.__setitem__)
    names = {"__name__": "__main__"}
    for cell in code_cells():
        exec(cell, names)  # noqa: S102
    assert capsys.readouterr().out.count("This is a recording") == len(
        json.loads(RECORDINGS.read_bytes())
    )
    assert len(runs) == 4
    for name, run in runs.items():
        question = questions_of("31")[name]
        assert question.shown_by(run) == question.answer, name
    assert "syncobj.py" in repr(names["frequent"].diagnose())
    with pytest.raises(UnsupportedProgram, match=r"no recording of this run\. On Windows"):
        library.fuzz_model(library.syncobj_model(), range(7))
    with pytest.raises(UnsupportedProgram, match="you need WSL"):
        Cluster(names["Adapter"].group(1)).put("x", 1)
