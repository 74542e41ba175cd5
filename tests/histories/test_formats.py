"""Random histories get the correct verdict or a refusal, whatever format they are written in.

The correct verdict comes from a brute-force search over the history before it was written.
"""

import gzip
import re
from random import Random

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from clusterlab import Get, Put, Trace
from clusterlab.core.errors import TraceError
from clusterlab.core.result import ok_or_unknown
from clusterlab.core.spec import KeyValue
from clusterlab.histories.checks import check_file
from tests.effort import scaled
from tests.histories.formats import FORMATS, Row
from tests.histories.strategies import is_linearizable_by_brute_force, op

STATUSES = {
    "ok": ["ok", "OK", "success", 200, "204 No Content"],
    "fail": ["fail", "connection refused", "ErrWrongLeader", "ABORTED", 403],
    "info": ["info", "Read timed out", "context deadline exceeded", "ErrMaybe", 503],
}
# Each of these contains a word that suggests a different outcome.
UNUSUAL_STATUSES = {
    "ok": ["unlocked", "responded", "realtime", "no conflict", "after failover", "coexists"],
    "fail": ["not acknowledged", "unsuccessful", "leader not found", "conversion error"],
    "info": [
        *("blocked", "stuck", "failed to get a quorum", "connection aborted", "ack pending"),
        *("timeout, then connection refused", "not rejected yet", "clock skew", 202),
    ],
}
METADATA = {"node": "n1", "attempt": 2, "region": "eu", "request_id": "r-17"}
UNKNOWN_FIELDS = {"color": "red", "weight": 7, "durable": False, "version": "1.4.2", "load": 0.5}
UNKNOWN_NAMES = {
    "value": ["payload", "new_state"],
    "result": ["answer", "server_value", "node_result"],
    "status": ["disposition", "server_error", "client_status"],
}
ENCODINGS = [
    str.encode,
    lambda text: text.encode("utf-16"),
    lambda text: gzip.compress(text.encode()),
]
SEEDS = st.integers(0, 2**32)


def random_rows(random):
    """Overlapping operations on a correct store; half of the time, one read is then falsified."""
    count = random.randint(3, 7)
    store, rows = {}, []
    for number in range(count):
        # The first put and the get after it succeed, so that there is always something to check.
        name = ("put", "get")[number] if number < 2 else random.choice(("put", "get"))
        key = "x" if number < 2 else random.choice("xxy")
        outcome = "ok" if number < 2 else random.choice(("ok", "ok", "ok", "fail", "info"))
        value = number + 1 if name == "put" else None
        if name == "put" and (outcome == "ok" or (outcome == "info" and random.random() < 0.7)):
            store[key] = value
        result = store.get(key) if name == "get" and outcome == "ok" else None
        # The last digit keeps all times distinct.
        start = 1000 + 100 * number - 20 * random.choice((1, 1, 2, 8)) + number
        end = 1000 + 100 * number + 20 * random.choice((1, 1, 2, 8)) + 10 + number
        rows.append(Row(number, name, key, value, start, end, outcome, result))
        rows[-1].status = random.choice(STATUSES[outcome])
    if random.random() < 0.5:
        read = random.choice([row for row in rows if row.op == "get" and row.outcome == "ok"])
        values = [row.value for row in rows if row.value] + [99] + [None] * (read is not rows[1])
        read.result = random.choice(values)
    return rows


def call(row):
    return Put(row.key, row.value) if row.op == "put" else Get(row.key)


def is_linearizable(rows):
    history = [op(str(r.client), call(r), r.start, r.end, r.result, r.outcome) for r in rows]
    return is_linearizable_by_brute_force(history, KeyValue())


def add_surprise(rows, random):
    kind = random.choice(("status", "status", "field", "name"))
    role = random.choice(list(UNKNOWN_NAMES))
    name = random.choice(UNKNOWN_NAMES[role])
    field = random.choice(list(UNKNOWN_FIELDS))
    unusual = random.choice([row for row in rows if row.outcome != "ok"] + rows[:2])
    if kind == "status":
        unusual.status = random.choice(UNUSUAL_STATUSES[unusual.outcome])
    for row in rows:
        if kind == "field":
            row.extra = {**row.extra, field: UNKNOWN_FIELDS[field]}
        elif kind == "name":
            row.names = {role: name}


@pytest.fixture(scope="module")
def file(tmp_path_factory):
    return tmp_path_factory.mktemp("formats") / "history"


def test_random_histories_have_both_verdicts():
    verdicts = [is_linearizable(random_rows(Random(seed))) for seed in range(100)]
    assert 20 < verdicts.count(False) < 80


@pytest.mark.long
@settings(max_examples=scaled(160))
@given(SEEDS)
def test_every_format_gives_the_correct_verdict_and_count(file, seed):
    random = Random(seed)
    rows = random_rows(random)
    for row in rows:
        row.extra = dict(random.sample(sorted(METADATA.items()), random.randrange(3)))
    expected = is_linearizable(rows)
    for name, write in FORMATS.items():
        file.write_bytes(random.choice(ENCODINGS)(write(rows)))
        verdict = check_file(file, "kv")
        assert ok_or_unknown(verdict) is expected, name
        assert verdict.notes[0].startswith(f"Read {len(rows)} operations"), name


@settings(max_examples=scaled(160))
@given(SEEDS)
@pytest.mark.long
def test_a_saved_trace_gives_the_correct_verdict(file, seed):
    rows = random_rows(Random(seed))
    events = [(r.start, r.client, "invoke", {"operation": call(r)}) for r in rows]
    events += [(r.end, r.client, "return", {"outcome": r.outcome, "value": r.result}) for r in rows]
    trace = Trace(engine="sim")
    for time, client, kind, data in sorted(events):
        trace.append(time, f"c{client}", kind, data)
    assert ok_or_unknown(check_file(trace.save(file), "kv")) is is_linearizable(rows)


@settings(max_examples=scaled(240))
@given(SEEDS)
@pytest.mark.long
def test_unknown_fields_and_statuses_give_the_correct_verdict_or_a_refusal(file, seed):
    """If a refusal suggests --ignore, following that advice must not change the verdict either."""
    random = Random(seed)
    rows = random_rows(random)
    add_surprise(rows, random)
    expected = is_linearizable(rows)
    for name, write in FORMATS.items():
        file.write_text(write(rows))
        assert verdict_after_following_advice(file) in (expected, "refused"), name


def verdict_after_following_advice(file, ignored=()):
    try:
        return ok_or_unknown(check_file(file, "kv", ignored=ignored))
    except TraceError as refusal:
        advice = re.search(r"add --ignore (\w+)", str(refusal))
    if advice is None:
        return "refused"
    assert advice[1] not in ignored, "the advice changed nothing"
    return verdict_after_following_advice(file, (*ignored, advice[1]))
