"""Procedures wait for replies in straight-line code, and their state is plain data."""

import itertools

import pytest

from clusterlab import (
    BadValue,
    BaseClient,
    Caller,
    CallReply,
    Cluster,
    DeclarationError,
    Deliver,
    HandlerRaised,
    Message,
    Node,
    Put,
    Raft,
    Trace,
    always,
    component,
    counting_writes,
    durable,
    explore,
    procedure,
    sometimes,
    step,
    volatile,
)
from clusterlab.check import check_determinism
from clusterlab.check.invariants import named
from clusterlab.check.model.faults import Faults
from clusterlab.check.model.model import Model
from clusterlab.core.node import Start
from clusterlab.fuzz.run import runner_for
from clusterlab.protocols.client import Reply, Request
from clusterlab.replay.replay import replay


class Double(Message):
    number: int


class Doubled(CallReply):
    number: int
    result: int


class Doubler(Node):
    def on_double(self, src, m):
        self.send(src, Doubled(m.number, 2 * m.number))


class Asker(Caller):
    match: tuple | None = None
    started: int = volatile(0)
    results: list = volatile([])

    @procedure
    def on_start(self):
        self.started += 1
        try:
            number = yield from self.double(1)
            self.keep(number)
            self.keep((yield from self.double(number)))
        finally:
            self.note("done")

    def double(self, number):
        reply = yield self.call("s1", Double(number), Doubled, match=self.match)
        return reply.result

    def keep(self, number):
        self.results.append(number)


def run(body, *, down=(), ms=1_000):
    """Run a generator function as a procedure, and return the values that it notes."""
    body.__name__ = "on_start"
    kind = type("Script", (Caller,), {"on_start": procedure(body)})
    cluster = Cluster([Doubler("s1"), Doubler("s2"), Doubler("s3"), kind("a")], engine="sim")
    for name in down:
        cluster.kill(name)
    cluster.run(ms)
    assert cluster.state("a")["procedures"] == {}
    assert not any(cluster.pending())
    return [event.data["data"] for event in cluster.trace.notes("got")]


def test_a_call_is_retried_and_each_action_happens_once(tmp_path):
    nodes = [Doubler("s1"), Asker("a")]
    cluster = Cluster(nodes, engine="sim")
    cluster.kill("s1")
    cluster.run(350)
    assert not cluster.trace.notes("done")
    cluster.restart("s1")
    cluster.run(350)
    assert cluster.state("a") == {"procedures": {}, "started": 1, "results": [2, 4]}
    assert len(cluster.trace.notes("done")) == 1
    assert replay(Trace.load(cluster.trace.save(tmp_path / "t.jsonl")), nodes).ok
    assert check_determinism(nodes) == []


def test_the_checker_finds_a_stale_reply_only_if_replies_are_not_matched():
    properties = [
        always("doubles", lambda w: w["a"].results in ([], [2], [2, 4])),
        sometimes("finishes", lambda w: len(w["a"].results) == 2),
    ]
    report = explore([Doubler("s1"), Asker("a")], properties=properties, timers=2)
    assert report.ok, report
    report = explore([Doubler("s1"), Asker("a", match=())], properties=properties, timers=2)
    assert report.property == "doubles"


def test_a_call_times_out_or_moves_to_the_next_server():
    def body(self):
        self.note("got", (yield self.call("s1", Double(1), Doubled, timeout_ms=250)))
        self.note("got", (yield self.call(("s1", "s2"), Double(1), Doubled)))

    assert run(body, down=["s1"]) == [None, Doubled(1, 2)]


def test_gather_waits_for_the_replies_that_it_needs():
    def body(self):
        calls = [self.call(f"s{n}", Double(n), Doubled) for n in (1, 2, 3)]
        self.note("got", (yield self.gather(calls, need=2)))
        self.note("got", (yield self.gather([])))

    assert run(body, down=["s2"]) == [(Doubled(1, 2), None, Doubled(3, 6)), ()]


def test_a_value_that_was_read_before_a_wait_keeps_its_old_value():
    def body(self):
        before = self.now_ms
        yield self.sleep(300)
        self.note("got", self.now_ms - before)

    assert run(body) == [300]


def test_a_duplicate_request_starts_no_second_procedure_and_a_late_reply_is_ignored():
    class Relay(Caller):
        @procedure
        def on_double(self, src, m):
            self.send(src, (yield self.call("s1", m, Doubled)))

    waiting, _ = step(Relay("a"), Deliver("c1", Double(1)))
    assert step(waiting, Deliver("c1", Double(1))).effects == ()
    assert step(waiting, Deliver("s2", Doubled(1, 2))).effects == ()
    assert step(Relay("a"), Deliver("s1", Doubled(1, 2))).effects == ()


def test_a_caller_works_inside_another_caller_and_can_call_raft():
    class Outer(Caller):
        inner: Asker = component(Asker)
        stored: bool = volatile(False)

        @procedure
        def on_start(self):
            yield self.call(("n1", "n2", "n3"), Request(1, Put("x", 1)), Reply)
            self.stored = True

    cluster = Cluster([*Raft.group(3), Doubler("s1"), Outer("a")], engine="sim")
    cluster.run(1_500)
    assert (cluster.state("a")["stored"], cluster.state("a")["inner.results"]) == (True, [2, 4])


def test_mistakes_in_procedures_are_explained():
    counter = itertools.count()

    def yields_a_number(self):
        yield 5

    def expects_a_plain_message(self):
        yield self.call("s1", Double(1), Double)

    def depends_on_a_global(self):
        if next(counter):
            self.note("got")
        yield self.sleep(1)

    class InPlace(Caller):
        data: dict = durable({})

        @procedure
        def on_start(self):
            self.data["x"] = 1
            yield self.sleep(1)

    for body, expected in [
        (yields_a_number, "Yield self.call"),
        (expects_a_plain_message, r"class Double\(CallReply\)"),
        (depends_on_a_global, "took a different path"),
    ]:
        with pytest.raises(BadValue, match=expected):
            run(body)
    with pytest.raises(HandlerRaised, match="change the field in an ordinary method"):
        step(InPlace("a"), Start())
    with pytest.raises(DeclarationError, match="is not a generator"):
        procedure(lambda self: None)


class Forgetful(Doubler):
    ignored: set = durable(set())

    def on_double(self, src, m):
        if src in self.ignored:
            super().on_double(src, m)
        self.ignored.add(src)


class DoublingClient(BaseClient):
    def make_request(self, serial, operation):
        return Double(serial)

    def on_doubled(self, src, m):
        self.complete(src, m.number, None)


@pytest.mark.parametrize(
    ("retry_ms", "failures"), [(100, set()), (10**6, {"EveryClientIsAnswered"})]
)
def test_progress_fails_only_for_clients_that_do_not_retry(retry_ms, failures):
    clients = [  # these clients are never idle, and never finish
        DoublingClient(name, servers=("s1",), workload=counting_writes(name), retry_ms=retry_ms)
        for name in ("c1", "c2")
    ]
    progress = (named("EveryClientIsAnswered"),)
    model = Model(
        lambda: [Forgetful("s1")],
        clients=clients,
        properties=progress,
        faults=Faults(links="reliable", failures="none"),
    )
    found = {
        violation.property
        for seed in range(1)
        for violation in runner_for(model).run(seed).violations
    }
    assert found == failures
