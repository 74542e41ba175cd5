"""Every engine records what `choose` returned, so that nothing has to be inferred."""

import pytest

from clusterlab import Cluster, Node, Timer, always, explore, volatile
from clusterlab.core.trace import Trace
from clusterlab.replay.explaining.step_history import StepHistory
from clusterlab.replay.reconstruct import Reconstruction
from clusterlab.replay.replay import replay
from clusterlab.replay.snapshots import snapshot_after
from clusterlab.sim.endless import EndlessWorld
from clusterlab.sim.snapshots import snapshot_of, world_from
from clusterlab.sim.world import World
from clusterlab.views.page import trace_snapshot


class Draw(Timer):
    pass


class Lottery(Node):
    """A node whose choices show in no event, so that only a record of them can give its state."""

    tickets: int = 500
    drawn: list[int] = volatile([])

    def on_start(self) -> None:
        self.on_draw(Draw())

    def on_draw(self, t: Draw) -> None:
        self.drawn += [self.choose(range(self.tickets)), self.choose(range(self.tickets))]
        self.set_timer(Draw(), 10)


def assert_reproduces(trace: Trace, drawn: list[int]) -> None:
    replayed = replay(trace, trace.nodes)
    assert replayed.ok, replayed.explain()
    assert replayed.nodes["a"].state()["drawn"] == drawn
    *_, last = Reconstruction(trace, in_place=True).until(len(trace))
    assert last.fields["drawn"] == drawn
    history = StepHistory(trace)
    last_step = history.verified(history.step_of(trace.of("start", "fire")[-1]))
    assert last_step.run().node.state()["drawn"] == drawn


@pytest.mark.parametrize(
    "engine", ["sim", pytest.param("live", marks=[pytest.mark.ray, pytest.mark.long])]
)
def test_choices_among_500_options_survive_a_rewind_and_a_file(engine, tmp_path):
    with Cluster([Lottery("a")], engine=engine) as cluster:
        cluster.run_until(lambda: len(cluster.state("a")["drawn"]) >= 10)
        moment = cluster.mark()
        cluster.run(100)
        discarded = cluster.state("a")["drawn"]
        cluster.rewind(moment)
        kept = cluster.state("a")["drawn"]
        assert len(kept) >= 10
        assert kept == discarded[: len(kept)]
        cluster.run(700)  # enough for replays to stop copying the node
    drawn = cluster.state("a")["drawn"]
    loaded = Trace.load(cluster.trace.save(tmp_path / "run.jsonl"))
    loaded.nodes = (Lottery("a"),)
    for trace in (cluster.trace, loaded, trace_snapshot(cluster.trace)):
        assert_reproduces(trace, drawn)


@pytest.mark.parametrize(
    "take_snapshot",
    [snapshot_of, lambda world: snapshot_after(world.trace, 6, world.trace.nodes, 20)],
    ids=["of a world", "from a trace"],
)
def test_a_run_that_continues_from_a_snapshot_has_the_earlier_choices(take_snapshot):
    world = World([Lottery("a")])
    world.advance_to(50)
    future = world_from(take_snapshot(world), seed=1)
    future.trace.nodes = world.trace.nodes
    future.advance_to(100)
    assert_reproduces(future.trace, future.state("a")["drawn"])


def test_a_counterexample_has_the_choices_of_the_model_checker():
    @always("nobody wins")
    def nobody_wins(state):
        return list(state["a"].drawn) != [2, 1]

    report = explore([Lottery("a", tickets=3)], properties=[nobody_wins])
    assert_reproduces(report.trace, [2, 1])


def test_an_endless_world_forgets_its_choices_with_its_events():
    world = EndlessWorld([Lottery("a")])
    world.advance_to(50)
    assert world.trace.choices
    world.take_events()
    assert not world.trace.choices
