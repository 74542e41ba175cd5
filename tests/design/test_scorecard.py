"""`Design.run`: its numbers against the checkers and against theory, its faults and its replays."""

from dataclasses import replace
from functools import partial
from itertools import product

import pytest

from clusterlab import CompareAndSet, Heal, Isolate, Kill, Link, Partition, Restart
from clusterlab.core.display.sentences import sentence
from clusterlab.core.errors import ClusterlabError
from clusterlab.core.history import Operation
from clusterlab.core.spec import Add, Get, Put, Read
from clusterlab.design import (
    Append,
    AppServers,
    Cache,
    Call,
    Database,
    Design,
    Increment,
    LoadBalancer,
    Log,
    RateLimiter,
    Requirements,
    Spike,
    Users,
    Workers,
    WrongResult,
    compare,
)
from clusterlab.design.scoring import run as running
from clusterlab.design.scoring.replays import record
from clusterlab.design.scoring.scorecard import _card_of
from clusterlab.design.scoring.wrong_results import Finding, Request
from clusterlab.histories import check_counter, check_set, check_staleness, lost_writes
from clusterlab.histories.models import AddElement, ReadSet
from clusterlab.views.arrangements import contacts
from clusterlab.views.damage import damage_in
from clusterlab.views.page import replay_message
from clusterlab.views.scorecard.html import card_html
from clusterlab.views.scorecard.widget import CardView


def increment(key, _):
    return Increment(key)


def read_modify_write(operation):
    if not isinstance(operation, Increment):
        return (yield operation)
    total = ((yield Get(operation.key)) or 0) + 1
    yield Put(operation.key, total)
    return total


def shop(*backends, handler=None, **users):
    users = {"requests_per_s": 100, "keys": 5, "writes": 0.3, **users}
    return Design(Users(**users), LoadBalancer(), AppServers(2, handler=handler), *backends)


def for_single_nodes(fault, design):
    """Spell out a part's name without the studio's code. Other faults stay as they are."""
    parts = {part.name: part.node_ids() for part in design.parts}
    if isinstance(fault, Kill | Restart):
        return [type(fault)(node) for node in parts.get(fault.node, [fault.node])]
    if isinstance(fault, Link):
        ends = (parts.get(name, [name]) for name in (fault.src, fault.dst))
        return [replace(fault, src=src, dst=dst) for src, dst in product(*ends)]
    return [fault]


def ordinary_run(design, faults=(), ms=1_000):
    """Return the scorecard, and an ordinary cluster that has had the same load and faults."""
    design = design.replace("users", spikes=[Spike(ms, 60_000, times=0)])
    cluster = design.start(engine="sim")
    for at_ms, fault in faults:
        cluster.run(until_ms=at_ms)
        for part in for_single_nodes(fault, design):
            cluster.apply(part)
    cluster.run(until_ms=ms + 1_500)
    return design.run(ms / 1000, faults=faults), cluster


def wrong(card, kind):
    return [result for result in card.wrong_results if result.kind == kind]


def captions(result):
    return " ".join(text for _, text in result.trace().meta["captions"])


def refused_twice(_):
    yield CompareAndSet("lock", None, 1)
    yield CompareAndSet("lock", None, 2)
    yield Increment("total", 2, limit=1)
    return False


def test_a_replay_tells_refusals_from_successes_and_shows_the_steps_of_a_retry():
    users = Users(10, writes=1, attempts=2, timeout_ms=100)
    design = Design(
        users, RateLimiter(shared=True), AppServers(1, handler=refused_twice), Database()
    )
    card = design.run(0.5, faults=[(0, Link("app", "limiter", block=True))])
    request = Request(("users", 1), Operation("users", Get("k1"), 0.0), "the request")
    text = captions(
        WrongResult(Finding("invalid result", "", (request,), 0, 900), partial(record, card.script))
    )
    for expected in ("Written: the", "Not written", "Not added", "result is False", "the quota"):
        assert expected in text
    assert text.count("write lock=2") == 2
    assert "replicates" not in text


REPLICATED = shop(Database(replicas=2, read_from="replicas"))


@pytest.fixture(scope="module")
def failover():
    return ordinary_run(REPLICATED, [(500, Kill("db1a"))])


def test_the_numbers_are_those_of_an_ordinary_run_and_its_checkers(failover):
    card, cluster = failover
    history = cluster.history
    latencies = sorted(op.latency_ms for op in history.ok())
    assert (card.requests, card.availability) == (len(history), len(latencies) / len(history))
    assert card.p50_ms == latencies[(len(latencies) - 1) // 2]
    metrics = check_staleness(history).metrics
    assert (card.stale_reads, card.staleness_ms) == (metrics["stale"], metrics["stalest_ms"])
    assert card.stale_reads == sum(mark.kind == "stale" for mark in damage_in(cluster.trace))
    lost = lost_writes(history, REPLICATED["db"].changes(cluster))
    assert [result.operation.call for result in wrong(card, "lost write")] == [o.call for o in lost]
    assert card.stale_reads > 0 < card.lost_writes


@pytest.mark.parametrize("write", [increment, Append])
def test_counters_and_lists_agree_with_their_checkers(write):
    design = shop(Database(replicas=2, read_from="replicas", lag_ms=20), keys=1, write=write)
    card, cluster = ordinary_run(design)

    def translated(op):
        is_read, is_list = isinstance(op.call, Get), write is Append
        call = Read() if is_read else Add(1)
        if is_list:
            call = ReadSet() if is_read else AddElement(op.call.value)
        value = op.value or (() if is_list else 0)
        return Operation(op.client, call, op.invoked_ms, op.returned_ms, op.outcome, value)

    writes = [translated(op) for op in cluster.history if not isinstance(op.call, Get)]
    reads = [translated(op) for op in cluster.history if isinstance(op.call, Get)]
    check = check_set if write is Append else check_counter
    stale = [read.invoked_ms for read in reads if check([*writes, read]).violation]
    assert 0 < len(stale) < len(reads)
    assert sorted(result.operation.invoked_ms for result in card.wrong_results) == stale


def test_lost_updates_add_up_to_what_the_counter_lacks():
    design = shop(Database(), keys=1, writes=1, write=increment, handler=read_modify_write)
    card, cluster = ordinary_run(design)
    assert card.lost_writes == len(cluster.history.ok()) - design["db"].contents(cluster)["k1"] > 0
    first, second = wrong(card, "lost write")[0].trace().of("return")
    assert first.data["value"] == second.data["value"]


@pytest.mark.parametrize("handler", [None, read_modify_write])
def test_a_retried_increment_is_a_duplicated_effect(handler):
    users = {"keys": 100_000, "skew": 0, "writes": 1, "attempts": 2, "timeout_ms": 150}
    design = shop(Database(), write=increment, handler=handler, **users)
    faults = [(300, Link("lb", "users", block=True)), (400, Heal())]
    card, cluster = ordinary_run(design, faults, ms=600)
    extra = sum(design["db"].contents(cluster).values()) - len(cluster.history)
    assert card.duplicated_effects == extra > 0
    assert "the link is cut" in captions(wrong(card, "duplicated effect")[0])
    if handler is None:
        assert design.replace("users", idempotency_keys=True).run(0.6, faults=faults).ok


@pytest.mark.parametrize(
    ("log", "workers", "fault", "expected"),
    [
        (Log(), Workers(2, service_ms=80), Kill("workers"), {"duplicated effect"}),
        (Log(), Workers(2, service_ms=80, commit="before"), Kill("workers"), {"lost write"}),
        (Log(), Workers(2, service_ms=80, idempotent=True), Kill("workers"), set()),
        (Log(), Workers(2), Kill("log"), {"lost write"}),
        (Log(outbox=True), Workers(2, idempotent=True), Kill("log"), set()),
        (Log(), Workers(2, poison_fraction=0.2, attempts=2), Heal(), set()),
    ],
)
def test_jobs_are_lost_or_duplicated_only_where_theory_says_so(log, workers, fault, expected):
    card = shop(Database(), log, workers, requests_per_s=40, writes=1).run(1, faults=[(700, fault)])
    assert {result.kind for result in card.wrong_results} == expected
    assert card.lag > 0
    if expected == {"duplicated effect"}:
        assert captions(card.wrong_results[0]).count("carries out the job") == 2


def test_jobs_that_are_still_queued_are_not_lost(monkeypatch):
    monkeypatch.setattr(running, "DRAIN_MS_MAX", 500)
    card = shop(Database(), Log(), Workers(1, service_ms=1000), writes=1).run(0.3)
    assert (card.lost_writes, card.bottleneck) == (0, "workers")
    assert "Jobs still queued" in str(card)


@pytest.mark.long
@pytest.mark.parametrize("replication", ["sync", "raft"])
def test_safe_replication_loses_nothing_in_a_failover(replication):
    design = shop(Database(replicas=3, replication=replication), requests_per_s=50)
    card = design.run(1.5, faults=[(500, Kill("db1a"))])
    assert (card.ok, card.lost_writes, card.stale_reads) == (True, 0, 0)


def test_a_handler_may_refuse_a_write_or_store_it_under_another_key():
    def prefixed(operation):
        if isinstance(operation, Get):
            return (yield Get(f"url:{operation.key}"))
        return operation.key != "k1" and (yield Put(f"url:{operation.key}", operation.value))

    assert shop(Database(), handler=prefixed).run(0.5).wrong_results == ()
    card = shop(Database(replicas=2), handler=prefixed).run(0.5, faults=[(400, Kill("db1a"))])
    assert card.lost_writes > 0


def wrapped(operation):
    return {"v": (yield operation)}


def misspelled(operation):
    yield Call("dbb", operation)


def inflated(operation):
    return 100 + ((yield operation) or 0)


@pytest.mark.parametrize(
    ("handler", "write"), [(wrapped, Put), (wrapped, Append), (inflated, increment)]
)
def test_reads_that_a_handler_disguises_are_not_checked(handler, write):
    design = shop(Database(), handler=handler, write=write)
    for needs in (None, Requirements(stale_reads=0), Requirements(staleness_ms=50)):
        card = design.run(0.2, requirements=needs)
        assert (card.ok, card.stale_reads) == (False, None)
        assert str(card).startswith("Not checked for")
        assert "Stale reads were not checked: Get(" in str(card)


def test_lost_updates_are_found_under_a_handlers_own_key():
    def like(_):
        yield Put("likes", ((yield Get("likes")) or 0) + 1)

    design = shop(Database(), requests_per_s=300, writes=1, handler=like)
    card, cluster = ordinary_run(design, ms=400)
    assert card.lost_writes == card.requests - design["db"].contents(cluster)["likes"] > 0
    assert "the other update" in captions(card.wrong_results[0])


def test_a_write_that_succeeds_without_a_trace_is_not_checked():
    def buy(_):
        return "ticket" if (yield Increment("sold", limit=3)) else refusal

    for refusal, lost in (("sold out", None), (False, 0)):  # noqa: B007 - the handler reads it
        card = shop(Database(), writes=1, handler=buy).run(0.2)
        assert (card.lost_writes, card.ok) == (lost, lost == 0)


def test_the_card_says_that_most_requests_failed_and_does_not_blame_the_first_part():
    design = Design(Users(50, timeout_ms=100), AppServers(), Database())
    text = " ".join(str(design.run(1, faults=[(200, Kill("db"))])).split())
    assert text.startswith("No wrong results, but most requests failed.")
    assert "app itself, or a part that it waits for" in text


def test_a_run_in_which_nothing_succeeds_is_not_ok():
    card = shop(Database()).run(0.1, faults=[(0, Kill("app"))])
    assert not card.ok
    assert str(card).startswith("No request succeeded")
    assert "most common error" in str(card)


def test_utilization_follows_the_utilization_law():
    design = Design(Users(200), AppServers(1, service_ms=4, slots=1), Database(service_ms=6))
    card = design.run(4)
    rate = card.requests / 4000
    assert card.utilization == pytest.approx({"app": rate * 4, "db": rate * 6 / 4}, abs=0.07)
    assert card.bottleneck == "app"


def test_the_warm_up_does_not_count():
    design = shop(Cache(), Database(), keys=20, writes=0)
    cold, warm = design.run(1), design.run(1, warm_up_seconds=0.7)
    assert warm.requests < cold.requests / 2
    assert warm.hit_rate > cold.hit_rate
    assert "in 0.3 s, after a warm-up of 0.7 s" in str(warm)


def test_what_could_not_be_checked_does_not_meet_a_requirement():
    card = shop().run(0.2, requirements=Requirements(lost_writes=0, stale_reads=0, lag=5))
    assert (card.unmet, card.lost_writes) == (("stale_reads", "lost_writes"), None)
    assert shop().run(0.2).ok


@pytest.mark.parametrize(
    ("fault", "availability"),
    [
        (Kill("eu"), 1),
        (Isolate("us"), 1),
        (Partition((("us",), ("eu",))), 1),
        (Kill("us/a"), 0),
        (Kill("app"), 0),
        (Isolate("db"), 0),
        (Link("app", "db1a", block=True), 0),
    ],
    ids=str,
)
def test_a_fault_can_name_a_part_a_zone_or_a_region(fault, availability):
    design = Design(Users(30), AppServers(2), Database(replicas=1), zones=["us/a", "eu/a"])
    assert design.run(0.3, faults=[(0, fault)]).availability == availability


@pytest.mark.long
def test_the_replay_of_a_stale_read_has_the_fill_the_write_and_the_read():
    design = shop(Cache(), Database(), keys=10, writes=0.2)
    card = design.run(2, faults=[(300, Link("app1", "cache", block=True))])
    result = wrong(card, "stale read")[-1]
    trace = result.trace()
    calls = [event.data["operation"] for event in trace.of("invoke")]
    assert sorted(type(call).__name__ for call in calls) == ["Get", "Get", "Put"]
    assert {call.key for call in calls} == {result.operation.call.key}
    assert trace.of("return")[-1].data["value"] == result.operation.value
    labels = {event.node: event.data.get("label") for event in trace.of("state")}
    assert labels["db1a"] != labels["cache1"] == f"{calls[0].key} = {result.operation.value}"
    assert all(part in captions(result) for part in ("the fill", "link is cut", "never reached"))
    assert len(replay_message(trace, chapters=result.replay().chapters)["chapters"]) > 10


def test_the_replay_of_a_lost_write_shows_the_failover(failover):
    text = captions(wrong(failover[0], "lost write")[0])
    assert text.index("is acknowledged") < text.index("db1a crashes") < text.index("db1b becomes")
    assert text.endswith("It had not reached db1b, which became the primary.")


def test_an_increment_that_a_failover_loses_is_not_called_a_lost_update():
    def log_too(operation):
        yield Call("front", Put("last", operation.key))
        return (yield Call("db", operation))

    design = Design(
        Users(60, keys=2, writes=1, write=increment),
        AppServers(handler=log_too),
        Database(replicas=2),
        Database(name="front"),
    )
    lost = wrong(design.run(0.4, faults=[(390, Kill("db1a"))]), "lost write")
    assert lost
    assert all("wasn't replicated" in result.explanation for result in lost)
    trace = lost[0].trace()
    roles = {event.data["role"] for event in trace.of("state") if event.node != "users"}
    assert roles == {"server", "primary", "replica"}
    assert "db1b" not in contacts(trace)["app1"]


def test_a_caption_keeps_nested_values_apart():
    assert sentence(Put("top", (("a", 1), ("b", 2)))) == "Write top=('a', 1) and ('b', 2)"


def test_a_click_on_the_card_opens_one_replay(failover, monkeypatch):
    views, replies = [], []
    monkeypatch.setattr(CardView, "show", lambda view: views.append(view))  # noqa: PLW0108
    failover[0]._ipython_display_()
    (view,) = views
    assert "Stale read 1 of" in view.static_html()
    view.send = replies.append
    for example in (0, failover[0].stale_reads):
        view.receive({"example": example})
    _, replay = view.slot.box.children
    assert replay.chapters[-1].text.startswith("Lost write")
    assert [reply["error"] for reply in replies] == ["", ""]


def test_a_comparison_marks_the_best_and_keeps_names_as_text(failover):
    both = compare({"<img src=x>": failover[0]}, safe=shop(Database()).run(0.2))
    html = card_html(_card_of(both.cards), has_buttons=True)
    assert "<img" not in html
    assert "<b>0</b><small>best</small>" in html
    (line,) = (line for line in repr(both).splitlines() if "Lost writes" in line)
    assert line.split()[2:] == [str(failover[0].lost_writes), "0"]


@pytest.mark.parametrize(
    ("call", "message"),
    [
        (lambda d: d.run(10_000), "isn't in ms"),
        (lambda d: d.replace("users", requests_per_s=20_000).run(30), "limit is 500,000"),
        (lambda d: d.run(1, faults=[Kill("app1")]), "pairs of a time"),
        (lambda d: d.run(1, faults=(500, Kill("app1"))), "pairs of a time"),
        (lambda d: d.run(1, faults=[(5000, Restart("app1"))]), "isn't within the run"),
        (lambda d: d.run(1, faults=[(5, Kill("ap"))]), "app"),
        (lambda d: d.run(1, faults=[(5, Link("app", "bd"))]), "'bd'"),
        (lambda d: d.run(1, faults=[(5, Link("app", "db"))]), "Add block=True"),
        (lambda d: d.replace("app", handler=misspelled).run(1), r"mean db.*yield Call\("),
        (lambda d: d.replace("app", handler=inflated).run(1), r"100 \+ .*request was Get"),
        (lambda d: d.run(1, warm_up_seconds=1), "less than seconds"),
        (lambda d: d.run(1, requirements={"p99_ms": 1}), r"Pass Requirements\("),
        (lambda _: Requirements(availability=99.9), "a fraction"),
        (lambda d: d.run(0.1).replay(), "no wrong result"),
        (lambda d: d.run(0.1).replay("stale reads"), "stale read"),
        (lambda d: compare(d, d), "two or more scorecards"),
    ],
)
def test_mistakes_are_explained(call, message):
    with pytest.raises(ClusterlabError, match=message):
        call(shop(Database()))


@pytest.mark.parametrize("name", ["db", "भंडार", "donne\u0301es"])
def test_fault_times_that_look_like_seconds_get_a_remark_whatever_a_part_is_called(name):
    design = Design(Users(to=name, requests_per_s=5), Database(name=name))
    early, late = (design.run(3, faults=[(at, Kill(name))]).explain() for at in (2, 2000))
    assert "write 2000 if you meant seconds" in " ".join(early.split())
    assert "Times of faults" not in late
