"""What the checkers and `Model` do for ordinary algorithms, tried on those of the shelf."""

from dataclasses import replace

import networkx as nx
import pytest

from clusterlab import WORLD, Cluster, Model, Node, ScenarioError, always, deep_search, fuzz_model
from clusterlab.shelf.algorithms import (
    chandy_lamport,
    chang_roberts,
    echo_election,
    ricart_agrawala,
)


def test_a_property_sees_the_messages_that_wait_at_a_paused_node():
    def has_all_money(state):
        in_flight = (sent.msg.amount for sent in state.messages if sent.src != WORLD)
        return sum(node.balance for node in state.nodes) + sum(in_flight) == 300

    payments = [(src, chandy_lamport.Pay("p3", 1)) for src in ("p1", "p2")] * 10
    model = replace(chandy_lamport.MODEL, invoke=payments, properties=has_all_money)
    report = fuzz_model(model, range(30))
    assert report.ok, report.explain()


def test_the_model_checker_submits_every_operation():
    """The snapshot is the third operation, so a search with two of them never takes one."""
    lines = deep_search(chandy_lamport.MODEL, runs=6).models
    assert lines[0].startswith("3 servers, 0 crashes: no safety violation in all")


def test_a_method_that_a_subclass_replaces_is_no_gap_in_the_test():
    harmless = always("HasUid", lambda state: all(node.uid for node in state.nodes))
    report = deep_search(replace(chang_roberts.BROKEN, properties=harmless), runs=2)
    assert report.explain().startswith("Safety HELD")


def test_an_iterator_as_a_setting_is_refused_because_only_one_step_could_read_it():
    graph = nx.Graph([("a", "b")])
    with pytest.raises(ScenarioError, match=r"Pass `neighbors=tuple\(...\)`"):
        Model([echo_election.Process(name, neighbors=graph.neighbors(name)) for name in graph])


def test_a_graphs_number_as_a_receiver_is_told_apart_from_the_id_that_prints_alike():
    class Numbered(chang_roberts.Process):
        successor: int

    ring = [Numbered(str(a), uid=a, successor=b) for a, b in ((0, 1), (1, 0))]
    report = fuzz_model(replace(chang_roberts.MODEL, nodes=ring), [0])
    assert "to 1, but a node's ID is always a string" in report.violation.explanation


def test_an_operation_for_a_node_without_on_invoke_is_refused_with_the_handler_to_write():
    with pytest.raises(ScenarioError, match=r"Define `on_invoke\(self, src, m\)`"):
        replace(chang_roberts.MODEL, invoke=[("p1", ricart_agrawala.Acquire())])


def test_an_operation_is_not_sent_to_the_handler_of_an_algorithms_own_request():
    class WithoutInvoke(Node):
        on_request = ricart_agrawala.Process.on_request

    cluster = Cluster([WithoutInvoke("p1")], engine="sim")
    with pytest.raises(ScenarioError, match=r"Define `on_invoke.* your own Request"):
        cluster.submit("p1", ricart_agrawala.Acquire())


def test_an_error_in_a_models_file_names_its_line(tmp_path, monkeypatch, command):
    (tmp_path / "typo_in_model.py").write_text("NAMES = ()\nFIRST = NAMES[0]\n", encoding="utf-8")
    monkeypatch.syspath_prepend(tmp_path)
    assert "line 2: `FIRST = NAMES[0]`" in command("check", "typo_in_model:MODEL", code=2)
