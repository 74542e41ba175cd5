"""`clusterlab share` with each kind of experiment."""

import pytest

from clusterlab import cli, run_experiment
from clusterlab.classroom.sharing.room import Room
from clusterlab.experiments import base
from clusterlab.sim import Simulation


@pytest.fixture
def requested(monkeypatch):
    """The engine and the size of each cluster that is asked for. None of them starts."""
    clusters = []

    def refuse(nodes, engine, **options):
        clusters.append((engine, len(nodes)))
        raise KeyboardInterrupt

    monkeypatch.setattr(base, "Cluster", refuse)
    return clusters


def test_a_comparison_shares_its_first_run_with_that_runs_own_network(typed):
    output = typed("share crdt-bandwidth --engine sim --speed 100")
    assert "the class watches the first one" in output
    assert "Correct answer" in output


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


@pytest.mark.parametrize(("option", "speed"), [("", 0.2), ("--speed 0.5", 0.5)])
def test_a_run_of_hours_is_sped_up_unless_the_speed_was_chosen(typed, monkeypatch, option, speed):
    speeds = []
    monkeypatch.setattr(Simulation, "play", lambda _, speed: speeds.append(speed))
    output = typed(f"share kubernetes-without-etcd {option}")
    duration_s = run_experiment("kubernetes-without-etcd", quiet=True).duration_ms / 1000
    assert f"takes about {duration_s / speed / 60:,.0f} minutes" in output
    assert (speeds[0], 200 < duration_s / speeds[-1] <= 300) == (speed, not option)
    assert "Correct answer" in output


@pytest.mark.parametrize(("may", "allowed"), [("look", []), ("vote", ["act"])])
def test_guests_can_act_at_the_end_unless_they_may_only_look(typed, monkeypatch, may, allowed):
    granted = []
    monkeypatch.setattr(Simulation, "play", lambda *_: None)  # its thread would hold up the script
    monkeypatch.setattr(Room, "let", lambda _, permission: granted.append(permission))
    output = typed(f"share raft-failover --engine sim --speed 100 --may {may}")
    assert granted == allowed
    assert ("can now inject faults" in output) == bool(allowed)
