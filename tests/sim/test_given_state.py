"""Nodes start from given durable state on every engine, and a game of one's own has a move."""

import pytest

from clusterlab import (
    Acceptor,
    BadValue,
    Bounds,
    Cluster,
    Model,
    MultiPaxos,
    Node,
    Propose,
    Put,
    Raft,
    ScenarioError,
    Trace,
    always,
    be_the_network,
    durable,
    explore,
    paxos_cluster,
)
from clusterlab.views.cluster_view import ClusterView

LOGS = [[(1, "x=1"), 1, (2, Put("y", 2))], [(1, "x=1"), 1], []]


@pytest.mark.extra(except_for=["sim"])
@pytest.mark.parametrize("engine", ["sim", pytest.param("live", marks=pytest.mark.ray)])
def test_given_logs_survive_a_restart_and_their_commands_are_applied(engine, tmp_path):
    with Cluster(Raft.group(3, logs=LOGS), engine=engine) as cluster:
        cluster.kill("n2")
        assert [entry.term for entry in cluster.state("n2")["log"]][:2] == [1, 1]
        assert (cluster.get("x"), cluster.get("y")) == (1, 2)
        assert cluster.state("n1")["current_term"] > 2
    cluster.trace.save(tmp_path / "run.jsonl")
    assert len(Trace.load(tmp_path / "run.jsonl")) == len(cluster.trace)


def test_the_model_checker_starts_from_given_logs():
    def can_lead(name):
        never = always("never", lambda state: state[name].role != "leader")
        nodes = Raft.group(3, logs=[[1, 1], [1], []])
        bounds = Bounds(timers={"ElectionTimeout": 1}, depth_max=3)
        return explore(Model(nodes, properties=(never,), bounds=bounds)).violation is not None

    assert (can_lead("n2"), can_lead("n3")) == (True, False)


def test_any_class_takes_its_durable_fields_and_an_assigned_log_is_read_too():
    class Counter(Node):
        seen: list = durable([])

    given = [1]
    assert Counter("n1", seen=given).seen == given
    assert Counter("n1", seen=given).seen is not given
    nodes = Raft.group(3, current_term=3)
    nodes[0].log = [1, 1, 2]
    cluster = Cluster(nodes, engine="sim")
    assert [entry.term for entry in cluster.log("n1")] == [1, 1, 2]


@pytest.mark.parametrize(
    ("make", "words"),
    [
        (lambda: Raft.group(3, log="1 1 2"), "list of terms"),
        (lambda: Raft.group(3, log=[[1, 1], [1], []]), "Entry 1 of"),
        (lambda: Raft.group(3, log=[(1, "add")]), "x=1"),
        (lambda: Raft.group(3, log=[2, 1]), "never decrease"),
        (lambda: Raft.group(3, log=[2], current_term=1), "at least 2"),
        (lambda: Raft.group(3, voted_for="S1"), "one of n1, n2, n3"),
        (lambda: Raft.group(logs=[[1], [1], []]), "needs a list of 5 logs"),
        (lambda: Acceptor("a1", learners=(), accepted="Ada"), "a ballot and a value"),
        (lambda: Acceptor("a1", learners=(), promised="3"), "isn't a ballot"),
        (lambda: MultiPaxos.group(3, log=[1, 1]), "can't have the item 1"),
    ],
)
def test_a_mistake_is_refused_at_once(make, words):
    with pytest.raises(BadValue, match=words):
        make()


def test_a_long_log_of_terms_is_drawn_whole():
    cluster = Cluster(Raft.group(3, logs=[[1] * 14 + [7], [1], []]), engine="sim")
    svg = ClusterView(cluster.trace).svg()
    assert svg.count('class="uncommitted"') >= 16
    assert "no-op" not in svg


def test_a_proposal_can_be_submitted_and_undone_in_a_game():
    game = be_the_network(paxos_cluster(), "Agreement")
    game.request("submit", game.position()["requests"][0]["number"])
    game.submit("p2", Propose("Eve"))
    assert len(game.messages) == 6
    game.undo()
    assert [message.src for message in game.messages] == ["p1"] * 3
    with pytest.raises(ScenarioError, match="Send it to p1 or p2"):
        game.submit("a1", Propose("Eve"))


def test_a_write_reaches_a_server_in_a_game_with_a_goal():
    game = be_the_network(Raft.group(1), lambda state: state["n1"].machine == {"x": 1})
    assert not game.position()["requests"], "a puzzle that has moves offers no others"
    game.fire("n1")
    game.submit("n1", Put("x", 1))
    game.deliver("client@n1", "n1")
    assert game.reached


def test_a_game_offers_only_the_faults_that_it_allows():
    game = be_the_network(Raft.group(3), allow=["drop"])
    game.fire("n1")
    assert game.position()["actions"] == ["deliver", "drop"]
    with pytest.raises(ScenarioError, match="can't duplicate"):
        game.duplicate("n1", "n2")
    game.drop("n1", "n2")
