"""Tests for load balancers and servers, checked against queueing theory."""

from collections import Counter
from typing import Any

import pytest

from clusterlab import Network, explore
from clusterlab.check.properties import always, sometimes
from clusterlab.core.delays import Exponential, Sometimes
from clusterlab.core.errors import ClusterlabError, OperationFailed
from clusterlab.protocols.load_balancing import (
    POLICIES,
    Coordinator,
    Done,
    Server,
    Users,
    Visit,
    Work,
    behind_balancer,
)
from clusterlab.protocols.load_balancing.balancer import Admit, Drain, Readmit
from clusterlab.protocols.load_balancing.messages import Rejected
from clusterlab.protocols.load_balancing.retries import RetryingClient
from clusterlab.protocols.load_balancing.sessions import StatelessServer
from clusterlab.replay.replay import replay
from clusterlab.sim import Simulation
from tests.protocols.bench import Bench
from tools.queueing import ERRORS_MAX, SYSTEMS, System, compare

NO_DELAY = Network(delay_ms=(0.0, 0.0))


@pytest.mark.long
@pytest.mark.extra(except_for=["one server (M/M/1)"])
@pytest.mark.parametrize("system", SYSTEMS[:3], ids=lambda system: system.name)
def test_measured_response_times_match_queueing_theory(system: System) -> None:
    """`make tool ARGS=queueing` runs more systems, loads, seeds and requests."""
    found = compare(system, 0.8, 2500, range(4))
    assert found.errors < ERRORS_MAX, found
    assert found.error < 0.15 * found.formula, "too few requests to say anything"


def run(nodes: list[Any], users: Users, ms: float = 2000, **options: Any) -> Simulation:
    simulation = Simulation(nodes, network=NO_DELAY, **options)
    simulation.add_client(users)
    simulation.run(ms)
    return simulation


@pytest.mark.long
@pytest.mark.parametrize("policy", POLICIES)
def test_every_policy_serves_all_requests_and_replays(policy: str) -> None:
    weights = {"weights": (3.0, 1.0, 1.0)} if policy == "weighted" else {}
    nodes = behind_balancer(policy, servers=3, service_ms=Exponential(5), balancer=weights)
    done = run(nodes, Users("users", to=("lb",), requests_per_s=200, keys=50, requests_max=200))
    assert done.state("users")["counts"] == {"ok": 200}
    assert done.state("lb")["in_flight"] == {"n1": 0, "n2": 0, "n3": 0}
    shares = Counter(operation.value for operation in done.history)
    assert len(shares) == 3
    if policy == "weighted":
        assert shares["n1"] == 120
    replayed = replay(done.trace, done.trace.nodes)
    assert replayed.disagreements == []
    assert replayed.steps["lb"] > 200


def test_a_server_bounds_its_queue_and_drops_old_requests() -> None:
    def serve(**options: Any) -> dict[str, int]:
        done = run(
            [Server("s", service_ms=50, **options)], Users("u", to=("s",), requests_per_s=40), 5000
        )
        return dict(done.state("u")["counts"])

    endless, bounded, patient = serve(), serve(queue_max=5), serve(queue_timeout_ms=300)
    assert endless["info"] > 50, "requests at the back of an unbounded queue time out"
    assert bounded["fail"] > 50
    assert "info" not in bounded
    assert patient["ok"] > 80
    assert patient["fail"] > 50


def test_a_drained_server_finishes_its_requests_and_stays_out_during_panic() -> None:
    nodes = behind_balancer(
        servers=2, service_ms=50, balancer={"health_check_ms": 100, "panic": 1.0}
    )
    with Simulation(nodes, network=NO_DELAY) as sim:
        sim.add_client(Users("users", to=("lb",), requests_per_s=20))
        sim.run(1000)
        sim.invoke("lb", Drain("n1"))
        drained_ms = sim.now_ms
        sim.run(1000)
        assert {op.value for op in sim.history.ok() if op.invoked_ms > drained_ms} == {"n2"}
        sim.invoke("lb", Admit("n1"))
        sim.run(500)
        assert sim.state("lb")["up"] == ("n1", "n2")
        assert {op.outcome for op in sim.history if op.returned_ms is not None} == {"ok"}
        with pytest.raises(OperationFailed, match="n3 is none of n1, n2"):
            sim.invoke("lb", Drain("n3"))


def test_a_failing_server_is_ejected_and_later_readmitted() -> None:
    lb = Bench(behind_balancer(balancer={"eject_after": 3})[0])
    for number in range(3):
        lb.receive("u", Work(number, "u")).receive("n2", Rejected(Work(number, "u"), "no"))
    assert "n2" not in lb.node.up
    assert "n2" in lb.fire(Readmit("n2")).node.up


@pytest.mark.parametrize(
    ("wrong", "expected"),
    [
        (lambda: behind_balancer("two choises"), "no policy 'two choises'"),
        (lambda: behind_balancer(servers=0), "needs at least one server"),
        (lambda: behind_balancer(service_ms=-1), "a number of at least 0"),
        (lambda: POLICIES["random"]("lb", servers=()), "at least one node ID"),
        (lambda: Users("u", to=("lb",), requests_per_s=0), "requests_per_s=0.*above 0"),
        (lambda: Users("u", to=(), requests_per_s=5), "at least one node ID"),
        (lambda: Server("s", slots=0), "at least one slot"),
        (lambda: Coordinator("c", workers=()), "at least one"),
        (lambda: Exponential(0), "above 0"),
        (lambda: Sometimes(5, 10, share=2), "a number from 0 to 1"),
    ],
)
def test_invalid_options_get_a_short_error(wrong: Any, expected: str) -> None:
    with pytest.raises(ClusterlabError, match=expected) as error:
        wrong()
    assert len(str(error.value)) < 250


def test_every_interleaving_of_a_hedged_request_gives_one_response() -> None:
    """The model checker ignores delays, so the hedge timer can fire at any point."""
    answers = always(
        "OneAnswer", lambda state: sum(state["u"].counts.values()) <= 1, reads=("counts",)
    )
    answered = sometimes("Answered", lambda state: state["u"].counts == {"ok": 1})
    nodes = [
        Users("u", to=("lb",), timeout_ms=None),
        Coordinator("lb", workers=("n1", "n2"), hedge_ms=20, deadline_ms=50),
        *(Server(name, service_ms=Exponential(10)) for name in ("n1", "n2")),
    ]
    report = explore(
        nodes,
        invoke=[("u", Visit("ann"))],
        network="multiset",
        properties=(answers, answered),
        states_max=50_000,
    )
    assert report.ok, report


def test_late_responses_do_not_make_the_in_flight_count_negative() -> None:
    """Responses that arrive after a server was marked down must not make it look idle."""
    nodes = behind_balancer("least connections", servers=2, balancer={"health_check_ms": 100})
    with Simulation(nodes, network=NO_DELAY) as sim:
        sim.add_client(Users("users", to=("lb",), requests_per_s=100))
        sim.run(500)
        sim.pause("n1")
        sim.run(1000)
        sim.resume("n1")
        sim.run(3000)
        assert min(sim.state("lb")["in_flight"].values()) >= 0
        late = [op.value for op in sim.history.ok() if op.invoked_ms > 2500]
        assert 0.3 < late.count("n1") / len(late) < 0.7


def test_a_late_error_for_an_earlier_attempt_does_not_fail_the_retry() -> None:
    client = Bench(RetryingClient("u", to=("n1",), attempts=3))
    client.node.asked[1] = retry = Work(1, "u", attempt=2)
    assert client.receive("n1", Rejected(Work(1, "u", attempt=1), "no")).effects == ()
    assert client.receive("n1", Rejected(retry, "no")).node.asked[1].attempt == 3


def test_duplicate_and_pre_crash_store_replies_are_ignored() -> None:
    server = Bench(StatelessServer("n1", store="store"))
    for answer in (Done(Work(7, "n1"), 1), Rejected(Work(7, "n1"), "the queue is full")):
        assert server.receive("store", answer).effects == ()
