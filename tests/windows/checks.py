"""Use an installed clusterlab as a learner on Windows would.

These tests need a Windows Python, in a virtual environment that has the wheel and pytest-timeout.
`make tool ARGS=windows` runs them under Wine, and the Windows job of `test.yml` runs them directly.
The file's name keeps them out of `make test`. They use clusterlab only in other processes.
"""

import json
import os
import re
import shutil
import socket
import subprocess
import sys
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import replace
from pathlib import Path
from urllib.request import ProxyHandler, Request, build_opener

import nbformat
import psutil
import pytest

from tests.ci.installed_wheel import ADDRESS, FILES, ROOT, SESSIONS, Command, fetch_page, run
from tests.windows.console import OWN_CONSOLE, press_ctrl_c
from tools.labs.client import client_of

pytestmark = pytest.mark.filterwarnings("ignore:Proactor event loop")  # pyzmq works around it

PROGRAMS = Path(sys.executable).parent
LIMIT_S = 300


@pytest.fixture(autouse=True)
def folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Path]:
    """The current folder. Afterward, no process and no temporary folder may be left."""
    assert sys.platform == "win32"
    assert sys.prefix != sys.base_prefix, "a virtual environment has a launcher, which matters"
    work, temporary = tmp_path / "my café", tmp_path / "temporary café"
    work.mkdir()
    temporary.mkdir()
    for name, value in {"USERPROFILE": tmp_path, "TMP": temporary, "TEMP": temporary}.items():
        monkeypatch.setenv(name, str(value))
    for name in ("CLUSTERLAB_ENGINE", "TMPDIR"):
        monkeypatch.delenv(name, raising=False)
    monkeypatch.chdir(work)
    yield work
    _, left = psutil.wait_procs(processes(), timeout=30)
    commands = [process.cmdline() for process in left]
    for process in left:
        process.kill()
    assert not commands
    assert not list(temporary.glob("clusterlab-*"))


def processes(word: str = "") -> list[psutil.Process]:
    """The processes that this test started, even orphans, with this word in their arguments."""
    found = []
    for process in psutil.process_iter():
        with suppress(psutil.Error, OSError):
            is_ours = process.environ().get("TEMP") == os.environ["TEMP"]
            is_ours = is_ours and "/desktop" not in process.cmdline()  # Wine's own explorer.exe
            if is_ours and process.pid != os.getpid() and word in " ".join(process.cmdline()):
                found.append(process)
    return found


def python(code: str) -> str:
    """Run a script whose output is redirected, and therefore has the system's code page."""
    Path("script.py").write_text(code, encoding="utf-8")
    done = subprocess.run([sys.executable, "script.py"], capture_output=True, check=False)
    assert done.returncode == 0, done.stderr.decode(errors="replace")
    return done.stdout.decode("mbcs")


@contextmanager
def started(*command: str | Path) -> Iterator[tuple[subprocess.Popen, Path]]:
    """Start a command in its own console, and yield it with the file that holds its output."""
    log = Path("output.txt").resolve()
    with log.open("w") as output:
        streams = {"stdin": subprocess.DEVNULL, "stdout": output, "stderr": output}
        with subprocess.Popen(command, creationflags=OWN_CONSOLE, **streams) as process:
            try:
                yield process, log
            finally:
                process.kill()


def wait_until(condition) -> None:
    deadline = time.monotonic() + LIMIT_S
    while not condition():
        assert time.monotonic() < deadline
        time.sleep(0.2)


# ---- commands ------------------------------------------------------------------------------------

NEEDS_WSL = r"\A[^.]*On Windows, you need WSL [^.]*\.\s*\Z"
ON_WINDOWS = {
    "doctor": {"expected": r"(?s)passes in a notebook.*need WSL"},
    "grade": {"expected": NEEDS_WSL, "exit_code": 2, "creates": ""},
    "maelstrom check": {"arguments": "maelstrom check stale.edn", "exit_code": 254},
    "maelstrom serve": {"expected": "no replays", "exit_code": 254},
    **{
        f"maelstrom {action}": {"expected": NEEDS_WSL, "exit_code": 254, "creates": ""}
        for action in ("new", "test", "rerun", "shrink")
    },
}
"""How the commands that begin with these words differ from `SESSIONS`."""
MORE_SESSIONS = {
    "refusals": (
        Command("run raft-failover --engine live", "you need WSL", exit_code=2),
        Command("run etcd-lost-write", "you need WSL", exit_code=2),
        Command("check raft --seeds 2 --address local", "you need WSL", exit_code=2),
        Command("share --engine live", "you need WSL", exit_code=2),
    ),
    "workers": (Command("check raft --seeds 4 --workers 2"),),
}


@pytest.mark.parametrize("session", SESSIONS | MORE_SESSIONS)
def test_commands(session: str, folder: Path) -> None:
    for name, text in FILES.items():
        (folder / name).write_text(text, encoding="utf-8")
    for command in (SESSIONS | MORE_SESSIONS)[session]:
        changes = [new for words, new in ON_WINDOWS.items() if command.arguments.startswith(words)]
        run(replace(command, **changes[0]) if changes else command, PROGRAMS, folder)


def test_commands_notice_a_port_that_is_in_use(folder: Path) -> None:
    with socket.create_server(("127.0.0.1", 0)) as other:
        for name in ("lab", "play"):
            arguments = f"{name} --no-browser --port {other.getsockname()[1]}"
            run(Command(arguments, "--port", exit_code=2), PROGRAMS, folder)


def test_commands_explain_a_file_that_is_open(folder: Path) -> None:
    with Path("run.jsonl").open("w", encoding="utf-8"):
        command = Command("run raft-failover --trace run.jsonl", "close the file", exit_code=2)
        run(command, PROGRAMS, folder)


def test_commands_write_a_design_that_python_can_run() -> None:
    with Path("design.py").open("w", encoding="utf-8") as file:
        command = [PROGRAMS / "clusterlab", "interview", "--challenge", "tickets"]
        subprocess.run(command, stdout=file, check=True)
    done = subprocess.run([sys.executable, "design.py"], capture_output=True, check=False)
    assert b"p50 latency" in done.stdout
    assert b"Traceback" not in done.stderr


def test_game_is_won_and_saved() -> None:
    answers = json.loads((ROOT / "clusterlab/course/game_levels/answers.json").read_bytes())
    moves = answers["split-brain"][""]["attack"]
    with started(PROGRAMS / "clusterlab", "play", "--no-browser", "--port", "0") as (game, log):
        fetch_page(game, log)
        url = ADDRESS.search(log.read_text(encoding="utf-8"))[0]

        def post(path: str, **content) -> dict:
            headers = {"Content-Type": "application/json"}
            request = Request(url + path, json.dumps(content).encode(), headers)
            with build_opener(ProxyHandler({})).open(request) as response:
                return json.load(response)

        for played, is_won in ((moves[:-1], False), (moves, True)):
            response = post("respond", type="play", level="split-brain", moves=played)
            assert bool(response["win"]) == is_won
        assert post("progress", level="split-brain", moves=3, fixed=False) == {"error": ""}
        press_ctrl_c(game)
        assert game.wait(LIMIT_S) == 0
    assert "split-brain" in (Path.home() / ".clusterlab/progress.jsonl").read_text("utf-8")


# ---- answers -------------------------------------------------------------------------------------

ANSWER = """
import os, time
from clusterlab import check_exercise
from clusterlab.exercises.running import subprocess_check
from clusterlab.protocols.load_balancing import Coordinator

class Answer(Coordinator):
    def on_hedge_due(self, t):
        {body}

{setup}
print(check_exercise("07/hedge", Answer))
"""
CORRECT = (
    "for p in sorted(self.missing.get(t.number, ())): "
    "self.hedge(t.number, p, self.workers[(p + 1) % len(self.workers)])"
)
STUCK_IN_C = "sum(range(10**15))"
"""Python's signal handlers don't run during this call, so only the parent can stop it."""
ANSWERS = {
    "correct": (CORRECT, "07/hedge passed"),
    "correct, with the null device": (
        f"open(os.devnull, 'w').close()\n        {CORRECT}",
        "passed.",
    ),
    "wrong": ("pass", "not passed yet"),
    "raises": ("1 / 0", "line 9: `1 / 0`"),
    "loops": ("while True: self.workers", "stopped in on_hedge_due, line 9"),
    "sleeps": ("time.sleep(1000)", "`time.sleep(1000)`. A handler must return"),
    "allocates": ("held = b'x' * (3 << 29); time.sleep(1000)", "memory limit of 1 GB"),
    "stuck in C": (STUCK_IN_C, "The check timed out"),
    "writes a file": ("open('log.txt', 'w')", "writes the file 'log.txt'"),
    "exits": ("os._exit(3)", "exit code 3"),
}
SETUP = {
    "stuck in C": "subprocess_check.LIMITS = subprocess_check.LIMITS._replace(wall_s=20)",
}


@pytest.mark.parametrize("name", ANSWERS)
def test_answers(name: str) -> None:
    body, expected = ANSWERS[name]
    assert expected in python(ANSWER.format(body=body, setup=SETUP.get(name, "")))


SOLVES_HUNT = f"""
import pathlib, runpy
from clusterlab.hunts.hunt import practice_hunt
solved = runpy.run_path({str(ROOT / "tests" / "hunt_answers.py")!r})["solved"]
text = pathlib.Path("hunt.py").read_text("utf-8")
pathlib.Path("hunt.py").write_text(text + solved(practice_hunt(text)), "utf-8")
"""


def test_answers_in_a_hunt_run_in_the_sandbox(folder: Path) -> None:
    run(Command("hunt --new hunt.py --protocol mutex --seed 1"), PROGRAMS, folder)
    python(SOLVES_HUNT)
    run(Command("hunt --check hunt.py", "Bug hunt passed"), PROGRAMS, folder)
    with Path("hunt.py").open("a", encoding="utf-8") as file:
        file.write("\ndef invariant(state):\n    while True: len('')\n")
    run(Command("hunt --check hunt.py", "while True", exit_code=1), PROGRAMS, folder)


# ---- the term project ----------------------------------------------------------------------------


def test_project_stage_passes(folder: Path) -> None:
    shutil.copytree(ROOT / "solutions/project", folder / "store")
    run(Command("project test 1 --folder store", r"(\d+) of \1 tests passed"), PROGRAMS, folder)


RUNAWAYS = {
    "loops": ("while True: len('')", r"store\.py, line 1"),
    "allocates": ("held = []\nwhile True: held.append(b'x' * 50_000_000)", "memory limit of 1 GB"),
}


@pytest.mark.parametrize("name", RUNAWAYS)
def test_project_stops_runaway_code(name: str, folder: Path) -> None:
    code, expected = RUNAWAYS[name]
    (folder / "store.py").write_text(code, encoding="utf-8")
    run(Command("project test 1 --workers 1", expected, exit_code=1), PROGRAMS, folder)


# ---- interruptions -------------------------------------------------------------------------------


@pytest.mark.parametrize(
    "arguments", ["project test 1 --workers 2", "check raft --seconds 600 --workers 2"]
)
def test_interruption_by_ctrl_c_leaves_nothing(arguments: str) -> None:
    Path("store.py").write_text(STUCK_IN_C, encoding="utf-8")
    with started(PROGRAMS / "clusterlab", *arguments.split()) as (command, log):
        wait_until(lambda: len(processes("project.worker") + processes("spawn_main")) == 2)
        time.sleep(5)  # so that the workers are probably busy; the test holds either way
        press_ctrl_c(command)
        command.wait(LIMIT_S)
    assert re.search("(?i)interrupted", log.read_text(encoding="utf-8"))
    assert "Traceback" not in log.read_text(encoding="utf-8")


def test_interruption_by_killing_the_parent_ends_the_worker() -> None:
    Path("store.py").write_text(f"open('began', 'w')\n{STUCK_IN_C}", encoding="utf-8")
    temporary = Path(os.environ["TEMP"])
    with started(PROGRAMS / "clusterlab.exe", "project", "test", "1", "--workers", "1"):
        wait_until(lambda: any(temporary.glob("clusterlab-*/began")))
        [worker] = processes("project.worker")
        for parent in processes("clusterlab.exe"):  # the launchers and the interpreter
            with suppress(psutil.NoSuchProcess):
                parent.kill()
        worker.wait(30)
    shutil.rmtree(next(temporary.glob("clusterlab-*")))  # only the parent could have removed it


# ---- labs ----------------------------------------------------------------------------------------

SOLUTIONS = {path.stem[:2]: path for path in sorted(ROOT.glob("solutions/*/*.ipynb"))}
_CORE_TABLE = (ROOT / "labs/README.md").read_text(encoding="utf-8").split("\n## ")[1]
CORE = re.findall(r"(?m)^\| \[(\d\d) ", _CORE_TABLE)
USE_PROCESSES = ("20", "31", "32")
"""On Linux, these electives are all about real servers, ordinary programs or Ray."""
WRONG_ON_PURPOSE = {"OneWinner"}


def group_of(lab: str) -> str:
    return f"{'core' if lab in CORE else 'processes' if lab in USE_PROCESSES else 'other'}_{lab}"


@pytest.mark.parametrize("lab", SOLUTIONS, ids=group_of)
def test_labs(lab: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("CLUSTERLAB_SPEED", "1")
    notebook = nbformat.reads(SOLUTIONS[lab].read_text(encoding="utf-8"), as_version=4)
    client_of(notebook, timeout=600, startup_timeout=LIMIT_S).execute()  # raises a cell's error
    for cell in notebook.cells:
        outputs = cell.get("outputs", ())
        shown = "".join(
            one.get("text") or one.get("data", {}).get("text/plain", "") for one in outputs
        )
        assert not re.search(r"`make |Error in callback|CLUSTERLAB_ENGINE=live", shown), shown
        answers = re.findall(r"check_exercise\(\s*\"[^\"]+\",\s*(\w+)", cell.source)
        if cell.cell_type == "code" and set(answers) - WRONG_ON_PURPOSE:
            assert " passed." in shown, f"{cell.source}\n---\n{shown}"


FALLBACKS = """
from clusterlab import run_experiment
from clusterlab.experiments import known
from clusterlab.experiments.transactions import Database

for name in {names!r}:
    if name in known() and known()[name].engine == "real":
        print(name, run_experiment(name, quiet=True).engine)
for name in ("task-size", "killed-process"):
    print(name, run_experiment(name, quiet=True).engine)
print(Database(dict(x=100)).begin("alice").read("x"))
"""


def test_fallbacks_of_the_remaining_electives() -> None:
    """Make the calls with which they would start real servers, or use Ray directly."""
    labs = [path for lab, path in SOLUTIONS.items() if group_of(lab).startswith("other")]
    text = "".join(path.read_text(encoding="utf-8") for path in labs)
    recorded = ("cassandra-zombie", "kubernetes-controller", "slurm-dead-machine")
    names = sorted({*recorded, *re.findall(r'run_experiment\(\\"([\w-]+)', text)})
    lines = python(FALLBACKS.format(names=names)).splitlines()
    for name in recorded:
        assert f"{name} recorded" in lines
    assert {"task-size sim", "killed-process sim", "100"} <= set(lines)
