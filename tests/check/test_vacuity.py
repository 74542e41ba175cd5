"""A property or spec that checked nothing never passes."""

from enum import Enum
from functools import partial

import pytest

from clusterlab import Node, Raft, Timer, durable, explore, volatile
from clusterlab.check.invariants import _built_in_properties, raft
from clusterlab.check.invariants.clients import HISTORY, acknowledged_writes_survive, linearizable
from clusterlab.check.invariants.quorums import read_quorum_values
from clusterlab.check.model.faults import Faults
from clusterlab.check.model.model import Model
from clusterlab.check.properties import always, always_step
from clusterlab.core.errors import ScenarioError
from clusterlab.core.spec import KeyValue
from clusterlab.fuzz.builtin_models.workloads import ANSWERED, store_clients
from clusterlab.fuzz.fuzzer import fuzz, fuzz_model


class ElectionDue(Timer):
    pass


class SelfElected(Node):
    """Every node makes itself the leader of term 1, using names that no built-in property knows."""

    term: int = durable(0)
    mode: str = volatile("follower")

    def on_start(self):
        self.set_timer(ElectionDue(), 10)

    def on_election_due(self, t):
        self.term, self.mode = 1, "leader"


def self_elected_nodes(kind=SelfElected):
    return [kind("a"), kind("b")]


def search(properties, nodes=self_elected_nodes):
    return explore(nodes(), properties=properties)


def fuzz_once(properties, nodes=self_elected_nodes):
    return fuzz(nodes, seeds=range(1), properties=properties, fault_phase_ms=0)


CHECKERS = pytest.mark.parametrize("check", [search, fuzz_once])


@pytest.mark.parametrize("name", sorted(_built_in_properties()))
def test_no_built_in_property_passes_for_a_class_with_other_names(name):
    one = _built_in_properties()[name]
    for check in (fuzz_once,) if one.kind == "eventually" else (search, fuzz_once):
        checks_only_clients = name in ("EveryClientIsAnswered", "ReadsAreFresh")
        if (one.ghost is HISTORY and one.reads == ()) or checks_only_clients:
            assert "VACUOUS" in str(check(one))  # any node could answer clients, but none did
            continue
        with pytest.raises(ScenarioError, match=f"{name} never applied to any node: it looks for"):
            check(one)


@CHECKERS
def test_the_error_names_what_was_looked_for_and_what_the_class_has(check):
    with pytest.raises(ScenarioError) as error:
        check(raft.SAFETY)
    for text in (
        "self.note('leader', term)",
        "`current_term`, `log`",
        "SelfElected are: term, mode",
    ):
        assert text in str(error.value)


@CHECKERS
def test_one_inapplicable_property_is_refused_among_others_that_apply(check):
    applicable = always("Fine", lambda state: all(node.term <= 1 for node in state.nodes))
    assert check(applicable).ok
    with pytest.raises(ScenarioError, match=r"^LogMatching never applied"):
        check((applicable, raft.LOG_MATCHING))


@CHECKERS
def test_a_violation_is_reported_even_if_another_property_is_inapplicable(check):
    nobody = always("Nobody", lambda state: all(node.term == 0 for node in state.nodes))
    assert check((raft.LOG_MATCHING, nobody)).property == "Nobody"


@CHECKERS
@pytest.mark.parametrize(
    "own",
    [
        always("Own", lambda state: all(node.trem <= 1 for node in state.having("trem"))),
        always_step("Own", lambda old, new: getattr(old, "trem", 0) <= getattr(new, "trem", 0)),
    ],
)
def test_a_property_of_your_own_with_a_misspelled_field_is_refused(check, own):
    with pytest.raises(ScenarioError, match="looks for a node with `trem`"):
        check(own)


@CHECKERS
def test_a_class_that_adds_the_note_is_checked(check):
    class Announcing(SelfElected):
        def on_election_due(self, t):
            self.note("leader", 1)

    assert (
        check(raft.ELECTION_SAFETY, partial(self_elected_nodes, Announcing)).property
        == "ElectionSafety"
    )


@CHECKERS
def test_a_role_that_never_equals_leader_is_vacuous(check):
    class Role(Enum):
        FOLLOWER = "follower"
        LEADER = "leader"

    class Enumerated(SelfElected):
        current_term: int = durable(1)
        log: tuple = durable(())
        role: Role = volatile(Role.FOLLOWER)

        def on_election_due(self, t):
            self.role = Role.LEADER

    report = check(raft.AT_MOST_ONE_LEADER_PER_TERM, partial(self_elected_nodes, Enumerated))
    assert not report.ok
    assert "no run had a node whose `role` is 'leader'" in str(report)


@pytest.mark.long
def test_a_search_without_any_election_is_vacuous():
    assert explore(Raft.group(3), properties="ElectionSafety", timers=0).vacuous
    assert explore(Raft.group(3), properties="ElectionSafety", timers=1).ok
    assert explore(Raft.group(3), properties="ElectionSafety", timers=0, allow_vacuous=True).ok


def test_a_search_that_hits_a_limit_still_refuses_an_inapplicable_property():
    with pytest.raises(ScenarioError, match="never applied"):
        explore(self_elected_nodes(), properties="ElectionSafety", depth_max=1)


def test_linearizability_of_an_empty_history_is_vacuous():
    assert search(linearizable(KeyValue())).vacuous


@pytest.mark.parametrize("one", [ANSWERED, acknowledged_writes_survive(read_quorum_values)])
def test_liveness_properties_need_their_fields_too(one):
    with pytest.raises(ScenarioError, match="never applied"):
        fuzz_once(one)


@pytest.mark.parametrize("clients", [None, [SelfElected("idle")]])
def test_a_spec_that_checked_no_operation_does_not_hold(clients):
    report = fuzz_model(
        Model(
            self_elected_nodes, clients=clients, spec=KeyValue(), faults=Faults(fault_phase_ms=0)
        ),
        range(2),
    )
    assert not report.ok
    assert str(report).startswith("VACUOUS: nothing was violated, but the spec KeyValue checked no")


def test_an_active_model_does_not_hide_an_idle_one():
    busy = Model(
        Raft.group, clients=store_clients, spec=KeyValue(), faults=Faults(fault_phase_ms=0)
    )
    idle = Model(Raft.group, spec=KeyValue(), faults=Faults(fault_phase_ms=0))
    assert fuzz_model(busy, range(1), check_determinism=False).ok
    assert not fuzz_model((busy, idle), range(2), check_determinism=False).ok
