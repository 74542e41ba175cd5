"""`clusterlab project live`, with a solution that uses dataclasses throughout."""

import json
import re
import shutil
import signal
import subprocess
import sys
import time

import pytest

MACHINE = """
import copy
from dataclasses import dataclass, field


@dataclass
class Machine:
    data: dict = field(default_factory=dict)
    sessions: dict = field(default_factory=dict)


def take_snapshot(self):
    return copy.deepcopy(Machine(self.data, self.sessions))


def restore_snapshot(self, state):
    state = copy.deepcopy(state)
    self.data, self.sessions = state.data, state.sessions


KVServer.take_snapshot, KVServer.restore_snapshot = take_snapshot, restore_snapshot
"""


@pytest.fixture
def folder(reference, tmp_path):
    """The reference solution, with dataclasses for its entries, snapshots and state machine."""
    folder = shutil.copytree(reference, tmp_path / "project")
    for name in ("raft.py", "snapshots.py", "membership.py"):
        text = (folder / name).read_text(encoding="utf-8")
        text = text.replace("from typing", "from dataclasses import dataclass\nfrom typing")
        text, count = re.subn(r"(class \w+)\(NamedTuple\)", r"@dataclass(frozen=True)\n\1", text)
        assert count
        (folder / name).write_text(text, encoding="utf-8")
    with (folder / "key_value.py").open("a", encoding="utf-8") as file:
        file.write(MACHINE)
    return folder


def curl(*arguments):
    return json.loads(subprocess.check_output(["curl", "-s", "--noproxy", "*", *arguments]))


def leader_at(url):
    while not (found := [n for n, role in curl(f"{url}/servers").items() if role == "leader"]):
        time.sleep(0.1)
    return found[0]


@pytest.mark.ray
@pytest.mark.extra
@pytest.mark.skipif(not shutil.which("curl"), reason="curl is not installed")
def test_ray_serves_curl_while_leaders_are_killed(folder):
    command = [sys.executable, "-m", "clusterlab", "project", "live", "7", "--port", "0"]
    with subprocess.Popen(command, cwd=folder, stdout=subprocess.PIPE, text=True) as live:
        try:
            lines = (re.search(r"http://127\.0\.0\.1:\d+", line) for line in live.stdout)
            url = next(filter(None, lines))[0]
            answers = []
            for _ in range(2):
                leader = leader_at(url)
                answers += [curl("-d", "x", f"{url}/keys/a") for _ in range(15)]
                curl("-X", "POST", f"{url}/servers/{leader}/kill")
                answers += [curl("-d", "x", f"{url}/keys/a") for _ in range(15)]
                curl("-X", "POST", f"{url}/servers/{leader}/restart")
            acknowledged = sum("result" in answer for answer in answers)
            assert 50 <= acknowledged <= len(curl(f"{url}/keys/a")["result"]) <= len(answers)
        finally:
            live.send_signal(signal.SIGINT)
            live.communicate()
    assert live.returncode == 0


@pytest.mark.extra
def test_the_stage_for_snapshots_accepts_the_solution(folder, command):
    arguments = ("--folder", str(folder), "--tests-version", "1")  # version 2 takes much longer
    assert "12 of 12" in command("project", "test", "7", *arguments)
