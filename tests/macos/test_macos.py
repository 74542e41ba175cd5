"""clusterlab on macOS. On Linux, `imitation.py` imitates the differences."""

import csv

import pytest

from tests.macos import homework
from tests.macos.interpreter import LIKE_MACOS, Interpreter

# The size is bounded so that a broken limit can't exhaust the machine. Each statement is one call
# into C, so that even on a busy machine the watchdog for endless loops can't interrupt it first.
GROWS = "data = b'x' * (1600 << 20); sum(range(10**8))"


@pytest.fixture
def mac(tmp_path):
    return Interpreter(tmp_path, LIKE_MACOS)


def grades(mac, *tasks):
    mac.write({"homework.toml": homework.assignment(*tasks)})
    mac.clusterlab("grade", "class", "--assignment", "homework.toml")
    rows = csv.DictReader((mac.folder / "graded/grades.csv").read_text("utf-8-sig").splitlines())
    return {row["learner"]: row["points"] for row in rows}


def test_the_other_limits_are_set_although_the_memory_limit_is_refused(mac):
    program = """
from resource import *
from clusterlab.runner.limits import Limits, set_kernel_limits
set_kernel_limits(Limits(512, 120), FSIZE=7)
print(getrlimit(RLIMIT_DATA)[0] == 512 << 20, getrlimit(RLIMIT_CPU)[0], getrlimit(RLIMIT_FSIZE)[0])
"""
    assert mac.run("-c", program) == "False 120 7"


@pytest.mark.long
def test_the_doctor_passes_an_exercise_in_a_notebook_and_in_the_grader(mac):
    program = "from clusterlab.cli.system_checks import *; diagnose(); print(try_exercise())"
    assert "status='ok', detail='passes in a notebook and in the grader" in mac.run("-c", program)


@pytest.mark.long
def test_a_correct_answer_passes_without_ray_as_on_an_intel_mac(mac):
    mac.at_startup(f"{LIKE_MACOS}import sys; sys.modules['ray'] = None")
    mac.write({"answer.py": homework.answer()})
    assert "07/hedge passed" in mac.run("answer.py")


@pytest.mark.long
def test_a_correct_project_passes(mac):
    mac.write(homework.project("store"))
    folder = str(mac.folder / "store")
    assert "1 of 1 tests passed" in mac.clusterlab(
        "project", "test", "1/basic_operations", "--folder", folder
    )


@pytest.mark.extra
def test_an_answer_or_a_project_that_grows_is_stopped(mac):
    mac.write({"answer.py": homework.answer(GROWS), **homework.project("store", GROWS)})
    assert "exceeded the memory limit of 1 GB" in mac.run("answer.py")
    printed = mac.clusterlab("project", "test", "1/basic_operations", "--folder", "store", code=1)
    assert "exceeded the memory limit of 1 GB" in printed


@pytest.mark.extra  # other tests here use the grader and the memory limit
def test_the_grader_scores_correct_answers_and_stops_those_that_grow_or_block(mac):
    mac.write(
        {
            "class/Ann Lee/answer.py": homework.answer(),
            **homework.project("class/Ann Lee"),
            "class/Ben/answer.py": homework.answer(GROWS),
            **homework.project("class/Ben", GROWS),
            "class/Cem/answer.py": homework.answer("time.sleep(1000)"),
        }
    )
    assert grades(mac, "07/hedge", "store") == {"Ann Lee": "4", "Ben": "0", "Cem": "0"}
    assert (mac.folder / "graded/private/Ben.html").read_text().count("uses too much memory") == 2
    report = (mac.folder / "graded/Cem.html").read_text()
    assert "Your code blocks" in report or "tried to sleep" in report  # depends on Python's version


@pytest.mark.long
def test_a_worker_that_has_exited_is_cleaned_up(mac):
    program = """
import psutil, time
from clusterlab.exercises.running.subprocess_check import prestart_worker
job = prestart_worker("07/hedge")
psutil.Process(job.popen.pid).kill()
while psutil.Process(job.popen.pid).status() != psutil.STATUS_ZOMBIE:
    time.sleep(0.01)
job.stop()
print(job.popen.returncode)
"""
    assert mac.run("-c", program) == "-9"


@pytest.mark.long
def test_servers_are_found_and_killed_through_a_symlink(mac):
    program = """
import os, socket, subprocess, sys
from clusterlab._runtime.cleanup_process import working_in
from clusterlab.live.machine import available_mib, is_alive
from clusterlab.real.members import Members

with subprocess.Popen(["cat"], cwd=os.environ["TMPDIR"], stdin=subprocess.PIPE) as child:
    assert [process.pid for process in working_in(os.environ["TMPDIR"])] == [child.pid]
assert available_mib() > 0
members = Members(["n1"])
with socket.create_server(("127.0.0.1", 0)) as server:
    port = server.getsockname()[1]
    call = f"import socket; socket.create_connection(('127.0.0.1', {port})).recv(1)"
    members.start("n1", [sys.executable, "-S", "-c", call])
    connection, (_, theirs) = server.accept()
    assert members.connection_owner(theirs, port) == "n1"
    (process,) = members.processes("n1")
    members.kill("n1")
    assert not is_alive(process.pid)
members.stop()
"""
    mac.run("-c", program)


def test_a_batch_larger_than_the_default_socket_buffer_survives_its_sender(mac):
    program = """
from clusterlab.live.transport import Transport
sender, receiver = Transport("a"), Transport("b")
sender.update_peers({"b": ("b", 0)})
sender.send("b", bytes(100_000))
sender.close()
print([len(batch) for _ in range(100) for batch in receiver.receive(0)])
"""
    assert mac.run("-c", program) == "[100000]"


@pytest.mark.long
def test_commands_may_open_many_files_and_look_up_no_host_name(mac):
    program = """
import os
from clusterlab import cli
from clusterlab.project.http_api import Api
cli.main(["project", "start"])
files = [os.dup(1) for _ in range(900)]
Api(1, 0).server_close()
"""
    mac.run("-c", program)


@pytest.mark.long
def test_a_maelstrom_node_passes(mac):
    mac.clusterlab("maelstrom", "new", "python", "echo")
    flags = ["--node-count", "1", "--operation-count", "5", "--init-timeout", "60"]
    printed = mac.clusterlab("maelstrom", "test", "-w", "echo", "--bin", "echo/node.py", *flags)
    assert "verdict: valid" in printed


@pytest.mark.extra
@pytest.mark.ray
def test_a_live_cluster_survives_a_pause_and_a_crash(mac):
    program = """
from clusterlab import Cluster, Get, Put, Raft
with Cluster(Raft.group(3), engine="live") as cluster:
    cluster.invoke("c1", Put("x", "v" * 50_000), limit_ms=60_000)
    cluster.pause(cluster.run_until_leader())
    cluster.recover()
    cluster.kill(cluster.run_until_leader())
    print("length", len(cluster.invoke("c1", Get("x"), limit_ms=60_000)))
"""
    assert "length 50000" in mac.run("-c", program)


@pytest.mark.parametrize("words", [("course", "new"), ("maelstrom", "new", "python")])
def test_a_folder_that_the_finder_has_opened_is_still_empty(words, tmp_path, command):
    folder = tmp_path / "empty"
    folder.mkdir()
    (folder / ".DS_Store").touch()
    command(*words, str(folder))
    assert len([*folder.iterdir()]) > 1
