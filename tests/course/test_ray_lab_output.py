"""What lab 32 shows while an experiment runs: the workers' prints, and what it waits for."""

from types import SimpleNamespace

import pytest

from clusterlab.course.lab_32_ray import prints, waits
from clusterlab.course.lab_32_ray.monitor import RUNNING, Console
from clusterlab.course.lab_32_ray.prints import Prints
from clusterlab.course.lab_32_ray.ray_state import Actor


@pytest.fixture
def log(tmp_path):
    def append(pid, text, stream="out"):
        with (tmp_path / f"worker-ab12-ffffffff-{pid}.{stream}").open("ab") as file:
            file.write(text if isinstance(text, bytes) else text.encode())

    return append


def test_new_prints_are_shown_with_their_task_or_actor(tmp_path, log):
    log(6, ":task_name:earlier\nfrom an earlier experiment\n")
    log(7, ":job_id:01\n:actor_name:NodeProcess\n")
    reader = Prints(tmp_path)
    log(7, "from a live cluster\n")
    log(8, ":job_id:01\n:task_name:total\none\n\nno newline:task_name:pay\n" + "é")
    log(9, b":actor_name:Server\n[2026-01-02 03:04:05,678 E 9 10] a.cc:1: x\n\xff\n", "err")
    assert reader.read() == [
        "(total pid=8) one",
        "(total pid=8) ",
        "(total pid=8) no newline",
        "(Server pid=9) \ufffd",
    ]
    assert reader.read(is_last=True) == ["(pay pid=8) é"]
    assert reader.used_workers == {8}


def test_a_flood_of_prints_is_cut_off(tmp_path, log):
    reader = Prints(tmp_path)
    log(8, "again\n" * 2 * prints.LINES_MAX)
    assert reader.read() == [*["(pid=8) again"] * prints.LINES_MAX, prints.TOO_MUCH]


def test_prints_never_share_a_line_with_the_progress_or_each_other(capsys, monkeypatch):
    monkeypatch.setattr("clusterlab._runtime.waiting.ipython_shell", object)
    console = Console()
    console.begin_stage(RUNNING)
    console.write("from the driver")
    console.update()
    console.print_line("from a task")
    console.update()
    console.clear()
    text = capsys.readouterr().out
    assert text.count(RUNNING) == 2
    visible = [line.rpartition("\r")[2] for line in text.split("\n")]
    assert visible == ["from the driver", "from a task", ""]


@pytest.mark.parametrize(
    ("state", "titles", "expected"),
    [
        ("RESTARTING", ["total"], "waiting for Server to start"),
        ("ALIVE", ["Server.work", "total", "total", "IDLE"], "running Server.work, total"),
        ("ALIVE", ["Server", ""], "waiting for a worker to start"),
        ("ALIVE", ["Server", "IDLE", "NodeProcess.invoke"], ""),
    ],
)
def test_the_progress_line_names_what_the_workers_do(state, titles, expected):
    assert (
        waits.activity([Actor("a", "Server", state, 1, "m", 1)], dict(enumerate(titles)))
        == expected
    )


def test_only_requests_that_fit_on_no_machine_are_reported():
    state = SimpleNamespace(
        free=lambda: [{"CPU": 1.0}, {"CPU": 1.0}],
        total=lambda: {"CPU": 3.0},
        requests=lambda: [{"CPU": 1.0}, {}, {"GPU": 1.0}],
        placement_groups=lambda: {
            "a": {"state": "PENDING", "bundles": {0: {"CPU": 2.0}, 1: {"CPU": 2.0}}},
            "b": {"state": "CREATED", "bundles": {0: {"CPU": 1.0}}},
        },
    )
    assert waits.shortages(state) == {
        "A task or an actor is waiting for 1 GPU, but the cluster has 0 GPUs, with 0 GPUs free.",
        "A placement group is waiting for 4 CPUs, but the cluster has 3 CPUs, with 2 CPUs free.",
    }
