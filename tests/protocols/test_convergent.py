"""Replicas that have exchanged their state converge, and no write is lost.

Source of the data types: Shapiro, Preguiça, Baquero and Zawirski 2011 (both papers).
"""

from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from clusterlab import Client, Cluster, CompareAndSet, Network, Put
from clusterlab.core.errors import OperationFailed
from clusterlab.core.spec import Add, Get, Read
from clusterlab.course.lab_13_convergence.exercises import SET
from clusterlab.exercises.unit_tests import GeneratedTests
from clusterlab.protocols.active_active import AddItem
from clusterlab.protocols.client import Refused, Request
from clusterlab.protocols.clocks import CommitWaitStore
from clusterlab.protocols.convergent import ConvergentStore, Registers
from clusterlab.protocols.crdt.counters import Counter, GrowOnlyCounter
from clusterlab.protocols.crdt.operations import NumberedOperationCounter
from clusterlab.protocols.crdt.sets import (
    LastWriterSet,
    ObservedRemoveSet,
    RemoveItem,
    VectorSet,
)
from clusterlab.protocols.dynamo import Version
from clusterlab.sim import Simulation
from tests.protocols.bench import Bench

MERGE = ConvergentStore.merge


@st.composite
def states(draw: st.DrawFn) -> Registers:
    """A strategy for states of a replica, with versions that have seen some of the others."""
    registers = []
    for key in draw(st.lists(st.sampled_from("xyz"), unique=True)):
        counts = st.dictionaries(st.sampled_from("abc"), st.integers(1, 3), min_size=1)
        vectors = {tuple(sorted(one.items())) for one in draw(st.lists(counts, min_size=1))}
        versions = tuple(Version(f"v{v}", (len(v), "c", 1), v) for v in sorted(vectors))
        registers.append((key, versions))
    return MERGE((), tuple(registers))


@pytest.mark.long
@given(states(), states(), states())
def test_merge_is_commutative_associative_and_idempotent(a, b, c) -> None:
    assert MERGE(a, b) == MERGE(b, a)
    assert MERGE(MERGE(a, b), c) == MERGE(a, MERGE(b, c))
    assert MERGE(a, a) == a


def test_a_duplicate_request_after_a_crash_is_not_a_new_write() -> None:
    """The duplicate may have been in flight for longer than the replica was down."""
    old, new = Request(1, Put("x", "old")), Request(2, Put("x", "new"))
    replica = Bench(ConvergentStore.group(1)[0]).receive("c", old, new).restart()
    ((_, versions),) = replica.receive("c", old).node.payload
    assert [version.value for version in versions] == ["new"]
    replica.receive("c", Request(3, CompareAndSet("x", None, 1)))
    assert "without agreement" in replica.only(Refused).reason


# --- data types that merge ---


@pytest.mark.long
def test_version_vectors_are_equivalent_to_tombstones() -> None:
    """In every order of messages; steps by hand speak of one representation."""
    for look in (one for one in SET.checks if not isinstance(one, GeneratedTests)):
        finding = look(VectorSet, lambda _: None)
        assert finding.ok, finding.explanation


@pytest.mark.parametrize("node", [GrowOnlyCounter, Counter, NumberedOperationCounter])
def test_nothing_is_lost_or_duplicated_despite_network_faults_and_crashes(node: Any) -> None:
    bad = Network(loss=0.1, duplicate=0.1, reorder=0.1)
    with Cluster(node.group(3), engine="sim", network=bad) as cluster:
        for number in (1, 2, 3):
            likes = (Add(1),) * 20
            cluster.add_client(
                Client(f"c{number}", servers=(f"n{number}",), workload=likes, retry_ms=50)
            )
        cluster.run(150)
        cluster.kill("n2")
        cluster.run(150)
        cluster.restart("n2")
        cluster.run(8_000)
        assert len(cluster.history.ok()) == 60
        assert {cluster.state(server)["shown"] for server in cluster.servers} == {60}


@pytest.mark.parametrize("node", [ObservedRemoveSet, VectorSet, LastWriterSet])
def test_deltas_are_equivalent_to_the_full_state(node: Any) -> None:
    with Cluster(node.group(3, send_deltas=True, gossip_ms=60_000), engine="sim") as cluster:
        for item in ("tea", "milk", "salt"):
            cluster.invoke("n1", AddItem(item))
            cluster.run(50)
        cluster.invoke("n2", RemoveItem("milk"))
        cluster.run(50)
        assert {cluster.state(one)["shown"] for one in cluster.servers} == {("salt", "tea")}


def test_reads_return_the_items_and_invalid_operations_are_refused() -> None:
    with Cluster(ObservedRemoveSet.group(2), engine="sim") as cluster:
        for item in ("tea", "milk"):
            cluster.invoke("c1", AddItem(item))
        cluster.run(500)
        assert cluster.invoke("c1", Read()) == ("milk", "tea")
    with (
        Cluster(GrowOnlyCounter.group(2), engine="sim") as cluster,
        pytest.raises(OperationFailed, match="only grows"),
    ):
        cluster.invoke("c1", Add(-1))


# --- which of two writes is the later one ---


def test_settling_waits_for_the_last_of_a_burst_of_writes() -> None:
    """Each gets a later time than the one before, so the last is ahead of the clock."""
    cluster = Simulation(CommitWaitStore.group(2))
    error_ms = CommitWaitStore.uncertainty_ms
    cluster.skew("n1", error_ms)
    cluster.skew("n2", -error_ms)
    for number in range(20):
        cluster.submit("n1", Put("x", number))
    cluster.run_until(lambda: len(cluster.history.ok()) == 20, 1_000)
    cluster.invoke("n2", Put("x", "later"))
    cluster.run(100)
    assert [cluster.invoke(name, Get("x")) for name in ("n1", "n2")] == ["later", "later"]
