"""The state graph that `explore` keeps for a bounded model."""

import pytest

from clusterlab import Message, Node, durable, explore
from clusterlab.check.global_state import GlobalState
from clusterlab.check.properties import always
from clusterlab.check.search import graph_builder
from clusterlab.check.search.report import Report
from clusterlab.core.errors import ScenarioError
from clusterlab.protocols.paxos import Propose, paxos_cluster


def paxos(**options: object) -> Report:
    nodes = paxos_cluster(proposers=1, acceptors=2, learners=1)
    requests = [("p1", Propose("red"))]
    return explore(nodes, invoke=requests, timers=0, keep_graph=True, **options)  # type: ignore[arg-type]


def nothing_is_chosen(state: GlobalState) -> bool:
    return all(node.chosen is None for node in state.having("chosen"))


class Push(Message):
    pass


class FailsOnSecondPush(Node):
    """A node that fails at the second push."""

    pushed: int = durable(0)

    def on_push(self, src: str, m: Push) -> None:
        self.pushed += 1
        assert self.pushed < 2

    def on_start(self) -> None:
        self.send(self.id, Push())


def test_the_graph_has_every_state_and_edges_that_match_the_depths() -> None:
    report = paxos()
    graph = report.graph
    assert graph is not None
    assert len(graph.states) == report.states == 122
    assert graph.open == ()
    assert max(state.depth for state in graph.states) == report.depth
    shortest = {0: 0}
    for edge in sorted(graph.edges, key=lambda edge: graph.states[edge.source].depth):
        shortest.setdefault(edge.target, shortest[edge.source] + 1)
    assert [shortest[at] for at in range(122)] == [state.depth for state in graph.states]
    first = graph.states[0]
    assert set(first.fields) == {"p1", "a1", "a2", "l1"}
    assert first.fields["a1"]["accepted"] is None
    (edge,) = [edge for edge in graph.edges if edge.source == 0]
    assert edge.moves == ("world -> p1 Propose(value='red')",)
    assert "p1 -> a1 Prepare" in graph.states[edge.target].messages[0]


def test_with_symmetry_the_path_goes_along_edges_too() -> None:
    plain = paxos(properties=always("nothing is chosen", nothing_is_chosen)).graph
    found = paxos(
        properties=always("nothing is chosen", nothing_is_chosen), symmetry=("a1", "a2")
    ).graph
    assert plain is not None
    assert found is not None
    assert len(found.path) == len(plain.path)
    assert plain.open, "the search ended before it had followed everything"
    assert len(found.states) < len(plain.states)
    pairs = {(edge.source, edge.target) for edge in found.edges}
    assert set(zip(found.path, found.path[1:], strict=False)) <= pairs


def test_a_violating_step_ends_the_path() -> None:
    report = explore([FailsOnSecondPush("f")], keep_graph=True)
    assert report.verdict == "violated"
    assert report.graph is not None
    assert len(report.graph.path) == len(report.path)
    assert report.graph.last_step == str(report.path[-1])


def test_a_graph_too_large_to_draw_is_rejected(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(graph_builder, "GRAPH_STATES_MAX", 50)
    with pytest.raises(ScenarioError, match="more than 50 states, which is too many to draw"):
        paxos()
    shared = paxos(depth_max=3, workers=2)
    assert shared.graph is not None
    assert "ran in one process" in str(shared)
    assert "ran in one process" not in str(paxos(depth_max=3))
