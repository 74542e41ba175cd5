"""The reader never drops or guesses silently: it explains its reading, or refuses the file."""

import json

import pytest

from clusterlab import cli
from clusterlab.core.errors import TraceError
from clusterlab.core.result import ok_or_unknown
from clusterlab.histories.checks import check_file
from clusterlab.histories.recorded.statuses import parse_status
from tests.histories.formats import json_lines
from tests.histories.test_jepsen import as_edn, done

GET, PUT = 0, 1


@pytest.fixture
def check(tmp_path):
    def check(history, model="register", **options):
        file = tmp_path / "history"
        file.write_text(history if isinstance(history, str) else json_lines(history))
        return check_file(file, model, **options)

    return check


def go(*operations):
    """Porcupine's form of sequential operations, each given as (op, argument, output)."""
    return [
        {"Input": {"Op": op, "Value": value}, "Call": 10 * i, "Output": out, "Return": 10 * i + 5}
        for i, (op, value, out) in enumerate(operations, 1)
    ]


def flat(*operations):
    return [
        {"start": 10 * i, "end": 10 * i + 5, **operation}
        for i, operation in enumerate(operations, 1)
    ]


def write(value, **fields):
    return {"op": "write", "value": value, **fields}


def read(result, **fields):
    return {"op": "read", "result": result, **fields}


UNSET = {"Value": 0, "Ok": True}


@pytest.mark.parametrize(("result", "valid"), [(2, True), (1, False)])
def test_a_zero_value_in_the_output_of_a_write_is_not_a_result(check, result, valid):
    history = go((PUT, 1, UNSET), (PUT, 2, UNSET), (GET, 0, {"Value": result, "Ok": True}))
    assert ok_or_unknown(check(history)) is valid


@pytest.mark.parametrize(
    ("history", "field"),
    [
        (go((PUT, 1, UNSET), (GET, 0, {"Value": 9})), "value"),
        (go((PUT, 1, UNSET), (GET, 0, {"Value": 9})), "output"),
        (flat(write(1), read(9)), "result"),
        (flat(write(1, key="x"), read(None, key="y")), "key"),
        (flat(write(1, status="timeout"), read(None)), "status"),
        (flat(write(1, ok=False), read(1)), "ok"),
        (flat(write(1), {"op": "read", "value": None, "answer": 1}), "answer"),
        (as_edn([*done(0, "write", 1), *done(0, "read", None, 9)]), "value"),
    ],
)
def test_a_field_that_the_verdict_needs_cannot_be_ignored(check, history, field):
    with pytest.raises(TraceError, match=f"(?i)`{field}`"):
        check(history, ignored=[field])


@pytest.mark.parametrize(
    ("history", "cause"),
    [
        (go((PUT, 1, UNSET), (GET, 0, {"Value": 9, "Ok": False})), "failed but returned 9"),
        (go((PUT, 1, UNSET), (GET, 0, {"Value": 0, "Ok": False})), "failed or found no value"),
        (go((PUT, 1, {}), (GET, 0, None), (GET, 0, {"Value": 1})), "a read without output"),
        (flat(write(1), read(1, found=False)), "found no key but returned 1"),
        (flat(write(1, status="blocked"), read(1)), "'blocked', that doesn't say"),
        (flat(write(1, server_error="timeout"), read(None)), "`server_error`"),
        (flat(write(1, ok=False, status="ok"), read(1)), "both successful and unsuccessful"),
        (flat(write(1, ok=True), write(2), read(1)), "has no outcome, although"),
        (flat(write(1, status=200), write(2, status=""), read(1)), "has no outcome, although"),
        ("client,op,start,end,value\n#N/A,write,1,2,1\n0,read,3,4,1", "spreadsheet error #N/A"),
        ('{"traceId": "t", "timestamp": 1, "duration": 1, "tags": {"value": "1"}}', "operation"),
        (flat(write(1), read("timeout")), "looks like a status"),
        (flat(write(1), {"op": "read"}), "so are all other reads"),
        (flat(write(1, key="x", version=3), read(1, key="x", version=3)), "replaces version 0"),
        ("op,start,end,result\nwrite,1,2,\nread,3,4,7", "has no value to write"),
        ("op,start,end,value,result\nwrite,1,2,,\nread,3,4,,7", "neither does any other write"),
        ('op,start,end,value\nwrite,999.5,"1,020",1\nread,"1,030","1,040",1', "or thousands"),
        ('op,start,end,value\nwrite,"1,010","1,020.5",1', "'1,020.5' as end"),
    ],
)
def test_an_ambiguous_history_is_refused(check, history, cause):
    with pytest.raises(TraceError, match=cause):
        check(history)


def test_an_ambiguous_read_is_accepted_if_the_verdict_does_not_depend_on_it(check):
    miss = (GET, 0, {"Value": 0, "Ok": False})
    assert check(go(miss, (PUT, 1, UNSET))).ok
    assert check(go((PUT, 1, UNSET), miss, (GET, 0, {"Value": 9, "Ok": True}))).violation


@pytest.mark.parametrize("output", [None, {"Value": 0}, {"Value": 0, "Ok": False}])
def test_an_empty_output_at_the_end_of_time_is_a_timeout(check, output):
    history = go((PUT, 1, UNSET), (GET, 0, output), (PUT, 2, output), (GET, 0, {"Value": 2}))
    history[1]["Return"] = history[2]["Return"] = 10**12
    verdict = check(history)
    assert verdict.ok
    assert "2 with an unknown outcome" in verdict.notes[0]


def test_a_missing_output_just_after_the_last_event_is_a_timeout(check):
    history = go((PUT, 1, UNSET), (GET, 0, None), (GET, 0, {"Value": 1}))
    history[1]["Return"] = history[2]["Return"] + 1
    assert check(history).ok


def test_a_null_output_among_plain_outputs_is_a_read_of_nil(check):
    assert check(go((PUT, 1, None), (GET, 0, 1), (GET, 0, None))).violation


@pytest.mark.parametrize("fields", [{"acked": False}, {"completed": False}, {"error": "true"}])
@pytest.mark.parametrize("result", [1, None])
def test_an_unacknowledged_write_may_or_may_not_take_effect(check, fields, result):
    assert check(flat(write(1, **fields), read(result))).ok


@pytest.mark.parametrize(
    "status", ["blocked", "unlocked", "failover", "coexists", "realtime", "conversion", "-200"]
)
def test_part_of_a_word_says_nothing_about_the_outcome(status):
    assert parse_status(status) is None


def test_the_version_in_a_flat_read_is_its_result(check):
    put = write("a", key="x", version=0)
    assert check(flat(put, read("a", key="x", version=1)), "kv").ok
    assert check(flat(put, read("a", key="x", version=2)), "kv").violation


def test_a_row_whose_id_starts_with_a_hash_is_not_a_comment(check):
    text = "# run 1\nno,op,start,end,value\n#1,write,1,2,1\n# pause\n#2,read,3,4,9"
    assert check(text).violation


def test_a_row_that_is_commented_out_is_skipped(check):
    assert check("client,op,start,end,value\n0,write,1,2,1\n#1,read,3,4,9").ok


@pytest.mark.parametrize("placeholder", [None, "", 0, -1, "connection refused"])
def test_a_failed_read_may_have_a_placeholder_as_its_result(check, placeholder):
    assert check(flat(write(1), read(placeholder, status="fail"), read(1))).ok


def test_small_times_without_a_unit_are_shown_as_written(check):
    assert "(20.0 to 25.0 ms)" in str(check(flat(write(1), read(9))))


def test_a_staleness_bound_is_refused_if_the_unit_of_the_times_is_unclear(check):
    with pytest.raises(TraceError, match="put the unit in the field names"):
        check(flat(write(1), write(2), read(1)), check="staleness", stale_ms=1)


def test_only_a_violation_by_a_read_of_nil_mentions_nil_unknown(check):
    assert "--nil-unknown" in str(check(flat(write(1), read(1), read(None))))
    assert "--nil-unknown" not in str(check(flat(read(None), write(1), read(9))))


def test_a_span_that_repeats_its_parent_is_one_operation(check):
    def span(id_, parent, name, start, **tags):
        times = {"timestamp": 1_767_607_200_000_000 + start, "duration": 5}
        return {"traceId": "t", "id": id_, "parentId": parent, "name": name, **times, "tags": tags}

    spans = [span("a", None, "add", 0, value="2"), span("b", "a", "add", 1, value="2")]
    assert check([*spans, span("c", None, "read", 10, result="2")], "counter").ok


def test_the_command_prints_how_it_read_the_file(tmp_path, capsys):
    history = flat(
        {"worker": "nemesis", "op": "kill"},
        {"worker": 1, "op": "store", "payload": "[red]", "arg": 1, "code": 503},
        {"worker": 2, "op": "read", "got": 1, "code": 200, "node": "n1"},
    )
    file = tmp_path / "history.json"
    file.write_text(json.dumps(history))
    assert cli.main(["check-history", str(file), "--model", "register", "--ignore", "payload"]) == 0
    output = " ".join(capsys.readouterr().out.split())
    for expected in (
        "Read 2 operations: 1 succeeded, 0 failed, 1 with an unknown outcome.",
        "`worker` = client",
        "`arg` = argument",
        "`got` = result",
        "operation 'store' = write",
        "code '503' = unknown outcome",
        "Fields not used: `node`, `payload`.",
        "Skipped an entry of the nemesis.",
    ):
        assert expected in output
