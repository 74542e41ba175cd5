"""The detectors of stale reads, lost writes and duplicates, against brute-force definitions."""

from dataclasses import replace
from itertools import combinations, permutations
from random import Random
from types import SimpleNamespace

import pytest

from clusterlab import CompareAndSet, Get, Put, ScenarioError, Trace
from clusterlab.check.invariants.clients import deletes_are_permanent, describe_lost_write
from clusterlab.core.history import History, Operation
from clusterlab.core.spec import Write
from clusterlab.histories import check_linearizability, lost_writes
from clusterlab.histories.duplicates import Effects, repeated_writes
from clusterlab.histories.staleness import missing_writes, stale_reads
from clusterlab.histories.writes import Counter, List, Register, kind_of, record_invocation
from clusterlab.protocols.services.operations import Append, Change, DatabaseSpec, Increment, write
from clusterlab.views.damage import damage_in

CALLS = {
    "register": lambda draw, _: Put("x", draw.choice([None, 1, 2, 3])),
    "counter": lambda draw, _: Increment("x", draw.randint(1, 2)),
    "list": lambda _, number: Append("x", number),
}


def random_history(kind, seed):
    """Up to four writes and two reads, each of which sees the effect of some of the writes."""
    draw = Random(seed)
    calls = [CALLS[kind](draw, number) for number in range(draw.randint(1, 4))]
    values = [apply(draw.sample(calls, draw.randint(0, len(calls)))) for _ in range(2)]
    outcomes = [draw.choice(["ok"] * 4 + ["info", "fail"]) for _ in calls] + ["ok", "ok"]
    events = draw.sample([*range(len(outcomes))] * 2, 2 * len(outcomes))
    history = []
    for n, call in enumerate([*calls, Get("x"), Get("x")]):
        begin, end = (at for at, other in enumerate(events) if other == n)
        value = values.pop() if isinstance(call, Get) else None
        # Many times are equal, so that the event numbers matter.
        history.append(
            Operation(f"c{n}", call, begin // 3, end // 3, outcomes[n], value, begin, end)
        )
    return sorted(history, key=lambda op: op.invoke_seq)


def apply(calls):
    value = None
    for call in calls:
        _, value, _ = write(value, call)
    return value


def precedes(first, second):
    return first.outcome == "ok" and first.return_seq < second.invoke_seq


def possible_values(writes, read):
    """Every value that an order of the writes gives the read."""
    possible = [w for w in writes if w.outcome != "fail" and w.invoke_seq < read.return_seq]
    for size in range(len(possible) + 1):
        for order in permutations(possible, size):
            has_all = all(w in order for w in possible if precedes(w, read))
            if has_all and not any(precedes(b, a) for a, b in combinations(order, 2)):
                yield apply(w.call for w in order)


def is_behind(kind, writes, read):
    """Whether a read's value is older than every value that an order of the writes allows."""
    values = [*possible_values(writes, read)]
    if kind == "counter":
        return all((read.value or 0) < (value or 0) for value in values)
    if kind == "list":
        return not any({*(value or ())} <= {*(read.value or ())} for value in values)
    begun = [w.call.value for w in writes if w.outcome != "fail" and w.invoke_seq < read.return_seq]
    return read.value not in values and read.value in (None, *begun)


def split(history):
    reads = [op for op in history if isinstance(op.call, Get)]
    return [op for op in history if op not in reads], reads


def recorded(writes):
    keys = {}
    for op in writes:
        record_invocation(keys, "x", op)
    for op in sorted(writes, key=lambda op: op.return_seq):
        keys["x"].returned(op)
    return keys["x"]


def events_of(history):
    events = [(op.invoke_seq, op, "invoke") for op in history]
    return [e[1:] for e in sorted(events + [(op.return_seq, op, "return") for op in history])]


def marked_as_stale(history):
    trace = Trace()
    for op, kind in events_of(history):
        if kind == "invoke":
            trace.append(op.invoked_ms, op.client, kind, {"operation": op.call})
        else:
            trace.append(
                op.returned_ms, op.client, kind, {"outcome": op.outcome, "value": op.value}
            )
    return {seq for mark in damage_in(trace) for seq in mark.operations}


def state_after(history):
    """As much of a `GlobalState` as the invariants on a history need."""
    notes = [
        (op.client, kind, op.call if kind == "invoke" else (op.outcome, op.value))
        for op, kind in events_of(history)
    ]
    return SimpleNamespace(ghost=tuple(notes))


@pytest.mark.parametrize("kind", CALLS)
def test_a_read_is_stale_if_every_order_of_the_writes_gives_a_newer_value(kind):
    found = 0
    for seed in range(200):
        writes, reads = split(history := random_history(kind, seed))
        stale = {read.invoke_seq for read in reads if is_behind(kind, writes, read)}
        detector = recorded(writes)
        assert {r.invoke_seq for r in reads if any(detector.missed_by(r))} == stale, seed
        if kind == "register":
            assert {found.read.invoke_seq for found in stale_reads(history)} == stale, seed
        # A view can't know yet that a write in flight is going to fail.
        marked = marked_as_stale(history)
        assert marked <= stale if any(w.outcome == "fail" for w in writes) else marked == stale, (
            seed
        )
        found += len(stale)
    assert found > 10


@pytest.mark.parametrize("kind", CALLS)
def test_a_write_is_lost_if_every_order_of_the_writes_ends_with_a_newer_value(kind):
    found = 0
    for seed in range(200):
        writes, (read, _) = split(random_history(kind, seed))
        last = Operation("r", Get("x"), 99, 100, "ok", read.value, 99, 100)
        lost = [*recorded(writes).lost_from(last.value)]
        assert bool(lost) == is_behind(kind, writes, last), seed
        assert not is_behind(
            kind, [replace(w, outcome="info") if w in lost else w for w in writes], last
        )
        if kind == "register":
            assert [*missing_writes([*writes, last]).lost] == lost, seed
            assert bool(describe_lost_write([{"x": [last.value]}], state_after(writes))) == bool(
                lost
            )
        found += bool(lost)
    assert found > 20


@pytest.mark.parametrize("kind", CALLS)
def test_a_linearizable_history_has_no_damage(kind):
    for seed in range(100):
        draw, value, results = Random(seed), None, {}
        history = random_history(kind, seed)
        if kind == "register" and seed % 2:
            history = [
                replace(op, call=CompareAndSet("x", draw.choice([None, 1]), op.call.value))
                if isinstance(op.call, Put) and draw.random() < 0.5
                else op
                for op in history
            ]
        points = {
            op: draw.uniform(op.invoke_seq, op.return_seq + 9 * (op.outcome == "info"))
            for op in history
        }
        for op in sorted(history, key=points.get):
            if isinstance(op.call, Get):
                results[op] = value
            elif op.outcome == "ok" or (op.outcome == "info" and draw.random() < 0.5):
                _, value, results[op] = write(value, op.call)
        history = [replace(op, value=results[op] if op.outcome == "ok" else None) for op in history]
        assert check_linearizability(history, DatabaseSpec()).ok, seed
        writes, reads = split(history)
        detector = recorded(writes)
        assert not any(any(detector.missed_by(read)) for read in reads), seed
        assert not any(detector.lost_from(value)), seed
        assert not marked_as_stale(history), seed
        assert kind != "register" or not stale_reads(history), seed
        assert kind != "counter" or (value or 0) <= detector.most, seed


def test_the_operations_of_a_database_are_recognized():
    class Like(Increment):
        pass

    calls = Put("x", 1), Increment("x"), Like("x"), Append("x", 1)
    assert [*map(kind_of, calls)] == [Register, Counter, Counter, List]


@pytest.mark.parametrize(
    "calls",
    [(Put("x", 1), Increment("x")), (Increment("x", -1),), (Increment("x", 1.5),)],
    ids=["mixed", "negative", "fractional"],
)
def test_some_keys_cannot_be_checked(calls):
    detector = recorded([Operation("c", c, n, n, "ok", 1, n, n) for n, c in enumerate(calls)])
    assert not detector.explains(None)
    assert not any(detector.lost_from(None))


@pytest.mark.parametrize(
    ("call", "lost"), [(Put("x", 1), 0), (Write(1), 0), (Increment("x"), 1), (Append("x", 1), 1)]
)
def test_equal_writes_need_an_entry_each_unless_they_overwrite(call, lost):
    history = History([Operation("c", call, at, at + 1, "ok") for at in (0, 2)])
    assert len(lost_writes(history, [])) == 2
    assert len(lost_writes(history, [Change("x", 1, call, ("c", 1))])) == lost
    log = [(("c", 1), call), (("c", 2), call), (("c", 1), call), (None, call), (None, call)]
    assert sum(repeated_writes(log).values()) == lost


@pytest.mark.parametrize(
    ("note", "data", "repeats"),
    [("made", 7, 1), ("effect", ("mail", 7), 2), ("effect", "some text", 0), ("made", None, 0)],
)
def test_an_effect_is_repeated_on_its_node_or_anywhere_depending_on_its_note(note, data, repeats):
    trace, effects = Trace(), Effects()
    for node in ("a", "b", "a"):
        trace.append(0, node, "note", {"name": note, "data": data})
    assert [*filter(None, map(effects.add, trace))] == [trace[0]] * repeats


def test_the_invariants_judge_siblings_and_deletes():
    def after(*values):
        puts = [
            Operation("c", Put("x", v), 0, 0, "ok", None, 2 * n, 2 * n + 1)
            for n, v in enumerate(values)
        ]
        return state_after(puts)

    def is_deleted(state):
        return deletes_are_permanent(lambda _: [{"x": [1]}]).predicate(state)

    assert not describe_lost_write([{"x": [1, 3]}], after(1, 2, 3))
    assert "value=3) was acknowledged and then lost" in describe_lost_write(
        [{"x": [1, 2]}], after(1, 2, 3)
    )
    assert "no value" in describe_lost_write([{"x": []}], after(1))
    assert is_deleted(after(1, None)) == "c deleted 'x', but the older value 1 is present"
    assert is_deleted(after(1, None, 1)) is True
    with pytest.raises(ScenarioError, match="no client wrote it"):
        describe_lost_write([{"x": [9]}], after(1))
