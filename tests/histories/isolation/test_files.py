"""`clusterlab check-history` reads transactional histories, and refuses malformed ones."""

import gzip
import json
import shlex

import pytest

from clusterlab import cli
from clusterlab.core.errors import ScenarioError, TraceError
from clusterlab.core.result import ok_or_unknown
from clusterlab.histories import check_file, check_isolation
from clusterlab.histories.recorded.edn import read_edn, read_line_maps
from tests.histories.isolation.notation import WRITE_SKEW, concurrent
from tools.bench.isolation import history

EDN = """\
{:type :invoke, :process 0, :f :txn, :value [[:r :x nil] [:append :y 1]]}
{:type :invoke, :process 1, :f :txn, :value [[:r :y nil] [:append :x 1]]}
{:type :info, :process :nemesis, :f :start-partition, :value :majority}
{:type :ok, :process 0, :f :txn, :value [[:r :x nil] [:append :y 1]]}
{:type :ok, :process 1, :f :txn, :value [[:r :y []] [:append :x 1]]}
"""
FORMATS = {
    "edn": EDN,
    "vector": f"[{EDN}]",
    "one line": f"({EDN})".replace("\n", " "),
    "pretty": EDN.replace(", :value", "\n :value"),
    "pretty after the first line": EDN.replace("1, :f", "1\n :f"),
    "records": EDN.replace("{", "#jepsen.history.Op{"),
    "comments": "; write skew\n" + EDN.replace("}\n", "} ; done\r\n"),
    "no f": EDN.replace(":f :txn, ", ""),
    "no process": EDN.replace(":process 0, ", "").replace(":process 1, ", ""),
    "strings": EDN.replace(":x", '"x nil"').replace(":f :txn", ':node "n1"'),
    "json": json.dumps(WRITE_SKEW, indent=1),
    "json lines": "\n".join(map(json.dumps, WRITE_SKEW)),
    "log": "".join(
        f"INFO jepsen.util: {process}\t:{kind}\t:txn\t[[:r {process} nil] [:w {1 - process} 1]]\n"
        for kind in ("invoke", "ok")
        for process in (0, 1)
    ),
}


def check(tmp_path, text, level="serializable", **options):
    path = tmp_path / "history.gz"
    path.write_bytes(gzip.compress(text.encode()))
    return check_file(path, check=level, **options)


@pytest.mark.parametrize("name", FORMATS)
def test_each_format_gives_the_same_verdict(tmp_path, name):
    verdict = check(tmp_path, FORMATS[name])
    assert (verdict.names, verdict.checked) == (("G2-item",), 2)


@pytest.mark.parametrize(
    "value", ["nil", "[nil]", "[:nil nil]", "[ 1 ]", "[-1,2]", "null", "nils", ":a:b", "[[1][2]]"]
)
def test_the_fast_path_reads_what_the_general_reader_reads(value):
    text = f"{{:type :ok, :value {value}}}"
    (_, fast), _ = read_line_maps(f"{text}\n{text}")
    assert json.dumps(fast) == json.dumps(next(read_edn(text)))


LAST = "[[:r :y []] [:append :x 1]]}"
MALFORMED = [
    (EDN[:-10], "line 5 .* ends before"),
    (EDN.split("\n", 1)[1], "line 3 .* has not invoked"),
    (EDN.split("\n", 3)[3] + EDN, "line 1 .* has not invoked"),
    (EDN + EDN, "line 9 .* writes 1 to y, and so does line 4"),
    (EDN.replace(LAST, "[[:r :y []] [:append :x 2]]}"), "line 5 .* same operations"),
    (EDN.replace(LAST, "[[:r :y []]]}"), "line 5 .* same operations"),
    (EDN.replace(LAST, "nil}"), "line 5 .* not a transaction"),
    (EDN.replace("[]", "1"), "line 5 .* as a register"),
    (EDN.replace("[]", "[true]"), "line 5 .* unsupported key or value"),
    (EDN.replace("[]", "#{1}"), "line 5 .* unsupported key or value"),
    (EDN.replace(":x 1", ":x nil"), "line 2 .* unsupported key or value"),
    (EDN.replace(":append :x", ":delete :x"), "line 2 .* unsupported operation"),
    (EDN.replace(":ok", ":maybe"), "line 4 .* has the type"),
    (EDN.replace(":ok", ":ok, :status :aborted"), "line 4 .*`status`"),
    (EDN.replace(":ok", ":ok, :error :timeout"), "line 4 .*`error`"),
    (EDN.replace(":ok", ":ok, :result 3"), "line 4 .* `result`"),
    ("{:type :invoke, :process 0, :f :write, :value 3}", "line 1 .* not a transaction"),
]


@pytest.mark.parametrize(("text", "message"), MALFORMED, ids=[why for _, why in MALFORMED])
def test_a_malformed_history_is_refused_with_the_line_and_the_cause(tmp_path, text, message):
    with pytest.raises(TraceError, match=message):
        check(tmp_path, text)


@pytest.mark.parametrize(
    ("text", "level", "message"),
    [
        (FORMATS["no process"], "strong-session-serializable", "has no process"),
        (EDN.replace(":process 1", ":process 0"), "strong-session-serializable", "still open"),
        (EDN.split("\n", 3)[3], "strict-serializable", "no invocations"),
        (
            EDN.replace(":invoke", ":invoke, :time 9").replace(":ok", ":ok, :time 1"),
            "strong-serializable",
            "line 4 .* is earlier",
        ),
    ],
)
def test_a_level_is_refused_if_the_history_lacks_its_order(tmp_path, text, level, message):
    assert check(tmp_path, text).violation
    with pytest.raises(TraceError, match=message):
        check(tmp_path, text, level)


def test_an_irrelevant_field_can_be_ignored(tmp_path):
    assert check(tmp_path, EDN.replace(":ok", ":ok, :status 1"), ignored=["status"]).checked == 2


@pytest.mark.parametrize("options", [{"model": "kv"}, {"nil_is_unknown": True}, {"initial": "0"}])
def test_an_option_that_does_not_apply_is_refused(tmp_path, options):
    with pytest.raises(ScenarioError):
        check(tmp_path, EDN, **options)


@pytest.mark.parametrize("write", ["append", "w"])
@pytest.mark.parametrize("is_serial", [True, False])
def test_the_benchmark_histories_get_the_expected_verdicts(tmp_path, write, is_serial):
    verdict = check(tmp_path, "".join(history(300, write, is_serial)), "strict-serializable")
    assert (ok_or_unknown(verdict), verdict.complete) == (is_serial, True)


@pytest.mark.parametrize(("level", "code"), [("serializable", 1), ("snapshot-isolation", 0)])
def test_the_command_prints_the_verdict_and_saves_the_diagram(tmp_path, capsys, level, code):
    path, svg = tmp_path / "history.edn", tmp_path / "cycle.svg"
    path.write_text(EDN)
    assert cli.main(["check-history", str(path), "--check", level, "--svg", str(svg)]) == code
    output = capsys.readouterr().out
    assert "Anomalies found: G2-item." in output
    assert ("T1 (line 4): read x = nil, append 1 to y" in output) == bool(code)
    assert "G2-item" in svg.read_text()


@pytest.mark.parametrize(
    ("transactions", "option", "remaining"),
    [
        (("r a 0, w a 1", "r a 1, r b 0"), "0", None),
        (("r a 5, w a 1", "r a 1, r b 7, r c nil"), """'{"a" 5, "b" 7}'""", None),
        (("r a 0, w b 0", "r b 0"), """'{"a" 0}'""", None),
        ((*(f"r {n} {n}" for n in range(30)), "w a 1"), "unknown", None),
        (("r a 100, w a 90", "r a 100, w a 80"), "100", "lost-update"),
    ],
)
def test_the_suggested_initial_value_explains_the_reads(tmp_path, transactions, option, remaining):
    text = json.dumps(concurrent(*transactions))
    message = check(tmp_path, text).message
    assert f"add --initial {option}." in message
    assert ("still violates" in message) == bool(remaining)
    violation = check(tmp_path, text, initial=shlex.split(option)[0]).violation
    assert (violation and violation.name) == remaining
    assert "add initial=" in check_isolation(concurrent(*transactions)).notes[-1]


@pytest.mark.parametrize("reads", ["r a 0, r a 7", "r a nil, r a 7", "r a [7]"])
def test_no_initial_value_is_suggested_if_none_explains_the_reads(tmp_path, reads):
    verdict = check(tmp_path, json.dumps(concurrent(*reads.split(", "))))
    assert verdict.violation.name == "unwritten-read"
    assert "initial" not in verdict.message
