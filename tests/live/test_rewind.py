"""Rewinding real processes, which happens completely or not at all."""

import pytest

from clusterlab.core.cluster import control_of
from clusterlab.core.errors import ScenarioError
from clusterlab.core.rewinding import rewind_to_event
from clusterlab.live.processes import Processes
from clusterlab.live.rewind import end_of_step
from clusterlab.replay.replay import replay
from clusterlab.replay.snapshots import snapshot_after
from tests.insides import engine_of
from tests.rewinding import NAMES, Append, RandomActions, contents, ledgers

pytestmark = [pytest.mark.ray, pytest.mark.long]


@pytest.mark.filterwarnings("ignore::pytest.PytestUnraisableExceptionWarning")  # an interrupt
def test_no_read_shows_a_state_that_the_cluster_never_had():
    with ledgers("live") as cluster:
        assert RandomActions(cluster, seed=1).run(30)["rewind"]


def test_faults_after_a_rewind_land_at_its_moment_and_only_waiting_moves_the_clock():
    with ledgers("live") as cluster:
        cluster.invoke("n1", Append(1))
        moment = cluster.mark()
        cluster.run(50)
        cluster.rewind(moment)
        at_ms = cluster.now_ms
        cluster.kill("n2")
        cluster.restart("n2")
        assert cluster.now_ms == pytest.approx(at_ms, abs=1)
        cluster.run(50)
        end_ms = cluster.now_ms
        assert end_ms >= at_ms + 50
        cluster.kill("n2")
        cluster.restart("n2")
        assert cluster.now_ms == end_ms


def test_a_failed_rewind_leaves_the_old_run_and_no_rewind_leaves_files(tmp_path, monkeypatch):
    def count_files():
        return len([*tmp_path.iterdir(), *engine_of(cluster)._folders.sockets.iterdir()])

    def begin_and_fail(processes, starts):
        monkeypatch.undo()
        processes.begin(starts)
        raise error

    with ledgers("live", directory=tmp_path) as cluster:
        cluster.invoke("n1", Append(1))
        moment, at_first, pids = cluster.mark(), count_files(), control_of(cluster).server_pids()
        cluster.invoke("n1", Append(2))
        before, trace = contents(cluster), cluster.trace
        for error in (OSError("The disk is full"), KeyboardInterrupt()):
            monkeypatch.setattr(Processes, "begin", begin_and_fail)
            now_ms = cluster.now_ms
            with pytest.raises(type(error)):
                cluster.rewind(moment)
            assert (contents(cluster), count_files()) == (before, at_first)
            assert cluster.trace is trace
            assert cluster.now_ms >= now_ms
        cluster.invoke("n1", Append(3))
        assert cluster.state("n1")["values"] == (1, 2, 3)

        cluster.kill("n2")
        cluster.pause("n3")
        cluster.rewind(moment)
        assert contents(cluster) == {"n1": ("up", (1,)), "n2": ("up", ()), "n3": ("up", ())}
        assert (count_files(), cluster.pid("n1")) == (at_first, pids["n1"])
        assert replay(cluster.trace, cluster.trace.nodes).ok


def test_checkpoints_lead_to_the_same_moment_as_a_replay_from_the_start():
    def moment(count, checkpoints):
        snapshot = snapshot_after(trace, count, trace.nodes, 0, checkpoints)
        return [node.state() for node in snapshot.servers], snapshot.disks, snapshot.timers

    with ledgers("live", speed=5) as cluster:
        cluster.invoke("n1", Append(1), limit_ms=60_000)
        cluster.skew("n1", 100, 1.5)
        cluster.run_until(lambda: all(cluster.state(name)["pings"] > 400 for name in NAMES), 1e6)
        cluster.kill("n2")
        cluster.rewind(cluster.mark())
    trace = cluster.trace
    for count in (end_of_step(trace, len(trace) * 3 // 4), len(trace)):
        checkpoints = engine_of(cluster)._collector.checkpoints(count)
        assert checkpoints
        assert moment(count, checkpoints) == moment(count, {})


def test_every_moment_of_the_start_and_of_a_held_clock_can_be_named():
    with ledgers("live") as cluster:
        for count in (3, 1, 0):
            rewind_to_event(control_of(cluster), count, 0)
            cluster.run_until(lambda: all(cluster.state(name)["pings"] for name in NAMES))
            assert len(cluster.trace.of("start")) == len(NAMES)
            assert replay(cluster.trace, cluster.trace.nodes).ok

        control_of(cluster).pacer.hold()
        now_ms = cluster.now_ms
        cluster.invoke("n1", Append(1))
        with pytest.raises(ScenarioError, match="is ambiguous"):
            cluster.rewind(now_ms)
        for keep_actions, values in ((True, (1,)), (False, ())):
            cluster.rewind(now_ms, keep_actions=keep_actions)
            assert (cluster.state("n1")["values"], cluster.now_ms) == (values, now_ms)

        cluster.invoke("n2", Append(2))
        cluster.kill("n2", effects=0)
        control_of(cluster).pacer.release()
        cluster.run_until(lambda: cluster.health("n2") == "dead")
        crash_ms = cluster.trace.of("kill")[0].at_ms
        with pytest.raises(ScenarioError, match="n2 was about to crash"):
            cluster.rewind((now_ms + crash_ms) / 2, keep_actions=True)
