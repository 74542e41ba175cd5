"""The calls that a learner tries first work, and a slip is refused before any handler runs."""

import re

import pytest

from clusterlab import (
    BadValue,
    Cluster,
    EngineUnavailable,
    HandlerRaised,
    Membership,
    MultiPaxos,
    Network,
    OperationUnknown,
    PrimaryBackup,
    Propose,
    Put,
    QuorumStore,
    Raft,
    ScenarioError,
    UnknownName,
    charts,
    check_linearizability,
    faults,
    paxos_cluster,
)
from clusterlab.core.delays import Sometimes
from clusterlab.core.quorum import Flexible
from clusterlab.core.trace import Trace
from clusterlab.fuzz.scenario import play_scenario
from clusterlab.live.ray_start import load_ray
from clusterlab.protocols.raft.membership import AddLearner, AddServer
from clusterlab.replay.replay import replay
from clusterlab.sim import Simulation
from clusterlab.views.records import describe_link_faults, record


def start(nodes):
    return Cluster(nodes, engine="sim")


def test_every_fault_refuses_a_missing_leader():
    cluster = start(Raft.group(3))
    for kind in (
        faults.Kill,
        faults.Restart,
        faults.Pause,
        faults.Resume,
        faults.Isolate,
        faults.Skew,
        faults.DiskLies,
    ):
        with pytest.raises(UnknownName, match="run_until_leader"):
            cluster.apply(kind(cluster.leader()))


@pytest.mark.parametrize(
    ("nodes", "slip", "advice"),
    [
        (Raft.group, lambda c: c.put("x", 1, at=c.leader()), "run_until_leader"),
        (Raft.group, lambda c: c.put("x", 1, node="n1"), "at='n1'"),
        (Raft.group, lambda c: c.put("n2", "x", 1), "at='n2'"),
        (Raft.group, lambda c: c.kill("n1", "n2"), "again for n2"),
        (Raft.group, lambda c: c.skew("n1", "5"), "Use a number"),
        (Raft.group, lambda c: c.crash("n1"), "kill('n1')"),
        (Raft.group, lambda c: c.now, "now_ms"),
        (Raft.group, lambda c: c.delete("x"), "put('x', None)"),
        (Raft.group, lambda c: c.drop("n1", to="n2"), "drop('n1', 'n2'"),
        (Raft.group, lambda c: charts.scatter([(1, 2)], "x", "y"), "named columns"),
        (Raft.group, lambda c: c.add_server("n6"), "Membership.group"),
        (Raft.group, lambda c: c.add_server(Raft.group(6)[-1]), "Membership.group"),
        (Raft.group, lambda c: c.invoke("n1", AddServer("n2")), "Membership.group"),
        (Raft.group, lambda c: charts.roles({"a": c}), "one call for each run"),
        (Membership.group, lambda c: c.invoke("n1", AddServer("n9")), "add_server('n9')"),
        (Membership.group, lambda c: c.submit("n1", AddLearner("n8")), "no server 'n8'"),
        (paxos_cluster, lambda c: c.put("x", 1), "invoke('p1', Propose(value))"),
        (paxos_cluster, lambda c: c.submit("p1", "Ada"), "Propose(value)"),
        (paxos_cluster, lambda c: c.invoke("a1", Propose(1)), "p1 or p2"),
        (paxos_cluster, lambda c: c.log("a1"), "state('a1')"),
    ],
)
def test_a_slip_changes_nothing_and_names_the_fix(nodes, slip, advice):
    cluster = start(nodes())
    before = len(cluster.trace), cluster.pending()
    with pytest.raises((ScenarioError, TypeError, AttributeError), match=re.escape(advice)):
        slip(cluster)
    assert (len(cluster.trace), cluster.pending()) == before


@pytest.mark.parametrize(
    ("settings", "advice"),
    [
        ({"order": "vectors"}, "'vector'"),
        ({"w": 5}, "pass n=5"),
        ({"w": "all"}, "a number"),
        ({"R": 1}, "Did you mean r"),
    ],
)
def test_an_invalid_setting_is_refused_at_once(settings, advice):
    with pytest.raises((BadValue, TypeError), match=advice):
        QuorumStore.group(5, **settings)


def test_a_subclass_may_add_options_and_use_guessed_names():
    class Mine(QuorumStore):
        order: str = "clock"

    class Helpers:
        def crash(self):
            return "mine"

    class Extended(Simulation, Helpers):
        pass

    assert Extended(Mine.group(3, order="mine")).crash() == "mine"


def test_our_own_handler_is_not_for_the_user_to_fix():
    with pytest.raises(HandlerRaised, match="check the settings"):
        start([Raft("n9", members=("n1",))])


@pytest.mark.parametrize("nodes", [PrimaryBackup.pair(), QuorumStore.group(2, r=1, w=1)])
def test_both_sides_of_a_partition_accept_writes(nodes):
    cluster = start(nodes)
    cluster.partition("n1")
    cluster.put("x", 1, client="n1")
    cluster.invoke("n2", Put("x", 2))
    assert [cluster.get("x", at=server) for server in cluster.servers] == [1, 2]
    assert not check_linearizability(cluster).ok


@pytest.mark.parametrize("protocol", [Raft, MultiPaxos])
def test_a_local_client_follows_a_redirect_only_while_its_server_could(protocol):
    cluster = start(protocol.group(3))
    leader = cluster.run_until_leader()
    follower, other = (server for server in cluster.servers if server != leader)
    cluster.put("x", 1, at=follower)
    for server in (leader, other):
        cluster.link(follower, server, block=True)
    with pytest.raises(OperationUnknown, match=f"{follower} can't reach"):
        cluster.invoke(follower, Put("x", 2), limit_ms=700)
    assert cluster.log(leader)[-1].operation == Put("x", 1)
    cluster.heal()
    assert cluster.get("x", at=follower) == 2


@pytest.mark.parametrize(
    "engine", ["sim", pytest.param("live", marks=[pytest.mark.ray, pytest.mark.extra])]
)
def test_a_new_server_takes_over_from_a_removed_one(engine):
    with Cluster(Membership.group(1), engine=engine) as cluster:
        cluster.put("x", 1)
        cluster.add_server("n2")
        cluster.add_server(Membership.group(2)[1])  # it has joined already
        cluster.remove_server("n1")
        cluster.isolate("n2")
        assert cluster.get("x", at="n2") == 1
        assert Put("x", 1) in [entry.operation for entry in cluster.log("n2") if entry.committed]
    assert replay(cluster.trace, cluster.trace.nodes).ok


def test_a_chart_takes_a_cluster():
    cluster = start(Raft.group(1))
    cluster.put("x", 1)
    for chart in (charts.roles, charts.latency):
        assert chart(cluster).data == chart(cluster.trace).data


def test_a_scenario_takes_the_name_of_a_property():
    assert play_scenario("nodes p1 p2 a1 a2 a3 l1", paxos_cluster(), "Agreement").violation is None


def test_a_script_that_hides_ray_is_named(tmp_path, monkeypatch):
    (tmp_path / "ray.py").touch()
    monkeypatch.syspath_prepend(tmp_path)
    with pytest.raises(EngineUnavailable, match=r"ray\.py hides"):
        load_ray()


def test_a_request_to_one_server_ends_only_when_its_client_has_given_up(monkeypatch):
    """A slow engine has time to foresee the timeout. The write must not succeed after the heal."""
    monkeypatch.setattr("clusterlab._runtime.waiting.LOOK_AHEAD_S", (0, 0))
    cluster = Cluster(Raft.group(3), engine="sim")
    cluster.put("seat", "Ada")
    old_leader = cluster.leader()
    cluster.partition([old_leader])
    cluster.run(50)
    with monkeypatch.context() as patch:
        patch.setattr("clusterlab._runtime.waiting.Wait.why_hopeless", lambda *_: "It can't.")
        with pytest.raises(OperationUnknown, match="before its client gave up"):
            cluster.put("seat", "Bob", at=old_leader)
    cluster.heal()
    cluster.run(1000)
    assert cluster.get("seat") == "Ada"


@pytest.mark.parametrize(
    ("options", "value"),
    [({"r": 1}, "old"), ({"r": 2}, "new"), ({"r": 1, "synchronize_ms": 300}, "new")],
)
def test_a_stale_replica_catches_up_when_the_manual_says_so(options, value):
    cluster = Cluster(QuorumStore.group(3, w=1, **options), engine="sim")
    cluster.put("x", "old")
    cluster.run(100)
    cluster.partition(["n3"])
    cluster.put("x", "new", at="n1")
    cluster.run(100)
    cluster.heal()
    for server in 5 * cluster.servers:
        cluster.get("x", at=server)
    cluster.run(3000)
    assert [version.value for version in cluster.state("n3")["versions"]["x"]] == [value]


def test_a_timeout_names_a_partition_between_the_servers():
    cluster = Cluster(Raft.group(4), engine="sim")
    cluster.partition(["n1", "n2"])
    with pytest.raises(OperationUnknown, match="n1 can't reach n3, n4"):
        cluster.invoke("c1", Put("x", 1), limit_ms=500)


def test_a_timeout_without_a_fault_points_to_the_elections():
    nodes = Raft.group(3, election_timeout_ms=(10, 20))
    cluster = Cluster(nodes, engine="sim", network=Network(delay_ms=50, loss=0.05))
    with pytest.raises(OperationUnknown, match=r"while election \d+ is in .* 5% .* Check that the"):
        cluster.invoke("c1", Put("x", 1), limit_ms=500)


def test_a_slot_that_was_learned_shows_no_invented_ballot():
    cluster = start(MultiPaxos.group(3))
    cluster.put("x", 1)
    cluster.kill(leader := cluster.leader())
    cluster.put("x", 2)
    cluster.restart(leader)
    cluster.run(2000)
    assert "chosen" in [str(entry.term) for entry in cluster.log(leader)]
    assert cluster.history[-1].call == Put("x", 2)


def test_quorum_sizes_lead_to_the_call_that_takes_them():
    with pytest.raises(BadValue, match="of_sizes"):
        Flexible(2, 2)
    with pytest.raises(TypeError, match="override has_quorum"):
        paxos_cluster(acceptors=5, quorum=2)


def test_a_new_network_for_a_running_cluster_is_refused():
    with pytest.raises(ScenarioError, match=r"link\('n1'"):
        start(Raft.group(3)).network = Network(loss=0.9)


def test_a_smaller_raft_quorum_ends_in_the_protocol_s_own_check():
    class TwoAreEnough(Raft):
        quorum = 2

    cluster = start(TwoAreEnough.group(5))
    cluster.partition(["n1", "n2"])
    cluster.put("seat", "Ada", at="n1")
    cluster.put("seat", "Bob", at="n5")
    cluster.heal()
    with pytest.raises(HandlerRaised, match="broken one of its rules"):
        cluster.run(2000)


def test_a_guessed_result_names_the_call_that_has_it():
    cluster = start(Raft.group(3))
    submitted = cluster.submit("c1", Put("x", 1))
    assert not submitted
    with pytest.raises(AttributeError, match=re.escape("history[-1].value")):
        _ = submitted.result
    cluster.run(1000)
    with pytest.raises(AttributeError, match="`value`"):
        _ = cluster.history[-1].result


def test_a_link_takes_a_distribution_as_the_network_does(tmp_path):
    cluster = start(Raft.group(2))
    cluster.link("n1", "n2", delay_ms=Sometimes(20, 30, share=0.5))
    cluster.put("x", 1)
    trace = Trace.load(cluster.trace.save(tmp_path / "run.jsonl"))
    (changed,) = trace.of("link")
    sends = (e for e in trace.of("send") if e.seq > changed.seq and e.node == "n1")
    assert {round(e.data["delay_ms"]) for e in sends if e.data["dst"] == "n2"} == {20, 30}
    assert record(changed)["data"]["delay_ms"] == "25 ms on average"
    assert describe_link_faults(changed.fault) == ["takes 25 ms on average"]
