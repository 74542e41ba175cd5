"""A file means the same to every check, whatever its layout and spelling.

Each history is written twice in the same way: as reads and writes, and as transactions of one read
or write each. Such transactions are strictly serializable exactly if the operations are
linearizable, which a brute-force search decides.
"""

import json
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from random import Random

import pytest

from clusterlab.core.errors import TraceError
from clusterlab.core.result import ok_or_unknown
from clusterlab.histories import check_file, check_isolation
from tests.effort import scaled
from tests.histories.formats import FORMATS, Row, edn, events, json_lines, operations, table
from tests.histories.test_formats import ENCODINGS, is_linearizable, random_rows

STRICT = "strict-serializable"


def as_transactions(rows):
    def ops(row, result):
        return [["w", row.key, row.value] if row.op == "put" else ["r", row.key, result]]

    return [
        replace(row, op="txn", key=None, value=ops(row, None), result=ops(row, row.result))
        for row in rows
    ]


@pytest.fixture
def verdicts(tmp_path):
    """Write rows in both ways, and return the two verdicts or refusals."""

    def check(rows, write, encode=str.encode, **options):
        found = []
        for given, how in ((rows, {"model": "kv"}), (as_transactions(rows), {"check": STRICT})):
            (tmp_path / "history").write_bytes(encode(write(given)))
            try:
                found.append(check_file(tmp_path / "history", **how, **options))
            except TraceError as refusal:
                found.append(refusal)
        return found

    return check


def assert_correct(found, rows):
    for verdict in found:
        assert not isinstance(verdict, TraceError), verdict
        assert ok_or_unknown(verdict) is is_linearizable(rows), verdict
    assert len({verdict.notes[-1] for verdict in found}) == 1
    assert found[0].notes[-1].startswith("Real-time order comes from")


@pytest.mark.parametrize("name", FORMATS)
def test_every_format(verdicts, name):
    for seed in range(scaled(60)):
        random = Random(seed)
        rows = random_rows(random)
        assert_correct(verdicts(rows, FORMATS[name], random.choice(ENCODINGS)), rows)


def date(form):
    start = datetime(2026, 1, 5, 10, tzinfo=UTC)
    return lambda time: (start + timedelta(milliseconds=time)).strftime(form)


TIMES = {
    "time": int,
    "Time": str,
    "ts": lambda time: 1_767_607_200 + time / 1000,
    "t": float,
    "time_ns": lambda time: time * 10**6,
    "timeMs": int,
    "t_us": lambda time: time * 1000,
    "clock_ns": lambda time: time * 10**6,
    "timestamp": date("%Y-%m-%dT%H:%M:%S.%fZ"),
    "datetime": date("%Y-%m-%d %H:%M:%S,%f"),
    "created_at": date("%Y/%m/%d %H:%M:%S.%f %z"),
    "when": date("%H:%M:%S.%f"),
    "at": lambda time: f"{time // 1000}s{time % 1000}ms",
}
PROCESSES = ("process", "client", "Client-Id", "session", "thread", "worker_id")
TYPES = {
    "type": {},
    "Type": {"invoke": "INVOKE", "ok": "OK", "fail": "FAIL", "info": "INFO"},
    "event": {"invoke": "begin", "ok": "committed", "fail": "rollback", "info": "timeout"},
}
SYNTAXES = (
    json_lines,
    json.dumps,
    lambda entries: json.dumps({"nodes": 3, "history": entries}, indent=1),
    lambda entries: "\n".join(map(edn, entries)),
    lambda entries: "My run\n\n" + table(entries, ";"),
    lambda entries: table(entries, "\t"),
    table,
)
ORDERS = {
    "by time": lambda entries: entries,
    "joined": lambda entries: sorted(entries, key=lambda entry: -entry["process"]),
    "newest first": lambda entries: entries[::-1],
}


def respelled(seed, order, numbering):
    """Return a function that writes rows as events, with random names for the fields."""
    random = Random(seed)
    clock, process, typed = (random.choice(list(names)) for names in (TIMES, PROCESSES, TYPES))
    index, syntax = random.choice(("index", "idx", "seq")), random.choice(SYNTAXES)

    def write(rows):
        entries = []
        for line, entry in enumerate(ORDERS[order](events(rows))):
            numbers = {"none": None, "lines": line, "per file": int(entry["type"] != "invoke")}
            kind = entry.pop("type")
            entry |= {process: entry.pop("process"), clock: TIMES[clock](entry.pop("time"))}
            entries.append(
                {**entry, typed: TYPES[typed].get(kind, kind), index: numbers[numbering]}
            )
        return syntax(entries)

    return write


@pytest.mark.long
@pytest.mark.extra(except_for=["by time-none", "by time-lines"])
@pytest.mark.parametrize("numbering", ["none", "lines", "per file"])
@pytest.mark.parametrize("order", ORDERS)
def test_the_times_decide_whatever_the_order_of_the_lines(verdicts, order, numbering):
    for seed in range(scaled(300)):
        rows = random_rows(Random(seed))
        assert_correct(
            verdicts(rows, respelled(f"{seed}{order}{numbering}", order, numbering)), rows
        )


STALE = [
    Row(0, "put", "x", 1, 10, 20, "ok", None, "ok"),
    Row(1, "get", "x", None, 30, 40, "ok", None, "ok"),
]
FRESH = [STALE[0], replace(STALE[1], result=1)]


def joined(rows, change):
    """The reader's file and then the writer's, with `change(entry, time)` in place of the times."""
    entries = ORDERS["joined"](events(rows))
    return [{**entry, **change(entry, entry.pop("time")), "time": None} for entry in entries]


def start_or_end(entry, time):
    return {"start_ms" if entry["type"] == "invoke" else "end_ms": time}


def true_index(_, time):
    return {"index": time // 10}


def lists_per_client(rows):
    entries = ORDERS["joined"](events(rows))
    return f"{edn(entries[:2])}\n{edn(entries[2:])}".replace("} {", "}\n{")


def with_strings(rows):
    text = json_lines(operations(rows))
    return text.replace('"result": 1', '"result": "1"').replace('"r", "x", 1', '"r", "x", "1"')


SOURCES = {
    "`start_ms` and `end_ms`": lambda rows: json_lines(joined(rows, start_or_end)),
    "`index`, because no entry has a time": lambda rows: json_lines(joined(rows, true_index)),
    "the order of the entries, because no entry has a time": FORMATS["Jepsen log"],
    "the order of the entries, because all entries have the same time": lambda rows: json_lines(
        {**entry, "time": -1} for entry in events(rows)
    ),
    "`time`, and from the order of the entries where times are equal": lambda rows: json_lines(
        {**entry, "time": entry["time"] // 20} for entry in events(rows)
    ),
    "`time`": lists_per_client,
    "`start` and `end`": with_strings,
    "`ts`": lambda rows: "".join(
        "\ufeff" + table(events([row])).replace("time", "ts") for row in rows[::-1]
    ),
}


@pytest.mark.parametrize("source", SOURCES)
@pytest.mark.parametrize("rows", [STALE, FRESH], ids=["stale", "fresh"])
def test_the_verdict_names_the_source_of_the_real_time_order(verdicts, rows, source):
    found = verdicts(rows, SOURCES[source])
    assert_correct(found, rows)
    assert found[0].notes[-1].replace("_", "") == f"Real-time order comes from {source}.".replace(
        "_", ""
    )


UNORDERED = {
    "looks like a time": lambda _, time: {"observed_by_client": time},
    "starts `index` again": lambda entry, _: {"index": int(entry["type"] != "invoke")},
    "has no timestamp": lambda _, time: {"ts": time if time != 40 else None},
    "has none": lambda entry, time: {"ts" if entry["process"] else "time_ms": time},
    "is not understood": lambda _, time: {"ts": f"tick {time}"},
    "earlier than the previous entry": lambda _, time: {"ts": time, "process": 0},
}


@pytest.mark.parametrize("cause", UNORDERED)
def test_only_the_checks_that_need_real_time_refuse_a_file_without_it(verdicts, tmp_path, cause):
    for refusal in verdicts(STALE, lambda rows: json_lines(joined(rows, UNORDERED[cause]))):
        assert isinstance(refusal, TraceError)
        assert cause in str(refusal)
    verdict = check_file(tmp_path / "history", check="serializable")
    assert verdict.ok
    assert not any("Real-time" in note for note in verdict.notes)


def test_a_field_that_only_looks_like_a_time_can_be_ignored(verdicts):
    def write(rows):
        return json_lines(joined(rows, lambda _, time: {"lamport": time}))

    assert [ok_or_unknown(verdict) for verdict in verdicts(FRESH, write, ignored=["lamport"])] == [
        False
    ] * 2


@pytest.mark.parametrize("layout", [events, operations])
def test_dicts_mean_the_same_as_the_entries_of_a_file(layout):
    for rows, valid in ((STALE, False), (FRESH, True)):
        entries = layout(as_transactions(rows))
        entries = [{**entry, "index": line} for line, entry in enumerate(entries[::-1])]
        assert ok_or_unknown(check_isolation(entries, STRICT)) is valid


@pytest.mark.parametrize("layout", [events, operations])
def test_a_session_keeps_its_order_if_one_transaction_starts_as_the_last_one_ends(layout):
    rows = [STALE[0], replace(STALE[1], client=0, start=20), replace(FRESH[1], client=2, start=1)]
    entries = [entry for row in as_transactions(rows) for entry in layout([row])]
    assert check_isolation(entries, "serializable").ok
    assert check_isolation(entries, "strong-session-serializable").violation


@pytest.mark.parametrize(
    "aborted",
    [
        {"type": "fail"},
        {"status": "ROLLBACK"},
        {"rolled_back": True},
        {"error": "could not serialize access due to concurrent update"},
        {"code": "40001"},
    ],
    ids=str,
)
def test_an_aborted_transaction_is_not_taken_as_committed(aborted):
    write = {"start": 1, "end": 2, "ops": [{"op": "WRITE", "key": "x", "value": 1}]}
    read = {"start": 3, "end": 4, "ops": [{"op": "get", "key": "x", "result": 1}]}
    assert check_isolation([write, read]).ok
    assert check_isolation([write | aborted, read]).names == ("G1a",)


@pytest.mark.parametrize(
    "unclear",
    [{"type": "killed"}, {"action": "abort"}, {"verdict": "undone"}, {"committed": False}],
    ids=str,
)
def test_a_transaction_with_an_unclear_outcome_is_refused(unclear):
    with pytest.raises(TraceError, match=f"`{next(iter(unclear))}`"):
        check_isolation([{"start": 1, "end": 2, "value": [["w", "x", 1]], **unclear}])
