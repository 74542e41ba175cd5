"""A handler error crashes the node, is recorded in the trace, and reaches the caller."""

import pytest

from clusterlab import Cluster, Network, Node, Raft
from clusterlab.core.errors import HandlerRaised, NodeError, OperationUnknown
from clusterlab.core.faults import Kill, Link
from clusterlab.sim import Simulation
from tests.insides import engine_of
from tests.sim.nodes import Client, Fragile, Lost, Number, Peer, Server, Store, got

STEADY = Network(delay_ms=(10, 10))


def test_a_handler_that_raises_crashes_its_node_and_reports_the_line() -> None:
    nodes = [Fragile("f"), Peer("a", to=("f", "b"), count=5), Peer("b")]
    sim = Simulation(nodes, network=STEADY)
    with pytest.raises(HandlerRaised) as caught:
        sim.run(1000)
    sentence = str(caught.value)
    assert sentence.startswith(
        "Fragile f raised ValueError (three is too many) while handling Number(number=3) from a "
        "in on_number, line "
    )
    assert sentence.endswith("Fix the handler, because this would crash a real node.")
    assert isinstance(caught.value.__cause__, ValueError)
    (error,) = sim.trace.of("error")
    assert (error.node, error.at_ms, error.data) == ("f", 40.0, {"error": sentence})
    assert error.cause is not None
    assert sim.trace[error.cause].data["msg"] == Number(3)
    assert sim.health("f") == "dead"
    sim.run(1000)
    assert got(sim, "b", "a") == [1, 2, 3, 4, 5], "the others go on"
    assert sim.trace.fault_counts() == {"message dead": 2}
    assert sim.restart("f")
    assert sim.state("f") == {"seen": 0}


def test_an_unknown_receiver_fails_after_the_earlier_effects() -> None:
    sim = Simulation([Lost("x"), Peer("a", to=("x",), count=1)], network=STEADY)
    with pytest.raises(NodeError) as caught:
        sim.run(100)
    assert str(caught.value) == (
        "Lost x sends Number(number=1) to 'n9', but there is no such node. Send to one of x, a."
    )
    assert [event.data["name"] for event in sim.trace.of("note")] == ["before"]
    assert sim.health("x") == "dead"
    assert [event.data["error"] for event in sim.trace.of("error")] == [str(caught.value)]


class Broken(Node):
    def on_start(self) -> None:
        raise RuntimeError("no")


def test_an_error_in_on_start_fails_both_creation_and_restart() -> None:
    with pytest.raises(HandlerRaised, match=r"Broken b raised RuntimeError \(no\) while starting"):
        Simulation([Peer("a"), Broken("b")])
    sim = Simulation([Peer("a")])
    with pytest.raises(HandlerRaised, match="while starting"):
        sim.add_client(Broken("b"))
    assert sim.health("b") == "dead"
    with pytest.raises(HandlerRaised, match="while starting"):
        sim.restart("b")


def test_a_state_is_recorded_when_it_changed() -> None:
    sim = Simulation([Server("n1")], network=STEADY)
    sim.add_client(Client("c1", servers=("n1",)))
    assert sim.status("n1") == {"role": "server", "label": "0"}
    assert sim.status("c1") == {}
    for value in ("a", "odd", "b"):
        sim.submit("c1", Store(value))
    sim.run(200)
    assert [event.data["label"] for event in sim.trace.of("state", node="n1")] == ["0", "1", "2"]
    assert sim.status("n1")["label"] == "2"
    sim.kill("n1")
    sim.restart("n1")
    assert [event.data["label"] for event in sim.trace.of("state", node="n1")][-1] == "2"
    assert len(sim.trace.of("state", node="n1")) == 4, "a new process shows itself anew"


class SelfAppointedLeader(Node):
    reign: int

    def status(self) -> dict[str, object]:
        return {"role": "leader" if self.reign else "follower", "epoch": self.reign}


def test_the_leader_is_the_running_one_with_the_highest_epoch(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    sim = Simulation(
        [
            SelfAppointedLeader("n1", reign=2),
            SelfAppointedLeader("n2", reign=3),
            SelfAppointedLeader("n3", reign=0),
        ]
    )
    assert sim.leader() == sim.run_until_leader() == "n2"
    sim.pause("n2")
    assert sim.leader() == "n1"
    sim.kill("n1")
    assert sim.leader() is None
    sim.resume("n2")
    asked, health = [], engine_of(sim).health
    monkeypatch.setattr(
        engine_of(sim), "health", lambda node: (asked.append(node), health(node))[1]
    )
    assert sim.leader() == "n2"
    assert asked == ["n1", "n2"], "it is asked after each event, so it looks at leaders only"


def test_a_cluster_has_a_readable_repr() -> None:
    sim = Simulation([Peer("n1"), Peer("n2")], seed=5)
    sim.kill("n1")
    sim.run(1500)
    assert repr(sim) == "<sim cluster: 1 of 2 nodes up, 1500 ms>"
    assert sim.trace.meta == {
        "engine": "sim",
        "seed": 5,
        "servers": ["n1", "n2"],
        "clients": [],
        "classes": {"n1": "Peer", "n2": "Peer"},
        "record": True,
    }


def busy(record: bool) -> Simulation:
    sim = Simulation(
        [Server("n1"), Peer("n2", to=("n3",), count=50), Peer("n3")],
        network=Network(loss=0.2, duplicate=0.2, reorder=0.2),
        client=lambda name, servers: Client(name, servers=servers, timeout_ms=100),
        seed=4,
        record=record,
    )
    sim.add_client(Client("c1", servers=("n1",), timeout_ms=100))
    for value in range(10):
        sim.submit("c1", Store(str(value)))
    sim.run(200)
    sim.kill("n3")
    sim.restart("n3")
    sim.run(3000)
    return sim


def test_a_short_trace_leaves_out_messages_timers_and_saves_and_changes_nothing_else() -> None:
    long, short = busy(record=True), busy(record=False)
    left_out = {"send", "deliver", "fire", "save", "set_timer", "cancel_timer"}
    assert {event.kind for event in short.trace}.isdisjoint(left_out)
    kept = [(e.at_ms, e.node, e.kind, e.data) for e in long.trace if e.kind not in left_out]
    assert [(e.at_ms, e.node, e.kind, e.data) for e in short.trace] == kept
    kinds = {kind for _, _, kind, _ in kept}
    assert kinds >= {"start", "state", "invoke", "return", "drop", "duplicate", "kill", "restart"}
    assert [op.outcome for op in short.history] == [op.outcome for op in long.history]
    fired = long.trace.fault_counts()
    assert fired.pop("message reordered") > 0, "this alone is seen in deliveries only"
    assert short.trace.fault_counts() == fired
    assert short.trace.meta["record"] is False


def test_a_short_trace_can_be_stepped_through() -> None:
    sim = Simulation([Peer("a", to=("b",), count=2), Peer("b")], network=STEADY, record=False)
    assert len(list(iter(sim.step, None))) == 4
    assert got(sim, "b", "a") == [1, 2]


def test_a_status_that_a_caller_changes_leaves_the_run_alone() -> None:
    sim = Simulation([SelfAppointedLeader("n1", reign=1)])
    sim.status("n1")["role"] = "follower"
    assert sim.leader() == "n1"


@pytest.mark.parametrize(
    ("fault", "cause"),
    [
        (Kill("c1"), r"Its client c1 has crashed, so call restart\('c1'\)"),
        (Link("n1", "c1", block=True), "n1 can't reach c1"),
        (Link("c1", "n1", loss=1.0), "100% of messages from c1 to n1 are lost"),
    ],
)
def test_a_timeout_names_a_fault_of_the_client_or_its_links(fault, cause) -> None:
    sim = Cluster(Raft.group(1), engine="sim")
    sim.put("x", 0)
    sim.apply(fault)
    with pytest.raises(OperationUnknown, match=cause):
        sim.put("x", 1)


def test_ensure_waits_for_a_crash_in_the_next_step() -> None:
    sim = Simulation(Raft.group(1))
    assert sim.ensure(Kill("n1", effects=1)).kind == "kill"
