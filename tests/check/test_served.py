"""`served` says that no running node waits forever, however often it asks."""

import pickle

import pytest

from clusterlab import WORLD, Faults, Message, Model, Node, ScenarioError, explore, served, volatile
from clusterlab.core.history import Invoked, Returned
from clusterlab.fuzz import fuzz_model


class Ask(Message):
    pass


class Grant(Message):
    pass


class Desk(Node):
    """Grants every request, except that it grants only the first one of the node `snubs`."""

    snubs: str = ""
    has_snubbed: bool = volatile(False)

    def on_ask(self, src, m):
        if src != self.snubs or not self.has_snubbed:
            self.send(src, Grant())
        self.has_snubbed |= src == self.snubs


class Customer(Node):
    """Makes its next request in the step in which it is served."""

    is_waiting: bool = volatile(False)

    def on_start(self):
        self.is_waiting = True
        self.send("desk", Ask())

    def on_grant(self, src, m):
        self.note("GRANTED")
        self.on_start()


@served("NoStarvation", note="GRANTED", within_ms=300)
def NO_STARVATION(node):  # noqa: N802
    return node.is_waiting


def shop(prop=NO_STARVATION, snubs=""):
    nodes = [Desk("desk", snubs=snubs), Customer("a"), Customer("b")]
    faults = Faults(links="reliable", failures="none", fault_phase_ms=100)
    return Model(nodes, properties=prop, faults=faults)


def fuzz(model):
    return fuzz_model(model, seeds=range(2), workers=1, progress=False)


def test_nodes_that_are_served_pass_although_somebody_always_waits():
    assert fuzz(shop()).ok


def test_the_fuzzer_names_a_node_that_was_served_once_and_then_starves():
    violation = fuzz(shop(snubs="b")).violation
    assert violation.property == "NoStarvation"
    assert violation.explanation.endswith(", b is still waiting")


def test_a_field_that_no_node_has_is_an_error():
    with pytest.raises(ScenarioError, match="is_wating"):
        fuzz(shop(served("Typo", lambda node: node.is_waiting and node.is_wating)))


def test_a_check_in_which_nobody_waits_is_vacuous():
    assert "no run had a node that waits" in str(fuzz(shop(served("Idle", lambda node: False))))


def test_a_decorated_function_can_be_sent_to_a_worker():
    assert pickle.loads(pickle.dumps(NO_STARVATION)) is NO_STARVATION  # noqa: S301


def test_the_model_checker_agrees_with_the_fuzzer():
    assert explore(shop()).ok
    assert explore(shop(snubs="b")).explanation.endswith("forever, and b is still waiting")


def test_a_client_is_served_by_each_result_although_it_always_has_an_operation():
    class Eager(Customer):
        def on_start(self):
            self.send(WORLD, Invoked(Ask()))
            super().on_start()

        def on_grant(self, src, m):
            self.send(WORLD, Returned("ok"))
            self.on_start()

    answered = served("Answered", lambda node: node.is_waiting, within_ms=300)
    model = Model([Desk("desk"), Eager("a")], properties=answered, faults=shop().faults)
    assert explore(model).ok
    assert fuzz(model).ok
