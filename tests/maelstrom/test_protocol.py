"""The parts of Maelstrom's protocol that need no process: lines, services and topologies."""

from random import Random

import pytest

from clusterlab.core.errors import ScenarioError
from clusterlab.core.network import Network, Switch
from clusterlab.maelstrom import Options
from clusterlab.maelstrom.nemesis import partition, split
from clusterlab.maelstrom.services import start_services
from clusterlab.maelstrom.wire import MAX_CLASSES, RecordFactory, parse, reply_problem
from clusterlab.maelstrom.workloads.base import INTEGER, KeyGenerator
from clusterlab.maelstrom.workloads.sets import neighbors


@pytest.mark.parametrize(
    ("line", "reason"),
    [
        (b"", "not JSON"),
        (b"\xff", "not JSON"),
        (b'{"src": "a", "dest": "b", "body": NaN}', "JSON has no NaN"),
        pytest.param(b"[" * 500_000, "not JSON", id="deep"),
        (b"[]", "is not an object"),
        (b'{"src": "a", "body": {}}', 'has no "dest"'),
        (b'{"src": "a", "dest": "b", "body": {}, "type": 1}', 'extra key "type"'),
        (b'{"src": null, "dest": "b", "body": {}}', "not a string"),
    ],
)
def test_a_line_that_is_not_a_message_is_explained(line, reason):
    with pytest.raises(ValueError, match=reason):
        parse(line)


def test_a_forwarded_message_may_keep_its_id():
    assert parse(b'{"id": 3, "src": "a", "dest": "b", "body": 1}\r')["body"] == 1


@pytest.mark.parametrize(
    ("reply", "problem"),
    [
        ({"value": 1, "msg_id": 4}, None),
        ({"value": 1, "type": "read"}, 'its type is "read" instead of "read_ok"'),
        ({}, 'it has no "value"'),
        ({"value": True}, 'its "value" must be an integer'),
        ({"value": 1, "key": 1}, 'it has the extra key "key"'),
    ],
)
def test_replies_to_clients_have_exactly_the_listed_keys(reply, problem):
    body = {"type": "read_ok", "in_reply_to": 1, **reply}
    assert reply_problem("read", body, {"value": INTEGER}) == problem


def test_any_body_becomes_a_record_for_the_views():
    records = RecordFactory()
    assert repr(records.of({"type": "cas_ok", "from": 1, "a-b": 2, "a_b": 3, "": 4})) == (
        "CasOk(from_=1, a_b=2, a_b_=3, field=4)"
    )
    assert repr(records.of([1])) == "Message(body=[1])"
    assert repr(records.of({"type": "none", "all": [0] * 900}, 2000)).endswith("'(900 items)')")
    kinds = {type(records.of({"type": f"t{number}"})) for number in range(MAX_CLASSES + 20)}
    assert len(kinds) <= MAX_CLASSES


def test_lin_kv_reads_writes_and_compares_any_json():
    store = start_services(Random(0))["lin-kv"]

    def ask(kind, **fields):
        reply = store.handle("n0", {"type": kind, "key": {"a": [1]}, **fields})
        return reply.get("code", reply.get("value", "ok"))

    assert ask("read") == ask("cas", to=1) == 20
    assert ask("cas", to=1, create_if_not_exists=True) == "ok"
    assert ask("cas", **{"from": True, "to": 2}) == 22
    assert ask("cas", **{"from": 1, "to": [2]}) == "ok"
    assert ask("read") == [2]
    assert store.handle("n0", {"type": "read"})["code"] == 20, "a missing key is the key null"


def test_seq_kv_reads_may_be_stale_but_never_go_back_or_miss_own_writes():
    store = start_services(Random(0))["seq-kv"]
    read = {"type": "read", "key": "x"}
    seen = []
    for value in range(200):
        store.handle("n0", {"type": "write", "key": "x", "value": value})
        assert store.handle("n0", read)["value"] == value
        seen.append(store.handle("n1", read).get("value", -1))
    assert seen == sorted(seen) != list(range(200))
    store.handle("n2", {"type": "write", "key": "other", "value": 1})
    assert store.handle("n2", read)["value"] == 199


def test_lww_kv_has_two_replicas_and_lin_tso_counts():
    services = start_services(Random(0))
    services["lww-kv"].handle("n0", {"type": "write", "key": 1, "value": 1})
    replies = [services["lww-kv"].handle("n0", {"type": "read", "key": 1}) for _ in range(20)]
    assert {reply["type"] for reply in replies} == {"read_ok", "error"}
    assert [services["lin-tso"].handle("n0", {"type": "ts"})["ts"] for _ in range(3)] == [0, 1, 2]


@pytest.mark.parametrize(
    ("topology", "expected"),
    [
        ("grid", "bd ace bf aeg bdf ce d"),
        ("line", "b ac bd ce df eg f"),
        ("tree", "bc ade afg b b c c"),
        ("tree4", "bcde afg a a a b b"),
        ("total", "bcdefg acdefg abdefg abcefg abcdfg abcdeg abcdef"),
    ],
)
def test_topologies(topology, expected):
    assert " ".join(map("".join, neighbors(topology, "abcdefg").values())) == expected


@pytest.mark.parametrize("size", [4, 5, 6, 7, 25])
def test_in_a_ring_every_node_reaches_a_different_majority(size):
    nodes, switch = [f"n{i}" for i in range(size)], Switch(Network())
    for fault in partition(split("majorities-ring", nodes)):
        switch.apply(fault)
    reached = {frozenset(b for b in nodes if not switch.block_reason(a, b)) for a in nodes}
    assert len(reached) == size
    assert all(size / 2 < len(group) < size for group in reached)


def test_keys_get_distinct_values_until_they_are_retired():
    keys = KeyGenerator(Options("kafka", max_writes_per_key=3), Random(0))
    writes = [keys.to_write() for _ in range(300)]
    assert len(set(writes)) == 300
    assert {value for _, value in writes} == {1, 2, 3}


@pytest.mark.parametrize(
    ("settings", "flag"),
    [
        ({"workload": "ecko"}, "--workload"),
        ({"node_count": 0}, "--node-count"),
        ({"node_count": 10**12}, "--node-count"),
        ({"rate": float("nan")}, "--rate"),
        ({"time_limit": 0}, "--time-limit"),
        ({"concurrency": "n2"}, "--concurrency"),
        ({"concurrency": 3}, "--concurrency 2n"),
        ({"nemesis": "partition,fire"}, "--nemesis"),
        ({"availability": 2}, "--availability"),
        ({"nodes": "n1,../n2"}, "name of a node"),
        ({"nodes": "n1,c1"}, "name of a node"),
        ({"targets": "3d"}, "-w broadcast"),
    ],
)
def test_an_invalid_setting_is_named(settings, flag):
    with pytest.raises(ScenarioError, match=flag):
        Options(**settings)
