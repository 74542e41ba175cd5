"""`clusterlab share` with each kind of experiment."""

from collections import Counter
from contextlib import suppress
from itertools import count
from types import SimpleNamespace

import pytest

from clusterlab import cli, run_experiment
from clusterlab.classroom.sharing import terminal
from clusterlab.classroom.sharing.room import Room
from clusterlab.core.cluster import control_of
from clusterlab.core.errors import ScenarioError
from clusterlab.experiments import base, known
from clusterlab.sim import pace
from clusterlab.sim.player import Player


@pytest.fixture
def requested(monkeypatch):
    """The engine and the size of each cluster that is asked for. None of them starts."""
    clusters = []

    def refuse(nodes, engine, **options):
        clusters.append((engine, len(nodes)))
        raise KeyboardInterrupt

    monkeypatch.setattr(base, "start_cluster", refuse)
    return clusters


@pytest.fixture(autouse=True)
def _without_waiting(monkeypatch):
    """Keep the stops of slow motion, but don't wait for them."""
    monkeypatch.setattr(pace, "cooperative_sleep", lambda _: None)
    monkeypatch.setattr(pace, "time", SimpleNamespace(monotonic=count().__next__))


def shareable():
    for name, experiment in known().items():
        with suppress(ScenarioError):
            terminal._check_can_be_shared(experiment())
            marks = (
                ()
                if name in ("failover-lag", "raft-figure-8")
                else pytest.mark.extra(release_only=True)
            )
            yield pytest.param(name, marks=marks)


@pytest.mark.parametrize("name", list(shareable()))
def test_the_answer_agrees_with_the_runs_that_follow_a_slow_vote(monkeypatch, name):
    shown, polls, show = [], [], Room.show

    def note(room, cluster, *arguments):
        show(room, cluster, *arguments)
        polls.append(room.votes[-1])
        assert not polls[-1].open
        if cluster not in shown:
            shown.append(cluster)

    def wait(*_):
        for cluster in shown:
            if getattr(cluster, "pacer", None):  # it would run on while the teacher talks
                control_of(cluster).advance_to(cluster.now_ms + 12_000)
        return ""

    monkeypatch.setattr(Room, "show", note)
    monkeypatch.setattr(terminal, "_wait", wait)
    monkeypatch.setattr(terminal._Demo, "keep_running", lambda _: False)
    terminal.run(name, "127.0.0.1", 0, "vote", engine="sim")

    experiment = known()[name]()
    outcome, question = experiment.run(engine="sim"), experiment.prediction
    expected = list(outcome.traces.values()) or [outcome.trace]
    traces = [getattr(run, "trace", run) for run in shown]  # a recording is only a trace
    assert Counter(map(story, traces)) == Counter(map(story, expected))
    assert polls[0].options[polls[0].revealed] == question.options[question.shown_by(outcome)]


def story(trace):
    """The events that every trace has, even if it was recorded without its messages."""
    return tuple((e.at_ms, e.node, e.kind) for e in trace.of("invoke", "return", "note", "kill"))


@pytest.mark.parametrize(
    ("name", "expected"), [("partial-results", ("live", 6)), ("ecs-rolling-update", ("sim", 4))]
)
def test_ray_gets_only_small_and_short_runs(command, requested, monkeypatch, name, expected):
    monkeypatch.setenv("CLUSTERLAB_ENGINE", "live")
    command("share", name, code=cli.INTERRUPTED)
    assert requested == [expected]


@pytest.mark.parametrize(
    ("name", "reason"),
    [("speed-up", "has no cluster to watch"), ("cassandra-fifty-faults", "needs real servers")],
)
def test_an_experiment_that_cannot_be_shared_says_why(command, name, reason):
    assert reason in command("share", name, code=cli.USAGE)


@pytest.mark.long
@pytest.mark.parametrize(("option", "speed"), [("", 0.2), ("--speed 0.5", 0.5)])
def test_a_run_of_hours_is_sped_up_unless_the_speed_was_chosen(typed, monkeypatch, option, speed):
    speeds = []
    monkeypatch.setattr(
        Player, "start_pacer", lambda player, *_: speeds.append(player.cluster().speed)
    )
    output = typed(f"share kubernetes-without-etcd {option}")
    duration_s = run_experiment("kubernetes-without-etcd", quiet=True).duration_ms / 1000
    assert f"takes about {duration_s / speed / 60:,.0f} minutes" in output
    assert speeds[-1] == speed if option else 200 < duration_s / speeds[-1] <= 300
    assert "Correct answer" in output


@pytest.mark.long
@pytest.mark.parametrize(("may", "allowed"), [("look", []), ("vote", ["act"])])
def test_guests_can_act_at_the_end_unless_they_may_only_look(typed, monkeypatch, may, allowed):
    granted = []
    monkeypatch.setattr(
        Player, "start_pacer", lambda *_: None
    )  # its thread would hold up the script
    monkeypatch.setattr(Room, "let", lambda _, permission: granted.append(permission))
    output = typed(f"share raft-failover --engine sim --speed 100 --may {may}")
    assert granted == allowed
    assert ("can now inject faults" in output) == bool(allowed)
