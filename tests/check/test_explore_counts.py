"""The search sees every state and no state twice: against a naive search, and by exact numbers."""

from collections.abc import Callable, Sequence
from typing import Any

import pytest

from clusterlab import Invoke, Raft, explore
from clusterlab.check.properties import always
from clusterlab.check.search.rows import weights_for
from clusterlab.core.node import Node, NodeId, durable
from clusterlab.core.spec import Write
from clusterlab.protocols.paxos import Propose, paxos_cluster
from tests.check.example_nodes import Bump, relays
from tests.check.reference_checker import ReferenceChecker

X, Y = ("p1", Propose("x")), ("p2", Propose("y"))
BUMP = (("a", Bump()),)


# Rows: the world, and the number of states that it has. Drawn worlds are compared with the naive
# search in `test_explore_reductions.py`.
SMALL: list[tuple[Callable[[], Sequence[Node]], str, dict[str, Any], int]] = [
    (relays, "set", {"timers": 2, "invoke": BUMP}, 678),
    (relays, "set", {"timers": 1, "crashes": 1, "restarts": "either"}, 1_819),
    (
        lambda: paxos_cluster(1, 2, 0),
        "multiset",
        {"timers": 0, "partitions": 1, "invoke": [X]},
        178,
    ),
    (lambda: paxos_cluster(1, 2, 0), "multiset", {"timers": 0, "crashes": 1, "invoke": [X]}, 181),
    (lambda: paxos_cluster(2, 1, 0), "set", {"timers": 0, "invoke": [X, Y]}, 508),
    (lambda: Raft.group(2), "set", {"timers": 2}, 383),
    (lambda: Raft.group(2), "fifo", {"timers": 2, "crashes": 1}, 719),
]


@pytest.mark.extra(except_for=["<lambda>-multiset"])
@pytest.mark.parametrize(("nodes", "network", "options", "states"), SMALL)
def test_state_count_matches_a_naive_search(
    nodes: Callable[[], Sequence[Node]], network: str, options: dict[str, Any], states: int
) -> None:
    report = explore(nodes(), network=network, **options)  # type: ignore[arg-type]
    assert report.verdict == "holds", str(report)
    restarts = {"either": ("keep", "lose")}.get(options.get("restarts", "keep"), ("keep",))
    naive = ReferenceChecker(nodes(), network, **{**options, "restarts": restarts})
    assert report.states == naive.states == states
    if "crashes" not in options:  # equivalent crashes are one move here, but several there
        assert report.transitions == naive.transitions


def test_a_state_is_determined_by_its_fields() -> None:
    for capacities in ([5, 3, 1, 4, 1], [1 << 26] * 5 + [1 << 24, 6]):
        weights = weights_for(capacities)
        for at, weight in enumerate(weights[:-1]):
            lighter = zip(capacities[at + 1 :], weights[at + 1 :], strict=True)
            assert weight > sum((capacity - 1) * w for capacity, w in lighter) or weight == 1


def test_fields_that_lie_61_bits_apart_do_not_hash_alike() -> None:
    weights = weights_for([1 << 61, 1 << 26])
    assert len({hash(i * weights[0] + (1000 - i) * weights[1]) for i in range(1000)}) == 1000


class Flag(Node):
    """A node that stores the last value it was given."""

    value: Any = durable(None)

    def on_invoke(self, src: NodeId, m: Invoke) -> None:
        self.value = m.operation.value


def test_1_and_true_are_two_states() -> None:
    """A property also sees the second state, which is not a copy of the first."""
    writes = [("n", Write(1)), ("n", Write(True))]
    number = always("Number", lambda state: state["n"].value is not True)
    assert explore([Flag("n")], invoke=writes).states == 5
    assert explore([Flag("n")], invoke=writes, properties=number).verdict == "violated"
