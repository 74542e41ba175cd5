"""Compare the checker with a search over all executions, which knows nothing about graphs."""

from collections import Counter
from itertools import combinations, permutations
from random import Random

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from clusterlab.core.result import ok_or_unknown
from clusterlab.histories import check_isolation
from clusterlab.histories.isolation import cycles, write_orders
from clusterlab.histories.isolation.levels import LEVELS, Order, Strength
from tests.effort import THOROUGH
from tests.histories.isolation.notation import concurrent


def execute(ops, state):
    """Run operations on a copy of the state. Return the completed operations and the new state."""
    state, done = dict(state), []
    for f, key, value in ops:
        if f != "r":
            state[key] = (*state.get(key, ()), value) if f == "append" else value
        done.append((f, key, state.get(key) if f == "r" else value))
    return done, state


def random_history(random, write):
    """Up to five transactions on a database that reads from arbitrary earlier states."""
    keys, states, txns = "xyz"[: random.choice((1, 2, 2, 3))], [{}], []
    for number in range(random.randint(3, 5)):
        ops = [
            (random.choice(("r", write)), random.choice(keys), 10 * number + i)
            for i in range(random.choice((1, 2, 2, 3, 3, 4)))
        ]
        snapshot = random.choice(states)
        if random.random() < 0.2:
            snapshot = {k: s[k] for k in keys if k in (s := random.choice(states))}
        done, _ = execute(ops, snapshot)
        if random.random() < 0.1:  # corrupt one read
            at = random.randrange(len(done))
            f, key, _ = done[at]
            if f == "r":
                some = random.sample(ops, random.randint(1, len(ops)))
                done[at] = (f, key, execute(some, random.choice(states))[1].get(key))
        outcome = random.choice(["ok"] * 8 + ["fail", "info"])
        if outcome == "ok" or random.random() < 0.4:
            states.append(execute(ops, states[-1])[1])
        txns.append({"type": outcome, "value": done, "name": number})
    events, free_at = [], Counter()
    for number, txn in enumerate(txns):
        txn["process"] = process = random.randrange(3)
        start = max(free_at[process], number - 3 * random.random()) + 0.01
        free_at[process] = end = start + 3 * random.random() + 0.01
        events += [(start, {**txn, "type": "invoke"}), (end, dict(txn))]
        txn.update(start=start, end=end)
    return txns, [entry for _, entry in sorted(events, key=lambda event: event[0])]


def must_precede(a, b, level):
    is_related = level.order == Order.REALTIME or (level.order and a["process"] == b["process"])
    return is_related and a["type"] == "ok" and a["end"] < b["start"]


def written(txn):
    return {key for f, key, _ in txn["value"] if f != "r"}


def explains(order, level):
    """Whether each transaction has a snapshot that explains its reads, given this commit order."""
    if any(must_precede(b, a, level) for a, b in combinations(order, 2)):
        return False
    states = [{}]
    for position, txn in enumerate(order):
        oldest = position
        while level.strength == Strength.SNAPSHOT and oldest:
            missed = order[oldest - 1]
            if written(missed) & written(txn) or must_precede(missed, txn, level):
                break
            oldest -= 1
        results = (execute(txn["value"], state)[0] for state in states[oldest:])
        if txn["type"] == "ok" and txn["value"] not in results:
            return False
        states.append(execute(txn["value"], states[-1])[1])
    return True


def explains_committed_reads(order):
    """Whether each read returns its transaction's own write, or else some committed state."""
    states = [{}]
    for txn in order:
        for at, op in enumerate(txn["value"] if txn["type"] == "ok" else ()):
            earlier = txn["value"][:at]
            is_own = op[1] in written({"value": earlier})
            visible = states[-1:] if is_own else states
            if op not in (execute([*earlier, op], state)[0][-1] for state in visible):
                return False
        states.append(execute(txn["value"], states[-1])[1])
    return True


def explains_dirty_reads(order, txns):
    """Whether the committed writes that each read shows agree with this commit order."""
    final = execute([op for txn in order for op in txn["value"]], {})[1]
    writers = {op[1:]: txn for txn in txns for op in txn["value"] if op[0] != "r"}
    for txn in order:
        for at, (f, key, seen) in enumerate(txn["value"] if txn["type"] == "ok" else ()):
            if f != "r" or seen is None:
                continue
            elements = seen if isinstance(seen, tuple) else (seen,)
            if len(set(elements)) < len(elements) or any((key, e) not in writers for e in elements):
                return False
            kept = tuple(element for element in elements if writers[key, element] in order)
            if isinstance(seen, tuple):
                if kept != final.get(key, ())[: len(kept)]:
                    return False
            elif kept and key in written(txn) - written({"value": txn["value"][:at]}):
                writer = writers[key, seen]  # the transaction went on to overwrite this version
                is_final = execute(writer["value"], {})[1][key] == seen
                if is_final and order.index(writer) > order.index(txn):
                    return False
    return True


def is_possible(txns, level):
    def is_explained(order):
        if level.strength == Strength.UNCOMMITTED:
            return explains_dirty_reads(order, txns)
        if level.strength == Strength.COMMITTED:
            return explains_committed_reads(order)
        return explains(order, level)

    certain = [txn for txn in txns if txn["type"] == "ok"]
    unknown = [txn for txn in txns if txn["type"] == "info"]
    return any(
        is_explained(order)
        for count in range(len(unknown) + 1)
        for committed in combinations(unknown, count)
        for order in permutations([*certain, *committed])
    )


def interleaved_history(random, write):
    """Transactions whose operations interleave freely. Many outcomes are unknown."""
    txns = [
        {"type": random.choice(("ok", "ok", "info", "info", "fail")), "value": [], "name": number}
        for number in range(random.randint(2, 4))
    ]
    states = [{}]
    for value in range(random.randint(4, 10)):
        op = (random.choice(("r", write)), random.choice("xxy"), value)
        done, state = execute([op], states[-1] if random.random() < 0.8 else random.choice(states))
        random.choice(txns)["value"] += done
        states.append(state)
    for txn in txns:
        txn.update(process=txn["name"], start=0, end=1)
    entries = [{name: txn[name] for name in ("type", "value", "process")} for txn in txns]
    return txns, [*({**entry, "type": "invoke"} for entry in entries), *entries]


def compare(seed, write, generate=random_history, levels=LEVELS):
    txns, history = generate(Random(seed), write)
    for name in levels:
        verdict = check_isolation(history, name)
        is_allowed = is_possible(txns, LEVELS[name])
        assert (verdict.violation is None) == is_allowed, (name, verdict, history)
        assert verdict.complete
        assert (name in verdict.ruled_out) != is_allowed
        for anomaly in verdict.anomalies:
            befores = [edge.before for edge in anomaly.cycle]
            assert [edge.after for edge in anomaly.cycle] == befores[1:] + befores[:1]
            assert len(set(befores)) == len(befores)


@pytest.mark.long
@pytest.mark.extra(except_for=["w"])
@pytest.mark.parametrize("write", ["append", "w"])
@settings(max_examples=5_000 if THOROUGH else 150, derandomize=True, deadline=None)
@given(seed=st.integers(0, 2**32))
def test_the_verdict_equals_that_of_a_brute_force_search(write, seed):
    compare(seed, write)


@pytest.mark.long
@pytest.mark.parametrize("write", ["append", "w"])
def test_an_unknown_outcome_violates_a_level_only_if_both_outcomes_do(write):
    for seed in range(20_000 if THOROUGH else 400):
        compare(seed, write, interleaved_history, ["read-uncommitted", "read-committed"])


@pytest.mark.long
@pytest.mark.parametrize("write", ["append", "w"])
def test_the_budget_for_short_cycles_does_not_affect_the_verdict(write, monkeypatch):
    monkeypatch.setattr(cycles, "MAX_STEPS", -1)
    for seed in range(60):
        compare(seed, write)


@pytest.mark.parametrize("write", ["append", "w"])
def test_the_random_histories_include_valid_and_invalid_ones(write):
    histories = [random_history(Random(seed), write)[1] for seed in range(100)]
    verdicts = Counter(ok_or_unknown(check_isolation(history)) for history in histories)
    assert min(verdicts[True], verdicts[False]) >= 15


def test_an_unfinished_search_for_a_write_order_is_not_reported_as_a_proof(monkeypatch):
    monkeypatch.setattr(write_orders, "MAX_STEPS", -1)
    history = concurrent("r x [], append y 1, append z 1", "r y [], append x 1, append z 2")
    verdict = check_isolation(history, "snapshot-isolation")
    assert not verdict.complete
    assert "no forbidden anomaly" in verdict.message
    assert "not a proof" in verdict.message
