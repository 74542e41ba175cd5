"""A view says whether it shows processes, a simulation or a recording, and which processes."""

import os
import signal
from pathlib import Path

import psutil
import pytest

from clusterlab import Cluster, Raft, be_the_network, show
from clusterlab.core.trace import Trace
from clusterlab.sim import Simulation
from clusterlab.views.feeds.feed import Feed
from clusterlab.views.feeds.lab_game_feed import position_message
from clusterlab.views.hiding import Hidden
from clusterlab.views.page import replay_message
from clusterlab.views.records import records_json
from clusterlab.views.source import Source


@pytest.mark.parametrize(
    ("engine", "count", "running", "recorded"),
    [
        ("live", 5, "5 processes on Ray", "Recording of 5 processes on Ray"),
        ("live", 1, "1 process on Ray", "Recording of 1 process on Ray"),
        ("real", 3, "3 real servers", "Recording of 3 real servers"),
        ("sim", 3, "Simulation", "Recording of a simulation"),
        (None, 3, "Running", "Recording"),
    ],
)
def test_each_engine_has_its_own_header(engine, count, running, recorded):
    assert Source.of(Trace(engine=engine, servers=["n"] * count))[:2] == (running, recorded)


def test_the_static_image_is_called_a_recording():
    view = show(Simulation(Raft.group(3)).trace)
    assert ">Recording of a simulation<" in view.svg()
    assert "<p>Recording of a simulation. Three nodes" in view._static_html()


def first_message(cluster, **options):
    sent = []
    feed = Feed(cluster, sent.append, 1.0, **options)
    feed._stopping = True  # no thread
    feed.open("view")
    return sent[0]


def test_a_simulation_reports_no_processes():
    message = first_message(Simulation(Raft.group(3)), shows_processes=True)
    assert (message["source"]["running"], "pids" in message) == ("Simulation", False)


@pytest.mark.extra
@pytest.mark.ray
def test_a_process_that_is_killed_from_outside_is_replaced_by_a_new_one():
    with Cluster(Raft.group(2), engine="live") as cluster:
        before = first_message(cluster, shows_processes=True)
        assert before["source"]["running"] == "2 processes on Ray"
        assert before["pids"] == {name: cluster.pid(name) for name in cluster.servers}
        assert not {"pids", "details"} & first_message(cluster).keys(), "guests get neither"
        cluster.run_until_leader()
        os.kill(before["pids"]["n1"], signal.SIGKILL)
        cluster.run_until(lambda: cluster.health("n1") == "dead")
        crashed = first_message(cluster, shows_processes=True)
        details = crashed["details"]
        assert (list(crashed["pids"]), list(details["n1"])) == (["n2"], ["Folder", "Files"])
        assert list(details["n2"]) == ["Ray actor", "Memory", "Folder", "Files"]
        assert Path(details["n1"]["Folder"], details["n1"]["Files"].split()[0]).is_file()
        cluster.restart("n1")
        pid = first_message(cluster, shows_processes=True)["pids"]["n1"]
        assert pid != before["pids"]["n1"]
        assert psutil.pid_exists(pid)


def on_ray(builder, hidden=None):
    builder.trace.meta["engine"] = "live"
    processes = {"pids": {"n1": 4211}, "details": {"n1": {"Folder": "/tmp/<b>run"}}}
    message = {**replay_message(builder.trace, chapters=()), **processes}
    return message if hidden is None else hidden.message(message)


@pytest.mark.long
@pytest.mark.browser
def test_a_node_shows_the_pid_that_it_had_at_the_moment_on_display(show_page, builder):
    builder.at(10).set_state("n1", "leader")
    screen = show_page(builder.trace, live=True, message=on_ray(builder), reduced_motion="reduce")
    tags, header = screen.page.locator(".cl-tags"), screen.page.locator(".cl-source:visible")
    assert (header.inner_text(), "PID 4211" in tags.text_content()) == ("5 processes on Ray", True)
    screen.node("n1").hover()
    screen.wait()
    assert "PID 4211\nFolder: /tmp/<b>run" in screen.page.locator(".cl-stage .cl-tip").inner_text()

    def send(at_ms, kind, pids, **data):
        builder.at(at_ms).add("n1", kind, **data)
        batch = {"type": "records", "records": records_json(builder.events[-1:]), "clients": []}
        screen.send_to_page({**batch, "now_ms": at_ms + 10, "pids": pids})
        screen.wait(4_000)

    send(50, "kill", {"n1": 4300}, effects=None)  # the report can be ahead of the events
    assert "PID" not in tags.text_content()
    send(100, "restart", {"n1": 4300}, disk="keep")
    assert "PID 4300" in tags.text_content()
    screen.js("view.goToTime(20)")
    screen.wait()
    assert "PID 4211" in tags.text_content()
    screen.send_to_page({"type": "stopped"})
    screen.wait()
    assert header.inner_text() == "Recording of 5 processes on Ray"
    assert "PID" not in tags.text_content()


@pytest.mark.long
@pytest.mark.browser
def test_pids_are_a_detail_that_can_be_revealed(show_page, builder):
    hidden = Hidden.of("details")
    screen = show_page(builder.trace, live=True, message=on_ray(builder, hidden))
    assert "PID" not in screen.page.locator(".cl-tags").text_content()
    revealed = on_ray(builder, hidden.revealing(["pid"]))
    screen.send_to_page({**revealed, "to": None, "live": True, "now_ms": 0, "run": None})
    screen.wait()
    assert "PID 4211" in screen.page.locator(".cl-tags").text_content()


@pytest.mark.long
@pytest.mark.browser
def test_replays_and_games_have_the_header_too(show_page):
    game = be_the_network(Raft.group(3))
    for message, expected in (
        (position_message(game), "Simulation"),
        (replay_message(game.trace, chapters=()), "Recording of a simulation"),
        (
            {**replay_message(game.trace), "chapters": [{"seq": 0, "text": "Go."}]},
            "Recording of a simulation",
        ),
    ):
        page = show_page(game.trace, message=message).page
        assert page.locator(".cl-source:visible").inner_text() == expected
