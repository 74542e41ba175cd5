"""A wait that can't succeed fails early and suggests a fix, if the caller asks for that."""

import re

import pytest

from clusterlab import Cluster, Message, Node, Put, Raft, volatile
from clusterlab._runtime import waiting
from clusterlab.core.cluster import BaseCluster, control_of
from clusterlab.core.errors import LimitReached, OperationUnknown, ScenarioError
from clusterlab.core.requests import OPERATION_LIMIT_MS
from clusterlab.protocols.replication import Asynchronous

pytestmark = pytest.mark.usefixtures("no_look_ahead_limit")


@pytest.fixture
def five() -> BaseCluster:
    """A simulated cluster of five nodes with a leader and a client."""
    cluster = Cluster(Raft.group(5), engine="sim")
    cluster.put("x", 1)
    return cluster


def failed_wait(cluster: BaseCluster, what: str = "a new leader") -> str:
    old = cluster.leader()
    with pytest.raises(LimitReached) as caught:
        cluster.run_until(lambda c: c.leader() not in (None, old), what=what, fail_fast=True)
    return str(caught.value)


def test_crashed_nodes_are_named_with_a_restart_that_helps(five: BaseCluster) -> None:
    leader = five.leader()
    for node in sorted(five.servers, key=lambda node: node != leader)[:3]:
        five.kill(node)
    dead = sorted(node for node in five.servers if five.health(node) == "dead")
    assert failed_wait(five) == (
        f"{dead[0]}, {dead[1]} and {dead[2]} are down, so no leader can be elected. "
        f'Restart {dead[0]} with `cluster.restart("{dead[0]}")`.'
    )
    five.restart(dead[0])
    five.run_until_leader()


@pytest.mark.long
def test_partitions_and_pauses_are_named(five: BaseCluster) -> None:
    leader = five.leader() or ""
    here, *others = [node for node in five.servers if node != leader]
    five.partition([leader, here], others)
    five.pause(others[0])
    with pytest.raises(LimitReached) as caught:
        five.run_until(
            lambda c: c.leader() in others, what="a leader among the three", fail_fast=True
        )
    message = str(caught.value)
    assert message.startswith(
        f"{others[0]} is paused and the network is partitioned ({leader} {here} | "
    )
    assert message.endswith(f'Resume {others[0]} with `cluster.resume("{others[0]}")`.')


def test_a_prediction_that_takes_too_long_leaves_the_usual_timeout(five, monkeypatch):
    monkeypatch.setattr("clusterlab.sim.lookahead.TIME_LIMIT_S", -1.0)
    for node in five.servers[:3]:
        five.kill(node)
    with pytest.raises(LimitReached, match="Timed out after 500 ms"):
        five.run_until(lambda c: len(c.state("n4")["log"]) > 50, 500, fail_fast=True)


def test_a_healthy_leader_is_not_replaced() -> None:
    pair = Cluster(Asynchronous.group(2, manager_options={"failure_timeout_ms": 300}), engine="sim")
    assert pair.run_until_leader() == "n1"
    assert failed_wait(pair, "n2 to take over") == (
        "Every node is up and reachable, so the wait for n2 to take over would never end. "
        'Crash the current leader with `cluster.kill("n1")`.'
    )


def test_a_wait_for_a_click_is_not_cut_short(five: BaseCluster) -> None:
    with pytest.raises(LimitReached, match="after 500 ms waiting for a crash"):
        five.run_until(lambda c: bool(c.trace.of("kill")), 500, "a crash", fail_fast=True)
    with pytest.raises(LimitReached, match="after 500 ms waiting for a pause"):
        five.run_until(lambda c: c.health("n2") == "paused", 500, "a pause", fail_fast=True)


@pytest.mark.extra
def test_waits_fail_early_and_print_progress_during_playback(
    five: BaseCluster, monkeypatch: pytest.MonkeyPatch
) -> None:
    messages: list[str] = []
    monkeypatch.setattr(waiting, "QUIET_S", 0.0)
    monkeypatch.setattr(waiting.ProgressLine, "show", lambda _, text: messages.append(text))
    five.play(1)
    try:
        five.run(30)
        for node in five.servers[:3]:
            five.kill(node)
        monkeypatch.setattr(waiting, "LOOK_AHEAD_S", (0.0, 5.0))
        with pytest.raises(LimitReached, match="n1, n2 and n3 are down"):
            five.run_until(
                lambda c: len(c.state("n4")["log"]) > 50, what="fifty writes", fail_fast=True
            )
        with pytest.raises(OperationUnknown, match=r"retrying for a while\. n1, n2 and n3 are"):
            five.put("x", 2)
        five.run(10)
    finally:
        five.stop()
    assert re.fullmatch(r"Waiting for 30 ms of cluster time: \d s so far\.", messages[0])


def test_an_operation_that_has_not_reached_its_client_is_not_given_up(five):
    wait = waiting.waiting_for(control_of(five), five.clients[0], OPERATION_LIMIT_MS)
    five.submit(five.clients[0], Put("x", 2))
    assert wait.why_hopeless(OPERATION_LIMIT_MS) is None


@pytest.mark.parametrize("takes_cluster", [False, True])
def test_a_condition_never_sees_the_future_by_default(five, takes_cluster):
    for node in five.servers[:3]:
        five.kill(node)
    times = []

    def record(cluster):
        times.append(cluster.now_ms)
        return False

    with pytest.raises(LimitReached, match="Not running: n1, n2, n3"):
        five.run_until(record if takes_cluster else lambda: record(five), limit_ms=300)
    assert times == sorted(times)
    assert times[-1] == five.now_ms


def test_fail_fast_leaves_the_real_cluster_in_the_present(five):
    times = []

    def record(cluster):
        times.append((cluster.now_ms, five.now_ms))
        return False

    with pytest.raises(LimitReached):
        five.run_until(record, limit_ms=300, fail_fast=True)
    assert max(simulated for simulated, _ in times) > five.now_ms
    assert max(real for _, real in times) == five.now_ms


def test_fail_fast_needs_a_condition_that_takes_the_cluster(five):
    with pytest.raises(ScenarioError, match="must take the cluster"):
        five.run_until(lambda: False, fail_fast=True)


def test_a_value_instead_of_a_function_is_refused(five):
    with pytest.raises(ScenarioError, match="needs a function"):
        five.run_until(five.leader() == "n9")


def test_waiting_for_a_leader_says_if_no_status_has_a_role():
    class Quiet(Raft):
        def status(self):
            return {}

    with pytest.raises(LimitReached, match=r"No node's status\(\) has a role"):
        Cluster(Quiet.group(3), engine="sim").run_until_leader()


def test_a_forecast_knows_the_messages_that_wait_at_a_paused_node():
    class Hi(Message):
        pass

    class Greeter(Node):
        is_greeted: bool = volatile(False)

        def on_start(self):
            if self.id == "a":
                self.send("b", Hi())

        def on_hi(self, src, m):
            self.is_greeted = True

    cluster = Cluster([Greeter("a"), Greeter("b")], engine="sim")
    cluster.pause("b")
    cluster.run(50)
    with pytest.raises(LimitReached, match="Resume b with"):
        cluster.run_until(lambda c: c.state("b")["is_greeted"], fail_fast=True)
