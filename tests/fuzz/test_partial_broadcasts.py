"""The deep search finds that ABD needs its write-back (Attiya, Bar-Noy and Dolev 1995)."""

import pytest

from clusterlab import (
    Faults,
    Get,
    KeyValue,
    Message,
    Model,
    Node,
    Put,
    deep_search,
    durable,
    volatile,
)
from clusterlab.core.faults import HoldMessage
from clusterlab.fuzz import run_seed
from clusterlab.fuzz.guided.search import broadcast_seeds
from clusterlab.fuzz.guided.seeds import is_broadcast_seed
from clusterlab.fuzz.report import details_of
from clusterlab.protocols.client import AnswerOverdue, BaseClient

SERVERS = ("n1", "n2", "n3")


class Query(Message):
    serial: int


class Update(Message):
    serial: int
    tag: tuple
    value: object


class Current(Message):
    request: Message
    tag: tuple
    value: object


class Replica(Node):
    tag: tuple = durable((0, ""))
    value: object = durable(None)

    def on_query(self, src, m):
        self.send(src, Current(m, self.tag, self.value))

    def on_update(self, src, m):
        if m.tag > self.tag:
            self.tag, self.value = m.tag, m.value
        self.send(src, Current(m, self.tag, self.value))


class QuorumClient(BaseClient):
    writes_back: bool
    request: Message | None = volatile(None)
    replies: dict = volatile({})

    def send_current_request(self):
        if self.request is None or self.request.serial != self.serial:
            self.request, self.replies = Query(self.serial), {}
        self.broadcast(self.request, self.servers)
        self.set_timer(AnswerOverdue(), self.retry_ms)

    def on_current(self, src, m):
        if self.operation is None or m.request != self.request:
            return
        self.replies[src] = m
        if len(self.replies) <= len(self.servers) // 2:
            return
        newest = max(self.replies.values(), key=lambda reply: reply.tag)
        is_write = isinstance(self.operation, Put)
        if isinstance(self.request, Update):
            self.complete(src, self.serial, None if is_write else self.request.value)
        elif is_write:
            self.update((newest.tag[0] + 1, self.id), self.operation.value)
        elif self.writes_back:
            self.update(newest.tag, newest.value)
        else:
            self.complete(src, self.serial, newest.value)

    def update(self, tag, value):
        self.request, self.replies = Update(self.serial, tag, value), {}
        self.send_current_request()


def register(*, writes_back, **faults):
    clients = [
        QuorumClient(
            name,
            servers=SERVERS,
            writes_back=writes_back,
            retry_ms=100,
            workload=(Put("x", name), Get("x"), Get("x")),
        )
        for name in ("c1", "c2")
    ]
    servers = [Replica(name) for name in SERVERS]
    return Model(servers, clients=clients, spec=KeyValue(), faults=Faults(**faults))


def failing_runs(model):
    runs = (run_seed(model, seed=seed) for seed in broadcast_seeds([model], 40, 0))
    return (run for run in runs if not run.ok)


def test_partial_broadcasts_expose_a_read_that_skips_the_write_back():
    model = register(writes_back=False)
    run = next(failing_runs(model))
    assert run.violation.property == "linearizable"
    assert (
        run_seed(model, seed=run.seed, schedule=run.schedule).trace.digest() == run.trace.digest()
    )
    assert not list(failing_runs(register(writes_back=True)))


@pytest.mark.extra
def test_the_deep_search_finds_the_missing_write_back_where_its_other_runs_miss_it():
    report = deep_search(register(writes_back=False), 80, model_check=False)
    assert is_broadcast_seed(report.seed)
    assert "Get" in str(report.diagnose())


def test_a_passing_report_counts_the_runs():
    report = deep_search(register(writes_back=True, fault_phase_ms=200), 4, model_check=False)
    assert "Partial broadcasts: 2 more runs" in details_of(report)


def test_only_models_that_allow_late_messages_get_broadcast_seeds():
    strict = register(writes_back=True, without=(HoldMessage,))
    assert not list(broadcast_seeds([strict], 4, 0))
    seeds = list(broadcast_seeds([strict, register(writes_back=True)], 4, 0))
    assert [seed % 2 for seed in seeds] == [1] * 4
