"""Users, app servers and rate limiters, a learner's own code, and agreement with theory."""

import math
from collections import Counter
from dataclasses import dataclass
from random import Random
from statistics import fmean

import pytest

from clusterlab import (
    CompareAndSet,
    Get,
    Node,
    OperationFailed,
    OperationUnknown,
    Put,
    Trace,
    volatile,
)
from clusterlab.core.errors import NodeError
from clusterlab.core.history import History
from clusterlab.design import (
    AppServers,
    Call,
    Database,
    Design,
    Increment,
    LoadBalancer,
    Part,
    RateLimiter,
    Spike,
    Users,
)
from clusterlab.histories import check_linearizability
from clusterlab.protocols.load_balancing import Balancer, Done, Exponential
from clusterlab.protocols.services.app_server import AppServer
from clusterlab.protocols.services.rate_limiting import ALGORITHMS, Quota
from clusterlab.sim.endless import EndlessWorld
from clusterlab.sim.simulation import simulation_around
from tools.queueing_theory import shared_queue_response_time

DB = Database()


def run(design, ms, seed=0):
    cluster = design.start(engine="sim", seed=seed, record=False)
    cluster.run(ms)
    return cluster


# --- queueing theory ------------------------------------------------------------------------------


@pytest.mark.extra
def test_the_latency_of_a_whole_design_agrees_with_the_sum_of_its_mmc_queues():
    """Random routing keeps arrivals Poisson, so this is a Jackson network."""
    design = Design(
        Users(500, timeout_ms=60_000),
        LoadBalancer(policy="random"),
        AppServers(2, slots=2, service_ms=Exponential(5.6)),
        Database(slots=4, service_ms=Exponential(6), timeout_ms=60_000),
    )
    app_ms = 5.6 * shared_queue_response_time(250 * 0.0056 / 2, servers=2)
    database_ms = 6 * shared_queue_response_time(500 * 0.006 / 4, servers=4)
    network_ms = 6 * 0.5
    assert app_ms + database_ms > 1.7 * (5.6 + 6), "the test must be about queueing"
    measured_ms = fmean(op.latency_ms for op in run(design, 80_000).history.ok())
    assert measured_ms == pytest.approx(app_ms + database_ms + network_ms, rel=0.05)


# --- users ----------------------------------------------------------------------------------------


def test_keys_follow_zipfs_law_and_written_values_are_unique():
    (users, _) = Design(Users(keys=50, skew=1.2, writes=0.25), AppServers()).nodes()
    operations = [users.operation_for(number, 0.0) for number in range(20_000)]
    counts, total = Counter(op.key for op in operations), sum(r**-1.2 for r in range(1, 51))
    for rank in (1, 2, 10, 50):
        expected = 20_000 * rank**-1.2 / total
        assert abs(counts[f"k{rank}"] - expected) < 4 * math.sqrt(expected)
    values = [op.value for op in operations if isinstance(op, Put)]
    assert len(values) == len(set(values)) == pytest.approx(5_000, rel=0.05)


def test_spikes_change_the_rate_and_the_hot_key():
    spikes = [Spike(0, 500, times=0), Spike(1_000, 1_500, times=4, hot_key_fraction=1)]
    history = run(Design(Users(200, skew=0, spikes=spikes), AppServers()), 2_000).history
    periods = [[op for op in history if op.invoked_ms // 500 == n] for n in range(4)]
    assert [len(period) for period in periods] == pytest.approx([0, 100, 400, 100], rel=0.3)
    assert [{op.call.key for op in period} == {"k1"} for period in periods[1:]] == [0, 1, 0]


def test_equal_operations_that_overlap_get_their_own_results(tmp_path):
    design = Design(Users(400, keys=1, writes=0.3), AppServers(2), Database())
    cluster = design.start(engine="sim")
    cluster.run(200)
    for op in cluster.history.ok():
        invoked, returned = cluster.trace[op.invoke_seq], cluster.trace[op.return_seq]
        assert invoked.data["operation"].number == returned.data["operation"].number
    assert check_linearizability(cluster.history, design.spec).ok
    loaded = Trace.load(cluster.trace.save(tmp_path / "trace.json"))
    assert History.of(loaded).operations == cluster.history.operations


def test_a_write_fails_only_if_it_certainly_had_no_effect():
    design = Design(Users(0), RateLimiter(1, window_ms=60_000), AppServers(), Database())
    cluster = design.start(engine="sim")
    cluster.link("db1a", "app1", block=True)
    with pytest.raises(OperationUnknown):
        cluster.invoke("users", Increment("n"))
    with pytest.raises(OperationFailed, match="too many requests"):
        cluster.invoke("users", Increment("n"))
    assert design["db"].contents(cluster) == {"n": 1}, "the app's retry is recognized"


def test_users_avoid_a_crashed_balancer_until_it_is_back():
    cluster = run(Design(Users(100, timeout_ms=100), LoadBalancer(2), AppServers()), 100)
    cluster.kill("lb1")
    cluster.run(900)
    failed = [op.invoked_ms for op in cluster.history if op.returned_ms and op.outcome != "ok"]
    assert failed
    assert max(failed) < 300
    cluster.restart("lb1")
    cluster.run(500)
    assert cluster.state("lb1")["turn"] > 0


@pytest.mark.parametrize(("budget", "attempts_each"), [(None, 3), (0.1, 1.1)])
def test_a_retry_budget_limits_the_attempts(budget, attempts_each):
    design = Design(Users(200, attempts=3, budget=budget), RateLimiter(1, window_ms=60_000), DB)
    cluster = design.start(engine="sim")
    cluster.run(500)
    attempts = [event for event in cluster.trace.of("send") if event.node == "users"]
    assert len(attempts) / len(cluster.history) == pytest.approx(attempts_each, rel=0.1)


@pytest.mark.parametrize("options", [{}, {"replicas": 2}, {"replicas": 3, "replication": "raft"}])
def test_a_running_design_can_be_reconfigured(options):
    design = Design(Users(0), AppServers(), Database(**options))
    world = EndlessWorld(design.nodes(), network=design.network)
    cluster = simulation_around(world)
    cluster.invoke("users", Put("x", 1))
    for node in design.replace("users", requests_per_s=100).replace("db", slots=2).nodes():
        world.reconfigure(node)
    cluster.run(500)
    assert cluster.state("users")["counts"] == {"ok": pytest.approx(50, rel=0.4)}
    assert cluster.state("db1a")["changes"][0].key == "x"


# --- handlers and a learner's own classes ---------------------------------------------------------


def read_then_write(operation):
    yield Put("n", ((yield Get("n")) or 0) + 1)


def compare_and_set_loop(operation):
    while True:
        count = yield Get("n")
        if (yield CompareAndSet("n", count, (count or 0) + 1)):
            return


def increment_twice(operation):
    yield Increment("n", 2)
    yield Increment("n", -1)


@pytest.mark.parametrize("handler", [read_then_write, compare_and_set_loop, increment_twice])
def test_only_an_atomic_handler_counts_every_request_once(handler):
    stop = [Spike(500, math.inf, times=0)]
    users = Users(60, spikes=stop, attempts=9, timeout_ms=300, idempotency_keys=True)
    design = Design(users, AppServers(2, handler=handler), DB)
    cluster = design.start(engine="sim")
    cluster.link("app1", "users", loss=0.3)
    cluster.run(4_000)
    assert len(cluster.history.ok()) == len(cluster.history)
    is_exact = design["db"].contents(cluster)["n"] == len(cluster.history)
    assert is_exact == (handler is not read_then_write)


def test_a_handler_calls_named_parts_in_parallel_and_can_catch_failures():
    def handler(operation):
        assert (yield []) == []
        try:
            return (yield [Call("db", Increment("n")), Call("spare", Increment("n", 5))])
        except OperationFailed as error:
            return str(error), (yield Get("n"))

    slow = {"service_ms": 100, "attempts": 1}
    apps = AppServers(handler=handler, service_ms=0)
    cluster = run(Design(Users(0), apps, Database(**slow), Database(name="spare", **slow)), 0)
    assert cluster.invoke("users", Get("x")) == [1, 5]
    assert cluster.now_ms < 110
    cluster.kill("spare1a")
    assert cluster.invoke("users", Get("x")) == ("spare timed out", 2)
    state = cluster.state("app1")
    assert not any(state[name] for name in ("senders", "results", "handlers", "parents", "unsure"))


def yields_a_number(operation):
    yield 7


def calls_nobody(operation):
    yield Call("bd", operation)


def never_ends(operation):
    while True:
        yield operation


@pytest.mark.parametrize(
    ("handler", "error", "message"),
    [
        (yields_a_number, NodeError, "yields 7. Yield an operation"),
        (calls_nobody, NodeError, "'bd'. Choose from: db"),
        (never_ends, OperationFailed, "yielded too many times"),
    ],
)
def test_a_mistake_in_a_handler_is_explained(handler, error, message):
    cluster = run(Design(Users(0), AppServers(handler=handler), DB), 0)
    with pytest.raises(error, match=message):
        cluster.invoke("users", Get("x"))


class ByLastDigit(Balancer):
    def pick(self, m):
        return self.up[int(m.key[-1]) % len(self.up)]


class Remembers(AppServer):
    """An app server with a cache that it never invalidates."""

    prefix: str
    seen: dict = volatile({})

    def read(self, request):
        if request.key in self.seen:
            self.respond(request, self.seen[request.key])
        else:
            super().read(request)

    def read_done(self, request, value):
        if request.key.startswith(self.prefix):
            self.seen[request.key] = value
        super().read_done(request, value)


def test_a_learners_own_classes_replace_the_parts_nodes():
    apps = AppServers(2, node=Remembers, options={"prefix": "k"})
    design = Design(Users(200, keys=4, writes=0.3), LoadBalancer(node=ByLastDigit), apps, DB)
    cluster = run(design, 500)
    assert [*map(sorted, (cluster.state(app)["seen"] for app in ("app1", "app2")))] == [
        ["k2", "k4"],
        ["k1", "k3"],
    ]
    assert len(cluster.history.ok()) > 50
    assert not check_linearizability(cluster.history, design.spec).ok


def test_a_learner_can_define_a_new_kind_of_part():
    class Shouts(Node):
        suffix: str

        def on_work(self, src, m):
            self.send(src, Done(m, m.operation.key.upper() + self.suffix))

    @dataclass(frozen=True, kw_only=True)
    class Search(Part):
        name: str = "search"
        node: type = Shouts

        def settings(self, design, node):
            return {"suffix": "!"}

    assert run(Design(Users(0), AppServers(), Search()), 0).get("x") == "X!"


@pytest.mark.ray
@pytest.mark.long
def test_a_design_runs_on_ray():
    def handler(operation):
        return (yield operation)

    design = Design(
        Users(10, keys=3, writes=0.5, timeout_ms=5_000),
        AppServers(handler=handler),
        Database(replicas=3, replication="raft"),
    )
    with design.start(engine="live") as cluster:
        cluster.run_until(lambda c: len(c.history.ok()) >= 10, 120_000)
        cluster.kill(cluster.run_until_leader())
        killed_ms = cluster.now_ms
        cluster.run_until(lambda c: c.history.acknowledged(killed_ms)["users"] >= 10, 120_000)
        assert check_linearizability(cluster.history, design.spec).ok


# --- rate limiters --------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("name", "most"),
    [("token bucket", 15), ("fixed window", 20), ("sliding window", 20), ("sliding log", 10)],
)
def test_each_algorithm_keeps_its_bound_and_its_average(name, most):
    quota, random = Quota(name, limit=10, window_ms=100, burst=5), Random(0)

    def admitted(times):
        state, passed = None, []
        for now_ms in times:
            is_allowed, state = ALGORITHMS[name](quota, state, now_ms)
            passed += [now_ms] * is_allowed
        return passed

    bursts = [ms for ms in range(5_000) if random.random() < 0.02 for _ in range(12)]
    passed = admitted(bursts)
    assert 10 <= max(sum(ms <= other < ms + 100 for other in passed) for ms in passed) <= most
    assert len(admitted(range(5_000))) == pytest.approx(500, rel=0.11)
    assert len(admitted(range(0, 5_000, 20))) == 250


@pytest.mark.parametrize(("per", "quotas"), [("total", 1), ("users", 2), ("key", 3)])
@pytest.mark.parametrize("is_shared", [False, True])
def test_limiters_count_separately_unless_they_share_a_store(per, quotas, is_shared):
    groups = (Users(200, keys=3, skew=0, name=name) for name in ("ann", "bob"))
    limiter = RateLimiter(4, algorithm="sliding log", per=per, machines=2, shared=is_shared)
    cluster = run(Design(*groups, limiter, AppServers()), 300)
    assert len(cluster.history.ok()) == 4 * quotas * (1 if is_shared else 2)


@pytest.mark.parametrize("fail_open", [False, True])
def test_a_limiter_without_its_store_fails_open_or_closed(fail_open):
    cluster = run(Design(Users(), RateLimiter(1, shared=True, fail_open=fail_open), DB), 0)
    cluster.kill("limiter-store")
    cluster.run(300)
    outcomes = {op.outcome for op in cluster.history if op.returned_ms}
    assert outcomes == {"ok" if fail_open else "fail"}
