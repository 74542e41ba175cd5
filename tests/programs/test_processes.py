"""However the user's process ends, no process or folder is left. Programs also run on macOS."""

import os
import signal
import subprocess
import sys
import time
import uuid
from pathlib import Path

import pytest

from tests.macos.interpreter import LIKE_MACOS, Interpreter
from tools.processes import marked_processes, survivors

pytestmark = pytest.mark.long

MARK = "CLUSTERLAB_TEST_PROGRAM"
SCRIPT = """
import os, sys, threading
from clusterlab import Cluster
from clusterlab.programs import Program

class Stuck(Program):
    def perform(self, operation):
        if operation.key == "thread":
            threading.Thread().start()
        if operation.key == "loop":
            open("looping", "w").close()
            while True:
                pass
        return os.getcwd()

cluster = Cluster(Stuck.group(1))
print(cluster.get("folder"), flush=True)
try:
    cluster.get(input())
except BaseException as error:
    print(type(error).__name__, flush=True)
    input()
"""


def wait_until(condition):
    deadline = time.monotonic() + 60
    while not condition():
        assert time.monotonic() < deadline
        time.sleep(0.02)


@pytest.mark.extra(except_for=["exit"])
@pytest.mark.parametrize("ending", ["exit", "error", "interrupt", "kill"])
def test_nothing_is_left(ending):
    mark, pipe = uuid.uuid4().hex, subprocess.PIPE
    start = "import signal; signal.signal(signal.SIGINT, signal.default_int_handler)"
    command, environment = [sys.executable, "-c", start + SCRIPT], os.environ | {MARK: mark}
    with subprocess.Popen(command, stdin=pipe, stdout=pipe, text=True, env=environment) as user:
        folder = Path(user.stdout.readline().strip())
        helpers = [process for process in marked_processes(mark, MARK) if process.pid != user.pid]
        assert len(helpers) >= 2
        print({"exit": "x", "error": "thread"}.get(ending, "loop"), file=user.stdin, flush=True)
        if ending in ("interrupt", "kill"):
            wait_until((folder / "looping").exists)
            user.send_signal(signal.SIGINT if ending == "interrupt" else signal.SIGKILL)
        expected = {"error": "UnsupportedProgram", "interrupt": "KeyboardInterrupt"}.get(ending, "")
        assert user.stdout.readline().strip() == expected
        left = survivors(helpers, 60)  # after an exception, the user's process is still running
        user.communicate("\n" if expected else None)
    assert not left
    assert not folder.parent.exists()


ON_MACOS = """
import sys
sys.path.insert(0, {root!r})
from tests.programs import scenarios, test_faults, test_sockets

for name in ("non_blocking", "default_selector", "asyncio_streams", "large_transfer"):
    assert test_sockets.in_the_simulator(name) == test_sockets.on_real_sockets(name), name
test_faults.test_a_peer_that_has_restarted_resets_the_connection("keepalive", 9)
test_faults.test_files_survive_a_crash_but_buffers_and_lost_disks_do_not()
print("passed on", sys.platform)
"""


def test_programs_run_on_macos(tmp_path):
    script = ON_MACOS.format(root=str(Path(__file__).parents[2]))
    assert Interpreter(tmp_path, LIKE_MACOS).run("-c", script) == "passed on darwin"
