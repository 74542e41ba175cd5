"""The scorecard, the view's marks and the history checkers count the same damage in a design."""

from collections import Counter
from random import Random

import pytest

from clusterlab import Get, Heal, Isolate, Kill, Link, Partition, Pause, Put, Restart, Resume
from clusterlab.design import Append, AppServers, Database, Design, Log, Users, Workers
from clusterlab.histories import check_linearizability, check_staleness, lost_writes
from clusterlab.views.damage import damage_in
from tests.design.test_scorecard import increment, ordinary_run, shop

FAILOVER = [(400, Kill("db1a")), (800, Restart("db1a"))]
LOST_REPLIES = [(200, Link("lb", "users", block=True)), (300, Heal())]
RETRIES = {"attempts": 2, "timeout_ms": 150}


def counted(card):
    return [card.stale_reads, card.lost_writes, card.duplicated_effects]


def marked(cluster):
    totals = Counter()
    for mark in damage_in(cluster.trace):
        totals[mark.kind] += mark.amount
    return [totals["stale"], totals["lost"], totals["duplicate"]]


@pytest.mark.parametrize("write", [Put, increment, Append])
def test_a_failover_causes_the_same_stale_reads_and_lost_writes(write):
    design = shop(Database(replicas=2, read_from="replicas"), write=write, keys=2, writes=0.5)
    card, cluster = ordinary_run(design, FAILOVER, ms=800)
    assert counted(card) == marked(cluster)
    assert card.stale_reads > 0 < card.lost_writes
    lost = lost_writes(cluster.history, design["db"].changes(cluster))
    assert len(lost) == card.lost_writes
    if write is Put:
        assert len(check_staleness(cluster.history).violations) == card.stale_reads


@pytest.mark.parametrize("write", [increment, Append])
@pytest.mark.parametrize("has_keys", [False, True])
def test_retries_cause_the_same_duplicates(write, has_keys):
    design = shop(Database(), write=write, idempotency_keys=has_keys, **RETRIES)
    card, cluster = ordinary_run(design, LOST_REPLIES, ms=500)
    assert counted(card) == marked(cluster)
    extra = len(design["db"].changes(cluster)) - sum(
        not isinstance(op.call, Get) for op in cluster.history
    )
    assert card.duplicated_effects == extra
    assert check_linearizability(cluster.history, design.spec).ok == has_keys == (extra == 0)


@pytest.mark.parametrize("write", [Put, increment])
@pytest.mark.parametrize(
    "faults",
    [LOST_REPLIES, [(300, Kill("workers")), (350, Restart("workers"))]],
    ids=["retry", "crash"],
)
def test_a_repeated_job_counts_once_even_if_its_write_was_repeated_too(write, faults):
    backends = (Database(), Log(), Workers(2, service_ms=40))
    design = shop(*backends, write=write, requests_per_s=50, writes=1, **RETRIES)
    card, cluster = ordinary_run(design, faults, ms=500)
    effects = [note.data["data"] for note in cluster.trace.notes("effect")]
    assert counted(card) == marked(cluster)
    assert card.duplicated_effects == len(effects) - len(set(effects)) > 0


def assert_same_requests(design, faults, ms):
    card, cluster = ordinary_run(design, faults, ms)
    latencies = sorted(op.latency_ms for op in cluster.history.ok())
    assert card.requests == len(cluster.history)
    assert card.availability == len(latencies) / card.requests
    assert card.p50_ms == (latencies[(len(latencies) - 1) // 2] if latencies else None)
    return card


@pytest.mark.parametrize(
    "cut", [Isolate("db1a"), Partition((("lb1", "app1", "app2"), ("db1a",)))], ids=repr
)
def test_a_link_fault_does_not_end_an_isolation_or_a_partition(cut):
    slow = [(1, Link(*ends, delay_ms=(2, 3))) for ends in (("app", "db"), ("db", "app"))]
    assert assert_same_requests(shop(Database()), [(0, cut), *slow], 200).availability == 0


@pytest.mark.parametrize(
    "seed",
    [pytest.param(n, marks=[pytest.mark.extra(release_only=True)] * (n > 3)) for n in range(100)],
)
def test_random_faults_do_the_same_as_in_an_ordinary_cluster(seed):
    draw, servers = Random(seed), ["lb1", "app1", "app2", "db1a"]

    def fault():
        node, other = draw.sample(servers, 2)
        rest = tuple(server for server in servers if server not in (node, other))
        links = [Link(node, other, block=True), Link(node, other, delay_ms=(5, 9))]
        others = [Isolate(node), Partition(((node, other), rest)), Heal()]
        return draw.choice([*links, *links, *others, *(f(node) for f in (Kill, Pause, Resume))])

    # The studio repairs a design only after its last request has ended, so neither run is repaired.
    faults = [(40 * turn, fault()) for turn in range(1, 9)]
    assert_same_requests(shop(Database(), timeout_ms=200), faults, 400)


def test_a_refused_write_makes_no_read_stale():
    def refuse(operation):
        return (yield operation) if isinstance(operation, Get) else False

    card, cluster = ordinary_run(shop(Database(), handler=refuse), ms=300)
    assert counted(card) == marked(cluster) == [0, 0, 0]


@pytest.mark.parametrize(
    ("note", "identify"),
    [
        ("made", lambda origin: origin),
        ("made", lambda origin: origin[1]),
        ("effect", lambda origin: ("mail", origin)),
        ("effect", lambda origin: ("mail", origin[1])),
    ],
)
def test_a_node_can_report_its_effects_with_either_note(note, identify):
    class Mailer(AppServers().default_node()):
        def on_work(self, src, m):
            self.note(note, identify(m.origin))
            super().on_work(src, m)

    design = Design(Users(50, **RETRIES), AppServers(1, node=Mailer), Database())
    faults = [(100, Link("app1", "users", block=True)), (200, Heal())]
    card, cluster = ordinary_run(design, faults, ms=300)
    assert counted(card) == marked(cluster)
    assert card.duplicated_effects == len(cluster.trace.notes(note)) - len(cluster.history) > 0
    assert len(card.wrong_results[0].trace().notes(note)) == 2
