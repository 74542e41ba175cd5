"""Each Multi-Paxos invariant rejects a violating state and explains it with the relevant values."""

from typing import Any

import pytest

from clusterlab.check.global_state import GlobalState, NodeView, global_state_of
from clusterlab.check.invariants import multi_paxos as promises
from clusterlab.check.properties import Property
from clusterlab.core.message import pack
from clusterlab.core.quorum import Flexible
from clusterlab.core.spec import Put
from clusterlab.protocols.multi_paxos import MultiPaxos
from clusterlab.protocols.multi_paxos.messages import CHOSEN, Command, Snapshot
from clusterlab.protocols.paxos import Ballot, Proposal

X, Y = (Command(f"c-{value}", 1, Put("x", value)) for value in "xy")
B1, B2 = Ballot(1, "n1"), Ballot(2, "n2")
ONE = (Proposal(B1, X),)
DONE = {"log": ONE, "executed": 1, "promised": B1, "machine": {"x": "x"}}
DONE["sessions"] = {"c-x": (1, None)}
EMPTY: dict[str, Any] = {"machine": {}}


def replicas(*fields: dict[str, Any], **options: Any) -> GlobalState:
    """The state of a cluster with these fields at its replicas."""
    nodes = MultiPaxos.group(len(fields), **options)
    for node, values in zip(nodes, fields, strict=True):
        for name, value in {**EMPTY, **values}.items():
            setattr(node, name, value)
    return global_state_of({node.id: node for node in nodes})


INVALID: list[tuple[Property, GlobalState, str]] = [
    (promises.AGREEMENT, replicas(DONE, {**DONE, "log": (Proposal(B2, Y),)}, {}),
     "disagree on slot 1"),
    (promises.AGREEMENT, replicas(DONE, {"learned": {1: Y}}, {}), "disagree on slot 1"),
    (promises.AGREEMENT,
     replicas(*({"snapshot": Snapshot(5, pack({"x": v}), pack({}))} for v in "xy")),
     "different snapshots at slot 5"),
    (promises.ONE_VALUE_PER_BALLOT, replicas({"log": ONE}, {"log": (Proposal(B1, Y),)}),
     "ballot 1.n1 has two values"),
    (promises.CHOSEN_IS_KEPT, replicas(DONE, {}, {}),
     "n2 and n3 could elect a leader"),
    (promises.PROMISED_COVERS_ACCEPTED, replicas({"log": (Proposal(B2, X),), "promised": B1}),
     "higher than its promised ballot 1.n1"),
    (promises.NO_HOLES, replicas({"log": (None, *ONE), "executed": 2}), "slot 1 is empty"),
    (promises.NO_HOLES, replicas({"executed": 2}), "which is not in its log"),
    (promises.EXECUTED_IN_ORDER, replicas({**DONE, "machine": {"x": "y"}}),
     "but it has {'x': 'y'}"),
]  # fmt: skip
VALID: list[tuple[Property, GlobalState]] = [
    *((one, replicas(DONE, DONE, {})) for one in promises.SAFETY if one.kind == "always"),
    # A server also holds the slots that its snapshot covers.
    (promises.CHOSEN_IS_KEPT, replicas(DONE, {"snapshot": Snapshot(3, pack({}), pack({}))}, {})),
    # Values that are known to be chosen need no promise.
    (promises.PROMISED_COVERS_ACCEPTED, replicas({"log": (Proposal(CHOSEN, X),)})),
    # Chosen twice, executed once.
    (promises.EXECUTED_IN_ORDER, replicas({**DONE, "log": (*ONE, *ONE), "executed": 2})),
]


@pytest.mark.parametrize(("prop", "state", "expected"), INVALID)
def test_a_violation_is_explained_with_its_values(
    prop: Property, state: GlobalState, expected: str
) -> None:
    answer = prop.predicate(state)

    assert isinstance(answer, str)
    assert expected in answer


@pytest.mark.parametrize(("prop", "state"), VALID)
def test_valid_states_satisfy_the_invariants(prop: Property, state: GlobalState) -> None:
    assert prop.predicate(state) is True


def test_every_phase_1_quorum_must_have_a_chosen_value() -> None:
    names = ("n1", "n2", "n3", "n4")
    rules = Flexible.of_sizes(names, phase_1=3, phase_2=2)

    assert promises.CHOSEN_IS_KEPT.predicate(replicas(DONE, DONE, {}, {}, quorums=rules)) is True
    assert promises.CHOSEN_IS_KEPT.predicate(replicas(DONE, {}, {}, {}, quorums=rules)) is not True


def views(before: dict[str, Any], after: dict[str, Any]) -> list[NodeView]:
    return [NodeView(replicas(fields)["n1"]._node) for fields in (before, after)]


@pytest.mark.parametrize(
    ("before", "after", "expected"),
    [
        ({"promised": B2}, {"promised": B1}, "decreased from 2.n2 to 1.n1"),
        ({"log": ONE}, {}, "has forgotten that it accepted"),
        ({"log": (Proposal(B2, Y),)}, {"log": ONE}, "and then"),
        ({"snapshot": Snapshot(5, None, None)}, {}, "moved back to slot 0"),
    ],
)
def test_an_acceptors_ballots_never_decrease(
    before: dict[str, Any], after: dict[str, Any], expected: str
) -> None:
    assert expected in str(promises.ACCEPTOR_MONOTONIC.predicate(*views(before, after)))
    covered = {"snapshot": Snapshot(1, pack({}), pack({}))}
    assert promises.ACCEPTOR_MONOTONIC.predicate(*views({"log": ONE}, covered)) is True
    executed = promises.EXECUTED_MONOTONIC.predicate(*views({"executed": 2}, {"executed": 1}))
    assert "decreased from 2 to 1" in str(executed)
