"""One process that can't be read breaks nothing, isn't killed, and doesn't count as ended."""

import os
import subprocess
import sys
from contextlib import contextmanager

import psutil
import pytest

from clusterlab._runtime import cleanup_process, process_table
from clusterlab._runtime.process_details import describe_process
from clusterlab.cli import system_checks
from clusterlab.cli.system_checks import ProcessInfo
from clusterlab.live.machine import is_alive
from clusterlab.real.members import Members
from clusterlab.runner.limits import Limit, Limits
from clusterlab.runner.monitor import Monitor
from clusterlab.workspace.untouched import possibly_open

pytestmark = pytest.mark.skipif(os.name != "posix", reason="it sets a process's title")

ATTRIBUTES = ("cmdline", "cwd", "name", "status", "ppid", "uids", "username", "open_files")
ATTRIBUTES += ("cpu_times", "memory_info", "memory_full_info", "net_connections", "children")
ERRORS = [
    SystemError("proc_cmdline returned a result with an exception set"),
    OSError(22, "Invalid argument"),
    psutil.AccessDenied(),
    UnicodeDecodeError("utf-8", b"\xff", 0, 1, "invalid start byte"),
    None,
]


@contextmanager
def idle(folder, title="idle"):
    """A process that does nothing in this folder."""
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "bufsize": 0}
    command = ["bash", "-c", "echo; read", title]
    with subprocess.Popen(command, cwd=folder, **pipes) as process:
        process.stdout.readline()
        yield process


@pytest.fixture
def hide(monkeypatch):
    """Return a function after which a process's attributes raise an error, or else are None."""

    def hide_attribute(pid, name, error):
        original = getattr(psutil.Process, name)

        def read(process, *arguments, **options):
            if process.pid != pid:
                return original(process, *arguments, **options)
            if error is not None:
                raise error
            return None

        monkeypatch.setattr(psutil.Process, name, read)

    def hide_attributes(pid, names=ATTRIBUTES, error=ERRORS[0]):
        for name in names:
            hide_attribute(pid, name, error)

    return hide_attributes


@pytest.mark.parametrize("error", ERRORS, ids=lambda error: type(error).__name__)
def test_an_unreadable_process_is_alive_and_left_alone(tmp_path, hide, error):
    (folder := tmp_path / "cluster").mkdir()
    with idle(tmp_path) as other, idle(folder) as server:
        hide(other.pid, error=error)
        hide(server.pid, ["cmdline", "status"], error)
        assert ProcessInfo(other.pid, None, "", "") in system_checks.own_processes()
        assert "Memory" not in describe_process(other.pid, folder, [])
        cleanup_process.clean(str(folder))
        assert (is_alive(other.pid), is_alive(server.pid), folder.exists()) == (True, False, False)


def test_children_are_found_although_psutil_fails_to_list_them(tmp_path, hide):
    command = ["bash", "-c", "exec 3<&0; cat <&3 & echo $!; wait"]
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
    with subprocess.Popen(command, **pipes) as child, idle(tmp_path) as other:
        grandchild = int(child.stdout.readline())
        hide(os.getpid(), ["children"])
        hide(other.pid)
        for recursive, expected in ((False, {child.pid}), (True, {child.pid, grandchild})):
            found = process_table.children(psutil.Process(), recursive=recursive)
            ours = {child.pid, grandchild, other.pid, os.getpid(), os.getppid()}
            assert {process.pid for process in found} & ours == expected


def test_the_lab_of_a_kernel_with_an_unreadable_command_counts_as_open(tmp_path, hide):
    copies = [tmp_path / "open.ipynb", tmp_path / "other" / "closed.ipynb"]
    with idle(tmp_path, "ipykernel") as kernel:
        hide(kernel.pid, ["cmdline"])
        assert possibly_open(copies) == {copies[0]}


def test_all_labs_count_as_open_only_if_a_kernel_is_in_an_unknown_folder(tmp_path, hide):
    copies = [tmp_path / "lab" / "lab.ipynb"]
    with idle(tmp_path) as other, idle(tmp_path, "ipykernel") as kernel:
        hide(other.pid, ["cmdline", "cwd"])
        assert not possibly_open(copies)
        hide(kernel.pid, ["cwd"])
        assert possibly_open(copies) == {*copies}


@pytest.mark.parametrize(
    ("driver", "parent"),
    [
        (ProcessInfo(60, 1, "python", "python"), None),
        (ProcessInfo(60, None, "", ""), 60),
        (ProcessInfo(1, 0, "python3", ""), 1),
        (ProcessInfo(1, None, "", ""), 1),
    ],
)
def test_the_doctor_does_not_advise_killing_a_ray_whose_driver_is_unreadable(driver, parent):
    ray = [ProcessInfo(70, parent, "raylet", ""), ProcessInfo(80, 70, "python", "ray::NodeHost")]
    assert system_checks.orphans([driver, *ray]) == []


def test_the_time_limit_applies_to_an_unreadable_worker(tmp_path, hide):
    with idle(tmp_path) as worker:
        hide(worker.pid)
        monitor = Monitor(Limits(memory_mib=100, cpu_s=100, wall_s=0))
        monitor.start(worker.pid, tracks_children=True)
        worker.wait(60)
        monitor.stop()
    assert monitor.exceeded == Limit.WALL


def test_an_unreadable_server_can_be_killed(hide):
    members = Members(["n1"])
    try:
        members.start("n1", [sys.executable, "-S", "-c", "import signal; signal.pause()"])
        (server,) = members.processes("n1")
        hide(server.pid)
        members.kill("n1")
        assert members.has_exited("n1")
    finally:
        members.stop()
