"""Every reader returns exactly the strings that were written, whatever characters they have."""

import json
from functools import partial
from random import Random

import pytest

from clusterlab import Trace
from clusterlab.core.spec import Get, Put
from clusterlab.histories.isolation.conversion import from_file
from clusterlab.histories.recorded import reader
from clusterlab.histories.recorded.reader import read_history
from clusterlab.histories.recorded.report import Report
from tests.effort import scaled
from tests.histories import formats
from tests.histories.formats import FORMATS, Row

PIECES = [
    *'\\\\\\""\' ,;|\t\n\b\f\0#:()[]{}é☃😀\x85\u2028',
    *("\\n", "\\u0041", "\r\n", "nil", "null", "#_", "//", ":ok", "```", "17"),
]


def strings(random, count, *, is_cell=False):
    """Distinct strings. A table's cell has no type and is trimmed, so it gets letters around it."""
    texts = ["".join(random.choices(PIECES, k=random.randint(1, 6))) for _ in range(count)]
    if is_cell:
        return [f"a{n}{text}z".replace("\r", "") for n, text in enumerate(texts)]
    return [f"{text}v{n}{random.choice(PIECES)}" for n, text in enumerate(texts)]


def rows_of(keys, values):
    rows = []
    for number, (key, value) in enumerate(zip(keys, values, strict=True)):
        at = 20 * number + 1
        rows.append(Row(0, "put", key, value, at, at + 5, "ok", None, "ok"))
        rows.append(Row(0, "get", key, None, at + 10, at + 15, "ok", value, "ok"))
    return rows


@pytest.mark.every_case
@pytest.mark.parametrize("is_ascii", [True, False])
@pytest.mark.parametrize("name", FORMATS)
def test_a_history_keeps_its_strings(name, is_ascii, tmp_path, monkeypatch):
    monkeypatch.setattr(json, "dumps", partial(json.dumps, ensure_ascii=is_ascii))
    monkeypatch.setattr(reader, "LARGE_CHARS", 7_000)  # so that a sample is cut off and read too
    monkeypatch.setattr(reader, "SAMPLE_CHARS", 6_000)
    random, file = Random(name), tmp_path / "history"
    for count in [1, 3, 40] * scaled(4):
        keys, values = (strings(random, count, is_cell="CSV" in name) for _ in range(2))
        file.write_bytes(FORMATS[name](rows_of(keys, values)).encode())
        history = read_history(file, "kv").operations
        assert [op.call for op in history[::2]] == [*map(Put, keys, values)]
        assert [(op.call, op.value) for op in history[1::2]] == [
            (Get(key), value) for key, value in zip(keys, values, strict=True)
        ]


def test_a_trace_keeps_its_strings(tmp_path):
    trace, values = Trace(engine="sim"), strings(Random(0), 200)
    for at, value in enumerate(values):
        call = trace.append(at, "c", "invoke", {"operation": Put(value, value)})
        trace.append(at, "c", "return", {"outcome": "ok", "value": None}, call)
    history = read_history(trace.save(tmp_path / "run.jsonl"), "kv")
    assert [op.call for op in history] == [*map(Put, values, values)]


@pytest.mark.parametrize("write", [formats.edn, formats.json_lines])
def test_transactions_keep_their_strings(write, tmp_path):
    values = strings(Random(0), 200)
    entries = [
        {"process": 0, "type": kind, "f": "txn", "value": [["w", value, value]]}
        for value in values
        for kind in ("invoke", "ok")
    ]
    (tmp_path / "history").write_bytes(write(entries).encode())
    transactions = from_file(tmp_path / "history", (), Report())
    assert [tuple(txn.ops[0]) for txn in transactions] == [("w", v, v) for v in values]
