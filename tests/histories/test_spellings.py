"""Histories as ordinary users write them. Each gets the same verdict as the clean file."""

import gzip
import json
from collections.abc import Callable, Sequence
from functools import partial
from pathlib import Path
from typing import Any

import pytest

from clusterlab import cli
from clusterlab.core.errors import ScenarioError
from clusterlab.core.result import ok_or_unknown
from clusterlab.histories.checks import check_file
from tests.histories.test_jepsen import KNOWN, as_edn

Rows = list[dict[str, Any]]
COLUMNS = ("client", "op", "value", "start", "end", "result", "ok")
EVENTS = ("process", "type", "f", "value", "time")


def operations(read: int) -> Rows:
    """Rows for two sequential writes, and a read that returns `read`."""
    given = [("a", "write", 1, None), ("a", "write", 2, None), ("b", "read", None, read)]
    return [
        dict(zip(COLUMNS, (client, op, value, at, at + 5, result, True), strict=True))
        for at, (client, op, value, result) in zip((10, 20, 30), given, strict=True)
    ]


def events(read: int) -> Rows:
    """The same as rows for each invocation and return, with the read first."""
    rows = []
    for operation in operations(read)[::-1]:
        result = operation["value"] if operation["op"] == "write" else operation["result"]
        client = {"a": 0 if operation["value"] == 1 else 1, "b": 2}[operation["client"]]
        invocation = (client, "invoke", operation["op"], operation["value"], operation["start"])
        rows += [invocation, (client, "ok", operation["op"], result, operation["end"])]
    return [dict(zip(EVENTS, row, strict=True)) for row in rows]


def lines(rows: Rows) -> str:
    return "\n".join(map(json.dumps, rows))


def table(rows: Rows, sign: str = ",", names: Sequence[str] = ()) -> str:
    names = names or list(rows[0])
    cells = [["" if row[name] is None else str(row[name]) for name in names] for row in rows]
    return "\n".join(sign.join(row) for row in [list(names), *cells])


def named(rows: Rows, **names: str) -> Rows:
    return [{names.get(k, k): v for k, v in row.items()} for row in rows]


def timed(rows: Rows, write: Callable[[int], Any]) -> Rows:
    moments = ("start", "end", "time")
    return [{k: write(v) if k in moments else v for k, v in row.items()} for row in rows]


DATES = (
    "2026-01-05 10:00:{},250",
    "2026/01/05 10:00:{}",
    "20260105T10:00:{}.25+01:00",
    "2026-01-05 10:00:{} +0000",
    "2026-01-05 10:00:{} UTC",
    "2026-01-05T10:00:00.0000000{}Z",
)


def dated(read: int, date: str) -> str:
    return lines(timed(operations(read), date.format))


SPELLINGS: dict[str, Callable[[int], str | bytes]] = {
    "semicolons": lambda read: table(operations(read), ";"),
    "tabs, UTF-16": lambda read: table(operations(read), "\t").encode("utf-16"),
    "bars": lambda read: table(operations(read), "|"),
    "other columns first": lambda read: table(operations(read), ",", COLUMNS[::-1]),
    "saved by a spreadsheet": lambda read: (
        "\ufeffMy run;;;;;;\r\n;;;;;;\r\n"
        + table(timed(operations(read), lambda at: f"{at},5"), ";").replace("\n", "\r\n;;;;;;\r\n")
    ),
    "gzip": lambda read: gzip.compress(lines(operations(read)).encode()),
    "a list for each client": lambda read: (
        json.dumps(operations(read)[:2]) + "\n" + json.dumps(operations(read)[2:])
    ),
    "an object of clients": lambda read: json.dumps(
        {"a": operations(read)[:2], "b": operations(read)[2:], "seed": 3}
    ),
    "beside other lists": lambda read: json.dumps(
        {"faults": [{"kill": "n1"}], "operations": operations(read)}
    ),
    "times of day": lambda read: lines(timed(operations(read), lambda at: f"10:00:{at}.250")),
    "hours since the start": lambda read: lines(timed(operations(read), lambda at: f"0:00:{at}")),
    **{f"dates as {date}": partial(dated, date=date) for date in DATES},
    "Go's durations": lambda read: lines(timed(operations(read), lambda at: f"1m{at}.5s")),
    "how long it took": lambda read: lines(
        [{**row, "end": None} for row in timed(operations(read), lambda at: at)]
    ).replace('"end": null', '"latency_us": "5"').replace('"start"', '"start_us"'),
    "yes": lambda read: lines([{**row, "ok": "yes"} for row in operations(read)]),
    "1 for true": lambda read: lines([{**row, "ok": 1, "timeout": 0} for row in operations(read)]),
    "spaces and quotes": lambda read: table(operations(read), ", ").replace("client", '"client"'),
    "reads are texts": lambda read: lines(
        [{**row, "result": row["result"] and str(row["result"])} for row in operations(read)]
    ),
    "the type is what was done": lambda read: lines(named(operations(read), op="type")),
    "faults between": lambda read: lines(
        [*operations(read), dict(zip(COLUMNS, ("nemesis", "kill", "n1", 0, 9), strict=False))]
    ),
    "events": lambda read: table(events(read)),
    "events, newest first": lambda read: lines(
        sorted(events(read), key=lambda row: -int(row["time"]))
    ),
    "events with a number": lambda read: lines(named(events(read), time="index")),
    "events with a timestamp": lambda read: lines(named(events(read), time="@timestamp")),
    "events with ms": lambda read: lines(named(events(read), time="time_ms")),
    "events in capitals": lambda read: lines(events(read)).upper().replace("NULL", "null"),
    "call and return": lambda read: (
        lines(named(events(read), type="event", f="op", process="client"))
        .replace('"invoke"', '"call"').replace('"ok"', '"return"')
    ),
    "a register of a name": lambda read: lines(
        [{**row, "register": "x"} for row in events(read)]
        + [{**row, "register": "y", "process": row["process"] + 7} for row in events(2)]
    ),
}  # fmt: skip


@pytest.mark.parametrize("name", SPELLINGS)
def test_every_spelling_gets_the_verdict_of_the_clean_file(name: str, tmp_path: Path) -> None:
    for read, valid in ((2, True), (1, False)):
        written = SPELLINGS[name](read)
        file = tmp_path / "history"
        file.write_bytes(written.encode() if isinstance(written, str) else written)
        verdict = check_file(file, "register")
        assert ok_or_unknown(verdict) is valid, str(verdict)
        assert verdict.checked >= 3


def op(f: str, start: Any, end: Any, **more: Any) -> dict[str, Any]:
    return {"client": 0, "op": f, "start": start, "end": end, **more}


INVOCATION = {"process": 0, "type": "invoke", "f": "write", "value": 5}
COMPLETION = {**INVOCATION, "type": "ok"}
GOOD = as_edn(KNOWN["compare and set"][2])


@pytest.mark.parametrize(
    ("model", "written", "why"),
    [
        ("counter", lines([op("incr", 1, 2, result=1), op("incr", 3, 4, result=1)]),
         "is a write that returned 1"),
        ("kv", lines([op("append", 1, 2, key="x", value="a", result=1)]), "returned 1"),
        ("cas-register", lines([op("cas", 1, 2, old=1, new=2, result=0)]), "record true or false"),
        ("kv", lines([op("put", 1, 2, key="x", value="a", status=404)]), "found no key"),
        ("register", lines([{"client": 0, "op": "read", "start": 1, "result": 7}]),
         "has a result but no return time"),
        ("register", lines([op("read", 1, "about 9", result=7)]), "the time 'about 9' as `end`"),
        ("register", lines([op("write", 1, 2, value=5, timeout=1)]), "has a field `timeout`"),
        ("register", lines([op("write", 1, 2, value=5, took=1, Value=6)]), "`Value` twice"),
        ("register", lines([op("write", 1, 2, value=5, run=1), op("read", 1, 2, result=5, run=2)]),
         "belongs to one of several runs (`run`: 1, 2)"),
        ("register", lines([op("write", "23:59:58", "23:59:59", value=1),
                            op("read", "00:00:01", "00:00:02")]), "around midnight"),
        ("register", lines([op("write", "1/5/2026 23:59:58", "1/6/2026 00:00:01", value=1)]),
         "'1/5/2026 23:59:58' is not understood, because it isn't in ISO 8601"),
        ("register", lines(named(timed(events(1), "5 Jan 2026 10:00:{}".format), time="logged")),
         "isn't in ISO 8601"),
        ("register", lines([op("write", "5 Jun 2026 25:00:00", "5 Jun 2026 25:00:01", value=1)]),
         "is not understood"),
        ("register", lines(timed(operations(1), lambda at: "2026-01-05 10:00")), "record finer"),
        ("register", lines(timed(events(1), lambda at: 1 + (at >= 20))), "record finer"),
        ("register", "client,op,start,end,result\n0,read,1.7E+18,1.7E+18,5", "has rounded"),
        ("register", "client,op,start,end,result\n0,read,999,1.001,5\n0,read,1.002,1.003,5",
         "may be a fraction or thousands"),
        ("register", "client,op,start,end\n0,read,1,2,5", "more cells than the table has columns"),
        ("register", "0,read,1,2,5\n0,read,3,4,5", "has no header row"),
        ("register", json.dumps(events(1)[:2]).replace('"time"', '"note"') * 2, "second list"),
        ("register", lines([{**row, "row": row["time"]} for row in events(1)]),
         "if it is the key, rename it to `key`"),
        ("register", lines([op("write", 1, 2, value=5, durable=False)]), "add --ignore durable"),
        ("register", lines([op("write", 1, 2, value=5, status="green")]),
         "`status`, 'green', that doesn't say whether the operation took effect"),
        ("register", lines([op("write", 1, 2, value=5, ok=True, error="timeout")]),
         "both successful and unsuccessful"),
        ("register", lines([op("write", 7, 2, value=5)]), "(`start` is 7 and `end` is 2)"),
        ("register", lines([INVOCATION, {**COMPLETION, "value": False}]),
         "is a write that returned False"),
        ("register", lines([{**INVOCATION, "time": 9}, {**COMPLETION, "time": 3}]),
         "(0 ok write) is earlier than the previous entry of its process"),
        ("register", lines([{"initial": 3}, INVOCATION]),
         "gives the initial value 3: pass it with --initial"),
        ("register", "", "has no client operations"),
        ("register", repr(INVOCATION), "write each entry with json.dumps"),
        ("register", "hello", "begins with 'hello', which is not a supported format"),
        ("register", "a,b\n1,2", "not a supported format"),
        ("register", "[1, 2]", "not a supported format"),
        ("register", '[{"process": 0,', "line 1 of"),
        ("register", '{"process": 0, "type": "invoke"}', "has no f"),
        ("register", "{:process 0 :type :green :f :read}", "has the type 'green'"),
        ("register", lines([COMPLETION]), "has not invoked one"),
        ("register", lines([INVOCATION] * 2), "still open"),
        ("register", lines([INVOCATION, {**COMPLETION, "f": "read"}]), "doesn't match the write"),
        ("cas-register", "{:process 0 :type :invoke :f :cas :value 1}", "which is invalid for a"),
        ("cas-register", GOOD[:-30], "cannot be read as EDN"),
        ("register", GOOD, "'cas', which the register model doesn't have (it has read, write)"),
        ("regster", GOOD, "no model 'regster'. Choose from: register, cas-register"),
    ],
)  # fmt: skip
def test_ambiguous_input_is_refused_with_its_cause(
    model: str, written: str, why: str, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    file = tmp_path / "history"
    file.write_text(written)
    with pytest.raises(ScenarioError) as raised:
        check_file(file, model)
    assert why in str(raised.value)
    assert cli.main(["check-history", str(file), "--model", model]) == 2
    assert "Traceback" not in capsys.readouterr().err


@pytest.mark.parametrize("text", ['{"op": "write",\n"value": "Doğan"}', "op,value\nwrite,Doğan"])
def test_a_history_that_is_not_utf8_is_refused(tmp_path: Path, text: str) -> None:
    (tmp_path / "history").write_bytes(text.encode("cp1254"))
    with pytest.raises(ScenarioError, match=r"line 2 .* with the encoding UTF-8"):
        check_file(tmp_path / "history", "register")


def test_numeric_and_string_ids_are_equal(tmp_path: Path) -> None:
    file = tmp_path / "history"
    file.write_text(lines([op("generate", 1, 2, result=7), op("generate", 3, 4, result="7")]))
    assert check_file(file, check="ids").violation


def test_a_history_with_no_checked_operations_is_not_valid(tmp_path: Path) -> None:
    file = tmp_path / "history"
    file.write_text(lines([op("write", 1, None, value=5)]))
    assert cli.main(["check-history", str(file), "--model", "register"]) == 2
    file.write_text(
        lines([{k: v for k, v in row.items() if k != "client"} for row in operations(2)])
    )
    with pytest.raises(ScenarioError, match="needs the client of each operation"):
        check_file(file, "register", check="sessions")


@pytest.mark.parametrize(("start", "end"), [("start_ms", "end_ms"), ("Start (ms)", "End (ms)")])
def test_messages_quote_columns_and_times_as_the_file_has_them(tmp_path, command, start, end):
    path = tmp_path / "history.csv"

    def check(times, code):
        path.write_text(
            f"client,op,value,{start},{end}\na,write,1,0,5\nb,read,1,{times}\n", "utf-8"
        )
        return command("check-history", str(path), "--model", "register", code=code)

    assert f"comes from `{start}` and `{end}`" in check("6,9", 0)
    assert f"put a time in `{start}`" in check(",9", 2)
    assert f"`{start}` is 12 and `{end}` is 9" in check("12,9", 2)
