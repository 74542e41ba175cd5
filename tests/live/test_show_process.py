"""The commands that `show_process` prints work in a shell, on the finale's combined class."""

import re
import subprocess

import pytest

from clusterlab import Buy, Cluster, show_process
from clusterlab.course.lab_33_your_own_raft import assembly
from clusterlab.course.shop import count_tickets
from clusterlab.exercises.feedback import Feedback
from tools.labs.notebooks import path_of

pytestmark = [pytest.mark.ray, pytest.mark.long]


def run_printed_command(capsys):
    printed = capsys.readouterr().out
    command = re.search(r"(?m)^    ((?:kill|ls) .*)", printed)[1]
    return printed, subprocess.check_output(command, shell=True, text=True)  # noqa: S602


def test_the_learners_raft_survives_the_printed_kill_commands(capsys, monkeypatch):
    monkeypatch.chdir(path_of("solutions", "33").parent)
    monkeypatch.setattr(assembly, "check", lambda name, _: Feedback(name, True, ""))
    server = assembly.my_raft()
    assert "You wrote 6 of the 6 methods" in capsys.readouterr().out
    with Cluster(server.group(3), engine="live", speed=0.5) as shop:
        for seat in range(1, 5):
            assert shop.invoke("west", Buy(seat, "Ada"))
        show_process(shop, *shop.servers)
        run_printed_command(capsys)
        # A crash enters the trace once its disk has been checkpointed, which removes two files.
        shop.run_until(lambda: len(shop.trace.of("kill")) == len(shop.servers))
        assert {*shop.roles().values()} == {"crashed"}
        for node in shop.servers:
            show_process(shop, node)
            printed, listing = run_printed_command(capsys)
            assert "current_term: " in printed
            assert f"{node}.sqlite" in listing
        shop.recover()
        assert not shop.invoke("east", Buy(4, "Bob"))
        assert count_tickets(shop).lost == []
