"""A long log must be indistinguishable from a tuple, and must not be copied when it grows."""

import copy
import operator
import pickle
import tracemalloc
from itertools import product
from types import SimpleNamespace

import pytest

from clusterlab import Client, Cluster, CompareAndSet, Get, Put, Raft
from clusterlab.core import spec
from clusterlab.core.node import restart
from clusterlab.core.spec import Dequeue, KeyValue, apply_to_machine, try_apply
from clusterlab.core.values import apply_change, canonical_key, diff, encode, equal, long_tuple
from clusterlab.core.values.comparing import is_unchanged
from clusterlab.core.values.long_tuple import LongTuple, appended
from clusterlab.protocols.raft.messages import Command, Entry
from clusterlab.replay.changes import abbreviate, describe_difference
from clusterlab.replay.replay import replay
from clusterlab.views.values import FieldHistory

TUPLES = [tuple(range(length)) for length in (1, 2, 3, 4, 6, 7, 10)]
TUPLES += [(0, 9, 2, 3, 4, 5, 6), (0, 1, 2, 9, 4)]


@pytest.fixture
def low_thresholds(monkeypatch):
    monkeypatch.setattr(long_tuple, "PLAIN_MAX", 1)
    monkeypatch.setattr(long_tuple, "CHUNK", 3)
    monkeypatch.setattr(spec, "COPIED_KEYS_MAX", 0)


def outcome(function, *args):
    try:
        return repr(function(*args))
    except (IndexError, TypeError, ValueError) as error:
        return type(error)


@pytest.mark.usefixtures("low_thresholds")
def test_indexes_and_slices_agree_with_a_tuple():
    bounds = [None, *range(-11, 12)]
    slices = [slice(*part) for part in product(bounds, bounds, (None, -2))]
    for plain, index in product(TUPLES, [*bounds, True, "a", *slices]):
        expected = outcome(operator.getitem, plain, index)
        assert outcome(operator.getitem, LongTuple((), plain), index) == expected


@pytest.mark.usefixtures("low_thresholds")
def test_functions_of_one_log_agree_with_a_tuple():
    functions = [len, hash, str, list, copy.deepcopy, canonical_key, encode, abbreviate]
    functions += [
        lambda log: pickle.loads(pickle.dumps(log)),  # noqa: S301 - our own data
        lambda log: (isinstance(log, tuple), [*reversed(log)], 3 in log, log.count(2), 2 * log),
        lambda log: log.index(3),
        lambda log: log == list(log),
        lambda log: operator.add(log, [1]),
    ]
    for plain, function in product(TUPLES, functions):
        assert outcome(function, LongTuple((), plain)) == outcome(function, plain)


@pytest.mark.usefixtures("low_thresholds")
def test_functions_of_two_logs_agree_with_tuples():
    functions = [operator.add, operator.eq, operator.lt, operator.ge, equal, is_unchanged, diff]
    functions += [
        lambda old, new: apply_change(old, diff(old, new)),
        lambda old, new: describe_difference("log", old, new),
    ]
    for one, other, function in product(TUPLES, TUPLES, functions):
        for pair in product((one, LongTuple((), one)), (other, LongTuple((), other))):
            assert function(*pair) == function(one, other)


def test_a_log_with_a_mutable_entry_is_an_ordinary_tuple():
    log = appended(tuple(range(2_000)), [1])
    assert type(log) is LongTuple
    assert type(appended(appended(log, [[]]), [2])) is tuple


def test_state_and_restarts_give_ordinary_tuples():
    (server,) = Raft.group(1)
    server.log = appended((Entry(1),) * 2_000, [Entry(2)])
    assert type(server.state()["log"]) is type(restart(server).log) is tuple


def test_a_write_copies_neither_the_log_nor_the_store():
    (server,) = Raft.group(1)
    server.log, server.machine = (Entry(1),) * 50_000, dict.fromkeys(map(str, range(50_000)))
    server.store([Entry(1)])
    before, command = server.log, Command("c1", 1, Put("7", 1))
    tracemalloc.start()
    try:
        server.store([Entry(1, command)])
        server.apply(command)
        apply_change(before, diff(before, server.log))
        _, peak = tracemalloc.get_traced_memory()
    finally:
        tracemalloc.stop()
    assert peak < 8 * 50_000  # the bytes in one copy


@pytest.mark.parametrize("is_shared", [False, True])
def test_a_large_store_gives_the_same_results_and_earlier_versions_stay_intact(is_shared):
    store = dict.fromkeys(range(500), 0)
    writes = [Put(1, 2), Put("new", 1), Put([], 1), CompareAndSet(1, 0, 5), CompareAndSet(1, 9, 5)]
    for operation in [*writes, Get(1), Get("missing"), Dequeue()]:
        replica = SimpleNamespace(spec=KeyValue(), machine=dict(store))
        earlier = replica.machine if is_shared else dict(store)
        assert apply_to_machine(replica, operation) == try_apply(KeyValue(), store, operation)
        assert earlier == store


def run_with_faults():
    with Cluster(Raft.group(3), engine="sim", seed=1) as cluster:
        workload = tuple(Put(f"key{number}", number) for number in range(40))
        cluster.add_client(Client("c1", servers=cluster.servers, workload=workload))
        cluster.run_until(lambda _: len(cluster.history.ok()) >= 10)
        first = cluster.leader()
        cluster.partition([first, "c1"], [name for name in cluster.servers if name != first])
        cluster.run(600)
        cluster.kill(first)
        cluster.heal()
        cluster.restart(first)
        cluster.run(1_500)
        trace, end = cluster.trace, len(cluster.trace)
        assert replay(trace, trace.nodes).ok
        return trace.digest(), cluster.state(first), FieldHistory(trace).window(end, end, None)


def test_a_run_is_the_same_with_either_kind_of_log(request):
    expected = run_with_faults()
    request.getfixturevalue("low_thresholds")
    assert run_with_faults() == expected
