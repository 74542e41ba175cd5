"""Tests for documented behavior of the system models that the experiments don't cover.

`tests/experiments/test_catalog.py` runs those.
"""

import pytest

from clusterlab import Client, Put
from clusterlab.core.errors import OperationUnknown, ScenarioError
from clusterlab.protocols.systems.cassandra import CassandraNode
from clusterlab.protocols.systems.hosts import Host
from clusterlab.protocols.systems.kubernetes import Apply, ControlPlane
from clusterlab.protocols.systems.mongodb import ReplicaSetMember
from clusterlab.sim import Simulation


def client(name: str, servers: tuple[str, ...]) -> Client:
    return Client(name, servers=servers, retry_ms=60_000)


@pytest.mark.parametrize(
    ("level", "dead", "is_answered"),
    [
        ("ALL", 0, True),
        ("ALL", 1, False),
        ("QUORUM", 1, True),
        ("QUORUM", 2, False),
        ("ONE", 2, True),
        ("ONE", 3, False),
        ("ANY", 3, True),
    ],
)
def test_a_cassandra_level_sets_how_many_replicas_must_be_up(
    level: str, dead: int, is_answered: bool
) -> None:
    nodes = CassandraNode.group(4, write=level)
    homes = nodes[0].preference_list("x")
    [coordinator] = {node.id for node in nodes} - set(homes)
    with Simulation(nodes) as cluster:
        cluster.add_client(client("c", (coordinator,)))
        for name in homes[:dead]:
            cluster.kill(name)
        if is_answered:
            cluster.put("x", 1, "c")
        else:
            with pytest.raises(OperationUnknown):
                cluster.put("x", 1, "c")
        # At every consistency level, all replicas have the write in the end.
        for name in homes[:dead]:
            cluster.restart(name)
        cluster.run(30_000)
        found = [cluster.state(name)["versions"]["x"][0].value for name in homes]
        assert found == [1, 1, 1]


def test_an_unknown_level_gets_a_clear_error() -> None:
    with pytest.raises(ScenarioError, match="no level 'SOME'"):
        CassandraNode.group(3, write="SOME")


@pytest.mark.parametrize(
    ("level", "replies"),
    [("LOCAL_QUORUM", 2), ("each_quorum", 2), ("Local One", 1), ("local-quorum", 2), ("all", 3)],
)
def test_a_level_needs_the_replies_of_one_data_center(level: str, replies: int) -> None:
    node = CassandraNode.group(3, write=level, read=level)[0]
    assert (node.w, node.r) == (replies, replies)


def test_with_an_arbiter_a_voting_majority_is_not_a_data_majority() -> None:
    members = ReplicaSetMember.group(3, arbiters=("n3",), w="majority")
    with Simulation(members, client=client) as cluster:
        primary = cluster.run_until_leader()
        assert primary != "n3"
        cluster.put("x", 1)
        cluster.kill("n1" if primary == "n2" else "n2")
        cluster.run(30_000)
        assert cluster.leader() == primary, "the primary can reach the arbiter"
        with pytest.raises(OperationUnknown):
            cluster.invoke("c1", Put("x", 2))
        assert cluster.state("n3")["log"] == ()


def test_a_stateful_set_takes_one_step_at_a_time() -> None:
    machines = ("w1", "w2")
    nodes = [ControlPlane("k", hosts=machines), *(Host(name, manager="k") for name in machines)]
    with Simulation(nodes) as cluster:
        pods: list[list[tuple[str, int]]] = [[]]

        def steps(replicas: int, version: int) -> list[list[tuple[str, int]]]:
            del pods[:-1]
            cluster.invoke("k", Apply("db", replicas, version, "StatefulSet"))
            for _ in range(200):
                cluster.run(500)
                seen = sorted((u.name, u.version) for u in cluster.state("k")["units"] if u.ready)
                if seen != pods[-1]:
                    pods.append(seen)
            return pods[1:]

        zero, one, two = ("db-0", 1), ("db-1", 1), ("db-2", 1)
        assert steps(3, 1) == [[zero], [zero, one], [zero, one, two]]
        assert steps(2, 1) == [[zero, one]]
        new = ("db-1", 2)
        assert steps(2, 2) == [[zero], [new], [("db-0", 2), new]]
