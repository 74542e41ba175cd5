"""Seeded random actions against the playback's state machine, with a clock that the test moves."""

import random

import pytest

from clusterlab import Cluster, Network, Raft
from clusterlab.core.cluster import control_of
from clusterlab.views.claims import facts_of, false_parts, frame_at
from clusterlab.views.feeds.playback import BEHIND_S_MAX, LAG_S, State
from tests.views.test_playback import TICK_S, Watched

ACTIONS = (
    *("hold_clock", "release_clock", "release_clock", "step", "skip", "speed", "request", "heal"),
    *("kill", "restart", "restart", "isolate", "cell", "reload", "load"),
)


class Bench(Watched):
    """A view of a simulation on a machine on which each step of a held clock takes `step_s`."""

    def __init__(self, seed, monkeypatch):
        network = Network(delay_ms=(10, 30))
        cluster = Cluster(Raft.group(5), engine="sim", seed=seed, network=network)
        cluster.run_until_leader()
        super().__init__(cluster, monkeypatch)
        self.playback, self.pacer, self.step_s = self.feed.playback, control_of(cluster).pacer, 0.0
        move_to = self.pacer.move_to

        def move_slowly(at_ms):
            self.now_s += self.step_s * (at_ms >= self.pacer.next_due_ms())
            move_to(at_ms)

        self.pacer.move_to = move_slowly

    def tick(self, count=1):
        for _ in range(count):
            if not control_of(self.cluster).pacer.is_held:
                control_of(self.cluster).pacer._play(
                    1000 * TICK_S * control_of(self.cluster).pacer.speed
                )
            super().tick()

    def false_claims(self):
        """Return what the caption says that the picture doesn't. Its messages may have arrived."""
        if (moment := self.playback._captions.current) is None:
            return []
        trace = self.cluster.trace
        facts = facts_of(frame_at(trace, len(trace) - 1, self.feed.drawings))
        return [part for part in false_parts(moment.chapter.claim, facts) if "sends" not in part]


@pytest.mark.long
@pytest.mark.extra(except_for=["0", "1", "2"])
@pytest.mark.parametrize("seed", range(20))
def test_the_screen_tells_the_truth_after_any_actions(seed, monkeypatch):
    rng, view = random.Random(seed), Bench(seed, monkeypatch)
    cluster, trace, is_paused, is_open = view.cluster, view.cluster.trace, True, True
    for _ in range(60):
        node, before_ms = rng.choice(cluster.servers), cluster.now_ms
        match action := rng.choice(ACTIONS):
            case "hold_clock" | "release_clock" | "step" | "skip" | "request" | "heal":
                view.do(action)
                is_paused = action in ("hold_clock", "step") or (
                    is_paused and action != "release_clock"
                )
            case "kill" | "restart" | "isolate":
                view.do(action, node=node, shown=view.shown)
            case "speed":
                view.do(action, speed=rng.choice([0.25, 1]))
            case "cell":
                view.widget._before_use()
                rng.choice([cluster.kill, cluster.restart, cluster.restart])(node)
            case "reload":
                is_open = not is_open
                view.do("ready" if is_open else "bye", view="page")
            case "load":
                view.step_s = rng.choice([0, 0, 0.2])
        assert cluster.now_ms == before_ms or action == "step"
        hidden_lag_s = 0.0
        for _ in range(rng.choice([1, 3, 20])):
            from_s, from_ms, was = view.now_s, cluster.now_ms, view.playback.describe()
            view.tick()
            shown, passed_ms = view.playback.describe(), cluster.now_ms - from_ms
            assert (shown["paused"], cluster.trace) == (is_paused, trace)
            assert view.pacer.is_held == (view.playback.state is not State.RUNNING)
            assert passed_ms == 0 if is_paused else passed_ms >= 0
            assert not view.false_claims()
            assert shown["slow"] or is_paused or not shown["caption"]
            if not (is_paused or was["slow"] or shown["slow"]):
                hidden_lag_s += view.now_s - from_s - passed_ms / shown["speed"] / 1000
        assert hidden_lag_s <= 2 * LAG_S + view.step_s
    cluster.stop()


@pytest.fixture
def busy(monkeypatch):
    """A running cluster on a machine that needs half a second for each step."""
    view = Bench(0, monkeypatch)
    view.step_s = 0.5
    view.do("release_clock")
    yield view
    view.cluster.stop()


def test_a_busy_machine_shows_slow_motion_and_soon_lets_the_cluster_run(busy):
    busy.tick(3)
    assert busy.playback.describe() == {
        "paused": False,
        "resting": False,
        "slow": True,
        "speed": 1,
        "caption": None,
    }
    from_s = busy.now_s
    while busy.playback.state is State.LAGGING:
        busy.tick()
    assert busy.playback.state is State.RUNNING
    assert busy.now_s - from_s < BEHIND_S_MAX + 1


def test_skip_lets_the_cluster_run_whatever_the_cell_does_next(busy):
    busy.tick(3)
    busy.do("skip")
    busy.cluster.kill(busy.cluster.leader())
    for _ in range(20):
        busy.tick()
        assert busy.playback.state is State.RUNNING


def test_each_request_gets_its_captions_on_a_busy_machine(busy):
    busy.do("request")
    busy.do("request")
    for words in ("appends #1 Ada", "#1 Ada as committed", "appends #2 Bob"):
        busy.until(words)
    busy.until("#2 Bob as committed")
