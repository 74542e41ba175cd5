"""However a program ends, none of its processes is left. Each of these starts a Ray of its own."""

import os
import signal
import subprocess
import sys
import time
import uuid
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

from tools.processes import MARK, describe, kill_all, leaked_processes, marked_processes

pytestmark = pytest.mark.ray

ROOT = Path(__file__).parents[2]
GONE_LIMIT_S = 120.0

# Everything is defined in __main__, as in a notebook, and twice, as when a cell is run again.
PROGRAM = """
import time
from typing import NamedTuple
from clusterlab.core.history import Invoke, Invoked, Returned
from clusterlab.core.network import Network
from clusterlab.core.node import WORLD, Message, Node, durable
from clusterlab.live import LiveCluster

def cell(reply):
    global Pair, Ask, Tell, Echo
    exec('''
class Pair(NamedTuple):
    left: int
    right: str = "r"

class Ask(Message):
    pair: Pair

class Tell(Message):
    pair: Pair

class Echo(Node):
    friend: str
    seen: tuple = durable(())

    def on_invoke(self, src, m):
        self.send(WORLD, Invoked(m.operation))
        self.send(self.friend, m.operation)

    def on_ask(self, src, m):
        self.seen += (m.pair,)
        self.send(src, Tell(m.pair._replace(right=REPLY)))

    def on_tell(self, src, m):
        self.send(WORLD, Returned("ok", m.pair))
'''.replace("REPLY", repr(reply)), globals())

def make(**options):
    pair = [Echo("a", friend="b"), Echo("b", friend="a")]
    cluster = LiveCluster(pair, network=Network(delay_ms=(0, 0)), **options)
    answer = cluster.invoke("a", Ask(Pair(1)))
    assert type(answer) is Pair, answer
    print("answer", answer, flush=True)
    return cluster

cell("first")
"""
STORY = """
first = make()
cell("second")
second = make()
print("old", first.invoke("a", Ask(Pair(2))), flush=True)
first.kill("b")
assert [type(pair).__name__ for pair in first.state("b")["seen"]] == ["Pair", "Pair"]
first.restart("b")
print("again", first.invoke("a", Ask(Pair(3))), len(first.state("b")["seen"]), flush=True)
assert Ask(Pair(1)) in [event.data["msg"] for event in second.trace.of("deliver", node="b")]
"""
SHUTDOWN = """
import ray
from clusterlab.core.errors import ClusterStopped

ray.shutdown()
try:
    second.invoke("a", Ask(Pair(4)))
except ClusterStopped as error:
    print("ray.shutdown()" in str(error), ray.is_initialized(), flush=True)
make()
"""
PAUSED = """
cluster = make()
cluster.pause("a")
print("paused", flush=True)
time.sleep(60)
"""

# Each signal goes to the whole process group, as it does from a terminal or from `timeout`.
SIGNALS = """
import os, signal, sys, threading
import ray
from clusterlab import Cluster, Raft

received = []
for number in (signal.SIGTERM, signal.SIGABRT):
    signal.signal(number, lambda number, _: received.append(number))
cluster = Cluster(Raft.group(1), engine="live")
for number in (signal.SIGHUP, signal.SIGUSR1, signal.SIGQUIT):
    signal.signal(number, lambda number, _: received.append(number))
for number in (signal.SIGTERM, signal.SIGABRT, signal.SIGHUP, signal.SIGUSR1, signal.SIGQUIT):
    os.killpg(0, number)
    cluster.put("x", int(number))
    assert received.pop() == cluster.get("x") == number

def shut_down(*_):
    cluster.stop()
    print("stopped", flush=True)
    sys.exit(7)

signal.signal(signal.SIGTERM, shut_down)
cluster.pause("n1")
threading.Timer(0.2, os.killpg, (0, signal.SIGTERM)).start()
cluster.put("x", 0)  # the signal arrives while this waits for Ray
"""


class Program:
    """A Python program that runs in a process group of its own, as in a terminal."""

    def __init__(self, *arguments: str) -> None:
        self.session = uuid.uuid4().hex
        self.process = subprocess.Popen(
            [sys.executable, *arguments],
            cwd=ROOT,
            env={**os.environ, MARK: self.session},
            stdout=subprocess.PIPE,
            stderr=subprocess.PIPE,
            text=True,
            start_new_session=True,
        )

    def wait_for(self, words: str) -> None:
        """Wait for a line with these words."""
        assert self.process.stdout is not None
        assert any(words in line for line in self.process.stdout), self.ends()

    def ends(self) -> tuple[int, str, str]:
        """Wait for its end; returns its exit code and what it has printed since."""
        out, err = self.process.communicate(timeout=300)
        return self.process.returncode, out, err

    def check_that_nothing_is_left(self) -> None:
        left = leaked_processes(self.session, GONE_LIMIT_S)
        assert not left, describe(left)


@pytest.fixture
def start() -> Iterator[Callable[..., Program]]:
    """A function that starts a program, which is ended with the test."""
    made: list[Program] = []

    def start(*arguments: str) -> Program:
        made.append(Program(*arguments))
        return made[-1]

    yield start
    for program in made:
        kill_all(marked_processes(program.session))
        program.process.communicate()


def temporary(program: Program) -> list[Path]:
    return list(Path("/tmp").glob(f"clusterlab-{program.process.pid}-*"))


@pytest.mark.long
def test_a_program_that_exits_normally_leaves_nothing_running_and_prints_nothing(
    start: Callable[..., Program],
) -> None:
    program = start("-c", PROGRAM + STORY + SHUTDOWN)
    code, out, err = program.ends()
    assert (code, err) == (0, "")
    assert out.splitlines() == [
        "answer Pair(left=1, right='first')",
        "answer Pair(left=1, right='second')",
        "old Pair(left=2, right='first')",
        "again Pair(left=3, right='first') 3",
        "True False",  # after ray.shutdown(): a clear error, and Ray isn't restarted implicitly
        "answer Pair(left=1, right='second')",
    ]
    program.check_that_nothing_is_left()
    assert temporary(program) == []


@pytest.mark.extra
def test_ctrl_c_during_the_start_leaves_nothing(start: Callable[..., Program]) -> None:
    program = start("-c", PROGRAM + "make(progress=lambda text: print(text, flush=True))")
    program.wait_for("starting Ray")
    time.sleep(0.7)  # end it at some moment during the start
    os.killpg(program.process.pid, signal.SIGINT)
    assert program.ends()[0] != 0
    program.check_that_nothing_is_left()
    assert temporary(program) == []


@pytest.mark.extra  # another test interrupts a cluster while it starts
def test_ctrl_c_in_the_middle_of_a_command_ends_in_one_line_and_leaves_nothing(
    start: Callable[..., Program],
) -> None:
    program = start("-m", "clusterlab.cli", "run", "raft-failover", "--engine", "live")
    program.wait_for("is elected leader")
    program.process.send_signal(signal.SIGINT)
    code, _, errors = program.ends()
    assert code == 130
    assert errors.startswith("Interrupted.")
    assert "Traceback" not in errors
    program.check_that_nothing_is_left()
    assert temporary(program) == []


@pytest.mark.extra
def test_a_programs_own_signal_handlers_keep_working(start: Callable[..., Program]) -> None:
    program = start("-c", SIGNALS)
    assert program.ends() == (7, "stopped\n", "")
    program.check_that_nothing_is_left()
    assert temporary(program) == []


@pytest.mark.long
def test_killing_the_driver_ends_all_its_processes(start: Callable[..., Program]) -> None:
    program = start("-c", PROGRAM + PAUSED)
    program.wait_for("paused")
    assert len(marked_processes(program.session)) > 4
    program.process.kill()
    program.check_that_nothing_is_left()
    assert temporary(program) == []
