"""After `mark` or `rewind`, a watched cluster's clock moves only while a call waits for it."""

from concurrent.futures import ThreadPoolExecutor, wait

import pytest

from clusterlab import Cluster, Network, Raft
from clusterlab.core.cluster import control_of
from clusterlab.core.errors import ScenarioError
from tests.views.test_playback import ENGINES, Watched, watched  # noqa: F401 - a fixture


@pytest.fixture
def playing(watched):  # noqa: F811 - the fixture above
    def start(engine):
        view = watched(Raft.group(3), engine)
        view.do("release_clock")
        return view

    return start


def let_time_pass(view, ticks=3):
    for _ in range(ticks):
        view.tick()
        if view.cluster.engine == "sim":
            control_of(view.cluster).pacer._play(37)


def run_cell(view, call, *arguments, meanwhile=lambda: None):
    view.widget._before_use()
    with ThreadPoolExecutor(1) as kernel:
        cell = kernel.submit(call, *arguments)
        try:
            meanwhile()
        finally:
            while wait([cell], timeout=0.005).not_done:
                let_time_pass(view, 1)
    let_time_pass(view)
    return cell.result()


def shown_clock(view):
    return [one["playback"] for one in view.outbox if "playback" in one][-1]


@pytest.mark.long
@pytest.mark.parametrize("engine", ENGINES)
def test_futures_in_separate_cells_start_together_and_last_as_long_as_they_are_run(playing, engine):
    view = playing(engine)
    cluster, leader = view.cluster, view.cluster.leader()
    before = run_cell(view, cluster.mark)
    for restarts in (False, True):
        run_cell(view, cluster.kill, leader)
        if restarts:
            run_cell(view, cluster.restart, leader)
        times = [event.at_ms for event in cluster.trace.of("kill", "restart")]
        assert times == pytest.approx([before.at_ms] * (1 + restarts), abs=0.01)
        assert view.feed.sent == len(cluster.trace), "the view shows these faults"

        run_cell(view, cluster.run, 100)
        kept, length, end_ms = cluster.trace, len(cluster.trace), cluster.now_ms
        assert end_ms == before.at_ms + 100 if engine == "sim" else end_ms >= before.at_ms + 100
        run_cell(view, cluster.roles)
        assert (cluster.now_ms, shown_clock(view)["paused"]) == (end_ms, True)
        run_cell(view, cluster.rewind, before)
        assert len(kept) == length


@pytest.mark.long
def test_a_watched_future_is_the_same_as_an_unwatched_one(monkeypatch):
    def future():
        cluster.put("x", 1)
        cluster.kill(cluster.leader())
        cluster.run_until_leader()
        cluster.run(150)
        return cluster.trace.digest(), cluster.now_ms

    with Cluster(Raft.group(3), engine="sim", network=Network(delay_ms=10)) as cluster:
        cluster.run_until_leader()
        before, unwatched = cluster.mark(), future()
        view = Watched(cluster, monkeypatch)  # it is paused, until the rewind
        cluster.rewind(before)
        run_cell(view, future)
        assert (cluster.trace.digest(), cluster.now_ms) == unwatched


def resume_when_waiting(view):
    while control_of(view.cluster).demand.is_resting:
        view.tick()
    view.do("release_clock")


@pytest.mark.long
@pytest.mark.parametrize("engine", ENGINES)
def test_only_resume_without_a_waiting_cell_lets_the_clock_run_by_itself(playing, engine):
    view = playing(engine)
    cluster, before = view.cluster, view.cluster.mark()
    view.do("release_clock", is_back=True)
    view.do("kill", node=cluster.leader())
    let_time_pass(view)
    assert (cluster.now_ms, shown_clock(view)["resting"]) == (before.at_ms, True)
    view.do("step")
    assert cluster.now_ms > before.at_ms

    run_cell(view, cluster.run, 20, meanwhile=lambda: resume_when_waiting(view))
    end_ms = cluster.now_ms
    let_time_pass(view)
    assert (cluster.now_ms, shown_clock(view)["resting"]) == (end_ms, True)

    view.do("release_clock")
    while cluster.now_ms < end_ms + 20:
        let_time_pass(view)
    assert not shown_clock(view)["paused"]


@pytest.mark.long
@pytest.mark.parametrize("engine", ENGINES)
def test_a_failed_rewind_and_a_rewind_in_the_view_leave_the_clock_running(
    playing, engine, monkeypatch
):
    def refuse(_):
        raise ScenarioError("This run can't go back.")

    view = playing(engine)
    view.do("rewind", **{"from": view.shown})
    monkeypatch.setattr(control_of(view.cluster), "go_back", refuse)
    with pytest.raises(ScenarioError, match="can't go back"):
        view.cluster.rewind(0, keep_actions=False)
    from_ms = view.cluster.now_ms
    let_time_pass(view)
    assert view.cluster.now_ms > from_ms


@pytest.mark.parametrize("is_marked", [False, True])
def test_a_condition_may_read_from_a_playing_simulation(is_marked):
    with Cluster(Raft.group(3), engine="sim") as cluster:
        cluster.play(50)
        if is_marked:
            cluster.mark()
        end_ms = cluster.now_ms + 600
        cluster.run_until(lambda c: c.get("x") is None and c.now_ms > end_ms)
        assert cluster.now_ms > end_ms
        with pytest.raises(ZeroDivisionError):
            cluster.run_until(lambda c: c.now_ms > end_ms + 900 and 1 / 0)
        assert control_of(cluster).pacer.error is None
