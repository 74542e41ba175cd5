"""Reconstructing node state along a growing trace."""

import pytest

from clusterlab import Bounds, Faults, Model
from clusterlab.check.explore import explore
from clusterlab.core.node import Message, Node, Timer, durable, volatile
from clusterlab.core.trace import Trace
from clusterlab.protocols.raft import Raft
from clusterlab.replay.reconstruct import Reconstruction
from clusterlab.sim import Simulation
from tests.replay.runs import failover


class Say(Message):
    word: str = "hi"


class Parrot(Node):
    """A node that stores the last word it has heard, and how many there were."""

    word: str = durable("")
    heard: int = volatile(0)

    def on_say(self, src: str, m: Say) -> None:
        self.word = m.word
        self.heard += 1


@pytest.fixture(scope="module")
def run() -> Simulation:
    return failover()


def test_incrementally_followed_nodes_match_the_cluster(
    run: Simulation,
) -> None:
    walk = Reconstruction(run.trace)
    pieces = (walk.until(end) for end in range(0, len(run.trace) + 7, 7))
    newest = {seen.node: seen for piece in pieces for seen in piece}
    assert set(newest) == {*run.servers, *run.clients}
    assert newest["n1"].marks["log"]["committed"] == newest["n1"].fields["commit_index"] > 0
    for name, seen in newest.items():
        assert (seen.whole, seen.dead) == (True, False)
        assert seen.fields == run.state(name)


def test_a_crashed_node_has_only_its_disk(run: Simulation) -> None:
    (crash,) = run.trace.of("kill")
    seen = [seen for seen in Reconstruction(run.trace).until(len(run.trace)) if seen.dead]
    assert [(item.seq, item.node, item.whole) for item in seen] == [(crash.seq, crash.node, False)]
    assert set(seen[0].fields) == {"current_term", "voted_for", "log"}
    assert seen[0].fields["current_term"] >= 1


def test_without_nodes_only_durable_fields_are_known(run: Simulation) -> None:
    copy = Trace(**run.trace.meta)
    copy.events = run.trace.events
    newest = {seen.node: seen for seen in Reconstruction(copy).until(len(copy))}
    assert not newest["n1"].whole
    state = run.state("n1")
    assert newest["n1"].fields == {name: state[name] for name in newest["n1"].fields}
    assert "log" in newest["n1"].fields


def test_a_diverged_node_has_only_its_disk() -> None:
    class Deaf(Parrot):
        def on_say(self, src: str, m: Say) -> None: ...

    trace = Trace()
    for word in ("a", "b"):
        seq = trace.append(0, "p", "deliver", {"src": "q", "msg": Say(word)})
        trace.append(0, "p", "save", {"values": {"word": word}}, seq)
    right = [seen.fields for seen in Reconstruction(trace, [Parrot("p")]).until(9)]
    assert right == [{"word": "a", "heard": 1}, {"word": "b", "heard": 2}]
    seen = list(Reconstruction(trace, [Deaf("p")]).until(9))
    assert [(item.fields, item.whole) for item in seen][1:] == [
        ({"word": "a"}, False),
        ({"word": "b"}, False),
    ]


def test_a_counterexample_includes_its_nodes() -> None:
    bounds = Bounds(goal=lambda state: not state.up, crashes=1)
    report = explore(Model([Parrot("p")], faults=Faults(failures="crash-stop"), bounds=bounds))
    assert report.trace is not None
    last = list(Reconstruction(report.trace).until(len(report.trace)))[-1]
    assert (last.node, last.dead, last.fields) == ("p", True, {"word": ""})


def test_a_disk_that_lied_or_was_damaged_is_followed() -> None:
    cluster = Simulation(Raft.group(3), seed=3)
    cluster.disk_lies("n1")
    cluster.run_until_leader()
    walk = Reconstruction(cluster.trace)
    for happens in (cluster.kill, lambda n: cluster.corrupt_disk(n, "voted_for"), cluster.restart):
        happens("n1")
        newest = {seen.node: seen for seen in walk.until(len(cluster.trace))}
        assert newest["n1"].fields == cluster.state("n1")


class Round(Timer):
    pass


class Gossiper(Node):
    """A node that sends to three random peers in each round, and remembers its choices."""

    peers: tuple[str, ...]
    chosen: tuple[str, ...] = volatile(())

    def on_start(self) -> None:
        self.set_timer(Round(), 10)

    def on_round(self, t: Round) -> None:
        self.set_timer(Round(), 10)
        self.gossip()

    def gossip(self) -> None:
        for _ in range(3):
            self.chosen += (self.choose(self.peers),)
            self.send(self.chosen[-1], Say())


class Blender(Gossiper):
    """A node whose two choices decide one message together."""

    def gossip(self) -> None:
        first, second = self.choose(self.peers), self.choose(self.peers)
        self.chosen += (first, second)
        self.send(first, Say(second))


@pytest.mark.parametrize(("kind", "peers"), [(Gossiper, 2), (Gossiper, 5), (Blender, 6)])
@pytest.mark.parametrize("has_choices", [True, False])
def test_several_choices_in_a_step_are_read_or_inferred(
    kind: type[Gossiper], peers: int, has_choices: bool
) -> None:
    names = tuple(f"p{number}" for number in range(peers))
    cluster = Simulation([kind("g", peers=names), *map(Parrot, names)], seed=1)
    cluster.run(305)
    if not has_choices:
        cluster.trace.choices = None
    walk = Reconstruction(cluster.trace)
    newest = {seen.node: seen for seen in walk.until(len(cluster.trace))}
    assert len(set(newest["g"].fields["chosen"])) == peers
    assert newest["g"].fields["chosen"] == cluster.state("g")["chosen"]
